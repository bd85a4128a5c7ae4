//! The start at login on Windows: a script in the Startup folder.

use std::io;
use std::path::PathBuf;
use std::process::{Command, Output};

pub(crate) const ENDING: &str = "cmd";

/// The key in the registry under which Settings and the Task Manager keep their switches for that folder.
const SWITCHES: &str =
    r"HKCU\Software\Microsoft\Windows\CurrentVersion\Explorer\StartupApproved\StartupFolder";

pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
    Ok(decury_files::platform::config_dir()?.join(r"Microsoft\Windows\Start Menu\Programs\Startup"))
}

/// The first line makes the shell read the second one as UTF-8.
pub(crate) fn content(_name: &str, command: &[String]) -> String {
    let words: Vec<String> = command.iter().map(|word| quoted(word)).collect();
    format!("@chcp 65001 >nul\r\n@{}\r\n", words.join(" "))
}

/// Returns the command in a file.
pub(crate) fn command(content: &str) -> Option<Vec<String>> {
    let line = content.lines().find_map(|line| line.strip_prefix("@\"")?.strip_suffix('"'))?;
    Some(line.split("\" \"").map(unquoted).collect())
}

/// Whether the user has turned the file off in Windows' own list of such programs.
pub(crate) fn is_disabled(name: &str) -> io::Result<bool> {
    // The query fails for a switch that was never touched.
    Ok(says_off(&String::from_utf8_lossy(&reg("query", name, &[])?.stdout)))
}

pub(crate) fn enable(name: &str) -> io::Result<()> {
    let status = reg("delete", name, &["/f"])?.status;
    if status.success() { Ok(()) } else { Err(io::Error::other(format!("reg delete has failed ({status})"))) }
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
fn says_off(answer: &str) -> bool {
    let first_byte = answer.split_once("REG_BINARY").and_then(|(_, value)| value.trim().get(..2));
    first_byte.and_then(|digits| u8::from_str_radix(digits, 16).ok()).is_some_and(|byte| byte % 2 == 1)
}

fn reg(operation: &str, name: &str, options: &[&str]) -> io::Result<Output> {
    let mut command = Command::new("reg");
    command.args([operation, SWITCHES, "/v", &format!("{name}.{ENDING}")]).args(options);
    #[cfg(windows)]
    {
        const CREATE_NO_WINDOW: u32 = 0x0800_0000;
        std::os::windows::process::CommandExt::creation_flags(&mut command, CREATE_NO_WINDOW);
    }
    command.output()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_read_back() {
        let words = [r"D:\100% mine\decury.exe", r"--data=E:\"].map(str::to_owned);
        let script = content("", &words);
        assert!(script.ends_with("@\"D:\\100%% mine\\decury.exe\" \"--data=E:\\\\\"\r\n"), "{script}");
        assert_eq!(command(&script).unwrap(), words);
    }

    #[test]
    fn an_odd_first_byte_turns_the_file_off() {
        let answer = |value| format!("\r\n{SWITCHES}\r\n    decury-ann.cmd    REG_BINARY    {value}\r\n");
        assert!(says_off(&answer("030000005C2E1F6B8A1DDB01")));
        assert!(!says_off(&answer("020000000000000000000000")) && !says_off(""));
    }
}
