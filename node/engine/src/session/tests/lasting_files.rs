//! A file lasts as long as its message: for a member, a second computer and a visitor.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::time::Duration;

use decury_model::records::files::{CopyNews, FileRecord};
use decury_model::{
    Chat, Command, Copied, DeviceNotice, FileNote, FileReport, FileState, JournalRecord, Notice, SessionEvent,
};
use decury_test_support::{ScratchDir, is_same};

use super::devices::second;
use super::people::{ANN, BOB, CID, camp, come_back, start, stop};
use super::stories::{offer, run};
use super::world::{SessionWorld, TestDisk, group};
use super::{SECOND, timeline};
use crate::session::FileFolders;
use crate::session::context::Effect;

const MINUTE: Duration = Duration::from_secs(60);

/// The folders of a data directory.
pub(super) struct Home {
    pub(super) uploads: ScratchDir,
    pub(super) cache: ScratchDir,
    cache_limit: u64,
}

impl Home {
    pub(super) fn new(cache_limit: u64) -> Home {
        Home { uploads: ScratchDir::new(), cache: ScratchDir::new(), cache_limit }
    }

    pub(super) fn of(world: &mut SessionWorld, node: usize, cache_limit: u64) -> Home {
        let home = Home::new(cache_limit);
        home.give(world, node);
        home
    }

    pub(super) fn give(&self, world: &mut SessionWorld, node: usize) {
        let (uploads, cache) = (self.uploads.to_path_buf(), self.cache.to_path_buf());
        let folders = FileFolders { uploads, cache, cache_limit: Some(self.cache_limit) };
        let now = world.now;
        world.nodes[node].session.set_file_folders(now, folders);
        world.pass(SECOND);
    }

    /// Brings a file as a page does. Its content follows from its size.
    pub(super) fn upload(&self, bytes: usize) -> PathBuf {
        self.uploads.write("incoming-page/1/photo.jpg", bytes)
    }

    /// Returns the sizes of the kept files.
    pub(super) fn kept(&self) -> Vec<u64> {
        let mut sizes = Vec::from_iter(self.uploads.contents_of("kept").values().map(|it| it.len() as u64));
        sizes.sort_unstable();
        sizes
    }
}

/// Returns the files in the rows of a conversation, each with its number and its state.
pub(super) fn rows(world: &mut SessionWorld, node: usize, chat: &str) -> Vec<(u32, FileState)> {
    let scene = timeline::open(world, node, chat);
    let files = scene.items.iter().filter_map(|item| item.message()?.file.as_ref());
    files.map(|file| (file.number.unwrap(), file.transfers[0].state)).collect()
}

/// Opens a file as a page does. Returns its last report within half a minute.
pub(super) fn open(world: &mut SessionWorld, node: usize, number: u32) -> FileReport {
    world.submit(node, Command::OpenFile { number: Some(number) });
    world.pass(30 * SECOND);
    last_report(world, node, number)
}

pub(super) fn last_report(world: &SessionWorld, node: usize, number: u32) -> FileReport {
    let reports = world.nodes[node].events.iter().filter_map(|event| match event {
        SessionEvent::File { file, .. } if file.number == number && file.by.is_none() => Some(file),
        _ => None,
    });
    FileReport::clone(reports.last().unwrap())
}

pub(super) fn unsend(world: &mut SessionWorld, node: usize, place: usize) {
    let id = world.nodes[node].store.messages(Chat::Group(group("camp")))[place].id;
    run(world, node, &format!("!unsend {id}"));
}

/// Adds a new computer for a node's user, and lets it fetch what it can.
pub(super) fn pair(world: &mut SessionWorld, node: usize, home: &Home) -> usize {
    let laptop = start(world, world.nodes[node].session.core.config.name.to_string().as_str(), None);
    stop(world, laptop);
    let secret = world.nodes[node].restored().user;
    world.nodes[laptop].store.pair(&secret);
    let laptop = come_back(world, laptop, None);
    home.give(world, laptop);
    world.pass(MINUTE);
    laptop
}

