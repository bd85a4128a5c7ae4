//! The room for a visitor's uploads at the host. Her own files never make way, so an upload that does not fit is refused.
//!
//! The files that she has only opened do not count here. Her session deletes those as far as the room is needed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use decury_model::base::line_number::LineNumber;
use decury_model::records::files::CopyNews;
use decury_model::{SessionEvent, translatable};

/// The size of all files that a visitor keeps at the host. One may take a quarter of it.
pub const VISITOR_FILES: u64 = 1 << 30;

/// The visitor's own files, and those that are about to be.
#[derive(Debug, Default)]
pub(super) struct Quota {
    /// The size of those that the session has reported.
    own: u64,
    /// The size of each upload and export that a page holds.
    held: BTreeMap<PathBuf, u64>,
    /// The size of each file that a line offers, until the line is answered.
    offered: BTreeMap<u64, u64>,
}

impl Quota {
    /// Counts an upload or an export that has grown to this size, or says why it does not fit.
    pub(super) fn hold(&mut self, path: &Path, size: u64) -> Result<(), &'static str> {
        if size > VISITOR_FILES / 4 {
            return Err(translatable("a visitor's files have at most 256 MiB each"));
        }
        let held = self.held.iter().filter(|(its, _)| *its != path).map(|(_, bytes)| bytes);
        let coming: u64 = held.chain(self.offered.values()).sum();
        if self.own + size > VISITOR_FILES {
            return Err(translatable(
                "your own files fill your 1 GiB at the host; delete some of your messages with files",
            ));
        }
        if self.own + coming + size > VISITOR_FILES {
            return Err(translatable("the rest of your 1 GiB is on its way; wait for a file, or cancel it"));
        }
        let bytes = self.held.entry(path.to_owned()).or_default();
        *bytes = size.max(*bytes);
        Ok(())
    }

    /// Stops counting an upload or an export. Returns its size.
    pub(super) fn release(&mut self, path: &Path) -> u64 {
        self.held.remove(path).unwrap_or(0)
    }

    /// Notes that a line offers the upload at this path.
    pub(super) fn offer(&mut self, line: LineNumber, path: &Path) {
        let size = self.release(path);
        self.offered.insert(line.join(), size);
    }

    pub(super) fn handle_event(&mut self, event: &SessionEvent, answers: Option<LineNumber>) {
        if let Some(line) = answers {
            self.offered.remove(&line.join());
        }
        if let SessionEvent::Copies(CopyNews::Room(room)) = event {
            self.own = room.own;
        }
    }
}
