//! Tests of a session whose searches are still under way.

use decury_model::SessionEvent;

use super::SECOND;
use super::world::{SessionWorld, TestDisk};

#[test]
fn searches_stop_no_input_and_get_their_own_answers_before_the_end() {
    let mut world = SessionWorld::with(&["ann"]);
    world.join(0, "!j lobby");
    let words = ["one", "two", "three", "four"];
    for word in words {
        world.answer(0, word);
    }
    world.pass(SECOND);
    world.nodes[0].disk = TestDisk::Stalled;
    let lines = words.map(|word| world.type_line(0, &format!("!find {word}")));
    assert!(world.nodes[0].session.wants_input());
    world.type_line(0, "!q");
    world.pass(SECOND);
    world.nodes[0].disk = TestDisk::Working;
    for (line, word) in lines.into_iter().zip(words) {
        let found =
            world.wait(0, |event| matches!(event, SessionEvent::Found { re, .. } if *re == Some(line)));
        let SessionEvent::Found { messages, .. } = found else { unreachable!() };
        assert_eq!(Vec::from_iter(messages.iter().map(|found| found.message.text.safe())), [word]);
    }
}
