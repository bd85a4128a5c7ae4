//! Tests of `--token-file`, and of the operator's commands for users.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;

use decury_tracker::limits::ROSTER_PAGE_MAX;
use decury_tracker::protocol::messages::{Closing, TrackerFrame, TrackerRefusal};

use crate::tracker_program::accounts::AccountsDir;
use crate::tracker_program::support::{Client, PATIENCE, TrackerProgram, output, sign_in_as};

/// Returns the exit code of a command, and all that it has printed.
fn run(arguments: &[&str]) -> (Option<i32>, String) {
    let output = output(arguments);
    (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}

fn write(directory: &AccountsDir, name: &str, bytes: impl AsRef<[u8]>) -> String {
    fs::create_dir_all(&directory.0).unwrap();
    fs::write(directory.0.join(name), bytes).unwrap();
    format!("{}/{name}", directory.path())
}

#[test]
fn status_and_reports_need_the_token_and_the_metrics_do_not() {
    let files = AccountsDir::new();
    let windows: Vec<u8> = "\u{feff}sésame\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let [windows, plain, wrong] =
        [("windows", &windows[..]), ("plain", "sésame".as_bytes()), ("wrong", b"barley")]
            .map(|(name, bytes)| write(&files, name, bytes));
    let config = write(&files, "tracker.toml", format!("token-file = '{plain}'"));
    let tracker = TrackerProgram::start(&["--token-file", &windows, "--metrics", "127.0.0.1:0"]);
    let at = tracker.address.to_string();
    for command in ["status", "reports", "groups"] {
        let ask = |options: &[&str]| run(&[&[command, "--tracker", &at], options].concat());
        for (options, cause) in [(&[][..], "needs its token"), (&["--token-file", &wrong], "another token")] {
            let (code, text) = ask(options);
            assert!(code == Some(1) && text.contains(cause) && text.contains("--token-file"), "{text}");
        }
        assert_eq!((ask(&["--token-file", &plain]).0, ask(&["--config", &config]).0), (Some(0), Some(0)));
    }

    let [_key, line] = [tracker.line(), tracker.line()];
    let page = line.strip_prefix("metrics are at http://").and_then(|line| line.strip_suffix("/metrics"));
    let (mut socket, mut page) = (TcpStream::connect(page.unwrap()).unwrap(), String::new());
    socket.set_read_timeout(Some(PATIENCE)).unwrap();
    socket.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").unwrap();
    socket.read_to_string(&mut page).unwrap();
    assert!(page.contains("\ndecury_users 0\n"), "{page}");
}

#[test]
fn a_file_without_a_token_gets_one_line() {
    let files = AccountsDir::new();
    for (file, cause) in [
        (write(&files, "empty", "\u{feff}\r\n"), "is empty"),
        (write(&files, "lines", "sesame\nbarley\n"), "several lines"),
        (write(&files, "binary", b"sesame\0\xff"), "not text"),
        (format!("{}/missing", files.path()), "cannot read the token file"),
    ] {
        let (code, text) = run(&["--listen", "127.0.0.1:0", "--token-file", &file]);
        assert_eq!((code, text.lines().count()), (Some(2), 1), "{text}");
        assert!(text.contains(cause) && text.contains(&file) && !text.contains("sesame"), "{text}");
    }
}

#[test]
fn a_ban_disconnects_shows_in_the_list_and_survives_a_kill() {
    let data = AccountsDir::new();
    let operate = |tracker: &TrackerProgram, words: &[&str]| {
        run(&[words, &["--tracker", &tracker.address.to_string(), "--data", data.path()]].concat())
    };
    let start = || TrackerProgram::start(&["--data", data.path(), "--lease", "600s"]);
    let tracker = start();
    let mut bob = Client::signed_in(tracker.address, "bob", 2);
    let (code, text) = operate(&tracker, &["ban", "eve"]);
    assert!(code == Some(1) && text.contains("no key to ban"), "{text}");
    assert_eq!(operate(&tracker, &["ban", "bob", "--json"]), (Some(0), "{\"banned\":\"bob\"}\n".to_owned()));
    assert_eq!(bob.told(), Some(TrackerFrame::Closing(Closing::SignedOut)));
    tracker.end_by("-KILL");

    let tracker = start();
    let sign_in = || Client::connect(tracker.address, 2).ask(sign_in_as("robert", 2, false));
    assert_eq!(sign_in(), Err(TrackerRefusal::Banned));
    let listed: serde_json::Value = serde_json::from_str(&operate(&tracker, &["users", "--json"]).1).unwrap();
    let expected =
        serde_json::json!({"user": "bob", "account": false, "online": false, "seen": null, "banned": true});
    assert_eq!(listed, expected);
    assert_eq!(operate(&tracker, &["unban", "bob"]), (Some(0), "bob may sign in again\n".to_owned()));
    assert_eq!(operate(&tracker, &["unban", "bob"]).0, Some(1));
    sign_in().unwrap();

    let guests = 3..3 + ROSTER_PAGE_MAX as u64;
    let _guests: Vec<Client> =
        guests.map(|n| Client::signed_in(tracker.address, &format!("guest{n}"), n)).collect();
    assert_eq!(operate(&tracker, &["users"]).1.lines().count(), ROSTER_PAGE_MAX + 1, "in two parts");
}
