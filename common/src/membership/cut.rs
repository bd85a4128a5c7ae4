//! The cut: the messages with which each prior view ends, computed from the promises.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::known_messages::{Known, KnownSenders};
use crate::base::id::{Rank, ViewId};
use crate::base::limits::{KNOWN_MAX, MEMBERS_MAX};
use crate::base::list::List;
use crate::multicast;
use crate::order::{self, Order, OrderReport};
use crate::wire::membership::{Cut, Digest, Holder, PriorCut, PriorState, Promise};

/// Longer than any group's sequence. A promise that reports such a position is not counted.
const POSITION_MAX: u64 = 1 << 63;

/// Computes the cut of each prior view.
///
/// For each of the view's senders, the cut has the longest prefix of whole messages that the promisers hold between
/// them. If the sender is one of them, it has what the sender has sent. It also has the order layer's decisions.
/// `promises` has one entry for each participant, in the order of the `Prepare`.
pub(super) fn compute(attempt: ViewId, order: Order, promises: &[&Promise]) -> Cut {
    let mut by_view: BTreeMap<ViewId, Vec<&PriorState>> = BTreeMap::new();
    for prior in promises.iter().filter_map(|promise| promise.prior.as_ref()) {
        by_view.entry(prior.view).or_default().push(prior);
    }
    let origin = |view: ViewId| by_view.keys().position(|&prior| prior == view).map(|index| index as u8);
    let origins = promises.iter().map(|promise| origin(promise.prior.as_ref()?.view)).collect();
    let position = by_view.values().map(|priors| end_of(priors)).max().unwrap_or(0);
    let priors = by_view.into_iter().map(|(view, priors)| {
        let members = priors.iter().map(|prior| prior.holdings.len()).max().unwrap_or(0);
        let reports: Vec<(Rank, &OrderReport)> =
            priors.iter().map(|prior| (Rank::from(prior.rank), &prior.order)).collect();
        let holders = priors.iter().take(MEMBERS_MAX);
        PriorCut {
            view,
            upto: upto(members, &priors),
            holders: holders.map(|p| Holder { rank: p.rank, holdings: p.holdings.clone() }).collect(),
            order: order::decide(order, &reports),
        }
    });
    let priors: List<PriorCut, _> = priors.collect();
    let backlogs = promises.iter().map(|promise| promise.prior.as_ref());
    let backlogs = backlogs.map(|prior| prior.map_or(0, |prior| backlog(prior, &priors))).collect();
    Cut { attempt, position, priors, origins, backlogs, known: known(promises) }
}

/// Returns the last fragment to deliver of each member of a prior view.
///
/// A participant knows best what it has sent. If others claim more, they have invented it.
fn upto(members: usize, priors: &[&PriorState]) -> List<u64, MEMBERS_MAX> {
    let mut upto = multicast::cut(members, priors.iter().map(|prior| &prior.holdings));
    for prior in priors {
        let rank = Rank::from(prior.rank);
        if let Some((upto, own)) = upto.get_mut(rank).zip(prior.holdings.get(rank)) {
            *upto = own.contiguous.min(*upto);
        }
    }
    upto
}

/// Returns the number of fragments that wait for a participant's application when its view has ended.
///
/// These are the fragments that it reports, and those that it still receives by the cut.
fn backlog(prior: &PriorState, cuts: &[PriorCut]) -> u64 {
    let upto = cuts.iter().filter(|cut| cut.view == prior.view).flat_map(|cut| &cut.upto);
    let lacking = upto.zip(&prior.holdings).map(|(upto, held)| upto.saturating_sub(held.contiguous));
    lacking.fold(prior.unread, u64::saturating_add)
}

/// Returns, for each sender, the last message that any of the promisers knows.
///
/// If that is more than a digest holds, it has the latest senders of each promiser.
fn known(promises: &[&Promise]) -> Digest {
    let mut entries = Vec::new();
    for promise in promises {
        entries.extend(promise.known.iter().copied().rev().enumerate());
    }
    entries.sort_by_key(|&(age, _)| Reverse(age));
    let mut counts = Known::new();
    for &(_, (sender, count)) in &entries {
        let last = counts.entry(sender).or_default();
        *last = count.max(*last);
    }
    KnownSenders::ordered(counts, entries.into_iter().map(|(_, (sender, _))| sender)).digest(KNOWN_MAX)
}

/// Returns the length of the group's sequence when a prior view ends.
fn end_of(priors: &[&PriorState]) -> u64 {
    let members = priors.iter().map(|prior| prior.holdings.len()).max().unwrap_or(0);
    let before = priors.iter().map(|prior| prior.position).filter(|&position| position < POSITION_MAX);
    let before = before.max().unwrap_or(0);
    let messages = multicast::messages(members, priors.iter().map(|prior| &prior.holdings));
    messages.fold(before, u64::saturating_add)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{Incarnation, MemberId};
    use crate::wire::membership::Holding;

    fn view() -> ViewId {
        ViewId { number: 1, coordinator: MemberId { incarnation: Incarnation(1), join: 0 } }
    }

    /// Returns the promise of a member that holds this many fragments of the first member.
    fn promise(rank: u8, contiguous: u64, unread: u64) -> Promise {
        let holdings = [Holding { contiguous, ..Holding::default() }].into_iter().collect();
        let order = OrderReport::default();
        let prior = PriorState { view: view(), rank, position: 0, unread, holdings, order };
        Promise { attempt: view(), prior: Some(prior), known: Digest::new() }
    }

    #[test]
    fn messages_that_a_member_still_fetches_count_as_unread() {
        let (ahead, behind) = (promise(0, 9, 1), promise(1, 2, 5));
        let cut = compute(view(), Order::Fifo, &[&ahead, &behind]);
        assert_eq!(cut.backlogs[..], [1, 5 + 7]);
    }

    #[test]
    fn a_participant_knows_best_what_it_has_sent() {
        let (sender, liar) = (promise(0, 3, 0), promise(1, 9, 0));
        let cut = compute(view(), Order::Fifo, &[&sender, &liar]);
        assert_eq!(cut.priors[0].upto[..], [3], "the sender has sent no more");
    }
}
