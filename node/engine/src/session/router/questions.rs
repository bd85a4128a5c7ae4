//! Ends the questions that no longer apply.
//!
//! Many events can answer a question: a line here, a note from another computer, a member's move. A list of them would miss some,
//! so the part that has asked says whether it would still ask.

use decury_model::{Notice, SessionEvent};

use crate::session::Session;

impl Session {
    pub(super) fn drop_moot_questions(&mut self) {
        let core = &mut self.core;
        if !std::mem::take(&mut core.may_have_answers) {
            return;
        }
        let is_over = |notice: &&Notice| core.people.is_moot(notice) || self.facts.is_moot(core, notice);
        let over = Vec::from_iter(core.timeline.standing().filter(is_over).cloned());
        for notice in over {
            core.emit(SessionEvent::Over(notice));
        }
    }
}
