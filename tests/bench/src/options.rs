//! The command line: every combination of the listed values is one run.

use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Parser, Subcommand, ValueEnum};
use decury::base::duration::parse_duration;
use decury::base::limits::{MEMBERS_MAX, MESSAGE_MAX};
use decury::order::Order;
use serde::{Deserialize, Serialize};

/// Smallest size of a message, with room for its number and its time.
const SIZE_MIN: u64 = 16;

/// Measures groups of real nodes over real sockets on this machine, and checks what they deliver.
#[derive(Debug, Parser)]
#[command(name = "bench", args_conflicts_with_subcommands = true)]
pub(crate) struct BenchArgs {
    #[command(subcommand)]
    pub(crate) measure: Option<Measure>,
    /// Number of members in a group, 2 to 10
    #[arg(long, value_delimiter = ',', default_value = "3",
        value_parser = clap::value_parser!(u64).range(2..=MEMBERS_MAX as u64))]
    members: Vec<u64>,
    /// The group's order
    #[arg(long, value_delimiter = ',', default_value = "fifo,causal,total,safe")]
    order: Vec<BenchOrder>,
    /// Bytes per message
    #[arg(long, value_delimiter = ',', default_value = "64",
        value_parser = clap::value_parser!(u64).range(SIZE_MIN..=MESSAGE_MAX as u64))]
    size: Vec<u64>,
    /// The senders: one member, or all
    #[arg(long, value_delimiter = ',', default_value = "all")]
    senders: Vec<Senders>,
    /// burst: as fast as the group accepts messages; paced: at a fixed rate, with the latency measured
    #[arg(long, value_delimiter = ',', default_value = "burst,paced")]
    mode: Vec<Mode>,
    /// How long messages are sent, in seconds
    #[arg(long, default_value_t = 4, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// Messages per second of each sender, in paced mode
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1_000_000))]
    pace: u64,
    /// The kinds of members
    #[arg(long, value_delimiter = ',', default_value = "json")]
    via: Vec<Via>,
    /// With --via lib, replica or nats: the number of messages that each sender has under way
    #[arg(long, value_parser = clap::value_parser!(u64).range(1..=10_000))]
    window: Option<u64>,
    /// In namespaces: send each datagram alone, and drop this percentage of them
    #[arg(long, value_name = "PERCENT")]
    loss: Option<f64>,
    /// In namespaces: the rate of each host's link and of a server's, in kbit/s
    #[arg(long, value_name = "KBIT")]
    rate: Option<f64>,
    /// With the library: use IP multicast
    #[arg(long)]
    multicast: bool,
    /// With --via json or decury: the directory of the programs [default: that of this program]
    #[arg(long, value_name = "DIR")]
    pub(crate) programs: Option<PathBuf>,
    /// The program of --via other. It gets its number, the members, the size, the pace and the seconds
    #[arg(long, value_name = "PROGRAM", required_if_eq("via", "other"))]
    pub(crate) other: Option<String>,
    /// Also write the figures to this file, one JSON object per run
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
}

/// Measurements of other things than messages.
#[derive(Clone, Debug, Subcommand)]
pub(crate) enum Measure {
    /// Print the median round trip of a lone request of 64 bytes, in microseconds.
    Requests {
        /// Measure two clients of the NATS server at this address instead.
        #[arg(long, value_name = "ADDRESS")]
        nats: Option<String>,
    },
    /// How long a group takes to agree on a new view after a leave, a join, a crash or a cut that heals
    Membership(ViewChangeBench),
    /// The cost of one tracker with many nodes, and the speed of its answers and changes
    Tracker(TrackerBench),
    /// The speed of a file between two nodes, and the latency of messages meanwhile
    File(FileBench),
    /// What `decury` sends in silence, and how its lines arrive on thin links
    Wire(WireBench),
    /// Instructions, allocations and calls for a delivery and for a lone message among ten; needs valgrind
    Count {
        /// Fail if a count is more than 5 % above that in this file, which has an earlier output
        #[arg(long, value_name = "FILE")]
        check: Option<PathBuf>,
    },
    /// One load of those
    #[command(hide = true)]
    Counted { load: usize },
    /// The bytes with which two stores compare themselves, and the speed of sync beside that of live delivery
    Sync {
        /// Number of stored messages; each run of their author has written twenty
        #[arg(long, default_value_t = 100_000, value_parser = clap::value_parser!(u64).range(1_000..))]
        messages: u64,
    },
    /// Three replicas with directories
    #[command(subcommand)]
    Durable(DurableMeasure),
    /// One of those replicas
    #[command(hide = true)]
    Voter { me: usize, directory: PathBuf },
    /// One member of a run, which is given as JSON
    #[command(hide = true)]
    Member { me: usize, run: String },
}

