//! A wrong yes about a key is taken back with "Someone else".

use super::devices::second;
use super::new_key::marked;
use super::people::{ANN, BOB, CID, camp, come_back, enter, key, stop};
use super::stories::{has_notice, run, typed};
use super::timeline::open;
use super::who_is_who::{accept_key, code_between, last_words, pi, press, standing};
use super::world::SessionWorld;
use super::*;

/// Lets Ann, the founder, take a second Bob for the first, who is away. Returns the second one's node and handle.
fn mistake(world: &mut SessionWorld) -> (usize, String) {
    run(world, BOB, "from the first");
    stop(world, BOB);
    let other = enter(world, "bob", ANN, None);
    let handle = marked(world, other);
    accept_key(world, ANN, "bob");
    world.pass(10 * SECOND);
    run(world, other, "from the second");
    (other, handle)
}

fn take_back(world: &mut SessionWorld, node: usize) {
    run(world, node, "!verify bob");
    assert!(is_notice(&press(world, node, "Someone else"), "other_person"));
    world.pass(20 * SECOND);
}

fn authors(world: &mut SessionWorld, node: usize, chat: &str) -> Vec<String> {
    let scene = open(world, node, chat);
    scene.items.iter().filter_map(|item| Some(item.message()?.author.to_string())).collect()
}

/// Checks that both Bobs are in the group, and that each gets only his own letter from this computer of Ann's.
fn assert_apart(world: &mut SessionWorld, ann: usize, [first, other]: [usize; 2], handle: &str) {
    run(world, ann, "!p bob for the first");
    run(world, ann, &format!("!p {handle} for the second"));
    run(world, CID, "for all");
    world.pass(20 * SECOND);
    for (node, own, others) in
        [(first, "for the first", "for the second"), (other, "for the second", "for the first")]
    {
        let letters = typed(world, node, "@ann");
        assert!(letters.iter().any(|it| it == own) && letters.iter().all(|it| it != others), "{letters:?}");
        assert!(key(world, node) == key(world, ann), "{own}");
        assert_eq!(typed(world, node, "#camp").last().unwrap(), "for all");
    }
    assert_eq!(standing(world, ann), [""; 0]);
}

#[test]
fn the_first_bob_does_what_his_screen_says_and_both_end_in_the_group() {
    let mut world = camp();
    run(&mut world, ANN, "!p bob before");
    let (other, handle) = mistake(&mut world);
    run(&mut world, ANN, "!p bob while they were one");
    run(&mut world, other, "!p ann a secret of the second");
    let bob = come_back(&mut world, BOB, None);
    assert!(key(&world, bob) != key(&world, ANN));
    assert!(last_words(&world, bob, "own_key_refused").contains("Someone else"));
    let SessionEvent::Error { text, .. } = run(&mut world, bob, "!p ann hello") else { panic!() };
    assert!(text.to_string().contains("can take that back"), "{text}");

    take_back(&mut world, ANN);
    assert!(has_notice(&world, bob, "own_key_restored"));
    assert_eq!(standing(&mut world, bob), [""; 0]);
    assert_eq!(authors(&mut world, ANN, "#camp"), ["bob", &handle]);
    assert_eq!(authors(&mut world, ANN, "@bob"), ["ann", "ann", &handle]);
    assert_eq!(standing(&mut world, CID), [""; 0]);
    assert_eq!(typed(&mut world, bob, "#camp"), ["from the first", "from the second"]);
    assert_apart(&mut world, ANN, [bob, other], &handle);
    assert_eq!(typed(&mut world, bob, "@ann"), ["before", "for the first"]);
    assert_eq!(typed(&mut world, ANN, &format!("@{handle}")), ["for the second"]);

    // Cid has held his letters since the admin's removal.
    world.nodes[CID].session.core.is_attended = true;
    run(&mut world, CID, "!p bob from cid");
    assert_eq!(typed(&mut world, bob, "@cid"), ["from cid"]);
}

