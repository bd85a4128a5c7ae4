//! Tests of groups, from joining to leaving.

use decury::endpoint::{Cause, Reached, Spread};
use decury::order::Order;
use decury_model::messages::rows::Receipt;
use decury_model::{Command, ErrorCode, InputLine, MemberSummary, MessageRef, SessionEvent};
use decury_model::{in_group, in_private};

use super::world::{SessionWorld, group};
use super::{SECOND, answered, code, is_notice};
use crate::session::Session;
use crate::session::context::GroupState;

#[test]
fn members_of_a_group_exchange_messages() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.wait(0, |event| matches!(event, SessionEvent::View { cause: Cause::Join, .. }));
    let sent = world.type_line(0, "hello");
    world.wait(1, |event| matches!(event, in_group!(message) if message.from.as_str() == "ann"));
    let place = |is_it: &dyn Fn(&SessionEvent) -> bool| world.nodes[0].events.iter().position(is_it).unwrap();
    let reported = place(&|event| matches!(event, SessionEvent::Sent { re, .. } if *re == Some(sent)));
    assert!(reported < place(&|event| matches!(event, in_group!())));
    let SessionEvent::Members { members, .. } = world.answer(1, "!lm") else { panic!() };
    assert_eq!(members.len(), 2);
}

#[test]
fn info_asks_resting_members_about_another_users_message() {
    let mut world = SessionWorld::deserted();
    world.trackers.clear();
    world.rests = true;
    world.is_sealed = true;
    for name in ["ann", "bob", "cid"] {
        let node = world.add(name, true);
        world.peers.push(super::world::address(node));
        world.join(node, "!j lobby");
    }
    world.pass(70 * SECOND);
    let SessionEvent::Sent { id, .. } = world.answer(0, "hello") else { panic!() };
    world.pass(SECOND);
    let SessionEvent::Info { members, .. } = world.answer(1, &format!("!info {id}")) else { panic!() };
    assert_eq!(members, [("cid".parse().unwrap(), Receipt::Delivered)]);
}

#[test]
fn info_shows_how_far_a_message_has_come() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.wait(0, |event| matches!(event, SessionEvent::View { cause: Cause::Join, .. }));
    let SessionEvent::Sent { id, .. } = world.answer(0, "hello") else { panic!() };
    let mut spread = |line: &str| {
        world.pass(SECOND);
        let SessionEvent::Info { members, .. } = world.answer(0, line) else { panic!() };
        members
    };
    assert_eq!(spread(&format!("!info {id}")), [("bob".parse().unwrap(), Receipt::Delivered)]);
    assert_eq!(spread("!info 0123456789abcdef.0-1"), []);
}

#[test]
fn progress_is_reported_once_for_each_change_and_only_on_request() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.wait(0, |event| matches!(event, SessionEvent::View { cause: Cause::Join, .. }));
    let mut states_after = |line: &str| {
        world.answer(0, line);
        let SessionEvent::Sent { id, .. } = world.answer(0, "hello") else { panic!() };
        world.pass(2 * SECOND);
        let state = |event: &SessionEvent| match *event {
            SessionEvent::Progress { id: of, by, state, .. } if of == id => Some((by.to_string(), state)),
            _ => None,
        };
        world.nodes[0].events.iter().filter_map(state).collect::<Vec<_>>()
    };
    let bob = || "bob".to_owned();
    assert_eq!(states_after("!s"), []);
    assert_eq!(states_after("!progress on"), [(bob(), Spread::Delivered)]);
    assert_eq!(states_after("!fault delay=300ms"), [(bob(), Spread::Sent), (bob(), Spread::Delivered)]);
    assert_eq!(states_after("!progress off"), []);
}

#[test]
fn a_reply_names_its_message_and_a_name_stands_for_the_latest_one() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.wait(0, |event| matches!(event, SessionEvent::View { cause: Cause::Join, .. }));
    let to = MessageRef::LatestOf("ann".parse().unwrap());
    let reply = || Command::Reply { group: None, to, text: "me too".into() };
    let line = world.submit(1, reply());
    world.wait(1, |event| answered(event) == Some(line) && code(event) == Some(ErrorCode::BadCommand));
    let SessionEvent::Sent { id, .. } = world.answer(0, "I like it") else { panic!() };
    world.wait(1, |event| matches!(event, in_group!()));
    world.submit(1, reply());
    world.wait(0, |event| match event {
        in_group!({ text, .. }) => text.safe() == "me too" && text.reply_to() == Some(id),
        _ => false,
    });
}

