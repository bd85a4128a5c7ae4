//! What has happened in a run. The diagram, the checker and the exercises read only this.

use std::fmt;

use decury::base::id::{MessageId, ViewId};
use decury::order::Placed;
use serde::Serialize;

use super::action::{MessageSet, NAMES, PacketKind, PacketName};

/// The number of each member's events that precede an event. Unlike the protocol's clocks, it counts all events.
pub(super) type EventClock = [u32; NAMES.len()];

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Trace {
    pub(super) messages: Vec<Written>,
    pub(super) packets: Vec<Packet>,
    pub(super) marks: Vec<Mark>,
    /// The column of the diagram that has the last event.
    pub(super) tick: usize,
    clocks: [EventClock; NAMES.len()],
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Written {
    pub(super) from: usize,
    pub(super) text: String,
    /// Its vector clock, once a member has delivered it. `fifo` has none.
    pub(super) clock: Option<String>,
    /// The priority that its author has decided.
    pub(super) agreed: Option<String>,
    #[serde(skip)]
    pub(super) id: MessageId,
    /// The messages that its author had written or delivered, and those before them.
    #[serde(skip)]
    pub(super) after: MessageSet,
    /// The view in which it was sent, once that is known.
    #[serde(skip)]
    pub(super) view: Option<ViewId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Packet {
    pub(super) name: PacketName,
    pub(super) view: ViewId,
    /// The messages that it concerns.
    pub(super) about: MessageSet,
    pub(super) priority: Option<Priority>,
    pub(super) is_repeat: bool,
    pub(super) sent_at: usize,
    pub(super) fate: Fate,
    /// The member that has passed it on last, and the datagram.
    pub(super) datagram: (usize, Vec<u8>),
    pub(super) clock: EventClock,
}

/// The content of a proposal or a decision: a counter, and the member who has proposed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Priority {
    pub(super) counter: u64,
    pub(super) by: usize,
}

impl fmt::Display for Priority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.counter, NAMES[self.by])
    }
}

/// What has become of a packet, and in which column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fate {
    InFlight,
    Arrived(usize),
    Lost(usize),
}

/// An event at a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Mark {
    pub(super) member: usize,
    pub(super) tick: usize,
    #[serde(flatten)]
    pub(super) event: Happening,
    #[serde(skip)]
    pub(super) clock: EventClock,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Happening {
    Wrote {
        message: usize,
    },
    /// A message, a proposal or a decision has come.
    Arrived {
        message: usize,
        packet: PacketKind,
        priority: Option<String>,
    },
    Delivered {
        message: usize,
        /// Whether the member has fetched it after a merge.
        caught_up: bool,
        #[serde(skip)]
        placed: Option<Placed>,
    },
    View {
        members: Vec<usize>,
        #[serde(skip)]
        id: ViewId,
    },
    Crashed,
}

pub(super) fn indices(set: MessageSet) -> impl Iterator<Item = usize> {
    (0..MessageSet::BITS as usize).filter(move |index| set & (1 << index) != 0)
}

impl Packet {
    pub(super) fn kind(&self) -> PacketKind {
        self.name.2
    }

    /// Whether both say the same to the same member.
    pub(super) fn is_like(&self, other: &Packet) -> bool {
        (self.name, self.view, self.about) == (other.name, other.view, other.about)
    }
}

impl Trace {
    pub(super) fn mark(&mut self, member: usize, event: Happening) {
        // A delivery shares the column of the event that has just allowed it.
        let is_at_once = match (self.marks.last(), &event) {
            (Some(last), Happening::Delivered { message, .. })
                if last.member == member && last.tick == self.tick =>
            {
                matches!(last.event, Happening::Arrived { message: it, packet: PacketKind::Message, .. } | Happening::Wrote { message: it } if it == *message)
            }
            _ => false,
        };
        self.tick += usize::from(!is_at_once);
        self.clocks[member][member] += 1;
        self.marks.push(Mark { member, tick: self.tick, event, clock: self.clocks[member] });
    }

