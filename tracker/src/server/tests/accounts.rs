//! Tests of what the server stores, and of its answers while it waits for the store.

use decury::base::id::{MemberId, MessageId};

use super::*;
use crate::limits::{RESERVED_FOR, SWEEP_EVERY};
use crate::protocol::mail::LetterPart;
use crate::store::memory::SimulatedDisk;

/// A sign-in of a user who keeps the key with this number.
pub(super) fn keeping(name: &str, node: u64) -> TrackerRequest {
    let TrackerRequest::SignIn(mut sign_in) = sign_in_of(name, node) else { panic!() };
    sign_in.is_guest = false;
    TrackerRequest::SignIn(sign_in)
}

pub(super) fn has_account(answer: Result<TrackerAnswer, TrackerRefusal>) -> bool {
    match answer {
        Ok(TrackerAnswer::Welcome(welcome)) => welcome.has_account,
        other => panic!("{other:?}"),
    }
}

impl ServerWorld {
    fn sign_in_to_stay(
        &mut self,
        stream: u64,
        name: &str,
        node: u64,
    ) -> Result<TrackerAnswer, TrackerRefusal> {
        self.open(stream);
        self.ask(stream, keeping(name, node))
    }

    /// Kills the tracker and starts it again with what it has stored.
    pub(super) fn restart(&mut self) {
        let (store, entries) = (self.server.store.after_crash(), self.server.store.entries());
        self.server = Server::with_store(config(), StreamProtection::Plain, store, entries);
        (self.got, self.closed) = (BTreeMap::new(), BTreeSet::new());
    }

    /// Returns when each user was last seen, in seconds. `None` means now.
    fn seen(&mut self, stream: u64) -> Vec<(String, Option<u64>)> {
        let Ok(TrackerAnswer::Users { users, more: false }) =
            self.ask(stream, TrackerRequest::Users { after: None })
        else {
            panic!()
        };
        users.iter().map(|user| (user.name.to_string(), user.seen_us.map(|at| at / 1_000_000))).collect()
    }
}

#[test]
fn a_name_still_belongs_to_its_user_after_a_restart_of_both() {
    let mut world = ServerWorld::new();
    assert!(has_account(world.sign_in_to_stay(1, "ann", 1)));
    assert!(!has_account(world.sign_in(3, "guest", 2)));
    world.pass(Duration::from_secs(7));
    world.server.handle_closed(world.now, StreamId(1));
    world.drain();
    world.restart();
    assert_eq!(world.sign_in_to_stay(1, "ann", 3), Err(TrackerRefusal::NameTaken));
    assert_eq!(world.sign_in(3, "ann", 3), Err(TrackerRefusal::NameTaken), "not for a guest either");
    assert!(has_account(world.sign_in_to_stay(5, "guest", 4)));
    assert_eq!(world.seen(5), [("ann".to_owned(), Some(7)), ("guest".to_owned(), None)]);
    let find = TrackerRequest::Find { user: "ann".parse().unwrap() };
    assert_eq!(world.ask(5, find), Ok(TrackerAnswer::Away { key: certificate("ann", 1).user }));
    assert!(has_account(world.sign_in_to_stay(7, "ann", 1)));
}

#[test]
fn a_request_waits_for_the_disk_and_keeps_its_place_while_others_are_served() {
    let mut world = ServerWorld::new();
    world.sign_in(1, "ann", 1).unwrap();
    world.server.store.set_disk(SimulatedDisk::Stalled);
    world.open(3);
    let mut bytes = asked(1, keeping("bob", 2));
    bytes.extend(asked(2, TrackerRequest::Join { group: group("lobby"), order: None }));
    let (first, second) = bytes.split_at(bytes.len() - 3);
    assert_eq!(world.bytes(3, first), []);
    assert_eq!(world.bytes(3, second), [], "not before it is durable");
    assert_eq!(world.ask(1, TrackerRequest::Heartbeat), Ok(TrackerAnswer::Done));
    world.server.store.set_disk(SimulatedDisk::Working);
    let answers = world.told(3);
    let number = |frame: &TrackerFrame| match frame {
        TrackerFrame::Answer { request, result: Ok(_) } => *request,
        other => panic!("{other:?}"),
    };
    assert_eq!(answers.iter().map(number).collect::<Vec<_>>(), [1, 2]);
}

#[test]
fn a_client_that_floods_the_tracker_while_it_waits_is_closed() {
    let mut world = ServerWorld::new();
    world.server.store.set_disk(SimulatedDisk::Stalled);
    world.open(1);
    world.bytes(1, &asked(1, keeping("ann", 1)));
    for _ in 0..=crate::limits::UNHANDLED_MAX / 1_000 {
        world.bytes(1, &[0; 1_000]);
    }
    assert!(world.closed.contains(&StreamId(1)));
    world.server.store.set_disk(SimulatedDisk::Working);
    assert_eq!(world.told(1), []);
}

