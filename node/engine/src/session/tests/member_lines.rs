//! The lines about members who join, leave or are removed.

use super::people::{ANN, BOB, CID, camp, come_back, enter, stop};
use super::stories::{away, run};
use super::timeline::conversation;
use super::who_is_who::press;
use super::*;

fn lines_about(world: &mut SessionWorld, node: usize, user: &str) -> Vec<String> {
    let mut lines = conversation(world, node);
    lines.retain(|line| line.contains(user) && (line.contains("joined") || line.contains("left")));
    lines
}

#[test]
fn a_member_who_has_not_followed_to_a_continuation_is_away_and_has_not_joined() {
    let mut world = camp();
    enter(&mut world, "carl", ANN, None);
    stop(&mut world, 3);
    run(&mut world, CID, "before");
    stop(&mut world, ANN);
    world.pass(10 * SECOND);
    run(&mut world, BOB, "!secret");
    let before = lines_about(&mut world, CID, "carl");
    press(&mut world, CID, "Follow");
    world.pass(30 * SECOND);
    assert_eq!(lines_about(&mut world, CID, "carl"), before);
    assert_eq!(away(&mut world, CID), ["ann", "carl"]);
}

#[test]
fn a_removed_visitor_has_not_left() {
    for removed in ["pia", "bob"] {
        let mut world = camp();
        enter(&mut world, "pia", BOB, Some(BOB));
        run(&mut world, CID, "before");
        run(&mut world, ANN, &format!("!remove {removed}"));
        for node in [ANN, CID] {
            assert!(lines_about(&mut world, node, "pia").iter().all(|line| !line.contains("left")));
            assert_eq!(super::people::noticed(&world, node, "member_left"), [""; 0]);
        }
    }
}

#[test]
fn a_visitor_who_has_left_is_not_named_among_those_who_stay() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", ANN, Some(ANN));
    run(&mut world, pia, "!e camp");
    run(&mut world, ANN, "!remove bob");
    let mut lines = conversation(&mut world, ANN);
    lines.retain(|line| line.contains("are now"));
    assert!(lines[0].ends_with("the members of #camp are now cid and you"), "{lines:?}");
}

#[test]
fn a_member_who_was_away_sees_a_removal_above_the_later_messages() {
    let mut world = camp();
    stop(&mut world, CID);
    // The stores of this world date their lines by its clock, which begins at zero.
    let now = world.now;
    world.nodes[ANN].session.set_epoch(now, 0);
    for line in ["before", "!remove bob", "after", "later still"] {
        run(&mut world, ANN, line);
    }
    let cid = come_back(&mut world, CID, None);
    let lines = conversation(&mut world, cid);
    let [.., before, removal, after, later] = &lines[..] else { panic!("{lines:?}") };
    assert_eq!([before, after, later], ["ann: before", "ann: after", "ann: later still"]);
    assert!(removal.contains("bob") && removal.contains("removed"), "{removal}");
}
