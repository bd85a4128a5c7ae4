//! Tells the user of a new computer when it has her files, so that she knows when the old one may go.

use std::time::Duration;

use decury::base::time::Instant;
use decury_model::records::files::FileRecord;
use decury_model::{DeviceNotice, JournalRecord};

use super::Files;
use crate::session::context::Core;

/// The interval of the checks. The new computer joins its groups one by one, so two in a row must agree.
const CHECK_EVERY: Duration = Duration::from_secs(5);

/// A new computer that has not told yet.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OwnFilesWait {
    pub(super) check_at: Option<Instant>,
    /// The number of the last offer, if all were there at the last check.
    complete_at: Option<u32>,
}

impl Files {
    /// Lets the checks begin, once another computer of the user is in reach.
    pub(super) fn await_own_files(&mut self, core: &Core) {
        if let Some(wait) = &mut self.own_files
            && !core.devices.is_empty()
            && self.shelves.cache_limit() > 0
        {
            wait.check_at.get_or_insert(core.now + CHECK_EVERY);
        }
    }

    /// `has_messages` says whether sync has nothing left to fetch from the other computer.
    pub(crate) fn check_own_files(&mut self, core: &mut Core, has_messages: bool) {
        let Some(wait) = &mut self.own_files else { return };
        let (lacking, last) = (self.prefetch.lacking_own(), core.offer_numbers.last());
        let is_complete = has_messages && lacking.is_some();
        let was_complete =
            std::mem::replace(&mut wait.complete_at, is_complete.then_some(last)) == Some(last);
        if !(is_complete && was_complete) {
            return self.await_own_files(core);
        }
        self.own_files = None;
        core.append(JournalRecord::File(FileRecord::OwnFilesCopied));
        let lacking = lacking.unwrap_or(0);
        if lacking > 0 || self.shelves.room.own > 0 {
            core.notice(None, DeviceNotice::FilesCopied(lacking));
        }
    }
}
