//! Parsers for the arguments of commands.

use std::str::FromStr;

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::limits::MESSAGE_MAX;
use decury::order::Order;

use super::words::{
    CommandError, bare, bare_title, chats, group_name, is_keyword, is_quote, is_secret_option,
    name_and_order, on_or_off, path, shortened, split_word, user_name, without_margins,
};
use crate::records::journal_record::{ExportFormat, HISTORY_QUERY_DEFAULT, HISTORY_QUERY_MAX};
use crate::{
    Alerts, Argument, BadAlerts, BadFaultRule, BadGroupTitle, BadInvitation, BadPattern, BadShortText,
    Change, Chat, Command, DeviceCommand, DoorRequest, ErrorCode, FaultChange, HistoryPart, HostName,
    Management, MessageRef, PeopleCommand, Response, Sentence, Title, fold, sanitise, search_terms, sentence,
};

/// The text after a command's name.
pub(super) struct Arguments<'a> {
    /// The usage of the command, for errors.
    pub(super) usage: &'static str,
    /// What no parser has taken yet, as it was typed.
    pub(super) rest: &'a str,
    /// Whether a program has written the line.
    pub(super) is_script: bool,
}

/// Creates a private message from the typed receiver and text, or a message to a group if the receiver begins with `#`.
pub(super) fn private(receiver: &str, text: &str) -> Result<Command, CommandError> {
    let receiver = bare(receiver.strip_suffix(':').unwrap_or(receiver));
    let to = match receiver.starts_with('#') {
        true => Chat::Group(group_name(receiver)?),
        false => Chat::User(user_name(receiver)?),
    };
    message(Some(to), text)
}

/// Creates a message. `None` stands for the current group.
pub(super) fn message(to: Option<Chat>, text: &str) -> Result<Command, CommandError> {
    let text = safe_text(text)?;
    Ok(match to {
        None => Command::Send { group: None, text },
        Some(Chat::Group(group)) => Command::Send { group: Some(group), text },
        Some(Chat::User(to)) => Command::Private { to, text },
    })
}

/// Replaces the unsafe characters in each line of a message, and checks its length.
pub(super) fn safe_text(text: &str) -> Result<Bytes, CommandError> {
    let safe = text.lines().map(sanitise).collect::<Vec<_>>().join("\n");
    match (safe.len() <= MESSAGE_MAX, text.len() <= MESSAGE_MAX) {
        (true, _) => Ok(safe.into()),
        (false, false) => Err(too_long()),
        (false, true) => {
            let (code, why) = too_long();
            Err((code, sentence!("with its control characters replaced, the text is {why}")))
        }
    }
}

/// Parses a name, a title or a reaction. `code` is that of an invalid one.
pub(super) fn short_text<T: FromStr<Err = BadShortText>>(
    text: &str,
    code: ErrorCode,
) -> Result<T, CommandError> {
    text.parse().map_err(|bad: BadShortText| match bad {
        BadShortText::TooLong(..) => (ErrorCode::TooLong, bad.to_sentence()),
        _ => (code, bad.to_sentence()),
    })
}

/// Creates the error for a text that is too long.
pub(super) fn too_long() -> CommandError {
    (ErrorCode::TooLong, sentence!("longer than {MESSAGE_MAX} bytes; message not sent"))
}

pub(super) fn manage(group: Option<GroupName>, what: Management) -> Command {
    Command::People(PeopleCommand::Manage(group, what))
}

pub(super) fn amend(message: Option<MessageRef>, change: Change) -> Command {
    Command::People(PeopleCommand::Respond { chat: None, message, response: Response::Amend(change) })
}

