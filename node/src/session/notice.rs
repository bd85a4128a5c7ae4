//! Notices: information for the user that no command asked for. `ui/print_notice.rs` prints them.

use std::fmt;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::order::Order;

use super::account_notice::AccountNotice;
use super::alerts::Alerts;
use super::host_name::HostName;
use super::journal_record::StoreTrouble;
use super::obstacle::Obstacle;

/// A notice for the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Notice {
    /// A member has stopped responding.
    PeerSuspected {
        /// The group.
        group: GroupName,
        /// The member.
        user: UserName,
    },
    /// A suspected member responds again.
    PeerBack {
        /// The group.
        group: GroupName,
        /// The member.
        user: UserName,
    },
    /// All other members of the group are out of reach.
    Alone {
        /// The group.
        group: GroupName,
    },
    /// A user's node is in the group and running, but cannot be reached.
    Unreachable {
        /// The group.
        group: GroupName,
        /// The user.
        user: UserName,
        /// The obstacle.
        obstacle: Obstacle,
    },
    /// The group has been waiting for a member for a while.
    WaitingFor {
        /// The group.
        group: GroupName,
        /// The member.
        user: UserName,
    },
    /// No tracker responds.
    TrackerLost,
    /// This node has signed in at a tracker after it was ready.
    TrackerBack {
        /// The tracker.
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
    NotInYet {
        /// The group.
        group: GroupName,
    },
    /// The tracker has too many connections, in total or from this node's network.
    TrackerFull {
        /// The tracker.
        tracker: SocketAddr,
    },
    /// This machine's addresses have changed.
    AddressChanged {
        /// The first new address.
        address: SocketAddr,
    },
    /// The address that the UDP socket was bound to is gone. The socket is now bound to all addresses.
    AddressLost {
        /// The lost address.
        lost: SocketAddr,
        /// The first address at which this node can be reached now.
        address: Option<SocketAddr>,
    },
    /// The group exists with another order than the requested one.
    OrderDiffers {
        /// The group.
        group: GroupName,
        /// The group's order.
        order: Order,
        /// The requested order.
        wanted: Order,
    },
    /// Another group with another order has the same name. New members will join that one.
    OrderConflict {
        /// The group.
        group: GroupName,
        /// The order of this node's group.
        order: Order,
    },
    /// The node is trying to reach a peer.
    PeerTried {
        /// The peer's location.
        host: HostName,
    },
    /// The system cannot resolve the host name of a tracker or a peer. The node tries again.
    NotFound {
        /// The host name, with its port.
        name: String,
        /// The system's error.
        why: String,
    },
    /// A requested peer has answered.
    PeerMet {
        /// The peer's user.
        user: UserName,
        /// The peer's address.
        address: SocketAddr,
    },
    /// A requested peer has not answered yet.
    PeerSilent {
        /// The peer's address.
        address: SocketAddr,
        /// The address that the node sends from, if it has one of the same family.
        from: Option<SocketAddr>,
    },
    /// No node in the local network has answered the announcements yet.
    NoLocalPeers {
        /// The address to which an answer would go.
        from: Option<SocketAddr>,
    },
    /// The node dropped data that no node or tracker of this version sends.
    Stranger {
        /// The sender's address.
        address: SocketAddr,
        /// Whether the data seems to be of a later version.
        is_newer: bool,
    },
    /// The tracker is back, and another user has registered this node's name there.
    NameTaken {
        /// The name.
        user: UserName,
    },
    /// The same user has signed in with another node, and this one is not signed in any more.
    SignedInElsewhere,
    /// A user with another key uses the name of a known one.
    KeyChanged {
        /// The name by which this node calls the other user, with its mark.
        user: UserName,
    },
    /// The code that two users compare to be sure of each other.
    VerifyCode {
        /// The other user.
        user: UserName,
        /// The code, in groups of digits.
        code: String,
    },
    /// The other user's code is the same.
    Verified {
        /// The other user.
        user: UserName,
    },
    /// This node left a group before the other members confirmed all of its messages.
    LeftUnheard {
        /// The group.
        group: GroupName,
    },
    /// Some earlier messages of a group are unavailable. They were sent before this node joined, or while it was
    /// disconnected.
    HistoryGap {
        /// The group.
        group: GroupName,
    },
    /// Another view of the group is in reach but full. Both views continue separately until there is room.
    MergeRefused {
        /// The group.
        group: GroupName,
    },
    /// Another view of the group has a different member with the same name as one in this view. The views do not
    /// merge.
    NameConflict {
        /// The group.
        group: GroupName,
        /// The name of both members.
        user: UserName,
    },
    /// Something about the user's account at the tracker.
    Account(AccountNotice),
    /// Messages are not being saved at the moment.
    StoreTrouble {
        /// The reason.
        trouble: StoreTrouble,
    },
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
    },
    /// The terminal's bell rings for these messages from now on.
    Alerts {
        /// The messages.
        of: Alerts,
    },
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
            Notice::PeerSuspected { .. } => "peer_suspected",
            Notice::PeerBack { .. } => "peer_back",
            Notice::Alone { .. } => "alone",
            Notice::Unreachable { .. } => "unreachable",
            Notice::WaitingFor { .. } => "waiting_for",
            Notice::TrackerLost => "tracker_lost",
            Notice::TrackerBack { .. } => "tracker_back",
            Notice::TrackerFull { .. } => "tracker_full",
            Notice::TrackerOutdated => "tracker_outdated",
            Notice::AddressChanged { .. } | Notice::AddressLost { .. } => "address_changed",
            Notice::TrackerAwaited { .. } | Notice::NotInYet { .. } => "tracker_awaited",
            Notice::OrderDiffers { .. } => "order_differs",
            Notice::OrderConflict { .. } => "order_conflict",
            Notice::PeerTried { .. } => "peer_tried",
            Notice::NotFound { .. } => "not_found",
            Notice::PeerMet { .. } => "peer_met",
            Notice::PeerSilent { .. } => "peer_silent",
            Notice::NoLocalPeers { .. } => "nobody_near",
            Notice::Stranger { .. } => "stranger",
            Notice::NameTaken { .. } => "name_taken",
            Notice::SignedInElsewhere => "signed_in_elsewhere",
            Notice::Account(account) => account.kind(),
            Notice::KeyChanged { .. } => "key_changed",
            Notice::VerifyCode { .. } => "verify_code",
            Notice::Verified { .. } => "verified",
            Notice::LeftUnheard { .. } => "left_unheard",
            Notice::HistoryGap { .. } => "history_gap",
            Notice::MergeRefused { .. } => "merge_refused",
            Notice::NameConflict { .. } => "merge_refused",
            Notice::StoreTrouble { .. } => "store_trouble",
            Notice::StoreBack { .. } => "store_back",
            Notice::Away { .. } => "away",
            Notice::Settled => "settled",
            Notice::Outbox { .. } => "outbox",
            Notice::Exported { .. } => "exported",
            Notice::Progress { .. } => "progress",
            Notice::Alerts { .. } => "notify",
        }
    }

    /// Returns the number of messages that the notice is about, if that is a part of it.
    pub fn count(&self) -> Option<u32> {
        match self {
            Notice::Account(account) => account.count(),
            Notice::Exported { count } => u32::try_from(*count).ok(),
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
            | Notice::WaitingFor { group, .. }
            | Notice::OrderDiffers { group, .. }
            | Notice::OrderConflict { group, .. }
            | Notice::LeftUnheard { group }
            | Notice::NameConflict { group, .. }
            | Notice::HistoryGap { group }
            | Notice::NotInYet { group }
            | Notice::MergeRefused { group } => Some(group),
            Notice::TrackerAwaited { group } => group,
            Notice::Account(account) => account.group(),
            Notice::TrackerLost
            | Notice::TrackerBack { .. }
            | Notice::TrackerFull { .. }
            | Notice::TrackerOutdated
            | Notice::AddressChanged { .. }
            | Notice::AddressLost { .. }
            | Notice::PeerTried { .. }
            | Notice::NotFound { .. }
            | Notice::PeerMet { .. }
            | Notice::PeerSilent { .. }
            | Notice::NoLocalPeers { .. }
            | Notice::Stranger { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere
            | Notice::KeyChanged { .. }
            | Notice::VerifyCode { .. }
            | Notice::Verified { .. }
            | Notice::StoreTrouble { .. }
            | Notice::StoreBack { .. }
            | Notice::Away { .. }
            | Notice::Settled
            | Notice::Exported { .. }
            | Notice::Progress { .. }
            | Notice::Alerts { .. }
            | Notice::Outbox { .. } => None,
        }
    }

    /// Returns the user that the notice concerns.
    pub fn user(&self) -> Option<UserName> {
        match self {
            Notice::PeerSuspected { user, .. }
            | Notice::PeerBack { user, .. }
            | Notice::Unreachable { user, .. }
            | Notice::WaitingFor { user, .. }
            | Notice::PeerMet { user, .. }
            | Notice::NameConflict { user, .. }
            | Notice::NameTaken { user }
            | Notice::KeyChanged { user }
            | Notice::VerifyCode { user, .. }
            | Notice::Verified { user }
            | Notice::Outbox { user, .. } => Some(*user),
            Notice::Account(account) => account.user(),
            _ => None,
        }
    }
}

