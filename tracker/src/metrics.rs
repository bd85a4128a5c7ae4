//! `--metrics ADDR`: the tracker's status for Prometheus, over HTTP.
//!
//! A thread asks the tracker itself, like `tracker status`, so a scrape also shows that the tracker answers. It serves
//! one request at a time. A library for HTTP would bring a hundred times the code for this one page.

use std::fmt::Write as _;
use std::io::{self, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;
use std::time::{Duration, Instant};

use crate::ask::{AskError, status};
use crate::protocol::status::TrackerStatus;
use crate::protocol::token::TrackerToken;

/// Longest time for a request to arrive, and for the response to leave.
const PATIENCE: Duration = Duration::from_secs(2);
/// Longest request, in bytes.
const REQUEST_MAX: usize = 8 * 1024;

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
    let (mut request, mut part) = (Vec::new(), [0; 1024]);
    while !request.windows(4).any(|end| end == b"\r\n\r\n") && request.len() < REQUEST_MAX {
        // Otherwise a client that sends byte by byte could keep all others out.
        let left = deadline.checked_duration_since(Instant::now()).ok_or(io::ErrorKind::TimedOut)?;
        client.set_read_timeout(Some(left))?;
        match client.read(&mut part)? {
            0 => return Ok(()),
            count => request.extend_from_slice(&part[..count]),
        }
    }
    let response = respond(&request, || status(&[tracker], token));
    client.write_all(response.as_bytes())
}

/// Returns the response to a request.
fn respond(request: &[u8], status: impl FnOnce() -> Result<TrackerStatus, AskError>) -> String {
    let path = request.split(|byte| *byte == b' ').nth(1).unwrap_or_default();
    let (code, text) = match path {
        b"/metrics" => match status() {
            Ok(status) => ("200 OK", page(&status)),
            Err(error) => ("503 Service Unavailable", format!("{error}\n")),
        },
        _ => ("404 Not Found", "the metrics are at /metrics\n".to_owned()),
    };
    format!(
        "HTTP/1.1 {code}\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: {}\r\n\
         Connection: close\r\n\r\n{text}",
        text.len()
    )
}

fn page(status: &TrackerStatus) -> String {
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

    #[test]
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
        let status = || Ok(TrackerStatus { users: 3, requests: 7, ..TrackerStatus::default() });
        let response = respond(b"GET /metrics HTTP/1.1\r\n\r\n", status);
        assert!(response.starts_with("HTTP/1.1 200 OK\r\n"), "{response}");
        let body = response.split_once("\r\n\r\n").unwrap().1;
        assert!(response.contains(&format!("Content-Length: {}\r\n", body.len())));
        for line in ["# TYPE decury_users gauge", "decury_users 3", "# TYPE decury_requests_total counter"] {
            assert!(body.lines().any(|its| its == line), "{line}: {body}");
        }
        for request in [&b"GET / HTTP/1.1\r\n\r\n"[..], b"", b"\xff"] {
            assert!(respond(request, status).starts_with("HTTP/1.1 404"));
        }
    }
}
