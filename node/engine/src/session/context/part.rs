//! The interface between a session and its parts.

use std::net::SocketAddr;

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::endpoint::Correspondent;
use decury::identity::{GroupKey, UserKey};
use decury::machine::Wakeup;
use decury::order::Order;
use decury_model::base::obstacle::AbsenceCause;
use decury_model::messages::erasure::Erasure;
use decury_model::payload::extra::Extra;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::{ParcelContent, ParcelId};
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::records::private::MailRecall;
use decury_model::{Chat, DisplayName, FileNote, FileOffer, Login};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};

use super::Core;
use super::member_lines::Census;

/// A part with deadlines or pending work. The session calls each method on all such parts.
pub(crate) trait Part {
    /// Reports what the user must know at the start, right after `ready`.
    fn announce(&mut self, _: &mut Core) {}

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        None
    }

    /// Does what is due. The deadline may be another part's.
    fn handle_timeout(&mut self, _: &mut Core) {}

    /// Whether the session could end without cutting anything short.
    fn is_idle(&self, _: &Core) -> bool {
        true
    }

    /// Ends pending work because the session ends. Every input line gets its answer.
    fn give_up(&mut self, _: &mut Core) {}
}

/// News from one part for others. `router/effects.rs` shows where each one goes.
#[derive(Clone, Debug)]
pub(crate) enum Effect {
    /// Lines that wait may be possible now.
    RetryLines,
    /// A new computer wants to know whether it has all of its user's messages, so that it can tell about her files.
    OwnFilesDue,
    /// A join has failed.
    JoinFailed(GroupName),
    /// A group's roster has taken in that of another node. Before, it had these members.
    RosterMerged(GroupName, Census),
    /// This node is no longer in a group, nor on its way there.
    GroupOver(GroupName),
    /// Private messages wait for a user who is out of reach. [`Effect::Located`] follows.
    Locate(UserName),
    Located(UserName, Whereabouts),
    /// The tracker has stored a whole letter, or has not.
    Posted(Label, Result<(), QuestionFailure>),
    /// The mailbox has a receipt: this user's node has stored a private message.
    Receipt(UserName, MessageId),
    /// The inbox has opened a round of letters, and is done with the items that have these numbers.
    MailOpened(Vec<u64>),
    /// The disk has read a file, so its offer can be sent.
    Offer {
        re: Option<u64>,
        chat: Chat,
        offer: FileOffer,
        note: FileNote,
    },
    /// It is time to report how far the latest messages have come.
    ProgressDue,
    /// It is time to record who has the user's messages.
    ReceiptsDue,
    /// The store has found the message that a line responds to, so the response can be sent.
    Respond {
        re: Option<u64>,
        chat: Chat,
        extra: Extra,
    },
    /// The store has found the message that `!info` asks about.
    Info(Option<u64>, MessageId),
    /// It is time to notify the user of new messages.
    NotificationsDue,
    /// A user with this key has left a note in the mailbox.
    Note(UserName, UserKey, Box<Note>),
    /// Peers or facts have changed. The parts share what peers may lack (facts, keys, the user's choices), and look again at
    /// sync, files and the open questions.
    ShareFacts,
    /// The mailbox has brought messages of this group.
    GroupLetters(GroupName),
    /// A member has brought a name that this user has signed at this time.
    OwnName(u64, Option<DisplayName>),
    /// A name has come for a user whose key a group may know.
    ShowNames,
    /// A node at this address has answered, and is refused for its version.
    Outdated(SocketAddr),
    /// A group has a new key, and this node must join it under that key.
    Follow(GroupName, Order),
    /// A group has a new key, or other users are entitled to it.
    Rekeyed(GroupName),
    /// This node's user has been removed from a group.
    Expelled(GroupName),
    /// This user must get an invitation to the group.
    Invite(GroupName, UserName),
    /// The message that advises a user to follow to this key has waited, and is now on its way.
    RepeatOffer(UserName, GroupKey),
    /// A user must get this private message.
    Tell(UserName, Bytes),
    /// Members in reach may carry something, or wait for something that this node carries.
    Carry,
    /// A member has this message to a user on its disk.
    Carried {
        to: UserName,
        id: MessageId,
        by: UserName,
    },
    /// Members must take this to the user with this login name and key.
    Dispatch(Login, UserKey, Box<ParcelContent>),
    /// The user's other computers may not know who has subscribed to a group.
    ShareSubscribers,
    /// A member of this group has got a floor, or a lower one.
    ShareFloors(GroupName),
    /// This node must leave a group's view for a moment: for another computer of the user, or to be rid of a shunned member.
    StepAside(GroupName),
    /// That other computer has the place now, so this node can enter the group again.
    StepBack(GroupName),
    /// This note must reach the user with this login name and key, by whichever route comes first.
    Announce(Login, UserKey, Box<Note>),
    /// This note may go to the mailbox of the user with this login name and key. It is lost if no tracker takes it now.
    Post(UserName, UserKey, Box<Note>),
    /// The members of the group with this id have refused this node, because one of them has its name.
    NameTaken(GroupId),
    /// A key is retired.
    Retired(Box<Retirement>),
    /// The user has taken back that two keys are one person's.
    Recanted(Box<Recantation>),
    /// The user with the first handle has turned out to be the person with the second.
    Renamed(UserName, UserName),
    /// The user with this name and key must get a farewell that ends with this message.
    LastWords(Login, UserKey, Box<Note>, MessageId),
    /// What waits for the user with this name and key must not arrive.
    Recall(UserName, UserKey, Recall),
    /// The tracker has removed these letters from a user's mailbox.
    MailRecalled(UserName, MailRecall),
    /// A message of the user's other computer needs no help any more.
    SettledElsewhere(UserName, MessageId),
    /// The user with this login name and key must learn of being removed from the group that had this id.
    TellRemoved(GroupName, Login, UserKey, GroupId),
    /// The user has not named a successor in time.
    LeaveDue(GroupName),
}

