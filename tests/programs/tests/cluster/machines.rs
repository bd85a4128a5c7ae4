//! Machines on loopback addresses, each with a member of etcd and a tracker.

use std::path::PathBuf;
use std::process::Command;
use std::sync::atomic::{AtomicU32, Ordering};

use decury::identity::KeyPair;
use decury_tracker::protocol::tracker_key::TrackerKey;

use super::logs;
use crate::harness::{RunningTracker, TestWorld};
use crate::process::{Process, program, signal};

const COUNT: usize = 5;

/// Returns the first three bytes of loopback addresses that no other test uses.
pub(crate) fn network() -> String {
    static NETWORKS: AtomicU32 = AtomicU32::new(0);
    // Tests of several processes may run at the same time.
    let number = std::process::id() * 32 + NETWORKS.fetch_add(1, Ordering::Relaxed);
    format!("127.{}.{}", 1 + number / 256 % 254, number % 256)
}

/// Five machines, of which some may be off.
pub(crate) struct Machines<'a> {
    world: &'a TestWorld,
    /// The first three bytes of their addresses.
    network: String,
    running: [Option<(Process, RunningTracker)>; COUNT],
}

impl<'a> Machines<'a> {
    /// Starts all machines, and waits until their trackers listen.
    pub(crate) fn start(world: &'a TestWorld) -> Machines<'a> {
        let mut machines = Machines { world, network: network(), running: [const { None }; COUNT] };
        let members: Vec<Process> = (0..COUNT).map(|machine| machines.member(machine)).collect();
        for (machine, member) in members.into_iter().enumerate() {
            machines.running[machine] = Some((member, machines.tracker(machine)));
        }
        machines
    }

    /// Starts a machine that was killed. Its disk is as it was.
    pub(crate) fn start_again(&mut self, machine: usize) {
        let member = self.member(machine);
        self.running[machine] = Some((member, self.tracker(machine)));
    }

    /// Kills everything on a machine.
    pub(crate) fn kill(&mut self, machine: usize) {
        let (mut member, tracker) = self.running[machine].take().unwrap();
        member.kill();
        tracker.kill();
    }

    /// Stops everything on a machine, as a power cut does: its connections stay open, and nothing answers.
    pub(crate) fn freeze(&mut self, machine: usize) {
        self.freeze_member(machine);
        self.running[machine].as_ref().unwrap().1.signal("STOP");
    }

    /// Stops only the member of etcd on a machine.
    pub(crate) fn freeze_member(&mut self, machine: usize) {
        signal(self.running[machine].as_ref().unwrap().0.id(), "STOP");
    }

    /// Waits until a machine's tracker has logged this text.
    pub(crate) fn logs(&self, machine: usize, text: &str) {
        logs(&self.running[machine].as_ref().unwrap().1.process, text);
    }

    /// Returns the addresses of all trackers, beginning with that of a machine.
    pub(crate) fn trackers(&self, nearest: usize) -> String {
        let all: Vec<String> = (0..COUNT).map(|n| self.at((nearest + n) % COUNT, 7400)).collect();
        all.join(",")
    }

    /// Returns the public key of the first machine's tracker.
    pub(crate) fn key(&self) -> String {
        let secret = std::fs::read_to_string(self.data("tracker", 0).join("key")).unwrap();
        let TrackerKey(secret) = secret.trim().parse().unwrap();
        TrackerKey(KeyPair::from_bytes(secret).public()).to_string()
    }

    /// Runs `tracker forget` on a machine. Returns its errors.
    pub(crate) fn forget(&self, machine: usize, user: &str) -> String {
        let mut command = program("tracker");
        command.args(["forget", user, "--tracker", &self.at(machine, 7400), "--data"]);
        String::from_utf8(command.arg(self.data("tracker", machine)).output().unwrap().stderr).unwrap()
    }

    pub(crate) fn at(&self, machine: usize, port: u16) -> String {
        format!("{}.{}:{port}", self.network, machine + 1)
    }

    fn data(&self, name: &str, machine: usize) -> PathBuf {
        self.world.data(&format!("{name}-{machine}"))
    }

    fn member(&self, machine: usize) -> Process {
        let url = |machine, port| format!("http://{}", self.at(machine, port));
        let (clients, peers) = (url(machine, 2379), url(machine, 2380));
        let all: Vec<String> =
            (0..COUNT).map(|machine| format!("m{machine}={}", url(machine, 2380))).collect();
        let name = format!("m{machine}");
        let mut command = Command::new("etcd");
        command.arg("--data-dir").arg(self.data("etcd", machine)).args(
            [
                ["--name", &name],
                ["--initial-cluster", &all.join(",")],
                ["--listen-client-urls", &clients],
                ["--advertise-client-urls", &clients],
                ["--listen-peer-urls", &peers],
                ["--initial-advertise-peer-urls", &peers],
            ]
            .concat(),
        );
        self.world.spawn(&format!("etcd-{machine}"), &mut command)
    }

    fn tracker(&self, machine: usize) -> RunningTracker {
        let members: Vec<String> =
            (0..COUNT).map(|n| format!("http://{}", self.at((machine + n) % COUNT, 2379))).collect();
        let mut command = program("tracker");
        command.args(["--listen", &self.at(machine, 7400), "--etcd", &members.join(",")]);
        self.world.run_tracker(command.arg("--data").arg(self.data("tracker", machine)))
    }
}
