//! Finds the messages that have crossed on the way: neither author had read the other's.
//!
//! Only the clocks of one view can show that. They begin at zero in each view, in which all have read what came before. The view
//! of a message that was caught up on is unknown, so it counts as crossing none.

use std::collections::BTreeMap;

use decury::base::id::UserName;

use super::item::{Content, Flag, Item, Message};
use crate::messages::rows::Key;

/// The messages of one view so far.
#[derive(Default)]
struct View {
    members: Vec<UserName>,
    /// Each author's messages with their counts, the oldest first.
    written: BTreeMap<UserName, Vec<(u64, Key)>>,
}

impl View {
    /// Whether a message with this count of its own belongs here. The same members may have a new view without a mark.
    fn includes(&self, message: &Message, count: u64) -> bool {
        let last = self.written.get(&message.author).and_then(|written| written.last());
        !message.flags.contains(&Flag::FirstOfView)
            && message.clock.keys().eq(&self.members)
            && last.is_none_or(|&(last, _)| last < count)
    }

    fn unread_by_author_of(&self, message: &Message) -> Vec<Key> {
        let mut unread = Vec::new();
        for (author, written) in self.written.iter().filter(|(author, _)| **author != message.author) {
            let read = message.clock.get(author).copied().unwrap_or(0);
            let first = written.partition_point(|&(count, _)| count <= read);
            unread.extend(written[first..].iter().map(|&(_, key)| key));
        }
        unread
    }
}

/// Sets [`Message::crossed`] in the items of a window.
pub fn mark_crossed(items: &mut [Item]) {
    let mut view = View::default();
    for item in items {
        let Content::Message(message) = &mut item.content else { continue };
        let count = message.clock.get(&message.author).filter(|_| !message.flags.contains(&Flag::CaughtUp));
        let Some(&count) = count else { continue };
        if !view.includes(message, count) {
            view = View { members: message.clock.keys().copied().collect(), ..View::default() };
        }
        message.crossed = view.unread_by_author_of(message);
        view.written.entry(message.author).or_default().push((count, item.key));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what each message has crossed, by position. A message is its author, its clock and its flags.
    fn crossed(messages: &[(usize, &[u64], &[Flag])]) -> Vec<Vec<Key>> {
        let users: [UserName; 3] = ["ann", "bob", "cid"].map(|name| name.parse().unwrap());
        let item = |(position, &(author, clock, flags)): (usize, &(usize, &[u64], &[Flag]))| {
            let message = Message {
                author: users[author],
                text: String::new(),
                parts: Vec::new(),
                quote: None,
                reactions: Vec::new(),
                flags: flags.to_vec(),
                file: None,
                invitation: None,
                clock: users.into_iter().zip(clock.iter().copied()).collect(),
                crossed: Vec::new(),
                delivery: None,
                receipts: BTreeMap::new(),
            };
            Item { key: Key::Unsent(position), at: None, content: Content::Message(Box::new(message)) }
        };
        let mut items = Vec::from_iter(messages.iter().enumerate().map(item));
        mark_crossed(&mut items);
        items.iter().map(|item| item.message().unwrap().crossed.clone()).collect()
    }

    #[test]
    fn a_message_crosses_those_that_its_author_had_not_read() {
        let all = crossed(&[(0, &[1, 0], &[]), (0, &[2, 0], &[]), (1, &[1, 1], &[]), (1, &[2, 2], &[])]);
        assert_eq!(all, [vec![], vec![], vec![Key::Unsent(1)], vec![]]);
    }

    #[test]
    fn a_message_that_was_caught_up_on_hides_no_crossing_around_it() {
        let all = crossed(&[(0, &[1, 0], &[]), (1, &[0, 7], &[Flag::CaughtUp]), (1, &[0, 1], &[])]);
        assert_eq!(all, [vec![], vec![], vec![Key::Unsent(0)]]);
    }

    #[test]
    fn clocks_of_different_views_show_no_crossing() {
        let first: (usize, &[u64], &[Flag]) = (0, &[5, 0], &[]);
        for later in [
            &[(1, &[0_u64, 1][..], &[Flag::FirstOfView][..])][..],
            &[(1, &[0, 1, 0], &[])],
            &[(0, &[1, 0], &[]), (1, &[1, 1], &[])],
            &[(2, &[0, 0, 1], &[Flag::CaughtUp])],
        ] {
            assert!(crossed(&[&[first], later].concat()).iter().all(Vec::is_empty), "{later:?}");
        }
    }
}
