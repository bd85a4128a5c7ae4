//! Reads the file of `--token-file`.

use std::path::{Path, PathBuf};

use decury_files::small_text::{self, TextError};
use thiserror::Error;

use crate::protocol::token::TrackerToken;

/// Largest file with a token, in bytes.
const FILE_MAX: u64 = 4096;

/// The reason why a file gives no token. No message repeats the file's content.
#[derive(Debug, Error)]
pub(crate) enum TokenFileError {
    #[error("cannot read the token file {0}: {1}")]
    Unreadable(PathBuf, TextError),
    #[error("the token file {0} is empty; write a long random text into it")]
    Empty(PathBuf),
    #[error("the token file {0} has several lines; keep only the one with the token")]
    Lines(PathBuf),
}

pub(crate) fn read(path: &Path) -> Result<TrackerToken, TokenFileError> {
    let text = small_text::read(path, FILE_MAX)
        .map_err(|error| TokenFileError::Unreadable(path.to_owned(), error))?;
    let text = small_text::trim(&text);
    if text.contains('\n') {
        return Err(TokenFileError::Lines(path.to_owned()));
    }
    text.parse().map_err(|_| TokenFileError::Empty(path.to_owned()))
}
