//! The start at login on macOS. See launchd.plist(5) and launchctl(1).

use std::io;
use std::path::PathBuf;
use std::process::Command;

pub(crate) const ENDING: &str = "plist";

pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
    Ok(etcetera::home_dir()?.join("Library/LaunchAgents"))
}

pub(crate) fn content(name: &str, command: &[String]) -> String {
    let mut words = String::new();
    for word in command {
        let escaped = word.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
        words += &format!("<string>{escaped}</string>");
    }
    format!(
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<plist version=\"1.0\"><dict>\n\
         <key>Label</key><string>{name}</string>\n<key>ProgramArguments</key><array>{words}</array>\n\
         <key>RunAtLoad</key><true/>\n<key>AbandonProcessGroup</key><true/>\n</dict></plist>\n"
    )
}

/// Returns the command in a file, unless that says that it is disabled.
pub(crate) fn command(content: &str) -> Option<Vec<String>> {
    let after = |key: &str| Some(content.split_once(&format!("<key>{key}</key>"))?.1.trim_start());
    if after("Disabled").is_some_and(|value| value.starts_with("<true")) {
        return None;
    }
    let (array, _) = after("ProgramArguments")?.split_once("</array>")?;
    let mut words = Vec::new();
    for element in array.split("<string>").skip(1) {
        let (word, _) = element.split_once("</string>")?;
        words.push(word.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"));
    }
    Some(words)
}

/// Whether `launchctl disable` has turned the file off.
pub(crate) fn is_disabled(name: &str) -> io::Result<bool> {
    Ok(lists_as_disabled(&launchctl("print-disabled", "")?, name))
}

pub(crate) fn enable(name: &str) -> io::Result<()> {
    launchctl("enable", &format!("/{name}")).map(drop)
}

/// Older systems write `true` for `disabled`.
fn lists_as_disabled(list: &str, name: &str) -> bool {
    let start = format!("\"{name}\" => ");
    list.lines().any(|line| matches!(line.trim().strip_prefix(&start), Some("disabled" | "true")))
}

/// Runs a subcommand for the user's login session, or for a service in it. Returns its output.
fn launchctl(subcommand: &str, service: &str) -> io::Result<String> {
    let target = format!("gui/{}{service}", rustix::process::getuid().as_raw());
    let output = Command::new("/bin/launchctl").args([subcommand, &target]).output()?;
    if !output.status.success() {
        return Err(io::Error::other(format!("launchctl {subcommand} has failed ({})", output.status)));
    }
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_is_read_back_unless_it_is_disabled() {
        let words = ["/100% & <more>/decury", "&lt;"].map(str::to_owned);
        let file = content("decury-ann", &words);
        assert_eq!(command(&file).unwrap(), words);
        assert_eq!(command(&file.replace("</dict>", "<key>Disabled</key>\n\t<true/></dict>")), None);
        let list = "disabled services = {\n\t\t\"decury-ann\" => disabled\n\t\t\"decury-an\" => enabled\n}";
        assert_eq!(["decury-ann", "decury-an"].map(|name| lists_as_disabled(list, name)), [true, false]);
    }
}
