//! Compares a session's screens with fresh ones, and with those after a restart, and reads in them. It works on copies,
//! so the run goes on undisturbed.

use std::fmt::Debug;
use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury_engine::rig::Rig;
use decury_engine::session::{FileFolders, SessionConfig};
use decury_model::messages::rows::{Key, Position, Receipt, Unread};
use decury_model::timeline::{Content, Item, Request, Scene, ScreenId, Transfer};
use decury_model::{Chat, FileState, Restored};

use super::{Ledger, Screen, Verdict};

/// The longest pause of the timeline.
const PAUSE: Duration = Duration::from_millis(500);
const STARTS_WITHIN: Duration = Duration::from_secs(2);
/// The number of refreshes within which screens come to rest.
const ROUNDS: usize = 10;

/// A copy of a node without a network.
#[derive(Clone)]
pub(super) struct Probe {
    pub(super) rig: Rig,
    pub(super) screens: Vec<Screen>,
    pub(super) folders: Option<FileFolders>,
    pub(super) now: Instant,
}

impl Probe {
    pub(super) fn check(mut self, config: &SessionConfig, ledger: &mut Ledger) -> Verdict {
        // A session that waits for its tracker must not start between the two readings.
        self.now += STARTS_WITHIN;
        let followed = self.settle()?;
        if self.rig.session.is_over() {
            return Ok(());
        }
        let whole = followed[0]
            .conversations
            .iter()
            .map(|it| Some(Position { chat: it.chat, around: None, reach: 300 }));
        let positions: Vec<_> = self.screens.iter().map(|screen| screen.position).chain(whole).collect();
        // Reading takes time, in which a deadline of the session may pass. So the open screens follow for as long.
        let mut twin = self.clone();
        let fresh = self.open(&positions)?;
        while twin.now < self.now {
            twin.refresh();
        }
        for (followed, fresh) in twin.scenes().iter().zip(&fresh) {
            same("screens follow", &followed.items, &fresh.items)?;
            same("screens follow", &followed.conversations, &fresh.conversations)?;
            same("screens follow", &[followed], &[fresh])?;
            ledger.note_compared(fresh);
        }
        // The next run would send the lines that wait, and so store more than this one has.
        let restored = Restored { unsent: Vec::new(), ..self.rig.store.restart() };
        let groups = Vec::from_iter(restored.groups.iter().map(|place| place.group));
        self.rig = Rig::start_from(config.clone(), self.rig.store, restored, self.now);
        if let Some(folders) = self.folders.take() {
            self.rig.session.set_file_folders(self.now, folders);
        }
        let restarted = self.open(&positions)?;
        for (before, after) in fresh.iter().zip(&restarted) {
            ledger.check(config.name, before)?;
            same("screens survive a restart", &stored_items(before), &stored_items(after))?;
            same("screens survive a restart", &unread(before, &groups), &unread(after, &groups))?;
        }
        let mut readable = restarted.iter().filter(|scene| open_unread(scene).count > 1);
        readable.next_back().map_or(Ok(()), |scene| self.read_out_of_order(scene))
    }

    /// Looks at all items of a scene but the first unread message, which must stay unread.
    fn read_out_of_order(&mut self, scene: &Scene) -> Verdict {
        let first = open_unread(scene).first;
        let others = scene.items.iter().map(|item| item.key).filter(|key| Some(*key) != first);
        let position = scene.window.map(|window| window.position);
        self.open(&[position])?;
        self.rig.session.handle_request(self.now, 0, Request::Look(Some(others.collect())));
        self.settle()?;
        let after = self.open(&[position])?;
        same("only what was shown is read", &[first], &[open_unread(&after[0]).first])
    }

