//! Puts the line about a removal in its place for a member who was away.
//!
//! She hears of it first, and gets the messages afterwards. A removal has no date, but each message is signed under the group's id
//! of that time. So the line belongs above the first message under the present id.

use decury::base::id::{GroupId, GroupName};
use decury::endpoint::StoredMessage;
use decury::identity::{Author, MessageHash};
use decury_model::JournalRecord;
use decury_model::messages::times::Times;

use super::Facts;
use crate::session::context::Core;

/// Whether a message has a signature of its own under this id.
fn is_signed_under(group: GroupId, message: &StoredMessage) -> bool {
    let author = Author { group, member: message.id.sender, name: message.from };
    let mut hash = MessageHash::new(&author, message.id.count);
    hash.add(&message.payload);
    message.proof.as_ref().is_some_and(|proof| hash.is_signed(proof))
}

impl Facts {
    /// Handles messages that have not come in their view, the earliest first.
    pub(crate) fn handle_earlier(
        &mut self,
        core: &mut Core,
        group: GroupName,
        messages: &[(StoredMessage, Times)],
    ) {
        let Some((known, id)) = self.groups.get_mut(&group).zip(core.rosters.id(group)) else { return };
        for (message, times) in messages {
            if let Some(sort_time) = times.sort_time
                && known.around_key_change.contains(&sort_time)
                && is_signed_under(id, message)
            {
                known.around_key_change.end = sort_time;
                return core.append(JournalRecord::KeyInUse { group, sort_time });
            }
        }
    }
}