/// The reason for a recall.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Recall {
    /// The user has withdrawn or replaced this text. The given content takes its place.
    Replaced(MessageId, Bytes),
    /// The user has deleted the conversation.
    Erased(Box<Erasure>),
    Blocked,
    /// An admin has removed that user from a group. Only the group's letters go, and private messages stay.
    Removed,
    /// The key must get nothing more, although its person does.
    Retired,
    /// The user has taken back that the key is this person's.
    Corrected,
}

/// The result of a search for a user.
#[derive(Clone, Debug)]
pub(crate) enum Whereabouts {
    InReach(Box<Correspondent>),
    /// Another user has taken the name, and is known here by this one.
    Namesake(UserName),
    /// The user is signed out, and has a mailbox under this key.
    Away(UserKey),
    /// The user is signed in, and has a mailbox if there is a key.
    OutOfReach(Option<UserKey>, AbsenceCause),
    Unknown(QuestionFailure),
}

/// The receiver and the subject of a letter.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Label {
    pub(crate) to: UserName,
    pub(crate) key: UserKey,
    /// The group whose messages the letter has, or `None` for a private message.
    pub(crate) group: Option<GroupName>,
    /// The last message in the letter.
    pub(crate) id: MessageId,
    /// Whether the letter has a note instead: about that group, or about its sender.
    pub(crate) is_note: bool,
    /// The parcel in that note, if it has one.
    pub(crate) parcel: Option<ParcelId>,
}

/// The part that has asked the tracker, and the only one to get the answer.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Asker {
    Groups,
    Lists,
    Reachability,
    Keeper,
    KeepChecks,
    Outbox,
    Inbox,
    Deletion,
    MailRecalls,
}

/// The tracker's answer to the question for which [`Core::ask`] has returned this number.
#[derive(Clone, Debug)]
pub(crate) struct Answer {
    pub(crate) number: u32,
    pub(crate) question: TrackerQuestion,
    pub(crate) result: Result<Reply, QuestionFailure>,
}
