//! A test's own lab: the switch, and the programs at each host.

use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::builds::Build;
use crate::harness::{RunningNode, TestWorld};
use crate::process::{Process, program};

/// The tracker's address.
pub(crate) const TRACKER: &str = "10.77.0.1:7400";
/// The tracker's address for hosts without IPv4.
pub(crate) const TRACKER_IPV6: &str = "[fd77::1]:7400";

/// A set of hosts and the network between them.
pub(crate) struct TestLab {
    pub(crate) world: TestWorld,
    switch: Process,
    hosts: Vec<LabHost>,
    said: usize,
}

struct LabHost {
    name: String,
    address: String,
    pid: String,
}

pub(crate) const ALL: &[(&str, fn())] = &[
    ("the_script_names_a_missing_or_failing_switch", without_a_switch),
    ("the_script_obeys_a_file_of_commands_and_ends", with_a_file_of_commands),
];

fn with_a_file_of_commands() {
    let commands = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&commands, "cut ann bob\n").unwrap();
    let mut lab = Command::new(script());
    lab.args(["--no-tmux", "--hosts", "2", "--programs"])
        .arg(Path::new(env!("CARGO_BIN_EXE_switch")).parent().unwrap());
    let output = lab.stdin(commands.reopen().unwrap()).output().unwrap();
    assert!(output.status.success() && output.stdout.ends_with(b"ready\nok\n"), "{output:?}");
}

fn without_a_switch() {
    let programs = tempfile::tempdir().unwrap();
    let failure = || {
        let output =
            Command::new(script()).args(["--no-tmux", "--programs"]).arg(programs.path()).output().unwrap();
        let said = String::from_utf8(output.stderr).unwrap();
        assert_eq!((output.status.code(), said.lines().count()), (Some(1), 1), "{said}");
        said
    };
    assert!(failure().contains("there is no program switch in"));
    std::os::unix::fs::symlink("/bin/false", programs.path().join("switch")).unwrap();
    assert!(failure().contains("switch has ended before the network was ready"));
}

fn script() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../scripts/lab")
}

/// Returns why this machine cannot run a lab with these kinds of connection, or `None` if it can.
pub(crate) fn refused(network: &str) -> Option<String> {
    match Command::new(script()).args(["--check", "--network", network]).output() {
        Ok(checked) if checked.status.success() => None,
        Ok(checked) => Some(String::from_utf8_lossy(&checked.stderr).trim().to_owned()),
        Err(error) => Some(format!("cannot run scripts/lab: {error}")),
    }
}

impl TestLab {
    /// Creates a lab with a host for the tracker and this many hosts for users, in one local network.
    pub(crate) fn new(people: usize) -> TestLab {
        TestLab::with(people, "lan")
    }

    /// Creates a lab whose hosts are connected in these ways (`scripts/lab --help` lists them). The last one applies
    /// to all further hosts.
    pub(crate) fn with(people: usize, network: &str) -> TestLab {
        let world = TestWorld::new();
        let switch = program("switch");
        let directory = Path::new(switch.get_program()).parent().unwrap();
        let mut lab = Command::new(script());
        lab.args(["--no-tmux", "--network", network, "--hosts", &people.to_string()]);
        lab.arg("--programs").arg(directory);
        let switch = world.spawn("the lab", &mut lab);
        let lines = switch.until("its hosts", |said| {
            said.lines.iter().any(|line| line == "ready").then(|| said.lines.clone())
        });
        let hosts = lines.iter().filter_map(Value::as_str).filter_map(LabHost::parse).collect();
        TestLab { world, switch, hosts, said: lines.len() }
    }

    /// Sends a command to the switch, which must accept it.
    pub(crate) fn says(&mut self, command: &str) {
        assert_eq!(self.asks(command), "ok", "{command}");
    }

    /// Sends a command to the switch, and returns its answer.
    pub(crate) fn asks(&mut self, command: &str) -> Value {
        self.switch.types(format!("{command}\n").into_bytes());
        let said = self.said;
        let answer = self.switch.until("the switch's answer", |all| all.lines.get(said).cloned());
        self.said += 1;
        answer
    }

    /// Starts a tracker on its host.
    pub(crate) fn tracker(&self) -> Process {
        self.tracker_at(TRACKER)
    }

    /// Starts a tracker that listens at this address.
    pub(crate) fn tracker_at(&self, address: &str) -> Process {
        let mut tracker = self.at("tracker", program("tracker"));
        let tracker = self.world.spawn("tracker", tracker.args(["--listen", address, "--data", ":memory:"]));
        tracker.until("its address", |said| (!said.lines.is_empty()).then_some(()));
        tracker
    }

    /// Starts the nodes of these hosts in one group, and waits until each of them sees all others.
    pub(crate) fn lobby<const N: usize>(
        &self,
        order: &str,
        names: [&str; N],
        arguments: &[&str],
    ) -> [RunningNode; N] {
        let join = format!("lobby:{order}");
        let all = [&["--tracker", TRACKER, "--bind", "0.0.0.0:0", "--join", &join], arguments].concat();
        let nodes = names.map(|name| self.node(name, &all));
        for node in &nodes {
            node.sees("lobby", &names);
        }
        nodes
    }

