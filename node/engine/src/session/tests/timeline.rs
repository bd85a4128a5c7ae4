//! Tests of what screens show.

use decury_model::in_group;
use decury_model::messages::rows::{Key, Position, Receipt};
use decury_model::timeline::{Content, Delivery, Flag, Item, Request, Scene};
use decury_model::{Change, PeopleCommand, Response};

use super::people::{ANN, BOB, CID, ask, camp, come_back, enter, stop};
use super::*;

pub(super) fn end_of(chat: &str, reach: usize) -> Position {
    Position { chat: chat.to_owned().try_into().unwrap(), around: None, reach }
}

/// Returns what a new screen shows once it has settled.
pub(super) fn show(world: &mut SessionWorld, node: usize, requests: &[Request]) -> Scene {
    let mut scene = Scene::default();
    for request in requests {
        world.nodes[node].session.handle_request(world.now, 0, request.clone());
    }
    follow(world, node, &mut scene);
    world.nodes[node].session.handle_request(world.now, 0, Request::Close);
    scene
}

/// Applies updates until there are no more.
fn follow(world: &mut SessionWorld, node: usize, scene: &mut Scene) {
    loop {
        world.nodes[node].session.handle_request(world.now, 0, Request::Next);
        world.pass(SECOND);
        let Some((_, update)) = world.nodes[node].session.poll_update() else { break };
        scene.apply(update);
    }
}

pub(super) fn open(world: &mut SessionWorld, node: usize, chat: &str) -> Scene {
    show(world, node, &[Request::Open(Some(end_of(chat, 300)))])
}

fn marks(scene: &Scene) -> Vec<Delivery> {
    scene.items.iter().filter_map(|item| item.message()?.delivery).collect()
}

fn words(item: &Item) -> String {
    match &item.content {
        Content::Message(message) => format!("{}: {}", message.author, message.text),
        Content::System(words) | Content::Gap(words) => words.clone(),
        Content::UnreadMarker => "new".to_owned(),
    }
}

fn last_words<const N: usize>(scene: &Scene) -> [String; N] {
    scene.items.last_chunk().unwrap().each_ref().map(words)
}

fn write(world: &mut SessionWorld, node: usize, count: usize) {
    for number in 1..=count {
        world.answer(node, &number.to_string());
    }
    world.pass(SECOND);
}

/// Returns a node's conversation, without the line that begins it.
pub(super) fn conversation(world: &mut SessionWorld, node: usize) -> Vec<String> {
    let items = open(world, node, "#camp").items;
    let stored = items.iter().filter(|item| item.key != Key::Unread).map(words);
    stored.filter(|line| !line.ends_with("new members see recent messages")).collect()
}

fn assert_restarts_leave_no_line(mut world: SessionWorld, join: &str) {
    world.is_sealed = true;
    world.has_accounts = true;
    if !world.trackers.is_empty() {
        world.start_tracker();
    }
    let users = [("ann", None), ("bob", None), ("pia", Some(BOB)), ("zoe", Some(BOB))];
    let [_, mut host, pia, zoe] = users.map(|(name, host)| super::people::start(&mut world, name, host));
    let mut visitors = [pia, zoe];
    world.pass(5 * SECOND);
    world.answer(ANN, join);
    let invitation = super::invitation::invite(&mut world, ANN);
    for node in [host, pia, zoe] {
        super::invitation::accept(&mut world, node, &invitation);
        world.pass(SECOND);
    }
    super::stories::run(&mut world, host, "!topic Camp");
    write(&mut world, ANN, 1);
    let before = [ANN, host, visitors[0], visitors[1]].map(|node| conversation(&mut world, node));
    assert_eq!(before[0], ["bob, pia and zoe joined", "bob named the group “Camp”", "ann: 1"]);
    for round in 0..10 {
        for node in [visitors[0], visitors[1], host] {
            if round % 2 == 0 { stop(&mut world, node) } else { world.kill(node) }
        }
        // In some rounds the others notice before the host is back.
        world.pass(round % 3 * 4 * SECOND);
        world.peers = vec![world::address(ANN)];
        host = world.restart(host);
        for visitor in &mut visitors {
            *visitor = world.restart(*visitor);
            super::people::set_host(&mut world, *visitor, Some(host));
        }
        world.pass(8 * SECOND);
        assert_eq!(super::stories::away(&mut world, ANN), [""; 0]);
    }
    assert_eq!([ANN, host, visitors[0], visitors[1]].map(|node| conversation(&mut world, node)), before);
}

