//! Tests of the page's server: each rule of its security, and what pages get.

mod http;
mod owner;
mod resuming;
mod services;
mod state;
mod typed;
mod visitors;

use std::path::PathBuf;

use decury::base::id::{Incarnation, MemberId, ViewId};
use decury::endpoint::{ViewInfo, ViewMember};
use decury::identity::UserSecret;
use decury::order::Order;
use decury_model::session::sample;
use decury_model::{Chat, Command};
use serde_json::Value;
use tungstenite::protocol::Role;

use super::seat::LINES_MAX;
use super::*;
use crate::page_files::PAGE_MESSAGE_MAX;
use crate::request::REQUEST_MAX;

const HOST: &str = "127.0.0.1:8000";
const ANN: MemberId = MemberId { incarnation: Incarnation(0xa), join: 0 };

/// A server, and the browsers that are connected to it.
struct TestServer<S = Infallible> {
    server: PageServer<S>,
    secret: String,
    /// Where the next connections come from.
    peer: SocketAddr,
    now: Instant,
    connections: u64,
    /// The bytes that each connection has got and not read, and whether it is closed.
    written: BTreeMap<StreamId, (Vec<u8>, bool)>,
}

/// A page's end of a socket.
struct TestPage {
    stream: StreamId,
    socket: PageSocket,
}

impl TestServer {
    fn new() -> TestServer {
        TestServer::at(None)
    }

    fn at(public: Option<&str>) -> TestServer {
        let access = Access::new(HOST.parse().unwrap(), public.map(name), &[7; 32], false);
        let directories =
            PageDirectories { uploads: "uploads/".into(), downloads: || Ok("Downloads".into()) };
        let mut server = PageServer::for_sessions(access, Reception::new(Register::default(), [1; 32]));
        server.seat(Instant::ZERO, seat::HOST, Snapshot::default(), directories);
        TestServer::of(server)
    }
}

impl<S: Service> TestServer<S> {
    fn of(server: PageServer<S>) -> TestServer<S> {
        let secret = server.access.url().split_once('#').unwrap().1.to_owned();
        TestServer {
            server,
            secret,
            peer: name("127.0.0.1:9"),
            now: Instant::ZERO,
            connections: 0,
            written: BTreeMap::new(),
        }
    }

    fn connect(&mut self) -> StreamId {
        self.connections += 1;
        let stream = StreamId(2 * self.connections + 1);
        self.server.handle_opened(self.now, stream, self.peer);
        stream
    }

    /// Returns the bytes that a connection gets, and whether it is closed.
    fn gets(&mut self, stream: StreamId) -> (Vec<u8>, bool) {
        self.server.flush();
        while let Some(action) = self.server.poll_stream(self.now) {
            match action {
                StreamAction::Write { stream, bytes } => {
                    self.written.entry(stream).or_default().0.extend(bytes)
                }
                StreamAction::Close { stream } => self.written.entry(stream).or_default().1 = true,
                StreamAction::Open { .. } => panic!("a server opens no connection"),
            }
        }
        self.written.remove(&stream).unwrap_or_default()
    }

    /// Sends a request with these headers. Returns the answer and whether the connection is closed.
    fn request(&mut self, path: &str, headers: &[(&str, &str)]) -> (StreamId, String, bool) {
        let headers: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        self.send(&format!("GET {path} HTTP/1.1\r\n{headers}\r\n"))
    }

    fn send(&mut self, request: &str) -> (StreamId, String, bool) {
        let stream = self.connect();
        // In two parts, as the network may deliver it.
        let (start, end) = request.split_at(request.len() / 2);
        self.server.handle_bytes(self.now, stream, start.as_bytes());
        self.server.handle_bytes(self.now, stream, end.as_bytes());
        let (answer, is_closed) = self.gets(stream);
        (stream, String::from_utf8(answer).unwrap(), is_closed)
    }

    fn upgrade(&mut self, host: &str, origin: &str) -> (StreamId, String, bool) {
        self.upgrade_at("/socket", host, origin)
    }

    fn upgrade_at(&mut self, path: &str, host: &str, origin: &str) -> (StreamId, String, bool) {
        let headers = [
            ("Host", host),
            ("Origin", origin),
            ("Connection", "Upgrade"),
            ("Upgrade", "websocket"),
            ("Sec-WebSocket-Version", "13"),
            ("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="),
        ];
        self.request(path, &headers)
    }

    fn socket(&mut self) -> TestPage {
        let (stream, answer, is_closed) = self.upgrade(HOST, "http://127.0.0.1:8000");
        assert!(answer.starts_with("HTTP/1.1 101 ") && !is_closed, "{answer}");
        TestPage { stream, socket: PageSocket::at(Role::Client) }
    }

