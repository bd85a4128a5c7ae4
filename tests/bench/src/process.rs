//! Finds, builds and starts the programs, measures what they cost, and always ends them.

use std::env;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, ChildStdin, ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use super::options::{BenchRun, Via};

/// Unit of processor times in `/proc`, always a hundredth of a second.
const TICK: Duration = Duration::from_millis(10);
/// Interval between checks whether a process has ended.
const LOOK: Duration = Duration::from_millis(2);

/// The location of the programs.
#[derive(Debug)]
pub(crate) struct Programs {
    pub(crate) directory: PathBuf,
}

impl Programs {
    /// Finds the programs beside this one. The error is a sentence.
    ///
    /// Under `cargo run` they are built first, so that they match this program's sources.
    pub(crate) fn find() -> Result<Programs, String> {
        let this = env::current_exe().map_err(|error| format!("where am I? {error}"))?;
        let directory = this.parent().unwrap_or(Path::new(".")).to_path_buf();
        let profile = match directory.file_name().and_then(|name| name.to_str()) {
            Some("debug") => "dev",
            _ => "release",
        };
        let build = ["build", "--profile", profile, "-p", "decury-node", "-p", "decury-tracker", "--bins"];
        if let (Some(cargo), Some(here)) = (env::var_os("CARGO"), env::var_os("CARGO_MANIFEST_DIR")) {
            let status = Command::new(cargo).args(build).current_dir(here).status();
            if !status.is_ok_and(|status| status.success()) {
                return Err(format!("`cargo {}` failed", build.join(" ")));
            }
        }
        match ["node", "tracker"].into_iter().find(|name| !directory.join(name).is_file()) {
            None => Ok(Programs { directory }),
            Some(name) => {
                let (directory, build) = (directory.display(), build.join(" "));
                Err(format!("there is no `{name}` in {directory}; `cargo {build}` builds it"))
            }
        }
    }

    /// Returns a program's command, without environment and configuration that could change its behaviour.
    ///
    /// Its stderr is this program's, so the user sees its errors.
    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(self.directory.join(name));
        command.env("XDG_CONFIG_HOME", "/dev/null");
        for (variable, _) in env::vars_os() {
            if variable.to_str().is_some_and(|name| name.starts_with("DECURY_") || name == "RUST_LOG") {
                command.env_remove(variable);
            }
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        command
    }
}

/// A tracker that serves only this run.
#[derive(Debug)]
pub(crate) struct BenchTracker {
    pub(crate) process: BenchProcess,
    pub(crate) address: String,
}

impl BenchTracker {
    /// Starts a tracker on a free port.
    pub(crate) fn start(programs: &Programs) -> Result<BenchTracker, String> {
        BenchTracker::start_with(programs, &[])
    }

    /// Starts a tracker on a free port, with further arguments.
    pub(crate) fn start_with(programs: &Programs, arguments: &[&str]) -> Result<BenchTracker, String> {
        let mut command = programs.command("tracker");
        command.args(["--listen", "127.0.0.1:0"]).args(arguments);
        let (process, _stdin, stdout) = BenchProcess::start(&mut command)?;
        let mut line = String::new();
        _ = BufReader::new(stdout).read_line(&mut line);
        match line.trim_end().strip_prefix("listening on ") {
            Some(address) => Ok(BenchTracker { process, address: address.to_owned() }),
            None => Err(format!("the tracker printed {line:?} instead of its address")),
        }
    }
}

/// Starts a node with this name.
pub(crate) fn start(
    programs: &Programs,
    tracker: &BenchTracker,
    name: &str,
    data: &Path,
    arguments: &[&str],
) -> Result<(BenchProcess, ChildStdin, ChildStdout), String> {
    let mut command = node_command(programs, "node", tracker, name, data);
    BenchProcess::start(command.args(["--bind", "127.0.0.1:0"]).args(arguments))
}

fn node_command(
    programs: &Programs,
    program: &str,
    tracker: &BenchTracker,
    name: &str,
    data: &Path,
) -> Command {
    let mut command = programs.command(program);
    command.args(["--name", name, "--ui", "json", "--tracker", &tracker.address]);
    command.arg("--data").arg(data.join(name));
    command
}

