//! One user of the server: the host, or a visitor. Each has a session, and any number of pages.

use std::collections::VecDeque;
use std::io;
use std::path::PathBuf;

use decury::base::id::{GroupName, UserName};
use serde_json::Value;

use crate::model::{Command, ErrorCode, InputLine, SessionEvent};
use crate::web::page_files::PageFileTask;
use crate::web::snapshot::Snapshot;
use crate::web::{page_json, visitor_rules};

/// The largest file that a visitor sends or gets, and the size of all of them.
const VISITOR_FILE_MAX: u64 = 256 << 20;
const VISITOR_FILES_MAX: u64 = 1 << 30;
const NO_ROOM: &str = "a visitor's files have at most 256 MiB each, and 1 GiB in all";
/// The size of a visitor's stored messages in each conversation, and so of an export.
pub(crate) const VISITOR_HISTORY: u64 = 16 << 20;

/// The name of a visitor, or [`HOST`].
pub(crate) type SeatId = Option<UserName>;
/// The seat of the user who runs the program.
pub(crate) const HOST: SeatId = None;

/// The places of files that people exchange in pages.
#[derive(Debug)]
pub(crate) struct PageDirectories {
    /// The start of the names of the directories into which pages upload. Each page has one.
    pub(crate) uploads: PathBuf,
    /// Returns the directory for files from others, as it is at this moment.
    pub(crate) downloads: fn() -> io::Result<PathBuf>,
}

#[derive(Debug)]
pub(super) struct Seat {
    pub(super) snapshot: Snapshot,
    pub(super) directories: PageDirectories,
    /// The typed lines that wait for the session.
    pub(super) lines: VecDeque<InputLine>,
    /// The only group of a visitor.
    pub(super) group: Option<GroupName>,
    /// The bytes that a visitor's files take, or have taken in this run.
    used: u64,
}

impl Seat {
    pub(super) fn new(snapshot: Snapshot, directories: PageDirectories, group: Option<GroupName>) -> Seat {
        Seat { used: snapshot.stored_bytes(), snapshot, directories, lines: VecDeque::new(), group }
    }

    /// Returns the line that this user's pages get for an event, if they get one.
    pub(super) fn line(&self, at: u64, event: &SessionEvent) -> Vec<u8> {
        let Some(group) = self.group else { return page_json::event(&self.snapshot, at, event) };
        let home = self.directories.uploads.parent().unwrap_or(&self.directories.uploads);
        let allowed = visitor_rules::event(group, home, event.clone());
        allowed.map(|event| page_json::event(&self.snapshot, at, &event)).unwrap_or_default()
    }

    /// Returns the first lines for a page, once the session is ready. `about` has further fields of `ready`.
    pub(super) fn beginning(&self, about: &Value) -> Vec<u8> {
        let line = |(at, event)| match event {
            SessionEvent::Ready { .. } => page_json::ready(&self.snapshot, at, &event, about.clone()),
            _ => self.line(at, &event),
        };
        self.snapshot.me().map(|_| self.snapshot.events().flat_map(line).collect()).unwrap_or_default()
    }

    /// Returns a command if this user may give it, and otherwise its refusal.
    pub(super) fn allow(&mut self, command: Command) -> Command {
        let Some(group) = self.group else { return command };
        let bytes = match command {
            Command::AcceptFile { number: None, .. } => u64::MAX,
            Command::AcceptFile { number: Some(number), .. } => self.snapshot.size_of(number).unwrap_or(0),
            Command::Export { .. } => VISITOR_HISTORY,
            _ => 0,
        };
        match bytes == 0 || self.take_room(bytes, bytes) {
            true => visitor_rules::command(group, command),
            false => Command::Refuse { code: ErrorCode::TooLong, text: NO_ROOM.to_owned() },
        }
    }

    /// Returns a task for the disk if this user has room for it, and otherwise its refusal.
    pub(super) fn allow_task(&mut self, task: PageFileTask) -> PageFileTask {
        let PageFileTask::Append { at, bytes, .. } = &task else { return task };
        // Even an empty file takes room.
        let (size, more) = (at.saturating_add(bytes.len() as u64), bytes.len().max(4_096) as u64);
        if self.group.is_none() || self.take_room(size, more) {
            task
        } else {
            PageFileTask::Refuse { why: NO_ROOM }
        }
    }

    fn take_room(&mut self, size: u64, more: u64) -> bool {
        let has_room = size <= VISITOR_FILE_MAX && self.used.saturating_add(more) <= VISITOR_FILES_MAX;
        self.used += if has_room { more } else { 0 };
        has_room
    }
}
