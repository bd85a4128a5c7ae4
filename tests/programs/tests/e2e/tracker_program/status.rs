//! Tests of what an operator sees of a running tracker.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use crate::tracker_program::support::{Client, PATIENCE, TrackerProgram, output};

#[test]
fn the_status_and_the_metrics_show_how_the_tracker_is() {
    let tracker = TrackerProgram::start(&["--metrics", "127.0.0.1:0"]);
    let _key = tracker.line();
    let line = tracker.line();
    let page = line.strip_prefix("metrics are at http://").and_then(|line| line.strip_suffix("/metrics"));
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    ann.join("lobby");
    let at = tracker.address.to_string();
    let status = output(&["status", "--json", "--tracker", &at]);
    let status: serde_json::Value = serde_json::from_slice(&status.stdout).unwrap();
    assert_eq!((&status["users"], &status["groups"], &status["accounts"]), (&1.into(), &1.into(), &0.into()));
    let text = String::from_utf8(output(&["status", "--tracker", &at]).stdout).unwrap();
    assert!(text.lines().any(|line| line.split_whitespace().eq(["users", "1"])), "{text}");

    let mut socket = TcpStream::connect(page.unwrap()).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    socket.write_all(b"GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n").unwrap();
    let mut page = String::new();
    socket.read_to_string(&mut page).unwrap();
    assert!(page.starts_with("HTTP/1.1 200 OK\r\n") && page.contains("\ndecury_users 1\n"), "{page}");
    assert!(
        page.contains("\ndecury_refused_sign_ins_total 0\n")
            && page.contains("\ndecury_lapsed_leases_total 0\n")
    );
}

#[test]
fn the_open_groups_are_listed_with_their_members() {
    let tracker = TrackerProgram::start(&["--lease", "600s"]);
    let at = tracker.address.to_string();
    let listed = |options: &[&str]| {
        String::from_utf8(output(&[&["groups", "--tracker", &at], options].concat()).stdout).unwrap()
    };
    assert_eq!(listed(&[]), "no open groups\n");
    let mut pair =
        [("ann", 1), ("bob", 2)].map(|(name, node)| Client::signed_in(tracker.address, name, node));
    for client in &mut pair {
        client.join("lobby");
    }
    pair[1].join("ops");
    assert_eq!(listed(&[]), "lobby  causal  ann, bob\nops    causal  bob\n");
    let first: serde_json::Value = serde_json::from_str(listed(&["--json"]).lines().next().unwrap()).unwrap();
    assert_eq!(first, serde_json::json!({ "group": "lobby", "order": "causal", "members": ["ann", "bob"] }));

    // These need several parts, with the longest names.
    let mut clients = Vec::new();
    for node in 10..40 {
        let mut client = Client::signed_in(tracker.address, &format!("{node:u>50}"), node);
        for group in 0..10 {
            client.join(&format!("{:g>50}", node * 10 + group));
        }
        clients.push(client);
    }
    assert_eq!(listed(&[]).lines().count(), 302);
}