#[test]
fn lines_after_a_join_wait_for_it() {
    for input_can_wait in [true, false] {
        let mut world = SessionWorld::with(&["bob"]);
        world.join(0, "!j lobby");
        let ann = world.add("ann", input_can_wait);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        world.type_line(ann, "!j lobby");
        let text = world.type_line(ann, "hello");
        assert_eq!(world.nodes[ann].session.wants_input(), !input_can_wait);
        if !input_can_wait {
            for _ in 1..64 {
                world.type_line(ann, "more");
            }
            assert_eq!(code(&world.answer(ann, "too much")), Some(ErrorCode::Busy));
        }
        world.wait(ann, |event| matches!(event, SessionEvent::Sent { re, .. } if *re == Some(text)));
        world.pass(SECOND);
        let expected =
            ["hello"].into_iter().chain(std::iter::repeat_n("more", if input_can_wait { 0 } else { 63 }));
        assert!(world.nodes[0].texts().into_iter().eq(expected));
    }
}

#[test]
fn an_existing_group_keeps_its_order_and_reports_it() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby fifo");
    let line = world.type_line(1, "!j lobby causal");
    let joined = world.wait(1, |event| matches!(event, SessionEvent::Joined { .. }));
    assert!(matches!(joined, SessionEvent::Joined { view, .. } if view.order == Order::Fifo));
    let notice = world.wait(1, |event| is_notice(event, "order_differs"));
    assert_eq!(answered(&notice), Some(line));
}

#[test]
fn text_goes_to_the_group_joined_last_or_switched_to() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j a");
    world.join(0, "!j b");
    let went_to = |event: SessionEvent| match event {
        SessionEvent::Sent { group, .. } => group,
        other => panic!("{other:?}"),
    };
    assert_eq!(went_to(world.answer(0, "one")), group("b"));
    assert!(matches!(world.answer(0, "!w a"), SessionEvent::Current { group: Some(_), .. }));
    assert_eq!(went_to(world.answer(0, "two")), group("a"));
    assert!(matches!(world.answer(0, "!j b"), SessionEvent::Current { .. }));
    assert_eq!(went_to(world.answer(0, "three")), group("b"));
    assert!(matches!(world.answer(0, "!e"), SessionEvent::Left { .. }));
    assert_eq!(code(&world.answer(0, "four")), Some(ErrorCode::NoCurrentGroup));
    assert!(matches!(world.answer(0, "!lm a"), SessionEvent::Members { .. }));
}

#[test]
fn a_group_that_one_is_not_in_is_known_or_not() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    for line in ["!w lobby", "!why lobby", "!e lobby"] {
        let SessionEvent::Error { code, text, .. } = world.answer(1, line) else { panic!("{line}") };
        assert_eq!(code, ErrorCode::NotAMember, "{line}");
        assert!(text.to_string().starts_with("you are not in #lobby"), "{text}");
    }
    let SessionEvent::Members { members, .. } = world.answer(1, "!lm lobby") else { panic!() };
    let ann = MemberSummary {
        has_copies: false,
        has_multicast: false,
        name: "ann".parse().unwrap(),
        reached: Reached::No,
        rtt: None,
        loss: None,
        obstacle: None,
        is_verified: false,
        host: None,
        page_closed_at: None,
    };
    assert_eq!(members, [ann], "the tracker says so");
    for line in ["!w nowhere", "!lm nowhere", "!e nowhere"] {
        assert_eq!(code(&world.answer(1, line)), Some(ErrorCode::NoSuchGroup), "{line}");
    }
}

