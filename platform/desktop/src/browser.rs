//! Opens an address in the user's browser, and finds out whether that has worked.
//!
//! The crate `open` knows each system's launchers. It can only wait for their end or not at all, and `webbrowser` never
//! waits. But a launcher that starts the browser may run as long as that does, and only its exit code shows a failure.

use std::io;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc;
use std::time::Duration;

use thiserror::Error;

/// The time after which a launcher that still runs is taken for the browser.
const FAILS_WITHIN: Duration = Duration::from_secs(3);

/// The reason why no browser shows an address.
#[derive(Debug, Error)]
pub enum BrowserError {
    /// There is no desktop, as in a session of SSH.
    #[error("there is no desktop")]
    NoDesktop,
    /// This program does not exist.
    #[error("{0} is not installed")]
    Missing(String),
    /// This program has ended with an error.
    #[error("{0} has failed ({1})")]
    Failed(String, ExitStatus),
    #[error("{0} cannot be started: {1}")]
    System(String, io::Error),
}

/// Returns the value of `$BROWSER`, with which the user overrides the desktop's browser.
pub fn chosen() -> Option<String> {
    variable("BROWSER")
}

/// Opens an address in the [`chosen`] browser, or else in the desktop's. Blocks for up to a few seconds.
pub fn open(url: &str) -> Result<(), BrowserError> {
    let commands = match chosen() {
        Some(browser) => chosen_commands(&browser, url),
        None if has_desktop() => open::commands(url),
        // The browser would be one that takes over the terminal.
        None => Vec::new(),
    };
    let mut failures = Vec::new();
    for command in commands {
        match launch(command) {
            Ok(()) => return Ok(()),
            Err(error) => failures.push(error),
        }
    }
    // Most systems lack most launchers, so one that has failed tells more.
    let telling = failures.into_iter().min_by_key(|error| matches!(error, BrowserError::Missing(_)));
    Err(telling.unwrap_or(BrowserError::NoDesktop))
}

fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.trim().is_empty())
}

fn has_desktop() -> bool {
    cfg!(any(windows, target_os = "macos"))
        || ["DISPLAY", "WAYLAND_DISPLAY", "WSL_DISTRO_NAME"].into_iter().any(|name| variable(name).is_some())
}

/// Reads `$BROWSER` as `xdg-open` does: commands between colons, in which `%s` stands for the address.
fn chosen_commands(browser: &str, url: &str) -> Vec<Command> {
    // A path may have spaces and colons, and so may the name of an application on the other systems.
    if cfg!(any(windows, target_os = "macos")) || Path::new(browser).is_file() {
        return vec![open::with_command(url, browser)];
    }
    let mut commands = Vec::new();
    for line in browser.split(':') {
        let words = shlex::split(line).unwrap_or_else(|| vec![line.to_owned()]);
        let Some((program, arguments)) = words.split_first() else { continue };
        let mut command = Command::new(program);
        command.args(arguments.iter().map(|argument| argument.replace("%s", url)));
        if !arguments.iter().any(|argument| argument.contains("%s")) {
            command.arg(url);
        }
        commands.push(command);
    }
    commands
}

fn launch(mut command: Command) -> Result<(), BrowserError> {
    let program = decury_platform::harmless(&command.get_program().to_string_lossy());
    // Ctrl-C in this terminal must not end the browser.
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(&mut command, 0);
    let started = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
    match started.and_then(early_end) {
        // The exit code of Windows' Explorer is 1 in any case.
        Ok(Some(status)) if !status.success() && program != "explorer.exe" => {
            Err(BrowserError::Failed(program, status))
        }
        Ok(_) => Ok(()),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(BrowserError::Missing(program)),
        Err(error) => Err(BrowserError::System(program, error)),
    }
}

/// Returns the status of a child that ends soon. A thread goes on waiting for any other, so that it leaves no zombie.
fn early_end(mut child: Child) -> io::Result<Option<ExitStatus>> {
    let (sender, ended) = mpsc::channel();
    std::thread::Builder::new().name("browser".to_owned()).spawn(move || _ = sender.send(child.wait()))?;
    ended.recv_timeout(FAILS_WITHIN).ok().transpose()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    #[test]
    fn the_variable_may_list_commands_and_place_the_address() {
        let commands = chosen_commands("one --url=%s -n::'/my programs/two' --new", "http://a/#b");
        let expected = [r#""one" "--url=http://a/#b" "-n""#, r#""/my programs/two" "--new" "http://a/#b""#];
        assert_eq!(Vec::from_iter(commands.iter().map(|command| format!("{command:?}"))), expected);
    }
}
