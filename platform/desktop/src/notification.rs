//! Notifications on the user's desktop. Their words are in no program's arguments, which all users can read.
//!
//! A crate such as `notify-rust` always uses the bus of the process's own environment, and a node outlives that desktop
//! session. So this asks the message bus itself, where there is one.

pub use system::notify;
use thiserror::Error;

/// The desktop has not shown a notification, for this reason.
#[derive(Debug, Error)]
#[error("no desktop has taken it ({0})")]
pub struct NotifyError(String);

/// Returns the address of the desktop session in which this process was started, if the system has such addresses.
pub fn session() -> Option<String> {
    std::env::var("DBUS_SESSION_BUS_ADDRESS").ok().filter(|address| !address.is_empty())
}

/// Runs a script that shows the variables `TITLE` and `BODY`.
#[cfg(any(windows, target_os = "macos"))]
fn run(script: &mut std::process::Command, title: &str, body: &str) -> Result<(), NotifyError> {
    let output = script.env("TITLE", title).env("BODY", body).output();
    let output = output.map_err(|error| NotifyError(error.to_string()))?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&output.stderr);
    let last = said.lines().rfind(|line| !line.trim().is_empty());
    Err(NotifyError(last.map_or_else(|| output.status.to_string(), decury_platform::harmless)))
}

#[cfg(all(unix, not(target_os = "macos")))]
mod system {
    use std::collections::BTreeMap;
    use std::path::PathBuf;
    use std::time::Duration;

    use zbus::Variant;
    use zbus::connection::Builder;

    use super::{NotifyError, session};

    /// The name of the service and of its interface, and the path of its object.
    const SERVICE: Option<&str> = Some("org.freedesktop.Notifications");
    const OBJECT: &str = "/org/freedesktop/Notifications";
    /// The bus may have to start the service first.
    const ANSWER_WITHIN: Duration = Duration::from_secs(10);
    /// Leaves it to the desktop how long a notification stays.
    const USUAL_EXPIRY: i32 = -1;

    /// Shows a notification, and waits until the system has taken it. `latest` is the [`session`] that the user was last seen in.
    ///
    /// A process in the background outlives the session that has started it. So it also tries the bus of the user's
    /// present login.
    pub fn notify(title: &str, body: &str, latest: Option<&str>) -> Result<(), NotifyError> {
        let mut buses =
            Vec::from_iter([latest.map(str::to_owned), session(), login_bus()].into_iter().flatten());
        buses.dedup();
        let mut why = "there is no message bus".to_owned();
        for bus in buses {
            match zbus::block_on(notify_on(&bus, title, body)) {
                Ok(()) => return Ok(()),
                Err(error) => why = decury_platform::harmless(&error.to_string()),
            }
        }
        Err(NotifyError(why))
    }

    fn login_bus() -> Option<String> {
        let usual = || PathBuf::from(format!("/run/user/{}", rustix::process::geteuid().as_raw()));
        let path = std::env::var_os("XDG_RUNTIME_DIR").map_or_else(usual, PathBuf::from).join("bus");
        path.exists().then(|| format!("unix:path={}", path.display()))
    }

    async fn notify_on(bus: &str, title: &str, body: &str) -> zbus::Result<()> {
        let desktop = Builder::address(bus).method_timeout(ANSWER_WITHIN).build().await?;
        let answer = desktop.call_method(SERVICE, OBJECT, SERVICE, "GetCapabilities", &()).await?;
        let capabilities: Vec<String> = answer.body().deserialize()?;
        // A message must never become a link or a picture.
        let body = if capabilities.iter().any(|it| it == "body-markup") {
            body.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
        } else {
            body.to_owned()
        };
        let (replaces, icon, actions) = (0_u32, "", Vec::<&str>::new());
        let hints = BTreeMap::from([("category", Variant::from("im.received"))]);
        let notification = ("Decury", replaces, icon, title, body, actions, hints, USUAL_EXPIRY);
        desktop.call_method(SERVICE, OBJECT, SERVICE, "Notify", &notification).await.map(drop)
    }
}

#[cfg(target_os = "macos")]
mod system {
    use std::process::Command;

    use super::{NotifyError, run};

    /// AppleScript would read the variables in a legacy encoding.
    const SCRIPT: &str = "const read = (name) => $.NSProcessInfo.processInfo.environment.objectForKey(name).js; \
        const app = Application.currentApplication(); app.includeStandardAdditions = true; \
        app.displayNotification(read('BODY'), { withTitle: read('TITLE') })";

    /// Shows a notification, and waits until the system has taken it.
    pub fn notify(title: &str, body: &str, _latest: Option<&str>) -> Result<(), NotifyError> {
        run(Command::new("osascript").args(["-l", "JavaScript", "-e", SCRIPT]), title, body)
    }
}

#[cfg(windows)]
mod system {
    use std::os::windows::process::CommandExt as _;
    use std::process::Command;

    use super::{NotifyError, run};

    const CREATE_NO_WINDOW: u32 = 0x0800_0000;
    const SCRIPT: &str = "Add-Type -AssemblyName System.Windows.Forms; \
        $icon = New-Object System.Windows.Forms.NotifyIcon; \
        $icon.Icon = [System.Drawing.SystemIcons]::Information; $icon.Visible = $true; \
        $icon.ShowBalloonTip(4000, $env:TITLE, $env:BODY, 'None'); Start-Sleep 4; $icon.Dispose()";

    /// Shows a notification, and waits until the system has taken it.
    pub fn notify(title: &str, body: &str, _latest: Option<&str>) -> Result<(), NotifyError> {
        let mut command = Command::new("powershell");
        run(command.args(["-NoProfile", "-Command", SCRIPT]).creation_flags(CREATE_NO_WINDOW), title, body)
    }
}
