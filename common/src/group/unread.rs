//! Events that the application has not read yet, in order, and the memory that they take.
//!
//! Messages are never dropped or combined, because a slow reader slows the senders down ([`Multicast::carry`]). Other
//! events have no sender to slow down. If too many of them wait, a new one replaces those since the last message that
//! it outdates: several view changes become one, and of a member's silence and return only the newer event stays.
//!
//! [`Multicast::carry`]: crate::multicast::Multicast::carry

use std::collections::VecDeque;

use super::{Delivery, Event};
use crate::base::id::UserName;
use crate::base::limits::NEWS_MAX;

/// The queue of unread events.
#[derive(Clone, Debug, Default)]
pub(super) struct Unread {
    items: VecDeque<Delivery>,
    size: usize,
    /// Number of items other than messages.
    news: usize,
}

impl Unread {
    pub(super) fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    pub(super) fn has_message(&self) -> bool {
        self.items.len() > self.news
    }

    /// Returns the size of the queue in fragments.
    pub(super) fn size(&self) -> usize {
        self.size
    }

    pub(super) fn push(&mut self, item: impl Into<Delivery>) {
        let mut item = item.into();
        if !is_message(&item) {
            if self.news >= NEWS_MAX {
                self.outdate(&mut item);
            }
            self.news += 1;
        }
        self.size += item.fragments();
        self.items.push_back(item);
    }

    /// Takes the next item. Unless it `is_whole`, only the first message of a batch is taken.
    #[inline]
    pub(super) fn pop(&mut self, is_whole: bool) -> Option<Delivery> {
        if let Some(Delivery::Batch(batch)) = self.items.front_mut().filter(|_| !is_whole) {
            self.size -= batch.fragments();
            let message = batch.next();
            match batch.len() {
                0 => _ = self.items.pop_front(),
                _ => self.size += batch.fragments(),
            }
            return message.map(|message| Event::Message(message).into());
        }
        let item = self.items.pop_front()?;
        self.forget(&item);
        Some(item)
    }

    fn forget(&mut self, item: &Delivery) {
        self.size -= item.fragments();
        self.news -= usize::from(!is_message(item));
    }

    /// Removes the items that a new one outdates because it says the same or more.
    ///
    /// Items before the last message stay as they are.
    fn outdate(&mut self, new: &mut Delivery) {
        let is_fixed =
            |item: &Delivery| is_message(item) || matches!(item, Delivery::Event(Event::Joined { .. }));
        let first = self.items.iter().rposition(is_fixed).map_or(0, |last| last + 1);
        let news = self.items.split_off(first);
        let mut kept = VecDeque::new();
        for old in news.into_iter().rev() {
            let is_replaced = match (&old, &mut *new) {
                (Delivery::Event(old), Delivery::Event(new)) => is_outdated(old, new),
                (old, new) => std::mem::discriminant(old) == std::mem::discriminant(new),
            };
            match is_replaced {
                true => self.forget(&old),
                false => kept.push_front(old),
            }
        }
        self.items.append(&mut kept);
    }
}

fn is_message(item: &Delivery) -> bool {
    matches!(item, Delivery::Batch(_))
}

/// Whether the new event makes the old one unnecessary. A new view takes over what the old one says.
fn is_outdated(old: &Event, new: &mut Event) -> bool {
    match (old, new) {
        (
            Event::View { joined, left, cause, .. },
            Event::View { view, joined: more, left: gone, cause: why, .. },
        ) => {
            let is_there = |user: &UserName| view.names().any(|name| name == *user);
            let passed = |user: &UserName| joined.contains(user) && !left.contains(user);
            gone.retain(|user| !passed(user));
            add(gone, left.iter().copied());
            add(more, joined.iter().copied().filter(is_there));
            *why = (*why).min(*cause);
            true
        }
        (
            Event::Suspected { member: old, .. } | Event::Back { member: old, .. },
            Event::Suspected { member: new, .. } | Event::Back { member: new, .. },
        ) => old == new,
        (Event::Suspected { member, .. } | Event::Back { member, .. }, Event::View { view, left, .. }) => {
            !left.contains(member) && view.names().all(|name| name != *member)
        }
        (Event::WaitingFor { .. } | Event::Alone { .. } | Event::MergeRefused { .. }, Event::View { .. }) => {
            true
        }
        (old, new) => old == new,
    }
}

