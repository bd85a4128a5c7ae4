//! Notifications on the user's desktop, through the program that each system has for them.
//!
//! A crate such as `notify-rust` always uses the bus of the process's own environment. A node outlives that desktop
//! session, and a child process can be given another.

use std::io;
use std::process::{Command, Stdio};

use system::PROGRAM;
pub use system::notify;
use thiserror::Error;

/// The variable with the address of a desktop session's message bus.
const BUS: &str = "DBUS_SESSION_BUS_ADDRESS";

/// The reason why the desktop has not shown a notification.
#[derive(Debug, Error)]
pub enum NotifyError {
    #[error("{PROGRAM} is not installed{}", system::PACKAGE)]
    Missing,
    /// That program has failed, with these words.
    #[error("no desktop has taken it ({0})")]
    Refused(String),
    #[error("{PROGRAM} cannot be started: {0}")]
    System(io::Error),
}

/// Returns the address of the desktop session in which this process was started, if the system has such addresses.
pub fn session() -> Option<String> {
    std::env::var(BUS).ok().filter(|address| !address.is_empty())
}

fn run(command: &mut Command) -> Result<(), NotifyError> {
    match command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::piped()).output() {
        Ok(output) if output.status.success() => Ok(()),
        Ok(output) => {
            let said = String::from_utf8_lossy(&output.stderr);
            let last = said.lines().rfind(|line| !line.trim().is_empty());
            Err(NotifyError::Refused(
                last.map_or_else(|| format!("{PROGRAM}: {}", output.status), crate::harmless),
            ))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Err(NotifyError::Missing),
        Err(error) => Err(NotifyError::System(error)),
    }
}

#[cfg(all(unix, not(target_os = "macos")))]
mod system {
    use std::path::PathBuf;
    use std::process::{Command, Stdio};

    use super::{BUS, NotifyError, run, session};

    pub(super) const PROGRAM: &str = "notify-send";
    pub(super) const PACKAGE: &str = " (on Debian and Ubuntu: sudo apt install libnotify-bin)";

    /// The commands that ask the desktop what it can show. Nearly every system has one of these programs.
    const QUESTIONS: [&str; 3] = [
        "gdbus call --session --timeout 2 --dest org.freedesktop.Notifications --object-path /org/freedesktop/Notifications \
         --method org.freedesktop.Notifications.GetCapabilities",
        "dbus-send --session --print-reply --reply-timeout=2000 --dest=org.freedesktop.Notifications \
         /org/freedesktop/Notifications org.freedesktop.Notifications.GetCapabilities",
        "busctl --user --timeout=2 call org.freedesktop.Notifications /org/freedesktop/Notifications \
         org.freedesktop.Notifications GetCapabilities",
    ];

    /// Shows a notification, and waits until the system has taken it. `latest` is the [`session`] that the user was last seen in.
    ///
    /// A process in the background outlives the session that has started it. So it also tries the bus of the user's
    /// present login.
    pub fn notify(title: &str, body: &str, latest: Option<&str>) -> Result<(), NotifyError> {
        let mut buses = Vec::new();
        for bus in [latest.map(str::to_owned), session(), login_bus()].into_iter().flatten() {
            if !buses.contains(&bus) {
                buses.push(bus);
            }
        }
        let Some(last) = buses.pop() else { return notify_on(None, title, body) };
        for bus in &buses {
            match notify_on(Some(bus), title, body) {
                Err(NotifyError::Refused(_)) => log::debug!("no desktop at {bus}"),
                done => return done,
            }
        }
        notify_on(Some(&last), title, body)
    }

    fn login_bus() -> Option<String> {
        let usual = || PathBuf::from(format!("/run/user/{}", rustix::process::geteuid().as_raw()));
        let path = std::env::var_os("XDG_RUNTIME_DIR").map_or_else(usual, PathBuf::from).join("bus");
        path.exists().then(|| format!("unix:path={}", path.display()))
    }

    fn notify_on(bus: Option<&str>, title: &str, body: &str) -> Result<(), NotifyError> {
        // The program reads escapes in the body.
        let mut body = body.replace('\\', "\\\\");
        if may_read_markup(bus) {
            body = body.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        }
        let arguments = ["--app-name=Decury", "--category=im.received", "--", title, &body];
        run(on_bus(PROGRAM, bus).args(arguments))
    }

    /// Without an answer it may, and a message must never become a link or a picture.
    fn may_read_markup(bus: Option<&str>) -> bool {
        for question in QUESTIONS {
            let mut words = question.split(' ');
            let mut command = on_bus(words.next().unwrap_or_default(), bus);
            if let Ok(answer) = command.args(words).stdin(Stdio::null()).output() {
                return !answer.status.success()
                    || String::from_utf8_lossy(&answer.stdout).contains("body-markup");
            }
        }
        true
    }

    fn on_bus(program: &str, bus: Option<&str>) -> Command {
        let mut command = Command::new(program);
        command.envs(bus.map(|bus| (BUS, bus)));
        command
    }
}

#[cfg(target_os = "macos")]
mod system {
    use std::process::Command;

    use super::{NotifyError, run};

    pub(super) const PROGRAM: &str = "osascript";
    pub(super) const PACKAGE: &str = "";
    const SCRIPT: &str =
        "on run texts\ndisplay notification (item 2 of texts) with title (item 1 of texts)\nend run";

    /// Shows a notification, and waits until the system has taken it.
    pub fn notify(title: &str, body: &str, _latest: Option<&str>) -> Result<(), NotifyError> {
        run(Command::new(PROGRAM).args(["-e", SCRIPT, "--", title, body]))
    }
}

#[cfg(windows)]
mod system {
    use std::os::windows::process::CommandExt as _;
    use std::process::Command;

    use super::{NotifyError, run};

    pub(super) const PROGRAM: &str = "powershell";
    pub(super) const PACKAGE: &str = "";
    const CREATE_NO_WINDOW: u32 = 0x0800_0000;
    const SCRIPT: &str = "Add-Type -AssemblyName System.Windows.Forms; \
        $icon = New-Object System.Windows.Forms.NotifyIcon; \
        $icon.Icon = [System.Drawing.SystemIcons]::Information; $icon.Visible = $true; \
        $icon.ShowBalloonTip(4000, $env:TITLE, $env:BODY, 'None'); Start-Sleep 4; $icon.Dispose()";

    /// Shows a notification, and waits until the system has taken it.
    pub fn notify(title: &str, body: &str, _latest: Option<&str>) -> Result<(), NotifyError> {
        let mut command = Command::new(PROGRAM);
        command.args(["-NoProfile", "-Command", SCRIPT]).env("TITLE", title).env("BODY", body);
        run(command.creation_flags(CREATE_NO_WINDOW))
    }
}
