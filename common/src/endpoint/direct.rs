//! Messages to single members of a group. They travel in the private conversation of two nodes, behind a tag.
//!
//! | bytes | in a message | in the other kinds |
//! |---|---|---|
//! | 4 | [`MAGIC`] | the same |
//! | 8 | the group's id | the same |
//! | 16 | the proof that the sender has the group's key, or zeros in an open group | its first 12 bytes, with the kind mixed into the first one |
//! | 8 | | the number of the request or the text |
//!
//! A node takes the kinds that it does not know for a wrong proof, and drops them.

use std::ops::RangeInclusive;
#[cfg(feature = "io")]
use std::task::Poll;

use bytes::Bytes;

use super::{Endpoint, SendError, ViewInfo};
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId};
use crate::base::limits::{MESSAGE_MAX, PAYLOAD_MAX};
use crate::base::time::Instant;
use crate::identity::GroupKey;

/// The beginning of a tag. No private message of the programs begins with these bytes.
const MAGIC: [u8; 4] = *b"\xffgrp";
/// Where the proof begins.
const PROOF_AT: usize = MAGIC.len() + 8;
/// Bytes of a message's tag, and of the shorter one that leaves room for a number.
const TAG: usize = PROOF_AT + 16;
const SHORT_TAG: usize = PROOF_AT + 12;

/// The marks of the kinds in the proof.
const REQUEST: u8 = 1;
const ANSWER: u8 = 2;
const TEXT: u8 = 3;
const REFUSAL: u8 = 4;
const WITHDRAWAL: u8 = 5;

const _: () = assert!(TAG + MESSAGE_MAX <= PAYLOAD_MAX);
const _: () = assert!(SHORT_TAG + size_of::<RequestNumber>() + MESSAGE_MAX <= PAYLOAD_MAX);

/// Tells a node's requests in a group apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct RequestNumber(pub u64);

/// What a direct message is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DirectKind {
    /// It is only to be read.
    Message,
    /// Its sender waits for the answer with this number.
    Request(RequestNumber),
    /// It answers the request with this number.
    Answer(RequestNumber),
    /// It is a person's text. Her node sends it again, with the same number, until it is confirmed.
    Text(u64),
    /// It declines the request with this number. Its content is the reason, which may be empty.
    Refusal(RequestNumber),
    /// Its sender waits no longer for the answer with this number. It has no content.
    Withdrawal(RequestNumber),
}

impl DirectKind {
    fn sizes(self) -> RangeInclusive<usize> {
        match self {
            DirectKind::Message | DirectKind::Request(_) | DirectKind::Answer(_) | DirectKind::Text(_) => {
                1..=MESSAGE_MAX
            }
            DirectKind::Refusal(_) => 0..=MESSAGE_MAX,
            DirectKind::Withdrawal(_) => 0..=0,
        }
    }
}

/// The tag of one node's direct messages in one group.
#[derive(Clone, Copy, Debug)]
pub struct Tag([u8; TAG]);

impl Tag {
    /// Returns the tag of a sender in a group, which has a key if it is closed.
    pub fn new(group: GroupId, key: Option<GroupKey>, sender: Incarnation) -> Tag {
        let mut tag = [0; TAG];
        let proof = key.map(|key| key.prove(sender).to_bytes()).unwrap_or_default();
        let parts = MAGIC.into_iter().chain(group.0.to_le_bytes()).chain(proof);
        tag.iter_mut().zip(parts).for_each(|(byte, part)| *byte = part);
        Tag(tag)
    }

    /// Returns the group that a private message claims to belong to.
    pub fn group_of(payload: &[u8]) -> Option<GroupId> {
        if payload.len() <= TAG {
            return None;
        }
        let (id, _) = payload.strip_prefix(&MAGIC)?.split_first_chunk()?;
        Some(GroupId(u64::from_le_bytes(*id)))
    }

