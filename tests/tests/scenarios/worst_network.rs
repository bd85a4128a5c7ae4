//! The worst network that the promises cover: slow, with heavy loss.

use std::collections::BTreeSet;

use decury_tests::sim::frames::FrameKind;
use decury_tests::sim::network::{Fault, Hosts, NetworkRule, Ratio};
use decury_tests::sim::scripted_world::GroupStage;

use super::{ALL_ORDERS, N, millis, seconds};

/// One fifth of all datagrams is lost, and each takes 50 to 150 ms.
///
/// One in fifty arrives twice. Five members send. No message is missing or duplicated, and no member is suspected.
#[test]
#[ignore = "long: scripts/release-check"]
fn twenty_percent_loss_a_tenth_of_a_second_away() {
    const EACH: usize = 100;
    for order in ALL_ORDERS {
        let mut stage = GroupStage::with(5, order);
        let prepare = stage.watch(FrameKind::Prepare, Hosts::ALL, Hosts::ALL);
        stage.world.network().set_latency(millis(50), millis(150));
        stage.world.add_rule(NetworkRule::everywhere(Fault::Loss(Ratio(20, 100))));
        stage.world.add_rule(NetworkRule::everywhere(Fault::Duplicate(Ratio(2, 100), millis(100))));
        let mut said = BTreeSet::new();
        for _ in 0..EACH {
            for host in &N[..5] {
                said.extend(stage.says(*host));
            }
            stage.pass(millis(200));
        }
        stage.pass(seconds(30));
        assert_eq!(said.len(), 5 * EACH);
        for host in &N[..5] {
            let delivered = stage.deliveries(*host);
            assert_eq!(delivered.len(), said.len(), "{order}: a message is missing or duplicated");
            assert_eq!(delivered.into_iter().collect::<BTreeSet<_>>(), said, "{order}");
            assert!(stage.marks(*host).iter().all(|(_, uniform)| *uniform));
        }
        assert_eq!(
            (stage.suspicions(), stage.world.hits(prepare)),
            (0, 0),
            "{order}: a member was suspected"
        );
        stage.ends_as_it_is();
    }
}
