//! The letters on their way to the tracker, part by part.

use std::collections::{BTreeMap, VecDeque};

use decury::base::id::{MessageId, UserName};
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury_tracker::limits::LETTER_PART_MAX;
use decury_tracker::protocol::mail::LetterPart;

use crate::session::context::Core;
use crate::tracker_client::TrackerQuestion;

/// The letters on their way to the tracker, at most one for each receiver.
#[derive(Clone, Debug, Default)]
pub(crate) struct PostedLetters(pub(crate) BTreeMap<UserName, PostedLetter>);

#[derive(Clone, Debug)]
pub(crate) struct PostedLetter {
    /// The receiver's key.
    pub(crate) key: UserKey,
    pub(crate) id: MessageId,
    /// The parts that the tracker has not confirmed.
    pub(crate) parts: VecDeque<LetterPart>,
}

impl PostedLetter {
    /// Seals a letter from this node's user. The `envelope` precedes the seal.
    pub(crate) fn seal(
        core: &Core,
        to: UserName,
        key: UserKey,
        id: MessageId,
        envelope: &[u8],
        payload: &[u8],
    ) -> Option<PostedLetter> {
        let letter = [envelope, &core.letters.seal(core.config.name, to, key, payload)?].concat();
        let parts = letter.chunks(LETTER_PART_MAX);
        let count = u8::try_from(parts.len()).unwrap_or(u8::MAX);
        let part = |(part, bytes): (u8, &[u8])| {
            let sealed = bytes.iter().copied().collect();
            LetterPart { id, part, parts: count, sealed }
        };
        Some(PostedLetter { key, id, parts: (0..).zip(parts).map(part).collect() })
    }

    /// Takes the count of the id from the end of the seal, which depends on all bytes of the letter.
    ///
    /// The tracker keeps the first part of each id and place. So it would mix two letters that share an id.
    pub(crate) fn named_after_its_bytes(mut self) -> PostedLetter {
        let end = self.parts.iter().flat_map(|part| part.sealed.iter()).rev().take(size_of::<u64>());
        self.id.count = end.fold(0, |count, &byte| count << 8 | u64::from(byte));
        self.parts.iter_mut().for_each(|part| part.id = self.id);
        self
    }

    /// Removes a part that the tracker has answered. Returns false if this letter is not waiting for that answer.
    pub(crate) fn take_answered(&mut self, part: &LetterPart) -> bool {
        self.parts.front() == Some(part) && self.parts.pop_front().is_some()
    }

    /// Sends the first part that the tracker has not confirmed.
    pub(crate) fn ask(&self, core: &mut Core, now: Instant, to: UserName) {
        if let Some(part) = self.parts.front() {
            core.tracker.ask(now, TrackerQuestion::Post { to, part: Box::new(part.clone()) });
        }
    }
}