#[test]
#[ignore = "slow: .ci/run"]
fn ten_restarts_of_a_member_with_two_visitors_leave_no_line() {
    for join in ["!j camp", "!j camp --secret"] {
        assert_restarts_leave_no_line(super::invitation::strangers(&[]), join);
    }
}

#[test]
#[ignore = "slow: .ci/run"]
fn ten_restarts_leave_no_line_with_a_tracker() {
    for join in ["!j camp", "!j camp --secret"] {
        assert_restarts_leave_no_line(SessionWorld::deserted(), join);
    }
}

#[test]
fn all_who_joined_or_left_while_a_node_was_off_get_a_line() {
    let mut world = camp();
    write(&mut world, ANN, 1);
    stop(&mut world, ANN);
    let [_, eve, fay] = ["dee", "eve", "fay"].map(|name| enter(&mut world, name, BOB, None));
    stop(&mut world, eve);
    for node in [CID, fay] {
        super::stories::run(&mut world, node, "!e");
    }
    let ann = come_back(&mut world, ANN, None);
    let lines = conversation(&mut world, ann);
    let mut clauses = Vec::from_iter(lines.iter().flat_map(|line| line.split("; ")));
    clauses.sort_unstable();
    assert_eq!(
        clauses,
        ["ann: 1", "bob and cid joined", "cid left", "dee and eve joined", "fay joined and left"]
    );
    come_back(&mut world, eve, None);
    assert_eq!(conversation(&mut world, ann), lines);
}

#[test]
fn earlier_members_and_second_computers_get_no_line() {
    let mut world = camp();
    stop(&mut world, CID);
    let dee = enter(&mut world, "dee", ANN, None);
    let laptop = super::devices::second(&mut world, BOB);
    stop(&mut world, BOB);
    come_back(&mut world, CID, None);
    assert_eq!(conversation(&mut world, ANN), ["bob, cid and dee joined"]);
    assert_eq!(conversation(&mut world, dee), [""; 0]);
    assert_eq!(conversation(&mut world, laptop), [""; 0]);
}

#[test]
fn a_user_who_has_left_or_was_removed_joins_with_a_line() {
    use super::invitation::{accept, invite};
    let mut world = camp();
    write(&mut world, ANN, 1);
    for (node, line, expected) in
        [(CID, "!e", "cid left and joined again"), (ANN, "!remove cid", "cid joined")]
    {
        super::stories::run(&mut world, node, line);
        let invitation = invite(&mut world, ANN);
        accept(&mut world, CID, &invitation);
        world.pass(10 * SECOND);
        assert_eq!(conversation(&mut world, BOB).last().unwrap(), expected);
        write(&mut world, ANN, 1);
    }
}

#[test]
fn right_to_left_names_are_isolated_in_lines() {
    let mut world = camp();
    ask(&mut world, BOB, PeopleCommand::Nick("דנה כהן".parse().ok()));
    super::people::remove(&mut world, ANN, "cid");
    let lines = conversation(&mut world, ANN);
    assert_eq!(lines[0], "\u{2068}דנה כהן\u{2069} and cid joined");
    assert!(lines.iter().any(|line| line.ends_with("are now \u{2068}דנה כהן\u{2069} and you")), "{lines:?}");
}

#[test]
fn only_what_a_newcomer_has_got_is_delivered_also_after_a_restart() {
    let mut world = camp();
    world.answer(BOB, "!e");
    world.answer(CID, "!e");
    world.pass(SECOND);
    write(&mut world, ANN, 105);
    assert_eq!(marks(&open(&mut world, ANN, "#camp")), [Delivery::Sent; 105]);
    enter(&mut world, "dee", ANN, None);
    let before = open(&mut world, ANN, "#camp");
    assert_eq!(marks(&before), [&[Delivery::Sent; 5][..], &[Delivery::Delivered; 100]].concat());
    assert_eq!(last_words(&before), ["ann: 105", "dee joined"]);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    assert_eq!(open(&mut world, ann, "#camp").items[..before.items.len()], before.items);
}

