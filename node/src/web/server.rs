//! Serves the page to browsers, without I/O: bytes and events go in, bytes and typed lines come out.
//!
//! A connection begins with a request. It gets a file, or becomes a socket. The first message on a socket must be the
//! page's secret. From then on the page gets the lines of `--ui json`, several in one message if they come quickly,
//! and sends lines (`page_lines`). Binary messages carry files (`page_files`).

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_tracker::protocol::allowance::Allowance;
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use tungstenite::protocol::frame::coding::CloseCode;

use super::access::Access;
use super::page_files::{PageFileTask, PageUploads};
use super::page_json;
use super::page_lines::{self, PagePlaces};
use super::page_socket::{Heard, PageSocket};
use super::request::{self, HttpAnswer};
use super::routing::{self, PageEvent, PageLine};
use super::snapshot::Snapshot;
use crate::model::{InputLine, SessionEvent};

/// The largest number of connections. A browser opens one for each file, and one for the socket.
const CONNECTIONS_MAX: usize = 64;
/// The largest number of connected pages.
const PAGES_MAX: usize = 16;
/// Time for a request, and for the secret.
const ADMIT_WITHIN: Duration = Duration::from_secs(5);
/// The number of typed lines that may wait for the node.
const LINES_MAX: usize = 1_024;
/// The number of requests about files that may wait for the disk. A page waits for each answer.
const FILE_TASKS_MAX: usize = PAGES_MAX;

/// The places of files that people exchange in pages.
#[derive(Debug)]
pub(super) struct PageDirectories {
    /// The start of the names of the directories into which pages upload. Each page has one.
    pub(super) uploads: PathBuf,
    /// Returns the directory for files from others, as it is at this moment.
    pub(super) downloads: fn() -> io::Result<PathBuf>,
}

/// The server of the page.
#[derive(Debug)]
pub(super) struct PageServer {
    access: Access,
    visitors: BTreeMap<StreamId, Visitor>,
    snapshot: Snapshot,
    actions: VecDeque<StreamAction>,
    lines: VecDeque<InputLine>,
    file_tasks: VecDeque<(StreamId, PageFileTask)>,
    directories: PageDirectories,
    /// The number of pages so far.
    pages: u64,
    /// The connections that come from this computer.
    local: BTreeSet<StreamId>,
    /// The time in microseconds since 1970.
    unix_us: u64,
}

/// The other end of a connection.
#[derive(Debug)]
enum Visitor {
    /// A browser that has not completed its request.
    Browser {
        request: Vec<u8>,
        until: Instant,
    },
    /// A socket that has not named the secret.
    Stranger {
        socket: PageSocket,
        until: Instant,
    },
    Page(Page),
}

/// A connected page.
#[derive(Debug)]
struct Page {
    socket: PageSocket,
    number: u64,
    /// The number of lines typed so far.
    typed: u64,
    allowance: Allowance,
    /// Lines of JSON for the next message.
    unsent: Vec<u8>,
    uploads: PageUploads,
}

impl PageServer {
    /// Creates a server whose pages begin with this state.
    pub(super) fn new(access: Access, directories: PageDirectories, snapshot: Snapshot) -> PageServer {
        PageServer {
            access,
            visitors: BTreeMap::new(),
            snapshot,
            actions: VecDeque::new(),
            lines: VecDeque::new(),
            file_tasks: VecDeque::new(),
            directories,
            pages: 0,
            local: BTreeSet::new(),
            unix_us: 0,
        }
    }

    /// Sets the time that answers carry, in microseconds since 1970.
    pub(super) fn set_time(&mut self, unix_us: u64) {
        self.unix_us = unix_us;
    }

    /// Passes an event on to the pages that it concerns.
    pub(super) fn handle_event(&mut self, PageEvent { at, event, answers, is_answer }: PageEvent) {
        let over = self.snapshot.apply(at, &event, is_answer);
        let mut line = None;
        for (stream, page) in
            self.visitors.iter_mut().filter_map(|(stream, visitor)| Some((stream, visitor.as_page()?)))
        {
            page.unsent.extend(over.iter().flat_map(|&number| page_json::over(at, number)));
            match answers.filter(|answers| answers.page == page.number) {
                Some(answers) => {
                    let mut event = event.clone();
                    routing::answer(&mut event, answers.line);
                    page.unsent.extend(page_json::event(&self.snapshot, at, &event));
                }
                None if matches!(event, SessionEvent::Ready { .. }) => {
                    page.unsent.extend(page_json::beginning(&self.snapshot, self.local.contains(stream)));
                }
                None if !is_answer => {
                    page.unsent
                        .extend(&*line.get_or_insert_with(|| page_json::event(&self.snapshot, at, &event)));
                }
                None => {}
            }
        }
    }

