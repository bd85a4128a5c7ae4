//! What screens call people and groups, and whom they list.

use decury_model::messages::rows::Receipt;
use decury_model::timeline::{Content, Scene};
use decury_model::{Chat, FileNote};
use decury_test_support::ScratchDir;

use super::devices::second;
use super::people::{ANN, BOB, CID, camp, come_back, enter, start, stop};
use super::routes::{listen, notifications};
use super::stories::run;
use super::timeline::open;
use super::world::{address, group};
use super::*;

/// Returns a world with Ann, Bob, Cid and 王芳, and the node of the last.
fn family() -> (SessionWorld, usize) {
    let mut world = camp();
    let fang = enter(&mut world, "u8ac954", ANN, None);
    run(&mut world, fang, "!nick 王芳");
    (world, fang)
}

/// Returns the people in the list of a screen.
fn listed(scene: &Scene) -> Vec<&str> {
    let talks_to = |user| scene.conversations.iter().any(|it| it.chat == Chat::User(user));
    let people = scene.people.iter().filter(|it| talks_to(it.user) || it.is_nearby || it.route.is_some());
    people.map(|person| person.name.as_str()).collect()
}

fn assert_no_handle(scene: &Scene) {
    let mut words = Vec::from_iter(scene.people.iter().map(|person| &person.name));
    for notice in &scene.notices {
        words.push(&notice.page_text);
        words.extend(notice.choices.iter().map(|choice| &choice.label));
    }
    for item in &scene.items {
        if let Content::System(line) = &item.content {
            words.push(line);
        }
    }
    assert!(words.iter().all(|it| !it.contains("u8ac954") && !it.contains('~')), "{words:?}");
}

#[test]
fn an_absent_member_has_her_name_after_a_restart_on_a_second_computer_and_when_blocked() {
    let (mut world, fang) = family();
    stop(&mut world, fang);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    let laptop = second(&mut world, ann);
    run(&mut world, BOB, "!block u8ac954");
    for node in [ann, laptop, BOB] {
        let scene = open(&mut world, node, "#camp");
        assert_no_handle(&scene);
        assert!(scene.people.iter().any(|person| person.name == "王芳"), "{:?}", scene.people);
    }
}

#[test]
fn a_namesake_gets_a_number_and_the_buttons_still_work() {
    let (mut world, fang) = family();
    run(&mut world, fang, "!p ann bye");
    stop(&mut world, fang);
    world.peers = vec![address(ANN)];
    let other = start(&mut world, "u8ac954", None);
    run(&mut world, other, "!nick 王芳");
    run(&mut world, other, "!p ann hello");
    let scene = open(&mut world, ANN, "#camp");
    assert_no_handle(&scene);
    assert_eq!(listed(&scene), ["bob", "cid", "王芳", "王芳 (2)"]);
    let choices = &scene.notices[0].choices;
    assert_eq!(choices[0].label, "It is 王芳");
    assert!(is_notice(&run(&mut world, ANN, &choices[1].command), "other_person"));
    assert_eq!(listed(&open(&mut world, ANN, "#camp")), listed(&scene));
    run(&mut world, other, "!nick 小王");
    run(&mut world, other, "!p ann call me that");
    assert_eq!(listed(&open(&mut world, ANN, "#camp")), ["bob", "cid", "王芳", "小王"]);
}

#[test]
fn no_member_gets_the_plain_name_of_another() {
    let (mut world, _) = family();
    run(&mut world, BOB, "!nick 王芳");
    run(&mut world, CID, "!nick ann");
    assert_eq!(listed(&open(&mut world, ANN, "#camp")), ["王芳 (bob)", "ann (cid)", "王芳 (1)"]);
}

#[test]
#[ignore = "slow: .ci/run"]
fn after_new_keys_a_person_is_listed_once_and_her_lost_computer_never() {
    let (mut world, fang) = family();
    second(&mut world, fang);
    for node in [ANN, fang] {
        world.nodes[node].session.core.config.lists_nearby = true;
    }
    run(&mut world, fang, "!p ann hello");
    for _ in 0..2 {
        run(&mut world, fang, "!newkey");
        let asked = open(&mut world, ANN, "#camp");
        run(&mut world, ANN, "!trust u8ac954");
        world.pass(30 * SECOND);
        for scene in [asked, open(&mut world, ANN, "#camp")] {
            assert_no_handle(&scene);
            assert_eq!(listed(&scene), ["bob", "cid", "王芳"]);
            let camp = scene.conversations.iter().find_map(|it| it.group.as_ref()).unwrap();
            assert!(camp.absent.is_empty() && camp.away.is_empty(), "{camp:?}");
            assert!(!camp.members.iter().any(|member| member.is_marked()), "{camp:?}");
        }
        assert_eq!(listed(&open(&mut world, fang, "#camp")), ["ann", "bob", "cid"]);
    }
}