#[test]
fn a_member_who_quits_is_away_and_keeps_the_second_tick_back() {
    let mut world = camp();
    stop(&mut world, BOB);
    world.answer(CID, "!e");
    world.pass(SECOND);
    assert_eq!(last_words(&open(&mut world, ANN, "#camp")), ["bob joined; cid joined and left"]);
    write(&mut world, ANN, 1);
    enter(&mut world, "dee", ANN, None);
    assert_eq!(marks(&open(&mut world, ANN, "#camp")), [Delivery::Sent]);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    let SessionEvent::Members { away, .. } = world.answer(ann, "!lm") else { panic!() };
    assert_eq!(Vec::from_iter(away.iter().map(|member| member.name.as_str())), ["bob"]);
    come_back(&mut world, BOB, None);
    assert_eq!(marks(&open(&mut world, ann, "#camp")), [Delivery::Delivered]);
}

#[test]
fn a_message_is_pending_then_sent_and_delivered_once_a_lost_member_is_back() {
    let mut world = camp();
    world.kill(CID);
    world.answer(ANN, "hello");
    world.nodes[ANN].session.handle_request(world.now, 1, Request::Open(Some(end_of("#camp", 9))));
    world.nodes[ANN].session.handle_request(world.now, 1, Request::Next);
    world.pass(10 * SECOND);
    let mut first = Scene::default();
    first.apply(world.nodes[ANN].session.poll_update().unwrap().1);
    assert_eq!(marks(&first), [Delivery::Pending]);
    let scene = open(&mut world, ANN, "#camp");
    let receipts = &scene.items.iter().find_map(Item::message).unwrap().receipts;
    assert!(receipts.values().eq(&[Receipt::Delivered, Receipt::Sent]), "{receipts:?}");
    write(&mut world, ANN, 1);
    assert_eq!(marks(&open(&mut world, ANN, "#camp")), [Delivery::Sent; 2]);
    come_back(&mut world, CID, None);
    assert_eq!(marks(&open(&mut world, ANN, "#camp")), [Delivery::Delivered; 2]);
}

#[test]
fn a_message_that_its_author_lost_is_delivered_even_if_the_reports_come_before_it() {
    let mut world = camp();
    world.nodes[ANN].disk = world::TestDisk::Stalled;
    write(&mut world, ANN, 1);
    world.kill(ANN);
    world.peers = vec![world::address(BOB)];
    let ann = world.restart(ANN);
    world.nodes[ann].takes_events = false;
    world.pass(10 * SECOND);
    world.nodes[ann].takes_events = true;
    let scene = open(&mut world, ann, "#camp");
    let receipts = &scene.items.iter().find_map(Item::message).unwrap().receipts;
    assert!(receipts.values().eq(&[Receipt::Delivered; 2]), "{receipts:?}");
}

#[test]
fn a_move_to_a_new_key_is_no_departure_and_no_arrival() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", ANN, Some(ANN));
    write(&mut world, ANN, 1);
    ask(
        &mut world,
        ANN,
        PeopleCommand::Manage(None, decury_model::Management::Remove("cid".parse().unwrap())),
    );
    for node in [ANN, BOB, pia] {
        let items = open(&mut world, node, "#camp").items;
        let lines = Vec::from_iter(items.iter().map(words).skip_while(|line| line != "ann: 1"));
        assert!(lines.iter().any(|line| line.starts_with("cid has been removed")), "{lines:?}");
        assert!(!lines.iter().any(|line| line.ends_with(" left") || line.ends_with(" joined")), "{lines:?}");
    }
}

