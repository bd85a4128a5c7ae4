//! Tests of the accounts on the disk, through kill -9, a full disk and a damaged file.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use decury_tracker::protocol::messages::{
    TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal, TrackerRequest,
};
use tempfile::TempDir;

use crate::tracker_program::support::{Client, TrackerProgram, output, sign_in_as};

/// A data directory that does not exist at first, in a temporary one.
pub(crate) struct AccountsDir(
    pub(crate) PathBuf,
    #[expect(dead_code, reason = "dropping it deletes the data")] TempDir,
);

impl AccountsDir {
    pub(crate) fn new() -> AccountsDir {
        let parent = TempDir::new().unwrap();
        AccountsDir(parent.path().join("data"), parent)
    }

    pub(crate) fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }

    fn start(&self) -> TrackerProgram {
        TrackerProgram::start(&["--data", self.path()])
    }
}

/// Signs in a user with this key. Returns the client, and whether the user has an account, or the refusal.
fn sign_in(tracker: &TrackerProgram, name: &str, key: u64) -> Result<(Client, bool), TrackerRefusal> {
    let mut client = Client::connect(tracker.address, key);
    match client.ask(sign_in_as(name, key, false))? {
        TrackerAnswer::Welcome(welcome) => Ok((client, welcome.has_account)),
        other => panic!("{other:?}"),
    }
}

fn is_taken(result: Result<(Client, bool), TrackerRefusal>) -> bool {
    matches!(result, Err(TrackerRefusal::NameTaken))
}

#[test]
fn an_answered_sign_in_is_on_the_disk_even_if_the_tracker_is_killed_at_once() {
    let data = AccountsDir::new();
    for round in 0..5 {
        let tracker = data.start();
        assert!(sign_in(&tracker, &format!("user{round}"), 1).unwrap().1);
        tracker.end_by("-KILL");
        let tracker = data.start();
        assert!(is_taken(sign_in(&tracker, &format!("user{round}"), 2)), "round {round}");
    }
    let tracker = data.start();
    let mut ann = sign_in(&tracker, "ann", 1).unwrap().0;
    assert_eq!(ann.users(), ["ann", "user0", "user1", "user2", "user3", "user4"]);
}

