//! Notices about people: names, blocks, removals and visitors.

use std::net::IpAddr;

use decury::base::id::{GroupName, UserName};
use strum::IntoStaticStr;

use crate::base::short_text::DisplayName;
use crate::groups::charter::ROSTER_MAX;
use crate::people::person::Names;

/// A notice about a person.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum PeopleNotice {
    /// The user has chosen a display name, or none. With true, it looks like another user's name.
    Nick(Option<DisplayName>, bool),
    /// This user is blocked, or no longer.
    Blocked(UserName, bool),
    /// Another user has been removed from a group.
    Removed(GroupName, UserName),
    /// This node's user has been removed from a group.
    #[strum(serialize = "removed")]
    Expelled(GroupName, UserName),
    /// This node's user has removed someone, and these users get the group's new key.
    NewKey(GroupName, Vec<UserName>),
    /// This user may remove others from a group.
    Admin(GroupName, UserName),
    /// A group has become a secret one of this node's user, and these users are invited.
    Secured(GroupName, Vec<UserName>),
    /// A person in a browser wants to join a group.
    Knock(GroupName, UserName, DisplayName),
    /// The same under the name of a visitor, the last field. Admitting that one gives the person this visitor's seat.
    #[strum(serialize = "knock")]
    KnockAgain(GroupName, UserName, DisplayName, UserName),
    /// Phones reach this computer at another address than before, or at none.
    PageAddress(Option<IpAddr>),
    /// This number of a visitor's files were deleted to make room.
    FilesDeleted(usize),
    /// A visitor is admitted.
    Admitted(GroupName, UserName),
    /// A person who has knocked, or a visitor, is gone.
    Denied(GroupName, UserName),
    /// A member is a visitor of another member.
    Visitor {
        /// The group.
        group: GroupName,
        /// The visitor.
        user: UserName,
        /// The member on whose computer the visitor's node runs.
        host: UserName,
    },
    /// A group has had too many users, so the one who has been away longest is no longer promised its next key.
    RosterFull(GroupName, UserName),
    /// Removals that were made at the same time do not all fit a group's charter.
    CharterFull(GroupName),
    /// This node knows too many users to remember the key of this one.
    KeysFull(UserName),
    /// An invitation has replaced a pending one, and the history does not follow.
    NotCarriedOver(GroupName),
    /// A removal has not given a group's new key to this user, whom its author did not know.
    LeftOut(GroupName, UserName),
    /// Such a user gets the key now.
    LetIn(GroupName, UserName),
}

impl PeopleNotice {
    pub(super) fn kind(&self) -> &'static str {
        match self {
            PeopleNotice::Blocked(_, true) => "blocked",
            PeopleNotice::Blocked(_, false) => "unblocked",
            _ => self.into(),
        }
    }

    /// Returns the group and the user that the notice concerns.
    pub(super) fn about(&self) -> (Option<GroupName>, Option<UserName>) {
        use PeopleNotice::{
            Admin, Admitted, Blocked, CharterFull, Denied, Expelled, FilesDeleted, KeysFull, Knock,
            KnockAgain, LeftOut, LetIn, NewKey, Nick, NotCarriedOver, PageAddress, Removed, RosterFull,
            Secured, Visitor,
        };
        match *self {
            Nick(..) | PageAddress(_) | FilesDeleted(_) => (None, None),
            Blocked(user, _) | KeysFull(user) => (None, Some(user)),
            NewKey(group, _) | Secured(group, _) | CharterFull(group) | NotCarriedOver(group) => {
                (Some(group), None)
            }
            Removed(group, user)
            | Expelled(group, user)
            | Admin(group, user)
            | Knock(group, user, _)
            | KnockAgain(group, user, ..)
            | Admitted(group, user)
            | Visitor { group, user, .. }
            | RosterFull(group, user)
            | LeftOut(group, user)
            | LetIn(group, user)
            | Denied(group, user) => (Some(group), Some(user)),
        }
    }
}

pub(super) fn listed(users: &[UserName], names: &Names) -> String {
    match users {
        [] => "no one else".to_owned(),
        _ => users.iter().map(|user| names.of(*user)).collect::<Vec<_>>().join(", "),
    }
}

