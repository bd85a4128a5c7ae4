//! Writes an answer in HTTP (RFC 9110 and 9112).

use std::fmt::Display;

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;

/// Headers of every answer: no other site may embed it, and the browser must not guess its type.
const HEADERS: &str = "Cross-Origin-Resource-Policy: same-origin\r\nX-Content-Type-Options: nosniff\r\n";

/// The interim answer to a client that waits before it sends its content.
pub(super) const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";

#[derive(Debug)]
pub struct HttpResponse {
    status: &'static str,
    /// Each header with its line end.
    headers: String,
    content: Vec<u8>,
    /// For `HEAD`, this may be the length of content that was not read. Without one, the content ends with the connection.
    pub(super) length: Option<u64>,
    pub(super) cache_control: &'static str,
    /// The content security policy. By default, content can do nothing if a browser opens it as a page.
    pub(super) policy: Option<Box<str>>,
    /// Whether only the headers are sent.
    pub(super) is_head: bool,
    pub(super) keeps_alive: bool,
}

impl HttpResponse {
    pub(super) fn new(status: &'static str, media_type: &str, content: Vec<u8>) -> HttpResponse {
        HttpResponse {
            status,
            headers: format!("Content-Type: {media_type}\r\n"),
            length: Some(content.len() as u64),
            content,
            cache_control: "no-store",
            policy: Some("default-src 'none'; sandbox; frame-ancestors 'none'".into()),
            is_head: false,
            keeps_alive: false,
        }
    }

    pub(super) fn plain(status: &'static str, text: &str) -> HttpResponse {
        HttpResponse::new(status, "text/plain; charset=utf-8", text.into())
    }

    pub(super) fn header(mut self, name: &str, value: impl Display) -> HttpResponse {
        self.headers.push_str(&format!("{name}: {value}\r\n"));
        self
    }

    /// `unix_us` is the time in microseconds since 1970, if it is known.
    pub(super) fn encode(self, unix_us: Option<u64>) -> Vec<u8> {
        let HttpResponse { status, headers, content, cache_control, policy, is_head, length, keeps_alive } =
            self;
        let now = unix_us.and_then(|unix_us| Timestamp::from_microsecond(unix_us.cast_signed()).ok());
        let date = now.and_then(|now| DateTimePrinter::new().timestamp_to_rfc9110_string(&now).ok());
        let date = date.map(|date| format!("Date: {date}\r\n")).unwrap_or_default();
        let length = length.map(|it| format!("Content-Length: {it}\r\n")).unwrap_or_default();
        let policy = policy.map(|it| format!("Content-Security-Policy: {it}\r\n")).unwrap_or_default();
        // HTTP/1.1 keeps a connection by default.
        let connection = if keeps_alive { "" } else { "Connection: close\r\n" };
        let mut bytes = format!(
            "HTTP/1.1 {status}\r\n{date}{headers}{length}{policy}\
             {HEADERS}Cache-Control: {cache_control}\r\n{connection}\r\n"
        )
        .into_bytes();
        if !is_head {
            bytes.extend(content);
        }
        bytes
    }
}
