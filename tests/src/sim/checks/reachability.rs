//! Reach: members that can reach each other over good links are not suspected, whatever happens to other links.
//!
//! This covers members that have been in one strongly connected part of the graph of good links for long enough, with
//! only members of the same view in between. A link counts if it has had no fault at all for that long, and a host if
//! its program has run undisturbed for that long. So the promise covers only links that are good or cut, not bad
//! ones. A resting member learns of a dead link only when it asks, so many of them at once are an excuse for a while.
//!
//! Promised: "Once two members have met, neither suspects the other while a route of good links exists. In idle mode, the group
//! can still split briefly if five or more links fail within half a minute."

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{MemberId, UserName};
use decury::base::time::Instant;
use decury::endpoint::{ViewInfo, ViewMember};

use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent, Noticed};
use crate::sim::host_id::HostId;
use crate::sim::members::{SimMember, SimMembers, Stay};

/// Number of links, each in one direction, that may fail together among resting members.
const UNNOTICED_MAX: usize = 4;
/// Time within which keepalives have tried all links.
const NOTICED_AFTER: Duration = Duration::from_secs(30);

#[derive(Clone, Debug, Default)]
pub(super) struct ReachCheck {
    /// How long is long enough. Until this is set, nothing is checked.
    patience: Option<Duration>,
    disturbed: BTreeSet<(HostId, HostId)>,
    /// When each link has last begun to fail.
    failed_at: BTreeMap<(HostId, HostId), Instant>,
    resting: BTreeSet<HostId>,
    /// Since when each link has been good, if it was not always so.
    good_since: BTreeMap<(HostId, HostId), Instant>,
    /// Since when each host's program has been running.
    runs_since: BTreeMap<HostId, Instant>,
    /// Since when each member has had the others in its view.
    together_since: BTreeMap<MemberId, BTreeMap<MemberId, Instant>>,
    /// The newest view with each member in it that any member has reported.
    newest: BTreeMap<MemberId, ViewInfo>,
    /// Suspicions that break the promise, unless they came with a view.
    ///
    /// In that case other members had the suspicion, and may have had a reason.
    doubts: Vec<Doubt>,
}

#[derive(Clone, Debug)]
struct Doubt {
    at: Instant,
    member: MemberId,
    peer: ViewMember,
    /// Whether it came with a view in which the member is alone.
    is_alone: bool,
    what: String,
}

impl ReachCheck {
    pub(super) fn expect(&mut self, patience: Duration) {
        self.patience = Some(patience);
    }

    fn disturb(&mut self, at: Instant, links: &BTreeSet<(HostId, HostId)>) {
        let healed = self.disturbed.difference(links).map(|link| (*link, at));
        self.good_since.extend(healed);
        self.failed_at.extend(links.difference(&self.disturbed).map(|link| (*link, at)));
        self.disturbed = links.clone();
    }

    fn view(&mut self, at: Instant, member: MemberId, view: &ViewInfo) {
        let before = self.together_since.remove(&member).unwrap_or_default();
        let since = |other| (other, before.get(&other).copied().unwrap_or(at));
        let now = view.members.iter().map(|ViewMember { id: other, .. }| since(*other)).collect();
        self.together_since.insert(member, now);
        for other in &view.members {
            if self.newest.get(&other.id).is_none_or(|newest| newest.id < view.id) {
                self.newest.insert(other.id, view.clone());
            }
        }
    }

    /// Returns the first suspicion that breaks the promise.
    ///
    /// A member ends up alone if the others have a new view without it, whether or not each has reported that view.
    fn judge(&mut self) -> Verdict {
        let is_left_behind = |doubt: &Doubt| {
            let theirs = self.newest.get(&doubt.peer.id);
            doubt.is_alone && theirs.is_some_and(|view| view.members.iter().all(|one| one.id != doubt.member))
        };
        self.doubts.drain(..).find(|doubt| !is_left_behind(doubt)).map_or(Ok(()), |doubt| Err(doubt.what))
    }

    /// Returns the number of links between these hosts that have failed recently.
    fn unnoticed(&self, at: Instant, hosts: &BTreeSet<HostId>) -> usize {
        let recent = self.failed_at.iter().filter(|(_, failed_at)| at.since(**failed_at) < NOTICED_AFTER);
        recent.filter(|((from, to), _)| hosts.contains(from) && hosts.contains(to)).count()
    }

    /// Returns a doubt if the member has had this peer in reach for long enough.
    fn doubt(&self, at: Instant, member: MemberId, peer: UserName, roster: &SimMembers) -> Option<Doubt> {
        let patience = self.patience.filter(|patience| at.since(Instant::ZERO) > *patience)?;
        let is_old = |since: Instant| at.since(since) >= patience;
        let view = roster.seat(member).and_then(view_of)?;
        let together = self.together_since.get(&member);
        let counts = |other: &MemberId| {
            let seat = roster.seat(*other)?;
            let same = view_of(seat).is_some_and(|theirs| theirs.id == view.id);
            let since = together.and_then(|together| together.get(other))?;
            let runs = self.runs_since.get(&seat.host)?;
            (same && is_old(*since) && is_old(*runs)).then_some(seat.host)
        };
        let hosts: BTreeMap<MemberId, HostId> = view
            .members
            .iter()
            .filter_map(|ViewMember { id: other, .. }| Some((*other, counts(other)?)))
            .collect();
        let peer = *view.members.iter().find(|member| member.name == peer)?;
        let (&here, &there) = hosts.get(&member).zip(hosts.get(&peer.id))?;
        let good = |from: HostId, to: HostId| {
            let since = self.good_since.get(&(from, to)).copied().unwrap_or(Instant::ZERO);
            !self.disturbed.contains(&(from, to)) && is_old(since)
        };
        let all: BTreeSet<HostId> = hosts.into_values().collect();
        if !all.is_disjoint(&self.resting) && self.unnoticed(at, &all) > UNNOTICED_MAX {
            return None;
        }
        let what = format!("{here} suspects {there}, though for {patience:?} both have been in reach");
        let is_in_reach = leads(&all, here, there, good) && leads(&all, there, here, good);
        is_in_reach.then_some(Doubt { at, member, peer, is_alone: false, what })
    }
}

