//! People who do what their screens say about namesakes and new keys, and the computers that have no screen.

use decury_model::Names;

use super::devices::second;
use super::invitation::{accept, invite};
use super::new_key::marked;
use super::people::{ANN, BOB, CID, camp, come_back, enter, key, noticed, start, stop};
use super::stories::{has_notice, run, typed};
use super::timeline::open;
use super::world::{SessionWorld, address};
use super::*;

/// Presses the latest button with these words.
pub(super) fn press(world: &mut SessionWorld, node: usize, label: &str) -> SessionEvent {
    let choices = world.nodes[node].events.iter().flat_map(|event| match event {
        SessionEvent::Notice { notice, .. } => notice.choices(&Names::default()),
        _ => Vec::new(),
    });
    let command =
        choices.rev().find(|choice| choice.label == label).unwrap_or_else(|| panic!("no {label}")).command;
    run(world, node, &command)
}

pub(super) fn accept_key(world: &mut SessionWorld, node: usize, user: &str) {
    press(world, node, &format!("It is {user}"));
    assert!(is_notice(&press(world, node, "The codes match"), "verified"));
}

pub(super) fn standing(world: &mut SessionWorld, node: usize) -> Vec<&'static str> {
    open(world, node, "#camp").notices.iter().map(|notice| notice.kind).collect()
}

/// Returns the text of a node's last notice of this kind.
pub(super) fn last_words(world: &SessionWorld, node: usize, kind: &str) -> String {
    match world.nodes[node].events.iter().rfind(|event| is_notice(event, kind)) {
        Some(SessionEvent::Notice { notice, .. }) => notice.to_string(),
        _ => panic!("no {kind}"),
    }
}

pub(super) fn code_between(world: &SessionWorld, one: usize, other: usize) -> String {
    world.nodes[one].session.core.me.safety_code(&world.nodes[other].session.core.me)
}

/// Starts another user called bob, who knows where Ann is.
pub(super) fn second_bob(world: &mut SessionWorld) -> usize {
    world.peers = vec![address(ANN)];
    let other = start(world, "bob", None);
    world.pass(5 * SECOND);
    other
}

