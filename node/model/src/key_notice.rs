//! Notices about retired keys, and about the messages that have waited for them.

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use strum::IntoStaticStr;

use super::people_notice::listed;
use super::person::Names;

/// A notice about a user's key.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum KeyNotice {
    /// This node's user has this key from now on.
    KeyReplaced(UserKey),
    /// Another computer has retired the key that this node uses.
    OwnKeyRetired,
    /// A user has a new key, for which both see this code.
    KeyRetired(UserName, String),
    /// Several keys claim the place of a user's retired one. Each has a marked name, and a code.
    KeyConflict(UserName, Vec<(UserName, String)>),
    /// Private messages to this user wait for `!trust`.
    TrustNeeded(UserName),
    /// This node's user has a new key, which one of these admins must accept for a group.
    AdminAwaited(GroupName, Vec<UserName>),
    /// The retired key of this user still has a group's key.
    RekeyAwaited(GroupName, UserName),
    /// A group has a new key, which the retired key of this user does not get.
    Rekeyed(GroupName, UserName),
    /// The messages that waited for a user are deleted, except for copies that are out of reach.
    Recalled {
        /// The user.
        user: UserName,
        /// The number of messages.
        count: usize,
        /// The absent members who may carry a copy.
        carriers: Vec<UserName>,
        /// Whether a mailbox may have one.
        in_mailbox: bool,
    },
}

impl KeyNotice {
    /// Returns the group and the user that the notice concerns.
    pub(super) fn about(&self) -> (Option<GroupName>, Option<UserName>) {
        match *self {
            Self::KeyReplaced(_) | Self::OwnKeyRetired => (None, None),
            Self::KeyRetired(user, _)
            | Self::KeyConflict(user, _)
            | Self::TrustNeeded(user)
            | Self::Recalled { user, .. } => (None, Some(user)),
            Self::AdminAwaited(group, _) => (Some(group), None),
            Self::RekeyAwaited(group, user) | Self::Rekeyed(group, user) => (Some(group), Some(user)),
        }
    }

    pub(super) fn worded(&self, names: &Names) -> String {
        match self {
            Self::KeyReplaced(_) => "you have a new key, and whoever hears of it sends nothing to the old one. Ask your \
                friends to type !trust with your name; !verify USER shows the code that you compare with each. Add your other \
                computers again with !device"
                .to_owned(),
            Self::OwnKeyRetired => "your key was replaced on another computer, so this one gets no more messages. If you \
                did that, add this computer again with !device there. If not, type !newkey and warn your friends"
                .to_owned(),
            Self::KeyRetired(user, code) => format!(
                "{who} has a new key, and the old one gets nothing more. A thief could have done this too, so call {who}, who \
                 must see this code with !verify: {code}. If so, type !trust {user}",
                who = names.of(*user)
            ),
            Self::KeyConflict(user, claims) => {
                let claims = claims.iter().map(|(marked, code)| format!("!trust {marked} if it is {code}"));
                format!(
                    "several new keys claim to be {who}, so one may be a thief's. Call {who}, ask for the code that !verify \
                     shows there, and type {}",
                    claims.collect::<Vec<_>>().join(", or "),
                    who = names.of(*user)
                )
            }
            Self::TrustNeeded(user) => {
                format!("{} has a new key; your message waits here until you have compared codes with !verify {user}", names.of(*user))
            }
            Self::AdminAwaited(group, admins) if admins.is_empty() => {
                format!("no one in #{group} can accept your new key; !secret continues the group with you as its founder")
            }
            Self::AdminAwaited(group, admins) => format!(
                "you are back in #{group} once one of its admins has accepted your new key with !trust: {}",
                listed(admins, names)
            ),
            Self::RekeyAwaited(group, user) => format!(
                "the old key of {} is shut out of #{group}, but knows the group's key until an admin's computer replaces that. \
                 If no admin comes, !secret continues the group",
                names.of(*user)
            ),
            Self::Rekeyed(group, user) => format!(
                "#{group} has a new key, because {} has replaced theirs; earlier invitations no longer work",
                names.of(*user)
            ),
            Self::Recalled { user, count, carriers, in_mailbox } => {
                let messages = if *count == 1 { "message that waited for" } else { "messages that waited for" };
                let mut text = format!("deleted {count} {messages} {}", names.of(*user));
                if !carriers.is_empty() {
                    text += &format!("; a member who is away may still deliver a copy: {}", listed(carriers, names));
                }
                if *in_mailbox {
                    text += "; a copy in the tracker's mailbox could not be recalled";
                }
                text
            }
        }
    }
}
