//! Leaving for good: the wait for a successor, and the last words for the members who are away.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury_model::groups::presence::Presence;
use decury_model::groups::roster::RosterEntry;
use decury_model::messages::times::Times;
use decury_model::payload::note::{GroupIds, Note};
use decury_model::{MembershipNotice, StoreTask};

use crate::session::context::{Core, Effect, Member, Part, select};

/// The time for naming a successor.
const ANSWER_WITHIN: Duration = Duration::from_secs(20);
/// The size of the last words, so that they fit a parcel.
const WORDS_BYTES: usize = 60 << 10;

/// The groups that the user is leaving.
#[derive(Clone, Debug, Default)]
pub(crate) struct Departures {
    /// Until when the user may name a successor.
    asked: BTreeMap<GroupName, Instant>,
    farewells: BTreeMap<GroupName, Farewell>,
}

/// What is needed for a farewell, and is gone with the membership.
#[derive(Clone, Debug)]
struct Farewell {
    ids: GroupIds,
    readers: Vec<(UserKey, RosterEntry)>,
    absent: Vec<UserName>,
    is_reading: bool,
}

impl Departures {
    pub(crate) fn ask(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        group: GroupName,
        heir: UserName,
        others: Vec<UserName>,
    ) {
        self.asked.insert(group, core.now + ANSWER_WITHIN);
        core.notice(re, MembershipNotice::SuccessorAsked { group, heir, others });
    }

    pub(crate) fn is_asked(&self, group: GroupName) -> bool {
        self.asked.contains_key(&group)
    }

    /// Ends the waits for a successor, and returns their groups.
    pub(crate) fn take_asked(&mut self) -> Vec<GroupName> {
        std::mem::take(&mut self.asked).into_keys().collect()
    }

    /// Notes who must hear of a departure that begins now.
    pub(crate) fn begin(&mut self, core: &Core, group: GroupName) {
        self.asked.remove(&group);
        let readers: Vec<_> = core.members(group, Member::is_expected).collect();
        let absent = core.outside_view(group).collect();
        if !readers.is_empty() {
            self.farewells
                .insert(group, Farewell { ids: core.known_ids(group), readers, absent, is_reading: false });
        }
    }

    /// Asks for the last words. The group has delivered them all by now.
    pub(crate) fn handle_left(&mut self, core: &mut Core, group: GroupName) {
        if let Some(farewell) = self.farewells.get_mut(&group).filter(|farewell| !farewell.is_reading) {
            farewell.is_reading = true;
            core.journal.request(StoreTask::LastWords(group));
        }
    }

    /// Sends each member the farewell, with the last words that this member may read.
    pub(crate) fn handle_last_words(
        &mut self,
        core: &mut Core,
        group: GroupName,
        words: &[(StoredMessage, Times)],
        left_at: u64,
    ) {
        let Some(Farewell { ids, readers, absent, .. }) = self.farewells.remove(&group) else { return };
        // Only a user who keeps the key can have another computer.
        let id = ids.first().filter(|_| !core.config.is_guest && core.config.host.is_none());
        let presence = id.map(|id| Box::new(Presence::signed(core.letters.user(), *id, left_at, false)));
        let mut is_whole = true;
        for (key, entry) in readers {
            let (mut encoded, mut last) = (Vec::new(), None);
            for (message, times) in
                words.iter().filter(|(_, times)| entry.floor.is_some() && entry.floor <= times.sort_time)
            {
                let bytes = core.encode_labelled(message, *times);
                if encoded.len() + bytes.len() > WORDS_BYTES {
                    is_whole = false;
                    break;
                }
                encoded.splice(..0, bytes);
                last.get_or_insert(message.id);
            }
            let farewell = |words| Box::new(Note::Farewell(ids.clone(), words, presence.clone()));
            if let Some(last) = last {
                core.push(Effect::LastWords(entry.name, key, farewell(encoded.into()), last));
            }
            // This one stays if the user deletes the words.
            core.push(Effect::Announce(entry.name, key, farewell(Bytes::new())));
        }
        if !absent.is_empty() && !core.config.is_guest {
            core.report_change(None, MembershipNotice::Farewell(group, absent, is_whole));
        }
    }

    /// Whether all farewells are on their way.
    pub(crate) fn is_done(&self) -> bool {
        self.farewells.is_empty()
    }
}

impl Part for Departures {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        Some(Wakeup { at: *self.asked.values().min()?, reason: "session: leave without a named successor" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        for group in select(&self.asked, |until| *until <= core.now) {
            self.asked.remove(&group);
            core.push(Effect::LeaveDue(group));
        }
    }

    fn is_idle(&self, _: &Core) -> bool {
        self.is_done()
    }
}
