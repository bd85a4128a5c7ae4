//! The steps of the lesson: saved runs, with an explanation before and after their end.

use decury::order::Order;

use super::action::{Action, PacketKind, PacketName};

pub(super) const ANN: usize = 0;
pub(super) const BOB: usize = 1;
pub(super) const CID: usize = 2;

pub(super) struct Step {
    pub(super) title: &'static str,
    pub(super) order: Order,
    pub(super) start: fn() -> Vec<Action>,
    pub(super) before: &'static str,
    /// The label of the button that heals the network and delivers the rest.
    pub(super) release: &'static str,
    pub(super) after: &'static str,
}

pub(super) fn write(member: usize, text: &str) -> Action {
    Action::Write(member, text.to_owned())
}

pub(super) fn deliver(from: usize, to: usize, kind: PacketKind, message: usize) -> Action {
    Action::Deliver(PacketName(from, to, kind, Some(message)))
}

fn late_question() -> Vec<Action> {
    vec![
        write(ANN, "Is anybody hungry?"),
        deliver(ANN, BOB, PacketKind::Message, 0),
        write(BOB, "Yes, me!"),
        deliver(BOB, ANN, PacketKind::Message, 1),
        deliver(BOB, CID, PacketKind::Message, 1),
        Action::Acknowledge,
    ]
}

fn drinks() -> Vec<Action> {
    vec![
        write(ANN, "Tea is ready."),
        write(CID, "Coffee is ready."),
        deliver(ANN, BOB, PacketKind::Message, 0),
        deliver(CID, BOB, PacketKind::Message, 1),
        Action::Acknowledge,
    ]
}

fn drinks_with_proposals() -> Vec<Action> {
    [drinks(), vec![deliver(BOB, ANN, PacketKind::Proposal, 0), deliver(BOB, CID, PacketKind::Proposal, 1)]]
        .concat()
}

fn partition() -> Vec<Action> {
    vec![
        Action::Cut(CID),
        Action::Finish,
        write(ANN, "Where is Cid?"),
        write(CID, "Is anybody there?"),
        Action::Finish,
    ]
}

pub(super) static STEPS: [Step; 4] = [
    Step {
        title: "An answer waits for its question",
        order: Order::Causal,
        start: late_question,
        before: "Ann asks, and Bob answers. The question to Cid is still in flight, so the answer reaches him first. Its \
                 vector clock says what Bob had read when he wrote it. Cid compares that with his own clock, sees that \
                 the question is missing, and holds the answer back.",
        release: "Let the question go",
        after: "The question has arrived, so Cid delivers it, and then the answer. This is causal order: a message never \
                appears before one that its author had read.",
    },
    Step {
        title: "Two messages at the same time",
        order: Order::Causal,
        start: drinks,
        before: "Ann and Cid both write. Neither has read the other’s message, so neither message comes first: they are \
                 concurrent. Which sequence will each of the two see?",
        release: "Let both messages go",
        after: "Ann sees tea first, and Cid sees coffee first. In the diagram, the two arrows cross. Causal order allows \
                this: it delivers concurrent messages as they arrive, so nothing has to wait.",
    },
    Step {
        title: "One sequence for everyone",
        order: Order::Total,
        start: drinks_with_proposals,
        before: "The same again, with total order. Each member proposes a priority for each message: one more than the largest \
                 that it has proposed or seen agreed. The author picks the highest. A priority such as 2.bob is a counter, and \
                 the member who proposed it breaks a tie. One proposal for each message is missing, so no one delivers either \
                 of them, not even its author.",
        release: "Let both messages go",
        after: "The arrows cross as before, but all three deliver the same sequence. The highest proposal was 2.cid for tea \
                and 2.bob for coffee. Names break ties in the order ann, bob, cid, so coffee comes first. This is total \
                order, by the ISIS algorithm. Its price is the wait: one slow link holds up the whole group.",
    },
    Step {
        title: "A broken link",
        order: Order::Causal,
        start: partition,
        before: "Cid is cut off, and time has passed until the members stopped waiting for each other. No one can tell a \
                 cut from a crash. So the group has split, and each side goes on without the other.",
        release: "Mend the links",
        after: "The two sides have found each other and merged into one view. Each has caught up on what the other wrote \
                in the meantime, and the vector clocks begin anew.",
    },
];
