//! Notices about groups that share a name, about leaving, and about who continues a group.

use decury::base::id::{GroupName, UserName};
use strum::IntoStaticStr;

use super::people_notice::listed;
use crate::people::person::Names;

/// A notice about the user's place in a group.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum MembershipNotice {
    /// A group has this handle here, because another one has its name, the second field.
    Namesake(GroupName, GroupName),
    /// The history of a group that the user has left has this handle, because another group has taken the second one.
    #[strum(serialize = "namesake")]
    HistoryRenamed(GroupName, GroupName),
    /// The user is about to leave a group as its only admin.
    SuccessorAsked {
        /// The group.
        group: GroupName,
        /// The member who takes over, unless the user names another.
        heir: UserName,
        /// The other members who could.
        others: Vec<UserName>,
    },
    /// The user has left a group. These absent members get the last messages later: all, or only those that fit.
    Farewell(GroupName, Vec<UserName>, bool),
    /// This member continues a group under a new key, and invites the user.
    Continued(GroupName, UserName),
    /// The user has moved to the group of this member.
    Followed(GroupName, UserName),
    /// A removed user is a member again.
    InvitedAgain(GroupName, UserName),
    /// The user wants to follow this member, who has invited someone whose removal it did not know of.
    FollowWaits(GroupName, UserName),
    /// This member has moved to a continuation, to which the user has no invitation.
    LeftBehind(GroupName, UserName),
    /// Another computer of the user is in a group, and out of this one's reach.
    PlaceTaken(GroupName),
}

impl MembershipNotice {
    /// Returns the group and the user that the notice concerns.
    pub(super) fn about(&self) -> (GroupName, Option<UserName>) {
        match *self {
            Self::Namesake(group, _)
            | Self::HistoryRenamed(group, _)
            | Self::Farewell(group, ..)
            | Self::PlaceTaken(group) => (group, None),
            Self::SuccessorAsked { group, heir: user, .. }
            | Self::Continued(group, user)
            | Self::Followed(group, user)
            | Self::FollowWaits(group, user)
            | Self::LeftBehind(group, user)
            | Self::InvitedAgain(group, user) => (group, Some(user)),
        }
    }

    pub(super) fn worded(&self, names: &Names) -> String {
        match self {
            Self::Namesake(group, name) => {
                format!(
                    "you are in two different groups called {name}; on this computer, the second one is #{group}"
                )
            }
            Self::HistoryRenamed(group, name) => {
                format!(
                    "this #{name} is another group than the one you have left; !h {group} shows that one's messages"
                )
            }
            Self::SuccessorAsked { group, heir, others } => format!(
                "only you can remove members from #{group}, so who takes over? Choose with !admin {heir}, or {}. Otherwise it \
                 is {}, who joined first, and you leave in 20 seconds, or at once with !e {group}",
                Vec::from_iter(others.iter().map(|other| format!("!admin {other}"))).join(", or "),
                names.of(*heir)
            ),
            Self::Farewell(group, absent, is_whole) => format!(
                "{} your last messages in #{group} go to those who are away, once this computer meets one of them or reaches \
                 their mailboxes: {}",
                if *is_whole {
                    "your departure and"
                } else {
                    "your departure and, as they are long, only some of"
                },
                listed(absent, names)
            ),
            Self::Continued(group, user) => format!(
                "{} continues #{group} as its new founder; !follow {group} moves you over, and shares your history with its members",
                names.of(*user)
            ),
            Self::Followed(group, user) => {
                format!("you have followed {} to the new #{group}", names.of(*user))
            }
            Self::FollowWaits(group, user) => format!(
                "{who} has invited someone who was removed from #{group}; you follow as soon as {who}'s computer has heard of that",
                who = names.of(*user)
            ),
            Self::LeftBehind(group, user) => format!(
                "{} has moved on to a new #{group}, and no invitation has reached you yet; if none comes, ask its founder",
                names.of(*user)
            ),
            Self::PlaceTaken(group) => format!(
                "#{group} does not let this computer in. Probably another one of yours is there, and out of reach; messages wait \
                 until that one is off, or in reach"
            ),
            Self::InvitedAgain(group, user) => format!(
                "{} was removed from #{group}, and someone has invited them again; you can remove them once more",
                names.of(*user)
            ),
        }
    }
}
