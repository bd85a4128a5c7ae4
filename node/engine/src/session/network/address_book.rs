//! Remembers the peers that this node has met, so that the next start can look for them.
//!
//! A record is written when a peer comes into touch or changes its address. Only a few are written each second,
//! however many peers come and go.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::payload::device::is_key_request;
use decury_model::records::journal_record::{KNOWN_PEERS_MAX, PeerAddress};
use decury_model::{JournalRecord, Restored};

use crate::session::context::{Core, Part};

/// Period in which at most [`KNOWN_PEERS_MAX`] records are written.
const PERIOD: Duration = Duration::from_secs(1);

/// The peers in touch, as far as they have been stored.
#[derive(Clone, Debug, Default)]
pub(crate) struct AddressBook {
    stored: BTreeMap<UserName, SocketAddr>,
    /// When the next period begins, and how many records may still be written in this one.
    next: Instant,
    left: usize,
    /// Whether a peer is in touch but not stored yet.
    is_behind: bool,
}

impl AddressBook {
    /// Looks for the peers that a former session met, and stores this node's port for the next session.
    pub(crate) fn look_for_known(core: &mut Core, restored: &Restored) {
        for &PeerAddress { user, address } in &restored.known_peers {
            log::debug!("looking for {user} at the last known address {address}");
            core.note_seen(user);
            core.endpoint.remember_peer(core.now, address);
        }
        if restored.port != Some(core.config.port) {
            core.append(JournalRecord::Bound { port: core.config.port });
        }
    }

    /// Stores peers that have come into touch or have a new address.
    pub(crate) fn update(&mut self, core: &mut Core) {
        let mut met = core.endpoint.peer_addresses();
        met.retain(|user, _| !is_key_request(*user));
        if self.next <= core.now {
            (self.next, self.left) = (core.now + PERIOD, KNOWN_PEERS_MAX);
        }
        self.stored.retain(|user, _| met.contains_key(user));
        let new = met.into_iter().filter(|(user, address)| self.stored.get(user) != Some(address));
        let mut new: Vec<(UserName, SocketAddr)> = new.collect();
        self.is_behind = new.len() > self.left;
        new.truncate(self.left);
        self.left -= new.len();
        self.stored.extend(new.iter().copied());
        for (user, address) in new {
            core.append(JournalRecord::PeerSeen(PeerAddress { user, address }));
        }
    }
}

impl Part for AddressBook {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.is_behind.then_some(Wakeup { at: self.next, reason: "session: store the addresses of peers" })
    }

    /// Stores the remaining peers, if it is time.
    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_some_and(|wakeup| wakeup.at <= core.now) {
            self.update(core);
        }
    }
}
