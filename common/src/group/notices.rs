//! Notices for the user about other members and about waits.
//!
//! They say who is not responding, who is back, that no other member is left, and whom the group waits for. Each
//! notice is given once: one about an unresponsive member until that member is back, one about a wait until the wait
//! is over, at the latest at the next view. A message may wait for a member's history, for a member that has no room
//! for it, or as the first in the queue of `total` or `safe`. A view change waits for a member that has not done its
//! part. While there is something to wait for, the group is checked a few times within the shortest wait that is
//! reported.

use std::collections::BTreeMap;
use std::time::Duration;

use super::active_view::{ActiveView, QueueHead};
use super::{Event, Group};
use crate::base::id::{GroupName, Incarnation, Rank, UserName};
use crate::base::limits::MEMBERS_MAX;
use crate::base::time::Instant;
use crate::machine::Wakeup;
use crate::membership::{Installed, KeptOut};
use crate::mesh::Mesh;

/// Shortest wait that is reported, unless a member is suspected sooner.
const REPORTED_WAIT: Duration = Duration::from_millis(500);
/// Number of checks within that time.
const CHECKS: u32 = 4;
/// Unresponsive users to remember: members, and former members that may come back.
const SILENT_MAX: usize = 4 * MEMBERS_MAX;

/// The notices that one group has given and is about to give.
#[derive(Clone, Debug)]
pub(super) struct GroupNotices {
    /// The shortest wait that is reported. Slow round trips make it longer than usual.
    limit: Duration,
    usual_limit: Duration,
    /// Users reported as not responding and not yet as back.
    silent: Vec<UserName>,
    /// Nodes whose silence has left this node alone, until this is reported.
    lost: Vec<Incarnation>,
    /// First message in the queue at the last check.
    first: Option<QueueHead>,
    /// Members that the group waited for at the last check.
    waits: BTreeMap<UserName, Wait>,
    check_at: Option<Instant>,
}

/// The thing that a message waits for. While this changes, the group moves, and there is nothing to report.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum WaitedFor {
    /// Its place in the order. It is this sender's message with this index.
    Order(Rank, u64),
    /// Room in the window, at this progress of the slowest members.
    Room(u64),
}

#[derive(Clone, Copy, Debug)]
struct Wait {
    /// `None` for the view change or the history.
    what: Option<WaitedFor>,
    since: Instant,
    is_reported: bool,
}

impl GroupNotices {
    pub(super) fn new(suspect_after: Duration) -> GroupNotices {
        let limit = REPORTED_WAIT.min(suspect_after / 2);
        GroupNotices {
            limit,
            usual_limit: limit,
            silent: Vec::new(),
            lost: Vec::new(),
            first: None,
            waits: BTreeMap::new(),
            check_at: None,
        }
    }

    /// Reports that a member is suspected.
    pub(super) fn suspected(&mut self, group: GroupName, member: UserName) -> Option<Event> {
        let is_new = !self.silent.contains(&member);
        if is_new {
            self.silent.truncate(SILENT_MAX - 1);
            self.silent.insert(0, member);
        }
        is_new.then_some(Event::Suspected { group, member })
    }

    /// Reports that a member is no longer suspected, or is in the view again.
    pub(super) fn back(&mut self, group: GroupName, member: UserName) -> Option<Event> {
        let known = self.silent.iter().position(|&silent| silent == member)?;
        self.silent.remove(known);
        Some(Event::Back { group, member })
    }

    /// Returns the notices that come before a new view: members that were removed as unresponsive or are back.
    pub(super) fn installed(&mut self, group: GroupName, installed: &Installed) -> Vec<Event> {
        (self.first, self.waits) = (None, BTreeMap::new());
        let is_alone = installed.view.members.len() == 1;
        self.lost = installed.lost.iter().map(|node| node.incarnation).filter(|_| is_alone).collect();
        let lost = installed.lost.iter().filter_map(|node| self.suspected(group, node.name));
        let lost: Vec<Event> = lost.collect();
        let back = installed.joined.iter().filter_map(|&member| self.back(group, member));
        lost.into_iter().chain(back).collect()
    }

    /// Whether to report that no other member is left.
    ///
    /// A member that is still in reach is only in another view and will be back at once.
    fn is_alone(&mut self, now: Instant, mesh: &Mesh) -> bool {
        let is_alone = !self.lost.is_empty() && !self.lost.iter().any(|&node| mesh.reaches(now, node));
        if is_alone {
            self.lost.clear();
        }
        is_alone
    }

