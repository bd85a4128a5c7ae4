//! Lets the events of replies wait for the messages that they answer, for a front end that only has events.

use decury::base::id::MessageId;

use super::Core;
use crate::model::rows::{Key, Quote};
use crate::model::{Chat, SessionEvent, StoreTask};

impl Core {
    pub(crate) fn resolve_quotes(&mut self) {
        self.resolves_quotes = true;
        for (_, event) in self.events.clone() {
            self.ask_for_quote(&event);
        }
    }

    pub(super) fn ask_for_quote(&mut self, event: &SessionEvent) {
        if let Some((chat, id)) = self.lacking_quote(event) {
            self.journal.request(StoreTask::Quote(chat, id, self.people.blocked()));
        }
    }

    pub(crate) fn handle_quote(&mut self, chat: Chat, quote: Quote) {
        let Key::Message(id) = quote.key else { return };
        if let Some(index) = self.events.iter().position(|(_, it)| self.lacking_quote(it) == Some((chat, id)))
            && let SessionEvent::Message { text, .. } | SessionEvent::Private { text, .. } =
                &mut self.events[index].1
        {
            text.quote = Some(Box::new(quote));
        }
    }

    pub(super) fn lacking_quote(&self, event: &SessionEvent) -> Option<(Chat, MessageId)> {
        let (chat, text) = match event {
            SessionEvent::Message { message, text, .. } => (Chat::Group(message.group), text),
            SessionEvent::Private { from, text, .. } => (Chat::User(*from), text),
            _ => return None,
        };
        Some((chat, text.reply_to().filter(|_| self.resolves_quotes && text.quote.is_none())?))
    }
}
