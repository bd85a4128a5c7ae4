//! A private conversation: a `fifo` group of two fixed members, a speaker and a listener.
//!
//! It works like a group's view, but without membership: no member joins or leaves, and a conversation that fails is
//! over. The speaker opens it with a `JoinRequest` that names the members, and repeats this until the listener
//! acknowledges anything. The view is named by the speaker's member id, which is fresh for each conversation. So a
//! later conversation replaces an earlier one at the listener, and no frame of the earlier one can be mistaken for a
//! new one. Two users who answer each other have two conversations.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use crate::base::id::{GroupId, Incarnation, MemberId, MessageId, Rank, ViewId};
use crate::base::limits::DELIVERIES_MAX;
use crate::base::payloads::Payloads;
use crate::base::time::Instant;
use crate::group::{ActiveView, Counts, Event, Outbox, Received, SendError, Watchdog};
use crate::identity::Member;
use crate::machine::Wakeup;
use crate::membership::View;
use crate::mesh::{Mesh, Rtt};
use crate::order::{Order, Ordered};
use crate::wire::membership::{JoinRefused, JoinRequest, Refusal};
use crate::wire::{Frame, Outgoing, Packer, Section};

/// The first and the longest interval at which the opening `JoinRequest` is repeated.
const OPEN_REPEAT: (Duration, Duration) = (Duration::from_millis(50), Duration::from_millis(400));
/// Number of suspicion times for which the listener may be suspected before the speaker gives up.
const PATIENCE: u32 = 5;
/// Time after which a speaker with nothing more to send ends the conversation.
const SPEAKER_IDLE: Duration = Duration::from_secs(30);
/// Time without a message after which a listener forgets the conversation.
///
/// By then the speaker has long ended it or given up.
const LISTENER_IDLE: Duration = Duration::from_secs(300);

const SPEAKER: Rank = 0;
const LISTENER: Rank = 1;

/// One direction of the private messages between two nodes.
#[derive(Clone, Debug)]
pub(super) struct Conversation {
    section: Section,
    view: View,
    me: Rank,
    live: ActiveView,
    /// Whether the listener has acknowledged anything, and thus knows of the conversation.
    is_acknowledged: bool,
    /// Whether a frame has come since the last heartbeat.
    has_heard: bool,
    open_at: Instant,
    open_wait: Duration,
    outbox: Outbox,
    /// Count and last fragment of each message that was sent and is not confirmed.
    unconfirmed: VecDeque<(u64, u64)>,
    /// Messages that the application has not accepted: each one's count, and its index in the view.
    unaccepted: VecDeque<(u64, u64)>,
    suspected_since: Option<Instant>,
    used_at: Instant,
    /// Whether delivery is paused because too many events wait. The speaker then has to pause too.
    paused: bool,
    over: bool,
    events: VecDeque<Event>,
    /// Ends a conversation that a forged frame has made stand still. The next one counts from the beginning.
    watchdog: Watchdog,
}

impl Conversation {
    /// Returns the id of the conversation from `speaker` to `listener`, the same at both.
    pub(super) fn id(speaker: Incarnation, listener: Incarnation) -> GroupId {
        // Two rounds of a 64-bit mixer (Steele et al., SplitMix, 2014), so that both incarnations affect the result.
        let mix = |mut x: u64| {
            x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            x ^ (x >> 31)
        };
        GroupId(mix(mix(speaker.0).wrapping_add(listener.0)))
    }

    /// Creates a conversation in which this node is the speaker.
    pub(super) fn speak(now: Instant, mesh: &Mesh, me: Member, listener: Member) -> Option<Conversation> {
        Conversation::new(now, mesh, me, listener, SPEAKER)
    }

    /// Creates a conversation in which this node is the listener.
    pub(super) fn listen(now: Instant, mesh: &Mesh, speaker: Member, me: Member) -> Option<Conversation> {
        Conversation::new(now, mesh, speaker, me, LISTENER)
    }

