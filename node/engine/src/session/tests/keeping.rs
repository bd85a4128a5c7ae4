//! Nothing goes unless someone deletes it: not for an older store, a crash, a full disk or a damaged copy.

use std::collections::BTreeSet;
use std::time::Duration;

use decury_model::records::files::CopyNews;
use decury_model::{Command, Copied, DeviceNotice, FileState, Notice, SessionEvent};
use decury_test_support::{ScratchDir, is_same};

use super::lasting_files::{Home, last_report, open, pair, rows, unsend};
use super::new_key::set_clock;
use super::people::{ANN, BOB, CID, camp, come_back, enter, start, stop};
use super::stories::{has_notice, offer, run, stored};
use super::world::{SessionWorld, TestDisk, address};
use super::{SECOND, timeline};

const MINUTE: Duration = Duration::from_secs(60);

fn restart(world: &mut SessionWorld, node: usize, home: &Home) -> usize {
    let node = come_back(world, node, None);
    home.give(world, node);
    world.pass(MINUTE);
    node
}

#[test]
fn photos_outlast_an_older_store_and_return_to_their_messages() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 1 << 20);
    let older = world.nodes[ANN].store.clone();
    offer(&mut world, ANN, &home.upload(5_000));
    for node in [ANN, BOB, CID] {
        stop(&mut world, node);
    }
    world.nodes[ANN].store = older;
    let ann = restart(&mut world, ANN, &home);
    assert_eq!(home.kept(), [5_000]);
    assert_eq!(timeline::open(&mut world, ann, "#camp").file_room.stray, 5_000);

    let bob = come_back(&mut world, BOB, None);
    world.pass(MINUTE);
    let room = timeline::open(&mut world, ann, "#camp").file_room;
    assert_eq!((room.own, room.stray), (5_000, 0));
    let saved = ScratchDir::new();
    run(&mut world, bob, &format!("!accept 1 {}", saved.display()));
    assert_eq!(saved.sizes(), [5_000].into());
}

#[test]
fn the_user_deletes_the_files_without_a_message_and_no_others() {
    let mut world = camp();
    let home = Home::new(0);
    let stray = home.uploads.write(&format!("kept/{}", "ab".repeat(32)), 700);
    home.give(&mut world, ANN);
    offer(&mut world, ANN, &home.upload(5_000));
    assert!(stray.exists());
    world.submit(ANN, Command::DeleteStrayFiles);
    world.pass(SECOND);
    assert_eq!(home.kept(), [5_000]);
}

#[test]
fn a_refused_offer_takes_its_copy_along_unless_that_was_there_before() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, ANN, 0);
    let older = world.nodes[ANN].store.clone();
    offer(&mut world, ANN, &files.write("stray.jpg", 5_000));
    for node in [ANN, BOB, CID] {
        stop(&mut world, node);
    }
    world.nodes[ANN].store = older;
    let ann = restart(&mut world, ANN, &home);
    for (name, bytes) in [("stray.jpg", 5_000), ("new.jpg", 6_000)] {
        run(&mut world, ann, &format!("!send ann {}", files.write(name, bytes).display()));
    }
    assert_eq!(home.kept(), [5_000]);
}

#[test]
fn an_offer_leaves_only_once_its_row_is_saved() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 0);
    world.nodes[ANN].disk = TestDisk::Stalled;
    offer(&mut world, ANN, &home.upload(5_000));
    assert_eq!(rows(&mut world, BOB, "#camp"), []);
    world.nodes[ANN].disk = TestDisk::Working;
    world.pass(SECOND);
    assert_eq!(rows(&mut world, BOB, "#camp"), [(1, FileState::Offered)]);
}

#[test]
fn a_kill_at_any_point_leaves_a_file_either_with_its_message_or_among_those_without_one() {
    let mut outcomes = BTreeSet::new();
    for saved in 0..6 {
        let mut world = camp();
        let home = Home::of(&mut world, ANN, 0);
        [BOB, CID].into_iter().for_each(|node| stop(&mut world, node));
        world.nodes[ANN].disk =
            TestDisk::StallsAfter(world.nodes[ANN].session.core.journal.records() + saved);
        offer(&mut world, ANN, &home.upload(5_000));
        world.kill(ANN);
        let ann = restart(&mut world, ANN, &home);
        let has_message = !rows(&mut world, ann, "#camp").is_empty();
        let room = timeline::open(&mut world, ann, "#camp").file_room;
        assert_eq!((room.own, room.stray), if has_message { (5_000, 0) } else { (0, 5_000) }, "{saved}");
        outcomes.insert(has_message);
    }
    assert_eq!(outcomes.len(), 2);
}

