//! The door, and everything that a visitor must not reach.

use decury_model::groups::stay::Stay;
use decury_model::records::files::FileRoom;
use decury_model::{DoorRequest, ErrorCode, FileHash, FileOffer, FileReport, Notice, PeopleNotice};
use decury_test_support::ScratchDir;
use serde_json::json;

use super::resuming::check;
use super::*;
use crate::visits::Visits;

impl TestServer {
    /// Executes a command of the host. Returns what the host's front ends get.
    fn host_asks(&mut self, request: DoorRequest) -> Vec<SessionEvent> {
        self.server.handle_request(self.now, Some(1), request);
        self.reports()
    }

    fn reports(&mut self) -> Vec<SessionEvent> {
        let event = |line: InputLine| {
            if let Command::Report(event) = line.command { *event } else { panic!("{line:?}") }
        };
        std::iter::from_fn(|| self.server.poll_line(seat::HOST)).map(event).collect()
    }

    pub(super) fn secret_for(&mut self, request: DoorRequest) -> String {
        let [SessionEvent::Entrance { url: Some(url), .. } | SessionEvent::PersonalCode { url, .. }] =
            &self.host_asks(request)[..]
        else {
            panic!()
        };
        url.split_once('#').unwrap().1.to_owned()
    }

    fn enter(&mut self, secret: &str) -> TestPage {
        let mut page = self.socket();
        self.types(&mut page, secret);
        page
    }

    /// Knocks at `camp`. Returns the page and the answer.
    fn knock(&mut self, person: &str) -> (TestPage, Value) {
        self.knock_at("camp", person)
    }

    fn knock_at(&mut self, group: &str, person: &str) -> (TestPage, Value) {
        self.reports();
        let code = self.secret_for(DoorRequest::Visitors(name(group), true));
        let mut page = self.enter(&code);
        self.types(&mut page, &json!({ "knock": person }).to_string());
        let answer = self.events(&mut page).pop().unwrap();
        (page, answer)
    }

    /// Tells the server that the host's stays have changed from one state to the other.
    fn host_moves(&mut self, before: &[(&str, Stay)], after: &[(&str, Stay)]) {
        let mut visits = Visits::default();
        for stays in [before, after] {
            self.server
                .set_stays(&mut visits, stays.iter().map(|&(group, stay)| (name(group), stay)).collect());
        }
    }

    fn host_leaves_camp(&mut self) {
        self.host_moves(&[("camp", Stay::Lasting(0))], &[("camp", Stay::Over)]);
    }

    fn visitor_gets(&mut self, event: SessionEvent) {
        self.server.handle_event(Some(name("pia")), routing::split(7, event).1.unwrap());
    }
}

/// Returns a host in two groups, and the page of its visitor Pia in `camp`.
fn visited(home: &ScratchDir) -> (TestServer, TestPage) {
    let mut test = TestServer::new();
    for event in [ready(), joined(None, "camp"), joined(None, "private")] {
        test.happens(event);
    }
    let (mut page, _) = test.knock("Pia");
    test.host_asks(DoorRequest::Admit("PIA".to_owned()));
    let directories = PageDirectories { uploads: home.join("1-"), downloads: || panic!("the host's folder") };
    test.server.seat(test.now, Some(name("pia")), Snapshot::default(), directories);
    test.visitor_gets(ready());
    assert_eq!(test.events(&mut page)[0]["visitor"], json!({ "group": "camp", "host": "ann" }));
    (test, page)
}

fn command_of(test: &mut TestServer, page: &mut TestPage, line: &str) -> Command {
    test.types(page, &json!({ "typed": line, "in": "#camp" }).to_string());
    assert_eq!(test.server.poll_line(seat::HOST), None, "{line}");
    test.server.poll_line(Some(name("pia"))).unwrap().command
}