#[test]
fn mailboxes_count_as_stored_and_typed_words_are_no_system_line() {
    let mut world = keep::with_subscription(&["ann", "bob"], "causal");
    stop(&mut world, BOB);
    world.answer(ANN, "(also gets these messages while away)");
    world.answer(ANN, "!p bob psst");
    world.wait(ANN, is_stored);
    let scene = open(&mut world, ANN, "#lobby");
    let expected = ["bob also gets these messages while away", "ann: (also gets these messages while away)"];
    assert_eq!(last_words(&scene), expected);
    assert_eq!([marks(&scene), marks(&open(&mut world, ANN, "@bob"))], [[Delivery::Stored]; 2]);
    come_back(&mut world, BOB, None);
    assert_eq!(marks(&open(&mut world, ANN, "@bob")), [Delivery::Delivered]);
}

#[test]
fn unread_messages_count_until_they_are_withdrawn_or_watched() {
    let mut world = camp();
    write(&mut world, BOB, 2);
    let response = Response::Amend(Change::Unsend);
    ask(&mut world, BOB, PeopleCommand::Respond { chat: None, message: None, response });
    world.answer(BOB, "ann?");
    let unread = open(&mut world, ANN, "#camp").conversations[0].unread;
    assert_eq!((unread.count, unread.mentions), (2, 1));
    let watched = show(&mut world, ANN, &[Request::Open(Some(end_of("#camp", 9))), Request::Watch(true)]);
    assert_eq!(last_words(&watched), ["new", "bob: 1", "bob: (deleted)", "bob: ann?"]);
    assert_eq!(show(&mut world, ANN, &[]).conversations[0].unread.count, 0);
}

/// Returns the keys of the messages in Ann's group.
fn message_keys(world: &mut SessionWorld) -> Vec<Key> {
    let scene = open(world, ANN, "#camp");
    scene.items.iter().filter(|item| item.message().is_some()).map(|item| item.key).collect()
}

/// Lets Ann look at these messages. Returns how many are unread then, and the first of them.
fn look_at(world: &mut SessionWorld, keys: &[Key]) -> (usize, Option<Key>) {
    show(world, ANN, &[Request::Open(Some(end_of("#camp", 300))), Request::Look(Some(keys.to_vec()))]);
    let unread = show(world, ANN, &[]).conversations[0].unread;
    (unread.count, unread.first)
}

#[test]
fn only_shown_messages_are_read_and_a_restart_loses_no_unread_one() {
    let mut world = camp();
    write(&mut world, BOB, 10);
    let keys = message_keys(&mut world);
    assert_eq!(look_at(&mut world, &keys[..2]), (8, Some(keys[2])));
    assert_eq!(look_at(&mut world, &keys[7..]), (5, Some(keys[2])));
    assert_eq!(look_at(&mut world, &keys[2..3]), (4, Some(keys[3])));
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    let unread = open(&mut world, ann, "#camp").conversations[0].unread;
    assert_eq!((unread.count, unread.first), (7, Some(keys[3])));
}

#[test]
fn closing_a_gap_or_marking_all_moves_the_stored_mark() {
    let mut world = camp();
    write(&mut world, BOB, 4);
    let keys = message_keys(&mut world);
    look_at(&mut world, &keys[1..]);
    assert_eq!(super::devices::unread(&mut world, ANN), 4);
    assert_eq!(look_at(&mut world, &keys[..1]), (0, None));
    assert_eq!(super::devices::unread(&mut world, ANN), 0);

    write(&mut world, BOB, 30);
    world.nodes[ANN].session.handle_request(world.now, 0, Request::Open(Some(end_of("#camp", 3))));
    follow(&mut world, ANN, &mut Scene::default());
    world.nodes[ANN].session.handle_request(world.now, 0, Request::ReadAll);
    world.pass(SECOND);
    assert_eq!(super::devices::unread(&mut world, ANN), 0);
}

#[test]
fn an_invitation_for_a_user_is_a_question_on_that_users_screen() {
    let mut world = camp();
    super::secret::create(&mut world, ANN, "ops");
    super::people::manage(&mut world, ANN, decury_model::Management::Title("Mum & Dad".parse().ok()));
    super::people::manage(&mut world, ANN, decury_model::Management::Invite("bob".parse().unwrap()));
    let scene = open(&mut world, BOB, "@ann");
    let invitation = scene.items.iter().find_map(Item::message).unwrap().invitation.clone().unwrap();
    assert_eq!(invitation.name, "Mum & Dad");
    assert_eq!(
        super::invitation::first_view(&super::invitation::accept(
            &mut world,
            BOB,
            &invitation.code.parse().unwrap()
        ))
        .1,
        2
    );
}

