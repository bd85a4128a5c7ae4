//! Measures `decury` with its defaults, each member on a host of its own: the cost of silence, and lines on thin links.

use std::thread;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::hosts::{self, Host, Link, Sent};
use super::member::wall_clock;
use super::options::WireBench;
use super::process::{BenchDir, Programs};

const SILENCE: Duration = Duration::from_secs(45);
const LINE_EVERY: Duration = Duration::from_secs(2);
/// Longest wait for the group to form, and for the last line.
const FORM_WITHIN: Duration = Duration::from_secs(180);
const ARRIVE_WITHIN: Duration = Duration::from_secs(60);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// The members, and what they have reported.
struct Crew {
    hosts: Vec<Host>,
    /// The size of each member's view.
    sizes: Vec<usize>,
    views: usize,
    /// The time from typing a line until another member has it.
    latencies: Vec<Duration>,
}

impl Crew {
    /// Reads the members' events until `is_done`, or for this time. Returns whether it was done.
    fn listen(&mut self, time: Duration, is_done: impl Fn(&Crew) -> bool) -> bool {
        let end = Instant::now() + time;
        while !is_done(self) && Instant::now() < end {
            thread::sleep(LOOK_EVERY);
            for (member, host) in self.hosts.iter().enumerate() {
                for event in host.lines().filter_map(|line| serde_json::from_str::<Value>(&line).ok()) {
                    if event["event"] == "joined" || event["event"] == "view" {
                        self.sizes[member] = event["members"].as_array().map_or(0, Vec::len);
                        self.views += 1;
                    } else if event["event"] == "message" && event["from"] != format!("m{member}") {
                        self.latencies.extend(latency(&event));
                    }
                }
            }
        }
        is_done(self)
    }
}

/// Returns the latency of a line, which ends with the time at which it was typed.
fn latency(event: &Value) -> Option<Duration> {
    let typed: u64 = event["text"].as_str()?.rsplit(' ').next()?.parse().ok()?;
    Some(Duration::from_micros(event["at"].as_u64()?.saturating_sub(typed)))
}

pub(crate) fn measure(programs: &Programs, options: &WireBench) -> Result<(), String> {
    hosts::enter()?;
    let (members, data) = (options.members as usize, BenchDir::new()?);
    let start = |member: usize| {
        let (home, program) = (data.path().display(), programs.directory.join("decury"));
        let words = format!(
            "env\nHOME={home}\n{}\n--data\n{home}/m{member}\n--name=m{member}\n--ui=json\n--join=bench",
            program.display()
        );
        let words: Vec<String> = words.lines().map(str::to_owned).chain(options.arguments.clone()).collect();
        Host::start(member, &words, Link { loss: Some(0.0), rate: options.rate })
    };
    let (began, hosts) = (Instant::now(), (0..members).map(start).collect::<Result<_, _>>()?);
    let mut crew = Crew { hosts, sizes: vec![0; members], views: 0, latencies: Vec::new() };
    if !crew.listen(FORM_WITHIN, |crew| crew.sizes.iter().all(|&size| size == members)) {
        return Err(format!(
            "the group has not formed in {FORM_WITHIN:?}: the views have {:?} members",
            crew.sizes
        ));
    }
    println!("{members} members have one view after {:.1} s", began.elapsed().as_secs_f64());
    crew.listen(options.pause, |_| false);

    let (before, views, began) = (hosts::sent_by(&crew.hosts, Sent::default()), crew.views, Instant::now());
    for line in 0..options.lines as usize {
        crew.hosts[line % members]
            .say(&format!("Is everyone back on board? {}", wall_clock().as_micros()))?;
        crew.listen(LINE_EVERY, |_| false);
    }
    let expected = options.lines as usize * (members - 1);
    match options.lines {
        0 => crew.listen(SILENCE, |_| false),
        _ => crew.listen(ARRIVE_WITHIN, |crew| crew.latencies.len() >= expected),
    };
    let (sent, share) = (hosts::sent_by(&crew.hosts, before), began.elapsed().as_secs_f64() * members as f64);
    println!(
        "each sends {:.0} bytes and {:.2} packets a second",
        sent.bytes as f64 / share,
        sent.packets as f64 / share
    );
    println!("views since then: {}", crew.views - views);
    crew.latencies.sort();
    if let Some((median, longest)) = crew.latencies.get(crew.latencies.len() / 2).zip(crew.latencies.last()) {
        println!("lines take {median:.2?} in the median, and {longest:.2?} at most");
    }
    match crew.latencies.len() {
        arrived if arrived == expected => Ok(()),
        arrived => Err(format!("{arrived} of {expected} deliveries have happened")),
    }
}
