//! The free room on a disk.

use std::io;
use std::path::Path;

/// The bytes that messages and files leave free, so that the user can still delete some. A small disk keeps a quarter.
const SPARE: u64 = 64 << 20;
/// The part of that which messages may take. So the message of the last file that has fitted is saved too.
const FOR_MESSAGES: u64 = 1 << 20;

/// The room on a disk, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Room {
    pub free: u64,
    /// The part that must stay free. It may be more than there is.
    pub spare: u64,
}

impl Room {
    /// Returns the room at a path that may not exist yet. Some network and virtual file systems report none.
    pub fn at(path: &Path) -> Option<Room> {
        let path = std::path::absolute(path).ok()?;
        let nearest = path.ancestors().find(|place| place.is_dir())?;
        let disk = fs4::statvfs(nearest).ok().filter(|disk| disk.total_space() > 0)?;
        Some(Room { free: disk.available_space(), spare: SPARE.min(disk.total_space() / 4) })
    }

    /// Returns by how much so many more bytes would reach into the spare room.
    pub fn lacking(self, bytes: u64) -> u64 {
        bytes.saturating_add(self.spare).saturating_sub(self.free)
    }

    pub fn takes_messages(self) -> bool {
        self.lacking(0) <= FOR_MESSAGES
    }
}

/// Returns the error of a full disk if so many more bytes at a path would reach into the spare room.
pub fn require(path: &Path, bytes: u64) -> io::Result<()> {
    match Room::at(path) {
        Some(room) if room.lacking(bytes) > 0 => Err(io::ErrorKind::StorageFull.into()),
        _ => Ok(()),
    }
}
