//! A tracker and two members of one build. Ann's node takes the steps, and Bob's only listens.
//!
//! A step ends only when all its consequences have arrived, so that neither they nor the next step depend on timing.

use std::fs;
use std::process::Command;

use serde_json::{Value, json};

use super::Build;
use super::comparison::{Outcome, stable};
use crate::harness::{Ended, RunningNode, RunningTracker, TestWorld, views};
use crate::people::ask;
use crate::web::SocketPage;

/// The groups that Bob is in. Ann is in all but the first two at the start.
const BOBS_GROUPS: [&str; 6] = ["ops", "school-uniform", "vote", "home", "camp", "lobby"];

/// A line that changes nothing, and whose answer follows the events so far.
const QUESTION: &str = "!help q";
/// A slower one, whose answer also follows the events that wait for the store, such as `reaction`.
const QUESTION_TO_STORE: &str = "!find nothing-at-all";

/// Something that Ann or her script does.
#[derive(Debug)]
pub(super) enum Step {
    /// A line of input.
    Line(String),
    /// A line after which the input ends, unless it is refused. Only its first answer and the exit code count.
    Final(String),
    /// A text in a group, as Bob's page gets it, with its notification.
    Notifying(String),
    /// `node send` to this conversation.
    Send(String),
    /// The same with `--join` for this group.
    JoinAndSend(String),
    /// `node tail` of this conversation.
    Tail(String),
    /// Another node, which starts with this value of `--join`.
    Start(String),
}

/// A node, and how far its events are read.
struct Member {
    node: RunningNode,
    read: usize,
}

pub(super) struct Stage {
    build: Build,
    ann: Member,
    bob: Member,
    /// Bob's page, once a step has needed it.
    page: Option<SocketPage>,
    /// A group about which Bob has had no notification. After one, the next would wait for seconds.
    quiet_group: Option<String>,
    /// What differs between stages: the word in braces that stands for it, and its value here.
    values: Vec<(&'static str, String)>,
    /// The number of texts and groups that the stage has made up.
    serial: u32,
    is_over: bool,
    _tracker: RunningTracker,
    world: TestWorld,
}

impl Stage {
    pub(super) fn new(build: Build) -> Stage {
        let world = TestWorld::new();
        fs::create_dir_all(world.data("home/folder")).unwrap();
        for name in ["notes.txt", "my photo.jpg"] {
            fs::write(world.data("home").join(name), name).unwrap();
        }
        let tracker =
            world.run_tracker(build.program("tracker").args(["--listen", &world.bind, "--data", ":memory:"]));
        let start = |name: &str, options: &[&str]| {
            // However busy the machine is, no one is suspected.
            let usual = ["--ui", "json", "--tracker", &tracker.address, "--suspect-after", "60s"];
            let node = world.start_as(program(build, &world), name, name, &[&usual, options].concat());
            Member { node, read: 0 }
        };
        let (ann, bob) = (start("ann", &[]), start("bob", &["--web", "127.0.0.1:0"]));
        let values = vec![("{directory}", world.data("").display().to_string())];
        let (page, quiet_group) = (None, None);
        let mut stage = Stage {
            build,
            ann,
            bob,
            page,
            quiet_group,
            values,
            serial: 0,
            is_over: false,
            _tracker: tracker,
            world,
        };
        stage.join_groups();
        stage.talk();
        stage.settle();
        stage
    }

    fn join_groups(&mut self) {
        let (ann, bob) = (&mut self.ann.node, &mut self.bob.node);
        ann.signs_in();
        bob.signs_in();
        ask(bob, "!nick Bob Miller");
        for group in ["ops", "\"school uniform\"", "vote total", "home", "camp --secret", "lobby"] {
            assert_eq!(ask(bob, &format!("!j {group}"))["event"], "joined");
        }
        let invitation = ask(bob, "!invite camp");
        for group in ["vote", "home", invitation["text"].as_str().unwrap(), "lobby"] {
            assert_eq!(ask(ann, &format!("!j {group}"))["event"], "joined");
        }
        for group in &BOBS_GROUPS[2..] {
            ann.sees(group, &["ann", "bob"]);
            bob.sees(group, &["ann", "bob"]);
        }
        ann.event("Bob's name", |event| event["display_name"] == "Bob Miller");
    }

