//! A user's files over HTTP, one part in each request.
//!
//! The secret is in a header. No link, form or other site can send that, so a browser never opens a file as a page.

use std::io;
use std::ops::Range;

use data_encoding::BASE64URL_NOPAD;
use decury_files::explain;
use decury_model::Language;

use super::head::{Head, number};
use super::page_files::{FilePart, PART_MAX};
use super::page_lines::LineId;
use super::response::HttpResponse;

#[derive(Debug)]
pub(super) enum Resource {
    /// A file that the node has offered or received, by its number.
    File(u32),
    /// An export, by its name.
    Export(String),
    /// The file that a line will offer, and its name.
    Upload(LineId, String),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Action {
    /// Find out the size, for `HEAD`.
    Measure,
    ReadWhole,
    Read {
        at: u64,
        len: u64,
    },
    /// Read the last bytes.
    ReadEnd {
        len: u64,
    },
    Append {
        at: u64,
    },
    Delete,
}

/// A request about a user's file.
#[derive(Debug)]
pub struct Transfer {
    pub(super) resource: Resource,
    pub(super) action: Action,
    pub(super) secret: String,
    /// The place of the content in the request's bytes.
    pub(super) content: Range<usize>,
    pub(super) awaits_continue: bool,
    pub(super) keeps_alive: bool,
    /// That of a refusal.
    language: Language,
}

impl Resource {
    pub(super) fn at(path: &str) -> Option<Resource> {
        let decode = |name: &str| String::from_utf8(BASE64URL_NOPAD.decode(name.as_bytes()).ok()?).ok();
        match Vec::from_iter(path.splitn(4, '/'))[..] {
            ["", "files", number] => number.parse().ok().map(Resource::File),
            ["", "exports", name] => decode(name).map(Resource::Export),
            ["", "uploads", id, name] => {
                Some(Resource::Upload(id.to_owned().try_into().ok()?, decode(name)?))
            }
            _ => None,
        }
    }
}

impl Transfer {
    /// Reads a request for a resource, or returns its refusal.
    pub(super) fn new(resource: Resource, head: &Head<'_>) -> Result<Transfer, HttpResponse> {
        let methods: &[&str] = match resource {
            Resource::File(_) => &["GET", "HEAD"],
            Resource::Export(_) => &["GET", "HEAD", "DELETE"],
            Resource::Upload(..) => &["PATCH", "DELETE"],
        };
        if !methods.contains(&head.method) {
            let response = HttpResponse::plain("405 Method Not Allowed", "this address takes other methods");
            return Err(response.header("Allow", methods.join(", ")));
        }
        let value = |name| head.values(name).join(",");
        let action = match head.method {
            "HEAD" => Action::Measure,
            // No file has a tag or a date that the condition could match.
            "GET" if !value("if-range").is_empty() => Action::ReadWhole,
            "GET" => range(&value("range")).unwrap_or(Action::ReadWhole),
            "DELETE" => Action::Delete,
            _ => match number(&value("upload-offset")) {
                Some(at) => Action::Append { at },
                None => return Err(HttpResponse::plain("400 Bad Request", "a part needs Upload-Offset")),
            },
        };
        let content = match head.content_len() {
            Some(len @ 0..=PART_MAX) => head.len..head.len + len,
            Some(_) => {
                return Err(HttpResponse::plain("413 Content Too Large", "a part has at most 256 KiB"));
            }
            None => return Err(HttpResponse::plain("411 Length Required", "a part needs Content-Length")),
        };
        let keeps_alive = head.lists("connection", "keep-alive");
        let awaits_continue = head.awaits_continue();
        Ok(Transfer {
            resource,
            action,
            secret: value("decury-secret"),
            content,
            awaits_continue,
            keeps_alive,
            language: head.language(),
        })
    }

    /// Returns an answer that refuses the request.
    pub(super) fn refusal(&self, status: &'static str, text: &str) -> HttpResponse {
        let mut response = HttpResponse::plain(status, self.language.text(text));
        response.is_head = self.action == Action::Measure;
        response
    }

    /// Returns the answer, once the disk has done its work.
    pub(super) fn response(&self, outcome: io::Result<FilePart>) -> HttpResponse {
        let mut response = match (outcome, self.action) {
            (Ok(part), _) => self.success(part),
            (Err(error), Action::Append { .. }) => self.refusal("507 Insufficient Storage", &explain(&error)),
            (Err(error), _) => self.refusal("404 Not Found", &explain(&error)),
        };
        response.keeps_alive = self.keeps_alive;
        response
    }

    fn success(&self, FilePart { end, size, content }: FilePart) -> HttpResponse {
        let at = end.saturating_sub(content.len() as u64);
        let download = |status| {
            HttpResponse::new(status, "application/octet-stream", content)
                .header("Content-Disposition", "attachment")
                .header("Accept-Ranges", "bytes")
        };
        match self.action {
            Action::Measure => {
                let mut response = download("200 OK");
                response.is_head = true;
                response.length = Some(size);
                response
            }
            Action::ReadWhole | Action::Read { at: 0, .. } | Action::ReadEnd { len: 1.. } if size == 0 => {
                download("200 OK")
            }
            Action::ReadWhole if end == size => download("200 OK"),
            Action::ReadWhole => {
                HttpResponse::plain("400 Bad Request", "a file above 256 KiB needs Range: bytes=FIRST-LAST")
            }
            Action::Read { .. } | Action::ReadEnd { .. } if at < end => download("206 Partial Content")
                .header("Content-Range", format!("bytes {at}-{}/{size}", end - 1)),
            Action::Read { .. } | Action::ReadEnd { .. } => {
                HttpResponse::plain("416 Range Not Satisfiable", "the file is shorter")
                    .header("Content-Range", format!("bytes */{size}"))
            }
            Action::Append { at } => {
                let fits = at.checked_add(self.content.len() as u64) == Some(size);
                HttpResponse::plain(if fits { "200 OK" } else { "409 Conflict" }, "")
                    .header("Upload-Offset", size)
            }
            Action::Delete => HttpResponse::plain("200 OK", ""),
        }
    }
}

/// Reads `bytes=FIRST-`, `bytes=FIRST-LAST` or `bytes=-LENGTH`. A server may ignore any other range.
fn range(header: &str) -> Option<Action> {
    let (unit, range) = header.split_once('=')?;
    if !unit.eq_ignore_ascii_case("bytes") {
        return None;
    }
    let (at, last) = match range.trim().split_once('-')? {
        ("", len) => return Some(Action::ReadEnd { len: number(len)? }),
        (first, "") => (number(first)?, u64::MAX),
        (first, last) => (number(first)?, number(last)?),
    };
    Some(Action::Read { at, len: last.checked_sub(at)?.saturating_add(1) })
}
