//! The records that a session stores, and the state that a later session restores from them, as plain data.
//!
//! The store processes its tasks in order. Any prefix of the records is a valid
//! state to start the next session with: a node that is killed loses a few records at the end, and none in between.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::ops::Range;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, MemberId, MessageId, UserName};
use decury::endpoint::{Former, VectorClock};
use decury::identity::{GroupKey, UserKey, UserSecret};
use decury::order::Order;
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;
use thiserror::Error;

use super::files::FileRecord;
use crate::base::chat::Chat;
use crate::base::host_name::HostName;
use crate::base::short_text::DisplayName;
use crate::groups::conversation::Conversation;
use crate::groups::group_facts::StoredFacts;
use crate::groups::roster::{Floors, Roster, RosterEntry};
use crate::messages::amendment::Original;
use crate::messages::erasure::Erasure;
use crate::messages::file_offer::{KEPT, size};
use crate::messages::file_report::FileReport;
use crate::messages::message_ref::MessageRef;
use crate::messages::origin::{Accepted, Origin};
use crate::messages::rows::{MessageRange, Receipt, SystemLine};
use crate::messages::text::Text;
use crate::messages::times::Times;
use crate::payload::parcel::{Parcel, ParcelId};
use crate::payload::sync::{Listed, PartDigest};
use crate::people::choice::DatedChoice;
use crate::people::person::{KnownUser, Person, PersonFact, Replacement};
use crate::people::retirement::{Recantation, Retirement};
use crate::people::screen_names::ScreenNames;
use crate::records::private::{MailRecall, UnconfirmedMessage};
use crate::{Argument, Sentence, sentence, translatable};

/// The most messages that the answer to one history request contains.
pub const HISTORY_QUERY_MAX: usize = 1_000;
/// The number of messages that a search finds, unless the user asks for all.
pub const SEARCH_MAX: usize = 50;
/// The default number of messages in the answer to a history request.
pub const HISTORY_QUERY_DEFAULT: usize = 20;
/// The number of remembered senders of private messages. Each run of a user's program is a separate sender.
pub const SENDERS_MAX: usize = 4_096;
/// The number of messages in one conversation that a new run shows because the former one may not have. Before a crash,
/// fewer are between the disk and the output.
pub const UNSHOWN_MAX: usize = 4_096;
/// The number of users whose keys are remembered.
pub const KNOWN_USERS_MAX: usize = 4_096;
/// The number of users whose addresses are remembered: those met last.
pub const KNOWN_PEERS_MAX: usize = 32;

