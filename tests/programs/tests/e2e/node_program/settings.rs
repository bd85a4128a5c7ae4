//! Tests of variables, configuration and paths as people write them, and of the permissions of the data.

use std::ffi::OsStr;
use std::fs::{self, Permissions};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::CommandFactory as _;
use decury_node::cli::{DecuryArgs, NodeArgs};

use crate::node_program::run::{NodeProgram, ProgramDir, program};

/// A user's home directory, which is also the current one of the programs.
pub(crate) struct UserHome(ProgramDir);

impl UserHome {
    pub(crate) fn new() -> UserHome {
        let home = UserHome(ProgramDir::new());
        fs::create_dir_all(home.join(".config/decury")).unwrap();
        home.configure("");
        home
    }

    pub(crate) fn join(&self, name: &str) -> PathBuf {
        Path::new(self.0.path()).join(name)
    }

    /// Writes the configuration of ann, who is alone, with these further lines.
    pub(crate) fn configure(&self, lines: &str) {
        let text = format!("name = 'ann'\nno-tracker = true\nbind = '127.0.0.1'\nui = 'json'\n{lines}");
        fs::write(self.join(".config/decury/node.toml"), text).unwrap();
    }

    pub(crate) fn node(&self, arguments: &[&str]) -> Command {
        let mut command = program(arguments);
        command.current_dir(self.0.path()).env("HOME", self.0.path());
        command.env_remove("XDG_CONFIG_HOME").env_remove("XDG_STATE_HOME");
        command
    }
}

/// Runs a program without input. Returns its output, or its exit code with its one line of error.
pub(crate) fn result(command: &mut Command) -> Result<String, String> {
    let output = command.output().unwrap();
    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    if output.status.success() {
        return Ok(stdout + &stderr);
    }
    assert_eq!(stderr.lines().count(), 1, "{stderr}");
    Err(format!("{}: {stderr}", output.status.code().unwrap()))
}

#[test]
fn variables_mean_the_same_with_quotes_spaces_and_carriage_returns() {
    let home = UserHome::new();
    home.configure("stay = true");
    let variables = [
        ("DECURY_STAY", "False\r"),
        ("DECURY_WEB", "0"),
        ("DECURY_NAME", "\"bob\"\r"),
        ("DECURY_JOIN", "a, b:Total, \r"),
        ("DECURY_SUSPECT_AFTER", " 3s "),
        ("DECURY_DATA", "'~/my chat'\r"),
    ];
    let mut command = home.node(&[]);
    command.envs(variables);
    let end = NodeProgram::spawn(command, ProgramDir::new()).ended();
    assert_eq!(end.code(), Some(0), "{}", end.stderr);
    assert!(end.events.iter().any(|event| event["event"] == "ready" && event["user"] == "bob"));
    assert!(end.events.iter().any(|event| event["group"] == "b" && event["order"] == "total"));
    assert!(home.join("my chat/node.db").exists());
}

#[test]
fn a_bad_variable_is_refused_by_name_with_its_cause() {
    let home = UserHome::new();
    for (name, value, cause) in [
        ("DECURY_NO_TRACKER", &b"flase"[..], "use true or false"),
        ("DECURY_TRACKER_KEY", b"", "is empty"),
        ("DECURY_NAME", b"Jos\xe9", "invalid UTF-8"),
        ("DECURY_NAME", "a/b".as_bytes(), "'/' is not allowed"),
        ("DECURY_HISTORY", b"64", "write 64M"),
        ("DECURY_CONFIG", b"$NO_SUCH_VARIABLE/a.toml", "NO_SUCH_VARIABLE is not set"),
    ] {
        let error = result(home.node(&[]).env(name, OsStr::from_bytes(value))).unwrap_err();
        assert!(error.starts_with(&format!("2: error: {name}")) && error.contains(cause), "{error}");
    }
}

#[test]
fn a_history_without_a_unit_is_refused_and_a_small_one_gets_a_warning() {
    let home = UserHome::new();
    home.configure("history = 64");
    let error = result(&mut home.node(&[])).unwrap_err();
    assert!(error.contains("node.toml:5") && error.contains("write 64M"), "{error}");
    home.configure("history = 4096");
    assert!(result(&mut home.node(&[])).unwrap().contains("--history is only 4096 bytes"));
    home.configure("history = 1000000");
    assert!(!result(&mut home.node(&[])).unwrap().contains("--history"));
}

#[test]
fn a_tilde_is_the_home_directory_unless_a_former_release_has_stored_data_under_that_name() {
    let home = UserHome::new();
    home.configure("data = '~/chat'");
    result(&mut home.node(&[])).unwrap();
    assert!(home.join("chat/node.db").exists() && !home.join("~").exists());
    let key = result(&mut home.node(&["identity", "show"])).unwrap();
    fs::create_dir(home.join("~")).unwrap();
    fs::rename(home.join("chat"), home.join("~/chat")).unwrap();
    let said = result(&mut home.node(&["identity", "show"])).unwrap();
    assert!(said.starts_with(&key) && said.contains("a directory named ~"), "{said}");
}

