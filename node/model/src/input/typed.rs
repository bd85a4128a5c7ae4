//! Reads what a person has typed into an open conversation, on the full screen or at a client of the page's socket.

use bytes::Bytes;
use decury::base::id::MessageId;

use crate::input::{self, guard, line_kind};
use crate::{Chat, Command, ErrorCode, Invitation, MessageRef, Names, PeopleCommand, Response, sentence};

/// An entry of one or more lines.
#[derive(Clone, Copy, Debug)]
pub struct Typed<'a> {
    pub text: &'a str,
    /// The open conversation.
    pub chat: Option<Chat>,
    /// The message that a text answers.
    pub reply_to: Option<MessageId>,
    /// Whether the entry begins with a paste.
    pub is_pasted: bool,
    /// Whether the user has said that it is text, whatever it looks like.
    pub is_text: bool,
    /// Whether it has come over the page's socket, where only the name of a command makes one.
    pub is_on_page: bool,
}

impl Typed<'_> {
    /// Returns the entry's command. An empty entry has none.
    pub fn command(self, names: &Names) -> Option<Command> {
        let Typed { text, chat, reply_to, is_pasted, is_text, is_on_page } = self;
        let is_plain = is_on_page && line_kind::is_shorthand(text);
        let Some(chat) = chat else {
            let command =
                if is_plain { input::as_text(text, None) } else { input::parse_typed(text, names)? };
            return Some(match command {
                Command::Send { group: None, .. } => Command::Refuse {
                    code: ErrorCode::NoCurrentGroup,
                    text: sentence!("no conversation is open, so this was not sent; choose one first"),
                },
                command => command,
            });
        };
        // A terminal would have sent this to one person.
        if is_on_page && !is_text && text.lines().any(|line| guard::is_addressed(line, names)) {
            let (code, text) = guard::looks_like_command();
            return Some(Command::Refuse { code, text });
        }
        let mut command = input::parse_in(text, chat, reply_to, names)?;
        if is_text || is_unchanged_text(&command, chat, text, is_pasted) {
            command = message_to(chat, reply_to, text);
        } else if is_plain {
            command = input::held_invitation(text).unwrap_or_else(|| message_to(chat, reply_to, text));
        }
        let commands = text.lines().skip(1).filter(|line| !(is_on_page && line_kind::is_shorthand(line)));
        let is_doubtful = !is_text && text_for(&command, chat).is_some();
        if is_doubtful && let Some(held) = input::held_lines(commands) {
            return Some(held);
        }
        Some(command)
    }
}

/// Whether a line is a text that must arrive exactly as it is.
///
/// The parser drops a last line break, and takes a doubled sign for an escape. A paste that begins with `//`, `/*` or
/// `>>>` is code, though, and no attempt at a command.
fn is_unchanged_text(command: &Command, chat: Chat, typed: &str, is_pasted: bool) -> bool {
    let is_code = match typed.as_bytes() {
        [b'!' | b'/', next, ..] | [b'>', b'>', next @ b'>', ..] => is_pasted && next.is_ascii_punctuation(),
        _ => false,
    };
    // A doubled sign escapes a command, but no command follows in "!!! great news" or "!?".
    let is_exclamation = typed.starts_with('!')
        && !typed.trim_start_matches('!').starts_with(char::is_alphanumeric)
        && typed[1..].starts_with(['!', '?']);
    let is_code = is_code || is_exclamation;
    let is_unknown = command.refusal() == Some(ErrorCode::BadCommand);
    match text_for(command, chat) {
        Some(text) => is_code || typed.strip_suffix('\n').is_some_and(|line| line == text),
        None => is_code && is_unknown && Invitation::find_all(typed).next().is_none(),
    }
}

/// Returns the text that a command sends to this conversation, if it does.
pub fn text_for(command: &Command, chat: Chat) -> Option<&Bytes> {
    match command {
        Command::Send { group, text } | Command::Reply { group, text, .. } => {
            (group.map(Chat::Group) == Some(chat)).then_some(text)
        }
        Command::Private { to, text } => (Chat::User(*to) == chat).then_some(text),
        Command::People(PeopleCommand::Respond {
            chat: its,
            response: Response::Reply(text) | Response::GroupReply { text, .. },
            ..
        }) => (*its == Some(chat)).then_some(text),
        _ => None,
    }
}

pub(super) fn message_to(chat: Chat, reply_to: Option<MessageId>, typed: &str) -> Command {
    // The parser drops this line break, and so keeps the text's own.
    match input::as_text(&format!("{typed}\n"), None) {
        Command::Send { text, .. } => input::message_in(chat, reply_to.map(MessageRef::Id), text),
        refusal => refusal,
    }
}
