//! The packages: for each system an archive and a wheel, and for Linux a Debian package. All have the same program.
//! The playground is one file for all systems.
//!
//! `docs/decisions/0043-all-packages-wrap-one-build.md` says why neither `cargo-deb` nor `maturin` packs them.

mod compile;
mod debian;
mod licences;
mod playground;
mod tool;
mod wheel;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs, io};

use crate::{generated, programs};
use tool::{python, run};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const SUMMARY: &str = "group chat for up to ten people, from computer to computer";
const DESCRIPTION: &str = "\
Start decury, and the people in your local network are there. It needs no
cloud and no registration. Messages are encrypted, and arrive once and in
order, even while computers crash or the network splits.";

/// A system that has packages.
#[derive(Clone, Copy)]
pub(crate) struct Target {
    pub(crate) triple: &'static str,
    system: System,
    wheel_tag: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum System {
    Linux { debian: &'static str },
    Windows,
    MacOs,
}

pub(crate) const TARGETS: [Target; 5] = [
    target("x86_64-unknown-linux-gnu", System::Linux { debian: "amd64" }, "manylinux_2_17_x86_64"),
    target("aarch64-unknown-linux-gnu", System::Linux { debian: "arm64" }, "manylinux_2_17_aarch64"),
    target("x86_64-pc-windows-gnu", System::Windows, "win_amd64"),
    target("x86_64-apple-darwin", System::MacOs, "macosx_10_12_x86_64"),
    target("aarch64-apple-darwin", System::MacOs, "macosx_11_0_arm64"),
];

const fn target(triple: &'static str, system: System, wheel_tag: &'static str) -> Target {
    Target { triple, system, wheel_tag }
}

impl Target {
    /// Returns this machine, which need not be among [`TARGETS`].
    fn of_this_machine() -> io::Result<Target> {
        let triple = run(Command::new("rustc").args(["--print", "host-tuple"]))?;
        let platform = run(python().args(["-c", "import sysconfig; print(sysconfig.get_platform())"]))?;
        let system = match env::consts::OS {
            "windows" => System::Windows,
            "macos" => System::MacOs,
            _ => System::Linux { debian: "any" },
        };
        // On a Mac, Python's own platform may cover both processors.
        let mac = TARGETS.into_iter().find(|it| system == System::MacOs && it.triple == triple);
        Ok(mac.unwrap_or_else(|| target(triple.leak(), system, platform.replace(['-', '.'], "_").leak())))
    }

    fn program(self) -> &'static str {
        if self.system == System::Windows { "decury.exe" } else { "decury" }
    }

    /// Returns the names of the Python module's file: as it is compiled, and in the wheel.
    fn module(self) -> (&'static str, &'static str) {
        match self.system {
            System::Linux { .. } => ("libdecury_python.so", "_native.abi3.so"),
            System::Windows => ("decury_python.dll", "_native.pyd"),
            System::MacOs => ("libdecury_python.dylib", "_native.abi3.so"),
        }
    }
}

/// The licences among the files of a package.
const LICENCES: [&str; 3] = ["LICENSE-MIT", "LICENSE-APACHE", "LICENSE-THIRD-PARTY"];

/// Builds the packages of one target or of all, and prints their paths.
pub(crate) fn build(only: Option<&str>) -> io::Result<()> {
    let (built, out) = directories()?;
    let skip = |what: String, why: &str| match only {
        Some(_) => Err(io::Error::other(format!("cannot build {what}: {why}"))),
        None => {
            println!("skipped: {what}: {why}");
            Ok(())
        }
    };
    for target in TARGETS.into_iter().filter(|target| only.is_none_or(|only| only == target.triple)) {
        let triple = target.triple;
        if let Some(why) = compile::obstacle(target) {
            skip(triple.to_owned(), &why)?;
            continue;
        }
        let compiled = compile::both(target, &built)?;
        let stage = built.join(triple).join("stage");
        _ = fs::remove_dir_all(&stage);
        let files = gather(target, &compiled, &stage)?;
        copy_tree(Path::new("docs"), &files.join("docs"))?;
        println!("{}", archive(target, &files, &out)?.display());
        match wheel::obstacle() {
            Some(why) => skip(format!("the wheel for {triple}"), why)?,
            None => println!("{}", wheel::pack(target, &compiled, &files, &out)?.display()),
        }
        let System::Linux { debian } = target.system else { continue };
        match debian::obstacle() {
            Some(why) => skip(format!("the Debian package for {debian}"), why)?,
            None => println!("{}", debian::pack(debian, &files, &stage.join("debian"), &out)?.display()),
        }
    }
    if only.is_none() {
        match playground::obstacle() {
            Some(why) => skip("the playground".to_owned(), &why)?,
            None => println!("{}", playground::pack(&built, &out)?.display()),
        }
    }
    Ok(())
}

/// Builds the playground, and prints its path.
pub(crate) fn playground() -> io::Result<()> {
    let (built, out) = directories()?;
    if let Some(why) = playground::obstacle() {
        return Err(io::Error::other(format!("cannot build the playground: {why}")));
    }
    println!("{}", playground::pack(&built, &out)?.display());
    Ok(())
}

/// Enters the workspace. Returns Cargo's directory, and the one for the packages.
fn directories() -> io::Result<(PathBuf, PathBuf)> {
    enter_workspace()?;
    let built = std::path::absolute(env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into()))?;
    let out = built.join("dist");
    fs::create_dir_all(&out)?;
    Ok((built, out))
}

