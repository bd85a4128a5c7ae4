//! Lets each command take a group by the title that screens show, as in `!w Miller family` for `#home`.
//!
//! A title stands wherever a handle could: the handle takes its place, and the command must then be about that group. So
//! the table of commands need not say where a group stands.
//!
//! Any member can choose any title, so none may catch a line that is meant for other readers. A handle that the user has
//! goes first, a line with two readings is refused, and a script's line that can work without titles is read without them.

use decury::base::id::GroupName;

use super::naming::{Naming, TYPED_MAX};
use super::words::{CommandError, bare, group_name, split_word};
use crate::base::short_text::caseless;
use crate::{Chat, Command, ErrorCode, GroupNames, Names, Sentence, sentence};

/// The number of words that may stand before a title, such as a display name.
const WORDS_BEFORE_MAX: usize = 6;

/// A way to read some words of a line as a title.
struct Reading<'a> {
    /// The words.
    typed: &'a str,
    /// The groups that have this title.
    groups: Vec<GroupName>,
    /// The command for the first of them.
    command: Command,
}

/// Parses arguments that may have a title, with a parser that knows only handles.
pub(super) fn parse(
    arguments: &str,
    Naming { names, is_script }: Naming<'_>,
    parse: impl Fn(&str) -> Result<Command, CommandError>,
) -> Result<Command, CommandError> {
    let plain = parse(arguments);
    let chats = plain.as_ref().map(named_chats).unwrap_or_default();
    let is_settled = |command: &Command| match is_script {
        true => {
            chats.is_empty() || takes_strangers(command) || chats.iter().any(|chat| is_known(*chat, names))
        }
        false => chats.is_empty(),
    };
    if plain.as_ref().is_ok_and(is_settled) {
        return plain;
    }
    let Some(Reading { typed, groups, command }) = find_reading(arguments, &names.groups, &parse) else {
        return plain;
    };
    // A script may name a group that it is not in yet, and so may `!j #party`. As with users, the lower case tells a handle.
    let first = split_word(typed).0;
    let is_explicit = is_script || (first.starts_with('#') && plain.as_ref().is_ok_and(takes_strangers));
    let is_handle = |group: GroupName| {
        let is_literal = is_explicit && unadorned(first) == group.as_str();
        is_literal || (names.groups.contains(group) && group_name(first) == Ok(group))
    };
    if chats.iter().filter_map(|chat| chat.group()).any(is_handle) {
        return plain;
    }
    let users = chats.into_iter().filter(|chat| chat.user().is_some() && is_known(*chat, names));
    let meanings = Vec::from_iter(groups.into_iter().map(Chat::Group).chain(users).take(4).map(String::from));
    if meanings.len() > 1 {
        let text = sentence!(
            "this could mean {names}; write one of those",
            names = Sentence::list(meanings, Sentence::OR)
        );
        return Err((ErrorCode::BadName, text));
    }
    Ok(command)
}

/// Returns the first reading with a title, the longest title first.
fn find_reading<'a>(
    arguments: &'a str,
    known: &GroupNames,
    parse: impl Fn(&str) -> Result<Command, CommandError>,
) -> Option<Reading<'a>> {
    let mut text = arguments.trim_start();
    for _ in 0..=WORDS_BEFORE_MAX {
        let before = &arguments[..arguments.len() - text.len()];
        let ends = text.match_indices(char::is_whitespace).map(|(end, _)| end).chain([text.len()]);
        for end in Vec::from_iter(ends.take_while(|end| *end <= TYPED_MAX)).into_iter().rev() {
            let (typed, after) = text.split_at(end);
            let groups = titled(typed, known);
            let Some(&group) = groups.first() else { continue };
            // Where a command needs a `#` to tell a group from a user, a title needs it too.
            let sign = if bare(typed).starts_with('#') { "#" } else { "" };
            if let Ok(command) = parse(&format!("{before}{sign}{group}{after}"))
                && let Some(command) = only_for(group, command, known)
            {
                return Some(Reading { typed, groups, command });
            }
        }
        let (word, rest) = split_word(text);
        // That word is the group, so a later title is a part of a text or a path, as in `!p #home Miller family`.
        if bare(word).starts_with('#') || group_name(word).is_ok_and(|group| known.contains(group)) {
            break;
        }
        text = rest.trim_start();
    }
    None
}

