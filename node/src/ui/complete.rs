//! Completion with Tab: commands, groups, names and paths.
//!
//! It uses the usage texts of the commands, so that help and completion cannot differ.

use super::command_table;
use super::model::Model;

/// The result of pressing Tab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Completion {
    /// No candidate fits, or the word is complete.
    Nothing,
    /// Insert this text at the cursor.
    Insert(String),
    /// All of these candidates fit, and they differ in the next character.
    Choice(Vec<String>),
}

/// Returns the completion for `typed`, the line up to the cursor.
pub fn complete(typed: &str, model: &Model) -> Completion {
    let start = typed.trim_end_matches(|c: char| !c.is_whitespace()).len();
    let (before, word) = typed.split_at(start);
    let command = before.strip_prefix(['!', '/']).filter(|rest| !rest.starts_with(['!', '/']));
    let private = typed.strip_prefix(">>").filter(|rest| !rest.contains(':'));
    let user =
        |typed: &str, end| chosen(&typed.trim_start_matches('@').to_ascii_lowercase(), users(model), end);
    match (command, private) {
        _ if before.is_empty() && word.starts_with(['!', '/']) => {
            let names = command_table::names().map(|name| format!("{}{name}", &word[..1]));
            chosen(&word.to_ascii_lowercase(), names.collect(), " ")
        }
        (Some(command), _) => argument(command, word, model),
        (None, Some(name)) => user(name.trim_start(), ": "),
        // Any word may be part of a message, so names are offered only once one has been started.
        (None, None) if word.is_empty() => Completion::Nothing,
        (None, None) => user(word, if before.is_empty() { ": " } else { " " }),
    }
}

/// Completes the path at the end of a command, if it takes one there.
///
/// `list` returns the names in a folder as it was typed, those of folders with a `/` at the end.
pub fn complete_path(typed: &str, list: impl Fn(&str) -> Vec<String>) -> Option<Completion> {
    let (name, rest) = typed.strip_prefix(['!', '/'])?.split_once(' ')?;
    let (_, path) = rest.trim_start().split_once(' ')?;
    command_table::choices(name, 1).find(|choice| matches!(*choice, "PATH" | "FILE"))?;
    let path = path.trim_start();
    let (folder, start) = path.split_at(path.rfind(std::path::is_separator).map_or(0, |at| at + 1));
    let mut names = list(folder);
    names.retain(|name| !name.starts_with('.') || start.starts_with('.'));
    Some(chosen(start, names, ""))
}

/// Completes an argument. `before` is the command with everything before `word`.
fn argument(before: &str, word: &str, model: &Model) -> Completion {
    let mut words = before.split_whitespace();
    let Some(name) = words.next() else { return Completion::Nothing };
    let mut all = Vec::new();
    let choices: Vec<&str> = command_table::choices(name, words.count()).collect();
    for choice in &choices {
        match *choice {
            "GROUP" => all.extend(model.heard_of_groups().map(|group| group.to_string())),
            "USER" => all.extend(users(model)),
            "COMMAND" => all.extend(command_table::names().map(str::to_owned)),
            // The argument is one of several words. A single word in the usage only explains the argument.
            word if choices.len() > 1 && word.chars().all(|c| c.is_ascii_lowercase()) => {
                all.push(word.to_owned())
            }
            _ => {}
        }
    }
    // A group may be typed with a `#`, as it is shown, and a user with `@`.
    let word = if choices.contains(&"GROUP") { word.trim_start_matches('#') } else { word };
    let word = if choices.contains(&"USER") { word.trim_start_matches('@') } else { word };
    chosen(&word.to_ascii_lowercase(), all, " ")
}

fn users(model: &Model) -> Vec<String> {
    model.known_users().map(|name| name.to_string()).collect()
}

/// Selects the candidates that begin with `typed`. Inserts their common prefix, and `end` after the only one.
fn chosen(typed: &str, all: Vec<String>, end: &str) -> Completion {
    let fitting: Vec<String> = all.into_iter().filter(|one| one.starts_with(typed)).collect();
    let Some(first) = fitting.first() else { return Completion::Nothing };
    if fitting.len() == 1 {
        return Completion::Insert(format!("{}{end}", &first[typed.len()..]));
    }
    let common = fitting.iter().map(|one| common_prefix(first, one)).min().unwrap_or_default();
    match first[typed.len()..common].to_owned() {
        more if more.is_empty() => Completion::Choice(fitting),
        more => Completion::Insert(more),
    }
}

