//! The data of 0.8.0: conversations, a visitor, letters in a mailbox and with a carrier, and a backup.

use super::whole::{WITH_PAGE, assert_whole, restore_backup};
use super::{HOST, V0_8, address, covers, texts};
use crate::harness::{RunningNode, TestWorld};
use crate::release::hearing::gets;
use crate::web::SocketPage;

/// Checks that a node of Ann's brings Cid's letter to Bob.
fn assert_the_letter_is_carried(world: &TestWorld, ann: &RunningNode) {
    let bob = V0_8.start(world, "bob", "bob", &[ann]);
    let letter = gets(&bob, "a letter with a carrier");
    assert_eq!(letter["from"], "cid");
    assert_eq!(letter["id"], V0_8.fact("carried_id"));
    assert_eq!(letter["stored"], true);
}

#[test]
fn a_node_has_its_conversations_names_and_offers() {
    for user in ["ann", "bob"] {
        let world = TestWorld::new();
        V0_8.restore(&world, user);
        assert_whole(V0_8, &mut world.node(user, &WITH_PAGE), user);
    }
}

#[test]
fn a_visitor_returns_with_her_key_and_history() {
    let world = TestWorld::new();
    V0_8.restore(&world, "cid");
    let cid = world.node("cid", &HOST);
    cid.sees("camp", &["cid", "pia"]);
    let origin = format!("http://{}", cid.says("the proxy must").rsplit(' ').next().unwrap());
    let mut pia = SocketPage::at(&origin, &V0_8.fact("visitor_secret"));
    let facts = &V0_8.facts()["pia"];
    assert_eq!(pia.event(|event| event["event"] == "ready")["fingerprint"], facts["fingerprint"]);
    pia.types("!h #camp");
    let history = pia.event(|event| event["event"] == "history");
    assert!(covers(&history, &facts["answers"]["!h #camp"]), "{history}");
    pia.types("!p #camp back again");
    assert_eq!(cid.hears("camp", "pia", "back again")["display_name"], "Pía");
}

#[test]
fn the_letters_in_a_mailbox_arrive_while_their_author_is_away() {
    let world = TestWorld::new();
    V0_8.restore(&world, "tracker-data");
    V0_8.restore(&world, "bob");
    let tracker = world.tracker_with_data("127.0.0.1:0");
    let mut bob = world.node("bob", &["--tracker", &tracker.address]);
    let letter = gets(&bob, "a letter in the mailbox");
    assert_eq!(letter["from"], "ann");
    assert_eq!(letter["stored"], true);
    let line = gets(&bob, "a line in the mailbox");
    assert_eq!(line["from"], "ann");
    assert_eq!(line["group"], "camp");
    assert_eq!(texts(&mut bob, "@ann"), ["a letter that has arrived", "a letter in the mailbox"]);
}

#[test]
fn a_carrier_delivers_her_letter_while_its_author_is_away() {
    let world = TestWorld::new();
    assert_the_letter_is_carried(&world, &V0_8.start(&world, "ann", "ann", &[]));
}

#[test]
fn the_author_of_a_carried_letter_still_waits_for_its_receipt() {
    let world = TestWorld::new();
    let bob = V0_8.start(&world, "bob", "bob", &[]);
    V0_8.restore(&world, "cid");
    let cid = world.node("cid", &[&HOST[..], &["--peer", &address(&bob)]].concat());
    let id = V0_8.fact("carried_id");
    assert_eq!(gets(&bob, "a letter with a carrier")["id"], id);
    cid.event("the receipt", |event| event["id"] == id && event["state"] == "delivered");
}

#[test]
fn a_backup_is_restored_whole_with_the_letter_that_it_carries() {
    let world = TestWorld::new();
    restore_backup(V0_8, &world, "ann.decury", None);
    let mut ann = world.node("ann", &WITH_PAGE);
    assert_whole(V0_8, &mut ann, "ann");
    assert_the_letter_is_carried(&world, &ann);
}