    /// Returns the bytes before a [`DirectKind::Message`].
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the private message with this content.
    pub fn encode(&self, kind: DirectKind, content: &[u8]) -> Bytes {
        let (mark, number) = match kind {
            DirectKind::Message => return [&self.0, content].concat().into(),
            DirectKind::Request(RequestNumber(number)) => (REQUEST, number),
            DirectKind::Answer(RequestNumber(number)) => (ANSWER, number),
            DirectKind::Text(number) => (TEXT, number),
            DirectKind::Refusal(RequestNumber(number)) => (REFUSAL, number),
            DirectKind::Withdrawal(RequestNumber(number)) => (WITHDRAWAL, number),
        };
        [&self.marked(mark)[..], &number.to_le_bytes(), content].concat().into()
    }

    /// Returns the kind and the content of a private message, if it has this tag and a content of a valid size.
    pub fn decode(&self, payload: &Bytes) -> Option<(DirectKind, Bytes)> {
        let (kind, content) = match payload.strip_prefix(&self.0) {
            Some(content) => (DirectKind::Message, content),
            None => self.decode_numbered(payload)?,
        };
        kind.sizes().contains(&content.len()).then(|| (kind, payload.slice_ref(content)))
    }

    fn decode_numbered<'a>(&self, payload: &'a [u8]) -> Option<(DirectKind, &'a [u8])> {
        let mark = payload.get(PROOF_AT)? ^ self.0[PROOF_AT];
        let (number, content) = payload.strip_prefix(&self.marked(mark))?.split_first_chunk()?;
        let number = u64::from_le_bytes(*number);
        let kind = match mark {
            REQUEST => DirectKind::Request(RequestNumber(number)),
            ANSWER => DirectKind::Answer(RequestNumber(number)),
            TEXT => DirectKind::Text(number),
            REFUSAL => DirectKind::Refusal(RequestNumber(number)),
            WITHDRAWAL => DirectKind::Withdrawal(RequestNumber(number)),
            _ => return None,
        };
        Some((kind, content))
    }

    fn marked(&self, mark: u8) -> [u8; SHORT_TAG] {
        let mut tag = [0; SHORT_TAG];
        tag.copy_from_slice(&self.0[..SHORT_TAG]);
        tag[PROOF_AT] ^= mark;
        tag
    }
}

impl Endpoint {
    /// Returns this node's tag in a group whose current view has that node too.
    #[doc(hidden)]
    pub fn common_tag(&self, node: Incarnation) -> Option<Tag> {
        let has_node = |view: ViewInfo| view.members.iter().any(|member| member.id.incarnation == node);
        let group = self.groups.values().find(|group| group.view().is_some_and(has_node))?;
        Some(Tag::new(group.id(), group.key(), self.me))
    }

    /// Decodes a private message, if its tag is right for one of this node's groups.
    pub(super) fn decode_direct(&self, from: Incarnation, payload: &Bytes) -> Option<(DirectKind, Bytes)> {
        let group = self.groups.get(&Tag::group_of(payload)?)?;
        Tag::new(group.id(), group.key(), from).decode(payload)
    }

    /// Returns the content of such a message, unless that is about a request.
    pub(super) fn untagged(&self, from: Incarnation, payload: &Bytes) -> Option<Bytes> {
        match self.decode_direct(from, payload)? {
            (DirectKind::Message | DirectKind::Text(_), content) => Some(content),
            (
                DirectKind::Request(_)
                | DirectKind::Answer(_)
                | DirectKind::Refusal(_)
                | DirectKind::Withdrawal(_),
                _,
            ) => None,
        }
    }

    /// Whether a node is a messenger. Returns `None` until a handshake has shown that.
    #[cfg(feature = "io")]
    pub(crate) fn is_messenger(&self, node: Incarnation) -> Option<bool> {
        self.channel.admits_namesakes(node).map(|_| self.channel.is_messenger(node))
    }

    /// Sends a tagged message to another member of a group's current view, like [`Endpoint::send_private`].
    #[doc(hidden)]
    pub fn send_direct(
        &mut self,
        now: Instant,
        group: GroupName,
        to: MemberId,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        let node = self.correspondent(group, to).ok_or(SendError::NotAMember)?;
        self.send_private(now, &node, payload)
    }

    /// Whether a member has had the same views of a group as this node, from the view `since` on.
    #[cfg(feature = "io")]
    pub(crate) fn has_stayed(&self, group: GroupName, member: MemberId, since: crate::ViewId) -> bool {
        self.group(group).is_some_and(|group| group.has_stayed(member, since))
    }

