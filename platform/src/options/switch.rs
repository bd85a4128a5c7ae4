//! Switches: options that need no value. The same words turn them on and off in every source.

use std::ffi::OsString;

use clap::builder::{BoolishValueParser, TypedValueParser as _};
use clap::{Arg, Command};
use decury_files::small_text::trim;

use super::setting::{OptionSource, Setting, Value, find};

/// Returns whether a word turns an option on or off, or `None` if it is a value.
pub(crate) fn position(option: &Arg, word: &str) -> Option<bool> {
    let is_value_optional = option.get_num_args().is_some_and(|range| range.min_values() == 0);
    if option.get_action().takes_values() && !is_value_optional {
        return None;
    }
    match trim(word) {
        "" => Some(false),
        word => BoolishValueParser::new().parse_ref(&Command::default(), None, word.as_ref()).ok(),
    }
}

/// Takes arguments such as `--stay=off` out of a command line, and returns them as settings.
///
/// The switches of subcommands have no other source. They stay without their word if they are on.
pub(crate) fn take_spelled<'a>(program: &'a Command, arguments: &mut Vec<OsString>) -> Vec<Setting<'a>> {
    let mut settings = Vec::new();
    let mut has_options_ended = false;
    for argument in std::mem::take(arguments) {
        has_options_ended |= argument == "--";
        match spelled(program, &argument.to_string_lossy()).filter(|_| !has_options_ended) {
            Some((key, is_on)) => match find(program, &key) {
                Some(option) => {
                    settings.push(Setting {
                        option,
                        source: OptionSource::CommandLine,
                        value: Value::Switch(is_on),
                    });
                }
                None => arguments.extend(is_on.then(|| format!("--{key}").into())),
            },
            None => arguments.push(argument),
        }
    }
    settings
}

fn spelled(command: &Command, argument: &str) -> Option<(String, bool)> {
    let (key, word) = argument.strip_prefix("--")?.split_once('=').filter(|(_, word)| !word.is_empty())?;
    match find(command, key) {
        Some(option) => Some((key.to_owned(), position(option, word)?)),
        None => command.get_subcommands().find_map(|subcommand| spelled(subcommand, argument)),
    }
}

/// Returns `--no-KEY` for a switch that is off and has such an option. Leaving it out would only mean its default.
pub(crate) fn negation(program: &Command, setting: &Setting<'_>, all: &[Setting<'_>]) -> Option<OsString> {
    let key = format!("no-{}", setting.key());
    let is_given = all.iter().any(|other| other.key() == key && !other.is_off());
    (setting.is_off() && !is_given && find(program, &key).is_some()).then(|| format!("--{key}").into())
}
