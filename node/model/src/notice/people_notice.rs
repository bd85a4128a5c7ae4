//! Notices about people: names, blocks, removals and visitors.

use std::net::IpAddr;

use decury::base::id::{GroupName, UserName};
use strum::IntoStaticStr;

use super::presentation::Lifetime::{InDetails, Kept, Standing, UntilDismissed};
use super::presentation::{Presentation, plain, quiet, warning};
use crate::base::short_text::DisplayName;
use crate::groups::charter::KEY_HOLDERS_MAX;
use crate::records::journal_record::{ErasedOn, StoreTrouble};
use crate::{Argument, Chat, Sentence, english, sentence};

/// A notice about a person.
#[derive(Clone, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum PeopleNotice {
    /// The user has chosen a display name, or none. With true, it looks like another user's name.
    Nick(Option<DisplayName>, bool),
    /// This user is blocked, or no longer.
    Blocked(UserName, bool),
    /// The user has deleted a conversation, here or on another computer.
    Erased(Chat, ErasedOn),
    /// Parts of a deleted conversation may remain in the store's free space.
    ///
    /// Without a trouble, the program has ended before it has removed them all.
    TracesRemain(Option<StoreTrouble>),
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
    /// Phones reach this computer at another address than before, or at none.
    PageAddress(Option<IpAddr>),
    /// A visitor is admitted. The last field is the name at the door, if the session does not know the person yet.
    Admitted(GroupName, UserName, Option<DisplayName>),
    /// A person who has knocked, or a visitor, is gone. The last field is the same.
    Denied(GroupName, UserName, Option<DisplayName>),
    /// A member is a visitor of another member.
    Visitor {
        group: GroupName,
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
            Admin, Admitted, Blocked, CharterFull, Denied, Erased, Expelled, KeysFull, Knock, LeftOut, LetIn,
            NewKey, Nick, NotCarriedOver, PageAddress, Removed, RosterFull, Secured, TracesRemain, Visitor,
        };
        match *self {
            Nick(..) | PageAddress(_) | TracesRemain(_) => (None, None),
            Erased(chat, _) => (chat.group(), chat.user()),
            Blocked(user, _) | KeysFull(user) => (None, Some(user)),
            NewKey(group, _) | Secured(group, _) | CharterFull(group) | NotCarriedOver(group) => {
                (Some(group), None)
            }
            Removed(group, user)
            | Expelled(group, user)
            | Admin(group, user)
            | Knock(group, user, _)
            | Admitted(group, user, _)
            | Visitor { group, user, .. }
            | RosterFull(group, user)
            | LeftOut(group, user)
            | LetIn(group, user)
            | Denied(group, user, _) => (Some(group), Some(user)),
        }
    }
}

fn at_door(user: UserName, name: Option<&DisplayName>) -> Sentence {
    name.map_or(user.to_sentence(), Argument::to_sentence)
}

pub(super) fn listed(users: &[UserName]) -> Sentence {
    match users {
        // Translators: this stands after a colon, in the place of a list of names.
        [] => sentence!("no one else"),
        _ => Sentence::list(users, Sentence::COMMA),
    }
}

