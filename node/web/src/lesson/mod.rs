//! Serves the page of `decury lesson`, which is in `page/`.
//!
//! A page sends its whole run over a WebSocket, and gets what to show. There is no secret, because an answer contains nothing
//! that was not in the question.

mod files;

use std::net::SocketAddr;

use decury_playground::Playground;
use decury_tracker::stream_machine::StreamId;

use super::access::Access;
use super::server::{PageServer, Service};

/// Returns the server of the lesson's page.
pub fn server(bound: SocketAddr) -> PageServer<Playground> {
    PageServer::for_service(Playground::default(), Access::new(bound, None, &[0; 32], false), &files::SITE)
}

impl Service for Playground {
    const HAS_SECRET: bool = false;

    fn answer(&mut self, _: StreamId, text: &str) -> Option<String> {
        Some(Playground::answer(self, text))
    }
}
