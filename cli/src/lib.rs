//! The things that both programs need to start: options, lines for the user, and the [`platform`].
//!
//! Each option is defined once, for clap. Its variable and its setting in the [`file`](mod@file) become further arguments,
//! unless a more specific source names the option or one that excludes it (`arg_conflicts`). The order is: the command
//! line, the environment, the file. The option's own parser checks each setting separately, so that an error can name
//! its source. Every option whose value is a `PathBuf` is read by [`typed_path`].
//!
//! clap's own `env` neither cleans values nor names the variable in an error, and a crate for configuration would need
//! each option defined twice. An empty variable is an error, because the default could be another key or directory.

pub mod address;
mod arg_conflicts;
pub mod autostart;
pub mod file;
pub mod given;
pub mod hint;
pub mod platform;
mod setting;
pub mod status;
mod switch;
mod variable;
pub mod version;

use std::any::TypeId;
use std::ffi::OsString;
use std::fmt::Display;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, Resettable, TypedValueParser as _};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, Id, Parser};
use decury_files::typed_path;

use given::GivenOption;
use setting::{OptionSource, Setting, Value};

/// The option that names the configuration file. A program that supports one defines it as an `Option<PathBuf>`.
const CONFIG: &str = "config";

/// Parses these arguments, which begin with the program's name, and this process's environment and configuration file.
///
/// `name` is the name of the default file, in the directory `decury` where XDG keeps configuration. After `--help`
/// and `--version` the process ends with code 0. If an input is invalid, it ends with code 2 and a line on stderr.
pub fn parse<P: Parser>(arguments: Vec<OsString>, name: &str) -> P {
    parse_with_given(arguments, name).0
}

/// Prints this summary and ends the process, if `-h` stands before any command that has a help of its own.
pub fn answer_short_help<P: Parser>(arguments: &[OsString], summary: &str) {
    let defined = P::command();
    let mut options = arguments.iter().skip(1).take_while(|word| defined.find_subcommand(word).is_none());
    if options.any(|option| option == "-h") {
        // Nothing is lost if the reader has closed the pipe.
        _ = std::io::Write::write_all(&mut std::io::stdout(), summary.as_bytes());
        std::process::exit(0);
    }
}

/// Like [`parse`], and also returns the options with which to start the program again.
pub fn parse_with_given<P: Parser>(arguments: Vec<OsString>, name: &str) -> (P, Vec<GivenOption>) {
    resolve(arguments, default_file(name)).unwrap_or_else(|error| end(&error))
}

/// Like [`parse`], but returns errors.
///
/// The file at `default` may be missing. A file that the arguments name must exist.
pub fn parse_from<P: Parser>(arguments: Vec<OsString>, default: Option<PathBuf>) -> Result<P, clap::Error> {
    resolve(arguments, default).map(|(parsed, _)| parsed)
}

fn resolve<P: Parser>(
    mut arguments: Vec<OsString>,
    default: Option<PathBuf>,
) -> Result<(P, Vec<GivenOption>), clap::Error> {
    let defined = P::command();
    let mut settings = switch::take_spelled(&defined, &mut arguments);
    let spelled = settings.len();
    // Rules between options hold for all sources together, so they are checked last.
    let lenient = with_each_option(P::command(), |option| own_sources(option).requires(Resettable::Reset));
    let typed =
        lenient.clone().try_get_matches_from(&arguments).map_err(|error| match error.use_stderr() {
            true => hint::with_equals_sign(&defined, &arguments)
                .or_else(|| hint::switch_value(&error))
                .or_else(|| hint::guessed_option(&defined, &arguments, &error))
                .unwrap_or_else(|| hint::without_escape_tip(error)),
            // Only the definition has the variables, which the help lists.
            false => P::command().try_get_matches_from(&arguments).err().unwrap_or(error),
        })?;

    settings.extend(typed_and_variables(&defined, &typed)?);
    for setting in configured(&typed, &settings, default)? {
        settings.push(switch::from_word(&defined, setting));
    }
    let winners = arg_conflicts::winners(&defined, &settings)?;
    let mut all = vec![OsString::from(defined.get_name())];
    for (place, setting) in settings.iter().enumerate() {
        let wins = winners.iter().any(|winner| std::ptr::eq(*winner, setting));
        let option = match setting.source {
            OptionSource::File(..) => Some(setting.option(&lenient)?),
            OptionSource::Variable(_) if wins => setting::find(&lenient, &setting.key),
            OptionSource::CommandLine if place < spelled => setting::find(&lenient, &setting.key),
            _ => None,
        };
        let added = option.map(|option| setting.arguments(&lenient, option, &all[..1])).transpose()?;
        all.extend(added.filter(|_| wins).into_iter().flatten());
    }
    all.extend(switch::negations(&defined, &winners));
    let of_subcommand = subcommand_variables(&defined, &lenient, &typed, &arguments)?;
    all.extend(setting::inserted(&arguments, of_subcommand).into_iter().skip(1));
    // A subcommand need not repeat the arguments that complete the program's configuration.
    let last =
        if typed.subcommand().is_some() { lenient } else { with_each_option(P::command(), own_sources) };
    let matches = last.try_get_matches_from(all)?;
    let given = winners
        .iter()
        .filter_map(|setting| GivenOption::of(setting, setting::find(&defined, &setting.key)?, &matches));
    Ok((P::from_arg_matches(&matches)?, given.collect()))
}

