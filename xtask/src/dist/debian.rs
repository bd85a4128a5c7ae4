//! The Debian package. It has units for a tracker and for a user's node, and starts neither by itself.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use super::compile::GLIBC;
use super::tool::{run, works};
use super::{DESCRIPTION, SUMMARY, VERSION, copy};
use crate::generated;

/// The files of the archive that are installed as they are.
const COPIED: [(&str, &str); 5] = [
    ("decury", "usr/bin/decury"),
    ("completions/bash/decury", "usr/share/bash-completion/completions/decury"),
    ("completions/zsh/_decury", "usr/share/zsh/vendor-completions/_decury"),
    ("completions/fish/decury.fish", "usr/share/fish/vendor_completions.d/decury.fish"),
    ("README.md", "usr/share/doc/decury/README.md"),
];

/// Stops the tracker before its program goes.
const BEFORE_REMOVAL: &str = r#"#!/bin/sh
set -e
if [ "$1" = remove ] && [ -d /run/systemd/system ]; then
  deb-systemd-invoke stop decury-tracker.service || true
fi
"#;

/// Returns what this machine lacks to pack for Debian.
pub(super) fn obstacle() -> Option<&'static str> {
    (!works(Command::new("dpkg-deb").arg("--version"))).then_some("dpkg-deb is missing")
}

/// Arranges an archive's `files` below `root`, and packs them into `out`.
pub(super) fn pack(architecture: &str, files: &Path, root: &Path, out: &Path) -> io::Result<PathBuf> {
    for (from, to) in COPIED {
        copy(&files.join(from), &root.join(to))?;
    }
    for page in fs::read_dir(files.join("man"))? {
        let page = page?;
        copy(&page.path(), &root.join("usr/share/man/man1").join(page.file_name()))?;
    }
    // The project has no address of its own. Debian's tools take the packager's from this variable.
    let email = env::var("DEBEMAIL").unwrap_or_else(|_| "decury@localhost".to_owned());
    let maintainer = format!("Decury developers <{email}>");
    let date = run(Command::new("date").arg("--rfc-email"))?;
    let changelog = format!(
        "decury ({VERSION}) unstable; urgency=medium\n\n  * Decury {VERSION}.\n\n -- {maintainer}  {date}\n"
    );
    let copyright = format!(
        "Decury is under the MIT licence below or, at your choice, under\n/usr/share/common-licenses/Apache-2.0.\n\
         LICENSE-THIRD-PARTY.gz has the licences of its libraries.\n\n{}",
        fs::read_to_string("LICENSE-MIT")?
    );
    let installed = [
        ("usr/share/doc/decury/changelog", changelog),
        ("usr/share/doc/decury/copyright", copyright),
        ("usr/share/doc/decury/LICENSE-THIRD-PARTY", fs::read_to_string(files.join("LICENSE-THIRD-PARTY"))?),
        (
            "lib/systemd/system/decury-tracker.service",
            tracker_unit(&fs::read_to_string("tracker/decury-tracker.service")?),
        ),
        ("usr/lib/systemd/user/decury.service", fs::read_to_string("node/decury.service")?),
        ("DEBIAN/prerm", BEFORE_REMOVAL.to_owned()),
    ];
    generated::write(root, &installed.map(|(path, text)| (path.to_owned(), text.into_bytes())))?;
    let finish = "gzip -9n usr/share/man/man1/* usr/share/doc/decury/changelog usr/share/doc/decury/LICENSE-THIRD-PARTY && \
                  find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums && \
                  chmod +x DEBIAN/prerm && chmod -R u=rwX,go=rX . && du -sk . | cut -f1";
    let size = run(Command::new("sh").args(["-c", finish]).current_dir(root))?;
    let control = format!(
        "Package: decury\nVersion: {VERSION}\nArchitecture: {architecture}\nMaintainer: {maintainer}\n\
         Installed-Size: {size}\nDepends: libc6 (>= {GLIBC})\nSection: net\nPriority: optional\n\
         Description: {SUMMARY}\n {}\n",
        DESCRIPTION.replace('\n', "\n ")
    );
    fs::write(root.join("DEBIAN/control"), control)?;
    let package = out.join(format!("decury_{VERSION}_{architecture}.deb"));
    run(Command::new("dpkg-deb").args(["--root-owner-group", "-Zxz", "--build"]).arg(root).arg(&package))?;
    Ok(package)
}

/// Adapts the unit for an installation by hand to the package's program.
fn tracker_unit(by_hand: &str) -> String {
    let unit = by_hand.find("[Unit]").map_or(by_hand, |start| &by_hand[start..]);
    unit.replace("/usr/local/bin/decury-tracker", "/usr/bin/decury tracker")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_trackers_unit_runs_the_packages_program() {
        let unit = tracker_unit(include_str!("../../../tracker/decury-tracker.service"));
        assert!(
            unit.starts_with("[Unit]") && unit.contains("\nExecStart=/usr/bin/decury tracker --listen"),
            "{unit}"
        );
    }
}
