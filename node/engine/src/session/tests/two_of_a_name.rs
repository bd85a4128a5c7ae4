//! Several people of one name, wrong answers, and keys that change at the same time.

use decury_model::messages::rows::Receipt;
use decury_model::timeline::{Content, Flag, Scene};

use super::devices::second;
use super::invitation::{accept, invite};
use super::new_key::marked;
use super::people::{ANN, BOB, CID, camp, come_back, enter, key, noticed, start, stop};
use super::stories::{away, has_notice, run, typed};
use super::timeline::open;
use super::who_is_who::{
    accept_key, code_between, last_words, pi, press, second_bob, standing, start_afresh,
};
use super::world::{SessionWorld, address};
use super::*;

/// Returns the camp with Bob Miller, the node of Bob Schmidt, and his handle.
fn two_bobs() -> (SessionWorld, usize, String) {
    let mut world = camp();
    let schmidt = enter(&mut world, "bob", ANN, None);
    run(&mut world, BOB, "!nick Bob Miller");
    run(&mut world, schmidt, "!nick Bob Schmidt");
    let handle = marked(&world, schmidt);
    (world, schmidt, handle)
}

fn is_asked(world: &SessionWorld, node: usize) -> bool {
    world.nodes[node].events.iter().any(is_question_about_key)
}

fn authors(scene: &Scene) -> Vec<&str> {
    let name = |user| scene.people.iter().find(|it| it.user == user).unwrap().name.as_str();
    let author = |content: &Content| match content {
        Content::Message(message) => Some(name(message.author)),
        _ => None,
    };
    scene.items.iter().filter_map(|item| author(&item.content)).collect()
}

#[test]
fn a_program_hears_of_a_second_bob_although_no_screen_asks() {
    let (mut world, _, handle) = two_bobs();
    assert_eq!(noticed(&world, ANN, "key_changed"), [handle]);
    assert_eq!(open(&mut world, ANN, "#camp").notices, []);
}

#[test]
fn the_user_is_asked_which_bob_has_started_afresh() {
    let (mut world, schmidt, handle) = two_bobs();
    run(&mut world, ANN, "!p bob for Miller");
    run(&mut world, ANN, &format!("!p {handle} for Schmidt"));
    stop(&mut world, schmidt);
    let fresh = enter(&mut world, "bob", ANN, None);
    let choices = open(&mut world, ANN, "#camp").notices.remove(0).choices;
    let labels = Vec::from_iter(choices.into_iter().map(|choice| choice.label));
    assert_eq!(labels, ["It is Bob Schmidt", "It is Bob Miller", "Someone else"]);
    for (rest, error) in [("", ErrorCode::KeyMismatch), ("--as cid", ErrorCode::NoSuchUser)] {
        let line = format!("!trust {} {rest}", marked(&world, fresh));
        assert_eq!(code(&run(&mut world, ANN, &line)), Some(error));
    }
    press(&mut world, ANN, "It is bob");
    assert!(last_words(&world, ANN, "verify_code").contains("bob is online right now"));
    accept_key(&mut world, ANN, &handle);
    assert_eq!(typed(&mut world, fresh, "@ann"), ["for Schmidt"]);
    assert!(key(&world, BOB) == key(&world, ANN));
    assert_eq!(noticed(&world, CID, "rekeyed"), [handle]);
}

#[test]
fn the_lines_and_the_new_key_of_the_second_bob_stand_under_his_name() {
    let (mut world, schmidt, _) = two_bobs();
    run(&mut world, schmidt, "before");
    run(&mut world, schmidt, "!newkey");
    for node in [ANN, BOB] {
        let scene = open(&mut world, node, "#camp");
        assert_eq!(authors(&scene), ["Bob Schmidt"]);
        let [question] = &scene.notices[..] else { panic!("{:?}", scene.notices) };
        assert!(question.text.contains("Call Bob Schmidt,"), "{}", question.text);
        assert!(world.nodes[node].session.names().of(question.user.unwrap()).starts_with("Bob Schmidt"));
    }
}

#[test]
fn a_wrong_answer_does_not_rename_an_author_for_those_who_catch_up() {
    let (mut world, schmidt, handle) = two_bobs();
    stop(&mut world, ANN);
    run(&mut world, BOB, "from Miller");
    stop(&mut world, BOB);
    assert_eq!(code(&run(&mut world, CID, &format!("!trust {handle} --as bob"))), None);
    stop(&mut world, schmidt);
    stop(&mut world, CID);
    let cid = come_back(&mut world, CID, None);
    world.peers = vec![address(cid)];
    let ann = come_back(&mut world, ANN, None);
    assert_eq!(authors(&open(&mut world, ann, "#camp")), ["Bob Miller"]);
}