    /// Closes all screens, so that the timeline forgets what it has read, and opens new ones.
    fn open(&mut self, positions: &[Option<Position>]) -> Result<Vec<Scene>, (&'static str, String)> {
        for (id, _) in (0..).zip(self.screens.drain(..)) {
            self.rig.session.handle_request(self.now, id, Request::Close);
        }
        for (id, &position) in (0..).zip(positions) {
            self.rig.session.handle_request(self.now, id, Request::Open(position));
            self.screens.push(Screen { scene: Scene::default(), position, next_at: Some(self.now) });
        }
        self.settle()
    }

    /// Lets store and screens work until nothing changes, and returns the scenes.
    fn settle(&mut self) -> Result<Vec<Scene>, (&'static str, String)> {
        for round in 0..ROUNDS {
            if !self.refresh() && round > 0 {
                return Ok(self.scenes());
            }
        }
        Err(("screens follow", "the screens never come to rest".to_owned()))
    }

    /// Returns the scenes without their unread markers.
    fn scenes(&self) -> Vec<Scene> {
        let mut scenes: Vec<Scene> = self.screens.iter().map(|screen| screen.scene.clone()).collect();
        for scene in &mut scenes {
            scene.items.retain(|item| item.key != Key::Unread);
        }
        scenes
    }

    /// Returns whether anything has happened.
    fn refresh(&mut self) -> bool {
        for (id, screen) in (0..).zip(&mut self.screens) {
            if screen.next_at.take().is_some() {
                self.rig.session.handle_request(self.now, id, Request::Next);
            }
        }
        // This request only tells the time. A timeout would make the node suspect its peers.
        self.now += PAUSE;
        self.rig.session.handle_request(self.now, ScreenId::MAX, Request::Close);
        let mut is_busy = self.rig.commit(self.now);
        while let Some((id, update)) = self.rig.session.poll_update() {
            let screen = &mut self.screens[id as usize];
            screen.scene.apply(update);
            screen.next_at = Some(self.now);
            is_busy = true;
        }
        is_busy
    }
}

/// Returns the stored items, without what only the running program knows: who still waits for a message, and how transfers go.
fn stored_items(scene: &Scene) -> Vec<Item> {
    let mut items: Vec<Item> = scene.items.iter().filter(|item| item.at.is_some()).cloned().collect();
    for item in &mut items {
        if let Content::Message(message) = &mut item.content {
            message.receipts.retain(|_, receipt| !matches!(receipt, Receipt::Sent | Receipt::Held));
            if let Some(file) = &mut message.file {
                file.transfers.retain(|transfer| transfer.by.is_none());
                file.transfers.iter_mut().for_each(forget_progress);
            }
        }
    }
    items
}

fn forget_progress(transfer: &mut Transfer) {
    if transfer.state != FileState::Complete {
        *transfer = Transfer {
            done: 0,
            bytes_per_s: None,
            waits_for: None,
            follows: None,
            why: None,
            ..transfer.clone()
        };
    }
}

/// Returns the unread messages in private and in these groups. Others are listed only until the node has left them.
fn unread(scene: &Scene, groups: &[GroupName]) -> Vec<(Chat, Unread)> {
    let lasting =
        scene.conversations.iter().filter(|it| it.chat.group().is_none_or(|group| groups.contains(&group)));
    lasting.filter(|it| it.unread.count > 0).map(|it| (it.chat, it.unread)).collect()
}

/// Returns what is unread in the open conversation.
fn open_unread(scene: &Scene) -> Unread {
    let chat = scene.window.map(|window| window.position.chat);
    let open = scene.conversations.iter().find(|it| Some(it.chat) == chat);
    open.map(|it| it.unread).unwrap_or_default()
}

fn same<T: PartialEq + Debug>(promise: &'static str, old: &[T], new: &[T]) -> Verdict {
    match (0..old.len().max(new.len())).find(|&index| old.get(index) != new.get(index)) {
        Some(index) => {
            Err((promise, format!("a screen has {:?}, but a new one {:?}", old.get(index), new.get(index))))
        }
        None => Ok(()),
    }
}
