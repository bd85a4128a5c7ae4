//! What a client and the node say to each other: one value in JSON on each line.
//!
//! The two may be of different releases. So these types only ever gain variants, and fields that have a default.

use std::ffi::OsString;
use std::io::{self, BufRead, Read as _, Write};
use std::time::Duration;

use decury::base::id::MessageId;
use decury_model::DisplayName;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

/// The longest line in bytes. A picture of a very large terminal fits.
const LINE_MAX: u64 = 16 * 1024 * 1024;

/// The exit code of a task that has failed, or of a message that is not kept.
pub(crate) const REFUSED: u8 = 1;
/// The exit code of `send` for a message that waits on this computer, and of `status` without a node.
pub(crate) const NOT_YET: u8 = 3;

/// The number of lines of `send --lines` that may wait for the node. Twice as many can wait in a session.
pub(super) const LINES_AHEAD: usize = 32;

/// A client's first line.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    pub(crate) task: Task,
    /// The client's working directory.
    pub(crate) directory: OsString,
    /// The commands that the client's options stand for.
    pub(crate) joins: Vec<String>,
    /// The client's desktop session, if the user sits at it.
    #[serde(default)]
    pub(crate) desktop: Option<String>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Task {
    Start,
    Stop,
    Status {
        json: bool,
    },
    Page,
    Screen {
        size: (u16, u16),
        colours: bool,
        note: Option<String>,
    },
    Send {
        to: String,
        text: Option<String>,
        file: Option<OsString>,
        wait: Duration,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_original: bool,
    },
    Tail {
        chat: Option<String>,
        last: usize,
        follows: bool,
        json: bool,
        colours: bool,
    },
    SendLines {
        to: String,
        wait: Duration,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        resumes: Option<Resumption>,
    },
}

/// Where `send --lines` was when its node ended.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct Resumption {
    /// The time of day at its start, in microseconds since 1970.
    pub(super) since: u64,
    /// The message with its last safe line.
    pub(super) after: Option<MessageId>,
    /// The number of the next lines that a former node has got, and may have kept.
    pub(super) doubtful: usize,
}

/// The further lines of a client with a screen, or of `send --lines`.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Input {
    Keys(Vec<u8>),
    /// The terminal has this size, and may have lost its picture.
    Size(u16, u16),
    /// A message, with its number in the input.
    Line(u64, String),
    /// No more messages follow.
    End,
}

/// A line of the node.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Reply {
    /// The task has begun.
    Accepted,
    /// The node is about to end. It has done nothing of the task, or that is `send --lines`, which goes on with the next node.
    Ending,
    /// Text for stdout.
    Output(String),
    /// The user has pressed Ctrl-Z.
    Suspend,
    /// The address of the page.
    Page(String),
    Exit(Exit),
    /// The task takes lines from now on.
    Reading,
    /// The oldest line is safe: this computer's disk has it.
    Sent,
    /// The message with the line that the next `Sent` is about.
    Id(MessageId),
    /// Text for stderr.
    Notice(String),
}

/// The result of a task.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Exit {
    pub(crate) code: u8,
    /// Text for stderr.
    pub(crate) words: Option<String>,
    /// Whether the node ends now. It closes the socket once its data directory is free.
    pub(crate) ends_node: bool,
    /// The display name of the node's user.
    pub(crate) display_name: Option<DisplayName>,
}

impl Exit {
    pub(super) fn saying(code: u8, words: String) -> Exit {
        Exit { code, words: Some(words), ..Exit::default() }
    }
}

pub(super) fn write(mut socket: impl Write, frame: &impl Serialize) -> io::Result<()> {
    let mut line = serde_json::to_vec(frame)?;
    line.push(b'\n');
    socket.write_all(&line)
}

/// Reads a frame. One that this release does not know is an error of the kind `InvalidData`.
pub(super) fn read<T: DeserializeOwned>(socket: &mut impl BufRead) -> io::Result<T> {
    let mut line = Vec::new();
    socket.take(LINE_MAX).read_until(b'\n', &mut line)?;
    if !line.ends_with(b"\n") {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    serde_json::from_slice(&line).map_err(|_| io::ErrorKind::InvalidData.into())
}
