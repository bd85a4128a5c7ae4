//! The keys of the casts in one view, and how far their exchange has come.

use crate::base::id::Rank;
use crate::base::time::Instant;
use crate::channel::{CastOpener, CastSealer};
use crate::identity::SecretRng;
use crate::machine::Wakeup;
use crate::wire::{Frame, Outgoing};

/// This member's part in the IP multicast of one view.
#[derive(Clone, Debug)]
pub(super) struct Casting {
    pub(super) me: Rank,
    pub(super) rng: SecretRng,
    pub(super) sealer: CastSealer,
    pub(super) keyed_at: Instant,
    /// The members by rank. This member's own entry is unused.
    pub(super) members: Vec<CastMember>,
    pub(super) step: Step,
    pub(super) attempts: u32,
    /// The last fragment that this member had sent at the last attempt, and at the last look.
    pub(super) sent_at_attempt: u64,
    pub(super) sent: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct CastMember {
    /// The keys of its casts. Only a member that uses IP multicast sends them.
    pub(super) opener: Option<CastOpener>,
    pub(super) is_key_due: bool,
    pub(super) is_answer_due: bool,
}

/// The next step of an attempt to reach more members.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    /// No attempt is planned, and none begins before this time.
    Pause(Instant),
    SendKeys(Instant),
    Probe(Instant),
}

/// Returns the place of a receiver's tag in the casts of a sender.
pub(super) fn place(receiver: Rank, sender: Rank) -> usize {
    receiver - usize::from(receiver > sender)
}

impl Casting {
    pub(super) fn new(now: Instant, me: Rank, members: usize, mut rng: SecretRng) -> Option<Casting> {
        let sealer = CastSealer::new(u32::from_le_bytes(rng.bytes()), members - 1, &mut rng)?;
        let members = vec![CastMember::default(); members];
        let step = Step::SendKeys(now);
        Some(Casting {
            me,
            rng,
            sealer,
            keyed_at: now,
            members,
            step,
            attempts: 0,
            sent_at_attempt: 0,
            sent: 0,
        })
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        match self.step {
            Step::Pause(_) => None,
            Step::SendKeys(at) | Step::Probe(at) => Some(Wakeup { at, reason: "group: try IP multicast" }),
        }
    }

    /// Whether [`Casting::write`] may have something for this member.
    pub(super) fn is_due(&self, to: Rank) -> bool {
        let member = &self.members[to];
        member.is_key_due || (member.is_answer_due && member.opener.is_some())
    }

    /// Writes the keys and the answer that are due for a member. Returns true if they did not fit.
    pub(super) fn write(&mut self, out: &mut Outgoing<'_>) -> bool {
        let member = &mut self.members[out.to];
        if member.is_key_due {
            let key = Box::new(self.sealer.key(place(out.to, self.me)));
            if !out.push(&Frame::CastKey(key)) {
                return true;
            }
            member.is_key_due = false;
        }
        if let Some(opener) = member.opener.as_ref().filter(|_| member.is_answer_due) {
            member.is_answer_due = !out.push(&Frame::CastHeard(opener.id()));
            return member.is_answer_due;
        }
        false
    }
}
