//! Gives the same lines to today's node and to the releases before it, and compares all that a script can notice.
//!
//! Each build plays on a [`Stage`] of its own, and all take each step together. A difference fails, unless it is an added
//! field or event, a text for people, or [`listed`] in the manual. Where two releases disagree, the earlier one holds.
//! After any difference the builds are in different states, so all of them go on with a new stage.

mod comparison;
mod generator;
mod listed;
mod stage;

use std::thread;

use super::Build::{self, Current, V0_5, V0_6, V0_7};
use comparison::{Outcome, difference};
use generator::Generator;
use listed::Case;
use stage::{Stage, Step};

/// The two latest releases, the earlier one first.
const RELEASES: [Build; 2] = [V0_6, V0_7];
/// The number of steps after which a stage is replaced, since the steps use up its groups and its messages.
const STEPS_PER_STAGE: usize = 50;

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn generated_lines_get_the_answers_of_the_releases() {
    compare(&RELEASES, &Generator::new(1).lines(3_000));
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn generated_texts_mention_and_notify_as_in_the_releases() {
    compare(&RELEASES, &Generator::new(2).notifications(200));
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn generated_arguments_end_as_in_the_releases() {
    compare(&RELEASES, &Generator::new(3).calls(150));
}

/// Release 0.6.0 gives other answers to some of these, so it cannot guard them.
#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_script_of_0_5_finds_the_same_people() {
    let patterns = ["", "bo", "bob", "b.b", "(x", "b*", "/ob/", "/(/"].map(|pattern| format!("!u {pattern}"));
    let others =
        ["!list bo", "!p bo hi", "!verify bo", "!verify bob", "!verify bob 1", "!verify bob --other"];
    let lines = patterns.into_iter().chain(others.map(str::to_owned)).chain(["!trust bob".to_owned()]);
    compare(&[V0_5], &Vec::from_iter(lines.map(Step::Line)));
}

/// Takes the steps with these releases and with today's build, and prints each difference.
fn compare(releases: &[Build], steps: &[Step]) {
    let builds = [releases, &[Current]].concat();
    let mut faults = 0;
    let mut steps = steps.iter().peekable();
    while steps.peek().is_some() {
        let mut stages = in_parallel(builds.iter().copied(), Stage::new);
        for step in steps.by_ref().take(STEPS_PER_STAGE) {
            let outcomes = in_parallel(&mut stages, |stage| stage.take(step));
            let titles = stages[releases.len()].titles();
            let (today, released) = outcomes.split_last().unwrap();
            if let Some(fault) = fault(step, today, releases.iter().copied().zip(released), &titles) {
                eprintln!("{fault}\n");
                faults += 1;
            }
            let are_alike = released.iter().all(|outcome| difference(today, outcome).is_none());
            if !are_alike || stages.iter().any(Stage::is_over) {
                break;
            }
        }
    }
    assert!(faults == 0, "{faults} steps have another outcome than in a release");
}

/// Describes the promise that today's outcome of a step breaks, if it breaks one.
fn fault<'a>(
    step: &Step,
    today: &Outcome,
    released: impl Iterator<Item = (Build, &'a Outcome)>,
    titles: &[String],
) -> Option<String> {
    let mut holding: Vec<&Outcome> = Vec::new();
    for (release, outcome) in released {
        if holding.iter().any(|earlier| difference(outcome, earlier).is_some()) {
            continue;
        }
        match difference(today, outcome) {
            None => holding.push(outcome),
            Some(_) if (Case { release, step, titles, released: outcome, today }).is_listed() => {}
            Some(what) => return Some(format!("{step:?}, compared with {release:?}:\n{what}")),
        }
    }
    None
}

/// Works on all items at once, since most of the time is spent waiting for the programs.
fn in_parallel<T: Send, R: Send>(items: impl IntoIterator<Item = T>, work: impl Fn(T) -> R + Sync) -> Vec<R> {
    thread::scope(|scope| {
        let threads = Vec::from_iter(items.into_iter().map(|item| scope.spawn(|| work(item))));
        threads.into_iter().map(|thread| thread.join().unwrap()).collect()
    })
}