/// A record to store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JournalRecord {
    /// This node is in a group, and returns to it after a restart.
    Joined {
        group: GroupName,
        /// The group's order. Another order means another group.
        order: Order,
        /// The group's key, if the group is secret. Another key means another group.
        key: Option<GroupKey>,
    },
    /// The members of a group know it by another name than its handle.
    Named {
        /// The handle.
        group: GroupName,
        name: GroupName,
    },
    /// The history of a group that this node is not in has another handle, which was free.
    Renamed {
        /// The former handle.
        from: GroupName,
        /// The new one.
        to: GroupName,
    },
    /// What a user has written in a group under the first name now counts for the second.
    Trusted(GroupName, UserName, UserName),
    /// What a key has signed in a group counts for this user.
    Attributed(GroupName, UserKey, UserName),
    /// What the user has signed in a group with this retired key after this time reaches no one any more.
    Voided(GroupName, UserKey, u64),
    /// The private messages that were exchanged with this known key belong to the conversation with this user.
    ///
    /// [`StoreReply::Filed`](crate::StoreReply::Filed) follows for each other conversation that has had some.
    Filed(KnownUser, UserName),
    /// Some private messages that are stored without a key are another user's.
    Misplaced(Box<Misplaced>),
    /// The user has taken back that a key is retired.
    Recanted(Box<Recantation>),
    /// A user's key is retired.
    Retired(Box<Retirement>),
    /// The user's own key is retired, and the next session has this one.
    NewKey(Box<(UserSecret, Retirement)>),
    /// A secret group continues under a new key, with its history.
    Rekeyed { group: GroupName, key: GroupKey },
    /// What is known about a group that this node is in.
    Facts { group: GroupName, facts: Box<StoredFacts> },
    /// What is known about a person.
    Person(Box<Person>),
    /// The user's invitation to a group is pending, or no longer.
    Invited {
        group: GroupName,
        /// The inviter's addresses, while no member has answered.
        addresses: Option<Vec<SocketAddr>>,
        /// The tracker that it names, for the same time.
        tracker: Option<SocketAddr>,
    },
    /// This node no longer returns to a group.
    Left { group: GroupName },
    /// The user has last used an open group while this computer had these addresses.
    UsedAt { group: GroupName, addresses: Vec<IpAddr> },
    /// The user has returned to a secret group that she had left.
    Absence {
        group: GroupName,
        /// The lowest sort time after her absence, or `None` if there was none.
        until: Option<u64>,
    },
    /// The current group, which typed text goes to, has changed.
    Current {
        /// The new current group, if any.
        group: Option<GroupName>,
    },
    /// A user is in contact for the first time or has a new address.
    PeerSeen(PeerAddress),
    /// A tracker has proved its key for the first time, or the user has accepted another one.
    TrackerMet {
        /// The tracker, as the user has named it.
        tracker: HostName,
        key: TrackerKey,
    },
    /// A key has been in contact, or the user has decided about it.
    UserKeyKnown(KnownUser),
    /// A key is [just a namesake's](PersonFact::Namesake).
    Namesake(UserKey),
    /// An admin has shut a key out for a new one, or that no longer holds.
    Replaced(UserKey, Option<Replacement>),
    /// The key that pairing has discarded has left its groups, and is forgotten.
    DiscardedKeyGone,
    /// Another computer of the user has been in reach for the first time.
    OwnComputerMet,
    /// The UDP socket's port.
    Bound {
        /// The port, never 0.
        port: u16,
    },
    /// This node uses the tracker of an invitation, or no longer does.
    TrackerAdopted {
        /// The group for which it does, unless that is all.
        group: Option<GroupName>,
        tracker: Option<SocketAddr>,
    },
    /// The closed tracker at this address, which an invitation has named, has this token.
    TokenKnown(SocketAddr, TrackerToken),
    /// Messages have come. A private one that the user has written is sent until it is settled.
    ///
    /// [`StoreReply::Added`](crate::StoreReply::Added) reports the new ones among those that sync has brought.
    Accepted(Accepted),
    /// Sync has found other times for these stored messages.
    Moved(Chat, Vec<Listed>),
    /// The user has deleted messages. [`StoreReply::Swept`](crate::StoreReply::Swept) follows once they are all gone.
    Erased(Chat, Box<Erasure>, ErasedOn),
    /// The front ends have heard of all deletions that are carried out, and have dropped their own copies.
    ErasuresReported,
    /// This private message has come, and is not stored. Later letters may name it.
    Heard(UserName, MessageId),
    /// The part of another store with this hash has nothing that is wanted here.
    Passed(Chat, PartDigest),
    /// This node has all that another member of a group could give.
    Synced { group: GroupName },
    /// The user wants no earlier messages of a conversation from other stores.
    Horizon {
        chat: Chat,
        /// The lowest sort time that is wanted.
        sort_time: u64,
    },
    /// The user has read a conversation on another computer.
    ReadElsewhere {
        chat: Chat,
        /// The sort time up to which all is read.
        sort_time: u64,
        /// The later messages that are read.
        ranges: Vec<MessageRange>,
    },
    /// The user has decided something, here or on another computer.
    Chosen(Box<DatedChoice>),
    /// This node carries a parcel.
    ParcelTaken(Box<Parcel>),
    /// A parcel is delivered, or has made room.
    ParcelDropped(ParcelId),
    /// What is known about a member of a group.
    Roster {
        group: GroupName,
        key: UserKey,
        /// The user's entry, or `None` if it is over.
        entry: Option<RosterEntry>,
    },
    /// The members' floors in a group that the user is leaving.
    FormerFloors { group: GroupId, floors: Floors },
    /// Something has happened in a group, after its latest message.
    Line {
        group: GroupName,
        /// What has happened.
        line: SystemLine,
    },
    /// A message with this sort time was written under a group's present key, and so after the changes that have led to that.
    KeyInUse { group: GroupName, sort_time: u64 },
    /// Messages of this node's user have come further.
    Receipt {
        chat: Chat,
        /// The receiver.
        user: UserName,
        range: MessageRange,
        /// Their state there.
        receipt: Receipt,
    },
    /// Messages of a group that count as known although they were not delivered here, and all earlier ones of their
    /// senders. Other members need not send them.
    Known {
        group: GroupName,
        /// The last such message of each sender.
        last: Vec<MessageId>,
    },
    /// The messages that wait for their groups or receivers have changed.
    Unsent {
        /// The number of stored ones that still wait, counted from the first.
        kept: usize,
        /// Those that follow.
        added: Vec<UnsentLine>,
    },
    /// A private message that another computer of the user has written is not confirmed.
    Unconfirmed(Box<UnconfirmedMessage>),
    /// These letters must still be removed from a user's mailbox.
    MailRecall(UserName, Option<MailRecall>),
    /// The user knows that a private message has arrived, or that it is given up. It must not be sent again.
    Settled { id: MessageId },
    /// A group's messages wait to be stored for a member who is away, or no longer.
    Backlog {
        group: GroupName,
        user: UserName,
        /// The first message that the member's mailbox may lack.
        first: Option<MessageId>,
    },
    /// The user has been warned that this limit of the history deletes stored messages.
    LimitAnnounced {
        /// The limit in bytes.
        limit: u64,
    },
    /// Offers or copies of files have changed.
    File(FileRecord),
    /// The user has read a conversation up to this message.
    Read { chat: Chat, id: MessageId },
    /// The front end has got a message that was delivered here, and all before it in its conversation.
    Shown { chat: Chat, id: MessageId },
}

