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
pub(super) struct Case<'a> {
    pub(super) release: Build,
    pub(super) step: &'a Step,
    /// The titles that Ann's groups have had.
    pub(super) titles: &'a [String],
    pub(super) released: &'a Outcome,
    pub(super) today: &'a Outcome,
}

const LISTED: &[Listed] = &[
    Listed {
        sentence: "A line that was refused as an unknown command may name a new one.",
        applies: |case| {
            case.released.iter().any(is_unknown_command) && !case.today.iter().any(is_unknown_command)
        },
    },
    Listed {
        sentence: "A line that was refused may now name one of your groups by its title",
        applies: |case| case.was_refused() && case.titles.iter().any(|title| case.has_words(title)),
    },
    Listed {
        sentence: "`!invite` and `!follow` take a name in the forms that `!p` takes, such as a display name.",
        applies: |case| {
            case.was_refused()
                && (case.has_words("invite ") || case.has_words("follow "))
                && (case.has_words("Bob Miller") || case.has_words("bob:"))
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

impl Case<'_> {
    pub(super) fn is_listed(&self) -> bool {
        LISTED.iter().any(|listed| is_in_manual(listed.sentence) && (listed.applies)(self))
    }

    fn was_refused(&self) -> bool {
        self.released.iter().any(|event| event["event"] == "error" || event["code"] == 1)
    }

    fn has_words(&self, words: &str) -> bool {
        self.step.words().to_lowercase().contains(&words.to_lowercase())
    }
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
