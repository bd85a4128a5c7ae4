//! Explains common mistakes in a command line better than clap does.

use std::ffi::OsString;

use clap::Command;
use clap::error::{ContextKind, ErrorKind};

/// Explains an option whose value follows a space instead of an equals sign.
///
/// Some options take a value only after an equals sign, as in `--host=0.0.0.0:7400`.
pub(crate) fn with_equals_sign(command: &Command, arguments: &[OsString]) -> Option<clap::Error> {
    let takes_no_word = |name: &str| {
        let option = command.get_arguments().find(|option| option.get_long() == Some(name));
        option.is_some_and(|option| option.is_require_equals_set())
    };
    let (option, value) = arguments.windows(2).find_map(|pair| {
        let (option, value) = (pair[0].to_str()?, pair[1].to_str()?);
        let name = option.strip_prefix("--")?;
        (takes_no_word(name) && !value.starts_with('-')).then_some((option, value))
    })?;
    Some(clap::Error::raw(ErrorKind::UnknownArgument, format!("use an equals sign: {option}={value}\n")))
}

/// Explains a switch whose value means neither on nor off.
pub(crate) fn switch_value(error: &clap::Error) -> Option<clap::Error> {
    let option = error.get(ContextKind::InvalidArg).filter(|_| error.kind() == ErrorKind::TooManyValues)?;
    let value = error.get(ContextKind::InvalidValue)?;
    let why = format!("unexpected value '{value}' for '{option}'; use true or false\n");
    Some(clap::Error::raw(ErrorKind::InvalidValue, why))
}
