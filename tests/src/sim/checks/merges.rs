//! Merged sides: when sides of a group merge, their members exchange the messages that they lack.
//!
//! At the end of a run, all members of a view have delivered the same messages, live or caught up. A member may lack
//! messages sent before it joined, or before a gap that it reported. Messages that a member of another side had
//! delivered at the merge must arrive even after a gap, if the two members have stayed together since. The only
//! excuse is a gap after which the message counts as known.
//!
//! A node that returns, restarted or not, still has the messages that it had kept, and the other members get them too.
//!
//! Caught-up messages follow right after a view. Those that only one other side had delivered come in the order of
//! one of its members. A member reports a gap only if it lacks a message.
//!
//! Promised: "Members that return get what they missed, if the others still have it."
//!
//! Promised: "The library may never get those messages"

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupName, MemberId, MessageId, ViewId};
use decury::base::limits::{STORE_BYTES, STORE_MESSAGES};
use decury::endpoint::ViewMember;

use super::disks::Disks;
use super::mail_readers::MailReaders;
use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::members::{SimMembers, Stay};

#[derive(Clone, Debug, Default)]
pub(super) struct MergeCheck {
    members: BTreeMap<MemberId, MergedMember>,
    /// The group of each message, and the number of the record in which it was sent.
    sent: BTreeMap<MessageId, (u64, GroupName)>,
    records: u64,
    disks: Disks,
    mail: MailReaders,
}

/// The history of one member.
#[derive(Clone, Debug, Default)]
struct MergedMember {
    /// Number of the record of its first view.
    joined: u64,
    views: Vec<InstalledView>,
    /// Messages that it has delivered, live or caught up, in order.
    heard: Vec<MessageId>,
    bytes: usize,
    /// Whether it has delivered a live message in its current view.
    is_live: bool,
    has_left: bool,
}

/// A view at one member.
#[derive(Clone, Debug)]
struct InstalledView {
    group: GroupName,
    view: ViewId,
    members: Vec<MemberId>,
    /// Number of messages that the member had delivered before it.
    heard: usize,
    /// Number of messages that it caught up on with this view.
    told: usize,
    /// Number of the record in which it reported a gap.
    gap: Option<u64>,
}

impl Check for MergeCheck {
    fn promise(&self) -> &'static str {
        "history after merges"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        self.mail.observe(record);
        self.records += 1;
        self.disks.observe(record);
        match &record.event {
            HostEvent::Sent { group, id, .. } => _ = self.sent.insert(*id, (self.records, *group)),
            HostEvent::View { group, member, view, change } => {
                let kept = change.is_none().then(|| self.kept(*group, *member));
                let seen = self.members.entry(*member).or_default();
                if let Some((heard, bytes)) = kept {
                    (seen.joined, seen.heard, seen.bytes) = (self.records, heard, bytes);
                }
                let members = view.members.iter().map(|&ViewMember { id: member, .. }| member).collect();
                let (group, view, heard) = (*group, view.id, seen.heard.len());
                seen.views.push(InstalledView { group, view, members, heard, told: 0, gap: None });
                seen.is_live = false;
            }
            HostEvent::Delivered { member, delivery, .. } => {
                let seen = self.members.entry(*member).or_default();
                seen.hear(delivery.id, delivery.payload.len());
                seen.is_live = true;
            }
            HostEvent::CaughtUp { group, member, delivery } => {
                let seen = self.members.entry(*member).or_default();
                seen.hear(delivery.id, delivery.payload.len());
                if seen.is_live && !self.mail.contains(*group, record.host) {
                    return Err(format!("{member} catches up on {} after live messages", delivery.id));
                }
                if let Some(view) = seen.views.last_mut().filter(|_| !seen.is_live) {
                    view.told += 1;
                }
            }
            HostEvent::Gap { group, member } => {
                let seen = self.members.entry(*member).or_default();
                if seen.is_live && !self.mail.contains(*group, record.host) {
                    return Err(format!("{member} reports a gap after live messages"));
                }
                if let Some(view) = seen.views.last_mut() {
                    view.gap = Some(self.records);
                }
            }
            HostEvent::Left { member, .. } => self.members.entry(*member).or_default().has_left = true,
            _ => {}
        }
        Ok(())
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        let mut views: BTreeMap<(GroupName, ViewId), BTreeSet<MemberId>> = BTreeMap::new();
        for (member, seat) in roster.seats() {
            if let Stay::In(view) = &seat.stay {
                views.entry((seat.group, view.id)).or_default().insert(member);
            }
        }
        for ((_, view), members) in &views {
            for (member, other) in members.iter().flat_map(|a| members.iter().map(move |b| (a, b))) {
                self.compare(*member, *other, *view)?;
            }
        }
        for member in views.values().flatten() {
            for other in self.members.keys().filter(|other| *other != member) {
                self.judge_merge(*member, *other)?;
            }
        }
        for (member, seen) in &self.members {
            for (n, _) in seen.views.iter().enumerate().skip(1) {
                self.judge_order(*member, seen, n)?;
                self.judge_gap(*member, seen, n)?;
            }
        }
        Ok(())
    }
}

