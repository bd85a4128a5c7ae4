//! Which messages a visitor has got. Her node confirms them even while her page is closed.

use std::collections::BTreeMap;

use decury::base::id::UserName;

use crate::records::journal_record::HistoryEntry;

/// When the pages of the visitors were last known to be there, in microseconds since 1970.
#[derive(Clone, Debug, Default)]
pub struct PagesSeen(pub BTreeMap<UserName, u64>);

impl PagesSeen {
    /// Whether a user is a visitor whose page lacks a message. If her node confirms it, it waits on her host's computer.
    pub fn lacks(&self, user: UserName, message: &HistoryEntry, me: UserName) -> bool {
        // Another author's time is from another clock.
        let written_at = match message.text.written_at {
            Some(own_time) if message.from == me => own_time,
            _ => message.at,
        };
        user != message.from && self.is_closed_at(user, written_at)
    }

    /// Whether a user is a visitor whose page has not been there since this time.
    pub(super) fn is_closed_at(&self, user: UserName, at: u64) -> bool {
        self.0.get(&user).is_some_and(|seen_at| *seen_at <= at)
    }
}
