//! The configuration of a session.

use std::time::Duration;

use decury::PeerLimits;
use decury::base::address::Addresses;
use decury::base::id::UserName;
use decury::base::limits::SUSPECT_AFTER;
use decury::endpoint::Protection;
use decury::identity::UserKey;
use decury_model::{AlertRules, FaultRule, HostName, Program};
use decury_tracker::protocol::token::TrackerToken;
use decury_tracker::protocol::tracker_key::TrackerKey;

#[derive(Clone, Debug)]
pub struct SessionConfig {
    pub name: UserName,
    /// The program, for advice that names its options.
    pub program: Program,
    /// How datagrams are protected. This running node's number belongs to it.
    pub protection: Protection,
    /// Whether the user's key ends with this run, because nothing is stored.
    pub is_guest: bool,
    /// The only key of a tracker to accept. If there is none, the first key of each tracker counts.
    pub tracker_key: Option<TrackerKey>,
    /// The token for all trackers. If there is none, those of invitations count.
    pub tracker_token: Option<TrackerToken>,
    /// The addresses at which the UDP socket can be reached. Users see the first one.
    pub addresses: Addresses,
    /// The trackers, in the order in which to try them. Without trackers, only peers find each other.
    pub trackers: Vec<HostName>,
    /// How the trackers were chosen.
    pub tracker_choice: TrackerChoice,
    /// The UDP socket's port.
    pub port: u16,
    /// The possible locations of peers.
    pub peers: Vec<HostName>,
    /// Whether to announce this node in the local network and to discover peers there.
    pub discover: bool,
    /// Whether peers must name this node only to the members of its groups.
    pub is_hidden: bool,
    /// Whether to report the users and groups in reach unasked.
    pub lists_nearby: bool,
    /// Whether the user has a page, which would only show that the node has gone if a tracker's refusal ended it.
    pub has_page: bool,
    /// Whether to ask for each group's messages while away, unless the user types `!keep off`.
    pub subscribes: bool,
    /// Time without a message after which a member is suspected.
    pub suspect_after: Duration,
    /// Whether heartbeats go only to members that owe an answer.
    pub rests: bool,
    /// Whether to use IP multicast.
    pub multicast: bool,
    /// How much of this node one network or one user can take.
    pub limits: PeerLimits,
    /// The seed of all random back-offs.
    pub seed: u64,
    /// The time of day at which the session's clock was zero, in microseconds since 1970.
    pub epoch: u64,
    /// Whether the node syncs. The simulator turns that off where it would hide a fault in catching up.
    pub syncs: bool,
    /// The host, if the user is a visitor. A visitor writes only to members of its group, and is removed with its host.
    pub host: Option<UserKey>,
    /// The rules for notifications. `!notify` changes them.
    pub alerts: AlertRules,
    /// Whether anything shows notifications.
    pub notifies: bool,
    /// Whether the event of each reply waits until the store has found the message that it answers.
    pub resolves_quotes: bool,
    /// Whether no one types lines, as on a server. Without a screen either, the node follows the majority to a new founder.
    pub is_unattended: bool,
    /// Whether a program reads the events. It would get the lines of the user's other computers only as `backfill`.
    pub is_read_by_program: bool,
    /// The injected faults in force from the start.
    pub faults: Vec<FaultRule>,
    /// Whether input can wait, as from a pipe. A line that cannot wait fails with `busy`.
    pub input_can_wait: bool,
}

impl SessionConfig {
    /// Returns the configuration of a script's node that knows no address, no tracker and no peer.
    pub fn new(name: UserName, protection: Protection) -> SessionConfig {
        SessionConfig {
            name,
            program: Program::Node,
            protection,
            is_guest: false,
            tracker_key: None,
            tracker_token: None,
            addresses: Addresses::new(),
            trackers: Vec::new(),
            tracker_choice: TrackerChoice::Fixed,
            port: 0,
            peers: Vec::new(),
            discover: false,
            is_hidden: false,
            lists_nearby: false,
            has_page: false,
            subscribes: false,
            suspect_after: SUSPECT_AFTER,
            rests: false,
            multicast: false,
            limits: PeerLimits::default(),
            seed: 0,
            epoch: 0,
            syncs: true,
            is_unattended: false,
            is_read_by_program: false,
            host: None,
            alerts: AlertRules::default(),
            notifies: false,
            resolves_quotes: false,
            faults: Vec::new(),
            input_can_wait: true,
        }
    }
}

/// How a session's trackers were chosen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TrackerChoice {
    /// The user has chosen them, or chosen to have none.
    #[default]
    Fixed,
    /// The user has chosen them in an earlier run. This run continues if they are down or refuse the user.
    Remembered,
    /// This process runs the tracker at all of its addresses, so invitations name one of those.
    Shared,
    /// The user has not chosen. An invitation may bring a tracker.
    Open,
}