/// Packs a wheel for this machine from the files beside this program, and prints its path.
pub(crate) fn local_wheel(out: &Path) -> io::Result<()> {
    let compiled = env::current_exe()?.with_file_name("");
    let out = std::path::absolute(out)?;
    fs::create_dir_all(&out)?;
    enter_workspace()?;
    let target = Target::of_this_machine()?;
    let stage = compiled.join("stage");
    _ = fs::remove_dir_all(&stage);
    println!("{}", wheel::pack(target, &compiled, &gather(target, &compiled, &stage)?, &out)?.display());
    fs::remove_dir_all(&stage)
}

/// Changes to the root of the current workspace. This program may have been compiled in a copy that pip has deleted.
fn enter_workspace() -> io::Result<()> {
    let manifest =
        run(Command::new("cargo").args(["locate-project", "--workspace", "--message-format", "plain"]))?;
    env::set_current_dir(Path::new(&manifest).with_file_name(""))
}

/// Puts the files of a target's archive into a new directory below `stage`.
fn gather(target: Target, compiled: &Path, stage: &Path) -> io::Result<PathBuf> {
    let files = stage.join(format!("decury-{VERSION}-{}", target.triple));
    copy(&compiled.join(target.program()), &files.join(target.program()))?;
    let [mit, apache, third_party] = LICENCES;
    for name in ["README.md", "CHANGELOG.md", mit, apache] {
        copy(Path::new(name), &files.join(name))?;
    }
    fs::write(
        files.join(third_party),
        licences::of_dependencies(&["decury-node", "decury-python"], target.triple)?,
    )?;
    if let System::Linux { .. } = target.system {
        copy(Path::new("node/decury.desktop"), &files.join("decury.desktop"))?;
        copy(Path::new("node/web/src/page/icon.svg"), &files.join("decury.svg"))?;
    }
    let decury = [programs::decury()];
    generated::write(&files.join("man"), &generated::man(&decury)?)?;
    generated::write(&files.join("completions"), &generated::completions(&decury))?;
    Ok(files)
}

fn archive(target: Target, files: &Path, out: &Path) -> io::Result<PathBuf> {
    let name = files.file_name().unwrap_or_default();
    let (mut packer, arguments, ending) = match target.system {
        System::Windows => (python(), &["-m", "zipfile", "-c"][..], "zip"),
        System::Linux { .. } | System::MacOs => (Command::new("tar"), &["-czf"][..], "tar.gz"),
    };
    let archive = out.join(format!("{}.{ending}", name.display()));
    run(packer.current_dir(files.join("..")).args(arguments).arg(&archive).arg(name))?;
    Ok(archive)
}

/// Copies a file, and creates the directories that its new place needs.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    to.parent().map_or(Ok(()), fs::create_dir_all)?;
    fs::copy(from, to).map(drop).map_err(|error| io::Error::other(format!("{}: {error}", from.display())))
}

/// Copies a directory with all that it contains.
fn copy_tree(from: &Path, to: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let to = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_tree(&entry.path(), &to)?;
        } else {
            copy(&entry.path(), &to)?;
        }
    }
    Ok(())
}
