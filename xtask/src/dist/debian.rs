//! The Debian package. It has units for a tracker and for a user's node, and starts neither by itself.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use super::compile::GLIBC;
use super::tool::{run, works};
use super::{DESCRIPTION, SUMMARY, VERSION, copy, copy_tree};
use crate::generated;
use crate::source_date::SOURCE_DATE;

/// The files of the archive that are installed as they are.
const COPIED: [(&str, &str); 7] = [
    ("decury", "usr/bin/decury"),
    ("decury.desktop", "usr/share/applications/decury.desktop"),
    ("decury.svg", "usr/share/icons/hicolor/scalable/apps/decury.svg"),
    ("completions/bash/decury", "usr/share/bash-completion/completions/decury"),
    ("completions/zsh/_decury", "usr/share/zsh/vendor-completions/_decury"),
    ("completions/fish/decury.fish", "usr/share/fish/vendor_completions.d/decury.fish"),
    ("README.md", "usr/share/doc/decury/README.md"),
];

/// Restarts the services after an upgrade. Those that are stopped and disabled stay so.
const AFTER_INSTALLATION: &str = r#"#!/bin/sh
set -e
if [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
  systemctl --system daemon-reload || true
  if [ -n "$2" ]; then
    deb-systemd-invoke try-restart decury-tracker.service || true
    deb-systemd-invoke --user restart decury.service || true
  fi
fi
"#;

/// Stops the services before their program goes.
const BEFORE_REMOVAL: &str = r#"#!/bin/sh
set -e
if [ "$1" = remove ] && [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
  deb-systemd-invoke stop decury-tracker.service || true
  deb-systemd-invoke --user stop decury.service || true
fi
"#;

/// Makes systemd forget the units. The tracker's key and accounts stay, even after a purge.
const AFTER_REMOVAL: &str = r#"#!/bin/sh
set -e
link=$DPKG_ROOT/etc/systemd/system/multi-user.target.wants/decury-tracker.service
if [ "$1" = purge ] && [ ! -e "$link" ]; then
  rm -f "$link"
fi
if [ "$1" = remove ] && [ -z "$DPKG_ROOT" ] && [ -d /run/systemd/system ]; then
  systemctl --system daemon-reload || true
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
    copy_tree(&files.join("man"), &root.join("usr/share/man/man1"))?;
    copy_tree(&files.join("docs"), &root.join("usr/share/doc/decury/docs"))?;
    // The project has no address of its own. Debian's tools take the packager's from this variable.
    let email = env::var("DEBEMAIL").unwrap_or_else(|_| "decury@localhost".to_owned());
    let maintainer = format!("Decury developers <{email}>");
    let date = SOURCE_DATE.strftime("%a, %d %b %Y %T +0000");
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
        ("DEBIAN/postinst", AFTER_INSTALLATION.to_owned()),
        ("DEBIAN/prerm", BEFORE_REMOVAL.to_owned()),
        ("DEBIAN/postrm", AFTER_REMOVAL.to_owned()),
    ];
    generated::write(root, &installed.map(|(path, text)| (path.to_owned(), text.into_bytes())))?;
    let finish = "gzip -9n usr/share/man/man1/* usr/share/doc/decury/changelog usr/share/doc/decury/LICENSE-THIRD-PARTY && \
                  find lib usr -type f -exec md5sum {} + >DEBIAN/md5sums && \
                  chmod +x DEBIAN/p* && chmod -R u=rwX,go=rX . && du -sk . | cut -f1";
    let size = run(Command::new("sh").args(["-c", finish]).current_dir(root))?;
    let control = format!(
        "Package: decury\nVersion: {VERSION}\nArchitecture: {architecture}\nMaintainer: {maintainer}\n\
         Installed-Size: {size}\nDepends: libc6 (>= {GLIBC})\nRecommends: xdg-utils\nSection: net\nPriority: optional\n\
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

    /// Runs a maintainer script as if systemd ran, and returns the calls that it would make.
    #[cfg(unix)]
    fn calls(script: &str, arguments: &[&str], root: &str) -> String {
        let script = script.replace("/run/systemd/system", "/");
        let script = script.replace("systemctl", "echo").replace("deb-systemd-invoke", "echo");
        run(Command::new("sh").args(["-c", &script, "sh"]).args(arguments).env("DPKG_ROOT", root)).unwrap()
    }

    #[test]
    #[cfg(unix)]
    fn an_upgrade_restarts_the_services_and_only_a_removal_stops_them() {
        assert_eq!(calls(AFTER_INSTALLATION, &["configure", ""], ""), "--system daemon-reload");
        assert_eq!(calls(BEFORE_REMOVAL, &["upgrade", VERSION], ""), "");
        assert_eq!(
            calls(AFTER_INSTALLATION, &["configure", "0.1.0"], ""),
            "--system daemon-reload\ntry-restart decury-tracker.service\n--user restart decury.service"
        );
        assert_eq!(calls(AFTER_INSTALLATION, &["configure", "0.1.0"], "/another"), "");
        assert_eq!(
            calls(BEFORE_REMOVAL, &["remove"], ""),
            "stop decury-tracker.service\n--user stop decury.service"
        );
        assert_eq!(calls(AFTER_REMOVAL, &["remove"], ""), "--system daemon-reload");
    }
}
