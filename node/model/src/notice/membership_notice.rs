//! Notices about groups that share a name, about leaving, and about who continues a group.

use decury::base::id::{GroupName, UserName};
use strum::IntoStaticStr;

use super::people_notice::listed;
use super::presentation::Lifetime::{Kept, Standing, UntilDismissed};
use super::presentation::{Presentation, plain, warning};
use crate::{Sentence, english, sentence};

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

    pub(super) fn presentation(&self) -> Presentation {
        match self {
            Self::Namesake(group, name) => plain(sentence!(
                "you are in two different groups of the same name; on this computer, the second one is \
                 {group}"
            ))
            .typing(english!("the first one stays #{name:#}"))
            .lasts(UntilDismissed),
            Self::HistoryRenamed(group, name) => {
                plain(sentence!("this {name} is another group than the one you have left"))
                    .typing(english!("!h {group:#} shows that one's messages"))
                    .lasts(UntilDismissed)
            }
            Self::SuccessorAsked { group, heir, others } => {
                let others = Sentence::list(others.iter().map(|other| format!("!admin {other}")), ", or ");
                plain(sentence!(
                    "only you can remove members from {group}, so who takes over? In 20 seconds it is \
                     {heir}, who joined first"
                ))
                .typing(english!(
                    "Choose with !admin {heir:#}, or {others}. To leave at once, type !e {group:#}"
                ))
                .lasts(UntilDismissed)
            }
            Self::Farewell(group, absent, is_whole) => {
                let absent = listed(absent);
                plain(match is_whole {
                    true => sentence!(
                        "your departure and your last messages in {group} go to those who are away, once this \
                         computer meets one of them or reaches their mailboxes: {absent}"
                    ),
                    false => sentence!(
                        "your departure and, as they are long, only some of your last messages in {group} go to \
                         those who are away, once this computer meets one of them or reaches their mailboxes: {absent}"
                    ),
                })
                .lasts(UntilDismissed)
            }
            Self::Continued(group, user) => plain(sentence!(
                "{user} continues {group} as its new founder. If you follow, its members get your history \
                 of the group"
            ))
            .typing(english!("!follow {group:#} moves you over"))
            .lasts(Standing),
            Self::Followed(group, user) => {
                plain(sentence!("you have followed {user} to the new {group}")).lasts(Kept)
            }
            Self::FollowWaits(group, user) => plain(sentence!(
                "{user} has invited someone who was removed from {group}; you follow as soon as {user}'s \
                 computer has heard of that"
            ))
            .lasts(Standing),
            Self::LeftBehind(group, user) => plain(sentence!(
                "{user} has moved on to a new {group}, and no invitation has reached you yet; if none \
                 comes, ask its founder"
            ))
            .lasts(Standing),
            Self::PlaceTaken(group) => plain(sentence!(
                "{group} does not let this computer in. Probably another one of yours is there, and out of \
                 reach; messages wait until that one is off, or in reach"
            ))
            .lasts(Standing),
            Self::InvitedAgain(group, user) => warning(sentence!(
                "{user} was removed from {group}, and someone has invited them again; you can remove them \
                 once more"
            ))
            .lasts(Kept),
        }
    }
}
