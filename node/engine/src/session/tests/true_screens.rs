//! A screen says what is there, and leads somewhere.

use decury_model::input::forms::Form;
use decury_model::messages::rows::{Key, Receipt};
use decury_model::timeline::{Content, Delivery, Flag, Item, Membership, Scene};
use decury_model::{Chat, DisplayName, PeopleCommand};
use serde_json::{Value, json};

use super::devices::{second, unread};
use super::invitation::{accept, invite};
use super::people::{ANN, BOB, CID, ask, camp, come_back, enter, noticed, remove, start, stop};
use super::stories::{has_notice, run, typed};
use super::timeline::open;
use super::who_is_who::{accept_key, press, second_bob};
use super::world::{SessionWorld, group};
use super::*;

fn submit(world: &mut SessionWorld, node: usize, form: Value) -> SessionEvent {
    let line = world.submit(node, serde_json::from_value::<Form>(form).unwrap().command(&Default::default()));
    let answer =
        world.wait(node, |event| event.re() == Some(line) && !matches!(event, SessionEvent::Notice { .. }));
    world.pass(5 * SECOND);
    answer
}

fn titles(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let mut titles =
        Vec::from_iter(open(world, node, "#camp").conversations.into_iter().filter_map(|it| it.title));
    titles.sort();
    titles
}

fn last_delivery(scene: &Scene) -> Option<Delivery> {
    scene.items.iter().rev().find_map(|item| item.message())?.delivery
}

#[test]
fn a_new_group_has_the_title_as_it_was_typed() {
    for is_secret in [true, false] {
        let mut world = camp();
        let typed = ["\"Kegeln\" total --secret", "???", "Kegeln", "Urlaub 🎿", "Urlaub 🏖️"];
        for title in typed {
            let answer = submit(&mut world, ANN, json!({ "create": title, "secret": is_secret }));
            let SessionEvent::Joined { group, is_open, .. } = answer else { panic!("{answer:?}") };
            assert_eq!(is_open, !is_secret);
            assert_eq!(
                open(&mut world, ANN, &format!("#{group}")).items.len(),
                1,
                "no line about a new name"
            );
        }
        assert_eq!(titles(&mut world, ANN), typed);
        for title in ["KEGELN", "Camp"] {
            let answer = submit(&mut world, ANN, json!({ "create": title, "secret": is_secret }));
            assert_eq!(code(&answer), Some(ErrorCode::AlreadyJoined));
        }
    }
}

#[test]
fn a_form_neither_joins_a_group_that_it_should_create_nor_the_reverse() {
    let mut world = super::routes::camp();
    assert_eq!(code(&submit(&mut world, BOB, json!({ "join": "Chess club" }))), Some(ErrorCode::BadCommand));
    submit(&mut world, ANN, json!({ "create": "Chess club" }));
    assert_eq!(
        code(&submit(&mut world, BOB, json!({ "create": "Chess Club" }))),
        Some(ErrorCode::BadCommand)
    );
    let answer = submit(&mut world, BOB, json!({ "join": " chess club" }));
    assert!(matches!(answer, SessionEvent::Joined { view, .. } if view.members.len() == 2));
    assert_eq!(titles(&mut world, BOB), ["Chess club"]);
}

#[test]
fn whoever_starts_afresh_is_invited_to_each_group_again() {
    for mut world in [camp(), super::routes::camp()] {
        let SessionEvent::Joined { .. } = run(&mut world, ANN, "!j chess") else { panic!() };
        run(&mut world, BOB, "!j chess");
        run(&mut world, BOB, "!j band --secret");
        let SessionEvent::Invite { text, .. } = run(&mut world, BOB, "!invite band") else { panic!() };
        run(&mut world, ANN, &format!("!j {text}"));
        stop(&mut world, BOB);
        world.has_page = true;
        let fresh = second_bob(&mut world);
        world.pass(10 * SECOND);
        assert_eq!(has_notice(&world, fresh, "name_taken"), world.tracker.is_some());
        run(&mut world, fresh, "!p ann I have lost my laptop");
        accept_key(&mut world, ANN, "bob");
        world.pass(30 * SECOND);

        let scene = open(&mut world, fresh, "@ann");
        let invitations =
            Vec::from_iter(scene.items.iter().filter_map(|item| item.message()?.invitation.clone()));
        let mut names = Vec::from_iter(invitations.iter().map(|it| it.name.as_str()));
        names.sort_unstable();
        assert_eq!(names, ["#band", "#camp", "#chess"]);
        for invitation in &invitations {
            submit(&mut world, fresh, json!({ "join": invitation.code }));
            run(&mut world, fresh, &format!("!p {} back again", invitation.name));
            assert_eq!(typed(&mut world, ANN, &invitation.name).last().unwrap(), "back again");
        }
    }
}