/// Returns the groups with this title. Those that the user has left count only if there is no other.
fn titled(typed: &str, known: &GroupNames) -> Vec<GroupName> {
    if typed.ends_with(char::is_whitespace) || bare(typed).starts_with('@') {
        return Vec::new();
    }
    let having = |typed: &str, is_left: bool| {
        let wanted = caseless(unadorned(typed));
        let titles = known.iter().filter(|(_, named)| named.is_left == is_left);
        let titles = titles.filter_map(|(group, named)| Some((group, named.title.as_ref()?.as_str())));
        let groups = titles.filter(|(_, title)| !wanted.is_empty() && caseless(unadorned(title)) == wanted);
        Vec::from_iter(groups.map(|(group, _)| group))
    };
    // Only screens know which namesake has the number in "Party (2)", so that is as doubtful as "Party".
    let numbered =
        typed.rsplit_once(" (").filter(|(_, number)| number.starts_with(|c: char| c.is_ascii_digit()));
    let namesakes = numbered.map(|(title, _)| having(title, false)).filter(|groups| groups.len() > 1);
    let found = [having(typed, false), namesakes.unwrap_or_default(), having(typed, true)];
    found.into_iter().find(|groups| !groups.is_empty()).unwrap_or_default()
}

/// Removes what people put around a group's name.
fn unadorned(typed: &str) -> &str {
    bare(bare(typed.trim_end_matches(':')).trim_start_matches('#'))
}

/// Returns a command if it is about this group, and keeps it from meaning a user of the same name.
fn only_for(group: GroupName, mut command: Command, known: &GroupNames) -> Option<Command> {
    let is_left = known.get(group).is_some_and(|named| named.is_left);
    // The handle of a secret group that the user has left would found an open one.
    let is_return = is_left && matches!(command, Command::Join { .. });
    if is_return || !named_chats(&command).contains(&Chat::Group(group)) {
        return None;
    }
    if let Command::History { chats, .. } | Command::SendFile { chats, .. } = &mut command {
        *chats = vec![Chat::Group(group)];
    }
    Some(command)
}

/// Returns the conversations that a command's arguments may name.
fn named_chats(command: &Command) -> Vec<Chat> {
    match command {
        // These lead to a group of their own.
        Command::Accept { .. } | Command::CreateSecret { .. } => Vec::new(),
        Command::Titled(_, command) | Command::UnlessNew(_, command) => named_chats(command),
        Command::History { chats, .. } | Command::SendFile { chats, .. } => chats.clone(),
        Command::Join { group, .. } | Command::Switch { group } | Command::Keep { group, .. } => {
            vec![Chat::Group(*group)]
        }
        Command::TalkTo { user } => vec![Chat::User(*user)],
        Command::Erase(chat) => vec![*chat],
        // The `@` is optional.
        Command::Notify { chat: Some(Chat::Group(group)), .. } => {
            [Chat::Group(*group)].into_iter().chain(group.as_str().parse().map(Chat::User)).collect()
        }
        _ => command.clone().group_mut().and_then(|group| *group).map(Chat::Group).into_iter().collect(),
    }
}

/// Whether a command can work for a group or a user that this node does not know.
fn takes_strangers(command: &Command) -> bool {
    match command {
        Command::Join { .. } | Command::Titled(..) | Command::Members { .. } => true,
        Command::SendFile { chats, .. } => chats.iter().any(|chat| chat.user().is_some()),
        _ => false,
    }
}

