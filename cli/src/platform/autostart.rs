//! Starts a command when the user logs in, through a file in the folder that each system has for that.

use std::io::{self, Write as _};
use std::path::PathBuf;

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
    pub fn turn_on(&self, command: &[String]) -> io::Result<()> {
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

/// See the Desktop Application Autostart Specification.
#[cfg(all(unix, not(target_os = "macos")))]
mod system {
    use std::path::PathBuf;

    pub(super) const ENDING: &str = "desktop";

    pub(super) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(crate::platform::files::config_dir()?.join("autostart"))
    }

    pub(super) fn content(_name: &str, command: &[String]) -> String {
        let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
        format!(
            "[Desktop Entry]\nType=Application\nName=Decury\nIcon=decury\nExec={}\nTerminal=false\n",
            words.join(" ")
        )
    }

    /// The file's reader removes one level of backslashes, and the launcher another.
    fn quoted(word: &str) -> String {
        let mut quoted = String::from('"');
        for character in word.chars() {
            match character {
                '\\' => quoted += r"\\\\",
                '%' => quoted += "%%",
                '"' | '`' | '$' => quoted.extend(['\\', '\\', character]),
                _ => quoted.push(character),
            }
        }
        quoted + "\""
    }

    #[test]
    fn no_word_of_the_command_is_interpreted() {
        let command = ["/my programs/decury", r#"100% $HOME \ ""#].map(str::to_owned);
        assert!(content("", &command).contains(r#"Exec="/my programs/decury" "100%% \\$HOME \\\\ \\"""#));
    }
}

/// See launchd.plist(5).
#[cfg(target_os = "macos")]
mod system {
    use std::path::PathBuf;

    pub(super) const ENDING: &str = "plist";

    pub(super) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(etcetera::home_dir()?.join("Library/LaunchAgents"))
    }

    pub(super) fn content(name: &str, command: &[String]) -> String {
        let mut words = String::new();
        for word in command {
            words += &format!("<string>{}</string>", word.replace('&', "&amp;").replace('<', "&lt;"));
        }
        format!(
            "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<plist version=\"1.0\"><dict>\n\
             <key>Label</key><string>{name}</string>\n<key>ProgramArguments</key><array>{words}</array>\n\
             <key>RunAtLoad</key><true/>\n<key>AbandonProcessGroup</key><true/>\n</dict></plist>\n"
        )
    }
}

#[cfg(windows)]
mod system {
    use std::path::PathBuf;

    pub(super) const ENDING: &str = "cmd";

    pub(super) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(crate::platform::files::config_dir()?.join(r"Microsoft\Windows\Start Menu\Programs\Startup"))
    }

    /// The first line makes the shell read the second one as UTF-8.
    pub(super) fn content(_name: &str, command: &[String]) -> String {
        let words: Vec<String> =
            command.iter().map(|word| format!("\"{}\"", word.replace('%', "%%"))).collect();
        format!("@chcp 65001 >nul\r\n@{}\r\n", words.join(" "))
    }
}
