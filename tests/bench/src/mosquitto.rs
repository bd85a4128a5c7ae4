//! The members of a run as mosquitto's commands: `mosquitto_pub` reads a member's lines, and `mosquitto_sub` prints all.

use std::fs;
use std::io::BufRead;
use std::net::TcpListener;
use std::path::Path;
use std::process::{ChildStdin, ChildStdout, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::checks::DeliveredMessage;
use super::conductor::PATIENCE;
use super::event::MemberNumber;
use super::process::BenchProcess;
use super::witness::{Bye, Witness};
use super::workload::read_text;

/// The topic of a retained message, which shows a subscriber that it has subscribed.
const READY: &str = "ready";
const LOOK: Duration = Duration::from_millis(1);

/// A broker that serves only this run.
pub(crate) struct Broker {
    pub(crate) process: BenchProcess,
    port: String,
}

impl Broker {
    pub(crate) fn start(scratch: &Path) -> Result<Broker, String> {
        let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
        let port = free.map_err(|error| error.to_string())?.port();
        let settings = format!(
            "listener {port} 127.0.0.1\nallow_anonymous true\nset_tcp_nodelay true\nmax_queued_messages 0\n"
        );
        let path = scratch.join("mosquitto.conf");
        fs::write(&path, settings).map_err(|error| error.to_string())?;
        let (process, ..) =
            BenchProcess::start(piped("mosquitto").arg("-c").arg(path).stderr(Stdio::null()))?;
        let broker = Broker { process, port: port.to_string() };
        let deadline = Instant::now() + PATIENCE;
        let mut announce = broker.client("mosquitto_pub", &["-r", "-t", READY, "-m", READY]);
        while !announce.output().map_err(|error| format!("mosquitto_pub: {error}"))?.status.success() {
            if Instant::now() > deadline {
                return Err("mosquitto does not listen".to_owned());
            }
            thread::sleep(LOOK);
        }
        Ok(broker)
    }

    /// Starts the two commands of a member.
    pub(crate) fn start_member(
        &self,
        member: usize,
    ) -> Result<([BenchProcess; 2], ChildStdin, ChildStdout), String> {
        let topic = format!("m{member}");
        let (publisher, input, _) =
            BenchProcess::start(&mut self.client("mosquitto_pub", &["-l", "-t", &topic]))?;
        let (subscriber, _, output) =
            BenchProcess::start(&mut self.client("mosquitto_sub", &["-v", "-t", "#"]))?;
        Ok(([publisher, subscriber], input, output))
    }

    fn client(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = piped(program);
        command.args(["-h", "127.0.0.1", "-p", &self.port, "--nodelay"]).args(arguments);
        command
    }
}

fn piped(program: &str) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command
}

/// Reads a subscriber's lines until it is killed. Each has its topic, a space and its text.
pub(crate) fn read(witness: &mut Witness<'_>, mut output: impl BufRead) -> Result<Bye, String> {
    let (mut line, mut bye) = (String::new(), Bye::default());
    while output.read_line(&mut line).is_ok_and(|length| length > 0) {
        let at = Instant::now();
        let (topic, text) = line.trim_end().split_once(' ').ok_or("a line has no topic")?;
        if topic == READY {
            witness.view(witness.run.members)?;
        } else {
            let MemberNumber(from) = MemberNumber::named(topic).ok_or("a line has no sender")?;
            let number = read_text(text.as_bytes(), witness.run.size);
            witness.message(at, &DeliveredMessage { from, seq: number.unwrap_or(0), number, order: None })?;
            bye.received += 1;
            bye.sent += u64::from(from == witness.me);
        }
        line.clear();
    }
    Ok(bye)
}
