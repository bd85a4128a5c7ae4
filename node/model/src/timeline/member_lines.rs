//! The lines about who has joined or left: which ones a conversation shows, and how adjacent ones become one.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;

use crate::messages::rows::SystemLine;
use crate::session::row_query::Row;
use crate::{Argument, Sentence, plural, sentence, translatable};

/// The longest time between two lines that become one, in microseconds. The line shows only the date of the first.
const TOGETHER_WITHIN: u64 = 12 * 3_600 * 1_000_000;
/// The same for notices. One event, such as a removal, may leave several.
const NOTICES_WITHIN: u64 = 5_000_000;
/// The number of users that a list names. It counts the others.
const NAMED_MAX: usize = 20;

/// Picks the lines to show from all stored lines of a conversation, the oldest first.
#[derive(Debug, Default)]
pub struct LineFilter {
    /// The users who have joined, and are known to be members still.
    joined: BTreeSet<UserName>,
    /// The users who have left. Both a view and a farewell may report that.
    left: BTreeSet<UserName>,
}

impl LineFilter {
    /// Whether the next line tells the reader anything.
    pub fn is_news(&mut self, line: &SystemLine) -> bool {
        match line {
            SystemLine::Joined(user) => {
                self.left.remove(user);
                self.joined.insert(*user)
            }
            SystemLine::Left(user) => {
                self.joined.remove(user);
                self.left.insert(*user)
            }
            SystemLine::Away(_) | SystemLine::Lost(_) => false,
            SystemLine::Notice(text) if is_visitor_warning(text) => false,
            SystemLine::Notice(_) | SystemLine::Change(_) => {
                // It may tell of a removal, and a removed user must not come back without a line.
                self.joined.clear();
                true
            }
            SystemLine::Titled(..) | SystemLine::Gap => true,
        }
    }
}

/// Whether a notice is the one that releases up to 0.4.0 have stored at each start of a visitor.
fn is_visitor_warning(text: &str) -> bool {
    // Other notices begin with a name too, which could have these words, or with their group if they end with a name.
    let ending = text.rsplit_once(" uses HTTPS, their network can read #");
    !text.starts_with('#') && ending.is_some_and(|(_, group)| !group.contains(' '))
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Joined,
    Left,
}

fn step_of(row: &Row) -> Option<(UserName, Step, u64)> {
    match *row {
        Row::Line { line: SystemLine::Joined(user), at, .. } => Some((user, Step::Joined, at?)),
        Row::Line { line: SystemLine::Left(user), at, .. } => Some((user, Step::Left, at?)),
        _ => None,
    }
}

fn time_of_notice(row: &Row) -> Option<u64> {
    match row {
        Row::Line { line: SystemLine::Notice(_) | SystemLine::Change(_), at, .. } => *at,
        _ => None,
    }
}

/// Whether two adjacent rows are parts of one item.
pub fn belong_together(row: &Row, next: &Row) -> bool {
    if let Some((at, next_at)) = time_of_notice(row).zip(time_of_notice(next)) {
        return at.abs_diff(next_at) <= NOTICES_WITHIN;
    }
    let Some(((.., at), (.., next_at))) = step_of(row).zip(step_of(next)) else { return false };
    at.abs_diff(next_at) <= TOGETHER_WITHIN
}

/// Words the rows of one item, such as "Bob and Cid joined; Dee left".
pub(super) fn worded(rows: &[Row]) -> Sentence {
    let steps = || rows.iter().filter_map(step_of);
    let mut last_steps: BTreeMap<UserName, Step> = steps().map(|(user, step, _)| (user, step)).collect();
    let mut clauses: Vec<((Step, Step), Vec<UserName>)> = Vec::new();
    for (user, first, _) in steps() {
        let Some(last) = last_steps.remove(&user) else { continue };
        match clauses.iter_mut().find(|(known, _)| *known == (first, last)) {
            Some((_, names)) => names.push(user),
            None => clauses.push(((first, last), vec![user])),
        }
    }
    Sentence::list(clauses.iter().map(|(steps, users)| clause(*steps, users)), Sentence::SEMICOLON)
}

/// Says what these users have done first and last.
fn clause(steps: (Step, Step), users: &[UserName]) -> Sentence {
    // A count would not do for other languages: a list of 21 names takes a plural verb where the number 21 takes a singular.
    match (steps, users, listed(users)) {
        ((Step::Joined, Step::Joined), [user], _) => sentence!("{user} joined"),
        ((Step::Joined, Step::Joined), _, users) => sentence!("{users} joined"),
        ((Step::Joined, Step::Left), [user], _) => sentence!("{user} joined and left"),
        ((Step::Joined, Step::Left), _, users) => sentence!("{users} joined and left"),
        ((Step::Left, Step::Joined), [user], _) => sentence!("{user} left and joined again"),
        ((Step::Left, Step::Joined), _, users) => sentence!("{users} left and joined again"),
        ((Step::Left, Step::Left), [user], _) => sentence!("{user} left"),
        ((Step::Left, Step::Left), _, users) => sentence!("{users} left"),
    }
}

fn listed(users: &[UserName]) -> Sentence {
    let list = |users| Sentence::list(users, Sentence::COMMA);
    match users {
        [] | [_] => list(users),
        [others @ .., last] if others.len() <= NAMED_MAX => {
            // Translators: this stands before the last name of a list.
            Sentence::list([list(others), last.to_sentence()], translatable(" and "))
        }
        _ => plural!(
            "{some} and {count} others",
            some = list(&users[..NAMED_MAX]),
            count = users.len() - NAMED_MAX
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn joined(user: &str, at: u64) -> Row {
        Row::Line { number: 0, at: Some(at), line: SystemLine::Joined(user.parse().unwrap()) }
    }

    #[test]
    fn a_gap_and_the_join_of_another_day_are_items_of_their_own() {
        let gap = Row::Line { number: 0, at: Some(0), line: SystemLine::Gap };
        assert!(belong_together(&joined("bob", 0), &joined("cid", TOGETHER_WITHIN)));
        assert!(!belong_together(&joined("bob", 0), &joined("cid", 2 * TOGETHER_WITHIN)));
        assert!(!belong_together(&joined("bob", 0), &gap));
    }

    #[test]
    fn only_the_notices_of_one_moment_are_one_item() {
        let notice = |at| Row::Line { number: 0, at: Some(at), line: SystemLine::Notice(String::new()) };
        assert!(belong_together(&notice(0), &notice(NOTICES_WITHIN)));
        assert!(!belong_together(&notice(0), &notice(2 * NOTICES_WITHIN)));
    }

    #[test]
    fn a_crowd_is_counted() {
        let rows = Vec::from_iter((1..=30).map(|number| joined(&format!("n{number}"), 0)));
        assert_eq!(worded(&rows[..3]).to_string(), "n1, n2 and n3 joined");
        assert!(worded(&rows).to_string().ends_with("n19, n20 and 10 others joined"));
    }
}