#[test]
fn a_visitor_has_only_the_commands_on_the_list() {
    let home = ScratchDir::new();
    let (mut test, mut page) = visited(&home);
    let groups = [
        "!g",
        "!u",
        "!j private",
        "!j new --secret",
        "!w private",
        "!lm private",
        "!why private",
        "!p #private x",
        "!re #private ann x",
        "!e private",
    ];
    let powers = [
        "!invite",
        "!remove ann",
        "!admin ann",
        "!secret",
        "!visitors on",
        "!admit x",
        "!deny x",
        "!link",
        "!keep camp on",
    ];
    let host = ["!peer 192.0.2.1:1", "!fault cut", "!fault", "!s", "!verify ann", "!delete pia pia", "!q"];
    let paths = ["!send camp /etc/passwd", "!send camp ../node.db", "!accept 1 /tmp/x"];
    for line in [&groups[..], &powers, &host, &paths].concat() {
        assert!(matches!(command_of(&mut test, &mut page, line), Command::Refuse { .. }), "{line}");
    }
    for line in [
        "hello",
        "!p ann psst",
        "!notify off",
        "!lm",
        "!h",
        "!find x",
        "!nick P",
        "!topic T",
        "!react ann +1",
        "!block ann",
        "!accept",
        "!e",
    ] {
        assert!(!matches!(command_of(&mut test, &mut page, line), Command::Refuse { .. }), "{line}");
    }
    let Command::Export { path, .. } = command_of(&mut test, &mut page, "!export text /etc/passwd") else {
        panic!()
    };
    assert!(path.starts_with(home.join("")), "{path:?}");
    assert_eq!(command_of(&mut test, &mut page, "!accept 1"), Command::OpenFile { number: Some(1) });
}

#[test]
fn a_visitor_sees_nothing_of_the_host_its_network_or_its_disk() {
    let home = ScratchDir::new();
    let (mut test, mut page) = visited(&home);
    test.happens(message("the plan"));
    test.visitor_gets(SessionEvent::Nearby { users: vec![name("bob")], groups: Vec::new() });
    test.visitor_gets(SessionEvent::Notice {
        re: None,
        notice: Notice::PeerMet { user: name("bob"), address: name("192.0.2.1:1") },
    });
    assert_eq!(test.events(&mut page), [Value::Null; 0]);
    let offer = FileOffer { name: "big".to_owned(), bytes: 300 << 20, hash: FileHash([1; 32]) };
    let mut file = FileReport::new(1, name("ann"), Chat::Group(name("camp")), offer);
    (file.path, file.why) = (Some(home.join("big")), Some(format!("{} is full", home.join("big").display())));
    test.visitor_gets(SessionEvent::File { re: None, file: Box::new(file) });
    let shown = test.events(&mut page).remove(0);
    assert!(shown["path"].is_null() && shown["why"].as_str().unwrap().starts_with("..."), "{shown}");
}

#[test]
fn a_code_opens_only_the_door_and_ends_with_the_knocks_at_it() {
    let home = ScratchDir::new();
    let (mut test, mut pia) = visited(&home);
    let code = test.secret_for(DoorRequest::Visitors(name("camp"), true));
    let mut eager = test.enter(&code);
    test.types(&mut eager, "!h camp");
    assert!(test.closes(&eager).contains("expected a knock"));
    let (mut waiting, _) = test.knock("Änn");
    assert!(
        matches!(&test.reports()[..], [SessionEvent::Notice { notice, .. }] if notice.user() == Some(name("ann2")))
    );
    test.happens(message("the plan"));
    assert_eq!(test.events(&mut waiting), [Value::Null; 0]);
    assert_eq!(test.knock("a: b").1["code"], "bad_name");
    test.host_asks(DoorRequest::Visitors(name("camp"), false));
    assert!(test.closes(&waiting).contains("denied"));
    let late = test.enter(&code);
    assert!(test.closes(&late).contains("wrong secret"));
    assert!(matches!(command_of(&mut test, &mut pia, "still here"), Command::Send { .. }));
    test.host_leaves_camp();
    assert!(test.closes(&pia).contains("denied") && !test.server.register().is_open());
}

#[test]
fn doors_and_visits_follow_the_hosts_stays_and_no_event() {
    let first = [("camp", Stay::Lasting(0))];
    for (before, after, has_door, has_visitor) in [
        (&first[..], &first[..], true, true),
        // She has left on her other computer, or before a crash.
        (&[("camp", Stay::Over)], &[("camp", Stay::Over)], false, false),
        // The name now means another group.
        (&first, &[("camp", Stay::Lasting(1))], false, false),
        // Her store is new.
        (&[], &[], false, true),
    ] {
        let home = ScratchDir::new();
        let (mut test, _) = visited(&home);
        // This is what quitting looks like.
        test.happens(SessionEvent::Left { re: Some(2), group: name("camp") });
        test.host_moves(before, after);
        let register = test.server.register();
        assert_eq!(
            (register.doors().count() == 1, register.names().len() == 1),
            (has_door, has_visitor),
            "{after:?}"
        );
    }
}