#[test]
fn computers_that_share_only_a_tracker_meet_there() {
    for is_blocked in [false, true] {
        let mut world = super::routes::camp();
        stop(&mut world, BOB);
        stop(&mut world, CID);
        world.peers.clear();
        let mut own = vec![ANN];
        for _ in 0..2 {
            if is_blocked {
                world.blocked.extend(own.iter().map(|node| (*node, world.nodes.len())));
            }
            own.push(world.add_computer(ANN));
            world.pass(30 * SECOND);
        }
        for &node in &own {
            run(&mut world, node, &format!("!p #camp from {node}"));
        }
        world.pass(60 * SECOND);
        for &node in &own {
            assert_eq!(typed(&mut world, node, "#camp"), ["from 0", "from 3", "from 4"], "{is_blocked}");
            assert!(!has_notice(&world, node, "tracker_back"), "the computers take no turns");
        }
        stop(&mut world, own[2]);
        world.pass(30 * SECOND);
        assert_eq!(own[..2].iter().filter(|node| world.nodes[**node].session.core.is_signed_in()).count(), 1);
    }
}

#[test]
fn an_edited_message_has_the_ticks_of_its_edit() {
    for (chat, waiting) in [("#camp", Delivery::Sent), ("@bob", Delivery::Pending)] {
        let mut world = camp();
        stop(&mut world, CID);
        remove(&mut world, ANN, "cid");
        let (SessionEvent::Sent { id, .. } | SessionEvent::PrivateSent { id, .. }) =
            run(&mut world, ANN, &format!("!p {chat} at five"))
        else {
            panic!()
        };
        assert_eq!(last_delivery(&open(&mut world, ANN, chat)), Some(Delivery::Delivered));
        stop(&mut world, BOB);
        submit(&mut world, ANN, json!({ "edit": id.to_string(), "text": "at six", "in": chat }));
        assert_eq!(last_delivery(&open(&mut world, ANN, chat)), Some(waiting));
        come_back(&mut world, BOB, None);
        world.pass(30 * SECOND);
        assert_eq!(last_delivery(&open(&mut world, ANN, chat)), Some(Delivery::Delivered));
    }
}

#[test]
fn info_calls_a_message_that_is_given_up_failed() {
    let mut world = camp();
    stop(&mut world, BOB);
    let SessionEvent::PrivateSent { id, .. } = run(&mut world, ANN, "!p bob hello") else { panic!() };
    run(&mut world, ANN, "!block bob");
    let SessionEvent::Info { members, .. } = world.answer(ANN, &format!("!info {id}")) else { panic!() };
    assert_eq!(members, [("bob".parse().unwrap(), Receipt::Failed)]);
}

#[test]
fn a_late_message_is_unread_on_both_computers() {
    let mut world = camp();
    stop(&mut world, CID);
    stop(&mut world, BOB);
    stop(&mut world, ANN);
    let cid = come_back(&mut world, CID, None);
    run(&mut world, cid, "written first");
    stop(&mut world, cid);
    let ann = come_back(&mut world, ANN, None);
    let bob = come_back(&mut world, BOB, None);
    let laptop = second(&mut world, ann);
    let SessionEvent::Sent { id, .. } = run(&mut world, bob, "written later") else { panic!() };
    world.submit(ann, Command::Read { chat: Chat::Group(group("camp")), id });
    world.pass(10 * SECOND);
    assert_eq!([ann, laptop].map(|node| unread(&mut world, node)), [0, 0]);
    come_back(&mut world, cid, None);
    world.pass(30 * SECOND);
    assert_eq!([ann, laptop].map(|node| unread(&mut world, node)), [1, 1]);
}

#[test]
fn a_removal_is_known_as_one_after_each_start() {
    let mut world = super::routes::camp();
    run(&mut world, BOB, "hello");
    stop(&mut world, BOB);
    remove(&mut world, ANN, "bob");
    let mut bob = BOB;
    for _ in 0..2 {
        bob = come_back(&mut world, bob, None);
        world.pass(10 * SECOND);
        let scene = open(&mut world, bob, "#camp");
        let memberships = scene.conversations.iter().filter_map(|it| Some(it.group.as_ref()?.membership));
        assert_eq!(Vec::from_iter(memberships), [Membership::Removed]);
        stop(&mut world, bob);
    }
}