fn is_known(chat: Chat, names: &Names) -> bool {
    match chat {
        Chat::Group(group) => names.groups.contains(group),
        Chat::User(user) => names.called(user.as_str()).contains(&user),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::NamedGroup;
    use crate::input::line_reader::InputText;
    use crate::input::{parse_script, parse_typed};

    fn names(groups: &[(&str, &str)]) -> Names {
        let mut names = Names::default();
        names.set("bob".parse().unwrap(), "Bob Müller".parse().ok());
        for (group, title) in groups {
            let named = NamedGroup { title: title.parse().ok(), is_left: *group == "old" };
            *names.groups.entry(group.parse().unwrap()) = named;
        }
        names
    }

    fn of_script(line: &str, names: &Names) -> Command {
        parse_script(InputText::Whole(line.as_bytes()), names).unwrap()
    }

    #[test]
    fn a_title_stands_wherever_a_handle_does() {
        let names = names(&[("home", "Miller family")]);
        for line in [
            "!w *",
            "!erase *",
            "!e *",
            "!why *",
            "!lm *",
            "!h #* 5",
            "!keep * on",
            "!keep on *",
            "!notify * off",
            "!notify all *",
            "!invite * @Bob Müller",
            "!invite @bob *",
            "!remove Bob Müller *",
            "!admin bob *",
            "!follow * Bob Müller",
            "!visitors on *",
            "!p #* to the Miller family",
            ">> #*: hello",
            "!re #* bob yes",
            "!text #* \"a\"",
            "!send #* my photo.jpg",
        ] {
            let by_handle = parse_typed(&line.replace('*', "home"), &names).unwrap();
            assert_eq!(by_handle.refusal(), None, "{line}");
            for title in ["Miller family", "\"MILLER  family\""] {
                assert_eq!(parse_typed(&line.replace('*', title), &names).unwrap(), by_handle, "{line}");
            }
            assert_eq!(of_script(&line.replace('*', "Miller family"), &names), by_handle, "{line}");
        }
        for line in ["!j *", "!j * total"] {
            let [by_title, by_handle] = ["miller family", "home"].map(|name| line.replace('*', name));
            assert_eq!(parse_typed(&by_title, &names), parse_typed(&by_handle, &names));
        }
    }

    #[test]
    fn a_title_catches_no_line_for_other_readers() {
        let groups = [
            ("home", "Miller family"),
            ("a", "lobby"),
            ("b", "5"),
            ("c", "@zed"),
            ("lobby", ""),
            ("old", "Camp"),
            ("d", "Party"),
        ];
        let (names, untitled) = (names(&groups), names(&[]));
        for line in [
            "!w lobby",
            "!p #lobby Miller family",
            "!p #home Miller family",
            "!p #nowhere Miller family",
            "!p Miller family hello",
            "!j Miller family reunion",
            "!j Miller family --secret",
            "!w Miller family hello",
            "!j Camp",
            "!j #party",
            "!h 5",
            "!w @zed",
            "!topic Miller family",
        ] {
            assert_eq!(parse_typed(line, &names), parse_typed(line, &untitled), "{line}");
        }
        assert_eq!(parse_typed("!erase Camp", &names), parse_typed("!erase old", &names));
    }

    #[test]
    fn a_line_that_works_for_a_script_keeps_its_meaning() {
        let groups = [
            ("home", "Miller family"),
            ("a", "ops"),
            ("b", "Bob Müller"),
            ("c", "Summer camp"),
            ("summer-camp", ""),
        ];
        let (names, untitled) = (names(&groups), names(&[]));
        for line in [
            "!j Miller family",
            "!j Ops",
            "!lm \"Miller family\"",
            "!send Miller family photo.jpg",
            "!p #ops hello",
            "!w Bob Müller",
            "!h Bob Müller",
            "!w Summer camp",
        ] {
            assert_eq!(of_script(line, &names), of_script(line, &untitled), "{line}");
        }
    }

    #[test]
    fn a_line_with_two_readings_is_refused() {
        let names = names(&[("a", "Our party"), ("b", "Our party"), ("c", "Bob Müller")]);
        for (line, meanings) in [
            ("!w Our party", "#a or #b"),
            ("!p #Our party (2) hello", "#a or #b"),
            ("!w Bob Müller", "#c or @bob"),
        ] {
            let command = parse_typed(line, &names).unwrap();
            assert_eq!(command.refusal(), Some(ErrorCode::BadName), "{line}");
            let (Command::Refuse { text, .. } | Command::RefuseJoin { text, .. }) = command else { panic!() };
            assert!(text.to_string().contains(meanings), "{text}");
        }
    }
}
