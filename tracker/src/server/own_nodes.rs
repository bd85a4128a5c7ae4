//! Lets the computers of one user meet, although only one of them can be signed in.
//!
//! A node whose sign-in is refused for that reason *stands by*: it keeps its connection, and asks again every few seconds.
//! With each refusal, the tracker introduces it to the user's other nodes. It also relays for it, finds users, and stores and
//! recalls its letters, as for the one that is signed in. Only that one reads the mailbox.

use decury::base::id::{Incarnation, UserName};
use decury::identity::UserKey;

use super::Server;
use crate::directory::SessionId;
use crate::protocol::messages::{SignIn, TrackerContact, TrackerFrame, TrackerNotice};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

/// The number of a user's nodes that can stand by.
const STANDING_BY_MAX: usize = 4;

/// A node that stands by.
#[derive(Clone, Debug)]
pub(super) struct Standby {
    pub(super) key: UserKey,
    pub(super) contact: TrackerContact,
}

impl<S: DirectoryStore> Server<S> {
    /// Whether a node stands by, and another one is still signed in. Otherwise three nodes would take turns for ever.
    pub(super) fn is_standing_by(&self, stream: StreamId, name: UserName) -> bool {
        let standby = self.standing_by.get(&(name, stream));
        standby.is_some_and(|standby| self.directory.session_of(name, standby.key).is_some())
    }

    /// Returns the nodes of a user that stand by.
    pub(super) fn standbys(&self, name: UserName) -> impl Iterator<Item = (StreamId, &Standby)> {
        let all = self.standing_by.range((name, StreamId(0))..=(name, StreamId(u64::MAX)));
        all.map(|(&(_, stream), standby)| (stream, standby))
            .filter(move |(stream, _)| self.is_standing_by(*stream, name))
    }

    /// Lets a refused node stand by, and introduces it.
    pub(super) fn stand_by(&mut self, stream: StreamId, sign_in: SignIn) {
        let SignIn { certificate, incarnation, addresses, .. } = sign_in;
        let (name, key) = (certificate.name, certificate.user);
        let is_new = !self.is_standing_by(stream, name);
        self.end_standby(stream);
        let Some(session) = self.directory.session_of(name, key) else { return };
        let mut others = Vec::from_iter(self.standbys(name).map(|(stream, it)| (stream, it.contact.clone())));
        if others.len() >= STANDING_BY_MAX {
            return;
        }
        let Some(connection) = self.connections.get_mut(&stream) else { return };
        connection.stands_by = Some(name);
        let contact = TrackerContact { incarnation, name, addresses };
        if session.is_elsewhere() && is_new {
            self.seek_elsewhere(name, &contact);
        }
        others.extend(self.directory.contact(session).map(|contact| (StreamId(session.0), contact)));
        for (other, its) in others {
            self.send(other, &TrackerFrame::Notice(TrackerNotice::Sought { contact: contact.clone() }));
            self.send(stream, &TrackerFrame::Notice(TrackerNotice::Sought { contact: its }));
        }
        self.standing_by.insert((name, stream), Standby { key, contact });
    }

    pub(super) fn end_standby(&mut self, stream: StreamId) {
        if let Some(name) = self.connections.get_mut(&stream).and_then(|it| it.stands_by.take()) {
            self.standing_by.remove(&(name, stream));
        }
    }

    /// Returns the node behind a connection, and the session of its user.
    pub(super) fn node_of(&self, stream: StreamId) -> Option<(Incarnation, SessionId)> {
        let Some(name) = self.connections.get(&stream)?.stands_by else {
            let session = SessionId(stream.0);
            return Some((self.directory.contact(session)?.incarnation, session));
        };
        let standby = self.standing_by.get(&(name, stream))?;
        Some((standby.contact.incarnation, self.directory.session_of(name, standby.key)?))
    }

    /// Returns the session in whose name a connection asks.
    pub(super) fn user_session(&self, stream: StreamId) -> SessionId {
        self.node_of(stream).map_or(SessionId(stream.0), |(_, session)| session)
    }

    /// Returns how to reach the node behind a connection.
    pub(super) fn contact_of(&self, stream: StreamId) -> Option<TrackerContact> {
        match self.connections.get(&stream)?.stands_by {
            Some(name) => Some(self.standing_by.get(&(name, stream))?.contact.clone()),
            None => self.directory.contact(SessionId(stream.0)),
        }
    }
}
