//! Tests that subcommands find the configured tracker, and of the permissions of its data.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use crate::tracker_program::support::{Client, TrackerProgram, command, sign_in_as};

/// An operator's home directory, which is removed with this value.
struct OperatorHome(tempfile::TempDir);

impl OperatorHome {
    fn new() -> OperatorHome {
        let home = tempfile::tempdir().unwrap();
        fs::create_dir_all(home.path().join(".config/decury")).unwrap();
        OperatorHome(home)
    }

    fn configure(&self, text: &str) {
        fs::write(self.0.path().join(".config/decury/tracker.toml"), text).unwrap();
    }

    fn tracker(&self, arguments: &[&str]) -> Command {
        let mut command = command(arguments);
        command.current_dir(self.0.path()).env("HOME", self.0.path()).env_remove("XDG_CONFIG_HOME");
        command
    }

    /// Starts the tracker, and gives ann an account.
    fn start(&self) -> TrackerProgram {
        let tracker = TrackerProgram::spawn(&mut self.tracker(&[]));
        Client::connect(tracker.address, 1).ask(sign_in_as("ann", 1, false)).unwrap();
        tracker
    }
}

fn assert_succeeds(command: &mut Command) {
    let output = command.output().unwrap();
    assert!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn subcommands_read_the_configuration_and_the_variables() {
    let home = OperatorHome::new();
    home.configure("listen = '127.0.0.1:0'\ndata = '~/accounts'");
    let tracker = home.start();
    let at = tracker.address;
    assert_succeeds(home.tracker(&["status"]).env("DECURY_TRACKER", format!("{at}\r")));
    assert_succeeds(home.tracker(&["reports"]).env("DECURY_TRACKER_LISTEN", at.to_string()));
    home.configure(&format!("listen = '{at}'\ndata = '~/accounts'"));
    assert_succeeds(&mut home.tracker(&["backup", "~/my copy"]));
    assert_eq!(home.0.path().join("my copy").metadata().unwrap().permissions().mode() & 0o777, 0o600);
    fs::rename(home.0.path().join(".config/decury/tracker.toml"), home.0.path().join("other.toml")).unwrap();
    assert_succeeds(&mut home.tracker(&["forget", "ann", "--config", "other.toml"]));
}

#[test]
fn only_the_owner_can_read_the_data_also_in_a_directory_that_existed() {
    let home = OperatorHome::new();
    home.configure("listen = '127.0.0.1:0'\ndata = '.'");
    for _ in ["new", "left by a release that made them readable"] {
        drop(home.start());
        for file in ["key", "tracker.db", "tracker.db-wal"].map(|name| home.0.path().join(name)) {
            assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{file:?}");
            fs::set_permissions(file, Permissions::from_mode(0o644)).unwrap();
        }
    }
}
