//! Starts a command when the user logs in, through a file in the folder that each system has for that.

use std::ffi::OsString;
use std::io::{self, Write as _};
use std::path::PathBuf;

use crate::platform::autostart as system;
use crate::private_file;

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

    /// Whether the file exists.
    pub fn is_on(&self) -> bool {
        self.path.is_file()
    }

    /// Writes the file for a program and its arguments.
    pub fn turn_on(&self, command: &[OsString]) -> io::Result<()> {
        let words: Option<Vec<String>> = command.iter().map(|word| Some(word.to_str()?.to_owned())).collect();
        let command = &words.ok_or_else(|| io::Error::other("a path is not UTF-8"))?;
        if command.iter().any(|word| word.contains(char::is_control)) {
            return Err(io::Error::other("a path or an option has a control character"));
        }
        self.path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        private_file::replace(&self.path, |file, _| {
            file.write_all(system::content(&self.name, command).as_bytes())
        })
    }

    /// Deletes the file.
    pub fn turn_off(&self) -> io::Result<()> {
        match std::fs::remove_file(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            done => done,
        }
    }
}
