//! The sessions with one peer: the one in use, the one before, and the next.
//!
//! The initiator uses a new session as soon as the answer arrives. The responder waits for the first datagram in it,
//! which proves that the handshake was no repetition. Until then it uses the session before.

use std::net::SocketAddr;
use std::time::Duration;

use arrayvec::ArrayVec;

use super::OpenError;
use super::handshake::{Answer, Initiation, SessionKeys};
use super::origin::PeerOrigin;
use super::session::PeerSession;
use crate::base::limits::ADDRESSES_MAX;
use crate::base::time::Instant;
use crate::base::version::Capabilities;
use crate::identity::Certificate;

/// Age at which the initiator replaces a session, so that stolen keys open little.
const RENEW_AFTER: Duration = Duration::from_secs(120);
/// The same for the responder, in case the initiator does not.
const RENEW_LATE: Duration = Duration::from_secs(150);
/// Time without an answer after which the peer may have forgotten the session.
const SILENCE: Duration = Duration::from_millis(1_500);
/// How long a former session stays readable after its end, and after its last datagram.
const FORMER_KEPT: Duration = Duration::from_secs(10);
/// Shortest interval between two questions to one address.
const SEEK_EVERY: Duration = Duration::from_millis(20);
/// First wait for an answer before a handshake begins again. It doubles each time, for slow lines.
const PATIENCE: Duration = Duration::from_millis(100);
/// Longest such wait.
const PATIENCE_MAX: Duration = Duration::from_secs(3);
/// Longest wait for an answer on a line whose round trips are even longer.
const SLOW_PATIENCE_MAX: Duration = Duration::from_secs(30);

/// The sessions that this node shares with one peer.
#[derive(Clone, Debug)]
pub(super) struct PeerSessions {
    current: Option<PeerSession>,
    former: Option<PeerSession>,
    /// A session that the peer began and has not used yet.
    next: Option<PeerSession>,
    attempt: Option<HandshakeAttempt>,
    patience: Duration,
    /// The highest number of an offer from the peer.
    pub(super) newest_offer: Option<u64>,
    /// The user behind the peer. It stays the same for all sessions.
    pub(super) certificate: Option<Certificate>,
    /// The capabilities that the peer announced with its certificate.
    pub(super) capabilities: Capabilities,
    /// The place from which the peer proved its certificate, or is about to.
    pub(super) origin: Option<PeerOrigin>,
    /// The address that the peer's last direct datagram came from.
    pub(super) address: Option<SocketAddr>,
    /// Since when datagrams to the peer have had no answer.
    pub(super) unanswered_since: Option<Instant>,
    /// Addresses that were asked for the peer's key, and when.
    asked: ArrayVec<(SocketAddr, Instant), { ADDRESSES_MAX + 1 }>,
    /// When this entry was last of use.
    pub(super) used_at: Instant,
}

#[derive(Clone, Debug)]
struct HandshakeAttempt {
    initiation: Initiation,
    began_at: Instant,
    /// When to ask for the peer's key again.
    until: Instant,
    /// The round trip of the last such question.
    round_trip: Duration,
}

impl PeerSessions {
    pub(super) fn new(now: Instant) -> PeerSessions {
        PeerSessions {
            current: None,
            former: None,
            next: None,
            attempt: None,
            patience: PATIENCE,
            newest_offer: None,
            certificate: None,
            capabilities: Capabilities::NONE,
            origin: None,
            address: None,
            unanswered_since: None,
            asked: ArrayVec::new(),
            used_at: now,
        }
    }

    /// Whether datagrams can be sealed for the peer.
    pub(super) fn is_open(&self) -> bool {
        self.current.is_some()
    }

    /// Seals a datagram in the current session. Its last bytes are room for the tag.
    pub(super) fn seal(&mut self, now: Instant, datagram: &mut [u8]) -> Option<()> {
        self.current.as_mut()?.seal(datagram)?;
        self.unanswered_since.get_or_insert(now);
        Some(())
    }

    /// Decrypts a datagram that was just sealed for the peer, in place. Returns the length of its frames.
    pub(super) fn reveal(&self, datagram: &mut [u8]) -> Option<usize> {
        self.current.as_ref()?.reveal(datagram)
    }

