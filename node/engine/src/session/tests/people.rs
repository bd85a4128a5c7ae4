//! Tests of removals, visitors and blocks in a secret group without a tracker, also once its tables are full.

use decury::identity::GroupKey;
use decury_model::groups::charter::{CHARTER_MAX, KEY_HOLDERS_MAX};
use decury_model::{Management, PeopleCommand, PeopleNotice};
use decury_model::{in_group, in_private};

use super::invitation::{accept, first_view, invite, strangers};
use super::secret::create;
use super::world::{EPOCH, SessionWorld, group};
use super::*;

pub(super) const ANN: usize = 0;
pub(super) const BOB: usize = 1;
pub(super) const CID: usize = 2;

/// Makes a new session a visitor's, if it has a `host`.
pub(super) fn set_host(world: &mut SessionWorld, node: usize, host: Option<usize>) {
    let key = host.map(|host| world.nodes[host].session.core.me);
    let core = &mut world.nodes[node].session.core;
    core.config.host = key;
    core.show_card();
}

pub(super) fn start(world: &mut SessionWorld, name: &str, host: Option<usize>) -> usize {
    let node = world.add(name, true);
    set_host(world, node, host);
    node
}

pub(super) fn enter(world: &mut SessionWorld, name: &str, inviter: usize, host: Option<usize>) -> usize {
    let invitation = invite(world, inviter);
    let node = start(world, name, host);
    assert!(first_view(&accept(world, node, &invitation)).1 > 1);
    world.pass(SECOND);
    node
}

pub(super) fn stop(world: &mut SessionWorld, node: usize) {
    quit(world, node);
    world.kill(node);
}

pub(super) fn come_back(world: &mut SessionWorld, former: usize, host: Option<usize>) -> usize {
    let awake = (0..world.nodes.len()).filter(|node| !world.nodes[*node].asleep);
    world.peers = awake.chain(world.programs.keys().copied()).map(world::address).collect();
    let node = world.restart(former);
    set_host(world, node, host);
    world.pass(10 * SECOND);
    node
}

/// Returns a world in which Ann has founded a group, and Bob and Cid are in it.
pub(super) fn camp() -> SessionWorld {
    let mut world = strangers(&[]);
    world.is_sealed = true;
    world.has_accounts = true;
    start(&mut world, "ann", None);
    create(&mut world, ANN, "camp");
    for name in ["bob", "cid"] {
        enter(&mut world, name, ANN, None);
    }
    world
}

pub(super) fn ask(world: &mut SessionWorld, node: usize, command: PeopleCommand) -> SessionEvent {
    let line = world.submit(node, Command::People(command));
    world.pass(5 * SECOND);
    world.wait(node, |event| answered(event) == Some(line))
}

pub(super) fn manage(world: &mut SessionWorld, node: usize, what: Management) -> SessionEvent {
    ask(world, node, PeopleCommand::Manage(None, what))
}

pub(super) fn remove(world: &mut SessionWorld, node: usize, user: &str) {
    let answer = manage(world, node, Management::Remove(user.parse().unwrap()));
    assert!(is_notice(&answer, "removed"), "{answer:?}");
}

pub(super) fn key(world: &SessionWorld, node: usize) -> GroupKey {
    world.nodes[node].restored().groups[0].key.unwrap()
}

/// Returns the users of a node's notices of this kind.
pub(super) fn noticed(world: &SessionWorld, node: usize, kind: &str) -> Vec<String> {
    let user = |event: &SessionEvent| match event {
        SessionEvent::Notice { notice, .. } if notice.kind() == kind => Some(notice.user()?.to_string()),
        _ => None,
    };
    world.nodes[node].events.iter().filter_map(user).collect()
}

/// Checks that a returning user gets neither the group's key, nor any note or private message, nor what is written now.
fn assert_shut_out(world: &mut SessionWorld, writer: usize, former: usize, host: Option<usize>) {
    let sent_in_private = |world: &SessionWorld| {
        [writer, CID].map(|member| world.nodes[member].session.endpoint().private_counters().sent)
    };
    let before = sent_in_private(world);
    let node = come_back(world, former, host);
    assert!(world.nodes[node].session.endpoint().has_peers());
    world.type_line(writer, "afterwards");
    world.pass(20 * SECOND);
    assert!(key(world, node) != key(world, writer));
    assert_eq!(world.nodes[node].texts(), [""; 0]);
    assert!(!world.nodes[node].events.iter().any(|event| matches!(event, in_private!())));
    assert_eq!(sent_in_private(world), before);
}

