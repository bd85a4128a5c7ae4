//! Seals letters, cuts them into parts, and gives the tracker one part after the other.

use std::collections::{BTreeMap, VecDeque};

use decury::base::id::{GroupName, MemberId, MessageId, UserName};
use decury::identity::UserKey;
use decury_model::payload::note::Note;
use decury_model::payload::note_letter;
use decury_model::payload::parcel::{CarrierNote, Parcel, ParcelId};
use decury_tracker::client::{QuestionFailure, TrackerQuestion};
use decury_tracker::limits::LETTER_PART_MAX;
use decury_tracker::protocol::mail::{GROUP_LETTER, LetterPart};

use crate::session::context::{Answer, Asker, Core, Effect, Label};

/// The letters on their way to the tracker: for each receiver, at most one that is private and one for each group,
/// and as many with notes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Outbox(BTreeMap<(UserName, Option<GroupName>, bool, Option<ParcelId>), Posting>);

#[derive(Clone, Debug)]
struct Posting {
    label: Label,
    /// The number of the question with the part that is under way.
    question: u32,
    rest: VecDeque<LetterPart>,
}

impl Outbox {
    /// Posts a letter whose `envelope` precedes the seal. [`Effect::Posted`] follows, unless another letter to the same
    /// user and conversation replaces it first.
    pub(crate) fn post(&mut self, core: &mut Core, label: Label, envelope: &[u8], payload: &[u8]) {
        match seal(core, label, envelope, payload) {
            Some(parts) => self.post_next(core, label, parts),
            None => {
                log::warn!("cannot seal a letter to {}: the key is invalid", label.to);
                core.push(Effect::Posted(label, Err(QuestionFailure::Unavailable)));
            }
        }
    }

    /// Posts a note about a group, or about this node's user.
    pub(crate) fn post_note(
        &mut self,
        core: &mut Core,
        (to, key): (UserName, UserKey),
        group: Option<GroupName>,
        note: &Note,
    ) {
        let label = Label { to, key, group, id: note_id(core), is_note: true, parcel: None };
        self.post(core, label, &[], &note_letter(&note.encode()));
    }

    /// Posts a parcel to the user with this name.
    pub(crate) fn post_parcel(&mut self, core: &mut Core, to: UserName, parcel: Parcel) {
        let label = Label {
            to,
            key: parcel.to,
            group: None,
            id: note_id(core),
            is_note: true,
            parcel: Some(parcel.id()),
        };
        self.post(core, label, &[], &note_letter(&CarrierNote::Deliver(parcel).encode()));
    }

    /// Gives up the rest of the letter with a private message to this user. No [`Effect::Posted`] follows.
    pub(crate) fn cancel_private(&mut self, to: UserName) {
        self.0.remove(&(to, None, false, None));
    }

    fn post_next(&mut self, core: &mut Core, label: Label, mut rest: VecDeque<LetterPart>) {
        let Some(part) = rest.pop_front() else { return core.push(Effect::Posted(label, Ok(()))) };
        let question = core.ask(Asker::Outbox, TrackerQuestion::Post { to: label.to, part: Box::new(part) });
        self.0
            .insert((label.to, label.group, label.is_note, label.parcel), Posting { label, question, rest });
    }

    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        // The answer may be for a letter that has been replaced.
        let place =
            self.0.iter().find(|(_, posting)| posting.question == answer.number).map(|(place, _)| *place);
        let Some(Posting { label, rest, .. }) = place.and_then(|place| self.0.remove(&place)) else { return };
        match answer.result {
            Ok(_) => self.post_next(core, label, rest),
            Err(failure) => {
                log::info!("the tracker has not stored a letter to {}: {failure}", label.to);
                core.push(Effect::Posted(label, Err(failure)));
            }
        }
    }
}

/// Returns an id that no message has.
fn note_id(core: &Core) -> MessageId {
    MessageId { sender: MemberId { incarnation: core.endpoint.incarnation(), join: u32::MAX }, count: 0 }
}

/// Returns the parts of a letter from this node's user, or `None` if the receiver's key is invalid.
pub(crate) fn seal(
    core: &Core,
    label: Label,
    envelope: &[u8],
    payload: &[u8],
) -> Option<VecDeque<LetterPart>> {
    let Label { to, key, group, mut id, is_note, .. } = label;
    let letter = [envelope, &core.letters.seal(core.config.name, to, key, payload)?].concat();
    if group.is_some() || is_note {
        // After a restart, the same messages may be sealed into other bytes, and the tracker would mix two letters that
        // share an id. The end of the seal depends on all bytes.
        id.count = u64::from_le_bytes(*letter.last_chunk()?);
    }
    if group.is_some() && !is_note {
        id.sender.join = GROUP_LETTER;
    }
    let chunks = letter.chunks(LETTER_PART_MAX);
    let parts = u8::try_from(chunks.len()).ok()?;
    let part =
        |(part, bytes): (u8, &[u8])| LetterPart { id, part, parts, sealed: bytes.iter().copied().collect() };
    Some((0..).zip(chunks).map(part).collect())
}
