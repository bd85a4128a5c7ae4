//! One user of the server: the host, or a visitor. Each has a session, and any number of pages.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};

use decury::base::id::{GroupName, UserName};
use serde_json::Value;

use super::quota::Quota;
use crate::model::{Command, ErrorCode, InputLine, Notice, PeopleNotice, SessionEvent};
use crate::timeline::{Request, ScreenId};
use crate::web::page_files::PageFileTask;
use crate::web::routing::{OWN_LINE, PageLine};
use crate::web::snapshot::Snapshot;
use crate::web::{page_json, visitor_rules};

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
    /// The requests that wait for its timeline.
    pub(super) requests: VecDeque<(ScreenId, Request)>,
    /// The groups of a visitor. The host has `None`.
    pub(super) groups: Option<Vec<GroupName>>,
    pub(super) quota: Quota,
}

impl Seat {
    pub(super) fn new(
        snapshot: Snapshot,
        directories: PageDirectories,
        groups: Option<Vec<GroupName>>,
    ) -> Seat {
        Seat {
            snapshot,
            directories,
            lines: VecDeque::new(),
            requests: VecDeque::new(),
            groups,
            quota: Quota::default(),
        }
    }

    /// Returns the line that this user's pages get for an event, if they get one.
    pub(super) fn line(&self, at: u64, event: &SessionEvent) -> Vec<u8> {
        let Some(groups) = &self.groups else { return page_json::event(&self.snapshot, at, event) };
        let home = self.directories.uploads.parent().unwrap_or(&self.directories.uploads);
        let allowed = visitor_rules::event(groups, home, event.clone());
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
    pub(super) fn allow(&mut self, line: PageLine, command: Command) -> Command {
        let Some(groups) = &self.groups else { return command };
        let command = visitor_rules::command(groups, command);
        match self.reserve(line, &command) {
            Ok(()) => command,
            Err(why) => Command::Refuse { code: ErrorCode::TooLong, text: why.to_owned() },
        }
    }

    /// Sets aside the room that a visitor's command needs on the disk.
    fn reserve(&mut self, line: PageLine, command: &Command) -> Result<(), &'static str> {
        match command {
            Command::AcceptFile { number, .. } => {
                let number = number.ok_or("name the file by its number; !files lists them")?;
                // The session refuses a file that it has, as when two tabs fetch one image.
                let is_stored = self.snapshot.stored_files().any(|file| file.number == number);
                let size = self.snapshot.size_of(number).unwrap_or(0);
                if !is_stored {
                    self.make_room(None, size)?;
                    self.quota.request(line, size);
                }
            }
            Command::SendFile { path, .. } => {
                let size = self.quota.release(path);
                self.quota.request(line, size);
            }
            Command::Export { path, .. } => {
                self.make_room(Some(path), VISITOR_HISTORY)?;
                self.quota.hold(line.page, path, VISITOR_HISTORY);
            }
            _ => {}
        }
        Ok(())
    }

    /// Returns a page's task for the disk if this user has room for it, and otherwise its refusal.
    pub(super) fn allow_task(&mut self, page: u64, task: PageFileTask) -> PageFileTask {
        match &task {
            PageFileTask::Append { path, at, bytes } if self.groups.is_some() => {
                let size = at.saturating_add(bytes.len() as u64);
                if let Err(why) = self.make_room(Some(path), size) {
                    return PageFileTask::Refuse { why };
                }
                self.quota.hold(page, path, size);
            }
            PageFileTask::Delete { path } => _ = self.quota.release(path),
            _ => {}
        }
        task
    }

    fn make_room(&mut self, path: Option<&Path>, size: u64) -> Result<(), &'static str> {
        let evicted = self.quota.make_room(&self.snapshot, path, size)?;
        for &number in &evicted {
            self.lines.push_back(InputLine { re: Some(OWN_LINE), command: Command::CancelFile { number } });
        }
        if !evicted.is_empty() {
            let notice = Notice::People(PeopleNotice::FilesDeleted(evicted.len()));
            let command = Command::Report(Box::new(SessionEvent::Notice { re: None, notice }));
            self.lines.push_back(InputLine { re: None, command });
        }
        Ok(())
    }
}