#[test]
fn a_removal_is_known_as_one_on_a_second_computer() {
    let outcome = |is_laptop_on: bool| {
        let mut world = camp();
        run(&mut world, BOB, "hello");
        let mut laptop = super::devices::second(&mut world, BOB);
        if !is_laptop_on {
            stop(&mut world, laptop);
        }
        remove(&mut world, ANN, "bob");
        if !is_laptop_on {
            laptop = come_back(&mut world, laptop, None);
        }
        world.pass(30 * SECOND);
        memberships(&mut world, laptop)
    };
    assert_eq!([true, false].map(outcome), [[Membership::Removed]; 2]);
}

fn memberships(world: &mut SessionWorld, node: usize) -> Vec<Membership> {
    let scene = open(world, node, "#camp");
    Vec::from_iter(scene.conversations.iter().filter_map(|it| Some(it.group.as_ref()?.membership)))
}

#[test]
fn an_admin_tells_a_second_computer_of_a_removal_and_that_undoes_no_later_invitation() {
    let mut world = camp();
    run(&mut world, BOB, "hello");
    let laptop = second(&mut world, BOB);
    stop(&mut world, laptop);
    enter(&mut world, "eve", ANN, None);
    remove(&mut world, ANN, "eve");
    remove(&mut world, ANN, "bob");
    stop(&mut world, ANN);
    let invitation = invite(&mut world, CID);
    accept(&mut world, BOB, &invitation);
    world.pass(5 * SECOND);
    stop(&mut world, BOB);
    stop(&mut world, CID);

    // Ann has not heard of the invitation.
    come_back(&mut world, ANN, None);
    let laptop = come_back(&mut world, laptop, None);
    assert_eq!(memberships(&mut world, laptop), [Membership::Removed]);

    let desktop = come_back(&mut world, BOB, None);
    world.pass(30 * SECOND);
    assert_eq!([desktop, laptop].map(|node| memberships(&mut world, node)), [[Membership::Member]; 2]);
}

#[test]
fn pairing_keeps_the_name_that_the_user_has_chosen() {
    let mut world = camp();
    let name: DisplayName = "Ann Miller".parse().unwrap();
    ask(&mut world, ANN, PeopleCommand::Nick(Some(name.clone())));
    world.peers.clear();
    let fresh = start(&mut world, "ann", None);
    ask(&mut world, fresh, PeopleCommand::Nick("ANN".parse().ok()));
    stop(&mut world, fresh);
    let user = world.nodes[ANN].restored().user;
    world.nodes[fresh].store.pair(&user);
    world.peers = vec![world::address(ANN)];
    let laptop = world.restart(fresh);
    world.pass(10 * SECOND);
    run(&mut world, laptop, "!p #camp hello");
    for node in [ANN, BOB, laptop] {
        assert_eq!(
            world.nodes[node].session.names().shown().get(&"ann".parse().unwrap()),
            Some(&name),
            "{node}"
        );
    }
}

#[test]
fn a_message_that_waits_for_an_answer_says_so() {
    let mut world = camp();
    stop(&mut world, BOB);
    let why = |world: &mut SessionWorld| {
        open(world, ANN, "@bob").people.into_iter().find(|it| it.user.as_str() == "bob").unwrap().why_waiting
    };
    assert_eq!(why(&mut world), None);
    let bob = come_back(&mut world, BOB, None);
    run(&mut world, bob, "!newkey");
    world.pass(10 * SECOND);
    assert_eq!(
        why(&mut world).unwrap(),
        "bob has a new key. Your message waits until you have compared codes"
    );
}

