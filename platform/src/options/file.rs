//! Reads a configuration file, within bounds, into settings that are not checked yet.
//!
//! The file is TOML, with one `key = value` for each option. A value is a text, a number, `true` or `false`, or a
//! list of texts or numbers.

use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use clap::{Arg, Command};
use decury_files::small_text::{self, TextError};
use thiserror::Error;
use toml::de::{DeTable, DeValue};

use super::setting::{OptionSource, Setting, Value, find};
use super::{CONFIG, switch};
use crate::harmless;

/// Largest size of a file in bytes, far more than all options need.
const FILE_MAX: u64 = 64 * 1024;

/// The reason why a configuration file cannot be used: one line for the user.
#[derive(Debug, Error)]
pub enum FileError {
    /// The file cannot be read, or is no short text.
    #[error("cannot read the configuration file {}: {}", .0.display(), .1)]
    Unreadable(PathBuf, TextError),
    /// The path is not a regular file, but a directory or a pipe.
    #[error("the configuration {} is not a regular file", .0.display())]
    NoFile(PathBuf),
    #[error("{}:{line}: {why}", .path.display())]
    Line {
        path: PathBuf,
        /// The line's number, starting at 1.
        line: usize,
        /// The error, or what was expected, in one line.
        why: String,
    },
}

/// Reads a file that must exist, or a pipe.
pub(crate) fn read<'a>(program: &'a Command, path: &Path) -> Result<Vec<Setting<'a>>, FileError> {
    let unreadable = |error| FileError::Unreadable(path.to_owned(), error);
    if path.is_dir() {
        return Err(FileError::NoFile(path.to_owned()));
    }
    let text = small_text::read(path, FILE_MAX).map_err(unreadable)?;
    let line_at = |at: usize| 1 + text.bytes().take(at).filter(|&byte| byte == b'\n').count();
    let wrong = |line, why: String| FileError::Line { path: path.to_owned(), line, why };
    let table = DeTable::parse(&text).map_err(|error| {
        let line = line_at(error.span().map_or(0, |span| span.start));
        let cause = text.lines().nth(line - 1).and_then(unseen_cause);
        wrong(line, cause.or(error.message().lines().next()).unwrap_or("invalid TOML").to_owned())
    })?;
    let mut entries: Vec<_> = table.into_inner().into_iter().collect();
    entries.sort_by_key(|(key, _)| key.span().start);
    let mut settings = Vec::new();
    for (key, value) in entries {
        let line = line_at(key.span().start);
        if value.get_ref().is_table() {
            return Err(wrong(line, "expected key = value; the file has no [sections]".to_owned()));
        }
        let option = option(program, key.get_ref()).map_err(|why| wrong(line, why))?;
        let value = setting(option, value.into_inner()).map_err(|why| wrong(line, why.to_owned()))?;
        settings.push(Setting { option, source: OptionSource::File(path.to_owned(), line), value });
    }
    Ok(settings)
}

/// Reads a file that may be missing. That includes a path that leads through a regular file.
pub(crate) fn read_if_there<'a>(program: &'a Command, path: &Path) -> Result<Vec<Setting<'a>>, FileError> {
    // No one writes to a pipe that no option names, so opening it would block for ever.
    if decury_files::pipe::is_pipe(path) {
        return Err(FileError::NoFile(path.to_owned()));
    }
    match read(program, path) {
        Err(FileError::Unreadable(_, TextError::Unreadable(error)))
            if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) =>
        {
            Ok(Vec::new())
        }
        other => other,
    }
}

/// Explains a line that is invalid although it looks right, as word processors and web pages produce them.
fn unseen_cause(line: &str) -> Option<&'static str> {
    if line.starts_with("```") {
        return Some("this line is a fence of Markdown and no part of the configuration; remove it");
    }
    let outside_of_text = line.split(['"', '\'', '#']).next().unwrap_or_default();
    if outside_of_text.contains(['“', '”', '„', '‘', '’']) {
        return Some("these are typographic quotes; use straight ones, as in name = \"ann\"");
    }
    let is_odd = |c: char| !c.is_ascii() && (c.is_whitespace() || c == '\u{200b}');
    outside_of_text.contains(is_odd).then_some("this line has a no-break or invisible space; type it again")
}

fn option<'a>(program: &'a Command, key: &str) -> Result<&'a Arg, String> {
    match find(program, &key.to_ascii_lowercase()) {
        Some(option) if option.get_long() == Some(CONFIG) => {
            Err(format!("{key} works only on the command line, not in a file"))
        }
        Some(option) => Ok(option),
        None => {
            Err(format!("unknown option {}; write it as --help does, without the leading --", harmless(key)))
        }
    }
}

fn setting(option: &Arg, value: DeValue<'_>) -> Result<Value, &'static str> {
    match value {
        DeValue::Boolean(on) => Ok(Value::Switch(on)),
        DeValue::Array(items) => {
            let items = items.into_iter().map(|item| scalar(item.into_inner()));
            items.collect::<Result<_, _>>().map(Value::Texts)
        }
        value => {
            let text = scalar(value)?;
            Ok(switch::position(option, &text.to_string_lossy())
                .map_or(Value::Texts(vec![text]), Value::Switch))
        }
    }
}

fn scalar(value: DeValue<'_>) -> Result<OsString, &'static str> {
    match value {
        DeValue::String(text) => Ok(text.into_owned().into()),
        DeValue::Integer(number) => Ok(number.to_string().into()),
        DeValue::Float(number) => Ok(number.to_string().into()),
        _ => Err("expected text in quotes, a number, true, false, or a list of texts, as in [\"a\", \"b\"]"),
    }
}
