//! The small node, which is an example of the tracker's package, talks with `node`.

use crate::example::Example;
use crate::harness::TestWorld;

#[test]
fn small_nodes_meet_at_the_tracker_and_talk_with_a_node() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.types("!j lobby");
    ann.sees("lobby", &["ann"]);
    let [mut bob, mut cid] =
        ["bob", "cid"].map(|name| Example::start("small_node", &[name, &tracker.address]));
    for member in [&mut bob, &mut cid] {
        member.type_line("!j lobby");
    }
    for member in [&mut bob, &mut cid] {
        member.until_line(|line| ["now has", "ann", "bob", "cid"].iter().all(|word| line.contains(word)));
    }
    ann.types("hello, 世界");
    bob.until("#lobby ann: hello, 世界");
    bob.type_line("hi\u{1b}[2J\r");
    ann.hears("lobby", "bob", "hi\u{fffd}[2J");
    cid.until("#lobby bob: hi [2J");
    bob.type_line("!p cid   two  spaces");
    cid.until("[private] bob:   two  spaces");
    bob.type_line("  \tindented");
    ann.hears("lobby", "bob", "  \tindented");
    cid.until("#lobby bob:   \tindented");

    let line = ann.types("!p bob psst, 世界");
    let id = ann.answer(line)["id"].clone();
    bob.until("[private] ann: psst, 世界");
    ann.event("the tick", |event| {
        event["event"] == "receipt" && event["id"] == id && event["state"] == "delivered"
    });
    bob.type_line("!p ann who, me?");
    ann.event("the answer", |event| {
        event["event"] == "private" && event["from"] == "bob" && event["text"] == "who, me?"
    });

    // A second group has another order, which a joiner takes over. `!w` leads back.
    bob.type_line("!j vote total");
    bob.until("#vote now has bob");
    bob.type_line("!lm");
    bob.until("#vote (total): bob");
    cid.type_line("!j vote");
    cid.until("#vote now has bob, cid");
    bob.type_line("!w lobby");
    bob.type_line("back");
    ann.hears("lobby", "bob", "back");

    bob.type_line("!e");
    bob.until("you have left #lobby");
    cid.until_line(|line| line.starts_with("#lobby now has") && !line.contains("bob"));
    bob.type_line("anyone?");
    bob.until("you are talking to no group");
    bob.type_line("!q");
    assert_eq!(bob.child.wait().unwrap().code(), Some(1), "a line was not sent");
    cid.finish();
}