#[test]
fn a_newcomer_can_prove_the_messages_from_before_a_removal() {
    let mut world = camp();
    super::stories::write(&mut world, BOB, super::stories::numbers(90));
    stop(&mut world, BOB);
    remove(&mut world, ANN, "cid");
    let dee = enter(&mut world, "dee", ANN, None);
    world.pass(10 * SECOND);
    let scene = open(&mut world, dee, "#camp");
    let unproven =
        scene.items.iter().filter_map(|item| item.message()).map(|it| it.flags.contains(&Flag::Unproven));
    assert_eq!(Vec::from_iter(unproven), [false; 90]);

    // Line mode prints each event at once. Dee has never had the earlier key, and is the only source for Eve.
    stop(&mut world, ANN);
    let eve = enter(&mut world, "eve", dee, None);
    for node in [dee, eve] {
        let proven = world.nodes[node].events.iter().filter_map(|event| match event {
            SessionEvent::Message(arrival) => Some(arrival.message.proven),
            _ => None,
        });
        assert_eq!(Vec::from_iter(proven), [true; 90]);
    }
}

#[test]
fn an_edit_that_a_block_cancels_shows_as_no_deleted_message() {
    let mut world = camp();
    run(&mut world, ANN, "!p bob meet at 5");
    stop(&mut world, BOB);
    run(&mut world, ANN, "!edit last meet at 6");
    run(&mut world, ANN, "!block bob");
    let bob = come_back(&mut world, BOB, None);
    world.pass(10 * SECOND);
    let scene = open(&mut world, bob, "@ann");
    let texts = scene.items.iter().filter_map(|item| Some(item.message()?.text.as_str()));
    assert_eq!(Vec::from_iter(texts), ["meet at 5"]);
}

#[test]
fn a_removal_ends_the_offer_to_follow() {
    let mut world = camp();
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, ANN);
    run(&mut world, BOB, "!secret ann");
    run(&mut world, dee, "!follow");
    stop(&mut world, CID);
    remove(&mut world, BOB, "cid");
    let cid = come_back(&mut world, CID, None);
    world.pass(10 * SECOND);
    assert_eq!(noticed(&world, cid, "left_behind"), ["bob"]);
    assert_eq!(code(&run(&mut world, cid, "!follow")), Some(ErrorCode::BadCommand));
}

#[test]
fn a_removal_by_another_admin_ends_the_offer_to_follow() {
    let mut world = camp();
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, ANN);
    run(&mut world, BOB, "!secret ann");
    run(&mut world, dee, "!follow");
    run(&mut world, BOB, "!admin dee");
    remove(&mut world, dee, "cid");
    world.pass(10 * SECOND);
    assert_eq!(noticed(&world, CID, "left_behind"), ["bob"]);
    assert_eq!(code(&run(&mut world, CID, "!follow")), Some(ErrorCode::BadCommand));
}

#[test]
fn the_ticks_wait_for_no_one_who_has_gone() {
    for is_removed in [true, false] {
        let mut world = camp();
        let SessionEvent::Sent { id, .. } = run(&mut world, ANN, "at five") else { panic!() };
        stop(&mut world, CID);
        run(&mut world, ANN, "!edit last at six");
        let SessionEvent::Sent { id: later, .. } = run(&mut world, ANN, "bring a tent") else { panic!() };
        if is_removed {
            remove(&mut world, ANN, "cid");
        } else {
            // Cid leaves while no one who has the messages is there.
            stop(&mut world, ANN);
            stop(&mut world, BOB);
            let cid = come_back(&mut world, CID, None);
            run(&mut world, cid, "!e camp");
        }
        let ann = if is_removed { ANN } else { come_back(&mut world, ANN, None) };
        world.pass(30 * SECOND);
        let scene = open(&mut world, ann, "#camp");
        let messages = Vec::from_iter(scene.items.iter().filter_map(|item| item.message()));
        let only_bob = [("bob".parse().unwrap(), Receipt::Delivered)];
        assert_eq!(messages.len(), 2);
        for message in messages {
            assert_eq!((message.delivery, &message.receipts), (Some(Delivery::Delivered), &only_bob.into()));
        }
        for (id, count) in [(id, 2), (later, 1)] {
            let SessionEvent::Info { members, .. } = world.answer(ann, &format!("!info {id}")) else {
                panic!()
            };
            assert_eq!(members.len(), count, "{members:?}");
        }
    }
}

/// Returns the lines of a node's log, from the first message on.
fn log_of(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let scene = open(world, node, "#camp");
    let name = |user| scene.people.iter().find(|it| it.user == user).unwrap().name.clone();
    let line = |item: &Item| match &item.content {
        Content::Message(message) => Some(format!("{}: {}", name(message.author), message.text)),
        Content::System(text) | Content::Gap(text) => Some(text.replace(['\u{2068}', '\u{2069}'], "")),
        Content::UnreadMarker => None,
    };
    scene.items.iter().skip_while(|item| item.message().is_none()).filter_map(line).collect()
}

