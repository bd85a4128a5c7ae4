//! The start at login on Windows: a script in the Startup folder.

use std::io;
use std::path::PathBuf;

use decury_files::small_text;
#[cfg(windows)]
use windows_registry::CURRENT_USER;

pub(crate) const ENDING: &str = "cmd";

/// The key in the user's registry under which Settings and the Task Manager keep their switches for that folder.
const SWITCHES: &str = r"Software\Microsoft\Windows\CurrentVersion\Explorer\StartupApproved\StartupFolder";

pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
    Ok(decury_files::platform::config_dir()?.join(r"Microsoft\Windows\Start Menu\Programs\Startup"))
}

/// The first line makes the shell read the second one as UTF-8.
pub(crate) fn content(_name: &str, command: &[String]) -> io::Result<String> {
    let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
    Ok(format!("@chcp 65001 >nul\r\n@{}\r\n", words.join(" ")))
}

/// Returns the command in a file.
pub(crate) fn command(content: &[u8]) -> Option<Vec<String>> {
    let content = small_text::decode(content).ok()?;
    let line = content.lines().find_map(|line| line.strip_prefix("@\"")?.strip_suffix('"'))?;
    Some(line.split("\" \"").map(unquoted).collect())
}

/// Whether the user has turned the file off in Windows' own list of such programs.
#[cfg(windows)]
pub(crate) fn is_disabled(name: &str) -> io::Result<bool> {
    /// `ERROR_FILE_NOT_FOUND` as an `HRESULT`. A switch that was never touched has no value, and perhaps no key.
    const NOT_FOUND: i32 = 0x8007_0002_u32.cast_signed();
    match CURRENT_USER.open(SWITCHES).and_then(|switches| switches.get_value(format!("{name}.{ENDING}"))) {
        Ok(value) => Ok(says_off(&value)),
        Err(error) if error.code().0 == NOT_FOUND => Ok(false),
        Err(error) => Err(io::Error::other(error)),
    }
}

#[cfg(windows)]
pub(crate) fn enable(name: &str) -> io::Result<()> {
    let switches = CURRENT_USER.options().write().open(SWITCHES).map_err(io::Error::other)?;
    switches.remove_value(format!("{name}.{ENDING}")).map_err(io::Error::other)
}

/// Backslashes before a quotation mark count half.
fn quoted(word: &str) -> String {
    let backslashes = &word[word.trim_end_matches('\\').len()..];
    format!("\"{}{backslashes}\"", word.replace('%', "%%"))
}

fn unquoted(word: &str) -> String {
    let backslashes = word.len() - word.trim_end_matches('\\').len();
    word[..word.len() - backslashes / 2].replace("%%", "%")
}

/// A switch is off if the first byte of its value is odd.
fn says_off(value: &[u8]) -> bool {
    value.first().is_some_and(|byte| byte % 2 == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_read_back() {
        let words = [r"D:\100% mine\decury.exe", r"--data=E:\"].map(str::to_owned);
        let script = content("", &words).unwrap();
        assert!(script.ends_with("@\"D:\\100%% mine\\decury.exe\" \"--data=E:\\\\\"\r\n"), "{script}");
        assert_eq!(command(script.as_bytes()).unwrap(), words);
    }

    #[test]
    fn an_odd_first_byte_turns_the_file_off() {
        assert!(says_off(&[3, 0, 0, 0, 0x5c, 0x2e, 0x1f, 0x6b, 0x8a, 0x1d, 0xdb, 1]));
        assert!(!says_off(&[2, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]) && !says_off(&[]));
    }
}
