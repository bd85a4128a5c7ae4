//! Compiles `decury` and the Python module for a target.

use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::tool::{run, works};
use super::{System, Target};

/// The oldest glibc that the programs for Linux run with.
pub(super) const GLIBC: &str = "2.17";
pub(super) const PROFILE: &str = "shipped";

/// Returns what this machine lacks to compile for a target.
pub(super) fn obstacle(target: Target) -> Option<String> {
    let has = |tool| works(Command::new(tool).arg("--version"));
    match target.system {
        System::MacOs if !cfg!(target_os = "macos") => Some("it needs a Mac".to_owned()),
        System::Linux { .. } if !has("cargo-zigbuild") => {
            Some("cargo-zigbuild is missing (pip install cargo-zigbuild ziglang)".to_owned())
        }
        System::Windows if !has("x86_64-w64-mingw32-gcc") => {
            Some("MinGW is missing (on Debian: apt install gcc-mingw-w64-x86-64-win32)".to_owned())
        }
        _ if has_std(target.triple) => None,
        _ => Some(format!("its standard library is missing (rustup target add {})", target.triple)),
    }
}

/// Compiles both below the directory `built`, and returns the directory that has them.
pub(super) fn both(target: Target, built: &Path) -> io::Result<PathBuf> {
    let mut cargo = Command::new("cargo");
    match target.system {
        System::Linux { .. } => cargo.args(["zigbuild", "--target", &format!("{}.{GLIBC}", target.triple)]),
        System::Windows | System::MacOs => cargo.args(["build", "--target", target.triple]),
    };
    cargo.args(["--locked", "--profile", PROFILE, "--package", "decury-node", "--bin", "decury"]);
    run(cargo.args(["--package", "decury-python", "--lib"]))?;
    Ok(built.join(target.triple).join(PROFILE))
}

pub(super) fn has_std(triple: &str) -> bool {
    let libraries = run(Command::new("rustc").args(["--print", "target-libdir", "--target", triple]));
    libraries.is_ok_and(|libraries| Path::new(&libraries).exists())
}
