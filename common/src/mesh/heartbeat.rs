//! When a heartbeat leaves, and what travels with it.
//!
//! A new peer gets everything with each heartbeat. Once it has sent a [`Brief`], it gets news until it has echoed a
//! heartbeat that carried them, and all else only if it asks, or now and then.

use std::net::SocketAddr;
use std::time::Duration;

use super::link::is_news;

use super::thresholds::{ANSWERS_MAX, ECHO_WITHIN, REFRESH_EVERY, RESTING_DELAY, RESTING_REFRESH};
use super::{Carriers, Mesh, Peer, Sent};
use crate::base::id::Incarnation;
use crate::base::time::Instant;
use crate::wire::mesh::{Brief, Echo, Hello, LinkReport};

/// A heartbeat that is about to leave.
#[derive(Clone, Copy, Debug)]
pub struct Heartbeat {
    /// The heartbeat itself.
    pub hello: Hello,
    /// The report that goes before it, if there is anything to report.
    pub report: Option<LinkReport>,
    /// What it asks for.
    pub brief: Brief,
    /// Whether this node's buffer and card go with it.
    pub has_profile: bool,
    /// Whether this node's state in the groups goes with it.
    pub has_groups: bool,
}

/// The kind of heartbeats that a peer gets.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Beats {
    /// Regular ones with everything. Its first brief one leads to one of the others, for good.
    #[default]
    Whole,
    /// Regular ones with news.
    Brief,
    /// Brief ones, and only for a reason, because this node rests.
    OnDemand,
}

/// The heartbeats to and from one peer.
#[derive(Clone, Debug, Default)]
pub(super) struct Heartbeats {
    pub(super) beats: Beats,
    /// When the next regular one is due.
    pub(super) due_at: Instant,
    /// When one next repeats everything.
    refresh_at: Instant,
    /// `Some` while the peer may lack this node's buffer or card.
    pub(super) profile: Option<Carriers>,
    /// The number of the peer's newest heartbeat, and when that arrived.
    pub(super) newest: Option<(u64, Instant)>,
    /// What its last heartbeat has asked for.
    asked: Brief,
    /// Whether it has requested a heartbeat at once.
    owes_answer: bool,
    /// Number of heartbeats answered at once since the last proof.
    pub(super) answers: u32,
    /// When the first of those answers left.
    answered_at: Instant,
}

impl Heartbeats {
    pub(super) fn are_brief(&self) -> bool {
        self.beats != Beats::Whole
    }

    /// Since when answers have left that no proof has followed.
    pub(super) fn unechoed_since(&self) -> Option<Instant> {
        (self.answers > 0).then_some(self.answered_at)
    }

    /// Returns the echo of the newest heartbeat.
    pub(super) fn echo(&self, now: Instant) -> Option<Echo> {
        let (number, at) = self.newest?;
        Some(Echo { number, held_us: u32::try_from(now.since(at).as_micros()).unwrap_or(u32::MAX) })
    }
}

impl Peer {
    /// Whether no heartbeat has overtaken the one with this number.
    pub(super) fn is_newest(&self, now: Instant, number: u64) -> bool {
        is_news(self.heartbeats.newest, now, self.timing.pace(), number)
    }

    /// Notes the number of a heartbeat, and what it asks for.
    pub(super) fn note_hello(&mut self, now: Instant, hello: &Hello) {
        if self.is_newest(now, hello.number) {
            self.heartbeats.newest = Some((hello.number, now));
        }
        self.heartbeats.owes_answer |= hello.probe;
        // A brief heartbeat replaces this with its next frame.
        self.heartbeats.asked = Brief { groups: true, profile: true };
    }

    /// Stops repeating the news that the heartbeat with this number has carried, since it has an echo.
    pub(super) fn confirm_news(&mut self, number: u64) {
        self.sent.handle_echo(number);
        if self.sent.newest() - number < Carriers::REMEMBERED {
            self.flood.handle_echo(number);
            self.heartbeats.profile.take_if(|carriers| carriers.contains(number));
        }
    }

    /// Whether it lacks something that no regular heartbeat would bring.
    pub(super) fn has_news(&self) -> bool {
        self.heartbeats.profile.is_some() || self.takes_links() && self.flood.is_due()
    }

    /// When a heartbeat is due. A peer that does not answer only gets probes, and an unwanted one only gets answers.
    pub(super) fn hello_due(&self) -> Option<Instant> {
        let Heartbeats { owes_answer, answers, due_at, .. } = self.heartbeats;
        match (self.may_rest(), owes_answer) {
            (_, true) if answers < ANSWERS_MAX => Some(Instant::ZERO),
            (true, true) => Some(due_at.min(self.question_at())),
            (true, false) => Some(self.question_at()),
            (false, _) if owes_answer || self.contact.is_connected() => Some(due_at),
            (false, _) => None,
        }
    }

    /// Whether the next heartbeat requests an answer at once.
    fn needs_answer(&self, now: Instant) -> bool {
        if self.may_rest() {
            return self.question_at() <= now;
        }
        if self.profile.rests && self.contact.is_connected() {
            return true;
        }
        // The newest proof is as old as a round trip. On a slow line, that age alone is no reason to request another one.
        let pace = self.timing.pace();
        let usual_age = self.round_trip.rtt.map_or(Duration::ZERO, |rtt| rtt.timeout() + pace);
        !self.contact.is_mutual(now, usual_age.max(pace * ECHO_WITHIN))
    }