impl PeopleNotice {
    pub(super) fn presentation(&self) -> Presentation {
        match self {
            PeopleNotice::Nick(None, _) => plain(sentence!("others now see your login name")),
            PeopleNotice::Nick(Some(name), false) => plain(sentence!("others now see you as {name}")),
            PeopleNotice::Nick(Some(name), true) => plain(sentence!(
                "{name} looks like another user's name, so it is shown with an addition in brackets"
            )),
            PeopleNotice::Blocked(user, true) => {
                plain(sentence!("{user} is blocked: you see no messages or files from this person"))
                    .typing(english!("!unblock {user:#} ends that"))
            }
            PeopleNotice::Blocked(user, false) => plain(sentence!("{user} is no longer blocked")),
            PeopleNotice::Erased(Chat::User(user), ErasedOn::ThisComputer) => {
                plain(sentence!("you have deleted your conversation with {user}, who keeps what has arrived"))
            }
            PeopleNotice::Erased(Chat::Group(group), ErasedOn::ThisComputer) => plain(sentence!(
                "you have deleted your copy of the messages in {group}; other members keep those that they or their \
                 mailboxes have, and no longer get the others from you"
            )),
            PeopleNotice::Erased(Chat::User(user), ErasedOn::AnotherComputer) => {
                plain(sentence!("you have deleted your conversation with {user} on another computer; later messages stay"))
            }
            PeopleNotice::Erased(Chat::Group(group), ErasedOn::AnotherComputer) => {
                plain(sentence!("you have deleted the messages in {group} on another computer; later ones stay"))
            }
            PeopleNotice::TracesRemain(None) => warning(
                sentence!("traces of the deleted messages may remain on this computer, because Decury ends now; its next start removes them"),
            )
            .lasts(UntilDismissed),
            PeopleNotice::TracesRemain(Some(trouble)) => warning(sentence!(
                "traces of the deleted messages may remain on this computer: {trouble}; each start tries again to remove them"
            ))
            .lasts(UntilDismissed),
            PeopleNotice::Removed(group, user) => {
                plain(sentence!("{user} has been removed from {group}; earlier invitations no longer work"))
                    .lasts(Kept)
            }
            PeopleNotice::Expelled(group, _) => {
                plain(sentence!("you have been removed from {group}")).lasts(Kept)
            }
            PeopleNotice::NewKey(group, users) if users.is_empty() => {
                quiet(sentence!("the members of {group} are now only you")).lasts(Kept)
            }
            PeopleNotice::NewKey(group, users) => {
                quiet(sentence!("the members of {group} are now {others} and you", others = listed(users))).lasts(Kept)
            }
            PeopleNotice::Admin(group, user) => {
                plain(sentence!("{user} is an admin of {group}, and may remove members")).lasts(Kept)
            }
            PeopleNotice::Secured(group, users) if users.is_empty() => {
                plain(sentence!("{group} continues as your secret group; a private invitation goes to no one else"))
                    .lasts(Kept)
            }
            PeopleNotice::Secured(group, users) => plain(sentence!(
                "{group} continues as your secret group; a private invitation goes to {users}",
                users = listed(users)
            ))
            .lasts(Kept),
            PeopleNotice::Knock(group, user, name) => plain(sentence!("{name} wants to join {group}"))
                .typing(english!("answer with !admit {user:#} or !deny {user:#}"))
                .lasts(Standing),
            PeopleNotice::PageAddress(Some(ip)) => {
                plain(sentence!("phones now reach this computer at {ip}, and must scan a new code"))
                    .typing(english!("!visitors on or !link shows it"))
                    .lasts(UntilDismissed)
            }
            PeopleNotice::PageAddress(None) => {
                plain(sentence!("this computer has no network address for phones; probably it is in no network"))
                    .lasts(UntilDismissed)
            }
            PeopleNotice::Admitted(group, user, name) => quiet(sentence!("{who} is your visitor in {group}", who = at_door(*user, name.as_ref()))),
            PeopleNotice::Denied(group, user, name) => {
                quiet(sentence!("{who} has no access to {group} through you", who = at_door(*user, name.as_ref())))
            }
            PeopleNotice::Visitor { group, user, host } => plain(sentence!(
                "{user} is a visitor of {host} in {group}, in a browser"
            ))
            .lasts(InDetails),
            PeopleNotice::NotCarriedOver(group) => plain(sentence!(
                "this invitation may lead to other people, so they do not get what you wrote in {group} \
                 while you waited; send it again if it is for them"
            ))
            .lasts(Kept),
            PeopleNotice::LeftOut(group, user) => warning(sentence!(
                "{user} joined {group} unnoticed, and lacks its new key. Make sure that you know this \
                 person, who could be a removed one under another name"
            ))
            .typing(english!("then answer with !admit {user:#} or !deny {user:#}"))
            .lasts(Standing),
            PeopleNotice::LetIn(group, user) => {
                plain(sentence!("{user} is back in {group} as soon as a member reaches them"))
            }
            PeopleNotice::KeysFull(user) => plain(sentence!(
                "you know too many people for the key of {user} to be remembered, so another could take \
                 that name unnoticed"
            ))
            .typing(english!("!verify {user:#} keeps it")),
            PeopleNotice::RosterFull(group, user) => plain(sentence!(
                "{group} remembers {KEY_HOLDERS_MAX} users, and {user} has been away longest; after the next \
                 removal, {user} may need a new invitation"
            )),
            PeopleNotice::CharterFull(group) => plain(sentence!(
                "{group} has no room for all removals that its admins have made, so some do not count here"
            ))
            .typing(english!("its founder can renew it with !secret")),
        }
    }
}
