//! The table of commands. A row has all that the parser, help, completion and the page need to know of one.

use std::fmt::Write as _;

use serde::Serialize;

use super::arguments::{Arguments, amend, manage};
use super::naming::{Naming, UserPlace};
use super::suggest::suggestion;
use super::titles;
use super::words::{CommandError, shortened, user_name};
use crate::{
    Change, Chat, Command, DoorRequest, ErrorCode, Management, Pattern, PeopleCommand, Sentence, sentence,
};

type Parser = fn(&mut Arguments<'_>) -> Result<Command, CommandError>;

pub(super) struct CommandSpec {
    /// The command's names, the usual one first. Each works with `!` and with `/`.
    pub(super) names: &'static [&'static str],
    /// The names of the command in other chat programs. They work, but help and completion do not offer them.
    aliases: &'static [&'static str],
    usage: &'static str,
    /// A short description for the list of all commands, whose lines fit 80 columns.
    brief: &'static str,
    /// The complete description.
    about: &'static str,
    example: &'static str,
    /// Its place among the commands that the first screen of help explains.
    everyday: Option<u8>,
    /// Where its arguments name a user, so that a display name works there.
    user: Option<UserPlace>,
    readers: Readers,
    /// Whether it sends a text or a file.
    sends: bool,
    /// Whether a visitor may use it.
    is_for_visitors: bool,
    /// Whether it is about a path on this computer, which a page cannot name.
    takes_path: bool,
    /// The parser of the command's arguments.
    parse: Parser,
}

/// The lines whose readers a command chooses. If it is mistyped, those must not go to the current group.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Readers {
    None,
    ThisLine,
    NextLines,
}

/// Returns what holds for a command with this parser, unless its row says otherwise.
const fn parsed_by(parse: Parser) -> CommandSpec {
    CommandSpec {
        names: &[],
        aliases: &[],
        usage: "",
        brief: "",
        about: "",
        example: "",
        everyday: None,
        user: None,
        readers: Readers::None,
        sends: false,
        is_for_visitors: false,
        takes_path: false,
        parse,
    }
}

/// A command as help lists it.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct ListedCommand {
    /// Its usual name.
    pub name: &'static str,
    /// Its name with its arguments.
    pub usage: &'static str,
    /// What it does, in a few words.
    pub brief: &'static str,
    /// A line that uses it.
    pub example: &'static str,
    /// Whether the list explains it, or only names it.
    pub everyday: bool,
    /// Whether a visitor may use it.
    pub visitors: bool,
    /// Whether it is about a path on this computer, which a page cannot name.
    pub path: bool,
}

