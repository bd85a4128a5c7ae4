//! One run with the programs: a tracker, and one node per member, with pipes to and from each.

use std::fs::File;
use std::os::fd::AsFd as _;
use std::process::{ChildStdin, ChildStdout};
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Sender, channel};
use std::thread::{self, Scope};
use std::time::{Duration, Instant};

use super::conductor::{Conductor, PATIENCE, figures};
use super::figures::BenchFigures;
use super::listener;
use super::options::BenchRun;
use super::process::{BenchDir, BenchProcess, BenchTracker, Programs, start_node};
use super::witness::{Shared, Witness, WitnessNews};
use super::workload;

/// Executes a run. The error says what went wrong.
pub(crate) fn run(programs: &Programs, run: &BenchRun) -> Result<BenchFigures, String> {
    let scratch = BenchDir::new()?;
    let tracker = BenchTracker::start(programs)?;
    let (mut nodes, mut inputs, mut outputs) = (Vec::new(), Vec::new(), Vec::new());
    for member in 0..run.members {
        let (node, input, output) = start_node(programs, &tracker, run, member, scratch.path())?;
        nodes.push(node);
        inputs.push(input);
        outputs.push(output);
    }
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
    drop(inputs);
    let outputs = conductor.await_ends()?;
    for (member, node) in nodes.iter_mut().enumerate() {
        node.end(PATIENCE).map_err(|why| format!("m{member} {why}"))?;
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
    let (run, stamps, start) = (conductor.run, &conductor.shared.stamps, Instant::now());
    for (sender, input) in inputs.iter().enumerate().take(run.senders()) {
        let input = input.as_fd().try_clone_to_owned().map_err(|error| error.to_string())?;
        let news = news.clone();
        scope.spawn(move || {
            _ = news.send(match workload::send(run, start, stamps, sender, &mut File::from(input)) {
                Ok(sent) => WitnessNews::Sent(sender, sent),
                Err(error) => WitnessNews::Wrong(format!("m{sender} takes no more input: {error}")),
            });
        });
    }
    Ok(())
}