fn progress(is_on: bool) -> &'static str {
    match is_on {
        true => "json mode and the page now show the progress of messages",
        false => "the progress of messages is no longer shown",
    }
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::PeerSuspected { group, user } => {
                write!(f, "{user} is not responding in #{group} and will be removed soon")
            }
            Notice::PeerBack { group, user } => write!(f, "{user} is responding again in #{group}"),
            Notice::Alone { group } => {
                write!(f, "no other member of #{group} is reachable; they rejoin when the connection is back")
            }
            Notice::Unreachable { group, user, obstacle } => {
                write!(f, "{user} is in #{group}, but your computers cannot connect: {obstacle}")
            }
            Notice::WaitingFor { group, user } => {
                write!(f, "#{group} is waiting for {user} to respond")
            }
            Notice::TrackerLost
            | Notice::TrackerBack { .. }
            | Notice::TrackerFull { .. }
            | Notice::TrackerOutdated
            | Notice::TrackerAwaited { .. }
            | Notice::NotInYet { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere => self.fmt_tracker(f),
            Notice::Account(account) => account.fmt(f),
            Notice::OrderDiffers { group, order, wanted } => {
                write!(f, "#{group} already exists and keeps its order: {order}, not {wanted}")
            }
            Notice::OrderConflict { group, order } => write!(
                f,
                "there is another #{group} with a different order than yours ({order}); you can continue here, but new \
                 members join the other one"
            ),
            Notice::PeerTried { host } => write!(f, "looking for a peer at {host}"),
            Notice::NotFound { .. }
            | Notice::AddressChanged { .. }
            | Notice::AddressLost { .. }
            | Notice::Stranger { .. } => self.fmt_network(f),
            Notice::PeerMet { user, address } => write!(f, "found {user} at {address}"),
            Notice::PeerSilent { address, from } => f.write_str(&silent(*address, *from)),
            Notice::NoLocalPeers { from } => f.write_str(&no_local_peers(*from)),
            Notice::KeyChanged { .. } | Notice::VerifyCode { .. } | Notice::Verified { .. } => {
                self.fmt_keys(f)
            }
            Notice::LeftUnheard { group } => {
                write!(f, "left #{group} before the others confirmed your last messages; some may be lost")
            }
            Notice::NameConflict { group, user } => write!(
                f,
                "#{group} is split in two parts, and each has a member called {user}; they merge when one of these two \
                 leaves"
            ),
            Notice::HistoryGap { group } => {
                write!(f, "some earlier messages of #{group} are missing")
            }
            Notice::MergeRefused { group } => write!(
                f,
                "#{group} is split in two parts, and the other one is full; you can continue here, and they merge when \
                 there is room"
            ),
            Notice::StoreTrouble { .. }
            | Notice::StoreBack { .. }
            | Notice::Exported { .. }
            | Notice::Outbox { .. } => self.fmt_store(f),
            Notice::Progress { is_on } => f.write_str(progress(*is_on)),
            Notice::Alerts { of } => of.fmt(f),
            Notice::Away { slept } => write!(f, "you were away for {}", in_words(*slept)),
            Notice::Settled => f.write_str("up to date again after being away"),
        }
    }
}

