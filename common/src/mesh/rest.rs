//! Rest: a peer is late only if it owes an answer.
//!
//! A node that rests sends a peer no regular heartbeats. It *asks* with one when it has waited for the peer for a while,
//! when it has news, and as a keepalive. The suspicion time runs from the beginning of the wait.
//!
//! The peer's own questions replace the keepalive, but only while they echo the answers. Otherwise they show just one direction.

use std::time::Duration;

use super::thresholds::{
    ASK_EVERY, DEAD_AFTER, KEEPALIVE, KEEPALIVE_MIN, REOPENS_WITHIN, SHORTENED_FOR, TEST_PAUSE, TESTED_FOR,
};
use super::{Beats, Mesh, Peer, Trust};
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::Hello;

/// What a resting node expects of one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Rest {
    /// Since when this node has waited for the peer without a break.
    pub(super) awaited_since: Option<Instant>,
    /// Since when a question has been without an answer, and when the last one left.
    pub(super) asked_since: Option<Instant>,
    pub(super) asked_at: Instant,
    /// Since when another node has missed the peer, if that has caused the question.
    missed_since: Option<Instant>,
    /// Until when to ask even if the peer answers, so that a link can prove itself.
    pub(super) testing_until: Instant,
    /// Whether to ask for its state in the groups although nothing waits, and when that was asked for last.
    needs_groups: bool,
    groups_at: Instant,
    pub(super) keepalive: Keepalive,
    keepalive_at: Instant,
}

impl Peer {
    /// Whether it gets heartbeats only when there is a reason.
    pub(super) fn may_rest(&self) -> bool {
        self.heartbeats.beats == Beats::OnDemand && self.contact.is_connected()
    }

    /// Since when it has owed an answer, or `None` while it rests.
    pub(super) fn alert_since(&self) -> Option<Instant> {
        let Rest { awaited_since, asked_since, missed_since, .. } = self.rest;
        match self.may_rest() {
            true => [awaited_since, asked_since, missed_since].into_iter().flatten().min(),
            false => Some(self.contact.wanted_at),
        }
    }

    /// When the next question is due for a peer that may rest.
    pub(super) fn question_at(&self) -> Instant {
        let pace = self.timing.pace();
        let Rest { awaited_since, asked_since, asked_at, testing_until, keepalive_at, .. } = self.rest;
        let again = asked_at + pace;
        if let Some(at) = self.flood.at
            && self.takes_links()
        {
            return at.min(again);
        }
        // An unconfirmed round trip may stem from a pause, and would stretch the timers until the next keepalive.
        let is_unsure =
            self.link.is_rare() || self.round_trip.trust != Trust::Confirmed && self.timing.is_stretched();
        if asked_since.is_some() || self.has_news() || is_unsure || again < testing_until {
            return again;
        }
        awaited_since.map_or(keepalive_at, |since| again.max(since + pace))
    }

    /// Returns whether this heartbeat asks for its state in the groups, and notes that.
    pub(super) fn request_groups(&mut self, now: Instant, hello: &Hello) -> bool {
        let is_time = self.rest.groups_at + self.timing.pace() * ASK_EVERY <= now;
        let may_ask = !self.may_rest() || hello.probe && is_time;
        let is_asked = self.rest.needs_groups || self.rest.awaited_since.is_some() && may_ask;
        if is_asked {
            self.rest.groups_at = now;
        }
        is_asked
    }

    /// Handles the echo of a heartbeat that left at this time, which may answer that question.
    pub(super) fn confirm_groups(&mut self, sent_at: Instant) {
        if self.rest.asked_since.is_some_and(|since| sent_at >= since.max(self.rest.groups_at)) {
            self.rest.needs_groups = false;
        }
    }

