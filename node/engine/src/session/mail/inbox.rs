//! The user's mailbox at the tracker: messages that came while the user was away, and receipts.
//!
//! The node reads it in rounds. The tracker removes an item once the node has it on its disk. After a crash in between,
//! an item comes again, and the node recognises the message.
//!
//! A letter that is damaged, or follows a missing one, is dropped without a receipt. So its sender sends it again.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::payload::Payload;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::{CarrierNote, ParcelContent};
use decury_model::payload::private_codec::{self, GroupContent};
use decury_model::{AccountNotice, Notice, Origin, SessionEvent};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};
use decury_tracker::limits::{
    LETTER_PART_MAX, LETTER_PARTS_MAX, MAIL_PAGE_MAX, MAILBOX_BYTES, MAILBOX_MESSAGES,
};
use decury_tracker::protocol::mail::{MailContent, MailItem};

use super::pass::{MailPass, WholeLetter};
use crate::session::context::{Answer, Asker, Core, Effect, Part};

/// Time after which the mailbox is read again if a question about it has failed.
const AGAIN_AFTER: Duration = Duration::from_secs(1);

/// Reads the mailbox, and removes what is durable here.
#[derive(Clone, Debug, Default)]
pub(crate) struct Inbox {
    /// The pass under way.
    pass: Option<MailPass>,
    /// Whether a new pass must follow. It starts at the first item, because trackers may store items out of order.
    is_pass_due: bool,
    /// When a new pass becomes due because a question has failed.
    again_at: Option<Instant>,
    /// Whether the tracker is being asked, or groups still handle what was there.
    is_in_round: bool,
    /// Number of letters that have waited for the sign-in, until the user learns it.
    unannounced: u32,
    /// Whether there was no room for more messages.
    was_full: bool,
    /// The groups whose messages may not have fitted, while members who could bring them are in reach.
    doubtful: Vec<GroupName>,
    /// Size of the letters read since the last sign-in.
    bytes: usize,
    /// The number of the last item that `bytes` includes.
    counted_to: u64,
    /// The numbers of items that the tracker can remove once this many records are durable.
    removable: VecDeque<(u64, Vec<u64>)>,
    group_letters: Vec<GroupLetter>,
}

/// A letter with messages of a group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GroupLetter {
    pub(crate) content: GroupContent,
    /// The numbers of its items in the mailbox.
    pub(crate) numbers: Vec<u64>,
}

/// The letters that a round could not open.
struct UnopenedLetters {
    damaged: Vec<WholeLetter>,
    /// Those that follow a message which has not come.
    early: Vec<WholeLetter>,
}

/// The result of opening a letter.
enum OpenedLetter {
    /// The tracker can remove it.
    Done,
    /// It stays at the tracker.
    Stays,
    /// The message before it has not come.
    Early,
    /// It does not open.
    Damaged,
    /// It has messages of a group.
    OfGroup(GroupContent),
}

impl Inbox {
    /// Handles that something is in the mailbox. `messages` have waited for the sign-in.
    pub(crate) fn handle_waiting(&mut self, core: &mut Core, messages: u32) {
        if messages > 0 {
            (self.bytes, self.counted_to) = (0, 0);
        }
        self.unannounced = self.unannounced.max(messages);
        self.was_full |= messages as usize >= MAILBOX_MESSAGES;
        self.is_pass_due = true;
        self.read(core);
    }

