//! Requests as other clients than browsers, and proxies, send them.

use super::*;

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
