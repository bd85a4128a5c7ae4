//! The intended differences from the release. Each counts only while the changelog has its upgrade step.

use decury::MessageId;

use super::comparison::{Outcome, difference};
use super::stage::Step;

const CHANGELOG: &str = include_str!("../../../../../../CHANGELOG.md");

struct Listed {
    /// A sentence under "Upgrading", in the changelog's first entry.
    upgrade_step: &'static str,
    /// Whether a difference is this one.
    applies: fn(&Case<'_>) -> bool,
}

/// A step and its outcomes, which differ.
pub(super) struct Case<'a> {
    pub(super) step: &'a Step,
    pub(super) released: &'a Outcome,
    pub(super) today: &'a Outcome,
}

const LISTED: &[Listed] = &[
    Listed {
        upgrade_step: "`!lab` is an unknown command.",
        applies: |case| has_code(case.released, "not_in_this_version") && has_code(case.today, "bad_command"),
    },
    Listed {
        upgrade_step: "The `path` of your own `file` is that copy.",
        applies: |case| {
            difference(&without_own_paths(case.today), &without_own_paths(case.released)).is_none()
        },
    },
    Listed {
        upgrade_step: "A script exits with 1 if any of its messages or files was refused.",
        applies: |case| {
            let mut today = case.today.clone();
            let failures = today.iter_mut().filter(|event| event["event"] == "exit" && event["code"] == 1);
            failures.for_each(|exit| exit["code"] = 0.into());
            // The end of Ann's input also counts the lines of earlier steps.
            let has_refusal =
                today.iter().any(|event| event["event"] == "error" || event["seen_by"] == "ann");
            has_refusal && difference(&today, case.released).is_none()
        },
    },
    Listed {
        upgrade_step: "`!text` with a message's id in place of a name replies to that message.",
        applies: |case| is_text_with_id(case.step) && has_code(case.released, "no_such_user"),
    },
];

fn is_text_with_id(step: &Step) -> bool {
    let Step::Line(line) = step else { return false };
    let arguments = line.strip_prefix("!text ").or(line.strip_prefix("/text ")).unwrap_or_default();
    let (receiver, _) = arguments.split_once(" \"").unwrap_or_default();
    receiver.ends_with("'s message}") || receiver.parse::<MessageId>().is_ok()
}

fn without_own_paths(outcome: &Outcome) -> Outcome {
    let mut outcome = outcome.clone();
    let own_files =
        outcome.iter_mut().filter(|event| event["event"] == "file" && event["from"] == event["seen_by"]);
    own_files.for_each(|event| event["path"] = "*".into());
    outcome
}

fn has_code(outcome: &Outcome, code: &str) -> bool {
    outcome.iter().any(|event| event["code"] == code)
}

impl Case<'_> {
    pub(super) fn is_listed(&self) -> bool {
        let steps = upgrade_steps(CHANGELOG);
        LISTED.iter().any(|listed| steps.contains(listed.upgrade_step) && (listed.applies)(self))
    }
}

/// Returns the section "Upgrading" of a changelog's first entry, as one line.
fn upgrade_steps(changelog: &str) -> String {
    let entry = changelog.split("\n## ").nth(1).unwrap();
    let section = entry.split("\n### ").find_map(|section| section.strip_prefix("Upgrading"));
    Vec::from_iter(section.unwrap_or_default().split_whitespace()).join(" ")
}

#[test]
fn only_the_upgrade_steps_of_the_first_entry_count() {
    let earlier = "## 1\n### Upgrading\n- Earlier.\n";
    let first = "## 2\n### Added\n- A.\n### Upgrading\n- Do\n  this.\n### Fixed\n- B.\n";
    assert_eq!(upgrade_steps(&format!("# Changelog\n{first}{earlier}")), "- Do this.");
    assert_eq!(upgrade_steps(&format!("# Changelog\n## 2\n{earlier}")), "");
}
