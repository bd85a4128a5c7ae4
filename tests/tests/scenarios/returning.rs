//! Schedules of members that leave and return, and get what they have missed.

use decury::order::Order;
use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::network::Hosts;
use decury_tests::sim::scripted_world::GroupStage;

use crate::{ALL_ORDERS, N, millis, seconds};

/// A member returns while a newcomer leads the group. The newcomer has only the latest messages, so the others are
/// asked for the rest.
#[test]
fn led_by_a_newcomer() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        let mut said = vec![stage.says(N[0])];
        stage.pass(millis(100));
        stage.leave(N[2]);
        stage.until_view(&N[..2]);
        for _ in 0..40 {
            said.push(stage.says(N[0]));
            stage.pass(millis(20));
        }
        let newcomer = stage.add_host();
        stage.join(newcomer);
        stage.until_view(&[N[0], N[1], newcomer]);
        for host in [N[0], N[1]] {
            stage.pass(millis(200));
            stage.leave(host);
            stage.until("it has left", |stage| stage.left(host) == Some(true));
            stage.join(host);
            stage.until_view(&[N[0], N[1], newcomer]);
        }
        assert_eq!(stage.members(newcomer)[0], newcomer);
        stage.join(N[2]);
        stage.until("all of it", |stage| stage.heard(N[2]).len() == said.len());
        assert_eq!(stage.heard(N[2]), said.into_iter().flatten().collect::<Vec<_>>());
        assert_eq!(stage.gaps(N[2]), 0);
        stage.ends_well();
    }
}

/// A member returns, gets a new message while it still catches up, and leaves again. It misses nothing at its next
/// return.
#[test]
fn left_while_catching_up() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(3, order);
        let mut said = vec![stage.says(N[0])];
        stage.pass(millis(100));
        stage.leave(N[2]);
        stage.until_view(&N[..2]);
        said.extend((0..5).map(|_| stage.says(N[0])));
        stage.pass(millis(100));
        let lost = stage.lose(FrameKind::HistoryChunk, Hosts::ALL, N[2]);
        stage.join(N[2]);
        stage.until_view(&N[..3]);
        said.push(stage.says(N[0]));
        stage.pass(millis(100));
        stage.leave(N[2]);
        stage.until_view(&N[..2]);
        stage.until("it has left", |stage| stage.left(N[2]).is_some());
        stage.pass(millis(600));
        stage.discard(lost);
        stage.join(N[2]);
        stage.until("all of it", |stage| stage.heard(N[2]).len() == said.len());
        assert_eq!(stage.gaps(N[2]), 0);
        stage.ends_well();
    }
}

/// A newcomer writes and leaves at once, as a script does. She stays until the history has come, and so has her message.
#[test]
fn an_author_who_leaves_at_once_has_her_message() {
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(2, order);
        let earlier = stage.says(N[0]);
        stage.pass(millis(100));
        let lost = stage.lose(FrameKind::HistoryChunk, Hosts::ALL, N[2]);
        let author = stage.add_host();
        stage.join(author);
        stage.until_view(&N[..3]);
        let cause = stage.says(N[0]);
        stage.pass(millis(100));
        let own = stage.says(author);
        stage.leave(author);
        stage.pass(seconds(1));
        stage.discard(lost);
        stage.until("she has left", |stage| stage.left(author).is_some());
        assert_eq!(stage.heard(author), [earlier, cause, own].map(Option::unwrap), "{order}");
        assert_eq!(stage.left(author), Some(true), "{order}");
        stage.ends_well();
    }
}

/// The history never comes. The leaver drops her message with its cause, says so, and gets both at her return.
#[test]
fn sent_and_left_while_catching_up() {
    for order in [Order::Causal, Order::Total, Order::Safe] {
        let mut stage = GroupStage::with(2, order);
        stage.says(N[0]);
        let lost = stage.lose(FrameKind::HistoryChunk, Hosts::ALL, N[2]);
        let newcomer = stage.add_host();
        stage.join(newcomer);
        stage.until_view(&N[..3]);
        for host in [N[0], newcomer] {
            stage.says(host);
            stage.pass(millis(100));
        }
        stage.leave(newcomer);
        stage.until("it has left", |stage| stage.left(newcomer).is_some());
        assert_eq!((stage.deliveries(newcomer), stage.left(newcomer)), (vec![], Some(false)), "{order}");
        assert_eq!(stage.suspicions(), 0, "the others take it for a crash");

        stage.discard(lost);
        stage.join(newcomer);
        stage.until("all of it", |stage| stage.heard(newcomer).len() == 3);
        stage.ends_well();
    }
}