#[test]
fn an_unread_message_from_before_a_key_was_accepted_stays_in_sight() {
    let (mut world, fang) = family();
    run(&mut world, fang, "!newkey");
    run(&mut world, fang, "!p ann it is me");
    run(&mut world, ANN, "!trust u8ac954");
    let scene = open(&mut world, ANN, "#camp");
    let private = Vec::from_iter(scene.conversations.iter().filter(|it| it.chat.user().is_some()));
    let [with_fang] = private[..] else { panic!("{private:?}") };
    assert_eq!((with_fang.chat.user(), with_fang.unread.count), ("u8ac954".parse().ok(), 1));
}

#[test]
fn a_group_has_words_for_outsiders_and_keeps_its_title_after_the_user_has_left() {
    let (mut world, fang) = family();
    world.nodes[ANN].session.core.config.lists_nearby = true;
    run(&mut world, fang, "!j 家族");
    run(&mut world, fang, "hello");
    assert_eq!(open(&mut world, ANN, "#camp").nearby[0].title.as_deref(), Some("Group of 王芳"));
    run(&mut world, fang, "!e");
    assert_eq!(open(&mut world, fang, "#camp").former[0].title.as_deref(), Some("家族"));
    stop(&mut world, fang);
    let fang = come_back(&mut world, fang, None);
    assert_eq!(open(&mut world, fang, "#camp").former[0].title.as_deref(), Some("家族"));
    run(&mut world, fang, "!j g3c659f");
    let conversations = open(&mut world, fang, "#camp").conversations;
    assert!(conversations.iter().any(|it| it.title.as_deref() == Some("家族")), "{conversations:?}");
}

#[test]
fn a_visitor_of_another_group_is_not_nearby_and_no_text_to_her_gets_a_tick() {
    for has_screen in [true, false] {
        let mut world = camp();
        let pia = super::people::enter(&mut world, "pia", ANN, Some(ANN));
        (world.lists_nearby, world.peers) =
            (true, vec![super::world::address(ANN), super::world::address(pia)]);
        let dee = start(&mut world, "dee", None);
        run(&mut world, dee, "!j lobby");
        if has_screen {
            open(&mut world, dee, "#lobby");
            world.pass(10 * SECOND);
            let people = open(&mut world, dee, "#lobby").people;
            let nearby = people.iter().filter(|it| it.is_nearby).map(|it| it.user.as_str());
            assert_eq!(Vec::from_iter(nearby), ["ann", "bob", "cid"]);
        }
        match run(&mut world, dee, "!p pia hello") {
            SessionEvent::Error { code, .. } => assert_eq!(code, ErrorCode::NotAllowed),
            // Without a screen, the node has not asked for a stranger's card.
            SessionEvent::PrivateSent { id, .. } if !has_screen => {
                world.pass(30 * SECOND);
                assert_eq!(
                    Vec::from_iter(world.nodes[dee].store.receipts(id).into_values()),
                    [Receipt::Sent]
                );
            }
            answer => panic!("{answer:?}"),
        }
    }
}

#[test]
fn a_second_group_of_one_name_gets_a_number() {
    let mut world = camp();
    let dee = start(&mut world, "dee", None);
    secret::create(&mut world, dee, "camp");
    let code = invitation::invite(&mut world, dee);
    invitation::accept(&mut world, ANN, &code);
    let scene = open(&mut world, ANN, "#camp");
    assert_eq!(
        Vec::from_iter(scene.conversations.iter().map(|it| it.title.as_deref())),
        [None, Some("camp (2)")]
    );
}

#[test]
fn the_list_says_photo_or_the_caption_or_the_name_of_a_file() {
    let mut world = camp();
    let directory = ScratchDir::new();
    for (name, caption, expected) in [
        ("pano.JPG", "", "Photo"),
        ("a.png", "the `lake`", "the lake"),
        ("plan.pdf", "", "plan.pdf"),
        ("VID_1.mp4", "", "Video"),
    ] {
        let path = directory.write(name, name.len());
        let note = FileNote { caption: caption.to_owned(), ..FileNote::default() };
        world.submit(
            BOB,
            Command::SendFile { chats: vec![Chat::Group(group("camp"))], path, note, is_original: false },
        );
        world.pass(5 * SECOND);
        let latest = open(&mut world, ANN, "#camp").conversations.remove(0).latest.unwrap();
        assert_eq!(latest.said.unwrap().1, expected);
    }
}

#[test]
fn a_notification_isolates_a_hebrew_name_and_splits_no_flag() {
    let mut world = camp();
    run(&mut world, BOB, "!nick שרה");
    listen(&mut world, ANN);
    run(&mut world, BOB, &format!("ann: {}", "🇩🇪".repeat(100)));
    let expected = format!("\u{2068}שרה\u{2069} in #camp | ann: {}…", "🇩🇪".repeat(77));
    assert_eq!(notifications(&mut world, ANN), [expected]);
}