#[test]
fn one_of_two_users_who_want_a_name_at_once_gets_it() {
    let mut world = ServerWorld::new();
    world.open(1);
    world.open(3);
    let now = world.now;
    world.server.handle_bytes(now, StreamId(1), &asked(7, keeping("ann", 1)));
    world.server.handle_bytes(now, StreamId(3), &asked(7, keeping("ann", 2)));
    assert!(matches!(world.told(1)[..], [TrackerFrame::Answer { result: Ok(_), .. }]));
    let refused = TrackerFrame::Answer { request: 7, result: Err(TrackerRefusal::NameTaken) };
    assert_eq!(world.told(3), [refused]);
}

#[test]
fn on_a_full_disk_changes_are_refused_and_all_else_continues() {
    let mut world = ServerWorld::new();
    world.sign_in_to_stay(1, "ann", 1).unwrap();
    world.server.store.set_disk(SimulatedDisk::Full);
    assert!(!has_account(world.sign_in_to_stay(3, "bob", 2)), "a guest for now");
    world.join(3, "lobby");
    assert_eq!(world.ask(1, TrackerRequest::DeleteAccount), Err(TrackerRefusal::NotSaved));
    assert_eq!(world.seen(1).len(), 2);
    world.server.store.set_disk(SimulatedDisk::Working);
    assert!(has_account(world.ask(3, keeping("bob", 2))), "with the next change of address");
}

#[test]
fn a_deleted_account_is_gone_and_its_node_signed_out() {
    let mut world = ServerWorld::new();
    world.sign_in_to_stay(1, "ann", 1).unwrap();
    world.ask(1, TrackerRequest::CountedRun(Figures::default(), Default::default())).unwrap();
    let answer = TrackerFrame::Answer { request: 7, result: Ok(TrackerAnswer::Done) };
    let closing = TrackerFrame::Closing(Closing::SignedOut);
    assert_eq!(world.bytes(1, &asked(7, TrackerRequest::DeleteAccount)), [answer, closing]);
    world.sign_in(3, "bob", 3).unwrap();
    let runs = TrackerAnswer::Runs { runs: List::new(), more: false };
    assert_eq!(world.ask(3, TrackerRequest::Runs { after: None }), Ok(runs));
    world.restart();
    assert_eq!(world.sign_in(1, "ann", 2), Err(TrackerRefusal::NameTaken), "reserved for its owner");
    world.sign_in(3, "bob", 3).unwrap();
    assert_eq!(world.seen(3), [("bob".to_owned(), None)]);
    assert_eq!(world.ask(3, TrackerRequest::DeleteAccount), Err(TrackerRefusal::NoAccount), "a guest");
}

#[test]
fn only_the_operator_removes_the_accounts_of_others() {
    let mut world = ServerWorld::new();
    world.sign_in_to_stay(1, "ann", 1).unwrap();
    world.open(3);
    let forget = TrackerRequest::Forget { user: "ann".parse().unwrap() };
    assert_eq!(world.ask(3, forget), Err(TrackerRefusal::NotOperator));
}

#[test]
fn a_deleted_account_leaves_nothing_in_the_store_after_its_reservation() {
    let mut world = ServerWorld::new();
    world.sign_in_to_stay(1, "ann", 1).unwrap();
    world.sign_in(3, "bob", 2).unwrap();
    // The letter is on its way to the store when ann's request arrives.
    let id = MessageId { sender: MemberId { incarnation: Incarnation(2), join: 0 }, count: 1 };
    let part = LetterPart { id, part: 0, parts: 1, sealed: List::new() };
    let post = TrackerRequest::Post { to: "ann".parse().unwrap(), part };
    world.server.handle_bytes(world.now, StreamId(3), &asked(7, post));
    world.bytes(1, &asked(7, TrackerRequest::DeleteAccount));
    let mut entries_after = |time, stream| {
        world.pass(time);
        world.sign_in(stream, "cid", 3).unwrap();
        world.server.store.entries().len()
    };
    assert_eq!(entries_after(Duration::ZERO, 5), 2);
    assert_eq!(entries_after(SWEEP_EVERY, 7), 1, "the reservation");
    assert_eq!(entries_after(RESERVED_FOR, 9), 0);
}

#[test]
fn a_deletion_removes_the_reported_runs_although_the_connection_ends_first() {
    let mut world = ServerWorld::new();
    world.sign_in_to_stay(1, "ann", 1).unwrap();
    world.ask(1, TrackerRequest::CountedRun(Figures::default(), Default::default())).unwrap();
    world.server.handle_bytes(world.now, StreamId(1), &asked(7, TrackerRequest::DeleteAccount));
    world.server.handle_closed(world.now, StreamId(1));
    world.open(3);
    let answer = world.ask(3, TrackerRequest::Runs { after: None });
    assert!(matches!(&answer, Ok(TrackerAnswer::Runs { runs, .. }) if runs.is_empty()), "{answer:?}");
}
