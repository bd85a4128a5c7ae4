//! Reads an option from its variable.
//!
//! Files of variables, as for Docker and systemd, pass on what a shell would remove: quotes, spaces and carriage returns.

use std::ffi::OsString;

use clap::Arg;
use decury_files::small_text::{in_quotes, trim};

use super::setting::{OptionSource, Setting, Value};
use super::switch;

/// Returns the setting of an option whose variable is set.
pub(crate) fn read(option: &Arg) -> Option<Result<Setting<'_>, clap::Error>> {
    let name = option.get_env()?;
    Some(match value(option, std::env::var_os(name)?) {
        Some(value) => Ok(Setting { option, source: OptionSource::Variable, value }),
        // This is often a mistake in a script, and the default in its place could be another key or directory.
        None => Err(super::refused(format!("{} is empty; give it a value, or unset it", name.display()))),
    })
}

fn value(option: &Arg, raw: OsString) -> Option<Value> {
    let Some(given) = raw.to_str() else { return Some(Value::Texts(vec![raw])) };
    let text = in_quotes(trim(given)).map_or(trim(given), trim);
    let text = match switch::position(option, text) {
        Some(is_on) => return Some(Value::Switch(is_on)),
        _ if text.is_empty() => return None,
        _ if super::is_path(option) => given,
        _ if option.is_hide_env_values_set() => {
            in_quotes(trim(given)).unwrap_or(given.trim_end_matches(['\r', '\n']))
        }
        _ => text,
    };
    Some(Value::Texts(vec![text.into()]))
}
