//! Everything that the programs do differently on Linux, macOS and Windows.

pub(crate) mod autostart;
pub mod daemon;
pub mod desktop;
pub mod files;
pub mod local_socket;
pub mod owner;
pub mod signals;
pub mod terminal;

use std::io;
use std::process::Stdio;

/// Returns the user's login name.
pub fn login_name() -> Option<String> {
    ["USER", "LOGNAME", "USERNAME"].into_iter().find_map(|variable| std::env::var(variable).ok())
}

/// Whether stderr is systemd's journal, which other users may be able to read.
#[cfg(unix)]
pub fn is_stderr_journal() -> bool {
    match (std::env::var("JOURNAL_STREAM"), rustix::fs::fstat(io::stderr())) {
        (Ok(journal), Ok(stderr)) => journal == format!("{}:{}", stderr.st_dev, stderr.st_ino),
        _ => false,
    }
}

/// Windows has no journal.
#[cfg(windows)]
pub fn is_stderr_journal() -> bool {
    false
}

/// Opens an address in the browser that `$BROWSER` names, or else in the desktop's. Does not wait for it.
pub fn open_in_browser(url: &str) -> io::Result<()> {
    let is_set = |variable| std::env::var(variable).ok().filter(|value: &String| !value.is_empty());
    // Without a desktop, the browser would be one that takes over the terminal.
    let has_desktop = cfg!(any(windows, target_os = "macos"))
        || ["DISPLAY", "WAYLAND_DISPLAY", "WSL_DISTRO_NAME"]
            .into_iter()
            .any(|variable| is_set(variable).is_some());
    let mut commands = match is_set("BROWSER") {
        Some(browser) => vec![open::with_command(url, browser)],
        None if has_desktop => open::commands(url),
        None => Vec::new(),
    };
    let started = commands.iter_mut().find_map(|command| {
        // Ctrl-C in this terminal must not end the browser.
        #[cfg(unix)]
        std::os::unix::process::CommandExt::process_group(command, 0);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().ok()
    });
    let mut browser = started.ok_or_else(|| io::Error::other("there is no browser"))?;
    std::thread::Builder::new().name("browser".to_owned()).spawn(move || browser.wait()).map(drop)
}

/// Raises the limit of open files and sockets to `needed`, as far as the system allows. Returns the limit if it is lower.
#[cfg(unix)]
pub fn allow_descriptors(needed: u64) -> Option<u64> {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    /// The limit that macOS grants even if it refuses a higher one, although its maximum is unlimited.
    const OPEN_MAX: u64 = 10_240;
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    let current = current.filter(|current| *current < needed)?;
    let wanted = maximum.map_or(needed, |maximum| maximum.min(needed));
    let raise = |limit: &u64| {
        *limit > current && setrlimit(Resource::Nofile, Rlimit { current: Some(*limit), maximum }).is_ok()
    };
    Some([wanted, wanted.min(OPEN_MAX)].into_iter().find(raise).unwrap_or(current))
        .filter(|limit| *limit < needed)
}

/// Windows has no such limit.
#[cfg(windows)]
pub fn allow_descriptors(_: u64) -> Option<u64> {
    None
}