    /// Returns the next line that was typed in a page.
    pub(super) fn poll_line(&mut self) -> Option<InputLine> {
        self.lines.pop_front()
    }

    /// Returns the next task for the disk, and the connection that its answer goes to.
    pub(super) fn poll_file_task(&mut self) -> Option<(StreamId, PageFileTask)> {
        self.file_tasks.pop_front()
    }

    /// Sends a page the answer to a request about a file.
    pub(super) fn handle_file_answer(&mut self, stream: StreamId, answer: Vec<u8>) {
        if let Some(page) = self.visitors.get_mut(&stream).and_then(Visitor::as_page) {
            page.socket.send_bytes(answer);
            self.actions.extend(write(stream, page.socket.take_bytes()));
        }
    }

    /// Sends each page the lines that it has not received.
    pub(super) fn flush(&mut self) {
        for (&stream, visitor) in &mut self.visitors {
            if let Visitor::Page(page) = visitor
                && !page.unsent.is_empty()
            {
                let text = String::from_utf8(std::mem::take(&mut page.unsent)).unwrap_or_default();
                page.socket.send(text);
                self.actions.extend(write(stream, page.socket.take_bytes()));
            }
        }
    }

    /// Disconnects all pages, because they have missed events. They connect again and read the history.
    pub(super) fn disconnect(&mut self) {
        self.close_all(CloseCode::Again, "events are missing");
    }

    /// Says goodbye to all pages, because the node ends.
    pub(super) fn end(&mut self) {
        self.flush();
        self.close_all(CloseCode::Away, "the node has ended");
    }

    fn close_all(&mut self, code: CloseCode, reason: &'static str) {
        let pages = self.visitors.iter().filter(|(_, visitor)| matches!(visitor, Visitor::Page(_)));
        for stream in pages.map(|(stream, _)| *stream).collect::<Vec<_>>() {
            self.close(stream, code, reason);
        }
    }

    /// Closes a socket, and says why.
    fn close(&mut self, stream: StreamId, code: CloseCode, reason: &'static str) {
        log::debug!("closing a connection to the page: {reason}");
        if let Some(socket) = self.visitors.get_mut(&stream).and_then(Visitor::socket) {
            socket.close(code, reason);
        }
        self.forget(stream);
    }

    /// Closes a connection once everything is written.
    fn forget(&mut self, stream: StreamId) {
        if let Some(socket) = self.visitors.get_mut(&stream).map(Visitor::socket) {
            let rest = socket.map(PageSocket::take_bytes).unwrap_or_default();
            self.actions.extend(write(stream, rest));
            self.actions.push_back(StreamAction::Close { stream });
            self.remove(stream);
        }
    }

    fn remove(&mut self, stream: StreamId) {
        self.local.remove(&stream);
        if let Some(Visitor::Page(page)) = self.visitors.remove(&stream) {
            self.file_tasks.extend(page.uploads.end().map(|task| (stream, task)));
        }
    }

    /// Answers a browser's request, as far as it has arrived. Returns whether the connection is a socket now.
    fn handle_request(&mut self, now: Instant, stream: StreamId, request: &[u8]) -> bool {
        match request::answer(&self.access, self.unix_us, request) {
            HttpAnswer::Later => return false,
            HttpAnswer::Whole(response) => {
                self.actions.extend(write(stream, response));
                self.forget(stream);
            }
            HttpAnswer::Socket { response, request_len } => {
                let mut socket = PageSocket::new();
                socket.handle_bytes(&request[request_len..]);
                self.actions.extend(write(stream, response));
                self.visitors.insert(stream, Visitor::Stranger { socket, until: now + ADMIT_WITHIN });
            }
        }
        true
    }

    /// Handles the messages that have arrived on a socket.
    fn read(&mut self, now: Instant, stream: StreamId) {
        while let Some(socket) = self.visitors.get_mut(&stream).and_then(Visitor::socket) {
            match socket.poll() {
                Heard::Text(text) => self.handle_text(now, stream, &text),
                Heard::Bytes(message) => self.handle_file_request(stream, &message),
                Heard::Nothing => return self.actions.extend(write(stream, socket.take_bytes())),
                Heard::End => self.forget(stream),
            }
        }
    }

    fn handle_text(&mut self, now: Instant, stream: StreamId, text: &str) {
        let Some(page) = self.visitors.get_mut(&stream).and_then(Visitor::as_page) else {
            return match self.access.opens(text) {
                true => self.admit(now, stream),
                false => self.close(stream, CloseCode::Policy, "wrong secret"),
            };
        };
        if !page.allowance.take(now, 1) || self.lines.len() == LINES_MAX {
            return self.close(stream, CloseCode::Policy, "too many lines at once");
        }
        page.typed += 1;
        let line = PageLine { page: page.number, line: page.typed };
        let places = PagePlaces { uploads: &mut page.uploads, downloads: self.directories.downloads };
        let Some((command, meaning)) = page_lines::read(text, places) else { return };
        page.unsent.extend(
            meaning.iter().flat_map(|meaning| page_json::understood(self.unix_us, line.line, meaning)),
        );
        self.lines.push_back(InputLine { re: Some(line.number()), command });
    }

