//! Changes of the voters, and starts that must not found a second state.

use decury::BadChange;

use super::*;

#[test]
fn a_rolling_restart_with_a_longer_list_keeps_the_state_and_the_voters() {
    const FOUR: &[&str] = &["ann", "bob", "cid", "dan"];
    let nodes = nodes::<4>();
    let mut replicas = [0, 1, 2].map(|n| start(&nodes[n], ABC));
    write(&replicas[0], " 42");
    let at_dan = start(&nodes[3], FOUR);
    assert!(replicas.iter().all(|replica| text(replica) == "ann 42"));
    for (replica, node) in replicas.iter_mut().zip(&nodes) {
        replica.shutdown().wait().unwrap();
        *replica = start(node, FOUR);
        assert_eq!(text(replica), "ann 42");
    }
    assert_eq!(text(&at_dan), "ann 42");
    assert_eq!(names(&at_dan.info().unwrap().voters), ABC);
}

#[test]
fn a_member_with_another_list_joins_the_state_that_it_meets() {
    let ann = node("ann", &[]);
    let at_ann = start(&ann, &["ann"]);
    write(&at_ann, " 42");
    assert_eq!(text(&start(&node("bob", &[&ann]), &["bob"])), "ann 42");
}

#[test]
fn restarted_voters_do_not_erase_the_copy_of_a_member_without_a_vote() {
    let [ann, bob, cid] = nodes();
    let [at_ann, at_bob, at_cid] = [&ann, &bob, &cid].map(|node| start(node, &["ann", "bob"]));
    write(&at_cid, " 42");
    drop((at_ann, at_bob));
    let [at_ann, _at_bob] = [&ann, &bob].map(|node| start(node, &["ann", "bob"]));
    until_refused(&at_ann, |reason| reason == NoQuorum::Forgotten);
    at_ann.recover().wait().unwrap();
    assert_eq!([&at_ann, &at_cid].map(text), ["ann 42"; 2]);
}

#[test]
fn the_only_voter_is_replaced_and_founds_nothing_when_it_returns_empty() {
    let [ann, bob] = nodes();
    let [at_ann, at_bob] = [&ann, &bob].map(|node| start(node, &["ann"]));
    write(&at_ann, " 42");
    let changes = [at_bob.add_voter("Bob"), at_bob.add_voter("bob")];
    at_bob.remove_voter("ann").wait().unwrap();
    assert!(changes.into_iter().all(|change| change.wait().is_ok()));
    at_ann.shutdown().wait().unwrap();
    write(&at_bob, "!");

    let at_ann = start(&ann, &["ann"]);
    assert_eq!(text(&at_ann), "ann 42!");
    let info = at_ann.info().unwrap();
    assert_eq!((names(&info.voters), names(&info.holders)), (vec!["bob"], vec!["ann", "bob"]));
}

#[test]
fn changes_that_would_stop_the_replica_are_declined() {
    let hasty = ReplicaOptions::new(ABC).give_up_after(Duration::from_millis(300));
    let [at_ann, _at_bob, at_cid] =
        nodes().map(|node| Replica::start(&node, "text", hasty.clone(), Text::default()).unwrap());
    until(&at_ann, |it| it.info().unwrap().holders.len() == 3);
    at_cid.shutdown().wait().unwrap();
    until(&at_ann, |it| names(&it.info().unwrap().lagging) == ["cid"]);
    until(&at_ann, |it| matches!(it.add_voter("dan").wait(), Err(ReplicaError::Change(BadChange::NoHolder))));
    until(&at_ann, |it| {
        matches!(it.remove_voter("bob").wait(), Err(ReplicaError::Change(BadChange::NoMajority)))
    });
    assert!(matches!(at_ann.add_voter("a b").wait(), Err(ReplicaError::Node(decury::Error::Name { .. }))));

    let alone = start(&node("ann", &[]), &["ann"]);
    assert!(matches!(alone.remove_voter("nan").wait(), Err(ReplicaError::Change(BadChange::NoVoter))));
    assert!(matches!(alone.remove_voter("ann").wait(), Err(ReplicaError::Change(BadChange::LastVoter))));
}
