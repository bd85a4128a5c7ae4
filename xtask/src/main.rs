//! Builds what is distributed: `cargo xtask --help`.

mod conversation;
mod dist;
mod generated;
mod manual;
mod programs;
mod source_date;

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::Parser;

/// Builds what is distributed.
#[derive(Debug, Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
enum Xtask {
    /// Man pages of decury, node and tracker
    Man {
        /// Output directory
        #[arg(long, value_name = "DIR", default_value = "target/man")]
        out: PathBuf,
    },
    /// Completions for bash, zsh and fish
    Completions {
        /// Output directory
        #[arg(long, value_name = "DIR", default_value = "target/completions")]
        out: PathBuf,
    },
    /// The packages that this machine can build and the playground, in target/dist
    Dist {
        /// Build for this system alone, and fail if a package cannot be built
        #[arg(long, value_parser = dist::TARGETS.map(|target| target.triple))]
        target: Option<String>,
    },
    /// The lesson as one HTML file that needs no server, in target/dist
    Playground,
    /// A wheel for this machine from the last build, for pip and scripts/python-check
    Wheel {
        /// Output directory
        #[arg(long, value_name = "DIR", default_value = "target/wheel")]
        out: PathBuf,
    },
    /// Check an installed decury on loopback: tracker, conversation, page, and history after a restart
    Converse {
        /// The decury that it talks with [default: itself]
        #[arg(long, value_name = "PROGRAM")]
        with: Option<OsString>,
        /// The command that runs it, with absolute paths
        #[arg(required = true, trailing_var_arg = true)]
        command: Vec<OsString>,
    },
}

fn main() -> ExitCode {
    let done = match Xtask::parse() {
        Xtask::Man { out } => generated::man(&programs::all()).and_then(|pages| write(&out, &pages)),
        Xtask::Completions { out } => write(&out, &generated::completions(&programs::all())),
        Xtask::Dist { target } => dist::build(target.as_deref()),
        Xtask::Playground => dist::playground(),
        Xtask::Wheel { out } => dist::local_wheel(&out),
        Xtask::Converse { with, command } => {
            conversation::hold(&command, with.as_ref().map_or(&command, std::slice::from_ref))
        }
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("xtask: {error}");
            ExitCode::FAILURE
        }
    }
}

fn write(out: &Path, files: &[(String, Vec<u8>)]) -> io::Result<()> {
    generated::write(out, files).map_err(|error| io::Error::other(format!("{}: {error}", out.display())))?;
    files.iter().for_each(|(name, _)| println!("{}", out.join(name).display()));
    Ok(())
}
