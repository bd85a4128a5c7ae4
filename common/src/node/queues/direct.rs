//! Messages to single members. They travel in the private conversation of two nodes, behind a tag for their group.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

use super::inbox::Inbox;
use super::waiters::Shared;
use crate::base::id::{GroupId, Incarnation, MemberId, MessageId, UserName};
use crate::base::limits::{MESSAGE_MAX, PAYLOAD_MAX};
use crate::base::time::Instant;
use crate::endpoint::{Endpoint, ViewInfo, ViewMember};
use crate::identity::GroupKey;

/// The beginning of a tag. No private message of the programs begins with these bytes.
const MAGIC: [u8; 4] = *b"\xffgrp";
/// Bytes of a tag: the magic, the group's id, and in a closed group the proof that the sender has the key.
pub(super) const TAG: usize = MAGIC.len() + 8 + 16;

const _: () = assert!(TAG + MESSAGE_MAX <= PAYLOAD_MAX);

/// Returns the tag of a node's messages in a group.
pub(super) fn tag(group: GroupId, key: Option<GroupKey>, sender: Incarnation) -> [u8; TAG] {
    let mut tag = [0; TAG];
    let proof = key.map(|key| key.prove(sender).to_bytes()).unwrap_or_default();
    let parts = MAGIC.into_iter().chain(group.0.to_le_bytes()).chain(proof);
    tag.iter_mut().zip(parts).for_each(|(byte, part)| *byte = part);
    tag
}

/// Returns the group that a private message claims to belong to.
pub(super) fn group_of(payload: &[u8]) -> Option<GroupId> {
    let (id, _) = payload.strip_prefix(&MAGIC).filter(|_| payload.len() > TAG)?.split_first_chunk()?;
    Some(GroupId(u64::from_le_bytes(*id)))
}

/// One group's direct messages that their receivers have not read.
#[derive(Debug, Default)]
pub(super) struct Unconfirmed {
    /// Number of messages that have left the outbox.
    passed: u64,
    /// The messages by their ids in the conversations, each with its number and its receiver.
    open: BTreeMap<MessageId, (u64, ViewMember)>,
}

impl Unconfirmed {
    /// Notes the next message. Without an id, it needs no more care.
    pub(super) fn push(&mut self, id: Option<MessageId>, to: ViewMember) {
        self.passed += 1;
        self.open.extend(id.map(|id| (id, (self.passed, to))));
    }

    pub(super) fn len(&self) -> usize {
        self.open.len()
    }

    /// Returns the number of the first messages that need no more care.
    pub(super) fn settled(&self) -> u64 {
        self.open.values().map(|&(number, _)| number - 1).min().unwrap_or(self.passed)
    }

    /// Returns a number that changes with every progress.
    pub(super) fn progress(&self) -> u64 {
        2 * self.passed - self.open.len() as u64
    }

    /// Forgets a message. Returns whether it was one of these.
    pub(super) fn remove(&mut self, id: MessageId) -> bool {
        self.open.remove(&id).is_some()
    }

    /// Forgets the messages to former members, and returns their number for each.
    pub(super) fn remove_gone(&mut self, view: &ViewInfo) -> BTreeMap<UserName, usize> {
        let mut gone = BTreeMap::new();
        self.open.retain(|_, (_, to)| {
            let stays = view.members.iter().any(|member| member.id == to.id);
            if !stays {
                *gone.entry(to.name).or_default() += 1;
            }
            stays
        });
        gone
    }
}

/// The place of a private message that has arrived: an inbox, and its number there.
pub(super) type Place = (Shared<Inbox>, u64);

/// Private messages that have arrived and are not confirmed, by conversation.
///
/// A message is confirmed when it and all before it are read. So a slow reader slows the sender.
#[derive(Debug, Default)]
pub(super) struct Arrivals(BTreeMap<MemberId, VecDeque<(u64, Option<Place>)>>);

impl Arrivals {
    /// Notes a message. Without a place, a tenant has taken it, or its group is not open here.
    pub(super) fn push(&mut self, id: MessageId, place: Option<Place>) {
        self.0.entry(id.sender).or_default().push_back((id.count, place));
    }

    /// Confirms the messages that are read. Returns whether there were any.
    pub(super) fn confirm(&mut self, now: Instant, endpoint: &mut Endpoint) -> bool {
        let is_taken = |(inbox, number): &Place| inbox.lock().has_taken(*number);
        let mut has_confirmed = false;
        self.0.retain(|&sender, waiting| {
            let taken = waiting.iter().take_while(|(_, place)| place.as_ref().is_none_or(is_taken)).count();
            let was_read = waiting.range(..taken).any(|(_, place)| place.is_some());
            if let Some((count, _)) = waiting.drain(..taken).next_back() {
                let accept =
                    if was_read { Endpoint::accept_private } else { Endpoint::accept_private_quietly };
                accept(endpoint, now, MessageId { sender, count });
                has_confirmed = true;
            }
            !waiting.is_empty()
        });
        has_confirmed
    }
}

/// Puts a tag before a message.
pub(super) fn tagged(tag: &[u8; TAG], message: &[u8]) -> Bytes {
    [tag, message].concat().into()
}