#[test]
fn a_newcomer_sees_both_bobs_nearby_and_reaches_each() {
    let (mut world, schmidt, _) = two_bobs();
    world.peers = vec![address(ANN)];
    let dee = start(&mut world, "dee", None);
    world.pass(5 * SECOND);
    let mut bobs = world.nodes[dee].session.core.users_in_reach();
    bobs.retain(|user| user.unmarked().as_str() == "bob");
    for bob in bobs.iter().rev() {
        run(&mut world, dee, &format!("!p {bob} hello"));
    }
    for node in [BOB, schmidt] {
        assert_eq!(typed(&mut world, node, "@dee"), ["hello"]);
        stop(&mut world, node);
        world.pass(10 * SECOND);
    }
    assert!(!is_asked(&world, dee));
}

#[test]
fn two_bobs_who_share_a_group_cause_no_question_whoever_is_away() {
    let (mut world, schmidt, handle) = two_bobs();
    stop(&mut world, BOB);
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    second(&mut world, ann);
    run(&mut world, schmidt, "!p ann hello");
    let line = format!("!verify {handle} {}", code_between(&world, CID, schmidt));
    run(&mut world, CID, &line);
    stop(&mut world, schmidt);
    let miller = come_back(&mut world, BOB, None);
    run(&mut world, miller, "!p dee hello");
    assert_eq!(standing(&mut world, dee), [""; 0]);
    for node in 0..world.nodes.len() {
        assert!(!is_asked(&world, node), "at {node}");
        assert!(world.nodes[node].session.core.people.retired().is_empty(), "at {node}");
    }
}

#[test]
fn a_stranger_nearby_is_asked_about_only_once_he_writes_and_a_wrong_no_can_be_corrected() {
    let mut world = camp();
    stop(&mut world, BOB);
    let other = second_bob(&mut world);
    assert!(!is_asked(&world, ANN));
    run(&mut world, other, "!p ann hello");
    assert!(open(&mut world, ANN, "#camp").notices[0].page_text.starts_with("Is bob (2) your bob "));
    press(&mut world, ANN, "Someone else");
    run(&mut world, ANN, "!p bob a letter");
    let mut people = open(&mut world, ANN, "#camp").people.into_iter();
    let stranger = people.find(|person| person.name == "bob (2)").unwrap();
    run(&mut world, ANN, &stranger.could_be[0].command);
    press(&mut world, ANN, "The codes match");
    let lines = typed(&mut world, other, "@ann");
    assert_eq!(lines[..2], ["hello", "a letter"]);
    assert!(matches!(&lines[2..], [last] if last.starts_with("Invitation to “#camp”")), "{lines:?}");
}

#[test]
fn the_button_at_a_waiting_letter_leads_back_to_a_key_that_was_turned_down() {
    let mut world = camp();
    run(&mut world, BOB, "!newkey");
    press(&mut world, CID, "Someone else");
    run(&mut world, CID, "!p bob a letter");
    assert!(is_notice(&run(&mut world, CID, "!trust bob"), "verify_code"));
    press(&mut world, CID, "Compare codes");
    press(&mut world, CID, "The codes match");
    assert_eq!(typed(&mut world, BOB, "@cid"), ["a letter"]);
}

#[test]
fn an_admin_who_takes_a_second_ann_for_the_founder_moves_neither_the_pi_nor_her() {
    let mut world = camp();
    let pi = pi(&mut world);
    run(&mut world, ANN, "!admin bob");
    let other = enter(&mut world, "ann", ANN, None);
    let line = format!("!trust {}", marked(&world, other));
    assert!(is_notice(&run(&mut world, BOB, &line), "verified"));
    assert!(!has_notice(&world, pi, "verified"));
    assert_eq!(standing(&mut world, other), ["taken_for_founder"]);
    press(&mut world, other, "Someone else");
    assert_eq!(standing(&mut world, other), [""; 0]);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    run(&mut world, ann, "still here");
    for node in [CID, pi, other] {
        assert_eq!(typed(&mut world, node, "#camp"), ["still here"], "at {node}");
        assert!(key(&world, node) == key(&world, ann));
    }
}

