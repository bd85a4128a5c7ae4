//! A lost proposal or decision is repeated, whatever gets in the way of the repetition.

use std::time::Duration;

use super::*;

/// Writes what is due into a datagram that never arrives. Returns whether more was due than fitted.
fn lose(total: &mut Total, now: Instant, to: Rank, mut packer: Packer) -> bool {
    let section = Section { group: GroupId(1), view: None };
    total.write(&mut Outgoing { now, to, section, packer: &mut packer })
}

fn empty_datagram() -> Packer {
    Packer::new(Header { from: Incarnation(1), to: None, hops: 0 })
}

/// Loses a proposal and then the decision, and lets `hinder` act on each of their senders when a repetition is due.
fn deliver_despite(hinder: impl Fn(&mut Total, Instant, Rank)) -> Vec<(Rank, u64)> {
    let mut all = members(2);
    let first = message(&mut all[0]);
    all.iter_mut().for_each(|total| total.accept(first.clone()));
    let mut now = Instant::ZERO;
    for (from, to) in [(1, 0), (0, 1)] {
        assert!(!lose(&mut all[from], now, to, empty_datagram()));
        now += Duration::from_secs(1);
        hinder(&mut all[from], now, to);
        tell_at(&mut all, now, from, to);
    }
    delivered(&mut all[1])
}

#[test]
fn a_repetition_waits_for_a_path() {
    assert_eq!(deliver_despite(|total, _, to| total.discard(to)), [(0, 1)]);
}

#[test]
fn a_repetition_waits_for_room() {
    let fill = |total: &mut Total, now, to| {
        let (mut packer, section) = (empty_datagram(), Section { group: GroupId(2), view: None });
        while packer.push_in(
            section,
            &Frame::Decided(crate::wire::order::Decided { upto: Default::default(), ask: false }),
        ) {}
        assert!(lose(total, now, to, packer));
    };
    assert_eq!(deliver_despite(fill), [(0, 1)]);
}
