//! Runs a moderate number of simulations as an ordinary test. `--bin swarm` runs many more.

use std::fs;
use std::ops::RangeInclusive;
use std::path::Path;

use decury_tests::sim::pinned::Run;
use decury_tests::sim::plan::Plan;
use decury_tests::sim::run::RunOutcome;
use decury_tests::sim::{age, household, people, replica, report, requests, run};

/// Runs a plan, which these options of `swarm` select.
fn must_hold(plan: &Plan, options: &str) {
    let outcome = run::run(plan);
    assert!(outcome.violation.is_none(), "{}{}", report::report(plan, &outcome), report::replay(options));
}

fn seeds_must_hold(seeds: RangeInclusive<u64>) {
    for seed in seeds {
        must_hold(&Plan::from_seed(seed), &format!("--seed {seed} --runs 1"));
    }
}

/// Judges runs of the kind that this option of `swarm` selects.
fn kind_must_hold(option: &str, seeds: RangeInclusive<u64>, run: impl Fn(u64) -> RunOutcome) {
    for seed in seeds {
        let outcome = run(seed);
        let replay = report::replay(&format!("{option} --seed {seed} --runs 1"));
        assert!(outcome.violation.is_none() && outcome.delivered > 0, "{outcome:?}\n{replay}");
    }
}

#[test]
fn the_first_replicas_break_no_promise() {
    kind_must_hold("--replicas", 1..=2, |seed| replica::run(seed, false).0);
}

#[test]
fn the_first_requests_break_no_promise() {
    kind_must_hold("--requests", 1..=3, |seed| requests::run(seed, false).0);
}

#[test]
fn the_first_people_break_no_promise() {
    kind_must_hold("--people", 1..=1, |seed| people::run(seed, false).0);
}

#[test]
fn the_first_household_breaks_no_promise() {
    kind_must_hold("--household", 1..=1, |seed| household::run(seed, false).0);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_household_replays_from_its_file() {
    kind_must_hold("--household", 1..=1, |seed| {
        let (outcome, _, year) = household::run(seed, false);
        let mut file = Vec::new();
        year.write("a cause", &mut file).unwrap();
        let (again, _) = Run::parse(str::from_utf8(&file).unwrap()).unwrap().conduct(false);
        assert_eq!(again.fingerprint, outcome.fingerprint);
        outcome
    });
}

#[test]
fn the_first_seeds_break_no_promise() {
    seeds_must_hold(1..=2);
}

#[test]
#[ignore = "slow: .ci/run"]
fn further_seeds_and_replicas_break_no_promise() {
    seeds_must_hold(3..=6);
    kind_must_hold("--replicas", 3..=4, |seed| replica::run(seed, false).0);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn the_next_seeds_break_no_promise() {
    seeds_must_hold(7..=60);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn plans_that_broke_a_promise_once_do_not_any_more() {
    let directory = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("regressions")).unwrap();
    let files: Vec<_> = directory.map(|file| file.unwrap().path()).collect();
    assert!(!files.is_empty());
    for file in files {
        let (outcome, _) = Run::parse(&fs::read_to_string(&file).unwrap()).unwrap().conduct(false);
        let replay = report::replay(&format!("--plan {}", file.display()));
        assert!(outcome.violation.is_none(), "{outcome:?}\n{replay}");
    }
}

#[test]
#[ignore = "long: scripts/release-check"]
fn people_amend_messages_and_remove_each_other_under_faults() {
    let mut reached = people::Reached::new();
    for seed in 1..=12 {
        let (outcome, more) = people::run(seed, false);
        let replay = report::replay(&format!("--people --seed {seed} --runs 1"));
        assert!(outcome.violation.is_none(), "{outcome:?}\n{replay}");
        reached.extend(more);
    }
    for situation in [
        "texts after a removal",
        "removals resisted",
        "amendments",
        "withdrawn texts",
        "screens compared while scrolled back",
        "screens compared in private",
        "screens compared with unread messages",
        "screens compared with a block",
        "marks that have arrived",
    ] {
        assert!(reached.contains_key(situation), "no run has {situation}");
    }
}

#[test]
fn groups_outgrow_their_tables() {
    kind_must_hold("--age", 1..=1, |seed| age::run(seed, false));
}

#[test]
#[ignore = "long: scripts/release-check"]
fn more_groups_outgrow_their_tables() {
    kind_must_hold("--age", 2..=3, |seed| age::run(seed, false));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_seed_replays_exactly() {
    let [a, b] = [people::run(2, false), people::run(2, false)];
    assert_eq!((a.0.fingerprint, a.1), (b.0.fingerprint, b.1));
    for seed in [3, 17, 2024] {
        let plan = Plan::from_seed(seed);
        let (a, b) = (run::run(&plan), run::run(&plan));
        assert_eq!((a.fingerprint, a.figures), (b.fingerprint, b.figures));
        assert!(a.delivered > 0);
    }
}
