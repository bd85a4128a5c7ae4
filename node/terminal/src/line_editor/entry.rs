//! Turns what a person enters at a terminal into commands. Only a paste can make an entry of several lines.
//!
//! Pasted lines are text. If they look like an invitation, or like commands that choose other readers, the editor asks.

use decury_model::input::line_kind;
use decury_model::input::line_reader::InputText;
use decury_model::input::{self, as_text, held_invitation};
use decury_model::{Chat, Command, ErrorCode, Invitation, Names, Sentence};

/// How to read an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reading {
    /// The first line is typed, and the others are pasted behind it.
    Typed,
    /// Every line is text.
    Text,
    /// Every line counts as typed.
    Script,
    /// The entry has an invitation to accept.
    Invitation,
}

/// A question about an entry that may not be meant for the group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Question {
    /// A description of the entry.
    what: String,
    /// The word for not taking it as text, and the reading that it chooses.
    choice: (&'static str, Reading),
}

impl Question {
    /// Returns the question that an entry raises, if any.
    pub(super) fn about(entry: &str, reading: Reading) -> Option<Question> {
        let is_typed = reading == Reading::Typed;
        let is_text = |command| match command {
            Command::Send { group: None, .. } => true,
            command => command.refusal() == Some(ErrorCode::LooksLikeInvitation),
        };
        if is_typed && !lines(entry).next().and_then(typed).is_some_and(is_text) {
            return None;
        }
        if lines(entry).chain([entry]).any(|text| held_invitation(text).is_some()) {
            let what = match entry.parse() {
                Ok(Invitation { group, key: Some(_), .. }) => {
                    format!("an invitation to the secret group #{group}")
                }
                Ok(Invitation { group, .. }) => format!("an invitation to #{group}"),
                Err(_) => "an invitation".to_owned(),
            };
            return Some(Question { what, choice: ("join", Reading::Invitation) });
        }
        let has_commands = lines(entry).skip(usize::from(is_typed)).any(line_kind::chooses_readers);
        has_commands
            .then(|| Question { what: "a pasted command".to_owned(), choice: ("run", Reading::Script) })
    }

    pub(super) fn text(&self) -> String {
        let (Question { what, choice: (word, _) }, key) = (self, &self.choice.0[..1]);
        format!(
            "this looks like {what}.\n{key} = {word}, s = send it to the group as text, Enter = do nothing\n"
        )
    }

    pub(super) fn prompt(&self) -> String {
        format!("{} or send? ", self.choice.0)
    }

    /// Returns the reading that an answer chooses.
    pub(super) fn answer(&self, answer: &str) -> Option<Reading> {
        let is_chosen =
            |word: &str| [word, &word[..1]].iter().any(|word| word.eq_ignore_ascii_case(answer.trim()));
        [self.choice, ("send", Reading::Text)]
            .into_iter()
            .find_map(|(word, reading)| is_chosen(word).then_some(reading))
    }
}

/// Returns an entry's commands, each with the line that repeats it when typed.
pub(super) fn commands(entry: &str, reading: Reading, names: &Names) -> Vec<(String, Command)> {
    let as_typed = |line: &str| Some((line.to_owned(), input::parse_typed(line, names)?));
    let one_line = || entry.split_whitespace().collect::<Vec<_>>().join(" ");
    match reading {
        Reading::Text => lines(entry).map(|line| pasted(line, None)).collect(),
        Reading::Script => lines(entry).filter_map(as_typed).collect(),
        Reading::Invitation => as_typed(&format!("!j {}", one_line())).into_iter().collect(),
        Reading::Typed
            if line_kind::may_change_group(entry) && Invitation::find_all(entry).next().is_some() =>
        {
            as_typed(&one_line()).into_iter().collect()
        }
        Reading::Typed => {
            let mut lines = lines(entry);
            let Some(first) = lines.find_map(as_typed) else { return Vec::new() };
            let rest = continued(&first.1, lines);
            [first].into_iter().chain(rest).collect()
        }
    }
}

/// Returns the commands for lines that are pasted behind a typed one. They go where that one goes, or nowhere.
fn continued<'a>(first: &Command, mut lines: impl Iterator<Item = &'a str>) -> Vec<(String, Command)> {
    let to = match *first {
        Command::Private { to, .. } => Some(Chat::User(to)),
        Command::Send { group, .. } | Command::Reply { group, .. } => group.map(Chat::Group),
        // If the group is refused, none is current, and the lines reach no one.
        Command::Join { .. } | Command::CreateSecret { .. } | Command::Switch { .. } => None,
        _ => {
            let text = match first {
                Command::Refuse { .. } | Command::RefuseJoin { .. } => {
                    "the pasted lines after it were not sent either"
                }
                _ => "the command takes one line, so the pasted lines after it were not sent",
            };
            let refusal = Command::Refuse { code: ErrorCode::BadCommand, text: Sentence::words(text) };
            return lines.next().map(|_| (String::new(), refusal)).into_iter().collect();
        }
    };
    lines.map(|line| pasted(line, to)).collect()
}