impl PeopleNotice {
    pub(super) fn worded(&self, names: &Names) -> String {
        match self {
            PeopleNotice::Nick(None, _) => "others now see your login name".to_owned(),
            PeopleNotice::Nick(Some(name), false) => format!("others now see you as {name}"),
            PeopleNotice::Nick(Some(name), true) => {
                format!("{name} looks like another user's name, so your login name is shown beside it")
            }
            PeopleNotice::Blocked(user, true) => format!(
                "{} is blocked: you see no messages or files from this user until !unblock {user}",
                names.of(*user)
            ),
            PeopleNotice::Blocked(user, false) => format!("{} is no longer blocked", names.of(*user)),
            PeopleNotice::Removed(group, user) => format!(
                "{} has been removed from #{group}; earlier invitations no longer work",
                names.of(*user)
            ),
            PeopleNotice::Expelled(group, _) => format!("you have been removed from #{group}"),
            PeopleNotice::NewKey(group, users) => {
                format!("#{group} goes on with you and {}", listed(users, names))
            }
            PeopleNotice::Admin(group, user) => {
                format!("{} is an admin of #{group}, and may remove members", names.of(*user))
            }
            PeopleNotice::Secured(group, users) => format!(
                "#{group} continues as your secret group; a private invitation goes to {}",
                listed(users, names)
            ),
            PeopleNotice::Knock(group, user, name) => {
                format!("{name} wants to join #{group}; answer with !admit {user} or !deny {user}")
            }
            PeopleNotice::KnockAgain(group, user, name, seat) => format!(
                "{name} wants to join #{group}, and has the name of your visitor {seat}. If it is the same \
                 person, !admit {seat} gives the seat back, with its groups and private messages; otherwise \
                 answer with !admit {user} or !deny {user}"
            ),
            PeopleNotice::PageAddress(Some(ip)) => format!(
                "phones now reach this computer at {ip}, and must scan a new code; !visitors on or !link \
                 shows it"
            ),
            PeopleNotice::PageAddress(None) => {
                "this computer has no network address for phones; probably it is in no network".to_owned()
            }
            PeopleNotice::FilesDeleted(count) => format!(
                "your files have filled their 1 GiB at the host, so the oldest were deleted there \
                 ({count}); members who have them keep them"
            ),
            PeopleNotice::Admitted(group, user) => format!("{} is your visitor in #{group}", names.of(*user)),
            PeopleNotice::Denied(group, user) => {
                format!("{} has no access to #{group} through you", names.of(*user))
            }
            PeopleNotice::Visitor { group, user, host } => format!(
                "{who} is a visitor of {host}, in a browser; unless {host} uses HTTPS, their network can \
                 read #{group}",
                who = names.of(*user),
                host = names.of(*host)
            ),
            PeopleNotice::NotCarriedOver(group) => format!(
                "this invitation may lead to other people, so they do not get what you wrote in #{group} \
                 while you waited; send it again if it is for them"
            ),
            PeopleNotice::LeftOut(group, user) => format!(
                "{} has joined #{group} without the knowledge of whoever changed its key, and lacks the new one. Make sure \
                 that you know this person, who could be a removed user under another name; then answer with !admit {user} or !deny {user}",
                names.of(*user)
            ),
            PeopleNotice::LetIn(group, user) => {
                format!("{} is back in #{group} as soon as a member reaches them", names.of(*user))
            }
            PeopleNotice::KeysFull(user) => format!(
                "you know too many users for the key of {user} to be remembered, so another could take \
                 that name unnoticed; !verify {user} keeps it"
            ),
            PeopleNotice::RosterFull(group, user) => format!(
                "#{group} remembers {ROSTER_MAX} users, and {who} has been away longest; after the next \
                 removal, {who} may need a new invitation",
                who = names.of(*user)
            ),
            PeopleNotice::CharterFull(group) => format!(
                "#{group} has no room for all removals that its admins have made, so some do not count \
                 here; its founder can renew it with !secret"
            ),
        }
    }
}
