//! Replicas with directories, and directories that cannot be used.

use std::fs;
use std::path::Path;
use std::process::Command;

use decury::DirectoryProblem;
use tempfile::tempdir;

use super::*;

pub(super) fn open(
    node: &Node,
    voters: &[&str],
    path: impl AsRef<Path>,
) -> Result<Replica<Text>, ReplicaError> {
    Replica::start(node, "text", options(voters).directory(path), Text(node.name().to_string()))
}

#[track_caller]
pub(super) fn problem<T: std::fmt::Debug>(result: Result<T, ReplicaError>) -> DirectoryProblem {
    let Err(ReplicaError::Directory(error)) = result else { panic!("{result:?}") };
    error.problem
}

#[test]
fn state_voters_and_callers_outlast_a_restart_of_all() {
    let place = tempdir().unwrap();
    let start = |node: Node| {
        open(&node, &["ann"], place.path().join(format!("données 数据/{}", node.name()))).unwrap()
    };
    let [at_ann, at_bob] = nodes().map(start);
    at_ann.add_voter("bob").wait().unwrap();
    assert_eq!(at_bob.submit_once("job", 7, &"!".to_owned()).wait().unwrap(), Some(4));
    for _ in 0..40 {
        write(&at_bob, &"x".repeat(60_000));
    }
    for replica in [at_ann, at_bob] {
        replica.shutdown().wait().unwrap();
    }

    let [ann, bob] = nodes();
    let at_bob = start(bob);
    assert_eq!(at_bob.peek(|text| text.0.len()).unwrap(), 2_400_004);
    until_refused(&at_bob, |reason| matches!(reason, NoQuorum::Minority { present: 1, voters: 2, .. }));
    let at_ann = start(ann);
    assert_eq!(at_ann.submit_once("job", 7, &"!".to_owned()).wait().unwrap(), None);
    assert!(text(&at_ann) == text(&at_bob));
}

#[test]
fn terms_rise_with_a_directory_and_begin_anew_without_it() {
    let term_with = |path: &Path| {
        let replica = open(&node("ann", &[]), &["ann"], path).unwrap();
        write(&replica, "!");
        let term = replica.info().unwrap().term;
        replica.shutdown().wait().unwrap();
        term
    };
    let (kept, empty) = (tempdir().unwrap(), tempdir().unwrap());
    let first = term_with(kept.path());
    assert!(term_with(kept.path()) > first);
    assert_eq!(term_with(empty.path()), first);
}

#[test]
fn a_locked_foreign_or_newer_directory_is_refused_and_stays_whole() {
    let place = tempdir().unwrap();
    let ann = node("ann", &[]);
    let start =
        |group| Replica::start(&ann, group, options(&["ann"]).version(2).directory(&place), Text::default());
    let replica = start("text").unwrap();
    write(&replica, "42");
    assert_eq!(problem(open(&node("ann", &[]), &["ann"], &place)), DirectoryProblem::Locked);
    replica.shutdown().wait().unwrap();

    for foreign in [open(&node("bob", &[]), &["bob"], &place), start("other")] {
        assert!(problem(foreign).to_string().starts_with("belongs to ann in #text"));
    }
    assert_eq!(problem(open(&ann, &["ann"], &place)), DirectoryProblem::Newer);
    for path in [place.path().join("replica.redb"), "".into()] {
        assert!(matches!(problem(open(&ann, &["ann"], path)), DirectoryProblem::System(_)));
    }
    assert_eq!(text(&start("text").unwrap()), "42");
}

#[cfg(unix)]
#[test]
fn a_replica_confirms_nothing_once_its_directory_is_gone() {
    let mishaps: [fn(&Path); 3] = [
        |path| fs::remove_dir_all(path).unwrap(),
        |path| fs::rename(path, path.with_extension("moved")).unwrap(),
        |path| {
            fs::copy(path.join("replica.redb"), path.join("copy")).unwrap();
            fs::rename(path.join("copy"), path.join("replica.redb")).unwrap();
        },
    ];
    for mishap in mishaps {
        let place = tempdir().unwrap();
        let path = place.path().join("ann");
        let replica = open(&node("ann", &[]), &["ann"], &path).unwrap();
        write(&replica, "kept");
        mishap(&path);
        assert!(replica.submit(&"lost".to_owned()).wait().is_err());
        assert!(problem(replica.status()).to_string().contains("deleted, moved or replaced"));
    }
}

