//! One running program: the test collects its output, types its input, and waits with a deadline.

use std::fmt::Write as _;
use std::io::{BufRead as _, BufReader, Read, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

/// Time after which a test stops waiting. Anything expected comes much sooner.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
/// Number of lines of each program's output that a failure shows.
const SHOWN: usize = 25;

/// Returns the path of a program of this workspace.
pub(crate) fn path_of(name: &str) -> PathBuf {
    let this = std::env::current_exe().unwrap();
    // Cargo puts tests into target/PROFILE/deps, and programs into target/PROFILE.
    let programs = this.parent().and_then(|deps| deps.parent()).unwrap();
    let path = programs.join(name).with_extension(std::env::consts::EXE_EXTENSION);
    assert!(
        path.exists(),
        "{} is missing: the command that builds the programs and runs these tests is \
         `cargo test --workspace --locked`",
        path.display()
    );
    path
}

/// Returns a command for a program of this workspace, without Decury's environment variables.
pub(crate) fn program(name: &str) -> Command {
    let mut command = Command::new(path_of(name));
    for (variable, _) in std::env::vars().filter(|(name, _)| name.starts_with("DECURY_")) {
        command.env_remove(variable);
    }
    command.env_remove("RUST_LOG");
    // Ignore the configuration of the user who runs the tests.
    command.env("XDG_CONFIG_HOME", "/dev/null");
    // With the default, a tracker warns on a machine that allows only 1,024 descriptors.
    if name == "tracker" {
        command.env("DECURY_TRACKER_CONNECTIONS", "700");
    }
    command
}

/// Sends a signal, given by its name without SIG.
pub(crate) fn signal(id: u32, name: &str) {
    // Every shell has `kill` built in, but not every system has the program.
    let status = Command::new("sh").args(["-c", &format!("kill -{name} {id}")]).status().unwrap();
    assert!(status.success(), "there is no process {id} to get SIG{name}");
}

/// Waits for the end of a process whose output may still be unread.
pub(crate) fn wait_for_end(id: u32) {
    let is_running = || {
        let state = std::fs::read_to_string(format!("/proc/{id}/stat")).unwrap_or_default();
        state.rsplit_once(") ").is_some_and(|(_, state)| !state.starts_with('Z'))
    };
    wait_until(&format!("the end of process {id}"), || !is_running());
}

/// Waits for something that causes no output.
pub(crate) fn wait_until(what: &str, mut is_so: impl FnMut() -> bool) {
    let deadline = Instant::now() + PATIENCE;
    while !is_so() {
        assert!(Instant::now() < deadline, "waited too long for {what}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// The output of a program so far.
#[derive(Clone, Default)]
pub(crate) struct ProgramOutput {
    /// The lines of its stdout: parsed as JSON if possible, otherwise strings.
    pub(crate) lines: Vec<Value>,
    /// The lines of its stderr.
    pub(crate) errors: Vec<String>,
    ended_streams: u32,
    /// Whether to close the pipe from its stdout at its next line.
    deaf: bool,
}

/// The record of one program, which remains after its end.
pub(crate) struct OutputRecord {
    label: String,
    said: Mutex<ProgramOutput>,
    news: Condvar,
    /// Held by a test to stop the reading of further lines.
    gate: Mutex<()>,
}

/// A running program, which is killed when this value is dropped.
pub(crate) struct Process {
    child: Child,
    typing: Option<Sender<Vec<u8>>>,
    record: Arc<OutputRecord>,
}

impl Process {
    pub(crate) fn spawn(label: &str, command: &mut Command) -> Process {
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        let mut child = command.spawn().unwrap();
        let label = format!("{label} (process {})", child.id());
        let record = Arc::new(OutputRecord {
            label,
            said: Mutex::default(),
            news: Condvar::new(),
            gate: Mutex::default(),
        });
        collect(child.stdout.take().unwrap(), &record, |said, line| {
            said.lines.push(serde_json::from_str(&line).unwrap_or(Value::String(line)));
            !said.deaf
        });
        collect(child.stderr.take().unwrap(), &record, |said, line| {
            said.errors.push(line);
            true
        });
        let (typing, typed) = channel::<Vec<u8>>();
        let mut stdin = child.stdin.take().unwrap();
        // A program that reads slowly, or not at all, must not block the test.
        thread::spawn(move || typed.iter().try_for_each(|bytes| stdin.write_all(&bytes)));
        Process { child, typing: Some(typing), record }
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    pub(crate) fn record(&self) -> Arc<OutputRecord> {
        self.record.clone()
    }

    /// Types bytes. They are dropped if the program no longer reads.
    pub(crate) fn types(&self, bytes: Vec<u8>) {
        _ = self.typing.as_ref().expect("the input is open").send(bytes);
    }

    pub(crate) fn close_input(&mut self) {
        self.typing = None;
    }

    /// Waits until `find` finds something in the output.
    pub(crate) fn until<T>(&self, what: &str, mut find: impl FnMut(&ProgramOutput) -> Option<T>) -> T {
        let deadline = Instant::now() + PATIENCE;
        let mut said = self.record.said();
        loop {
            if let Some(found) = find(&said) {
                return found;
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() || said.ended_streams == 2 {
                let why = if left.is_zero() { "too long" } else { "until its end" };
                panic!("{}: waited {why} for {what}", self.record.label);
            }
            said = self.record.news.wait_timeout(said, left).unwrap().0;
        }
    }

    /// Waits for its end. Returns the exit code, which is missing after a signal, and all output.
    pub(crate) fn ended(&mut self) -> (Option<i32>, ProgramOutput) {
        let deadline = Instant::now() + PATIENCE;
        let running = |said: &mut ProgramOutput| said.ended_streams < 2;
        let waited = self.record.news.wait_timeout_while(self.record.said(), PATIENCE, running);
        let said = waited.unwrap().0.clone();
        assert!(said.ended_streams == 2, "{} does not end", self.record.label);
        // Its streams are closed, so it ends within microseconds.
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait().unwrap() {
                return (status.code(), said);
            }
            thread::yield_now();
        }
        panic!("{} has closed its output and does not end", self.record.label);
    }

    /// Stops reading its output as long as the result lives.
    pub(crate) fn unread(&self) -> MutexGuard<'_, ()> {
        self.record.unread()
    }

    /// Stops reading its output for good.
    pub(crate) fn stop_listening(&self) {
        self.record.said().deaf = true;
    }

    pub(crate) fn kill(&mut self) {
        self.child.kill().unwrap();
        self.child.wait().unwrap();
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl OutputRecord {
    /// Stops reading the output as long as the result lives.
    pub(crate) fn unread(&self) -> MutexGuard<'_, ()> {
        self.gate.lock().unwrap()
    }

    /// Locks the output, even after a panic of the test, so that the failure can be reported.
    fn said(&self) -> MutexGuard<'_, ProgramOutput> {
        self.said.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the end of the output, for the report of a failure.
    pub(crate) fn tail(&self) -> String {
        let said = self.said();
        let mut text = format!("--- {}: {} lines, the last of them:\n", self.label, said.lines.len());
        let short = |line: String| line.chars().take(300).collect::<String>();
        for line in said.lines.iter().rev().take(SHOWN).rev() {
            _ = writeln!(text, "{}", short(line.to_string()));
        }
        for line in said.errors.iter().rev().take(SHOWN).rev() {
            _ = writeln!(text, "stderr: {}", short(line.clone()));
        }
        text
    }
}

/// Collects the lines of a stream on a thread, as long as `add` returns true.
fn collect(
    stream: impl Read + Send + 'static,
    record: &Arc<OutputRecord>,
    add: impl Fn(&mut ProgramOutput, String) -> bool + Send + 'static,
) {
    let record = record.clone();
    thread::spawn(move || {
        let mut lines = BufReader::new(stream).lines().map_while(Result::ok);
        let pass_on = |line| {
            drop(record.gate.lock());
            let wants_more = add(&mut record.said(), line);
            record.news.notify_all();
            wants_more
        };
        while lines.next().is_some_and(pass_on) {}
        drop(lines);
        record.said().ended_streams += 1;
        record.news.notify_all();
    });
}
