//! Sets a `cfg` for each optional tool of this machine, so that a test that lacks one is reported as ignored:
//! `#[cfg_attr(not(has_tmux), ignore = "needs tmux")]`.

use std::env;
use std::net::UdpSocket;
use std::path::Path;
use std::process::Command;

const TOOLS: [&str; 3] = ["dbus-daemon", "openssl", "tmux"];

fn main() {
    // A change of `PATH` alone is no reason to look again: editors and virtual environments all have their own.
    println!("cargo::rerun-if-changed=build.rs");
    let search_path = env::var_os("PATH").unwrap_or_default();
    for tool in TOOLS {
        let found =
            env::split_paths(&search_path).map(|directory| directory.join(tool)).find(|file| file.is_file());
        set_cfg(&tool.replace('-', "_"), found.is_some());
        match found {
            Some(file) => watch(&file),
            // Cargo scans a directory with all below it, which can take minutes for the whole of `PATH`.
            None => watch(Path::new("/usr/bin")),
        }
    }
    set_cfg("ipv6", UdpSocket::bind("[::1]:0").is_ok());
    set_cfg("root", succeeds("[ $(id -u) = 0 ]"));
    set_cfg("mounts", succeeds("unshare --map-root-user --mount mount -t tmpfs none /tmp"));
}

fn succeeds(script: &str) -> bool {
    Command::new("sh").args(["-c", script]).output().is_ok_and(|output| output.status.success())
}

fn set_cfg(name: &str, is_there: bool) {
    println!("cargo::rustc-check-cfg=cfg(has_{name})");
    if is_there {
        println!("cargo::rustc-cfg=has_{name}");
    }
}

fn watch(path: &Path) {
    // For cargo, a missing path has always changed.
    if path.exists() {
        println!("cargo::rerun-if-changed={}", path.display());
    }
}