/// Where the user has deleted a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErasedOn {
    /// Here. All of its system lines and files go too.
    ThisComputer,
    /// Elsewhere, so some of those may be later than the deletion.
    AnotherComputer,
}

/// The messages that a user has written while being taken for another one, as far as release 0.7.0 has stored them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Misplaced {
    /// The one in whose conversation they stand.
    pub holder: UserName,
    pub author: UserName,
    /// The sort times of that mistake.
    pub during: Range<u64>,
}

impl JournalRecord {
    /// Returns the fact about people that this record stores.
    pub fn person_fact(&self) -> Option<PersonFact> {
        match self {
            Self::UserKeyKnown(known) => Some(PersonFact::Known(*known)),
            Self::Namesake(key) => Some(PersonFact::Namesake(*key)),
            Self::Recanted(recantation) => Some(PersonFact::Recanted(**recantation)),
            Self::Retired(retirement) => Some(PersonFact::Retired(retirement.clone())),
            Self::Person(person) => Some(PersonFact::Profile((**person).clone())),
            _ => None,
        }
    }
}

/// A request for earlier messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryQuery {
    /// The conversations to search: the first one with stored messages counts.
    pub chats: Vec<Chat>,
    /// The largest number of messages, up to [`HISTORY_QUERY_MAX`].
    pub last: usize,
    /// The part of the history to read.
    pub part: HistoryPart,
    /// The users whose messages and reactions are left out.
    pub hidden: Vec<UserName>,
}

/// A request for one message. A name means the latest one that is not withdrawn.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lookup {
    /// The conversation. Without one, all are searched, and groups come first.
    pub chat: Option<Chat>,
    pub message: MessageRef,
    /// The users whose messages do not count as the latest.
    pub hidden: Vec<UserName>,
    /// Whether the user may mean a private message, although the conversation is a group.
    pub may_be_private: bool,
}

/// The result of a [`Lookup`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LookedUp {
    /// The message, and the highest version among the user's own amendments of it.
    Found(Original, u64),
    /// There is no such message.
    Missing,
    /// The latest such message is a private one.
    Private,
}

/// A part of a conversation's history. It exists only where its message is stored.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum HistoryPart {
    /// The latest messages.
    #[default]
    Latest,
    /// The last messages before this one.
    Before(MessageId),
    /// The first messages after this one.
    After(MessageId),
    /// A group's pinned message.
    Pinned,
}

