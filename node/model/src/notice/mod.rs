//! Notices: information for the user that no command asked for.

pub mod account_notice;
pub(crate) mod device_notice;
pub(crate) mod key_notice;
pub(crate) mod membership_notice;
pub(crate) mod people_notice;
mod presentation;
mod question;
pub(crate) mod upkeep;
mod wording;

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::version::OtherVersion;
use decury::endpoint::BadLink;
use decury::membership::Exclusion;
use decury::order::Order;
use derive_more::From;
use strum::IntoStaticStr;

use crate::base::chat::Chat;
use crate::base::host_name::HostName;
use crate::base::obstacle::Obstacle;
use crate::base::program::Program;
use crate::messages::alerts::{AlertRules, Alerts};
use crate::records::journal_record::{HistoryExcess, StoreTrouble};
use crate::records::sync::SyncProgress;
use account_notice::AccountNotice;
use device_notice::DeviceNotice;
use key_notice::{KeyNotice, Replaced};
use membership_notice::MembershipNotice;
use people_notice::PeopleNotice;
pub use presentation::{Lifetime, Severity};
pub use question::NoticeChoice;
use upkeep::UpkeepNotice;

/// A notice for the user.
#[derive(Clone, Debug, PartialEq, Eq, From, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum Notice {
    /// A member has stopped responding.
    PeerSuspected { group: GroupName, user: UserName },
    /// A suspected member responds again.
    PeerBack { group: GroupName, user: UserName },
    /// All other members of the group are out of reach.
    Alone { group: GroupName },
    /// A user's node is in the group and running, but cannot be reached.
    Unreachable { group: GroupName, user: UserName, obstacle: Obstacle },
    /// The group has been waiting for a member for a while.
    WaitingFor { group: GroupName, user: UserName },
    /// A tracker is set, and none has signed this node in since the start, or one refuses it now.
    NoTracker {
        trackers: Vec<HostName>,
        /// The reason, if one has answered.
        why: Option<String>,
        /// The program, whose options are the remedy.
        program: Program,
    },
    /// No tracker responds any more.
    TrackerLost,
    /// This node has signed in at a tracker after it was ready.
    TrackerBack {
        tracker: SocketAddr,
        /// Whether this is the first sign-in.
        first: bool,
    },
    /// The tracker's next answer may be out of date.
    TrackerOutdated,
    /// A command needs a tracker, and none has answered yet.
    TrackerAwaited {
        /// The group to join, or `None` if the command lists all groups.
        group: Option<GroupName>,
    },
    /// A line for a group waits until a tracker answers, because this node is not in the group yet.
    #[strum(serialize = "tracker_awaited")]
    NotInYet { group: GroupName },
    /// The tracker has too many connections, in total or from this node's network.
    TrackerFull { tracker: SocketAddr },
    /// This machine's addresses have changed.
    AddressChanged {
        /// The first new address.
        address: SocketAddr,
    },
    /// The address that the UDP socket was bound to is gone. The socket is now bound to all addresses.
    #[strum(serialize = "address_changed")]
    AddressLost {
        lost: SocketAddr,
        /// The first address at which this node can be reached now.
        address: Option<SocketAddr>,
    },
    /// The group exists with another order than the requested one.
    OrderDiffers {
        group: GroupName,
        order: Order,
        /// The requested order.
        wanted: Order,
    },
    /// Another group with another order has the same name. New members will join that one.
    OrderConflict {
        group: GroupName,
        /// The order of this node's group.
        order: Order,
    },
    /// The node is trying to reach a peer.
    PeerTried { host: HostName },
    /// The system cannot resolve the host name of a tracker or a peer. The node tries again.
    NotFound {
        /// The host name, with its port.
        name: String,
        why: String,
    },
    /// A requested peer has answered.
    PeerMet { user: UserName, address: SocketAddr },
    /// A requested peer has not answered yet.
    PeerSilent {
        address: SocketAddr,
        /// The address that the node sends from, if it has one of the same family.
        from: Option<SocketAddr>,
    },
    /// No node in the local network has answered the announcements yet.
    #[strum(serialize = "nobody_near")]
    NoLocalPeers {
        /// The address to which an answer would go.
        from: Option<SocketAddr>,
    },
    /// A node announces itself in the local network, but does not answer.
    Firewall {
        address: IpAddr,
        /// Its UDP port, and this node's.
        ports: [u16; 2],
    },
    /// No member of a group has answered since the user accepted an invitation to it.
    InvitationPending {
        group: GroupName,
        /// The tracker that the invitation names, if the user has chosen otherwise.
        other_tracker: Option<SocketAddr>,
    },
    /// The node dropped data that no node or tracker of this version sends.
    Stranger {
        address: SocketAddr,
        /// The version of Decury that the data looks like, if any.
        version: Option<OtherVersion>,
    },
    /// The node has refused a user's node, because that is of a release that it does not talk to.
    #[strum(serialize = "stranger")]
    Outdated {
        /// The user who must update.
        user: UserName,
        /// Whether it is another computer of this node's user.
        is_own: bool,
    },
    /// Large datagrams to a user were late or lost, so this node no longer sends that way.
    NarrowPath { user: UserName },
    /// This node and a user hear each other, but a bad link keeps one of them out of a group.
    KeptOut {
        group: GroupName,
        /// The other user.
        user: UserName,
        /// Whether it is this node that is kept out.
        is_own: bool,
        exclusion: Exclusion,
    },
    /// The delays of the user's own fault rules are longer than the suspicion time allows.
    FaultTooSlow {
        /// The longest delay.
        delay: Duration,
        suspect_after: Duration,
        /// Whether the node rests, and so adapts to the delay.
        rests: bool,
    },
    /// The tracker is back, and another user has registered this node's name there.
    NameTaken { user: UserName },
    /// The same user has signed in with another node, and this one is not signed in any more.
    SignedInElsewhere,
    /// A user with another key uses the name of a known one.
    KeyChanged {
        /// The name by which this node calls the other user, with its mark.
        user: UserName,
        /// The known persons whose new key it could be.
        candidates: Vec<UserName>,
    },
    /// The same for programs, as soon as the key shows up. A person is asked only once there is a reason.
    #[strum(serialize = "key_changed")]
    KeySighted {
        /// The name by which this node calls the other user, with its mark.
        user: UserName,
        /// The known persons whose new key it could be.
        candidates: Vec<UserName>,
    },
    /// The code that two users compare to be sure of each other.
    VerifyCode {
        /// The other user.
        user: UserName,
        /// The code, in groups of digits.
        code: String,
        /// The known person whose key this one becomes if the user confirms the code.
        replaces: Option<Replaced>,
        /// Whether the key has a known person's place by a yes that the user can take back.
        is_revocable: bool,
    },
    /// The other user's code is the same.
    Verified {
        /// The other user.
        user: UserName,
        /// The marked name that the key had, if it has replaced this user's earlier ones.
        former: Option<UserName>,
    },
    /// This node left a group before the other members confirmed all of its messages.
    LeftUnheard { group: GroupName },
    /// Some earlier messages of a group are unavailable. They were sent before this node joined, or while it was
    /// disconnected.
    HistoryGap { group: GroupName },
    /// Sync has been bringing messages for a while.
    Syncing(SyncProgress),
    /// A sync that has brought messages is complete, or its source has gone.
    Synced(SyncProgress),
    /// A member has left a group for good.
    MemberLeft { group: GroupName, user: UserName },
    /// A member's clock is far ahead of this computer's.
    ClockAhead {
        user: UserName,
        /// The difference.
        ahead: Duration,
    },
    /// Another view of the group is in reach but full. Both views continue separately until there is room.
    MergeRefused { group: GroupName },
    /// Another view of the group has a different member with the same name as one in this view. The views do not
    /// merge.
    #[strum(serialize = "merge_refused")]
    NameConflict {
        group: GroupName,
        /// The name of both members.
        user: UserName,
    },
    /// Something about the user's account at the tracker.
    #[from]
    Account(AccountNotice),
    /// Something about a person.
    #[from]
    People(PeopleNotice),
    /// Something about another computer of the user.
    #[from]
    Device(DeviceNotice),
    /// Something about a backup, or the start at login.
    #[from]
    Upkeep(UpkeepNotice),
    /// Something about a retired key.
    #[from]
    Key(KeyNotice),
    /// Something about the user's place in a group.
    #[from]
    Membership(MembershipNotice),
    /// A member carries private messages to a user who is away.
    Carried {
        /// The receiver.
        user: UserName,
        by: UserName,
    },
    /// The user has written in private to a program of the library, and that is no text, or they share no group.
    NoPrivateMessages {
        /// The receiver.
        user: UserName,
    },
    /// The node ends, and no other member has the user's last message to a group.
    OnlyHere { group: GroupName },
    /// The node ends, and no one has fetched a file that the user has offered in this run.
    #[strum(serialize = "only_here")]
    FileOnlyHere { name: String },
    /// This computer's copy of a file that the user has sent has another content.
    FileDamaged { name: String },
    /// The files without a message go.
    StrayFilesDeleted,
    /// Strangers have used up their room, so their further private messages wait with them.
    StrangersWait,
    /// This conversation is the first to lose messages to a limit of so many bytes.
    HistoryFull { chat: Chat, limit: u64 },
    /// The disk is full, and this conversation takes most room.
    LargestConversation { chat: Chat, bytes: u64 },
    /// Messages are not being saved at the moment.
    StoreTrouble { trouble: StoreTrouble },
    /// Messages are being saved again.
    StoreBack {
        /// The number of messages that were never saved.
        lost: u64,
    },
    /// This node did not run for a while. The consequences follow until [`Notice::Settled`].
    Away {
        /// The length of the pause.
        slept: Duration,
    },
    /// All consequences of [`Notice::Away`] have been reported.
    Settled,
    /// The messages of a group are in the file that the user has named.
    Exported {
        /// The number of messages.
        count: usize,
        /// The number of earlier messages that are no longer stored.
        missing: u64,
    },
    /// More messages are stored than the limit allows.
    #[strum(serialize = "history_exceeded")]
    HistoryExcess(HistoryExcess),
    /// The terminal's bell rings for these messages from now on.
    #[strum(serialize = "notify")]
    Alerts {
        of: Alerts,
        /// The conversation, if the choice is for one alone.
        chat: Option<Chat>,
    },
    /// The choices for all conversations. The session does not keep them, so the program around it fills them in.
    #[strum(serialize = "notify")]
    AlertChoices(AlertRules),
    /// The user is pinning a message.
    Pinning { group: GroupName },
    /// From now on, the front ends learn how far each message comes, or no longer.
    Progress {
        /// Whether they do.
        is_on: bool,
    },
    /// Private messages of a former run are unconfirmed and will be sent again.
    Outbox {
        /// The receiver.
        user: UserName,
        /// The number of messages.
        count: usize,
    },
}

