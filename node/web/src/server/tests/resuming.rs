//! What a page needs on a connection that is slow and breaks: the subscription, lines with ids, and files over HTTP.

use decury_model::Language;
use decury_model::timeline::Scene;
use decury_model::{ErrorCode, FileHash, FileOffer, FileReport};
use decury_test_support::ScratchDir;
use proptest::prelude::*;
use serde_json::json;

use super::*;
use crate::page_files::PART_MAX;
use crate::page_lines::LineId;
use crate::server::http::KEEP_ALIVE;
use crate::server::ledger::{Attempt, ENTRIES_MAX, Ledger};

/// The upload of `a.txt` for the line `up`.
const UPLOAD: &str = "/uploads/up/YS50eHQ";

impl TestServer {
    /// Starts the host's session anew.
    fn restart(&mut self, home: &ScratchDir) {
        self.server.set_time(self.server.unix_us + 1_000_000);
        let directories = PageDirectories { uploads: home.join("1-"), downloads: || Ok("Downloads".into()) };
        self.server.seat(self.now, seat::HOST, Snapshot::default(), directories);
        self.happens(ready());
    }

    /// Returns a lean page, and its mark.
    fn lean_page(&mut self) -> (TestPage, Value) {
        let (stream, ..) = self.upgrade_at("/socket?lean", HOST, "http://127.0.0.1:8000");
        let mut page = TestPage { stream, socket: PageSocket::at(Role::Client) };
        self.types(&mut page, &self.secret.clone());
        let events = self.events(&mut page);
        assert_eq!(names(&events), ["ready"]);
        (page, events[0]["mark"].clone())
    }

    fn run_file_tasks(&mut self) {
        // The sessions know no other files than the server.
        for seat in Vec::from_iter(self.server.seats.keys().copied()) {
            for line in self.server.seats[&seat].lines.clone() {
                if let Command::LocateFile(number) = line.command {
                    let path = self.server.seats[&seat].snapshot.path_of(number);
                    let place = SessionEvent::Copies(CopyNews::Place(number, path));
                    self.server.handle_event(seat, routing::split(7, place).1.unwrap());
                }
            }
            let lines = &mut self.server.seats.get_mut(&seat).unwrap().lines;
            lines.retain(|line| !matches!(line.command, Command::LocateFile(_)));
        }
        while let Some((stream, task)) = self.server.poll_file_task() {
            self.server.handle_file_answer(stream, task.run());
        }
    }

    /// Sends a request with the secret and one more header, and returns the answer.
    pub(super) fn transfer(&mut self, request: &str, header: &str, content: &str) -> String {
        let (stream, refusal, _) = self.send(&format!(
            "{request} HTTP/1.1\r\nHost: {HOST}\r\nDecury-Secret: {}\r\nContent-Length: {}\r\n{header}\r\n\r\n{content}",
            self.secret,
            content.len()
        ));
        self.run_file_tasks();
        refusal + &String::from_utf8(self.gets(stream).0).unwrap()
    }

    pub(super) fn append(&mut self, at: u64, content: &str) -> String {
        self.transfer(&format!("PATCH {UPLOAD}"), &format!("Upload-Offset: {at}"), content)
    }

    /// Gives the host the file with number 1.
    pub(super) fn offers(&mut self, home: &ScratchDir, content: &str) {
        let path = home.join("page.html");
        std::fs::write(&path, content).unwrap();
        let offer =
            FileOffer { name: "page.html".to_owned(), bytes: content.len() as u64, hash: FileHash([1; 32]) };
        let file = FileReport {
            path: Some(path),
            ..FileReport::new(1, name("ann"), Chat::Group(name("lobby")), offer)
        };
        self.happens(SessionEvent::File { re: None, file: Box::new(file) });
    }
}

fn started() -> (TestServer, ScratchDir) {
    let home = ScratchDir::new();
    let mut test = TestServer::new();
    test.restart(&home);
    (test, home)
}

fn hello(id: &str, mark: &Value) -> String {
    json!({ "id": id, "mark": mark, "line": json!({ "typed": "hello", "in": "#lobby" }).to_string() })
        .to_string()
}