#[test]
fn a_photo_outlasts_its_deleted_twin_and_goes_with_the_last_one() {
    let mut world = camp();
    let homes = [ANN, BOB].map(|node| Home::of(&mut world, node, 1 << 20));
    for _ in 0..2 {
        offer(&mut world, ANN, &homes[0].upload(5_000));
    }
    assert_eq!(rows(&mut world, BOB, "#camp"), [(1, FileState::Offered), (2, FileState::Offered)]);
    assert_eq!((homes[0].kept(), homes[1].cache.count()), (vec![5_000], 1));
    unsend(&mut world, ANN, 0);
    assert_eq!(homes[0].kept(), [5_000]);

    stop(&mut world, ANN);
    let saved = ScratchDir::new();
    run(&mut world, CID, &format!("!accept 2 {}", saved.display()));
    assert_eq!(saved.sizes(), [5_000].into(), "from Bob's cache");
    assert_eq!(open(&mut world, BOB, 2).state, FileState::Complete);
    let ann = come_back(&mut world, ANN, None);
    homes[0].give(&mut world, ann);
    unsend(&mut world, ann, 1);
    assert!(homes.iter().all(|home| home.kept().is_empty() && home.cache.count() == 0));
}

#[test]
fn a_photo_outlasts_the_erased_conversation_of_its_twin() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 1 << 20);
    run(&mut world, ANN, &format!("!send bob {}", home.upload(5_000).display()));
    offer(&mut world, ANN, &home.upload(5_000));
    run(&mut world, ANN, "!erase @bob");
    assert_eq!(home.kept(), [5_000]);

    stop(&mut world, BOB);
    let saved = ScratchDir::new();
    run(&mut world, CID, &format!("!accept 1 {}", saved.display()));
    assert_eq!(saved.sizes(), [5_000].into());
}

#[test]
fn opening_a_photo_moves_its_one_copy_and_only_accept_copies_it_out() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 1 << 20);
    let photo = files.write("photo.jpg", 5_000);
    offer(&mut world, ANN, &photo);
    stop(&mut world, ANN);
    assert!(is_same(&open(&mut world, BOB, 1).path.unwrap(), &photo));
    assert_eq!((home.kept(), home.cache.count()), (vec![5_000], 0));
    run(&mut world, BOB, &format!("!accept 1 {}", saved.display()));
    assert!(is_same(&saved.join("photo.jpg"), &photo));
    assert_eq!(home.kept(), [5_000]);
}

#[test]
fn unopened_photos_make_room_in_silence_and_opened_ones_stay() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 10_000);
    offer(&mut world, ANN, &files.write("opened.jpg", 4_000));
    open(&mut world, BOB, 1);
    for bytes in [4_001, 4_002] {
        offer(&mut world, ANN, &files.write("photo.jpg", bytes));
    }
    world.nodes[BOB].events.clear();
    offer(&mut world, ANN, &files.write("photo.jpg", 4_003));
    assert_eq!((home.kept(), home.cache.sizes()), (vec![4_000], [4_002, 4_003].into()));
    let is_shown = |event: &&SessionEvent| !matches!(event, SessionEvent::Copies(_));
    assert_eq!(world.nodes[BOB].events.iter().filter(is_shown).count(), 2, "the message and its offer");
    assert_eq!(rows(&mut world, BOB, "#camp")[1], (2, FileState::Offered));
    let room = timeline::open(&mut world, BOB, "#camp").file_room;
    assert_eq!((room.own, room.opened, room.unopened), (0, 4_000, 8_005));
}