/// All commands, in the order in which help lists them.
static COMMANDS: &[CommandSpec] = &[
    CommandSpec {
        names: &["j", "join"],
        brief: "join a group, or create it",
        aliases: &["create"],
        usage: "!j GROUP [fifo|causal|total|safe]",
        about: "join a group, or create it with this order (default: causal); your text then goes there. With \
                --secret at the end, only people with an invitation can join the new group. A name with spaces or in any \
                script becomes the title, and the group gets a short one for commands. To accept an invitation, type !j decury:...",
        example: "!j lobby",
        everyday: Some(1),
        readers: Readers::NextLines,
        ..parsed_by(|arguments| arguments.join())
    },
    CommandSpec {
        names: &["w", "switch"],
        brief: "switch to a group or a person",
        aliases: &["goto"],
        usage: "!w GROUP|@USER",
        about: "switch to another group, by its name or its title, or to your private conversation with @USER: your text then goes there",
        example: "!w lobby",
        everyday: Some(2),
        user: Some(UserPlace::WholeUnlessGroup),
        readers: Readers::NextLines,
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.switch())
    },
    CommandSpec {
        names: &["invite"],
        brief: "invite people to a group",
        usage: "!invite [GROUP] [@USER]",
        about: "show an invitation to a group (default: the current one); send it to the people who should join. With @USER, \
                that person gets it in private, and is asked whether to join",
        example: "!invite lobby",
        everyday: Some(3),
        user: Some(UserPlace::BesideGroup),
        ..parsed_by(|arguments| arguments.invite())
    },
    CommandSpec {
        names: &["p", "msg"],
        brief: "send a private message",
        aliases: &["m", "dm", "pm", "query", "tell", "whisper"],
        usage: "!p USER text",
        about: "send a private message to USER (same as >> USER: text); !p #GROUP text sends to a group that is not the \
                current one",
        example: "!p bob are you there?",
        everyday: Some(6),
        user: Some(UserPlace::Addressee),
        readers: Readers::ThisLine,
        is_for_visitors: true,
        sends: true,
        ..parsed_by(|arguments| arguments.private())
    },
    CommandSpec {
        names: &["g", "groups"],
        brief: "list the groups",
        aliases: &["lg", "channels", "rooms"],
        usage: "!g",
        about: "list all groups, with their order and number of members",
        example: "!g",
        everyday: Some(8),
        ..parsed_by(|_| Ok(Command::Groups))
    },
    CommandSpec {
        names: &["lm", "members"],
        brief: "list the members of a group",
        aliases: &["names"],
        usage: "!lm [GROUP]",
        about: "list the members of a group (default: the current one), and how each is connected; \"multicast\" marks those who get your IP multicast",
        example: "!lm lobby",
        everyday: Some(9),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Members { group: arguments.quoted_group_or_none()? }))
    },
    CommandSpec {
        names: &["u", "list"],
        brief: "find users, as in !u a*",
        aliases: &["users", "people", "whois"],
        usage: "!u [PATTERN] [after NAME]",
        about: "list all users, or those who match a pattern, as in a*, or a /regular expression/; a list of more than \
                200 continues after a NAME. Typed as /list, it also takes a regular expression for the start of a name",
        example: "!u a*",
        everyday: Some(10),
        user: Some(UserPlace::WholeWithSpaces),
        ..parsed_by(|arguments| arguments.users())
    },
    CommandSpec {
        names: &["why"],
        brief: "show what a group is waiting for",
        usage: "!why [GROUP]",
        about: "show which messages of a group (default: the current one) have arrived but must wait, and for what",
        example: "!why",
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Why { group: arguments.group_or_none()? }))
    },
    CommandSpec {
        names: &["info"],
        brief: "show who has a message",
        usage: "!info USER|last|ID",
        about: "show who has the latest message of USER or of anyone in the current conversation, or the one with this ID \
                (from json mode), and who has reacted to it; on the page one click shows the same",
        example: "!info bob",
        user: Some(UserPlace::WholeAuthor),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Info { message: arguments.message()? }))
    },
    CommandSpec {
        names: &["progress"],
        brief: "report who gets each message",
        usage: "!progress on|off",
        about: "report, in json mode and on the page, how far each new message comes at each member",
        example: "!progress on",
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Progress { is_on: arguments.on_or_off()? }))
    },
    CommandSpec {
        names: &["notify"],
        brief: "choose when the bell rings",
        usage: "!notify [off|mentions|all] [GROUP|@USER]",
        about: "ring the bell and show a notification for no messages, for those that are for you, or for all; \
                alone, list your choices",
        example: "!notify off",
        user: Some(UserPlace::AfterAlerts),
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.notify())
    },
    CommandSpec {
        names: &["re", "reply"],
        brief: "answer a message",
        aliases: &["r"],
        usage: "!re [#GROUP] USER|ID text",
        about: "answer the latest message of USER in a group (default: the current one), or the message with this ID (from \
                json mode)",
        example: "!re bob yes, at eight",
        everyday: Some(7),
        user: Some(UserPlace::AuthorAfterGroup),
        is_for_visitors: true,
        sends: true,
        ..parsed_by(|arguments| arguments.reply())
    },
    CommandSpec {
        names: &["text"],
        brief: "send text with line breaks",
        usage: "!text [USER|#GROUP|ID] \"JSON string\"",
        about: "send text with line breaks (\\n) to USER or a group (default: the current one), as one message; \
                with an ID (from json mode), it answers that message",
        example: "!text \"first line\\nsecond line\"",
        user: Some(UserPlace::FirstUnlessQuoted),
        readers: Readers::ThisLine,
        is_for_visitors: true,
        sends: true,
        ..parsed_by(|arguments| arguments.quoted())
    },
    CommandSpec {
        names: &["send", "file"],
        brief: "offer a file",
        aliases: &["upload"],
        usage: "!send GROUP|USER PATH",
        about: "offer a file of any size to a group or to USER; they can fetch it from this node while it runs, and then \
                from each other. A photo or video that tells where it was taken needs --original",
        example: "!send lobby photos.zip",
        everyday: Some(11),
        user: Some(UserPlace::First),
        is_for_visitors: true,
        takes_path: true,
        sends: true,
        ..parsed_by(|arguments| arguments.send_file())
    },
    CommandSpec {
        names: &["files"],
        brief: "list the offered files",
        usage: "!files",
        about: "list the latest 1,000 files that you and others have offered, with their numbers",
        example: "!files",
        is_for_visitors: true,
        ..parsed_by(|_| Ok(Command::Files))
    },
    CommandSpec {
        names: &["accept"],
        brief: "get an offered file",
        aliases: &["get", "download"],
        usage: "!accept [N] [PATH]",
        about: "get the file with this number (default: the last one) into the current directory, or to PATH",
        example: "!accept 3 Downloads",
        everyday: Some(12),
        is_for_visitors: true,
        takes_path: true,
        ..parsed_by(|arguments| arguments.accept_file())
    },
    CommandSpec {
        names: &["cancel"],
        brief: "stop a file",
        usage: "!cancel N",
        about: "stop getting or offering the file with this number. Its copy goes, unless the file is your own",
        example: "!cancel 3",
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::CancelFile { number: arguments.file_number()? }))
    },
    CommandSpec {
        names: &["export"],
        brief: "write a conversation to a file",
        usage: "!export text|json|shiviz FILE",
        about: "write all messages of the current conversation to a new FILE: as text, as JSON, or for the tool ShiViz, \
                which draws who knew what when",
        example: "!export text lobby.txt",
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.export())
    },
    CommandSpec {
        names: &["find", "search"],
        brief: "search all earlier messages",
        aliases: &["grep"],
        usage: "!find [--all] WORDS",
        about: "show the latest 50 messages that contain all WORDS, from all groups and private chats, or with --all up to \
                1000; case and accents make no difference, and quotation marks enclose a phrase",
        example: "!find train friday",
        everyday: Some(14),
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.find())
    },
    CommandSpec {
        names: &["h", "history"],
        brief: "show earlier messages",
        aliases: &["log"],
        usage: "!h [GROUP|USER] [N] [before ID|after ID]",
        about: "show the last N messages (default: 20) of a group (default: the current one), or of your chat with USER; \
                before ID shows those before a message, and after ID the first ones after it",
        example: "!h lobby 50",
        everyday: Some(13),
        user: Some(UserPlace::FirstUnlessRange),
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.history())
    },
    CommandSpec {
        names: &["keep"],
        brief: "get what is said while you are away",
        usage: "!keep GROUP on|off",
        about: "let the others store what is said in a group while you are away, sealed at the tracker; you get it at the \
                next start, even if all of them are gone by then",
        example: "!keep lobby on",
        ..parsed_by(|arguments| arguments.keep())
    },
    CommandSpec {
        names: &["e", "leave"],
        brief: "leave a group for good",
        aliases: &["part"],
        usage: "!e [GROUP]",
        about: "leave a group (default: the current one), and do not rejoin it at the next start; members who are away get your \
                last messages later, and the last admin names a successor",
        example: "!e lobby",
        everyday: Some(15),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Leave { group: arguments.group_or_none()? }))
    },
    CommandSpec {
        names: &["peer"],
        brief: "connect to a peer at HOST:PORT",
        usage: "!peer ADDR",
        about: "connect to a peer at ADDR, a host with a port; it introduces the other peers that it knows",
        example: "!peer 192.0.2.7:40715",
        ..parsed_by(|arguments| Ok(Command::Peer { host: arguments.host()? }))
    },
    CommandSpec {
        names: &["verify"],
        brief: "check that USER is who you think",
        usage: "!verify USER [CODE] [--as WHO|--other]",
        about: "show a code that you and USER compare, for example by phone; with USER's CODE, remember that it is the same. If \
                you were asked about a name with a mark, as in bob~7f3a91c2, CODE says that it is the bob you know with a new key. \
                --as says which bob it is, and --other that it is someone else, which also takes back an earlier yes",
        example: "!verify bob",
        user: Some(UserPlace::FirstAndAs),
        ..parsed_by(|arguments| arguments.verify())
    },
    CommandSpec {
        names: &["trust"],
        brief: "accept the new key of USER",
        usage: "!trust USER [CODE] [--as WHO]",
        about: "accept the new key of USER, after you have compared the code by phone. The old key then gets nothing more, \
                and the new one gets your conversation and the secret groups that you manage. For any other USER, this is the same as !verify",
        example: "!trust bob",
        user: Some(UserPlace::FirstAndAs),
        ..parsed_by(|arguments| match arguments.verify()? {
            Command::Verify { user, code, person } => Ok(Command::Trust { user, code, person }),
            other => Ok(other),
        })
    },
    CommandSpec {
        names: &["newkey"],
        brief: "replace your key, after a loss",
        usage: "!newkey",
        about: "replace your key after a computer was lost or stolen; you keep your name, groups and messages. Your other \
                computers get nothing more until you add them again, and your friends must accept the key with !trust",
        example: "!newkey",
        ..parsed_by(|_| Ok(Command::NewKey))
    },
    CommandSpec {
        names: &["s", "stats"],
        brief: "show statistics",
        usage: "!s",
        about: "show statistics: messages, throughput and latency, in total and for each group, and the bytes sent and received",
        example: "!s",
        ..parsed_by(|_| Ok(Command::Figures))
    },
    CommandSpec {
        names: &["fault"],
        brief: "simulate a bad network",
        usage: "!fault [SPEC|clear]",
        about: "simulate a bad network: delay, lose, duplicate or cut incoming data; alone, list the active faults",
        example: "!fault from=ann,delay=500ms,jitter=100ms,loss=0.1",
        ..parsed_by(|arguments| Ok(Command::Fault { change: arguments.fault_change()? }))
    },
    CommandSpec {
        names: &["delete"],
        brief: "delete your account",
        usage: "!delete NAME [NAME]",
        about: "delete your own account at the tracker, with all that belongs to it, and quit; to confirm, type your name \
                twice",
        example: "!delete ann",
        ..parsed_by(|arguments| {
            let name = arguments.user()?;
            let is_confirmed = !arguments.peek().is_empty();
            if is_confirmed && arguments.user()? != name {
                return Err(arguments.wrong(sentence!("the two names differ")));
            }
            Ok(Command::DeleteAccount { name, is_confirmed })
        })
    },
    CommandSpec {
        names: &["help"],
        brief: "list all commands, or explain one",
        aliases: &["?", "commands"],
        usage: "!help [COMMAND]",
        about: "list all commands, or explain one with an example",
        example: "!help j",
        is_for_visitors: true,
        ..parsed_by(|arguments| help(arguments.word()))
    },
    CommandSpec {
        names: &["q", "quit", "logout"],
        brief: "quit; the next start brings you back",
        aliases: &["bye"],
        usage: "!q",
        about: "quit; you stay a member of your groups, and get what you have missed at the next start. A node in the \
                background only closes this terminal, and decury stop ends it",
        example: "!q",
        everyday: Some(16),
        ..parsed_by(|arguments| {
            // Other programs take a group or a farewell here.
            arguments.take_rest();
            Ok(Command::Quit)
        })
    },
    CommandSpec {
        names: &["nick"],
        brief: "choose the name that others see",
        usage: "!nick TEXT",
        about: "choose the name that others see, of up to 32 characters in any script; !nick - shows your login name again",
        example: "!nick José",
        everyday: Some(5),
        is_for_visitors: true,
        ..parsed_by(|arguments| {
            Ok(Command::People(PeopleCommand::Nick(arguments.short_text(ErrorCode::BadName)?)))
        })
    },
    CommandSpec {
        names: &["topic"],
        brief: "give the group a title",
        usage: "!topic TEXT",
        about: "give the current group a title of up to 100 characters; !topic - removes it",
        example: "!topic Summer camp",
        is_for_visitors: true,
        ..parsed_by(|arguments| {
            Ok(manage(None, Management::Title(arguments.short_text(ErrorCode::BadText)?)))
        })
    },
    CommandSpec {
        names: &["react"],
        brief: "react to a message",
        usage: "!react USER|last|ID EMOJI",
        about: "react to the latest message of USER or of anyone, or to the one with this ID; +1 and <3 stand for their emoji, and - takes \
                your reaction back",
        example: "!react bob +1",
        user: Some(UserPlace::Author),
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.react())
    },
    CommandSpec {
        names: &["edit"],
        brief: "change your message",
        usage: "!edit last|ID text",
        about: "change the text of your last message, or of the one with this ID",
        example: "!edit last at eight, not seven",
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.edit())
    },
    CommandSpec {
        names: &["unsend"],
        brief: "delete your message for everyone",
        usage: "!unsend last|ID",
        about: "delete your last message, or the one with this ID, for everyone",
        example: "!unsend last",
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(amend(arguments.own_message()?, Change::Unsend)))
    },
    CommandSpec {
        names: &["pin"],
        brief: "pin your message in the group",
        usage: "!pin [last|ID|-]",
        about: "pin your last message in the current group, or the one with this ID; everyone who joins later can read this \
                message. !pin - unpins, and !pin shows what is pinned",
        example: "!pin last",
        is_for_visitors: true,
        ..parsed_by(|arguments| arguments.pin())
    },
    CommandSpec {
        names: &["erase"],
        brief: "delete a conversation for yourself",
        usage: "!erase GROUP|@USER",
        about: "delete the messages that this computer has of a conversation, here and on your other computers, even \
                those that still wait to be sent; other people keep theirs, and you stay in the group",
        example: "!erase @eve",
        user: Some(UserPlace::WholeUnlessGroup),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::Erase(arguments.spoken_chat()?)))
    },
    CommandSpec {
        names: &["block"],
        brief: "stop hearing a user",
        usage: "!block USER",
        about: "hide the messages and files of USER, and drop private ones; USER is not told, and still reads your groups",
        example: "!block eve",
        user: Some(UserPlace::Whole),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::People(PeopleCommand::Block(arguments.user()?, true))))
    },
    CommandSpec {
        names: &["unblock"],
        brief: "hear a user again",
        usage: "!unblock USER",
        about: "show the messages of USER again",
        example: "!unblock eve",
        user: Some(UserPlace::Whole),
        is_for_visitors: true,
        ..parsed_by(|arguments| Ok(Command::People(PeopleCommand::Block(arguments.user()?, false))))
    },
    CommandSpec {
        names: &["remove"],
        brief: "take a user out of a secret group",
        usage: "!remove USER [GROUP]",
        about: "take USER out of a secret group, if you are its founder or an admin; the others get a new key, and only \
                a new invitation lets USER back in",
        example: "!remove eve",
        user: Some(UserPlace::First),
        ..parsed_by(|arguments| arguments.about_member(Management::Remove))
    },
    CommandSpec {
        names: &["admin"],
        brief: "let a member remove others",
        usage: "!admin USER [GROUP]",
        about: "let USER remove others from a secret group that you have founded, or name your successor as its last \
                admin; only removing USER takes that back",
        example: "!admin bob",
        user: Some(UserPlace::First),
        ..parsed_by(|arguments| arguments.about_member(Management::Admin))
    },
    CommandSpec {
        names: &["secret"],
        brief: "continue a group as its founder",
        usage: "!secret [USER...]",
        about: "continue the current group as a secret one of yours, if it is open, if you are its founder, or if no admin is \
                online; the members are asked to follow, except the users that you name or have blocked",
        example: "!secret eve",
        user: Some(UserPlace::List),
        ..parsed_by(|arguments| {
            let users = arguments.take_rest().split_whitespace().map(user_name);
            Ok(manage(None, Management::Secure(users.collect::<Result<_, _>>()?)))
        })
    },
    CommandSpec {
        names: &["follow"],
        brief: "move to a group's new founder",
        usage: "!follow [GROUP] [USER]",
        about: "move to the group that a member has started with !secret, and take your history along; name the USER if several \
                have done that",
        example: "!follow camp",
        user: Some(UserPlace::WholeAfterGroup),
        ..parsed_by(|arguments| {
            let group = arguments.group_or_none()?;
            let user = if arguments.peek().is_empty() { None } else { Some(arguments.user()?) };
            Ok(manage(group, Management::Follow(user)))
        })
    },
    CommandSpec {
        names: &["visitors"],
        brief: "let phones and browsers join",
        usage: "!visitors on|off [GROUP]",
        about: "show a QR code with which phones and browsers in your network can ask to join a group through this computer; \
                off ends the code, and admitted visitors stay",
        example: "!visitors on",
        everyday: Some(4),
        ..parsed_by(|arguments| {
            let is_on = arguments.on_or_off()?;
            Ok(manage(arguments.group_or_none()?, Management::Visitors(is_on)))
        })
    },
    CommandSpec {
        names: &["admit"],
        brief: "admit a visitor",
        usage: "!admit NAME",
        about: "admit a person who wants to join from a browser, or a member who has not got the group's new key. For a \
                visitor who is admitted already, show a QR code that brings her account to another browser",
        example: "!admit pia",
        ..parsed_by(|arguments| arguments.door(DoorRequest::Admit))
    },
    CommandSpec {
        names: &["deny"],
        brief: "refuse a visitor",
        usage: "!deny NAME",
        about: "refuse a person who wants to join from a browser or has not got the group's new key, or remove a visitor \
                and delete that visitor's data",
        example: "!deny pia",
        ..parsed_by(|arguments| arguments.door(DoorRequest::Deny))
    },
    CommandSpec {
        names: &["device"],
        brief: "add another computer of yours",
        aliases: &["pair"],
        usage: "!device [DIGITS|off]",
        about: "show a code with which your other computer starts, and then confirm with the six digits that it shows. It \
                gets your key, groups and messages",
        example: "!device",
        ..parsed_by(|arguments| arguments.device())
    },
    CommandSpec {
        names: &["link"],
        brief: "open your page on your phone",
        usage: "!link [off]",
        about: "show a QR code that opens your own page on a phone in your network; whoever has it acts as you, until !link off",
        example: "!link",
        ..parsed_by(|arguments| {
            let is_on = arguments.peek().is_empty() || arguments.on_or_off()?;
            Ok(Command::People(PeopleCommand::Door(DoorRequest::Link(is_on))))
        })
    },
];

