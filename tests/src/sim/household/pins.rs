//! What must hold for pinned messages. `plans` has the people who pin them.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::MessageId;
use decury_engine::rig::NodeDisk;
use decury_model::payload::{self, extra::Extra};
use decury_model::{Accepted, Chat};

use super::deletions::Deletions;
use super::setup::Setup;
use super::{Verdict, require};
use crate::sim::HostId;

const SAME_PIN: &str = "same pin";
pub(super) const PIN_ARRIVES: &str = "the pin reaches everyone";

/// The pins of a year.
#[derive(Debug, Default)]
pub(super) struct Pins {
    /// The message that each pin names, once a disk has had the pin.
    targets: BTreeMap<MessageId, Option<MessageId>>,
    /// The messages that their authors have asked to pin.
    pub(super) public: BTreeSet<MessageId>,
}

/// What a store has of the group.
pub(super) struct Holder<'a> {
    pub(super) host: HostId,
    pub(super) disk: &'a NodeDisk,
    /// The sort time of each message.
    pub(super) times: &'a BTreeMap<MessageId, u64>,
}

impl Pins {
    pub(super) fn note_accepted(&mut self, Accepted { chat, messages, .. }: &Accepted) {
        for (message, _) in messages {
            if let Some(Extra::Pin(target)) = payload::hidden(*chat, &message.payload) {
                self.targets.insert(message.id, target);
            }
        }
    }

    /// Returns the sort time and the id of a store's last pin.
    fn last(&self, holder: &Holder<'_>) -> Option<(u64, MessageId)> {
        self.targets.keys().filter_map(|id| Some((*holder.times.get(id)?, *id))).max()
    }

    /// Checks that a store shows the pin which follows from its messages, so that stores with the same messages show the same.
    pub(super) fn check_shown(&self, setup: &Setup, holder: &Holder<'_>) -> Verdict {
        let chat = Chat::Group(setup.group);
        let target = self.last(holder).and_then(|(_, pin)| self.targets[&pin]);
        let stands = |id: &MessageId| {
            holder.disk.messages(chat).iter().any(|it| it.id == *id && !it.text.is_withdrawn())
        };
        let (due, shown) = (target.filter(stands), holder.disk.pinned(setup.group).map(|line| line.id));
        require(shown == due, SAME_PIN, || {
            format!("{} shows {shown:?} as pinned, and not {due:?}", holder.host)
        })
    }

    /// Checks that the other member has one's pin or a later one, and the message that one shows with it.
    pub(super) fn check_spread(
        &self,
        setup: &Setup,
        deletions: &Deletions,
        one: &Holder<'_>,
        other: &Holder<'_>,
    ) -> Verdict {
        let Some(own @ (_, pin)) = self.last(one) else { return Ok(()) };
        let theirs = self.last(other);
        if theirs > Some(own) && theirs.is_some_and(|(_, id)| id != pin) {
            return Ok(());
        }
        for id in [pin].into_iter().chain(one.disk.pinned(setup.group).map(|line| line.id)) {
            if !other.times.contains_key(&id) {
                let is_deleted = deletions.may_take(setup, other.host, Chat::Group(setup.group), id);
                return require(is_deleted, PIN_ARRIVES, || {
                    format!("{} lacks {id}, which {} has", other.host, one.host)
                });
            }
        }
        Ok(())
    }
}