impl Notice {
    /// Formats notices about the tracker.
    fn fmt_tracker(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::TrackerLost => {
                write!(f, "lost the connection to the tracker; still trying. Your groups continue without it")
            }
            Notice::TrackerBack { tracker, first: true } => write!(f, "signed in at {tracker}"),
            Notice::TrackerBack { tracker, first: false } => write!(f, "signed in again at {tracker}"),
            Notice::TrackerAwaited { group: Some(group) } => {
                write!(f, "waiting for a tracker to join #{group}")
            }
            Notice::TrackerAwaited { group: None } => f.write_str("waiting for a tracker to list the groups"),
            Notice::NotInYet { group } => {
                write!(f, "not in #{group} yet: waiting for a tracker; your line is queued")
            }
            Notice::TrackerOutdated => {
                f.write_str("the tracker cannot reach its database at the moment, so this may be out of date:")
            }
            Notice::TrackerFull { tracker } => f.write_str(&too_many_connections(*tracker)),
            Notice::NameTaken { user } => write!(
                f,
                "another user has signed in at the tracker as {user}; still trying. You can restart with another --name"
            ),
            Notice::SignedInElsewhere => f.write_str(
                "you have signed in with another program, so this one is not signed in any more; your groups continue here",
            ),
            _ => Ok(()),
        }
    }

    /// Formats notices about users' keys.
    fn fmt_keys(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::KeyChanged { user } => {
                let known = user.unmarked();
                write!(
                    f,
                    "{user} has a different key from the {known} you know: this may be someone else, or {known} has \
                     lost the data directory. Compare codes with !verify {user}"
                )
            }
            Notice::VerifyCode { user, code } => write!(
                f,
                "your code with {user} is {code}; if {user} reads the same to you, for example by phone, type \
                 !verify {user} {code}"
            ),
            Notice::Verified { user } => write!(f, "{user} is verified; !lm shows it"),
            _ => Ok(()),
        }
    }

    /// Formats notices about the store.
    fn fmt_store(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::StoreTrouble { trouble } => {
                write!(f, "cannot save messages: {trouble}; still trying")
            }
            Notice::StoreBack { lost: 0 } => write!(f, "messages are saved again; none are missing"),
            Notice::StoreBack { lost } => {
                write!(f, "messages are saved again; {lost} are missing from the history")
            }
            Notice::Exported { count } => {
                write!(f, "wrote {count} messages; open the file at https://bestchai.bitbucket.io/shiviz/")
            }
            Notice::Outbox { user, count: 1 } => {
                write!(f, "sending 1 private message to {user} again; it was not confirmed before you quit")
            }
            Notice::Outbox { user, count } => write!(
                f,
                "sending {count} private messages to {user} again; they were not confirmed before you quit"
            ),
            _ => Ok(()),
        }
    }

    /// Formats notices about the network and host names.
    fn fmt_network(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Notice::Stranger { address, is_newer: true } => {
                write!(f, "{address} uses a newer version of Decury; update this program to talk to it")
            }
            Notice::Stranger { address, is_newer: false } => {
                write!(f, "ignoring data from {address}: not Decury, or an incompatible version")
            }
            Notice::NotFound { name, why } => {
                write!(
                    f,
                    "cannot find the host {name} ({why}); still trying. Check the name and your network connection"
                )
            }
            Notice::AddressChanged { address } => {
                write!(f, "your address has changed to {address}")
            }
            Notice::AddressLost { lost, address: Some(address) } => {
                write!(f, "your computer no longer has the address {lost}; using {address} now")
            }
            Notice::AddressLost { lost, address: None } => {
                write!(f, "your computer no longer has the address {lost}; waiting for another one")
            }
            _ => Ok(()),
        }
    }
}

/// Formats a duration: in seconds up to two minutes, in minutes up to two hours.
fn in_words(duration: Duration) -> String {
    match duration.as_secs() {
        seconds @ 0..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} minutes", seconds / 60),
        seconds => format!("{} hours", seconds / 3_600),
    }
}

fn too_many_connections(tracker: SocketAddr) -> String {
    format!("the tracker at {tracker} has too many connections, in total or from your network; still trying")
}

fn silent(address: SocketAddr, from: Option<SocketAddr>) -> String {
    let from = origin(from);
    format!(
        "no answer from {address} over UDP{from}; still trying. \
         Check that a node runs there, that its limits allow yours, and that no firewall blocks UDP"
    )
}

fn no_local_peers(from: Option<SocketAddr>) -> String {
    let from = origin(from);
    format!(
        "no peers found in the local network by multicast{from}; still trying. \
         If you know an address, use !peer ADDR"
    )
}

/// Formats the address that a request came from.
fn origin(address: Option<SocketAddr>) -> String {
    address.map(|address| format!(" from {address}")).unwrap_or_default()
}
