//! Deleted texts leave all that the screen keeps beside its scene.

use decury_model::records::journal_record::ErasedOn;
use decury_model::{Change, ErrorCode, PeopleNotice};

use super::*;

fn erased(place: ErasedOn) -> SessionEvent {
    SessionEvent::Notice { re: None, notice: PeopleNotice::Erased(group("camp"), place).into() }
}

#[test]
fn a_withdrawn_message_leaves_the_results_of_a_search() {
    let mut stage = Stage::after(0);
    stage.hears(found(Some(9), group("camp"), 7));
    stage.shows(": found");
    let id = MessageId { sender: member("bob"), count: 7 };
    let quote = rows::Quote::missing(id);
    stage.hears(SessionEvent::Amended {
        chat: group("camp"),
        id,
        from: user("bob"),
        change: Change::Unsend,
        quote,
    });
    stage.lacks(": found");
}

#[test]
fn a_deleted_conversation_leaves_the_typed_lines_and_the_news() {
    let mut stage = Stage::after(0);
    stage.types("regret\r");
    let re = stage.asked(|command| matches!(command, Command::Send { .. }));
    stage.hears(SessionEvent::Error {
        re,
        code: ErrorCode::Abandoned,
        id: None,
        text: decury_model::Sentence::words("not sent"),
    });
    let (id, text) = (MessageId { sender: member("ann"), count: 1 }, Text::plain("regret".into()));
    stage.hears(SessionEvent::Stored { id, to: user("bob"), text, carrier: Some(user("cleo")) });
    stage.hears(erased(ErasedOn::ThisComputer));
    stage.key(KeyCode::Up);
    stage.lacks("regret");
    assert!(!stage.app.notices.listed(&stage.app.state).contains("regret"));
}

#[test]
fn a_draft_outlasts_a_deletion_from_another_computer() {
    let mut stage = Stage::after(0);
    stage.types("a new thought");
    stage.hears(erased(ErasedOn::AnotherComputer));
    stage.shows("a new thought");
}