/// Returns the names of the commands.
pub fn names() -> impl Iterator<Item = &'static str> + Clone {
    COMMANDS.iter().flat_map(|spec| spec.names).copied()
}

/// Returns the commands, the everyday ones first.
pub fn listed() -> Vec<ListedCommand> {
    let mut specs: Vec<_> = COMMANDS.iter().collect();
    specs.sort_by_key(|spec| spec.everyday.unwrap_or(u8::MAX));
    let listed = |spec: &CommandSpec| ListedCommand {
        name: spec.names[0],
        usage: spec.usage,
        brief: spec.brief,
        example: spec.example,
        everyday: spec.everyday.is_some(),
        visitors: spec.is_for_visitors,
        path: spec.takes_path,
    };
    specs.into_iter().map(listed).collect()
}

/// Returns the possible values of an argument, as the command's usage names them: `GROUP`, `USER`, or words to choose
/// from.
///
/// `place` is the argument's position, starting at 0.
pub fn choices(name: &str, place: usize) -> impl Iterator<Item = &'static str> {
    let word = find(name).and_then(|spec| spec.usage.split_whitespace().nth(place + 1)).unwrap_or_default();
    word.trim_matches(['[', ']']).split('|')
}

/// Parses a command line. `sign` is its first character, `!` or `/`, and `line` the rest.
pub(super) fn parse(sign: char, line: &str, naming: Naming<'_>) -> Result<Command, CommandError> {
    let name = line.split(char::is_whitespace).next().unwrap_or_default();
    let spec = find(name).ok_or_else(|| unknown(sign, name))?;
    let text = &line[name.len()..];
    // As in other chat programs, `/query USER` without a text opens the conversation.
    if name.eq_ignore_ascii_case("query")
        && let Some(user) = naming.whole(text)?.or(user_name(text.trim()).ok())
    {
        return Ok(Command::TalkTo { user });
    }
    let without_option = without_original(text).filter(|_| spec.names.contains(&"send"));
    let text = without_option.as_deref().unwrap_or(text);
    let mut command = titles::parse(text, naming, |text| parse_arguments(spec, text, naming))?;
    if let Command::SendFile { is_original, .. } = &mut command {
        *is_original = without_option.is_some();
    }
    if let Command::Users { pattern, .. } = &mut command
        && sign == '/'
        && name.eq_ignore_ascii_case("list")
    {
        *pattern = pattern.take().map(Pattern::loosened);
    }
    Ok(command)
}

