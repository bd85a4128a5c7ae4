//! Tests of the programs on separate hosts: network namespaces, connected by a switch that can cut and impair links
//! (`scripts/lab`).
//!
//! If a machine does not permit that, one line says why, and these tests are reported as ignored.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

#[path = "../e2e/harness.rs"]
#[allow(dead_code, reason = "these tests need less of it than those on one host")]
mod harness;
#[path = "../e2e/process.rs"]
#[allow(dead_code, reason = "these tests need less of it than those on one host")]
mod process;

mod address_change;
mod capture;
mod first_minute;
mod hosts;
mod interfaces;
mod library;
mod library_node;
mod networks;
mod partition;
mod without_tracker;

use libtest_mimic::{Arguments, Trial};

fn main() {
    library_node::run_if_asked();
    library::run_if_asked();
    let one_network = trials(
        "lan",
        &[
            address_change::ALL,
            capture::ALL,
            first_minute::ALL,
            library::ALL,
            partition::ALL,
            without_tracker::ALL,
        ]
        .concat(),
    );
    let networks =
        networks::ALL.iter().chain(interfaces::ALL).flat_map(|(network, tests)| trials(network, tests));
    libtest_mimic::run(&Arguments::from_args(), one_network.into_iter().chain(networks).collect()).exit();
}

/// Returns these tests, ignored if this machine does not permit a lab with such hosts.
fn trials(network: &str, tests: &[(&str, fn())]) -> Vec<Trial> {
    let refused = hosts::refused(network);
    if let Some(why) = &refused {
        eprintln!("skipped: {why}");
    }
    let trial = |&(name, test): &(&str, fn())| {
        Trial::test(name, move || {
            test();
            Ok(())
        })
        .with_ignored_flag(refused.is_some())
    };
    tests.iter().map(trial).collect()
}
