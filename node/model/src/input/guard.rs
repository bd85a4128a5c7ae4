//! Holds back a text that was probably not meant for its conversation, so that a screen can ask. It changes and runs nothing.

use super::naming::Naming;
use super::words::CommandError;
use super::{held_invitation, line_kind, parse_in};
use crate::{Chat, Command, ErrorCode, Names, Sentence, sentence};

/// Refuses an invitation, a command, and a text in which a later line chooses other readers.
pub fn check(text: &str, names: &Names) -> Result<(), (ErrorCode, Sentence)> {
    if let Some(Command::Refuse { code, text } | Command::RefuseJoin { code, text }) = held_invitation(text) {
        return Err((code, text));
    }
    let chooses_readers = |line| match line_kind::addressee(line) {
        Some(_) => is_addressed(line, names),
        None => line_kind::chooses_readers(line),
    };
    if is_command(text, names) || text.lines().any(chooses_readers) {
        return Err(looks_like_command());
    }
    Ok(())
}

pub(super) fn looks_like_command() -> CommandError {
    (ErrorCode::LooksLikeCommand, sentence!("this looks like a command, and was not sent"))
}

/// Whether a text begins like a command. `!?` is one too, but people mean it as text.
fn is_command(text: &str, names: &Names) -> bool {
    line_kind::is_named_command(text) || is_addressed(text, names)
}

/// Whether a line has `>>` before a known user's name. Before anything else, that begins a quotation.
pub(super) fn is_addressed(line: &str, names: &Names) -> bool {
    let Some(addressee) = line_kind::addressee(line) else { return false };
    let first_word = addressee.split_whitespace().next().unwrap_or_default();
    // A name that fits several users is an error.
    let is_known = |name| !matches!(Naming { names, is_script: false }.whole(name), Ok(None));
    is_known(&addressee) || is_known(first_word)
}

/// Returns what a text does as a command, if it can run as one.
pub fn as_command(text: &str, chat: Chat, names: &Names) -> Option<Command> {
    if !is_command(text, names) {
        return None;
    }
    let command = parse_in(text.trim(), chat, None, names)?;
    let has_stray_characters = command.refusal() == Some(ErrorCode::LooksLikeCommand);
    (!has_stray_characters).then_some(command)
}
