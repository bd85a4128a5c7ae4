//! All that a front end needs in order to show a notice: its words, how serious it is, and how long it stays.

use serde::Serialize;

use crate::Sentence;

/// How serious a notice is.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Severity {
    /// All is well, and the page shows that by other means.
    Quiet,
    /// Something has changed.
    Plain,
    /// The wrong person could read along, or messages could be lost.
    Warning,
}

/// How long a screen shows a notice.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lifetime {
    /// For some seconds.
    Passing,
    /// Until the user closes it.
    UntilDismissed,
    /// Until an event shows that its state is over, also on screens that open later.
    Standing,
    /// For good, as a line of its conversation.
    Kept,
    /// Not at all, because a group's details say the same.
    InDetails,
    /// Not at all, because it is meant for programs.
    Unseen,
}

pub(super) struct Presentation {
    pub(super) sentence: Sentence,
    /// Where to click, if the notice has no buttons for what it advises.
    pub(super) clicks: Option<Sentence>,
    pub(super) severity: Severity,
    pub(super) lifetime: Lifetime,
}

pub(super) fn plain(fact: Sentence) -> Presentation {
    Presentation { sentence: fact, clicks: None, severity: Severity::Plain, lifetime: Lifetime::Passing }
}

pub(super) fn quiet(fact: Sentence) -> Presentation {
    Presentation { severity: Severity::Quiet, ..plain(fact) }
}

pub(super) fn warning(fact: Sentence) -> Presentation {
    Presentation { severity: Severity::Warning, ..plain(fact) }
}

impl Presentation {
    /// Adds advice for those who type commands. No page shows it, so it needs no translation.
    pub(super) fn typing(self, advice: Sentence) -> Presentation {
        Presentation { sentence: Sentence::advising(self.sentence, advice), ..self }
    }

    /// Adds advice for those who don't.
    pub(super) fn clicking(self, advice: Sentence) -> Presentation {
        Presentation { clicks: Some(advice), ..self }
    }

    pub(super) fn lasts(self, lifetime: Lifetime) -> Presentation {
        Presentation { lifetime, ..self }
    }
}
