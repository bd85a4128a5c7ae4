//! A line that waits on the disk is sent exactly once, whenever its node is killed.

use decury::base::id::MessageId;
use decury_model::{Chat, SessionEvent};

use super::SECOND;
use super::world::{SessionWorld, TestDisk, group};

const ANN: usize = 0;
const BOB: usize = 1;

fn without_tracker() -> SessionWorld {
    let mut world = SessionWorld::deserted();
    (world.has_accounts, world.is_sealed) = (true, true);
    for name in ["ann", "bob"] {
        let node = world.add(name, false);
        world.wait(node, |event| matches!(event, SessionEvent::Ready { .. }));
    }
    world
}

fn stored(world: &SessionWorld, node: usize, chat: Chat) -> Vec<(String, MessageId, bool)> {
    let messages = world.nodes[node].store.messages(chat).into_iter();
    messages.map(|message| (message.text.safe().into_owned(), message.id, message.proven)).collect()
}

/// Lets Ann's disk take only so many further records, runs `release`, kills her node, and starts it again.
///
/// Returns the new node, or `None` if the disk has got all records.
fn kill_after(
    world: &mut SessionWorld,
    ann: usize,
    records: u64,
    release: impl FnOnce(&mut SessionWorld),
) -> Option<usize> {
    let last = world.nodes[ann].records() + records;
    world.nodes[ann].disk = TestDisk::StallsAfter(last);
    release(world);
    world.pass(10 * SECOND);
    if world.nodes[ann].records() < last {
        return None;
    }
    world.kill(ann);
    let again = world.restart(ann);
    world.pass(60 * SECOND);
    assert_eq!(world.nodes[again].restored().unsent, [], "after {records} records");
    Some(again)
}

#[test]
fn a_waiting_line_reaches_its_group_once_whenever_the_node_is_killed() {
    let lobby = Chat::Group(group("lobby"));
    for order in ["causal", "total"] {
        for records in 0.. {
            let mut world = without_tracker();
            for line in [&format!("!j lobby {order}"), "one", "two", "one"] {
                world.type_line(ANN, line);
            }
            world.pass(SECOND);
            assert_eq!(world.nodes[ANN].restored().unsent.len(), 3);
            world.barred.insert(ANN);
            world.start_tracker();
            world.join(BOB, &format!("!j lobby {order}"));

            let Some(ann) = kill_after(&mut world, ANN, records, |world| world.barred.clear()) else { break };
            let at_bob = stored(&world, BOB, lobby);
            let texts = Vec::from_iter(at_bob.iter().map(|(text, _, is_proven)| (text.as_str(), *is_proven)));
            assert_eq!(texts, [("one", true), ("two", true), ("one", true)], "{order}, {records} records");
            assert_eq!(stored(&world, ann, lobby), at_bob, "{order}, {records} records");
            let times = Vec::from_iter(world.nodes[ann].store.listed(lobby).iter().map(|it| it.sort_time));
            assert!(times.is_sorted_by(|a, b| a < b), "{order}, {records} records: {times:?}");
        }
    }
}

#[test]
fn a_waiting_private_line_arrives_once_whenever_the_node_is_killed() {
    for records in 0.. {
        let mut world = without_tracker();
        world.start_tracker();
        world.pass(10 * SECOND);
        world.blocked.insert((ANN, BOB));
        world.type_line(ANN, "!p bob one");
        world.pass(SECOND / 10);
        assert_eq!(world.nodes[ANN].restored().unsent.len(), 1);

        let Some(ann) = kill_after(&mut world, ANN, records, |world| world.blocked.clear()) else { break };
        let at_bob = stored(&world, BOB, Chat::User("ann".parse().unwrap()));
        let at_ann = stored(&world, ann, Chat::User("bob".parse().unwrap()));
        assert_eq!(
            Vec::from_iter(at_bob.iter().map(|(text, ..)| text.as_str())),
            ["one"],
            "{records} records"
        );
        assert_eq!(Vec::from_iter(at_ann.iter().map(|(_, id, _)| *id)), [at_bob[0].1], "{records} records");
    }
}