    /// Keeps heartbeats and pings going for a while, so that the direct link can come up.
    pub(super) fn test_link(&mut self, now: Instant) {
        let pace = self.timing.pace();
        let is_first = self.rest.testing_until == Instant::ZERO;
        if is_first || now.since(self.rest.testing_until) > pace * TEST_PAUSE {
            self.rest.testing_until = now + pace * TESTED_FOR;
        }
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

    /// Asks it at once if it keeps asking, and has echoed none of the answers for as long as it takes to doubt a peer.
    ///
    /// The answers get lost then. Only a question of this node makes it doubt their route, and try another one.
    pub(super) fn handle_question(&mut self, now: Instant) {
        let limit = self.timing.doubt_after(self.routing.hops);
        if self.heartbeats.unechoed_since().is_some_and(|since| now.since(since) >= limit) {
            self.wake(now);
        }
    }

    /// Ends the questions and postpones the keepalive, if the peer has echoed what this node has sent.
    ///
    /// After a question, the direct link must also have either worked or gone down.
    pub(super) fn note_proof(&mut self, now: Instant, is_lower: bool) {
        let is_proven = match self.rest.asked_since {
            Some(since) => self.contact.mutual_at >= since && self.link.is_settled_since(since),
            None => self.heartbeats.unechoed_since().is_none(),
        };
        if is_proven {
            self.rest.asked_since = None;
            self.rest.missed_since = None;
            self.rest.keepalive_at = self.rest.keepalive.next_after(now, is_lower);
        }
    }

    /// When the link from it goes down, unless something arrives.
    pub(super) fn link_expires_at(&self) -> Option<Instant> {
        // A peer that does not rest, and is timely, keeps its suspicion time. It must learn within that of a dead link.
        let is_patient = self.profile.rests || !self.timing.is_timely();
        let silence = if is_patient { self.timing.silence() } else { DEAD_AFTER.of(self.timing.configured) };
        let since = if self.may_rest() { self.rest.asked_since? } else { Instant::ZERO };
        self.link.expires_at(since, silence)
    }

    /// Takes the link from it down. If a question after silence has shown that, a router may have forgotten the link.
    pub(super) fn lose_link(&mut self, now: Instant) {
        if self.may_rest()
            && let Some(asked_since) = self.rest.asked_since
            && let Some(heard_at) = self.link.heard_at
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
        self.rests() && self.peers.get(&node).is_some_and(|peer| peer.profile.rests)
    }

    /// Notes that a peer sends no regular heartbeats.
    pub fn handle_rests(&mut self, node: Incarnation) {
        if let Some(peer) = self.peers.get_mut(&node) {
            peer.profile.rests = true;
        }
    }

    /// Sets whether a group or conversation waits for this peer. Returns whether that has changed.
    pub fn set_awaited(&mut self, now: Instant, node: Incarnation, is_awaited: bool) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        let before = peer.rest.awaited_since;
        peer.rest.awaited_since = is_awaited.then(|| before.unwrap_or(now));
        before.is_some() != is_awaited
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
        let Some(relay) = peer.routing.relay else { return };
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
            peer.rest.needs_groups = true;
        }
    }

    /// Whether a resting peer has not answered that yet.
    pub fn is_asking(&self, node: Incarnation) -> bool {
        self.peers.get(&node).is_some_and(|peer| peer.may_rest() && peer.rest.needs_groups)
    }

    /// Whether an answer is so late that the peer may have forgotten its session. `None` unless it may rest.
    #[inline]
    pub fn is_overdue(&self, now: Instant, node: Incarnation) -> Option<bool> {
        if !self.rests() {
            return None;
        }
        let peer = self.peers.get(&node)?;
        if peer.may_rest() {
            return Some(peer.late_at(peer.timing.longest_trip()).is_some_and(|at| at <= now));
        }
        if peer.profile.rests && !peer.contact.is_wanted { Some(false) } else { None }
    }
}

/// The time between two keepalives to a resting peer, which follows the router between the two.
///
/// A router lets datagrams in only for a while after the last one has gone out. If it forgets early, a question from outside is
/// lost, and the link is down until the node inside sends its own keepalive. This node then asks twice as often as that silence.
#[derive(Clone, Debug, Default)]
pub(super) struct Keepalive {
    /// When the link went down, and the silence before the question that was lost.
    loss: Option<(Instant, Duration)>,
    /// The shorter time, and until when it holds.
    shortened: Option<(Duration, Instant)>,
}

impl Keepalive {
    /// Returns when the next one is due. The node with the higher id waits longer, so that one exchange serves both.
    pub(super) fn next_after(&self, now: Instant, is_lower: bool) -> Instant {
        let interval = match self.shortened {
            Some((interval, until)) if now < until => interval,
            _ => KEEPALIVE,
        };
        if is_lower { now + interval } else { now + interval + interval / 5 }
    }

    /// Notes that the link went down over a question that followed this silence.
    pub(super) fn handle_loss(&mut self, now: Instant, silence: Duration) {
        // A link that breaks while it is in use says nothing about routers.
        if silence > KEEPALIVE_MIN {
            self.loss = Some((now, silence));
        }
    }

    /// Notes that the link is up. Returns the new time between keepalives, if that changes it.
    pub(super) fn handle_return(&mut self, now: Instant) -> Option<Duration> {
        let (lost_at, silence) = self.loss.take()?;
        if now.since(lost_at) > REOPENS_WITHIN {
            return None;
        }
        let interval = (silence / 2).clamp(KEEPALIVE_MIN, KEEPALIVE / 2);
        self.shortened = Some((interval, now + SHORTENED_FOR));
        Some(interval)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the seconds between keepalives, some time after a link was down.
    fn interval(silence: u64, down_for: u64, later: u64) -> u64 {
        let seconds = Duration::from_secs;
        let mut keepalive = Keepalive::default();
        keepalive.handle_loss(Instant::ZERO, seconds(silence));
        keepalive.handle_return(Instant::ZERO + seconds(down_for));
        let now = Instant::ZERO + seconds(down_for + later);
        keepalive.next_after(now, true).since(now).as_secs()
    }

    #[test]
    fn only_a_brief_loss_after_silence_shortens_the_time_and_only_for_a_day() {
        assert_eq!(interval(20, 4, 0), 10);
        assert_eq!(interval(6, 4, 0), 4);
        assert_eq!(interval(1, 4, 0), 20, "the link was in use");
        assert_eq!(interval(20, 60, 0), 20, "the peer was away");
        assert_eq!(interval(20, 4, 25 * 60 * 60), 20);
    }
}
