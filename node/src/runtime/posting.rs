//! The text and the file of `decury send`, from its arguments or from pipes.

use std::ffi::OsString;
use std::io::{self, IsTerminal as _, Read as _};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{RecvTimeoutError, bounded};
use decury::base::limits::MESSAGE_MAX;
use decury_engine::user_files::PipedFile;
use decury_files::owner;
use decury_files::pipe;
use decury_files::small_text::{self, BOM, TextError};
use decury_model::UPLOADS;
use decury_model::without_styles;
use decury_platform::status::print_status;
use thiserror::Error;

/// The most input to read: the longest message in UTF-16 with a carriage return in each line, and as much for colours.
const INPUT_MAX: usize = 8 * MESSAGE_MAX;
/// The name under which the content of a pipe is offered, unless an option has one.
const PIPE_NAME: &str = "input";
/// The time after which an input that is still open may be a log that never ends.
const HINT_AFTER: Duration = Duration::from_secs(5);

#[derive(Debug, Error)]
pub(super) enum PostingError {
    #[error("the text was not sent: {0}")]
    NoText(#[from] TextError),
    #[error(
        "the text was not sent, because a message has at most {MESSAGE_MAX} bytes; send more with --file"
    )]
    TooLong,
    #[error("the text is empty, so nothing was sent")]
    Empty,
    #[error("the input can be the text or the file, but not both")]
    InputTwice,
    #[error("--file-name names the content of a pipe, so it needs --file - or a named pipe")]
    NoPipe,
    #[error(
        "the data directory {0} belongs to another user, whose node could not read the pipe's content; run this as that user"
    )]
    Foreign(PathBuf),
    #[error("cannot keep the content of {0} in the data directory: {1}; file not sent")]
    Unsaved(PathBuf, io::Error),
}

/// Returns the message, if there is one.
pub(super) fn text(argument: Option<&OsString>, file: Option<&Path>) -> Result<Option<String>, PostingError> {
    // An alert with a wrong character is better than none.
    let text = match argument {
        None if file.is_some() => return Ok(None),
        Some(text) if text != "-" => text.to_string_lossy().into_owned(),
        _ if file.is_some_and(pipe::is_standard) => return Err(PostingError::InputTwice),
        _ => read_input()?,
    };
    let text = without_styles(&text).into_owned();
    if small_text::trim(&text).is_empty() {
        Err(PostingError::Empty)
    } else if text.len() > MESSAGE_MAX {
        Err(PostingError::TooLong)
    } else {
        Ok(Some(text))
    }
}

/// Reads the whole input as one text, without its last line break.
fn read_input() -> Result<String, PostingError> {
    pipe::claim_input().map_err(TextError::from)?;
    explain_typing("message");
    let (_reading, has_ended) = bounded::<()>(0);
    // The hint is no reason to fail.
    _ = thread::Builder::new().name("hint".to_owned()).spawn(move || {
        if has_ended.recv_timeout(HINT_AFTER) == Err(RecvTimeoutError::Timeout) && !io::stdin().is_terminal()
        {
            print_status(
                "the input is sent as one message when it ends; add --lines to post each line as it comes",
            );
        }
    });
    let mut bytes = Vec::new();
    io::stdin().take(INPUT_MAX as u64 + 1).read_to_end(&mut bytes).map_err(TextError::from)?;
    if bytes.len() > INPUT_MAX {
        return Err(PostingError::TooLong);
    }
    let text = small_text::characters_lossy(&bytes)?.replace("\r\n", "\n").replace('\r', "\n");
    // The code that ends a colour may follow the last line break.
    let text = without_styles(text.trim_start_matches(BOM));
    Ok(text.strip_suffix('\n').unwrap_or(&text).to_owned())
}

/// Prepares to read the input line by line.
pub(super) fn begin_lines() -> Result<(), PostingError> {
    pipe::claim_input().map_err(TextError::from)?;
    explain_typing("messages");
    Ok(())
}

fn explain_typing(what: &str) {
    if io::stdin().is_terminal() {
        let end = if cfg!(windows) { "Ctrl-Z" } else { "Ctrl-D" };
        print_status(&format!("type the {what}, and then {end} in an empty line"));
    }
}

/// Saves the file in the data directory if it comes from a pipe, because others fetch it later, and more than once.
pub(super) fn piped_file(
    file: Option<&Path>,
    name: Option<&str>,
    directory: &Path,
) -> Result<Option<PipedFile>, PostingError> {
    let Some(path) = file.filter(|path| pipe::is_pipe(path) || pipe::is_of_this_process(path)) else {
        return if name.is_some() { Err(PostingError::NoPipe) } else { Ok(None) };
    };
    // A device may never end. The node refuses it.
    if pipe::is_device(path) {
        return Ok(None);
    }
    if owner::handover(directory).is_some() {
        return Err(PostingError::Foreign(directory.to_owned()));
    }
    if pipe::is_standard(path) {
        explain_typing("file");
    }
    let saved = pipe::open(path)
        .and_then(|pipe| PipedFile::save(&directory.join(UPLOADS), name.unwrap_or(PIPE_NAME), pipe));
    saved.map(Some).map_err(|error| PostingError::Unsaved(pipe::input_name(path), error))
}
