//! Suggests existing commands and groups for unknown ones.

use std::cmp::Reverse;

use decury::base::id::GroupName;

use crate::{Sentence, Title, sentence};

/// Commands of other chat programs without a single counterpart here, each with a hint.
const ELSEWHERE: &[(&[&str], &str)] = &[
    (&["who"], "did you mean !lm (members of a group) or !u (all users)?"),
    (&["exit", "close"], "did you mean !e (leave the group) or !q (quit)?"),
    (&["nick", "name"], "choose your name at the start: node --name NAME"),
    (&["me"], "type it as a normal line instead"),
];
/// The length in characters of the longest word that is treated as a typing error.
const TYPED_MAX: usize = 12;

/// Returns a hint for the unknown command `typed`, given the names of all commands, if any of them is similar.
pub(super) fn suggestion(typed: &str, names: impl Iterator<Item = &'static str> + Clone) -> Option<Sentence> {
    let elsewhere = ELSEWHERE.iter().find(|(words, _)| words.contains(&typed));
    if let Some((_, hint)) = elsewhere {
        return Some(Sentence::words(hint));
    }
    let length = typed.chars().count();
    if length > TYPED_MAX {
        return None;
    }
    let errors = tolerated_errors(length);
    let completed = names.clone().find(|name| length > 1 && name.starts_with(typed));
    // Among equally similar names, prefer the one with the same first letter.
    let rank = |name: &'static str| {
        let same_start = name.get(..1) == typed.get(..1);
        (strsim::osa_distance(typed, name), Reverse(same_start), name)
    };
    let nearest = || names.map(rank).min().filter(|(distance, ..)| (1..=errors).contains(distance));
    let name = completed.or_else(|| nearest().map(|(.., name)| name))?;
    Some(sentence!("did you mean !{name}?"))
}

/// Returns the number of typing errors with which a word of this length is still recognised.
fn tolerated_errors(length: usize) -> usize {
    match length {
        0..=2 => 0,
        3..=5 => 1,
        _ => 2,
    }
}

/// Returns the one of these groups that an unknown handle probably means.
///
/// That handle may follow from several words, of which only the first ones are a name, as in `!w lobby hello there`.
pub fn group<'a>(
    unknown: GroupName,
    groups: impl Iterator<Item = (GroupName, Option<&'a Title>)>,
) -> Option<GroupName> {
    let typed = unknown.as_str();
    // The whole name with some errors is closer than a part of it, and a longer part is closer than a shorter one.
    let distance = |name: GroupName| {
        let errors = strsim::osa_distance(typed, name.as_str());
        let is_start = typed.strip_prefix(name.as_str()).is_some_and(|rest| rest.starts_with('-'));
        (is_start || errors <= tolerated_errors(typed.len())).then_some(errors)
    };
    let near = groups.filter(|(group, _)| *group != unknown).filter_map(|(group, title)| {
        let by_title = title.and_then(|title| Title::as_name(title.as_str()).ok()).map(|(name, _)| name);
        Some(([group].into_iter().chain(by_title).filter_map(distance).min()?, group))
    });
    near.min().map(|(_, group)| group)
}

/// Returns the advice for a message that was probably meant as a command.
pub fn advice(message: &str) -> Option<&'static str> {
    match message.trim().to_ascii_lowercase().as_str() {
        "help" | "?" => Some("to see the commands, type !help"),
        "quit" | "exit" | "logout" | ":q" => Some("to quit, type !q"),
        _ => None,
    }
}

/// Returns the hint for such a message if it is sent all the same.
pub fn meant(message: &str) -> Option<String> {
    Some(format!("(that was sent as a message; {})", advice(message)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn typing_errors_are_recognised_and_other_words_are_not() {
        let names = ["j", "join", "msg", "members", "why", "help", "q", "quit"];
        for (typed, hint) in [
            ("jion", Some("did you mean !join?")),
            ("hlep", Some("did you mean !help?")),
            ("mem", Some("did you mean !members?")),
            ("membres", Some("did you mean !members?")),
            ("who", Some("did you mean !lm (members of a group) or !u (all users)?")),
            ("away", None),
            ("kick", None),
            ("x", None),
            ("", None),
            ("a-word-that-is-long", None),
        ] {
            assert_eq!(
                suggestion(typed, names.into_iter()).map(|it| it.to_string()).as_deref(),
                hint,
                "{typed}"
            );
        }
    }
}