#[test]
fn a_second_bob_gets_a_conversation_of_his_own_with_or_without_an_answer() {
    for is_answered in [true, false] {
        let mut world = camp();
        run(&mut world, ANN, "!p bob for the first");
        stop(&mut world, BOB);
        let other = second_bob(&mut world);
        run(&mut world, other, "!p ann hello");
        assert_eq!(standing(&mut world, ANN), ["key_changed"]);
        if is_answered {
            press(&mut world, ANN, "It is bob");
            assert!(last_words(&world, ANN, "verify_code").contains("the old one gets nothing more"));
            press(&mut world, ANN, "Someone else");
            assert_eq!(standing(&mut world, ANN), [""; 0]);
            let line = format!("!verify {} {}", marked(&world, other), code_between(&world, ANN, other));
            assert!(is_notice(&run(&mut world, ANN, &line), "verified"));
        }
        stop(&mut world, ANN);
        let ann = come_back(&mut world, ANN, None);
        assert_eq!(has_notice(&world, ann, "key_changed"), !is_answered);
        world.nodes[ann].session.core.is_attended = true;
        let line = format!("!p {} for the second", marked(&world, other));
        for line in ["!p bob still for the first", &line] {
            assert_eq!(code(&run(&mut world, ann, line)), None);
        }
        let bob = come_back(&mut world, BOB, None);
        assert_eq!(typed(&mut world, bob, "@ann"), ["for the first", "still for the first"]);
        assert_eq!(typed(&mut world, other, "@ann"), ["hello", "for the second"]);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn every_way_of_saying_yes_shuts_out_the_lost_laptop() {
    for way in ["buttons", "!verify NAME CODE", "!trust NAME", "!trust NAME CODE"] {
        let mut world = camp();
        run(&mut world, BOB, "before");
        stop(&mut world, BOB);
        let invitation = invite(&mut world, ANN);
        let fresh = start(&mut world, "bob", None);
        accept(&mut world, fresh, &invitation);
        world.nodes[ANN].session.core.is_attended = true;
        run(&mut world, ANN, "!p bob waiting");
        if way == "buttons" {
            accept_key(&mut world, ANN, "bob");
        } else {
            let line = way
                .replace("NAME", &marked(&world, fresh))
                .replace("CODE", &code_between(&world, ANN, fresh));
            run(&mut world, ANN, &line);
        }
        assert!(last_words(&world, ANN, "verified").contains("the old one gets nothing more"), "{way}");
        stop(&mut world, CID);
        let laptop = come_back(&mut world, BOB, None);
        run(&mut world, ANN, "after");
        assert_eq!(typed(&mut world, fresh, "#camp"), ["before", "after"], "{way}");
        assert_eq!(typed(&mut world, fresh, "@ann"), ["waiting"], "{way}");
        assert_eq!(["#camp", "@ann"].map(|chat| typed(&mut world, laptop, chat).len()), [1, 0], "{way}");
    }
}

#[test]
fn a_founder_who_starts_afresh_continues_the_group_and_carriers_give_the_laptop_nothing() {
    let mut world = camp();
    stop(&mut world, ANN);
    run(&mut world, BOB, "!p ann while lost");
    let invitation = invite(&mut world, BOB);
    let fresh = start(&mut world, "ann", None);
    accept(&mut world, fresh, &invitation);
    world.pass(5 * SECOND);
    accept_key(&mut world, BOB, "ann");
    press(&mut world, fresh, "That was me");
    let laptop = come_back(&mut world, ANN, None);
    accept_key(&mut world, CID, "ann");
    run(&mut world, fresh, "after");
    assert_eq!([BOB, CID, laptop].map(|node| typed(&mut world, node, "#camp").len()), [1, 1, 0]);
    assert!(!format!("{:?}", world.nodes[laptop].events).contains("while lost"));
    assert!(typed(&mut world, fresh, "@bob").contains(&"while lost".to_owned()));
    assert!([BOB, CID, fresh].into_iter().all(|node| !has_notice(&world, node, "merge_refused")));
}

#[test]
fn a_member_who_accepts_a_key_before_the_admin_stays_in_the_group_and_is_told_of_the_old_one() {
    let mut world = camp();
    let fresh = enter(&mut world, "bob", ANN, None);
    let line = format!("!trust {}", marked(&world, fresh));
    run(&mut world, CID, &line);
    let views = |world: &SessionWorld| {
        world.nodes[ANN].events.iter().filter(|it| matches!(it, SessionEvent::View { .. })).count()
    };
    let before = views(&world);
    run(&mut world, CID, "still here");
    assert_eq!((typed(&mut world, ANN, "#camp"), views(&world)), (vec!["still here".to_owned()], before));
    assert_eq!(standing(&mut world, CID), ["rekey_awaited"]);
}

#[test]
fn a_removed_member_is_not_let_in_by_a_new_key() {
    let mut world = camp();
    stop(&mut world, CID);
    run(&mut world, ANN, "!remove bob");
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    run(&mut world, BOB, "!newkey");
    let ann = come_back(&mut world, ANN, None);
    accept_key(&mut world, ann, "bob");
    assert!(key(&world, cid) == key(&world, ann) && !has_notice(&world, ann, "let_in"));
}

#[test]
fn a_finders_new_key_is_doubtful_with_a_code_also_after_the_founder_was_away() {
    let mut world = super::routes::camp();
    let laptop = second(&mut world, BOB);
    stop(&mut world, BOB);
    stop(&mut world, ANN);
    run(&mut world, laptop, "!newkey");
    let ann = come_back(&mut world, ANN, None);
    world.pass(30 * SECOND);
    assert_eq!(standing(&mut world, ann), ["key_retired"]);
    let finder = format!("!admit {}", marked(&world, laptop));
    run(&mut world, ann, &finder);
    press(&mut world, ann, "Someone else");
    assert_eq!(standing(&mut world, ann), [""; 0]);
    run(&mut world, ann, "between us");
    assert_eq!(typed(&mut world, laptop, "#camp"), [""; 0]);
}

#[test]
fn a_second_claim_is_shown_to_a_member_who_has_accepted_the_first() {
    let mut world = camp();
    let laptop = second(&mut world, BOB);
    stop(&mut world, BOB);
    run(&mut world, laptop, "!newkey");
    accept_key(&mut world, CID, "bob");
    let bob = come_back(&mut world, BOB, None);
    run(&mut world, bob, "!newkey");
    assert_eq!(standing(&mut world, CID), ["key_conflict"]);
    let owners = code_between(&world, CID, bob);
    press(&mut world, CID, &owners);
    assert_eq!(standing(&mut world, CID), [""; 0]);
    run(&mut world, CID, "!p bob sorry");
    assert_eq!([bob, laptop].map(|node| typed(&mut world, node, "@cid").len()), [1, 0]);
}

#[test]
fn namesakes_share_a_group_and_each_has_his_own_messages_and_receipts() {
    let mut world = camp();
    stop(&mut world, BOB);
    let other = enter(&mut world, "bob", ANN, None);
    run(&mut world, other, "I am the second");
    let bob = come_back(&mut world, BOB, None);
    run(&mut world, bob, "I am the first");
    let dee = enter(&mut world, "dee", ANN, None);
    world.pass(10 * SECOND);
    for node in [ANN, bob, other, dee] {
        let SessionEvent::History { messages, .. } = run(&mut world, node, "!h camp") else { panic!() };
        let people = &world.nodes[node].session.core.people;
        let authors = Vec::from_iter(messages.iter().map(|message| people.key(message.from)));
        assert_eq!(
            authors,
            [other, bob].map(|author| Some(world.nodes[author].session.core.me)),
            "at {node}"
        );
    }
    run(&mut world, ANN, "who has this?");
    let (info, name) = (format!("{:?}", run(&mut world, ANN, "!info last")), marked(&world, other));
    assert!(info.contains("(bob, ") && info.contains(&format!("({name}, ")), "{info}");
    run(&mut world, ANN, &format!("!remove {name}"));
    run(&mut world, ANN, "only one is left");
    assert_eq!([bob, other].map(|node| typed(&mut world, node, "#camp").len()), [4, 3]);
}

#[test]
fn where_a_library_program_keeps_namesakes_apart_all_who_can_act_are_told() {
    let mut world = camp();
    let invitation = invite(&mut world, ANN);
    world.add_bot(ANN);
    let other = start(&mut world, "bob", None);
    let SessionEvent::Error { code: ErrorCode::NameTaken, text, .. } = accept(&mut world, other, &invitation)
    else {
        panic!()
    };
    assert!(text.to_string().contains("uses the library"), "{text}");
    world.pass(SECOND);
    assert_eq!(noticed(&world, ANN, "merge_refused"), ["bob"]);

    stop(&mut world, BOB);
    accept(&mut world, other, &invitation);
    let bob = come_back(&mut world, BOB, None);
    world.pass(10 * SECOND);
    assert_eq!(noticed(&world, bob, "merge_refused"), ["bob"]);
}

/// Lets a computer without a person join.
pub(super) fn pi(world: &mut SessionWorld) -> usize {
    let pi = enter(world, "pi", ANN, None);
    world.nodes[pi].session.set_unattended();
    world.pass(5 * SECOND);
    pi
}

#[test]
fn a_pi_that_has_joined_first_is_no_successor() {
    let mut world = camp();
    for node in [BOB, CID] {
        run(&mut world, node, "!e");
    }
    pi(&mut world);
    let dee = enter(&mut world, "dee", ANN, None);
    run(&mut world, ANN, "!e");
    assert_eq!(noticed(&world, dee, "admin"), ["dee"]);
}

#[test]
fn a_pi_accepts_the_key_that_an_admin_has_accepted_and_no_other() {
    let mut world = camp();
    let pi = pi(&mut world);
    run(&mut world, BOB, "regretted");
    run(&mut world, BOB, "!newkey");
    accept_key(&mut world, CID, "bob");
    assert!(!has_notice(&world, pi, "verified"));
    accept_key(&mut world, ANN, "bob");
    run(&mut world, BOB, "!unsend last");
    assert_eq!(typed(&mut world, pi, "#camp"), typed(&mut world, ANN, "#camp"));
    assert!(!typed(&mut world, pi, "#camp").contains(&"regretted".to_owned()));
}

#[test]
fn a_visitor_accepts_the_key_that_its_host_has_accepted_and_no_other() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", CID, Some(CID));
    run(&mut world, BOB, "!newkey");
    accept_key(&mut world, ANN, "bob");
    assert!(!has_notice(&world, pia, "verified"));
    accept_key(&mut world, CID, "bob");
    let scene = open(&mut world, pia, "#camp");
    let members = &scene.conversations[0].group.as_ref().unwrap().members;
    assert!(members.iter().any(|user| user.as_str() == "bob"), "{members:?}");
}

#[test]
fn a_pi_follows_one_person_only_after_the_founder_has_been_away_for_a_week_and_a_laptop_never() {
    for has_typed in [false, true] {
        let mut world = camp();
        run(&mut world, CID, "!e");
        stop(&mut world, CID);
        let pi = enter(&mut world, "pi", ANN, None);
        if has_typed {
            world.nodes[pi].session.stop_waiting();
            run(&mut world, pi, "I am a person");
        }
        world.nodes[pi].session.set_unattended();
        stop(&mut world, ANN);
        run(&mut world, BOB, "!secret ann");
        assert!(key(&world, pi) != key(&world, BOB));
        stop(&mut world, BOB);
        world.nodes[pi].asleep = true;
        world.pass(7 * 24 * 3_600 * SECOND);
        world.nodes[pi].asleep = false;
        world.pass(10 * SECOND);
        assert_eq!(key(&world, pi) == key(&world, BOB), !has_typed);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_conversation_with_a_key_before_its_acceptance_gets_no_copy_of_the_persons() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    run(&mut world, BOB, "!p ann old times");
    run(&mut world, BOB, "!newkey");
    run(&mut world, BOB, "!p ann it is me");
    accept_key(&mut world, ANN, "bob");
    stop(&mut world, laptop);
    let (laptop, before) = (come_back(&mut world, laptop, None), format!("@{}", marked(&world, BOB)));
    let has_messages =
        world.nodes[laptop].session.core.sort_times.has_messages(before.clone().try_into().unwrap());
    assert!(!has_messages, "no second conversation is stored");
    for name in ["@bob", &before] {
        assert_eq!(typed(&mut world, laptop, name), ["old times", "it is me"]);
    }
}

#[test]
fn a_second_computer_knows_all_that_the_first_does_about_people_and_reports_no_problem() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    run(&mut world, pia, "!nick Pia P");
    run(&mut world, CID, "!newkey");
    accept_key(&mut world, ANN, "cid");
    let other = second_bob(&mut world);
    run(&mut world, other, "!p ann hello");
    let line = format!("!verify {} --other", marked(&world, other));
    run(&mut world, ANN, &line);
    stop(&mut world, pia);

    let laptop = second(&mut world, ANN);
    world.pass(20 * SECOND);
    let [first, second] = [ANN, laptop].map(|node| open(&mut world, node, "#camp"));
    let shown = |scene: &decury_model::timeline::Scene| {
        Vec::from_iter(scene.people.iter().map(|it| (it.user, it.name.clone(), it.host, it.is_verified)))
    };
    assert_eq!(shown(&first), shown(&second));
    assert!(shown(&second).iter().any(|(_, name, host, _)| name == "Pia P" && host.is_some()));
    assert_eq!(second.notices, []);
    let chat = format!("@{}", marked(&world, other));
    assert_eq!(typed(&mut world, laptop, &chat), ["hello"]);
}

/// Lets Bob start afresh while his laptop is off. Only Ann accepts the new key.
pub(super) fn start_afresh(world: &mut SessionWorld, ann: usize) -> usize {
    let invitation = invite(world, ann);
    let fresh = start(world, "bob", None);
    accept(world, fresh, &invitation);
    world.pass(5 * SECOND);
    accept_key(world, ann, "bob");
    fresh
}

#[test]
fn the_computer_that_a_fresh_start_has_replaced_is_told_so_and_shows_no_delivery() {
    let mut world = camp();
    stop(&mut world, ANN);
    stop(&mut world, CID);
    run(&mut world, BOB, "!p ann written before");
    stop(&mut world, BOB);
    let ann = come_back(&mut world, ANN, None);
    let fresh = start_afresh(&mut world, ann);

    let laptop = come_back(&mut world, BOB, None);
    assert_eq!(noticed(&world, laptop, "own_key_refused"), ["ann"]);
    assert!(standing(&mut world, laptop).contains(&"own_key_refused"));
    assert_eq!(code(&run(&mut world, laptop, "!p ann hello")), Some(ErrorCode::NotAllowed));
    assert!(!world.nodes[laptop].events.iter().any(|event| matches!(event, SessionEvent::Receipt { .. })));
    assert!(!has_notice(&world, fresh, "own_key_refused"));
}

#[test]
fn members_who_have_not_accepted_a_fresh_start_see_no_removal() {
    let mut world = camp();
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, dee);
    stop(&mut world, BOB);
    start_afresh(&mut world, ANN);
    stop(&mut world, ANN);
    let dee = come_back(&mut world, dee, None);
    for node in [CID, dee] {
        assert_eq!(noticed(&world, node, "rekeyed"), ["bob"]);
        assert!(!has_notice(&world, node, "removed"));
    }
}
