//! Runs the simulator with one seed after another, until one breaks a promise.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use clap::Parser;
use decury_tests::sim::checks::Violation;
use decury_tests::sim::people::Reached;
use decury_tests::sim::pinned::{Run, Unplanned};
use decury_tests::sim::plan::{PinError, Plan};
use decury_tests::sim::run::lasting;
use decury_tests::sim::run::{self, RunOutcome};
use decury_tests::sim::shrink::shrink;
use decury_tests::sim::{household, logs, panics, report};

/// Largest number of runs spent on shrinking a plan.
const SHRINK_RUNS: usize = 1_000;

/// Simulates groups under faults, one run per seed, and checks the protocol's promises.
#[derive(Debug, Parser)]
struct SwarmArgs {
    /// Number of runs.
    #[arg(long, default_value_t = 1000)]
    runs: u64,
    /// Seed of the first run; later runs count up from it.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of threads.
    #[arg(long, default_value_t = 2)]
    jobs: usize,
    /// Start no further run after this many minutes.
    #[arg(long)]
    minutes: Option<u64>,
    /// Print everything that happens.
    #[arg(long)]
    trace: bool,
    /// Shrink the first failing plan before reporting it.
    #[arg(long)]
    shrink: bool,
    /// Continue after a violation, and list the seeds of all violations.
    #[arg(long)]
    keep_going: bool,
    /// Print each run's fingerprint. A change that keeps all behaviour keeps these.
    #[arg(long)]
    fingerprints: bool,
    /// Simulate replicated state machines, and check that their use is linearizable.
    #[arg(long, conflicts_with_all = ["shrink", "plan"])]
    replicas: bool,
    /// Simulate users of a secret group who amend messages and remove each other.
    #[arg(long, conflicts_with_all = ["shrink", "plan", "replicas"])]
    people: bool,
    /// Simulate a group that outgrows its tables of senders, stored messages and duplicates.
    #[arg(long, conflicts_with_all = ["shrink", "plan", "replicas", "people"])]
    age: bool,
    /// Simulate a year of a group whose members are rarely together, and sync their stores.
    #[arg(long, conflicts_with_all = ["shrink", "plan", "replicas", "people", "age"])]
    household: bool,
    /// Keep a fault of the network for good, and check that the healthy members go on. Every eighth seed has replicas.
    #[arg(long, conflicts_with_all = ["plan", "replicas", "people", "age", "household"])]
    lasting: bool,
    /// Simulate members who ask each other, and check how each request ends.
    #[arg(long, conflicts_with_all = ["shrink", "plan", "replicas", "people", "age", "household", "lasting"])]
    requests: bool,
    /// Repeat the run in this file, in place of seeds.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["runs", "seed"])]
    plan: Option<PathBuf>,
    /// Write the first failing run to this new file, for tests/regressions.
    #[arg(long, value_name = "FILE")]
    pin: Option<PathBuf>,
}

impl SwarmArgs {
    /// Returns the option that selects the kind of simulation.
    fn kind(&self) -> Option<&'static str> {
        let kinds = [
            ("replicas", self.replicas),
            ("people", self.people),
            ("age", self.age),
            ("household", self.household),
            ("lasting", self.lasting),
            ("requests", self.requests),
        ];
        kinds.into_iter().find_map(|(kind, is_selected)| is_selected.then_some(kind))
    }

    /// Returns the options that select the run of this seed, or else the pinned one.
    fn selecting(&self, seed: u64) -> String {
        match (&self.plan, self.kind()) {
            (Some(path), _) => format!("--plan {}", path.display()),
            (None, Some(kind)) => format!("--{kind} --seed {seed} --runs 1"),
            (None, None) => format!("--seed {seed} --runs 1"),
        }
    }

    /// Conducts the run of a seed.
    fn draw(&self, seed: u64, is_printed: bool) -> (Run, RunOutcome, Reached) {
        if self.household {
            let (outcome, reached, year) = household::run(seed, is_printed);
            return (Run::Household(year), outcome, reached);
        }
        let run = if self.replicas {
            Run::Unplanned(Unplanned::Replicas(seed))
        } else if self.people {
            Run::Unplanned(Unplanned::People(seed))
        } else if self.age {
            Run::Unplanned(Unplanned::Age(seed))
        } else if self.requests {
            Run::Unplanned(Unplanned::Requests(seed))
        } else if self.lasting && seed.is_multiple_of(8) {
            Run::Unplanned(Unplanned::LastingReplicas(seed))
        } else if self.lasting {
            Run::Planned(Box::new(lasting::plan(seed)))
        } else {
            Run::Planned(Box::new(Plan::from_seed(seed)))
        };
        let (outcome, reached) = run.conduct(is_printed);
        (run, outcome, reached)
    }
}

