//! A few bytes that the application tells all peers about itself. Heartbeats repeat them until they have arrived.

use std::collections::BTreeSet;

use bytes::Bytes;

use super::Endpoint;
use crate::base::id::Incarnation;
use crate::base::limits::{LABEL_MAX, PEERS_MAX};
use crate::base::stamp;
use crate::base::time::Instant;
use crate::identity::UserKey;
use crate::wire::application::AppDatagram;
use crate::wire::{Frame, Packer};

/// The change of the time of day, in microseconds, from which a library program shows a new card.
const CLOCK_STEP: u64 = 1_000_000;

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
    /// Returns this node's card, if that tells nothing but its clock.
    pub(super) fn clock(&self) -> Option<&Bytes> {
        self.own.as_ref().filter(|card| stamp::is_clock(card))
    }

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

    /// Shows a card with only the time of day at [`Instant::ZERO`], and lets history pass on when each message was written.
    #[doc(hidden)]
    pub fn show_clock(&mut self, now: Instant, epoch: u64) {
        let shown = self.cards.clock().and_then(|card| stamp::micros(card));
        if shown.is_none_or(|shown| shown.abs_diff(epoch) >= CLOCK_STEP) {
            self.set_card(now, stamp::clock(epoch));
        }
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

    /// Returns the card of a node, unless that one or this one shows only its clock.
    #[doc(hidden)]
    pub fn card(&self, node: Incarnation) -> Option<&Bytes> {
        self.stamp(node).filter(|card| !stamp::is_clock(card) && self.cards.clock().is_none())
    }

    /// Returns any card of a peer, or this node's own.
    #[doc(hidden)]
    pub fn stamp(&self, node: Incarnation) -> Option<&Bytes> {
        if node == self.me { self.cards.own.as_ref() } else { self.mesh.card(node) }
    }

    /// Returns the time of day by a peer's clock, in microseconds since 1970.
    #[doc(hidden)]
    pub fn time_of_day_at(&self, now: Instant, node: Incarnation) -> Option<u64> {
        let epoch = stamp::micros(self.mesh.card(node)?)?;
        epoch.checked_add(now.as_micros())?.checked_add_signed(self.mesh.clock(now, node)?.ahead_us)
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
        if is_wanted && self.mesh.set_card(node, card) && self.card(node).is_some() {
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