    /// Returns the next regular heartbeat.
    pub(super) fn hello(&mut self, now: Instant, probe: bool) -> Hello {
        self.heartbeats.due_at = now + self.timing.usual_pace;
        if self.heartbeats.answers == 0 {
            self.heartbeats.answered_at = now;
        }
        self.heartbeats.answers += u32::from(self.heartbeats.owes_answer);
        self.heartbeats.owes_answer = false;
        self.probing.has_beaten = true;
        let is_direct = self.is_direct();
        if is_direct {
            self.reports.begin_round();
        }
        self.next_hello(Sent { at: now, is_direct }, probe)
    }

    pub(super) fn next_hello(&mut self, sent: Sent, probe: bool) -> Hello {
        Hello { number: self.next_number(sent), at: sent.at, echo: self.heartbeats.echo(sent.at), probe }
    }

    pub(super) fn next_number(&mut self, sent: Sent) -> u64 {
        let number = self.sent.push(sent);
        self.flood.carriers.set(number, false);
        if let Some(carriers) = &mut self.heartbeats.profile {
            carriers.set(number, false);
        }
        number
    }
}

impl Mesh {
    /// Whether a heartbeat is due for this peer. With `may_ride`, one that is half due counts, since a datagram leaves anyway.
    pub fn is_heartbeat_due(&self, now: Instant, node: Incarnation, may_ride: bool) -> bool {
        // A datagram with a heartbeat would get no copy.
        let may_ride = may_ride && !self.copies_to(now, node);
        self.peers.get(&node).is_some_and(|peer| self.needs_heartbeat(now, peer, may_ride))
    }

    /// Returns where datagrams for this peer go, unless a heartbeat would ride on them.
    pub(crate) fn plain_hop(&self, now: Instant, node: Incarnation) -> Option<SocketAddr> {
        self.next_hop_to(self.peers.get(&node).filter(|peer| !self.needs_heartbeat(now, peer, true))?)
    }

    #[inline]
    fn needs_heartbeat(&self, now: Instant, peer: &Peer, may_ride: bool) -> bool {
        let is_early = may_ride && peer.heartbeats.are_brief() && !peer.may_rest();
        let early = if is_early { self.timing.usual_pace / 2 } else { Duration::ZERO };
        peer.hello_due().is_some_and(|due| due <= now + early)
    }

    /// Returns the next heartbeat for this peer.
    pub fn heartbeat(&mut self, now: Instant, node: Incarnation) -> Option<Heartbeat> {
        self.check_relay(now, node);
        let peer = self.peers.get_mut(&node)?;
        let probe = peer.needs_answer(now);
        if probe && peer.may_rest() {
            peer.wake(now);
            peer.rest.asked_at = now;
        }
        let hello = peer.hello(now, probe);
        let is_whole = !peer.heartbeats.are_brief() || peer.heartbeats.refresh_at <= now;
        if is_whole {
            let is_resting = peer.may_rest() && peer.profile.rests;
            let refresh_after = if is_resting { RESTING_REFRESH } else { peer.timing.pace() * REFRESH_EVERY };
            peer.heartbeats.refresh_at = now + refresh_after;
            if peer.takes_links() && peer.contact.is_connected() {
                peer.flood.heartbeat(&self.links, node);
            }
        }
        let groups = peer.request_groups(now, &hello);
        if let Some(carriers) = &mut peer.heartbeats.profile {
            carriers.set(hello.number, true);
        }
        let asked = std::mem::take(&mut peer.heartbeats.asked);
        Some(Heartbeat {
            hello,
            report: peer.report_with_heartbeat(now),
            brief: Brief { groups, profile: peer.profile.buffer.is_none() },
            has_profile: is_whole || asked.profile || peer.heartbeats.profile.is_some(),
            has_groups: is_whole || asked.groups || groups,
        })
    }

    /// Handles what the last heartbeat of a peer asks for. Returns whether it is the first one that is brief.
    pub fn handle_brief(&mut self, node: Incarnation, brief: Brief) -> bool {
        let Some(peer) = self.peers.get_mut(&node) else { return false };
        let is_first = !peer.heartbeats.are_brief();
        peer.heartbeats.asked = brief;
        peer.heartbeats.beats = if self.timing.rests { Beats::OnDemand } else { Beats::Brief };
        is_first
    }

    /// Sends all wanted peers this node's buffer and card, which have changed.
    pub fn renew_profile(&mut self) {
        for peer in self.peers.values_mut().filter(|peer| peer.contact.is_wanted) {
            peer.heartbeats.profile = Some(Carriers::default());
        }
    }

    /// Returns how long confirmations for this peer may wait for a datagram to ride on. `None` if it needs them soon.
    pub fn confirmation_delay(&self, node: Incarnation) -> Option<Duration> {
        match self.peers.get(&node)?.heartbeats.beats {
            Beats::Whole => None,
            Beats::Brief => Some(self.timing.usual_pace),
            Beats::OnDemand => Some(RESTING_DELAY),
        }
    }
}
