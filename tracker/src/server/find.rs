//! Finds a user's node, and how long it has been silent.

use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;

use super::{Server, millis};
use crate::protocol::messages::{FoundUser, TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

impl<S: DirectoryStore> Server<S> {
    /// Finds a user's node, and informs it of the node that looks for it.
    ///
    /// Both must send datagrams for a firewall to let them through. A running node also answers with a heartbeat.
    pub(super) fn find(
        &mut self,
        now: Instant,
        stream: StreamId,
        user: UserName,
    ) -> Result<TrackerAnswer, TrackerRefusal> {
        let key = self.directory.account_key(user);
        let (sought, contact) = match (self.directory.find(user), key) {
            (Err(TrackerRefusal::Away), Some(key)) => return Ok(TrackerAnswer::Away { key }),
            (found, _) => found?,
        };
        let (is_elsewhere, sought) = (sought.is_elsewhere(), StreamId(sought.0));
        let silent = if is_elsewhere {
            Duration::from_micros(self.time_of_day(now).saturating_sub(self.directory.heard_us(user)))
        } else {
            now.since(self.leases.heard_at(sought).unwrap_or(Instant::ZERO))
        };
        if sought != stream
            && let Some(contact) = self.contact_of(stream)
        {
            if is_elsewhere {
                self.seek_elsewhere(user, &contact);
            }
            self.send(sought, &TrackerFrame::Notice(TrackerNotice::Sought { contact }));
        }
        Ok(TrackerAnswer::Found(FoundUser { contact, silent_ms: millis(silent), is_elsewhere, key }))
    }
}
