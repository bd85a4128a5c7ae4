//! Departures, successors, and groups whose founder is gone.

use super::devices::second;
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, camp, come_back, enter, key, noticed, stop};
use super::stories::{away, has_notice, run, typed};
use super::timeline::open;
use super::world::SessionWorld;
use super::*;

#[test]
fn last_words_and_the_departure_reach_those_who_were_off() {
    let mut world = camp();
    stop(&mut world, ANN);
    stop(&mut world, BOB);
    run(&mut world, CID, "goodbye");
    run(&mut world, CID, "!e camp");
    assert!(has_notice(&world, CID, "farewell"));
    stop(&mut world, CID);

    let cid = come_back(&mut world, CID, None);
    let bob = come_back(&mut world, BOB, None);
    stop(&mut world, cid);
    let ann = come_back(&mut world, ANN, None);
    for node in [bob, ann] {
        assert_eq!(typed(&mut world, node, "#camp"), ["goodbye"]);
        assert_eq!(away(&mut world, node), [""; 0]);
    }
}

#[test]
fn a_departure_counts_although_a_sleeper_still_has_the_member_in_its_view() {
    let mut world = camp();
    stop(&mut world, BOB);
    world.nodes[ANN].asleep = true;
    world.pass(30 * SECOND);
    run(&mut world, CID, "!e camp");
    world.nodes[ANN].asleep = false;
    world.pass(30 * SECOND);
    assert_eq!(away(&mut world, ANN), ["bob"]);
}

#[test]
fn they_also_come_through_the_mailbox() {
    let mut world = super::routes::camp();
    stop(&mut world, ANN);
    stop(&mut world, CID);
    world.type_line(BOB, "goodbye");
    world.type_line(BOB, "!e camp");
    world.nodes[BOB].session.finish(world.now);
    world.pass(10 * SECOND);
    world.kill(BOB);
    let ann = come_back(&mut world, ANN, None);
    assert_eq!(typed(&mut world, ann, "#camp"), ["goodbye"]);
    assert_eq!(away(&mut world, ann), ["cid"]);
}

#[test]
fn a_founder_who_leaves_is_asked_and_the_first_member_takes_over_without_an_answer() {
    for (answer, heir, other) in [(Some("!admin cid"), CID, "bob"), (None, BOB, "cid")] {
        let mut world = camp();
        world.nodes[ANN].session.stop_waiting();
        assert!(is_notice(&run(&mut world, ANN, "!e"), "successor_asked"));
        match answer {
            Some(line) => _ = run(&mut world, ANN, line),
            None => world.pass(20 * SECOND),
        }
        assert!(world.nodes[ANN].session.core.groups.is_empty());
        run(&mut world, heir, &format!("!remove {other}"));
        assert_eq!(noticed(&world, heir, "removed"), [other]);
    }
}

#[test]
fn the_office_passes_on_twice_and_to_a_member_who_is_off() {
    let mut world = camp();
    let dee = enter(&mut world, "dee", ANN, None);
    let eve = enter(&mut world, "eve", ANN, None);
    run(&mut world, ANN, "!e");
    stop(&mut world, CID);
    run(&mut world, BOB, "!e");
    stop(&mut world, BOB);
    let cid = come_back(&mut world, CID, None);
    let before = key(&world, eve);
    run(&mut world, cid, "!remove eve");
    assert!(key(&world, dee) == key(&world, cid) && key(&world, dee) != before);
}

#[test]
#[ignore = "slow: .ci/run"]
fn members_follow_with_their_history_and_an_unattended_node_follows_the_majority() {
    let mut world = camp();
    let [pi, eve] = ["pi", "eve"].map(|name| enter(&mut world, name, ANN, None));
    let laptop = second(&mut world, CID);
    world.nodes[pi].session.set_unattended();
    run(&mut world, ANN, "old times");
    assert_eq!(code(&run(&mut world, BOB, "!secret eve")), Some(ErrorCode::NotAllowed));
    stop(&mut world, ANN);
    stop(&mut world, laptop);
    world.pass(SECOND);

    let old = key(&world, pi);
    run(&mut world, BOB, "!secret eve");
    assert_eq!([CID, pi, eve].map(|node| noticed(&world, node, "continued").len()), [1, 1, 0]);
    assert_eq!([CID, pi].map(|node| key(&world, node)), [old; 2]);
    assert_eq!(code(&run(&mut world, eve, "!follow")), Some(ErrorCode::BadCommand));
    run(&mut world, CID, "!follow");
    run(&mut world, BOB, "new times");
    let laptop = come_back(&mut world, laptop, None);
    world.pass(10 * SECOND);
    for node in [CID, pi, laptop] {
        assert_eq!(key(&world, node), key(&world, BOB));
        assert_eq!(typed(&mut world, node, "#camp"), ["old times", "new times"]);
    }
    assert_eq!(typed(&mut world, eve, "#camp"), ["old times"]);
    run(&mut world, BOB, "!remove pi");
    assert_eq!(noticed(&world, CID, "removed"), ["pi"]);
}

