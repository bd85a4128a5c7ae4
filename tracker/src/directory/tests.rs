use decury::base::limits::CONTACTS_MAX;
use decury::base::list::List;
use decury::base::member::NamedNode;
use decury::identity::{NodeKeys, UserSecret};

use super::*;
use crate::limits::{ALL_GROUPS_MAX, NAMES_MAX, RESERVED_FOR, USERS_MAX};
use crate::store::StoreChange;

/// A directory under test.
#[derive(Default)]
struct DirectoryWorld {
    directory: Directory,
    /// Whether users keep their keys. Otherwise they are guests.
    keeps_keys: bool,
    at_us: u64,
}

fn user(name: &str) -> UserName {
    name.parse().unwrap()
}

fn group(name: &str) -> GroupName {
    name.parse().unwrap()
}

fn peers(names: &[(&str, u64)]) -> List<NamedNode, MEMBERS_MAX> {
    names.iter().map(|(name, node)| NamedNode { incarnation: Incarnation(*node), name: user(name) }).collect()
}

impl DirectoryWorld {
    fn apply(&mut self, session: u64, action: DirectoryChange) -> DirectoryOutcome {
        self.directory.apply(DirectoryCommand { session: SessionId(session), at_us: self.at_us, action })
    }

    /// Signs in a node on a connection. Each node belongs to another user.
    fn sign_in(&mut self, session: u64, name: &str, node: u64, groups: &[&str]) -> DirectoryOutcome {
        self.sign_in_of(node as u8, session, name, node, groups)
    }

    fn sign_in_of(
        &mut self,
        owner: u8,
        session: u64,
        name: &str,
        node: u64,
        groups: &[&str],
    ) -> DirectoryOutcome {
        let groups = groups.iter().map(|name| group(name)).collect();
        let addresses = [([127, 0, 0, 1], 7000 + u16::try_from(node).unwrap()).into()].into_iter().collect();
        let key = UserSecret::from_bytes(&[owner; 32]);
        let certificate = NodeKeys::new(&key, user(name), [0; 32]).certificate();
        let incarnation = Incarnation(node);
        let sign_in = SignIn { certificate, incarnation, is_guest: !self.keeps_keys, addresses, groups };
        let registration = self.directory.plan_registration(SessionId(session), self.at_us, &sign_in);
        self.store(registration);
        self.apply(session, DirectoryChange::SignIn(Box::new(sign_in)))
    }

    /// Stores a change. Returns whether there was one.
    fn store(&mut self, change: Option<StoreChange>) -> bool {
        let has_change = change.is_some();
        self.directory.handle_stored(change.into_iter().flat_map(|change| change.writes));
        has_change
    }

    /// Signs in users whose connections and nodes have the numbers 1, 2, ...
    fn with(names: &[&str]) -> DirectoryWorld {
        let mut world = DirectoryWorld::default();
        for (session, name) in (1..).zip(names) {
            assert_eq!(
                world.sign_in(session, name, session, &[]),
                DirectoryOutcome::of(Ok(TrackerAnswer::Done))
            );
        }
        world
    }

    fn join_as(&mut self, session: u64, name: &str, order: Option<Order>) -> DirectoryOutcome {
        self.apply(session, DirectoryChange::Join { group: group(name), order })
    }

    fn join(&mut self, session: u64, name: &str) -> Result<Joined, TrackerRefusal> {
        match self.join_as(session, name, None).result {
            Ok(TrackerAnswer::Joined(joined)) => Ok(joined),
            Ok(other) => panic!("{other:?}"),
            Err(refusal) => Err(refusal),
        }
    }

    fn report(&mut self, session: u64, name: &str, id: u64, members: &[(&str, u64)]) -> DirectoryOutcome {
        let report = GroupReport {
            group: group(name),
            id: GroupId(id),
            order: Order::Causal,
            members: peers(members),
        };
        self.apply(session, DirectoryChange::Report(report))
    }

    fn members(&self, name: &str) -> Result<String, TrackerRefusal> {
        match self.directory.members_of(group(name))? {
            TrackerAnswer::Members { members, .. } => {
                Ok(members.iter().map(UserName::as_str).collect::<Vec<_>>().join(" "))
            }
            other => panic!("{other:?}"),
        }
    }

    fn users(&self) -> String {
        match self.directory.users(None) {
            TrackerAnswer::Users { users, .. } => {
                users.iter().map(|user| user.name.as_str()).collect::<Vec<_>>().join(" ")
            }
            other => panic!("{other:?}"),
        }
    }

