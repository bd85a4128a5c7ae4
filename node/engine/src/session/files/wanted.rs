//! Goes through the offers whose files this computer lacks, the latest first and a few at a time.

use std::collections::VecDeque;

use decury_model::records::files::{OfferPlace, WantedFile};

/// What is known beyond the queue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Rest {
    /// The store must be asked.
    #[default]
    Unknown,
    /// It is asked, at a time at which this was the last number.
    Asked { last: u32 },
    /// It is asked, but the walk has begun anew since.
    Outdated,
    /// There is no more.
    Nothing,
}

/// The next step of a walk.
pub(super) enum Step {
    File(Box<WantedFile>),
    /// Ask the store for the offers above this number and before this place.
    Ask(u32, Option<OfferPlace>),
    Wait,
    Done,
}

/// One walk through the offers of a class.
#[derive(Clone, Debug, Default)]
pub(super) struct Walk {
    /// The offers up to this number have had their turn in an earlier walk.
    above: u32,
    before: Option<OfferPlace>,
    queue: VecDeque<WantedFile>,
    rest: Rest,
}

impl Walk {
    /// Begins with the latest offer again, because there is a new one.
    pub(super) fn restart(&mut self) {
        self.before = None;
        self.queue.clear();
        self.rest = match self.rest {
            Rest::Asked { .. } | Rest::Outdated => Rest::Outdated,
            Rest::Unknown | Rest::Nothing => Rest::Unknown,
        };
    }

    /// Does the same, and gives all earlier offers another turn.
    pub(super) fn restart_all(&mut self) {
        self.above = 0;
        self.restart();
    }

    pub(super) fn skip(&mut self, is_it: impl Fn(&WantedFile) -> bool) {
        self.queue.retain(|wanted| !is_it(wanted));
    }

    pub(super) fn is_done(&self) -> bool {
        self.queue.is_empty() && self.rest == Rest::Nothing
    }

    /// `last` is the number of the last offer.
    pub(super) fn step(&mut self, last: u32) -> Step {
        if let Some(wanted) = self.queue.pop_front() {
            return Step::File(Box::new(wanted));
        }
        match self.rest {
            Rest::Unknown => {
                self.rest = Rest::Asked { last };
                Step::Ask(self.above, self.before)
            }
            Rest::Asked { .. } | Rest::Outdated => Step::Wait,
            Rest::Nothing => Step::Done,
        }
    }

    pub(super) fn handle_answer(&mut self, files: Vec<WantedFile>) {
        let Rest::Asked { last } = std::mem::take(&mut self.rest) else { return };
        match files.last() {
            Some(oldest) => self.before = Some(oldest.place),
            None => {
                self.above = last;
                self.rest = Rest::Nothing;
            }
        }
        self.queue = files.into();
    }
}
