//! Completion with Tab: commands, groups, names and paths.
//!
//! It uses the usage texts of the commands, so that help and completion cannot differ.

use decury::base::id::UserName;
use decury_model::fold;
use decury_model::input::command_table;
use decury_model::session::mentions;

use super::model::Model;

/// The number of words of a name that completion recognises before the cursor.
const NAME_WORDS: usize = 4;

/// The result of pressing Tab.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Completion {
    /// No candidate fits, or the word is complete.
    Nothing,
    /// Insert this text at the cursor.
    Insert(String),
    /// Replace this many bytes before the cursor by this text.
    Replace(usize, String),
    /// All of these candidates fit, and they differ in the next character.
    Choice(Vec<String>),
}

/// The word after `@` that calls all members.
const EVERYONE: &str = "all";

/// The other members of the group that a line goes to, each with the text that mentions no one else, if it needs one.
pub(crate) type Readers = Vec<(UserName, Option<String>)>;

/// Returns the completion for `typed`, the line up to the cursor, in the current conversation.
pub(crate) fn complete(typed: &str, model: &Model) -> Completion {
    let readers = model.current().map(|group| {
        let members = model.others_in(group);
        let exact = |user| mentions::exact(user, &model.short_name(user), &members, model.names());
        members.iter().map(|&user| (user, exact(user))).collect()
    });
    complete_for(typed, model, readers)
}

/// Does the same for a line to these readers, or to one person.
pub(crate) fn complete_for(typed: &str, model: &Model, readers: Option<Readers>) -> Completion {
    let start = typed.trim_end_matches(|c: char| !c.is_whitespace()).len();
    let (before, word) = typed.split_at(start);
    let command = before.strip_prefix(['!', '/']).filter(|rest| !rest.starts_with(['!', '/']));
    let private = typed.strip_prefix(">>").filter(|rest| !rest.contains(':'));
    match (command, private) {
        _ if before.is_empty() && word.starts_with(['!', '/']) => {
            let names = command_table::names().map(|name| format!("{}{name}", &word[..1]));
            chosen(word, beginning_with(word, names).collect(), " ")
        }
        (Some(command), _) => argument(command, word, model),
        (None, Some(name)) => {
            let name = name.trim_start().trim_start_matches('@');
            chosen(name, users(name, model).map(|user| model.short_name(user)).collect(), ": ")
        }
        // Any word may be part of a message, so names are offered only once one has been started.
        (None, None) if word.is_empty() => Completion::Nothing,
        (None, None) => match readers {
            Some(readers) if !typed.starts_with(">>") => mention(typed, model, &readers, true),
            _ => mention(typed, model, &model.known_users().map(|user| (user, None)).collect(), false),
        },
    }
}

/// Completes a name in a message. Its first words may be there already.
fn mention(typed: &str, model: &Model, readers: &Readers, is_group: bool) -> Completion {
    let gaps = typed.rmatch_indices(|c: char| c.is_whitespace() || c == '@');
    let starts: Vec<usize> = gaps.map(|(at, gap)| at + gap.len()).chain([0]).take(NAME_WORDS).collect();
    for start in starts.into_iter().rev() {
        let (before, name) = typed.split_at(start);
        let fitting = Vec::from_iter(readers.iter().filter(|(user, _)| fits(name, *user, model)));
        let is_everyone = is_group && before.ends_with('@') && EVERYONE.starts_with(&fold(name));
        let end = if matches!(before, "" | "@") { ": " } else { " " };
        match fitting[..] {
            [] if !is_everyone => {}
            [(_, Some(exact))] if !is_everyone => {
                let sign = if before.ends_with('@') { "" } else { "@" };
                return Completion::Replace(name.len(), format!("{sign}{exact}{end}"));
            }
            _ => {
                let mut names = Vec::from_iter(fitting.iter().map(|(user, _)| model.short_name(*user)));
                names.extend(is_everyone.then(|| EVERYONE.to_owned()));
                return chosen(name, names, end);
            }
        }
    }
    Completion::Nothing
}

