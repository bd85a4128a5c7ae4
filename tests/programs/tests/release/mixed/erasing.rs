//! Deleted conversations, between a user's computers of the release and of today.

use serde_json::Value;

use super::household::Household;
use super::{BOTH_WAYS, quit};
use crate::harness::RunningNode;
use crate::people::ask;
use crate::release::hearing::gets;

fn texts(node: &mut RunningNode, chat: &str) -> Vec<Value> {
    let history = ask(node, &format!("!h {chat}"));
    history["messages"].as_array().unwrap().iter().map(|message| message["text"].clone()).collect()
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_deletion_reaches_a_computer_of_the_other_build_and_spares_later_messages() {
    for (at_desk, on_laptop) in BOTH_WAYS {
        let household = Household::new(at_desk);
        let [mut desk, mut bob, _cid] = household.camp([at_desk, on_laptop, at_desk]);
        bob.types("!p ann an old letter");
        gets(&desk, "an old letter");
        let laptop = household.add_computer(&mut desk, on_laptop, "laptop");
        gets(&laptop, "hello");
        gets(&laptop, "an old letter");

        assert_eq!(ask(&mut desk, "!erase camp")["kind"], "erased");
        assert_eq!(laptop.notice("erased")["group"], "camp");
        quit(laptop);
        assert_eq!(ask(&mut desk, "!erase @bob")["kind"], "erased");
        bob.types("a new line");
        bob.types("!p ann a new letter");
        gets(&desk, "a new line");
        gets(&desk, "a new letter");

        let mut laptop = household.start(on_laptop, "laptop", "ann");
        assert_eq!(laptop.notice("erased")["user"], "bob");
        gets(&laptop, "a new line");
        gets(&laptop, "a new letter");
        for node in [&mut desk, &mut laptop] {
            assert_eq!(texts(node, "#camp"), ["a new line"]);
            assert_eq!(texts(node, "@bob"), ["a new letter"]);
        }
        assert_eq!(texts(&mut bob, "@ann"), ["an old letter", "a new letter"]);
    }
}
