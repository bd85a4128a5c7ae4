//! Serves the page to browsers, without I/O: bytes and events go in, bytes and typed lines come out.
//!
//! A connection begins with a request. It gets files (`http`), or becomes a socket. The first message on a socket must be the
//! page's secret, or earn it (`owner`). From then on the page gets the lines of `--ui json`, several in one message if they come quickly,
//! and sends lines (`page_lines`). Binary messages carry files (`page_files`).
//!
//! Another secret leads to a visitor's session, or to the door at which a visitor knocks (`door`). A server without
//! sessions passes the messages and files of its pages to a `service`.

mod door;
mod http;
mod ledger;
mod notifying;
mod owner;
mod seat;
mod service;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::convert::Infallible;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::base::line_number::LineNumber;
use decury_model::records::files::CopyNews;
use decury_model::timeline::{Request, ScreenId, Update};
use decury_model::{InputLine, Language, ScreenNames, SessionEvent};
use decury_tracker::stream_machine::{StreamAction, StreamId, StreamMachine};
use tungstenite::protocol::frame::coding::CloseCode;

use super::access::Access;
use super::files::SITE;
use super::page_files::{self, FilePart, PageFileTask, PageUploads};
use super::page_json;
use super::page_lines::{Envelope, LineId, NewKey};
use super::page_socket::{Heard, PageSocket};
use super::reception::{Reception, Register};
use super::routing::{self, PageEvent};
use super::site::Site;
use super::snapshot::Snapshot;
use http::Browser;
use owner::Challenge;
use seat::Seat;
pub(crate) use seat::{HOST, PageDirectories, SeatId};
pub(crate) use service::Service;

/// The largest number of connections. A browser opens up to six for files, and one for the socket.
const CONNECTIONS_MAX: usize = 192;
/// The largest number of connected pages of the host.
const PAGES_MAX: usize = 16;
/// The same for a visitor.
const VISITOR_PAGES_MAX: usize = 3;
/// Silence after which a page gives way to a new one. Even a hidden page tests its connection once a minute.
const STALE_AFTER: Duration = Duration::from_secs(150);
/// A page's test of its connection, which has the answer `pong`.
const PING: &str = "{}";
/// Time for a request, and for the secret.
const ADMIT_WITHIN: Duration = Duration::from_secs(5);
/// The number of requests about files that may wait for the disk. A page waits for each answer.
const FILE_TASKS_MAX: usize = CONNECTIONS_MAX / 2;
/// An upload or export that rests for one whole such period is deleted.
const SWEEP_EVERY: Duration = Duration::from_secs(30 * 60);
/// Stands for the connection of a task that no one waits for. Accepted ones have odd numbers.
const NO_STREAM: StreamId = StreamId(0);
/// The size from which an update is worth compressing.
const COMPRESS_FROM: usize = 1_024;

#[derive(Debug)]
pub struct PageServer<S = Infallible> {
    pub(super) access: Access,
    site: &'static Site,
    /// A server that has one has no seats.
    pub(super) service: Option<S>,
    reception: Reception,
    /// What the host's pages have last heard of it.
    entrances: door::Entrances,
    /// The names of the members of the host's groups, which no one can take at the door.
    pub(super) members: BTreeMap<GroupName, Vec<String>>,
    connections: BTreeMap<StreamId, Connection>,
    seats: BTreeMap<SeatId, Seat>,
    actions: VecDeque<StreamAction>,
    file_tasks: VecDeque<(StreamId, PageFileTask)>,
    /// The number of pages so far.
    pages: u64,
    /// The connections that come from this computer.
    local: BTreeSet<StreamId>,
    /// The time in microseconds since 1970.
    unix_us: u64,
    sweep_at: Instant,
}

/// The other end of a connection.
#[derive(Debug)]
enum Connection {
    Browser(Browser),
    /// A socket that has not named the secret.
    Stranger {
        socket: PageSocket,
        until: Instant,
        challenge: Option<Challenge>,
    },
    /// A socket that has a group's code, and has knocked if it has a name.
    Caller {
        socket: PageSocket,
        until: Instant,
        group: GroupName,
        name: Option<UserName>,
    },
    Page(Page),
    /// A page of the service.
    Client(PageSocket),
}

