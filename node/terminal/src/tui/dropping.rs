//! Removes deleted texts from what the screen keeps beside its scene.

use decury_model::records::journal_record::ErasedOn;
use decury_model::session::dropped::DroppedTexts;

use super::overlay::{Action, Menu, Overlay};
use super::{App, Purpose};

impl App {
    pub(super) fn drop_texts(&mut self, texts: DroppedTexts) {
        if self.state.model.me().is_some_and(|me| texts.may_be_typed_by(me)) {
            self.draft.forget();
            self.notices.drop_quotes();
        }
        self.drop_from_menu(texts);
        self.drop_from_drafts(texts);
    }

    fn drop_from_menu(&mut self, texts: DroppedTexts) {
        let Some(Overlay::Menu(menu)) = &mut self.overlay else { return };
        let is_dropped = |id| self.state.open.is_some_and(|chat| texts.may_have(chat, id));
        let offers_dropped = |(_, action): &(String, Action)| match *action {
            Action::Reply(id) | Action::React(id) | Action::Edit(id) => is_dropped(id),
            _ => false,
        };
        if menu.items.iter().any(offers_dropped) {
            self.overlay = None;
        } else {
            drop_found(menu, texts);
        }
    }

    fn drop_from_drafts(&mut self, texts: DroppedTexts) {
        if let DroppedTexts::Conversation(chat, ErasedOn::ThisComputer) = texts {
            self.drafts.remove(&Some(chat));
            // What stands in the input may be typed after the command, unless it has come back unsent.
            if self.state.open == Some(chat) && self.returned.as_deref() == Some(self.draft.text()) {
                self.draft.replace("");
            }
        }
        self.returned = None;
        // An edit begins with the text of its message.
        for (chat, (text, purpose)) in &mut self.drafts {
            if let (Some(chat), Some(Purpose::Edit(id, former))) = (*chat, &*purpose)
                && texts.may_have(chat, *id)
            {
                text.clone_from(former);
                *purpose = None;
            }
        }
        if let (Some(chat), Some(Purpose::Edit(id, _))) = (self.state.open, &self.purpose)
            && texts.may_have(chat, *id)
        {
            self.set_purpose(None);
        }
    }
}

/// Removes the messages that a search has found.
fn drop_found(menu: &mut Menu, texts: DroppedTexts) {
    let is_dropped = |(_, action): &(String, Action)| matches!(*action, Action::Jump(chat, id) if texts.may_have(chat, id));
    while let Some(place) = menu.items.iter().position(is_dropped) {
        menu.items.remove(place);
        menu.marks.remove(place);
        menu.index = 0;
    }
}