#[track_caller]
pub(super) fn check(answer: &str, status: u16, part: &str) {
    assert!(answer.starts_with(&format!("HTTP/1.1 {status} ")) && answer.contains(part), "{answer:.600}");
}

#[test]
fn a_subscription_belongs_to_one_page_and_ends_with_it() {
    let (mut test, _home) = started();
    let (mut page, _) = test.lean_page();
    let (mut other, _) = test.lean_page();
    test.types(&mut page, r#"{"timeline":"next"}"#);
    assert_eq!(test.server.poll_request(seat::HOST), Some((1, Request::Next)));
    assert_eq!(test.server.poll_line(seat::HOST), None);
    let update = Scene::default().diff(&Scene::default());
    test.server.handle_update(Some(name("pia")), 1, &update);
    test.server.handle_update(seat::HOST, 1, &update);
    assert_eq!(names(&test.events(&mut page)), ["timeline"]);
    assert!(test.events(&mut other).is_empty());
    test.server.disconnect(seat::HOST);
    assert_eq!(test.server.poll_request(seat::HOST), Some((1, Request::Close)));
    assert_eq!(test.server.poll_request(seat::HOST), None);

    let (mut page, _) = test.lean_page();
    for _ in 0..=LINES_MAX {
        test.types(&mut page, r#"{"timeline":"next"}"#);
    }
    assert!(!test.server.takes_bytes(page.stream));
}

#[test]
fn a_lean_page_gets_nothing_that_the_timeline_has() {
    let (mut test, _home) = started();
    test.happens(joined(None, "lobby"));
    let (mut page, _) = test.lean_page();
    test.happens(joined(None, "ops"));
    for text in ["hello", "hello @ann"] {
        test.happens(sample::delivery(sample::message("bob", text), Order::Fifo));
    }
    let events = test.events(&mut page);
    assert_eq!(names(&events), ["message"]);
    assert_eq!(events[0]["mention"], true);
}

#[test]
fn a_repeated_line_runs_once_and_each_attempt_gets_its_answer() {
    let (mut test, _home) = started();
    let (mut first, mark) = test.lean_page();
    test.types(&mut first, &hello("a", &Value::Null));
    test.server.handle_closed(test.now, first.stream);
    let re = test.server.poll_line(seat::HOST).unwrap().re;

    let (mut early, _) = test.lean_page();
    test.types(&mut early, &hello("a", &mark));
    test.happens(SessionEvent::Error {
        re,
        code: ErrorCode::NotAMember,
        id: None,
        text: decury_model::Sentence::words("no"),
    });
    let (mut late, _) = test.lean_page();
    test.types(&mut late, &hello("a", &mark));
    let events = test.events(&mut early);
    assert_eq!(names(&events), ["understood", "error"]);
    assert_eq!(events[0]["key"], format!("typed-{}", re.unwrap()));
    assert_eq!(events[1]["re"], 1);
    assert_eq!(test.events(&mut late), events);
    assert_eq!(test.server.poll_line(seat::HOST), None);

    test.types(&mut late, &hello("lostOnTheWay", &mark));
    assert!(test.server.poll_line(seat::HOST).is_some());
}

#[test]
fn after_a_restart_a_repeated_line_is_unsure() {
    let (mut test, home) = started();
    let (_, mark) = test.lean_page();
    test.restart(&home);
    let (mut page, _) = test.lean_page();
    test.types(&mut page, &hello("a", &mark));
    assert_eq!(test.events(&mut page)[0]["code"], "unsure");
    assert_eq!(test.server.poll_line(seat::HOST), None);
    test.types(&mut page, &hello("a", &Value::Null));
    assert!(test.server.poll_line(seat::HOST).is_some());
}

#[test]
fn a_full_ledger_admits_what_it_has_forgotten() {
    let mut ledger = Ledger::new(100);
    let id = |number: usize| LineId(number.to_string());
    let line = LineNumber { front_end: 1, line: 1 };
    for number in 0..=ENTRIES_MAX {
        ledger.record(id(number), line, None, Language::ENGLISH);
    }
    assert!(matches!(ledger.attempt(&id(0), Some(100), line), Attempt::Unsure));
    assert!(matches!(ledger.attempt(&id(1), Some(100), line), Attempt::Repeat(_)));
    assert!(matches!(ledger.attempt(&id(9_999), Some(101), line), Attempt::First));
}

#[test]
fn an_upload_resumes_and_cannot_change_once_it_is_offered() {
    let (mut test, _home) = started();
    check(&test.append(6, "world"), 409, "Upload-Offset: 0\r\n");
    check(&test.append(0, "hello "), 200, "Upload-Offset: 6\r\n");
    check(&test.append(0, "hel"), 409, "Upload-Offset: 6\r\n");
    check(&test.append(6, "world"), 200, "Upload-Offset: 11\r\n");
    let (mut page, _) = test.lean_page();
    test.types(&mut page, &json!({ "id": "up", "line": r##"{"offer":"up","in":"#lobby"}"## }).to_string());
    let Command::SendFile { path, .. } = test.server.poll_line(seat::HOST).unwrap().command else { panic!() };
    check(&test.append(11, "!"), 410, "offered");
    assert!(path.ends_with("a.txt"));
    assert_eq!(std::fs::read(path).unwrap(), b"hello world");
}

#[test]
fn cancelled_and_abandoned_uploads_are_deleted() {
    let (mut test, home) = started();
    test.append(0, "x");
    let directory = std::fs::read_dir(&*home).unwrap().next().unwrap().unwrap().path();
    let count = || directory.read_dir().unwrap().count();
    check(&test.transfer(&format!("DELETE {UPLOAD}"), "A: b", ""), 200, "");
    assert_eq!(count(), 0);
    for number in 0..100 {
        test.transfer(&format!("PATCH /uploads/{number}/YQ"), "Upload-Offset: 0", "x");
    }
    check(&test.append(0, "x"), 507, "too many uploads");
    for left in [100, 1] {
        test.transfer("PATCH /uploads/7/YQ", "Upload-Offset: 1", "");
        test.now = test.server.poll_stream_timeout().unwrap().at;
        test.server.handle_stream_timeout(test.now);
        test.run_file_tasks();
        assert_eq!(count(), left);
    }
}

#[test]
fn a_backup_that_is_never_fetched_goes_within_an_hour_or_with_the_node() {
    for is_quitting in [false, true] {
        let (mut test, _home) = started();
        let mut page = test.page();
        let line = json!({ "upkeep": { "backup": { "export": "mine", "pass_phrase": "" } } });
        test.types(&mut page, &json!({ "id": "a", "line": line.to_string() }).to_string());
        let command = test.server.poll_line(seat::HOST).unwrap().command;
        let Command::Upkeep(decury_model::Upkeep::Backup(path, _)) = command else { panic!("{command:?}") };
        std::fs::write(&path, "the key").unwrap();
        let end = test.now + Duration::from_secs(3_600);
        if is_quitting {
            test.server.end();
        }
        while path.exists() {
            test.now = test.now.max(test.server.poll_stream_timeout().unwrap().at);
            assert!(test.now <= end && !is_quitting);
            test.server.handle_stream_timeout(test.now);
            test.run_file_tasks();
        }
    }
}

#[test]
fn a_file_comes_in_ranges_and_never_as_a_page() {
    let (mut test, home) = started();
    test.offers(&home, "<html>");
    let answer = test.transfer("GET /files/1", "Range: bytes=1-4", "");
    for part in
        ["bytes 1-4/6", "application/octet-stream", "attachment", "nosniff", "sandbox", "no-store", "\nhtml"]
    {
        check(&answer, 206, part);
    }
    check(&test.transfer("GET /files/1", "Range: bytes=4-1", ""), 200, "<html>");
    check(&test.transfer("GET /files/1", "Range: bytes=6-", ""), 416, "bytes */6");
    check(&test.transfer("GET /files/2", "Range: bytes=0-", ""), 404, "not here");
    check(&test.transfer("DELETE /files/1", "A: b", ""), 405, "Allow: GET, HEAD\r\n");
    test.offers(&home, "");
    check(&test.transfer("GET /files/1", "Range: bytes=0-9", ""), 200, "Content-Length: 0\r\n");
    test.offers(&home, &"x".repeat(PART_MAX + 1));
    check(&test.transfer("GET /files/1", "Range: bytes=0-", ""), 206, "bytes 0-262143/262145");
    check(&test.transfer("GET /files/1", "A: b", ""), 400, "needs Range");
}

#[test]
fn every_form_of_one_range_is_read() {
    let (mut test, home) = started();
    test.offers(&home, "<html>");
    for (header, status, part) in [
        ("Range: bytes=-2", 206, "bytes 4-5/6"),
        ("Range: bytes=-9", 206, "bytes 0-5/6"),
        ("Range: bytes=-0", 416, "bytes */6"),
        ("Range: Bytes=5-99999999999999999999", 206, "bytes 5-5/6"),
        ("Range: bytes=+1-2", 200, "<html>"),
        ("Range: bytes=0-1,3-4", 200, "<html>"),
        ("Range: bytes=1-2\r\nIf-Range: \"old\"", 200, "<html>"),
    ] {
        check(&test.transfer("GET /files/1", header, ""), status, part);
    }
    test.offers(&home, &format!("{}end", "x".repeat(PART_MAX)));
    check(&test.transfer("GET /files/1", "Range: bytes=-3", ""), 206, "\r\n\r\nend");
    test.offers(&home, "");
    check(&test.transfer("GET /files/1", "Range: bytes=-3", ""), 200, "Content-Length: 0\r\n");
}

#[test]
fn head_gives_the_size_of_a_file_and_never_content() {
    let (mut test, home) = started();
    test.offers(&home, &"x".repeat(PART_MAX + 1));
    let found = test.transfer("HEAD /files/1", "Range: bytes=0-0", "");
    check(&found, 200, "Accept-Ranges: bytes\r\nContent-Length: 262145\r\n");
    let missing = test.transfer("HEAD /files/2", "A: b", "");
    check(&missing, 404, "");
    let (_, refused, _) = test.send(&format!("HEAD /files/1 HTTP/1.1\r\nHost: {HOST}\r\n\r\n"));
    check(&refused, 403, "");
    for answer in [found, missing, refused] {
        assert!(answer.ends_with("\r\n\r\n"), "{answer}");
    }
}

#[test]
fn a_client_that_waits_is_told_once_to_continue() {
    let (mut test, _home) = started();
    let head = format!(
        "Host: {HOST}\r\nUpload-Offset: 0\r\nContent-Length: 2\r\nExpect: 100-Continue\r\nDecury-Secret:"
    );
    let (stream, interim, _) =
        test.send(&format!("PATCH {UPLOAD} HTTP/1.1\r\n{head} {}\r\n\r\n", test.secret));
    assert_eq!(interim, "HTTP/1.1 100 Continue\r\n\r\n");
    for byte in [b"a", b"b"] {
        test.server.handle_bytes(test.now, stream, byte);
    }
    test.run_file_tasks();
    check(&String::from_utf8(test.gets(stream).0).unwrap(), 200, "Upload-Offset: 2\r\n");

    check(&test.send(&format!("PATCH {UPLOAD} HTTP/1.1\r\n{head} wrong\r\n\r\n")).1, 403, "");
    assert_eq!(test.send(&format!("PATCH {UPLOAD} HTTP/1.0\r\n{head} {}\r\n\r\n", test.secret)).1, "");
    check(&test.transfer("GET /", "Expect: a miracle", ""), 417, "");
}

#[test]
fn a_transfer_is_refused_before_its_content_arrives() {
    let (mut test, _home) = started();
    let own = format!("Host: {HOST}\r\nDecury-Secret: {}", test.secret);
    for (headers, status) in [
        (format!("Host: {HOST}\r\nContent-Length: 9"), 403),
        (format!("{own}x\r\nContent-Length: 9"), 403),
        (format!("{own}\r\nOrigin: http://other.example"), 403),
        (own.replace(HOST, "other.example:8000"), 403),
        (format!("{own}\r\nContent-Length: {}", PART_MAX + 1), 413),
        (format!("{own}\r\nTransfer-Encoding: chunked"), 411),
    ] {
        let (_, answer, is_closed) =
            test.send(&format!("PATCH {UPLOAD} HTTP/1.1\r\nUpload-Offset: 0\r\n{headers}\r\n\r\n"));
        check(&answer, status, "");
        assert!(is_closed && test.server.poll_file_task().is_none(), "{headers}");
    }
}

#[test]
fn the_pages_files_are_cached_by_version() {
    let mut test = TestServer::new();
    let script = format!("{}/main.js", SITE.version(Language::ENGLISH));
    let mut get = |path: &str, tag: &str| test.request(path, &[("Host", HOST), ("If-None-Match", tag)]).1;
    check(&get("/", "W/\"old\""), 200, &format!("src=\"{script}\""));
    check(&get(&format!("/{script}"), ""), 200, "immutable");
    check(&get("/0123456789ab/main.js", ""), 404, "no-store");
    check(&get("/", "*"), 304, "");
    check(&get("/", &format!("\"old\", \"{}\"", SITE.version(Language::ENGLISH))), 304, "");
    let unchanged = get("/", &format!("W/\"{}\"", SITE.version(Language::ENGLISH)));
    check(&unchanged, 304, "no-cache");
    assert!(unchanged.ends_with("\r\n\r\n"));
}

#[test]
fn a_browser_gets_compressed_files() {
    let mut test = TestServer::new();
    let stream = test.connect();
    let request = format!("GET /style.css HTTP/1.1\r\nHost: {HOST}\r\nAccept-Encoding: br, gzip\r\n\r\n");
    test.server.handle_bytes(test.now, stream, request.as_bytes());
    let (answer, _) = test.gets(stream);
    check(&String::from_utf8_lossy(&answer), 200, "Content-Encoding: br\r\n");
    let start = answer.windows(4).position(|bytes| bytes == b"\r\n\r\n").unwrap() + 4;
    let styles = io::read_to_string(brotli::Decompressor::new(&answer[start..], 0)).unwrap();
    assert_eq!(
        styles,
        String::from_utf8_lossy(&crate::files::SITE.find("/style.css", Language::ENGLISH).unwrap().1.content)
    );
}

#[test]
fn a_connection_is_kept_alive_within_limits() {
    let mut test = TestServer::new();
    let request = format!("GET / HTTP/1.1\r\nHost: {HOST}\r\nConnection: keep-alive\r\n\r\n");
    let (idle, ..) = test.send(&request);
    let busy = test.connect();
    let last = (0..1_000).find(|_| {
        test.server.handle_bytes(test.now, busy, request.as_bytes());
        let (answer, is_closed) = test.gets(busy);
        assert!(answer.starts_with(b"HTTP/1.1 200"));
        is_closed
    });
    assert!(last.is_some_and(|last| last > 10) && !test.gets(idle).1);
    test.server.handle_stream_timeout(test.now + KEEP_ALIVE);
    assert!(test.gets(idle).1);
}

proptest! {
    #![proptest_config(decury_test_support::seeded(256))]

    #[test]
    fn any_transfer_gets_an_answer_and_changes_no_offered_file(
        request in "GET /files/1|(GET|HEAD|PATCH|DELETE) /(files|exports|uploads)(/(1|YQ|Li4vYQ|\\.\\.|[!-~]{0,6})){1,2}",
        header in "(Range: bytes=|Upload-Offset: )([0-9]|1844674407370955161[0-9])?(-([0-9]|18446744073709551615)?)?",
        content in "[a-z]{0,3}",
    ) {
        let (mut test, home) = started();
        test.offers(&home, "hello");
        prop_assert!(test.transfer(&request, &header, &content).starts_with("HTTP/1.1 "));
        prop_assert_eq!(std::fs::read(home.join("page.html")).unwrap(), b"hello");
    }
}
