//! Stories in which a computer crashes, gets an older store, runs out of room, or spoils a copy. Nothing may go in any of them.
//!
//! Promised: "Your messages and your own files stay until someone deletes them."

use std::time::Duration;

use decury_model::Chat;

use super::files::known;
use super::folders::Folder;
use super::texts::marker;
use super::{HouseholdRun, Verdict, require};
use crate::sim::HostId;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::program::UserCommand;

/// More steps than a program takes from a typed line until its message is saved.
const STEPS_MAX: u64 = 16;

impl HouseholdRun<'_> {
    pub(super) fn mishap(&mut self) -> Verdict {
        let Some(cast) = self.cast() else { return Ok(()) };
        self.meet(&cast)?;
        self.night();
        match self.rng.below(6) {
            0 | 1 => self.crash_while_sending(cast)?,
            2 => self.crash_alone(cast[0])?,
            3 => self.older_store(cast)?,
            4 => self.full_disk(cast)?,
            _ => self.spoiled_copy(cast)?,
        }
        self.night();
        Ok(())
    }

    /// Kills a program after some steps, or after a time in which its datagrams may leave.
    fn kill_soon(&mut self, host: HostId) {
        if self.rng.chance(1, 2) {
            self.diary.borrow_mut().users[host.0].steps_left = Some(1 + self.rng.below(STEPS_MAX));
            self.world.run_until(Duration::from_secs(1), |world| !world.is_up(host));
        } else {
            self.world.run_for(self.rng.between(Duration::ZERO, 2 * COMMIT_WITHIN));
        }
        self.world.kill(host);
        self.diary.borrow_mut().users[host.0].steps_left = None;
    }

    /// Sends the photo with this number to the group, from a page or from a path.
    pub(super) fn send_photo(&mut self, host: HostId, photo: u64) {
        self.uploads += 1;
        let path = match self.rng.chance(1, 2) {
            true => self.folders.upload(host, photo, self.uploads),
            false => self.folders.take_photo(host, photo),
        };
        self.type_line(host, format!("!send {} {}", self.setup.group, path.display()));
    }

    fn send_new_photo(&mut self, host: HostId) -> u64 {
        self.serial += 1;
        self.send_photo(host, self.serial);
        self.serial
    }

    /// Sends a photo, and waits until the reader has its message and has fetched it unasked.
    pub(super) fn share_photo(&mut self, writer: HostId, reader: HostId, photo: u64) -> Verdict {
        self.send_photo(writer, photo);
        self.await_copy(reader, Folder::Cache, photo, "files arrive")?;
        self.world.run_for(Duration::from_secs(1));
        Ok(())
    }

    pub(super) fn await_copy(
        &mut self,
        host: HostId,
        folder: Folder,
        photo: u64,
        promise: &'static str,
    ) -> Verdict {
        self.wait(|run, _| run.has_copy(host, folder, photo, promise))
    }

    pub(super) fn has_copy(
        &self,
        host: HostId,
        folder: Folder,
        photo: u64,
        promise: &'static str,
    ) -> Verdict {
        let has_it = self.folders.has(host, folder, photo);
        require(has_it, promise, || format!("{host} lacks {} in {folder:?}", marker(photo)))
    }

    /// Does what a click on a photo does.
    pub(super) fn open(&mut self, host: HostId, photo: u64) {
        let offer = known(&self.diary.borrow(), host).into_iter().rfind(|(serial, _)| *serial == photo);
        if let Some((_, file)) = offer {
            self.world.command(host, UserCommand::OpenFile { number: file.number });
        }
    }

    /// The check of the last meeting asks for the photo, if its message has survived anywhere.
    fn crash_while_sending(&mut self, [writer, witness, _]: [HostId; 3]) -> Verdict {
        self.meet(&[writer, witness])?;
        self.send_new_photo(writer);
        self.kill_soon(writer);
        self.folders.clear(writer, Folder::Photos);
        self.count("crashes while sending");
        self.meet(&[writer])
    }

    fn crash_alone(&mut self, writer: HostId) -> Verdict {
        self.morning_of(&[writer]);
        self.world.run_for(Duration::from_secs(30));
        let before = self.diary.borrow().written.clone();
        for _ in 0..4 {
            self.write(writer, "", "");
        }
        self.kill_soon(writer);
        self.count("crashes alone");
        let diary = self.diary.borrow();
        let Some(disk) = &diary.users[writer.0].disk else { return Ok(()) };
        let mut sent = diary.written.keys().filter(|id| !before.contains_key(id));
        let lost = sent.find(|id| !disk.has(Chat::Group(self.setup.group), **id));
        require(lost.is_none(), "sent messages stay", || {
            format!("{writer} has lost {lost:?}, which no one else had")
        })
    }

    fn older_store(&mut self, [writer, witness, reader]: [HostId; 3]) -> Verdict {
        self.meet(&[writer, witness])?;
        let Some(older) = self.diary.borrow().users[writer.0].back_up() else { return Ok(()) };
        let photo = self.send_new_photo(writer);
        self.await_copy(witness, Folder::Cache, photo, "files arrive")?;
        self.meet(&[])?;
        self.night();

        // With no one else there, a deleted photo could not come back.
        self.world.kill(writer);
        self.diary.borrow_mut().restore(writer, older);
        self.morning_of(&[writer]);
        self.world.run_for(Duration::from_secs(10));
        self.has_copy(writer, Folder::Kept, photo, "own files stay")?;
        self.count("older stores beside newer files");
        self.meet(&[writer, witness, reader])
    }

    /// A reader opens a large photo that would not fit even in the place of all others.
    fn full_disk(&mut self, [writer, _, reader]: [HostId; 3]) -> Verdict {
        self.meet(&[writer, reader])?;
        let small = self.draw_photo(0);
        self.share_photo(writer, reader, small)?;
        self.open(reader, small);
        self.await_copy(reader, Folder::Kept, small, "files arrive")?;
        let own = self.send_new_photo(reader);
        self.await_copy(reader, Folder::Kept, own, "own files stay")?;
        self.meet(&[])?;

        self.world.command(reader, UserCommand::FillDisk { is_full: true });
        let large = self.draw_photo(3);
        self.send_photo(writer, large);
        self.world.run_for(Duration::from_secs(5));
        self.open(reader, large);
        self.world.run_for(Duration::from_secs(5));
        self.has_copy(reader, Folder::Kept, small, "room only for what fits")?;
        self.world.command(reader, UserCommand::FillDisk { is_full: false });
        self.open(reader, large);
        self.count("full disks");
        self.meet(&[])
    }

    /// Returns the number of a new photo with one of the four sizes.
    pub(super) fn draw_photo(&mut self, size: u64) -> u64 {
        self.serial = (self.serial + 1).next_multiple_of(4) + size;
        self.serial
    }

    fn spoiled_copy(&mut self, [writer, witness, reader]: [HostId; 3]) -> Verdict {
        self.meet(&[writer, witness])?;
        self.serial += 1;
        let photo = self.serial;
        self.share_photo(writer, witness, photo)?;
        self.night();

        let (victim, folder) = [(writer, Folder::Kept), (witness, Folder::Cache)][self.rng.below(2) as usize];
        self.folders.spoil(victim, folder, photo, self.rng.chance(1, 2));
        self.morning(&[writer, witness, reader]);
        self.download(reader, photo)?;
        self.open(victim, photo);
        self.await_copy(victim, Folder::Kept, photo, "a spoiled copy is replaced")?;
        self.count("spoiled copies");
        Ok(())
    }
}
