//! Lets the events of replies wait for the messages that they answer, for a front end that only has events.

use decury::base::id::MessageId;
use decury_model::messages::rows::{Key, Quote};
use decury_model::{Arrival, Chat, Origin, SessionEvent, StoreTask};

use super::Core;

impl Core {
    pub(super) fn ask_for_quote(&mut self, event: &SessionEvent) {
        if let Some((chat, id)) = self.lacking_quote(event) {
            self.journal.request(StoreTask::Quote(chat, id, self.people.blocked()));
        }
    }

    pub(crate) fn handle_quote(&mut self, chat: Chat, quote: Quote) {
        let Key::Message(id) = quote.key else { return };
        if let Some(index) = self.events.iter().position(|(_, it)| self.lacking_quote(it) == Some((chat, id)))
            && let SessionEvent::Message(arrival) = &mut self.events[index].1
        {
            arrival.message.text.quote = Some(Box::new(quote));
        }
    }

    pub(super) fn lacking_quote(&self, event: &SessionEvent) -> Option<(Chat, MessageId)> {
        let SessionEvent::Message(Arrival { chat, message, origin, .. }) = event else { return None };
        let is_wanted = self.config.resolves_quotes && *origin != Origin::Synced { is_fresh: false };
        if !is_wanted || message.text.quote.is_some() {
            return None;
        }
        Some((*chat, message.text.reply_to()?))
    }
}
