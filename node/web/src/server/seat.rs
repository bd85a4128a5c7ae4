//! One user of the server: the host, or a visitor. Each has a session, and any number of pages.

use std::collections::VecDeque;
use std::io;
use std::path::{Path, PathBuf};

use decury::base::id::{GroupName, UserName};
use decury_model::base::line_number::LineNumber;
use decury_model::timeline::{Request, ScreenId};
use decury_model::{
    Command, DeviceCommand, ErrorCode, InputLine, Language, SessionEvent, sentence, translatable,
};
use serde_json::Value;

use super::Page;
use super::ledger::{Attempt, Ledger};
use crate::files::SITE;
use crate::page_files::{ABSENT, PageFileTask, PageUploads};
use crate::page_lines::{self, LineId, PagePlaces};
use crate::request::SocketOptions;
use crate::routing::OWN_LINE;
use crate::snapshot::Snapshot;
use crate::transfer::{Action, Resource, Transfer};
use crate::{page_json, visitor_rules};

/// The number of lines, and of requests, that may wait for the session.
pub(super) const LINES_MAX: usize = 1_024;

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

impl PageDirectories {
    pub(super) fn uploads_of(&self, owner: impl ToString) -> PageUploads {
        let mut directory = self.uploads.clone().into_os_string();
        directory.push(owner.to_string());
        PageUploads::new(directory.into())
    }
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
    pub(super) ledger: Ledger,
    /// The files of lines with ids, which outlast a connection.
    pub(super) uploads: PageUploads,
}

impl Seat {
    pub(super) fn new(
        snapshot: Snapshot,
        directories: PageDirectories,
        groups: Option<Vec<GroupName>>,
        unix_us: u64,
    ) -> Seat {
        Seat {
            snapshot,
            uploads: directories.uploads_of(format!("s{unix_us:x}")),
            directories,
            lines: VecDeque::new(),
            requests: VecDeque::new(),
            groups,
            ledger: Ledger::new(unix_us),
        }
    }

    /// Whether the next message of a page must wait.
    pub(super) fn is_full(&self) -> bool {
        self.lines.len() >= LINES_MAX || self.requests.len() >= LINES_MAX
    }

    /// Returns the line that this user's pages get for an event, if they get one.
    pub(super) fn line(&self, at: u64, event: &SessionEvent, language: Language) -> Vec<u8> {
        let Some(groups) = &self.groups else { return page_json::event(&self.snapshot, at, event, language) };
        let home = self.directories.uploads.parent().unwrap_or(&self.directories.uploads);
        let allowed = visitor_rules::event(groups, home, event.clone());
        allowed.map(|event| page_json::event(&self.snapshot, at, &event, language)).unwrap_or_default()
    }

    /// Returns the first lines for a page, once the session is ready. `about` has further fields of `ready`.
    pub(super) fn beginning(&self, mut about: Value, options: SocketOptions) -> Vec<u8> {
        let SocketOptions { is_lean, language, .. } = options;
        let mut events = self.snapshot.events();
        let Some((at, ready @ SessionEvent::Ready { .. })) = events.next() else { return Vec::new() };
        about["page"] = SITE.version(language).into();
        about["mark"] = self.ledger.mark().into();
        let mut lines = page_json::ready(&self.snapshot, at, &ready, about, is_lean);
        if !is_lean {
            lines.extend(events.flat_map(|(at, event)| self.line(at, &event, language)));
        }
        lines
    }

    /// Takes a page's line. `at` is the time in microseconds since 1970.
    pub(super) fn handle_line(&mut self, at: u64, page: &mut Page, text: &str) {
        let line = page.next_line();
        let downloads = page.is_local.then_some(self.directories.downloads);
        let places = PagePlaces { uploads: &mut page.uploads, downloads };
        let Some((command, meaning)) = page_lines::read(text, places, self.snapshot.names()) else { return };
        if let Some(meaning) = meaning {
            page.unsent.extend(page_json::understood(at, line.line, &meaning));
        }
        self.execute(page, line, command);
    }

