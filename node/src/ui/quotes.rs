//! The beginnings of the latest messages, to show what a reply answers.

use std::collections::VecDeque;

use decury::base::id::{MessageId, UserName};

use crate::model::Text;

/// Messages that are remembered.
const QUOTED_MAX: usize = 500;

/// The latest messages of all groups.
#[derive(Debug, Default)]
pub(super) struct Quotes(VecDeque<(MessageId, UserName, String)>);

impl Quotes {
    /// Remembers a message.
    pub(super) fn add(&mut self, id: MessageId, from: UserName, name: &str, text: &Text) {
        if self.0.len() >= QUOTED_MAX {
            self.0.pop_front();
        }
        self.0.push_back((id, from, format!("{name}: {}", text.excerpt())));
    }

    /// Forgets a message.
    pub(super) fn remove(&mut self, id: MessageId) {
        self.0.retain(|(known, ..)| *known != id);
    }

    /// Forgets the messages of a user.
    pub(super) fn remove_user(&mut self, user: UserName) {
        self.0.retain(|(_, from, _)| *from != user);
    }

    /// Describes a message.
    pub(super) fn of(&self, id: MessageId) -> &str {
        self.0.iter().rfind(|(known, ..)| *known == id).map_or("an earlier message", |(.., quote)| quote)
    }
}