/// Returns the arguments without the word `--original`, if they have it. It may stand anywhere, since names and paths have spaces.
fn without_original(arguments: &str) -> Option<String> {
    let (before, after) = arguments.split_once(" --original")?;
    after.chars().next().is_none_or(char::is_whitespace).then(|| format!("{before}{after}"))
}

/// Parses a command's arguments, in which groups go by their handles.
fn parse_arguments(spec: &CommandSpec, text: &str, naming: Naming<'_>) -> Result<Command, CommandError> {
    let resolved = match spec.user {
        Some(place) => naming.resolve(place, text)?,
        None => None,
    };
    let text = resolved.as_ref().map_or(text, |resolved| &resolved.arguments);
    let mut arguments = Arguments { usage: spec.usage, rest: text, is_script: naming.is_script };
    let mut command = (spec.parse)(&mut arguments)?;
    arguments.end()?;
    if let Command::SendFile { chats, .. } | Command::History { chats, .. } = &mut command
        && let Some(group) = resolved.and_then(|resolved| resolved.group)
    {
        chats.insert(0, Chat::Group(group));
    }
    Ok(command)
}

/// Whether a line that started with `/` is a path, as in `/etc/hosts`, and no command. `line` lacks that first
/// character.
pub(super) fn is_path(line: &str) -> bool {
    let word = line.split(char::is_whitespace).next().unwrap_or_default();
    word.split_once('/').is_some_and(|(start, _)| !start.is_empty() && find(start).is_none())
}