#[test]
fn an_admins_wrong_yes_removes_no_member_who_was_there_beside_the_other() {
    for is_away in [false, true] {
        let (mut world, schmidt, handle) = two_bobs();
        if is_away {
            stop(&mut world, BOB);
        }
        run(&mut world, ANN, &format!("!trust {handle} --as bob"));
        if !is_away {
            stop(&mut world, BOB);
        }
        // Nor does another removal take him along.
        run(&mut world, ANN, "!remove cid");
        assert_eq!(standing(&mut world, ANN), ["old_key_stays"]);
        run(&mut world, schmidt, "for all");
        let miller = come_back(&mut world, BOB, None);
        world.pass(10 * SECOND);
        assert_eq!(typed(&mut world, miller, "#camp"), ["for all"], "away: {is_away}");
    }
}

#[test]
fn an_admin_removes_a_lost_laptop_that_is_online_with_one_more_answer() {
    let mut world = camp();
    stop(&mut world, BOB);
    let fresh = enter(&mut world, "bob", ANN, None);
    let laptop = come_back(&mut world, BOB, None);
    accept_key(&mut world, ANN, "bob");
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    assert!(key(&world, laptop) == key(&world, ann));
    assert!(last_words(&world, ann, "old_key_stays").ends_with(" #camp"));
    press(&mut world, ann, "Remove the old key");
    run(&mut world, CID, "after");
    assert_eq!([fresh, laptop].map(|node| typed(&mut world, node, "#camp").len()), [1, 0]);
    assert_eq!(standing(&mut world, ann), [""; 0]);
}

#[test]
fn a_new_key_ends_the_marks_that_another_computer_has_given() {
    let mut world = camp();
    let stolen = second(&mut world, ANN);
    for (node, user, other) in [(ANN, "bob", BOB), (stolen, "cid", CID)] {
        let line = format!("!verify {user} {}", code_between(&world, ANN, other));
        run(&mut world, node, &line);
    }
    let marks = |world: &SessionWorld, node: usize| {
        ["bob", "cid"].map(|user| world.nodes[node].session.core.people.is_verified(user.parse().unwrap()))
    };
    assert_eq!(marks(&world, ANN), [true, true]);
    run(&mut world, ANN, "!newkey");
    let next = second(&mut world, ANN);
    assert_eq!([ANN, next].map(|node| marks(&world, node)), [[true, false]; 2]);
}

#[test]
fn a_letter_waits_for_the_answer_once_the_group_has_replaced_its_receivers_key() {
    for is_bob in [true, false] {
        let mut world = camp();
        stop(&mut world, BOB);
        let fresh = start_afresh(&mut world, ANN);
        stop(&mut world, CID);
        let laptop = come_back(&mut world, BOB, None);
        let gran = come_back(&mut world, CID, None);
        run(&mut world, gran, "!p bob a letter");
        assert_eq!([fresh, laptop].map(|node| typed(&mut world, node, "@cid").len()), [0, 0]);
        press(&mut world, gran, "Compare codes");
        press(&mut world, gran, if is_bob { "The codes match" } else { "Someone else" });
        let has_letter = [fresh, laptop].map(|node| typed(&mut world, node, "@cid") == ["a letter"]);
        assert_eq!(has_letter, [is_bob, !is_bob]);
    }
}

#[test]
fn a_letter_also_waits_after_a_restart_without_the_group_that_has_replaced_the_key() {
    let mut world = camp();
    stop(&mut world, BOB);
    start_afresh(&mut world, ANN);
    run(&mut world, CID, "!e camp");
    stop(&mut world, CID);
    let laptop = come_back(&mut world, BOB, None);
    let gran = come_back(&mut world, CID, None);
    run(&mut world, gran, "!p bob a letter");
    assert_eq!(typed(&mut world, laptop, "@cid").len(), 0);
}

#[test]
fn a_member_with_a_new_key_waits_for_a_founder_with_a_new_key() {
    for [first, then] in [[ANN, BOB], [BOB, ANN]] {
        let mut world = camp();
        run(&mut world, first, "!newkey");
        run(&mut world, then, "!newkey");
        let advice = last_words(&world, BOB, "admin_awaited");
        assert!(advice.contains("your new key: ann"), "{advice}");
        for (node, user) in [(CID, "ann"), (BOB, "ann"), (ANN, "bob")] {
            accept_key(&mut world, node, user);
        }
        run(&mut world, BOB, "back");
        assert_eq!([ANN, CID].map(|node| typed(&mut world, node, "#camp")), [["back"]; 2], "after {first}");
    }
}

