//! Runs the examples as programs that talk to each other over real sockets.

#![allow(clippy::unwrap_used, reason = "a setup that fails is a test that fails")]

use std::io::{BufRead, BufReader, Write};
use std::net::UdpSocket;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

const PATIENCE: Duration = Duration::from_secs(30);

/// An address where no node answers. With it, an example does not look for others in the local network, where it would
/// find those of other tests.
const NOBODY: &str = "127.0.0.1:9";

/// A running example. Dropping it kills the process.
struct Example {
    child: Child,
    lines: Receiver<String>,
    /// The lines so far, for the report of a failure.
    seen: Vec<String>,
}

impl Drop for Example {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl Example {
    fn start(name: &str, arguments: &[&str]) -> Example {
        let test = std::env::current_exe().unwrap();
        let program: PathBuf = test.ancestors().nth(2).unwrap().join("examples").join(name);
        let mut command = Command::new(&program);
        command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped());
        let mut child = command.spawn().unwrap_or_else(|error| {
            panic!("{}: {error}; `cargo build --examples` makes it", program.display())
        });
        let output = BufReader::new(child.stdout.take().unwrap());
        let (sender, lines) = channel();
        thread::spawn(move || output.lines().map_while(Result::ok).try_for_each(|line| sender.send(line)));
        Example { child, lines, seen: Vec::new() }
    }

    /// Waits for a line with this text.
    fn until(&mut self, text: &str) {
        self.until_line(|line| line.contains(text));
    }

    fn until_line(&mut self, is_it: impl Fn(&str) -> bool) {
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

    fn type_line(&mut self, line: &str) {
        writeln!(self.child.stdin.as_mut().unwrap(), "{line}").unwrap();
    }

    /// Ends the input, and waits for the end of the program.
    fn finish(mut self) {
        drop(self.child.stdin.take());
        while self.lines.recv_timeout(PATIENCE).is_ok() {}
        assert!(self.child.wait().unwrap().success());
    }
}

/// Returns an address that was free a moment ago.
fn free_address() -> String {
    UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string()
}

#[test]
fn the_hello_example_prints_its_greeting() {
    let at = free_address();
    let mut ann = Example::start("hello", &["ann", &at]);
    ann.until("ann: hello");
    let mut bob = Example::start("hello", &["bob", "127.0.0.1:0", &at]);
    ann.until("bob: hello");
    // If bob finds ann late, he greets alone, and gets her greeting afterwards.
    for greeting in ["ann: hello", "bob: hello"] {
        if !bob.seen.iter().any(|line| line.contains(greeting)) {
            bob.until(greeting);
        }
    }
}

#[test]
fn chat_carries_lines_both_ways_and_ends_with_its_input() {
    let mut ann = Example::start("chat", &["ann", NOBODY]);
    ann.until("you are ann, at ");
    let at = ann.seen.last().unwrap().rsplit(':').next().unwrap().to_owned();
    let mut bob = Example::start("chat", &["bob", &format!("127.0.0.1:{at}")]);
    for member in [&mut ann, &mut bob] {
        member.until_line(|line| {
            line.starts_with("here now: ") && line.contains("ann") && line.contains("bob")
        });
    }
    ann.type_line("anyone here?");
    bob.until("ann: anyone here?");
    bob.type_line("me");
    ann.until("bob: me");
    bob.finish();
    ann.until_line(|line| line == "here now: ann");
}

#[test]
fn every_member_has_the_same_map_also_after_a_crash() {
    let at = free_address();
    let start = |name, peer: &[&str]| {
        Example::start(
            "replicated_map",
            &[&[name, if name == "ann" { &*at } else { "127.0.0.1:0" }], peer].concat(),
        )
    };
    let mut ann = start("ann", &[]);
    ann.type_line("colour=red");
    ann.until(r#"{"colour": "red"}"#);
    let mut bob = start("bob", &[&at]);
    bob.until(r#"{"colour": "red"}"#);
    let mut cid = start("cid", &[&at]);
    cid.until(r#"{"colour": "red"}"#);
    bob.type_line("size=3");
    [&mut ann, &mut bob, &mut cid]
        .into_iter()
        .for_each(|member| member.until(r#"{"colour": "red", "size": "3"}"#));
    drop(ann);
    cid.type_line("colour=");
    [&mut bob, &mut cid].into_iter().for_each(|member| member.until(r#"{"size": "3"}"#));
}

#[test]
fn a_loop_of_ones_own_needs_only_a_socket() {
    let (here, there) = (free_address(), free_address());
    let mut ann = Example::start("own_loop", &["ann", &here]);
    ann.until("ann: hello");
    let mut bob = Example::start("own_loop", &["bob", &there, &here]);
    bob.until("bob: hello");
    ann.until("bob: hello");
}

#[test]
fn tasks_of_tokio_await_messages() {
    let mut ann = Example::start("with_tokio", &["ann"]);
    ann.until("you are ann, at ");
    let at = ann.seen.last().unwrap().rsplit(':').next().unwrap().to_owned();
    let mut bob = Example::start("with_tokio", &["bob", &format!("127.0.0.1:{at}")]);
    ann.until("bob: tick");
    bob.until("ann: tick");
}
