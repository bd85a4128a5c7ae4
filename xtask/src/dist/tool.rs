//! Runs other programs.

use std::io;
use std::process::{Command, Stdio};

/// Returns the interpreter that `PYTHON` names, or the usual one.
pub(super) fn python() -> Command {
    let usual = if cfg!(windows) { "python" } else { "python3" };
    Command::new(std::env::var_os("PYTHON").unwrap_or_else(|| usual.into()))
}

/// Whether a command starts and succeeds.
pub(super) fn works(command: &mut Command) -> bool {
    command.output().is_ok_and(|output| output.status.success())
}

/// Runs a command, which shows its own errors. Returns its output.
pub(super) fn run(command: &mut Command) -> io::Result<String> {
    let name = command.get_program().display().to_string();
    let output = command.stderr(Stdio::inherit()).output();
    let output = output.map_err(|error| io::Error::other(format!("cannot start {name}: {error}")))?;
    match output.status.success() {
        true => Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned()),
        false => Err(io::Error::other(format!("{name} failed ({})", output.status))),
    }
}
