//! One option as a source sets it, and the arguments that mean the same.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::builder::Resettable::Reset;
use clap::error::{ContextKind, ContextValue};
use clap::{Arg, ArgMatches, Command, Id};
use decury_files::small_text::trim;

/// One option with its value, which is not checked yet.
#[derive(Debug)]
pub(crate) struct Setting<'a> {
    pub(crate) option: &'a Arg,
    pub(crate) source: OptionSource,
    pub(crate) value: Value,
}

/// The source of an option's value.
#[derive(Debug)]
pub(crate) enum OptionSource {
    CommandLine,
    Variable,
    /// A file, at the line with this number.
    File(PathBuf, usize),
}

/// The value of a setting.
#[derive(Debug)]
pub(crate) enum Value {
    /// Whatever the command line has, where it stays.
    Typed,
    /// Texts or numbers, each as it would appear on the command line.
    Texts(Vec<OsString>),
    /// For an option that needs no value: whether it is set.
    Switch(bool),
}

impl Setting<'_> {
    /// Returns the option's long name.
    pub(crate) fn key(&self) -> &str {
        self.option.get_long().unwrap_or_default()
    }

    /// Whether this turns a switch off.
    pub(crate) fn is_off(&self) -> bool {
        matches!(self.value, Value::Switch(false))
    }

    /// Returns the arguments that give the option this value.
    pub(crate) fn arguments(&self, program: &Command) -> Result<Vec<OsString>, clap::Error> {
        let Some(matches) = self.parse(program)? else { return Ok(Vec::new()) };
        if self.is_off() {
            return Ok(Vec::new());
        }
        if !self.option.get_action().takes_values() {
            return Ok(vec![format!("--{}", self.key()).into()]);
        }
        // `web = true` gets its default value, or it would take the next argument for one.
        let values = matches.get_raw(self.option.get_id().as_str()).into_iter().flatten();
        Ok(values.map(|value| argument(self.key(), value)).collect())
    }

    /// Parses this option alone, so that an error can name its source. Clap offers no other way to call its parser.
    pub(crate) fn parse(&self, program: &Command) -> Result<Option<ArgMatches>, clap::Error> {
        let key = self.key();
        let arguments = match &self.value {
            Value::Typed => return Ok(None),
            Value::Switch(_) => vec![format!("--{key}").into()],
            Value::Texts(texts) if self.option.get_action().takes_values() => {
                texts.iter().flat_map(|text| items(self.option, text)).map(|it| argument(key, it)).collect()
            }
            Value::Texts(texts) => {
                let text = texts.join(OsStr::new(", "));
                let why = format!("unexpected value '{}' for '--{key}'; use true or false", text.display());
                return Err(self.refuse(&why));
            }
        };
        let option = self.option.clone().env(Reset).requires(Reset).conflicts_with(Reset::<Id>);
        let alone = Command::new(program.get_name().to_owned()).no_binary_name(true).arg(option);
        alone.try_get_matches_from(arguments).map(Some).map_err(|error| self.refuse(&self.reason(error)))
    }

    /// Returns clap's message without its prefix, its advice, and a value that is secret.
    fn reason(&self, mut error: clap::Error) -> String {
        if self.option.is_hide_env_values_set() {
            error.insert(ContextKind::InvalidValue, ContextValue::String("...".to_owned()));
        }
        let text = error.to_string();
        text.trim_start_matches("error: ").split("\n\n").next().unwrap_or_default().to_owned()
    }

    /// Returns the option's name as its source spells it.
    pub(crate) fn name(&self) -> String {
        match &self.source {
            OptionSource::CommandLine => format!("--{}", self.key()),
            OptionSource::Variable => self.option.get_env().unwrap_or_default().display().to_string(),
            OptionSource::File(..) => self.key().to_owned(),
        }
    }

    /// Returns an error that names the source.
    pub(crate) fn refuse(&self, why: &str) -> clap::Error {
        const SHOWN: usize = 400;
        let why: String = crate::harmless(why.trim_end()).chars().take(SHOWN).collect();
        super::refused(match &self.source {
            OptionSource::Variable if !why.starts_with(&self.name()) => format!("{}: {why}", self.name()),
            OptionSource::File(path, line) => format!("{}:{line}: {why}", path.display()),
            OptionSource::CommandLine | OptionSource::Variable => why,
        })
    }
}

/// Returns `--KEY=VALUE`.
pub fn argument(key: &str, value: impl AsRef<OsStr>) -> OsString {
    let mut argument = OsString::from(format!("--{key}="));
    argument.push(value);
    argument
}

/// Finds an option by its long name.
pub(crate) fn find<'a>(command: &'a Command, key: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|option| option.get_long() == Some(key))
}

/// Splits a list, as in `a, b,`, and removes the blanks around each item. Those of paths and passwords may be meant.
fn items<'a>(option: &Arg, text: &'a OsStr) -> Vec<&'a OsStr> {
    let Some(text) = text.to_str().filter(|_| !super::is_path(option) && !option.is_hide_env_values_set())
    else {
        return vec![text];
    };
    let items = text.split(|c| Some(c) == option.get_value_delimiter()).map(trim);
    let items: Vec<&OsStr> = items.filter(|item| !item.is_empty()).map(OsStr::new).collect();
    if items.is_empty() { vec![OsStr::new(text)] } else { items }
}
