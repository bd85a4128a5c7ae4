//! Hosts for the members: network namespaces on one bridge, in a namespace of this program's own.

use std::env;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{ChildStdin, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Duration;

use super::process::BenchProcess;

/// The address of the bridge, for servers.
pub(crate) const HUB: &str = "10.78.0.100";
/// Set in the environment once this program has its own namespaces.
const INSIDE: &str = "DECURY_BENCH_INSIDE";

/// Returns a member's address.
pub(crate) fn address(member: usize) -> String {
    format!("10.78.0.{}", member + 1)
}

/// Starts this program again in new namespaces, which needs no privileges, and creates the bridge there.
pub(crate) fn enter() -> Result<(), String> {
    if env::var_os(INSIDE).is_none() {
        let mut again = Command::new("unshare");
        again.args(["--user", "--map-root-user", "--net"]).arg(this_program()?).args(env::args_os().skip(1));
        return Err(format!("cannot run unshare: {}", again.env(INSIDE, "1").exec()));
    }
    shell(&format!(
        "ip link add name hub type bridge; ip address add {HUB}/24 dev hub; ip link set hub up; ip link set lo up"
    ))
}

/// Returns the path of `bench` itself.
pub(crate) fn this_program() -> Result<String, String> {
    let path = env::current_exe().map_err(|error| format!("where am I? {error}"))?;
    Ok(path.to_string_lossy().into_owned())
}

pub(crate) fn shell(script: &str) -> Result<(), String> {
    let is_done = Command::new("sh").args(["-ec", script]).status().is_ok_and(|status| status.success());
    is_done.then_some(()).ok_or_else(|| format!("`{script}` has failed"))
}

/// The properties of a host's link.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Link {
    /// With this, each datagram travels alone, and this percentage of them is dropped.
    pub(crate) loss: Option<f64>,
    /// The rate at which the host can send, in kbit/s.
    pub(crate) rate: Option<f64>,
}

/// What a host has sent, by the kernel's counters. The bytes include the headers of Ethernet, IP and UDP.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sent {
    pub(crate) bytes: u64,
    pub(crate) packets: u64,
}

/// Returns the command that limits a device to this many kbit/s, with a queue of half a second.
fn shaping(device: &str, rate: f64) -> String {
    let (bits, burst) = ((rate * 1_000.0) as u64, 3_000.max((rate * 1.25) as u64));
    format!("tc qdisc replace dev {device} root tbf rate {bits}bit burst {burst} latency 500ms; ")
}

/// Gives the link of servers a rate, or none.
pub(crate) fn shape_hub(rate: Option<f64>) -> Result<(), String> {
    rate.map_or(Ok(()), |rate| shell(&shaping("hub", rate)))
}

/// Returns what these hosts have sent since they had sent `before`.
pub(crate) fn sent_by(hosts: &[Host], before: Sent) -> Sent {
    let all: Vec<Sent> = hosts.iter().map(Host::sent).collect();
    Sent {
        bytes: all.iter().map(|sent| sent.bytes).sum::<u64>() - before.bytes,
        packets: all.iter().map(|sent| sent.packets).sum::<u64>() - before.packets,
    }
}

/// A member's process on its host. The host ends with it.
pub(crate) struct Host {
    pub(crate) process: BenchProcess,
    member: usize,
    input: ChildStdin,
    lines: Receiver<String>,
}

impl Host {
    /// Runs a program on a new host.
    pub(crate) fn start(member: usize, program: &[String], link: Link) -> Result<Host, String> {
        let mut script = format!("echo; read _; ip address add {}/24 dev eth0; ", address(member));
        if let Some(rate) = link.rate {
            script += &shaping("eth0", rate);
        }
        if let Some(share) = link.loss.map(|percent| (percent * 100.0) as u64) {
            script += &format!(
                "ip link set eth0 gso_max_segs 1; nft 'add table ip t; add chain ip t c {{ type filter hook prerouting \
                 priority 0; }}; add rule ip t c numgen random mod 10000 < {share} drop'; "
            );
        }
        script += "ip link set eth0 up; ip link set lo up; exec \"$@\"";
        let mut command = Command::new("unshare");
        command.args(["--net", "sh", "-ec", &script, "host"]).args(program);
        let (process, input, output) =
            BenchProcess::start(command.stdin(Stdio::piped()).stdout(Stdio::piped()))?;
        let (sender, lines) = channel();
        thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|it| sender.send(it))
        });
        let mut host = Host { process, member, input, lines };
        host.line(Duration::from_secs(10))?;
        let id = host.process.id();
        shell(&format!(
            "ip link add name v{id} type veth peer name eth0 netns {id}; ip link set v{id} master hub up"
        ))?;
        host.say("")?;
        Ok(host)
    }

    /// Writes a line to the process.
    pub(crate) fn say(&mut self, line: &str) -> Result<(), String> {
        writeln!(self.input, "{line}").map_err(|error| format!("m{} takes no input: {error}", self.member))
    }

    /// Returns the lines that the process has written so far.
    pub(crate) fn lines(&self) -> impl Iterator<Item = String> {
        self.lines.try_iter()
    }

    /// Returns what the host has sent so far.
    pub(crate) fn sent(&self) -> Sent {
        let table =
            std::fs::read_to_string(format!("/proc/{}/net/dev", self.process.id())).unwrap_or_default();
        let row = table.lines().find_map(|line| line.trim_start().strip_prefix("eth0:")).unwrap_or_default();
        let column = |place| row.split_whitespace().nth(place).and_then(|it| it.parse().ok()).unwrap_or(0);
        Sent { bytes: column(8), packets: column(9) }
    }

    /// Returns the next line of the process.
    pub(crate) fn line(&self, within: Duration) -> Result<String, String> {
        self.lines.recv_timeout(within).map_err(|error| format!("m{} does not answer: {error}", self.member))
    }
}

impl Drop for Host {
    /// The device would stay on the bridge for a moment, and answer for the next host with this address.
    fn drop(&mut self) {
        _ = shell(&format!("ip link delete v{} 2>/dev/null; ip neighbour flush dev hub", self.process.id()));
    }
}
