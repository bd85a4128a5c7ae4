//! One option as a variable or a configuration file sets it, and the arguments that mean the same.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, Command};
use decury_files::small_text::trim;

/// One option with its value, which is not checked yet.
#[derive(Clone, Debug)]
pub(crate) struct Setting {
    pub(crate) source: OptionSource,
    /// The option's long name.
    pub(crate) key: String,
    pub(crate) value: Value,
}

/// The source of an option's value.
#[derive(Clone, Debug)]
pub(crate) enum OptionSource {
    CommandLine,
    /// The variable with this name.
    Variable(String),
    /// A file, at the line with this number.
    File(PathBuf, usize),
}

/// The value of a setting.
#[derive(Clone, Debug)]
pub(crate) enum Value {
    /// Texts or numbers, each as it would appear on the command line.
    Texts(Vec<OsString>),
    /// For an option that needs no value: whether it is set.
    Switch(bool),
}

impl Setting {
    /// Whether this turns a switch off.
    pub(crate) fn is_off(&self) -> bool {
        matches!(self.value, Value::Switch(false))
    }

    /// Returns the arguments that give the option this value.
    ///
    /// The option's own parser checks them, so that an error can name the source. `path` is a command line that
    /// ends in the (sub)command with the option.
    pub(crate) fn arguments(
        &self,
        program: &Command,
        option: &Arg,
        path: &[OsString],
    ) -> Result<Vec<OsString>, clap::Error> {
        let switch = || vec![OsString::from(format!("--{}", self.key))];
        let given = match &self.value {
            Value::Texts(texts) if option.get_action().takes_values() => {
                texts.iter().flat_map(|text| items(option, text)).map(|item| self.with(item)).collect()
            }
            Value::Texts(texts) => {
                let (key, text) = (&self.key, texts.join(OsStr::new(", ")));
                let why = format!("unexpected value '{}' for '--{key}'; use true or false", text.display());
                return Err(self.refuse(&why));
            }
            Value::Switch(_) => switch(),
        };
        let matches = program.clone().try_get_matches_from(inserted(path, given.clone()));
        let matches = matches.map_err(|error| self.refuse(&in_a_line(error, option)))?;
        Ok(match self.value {
            Value::Switch(false) => Vec::new(),
            // Without its default value, the option would take the next argument for its value.
            Value::Switch(true) if option.get_action().takes_values() => {
                let values = matches.try_get_raw(option.get_id().as_str()).ok().flatten();
                values.into_iter().flatten().map(|value| self.with(value)).collect()
            }
            _ => given,
        })
    }

    fn with(&self, value: &OsStr) -> OsString {
        argument(&self.key, value)
    }

    /// Returns the option's name as its source spells it.
    pub(crate) fn name(&self) -> String {
        match &self.source {
            OptionSource::CommandLine => format!("--{}", self.key),
            OptionSource::Variable(name) => name.clone(),
            OptionSource::File(..) => self.key.clone(),
        }
    }

    /// Returns an error that names the source.
    pub(crate) fn refuse(&self, why: &str) -> clap::Error {
        const SHOWN: usize = 400;
        let why: String = crate::harmless(why.trim_end()).chars().take(SHOWN).collect();
        crate::refused(match &self.source {
            OptionSource::Variable(name) if !why.starts_with(name) => format!("{name}: {why}"),
            OptionSource::File(path, line) => format!("{}:{line}: {why}", path.display()),
            _ => why,
        })
    }

    /// Finds the option of a setting from a file.
    pub(crate) fn option<'a>(&self, command: &'a Command) -> Result<&'a Arg, clap::Error> {
        let key = &self.key;
        if [crate::CONFIG, "help", "version"].contains(&key.as_str()) {
            return Err(self.refuse(&format!("{key} works only on the command line, not in a file")));
        }
        find(command, key).ok_or_else(|| self.refuse(&unknown(command, key)))
    }
}

/// Returns `--KEY=VALUE`.
pub fn argument(key: &str, value: impl AsRef<OsStr>) -> OsString {
    let mut argument = OsString::from(format!("--{key}="));
    argument.push(value);
    argument
}

/// Adds options to a command line. They then belong to its last subcommand.
pub(crate) fn inserted(arguments: &[OsString], options: Vec<OsString>) -> Vec<OsString> {
    let (before, after) =
        arguments.split_at(arguments.iter().position(|a| a == "--").unwrap_or(arguments.len()));
    [before, &options, after].concat()
}

/// Finds an option by its long name.
pub(crate) fn find<'a>(command: &'a Command, key: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|option| option.get_long() == Some(key))
}

/// Splits a list, as in `a, b,`, and removes the blanks around each item. Those of paths and passwords may be meant.
fn items<'a>(option: &Arg, text: &'a OsStr) -> Vec<&'a OsStr> {
    let Some(text) = text.to_str().filter(|_| !crate::is_path(option) && !option.is_hide_env_values_set())
    else {
        return vec![text];
    };
    let items = text.split(|c| Some(c) == option.get_value_delimiter()).map(trim);
    let items: Vec<&OsStr> = items.filter(|item| !item.is_empty()).map(OsStr::new).collect();
    if items.is_empty() { vec![OsStr::new(text)] } else { items }
}

fn unknown(command: &Command, key: &str) -> String {
    let typed = format!("--{key}");
    let attempt = command.clone().try_get_matches_from([command.get_name(), typed.as_str()]);
    let near =
        attempt.err().filter(|error| error.kind() == ErrorKind::UnknownArgument).and_then(
            |error| match error.get(ContextKind::SuggestedArg) {
                Some(ContextValue::String(near)) => Some(near.trim_start_matches('-').to_owned()),
                _ => None,
            },
        );
    let hint = match near {
        Some(near) => format!("did you mean {near}?"),
        None => "use the long names that --help lists, without the dashes".to_owned(),
    };
    format!("unknown option {key}; {hint}")
}

/// Returns clap's message as one line, without its prefix, its advice, and a value that is secret.
fn in_a_line(mut error: clap::Error, option: &Arg) -> String {
    if option.is_hide_env_values_set() {
        error.insert(ContextKind::InvalidValue, ContextValue::String("...".to_owned()));
    }
    let text = error.render().to_string();
    let text = text.split("\n\n").next().unwrap_or_default();
    text.strip_prefix("error: ").unwrap_or(text).to_owned()
}