    /// Returns the first message in the queue, with the sender's fragments that were here at its first check.
    fn checked(&mut self, first: QueueHead) -> QueueHead {
        match self.first {
            Some(known) if (known.sender, known.index) == (first.sender, first.index) => known,
            _ => *self.first.insert(first),
        }
    }

    /// Updates the members that the group waits for.
    ///
    /// Returns those that have kept it waiting long enough to be reported.
    fn check(&mut self, now: Instant, late: Vec<UserName>, what: Option<WaitedFor>) -> Vec<UserName> {
        self.check_at = (!late.is_empty() || what.is_some()).then(|| now + self.limit / CHECKS);
        self.waits.retain(|name, _| late.contains(name));
        let mut long = Vec::new();
        for name in late {
            let fresh = Wait { what, since: now, is_reported: false };
            let wait = self.waits.entry(name).or_insert(fresh);
            if wait.what != what && !wait.is_reported {
                *wait = fresh;
            }
            if !wait.is_reported && now.since(wait.since) >= self.limit {
                wait.is_reported = true;
                long.push(name);
            }
        }
        long
    }

    /// Whether a wait for this member will soon be reported. A resting member must have a chance to speak before.
    pub(super) fn may_blame(&self, now: Instant, member: UserName) -> bool {
        self.waits.get(&member).is_some_and(|wait| now.since(wait.since) >= self.limit / CHECKS)
    }

    /// Returns the time of the next check.
    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        self.check_at.map(|at| Wakeup { at, reason: "group: report a member that it waits for" })
    }
}

impl Group {
    /// Schedules a check if something waits.
    pub(super) fn watch(&mut self, now: Instant) {
        let waits_in = |live: &ActiveView| {
            live.multicast.is_frozen() || live.first().is_some() || !self.outbox.is_empty()
        };
        let waits = || self.live.as_ref().is_some_and(waits_in);
        if self.notices.check_at.is_none() && (waits() || self.deliveries.late_source().is_some()) {
            self.notices.check_at = Some(now + self.notices.limit / CHECKS);
        }
    }

    /// Gives the notices that have become due.
    pub(super) fn advance_notices(&mut self, now: Instant, mesh: &Mesh) {
        self.notices.limit = self.notices.usual_limit;
        // A node that puts up with slow links would otherwise report a wait for every message.
        if mesh.rests() || mesh.suspect_after() > mesh.configured() {
            self.notices.limit = self.notices.usual_limit.max(mesh.repeat_after(Duration::ZERO) * 4);
        }
        self.watch(now);
        let group = self.name;
        if self.notices.is_alone(now, mesh) {
            self.deliveries.push(now, Event::Alone { group });
        }
        if self.notices.check_at.is_none_or(|at| at > now) {
            return;
        }
        let source = self.deliveries.late_source();
        let (mut late, what) = match &self.live {
            Some(live) if live.multicast.is_frozen() => (self.membership.awaited(), None),
            Some(_) if source.is_some() => (Vec::new(), None),
            Some(live) if live.first().is_none() && !self.outbox.is_empty() => {
                let len = self.outbox.next_len(live.has_batches());
                let late = len.map(|len| live.holding_back(len)).unwrap_or_default();
                (late, Some(WaitedFor::Room(live.multicast.own_progress())))
            }
            Some(live) => {
                let first = live.first().map(|first| self.notices.checked(first));
                let late = first.map(|first| live.late(first)).unwrap_or_default();
                (late, first.map(|first| WaitedFor::Order(first.sender, first.index)))
            }
            None => (Vec::new(), None),
        };
        late.extend(source);
        late.retain(|&name| name != self.membership.me().name);
        for member in self.notices.check(now, late, what) {
            self.deliveries.report_wait(now, member);
        }
        self.pass_on_waits(now, mesh);
    }

    /// Tells the membership whom the group has waited for, so that it can leave out a member with bad links.
    fn pass_on_waits(&mut self, now: Instant, mesh: &Mesh) {
        for (name, wait) in self.notices.waits.iter().filter(|(_, wait)| wait.is_reported) {
            let mut members = self.membership.view().into_iter().flat_map(|view| &view.members);
            if let Some(member) = members.find(|member| member.name == *name).map(|member| member.id) {
                self.membership.handle_wait(now, mesh, member, wait.since);
            }
        }
    }

