//! Events between the node's thread and the application. The thread adds whole batches, and readers take them apart.

use std::collections::{BTreeMap, VecDeque};
use std::task::{Context, Poll, Waker};

use super::readers::Readers;
use crate::base::id::GroupName;
use crate::endpoint::{Batch, Event, Message};
use crate::node::limits::{EVENT_BYTES, INBOX_BYTES, INBOX_FRAGMENTS};
use crate::node::{GivenUp, GroupError, GroupEvent, Request};

const _: () = assert!(size_of::<Item>() <= EVENT_BYTES);

/// Something to read.
#[derive(Debug)]
pub(in crate::node) enum Content {
    Batch(Batch),
    /// An event for a [`Node`](crate::Node). If it ends a stay, it comes with the messages that were given up.
    Node(Event, Option<Box<GivenUp>>),
    /// An event for a [`Group`](crate::Group).
    Group(GroupEvent),
}

/// The part of an inbox that a reader takes at once.
pub(in crate::node) trait Readable: Sized {
    /// Whether the reader takes live messages one by one.
    const SPLITS: bool = true;

    /// Converts a live message.
    fn live(message: Message) -> Self;
    /// Takes a part of a batch, or returns `None` to take all of it.
    fn split(batch: &mut Batch) -> Option<Self>;
    /// Converts an item, unless it is for the other kind of reader.
    fn of(content: Content) -> Option<Self>;
}

impl Readable for Event {
    #[inline(always)]
    fn live(message: Message) -> Event {
        Event::Message(message)
    }

    #[inline]
    fn split(batch: &mut Batch) -> Option<Event> {
        batch.next().map(Event::Message)
    }

    fn of(content: Content) -> Option<Event> {
        let Content::Node(event, _) = content else { return None };
        Some(event)
    }
}

impl Readable for GroupEvent {
    #[inline(always)]
    fn live(message: Message) -> GroupEvent {
        GroupEvent::Message(message)
    }

    #[inline]
    fn split(batch: &mut Batch) -> Option<GroupEvent> {
        let event = |message: Message| match message.caught_up {
            true => GroupEvent::History(message),
            false => GroupEvent::Message(message),
        };
        batch.next().map(event)
    }

    fn of(content: Content) -> Option<GroupEvent> {
        let Content::Group(event) = content else { return None };
        Some(event)
    }
}

/// An event that keeps its messages in their batch.
pub(in crate::node) struct Whole(pub(in crate::node) GroupEvent);

impl Readable for Whole {
    const SPLITS: bool = false;

    fn live(message: Message) -> Whole {
        Whole(GroupEvent::Message(message))
    }

    fn split(batch: &mut Batch) -> Option<Whole> {
        batch.is_history().then(|| GroupEvent::split(batch).map(Whole))?
    }

    fn of(content: Content) -> Option<Whole> {
        match content {
            Content::Batch(batch) => Some(Whole(GroupEvent::Batch(batch))),
            content => GroupEvent::of(content).map(Whole),
        }
    }
}

#[derive(Debug)]
struct Item {
    content: Content,
    bytes: usize,
    room: Room,
}

/// The flow control that counts an item.
#[derive(Debug)]
enum Room {
    /// That of a group, as so many fragments.
    Group(GroupName, usize),
    /// That of a conversation. Once the item is read, so are the private messages up to this number.
    Private(u64),
}

impl Item {
    fn request(&self) -> Option<&Request> {
        let Content::Group(GroupEvent::Request(request)) = &self.content else { return None };
        Some(request)
    }

    fn private_number(&mut self) -> Option<&mut u64> {
        let Room::Private(number) = &mut self.room else { return None };
        Some(number)
    }
}

/// The unread events of a node, or of one group that has a handle.
#[derive(Debug, Default)]
pub(in crate::node) struct Inbox {
    pub(super) readers: Readers,
    items: VecDeque<Item>,
    bytes: usize,
    fragments: BTreeMap<GroupName, usize>,
    /// Number of private messages that were ever added, and that were read.
    private: (u64, u64),
    /// Whether the senders get room for the events that were set aside. This ends when the application reads.
    pub(super) is_yielding: bool,
    /// Whether the node's thread has stopped adding events, and must learn when there is room.
    pub(super) awaits_room: bool,
    /// Whether a read has given the node's thread something to do.
    needs_turn: bool,
    /// The error that follows the last event.
    end: Option<GroupError>,
}

impl Inbox {
    pub(super) fn is_full(&self) -> bool {
        self.bytes >= INBOX_BYTES
    }

    /// Whether the inbox has more than all conversations of a group can add to a full one.
    pub(super) fn is_overfull(&self) -> bool {
        self.bytes >= INBOX_BYTES + INBOX_BYTES / 2
    }

    /// Returns the size of a group's events, in fragments.
    pub(super) fn fragments(&self, group: GroupName) -> usize {
        self.fragments.get(&group).copied().unwrap_or_default()
    }

    /// Adds an event of a group. After the end it is dropped.
    pub(super) fn push(&mut self, group: GroupName, content: Content) {
        let (fragments, payload) = match &content {
            Content::Batch(batch) => (batch.fragments(), batch.size()),
            Content::Node(_, Some(given_up)) => (1, given_up.unsent.iter().map(|unsent| unsent.len()).sum()),
            Content::Node(..) | Content::Group(_) => (1, 0),
        };
        if self.end.is_none() {
            *self.fragments.entry(group).or_default() += fragments;
            self.add(content, payload, Room::Group(group, fragments));
        }
    }