#[test]
fn the_eleventh_is_refused_and_its_text_goes_nowhere_else() {
    let names: Vec<String> = (0..11).map(|number| format!("n{number}")).collect();
    let mut world = SessionWorld::with(&names.iter().map(String::as_str).collect::<Vec<_>>());
    for node in 0..10 {
        world.join(node, "!j full");
    }
    world.join(10, "!j other");
    let join = world.type_line(10, "!j full");
    let text = world.type_line(10, "for the full group only");
    let refused = world.wait(10, |event| answered(event) == Some(join));
    assert_eq!(code(&refused), Some(ErrorCode::GroupFull));
    let unsent = world.wait(10, |event| answered(event) == Some(text));
    assert_eq!(code(&unsent), Some(ErrorCode::NotAMember));
    assert_eq!(code(&world.answer(10, "and this")), Some(ErrorCode::NoCurrentGroup));
    world.wait(10, |event| matches!(event, SessionEvent::Current { group: None, .. }));
}

#[test]
fn a_crash_is_announced_and_the_last_member_learns_that_it_is_alone() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.kill(1);
    world.wait(0, |event| is_notice(event, "peer_suspected"));
    world.wait(
        0,
        |event| matches!(event, SessionEvent::View { cause: Cause::Suspected, left, .. } if left.len() == 1),
    );
    world.wait(0, |event| is_notice(event, "alone"));
}

#[test]
fn a_group_whose_members_all_crashed_can_be_joined_again() {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.join(0, "!j lobby");
    world.join(1, "!j lobby");
    world.kill(0);
    world.kill(1);
    world.join(2, "!j lobby");
}

#[test]
fn piped_input_waits_while_the_window_is_full_and_typed_input_fails() {
    for input_can_wait in [true, false] {
        let mut world = SessionWorld::with(&["bob"]);
        world.join(0, "!j lobby");
        let ann = world.add("ann", input_can_wait);
        world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
        world.join(ann, "!j lobby");
        world.pass(SECOND);
        world.nodes[0].asleep = true;
        let line = "x".repeat(10_000);
        let mut typed = 0;
        while world.nodes[ann].session.wants_input() && typed < 200 {
            world.type_line(ann, &line);
            typed += 1;
        }
        world.nodes[0].asleep = false;
        world.pass(SECOND);
        let sent =
            world.nodes[ann].events.iter().filter(|event| matches!(event, SessionEvent::Sent { .. })).count();
        let busy =
            world.nodes[ann].events.iter().filter(|event| code(event) == Some(ErrorCode::Busy)).count();
        assert_eq!(world.nodes[0].texts().len(), sent);
        assert_eq!(sent + busy, typed);
        assert_eq!(busy > 0, !input_can_wait, "{typed} typed");
        assert!(world.nodes[ann].session.wants_input());
    }
}

/// Creates a world in which ann is in the lobby but cannot reach the restarted tracker, while bob and cid join the
/// lobby again.
fn created_anew(order: &str) -> SessionWorld {
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    world.join(0, "!j lobby");
    world.stop_tracker();
    world.barred.insert(0);
    world.start_tracker();
    for node in [1, 2] {
        world.join(node, &format!("!j lobby {order}"));
    }
    world.barred.clear();
    world
}

#[test]
fn a_group_that_is_created_anew_while_some_are_away_is_the_same_one() {
    let mut world = created_anew("causal");
    world.wait(0, |event| matches!(event, SessionEvent::View { view, .. } if view.members.len() == 3));
    assert!(!world.nodes[0].events.iter().any(|event| matches!(event, SessionEvent::Left { .. })));
    world.type_line(0, "together");
    world.wait(2, |event| matches!(event, in_group!()));
}

#[test]
fn another_order_makes_another_group_and_the_loser_of_the_name_gets_a_notice() {
    let mut world = created_anew("fifo");
    world.wait(0, |event| is_notice(event, "order_conflict"));
    world.pass(10 * SECOND);
    let reported = world.nodes[0].events.iter().filter(|event| is_notice(event, "order_conflict"));
    assert_eq!(reported.count(), 1);
    world.type_line(0, "on my own");
    world.wait(0, |event| matches!(event, in_group!()));
}

#[test]
fn a_joining_node_asks_again_if_another_group_has_got_the_name() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(0, "!j lobby fifo");
    world.nodes[0].asleep = true;
    world.type_line(1, "!j lobby fifo");
    world.pass(SECOND / 4);
    let lobby = group("lobby");
    let Session { groups, core, .. } = &mut world.nodes[1].session;
    assert!(matches!(core.groups.get(lobby), Some(GroupState::Joining { .. })));
    groups.handle_replaced(core, lobby);
    assert!(!matches!(core.groups.get(lobby), Some(GroupState::Joining { .. })));
}