fn pasted(line: &str, to: Option<Chat>) -> (String, Command) {
    let typed = match to {
        Some(Chat::User(user)) => format!("!p {user} {line}"),
        Some(Chat::Group(group)) => format!("!p #{group} {line}"),
        None if line.starts_with(['!', '/']) => format!("{}{line}", &line[..1]),
        None => line.to_owned(),
    };
    (typed, as_text(line, to))
}

fn typed(line: &str) -> Option<Command> {
    input::parse(InputText::Whole(line.as_bytes()))
}

fn lines(entry: &str) -> impl Iterator<Item = &str> {
    let lines = entry.split(['\n', '\r']).map(|line| line.trim_start_matches('\u{feff}'));
    lines.filter(|line| !line.trim().is_empty())
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;
    use decury::identity::GroupKey;
    use decury::order::Order;

    use super::*;

    fn read(entry: &str, reading: Reading) -> Vec<Command> {
        commands(entry, reading, &Names::default()).into_iter().map(|(_, command)| command).collect()
    }

    #[test]
    fn a_pasted_line_is_text_whatever_it_begins_with() {
        for line in ["!q", "/home/ann/notes.txt", "/q", ">> quoted in a mail", "!!", "  plain"] {
            assert_eq!(Question::about(line, Reading::Text), None);
            assert_eq!(read(line, Reading::Text), [Command::Send { group: None, text: line.into() }]);
        }
    }

    #[test]
    fn a_pasted_private_message_raises_a_question() {
        for line in ["!p bob psst", ">> bob: psst"] {
            assert!(Question::about(line, Reading::Text).is_some(), "{line}");
        }
    }

    #[test]
    fn pasted_lines_go_where_the_typed_one_goes_or_nowhere() {
        for (entry, second) in [
            ("!p bob one\n!q", "!p bob !q"),
            ("!p #ops one\r\n\r\ntwo", "!p #ops two"),
            ("!re #ops bob one\ntwo", "!p #ops two"),
            ("!j ops\ntwo", "two"),
        ] {
            assert_eq!(
                commands(entry, Reading::Typed, &Names::default())[1..],
                [(second.to_owned(), typed(second).unwrap())]
            );
        }
        for entry in ["!p\ntwo", "!j my team\ntwo", "!find one\ntwo\nthree", "!send bob one\ntwo"] {
            assert!(matches!(read(entry, Reading::Typed)[..], [_, Command::Refuse { .. }]), "{entry}");
        }
    }

    #[test]
    fn an_invitation_raises_a_question_unless_a_typed_command_takes_it() {
        let group = ("ops".parse().unwrap(), Order::Total, Some(GroupKey::from_bytes([7; 32])));
        let invitation = Box::new(Invitation::new(Incarnation(1), group, &[], None));
        let (text, accepted) = (invitation.to_string(), [Command::Accept { invitation }]);
        let wrapped = format!("{}\r{}", &text[..72], &text[72..]);
        for (entry, reading) in [
            (format!("!j {text}"), Reading::Text),
            (format!("Hi,\njoin us: '{wrapped}'\nAnn"), Reading::Text),
            (text.clone(), Reading::Typed),
            (format!("look:\n{wrapped}"), Reading::Typed),
        ] {
            let question = Question::about(&entry, reading).unwrap();
            assert!(question.text().contains("secret group #ops"));
            assert_eq!(read(&entry, question.answer("J").unwrap()), accepted);
            assert_eq!(
                ["send", "", "sure"].map(|word| question.answer(word)),
                [Some(Reading::Text), None, None]
            );
        }
        assert_eq!(Question::about(&format!("!p bob {text}"), Reading::Typed), None);
        assert_eq!(Question::about(&format!("!j {wrapped}"), Reading::Typed), None);
        assert_eq!(read(&format!("!j {wrapped}"), Reading::Typed), accepted);
    }

    #[test]
    fn pasted_commands_that_choose_readers_raise_a_question() {
        for entry in ["!p bob psst", "\u{feff} /msg bob psst", "hello\n!j ops\nfor ops only"] {
            assert_eq!(Question::about(entry, Reading::Text).unwrap().answer("r"), Some(Reading::Script));
        }
        assert!(matches!(
            read("!w ops\nhi", Reading::Script)[..],
            [Command::Switch { .. }, Command::Send { .. }]
        ));
    }
}
