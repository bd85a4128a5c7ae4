//! Checks the notices that members get about others.
//!
//! - A member that leaves a view without having asked to was reported as not responding before, to all that see it
//!   leave.
//! - A member that was reported as not responding, and is in the view at the end, was reported as back.
//! - A member is informed if its view stays beside a full one, if deaths alone have left it alone, or if it waits in
//!   `total` or `safe` only for a dead member.
//! - No notice is impossible or given twice.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, MemberId, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{ViewInfo, ViewMember};
use decury::order::Order;

use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent, Noticed};
use crate::sim::host_id::HostId;
use crate::sim::members::{SimMembers, Stay};

/// Time within which a member learns that it is alone.
///
/// History that comes before the view may delay it for a second.
const ALONE_WITHIN: Duration = Duration::from_secs(3);
/// Time within which nodes reach each other again after a link has healed.
const SETTLED_AFTER: Duration = Duration::from_secs(5);
/// Time within which a wait is reported.
///
/// It is half a second, counted again when the group comes to wait for another message.
const WAIT_WITHIN: Duration = Duration::from_millis(1_700);
/// Time for which a resting member takes a stopped host or a bad link for a slow network, and reports waits later.
const SLOWNESS_FADES: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default)]
pub(super) struct NoticeCheck {
    /// Users reported to each member as not responding, and not yet as back.
    silent: BTreeMap<MemberId, BTreeSet<UserName>>,
    /// Members that were informed in their current view that they are alone.
    alone: BTreeSet<MemberId>,
    /// Members that have ever asked to join each group.
    joined: BTreeMap<GroupName, BTreeSet<MemberId>>,
    /// Members that were informed in their current view that it does not merge.
    apart: BTreeSet<MemberId>,
    /// Members that have ever asked to leave, or have left.
    leavers: BTreeSet<MemberId>,
    /// The node that each host runs.
    running: BTreeMap<HostId, Incarnation>,
    /// Nodes whose users have quit. They also leave the groups whose joins they have not reported yet.
    ending: BTreeSet<Incarnation>,
    /// Living members that left a view without a notice.
    ///
    /// They must have left the group by themselves, which a session may do and then reports soon.
    owed: BTreeMap<MemberId, String>,
    /// Members left alone by deaths without having been informed yet, and since when.
    lonely: BTreeMap<MemberId, Instant>,
    /// Members with a message that cannot be ordered without a dead member, and since when they wait uninformed.
    waits: BTreeMap<MemberId, Instant>,
    /// Members that were informed of a wait in their current view, which happens only once.
    waiting: BTreeSet<MemberId>,
    /// Whether any link is disturbed.
    is_disturbed: bool,
    /// When this last changed.
    disturbed_at: Instant,
    /// Until when any host is stopped or reads nothing.
    stopped_until: Instant,
    resting: BTreeSet<HostId>,
    /// Time of the last record.
    now: Instant,
}

fn current(roster: &SimMembers, member: MemberId) -> Option<&ViewInfo> {
    match &roster.seat(member)?.stay {
        Stay::In(view) => Some(view),
        _ => None,
    }
}

fn name(view: &ViewInfo, member: MemberId) -> Option<UserName> {
    view.members.iter().find(|ViewMember { id, .. }| *id == member).map(|&ViewMember { name, .. }| name)
}

impl NoticeCheck {
    fn noticed(&mut self, group: GroupName, member: MemberId, notice: Noticed, view: &ViewInfo) -> Verdict {
        match notice {
            Noticed::Alone => _ = self.lonely.remove(&member),
            Noticed::WaitingFor(_) => {
                self.waits.remove(&member);
                self.waiting.insert(member);
            }
            _ => {}
        }
        let silent = self.silent.entry(member).or_default();
        let among = |user: UserName| view.names().any(|name| name == user);
        let is_me = |user: UserName| name(view, member) == Some(user);
        match notice {
            Noticed::Suspected(user) if !among(user) || is_me(user) => {
                Err(format!("{member} reports {user}, which is not another member, as not responding"))
            }
            Noticed::Suspected(user) if !silent.insert(user) => {
                Err(format!("{member} reports twice that {user} is not responding"))
            }
            Noticed::Back(user) if !silent.remove(&user) => {
                Err(format!("{member} reports {user} as back, but did not report it as missing"))
            }
            Noticed::Alone if view.members.len() > 1 => {
                Err(format!("{member} reports that it is alone, in a view of {}", view.members.len()))
            }
            Noticed::Alone if !self.alone.insert(member) => {
                Err(format!("{member} reports twice that it is alone"))
            }
            Noticed::MergeRefused if self.joined.get(&group).is_none_or(|all| all.len() <= MEMBERS_MAX) => {
                Err(format!("{member} reports a full view beside its own, but all members fit in one"))
            }
            Noticed::MergeRefused if !self.apart.insert(member) => {
                Err(format!("{member} reports twice that its view does not merge"))
            }
            Noticed::Unreachable(user) if self.is_network_whole() => {
                Err(format!("{member} reports that it cannot reach {user}, but all links work"))
            }
            Noticed::WaitingFor(user) if is_me(user) => Err(format!("{member} reports waiting for itself")),
            _ => Ok(()),
        }
    }

