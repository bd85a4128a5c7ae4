//! The ways into the host's own page, and that none is of use to anyone else.

use data_encoding::BASE64;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _};
use serde_json::json;

use super::*;
use crate::browsers::KnownBrowsers;
use crate::with_ticket;

const MINUTE: u64 = 60_000_000;

struct TestBrowser(EcdsaKeyPair);

impl TestBrowser {
    fn new() -> TestBrowser {
        let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let stored = EcdsaKeyPair::generate_pkcs8(algorithm, &random).unwrap();
        TestBrowser(EcdsaKeyPair::from_pkcs8(algorithm, stored.as_ref(), &random).unwrap())
    }

    fn key(&self) -> String {
        BASE64.encode(self.0.public_key().as_ref())
    }

    fn sign(&self, text: &str) -> String {
        let signature = self.0.sign(&SystemRandom::new(), text.as_bytes()).unwrap();
        json!({ "signature": BASE64.encode(signature.as_ref()) }).to_string()
    }
}

impl TestServer {
    /// Returns the secret that these first messages earn, each of which may depend on the challenge.
    fn earns(&mut self, messages: &[&dyn Fn(&str) -> String]) -> Option<String> {
        let (mut page, mut last) = (self.socket(), Value::Null);
        for message in messages {
            self.types(&mut page, &message(last["text"].as_str().unwrap_or_default()));
            last = self.events(&mut page).into_iter().next()?;
        }
        last["secret"].as_str().map(str::to_owned)
    }

    fn comes_back(&mut self, browser: &TestBrowser) -> Option<String> {
        self.earns(&[&|_| json!({ "key": browser.key() }).to_string(), &|challenge| browser.sign(challenge)])
    }
}

#[test]
fn a_ticket_works_once_and_for_a_short_time() {
    let mut test = TestServer::new();
    test.server.set_time(10 * MINUTE);
    let (url, secret) = (test.server.access.url(), Some(test.secret.clone()));
    let mut redeem = |url: &str, minute: u64| {
        let opened = with_ticket(url, true, minute * MINUTE, 1);
        test.earns(&[&|_| opened.split_once('#').unwrap().1.to_owned()])
    };
    assert_eq!(redeem(&url, 9), secret);
    assert_eq!(redeem(&url, 9), None, "it is spent");
    assert_eq!(redeem(&url, 8), None, "it is too old");
    assert_eq!(redeem(&format!("{url}x"), 10), None, "it is of another run");
    assert_eq!(redeem(&url, 10), secret);
}

#[test]
fn the_owner_of_a_page_at_all_addresses_is_sent_to_loopback() {
    let page = |is_on_loopback| with_ticket("https://192.0.2.7:8000/#secret", is_on_loopback, 0, 0);
    assert!(
        page(true).starts_with("http://127.0.0.1:8000/#")
            && page(false).starts_with("https://192.0.2.7:8000/#")
    );
    assert_eq!(with_ticket("http://127.0.0.1:7466/", true, 0, 0), "http://127.0.0.1:7466/");
}

#[test]
fn the_secret_works_from_the_network_only_if_the_user_has_named_a_way_in() {
    for is_named in [false, true] {
        let mut test = TestServer::new();
        test.happens(ready());
        test.server.access.is_for_remote_owner = is_named;
        test.peer = name("192.0.2.9:1");
        let ticket = with_ticket(&test.server.access.url(), false, 0, 0);
        assert_eq!(test.earns(&[&|_| ticket.split_once('#').unwrap().1.to_owned()]).is_some(), is_named);
        let mut page = test.page();
        assert_eq!(names(&test.events(&mut page)) == ["ready"], is_named);
        assert_eq!(test.transfer("GET /files/1", "Range: bytes=0-", "").contains(" 403 "), !is_named);
    }
}

#[test]
fn a_known_browser_signs_a_fresh_challenge_until_the_key_is_replaced() {
    let mut test = TestServer::new();
    let [first, second, stranger] = [(); 3].map(|()| TestBrowser::new());
    let mut page = test.page();
    test.types(&mut page, &json!({ "remember": { "key": first.key() } }).to_string());
    assert_eq!(test.comes_back(&first), Some(test.secret.clone()));
    assert_eq!(test.comes_back(&stranger), None);
    let introduction = |_: &str| json!({ "key": first.key() }).to_string();
    assert_eq!(test.earns(&[&introduction, &|challenge| stranger.sign(challenge)]), None);
    assert_eq!(test.earns(&[&introduction, &|_| first.sign("an earlier challenge")]), None);

    test.types(&mut page, &json!({ "remember": { "key": second.key(), "former": first.key() } }).to_string());
    assert!(test.comes_back(&first).is_none() && test.comes_back(&second).is_some());
    test.server.replace_secrets(None, &[8; 32]);
    assert_eq!(test.comes_back(&second), None);
}

#[test]
fn a_linked_phone_registers_no_key() {
    let (mut test, phone) = (TestServer::new(), TestBrowser::new());
    test.secret = test.secret_for(decury_model::DoorRequest::Link(true));
    let mut page = test.page();
    test.types(&mut page, &json!({ "remember": { "key": phone.key() } }).to_string());
    assert_eq!(test.comes_back(&phone), None);
}

#[test]
fn browsers_are_forgotten_when_the_page_has_moved_to_another_port() {
    let (scratch, key) = (decury_test_support::ScratchDir::new(), TestBrowser::new().key());
    let path = scratch.join("browsers.json");
    let mut browsers = KnownBrowsers::read(Some(&path), 8000);
    browsers.add(key.clone(), None);
    browsers.save(&path).unwrap();
    assert_eq!([8000, 8001].map(|port| KnownBrowsers::read(Some(&path), port).has(&key)), [true, false]);
}