/// A connected page.
#[derive(Debug)]
struct Page {
    socket: PageSocket,
    seat: SeatId,
    /// Whether it has come in with the link.
    is_linked: bool,
    /// Whether it is the host's, in a browser on this computer. Behind a proxy, that is unknown.
    is_local: bool,
    /// The name of its browser, if it shows notifications.
    notifies: Option<LineId>,
    /// Whether the timeline knows it.
    is_subscribed: bool,
    number: u64,
    /// The number of lines typed so far.
    typed: u64,
    heard_at: Instant,
    is_pinged: bool,
    /// Whether its next messages wait, because its session is behind.
    is_paused: bool,
    /// Lines of JSON for the next message.
    unsent: Vec<u8>,
    uploads: PageUploads,
}

impl Page {
    fn language(&self) -> Language {
        self.socket.options.language
    }

    /// Returns when a visitor's silent page gets a ping, or is closed after one, so that she no longer looks online.
    fn doubted_at(&self) -> Option<Instant> {
        let silence = if self.is_pinged { STALE_AFTER } else { STALE_AFTER / 2 };
        (self.seat != HOST).then_some(self.heard_at + silence)
    }

    fn next_line(&mut self) -> LineNumber {
        self.typed += 1;
        LineNumber { front_end: self.number, line: self.typed }
    }

    /// Puts the unsent lines into one message.
    fn flush(&mut self) {
        if !self.unsent.is_empty() {
            self.socket.send(String::from_utf8(std::mem::take(&mut self.unsent)).unwrap_or_default());
        }
    }
}

impl PageServer {
    /// Creates a server without users.
    pub(super) fn for_sessions(access: Access, reception: Reception) -> PageServer {
        PageServer::with(access, reception, &SITE, None)
    }
}

impl<S: Service> PageServer<S> {
    fn with(access: Access, reception: Reception, site: &'static Site, service: Option<S>) -> PageServer<S> {
        PageServer {
            access,
            site,
            service,
            reception,
            entrances: door::Entrances::default(),
            members: BTreeMap::new(),
            connections: BTreeMap::new(),
            seats: BTreeMap::new(),
            actions: VecDeque::new(),
            file_tasks: VecDeque::new(),
            pages: 0,
            local: BTreeSet::new(),
            unix_us: 0,
            sweep_at: Instant::ZERO,
        }
    }

    /// Returns who may come in from the network.
    pub(super) fn register(&self) -> &Register {
        self.reception.register()
    }

    /// Serves a session that has begun with this state.
    pub(super) fn seat(
        &mut self,
        now: Instant,
        seat: SeatId,
        snapshot: Snapshot,
        directories: PageDirectories,
    ) {
        let groups = seat.map(|name| self.register().groups_of(name));
        if groups.as_ref().is_none_or(|groups| !groups.is_empty()) {
            self.disconnect(seat);
            self.seats.insert(seat, Seat::new(snapshot, directories, groups, self.unix_us));
            seat.into_iter().for_each(|name| self.let_in(now, name));
        }
    }

    /// Notes what a session's pages call people and groups.
    pub(super) fn set_names(&mut self, id: SeatId, names: ScreenNames) {
        if let Some(seat) = self.seats.get_mut(&id) {
            seat.snapshot.screen_names = names;
        }
    }

    /// Passes an event of a session on to the pages that it concerns.
    pub(super) fn handle_event(&mut self, id: SeatId, event: PageEvent) {
        let PageEvent { at, event, answers, is_answer, is_typed } = event;
        let Some(seat) = self.seats.get_mut(&id) else { return };
        let over = seat.snapshot.apply(at, &event, is_answer);
        if let SessionEvent::Copies(news) = &event {
            if let CopyNews::Place(number, path) = news {
                self.handle_place(id, *number, path.as_ref());
            }
            return;
        }
        if matches!(event, SessionEvent::Ready { .. }) {
            for stream in self.streams(|it| it.seat() == Some(id)) {
                self.greet(stream);
            }
            return;
        }
        // Each line is made once for each language.
        let mut lines = BTreeMap::new();
        let mut askers = Vec::from_iter(answers);
        if let Some(answers) = answers
            && let Some(language) = seat.ledger.language_of(answers)
        {
            let line = lines.entry(language.tag()).or_insert(seat.line(at, &event, language));
            askers.extend(seat.ledger.answer(answers, line, is_answer));
        }
        for page in
            self.connections.values_mut().filter_map(Connection::as_page).filter(|page| page.seat == id)
        {
            let is_lean = page.socket.options.is_lean;
            if !is_lean {
                page.unsent.extend(over.iter().flat_map(|&number| page_json::over(at, number)));
            }
            if matches!(event, SessionEvent::Over(_) | SessionEvent::Bell) {
                continue;
            }
            let numbers =
                Vec::from_iter(askers.iter().filter(|it| it.front_end == page.number).map(|it| it.line));
            let is_for_all = !is_answer && (!is_lean || page_json::is_for_lean(&seat.snapshot, &event));
            if numbers.is_empty() && !is_for_all {
                continue;
            }
            let language = page.language();
            let line = lines.entry(language.tag()).or_insert_with(|| seat.line(at, &event, language));
            if numbers.is_empty() {
                page.unsent.extend(&*line);
            }
            page.unsent.extend(numbers.into_iter().flat_map(|number| page_json::answering(line, number)));
        }
        self.watch(id, &event, is_typed);
    }

