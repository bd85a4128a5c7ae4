//! A wrong yes about a key is taken back with "Someone else".

use decury_model::messages::rows::Receipt;
use decury_model::{Chat, JournalRecord};

use super::devices::second;
use super::erasing::has_trace;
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
    assert_eq!(authors(&mut world, ANN, "@bob"), ["ann"]);
    assert_eq!(authors(&mut world, ANN, &format!("@{handle}")), ["ann", &handle]);
    assert_eq!(standing(&mut world, CID), [""; 0]);
    assert_eq!(typed(&mut world, bob, "#camp"), ["from the first", "from the second"]);
    assert_apart(&mut world, ANN, [bob, other], &handle);
    assert_eq!(typed(&mut world, bob, "@ann"), ["before", "for the first"]);
    assert_eq!(
        typed(&mut world, ANN, &format!("@{handle}")),
        ["while they were one", "a secret of the second", "for the second"]
    );

    // Cid has held his letters since the admin's removal.
    world.nodes[CID].session.core.is_attended = true;
    run(&mut world, CID, "!p bob from cid");
    assert_eq!(typed(&mut world, bob, "@cid"), ["from cid"]);
}

#[test]
fn the_first_bob_may_again_fetch_what_was_written_before_the_wrong_answer() {
    let mut world = camp();
    let bob = world.nodes[BOB].session.core.me;
    let floor = |world: &SessionWorld| world.nodes[ANN].restored().rosters[&world::group("camp")][&bob].floor;
    let before = floor(&world).unwrap();
    mistake(&mut world);
    take_back(&mut world, ANN);
    assert_eq!(floor(&world), Some(before));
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

/// Lets Ann correct her answer while her laptop is off, and then talk with the second Bob. Afterwards only he is on.
///
/// Returns the desktop, the laptop and the second Bob.
fn correct_without_laptop(world: &mut SessionWorld) -> [usize; 3] {
    let laptop = second(world, ANN);
    run(world, ANN, "!p bob before");
    let (other, handle) = mistake(world);
    stop(world, laptop);
    take_back(world, ANN);
    run(world, ANN, &format!("!p {handle} a secret for the second"));
    run(world, other, "!p ann a secret of the second");
    stop(world, ANN);
    [ANN, laptop, other]
}

#[test]
fn a_computer_that_was_off_gives_the_first_bob_nothing_of_the_second() {
    let mut world = camp();
    let [desktop, laptop, other] = correct_without_laptop(&mut world);
    let laptop = come_back(&mut world, laptop, None);
    world.pass(30 * SECOND);
    assert_eq!(typed(&mut world, laptop, "@bob").len(), 3, "it still takes the second for the first");
    stop(&mut world, other);
    run(&mut world, laptop, "!p bob a secret that waits");

    let desktop = come_back(&mut world, desktop, None);
    let bob = come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, bob, "a secret"));
    for node in [desktop, laptop] {
        assert_eq!(typed(&mut world, node, "@bob"), ["before"]);
    }
    let is_given_up = |event: &SessionEvent| code(event) == Some(ErrorCode::Abandoned);
    assert!(world.nodes[laptop].events.iter().any(is_given_up));
    let other = come_back(&mut world, other, None);
    world.pass(30 * SECOND);
    assert!(!has_trace(&mut world, other, "a secret that waits"));
}

#[test]
fn a_computer_that_was_off_asks_before_it_removes_the_first_bob_again() {
    let mut world = camp();
    let [desktop, laptop, _] = correct_without_laptop(&mut world);
    let bob = come_back(&mut world, BOB, None);
    let laptop = come_back(&mut world, laptop, None);
    world.pass(60 * SECOND);
    assert!(last_words(&world, laptop, "old_key_stays").contains("let that key back in"));
    assert!(key(&world, bob) == key(&world, CID));

    come_back(&mut world, desktop, None);
    world.pass(30 * SECOND);
    assert_eq!(standing(&mut world, laptop), [""; 0]);
    run(&mut world, laptop, "for all");
    assert_eq!(typed(&mut world, bob, "#camp").last().unwrap(), "for all");
}