    /// Starts again at the first item, because letters that had to stay can be read now.
    pub(crate) fn rewind(&mut self, core: &mut Core) {
        self.pass = None;
        self.handle_waiting(core, 0);
    }

    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        // After a refusal or a new sign-in the tracker says that letters wait. It does not know of a question that has
        // failed here, because too many others were pending.
        if matches!(answer.result, Err(QuestionFailure::Unavailable)) {
            self.again_at = Some(core.now + AGAIN_AFTER);
        }
        if matches!(answer.question, TrackerQuestion::Mail { .. }) {
            self.handle_mail(core, answer.result);
        }
    }

    /// Returns the letters that [`Inbox::handle_opened`] has announced. [`Inbox::end_round`] must follow.
    pub(crate) fn take_group_letters(&mut self) -> Vec<GroupLetter> {
        std::mem::take(&mut self.group_letters)
    }

    /// Begins a round, unless there is one.
    fn read(&mut self, core: &mut Core) {
        if self.is_in_round || !self.removable.is_empty() {
            return;
        }
        if self.pass.is_none() && std::mem::take(&mut self.is_pass_due) {
            self.pass = Some(MailPass::default());
        }
        if let Some(pass) = &self.pass {
            self.is_in_round = true;
            core.ask(Asker::Inbox, TrackerQuestion::Mail { after: pass.after() });
        }
    }

    /// Handles what was in the mailbox: shows the private messages, and passes the rest on.
    fn handle_mail(&mut self, core: &mut Core, result: Result<Reply, QuestionFailure>) {
        let (Some(mut pass), Ok(Reply::Mail { items, more })) = (self.pass.take(), result) else {
            return self.end_round(core, &[]);
        };
        let (mut done, mut letters) = (Vec::new(), std::mem::take(&mut pass.early));
        for item in &items {
            self.count(item);
            letters.extend(pass.add(item));
            if let MailContent::Receipt { id } = item.content {
                core.push(Effect::Receipt(item.from, id));
                done.push(item.number);
            }
        }
        let UnopenedLetters { mut damaged, early } = self.open_all(core, letters, &mut done);
        if more && !pass.is_exhausted() {
            pass.early = early;
            self.pass = Some(pass);
        } else if more {
            self.is_pass_due = true;
        } else if !self.is_pass_due {
            // Nothing has arrived during this pass, so the messages before these are lost.
            for letter in &early {
                log::warn!("dropped a letter from {}: the one before it is missing", letter.from);
            }
            damaged.extend(early);
        }
        drop_letters(core, &damaged);
        // The notes among the items become records only with their effects, which precede this one.
        core.push(Effect::MailOpened(done));
    }

    /// Lets the tracker remove these items once their records are durable. Returns whether groups have letters.
    pub(crate) fn handle_opened(&mut self, core: &mut Core, done: &[u64]) -> bool {
        self.remove_when_stored(core, done);
        self.is_in_round = !self.group_letters.is_empty();
        let has_letters = self.is_in_round;
        self.handle_stored(core);
        has_letters
    }

    /// Adds an item to the size of the mailbox, unless an earlier pass has done that.
    fn count(&mut self, item: &MailItem) {
        if let MailContent::Letter { part, .. } = &item.content
            && item.number > self.counted_to
        {
            (self.bytes, self.counted_to) = (self.bytes + part.sealed.len(), item.number);
            // A letter that was refused has had no more room than this.
            self.was_full |= self.bytes + LETTER_PARTS_MAX * LETTER_PART_MAX > MAILBOX_BYTES;
        }
    }

    /// Opens letters, each after the one that it names, and sorts them.
    fn open_all(
        &mut self,
        core: &mut Core,
        mut letters: Vec<WholeLetter>,
        done: &mut Vec<u64>,
    ) -> UnopenedLetters {
        let mut damaged = Vec::new();
        loop {
            let count = letters.len();
            for letter in std::mem::take(&mut letters) {
                match self.open(core, &letter) {
                    OpenedLetter::Done => done.extend(letter.numbers),
                    OpenedLetter::OfGroup(content) => {
                        self.group_letters.push(GroupLetter { content, numbers: letter.numbers });
                    }
                    OpenedLetter::Early => letters.push(letter),
                    OpenedLetter::Damaged => damaged.push(letter),
                    OpenedLetter::Stays => {}
                }
            }
            if letters.len() == count {
                return UnopenedLetters { damaged, early: letters };
            }
        }
    }

    /// Ends a round. The tracker can remove these items once all records so far are durable.
    pub(crate) fn end_round(&mut self, core: &mut Core, numbers: &[u64]) {
        self.is_in_round = false;
        self.remove_when_stored(core, numbers);
        self.handle_stored(core);
    }

    /// Whether there was no room for more messages, and all have been read.
    fn was_full(&self) -> bool {
        self.was_full && self.pass.is_none() && !self.is_pass_due && !self.is_in_round
    }

    /// Says in which groups messages may be missing because the mailbox was full, once this node is in all of them.
    pub(crate) fn report_full(&mut self, core: &mut Core) {
        if self.was_full() && core.own_tickets().all(|(group, _)| core.groups.is_member(group)) {
            self.was_full = false;
            self.bytes = 0;
            self.doubtful = core.own_tickets().map(|(group, _)| group).collect();
        }
        for group in std::mem::take(&mut self.doubtful) {
            // Other members have sent what did not fit.
            let has_company = core.endpoint.view(group).is_some_and(|view| view.members.len() > 1);
            if has_company || !core.groups.is_member(group) {
                continue;
            }
            // After a bad link, the merge that brings it may take a while.
            if core.endpoint.awaits_merge(core.now, group) {
                self.doubtful.push(group);
            } else {
                core.notice(None, Notice::HistoryGap { group });
            }
        }
    }

    fn remove_when_stored(&mut self, core: &Core, numbers: &[u64]) {
        let records = core.journal.records();
        self.removable.extend(numbers.chunks(MAIL_PAGE_MAX).map(|part| (records, part.to_vec())));
    }

    /// Opens a letter. Shows it if it has a private message that has not come before.
    fn open(&mut self, core: &mut Core, letter: &WholeLetter) -> OpenedLetter {
        let WholeLetter { from, key, id, .. } = *letter;
        let to = core.config.name;
        let (after, sealed) = private_codec::split_envelope(&letter.bytes);
        let payload = core.letters.open(from, key, to, sealed).map(|opened| Payload::decode(opened.into()));
        // A parcel may say why its sender has another key.
        if let Some(Ok(Payload::Carrier(CarrierNote::Deliver(parcel)))) = payload {
            self.unannounced = self.unannounced.saturating_sub(1);
            let content =
                core.letters.open(from, key, to, parcel.letter()).and_then(|it| ParcelContent::decode(&it));
            let Some(ParcelContent::Note(note)) = content else { return OpenedLetter::Damaged };
            match Note::decode(&note) {
                Some(note) => core.push(Effect::Note(core.people.name_of(from, key), key, Box::new(note))),
                None => log::info!("dropped a note from {from}: it is malformed, or that of a later release"),
            }
            return OpenedLetter::Done;
        }
        // The letter stays at the tracker, so that it joins the conversation once both users have compared a code.
        if core.people.is_claim(from, key) {
            return OpenedLetter::Stays;
        }
        core.meet_absent(core.people.name_of(from, key));
        core.update_people(|people| people.sight(from, key));
        let from = core.people.name_of(from, key);
        if after.is_some_and(|after| after != id && !core.intake.private.contains(from, after)) {
            return OpenedLetter::Early;
        }
        let Some(payload) = payload else {
            log::warn!("dropped a letter from {from}: its seal does not open");
            return OpenedLetter::Damaged;
        };
        match payload {
            Ok(Payload::GroupMail(content)) => return OpenedLetter::OfGroup(content),
            Ok(Payload::Note(note)) => {
                self.unannounced = self.unannounced.saturating_sub(1);
                core.push(Effect::Note(from, key, Box::new(note)));
            }
            Ok(Payload::Message(..)) if core.turns_away(from) => return OpenedLetter::Stays,
            Ok(Payload::Message(id, text)) => {
                // A new user becomes known only with a message. Otherwise junk could fill the table of keys unnoticed.
                core.update_people(|people| people.meet(from, key));
                if core.accept_private(Origin::Stored, (from, Some(key)), id, text) {
                    self.announce_count(core);
                }
            }
            Ok(Payload::Sync(_) | Payload::Carrier(_) | Payload::Device(_)) | Err(_) => {
                log::warn!("dropped a letter from {from}: it has neither a message nor a note");
                return OpenedLetter::Damaged;
            }
        }
        OpenedLetter::Done
    }

    /// Tells the user how many letters have waited, before the first of their messages.
    pub(crate) fn announce_count(&mut self, core: &mut Core) {
        if self.unannounced > 0 {
            let count = std::mem::take(&mut self.unannounced);
            core.emit_at_once(SessionEvent::Notice {
                re: None,
                notice: Notice::Account(AccountNotice::Mailbox { count }),
            });
        }
    }

    /// Lets the tracker remove what is durable here.
    pub(crate) fn handle_stored(&mut self, core: &mut Core) {
        while self.removable.front().is_some_and(|(records, _)| core.journal.is_stored(*records))
            && let Some((_, numbers)) = self.removable.pop_front()
        {
            let numbers = numbers.into_iter().collect();
            core.ask(Asker::Inbox, TrackerQuestion::TakeMail { numbers });
        }
        self.read(core);
    }
}

impl Part for Inbox {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.again_at.map(|at| Wakeup { at, reason: "session: read the mailbox again" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.again_at.take_if(|at| *at <= core.now).is_some() && core.is_signed_in() {
            self.handle_waiting(core, 0);
        }
    }
}

/// Removes letters without receipts. If they stayed, any user could fill the mailbox for good.
fn drop_letters(core: &mut Core, letters: &[WholeLetter]) {
    let numbers: Vec<u64> = letters.iter().flat_map(|letter| &letter.numbers).copied().collect();
    for part in numbers.chunks(MAIL_PAGE_MAX) {
        core.ask(Asker::Inbox, TrackerQuestion::DropMail { numbers: part.iter().copied().collect() });
    }
    let missed = letters.iter().filter(|letter| !core.intake.private.contains(letter.from, letter.id));
    for user in missed.map(|letter| letter.from).collect::<BTreeSet<_>>() {
        core.notice(None, AccountNotice::LetterMissing { user });
    }
}