#[test]
fn only_who_has_the_trackers_key_can_remove_an_account() {
    let data = AccountsDir::new();
    let tracker = data.start();
    let at = tracker.address.to_string();
    drop(sign_in(&tracker, "ann", 1).unwrap());
    let forget = |data: &str| {
        let output = output(&["forget", "ann", "--tracker", &at, "--data", data]);
        (output.status.code(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    };
    let other = AccountsDir::new();
    let (code, text) = forget(other.path());
    assert!(code == Some(1) && text.contains("there is no tracker's key at"), "{text}");
    other.start().end_by("-TERM");
    let (code, text) = forget(other.path());
    assert!(code == Some(1) && text.contains("only the tracker's operator may do this"), "{text}");
    assert!(is_taken(sign_in(&tracker, "ann", 2)));
    assert_eq!(forget(data.path()), (Some(0), "ann has no account any more; the name is free\n".to_owned()));
    assert!(sign_in(&tracker, "ann", 2).unwrap().1);
    let (code, text) = {
        _ = forget(data.path());
        forget(data.path())
    };
    assert!(code == Some(1) && text.contains("there is no such account"), "{text}");
}

#[test]
fn a_backup_of_a_running_tracker_has_all_accounts() {
    let (data, other) = (AccountsDir::new(), AccountsDir::new());
    let tracker = data.start();
    fs::create_dir(&other.0).unwrap();
    let (at, file) = (tracker.address.to_string(), other.0.join("tracker.db"));
    let backup = |data: &AccountsDir| {
        let file = file.to_str().unwrap();
        output(&["backup", file, "--tracker", &at, "--data", data.path()])
    };
    fs::write(other.0.join("tracker.db.new"), "left by an interrupted backup").unwrap();
    for name in ["ann", "bob"] {
        drop(sign_in(&tracker, name, 1).unwrap());
        let saved = backup(&data);
        let text = String::from_utf8(saved.stdout).unwrap();
        assert_eq!((saved.status.code(), text), (Some(0), format!("saved to {}\n", file.display())));
    }
    assert!(is_taken(sign_in(&other.start(), "bob", 2)));
    let json = |words: [&str; 2]| {
        let printed = output(&[&words[..], &["--json", "--tracker", &at, "--data", data.path()]].concat());
        serde_json::from_slice::<serde_json::Value>(&printed.stdout).unwrap()
    };
    let copy = other.0.join("copy.db").to_str().unwrap().to_owned();
    assert_eq!(json(["backup", &copy])["saved"], copy);
    assert_eq!(json(["forget", "bob"])["forgotten"], "bob");
    assert_eq!(backup(&other).status.code(), Some(1), "another tracker's key");
}

#[test]
fn a_backup_goes_through_a_pipe_and_leaves_no_copy() {
    let (data, other) = (AccountsDir::new(), AccountsDir::new());
    let tracker = data.start();
    drop(sign_in(&tracker, "ann", 1).unwrap());
    let files = || fs::read_dir(&data.0).unwrap().count();
    let before = files();
    let saved = output(&["backup", "-", "--tracker", &tracker.address.to_string(), "--data", data.path()]);
    assert_eq!((saved.status.code(), files()), (Some(0), before));
    fs::create_dir(&other.0).unwrap();
    fs::write(other.0.join("tracker.db"), saved.stdout).unwrap();
    assert!(is_taken(sign_in(&other.start(), "ann", 2)));
}

#[test]
fn a_backup_is_private_and_replaces_none_of_the_trackers_own_files() {
    let data = AccountsDir::new();
    let tracker = data.start();
    let at = tracker.address.to_string();
    let backup = |name: &str| {
        let file = data.0.join(name);
        let ended = output(&["backup", file.to_str().unwrap(), "--tracker", &at, "--data", data.path()]);
        String::from_utf8(ended.stderr).unwrap()
    };
    for name in ["key", "tracker.db", "./tracker.db-wal"] {
        assert!(backup(name).contains("one of the tracker's own files"), "{name}");
    }
    assert!(backup("missing/copy.db").contains("the tracker cannot write"));
    assert_eq!(backup("tracker.db.copy"), "");
    assert_eq!(fs::metadata(data.0.join("tracker.db.copy")).unwrap().permissions().mode() & 0o777, 0o600);
}

#[test]
fn a_damaged_file_is_refused_with_one_line_and_not_changed() {
    let data = AccountsDir::new();
    let tracker = data.start();
    drop(sign_in(&tracker, "ann", 1).unwrap());
    tracker.end_by("-TERM");
    let file = data.0.join("tracker.db");
    let mut bytes = fs::read(&file).unwrap();
    bytes[4_096..].fill(7);
    fs::write(&file, &bytes).unwrap();
    let output = output(&["--listen", "127.0.0.1:0", "--data", data.path()]);
    let text = String::from_utf8(output.stderr).unwrap();
    assert_eq!((output.status.code(), text.lines().count()), (Some(1), 1), "{text}");
    assert!(text.contains("tracker.db is damaged") && text.contains("restore a copy"), "{text}");
    assert!(fs::read(&file).unwrap() == bytes);
}

#[test]
#[cfg(target_os = "linux")]
fn on_a_full_disk_new_users_are_guests_until_there_is_room() {
    use rustix::process::{Pid, Resource, Rlimit, getrlimit, prlimit};

    let data = AccountsDir::new();
    let tracker = data.start();
    let limit = |bytes| {
        let limit = Rlimit { current: bytes, ..getrlimit(Resource::Fsize) };
        prlimit(Pid::from_raw(tracker.id().cast_signed()), Resource::Fsize, limit).unwrap();
    };
    let (mut ann, has_account) = sign_in(&tracker, "ann", 1).unwrap();
    assert!(has_account);
    limit(Some(4096));
    let (mut bob, has_account) = sign_in(&tracker, "bob", 2).unwrap();
    assert!(!has_account);
    assert_eq!(bob.join("lobby").contacts.len(), 0);
    assert_eq!(ann.ask(TrackerRequest::DeleteAccount), Err(TrackerRefusal::NotSaved));
    assert_eq!(ann.users(), ["ann", "bob"]);
    ann.send(TrackerRequest::Groups { after: None });
    assert_eq!(ann.told(), Some(TrackerFrame::Notice(TrackerNotice::Outdated)));
    assert!(matches!(ann.told(), Some(TrackerFrame::Answer { result: Ok(_), .. })));
    limit(None);
    assert!(sign_in(&tracker, "bob", 2).unwrap().1);
    assert_eq!(ann.ask(TrackerRequest::DeleteAccount), Ok(TrackerAnswer::Done));
}
