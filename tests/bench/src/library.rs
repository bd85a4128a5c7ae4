//! One run with a process for each member, on a host of its own. The members check their deliveries themselves.
//!
//! A member prints a line once it can talk to all others, and reads the start: microseconds since 1970. Then it prints its
//! [`MemberOutput`] as JSON, and waits to be killed.

use std::process::{Command, Stdio};
use std::time::Duration;

use super::conductor::{PATIENCE, figures};
use super::figures::{BenchFigures, WireCost};
use super::hosts::{self, HUB, Host, Link, Sent};
use super::member::{CERTIFICATE_VARIABLE, make_certificate, wall_clock};
use super::options::{BenchRun, Via};
use super::process::BenchProcess;
use super::witness::MemberOutput;

/// The time between the order to start and the start.
const LEAD: Duration = Duration::from_millis(200);

/// Executes a run. `other` is the program for [`Via::Other`]. The error says what went wrong.
pub(crate) fn run(run: &BenchRun, other: Option<&str>) -> Result<BenchFigures, String> {
    hosts::shape_hub(run.rate)?;
    let mut nats = Command::new("nats-server");
    nats.args(["--addr", HUB]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
    let directory = tempfile::tempdir().map_err(|error| error.to_string())?;
    let mut environment = String::new();
    if run.via == Via::NatsTls {
        let [certificate, key] = make_certificate(directory.path())?;
        environment = format!("env\n{CERTIFICATE_VARIABLE}={}\n", certificate.display());
        nats.args(["--tls", "--tlscert"]).arg(certificate).arg("--tlskey").arg(key);
    }
    let server =
        matches!(run.via, Via::Nats | Via::NatsTls).then(|| BenchProcess::start(&mut nats)).transpose()?;
    let settings = serde_json::to_string(run).map_err(|error| error.to_string())?;
    let start = |me: usize| {
        let program = match other.filter(|_| run.via == Via::Other) {
            Some(other) => {
                format!("{other}\n{me}\n{}\n{}\n{}\n{}", run.members, run.size, run.pace, run.seconds)
            }
            None => format!("{environment}{}\nmember\n{me}\n{settings}", hosts::this_program()?),
        };
        Host::start(
            me,
            &program.lines().map(str::to_owned).collect::<Vec<_>>(),
            Link { loss: run.loss, rate: run.rate },
        )
    };
    let mut members = (0..run.members).map(start).collect::<Result<Vec<_>, _>>()?;
    members.iter().try_for_each(|member| member.line(2 * PATIENCE).map(drop))?;

    let cpu_of = |members: &[Host]| -> Duration {
        members.iter().map(|it| &it.process).chain(server.iter().map(|it| &it.0)).map(BenchProcess::cpu).sum()
    };
    let (before, senders_before) = (
        hosts::sent_by(&members, Sent::default()),
        hosts::sent_by(&members[..run.senders()], Sent::default()),
    );
    let switches_of =
        |members: &[Host]| -> u64 { members.iter().map(|it| it.process.context_switches()).sum() };
    let switches = switches_of(&members);
    let (cpu, start) = (cpu_of(&members), (wall_clock() + LEAD).as_micros().to_string());
    members.iter_mut().try_for_each(|member| member.say(&start))?;
    let output = |member: &Host| {
        let line = member.line(run.duration() + PATIENCE)?;
        serde_json::from_str::<MemberOutput>(&line).map_err(|_| line)
    };
    let outputs = members.iter().map(output).collect::<Result<Vec<_>, _>>()?;
    let sent: Vec<u64> = outputs.iter().map(|output| output.bye.sent).collect();
    let peak_kib = members.iter().map(|member| member.process.peak_kib()).max().unwrap_or(0);
    let messages = sent.iter().sum::<u64>().max(1) as f64;
    let wire = WireCost {
        switches_per_message: switches_of(&members).saturating_sub(switches) as f64 / messages,
        packets_per_message: hosts::sent_by(&members, before).packets as f64 / messages,
        bytes_per_byte: hosts::sent_by(&members[..run.senders()], senders_before).bytes as f64
            / messages
            / run.size as f64,
    };
    let figures = figures(run, &sent, outputs, cpu_of(&members).saturating_sub(cpu), peak_kib)?;
    Ok(BenchFigures { wire: Some(wire), ..figures })
}
