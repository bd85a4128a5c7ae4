//! The room for a visitor's files at the host. When it is full, the oldest files make way.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use decury_model::base::line_number::LineNumber;
use decury_model::{FileReport, FileState, SessionEvent};

use crate::snapshot::Snapshot;

/// The largest file that a visitor sends or gets.
const FILE_MAX: u64 = 256 << 20;
/// The size of all of them.
const TOTAL_MAX: u64 = 1 << 30;

/// The difference between the files on the disk and those that the session has reported.
#[derive(Debug, Default)]
pub(super) struct Quota {
    /// The size of each upload and export that a page holds.
    held: BTreeMap<PathBuf, u64>,
    /// The size of each file that a line offers or fetches, until the line is answered.
    requested: BTreeMap<u64, u64>,
    /// The files that the session has been told to give up.
    evicted: BTreeSet<u32>,
}

impl Quota {
    /// Returns the files that must go so that one of this size fits, or why it cannot. `path` is its place if it grows.
    pub(super) fn make_room(
        &mut self,
        snapshot: &Snapshot,
        path: Option<&Path>,
        size: u64,
    ) -> Result<Vec<u32>, &'static str> {
        if size > FILE_MAX {
            return Err("a visitor's files have at most 256 MiB each");
        }
        self.evicted.retain(|&number| snapshot.size_of(number).is_some());
        let mut stored: Vec<&FileReport> =
            snapshot.stored_files().filter(|file| !self.evicted.contains(&file.number)).collect();
        let held = self.held.iter().filter(|(its, _)| Some(its.as_path()) != path).map(|(_, bytes)| bytes);
        let sizes = stored.iter().map(|file| &file.offer.bytes).chain(held).chain(self.requested.values());
        let mut excess = sizes.fold(size, |sum, bytes| sum.saturating_add(*bytes)).saturating_sub(TOTAL_MAX);
        // A copy can be fetched again, so the visitor's own files go last.
        stored.sort_by_key(|file| Some(file.from) == snapshot.me());
        let mut finished = stored.iter().filter(|file| file.state != FileState::Running);
        let mut numbers = Vec::new();
        while excess > 0 {
            let file =
                finished.next().ok_or("1 GiB of your files is on its way; wait for one, or cancel it")?;
            excess = excess.saturating_sub(file.offer.bytes);
            numbers.push(file.number);
        }
        self.evicted.extend(&numbers);
        Ok(numbers)
    }

    pub(super) fn hold(&mut self, path: &Path, size: u64) {
        let bytes = self.held.entry(path.to_owned()).or_default();
        *bytes = size.max(*bytes);
    }

    /// Stops counting an upload or an export. Returns its size.
    pub(super) fn release(&mut self, path: &Path) -> u64 {
        self.held.remove(path).unwrap_or(0)
    }

    pub(super) fn request(&mut self, line: LineNumber, size: u64) {
        self.requested.insert(line.join(), size);
    }

    pub(super) fn handle_event(&mut self, event: &SessionEvent, answers: Option<LineNumber>) {
        if let Some(line) = answers {
            self.requested.remove(&line.join());
        }
        if let SessionEvent::File { file, .. } = event
            && file.state == FileState::Cancelled
        {
            self.evicted.remove(&file.number);
        }
    }
}
