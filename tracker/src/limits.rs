//! Every limit of the tracker and its protocol.

use std::time::Duration;

/// Interval at which a client must send something, unless the operator sets another one.
pub const HEARTBEAT: Duration = Duration::from_secs(5);
/// Silence after which a client counts as gone, unless the operator sets another time.
pub const LEASE: Duration = Duration::from_secs(15);
/// Simultaneous connections, unless the operator sets another number.
pub const CONNECTIONS: usize = 16_384;
/// The part of all connections that one network may have, as a divisor. A network is an IPv4 address, or an IPv6
/// network of 64 bits.
pub const NETWORK_SHARE: usize = 4;
/// Further connections that the tracker accepts, so that their clients learn why they are closed.
pub const CONNECTIONS_CLOSING: usize = 100;
/// Requests that a connection may send at once: a sign-in, a report of every group, and a script's requests.
pub const REQUESTS_BURST: u32 = 1_024;
/// Average number of requests per second that a connection may send.
pub const REQUESTS_PER_SECOND: u32 = 512;

/// Bytes that a connection may relay to other nodes at once.
pub const RELAYED_BURST: u32 = 96 * 1024;
/// Average number of bytes per second that a connection may relay to other nodes.
pub const RELAYED_PER_SECOND: u32 = 64 * 1024;
/// Bytes that each relayed datagram counts in addition to its length, for the work that it makes.
pub const RELAY_DATAGRAM_COST: usize = 64;
/// Relayed bytes on their way from a node to the tracker. They delay its requests on a slow line.
pub const RELAYED_UNCONFIRMED_MAX: u32 = 32 * 1024;
/// Relayed bytes on their way from the tracker to a node.
pub const RELAYED_UNREAD_MAX: u64 = 64 * 1024;
/// Relayed bytes, sent or read, after which a node sends a confirmation.
pub const RELAYED_CONFIRM_EVERY: u32 = 8 * 1024;

/// Users that a tracker knows at a time.
pub const USERS_MAX: usize = 32_768;
/// Groups that a tracker knows at a time.
pub const ALL_GROUPS_MAX: usize = 16_384;
/// Accounts that a tracker keeps. It also remembers this many of its latest guests while it runs.
pub const NAMES_MAX: usize = 65_536;
/// Time for which the name of a deleted account stays reserved for its owner.
pub const RESERVED_FOR: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// Shortest time between two searches for what deleted accounts have left behind.
pub const SWEEP_EVERY: Duration = Duration::from_secs(60 * 60);
/// Shortest time between two notes of when a user was last seen.
pub const SEEN_EVERY: Duration = Duration::from_secs(1);
/// Notes of when users were last seen that wait for the disk. Further ones are dropped.
pub const UNSTORED_MAX: usize = 4_096;
/// Bytes of a connection that wait while a change that it has requested is stored.
pub const UNHANDLED_MAX: usize = 256 * 1024;
/// Bytes of answers to one connection that may wait to be written. A short request can have a long answer.
pub const QUEUED_MAX: usize = 256 * 1024;

/// Messages that wait in one user's mailbox.
pub const MAILBOX_MESSAGES: usize = 1_000;
/// Sealed bytes that wait in one user's mailbox.
pub const MAILBOX_BYTES: usize = 8 * 1024 * 1024;
/// Parts of letters that each user with an account may have in a mailbox, although others have filled it.
pub const MAILBOX_RESERVED_PARTS: usize = 32;
/// The factor by which these parts, and private letters beside those of groups, may make a mailbox exceed its limits.
pub const MAILBOX_RESERVE_FACTOR: usize = 2;
/// Receipts that wait in one user's mailbox. Further ones are dropped.
pub const MAILBOX_RECEIPTS: usize = 4 * MAILBOX_MESSAGES;
/// Time for which the parts of an incomplete letter wait at least for the others.
pub const LETTER_COMPLETE_WITHIN: Duration = Duration::from_secs(60 * 60);
/// Bytes that each item counts in addition to its sealed ones, for its keys and its head.
pub const MAIL_ITEM_COST: usize = 512;
/// Bytes that wait in all mailboxes together.
pub const ALL_MAILBOXES_BYTES: usize = 1024 * 1024 * 1024;
/// Absence after which a user gets no letters while the mailboxes are nearly full. So abandoned accounts leave room for
/// those in use.
pub const DORMANT_AFTER: Duration = Duration::from_secs(30 * 24 * 60 * 60);
/// Sealed bytes in one part of a letter.
pub const LETTER_PART_MAX: usize = 8 * 1024 + 64;
pub const LETTER_PARTS_MAX: usize = 9;
/// Items in one part of a mailbox's content.
pub const MAIL_PAGE_MAX: usize = 32;
/// Sealed bytes in one part of a mailbox's content. The rest of the frame is for 128 bytes beside each item.
pub const MAIL_PAGE_BYTES: usize = STREAM_FRAME_MAX - 128 * MAIL_PAGE_MAX;