/// Whether a command has this name.
pub(super) fn is_known(name: &str) -> bool {
    find(name).is_some()
}

/// Whether the command with this name sends a text or a file.
pub(super) fn sends(name: &str) -> bool {
    find(name).is_some_and(|spec| spec.sends)
}

/// Whether the command with this name chooses who reads a text or the next lines.
pub(super) fn chooses_readers(name: &str) -> bool {
    find(name).is_some_and(|spec| spec.readers != Readers::None)
}

/// Whether a command line, without its sign, may be meant as `!j` or `!w`.
///
/// An unknown command counts if a space is missing or too much (`!jops`, `! j ops`), or a key is wrong (`!k ops`).
pub(super) fn may_change_group(line: &str) -> bool {
    let mut words = line.split_whitespace();
    let name = words.next().unwrap_or_default().to_lowercase();
    if let Some(spec) = find(&name) {
        // In other chat programs, `/query USER` opens a private conversation for the next lines.
        return spec.readers == Readers::NextLines || name == "query";
    }
    // Other text, such as `/* a comment */` or `! watch out`, is too far from a command.
    if !line.starts_with(char::is_alphanumeric) {
        return false;
    }
    let is_glued = !name.starts_with("wh") && group_changes().any(|known| name.starts_with(known));
    let is_wrong_key = name.chars().count() <= 2 && !name.starts_with("me") && words.next().is_some();
    is_glued || is_wrong_key || is_near_group_change(&name)
}