#[test]
fn the_server_listens_for_a_week_after_a_link_or_a_visit_in_order_to_refuse_its_pages() {
    const DAY: u64 = 24 * 3_600 * 1_000_000;
    let home = ScratchDir::new();
    let (mut test, _) = visited(&home);
    let visit = test.server.register().visitors()[0].secret.clone();
    let link = test.server.reception.open(None);
    test.host_leaves_camp();
    test.server.set_time(2 * DAY);
    test.host_asks(DoorRequest::Link(false));
    test.server.set_time(8 * DAY);
    // Another phone may have the same link.
    for secret in [&visit, &link, &link] {
        assert!(!test.server.register().is_open() && test.server.register().is_awaited());
        let page = test.enter(secret);
        assert!(test.closes(&page).contains("wrong secret"));
    }
    test.server.set_time(9 * DAY);
    assert!(!test.server.register().is_awaited());
}

#[test]
fn the_answers_to_a_knock_have_the_name_at_the_door() {
    let home = ScratchDir::new();
    let (mut test, _) = visited(&home);
    for (person, answer) in [("王芳", DoorRequest::Admit as fn(_) -> _), ("Zoë Miller", DoorRequest::Deny)]
    {
        test.knock(person);
        let Some(SessionEvent::Notice { notice, .. }) = test.host_asks(answer(person.to_owned())).pop()
        else {
            panic!()
        };
        assert!(notice.to_string().starts_with(person), "{notice}");
    }
}

#[test]
fn knocks_visitors_and_their_pages_have_limits() {
    let home = ScratchDir::new();
    let (mut test, _) = visited(&home);
    let knocks: Vec<Value> = (0..13).map(|n| test.knock(&format!("p{n}")).1).collect();
    assert!(knocks[11]["event"] == "knocked" && knocks[12]["code"] == "busy");
    let answers: Vec<_> =
        (0..9).map(|n| test.host_asks(DoorRequest::Admit(format!("p{n}"))).pop().unwrap()).collect();
    assert!(matches!(
        &answers[7..],
        [SessionEvent::Notice { .. }, SessionEvent::Error { code: ErrorCode::GroupFull, .. }]
    ));
    test.server.handle_stream_timeout(test.now + crate::reception::ANSWER_WITHIN);
    assert_eq!(test.reports().len(), 4, "the others are refused");
    let secret = test.server.register().visitors()[0].secret.clone();
    let pages: Vec<TestPage> = (0..=VISITOR_PAGES_MAX).map(|_| test.enter(&secret)).collect();
    assert!(test.closes(&pages[0]).contains("open elsewhere"));
}

#[test]
fn the_silent_page_of_a_visitor_is_closed() {
    let home = ScratchDir::new();
    let (mut test, mut pia) = visited(&home);
    test.now += STALE_AFTER / 2;
    test.server.handle_stream_timeout(test.now);
    test.types(&mut pia, PING);
    for silence in [STALE_AFTER / 2, STALE_AFTER] {
        assert_eq!(test.server.poll_stream_timeout().unwrap().at, test.now + silence);
        test.server.handle_stream_timeout(test.now + silence);
    }
    assert!(test.closes(&pia).contains("silent"));
}

#[test]
fn the_end_of_the_link_closes_only_its_pages() {
    let mut test = TestServer::new();
    let link = test.secret_for(DoorRequest::Link(true));
    let (own, linked) = (test.page(), test.enter(&link));
    test.host_asks(DoorRequest::Link(false));
    assert!(test.closes(&linked).contains("the link has ended") && !test.gets(own.stream).1);
    let late = test.enter(&link);
    assert!(test.closes(&late).contains("wrong secret"));
}

#[test]
fn a_linked_phone_cannot_add_a_computer() {
    let mut test = TestServer::new();
    let link = test.secret_for(DoorRequest::Link(true));
    for (mut page, is_refused) in [(test.page(), false), (test.enter(&link), true)] {
        for line in ["!device", "!pair 123456", r#"{"id":"a","line":"!device"}"#] {
            test.types(&mut page, &line.replace("\"a\"", &format!("\"{is_refused}\"")));
            let command = test.server.poll_line(seat::HOST).unwrap().command;
            assert_eq!(command.refusal().is_some(), is_refused, "{line}");
        }
    }
}

#[test]
fn the_secrets_of_an_earlier_release_end_if_they_have_crossed_the_network_in_plain_text() {
    let stored = r#"{"doors":[["camp","plain"],["boat","sealed"]],"link":"link","encrypted":["sealed"],
        "visitors":[{"name":"pia","display_name":"Pia","group":"camp","secret":"hers"}]}"#;
    for (was_plain, working) in [(true, &["sealed"][..]), (false, &["plain", "sealed", "link", "hers"])] {
        let mut reception = Reception::new(serde_json::from_str(stored).unwrap(), [1; 32]);
        reception.upgrade_register(was_plain);
        let upgraded = reception.register().clone();
        let mut reception =
            Reception::new(serde_json::from_str(&json!(upgraded).to_string()).unwrap(), [2; 32]);
        reception.upgrade_register(true);
        assert_eq!(*reception.register(), upgraded, "the next start changes nothing");
        let opening =
            ["plain", "sealed", "link", "hers"].into_iter().filter(|it| reception.entry(it).is_some());
        assert_eq!(Vec::from_iter(opening), working);
        assert_eq!(upgraded.groups_of(name("pia")), [name("camp")]);
    }
}

