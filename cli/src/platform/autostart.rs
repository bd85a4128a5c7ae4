//! The place and the content of the file with which each system starts a command at login.

pub(crate) use system::{ENDING, content, folder};

/// See the Desktop Application Autostart Specification.
#[cfg(all(unix, not(target_os = "macos")))]
mod system {
    use std::path::PathBuf;

    pub(crate) const ENDING: &str = "desktop";

    pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(crate::platform::files::config_dir()?.join("autostart"))
    }

    pub(crate) fn content(_name: &str, command: &[String]) -> String {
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

    pub(crate) const ENDING: &str = "plist";

    pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(etcetera::home_dir()?.join("Library/LaunchAgents"))
    }

    pub(crate) fn content(name: &str, command: &[String]) -> String {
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

    pub(crate) const ENDING: &str = "cmd";

    pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
        Ok(crate::platform::files::config_dir()?.join(r"Microsoft\Windows\Start Menu\Programs\Startup"))
    }

    /// The first line makes the shell read the second one as UTF-8.
    pub(crate) fn content(_name: &str, command: &[String]) -> String {
        let words: Vec<String> =
            command.iter().map(|word| format!("\"{}\"", word.replace('%', "%%"))).collect();
        format!("@chcp 65001 >nul\r\n@{}\r\n", words.join(" "))
    }
}