/// Groups that one network has created, and that still exist.
pub const NETWORK_GROUPS: usize = ALL_GROUPS_MAX / NETWORK_SHARE;
/// Accounts that one network may create in a day: one for each of its connections.
pub const NETWORK_ACCOUNTS: usize = CONNECTIONS / NETWORK_SHARE;
/// Bytes that one network may put into mailboxes in a day.
pub const NETWORK_MAIL_BYTES: usize = ALL_MAILBOXES_BYTES / NETWORK_SHARE;
/// Names under which one key is signed in at a time. Each has one connection and its own groups.
pub const USER_NAMES: usize = 16;
/// Accounts that one key may create in a day. Attempts that the store fails to save count too.
pub const USER_ACCOUNTS: usize = 64;
/// Bytes that one key may put into mailboxes in a day.
pub const USER_MAIL_BYTES: usize = NETWORK_MAIL_BYTES / 4;
/// Time after which the accounts and letters of each network and key are counted from zero.
pub const QUOTA_PERIOD: Duration = Duration::from_secs(24 * 60 * 60);
/// Networks, or keys, whose accounts and letters are counted. A further one begins a new period.
pub const QUOTA_HOLDERS_MAX: usize = 65_536;

/// Bytes of the path of a backup.
pub const PATH_MAX: usize = 4_096;

/// Bytes of one frame between a node and the tracker.
pub const STREAM_FRAME_MAX: usize = 16 * 1024;
/// Entries in one reply to a listing request. Longer listings take several replies.
pub const LISTING_MAX: usize = 200;
/// Entries in one part of the operator's list of users, which has their keys too.
pub const ROSTER_PAGE_MAX: usize = 128;
/// Names of groups and members after which a part of their list ends. With one more group, the longest ones fill a frame.
pub const NAMES_IN_PAGE: usize = 200;

/// Run reports that a tracker keeps. New reports replace the oldest ones.
pub const RUNS_MAX: usize = 1_000;

/// Returns the amount above which accounts or mailboxes are nearly full: three quarters of their limit.
pub(crate) const fn nearly_full(limit: usize) -> usize {
    limit - limit / 4
}

/// The limits that an operator can set. The defaults are the constants above.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TrackerLimits {
    /// Simultaneous connections.
    pub connections: usize,
    /// Average number of requests per second that a connection may send.
    pub requests_per_second: u32,
    /// Average number of bytes per second that a connection may relay.
    pub relayed_per_second: u32,
    /// Bytes that wait in all mailboxes together.
    pub mail_bytes: usize,
    /// Groups that one network has created, and that still exist.
    pub network_groups: usize,
    /// Accounts that one network may create in a day.
    pub network_accounts: usize,
    /// Bytes that one network may put into mailboxes in a day.
    pub network_mail_bytes: usize,
    /// Names under which one key is signed in at a time.
    pub user_names: usize,
    /// Accounts that one key may create in a day.
    pub user_accounts: usize,
    /// Bytes that one key may put into mailboxes in a day.
    pub user_mail_bytes: usize,
}

impl Default for TrackerLimits {
    fn default() -> TrackerLimits {
        TrackerLimits {
            connections: CONNECTIONS,
            requests_per_second: REQUESTS_PER_SECOND,
            relayed_per_second: RELAYED_PER_SECOND,
            mail_bytes: ALL_MAILBOXES_BYTES,
            network_groups: NETWORK_GROUPS,
            network_accounts: NETWORK_ACCOUNTS,
            network_mail_bytes: NETWORK_MAIL_BYTES,
            user_names: USER_NAMES,
            user_accounts: USER_ACCOUNTS,
            user_mail_bytes: USER_MAIL_BYTES,
        }
    }
}

const _: () = assert!(STREAM_FRAME_MAX <= u16::MAX as usize);
const _: () = assert!(LETTER_PART_MAX <= MAIL_PAGE_BYTES);
