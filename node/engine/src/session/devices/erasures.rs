//! The notes that tell another computer of a deleted conversation.

use decury_model::Chat;
use decury_model::messages::erasure::{Erasure, ErasureDates};
use decury_model::payload::device::{DeviceNote, ERASED_MAX, SharedChat};

use crate::session::context::Core;

/// Returns the notes about a deletion.
pub(super) fn erasure_notes(core: &Core, chat: Chat, erasure: &Erasure) -> Vec<DeviceNote> {
    let Some(chat) = shared(core, chat) else { return Vec::new() };
    // This one goes first. After the others, its dates would look like an echo.
    let by_dates = erasure.by_dates.map(|dates| dated_note(chat.clone(), dates));
    let runs = Vec::from_iter(erasure.runs());
    let note = |some: &[_]| DeviceNote::Erased(chat.clone(), erasure.dates, some.iter().copied().collect());
    by_dates.into_iter().chain(runs.chunks(ERASED_MAX).map(note)).collect()
}

fn shared(core: &Core, chat: Chat) -> Option<SharedChat> {
    match chat {
        Chat::Group(group) => Some(SharedChat::Group(Box::new(core.history_of(group)?.clone()))),
        // The key was a stranger's when this was deleted, and would now mean a known person's whole conversation.
        Chat::User(user) if core.people.current_name(user) != user => None,
        Chat::User(user) => Some(SharedChat::Private(user.into(), core.people.key(user)?)),
    }
}

fn dated_note(chat: SharedChat, dates: ErasureDates) -> DeviceNote {
    match chat {
        SharedChat::Group(identity) => DeviceNote::ErasedGroup(identity, dates),
        SharedChat::Private(name, key) => DeviceNote::ErasedPrivate(name, key, dates),
    }
}
