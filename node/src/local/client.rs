//! The process that has a task for the node. It finds the node, and prints what comes back.

use std::io::{self, BufReader, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use decury_desktop::daemon::{self, Force};
use decury_desktop::local_socket::{Stream, set_read_timeout};
use decury_files::data_dir::{self, DataError};
use decury_files::owner::ForeignOwner;
use decury_platform::terminal;
use thiserror::Error;

use super::address::{self, PROCESS_FILE};
use super::frames::{self, Call, Reply, Task};
pub(crate) use super::frames::{Exit, NOT_YET, REFUSED};
use super::terminal::AttachedTerminal;

/// Time for a program that has locked the data directory to open its socket, or to notice that it is gone.
const LISTENS_WITHIN: Duration = Duration::from_secs(5);
/// Time for a node to take a task. It may be checking a large store, or waiting for its tracker.
const ANSWERS_WITHIN: Duration = Duration::from_secs(10);
/// Time for a node to end after a signal.
const ENDS_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(5);

#[derive(Debug, Error)]
pub(crate) enum ClientError {
    #[error(
        "another program uses the data directory {0}, perhaps an older decury or a restore; end it, and try again"
    )]
    Silent(PathBuf),
    #[error(
        "the running node (process {0}) has no socket in {1}, and cannot make one ({2}); decury stop ends it"
    )]
    NoSocket(u32, PathBuf, io::Error),
    #[error("the running node belongs to {0}, and only that user can reach or stop it, as with sudo")]
    OtherUser(String),
    #[error(
        "the running node does not answer; it may be suspended with Ctrl-Z, or still be starting. decury stop ends it"
    )]
    Stuck,
    #[error("cannot end the running node (process {0}): {1}")]
    Unstoppable(u32, io::Error),
    #[error("the running node is of a newer version; use that one, or decury stop")]
    Newer,
    /// The last line of the node that this client has started.
    #[error("{0}")]
    NotStarted(String),
    #[error("the node has ended unexpectedly{0}")]
    Lost(&'static str),
    #[error(transparent)]
    Data(#[from] DataError),
    #[error("cannot write to the output: {0}")]
    Output(io::Error),
    #[error("system error: {0}")]
    System(#[from] io::Error),
}

/// A task that a node has accepted.
#[derive(Debug)]
pub(crate) struct Client {
    pub(super) socket: Arc<Stream>,
    replies: BufReader<SharedSocket>,
    task: Task,
    /// What the node has said so far, if this client has started it.
    pub(crate) first_words: Option<String>,
    /// The result of a task that the node has refused to begin.
    refusal: Option<Exit>,
}

#[derive(Debug)]
struct SharedSocket(Arc<Stream>);

impl io::Read for SharedSocket {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        (&*self.0).read(buffer)
    }
}

/// Whether a node, or another program, uses a data directory.
pub(crate) fn is_running(directory: &Path) -> bool {
    data_dir::is_taken(directory) || process(directory).is_some()
}

fn process(directory: &Path) -> Option<u32> {
    daemon::marked_by(&directory.join(PROCESS_FILE))
}

/// Gives a task to the node that runs in a data directory. Returns `None` if there is none.
pub(crate) fn call(directory: &Path, call: &Call) -> Result<Option<Client>, ClientError> {
    let mut deadline = Instant::now() + LISTENS_WITHIN;
    while is_running(directory) {
        match address::connect(directory) {
            Ok(socket) => {
                if let Some(client) = Client::begin(socket, call)? {
                    return Ok(Some(client));
                }
                // The node is ending.
                deadline = Instant::now() + LISTENS_WITHIN;
                thread::sleep(10 * LOOK_EVERY);
            }
            Err(error) => {
                if let Some(foreign) = ForeignOwner::behind(&error, &directory.join("%socket")) {
                    return Err(ClientError::OtherUser(foreign.owner));
                }
                if Instant::now() >= deadline {
                    return Err(match process(directory) {
                        Some(process) => ClientError::NoSocket(process, directory.to_owned(), error),
                        None => ClientError::Silent(directory.to_owned()),
                    });
                }
            }
        }
        thread::sleep(LOOK_EVERY);
    }
    Ok(None)
}

/// Ends the node that runs in a data directory, with signals if it cannot be asked. Returns `None` if there is none.
pub(crate) fn stop(directory: &Path, task: &Call) -> Result<Option<Exit>, ClientError> {
    let failure = match call(directory, task) {
        Ok(client) => return client.map(|client| client.finish(|_| {})).transpose(),
        Err(failure @ ClientError::OtherUser(_)) => return Err(failure),
        Err(failure) => failure,
    };
    let Some(node) = process(directory) else { return Err(failure) };
    log::info!("ending the node with a signal: {failure}");
    // Its store survives a crash, so the last resort loses nothing that was saved.
    for force in [Force::Ask, Force::Kill] {
        daemon::end(node, force).map_err(|error| ClientError::Unstoppable(node, error))?;
        let deadline = Instant::now() + ENDS_WITHIN;
        while Instant::now() < deadline {
            if process(directory) != Some(node) {
                return Ok(Some(Exit::default()));
            }
            thread::sleep(LOOK_EVERY);
        }
    }
    Err(ClientError::Unstoppable(node, ErrorKind::TimedOut.into()))
}

impl Client {
    /// Returns `None` if the node ends without having begun the task.
    fn begin(socket: Stream, call: &Call) -> Result<Option<Client>, ClientError> {
        let socket = Arc::new(socket);
        let mut replies = BufReader::new(SharedSocket(socket.clone()));
        set_read_timeout(&socket, Some(ANSWERS_WITHIN));
        let refusal = match frames::write(&*socket, call).and_then(|()| frames::read(&mut replies)) {
            Ok(Reply::Accepted) => None,
            Ok(Reply::Exit(refusal)) => Some(refusal),
            Err(error) if error.kind() == ErrorKind::InvalidData => return Err(ClientError::Newer),
            Err(error) if error.kind() == ErrorKind::WouldBlock => return Err(ClientError::Stuck),
            _ => return Ok(None),
        };
        set_read_timeout(&socket, None);
        Ok(Some(Client { socket, replies, task: call.task.clone(), first_words: None, refusal }))
    }

    /// Passes on the task's output until it is done. `open` gets the address of the page.
    pub(crate) fn finish(mut self, open: impl Fn(&str)) -> Result<Exit, ClientError> {
        if let Some(refusal) = self.refusal {
            return Ok(refusal);
        }
        if matches!(self.task, Task::Tail { follows: true, .. }) {
            terminal::after_reader_leaves(|| std::process::exit(0))?;
        }
        let has_screen = matches!(self.task, Task::Screen { .. });
        let terminal = has_screen.then(|| AttachedTerminal::take(self.socket.clone())).transpose()?;
        let exit = loop {
            let written = match (self.next()?, &terminal) {
                (Reply::Exit(exit), _) => break exit,
                (Reply::Output(text), Some(terminal)) => terminal.write(text.as_bytes()),
                (Reply::Output(text), None) => io::stdout().write_all(text.as_bytes()),
                (Reply::Suspend, Some(terminal)) => terminal.suspend(),
                (Reply::Page(url), _) => {
                    open(&url);
                    Ok(())
                }
                (Reply::Accepted | Reply::Ending | Reply::Suspend, _) => Ok(()),
                (Reply::Reading | Reply::Sent | Reply::Id(_) | Reply::Notice(_), _) => Ok(()),
            };
            match written {
                // The reader has had enough, as `head` does.
                Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(Exit::default()),
                written => written.map_err(ClientError::Output)?,
            }
        };
        drop(terminal);
        Ok(self.conclude(exit))
    }

    /// Waits until a node that ends with the task has freed its data directory.
    pub(super) fn conclude(mut self, exit: Exit) -> Exit {
        if exit.ends_node {
            _ = io::copy(&mut self.replies, &mut io::sink());
        }
        exit
    }

    pub(super) fn next_reply(&mut self) -> io::Result<Reply> {
        match self.refusal.take() {
            Some(refusal) => Ok(Reply::Exit(refusal)),
            None => frames::read(&mut self.replies),
        }
    }

    fn next(&mut self) -> Result<Reply, ClientError> {
        self.next_reply().map_err(|error| match (error.kind(), &self.task) {
            (ErrorKind::InvalidData, _) => ClientError::Newer,
            (_, Task::Send { .. }) => {
                ClientError::Lost("; decury tail shows whether it has kept the message")
            }
            _ => ClientError::Lost("; start it again"),
        })
    }
}
