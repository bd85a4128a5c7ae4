//! The server's part in a page that has no session. A [`Service`] answers such a page in the place of a seat.

use std::convert::Infallible;

use decury_model::Language;
use decury_tracker::stream_machine::StreamId;

use super::{Connection, PageServer, write};
use crate::access::Access;
use crate::reception::{Reception, Register};
use crate::response::HttpResponse;
use crate::site::Site;
use crate::transfer::Transfer;

/// What a page without a session is for.
pub trait Service {
    /// Whether a socket must begin with the secret.
    const HAS_SECRET: bool = true;

    /// Returns the first message for a page that has come in.
    fn greet(&mut self, _stream: StreamId, _language: Language) -> Option<String> {
        None
    }

    /// Returns the answer to a page's message, if one follows at once.
    fn answer(&mut self, stream: StreamId, text: &str) -> Option<String>;

    /// Returns the answer to a request about a file, which has named the secret.
    fn transfer(&mut self, transfer: &Transfer, _content: &[u8]) -> HttpResponse {
        transfer.refusal("404 Not Found", "this page has no files")
    }
}

/// The server of sessions has no service.
impl Service for Infallible {
    fn answer(&mut self, _: StreamId, _: &str) -> Option<String> {
        match *self {}
    }
}

impl<S: Service> PageServer<S> {
    pub(crate) fn for_service(service: S, access: Access, site: &'static Site) -> PageServer<S> {
        // Only a host can open a door, so this reception never makes a code from its seed.
        PageServer::with(access, Reception::new(Register::default(), [0; 32]), site, Some(service))
    }

    /// Whether a page of the service is connected.
    pub fn has_pages(&self) -> bool {
        self.connections.values().any(|connection| matches!(connection, Connection::Client(_)))
    }

    /// Sends a message to a page of the service, if it is still there.
    pub(crate) fn send(&mut self, stream: StreamId, text: String) {
        if let Some(Connection::Client(socket)) = self.connections.get_mut(&stream) {
            socket.send(text);
            self.actions.extend(write(stream, socket.take_bytes()));
        }
    }

    /// Makes a stranger's socket a page of the service.
    pub(super) fn admit_client(&mut self, stream: StreamId) {
        if let Some(Connection::Stranger { socket, .. }) = self.connections.remove(&stream) {
            let language = socket.options.language;
            self.connections.insert(stream, Connection::Client(socket));
            self.reply(stream, |service| service.greet(stream, language));
        }
    }

    /// Sends a page what the service says, if anything.
    pub(super) fn reply(&mut self, stream: StreamId, ask: impl FnOnce(&mut S) -> Option<String>) {
        if let Some(text) = self.service.as_mut().and_then(ask) {
            self.send(stream, text);
        }
    }
}