    /// Returns the nodes that a bad link keeps in another view.
    pub(crate) fn kept_out(&self, now: Instant, mesh: &Mesh) -> Vec<KeptOut> {
        self.membership.kept_out(now, mesh)
    }

    pub(crate) fn awaits_merge(&self, now: Instant, mesh: &Mesh) -> bool {
        self.membership.awaits_merge(now, mesh)
    }

    /// Returns the next report about a node that a bad link keeps out.
    pub(crate) fn poll_kept_out(&mut self) -> Option<KeptOut> {
        self.membership.poll_kept_out()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{MemberId, ViewId};
    use crate::membership::View;
    use crate::wire::membership::Digest;

    const MS: Duration = Duration::from_millis(1);

    fn name(text: &str) -> UserName {
        text.parse().unwrap()
    }

    fn notices() -> GroupNotices {
        GroupNotices::new(2_000 * MS)
    }

    /// Checks a group ten times, 125 ms apart, with the members `late` each time. Returns the number of notices.
    fn reported(
        notices: &mut GroupNotices,
        state: impl Fn(u32) -> (Vec<UserName>, Option<WaitedFor>),
    ) -> Vec<(u32, UserName)> {
        let mut reported = Vec::new();
        for check in 0..10 {
            let (late, what) = state(check);
            let now = Instant::ZERO + 125 * MS * check;
            reported.extend(notices.check(now, late, what).into_iter().map(|name| (check, name)));
        }
        reported
    }

    #[test]
    fn a_long_wait_for_one_member_is_reported_once() {
        let cid = name("cid");
        assert_eq!(reported(&mut notices(), |_| (vec![cid], Some(WaitedFor::Order(1, 7)))), [(4, cid)]);
        assert_eq!(reported(&mut notices(), |_| (vec![cid], None)), [(4, cid)]);
        assert_eq!(GroupNotices::new(200 * MS).limit, 100 * MS);
    }

    #[test]
    fn short_waits_for_one_message_after_the_other_are_not_reported() {
        let cid = name("cid");
        assert_eq!(
            reported(&mut notices(), |check| (vec![cid], Some(WaitedFor::Order(1, u64::from(check) / 2)))),
            []
        );
        assert_eq!(reported(&mut notices(), |check| (vec![cid; usize::from(check % 3 > 0)], None)), []);
    }

    #[test]
    fn a_reported_wait_continues_when_the_next_message_waits_for_the_same_member() {
        let cid = name("cid");
        let what = |check| (check < 6).then_some(WaitedFor::Order(1, 7));
        assert_eq!(reported(&mut notices(), |check| (vec![cid], what(check))), [(4, cid)]);
    }

    #[test]
    fn a_reported_wait_ends_with_the_next_view() {
        let (mut notices, cid) = (notices(), name("cid"));
        assert_eq!(reported(&mut notices, |_| (vec![cid], None)), [(4, cid)]);
        let coordinator = MemberId { incarnation: Incarnation(1), join: 0 };
        let view = View { id: ViewId { number: 2, coordinator }, members: Vec::new() };
        let installed = Installed {
            view,
            cut: None,
            position: 0,
            joined: Vec::new(),
            left: Vec::new(),
            lost: Vec::new(),
            merged: false,
            origins: Vec::new(),
            backlogs: Vec::new(),
            known: Digest::default(),
            out: false,
        };
        assert_eq!(notices.installed("lobby".parse().unwrap(), &installed), []);
        assert_eq!(reported(&mut notices, |_| (vec![cid], Some(WaitedFor::Order(1, 7)))), [(4, cid)]);
    }

    #[test]
    fn silence_is_reported_once_until_the_member_is_back() {
        let (mut notices, group, cid) = (notices(), "lobby".parse().unwrap(), name("cid"));
        assert_eq!(notices.back(group, cid), None);
        for _ in 0..2 {
            assert_eq!(notices.suspected(group, cid), Some(Event::Suspected { group, member: cid }));
            assert_eq!(notices.suspected(group, cid), None);
            assert_eq!(notices.back(group, cid), Some(Event::Back { group, member: cid }));
            assert_eq!(notices.back(group, cid), None);
        }
    }
}
