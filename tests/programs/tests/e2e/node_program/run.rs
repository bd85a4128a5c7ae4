//! Starts the program and waits for its events, each with a deadline.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use serde_json::Value;

/// Time after which a test stops waiting.
const PATIENCE: Duration = Duration::from_secs(20);

/// A directory for the data of one test, which is deleted afterwards.
pub(crate) struct ProgramDir {
    /// It does not exist at first.
    path: PathBuf,
    _parent: tempfile::TempDir,
}

impl ProgramDir {
    pub(crate) fn new() -> ProgramDir {
        let parent = tempfile::tempdir().unwrap();
        ProgramDir { path: parent.path().join("data"), _parent: parent }
    }

    pub(crate) fn path(&self) -> &str {
        self.path.to_str().unwrap()
    }
}

/// Returns a command that runs the program, without Decury's environment variables.
pub(crate) fn program(arguments: &[&str]) -> Command {
    let mut command = Command::new(crate::process::path_of("node"));
    command.args(arguments);
    prepared(command)
}

/// Returns the same command, started by a shell that first runs `shell` to set inherited properties.
pub(crate) fn program_after(shell: &str, arguments: &[&str]) -> Command {
    let mut command = Command::new("sh");
    command
        .args(["-c", &format!("{shell}; exec \"$0\" \"$@\"")])
        .arg(crate::process::path_of("node"))
        .args(arguments);
    prepared(command)
}

fn prepared(mut command: Command) -> Command {
    for (variable, _) in
        std::env::vars().filter(|(name, _)| name.starts_with("DECURY_") || name == "RUST_LOG")
    {
        command.env_remove(variable);
    }
    // Ignore the configuration of the user who runs the tests.
    command.env("XDG_CONFIG_HOME", "/dev/null");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// The result of a program that has ended.
pub(crate) struct ProgramEnd {
    pub(crate) status: ExitStatus,
    pub(crate) events: Vec<Value>,
    pub(crate) stderr: String,
}

/// A running node with `--ui json`.
pub(crate) struct NodeProgram {
    child: Child,
    stdin: Option<ChildStdin>,
    lines: Receiver<Value>,
    events: Vec<Value>,
    stderr: JoinHandle<String>,
    _data: ProgramDir,
}

impl NodeProgram {
    /// Starts a node on loopback, with this name and further arguments.
    pub(crate) fn start(name: &str, arguments: &[&str]) -> NodeProgram {
        let data = ProgramDir::new();
        let mut all = vec!["--name", name, "--ui", "json"];
        all.extend(arguments);
        for (option, value) in [("--bind", "127.0.0.1"), ("--data", data.path())] {
            if !arguments.contains(&option) {
                all.extend([option, value]);
            }
        }
        NodeProgram::spawn(program(&all), data)
    }

    /// Starts a node with this command.
    pub(crate) fn spawn(mut command: Command, data: ProgramDir) -> NodeProgram {
        let mut child = command.spawn().unwrap();
        let stdin = child.stdin.take();
        let (sender, lines) = channel();
        let stdout = BufReader::new(child.stdout.take().unwrap());
        std::thread::spawn(move || {
            for line in stdout.lines().map_while(Result::ok) {
                let event = serde_json::from_str(&line).expect("stdout contains only JSON");
                _ = sender.send(event);
            }
        });
        let mut pipe = child.stderr.take().unwrap();
        let stderr = std::thread::spawn(move || {
            let mut text = String::new();
            _ = pipe.read_to_string(&mut text);
            text
        });
        NodeProgram { child, stdin, lines, events: Vec::new(), stderr, _data: data }
    }

    /// Starts a node that hosts a tracker, and waits until it is ready. Also returns the tracker's address.
    pub(crate) fn hosting(name: &str, arguments: &[&str]) -> (NodeProgram, String) {
        NodeProgram::hosting_at("127.0.0.1:0", name, arguments)
    }

    /// Does the same, with the tracker at this address.
    pub(crate) fn hosting_at(addr: &str, name: &str, arguments: &[&str]) -> (NodeProgram, String) {
        let host = format!("--host={addr}");
        let mut node = NodeProgram::start(name, &[&[host.as_str()], arguments].concat());
        let tracker = node.signs_in();
        (node, tracker)
    }

    /// Waits for the sign-in, which comes after `ready` on a busy machine. Returns the tracker's address.
    pub(crate) fn signs_in(&mut self) -> String {
        let is_sign_in = |event: &Value| event["tracker"].is_string() || event["kind"] == "tracker_back";
        let event = self.wait_until("the sign-in", is_sign_in);
        event["tracker"].as_str().or_else(|| event["text"].as_str()?.rsplit(' ').next()).unwrap().to_owned()
    }

    pub(crate) fn type_bytes(&mut self, bytes: &[u8]) {
        self.stdin.as_mut().unwrap().write_all(bytes).unwrap();
    }

    pub(crate) fn type_line(&mut self, line: &str) {
        self.type_bytes(format!("{line}\n").as_bytes());
    }

    pub(crate) fn close_input(&mut self) {
        self.stdin = None;
    }

    pub(crate) fn signal(&self, signal: &str) {
        let kill = format!("kill -{signal} {}", self.child.id());
        assert!(Command::new("sh").args(["-c", &kill]).status().unwrap().success());
    }

    /// Waits for the next event with this name. `ended` returns the events before it too.
    pub(crate) fn wait_for(&mut self, name: &str) -> Value {
        self.wait_until(name, |event| event["event"] == name)
    }

    /// Waits for the next event that answers this input line.
    pub(crate) fn answer(&mut self, line: u64) -> Value {
        self.wait_until("an answer", |event| event["re"] == line)
    }

    pub(crate) fn wait_until(&mut self, what: &str, is_it: impl Fn(&Value) -> bool) -> Value {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let Ok(event) = self.lines.recv_timeout(left) else {
                panic!("timeout while waiting for {what}, after {:#?}", self.events);
            };
            self.events.push(event.clone());
            if is_it(&event) {
                return event;
            }
        }
    }

    /// The events so far.
    pub(crate) fn events(&self) -> &[Value] {
        &self.events
    }

    /// Closes the input and waits for the end.
    pub(crate) fn ended(mut self) -> ProgramEnd {
        self.stdin = None;
        self.ended_by_itself()
    }

    /// Waits for the end without closing the input.
    pub(crate) fn ended_by_itself(mut self) -> ProgramEnd {
        let deadline = Instant::now() + PATIENCE;
        let status = loop {
            match self.child.try_wait().unwrap() {
                Some(status) => break status,
                None if Instant::now() < deadline => std::thread::sleep(Duration::from_millis(5)),
                None => panic!("the program does not end, after {:#?}", self.events),
            }
        };
        self.events.extend(self.lines.iter());
        let stderr = std::mem::replace(&mut self.stderr, std::thread::spawn(String::new)).join().unwrap();
        ProgramEnd { status, events: std::mem::take(&mut self.events), stderr }
    }
}

impl Drop for NodeProgram {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl ProgramEnd {
    pub(crate) fn code(&self) -> Option<i32> {
        self.status.code()
    }

    pub(crate) fn last(&self) -> &Value {
        self.events.last().expect("at least one event")
    }
}