    fn groups(&self) -> Vec<(String, u8)> {
        match self.directory.groups(None) {
            TrackerAnswer::Groups { groups, .. } => {
                groups.iter().map(|group| (group.name.to_string(), group.members)).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

/// Returns the incarnation of a user's node.
fn found(world: &DirectoryWorld, name: &str) -> Result<u64, TrackerRefusal> {
    let (_, contact) = world.directory.find(user(name))?;
    assert_eq!((contact.name, contact.addresses.len()), (user(name), 1));
    Ok(contact.incarnation.0)
}

fn contacts(joined: &Joined) -> Vec<&str> {
    joined.contacts.iter().map(|contact| contact.name.as_str()).collect()
}

#[test]
fn a_name_is_taken_while_its_node_is_connected() {
    let mut world = DirectoryWorld::with(&["ann"]);
    assert_eq!(world.sign_in(2, "ann", 2, &[]).result, Err(TrackerRefusal::NameTaken));
    assert_eq!(world.apply(2, DirectoryChange::SignOut).result, Err(TrackerRefusal::NotSignedIn));
    assert_eq!(world.sign_in(1, "bob", 1, &[]).result, Err(TrackerRefusal::AlreadySignedIn));
    assert_eq!(world.users(), "ann");
}

#[test]
fn a_restarted_node_takes_its_name_over_once_the_old_connection_is_closed() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    world.join(1, "lobby").unwrap();
    world.join(2, "lobby").unwrap();
    world.apply(1, DirectoryChange::Disconnect);
    assert_eq!(world.members("lobby").unwrap(), "ann bob", "within the lease ann is listed");
    let outcome = world.sign_in(3, "ann", 33, &[]);
    assert_eq!((outcome.result, outcome.replaced), (Ok(TrackerAnswer::Done), Some(SessionId(1))));
    assert_eq!(world.members("lobby").unwrap(), "bob", "the new node is in no group yet");
    assert_eq!(
        world.apply(1, DirectoryChange::Expire).result,
        Err(TrackerRefusal::NotSignedIn),
        "the old lease is void"
    );
    assert_eq!(world.users(), "ann bob");
}

#[test]
fn the_same_node_supersedes_its_half_open_connection_and_keeps_its_places() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    for name in ["left", "lobby"] {
        world.join(1, name).unwrap();
        world.join(2, name).unwrap();
    }
    let outcome = world.sign_in(3, "ann", 1, &["lobby"]);
    assert_eq!((outcome.result, outcome.replaced), (Ok(TrackerAnswer::Done), Some(SessionId(1))));
    assert_eq!(world.members("lobby").unwrap(), "ann bob");
    assert_eq!(world.members("left").unwrap(), "bob", "what the node does not name is void");
    assert_eq!(world.apply(1, DirectoryChange::Disconnect).result, Err(TrackerRefusal::NotSignedIn));
}

#[test]
fn a_lost_connection_is_hinted_at_once_and_forgotten_with_the_lease() {
    let mut world = DirectoryWorld::with(&["ann", "bob", "cid"]);
    world.join(1, "lobby").unwrap();
    world.join(2, "lobby").unwrap();
    let gone = TrackerNotice::MemberGone { group: group("lobby"), incarnation: Incarnation(1) };
    assert_eq!(world.apply(1, DirectoryChange::Disconnect).notices, [(SessionId(2), gone)]);
    assert_eq!(world.users(), "ann bob cid");
    assert_eq!(contacts(&world.join(3, "lobby").unwrap()), ["bob", "ann"], "the lost one comes last");
    assert_eq!(world.apply(1, DirectoryChange::Expire).notices, []);
    assert_eq!((world.users().as_str(), world.members("lobby").unwrap().as_str()), ("bob cid", "bob cid"));
}

#[test]
fn signing_out_leaves_all_groups_and_the_last_place_ends_a_group() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    world.join(1, "lobby").unwrap();
    world.join(2, "lobby").unwrap();
    world.join(1, "alone").unwrap();
    assert_eq!(world.apply(1, DirectoryChange::SignOut).notices.len(), 1);
    assert_eq!(world.groups(), [("lobby".to_owned(), 1)]);
    assert_eq!(world.apply(1, DirectoryChange::SignOut).result, Err(TrackerRefusal::NotSignedIn));
}

#[test]
fn the_first_to_join_creates_the_group_and_its_order_stays() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    let created = world.join_as(1, "lobby", Some(Order::Fifo)).result;
    let Ok(TrackerAnswer::Joined(created)) = created else { panic!("{created:?}") };
    assert!(created.created && !created.order_differs && created.contacts.is_empty());
    let joined = world.join_as(2, "lobby", Some(Order::Total));
    let Ok(TrackerAnswer::Joined(second)) = &joined.result else { panic!("{joined:?}") };
    assert_eq!((second.id, second.order), (created.id, Order::Fifo));
    assert!(!second.created && second.order_differs);
    assert_eq!(contacts(second), ["ann"]);
    let [(SessionId(1), TrackerNotice::Contact { contact, .. })] = &joined.notices[..] else {
        panic!("{joined:?}")
    };
    assert_eq!(contact.name, user("bob"));
    assert!(!world.join(2, "lobby").unwrap().order_differs, "asked again without an order");
    assert_eq!(world.groups(), [("lobby".to_owned(), 2)]);
}

