//! The state of the session that a scene depends on, beside the store.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::endpoint::HeldMessage;

use super::overview::{Membership, Roles};
use super::pages_seen::PagesSeen;
use crate::groups::roster::AwayMember;
use crate::messages::rows::Receipt;
use crate::records::files::FileRoom;
use crate::{AlertRules, Chat, FileReport, MemberSummary, Names, ScreenNames, Title};

/// What the session knows at this moment.
#[derive(Debug)]
pub struct Present {
    pub me: UserName,
    /// A visitor learns nothing about its host's disk or network.
    pub is_visitor: bool,
    /// The display names of known users.
    pub names: Names,
    /// What screens call people and groups.
    pub screen_names: ScreenNames,
    /// The same without strangers nearby. Stored lines must not change when a stranger goes.
    pub lasting_names: ScreenNames,
    /// A member of each open group in reach.
    pub nearby_members: BTreeMap<GroupName, UserName>,
    /// The user's choices of notifications.
    pub alerts: AlertRules,
    /// The users whose messages are hidden.
    pub blocked: Vec<UserName>,
    /// The users with whom a code was compared.
    pub verified: BTreeSet<UserName>,
    /// The marked names that keys had before the user accepted them, each with the handle of its person.
    pub former_names: BTreeMap<UserName, UserName>,
    /// The handles that lead to retired keys.
    pub retired: BTreeSet<UserName>,
    /// The keys that claim a known person's place. A question stands for each, so no list offers it as a new person.
    pub claims: BTreeSet<UserName>,
    /// The persons who get no message until the user has answered the question about their new keys.
    pub awaiting_trust: BTreeSet<UserName>,
    /// The known persons whose new key each user may be.
    pub candidates: BTreeMap<UserName, Vec<UserName>>,
    /// The host of each visitor.
    pub hosts: BTreeMap<UserName, UserName>,
    /// The visitors whose pages are closed, and since when, in microseconds since 1970.
    pub closed_pages: BTreeMap<UserName, u64>,
    /// The time before which each visitor's page has the messages that the visitor's node has.
    pub pages_seen: PagesSeen,
    /// The user's state in each group.
    pub groups: BTreeMap<GroupName, Membership>,
    /// The groups from which the user was removed.
    pub removed: BTreeSet<GroupName>,
    /// The present and the earlier ids of those that the user is in.
    pub group_ids: BTreeSet<GroupId>,
    /// Their stored titles. Events tell a title only after the group was joined.
    pub titles: BTreeMap<GroupName, Title>,
    /// The roles in those that have a founder.
    pub roles: BTreeMap<GroupName, Roles>,
    /// The members in each group's view.
    pub members: BTreeMap<GroupName, Vec<MemberSummary>>,
    /// The members who are expected back in each group.
    pub away: BTreeMap<GroupName, Vec<AwayMember>>,
    /// The messages that each group holds back.
    pub held: BTreeMap<GroupName, Vec<HeldMessage>>,
    /// The members that lack the followed messages.
    pub lacking: Vec<(MessageId, UserName, Receipt)>,
    /// The users who have left a group, or were removed from it.
    pub gone: BTreeSet<(Chat, UserName)>,
    /// The user's offers whose messages are not stored.
    pub unsent_files: Vec<FileReport>,
    /// The folder of the kept files.
    pub kept: PathBuf,
    /// The room that files take in the data directory.
    pub file_room: FileRoom,
    /// The names of the user's files that no other computer is known to have, by number.
    pub only_here: BTreeMap<u32, String>,
}