    /// Gives the steps something to refer to: a title, a private message, a file, and a message of each member.
    fn talk(&mut self) {
        let (ann, bob) = (&mut self.ann.node, &mut self.bob.node);
        // After a block, the release hides a title of Bob's at some later time, which no step can wait for.
        for line in ["!w home", "!topic Miller family", "!w lobby"] {
            ask(ann, line);
        }
        for line in ["!p ann psst", "!send lobby notes.txt"] {
            ask(bob, line);
        }
        bob.event("the title", |event| event["text"] == "Miller family");
        ann.event("the file", |event| event["event"] == "file");
        bob.event("the receipt", |event| event["event"] == "receipt");
        bob.types("hello");
        let bobs = ann.hears("lobby", "bob", "hello");
        ann.types("hi");
        let anns = bob.hears("lobby", "ann", "hi");
        let [ann, bob] = [ann, bob].map(|node| node.event("ready", |event| event["event"] == "ready"));
        let text = |value: &Value| value.as_str().unwrap().to_owned();
        self.values.extend([
            ("{ann's message}", text(&anns["id"])),
            ("{bob's message}", text(&bobs["id"])),
            ("{ann's mark}", text(&ann["fingerprint"])[..8].to_owned()),
            ("{bob's mark}", text(&bob["fingerprint"])[..8].to_owned()),
            ("{bob's address}", text(&bob["udp"])),
        ]);
    }

    /// Whether the stage is of no further use, for example because Ann's node has ended.
    pub(super) fn is_over(&self) -> bool {
        self.is_over
    }

    pub(super) fn take(&mut self, step: &Step) -> Outcome {
        let mut events = match step {
            Step::Line(line) => self.line(line),
            Step::Final(line) => self.final_line(line),
            Step::Notifying(text) => self.notifying(text),
            Step::Send(to) => self.send(to),
            Step::JoinAndSend(group) => self.join_and_send(group),
            Step::Tail(name) => self.call(&["tail", "--json", &self.filled(name)]),
            Step::Start(join) => self.start(join),
        };
        if !self.is_over {
            events.extend(self.settle());
        }
        events.into_iter().filter_map(|event| stable(self.without_values(&event))).collect()
    }

    fn filled(&self, text: &str) -> String {
        self.values.iter().fold(text.to_owned(), |text, (word, value)| text.replace(word, value))
    }

    fn without_values(&self, event: &Value) -> Value {
        let text =
            self.values.iter().fold(event.to_string(), |text, (word, value)| text.replace(value, word));
        text.parse().unwrap()
    }

    /// Types a line. Its answers are among the events that [`Stage::settle`] returns.
    fn line(&mut self, line: &str) -> Vec<Value> {
        let line = self.filled(line);
        let answer = ask(&mut self.ann.node, &line);
        // An offer is reported at once, but the tracker may yet say that there is no such receiver.
        if answer["state"] == "offered" {
            self.ann.node.event("the offer's outcome", |event| {
                let is_sent = event["event"] == "sent" && event["re"] == answer["re"];
                is_sent || (event["state"] == "failed" && event["number"] == answer["number"])
            });
        }
        Vec::new()
    }

    fn final_line(&mut self, line: &str) -> Vec<Value> {
        let line = self.filled(line);
        let number = self.ann.node.types(&line);
        let answer =
            self.ann.node.event("an answer", |event| event["re"] == number || event["event"] == "bye");
        if answer["event"] == "error" {
            return Vec::new();
        }
        self.is_over = true;
        self.ann.node.close_input();
        seen_by("ann", [answer, json!({ "event": "exit", "code": self.ann.node.ended().code })])
    }