/// The state that all threads share.
struct Swarm {
    args: SwarmArgs,
    /// The plan to run in place of seeds.
    pinned: Option<String>,
    started: Instant,
    next: AtomicU64,
    stop: AtomicBool,
    has_pinned: AtomicBool,
    done: AtomicU64,
    turns: AtomicU64,
    datagrams: AtomicU64,
    delivered: AtomicU64,
    virtual_seconds: AtomicU64,
    failed: Mutex<Vec<(u64, String)>>,
    reached: Mutex<Reached>,
}

fn main() -> ExitCode {
    let mut args = SwarmArgs::parse();
    let pinned = match args.plan.as_deref().map(read_plan).transpose() {
        Ok(pinned) => pinned,
        Err(error) => {
            eprintln!("swarm: cannot read the plan: {error}");
            return ExitCode::from(2);
        }
    };
    if pinned.is_some() {
        args.runs = 1;
    }
    panics::catch_panics();
    if args.trace {
        logs::collect();
    }
    let swarm = Swarm {
        started: Instant::now(),
        next: AtomicU64::new(0),
        stop: AtomicBool::new(false),
        has_pinned: AtomicBool::new(false),
        done: AtomicU64::new(0),
        turns: AtomicU64::new(0),
        datagrams: AtomicU64::new(0),
        delivered: AtomicU64::new(0),
        virtual_seconds: AtomicU64::new(0),
        failed: Mutex::new(Vec::new()),
        reached: Mutex::default(),
        args,
        pinned,
    };
    let jobs = if swarm.args.trace { 1 } else { swarm.args.jobs.max(1) };
    thread::scope(|scope| {
        let workers: Vec<_> = (0..jobs).map(|_| scope.spawn(|| swarm.work())).collect();
        let mut printed_at = Instant::now();
        while workers.iter().any(|worker| !worker.is_finished()) {
            thread::park_timeout(Duration::from_millis(100));
            if printed_at.elapsed() > Duration::from_secs(10) {
                printed_at = Instant::now();
                eprintln!("{}", swarm.figures());
            }
        }
    });
    println!("{}", swarm.figures());
    let reached = swarm.reached.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    for (situation, count) in &reached {
        println!("{count:>9} {situation}");
    }
    let runs = swarm.done.into_inner();
    let untold = if swarm.args.household { household::untold(runs, &reached) } else { Vec::new() };
    for story in &untold {
        println!("no run has {story}");
    }
    let failed = swarm.failed.into_inner().unwrap_or_else(|poisoned| poisoned.into_inner());
    if failed.is_empty() && untold.is_empty() {
        return ExitCode::SUCCESS;
    }
    for (seed, what) in &failed {
        println!("seed {seed}: {what}");
    }
    ExitCode::FAILURE
}

/// Returns the text of a valid plan. Threads cannot share the plan itself.
fn read_plan(path: &Path) -> Result<String, PinError> {
    let text = fs::read_to_string(path)?;
    Run::parse(&text)?;
    Ok(text)
}