#[cfg(unix)]
#[test]
fn a_replica_outlasts_the_folder_and_the_link_that_have_led_to_its_directory() {
    let place = tempdir().unwrap();
    let (start, link) = (place.path().join("start"), place.path().join("link"));
    fs::create_dir(&start).unwrap();
    std::os::unix::fs::symlink(".", &link).unwrap();
    let replica = open(&node("ann", &[]), &["ann"], start.join("../link/ann")).unwrap();
    fs::remove_dir(start).unwrap();
    fs::remove_file(link).unwrap();
    write(&replica, "kept");
    assert_eq!(text(&replica), "annkept");
}

#[test]
fn directories_of_two_first_starts_do_not_replace_each_other() {
    let place = tempdir().unwrap();
    let start = |node: &Node, set: &str| {
        open(node, &["ann", "bob"], place.path().join(format!("{set}-{}", node.name()))).unwrap()
    };
    for set in ["x", "y"] {
        let replicas = nodes::<2>().map(|node| start(&node, set));
        write(&replicas[0], set);
        text(&replicas[1]);
        for replica in replicas {
            replica.shutdown().wait().unwrap();
        }
    }
    let [ann, bob] = nodes();
    for (replica, own) in &[(start(&ann, "x"), "annx"), (start(&bob, "y"), "anny")] {
        until_refused(replica, |reason| reason == NoQuorum::OtherState);
        assert_eq!(replica.peek(|text| text.0.clone()).unwrap(), *own);
    }
}

#[test]
fn a_damaged_directory_is_refused_at_every_start_or_opens_whole() {
    let place = tempdir().unwrap();
    let file = place.path().join("replica.redb");
    let ann = node("ann", &[]);
    let replica = open(&ann, &["ann"], &place).unwrap();
    for count in 0..20 {
        write(&replica, &format!("line {count}").repeat(100));
    }
    let whole = text(&replica);
    replica.shutdown().wait().unwrap();
    let good = fs::read(&file).unwrap();

    let mut damaged =
        vec![Vec::new(), good[..100].to_vec(), good[..good.len() / 2].to_vec(), vec![0; good.len()]];
    for page in (0..good.len()).step_by(4_096).filter(|&at| good[at] != 0) {
        for offset in [2, 70, 200] {
            let mut bytes = good.clone();
            bytes[page + offset] ^= 0x55;
            damaged.push(bytes);
        }
    }
    let mut refused = 0;
    for bytes in damaged {
        fs::write(&file, &bytes).unwrap();
        if let Ok(replica) = open(&ann, &["ann"], &place) {
            assert!(text(&replica) == whole);
            replica.shutdown().wait().unwrap();
        } else {
            assert_eq!(problem(open(&ann, &["ann"], &place)), DirectoryProblem::Damaged);
            assert!(fs::read(&file).unwrap() == bytes);
            refused += 1;
        }
    }
    assert!(refused > 10, "{refused}");
    fs::remove_file(&file).unwrap();
    assert_eq!(problem(open(&ann, &["ann"], &place)), DirectoryProblem::Damaged);
}

