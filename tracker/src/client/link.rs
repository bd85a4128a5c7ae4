//! The connection to the tracker.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use crate::protocol::allowance::Allowance;
use crate::protocol::frame_stream::FrameStream;
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal};
use crate::protocol::token::TrackerToken;
use crate::protocol::tracker_key::TrackerKey;
use crate::stream_machine::StreamId;
use decury::base::time::Instant;

use super::TrackerQuestion;
use super::relayed::RelayedDatagrams;

/// The pause after the client has used up its rate of requests.
const PAUSE: Duration = Duration::from_millis(10);

/// The state of the connection.
#[derive(Clone, Debug)]
pub(super) enum TrackerLink {
    /// The client waits before the next attempt.
    Waiting { until: Instant },
    /// The client has requested a connection that is not open yet.
    Opening { stream: StreamId, since: Instant },
    /// The connection is open. The client is signed in if `terms` is set.
    Open(Box<Open>),
    /// The client has ended and makes no more attempts.
    Ended,
}

/// An open connection.
#[derive(Clone, Debug)]
pub(super) struct Open {
    pub(super) stream: StreamId,
    pub(super) frames: FrameStream,
    /// The tracker's key, once it has proved that it owns it.
    pub(super) key: Option<TrackerKey>,
    pub(super) token: TokenState,
    /// The time of the sign-in, and the heartbeat interval that the tracker requests.
    pub(super) terms: Option<(Instant, Duration)>,
    pub(super) standby: Standby,
    pub(super) rights: Rights,
    /// The unanswered questions that were asked before the sign-in.
    pub(super) asked_standing_by: BTreeSet<u32>,
    pub(super) last_sent: Instant,
    /// Unanswered requests, oldest first, each with the time when it was sent.
    pub(super) unanswered: VecDeque<(u32, Instant)>,
    allowance: Allowance,
    /// When the next question may leave, if one waits for that.
    pub(super) paused_until: Option<Instant>,
    pub(super) relayed: RelayedDatagrams,
}

/// Whether a connection stays open while another node of the user is signed in, so that the tracker can relay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Standby {
    No,
    /// The tracker has introduced that node, and the answer to the sign-in is due.
    Offered,
    /// The client signs in again at this time.
    Until(Instant),
}

/// The questions that the tracker answers on one connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rights {
    /// None so far.
    None,
    /// The node stands by.
    Letters,
    /// The tracker takes no letters from a node that stands by.
    Denied,
    /// The node is signed in.
    All,
}

impl Rights {
    pub(super) fn cover(self, question: &TrackerQuestion) -> bool {
        match self {
            Rights::None | Rights::Denied => false,
            Rights::Letters => question.is_about_letters(),
            Rights::All => true,
        }
    }
}

/// The state of the token on one connection.
#[derive(Clone, Copy, Debug)]
pub(super) enum TokenState {
    /// None was shown, or the tracker is open.
    Unused,
    /// The request with this number has shown it.
    Shown(u32, TrackerToken),
    /// The tracker is closed, and has accepted it.
    Needed(TrackerToken),
}

impl TokenState {
    /// Handles an answer if it accepts the token. Returns whether it does.
    pub(super) fn accept(&mut self, request: u32, result: &Result<TrackerAnswer, TrackerRefusal>) -> bool {
        match (*self, result) {
            (TokenState::Shown(number, token), Ok(TrackerAnswer::Admitted { is_closed }))
                if number == request =>
            {
                *self = if *is_closed { TokenState::Needed(token) } else { TokenState::Unused };
                true
            }
            _ => false,
        }
    }
}

impl Open {
    pub(super) fn new(now: Instant, stream: StreamId, frames: FrameStream) -> Open {
        Open {
            stream,
            frames,
            key: None,
            token: TokenState::Unused,
            terms: None,
            standby: Standby::No,
            rights: Rights::None,
            asked_standing_by: BTreeSet::new(),
            last_sent: now,
            unanswered: VecDeque::new(),
            allowance: Allowance::for_pacing(now),
            paused_until: None,
            relayed: RelayedDatagrams::new(now),
        }
    }

    /// Whether a question waits and may leave now. Counts it if so.
    pub(super) fn may_ask(&mut self, now: Instant, has_question: bool) -> bool {
        let may_ask = has_question && self.allowance.take(now, 1);
        self.paused_until = (has_question && !may_ask).then(|| now + PAUSE);
        may_ask
    }

    /// Notes that a request is answered. Returns when it was sent.
    pub(super) fn take_unanswered(&mut self, request: u32) -> Option<Instant> {
        let place = self.unanswered.iter().position(|(number, _)| *number == request)?;
        self.unanswered.remove(place).map(|(_, sent)| sent)
    }

    /// Whether the tracker passes datagrams on.
    pub(super) fn can_relay(&self) -> bool {
        self.terms.is_some() || self.standby != Standby::No
    }

    /// Returns when a node that stands by signs in again.
    pub(super) fn sign_in_at(&self) -> Option<Instant> {
        if let Standby::Until(at) = self.standby { Some(at) } else { None }
    }

    /// Returns when the next heartbeat is due.
    pub(super) fn heartbeat_at(&self) -> Option<Instant> {
        self.terms.map(|(_, every)| self.last_sent + every)
    }

    /// Returns since when the tracker has owed an answer.
    pub(super) fn waits_since(&self) -> Option<Instant> {
        if self.frames.is_open() {
            self.unanswered.front().map(|(_, sent)| *sent)
        } else {
            Some(self.last_sent)
        }
    }
}