#[test]
fn a_deleted_photo_goes_at_the_next_start_if_a_kill_has_come_between() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 0);
    offer(&mut world, ANN, &home.upload(5_000));
    world.nodes[ANN].does_file_tasks = false;
    unsend(&mut world, ANN, 0);
    world.kill(ANN);
    assert_eq!(home.kept(), [5_000]);
    let ann = restart(&mut world, ANN, &home);
    assert_eq!(home.kept(), [0; 0]);
    let hash = last_report(&world, BOB, 1).offer.hash.0;
    assert!(!world.nodes[ann].store.image().windows(32).any(|bytes| bytes == hash), "its record goes too");
}

#[test]
fn a_sent_file_outlasts_the_next_one_at_its_path() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let _home = Home::of(&mut world, ANN, 0);
    offer(&mut world, ANN, &files.write("report.jpg", 5_000));
    files.write("report.jpg", 6_000);
    run(&mut world, BOB, &format!("!accept 1 {}", saved.display()));
    assert_eq!(saved.sizes(), [5_000].into());
}

#[test]
fn a_file_is_refused_without_room_for_its_copy() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, ANN, 0);
    world.nodes[ANN].fill_disk(true);
    let refusal = run(&mut world, ANN, &format!("!send camp {}", files.write("film.mp4", 5_000).display()));
    assert!(
        matches!(&refusal, SessionEvent::Error { text, .. } if text.to_string().contains("no room for a copy"))
    );
    assert_eq!(home.uploads.count(), 0);
}

#[test]
fn sent_waits_for_the_disk_only_if_no_one_else_gets_the_line() {
    let mut world = camp();
    let is_sent = |world: &SessionWorld, line| {
        world.nodes[ANN]
            .events
            .iter()
            .any(|it| matches!(it, SessionEvent::Sent { re, .. } if *re == Some(line)))
    };
    world.nodes[ANN].disk = TestDisk::Stalled;
    let line = world.type_line(ANN, "to all");
    world.pass(SECOND);
    assert!(is_sent(&world, line));
    world.nodes[ANN].disk = TestDisk::Working;
    stop(&mut world, BOB);
    stop(&mut world, CID);

    world.nodes[ANN].disk = TestDisk::Stalled;
    let line = world.type_line(ANN, "to no one");
    world.pass(SECOND);
    assert!(!is_sent(&world, line));
    world.nodes[ANN].disk = TestDisk::Working;
    world.pass(SECOND);
    assert!(is_sent(&world, line));
}

#[test]
fn a_strangers_message_waits_with_him_once_strangers_have_filled_their_room() {
    let mut world = camp();
    world.peers = vec![address(ANN)];
    let eve = start(&mut world, "eve", None);
    run(&mut world, eve, "!p ann first");
    let traffic_per_minute = |world: &mut SessionWorld, minutes: u32| {
        let before = world.sent;
        world.pass(minutes * MINUTE);
        (world.sent - before) / minutes as usize
    };
    let idle = traffic_per_minute(&mut world, 1);
    let mallory = "mallory".parse().unwrap();
    world.nodes[ANN].session.core.fill_room_of_strangers(mallory);
    run(&mut world, eve, "!p ann second");
    run(&mut world, BOB, "!p ann from a member");
    let waiting = traffic_per_minute(&mut world, 10);
    assert_eq!(stored(&mut world, ANN, "@eve"), ["first"]);
    assert_eq!(stored(&mut world, ANN, "@bob"), ["from a member"]);
    assert!(has_notice(&world, ANN, "strangers_wait"));
    assert!(waiting < idle + 300, "{waiting} datagrams a minute, and {idle} before");

    run(&mut world, ANN, "!p eve who is this?");
    world.pass(10 * MINUTE);
    assert_eq!(stored(&mut world, ANN, "@eve").len(), 3);
}

