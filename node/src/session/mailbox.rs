//! The user's mailbox at the tracker: messages that came while the user was away, and receipts.
//!
//! The node reads it in rounds. The tracker removes an item once the node has it on its disk. After a crash in between,
//! an item comes again, and the node recognises the message.
//!
//! A letter that is damaged, or follows a missing one, is dropped without a receipt. So its sender sends it again.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury_tracker::limits::{
    LETTER_PART_MAX, LETTER_PARTS_MAX, MAIL_PAGE_MAX, MAILBOX_BYTES, MAILBOX_MESSAGES,
};
use decury_tracker::protocol::mail::{LetterPart, MailContent, MailItem};

use super::core::Core;
use super::group_mail::GroupLetter;
use super::keep_wish::Ticket;
use super::tracker_client::{QuestionFailure, Reply, TrackerQuestion};
use super::{AccountNotice, JournalRecord, Notice, SessionEvent, Text, private_codec};

/// The state of the rounds.
#[derive(Clone, Debug, Default)]
pub(super) struct MailboxReader {
    /// Whether the tracker is being asked, or groups still handle what was there.
    is_reading: bool,
    /// Whether there is more to read after this round.
    has_more: bool,
    /// Whether there is more behind what has been read, once something of that is removed.
    has_rest: bool,
    /// Number of letters that have waited for the sign-in, until the user learns it.
    unannounced: u32,
    /// Whether there was no room for more messages.
    was_full: bool,
    /// Size of the letters read since the last sign-in.
    bytes: usize,
    /// The numbers of items that the tracker can remove once this many records are durable.
    kept: VecDeque<(u64, Vec<u64>)>,
}

/// The parts of a letter that have been read.
#[derive(Clone, Debug, Default)]
struct LetterRead {
    /// The item's number and the sealed bytes of each part. With several trackers, they may come in another order.
    parts: BTreeMap<u8, (u64, Vec<u8>)>,
}

/// A letter with all its parts.
struct WholeLetter {
    from: UserName,
    key: UserKey,
    id: MessageId,
    /// The numbers of its items.
    numbers: Vec<u64>,
    bytes: Vec<u8>,
}

/// The content of a mailbox that concerns other parts of the session.
#[derive(Clone, Debug, Default)]
pub(super) struct MailRead {
    /// The messages that their receivers' nodes have stored.
    pub(super) receipts: Vec<(UserName, MessageId)>,
    pub(super) group_letters: Vec<GroupLetter>,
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
    /// It has messages of the group with this ticket, and names those before them.
    OfGroup { ticket: Ticket, before: Vec<MessageId>, messages: Vec<u8> },
}

impl MailboxReader {
    /// Handles that something is in the mailbox. `messages` have waited for the sign-in.
    pub(super) fn handle_waiting(&mut self, core: &mut Core, now: Instant, messages: u32) {
        if messages > 0 {
            self.bytes = 0;
        }
        self.unannounced = self.unannounced.max(messages);
        self.was_full |= messages as usize >= MAILBOX_MESSAGES;
        self.has_more = true;
        self.read(core, now);
    }

    /// Begins a round, unless there is one.
    fn read(&mut self, core: &mut Core, now: Instant) {
        if self.has_more && !self.is_reading && self.kept.is_empty() {
            (self.has_more, self.is_reading) = (false, true);
            core.tracker.ask(now, TrackerQuestion::Mail);
        }
    }

    /// Handles what was in the mailbox: shows the private messages, and returns the rest.
    ///
    /// If there are letters for groups, [`MailboxReader::remove`] must follow.
    pub(super) fn handle_mail(
        &mut self,
        core: &mut Core,
        now: Instant,
        result: Result<Reply, QuestionFailure>,
    ) -> MailRead {
        let mut read = MailRead::default();
        let Ok(Reply::Mail { items, more }) = result else {
            self.is_reading = false;
            return read;
        };
        let (mut numbers, mut whole) = (Vec::new(), Vec::new());
        let mut letters: BTreeMap<(UserName, MessageId), LetterRead> = BTreeMap::new();
        for MailItem { number, from, content } in items {
            match content {
                MailContent::Receipt { id } => {
                    read.receipts.push((from, id));
                    numbers.push(number);
                }
                MailContent::Letter { key, part: LetterPart { id, part, parts, sealed } } => {
                    let letter = letters.entry((from, id)).or_default();
                    letter.parts.entry(part).or_insert_with(|| (number, sealed.to_vec()));
                    if letter.parts.len() != usize::from(parts) {
                        continue;
                    }
                    let (its_numbers, sealed): (Vec<u64>, Vec<Vec<u8>>) =
                        std::mem::take(&mut letter.parts).into_values().unzip();
                    whole.push(WholeLetter { from, key, id, numbers: its_numbers, bytes: sealed.concat() });
                }
            }
        }
        self.has_rest = more;
        let unusable = self.open_all(core, whole, &mut numbers, &mut read.group_letters);
        self.drop_letters(core, now, &unusable);
        self.keep(core, &numbers);
        match read.group_letters.is_empty() {
            true => self.remove(core, now, &[]),
            false => self.handle_stored(core, now),
        }
        read
    }

