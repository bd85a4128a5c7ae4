//! What both programs need from the system that they run on: their options, signals, the terminal, and lines for the user.
//!
//! The crates in `files/` and `desktop/` have the rest of what differs between Linux, macOS and Windows.

pub mod address;
pub mod arguments;
pub mod options;
pub mod signals;
pub mod status;
pub mod terminal;
pub mod version;

/// Makes a user's words safe to print on a terminal.
pub fn harmless(text: &str) -> String {
    text.replace('\r', "\\r").replace(char::is_control, "\u{fffd}")
}

/// Returns the user's login name.
pub fn login_name() -> Option<String> {
    ["USER", "LOGNAME", "USERNAME"].into_iter().find_map(|variable| std::env::var(variable).ok())
}

/// Whether stderr is systemd's journal, which other users may be able to read.
#[cfg(unix)]
pub fn is_stderr_journal() -> bool {
    match (std::env::var("JOURNAL_STREAM"), rustix::fs::fstat(std::io::stderr())) {
        (Ok(journal), Ok(stderr)) => journal == format!("{}:{}", stderr.st_dev, stderr.st_ino),
        _ => false,
    }
}

/// Windows has no journal.
#[cfg(windows)]
pub fn is_stderr_journal() -> bool {
    false
}

/// Whether stderr is a pipe, and so probably read by the program that has started this one.
#[cfg(unix)]
pub fn is_stderr_pipe() -> bool {
    use rustix::fs::{FileType, fstat};

    fstat(std::io::stderr()).is_ok_and(|found| FileType::from_raw_mode(found.st_mode) == FileType::Fifo)
}

/// Windows tells that only through unsafe code.
#[cfg(windows)]
pub fn is_stderr_pipe() -> bool {
    false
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
