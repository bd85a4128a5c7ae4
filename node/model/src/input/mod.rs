//! Parses input lines into commands, for every front end.
//!
//! A line that begins with `!` or `/` is a command. Any other line is text for the current group, as is a path such as
//! `/etc/hosts`. A line from a page may have line breaks, which remain. Text that was probably not meant for the group,
//! such as an invitation, is refused. An invalid line becomes [`Command::Refuse`], so that its answer keeps its place
//! among the others.

mod arguments;
pub mod command_table;
pub mod forms;
pub mod guard;
pub mod line_kind;
pub mod line_reader;
pub mod naming;
pub mod suggest;
mod titles;
pub mod typed;
mod words;

use decury::base::id::MessageId;

use crate::{
    BadInvitation, Chat, Command, ErrorCode, Invitation, MessageRef, Names, PeopleCommand, Response,
    Sentence, sentence,
};
use arguments::too_long;
use line_kind::LineKind;
use line_reader::InputText;
use naming::Naming;
use words::{CommandError, is_secret_option};

/// The length in bytes from which a damaged invitation in a sentence counts as one, with its prefix.
const DAMAGED_MIN: usize = 24;
/// Words that may stand beside an invitation in a line that is meant to accept it.
const ACCEPTING: [&str; 4] = ["j", "join", "node", "decury"];

/// Parses a line of input that names users by their login names. Returns `None` if the line is empty.
pub fn parse(line: InputText<'_>) -> Option<Command> {
    parse_script(line, &Names::default())
}

/// Parses a line that a person has typed, who sees these names.
pub fn parse_typed(line: &str, names: &Names) -> Option<Command> {
    parse_text(line, Naming { names, is_script: false })
}

/// Parses a line of a script, which may also use these display names.
pub fn parse_script(line: InputText<'_>, names: &Names) -> Option<Command> {
    let not_text = |why: &str| (ErrorCode::BadText, Sentence::words(why));
    let (bytes, error) = match line {
        // Half of a line feed, which is all that remains of the last line.
        InputText::Whole([0]) => return None,
        InputText::Whole(bytes) => match std::str::from_utf8(bytes) {
            // In UTF-16, a zero stands beside each line feed.
            Ok(line) if matches!(bytes, [0, ..] | [.., 0]) && !line_kind::is_known_command(line) => {
                let why =
                    "the line has a zero byte, so it was not sent; remove that, and save scripts as UTF-8";
                (bytes, not_text(why))
            }
            Ok(line) => return parse_text(line, Naming { names, is_script: true }),
            Err(_) => {
                (bytes, not_text("the line is not valid UTF-8, so it was not sent; save scripts as UTF-8"))
            }
        },
        InputText::TooLong(start) => (start, too_long()),
    };
    Some(refusal(&String::from_utf8_lossy(bytes), error))
}

/// Parses a line that is typed in a conversation, which takes the place of the current group.
///
/// Text answers the message `reply_to`.
pub fn parse_in(line: &str, chat: Chat, reply_to: Option<MessageId>, names: &Names) -> Option<Command> {
    let mut command = parse_typed(line, names)?;
    match (&mut command, chat) {
        (Command::Send { group: None, text }, _) => {
            return Some(message_in(chat, reply_to.map(MessageRef::Id), text.clone()));
        }
        // The user has named neither the group nor the message, so the session must see whether a private one may be meant.
        (
            Command::Reply { group: None, to: to @ (MessageRef::LatestOf(_) | MessageRef::Last), text },
            Chat::Group(_),
        ) => {
            let response = Response::GroupReply { text: text.clone(), names_group: false };
            return Some(Command::People(PeopleCommand::Respond {
                chat: Some(chat),
                message: Some(*to),
                response,
            }));
        }
        (Command::Reply { group: None, to, text }, _) => {
            return Some(message_in(chat, Some(*to), text.clone()));
        }
        (
            Command::Export { chat: its, .. } | Command::People(PeopleCommand::Respond { chat: its, .. }),
            _,
        ) => *its = Some(chat),
        (Command::History { chats, .. }, _) if chats.is_empty() => chats.push(chat),
        _ => {}
    }
    if let (Some(group), Chat::Group(open)) = (command.group_mut(), chat) {
        group.get_or_insert(open);
    }
    Some(command)
}

/// Returns the command that sends a text to a conversation, perhaps as the answer to a message.
pub(super) fn message_in(chat: Chat, reply_to: Option<MessageRef>, text: bytes::Bytes) -> Command {
    match (chat, reply_to) {
        (Chat::Group(group), None) => Command::Send { group: Some(group), text },
        (Chat::Group(group), Some(to)) => Command::Reply { group: Some(group), to, text },
        (Chat::User(to), None) => Command::Private { to, text },
        (Chat::User(_), message) => {
            let response = Response::Reply(text);
            Command::People(PeopleCommand::Respond { chat: Some(chat), message, response })
        }
    }
}

/// Refuses a text in which a later line is a command that chooses other readers.
fn held_lines<'a>(mut later: impl Iterator<Item = &'a str>) -> Option<Command> {
    later.any(line_kind::chooses_readers).then(|| Command::Refuse {
        code: ErrorCode::LooksLikeCommand,
        text: sentence!("a later line looks like a command for other readers, so nothing was sent"),
    })
}