    fn new(now: Instant, mesh: &Mesh, speaker: Member, listener: Member, me: Rank) -> Option<Conversation> {
        let group = Conversation::id(speaker.id.incarnation, listener.id.incarnation);
        let id = ViewId { number: u64::from(speaker.id.join), coordinator: speaker.id };
        let view = View { id, members: vec![speaker, listener] };
        let my_id = view.members.get(me)?.id;
        let peer = view.members.get(1 - me)?.id.incarnation;
        let live = ActiveView::new(now, mesh, group, &view, my_id, Order::Fifo, 0)?;
        Some(Conversation {
            section: Section { group, view: Some(id) },
            view,
            me,
            live,
            is_acknowledged: false,
            has_heard: false,
            open_at: now,
            open_wait: Duration::ZERO,
            outbox: Outbox::default(),
            unconfirmed: VecDeque::new(),
            unaccepted: VecDeque::new(),
            suspected_since: mesh.suspects(peer).then_some(now),
            used_at: now,
            paused: false,
            over: false,
            events: VecDeque::new(),
            watchdog: Watchdog::default(),
        })
    }

    /// Returns the section header for this conversation's frames.
    pub(super) fn section(&self) -> Section {
        self.section
    }

    /// Returns the other member.
    pub(super) fn peer(&self) -> &Member {
        &self.view.members[1 - self.me]
    }

    /// Whether this node is the speaker.
    pub(super) fn is_speaker(&self) -> bool {
        self.me == SPEAKER
    }

    /// Whether the conversation is over. It can be dropped once its events are taken.
    pub(super) fn is_over(&self) -> bool {
        self.over
    }

    /// Returns the time of the last message, or of the beginning.
    pub(super) fn used_at(&self) -> Instant {
        self.used_at
    }

    /// Returns the time of the last message if the conversation may end.
    ///
    /// Returns `None` if it is over already, or if a sent message is not confirmed.
    pub(super) fn idle_since(&self) -> Option<Instant> {
        let settled = !self.has_unconfirmed() && self.unaccepted.is_empty() && !self.paused;
        (settled && !self.over).then_some(self.used_at)
    }

    /// Whether a message that this node sent is not confirmed.
    pub(super) fn has_unconfirmed(&self) -> bool {
        !self.outbox.is_empty() || !self.unconfirmed.is_empty()
    }

    /// Returns how many fragments the unconfirmed messages take at most.
    #[cfg(feature = "io")]
    pub(super) fn backlog(&self) -> usize {
        let multicast = &self.live.multicast;
        let sent = multicast.sent().saturating_sub(multicast.delivered_by_others()) as usize;
        // A message's head and its rest may each begin another fragment.
        let queued = self.outbox.size() / crate::base::limits::FRAGMENT_MAX + 2 * self.outbox.len();
        sent + queued
    }

    /// Sends a message, or queues it while the window is full.
    pub(super) fn send(&mut self, now: Instant, payload: Bytes) -> Result<MessageId, SendError> {
        if self.over || !self.is_speaker() {
            return Err(SendError::NotAMember);
        }
        let count = self.outbox.push(now, Payloads::one(payload))?;
        self.used_at = now;
        self.pump(now);
        Ok(self.message(count))
    }

    /// Handles a frame of this conversation from the other member.
    pub(super) fn handle_frame(&mut self, now: Instant, received: &Received<'_>) {
        match &received.frame {
            Frame::Refuse(refuse) if refuse.reason == Refusal::NotHere => self.close(),
            Frame::Data(_) | Frame::PacketNumber(_) | Frame::Acks(_) | Frame::RepairRequest(_) => {
                self.live.handle_frame(now, received);
                self.has_heard = true;
                self.is_acknowledged |= matches!(received.frame, Frame::Acks(_));
                if matches!(received.frame, Frame::Data(_)) {
                    self.used_at = now;
                }
            }
            _ => {}
        }
        self.confirm();
        self.pump(now);
    }

