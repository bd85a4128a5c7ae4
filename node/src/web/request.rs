//! HTTP (RFC 9110 and 9112): understands a browser's request, and writes the answer.

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;
use tungstenite::error::{Error, ProtocolError};
use tungstenite::handshake::machine::TryParse as _;
use tungstenite::handshake::server::{Request, create_response, write_response};
use tungstenite::http::Uri;

use super::access::Access;
use super::files::PageFile;

/// The longest request in bytes. A browser also sends the cookies of all other programs at the same host.
pub(super) const REQUEST_MAX: usize = 64 * 1024;
/// The largest number of headers.
const HEADERS_MAX: usize = 100;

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

/// Returns the file of a page at a path.
type FindFile = fn(&str) -> Option<&'static PageFile>;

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

/// An answer after which the connection closes.
#[derive(Debug)]
struct HttpResponse {
    status: &'static str,
    /// Further headers, each with its line end.
    headers: String,
    /// The content's media type.
    kind: &'static str,
    content: &'static str,
}

/// Answers a request, as far as it has arrived. `unix_us` is the time in microseconds since 1970.
pub(super) fn answer(access: &Access, find: FindFile, unix_us: u64, bytes: &[u8]) -> HttpAnswer {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let response = match request.parse(bytes) {
        Ok(httparse::Status::Complete(request_len)) => match route(access, find, &request) {
            Some(response) => response,
            None => match upgrade(bytes) {
                Ok(response) => return HttpAnswer::Socket { response, request_len },
                Err(response) => response,
            },
        },
        Ok(httparse::Status::Partial) if bytes.len() < REQUEST_MAX => return HttpAnswer::Later,
        Ok(httparse::Status::Partial) | Err(httparse::Error::TooManyHeaders) => {
            plain("431 Request Header Fields Too Large", "The request is too long.")
        }
        Err(httparse::Error::Version) => plain("505 HTTP Version Not Supported", "Decury speaks HTTP/1.1."),
        Err(_) => not_understood(),
    };
    HttpAnswer::Whole(response.encode(unix_us, request.method != Some("HEAD")))
}

/// Returns the answer to a complete request, or `None` if it may become a socket.
fn route(access: &Access, find: FindFile, request: &httparse::Request<'_, '_>) -> Option<HttpResponse> {
    let values = |name: &str| -> Vec<&str> {
        let named = request.headers.iter().filter(|header| header.name.eq_ignore_ascii_case(name));
        named.map(|header| str::from_utf8(header.value).unwrap_or_default().trim()).collect()
    };
    let Some(target) = request.path.and_then(|path| path.parse::<Uri>().ok()) else {
        return Some(not_understood());
    };
    // No browser leaves out the host, so a request without one comes from no other site.
    let host = match values("host")[..] {
        [] if request.version == Some(0) => None,
        [host] => Some(host),
        _ => return Some(plain("400 Bad Request", "A request needs exactly one Host header.")),
    };
    let host = target.authority().map(|authority| authority.as_str()).or(host);
    if host.is_some_and(|host| !access.allows_host(host)) {
        let advice =
            "Open the page at the address that Decury has printed. Behind a proxy, start it with --web-url.";
        return Some(plain("403 Forbidden", advice));
    }
    if !matches!(request.method, Some("GET" | "HEAD")) {
        let headers = "Allow: GET, HEAD\r\n".to_owned();
        return Some(HttpResponse {
            headers,
            ..plain("405 Method Not Allowed", "The page can only be read.")
        });
    }
    let is_own = |origin: &str| host.is_some_and(|host| access.allows_origin(origin, host));
    let exists = |path: &&str| matches!(*path, "" | SOCKET) || find(path).is_some();
    Some(match access.paths(target.path()).find(exists) {
        Some(SOCKET) if matches!(values("origin")[..], [origin] if is_own(origin)) => return None,
        Some(SOCKET) => plain("403 Forbidden", "Only Decury's own page may connect here."),
        // The page names its files relative to a path that ends with a slash.
        Some("") => {
            let headers = format!("Location: {}/\r\n", target.path());
            HttpResponse { headers, ..plain("307 Temporary Redirect", "") }
        }
        path => match path.and_then(find) {
            Some(file) => HttpResponse { kind: file.kind, ..plain("200 OK", file.text) },
            None => plain("404 Not Found", "There is nothing at this address."),
        },
    })
}

/// Returns the bytes that accept a WebSocket.
fn upgrade(bytes: &[u8]) -> Result<Vec<u8>, HttpResponse> {
    let other = || {
        plain("400 Bad Request", "This address is for Decury's own page. A proxy must pass WebSockets on.")
    };
    let (_, request) = Request::try_parse(bytes).ok().flatten().ok_or_else(other)?;
    let mut response = Vec::new();
    match create_response(&request).and_then(|accepted| write_response(&mut response, &accepted)) {
        Ok(()) => Ok(response),
        Err(Error::Protocol(ProtocolError::MissingSecWebSocketVersionHeader)) => {
            let headers = "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n".to_owned();
            Err(HttpResponse { headers, ..plain("426 Upgrade Required", "Decury speaks WebSocket 13.") })
        }
        Err(_) => Err(other()),
    }
}

fn not_understood() -> HttpResponse {
    plain("400 Bad Request", "Decury did not understand this request.")
}

fn plain(status: &'static str, content: &'static str) -> HttpResponse {
    HttpResponse { status, headers: String::new(), kind: "text/plain; charset=utf-8", content }
}

impl HttpResponse {
    fn encode(self, unix_us: u64, has_content: bool) -> Vec<u8> {
        let HttpResponse { status, headers, kind, content } = self;
        let date = Timestamp::from_microsecond(unix_us.cast_signed())
            .and_then(|now| DateTimePrinter::new().timestamp_to_rfc9110_string(&now));
        let date = date.map(|date| format!("Date: {date}\r\n")).unwrap_or_default();
        let (len, content) = (content.len(), if has_content { content } else { "" });
        let about = format!("Content-Type: {kind}\r\nContent-Length: {len}\r\n");
        format!("HTTP/1.1 {status}\r\n{date}{about}{headers}{HEADERS}\r\n{content}").into_bytes()
    }
}
