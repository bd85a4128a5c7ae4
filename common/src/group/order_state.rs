//! The numbers by which a member orders its messages, as the application sees them.

use std::fmt;
use std::sync::Arc;

use super::{Group, VectorClock};
use crate::base::id::{MessageId, UserName};
use crate::order::{InQueue, ProposalRule, RankPriority};

/// A member's vector clock and hold-back queue. Both begin anew with each view, and are empty in `fifo`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct OrderState {
    /// How many messages of each member this one has delivered.
    pub clock: VectorClock,
    /// The messages that have arrived in their senders' order, and wait. In `total` and `safe`, the lowest priority comes first.
    pub queue: Vec<QueuedMessage>,
    /// `total` and `safe`: the largest counters that this member has proposed, and seen agreed.
    #[doc(hidden)]
    pub counters: Option<(u64, u64)>,
}

/// A message in a hold-back queue.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct QueuedMessage {
    /// The message's identity.
    pub id: MessageId,
    /// The message's clock.
    pub clock: VectorClock,
    /// The clock that this member must have reached to deliver it: the message's own, without the message itself.
    pub needs: VectorClock,
    /// `total` and `safe`: the priority that this member has proposed.
    pub proposed: Option<Priority>,
    /// `total` and `safe`: the priority that the sender has decided, once it is known here.
    pub agreed: Option<Priority>,
    /// For this member's own message, the proposals that it has while it waits for more.
    pub proposals: Vec<Priority>,
}

/// A place in a total order. As text: `3.bob`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Priority {
    /// The lower counter comes first.
    pub counter: u64,
    /// The member that has proposed it. Its rank in the view breaks a tie.
    pub by: UserName,
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.counter, self.by)
    }
}

impl Group {
    /// Chooses how this member proposes priorities, from its next view on.
    pub(crate) fn set_proposal_rule(&mut self, rule: ProposalRule) {
        self.proposal_rule = rule;
    }

    /// Returns the state of the order in the current view, whose members have these names, by rank.
    pub(crate) fn order_state(&self, names: Arc<[UserName]>) -> Option<OrderState> {
        let live = self.live.as_ref()?;
        let (clock, queue) = live.order.state();
        let priority = |(counter, rank): RankPriority| Some(Priority { counter, by: *names.get(rank)? });
        let queued = |InQueue { sender, count, clock, proposed, agreed, proposals }| {
            let mut needs = clock.clone();
            needs[sender] = needs[sender].saturating_sub(1);
            QueuedMessage {
                id: MessageId { sender: live.members[sender], count },
                clock: VectorClock::new(&names, clock),
                needs: VectorClock::new(&names, needs),
                proposed: proposed.and_then(priority),
                agreed: agreed.and_then(priority),
                proposals: proposals.into_iter().filter_map(priority).collect(),
            }
        };
        Some(OrderState {
            queue: queue.into_iter().map(queued).collect(),
            clock: VectorClock::new(&names, clock),
            counters: live.order.counters(),
        })
    }
}