#[test]
fn opened_photos_stay_if_a_video_would_not_fit_in_their_place() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 0);
    offer(&mut world, ANN, &files.write("photo.jpg", 5_000));
    offer(&mut world, ANN, &files.write("film.mp4", 300_000));
    open(&mut world, BOB, 1);
    world.nodes[BOB].fill_disk(true);
    assert!(open(&mut world, BOB, 2).why.unwrap().contains("too full"));
    assert_eq!(home.kept(), [5_000]);
}

#[test]
fn a_clock_that_is_a_year_ahead_keeps_no_other_conversation_out_of_the_cache() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 10_000);
    set_clock(&mut world, CID, 365);
    for bytes in [4_000, 4_001] {
        offer(&mut world, CID, &files.write("photo.jpg", bytes));
    }
    run(&mut world, ANN, &format!("!send bob {}", files.write("private.jpg", 4_002).display()));
    assert_eq!(home.cache.sizes(), [4_001, 4_002].into());
}

#[test]
fn private_photos_come_back_as_the_users_own_after_a_restore() {
    let mut world = camp();
    let (lost, _bobs) = (Home::of(&mut world, ANN, 0), Home::of(&mut world, BOB, 1 << 20));
    let backup = world.nodes[ANN].store.clone();
    run(&mut world, ANN, &format!("!send bob {}", lost.upload(5_000).display()));
    stop(&mut world, ANN);
    world.nodes[ANN].store = backup;
    let home = Home::new(0);
    let ann = restart(&mut world, ANN, &home);
    assert_eq!(home.kept(), [5_000]);
    assert_eq!(timeline::open(&mut world, ann, "@bob").file_room.own, 5_000);
}

#[test]
fn a_flipped_bit_at_the_author_blocks_no_one_and_is_repaired() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let homes = [ANN, BOB].map(|node| Home::of(&mut world, node, 1 << 20));
    let photo = files.write("photo.jpg", 5_000);
    offer(&mut world, ANN, &photo);
    let kept = last_report(&world, ANN, 1).path.unwrap();
    homes[0].uploads.edit(kept.to_str().unwrap(), true);
    run(&mut world, CID, &format!("!accept 1 {}", saved.display()));
    assert!(is_same(&saved.join("photo.jpg"), &photo));
    assert!(is_same(&kept, &photo) && has_notice(&world, ANN, "file_damaged"));
    assert_eq!(timeline::open(&mut world, ANN, "#camp").notices, []);
}

#[test]
fn a_copy_that_is_cut_short_opens_as_nothing_and_stays_until_a_good_one_comes() {
    for is_restarted in [false, true] {
        let (mut world, files) = (camp(), ScratchDir::new());
        let home = Home::of(&mut world, BOB, 0);
        offer(&mut world, ANN, &files.write("photo.jpg", 5_000));
        let kept = open(&mut world, BOB, 1).path.unwrap();
        stop(&mut world, ANN);
        home.uploads.write(kept.to_str().unwrap(), 4_000);
        let mut bob = BOB;
        if is_restarted {
            stop(&mut world, BOB);
            bob = restart(&mut world, BOB, &home);
        } else {
            world.submit(BOB, Command::LocateFile(1));
            world.wait(BOB, |event| matches!(event, SessionEvent::Copies(CopyNews::Place(1, None))));
        }
        assert_eq!(rows(&mut world, bob, "#camp"), [(1, FileState::Offered)]);
        assert!(open(&mut world, bob, 1).lacks_source);
        assert!(home.kept().contains(&4_000));
        come_back(&mut world, ANN, None);
        world.pass(MINUTE);
        assert_eq!(home.kept(), [5_000]);
    }
}

#[test]
fn an_offer_without_a_source_does_not_hold_up_another_of_the_same_file() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let photo = files.write("photo.jpg", 5_000);
    for node in [ANN, CID] {
        run(&mut world, node, &format!("!send bob {}", photo.display()));
    }
    stop(&mut world, ANN);
    for number in [1, 2] {
        run(&mut world, BOB, &format!("!accept {number} {}", saved.display()));
    }
    assert_eq!([1, 2].map(|number| last_report(&world, BOB, number).state), [FileState::Complete; 2]);
}

