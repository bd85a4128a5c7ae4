//! Switches: options that need no value. The same words turn them on and off in every source.

use std::ffi::OsString;

use clap::{Arg, Command};
use decury_files::small_text::trim;

use crate::setting::{OptionSource, Setting, Value, find};

/// Returns whether a word turns an option on or off, or `None` if it is a value.
pub(crate) fn position(option: &Arg, word: &str) -> Option<bool> {
    let is_value_optional = option.get_num_args().is_some_and(|range| range.min_values() == 0);
    if option.get_action().takes_values() && !is_value_optional {
        return None;
    }
    match trim(word).to_ascii_lowercase().as_str() {
        "1" | "true" | "t" | "yes" | "y" | "on" | "enable" | "enabled" => Some(true),
        "" | "0" | "false" | "f" | "no" | "n" | "off" | "disable" | "disabled" => Some(false),
        _ => None,
    }
}

/// Reads a word in a file, as in `stay = "yes"`.
pub(crate) fn from_word(program: &Command, mut setting: Setting) -> Setting {
    if let Value::Texts(texts) = &setting.value
        && let [word] = &texts[..]
        && let Some(option) = find(program, &setting.key)
        && let Some(is_on) = position(option, &word.to_string_lossy())
    {
        setting.value = Value::Switch(is_on);
    }
    setting
}

/// Takes arguments such as `--stay=off` out of a command line, and returns them as settings.
///
/// The switches of subcommands have no other source. They stay without their word if they are on.
pub(crate) fn take_spelled(program: &Command, arguments: &mut Vec<OsString>) -> Vec<Setting> {
    let mut settings = Vec::new();
    let mut has_options_ended = false;
    for argument in std::mem::take(arguments) {
        has_options_ended |= argument == "--";
        match spelled(program, &argument.to_string_lossy()).filter(|_| !has_options_ended) {
            Some((key, is_on)) if find(program, &key).is_some() => {
                settings.push(Setting {
                    source: OptionSource::CommandLine,
                    key,
                    value: Value::Switch(is_on),
                });
            }
            Some((key, true)) => arguments.push(format!("--{key}").into()),
            Some((_, false)) => {}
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

/// Returns `--no-KEY` for each switch that is off and has such an option. Leaving it out would only mean its default.
pub(crate) fn negations(program: &Command, winners: &[&Setting]) -> Vec<OsString> {
    let mut arguments = Vec::new();
    for setting in winners.iter().filter(|setting| setting.is_off()) {
        let negation = format!("no-{}", setting.key);
        let is_given = winners.iter().any(|other| other.key == negation && !other.is_off());
        if !is_given && find(program, &negation).is_some() {
            arguments.push(format!("--{negation}").into());
        }
    }
    arguments
}
