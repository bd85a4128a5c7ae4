//! Tests of the limits that an operator can set.

use super::accounts::{has_account, keeping};
use super::mail::post;
use super::*;
use crate::limits::{
    DORMANT_AFTER, MAIL_ITEM_COST, NAMES_MAX, QUEUED_MAX, QUOTA_PERIOD, REQUESTS_BURST, STREAM_FRAME_MAX,
};

const SCHOOL: [u8; 4] = [192, 0, 2, 1];
const HOME: [u8; 4] = [192, 0, 2, 2];

impl ServerWorld {
    fn with_limits(limits: TrackerLimits) -> ServerWorld {
        let server = Server::new(ServerConfig { limits, ..config() }, StreamProtection::Plain);
        ServerWorld { server, ..ServerWorld::new() }
    }

    /// Signs in a user from an address. Returns whether the user has an account.
    fn comes_from(&mut self, ip: [u8; 4], name: &str, stream: u64) -> bool {
        self.server.handle_opened(self.now, StreamId(stream), SocketAddr::from((ip, 40_000)));
        self.bytes(stream, &[stream::VERSION]);
        has_account(self.ask(stream, keeping(name, stream)))
    }
}

#[test]
fn users_beyond_the_quota_of_their_network_are_guests_until_the_next_day() {
    let mut world = ServerWorld::with_limits(TrackerLimits { network_accounts: 1, ..config().limits });
    assert!(world.comes_from(SCHOOL, "ann", 1));
    assert!(!world.comes_from(SCHOOL, "bob", 2));
    assert!(has_account(world.ask(1, keeping("ann", 1))), "existing accounts do not count");
    assert!(world.comes_from(HOME, "cid", 3));
    assert!(world.comes_from([127, 0, 0, 1], "dan", 4) && world.comes_from([127, 0, 0, 1], "eve", 5));
    world.now += QUOTA_PERIOD;
    assert!(has_account(world.ask(2, keeping("bob", 2))));
}

#[test]
fn letters_beyond_the_quota_of_their_network_are_refused() {
    let network_mail_bytes = 10 + MAIL_ITEM_COST;
    let mut world = ServerWorld::with_limits(TrackerLimits { network_mail_bytes, ..config().limits });
    for (ip, name, stream) in [(SCHOOL, "ann", 1), (HOME, "bob", 2), (SCHOOL, "cid", 3), (HOME, "dan", 4)] {
        world.comes_from(ip, name, stream);
    }
    let refusals = [1, 3, 1, 4].map(|stream| world.ask(stream, post(1, 0, 1, 10)).err());
    assert_eq!(refusals, [None, Some(TrackerRefusal::MailboxFull), None, None]);
}

#[test]
fn a_network_with_its_share_of_groups_only_joins_existing_ones() {
    let mut world = ServerWorld::with_limits(TrackerLimits { network_groups: 2, ..config().limits });
    for (ip, name, stream) in [(SCHOOL, "ann", 1), (SCHOOL, "bob", 2), (HOME, "cid", 3)] {
        world.comes_from(ip, name, stream);
        world.join(stream, name);
    }
    world.join(2, "cid");
    world.ask(1, TrackerRequest::Leave { group: group("ann") }).unwrap();
    world.join(2, "instead");
    let (group, order) = (group("further"), Order::Causal);
    let report = GroupReport { group, id: GroupId::of(group, order), order, members: List::new() };
    for request in [TrackerRequest::Join { group, order: None }, TrackerRequest::Report(report)] {
        assert_eq!(world.ask(1, request), Err(TrackerRefusal::TooManyGroups));
    }
}

#[test]
fn a_connection_has_the_rates_that_the_operator_has_set() {
    let limits = TrackerLimits { requests_per_second: 3, relayed_per_second: 2_000, ..config().limits };
    let mut world = ServerWorld::with_limits(limits);
    world.open(1);
    let connection = world.server.connections.get_mut(&StreamId(1)).unwrap();
    let mut use_up = |now| {
        let requests = (0..10_000).filter(|_| connection.allowance.take(now, 1)).count();
        (requests, (0..10_000).filter(|_| connection.relayed.take(now, 936)).count())
    };
    use_up(world.now);
    assert_eq!(use_up(world.now + Duration::from_secs(1)), (3, 2));
}

#[test]
fn letters_beyond_the_quota_of_their_key_do_not_count_for_the_network() {
    let letter = 10 + MAIL_ITEM_COST;
    let limits = TrackerLimits { user_mail_bytes: letter, network_mail_bytes: 2 * letter, ..config().limits };
    let mut world = ServerWorld::with_limits(limits);
    for (name, stream) in [("ann", 1), ("bob", 2), ("cid", 3)] {
        world.comes_from(SCHOOL, name, stream);
    }
    let refusals =
        [(1, 1), (1, 2), (3, 3)].map(|(stream, count)| world.ask(stream, post(count, 0, 1, 10)).err());
    assert_eq!(refusals, [None, Some(TrackerRefusal::MailboxFull), None]);
    world.now += QUOTA_PERIOD;
    assert_eq!(world.ask(1, post(2, 0, 1, 10)), Ok(TrackerAnswer::Done));
}

