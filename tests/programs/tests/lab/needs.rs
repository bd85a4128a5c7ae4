//! What a test needs of this machine. If that is missing, one line says so, and the test is reported as ignored.

use std::collections::BTreeMap;
use std::env;
use std::net::UdpSocket;

use libtest_mimic::Trial;

use crate::{builds, hosts};

/// A test with its name.
pub(crate) type Test = (&'static str, fn());

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Need {
    /// A lab with these kinds of connection.
    Lab(&'static str),
    Program(&'static str),
    Ipv6,
    /// The programs of the release, which `scripts/release-check` builds.
    Release,
}

impl Need {
    fn why_unmet(self) -> Option<String> {
        match self {
            Need::Lab(network) => hosts::refused(network),
            Need::Program(name) => {
                let search_path = env::var_os("PATH").unwrap_or_default();
                let is_there = env::split_paths(&search_path).any(|directory| directory.join(name).is_file());
                (!is_there).then(|| format!("{name} is not in PATH"))
            }
            Need::Ipv6 => UdpSocket::bind("[::1]:0").err().map(|error| format!("no IPv6: {error}")),
            Need::Release => env::var_os(builds::PROGRAMS)
                .is_none()
                .then(|| "scripts/release-check runs those with the release".to_owned()),
        }
    }
}

/// The needs that have been checked, each with the reason why it is not met.
#[derive(Default)]
pub(crate) struct Needs(BTreeMap<Need, Option<String>>);

impl Needs {
    /// Returns these tests, ignored unless all their needs are met.
    pub(crate) fn trials(&mut self, module: &str, needs: &[Need], tests: &[Test]) -> Vec<Trial> {
        let can_run = needs.iter().all(|&need| self.is_met(need));
        let mut trials = Vec::new();
        for &(name, test) in tests {
            let trial = Trial::test(format!("{module}::{name}"), move || {
                test();
                Ok(())
            });
            trials.push(trial.with_ignored_flag(!can_run));
        }
        trials
    }

    fn is_met(&mut self, need: Need) -> bool {
        if let Some(why) = self.0.get(&need) {
            return why.is_none();
        }
        let why = need.why_unmet();
        if let Some(text) = &why
            && !self.0.values().any(|known| *known == why)
        {
            eprintln!("some tests are ignored: {text}");
        }
        self.0.entry(need).or_insert(why).is_none()
    }
}
