//! Files that users offer each other.

use std::path::Path;
use std::time::Duration;

use decury_model::{Chat, Command, FileReport, FileState, SessionEvent};
use decury_test_support::{ScratchDir, is_same};

use super::world::SessionWorld;
use crate::user_files::UserFileDisk;

fn report(event: &SessionEvent) -> Option<&FileReport> {
    match event {
        SessionEvent::File { file, .. } => Some(file),
        _ => None,
    }
}

fn wait_for(world: &mut SessionWorld, node: usize, state: FileState) -> FileReport {
    let event = world.wait(node, |event| report(event).is_some_and(|file| file.state == state));
    report(&event).unwrap().clone()
}

fn offer(world: &mut SessionWorld, node: usize, to: &str, path: &Path) {
    let (group, user) = (to.parse().unwrap(), to.parse().unwrap());
    let chats = vec![Chat::Group(group), Chat::User(user)];
    world.submit(
        node,
        Command::SendFile { chats, path: path.to_owned(), note: Default::default(), is_original: false },
    );
}

fn accept(world: &mut SessionWorld, node: usize, directory: &Path) {
    world.submit(node, Command::AcceptFile { number: None, path: Some(directory.to_owned()) });
}

#[test]
fn a_file_goes_to_a_group_and_on_from_member_to_member() {
    let (ann, bob, cid) = (ScratchDir::new(), ScratchDir::new(), ScratchDir::new());
    let path = ann.write("photo.jpg", 3_000_000);
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    (0..3).for_each(|node| world.join(node, "!j lobby"));
    offer(&mut world, 0, "lobby", &path);
    let offered = wait_for(&mut world, 1, FileState::Offered);
    assert_eq!((offered.from.as_str(), offered.offer.title().as_str()), ("ann", "photo.jpg (3.0 MB)"));
    accept(&mut world, 1, &bob);
    let complete = wait_for(&mut world, 1, FileState::Complete);
    assert!(is_same(&complete.path.unwrap(), &path));
    assert_eq!(wait_for(&mut world, 0, FileState::Complete).by, "bob".parse().ok());
    world.kill(0);
    wait_for(&mut world, 2, FileState::Offered);
    accept(&mut world, 2, &cid);
    let complete = wait_for(&mut world, 2, FileState::Complete);
    assert!(is_same(&complete.path.unwrap(), &path), "from bob");
}

#[test]
fn a_private_file_continues_after_an_interruption_and_replaces_no_other() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let path = ann.write("notes.txt", 2_000_000);
    bob.write("notes.txt", 5);
    let mut world = SessionWorld::with(&["ann", "bob"]);
    world.submit(0, Command::Private { to: "bob".parse().unwrap(), text: "hello".into() });
    offer(&mut world, 0, "bob", &path);
    wait_for(&mut world, 1, FileState::Offered);
    accept(&mut world, 1, &bob);
    while bob.part_size() < 500_000 {
        world.pass(Duration::from_millis(1));
    }
    world.blocked.insert((0, 1));
    world.pass(Duration::from_secs(20));
    assert!(bob.part_size() < 2_000_000);
    world.blocked.clear();
    let complete = wait_for(&mut world, 1, FileState::Complete);
    assert_eq!(complete.path, Some(bob.join("notes (2).txt")));
    assert!(is_same(&complete.path.unwrap(), &path));
    assert_eq!(bob.size("notes.txt"), 5);
}

#[test]
fn a_restarted_node_continues_its_files_and_still_offers_its_own() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let path = ann.write("film.mkv", 2_000_000);
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    offer(&mut world, 0, "lobby", &path);
    wait_for(&mut world, 1, FileState::Offered);
    accept(&mut world, 1, &bob);
    while bob.part_size() < 500_000 {
        world.pass(Duration::from_millis(1));
    }
    (0..2).for_each(|node| world.kill(node));
    let [_, bob_again] = [0, 1].map(|node| world.restart_in_place(node));
    let complete = wait_for(&mut world, bob_again, FileState::Complete);
    assert!(is_same(&complete.path.unwrap(), &path));
}

#[test]
fn a_missing_or_withdrawn_file_does_not_arrive() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    offer(&mut world, 0, "lobby", &ann.join("missing"));
    let error = world.wait(0, |event| matches!(event, SessionEvent::Error { .. }));
    assert!(
        matches!(&error, SessionEvent::Error { text, .. } if text.to_string().contains("no such file")),
        "{error:?}"
    );

    offer(&mut world, 0, "lobby", &ann.write("a", 10_000));
    let own = wait_for(&mut world, 0, FileState::Offered);
    wait_for(&mut world, 1, FileState::Offered);
    world.submit(0, Command::CancelFile { number: own.number });
    accept(&mut world, 1, &bob);
    let failed = wait_for(&mut world, 1, FileState::Failed);
    assert!(failed.why.unwrap().contains("ann does not offer it at present"));
    assert_eq!(bob.count(), 0);
}

