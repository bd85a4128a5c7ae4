//! Measures a file between two real nodes, and what it does to the messages that they exchange meanwhile.

use std::fs::File;
use std::io::{self, Read};
use std::time::Instant;

use decury::base::rng::Rng;
use serde_json::Value;

use super::options::FileBench;
use super::process::{BenchDir, BenchTracker, Programs};
use super::talk::{MessageLatencies, TalkingNode};

/// Measures one transfer. The error says why there are no figures.
pub(crate) fn measure(programs: &Programs, options: &FileBench) -> Result<(), String> {
    let (tracker, scratch) = (BenchTracker::start(programs)?, BenchDir::new()?);
    let path = scratch.path().join("file");
    let written = File::create(&path)
        .and_then(|mut file| io::copy(&mut RandomContent(Rng::from_seed(1)).take(options.bytes), &mut file));
    written.map_err(|error| format!("{} cannot be written: {error}", path.display()))?;

    let start = |name| TalkingNode::start(programs, &tracker, name, &scratch);
    let (mut ann, mut bob) = (start("ann")?, start("bob")?);
    let before = MessageLatencies::undisturbed(&mut ann, &bob)?;

    ann.types(&format!("!send lobby {}", path.display()))?;
    bob.wait(|event| event["state"] == "offered")?;
    let began = Instant::now();
    bob.types(&format!("!accept 1 {}", scratch.path().join("copy").display()))?;
    let mut during = MessageLatencies::default();
    let is_over = |event: &Value| ["complete", "failed"].iter().any(|state| event["state"] == *state);
    let end = during.talk(&mut ann, &bob, is_over)?;
    if end["state"] != "complete" {
        return Err(format!("the file does not arrive: {}", end["why"]));
    }
    let seconds = began.elapsed().as_secs_f64();

    println!("{:.1} MB in {seconds:.1} s: {:.1} MB/s", mb(options.bytes), mb(options.bytes) / seconds);
    for (name, node) in [("sender", &ann), ("receiver", &bob)] {
        let (cpu, peak) = (node.process.cpu().as_secs_f64(), node.process.peak_kib() / 1024);
        println!("{name}: {cpu:.1} s of processor time, {peak} MiB of memory at most");
    }
    during.compare(before);
    Ok(())
}

fn mb(bytes: u64) -> f64 {
    bytes as f64 / 1e6
}

/// Random bytes, since a disk may compress others.
struct RandomContent(Rng);

impl Read for RandomContent {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        buffer
            .chunks_mut(8)
            .for_each(|part| part.copy_from_slice(&self.0.bits().to_le_bytes()[..part.len()]));
        Ok(buffer.len())
    }
}
