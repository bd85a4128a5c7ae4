//! Gives a test a process of its own.

use std::process::Command;

/// Runs the calling test in a separate process, which a line of shell prepares.
///
/// Returns false in that process, so that the test continues there.
pub(crate) fn ran_alone(test: &str, prepare: &str) -> bool {
    const ALONE: &str = "DECURY_TEST_ALONE";
    if std::env::var_os(ALONE).is_some() {
        return false;
    }
    let script = format!("{prepare} && exec \"$0\" --exact {test} --nocapture");
    let this = std::env::current_exe().unwrap();
    let output = Command::new("sh").arg("-c").arg(script).arg(this).env(ALONE, "1").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success(), "{text}{}", String::from_utf8_lossy(&output.stderr));
    assert!(text.contains("1 passed"), "{text}");
    true
}
