//! Tests of files that users offer each other.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Instant;

use serde_json::Value;

use crate::harness::{RunningNode, TestWorld};
use crate::process::PATIENCE;

/// Writes a file with a content that has no repetitions.
fn file(world: &TestWorld, name: &str, bytes: u32) -> PathBuf {
    let path = world.data("files").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    let content: Vec<u8> = (0..bytes).map(|n| (n.wrapping_mul(2_654_435_761) >> 13) as u8).collect();
    fs::write(&path, content).unwrap();
    path
}

/// Waits until the node reports a file in this state.
fn reports(node: &RunningNode, state: &str) -> Value {
    node.event(state, |event| event["event"] == "file" && event["state"] == state)
}

fn assert_same(report: &Value, original: &Path) {
    let copy = report["path"].as_str().unwrap();
    assert!(fs::read(copy).unwrap() == fs::read(original).unwrap(), "{copy}");
}

#[test]
fn a_file_goes_to_a_group_and_outlives_its_sender() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob, mut cid] = world.lobby(&tracker, "causal", ["ann", "bob", "cid"]);
    let photo = file(&world, "photo 1.jpg", 20_000_000);
    let line = ann.types(&format!("!send lobby {}", photo.display()));
    assert_eq!(ann.answer(line)["name"], "photo 1.jpg");
    assert_eq!(bob.hears("lobby", "ann", "file: photo 1.jpg (20.0 MB)")["seq"], 1);
    let offered = reports(&bob, "offered");
    assert_eq!((&offered["from"], &offered["to"]), (&"ann".into(), &"#lobby".into()));
    bob.types(&format!("!accept 1 {}", world.data("bob").display()));
    assert_same(&bob.downloads(1), &photo);
    ann.signal("KILL");
    reports(&cid, "offered");
    cid.types(&format!("!accept 1 {}", world.data("cid").display()));
    assert_same(&cid.downloads(1), &photo);
}

#[test]
#[ignore = "long: scripts/release-check"]
fn a_private_file_is_continued_after_a_crash_of_its_receiver() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let trackers = ["--tracker", &tracker.address];
    let (mut ann, mut bob) = (world.node("ann", &trackers), world.node("bob", &trackers));
    let film = file(&world, "film.mkv", 60_000_000);
    ann.types(&format!("!send bob {}", film.display()));
    reports(&bob, "offered");
    let place = world.data("film copy.mkv");
    // The transfer waits until bob's choice is stored. The store answers only after all earlier writes.
    bob.types("!fault from=ann,cut");
    bob.types(&format!("!accept 1 {}", place.display()));
    let line = bob.types("!h @ann");
    assert_eq!(bob.answer(line)["event"], "history");
    bob.types("!fault clear");
    // The incomplete file is beside it, with more behind its name.
    let is_part = |file: fs::DirEntry| file.file_name().to_string_lossy().ends_with(".part");
    let has_begun = |file: fs::DirEntry| file.metadata().is_ok_and(|part| part.len() > 0) && is_part(file);
    let deadline = Instant::now() + PATIENCE;
    while !fs::read_dir(place.parent().unwrap()).unwrap().flatten().any(has_begun) {
        assert!(Instant::now() < deadline, "no incomplete file was seen");
        std::thread::yield_now();
    }
    bob.signal("KILL");
    drop(bob);
    let bob = world.node("bob", &trackers);
    let complete = bob.downloads(1);
    assert_eq!(complete["path"], place.to_str().unwrap());
    assert_same(&complete, &film);
}

#[test]
fn a_terminal_sends_a_photo_with_a_position_only_as_the_original() {
    let world = TestWorld::new();
    let mut ann = world.node("ann", &["--no-tracker", "--join", "camp"]);
    let mut send = |name: &str, option: &str| {
        let line =
            ann.types(&format!("!send camp {option} {}/../browser/{name}", env!("CARGO_MANIFEST_DIR")));
        ann.answer(line)
    };
    let mut names =
        Vec::from(["photos/packed.png", "photos/tagged.tif", "photos/signed.gif"].map(String::from));
    for ending in ["jpg", "png", "webp", "avif", "heic", "jxl"] {
        names.extend([format!("photos/tagged.{ending}"), format!("photos/signed.{ending}")]);
    }
    names.extend(["recordings/located.mov", "recordings/located.mp4"].map(String::from));
    for name in names {
        let refusal = send(&name, "");
        assert!(
            refusal["text"].as_str().is_some_and(|text| text.contains("--original")),
            "{name}: {refusal}"
        );
        assert_eq!(send(&name, "--original")["state"], "offered");
    }
    for name in ["recordings/upright.mp4", "photos/animated.png", "photos/progressive.jpg"] {
        assert_eq!(send(name, "")["state"], "offered", "{name}");
    }
}
