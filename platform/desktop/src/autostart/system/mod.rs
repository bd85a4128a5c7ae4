//! The file with which each system starts a command at login, and the system's own switch for that file.
//!
//! Tests on Unix with the feature `plist` compile all three, so that each format is checked there.

#[cfg(any(test, all(unix, not(target_os = "macos"))))]
#[cfg_attr(any(windows, target_os = "macos"), expect(dead_code, reason = "only its format is tested here"))]
mod freedesktop;
#[cfg(any(all(test, unix, feature = "plist"), target_os = "macos"))]
#[cfg_attr(not(target_os = "macos"), expect(dead_code, reason = "only its format is tested here"))]
mod launchd;
#[cfg(any(test, windows))]
#[cfg_attr(not(windows), expect(dead_code, reason = "only its format is tested here"))]
mod startup_folder;

#[cfg(all(unix, not(target_os = "macos")))]
pub(crate) use freedesktop::*;
#[cfg(target_os = "macos")]
pub(crate) use launchd::*;
#[cfg(windows)]
pub(crate) use startup_folder::*;