#[test]
fn memory_is_a_keyword_in_any_case() {
    let home = UserHome::new();
    result(&mut home.node(&["--data", ":MEMORY:"])).unwrap();
    assert!(!home.join(":MEMORY:").exists());
}

#[test]
fn only_the_owner_can_read_the_data_also_in_a_directory_that_existed() {
    let home = UserHome::new();
    fs::create_dir(home.join("d")).unwrap();
    let files =
        ["d/node.db", "d/node.db-wal", "d/input-history", "d/identity-7f3a91c2"].map(|name| home.join(name));
    for restored in &files[2..] {
        fs::write(restored, "").unwrap();
    }
    for _ in ["new", "left by a release that made them readable"] {
        let mut node = NodeProgram::spawn(home.node(&["--data", "d", "--join", "a"]), ProgramDir::new());
        node.wait_for("joined");
        drop(node);
        for file in &files {
            assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600, "{file:?}");
            fs::set_permissions(file, Permissions::from_mode(0o644)).unwrap();
        }
    }
}

/// Returns the options of a program as its command line and its configuration file set them.
fn options_of(is_decury: bool, arguments: &[&str], file: Option<PathBuf>) -> NodeArgs {
    let arguments = ["program"].iter().chain(arguments).map(Into::into).collect();
    match is_decury {
        true => decury_platform::options::parse_from::<DecuryArgs>(arguments, file).unwrap().into(),
        false => decury_platform::options::parse_from(arguments, file).unwrap(),
    }
}

fn is_on(options: &NodeArgs, switch: &str) -> bool {
    match switch {
        "discover" => options.discover,
        "no-discover" => options.no_discover && !options.discover,
        "host" => options.host.is_some(),
        "no-host" => options.no_host,
        "no-tracker" => options.no_tracker,
        "multicast" => options.multicast,
        "stay" => options.stay,
        "web" => options.web.is_some(),
        "web-renew" => options.web_renew,
        _ => panic!("add --{switch} to this test"),
    }
}

#[test]
fn every_switch_means_the_same_as_option_variable_and_key() {
    // Only a new process can have other variables, so the test runs itself for them.
    const CASE: &str = "SWITCH_UNDER_TEST";
    let wanted = std::env::var(CASE).ok();
    let home = UserHome::new();
    let file = |text: String| {
        fs::write(home.join("switch.toml"), text).unwrap();
        Some(home.join("switch.toml"))
    };
    for (is_decury, mut command) in [(true, DecuryArgs::command()), (false, NodeArgs::command())] {
        command.build();
        for option in command.get_arguments().filter(|it| it.get_num_args().unwrap().min_values() == 0) {
            let (Some(key), Some(variable)) = (option.get_long(), option.get_env()) else { continue };
            for (word, expected) in [("on", true), ("off", false)] {
                let case = format!("{} {key} {word}", command.get_name());
                let check = |arguments: &[&str], text| {
                    assert_eq!(is_on(&options_of(is_decury, arguments, file(text)), key), expected, "{case}");
                };
                let opposite = format!("{key} = {}", !expected);
                if let Some(wanted) = &wanted {
                    if *wanted == case {
                        check(&[], opposite);
                        println!("checked {case}");
                    }
                    continue;
                }
                check(&[&format!("--{key}={word}")], opposite);
                check(&[], format!("{key} = {expected}"));
                check(&[], format!("{key} = '{word}'"));
                let mut again = Command::new(std::env::current_exe().unwrap());
                again.args(["--nocapture", "every_switch_means_the_same"]).env(CASE, &case);
                let output = again.env(variable, word).output().unwrap();
                assert!(
                    String::from_utf8_lossy(&output.stdout).contains(&format!("checked {case}")),
                    "{output:?}"
                );
            }
        }
    }
}

#[test]
fn the_more_specific_source_decides_about_discovery_and_a_cancelled_negation_turns_nothing_on() {
    let home = UserHome::new();
    for (arguments, text, in_decury, in_node) in [
        (&[][..], "", true, false),
        (&["--discover"], "discover = false", true, true),
        (&["--discover"], "no-discover = true", true, true),
        (&["--no-discover"], "discover = false", false, false),
        (&["--no-discover"], "discover = true", false, false),
        (&[], "no-discover = false", true, false),
        (&[], "no-discover = false\ndiscover = false", false, false),
    ] {
        fs::write(home.join("switch.toml"), text).unwrap();
        let discovers = |is_decury| options_of(is_decury, arguments, Some(home.join("switch.toml"))).discover;
        assert_eq!((discovers(true), discovers(false)), (in_decury, in_node), "{arguments:?} {text}");
    }
}