    /// Sends a page its first lines, if its session is ready.
    fn greet(&mut self, stream: StreamId) {
        let Some(Connection::Page(page)) = self.connections.get(&stream) else { return };
        let about = self.about(page.seat, page.is_local);
        if let Some(Connection::Page(page)) = self.connections.get_mut(&stream)
            && let Some(seat) = self.seats.get(&page.seat)
        {
            page.unsent.extend(seat.beginning(about, page.socket.options));
        }
    }

    /// Returns the next line for a session.
    pub(super) fn poll_line(&mut self, seat: SeatId) -> Option<InputLine> {
        self.seats.get_mut(&seat)?.lines.pop_front()
    }

    /// Returns the next request for a session's timeline.
    pub(super) fn poll_request(&mut self, seat: SeatId) -> Option<(ScreenId, Request)> {
        self.seats.get_mut(&seat)?.requests.pop_front()
    }

    pub(super) fn has_requests(&self, seat: SeatId) -> bool {
        self.seats.get(&seat).is_some_and(|seat| !seat.requests.is_empty())
    }

    /// Passes an update of a session's timeline on to its page.
    pub(super) fn handle_update(&mut self, seat: SeatId, screen: ScreenId, update: &Update) {
        let mut pages = self.connections.values_mut().filter_map(Connection::as_page);
        if let Some(page) = pages.find(|page| page.seat == seat && page.number == screen) {
            let line = page_json::update(update);
            if page.socket.options.takes_gzip && !page.is_local && line.len() >= COMPRESS_FROM {
                page.flush();
                page.socket.send_gzipped(&line);
            } else {
                page.unsent.extend(line);
            }
        }
    }

    /// Sets the time that answers carry, in microseconds since 1970.
    pub fn set_time(&mut self, unix_us: u64) {
        self.unix_us = unix_us;
        self.reception.set_time(unix_us);
    }

    /// Returns the next task for the disk, and the connection that its answer goes to.
    pub(super) fn poll_file_task(&mut self) -> Option<(StreamId, PageFileTask)> {
        // A connection gets its answers in order, so all its tasks wait behind one whose file is not located yet.
        let mut waiting = Vec::new();
        for (place, (stream, task)) in self.file_tasks.iter().enumerate() {
            let is_unlocated =
                matches!(task, PageFileTask::Locate { .. }) && self.connections.contains_key(stream);
            if is_unlocated || waiting.contains(stream) {
                waiting.push(*stream);
            } else {
                return self.file_tasks.remove(place);
            }
        }
        None
    }

    /// Gives the tasks of a user's connections the path of the file with this number.
    fn handle_place(&mut self, id: SeatId, number: u32, path: Option<&PathBuf>) {
        for (stream, waiting) in std::mem::take(&mut self.file_tasks) {
            let task = match waiting {
                PageFileTask::Locate { number: its, task }
                    if its == number && self.seat_of_stream(stream) == Some(id) =>
                {
                    task.at(path.cloned())
                }
                other => other,
            };
            self.file_tasks.push_back((stream, task));
        }
    }

    fn seat_of_stream(&self, stream: StreamId) -> Option<SeatId> {
        match self.connections.get(&stream)? {
            Connection::Browser(Browser { transfer: Some(transfer), .. }) => {
                self.seat_of(stream, &transfer.secret)
            }
            connection => connection.seat(),
        }
    }

    /// Sends a page the answer to a request about a file.
    pub(super) fn handle_file_answer(&mut self, stream: StreamId, outcome: io::Result<FilePart>) {
        match self.connections.get_mut(&stream) {
            Some(Connection::Page(page)) => page.socket.send_bytes(page_files::message(outcome)),
            Some(Connection::Browser(Browser { transfer: Some(transfer), .. })) => {
                let response = transfer.response(outcome);
                self.respond(stream, response);
            }
            _ => {}
        }
    }

