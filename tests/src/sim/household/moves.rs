//! The story of a user who moves to a new computer, and wipes the old one once the new one has said that the copying is over.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::identity::UserSecret;
use decury_engine::rig::NodeDisk;
use decury_model::{Chat, Copied};

use super::diary::Backup;
use super::folders::Folder;
use super::{HouseholdRun, Verdict, require};
use crate::sim::HostId;

const PROMISE: &str = "all is there or named";

impl HouseholdRun<'_> {
    pub(super) fn move_to(&mut self, laptop: HostId) -> Verdict {
        let desktop = self.setup.owner(laptop);
        let Some(friend) = self.syncing_people().into_iter().find(|host| *host != desktop) else {
            return Ok(());
        };
        self.meet(&self.members())?;
        let has_opened = self.rng.chance(1, 2);
        if has_opened {
            let photo = self.draw_photo(0);
            self.share_photo(friend, desktop, photo)?;
            self.open(desktop, photo);
            self.await_copy(desktop, Folder::Kept, photo, "files arrive")?;
        }
        let has_visitor = self.rng.chance(1, 2);
        if has_visitor {
            self.run_line(desktop, "!j tent --secret".to_owned());
            self.admit_visitor(desktop, "tent")?;
            self.run_line(desktop, format!("!w {}", self.setup.group));
        }
        self.meet(&[])?;
        self.night();

        self.pair(laptop, desktop);
        self.morning(&[desktop, laptop]);
        if self.rng.chance(1, 2) {
            self.world.run_for(self.rng.between(Duration::ZERO, Duration::from_secs(10)));
            self.world.kill(laptop);
            self.morning(&[laptop]);
        }
        let silence = || (PROMISE, format!("{laptop} does not say whether it has everything"));
        self.wait(|_, diary| diary.users[laptop.0].copied.as_ref().map(drop).ok_or_else(silence))?;
        let copied = self.diary.borrow().users[laptop.0].copied.clone().ok_or_else(silence)?;
        let mut lacking = self.lacking_conversations(desktop, laptop);
        lacking.extend(has_opened.then(|| "opened".to_owned()));
        lacking.extend(has_visitor.then(|| self.setup.name(self.setup.visitor()).to_string()));
        self.check_named(&copied, &lacking, [desktop, laptop])?;

        self.world.kill(desktop);
        self.diary.borrow_mut().users[desktop.0].joined = None;
        self.count("moves");
        self.night();
        Ok(())
    }

    /// Gives a computer an empty disk with the key of another one, as pairing does.
    fn pair(&mut self, new: HostId, old: HostId) {
        let mut disk = NodeDisk::new(self.setup.name(new), &UserSecret::from_bytes(&[201; 32]));
        if let Some(theirs) = &self.diary.borrow().users[old.0].disk {
            disk.pair(&theirs.restored().user);
        }
        self.replace_disk(new, Backup::empty(disk));
        self.folders.clear(new, Folder::Kept);
    }

    /// Returns the names of the conversations in which one computer has messages that another one lacks.
    fn lacking_conversations(&self, old: HostId, new: HostId) -> Vec<String> {
        let diary = self.diary.borrow();
        let messages = |host: HostId| {
            let disk = diary.users[host.0].disk.iter();
            let chats =
                disk.flat_map(|disk| disk.restored().highest.into_keys().map(move |chat| (disk, chat)));
            chats.flat_map(|(disk, chat)| disk.messages(chat).into_iter().map(move |line| (chat, line.id)))
        };
        let copied = BTreeSet::from_iter(messages(new).map(|(_, id)| id));
        // A handle may have a suffix that screens do not show.
        let stem = |chat| match chat {
            Chat::Group(group) => group.as_str().split('-').take(1).collect(),
            Chat::User(user) => user.unmarked().to_string(),
        };
        messages(old).filter(|(_, id)| !copied.contains(id)).map(|(chat, _)| stem(chat)).collect()
    }

    fn check_named(&self, copied: &Copied, lacking: &[String], computers: [HostId; 2]) -> Verdict {
        let named = copied.left_behind.as_deref().unwrap_or_default();
        let unnamed = lacking.iter().find(|word| !named.iter().any(|name| name.contains(*word)));
        require(unnamed.is_none(), PROMISE, || format!("{copied:?} says nothing of {unnamed:?}"))?;
        let [old, new] = computers.map(|host| self.folders.begun(host, Folder::Kept));
        let is_warning = copied.lacking_files > 0 || !named.is_empty();
        require(is_warning || old.is_subset(&new), PROMISE, || {
            format!("the files {:?} stay behind", &old - &new)
        })
    }
}
