//! Carries a socket's messages over plain requests, for browsers and proxies that open no WebSocket.
//!
//! The answer to `GET lines` stays open, and has a line for each event. Each `POST lines` brings the page's next messages, one in
//! each line. The page invents an id that connects the two (`Decury-Socket`), and numbers its posts (`Decury-Post`). A line with
//! the field `socket` says `open`, `ping` or `close`. `page/fetch-socket.js` is the other end.

use std::collections::VecDeque;
use std::ops::{Range, RangeInclusive};

use serde_json::json;

use super::head::{Head, number};
use super::page_files::PAGE_MESSAGE_MAX;
use super::page_json::line_of;
use super::response::HttpResponse;

/// The length of an id. Whoever knows it can write as the page, so a short one must not do.
const ID_LEN: RangeInclusive<usize> = 16..=64;

#[derive(Debug)]
pub(super) struct FetchSocket {
    pub(super) id: String,
    /// The number of requests that have brought messages.
    posts: u64,
    pub(super) arrived: VecDeque<String>,
    pub(super) leaving: Vec<u8>,
}

#[derive(Debug)]
pub(super) enum FetchRequest {
    Open { id: String },
    Post(Post),
}

#[derive(Debug)]
pub(super) struct Post {
    pub(super) id: String,
    /// The number of earlier ones.
    number: u64,
    /// The place of the messages in the request's bytes.
    pub(super) content: Range<usize>,
}

impl FetchRequest {
    /// Reads a request for `lines`, or returns its refusal. No link or form can send these headers.
    pub(super) fn new(head: &Head<'_>) -> Result<FetchRequest, HttpResponse> {
        let (id, number) =
            (head.values("decury-socket").join(","), number(&head.values("decury-post").join(",")));
        match (head.method, number, head.content_len()) {
            _ if !ID_LEN.contains(&id.len()) => Err(bad_request()),
            ("GET", ..) => Ok(FetchRequest::Open { id }),
            ("POST", Some(number), Some(len @ 0..=PAGE_MESSAGE_MAX)) => {
                Ok(FetchRequest::Post(Post { id, number, content: head.len..head.len + len }))
            }
            _ => Err(bad_request()),
        }
    }
}

fn bad_request() -> HttpResponse {
    HttpResponse::plain("400 Bad Request", "This address is for Decury's own page.")
}

impl FetchSocket {
    /// Returns the socket, and the headers of the answer that its lines continue.
    pub(super) fn open(id: String) -> (FetchSocket, HttpResponse) {
        // Without this header, nginx would wait for the end.
        let mut response = HttpResponse::new("200 OK", "application/octet-stream", Vec::new())
            .header("X-Accel-Buffering", "no");
        response.length = None;
        let mut socket = FetchSocket { id, posts: 0, arrived: VecDeque::new(), leaving: Vec::new() };
        // Safari reports no answer before its first byte.
        socket.leaving = line_of(&json!({ "socket": "open" }));
        (socket, response)
    }

    /// Takes the messages of a request. Returns false if it is not the next one, since a browser may repeat a request by itself.
    ///
    /// It is also refused while the messages of the last one wait. The page then connects again, and repeats its lines.
    pub(super) fn take(&mut self, post: &Post, content: &[u8]) -> bool {
        let is_next = post.number == self.posts && self.arrived.is_empty();
        if is_next {
            self.posts += 1;
            self.arrived.extend(String::from_utf8_lossy(content).split('\n').map(str::to_owned));
        }
        is_next
    }

    pub(super) fn send(&mut self, text: &str) {
        self.leaving.extend(text.trim_end_matches('\n').as_bytes());
        self.leaving.push(b'\n');
    }

    pub(super) fn ping(&mut self) {
        self.leaving.extend(line_of(&json!({ "socket": "ping" })));
    }

    pub(super) fn close(&mut self, code: u16, reason: &str) {
        self.leaving.extend(line_of(&json!({ "socket": "close", "code": code, "reason": reason })));
    }
}