impl MergedMember {
    fn hear(&mut self, id: MessageId, bytes: usize) {
        self.heard.push(id);
        self.bytes += bytes;
    }

    fn outgrows_the_store(&self) -> bool {
        self.heard.len() > STORE_MESSAGES || self.bytes > STORE_BYTES
    }

    /// Returns the position of the view in which this member met another one from another side for good.
    ///
    /// The position may differ between the two members, so both are returned. They have not parted since.
    fn met(&self, other: &MergedMember) -> Option<(usize, usize)> {
        let both = self.views.iter().rev().zip(other.views.iter().rev());
        let together = both.take_while(|(mine, theirs)| mine.view == theirs.view).count();
        let first = |member: &MergedMember| Some(member.views.len() - together).filter(|&at| at > 0);
        (together > 0).then_some(())?;
        first(self).zip(first(other))
    }

    /// Returns the messages that it caught up on with its `n`th view.
    fn told(&self, n: usize) -> &[MessageId] {
        let view = &self.views[n];
        &self.heard[view.heard..view.heard + view.told]
    }

    /// Returns its view before this one, and the messages that it had delivered by then.
    ///
    /// Returns `None` if it has not installed this view, or this is its first one.
    fn came(&self, view: ViewId) -> Option<(ViewId, &[MessageId])> {
        let n = self.views.iter().position(|installed| installed.view == view)?;
        let former = self.views.get(n.checked_sub(1)?)?;
        Some((former.view, &self.heard[..self.views[n].heard]))
    }

    /// Returns the messages that it had before its first view.
    fn kept(&self) -> &[MessageId] {
        &self.heard[..self.views.first().map_or(0, |first| first.heard)]
    }

    fn is_new_in(&self, view: ViewId) -> bool {
        self.views.first().is_some_and(|first| first.view == view)
    }
}

impl MergeCheck {
    /// Returns the messages that a member has kept of its earlier stay in a group, in this run or an earlier one.
    fn kept(&self, group: GroupName, member: MemberId) -> (Vec<MessageId>, usize) {
        let first = MemberId { join: 0, ..member };
        let mut stays = self.members.range(first..member).rev().map(|(_, stay)| stay);
        if let Some(stay) = stays.find(|stay| stay.views.iter().any(|view| view.group == group)) {
            return (stay.heard.clone(), stay.bytes);
        }
        let messages = self.disks.messages(member.incarnation, group);
        let bytes = messages.iter().map(|message| message.payload.len()).sum();
        (messages.iter().map(|message| message.id).collect(), bytes)
    }

    /// Returns the first of these messages that this member lacks without an excuse.
    ///
    /// Messages sent before it joined don't count. `is_excused` gets a message's id and the number of the record in
    /// which it was sent.
    fn lacks(
        &self,
        member: &MergedMember,
        messages: &[MessageId],
        is_excused: impl Fn(MessageId, u64) -> bool,
    ) -> Option<MessageId> {
        let heard: BTreeSet<MessageId> = member.heard.iter().copied().collect();
        let sent =
            |id: &MessageId| self.sent.get(id).map(|&(sent, _)| sent).filter(|&sent| sent > member.joined);
        let lacks =
            |id: &MessageId| !heard.contains(id) && sent(id).is_some_and(|sent| !is_excused(*id, sent));
        messages.iter().copied().find(lacks)
    }

    /// Checks that a member has delivered what another member of its view has.
    fn compare(&self, member: MemberId, other: MemberId, view: ViewId) -> Verdict {
        let (Some(seen), Some(others)) = (self.members.get(&member), self.members.get(&other)) else {
            return Ok(());
        };
        let last_gap = seen.views.iter().filter_map(|view| view.gap).max();
        match self.lacks(seen, &others.heard, |_, sent| last_gap.is_some_and(|gap| sent < gap)) {
            Some(id) => Err(format!("in {view}, {other} has delivered {id}, but {member} has not")),
            None => Ok(()),
        }
    }

