//! A member's vector clock and hold-back queue, with the reason for each wait. All numbers are the endpoint's own.

use decury::endpoint::{HeldMessage, MissingNumber, Priority, QueuedMessage, WaitsFor};
use decury::order::Order;
use serde::Serialize;

use super::action::NAMES;
use super::run::{Run, index_of};

/// A message in a hold-back queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Waiting {
    pub(super) message: usize,
    /// Its vector clock, unless an earlier message of its author is missing, from which that follows.
    clock: Option<String>,
    pub(super) proposed: Option<String>,
    agreed: Option<String>,
    /// The proposals that its author has got so far.
    proposals: Vec<String>,
    reason: String,
    #[serde(skip)]
    pub(super) cause: Cause,
}

/// What a message waits for. Members and messages are named by their indices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cause {
    Message(usize),
    Proposal(usize),
    Decision(usize),
    Confirmation(usize),
    ViewChange,
    CatchingUp,
}

/// Returns a member's vector clock. `fifo` has none.
pub(super) fn clock_of(run: &Run, member: usize) -> Option<String> {
    let state = run.members[member].endpoint.order_state(run.group)?;
    (!state.clock.is_empty()).then(|| run.clock_text(&state.clock))
}

/// Returns a member's hold-back queue. In total order, it is sorted by priority.
pub(super) fn queue_of(run: &Run, member: usize) -> Vec<Waiting> {
    let endpoint = &run.members[member].endpoint;
    let queue = endpoint.order_state(run.group).map(|state| state.queue).unwrap_or_default();
    let mut held = endpoint.held(run.group);
    held.sort_by_key(|held| queue.iter().position(|queued| queued.id == held.id).unwrap_or(usize::MAX));
    held.iter().filter_map(|held| waiting(run, member, held, &queue)).collect()
}

fn cause(run: &Run, member: usize, waits_for: WaitsFor) -> Option<Cause> {
    Some(match waits_for {
        WaitsFor::Message(author, MissingNumber::Count(count)) => {
            let mut messages = run.trace.messages.iter();
            Cause::Message(messages.position(|it| it.from == index_of(author) && it.id.count == count)?)
        }
        WaitsFor::Message(author, MissingNumber::InView(number)) => {
            let view = run.members[member].endpoint.view(run.group)?.id;
            Cause::Message(run.numbering.message(view, index_of(author), number)?)
        }
        WaitsFor::Proposal(of) => Cause::Proposal(index_of(of)),
        WaitsFor::Decision(of) => Cause::Decision(index_of(of)),
        WaitsFor::Acknowledgement(of) => Cause::Confirmation(index_of(of)),
        WaitsFor::View => Cause::ViewChange,
        WaitsFor::Past => Cause::CatchingUp,
    })
}

fn waiting(run: &Run, member: usize, held: &HeldMessage, queue: &[QueuedMessage]) -> Option<Waiting> {
    let (message, cause) = (run.trace.index_of(held.id)?, cause(run, member, held.waits_for)?);
    let queued = |message: usize| queue.iter().find(|queued| queued.id == run.trace.messages[message].id);
    let (own, author) = (queued(message), index_of(held.from));
    let reason = match cause {
        Cause::Message(other) => {
            let (number, from) = (other + 1, run.trace.messages[other].from);
            let so_far = queued(other).and_then(|other| other.agreed.or(other.proposed));
            match (own, so_far) {
                (Some(own), _) if run.order == Order::Causal => {
                    let (needs, has) = (run.clock_text(&own.needs), clock_of(run, member)?);
                    format!("needs {needs}, has {has}: waits for message {number} from {}", NAMES[from])
                }
                (_, Some(priority)) if from != author => {
                    format!("waits behind message {number}, which has the lower priority {priority} so far")
                }
                _ => format!("waits for message {number}, which {} wrote before it", NAMES[from]),
            }
        }
        Cause::Proposal(of) => {
            let members = run.members[member].endpoint.view(run.group)?.members.len();
            match own.map(|own| members - own.proposals.len()) {
                Some(missing @ 2..) => format!("waits for {missing} proposals, among them {}’s", NAMES[of]),
                _ => format!("waits for {}’s proposal", NAMES[of]),
            }
        }
        Cause::Decision(of) => format!("waits for {}’s decision", NAMES[of]),
        Cause::Confirmation(of) => format!("waits for {} to confirm the decision", NAMES[of]),
        Cause::ViewChange => "waits for the view change".to_owned(),
        Cause::CatchingUp => "waits for the messages from before the merge".to_owned(),
    };
    Some(Waiting {
        message,
        clock: own.map(|own| run.clock_text(&own.clock)),
        proposed: own.and_then(|own| own.proposed).as_ref().map(Priority::to_string),
        agreed: own.and_then(|own| own.agreed).as_ref().map(Priority::to_string),
        proposals: own.iter().flat_map(|own| &own.proposals).map(Priority::to_string).collect(),
        reason,
        cause,
    })
}
