//! Messages to single members, from the outbox until their receivers have read them.

use std::collections::{BTreeMap, VecDeque};

use super::inbox::Inbox;
use super::member_queues::Outgoing;
use super::waiters::Shared;
use crate::base::id::{MemberId, MessageId, UserName};
use crate::base::time::Instant;
use crate::endpoint::{DirectKind, Endpoint, TextArrival, ViewInfo, ViewMember};

/// One group's direct messages and answers that their receivers have not read.
#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Number of messages that have left the outbox.
    passed: u64,
    /// The messages by their ids in the conversations, each with its number, its receiver and its kind.
    open: BTreeMap<MessageId, (u64, ViewMember, DirectKind)>,
}

impl Unconfirmed {
    /// Notes a message that has left the outbox. It needs more care if it has a number, and is on its way to another node.
    pub(super) fn push(&mut self, message: &Outgoing, to: ViewMember, id: Option<MessageId>) {
        self.passed += 1;
        if let Some((id, number)) = id.zip(message.number) {
            self.open.insert(id, (number, to, message.kind));
        }
    }

    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    pub(super) fn numbers(&self) -> impl Iterator<Item = u64> {
        self.open.values().map(|&(number, ..)| number)
    }

    /// Returns a number that changes with every progress.
    pub(super) fn progress(&self) -> u64 {
        2 * self.passed - self.open.len() as u64
    }

    /// Forgets a message. Returns whether it was one of these, and no answer: the loss of that is for its asker to learn.
    pub(super) fn remove(&mut self, id: MessageId) -> bool {
        self.open.remove(&id).is_some_and(|(.., kind)| kind == DirectKind::Message)
    }

    /// Forgets the messages to former members, and returns their number for each, without answers.
    pub(super) fn remove_gone(&mut self, view: &ViewInfo) -> BTreeMap<UserName, usize> {
        let mut gone = BTreeMap::new();
        self.open.retain(|_, (_, to, kind)| {
            let stays = view.members.iter().any(|member| member.id == to.id);
            if !stays && *kind == DirectKind::Message {
                *gone.entry(to.name).or_default() += 1;
            }
            stays
        });
        gone
    }
}

/// The place of a private message that has arrived: an inbox, and its number there.
pub(super) type Place = (Shared<Inbox>, u64);

#[derive(Debug)]
struct Arrival {
    count: u64,
    /// Without a place, a tenant or a call has taken it, or it is dropped.
    place: Option<Place>,
    text: TextArrival,
}

impl Arrival {
    fn is_taken(&self) -> bool {
        let Some((inbox, number)) = &self.place else { return true };
        match self.text {
            TextArrival::Other => inbox.lock().has_taken(*number),
            // Its confirmation gives a person her tick.
            _ => inbox.lock().has_read(*number),
        }
    }

    fn is_dropped_text(&self) -> bool {
        let Some((inbox, number)) = &self.place else { return false };
        self.text != TextArrival::Other && inbox.lock().has_dropped(*number)
    }
}

/// Private messages that have arrived and are not confirmed, by conversation.
///
/// A message is confirmed when it and all before it are read. So a slow reader slows the sender.
#[derive(Debug, Default)]
pub(super) struct Arrivals(BTreeMap<MemberId, VecDeque<Arrival>>);

impl Arrivals {
    pub(super) fn push(&mut self, id: MessageId, place: Option<Place>, text: TextArrival) {
        self.0.entry(id.sender).or_default().push_back(Arrival { count: id.count, place, text });
    }

    /// Confirms the messages that are read, and refuses people's texts that never will be. Returns whether there were any.
    pub(super) fn confirm(&mut self, now: Instant, endpoint: &mut Endpoint) -> bool {
        let mut has_news = false;
        self.0.retain(|&sender, waiting| {
            let taken = waiting.iter().take_while(|arrival| arrival.is_taken()).count();
            let was_read = waiting.range(..taken).any(|arrival| arrival.place.is_some());
            if let Some(Arrival { count, .. }) = waiting.drain(..taken).next_back() {
                let accept =
                    if was_read { Endpoint::accept_private } else { Endpoint::accept_private_quietly };
                accept(endpoint, now, MessageId { sender, count });
                has_news = true;
            }
            let dropped = waiting.iter().take_while(|arrival| arrival.is_dropped_text()).count();
            for Arrival { count, text, .. } in waiting.drain(..dropped) {
                if let TextArrival::New(text) = text {
                    endpoint.forget_text(text);
                }
                endpoint.refuse_private(MessageId { sender, count });
                has_news = true;
            }
            !waiting.is_empty()
        });
        has_news
    }
}