    /// Opens letters, each after the one that it names, and sorts them. Returns those that are of no use.
    fn open_all(
        &mut self,
        core: &mut Core,
        mut letters: Vec<WholeLetter>,
        done: &mut Vec<u64>,
        of_groups: &mut Vec<GroupLetter>,
    ) -> Vec<WholeLetter> {
        let mut damaged = Vec::new();
        loop {
            let count = letters.len();
            for letter in std::mem::take(&mut letters) {
                let opened = self.open(core, &letter);
                if !matches!(opened, OpenedLetter::Stays | OpenedLetter::Early) {
                    self.bytes += letter.bytes.len();
                    // A letter that was refused has had no more room than this.
                    self.was_full |= self.bytes + LETTER_PARTS_MAX * LETTER_PART_MAX > MAILBOX_BYTES;
                }
                match opened {
                    OpenedLetter::Done => done.extend(letter.numbers),
                    OpenedLetter::OfGroup { ticket, before, messages } => {
                        of_groups.push(GroupLetter { ticket, before, messages, numbers: letter.numbers });
                    }
                    OpenedLetter::Early => letters.push(letter),
                    OpenedLetter::Damaged => damaged.push(letter),
                    OpenedLetter::Stays => {}
                }
            }
            if letters.len() == count {
                damaged.extend(letters);
                return damaged;
            }
        }
    }

    /// Removes letters without receipts. If they stayed, any user could fill the mailbox for good.
    fn drop_letters(&mut self, core: &mut Core, now: Instant, letters: &[WholeLetter]) {
        let numbers: Vec<u64> = letters.iter().flat_map(|letter| &letter.numbers).copied().collect();
        for part in numbers.chunks(MAIL_PAGE_MAX) {
            self.has_more |= self.has_rest;
            core.tracker.ask(now, TrackerQuestion::DropMail { numbers: part.iter().copied().collect() });
        }
        let missed = letters.iter().filter(|letter| !core.journal.has_private(letter.from, letter.id));
        for user in missed.map(|letter| letter.from).collect::<BTreeSet<_>>() {
            core.notice(None, Notice::Account(AccountNotice::LetterMissing { user }));
        }
    }

    /// Ends a round. The tracker can remove these items once all records so far are durable.
    pub(super) fn remove(&mut self, core: &mut Core, now: Instant, numbers: &[u64]) {
        self.is_reading = false;
        self.keep(core, numbers);
        self.handle_stored(core, now);
    }

    /// Whether there was no room for more messages, and all have been read.
    pub(super) fn was_full(&self) -> bool {
        self.was_full && !self.has_more && !self.is_reading
    }

    /// Says in which groups messages may be missing because the mailbox was full, once this node is in all of them.
    pub(super) fn report_full(
        &mut self,
        core: &mut Core,
        wished: &[GroupName],
        is_member: impl Fn(GroupName) -> bool,
    ) {
        if !wished.iter().all(|group| is_member(*group)) {
            return;
        }
        (self.was_full, self.bytes) = (false, 0);
        for &group in wished {
            // Other members have sent what did not fit.
            if core.endpoint.view(group).is_none_or(|view| view.members.len() == 1) {
                core.notice(None, Notice::HistoryGap { group });
            }
        }
    }

    fn keep(&mut self, core: &Core, numbers: &[u64]) {
        if !numbers.is_empty() {
            self.has_more |= self.has_rest;
            let records = core.journal.records();
            self.kept.extend(numbers.chunks(MAIL_PAGE_MAX).map(|part| (records, part.to_vec())));
        }
    }

    /// Opens a letter. Shows it if it has a private message that has not come before.
    fn open(&mut self, core: &mut Core, letter: &WholeLetter) -> OpenedLetter {
        let WholeLetter { from, key, id, .. } = *letter;
        let to = core.config.name;
        core.note_key(from, key);
        if core.known_users.key(from).is_some_and(|known| known != key) {
            // The letter stays at the tracker until both users have compared a code.
            return OpenedLetter::Stays;
        }
        let (after, sealed) = private_codec::split_envelope(&letter.bytes);
        if after.is_some_and(|after| after != id && !core.journal.has_private(from, after)) {
            return OpenedLetter::Early;
        }
        let payload = core.letters.open(from, key, to, sealed).unwrap_or_default();
        if let Some((ticket, before, messages)) = private_codec::group_letter(&payload) {
            return OpenedLetter::OfGroup { ticket, before, messages: messages.to_vec() };
        }
        let Some((id, text)) = private_codec::decode(id, payload.into()) else {
            log::warn!("dropped a letter from {from} that does not open");
            return OpenedLetter::Damaged;
        };
        if core.journal.note_letter(from, id) {
            self.announce(core);
            core.note_seen(from);
            core.append(JournalRecord::PrivateReceived { from, id, text: text.clone() });
            let text = Text::new(text);
            core.emit_when_stored(SessionEvent::Private { from, to, id, text, stored: true, again: false });
        }
        OpenedLetter::Done
    }

    /// Tells the user how many letters have waited, before the first of their messages.
    pub(super) fn announce(&mut self, core: &mut Core) {
        if self.unannounced > 0 {
            let count = std::mem::take(&mut self.unannounced);
            core.notice(None, Notice::Account(AccountNotice::Mailbox { count }));
        }
    }

    /// Lets the tracker remove what is durable here.
    pub(super) fn handle_stored(&mut self, core: &mut Core, now: Instant) {
        while self.kept.front().is_some_and(|(records, _)| core.journal.is_stored(*records))
            && let Some((_, numbers)) = self.kept.pop_front()
        {
            let numbers = numbers.into_iter().collect();
            core.tracker.ask(now, TrackerQuestion::TakeMail { numbers });
        }
        self.read(core, now);
    }
}