/// Completes the path at the end of a command, if it takes one there.
///
/// `list` returns the names in a folder as it was typed, those of folders with a `/` at the end.
pub(crate) fn complete_path(typed: &str, list: impl Fn(&str) -> Vec<String>) -> Option<Completion> {
    let (name, rest) = typed.strip_prefix(['!', '/'])?.split_once(' ')?;
    let rest = rest.trim_start().trim_start_matches('@');
    let (_, path) = rest.split_once(if rest.starts_with('"') { "\" " } else { " " })?;
    command_table::choices(name, 1).find(|choice| matches!(*choice, "PATH" | "FILE"))?;
    let path = path.trim_start();
    let (folder, start) = path.split_at(path.rfind(std::path::is_separator).map_or(0, |at| at + 1));
    let mut names = list(folder);
    names.retain(|name| name.starts_with(start) && (!name.starts_with('.') || start.starts_with('.')));
    Some(chosen(start, names, ""))
}

/// Completes an argument. `before` is the command with everything before `word`.
fn argument(before: &str, word: &str, model: &Model) -> Completion {
    let mut words = before.split_whitespace();
    let Some(name) = words.next() else { return Completion::Nothing };
    let mut choices: Vec<&str> = command_table::choices(name, words.count()).collect();
    // The group before a reply's message may be left out.
    if choices == ["#GROUP"] {
        choices.push("USER");
    }
    // A group may be typed with a `#`, as it is shown, and a user with `@`.
    let (sign, word) = word.split_at(usize::from(word.starts_with(['#', '@'])));
    let mut fitting = Vec::new();
    for choice in &choices {
        match (*choice, sign) {
            ("GROUP", "" | "#") | ("#GROUP", "#") => {
                fitting.extend(beginning_with(word, model.heard_of_groups()))
            }
            ("USER", "" | "@") | ("@USER", "@") => fitting
                .extend(users(word.trim_start_matches('"'), model).map(|user| as_argument(user, model))),
            ("COMMAND", "") => fitting.extend(beginning_with(word, command_table::names())),
            // The argument is one of several words. A single word in the usage only explains the argument.
            (choice, "") if choices.len() > 1 && choice.chars().all(|c| c.is_ascii_lowercase()) => {
                fitting.extend(beginning_with(word, [choice]))
            }
            _ => {}
        }
    }
    chosen(word, fitting, " ")
}

fn beginning_with(typed: &str, all: impl IntoIterator<Item: ToString>) -> impl Iterator<Item = String> {
    let typed = typed.to_ascii_lowercase();
    all.into_iter().map(|one| one.to_string()).filter(move |one| one.starts_with(&typed))
}

fn users(typed: &str, model: &Model) -> impl Iterator<Item = UserName> {
    model.known_users().filter(move |user| fits(typed, *user, model))
}

/// Whether a user's login name begins with `typed`, or a word of the display name does.
fn fits(typed: &str, user: UserName, model: &Model) -> bool {
    let word = format!(" {}", fold(typed));
    user.as_str().starts_with(&word[1..]) || format!(" {}", fold(&model.short_name(user))).contains(&word)
}

/// Returns the name that people see, if a command can only take it for this user, and else the login name.
fn as_argument(user: UserName, model: &Model) -> String {
    let name = model.short_name(user);
    let is_plain = name.chars().all(|c| c.is_alphabetic() || matches!(c, ' ' | '-'));
    let is_group = model.heard_of_groups().any(|group| group.as_str().eq_ignore_ascii_case(&name));
    if !is_plain || is_group || model.names().called(&name) != [user] {
        user.to_string()
    } else if name.contains(' ') {
        format!("\"{name}\"")
    } else {
        name
    }
}

