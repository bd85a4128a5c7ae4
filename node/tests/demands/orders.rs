//! The four orders differ with real programs. `scripts/orders` is the same experiment for a class.

use std::thread;

use crate::harness::TestWorld;

const QUESTIONS: usize = 8;

#[derive(Debug, PartialEq)]
struct Outcome {
    has_answer_first: bool,
    is_one_sequence: bool,
}

/// Ann asks, Bob answers, and Cid writes at the same time. Cid gets Ann's datagrams late, and everyone loses some.
fn talk(order: &str) -> Outcome {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let join = format!("lobby:{order}");
    // With this suspicion time, the members neither avoid a slow link nor exclude anyone.
    let arguments = ["--tracker", &tracker.address, "--join", &join, "--suspect-after", "30s"];
    let names = ["ann", "bob", "cid"];
    let mut nodes = names.map(|name| world.node(name, &arguments));
    for node in &nodes {
        node.sees("lobby", &names);
    }
    for node in &mut nodes {
        node.types("!fault loss=0.05");
    }
    let [ann, bob, cid] = &mut nodes;
    let line = cid.types("!fault from=ann,delay=300ms");
    assert_ne!(cid.answer(line)["event"], "error");

    for number in 0..QUESTIONS {
        ann.types(&format!("question {number}"));
        cid.types(&format!("remark {number}"));
        bob.hears("lobby", "ann", &format!("question {number}"));
        bob.types(&format!("answer {number}"));
    }

    let sequences = nodes.each_ref().map(|node| node.texts("lobby", 3 * QUESTIONS));
    let has_answer_first = |sequence: &Vec<String>| {
        let place = |text: String| sequence.iter().position(|it| *it == text).unwrap();
        (0..QUESTIONS).any(|number| place(format!("answer {number}")) < place(format!("question {number}")))
    };
    Outcome {
        has_answer_first: sequences.iter().any(has_answer_first),
        is_one_sequence: sequences.iter().all(|sequence| *sequence == sequences[0]),
    }
}

#[test]
fn the_orders_differ_over_a_slow_link_although_datagrams_are_lost() {
    let talks = ["fifo", "causal", "total", "safe"].map(|order| thread::spawn(move || talk(order)));
    let [fifo, causal, total, safe] = talks.map(|talk| talk.join().unwrap());
    assert_eq!(fifo, Outcome { has_answer_first: true, is_one_sequence: false });
    assert_eq!(causal, Outcome { has_answer_first: false, is_one_sequence: false });
    assert_eq!(total, Outcome { has_answer_first: false, is_one_sequence: true });
    assert_eq!(safe, total);
}
