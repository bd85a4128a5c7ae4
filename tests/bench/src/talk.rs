//! Two real nodes that exchange messages, to measure what something else does to their latency.

use std::io::{BufRead as _, BufReader, Write as _};
use std::process::{ChildStdin, ChildStdout};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::process::{self, BenchDir, BenchProcess, BenchTracker, Programs};

/// Time between two messages.
const PACE: Duration = Duration::from_millis(10);
/// How long messages are measured before a disturbance.
const BEFORE: Duration = Duration::from_secs(3);
/// Longest wait for any event.
const PATIENCE: Duration = Duration::from_secs(60);

/// A node in #lobby.
pub(crate) struct TalkingNode {
    pub(crate) process: BenchProcess,
    input: ChildStdin,
    /// The events, each with the time at which it was read.
    events: Receiver<(Instant, Value)>,
}

/// The latencies of messages, in microseconds.
#[derive(Default)]
pub(crate) struct MessageLatencies(Vec<u128>);

impl TalkingNode {
    pub(crate) fn start(
        programs: &Programs,
        tracker: &BenchTracker,
        name: &str,
        data: &BenchDir,
    ) -> Result<TalkingNode, String> {
        let (process, input, output) =
            process::start(programs, tracker, name, data.path(), &["--join", "lobby", "--history", "4G"])?;
        let (teller, events) = channel();
        let listen = move |output: ChildStdout| {
            let mut is_wanted = true;
            for line in BufReader::new(output).lines().map_while(Result::ok) {
                if is_wanted && let Ok(event) = serde_json::from_str(&line) {
                    is_wanted = teller.send((Instant::now(), event)).is_ok();
                }
            }
        };
        thread::spawn(move || listen(output));
        Ok(TalkingNode { process, input, events })
    }

    pub(crate) fn types(&mut self, line: &str) -> Result<(), String> {
        writeln!(self.input, "{line}").map_err(|error| format!("a node takes no input: {error}"))
    }

    /// Reads its further output without parsing or keeping it.
    pub(crate) fn ignore_events(&mut self) {
        self.events = channel().1;
    }

    pub(crate) fn wait(&self, is_it: impl Fn(&Value) -> bool) -> Result<Value, String> {
        loop {
            let next = self.events.recv_timeout(PATIENCE);
            let (_, event) = next.map_err(|error| format!("an event does not come: {error}"))?;
            if is_it(&event) {
                return Ok(event);
            }
        }
    }
}

impl MessageLatencies {
    /// Measures messages for a while, once both nodes are in the group.
    pub(crate) fn undisturbed(from: &mut TalkingNode, to: &TalkingNode) -> Result<MessageLatencies, String> {
        to.wait(|event| event["members"].as_array().is_some_and(|members| members.len() == 2))?;
        let (mut latencies, end) = (MessageLatencies::default(), Instant::now() + BEFORE);
        latencies.talk(from, to, |_| Instant::now() >= end)?;
        Ok(latencies)
    }

    /// Sends messages from one node to the other until `is_over` returns true for an event there. Returns that event.
    pub(crate) fn talk(
        &mut self,
        from: &mut TalkingNode,
        to: &TalkingNode,
        mut is_over: impl FnMut(&Value) -> bool,
    ) -> Result<Value, String> {
        let mut sent: Vec<Instant> = Vec::new();
        let mut last_event = Instant::now();
        while last_event.elapsed() < PATIENCE {
            from.types(&format!("message {}", sent.len()))?;
            sent.push(Instant::now());
            thread::sleep(PACE);
            for (at, event) in to.events.try_iter() {
                last_event = at;
                let text = event["text"].as_str().unwrap_or_default();
                let number = text.strip_prefix("message ").and_then(|number| number.parse::<usize>().ok());
                if let Some(sent_at) = number.and_then(|number| sent.get(number)) {
                    self.0.push(at.duration_since(*sent_at).as_micros());
                }
                if is_over(&event) {
                    return Ok(event);
                }
            }
        }
        Err("the nodes say nothing more".to_owned())
    }

    /// Prints these latencies below those without a disturbance.
    pub(crate) fn compare(self, before: MessageLatencies) {
        println!("{:<16} {:>8} {:>8} {:>8}", "latency in us", "p50", "p99", "max");
        before.print("before");
        self.print("meanwhile");
    }

    pub(crate) fn print(mut self, name: &str) {
        self.0.sort_unstable();
        let at =
            |part: f64| self.0.get((self.0.len() as f64 * part) as usize).or(self.0.last()).unwrap_or(&0);
        println!("{name:<16} {:>8} {:>8} {:>8}", at(0.5), at(0.99), at(1.0));
    }
}