    /// Checks that a member has delivered what another one had delivered when their sides merged for good.
    fn judge_merge(&self, member: MemberId, other: MemberId) -> Verdict {
        let (Some(seen), Some(others)) = (self.members.get(&member), self.members.get(&other)) else {
            return Ok(());
        };
        if seen.outgrows_the_store() || others.outgrows_the_store() {
            return Ok(());
        }
        let Some((mine, theirs)) = seen.met(others) else { return Ok(()) };
        let is_excused = |id, sent| self.is_closed(member, &seen.views[..mine], id, sent);
        if let Some(id) = self.lacks(seen, &others.heard[..others.views[theirs].heard], is_excused) {
            let view = seen.views[mine].view;
            return Err(format!("{member} and {other} merged into {view}: {member} never got {id}"));
        }
        Ok(())
    }

    /// Whether a message counts as known since a gap in one of these views. Then it is not delivered any more.
    ///
    /// That is so if the member has delivered a newer message of that sender. It is also so if another member of the
    /// view lacked messages too, and its knowledge was taken over.
    fn is_closed(&self, member: MemberId, views: &[InstalledView], id: MessageId, sent: u64) -> bool {
        let Some(seen) = self.members.get(&member) else { return false };
        let gaps = views.iter().filter(|view| view.gap.is_some_and(|gap| sent < gap));
        let is_newer = |newer: &MessageId| newer.sender == id.sender && newer.count > id.count;
        let has_newer = || seen.heard.iter().any(is_newer);
        let knew_by_word = |other: &MemberId| {
            let other = self.members.get(other);
            other.is_none_or(|other| other.joined > sent || other.views.iter().any(|view| view.gap.is_some()))
        };
        let others =
            |gap: &InstalledView| gap.members.iter().any(|other| *other != member && knew_by_word(other));
        gaps.into_iter().any(|gap| has_newer() || others(gap))
    }

    /// Checks that a member catches up in an order that every other side can confirm.
    ///
    /// No two messages may be in the opposite order at all members of a side. If they are so at only some members,
    /// that is fine: members that come from different sides themselves have different orders, and several of them may
    /// have sent messages. Messages that two sides had delivered come from only one of them, so they are left out.
    /// So are those with which a mailbox has filled a hole, because each sender's order counts more. A member that has
    /// restarted or returned is a side of its own, with the messages that it has kept.
    ///
    /// Two sides may contradict each other by way of the senders' numbers. No order suits both then, and either may win.
    fn judge_order(&self, member: MemberId, seen: &MergedMember, n: usize) -> Verdict {
        let (told, view) = (seen.told(n), &seen.views[n]);
        if told.len() < 2 || seen.outgrows_the_store() {
            return Ok(());
        }
        let former = seen.views[n - 1].view;
        let mut sides: BTreeMap<String, Vec<&[MessageId]>> = BTreeMap::new();
        for id in &view.members {
            // A member that crashed before it reported anything may have sent what its disk had, in that order.
            let Some(other) = self.members.get(id) else { return Ok(()) };
            match other.came(view.view) {
                Some((side, _)) if side == former => {}
                Some((side, log)) => sides.entry(side.to_string()).or_default().push(log),
                None if other.is_new_in(view.view) => _ = sides.insert(id.to_string(), vec![other.kept()]),
                // This member crashed before its events were read. It may have sent anything.
                None => return Ok(()),
            }
        }
        for (side, logs) in &sides {
            let others = sides.iter().filter(|(other, _)| *other != side).flat_map(|(_, logs)| logs);
            let elsewhere: BTreeSet<&MessageId> = others.clone().flat_map(|log| log.iter()).collect();
            let is_demanded = |one, next| others.clone().any(|log| demands(log, told, (one, next)));
            let late: BTreeSet<MessageId> = logs.iter().flat_map(|log| filled_holes(log)).collect();
            let is_judged = |id: &MessageId| !elsewhere.contains(id) && !late.contains(id);
            let told: Vec<MessageId> = told.iter().copied().filter(is_judged).collect();
            if let Some((one, next)) = turned(&told, logs).find(|&(one, next)| !is_demanded(one, next)) {
                let view = view.view;
                return Err(format!(
                    "{member} caught up on {one} before {next} in {view}, but all of {side} delivered them in reverse"
                ));
            }
        }
        Ok(())
    }