/// Whether a name is one typing error away from a long name of `!j` or `!w`.
pub(super) fn is_near_group_change(name: &str) -> bool {
    let is_near = |known: &str| strsim::osa_distance(&name.to_lowercase(), known) <= known.len() / 3;
    group_changes().any(is_near)
}

fn group_changes() -> impl Iterator<Item = &'static str> {
    let specs = COMMANDS.iter().filter(|spec| spec.readers == Readers::NextLines);
    specs.flat_map(|spec| spec.names.iter().chain(spec.aliases)).copied()
}

/// Returns the help for one command, or the list of all commands.
fn help(topic: Option<&str>) -> Result<Command, CommandError> {
    let Some(topic) = topic else {
        return Ok(Command::Help { topic: None, text: overview() });
    };
    let topic = topic.trim_start_matches(['!', '/']);
    let spec = find(topic).ok_or_else(|| unknown('!', topic))?;
    let mut text = format!("{}: {}\nexample: {}", spec.usage, spec.about, spec.example);
    let others = spec.names[1..].iter().chain(spec.aliases).map(|name| format!("!{name}"));
    let others = others.collect::<Vec<_>>().join(", ");
    if !others.is_empty() {
        _ = write!(text, "\nalso: {others}");
    }
    Ok(Command::Help { topic: Some(spec.names[0]), text })
}