/// An earlier message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEntry {
    pub id: MessageId,
    pub from: UserName,
    /// When the message was delivered here, or sent if it is a private message from this node, in microseconds since
    /// 1970.
    pub at: u64,
    /// Whether the message was sent before this node joined, or while it was disconnected.
    pub caught_up: bool,
    /// The number of messages from each member that the author had delivered, this one included. Empty in `fifo` and
    /// for private messages.
    pub clock: VectorClock,
    /// Whether the sender itself has sent the message to this node, or has signed it.
    pub proven: bool,
    pub text: Text,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExportFormat {
    /// For people.
    Text,
    /// For programs.
    Json,
    /// For the tool ShiViz.
    Shiviz,
}

/// A request to write a conversation's messages to a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportRequest {
    pub chat: Chat,
    pub format: ExportFormat,
    pub names: BTreeMap<UserName, DisplayName>,
    /// What a file for people calls them.
    pub screen_names: Box<ScreenNames>,
    /// The users whose messages and reactions are left out.
    pub hidden: Vec<UserName>,
    /// The file as the user has typed it. It must not exist yet.
    pub path: PathBuf,
}

/// The result of an export.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exported {
    /// The number of messages in the file.
    pub count: usize,
    /// The number of earlier messages that are no longer stored.
    pub missing: u64,
}

/// A search for messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SearchQuery {
    /// The conversation, or `None` for all.
    pub chat: Option<Chat>,
    /// The words and phrases that a message must contain, as [`search_terms`](crate::search_terms) returns them.
    pub words: Vec<String>,
    /// The largest number of messages.
    pub last: usize,
    /// The users whose messages and reactions are left out.
    pub hidden: Vec<UserName>,
}

/// The result of a search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Matches {
    /// The latest messages that match, oldest first.
    pub messages: Vec<FoundMessage>,
    /// Whether earlier ones match too.
    pub has_more: bool,
}

/// A message that a search has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundMessage {
    pub chat: Chat,
    pub message: HistoryEntry,
    /// The line that a screen shows of it, in pieces, each with whether it is marked.
    pub excerpt: Vec<(String, bool)>,
}

/// Stored messages that exceed a limit which was set after they were stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryExcess {
    /// The limit of one conversation in bytes.
    pub limit: u64,
    /// Whether the limit is in force, because an earlier run has announced it.
    pub is_applied: bool,
}

impl Argument for HistoryExcess {
    fn to_sentence(&self) -> Sentence {
        let limit = size(self.limit);
        match self.is_applied {
            true => sentence!(
                "the stored messages exceed --history ({limit}): the oldest are deleted with their files as new ones \
                 come. --history none keeps all"
            ),
            false => sentence!(
                "the stored messages exceed --history ({limit}): this run keeps them, but the next one with this limit \
                 deletes the oldest with their files. --history none keeps all"
            ),
        }
    }
}

/// The result of a [`HistoryQuery`].
pub type HistoryResult = Result<Option<(Chat, Vec<HistoryEntry>)>, StoreTrouble>;

/// The reason why the store cannot save records.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum StoreTrouble {
    #[error("{}", translatable("the disk is full"))]
    Full,
    /// The stored data is damaged.
    #[error("{}", translatable("the file is damaged"))]
    Damaged,
    /// The file is no longer where the next start would look for it.
    #[error(
        "{}",
        translatable("the data directory or a file in it was deleted, moved or replaced while in use")
    )]
    Gone,
    /// The database has any other error.
    #[error(
        "{}",
        translatable("the file cannot be used, perhaps for its permissions or a fault of the disk")
    )]
    Unusable,
}