    /// Starts the node of a user with another name than the host's.
    pub(crate) fn node_of(&self, host: &str, user: &str, arguments: &[&str]) -> RunningNode {
        let all = [&["--ui", "json"], arguments].concat();
        self.world.start_as(self.at(host, program("node")), user, user, &all)
    }

    /// Sends a datagram with this text from a host, without encryption.
    pub(crate) fn send_plain(&self, host: &str, to: &str, text: &str) {
        let mut shell = self.at(host, Command::new("bash"));
        let line = format!("echo -n {text} > /dev/udp/{to}/9");
        assert!(shell.args(["-c", &line]).status().unwrap().success());
    }

    /// Starts a node at its host, in json mode.
    pub(crate) fn node(&self, name: &str, arguments: &[&str]) -> RunningNode {
        self.node_built_as(Build::Current, name, arguments)
    }

    pub(crate) fn node_built_as(&self, build: Build, name: &str, arguments: &[&str]) -> RunningNode {
        let all = [&["--ui", "json"], arguments].concat();
        self.world.start_as(self.at(name, build.program("node")), name, name, &all)
    }

    /// Starts `decury` at a host, in json mode, with a home of the host's own.
    pub(crate) fn decury(&self, name: &str, arguments: &[&str]) -> RunningNode {
        let mut decury = self.at(name, program("decury"));
        decury.env("XDG_STATE_HOME", self.world.data(name)).args(["--ui", "json"]);
        self.world.run(name, decury.args(arguments))
    }

    /// Returns the address of a host's node, given its port.
    pub(crate) fn address(&self, name: &str, port: u16) -> String {
        format!("{}:{port}", self.host(name).address)
    }

    /// Takes a host's network device down, which removes its address.
    pub(crate) fn unplug(&self, name: &str) {
        self.ip(name, "link set eth0 down");
        self.ip(name, "address flush dev eth0");
    }

    /// Brings a host's network device up again, with the same address.
    pub(crate) fn plug(&self, name: &str) {
        self.ip(name, &format!("address add {}/24 dev eth0", self.host(name).address));
        self.ip(name, "link set eth0 up");
    }

    /// Replaces all addresses of a host by this one, with its prefix length.
    pub(crate) fn readdress(&self, name: &str, to: &str) {
        self.ip(name, "address flush dev eth0");
        self.ip(name, &format!("address add {to} dev eth0"));
    }

    /// Starts a node of the library at its host, in the group `lobby`. Without a peer, it searches the local network.
    pub(crate) fn library_node(&self, name: &str, bind: &str, peer: Option<&str>) -> Process {
        self.run(name, crate::library_node::command(name, bind, peer))
    }

    /// Returns the path for a file that ends with the lab.
    pub(crate) fn path(&self, name: &str) -> std::path::PathBuf {
        self.world.data(name)
    }

    /// Starts any program at a host.
    pub(crate) fn run(&self, name: &str, command: Command) -> Process {
        self.world.spawn(name, &mut self.at(name, command))
    }

    /// Drops the packets that match a rule of nftables at a hook of a host.
    pub(crate) fn filter(&self, name: &str, hook: &str, rule: &str) {
        let rules = format!(
            "add table inet test; add chain inet test {hook} {{ type filter hook {hook} priority 0; }}; \
             add rule inet test {hook} {rule} drop"
        );
        assert!(
            self.at(name, Command::new("nft")).arg(rules).status().unwrap().success(),
            "{rule} at {name}"
        );
    }

    /// Removes a host's filters.
    pub(crate) fn unfilter(&self, name: &str) {
        assert!(self.at(name, Command::new("nft")).arg("delete table inet test").status().unwrap().success());
    }

    /// Runs `ip` at a host.
    pub(crate) fn ip(&self, name: &str, arguments: &str) {
        let mut ip = self.at(name, Command::new("ip"));
        assert!(ip.args(arguments.split(' ')).status().unwrap().success(), "ip {arguments} at {name}");
    }

    fn host(&self, name: &str) -> &LabHost {
        self.hosts.iter().find(|host| host.name == name).expect("a host of the lab")
    }

    /// Returns the same command, to run at a host.
    pub(crate) fn at(&self, name: &str, command: Command) -> Command {
        let mut at = Command::new("nsenter");
        at.args(["--user", "--preserve-credentials", "--net", "--target", &self.host(name).pid]);
        at.arg("--").arg(command.get_program()).args(command.get_args());
        for (variable, value) in command.get_envs() {
            match value {
                Some(value) => at.env(variable, value),
                None => at.env_remove(variable),
            };
        }
        at
    }
}

impl LabHost {
    fn parse(line: &str) -> Option<LabHost> {
        let words: Vec<&str> = line.split(' ').collect();
        let [name, address, pid] = words.strip_prefix(&["host"])? else { return None };
        Some(LabHost { name: (*name).to_owned(), address: (*address).to_owned(), pid: (*pid).to_owned() })
    }
}