    /// Checks that a reported gap is real. The member must lack a message that was sent by then.
    ///
    /// If the member has lost another member of the view since, or has left, any gap is allowed. The other one may
    /// have been unable to say that it had nothing to send.
    fn judge_gap(&self, member: MemberId, seen: &MergedMember, n: usize) -> Verdict {
        let InstalledView { group, view, ref members, gap, .. } = seen.views[n];
        let Some(gap) = gap else { return Ok(()) };
        let later = &seen.views[n + 1..];
        let loses = |later: &InstalledView| members.iter().any(|member| !later.members.contains(member));
        if later.iter().any(loses) || (later.is_empty() && seen.has_left) {
            return Ok(());
        }
        // A later view may fill a gap in letters, or one that a leaver has left. That may be the coordinator, from another side.
        let mut former = seen.views[n - 1].members.iter().chain([&view.coordinator]);
        let has_shrunk = former.any(|member| !members.contains(member));
        let next = later.first().filter(|_| has_shrunk || self.mail.are_in(group));
        let heard: BTreeSet<&MessageId> =
            seen.heard.iter().take(next.map_or(usize::MAX, |next| next.heard)).collect();
        let mut said = self.sent.iter().filter(|&(_, &(sent, of))| of == group && sent < gap);
        match said.all(|(id, _)| heard.contains(id)) {
            true => Err(format!("{member} reports a gap in {view}, but has delivered every message")),
            false => Ok(()),
        }
    }
}

/// Returns the pairs of consecutive messages of `told` that all of these logs have in reverse.
///
/// A log that lacks one of them proves nothing: another member may have sent the missing one.
fn turned(told: &[MessageId], logs: &[&[MessageId]]) -> impl Iterator<Item = (MessageId, MessageId)> {
    let places = |log: &&[MessageId]| log.iter().copied().enumerate().map(|(n, id)| (id, n)).collect();
    let logs: Vec<BTreeMap<MessageId, usize>> = logs.iter().map(places).collect();
    let is_turned = move |(one, next): &(MessageId, MessageId)| {
        !logs.is_empty() && logs.iter().all(|log| log.get(one).zip(log.get(next)).is_some_and(|(a, b)| a > b))
    };
    told.windows(2).map(|pair| (pair[0], pair[1])).filter(is_turned)
}

/// Whether a log's order puts `one` before `next`: of `told`, it has a successor of `one` before a predecessor of `next`.
fn demands(log: &[MessageId], told: &[MessageId], (one, next): (MessageId, MessageId)) -> bool {
    let mut shared = log.iter().filter(|id| told.contains(id));
    shared.any(|id| id.sender == one.sender && id.count > one.count)
        && shared.any(|id| id.sender == next.sender && id.count < next.count)
}

