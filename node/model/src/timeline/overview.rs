//! What a screen shows around the open conversation.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use decury::base::id::UserName;
use decury::order::Order;
use serde::Serialize;

use super::GroupInvitation;
use crate::base::as_text;
use crate::messages::rows::Key;
use crate::messages::rows::{Quote, Unread};
use crate::{Alerts, Chat, NoticeChoice, Severity, Title};

/// A conversation in the list.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Conversation {
    /// The group, or the other user.
    pub chat: Chat,
    /// What the user has not read.
    pub unread: Unread,
    /// Its last message.
    pub latest: Option<Quote>,
    /// When that was written, in microseconds since 1970.
    pub latest_at: Option<u64>,
    /// A group's pinned message.
    pub pinned: Option<Quote>,
    /// The messages that notify the user.
    pub alerts: Alerts,
    /// Whether the user has silenced this one, so that its messages count in no sum.
    pub is_muted: bool,
    /// The state of a group.
    pub group: Option<Group>,
    /// What to call a group, also a former one, unless its handle will do.
    pub title: Option<String>,
    /// The present conversation with this person, if this one is from before a new key was accepted.
    pub continues_in: Option<Chat>,
    /// The invitations that the user has neither read nor accepted, each with its message.
    pub invitations: Vec<(Key, GroupInvitation)>,
}

/// Returns the list of every screen: the conversation with the latest message first, and the empty ones last.
pub fn by_time<'a>(conversations: impl IntoIterator<Item = &'a Conversation>) -> Vec<Chat> {
    let mut times = BTreeMap::<Chat, Option<u64>>::new();
    for conversation in conversations {
        // A person has one entry, also for the messages from before a new key.
        let time = times.entry(conversation.continues_in.unwrap_or(conversation.chat)).or_default();
        *time = conversation.latest_at.max(*time);
    }
    let mut chats = Vec::from_iter(times.keys().copied());
    chats.sort_by_key(|chat| Reverse(times[chat]));
    chats
}

/// A group of the user.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Group {
    /// The user's part in it.
    pub membership: Membership,
    #[cfg_attr(test, ts(type = "string | null"))]
    pub title: Option<Title>,
    /// Its order, once the user is in it.
    #[serde(serialize_with = "as_text::serialize")]
    #[cfg_attr(test, ts(type = "string"))]
    pub order: Order,
    /// Whether it needs an invitation.
    pub is_secret: bool,
    /// Who decides about its members, if it has a known founder.
    pub roles: Option<Roles>,
    /// Those who are here, by rank, the user included.
    #[cfg_attr(test, ts(type = "string[]"))]
    pub members: Vec<UserName>,
    /// Those who are cut off.
    #[cfg_attr(test, ts(type = "string[]"))]
    pub absent: Vec<UserName>,
    /// All members who are not here, each with the time when it last was, in microseconds since 1970.
    #[cfg_attr(test, ts(type = "[string, number][]"))]
    pub away: Vec<(UserName, u64)>,
    /// What to write after an `@` for each member whose name alone would also mention another one.
    #[cfg_attr(test, ts(type = "Record<string, string>"))]
    pub mentions: BTreeMap<UserName, String>,
    /// Whether ten members are connected without the user. Some of those who are `away` are among them.
    pub waits_for_room: bool,
    /// What a list of the members says about the limit, once the group has reached it.
    pub room: Option<String>,
    /// The first runs of messages that have waited for their turn for a while, each with its author and in words.
    #[cfg_attr(test, ts(type = "[string, string][]"))]
    pub held: Vec<(UserName, String)>,
}

/// The admins of a secret group, and what the user may do there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Roles {
    /// The members who may remove others, the founder included.
    #[cfg_attr(test, ts(type = "string[]"))]
    pub admins: Vec<UserName>,
    /// Those whom the user may remove.
    #[cfg_attr(test, ts(type = "string[]"))]
    pub removable: Vec<UserName>,
    /// Those whom the user may make admins.
    #[cfg_attr(test, ts(type = "string[]"))]
    pub appointable: Vec<UserName>,
}

/// The user's part in a group.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Membership {
    /// The node is on its way in.
    #[default]
    Joining,
    /// No member has answered the user's invitation yet.
    Invited,
    /// The user is in it.
    Member,
    /// The user has been removed since the start.
    Removed,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Person {
    /// The login name.
    #[cfg_attr(test, ts(type = "string"))]
    pub user: UserName,
    /// The name to show. No two users have the same one.
    pub name: String,
    /// Whether the user is in reach, if the node lists that.
    pub is_nearby: bool,
    /// Whether the user is blocked.
    pub is_blocked: bool,
    /// Whether codes were compared.
    pub is_verified: bool,
    /// Why a private message to the user waits, if being out of reach is not the reason.
    pub why_waiting: Option<String>,
    /// Whether this is a visitor who is in none of the user's groups any more, and so gets no messages.
    pub is_former_visitor: bool,
    /// A choice for each known person whose new key this user may be.
    pub could_be: Vec<NoticeChoice>,
    /// The host of a visitor.
    #[cfg_attr(test, ts(type = "string | null"))]
    pub host: Option<UserName>,
    /// How another member of a group is reached.
    pub route: Option<Route>,
    /// The round trip in microseconds, with two significant digits.
    pub rtt_us: Option<u64>,
}

/// The way to a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(tag = "kind", content = "value", rename_all = "snake_case")]
pub enum Route {
    /// Without a relay.
    Direct,
    /// Through this user.
    Via(#[cfg_attr(test, ts(type = "string"))] UserName),
    /// Through the tracker.
    Tracker,
    /// There is none, maybe for a known reason.
    Lost(Option<String>),
}

/// An open group in reach that the user is not in.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct NearbyGroup {
    pub chat: Chat,
    /// The number of its members.
    pub members: usize,
    /// What to call it, unless its handle will do. Only members know its real title.
    pub title: Option<String>,
}

/// A notice about a state that lasts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Standing {
    /// Unique in this run.
    pub number: u64,
    /// The kind, as in json mode.
    pub kind: &'static str,
    /// The notice in words.
    pub text: String,
    /// How serious it is.
    pub severity: Severity,
    pub chat: Option<Chat>,
    /// The user concerned.
    #[cfg_attr(test, ts(type = "string | null"))]
    pub user: Option<UserName>,
    /// For a person who asks to join: the name that they have typed.
    pub knock: Option<String>,
    /// The new keys that the user can trust, each as its name for `!trust` and the code to compare.
    #[cfg_attr(test, ts(type = "[string, string][]"))]
    pub codes: Vec<(UserName, String)>,
    /// What the user can do about it.
    pub choices: Vec<NoticeChoice>,
    /// The notice for a person at the page, who types no commands.
    pub page_text: String,
}
