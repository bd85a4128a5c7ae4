//! The start at login on Linux. See the Desktop Application Autostart Specification.

use std::io;
use std::path::PathBuf;

use decury_files::small_text;

pub(crate) const ENDING: &str = "desktop";

/// Words that only run the following ones. `env` would misread a path with `=`, and systemd garbles a shell's `"$@"`.
const RUNNER: [&str; 3] = ["nice", "-n", "0"];

/// The keys with which desktops turn an entry off, besides the standard's `Hidden`.
const SWITCHES: [&str; 2] = ["X-GNOME-Autostart-enabled", "X-MATE-Autostart-enabled"];

pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
    Ok(decury_files::platform::config_dir()?.join("autostart"))
}

pub(crate) fn content(_name: &str, command: &[String]) -> io::Result<String> {
    // Desktops look for the program before they turn `%%` into `%`.
    let has_percent_sign = command.first().is_some_and(|program| program.contains('%'));
    let runner = if has_percent_sign { &RUNNER[..] } else { &[] };
    let words: Vec<String> =
        runner.iter().copied().chain(command.iter().map(String::as_str)).map(quoted).collect();
    let exec = words.join(" ");
    Ok(format!("[Desktop Entry]\nType=Application\nName=Decury\nIcon=decury\nExec={exec}\nTerminal=false\n"))
}

/// Returns the command in a file, unless the desktop's settings have turned it off there.
pub(crate) fn command(content: &[u8]) -> Option<Vec<String>> {
    let content = small_text::decode(content).ok()?;
    let value = |key: &str| {
        let mut pairs = content.lines().filter_map(|line| line.split_once('='));
        pairs.find(|(name, _)| name.trim() == key).map(|(_, value)| value.trim())
    };
    if value("Hidden") == Some("true") || SWITCHES.iter().any(|switch| value(switch) == Some("false")) {
        return None;
    }
    let mut words = shlex::split(&value("Exec")?.replace(r"\\", r"\"))?;
    for argument in words.iter_mut().skip(1) {
        *argument = argument.replace("%%", "%");
    }
    if words.get(..RUNNER.len()).is_some_and(|first| *first == RUNNER) {
        words.drain(..RUNNER.len());
    }
    Some(words)
}

/// The desktops keep their switch in the file itself.
pub(crate) fn is_disabled(_name: &str) -> io::Result<bool> {
    Ok(false)
}

pub(crate) fn enable(_name: &str) -> io::Result<()> {
    Ok(())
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_word_of_the_command_is_interpreted() {
        let words = ["/my programs/decury", r#"100% $HOME \ ""#].map(str::to_owned);
        let entry = content("", &words).unwrap();
        assert!(entry.contains(r#"Exec="/my programs/decury" "100%% \\$HOME \\\\ \\"""#));
        assert_eq!(command(entry.as_bytes()).unwrap(), words);
    }

    #[test]
    fn another_program_starts_one_with_a_percent_sign_in_its_path() {
        let words = ["/100%/decury", "start"].map(str::to_owned);
        let entry = content("", &words).unwrap();
        assert!(entry.contains(r#"Exec="nice" "-n" "0" "/100%%/decury" "start""#));
        assert_eq!(command(entry.as_bytes()).unwrap(), words);
    }
}
