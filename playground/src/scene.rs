//! All that the page shows of a run. `node/web/src/lesson/page/types.js` has the same fields.

use serde::Serialize;

use super::action::{NAMES, PacketKind, PacketName};
use super::checker::{self, Violation};
use super::queues::{self, Waiting};
use super::run::{Member, Run, members_of};
use super::trace::{Fate, Happening, Mark, Packet, Trace, Written, indices};

#[derive(Debug, PartialEq, Eq, Serialize)]
pub(super) struct Scene {
    order: String,
    members: Vec<Column>,
    messages: Vec<Written>,
    in_flight: Vec<Flying>,
    arrows: Vec<Arrow>,
    marks: Vec<Mark>,
    ticks: usize,
    is_settled: bool,
    is_cut: bool,
    /// The same run in each order.
    outcomes: Vec<Outcome>,
    shiviz: String,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Column {
    name: &'static str,
    is_running: bool,
    is_cut_off: bool,
    view: Vec<usize>,
    clock: Option<String>,
    /// The largest counters that it has proposed, and seen agreed.
    counters: Option<(u64, u64)>,
    queue: Vec<Waiting>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Flying {
    /// It stays the same for as long as the packet is in flight.
    key: usize,
    name: PacketName,
    text: String,
}

/// The way of a message, a proposal or a decision.
#[derive(Debug, PartialEq, Eq, Serialize)]
struct Arrow {
    name: PacketName,
    sent_at: usize,
    arrived_at: Option<usize>,
    lost_at: Option<usize>,
}

#[derive(Debug, PartialEq, Eq, Serialize)]
struct Outcome {
    order: String,
    /// What each member has delivered.
    sequences: Vec<Vec<usize>>,
    violations: Vec<Violation>,
    /// Why a verdict may surprise.
    notes: Vec<String>,
}

impl Scene {
    pub(super) fn of(run: &Run, all: &[Run]) -> Scene {
        let trace = &run.trace;
        let column = |(index, member): (usize, &Member)| Column {
            name: NAMES[index],
            is_running: member.is_running,
            is_cut_off: member.is_cut_off,
            view: member.endpoint.view(run.group).as_ref().map(members_of).unwrap_or_default(),
            clock: queues::clock_of(run, index),
            counters: member.endpoint.order_state(run.group).and_then(|state| state.counters),
            queue: queues::queue_of(run, index),
        };
        let outcome = |run: &Run| Outcome {
            order: run.order.to_string(),
            sequences: (0..run.members.len()).map(|member| run.trace.delivered_at(member)).collect(),
            violations: checker::check(&run.trace),
            notes: [lost_cause(trace, &run.trace), unchecked(&run.trace)].into_iter().flatten().collect(),
        };
        let flying =
            |(key, packet): (usize, &Packet)| Flying { key, name: packet.name, text: describe(run, packet) };
        Scene {
            order: run.order.to_string(),
            members: run.members.iter().enumerate().map(column).collect(),
            messages: trace.messages.clone(),
            in_flight: trace.in_flight().map(flying).collect(),
            arrows: trace.packets.iter().filter(|packet| !packet.kind().is_receipt()).map(arrow).collect(),
            marks: trace.marks.clone(),
            ticks: trace.tick,
            is_settled: run.is_settled(),
            is_cut: run.is_cut(),
            outcomes: all.iter().map(outcome).collect(),
            shiviz: trace.for_shiviz(),
        }
    }
}

/// Finds a message that answers another one in the student's run, but not in the same schedule of another order.
fn lost_cause(chosen: &Trace, other: &Trace) -> Option<String> {
    let mut pairs = chosen.messages.iter().zip(&other.messages).enumerate();
    pairs.find_map(|(message, (chosen, other))| {
        let cause = indices(chosen.after & !other.after).next()? + 1;
        let (author, message) = (NAMES[other.from], message + 1);
        Some(format!(
            "Here, {author} had not delivered {cause} when writing {message}, so they are concurrent."
        ))
    })
}

fn unchecked(trace: &Trace) -> Option<String> {
    let fetched = |mark: &Mark| match mark.event {
        Happening::Delivered { message, caught_up: true, .. } => {
            Some(format!("{} at {}", message + 1, NAMES[mark.member]))
        }
        _ => None,
    };
    let fetched = Vec::from_iter(trace.marks.iter().filter_map(fetched));
    (!fetched.is_empty()).then(|| format!("Fetched after a merge, and not checked: {}.", fetched.join(", ")))
}

fn arrow(&Packet { name, sent_at, fate, .. }: &Packet) -> Arrow {
    match fate {
        Fate::InFlight => Arrow { name, sent_at, arrived_at: None, lost_at: None },
        Fate::Arrived(tick) => Arrow { name, sent_at, arrived_at: Some(tick), lost_at: None },
        Fate::Lost(tick) => Arrow { name, sent_at, arrived_at: None, lost_at: Some(tick) },
    }
}

fn describe(run: &Run, packet: &Packet) -> String {
    let about = Vec::from_iter(indices(packet.about).map(|message| (message + 1).to_string())).join(", ");
    let priority = packet.priority.map(|priority| priority.to_string()).unwrap_or_default();
    let is_passed_on = packet.name.3.is_some_and(|message| run.trace.messages[message].from != packet.name.0);
    let text = match packet.kind() {
        PacketKind::Message if is_passed_on => format!("message {about}, passed on"),
        PacketKind::Message => format!("message {about}"),
        PacketKind::Proposal => format!("proposal {priority} for {about}"),
        PacketKind::Decision => format!("decision {priority} for {about}"),
        PacketKind::Acknowledgement => format!("acknowledgement of {about}"),
        PacketKind::Confirmation => format!("confirmation of the decision for {about}"),
    };
    if packet.is_repeat { text + ", again" } else { text }
}