#[test]
fn a_new_computer_copies_all_of_its_users_files_beyond_its_cache_and_says_so() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let old = Home::of(&mut world, ANN, 1_000);
    offer(&mut world, ANN, &old.upload(5_000));
    offer(&mut world, ANN, &files.write("from the terminal.jpg", 6_000));
    run(&mut world, ANN, &format!("!send bob {}", old.upload(7_000).display()));
    offer(&mut world, BOB, &files.write("too large for the cache.jpg", 8_000));

    let new = Home::new(1_000);
    let laptop = pair(&mut world, ANN, &new);
    assert_eq!(new.kept(), [5_000, 6_000, 7_000]);
    let all = DeviceNotice::FilesCopied(Copied { lacking_files: 0, left_behind: Some(Vec::new()) });
    let is_told = |event: &&SessionEvent| matches!(event, SessionEvent::Notice { notice: Notice::Device(notice), .. } if *notice == all);
    assert_eq!(world.nodes[laptop].events.iter().filter(is_told).count(), 1);
    assert!(!world.nodes[laptop].restored().awaits_own_files);

    stop(&mut world, ANN);
    world.pass(MINUTE);
    for (number, _) in rows(&mut world, laptop, "#camp") {
        assert_eq!(open(&mut world, laptop, number).state, FileState::Complete);
    }
    let saved = ScratchDir::new();
    for number in 1..=3 {
        run(&mut world, BOB, &format!("!accept {number} {}", saved.display()));
    }
    assert_eq!(saved.sizes(), [5_000, 6_000, 7_000].into());
}

#[test]
fn a_second_computer_gives_a_private_file_to_the_first() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let _desktop = Home::of(&mut world, BOB, 1 << 20);
    run(&mut world, ANN, &format!("!send bob {}", files.write("photo.jpg", 5_000).display()));
    stop(&mut world, ANN);
    let laptop = second(&mut world, BOB);
    let _laptop = Home::of(&mut world, laptop, 0);
    assert_eq!(open(&mut world, laptop, 1).state, FileState::Complete);
}

#[test]
fn a_file_that_an_earlier_release_has_sent_from_a_stick_is_copied_in_once_the_stick_is_back() {
    let (mut world, stick, drawer) = (camp(), ScratchDir::new(), ScratchDir::new());
    let (former, photo) = (Home::of(&mut world, ANN, 0), stick.write("photo.jpg", 5_000));
    offer(&mut world, ANN, &photo);
    let sent = FileReport {
        path: Some(photo.clone()),
        is_in_store: false,
        modified_us: Some(1),
        ..last_report(&world, ANN, 1)
    };
    stop(&mut world, ANN);
    drop(former);
    world.nodes[ANN].store.plant(JournalRecord::File(FileRecord::State(Box::new(sent))));
    stick.move_to("photo.jpg", &drawer.join("photo.jpg"));
    let (ann, home) = (come_back(&mut world, ANN, None), Home::new(0));
    home.give(&mut world, ann);
    stop(&mut world, ann);
    assert_eq!(home.kept(), [0; 0]);

    drawer.move_to("photo.jpg", &photo);
    let ann = come_back(&mut world, ann, None);
    home.give(&mut world, ann);
    assert_eq!(home.kept(), [5_000]);
    assert!(photo.exists() && world.nodes[ann].restored().files[0].is_in_store);
}

#[test]
fn a_page_learns_where_an_old_file_is() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 0);
    offer(&mut world, ANN, &home.upload(5_000));
    stop(&mut world, ANN);
    let ann = come_back(&mut world, ANN, None);
    home.give(&mut world, ann);
    for (number, size) in [(1, Some(5_000)), (2, None)] {
        world.submit(ann, Command::LocateFile(number));
        let is_it = |event: &SessionEvent| matches!(event, SessionEvent::Copies(CopyNews::Place(its, _)) if *its == number);
        let SessionEvent::Copies(CopyNews::Place(_, path)) = world.wait(ann, is_it) else { unreachable!() };
        assert_eq!(path.map(|path| path.metadata().unwrap().len()), size);
    }
}

#[test]
fn an_offer_of_a_known_hash_gets_no_one_a_private_file() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let _homes = [ANN, BOB].map(|node| Home::of(&mut world, node, 1 << 20));
    run(&mut world, ANN, &format!("!send bob {}", files.write("diary.jpg", 5_000).display()));
    let offer = last_report(&world, BOB, 1).offer;
    let (chat, note) = (Chat::Group(group("camp")), FileNote::default());
    world.nodes[CID].session.core.push(Effect::Offer { re: None, chat, offer, note });
    run(&mut world, CID, "look");
    // Their pages open it by themselves.
    for node in [ANN, BOB] {
        assert_eq!(open(&mut world, node, 2).state, FileState::Complete);
    }
    run(&mut world, CID, &format!("!accept 1 {}", saved.display()));
    world.pass(MINUTE);
    assert_eq!(saved.sizes().into_iter().sum::<u64>(), 0);
}

