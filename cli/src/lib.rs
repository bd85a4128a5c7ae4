//! Parses command lines with configuration files, opens data directories and databases, and lists the signals that end a
//! program.
//!
//! Each option is defined once, for clap. A setting in the [`file`](mod@file) becomes the *default* of its option, so
//! that clap's own precedence holds: the command line, then the environment, then the file, then the option's own
//! default. The option's own parser checks each setting separately, so that an error can name the line. The same
//! precedence holds between options that cannot be used together (`arg_conflicts`).

mod apply;
mod arg_conflicts;
pub mod data_dir;
pub mod database;
pub mod file;
mod hint;
pub mod private_file;
pub mod signals;
pub mod small_text;
#[cfg(test)]
mod temp_dir;
pub mod typed_path;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Parser};
use etcetera::BaseStrategy as _;

use file::{ConfigFile, FileError};

/// The option that names the configuration file. A program that supports one defines it as an `Option<PathBuf>`.
const CONFIG: &str = "config";

/// Parses this process's command line, environment and configuration file.
///
/// `name` is the name of the default file, in the directory `decury` where XDG keeps configuration. After `--help`
/// and `--version` the process ends with code 0. If an input is invalid, it ends with code 2 and a line on stderr.
pub fn parse<P: Parser>(name: &str) -> P {
    parse_from(std::env::args_os().collect(), default_file(name)).unwrap_or_else(|error| end(&error))
}

/// Like [`parse`], with these arguments, which begin with the program's name.
///
/// The file at `default` may be missing. A file that the arguments name must exist.
pub fn parse_from<P: Parser>(arguments: Vec<OsString>, default: Option<PathBuf>) -> Result<P, clap::Error> {
    let free = arg_conflicts::freed(P::command());
    let matches = free.clone().try_get_matches_from(&arguments);
    let matches = matches.map_err(|error| hint::with_equals_sign(&free, &arguments).unwrap_or(error))?;
    let file = read(&matches, default).map_err(refused)?;
    let losers = arg_conflicts::losers(&P::command(), &matches, file.as_ref())?;
    let mut command = arg_conflicts::without(free, &losers);
    if let Some(file) = file {
        command = apply::with_defaults(command, &file, &losers).map_err(refused)?;
    }
    P::from_arg_matches(&command.try_get_matches_from(&arguments)?)
}

/// Ends the process: with code 0 after `--help` and `--version`, with code 2 and one line on stderr after an error.
pub fn end(error: &clap::Error) -> ! {
    if !error.use_stderr() {
        error.exit();
    }
    // If nothing can be written to stderr, the exit code still shows the error.
    _ = writeln!(io::stderr(), "{}", one_line(error));
    std::process::exit(error.exit_code())
}

/// Formats an error as one line, with a hint instead of clap's usage text.
fn one_line(error: &clap::Error) -> String {
    let text = error.to_string();
    let parts = text.lines().map(str::trim).filter(|part| !part.is_empty());
    let parts =
        parts.take_while(|part| !part.starts_with("Usage:") && !part.starts_with("For more information"));
    format!("{} (see --help)", parts.collect::<Vec<_>>().join("; ").replace(":;", ":"))
}

/// Returns the default path of a program's configuration file; `None` if there is no home directory.
pub fn default_file(name: &str) -> Option<PathBuf> {
    let strategy = etcetera::base_strategy::Xdg::new().ok()?;
    Some(strategy.config_dir().join("decury").join(name))
}

/// Reads the configuration file, unless a subcommand is used: the file is for the program itself.
fn read(matches: &ArgMatches, default: Option<PathBuf>) -> Result<Option<ConfigFile>, FileError> {
    if matches.subcommand_name().is_some() {
        return Ok(None);
    }
    match (matches.get_one::<PathBuf>(CONFIG), default) {
        (Some(path), _) => ConfigFile::read(path).map(Some),
        (None, Some(path)) => ConfigFile::read_if_there(&path),
        (None, None) => Ok(None),
    }
}

fn refused(error: FileError) -> clap::Error {
    clap::Error::raw(ErrorKind::ValueValidation, format!("{error}\n"))
}
