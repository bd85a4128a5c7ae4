//! Who wants the file of an offer: the user, or the node, which fetches it unasked.

use std::path::PathBuf;
use std::time::Duration;

use decury::base::time::Instant;
use decury_model::FileReport;
use decury_model::records::files::{FileClass, Shelf};

use super::incoming::IncomingFile;

/// A large file must come at the pace of a whole one in a minute, from its fifth second on.
const LARGE_WITHIN: Duration = Duration::from_secs(60);
const JUDGED_AFTER: Duration = Duration::from_secs(5);

/// An offer whose file is wanted.
#[derive(Clone, Debug)]
pub(super) struct Wish {
    pub(super) file: FileReport,
    pub(super) by: Wisher,
}

#[derive(Clone, Debug)]
pub(super) enum Wisher {
    /// The user has asked for it. `former` is the place of an attempt that has failed.
    User {
        former: Option<PathBuf>,
    },
    Prefetch(Unasked),
}

impl Wish {
    pub(super) fn is_asked(&self) -> bool {
        matches!(self.by, Wisher::User { .. })
    }

    /// Returns where the file goes, unless that is a path of the user.
    pub(super) fn shelf(&self) -> Option<Shelf> {
        match &self.by {
            Wisher::User { .. } => self.file.is_in_store.then_some(Shelf::Kept),
            Wisher::Prefetch(unasked) => Some(unasked.shelf),
        }
    }

    /// Whether bytes on this computer will do. Another person's file must come from its conversation before it is passed on there.
    pub(super) fn takes_local_bytes(&self) -> bool {
        match &self.by {
            Wisher::User { .. } => true,
            Wisher::Prefetch(unasked) => unasked.class == FileClass::Own,
        }
    }
}

/// A wish for a file that the user has not asked for.
#[derive(Clone, Debug)]
pub(super) struct Unasked {
    pub(super) class: FileClass,
    shelf: Shelf,
    /// Since when the file has had the line for itself, and how much was there then.
    judged_from: Option<(Instant, u64)>,
}

impl Unasked {
    pub(super) fn new(class: FileClass, shelf: Shelf) -> Unasked {
        Unasked { class, shelf, judged_from: None }
    }

    /// Whether it is a large file that lags behind its pace. The time in which it leaves the line to others does not count.
    pub(super) fn is_slow(
        &mut self,
        now: Instant,
        file: &FileReport,
        incoming: &IncomingFile,
        is_asked: bool,
    ) -> bool {
        if self.class != FileClass::Large || is_asked || incoming.is_held_back() || incoming.is_finishing {
            self.judged_from = None;
            return false;
        }
        let done = incoming.download.done();
        let (since, before) = *self.judged_from.get_or_insert((now, done));
        let due = file.offer.bytes as f64 * now.since(since).div_duration_f64(LARGE_WITHIN);
        now.since(since) >= JUDGED_AFTER && (done.saturating_sub(before) as f64) < due
    }
}