/// Makes a message of a line, whatever it looks like. `None` stands for the current group.
pub fn as_text(line: &str, to: Option<Chat>) -> Command {
    arguments::message(to, line).unwrap_or_else(|(code, text)| Command::Refuse { code, text })
}

fn parse_text(line: &str, naming: Naming<'_>) -> Option<Command> {
    // Each of several files that are joined begins with a byte order mark. DOS ends a file with Ctrl-Z.
    let unmarked = line.trim_start_matches(['\u{feff}', '\r']);
    if matches!(unmarked.trim(), "" | "\u{1a}") {
        return None;
    }
    let line = if line_kind::is_known_command(unmarked) { unmarked } else { line }.trim_end_matches('\r');
    let parsed = match line_kind::kind(line) {
        LineKind::Text(text) => {
            return Some(held_invitation(text).unwrap_or_else(|| as_text(text, None)));
        }
        LineKind::Command(sign, rest) => command_table::parse(sign, rest, naming),
        LineKind::Addressed(rest) => addressed(rest, naming),
        LineKind::Stray(what) => {
            if let Some(refusal) = held_invitation(line).filter(|_| line_kind::may_change_group(line)) {
                return Some(refusal);
            }
            let text = format!(
                "this looks like a command, but has {what}, so it was neither run nor sent; correct it, or send it as text \
                 with !p #GROUP in front"
            );
            Err((ErrorCode::LooksLikeCommand, Sentence::words(text)))
        }
    };
    Some(parsed.unwrap_or_else(|error| refusal(line, error)))
}

/// Refuses a text that is an invitation, or has one in it that may hold a group's key or a tracker's token.
///
/// No group stays current if the line may be meant to accept it, or if its rest may follow in the next line.
pub fn held_invitation(text: &str) -> Option<Command> {
    let is_accepting =
        |word: &str| word.is_empty() || ACCEPTING.iter().any(|known| known.eq_ignore_ascii_case(word));
    let is_bare = |beside: &str| beside.split(|c: char| !c.is_alphanumeric()).all(is_accepting);
    Invitation::find_all(text).find_map(|(range, found)| {
        let has_code = text[range.clone()].ends_with(|c: char| c.is_ascii_alphanumeric());
        let is_alone = has_code && is_bare(&text[..range.start]) && is_bare(&text[range.end..]);
        let code = ErrorCode::LooksLikeInvitation;
        let fact = match &found {
            Ok(Invitation { group, key: Some(_), .. }) => {
                sentence!("not sent, because this is an invitation to the secret group #{group:#}")
            }
            Ok(Invitation { group, tracker_token: Some(_), .. }) => {
                sentence!("not sent, because this is an invitation to #{group:#} with a tracker's token")
            }
            Ok(Invitation { group, .. }) if is_alone => {
                sentence!("not sent, because this is an invitation to #{group:#}")
            }
            Err(reason @ BadInvitation::Device(_)) => {
                return Some(Command::Refuse { code, text: sentence!("not sent: {reason}") });
            }
            Err(_) if is_alone || range.len() >= DAMAGED_MIN => {
                sentence!("not sent, because this is an invitation, or a part of one")
            }
            _ => return None,
        };
        let advice = sentence!("put !j in front to accept it, or !p USER or !p #GROUP to pass it on");
        let text = Sentence::list([fact, advice], Sentence::SEMICOLON);
        Some(if is_alone || found.is_err() {
            Command::RefuseJoin { code, text }
        } else {
            Command::Refuse { code, text }
        })
    })
}

/// Parses the rest of a line that started with `>>`.
fn addressed(line: &str, naming: Naming<'_>) -> Result<Command, CommandError> {
    let wrong = |reason| {
        (
            ErrorCode::BadCommand,
            Sentence::advising(reason, sentence!("usage: {usage}", usage = ">> USER: text")),
        )
    };
    let (user, text) = line.split_once([':', '\u{ff1a}']).ok_or_else(|| wrong(sentence!("missing colon")))?;
    let text = text.strip_prefix(char::is_whitespace).unwrap_or(text);
    match (user.trim(), text.trim()) {
        ("", _) => Err(wrong(sentence!("no user given"))),
        (_, "") => Err(wrong(sentence!("no text given"))),
        (name, _) => match naming.whole(name)? {
            Some(user) => arguments::message(Some(Chat::User(user)), text),
            None => titles::parse(name, naming, |name| arguments::private(name, text)),
        },
    }
}

/// Refuses a line. If it may be meant to change the group, the next lines must not go to the current one.
fn refusal(line: &str, (code, text): CommandError) -> Command {
    let text = text.rewritten(|argument| crate::sanitise(argument).into_owned());
    let is_secret = line.split_whitespace().any(is_secret_option);
    match is_secret || line_kind::may_change_group(line) || Invitation::find_all(line).next().is_some() {
        true => Command::RefuseJoin { code, text },
        false => Command::Refuse { code, text },
    }
}

#[cfg(test)]
mod tests;