#[test]
fn members_come_before_joiners_among_the_contacts() {
    let mut world = DirectoryWorld::with(&["ann", "bob", "cid"]);
    let id = world.join(1, "lobby").unwrap().id;
    world.join(2, "lobby").unwrap();
    world.report(2, "lobby", id.0, &[("bob", 2)]);
    assert_eq!(contacts(&world.join(3, "lobby").unwrap()), ["bob", "ann"]);
}

#[test]
fn a_user_is_unknown_then_found_then_away() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    assert_eq!(found(&world, "bob"), Ok(2));
    assert_eq!(found(&world, "nobody"), Err(TrackerRefusal::NoSuchUser));
    world.apply(2, DirectoryChange::Disconnect);
    assert_eq!(found(&world, "bob"), Err(TrackerRefusal::Away), "the connection is lost");
    world.apply(2, DirectoryChange::Expire);
    assert_eq!(found(&world, "bob"), Err(TrackerRefusal::Away), "the lease has run out");
    world.sign_in(3, "bob", 33, &[]);
    assert_eq!(found(&world, "bob"), Ok(33));
    world.apply(3, DirectoryChange::SignOut);
    assert_eq!(found(&world, "bob"), Err(TrackerRefusal::Away), "signed out");
}

#[test]
#[ignore = "long: scripts/release-check"]
fn the_latest_guests_are_remembered_and_connected_users_are_always_found() {
    let mut world = DirectoryWorld::default();
    for n in 0..NAMES_MAX as u64 {
        world.sign_in(n, &format!("user{n}"), n % 1_000, &[]);
        world.apply(n, DirectoryChange::SignOut);
    }
    let late = NAMES_MAX as u64;
    world.sign_in(late + 1, "user0", 0, &[]);
    world.apply(late + 1, DirectoryChange::SignOut);
    world.sign_in(late, "late", 7, &[]);
    assert_eq!(found(&world, "late"), Ok(7));
    world.apply(late, DirectoryChange::Disconnect);
    assert_eq!(found(&world, "late"), Err(TrackerRefusal::Away), "its lease runs");
    world.apply(late, DirectoryChange::Expire);
    assert_eq!(found(&world, "late"), Err(TrackerRefusal::Away));
    assert_eq!(found(&world, "user1"), Err(TrackerRefusal::NoSuchUser));
    assert_eq!(found(&world, "user0"), Err(TrackerRefusal::Away));
}

#[test]
fn an_unknown_group_is_an_answer() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    assert_eq!(world.members("nowhere"), Err(TrackerRefusal::NoSuchGroup));
    assert_eq!(
        world.apply(1, DirectoryChange::Leave { group: group("nowhere") }).result,
        Err(TrackerRefusal::NoSuchGroup)
    );
    world.join(1, "lobby").unwrap();
    assert_eq!(
        world.apply(2, DirectoryChange::Leave { group: group("lobby") }).result,
        Err(TrackerRefusal::NotAMember)
    );
}