    /// Handles a change of whether the other member is suspected.
    pub(super) fn suspect(&mut self, now: Instant, suspected: bool) {
        self.live.multicast.suspected(now, 1 - self.me, suspected);
        self.suspected_since = suspected.then_some(self.suspected_since.unwrap_or(now));
    }

    /// Handles the passing of time.
    pub(super) fn advance(&mut self, now: Instant, mesh: &Mesh) {
        self.live.multicast.handle_timeout(now);
        let progress = self.live.progress().filter(|_| self.suspected_since.is_none());
        let is_stuck = self.watchdog.is_stuck(now, progress, mesh.suspect_after());
        if is_stuck || self.end_at(mesh).is_some_and(|wakeup| wakeup.at <= now) {
            self.close();
        }
        self.pump(now);
    }

    /// Sends and delivers all that can be sent and delivered.
    fn pump(&mut self, now: Instant) {
        while let Some(queued) = self.outbox.pop_if(false, |len| self.live.can_send(len)) {
            let count = queued.count;
            self.live.send(now, queued, None);
            self.unconfirmed.push_back((count, self.live.multicast.sent()));
        }
        while self.has_room()
            && let Some(ordered) = self.live.take()
        {
            if ordered.sender == self.me {
                self.live.multicast.delivered(now, ordered.sender, ordered.index);
            } else {
                let id = self.message(ordered.count);
                self.unaccepted.push_back((ordered.count, ordered.index));
                let Ordered { sent_at, payload, .. } = ordered;
                let from = self.peer().name;
                self.events.push_back(Event::Private { from, id, sent_at, payload });
            }
        }
        if self.outbox.is_writable_again() {
            self.events.push_back(Event::PrivateWritable { to: self.peer().name });
        }
    }

    /// Accepts this message and all before it for good, so that the speaker may get the confirmation.
    pub(super) fn accept(&mut self, now: Instant, count: u64, is_awaited: bool) {
        while let Some((_, index)) = self.unaccepted.front().copied().filter(|message| message.0 <= count) {
            self.unaccepted.pop_front();
            self.live.multicast.delivered(now, SPEAKER, index);
            if is_awaited {
                self.live.multicast.acknowledge(now, SPEAKER);
            }
        }
    }

    fn has_room(&mut self) -> bool {
        self.paused = self.events.len() >= DELIVERIES_MAX;
        !self.paused
    }

    /// Confirms to the speaker what the application has accepted by now.
    fn confirm(&mut self) {
        let accepted = self.live.multicast.delivered_by_others();
        while let Some((count, _)) = self.unconfirmed.front().copied().filter(|(_, last)| *last <= accepted) {
            self.unconfirmed.pop_front();
            let id = self.message(count);
            self.events.push_back(Event::Confirmed { to: self.peer().name, id });
        }
    }

    /// Ends the conversation. Messages that are not confirmed by now never will be.
    pub(super) fn close(&mut self) {
        if std::mem::replace(&mut self.over, true) {
            return;
        }
        let counts = self.unconfirmed.drain(..).map(|(count, _)| count);
        let counts: Vec<u64> = counts.chain(self.outbox.clear().map(|(count, _)| count)).collect();
        if !counts.is_empty() {
            let ids = counts.into_iter().map(|count| self.message(count)).collect();
            self.events.push_back(Event::Unconfirmed { to: self.peer().name, ids });
        }
    }

    fn message(&self, count: u64) -> MessageId {
        let MemberId { incarnation, join } = self.view.id.coordinator;
        MessageId { sender: MemberId { incarnation, join }, count }
    }

    /// Whether there is an event for the application.
    pub(super) fn has_event(&self) -> bool {
        !self.events.is_empty()
    }

    /// Returns the next event for the application.
    pub(super) fn poll_event(&mut self) -> Option<Event> {
        self.events.pop_front()
    }