#[test]
fn the_latest_answer_replaces_the_earlier_ones() {
    let mut world = camp();
    run(&mut world, BOB, "!p ann earlier");
    let (other, handle) = mistake(&mut world);
    run(&mut world, other, "!p ann later");
    let SessionEvent::PrivateSent { id, .. } = run(&mut world, ANN, "!p bob answer") else { panic!() };
    let chat = Chat::User("bob".parse().unwrap());
    world.submit(ANN, Command::Read { chat, id });
    let unread = |world: &mut SessionWorld| {
        open(world, ANN, "#camp")
            .conversations
            .iter()
            .filter(|it| it.chat.user().is_some())
            .map(|it| it.unread.count)
            .sum::<usize>()
    };
    take_back(&mut world, ANN);
    assert_eq!(unread(&mut world), 0);
    assert_eq!(world.nodes[ANN].store.receipts(id)[&handle.parse().unwrap()], Receipt::Delivered);

    stop(&mut world, other);
    run(&mut world, ANN, &format!("!trust {handle} --as bob"));
    assert!(!has_notice(&world, ANN, "old_key_stays"));
    assert_eq!(authors(&mut world, ANN, "@bob"), ["bob", "bob", "ann"]);
    assert_eq!(authors(&mut world, ANN, "#camp"), ["bob", "bob"]);
    assert_eq!(typed(&mut world, ANN, &format!("@{handle}")), ["earlier", "later", "answer"]);
    assert_eq!(unread(&mut world), 0);
    let bob = come_back(&mut world, BOB, None);
    assert!(key(&world, bob) != key(&world, ANN));

    take_back(&mut world, ANN);
    let other = come_back(&mut world, other, None);
    assert_eq!(typed(&mut world, ANN, "@bob"), ["earlier"]);
    assert_apart(&mut world, ANN, [bob, other], &handle);
}

#[test]
fn a_crash_right_after_the_correction_sends_nothing_to_the_wrong_bob() {
    let mut world = camp();
    let (other, handle) = mistake(&mut world);
    run(&mut world, other, "!p ann a secret of the second");
    stop(&mut world, other);
    run(&mut world, ANN, "!p bob a secret that waits");
    let before = world.nodes[ANN].store.clone();
    take_back(&mut world, ANN);
    let recantation = world.nodes[ANN].restored().recantations[0];
    stop(&mut world, ANN);
    world.nodes[ANN].store = before;
    world.nodes[ANN].store.plant(JournalRecord::Recanted(Box::new(recantation)));

    let ann = come_back(&mut world, ANN, None);
    let bob = come_back(&mut world, BOB, None);
    world.pass(60 * SECOND);
    assert!(!has_trace(&mut world, bob, "a secret"));
    assert_eq!(authors(&mut world, ann, &format!("@{handle}")), [&handle, "ann"]);
}

#[test]
fn a_message_that_waited_for_the_first_bob_reaches_him_after_the_correction() {
    let mut world = camp();
    let other = enter(&mut world, "bob", ANN, None);
    let handle = marked(&world, other);
    for node in [BOB, other] {
        stop(&mut world, node);
    }
    run(&mut world, ANN, "!p bob a secret for the first");
    run(&mut world, ANN, &format!("!trust {handle} --as bob"));
    take_back(&mut world, ANN);
    stop(&mut world, ANN);
    let [other, bob] = [other, BOB].map(|node| come_back(&mut world, node, None));
    world.pass(30 * SECOND);
    assert!(!has_trace(&mut world, other, "a secret"));
    assert_eq!(typed(&mut world, bob, "@ann"), ["a secret for the first"]);
}

#[test]
fn a_deletion_under_a_new_key_takes_effect_with_the_yes() {
    let mut world = camp();
    run(&mut world, BOB, "!p ann regret");
    run(&mut world, BOB, "!newkey");
    let id = world.nodes[BOB].store.messages(Chat::User("ann".parse().unwrap()))[0].id;
    run(&mut world, BOB, &format!("!unsend {id}"));
    stop(&mut world, BOB);
    assert!(has_trace(&mut world, ANN, "regret"));
    run(&mut world, ANN, "!trust bob");
    assert!(!has_trace(&mut world, ANN, "regret"));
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
