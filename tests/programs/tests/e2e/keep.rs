//! A group's messages for a member who is away: they wait at the tracker when all others are gone.

use crate::harness::TestWorld;

#[test]
fn a_member_who_was_away_gets_what_was_said_although_the_others_are_gone() {
    let world = TestWorld::new();
    let tracker = world.tracker_with_data(&world.bind);
    let address = tracker.address.clone();
    let arguments = ["--tracker", address.as_str(), "--join", "lobby"];
    let mut ann = world.node("ann", &arguments);
    let mut bob = world.node("bob", &arguments);
    ann.sees("lobby", &["ann", "bob"]);
    let line = bob.types("!keep lobby on");
    assert_eq!(bob.answer(line)["event"], "sent");
    assert_eq!(bob.notice("keep_on")["group"], "lobby");
    bob.types("!q");
    assert_eq!(bob.ended().code, Some(0));
    let texts = ["one".to_owned(), "x".repeat(65_536), "three".to_owned()];
    for text in &texts {
        ann.types(text);
    }
    ann.types("!q");
    assert_eq!(ann.ended().code, Some(0));
    tracker.kill();
    let _tracker = world.tracker_with_data(&address);

    let bob = world.node("bob", &arguments);
    let messages = bob.messages("lobby", 3);
    assert!(messages.iter().map(|message| &message["text"]).eq(&texts));
    let is_earlier = |message: &serde_json::Value| message["caught_up"] == true && message["from"] == "ann";
    assert!(messages.iter().all(is_earlier), "{messages:?}");
    let mut ann = world.node("ann", &arguments);
    ann.sees("lobby", &["ann", "bob"]);
    ann.types("four");
    assert_eq!(bob.messages("lobby", 4)[3]["text"], "four", "nothing comes twice");
}
