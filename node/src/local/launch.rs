//! Starts a node in the background. Both ends are here: the client that asks for it, and the node's first steps.
//!
//! The node's stdin brings what the client has read from pipes that the options name. Its stdout takes what it says
//! until it is ready, because a full disk has no room for that in the log.

use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, BufRead as _, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use decury_desktop::{daemon, notification};
use decury_files::data_dir::DataError;
use decury_files::{pipe, private_file};
use decury_platform::status::{self, STARTED};

use super::client::{Client, ClientError, call};
use super::frames::Call;

/// The file that a client locks while it starts a node.
const STARTING: &str = "%starting";
/// The file with the stderr of the latest node in the background.
const LOG: &str = "%log";
/// How often a client starts a node that is gone again before it can call.
const STARTS_MAX: usize = 3;
/// What a node says if its data takes long to open. Its client shows this line at once, and all others after the start.
pub(crate) const SLOW_START: &str =
    "opening your data takes a while, as it can after an upgrade or a deletion";

/// What starts a node.
pub(crate) struct Launch {
    pub(crate) command: Command,
    /// Whether no one reads this process's output, so that the desktop must show its words.
    pub(crate) is_unread: bool,
}

/// The path and the content of each pipe, as the node reads them from its stdin.
type Pipes = Vec<(OsString, Vec<u8>)>;

/// Gives a task to the node that runs in a data directory, and starts one with this command if there is none.
pub(crate) fn call_or_start(directory: &Path, task: &Call, node: &mut Launch) -> Result<Client, ClientError> {
    if let Some(client) = call(directory, task)? {
        return Ok(client);
    }
    let _turn = take_turn(directory)?;
    if let Some(client) = call(directory, task)? {
        return Ok(client);
    }
    // Other clients may use the new node first, and it may end with the last of them before this one has called.
    for _ in 0..STARTS_MAX {
        let (said, has_started) = start(directory, node)?;
        // A node that has failed may have lost the directory to one in a terminal.
        if let Some(mut client) = call(directory, task)? {
            client.first_words = has_started.then_some(said);
            return Ok(client);
        }
        if !has_started {
            return Err(failure(directory, &said));
        }
    }
    Err(failure(directory, ""))
}

/// Starts a process that has no socket, unless it `is_running`. Its log goes into this directory.
pub(crate) fn start_once(
    directory: &Path,
    is_running: impl Fn() -> bool,
    mut node: Launch,
) -> Result<(), ClientError> {
    let _turn = take_turn(directory)?;
    if is_running() {
        return Ok(());
    }
    let (said, has_started) = start(directory, &mut node)?;
    if has_started { Ok(()) } else { Err(failure(directory, &said)) }
}

/// Returns the last words of a node that has ended: of those that it has `said`, or else of its log.
fn failure(directory: &Path, said: &str) -> ClientError {
    let log = fs::read_to_string(directory.join(LOG)).unwrap_or_default();
    let last = said.lines().last().or(log.lines().last()).unwrap_or("the node has not started");
    ClientError::NotStarted(last.split_once(": ").map_or(last, |(_, why)| why).to_owned())
}

/// Waits until no other client starts a node. On a full disk they race instead, and the directory's lock decides.
fn take_turn(directory: &Path) -> Result<Option<File>, DataError> {
    let path = directory.join(STARTING);
    let opened = private_file::create_dir_all(directory)
        .and_then(|()| private_file::open(&path, File::options().create(true).append(true)));
    match opened.and_then(|file| file.lock().map(|()| file)) {
        Ok(file) => Ok(Some(file)),
        Err(error) if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) => {
            Ok(None)
        }
        Err(error) => Err(DataError::of(error, &path)),
    }
}

/// Starts the node, and waits until it is ready or has ended. Returns what it has said, and whether it is ready.
fn start(directory: &Path, launch: &mut Launch) -> io::Result<(String, bool)> {
    let node = &mut launch.command;
    let log = directory.join(LOG);
    _ = fs::remove_file(&log);
    let log = private_file::open(&log, File::options().create(true).append(true));
    daemon::detach(node)?;
    node.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log.map_or_else(|_| Stdio::null(), Stdio::from));
    let mut child = node.spawn()?;
    if let Some(input) = child.stdin.take() {
        let pipes = Pipes::from_iter(
            pipe::contents().into_iter().map(|(path, bytes)| (path.into_os_string(), bytes)),
        );
        // A node that has ended already says why.
        _ = serde_json::to_writer(io::BufWriter::new(input), &pipes);
    }
    let mut said = String::new();
    for line in child.stdout.take().map(BufReader::new).into_iter().flat_map(|output| output.lines()) {
        let line = line?;
        if line == STARTED {
            return Ok((said, true));
        }
        if line == SLOW_START {
            tell_of_slow_start(launch.is_unread);
        } else {
            said += &format!("{line}\n");
        }
    }
    child.wait()?;
    Ok((said, false))
}

fn tell_of_slow_start(is_unread: bool) {
    status::print_status(SLOW_START);
    if is_unread && let Err(error) = notification::notify("Decury is starting", SLOW_START, None) {
        log::info!("cannot show the slow start on the desktop: {error}");
    }
}

/// Takes the first steps of a node that a client has started. Call this before anything else.
pub(crate) fn arrive() {
    daemon::leave_caller();
    // The input is empty after a restart.
    let pipes: Pipes = serde_json::from_reader(io::stdin().lock()).unwrap_or_default();
    pipe::remember(pipes.into_iter().map(|(path, bytes)| (path.into(), bytes)));
    status::copy_to_starter();
}

#[cfg(all(test, unix))]
mod tests {
    use decury_test_support::ScratchDir;

    use super::super::frames::Task;
    use super::*;

    #[test]
    fn a_node_that_has_ended_before_the_call_is_started_again() {
        let scratch = ScratchDir::new();
        let mut command = Command::new("sh");
        command.args(["-c", "echo >>\"$0\"; echo \"$1\""]).arg(scratch.join("starts")).arg(STARTED);
        let mut launch = Launch { command, is_unread: false };
        let call = Call { task: Task::Start, directory: OsString::new(), joins: Vec::new(), desktop: None };
        assert!(call_or_start(&scratch, &call, &mut launch).is_err());
        assert_eq!(fs::read_to_string(scratch.join("starts")).unwrap().lines().count(), STARTS_MAX);
    }
}