    /// Sends each page the lines that it has not received.
    pub(super) fn flush(&mut self) {
        self.report_entrances();
        for (&stream, connection) in &mut self.connections {
            if let Connection::Page(page) = connection {
                page.flush();
                self.actions.extend(write(stream, page.socket.take_bytes()));
            }
        }
    }

    /// Disconnects a user's pages, because they have missed events. They connect again and read the history.
    pub(super) fn disconnect(&mut self, seat: SeatId) {
        for stream in self.page_streams(|page| page.seat == seat) {
            self.close(stream, CloseCode::Again, "events are missing");
        }
    }

    /// Says goodbye to all pages, because the node ends.
    pub(super) fn end(&mut self) {
        for seat in self.seats.values_mut() {
            seat.uploads.delete_exports();
        }
        self.flush();
        self.close_where(CloseCode::Away, "the node has ended", |it| {
            matches!(it, Connection::Page(_) | Connection::Caller { .. })
        });
    }

    fn streams(&self, matches: impl Fn(&Connection) -> bool) -> Vec<StreamId> {
        self.connections
            .iter()
            .filter(|(_, connection)| matches(connection))
            .map(|(stream, _)| *stream)
            .collect()
    }

    fn page_streams(&self, matches: impl Fn(&Page) -> bool) -> Vec<StreamId> {
        self.streams(|it| matches!(it, Connection::Page(page) if matches(page)))
    }

    fn close_where(&mut self, code: CloseCode, reason: &'static str, matches: impl Fn(&Connection) -> bool) {
        self.streams(matches).into_iter().for_each(|stream| self.close(stream, code, reason));
    }

    /// Closes a socket, and says why.
    fn close(&mut self, stream: StreamId, code: CloseCode, reason: &'static str) {
        log::debug!("closing a connection to the page: {reason}");
        if let Some(socket) = self.connections.get_mut(&stream).and_then(Connection::socket) {
            socket.close(code, reason);
        }
        self.forget(stream);
    }

    /// Closes a connection once everything is written.
    fn forget(&mut self, stream: StreamId) {
        if let Some(socket) = self.connections.get_mut(&stream).map(Connection::socket) {
            let rest = socket.map(PageSocket::take_bytes).unwrap_or_default();
            self.actions.extend(write(stream, rest));
            self.actions.push_back(StreamAction::Close { stream });
            self.remove(stream);
        }
    }

    fn remove(&mut self, stream: StreamId) {
        self.local.remove(&stream);
        let Some(Connection::Page(page)) = self.connections.remove(&stream) else { return };
        let Some(seat) = self.seats.get_mut(&page.seat) else { return };
        if page.is_subscribed {
            seat.requests.push_back((page.number, Request::Close));
        }
        for path in page.uploads.end() {
            self.file_tasks.push_back((stream, PageFileTask::Delete { path }));
        }
    }

    fn test_silent_pages(&mut self, now: Instant) {
        for stream in self.page_streams(|page| page.doubted_at().is_some_and(|at| at <= now)) {
            match self.connections.get_mut(&stream) {
                Some(Connection::Page(page)) if !page.is_pinged => {
                    page.is_pinged = true;
                    page.socket.ping();
                    self.actions.extend(write(stream, page.socket.take_bytes()));
                }
                _ => self.close(stream, CloseCode::Again, "the page has been silent for too long"),
            }
        }
    }

    /// Deletes the uploads and exports that pages have abandoned.
    fn sweep(&mut self, now: Instant) {
        self.sweep_at = now + SWEEP_EVERY;
        for seat in self.seats.values_mut() {
            for path in seat.uploads.sweep() {
                self.file_tasks.push_back((NO_STREAM, PageFileTask::Delete { path }));
            }
        }
    }

    /// Handles the messages that have arrived on a socket.
    fn read(&mut self, now: Instant, stream: StreamId) {
        if let Some(Connection::Page(page)) = self.connections.get_mut(&stream) {
            page.heard_at = now;
            page.is_pinged = false;
        }
        while let Some(connection) = self.connections.get_mut(&stream) {
            if let Connection::Page(page) = connection {
                page.is_paused = self.seats.get(&page.seat).is_some_and(Seat::is_full);
                if page.is_paused {
                    return;
                }
            }
            let Some(socket) = connection.socket() else { return };
            match socket.poll() {
                Heard::Text(text) => self.handle_text(now, stream, &text),
                Heard::Bytes(_) if self.service.is_some() => {
                    self.close(stream, CloseCode::Unsupported, "expected text")
                }
                Heard::Bytes(message) => self.handle_file_request(stream, &message),
                Heard::Nothing => return self.actions.extend(write(stream, socket.take_bytes())),
                Heard::End => self.forget(stream),
            }
        }
    }