/// Returns the messages that come after a later one of their sender.
fn filled_holes(log: &[MessageId]) -> Vec<MessageId> {
    let (mut highest, mut late) = (BTreeMap::new(), Vec::new());
    for &id in log {
        let highest = highest.entry(id.sender).or_insert(id.count);
        *highest = id.count.max(*highest);
        if id.count < *highest {
            late.push(id);
        }
    }
    late
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::{ScriptedHistory, delivered, info, member};

    const PROMISE: &str = "history after merges";

    /// Hosts 0 and 1 part, each sends a message, and they merge.
    fn merged() -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        story.view(2, &[0]);
        story.view(3, &[1]);
        story.send(0, 1);
        story.deliver(0, 0, 1);
        story.send(1, 1);
        story.deliver(1, 1, 1);
        story.view(4, &[0, 1]);
        story
    }

    fn tell(story: &mut ScriptedHistory, host: usize, from: usize) {
        tell_one(story, host, from, 1);
    }

    fn tell_one(story: &mut ScriptedHistory, host: usize, from: usize, count: u64) {
        let HostEvent::Delivered { group, member, delivery } = delivered(4, from, count).into_what(host)
        else {
            panic!()
        };
        story.tell(host, HostEvent::CaughtUp { group, member, delivery });
    }

    fn gap(story: &mut ScriptedHistory, host: usize) {
        story.tell(host, HostEvent::Gap { group: "g".parse().unwrap(), member: member(host) });
    }

    #[test]
    fn sides_that_exchange_all_messages_are_fine() {
        let mut story = merged();
        tell(&mut story, 0, 1);
        tell(&mut story, 1, 0);
        story.end();
        story.holds();
    }

    #[test]
    fn a_side_that_gets_nothing_is_detected_even_if_it_reports_a_gap() {
        for with_gap in [false, true] {
            let mut story = merged();
            tell(&mut story, 0, 1);
            if with_gap {
                gap(&mut story, 1);
            }
            story.end();
            story.breaks(PROMISE);
        }
    }

    #[test]
    fn caught_up_messages_after_live_ones_are_detected() {
        let mut story = merged();
        story.send(0, 2);
        story.deliver(0, 0, 2);
        tell(&mut story, 0, 1);
        story.breaks(PROMISE);
    }

    #[test]
    fn messages_that_only_a_crashed_member_had_may_be_lost() {
        let mut story = merged();
        tell(&mut story, 1, 0);
        gap(&mut story, 0);
        story.kill(1);
        story.view(5, &[0]);
        story.end();
        story.holds();
    }

    #[test]
    fn messages_of_a_side_come_in_the_order_of_one_of_its_members() {
        for (first, second, is_right) in [(1, 2, true), (2, 1, false)] {
            let mut story = ScriptedHistory::with_view(1, &[0, 1, 2]);
            story.view(2, &[0]);
            story.view(3, &[1, 2]);
            for from in [1, 2] {
                story.send(from, 1);
                [1, 2].into_iter().for_each(|host| story.deliver(host, from, 1));
            }
            story.view(4, &[0, 1, 2]);
            tell(&mut story, 0, first);
            tell(&mut story, 0, second);
            story.end();
            if is_right { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    /// Host 0 catches up in the reverse order of host 1. Host 2 has restarted.
    #[test]
    fn the_kept_messages_of_a_restarted_member_are_a_side() {
        let [one, next] = [3, 4].map(|from| delivered(1, from, 1).id);
        let installed = |number, heard, told| InstalledView {
            group: "g".parse().unwrap(),
            view: info(number, &[]).id,
            members: (0..3).map(member).collect(),
            heard,
            told,
            gap: None,
        };
        let merged = |heard, views| MergedMember { heard, views, ..MergedMember::default() };
        for (kept, is_right) in [(vec![one, next], true), (vec![], false)] {
            let members = [
                merged(vec![one, next], vec![installed(1, 0, 0), installed(3, 0, 2)]),
                merged(vec![next, one], vec![installed(2, 0, 0), installed(3, 2, 0)]),
                merged(kept.clone(), vec![installed(3, kept.len(), 0)]),
            ];
            let check =
                MergeCheck { members: (0..3).map(member).zip(members).collect(), ..Default::default() };
            assert_eq!(check.judge_order(member(0), &check.members[&member(0)], 1).is_ok(), is_right);
        }
    }

    #[test]
    fn only_a_side_that_lies_between_two_messages_demands_their_order() {
        let [a1, a2, b1, b2] = [(0, 1), (0, 2), (1, 1), (1, 2)].map(|(from, n)| delivered(1, from, n).id);
        let told = [a1, a2, b1, b2];
        assert!(demands(&[a2, b1], &told, (a1, b2)));
        assert!(!demands(&[b1, a2], &told, (a1, b2)));
        assert!(!demands(&[a2, b1], &[a1, b2], (a1, b2)));
    }

    #[test]
    fn a_gap_does_not_excuse_the_loss_of_later_messages() {
        let mut story = ScriptedHistory::with_view(1, &[0, 1, 2]);
        (0..3).for_each(|host| story.view(2 + host as u64, &[host]));
        story.send(1, 1);
        story.deliver(1, 1, 1);
        story.view(5, &[0, 1]);
        gap(&mut story, 0);
        story.kill(1);
        story.view(6, &[0]);
        story.send(2, 1);
        story.deliver(2, 2, 1);
        story.view(7, &[0, 2]);
        story.end();
        story.breaks(PROMISE);
    }

    /// Hosts 0 and 1 merge, but host 0 misses a message of host 1. They part and merge again.
    ///
    /// If `newer` is true, host 0 has delivered a newer message of host 1 by then.
    fn parted_again(newer: bool) -> ScriptedHistory {
        let mut story = merged();
        tell(&mut story, 1, 0);
        gap(&mut story, 0);
        if newer {
            story.send(1, 2);
            [0, 1].into_iter().for_each(|host| story.deliver(host, 1, 2));
        }
        story.view(5, &[0]);
        story.view(6, &[1]);
        story.view(7, &[0, 1]);
        story
    }

    #[test]
    fn messages_missed_in_a_gap_come_with_the_next_merge_unless_a_newer_one_came_first() {
        let mut story = parted_again(false);
        tell(&mut story, 0, 1);
        story.end();
        story.holds();
        for newer in [false, true] {
            let mut story = parted_again(newer);
            story.end();
            if newer { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_gap_without_a_missing_message_is_detected_unless_the_member_leaves() {
        for leaves in [false, true] {
            let mut story = merged();
            tell(&mut story, 0, 1);
            tell(&mut story, 1, 0);
            gap(&mut story, 0);
            if leaves {
                story.leave(0);
                story.left(0);
            }
            story.end();
            if leaves { story.holds() } else { story.breaks(PROMISE) }
        }
    }
}
