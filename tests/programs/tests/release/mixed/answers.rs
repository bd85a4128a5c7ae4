//! Gives the same lines to a release and to today's program, and compares what a script would read.

use serde_json::Value;

use super::Build::{self, Current, V0_5};
use super::all_see;
use crate::harness::TestWorld;
use crate::people::ask;

const SCRIPT: &[&str] = &[
    "!u",
    "!u cid",
    "!u a.b",
    "!u (x",
    "!u c*",
    "!u /dn/",
    "!u /(/",
    "!list cid",
    "!g",
    "!lm",
    "!lm nowhere",
    "!p cid hello",
    "!p cidney hello",
    "!h @cidney",
    "!verify cid",
    "!verify cidney",
    "!verify cidney 1",
    "!verify cidney --other",
    "!trust cidney",
    "!j two words",
    "!j vote total",
    "!j vote totl",
    "!j #ops",
    "!w lobby",
    "!w nowhere",
    "!e ops",
    "!stats",
    "!nonsense",
];

/// The fields whose values are the same in every run. Texts are for people, and may change.
const STABLE: [&str; 10] = ["event", "kind", "code", "group", "order", "name", "user", "from", "to", "open"];

fn answers(build: Build) -> Vec<Value> {
    let world = TestWorld::new();
    let tracker = build.tracker(&world, &[]);
    let mut nodes = Vec::new();
    for name in ["ann", "a-b", "cidney"] {
        nodes.push(build.node(&world, name, &tracker, "causal"));
        all_see(&nodes);
    }
    SCRIPT.iter().map(|line| ask(&mut nodes[0], line)).collect()
}

/// Whether an answer has all the fields of an earlier release's, and the same stable values.
fn covers(today: &Value, released: &Value) -> bool {
    match (today, released) {
        (Value::Object(today), Value::Object(released)) => released.iter().all(|(name, old)| {
            let is_stable = STABLE.contains(&name.as_str());
            today.get(name).is_some_and(|new| if is_stable { new == old } else { covers(new, old) })
        }),
        (Value::Array(today), Value::Array(released)) => {
            today.len() == released.len() && today.iter().zip(released).all(|(new, old)| covers(new, old))
        }
        _ => true,
    }
}

#[test]
#[ignore = "needs the release's programs: scripts/release-check"]
fn a_script_of_0_5_gets_the_same_answers() {
    for ((line, released), mut today) in SCRIPT.iter().zip(answers(V0_5)).zip(answers(Current)) {
        // A notice may have gained choices.
        if let (Some(old), Some(new)) = (released["choices"].as_array(), today.get_mut("choices")) {
            new.as_array_mut().unwrap().truncate(old.len());
        }
        assert!(covers(&today, &released), "{line}\n{released}\n{today}");
    }
}
