//! HTTP (RFC 9110 and 9112): understands a browser's request, and answers those for the page's own files.

use decury_model::{Language, translatable};
use tungstenite::error::{Error, ProtocolError};
use tungstenite::handshake::machine::TryParse as _;
use tungstenite::handshake::server::{Request, create_response, write_response};
use tungstenite::http::Uri;

use super::access::Access;
use super::fetch_socket::FetchRequest;
use super::head::Head;
use super::public_url::WebOrigin;
use super::response::HttpResponse;
use super::site::{Edition, INDEX, Site, SiteFile, is_code};
use super::transfer::{Resource, Transfer};

/// The longest request in bytes, without its content. A browser also sends the cookies of all other programs at the same host.
pub(super) const REQUEST_MAX: usize = 64 * 1024;
/// The largest number of headers.
const HEADERS_MAX: usize = 100;

/// What follows from a request.
#[derive(Debug)]
pub(super) enum HttpAnswer {
    /// Its headers are not complete yet.
    Later,
    Whole(HttpResponse),
    /// These bytes, after which the connection is a WebSocket that has already received the rest of `request`.
    Socket {
        response: Vec<u8>,
        request_len: usize,
        options: SocketOptions,
    },
    /// It stands in for a WebSocket.
    Fetch(FetchRequest, SocketOptions),
    /// It is about a user's file. Its secret is not checked yet.
    Transfer(Transfer),
}

/// The words in the query of a socket's address.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct SocketOptions {
    /// The page draws the timeline, and needs no events that repeat it.
    pub(super) is_lean: bool,
    /// The page reads compressed updates.
    pub(super) takes_gzip: bool,
    /// A page names it. `Accept-Language` does not count, or programs that run in a browser would get other words.
    pub(super) language: Language,
}

impl SocketOptions {
    fn of(target: &Uri, head: &Head<'_>) -> SocketOptions {
        let has = |word| target.query().is_some_and(|query| query.split('&').any(|it| it == word));
        SocketOptions {
            is_lean: has("lean"),
            takes_gzip: has("gzip"),
            language: head.named_language().unwrap_or_default(),
        }
    }
}

/// Answers a request, as far as it has arrived.
pub(super) fn answer(access: &Access, site: &Site, bytes: &[u8]) -> HttpAnswer {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    let mut answer = match request.parse(&bytes[..bytes.len().min(REQUEST_MAX)]) {
        Ok(httparse::Status::Complete(len)) => {
            let head = Head { request: &request, method: request.method.unwrap_or_default(), len };
            route(access, site, &head, bytes)
        }
        Ok(httparse::Status::Partial) if bytes.len() < REQUEST_MAX => HttpAnswer::Later,
        Ok(httparse::Status::Partial) | Err(httparse::Error::TooManyHeaders) => {
            refuse("431 Request Header Fields Too Large", "The request is too long.")
        }
        Err(httparse::Error::Version) => refuse("505 HTTP Version Not Supported", "Decury speaks HTTP/1.1."),
        Err(_) => not_understood(),
    };
    if let HttpAnswer::Whole(response) = &mut answer {
        response.is_head |= request.method == Some("HEAD");
    }
    answer
}

/// Returns the only answer that plain HTTP gets from the network, once the request is complete.
pub(super) fn redirect(bytes: &[u8]) -> Option<HttpResponse> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut request = httparse::Request::new(&mut headers);
    if request.parse(bytes) == Ok(httparse::Status::Partial) && bytes.len() < REQUEST_MAX {
        return None;
    }
    let head = Head { request: &request, method: request.method.unwrap_or_default(), len: bytes.len() };
    let origin = head.values("host").first().and_then(|host| WebOrigin::new(false, host));
    let text = "Open this address with https:// in front.";
    Some(match (origin, request.path.filter(|path| path.starts_with('/'))) {
        (Some(origin), Some(path)) => HttpResponse::plain("307 Temporary Redirect", text)
            .header("Location", format!("{}{path}", origin.with_security(true))),
        _ => HttpResponse::plain("400 Bad Request", text),
    })
}