    /// Opens a datagram of any session that is still readable.
    pub(super) fn open<'a>(
        &mut self,
        now: Instant,
        (session, counter): (u32, u64),
        datagram: &'a mut [u8],
    ) -> Result<&'a mut [u8], OpenError> {
        if self.former.as_ref().is_some_and(|former| now.since(former.heard_at) >= FORMER_KEPT) {
            self.former = None;
        }
        let known = [&mut self.current, &mut self.next, &mut self.former].into_iter().flatten();
        let named = known.into_iter().find(|one| one.is_named(session)).ok_or(OpenError::Unproven)?;
        let frames = named.open(now, counter, datagram)?;
        if self.next.as_ref().is_some_and(|next| next.is_named(session)) {
            self.confirm_next(now);
        }
        (self.unanswered_since, self.used_at) = (None, now);
        Ok(frames)
    }

    /// Uses the session that the peer began, unless a later one is in use already.
    fn confirm_next(&mut self, now: Instant) {
        let Some(next) = self.next.take() else { return };
        match &self.current {
            Some(current) if current.began_at > next.began_at => self.former = Some(next),
            _ => self.use_session(now, next),
        }
    }

    fn use_session(&mut self, now: Instant, session: PeerSession) {
        if let Some(mut former) = self.current.replace(session) {
            former.heard_at = now;
            self.former = Some(former);
        }
    }

    /// Whether a new session is due, because there is none, or the keys are old, or the peer does not answer.
    pub(super) fn needs_session(&self, now: Instant) -> bool {
        let Some(current) = &self.current else {
            return self.next.as_ref().is_none_or(|next| now.since(next.began_at) >= PATIENCE);
        };
        let limit = if current.is_initiator { RENEW_AFTER } else { RENEW_LATE };
        let is_silent = self.unanswered_since.is_some_and(|since| now.since(since) >= SILENCE);
        // Even a silent session gets some time. On a slow route, each would otherwise be gone before its first datagram arrives.
        now.since(current.began_at) >= if is_silent { SILENCE } else { limit }
    }

    /// Whether to ask this address for the peer's key now. Notes that it is asked.
    pub(super) fn may_ask(&mut self, now: Instant, address: SocketAddr) -> bool {
        if let Some((_, at)) = self.asked.iter_mut().find(|(asked, _)| *asked == address) {
            let may = now.since(*at) >= SEEK_EVERY;
            *at = if may { now } else { *at };
            return may;
        }
        if self.asked.is_full() {
            self.asked.remove(0);
        }
        self.asked.push((address, now));
        true
    }

    /// Whether an attempt of this node is too young for another question.
    pub(super) fn is_trying(&self, now: Instant) -> bool {
        self.attempt.as_ref().is_some_and(|attempt| now < attempt.until)
    }

    /// Whether the answer to an attempt of this node may still come.
    pub(super) fn expects_answer(&self, now: Instant) -> bool {
        let is_under_way = |attempt: &HandshakeAttempt| {
            now.since(attempt.began_at) < SLOW_PATIENCE_MAX.min(attempt.round_trip * 2)
        };
        self.is_trying(now) || self.attempt.as_ref().is_some_and(is_under_way)
    }

    /// Notes the round trip of a question.
    pub(super) fn note_round_trip(&mut self, round_trip: Duration) {
        if let Some(attempt) = &mut self.attempt {
            attempt.round_trip = round_trip;
        }
    }

    /// Notes an attempt of this node to open a session.
    ///
    /// The answer takes a round trip at least. With less patience, a slow line would never open a session. But the measured
    /// time can be far longer than the next one: a node that slept answers what has waited for it. So questions go on after
    /// a few seconds, and measure it again.
    pub(super) fn begin(&mut self, now: Instant, initiation: Initiation, round_trip: Duration) {
        let until = now + self.patience.max(round_trip * 2).min(PATIENCE_MAX);
        self.attempt = Some(HandshakeAttempt { initiation, began_at: now, until, round_trip });
        self.patience = (self.patience * 2).min(PATIENCE_MAX);
        self.used_at = now;
    }

    /// Reads the answer to the attempt with this number.
    pub(super) fn read_answer(&mut self, session: u32, message: &[u8]) -> Option<(Answer, SessionKeys)> {
        let attempt = self.attempt.as_mut().filter(|attempt| attempt.initiation.session() == session)?;
        attempt.initiation.finish(message)
    }

    /// Handles that answer. Returns whether it opened the session.
    pub(super) fn handle_answer(
        &mut self,
        now: Instant,
        session: u32,
        answer: Answer,
        keys: SessionKeys,
    ) -> bool {
        if *self.certificate.get_or_insert(answer.certificate) != answer.certificate {
            return false;
        }
        self.capabilities = answer.capabilities;
        (self.attempt, self.patience, self.unanswered_since) = (None, PATIENCE, None);
        self.use_session(now, PeerSession::new(now, (session, answer.session), keys, true));
        true
    }

    /// Notes a session that the peer has begun. This node's own attempt is over.
    pub(super) fn expect(&mut self, now: Instant, next: PeerSession) {
        self.next = Some(next);
        self.attempt = None;
        self.used_at = now;
    }
}