    /// Prepares the acknowledgements that go out with a heartbeat to the other member.
    ///
    /// The speaker sends them until all is confirmed, and the listener answers. So an idle conversation is silent.
    pub(super) fn heartbeat(&mut self, rtt: Option<Rtt>) {
        let has_heard = std::mem::take(&mut self.has_heard);
        if self.has_unconfirmed() || (has_heard && !self.is_speaker()) {
            self.live.set_rtt(1 - self.me, rtt);
            self.live.heartbeat(1 - self.me);
        }
    }

    /// Writes what is due. Returns true if more is due than fitted.
    #[must_use]
    pub(super) fn write(&mut self, now: Instant, round_trip: Duration, packer: &mut Packer) -> bool {
        if self.is_opening() && self.open_at <= now {
            let member = self.view.members[SPEAKER].clone();
            if !packer.push_in(self.section, &Frame::Join(Box::new(JoinRequest { member }))) {
                return true;
            }
            self.open_wait = (self.open_wait * 2).clamp(OPEN_REPEAT.0, OPEN_REPEAT.1);
            self.open_at = now + self.open_wait.max(round_trip);
        }
        self.live.write(&mut Outgoing { now, to: 1 - self.me, section: self.section, packer })
    }

    /// Writes the last acknowledgements and the end of the conversation. Returns false if not all fits.
    #[must_use]
    pub(super) fn write_end(&mut self, now: Instant, packer: &mut Packer) -> bool {
        if !self.is_speaker()
            && self.live.write(&mut Outgoing { now, to: SPEAKER, section: self.section, packer })
        {
            return false;
        }
        let refuse = JoinRefused { member: self.peer().id, reason: Refusal::NotHere };
        packer.push_in(self.section, &Frame::Refuse(refuse))
    }

    /// Discards what is due while the other node has no known path. It will be repeated.
    pub(super) fn discard(&mut self, now: Instant, packer: impl Fn() -> Packer) {
        if self.is_opening() && self.open_at <= now {
            self.open_at = now + OPEN_REPEAT.0;
        }
        self.live.discard(now, 1 - self.me, self.section, packer);
    }

    fn is_opening(&self) -> bool {
        self.is_speaker() && !self.is_acknowledged && !self.over && self.suspected_since.is_none()
    }

    /// Returns when the conversation ends if nothing happens until then.
    fn end_at(&self, mesh: &Mesh) -> Option<Wakeup> {
        if self.over {
            return None;
        }
        let idle = if self.is_speaker() { SPEAKER_IDLE } else { LISTENER_IDLE };
        match self.suspected_since {
            Some(since) if self.has_unconfirmed() => {
                // Another peer's slow link is no reason to wait longer for this one.
                let suspect_after = mesh.suspect_after_of(self.peer().id.incarnation);
                // A stretched suspicion time lasts ten round trips already, and five of them would be minutes.
                let patience = suspect_after.max(mesh.configured() * PATIENCE);
                Some(Wakeup { at: since + patience, reason: "conversation: no answer" })
            }
            _ if self.has_unconfirmed() => None,
            _ => Some(Wakeup { at: self.used_at + idle, reason: "conversation: idle" }),
        }
    }

    /// Returns the next deadline.
    pub(super) fn poll_timeout(&self, mesh: &Mesh) -> Option<Wakeup> {
        if self.over {
            return None;
        }
        let open = self
            .is_opening()
            .then_some(Wakeup { at: self.open_at, reason: "conversation: repeat the opening" });
        let resume = (self.paused && self.events.len() < DELIVERIES_MAX / 2)
            .then_some(Wakeup { at: self.used_at, reason: "conversation: continue deliveries" });
        let own = [open, resume, self.end_at(mesh)].into_iter().fold(None, Wakeup::earliest);
        Wakeup::earliest(own, self.live.poll_timeout())
    }

    /// Returns the counters since the conversation began.
    pub(super) fn counts(&self) -> Counts {
        self.live.counts()
    }
}
