//! Tells the user of a new computer whether it has everything, so that she knows when the old one may go.
//!
//! Only the old computer knows what sync does not bring, such as a group that she has left, or a visitor. So the new one asks it last.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury_model::payload::device::DeviceNote;
use decury_model::records::files::FileRecord;
use decury_model::{Copied, DeviceNotice, JournalRecord};

use super::Files;
use crate::session::context::Core;

/// The interval of the checks. The new computer joins its groups one by one, so two in a row must agree.
const CHECK_EVERY: Duration = Duration::from_secs(5);
/// The time for which it waits for the answers of the other computers.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);

/// A new computer that has not told yet.
#[derive(Clone, Debug, Default)]
pub(super) struct OwnFilesWait {
    pub(super) check_at: Option<Instant>,
    stage: Stage,
}

#[derive(Clone, Debug, Default)]
enum Stage {
    #[default]
    Fetching,
    /// Nothing was left to fetch at the last check, when this was the number of the last offer.
    Quiet(u32),
    /// These computers have not answered. The others have named these things.
    Asking { silent: BTreeSet<Incarnation>, unshared: BTreeSet<String>, lacking_files: usize },
}

impl Files {
    /// Lets the checks begin, once another computer of the user is in reach.
    pub(super) fn await_own_files(&mut self, core: &Core) {
        if let Some(wait) = &mut self.own_files
            && !core.devices.is_empty()
        {
            wait.check_at.get_or_insert(core.now + CHECK_EVERY);
        }
    }

    /// `has_messages` says whether sync has nothing left to fetch from the other computers.
    pub(crate) fn check_own_files(&mut self, core: &mut Core, has_messages: bool) {
        let Some(wait) = &mut self.own_files else { return };
        let last = core.offer_numbers.last();
        let lacking = self.prefetch.lacking_own(&self.transfers).filter(|_| has_messages);
        wait.stage = match (std::mem::take(&mut wait.stage), lacking) {
            (Stage::Asking { silent, lacking_files, .. }, _)
                if silent.iter().any(|it| core.devices.contains(*it)) =>
            {
                return self.tell_copied(core, Copied { lacking_files, left_behind: None });
            }
            (Stage::Quiet(earlier), Some(lacking_files)) if earlier == last => {
                let mut silent = BTreeSet::new();
                for own in Vec::from_iter(core.devices.nodes.values().map(|own| own.node.clone())) {
                    _ = core.send_private(&own, DeviceNote::UnsharedWanted.encode());
                    silent.insert(own.incarnation);
                }
                wait.check_at = Some(core.now + ANSWER_WITHIN);
                Stage::Asking { silent, unshared: BTreeSet::new(), lacking_files }
            }
            (_, Some(_)) => Stage::Quiet(last),
            (_, None) => Stage::Fetching,
        };
        self.await_own_files(core);
    }

    /// Handles that another computer has named what this one does not get from it.
    pub(crate) fn handle_unshared(&mut self, core: &mut Core, node: Incarnation, names: &[String]) {
        let Some(OwnFilesWait { stage: Stage::Asking { silent, unshared, lacking_files }, .. }) =
            &mut self.own_files
        else {
            return;
        };
        silent.remove(&node);
        unshared.extend(names.iter().cloned());
        if silent.is_empty() {
            let left_behind = Some(std::mem::take(unshared).into_iter().collect());
            let copied = Copied { lacking_files: *lacking_files, left_behind };
            self.tell_copied(core, copied);
        }
    }

    fn tell_copied(&mut self, core: &mut Core, copied: Copied) {
        self.own_files = None;
        core.append(JournalRecord::File(FileRecord::OwnFilesCopied));
        core.notice(None, DeviceNotice::FilesCopied(copied));
    }
}
