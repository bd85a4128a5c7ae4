//! Records what each member is known to hold of each sender, and derives which fragments are stable.

use super::ranges::Ranges;
use crate::base::id::Rank;
use crate::base::limits::UNDELIVERED_MAX;
use crate::base::rank_set::RankSet;
use crate::wire::multicast::Ack;

/// One member's report on one sender.
#[derive(Clone, Debug, Default)]
struct VectorEntry {
    contiguous: u64,
    beyond: Ranges,
    delivered: u64,
    /// The last fragment that the member has room for.
    credit: u64,
    /// The number of unread fragments in the last report.
    undelivered: u64,
    /// The number of reports in which more was read than in the one before.
    reads: u64,
}

/// The newest receive vectors of the other members.
#[derive(Clone, Debug)]
pub(super) struct StabilityMatrix {
    me: Rank,
    members: usize,
    /// The reports, by member and then by sender.
    entries: Vec<VectorEntry>,
    /// By sender: the fragment up to which all members hold all, without this member and the sender.
    ///
    /// A sender holds all that it has sent.
    others: Vec<u64>,
    /// By sender: the fragment up to which every member holds all, as the sender reports.
    reported: Vec<u64>,
    /// By sender: the highest fragment that a third member claims to hold.
    claimed: Vec<u64>,
}

impl StabilityMatrix {
    pub(super) fn new(me: Rank, members: usize) -> StabilityMatrix {
        let mut stability = StabilityMatrix {
            me,
            members,
            entries: vec![VectorEntry { credit: credit(0, 0), ..VectorEntry::default() }; members * members],
            others: vec![0; members],
            reported: vec![0; members],
            claimed: vec![0; members],
        };
        (0..members).for_each(|sender| stability.recompute(sender));
        stability
    }

    /// Sets how many fragments of former views wait for a member's application, which leaves the senders less room.
    pub(super) fn carry(&mut self, member: Rank, backlog: u64) {
        let of = member * self.members;
        for entry in &mut self.entries[of..of + self.members] {
            (entry.undelivered, entry.credit) = (backlog, credit(0, backlog));
        }
    }

    /// Returns the senders about whom a member's report says anything new. In a quiet group, these are few.
    #[inline]
    pub(super) fn news_in(&self, member: Rank, report: &[Ack]) -> RankSet {
        let mut senders = RankSet::default();
        for (sender, (entry, ack)) in self.entries[member * self.members..].iter().zip(report).enumerate() {
            let is_same = (ack.contiguous, ack.undelivered) == (entry.contiguous, entry.undelivered);
            if !(is_same && ack.beyond.is_empty() && entry.beyond.is_empty()) {
                senders.insert(sender);
            }
        }
        senders
    }

    /// Updates a member's report on one sender. Older reports change nothing.
    pub(super) fn update(&mut self, member: Rank, sender: Rank, ack: &Ack) {
        let entry = &mut self.entries[member * self.members + sender];
        if ack.contiguous < entry.contiguous {
            return;
        }
        let moved = ack.contiguous > entry.contiguous;
        let unread = entry.undelivered.saturating_add(ack.contiguous - entry.contiguous);
        entry.reads += u64::from(ack.undelivered < unread);
        (entry.contiguous, entry.undelivered) = (ack.contiguous, ack.undelivered);
        entry.delivered = entry.delivered.max(ack.contiguous.saturating_sub(ack.undelivered));
        entry.credit = entry.credit.max(credit(ack.contiguous, ack.undelivered));
        if !(ack.beyond.is_empty() && entry.beyond.is_empty()) {
            entry.beyond = Ranges::from_spans(ack.contiguous, &ack.beyond);
        }
        if member != sender {
            let highest = entry.beyond.end().unwrap_or(entry.contiguous);
            self.claimed[sender] = self.claimed[sender].max(highest);
        }
        if moved {
            self.recompute(sender);
        }
    }

    fn recompute(&mut self, sender: Rank) {
        let others = (0..self.members).filter(|&member| member != self.me && member != sender);
        let least = others.map(|member| self.entry(member, sender).contiguous).min();
        self.others[sender] = least.unwrap_or(u64::MAX);
    }

    fn entry(&self, member: Rank, sender: Rank) -> &VectorEntry {
        &self.entries[member * self.members + sender]
    }

    /// Updates the fragment up to which every member holds all, as the sender reports.
    pub(super) fn report_stable(&mut self, sender: Rank, stable: u64) {
        self.reported[sender] = self.reported[sender].max(stable);
    }

    /// Returns the fragment up to which every member holds all of a sender's. This member holds them up to `mine`.
    pub(super) fn stable(&self, sender: Rank, mine: u64) -> u64 {
        mine.min(self.others[sender].max(self.reported[sender]))
    }

