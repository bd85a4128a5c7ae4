//! HTTP: understands a browser's request, and writes the answer.

use tungstenite::handshake::machine::TryParse as _;
use tungstenite::handshake::server::{Request, create_response, write_response};

use super::access::Access;
use super::files;

/// The longest request in bytes.
pub(super) const REQUEST_MAX: usize = 16 * 1024;

/// The path of the socket.
const SOCKET: &str = "/socket";

/// Headers of every answer.
///
/// The browser must load nothing from elsewhere, run no script inside the page's text, tell no other site about the
/// page, and never show it inside another page.
const HEADERS: &str = "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' blob:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n\
    Cross-Origin-Opener-Policy: same-origin\r\n\
    Cross-Origin-Resource-Policy: same-origin\r\n\
    Referrer-Policy: no-referrer\r\n\
    X-Content-Type-Options: nosniff\r\n\
    Cache-Control: no-store\r\n\
    Connection: close\r\n";

/// The answer to a request.
#[derive(Debug)]
pub(super) enum HttpAnswer {
    /// The request is not complete yet.
    Later,
    /// These bytes, after which the connection closes.
    Whole(Vec<u8>),
    /// These bytes, after which the connection is a WebSocket that has already received the rest of `request`.
    Socket { response: Vec<u8>, request_len: usize },
}

/// Answers a request, as far as it has arrived.
pub(super) fn answer(access: &Access, request: &[u8]) -> HttpAnswer {
    let (request_len, request) = match Request::try_parse(request) {
        Ok(Some(parsed)) => parsed,
        Ok(None) if request.len() < REQUEST_MAX => return HttpAnswer::Later,
        Ok(None) => return refuse("431 Request Header Fields Too Large", "The request is too long."),
        Err(_) => return refuse("400 Bad Request", "Decury did not understand this request."),
    };
    let header = |name| request.headers().get(name).and_then(|value| value.to_str().ok()).unwrap_or_default();
    let host = header("host");
    if !access.allows_host(host) {
        return refuse("403 Forbidden", "Open the page at the address that Decury has printed.");
    }
    match request.uri().path() {
        SOCKET if !access.allows_origin(header("origin"), host) => {
            refuse("403 Forbidden", "Only Decury's own page may connect here.")
        }
        SOCKET => {
            let mut response = Vec::new();
            let written =
                create_response(&request).and_then(|accepted| write_response(&mut response, &accepted));
            match written {
                Ok(()) => HttpAnswer::Socket { response, request_len },
                Err(_) => refuse("400 Bad Request", "This address is for Decury's own page."),
            }
        }
        path => match files::find(path) {
            Some(file) => HttpAnswer::Whole(response("200 OK", file.kind, &file.served())),
            None => refuse("404 Not Found", "There is nothing at this address."),
        },
    }
}

fn refuse(status: &str, text: &str) -> HttpAnswer {
    HttpAnswer::Whole(response(status, "text/plain; charset=utf-8", text))
}

fn response(status: &str, kind: &str, text: &str) -> Vec<u8> {
    let len = text.len();
    format!("HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {len}\r\n{HEADERS}\r\n{text}")
        .into_bytes()
}
