//! One run with the programs: a tracker and one node per member, or mosquitto's, with pipes to and from each.

use std::fs::File;
use std::io::{self, Write};
use std::os::fd::AsFd as _;
use std::process::{ChildStdin, ChildStdout};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, Scope};
use std::time::{Duration, Instant};

use super::conductor::{Conductor, PATIENCE, figures};
use super::figures::BenchFigures;
use super::listener;
use super::mosquitto::Broker;
use super::options::{BenchRun, Via};
use super::process::{BenchDir, BenchProcess, BenchTracker, Programs, start_node};
use super::witness::{Shared, Witness, WitnessNews};
use super::workload;

/// The lines that a sender may be ahead of the slowest member. The programs would read ahead for minutes.
const WINDOW: u64 = 2_048;
const LOOK: Duration = Duration::from_millis(2);

/// Executes a run. The error says what went wrong.
pub(crate) fn run(programs: &Programs, run: &BenchRun) -> Result<BenchFigures, String> {
    let scratch = BenchDir::new()?;
    let (mut nodes, mut inputs, mut outputs) = (Vec::new(), Vec::new(), Vec::new());
    let _tracker = if run.via == Via::Mosquitto {
        let broker = Broker::start(scratch.path())?;
        for member in 0..run.members {
            let (commands, input, output) = broker.start_member(member)?;
            nodes.extend(commands);
            inputs.push(input);
            outputs.push(output);
        }
        // Its processor time counts, since it carries the messages.
        nodes.push(broker.process);
        None
    } else {
        let tracker = BenchTracker::start(programs)?;
        for member in 0..run.members {
            let (node, input, output) = start_node(programs, &tracker, run, member, scratch.path())?;
            nodes.push(node);
            inputs.push(input);
            outputs.push(output);
        }
        Some(tracker)
    };
    let shared = Shared::new(run);
    thread::scope(|scope| {
        let (news, reports) = channel();
        let conductor = Conductor { run, shared: &shared, reports };
        listen(scope, run, &shared, &news, outputs);
        let result = conduct(scope, &conductor, &news, inputs, &mut nodes);
        // The threads end when the programs have ended.
        nodes.iter_mut().for_each(BenchProcess::kill);
        result
    })
}

fn listen<'scope, 'env>(
    scope: &'scope Scope<'scope, 'env>,
    run: &'env BenchRun,
    shared: &'env Shared,
    news: &Sender<WitnessNews>,
    outputs: Vec<ChildStdout>,
) {
    for (member, output) in outputs.into_iter().enumerate() {
        let witness = Witness::new(member, run, shared, news);
        scope.spawn(move || listener::listen(witness, output));
    }
}

fn conduct<'scope, 'env>(
    scope: &'scope Scope<'scope, 'env>,
    conductor: &Conductor<'env>,
    news: &Sender<WitnessNews>,
    inputs: Vec<ChildStdin>,
    nodes: &mut [BenchProcess],
) -> Result<BenchFigures, String> {
    let cpu_of = |nodes: &[BenchProcess]| nodes.iter().map(BenchProcess::cpu).sum::<Duration>();
    conductor.assemble()?;
    let cpu = cpu_of(nodes);
    start_senders(scope, conductor, news, &inputs)?;
    let sent = conductor.await_deliveries()?;
    let cpu = cpu_of(nodes).saturating_sub(cpu);
    let peak_kib = nodes.iter().map(BenchProcess::peak_kib).max().unwrap_or(0);

    conductor.shared.over.store(true, Ordering::Release);
    let ends_with_input = conductor.run.via != Via::Mosquitto;
    if !ends_with_input {
        nodes.iter_mut().for_each(BenchProcess::kill);
    }
    drop(inputs);
    let outputs = conductor.await_ends()?;
    if ends_with_input {
        for (member, node) in nodes.iter_mut().enumerate() {
            node.end(PATIENCE).map_err(|why| format!("m{member} {why}"))?;
        }
    }
    figures(conductor.run, &sent, outputs, cpu, peak_kib)
}

/// Starts a thread for each sender, which writes to its node's pipe. The pipe stays open afterwards.
fn start_senders<'scope, 'env>(
    scope: &'scope Scope<'scope, 'env>,
    conductor: &Conductor<'env>,
    news: &Sender<WitnessNews>,
    inputs: &[ChildStdin],
) -> Result<(), String> {
    let &Conductor { run, shared, .. } = conductor;
    let start = Instant::now();
    for (sender, input) in inputs.iter().enumerate().take(run.senders()) {
        let input = input.as_fd().try_clone_to_owned().map_err(|error| error.to_string())?;
        let news = news.clone();
        scope.spawn(move || {
            let mut input = Throttled { input: File::from(input), run, shared, written: 0 };
            _ = news.send(match workload::send(run, start, &shared.stamps, sender, &mut input) {
                Ok(sent) => WitnessNews::Sent(sender, sent),
                Err(error) => WitnessNews::Wrong(format!("m{sender} takes no more input: {error}")),
            });
        });
    }
    Ok(())
}

/// A member's input, which waits for the slowest member.
struct Throttled<'a> {
    input: File,
    run: &'a BenchRun,
    shared: &'a Shared,
    written: u64,
}

impl Write for Throttled<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let lines = self.written / (self.run.size as u64 + 1);
        let slowest = || self.shared.delivered.iter().map(|count| count.load(Ordering::Acquire)).min();
        let deadline = Instant::now() + PATIENCE;
        while lines > slowest().unwrap_or(0) / self.run.senders() as u64 + WINDOW {
            if Instant::now() > deadline {
                return Err(io::ErrorKind::TimedOut.into());
            }
            thread::sleep(LOOK);
        }
        let written = self.input.write(bytes)?;
        self.written += written as u64;
        Ok(written)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.input.flush()
    }
}
