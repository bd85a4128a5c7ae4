//! Computers that know less than the group: a laptop on a trip, a restored backup, a desktop that was off.

use decury::base::id::GroupId;
use decury_model::groups::presence::Presence;
use decury_model::messages::rows::Receipt;
use decury_model::payload::note::Note;
use decury_model::timeline::Delivery;

use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, enter, key, noticed, stop};
use super::program::BOT;
use super::secret::create;
use super::stories::{away, has_notice, run, typed};
use super::who_is_who::{accept_key, last_words, press, standing};
use super::world::{SessionWorld, address, group};
use super::*;

/// Starts a user's program again, so that it cannot reach these nodes.
fn travel(world: &mut SessionWorld, former: usize, out_of_reach: &[usize]) -> usize {
    world.blocked.extend(out_of_reach.iter().map(|node| (*node, world.nodes.len())));
    let laptop = come_back(world, former, None);
    world.pass(20 * SECOND);
    laptop
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_laptop_in_a_hotel_takes_part_while_the_desktop_is_on_at_home() {
    for (mut world, out_of_reach) in [(camp(), &[ANN][..]), (super::routes::camp(), &[ANN, BOB, CID])] {
        let laptop = second(&mut world, ANN);
        stop(&mut world, laptop);
        world.pass(60 * SECOND);
        let laptop = travel(&mut world, laptop, out_of_reach);
        run(&mut world, BOB, "how is the trip?");
        run(&mut world, laptop, "fine");
        world.pass(120 * SECOND);
        run(&mut world, CID, "and now?");
        for node in [ANN, BOB, laptop] {
            assert_eq!(
                typed(&mut world, node, "#camp"),
                ["how is the trip?", "fine", "and now?"],
                "{out_of_reach:?}"
            );
        }
        assert!(!has_notice(&world, laptop, "place_taken"));
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_laptop_in_a_hotel_reaches_the_desktop_through_a_member_whom_it_does_not_know() {
    let mut world = super::routes::camp();
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, BOB);
    stop(&mut world, CID);
    world.pass(60 * SECOND);
    let laptop = travel(&mut world, laptop, &[ANN, dee]);
    run(&mut world, dee, "how is the trip?");
    run(&mut world, laptop, "fine");
    world.pass(120 * SECOND);
    for node in [ANN, dee, laptop] {
        assert_eq!(typed(&mut world, node, "#camp"), ["how is the trip?", "fine"]);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_laptop_that_no_member_can_connect_with_the_desktop_is_told_so() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    stop(&mut world, ANN);
    // It does not serve another computer.
    world.add_program("ann", &world.nodes[ANN].restored().user, BOB);
    world.blocked.insert((world.nodes.len(), BOT));
    let laptop = travel(&mut world, laptop, &[]);
    assert!(standing(&mut world, laptop).contains(&"place_taken"), "{:?}", world.nodes[laptop].events);
    world.leave_as_bot();
    world.pass(20 * SECOND);
    assert!(!standing(&mut world, laptop).contains(&"place_taken"));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_laptop_is_told_so_also_if_it_reaches_only_a_member_whom_it_does_not_know() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    stop(&mut world, laptop);
    let dee = enter(&mut world, "dee", ANN, None);
    for node in [BOB, CID, ANN] {
        stop(&mut world, node);
    }
    world.add_program("ann", &world.nodes[ANN].restored().user, dee);
    world.blocked.insert((world.nodes.len(), BOT));
    let laptop = travel(&mut world, laptop, &[]);
    assert!(standing(&mut world, laptop).contains(&"place_taken"), "{:?}", world.nodes[laptop].events);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_removal_outlasts_the_founders_old_backup_and_no_one_is_dropped_silently() {
    for knows_removal in [true, false] {
        let mut world = camp();
        let eve = enter(&mut world, "eve", ANN, None);
        let backup = world.nodes[ANN].store.clone();
        if !knows_removal {
            stop(&mut world, CID);
        }
        run(&mut world, ANN, "!remove eve");
        let dee = enter(&mut world, "dee", ANN, None);
        for node in [ANN, BOB, dee, eve].into_iter().chain(knows_removal.then_some(CID)) {
            stop(&mut world, node);
        }
        world.nodes[ANN].store = backup;
        let ann = come_back(&mut world, ANN, None);
        run(&mut world, ann, "!newkey");
        let cid = come_back(&mut world, CID, None);
        accept_key(&mut world, cid, "ann");
        let [bob, dee] = [BOB, dee].map(|node| come_back(&mut world, node, None));
        for node in [bob, dee] {
            accept_key(&mut world, node, "ann");
        }
        assert!(!last_words(&world, ann, "secured").contains("eve"));
        assert!(standing(&mut world, dee).contains(&"left_behind"));
        assert_eq!(noticed(&world, ann, "left_out"), ["dee"]);
        press(&mut world, ann, "Admit");
        run(&mut world, bob, "all together");
        for node in [ann, cid, dee] {
            assert!(key(&world, node) == key(&world, bob), "{knows_removal} {node}");
            assert_eq!(typed(&mut world, node, "#camp"), ["all together"]);
            assert_eq!(standing(&mut world, node), [""; 0], "{knows_removal} {node}");
        }
        assert_eq!(away(&mut world, ann), [""; 0]);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn after_a_new_key_all_members_see_that_the_finders_friend_stays() {
    let mut world = camp();
    let laptop = second(&mut world, BOB);
    stop(&mut world, BOB);
    world.pass(10 * SECOND);
    enter(&mut world, "pal", laptop, None);
    let bob = come_back(&mut world, BOB, None);
    run(&mut world, bob, "!newkey");
    for node in [ANN, CID] {
        assert!(last_words(&world, node, "new_key").ends_with("pal and you"));
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_departure_holds_for_a_computer_that_was_off_and_the_user_can_join_again() {
    for mut world in [camp(), super::routes::camp()] {
        let desktop = second(&mut world, CID);
        run(&mut world, ANN, "before");
        stop(&mut world, desktop);
        stop(&mut world, BOB);
        run(&mut world, CID, "!e");
        stop(&mut world, CID);
        run(&mut world, ANN, "meanwhile");
        let bob = come_back(&mut world, BOB, None);
        stop(&mut world, ANN);
        let desktop = come_back(&mut world, desktop, None);
        world.pass(20 * SECOND);
        assert_eq!(world.nodes[desktop].restored().groups, []);
        assert_eq!(typed(&mut world, desktop, "#camp"), ["before"]);

        let invitation = invite(&mut world, bob);
        accept(&mut world, desktop, &invitation);
        let ann = come_back(&mut world, ANN, None);
        run(&mut world, ann, "welcome back");
        assert_eq!(typed(&mut world, desktop, "#camp").last().unwrap(), "welcome back");
        stop(&mut world, desktop);
        assert_eq!(away(&mut world, ann), ["cid"]);
    }
}

#[test]
fn a_departure_reaches_a_computer_that_has_also_missed_a_new_key() {
    let mut world = camp();
    let desktop = second(&mut world, CID);
    stop(&mut world, desktop);
    run(&mut world, CID, "!e");
    stop(&mut world, CID);
    run(&mut world, ANN, "!remove bob");
    let desktop = come_back(&mut world, desktop, None);
    assert_eq!(world.nodes[desktop].restored().groups, []);

    let invitation = invite(&mut world, ANN);
    accept(&mut world, desktop, &invitation);
    run(&mut world, ANN, "welcome back");
    assert_eq!(typed(&mut world, desktop, "#camp"), ["welcome back"]);
}

#[test]
fn a_computer_that_was_kept_out_does_not_repeat_the_departure_when_its_user_is_back() {
    let mut world = camp();
    let laptop = second(&mut world, CID);
    stop(&mut world, laptop);
    run(&mut world, CID, "!e");
    let invitation = invite(&mut world, ANN);
    world.peers = vec![world::address(ANN)];
    let laptop = world.restart(laptop);
    world.wait(laptop, |event| matches!(event, SessionEvent::Left { .. }));
    let has_joined = |event: &SessionEvent| matches!(event, SessionEvent::Joined { .. });
    assert!(!world.nodes[laptop].events.iter().any(has_joined), "it has waited for the end of its join");

    accept(&mut world, CID, &invitation);
    world.pass(30 * SECOND);
    run(&mut world, ANN, "welcome back");
    assert_eq!(super::people::noticed(&world, ANN, "member_left"), ["cid"]);
    for node in [CID, laptop] {
        assert_eq!(typed(&mut world, node, "#camp"), ["welcome back"]);
    }
}

#[test]
fn a_departure_from_another_group_makes_no_one_leave() {
    let mut world = camp();
    let (core, other) = (&world.nodes[BOB].session.core, GroupId(7));
    let (id, departure) = (
        core.rosters.id(group("camp")).unwrap(),
        Presence::signed(core.letters.user(), other, u64::MAX, false),
    );
    let mut facts = world.nodes[CID].restored().facts.remove(&group("camp")).unwrap().facts;
    facts.earlier.insert(other);
    let notes =
        [Note::Facts(id, Box::new(facts)), Note::Presence([id].into_iter().collect(), Box::new(departure))];
    for user in ["ann", "bob"] {
        let core = &mut world.nodes[CID].session.core;
        let node = core.endpoint.find(user.parse().unwrap()).unwrap();
        notes.iter().for_each(|note| _ = core.send_private(&node, note.encode()).unwrap());
    }
    world.pass(10 * SECOND);
    stop(&mut world, BOB);
    let bob = come_back(&mut world, BOB, None);
    run(&mut world, ANN, "still there?");
    assert_eq!(typed(&mut world, bob, "#camp"), ["still there?"]);
}

#[test]
fn a_receipt_comes_through_the_mailbox() {
    let mut world = super::routes::camp();
    stop(&mut world, BOB);
    stop(&mut world, CID);
    run(&mut world, ANN, "anyone?");
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    stop(&mut world, cid);
    let ann = come_back(&mut world, ANN, None);
    let scene = super::timeline::open(&mut world, ann, "#camp");
    let receipts = scene.items.iter().filter_map(|item| item.message()).flat_map(|message| &message.receipts);
    assert!(
        receipts.into_iter().any(|(user, receipt)| user.as_str() == "cid" && *receipt == Receipt::Delivered)
    );
    assert!(!has_notice(&world, ann, "mailbox"));
}

#[test]
fn nothing_of_a_former_group_reaches_its_namesake() {
    let mut world = camp();
    run(&mut world, BOB, "in the first");
    run(&mut world, ANN, "in the first too");
    run(&mut world, BOB, "!e");
    world.peers = vec![address(BOB)];
    let dee = super::people::start(&mut world, "dee", None);
    create(&mut world, dee, "camp");
    run(&mut world, dee, "in the second");
    let invitation = invite(&mut world, dee);
    accept(&mut world, BOB, &invitation);
    run(&mut world, BOB, "hello");
    stop(&mut world, dee);
    let back = come_back(&mut world, dee, None);
    for node in [dee, back, BOB] {
        assert!(!has_notice(&world, node, "history_gap"), "{node}");
    }
    assert_eq!(typed(&mut world, back, "#camp"), ["in the second", "hello"]);
}

#[test]
fn a_line_under_the_old_key_is_marked_as_failed_once_the_computer_knows() {
    for is_told_first in [false, true] {
        let mut world = camp();
        let netbook = second(&mut world, BOB);
        run(&mut world, netbook, "in time");
        stop(&mut world, netbook);
        run(&mut world, BOB, "!newkey");
        super::who_is_who::accept_key(&mut world, ANN, "bob");
        let mut netbook = world.restart(netbook);
        world.answer(netbook, "!fault cut");
        world.pass(20 * SECOND);
        run(&mut world, netbook, "too late");
        if is_told_first {
            run(&mut world, netbook, "!fault clear");
            world.pass(30 * SECOND);
            run(&mut world, netbook, "later still");
        }
        stop(&mut world, netbook);
        let secret = world.nodes[BOB].restored().user;
        world.nodes[netbook].store.pair(&secret);
        netbook = come_back(&mut world, netbook, None);
        world.pass(20 * SECOND);
        let scene = super::timeline::open(&mut world, netbook, "#camp");
        let deliveries = Vec::from_iter(scene.items.iter().filter_map(|item| item.message()?.delivery));
        let expected = [Delivery::Delivered, Delivery::Failed, Delivery::Failed];
        assert_eq!(deliveries, expected[..2 + usize::from(is_told_first)]);
        assert_eq!(typed(&mut world, ANN, "#camp"), ["in time"]);
    }
}

#[test]
fn a_message_to_someone_unknown_reaches_the_other_computer_after_the_first_contact() {
    let mut world = super::routes::camp();
    let laptop = second(&mut world, ANN);
    world.stop_tracker();
    world.pass(10 * SECOND);
    world.nodes[laptop].session.core.is_attended = true;
    let answer = run(&mut world, laptop, "!p zoe are you there?");
    assert!(matches!(answer, SessionEvent::PrivateSent { .. }), "{answer:?}");
    // Until then it has no key, and the desktop could take another Zoe for its receiver.
    assert_eq!(typed(&mut world, ANN, "@zoe"), [""; 0]);

    world.start_tracker();
    let zoe = super::people::start(&mut world, "zoe", None);
    world.pass(60 * SECOND);
    assert_eq!(typed(&mut world, zoe, "@ann"), ["are you there?"]);
    assert_eq!(typed(&mut world, ANN, "@zoe"), ["are you there?"]);
}
