//! Counts instructions, allocations and calls with callgrind. Unlike times, counts have no noise.

mod group;
mod profile;

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::Path;
use std::process::Command;

use group::{Load, Work};
use profile::Profile;

const LOADS: [(&str, Load); 3] =
    [("1 KiB", Load::Burst(1024)), ("64 B", Load::Burst(64)), ("lone message", Load::Lone)];
/// How much a count may exceed the recorded one.
const TOLERANCE: f64 = 1.05;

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
    println!("{}", serde_json::to_string(&group::run(*load)?)?);
    Ok(())
}

fn count(load: usize) -> Result<BTreeMap<String, f64>, Box<dyn Error>> {
    let directory = tempfile::tempdir()?;
    let mut valgrind = Command::new("valgrind");
    valgrind.args([
        "--quiet",
        "--tool=callgrind",
        "--compress-strings=no",
        "--zero-before=*group::counted",
        "--dump-after=*group::counted",
    ]);
    valgrind.arg(format!("--callgrind-out-file={}", directory.path().join("out").display()));
    valgrind.arg(std::env::current_exe()?).args(["counted", &load.to_string()]);
    let ended = valgrind.output().map_err(|why| format!("valgrind cannot be started: {why}"))?;
    if !ended.status.success() {
        return Err(String::from_utf8_lossy(&ended.stderr).into());
    }
    let work: Work = serde_json::from_slice(&ended.stdout)?;
    let profile = Profile::read(&fs::read_to_string(directory.path().join("out.1")).unwrap_or_default());
    if profile.instructions == 0 {
        return Err("callgrind has counted nothing; is this program stripped?".into());
    }
    let totals = [
        ("instructions", profile.instructions),
        ("instructions outside cryptography", profile.instructions - profile.in_cryptography),
        ("allocations", profile.allocations),
        ("calls", profile.calls),
        ("transmits", work.transmits),
        ("datagrams", work.datagrams),
        ("bytes", work.bytes),
    ];
    let for_each_unit = |total: u64| (total as f64 / work.units as f64 * 1e4).round() / 1e4;
    Ok(totals.map(|(name, total)| (name.to_owned(), for_each_unit(total))).into())
}
