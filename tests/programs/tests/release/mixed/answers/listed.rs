//! The differences that stay. Each counts only while the manual has its sentence.

use serde_json::Value;

use super::comparison::{Outcome, UNKNOWN_COMMAND};
use super::stage::Step;
use super::{Build, V0_6};

const PAGE: &str = include_str!("../../../../../../docs/reference/versions.md");

struct Listed {
    /// The sentence in the manual.
    sentence: &'static str,
    /// Whether a difference is this one.
    applies: fn(&Case<'_>) -> bool,
}

/// A step whose outcome today is not that of a release.
struct Case<'a> {
    release: Build,
    step: &'a Step,
    released: &'a Outcome,
    today: &'a Outcome,
}

const LISTED: &[Listed] = &[
    Listed {
        sentence: "A line that was refused as an unknown command may name a new one.",
        applies: |case| {
            case.released.iter().any(is_unknown_command) && !case.today.iter().any(is_unknown_command)
        },
    },
    Listed {
        sentence: "`!u bo` finds only a user with that whole name, as in 0.5.0.",
        applies: |case| {
            matches!(case.release, V0_6) && case.today.iter().any(|event| event["event"] == "users")
        },
    },
    Listed {
        sentence: "It mentions only the user with that key, and a notification or an excerpt leaves the mark out.",
        applies: |case| {
            let has_mark = matches!(case.step, Step::Notifying(text) if text.contains("'s mark}"));
            matches!(case.release, V0_6) && has_mark
        },
    },
];

fn is_unknown_command(event: &Value) -> bool {
    event["text"] == UNKNOWN_COMMAND || event["code"] == "not_in_this_version"
}

pub(super) fn explains(release: Build, step: &Step, released: &Outcome, today: &Outcome) -> bool {
    let case = Case { release, step, released, today };
    LISTED.iter().any(|listed| is_in_manual(listed.sentence) && (listed.applies)(&case))
}

fn is_in_manual(sentence: &str) -> bool {
    Vec::from_iter(PAGE.split_whitespace()).join(" ").contains(sentence)
}

#[test]
fn the_manual_lists_each_difference() {
    for Listed { sentence, .. } in LISTED {
        assert!(is_in_manual(sentence), "docs/reference/versions.md lacks: {sentence}");
    }
}
