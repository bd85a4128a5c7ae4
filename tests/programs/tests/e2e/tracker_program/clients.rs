//! Tests well-behaved and misbehaving clients.

use std::io::Write as _;
use std::net::{Shutdown, TcpStream};
use std::time::{Duration, Instant};

use decury::base::rng::Rng;
use decury_tracker::protocol::messages::{
    Closing, TrackerAnswer, TrackerFrame, TrackerNotice, TrackerRefusal, TrackerRequest,
};

use crate::tracker_program::support::{Client, PATIENCE, TrackerProgram, incarnation, sign_in};

#[test]
fn two_nodes_find_each_other_in_a_group() {
    let tracker = TrackerProgram::start(&[]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let mut bob = Client::signed_in(tracker.address, "bob", 2);
    let created = ann.join("lobby");
    assert!(created.created && created.contacts.is_empty());
    let joined = bob.join("lobby");
    assert_eq!((joined.id, joined.contacts[0].incarnation), (created.id, incarnation(1)));
    let Some(TrackerFrame::Notice(TrackerNotice::Contact { contact, .. })) = ann.told() else { panic!() };
    assert_eq!(contact.incarnation, incarnation(2));
    drop(bob);
    let gone = TrackerNotice::MemberGone { group: "lobby".parse().unwrap(), incarnation: incarnation(2) };
    assert_eq!(ann.told(), Some(TrackerFrame::Notice(gone)));
}

#[test]
fn an_unknown_group_is_an_answer_and_the_tracker_goes_on() {
    let tracker = TrackerProgram::start(&[]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let group = "nowhere".parse().unwrap();
    assert_eq!(ann.ask(TrackerRequest::Members { group }), Err(TrackerRefusal::NoSuchGroup));
    assert_eq!(ann.ask(TrackerRequest::Leave { group }), Err(TrackerRefusal::NoSuchGroup));
    assert_eq!(ann.users(), ["ann"]);
}

#[test]
fn a_user_is_found_or_away_or_unknown() {
    let tracker = TrackerProgram::start(&[]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let find = TrackerRequest::Find { user: "bob".parse().unwrap() };
    assert_eq!(ann.ask(find.clone()), Err(TrackerRefusal::NoSuchUser));
    let mut bob = Client::signed_in(tracker.address, "bob", 2);
    let Ok(TrackerAnswer::Found(found)) = ann.ask(find.clone()) else { panic!() };
    assert_eq!(found.contact.incarnation, incarnation(2));
    assert_eq!(bob.ask(TrackerRequest::SignOut), Ok(TrackerAnswer::Done));
    assert_eq!(ann.ask(find), Err(TrackerRefusal::Away));
}

#[test]
fn the_eleventh_is_refused() {
    let tracker = TrackerProgram::start(&[]);
    let mut clients: Vec<Client> =
        (0..11).map(|n| Client::signed_in(tracker.address, &format!("user{n}"), n)).collect();
    clients[..10].iter_mut().for_each(|client| drop(client.join("lobby")));
    let join = TrackerRequest::Join { group: "lobby".parse().unwrap(), order: None };
    assert_eq!(clients[10].ask(join), Err(TrackerRefusal::GroupFull));
}

#[test]
fn a_node_that_was_killed_can_sign_in_again_at_once() {
    let tracker = TrackerProgram::start(&[]);
    let ann = Client::signed_in(tracker.address, "ann", 1);
    assert_eq!(Client::connect(tracker.address, 2).ask(sign_in("ann", 2)), Err(TrackerRefusal::NameTaken));
    ann.socket().shutdown(Shutdown::Both).unwrap();
    // The end of one connection and the sign-in on another may reach the tracker in either order.
    let mut again = Client::connect(tracker.address, 2);
    let deadline = Instant::now() + PATIENCE;
    while let Err(refusal) = again.ask(sign_in("ann", 2)) {
        assert!(refusal == TrackerRefusal::NameTaken && Instant::now() < deadline);
    }
    assert_eq!(again.users(), ["ann"]);
}

#[test]
fn random_bytes_on_the_socket_are_reported_and_do_no_harm() {
    let tracker = TrackerProgram::start(&[]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let mut rng = Rng::from_seed(11);
    for _ in 0..100 {
        let mut socket = TcpStream::connect(tracker.address).unwrap();
        let bytes: Vec<u8> = (0..rng.below(5_000)).map(|_| rng.bits() as u8).collect();
        // The tracker may close the connection during the write, which is fine.
        let _ = socket.write_all(&bytes);
    }
    let mut garbler = Client::connect(tracker.address, 3);
    garbler.socket().write_all(b"\x05\x00hello").unwrap();
    assert_eq!(garbler.told(), Some(TrackerFrame::Closing(Closing::Malformed)));
    assert_eq!(garbler.told(), None, "then the connection is closed");
    assert_eq!(ann.users(), ["ann"]);
}

#[test]
fn clients_that_do_not_read_or_send_half_a_frame_block_no_others() {
    let tracker = TrackerProgram::start(&[]);
    let mut ann = Client::signed_in(tracker.address, "ann", 1);
    let mut deaf: Vec<Client> =
        (0..5).map(|n| Client::signed_in(tracker.address, &format!("deaf{n}"), 100 + n)).collect();
    for client in &mut deaf {
        let flood: Vec<u8> =
            (0..20_000).flat_map(|_| client.sealed(TrackerRequest::Users { after: None })).collect();
        client.socket().set_write_timeout(Some(Duration::from_millis(200))).unwrap();
        let _ = client.socket().write_all(&flood);
    }
    let halting = Client::connect(tracker.address, 3);
    halting.socket().write_all(&[255]).unwrap();
    for _ in 0..20 {
        assert!(ann.users().contains(&"ann".to_owned()));
    }
}

#[test]
fn an_idle_tracker_costs_nothing() {
    let tracker = TrackerProgram::start(&[]);
    let _ann = Client::signed_in(tracker.address, "ann", 1);
    let half = Client::connect(tracker.address, 3);
    half.socket().write_all(&[9]).unwrap();
    half.socket().shutdown(Shutdown::Write).unwrap();
    // A loop that spins never sleeps, and one that polls wakes all the time. A timeout must not be what ends either.
    let is_at_rest = || {
        let before = sleeps(tracker.id());
        std::thread::sleep(Duration::from_millis(200));
        before.is_some() && sleeps(tracker.id()) == before
    };
    assert!((0..20).any(|_| is_at_rest()), "it does not come to rest");
}

/// Returns how often the threads of a process have gone to sleep, if all are asleep now.
fn sleeps(process: u32) -> Option<u64> {
    let mut count = 0;
    for thread in std::fs::read_dir(format!("/proc/{process}/task")).unwrap() {
        let status = std::fs::read_to_string(thread.unwrap().path().join("status")).ok()?;
        let field = |name| status.lines().find_map(|line| line.strip_prefix(name)).unwrap().trim();
        if !field("State:").starts_with('S') {
            return None;
        }
        count += field("voluntary_ctxt_switches:").parse::<u64>().unwrap();
    }
    Some(count)
}