/// Changes all options, also those of subcommands.
fn with_each_option(command: Command, change: fn(Arg) -> Arg) -> Command {
    command.mut_args(change).mut_subcommands(|subcommand| with_each_option(subcommand, change))
}

/// Takes from clap what this crate does in its place: variables, conflicts and paths.
fn own_sources(option: Arg) -> Arg {
    let option = option.env(Resettable::Reset).conflicts_with(Resettable::<Id>::Reset);
    match is_path(&option) {
        true => option.value_parser(OsStringValueParser::new().try_map(typed_path::of_option)),
        false => option,
    }
}

fn is_path(option: &Arg) -> bool {
    option.get_value_parser().type_id() == TypeId::of::<PathBuf>()
}

/// Returns the options of a command that the command line names, followed by the others that have a variable.
fn typed_and_variables(command: &Command, typed: &ArgMatches) -> Result<Vec<Setting>, clap::Error> {
    let is_typed =
        |option: &&Arg| typed.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine);
    let (named, others): (Vec<&Arg>, Vec<&Arg>) = command.get_arguments().partition(is_typed);
    let named = named.into_iter().filter_map(Arg::get_long).map(|key| {
        Ok(Setting { source: OptionSource::CommandLine, key: key.to_owned(), value: Value::Switch(true) })
    });
    named.chain(others.into_iter().filter_map(variable::read)).collect()
}

/// Returns the arguments that variables add to the chosen subcommand.
fn subcommand_variables(
    defined: &Command,
    lenient: &Command,
    typed: &ArgMatches,
    arguments: &[OsString],
) -> Result<Vec<OsString>, clap::Error> {
    let Some((name, typed)) = typed.subcommand() else { return Ok(Vec::new()) };
    let Some(defined) = defined.find_subcommand(name) else { return Ok(Vec::new()) };
    if typed.subcommand().is_some() {
        return subcommand_variables(defined, lenient, typed, arguments);
    }
    let mut added = Vec::new();
    for setting in typed_and_variables(defined, typed)? {
        if let (OptionSource::Variable(_), Some(option)) =
            (&setting.source, setting::find(defined, &setting.key))
        {
            added.extend(setting.arguments(lenient, option, arguments)?);
        }
    }
    Ok(added)
}

/// Reads the configuration file that the command line or one of these `settings` names, or else the default one.
fn configured(
    typed: &ArgMatches,
    settings: &[Setting],
    default: Option<PathBuf>,
) -> Result<Vec<Setting>, clap::Error> {
    let named = match settings.iter().find(|setting| setting.key == CONFIG) {
        Some(setting @ Setting { value: Value::Texts(texts), .. }) => {
            let path = texts.first().cloned().map(typed_path::of_option).transpose();
            path.map_err(|bad| setting.refuse(&bad.to_string()))?
        }
        _ => typed.get_one::<PathBuf>(CONFIG).cloned(),
    };
    match (named, default) {
        (Some(path), _) => file::read(&path).map_err(refused),
        (None, Some(path)) => file::read_if_there(&path).map_err(refused),
        (None, None) => Ok(Vec::new()),
    }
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
    format!("{} (see --help)", harmless(&parts.collect::<Vec<_>>().join("; ").replace(":;", ":")))
}

/// Makes a user's words safe to print on a terminal.
fn harmless(text: &str) -> String {
    text.replace('\r', "\\r").replace(char::is_control, "\u{fffd}")
}

/// Returns the default path of a program's configuration file; `None` if there is no home directory.
pub fn default_file(name: &str) -> Option<PathBuf> {
    Some(decury_files::platform::config_dir().ok()?.join("decury").join(name))
}

/// Returns a usage error with this reason.
pub fn refused(why: impl Display) -> clap::Error {
    clap::Error::raw(ErrorKind::ValueValidation, format!("{why}\n"))
}
