//! The server's part in connections that are no sockets.

use std::time::Duration;

use decury::base::time::Instant;
use decury_tracker::stream_machine::StreamId;
use tungstenite::protocol::Role;

use super::{ADMIT_WITHIN, Connection, HOST, PageServer, SeatId, Service, write};
use crate::access::is_same;
use crate::fetch_socket::{FetchRequest, FetchSocket, Post};
use crate::page_socket::PageSocket;
use crate::reception::Entry;
use crate::request::{self, HttpAnswer};
use crate::response::{CONTINUE, HttpResponse};
use crate::transfer::{Resource, Transfer};

/// Time for the next request, and for further bytes of an upload.
pub(super) const KEEP_ALIVE: Duration = Duration::from_secs(30);
/// The bytes after which a connection closes. This bounds what waits for a client that asks and never reads.
const SENT_MAX: usize = 256 << 10;
/// The same for a client that knows a secret.
const TRANSFERRED_MAX: usize = 4 << 20;

/// A connection that takes one request after the other.
#[derive(Debug)]
pub(super) struct Browser {
    request: Vec<u8>,
    pub(super) until: Instant,
    sent: usize,
    /// Whether this request has had its interim answer.
    may_continue: bool,
    /// The request that waits for the disk.
    pub(super) transfer: Option<Transfer>,
}

impl Browser {
    pub(super) fn new(now: Instant) -> Browser {
        Browser {
            request: Vec::new(),
            until: now + ADMIT_WITHIN,
            sent: 0,
            may_continue: false,
            transfer: None,
        }
    }

    /// Whether it has had an answer.
    pub(super) fn is_served(&self) -> bool {
        self.sent > 0
    }
}

impl<S: Service> PageServer<S> {
    /// Takes further bytes of a request.
    pub(super) fn handle_http(&mut self, now: Instant, stream: StreamId, bytes: &[u8]) {
        let Some(Connection::Browser(browser)) = self.connections.get_mut(&stream) else { return };
        if let Some(transfer) = &mut browser.transfer {
            // A client that does not wait for its answer must ask again.
            transfer.keeps_alive &= bytes.is_empty();
            return;
        }
        browser.request.extend(bytes);
        match request::answer(&self.access, self.site, &browser.request) {
            HttpAnswer::Later => {}
            HttpAnswer::Whole(response) => {
                browser.until = now + KEEP_ALIVE;
                self.respond(stream, response);
            }
            HttpAnswer::Transfer(transfer) => self.handle_transfer(now, stream, transfer),
            HttpAnswer::Socket { response, request_len, options } => {
                let mut socket = PageSocket::at(Role::Server);
                socket.options = options;
                socket.handle_bytes(&browser.request[request_len..]);
                self.open_socket(now, stream, socket, response);
            }
            HttpAnswer::Fetch(FetchRequest::Open { id }, options) => {
                let (socket, response) = FetchSocket::open(id);
                let response = response.encode(Some(self.unix_us));
                self.open_socket(now, stream, PageSocket::over_fetch(socket, options), response);
            }
            HttpAnswer::Fetch(FetchRequest::Post(post), _) => self.handle_post(now, stream, &post),
        }
    }

    fn open_socket(&mut self, now: Instant, stream: StreamId, socket: PageSocket, response: Vec<u8>) {
        self.actions.extend(write(stream, response));
        self.connections
            .insert(stream, Connection::Stranger { socket, until: now + ADMIT_WITHIN, challenge: None });
        if !S::HAS_SECRET {
            self.admit_client(stream);
        }
    }

    /// Checks the id before the content has arrived, and then passes the messages to their socket.
    fn handle_post(&mut self, now: Instant, stream: StreamId, post: &Post) {
        let has_id = |(its, connection): (&StreamId, &mut Connection)| {
            is_same(&connection.socket()?.as_fetch()?.id, &post.id).then_some(*its)
        };
        let Some(target) = self.connections.iter_mut().find_map(has_id) else {
            return self.respond(stream, HttpResponse::plain("410 Gone", "this socket is closed"));
        };
        let Some(Connection::Browser(browser)) = self.connections.get_mut(&stream) else { return };
        browser.until = now + KEEP_ALIVE;
        let Some(content) = browser.request.get(post.content.clone()).map(<[u8]>::to_vec) else { return };
        let keeps_alive = browser.request.len() == post.content.end;
        let socket =
            self.connections.get_mut(&target).and_then(Connection::socket).and_then(PageSocket::as_fetch);
        let is_taken = socket.is_some_and(|socket| socket.take(post, &content));
        let mut response = HttpResponse::plain(if is_taken { "200 OK" } else { "409 Conflict" }, "");
        response.keeps_alive = keeps_alive;
        self.respond(stream, response);
        self.read(now, target);
    }

    /// Checks the secret before the content has arrived, and then passes the request to the disk or the service.
    fn handle_transfer(&mut self, now: Instant, stream: StreamId, mut transfer: Transfer) {
        let Some(seat) = self.seat_of(stream, &transfer.secret) else {
            return self.respond(stream, transfer.refusal("403 Forbidden", "wrong secret"));
        };
        let seat = self.seats.get_mut(&seat);
        if seat.is_none() && self.service.is_none() {
            return self.respond(stream, transfer.refusal("503 Service Unavailable", "the host is starting"));
        }
        let Some(Connection::Browser(browser)) = self.connections.get_mut(&stream) else { return };
        browser.until = now + KEEP_ALIVE;
        let content = browser.request.get(transfer.content.clone());
        let is_offered = matches!((&transfer.resource, &seat), (Resource::Upload(id, _), Some(seat)) if seat.ledger.knows(id));
        // A browser that is still sending would miss the answer.
        if is_offered && (content.is_some() || transfer.awaits_continue) {
            return self.respond(stream, transfer.refusal("410 Gone", "this file has been offered"));
        }
        let Some(content) = content else {
            if transfer.awaits_continue && !browser.may_continue {
                browser.may_continue = true;
                self.actions.extend(write(stream, CONTINUE.to_vec()));
            }
            return;
        };
        transfer.keeps_alive &= browser.request.len() == transfer.content.end;
        if let Some(seat) = seat {
            self.file_tasks.push_back((stream, seat.task_for(&transfer, content)));
            browser.transfer = Some(transfer);
        } else if let Some(service) = &mut self.service {
            let response = service.transfer(&transfer, content);
            self.respond(stream, response);
        }
    }

    pub(super) fn seat_of(&self, stream: StreamId, secret: &str) -> Option<SeatId> {
        match self.reception.entry(secret) {
            Some(Entry::Link) => Some(HOST),
            Some(Entry::Visitor(name)) => Some(Some(name)),
            Some(Entry::Door(_) | Entry::Knock(..) | Entry::Personal(_)) => None,
            None => (self.may_be_owner(stream) && self.access.opens(secret)).then_some(HOST),
        }
    }

    pub(super) fn respond(&mut self, stream: StreamId, mut response: HttpResponse) {
        let Some(Connection::Browser(browser)) = self.connections.get_mut(&stream) else { return };
        let limit = if browser.transfer.take().is_some() { TRANSFERRED_MAX } else { SENT_MAX };
        response.keeps_alive &= browser.sent < limit;
        let stays = response.keeps_alive;
        let bytes = response.encode(Some(self.unix_us));
        browser.sent += bytes.len();
        browser.request = Vec::new();
        browser.may_continue = false;
        self.actions.extend(write(stream, bytes));
        if !stays {
            self.forget(stream);
        }
    }
}