#[test]
fn the_answer_lasts_and_the_first_bob_finds_his_place_when_he_returns() {
    let mut world = camp();
    let (other, handle) = mistake(&mut world);
    assert!(is_notice(&run(&mut world, ANN, &format!("!verify {handle} --other")), "other_person"));
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    let bob = come_back(&mut world, BOB, None);
    world.pass(20 * SECOND);
    assert_apart(&mut world, ann, [bob, other], &handle);
}

#[test]
fn the_first_bobs_new_key_takes_it_back_and_displaces_no_one() {
    let mut world = camp();
    let (other, handle) = mistake(&mut world);
    run(&mut world, other, "!p ann a secret of the second");
    let bob = come_back(&mut world, BOB, None);
    let lost = marked(&world, bob);
    run(&mut world, bob, "!newkey");
    world.pass(10 * SECOND);
    assert!(is_notice(&run(&mut world, ANN, &format!("!verify {lost}")), "verify_code"));
    let code = code_between(&world, ANN, bob);
    assert!(is_notice(&press(&mut world, ANN, &code), "verified"));
    world.pass(20 * SECOND);

    run(&mut world, other, "!newkey");
    accept_key(&mut world, ANN, &handle);
    world.pass(20 * SECOND);
    assert_apart(&mut world, ANN, [bob, other], &handle);
    assert_eq!(typed(&mut world, bob, "@ann"), ["for the first"]);
}

#[test]
fn the_question_about_the_old_key_offers_it() {
    let mut world = camp();
    let other = enter(&mut world, "bob", ANN, None);
    let handle = marked(&world, other);
    run(&mut world, ANN, &format!("!trust {handle} --as bob"));
    world.pass(10 * SECOND);
    assert_eq!(standing(&mut world, ANN), ["old_key_stays"]);
    press(&mut world, ANN, "Someone else");
    world.pass(20 * SECOND);
    assert_apart(&mut world, ANN, [BOB, other], &handle);
}

#[test]
fn a_computer_that_was_off_does_not_bring_the_yes_back() {
    let mut world = camp();
    let laptop = second(&mut world, ANN);
    let (other, handle) = mistake(&mut world);
    stop(&mut world, laptop);
    take_back(&mut world, ANN);
    let laptop = come_back(&mut world, laptop, None);
    let bob = come_back(&mut world, BOB, None);
    assert_eq!(authors(&mut world, laptop, "#camp"), ["bob", &handle]);
    stop(&mut world, ANN);
    world.pass(20 * SECOND);
    assert_apart(&mut world, laptop, [bob, other], &handle);
}

#[test]
fn a_pi_and_a_visitor_follow_both_answers() {
    let mut world = camp();
    let followers = [pi(&mut world), enter(&mut world, "pia", ANN, Some(ANN))];
    let first = world.nodes[BOB].session.core.me;
    let is_retired =
        |world: &SessionWorld| followers.map(|node| world.nodes[node].session.core.people.is_retired(first));
    mistake(&mut world);
    assert_eq!(is_retired(&world), [true; 2]);
    take_back(&mut world, ANN);
    assert_eq!(is_retired(&world), [false; 2]);
}

#[test]
fn a_later_yes_counts_again_and_a_signed_new_key_cannot_be_taken_back() {
    let mut world = camp();
    let (other, handle) = mistake(&mut world);
    take_back(&mut world, ANN);
    assert!(is_notice(&run(&mut world, ANN, &format!("!trust {handle} --as bob")), "verified"));
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    run(&mut world, ann, "!p bob after all");
    assert_eq!(typed(&mut world, other, "@ann"), ["after all"]);

    run(&mut world, CID, "!newkey");
    accept_key(&mut world, ann, "cid");
    assert_eq!(code(&run(&mut world, ann, "!verify cid --other")), Some(ErrorCode::BadCommand));
}
