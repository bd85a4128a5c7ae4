//! Tests of the connection between trackers and etcd, for which one member is enough.

use std::process::Command;

use serde_json::json;

use super::single_machine::{SingleMachine, ask_etcd};
use super::{lists, logs, receipts};
use crate::harness::is_sign_in;
use crate::process::program;

pub(crate) fn compaction() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let [usual, other] = [2379, 2378].map(|port| format!("http://{ip}:{port}"));
    let mut member = machine.member(&usual, "");
    let tracker = world.run_tracker(machine.tracker(&format!("--etcd {usual}")).env("RUST_LOG", "info"));
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| world.node(name, &["--tracker", &tracker.address]));
    bob.types("!q");
    bob.ended();
    lists(&mut ann, &["ann", "bob"]);

    // While the member listens elsewhere, the tracker misses that one account ends and another one begins.
    member.kill();
    member = machine.member(&other, "");
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {other} --data second")));
    let forget = format!("forget bob --data second --tracker {}", second.address);
    assert!(machine.command(program("tracker"), &forget).output().unwrap().status.success());
    let _cid = world.node("cid", &["--tracker", &second.address]);
    let latest = ask_etcd(&other, "kv/put", &json!({"key": "AA=="}));
    ask_etcd(&other, "kv/compaction", &json!({"revision": latest["header"]["revision"], "physical": true}));
    member.kill();

    let _member = machine.member(&usual, "");
    lists(&mut ann, &["ann", "cid"]);
    logs(&tracker.process, "entries again");
}

pub(crate) fn restore() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let mut member = machine.member(&url, "");
    let tracker = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    member.kill();
    assert!(machine.command(Command::new("cp"), "-r default.etcd backup").status().unwrap().success());
    member = machine.member(&url, "");
    // The cluster's revision gets far ahead of the backup's.
    (0..100).for_each(|_| _ = ask_etcd(&url, "kv/put", &json!({"key": "AA=="})));
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    world.node("bob", &["--tracker", &second.address]).kill();
    lists(&mut ann, &["ann", "bob"]);
    second.kill();
    member.kill();

    let _member = machine.member(&url, "--data-dir backup");
    lists(&mut ann, &["ann"]);
}

pub(crate) fn start_without_etcd() {
    let machine = SingleMachine::new();
    let mut command = machine.tracker(&format!("--etcd http://{}:2379", machine.ip));
    logs(&machine.world.spawn("tracker", command.env_remove("RUST_LOG")), "Check --etcd");
}

pub(crate) fn start_at_the_quota() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let first = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    lists(&mut world.node("ann", &["--tracker", &first.address]), &["ann"]);
    // So many letters don't fit into one transaction.
    let mut cid = world.node("cid", &["--tracker", &first.address]);
    (0..100).for_each(|_| _ = cid.types("!p ann hello"));
    cid.until("all receipts", |said| (receipts(&said.lines, "stored") == 100).then_some(()));
    drop((cid, first));

    let alarm = |action: &str| {
        ask_etcd(&url, "maintenance/alarm", &json!({"action": action, "memberID": "1", "alarm": "NOSPACE"}))
    };
    alarm("ACTIVATE");
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    logs(&second.process, "has reached its quota");
    lists(&mut world.node("bob", &["--tracker", &second.address]), &["ann", "bob", "cid"]);
    let forget = format!("forget ann --data second --tracker {}", second.address);
    let forget = || machine.command(program("tracker"), &forget).output().unwrap();
    assert!(String::from_utf8_lossy(&forget().stderr).contains("cannot save changes"));
    assert_eq!(letters(&url), 100, "a refused deletion deletes nothing");

    alarm("DEACTIVATE");
    logs(&second.process, "etcd accepts changes again");
    assert!(forget().status.success());
    assert_eq!(letters(&url), 0);
}

/// Returns the number of letters in all mailboxes.
fn letters(url: &str) -> usize {
    // In base64, these are `decury/mail/` and `decury/mail0`.
    let range = json!({"key": "ZGVjdXJ5L21haWwv", "range_end": "ZGVjdXJ5L21haWww"});
    ask_etcd(url, "kv/range", &range)["kvs"].as_array().map_or(0, Vec::len)
}

fn end_leases(url: &str) {
    for lease in ask_etcd(url, "lease/leases", &json!({}))["leases"].as_array().unwrap() {
        ask_etcd(url, "lease/revoke", lease);
    }
}

pub(crate) fn forget_without_lease() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let start = || world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data tracker")));
    let tracker = start();
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.types("!delete ann ann");
    ann.notice("account_deleted");
    // A tracker without users notices the end of its lease only with its next change.
    tracker.kill();
    let tracker = start();
    // In base64, this is `decury/account/ann`.
    let is_reserved =
        || ask_etcd(&url, "kv/range", &json!({"key": "ZGVjdXJ5L2FjY291bnQvYW5u"}))["kvs"].is_array();
    assert!(is_reserved());
    end_leases(&url);
    let forget = format!("forget ann --data tracker --tracker {}", tracker.address);
    assert!(machine.command(program("tracker"), &forget).output().unwrap().status.success());
    assert!(!is_reserved());
}

pub(crate) fn lost_lease() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let first = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    world.node("bob", &["--tracker", &first.address]).kill();
    let mut ann = world.node("ann", &["--tracker", &first.address, "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    for count in 1..=3 {
        end_leases(&url);
        ann.types("!p bob hello");
        ann.until("a receipt", |said| (receipts(&said.lines, "stored") == count).then_some(()));
        assert_eq!(letters(&url), count);
    }
    // The entries that ended with the leases are back.
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    world.node("cid", &["--tracker", &second.address, "--join", "lobby"]).sees("lobby", &["ann", "cid"]);
}

pub(crate) fn ban() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    std::fs::write(machine.file("token"), "sesame\n").unwrap();
    let start = |data: &str| {
        world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data {data} --token-file token")))
    };
    let (first, second) = (start("first"), start("second"));
    let operate = |command: &str| {
        let command = format!("{command} --data first --tracker {}", first.address);
        let output = machine.command(program("tracker"), &command).output().unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    let node =
        |name, at: &str| world.start(name, &["--ui", "json", "--tracker", at, "--tracker-token", "sesame"]);
    let mut bob = node("bob", &second.address);
    super::eventually("bob at the other tracker", || operate("users").contains("online").then_some(()));
    operate("ban bob");
    bob.event("the ban", |event| event["code"] == "banned");
    super::eventually("that bob is gone", || operate("users").contains("ago, banned").then_some(()));
    bob.kill();

    let third = start("third");
    let mut bob = node("bob", &third.address);
    bob.event("the ban", |event| event["code"] == "banned");
    assert_eq!(bob.ended().code, Some(1));
    operate("unban bob");
    super::eventually("the end of the ban", || {
        let mut bob = node("bob", &third.address);
        let outcome = bob.event("the sign-in", |event| event["code"] == "banned" || is_sign_in(event));
        bob.kill();
        is_sign_in(&outcome).then_some(())
    });
}