impl Notice {
    /// Returns the notice's kind, as programs read it.
    pub fn kind(&self) -> &'static str {
        match self {
            Notice::Account(account) => account.kind(),
            Notice::People(people) => people.kind(),
            Notice::Device(device) => device.kind(),
            Notice::Upkeep(upkeep) => upkeep.kind(),
            Notice::Key(key) => key.into(),
            Notice::Membership(membership) => membership.into(),
            _ => self.into(),
        }
    }

    /// Returns the number of messages that the notice is about, if that is a part of it.
    pub fn count(&self) -> Option<u32> {
        match self {
            Notice::Account(AccountNotice::Mailbox { count }) => Some(*count),
            Notice::Syncing(progress) | Notice::Synced(progress) => Some(progress.count),
            Notice::Exported { count, .. } | Notice::Key(KeyNotice::Recalled { count, .. }) => {
                u32::try_from(*count).ok()
            }
            _ => None,
        }
    }

    /// Returns the group that the notice concerns.
    pub fn group(&self) -> Option<GroupName> {
        match *self {
            Notice::PeerSuspected { group, .. }
            | Notice::PeerBack { group, .. }
            | Notice::Alone { group }
            | Notice::Unreachable { group, .. }
            | Notice::KeptOut { group, .. }
            | Notice::WaitingFor { group, .. }
            | Notice::OrderDiffers { group, .. }
            | Notice::OrderConflict { group, .. }
            | Notice::LeftUnheard { group }
            | Notice::NameConflict { group, .. }
            | Notice::HistoryGap { group }
            | Notice::Pinning { group }
            | Notice::MemberLeft { group, .. }
            | Notice::NotInYet { group }
            | Notice::OnlyHere { group }
            | Notice::Device(DeviceNotice::Following(group, _))
            | Notice::InvitationPending { group, .. }
            | Notice::MergeRefused { group } => Some(group),
            Notice::TrackerAwaited { group } => group,
            Notice::Syncing(progress) | Notice::Synced(progress) => progress.chat.group(),
            Notice::Account(account) => account.about().0,
            Notice::People(ref people) => people.about().0,
            Notice::Key(ref key) => key.about().0,
            Notice::Membership(ref membership) => Some(membership.about().0),
            _ => None,
        }
    }

    /// Returns the user that the notice concerns.
    pub fn user(&self) -> Option<UserName> {
        match self {
            Notice::PeerSuspected { user, .. }
            | Notice::PeerBack { user, .. }
            | Notice::Unreachable { user, .. }
            | Notice::KeptOut { user, .. }
            | Notice::WaitingFor { user, .. }
            | Notice::PeerMet { user, .. }
            | Notice::NameConflict { user, .. }
            | Notice::NarrowPath { user }
            | Notice::Outdated { user, .. }
            | Notice::NameTaken { user }
            | Notice::KeyChanged { user, .. }
            | Notice::KeySighted { user, .. }
            | Notice::VerifyCode { user, .. }
            | Notice::Verified { user, .. }
            | Notice::MemberLeft { user, .. }
            | Notice::ClockAhead { user, .. }
            | Notice::Carried { user, .. }
            | Notice::NoPrivateMessages { user }
            | Notice::Outbox { user, .. } => Some(*user),
            Notice::Syncing(progress) | Notice::Synced(progress) => progress.source,
            Notice::Account(account) => account.about().1,
            Notice::People(people) => people.about().1,
            Notice::Key(key) => key.about().1,
            Notice::Membership(membership) => membership.about().1,
            _ => None,
        }
    }
}

impl From<BadLink> for Notice {
    fn from(link: BadLink) -> Notice {
        match link {
            BadLink::Narrow(user) => Notice::NarrowPath { user },
            BadLink::KeptOut { group, user, is_own, exclusion } => {
                Notice::KeptOut { group, user, is_own, exclusion }
            }
        }
    }
}
