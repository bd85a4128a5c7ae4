//! Measures sync: the bytes between two sessions in virtual time, and the speed of real nodes beside live delivery.

mod stores;
mod traffic;

use std::error::Error;
use std::time::Instant;

use serde_json::Value;

use super::process::{BenchDir, BenchTracker, Programs};
use super::talk::{MessageLatencies, TalkingNode};
use stores::TEXT_BYTES;

type Outcome<T> = Result<T, Box<dyn Error>>;

/// Measures with this many stored messages. The error says why there are no figures.
pub(crate) fn measure(programs: &Programs, messages: u64) -> Result<(), String> {
    measure_all(programs, messages).map_err(|error| error.to_string())
}

fn measure_all(programs: &Programs, messages: u64) -> Outcome<()> {
    measure_meetings(messages)?;
    measure_traffic(messages)?;
    let live = live_rate(programs, messages)?;
    println!("live delivery of a burst: {live:.0} messages a second");
    for (signed, what) in [(stores::RUN, "each run, as in a burst"), (1, "each message, as if typed")] {
        println!("\nwith a signature for {what}");
        measure_speed(programs, messages, signed, live)?;
    }
    Ok(())
}

/// Measures the time of two sessions and their stores when they meet again with nothing new.
fn measure_meetings(messages: u64) -> Outcome<()> {
    for messages in [messages / 10, messages] {
        let scratch = BenchDir::new()?;
        let create = |name| stores::create(&scratch.path().join(name), name, messages, stores::RUN, |_| true);
        let (first, later) = traffic::time_of_meetings([&create("ann")?, &create("bob")?])?;
        println!(
            "a meeting with {messages} equal messages: {first:.1?} the first time, and then {later:.1?}"
        );
    }
    Ok(())
}

fn measure_traffic(messages: u64) -> Outcome<()> {
    let scratch = BenchDir::new()?;
    let full = stores::create(&scratch.path().join("ann"), "ann", messages, 1, |_| true)?;
    for (what, lacking) in [("equal stores", 0), ("ten missing", 10)] {
        let is_stored = |index| lacking == 0 || index % (messages / lacking) != 7;
        let other = stores::create(&scratch.path().join(what), "bob", messages, 1, is_stored)?;
        let bytes = traffic::of_sync([&full, &other], lacking)?;
        println!("{what}: {:.1} KiB in both directions together", bytes as f64 / 1024.0);
    }
    Ok(())
}

/// Lets an empty node fetch all messages.
fn measure_speed(programs: &Programs, messages: u64, signed: u64, live: f64) -> Outcome<()> {
    let scratch = BenchDir::new()?;
    for (name, stored) in [("ann", messages), ("bob", 0)] {
        stores::create(&scratch.path().join(name), name, stored, signed, |_| true)?;
    }
    let tracker = BenchTracker::start(programs)?;
    let mut ann = TalkingNode::start(programs, &tracker, "ann", &scratch)?;
    ann.wait(|event| event["event"] == "joined")?;
    let bob = TalkingNode::start(programs, &tracker, "bob", &scratch)?;
    let (began, mut count, mut typed) = (Instant::now(), 0, MessageLatencies::default());
    bob.wait(has_two_members)?;
    typed.talk(&mut ann, &bob, |event| {
        count += u64::from(event["from"] == stores::AUTHOR);
        count == messages
    })?;
    let seconds = began.elapsed().as_secs_f64();
    let rate = messages as f64 / seconds;
    println!("sync: {seconds:.1} s, {rate:.0} messages a second, {:.2} times live delivery", rate / live);
    let [source, asker] = [&ann, &bob].map(|node| node.process.peak_kib() / 1024);
    println!("memory at most: {source} MiB at the source, {asker} MiB at the asker");
    typed.print("typed meanwhile, in us (p50, p99, max):");
    Ok(())
}

fn has_two_members(event: &Value) -> bool {
    event["members"].as_array().is_some_and(|members| members.len() == 2)
}

/// Returns the messages a second that one node delivers to another.
fn live_rate(programs: &Programs, messages: u64) -> Outcome<f64> {
    let (tracker, scratch) = (BenchTracker::start(programs)?, BenchDir::new()?);
    let start = |name| TalkingNode::start(programs, &tracker, name, &scratch);
    let (mut ann, bob) = (start("ann")?, start("bob")?);
    ann.wait(has_two_members)?;
    ann.ignore_events();
    let lines = vec!["x".repeat(TEXT_BYTES); usize::try_from(messages)?].join("\n");
    let began = Instant::now();
    let writer = std::thread::spawn(move || ann.types(&lines).map(|()| ann));
    for _ in 0..messages {
        bob.wait(|event| event["event"] == "message")?;
    }
    let rate = messages as f64 / began.elapsed().as_secs_f64();
    writer.join().map_err(|_| "the writer has failed")??;
    Ok(rate)
}
