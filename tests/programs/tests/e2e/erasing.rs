//! Deleting a conversation on a small disk, and in little memory.
#![cfg(target_os = "linux")]

use std::fs;
use std::io::Write as _;
use std::path::PathBuf;
use std::process::Command;

use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::process::{Process, program};

const MB: u64 = 1_000_000;

/// A file system of 64 MiB for Ann's data, which only her programs see. Messages leave a quarter of it free.
struct SmallDisk<'a> {
    world: &'a TestWorld,
    holder: Process,
}

impl SmallDisk<'_> {
    fn new(world: &TestWorld) -> SmallDisk<'_> {
        fs::create_dir_all(world.data("disk")).unwrap();
        let mut unshare = Command::new("unshare");
        let script = "mount -t tmpfs -o size=64m none disk && echo mounted && exec sleep 3600";
        unshare.args(["--map-root-user", "--mount", "sh", "-c", script]).current_dir(world.data(""));
        let holder = world.spawn("disk", &mut unshare);
        holder.until("the mount", |said| said.lines.iter().any(|line| line == "mounted").then_some(()));
        SmallDisk { world, holder }
    }

    /// Returns the path under which this process finds a file there.
    fn path(&self, name: &str) -> PathBuf {
        format!("/proc/{}/root{}/{name}", self.holder.id(), self.world.data("disk").display()).into()
    }

    fn start(&self) -> RunningNode {
        let mut nsenter = Command::new("nsenter");
        nsenter.args([
            "--user",
            "--mount",
            "--preserve-credentials",
            "--target",
            &self.holder.id().to_string(),
        ]);
        // The system's temporary directory must not be needed.
        nsenter.arg(program("node").get_program()).env("TMPDIR", "/nowhere").env("SQLITE_TMPDIR", "/nowhere");
        let node = self.world.start_as(nsenter, "disk/ann", "ann", &["--ui", "json", "--no-tracker"]);
        node.event("ready", |event| event["event"] == "ready");
        node
    }

    fn leave_free(&self, bytes: u64) {
        let mut filler = fs::File::options().create(true).append(true).open(self.path("filler")).unwrap();
        while filler.write_all(&[0; 4_096]).is_ok() {}
        filler.set_len(filler.metadata().unwrap().len() - bytes).unwrap();
    }

    fn has_trace(&self) -> bool {
        let files =
            fs::read_dir(self.path("ann")).unwrap().filter_map(|file| fs::read(file.unwrap().path()).ok());
        files.into_iter().any(|bytes| String::from_utf8_lossy(&bytes).contains("regret"))
    }
}

/// Writes lines into a new group, and waits until they are saved.
fn fill(node: &mut RunningNode, group: &str, count: usize, line: &str) {
    assert_eq!(ask(node, &format!("!j {group}"))["event"], "joined");
    for typed in 1..=count {
        let number = node.types(line);
        // A busy machine may take minutes for all lines, so each wait covers only some.
        if typed % 1_000 == 0 {
            node.until("the next thousand lines", |said| {
                let latest = said.lines.iter().rev().find(|event| event["event"] == "sent")?;
                let is_last = latest["re"] == number;
                is_last.then(|| latest.clone())
            });
        }
    }
    assert_eq!(texts(node, &format!("#{group} 1")).len(), 1);
}

fn texts(node: &mut RunningNode, chat: &str) -> Vec<String> {
    let history = ask(node, &format!("!h {chat}"));
    history["messages"].as_array().unwrap().iter().map(|it| it["text"].as_str().unwrap().to_owned()).collect()
}

/// Returns a disk with a conversation of so many lines and a short one, and a node without a log.
fn disk_with<'a>(world: &'a TestWorld, count: usize, line: &str) -> (SmallDisk<'a>, RunningNode) {
    let disk = SmallDisk::new(world);
    let mut ann = disk.start();
    fill(&mut ann, "large", count, line);
    fill(&mut ann, "small", 1, "earlier");
    ann.close_input();
    assert_eq!(ann.ended().code, Some(0));
    let mut ann = disk.start();
    assert_eq!(ask(&mut ann, "!w small")["event"], "current");
    (disk, ann)
}