    /// Adds a private message of this size. Returns its number for [`Inbox::has_taken`].
    pub(super) fn push_private(&mut self, content: Content, payload: usize) -> u64 {
        self.private.0 += 1;
        if self.end.is_none() {
            self.add(content, payload, Room::Private(self.private.0));
        }
        self.private.0
    }

    fn add(&mut self, content: Content, payload: usize, room: Room) {
        self.bytes += EVENT_BYTES + payload;
        self.items.push_back(Item { content, bytes: EVENT_BYTES + payload, room });
    }

    /// Removes the unread requests whose answers no one waits for.
    pub(super) fn withdraw(&mut self, is_abandoned: impl Fn(&Request) -> bool) {
        let mut at = 0;
        while let Some(skipped) =
            self.items.range(at..).position(|it| it.request().is_some_and(&is_abandoned))
        {
            at += skipped;
            let Some(Item { bytes, room: Room::Private(number), .. }) = self.items.remove(at) else {
                unreachable!("a request is a private message")
            };
            self.bytes -= bytes;
            // It counts as read as soon as the private messages before it are.
            let earlier = self.items.range_mut(..at).rev().find_map(Item::private_number);
            *earlier.unwrap_or(&mut self.private.1) = number;
        }
    }

    /// Returns the number of the last private message that was added.
    pub(super) fn last_private(&self) -> u64 {
        self.private.0
    }

    /// Whether the application has read a private message.
    pub(super) fn has_read(&self, number: u64) -> bool {
        number <= self.private.1
    }

    /// Whether it never will.
    pub(super) fn has_dropped(&self, number: u64) -> bool {
        !self.has_read(number) && self.end.is_some() && self.items.is_empty()
    }

    /// Whether a private message no longer counts against its sender.
    pub(super) fn has_taken(&self, number: u64) -> bool {
        self.has_read(number) || self.end.is_some() || (self.is_yielding && !self.is_full())
    }

    /// Wakes the readers if there is something for them.
    pub(super) fn announce(&mut self, woken: &mut Vec<Waker>) {
        if !self.items.is_empty() || self.end.is_some() {
            self.readers.wake(woken);
        }
    }

    /// Ends the queue after the events that it has.
    pub(super) fn end(&mut self, error: GroupError) {
        self.end.get_or_insert(error);
    }

    /// Ends the queue at once. Returns the messages that were given up in stays whose end was not read.
    pub(in crate::node) fn abort(&mut self, error: GroupError) -> Vec<GivenUp> {
        (self.end, self.bytes, self.fragments) = (Some(error), 0, BTreeMap::new());
        let given_up = |item: Item| match item.content {
            Content::Node(_, given_up) => given_up.map(|given_up| *given_up),
            Content::Batch(_) | Content::Group(_) => None,
        };
        std::mem::take(&mut self.items).into_iter().filter_map(given_up).collect()
    }

    /// Frees the memory of a burst, and forgets the wakers of dropped calls. Calls that still wait come back.
    pub(super) fn tidy(&mut self, woken: &mut Vec<Waker>) {
        if self.items.is_empty() {
            (self.items, self.fragments) = Default::default();
        }
        if self.readers.waiting.len() > 1 {
            self.readers.waiting.wake(woken);
        }
    }

    /// Notes a read, and returns the first batch if it has more than one live message. Taking one changes nothing else.
    #[inline(always)]
    pub(in crate::node) fn long_batch(&mut self, cx: &Context<'_>) -> Option<&mut Batch> {
        self.readers.note(cx.waker());
        self.is_yielding = false;
        match &mut self.items.front_mut()?.content {
            Content::Batch(batch) if batch.len() > 1 && !batch.is_history() => Some(batch),
            _ => None,
        }
    }

    /// Returns the next event.
    pub(in crate::node) fn poll<T: Readable>(&mut self, cx: &Context<'_>) -> Poll<Result<T, GroupError>> {
        self.readers.note(cx.waker());
        self.is_yielding = false;
        while let Some(first) = self.items.front_mut() {
            if let Content::Batch(batch) = &mut first.content
                && let Some(part) = T::split(batch)
            {
                if batch.len() == 0 {
                    self.pop();
                }
                return Poll::Ready(Ok(part));
            }
            if let Some(event) = self.pop().and_then(T::of) {
                return Poll::Ready(Ok(event));
            }
        }
        if let Some(error) = &self.end {
            return Poll::Ready(Err(error.clone()));
        }
        self.readers.waiting.add(cx.waker());
        Poll::Pending
    }

    /// Returns whether the node's thread must be woken, once.
    #[inline]
    pub(in crate::node) fn take_needs_turn(&mut self) -> bool {
        std::mem::take(&mut self.needs_turn)
    }

    fn pop(&mut self) -> Option<Content> {
        let Item { content, bytes, room } = self.items.pop_front()?;
        self.bytes -= bytes;
        let (group, fragments) = match room {
            Room::Group(group, fragments) => (group, fragments),
            Room::Private(number) => {
                self.private.1 = number;
                self.needs_turn = true;
                return Some(content);
            }
        };
        let left = self.fragments.get_mut(&group)?;
        *left -= fragments;
        if *left <= INBOX_FRAGMENTS / 2 {
            self.needs_turn |= std::mem::take(&mut self.awaits_room);
        }
        Some(content)
    }
}
