//! Counts instructions, allocations and calls with callgrind. Unlike times, counts have no noise.

mod group;
mod handle;
mod profile;
mod session;

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::hint::black_box;
use std::path::Path;
use std::process::Command;

use profile::Profile;
use serde::{Deserialize, Serialize};

/// A load warms up, and then does its work within [`counted`].
type Load = fn() -> Result<Work, Box<dyn Error>>;

const LOADS: [(&str, Load); 8] = [
    ("1 KiB", || group::burst(1024, false)),
    ("1 KiB by IP multicast", || group::burst(1024, true)),
    ("64 B", || group::burst(64, false)),
    ("64 B through send and next", handle::one_by_one),
    ("64 B through a session", session::in_json_mode),
    ("lone message", group::lone),
    ("lone line through a session", || session::lone(false)),
    ("lone line through a session in idle mode", || session::lone(true)),
];
/// How much a count may exceed the recorded one.
const TOLERANCE: f64 = 1.05;

/// What has happened in a number of units.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct Work {
    units: u64,
    /// Each would be one system call.
    transmits: u64,
    datagrams: u64,
    bytes: u64,
    /// The number of signatures to give the counts for, if the load has run at two speeds. See [`handle`].
    signatures: Option<u64>,
}

impl Work {
    fn add(&mut self, transmit: &decury::Transmit) {
        self.transmits += 1;
        self.datagrams += transmit.datagrams().count() as u64;
        self.bytes += transmit.bytes.len() as u64;
    }
}

/// Callgrind finds this function by its name, and reports what happens within it.
#[inline(never)]
fn counted(work: &mut dyn FnMut() -> Result<Work, Box<dyn Error>>) -> Result<Work, Box<dyn Error>> {
    black_box(work())
}

/// The counts for one unit of each load, by their names.
type Counts = BTreeMap<String, BTreeMap<String, f64>>;

/// Prints all counts as JSON. Returns how many exceed those in the file `recorded`, which has an earlier output.
pub(crate) fn measure(recorded: Option<&Path>) -> Result<u64, Box<dyn Error>> {
    let recorded: Counts = match recorded {
        Some(path) => {
            serde_json::from_slice(&fs::read(path).map_err(|why| format!("{}: {why}", path.display()))?)?
        }
        None => Counts::new(),
    };
    let mut counts = Counts::new();
    for (number, (name, _)) in LOADS.iter().enumerate() {
        counts.insert((*name).to_owned(), count(number)?);
    }
    println!("{}", serde_json::to_string_pretty(&counts)?);
    let mut risen = 0;
    for (load, recorded) in &recorded {
        for (name, before) in recorded {
            let now =
                counts.get(load).and_then(|counts| counts.get(name)).ok_or("an unknown count is recorded")?;
            if *now > before * TOLERANCE {
                eprintln!("{load}: {name} have risen from {before} to {now}");
                risen += 1;
            }
        }
    }
    Ok(risen)
}

/// Runs one load in this process, which callgrind watches.
pub(crate) fn run_load(number: usize) -> Result<(), Box<dyn Error>> {
    let (_, load) = LOADS.get(number).ok_or("there is no such load")?;
    println!("{}", serde_json::to_string(&load()?)?);
    Ok(())
}

fn count(load: usize) -> Result<BTreeMap<String, f64>, Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let mut valgrind = Command::new("valgrind");
    valgrind.args([
        "--quiet",
        "--tool=callgrind",
        "--compress-strings=no",
        "--zero-before=*count::counted",
        "--dump-after=*count::counted",
    ]);
    valgrind.arg(format!("--callgrind-out-file={}", directory.path().join("out").display()));
    valgrind.arg(std::env::current_exe()?).args(["counted", &load.to_string()]);
    let ended = valgrind.output().map_err(|why| format!("valgrind cannot be started: {why}"))?;
    if !ended.status.success() {
        return Err(String::from_utf8_lossy(&ended.stderr).into());
    }
    let work: Work = serde_json::from_slice(&ended.stdout)?;
    let read = |name| Profile::read(&fs::read_to_string(directory.path().join(name)).unwrap_or_default());
    let mut profile = read("out.1");
    if profile.instructions == 0 {
        return Err("callgrind has counted nothing; is this program stripped?".into());
    }
    if let Some(signatures) = work.signatures {
        profile = profile
            .with_signatures(signatures, &read("out.2"))
            .ok_or("the pauses have added no signature")?;
    }
    let totals = [
        ("instructions", profile.instructions),
        ("instructions outside cryptography", profile.instructions - profile.in_cryptography),
        ("allocations", profile.allocations),
        ("calls", profile.calls),
        ("calls of pack", profile.packs),
        ("transmits", work.transmits),
        ("datagrams", work.datagrams),
        ("bytes", work.bytes),
    ];
    let for_each_unit = |total: u64| (total as f64 / work.units as f64 * 1e4).round() / 1e4;
    Ok(totals.map(|(name, total)| (name.to_owned(), for_each_unit(total))).into())
}
