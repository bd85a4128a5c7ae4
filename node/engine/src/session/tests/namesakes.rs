//! Groups that share a name, names as people write them, and files on several computers.

use decury_test_support::{ScratchDir, is_same};

use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, key, remove, start, stop};
use super::stories::{download, has_notice, offer, run, stored};
use super::world::{SessionWorld, address, group};
use super::*;
use crate::rig::Rig;

fn joined(world: &SessionWorld, node: usize) -> Vec<String> {
    world.nodes[node].session.core.groups.joined().map(|group| group.to_string()).collect()
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_secret_and_an_open_group_of_one_name_stay_apart_on_two_computers() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    run(&mut world, ANN, "!j party --secret");
    run(&mut world, ANN, "surprise");
    stop(&mut world, ANN);
    let laptop = come_back(&mut world, laptop, None);
    run(&mut world, BOB, "!j party");
    run(&mut world, laptop, "!j party");
    run(&mut world, laptop, "anyone?");

    let desktop = come_back(&mut world, ANN, None);
    run(&mut world, desktop, "cake at eight");
    assert!(has_notice(&world, desktop, "namesake") && has_notice(&world, laptop, "namesake"));
    stop(&mut world, laptop);
    stop(&mut world, desktop);
    let desktop = come_back(&mut world, desktop, None);
    run(&mut world, desktop, "!p #party-2 hello");
    let laptop = come_back(&mut world, laptop, None);
    for (node, secret, open) in [(desktop, "#party", "#party-2"), (laptop, "#party-2", "#party")] {
        assert_eq!(stored(&mut world, node, secret), ["surprise", "cake at eight"]);
        assert_eq!(stored(&mut world, node, open), ["anyone?", "hello"]);
    }
    assert_eq!(stored(&mut world, BOB, "#party"), ["anyone?", "hello"]);

    run(&mut world, desktop, "!e party-2");
    assert_eq!(joined(&world, desktop), ["camp", "party"]);
    assert_eq!(joined(&world, laptop), ["camp", "party-2"]);
}

#[test]
fn an_invitation_replaces_an_empty_twin_and_leaves_a_used_one_alone() {
    let mut world = camp();
    let invitation = invite(&mut world, ANN);
    run(&mut world, ANN, "welcome");
    let [dee, eve] = ["dee", "eve"].map(|name| start(&mut world, name, None));
    for node in [dee, eve] {
        run(&mut world, node, "!j camp --secret");
    }
    run(&mut world, eve, "my notes");
    for node in [dee, eve] {
        accept(&mut world, node, &invitation);
        world.pass(5 * SECOND);
    }
    run(&mut world, eve, "thanks");
    assert_eq!(joined(&world, dee), ["camp"]);
    assert_eq!(stored(&mut world, dee, "#camp"), ["welcome", "thanks"]);
    assert_eq!(stored(&mut world, eve, "#camp"), ["my notes"]);
    assert_eq!(stored(&mut world, eve, "#camp-2"), ["welcome", "thanks"]);
    assert_eq!(invite(&mut world, eve).group, group("camp"));
}

#[test]
fn the_history_of_a_group_that_was_left_makes_room_and_comes_back() {
    let mut world = camp();
    let invitation = invite(&mut world, ANN);
    run(&mut world, BOB, "secret");
    run(&mut world, BOB, "!e camp");
    super::secret::create(&mut world, BOB, "camp");
    run(&mut world, BOB, "his own");
    assert_eq!(stored(&mut world, BOB, "#camp"), ["his own"]);
    assert_eq!(stored(&mut world, BOB, "#camp-2"), ["secret"]);
    stop(&mut world, BOB);
    let bob = come_back(&mut world, BOB, None);
    accept(&mut world, bob, &invitation);
    run(&mut world, bob, "back");
    assert_eq!(stored(&mut world, bob, "#camp-2"), ["secret", "back"]);
    assert_eq!(stored(&mut world, ANN, "#camp"), ["secret", "back"]);
}

#[test]
fn a_removed_user_who_is_invited_again_keeps_the_history_and_the_founder_is_told() {
    let mut world = camp();
    run(&mut world, CID, "first");
    remove(&mut world, ANN, "cid");
    world.pass(5 * SECOND);
    let invitation = invite(&mut world, BOB);
    accept(&mut world, CID, &invitation);
    run(&mut world, CID, "second");
    assert_eq!(stored(&mut world, CID, "#camp"), ["first", "second"]);
    assert!(has_notice(&world, ANN, "invited_again") && !has_notice(&world, BOB, "invited_again"));
}