fn notice(re: Option<u64>, notice: PeopleNotice) -> SessionEvent {
    SessionEvent::Notice { re, notice: Notice::People(notice) }
}

#[test]
fn a_personal_code_brings_a_visitor_back_once_even_in_a_full_group() {
    let home = ScratchDir::new();
    let (mut test, mut old) = visited(&home);
    let old_secret = test.server.register().visitors()[0].secret.clone();
    for number in 2..10 {
        test.knock(&format!("p{number}"));
        test.host_asks(DoorRequest::Admit(format!("p{number}")));
    }
    let code = test.secret_for(DoorRequest::Admit("Pia".to_owned()));
    assert!(matches!(command_of(&mut test, &mut old, "showing it changes nothing"), Command::Send { .. }));
    let mut new = test.enter(&code);
    let events = test.events(&mut new);
    assert_eq!(names(&events), ["returned", "ready"]);
    assert_eq!(test.reports(), [notice(None, PeopleNotice::Admitted(name("camp"), name("pia"), None))]);
    assert!(matches!(command_of(&mut test, &mut new, "hello"), Command::Send { .. }));
    assert!(test.closes(&old).contains("denied"));
    for spent in [&old_secret, &code] {
        let late = test.enter(spent);
        assert!(test.closes(&late).contains("wrong secret"));
    }
    let mut tab = test.enter(events[0]["secret"].as_str().unwrap());
    assert_eq!(names(&test.events(&mut tab)), ["ready"]);
}

#[test]
fn a_personal_code_ends_after_ten_minutes_and_with_its_visit() {
    let home = ScratchDir::new();
    let (mut test, _) = visited(&home);
    let late = test.secret_for(DoorRequest::Admit("pia".to_owned()));
    test.server.handle_stream_timeout(test.now + crate::reception::ANSWER_WITHIN);
    let page = test.enter(&late);
    assert!(test.closes(&page).contains("wrong secret"));
    let former = test.secret_for(DoorRequest::Admit("pia".to_owned()));
    test.host_asks(DoorRequest::Deny("pia".to_owned()));
    test.knock("Pia");
    test.host_asks(DoorRequest::Admit("pia".to_owned()));
    let page = test.enter(&former);
    assert!(test.closes(&page).contains("wrong secret"));
}

#[test]
fn the_door_refuses_the_name_of_a_visitor_or_a_member() {
    let home = ScratchDir::new();
    let (mut test, mut pia) = visited(&home);
    test.server.members = [(name("camp"), vec!["bob".to_owned(), "Bob Miller".to_owned()])].into();
    test.knock("Tom");
    // The third has Cyrillic letters.
    for taken in ["Pia", "PIA", "Ріа", "Ann", "Bob", "bob  miller", "tom"] {
        let (_, answer) = test.knock(taken);
        assert_eq!(answer["code"], "name_taken", "{taken}");
        assert_eq!(test.reports(), []);
    }
    assert_eq!(test.knock_at("private", "Pia").1["code"], "name_taken");
    assert_eq!(test.knock_at("private", "Bob").1["event"], "knocked");
    assert_eq!(test.knock("Pia Weber").1["event"], "knocked");
    test.reports();
    assert!(matches!(command_of(&mut test, &mut pia, "hello"), Command::Send { .. }));
}

#[test]
fn a_visitor_knocks_at_a_second_group_with_her_secret_and_a_refusal_leaves_her_the_first() {
    let home = ScratchDir::new();
    let (mut test, mut pia) = visited(&home);
    let secret = test.server.register().visitors()[0].secret.clone();
    let code = test.secret_for(DoorRequest::Visitors(name("private"), true));
    let knock = |test: &mut TestServer, secret: &str| {
        let mut page = test.enter(&code);
        test.types(&mut page, &json!({ "secret": secret }).to_string());
        let answer = test.events(&mut page).pop().unwrap();
        (page, answer)
    };
    assert_eq!(knock(&mut test, &code).1["code"], "no_such_user");
    let (refused, _) = knock(&mut test, &secret);
    assert_eq!(
        test.reports(),
        [notice(None, PeopleNotice::Knock(name("private"), name("pia"), name("Pia")))]
    );
    test.host_asks(DoorRequest::Deny("pia".to_owned()));
    assert!(test.closes(&refused).contains("denied"));
    assert!(matches!(command_of(&mut test, &mut pia, "still here"), Command::Send { .. }));
    let (mut admitted, _) = knock(&mut test, &secret);
    test.host_asks(DoorRequest::Admit("pia".to_owned()));
    assert_eq!(test.events(&mut admitted)[0]["visits"], json!(["camp", "private"]));
}