/// Lets a member write, lose the computer, and come back with another key, which the inviter accepts.
fn start_afresh(world: &mut SessionWorld, (node, name): (usize, &str), inviter: usize) -> usize {
    run(world, node, "old words");
    stop(world, node);
    let fresh = enter(world, name, inviter, None);
    world.pass(5 * SECOND);
    accept_key(world, inviter, name);
    fresh
}

#[test]
fn no_one_joins_a_continuation_who_was_a_member_before() {
    let mut world = camp();
    let fresh = start_afresh(&mut world, (ANN, "ann"), BOB);
    press(&mut world, fresh, "That was me");
    accept_key(&mut world, CID, "ann");
    world.pass(30 * SECOND);
    let founded = "#camp continues as your secret group; a private invitation goes to bob, cid";
    assert_eq!(log_of(&mut world, fresh), ["ann (old key): old words", founded]);
    for (node, other) in [(BOB, "cid"), (CID, "bob")] {
        let followed = format!(
            "you have followed ann to the new #camp. the members of #camp are now ann, {other} and you"
        );
        assert_eq!(log_of(&mut world, node), ["ann: old words", "ann (new key) joined", &followed]);
    }
}

#[test]
fn whoever_starts_afresh_reads_his_old_messages_under_his_old_key() {
    let mut world = camp();
    let fresh = start_afresh(&mut world, (BOB, "bob"), ANN);
    world.pass(30 * SECOND);
    assert_eq!(log_of(&mut world, fresh)[0], "bob (old key): old words");
}

#[test]
fn a_removed_member_is_told_that_her_old_invitations_are_void() {
    let mut world = camp();
    let first = invite(&mut world, ANN);
    submit(&mut world, ANN, json!({ "title": "Summer", "in": "#camp" }));
    remove(&mut world, ANN, "bob");
    let second = invite(&mut world, ANN);
    remove(&mut world, ANN, "cid");
    stop(&mut world, CID);
    let cid = come_back(&mut world, CID, None);
    for old in [first, second] {
        let answer = submit(&mut world, cid, json!({ "join": old.to_string() }));
        assert!(matches!(answer, SessionEvent::Error { code: ErrorCode::NotInvited, .. }), "{answer:?}");
        assert_eq!(memberships(&mut world, cid), [Membership::Removed]);
        assert_eq!(titles(&mut world, cid), ["Summer"]);
    }
    run(&mut world, ANN, "!invite @cid");
    let new = invite(&mut world, ANN);
    accept(&mut world, cid, &new);
    world.pass(10 * SECOND);
    assert_eq!(memberships(&mut world, cid), [Membership::Member]);
}

#[test]
fn an_invitation_stays_in_the_scene_until_it_is_read_or_accepted() {
    let mut world = camp();
    for group in ["boat", "tent"] {
        run(&mut world, ANN, &format!("!j {group} --secret"));
        run(&mut world, ANN, "!invite @bob");
    }
    stop(&mut world, BOB);
    let bob = come_back(&mut world, BOB, None);
    let invitations = |world: &mut SessionWorld| {
        let conversations = open(world, bob, "#camp").conversations;
        Vec::from_iter(conversations.into_iter().flat_map(|it| it.invitations).map(|(_, it)| it))
    };
    let [boat, tent] = &invitations(&mut world)[..] else { panic!() };
    submit(&mut world, bob, json!({ "join": boat.code }));
    assert_eq!(invitations(&mut world), std::slice::from_ref(tent));
    let Key::Message(id) = open(&mut world, bob, "@ann").items.pop().unwrap().key else { panic!() };
    world.submit(bob, Command::Read { chat: Chat::User("ann".parse().unwrap()), id });
    world.pass(SECOND);
    assert_eq!(invitations(&mut world), []);
}

#[test]
fn a_visitor_takes_no_members_name_and_keeps_one() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", ANN, Some(ANN));
    for (name, expected) in
        [("Bob", ErrorCode::NameTaken), ("ВОВ", ErrorCode::NameTaken), ("", ErrorCode::BadName)]
    {
        let answer = submit(&mut world, pia, json!({ "name": name }));
        assert!(matches!(answer, SessionEvent::Error { code, .. } if code == expected), "{name}: {answer:?}");
    }
    assert!(is_notice(&world.answer(pia, "!nick Pia"), "nick"));
}
