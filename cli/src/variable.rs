//! Reads an option from its variable.
//!
//! Files of variables, as for Docker and systemd, pass on what a shell would remove: quotes, spaces and carriage returns.

use std::ffi::OsString;

use clap::Arg;
use decury_files::small_text::{in_quotes, trim};

use crate::setting::{OptionSource, Setting, Value};
use crate::switch;

/// Returns the setting of an option whose variable is set.
pub(crate) fn read(option: &Arg) -> Option<Result<Setting, clap::Error>> {
    let name = option.get_env()?;
    let text = std::env::var_os(name)?;
    let source = OptionSource::Variable(name.to_string_lossy().into_owned());
    let setting = Setting { source, key: option.get_long()?.to_owned(), value: Value::Switch(false) };
    Some(match value(option, text) {
        Ok(value) => Ok(Setting { value, ..setting }),
        Err(why) => Err(setting.refuse(&format!("{} {why}", setting.name()))),
    })
}

fn value(option: &Arg, raw: OsString) -> Result<Value, &'static str> {
    let Some(given) = raw.to_str() else {
        return if crate::is_path(option) { Ok(Value::Texts(vec![raw])) } else { Err("is not valid UTF-8") };
    };
    let text = in_quotes(trim(given)).map_or(trim(given), trim);
    let text = match switch::position(option, text) {
        Some(is_on) => return Ok(Value::Switch(is_on)),
        // This is often a mistake in a script, and the default in its place could be another key or directory.
        _ if text.is_empty() => return Err("is empty; give it a value, or unset it"),
        _ if crate::is_path(option) => given,
        _ if option.is_hide_env_values_set() => {
            in_quotes(trim(given)).unwrap_or(given.trim_end_matches(['\r', '\n']))
        }
        _ => text,
    };
    Ok(Value::Texts(vec![text.into()]))
}