#[test]
fn names_beyond_the_accounts_of_their_key_are_guests() {
    let limits = TrackerLimits { user_accounts: 1, network_accounts: 2, ..config().limits };
    let mut world = ServerWorld::with_limits(limits);
    assert!(world.comes_from(SCHOOL, "ann", 1));
    world.open(2);
    assert!(!has_account(world.ask(2, keeping("anna", 1))));
    assert!(world.comes_from(SCHOOL, "bob", 3));
}

#[test]
fn a_key_with_all_its_names_gets_another_one_after_a_sign_out() {
    let mut world = ServerWorld::with_limits(TrackerLimits { user_names: 1, ..config().limits });
    world.sign_in(1, "ann", 1).unwrap();
    world.open(2);
    assert_eq!(world.ask(2, keeping("anna", 1)), Err(TrackerRefusal::TrackerFull));
    assert!(!world.server.directory.has_account("anna".parse().unwrap()));
    world.sign_in(3, "ann", 1).expect("the same name counts once");
    world.bytes(3, &asked(7, TrackerRequest::SignOut));
    assert!(has_account(world.ask(2, keeping("anna", 1))));
}

#[test]
fn a_burst_of_requests_with_long_answers_is_cut_off() {
    let mut world = ServerWorld::new();
    for user in 1..=100 {
        world.sign_in(2 * user + 1, &format!("a-long-name-{user}"), user).unwrap();
    }
    let burst = asked(7, TrackerRequest::Users { after: None }).repeat(REQUESTS_BURST as usize / 2);
    world.server.handle_bytes(world.now, StreamId(3), &burst);
    let size = |action: &StreamAction| match action {
        StreamAction::Write { bytes, .. } => bytes.len(),
        _ => 0,
    };
    let queued: usize = world.server.actions.iter().map(size).sum();
    assert!(queued <= QUEUED_MAX + 2 * STREAM_FRAME_MAX, "{queued}");
    assert_eq!(world.told(3).last(), Some(&TrackerFrame::Closing(Closing::TooFast)));
}

#[test]
fn abandoned_mailboxes_leave_room_for_active_users_and_the_operator_is_warned() {
    let mail_bytes = 8 * MAIL_ITEM_COST;
    let mut world = ServerWorld::with_limits(TrackerLimits { mail_bytes, ..config().limits });
    world.comes_from(HOME, "bob", 2);
    world.bytes(2, &asked(7, TrackerRequest::SignOut));
    world.now += DORMANT_AFTER;
    world.comes_from(HOME, "ann", 1);
    world.comes_from(HOME, "cid", 3);
    world.bytes(3, &asked(7, TrackerRequest::SignOut));
    let mut watch = CapacityWatch::default();
    let mut warnings =
        |world: &ServerWorld| watch.check(world.now, world.server.directory(), mail_bytes).concat();
    for count in 0..7 {
        assert_eq!(warnings(&world), "");
        assert_eq!(world.ask(1, post(count, 0, 1, 0)), Ok(TrackerAnswer::Done));
    }
    assert!(warnings(&world).contains("--mail-budget"));
    assert_eq!(warnings(&world), "", "one warning lasts for a while");
    assert_eq!(world.ask(1, post(7, 0, 1, 0)), Err(TrackerRefusal::MailboxFull));
    let TrackerRequest::Post { part, .. } = post(8, 0, 1, 0) else { panic!() };
    assert_eq!(
        world.ask(1, TrackerRequest::Post { to: "cid".parse().unwrap(), part }),
        Ok(TrackerAnswer::Done)
    );
    assert_eq!(world.server.directory().waiting_mail("bob".parse().unwrap()), Some(7));
}

#[test]
fn with_all_accounts_taken_new_users_are_guests_until_the_warned_operator_makes_room() {
    let mut world = ServerWorld::new();
    world.comes_from(HOME, "ann", 1);
    let (_, account) = world.server.store.entries().remove(0);
    world
        .server
        .directory
        .handle_stored((1..NAMES_MAX).map(|n| (format!("account/user{n}"), account.clone())));
    assert!(!world.comes_from(HOME, "bob", 2));
    world.join(2, "lobby");
    assert!(has_account(world.ask(1, keeping("ann", 1))));
    let warnings = CapacityWatch::default().check(world.now, world.server.directory(), usize::MAX);
    assert!(warnings.concat().contains("tracker forget NAME"));
    let removal = world.server.directory.plan_removal("user1".parse().unwrap()).unwrap();
    world.server.directory.handle_stored(removal.writes);
    assert!(has_account(world.ask(2, keeping("bob", 2))));
}
