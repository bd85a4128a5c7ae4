//! `--metrics ADDR`: the tracker's status for Prometheus, over HTTP.
//!
//! A thread asks the tracker itself, like `tracker status`, so a scrape also shows that the tracker answers. It serves
//! one request at a time.

use std::fmt::Write as _;
use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use jiff::fmt::rfc2822::DateTimePrinter;
use ureq::http::Uri;

use crate::ask::{AskError, metrics};
use crate::protocol::status::TrackerMetrics;
use crate::protocol::token::TrackerToken;

/// Longest time for a request to arrive, and for the response to leave.
const PATIENCE: Duration = Duration::from_secs(2);
/// Longest request, in bytes.
const REQUEST_MAX: usize = 8 * 1024;
/// Most header fields of a request.
const FIELDS_MAX: usize = 100;

/// Starts to serve the status of the tracker at this address. Returns the address of the page.
pub(crate) fn serve(
    at: SocketAddr,
    tracker: SocketAddr,
    token: Option<TrackerToken>,
) -> io::Result<SocketAddr> {
    let listener = TcpListener::bind(at)?;
    let address = listener.local_addr()?;
    let work = move || {
        for client in listener.incoming() {
            if let Err(error) = client.and_then(|client| answer(client, tracker, token)) {
                log::debug!("cannot answer a request for metrics: {error}");
            }
        }
    };
    thread::Builder::new().name("metrics".to_owned()).spawn(work)?;
    Ok(address)
}

fn answer(mut client: TcpStream, tracker: SocketAddr, token: Option<TrackerToken>) -> io::Result<()> {
    let deadline = Instant::now() + PATIENCE;
    client.set_write_timeout(Some(PATIENCE))?;
    let mut request = Vec::new();
    let mut part = [0; 1024];
    let response = loop {
        match read_until(&mut client, &mut part, deadline)? {
            0 => return Ok(()),
            count => request.extend_from_slice(&part[..count]),
        }
        if let Some(response) = respond(&request, || metrics(tracker, token)) {
            break response;
        }
    };
    client.write_all(response.as_bytes())?;
    // Closing with unread bytes would reset the connection, and the client might lose the response.
    client.shutdown(Shutdown::Write)?;
    while read_until(&mut client, &mut part, deadline)? > 0 {}
    Ok(())
}

/// Reads with one deadline for all parts. Otherwise a client that sends byte by byte could keep all others out.
fn read_until(client: &mut TcpStream, part: &mut [u8], deadline: Instant) -> io::Result<usize> {
    let left = deadline.checked_duration_since(Instant::now()).ok_or(io::ErrorKind::TimedOut)?;
    client.set_read_timeout(Some(left))?;
    client.read(part)
}

/// Returns the response to a request, or `None` while that is incomplete.
fn respond(bytes: &[u8], status: impl FnOnce() -> Result<TrackerMetrics, AskError>) -> Option<String> {
    let mut fields = [httparse::EMPTY_HEADER; FIELDS_MAX];
    let mut request = httparse::Request::new(&mut fields);
    let (code, text) = match request.parse(bytes) {
        Ok(httparse::Status::Partial) if bytes.len() < REQUEST_MAX => return None,
        Ok(httparse::Status::Partial) | Err(httparse::Error::TooManyHeaders) => {
            ("431 Request Header Fields Too Large", "the request is too long\n".to_owned())
        }
        Err(error) => ("400 Bad Request", format!("{error}\n")),
        Ok(_) if !request.path.is_some_and(is_page) => {
            ("404 Not Found", "the metrics are at /metrics\n".to_owned())
        }
        Ok(_) if !matches!(request.method, Some("GET" | "HEAD")) => {
            ("405 Method Not Allowed", "use GET or HEAD\n".to_owned())
        }
        Ok(_) => match status() {
            Ok(status) => ("200 OK", page(&status)),
            Err(error) => ("503 Service Unavailable", format!("{error}\n")),
        },
    };
    let date = DateTimePrinter::new().timestamp_to_rfc9110_string(&Timestamp::now()).unwrap_or_default();
    let body = if request.method == Some("HEAD") { "" } else { &text };
    Some(format!(
        "HTTP/1.1 {code}\r\nDate: {date}\r\nAllow: GET, HEAD\r\n\
         Content-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: {}\r\n\
         Connection: close\r\n\r\n{body}",
        text.len()
    ))
}

