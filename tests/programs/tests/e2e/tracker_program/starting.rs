//! Tests how the program starts and ends.

use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::net::{SocketAddr, TcpListener};
use std::process::Output;

use decury_tracker::protocol::messages::{Closing, TrackerFrame};

use crate::harness::own_address;
use crate::tracker_program::support::{Client, TrackerProgram, command, kill, output};

fn error_line(output: &Output) -> String {
    let stderr = String::from_utf8(output.stderr.clone()).unwrap();
    assert_eq!(stderr.lines().count(), 1, "one line says why: {stderr}");
    stderr
}

#[test]
fn it_prints_its_address_and_ends_with_0_on_request() {
    for signal in ["-TERM", "-INT"] {
        let tracker = TrackerProgram::start(&[]);
        assert_ne!(tracker.address.port(), 0);
        let mut ann = Client::signed_in(tracker.address, "ann", 1);
        assert_eq!(tracker.end_by(signal), Some(0));
        assert_eq!(ann.told(), Some(TrackerFrame::Closing(Closing::Ending)), "its clients see the end");
    }
}

#[test]
fn it_prints_the_cause_of_its_end() {
    let mut tracker = command(&["--listen", "127.0.0.1:0"]).spawn().unwrap();
    let mut lines = BufReader::new(tracker.stdout.take().unwrap()).lines();
    assert!(lines.next().unwrap().unwrap().starts_with("listening on 127.0.0.1:"));
    assert!(lines.next().unwrap().unwrap().starts_with("its key is "));
    assert!(lines.next().unwrap().unwrap().ends_with(" to let others in"));
    kill("-TERM", tracker.id());
    assert_eq!(error_line(&tracker.wait_with_output().unwrap()), "tracker: ended by SIGTERM\n");
}

#[test]
fn a_port_in_use_is_one_line_and_exit_code_1() {
    let tracker = TrackerProgram::start(&[]);
    let output = output(&["--listen", &tracker.address.to_string()]);
    assert_eq!(output.status.code(), Some(1));
    assert!(output.stdout.is_empty());
    let line = error_line(&output);
    assert!(line.contains(&format!("cannot listen on {}", tracker.address)), "{line}");
}

#[test]
fn an_address_of_another_machine_is_one_line_and_exit_code_1() {
    let output = output(&["--listen", "192.0.2.1:7400"]);
    assert_eq!(output.status.code(), Some(1));
    assert!(error_line(&output).contains("cannot listen on 192.0.2.1:7400"));
}

#[test]
fn wrong_usage_is_explained_and_has_exit_code_2() {
    for arguments in [
        &["--frobnicate"][..],
        &["--listen", "7400"],
        &["--listen", "127.0.0.1:99999"],
        &["--lease", "soon"],
        &["dance"],
    ] {
        let output = output(arguments);
        assert_eq!(output.status.code(), Some(2), "{arguments:?}");
        assert!(output.stdout.is_empty());
        assert!(error_line(&output).starts_with("error: "), "{arguments:?}");
    }
}

#[test]
fn help_and_version_are_complete_and_exit_code_0() {
    let help = output(&["--help"]);
    assert_eq!(help.status.code(), Some(0));
    let text = String::from_utf8(help.stdout).unwrap();
    for flag in ["--listen", "--heartbeat", "--lease", "DECURY_TRACKER_LISTEN", "127.0.0.1:7400"] {
        assert!(text.contains(flag), "{flag} is missing in {text}");
    }
    let version = String::from_utf8(output(&["--version"]).stdout).unwrap();
    assert!(version.starts_with(concat!("tracker ", env!("CARGO_PKG_VERSION"), "\ncommit ")), "{version}");
    assert!(version.ends_with("\ntracker protocol 4\ntracker.db 2\netcd keys 1\n"), "{version}");
}

#[test]
fn the_environment_gives_what_the_command_line_does_not() {
    let tracker = TrackerProgram::spawn(command(&[]).env("DECURY_TRACKER_LISTEN", "127.0.0.1:0"));
    assert_ne!(tracker.address.port(), 7400);
    let refused = command(&[]).env("DECURY_TRACKER_LEASE", "long").output().unwrap();
    assert_eq!(refused.status.code(), Some(2));
}

#[test]
fn its_configuration_file_gives_what_neither_gives() {
    let scratch = tempfile::tempdir().unwrap();
    let directory = scratch.path();
    std::fs::create_dir_all(directory.join("decury")).unwrap();
    let file = directory.join("decury/tracker.toml");
    std::fs::write(&file, "listen = '127.0.0.1:0'\nlease = '20s'\n").unwrap();
    let tracker = TrackerProgram::spawn(command(&[]).env("XDG_CONFIG_HOME", directory));
    assert_ne!(tracker.address.port(), 7400);
    std::fs::write(&file, "listen = '127.0.0.1:0'\nlease = '6s'\n").unwrap();
    let refused = command(&["--config", file.to_str().unwrap()]).output().unwrap();
    assert_eq!(refused.status.code(), Some(2));
    assert!(error_line(&refused).contains("twice as long"));
}

#[test]
fn on_a_wildcard_address_it_names_the_addresses_that_others_can_use() {
    let tracker = TrackerProgram::spawn(&mut command(&["--listen", "0.0.0.0:0"]));
    let _key = tracker.line();
    let line = tracker.line();
    let usable = line.strip_prefix("others can join with --tracker ").unwrap();
    let mut ann = Client::signed_in(usable.parse().unwrap(), "ann", 1);
    assert_eq!(ann.users(), ["ann"]);
    let port = tracker.address.port();
    assert_eq!(tracker.address, SocketAddr::from(([0; 4], port)), "as it was asked for");
    for host in ["127.0.0.1", "::1"] {
        let here = SocketAddr::new(host.parse().unwrap(), port);
        if TcpListener::bind((here.ip(), 0)).is_ok() {
            assert_eq!(Client::signed_in(here, "bob", 2).users(), ["ann", "bob"], "over {host}");
        }
    }
}

#[test]
fn an_output_that_cannot_be_written_is_one_line_and_exit_code_1() {
    let full = File::options().write(true).open("/dev/full").unwrap();
    let output = command(&["--listen", "127.0.0.1:0"]).stdout(full).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(error_line(&output).contains("cannot write to standard output"));
}

#[test]
fn a_restart_on_the_same_port_is_not_refused() {
    let tracker = TrackerProgram::spawn(&mut command(&["--listen", &own_address()]));
    let address = tracker.address;
    let _clients: Vec<Client> = (0..10).map(|n| Client::signed_in(address, &format!("user{n}"), n)).collect();
    assert_eq!(tracker.end_by("-KILL"), None);
    let again =
        TrackerProgram::spawn(&mut command(&["--listen", &address.to_string(), "--data", ":memory:"]));
    assert_eq!(Client::signed_in(again.address, "ann", 1).users(), ["ann"]);
}

#[test]
fn it_keeps_its_key_in_its_data_directory() {
    let scratch = tempfile::tempdir().unwrap();
    let data = scratch.path().join("data");
    let start = || {
        let tracker = TrackerProgram::start(&["--data", data.to_str().unwrap()]);
        let line = tracker.line();
        (tracker, line)
    };
    let (first, key) = start();
    let taken = output(&["--listen", "127.0.0.1:0", "--data", data.to_str().unwrap()]);
    assert_eq!(taken.status.code(), Some(1));
    assert!(error_line(&taken).contains("another running program uses the data directory"));
    drop(first);
    assert_eq!(start().1, key);
    assert_ne!(TrackerProgram::start(&[]).line(), key, "port 0 keeps nothing");
}
