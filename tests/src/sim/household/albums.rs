//! The story of an album that overflows the caches, and of how long its files last.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::Chat;

use super::folders::Folder;
use super::texts::serial;
use super::{HouseholdRun, Verdict};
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
        if let [_, .., laptop] = self.computers(writer)[..]
            && self.setup.always_on != Some(writer)
        {
            self.meet(&[writer, laptop])?;
            let has = |run: &Self, photo| run.has_copy(laptop, Folder::Kept, photo, "own files stay");
            self.wait(|run, _| standing.iter().try_for_each(|&photo| has(run, photo)))?;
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
            self.send_photo(host, photo);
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
