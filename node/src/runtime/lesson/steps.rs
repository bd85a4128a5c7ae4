//! The steps of the lesson: which links they block, who writes what, and the explanations.

use std::io;
use std::time::Duration;

use decury::endpoint::{HeldMessage, WaitsFor};
use decury::order::Order;
use serde_json::{Value, json};

use super::network::{Link, NAMES, Network, SUSPECT_AFTER};

const ANN: usize = 0;
const BOB: usize = 1;
const CID: usize = 2;

/// The time that the nodes get after each message.
const TURN: Duration = Duration::from_millis(250);
/// The number of messages in one step.
const MESSAGES_MAX: usize = 20;
/// The number of characters in a message.
const TEXT_MAX: usize = 200;

// A held link must not look dead, however much the student writes.
const _: () = assert!(TURN.as_millis() * (MESSAGES_MAX as u128) < SUSPECT_AFTER.as_millis() / 4);

struct Step {
    title: &'static str,
    order: Order,
    held: &'static [Link],
    cut: &'static [Link],
    lines: [(usize, &'static str); 2],
    /// The explanation while links are blocked.
    before: &'static str,
    /// The label of the button that opens them.
    release: &'static str,
    after: &'static str,
}

const DRINKS: [(usize, &str); 2] = [(ANN, "Tea is ready."), (CID, "Coffee is ready.")];

static STEPS: [Step; 4] = [
    Step {
        title: "An answer waits for its question",
        order: Order::Causal,
        held: &[(ANN, CID)],
        cut: &[],
        lines: [(ANN, "Is anybody hungry?"), (BOB, "Yes, me!")],
        before: "Ann asks, and Bob answers. The link from Ann to Cid is held, so the answer reaches Cid first. It says \
                 what Bob had read when he wrote it. Cid’s node sees that the question is missing, and keeps the \
                 answer back.",
        release: "Let the question go",
        after: "The question has arrived, so Cid’s node shows it, and then the answer. This is causal order: a message \
                never appears before one that its author had read.",
    },
    Step {
        title: "Two messages at the same time",
        order: Order::Causal,
        held: &[(ANN, CID), (CID, ANN)],
        cut: &[],
        lines: DRINKS,
        before: "The links between Ann and Cid are held, and both write. Neither has read the other’s message, so \
                 neither message comes first: they are concurrent. Which sequence will each of the two see?",
        release: "Let both messages go",
        after: "Ann sees tea first, and Cid sees coffee first. In the diagram, the two arrows cross. Causal order allows \
                this: it shows concurrent messages as they arrive, so nothing has to wait.",
    },
    Step {
        title: "One sequence for everyone",
        order: Order::Total,
        held: &[(ANN, CID), (CID, ANN)],
        cut: &[],
        lines: DRINKS,
        before: "The same again, in a group with total order. Each member proposes a position for a message, and its \
                 author picks the highest. One proposal for each message is missing, so no one shows either of them, \
                 not even its author.",
        release: "Let both messages go",
        after: "The arrows cross as before, but all three show the same sequence. This is total order. Its price is the \
                wait: one slow link holds up the whole group.",
    },
    Step {
        title: "A broken link",
        order: Order::Causal,
        held: &[],
        cut: &[(ANN, CID), (BOB, CID), (CID, ANN), (CID, BOB)],
        lines: [(ANN, "Where is Cid?"), (CID, "Is anybody there?")],
        before: "Cid’s links are cut, and the nodes’ clock has run until they stopped waiting for each other. No node can \
                 tell a cut from a crash. So the group has split, and each side goes on without the other.",
        release: "Mend the links",
        after: "The two sides have found each other and merged into one group. Each has caught up on what the other \
                wrote in the meantime.",
    },
];

/// One run of a step, with nodes of its own.
pub(super) struct Lesson {
    index: usize,
    network: Network,
}

impl Lesson {
    /// Plays a step, or the last one if there is no such step, until it needs the student.
    pub(super) fn begin(index: usize) -> io::Result<Lesson> {
        let index = index.min(STEPS.len() - 1);
        let step = &STEPS[index];
        let mut network = Network::new(step.order)?;
        (network.held, network.cut) = (step.held, step.cut);
        if !step.cut.is_empty() {
            network.run_until(|network| network.nodes.iter().all(|node| node.members.len() < NAMES.len()));
        }
        let mut lesson = Lesson { index, network };
        step.lines.iter().for_each(|&(node, text)| lesson.write(node, text));
        Ok(lesson)
    }

    /// Sends a text as it is: the lesson has no commands. Ignores what the page does not let a student send.
    pub(super) fn write(&mut self, node: usize, text: &str) {
        let is_valid = node < NAMES.len() && !text.trim().is_empty() && text.chars().count() <= TEXT_MAX;
        if is_valid && !self.is_full() {
            self.network.write(node, text);
            self.network.run_for(TURN);
        }
    }

    /// Opens the blocked links, and runs until everyone has everything.
    pub(super) fn release(&mut self) {
        if self.is_blocked() {
            self.network.release();
            self.network.run_until(|Network { nodes, trace, .. }| {
                nodes.iter().enumerate().all(|(index, node)| {
                    node.members.len() == NAMES.len()
                        && trace.delivered_at(index).count() == trace.messages.len()
                })
            });
            self.network.run_for(TURN);
        }
    }

    fn is_blocked(&self) -> bool {
        !self.network.held.is_empty() || !self.network.cut.is_empty()
    }

    fn is_full(&self) -> bool {
        self.network.trace.messages.len() >= MESSAGES_MAX
    }

    /// Returns all that the page shows. Its `main.js` describes the fields.
    pub(super) fn state(&self) -> Value {
        let (step, Network { nodes, held, cut, trace, .. }) = (&STEPS[self.index], &self.network);
        let waiting = |held: &HeldMessage| {
            let reason = match held.waits_for {
                WaitsFor::Message(author, _) => format!("a message from {author}"),
                other => other.to_string(),
            };
            Some(json!({ "message": trace.index_of(held.id)?, "reason": reason }))
        };
        let nodes = NAMES.iter().zip(nodes).map(|(name, node)| {
            let waiting = Vec::from_iter(node.waiting.iter().filter_map(waiting));
            json!({ "name": name, "members": node.members, "waiting": waiting })
        });
        json!({
            "step": self.index,
            "steps": STEPS.len(),
            "title": step.title,
            "order": step.order.to_string(),
            "explanation": if self.is_blocked() { step.before } else { step.after },
            "release": self.is_blocked().then_some(step.release),
            "held": held,
            "cut": cut,
            "full": self.is_full(),
            "text_max": TEXT_MAX,
            "nodes": Vec::from_iter(nodes),
            "messages": trace.messages,
            "events": trace.events,
        })
    }
}