impl<'a> Arguments<'a> {
    /// Takes the next word, and one blank after it.
    pub(super) fn word(&mut self) -> Option<&'a str> {
        let (word, rest) = split_word(self.rest);
        self.rest = rest;
        (!word.is_empty()).then_some(word)
    }

    /// Returns the next word without taking it. It is empty at the end.
    pub(super) fn peek(&self) -> &'a str {
        split_word(self.rest).0
    }

    pub(super) fn take_rest(&mut self) -> &'a str {
        std::mem::take(&mut self.rest)
    }

    /// Like a command's help, this is English in every language.
    pub(super) fn wrong(&self, reason: Sentence) -> CommandError {
        (ErrorCode::BadCommand, Sentence::advising(reason, sentence!("usage: {usage}", usage = self.usage)))
    }

    fn unexpected(&self, word: &str) -> CommandError {
        self.wrong(sentence!("unexpected argument: {word}", word = shortened(word)))
    }

    pub(super) fn group(&mut self) -> Result<GroupName, CommandError> {
        self.group_or_none()?.ok_or_else(|| self.wrong(sentence!("no group given")))
    }

    pub(super) fn user(&mut self) -> Result<UserName, CommandError> {
        let user = self.word().ok_or_else(|| self.wrong(sentence!("no user given")))?;
        user_name(user).map_err(|(_, why)| self.wrong(why))
    }

    /// Parses a user, a code that may have blanks between its digits, and `--other` or `--as USER`.
    pub(super) fn verify(&mut self) -> Result<Command, CommandError> {
        let user = self.user()?;
        let (mut digits, mut is_other, mut person) = (Vec::new(), false, None);
        while let Some(word) = self.word() {
            match word {
                "--other" | "--as" if person.is_some() => return Err(self.unexpected(word)),
                "--as" if is_other => return Err(self.unexpected(word)),
                "--as" => person = Some(self.user()?),
                "--other" => is_other = true,
                // These would count as a wrong code, which is an alarm.
                _ if word.starts_with("--as") || (person.is_some() && word.contains(char::is_alphabetic)) => {
                    return Err(self.unexpected(word));
                }
                _ => digits.push(word),
            }
        }
        let code = Some(digits.join(" ")).filter(|code| !code.is_empty());
        Ok(if is_other { Command::TellApart { user, code } } else { Command::Verify { user, code, person } })
    }

    /// Parses a pattern. It takes the whole text after the name, since a regular expression may contain blanks.
    /// After it, `after NAME` may follow.
    pub(super) fn users(&mut self) -> Result<Command, CommandError> {
        let (text, after) = continuation(self.take_rest().trim());
        if text.is_empty() {
            return Ok(Command::Users { pattern: None, after });
        }
        if let Some(second) = text.split_whitespace().nth(1).filter(|_| !text.starts_with('/')) {
            return Err(self.unexpected(second));
        }
        let pattern = text.strip_prefix('@').unwrap_or(text);
        let pattern = pattern.parse().map_err(|bad: BadPattern| self.wrong(Sentence::words(bad)))?;
        Ok(Command::Users { pattern: Some(pattern), after })
    }

    /// Parses a message's id, `last`, or the name of the user whose latest message is meant.
    pub(super) fn message(&mut self) -> Result<MessageRef, CommandError> {
        let word = self.word().ok_or_else(|| self.wrong(sentence!("no message given")))?;
        if is_keyword(word, "last") {
            return Ok(MessageRef::Last);
        }
        let id = bare(word).parse().map(MessageRef::Id);
        id.or_else(|_| user_name(word).map(MessageRef::LatestOf)).map_err(|(_, why)| self.wrong(why))
    }

    /// Parses the message to answer, perhaps behind its group, and the whole text after the following blank.
    pub(super) fn reply(&mut self) -> Result<Command, CommandError> {
        let group = if bare(self.peek()).starts_with('#') { Some(self.group()?) } else { None };
        let to = self.message()?;
        let text = without_margins(self.take_rest());
        match if text.contains('\n') { text } else { text.trim_start() } {
            "" => Err(self.wrong(sentence!("no text given"))),
            text => Ok(Command::Reply { group, to, text: safe_text(text)? }),
        }
    }

    /// Parses a text in JSON's notation, perhaps behind its receiver, or the id of the message that it answers.
    pub(super) fn quoted(&mut self) -> Result<Command, CommandError> {
        let has_receiver = !self.peek().starts_with(is_quote) && self.rest.split_whitespace().count() > 1;
        let receiver = if has_receiver { self.word() } else { None };
        let quoted = self.take_rest().trim();
        if !quoted.starts_with('"') {
            return Err(self.wrong(sentence!("expected a text in straight double quotation marks")));
        }
        let text: String = serde_json::from_str(quoted)
            .map_err(|why| self.wrong(sentence!("invalid JSON: {why}", why = Sentence::words(why))))?;
        match (without_margins(&text), receiver) {
            ("", _) => Err(self.wrong(sentence!("no text given"))),
            (text, Some(receiver)) => match receiver.parse() {
                Ok(id) => Ok(Command::Reply { group: None, to: MessageRef::Id(id), text: safe_text(text)? }),
                Err(_) => private(receiver, text),
            },
            (text, None) => message(None, text),
        }
    }

    /// Parses the format of an export, and the whole text after it as the file's path.
    pub(super) fn export(&mut self) -> Result<Command, CommandError> {
        let (format, rest) = split_word(self.take_rest());
        let formats =
            [("text", ExportFormat::Text), ("json", ExportFormat::Json), ("shiviz", ExportFormat::Shiviz)];
        match (formats.into_iter().find(|(name, _)| is_keyword(format, name)), path(rest)) {
            (Some(_), "") => Err(self.wrong(sentence!("no file given"))),
            (Some((_, format)), path) => Ok(Command::Export { chat: None, format, path: path.into() }),
            (None, "") => Err(self.wrong(sentence!("expected a format and a file"))),
            (None, _) => Err(self.wrong(sentence!("unknown format {word}", word = shortened(format)))),
        }
    }

    /// Parses the conversation to switch to.
    pub(super) fn switch(&mut self) -> Result<Command, CommandError> {
        Ok(match self.spoken_chat()? {
            Chat::User(user) => Command::TalkTo { user },
            Chat::Group(group) => Command::Switch { group },
        })
    }

    /// Parses a user with `@`, or the whole text as a group's name.
    pub(super) fn spoken_chat(&mut self) -> Result<Chat, CommandError> {
        if bare(self.peek()).starts_with('@') {
            return Ok(Chat::User(self.user()?));
        }
        let words = Vec::from_iter(self.take_rest().split_whitespace());
        Ok(Chat::Group(self.spoken_name(&words)?.0))
    }

    /// Parses a group, or a user with `@`.
    fn chat(&mut self) -> Result<Chat, CommandError> {
        if bare(self.peek()).starts_with('@') {
            Ok(Chat::User(self.user()?))
        } else {
            Ok(Chat::Group(self.group()?))
        }
    }

    /// Parses the receivers that a name may mean, and the whole text after it as the file's path.
    pub(super) fn send_file(&mut self) -> Result<Command, CommandError> {
        let (name, rest) = split_word(self.take_rest());
        match path(rest) {
            "" => Err(self.wrong(sentence!("expected a receiver and a file"))),
            path => Ok(Command::SendFile {
                chats: chats(name)?,
                path: path.into(),
                note: Default::default(),
                is_original: false,
            }),
        }
    }

    /// Parses a file's number, if there is one, and the whole text after it as a path.
    pub(super) fn accept_file(&mut self) -> Result<Command, CommandError> {
        let text = self.take_rest();
        let (first, rest) = split_word(text);
        let (number, path) = first.parse().map_or((None, path(text)), |number| (Some(number), path(rest)));
        Ok(Command::AcceptFile { number, path: (!path.is_empty()).then(|| path.into()) })
    }

    /// Parses the number of a file.
    pub(super) fn file_number(&mut self) -> Result<u32, CommandError> {
        let word = self.word().ok_or_else(|| self.wrong(sentence!("no number given")))?;
        bare(word)
            .parse()
            .map_err(|_| self.wrong(sentence!("{word} is not the number of a file", word = shortened(word))))
    }

    pub(super) fn host(&mut self) -> Result<HostName, CommandError> {
        let word = self.word().ok_or_else(|| self.wrong(sentence!("no address given")))?;
        let why = match bare(word).parse() {
            Ok(HostName::Address(at)) if at.ip().is_unspecified() => "it names no particular computer",
            Ok(host) => return Ok(host),
            Err(_) => "expected HOST:PORT with a port from 1 to 65535, as in 192.0.2.7:40715",
        };
        Err(self.wrong(sentence!(
            "invalid address {word}: {why}",
            word = shortened(word),
            why = Sentence::words(why)
        )))
    }

    /// Parses which messages the bell rings for, and perhaps a conversation before or after that.
    pub(super) fn notify(&mut self) -> Result<Command, CommandError> {
        if self.peek().is_empty() {
            return Ok(Command::NotifyChoices);
        }
        let begins_with_chat =
            bare(self.peek()).parse::<Alerts>().is_err() && self.rest.split_whitespace().count() > 1;
        let mut chat = if begins_with_chat { Some(self.chat()?) } else { None };
        let word = bare(self.word().unwrap_or_default());
        let of = word.parse().map_err(|bad: BadAlerts| self.wrong(Sentence::words(bad)))?;
        if chat.is_none() && !self.peek().is_empty() {
            chat = Some(self.chat()?);
        }
        Ok(Command::Notify { of, chat })
    }

    /// Parses the word `on` or `off`.
    pub(super) fn on_or_off(&mut self) -> Result<bool, CommandError> {
        self.word().and_then(on_or_off).ok_or_else(|| self.wrong(sentence!("expected on or off")))
    }

    /// Parses a group and the `@USER` who gets its invitation. Both are optional, and may come in any order.
    pub(super) fn invite(&mut self) -> Result<Command, CommandError> {
        let mut user = self.addressed_user()?;
        let group = self.group_or_none()?;
        if user.is_none() {
            user = self.addressed_user()?;
        }
        Ok(user.map_or(Command::Invite { group }, |user| manage(group, Management::Invite(user))))
    }

    fn addressed_user(&mut self) -> Result<Option<UserName>, CommandError> {
        if self.peek().starts_with('@') { self.user().map(Some) } else { Ok(None) }
    }

    /// Parses an invitation anywhere in the text, or a group with its order and `--secret`.
    pub(super) fn join(&mut self) -> Result<Command, CommandError> {
        let is_option = |word: &&str| is_secret_option(word) || word.parse::<Order>().is_ok();
        let words: Vec<&str> = self.rest.split_whitespace().collect();
        match (self.take_rest().parse(), &words[..]) {
            (Ok(_), [_, option]) if is_option(option) => return Err(self.unexpected(option)),
            (Ok(invitation), _) => return Ok(Command::Accept { invitation: Box::new(invitation) }),
            // A group may be called like the prefix, and have an order behind it.
            (Err(BadInvitation::Damaged), [word, ..]) if name_and_order(word).is_some() => {}
            (Err(BadInvitation::Other), _) => {}
            (Err(bad), _) => return Err((ErrorCode::BadCommand, bad.to_sentence())),
        }
        let (secret, mut words): (Vec<&str>, Vec<&str>) =
            words.into_iter().partition(|word| is_secret_option(word));
        if let Some((name, order)) = words.first().copied().and_then(name_and_order) {
            words.splice(..1, [name, order]);
        }
        let last = words.last().filter(|_| words.len() > 1);
        let order = last.and_then(|word| {
            bare(word).parse().ok().filter(|_| !word.ends_with(is_quote) || word.starts_with(is_quote))
        });
        words.truncate(words.len() - usize::from(order.is_some()));
        // A script means what it says, and a hint must not change that.
        let hint = if self.is_script {
            None
        } else {
            misunderstanding(&words).map(|why| self.wrong(Sentence::words(why)))
        };
        let (group, title) = self.spoken_name(&words).map_err(|error| hint.clone().unwrap_or(error))?;
        let mut join = if secret.is_empty() {
            Command::Join { group, order }
        } else {
            Command::CreateSecret { group, order }
        };
        if let Some(title) = title {
            join = Command::Titled(title, Box::new(join));
        }
        Ok(match hint {
            Some((_, hint)) => Command::UnlessNew(hint, Box::new(join)),
            None => join,
        })
    }

    /// Parses a group's name as people write it. One that is no handle becomes the title, from which the handle is derived.
    fn spoken_name(&self, words: &[&str]) -> Result<(GroupName, Option<Title>), CommandError> {
        let [first, rest @ ..] = words else { return Err(self.wrong(sentence!("no group given"))) };
        let plain = self.named_group(first);
        if !first.starts_with(is_quote) {
            // A mistyped order or option must not found another group.
            if let Some(word) =
                rest.iter().find(|word| word.starts_with("--") || word.parse::<Order>().is_ok())
            {
                return Err(self.unexpected(word));
            }
            if let [word] = rest
                && plain.is_ok()
                && is_near_order(word)
            {
                let why = "the order must be fifo, causal, total or safe; put a name with spaces in quotation marks";
                return Err(self.wrong(sentence!(
                    "unknown order {word}: {why}",
                    word = shortened(word),
                    why = Sentence::words(why)
                )));
            }
        }
        match (plain, Title::as_name(bare_title(&words.join(" ")))) {
            (Ok(group), _) if rest.is_empty() => Ok((group, None)),
            (_, Ok((group, title))) => Ok((group, Some(title))),
            (Err(error), Err(bad)) if bad == BadGroupTitle::Word || first.starts_with("--") => Err(error),
            (_, Err(bad)) => Err((ErrorCode::BadName, bad.to_sentence())),
        }
    }

    /// Parses an optional group, which may have any name if that is in quotation marks.
    pub(super) fn quoted_group_or_none(&mut self) -> Result<Option<GroupName>, CommandError> {
        if !self.peek().starts_with(is_quote) {
            return self.group_or_none();
        }
        let words: Vec<&str> = self.take_rest().split_whitespace().collect();
        Ok(Some(self.spoken_name(&words)?.0))
    }

    /// Parses an optional group.
    pub(super) fn group_or_none(&mut self) -> Result<Option<GroupName>, CommandError> {
        self.word().map(|word| self.named_group(word)).transpose()
    }

    fn named_group(&self, word: &str) -> Result<GroupName, CommandError> {
        if word.starts_with("--") {
            return Err(self
                .wrong(sentence!("expected a group's name in the place of {word}", word = shortened(word))));
        }
        group_name(word)
    }

    /// Parses `before ID` or `after ID`, if that comes next.
    fn history_part(&mut self, part: &mut HistoryPart) {
        let (word, rest) = split_word(self.rest);
        let (id, rest) = split_word(rest);
        let Ok(id) = bare(id).parse() else { return };
        *part = match (is_keyword(word, "before"), is_keyword(word, "after")) {
            (true, _) => HistoryPart::Before(id),
            (_, true) => HistoryPart::After(id),
            _ => return,
        };
        self.rest = rest;
    }

    /// Parses a history request: the conversation, the number of messages and the part.
    ///
    /// A name stands for the group if there is one with that name, and otherwise for the user. A `#` before it always
    /// means a group, and `@` a user. A number alone is not a name.
    pub(super) fn history(&mut self) -> Result<Command, CommandError> {
        let mut part = HistoryPart::Latest;
        let [first, second] = [(); 2].map(|()| {
            self.history_part(&mut part);
            self.word()
        });
        self.history_part(&mut part);
        let (name, number) = match (first, second) {
            (Some(word), None) if word.bytes().all(|b| b.is_ascii_digit()) => (None, Some(word)),
            both => both,
        };
        let wrong = |word: &str| match is_keyword(word, "before") || is_keyword(word, "after") {
            true => self.wrong(sentence!("expected a message's ID, as json mode shows it, behind {word}")),
            false => self.wrong(sentence!("N must be a number from 1 to {HISTORY_QUERY_MAX}")),
        };
        let last = number.map(|word| {
            word.parse().ok().filter(|n| (1..=HISTORY_QUERY_MAX).contains(n)).ok_or_else(|| wrong(word))
        });
        let chats = name.map(chats).transpose()?.unwrap_or_default();
        Ok(Command::History { chats, last: last.unwrap_or(Ok(HISTORY_QUERY_DEFAULT))?, part })
    }

    /// Parses the words of a search.
    pub(super) fn find(&mut self) -> Result<Command, CommandError> {
        let query = self.take_rest().trim();
        let first =
            query.split_once(char::is_whitespace).filter(|(word, _)| *word == "--all").map(|(_, rest)| rest);
        let rest = first.or(query.strip_suffix(" --all"));
        let is_all = rest.is_some();
        let words = search_terms(rest.unwrap_or(query));
        if words.is_empty() {
            Err(self.wrong(sentence!("no words given")))
        } else {
            Ok(Command::Find { chat: None, words, is_all })
        }
    }

    /// Parses the message to pin, the sign for none, or nothing.
    pub(super) fn pin(&mut self) -> Result<Command, CommandError> {
        match self.peek() {
            "" => Ok(Command::History { chats: Vec::new(), last: 1, part: HistoryPart::Pinned }),
            "-" => {
                self.word();
                Ok(Command::Unpin { group: None })
            }
            _ => {
                let message = self.own_message()?;
                Ok(Command::People(PeopleCommand::Respond { chat: None, message, response: Response::Pin }))
            }
        }
    }

    /// Parses a receiver's name, and the whole text after the following blank.
    pub(super) fn private(&mut self) -> Result<Command, CommandError> {
        let (user, text) = split_word(self.take_rest());
        match (user, text.trim()) {
            ("", _) => Err(self.wrong(sentence!("no user given"))),
            (_, "") => Err(self.wrong(sentence!("no text given"))),
            _ => private(user, text),
        }
    }

    pub(super) fn fault_change(&mut self) -> Result<Option<FaultChange>, CommandError> {
        let Some(word) = self.word() else { return Ok(None) };
        if is_keyword(word, "clear") {
            return Ok(Some(FaultChange::Clear));
        }
        let rule = bare(word).parse().map_err(|bad: BadFaultRule| self.wrong(Sentence::words(bad)))?;
        Ok(Some(FaultChange::Add(rule)))
    }

    /// Parses a group and whether to store its messages, in either order.
    pub(super) fn keep(&mut self) -> Result<Command, CommandError> {
        let (first, second) = (self.word(), self.word());
        let (group, is_on) = match (first.and_then(on_or_off), second.and_then(on_or_off)) {
            (_, Some(is_on)) => (first, is_on),
            (Some(is_on), None) => (second, is_on),
            (None, None) => return Err(self.wrong(sentence!("expected a group, and on or off"))),
        };
        let group = self.named_group(group.ok_or_else(|| self.wrong(sentence!("no group given")))?)?;
        Ok(Command::Keep { group, is_on })
    }

    /// Parses a name, a title or a reaction. A hyphen stands for none.
    pub(super) fn short_text<T: FromStr<Err = BadShortText>>(
        &mut self,
        code: ErrorCode,
    ) -> Result<Option<T>, CommandError> {
        match self.take_rest().trim() {
            "" => Err(self.wrong(sentence!("no text given"))),
            "-" => Ok(None),
            text => short_text(text, code).map(Some),
        }
    }

    pub(super) fn react(&mut self) -> Result<Command, CommandError> {
        let message = self.message()?;
        self.rest = match self.rest.trim() {
            "+1" => "👍",
            "-1" => "👎",
            "<3" => "❤️",
            emoji => emoji,
        };
        Ok(amend(Some(message), Change::React(self.short_text(ErrorCode::BadText)?)))
    }

    /// Parses the id of a message, or `last` or the user's own name for the latest one.
    pub(super) fn own_message(&mut self) -> Result<Option<MessageRef>, CommandError> {
        let is_last = is_keyword(self.peek(), "last");
        self.message().map(|message| (!is_last).then_some(message))
    }

    pub(super) fn edit(&mut self) -> Result<Command, CommandError> {
        let message = self.own_message()?;
        match without_margins(self.take_rest()) {
            "" => Err(self.wrong(sentence!("no text given"))),
            text => Ok(amend(message, Change::Edit(safe_text(text)?))),
        }
    }

    pub(super) fn about_member(&mut self, what: fn(UserName) -> Management) -> Result<Command, CommandError> {
        let user = self.user()?;
        Ok(manage(self.group_or_none()?, what(user)))
    }

    pub(super) fn door(&mut self, request: fn(String) -> DoorRequest) -> Result<Command, CommandError> {
        let name = bare(self.take_rest().trim()).trim_start_matches('@');
        if name.is_empty() {
            return Err(self.wrong(sentence!("no name given")));
        }
        Ok(Command::People(PeopleCommand::Door(request(sanitise(name).chars().take(128).collect()))))
    }

    pub(super) fn device(&mut self) -> Result<Command, CommandError> {
        let rest: String = fold(self.take_rest()).chars().filter(|c| c.is_alphanumeric()).collect();
        let command = match (rest.as_str(), rest.parse()) {
            ("", _) => DeviceCommand::Code,
            ("off" | "no", _) => DeviceCommand::Off,
            (_, Ok(number)) if rest.len() == 6 => DeviceCommand::Confirm(number),
            _ => return Err(self.wrong(sentence!("expected the six digits that the new computer shows"))),
        };
        Ok(Command::Device(command))
    }

    /// Refuses what the command's parser has left.
    pub(super) fn end(mut self) -> Result<(), CommandError> {
        match self.word() {
            None => Ok(()),
            Some(word) => Err(self.unexpected(word)),
        }
    }
}