fn copied(world: &SessionWorld, node: usize) -> Vec<Copied> {
    let told = world.nodes[node].events.iter().filter_map(|event| match event {
        SessionEvent::Notice { notice: Notice::Device(DeviceNotice::FilesCopied(it)), .. } => {
            Some(it.clone())
        }
        _ => None,
    });
    told.collect()
}

#[test]
fn a_new_computer_names_the_group_that_its_user_has_left() {
    let mut world = camp();
    for line in ["!j trip", "see you", "!e trip", "!j gone", "never mind", "!erase #gone", "!e gone"] {
        run(&mut world, ANN, line);
    }
    let laptop = pair(&mut world, ANN, &Home::new(0));
    let left_behind = Some(vec!["trip".to_owned()]);
    assert_eq!(copied(&world, laptop), [Copied { lacking_files: 0, left_behind }]);
}

#[test]
fn a_new_computer_names_the_visitors_and_the_opened_files_that_stay_behind() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let _home = Home::of(&mut world, ANN, 1 << 20);
    enter(&mut world, "oma", ANN, Some(ANN));
    enter(&mut world, "pia", BOB, Some(BOB));
    offer(&mut world, BOB, &files.write("photo.jpg", 4_000));
    assert_eq!(open(&mut world, ANN, 1).state, FileState::Complete);
    let laptop = pair(&mut world, ANN, &Home::new(0));
    let left_behind = Some(["the files that you have opened", "your visitor oma"].map(String::from).into());
    assert_eq!(copied(&world, laptop), [Copied { lacking_files: 0, left_behind }]);
}

#[test]
fn a_new_computer_says_that_it_has_everything_also_if_that_is_nothing() {
    let mut world = camp();
    run(&mut world, ANN, "!e camp");
    run(&mut world, ANN, "!erase #camp");
    let laptop = pair(&mut world, ANN, &Home::new(0));
    assert_eq!(copied(&world, laptop), [Copied { lacking_files: 0, left_behind: Some(Vec::new()) }]);
}

#[test]
fn a_member_who_has_yesterdays_bytes_says_so_and_one_who_has_them_in_private_does_not() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let _home = Home::of(&mut world, BOB, 1 << 20);
    let report = files.write("report.jpg", 5_000);
    for _ in 0..2 {
        offer(&mut world, ANN, &report);
    }
    assert_eq!(timeline::open(&mut world, ANN, "#camp").only_here, [""; 0]);

    let _home = Home::of(&mut world, CID, 0);
    let private = files.write("diary.jpg", 6_000);
    run(&mut world, CID, &format!("!send ann {}", private.display()));
    run(&mut world, BOB, &format!("!send cid {}", private.display()));
    assert_eq!(timeline::open(&mut world, BOB, "@cid").only_here, ["diary.jpg"]);
}

#[test]
fn the_screens_know_across_a_restart_which_files_no_one_else_has() {
    let (mut world, saved) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, ANN, 0);
    run(&mut world, ANN, &format!("!send bob {}", home.upload(5_000).display()));
    stop(&mut world, ANN);
    let ann = restart(&mut world, ANN, &home);
    let scene = timeline::open(&mut world, ann, "@bob");
    assert_eq!(scene.only_here, ["photo.jpg"]);
    assert!(
        scene.items.iter().any(|item| item.message().is_some_and(|it| it
            .file
            .as_ref()
            .unwrap()
            .is_only_here))
    );
    run(&mut world, BOB, &format!("!accept 1 {}", saved.display()));
    assert_eq!(timeline::open(&mut world, ann, "@bob").only_here, [""; 0]);
}

#[test]
fn an_own_file_that_is_no_longer_offered_stays_until_its_message_is_deleted() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 1 << 20);
    offer(&mut world, ANN, &home.upload(5_000));
    run(&mut world, ANN, "!cancel 1");
    assert_eq!(home.kept(), [5_000]);
    run(&mut world, ANN, "!erase #camp");
    assert_eq!(home.kept(), [0; 0]);
}