/// Starts a member's node, which joins the run's group at once.
pub(crate) fn start_node(
    programs: &Programs,
    tracker: &BenchTracker,
    run: &BenchRun,
    member: usize,
    data: &Path,
) -> Result<(BenchProcess, ChildStdin, ChildStdout), String> {
    let program = if run.via == Via::Decury { "decury" } else { "node" };
    let mut command = node_command(programs, program, tracker, &format!("m{member}"), data);
    // `decury` tries the same port first at each address.
    command.args(["--bind", &format!("127.0.0.{}:0", member + 1)]);
    if run.via == Via::Decury {
        // It would call the local network, and remember its name in the user's home.
        command.arg("--no-discover").env("HOME", data).env_remove("XDG_DATA_HOME");
    }
    BenchProcess::start(command.args(["--join", &format!("bench:{}", run.order)]))
}

/// A running program, which is killed when it goes out of scope.
#[derive(Debug)]
pub(crate) struct BenchProcess {
    child: Child,
}

impl BenchProcess {
    /// Starts a command whose stdin and stdout are pipes.
    pub(crate) fn start(command: &mut Command) -> Result<(BenchProcess, ChildStdin, ChildStdout), String> {
        let started = command.spawn();
        let child =
            started.map_err(|error| format!("{:?} does not start: {error}", command.get_program()))?;
        let mut process = BenchProcess { child };
        match (process.child.stdin.take(), process.child.stdout.take()) {
            (Some(stdin), Some(stdout)) => Ok((process, stdin, stdout)),
            _ => Err("a program was started without pipes".to_owned()),
        }
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Processor time used so far, by all threads.
    pub(crate) fn cpu(&self) -> Duration {
        cpu(&self.child.id().to_string())
    }

    /// Context switches so far, of all threads that still exist.
    pub(crate) fn context_switches(&self) -> u64 {
        let threads = fs::read_dir(format!("/proc/{}/task", self.child.id())).into_iter().flatten().flatten();
        let status: String =
            threads.filter_map(|thread| fs::read_to_string(thread.path().join("status")).ok()).collect();
        status
            .lines()
            .filter_map(|line| line.split_once("_ctxt_switches:")?.1.trim().parse::<u64>().ok())
            .sum()
    }

    /// Peak resident memory, in KiB.
    pub(crate) fn peak_kib(&self) -> u64 {
        peak_kib(&self.child.id().to_string())
    }

    /// Waits until the process ends by itself, which it must do successfully.
    pub(crate) fn end(&mut self, within: Duration) -> Result<(), String> {
        let deadline = Instant::now() + within;
        loop {
            match self.child.try_wait() {
                Ok(Some(status)) if status.success() => return Ok(()),
                Ok(Some(status)) => return Err(format!("ended with {status}")),
                Ok(None) if Instant::now() < deadline => std::thread::sleep(LOOK),
                Ok(None) => return Err("does not end".to_owned()),
                Err(error) => return Err(format!("cannot be waited for: {error}")),
            }
        }
    }

    /// Kills the process, as `kill -9` does. Harmless after its end.
    pub(crate) fn kill(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

impl Drop for BenchProcess {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns the time for which the cores of this virtual machine have waited for their host, all together.
pub(crate) fn stolen() -> Duration {
    let stat = fs::read_to_string("/proc/stat").unwrap_or_default();
    TICK * stat.split_whitespace().nth(8).and_then(|ticks| ticks.parse().ok()).unwrap_or(0)
}

fn cpu(process: &str) -> Duration {
    let stat = fs::read_to_string(format!("/proc/{process}/stat")).unwrap_or_default();
    // The name before these fields may contain anything, so they are counted from its closing bracket on.
    let fields = stat.rsplit_once(')').map_or("", |(_, fields)| fields);
    let ticks = fields.split_whitespace().skip(11).take(2).filter_map(|field| field.parse::<u32>().ok());
    TICK * ticks.sum()
}

fn peak_kib(process: &str) -> u64 {
    let status = fs::read_to_string(format!("/proc/{process}/status")).unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    line.and_then(|line| line.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

/// A directory for the data of one run, removed when the run ends.
#[derive(Debug)]
pub(crate) struct BenchDir(tempfile::TempDir);

impl BenchDir {
    pub(crate) fn new() -> Result<BenchDir, String> {
        let made = tempfile::TempDir::with_prefix("decury-bench-");
        made.map(BenchDir).map_err(|error| format!("no temporary directory: {error}"))
    }

    pub(crate) fn path(&self) -> &Path {
        self.0.path()
    }
}