#[test]
fn members_see_whose_visitor_someone_is() {
    let mut world = camp();
    enter(&mut world, "pia", BOB, Some(BOB));
    let SessionEvent::Members { members, .. } = world.answer(ANN, "!lm") else { panic!() };
    let hosts: Vec<_> = members.iter().filter_map(|it| Some(format!("{} {}", it.name, it.host?))).collect();
    assert_eq!(hosts, ["pia bob"]);
    assert_eq!(noticed(&world, ANN, "visitor"), ["pia"]);
    let refusal = manage(&mut world, ANN, Management::Admin("pia".parse().unwrap()));
    assert_eq!(code(&refusal), Some(ErrorCode::NotAllowed));
}

#[test]
fn a_visitor_follows_the_removals_of_others_and_goes_with_its_host() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, Some(BOB));
    enter(&mut world, "eve", ANN, None);
    remove(&mut world, ANN, "eve");
    assert!(key(&world, pia) == key(&world, ANN));
    stop(&mut world, 4);
    stop(&mut world, pia);
    stop(&mut world, BOB);
    remove(&mut world, ANN, "bob");
    for node in [ANN, CID] {
        assert_eq!(noticed(&world, node, "removed"), ["eve", "bob", "pia"]);
    }
    assert_shut_out(&mut world, ANN, pia, Some(BOB));
}

#[test]
fn a_visitor_whom_the_remover_never_met_gets_no_key_if_it_names_its_host_before_or_after() {
    // Bob uses her key in an ordinary node afterwards; or he has admitted her with release 0.2.0.
    for (before, after) in [(Some(BOB), None), (None, Some(BOB))] {
        let mut world = camp();
        stop(&mut world, ANN);
        let pia = enter(&mut world, "pia", BOB, before);
        stop(&mut world, pia);
        stop(&mut world, BOB);
        let ann = come_back(&mut world, ANN, None);
        remove(&mut world, ann, "bob");
        assert_shut_out(&mut world, ann, pia, after);
    }
}

