//! What a page or the desktop shows about new messages.

use decury::base::id::MessageId;

use crate::base::chat::Chat;
use crate::language::isolated;
use crate::{Language, Sentence, plural, sentence};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notification {
    pub chat: Chat,
    /// The messages that it stands for: the last [`Notification::MESSAGES_MAX`] to come.
    pub messages: Vec<MessageId>,
    /// The name of the latest one's author.
    pub author: Sentence,
    /// What the user calls the group, if it is one.
    pub group: Option<Sentence>,
    /// The beginning of the latest text.
    pub text: Sentence,
}

impl Notification {
    /// The number of messages that a notification counts.
    pub const MESSAGES_MAX: usize = 100;

    /// Returns the title, which says who has written and where, and the body.
    pub fn worded(&self, language: Language) -> (String, String) {
        let (name, text) = (self.author.worded(&language), self.text.worded(&language));
        let (author, count) = (isolated(&name), self.messages.len());
        let group = self.group.as_ref().map(|group| isolated(&group.worded(&language)).into_owned());
        let title = match (&group, count) {
            (None, 1) => return (name, text),
            (None, Self::MESSAGES_MAX) => sentence!("{count} or more messages from {author}"),
            (None, _) => plural!("{count} messages from {author}"),
            (Some(group), 1) => sentence!("{author} in {group}"),
            (Some(group), Self::MESSAGES_MAX) => sentence!("{count} or more messages in {group}"),
            (Some(group), _) => plural!("{count} messages in {group}"),
        };
        let body = if group.is_some() && count > 1 { format!("{author}: {}", isolated(&text)) } else { text };
        (title.worded(&language), body)
    }
}