    /// Whether for a while no link has been disturbed and no host stopped. Hosts may have died.
    fn is_network_whole(&self) -> bool {
        let whole_since = self.disturbed_at.max(self.stopped_until);
        !self.is_disturbed && self.now >= whole_since + SETTLED_AFTER
    }

    /// Checks that all notices due by now were given. The member's wait is over.
    fn due(&mut self, member: MemberId, at: Instant) -> Verdict {
        let late = |since: Option<Instant>, within| since.is_some_and(|since| at.since(since) > within);
        if late(self.lonely.remove(&member), ALONE_WITHIN) {
            return Err(format!("{member} did not report that it is alone"));
        }
        if late(self.waits.remove(&member), WAIT_WITHIN) {
            return Err(format!("{member} did not report which member it waits for"));
        }
        Ok(())
    }

    /// Whether this member's stay was ended only by its death.
    fn is_dead(&self, member: MemberId, roster: &SimMembers) -> bool {
        roster.seat(member).is_some_and(|seat| seat.stay == Stay::Over) && !self.leavers.contains(&member)
    }

    fn may_seem_slow(&self, member: MemberId, at: Instant, roster: &SimMembers) -> bool {
        let trouble_at = self.stopped_until.max(self.disturbed_at);
        let rests = roster.seat(member).is_some_and(|seat| self.resting.contains(&seat.host));
        rests && trouble_at > Instant::ZERO && at.since(trouble_at) < SLOWNESS_FADES
    }

    /// Handles a message sent by a member. It starts a wait if a dead member of the view is needed to order it.
    fn sends(&mut self, member: MemberId, at: Instant, roster: &SimMembers) {
        let Some(view) = current(roster, member) else { return };
        let is_placed = matches!(view.order, Order::Total | Order::Safe);
        let is_told = self.waiting.contains(&member);
        if is_placed
            && !is_told
            && !self.is_disturbed
            && at >= self.stopped_until
            && !self.may_seem_slow(member, at, roster)
            && view.members.iter().any(|&ViewMember { id, .. }| self.is_dead(id, roster))
        {
            self.waits.entry(member).or_insert(at);
        }
    }

    fn installs(&mut self, at: Instant, member: MemberId, view: &ViewInfo, before: &SimMembers) -> Verdict {
        self.due(member, at)?;
        let Some(former) = current(before, member) else { return Ok(()) };
        self.alone.remove(&member);
        self.apart.remove(&member);
        self.waiting.remove(&member);
        let mut others = former.members.iter().filter(|&&ViewMember { id, .. }| id != member).peekable();
        if view.members.len() == 1
            && others.peek().is_some()
            && others.all(|&ViewMember { id, .. }| self.is_dead(id, before))
        {
            self.lonely.insert(member, at);
        }
        let stays = |user: UserName| view.names().any(|name| name == user);
        let silent = self.silent.get(&member);
        let told = |user: &UserName| silent.is_some_and(|silent| silent.contains(user));
        let gone = former
            .members
            .iter()
            .filter(|ViewMember { id, name: user, .. }| !stays(*user) && !self.leavers.contains(id))
            .filter(|ViewMember { id, .. }| !self.ending.contains(&id.incarnation));
        for ViewMember { id, name: user, .. } in gone.filter(|ViewMember { name: user, .. }| !told(user)) {
            let what =
                format!("{user} is not in {}, but {member} never reported it as not responding", view.id);
            // A session may have joined without having reported it yet, and want to leave anyway.
            if before.seat(*id).is_some_and(|seat| seat.stay == Stay::Over) {
                return Err(what);
            }
            self.owed.insert(*id, what);
        }
        Ok(())
    }
}

impl NoticeCheck {
    /// Checks that all members in a view beside a full one of this group were informed.
    pub(super) fn are_told_apart(&self, group: GroupName, roster: &SimMembers) -> Verdict {
        let views = || {
            let seats = roster.wanted(group);
            seats.filter_map(|(member, _)| Some((member, current(roster, member)?)))
        };
        let full: BTreeSet<_> =
            views().filter(|(_, view)| view.members.len() >= MEMBERS_MAX).map(|(_, view)| view.id).collect();
        let mut beside = views().filter(|(_, view)| full.iter().any(|&id| id != view.id));
        match beside.find(|(member, _)| !self.apart.contains(member)) {
            Some((member, view)) => {
                Err(format!("{member} did not report that {} does not merge with a full view", view.id))
            }
            None => Ok(()),
        }
    }

