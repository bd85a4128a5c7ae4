//! Letters with messages that a group has sent while this node's user was away.
//!
//! The group merges them with what its members send. The tracker removes a letter once its messages are on the disk.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName, MessageId};
use decury::endpoint::StoredMessage;
use decury_model::payload::private_codec::GroupContent;
use decury_model::{AccountNotice, Restored, Ticket};

use crate::session::context::{Core, Effect};
use crate::session::mail::{GroupLetter, Inbox};

/// The number of farewells that wait for their groups.
const FAREWELLS_MAX: usize = 64;

/// A letter whose messages its group has not taken yet.
#[derive(Clone, Debug)]
struct OpenLetter {
    group: GroupName,
    before: Vec<MessageId>,
    messages: Vec<StoredMessage>,
    numbers: Vec<u64>,
}

/// The letters that are being handled.
#[derive(Clone, Debug, Default)]
pub(crate) struct GroupMail {
    letters: Vec<OpenLetter>,
    /// The numbers of the other letters' items in the mailbox.
    done: Vec<u64>,
    /// Whether the mailbox waits for the end.
    is_open: bool,
    /// The groups that this computer has been in.
    known: BTreeMap<GroupName, GroupId>,
    /// Whether letters stay in the mailbox until this node joins their group.
    has_unclaimed: bool,
    /// Whether the user knows that.
    has_reported: bool,
}

/// The place where a letter belongs.
enum LetterPlace {
    Group(GroupName),
    /// A group that the user has joined on another computer.
    OtherComputer,
    /// A group under a key that this node has not got yet.
    LaterKey,
    /// The ticket is forged, or the user has left the group.
    Nowhere,
}

impl GroupMail {
    pub(crate) fn new(restored: &Restored) -> GroupMail {
        let known = restored.former.iter().map(|(name, former)| (*name, former.group)).collect();
        GroupMail { known, ..GroupMail::default() }
    }

    /// Notes that this node has joined a group. Returns whether letters in the mailbox may have waited for that.
    #[must_use]
    pub(crate) fn handle_joined(&mut self, group: GroupName, id: GroupId) -> bool {
        self.known.insert(group, id);
        std::mem::take(&mut self.has_unclaimed)
    }

    /// Takes the letters that the inbox has for groups.
    pub(crate) fn receive(&mut self, core: &mut Core, inbox: &mut Inbox) {
        let letters = inbox.take_group_letters();
        self.is_open |= !letters.is_empty();
        for letter in letters {
            let GroupLetter { content: GroupContent { ticket, before, messages }, numbers } = letter;
            let issued = core.own_tickets().find(|(_, own)| own.root() == ticket.root());
            let place = match issued.map(|(group, _)| group) {
                Some(group) if is_of_known_key(core, group, ticket) => LetterPlace::Group(group),
                Some(_) => LetterPlace::LaterKey,
                None => self.place(core, ticket),
            };
            match (place, StoredMessage::decode_all(&messages)) {
                (LetterPlace::Nowhere, _) => {
                    log::info!("dropped a letter: its ticket is for none of the user's groups");
                    self.done.extend(numbers);
                }
                (_, None) => {
                    log::warn!("dropped a letter of a group: its messages are malformed");
                    self.done.extend(numbers);
                }
                (LetterPlace::Group(group), Some(messages)) => {
                    self.has_unclaimed |= !core.groups.is_member(group);
                    self.letters.push(OpenLetter { group, before, messages, numbers });
                }
                (LetterPlace::LaterKey, Some(_)) => self.has_unclaimed = true,
                (LetterPlace::OtherComputer, Some(_)) => {
                    self.has_unclaimed = true;
                    if !core.groups.is_joining() && !std::mem::replace(&mut self.has_reported, true) {
                        core.notice(None, AccountNotice::GroupLettersWait);
                    }
                }
            }
        }
        if !self.letters.is_empty() {
            inbox.announce_count(core);
        }
    }

    /// Takes the last messages of a member who has left, or of this node's former run.
    pub(crate) fn take_last_words(&mut self, group: GroupName, messages: Vec<StoredMessage>) {
        if self.letters.iter().filter(|letter| letter.numbers.is_empty()).count() < FAREWELLS_MAX {
            self.letters.push(OpenLetter { group, before: Vec::new(), messages, numbers: Vec::new() });
        }
    }

    /// Finds the place of a letter that this computer has not asked for.
    fn place(&self, core: &Core, ticket: Ticket) -> LetterPlace {
        let Some(id) = core.letters.group_of(ticket) else { return LetterPlace::Nowhere };
        match self.known.iter().find(|(_, known)| **known == id) {
            Some((&group, _)) if core.groups.get(group).is_some() || core.returns_to(group) => {
                LetterPlace::Group(group)
            }
            Some(_) => LetterPlace::Nowhere,
            None => LetterPlace::OtherComputer,
        }
    }

    /// Gives the messages to their groups, and then ends the inbox's round. Call this when the endpoint has no event.
    ///
    /// Returns whether it has done either.
    pub(crate) fn deliver(&mut self, core: &mut Core, inbox: &mut Inbox) -> bool {
        // The letters of other groups stay at the tracker until this node is in them.
        // No one else has a farewell, so it waits here.
        self.letters.retain(|letter| {
            core.groups.is_member(letter.group)
                || (letter.numbers.is_empty() && core.returns_to(letter.group))
        });
        let groups = self.letters.iter().map(|letter| letter.group);
        let groups: BTreeSet<GroupName> = groups.filter(|group| core.groups.is_member(*group)).collect();
        let mut has_delivered = false;
        for group in groups {
            let letters = || self.letters.iter().filter(|letter| letter.group == group);
            let messages = Vec::from_iter(letters().flat_map(|letter| &letter.messages).cloned());
            core.intake.note_letters(group, &messages);
            let before: BTreeSet<MessageId> = letters().flat_map(|letter| &letter.before).copied().collect();
            let before: Vec<MessageId> = before.into_iter().collect();
            if core.endpoint.add_history(core.now, group, messages, &before) {
                let taken = self.letters.extract_if(.., |letter| letter.group == group);
                self.done.extend(taken.flat_map(|letter| letter.numbers));
                core.push(Effect::GroupLetters(group));
                has_delivered = true;
            }
        }
        if !has_delivered
            && self.letters.iter().all(|letter| letter.numbers.is_empty())
            && std::mem::take(&mut self.is_open)
        {
            inbox.end_round(core, &std::mem::take(&mut self.done));
            return true;
        }
        if !has_delivered {
            inbox.report_full(core);
        }
        has_delivered
    }
}

/// Whether a letter has only messages that were sent under the group's present key here, or an earlier one.
fn is_of_known_key(core: &Core, group: GroupName, ticket: Ticket) -> bool {
    let mut ids =
        core.secrets.present_id(group).into_iter().chain(core.published.earlier_ids(group).iter().copied());
    core.letters.group_of(ticket).is_some() || ids.any(|id| ticket.is_under(id))
}