/// Explains the words of a group's name if they mean something else in other programs or in textbooks.
fn misunderstanding(words: &[&str]) -> Option<String> {
    let (first, last) = (*words.first()?, *words.last()?);
    if first.starts_with(is_quote) {
        return None;
    }
    let order = if words.len() > 1 { Some(last) } else { last.split_once(':').map(|(_, order)| order) };
    if let Some(word) = order
        && let Some(meant) = order_by_algorithm(word)
    {
        let why = format!("here it is called {meant}; put a name with spaces in quotation marks");
        return Some(format!("unknown order {word}: {why}"));
    }
    let why = match words {
        [_, _, ..] if is_keyword(last, "secret") || is_keyword(last, "private") => {
            "a group that needs an invitation takes --secret; put a name with spaces in quotation marks"
        }
        _ if !first.starts_with('#') => return None,
        _ if first.trim_end_matches(',').contains(',') || (words.len() > 1 && last.starts_with('#')) => {
            "join one group at a time"
        }
        [_] => return None,
        [_, word] if word.starts_with("--") || is_near_order(word) => return None,
        // The second word may be a password, so it is not repeated.
        _ => {
            "after a #, a name is one word. Groups have no passwords: --secret starts one that needs an \
             invitation. Put a name with spaces in quotation marks"
        }
    };
    Some(why.to_owned())
}

/// Returns the order that people may know by the name of its algorithm.
fn order_by_algorithm(word: &str) -> Option<Order> {
    match word.to_lowercase().as_str() {
        "isis" | "abcast" | "atomic" | "agreed" => Some(Order::Total),
        "cbcast" | "vector" => Some(Order::Causal),
        "uniform" => Some(Order::Safe),
        _ => None,
    }
}

/// Whether a word is an order with a typing error.
fn is_near_order(word: &str) -> bool {
    ["fifo", "causal", "total", "safe"]
        .iter()
        .any(|order| strsim::osa_distance(&word.to_lowercase(), order) <= order.len() / 3)
}

/// Splits `after NAME` from the end of a search for users.
fn continuation(text: &str) -> (&str, Option<UserName>) {
    let Some((rest, name)) = text.rsplit_once(char::is_whitespace) else { return (text, None) };
    let (pattern, keyword) =
        rest.trim_end().rsplit_once(char::is_whitespace).unwrap_or(("", rest.trim_end()));
    match user_name(name) {
        Ok(name) if is_keyword(keyword, "after") => (pattern.trim_end(), Some(name)),
        _ => (text, None),
    }
}