/// The test runs itself again, in a process whose files are limited to 4 MB.
#[cfg(unix)]
#[test]
fn a_full_disk_stops_the_replica_and_loses_nothing() {
    const LIMITED: &str = "LIMITED_DIRECTORY";
    let ann = node("ann", &[]);
    if let Some(place) = std::env::var_os(LIMITED) {
        let replica = open(&ann, &["ann"], &place).unwrap();
        let length = std::iter::from_fn(|| replica.submit(&"x".repeat(60_000)).wait().ok()).last().unwrap();
        assert_eq!(problem(replica.status()), DirectoryProblem::Full);
        assert!(replica.peek(|text| text.0.len()).unwrap() >= length);
        return fs::write(Path::new(&place).join("length"), length.to_string()).unwrap();
    }
    let place = tempdir().unwrap();
    let mut command = Command::new("sh");
    command.args(["-c", "trap '' XFSZ; ulimit -f 8000; exec \"$0\" a_full_disk_stops_the_replica"]);
    let output = command.arg(std::env::current_exe().unwrap()).env(LIMITED, place.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    let length = fs::read_to_string(place.path().join("length")).unwrap().parse().unwrap();
    assert!(text(&open(&ann, &["ann"], &place).unwrap()).len() >= length);
}

#[test]
#[ignore = "slow: .ci/run"]
fn the_status_says_when_the_state_cannot_be_saved() {
    let place = tempdir().unwrap();
    let replica = open(&node("ann", &[]), &["ann"], &place).unwrap();
    for _ in 0..20 {
        write(&replica, &("x".repeat(60_000) + "secret"));
    }
    until(&replica, |it| matches!(it.status(), Err(ReplicaError::CannotSave(why)) if why == "it is secret"));
    write(&replica, " no more");
    until(&replica, |it| it.status().is_ok());
}

#[test]
fn an_upgrade_can_be_rolled_back_until_its_first_command() {
    let place = tempdir().unwrap();
    let [ann, bob] = nodes();
    let start = |node: &Node, version| {
        let options =
            options(&["ann", "bob"]).version(version).directory(place.path().join(node.name().as_str()));
        Replica::start(node, "text", options, Text::default()).unwrap()
    };
    let [at_ann, at_bob] = [start(&ann, 1), start(&bob, 1)];
    text(&at_bob);
    at_bob.shutdown().wait().unwrap();
    let at_bob = start(&bob, 2);
    // That would be enough for a snapshot.
    for _ in 0..40 {
        write(&at_ann, &"x".repeat(60_000));
    }
    assert_eq!((text(&at_bob).len(), at_bob.info().unwrap().oldest_version), (2_400_000, 1));
    at_bob.shutdown().wait().unwrap();
    let at_bob = start(&bob, 1);
    assert_eq!(text(&at_bob).len(), 2_400_000);

    for replica in [at_ann, at_bob] {
        replica.shutdown().wait().unwrap();
    }
    let [at_ann, _at_bob] = [start(&ann, 2), start(&bob, 2)];
    write(&at_ann, "new");
    assert_eq!(at_ann.info().unwrap().oldest_version, 2);
}

/// The test runs itself again, in a process that only restarts the replica.
#[cfg(target_os = "linux")]
#[test]
#[ignore = "slow: .ci/run"]
fn a_restart_with_a_full_log_needs_little_more_than_twice_the_state() {
    const RESTARTED: &str = "RESTARTED_DIRECTORY";
    const STATE: usize = 50 << 20;
    let ann = node("ann", &[]);
    // A busy computer needs long to store so much.
    let patient = options(&["ann"]).give_up_after(crate::PATIENCE * 6);
    if let Some(place) = std::env::var_os(RESTARTED) {
        let replica = Replica::start(&ann, "blob", patient.directory(place), Blob(Vec::new())).unwrap();
        assert_eq!(replica.read(|blob| blob.0.len()).wait().unwrap(), STATE);
        let status = fs::read_to_string("/proc/self/status").unwrap();
        let peak = status.split("VmHWM:").nth(1).unwrap().split_whitespace().next().unwrap();
        return assert!(peak.parse::<usize>().unwrap() * 1_024 <= STATE * 5 / 2, "{peak} KiB");
    }
    let place = tempdir().unwrap();
    let replica = Replica::start(&ann, "blob", patient.directory(&place), Blob(vec![7; STATE])).unwrap();
    for _ in 0..STATE / 61_000 / 50 {
        for call in Vec::from_iter((0..50).map(|_| replica.submit(&"x".repeat(60_000)))) {
            call.wait().unwrap();
        }
    }
    replica.shutdown().wait().unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    let output = command
        .args(["--ignored", "a_restart_with_a_full_log"])
        .env(RESTARTED, place.path())
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout);
    assert!(said.contains("ok. 1 passed"), "{said}");
}

/// A state that commands do not change.
#[cfg(target_os = "linux")]
struct Blob(Vec<u8>);

#[cfg(target_os = "linux")]
impl StateMachine for Blob {
    type Command = String;
    type Output = ();

    fn apply(&mut self, _: String) {}

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        to.write_all(&self.0)
    }

    fn load(from: &mut dyn Read) -> io::Result<Blob> {
        let mut bytes = Vec::new();
        io::copy(from, &mut bytes)?;
        Ok(Blob(bytes))
    }
}