    /// Takes a line that may have come before, on any connection.
    pub(super) fn handle_line_once(
        &mut self,
        at: u64,
        page: &mut Page,
        text: &str,
        id: LineId,
        mark: Option<u64>,
    ) {
        let line = page.next_line();
        let (first, meaning, answer) = match self.ledger.attempt(&id, mark, line) {
            Attempt::Unsure => return page.unsent.extend(page_json::unsure(at, line.line, page.language())),
            Attempt::Repeat(entry) => (entry.line, entry.meaning.clone(), entry.answer.clone()),
            Attempt::First => {
                let downloads = page.is_local.then_some(self.directories.downloads);
                let places = PagePlaces { uploads: &mut self.uploads, downloads };
                let Some((command, meaning)) = page_lines::read(text, places, self.snapshot.names()) else {
                    return;
                };
                let meaning = meaning.as_ref().map(page_json::Understood::of);
                self.ledger.record(id, line, meaning.clone(), page.language());
                self.execute(page, line, command);
                (line, meaning, None)
            }
        };
        if let Some(meaning) = meaning {
            page.unsent.extend(meaning.once(at, line.line, first, self.ledger.mark()));
        }
        if let Some(answer) = answer {
            page.unsent.extend(page_json::answering(&answer, line.line));
        }
    }

    fn execute(&mut self, page: &Page, line: LineNumber, command: Command) {
        let command = match command {
            // That would give the user's key to whoever has the link, for good.
            Command::Device(DeviceCommand::Code | DeviceCommand::Confirm(_)) if page.is_linked => {
                let text = sentence!("a linked phone cannot add a computer; do that on your computer");
                Command::Refuse { code: ErrorCode::NotAllowed, text }
            }
            command => self.allow(command),
        };
        self.lines.push_back(InputLine { re: Some(line.join()), command });
    }

    /// Returns a command if this user may give it, and otherwise its refusal.
    fn allow(&self, command: Command) -> Command {
        match &self.groups {
            Some(groups) => visitor_rules::command(groups, command),
            None => command,
        }
    }

    /// Gives a task the path of the file with this number. It waits for the session if only the store knows that, or if it begins to
    /// read: the session checks a copy first, and notes that it is in use.
    pub(super) fn locate(&mut self, number: u32, task: PageFileTask) -> PageFileTask {
        let (path, file) = (self.snapshot.path_of(number), self.snapshot.file(number));
        let is_unknown = path.is_none() && file.is_none();
        let may_be_copy = file.is_none_or(|file| file.is_in_store || Some(file.from) == self.snapshot.me());
        if is_unknown || (may_be_copy && matches!(task, PageFileTask::Read { at: 0, .. })) {
            self.lines.push_back(InputLine { re: Some(OWN_LINE), command: Command::LocateFile(number) });
            return PageFileTask::Locate { number, task: Box::new(task) };
        }
        task.at(path)
    }

    /// Returns what a request over HTTP asks of the disk.
    pub(super) fn task_for(&mut self, transfer: &Transfer, content: &[u8]) -> PageFileTask {
        let path = match (&transfer.resource, transfer.action) {
            (Resource::File(_), _) => Ok(PathBuf::new()),
            (Resource::Export(key) | Resource::Upload(LineId(key), _), Action::Delete) => {
                self.uploads.take(Path::new(key)).ok_or(ABSENT)
            }
            (Resource::Export(name), _) => self.uploads.find(name).ok_or(ABSENT),
            (Resource::Upload(LineId(id), name), _) => self
                .uploads
                .place(id, name)
                .ok_or(translatable("too many uploads are unfinished; try again in an hour")),
        };
        let task = match (path, transfer.action) {
            (Err(why), _) => PageFileTask::Refuse { why },
            (Ok(path), Action::ReadWhole) => PageFileTask::Read { path, at: 0, len: u64::MAX },
            (Ok(path), Action::Read { at, len }) => PageFileTask::Read { path, at, len },
            (Ok(path), Action::ReadEnd { len }) => PageFileTask::ReadEnd { path, len },
            (Ok(path), Action::Measure) => PageFileTask::Size { path },
            (Ok(path), Action::Append { at }) => PageFileTask::Resume { path, at, bytes: content.to_vec() },
            (Ok(path), Action::Delete) => PageFileTask::Delete { path },
        };
        match transfer.resource {
            Resource::File(number) => self.locate(number, task),
            Resource::Export(_) | Resource::Upload(..) => task,
        }
    }
}
