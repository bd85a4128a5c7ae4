//! Rest: a peer is late only if it owes an answer.
//!
//! A node that rests sends a peer no regular heartbeats. It *asks* with one when it has waited for the peer for a while,
//! when it has news, and as a keepalive. The suspicion time runs from the beginning of the wait.
//!
//! A keepalive every 20 seconds keeps NAT mappings open. If a link fails after a silence and soon returns, its mapping
//! probably expired early, so the node halves that interval, down to four seconds.

use super::Mesh;
use super::peer::{Peer, Rest};
use crate::base::id::Incarnation;
use crate::base::time::Instant;

impl Peer {
    /// Whether it gets heartbeats only when there is a reason.
    pub(super) fn may_rest(&self) -> bool {
        self.is_restful && self.is_in_touch()
    }

    /// Since when it has owed an answer, or `None` while it rests.
    pub(super) fn alert_since(&self) -> Option<Instant> {
        let Rest { awaited_since, asked_since, missed_since, .. } = self.rest;
        match self.may_rest() {
            true => [awaited_since, asked_since, missed_since].into_iter().flatten().min(),
            false => Some(self.wanted_at),
        }
    }

    /// When the next question is due for a peer that may rest.
    pub(super) fn question_at(&self) -> Instant {
        let pace = self.timing.pace();
        let Rest { awaited_since, asked_since, asked_at, testing_until, keepalive_at, .. } = self.rest;
        let again = asked_at + pace;
        if let Some(at) = self.flood.at().filter(|_| self.takes_links()) {
            return at.min(again);
        }
        // An unconfirmed round trip may stem from a pause, and would stretch the timers until the next keepalive.
        let is_unsure = self.link.is_slow() || !self.is_measured && self.timing.is_stretched();
        if asked_since.is_some() || self.has_news() || is_unsure || again < testing_until {
            return again;
        }
        awaited_since.map_or(keepalive_at, |since| again.max(since + pace))
    }

    /// Asks it at once.
    pub(super) fn wake(&mut self, now: Instant) {
        if self.may_rest() {
            self.rest.asked_since.get_or_insert(now);
        }
    }

    /// Asks it at once, because another node has missed it for as long as a link may be silent.
    ///
    /// That counts for the suspicion time. It does not count for the link, which that node may need as its way around.
    pub(super) fn wake_missed(&mut self, now: Instant) {
        // A question that has only just left must not postpone the suspicion.
        if self.may_rest() && self.rest.missed_since.is_none() {
            let missed_for = self.timing.silence();
            let since = now.as_micros().saturating_sub(missed_for.as_micros() as u64);
            self.rest.missed_since = Some(Instant::from_micros(since));
            self.wake(now);
        }
    }

    /// Ends the questions once the last ones are answered, and the direct link has either worked or gone down.
    pub(super) fn note_proof(&mut self, now: Instant, is_lower: bool) {
        let is_answered = |since| self.mutual_at >= since && self.link.is_settled_since(since);
        if self.rest.asked_since.is_none_or(is_answered) {
            self.rest.asked_since = None;
            self.rest.missed_since = None;
            self.rest.keepalive_at = self.rest.keepalive.next_after(now, is_lower);
        }
    }

    /// Takes the link from it down. If a question after silence has shown that, a router may have forgotten the link.
    pub(super) fn lose_link(&mut self, now: Instant) {
        if self.may_rest()
            && let Some(asked_since) = self.rest.asked_since
            && let Some(heard_at) = self.link.heard_at()
        {
            self.rest.keepalive.handle_loss(now, asked_since.since(heard_at));
        }
        self.note_outage(now);
        self.link.go_down();
    }
}

impl Mesh {
    /// Lets peers rest that can. Call this before the first datagram.
    pub fn rest_when_idle(&mut self) {
        self.timing.rests = true;
        for peer in self.peers.values_mut() {
            peer.timing.rests = true;
        }
    }

    /// Whether this node lets peers rest.
    pub fn rests(&self) -> bool {
        self.timing.rests
    }

    /// Whether this node and a peer both rest.
    pub fn rests_with(&self, node: Incarnation) -> bool {
        self.rests() && self.peers.get(&node).is_some_and(|peer| peer.rests)
    }

    /// Notes that a peer sends no regular heartbeats.
    pub fn handle_rests(&mut self, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.rests = true;
        }
    }

    /// Sets whether a group or conversation waits for this peer.
    pub fn set_awaited(&mut self, now: Instant, node: Incarnation, is_awaited: bool) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.rest.awaited_since = is_awaited.then(|| peer.rest.awaited_since.unwrap_or(now));
        }
    }

    /// Sends a resting peer heartbeats for a while, because messages to it get lost. A few lucky answers would hide that.
    pub fn handle_losses(&mut self, now: Instant, node: Incarnation) {
        // With long round trips, losses are the sign of a full queue.
        if let Some(peer) = self.peers.get_mut(&node)
            && peer.is_direct()
            && !peer.timing.is_stretched()
        {
            peer.test_link(now);
        }
    }

    /// Asks the relay to a resting peer whose answer is late. Nothing else would show in time that the relay is gone.
    pub(super) fn check_relay(&mut self, now: Instant, node: Incarnation) {
        let Some(peer) = self.peers.get(&node).filter(|peer| peer.may_rest()) else { return };
        let Some(relay) = peer.relay else { return };
        let usual = peer.timing.trip() + peer.timing.pace() * 2;
        let is_late = peer.late_at(usual).is_some_and(|at| at <= now);
        if is_late && let Some(relay) = self.peers.get_mut(&relay) {
            relay.wake(now);
        }
    }

    /// Asks all resting peers, because links may have changed unnoticed.
    pub fn wake_all(&mut self, now: Instant) {
        for peer in self.peers.values_mut() {
            peer.wake(now);
        }
    }

    /// Asks a resting peer for its state in all groups.
    pub fn ask_for_groups(&mut self, now: Instant, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node).filter(|peer| peer.may_rest()) {
            peer.wake(now);
            peer.needs_groups = true;
        }
    }

    /// Whether a resting peer has not answered that yet.
    pub fn is_asking(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.may_rest() && peer.needs_groups)
    }

    /// Whether an answer is so late that the peer may have forgotten its session. `None` unless it may rest.
    #[inline]
    pub fn is_overdue(&self, now: Instant, node: Incarnation) -> Option<bool> {
        if !self.rests() {
            return None;
        }
        let peer =
            self.peers.get(&node).filter(|peer| peer.may_rest() || self.rests_with(node) && !peer.wanted)?;
        let limit = peer.timing.longest_trip();
        Some(peer.wanted && peer.unproven_since().is_some_and(|since| now.since(since) >= limit))
    }
}
