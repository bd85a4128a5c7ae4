//! The date in man pages and packages.

use std::process::Command;
use std::sync::LazyLock;

use jiff::Timestamp;

/// `SOURCE_DATE_EPOCH`, or else the time of the last commit, or else the present.
pub(crate) static SOURCE_DATE: LazyLock<Timestamp> =
    LazyLock::new(|| stated().unwrap_or_else(Timestamp::now));

fn stated() -> Option<Timestamp> {
    let seconds = std::env::var("SOURCE_DATE_EPOCH").ok().or_else(|| {
        String::from_utf8(Command::new("git").args(["log", "-1", "--format=%ct"]).output().ok()?.stdout).ok()
    })?;
    Timestamp::from_second(seconds.trim().parse().ok()?).ok()
}
