//! The options that the command line and the environment have given a program, for another start of it.
//!
//! Those of the configuration file are left out. Another start reads the file itself, and so follows its changes.

use std::ffi::{OsStr, OsString};
use std::path::PathBuf;

use clap::ArgMatches;

pub use super::setting::argument;
use super::setting::{OptionSource, Setting};

/// One option that has taken effect.
#[derive(Clone, Debug)]
pub struct GivenOption {
    /// Its long name, without the dashes.
    pub key: String,
    /// Its values, with absolute paths. A switch has none, or `off`.
    pub values: Vec<OsString>,
    /// The variable that can set it.
    pub variable: Option<OsString>,
    /// Whether it comes from the command line.
    pub is_typed: bool,
    /// Whether its value must stay out of files, and out of the list of processes.
    pub is_secret: bool,
}

impl GivenOption {
    /// Describes a setting that has won against the other sources. `parsed` is the result of all of them.
    pub(crate) fn of(setting: &Setting<'_>, parsed: &ArgMatches) -> Option<GivenOption> {
        let is_typed = match setting.source {
            OptionSource::CommandLine => true,
            OptionSource::Variable => false,
            OptionSource::File(..) => return None,
        };
        let option = setting.option;
        let id = option.get_id().as_str();
        let values = if setting.is_off() {
            vec!["off".into()]
        } else if !option.get_action().takes_values() {
            Vec::new()
        } else if super::is_path(option) {
            parsed.get_many::<PathBuf>(id)?.map(|path| decury_files::pipe::absolute(path).into()).collect()
        } else {
            parsed.get_raw(id)?.map(OsStr::to_owned).collect()
        };
        Some(GivenOption {
            key: setting.key().to_owned(),
            values,
            variable: option.get_env().map(OsStr::to_owned),
            is_typed,
            is_secret: option.is_hide_env_values_set(),
        })
    }

    /// Returns the arguments that mean the same, in any environment and working directory.
    pub fn arguments(&self) -> Vec<OsString> {
        if self.values.is_empty() {
            return vec![format!("--{}", self.key).into()];
        }
        self.values.iter().map(|value| argument(&self.key, value)).collect()
    }
}
