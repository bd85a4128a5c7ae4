//! Reports a violation: what a person needs to understand it, and the command that repeats it.

use std::fmt::Write as _;

use super::plan::Plan;
use super::program::Starter;
use super::run::{RunOutcome, run_traced, starter};

/// Number of trace lines in a report.
const TAIL: usize = 60;

/// Runs a plan that has broken a promise again, with a trace, and reports the result.
pub fn report(plan: &Plan, seen: &RunOutcome) -> String {
    report_hosts(plan, seen, &starter(plan))
}

/// Like [`report`], with another way to start hosts.
pub(crate) fn report_hosts(plan: &Plan, seen: &RunOutcome, starter: &Starter) -> String {
    let (again, world) = run_traced(plan, starter, TAIL);
    let mut text = format!("VIOLATION\n{plan}\n\n");
    let (names, tail) = match &world.history.trace {
        Some(trace) => (trace.names().clone(), trace.tail().collect::<Vec<_>>().join("\n")),
        None => Default::default(),
    };
    let sentence = |outcome: &RunOutcome| match &outcome.violation {
        Some(violation) => names.translate(&format!("{violation}\n  at {}", violation.at)),
        None => "nothing".to_owned(),
    };
    // Writing into a string cannot fail.
    let _ = writeln!(text, "the last events:\n{tail}\n");
    let statuses = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| world.statuses()));
    let statuses = statuses.unwrap_or_else(|_| "reading their state panicked\n".to_owned());
    let _ = writeln!(text, "the hosts:\n{}", names.translate(&statuses));
    let _ = writeln!(text, "BROKEN: {}", sentence(seen));
    if again.fingerprint != seen.fingerprint || again.violation != seen.violation {
        let _ = writeln!(text, "NOT REPRODUCIBLE: the second run of this seed broke: {}", sentence(&again));
    }
    text
}

/// Returns the line with the command that repeats a run, which these options of `swarm` select.
pub fn replay(options: &str) -> String {
    format!("replay: cargo run --release -p decury-tests --bin swarm -- {options} --trace")
}