#[test]
fn a_founder_who_invites_a_removed_user_herself_is_warned_only_of_a_later_return() {
    let mut world = camp();
    remove(&mut world, ANN, "cid");
    world.pass(5 * SECOND);
    run(&mut world, ANN, "!invite camp @cid");
    for (inviter, is_warned) in [(ANN, false), (BOB, true)] {
        let invitation = invite(&mut world, inviter);
        accept(&mut world, CID, &invitation);
        world.pass(5 * SECOND);
        assert_eq!(has_notice(&world, ANN, "invited_again"), is_warned);
        remove(&mut world, ANN, "cid");
        world.pass(5 * SECOND);
    }
}

#[test]
fn a_removed_user_keeps_the_history_across_an_old_invitation_and_a_restart() {
    let mut world = camp();
    let old = invite(&mut world, ANN);
    run(&mut world, CID, "first");
    remove(&mut world, ANN, "cid");
    accept(&mut world, CID, &old);
    run(&mut world, CID, "!e");
    accept(&mut world, CID, &old);
    stop(&mut world, CID);
    let cid = come_back(&mut world, CID, None);
    let new = invite(&mut world, ANN);
    accept(&mut world, cid, &new);
    run(&mut world, cid, "second");
    assert_eq!(stored(&mut world, cid, "#camp"), ["first", "second"]);
}

/// A visitor's node starts without the groups that its host is not in.
#[test]
fn a_secret_group_that_a_start_has_left_out_is_not_joined_as_an_open_one() {
    let mut world = camp();
    let invitation = invite(&mut world, ANN);
    stop(&mut world, CID);
    let cid = world.restart(CID);
    let mut restored = world.nodes[cid].restored();
    restored.groups.clear();
    let config = world.nodes[cid].session.core.config.clone();
    *world.nodes[cid] = Rig::start_from(config, world.nodes[cid].store.clone(), restored, world.now);
    let joined = accept(&mut world, cid, &invitation);
    assert!(matches!(joined, SessionEvent::Joined { is_open: false, .. }), "{joined:?}");
    assert_eq!(key(&world, cid), key(&world, ANN));
}

#[test]
fn a_name_in_any_script_becomes_the_title() {
    let mut world = camp();
    for (name, handle) in
        [("Familie Müller", Some("familie-muller")), ("Mum & Dad", Some("mum-dad")), ("家族", None)]
    {
        let answers = [ANN, BOB].map(|node| run(&mut world, node, &format!("!j {name}")));
        let [_, SessionEvent::Joined { group, view, .. }] = &answers else { panic!("{answers:?}") };
        assert_eq!(view.members.len(), 2);
        assert!(handle.is_none_or(|handle| group.as_str() == handle));
        let is_title = |event: &SessionEvent| matches!(event, SessionEvent::Titled { title: Some(it), .. } if it.as_str() == name);
        assert!(world.nodes[BOB].events.iter().any(is_title));
    }
    run(&mut world, ANN, "!topic Our family");
    run(&mut world, CID, "!j 家族");
    let titles = world.nodes[CID].events.iter().filter_map(|event| match event {
        SessionEvent::Titled { title, .. } => title.clone(),
        _ => None,
    });
    assert_eq!(titles.last().unwrap().as_str(), "Our family");
}

#[test]
fn the_users_own_file_comes_from_the_first_computer_or_from_a_member() {
    let (mut world, directory) = (camp(), ScratchDir::new());
    let photos = [directory.write("one.jpg", 5_000), directory.write("two.jpg", 5_001)];
    let laptop = second(&mut world, ANN);
    world.submit(
        ANN,
        Command::SendFile {
            chats: vec!["@bob".to_owned().try_into().unwrap()],
            path: photos[0].clone(),
            note: Default::default(),
            is_original: false,
        },
    );
    world.pass(5 * SECOND);
    download(&mut world, laptop, &photos[0]);

    offer(&mut world, ANN, &photos[1]);
    let saved = ScratchDir::new();
    run(&mut world, BOB, &format!("!accept 2 {}", saved.display()));
    world.peers = vec![address(ANN)];
    let moved = second(&mut world, ANN);
    stop(&mut world, ANN);
    stop(&mut world, laptop);
    world.pass(10 * SECOND);
    let SessionEvent::Files { files, .. } = run(&mut world, moved, "!files") else { panic!() };
    let number = files.iter().find(|file| file.offer.name == "two.jpg").unwrap().number;
    let fetched = ScratchDir::new();
    run(&mut world, moved, &format!("!accept {number} {}", fetched.display()));
    assert!(is_same(&fetched.join("two.jpg"), &photos[1]));
}
