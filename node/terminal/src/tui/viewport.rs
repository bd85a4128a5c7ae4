//! The user's place in the open conversation, and the window of the timeline that it needs.

use decury::base::id::MessageId;
use decury_model::Chat;
use decury_model::messages::rows::{Key, Position};
use decury_model::timeline::{Item, Message, Scene, Window};

/// The items to ask for on each side of the user's place, and how few make the screen ask again.
const REACH: usize = 200;
const MARGIN: usize = 120;

/// The lowest row on the screen: the last of so many `rows` of an item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Anchor {
    pub(super) key: Key,
    pub(super) rows: usize,
}

/// How far the screen has come on its way to the first unread message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Opening {
    /// The scene does not know the conversation yet.
    #[default]
    Unknown,
    /// The window around this message has not come yet.
    Fetching(Key),
    /// The user is in control.
    Over,
}

#[derive(Debug, Default)]
pub(super) struct Viewport {
    pub(super) opening: Opening,
    /// The items of the last scene that had the wanted window. In a flood, any other one would lack the user's place.
    pub(super) items: Vec<Item>,
    pub(super) window: Option<Window>,
    /// The middle of the wanted window.
    around: Option<Key>,
    /// The user's place. Without one, the screen follows what comes.
    pub(super) anchor: Option<Anchor>,
    pub(super) chosen: Option<MessageId>,
}

impl Viewport {
    pub(super) fn index(&self, key: Key) -> Option<usize> {
        self.items.iter().rposition(|item| item.key == key)
    }

    pub(super) fn message(&self, id: MessageId) -> Option<&Message> {
        self.items[self.index(Key::Message(id))?].message()
    }

    /// Returns the number of items up to the user's place.
    pub(super) fn place(&self) -> usize {
        self.anchor.and_then(|anchor| self.index(anchor.key)).map_or(self.items.len(), |index| index + 1)
    }

    pub(super) fn has_end(&self) -> bool {
        self.window.is_some_and(|window| window.has_end)
    }

    /// Goes to the end, and follows what comes.
    pub(super) fn follow(&mut self) {
        self.opening = Opening::Over;
        self.anchor = None;
        self.chosen = None;
    }

    /// Asks for the window around the first unread message.
    pub(super) fn fetch_unread(&mut self, key: Key) {
        self.opening = Opening::Fetching(key);
        self.chosen = None;
        self.anchor = Some(Anchor { key, rows: usize::MAX });
        self.around = Some(key);
    }

    /// Goes to a message anywhere in the history, and chooses it.
    pub(super) fn jump(&mut self, id: MessageId) {
        self.opening = Opening::Over;
        self.chosen = Some(id);
        self.anchor = Some(Anchor { key: Key::Message(id), rows: usize::MAX });
        self.around = Some(Key::Message(id));
    }

    /// Returns the window to ask for. It moves on only after the last one has come, so that scrolling cannot starve it.
    pub(super) fn wanted(&mut self, chat: Chat) -> Position {
        if self.anchor.is_none() {
            self.around = None;
        } else if self.opening == Opening::Over
            && let Some(window) = self.window.filter(|window| window.position.around == self.around)
        {
            let (above, below) = self.items.split_at(self.place());
            let is_near_edge =
                (above.len() < MARGIN && !window.has_start) || (below.len() < MARGIN && !window.has_end);
            if is_near_edge || self.around.is_none() {
                // A system line may be replaced, and its window would then jump to the end.
                let message = above.iter().rev().take(REACH - MARGIN).find_map(id_of).map(Key::Message);
                self.around = message.or(above.iter().rfind(|item| item.at.is_some()).map(|item| item.key));
            }
        }
        Position { chat, around: self.around, reach: REACH }
    }

    /// Takes the items of a scene. If the one at the user's place is gone, the one above it stands in.
    pub(super) fn adopt(&mut self, scene: &Scene) {
        let stays = |key| scene.items.iter().any(|item| item.key == key);
        if self.anchor.is_some_and(|anchor| !stays(anchor.key)) {
            let above = self.items[..self.place()].iter().rfind(|it| it.at.is_some() && stays(it.key));
            self.anchor = above.map(|item| Anchor { key: item.key, rows: usize::MAX });
        }
        self.chosen.take_if(|id| !stays(Key::Message(*id)));
        self.items.clone_from(&scene.items);
        self.window = scene.window;
    }
}

/// Returns the id of a stored message. No other item can be chosen.
pub(super) fn id_of(item: &Item) -> Option<MessageId> {
    let Key::Message(id) = item.key else { return None };
    (item.at.is_some() && item.message().is_some()).then_some(id)
}