    /// Returns the paused pages whose sessions have room again.
    fn resumable(&self) -> Vec<StreamId> {
        self.page_streams(|page| page.is_paused && !self.seats.get(&page.seat).is_some_and(Seat::is_full))
    }

    fn handle_text(&mut self, now: Instant, stream: StreamId, text: &str) {
        let page = match self.connections.get_mut(&stream) {
            Some(Connection::Page(page)) => page,
            Some(Connection::Client(_)) => return self.reply(stream, |service| service.answer(stream, text)),
            Some(Connection::Caller { .. }) if text == PING => {
                return self.say(stream, &serde_json::json!({ "event": "pong" }));
            }
            Some(&mut Connection::Caller { group, name: None, .. }) => {
                return self.handle_knock(now, stream, group, text);
            }
            Some(Connection::Caller { .. }) => {
                return self.close(stream, CloseCode::Policy, "wait for the answer");
            }
            _ => return self.handle_stranger(now, stream, text),
        };
        let envelope: Envelope = serde_json::from_str(text).unwrap_or_default();
        let Some(seat) = self.seats.get_mut(&page.seat) else {
            return self.close(stream, CloseCode::Again, "the session has ended");
        };
        if text == PING {
            return page.unsent.extend(page_json::line_of(&serde_json::json!({ "event": "pong" })));
        }
        match envelope {
            Envelope { timeline: Some(request), .. } => {
                if !page.is_subscribed && page.language() != Language::ENGLISH {
                    seat.requests.push_back((page.number, Request::Language(page.language())));
                }
                page.is_subscribed = request != Request::Close;
                seat.requests.push_back((page.number, request));
            }
            Envelope { remember: Some(NewKey { key, former }), .. } => {
                if page.seat == HOST && !page.is_linked {
                    self.access.browsers.add(key, former.as_deref());
                }
            }
            Envelope { notifies: Some(browser), .. } => page.notifies = browser.try_into().ok(),
            Envelope { id: Some(id), line: Some(line), mark, .. } => {
                seat.handle_line_once(self.unix_us, page, &line, id, mark)
            }
            _ => seat.handle_line(self.unix_us, page, text),
        }
    }

    fn handle_file_request(&mut self, stream: StreamId, message: &[u8]) {
        let page = self.connections.get_mut(&stream).and_then(Connection::as_page);
        let Some((seat, page)) = page.and_then(|page| Some((self.seats.get_mut(&page.seat)?, page))) else {
            return self.close(stream, CloseCode::Policy, "wrong secret");
        };
        let own = self.file_tasks.iter().filter(|(its, _)| *its == stream).count();
        if own >= PAGES_MAX || self.file_tasks.len() >= FILE_TASKS_MAX {
            return self.close(stream, CloseCode::Again, "too many requests about files at once");
        }
        let task = match page.uploads.handle(message) {
            PageFileTask::Locate { number, task } => seat.locate(number, *task),
            task => task,
        };
        self.file_tasks.push_back((stream, task));
    }

    /// Makes a socket a page of this user.
    fn admit(&mut self, now: Instant, stream: StreamId, seat: SeatId, is_linked: bool) {
        let is_own = seat == HOST && !is_linked;
        // A phone that loses its network leaves its socket behind, so the oldest one makes room.
        let phones = self.page_streams(|page| page.seat == seat && (seat != HOST || page.is_linked));
        if !is_own && phones.len() >= VISITOR_PAGES_MAX {
            self.close(phones[0], CloseCode::Normal, "the page is open elsewhere");
        }
        if self.page_streams(|page| page.seat == seat).len() >= PAGES_MAX {
            let is_stale = |page: &Page| page.seat == seat && now.since(page.heard_at) >= STALE_AFTER;
            match self.page_streams(is_stale).first() {
                Some(&stale) => self.close(stale, CloseCode::Normal, "the page is open elsewhere"),
                None => return self.close(stream, CloseCode::Again, "too many pages are open"),
            }
        }
        if let Some(Connection::Stranger { socket, .. } | Connection::Caller { socket, .. }) =
            self.connections.remove(&stream)
            && let Some(user) = self.seats.get(&seat)
        {
            self.pages += 1;
            let page = Page {
                socket,
                seat,
                is_linked,
                is_local: is_own && self.local.contains(&stream) && !self.access.is_public(),
                notifies: None,
                is_subscribed: false,
                number: (self.pages - 1) % routing::LAST_PAGE + 1,
                heard_at: now,
                is_pinged: false,
                typed: 0,
                is_paused: false,
                unsent: Vec::new(),
                uploads: user.directories.uploads_of(self.pages),
            };
            if page.is_local && page.socket.options.is_lean {
                self.reception.note_language(page.language());
            }
            self.connections.insert(stream, Connection::Page(page));
            self.greet(stream);
        }
    }
}