    fn page(&mut self) -> TestPage {
        let mut page = self.socket();
        let secret = self.secret.clone();
        self.types(&mut page, &secret);
        page
    }

    fn types(&mut self, page: &mut TestPage, line: &str) {
        page.socket.send(line.to_owned());
        self.receives(page);
    }

    /// Passes on what a page has sent.
    fn receives(&mut self, page: &mut TestPage) {
        let bytes = page.socket.take_bytes();
        self.server.handle_bytes(self.now, page.stream, &bytes);
    }

    /// Returns the events that a page gets.
    fn events(&mut self, page: &mut TestPage) -> Vec<Value> {
        let (bytes, _) = self.gets(page.stream);
        page.socket.handle_bytes(&bytes);
        let mut events = Vec::new();
        while let Heard::Text(text) = page.socket.poll() {
            events.extend(text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
        }
        events
    }

    /// Passes an event through the routing, as the main loop does. Returns what the node's own front end gets.
    fn happens(&mut self, event: SessionEvent) -> Option<SessionEvent> {
        let (own, for_pages) = routing::split(7, event);
        for_pages.into_iter().for_each(|event| self.server.handle_event(seat::HOST, event));
        own
    }

    /// Returns why a page's connection is closed. The reason is readable in the last frame.
    fn closes(&mut self, page: &TestPage) -> String {
        let (bytes, is_closed) = self.gets(page.stream);
        assert!(is_closed, "the connection stays open");
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

fn name<T: std::str::FromStr<Err: std::fmt::Debug>>(text: &str) -> T {
    text.parse().unwrap()
}

fn ready() -> SessionEvent {
    SessionEvent::Ready {
        user: name("ann"),
        udp: name("127.0.0.1:1"),
        tracker: None,
        key: UserSecret::from_bytes(&[1; 32]).key(),
    }
}

fn joined(re: Option<u64>, group: &str) -> SessionEvent {
    let members = vec![ViewMember { id: ANN, name: name("ann"), key: None }];
    let view = ViewInfo { id: ViewId { number: 1, coordinator: ANN }, order: Order::Causal, members };
    SessionEvent::Joined { re, group: name(group), view, current: false, is_open: true }
}

fn message(text: &str) -> SessionEvent {
    sample::delivery(sample::message("ann", text), Order::Fifo)
}

fn names(events: &[Value]) -> Vec<&str> {
    events.iter().map(|event| event["event"].as_str().unwrap()).collect()
}

#[test]
fn files_come_with_a_strict_policy_and_without_cookies() {
    let mut test = TestServer::new();
    for (path, kind) in [("/", "text/html"), ("/style.css", "text/css"), ("/main.js", "text/javascript")] {
        let (_, answer, is_closed) = test.request(path, &[("Host", HOST)]);
        assert!(answer.starts_with("HTTP/1.1 200 OK\r\n") && is_closed, "{answer}");
        assert!(answer.contains(&format!("Content-Type: {kind}")));
        let loader = if path == "/" {
            format!(" 'sha256-{}'", SITE.find("/", decury_model::Language::ENGLISH).unwrap().0.loader_hash)
        } else {
            String::new()
        };
        let policy = format!(
            "Content-Security-Policy: default-src 'none'; script-src 'self'{loader}; style-src 'self'; "
        );
        assert!(answer.contains(&policy) && answer.contains("frame-ancestors 'none'\r\n"));
        assert!(!answer.contains("unsafe") && !answer.to_lowercase().contains("set-cookie"));
    }
    assert!(test.request("/../main.js", &[("Host", HOST)]).1.starts_with("HTTP/1.1 404"));
}

#[test]
fn a_request_under_another_name_is_refused() {
    let mut test = TestServer::new();
    for host in ["evil.example:8000", "127.0.0.1:8001", ""] {
        let (_, answer, is_closed) = test.request("/", &[("Host", host)]);
        assert!(answer.starts_with("HTTP/1.1 403") && is_closed, "{answer}");
    }
    assert!(test.request("/", &[]).1.starts_with("HTTP/1.1 400"));
}

#[test]
fn a_socket_of_another_site_is_refused() {
    let mut test = TestServer::new();
    for (host, origin) in [
        (HOST, "http://evil.example"),
        (HOST, "http://127.0.0.1:3000"),
        (HOST, "null"),
        (HOST, ""),
        ("evil.example:8000", "http://evil.example:8000"),
    ] {
        let (_, answer, is_closed) = test.upgrade(host, origin);
        assert!(answer.starts_with("HTTP/1.1 403") && is_closed, "{host} {origin}: {answer}");
    }
    // A browser that opens the socket's address like a page.
    let (_, answer, _) = test.request("/socket", &[("Host", HOST), ("Origin", "http://127.0.0.1:8000")]);
    assert!(answer.starts_with("HTTP/1.1 400"), "{answer}");
}

#[test]
fn a_socket_without_the_secret_gets_nothing() {
    let mut test = TestServer::new();
    let mut page = test.socket();
    test.happens(message("secret"));
    assert!(test.gets(page.stream).0.is_empty());
    test.types(&mut page, "!q");
    let last = test.closes(&page);
    assert!(last.contains("wrong secret") && !last.contains("message"), "{last}");
    assert_eq!(test.server.poll_line(seat::HOST), None);
}

#[test]
fn a_slow_browser_is_disconnected() {
    let mut test = TestServer::new();
    let (silent, page) = (test.connect(), test.socket());
    assert_eq!(test.server.poll_stream_timeout().unwrap().at, test.now + ADMIT_WITHIN);
    test.now += ADMIT_WITHIN;
    test.server.handle_stream_timeout(test.now);
    let closed: Vec<StreamAction> = std::iter::from_fn(|| test.server.poll_stream(test.now)).collect();
    for stream in [silent, page.stream] {
        assert!(closed.contains(&StreamAction::Close { stream }));
    }
    assert!(test.server.poll_stream_timeout().is_none());
}

#[test]
fn a_burst_of_lines_waits_for_the_session_and_keeps_its_order() {
    const COUNT: u64 = 3 * LINES_MAX as u64;
    let mut test = TestServer::new();
    let mut page = test.page();
    (0..COUNT).for_each(|_| page.socket.send("!g".to_owned()));
    test.receives(&mut page);
    assert_eq!(test.server.seats[&seat::HOST].lines.len(), LINES_MAX);
    assert!(!test.server.takes_bytes(page.stream) && test.server.poll_stream_timeout().is_none());

    let mut numbers = Vec::new();
    while let Some(line) = test.server.poll_line(seat::HOST) {
        numbers.push(line.re);
        if test.server.poll_stream_timeout().is_some() {
            test.server.handle_stream_timeout(test.now);
        }
    }
    assert!(numbers.len() as u64 == COUNT && numbers.is_sorted());
    assert!(test.server.takes_bytes(page.stream));
}

#[test]
fn requests_lines_pages_and_connections_are_limited() {
    let mut test = TestServer::new();
    let stream = test.connect();
    test.server.handle_bytes(test.now, stream, &[b"GET /".as_slice(), &[b'a'; REQUEST_MAX]].concat());
    let (answer, is_closed) = test.gets(stream);
    assert!(answer.starts_with(b"HTTP/1.1 431") && is_closed);

    let mut page = test.page();
    test.types(&mut page, &"x".repeat(PAGE_MESSAGE_MAX + 1));
    assert!(test.closes(&page).contains("the line is too long"));

    let pages: Vec<TestPage> = (0..PAGES_MAX).map(|_| test.page()).collect();
    let one_more = test.page();
    assert!(test.closes(&one_more).contains("too many pages"));
    assert_eq!(pages.len(), test.server.connections.len());

    let connections: Vec<StreamId> = (pages.len()..=CONNECTIONS_MAX).map(|_| test.connect()).collect();
    assert!(test.gets(connections[0]).1, "the oldest one makes room");
    assert_eq!(test.server.connections.len(), CONNECTIONS_MAX);
}

#[test]
fn a_page_begins_with_the_user_and_the_groups() {
    let mut test = TestServer::new();
    test.happens(ready());
    test.happens(joined(Some(1), "lobby"));
    test.happens(joined(Some(2), "ops"));
    test.happens(SessionEvent::Left { re: None, group: name("ops") });
    let mut page = test.page();
    let events = test.events(&mut page);
    assert_eq!(names(&events), ["ready", "joined"]);
    assert_eq!((&events[0]["user"], &events[1]["group"]), (&"ann".into(), &"lobby".into()));
    assert!(events[1].get("re").is_none());
    test.happens(message("hello"));
    assert_eq!(test.events(&mut page)[0]["text"], "hello");
}

#[test]
fn an_answer_goes_to_the_front_end_that_asked() {
    let mut test = TestServer::new();
    let (mut first, mut second) = (test.page(), test.page());
    test.types(&mut first, "!lm lobby");
    test.types(&mut second, "");
    test.types(&mut second, "!g");
    let [members, groups] = [(); 2].map(|()| test.server.poll_line(seat::HOST).unwrap());
    assert_eq!(members.command, Command::Members { group: Some(name("lobby")) });

    let answer = SessionEvent::Groups { re: groups.re, groups: Vec::new() };
    assert_eq!(test.happens(answer), None);
    assert_eq!(test.events(&mut first), Vec::<Value>::new());
    assert_eq!(test.events(&mut second)[0]["re"], 2);

    let own = SessionEvent::Groups { re: Some(1), groups: Vec::new() };
    assert_eq!(test.happens(own.clone()), Some(own));
    assert_eq!(test.events(&mut first), Vec::<Value>::new());

    // A change concerns all, and only its cause sees the number of the line.
    assert_eq!(test.happens(joined(members.re, "ops")), Some(joined(None, "ops")));
    assert_eq!(test.events(&mut first)[0]["re"], 1);
    assert!(test.events(&mut second)[0].get("re").is_none());
    assert_eq!(test.happens(joined(Some(5), "x")), Some(joined(Some(5), "x")));
    assert!(test.events(&mut first)[0].get("re").is_none());
}

#[test]
fn a_page_names_no_paths_and_each_group() {
    let mut test = TestServer::new();
    let mut page = test.page();
    for line in ["!send #lobby /etc/passwd", "!accept 1 /tmp", "!export shiviz /tmp/log", "hello", "!e"] {
        test.types(&mut page, line);
        assert!(
            matches!(test.server.poll_line(seat::HOST).unwrap().command, Command::Refuse { .. }),
            "{line}"
        );
    }
    page.socket.send_bytes(b"{\"upload\":{\"name\":\"/etc/passwd\",\"at\":0}}\nx".to_vec());
    test.receives(&mut page);
    let path = PathBuf::from("uploads/1/1/passwd");
    let append = PageFileTask::Append { path: path.clone(), at: 0, bytes: b"x".to_vec() };
    assert_eq!(test.server.poll_file_task(), Some((page.stream, append)));
    test.types(&mut page, "!send #lobby passwd");
    let chats = vec![Chat::Group(name("lobby"))];
    assert_eq!(
        test.server.poll_line(seat::HOST).unwrap().command,
        Command::SendFile { chats, path, note: Default::default(), is_original: true }
    );

    test.types(&mut page, "!accept 7");
    let accept = Command::AcceptFile { number: Some(7), path: Some("Downloads".into()) };
    assert_eq!(test.server.poll_line(seat::HOST).unwrap().command, accept);

    page.socket.send_bytes(b"{\"read\":{\"file\":1,\"at\":0}}".to_vec());
    test.receives(&mut page);
    test.happens(SessionEvent::Copies(CopyNews::Place(1, None)));
    assert!(matches!(test.server.poll_file_task(), Some((_, PageFileTask::Refuse { .. }))));

    page.socket.send_bytes(b"{\"upload\":{\"name\":\"a\",\"at\":0}}\n".to_vec());
    test.receives(&mut page);
    assert!(matches!(test.server.poll_file_task(), Some((_, PageFileTask::Append { .. }))));
    test.server.handle_closed(test.now, page.stream);
    let delete = PageFileTask::Delete { path: PathBuf::from("uploads/1/2/a") };
    assert_eq!(test.server.poll_file_task(), Some((page.stream, delete)));
}

#[test]
fn a_stranger_has_no_access_to_files() {
    let mut test = TestServer::new();
    let mut page = test.socket();
    page.socket.send_bytes(b"{\"upload\":{\"name\":\"a\",\"at\":0}}\nx".to_vec());
    test.receives(&mut page);
    assert_eq!(test.server.poll_file_task(), None);
    assert!(test.closes(&page).contains("wrong secret"));
}

#[test]
fn pages_learn_why_they_are_disconnected() {
    let mut test = TestServer::new();
    let page = test.page();
    test.server.disconnect(seat::HOST);
    assert!(test.closes(&page).contains("events are missing"));
    let page = test.page();
    test.server.end();
    assert!(test.closes(&page).contains("the node has ended"));
}

#[test]
fn a_page_that_has_fallen_silent_makes_room() {
    let mut test = TestServer::new();
    let mut pages: Vec<TestPage> = (0..PAGES_MAX).map(|_| test.page()).collect();
    test.now += STALE_AFTER;
    test.types(&mut pages[0], PING);
    let new = test.page();
    assert!(test.closes(&pages[1]).contains("open elsewhere"));
    assert!(!test.gets(new.stream).1 && !test.gets(pages[0].stream).1);
}

#[test]
fn pages_get_their_answers_after_the_last_number() {
    let mut test = TestServer::new();
    test.server.pages = routing::LAST_PAGE - 1;
    for _ in 0..3 {
        let mut page = test.page();
        test.types(&mut page, "!g");
        let re = test.server.poll_line(seat::HOST).unwrap().re;
        assert_eq!(test.happens(SessionEvent::Groups { re, groups: Vec::new() }), None);
        assert_eq!(test.events(&mut page)[0]["re"], 1);
    }
}
