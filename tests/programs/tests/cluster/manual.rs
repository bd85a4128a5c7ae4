//! Runs the commands of `docs/operators/cluster.md`. Only the addresses and the directory of etcd's data are replaced.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;
use std::{env, fs};

use serde_json::json;

use super::machines::network;
use super::single_machine::ask_etcd;
use super::{eventually, lists, logs};
use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::process::{Process, program};

const PAGE: &str = include_str!("../../../../docs/operators/cluster.md");

/// The page's blocks of commands, and the place in which they run.
struct ClusterManual {
    world: TestWorld,
    network: String,
    /// Each block by the name in the comment before it.
    blocks: BTreeMap<&'static str, String>,
}

/// The member and the tracker on one machine.
struct ManualMachine {
    _member: Process,
    tracker: RunningTracker,
}

fn blocks() -> impl Iterator<Item = (Option<&'static str>, &'static str)> {
    let parts: Vec<&str> = PAGE.split("```").collect();
    let named = |pair: &[&'static str]| {
        let name = pair[0].trim_end().strip_suffix(" -->").and_then(|text| text.rsplit_once("<!-- test: "));
        (name.map(|(_, name)| name), pair[1].split_once('\n').unwrap().1)
    };
    Vec::from_iter(parts.chunks_exact(2).map(named)).into_iter()
}

impl ClusterManual {
    fn new() -> ClusterManual {
        let (world, network) = (TestWorld::new(), network());
        fs::create_dir(world.data("shell")).unwrap();
        let here =
            |text: &str| text.replace("10.0.0", &network).replace("/var/lib/etcd/decury", "$PWD/etcd-$ME");
        let blocks = blocks().filter_map(|(name, text)| Some((name?, here(text)))).collect();
        ClusterManual { world, network, blocks }
    }

    /// Returns a shell that runs these blocks on the machine with this number, and then a further text.
    fn shell(&self, machine: u8, names: &[&str], further: &str) -> Command {
        let script: String = names.iter().map(|name| self.blocks[name].as_str()).collect();
        let script =
            script.replace(&format!("ME={}.1\n", self.network), &format!("ME={}.{machine}\n", self.network));
        let tracker = program("tracker");
        let programs = Path::new(tracker.get_program()).parent().unwrap().display();
        let mut shell = Command::new("bash");
        shell.env_clear().env("PATH", format!("{programs}:{}", env::var("PATH").unwrap()));
        shell.env("HOME", self.world.data(&format!("home-{machine}"))).current_dir(self.world.data("shell"));
        // On a busy machine, checking a password takes longer than the default of two seconds.
        shell.env("ETCDCTL_DIAL_TIMEOUT", "60s");
        shell.args(["-euo", "pipefail", "-c", &(script + further)]);
        shell
    }

    fn run(&self, machine: u8, names: &[&str]) {
        let output = self.shell(machine, names, "").output().unwrap();
        assert!(output.status.success(), "{names:?}: {output:?}");
    }

    /// Runs these blocks and then `start` on each machine. The programs are separate processes, so that they can be ended.
    fn start(&self, machines: &[u8], names: &[&str]) -> Vec<ManualMachine> {
        let (member, tracker) = self.blocks["start"].split_once(" &\n").unwrap();
        let spawn =
            |&at: &u8| self.world.spawn("etcd", &mut self.shell(at, names, &format!("exec {member}")));
        let members: Vec<Process> = machines.iter().map(spawn).collect();
        let machine = |(member, &at): (Process, &u8)| {
            // The harness gives all programs one directory for their state, but each machine has its own.
            let mut shell = self.shell(at, names, &format!("unset XDG_STATE_HOME; exec {tracker}"));
            ManualMachine { _member: member, tracker: self.world.run_tracker(&mut shell) }
        };
        members.into_iter().zip(machines).map(machine).collect()
    }

    /// Waits until the member on this machine is part of a majority with a leader.
    fn wait_for_leader(&self, machine: u8) {
        let health = format!("etcdctl --endpoints {}.{machine}:2379 endpoint health", self.network);
        eventually("a leader", || {
            self.shell(machine, &[], &health).output().unwrap().status.success().then_some(())
        });
    }

