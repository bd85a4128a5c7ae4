//! People who send and download files, and what must hold for those.

use std::time::Duration;

use decury_model::{Chat, FileReport, FileState};

use super::diary::Diary;
use super::folders::Folder;
use super::texts::{marker, number_in, serial};
use super::{HouseholdRun, Verdict, require};
use crate::sim::HostId;

/// Returns the files that a computer has stored as known, each with its number in the run.
pub(super) fn known(diary: &Diary, host: HostId) -> Vec<(u64, FileReport)> {
    let files = diary.users[host.0].disk.iter().flat_map(|disk| disk.restored().files);
    files.filter_map(|file| Some((number_in(&file.offer.name)?, file))).collect()
}

impl HouseholdRun<'_> {
    /// Returns the line that sends a new file, whose number is then the latest.
    pub(super) fn file_line(&mut self, host: HostId, chat: Chat) -> String {
        self.serial += 1;
        let path = self.folders.take_photo(host, self.serial);
        self.count("files");
        match chat {
            Chat::Group(group) => format!("!send {group} {}", path.display()),
            Chat::User(user) => {
                let reader = self.setup.hosts().find(|other| self.setup.name(*other) == user);
                let audience = reader.into_iter().chain([self.setup.owner(host)]).collect();
                self.diary.borrow_mut().audiences.insert(self.serial, audience);
                format!("!send {user} {}", path.display())
            }
        }
    }

    /// Returns the line that downloads the latest file on offer which fits.
    pub(super) fn download_line(&self, host: HostId, fits: impl Fn(u64) -> bool) -> Option<String> {
        let mut files = known(&self.diary.borrow(), host).into_iter();
        let (_, file) = files.rfind(|(serial, file)| file.is_elsewhere() && fits(*serial))?;
        Some(format!("!accept {} {}", file.number, self.folders.get(host, Folder::Downloads).display()))
    }

    fn send_file(&mut self, host: HostId, chat: Chat) -> u64 {
        let line = self.file_line(host, chat);
        self.type_line(host, line);
        self.serial
    }

    /// Waits for an offer, and downloads its file. The program may crash on the way.
    pub(super) fn download(&mut self, host: HostId, serial: u64) -> Verdict {
        let line = |run: &Self| {
            let missing = || ("files arrive", format!("{host} is not offered {}", marker(serial)));
            run.download_line(host, |it| it == serial).ok_or_else(missing)
        };
        self.wait(|run, _| line(run).map(drop))?;
        self.type_line(host, line(self)?);
        if self.rng.chance(1, 2) {
            let is_accepted = |(it, file): &(u64, FileReport)| *it == serial && !file.is_elsewhere();
            let diary = self.diary.clone();
            self.world
                .run_until(Duration::from_secs(5), |_| known(&diary.borrow(), host).iter().any(is_accepted));
            self.world.kill(host);
            self.world.start(host);
            self.count("interrupted downloads");
        }
        self.wait(|run, _| run.has_copy(host, Folder::Downloads, serial, "files arrive"))
    }

    /// A photo reaches a member through a third one. Its sender then sends another one in private, and deletes the first.
    pub(super) fn photos(&mut self) -> Verdict {
        let Some([writer, carrier, reader]) = self.cast() else { return Ok(()) };
        self.meet(&[writer, carrier, reader])?;
        self.night();
        self.meet(&[writer, carrier])?;
        let photo = self.send_file(writer, Chat::Group(self.setup.group));
        self.wait(|run, _| run.has_copy(carrier, Folder::Cache, photo, "files arrive"))?;
        self.world.run_for(Duration::from_secs(1));
        self.night();

        self.morning(&[carrier, reader]);
        self.download(reader, photo)?;
        self.meet(&[writer])?;
        let private = self.send_file(writer, Chat::User(self.setup.name(reader)));
        self.download(reader, private)?;
        self.night();

        self.meet(&[writer])?;
        if let Some(id) = self.id_of(writer, Chat::Group(self.setup.group), photo) {
            self.run_line(writer, format!("!unsend {id}"));
        }
        self.meet(&[carrier])?;
        require(!self.folders.begun(carrier, Folder::Cache).contains(&photo), "withdrawal", || {
            format!("{carrier} still keeps {}", marker(photo))
        })?;
        self.count("photos through a third member");
        self.night();
        Ok(())
    }

    /// Checks the files of all computers, once these members are in step.
    pub(super) fn check_files(&self, diary: &Diary, members: &[HostId]) -> Verdict {
        if !self.setup.has_files {
            return Ok(());
        }
        for host in self.setup.all_hosts() {
            self.has_only_offered_files(diary, host)?;
        }
        let on_offer = members.iter().flat_map(|&host| {
            let is_its_own =
                move |file: &FileReport| file.is_sent_by(self.setup.name(host)) && file.is_there();
            known(diary, host).into_iter().filter(move |(_, file)| is_its_own(file))
        });
        let on_offer = Vec::from_iter(on_offer.map(|(serial, _)| serial));
        for &host in members {
            self.keeps_no_deleted_file(diary, host)?;
            self.keeps_own_files(diary, host)?;
            for (serial, file) in known(diary, host).into_iter().filter(|(it, _)| on_offer.contains(it)) {
                require(
                    !matches!(file.state, FileState::Running | FileState::Failed),
                    "files arrive",
                    || format!("{host} does not get {} from its sender: {file:?}", marker(serial)),
                )?;
            }
        }
        Ok(())
    }

    /// Checks that a file goes only where its message has gone. The diary checks who gets that.
    fn has_only_offered_files(&self, diary: &Diary, host: HostId) -> Verdict {
        for folder in [Folder::Cache, Folder::Downloads] {
            for serial in self.folders.begun(host, folder) {
                require(diary.users[host.0].texts.contains(&serial), "audience", || {
                    format!("{host} has {} in {folder:?} without its message", marker(serial))
                })?;
            }
        }
        Ok(())
    }

    /// Checks that a computer has each file that its user has sent there, as long as it has the message.
    ///
    /// Promised: "Your messages and your own files stay until someone deletes them."
    fn keeps_own_files(&self, diary: &Diary, host: HostId) -> Verdict {
        let Some(disk) = &diary.users[host.0].disk else { return Ok(()) };
        let private = self.setup.hosts().map(|other| Chat::User(self.setup.name(other)));
        for chat in private.chain([Chat::Group(self.setup.group)]) {
            for line in disk.messages(chat).into_iter().filter(|line| line.text.offer().is_some()) {
                let Some(photo) = serial(&line.text) else { continue };
                // An older store can have a message that was deleted since.
                let is_deleted = diary.deleted.contains(&photo)
                    || diary.deletions.may_take(&self.setup, host, chat, line.id);
                if diary.writers.get(&photo) == Some(&host) && !is_deleted {
                    self.has_copy(host, Folder::Kept, photo, "own files stay")?;
                }
            }
        }
        Ok(())
    }

    fn keeps_no_deleted_file(&self, diary: &Diary, host: HostId) -> Verdict {
        let Some(disk) = &diary.users[host.0].disk else { return Ok(()) };
        let mut cached = &self.folders.begun(host, Folder::Cache) | &self.folders.begun(host, Folder::Kept);
        let lines = disk.messages(Chat::Group(self.setup.group));
        // Another message may have the same bytes.
        for line in lines.iter().filter(|line| !line.text.is_withdrawn()) {
            cached.retain(|serial| diary.files.get(&line.id) != Some(serial));
        }
        for line in lines {
            let kept = diary.files.get(&line.id).filter(|serial| cached.contains(serial));
            require(kept.is_none() || !line.text.is_withdrawn(), "withdrawal", || {
                format!("{host} still keeps the file of {}", line.id)
            })?;
        }
        Ok(())
    }
}