#[test]
fn an_answer_reaches_no_more_people_than_the_message() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for group in ["boss", "lobby"] {
        (0..2).for_each(|node| world.join(node, &format!("!j {group}")));
    }
    let reply = |group: Option<&str>, to| Command::Reply {
        group: group.map(|group| group.parse().unwrap()),
        to,
        text: "no, I am at the beach".into(),
    };
    let answer = |world: &mut SessionWorld, node, command| {
        let line = world.submit(node, command);
        world.wait(node, |event| answered(event) == Some(line))
    };
    let psst = Command::Send { group: Some(group("boss")), text: "psst".into() };
    let SessionEvent::Sent { id, .. } = answer(&mut world, 1, psst) else { panic!() };
    let bob = || MessageRef::LatestOf("bob".parse().unwrap());
    world.type_line(1, "hello");
    world.wait(0, |event| matches!(event, in_group!({ text, .. }) if &*text.safe() == "hello"));
    assert!(matches!(answer(&mut world, 0, reply(None, bob())), SessionEvent::Sent { .. }));
    assert!(matches!(answer(&mut world, 0, reply(None, MessageRef::Id(id))), SessionEvent::Error { .. }));
    assert!(matches!(
        answer(&mut world, 0, reply(Some("boss"), MessageRef::Id(id))),
        SessionEvent::Sent { .. }
    ));
    world.type_line(1, "!p ann are you really ill?");
    world.wait(0, |event| matches!(event, in_private!()));
    assert!(matches!(answer(&mut world, 0, reply(None, bob())), SessionEvent::Error { .. }));
    assert!(matches!(answer(&mut world, 0, reply(Some("lobby"), bob())), SessionEvent::Sent { .. }));
}

#[test]
fn text_after_a_join_that_has_to_wait_goes_to_that_group() {
    let mut world = SessionWorld::with(&[]);
    let ann = world.add("ann", false);
    world.wait(ann, |event| matches!(event, SessionEvent::Ready { .. }));
    for line in ["!j lobby", "!j kitchen", "!j lobby", "hello"] {
        world.type_line(ann, line);
    }
    let shown = world.wait(ann, |event| matches!(event, in_group!()));
    assert!(matches!(shown, SessionEvent::Message(arrival) if arrival.chat.group() == Some(group("lobby"))));
}

#[test]
fn a_refused_switch_leaves_no_group_current() {
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.join(1, "!j attic");
    world.join(0, "!j lobby");
    for line in ["!w attic", "!w nowhere"] {
        world.answer(0, "!w lobby");
        world.type_line(0, line);
        // The tracker has not answered yet.
        assert_eq!(code(&world.answer(0, "psst")), Some(ErrorCode::NoCurrentGroup), "{line}");
    }
}

#[test]
fn a_join_that_has_waited_does_not_overrule_a_later_line() {
    for (later, current) in [("!w attic", Some(group("attic"))), ("!w nowhere", None)] {
        let mut world = SessionWorld::with(&["bob"]);
        world.join(0, "!j lobby");
        let ann = world.add("ann", false);
        world.pass(SECOND);
        world.join(ann, "!j attic");
        for line in ["!j lobby", "!j lobby", later] {
            world.type_line(ann, line);
        }
        world.pass(SECOND);
        let sent = match world.answer(ann, "psst") {
            SessionEvent::Sent { group, .. } => Some(group),
            _ => None,
        };
        assert_eq!(sent, current);
    }
}

#[test]
fn lines_from_elsewhere_neither_change_nor_end_the_current_group() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    let refusal = Command::RefuseJoin { code: ErrorCode::BadCommand, text: Default::default() };
    let join = Command::Join { group: group("attic"), order: None };
    for (re, command) in (1_000..).zip([refusal, Command::Switch { group: group("nowhere") }, join]) {
        world.nodes[0].session.submit_aside(world.now, InputLine { re: Some(re), command });
        world.pass(SECOND);
    }
    assert!(
        matches!(world.answer(0, "hello"), SessionEvent::Sent { group, .. } if group.as_str() == "lobby")
    );
}
