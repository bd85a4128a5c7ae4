//! A program's options, from its command line, its environment and its configuration file.
//!
//! Each option is defined once, for clap. Its variable and its setting in the [`file`](mod@file) become further arguments,
//! unless a more specific source names the option or one that excludes it (`arg_conflicts`). The order is: the command
//! line, the environment, the file. Every option whose value is a `PathBuf` is read by [`typed_path`].
//!
//! clap cannot merge the sources itself. Its `env` neither cleans a value nor names the variable in an error, its
//! `overrides_with` ignores variables, and its `requires` ignores defaults.

mod arg_conflicts;
pub mod file;
pub mod given;
mod setting;
mod switch;
mod variable;

use std::any::TypeId;
use std::ffi::OsString;
use std::fmt::Display;
use std::io::{self, Write as _};
use std::path::PathBuf;

use clap::builder::{OsStringValueParser, Resettable, TypedValueParser as _};
use clap::error::{ContextKind, ErrorKind};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, Parser};
use decury_files::typed_path;

use crate::harmless;
use given::GivenOption;
use setting::{OptionSource, Setting, Value};

/// The option that names the configuration file. A program that supports one defines it as an `Option<PathBuf>`.
const CONFIG: &str = "config";

/// An option that people try, although the program lacks it, and the advice that they get.
pub type Advice = (&'static str, &'static str);

/// Parses these arguments, which begin with the program's name, and this process's environment and configuration file.
///
/// `name` is the name of the default file, in the directory `decury` where XDG keeps configuration. After `--help`
/// and `--version` the process ends with code 0. If an input is invalid, it ends with code 2 and a line on stderr.
pub fn parse<P: Parser>(arguments: Vec<OsString>, name: &str, advice: &[Advice]) -> P {
    parse_with_given(arguments, name, advice).0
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
pub fn parse_with_given<P: Parser>(
    arguments: Vec<OsString>,
    name: &str,
    advice: &[Advice],
) -> (P, Vec<GivenOption>) {
    resolve(arguments, default_file(name)).unwrap_or_else(|error| end(&with_advice(error, advice)))
}

fn with_advice(error: clap::Error, advice: &[Advice]) -> clap::Error {
    if error.kind() != ErrorKind::UnknownArgument {
        return error;
    }
    let typed = error.get(ContextKind::InvalidArg).map(ToString::to_string);
    match advice.iter().find(|(option, _)| typed.as_deref() == Some(option)) {
        Some((option, advice)) => refused(format_args!("unexpected argument '{option}': {advice}")),
        None => error,
    }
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
    let program = with_each_option(P::command(), with_typed_path);
    let mut settings = switch::take_spelled(&program, &mut arguments);
    // This pass finds what the command line names, and answers `--help`. Errors wait until all sources are together.
    let typed = program.clone().ignore_errors(true).try_get_matches_from(&arguments)?;
    settings.extend(typed_and_variables(&program, &typed)?);
    settings.extend(configured(&program, &typed, &settings, default)?);
    let settings = arg_conflicts::winners(&program, settings)?;

    let mut all = vec![OsString::from(program.get_name())];
    for setting in &settings {
        all.extend(setting.arguments(&program)?);
        all.extend(switch::negation(&program, setting, &settings));
    }
    all.extend(arguments.into_iter().skip(1));
    // The options of a subcommand follow its name.
    if let Some((name, typed)) = typed.subcommand()
        && let Some(subcommand) = program.find_subcommand(name)
    {
        let end = all.iter().position(|word| word == "--").unwrap_or(all.len());
        for setting in typed_and_variables(subcommand, typed)? {
            all.splice(end..end, setting.arguments(&program)?);
        }
    }

    let without_variables = with_each_option(program.clone(), |option| option.env(Resettable::Reset));
    let matches = without_variables.subcommand_negates_reqs(true).try_get_matches_from(all)?;
    let given = settings.iter().filter_map(|setting| GivenOption::of(setting, &matches));
    Ok((P::from_arg_matches(&matches)?, given.collect()))
}

/// Changes all options, also those of subcommands.
fn with_each_option(command: Command, change: fn(Arg) -> Arg) -> Command {
    command.mut_args(change).mut_subcommands(|subcommand| with_each_option(subcommand, change))
}

fn with_typed_path(option: Arg) -> Arg {
    match is_path(&option) {
        true => option.value_parser(OsStringValueParser::new().try_map(typed_path::of_option)),
        false => option,
    }
}

fn is_path(option: &Arg) -> bool {
    option.get_value_parser().type_id() == TypeId::of::<PathBuf>()
}

/// Returns the options of a command that the command line names, followed by the others that have a variable.
fn typed_and_variables<'a>(
    command: &'a Command,
    typed: &ArgMatches,
) -> Result<Vec<Setting<'a>>, clap::Error> {
    let is_typed =
        |option: &&Arg| typed.value_source(option.get_id().as_str()) == Some(ValueSource::CommandLine);
    let options = command.get_arguments().filter(|option| !option.is_positional());
    let (named, others): (Vec<&Arg>, Vec<&Arg>) = options.partition(is_typed);
    let named = named
        .into_iter()
        .map(|option| Ok(Setting { option, source: OptionSource::CommandLine, value: Value::Typed }));
    named.chain(others.into_iter().filter_map(variable::read)).collect()
}

/// Reads the configuration file that one of these `settings` names, or else the default one.
fn configured<'a>(
    program: &'a Command,
    typed: &ArgMatches,
    settings: &[Setting<'_>],
    default: Option<PathBuf>,
) -> Result<Vec<Setting<'a>>, clap::Error> {
    let named = match settings.iter().find(|setting| setting.key() == CONFIG) {
        Some(setting) => {
            setting.parse(program)?.as_ref().unwrap_or(typed).get_one::<PathBuf>(CONFIG).cloned()
        }
        None => None,
    };
    match (named, default) {
        (Some(path), _) => file::read(program, &path).map_err(refused),
        (None, Some(path)) => file::read_if_there(program, &path).map_err(refused),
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
    // Whoever follows clap's tip to pass an unknown option as a value, as in `-- --order`, gets a worse error.
    let parts = text.lines().map(str::trim).filter(|part| !part.is_empty() && !part.contains("use '-- "));
    let parts =
        parts.take_while(|part| !part.starts_with("Usage:") && !part.starts_with("For more information"));
    format!("{} (see --help)", harmless(&parts.collect::<Vec<_>>().join("; ").replace(":;", ":")))
}

/// Returns the default path of a program's configuration file; `None` if there is no home directory.
pub fn default_file(name: &str) -> Option<PathBuf> {
    Some(decury_files::platform::config_dir().ok()?.join("decury").join(name))
}

/// Returns a usage error with this reason.
pub fn refused(why: impl Display) -> clap::Error {
    clap::Error::raw(ErrorKind::ValueValidation, format!("{why}\n"))
}
