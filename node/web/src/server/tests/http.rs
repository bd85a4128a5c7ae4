//! Requests as other clients than browsers, and proxies, send them.

use super::*;
use crate::tls::{PlainHttp, Secured};

#[test]
fn head_gets_the_headers_of_get() {
    let mut test = TestServer::new();
    test.server.set_time(784_111_777_000_000);
    for path in ["/", "/nothing"] {
        let [get, head] = ["GET", "HEAD"]
            .map(|method| test.send(&format!("{method} {path} HTTP/1.1\r\nHost: {HOST}\r\n\r\n")).1);
        let content = get.strip_prefix(&head).unwrap();
        assert!(
            head.ends_with("\r\n\r\n") && head.contains(&format!("Content-Length: {}\r\n", content.len()))
        );
        assert!(head.contains("Date: Sun, 06 Nov 1994 08:49:37 GMT\r\n") && !content.is_empty(), "{head}");
    }
}

#[test]
fn each_request_gets_the_status_of_the_standard() {
    let mut test = TestServer::new();
    let socket = "Origin: http://127.0.0.1:8000\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 8";
    for (request, status, header) in [
        ("GET / HTTP/1.0".to_owned(), 200, ""),
        (format!("GET /?from=mail HTTP/1.0\r\nhost:{HOST} "), 200, ""),
        (format!("\r\nGET http://{HOST}/main.js HTTP/1.1\r\nHost: other"), 200, "text/javascript"),
        (format!("GET http://other.example/ HTTP/1.1\r\nHost: {HOST}"), 403, ""),
        ("GET / HTTP/1.0\r\nHost: other.example".to_owned(), 403, "--web-url"),
        ("GET /socket HTTP/1.0".to_owned(), 403, ""),
        (format!("GET / HTTP/1.1\r\nHost: {HOST}\r\nHost: {HOST}"), 400, ""),
        (format!("POST / HTTP/1.1\r\nHost: {HOST}"), 405, "Allow: GET, HEAD\r\n"),
        (format!("OPTIONS * HTTP/1.1\r\nHost: {HOST}"), 405, "Allow: GET, HEAD\r\n"),
        (format!("GET /socket HTTP/1.1\r\nHost: {HOST}\r\n{socket}"), 426, "Sec-WebSocket-Version: 13\r\n"),
        (format!("GET / HTTP/1.1\r\nHost: {HOST}\r\nCookie: {}", "a".repeat(30_000)), 200, ""),
        (format!("GET / HTTP/1.1{}", "\r\nA: b".repeat(200)), 431, ""),
        ("PRI * HTTP/2.0".to_owned(), 505, ""),
        ("\u{16}\u{3}\u{1}".to_owned(), 400, ""),
    ] {
        let (_, answer, is_closed) = test.send(&format!("{request}\r\n\r\n"));
        assert!(
            answer.starts_with(&format!("HTTP/1.1 {status} ")) && is_closed,
            "{request:.80}: {answer:.80}"
        );
        assert!(answer.contains(header), "{request:.80}");
    }
}

#[test]
fn a_proxy_may_keep_or_replace_host_and_path() {
    let mut test = TestServer::at(Some("https://example.org/chat"));
    for host in ["example.org", HOST] {
        for path in ["/", "/chat/", "/main.js", "/chat/main.js"] {
            assert!(test.request(path, &[("Host", host)]).1.starts_with("HTTP/1.1 200"), "{host}{path}");
        }
        assert!(test.request("/chat", &[("Host", host)]).1.contains("Location: /chat/\r\n"));
        assert!(test.request("/chatter", &[("Host", host)]).1.starts_with("HTTP/1.1 404"));
        assert!(test.upgrade(host, "https://example.org").1.starts_with("HTTP/1.1 101"));
        assert!(test.upgrade(host, "https://other.example.org").1.starts_with("HTTP/1.1 403"));
    }
}

#[test]
fn plain_http_from_the_network_gets_only_a_redirect() {
    for (plain_http, peer, status) in [
        (PlainHttp::Loopback, "192.0.2.9:1", 307),
        (PlainHttp::Loopback, "[::ffff:192.0.2.9]:1", 307),
        (PlainHttp::Loopback, "[::ffff:127.0.0.1]:1", 200),
        (PlainHttp::NoOne, "127.0.0.1:1", 307),
        (PlainHttp::Anyone, "192.0.2.9:1", 200),
    ] {
        let (mut server, stream) = (Secured::new(TestServer::new().server, None, plain_http), StreamId(1));
        server.handle_opened(Instant::ZERO, stream, name(peer));
        for part in ["GET /?lang=de HT", "TP/1.1\r\nHost: 127.0.0.1:8000\r\n\r\n"] {
            server.handle_bytes(Instant::ZERO, stream, part.as_bytes());
        }
        let Some(StreamAction::Write { bytes, .. }) = server.poll_stream(Instant::ZERO) else { panic!() };
        let answer = String::from_utf8_lossy(&bytes);
        assert!(answer.starts_with(&format!("HTTP/1.1 {status} ")), "{peer}: {answer:.80}");
        assert_eq!(answer.contains("Location: https://127.0.0.1:8000/?lang=de\r\n"), status == 307);
    }
}

#[test]
fn requests_carry_the_lines_of_a_socket_once_and_in_order() {
    let mut test = TestServer::new();
    test.happens(ready());
    let id = "0123456789abcdef";
    let (stream, answer, is_closed) =
        test.request("/lines?lean&gzip", &[("Host", HOST), ("Decury-Socket", id)]);
    assert!(
        answer.ends_with("\r\n\r\n{\"socket\":\"open\"}\n")
            && !answer.contains("Content-Length")
            && !is_closed
    );
    let post = |test: &mut TestServer, id: &str, number: u64, origin: &str, content: &str| {
        let headers =
            format!("Host: {HOST}\r\nOrigin: {origin}\r\nDecury-Socket: {id}\r\nDecury-Post: {number}");
        let request = format!(
            "POST /lines HTTP/1.1\r\n{headers}\r\nContent-Length: {}\r\n\r\n{content}",
            content.len()
        );
        test.send(&request).1[9..12].to_owned()
    };
    let (own, first) = ("http://127.0.0.1:8000", format!("{}\n!g", test.secret));
    assert_eq!(post(&mut test, id, 0, "http://evil.example", &first), "403");
    assert_eq!(post(&mut test, "another-long-enough-id", 0, own, &first), "410");
    assert_eq!(post(&mut test, "short", 0, own, &first), "400");
    assert_eq!(post(&mut test, id, 0, own, &first), "200");
    assert_eq!(post(&mut test, id, 0, own, &first), "409");
    assert_eq!(post(&mut test, id, 1, own, "!u"), "200");
    let commands =
        Vec::from_iter(std::iter::from_fn(|| test.server.poll_line(seat::HOST)).map(|line| line.command));
    assert!(matches!(commands[..], [Command::Groups, Command::Users { .. }]), "{commands:?}");
    test.server.end();
    let (bytes, is_closed) = test.gets(stream);
    let lines = Vec::from_iter(str::from_utf8(&bytes).unwrap().lines().map(name::<Value>));
    assert_eq!((&lines[0]["event"], &lines[1]["code"], is_closed), (&"ready".into(), &1001.into(), true));
}
