//! Measures how long a tracker takes to start on an etcd cluster with many waiting letters.

use std::io;
use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use decury_tracker::ask::status;

use super::options::StartBench;
use super::process::{BenchDir, BenchProcess, BenchTracker, Programs};
use super::waiting_letters;

/// A cluster of one member with waiting letters, and the starts on it so far.
struct FilledCluster {
    member: BenchProcess,
    url: String,
    letters: u64,
    /// Times from a tracker's launch until it listens.
    elapsed: Vec<Duration>,
    /// Processor times of the tracker and the member together, for the same span.
    cpu: Vec<Duration>,
}

/// Prints the medians for each number of letters. The error says why there are no figures.
pub(crate) fn measure(programs: &Programs, options: &StartBench) -> Result<(), String> {
    let scratch = BenchDir::new()?;
    let clusters = options
        .letters
        .iter()
        .enumerate()
        .map(|(at, &letters)| FilledCluster::new(&scratch.path().join(at.to_string()), letters));
    let mut clusters: Vec<_> = clusters.collect::<io::Result<_>>().map_err(|error| error.to_string())?;
    // The clusters take turns, so that other work on the machine slows them alike.
    for _ in 0..options.rounds {
        clusters
            .iter_mut()
            .try_for_each(|cluster| cluster.start(programs))
            .map_err(|error| error.to_string())?;
    }
    println!("   letters  start s  ratio    cpu s  ratio");
    let mut first = None;
    for FilledCluster { letters, elapsed, cpu, .. } in &mut clusters {
        let (elapsed, cpu) = (median(elapsed), median(cpu));
        let (first_elapsed, first_cpu) = *first.get_or_insert((elapsed, cpu));
        println!(
            "{letters:10} {elapsed:8.2} {:6.1} {cpu:8.2} {:6.1}",
            elapsed / first_elapsed,
            cpu / first_cpu
        );
    }
    Ok(())
}

fn median(times: &mut [Duration]) -> f64 {
    times.sort();
    times[times.len() / 2].as_secs_f64()
}

impl FilledCluster {
    fn new(data: &Path, letters: u64) -> io::Result<FilledCluster> {
        let (member, url) = member(data)?;
        waiting_letters::store(&url, letters)?;
        Ok(FilledCluster { member, url, letters, elapsed: Vec::new(), cpu: Vec::new() })
    }

    /// Measures one start, and checks that the tracker has found all letters.
    fn start(&mut self, programs: &Programs) -> io::Result<()> {
        let (began, used) = (Instant::now(), self.member.cpu());
        let tracker = BenchTracker::start_with(programs, &["--etcd", &self.url]).map_err(io::Error::other)?;
        self.elapsed.push(began.elapsed());
        self.cpu.push(self.member.cpu().saturating_sub(used) + tracker.process.cpu());
        let address = tracker.address.parse().map_err(io::Error::other)?;
        match status(&[address], None).map_err(io::Error::other)?.waiting_messages {
            found if found == self.letters => Ok(()),
            found => {
                Err(io::Error::other(format!("the tracker has found {found} of {} letters", self.letters)))
            }
        }
    }
}

/// Starts etcd on free ports. Also returns its URL for clients.
fn member(data: &Path) -> io::Result<(BenchProcess, String)> {
    let ports = [TcpListener::bind("127.0.0.1:0")?, TcpListener::bind("127.0.0.1:0")?];
    let [clients, peers] = ports.map(|port| port.local_addr().map(|address| format!("http://{address}")));
    let (clients, peers) = (clients?, peers?);
    let mut command = Command::new("etcd");
    command.arg("--data-dir").arg(data).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    command.args(["--listen-client-urls", &clients, "--advertise-client-urls", &clients]);
    command.args(["--listen-peer-urls", &peers, "--initial-advertise-peer-urls", &peers]);
    command.args(["--initial-cluster", &format!("default={peers}")]);
    let (process, ..) = BenchProcess::start(&mut command).map_err(io::Error::other)?;
    Ok((process, clients))
}