#[test]
#[cfg_attr(not(has_mounts), ignore = "needs a mount namespace")]
fn a_deletion_needs_little_room_and_makes_room() {
    let world = TestWorld::new();
    let (disk, mut ann) = disk_with(&world, 300, &"regret".repeat(10_000));
    disk.leave_free(2 * MB);
    assert_eq!(ask(&mut ann, "!erase large")["kind"], "erased");
    assert!(!disk.has_trace());
    assert!(fs::metadata(disk.path("ann/node.db")).unwrap().len() < MB);
    ann.types("later");
    assert_eq!(texts(&mut ann, "#small"), ["earlier", "later"]);
    ann.kill();
    let mut ann = disk.start();
    assert_eq!(texts(&mut ann, "#large").len(), 0);
    assert_eq!(texts(&mut ann, "#small"), ["earlier", "later"]);
}

#[test]
#[cfg_attr(not(has_mounts), ignore = "needs a mount namespace")]
fn a_deletion_on_a_full_disk_says_that_it_is_not_saved_and_is_done_later() {
    let world = TestWorld::new();
    let (disk, mut ann) = disk_with(&world, 20, &"regret".repeat(10_000));
    // This empties the log, whose room would otherwise be enough.
    assert_eq!(ask(&mut ann, "!erase small")["kind"], "erased");
    disk.leave_free(0);
    let answer = ask(&mut ann, "!erase large");
    assert_eq!(answer["code"], "store_unavailable", "{answer}");
    assert!(answer["text"].as_str().unwrap().contains("is not saved yet"), "{answer}");
    disk.leave_free(5 * MB);
    ann.event("the deletion", |event| event["kind"] == "erased" && event["group"] == "large");
    assert!(!disk.has_trace());
}

#[test]
#[cfg_attr(not(has_mounts), ignore = "needs a mount namespace")]
fn a_store_is_not_rebuilt_without_room_and_the_next_start_does_it() {
    let world = TestWorld::new();
    let (disk, mut ann) = disk_with(&world, 200, &"filler".repeat(10_000));
    disk.leave_free(20 * MB);
    assert_eq!(ask(&mut ann, "!erase small")["kind"], "erased");
    ann.notice("traces_remain");
    ann.types("later");
    assert_eq!(texts(&mut ann, "#small"), ["later"]);
    ann.kill();
    disk.leave_free(40 * MB);
    assert_eq!(texts(&mut disk.start(), "#small"), ["later"]);
}

#[test]
#[cfg_attr(not(has_mounts), ignore = "needs a mount namespace")]
fn messages_that_wait_for_room_take_the_spare_room_at_the_end() {
    let world = TestWorld::new();
    let (disk, mut ann) = disk_with(&world, 1, "first");
    disk.leave_free(10 * MB);
    ann.types("last");
    ann.notice("largest_conversation");
    ann.types("!q");
    ann.ended();
    assert_eq!(texts(&mut disk.start(), "#small"), ["earlier", "last"]);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_hundred_thousand_lines_are_deleted_in_five_megabytes_whenever_the_node_is_killed() {
    let world = TestWorld::new();
    let (disk, mut ann) = disk_with(&world, 100_000, &"regret".repeat(10));
    disk.leave_free(5 * MB);
    let erasing = ann.types("!erase large");
    // A line that waits for the store gets its answer between two slices.
    let joined = ask(&mut ann, "!j third");
    assert_eq!(joined["event"], "joined");
    let is_answered = ann.until("its events", |said| Some(said.lines.iter().any(|it| it["re"] == erasing)));
    ann.kill();
    assert!(!is_answered && disk.has_trace());
    let mut ann = disk.start();
    assert_eq!(texts(&mut ann, "#large").len(), 0);
    assert_eq!(texts(&mut ann, "#small"), ["earlier"]);
    assert!(!disk.has_trace());
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_rebuild_of_a_large_store_takes_little_memory() {
    let world = TestWorld::new();
    let mut ann = world.start("ann", &["--ui", "json", "--no-tracker"]);
    fill(&mut ann, "large", 950, &"filler".repeat(10_000));
    fill(&mut ann, "small", 1, "regret");
    ann.close_input();
    ann.ended();
    let mut ann = world.start("ann", &["--ui", "json", "--no-tracker"]);
    assert_eq!(texts(&mut ann, "#small"), ["regret"]);
    let peak = |node: &RunningNode| {
        let status = fs::read_to_string(format!("/proc/{}/status", node.id())).unwrap();
        let line = status.lines().find(|line| line.starts_with("VmHWM:")).unwrap();
        line.split_whitespace().nth(1).unwrap().parse::<u64>().unwrap() * 1_024
    };
    let before = peak(&ann);
    assert_eq!(ask(&mut ann, "!erase small")["kind"], "erased");
    println!("the peak has risen from {before} to {} bytes", peak(&ann));
    assert!(peak(&ann) < before + 30 * MB);
}