    fn notifying(&mut self, text: &str) -> Vec<Value> {
        let group = self.quiet_group.take().unwrap_or_else(|| self.new_group());
        let (line, chat) = (format!("!p #{group} {}", self.filled(text)), format!("#{group}"));
        let page = self.page.get_or_insert_with(|| {
            let mut page = SocketPage::open(&self.bob.node);
            page.types(r#"{"notifies":"bob"}"#);
            page.types("!g");
            page.event(|event| event["event"] == "groups");
            page
        });
        let sent = ask(&mut self.ann.node, &line);
        let mut message = page.event(|event| event["event"] == "message" && event["id"] == sent["id"]);
        // The field is absent unless it is true, and must not count as an added one.
        message["mention"] = (message["mention"] == true).into();
        if message["mention"] == false {
            self.quiet_group = Some(group);
            return seen_by("page", [message]);
        }
        let notification = page.event(|event| event["event"] == "notification" && event["chat"] == *chat);
        seen_by("page", [message, notification])
    }

    fn new_group(&mut self) -> String {
        self.serial += 1;
        let group = format!("room{}", self.serial);
        for member in [&mut self.bob, &mut self.ann] {
            ask(&mut member.node, &format!("!j {group}"));
        }
        for member in [&self.bob, &self.ann] {
            member.node.sees(&group, &["ann", "bob"]);
        }
        group
    }

    /// Each conversation that takes the text has Bob in it, who confirms it.
    fn send(&mut self, to: &str) -> Vec<Value> {
        self.call(&["send", "--wait", "50s", &self.filled(to), "hello"])
    }

    fn join_and_send(&mut self, group: &str) -> Vec<Value> {
        // In any other group, no one will confirm the text.
        let wait = if BOBS_GROUPS.contains(&group) { "50s" } else { "2s" };
        self.call(&["--join", group, "send", "--wait", wait, group, "hello"])
    }

    /// Runs a subcommand for Ann's node.
    fn call(&self, arguments: &[&str]) -> Vec<Value> {
        let mut command = program(self.build, &self.world);
        command.args(["--name", "ann", "--data"]).arg(self.world.data("ann")).args(arguments);
        output(self.world.run("call", &mut command).ended())
    }

    fn start(&self, join: &str) -> Vec<Value> {
        let options = ["--ui", "json", "--no-tracker", "--join", &self.filled(join)];
        let mut node = self.world.start_as(program(self.build, &self.world), ":memory:", "cid", &options);
        node.types("hello");
        node.until("its message, or a refusal", |said| {
            let is_last = |event: &Value| event["event"] == "message" || event["event"] == "error";
            (said.lines.iter().any(is_last) || !said.errors.is_empty()).then_some(())
        });
        node.close_input();
        output(node.ended())
    }

    /// Waits for all that follows from Ann's new events. Returns the new events of both members.
    fn settle(&mut self) -> Vec<Value> {
        let mut anns = self.ann.events_until(QUESTION);
        for event in &anns {
            self.await_consequences(event);
        }
        let has_sent = anns.iter().any(|event| event["event"] == "sent");
        let question = if has_sent { QUESTION_TO_STORE } else { QUESTION };
        anns.extend(self.ann.events_until(question));
        // The end of a transfer was not awaited, so a failure may or may not have come yet.
        if self.is_over {
            anns.retain(|event| event["event"] != "file" || !event["re"].is_null());
        }
        [seen_by("ann", anns), seen_by("bob", self.bob.events_until(question))].concat()
    }

    fn await_consequences(&mut self, event: &Value) {
        let group = event["group"].as_str();
        match (event["event"].as_str().unwrap(), group) {
            ("sent", Some(group)) => self.flush_group(group),
            ("sent", None) => self.flush_private(event["to"].as_str().unwrap()),
            ("joined", Some(group)) if BOBS_GROUPS.contains(&group) => {
                self.bob.node.sees(group, &["ann", "bob"]);
                self.flush_group(group);
            }
            ("left", Some(group)) if BOBS_GROUPS.contains(&group) => _ = self.bob.node.sees(group, &["bob"]),
            ("name", _) if event["user"] == "ann" => {
                let is_hers = |other: &&Value| other["event"] == "name" && other["user"] == "ann";
                self.bob.node.until("Ann's name", |said| {
                    let shown = |name: &Value| [name["display_name"].clone(), name["look_alike"].clone()];
                    said.lines.iter().rfind(is_hers).filter(|latest| shown(latest) == shown(event)).map(drop)
                });
            }
            ("file", _) if event["state"] == "running" => self.await_transfer(event),
            _ => {}
        }
    }

    fn await_transfer(&mut self, file: &Value) {
        let is_outside = self.ann.node.until("its groups", |said| {
            let changes =
                said.lines.iter().filter(|event| event["event"] == "joined" || event["event"] == "left");
            Some(changes.rev().find(|event| event["group"] == "lobby")?["event"] == "left")
        });
        // Bob's file is in that group. The transfer would go on in some later step, once Ann is back.
        if is_outside {
            self.is_over = true;
            return;
        }
        self.ann.node.until("the end of the transfer", |said| {
            let is_its = |other: &&Value| other["event"] == "file" && other["number"] == file["number"];
            said.lines.iter().rfind(is_its).filter(|latest| latest["state"] != "running").map(drop)
        });
    }

    /// Waits until all members of a group have what Ann has sent there.
    ///
    /// A change of a message may cause no event, so a text follows it, which cannot overtake it.
    fn flush_group(&mut self, group: &str) {
        self.serial += 1;
        let text = format!("tick {}", self.serial);
        if ask(&mut self.ann.node, &format!("!p #{group} {text}"))["event"] != "sent" {
            return;
        }
        let id = self.ann.node.hears(group, "ann", &text)["id"].as_str().unwrap().to_owned();
        let has_bob = self.ann.node.until("the view", |said| {
            Some(views(&said.lines, group).last()?["members"].as_array()?.contains(&"bob".into()))
        });
        if has_bob {
            self.bob.node.event(&text, |event| event["event"] == "message" && event["id"] == *id);
        }
    }

    /// Does the same for a private conversation.
    fn flush_private(&mut self, to: &str) {
        let sent = ask(&mut self.ann.node, &format!("!p {to} tick"));
        if sent["event"] == "sent" {
            self.ann
                .node
                .event("the receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
            self.bob.node.event("the text", |event| event["event"] == "private" && event["id"] == sent["id"]);
        }
    }
}

impl Member {
    /// Returns the events since the last call. The answer to a question shows that the node has printed all of them.
    fn events_until(&mut self, question: &str) -> Vec<Value> {
        let line = self.node.types(question);
        let mut events = self.node.until(question, |said| {
            let unread = &said.lines[self.read..];
            Some(unread[..=unread.iter().position(|event| event["re"] == line)?].to_vec())
        });
        self.read += events.len();
        events.pop();
        events
    }
}

/// Returns a command for a node that can reach only the stage's files.
fn program(build: Build, world: &TestWorld) -> Command {
    let mut command = build.program("node");
    command.current_dir(world.data("home")).env("HOME", world.data("home"));
    command
}

fn output(Ended { code, said }: Ended) -> Vec<Value> {
    seen_by("call", said.lines.into_iter().chain([json!({ "event": "exit", "code": code })]))
}

fn seen_by(reader: &str, events: impl IntoIterator<Item = Value>) -> Vec<Value> {
    let mut events = Vec::from_iter(events);
    events.iter_mut().for_each(|event| event["seen_by"] = reader.into());
    events
}
