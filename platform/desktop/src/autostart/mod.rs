//! Starts a command when the user logs in, through a file in the folder that each system has for that.

mod system;

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use decury_files::{private_file, small_text};

use crate::program;

/// The largest file that is read, in bytes.
const FILE_MAX: u64 = 64 * 1024;

/// The file that starts one command.
#[derive(Clone, Debug)]
pub struct Autostart {
    name: String,
    path: PathBuf,
}

impl Autostart {
    /// Finds the place of the file with this name, which must be fit for a file.
    pub fn new(name: &str) -> io::Result<Autostart> {
        let path = system::folder().map_err(io::Error::other)?.join(format!("{name}.{}", system::ENDING));
        Ok(Autostart { name: name.to_owned(), path })
    }

    /// Returns the command that the next login runs. There is none if the file is turned off, or its program is gone.
    pub fn command(&self) -> Option<Vec<String>> {
        let content = match small_text::read_bytes(&self.path, FILE_MAX) {
            Ok(content) => content,
            Err(error) => {
                log::debug!("cannot read {}: {error}", self.path.display());
                return None;
            }
        };
        let command = system::command(&content)?;
        program::look_up(Path::new(command.first()?))?;
        (!self.is_disabled()).then_some(command)
    }

    /// Whether the system's own switch for the file is off. A system that cannot be asked usually has none.
    fn is_disabled(&self) -> bool {
        system::is_disabled(&self.name).unwrap_or_else(|error| {
            log::warn!("cannot ask the system about the start at login: {error}");
            false
        })
    }

    /// Writes the file for a program and its arguments, and turns the system's own switch for it on.
    pub fn turn_on(&self, command: &[OsString]) -> io::Result<()> {
        let words: Option<Vec<String>> = command.iter().map(|word| Some(word.to_str()?.to_owned())).collect();
        let command = &words.ok_or_else(|| io::Error::other("a path is not UTF-8"))?;
        if command.iter().any(|word| word.contains(char::is_control)) {
            return Err(io::Error::other("a path or an option has a control character"));
        }
        self.path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        let content = system::content(&self.name, command)?;
        private_file::replace(&self.path, |file, _| file.write_all(content.as_bytes()))?;
        if self.is_disabled() { system::enable(&self.name) } else { Ok(()) }
    }

    pub fn turn_off(&self) -> io::Result<()> {
        match std::fs::remove_file(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done,
        }
    }
}