fn common_prefix(a: &str, b: &str) -> usize {
    a.chars().zip(b.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a.len_utf8()).sum()
}

#[cfg(test)]
mod tests {
    use decury::base::id::{Incarnation, MemberId, ViewId};
    use decury::endpoint::{ViewInfo, ViewMember};
    use decury::identity::UserKey;
    use decury::order::Order;

    use super::*;
    use crate::model::{GroupSummary, SessionEvent};

    fn model() -> Model {
        let id = MemberId { incarnation: Incarnation(1), join: 0 };
        let members = ["ann", "bob", "bert"]
            .map(|name| ViewMember { id, name: name.parse().unwrap(), key: None })
            .to_vec();
        let view = ViewInfo { id: ViewId { number: 1, coordinator: id }, order: Order::Fifo, members };
        let mut model = Model::default();
        let attic = GroupSummary::open("attic".parse().unwrap(), Order::Fifo, 1);
        model.apply(&SessionEvent::Ready {
            user: "ann".parse().unwrap(),
            udp: "127.0.0.1:1".parse().unwrap(),
            tracker: None,
            key: UserKey([1; 32]),
        });
        model.apply(&SessionEvent::Joined {
            re: None,
            group: "lobby".parse().unwrap(),
            view,
            current: true,
            is_open: true,
        });
        model.apply(&SessionEvent::Groups { re: None, groups: vec![attic] });
        model
    }

    #[test]
    fn tab_completes_what_the_usage_names() {
        let model = model();
        for (typed, inserted) in [
            ("!jo", "in "),
            ("/jo", "in "),
            ("!mem", "bers "),
            ("!j lo", "bby "),
            ("!j #at", "tic "),
            ("!inv", "ite "),
            ("!invite lo", "bby "),
            ("!j #At", "tic "),
            ("!p Bo", "b "),
            ("BE", "rt: "),
            ("/join a", "ttic "),
            ("!j lobby to", "tal "),
            ("!p bo", "b "),
            ("!p b", ""),
            ("!msg be", "rt "),
            (">> bo", "b: "),
            (">>be", "rt: "),
            ("!help fau", "lt "),
            ("!fault cl", "ear "),
            ("bo", "b: "),
            ("ask bo", "b "),
            ("!p bob ask be", ""),
            ("!p an", ""),
            ("!nothing lo", ""),
            ("!!jo", ""),
            ("ask ", ""),
            ("", ""),
            ("!p grü", ""),
            ("はい\u{3000}bo", "b "),
            ("merci\u{a0}@bo", "b "),
            ("!JO", "in "),
            (">> bob: be", "rt "),
        ] {
            let got = complete(typed, &model);
            match (&got, inserted) {
                (Completion::Insert(text), _) => assert_eq!(text, inserted, "{typed}"),
                (_, expected) => assert_eq!(expected, "", "{typed}: {got:?}"),
            }
        }
    }

    #[test]
    fn paths_are_completed_where_a_command_takes_one() {
        let list = |folder: &str| match folder {
            "" => ["my photos/", ".hidden"].map(String::from).into(),
            "my photos/" => ["grün.png", "grüße.png", "grölen.png"].map(String::from).into(),
            _ => Vec::new(),
        };
        let insert = |text: &str| Some(Completion::Insert(text.to_owned()));
        assert_eq!(complete_path("!send bob ", list), insert("my photos/"));
        assert_eq!(complete_path("!export text .h", list), insert("idden"));
        assert_eq!(complete_path("!send #camp my photos/g", list), insert("r"));
        assert_eq!(complete_path("!send #camp my photos/grüß", list), insert("e.png"));
        assert_eq!((complete_path("!send bo", list), complete_path("!p bob my", list)), (None, None));
    }

    #[test]
    fn undecided_words_are_offered() {
        let model = model();
        let offered = |typed: &str| match complete(typed, &model) {
            Completion::Choice(all) => all.join(" "),
            other => format!("{other:?}"),
        };
        assert_eq!(offered("!p b"), "bert bob");
        assert_eq!(offered("!lm "), "attic lobby");
        assert_eq!(offered("!j lobby "), "fifo causal total safe");
        assert!(offered("!").starts_with("!j !join !w !switch"), "{}", offered("!"));
        assert_eq!(offered("!m"), "!msg !members");
    }
}
