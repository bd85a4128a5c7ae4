//! The start at login on macOS. See launchd.plist(5) and launchctl(1).

use std::io::{self, Cursor};
use std::path::PathBuf;
use std::process::Command;

use plist::{Dictionary, Value};

pub(crate) const ENDING: &str = "plist";

pub(crate) fn folder() -> Result<PathBuf, etcetera::HomeDirError> {
    Ok(etcetera::home_dir()?.join("Library/LaunchAgents"))
}

pub(crate) fn content(name: &str, command: &[String]) -> io::Result<String> {
    let job = Dictionary::from_iter([
        ("Label", Value::from(name)),
        ("ProgramArguments", Value::Array(command.iter().cloned().map(Value::String).collect())),
        ("RunAtLoad", Value::Boolean(true)),
        ("AbandonProcessGroup", Value::Boolean(true)),
    ]);
    let mut xml = Vec::new();
    Value::Dictionary(job).to_writer_xml(&mut xml).map_err(io::Error::other)?;
    String::from_utf8(xml).map_err(io::Error::other)
}

/// Returns the command in a file, unless that keeps it from running at login. `defaults write` makes the file binary.
pub(crate) fn command(content: &[u8]) -> Option<Vec<String>> {
    let job = Value::from_reader(Cursor::new(content)).ok()?.into_dictionary()?;
    let is_set = |key| job.get(key).and_then(Value::as_boolean) == Some(true);
    if is_set("Disabled") || !is_set("RunAtLoad") {
        return None;
    }
    let words = job.get("ProgramArguments")?.as_array()?;
    words.iter().map(|word| Some(word.as_string()?.to_owned())).collect()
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
        let file = content("decury-ann", &words).unwrap();
        let with =
            |addition: &str| command(file.replace("</dict>", &format!("{addition}</dict>")).as_bytes());
        assert_eq!(with("").unwrap(), words);
        assert_eq!(with("<!-- <key>Disabled</key><true/> -->").unwrap(), words);
        assert_eq!(with("<key>Disabled</key><!-- for now -->\n\t<true/>"), None);
        assert_eq!(command(file.replace("RunAtLoad", "Other").as_bytes()), None);
        let list = "disabled services = {\n\t\t\"decury-ann\" => disabled\n\t\t\"decury-an\" => enabled\n}";
        assert_eq!(["decury-ann", "decury-an"].map(|name| lists_as_disabled(list, name)), [true, false]);
    }

    #[test]
    fn the_file_of_an_earlier_release_is_read_also_in_binary_form() {
        let xml = "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<plist version=\"1.0\"><dict>\n\
            <key>Label</key><string>decury-ann</string>\n\
            <key>ProgramArguments</key><array><string>/a &amp; b</string><string>start</string></array>\n\
            <key>RunAtLoad</key><true/>\n<key>AbandonProcessGroup</key><true/>\n</dict></plist>\n";
        let mut binary = Vec::new();
        Value::from_reader_xml(xml.as_bytes()).unwrap().to_writer_binary(&mut binary).unwrap();
        for file in [xml.as_bytes(), &binary] {
            assert_eq!(command(file).unwrap(), ["/a & b", "start"]);
        }
    }
}