#[test]
fn wrong_content_is_deleted() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    let path = ann.write("a", 10_000);
    offer(&mut world, 0, "lobby", &path);
    let kept = wait_for(&mut world, 0, FileState::Offered).path.unwrap();
    wait_for(&mut world, 1, FileState::Offered);
    ann.edit(kept.to_str().unwrap(), true);
    accept(&mut world, 1, &bob);
    let failed = wait_for(&mut world, 1, FileState::Failed);
    assert!(failed.why.unwrap().contains("not what was offered"));
    assert_eq!(bob.count(), 0);
    let is_complete =
        |event: &SessionEvent| report(event).is_some_and(|file| file.state == FileState::Complete);
    assert!(!world.nodes[0].events.iter().any(is_complete), "ann may delete the file once bob has it");
}

#[test]
fn edits_of_a_received_file_stay_private() {
    let (ann, bob, cid) = (ScratchDir::new(), ScratchDir::new(), ScratchDir::new());
    let path = ann.write("form.odt", 10_000);
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    (0..3).for_each(|node| world.join(node, "!j lobby"));
    offer(&mut world, 0, "lobby", &path);
    wait_for(&mut world, 1, FileState::Offered);
    accept(&mut world, 1, &bob);
    wait_for(&mut world, 1, FileState::Complete);
    bob.edit("form.odt", false);
    world.kill(0);
    wait_for(&mut world, 2, FileState::Offered);
    accept(&mut world, 2, &cid);
    world.pass(Duration::from_secs(60));
    assert_eq!(cid.sizes(), [0].into());
}

#[test]
fn only_people_who_got_the_offer_get_the_file() {
    let (ann, bob, cid) = (ScratchDir::new(), ScratchDir::new(), ScratchDir::new());
    let path = ann.write("plan.pdf", 10_000);
    let mut world = SessionWorld::with(&["ann", "bob", "cid"]);
    (0..3).for_each(|node| world.join(node, "!j lobby"));
    offer(&mut world, 0, "lobby", &path);
    let public = wait_for(&mut world, 0, FileState::Offered);
    (1..3).for_each(|node| _ = wait_for(&mut world, node, FileState::Offered));
    world.submit(0, Command::CancelFile { number: public.number });
    offer(&mut world, 0, "bob", &path);
    world.pass(Duration::from_secs(1));
    accept(&mut world, 2, &cid);
    wait_for(&mut world, 2, FileState::Failed);
    assert_eq!((cid.part_size(), cid.size("plan.pdf")), (0, 0));
    accept(&mut world, 1, &bob);
    wait_for(&mut world, 1, FileState::Complete);
}

#[test]
fn a_conversation_gets_its_files_in_order_whichever_is_read_first() {
    let ann = ScratchDir::new();
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    world.nodes[0].does_file_tasks = false;
    offer(&mut world, 0, "lobby", &ann.join("missing"));
    for (to, name) in [("lobby", "first"), ("lobby", "second"), ("bob", "private"), ("lobby", "third")] {
        offer(&mut world, 0, to, &ann.write(name, 100));
    }
    let tasks: Vec<_> = std::iter::from_fn(|| world.nodes[0].session.poll_file_task()).collect();
    world.nodes[0].does_file_tasks = true;
    for task in tasks.into_iter().rev() {
        let reply = UserFileDisk::default().handle(task, |_| None).unwrap();
        world.nodes[0].session.handle_file_reply(world.now, reply);
        world.pass(Duration::from_secs(1));
    }
    let offers = world.nodes[1].events.iter().filter_map(report);
    let names: Vec<&str> = offers.map(|file| file.offer.name.as_str()).collect();
    assert_eq!(names, ["private", "first", "second", "third"]);
}

#[test]
fn the_end_of_a_script_waits_for_a_slow_disk_to_copy_its_file() {
    let ann = ScratchDir::new();
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    world.nodes[0].does_file_tasks = false;
    offer(&mut world, 0, "lobby", &ann.write("film", 100));
    world.nodes[0].session.finish(world.now);
    world.pass(Duration::from_secs(60));
    world.nodes[0].does_file_tasks = true;
    assert_eq!(wait_for(&mut world, 1, FileState::Offered).offer.name, "film");
    world.wait(0, |event| matches!(event, SessionEvent::Bye { .. }));
    assert_eq!(world.nodes[0].session.dropped_messages(), 0);
}

