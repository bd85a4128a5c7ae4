//! The commands about people and their messages, with their parsers.

use std::str::FromStr;

use super::CommandSpec;
use crate::model::{
    BadShortText, Change, Command, DoorRequest, ErrorCode, Management, MessageRef, PeopleCommand, Response,
    sanitise,
};
use crate::ui::arguments::{Arguments, safe_text};
use crate::ui::words::{CommandError, bare, is_keyword, split_word, user_name, without_margins};

type Parser = fn(Arguments<'_>) -> Result<Command, CommandError>;

const fn command(
    names: &'static [&'static str],
    [usage, brief, about, example]: [&'static str; 4],
    parse: Parser,
) -> CommandSpec {
    CommandSpec { names, aliases: &[], usage, brief, about, example, parse: Some(parse) }
}

pub(super) static COMMANDS: &[CommandSpec] = &[
    command(
        &["nick"],
        [
            "!nick TEXT",
            "choose the name that others see",
            "choose the name that others see, of up to 32 characters in any script; !nick - shows your login name again",
            "!nick José",
        ],
        |arguments| {
            Ok(Command::People(PeopleCommand::Nick(short_text(
                &arguments,
                arguments.text,
                ErrorCode::BadName,
            )?)))
        },
    ),
    command(
        &["topic"],
        [
            "!topic TEXT",
            "give the group a title",
            "give the current group a title of up to 100 characters; !topic - removes it",
            "!topic Summer camp",
        ],
        |arguments| {
            Ok(manage(None, Management::Title(short_text(&arguments, arguments.text, ErrorCode::BadText)?)))
        },
    ),
    command(
        &["react"],
        [
            "!react USER|last|ID EMOJI",
            "react to a message",
            "react to the latest message of USER or of anyone, or to the one with this ID; +1 and <3 stand for their emoji, and - takes \
             your reaction back",
            "!react bob +1",
        ],
        react,
    ),
    command(
        &["edit"],
        [
            "!edit last|ID text",
            "change your message",
            "change the text of your last message, or of the one with this ID",
            "!edit last at eight, not seven",
        ],
        edit,
    ),
    command(
        &["unsend"],
        [
            "!unsend last|ID",
            "withdraw your message",
            "withdraw your last message, or the one with this ID; the others' nodes erase it",
            "!unsend last",
        ],
        |mut arguments| {
            let message = own_message(&mut arguments)?;
            arguments.end(amend(message, Change::Unsend))
        },
    ),
    command(
        &["block"],
        [
            "!block USER",
            "stop hearing a user",
            "hide the messages and files of USER, and drop private ones; USER is not told, and still reads your groups",
            "!block eve",
        ],
        |arguments| block(arguments, true),
    ),
    command(
        &["unblock"],
        ["!unblock USER", "hear a user again", "show the messages of USER again", "!unblock eve"],
        |arguments| block(arguments, false),
    ),
    command(
        &["remove"],
        [
            "!remove USER [GROUP]",
            "take a user out of a secret group",
            "take USER out of a secret group for good, if you are its founder or an admin; the others get a new key",
            "!remove eve",
        ],
        |arguments| about_member(arguments, Management::Remove),
    ),
    command(
        &["admin"],
        [
            "!admin USER [GROUP]",
            "let a member remove others",
            "let USER remove others from a secret group that you have founded; only removing USER takes that back",
            "!admin bob",
        ],
        |arguments| about_member(arguments, Management::Admin),
    ),
    command(
        &["secret"],
        [
            "!secret [USER]",
            "make an open group secret",
            "continue the current group as a secret one of yours; all who are here get an invitation, except the users that \
             you name or have blocked",
            "!secret eve",
        ],
        |arguments| {
            Ok(manage(None, Management::Secure(arguments.words.map(user_name).collect::<Result<_, _>>()?)))
        },
    ),
    command(
        &["visitors"],
        [
            "!visitors on|off [GROUP]",
            "let phones and browsers join",
            "show a QR code with which phones and browsers in your network can ask to join a group through this computer; \
             off ends the code, and admitted visitors stay",
            "!visitors on",
        ],
        |mut arguments| {
            let (is_on, group) = (arguments.on_or_off()?, arguments.group_or_none()?);
            arguments.end(manage(group, Management::Visitors(is_on)))
        },
    ),
    command(
        &["admit"],
        ["!admit NAME", "admit a visitor", "admit a person who wants to join from a browser", "!admit pia"],
        |arguments| door(&arguments, DoorRequest::Admit),
    ),
    command(
        &["deny"],
        [
            "!deny NAME",
            "refuse a visitor",
            "refuse a person who wants to join from a browser, or send a visitor away and delete that visitor's data",
            "!deny pia",
        ],
        |arguments| door(&arguments, DoorRequest::Deny),
    ),
    command(
        &["link"],
        [
            "!link [off]",
            "open your page on your phone",
            "show a QR code that opens your own page on a phone in your network; whoever has it acts as you, until !link off",
            "!link",
        ],
        |mut arguments| {
            let is_on = arguments.text.trim().is_empty() || arguments.on_or_off()?;
            arguments.end(Command::People(PeopleCommand::Door(DoorRequest::Link(is_on))))
        },
    ),
];

fn manage(group: Option<decury::base::id::GroupName>, what: Management) -> Command {
    Command::People(PeopleCommand::Manage(group, what))
}

fn amend(message: Option<MessageRef>, change: Change) -> Command {
    Command::People(PeopleCommand::Respond { chat: None, message, response: Response::Amend(change) })
}

/// Parses a name, a title or a reaction. A hyphen stands for none.
fn short_text<T: FromStr<Err = BadShortText>>(
    arguments: &Arguments<'_>,
    text: &str,
    code: ErrorCode,
) -> Result<Option<T>, CommandError> {
    match text.trim() {
        "" => Err(arguments.wrong("no text given")),
        "-" => Ok(None),
        text => text.parse().map(Some).map_err(|bad: BadShortText| {
            (
                if matches!(bad, BadShortText::TooLong(..)) { ErrorCode::TooLong } else { code },
                bad.to_string(),
            )
        }),
    }
}

fn react(mut arguments: Arguments<'_>) -> Result<Command, CommandError> {
    let message = arguments.message()?;
    let emoji = match split_word(arguments.text).1.trim() {
        "+1" => "👍",
        "-1" => "👎",
        "<3" => "❤️",
        emoji => emoji,
    };
    Ok(amend(Some(message), Change::React(short_text(&arguments, emoji, ErrorCode::BadText)?)))
}

/// Parses the id of a message, or `last` or the user's own name for the latest one.
fn own_message(arguments: &mut Arguments<'_>) -> Result<Option<MessageRef>, CommandError> {
    let is_last = arguments.words.clone().next().is_some_and(|word| is_keyword(word, "last"));
    arguments.message().map(|message| (!is_last).then_some(message))
}

fn edit(mut arguments: Arguments<'_>) -> Result<Command, CommandError> {
    let message = own_message(&mut arguments)?;
    match without_margins(split_word(arguments.text).1) {
        "" => Err(arguments.wrong("no text given")),
        text => Ok(amend(message, Change::Edit(safe_text(text)?))),
    }
}

fn block(mut arguments: Arguments<'_>, is_on: bool) -> Result<Command, CommandError> {
    let user = arguments.user()?;
    arguments.end(Command::People(PeopleCommand::Block(user, is_on)))
}

fn about_member(
    mut arguments: Arguments<'_>,
    what: fn(decury::base::id::UserName) -> Management,
) -> Result<Command, CommandError> {
    let (user, group) = (arguments.user()?, arguments.group_or_none()?);
    arguments.end(manage(group, what(user)))
}

fn door(arguments: &Arguments<'_>, request: fn(String) -> DoorRequest) -> Result<Command, CommandError> {
    match bare(arguments.text.trim()).trim_start_matches('@') {
        "" => Err(arguments.wrong("no name given")),
        name => Ok(Command::People(PeopleCommand::Door(request(sanitise(name).chars().take(128).collect())))),
    }
}
