//! The story of an album that overflows the caches, and the two checks of how long a file lasts.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::Chat;

use super::folders::Folder;
use super::texts::{marker, serial};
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
        let standing =
            Vec::from_iter(self.messages_with(writer, &photos).into_iter().map(|(_, photo)| photo));
        let standing = BTreeSet::from_iter(standing);
        self.night();

        self.meet(&[writer, witness, reader])?;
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
                self.folders.take_photo(host, self.serial);
                self.serial
            };
            photos.push(photo);
            let path = self.folders.get(host, Folder::Photos).join(marker(photo));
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
