//! Syncs that are killed, and nodes that ask or answer what they should not.

use bytes::Bytes;
use decury::base::id::MemberId;
use decury_model::Chat;
use decury_model::payload::device::DeviceNote;
use decury_model::payload::group_codec;
use decury_model::payload::sync::{
    ANSWER_BYTES, Answer, Listed, News, PIECE_BYTES, Query, Run, RunRow, Scope, Span, SyncNote,
};
use decury_model::people::choice::{Choice, DatedChoice};
use decury_model::synced;

use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{numbers, stored, write};
use super::world::{SessionWorld, address, group};
use super::*;

const ALL: Span = Span { from: 0, to: u64::MAX };

fn send(world: &mut SessionWorld, from: usize, to: &str, payload: Bytes) {
    let (now, endpoint) = (world.now, &mut world.nodes[from].session.core.endpoint);
    endpoint.send_private(now, &endpoint.find(to.parse().unwrap()).unwrap(), payload).unwrap();
}

/// Returns the next note of sync for a node whose session no longer takes events.
fn next_note(world: &mut SessionWorld, node: usize) -> Option<SyncNote> {
    for _ in 0..500 {
        world.pass(SECOND / 100);
        let (now, endpoint) = (world.now, &mut world.nodes[node].session.core.endpoint);
        while let Some(event) = endpoint.poll_event() {
            if let decury::endpoint::Event::Private { id, payload, .. } = event {
                endpoint.accept_private(now, id);
                return SyncNote::decode(&payload);
            }
        }
    }
    None
}

/// Lets the test speak for a node. Returns how that names the group.
fn take_over(world: &mut SessionWorld, node: usize) -> Scope {
    world.pass(20 * SECOND);
    world.nodes[node].takes_events = false;
    let session = &world.nodes[node].session;
    Scope::Group(
        session.core.groups.id(group("camp")).unwrap(),
        session.endpoint().view(group("camp")).unwrap().id,
    )
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_sync_that_is_killed_at_any_point_continues() {
    let mut world = camp();
    stop(&mut world, CID);
    stop(&mut world, BOB);
    write(&mut world, ANN, numbers(600).map(|number| number + &".".repeat(300)));
    let dee = enter(&mut world, "dee", ANN, None);
    stop(&mut world, ANN);
    let mut cid = come_back(&mut world, CID, None);
    stop(&mut world, dee);
    let mut ann = ANN;
    let count =
        |world: &SessionWorld, node: usize| world.nodes[node].store.listed(Chat::Group(group("camp"))).len();
    let mut counts = vec![count(&world, cid)];
    for round in 0..10 {
        let node = if round % 2 == 0 { &mut ann } else { &mut cid };
        world.kill(*node);
        world.peers = (0..world.nodes.len()).filter(|node| !world.nodes[*node].asleep).map(address).collect();
        *node = world.restart(*node);
        while count(&world, cid) == counts[round] && counts[round] < 600 {
            let records = world.nodes[cid].records();
            while world.nodes[cid].records() == records {
                world.pass(SECOND / 500);
            }
        }
        world.pass(SECOND / 1_000 * (round as u32 % 3));
        counts.push(count(&world, cid));
    }
    assert!(counts.is_sorted() && counts[3] < 600, "{counts:?}");
    world.pass(10 * SECOND);
    assert_eq!(stored(&mut world, cid, "#camp"), stored(&mut world, ann, "#camp"));
}

#[test]
fn a_newcomer_learns_nothing_below_its_floor_and_cannot_pose_as_another_computer() {
    let mut world = camp();
    write(&mut world, ANN, numbers(150));
    let dee = enter(&mut world, "dee", ANN, None);
    let scope @ Scope::Group(id, _) = take_over(&mut world, dee) else { panic!() };
    let bob = Scope::OwnPrivate("bob".parse().unwrap(), world.nodes[BOB].session.core.me);
    let first = world.nodes[ANN].store.listed(Chat::Group(group("camp")))[0].id;
    let wish = decury_model::payload::sync::Wish::Copies;
    let nothing = Answer::List { listed: Default::default(), has_more: false };
    for (scope, query, expected) in [
        (scope, Query::List { span: ALL, limit: 999 }, nothing),
        (
            scope,
            Query::Messages { ids: [first].into_iter().collect(), bytes: 999, wish },
            Answer::Messages { done: 1, runs: Default::default() },
        ),
        (scope, Query::Read, Answer::Nothing),
        (Scope::OwnGroup(id), Query::List { span: ALL, limit: 999 }, Answer::Later),
        (bob, Query::List { span: ALL, limit: 999 }, Answer::Later),
    ] {
        send(&mut world, dee, "ann", SyncNote::Ask(7, scope, query).encode());
        assert_eq!(next_note(&mut world, dee), Some(SyncNote::Piece(7, expected.encode(), true)));
    }
    let leave = DatedChoice { at: u64::MAX, choice: Choice::Group(group("camp"), None) };
    send(&mut world, dee, "ann", DeviceNote::Choices([leave].into_iter().collect()).encode());
    world.pass(SECOND);
    assert_eq!(world.nodes[ANN].restored().groups.len(), 1);
}

#[test]
fn answers_that_are_malformed_endless_or_not_asked_for_add_nothing() {
    let mut world = camp();
    let scope = take_over(&mut world, CID);
    let sender = MemberId { incarnation: decury::base::id::Incarnation(1), join: 0 };
    let run = |first, text: &str| {
        let row = RunRow {
            sort_time: 5,
            written: None,
            clock: Default::default(),
            payload: group_codec::encode(text.as_bytes()),
        };
        Run { rows: [row].into_iter().collect(), ..Run::new(sender, first, "bob".parse().unwrap()) }
    };
    let list = |sort_time| {
        let listed = Listed { id: MessageId { sender, count: 1 }, sort_time, written: None };
        Answer::List { listed: [listed].into_iter().collect(), has_more: false }.encode()
    };
    let unasked = Answer::Messages { done: 1, runs: [run(2, "unasked")].into_iter().collect() }.encode();
    let empty = Answer::Messages { done: 0, runs: Default::default() }.encode();
    let endless = Bytes::from(vec![0; ANSWER_BYTES + 1]);
    let both = Answer::Messages { done: 1, runs: [run(2, "unasked"), run(1, "asked")].into_iter().collect() }
        .encode();
    send(&mut world, CID, "ann", SyncNote::Changed(scope, News { from: 2, is_live: true }).encode());
    // After each bad answer, the pull begins again.
    let answers = [Bytes::from_static(b"\xff\xff"), endless, list(1), unasked, list(5), empty, list(5), both];
    for answer in answers {
        assert_eq!(stored(&mut world, ANN, "#camp"), [""; 0]);
        let Some(SyncNote::Ask(number, ..)) = (0..4).find_map(|_| next_note(&mut world, CID)) else {
            panic!()
        };
        for (index, piece) in answer.chunks(PIECE_BYTES).enumerate() {
            let is_last = (index + 1) * PIECE_BYTES >= answer.len();
            send(&mut world, CID, "ann", SyncNote::Piece(number, answer.slice_ref(piece), is_last).encode());
            world.pass(SECOND / 100);
        }
    }
    let synced!(message) = world.wait(ANN, |event| matches!(event, synced!())) else { panic!() };
    assert!(!message.proven, "only the user's own computer is believed");
    assert_eq!(stored(&mut world, ANN, "#camp"), ["asked"]);
}