#[test]
fn writing_in_a_group_removes_its_unread_marker() {
    let mut world = camp();
    write(&mut world, BOB, 1);
    for request in [Request::Open(Some(end_of("#camp", 9))), Request::Watch(true)] {
        world.nodes[ANN].session.handle_request(world.now, 0, request);
    }
    let mut scene = Scene::default();
    follow(&mut world, ANN, &mut scene);
    assert_eq!(last_words(&scene), ["new", "bob: 1"]);
    write(&mut world, ANN, 1);
    follow(&mut world, ANN, &mut scene);
    assert_eq!(last_words(&scene), ["bob: 1", "ann: 1"]);
    assert!(scene.items.iter().all(|item| item.key != Key::Unread));
}

#[test]
fn a_view_that_begins_with_a_reaction_is_marked_at_its_first_text() {
    let mut world = camp();
    write(&mut world, ANN, 1);
    stop(&mut world, CID);
    let response = Response::Amend(Change::React("👍".parse().ok()));
    ask(&mut world, ANN, PeopleCommand::Respond { chat: None, message: None, response });
    write(&mut world, ANN, 2);
    let scene = open(&mut world, ANN, "#camp");
    let messages = scene.items.iter().filter_map(Item::message);
    let marked: Vec<bool> = messages.map(|message| message.flags.contains(&Flag::FirstOfView)).collect();
    assert_eq!(marked, [true, true, false]);
}

#[test]
fn a_window_around_any_item_is_a_part_of_the_whole() {
    let mut world = camp();
    write(&mut world, ANN, 4);
    for name in ["dee", "eve", "fay"] {
        enter(&mut world, name, ANN, None);
    }
    write(&mut world, ANN, 3);
    let whole = open(&mut world, ANN, "#camp").items;
    for (index, item) in whole.iter().enumerate() {
        let position = Position { around: Some(item.key), ..end_of("#camp", 2) };
        let Scene { items, window, .. } = show(&mut world, ANN, &[Request::Open(Some(position))]);
        let part = index.saturating_sub(1)..whole.len().min(index + 3);
        assert_eq!(
            window.map(|it| (it.has_start, it.has_end)),
            Some((part.start == 0, part.end == whole.len()))
        );
        assert_eq!(items, whole[part]);
    }
}

#[test]
fn a_reply_quotes_a_message_outside_of_its_window_and_of_its_run() {
    let mut world = camp();
    let SessionEvent::Sent { id, .. } = world.answer(BOB, "*soup* at six") else { panic!() };
    write(&mut world, BOB, 3);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    world.nodes[ann].session.core.config.resolves_quotes = true;
    world.submit(
        CID,
        Command::Reply { group: None, to: decury_model::MessageRef::Id(id), text: "yes".into() },
    );
    let scene = show(&mut world, ann, &[Request::Open(Some(end_of("#camp", 1)))]);
    let quote = scene.items.iter().find_map(|item| item.message()?.quote.clone()).unwrap();
    assert_eq!((quote.key, quote.said.as_ref().unwrap().1.as_str()), (Key::Message(id), "soup at six"));
    world
        .wait(ann, |event| matches!(event, in_group!({ text, .. }) if text.quote.as_deref() == Some(&quote)));
}

#[test]
fn a_removed_user_sees_no_one_leave_and_keeps_one_history_after_trying_the_old_invitation() {
    use super::invitation::{accept, invite};
    let mut world = camp();
    let old = invite(&mut world, ANN);
    write(&mut world, CID, 1);
    super::people::remove(&mut world, ANN, "cid");
    assert_eq!(last_words(&open(&mut world, CID, "#camp")), ["cid: 1", "you have been removed from #camp"]);
    accept(&mut world, CID, &old);
    world.pass(10 * SECOND);
    let new = invite(&mut world, ANN);
    accept(&mut world, CID, &new);
    world.pass(10 * SECOND);
    for kind in ["namesake", "not_carried_over"] {
        assert!(!super::stories::has_notice(&world, CID, kind), "{kind}");
    }
    assert_eq!(super::stories::typed(&mut world, CID, "#camp"), ["1"]);
}