    /// Clears what is no longer due after a disturbance.
    ///
    /// Nothing is due at the disturbed host. While any host stops or dies, the others may wait for changing reasons.
    fn disturb(&mut self, record: &HistoryRecord, before: &SimMembers) {
        let is_elsewhere =
            |member: &MemberId| before.seat(*member).is_some_and(|seat| seat.host != record.host);
        self.lonely.retain(|member, _| is_elsewhere(member));
        self.waits.clear();
    }
}

impl Check for NoticeCheck {
    fn promise(&self) -> &'static str {
        "notices"
    }

    fn observe(&mut self, record: &HistoryRecord, before: &SimMembers) -> Verdict {
        self.now = record.at;
        match &record.event {
            HostEvent::Joining { group, member } => {
                self.joined.entry(*group).or_default().insert(*member);
            }
            HostEvent::Leaving { member, .. } => {
                self.leavers.insert(*member);
                return self.due(*member, record.at);
            }
            HostEvent::Started { incarnation, .. } => _ = self.running.insert(record.host, *incarnation),
            HostEvent::Ending => {
                self.ending.extend(self.running.get(&record.host));
                let there = before.seats().filter(|(_, seat)| seat.host == record.host);
                self.leavers.extend(there.map(|(member, _)| member));
                self.disturb(record, before);
            }
            HostEvent::Left { member, .. } => {
                self.leavers.insert(*member);
                self.owed.remove(member);
                return self.due(*member, record.at);
            }
            HostEvent::Stopped(until) | HostEvent::DiskStalled(until) => {
                self.stopped_until = self.stopped_until.max(*until);
                self.disturb(record, before);
            }
            HostEvent::Disturbed(links) => {
                (self.is_disturbed, self.disturbed_at) = (!links.is_empty(), record.at);
                self.waits.clear();
            }
            HostEvent::Rests => _ = self.resting.insert(record.host),
            HostEvent::Sent { id, .. } => self.sends(id.sender, record.at, before),
            HostEvent::Delivered { member, delivery, .. } if delivery.id.sender == *member => {
                if self.waits.get(member).is_some_and(|since| record.at.since(*since) > WAIT_WITHIN) {
                    return Err(format!("{member} did not report which member it waits for"));
                }
                self.waits.remove(member);
            }
            HostEvent::Killed => {
                self.disturb(record, before);
                self.owed
                    .retain(|member, _| before.seat(*member).is_some_and(|seat| seat.host != record.host));
            }
            HostEvent::Noticed { group, member, notice } => {
                if let Some(view) = current(before, *member) {
                    return self.noticed(*group, *member, *notice, view);
                }
            }
            HostEvent::View { member, view: new, change: Some(_), .. } => {
                return self.installs(record.at, *member, new, before);
            }
            _ => {}
        }
        Ok(())
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        let groups: BTreeSet<GroupName> = roster.seats().map(|(_, seat)| seat.group).collect();
        groups.into_iter().try_for_each(|group| self.are_told_apart(group, roster))?;
        if let Some((_, what)) = self.owed.pop_first() {
            return Err(what);
        }
        let lonely: Vec<MemberId> = self.lonely.keys().copied().collect();
        lonely.into_iter().try_for_each(|member| self.due(member, self.now))?;
        for (&member, silent) in &self.silent {
            let Some(view) = current(roster, member) else { continue };
            if let Some(ViewMember { name: user, .. }) =
                view.members.iter().find(|ViewMember { name: user, .. }| silent.contains(user))
            {
                return Err(format!("{member} reported {user} as not responding, but never as back"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::{ScriptedHistory, member};

    const PROMISE: &str = "notices";

    fn user(host: usize) -> UserName {
        format!("n{host}").parse().unwrap()
    }

    /// Creates a group in its first view, whose members get only the notices that a test records.
    fn quiet(hosts: &[usize]) -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, hosts);
        story.keeps_quiet();
        story
    }

    fn notice(story: &mut ScriptedHistory, host: usize, notice: Noticed) {
        story.tell(host, HostEvent::Noticed { group: "g".parse().unwrap(), member: member(host), notice });
    }

    #[test]
    fn silence_reported_before_the_view_and_a_reported_return_are_fine() {
        let mut story = quiet(&[0, 1]);
        for host in [0, 1] {
            notice(&mut story, host, Noticed::WaitingFor(user(1 - host)));
            notice(&mut story, host, Noticed::Suspected(user(1 - host)));
            story.view(2 + host as u64, &[host]);
            notice(&mut story, host, Noticed::Alone);
            notice(&mut story, host, Noticed::Back(user(1 - host)));
        }
        story.view(4, &[0, 1]);
        story.end();
        story.holds();
    }

    /// Creates a story in which the death of the other host leaves host 0 alone.
    fn left_alone() -> ScriptedHistory {
        let mut story = quiet(&[0, 1]);
        story.kill(1);
        notice(&mut story, 0, Noticed::Suspected(user(1)));
        story.view(2, &[0]);
        story
    }

    #[test]
    fn an_isolated_member_without_a_notice_is_found() {
        for is_told in [true, false] {
            let mut story = left_alone();
            if is_told {
                notice(&mut story, 0, Noticed::Alone);
            }
            story.wait(ALONE_WITHIN * 2);
            story.leave(0);
            if is_told { story.holds() } else { story.breaks(PROMISE) }
        }
        let mut story = left_alone();
        story.leave(0);
        story.holds();
    }

    #[test]
    fn a_wait_for_a_dead_member_without_a_notice_is_found() {
        for (order, is_told, is_right) in [
            (Order::Total, true, true),
            (Order::Total, false, false),
            (Order::Safe, false, false),
            (Order::Causal, false, true),
        ] {
            let mut story = ScriptedHistory::new(order);
            story.view(1, &[0, 1, 2]);
            story.kill(2);
            story.send(0, 1);
            if is_told {
                notice(&mut story, 0, Noticed::WaitingFor(user(2)));
            }
            story.wait(WAIT_WITHIN * 2);
            story.view(2, &[0, 1]);
            if is_right { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_leaver_goes_without_a_notice() {
        let mut story = quiet(&[0, 1]);
        story.leave(1);
        story.view(2, &[0]);
        story.holds();
    }

    #[test]
    fn a_member_that_leaves_unasked_goes_without_a_notice_and_one_that_does_not_leave_is_seen() {
        for leaves in [true, false] {
            let mut story = quiet(&[0, 1]);
            story.view(2, &[0]);
            if leaves {
                story.left(1);
            }
            story.end();
            if leaves { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_member_that_vanishes_without_a_notice_is_found() {
        let mut story = quiet(&[0, 1, 2]);
        story.kill(2);
        notice(&mut story, 0, Noticed::Suspected(user(1)));
        story.view(2, &[0, 1]);
        story.breaks(PROMISE);
    }

    #[test]
    fn a_return_without_a_notice_is_found() {
        let mut story = quiet(&[0, 1]);
        notice(&mut story, 0, Noticed::Suspected(user(1)));
        story.end();
        story.breaks(PROMISE);
    }

    /// Creates a view of ten members and another view of two.
    fn full() -> ScriptedHistory {
        let mut story = quiet(&[0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
        story.view(2, &[10, 11]);
        story
    }

    #[test]
    fn each_view_beside_a_full_one_needs_a_notice() {
        let mut story = full();
        notice(&mut story, 10, Noticed::MergeRefused);
        story.end();
        story.breaks(PROMISE);

        let mut story = full();
        [10, 11].into_iter().for_each(|host| notice(&mut story, host, Noticed::MergeRefused));
        story.view(3, &[10, 11, 12]);
        [10, 11].into_iter().for_each(|host| notice(&mut story, host, Noticed::MergeRefused));
        story.end();
        story.breaks(PROMISE);

        let mut story = full();
        [10, 11].into_iter().for_each(|host| notice(&mut story, host, Noticed::MergeRefused));
        story.end();
        story.holds();
    }

    #[test]
    fn a_refused_merge_is_reported_once_and_only_beside_a_full_view() {
        let mut story = full();
        for _ in 0..2 {
            notice(&mut story, 10, Noticed::MergeRefused);
        }
        story.breaks(PROMISE);
    }

    #[test]
    fn false_and_repeated_notices_are_found() {
        for wrong in [
            &[Noticed::Suspected(user(7))][..],
            &[Noticed::Suspected(user(0))],
            &[Noticed::Suspected(user(1)), Noticed::Suspected(user(1))],
            &[Noticed::Back(user(1))],
            &[Noticed::Alone],
            &[Noticed::WaitingFor(user(0))],
            &[Noticed::MergeRefused],
            &[Noticed::Unreachable(user(2))],
        ] {
            let mut story = quiet(&[0, 1]);
            story.wait(SETTLED_AFTER * 2);
            wrong.iter().for_each(|wrong| notice(&mut story, 0, *wrong));
            story.breaks(PROMISE);
        }
    }
}