    fn handle_file_request(&mut self, stream: StreamId, message: &[u8]) {
        let Some(page) = self.visitors.get_mut(&stream).and_then(Visitor::as_page) else {
            return self.close(stream, CloseCode::Policy, "wrong secret");
        };
        if self.file_tasks.len() >= FILE_TASKS_MAX {
            return self.close(stream, CloseCode::Policy, "too many requests about files at once");
        }
        let task = page.uploads.handle(message, |file| self.snapshot.path_of(file));
        self.file_tasks.push_back((stream, task));
    }

    /// Lets a page in that knows the secret.
    fn admit(&mut self, now: Instant, stream: StreamId) {
        if self.visitors.values().filter(|visitor| matches!(visitor, Visitor::Page(_))).count() >= PAGES_MAX {
            return self.close(stream, CloseCode::Again, "too many pages are open");
        }
        if let Some(Visitor::Stranger { socket, .. }) = self.visitors.remove(&stream) {
            self.pages += 1;
            let unsent = page_json::beginning(&self.snapshot, self.local.contains(&stream));
            let allowance = Allowance::for_requests(now);
            let mut uploads = self.directories.uploads.clone().into_os_string();
            uploads.push(self.pages.to_string());
            let uploads = PageUploads::new(uploads.into());
            let page = Page { socket, number: self.pages, typed: 0, allowance, unsent, uploads };
            self.visitors.insert(stream, Visitor::Page(page));
        }
    }
}

impl StreamMachine for PageServer {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        if self.visitors.len() >= CONNECTIONS_MAX {
            // The connection that has waited longest for its request or the secret makes room.
            let waiting =
                self.visitors.iter().filter_map(|(stream, visitor)| Some((visitor.until()?, *stream)));
            let Some((_, oldest)) = waiting.min() else {
                return self.actions.push_back(StreamAction::Close { stream });
            };
            self.forget(oldest);
        }
        self.local.extend(peer.ip().to_canonical().is_loopback().then_some(stream));
        let browser = Visitor::Browser { request: Vec::new(), until: now + ADMIT_WITHIN };
        self.visitors.insert(stream, browser);
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        match self.visitors.get_mut(&stream) {
            Some(Visitor::Browser { request, .. }) => {
                request.extend(bytes);
                let request = std::mem::take(request);
                if !self.handle_request(now, stream, &request)
                    && let Some(Visitor::Browser { request: kept, .. }) = self.visitors.get_mut(&stream)
                {
                    *kept = request;
                }
            }
            Some(Visitor::Stranger { socket, .. } | Visitor::Page(Page { socket, .. })) => {
                socket.handle_bytes(bytes);
            }
            None => return,
        }
        self.read(now, stream);
    }

    fn handle_closed(&mut self, _now: Instant, stream: StreamId) {
        self.remove(stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        let is_late = |visitor: &Visitor| visitor.until().is_some_and(|until| until <= now);
        let late = self.visitors.iter().filter(|(_, visitor)| is_late(visitor));
        for stream in late.map(|(stream, _)| *stream).collect::<Vec<_>>() {
            // A slow browser is no intruder: its page may connect again.
            self.close(stream, CloseCode::Again, "the secret did not come in time");
        }
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        let until = self.visitors.values().filter_map(Visitor::until).min();
        until.map(|at| Wakeup { at, reason: "web: a browser must say what it wants" })
    }
}

impl Visitor {
    fn as_page(&mut self) -> Option<&mut Page> {
        if let Visitor::Page(page) = self { Some(page) } else { None }
    }

    fn socket(&mut self) -> Option<&mut PageSocket> {
        match self {
            Visitor::Browser { .. } => None,
            Visitor::Stranger { socket, .. } | Visitor::Page(Page { socket, .. }) => Some(socket),
        }
    }

    /// Returns the latest time for the request or the secret.
    fn until(&self) -> Option<Instant> {
        match self {
            Visitor::Browser { until, .. } | Visitor::Stranger { until, .. } => Some(*until),
            Visitor::Page(_) => None,
        }
    }
}

fn write(stream: StreamId, bytes: Vec<u8>) -> Option<StreamAction> {
    (!bytes.is_empty()).then_some(StreamAction::Write { stream, bytes })
}

#[cfg(test)]
mod tests;