#[test]
fn the_eleventh_is_refused_until_a_place_is_free() {
    let names: Vec<String> = (1..=11).map(|n| format!("user{n}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut world = DirectoryWorld::with(&names);
    let ids: Vec<GroupId> = (1..=10).map(|session| world.join(session, "lobby").unwrap().id).collect();
    assert_eq!(world.join(11, "lobby"), Err(TrackerRefusal::GroupFull));
    assert!(world.join(3, "lobby").is_ok(), "who is in may ask again");
    let view: Vec<(&str, u64)> = names[..10].iter().copied().zip(1..).collect();
    world.report(1, "lobby", ids[0].0, &view);
    assert_eq!(
        world.apply(5, DirectoryChange::Leave { group: group("lobby") }).result,
        Ok(TrackerAnswer::Done)
    );
    assert!(
        world.join(11, "lobby").is_ok(),
        "who has left is not counted, whatever the others reported last"
    );
}

#[test]
fn a_tracker_that_restarted_learns_its_groups_from_reports() {
    let mut world = DirectoryWorld::with(&["ann", "bob", "cid"]);
    let view = [("ann", 1), ("bob", 2), ("dan", 4)];
    assert_eq!(world.report(1, "lobby", 77, &view).result, Ok(TrackerAnswer::Done));
    assert_eq!(world.members("lobby").unwrap(), "ann dan", "bob is here and has not said that he is in it");
    let outcome = world.report(2, "lobby", 77, &view);
    assert!(matches!(&outcome.notices[..], [(SessionId(1), TrackerNotice::Contact { .. })]), "{outcome:?}");
    let joined = world.join(3, "lobby").unwrap();
    assert_eq!((joined.id, joined.created), (GroupId(77), false));
    assert_eq!(contacts(&joined), ["ann", "bob"], "nothing is known of where dan is");
    assert_eq!(world.members("lobby").unwrap(), "ann bob cid dan");
}

#[test]
fn a_reporting_node_learns_of_members_that_its_view_lacks() {
    let mut world = DirectoryWorld::with(&["ann", "bob", "cid"]);
    let joined = world.join(1, "lobby").unwrap();
    world.join(2, "lobby").unwrap();
    world.join(3, "lobby").unwrap();
    world.apply(3, DirectoryChange::Disconnect);
    let GroupId(id) = joined.id;
    let outcome = world.report(1, "lobby", id, &[("ann", 1)]);
    let [(SessionId(1), TrackerNotice::Contact { contact, .. })] = &outcome.notices[..] else {
        panic!("{outcome:?}")
    };
    assert_eq!(contact.name, user("bob"), "cid has lost its connection: nobody is told to look for it");
    assert_eq!(world.report(1, "lobby", id, &[("ann", 1), ("bob", 2)]).notices, []);
}

#[test]
fn the_group_with_the_smaller_identity_keeps_the_name_and_the_other_is_informed() {
    let replaced = TrackerNotice::GroupReplaced { group: group("lobby"), id: GroupId(5) };
    for first in [5, 9] {
        let mut world = DirectoryWorld::with(&["ann", "bob", "cid"]);
        let second = 14 - first;
        assert_eq!(world.report(1, "lobby", first, &[("ann", 1)]).notices, []);
        let loser = if first == 5 { 2 } else { 1 };
        let outcome = world.report(2, "lobby", second, &[("bob", 2)]);
        assert_eq!(outcome.notices, [(SessionId(loser), replaced.clone())]);
        assert_eq!(world.join(3, "lobby").unwrap().id, GroupId(5));
    }
}

#[test]
fn members_that_the_survivors_no_longer_report_make_room() {
    let names: Vec<String> = (1..=11).map(|n| format!("user{n}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut world = DirectoryWorld::with(&names);
    let ids: Vec<GroupId> = (1..=10).map(|session| world.join(session, "lobby").unwrap().id).collect();
    let view: Vec<(&str, u64)> = names[..10].iter().copied().zip(1..).collect();
    for session in 1..=10 {
        world.report(session, "lobby", ids[0].0, &view);
    }
    world.apply(4, DirectoryChange::Disconnect);
    assert_eq!(
        world.join(11, "lobby"),
        Err(TrackerRefusal::GroupFull),
        "it may only have lost its connection"
    );
    let survivors: Vec<(&str, u64)> = view.iter().copied().filter(|&(name, _)| name != "user4").collect();
    for session in (1..=10).filter(|&session| session != 4) {
        world.report(session, "lobby", ids[0].0, &survivors);
    }
    assert!(world.join(11, "lobby").is_ok());
}

#[test]
fn a_client_that_invents_members_does_not_close_a_group() {
    let mut world = DirectoryWorld::with(&["ann", "bob", "cid", "eve"]);
    let id = world.join(1, "lobby").unwrap().id.0;
    world.join(2, "lobby").unwrap();
    for session in [1, 2] {
        world.report(session, "lobby", id, &[("ann", 1), ("bob", 2)]);
    }
    let invented: Vec<String> = (1..=MEMBERS_MAX).map(|n| format!("user{n}")).collect();
    let invented: Vec<(&str, u64)> = invented.iter().map(String::as_str).zip(11..).collect();
    world.report(4, "lobby", id, &invented);
    assert!(world.join(3, "lobby").is_ok());
}

#[test]
fn more_than_ten_that_are_in_a_group_anyway_are_remembered_up_to_a_limit() {
    let names: Vec<String> = (1..=CONTACTS_MAX + 1).map(|n| format!("user{n}")).collect();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    let mut world = DirectoryWorld::with(&names);
    for session in 1..=CONTACTS_MAX as u64 {
        assert_eq!(world.report(session, "lobby", 7, &[]).result, Ok(TrackerAnswer::Done));
    }
    let one_more = CONTACTS_MAX as u64 + 1;
    assert_eq!(world.report(one_more, "lobby", 7, &[]).result, Err(TrackerRefusal::GroupFull));
}

#[test]
fn the_number_of_groups_of_one_user_is_limited() {
    let mut world = DirectoryWorld::with(&["ann"]);
    for n in 0..GROUPS_MAX {
        world.join(1, &format!("group{n}")).unwrap();
    }
    assert_eq!(world.join(1, "one-more"), Err(TrackerRefusal::TooManyGroups));
    assert_eq!(world.report(1, "one-more", 1, &[]).result, Err(TrackerRefusal::TooManyGroups));
    assert_eq!(world.groups().len(), GROUPS_MAX);
}

#[test]
fn long_listings_come_in_parts() {
    let mut world = DirectoryWorld::default();
    for n in 0..LISTING_MAX as u64 + 5 {
        world.sign_in(n, &format!("user{n:04}"), n, &[]);
        world.join(n, &format!("group{n:04}")).unwrap();
    }
    let TrackerAnswer::Groups { groups, more: true } = world.directory.groups(None) else { panic!() };
    let TrackerAnswer::Groups { groups: rest, more } =
        world.directory.groups(Some(groups[LISTING_MAX - 1].name))
    else {
        panic!()
    };
    assert_eq!((groups.len(), rest.len(), more), (LISTING_MAX, 5, false));
    let TrackerAnswer::Users { users, more: true } = world.directory.users(None) else { panic!() };
    let TrackerAnswer::Users { users: rest, more } = world.directory.users(Some(users[LISTING_MAX - 1].name))
    else {
        panic!()
    };
    assert_eq!((users.len(), rest.len(), more), (LISTING_MAX, 5, false));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_full_directory_refuses_the_next_user_and_the_next_group() {
    let mut world = DirectoryWorld::default();
    for n in 0..USERS_MAX as u64 {
        assert!(world.sign_in(n, &format!("user{n}"), n, &[]).result.is_ok());
    }
    let late = USERS_MAX as u64;
    assert_eq!(world.sign_in(late, "late", late, &[]).result, Err(TrackerRefusal::TrackerFull));
    for n in 0..ALL_GROUPS_MAX as u64 {
        world.join(n, &format!("group{n}")).unwrap();
    }
    assert_eq!(world.join(1, "one-more"), Err(TrackerRefusal::TooManyGroups));
}

#[test]
fn the_same_commands_lead_to_the_same_directory() {
    let run = || {
        let mut world = DirectoryWorld::with(&["ann", "bob"]);
        let outcomes = [world.join_as(1, "lobby", None), world.join_as(2, "lobby", None)];
        world.apply(1, DirectoryChange::Disconnect);
        (outcomes, world.directory)
    };
    assert_eq!(run(), run());
}

#[test]
fn a_restarted_node_signs_in_while_its_former_connection_looks_open() {
    let mut world = DirectoryWorld::with(&[]);
    world.sign_in_of(7, 1, "ann", 1, &[]);
    world.sign_in(2, "bob", 2, &[]);
    world.join(1, "lobby").unwrap();
    world.join(2, "lobby").unwrap();
    let again = world.sign_in_of(7, 3, "ann", 3, &[]);
    assert_eq!((again.result, again.replaced), (Ok(TrackerAnswer::Done), Some(SessionId(1))));
    let gone = TrackerNotice::MemberGone { group: group("lobby"), incarnation: Incarnation(1) };
    assert_eq!(again.notices, [(SessionId(2), gone)]);
    // If the former node still runs, it does not get the name back while this one has it.
    let former = world.sign_in_of(7, 4, "ann", 1, &[]);
    assert_eq!(former.result, Err(TrackerRefusal::SignedInElsewhere));
    assert_eq!(world.sign_in_of(8, 5, "ann", 5, &[]).result, Err(TrackerRefusal::NameTaken));
}

#[test]
fn a_name_belongs_to_the_first_key_that_signs_in_with_it_unless_that_is_a_guest() {
    for keeps_keys in [true, false] {
        let mut world = DirectoryWorld { keeps_keys, ..DirectoryWorld::default() };
        world.sign_in_of(7, 1, "ann", 1, &[]);
        world.apply(1, DirectoryChange::SignOut);
        let other = world.sign_in_of(8, 2, "ann", 2, &[]).result;
        assert_eq!(other.is_err(), keeps_keys);
        world.apply(2, DirectoryChange::SignOut);
        assert!(world.sign_in_of(7, 3, "ann", 3, &[]).result.is_ok());
    }
}

#[test]
fn an_account_survives_a_restart_and_shows_when_its_owner_was_last_seen() {
    let mut world = DirectoryWorld { keeps_keys: true, at_us: 5, ..DirectoryWorld::default() };
    world.sign_in_of(7, 1, "ann", 1, &[]);
    world.apply(1, DirectoryChange::SignOut);
    assert!(
        !{
            let change = world.directory.plan_last_seen(user("ann"), 6);
            world.store(change)
        },
        "seen just now"
    );
    let sighting = world.directory.plan_last_seen(user("ann"), 5_000_000);
    let entries = sighting.clone().unwrap().writes;
    assert!(world.store(sighting));
    let ann = UserEntry { name: user("ann"), seen_us: Some(5_000_000) };
    let users = TrackerAnswer::Users { users: std::iter::once(ann).collect(), more: false };
    assert_eq!(world.directory.users(None), users);
    let mut restarted = DirectoryWorld { keeps_keys: true, ..DirectoryWorld::default() };
    restarted.directory.handle_stored(entries);
    assert_eq!(restarted.directory.users(None), users);
    assert_eq!(found(&restarted, "ann"), Err(TrackerRefusal::Away));
    assert_eq!(restarted.sign_in_of(8, 1, "ann", 1, &[]).result, Err(TrackerRefusal::NameTaken));
    assert!(restarted.sign_in_of(7, 1, "ann", 1, &[]).result.is_ok());
}

#[test]
fn a_deleted_name_is_reserved_for_its_owner_for_a_while_and_a_removed_one_is_free() {
    let (deleted_us, reserved_us) = (5, RESERVED_FOR.as_micros() as u64);
    for (is_removed, other_at, is_free) in
        [(false, reserved_us - 1, false), (false, reserved_us, true), (true, 0, true)]
    {
        let mut world = DirectoryWorld { keeps_keys: true, ..DirectoryWorld::default() };
        world.sign_in_of(7, 1, "ann", 1, &[]);
        let change = match is_removed {
            true => world.directory.plan_removal(user("ann")),
            false => world.directory.plan_deletion(SessionId(1), deleted_us),
        };
        assert!(world.store(change));
        world.apply(1, DirectoryChange::Delete);
        assert_eq!((world.users().as_str(), world.directory.plan_deletion(SessionId(1), 0)), ("", None));
        world.at_us = deleted_us + other_at;
        assert_eq!(world.sign_in_of(8, 2, "ann", 2, &[]).result.is_ok(), is_free);
        assert_eq!(world.sign_in_of(7, 3, "ann", 3, &[]).result.is_ok(), !is_free, "the former owner");
    }
}

#[test]
fn a_refused_sign_in_creates_no_account() {
    let mut world = DirectoryWorld::with(&["ann"]);
    world.keeps_keys = true;
    assert_eq!(world.sign_in_of(8, 2, "ann", 2, &[]).result, Err(TrackerRefusal::NameTaken));
    world.sign_in_of(8, 1, "bob", 1, &[]);
    assert!(!world.directory.has_account(user("ann")) && !world.directory.has_account(user("bob")));
}

#[test]
fn a_node_that_connects_again_from_another_address_is_introduced_again() {
    let mut world = DirectoryWorld::with(&["ann", "bob"]);
    (1..=2).for_each(|session| _ = world.join(session, "lobby"));
    assert_eq!(world.sign_in(3, "ann", 1, &["lobby"]).notices.len(), 0);
    world.directory.users.get_mut(&user("ann")).unwrap().addresses.clear();
    assert_eq!(world.sign_in(4, "ann", 1, &["lobby"]).notices.len(), 1);
}
