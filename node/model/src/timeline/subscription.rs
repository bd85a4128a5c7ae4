//! What a screen and the timeline say to each other.

use serde::{Deserialize, Serialize};

use super::diff::{self, Diff};
use super::item::Item;
use super::overview::{Conversation, NearbyGroup, Person, Standing};
use crate::messages::preview::Preview;
use crate::messages::rows::{Key, Position};
use crate::records::files::FileRoom;
use crate::{Alerts, Chat, Language};

/// The number of a screen: 0 for the terminal, or that of a page or a local client.
pub type ScreenId = u64;

/// A request of a screen. The first one subscribes it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
#[serde(rename_all = "snake_case")]
pub enum Request {
    /// Shows another part of a conversation, or none.
    Open(Option<Position>),
    /// The screen has applied all updates, and wants one more. So a slow screen gets fewer.
    Next,
    /// The user sees the end of the open conversation, or no longer. All its messages count as read meanwhile.
    /// Opening another conversation ends this.
    Watch(bool),
    /// The user sees these items of the open conversation, which count as read, or has looked away.
    /// Opening another conversation ends this.
    Look(Option<Vec<Key>>),
    /// All messages of the open conversation count as read.
    ReadAll,
    /// The next update brings the previews of these messages, as far as the open window has or quotes them.
    Previews(Vec<Key>),
    /// The screen's words are in this language. A page names it in the address of its socket.
    #[serde(skip)]
    Language(Language),
    /// The screen is gone.
    Close,
}

/// What the items are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Window {
    /// The request that they answer.
    pub position: Position,
    /// Whether nothing is stored before them.
    pub has_start: bool,
    /// Whether nothing follows them.
    pub has_end: bool,
}

/// All that a screen shows.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Scene {
    /// The user's groups, and then the private conversations that have begun, each by name.
    pub conversations: Vec<Conversation>,
    /// The groups that the user is no longer in, if they have messages, and conversations that continue under another name.
    pub former: Vec<Conversation>,
    /// The order in which screens list both.
    pub listed: Vec<Chat>,
    /// The messages that notify the user in a conversation without a choice of its own.
    pub alerts: Alerts,
    /// The room that files take in the data directory.
    pub file_room: FileRoom,
    /// The names of the user's last few files that no other computer is known to have, the latest first.
    pub only_here: Vec<String>,
    /// The user, and all who are members, nearby, blocked, correspondents or authors of the items, by login name.
    pub people: Vec<Person>,
    /// The open groups nearby.
    pub nearby: Vec<NearbyGroup>,
    /// The notices about states that last, the oldest first.
    pub notices: Vec<Standing>,
    /// The open window.
    pub window: Option<Window>,
    /// Its items, the oldest first.
    pub items: Vec<Item>,
}

/// The changes of a [`Scene`]. The first update applies to an empty one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS))]
pub struct Update {
    conversations: Vec<Diff<Conversation>>,
    former: Vec<Diff<Conversation>>,
    listed: Vec<Diff<Chat>>,
    alerts: Alerts,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    file_room: Option<FileRoom>,
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(optional))]
    only_here: Option<Vec<String>>,
    people: Vec<Diff<Person>>,
    nearby: Vec<Diff<NearbyGroup>>,
    notices: Vec<Diff<Standing>>,
    window: Option<Window>,
    items: Vec<Diff<Item>>,
    /// The previews that the screen has asked for, as JPEG in base64url.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(test, ts(as = "Option<Vec<(Key, String)>>", optional))]
    pub(super) previews: Option<Vec<(Key, Preview)>>,
}

impl Scene {
    /// Returns the update that leads to another scene.
    pub fn diff(&self, new: &Scene) -> Update {
        Update {
            conversations: diff::between(&self.conversations, &new.conversations, |it| it.chat),
            former: diff::between(&self.former, &new.former, |it| it.chat),
            listed: diff::between(&self.listed, &new.listed, |chat| *chat),
            alerts: new.alerts,
            file_room: (new.file_room != self.file_room).then_some(new.file_room),
            only_here: (new.only_here != self.only_here).then(|| new.only_here.clone()),
            people: diff::between(&self.people, &new.people, |it| it.user),
            nearby: diff::between(&self.nearby, &new.nearby, |it| it.chat),
            notices: diff::between(&self.notices, &new.notices, |it| it.number),
            window: new.window,
            items: diff::between(&self.items, &new.items, |it| it.key),
            previews: None,
        }
    }

    /// Returns the preview of a message that is among the items, or that one of them quotes.
    pub(super) fn preview(&self, key: Key) -> Option<Preview> {
        self.items.iter().find_map(|item| {
            let message = item.message()?;
            let own = message.file.as_ref().filter(|_| item.key == key).map(|file| &file.preview);
            let quoted = message.quote.as_ref().filter(|quote| quote.key == key).map(|quote| &quote.preview);
            own.or(quoted)?.clone()
        })
    }

    /// Applies the next update.
    pub fn apply(&mut self, update: Update) {
        diff::apply(&mut self.conversations, update.conversations);
        diff::apply(&mut self.former, update.former);
        diff::apply(&mut self.listed, update.listed);
        self.alerts = update.alerts;
        self.file_room = update.file_room.unwrap_or(self.file_room);
        if let Some(only_here) = update.only_here {
            self.only_here = only_here;
        }
        diff::apply(&mut self.people, update.people);
        diff::apply(&mut self.nearby, update.nearby);
        diff::apply(&mut self.notices, update.notices);
        self.window = update.window;
        diff::apply(&mut self.items, update.items);
    }
}
