//! The process that has a task for the node. It finds the node or starts one, and prints what comes back.

use std::fs::File;
use std::io::{self, BufReader, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use decury_cli::platform::local_socket::{Stream, set_read_timeout};
use decury_cli::{data_dir, platform, private_file};
use thiserror::Error;

use super::address;
use super::frames::{self, Call, Reply, Task};
pub(crate) use super::frames::{Exit, NOT_YET, REFUSED};
use super::terminal::AttachedTerminal;

/// The file that a client locks while it starts a node.
const STARTING: &str = "%starting";
/// The file with the stderr of the latest node in the background.
const LOG: &str = "%log";
/// Time for a program that has locked the data directory to open its socket.
const LISTENS_WITHIN: Duration = Duration::from_secs(3);
/// Time for a node to take a task. It may be checking a large store, or waiting for its tracker.
const ANSWERS_WITHIN: Duration = Duration::from_secs(10);
const LOOK_EVERY: Duration = Duration::from_millis(5);

#[derive(Debug, Error)]
pub(crate) enum ClientError {
    #[error(
        "another program uses the data directory {0}, perhaps an older decury; quit it there, and try again"
    )]
    Silent(PathBuf),
    #[error("the running node does not answer; it may be stopped with Ctrl-Z, or still be starting")]
    Stuck,
    #[error("the running node is of a newer version; use that one, or decury stop")]
    Newer,
    /// The last line of the node that this client has started.
    #[error("{0}")]
    NotStarted(String),
    #[error("the node has ended unexpectedly{0}")]
    Lost(&'static str),
    #[error("cannot use the data directory {0}: {1}")]
    Directory(PathBuf, io::Error),
    #[error("cannot write to the output: {0}")]
    Output(io::Error),
    #[error("system error: {0}")]
    System(#[from] io::Error),
}

/// A task that a node has accepted.
#[derive(Debug)]
pub(crate) struct Client {
    socket: Arc<Stream>,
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

/// Gives a task to the node that runs in a data directory. Returns `None` if there is none.
pub(crate) fn call(directory: &Path, call: &Call) -> Result<Option<Client>, ClientError> {
    let mut deadline = Instant::now() + LISTENS_WITHIN;
    while data_dir::is_taken(directory) {
        if let Ok(socket) = address::connect(directory) {
            if let Some(client) = Client::begin(socket, call)? {
                return Ok(Some(client));
            }
            deadline = Instant::now() + LISTENS_WITHIN;
            thread::sleep(10 * LOOK_EVERY);
        } else if Instant::now() >= deadline {
            return Err(ClientError::Silent(directory.to_owned()));
        }
        thread::sleep(LOOK_EVERY);
    }
    Ok(None)
}

/// Does the same, but starts a node with this command if there is none.
pub(crate) fn call_or_start(directory: &Path, task: &Call, mut node: Command) -> Result<Client, ClientError> {
    if let Some(client) = call(directory, task)? {
        return Ok(client);
    }
    let unusable = |error| ClientError::Directory(directory.to_owned(), error);
    private_file::create_dir_all(directory).map_err(unusable)?;
    let create = |name| private_file::open(&directory.join(name), File::options().create(true).append(true));
    let starting = create(STARTING).map_err(unusable)?;
    starting.lock().map_err(unusable)?;
    if let Some(client) = call(directory, task)? {
        return Ok(client);
    }
    _ = std::fs::remove_file(directory.join(LOG));
    platform::detach(&mut node);
    let log = create(LOG).map_err(unusable)?;
    let mut child = node.stdin(Stdio::null()).stdout(Stdio::null()).stderr(log).spawn()?;
    let said = || std::fs::read_to_string(directory.join(LOG)).unwrap_or_default();
    loop {
        let has_ended = has_ended(&mut child);
        match call(directory, task) {
            Ok(Some(client)) => return Ok(Client { first_words: Some(said()), ..client }),
            // It may be converting its store.
            Ok(None) | Err(ClientError::Stuck) => {}
            Err(error) => return Err(error),
        }
        if has_ended {
            let said = said();
            let last = said.lines().last().unwrap_or("the node has not started");
            return Err(ClientError::NotStarted(
                last.split_once(": ").map_or(last, |(_, why)| why).to_owned(),
            ));
        }
        thread::sleep(LOOK_EVERY);
    }
}

fn has_ended(child: &mut Child) -> bool {
    !matches!(child.try_wait(), Ok(None))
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
            };
            match written {
                // The reader has had enough, as `head` does.
                Err(error) if error.kind() == ErrorKind::BrokenPipe => return Ok(Exit::default()),
                written => written.map_err(ClientError::Output)?,
            }
        };
        drop(terminal);
        if exit.ends_node {
            _ = io::copy(&mut self.replies, &mut io::sink());
        }
        Ok(exit)
    }

    fn next(&mut self) -> Result<Reply, ClientError> {
        frames::read(&mut self.replies).map_err(|error| match (error.kind(), &self.task) {
            (ErrorKind::InvalidData, _) => ClientError::Newer,
            (_, Task::Send { .. }) => {
                ClientError::Lost("; decury tail shows whether it has kept the message")
            }
            _ => ClientError::Lost("; start it again"),
        })
    }
}