    pub(super) fn clock(&self, member: usize) -> EventClock {
        self.clocks[member]
    }

    /// Notes that the packet with this index has reached its receiver.
    pub(super) fn note_arrival(&mut self, index: usize) {
        let Packet { name: PacketName(_, to, packet, message), clock, priority, .. } = self.packets[index];
        if let Some(message) = message {
            for (own, theirs) in self.clocks[to].iter_mut().zip(clock) {
                *own = theirs.max(*own);
            }
            self.mark(
                to,
                Happening::Arrived { message, packet, priority: priority.map(|it| it.to_string()) },
            );
        }
        self.packets[index].fate = Fate::Arrived(self.tick);
    }

    pub(super) fn index_of(&self, id: MessageId) -> Option<usize> {
        self.messages.iter().position(|message| message.id == id)
    }

    pub(super) fn in_flight(&self) -> impl Iterator<Item = (usize, &Packet)> {
        self.packets.iter().enumerate().filter(|(_, packet)| packet.fate == Fate::InFlight)
    }

    pub(super) fn events_at(&self, member: usize) -> impl Iterator<Item = &Happening> {
        self.marks.iter().filter(move |mark| mark.member == member).map(|mark| &mark.event)
    }

    /// Returns the messages that a member has delivered, in its order.
    pub(super) fn delivered_at(&self, member: usize) -> Vec<usize> {
        let delivered = |event: &Happening| match *event {
            Happening::Delivered { message, .. } => Some(message),
            _ => None,
        };
        self.events_at(member).filter_map(delivered).collect()
    }

    /// Returns the messages in the order in which they have reached a member. Its own are there at once.
    pub(super) fn arrived_at(&self, member: usize) -> Vec<usize> {
        let mut arrived = Vec::new();
        for event in self.events_at(member) {
            if let Happening::Wrote { message }
            | Happening::Arrived { message, packet: PacketKind::Message, .. } = *event
                && !arrived.contains(&message)
            {
                arrived.push(message);
            }
        }
        arrived
    }

    /// Returns the messages that precede the next one of this member.
    pub(super) fn past_of(&self, member: usize) -> MessageSet {
        let known = self.events_at(member).filter_map(|event| match *event {
            Happening::Wrote { message } | Happening::Delivered { message, .. } => Some(message),
            _ => None,
        });
        known.fold(0, |past, message| past | 1 << message | self.messages[message].after)
    }

    /// Returns the events as a log for ShiViz, with its pattern in the first line.
    pub(super) fn for_shiviz(&self) -> String {
        let mut log = String::from("(?<host>\\S+) (?<clock>\\{.*?\\}) (?<event>.*)\n\n");
        for Mark { member, event, clock, .. } in &self.marks {
            let entries = NAMES.iter().zip(clock).filter(|(_, count)| **count > 0);
            let entries = Vec::from_iter(entries.map(|(name, count)| format!("\"{name}\":{count}")));
            let text = |message: &usize| format!("{}: {}", message + 1, self.messages[*message].text);
            let event = match event {
                Happening::Wrote { message } => format!("writes {}", text(message)),
                Happening::Arrived { message, packet: PacketKind::Proposal, .. } => {
                    format!("gets a proposal for {}", text(message))
                }
                Happening::Arrived { message, packet: PacketKind::Decision, .. } => {
                    format!("gets the decision on {}", text(message))
                }
                Happening::Arrived { message, .. } => format!("receives {}", text(message)),
                Happening::Delivered { message, .. } => format!("delivers {}", text(message)),
                Happening::View { members, .. } => {
                    format!(
                        "installs the view {}",
                        Vec::from_iter(members.iter().map(|it| NAMES[*it])).join(", ")
                    )
                }
                Happening::Crashed => "crashes".to_owned(),
            };
            log += &format!("{} {{{}}} {event}\n", NAMES[*member], entries.join(","));
        }
        log
    }
}
