//! The pages that have no session.

use decury_test_support::ScratchDir;

use super::*;
use crate::lesson;
use crate::welcome::{Beginning, Welcome, WelcomeServer};

fn welcome() -> (TestServer<Welcome>, ScratchDir) {
    let home = ScratchDir::new();
    (TestServer::of(WelcomeServer::new(name(HOST), &[7; 32], &home.join("uploads"), None)), home)
}

#[test]
fn only_a_page_that_names_the_secret_in_time_reaches_the_service() {
    let (mut test, _home) = welcome();
    let line = r#"{"line":"{\"name\":\"Ann\"}"}"#;
    let (mut wrong, late) = (test.socket(), test.socket());
    test.types(&mut wrong, line);
    assert!(test.closes(&wrong).contains("wrong secret"));
    assert!(!test.server.has_pages() && test.server.poll_wish().is_none());

    let mut page = test.page();
    test.server.handle_stream_timeout(test.now + ADMIT_WITHIN);
    assert!(test.closes(&late).contains("did not come in time"));
    test.types(&mut page, line);
    let (asker, wish) = test.server.poll_wish().unwrap();
    assert!(matches!(wish, Beginning::Name(name) if name == "Ann"));
    test.server.conclude(asker, Ok(()));
    assert_eq!(names(&test.events(&mut page)), ["welcome", "starting"]);
    assert!(test.server.has_pages());
}

#[test]
fn a_service_gets_an_upload_only_with_the_secret() {
    let (mut test, _home) = welcome();
    for (secret, part) in [("wrong".to_owned(), " 403 "), (test.secret.clone(), "Upload-Offset: 2\r\n")] {
        let head =
            format!("Host: {HOST}\r\nDecury-Secret: {secret}\r\nUpload-Offset: 0\r\nContent-Length: 2");
        let (_, answer, _) = test.send(&format!("PATCH /uploads/one/YQ HTTP/1.1\r\n{head}\r\n\r\nab"));
        assert!(answer.contains(part), "{answer}");
    }
}

#[test]
fn the_lesson_needs_no_secret_but_its_own_host_and_origin() {
    let mut test = TestServer::of(lesson::server(name(HOST)));
    assert!(test.request("/flight.js", &[("Host", HOST)]).1.starts_with("HTTP/1.1 200"));
    assert!(test.request("/", &[("Host", "other.example")]).1.starts_with("HTTP/1.1 403"));
    assert!(test.upgrade(HOST, "http://other.example").1.starts_with("HTTP/1.1 403"));

    let mut page = test.socket();
    test.server.handle_stream_timeout(test.now + ADMIT_WITHIN);
    test.types(&mut page, "no run");
    assert!(test.events(&mut page)[0]["refused"].is_string());
}
