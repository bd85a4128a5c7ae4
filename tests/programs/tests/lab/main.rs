//! Tests of the programs on several hosts: in network namespaces, connected by a switch that can cut and impair links
//! (`scripts/lab`), and around a cluster of etcd.
//!
//! Not every machine can run them, so each test names its needs.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

#[path = "../e2e/harness.rs"]
#[allow(dead_code, reason = "these tests need less of it than those on one host")]
mod harness;
#[path = "../e2e/process.rs"]
#[allow(dead_code, reason = "these tests need less of it than those on one host")]
mod process;

mod address_change;
#[path = "../release/builds.rs"]
#[allow(dead_code, reason = "these tests need less of it than those on one host")]
mod builds;
mod capture;
#[path = "../cluster/mod.rs"]
mod cluster;
mod first_minute;
mod hosts;
mod interfaces;
mod ip_multicast;
mod library;
mod library_node;
mod manual;
mod needs;
mod networks;
mod partition;
mod sockets;
mod without_tracker;

use libtest_mimic::Arguments;
use needs::{Need, Needs};

fn main() {
    library_node::run_if_asked();
    library::run_if_asked();
    sockets::run_if_asked();

    let [lan, ip, nft] = [Need::Lab("lan"), Need::Program("ip"), Need::Program("nft")];
    let mut needs = Needs::default();
    // The longest tests start first.
    let mut trials = cluster::trials(&mut needs);
    trials.extend(needs.trials("library", &[lan], library::ALL));
    trials.extend(needs.trials("address_change", &[lan, ip], address_change::ALL));
    trials.extend(needs.trials("first_minute", &[lan, ip, nft], first_minute::ALL));
    trials.extend(needs.trials("manual", &[lan], manual::ALL));
    trials.extend(needs.trials("partition", &[lan, ip], partition::ALL));
    trials.extend(needs.trials("without_tracker", &[lan, ip], without_tracker::ALL));
    for (network, tests) in networks::ALL {
        trials.extend(needs.trials("networks", &[Need::Lab(network), ip], tests));
    }
    for (network, tests) in interfaces::ALL {
        trials.extend(needs.trials("interfaces", &[Need::Lab(network), ip, nft], tests));
    }
    for (network, tests) in ip_multicast::ALL {
        trials.extend(needs.trials("ip_multicast", &[Need::Lab(network), ip, nft], tests));
    }
    trials.extend(needs.trials("ip_multicast", &[lan, Need::Release], ip_multicast::WITH_RELEASE));
    trials.extend(needs.trials("hosts", &[lan], hosts::ALL));
    trials.extend(needs.trials("capture", &[lan], capture::ALL));
    trials.extend(needs.trials("sockets", &[lan, ip], sockets::AT_A_HOST));
    trials.extend(needs.trials("sockets", &[Need::Ipv6], sockets::WITH_IPV6));

    let mut arguments = Arguments::from_args();
    // Unlike the standard harness, this one does not read the variable.
    arguments.test_threads =
        arguments.test_threads.or_else(|| std::env::var("RUST_TEST_THREADS").ok()?.parse().ok());
    libtest_mimic::run(&arguments, trials).exit();
}