fn add(names: &mut Vec<UserName>, more: impl Iterator<Item = UserName>) {
    for name in more {
        if !names.contains(&name) {
            names.push(name);
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::base::id::{Incarnation, MemberId, MessageId, ViewId};
    use crate::group::{Batch, Cause, StoredMessage, ViewInfo, ViewMember};
    use crate::order::Order;

    fn id(n: u64) -> MemberId {
        MemberId { incarnation: Incarnation(n), join: 0 }
    }

    fn user(n: u64) -> UserName {
        format!("user{n}").parse().unwrap()
    }

    fn view(number: u64, members: &[u64], joined: &[u64], left: &[u64], cause: Cause) -> Event {
        let view = ViewInfo {
            id: ViewId { number, coordinator: id(1) },
            order: Order::Causal,
            members: members.iter().map(|&n| ViewMember { id: id(n), name: user(n), key: None }).collect(),
        };
        let names = |of: &[u64]| of.iter().map(|&n| user(n)).collect();
        Event::View { group: "g".parse().unwrap(), view, joined: names(joined), left: names(left), cause }
    }

    fn suspected(n: u64) -> Event {
        Event::Suspected { group: "g".parse().unwrap(), member: user(n) }
    }

    fn back(n: u64) -> Event {
        Event::Back { group: "g".parse().unwrap(), member: user(n) }
    }

    fn message(len: usize) -> Batch {
        let id = MessageId { sender: id(1), count: 1 };
        let message = StoredMessage::direct(id, user(1), Bytes::from(vec![0; len]));
        Batch::history(message, "g".parse().unwrap(), ViewId { number: 1, coordinator: id.sender })
    }
    fn all(unread: &mut Unread) -> Vec<Delivery> {
        std::iter::from_fn(|| unread.pop(true)).collect()
    }

    /// Creates a full queue of notices that no later event outdates, because a message follows each.
    fn full() -> Unread {
        let mut unread = Unread::default();
        for _ in 0..NEWS_MAX {
            unread.push(suspected(9));
            unread.push(Delivery::Batch(message(1)));
        }
        unread
    }

    #[test]
    fn a_queue_that_is_read_keeps_every_event_as_it_is() {
        let mut unread = Unread::default();
        let events = [suspected(2), view(2, &[1], &[], &[2], Cause::Suspected), back(2)];
        let events = [&events.map(Delivery::Event)[..], &[Delivery::Batch(message(3_000))]].concat();
        events.iter().for_each(|event| unread.push(event.clone()));
        assert_eq!(unread.size(), 3 + 3, "a message of three fragments");
        assert_eq!(all(&mut unread), events);
        assert_eq!((unread.size(), unread.news), (0, 0));
    }

    #[test]
    fn when_too_many_wait_several_views_become_one_that_says_who_came_and_went() {
        let mut unread = full();
        unread.push(suspected(2));
        unread.push(view(2, &[1, 3], &[], &[2], Cause::Suspected));
        unread.push(view(3, &[1, 3, 4], &[4], &[], Cause::Join));
        unread.push(view(4, &[1, 3], &[], &[4], Cause::Leave));
        unread.push(back(2));
        unread.push(view(5, &[1, 3, 2], &[2], &[], Cause::Merge));
        let events = all(&mut unread).split_off(2 * NEWS_MAX);
        assert_eq!(events, [back(2), view(5, &[1, 3, 2], &[2], &[2], Cause::Merge)].map(Delivery::Event));
    }

    #[test]
    fn however_often_the_view_changes_the_queue_does_not_grow() {
        let mut unread = full();
        let before = unread.size();
        for n in 0..10_000 {
            let guest = 100 + n;
            unread.push(view(2 * n, &[1, 2, guest], &[guest], &[], Cause::Join));
            unread.push(suspected(guest));
            unread.push(Delivery::Transitional(vec![user(1), user(2)]));
            unread.push(Delivery::Sides(vec![vec![user(guest)]]));
            unread.push(suspected(2));
            unread.push(view(2 * n + 1, &[1, 2], &[], &[guest], Cause::Suspected));
            unread.push(back(2));
        }
        assert!(unread.size() < before + 10, "{}", unread.size() - before);
    }
}