fn route(access: &Access, site: &Site, head: &Head<'_>, bytes: &[u8]) -> HttpAnswer {
    let Some(target) = head.request.path.and_then(|path| path.parse::<Uri>().ok()) else {
        return not_understood();
    };
    // No browser leaves out the host, so a request without one comes from no other site.
    let host = match head.values("host")[..] {
        [] if head.request.version == Some(0) => None,
        [host] => Some(host),
        _ => return refuse("400 Bad Request", "A request needs exactly one Host header."),
    };
    let host = target.authority().map(|authority| authority.as_str()).or(host);
    if host.is_some_and(|host| !access.allows_host(host)) {
        let advice = translatable(
            "Open the page at the address that Decury has printed. Behind a proxy, start it with --web-url.",
        );
        return refuse("403 Forbidden", head.language().text(advice));
    }
    if head.has_unknown_expectation() {
        return refuse("417 Expectation Failed", "Decury only knows Expect: 100-continue.");
    }
    let origins = head.values("origin");
    let is_own = matches!((&origins[..], host), ([origin], Some(host)) if access.allows_origin(origin, host));
    let foreign = || refuse("403 Forbidden", "Only Decury's own page may connect here.");
    // A browser names no origin when a page reads from its own.
    let is_foreign = !is_own && !origins.is_empty();
    if access.paths(target.path()).any(|path| path == "/lines") {
        let options = SocketOptions { takes_gzip: false, ..SocketOptions::of(&target, head) };
        return match FetchRequest::new(head) {
            _ if is_foreign => foreign(),
            Ok(request) => HttpAnswer::Fetch(request, options),
            Err(refusal) => HttpAnswer::Whole(refusal),
        };
    }
    if let Some(resource) = access.paths(target.path()).find_map(Resource::at) {
        if is_foreign {
            return foreign();
        }
        return Transfer::new(resource, head).map_or_else(HttpAnswer::Whole, HttpAnswer::Transfer);
    }
    if !matches!(head.method, "GET" | "HEAD") {
        let response = HttpResponse::plain("405 Method Not Allowed", "The page can only be read.");
        return HttpAnswer::Whole(response.header("Allow", "GET, HEAD"));
    }
    for path in access.paths(target.path()) {
        if path == "/socket" {
            return if is_own { upgrade(bytes, SocketOptions::of(&target, head)) } else { foreign() };
        }
        // The page names its files relative to a path that ends with a slash.
        if path.is_empty() {
            let response = HttpResponse::plain("307 Temporary Redirect", "");
            return HttpAnswer::Whole(response.header("Location", format!("{}/", target.path())));
        }
        if let Some((edition, file, is_versioned)) = site.find(path, head.language()) {
            let mut response = serve(edition, file, head);
            if is_versioned {
                response.cache_control = "max-age=31536000, immutable";
                // There are dozens of these, so each header costs a thin link kilobytes. None of them can be opened as a page.
                if is_code(file.name) {
                    response.policy = None;
                }
            } else {
                response.cache_control = "no-cache";
                response = response.header("ETag", format!("W/{}", tag(edition)));
                response = response.header("Vary", "Accept-Language");
                response = as_page(response, edition, file, &access.socket_sources(host));
            }
            // Only for a client that asks for it, and that sends one request at a time.
            let is_alone = head.content_len() == Some(0) && bytes.len() == head.len;
            response.keeps_alive = is_alone && head.lists("connection", "keep-alive");
            return HttpAnswer::Whole(response);
        }
    }
    HttpAnswer::Whole(not_found())
}

fn serve(edition: &Edition, file: &SiteFile, head: &Head<'_>) -> HttpResponse {
    let is_cached = head.has_version(&tag(edition));
    let status = if is_cached { "304 Not Modified" } else { "200 OK" };
    let mut response = if head.lists("accept-encoding", "br") {
        HttpResponse::new(status, file.media_type(), file.compressed().to_vec())
            .header("Content-Encoding", "br")
    } else {
        HttpResponse::new(status, file.media_type(), file.content.clone())
    };
    response.is_head = is_cached;
    response.header("Vary", "Accept-Encoding")
}

fn tag(edition: &Edition) -> String {
    format!("\"{}\"", edition.version)
}

/// Adds the rules for the page and its service worker: the browser must load nothing from elsewhere, run no script inside
/// the page's text but the loader, tell no other site about the page, and never show it inside another one.
fn as_page(mut response: HttpResponse, edition: &Edition, file: &SiteFile, sockets: &str) -> HttpResponse {
    let loader =
        if file.name == INDEX { format!(" 'sha256-{}'", edition.loader_hash) } else { String::new() };
    let policy = format!(
        "default-src 'none'; script-src 'self'{loader}; style-src 'self'; img-src 'self' blob:; media-src blob:; \
         connect-src 'self'{sockets}; manifest-src 'self'; worker-src 'self'; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    );
    response.policy = Some(policy.into());
    response.header("Cross-Origin-Opener-Policy", "same-origin").header("Referrer-Policy", "no-referrer")
}

/// Accepts a WebSocket.
fn upgrade(bytes: &[u8], options: SocketOptions) -> HttpAnswer {
    let other = || {
        refuse("400 Bad Request", "This address is for Decury's own page. A proxy must pass WebSockets on.")
    };
    let Ok(Some((request_len, request))) = Request::try_parse(bytes) else { return other() };
    let mut response = Vec::new();
    match create_response(&request).and_then(|accepted| write_response(&mut response, &accepted)) {
        Ok(()) => HttpAnswer::Socket { response, request_len, options },
        Err(Error::Protocol(ProtocolError::MissingSecWebSocketVersionHeader)) => {
            let response = HttpResponse::plain("426 Upgrade Required", "Decury speaks WebSocket 13.");
            HttpAnswer::Whole(response.header("Upgrade", "websocket").header("Sec-WebSocket-Version", 13))
        }
        Err(_) => other(),
    }
}

fn not_found() -> HttpResponse {
    HttpResponse::plain("404 Not Found", "There is nothing at this address.")
}

fn not_understood() -> HttpAnswer {
    refuse("400 Bad Request", "Decury did not understand this request.")
}

fn refuse(status: &'static str, text: &str) -> HttpAnswer {
    HttpAnswer::Whole(HttpResponse::plain(status, text))
}
