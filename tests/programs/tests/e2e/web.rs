//! The page's socket: what a browser would do, without a browser. Tests in a real one are in `tests/browser`.

use std::io::ErrorKind;
use std::net::TcpStream;
use std::time::Instant;

use serde_json::Value;
use tungstenite::client::IntoClientRequest as _;
use tungstenite::stream::MaybeTlsStream;
use tungstenite::{Message, WebSocket};

use crate::harness::{RunningNode, TestWorld, messages};
use crate::process::PATIENCE;
use crate::pseudo_terminal::PseudoTerminal;

/// A page in the place of a browser.
pub(crate) struct SocketPage {
    socket: WebSocket<MaybeTlsStream<TcpStream>>,
    events: Vec<Value>,
}

impl SocketPage {
    /// Connects to the page that a node serves.
    pub(crate) fn open(node: &RunningNode) -> SocketPage {
        let url = node.until("the address of the page", |said| {
            let line = said.errors.iter().find(|line| line.contains(" in your browser"))?;
            Some(line.split(' ').nth(1)?.to_owned())
        });
        let (origin, secret) = url.split_once("/#").unwrap();
        SocketPage::at(origin, secret)
    }

    pub(crate) fn at(origin: &str, secret: &str) -> SocketPage {
        let mut request = format!("{}/socket", origin.replace("http:", "ws:")).into_client_request().unwrap();
        request.headers_mut().insert("Origin", origin.parse().unwrap());
        let (mut socket, _) = tungstenite::connect(request).unwrap();
        if let MaybeTlsStream::Plain(stream) = socket.get_ref() {
            stream.set_read_timeout(Some(PATIENCE)).unwrap();
        }
        socket.send(Message::text(secret)).unwrap();
        SocketPage { socket, events: Vec::new() }
    }

    pub(crate) fn types(&mut self, line: &str) {
        self.socket.send(Message::text(line)).unwrap();
    }

    /// Uploads a file that fits into one message.
    pub(crate) fn uploads(&mut self, name: &str, content: &[u8]) {
        let head = format!("{}\n", serde_json::json!({ "upload": { "name": name, "at": 0 } }));
        self.socket.send(Message::binary([head.as_bytes(), content].concat())).unwrap();
        while !self.socket.read().unwrap().is_binary() {}
    }

    /// Waits until the node closes the socket, and returns its reason.
    pub(crate) fn closed(&mut self) -> String {
        loop {
            if let Message::Close(frame) = self.socket.read().unwrap() {
                return frame.unwrap().reason.to_string();
            }
        }
    }

    /// Waits for an event for which `is_it` returns true. Panics if the node closes the socket before.
    pub(crate) fn event(&mut self, is_it: impl Fn(&Value) -> bool) -> Value {
        let deadline = Instant::now() + PATIENCE;
        let mut from = 0;
        loop {
            if let Some(event) = self.events[from..].iter().find(|event| is_it(event)) {
                return event.clone();
            }
            from = self.events.len();
            assert!(Instant::now() < deadline, "the page waits for too long");
            if let Message::Text(text) = self.socket.read().unwrap() {
                self.events.extend(text.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()));
            }
        }
    }
}

#[test]
fn a_page_talks_beside_the_nodes_own_front_end() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &["--no-tracker", "--join", "lobby", "--web", "127.0.0.1:0"]);
    ann.sees("lobby", &["ann"]);
    let mut page = SocketPage::open(&ann);
    assert_eq!(page.event(|event| event["event"] == "ready")["user"], "ann");
    page.event(|event| event["event"] == "joined" && event["group"] == "lobby");

    page.types("!j ops");
    assert_eq!(page.event(|event| event["event"] == "joined" && event["re"] == 1)["group"], "ops");
    page.types("!p #ops from the page");
    page.event(|event| event["event"] == "sent" && event["re"] == 2);
    ann.hears("ops", "ann", "from the page");
    // Text that is typed at the node still goes to the group that was current there.
    ann.types("from the terminal");
    ann.hears("lobby", "ann", "from the terminal");
    page.event(|event| event["text"] == "from the terminal");

    page.types("!g");
    assert_eq!(page.event(|event| event["re"] == 3)["event"], "groups");
    ann.types("!q");
    page.event(|event| event["event"] == "bye");
    let said = ann.ended().said.lines;
    assert!(said.iter().all(|event| event["event"] != "groups"), "the answer is only for the page");
    assert!(
        said.iter()
            .all(|event| event["event"] != "sent" || event["re"].is_null() == (event["group"] == "ops"))
    );
}