/// The state that a session starts with, restored from the records of former ones.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restored {
    /// The user's secret key.
    pub user: UserSecret,
    /// The keys of the trackers that this node has signed in at.
    pub trackers: Vec<(HostName, TrackerKey)>,
    /// The last tracker that came with the invitation to a first group.
    pub adopted: Option<SocketAddr>,
    /// The trackers that came with the invitations to later ones.
    pub adopted_for: BTreeMap<GroupName, SocketAddr>,
    /// The tokens of the closed trackers that came with invitations.
    pub tracker_tokens: BTreeMap<SocketAddr, TrackerToken>,
    /// The keys of other users.
    pub known_users: Vec<KnownUser>,
    /// Those of their keys that are [just namesakes'](PersonFact::Namesake).
    pub namesakes: Vec<UserKey>,
    /// Those that admins have shut out for new ones.
    pub replacements: BTreeMap<UserKey, Replacement>,
    /// The key that this computer had before it was paired, until that has left its groups.
    pub discarded: Option<UserSecret>,
    /// The groups that this node had not left, in the order of joining.
    pub groups: Vec<StoredGroup>,
    /// The groups whose invitations no member has answered, with their inviters' addresses.
    pub pending: BTreeMap<GroupName, Vec<SocketAddr>>,
    /// The trackers that those invitations name.
    pub pending_trackers: BTreeMap<GroupName, SocketAddr>,
    /// The last current group.
    pub current: Option<GroupName>,
    /// The users met last and their addresses, the latest first: at most [`KNOWN_PEERS_MAX`].
    pub known_peers: Vec<PeerAddress>,
    /// The last port of the UDP socket.
    pub port: Option<u16>,
    /// The history of this node's former memberships in groups. For groups that it had not left, this includes the
    /// last messages, which it can send to other members.
    pub former: BTreeMap<GroupName, Former>,
    /// The messages that waited for their groups or receivers, in the order of writing.
    pub unsent: Vec<UnsentLine>,
    /// The groups that the user has not left, but was removed from.
    pub removed: BTreeSet<GroupName>,
    /// The known senders of each of those groups, the oldest first.
    pub senders: BTreeMap<GroupName, Vec<MemberId>>,
    /// The user's unsettled private messages, in the order of writing.
    pub outbox: Vec<UnconfirmedMessage>,
    /// The letters that must still be removed from each user's mailbox.
    pub mail_recalls: BTreeMap<UserName, MailRecall>,
    /// The last private message from each sender, the one with the oldest last message first: at most
    /// [`SENDERS_MAX`].
    pub last_private: Vec<(UserName, MessageId)>,
    /// The messages that the former run may not have shown, by conversation.
    pub unshown: Vec<UnshownMessages>,
    /// The last message that the user has read in each conversation.
    pub read: BTreeMap<Chat, MessageId>,
    /// The latest offers, the oldest first. Before them come the older ones whose downloads run.
    pub files: Vec<FileReport>,
    /// The user's offers whose messages are not stored.
    pub unsent_files: Vec<FileReport>,
    /// The highest number that an offer has had.
    pub last_file: u32,
    /// Whether this is a new computer that has yet to say that it has its user's files.
    pub awaits_own_files: bool,
    /// Whether the user has had another computer: this one has met it, was paired with it, or was restored from its backup.
    pub has_other_computer: bool,
    /// For members who were away, the messages that their mailboxes may lack.
    pub backlogs: BTreeMap<(GroupName, UserName), StoredBacklog>,
    /// What is known about people.
    pub people: Vec<Person>,
    /// What is known about each group. Of one that the user has left, only the title and the founder remain.
    pub facts: BTreeMap<GroupName, StoredFacts>,
    /// The times of the messages in `former`.
    pub times: BTreeMap<MessageId, Times>,
    /// The highest sort time in each conversation.
    pub highest: BTreeMap<Chat, u64>,
    /// The sort times and ids of the recent messages in each of the user's groups, sorted.
    pub recent: BTreeMap<Chat, Vec<(u64, MessageId)>>,
    /// What the user has deleted of each conversation.
    pub erasures: BTreeMap<Chat, Erasure>,
    /// The deletions that a crash has kept from the front ends.
    pub unreported_erasures: Vec<(Chat, ErasedOn)>,
    /// The groups whose histories have gaps.
    pub with_gaps: BTreeSet<GroupName>,
    /// The members of the groups that this node had not left.
    pub rosters: BTreeMap<GroupName, Roster>,
    /// The group to which each history belongs, also after the user has left it.
    pub conversations: BTreeMap<GroupName, Conversation>,
    /// The retired keys, in the order in which this node has heard of them.
    pub retirements: Vec<Retirement>,
    /// The retirements that the user has taken back.
    pub recantations: Vec<Recantation>,
    pub choices: Vec<DatedChoice>,
    /// The parcels that this node carries, the oldest first.
    pub parcels: Vec<Parcel>,
    /// Whether more messages are stored than the limit of this run allows.
    pub excess: Option<HistoryExcess>,
    /// The most bytes that one conversation takes in this run.
    pub history_limit: u64,
    /// The bytes of each private conversation in which the user has not written.
    pub unanswered: BTreeMap<UserName, u64>,
    /// The user's latest offers whose files no other node is known to have.
    pub only_here: Vec<FileReport>,
    /// The addresses at which the user has last used each open group.
    pub used_at: BTreeMap<GroupName, Vec<IpAddr>>,
    /// For each secret group to which the user has returned, the lowest sort time after her absence.
    pub absences: BTreeMap<GroupName, u64>,
    /// The members' floors in the groups that the user has left.
    pub former_floors: BTreeMap<GroupId, Floors>,
    /// The groups that a visitor has lost while her node was off. They are no longer among `groups`, but the store has them yet.
    pub lost: Vec<GroupName>,
}