#[test]
fn a_visitor_refuses_the_key_from_members_who_know_no_hosts() {
    let mut world = camp();
    let pia = enter(&mut world, "pia", BOB, None);
    let first = key(&world, pia);
    stop(&mut world, BOB);
    // Her card stays as it is until the next view, so the others take her for an ordinary member.
    world.pass(SECOND);
    let bob = world.nodes[BOB].session.core.me;
    world.nodes[pia].session.core.config.host = Some(bob);
    remove(&mut world, ANN, "bob");
    assert!(key(&world, pia) == first && key(&world, CID) != first);
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_full_roster_drops_who_was_away_longest_and_says_so() {
    let mut world = camp();
    stop(&mut world, CID);
    stop(&mut world, BOB);
    world.pass(2 * SECOND);
    let mut last = 0;
    for number in 1..KEY_HOLDERS_MAX {
        last = enter(&mut world, &format!("user{number}"), ANN, None);
        stop(&mut world, last);
    }
    let mut dropped = noticed(&world, ANN, "roster_full");
    dropped.sort();
    assert_eq!(dropped, ["bob", "cid"]);
    remove(&mut world, ANN, "cid");
    let last = come_back(&mut world, last, None);
    assert!(key(&world, last) == key(&world, ANN));
}

#[test]
#[ignore = "slow: .ci/run"]
fn a_full_roster_drops_those_who_have_left_before_one_who_is_only_away() {
    let mut world = camp();
    stop(&mut world, CID);
    for number in 1..KEY_HOLDERS_MAX {
        let user = enter(&mut world, &format!("user{number}"), ANN, None);
        super::stories::run(&mut world, user, "!e camp");
        stop(&mut world, user);
    }
    remove(&mut world, ANN, "bob");
    let cid = come_back(&mut world, CID, None);
    assert!(key(&world, cid) == key(&world, ANN));
}

#[test]
#[ignore = "long: scripts/release-check"]
fn the_founder_renews_a_full_charter_and_removes_again() {
    let mut world = camp();
    stop(&mut world, CID);
    stop(&mut world, BOB);
    let mut written = Vec::new();
    for number in 0..CHARTER_MAX {
        let name = format!("user{number}");
        let node = enter(&mut world, &name, ANN, None);
        stop(&mut world, node);
        remove(&mut world, ANN, &name);
        world.answer(ANN, &name);
        written.push(name);
    }
    let bob = come_back(&mut world, BOB, None);
    assert_eq!(world.nodes[bob].texts(), written, "he has missed all keys in between");
    let is_unproven = |event: &SessionEvent| matches!(event, in_group!(message) if !message.proven);
    assert!(!world.nodes[bob].events.iter().any(is_unproven));
    stop(&mut world, bob);

    let cid = "cid".parse().unwrap();
    let refusal = manage(&mut world, ANN, Management::Remove(cid));
    assert!(matches!(refusal, SessionEvent::Error { text, .. } if text.to_string().ends_with("!secret cid")));
    let secured = Notice::People(PeopleNotice::Secured(group("camp"), vec!["bob".parse().unwrap()]));
    let answer = manage(&mut world, ANN, Management::Secure(vec![cid]));
    assert!(matches!(answer, SessionEvent::Notice { notice, .. } if notice == secured));
    let bob = come_back(&mut world, bob, None);
    let told = world.wait(bob, |event| matches!(event, in_private!()));
    let in_private!({ text, .. }) = told else { panic!() };
    world.answer(bob, "!e camp");
    assert_eq!(first_view(&accept(&mut world, bob, &text.safe().parse().unwrap())).1, 2);
    let dan = enter(&mut world, "dan", ANN, None);
    assert_eq!(world.nodes[dan].texts(), written);
    remove(&mut world, ANN, "dan");
    assert!(key(&world, bob) == key(&world, ANN));
    assert_eq!(world.nodes[dan].restored().groups, []);
}

#[test]
fn a_blocked_users_title_stays_hidden_however_it_comes() {
    let titles = |world: &SessionWorld, node: usize| -> Vec<String> {
        let title = |event: &SessionEvent| match event {
            SessionEvent::Titled { title, .. } => {
                Some(title.as_ref().map_or("", |it| it.as_str()).to_owned())
            }
            _ => None,
        };
        world.nodes[node].events.iter().filter_map(title).collect()
    };
    let block = |is_on| PeopleCommand::Block("cid".parse().unwrap(), is_on);
    let mut world = camp();
    manage(&mut world, BOB, Management::Title("Camp".parse().ok()));
    manage(&mut world, CID, Management::Title("rude".parse().ok()));
    world.answer(ANN, "!block cid");
    assert_eq!(titles(&world, ANN), ["Camp", "rude", "Camp"]);
    ask(&mut world, ANN, block(true));
    manage(&mut world, CID, Management::Title("ruder".parse().ok()));
    assert_eq!(titles(&world, ANN), ["Camp", "rude", "Camp"]);
    stop(&mut world, ANN);
    manage(&mut world, CID, Management::Title("rudest".parse().ok()));
    stop(&mut world, CID);
    let ann = come_back(&mut world, ANN, None);
    assert_eq!(titles(&world, ann), ["Camp"]);
    ask(&mut world, ann, block(false));
    assert_eq!(titles(&world, ann), ["Camp", "rudest"]);
}

#[test]
fn a_new_invitation_replaces_one_that_a_removal_has_ended_and_brings_what_was_written() {
    let mut world = camp();
    let old = invite(&mut world, ANN);
    stop(&mut world, CID);
    remove(&mut world, ANN, "cid");
    let dan = start(&mut world, "dan", None);
    accept(&mut world, dan, &old);
    world.wait(dan, |event| is_notice(event, "invitation_pending"));
    world.answer(dan, "anyone?");
    let new = invite(&mut world, ANN);
    assert_eq!(first_view(&accept(&mut world, dan, &new)).1, 3);
    world.pass(5 * SECOND);
    assert_eq!(world.nodes[ANN].texts(), ["anyone?"]);
    assert!(world.nodes[dan].restored().pending.is_empty());
    assert!(matches!(accept(&mut world, dan, &old), SessionEvent::Current { .. }), "it is the same group");
}

#[test]
fn a_replaced_invitation_brings_no_messages_of_other_users() {
    let mut world = camp();
    world.answer(ANN, "among us");
    let old = invite(&mut world, ANN);
    world.answer(BOB, "!e");
    stop(&mut world, CID);
    stop(&mut world, ANN);
    accept(&mut world, BOB, &old);
    let eve = start(&mut world, "eve", None);
    create(&mut world, eve, "camp");
    let other = invite(&mut world, eve);
    assert_eq!(first_view(&accept(&mut world, BOB, &other)).1, 2);
    world.answer(BOB, "hello");
    world.pass(5 * SECOND);
    assert_eq!(world.nodes[eve].texts(), ["hello"]);
    assert!(world.nodes[BOB].events.iter().any(|event| is_notice(event, "not_carried_over")));
}

#[test]
fn private_messages_have_the_right_time_after_the_clock_is_set_back() {
    let mut world = camp();
    let mut expected = Vec::new();
    stop(&mut world, BOB);
    for epoch in [EPOCH, EPOCH + 365 * 86_400_000_000, EPOCH, EPOCH] {
        world.nodes[ANN].session.set_epoch(world.now, epoch);
        expected.push(epoch + world.now.as_micros());
        world.answer(ANN, "!p bob psst");
        world.pass(SECOND);
    }
    let bob = come_back(&mut world, BOB, None);
    let times = world.nodes[bob].events.iter().filter_map(|event| match event {
        in_private!({ text, .. }) => text.written_at,
        _ => None,
    });
    assert_eq!(times.collect::<Vec<_>>(), expected);
}
