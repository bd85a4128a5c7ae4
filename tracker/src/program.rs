//! The program `tracker`: serves until it gets a signal, or queries another tracker.

use std::ffi::OsString;
use std::io::{self, BufWriter, Write as _};
use std::net::SocketAddr;
use std::process::ExitCode;

use decury_files::pipe;
use decury_platform::signals::Signals;
use serde_json::json;
use thiserror::Error;

use crate::ask::{AskError, back_up, back_up_to_pipe, ban, operate, status};
use crate::cli::{Cli, OperatorTask, Question, TrackerTask};
use crate::data::DataPlace;
use crate::host::{StartError, Tracker, TrackerOptions};
use crate::protocol::messages::TrackerRequest;
use crate::protocol::token::TrackerToken;
use crate::{groups, logger, reports, users};

/// The reason why the tracker ended by itself, or a query failed.
#[derive(Debug, Error)]
enum TrackerFailure {
    #[error(transparent)]
    Start(#[from] StartError),
    #[error(transparent)]
    Ask(#[from] AskError),
    #[error("cannot write to standard output: {0}")]
    Output(io::Error),
    #[error("cannot continue: {0}")]
    System(#[from] io::Error),
}

/// Runs the program with these arguments, which begin with its name.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let task = Cli::read(arguments);
    logger::install();
    let done = match task {
        TrackerTask::Serve(options) => run(*options),
        TrackerTask::Ask { question, trackers, token, json } => {
            let out = &mut BufWriter::new(io::stdout());
            match question {
                Question::Reports => reports::show(&trackers, token, json, out).map_err(TrackerFailure::from),
                Question::Groups => groups::show(&trackers, token, json, out).map_err(TrackerFailure::from),
                Question::Status => show_status(&trackers, token, json),
            }
        }
        TrackerTask::Operate { operation, trackers, data, json } => {
            run_operation(operation, &trackers, &data, json)
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            // If stderr is closed, the exit code is enough.
            let _ = writeln!(io::stderr(), "tracker: {failure}");
            ExitCode::FAILURE
        }
    }
}

fn run(options: TrackerOptions) -> Result<(), TrackerFailure> {
    let is_closed = options.token.is_some();
    let mut tracker = Tracker::bind(options)?;
    let waker = tracker.driver().waker();
    let signals = Signals::catch(move || waker.wake())?;
    announce(&tracker, is_closed).map_err(TrackerFailure::Output)?;
    let mut ended_by = None;
    tracker.run(|_| {
        ended_by = signals.poll();
        ended_by.is_some()
    })?;
    // Ignore an error: stderr may be closed.
    _ = writeln!(io::stderr(), "tracker: ended by {}", ended_by.unwrap_or("itself"));
    Ok(())
}

fn show_status(
    trackers: &[SocketAddr],
    token: Option<TrackerToken>,
    json: bool,
) -> Result<(), TrackerFailure> {
    let status = status(trackers, token)?;
    let text = if json {
        format!("{}\n", serde_json::to_string(&status).map_err(io::Error::from)?)
    } else {
        let line = |(name, _, value): (&str, &str, u64)| format!("{:<22}{value}\n", name.replace('_', " "));
        status.figures().map(line).concat()
    };
    io::stdout().write_all(text.as_bytes()).map_err(TrackerFailure::Output)
}

fn run_operation(
    operation: OperatorTask,
    trackers: &[SocketAddr],
    data: &DataPlace,
    json: bool,
) -> Result<(), TrackerFailure> {
    let (sentence, object) = match operation {
        OperatorTask::Backup(file) => {
            if let Some(output) = pipe::open_to_write(&file)? {
                return Ok(back_up_to_pipe(trackers, data, output)?);
            }
            let file = std::path::absolute(file)?;
            back_up(trackers, data, &file)?;
            if file.try_exists().is_ok_and(|exists| !exists) {
                let why = "a service may have its own /tmp, so choose a name in the tracker's data directory";
                _ = writeln!(io::stderr(), "tracker: the backup is not visible from here; {why}");
            }
            (format!("saved to {}", file.display()), json!({ "saved": file.to_string_lossy() }))
        }
        OperatorTask::Forget(user) => {
            operate(trackers, data, TrackerRequest::Forget { user })?;
            (
                format!("{user} has no account any more; the name is free"),
                json!({ "forgotten": user.as_str() }),
            )
        }
        OperatorTask::Users => {
            return Ok(users::show(trackers, data, json, &mut BufWriter::new(io::stdout().lock()))?);
        }
        OperatorTask::Ban(user) => {
            ban(trackers, data, user)?;
            (format!("{user} is banned, under any name"), json!({ "banned": user.as_str() }))
        }
        OperatorTask::Unban(user) => {
            operate(trackers, data, TrackerRequest::Unban { user })?;
            (format!("{user} may sign in again"), json!({ "unbanned": user.as_str() }))
        }
    };
    let line = if json { object.to_string() } else { sentence };
    writeln!(io::stdout(), "{line}").map_err(TrackerFailure::Output)
}

/// Prints the address that the tracker listens on, its key, and the addresses for other machines.
///
/// This is a single write, because a reader may close the pipe after the first line.
fn announce(tracker: &Tracker, is_closed: bool) -> io::Result<()> {
    let address = tracker.address();
    let mut text = format!("listening on {address}\nits key is {}\n", tracker.key());
    if let Some(metrics) = tracker.metrics() {
        text += &format!("metrics are at http://{metrics}/metrics\n");
    }
    if is_closed {
        text += "it is closed: nodes need --tracker-token TOKEN, or an invitation\n";
    }
    if address.ip().is_loopback() {
        text += &format!(
            "only this computer can connect; use --listen 0.0.0.0:{} to let others in\n",
            address.port()
        );
    }
    if address.ip().is_unspecified() {
        text.extend(
            tracker
                .reachable_at()
                .iter()
                .map(|reachable| format!("others can join with --tracker {reachable}\n")),
        );
    }
    let mut out = io::stdout().lock();
    out.write_all(text.as_bytes())?;
    out.flush()
}