impl<S: Service> StreamMachine for PageServer<S> {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, peer: SocketAddr) {
        if self.connections.len() >= CONNECTIONS_MAX {
            // A connection that is kept alive makes room, or else the one that has waited longest for its request or the secret.
            let waiting = self.connections.iter().filter_map(|(stream, connection)| {
                let is_served = matches!(connection, Connection::Browser(browser) if browser.is_served());
                Some((!is_served, connection.until()?, *stream))
            });
            let Some((.., oldest)) = waiting.min() else {
                return self.actions.push_back(StreamAction::Close { stream });
            };
            self.forget(oldest);
        }
        self.local.extend(peer.ip().to_canonical().is_loopback().then_some(stream));
        self.connections.insert(stream, Connection::Browser(Browser::new(now)));
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        match self.connections.get_mut(&stream).and_then(Connection::socket) {
            Some(socket) => socket.handle_bytes(bytes),
            None => self.handle_http(now, stream, bytes),
        }
        self.read(now, stream);
    }

    fn takes_bytes(&self, stream: StreamId) -> bool {
        !matches!(self.connections.get(&stream), Some(Connection::Page(Page { is_paused: true, .. })))
    }

    fn handle_closed(&mut self, _now: Instant, stream: StreamId) {
        self.remove(stream);
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        let is_late = |connection: &Connection| connection.until().is_some_and(|until| until <= now);
        self.dismiss(None, |_, until| until.is_some_and(|until| until <= now));
        self.reception.expire_personal_codes(now);
        // A slow browser is no intruder: its page may connect again.
        self.close_where(CloseCode::Again, "the secret did not come in time", is_late);
        for stream in self.resumable() {
            self.read(now, stream);
        }
        self.test_silent_pages(now);
        if self.sweep_at <= now {
            self.sweep(now);
        }
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        if !self.resumable().is_empty() {
            return Some(Wakeup { at: Instant::ZERO, reason: "web: read the lines that have waited" });
        }
        let deadline = |connection: &Connection| match connection {
            Connection::Page(page) => page.doubted_at(),
            other => other.until(),
        };
        let until = self.connections.values().filter_map(deadline).chain(self.reception.timeout()).min();
        let has_uploads = self.seats.values().any(|seat| !seat.uploads.is_empty());
        Wakeup::earliest(
            until.map(|at| Wakeup { at, reason: "web: a browser must say what it wants" }),
            has_uploads.then_some(Wakeup { at: self.sweep_at, reason: "web: delete abandoned uploads" }),
        )
    }
}

impl Connection {
    /// Returns the user whose page this is.
    fn seat(&self) -> Option<SeatId> {
        if let Connection::Page(page) = self { Some(page.seat) } else { None }
    }

    /// Returns the group and the login name with which this socket has knocked.
    fn knock(&self) -> Option<(GroupName, UserName)> {
        if let &Connection::Caller { group, name, .. } = self { Some((group, name?)) } else { None }
    }

    fn as_page(&mut self) -> Option<&mut Page> {
        if let Connection::Page(page) = self { Some(page) } else { None }
    }

    fn socket(&mut self) -> Option<&mut PageSocket> {
        match self {
            Connection::Browser(_) => None,
            Connection::Stranger { socket, .. }
            | Connection::Caller { socket, .. }
            | Connection::Client(socket)
            | Connection::Page(Page { socket, .. }) => Some(socket),
        }
    }

    /// Returns the latest time for the request or the secret.
    fn until(&self) -> Option<Instant> {
        match self {
            Connection::Browser(Browser { until, .. })
            | Connection::Stranger { until, .. }
            | Connection::Caller { until, .. } => Some(*until),
            Connection::Page(_) | Connection::Client(_) => None,
        }
    }
}

fn write(stream: StreamId, bytes: Vec<u8>) -> Option<StreamAction> {
    (!bytes.is_empty()).then_some(StreamAction::Write { stream, bytes })
}

#[cfg(test)]
mod tests;
