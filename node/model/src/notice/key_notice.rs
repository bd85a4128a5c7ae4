//! Notices about retired keys, and about the messages that have waited for them.

use decury::base::id::{GroupName, UserName};
use decury::identity::UserKey;
use strum::IntoStaticStr;

use super::people_notice::listed;
use crate::people::person::Names;

/// A key that says that it is a known person's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Claim {
    /// Its handle.
    pub user: UserName,
    /// The code that its owner sees for this node's user.
    pub code: String,
}

/// A notice about a user's key.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum KeyNotice {
    /// This node's user has this key from now on.
    KeyReplaced(UserKey),
    /// Another computer has retired the key that this node uses.
    OwnKeyRetired,
    /// This user has accepted another key in the place of the one that this node uses.
    OwnKeyRefused(UserName),
    /// A user's key is retired, and this one claims its place.
    KeyRetired(UserName, Claim),
    /// Several keys claim to be this user's. The one that the user has accepted may be among them.
    KeyConflict(UserName, Vec<Claim>),
    /// The user with this marked name is not the known one of that name.
    OtherPerson(UserName),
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
            | Self::OwnKeyRefused(user)
            | Self::OtherPerson(user)
            | Self::TrustNeeded(user)
            | Self::Recalled { user, .. } => (None, Some(user)),
            Self::AdminAwaited(group, _) => (Some(group), None),
            Self::RekeyAwaited(group, user) | Self::Rekeyed(group, user) => (Some(group), Some(user)),
        }
    }

    pub(super) fn worded(&self, names: &Names) -> String {
        match self {
            Self::KeyReplaced(_) => "you have a new key, and whoever hears of it sends nothing to the old one. Call your \
                friends, whose screens ask about it; !verify USER shows the code that you read to each. Add your other \
                computers again with !device. Earlier links to your page, and visits, have ended. Check who is in your groups"
                .to_owned(),
            Self::OwnKeyRetired => "your key was replaced on another computer, so this one gets no more messages. If you \
                did that, type !device there, and start this one again with the code. If not, type !newkey and warn your friends"
                .to_owned(),
            Self::OwnKeyRefused(user) => format!(
                "{who} has accepted another key as yours, and no longer exchanges messages with this computer. If you have \
                 started afresh, use the other computer. If not, someone may be posing as you: type !newkey and call {who}",
                who = names.of(*user)
            ),
            Self::KeyRetired(user, Claim { user: marked, code }) => format!(
                "is this your {who} with a new key, or someone else? The old key gets nothing more, but a thief could have \
                 replaced it too. Call {who}, who must see this code with !verify: {code}. If so, type !trust {user}; if not, \
                 !verify {marked} --other",
                who = names.of(*user)
            ),
            Self::KeyConflict(user, claims) => {
                let claims = claims.iter().map(|Claim { user, code }| format!("!trust {user} {code}"));
                format!(
                    "several keys claim to be {who}, so one may be a thief's. Call {who}, ask for the code that !verify shows \
                     there, and type the line that has it: {}",
                    claims.collect::<Vec<_>>().join(", or "),
                    who = names.of(*user)
                )
            }
            Self::OtherPerson(user) => format!(
                "{} is not the {} you know, and has a conversation of their own",
                names.of(*user),
                names.of(user.unmarked())
            ),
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
                "the old key of {} may still get into #{group}, until an admin has accepted the new one too. \
                 Tell an admin. If none comes, !secret continues the group",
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
