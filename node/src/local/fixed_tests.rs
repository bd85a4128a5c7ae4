//! The fixed bytes of the local socket's frames. Paths have another encoding on Windows.

use std::fmt::Debug;

use decury_test_support::FixedBytes;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::frames::{self, Call, Input, Reply, Task};

fn check<T: Debug + Serialize + DeserializeOwned>(fixed: &mut FixedBytes, name: &str) {
    let decode = |text: &str| frames::read::<T>(&mut format!("{text}\n").as_bytes()).ok();
    fixed.text(name, decode, |frame| {
        let mut line = Vec::new();
        frames::write(&mut line, frame).unwrap();
        String::from_utf8(line).unwrap().strip_suffix('\n').unwrap().to_owned()
    });
}

#[test]
fn frames_have_their_fixed_bytes() {
    let mut fixed = FixedBytes::open("local-socket");
    check::<Call>(&mut fixed, "Call");
    check::<Task>(&mut fixed, "Task");
    check::<Input>(&mut fixed, "Input");
    check::<Reply>(&mut fixed, "Reply");
    fixed.finish();
}