#[derive(Clone, Copy, Debug, Subcommand)]
pub(crate) enum DurableMeasure {
    /// Writes of 64 bytes a second, and the median time of one
    Writes {
        /// Writes in all
        #[arg(long, default_value_t = 500_000)]
        count: u64,
        /// Writes under way
        #[arg(long, default_value_t = 256, value_parser = clap::value_parser!(u64).range(1..))]
        window: u64,
        /// Write at a follower, and not at the leader
        #[arg(long)]
        follower: bool,
    },
    /// A paced load beside a member that hangs, stutters, keeps crashing or loses most datagrams
    Sick,
    /// Disk, memory and the time of a restart after a million commands and after ten million
    Age,
}

/// The options for measuring `decury` on the wire.
#[derive(Clone, Debug, Args)]
pub(crate) struct WireBench {
    /// Number of members in the group, 2 to 10
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(2..=MEMBERS_MAX as u64))]
    pub(crate) members: u64,
    /// The rate of each host's link, in kbit/s
    #[arg(long, value_name = "KBIT")]
    pub(crate) rate: Option<f64>,
    /// Number of lines, one every two seconds; with 0, the group is silent for 45 s
    #[arg(long, default_value_t = 0)]
    pub(crate) lines: u32,
    /// The pause between the first full view and the measurement
    #[arg(long, default_value = "10s", value_parser = parse_duration)]
    pub(crate) pause: Duration,
    /// Further arguments for each `decury`
    #[arg(last = true)]
    pub(crate) arguments: Vec<String>,
}

/// The options for measuring a file.
#[derive(Clone, Debug, Args)]
pub(crate) struct FileBench {
    /// Size of the file
    #[arg(long, default_value_t = 1 << 30, value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) bytes: u64,
}

/// The options for measuring a tracker.
#[derive(Clone, Debug, Args)]
pub(crate) struct TrackerBench {
    /// Number of nodes that are signed in
    #[arg(long, default_value_t = 10_000, value_parser = clap::value_parser!(u64).range(1..=25_000))]
    pub(crate) nodes: u64,
    /// Address of an etcd cluster in place of the tracker's own file
    #[arg(long, value_name = "URL")]
    pub(crate) etcd: Option<String>,
    /// How long to measure the tracker at rest, in seconds
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=600))]
    pub(crate) seconds: u64,
    /// Also write the figures to this file, as a JSON object
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
}

/// The options for measuring view changes.
#[derive(Clone, Debug, Args)]
pub(crate) struct ViewChangeBench {
    /// Number of members in the group, 3 to 10
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(3..=MEMBERS_MAX as u64))]
    pub(crate) members: u64,
    /// Number of measurements of each kind of change
    #[arg(long, default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=1000))]
    pub(crate) rounds: u64,
    /// The nodes' suspicion time
    #[arg(long, default_value = "2s", value_parser = parse_duration)]
    pub(crate) suspect_after: Duration,
    /// How long a member is cut off before the network heals, besides the suspicion time
    #[arg(long, default_value = "5s", value_parser = parse_duration)]
    pub(crate) apart: Duration,
    /// Also write the figures to this file, one JSON object per kind of change
    #[arg(long, value_name = "FILE")]
    pub(crate) json: Option<PathBuf>,
}

/// The order in which a group delivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum BenchOrder {
    Fifo,
    Causal,
    Total,
    Safe,
}

/// The members that send; all of them receive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Senders {
    One,
    All,
}

/// The rate at which members send.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Mode {
    Burst,
    Paced,
}