#[test]
fn a_small_file_does_not_wait_for_a_large_one() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    for (name, bytes) in [("large", 5_000_000), ("small", 50_000)] {
        offer(&mut world, 0, "lobby", &ann.write(name, bytes));
        let is_it = |event: &SessionEvent| report(event).is_some_and(|file| file.offer.name == name);
        world.wait(1, is_it);
        accept(&mut world, 1, &bob);
        if name == "large" {
            while bob.part_size() < 500_000 {
                world.pass(Duration::from_millis(1));
            }
        }
    }
    let first = wait_for(&mut world, 1, FileState::Complete);
    assert_eq!(first.offer.name, "small");
    let is_large = |event: &SessionEvent| {
        report(event).is_some_and(|file| file.offer.name == "large" && file.state == FileState::Complete)
    };
    world.wait(1, is_large);
}

#[test]
fn a_file_is_withdrawn_if_its_offer_is_refused() {
    let ann = ScratchDir::new();
    let path = ann.write("notes.txt", 10);
    let mut world = SessionWorld::with(&["ann", "bob"]);
    for to in ["nobody", "bob", "ann"] {
        offer(&mut world, 0, to, &path);
    }
    wait_for(&mut world, 1, FileState::Offered);
    assert!(!wait_for(&mut world, 0, FileState::Failed).is_there());
    world.submit(0, Command::Files);
    let listed = world.wait(0, |event| matches!(event, SessionEvent::Files { .. }));
    let SessionEvent::Files { files, .. } = listed else { unreachable!() };
    let states: Vec<_> = files.iter().map(|file| file.state).collect();
    assert_eq!(states, [FileState::Failed, FileState::Offered, FileState::Failed]);
}

#[test]
fn offers_of_equal_content_each_have_their_own_state() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    let [first, _] = ["first.txt", "second.txt"].map(|name| {
        offer(&mut world, 0, "lobby", &ann.write(name, 10_000));
        let event = world.wait(1, |event| report(event).is_some_and(|file| file.offer.name == name));
        report(&event).unwrap().number
    });
    world.submit(1, Command::AcceptFile { number: Some(first), path: Some(bob.to_owned()) });
    assert_eq!(wait_for(&mut world, 1, FileState::Complete).path, Some(bob.join("first.txt")));
    let fetched = wait_for(&mut world, 0, FileState::Complete);
    assert_eq!((fetched.offer.name.as_str(), bob.count()), ("first.txt", 1));
}

#[test]
fn a_transfer_that_fails_halfway_leaves_nothing_behind() {
    for is_withdrawn in [false, true] {
        let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
        let mut world = SessionWorld::with(&["ann", "bob"]);
        (0..2).for_each(|node| world.join(node, "!j lobby"));
        offer(&mut world, 0, "bob", &ann.write("film.mkv", 2_000_000));
        let own = wait_for(&mut world, 0, FileState::Offered);
        wait_for(&mut world, 1, FileState::Offered);
        accept(&mut world, 1, &bob);
        while bob.part_size() < 100_000 {
            world.pass(Duration::from_millis(1));
        }
        match is_withdrawn {
            true => _ = world.submit(0, Command::CancelFile { number: own.number }),
            false => bob.remove(&format!("film.mkv.{}.part", &own.offer.hash.to_string()[..16])),
        }
        let why = wait_for(&mut world, 1, FileState::Failed).why.unwrap();
        assert!(why.contains(if is_withdrawn { "does not offer it" } else { "was deleted" }), "{why}");
        world.pass(Duration::from_millis(1));
        assert_eq!(bob.count(), 0);
    }
}

#[test]
fn the_first_of_more_than_a_thousand_files_still_arrives() {
    let (ann, bob) = (ScratchDir::new(), ScratchDir::new());
    let mut world = SessionWorld::with(&["ann", "bob"]);
    (0..2).for_each(|node| world.join(node, "!j lobby"));
    for number in 1..=1_010 {
        world.nodes.iter_mut().for_each(|node| node.events.clear());
        offer(&mut world, 0, "lobby", &ann.write(&format!("{number}.jpg"), number as usize));
        assert_eq!(wait_for(&mut world, 1, FileState::Offered).number, number);
    }
    world.pass(Duration::from_secs(1));
    (0..2).for_each(|node| world.kill(node));
    let [_, bob_again] = [0, 1].map(|node| world.restart_in_place(node));
    world.pass(Duration::from_secs(10));

    let SessionEvent::Files { files, .. } = world.answer(bob_again, "!files") else { panic!("no list") };
    assert!(files.iter().map(|file| file.number).eq(11..=1_010));
    world.submit(bob_again, Command::AcceptFile { number: Some(1), path: Some(bob.to_owned()) });
    let complete = wait_for(&mut world, bob_again, FileState::Complete);
    assert!(is_same(&complete.path.unwrap(), &ann.join("1.jpg")));
}
