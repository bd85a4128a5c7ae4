//! Keeps secrets and messages out of the list of processes.
//!
//! All users of a computer can read a program's arguments, but only its own user can read its environment. So the arguments
//! travel there, one in each variable, and the list shows only `--private`.

use std::env;
use std::ffi::{OsStr, OsString};
use std::process::Command;

/// The last argument, which stands for those in the environment.
const STAND_IN: &str = "--private";
/// The variable with their number. Each of them has this name, followed by its index.
const COUNT: &str = "_DECURY_ARGUMENTS";
/// The options whose values are secrets.
const SECRET_OPTIONS: [&str; 2] = ["--tracker-token", "--etcd-user"];

/// Gives one of Decury's programs its last arguments, so that other users don't see them.
pub fn pass_privately(command: &mut Command, arguments: &[OsString]) {
    command.arg(STAND_IN).env(COUNT, arguments.len().to_string());
    for (index, argument) in arguments.iter().enumerate() {
        command.env(format!("{COUNT}_{index}"), argument);
    }
}

/// Returns this process's arguments, which begin with the program's name. Call this before anything is read or started.
///
/// If they have a secret or a message, the process first starts again in its place, with the arguments hidden.
pub fn of_this_process() -> Vec<OsString> {
    let mut arguments = Vec::from_iter(env::args_os());
    let count = env::var(COUNT).ok().and_then(|count| count.parse::<usize>().ok());
    if let Some(count) = count
        && arguments.pop_if(|last| last == STAND_IN).is_some()
    {
        arguments.extend((0..count).map(|index| env::var_os(format!("{COUNT}_{index}")).unwrap_or_default()));
    } else if let [name, given @ ..] = &arguments[..]
        && given.iter().any(|argument| tells_secret(argument))
    {
        start_again(name, given);
    }
    arguments
}

/// Whether an argument is an invitation or a device code, or is followed by a secret or a message.
fn tells_secret(argument: &OsStr) -> bool {
    let word = argument.to_string_lossy().to_ascii_lowercase();
    word.contains("decury:") || word == "send" || SECRET_OPTIONS.iter().any(|option| word.starts_with(option))
}

/// Returns only if that fails. The program then does its work all the same.
#[cfg(unix)]
fn start_again(name: &OsStr, arguments: &[OsString]) {
    use std::os::unix::process::CommandExt as _;

    let error = env::current_exe().map_or_else(
        |error| error,
        |program| {
            let mut command = Command::new(program);
            pass_privately(command.arg0(name), arguments);
            command.exec()
        },
    );
    crate::status::print_status(&format!("other users can see this program's arguments: {error}"));
}

/// Windows shows a process's arguments only to its user and to administrators.
#[cfg(windows)]
fn start_again(_: &OsStr, _: &[OsString]) {}
