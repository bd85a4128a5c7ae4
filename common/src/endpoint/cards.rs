//! A few bytes that the application tells all peers about itself. Heartbeats repeat them until they have arrived.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::Endpoint;
use crate::base::id::Incarnation;
use crate::base::limits::{LABEL_MAX, PEERS_MAX};
use crate::base::time::Instant;
use crate::identity::UserKey;
use crate::wire::application::AppDatagram;
use crate::wire::{Frame, Packer};

/// This node's card, and the changes that are not passed on yet. The mesh has the cards of the peers.
#[derive(Clone, Debug, Default)]
pub(super) struct Cards {
    own: Option<Bytes>,
    /// The peers that get this node's new card before their next heartbeat.
    due: BTreeSet<Incarnation>,
    /// The peers whose new cards the application has not noticed.
    news: BTreeSet<Incarnation>,
    /// The users whose nodes' cards are wanted without a group or a conversation: this node's own, and others.
    user: Option<UserKey>,
    others: BTreeSet<UserKey>,
}

impl Cards {
    pub(super) fn watched(&self) -> impl Iterator<Item = UserKey> {
        self.user.iter().chain(&self.others).copied()
    }

    pub(super) fn watches(&self, user: UserKey) -> bool {
        self.user == Some(user) || self.others.contains(&user)
    }
}

impl Endpoint {
    /// Shows all peers these bytes, at most [`LABEL_MAX`]. A new card precedes later messages, unless it is lost.
    #[doc(hidden)]
    pub fn set_card(&mut self, now: Instant, card: Bytes) {
        self.cards.own = Some(card);
        self.mesh.renew_profile();
        self.cards.due = self.groups.values().flat_map(|group| group.peers()).collect();
        self.schedule.handle_command(now);
    }

    /// Exchanges heartbeats, and so cards, with the other nodes of this user for as long as they are peers.
    #[doc(hidden)]
    pub fn watch_own_nodes(&mut self, now: Instant, user: UserKey) {
        self.cards.user = Some(user);
        self.want_nodes_of(now, user);
    }

    /// Does the same for the nodes of these users, and no longer for those of the last call.
    #[doc(hidden)]
    pub fn watch_users(&mut self, now: Instant, users: BTreeSet<UserKey>) {
        for &user in &users {
            self.want_nodes_of(now, user);
        }
        self.cards.quietly().others = users;
    }

    fn want_nodes_of(&mut self, now: Instant, user: UserKey) {
        for node in self.nodes_of(user) {
            if !self.mesh.wants(node.incarnation) {
                self.mesh.want(now, node.incarnation, &node.addresses);
                self.schedule.handle_command(now);
            }
        }
    }

    /// Returns the card of a peer, or this node's own.
    #[doc(hidden)]
    pub fn card(&self, node: Incarnation) -> Option<&Bytes> {
        if node == self.me { self.cards.own.as_ref() } else { self.mesh.card(node) }
    }

    /// Returns a peer whose card has arrived or changed.
    #[doc(hidden)]
    pub fn poll_card(&mut self) -> Option<Incarnation> {
        self.cards.quietly().news.pop_first()
    }

    pub(super) fn handle_card(&mut self, node: Incarnation, card: &[u8]) {
        // An application without a card reads none.
        let is_wanted =
            self.cards.own.is_some() && card.len() <= LABEL_MAX && self.cards.news.len() < PEERS_MAX;
        if is_wanted && self.mesh.set_card(node, card) {
            self.cards.news.insert(node);
        }
    }

    pub(super) fn write_card(&mut self, node: Incarnation, is_repeated: bool, packer: &mut Packer) {
        let cards = &mut *self.cards;
        if let Some(payload) = &cards.own
            && (cards.due.remove(&node) || is_repeated)
        {
            packer.push(&Frame::Card(AppDatagram { payload }));
        }
    }
}