#[test]
fn a_forwarded_photo_outlasts_its_forwarder_at_a_member_who_had_it_in_private() {
    let (mut world, files, saved) = (camp(), ScratchDir::new(), ScratchDir::new());
    let _home = Home::of(&mut world, ANN, 1 << 20);
    let photo = files.write("photo.jpg", 5_000);
    run(&mut world, ANN, &format!("!send bob {}", photo.display()));
    offer(&mut world, BOB, &photo);
    stop(&mut world, BOB);
    run(&mut world, CID, &format!("!accept 1 {}", saved.display()));
    assert!(is_same(&saved.join("photo.jpg"), &photo));
}

#[test]
fn copies_that_a_crash_has_hidden_or_the_user_has_deleted_are_noticed_at_the_start() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 1 << 20);
    offer(&mut world, ANN, &files.write("photo.jpg", 5_000));
    let opened = open(&mut world, BOB, 1).path.unwrap();
    stop(&mut world, BOB);
    home.cache.move_to(opened.to_str().unwrap(), &opened.with_file_name("ab".repeat(32)));
    let bob = come_back(&mut world, BOB, None);
    home.give(&mut world, bob);
    world.pass(10 * SECOND);
    assert_eq!(rows(&mut world, bob, "#camp"), [(1, FileState::Offered)]);
    assert_eq!((home.kept(), home.cache.sizes()), (vec![5_000], [5_000].into()), "the unknown one stays");
}

#[test]
#[ignore = "slow: .ci/run"]
fn large_files_get_half_of_the_cache_alone_or_together() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 34_000_000);
    for bytes in [8_000_001, 8_000_002, 8_000_003, 17_000_001] {
        offer(&mut world, ANN, &files.write(&format!("{bytes}.mp4"), bytes));
    }
    assert_eq!(home.cache.sizes(), [8_000_002, 8_000_003].into());
    offer(&mut world, ANN, &files.write("film.mp4", 17_000_000));
    assert_eq!(home.cache.sizes(), [17_000_000].into());
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_slow_link_gives_a_large_file_up_for_ten_minutes_unless_the_user_waits_for_it() {
    let (mut world, files) = (camp(), ScratchDir::new());
    let home = Home::of(&mut world, BOB, 40_000_000);
    world.delay = Duration::from_millis(600);
    world.pass(MINUTE);
    offer(&mut world, ANN, &files.write("film.mp4", 9_000_000));
    offer(&mut world, ANN, &files.write("photo.jpg", 3_000));
    world.pass(MINUTE);
    assert_eq!(home.cache.sizes(), [3_000].into());

    world.delay = Duration::from_millis(1);
    world.pass(5 * MINUTE);
    assert_eq!(home.cache.sizes(), [3_000].into());
    world.pass(5 * MINUTE);
    assert_eq!(home.cache.sizes(), BTreeSet::from([3_000, 9_000_000]));

    world.delay = Duration::from_millis(600);
    world.pass(MINUTE);
    world.type_line(ANN, &format!("!send camp {}", files.write("second.mp4", 9_000_001).display()));
    while home.cache.count() < 3 {
        world.pass(SECOND / 10);
    }
    world.submit(BOB, Command::OpenFile { number: Some(3) });
    while home.kept().is_empty() {
        assert_eq!(home.cache.count(), 3, "the same download goes on");
        world.pass(SECOND);
    }
    assert_eq!(home.kept(), [9_000_001]);
}

#[test]
fn a_deleted_photo_frees_a_disk_that_is_too_full_to_save_its_deletion() {
    let mut world = camp();
    let home = Home::of(&mut world, ANN, 1 << 20);
    offer(&mut world, ANN, &home.upload(5_000));
    world.nodes[ANN].disk = TestDisk::Full;
    run(&mut world, ANN, "hello");
    assert_eq!(home.kept(), [5_000]);
    unsend(&mut world, ANN, 0);
    assert_eq!(home.kept(), [0; 0]);
}