    /// Returns the fragment up to which all other members have delivered this member's.
    pub(super) fn delivered_by_others(&self) -> u64 {
        let others = (0..self.members).filter(|&member| member != self.me);
        others.map(|member| self.entry(member, self.me).delivered).min().unwrap_or(u64::MAX)
    }

    /// Returns the last fragment of this member that all other members have room for.
    pub(super) fn credit(&self) -> u64 {
        let others = (0..self.members).filter(|&member| member != self.me);
        others.map(|member| self.entry(member, self.me).credit).min().unwrap_or(u64::MAX)
    }

    /// Returns the last fragment of this member that another one has room for.
    pub(super) fn credit_of(&self, member: Rank) -> u64 {
        self.entry(member, self.me).credit
    }

    /// Returns how often a member has reported that its application has read more.
    pub(super) fn reads(&self, member: Rank) -> u64 {
        (0..self.members).map(|sender| self.entry(member, sender).reads).sum()
    }

    /// Returns the fragment up to which a member is known to hold all of a sender's.
    pub(super) fn contiguous(&self, member: Rank, sender: Rank) -> u64 {
        self.entry(member, sender).contiguous
    }

    /// Returns the fragment up to which a member's application is known to have taken a sender's messages.
    pub(super) fn delivered(&self, member: Rank, sender: Rank) -> u64 {
        self.entry(member, sender).delivered
    }

    /// Returns the fragments that a member is known to hold beyond its contiguous prefix.
    pub(super) fn beyond(&self, member: Rank, sender: Rank) -> &Ranges {
        &self.entry(member, sender).beyond
    }

    /// Returns the highest fragment of a sender that any member other than the sender is said to hold.
    ///
    /// If the sender says that all hold a fragment which is missing here, it believes a forged acknowledgement.
    pub(super) fn claimed(&self, sender: Rank) -> u64 {
        self.claimed[sender].max(self.reported[sender])
    }

    /// Returns the parts of `first` to `last` that a member is known to hold.
    pub(super) fn held(
        &self,
        member: Rank,
        sender: Rank,
        (first, last): (u64, u64),
    ) -> impl Iterator<Item = (u64, u64)> + '_ {
        let entry = self.entry(member, sender);
        let prefix = (first, last.min(entry.contiguous));
        let prefix = (prefix.0 <= prefix.1).then_some(prefix);
        prefix.into_iter().chain(entry.beyond.within(first, last))
    }
}

/// Returns the last fragment of a sender that a member has room for.
///
/// The member holds all up to `contiguous`, and `undelivered` of these wait for its application.
pub(super) fn credit(contiguous: u64, undelivered: u64) -> u64 {
    contiguous.saturating_add(UNDELIVERED_MAX as u64).saturating_sub(undelivered)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ack(contiguous: u64) -> Ack {
        Ack { contiguous, ..Ack::default() }
    }

    #[test]
    fn stable_is_what_all_hold_and_a_sender_is_believed_about_its_own() {
        let mut stability = StabilityMatrix::new(0, 3);
        assert_eq!(stability.stable(1, 9), 0);
        stability.update(2, 1, &ack(7));
        assert_eq!(stability.stable(1, 9), 7);
        assert_eq!(stability.stable(1, 5), 5);
        stability.update(2, 1, &ack(6));
        assert_eq!(stability.stable(1, 9), 7, "an old vector takes nothing back");
        stability.report_stable(1, 8);
        assert_eq!(stability.stable(1, 9), 8);
        assert_eq!(stability.stable(1, 5), 5, "never more than is held here");
        assert_eq!(stability.stable(0, 4), 0);
        stability.update(1, 0, &ack(4));
        stability.update(2, 0, &ack(3));
        assert_eq!(stability.stable(0, 4), 3);
    }

    #[test]
    fn undelivered_messages_take_room_until_the_application_reads_them() {
        let (mut stability, room) = (StabilityMatrix::new(0, 3), UNDELIVERED_MAX as u64);
        assert_eq!(stability.credit(), room);
        stability.carry(1, room + 500);
        assert_eq!(stability.credit(), 0);
        let word = |contiguous, undelivered| Ack { contiguous, undelivered, ..Ack::default() };
        stability.update(1, 0, &word(0, 300));
        assert_eq!(stability.credit(), room - 300);
        stability.update(1, 0, &word(0, 400));
        assert_eq!(stability.credit(), room - 300, "an old vector takes nothing back");
        stability.update(1, 0, &word(50, 20));
        assert_eq!(stability.credit(), room, "the third member has not said anything");
        stability.update(2, 0, &word(50, 0));
        assert_eq!(stability.credit(), room + 30);
    }

    #[test]
    fn alone_everything_is_stable_at_once() {
        assert_eq!(StabilityMatrix::new(0, 1).stable(0, 12), 12);
    }
}