#[test]
fn a_departure_is_reported_after_the_last_message_in_total_order() {
    let mut world = camp();
    for node in [ANN, BOB] {
        run(&mut world, node, "!j vote total");
    }
    world.delay = SECOND / 10;
    world.type_line(BOB, "last");
    world.type_line(BOB, "!e vote");
    world.wait(ANN, |event| is_notice(event, "member_left"));
    let mut earlier = world.nodes[ANN].events.iter().take_while(|event| !is_notice(event, "member_left"));
    assert!(earlier.any(|event| matches!(event, in_group!({ text, .. }) if text.safe() == "last")));
}

#[test]
fn the_advice_to_follow_works_although_the_offer_waits_at_a_tracker_that_is_down() {
    let mut world = super::routes::camp();
    stop(&mut world, ANN);
    stop(&mut world, CID);
    run(&mut world, BOB, "!secret ann");
    world.stop_tracker();
    let cid = come_back(&mut world, CID, None);
    assert!(typed(&mut world, cid, "@bob")[0].contains("!follow"));
    assert!(is_notice(&run(&mut world, cid, "!follow"), "followed"));
    assert_eq!(key(&world, cid), key(&world, BOB));
}

#[test]
fn the_question_about_a_continuation_goes_when_its_founder_follows_another() {
    for dee_follows_first in [false, true] {
        let mut world = camp();
        let dee = enter(&mut world, "dee", ANN, None);
        stop(&mut world, ANN);
        world.type_line(BOB, "!secret");
        run(&mut world, CID, "!secret");
        world.pass(10 * SECOND);
        let abandoned = invite(&mut world, CID);
        run(&mut world, CID, &format!("!p dee {abandoned}"));
        let asked_about = |world: &mut SessionWorld| {
            Vec::from_iter(
                open(world, dee, "#camp").notices.iter().filter_map(|it| Some(it.user?.to_string())),
            )
        };
        let may_join = |world: &mut SessionWorld| {
            !open(world, dee, "@cid")
                .items
                .last()
                .unwrap()
                .message()
                .unwrap()
                .invitation
                .as_ref()
                .unwrap()
                .is_spent
        };
        assert_eq!((asked_about(&mut world).len(), may_join(&mut world)), (2, true));
        if dee_follows_first {
            run(&mut world, dee, "!follow camp bob");
        }
        run(&mut world, CID, "!follow camp bob");
        world.pass(10 * SECOND);
        assert_eq!(asked_about(&mut world), ["bob"][usize::from(dee_follows_first)..]);
        assert!(!may_join(&mut world));
        run(&mut world, dee, "!follow");
        accept(&mut world, dee, &abandoned);
        assert_eq!((key(&world, dee), world.nodes[dee].restored().groups.len()), (key(&world, BOB), 1));
    }
}

#[test]
fn a_member_who_continues_the_group_second_can_still_follow_the_first() {
    let mut world = camp();
    stop(&mut world, ANN);
    for node in [BOB, CID] {
        run(&mut world, node, "!secret");
        world.pass(5 * SECOND);
    }
    assert!(is_notice(&run(&mut world, CID, "!follow"), "followed"));
    world.pass(10 * SECOND);
    assert_eq!(key(&world, CID), key(&world, BOB));
    for node in [BOB, CID] {
        assert_eq!(open(&mut world, node, "#camp").notices, []);
    }
}

#[test]
fn an_invitation_loses_its_join_when_the_user_is_in_the_group() {
    let mut world = camp();
    run(&mut world, ANN, "!j shed --secret");
    run(&mut world, ANN, "!invite @bob");
    let shown = |world: &mut SessionWorld| {
        open(world, BOB, "@ann").items.last().unwrap().message().unwrap().invitation.clone().unwrap()
    };
    let invitation = shown(&mut world);
    assert!(!invitation.is_spent);
    run(&mut world, BOB, &format!("!j {}", invitation.code));
    assert!(shown(&mut world).is_spent);
}