#[test]
fn a_burst_of_lines_on_the_socket_waits_and_is_sent_whole() {
    const COUNT: usize = 5_000;
    let world = TestWorld::new();
    let ann = world.node("ann", &["--no-tracker", "--join", "lobby", "--web", "127.0.0.1:0"]);
    let mut page = SocketPage::open(&ann);
    page.event(|event| event["event"] == "joined");
    (1..=COUNT).for_each(|number| page.types(&format!("!p #lobby {number}")));
    page.event(|event| event["event"] == "message" && event["text"] == COUNT.to_string().as_str());
    let texts = messages(&page.events, "lobby").map(|message| message["text"].as_str().unwrap().parse());
    assert!(texts.eq((1..=COUNT).map(Ok)));
}

#[test]
fn a_page_that_does_not_read_never_slows_its_group() {
    const LONG: usize = 60_000;
    const COUNT: usize = 500;
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", &tracker.address, "--join", "lobby", "--web", "127.0.0.1:0"];
    let ann = world.node("ann", &arguments);
    let mut bob = world.node("bob", &arguments[..4]);
    bob.sees("lobby", &["ann", "bob"]);
    let mut sleeping = SocketPage::open(&ann);
    sleeping.event(|event| event["event"] == "joined");
    for number in 1..=COUNT {
        bob.types(&format!("{number} {}", "x".repeat(LONG)));
    }
    ann.until("all messages", |said| (messages(&said.lines, "lobby").count() == COUNT).then_some(()));

    // A page that connects again finds in the history what it has missed.
    let mut page = SocketPage::open(&ann);
    page.types("!h lobby 2");
    let history = page.event(|event| event["event"] == "history");
    let text = history["messages"][1]["text"].as_str().unwrap();
    assert!(text.starts_with(&format!("{COUNT} x")), "{}", &text[..20]);

    // The thread of the pages may lag behind the node, but that answer came after all messages.
    let end = loop {
        if let Err(end) = sleeping.socket.read() {
            break end;
        }
    };
    let has_timed_out = matches!(end, tungstenite::Error::Io(error) if error.kind() == ErrorKind::WouldBlock);
    assert!(!has_timed_out, "the page is still connected");
}

#[test]
fn a_node_that_a_page_has_ended_says_so() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &["--no-tracker", "--web", "127.0.0.1:0"]);
    SocketPage::open(&ann).types("!q");
    let ended = ann.ended();
    assert_eq!(
        (ended.code, &ended.said.lines.last().unwrap()["why"]),
        (Some(0), &"ended from the page".into())
    );
}

#[test]
fn the_page_has_the_same_address_after_a_restart_and_another_secret() {
    let world = TestWorld::new();
    let address = |node: &RunningNode| {
        node.until("the address of the page", |said| {
            said.errors.iter().find(|line| line.contains('#')).cloned()
        })
    };
    let mut ann = world.node("ann", &["--no-tracker", "--web", &world.bind]);
    let first = address(&ann);
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));
    let second = address(&world.node("ann", &["--no-tracker", "--web", &world.bind]));
    let [first, second] = [&first, &second].map(|line| line.split_once('#').unwrap());
    assert_eq!(first.0, second.0);
    assert_ne!(first.1, second.1);
}

#[test]
fn what_is_read_in_one_front_end_is_read_in_the_other() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut bob] = world.lobby(&tracker, "causal", ["bob"]);
    let arguments =
        ["--ui", "tui", "--tracker", &tracker.address, "--join", "lobby,ops", "--web", "127.0.0.1:0"];
    let mut ann = PseudoTerminal::start(&world, "ann", &arguments, &[]);
    ann.shows("in your browser");
    let bytes = ann.bytes();
    let (origin, secret) = bytes.split(' ').find_map(|word| word.split_once("/#")).unwrap();
    let mut page = SocketPage::at(origin, secret);
    bob.sees("lobby", &["ann", "bob"]);

    bob.types("one");
    let first = bob.hears("lobby", "bob", "one")["id"].clone();
    ann.shows("#lobby        1");
    page.types(&serde_json::json!({ "read": first, "in": "#lobby" }).to_string());
    ann.hides("#lobby        1");
    bob.types("two");
    let second = bob.hears("lobby", "bob", "two")["id"].clone();
    ann.press("!w lobby\r");
    let is_read =
        |event: &Value| event["event"] == "read" && event["group"] == "lobby" && event["id"] == second;
    page.event(is_read);
    SocketPage::at(origin, secret).event(is_read);
}