/// Completes `typed` to what the fitting candidates have in common, with `end` after the only one.
fn chosen(typed: &str, fitting: Vec<String>, end: &str) -> Completion {
    let text = match &fitting[..] {
        [] => return Completion::Nothing,
        [only] => format!("{only}{end}"),
        [first, ..] => {
            let common = fitting.iter().map(|one| common_prefix(first, one)).min().unwrap_or_default();
            let common = &first[..common];
            // Within a name, the next Tab would see only the last word.
            let common = if end.is_empty() { common } else { common.split(' ').next().unwrap_or(common) };
            if fold(common).strip_prefix(&fold(typed)).is_none_or(str::is_empty) {
                return Completion::Choice(fitting);
            }
            common.to_owned()
        }
    };
    // Login names, groups and commands have no case.
    match text.strip_prefix(typed).or(text.strip_prefix(&typed.to_ascii_lowercase())) {
        Some(rest) => Completion::Insert(rest.to_owned()),
        None => Completion::Replace(typed.len(), text),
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
    use decury_model::{GroupSummary, SessionEvent};

    use super::*;

    fn model() -> Model {
        with_members(&["ann", "bob", "bert"])
    }

    fn completed(typed: &str, model: &Model) -> String {
        match complete(typed, model) {
            Completion::Insert(text) => format!("{typed}{text}"),
            Completion::Replace(bytes, text) => format!("{}{text}", &typed[..typed.len() - bytes]),
            other => format!("{other:?}"),
        }
    }

    fn with_members(names: &[&str]) -> Model {
        let id = MemberId { incarnation: Incarnation(1), join: 0 };
        let member = |(name, n): (&&str, u8)| ViewMember {
            id,
            name: name.parse().unwrap(),
            key: Some(UserKey([n; 32])),
        };
        let members = names.iter().zip(1..).map(member).collect();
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

    #[test]
    fn a_line_to_a_group_offers_only_its_members() {
        let mut model = model();
        model.apply(&SessionEvent::Nearby { users: vec!["cid".parse().unwrap()], groups: Vec::new() });
        assert_eq!(complete("ask ci", &model), Completion::Nothing);
        assert_eq!(completed("!p ci", &model), "!p cid ");
        assert_eq!(completed("listen @al", &model), "listen @all ");
        assert_eq!(completed(">> bob: ask ci", &model), ">> bob: ask cid ");
    }

    #[test]
    fn a_name_that_fits_two_members_gets_the_mark_of_the_chosen_one() {
        let mut model = with_members(&["ann", "tom", "tom~03030303"]);
        model.apply(&SessionEvent::Named { user: "tom".parse().unwrap(), name: "Tom Miller".parse().ok() });
        assert_eq!(completed("ask mil", &model), "ask @Tom Miller#02020202 ");
        assert_eq!(completed("tom~", &model), "tom~03030303: ");
    }

    #[test]
    fn tab_writes_the_name_that_people_see() {
        let mut model = with_members(&["cid", "uaa2271", "jose", "mary-ann"]);
        for (login, name) in [("uaa2271", "李明"), ("jose", "José"), ("mary-ann", "Mary Ann")] {
            let user = login.parse().unwrap();
            model.apply(&SessionEvent::Named { user, name: name.parse().ok() });
        }
        for (typed, expected) in [
            ("你好@李", "你好@李明 "),
            ("hi @ua", "hi @李明 "),
            ("jo", "José: "),
            ("ask mary a", "ask Mary Ann "),
            ("!p ma", "!p \"Mary Ann\" "),
            ("!w @jo", "!w @José "),
            ("!re 李", "!re 李明 "),
            (">> ma", ">> Mary Ann: "),
        ] {
            assert_eq!(completed(typed, &model), expected);
        }
        let path = complete_path("!send \"Mary Ann\" m", |_| vec!["map".to_owned()]);
        assert_eq!(path, Some(Completion::Insert("ap".to_owned())));
    }
}