fn view_of(seat: &SimMember) -> Option<&ViewInfo> {
    match &seat.stay {
        Stay::In(view) | Stay::Leaving(_, Some(view)) => Some(view),
        _ => None,
    }
}

/// Whether good links lead from one host to the other.
fn leads(all: &BTreeSet<HostId>, from: HostId, to: HostId, good: impl Fn(HostId, HostId) -> bool) -> bool {
    let mut reached = BTreeSet::from([from]);
    let mut next = vec![from];
    while let Some(at) = next.pop() {
        let further = all.iter().filter(|&&host| good(at, host));
        next.extend(further.filter(|&&host| reached.insert(host)));
    }
    reached.contains(&to)
}

impl Check for ReachCheck {
    fn promise(&self) -> &'static str {
        "reach"
    }

    fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Verdict {
        if let HostEvent::View { member, view, .. } = &record.event {
            let is_in =
                |name: UserName| view.members.iter().any(|ViewMember { name: other, .. }| *other == name);
            let came_with_it =
                |doubt: &Doubt| (doubt.at, doubt.member) == (record.at, *member) && !is_in(doubt.peer.name);
            // A member that is alone in its view cannot have the suspicion from others.
            let has_others = view.members.len() > 1;
            self.doubts.retain(|doubt| !has_others || !came_with_it(doubt));
            self.doubts.iter_mut().for_each(|doubt| doubt.is_alone |= came_with_it(doubt));
        }
        if self.doubts.iter().any(|doubt| doubt.at < record.at) {
            self.judge()?;
        }
        match &record.event {
            HostEvent::Disturbed(links) => self.disturb(record.at, links),
            HostEvent::Started { .. } => _ = self.runs_since.insert(record.host, record.at),
            HostEvent::Stopped(until) => _ = self.runs_since.insert(record.host, *until),
            HostEvent::Rests => _ = self.resting.insert(record.host),
            HostEvent::Killed => _ = self.runs_since.remove(&record.host),
            HostEvent::View { member, view, .. } => self.view(record.at, *member, view),
            HostEvent::Noticed { member, notice: Noticed::Suspected(peer), .. } => {
                self.doubts.extend(self.doubt(record.at, *member, *peer, before));
            }
            _ => {}
        }
        Ok(())
    }

    fn finish(&mut self, _roster: &SimMembers) -> Verdict {
        self.judge()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::ScriptedHistory;

    const PATIENCE: Duration = Duration::from_secs(5);

    /// A view of four, in which only these links are good from the start. After `wait`, n0 suspects n1.
    fn story(good: &[(usize, usize)], wait: Duration) -> ScriptedHistory {
        let mut story = connected(good);
        story.wait(wait);
        story.suspects(0, 1);
        story
    }

    fn connected(good: &[(usize, usize)]) -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1, 2, 3]);
        story.expect_reach(PATIENCE);
        story.disturb(|from, to| !good.contains(&(from, to)));
        story
    }

    #[test]
    fn a_member_long_in_reach_over_others_must_not_be_suspected() {
        for good in
            [&[(0, 1), (1, 0)][..], &[(0, 1), (1, 2), (2, 0)], &[(0, 2), (2, 3), (3, 1), (1, 2), (2, 0)]]
        {
            let mut story = story(good, PATIENCE * 2);
            story.end();
            story.breaks("reach");
        }
    }

    #[test]
    fn a_member_out_of_reach_or_only_briefly_in_reach_may_be_suspected() {
        story(&[(0, 1), (1, 2), (2, 3)], PATIENCE * 2).holds();
        story(&[], PATIENCE * 2).holds();
        story(&[(0, 1), (1, 0)], PATIENCE / 2).holds();
    }

    #[test]
    fn a_suspicion_that_came_with_a_view_is_excused_unless_the_member_is_alone() {
        for others in [&[2][..], &[]] {
            let mut story = connected(&[(0, 1), (1, 0)]);
            story.wait(PATIENCE * 2);
            story.view_with(0, (2, &[&[0], others].concat()), &[], 1);
            story.end();
            if others.is_empty() { story.breaks("reach") } else { story.holds() }
        }
    }

    #[test]
    fn a_relay_that_was_stopped_or_restarted_or_is_elsewhere_does_not_count() {
        let over = [(0, 2), (2, 1), (1, 2), (2, 0)];
        for what in 0..4 {
            let mut story = connected(&over);
            story.wait(PATIENCE * 2);
            match what {
                0 => story.stop(2, PATIENCE / 2),
                1 => story.kill(2),
                2 => story.view_with(2, (2, &[2, 3]), &[], 1),
                _ => story.disturb(|from, to| (from, to) == (2, 1)),
            }
            story.suspects(0, 1);
            story.holds();
        }
        let mut story = connected(&over);
        story.wait(PATIENCE * 2);
        story.disturb(|from, to| (from, to) == (3, 1));
        story.suspects(0, 1);
        story.end();
        story.breaks("reach");
    }
}