#[test]
fn the_key_that_pairing_discards_leaves_the_group_and_the_users_lines_are_hers() {
    let mut world = camp();
    run(&mut world, BOB, "from the desktop");
    let invitation = invite(&mut world, ANN);
    let laptop = start(&mut world, "bob", None);
    accept(&mut world, laptop, &invitation);
    run(&mut world, laptop, "from the laptop");
    stop(&mut world, laptop);
    let secret = world.nodes[BOB].restored().user;
    world.nodes[laptop].store.pair(&secret);
    let laptop = come_back(&mut world, laptop, None);
    assert_eq!(authors(&open(&mut world, laptop, "#camp")), ["bob", "bob"]);
    assert_eq!([ANN, BOB, laptop].map(|node| away(&mut world, node).len()), [0; 3]);
    assert!(world.nodes[laptop].restored().discarded.is_none());
}

#[test]
fn no_one_promises_to_carry_a_letter_to_a_visitor() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    stop(&mut world, pia);
    world.pass(10 * SECOND);
    run(&mut world, ANN, "!p pia a letter");
    assert!(has_notice(&world, ANN, "message_waits") && !has_notice(&world, ANN, "carried"));
    let pia = come_back(&mut world, pia, Some(BOB));
    assert_eq!(typed(&mut world, pia, "@ann"), ["a letter"]);
}

#[test]
fn an_answer_moves_no_number_to_the_known_person() {
    let (mut world, schmidt, handle) = two_bobs();
    run(&mut world, schmidt, "before");
    stop(&mut world, schmidt);
    let fresh = enter(&mut world, "bob", ANN, None);
    run(&mut world, fresh, "!nick Bob Schmidt");
    run(&mut world, fresh, "after");
    press(&mut world, ANN, "Someone else");
    assert_eq!(authors(&open(&mut world, ANN, "#camp")), ["Bob Schmidt", "Bob Schmidt (2)"]);
    accept_key(&mut world, ANN, &handle);
    assert_eq!(authors(&open(&mut world, ANN, "#camp")), ["Bob Schmidt"; 2]);
}

#[test]
fn a_line_from_the_laptop_gets_the_ticks_of_both_bobs() {
    let (mut world, _, handle) = two_bobs();
    let laptop = second(&mut world, ANN);
    // Only the desktop can tell the laptop.
    for user in ["bob", "cid", &handle] {
        world.answer(laptop, &format!("!fault from={user},cut"));
    }
    run(&mut world, laptop, "from the laptop");
    world.pass(30 * SECOND);
    let scene = open(&mut world, laptop, "#camp");
    let receipts = &scene.items.last().unwrap().message().unwrap().receipts;
    for user in ["bob", &handle] {
        assert_eq!(receipts.get(&user.parse().unwrap()), Some(&Receipt::Delivered), "{receipts:?}");
    }
}

#[test]
fn a_mention_from_the_list_reaches_one_bob_whatever_each_computer_calls_him() {
    let (mut world, schmidt, handle) = two_bobs();
    let scene = open(&mut world, ANN, "#camp");
    let mentions = &scene.conversations.iter().find_map(|it| it.group.as_ref()).unwrap().mentions;
    assert!(!mentions.contains_key(&"cid".parse().unwrap()));
    for user in ["bob", &handle] {
        run(&mut world, ANN, &format!("ask @{}", mentions[&user.parse().unwrap()]));
    }
    for (node, expected) in [(BOB, [true, false]), (schmidt, [false, true]), (CID, [false; 2])] {
        let scene = open(&mut world, node, "#camp");
        let messages = Vec::from_iter(scene.items.iter().filter_map(|item| item.message()));
        assert_eq!(Vec::from_iter(messages.iter().map(|it| it.flags.contains(&Flag::Mention))), expected);
        assert!(
            messages[1].parts[0].0.starts_with("ask @Bob Schmidt") && !messages[1].parts[0].0.contains('#')
        );
    }
}

#[test]
fn a_bob_who_has_met_the_other_gets_that_ones_conversation_only_if_he_says_that_it_was_him() {
    for (answer, expected) in
        [("Someone else", &["hello"][..]), ("That was me", &["a secret", "agreed", "hello"])]
    {
        let (mut world, schmidt, handle) = two_bobs();
        run(&mut world, ANN, "!p bob a secret");
        run(&mut world, BOB, "!p ann agreed");
        stop(&mut world, BOB);
        run(&mut world, ANN, &format!("!trust {handle} --as bob"));
        run(&mut world, ANN, "!p bob hello");
        assert_eq!(standing(&mut world, schmidt), ["taken_for_other"]);
        assert_eq!(typed(&mut world, schmidt, "@ann"), ["hello"]);

        press(&mut world, schmidt, answer);
        let mut texts = typed(&mut world, schmidt, "@ann");
        texts.sort();
        assert_eq!(texts, expected);
        assert!(!standing(&mut world, schmidt).contains(&"taken_for_other"));
    }
}
