//! Sends one request to a running tracker, for the subcommands of the program `tracker`.

use std::fs::{self, File};
use std::io::{self, IsTerminal as _};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use decury::base::id::UserName;
use decury::identity::KeyPair;
use decury::io::{Driver, NoEntropy, random_bytes};
use thiserror::Error;

use crate::data::{DataPlace, KeyError, is_own_file, operator_keys, scratch_file};
use crate::protocol::frame_stream::StreamProtection;
use crate::protocol::messages::{TrackerAnswer, TrackerRefusal, TrackerRequest};
use crate::protocol::status::{TrackerMetrics, TrackerStatus};
use crate::protocol::token::TrackerToken;
use crate::query::{Query, QueryError};
use crate::tcp::Streams;

/// The reason why a subcommand has failed.
#[derive(Debug, Error)]
pub enum AskError {
    /// No tracker has answered, or it has refused the request.
    #[error("{}: {trouble}{}", listed(.trackers), advice(.trouble))]
    Trouble {
        /// The trackers asked.
        trackers: Vec<SocketAddr>,
        /// The error of the last one.
        trouble: QueryError,
    },
    /// The path of a backup cannot be sent to a tracker.
    #[error("the path of the backup must be UTF-8")]
    Path,
    /// A backup would replace one of the tracker's own files.
    #[error("{0} is one of the tracker's own files; choose another name for the backup")]
    OwnFile(PathBuf),
    /// A backup would be printed on a terminal.
    #[error("a backup is no text for a terminal; name a file, or send the output to a pipe")]
    Terminal,
    /// The tracker has not written a backup.
    #[error(
        "the tracker cannot write {0}; its log says why. For a cluster, use `etcdctl snapshot save FILE`"
    )]
    NoBackup(PathBuf),
    /// The tracker knows no key for the name of a ban.
    #[error(
        "{0} has no account and is not signed in, so there is no key to ban; `tracker users` lists the names"
    )]
    NoKey(UserName),
    /// The tracker's own key cannot be read.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The reader has closed the pipe, or the disk is full.
    #[error("cannot write to standard output: {0}")]
    Output(io::Error),
    /// The system provides no random numbers.
    #[error(transparent)]
    Entropy(#[from] NoEntropy),
    /// The system refuses a resource.
    #[error("cannot ask the tracker: {0}")]
    System(#[from] io::Error),
}

fn listed(trackers: &[SocketAddr]) -> String {
    trackers.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(", ")
}

fn advice(trouble: &QueryError) -> &'static str {
    match trouble {
        QueryError::Refused(TrackerRefusal::TokenNeeded | TrackerRefusal::WrongToken) => {
            "; name its file with --token-file"
        }
        _ => "",
    }
}

/// Sends a request to the first tracker that answers, and returns all parts of the answer.
///
/// The tracker recognises its operator by its own keys. Everyone else uses new ones, and needs the token of a
/// closed tracker.
pub fn ask(
    trackers: &[SocketAddr],
    keys: KeyPair,
    token: Option<TrackerToken>,
    question: TrackerRequest,
) -> Result<Vec<TrackerAnswer>, AskError> {
    let mut driver = Driver::new()?;
    let mut streams = Streams::new(&driver)?;
    let protection = StreamProtection::sealed(keys, random_bytes()?);
    let mut query =
        Query::new(driver.now(), trackers.iter().copied(), protection, question).with_token(token);
    loop {
        streams.transmit(&mut driver, &mut query);
        match query.outcome() {
            Some(Ok(answers)) => return Ok(answers.to_vec()),
            Some(Err(trouble)) => return Err(AskError::Trouble { trackers: trackers.to_vec(), trouble }),
            None => {}
        }
        driver.wait(streams.poll_timeout(&query))?;
        streams.receive(&mut driver, &mut query);
    }
}

/// Returns the status of the first tracker that answers.
pub fn status(trackers: &[SocketAddr], token: Option<TrackerToken>) -> Result<TrackerStatus, AskError> {
    let answers = ask(trackers, KeyPair::from_bytes(random_bytes()?), token, TrackerRequest::Status)?;
    match answers[..] {
        [TrackerAnswer::Status(status)] => Ok(status),
        _ => Err(AskError::Trouble { trackers: trackers.to_vec(), trouble: QueryError::NoTracker }),
    }
}

/// Returns a tracker's metrics.
pub(crate) fn metrics(tracker: SocketAddr, token: Option<TrackerToken>) -> Result<TrackerMetrics, AskError> {
    match ask(&[tracker], KeyPair::from_bytes(random_bytes()?), token, TrackerRequest::Metrics)?[..] {
        [TrackerAnswer::Metrics(metrics)] => Ok(metrics),
        _ => Err(AskError::Trouble { trackers: vec![tracker], trouble: QueryError::NoTracker }),
    }
}

/// Sends a request that only the tracker's operator may send. `data` is the place of the tracker's keys.
pub fn operate(
    trackers: &[SocketAddr],
    data: &DataPlace,
    question: TrackerRequest,
) -> Result<Vec<TrackerAnswer>, AskError> {
    ask(trackers, operator_keys(data, port(trackers))?, None, question)
}

/// Lets a tracker copy its data to a file with an absolute path.
pub fn back_up(trackers: &[SocketAddr], data: &DataPlace, file: &Path) -> Result<(), AskError> {
    if is_own_file(data, port(trackers), file) {
        return Err(AskError::OwnFile(file.to_owned()));
    }
    let path = file.to_str().ok_or(AskError::Path)?.bytes().collect();
    match operate(trackers, data, TrackerRequest::Backup { path }) {
        Err(AskError::Trouble { trouble: QueryError::Refused(TrackerRefusal::NotSaved), .. }) => {
            Err(AskError::NoBackup(file.to_owned()))
        }
        answers => answers.map(drop),
    }
}

/// Writes a tracker's data to a pipe. The tracker cannot reach that, so the copy passes through its data directory.
pub fn back_up_to_pipe(trackers: &[SocketAddr], data: &DataPlace, mut pipe: File) -> Result<(), AskError> {
    if pipe.is_terminal() {
        return Err(AskError::Terminal);
    }
    let path = scratch_file(data, port(trackers))?;
    back_up(trackers, data, &path)?;
    let mut copy = File::open(&path)?;
    // The open file stays readable, and an interruption leaves nothing behind.
    fs::remove_file(&path)?;
    io::copy(&mut copy, &mut pipe).map(drop).map_err(AskError::Output)
}

/// Bans the key of a user.
pub fn ban(trackers: &[SocketAddr], data: &DataPlace, user: UserName) -> Result<(), AskError> {
    match operate(trackers, data, TrackerRequest::Ban { user }) {
        Err(AskError::Trouble { trouble: QueryError::Refused(TrackerRefusal::NoAccount), .. }) => {
            Err(AskError::NoKey(user))
        }
        answers => answers.map(drop),
    }
}

/// Returns the port that names the tracker's default data directory.
fn port(trackers: &[SocketAddr]) -> u16 {
    trackers.first().map_or(0, SocketAddr::port)
}
