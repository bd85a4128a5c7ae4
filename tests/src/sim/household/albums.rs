//! The story of an album that overflows the caches, and of how long its files last.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::Chat;

use super::folders::Folder;
use super::texts::{marker, serial};
use super::{HouseholdRun, Verdict, require};
use crate::sim::HostId;

impl HouseholdRun<'_> {
    /// A user sends many photos, some of them twice, and deletes some. The members then open the others.
    pub(super) fn album(&mut self) -> Verdict {
        let Some([writer, witness, reader]) = self.cast() else { return Ok(()) };
        self.meet(&[writer, witness, reader])?;
        self.night();

        self.meet(&[writer, witness])?;
        let photos = self.send_album(writer);
        self.meet(&[])?;
        for (id, _) in self.messages_with(writer, &photos) {
            if self.rng.chance(1, 3) {
                self.type_line(writer, format!("!unsend {id}"));
            }
        }
        self.world.run_for(Duration::from_secs(4));
        self.meet(&[])?;
        let offers = self.messages_with(writer, &photos);
        let standing = BTreeSet::from_iter(offers.into_iter().map(|(_, photo)| photo));
        self.night();

        // A user with two computers goes on with the other one.
        let mut computer = writer;
        if let [_, laptop] = self.computers(writer)[..]
            && self.setup.always_on != Some(writer)
        {
            self.meet(&[writer, laptop])?;
            self.wait(|run, _| standing.iter().try_for_each(|&photo| run.has_own_file(laptop, photo)))?;
            self.count("albums on another computer");
            self.night();
            computer = laptop;
        }
        self.meet(&[computer, witness, reader])?;
        for &photo in &standing {
            for host in [witness, reader] {
                self.download(host, photo)?;
            }
        }
        self.count("albums");
        self.night();
        Ok(())
    }

    /// Checks that a computer has a file of its user: at her own path, or among the kept ones.
    pub(super) fn has_own_file(&self, host: HostId, photo: u64) -> Verdict {
        let has_it = [Folder::Photos, Folder::Kept, Folder::Downloads]
            .into_iter()
            .any(|it| self.folders.has(host, it, photo));
        require(has_it, "own files stay", || format!("{host} lacks its user's {}", marker(photo)))
    }

    /// Returns the numbers of the photos.
    fn send_album(&mut self, host: HostId) -> Vec<u64> {
        let mut photos = Vec::new();
        for _ in 0..6 + self.rng.below(8) {
            let photo = if !photos.is_empty() && self.rng.chance(1, 3) {
                self.count("photos sent twice");
                photos[self.rng.below(photos.len() as u64) as usize]
            } else {
                self.serial += 1;
                self.serial
            };
            photos.push(photo);
            self.diary.borrow_mut().users[host.0].album.insert(photo);
            let is_from_page = self.rng.chance(1, 2);
            let path = match is_from_page {
                true => self.folders.upload(host, photo, photos.len()),
                false => self.folders.take_photo(host, photo),
            };
            self.type_line(host, format!("!send {} {}", self.setup.group, path.display()));
            self.world.run_for(Duration::from_millis(300));
        }
        self.world.run_for(Duration::from_secs(4));
        photos
    }

    /// Returns a computer's messages in the group that offer one of these photos, each with that one.
    fn messages_with(&self, host: HostId, photos: &[u64]) -> Vec<(MessageId, u64)> {
        let diary = self.diary.borrow();
        let lines =
            diary.users[host.0].disk.iter().flat_map(|disk| disk.messages(Chat::Group(self.setup.group)));
        let offers = lines.filter_map(|line| Some((line.id, serial(&line.text)?)));
        offers.filter(|(_, photo)| photos.contains(photo)).collect()
    }
}
