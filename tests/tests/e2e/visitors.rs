//! Visitors and HTTPS at the page's socket. With `--web-url`, the server stays on loopback.

use std::io::Write as _;
use std::process::{Command, Stdio};

use serde_json::{Value, json};

use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::web::SocketPage;

const HOST: [&str; 5] = ["--no-tracker", "--web", "127.0.0.1:0", "--web-url", "http://camp.example/"];

fn connect(host: &RunningNode, secret: &str) -> SocketPage {
    let line = host.until("the address", |said| {
        said.errors.iter().find(|line| line.contains("the proxy must")).cloned()
    });
    SocketPage::at(&format!("http://{}", line.rsplit(' ').next().unwrap()), secret)
}

fn secret_of(entrance: &Value) -> &str {
    entrance["url"].as_str().unwrap().split_once('#').unwrap().1
}

/// Lets a person knock and be admitted. Returns the page and its secret.
fn admit(host: &mut RunningNode, name: &str, login: &str) -> (SocketPage, String) {
    let entrance = ask(host, "!visitors on");
    let mut page = connect(host, secret_of(&entrance));
    page.types(&json!({ "knock": name }).to_string());
    let secret = page.event(|event| event["event"] == "knocked")["secret"].as_str().unwrap().to_owned();
    host.event("the knock", |event| event["kind"] == "knock" && event["user"] == login);
    assert_eq!(ask(host, &format!("!admit {name}"))["kind"], "admitted");
    page.event(|event| event["event"] == "joined");
    (page, secret)
}

#[test]
fn a_visitor_is_a_member_with_its_own_key_and_is_back_after_the_hosts_restart() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &HOST);
    ask(&mut ann, "!j camp --secret");
    let (mut pia, secret) = admit(&mut ann, "Pía", "pia");
    let key = pia.event(|event| event["event"] == "ready")["fingerprint"].clone();
    assert_ne!(key, ann.event("ready", |event| event["event"] == "ready")["fingerprint"]);
    pia.types("!p #camp hello");
    assert_eq!(ann.hears("camp", "pia", "hello")["display_name"], "Pía");
    drop(pia);
    let sent = ask(&mut ann, "!p pia while you were away");
    ann.event("the receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));

    let mut ann = world.node("ann", &HOST);
    ann.sees("camp", &["ann", "pia"]);
    let mut pia = connect(&ann, &secret);
    assert_eq!(pia.event(|event| event["event"] == "ready")["fingerprint"], key);
    pia.types("!h @ann");
    assert_eq!(pia.event(|event| event["event"] == "history")["messages"][0]["text"], "while you were away");
    assert_eq!(ask(&mut ann, "!remove pia")["kind"], "removed");
    pia.event(|event| event["event"] == "denied");
}

#[test]
fn a_visitor_reaches_no_user_outside_of_its_group() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &[&HOST[..], &["--join", "private", "--join", "camp"]].concat());
    let udp = ann.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned();
    let mut bob = world.node("bob", &["--no-tracker", "--peer", &udp, "--join", "private"]);
    ann.sees("private", &["ann", "bob"]);
    let (mut pia, _) = admit(&mut ann, "Pia", "pia");
    ask(&mut ann, "!p #private the plan");
    let sent = loop {
        let answer = ask(&mut bob, "!p pia hello stranger");
        if answer["event"] == "sent" {
            break answer;
        }
    };
    bob.event("the receipt", |event| event["event"] == "receipt" && event["id"] == sent["id"]);
    for (re, line, code) in [
        (1, "!p bob hi", "no_such_user"),
        (2, "!h private", "no_such_group"),
        (3, "!h @bob", "no_such_group"),
    ] {
        pia.types(line);
        assert_eq!(pia.event(|event| event["re"] == re)["code"], code, "{line}");
    }
    pia.types("!find plan");
    assert_eq!(pia.event(|event| event["re"] == 4)["messages"], json!([]));
}

#[test]
fn the_link_opens_the_users_own_page() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &HOST);
    let link = ask(&mut ann, "!link");
    assert!(link["event"] == "link" && link["qr"].is_array(), "{link}");
    let ready = connect(&ann, secret_of(&link)).event(|event| event["event"] == "ready");
    assert_eq!((&ready["user"], &ready["local"]), (&json!("ann"), &json!(false)));
}

#[test]
fn the_page_is_served_over_https_with_a_given_certificate() {
    let world = TestWorld::new();
    let [chain, key] = ["chain.pem", "key.pem"].map(|name| world.data(name).display().to_string());
    let options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=camp -addext subjectAltName=IP:127.0.0.1";
    let made =
        Command::new("openssl").args(options.split(' ')).args(["-out", &chain, "-keyout", &key]).output();
    let Ok(made) = made else { return println!("skipped: openssl is missing") };
    assert!(made.status.success(), "{made:?}");
    let ann =
        world.node("ann", &["--no-tracker", "--web", "127.0.0.1:0", "--web-cert", &chain, "--web-key", &key]);
    let line =
        ann.until("the address", |said| said.errors.iter().find(|line| line.contains("https://")).cloned());
    let address = line.split('/').nth(2).unwrap();
    let mut client = Command::new("openssl");
    client.args(["s_client", "-quiet", "-verify_return_error", "-CAfile", &chain, "-connect", address]);
    let mut client =
        client.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    write!(client.stdin.take().unwrap(), "GET / HTTP/1.1\r\nHost: {address}\r\n\r\n").unwrap();
    let page = String::from_utf8(client.wait_with_output().unwrap().stdout).unwrap();
    assert!(page.starts_with("HTTP/1.1 200 ") && page.contains("</html>"), "{page}");
    let ended = world.start("bob", &["--no-tracker", "--web-cert", &key, "--web-key", &key]).ended();
    assert_eq!(ended.code, Some(1));
}