/// The kind of members.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Via {
    /// The program `node`, in json mode over loopback
    Json,
    /// The program `decury`, likewise
    Decury,
    /// `mosquitto_pub` and `mosquitto_sub` over loopback, whatever the order. All below have a network namespace each
    Mosquitto,
    /// The library's `Node::send` and `Node::next_event`
    Lib,
    /// The library's `Group::send` and `Group::next`
    Group,
    /// The library's `Group::send_all` and `Group::next_batch`
    Batches,
    /// The commands of a `Replica`, whatever the order
    Replica,
    /// Clients of one `nats-server`, whatever the order
    Nats,
    /// The same with TLS
    NatsTls,
    /// The program of --other
    Other,
}

/// One combination of the options.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct BenchRun {
    pub(crate) via: Via,
    pub(crate) window: Option<u64>,
    pub(crate) loss: Option<f64>,
    pub(crate) rate: Option<f64>,
    pub(crate) multicast: bool,
    pub(crate) members: usize,
    pub(crate) order: BenchOrder,
    pub(crate) size: usize,
    pub(crate) senders: Senders,
    pub(crate) mode: Mode,
    pub(crate) seconds: u64,
    /// Messages per second of each sender, in paced mode.
    pub(crate) pace: u64,
}

impl BenchArgs {
    /// Returns every combination, in the order of the table's columns.
    pub(crate) fn runs(&self) -> Vec<BenchRun> {
        let mut runs = Vec::new();
        for &members in &self.members {
            for &order in &self.order {
                for &size in &self.size {
                    for &senders in &self.senders {
                        for &mode in &self.mode {
                            let (members, size) = (members as usize, size as usize);
                            let (seconds, pace) = (self.seconds, self.pace);
                            let (window, loss) = (self.window, self.loss);
                            let run = |&via| BenchRun {
                                via,
                                window,
                                loss,
                                rate: self.rate,
                                multicast: self.multicast,
                                members,
                                order,
                                size,
                                senders,
                                mode,
                                seconds,
                                pace,
                            };
                            runs.extend(self.via.iter().map(run));
                        }
                    }
                }
            }
        }
        runs
    }
}

impl BenchRun {
    /// Number of members that send. These are the first ones.
    pub(crate) fn senders(&self) -> usize {
        match self.senders {
            Senders::One => 1,
            Senders::All => self.members,
        }
    }

    /// How long messages are sent.
    pub(crate) fn duration(&self) -> Duration {
        Duration::from_secs(self.seconds)
    }
}

impl BenchOrder {
    /// Whether all members deliver one sequence.
    pub(crate) fn is_one_sequence(self) -> bool {
        matches!(self, BenchOrder::Total | BenchOrder::Safe)
    }

    /// Returns the library's value for this order.
    pub(crate) fn kind(self) -> Order {
        match self {
            BenchOrder::Fifo => Order::Fifo,
            BenchOrder::Causal => Order::Causal,
            BenchOrder::Total => Order::Total,
            BenchOrder::Safe => Order::Safe,
        }
    }
}

impl Via {
    /// Whether the members are programs that read and print lines.
    pub(crate) fn has_pipes(self) -> bool {
        matches!(self, Via::Json | Via::Decury | Via::Mosquitto)
    }
}

impl fmt::Display for Via {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{self:?}").to_lowercase())
    }
}

impl fmt::Display for BenchOrder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.kind().as_str())
    }
}

impl fmt::Display for Senders {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Senders::One => "one",
            Senders::All => "all",
        })
    }
}

impl fmt::Display for Mode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Mode::Burst => "burst",
            Mode::Paced => "paced",
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_combination_is_one_run() {
        let line = "bench --members 3,10 --order fifo,total --size 64,1024 --senders one,all --mode paced";
        let runs = BenchArgs::try_parse_from(line.split(' ')).unwrap().runs();
        assert_eq!(runs.len(), 16);
        assert!(runs.iter().enumerate().all(|(at, run)| !runs[..at].contains(run)));
        assert_eq!((runs[0].senders(), runs[15].senders()), (1, 10));
    }

    #[test]
    fn invalid_values_are_refused() {
        for wrong in ["--members 1", "--members 11", "--size 8", "--size 65537", "--order sorted", "--pace 0"]
        {
            let line = format!("bench {wrong}");
            assert!(BenchArgs::try_parse_from(line.split(' ')).is_err(), "{wrong}");
        }
    }
}
