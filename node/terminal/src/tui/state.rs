//! The timeline's scene, and what the screen looks up in it.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury_model::messages::rows::{Quote, UNREAD_MAX, Unread};
use decury_model::timeline::{Conversation, Group, Membership, Person, Scene, Standing};
use decury_model::{Chat, Naming, ScreenNames};
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};

use super::viewport::Viewport;
use crate::model::Model;

#[derive(Debug)]
pub(super) struct State {
    pub(super) scene: Scene,
    /// What typed commands and the words for their answers need.
    pub(super) model: Model,
    pub(super) open: Option<Chat>,
    /// Whether the user has asked to enter the open conversation, which the scene may not list yet.
    pub(super) is_joining: bool,
    pub(super) viewport: Viewport,
    /// The groups whose link for visitors works.
    pub(super) join_links: BTreeSet<GroupName>,
    pub(super) zone: TimeZone,
    /// The time in microseconds since 1970.
    pub(super) now: u64,
}

impl Naming for State {
    fn person(&self, user: UserName) -> String {
        self.name(user)
    }

    fn group(&self, group: GroupName) -> String {
        match self.title(Chat::Group(group)) {
            Some(_) => self.label(Chat::Group(group)),
            None => ScreenNames::default().group(group),
        }
    }
}

impl State {
    pub(super) fn conversation(&self, chat: Chat) -> Option<&Conversation> {
        self.scene.conversations.iter().find(|it| it.chat == chat)
    }

    pub(super) fn unread(&self, chat: Chat) -> Unread {
        self.conversation(chat).map(|it| it.unread).unwrap_or_default()
    }

    /// Returns the open conversation if it is a group.
    pub(super) fn group(&self) -> Option<&Group> {
        self.conversation(self.open?)?.group.as_ref()
    }

    /// Returns the open conversation if it is a group that this node is in.
    pub(super) fn joined_group(&self) -> Option<(GroupName, &Group)> {
        let Some(Chat::Group(name)) = self.open else { return None };
        let group = self.group()?;
        matches!(group.membership, Membership::Member | Membership::Invited).then_some((name, group))
    }

    /// Returns the open conversation's pinned message.
    pub(super) fn pinned(&self) -> Option<&Quote> {
        self.conversation(self.open?)?.pinned.as_ref()
    }

    pub(super) fn person(&self, user: UserName) -> Option<&Person> {
        self.scene.people.iter().find(|person| person.user == user)
    }

    /// Returns the people in reach who are in none of the user's groups.
    pub(super) fn strangers_nearby(&self) -> Vec<UserName> {
        let nearby =
            self.scene.people.iter().filter(|it| it.is_nearby && it.route.is_none() && !it.is_blocked);
        nearby.map(|it| it.user).filter(|user| self.model.me() != Some(*user)).collect()
    }

    pub(super) fn is_blocked(&self, user: UserName) -> bool {
        self.person(user).is_some_and(|person| person.is_blocked)
    }

    /// Returns a user's name. An answer may be about a user who is not in the scene.
    pub(super) fn name(&self, user: UserName) -> String {
        self.person(user).map_or_else(|| self.model.short_name(user), |person| person.name.clone())
    }

    /// Names a conversation. A title keeps the `#`, so that no group can pass for a person.
    pub(super) fn label(&self, chat: Chat) -> String {
        match chat {
            Chat::Group(group) => {
                format!("#{}", self.title(chat).unwrap_or(group.as_str()).trim_start_matches('#'))
            }
            Chat::User(user) => self.name(user),
        }
    }

    fn title(&self, chat: Chat) -> Option<&str> {
        match self.all_conversations().find(|it| it.chat == chat) {
            Some(conversation) => conversation.title.as_deref(),
            None => self.scene.nearby.iter().find(|it| it.chat == chat)?.title.as_deref(),
        }
    }

    /// Returns the present conversations and the former ones.
    pub(super) fn all_conversations(&self) -> impl Iterator<Item = &Conversation> {
        self.scene.conversations.iter().chain(&self.scene.former)
    }

    /// Whether a conversation is an earlier part of another one with the same person.
    pub(super) fn is_continued(&self, chat: Chat) -> bool {
        self.all_conversations().any(|it| it.chat == chat && it.continues_in.is_some())
    }

    /// Returns the notices about people in a browser who wait for an answer, each with the name that they have typed.
    pub(super) fn knocks(&self) -> impl Iterator<Item = (&Standing, &str)> {
        self.scene.notices.iter().filter_map(|notice| Some((notice, notice.knock.as_deref()?)))
    }

    /// Converts microseconds since 1970. An author's clock may show anything.
    pub(super) fn local(&self, at: u64) -> Zoned {
        let time = i64::try_from(at).ok().and_then(|micros| Timestamp::from_microsecond(micros).ok());
        time.unwrap_or_default().to_zoned(self.zone.clone())
    }

    /// Returns the time of day, or the date if that was not today.
    pub(super) fn since(&self, at: u64) -> String {
        let then = self.local(at);
        then.strftime(if then.date() == self.local(self.now).date() { "%H:%M" } else { "%-d %b" }).to_string()
    }
}

/// Returns the members of a group who are not here.
pub(super) fn away(group: &Group) -> BTreeSet<UserName> {
    group.away.iter().map(|(user, _)| *user).chain(group.absent.iter().copied()).collect()
}

/// Formats a number of unread messages.
pub(super) fn counted(unread: usize) -> String {
    if unread < UNREAD_MAX { unread.to_string() } else { format!("{}+", UNREAD_MAX - 1) }
}
