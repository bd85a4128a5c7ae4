//! One of three voters with a directory. It takes orders from its input, and answers each with a line of numbers.

use std::collections::{BTreeMap, VecDeque};
use std::io::{self, Read, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use decury::{Node, Replica, ReplicaOptions, StateMachine};

use crate::hosts;
use crate::member::Outcome;

/// The time between two writes of a paced load.
const PACE: Duration = Duration::from_millis(10);

static HANGS: AtomicBool = AtomicBool::new(false);

#[derive(Default)]
struct Map(BTreeMap<String, String>);

impl StateMachine for Map {
    type Command = (String, String);
    type Output = ();

    fn apply(&mut self, (key, value): (String, String)) {
        while HANGS.load(Ordering::Relaxed) {
            thread::park();
        }
        self.0.insert(key, value);
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Map> {
        Ok(Map(serde_json::from_reader(io::BufReader::new(from))?))
    }
}

/// Returns a write of 64 bytes to one of a thousand keys.
fn write(count: u64) -> (String, String) {
    (format!("key{:05}", count % 1_000), "v".repeat(56))
}

/// Returns the writes a second, and the median time of one in microseconds.
fn burst(map: &Replica<Map>, writes: u64, window: u64) -> Outcome<String> {
    let began = Instant::now();
    let mut open = VecDeque::new();
    let mut times = hdrhistogram::Histogram::<u64>::new(3)?;
    for count in 0..writes + window {
        if count >= window
            && let Some((since, call)) = open.pop_front()
        {
            decury::Call::wait(call)?;
            times.record(Instant::elapsed(&since).as_micros() as u64)?;
        }
        if count < writes {
            open.push_back((Instant::now(), map.submit(&write(count))));
        }
    }
    Ok(format!("{} {}", writes as f64 / began.elapsed().as_secs_f64(), times.value_at_quantile(0.5)))
}

/// Writes one at a time, and never makes up for lost time. Returns the writes a second, and the longest pause in seconds.
fn paced(map: &Replica<Map>, seconds: u64) -> String {
    let began = Instant::now();
    let mut written = 0;
    let mut last = began;
    let mut longest = Duration::ZERO;
    while began.elapsed().as_secs() < seconds {
        let since = Instant::now();
        let is_written = map.submit(&write(written)).wait().is_ok();
        longest = longest.max(last.elapsed());
        if is_written {
            written += 1;
            last = Instant::now();
        }
        thread::sleep(PACE.saturating_sub(since.elapsed()));
    }
    format!("{} {}", written as f64 / began.elapsed().as_secs_f64(), longest.as_secs_f64())
}

pub(crate) fn run(me: usize, directory: &Path) -> Outcome<()> {
    let mut node = Node::builder(&format!("m{me}")).bind("0.0.0.0:7401");
    for peer in (0..3).filter(|&peer| peer != me) {
        node = node.peer(&format!("{}:7401", hosts::address(peer)));
    }
    let began = Instant::now();
    let options = ReplicaOptions::new(["m0", "m1", "m2"]).open_to_all().directory(directory);
    let map = Replica::start(&node.start()?, "bench", options, Map::default())?;
    map.peek(|_| ())?;
    let restored_after = began.elapsed();
    for line in io::stdin().lines() {
        let answer = match line?.split(' ').collect::<Vec<_>>()[..] {
            ["leader"] => {
                map.read(|_| ()).wait()?;
                map.info()?.leader.ok_or("no leader")?.as_str()[1..].to_owned()
            }
            ["restored"] => restored_after.as_secs_f64().to_string(),
            ["burst", writes, window] => burst(&map, writes.parse()?, window.parse()?)?,
            ["paced", seconds] => paced(&map, seconds.parse()?),
            ["hang"] => {
                HANGS.store(true, Ordering::Relaxed);
                String::new()
            }
            _ => Err("an unknown order")?,
        };
        println!("{answer}");
    }
    Ok(())
}
