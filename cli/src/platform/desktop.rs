//! Notifications on the user's desktop, through the program that each system has for them.

use std::io;
use std::process::{Command, Stdio};

/// Shows a notification, and waits until the system has taken it.
pub fn notify(title: &str, body: &str) -> io::Result<()> {
    command(title, body).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).status().map(drop)
}

#[cfg(all(unix, not(target_os = "macos")))]
fn command(title: &str, body: &str) -> Command {
    // The program reads escapes in the body, and the desktop reads markup.
    let body = body.replace('\\', "\\\\").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let mut command = Command::new("notify-send");
    command.args(["--app-name=Decury", "--category=im.received", "--", title, &body]);
    command
}

#[cfg(target_os = "macos")]
fn command(title: &str, body: &str) -> Command {
    const SCRIPT: &str =
        "on run texts\ndisplay notification (item 2 of texts) with title (item 1 of texts)\nend run";
    let mut command = Command::new("osascript");
    command.args(["-e", SCRIPT, "--", title, body]);
    command
}

#[cfg(windows)]
fn command(title: &str, body: &str) -> Command {
    use std::os::windows::process::CommandExt as _;

    const CREATE_NO_WINDOW: u32 = 0x0800_0000;
    const SCRIPT: &str = "Add-Type -AssemblyName System.Windows.Forms; \
        $icon = New-Object System.Windows.Forms.NotifyIcon; \
        $icon.Icon = [System.Drawing.SystemIcons]::Information; $icon.Visible = $true; \
        $icon.ShowBalloonTip(4000, $env:TITLE, $env:BODY, 'None'); Start-Sleep 4; $icon.Dispose()";
    let mut command = Command::new("powershell");
    command.args(["-NoProfile", "-Command", SCRIPT]).env("TITLE", title).env("BODY", body);
    command.creation_flags(CREATE_NO_WINDOW);
    command
}