/// Whether a request's target names the page. It may have a query, and may be a whole URL.
fn is_page(target: &str) -> bool {
    target.parse::<Uri>().is_ok_and(|target| target.path() == "/metrics")
}

fn page(status: &TrackerMetrics) -> String {
    let mut page = String::new();
    for (name, help, value) in status.figures() {
        let kind = if name.ends_with("_total") { "counter" } else { "gauge" };
        _ = writeln!(page, "# HELP decury_{name} {help}\n# TYPE decury_{name} {kind}\ndecury_{name} {value}");
    }
    page
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::status::TrackerStatus;

    #[test]
    #[ignore = "slow: .ci/run"]
    fn a_client_that_sends_byte_by_byte_is_dropped() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let mut slow = TcpStream::connect(address).unwrap();
        thread::spawn(move || {
            while slow.write_all(b"G").is_ok() {
                thread::sleep(PATIENCE / 1_000);
            }
        });
        assert!(answer(listener.accept().unwrap().0, address, None).is_err(), "the whole request was read");
    }

    #[test]
    fn the_page_has_each_figure_with_its_kind() {
        let status = TrackerStatus { users: 3, requests: 7, ..TrackerStatus::default() };
        let status = || Ok(TrackerMetrics { status, ..TrackerMetrics::default() });
        let response = respond(b"GET /metrics HTTP/1.1\r\n\r\n", status).unwrap();
        assert!(response.starts_with("HTTP/1.1 200 OK\r\n"), "{response}");
        let body = response.split_once("\r\n\r\n").unwrap().1;
        assert!(response.contains(&format!("Content-Length: {}\r\n", body.len())));
        for line in ["# TYPE decury_users gauge", "decury_users 3", "# TYPE decury_requests_total counter"] {
            assert!(body.lines().any(|its| its == line), "{line}: {body}");
        }
    }

    fn response(request: &str) -> Option<String> {
        respond(request.as_bytes(), || Ok(TrackerMetrics::default()))
    }

    #[test]
    fn each_request_gets_its_status_code() {
        for (request, code) in [
            ("GET /metrics?a=b HTTP/1.1\r\nHost: x\r\n\r\n", 200),
            ("GET http://x:9100/metrics?a=b://c/ HTTP/1.1\r\nHost: x\r\n\r\n", 200),
            ("\r\nGET /metrics HTTP/1.0\n\n", 200),
            ("GET / HTTP/1.1\r\n\r\n", 404),
            ("GET /metrics2 HTTP/1.1\r\n\r\n", 404),
            ("DELETE /metrics HTTP/1.1\r\n\r\n", 405),
            ("\u{ff}", 400),
            (&format!("GET /metrics HTTP/1.1\r\nCookie: {}", "x".repeat(REQUEST_MAX)), 431),
        ] {
            let response = response(request).unwrap();
            assert!(response.starts_with(&format!("HTTP/1.1 {code} ")), "{request}: {response}");
            assert!(response.contains(" GMT\r\nAllow: GET, HEAD\r\n"), "{response}");
        }
        assert_eq!(response("GET /metrics HTTP/1.1\r\n"), None);
    }

    #[test]
    fn head_has_the_length_of_the_body_but_no_body() {
        for path in ["/metrics", "/"] {
            let [get, head] =
                ["GET", "HEAD"].map(|it| response(&format!("{it} {path} HTTP/1.1\r\n\r\n")).unwrap());
            let length = format!("Content-Length: {}\r\n", get.split_once("\r\n\r\n").unwrap().1.len());
            assert!(head.contains(&length) && head.ends_with("\r\n\r\n"), "{head}");
        }
    }
}
