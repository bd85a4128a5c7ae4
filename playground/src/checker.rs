//! Says which of FIFO, causal and total order an outcome has. It knows only who has written and delivered what, and when.

use decury::base::id::ViewId;
use decury::order::Placed;
use serde::Serialize;

use super::action::NAMES;
use super::trace::{Happening, Trace, indices};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Property {
    Fifo,
    Causal,
    Total,
}

/// Two messages that break an order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Violation {
    pub(super) property: Property,
    pub(super) messages: [usize; 2],
    /// The members at which it shows.
    pub(super) members: Vec<usize>,
    pub(super) text: String,
}

/// A message that a member has delivered within a view. Those that it has fetched after a merge have no position.
struct Live {
    message: usize,
    /// The next view, if the change to that has placed the message. Only its members must agree on that.
    placed_by: Option<Option<ViewId>>,
}

/// Returns the first violation of each order.
pub(super) fn check(trace: &Trace) -> Vec<Violation> {
    let live = Vec::from_iter((0..NAMES.len()).map(|member| live_at(trace, member)));
    [overtaken(trace, &live, Property::Fifo), overtaken(trace, &live, Property::Causal), disagreement(&live)]
        .into_iter()
        .flatten()
        .collect()
}

fn live_at(trace: &Trace, member: usize) -> Vec<Live> {
    let mut live: Vec<Live> = Vec::new();
    for event in trace.events_at(member) {
        match *event {
            Happening::Delivered { message, caught_up: false, placed } => {
                live.push(Live { message, placed_by: (placed == Some(Placed::ByTheChange)).then_some(None) });
            }
            Happening::View { id, .. } => {
                for view in live.iter_mut().filter_map(|it| it.placed_by.as_mut()) {
                    view.get_or_insert(id);
                }
            }
            _ => {}
        }
    }
    live
}

/// Finds a message that was delivered without one before it: one of the same author, or any cause.
fn overtaken(trace: &Trace, live: &[Vec<Live>], property: Property) -> Option<Violation> {
    for (member, live) in live.iter().enumerate() {
        let delivered = trace.delivered_at(member);
        for (place, &Live { message: later, .. }) in live.iter().enumerate() {
            let written = &trace.messages[later];
            let is_missing = |earlier: &usize| {
                let cause = &trace.messages[*earlier];
                // A message of an earlier view may have stayed on the other side of a partition.
                let is_owed =
                    cause.view == written.view || live[place..].iter().any(|it| it.message == *earlier);
                let is_before = delivered.iter().take_while(|it| **it != later).any(|it| it == earlier);
                is_owed && !is_before && (property == Property::Causal || cause.from == written.from)
            };
            let Some(earlier) = indices(written.after).find(is_missing) else { continue };
            let (author, at) = (NAMES[written.from], NAMES[member]);
            let knew = if trace.messages[earlier].from == written.from { "had written" } else { "knew of" };
            let (first, second) = (earlier + 1, later + 1);
            let text =
                format!("{author} {knew} {first} before writing {second}, but {at} delivers {second} first.");
            return Some(Violation { property, messages: [earlier, later], members: vec![member], text });
        }
    }
    None
}

/// Finds two messages that two members deliver in opposite sequences.
fn disagreement(live: &[Vec<Live>]) -> Option<Violation> {
    for (one, own) in live.iter().enumerate() {
        for (other, theirs) in live.iter().enumerate().skip(one + 1) {
            let shared = |of: &[Live], with: &[Live]| {
                let is_shared = |it: &&Live| {
                    with.iter().any(|too| (too.message, too.placed_by) == (it.message, it.placed_by))
                };
                Vec::from_iter(of.iter().filter(is_shared).map(|it| it.message))
            };
            let mut pairs = shared(own, theirs).into_iter().zip(shared(theirs, own));
            let Some((first, second)) = pairs.find(|(first, second)| first != second) else { continue };
            let [a, b] = [first + 1, second + 1];
            let text = format!(
                "{} delivers {a} before {b}, but {} delivers {b} before {a}.",
                NAMES[one], NAMES[other]
            );
            return Some(Violation {
                property: Property::Total,
                messages: [first, second],
                members: vec![one, other],
                text,
            });
        }
    }
    None
}