/// Lists the commands on one small screen: the everyday ones with their usage, and the others by name.
fn overview() -> String {
    let (everyday, others): (Vec<_>, Vec<_>) = listed().into_iter().partition(|command| command.everyday);
    let mut text = String::from("type a line to send it to the current group, or use a command:\n");
    let width = everyday.iter().map(|command| command.usage.len()).max().unwrap_or_default();
    for command in everyday {
        _ = writeln!(text, "  {:<width$}  {}", command.usage, command.brief);
    }
    let others: Vec<_> = others.iter().map(|command| format!("!{}", command.name)).collect();
    for (row, names) in others.chunks(9).enumerate() {
        let label = if row == 0 { "more:" } else { "" };
        _ = writeln!(text, "{label:5} {}", names.join(" "));
    }
    text + "!help COMMAND explains one; !!x sends a text that begins with !, //x one with /"
}

/// Finds a command by any of its names, in capitals or not.
fn find(name: &str) -> Option<&'static CommandSpec> {
    let is_meant = |known: &&str| known.eq_ignore_ascii_case(name);
    COMMANDS.iter().find(|spec| spec.names.iter().chain(spec.aliases).any(is_meant))
}

/// Creates the error for an unknown command.
fn unknown(sign: char, name: &str) -> CommandError {
    let hint = suggestion(&name.to_lowercase(), names()).unwrap_or(sentence!("!help lists all commands"));
    let command = format!("{sign}{}", shortened(name));
    let escaped = format!("{sign}{command}");
    let fact = sentence!("unknown command {command}");
    let advice = sentence!("{hint} ({escaped} sends it as text)");
    (ErrorCode::BadCommand, Sentence::list([fact, advice], Sentence::SEMICOLON))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_two_commands_share_a_name() {
        let mut names: Vec<_> =
            COMMANDS.iter().flat_map(|spec| spec.names.iter().chain(spec.aliases)).collect();
        let all = names.len();
        names.sort();
        names.dedup();
        assert_eq!(names.len(), all);
    }

    #[test]
    fn the_list_of_commands_fits_a_terminal() {
        let text = overview();
        assert!(text.lines().count() <= 22 && text.lines().all(|line| line.len() <= 80), "{text}");
        for spec in COMMANDS {
            assert!(text.split_whitespace().any(|word| word.strip_prefix('!') == Some(spec.names[0])));
        }
    }

    #[test]
    fn every_example_parses() {
        let naming = Naming { names: &Default::default(), is_script: false };
        for spec in COMMANDS {
            assert!(parse('!', &spec.example[1..], naming).is_ok(), "{}", spec.example);
        }
    }
}