#[test]
fn a_stranger_nearby_has_a_display_name_that_differs_from_the_known_ones() {
    let mut world = super::invitation::strangers(&[]);
    (world.discover, world.lists_nearby, world.is_sealed) = (true, true, true);
    super::people::start(&mut world, "ann", None);
    // The second name has a Cyrillic A.
    for (login, name, shown) in [("u1", "Борис", "Борис"), ("u2", "Аnn", "Аnn (2)")] {
        world.peers = vec![world::address(ANN)];
        let stranger = super::people::start(&mut world, login, None);
        ask(&mut world, stranger, PeopleCommand::Nick(name.parse().ok()));
        world.pass(20 * SECOND);
        let scene = open(&mut world, ANN, "#camp");
        assert_eq!(scene.people.iter().find(|it| it.user.as_str() == login).unwrap().name, shown);
    }
}

#[test]
fn a_founders_new_key_leaves_one_conversation_with_her_and_one_group() {
    use super::invitation::{accept, invite};
    use super::stories::run;
    let mut world = camp();
    let old = invite(&mut world, ANN);
    run(&mut world, ANN, "!p bob before");
    run(&mut world, ANN, "!newkey");
    world.pass(10 * SECOND);
    let chats = |scene: &Scene| Vec::from_iter(scene.conversations.iter().map(|it| it.chat));
    let listed = chats(&open(&mut world, BOB, "#camp"));
    let marked = listed.iter().filter_map(|chat| chat.user()).find(|user| user.is_marked()).unwrap();
    let opening = Request::Open(Some(end_of(&format!("@{marked}"), 300)));
    let scene = show(&mut world, BOB, std::slice::from_ref(&opening));
    let message = scene.items.iter().find_map(Item::message).unwrap();
    assert_eq!(message.invitation.as_ref().unwrap().name, "#camp");

    // A screen that still shows the new key's conversation learns where its messages are.
    run(&mut world, BOB, "!trust ann");
    let scene = show(&mut world, BOB, &[opening]);
    assert!(scene.items.is_empty());
    assert_eq!(scene.former[0].chat.user(), Some(marked));
    assert_eq!(scene.former[0].continues_in.map(String::from).as_deref(), Some("@ann"));

    accept(&mut world, BOB, &old);
    let remaining = chats(&open(&mut world, BOB, "#camp"));
    assert_eq!(remaining, Vec::from_iter(listed.into_iter().filter(|chat| chat.user() != Some(marked))));
}

#[test]
fn a_message_names_those_that_it_has_crossed() {
    let mut world = camp();
    world.type_line(ANN, "tea?");
    world.type_line(BOB, "coffee?");
    world.pass(SECOND);
    world.answer(CID, "both");
    world.pass(SECOND);
    let scene = open(&mut world, ANN, "#camp");
    let [tea, coffee, both] =
        scene.items.iter().filter(|item| item.message().is_some()).collect::<Vec<_>>()[..]
    else {
        panic!("{scene:?}")
    };
    let crossed = [tea, coffee, both].map(|item| item.message().unwrap().crossed.clone());
    assert_eq!(crossed, [vec![], vec![tea.key], vec![]]);
}

#[test]
fn screens_mark_the_admins_and_offer_only_what_the_user_may_do() {
    let mut world = camp();
    enter(&mut world, "pia", CID, Some(CID));
    super::stories::run(&mut world, ANN, "!admin bob");
    for (node, removable, appointable) in [(ANN, "bob cid pia", "cid"), (BOB, "cid pia", ""), (CID, "", "")] {
        let roles = open(&mut world, node, "#camp").conversations.remove(0).group.unwrap().roles.unwrap();
        let shown = [roles.admins, roles.removable, roles.appointable].map(|mut users| {
            users.sort_unstable();
            Vec::from_iter(users.iter().map(ToString::to_string)).join(" ")
        });
        assert_eq!(shown, ["ann bob", removable, appointable]);
    }
}

