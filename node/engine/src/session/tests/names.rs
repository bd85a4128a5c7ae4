//! Tests that a display name reaches all who see its user's messages.

use decury::identity::UserSecret;
use decury_model::groups::group_facts::{GroupFacts, NAMES_MAX};
use decury_model::payload::note::Note;
use decury_model::people::signed_name::SignedName;

use super::people::{ANN, BOB, CID, camp, come_back, enter, remove, start, stop};
use super::stories::run;
use super::world::{EPOCH, address, group};
use super::*;

/// Returns what a node's screens call a user. Line mode and programs must have the same name.
fn name_at(world: &SessionWorld, node: usize, user: &str) -> String {
    let (session, user) = (&world.nodes[node].session, user.parse().unwrap());
    assert_eq!(session.screen_names().of(user), session.names().of(user));
    session.names().of(user)
}

/// Lets Bob send Cid facts with these names.
fn pass_on(
    world: &mut SessionWorld,
    names: impl IntoIterator<Item = (decury::identity::UserKey, SignedName)>,
) {
    let core = &mut world.nodes[BOB].session.core;
    let facts = Box::new(GroupFacts { names: names.into_iter().collect(), ..GroupFacts::default() });
    let note = Note::Facts(core.groups.id(group("camp")).unwrap(), facts);
    let cid = core.endpoint.find("cid".parse().unwrap()).unwrap();
    core.send_private(&cid, note.encode()).unwrap();
    world.pass(5 * SECOND);
}

#[test]
fn a_member_who_was_away_gets_a_new_name_from_another_one_whatever_the_clocks_say() {
    const YEAR: u64 = 365 * 24 * 3_600 * 1_000_000;
    for (epoch, line, shown) in [
        (EPOCH, "!nick Annie", "Annie"),
        (EPOCH + YEAR, "!nick Annie", "Annie"),
        (EPOCH - YEAR, "!nick -", "ann"),
    ] {
        let mut world = camp();
        world.nodes[CID].session.set_epoch(world.now, epoch);
        run(&mut world, ANN, "!nick Ann Miller");
        stop(&mut world, CID);
        run(&mut world, ANN, line);
        stop(&mut world, ANN);
        stop(&mut world, BOB);
        come_back(&mut world, BOB, None);
        let cid = come_back(&mut world, CID, None);
        assert_eq!(name_at(&world, cid, "ann"), shown);
    }
}

#[test]
fn a_stored_statement_does_not_replace_a_later_card_whatever_the_clocks_say() {
    let mut world = camp();
    let ann = world.nodes[ANN].session.core.letters.user().clone();
    let from_the_future = SignedName::signed(&ann, 2 * EPOCH, "Ann Miller".parse().ok());
    pass_on(&mut world, [(ann.key(), from_the_future)]);
    run(&mut world, ANN, "!nick Annie");
    stop(&mut world, ANN);
    stop(&mut world, CID);
    let cid = come_back(&mut world, CID, None);
    assert_eq!(name_at(&world, cid, "ann"), "Annie");
}

#[test]
fn a_member_who_has_slept_does_not_keep_the_name_on_the_last_card() {
    let mut world = camp();
    run(&mut world, ANN, "!nick Ann Miller");
    world.nodes[CID].asleep = true;
    run(&mut world, ANN, "!nick Annie");
    stop(&mut world, ANN);
    world.nodes[CID].asleep = false;
    world.pass(20 * SECOND);
    assert_eq!(name_at(&world, CID, "ann"), "Annie");
}

#[test]
fn an_open_group_without_a_title_passes_names_on() {
    let mut world = super::invitation::strangers(&[]);
    world.is_sealed = true;
    world.has_accounts = true;
    for name in ["ann", "bob", "cid"] {
        let node = start(&mut world, name, None);
        world.peers = vec![address(ANN)];
        world.pass(SECOND);
        run(&mut world, node, "!j lobby");
    }
    run(&mut world, ANN, "!nick Ann Miller");
    stop(&mut world, CID);
    run(&mut world, ANN, "!nick Annie");
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    assert_eq!([BOB, cid].map(|node| name_at(&world, node, "ann")), ["Annie"; 2]);
}

#[test]
fn after_a_removal_a_newcomer_has_the_names_of_absent_and_removed_authors() {
    // An earlier release signs no name, so only the labels of its messages have it.
    for is_signed in [true, false] {
        let mut world = camp();
        for (node, name) in [(BOB, "Bob Miller"), (CID, "Cid Jones")] {
            let core = &mut world.nodes[node].session.core;
            if is_signed {
                run(&mut world, node, &format!("!nick {name}"));
            } else {
                let stamp = decury_model::payload::stamp::Stamp { micros: EPOCH, name: name.parse().ok() };
                core.endpoint.set_card(world.now, stamp.encode());
            }
            run(&mut world, node, "hello");
        }
        stop(&mut world, BOB);
        stop(&mut world, CID);
        remove(&mut world, ANN, "cid");
        let dee = enter(&mut world, "dee", ANN, None);
        world.pass(5 * SECOND);
        assert_eq!(["bob", "cid"].map(|user| name_at(&world, dee, user)), ["Bob Miller", "Cid Jones"]);

        // She passes them on in turn.
        stop(&mut world, ANN);
        let eve = enter(&mut world, "eve", dee, None);
        world.pass(5 * SECOND);
        assert_eq!(["bob", "cid"].map(|user| name_at(&world, eve, user)), ["Bob Miller", "Cid Jones"]);
    }
}

#[test]
fn a_name_counts_only_with_the_signature_of_a_member_and_those_of_strangers_displace_none() {
    let mut world = camp();
    run(&mut world, ANN, "!nick Annie");
    stop(&mut world, ANN);
    let [ann, bob] = [ANN, BOB].map(|node| world.nodes[node].restored().user);
    let named = |user: &UserSecret, name: &str| SignedName::signed(user, 2 * EPOCH, name.parse().ok());
    pass_on(&mut world, [(ann.key(), named(&bob, "Nobody"))]);
    let strangers = (0..NAMES_MAX).map(|number| UserSecret::from_bytes(&[number as u8; 32]));
    pass_on(&mut world, strangers.map(|user| (user.key(), named(&user, "Annie"))));
    assert_eq!(name_at(&world, CID, "ann"), "Annie");
    let names = &world.nodes[CID].restored().facts[&group("camp")].facts.names;
    assert!(names.len() == NAMES_MAX && names.contains_key(&ann.key()));
    pass_on(&mut world, [(ann.key(), named(&ann, "Anna"))]);
    assert_eq!(name_at(&world, CID, "ann"), "Anna");
}
