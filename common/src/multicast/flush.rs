//! The multicast during a view change: it is frozen, fetches the cut, and is released.

use super::ranges::Ranges;
use super::repair_requests::Fetch;
use super::{Arrived, Multicast, MulticastPhase};
use crate::base::audit::{BrokenInvariant, Trend};
use crate::base::limits::MEMBERS_MAX;
use crate::base::list::List;
use crate::base::time::Instant;
use crate::wire::membership::{Holder, Holding, Holdings};

impl Multicast {
    /// Freezes the multicast, because a view change is promised.
    ///
    /// From now on it sends no new message, acknowledges nothing and delivers nothing. It still stores what arrives,
    /// repeats fragments and answers requests. Freezing twice is harmless.
    pub fn freeze(&mut self) {
        if self.phase == MulticastPhase::Live {
            self.phase = MulticastPhase::Frozen;
            // From now on only a cut requests fragments. Repairs of the current view may be useless.
            self.peers.iter_mut().for_each(|peer| peer.request = None);
        }
    }

    /// Whether [`Multicast::freeze`] has been called, and [`Multicast::release`] has not.
    pub fn is_frozen(&self) -> bool {
        self.phase == MulticastPhase::Frozen
    }

    /// Checks the multicast's invariants, and returns the last fragment that this member has sent.
    pub fn audit(&self, trend: &mut Trend) -> Result<u64, BrokenInvariant> {
        self.windows.iter().try_for_each(|window| window.audit(self.is_frozen(), trend))?;
        Ok(self.send.last())
    }

    /// Returns the messages held, for the `Promise`. Only whole messages count.
    pub fn holdings(&self) -> Holdings {
        self.windows.iter().map(|window| window.holding()).collect()
    }

    /// Requests the missing fragments of a cut from their holders, until [`Multicast::lacking`] is 0.
    ///
    /// Requests leave on a timer, never in reaction to an answer. A later call replaces an earlier one.
    pub fn fetch(&mut self, now: Instant, upto: &[u64], holders: &[Holder]) {
        for (window, &upto) in self.windows.iter_mut().zip(upto) {
            window.widen(upto);
        }
        self.fetch = Some(Fetch::new(now, self.me, self.windows.len(), upto, holders));
        self.request_cut(now);
    }

    pub(super) fn request_cut(&mut self, now: Instant) {
        let Some(fetch) = &mut self.fetch else { return };
        let peers = &self.peers;
        let requests = fetch.handle_timeout(
            now,
            &self.windows,
            |rank| peers[rank].flight.is_suspected(),
            |rank| peers[rank].flight.timing().timeout_while_frozen(),
        );
        for (holder, request) in requests {
            self.peers[holder].request = Some(request);
        }
    }

    /// Whether all fragments up to the cut are held. The cut is the last fragment of each sender's last message.
    pub fn holds(&self, upto: &[u64]) -> bool {
        self.lacking(upto) == 0
    }

    /// Returns the number of missing fragments up to the cut. While it falls, the fetch makes progress.
    pub fn lacking(&self, upto: &[u64]) -> u64 {
        self.windows.iter().zip(upto).map(|(window, &upto)| window.lacking(upto)).fold(0, u64::saturating_add)
    }

    /// Returns the next whole message of a cut that is held completely, even while frozen.
    ///
    /// So the order layer can decide about all of them before the first one is delivered.
    pub fn poll_cut(&mut self, upto: &[u64]) -> Option<Arrived> {
        self.windows.iter_mut().zip(upto).find_map(|(window, &upto)| window.poll(upto))
    }

    /// Releases the multicast, because the next view is installed.
    ///
    /// [`Multicast::poll_message`] returns the remaining messages up to the cut. Nothing is sent any more.
    pub fn release(&mut self, upto: &[u64]) {
        self.phase = MulticastPhase::Released(upto.to_vec());
        self.fetch = None;
    }
}

/// Computes the cut for members that continue together.
///
/// For each of the `members` of their prior view, it is the end of the longest prefix of whole messages that they
/// hold between them.
pub fn cut<'a>(members: usize, holdings: impl Iterator<Item = &'a Holdings>) -> List<u64, MEMBERS_MAX> {
    let mut held = vec![Ranges::default(); members];
    for promised in holdings {
        for (union, holding) in held.iter_mut().zip(promised) {
            Ranges::of_holding(holding).iter().for_each(|(first, last)| union.insert_range(first, last));
        }
    }
    held.iter_mut().map(|union| union.take_from(1).unwrap_or(0)).collect()
}

/// Returns the number of messages of each of the `members` that the cut contains.
///
/// A sender numbers its messages without gaps over all views. So the number of the last message is enough, together
/// with that of any message whose place in the view is known.
pub fn messages<'a>(
    members: usize,
    holdings: impl Iterator<Item = &'a Holdings> + Clone,
) -> impl Iterator<Item = u64> {
    let cut = cut(members, holdings.clone());
    (0..members).map(move |sender| {
        let held = holdings.clone().filter_map(|promised| promised.get(sender));
        let known = held.clone().find(|holding| holding.messages > 0);
        let before = known.map_or(0, |holding| holding.count.saturating_sub(holding.messages));
        let last = held.filter_map(|holding| last_number(holding, cut[sender])).max();
        last.map_or(0, |count| count.saturating_sub(before))
    })
}

/// Returns the number of the message that ends with `upto`, if this holder knows it.
fn last_number(holding: &Holding, upto: u64) -> Option<u64> {
    if upto == holding.contiguous {
        return Some(holding.count).filter(|_| upto > 0);
    }
    let ranges = Ranges::from_spans(holding.contiguous, &holding.beyond);
    let at = ranges.iter().position(|(_, last)| last == upto)?;
    holding.counts.get(at).copied()
}
