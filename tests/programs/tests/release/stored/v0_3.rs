//! The data of 0.3.0: synced and carried messages, receipts, a second computer, backups and a device code.

use std::fs;
use std::net::UdpSocket;

use decury_model::DeviceCode;
use serde_json::Value;

use super::whole::{WITH_PAGE, assert_whole, restore_backup};
use super::{V0_3, address, covers};
use crate::background::Ann;
use crate::desktop::Desktop;
use crate::harness::TestWorld;
use crate::people::ask;
use crate::process::PATIENCE;

/// Returns the content of the uploaded file in ann's data directory.
fn upload(world: &TestWorld) -> Option<String> {
    fs::read_to_string(world.data("ann").join(V0_3.fact("upload_path"))).ok()
}

#[test]
fn a_node_has_its_synced_messages_receipts_and_system_lines() {
    for (directory, user) in [("ann", "ann"), ("laptop", "ann"), ("cid", "cid")] {
        let world = TestWorld::new();
        V0_3.restore(&world, directory);
        let mut node = world.start_in(directory, user, &[&["--ui", "json"], &WITH_PAGE[..]].concat());
        assert_whole(V0_3, &mut node, directory);
    }
}

#[test]
fn a_carried_message_reaches_its_receiver() {
    let world = TestWorld::new();
    V0_3.restore(&world, "ann");
    V0_3.restore(&world, "cid");
    // A carrier drops a parcel after 90 days, so the copy gets today's date.
    let store = rusqlite::Connection::open(world.data("ann/node.db")).unwrap();
    assert_eq!(store.execute("UPDATE parcels SET at = unixepoch() * 1000000", []).unwrap(), 1);
    drop(store);

    let ann = world.node("ann", &["--no-tracker"]);
    let cid = world.node("cid", &["--no-tracker", "--peer", &address(&ann)]);
    let message = cid.event("the carried message", |event| event["event"] == "private");
    assert!(covers(&message, &V0_3.facts()["carried"]), "{message}");
}

#[test]
fn a_second_computer_still_follows_the_first() {
    let world = TestWorld::new();
    V0_3.restore(&world, "ann");
    V0_3.restore(&world, "laptop");
    let desk = world.decury("ann", &["--no-tracker"]);
    desk.sees("camp", &["ann"]);
    let mut laptop = world.decury("laptop", &["--no-tracker", "--peer", &address(&desk)]);
    desk.notice("device_here");
    // The laptop was off when this was decided and written.
    laptop.event("the block", |event| event["kind"] == "blocked" && event["user"] == "eve");
    laptop.event("the missed line", |event| event["text"] == "the laptop is off");
    laptop.types("!p #camp on again");
    assert_eq!(desk.event("the new line", |event| event["text"] == "on again")["from"], "ann");
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn decury_remembers_what_to_notify_of() {
    let world = TestWorld::new();
    V0_3.restore(&world, "ann");
    V0_3.restore(&world, "cid");
    let desktop = Desktop::new(&world);

    let tracker = world.tracker();
    let mut cid = world.node("cid", &["--tracker", &tracker.address]);
    let ann = Ann::new(&world, &tracker);
    let started =
        world.run("start", ann.command(&["start"]).env("DBUS_SESSION_BUS_ADDRESS", &desktop.bus)).ended();
    assert_eq!(started.code, Some(0), "{:?}", started.said.errors);
    cid.sees("camp", &["ann", "cid"]);

    // Without her choices, the first of these would notify, and the second would not.
    let id = ask(&mut cid, "!p ann psst")["id"].clone();
    cid.event("the receipt", |event| event["id"] == id && event["state"] == "delivered");
    cid.types("!p #camp good morning");
    let shown = desktop.shows();
    assert!(shown[0].contains("good morning"), "{shown:?}");
}

#[test]
fn backups_are_restored_whole() {
    for (file, pass_phrase) in [("plain.decury", None), ("sealed.decury", Some(V0_3.fact("pass_phrase")))] {
        let world = TestWorld::new();
        restore_backup(V0_3, &world, file, pass_phrase);
        assert_eq!(upload(&world), Some(V0_3.fact("upload_content")), "{file}");
        let settings = |path| serde_json::from_slice::<Value>(&fs::read(path).unwrap()).unwrap();
        assert!(covers(
            &settings(world.data("ann/settings.json")),
            &settings(V0_3.path("ann/settings.json"))
        ));
        assert_whole(V0_3, &mut world.node("ann", &WITH_PAGE), "ann");
    }
}

#[test]
fn an_upload_is_still_offered_after_a_restore_at_another_path() {
    let world = TestWorld::new();
    restore_backup(V0_3, &world, "plain.decury", None);
    V0_3.restore(&world, "cid");
    let ann = world.node("ann", &WITH_PAGE);
    let mut cid = world.node("cid", &["--no-tracker", "--peer", &address(&ann)]);
    cid.sees("camp", &["ann", "cid"]);
    let kept = fs::read_dir(world.data("ann/uploads/kept")).unwrap();
    let kept = Vec::from_iter(kept.map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap()));
    assert_eq!(kept, [V0_3.fact("upload_content")], "the start has kept the upload");

    let copy = world.data("copy.txt");
    cid.types(&format!("!accept 1 {}", copy.display()));
    cid.downloads(1);
    assert_eq!(fs::read_to_string(copy).unwrap(), V0_3.fact("upload_content"));
}

#[test]
fn a_device_code_leads_to_its_computer() {
    let text = V0_3.fact("device_code");
    let mut code: DeviceCode = text.parse().unwrap();
    assert_eq!(code.name.as_str(), "ann");
    assert_eq!(code.addresses[..], [V0_3.fact("device_address").parse().unwrap()]);
    assert_eq!(code.to_string(), text, "no part of it is lost");

    // The node that has shown the code is gone, so a socket takes its place.
    let world = TestWorld::new();
    let socket = UdpSocket::bind(&world.bind).unwrap();
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    code.addresses[0] = socket.local_addr().unwrap();
    let _laptop = world.decury("laptop", &[&code.to_string()]);
    assert!(socket.recv(&mut [0; 2_048]).unwrap() > 0);
}
