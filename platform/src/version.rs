//! The text of `--version`.

use std::sync::OnceLock;

static COMMIT: OnceLock<&str> = OnceLock::new();

/// Names the commit that this program is built from. Only binaries know it, so that a commit rebuilds no library.
pub fn set_commit(commit: &'static str) {
    COMMIT.get_or_init(|| commit);
}

/// Returns what follows a program's name: the version, the commit, and a line for each format with its number.
pub fn describe(formats: &[(&str, i64)]) -> String {
    let formats: String = formats.iter().map(|(format, number)| format!("\n{format} {number}")).collect();
    let commit = COMMIT.get().unwrap_or(&"unknown");
    format!("{}\ncommit {commit}{formats}", env!("CARGO_PKG_VERSION"))
}
