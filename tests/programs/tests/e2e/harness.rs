//! The environment of one test: a tracker, and nodes that find each other through it.

use std::cell::RefCell;
use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;
use tempfile::TempDir;

use crate::process::{self, OutputRecord, Process, ProgramOutput, program};

/// The suspicion time, unless a test names one. A busy machine may stall a node for seconds, which must not split its group.
pub(crate) const SUSPECT_AFTER: &str = "4s";

/// The programs of one test and their files. If the test fails, it shows the output of each program.
pub(crate) struct TestWorld {
    directory: TempDir,
    /// Where its programs listen. Nodes look for former peers at ports that another test's nodes may have by then.
    pub(crate) bind: String,
    records: RefCell<Vec<Arc<OutputRecord>>>,
}

/// A running tracker.
pub(crate) struct RunningTracker {
    pub(crate) process: Process,
    pub(crate) address: String,
}

/// A running node.
pub(crate) struct RunningNode {
    pub(crate) name: String,
    process: Process,
    typed: u64,
}

/// The result of a node that has ended.
pub(crate) struct Ended {
    pub(crate) code: Option<i32>,
    pub(crate) said: ProgramOutput,
}

/// Returns a loopback address with port 0 that no other test uses.
///
/// A test that needs a port again after a restart must listen there. On 127.0.0.1, any outgoing connection may take the port.
pub(crate) fn own_address() -> String {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let (process, number) = (std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    // Only Linux has further loopback addresses by default.
    if cfg!(target_os = "linux") {
        format!("127.{}.{}.{}:0", 1 + process % 250, number / 250, 1 + number % 250)
    } else {
        "127.0.0.1:0".to_owned()
    }
}

impl TestWorld {
    pub(crate) fn new() -> TestWorld {
        let directory = TempDir::with_prefix("decury-e2e-").unwrap();
        TestWorld { directory, bind: own_address(), records: RefCell::default() }
    }

    /// Returns the directory with a user's data.
    pub(crate) fn data(&self, name: &str) -> PathBuf {
        self.directory.path().join(name)
    }

    /// Starts a tracker on a free port.
    pub(crate) fn tracker(&self) -> RunningTracker {
        self.tracker_at(&self.bind)
    }

    /// Starts a tracker that keeps nothing.
    pub(crate) fn tracker_at(&self, address: &str) -> RunningTracker {
        self.run_tracker(program("tracker").args(["--listen", address, "--data", ":memory:"]))
    }

    /// Starts a tracker that keeps its key and accounts. A second one uses the same data.
    pub(crate) fn tracker_with_data(&self, address: &str) -> RunningTracker {
        self.run_tracker(
            program("tracker").args(["--listen", address, "--data"]).arg(self.data("tracker-data")),
        )
    }

    pub(crate) fn run_tracker(&self, command: &mut Command) -> RunningTracker {
        let process = self.spawn("tracker", command);
        let address = process.until("its address", |said| {
            said.lines.first().and_then(Value::as_str)?.strip_prefix("listening on ").map(str::to_owned)
        });
        RunningTracker { process, address }
    }

    /// Starts a node with `--ui json` and further arguments, and waits until it is ready.
    pub(crate) fn node(&self, name: &str, arguments: &[&str]) -> RunningNode {
        let node = self.start(name, &[&["--ui", "json"], arguments].concat());
        node.event("ready", |event| event["event"] == "ready");
        node
    }

    /// Starts a node, on loopback unless the arguments say otherwise. A second node with the same name uses
    /// the same data.
    pub(crate) fn start(&self, name: &str, arguments: &[&str]) -> RunningNode {
        self.start_in(name, name, arguments)
    }

    /// Starts a node that uses the data of another name.
    pub(crate) fn start_in(&self, data: &str, name: &str, arguments: &[&str]) -> RunningNode {
        self.start_as(program("node"), data, name, arguments)
    }

    /// Starts a node that ignores a signal from the beginning.
    pub(crate) fn start_deaf_to(&self, signal: &str, name: &str, arguments: &[&str]) -> RunningNode {
        let node = program("node");
        let mut shell = Command::new("sh");
        shell.args(["-c", "trap '' \"$0\"; exec \"$@\"", signal]).arg(node.get_program());
        node.get_envs().for_each(|(variable, _)| _ = shell.env_remove(variable));
        self.start_as(shell, name, name, arguments)
    }

    /// Starts a node with this command, which gets the node's arguments.
    pub(crate) fn start_as(
        &self,
        mut command: Command,
        data: &str,
        name: &str,
        arguments: &[&str],
    ) -> RunningNode {
        let directory = if data == ":memory:" { PathBuf::from(data) } else { self.data(data) };
        command.args(["--name", name, "--data"]).arg(directory);
        for (option, value) in [("--bind", self.bind.as_str()), ("--suspect-after", SUSPECT_AFTER)] {
            if !arguments.contains(&option) {
                command.args([option, value]);
            }
        }
        self.run(name, command.args(arguments))
    }

    /// Starts a node with this command, and adds no argument.
    pub(crate) fn run(&self, name: &str, command: &mut Command) -> RunningNode {
        RunningNode { name: name.to_owned(), process: self.spawn(name, command), typed: 0 }
    }

    /// Starts nodes with `--ui json` that are together in the group `lobby`, and know it.
    pub(crate) fn lobby<const N: usize>(
        &self,
        tracker: &RunningTracker,
        order: &str,
        names: [&str; N],
    ) -> [RunningNode; N] {
        let join = format!("lobby:{order}");
        let nodes = names
            .map(|name| self.start(name, &["--ui", "json", "--tracker", &tracker.address, "--join", &join]));
        for node in &nodes {
            node.sees("lobby", &names);
        }
        nodes
    }

    /// Starts `decury` with `--ui json` in this data directory. It discovers no one.
    pub(crate) fn decury(&self, data: &str, arguments: &[&str]) -> RunningNode {
        let mut command = program("decury");
        command.args([
            "--no-discover",
            "--ui",
            "json",
            "--bind",
            &self.bind,
            "--suspect-after",
            SUSPECT_AFTER,
        ]);
        self.run(data, command.arg("--data").arg(self.data(data)).args(arguments))
    }

    pub(crate) fn spawn(&self, label: &str, command: &mut Command) -> Process {
        // A tracker that a node hosts keeps its accounts there, and must not find those of an earlier test.
        if command.get_envs().all(|(variable, _)| variable != "XDG_STATE_HOME") {
            command.env("XDG_STATE_HOME", self.data("state"));
        }
        let process = Process::spawn(label, command);
        self.records.borrow_mut().push(process.record());
        process
    }
}

impl Drop for TestWorld {
    fn drop(&mut self) {
        if std::thread::panicking() {
            self.records.borrow().iter().for_each(|record| eprint!("{}", record.tail()));
        }
    }
}

impl RunningTracker {
    pub(crate) fn signal(&self, name: &str) {
        process::signal(self.process.id(), name);
    }

    pub(crate) fn kill(mut self) {
        self.process.kill();
    }
}

impl RunningNode {
    /// Types a line. Returns the line's number, which answers to it carry.
    pub(crate) fn types(&mut self, line: &str) -> u64 {
        self.types_bytes(line.as_bytes())
    }

    pub(crate) fn types_bytes(&mut self, line: &[u8]) -> u64 {
        self.process.types([line, b"\n"].concat());
        self.typed += 1;
        self.typed
    }

    /// Types one line for each of these numbers: `NAME 1`, `NAME 2` and so on.
    pub(crate) fn counts(&mut self, numbers: std::ops::RangeInclusive<u64>) {
        self.typed += numbers.end() + 1 - numbers.start();
        let lines: String = numbers.map(|number| format!("{} {number}\n", self.name)).collect();
        self.process.types(lines.into_bytes());
    }

    pub(crate) fn close_input(&mut self) {
        self.process.close_input();
    }

    pub(crate) fn signal(&self, name: &str) {
        process::signal(self.process.id(), name);
    }

    pub(crate) fn id(&self) -> u32 {
        self.process.id()
    }

    /// Returns the record of its output.
    pub(crate) fn record(&self) -> Arc<OutputRecord> {
        self.process.record()
    }

    /// Stops reading its output as long as the result lives.
    pub(crate) fn unread(&self) -> MutexGuard<'_, ()> {
        self.process.unread()
    }

    /// Closes the pipe from its stdout at its next line.
    pub(crate) fn stop_listening(&self) {
        self.process.stop_listening();
    }

    /// Kills it, as `kill -9` does.
    pub(crate) fn kill(&mut self) {
        self.process.kill();
    }

    /// Waits for its end, which must have another cause.
    pub(crate) fn ended(&mut self) -> Ended {
        let (code, said) = self.process.ended();
        Ended { code, said }
    }

    /// Waits until `find` finds something in its output.
    pub(crate) fn until<T>(&self, what: &str, find: impl FnMut(&ProgramOutput) -> Option<T>) -> T {
        self.process.until(what, find)
    }

    /// Waits for the first event for which `is_it` returns true.
    pub(crate) fn event(&self, what: &str, is_it: impl Fn(&Value) -> bool) -> Value {
        self.until(what, |said| said.lines.iter().find(|event| is_it(event)).cloned())
    }

    /// Waits for this many events of a kind, and returns them all.
    pub(crate) fn events(&self, kind: &str, count: usize) -> Vec<Value> {
        self.until(&format!("{count} times {kind}"), |said| {
            let events = said.lines.iter().filter(|event| event["event"] == kind);
            let events: Vec<Value> = events.cloned().collect();
            (events.len() >= count).then_some(events)
        })
    }

    /// Waits until a download is complete, for as long as it makes progress. A busy machine may take long for all of it.
    pub(crate) fn downloads(&self, number: u32) -> Value {
        let mut done = None;
        loop {
            let report = self.event("progress of the download", |event| {
                let has_ended = event["state"] == "complete" || event["state"] == "failed";
                event["number"] == number && (has_ended || event["done"].as_u64() > done)
            });
            assert_ne!(report["state"], "failed", "{report}");
            if report["state"] == "complete" {
                return report;
            }
            done = report["done"].as_u64();
        }
    }

    /// Waits for the first event that answers this line.
    pub(crate) fn answer(&self, line: u64) -> Value {
        self.event(&format!("the answer to line {line}"), |event| event["re"] == line)
    }

    pub(crate) fn notice(&self, kind: &str) -> Value {
        self.event(&format!("the notice {kind}"), |event| event["event"] == "notice" && event["kind"] == kind)
    }

    /// Waits for its sign-in, which may come after `ready`. Returns the tracker's address.
    pub(crate) fn signs_in(&self) -> String {
        let event = self.event("the sign-in", is_sign_in);
        event["tracker"].as_str().or_else(|| event["text"].as_str()?.rsplit(' ').next()).unwrap().to_owned()
    }

    /// Waits for a line on stderr that contains this text.
    pub(crate) fn says(&self, text: &str) -> String {
        self.until(text, |said| said.errors.iter().find(|line| line.contains(text)).cloned())
    }

    /// Waits until its latest view of the group has exactly these members. Returns that view.
    pub(crate) fn sees(&self, group: &str, names: &[&str]) -> Value {
        let what = format!("a view of {group} with {names:?}");
        self.until(&what, |said| {
            let view = views(&said.lines, group).last()?;
            (sorted(&view["members"]) == sorted(&names.into())).then(|| view.clone())
        })
    }

    /// Asks it how it reaches a member, until the answer is `how`.
    pub(crate) fn reaches(&mut self, member: &str, how: &str) {
        let deadline = Instant::now() + process::PATIENCE;
        loop {
            let line = self.types("!lm");
            let answer = self.answer(line);
            let mut members = answer["members"].as_array().unwrap().iter();
            if members.any(|status| status["name"] == member && status["reached"] == how) {
                return;
            }
            assert!(Instant::now() < deadline, "{} does not reach {member} '{how}': {answer}", self.name);
            // Pause, so that asking does not take the processor from the nodes.
            thread::sleep(Duration::from_millis(10));
        }
    }

    /// Returns how many views of a group it has reported.
    pub(crate) fn views(&self, group: &str) -> usize {
        self.until("its views", |said| Some(views(&said.lines, group).count()))
    }

    pub(crate) fn has_suspected_nobody(&self) {
        let suspects = |event: &&Value| event["kind"] == "peer_suspected";
        let suspicion = self.until("its events", |said| Some(said.lines.iter().find(suspects).cloned()));
        assert_eq!(suspicion, None, "{} suspected a member", self.name);
    }

    /// Waits for this number of messages in a group. Returns all of them in the order of delivery.
    pub(crate) fn messages(&self, group: &str, count: usize) -> Vec<Value> {
        let what = format!("{count} messages in {group}");
        self.until(&what, |said| {
            let messages: Vec<&Value> = messages(&said.lines, group).collect();
            (messages.len() >= count).then(|| messages.into_iter().cloned().collect())
        })
    }

    /// Like [`Self::messages`], but returns only the texts.
    pub(crate) fn texts(&self, group: &str, count: usize) -> Vec<String> {
        let messages = self.messages(group, count);
        messages.iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
    }

    /// Waits for a text from this user. Returns the message.
    pub(crate) fn hears(&self, group: &str, from: &str, text: &str) -> Value {
        self.event(&format!("{text:?} from {from} in {group}"), |event| {
            event["event"] == "message"
                && event["group"] == group
                && event["from"] == from
                && event["text"] == text
        })
    }
}

pub(crate) fn is_sign_in(event: &Value) -> bool {
    event["tracker"].is_string() || event["kind"] == "tracker_back"
}

/// Returns the messages of a group among these events.
pub(crate) fn messages<'a>(events: &'a [Value], group: &'a str) -> impl Iterator<Item = &'a Value> {
    events.iter().filter(move |event| event["event"] == "message" && event["group"] == group)
}

/// Returns the views of a group among these events, the first one included.
pub(crate) fn views<'a>(events: &'a [Value], group: &'a str) -> impl Iterator<Item = &'a Value> {
    let is_view = |event: &Value| event["event"] == "joined" || event["event"] == "view";
    events.iter().filter(move |event| is_view(event) && event["group"] == group)
}

fn sorted(names: &Value) -> Vec<&str> {
    let mut names: Vec<&str> = names.as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    names.sort_unstable();
    names
}
