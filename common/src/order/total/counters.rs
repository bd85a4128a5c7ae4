//! The counter that a member proposes next.
//!
//! The order only needs it to be above all that the member has proposed or seen agreed. So members with different rules can share
//! a group.

use crate::base::id::Rank;

/// How a member chooses its proposals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ProposalRule {
    /// Consecutive messages of one sender share a counter, so one range covers a burst. A proposal is also above those of others
    /// that the member has seen. It is then closer to the agreed priority, and holds up fewer decided messages.
    #[default]
    Ranges,
    /// One more than the largest counter proposed or seen agreed (Coulouris et al., Distributed Systems, section 15.4.3).
    Textbook,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Counters {
    pub(super) rule: ProposalRule,
    /// The largest counter that this member has proposed.
    pub(super) proposed: u64,
    /// The largest counter that it has seen agreed.
    pub(super) agreed: u64,
    /// The largest counter that the rule counts.
    highest: u64,
    /// The sender that was given that counter last, unless it has been seen elsewhere since.
    fresh: Option<Rank>,
}

impl Counters {
    pub(super) fn highest(&self) -> u64 {
        self.highest
    }

    /// Returns the counter to propose for `sender`'s next message, for which the sender has proposed `theirs`.
    pub(super) fn propose(&mut self, sender: Rank, theirs: u64) -> u64 {
        self.see_proposal(theirs);
        if self.rule == ProposalRule::Textbook || self.fresh != Some(sender) {
            self.highest += 1;
            self.fresh = Some(sender);
        }
        debug_assert!(self.highest > self.agreed, "a proposal is above every agreed priority");
        debug_assert!(self.highest >= self.proposed, "proposals never fall");
        self.proposed = self.highest;
        self.highest
    }

    pub(super) fn see_proposal(&mut self, counter: u64) {
        if self.rule == ProposalRule::Ranges {
            self.see(counter);
        }
    }

    pub(super) fn see_agreed(&mut self, counter: u64) {
        self.agreed = self.agreed.max(counter);
        self.see(counter);
    }

    fn see(&mut self, counter: u64) {
        if counter >= self.highest {
            self.highest = counter;
            self.fresh = None;
        }
    }
}
