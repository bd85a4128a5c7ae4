//! What the lesson's nodes have reported, in sequence. The page draws its columns and its diagram from this.

use decury::base::id::{MessageId, UserName};
use serde::Serialize;

/// Nodes and messages are named by their index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub(super) enum Event {
    Wrote {
        node: usize,
        message: usize,
    },
    /// The node has the message, but may not deliver it yet.
    Waits {
        node: usize,
        message: usize,
    },
    Delivered {
        node: usize,
        message: usize,
        caught_up: bool,
    },
    View {
        node: usize,
        members: Vec<UserName>,
    },
    /// The student has opened the links.
    Released,
}

#[derive(Debug, Serialize)]
pub(super) struct Message {
    pub(super) from: usize,
    pub(super) text: String,
    /// `None` until the node has sent it.
    #[serde(skip)]
    pub(super) id: Option<MessageId>,
}

#[derive(Debug, Default)]
pub(super) struct Trace {
    pub(super) messages: Vec<Message>,
    pub(super) events: Vec<Event>,
}

impl Trace {
    pub(super) fn index_of(&self, id: MessageId) -> Option<usize> {
        self.messages.iter().position(|message| message.id == Some(id))
    }

    /// Returns the messages that a node has delivered, in its order.
    pub(super) fn delivered_at(&self, at: usize) -> impl Iterator<Item = usize> {
        self.events.iter().filter_map(move |event| match *event {
            Event::Delivered { node, message, .. } if node == at => Some(message),
            _ => None,
        })
    }
}
