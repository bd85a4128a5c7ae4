//! A running example, whose lines a test reads one after another.

use std::io::{BufRead as _, BufReader, Write as _};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

pub(crate) const PATIENCE: Duration = Duration::from_secs(30);

/// A running example. Dropping it kills the process.
pub(crate) struct Example {
    pub(crate) child: Child,
    pub(crate) lines: Receiver<String>,
    /// The lines so far, for the report of a failure.
    pub(crate) seen: Vec<String>,
}

impl Drop for Example {
    fn drop(&mut self) {
        self.kill();
    }
}

impl Example {
    pub(crate) fn kill(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }

    pub(crate) fn signal(&self, name: &str) {
        let mut kill = Command::new("sh");
        assert!(kill.arg("-c").arg(format!("kill -{name} {}", self.child.id())).status().unwrap().success());
    }

    /// Types a line until the answer has this text. A busy machine may need more time than a replica waits.
    pub(crate) fn ask(&mut self, line: &str, answer: &str) {
        for _ in 0..5 {
            self.type_line(line);
            self.until("");
            if self.seen.last().unwrap().contains(answer) {
                return;
            }
        }
        panic!("no {answer:?} in {:?}", self.seen.last());
    }

    pub(crate) fn start(name: &str, arguments: &[&str]) -> Example {
        Example::start_with(name, |command| command.args(arguments))
    }

    pub(crate) fn start_with(name: &str, prepare: impl FnOnce(&mut Command) -> &mut Command) -> Example {
        let test = std::env::current_exe().unwrap();
        let program: PathBuf = test.ancestors().nth(2).unwrap().join("examples").join(name);
        let mut command = Command::new(&program);
        prepare(&mut command).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap_or_else(|error| {
            panic!("{}: {error}; `cargo build --examples` makes it", program.display())
        });
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Example { child, lines, seen: Vec::new() }
    }

    /// Waits for a line with this text.
    pub(crate) fn until(&mut self, text: &str) {
        self.until_line(|line| line.contains(text));
    }

    pub(crate) fn until_line(&mut self, is_it: impl Fn(&str) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        loop {
            match self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(line) => {
                    self.seen.push(line);
                    if self.seen.last().is_some_and(|line| is_it(line)) {
                        return;
                    }
                }
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                    panic!("waited in vain; the lines so far: {:#?}", self.seen);
                }
            }
        }
    }

    pub(crate) fn type_line(&mut self, line: &str) {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    /// Ends the input, and waits for the end of the program.
    pub(crate) fn finish(mut self) {
        drop(self.child.stdin.take());
        while self.lines.recv_timeout(PATIENCE).is_ok() {}
        assert!(self.child.wait().unwrap().success());
    }
}
