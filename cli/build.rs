//! Finds the commit that `--version` names: in the variable `DECURY_COMMIT`, or else in git.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-env-changed=DECURY_COMMIT");
    let commit = std::env::var("DECURY_COMMIT").ok().filter(|commit| !commit.is_empty()).or_else(checked_out);
    println!("cargo::rustc-env=BUILT_FROM={}", commit.as_deref().unwrap_or("unknown"));
}

fn checked_out() -> Option<String> {
    // An unpacked copy may lie in the repository of another project.
    if git(&["rev-parse", "--show-prefix"])? != "cli/" {
        return None;
    }
    // The log of HEAD grows with each commit, and HEAD itself changes with each checkout.
    for file in ["HEAD", "logs/HEAD"] {
        if let Some(path) = git(&["rev-parse", "--git-path", file]).filter(|path| Path::new(path).exists()) {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=7", "HEAD"])
}

fn git(arguments: &[&str]) -> Option<String> {
    let output =
        Command::new("git").args(arguments).output().ok().filter(|output| output.status.success())?;
    Some(String::from_utf8(output.stdout).ok()?.trim().to_owned())
}
