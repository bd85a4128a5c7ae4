//! Tests of a node that stands by while another one of its user is signed in.

use super::accounts::keeping;
use super::mail::{post, with_absent_bob};
use super::*;
use crate::limits::MAIL_ITEM_COST;

/// The connections of Ann's two nodes.
const SIGNED_IN: u64 = 3;
const STANDING_BY: u64 = 5;

/// Lets a second node of Ann take the place of the first one, which then stands by.
fn add_second_node(world: &mut ServerWorld) {
    let TrackerRequest::SignIn(first) = keeping("ann", 1) else { panic!() };
    world.open(SIGNED_IN);
    let second = SignIn { incarnation: Incarnation(11), ..SignIn::clone(&first) };
    world.ask(SIGNED_IN, TrackerRequest::SignIn(Box::new(second))).unwrap();
    world.open(STANDING_BY);
    assert_eq!(world.ask(STANDING_BY, TrackerRequest::SignIn(first)), Err(TrackerRefusal::SignedInElsewhere));
}

#[test]
fn it_posts_and_recalls_letters_and_does_not_read_the_mailbox() {
    for is_recalled in [false, true] {
        let (mut world, to) = (with_absent_bob(), "bob".parse().unwrap());
        add_second_node(&mut world);
        assert!(matches!(
            world.ask(STANDING_BY, TrackerRequest::Find { user: to }),
            Ok(TrackerAnswer::Away { .. })
        ));
        assert_eq!(world.ask(STANDING_BY, post(1, 0, 1, 10)), Ok(TrackerAnswer::Done));
        if is_recalled {
            assert_eq!(world.ask(STANDING_BY, TrackerRequest::Recall { to }), Ok(TrackerAnswer::Done));
        }
        assert_eq!(world.returns(7, "bob", 2), (!is_recalled).then_some(1));
        assert_eq!(
            world.ask(STANDING_BY, TrackerRequest::Mail { after: 0 }),
            Err(TrackerRefusal::NotSignedIn)
        );
    }
}

#[test]
fn a_search_introduces_the_node_that_asks() {
    let mut world = with_absent_bob();
    add_second_node(&mut world);
    world.returns(7, "bob", 2);
    world.ask(STANDING_BY, TrackerRequest::Find { user: "bob".parse().unwrap() }).unwrap();
    let [TrackerFrame::Notice(TrackerNotice::Sought { contact })] = &world.told(7)[..] else { panic!() };
    assert_eq!(contact.incarnation, Incarnation(1));
}

#[test]
fn both_nodes_share_the_quota_of_their_user() {
    let mut world = with_absent_bob();
    let limits = TrackerLimits { user_mail_bytes: 10 + MAIL_ITEM_COST, ..config().limits };
    world.server.quotas = DailyQuotas::new(&limits);
    add_second_node(&mut world);
    assert_eq!(world.ask(STANDING_BY, post(1, 0, 1, 10)), Ok(TrackerAnswer::Done));
    assert_eq!(world.ask(SIGNED_IN, post(2, 0, 1, 10)), Err(TrackerRefusal::MailboxFull));
}

#[test]
fn no_recall_counts_as_done_once_the_other_node_has_signed_out() {
    let mut world = with_absent_bob();
    add_second_node(&mut world);
    world.ask(STANDING_BY, post(1, 0, 1, 10)).unwrap();
    world.bytes(SIGNED_IN, &asked(7, TrackerRequest::SignOut));
    let recall = TrackerRequest::Recall { to: "bob".parse().unwrap() };
    assert_eq!(world.ask(STANDING_BY, recall), Err(TrackerRefusal::SignedInElsewhere));
}