#[test]
fn an_empty_group_is_listed_after_the_conversations_with_messages() {
    let mut world = camp();
    super::stories::write(&mut world, BOB, ["first"]);
    super::stories::write(&mut world, CID, ["!p ann second"]);
    world.join(ANN, "!j bare --secret");
    let listed = Vec::from_iter(open(&mut world, ANN, "#camp").listed.into_iter().map(String::from));
    assert_eq!(listed, ["@cid", "#camp", "#bare"]);
}

#[test]
fn a_visitor_is_away_while_her_page_is_closed_and_only_her_host_has_new_messages() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    let shown = |world: &mut SessionWorld, ann| {
        world.pass(5 * SECOND);
        let scene = open(world, ann, "@pia");
        (scene.conversations[0].group.as_ref().unwrap().away.len(), marks(&scene))
    };
    world.nodes[pia].session.handle_request(world.now, 0, Request::Open(None));
    world.answer(ANN, "!p pia one");
    follow(&mut world, pia, &mut Scene::default());
    assert_eq!(shown(&mut world, ANN), (0, vec![Delivery::Delivered]));
    world.nodes[pia].session.handle_request(world.now, 0, Request::Close);
    world.answer(ANN, "!p pia two");
    let waiting = (1, vec![Delivery::Delivered, Delivery::Stored]);
    assert_eq!(shown(&mut world, ANN), waiting);

    stop(&mut world, pia);
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    assert_eq!(shown(&mut world, ann), waiting);
    let pia = come_back(&mut world, pia, Some(BOB));
    assert_eq!(shown(&mut world, ann), waiting);
    world.nodes[pia].session.handle_request(world.now, 0, Request::Open(None));
    assert_eq!(shown(&mut world, ann), (0, vec![Delivery::Delivered; 2]));

    // Her phone loses its network, and confirms no update.
    world.answer(ann, "!p pia three");
    world.nodes[pia].session.handle_request(world.now, 0, Request::Next);
    let unconfirmed = vec![Delivery::Delivered, Delivery::Delivered, Delivery::Stored];
    assert_eq!(shown(&mut world, ann), (0, unconfirmed.clone()));
    assert_eq!(shown(&mut world, ann), (1, unconfirmed));
    world.nodes[pia].session.handle_request(world.now, 0, Request::Next);
    assert_eq!(shown(&mut world, ann), (0, vec![Delivery::Delivered; 3]));
}

#[test]
fn commands_say_of_a_visitor_without_a_page_what_the_screens_show() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    let answers = |world: &mut SessionWorld| {
        world.pass(5 * SECOND);
        let SessionEvent::Info { members, at_host, .. } = world.answer(ANN, "!info last") else { panic!() };
        // A program still learns that her node has the message.
        assert!(members.iter().all(|(_, receipt)| *receipt == Receipt::Delivered));
        let SessionEvent::Members { members, .. } = world.answer(ANN, "!lm") else { panic!() };
        let SessionEvent::Users { users, .. } = world.answer(ANN, "!u") else { panic!() };
        let away = members.iter().filter(|it| it.page_closed_at.is_some()).count();
        assert_eq!(users.iter().filter(|it| it.page_closed_at.is_some()).count(), away);
        (away, at_host.len(), *marks(&open(world, ANN, "#camp")).last().unwrap())
    };
    world.nodes[pia].session.handle_request(world.now, 0, Request::Open(None));
    world.answer(ANN, "one");
    follow(&mut world, pia, &mut Scene::default());
    world.nodes[pia].session.handle_request(world.now, 0, Request::Close);
    assert_eq!(answers(&mut world), (1, 0, Delivery::Delivered));
    world.answer(ANN, "two");
    assert_eq!(answers(&mut world), (1, 1, Delivery::Stored));
    world.nodes[pia].session.handle_request(world.now, 0, Request::Open(None));
    assert_eq!(answers(&mut world), (0, 0, Delivery::Delivered));
}