impl Swarm {
    fn work(&self) {
        while let Some(seed) = self.next_seed() {
            let is_printed = self.args.trace && !self.args.shrink;
            let (run, outcome, reached) = match self.pinned.as_deref().and_then(|text| Run::parse(text).ok())
            {
                Some(run) => {
                    let (outcome, reached) = run.conduct(is_printed);
                    (run, outcome, reached)
                }
                None => self.args.draw(seed, is_printed),
            };
            if self.args.fingerprints {
                println!("seed {seed} has the fingerprint {:016x}", outcome.fingerprint);
            }
            self.count(reached);
            self.done.fetch_add(1, Ordering::Relaxed);
            self.turns.fetch_add(outcome.figures.turns, Ordering::Relaxed);
            self.datagrams.fetch_add(outcome.figures.sent, Ordering::Relaxed);
            self.delivered.fetch_add(outcome.delivered, Ordering::Relaxed);
            self.virtual_seconds.fetch_add(outcome.ended.as_micros() / 1_000_000, Ordering::Relaxed);
            self.judge(seed, &run, &outcome);
        }
    }

    /// Writes the file of `--pin`, unless an earlier failure has done that.
    fn pin(&self, run: &Run, cause: &Violation) {
        let Some(path) = &self.args.pin else { return };
        if !self.has_pinned.swap(true, Ordering::Relaxed)
            && let Err(error) = File::create_new(path)
                .map_err(PinError::from)
                .and_then(|file| run.write(&cause.to_string(), file))
        {
            eprintln!("swarm: cannot write {}: {error}", path.display());
        }
    }

    /// Adds up the situations that a run has reached.
    fn count(&self, reached: Reached) {
        let mut all = self.reached.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        reached.into_iter().for_each(|(situation, count)| *all.entry(situation).or_default() += count);
    }

    fn next_seed(&self) -> Option<u64> {
        let late = self.args.minutes.is_some_and(|minutes| self.started.elapsed().as_secs() >= minutes * 60);
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let go = !late && !self.stop.load(Ordering::Relaxed) && number < self.args.runs;
        go.then(|| self.args.seed.wrapping_add(number))
    }

    fn judge(&self, seed: u64, run: &Run, outcome: &RunOutcome) {
        let Some(violation) = &outcome.violation else { return };
        let mut failed = self.failed.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        if !self.args.keep_going {
            self.stop.store(true, Ordering::Relaxed);
        }
        if let Run::Planned(plan) = run {
            self.print_outcome(plan, outcome, failed.is_empty());
            return failed.push((plan.seed, violation.to_string()));
        }
        println!("{}\n", report::replay(&self.args.selecting(seed)));
        self.pin(run, violation);
        failed.push((seed, violation.to_string()));
    }

    fn print_outcome(&self, plan: &Plan, outcome: &RunOutcome, is_first: bool) {
        let shrinks = self.args.shrink && is_first;
        let smaller = shrinks.then(|| shrink(plan, outcome, SHRINK_RUNS));
        let (plan, outcome) = smaller.as_ref().map_or((plan, outcome), |(plan, outcome)| (plan, outcome));
        let options = self.args.selecting(plan.seed);
        let options = if shrinks { options + " --shrink" } else { options };
        println!("{}{}\n", report::report(plan, outcome), report::replay(&options));
        if let Some(violation) = &outcome.violation {
            self.pin(&Run::Planned(Box::new(plan.clone())), violation);
        }
        if shrinks && self.args.trace {
            println!("ALL OF THE SMALLER PLAN:");
            run::run_printed(plan);
        }
    }

    fn figures(&self) -> String {
        let seconds = self.started.elapsed().as_secs_f64().max(0.001);
        let get = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
        let per_second = |counter: &AtomicU64| get(counter) as f64 / seconds;
        format!(
            "{} runs in {seconds:.1} s: {:.1} runs/s, {:.0} events/s, {:.0} datagrams/s, {} messages delivered, {} virtual hours",
            get(&self.done),
            per_second(&self.done),
            per_second(&self.turns),
            per_second(&self.datagrams),
            get(&self.delivered),
            get(&self.virtual_seconds) / 3600,
        )
    }
}