/// The messages of one conversation that the former run may not have shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnshownMessages {
    pub chat: Chat,
    /// The messages, oldest first: the last [`UNSHOWN_MAX`], and one more if there were more.
    pub messages: Vec<(HistoryEntry, Origin)>,
}

/// Messages in the order of arrival. Those that sync has brought have their sort times.
pub type StoredBacklog = Vec<(MessageId, Option<u64>)>;

/// A group that this node had not left.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StoredGroup {
    pub group: GroupName,
    pub order: Order,
    /// The group's key, if the group is secret.
    pub key: Option<GroupKey>,
}

impl StoredGroup {
    pub fn id(&self) -> GroupId {
        self.key.map_or_else(|| GroupId::of(self.group, self.order), |key| key.group(self.order))
    }
}

/// A user that was in contact.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PeerAddress {
    pub user: UserName,
    /// The last known address.
    pub address: SocketAddr,
}

/// A message that waits for this node to enter its group, or to find its receiver.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnsentLine {
    pub chat: Chat,
    /// A group's order, if it is known.
    pub order: Option<Order>,
    /// The key of a secret group, so that the message never reaches an open one of that name.
    pub key: Option<GroupKey>,
    pub payload: Bytes,
    /// The id under which others may have it. A group gives it one as it leaves.
    pub id: Option<MessageId>,
    /// When it has left for its group, as a sort time.
    pub sent_at: Option<u64>,
}

impl Restored {
    /// Gives the offers the paths of their copies, which lie in this folder of uploads.
    pub fn locate_files(&mut self, uploads: &Path) {
        let kept = uploads.join(KEPT);
        self.files.iter_mut().for_each(|file| file.locate(&kept));
    }

    /// Returns the users with whom there may be a private conversation. A user may come more than once.
    pub fn correspondents(&self) -> impl Iterator<Item = UserName> {
        let senders = self.last_private.iter().map(|(user, _)| *user);
        let receivers = self.outbox.iter().map(|message| message.to);
        senders.chain(receivers).chain(self.known_users.iter().map(|known| known.user))
    }

    /// Returns the tracker that came with an invitation, unless the user has left all groups that it is for.
    pub fn adopted_tracker(&self) -> Option<SocketAddr> {
        let of_one = self.group_trackers().next().map(|(_, tracker)| tracker);
        of_one.or(self.adopted.filter(|_| !self.groups.is_empty()))
    }

    /// Returns the user's groups that have brought a tracker only for themselves.
    pub fn group_trackers(&self) -> impl Iterator<Item = (GroupName, SocketAddr)> {
        self.groups.iter().filter_map(|place| Some((place.group, *self.adopted_for.get(&place.group)?)))
    }

    /// Returns all that is stored about people.
    pub fn person_facts(&self) -> impl Iterator<Item = PersonFact> {
        let known = self.known_users.iter().copied().map(PersonFact::Known);
        let retired = self.retirements.iter().copied().map(PersonFact::from);
        let namesakes = self.namesakes.iter().copied().map(PersonFact::Namesake);
        let recanted = self.recantations.iter().copied().map(PersonFact::Recanted);
        let profiles = self.people.iter().cloned().map(PersonFact::Profile);
        known.chain(namesakes).chain(recanted).chain(retired).chain(profiles)
    }
}

impl Argument for StoreTrouble {
    fn to_sentence(&self) -> Sentence {
        Sentence::words(self)
    }
}