    /// Returns the member who gets the answer to a node's request, or `None` if that request has failed anyway.
    ///
    /// A newcomer can ask before this node has installed their first common view. So the result may have to wait for that.
    #[cfg(feature = "io")]
    pub(crate) fn poll_asker(&self, group: GroupName, node: Incarnation) -> Poll<Option<super::ViewMember>> {
        let Some(view) = self.view(group) else { return Poll::Pending };
        match view.members.into_iter().find(|member| member.id.incarnation == node) {
            None if self.is_frozen(group) => Poll::Pending,
            member => Poll::Ready(member),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;

    fn kinds(number: u64) -> [DirectKind; 4] {
        let request = RequestNumber(number);
        [
            DirectKind::Message,
            DirectKind::Request(request),
            DirectKind::Answer(request),
            DirectKind::Text(number),
        ]
    }

    #[test]
    fn the_bytes_of_each_kind_are_fixed() {
        let tag = Tag::new(GroupId(7), None, Incarnation(1));
        let group = b"\xffgrp\x07\0\0\0\0\0\0\0";
        let expected = [
            [&group[..], &[0; 16], b"hi"].concat(),
            [&group[..], &[1], &[0; 11], &9_u64.to_le_bytes(), b"hi"].concat(),
            [&group[..], &[2], &[0; 11], &9_u64.to_le_bytes(), b"hi"].concat(),
            [&group[..], &[3], &[0; 11], &9_u64.to_le_bytes(), b"hi"].concat(),
        ];
        assert_eq!(kinds(9).map(|kind| tag.encode(kind, b"hi")), expected);
        let refusal = [&group[..], &[4], &[0; 11], &9_u64.to_le_bytes(), b"no"].concat();
        assert_eq!(tag.encode(DirectKind::Refusal(RequestNumber(9)), b"no"), refusal);
        let withdrawal = [&group[..], &[5], &[0; 11], &9_u64.to_le_bytes()].concat();
        assert_eq!(tag.encode(DirectKind::Withdrawal(RequestNumber(9)), b""), withdrawal);
    }

    #[test]
    fn a_refusal_may_be_empty_and_a_withdrawal_must_be() {
        let mut rng = Rng::from_seed(2);
        for _ in 0..200 {
            let key = GroupKey::from_bytes([rng.bits() as u8; 32]);
            let tag = Tag::new(GroupId(rng.bits()), Some(key), Incarnation(rng.bits()));
            let number = RequestNumber(rng.bits());
            let size = [0, 1, MESSAGE_MAX, MESSAGE_MAX + 1][rng.below(4) as usize];
            let content = Bytes::from(vec![0; size]);
            for (kind, most) in
                [(DirectKind::Refusal(number), MESSAGE_MAX), (DirectKind::Withdrawal(number), 0)]
            {
                let payload = tag.encode(kind, &content);
                assert!(Tag::group_of(&payload).is_some());
                assert_eq!(tag.decode(&payload), (size <= most).then(|| (kind, content.clone())));
            }
        }
    }

    #[test]
    fn only_the_senders_tag_decodes_and_only_a_message_begins_with_all_of_it() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..200 {
            let (group, sender) = (GroupId(rng.bits()), Incarnation(rng.bits()));
            let key = rng.chance(1, 2).then(|| GroupKey::from_bytes([rng.bits() as u8; 32]));
            let tag = Tag::new(group, key, sender);
            let content = vec![0; [1, 4, 100, MESSAGE_MAX][rng.below(4) as usize]];
            for kind in kinds(rng.below(2) * rng.bits()) {
                let payload = tag.encode(kind, &content);
                assert_eq!(Tag::group_of(&payload), Some(group));
                assert_eq!(tag.decode(&payload), Some((kind, content.clone().into())));
                assert_eq!(payload.starts_with(tag.as_bytes()), kind == DirectKind::Message);
                let of_another = Tag::new(group, key, Incarnation(!sender.0)).decode(&payload);
                assert_eq!(of_another.is_some(), key.is_none());
                assert_eq!(tag.decode(&payload.slice(..payload.len() - content.len())), None);
            }
        }
    }
}