    /// Starts a node with the page's command.
    fn node(&self, name: &str) -> RunningNode {
        let words: Vec<&str> = self.blocks["node"].split_whitespace().collect();
        assert_eq!(words[0], "node");
        self.world.node(name, &words[1..])
    }

    /// Starts a node that uses one machine's tracker, and waits until it has an account.
    fn node_at(&self, name: &str, machine: &ManualMachine, all: &[&str]) -> RunningNode {
        let mut node = self.world.node(name, &["--tracker", &machine.tracker.address]);
        lists(&mut node, all);
        assert!(
            node.until("its lines", |said| Some(
                said.lines.iter().all(|event| event["kind"] != "no_account")
            ))
        );
        node
    }
}

pub(crate) fn every_block_is_run() {
    let source = include_str!("manual.rs");
    for (name, text) in blocks() {
        match name {
            Some(name) => assert!(source.contains(&format!("\"{name}\"")), "no test runs the block {name}"),
            None => assert!(text.lines().all(|line| line.starts_with("cargo ")), "no test runs {text}"),
        }
        let mut asking = text.lines().filter(|line| line.contains("etcdctl "));
        assert!(
            asking.all(|line| line.contains("etcdctl --endpoints ")),
            "etcdctl lacks the endpoints: {text}"
        );
    }
}

pub(crate) fn operation() {
    let mut manual = ClusterManual::new();
    if Command::new("etcdutl").arg("version").output().is_err() {
        // The page says this about etcd 3.4.
        let restore = manual.blocks["restore"].replace("etcdutl", "etcdctl");
        manual.blocks.insert("restore", restore.trim_end().rsplit_once(" \\\n").unwrap().0.to_owned());
    }
    let mut machines = manual.start(&[1, 2, 3], &["settings"]);
    lists(&mut manual.node("ann"), &["ann"]);

    let alarm = json!({"action": "ACTIVATE", "memberID": "1", "alarm": "NOSPACE"});
    ask_etcd(&format!("http://{}.1:2379", manual.network), "maintenance/alarm", &alarm);
    logs(&machines[1].tracker.process, "has reached its quota");
    manual.run(1, &["quota"]);
    logs(&machines[1].tracker.process, "etcd accepts changes again");
    manual.node_at("bob", &machines[1], &["ann", "bob"]);
    manual.run(1, &["backup"]);
    manual.node_at("cid", &machines[0], &["ann", "bob", "cid"]);

    machines.clear();
    (1..=3).for_each(|machine| manual.run(machine, &["settings", "restore"]));
    machines = manual.start(&[1, 2, 3], &["settings"]);
    manual.node_at("ann", &machines[2], &["ann", "bob"]);

    machines.pop();
    // If that member led, a change that comes before the next election is lost.
    manual.wait_for_leader(1);
    for command in manual.blocks["replace"].replace("\\\n", "").lines() {
        eventually(command, || {
            let output = manual.shell(1, &[], command).output().unwrap();
            // etcd changes its members only after they have been connected for five seconds.
            let is_early = String::from_utf8_lossy(&output.stderr).contains("unhealthy cluster");
            assert!(output.status.success() || is_early, "{command}: {output:?}");
            output.status.success().then_some(())
        });
    }
    machines.extend(manual.start(&[4], &["settings", "join"]));
    // The new member makes the majority.
    machines.remove(0);
    manual.node_at("bob", &machines[1], &["ann", "bob"]);
    manual.wait_for_leader(4);
}

pub(crate) fn protection() {
    let manual = ClusterManual::new();
    manual.run(1, &["certificates"]);
    let machines = manual.start(&[1, 2, 3], &["settings", "tls"]);
    let mut ann = manual.node_at("ann", &machines[0], &["ann"]);
    manual.run(1, &["settings", "tls", "users"]);
    let _bob = manual.node_at("bob", &machines[1], &["ann", "bob"]);
    lists(&mut ann, &["ann", "bob"]);
    manual.run(1, &["settings", "tls", "root", "backup", "quota"]);

    let mut without_password =
        manual.shell(1, &["settings", "tls"], "unset DECURY_TRACKER_ETCD_USER; exec tracker --listen $ME:0");
    logs(&manual.world.spawn("tracker", &mut without_password), "asks for a login");
}
