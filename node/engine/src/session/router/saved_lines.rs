//! Keeps the user's waiting messages on the disk, so that each is sent exactly once, whenever the node is killed.
//!
//! A message to a group goes through these steps:
//!
//! 1. It is saved while it waits. The next run would send it.
//! 2. The group gives it an id, but holds it back until that id is saved too.
//! 3. It leaves. The next run cannot know who has it. So it would add the message to the history under that id, and sync
//!    would bring it to those who lack it.
//! 4. It is delivered here, and its row goes.
//!
//! The message of a job, such as `decury send`, always takes steps 2 to 4. So no member has one that the next run knows nothing of.
//!
//! A private message has its id from the start, and its receiver drops a second copy.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId};
use decury::base::stamp;
use decury::endpoint::{StoredMessage, VectorClock};
use decury::identity::{Author, MessageHash};
use decury::order::Order;
use decury_model::messages::times;
use decury_model::payload::stamp::Stamp;
use decury_model::records::journal_record::UnsentLine;
use decury_model::{Chat, JournalRecord, StoreTask};

use crate::session::context::Core;

/// The messages that the store has, and the history has not.
#[derive(Clone, Debug, Default)]
pub(crate) struct SavedLines {
    lines: Vec<UnsentLine>,
    /// The groups that hold their messages back, each with the number of records that must be durable.
    held: BTreeMap<GroupName, u64>,
}

impl SavedLines {
    pub(super) fn new(lines: Vec<UnsentLine>) -> SavedLines {
        SavedLines { lines, held: BTreeMap::new() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.held.is_empty()
    }

    /// Whether this message is saved, and has not been sent.
    pub(super) fn has(&self, group: GroupName, payload: &Bytes) -> bool {
        self.place_of(group, payload).is_some()
    }

    fn place_of(&self, group: GroupName, payload: &Bytes) -> Option<usize> {
        self.lines.iter().position(|line| waits_for_group(line) == Some(group) && line.payload == payload)
    }

    /// Returns the messages that wait for their groups.
    pub(super) fn for_groups(&self) -> impl Iterator<Item = &UnsentLine> {
        self.lines.iter().filter(|line| waits_for_group(line).is_some())
    }

    /// Whether a message has left for this conversation, and is not in its history yet.
    pub(super) fn has_sent(&self, chat: Chat) -> bool {
        self.lines.iter().any(|line| line.chat == chat && line.sent_at.is_some())
    }

    /// Replaces the messages that wait. Those that have left stay until they are in the history.
    pub(super) fn set_waiting(&mut self, core: &mut Core, waiting: Vec<UnsentLine>) {
        self.held.retain(|&group, records| {
            let is_saved = core.journal.is_released(*records);
            if is_saved {
                core.endpoint.hold_sending(core.now, group, false);
            }
            !is_saved
        });
        let sent = self.lines.iter().filter(|line| is_on_its_way(core, line)).cloned();
        let lines = sent.chain(waiting).collect();
        self.store(core, lines);
    }

    /// Saves the id that a group has given to a message, if that is a saved one or a job's.
    pub(super) fn note_sent(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        (group, order): (GroupName, Order),
        id: MessageId,
        payload: &Bytes,
    ) {
        let place = self.place_of(group, payload);
        if place.is_none() && !core.is_job(re) {
            return;
        }
        let chat = Chat::Group(group);
        // The lines that have left just before it are not in the history yet.
        let earlier = self.lines.iter().filter(|line| line.chat == chat).filter_map(|line| line.sent_at);
        let latest = earlier.fold(core.sort_times.highest_in(chat), u64::max);
        let mut lines = self.lines.clone();
        let place = place.unwrap_or_else(|| {
            let key = core.secrets.key(group);
            lines.push(UnsentLine {
                chat,
                order: Some(order),
                key,
                payload: payload.clone(),
                id: None,
                sent_at: None,
            });
            lines.len() - 1
        });
        lines[place].id = Some(id);
        lines[place].sent_at = Some(times::after(latest, core.time_of_day()));
        self.store(core, lines);
        core.journal.request(StoreTask::Commit);
        self.held.insert(group, core.journal.records());
        core.endpoint.hold_sending(core.now, group, true);
    }

    /// Gives up what a former run has sent to a conversation, because the user deletes it.
    pub(super) fn drop_sent(&mut self, core: &mut Core, chat: Chat) {
        let others = self.lines.iter().filter(|line| line.chat != chat || line.sent_at.is_none());
        self.store(core, others.cloned().collect());
    }

    /// Returns what a former run has sent to a group that this node is in, as a letter would bring it.
    pub(super) fn sent_before(&self, core: &Core, group: GroupName) -> Vec<StoredMessage> {
        let Some(group_id) = core.groups.id(group) else { return Vec::new() };
        let mut letter = Vec::new();
        for line in self.lines.iter().filter(|line| line.chat == Chat::Group(group)) {
            let Some((id, at)) = line.id.zip(line.sent_at).filter(|(id, _)| !is_of_this_run(core, *id))
            else {
                continue;
            };
            let author = Author { group: group_id, member: id.sender, name: core.config.name };
            let mut hash = MessageHash::new(&author, id.count);
            hash.add(&line.payload);
            let message = StoredMessage {
                id,
                from: author.name,
                clock: VectorClock::default(),
                payload: line.payload.clone(),
                proven: true,
                proof: Some(Arc::new(hash.sign(core.letters.user()))),
            };
            let label = message.label(stamp::label(&Stamp { micros: 0, name: None }.encode(), at, at));
            letter.extend([message, label]);
        }
        letter
    }

    fn store(&mut self, core: &mut Core, lines: Vec<UnsentLine>) {
        if lines != self.lines {
            let kept = lines.iter().zip(&self.lines).take_while(|(new, old)| new == old).count();
            core.append(JournalRecord::Unsent { kept, added: lines[kept..].to_vec() });
            self.lines = lines;
        }
    }
}

fn waits_for_group(line: &UnsentLine) -> Option<GroupName> {
    if line.sent_at.is_none() { line.chat.group() } else { None }
}

fn is_of_this_run(core: &Core, id: MessageId) -> bool {
    id.sender.incarnation == core.endpoint.incarnation()
}

/// Whether a message has left for its group, and may still come into the history.
fn is_on_its_way(core: &Core, line: &UnsentLine) -> bool {
    let Some((group, id)) = line.chat.group().zip(line.id) else { return false };
    if is_of_this_run(core, id) {
        return core.undelivered().any(|(_, undelivered, _)| undelivered == id);
    }
    // A delivery has its record once its event is read.
    let is_recorded = core.endpoint.has_delivered(group, id) && core.endpoint.is_caught_up(group);
    core.returns_to(group) && !is_recorded
}