#[test]
fn a_host_without_free_seats_learns_who_is_absent() {
    let home = ScratchDir::new();
    let (mut test, pia) = visited(&home);
    test.server.handle_closed(test.now, pia.stream);
    let mut answer = None;
    for number in 0..18 {
        test.knock_at(&format!("g{}", number % 3), &format!("p{number}"));
        answer = test.host_asks(DoorRequest::Admit(format!("p{number}"))).pop();
    }
    assert!(
        matches!(&answer, Some(SessionEvent::Error { text, .. }) if text.to_string().ends_with("(not connected: pia)")),
        "{answer:?}"
    );
    test.host_asks(DoorRequest::Deny("pia".to_owned()));
    assert_eq!(
        test.host_asks(DoorRequest::Admit("p17".to_owned())),
        [notice(Some(1), PeopleNotice::Admitted(name("g2"), name("p17"), Some(name("p17"))))]
    );
}

#[test]
fn the_door_opens_again_after_too_many_knocks() {
    let mut test = TestServer::new();
    for _ in 0..30 {
        test.knock("Eve");
        test.host_asks(DoorRequest::Deny("eve".to_owned()));
    }
    assert_eq!(test.knock("Pia").1["code"], "busy");
    test.now += crate::reception::ANSWER_WITHIN;
    assert_eq!(test.knock("Pia").1["event"], "knocked");
}

#[test]
fn only_the_disk_limits_the_files_of_a_visitor() {
    let home = ScratchDir::new();
    let (mut test, mut page) = visited(&home);
    let room = FileRoom { own: 50 << 30, opened: 5 << 30, unopened: 32 << 20, stray: 0 };
    test.visitor_gets(SessionEvent::Copies(CopyNews::Room(room)));
    for at in [0_u64, 4 << 30] {
        let head = json!({ "upload": { "name": "film", "at": at } });
        page.socket.send_bytes(format!("{head}\nx").into_bytes());
        test.receives(&mut page);
        assert!(matches!(test.server.poll_file_task(), Some((_, PageFileTask::Append { .. }))));
    }
}

#[test]
fn an_old_file_is_read_once_its_users_session_has_said_where_it_is() {
    let home = ScratchDir::new();
    let (mut test, mut page) = visited(&home);
    for request in [&br#"{"size":{"file":7}}"#[..], br#"{"discard":{"name":"all"}}"#] {
        page.socket.send_bytes(request.to_vec());
        test.receives(&mut page);
    }
    assert_eq!(test.server.poll_line(Some(name("pia"))).unwrap().command, Command::LocateFile(7));
    test.happens(SessionEvent::Copies(CopyNews::Place(7, Some("the host's".into()))));
    assert_eq!(test.server.poll_file_task(), None);
    test.visitor_gets(SessionEvent::Copies(CopyNews::Place(7, Some("hers".into()))));
    assert_eq!(test.server.poll_file_task(), Some((page.stream, PageFileTask::Size { path: "hers".into() })));
    assert!(matches!(test.server.poll_file_task(), Some((_, PageFileTask::Refuse { .. }))));
}

#[test]
fn a_secret_opens_only_its_own_users_files_and_only_while_it_lasts() {
    let home = ScratchDir::new();
    let (mut test, _page) = visited(&home);
    let read = |test: &mut TestServer| test.transfer("GET /files/1", "Range: bytes=0-", "");
    test.offers(&home, "the host's");
    test.secret = test.secret_for(DoorRequest::Link(true));
    check(&read(&mut test), 206, "the host's");
    test.host_asks(DoorRequest::Link(false));
    check(&read(&mut test), 403, "wrong secret");
    test.secret = test.secret_for(DoorRequest::Visitors(name("camp"), true));
    check(&read(&mut test), 403, "wrong secret");
    test.secret = test.knock("Tom").1["secret"].as_str().unwrap().to_owned();
    check(&read(&mut test), 403, "wrong secret");

    test.secret = test.server.register().visitors()[0].secret.clone();
    check(&read(&mut test), 404, "not here");
    check(&test.append(0, "x"), 200, "");
    test.host_asks(DoorRequest::Deny("pia".to_owned()));
    check(&test.append(1, "x"), 403, "wrong secret");
}
