//! Newcomers: a new member gets the last messages of the group.
//!
//! They come right after its first view, completely and once, in the order in which an earlier member delivered them.
//! Only if no member that has them is left, the newcomer reports a gap instead. That never happens while all is well.
//!
//! A member that returns after it was in the group before gets all that it has missed.
//!
//! Promised: "They arise if no reachable member has the messages, or if the group splits during the transfer."

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, ViewId};
use decury::base::limits::{HISTORY_MAX, STORE_MESSAGES};
use decury::base::time::Instant;
use decury::endpoint::{Former, ViewInfo, ViewMember};
use decury::order::Order;

use super::disks::Disks;
use super::mail_readers::MailReaders;
use super::undisturbed::Calm;
use super::{Check, Verdict};
use crate::sim::host_event::{HistoryRecord, HostEvent};
use crate::sim::host_id::HostId;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::limits::HISTORY;
use crate::sim::members::{SimMembers, Stay};

#[derive(Clone, Debug, Default)]
pub(super) struct Newcomers {
    /// Messages that each member has: first those kept of an earlier stay, then those delivered, live or caught up.
    logs: BTreeMap<MemberId, Vec<MessageId>>,
    groups: BTreeMap<MemberId, GroupName>,
    /// The log of each member that came into a view from an earlier one, at that time.
    before: BTreeMap<(ViewId, MemberId), Vec<MessageId>>,
    /// The length of that log at the install, for members with a mailbox. They may read the rest after they have served
    /// the newcomers.
    served_at_least: BTreeMap<(ViewId, MemberId), usize>,
    newcomers: BTreeMap<MemberId, Newcomer>,
    /// The last view that each member came into from an earlier one.
    later: BTreeMap<MemberId, ViewId>,
    /// The views of each host in each group, over all its runs.
    views: BTreeMap<(HostId, GroupName), Vec<ViewInfo>>,
    /// The views in which each host has reported a gap.
    gaps: BTreeSet<(HostId, GroupName, ViewId)>,
    disks: Disks,
    calm: Calm,
    mail: MailReaders,
}

#[derive(Clone, Debug)]
struct Newcomer {
    host: HostId,
    group: GroupName,
    view: ViewInfo,
    /// When it came into this view.
    at: Instant,
    told: Vec<MessageId>,
    gap: bool,
    /// Whether its node was in a group before.
    returns: bool,
    /// Whether its node continues an earlier stay in this group. `None` if it may have left before it got the history.
    is_continued: Option<bool>,
    /// The first thing it has done since, and when.
    then: Option<(Then, Instant)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Then {
    /// It has delivered a live message, or installed another view.
    Live,
    /// It has asked to leave, so it need not get more messages.
    Leaving,
}

impl Newcomer {
    /// Whether it has delivered a live message, or installed another view.
    fn is_live(&self) -> bool {
        matches!(self.then, Some((Then::Live, _)))
    }
}

impl Check for Newcomers {
    fn promise(&self) -> &'static str {
        "history for newcomers"
    }

    fn observe(&mut self, record: &HistoryRecord, _before: &SimMembers) -> Verdict {
        self.mail.observe(record);
        self.calm.observe(record);
        self.disks.observe(record);
        self.note_view_or_gap(record);
        match &record.event {
            HostEvent::View { group, member, view, change: None } => {
                let log = self.stored(*group, *member);
                let is_continued = self.is_continued(*group, view.order, *member);
                self.groups.insert(*member, *group);
                self.logs.insert(*member, log);
                let (host, group, view, at) = (record.host, *group, view.clone(), record.at);
                let (told, returns) = (Vec::new(), self.was_there_before(*member));
                let newcomer =
                    Newcomer { host, group, view, at, told, gap: false, returns, is_continued, then: None };
                self.newcomers.insert(*member, newcomer);
            }
            HostEvent::View { group, member, view, .. } => {
                self.then(*member, Then::Live, record.at);
                let log = self.logs.get(member).cloned().unwrap_or_default();
                if self.mail.contains(*group, record.host) {
                    self.served_at_least.insert((view.id, *member), log.len());
                }
                self.before.insert((view.id, *member), log);
                self.later.insert(*member, view.id);
            }
            HostEvent::Delivered { member, delivery, .. } => {
                self.then(*member, Then::Live, record.at);
                self.logs.entry(*member).or_default().push(delivery.id);
            }
            HostEvent::Leaving { member, .. } => self.then(*member, Then::Leaving, record.at),
            HostEvent::Left { member, .. } => self.left(*member, record.at),
            HostEvent::CaughtUp { group, member, delivery } => {
                let id = delivery.id;
                let log = self.logs.entry(*member).or_default();
                log.push(id);
                if let Some(view) = self.later.get(member) {
                    // Another check covers the messages of merged sides. Later newcomers get them with the rest.
                    self.before.insert((*view, *member), log.clone());
                    return Ok(());
                }
                match self.newcomers.get_mut(member) {
                    Some(Newcomer { told, gap, returns, then: None | Some((Then::Leaving, _)), .. })
                        if !*gap || *returns =>
                    {
                        told.push(id)
                    }
                    _ if self.mail.contains(*group, record.host) => {}
                    _ => return Err(format!("{member} catches up on {id} too late")),
                }
            }
            HostEvent::Gap { member, .. } if self.later.contains_key(member) => {}
            HostEvent::Gap { group, member } => match self.newcomers.get_mut(member) {
                Some(newcomer) if self.calm.was_well_at(newcomer.at) && !newcomer.returns => {
                    return Err(format!("{member} reports a gap, although all has been well since it came"));
                }
                Some(Newcomer { told, gap, then: None | Some((Then::Leaving, _)), .. })
                    if told.is_empty() && !*gap =>
                {
                    *gap = true;
                }
                _ if self.mail.contains(*group, record.host) => {}
                _ => return Err(format!("{member} reports a gap too late")),
            },
            _ => {}
        }
        Ok(())
    }

    fn finish(&mut self, roster: &SimMembers) -> Verdict {
        for (member, newcomer) in &self.newcomers {
            let alive = roster.seat(*member).is_some_and(|seat| seat.stay != Stay::Over);
            self.judge(*member, newcomer, alive)?;
        }
        Ok(())
    }
}

impl Newcomers {
    /// Returns the messages that a member stored in its former stay in a group, in this run or an earlier one.
    fn stored(&self, group: GroupName, member: MemberId) -> Vec<MessageId> {
        let of_this_run = self.groups.iter().rev().find(|&(former, of)| {
            former.incarnation == member.incarnation && former.join < member.join && *of == group
        });
        if let Some(log) = of_this_run.and_then(|(former, _)| self.logs.get(former)) {
            return log.clone();
        }
        self.disks.messages(member.incarnation, group).iter().map(|message| message.id).collect()
    }

    /// Whether the member's node was in the group in this run, or had not left it at the end of the former run.
    fn is_continued(&self, group: GroupName, order: Order, member: MemberId) -> Option<bool> {
        if self
            .disks
            .of(member.incarnation)
            .any(|disk| disk.is_complete && disk.group == GroupId::of(group, order))
        {
            return Some(true);
        }
        let is_former =
            |former: &MemberId| former.incarnation == member.incarnation && former.join < member.join;
        let stays: Vec<&MemberId> = self
            .groups
            .iter()
            .filter(|(former, of)| is_former(former) && **of == group)
            .map(|(former, _)| former)
            .collect();
        let has_settled = |former: &&MemberId| {
            self.later.contains_key(former)
                || self.newcomers.get(former).is_some_and(|stay| !stay.told.is_empty() || stay.is_live())
        };
        if stays.is_empty() { Some(false) } else { stays.iter().any(has_settled).then_some(true) }
    }

    fn note_view_or_gap(&mut self, record: &HistoryRecord) {
        let host = record.host;
        match &record.event {
            HostEvent::View { group, view, .. } => {
                self.views.entry((host, *group)).or_default().push(view.clone())
            }
            HostEvent::Gap { group, .. } => {
                let view = self.views.get(&(host, *group)).and_then(|views| views.last());
                self.gaps.extend(view.map(|view| (host, *group, view.id)));
            }
            _ => {}
        }
    }

    fn then(&mut self, member: MemberId, then: Then, at: Instant) {
        if let Some(newcomer) = self.newcomers.get_mut(&member) {
            newcomer.then.get_or_insert((then, at));
        }
    }

    /// Notes that a member has left.
    ///
    /// If it was still catching up, messages that waited for the history are delivered together with that. The record
    /// of its leaving may come later, when its disk has stored it.
    fn left(&mut self, member: MemberId, at: Instant) {
        if let Some(newcomer) = self.newcomers.get_mut(&member)
            && newcomer.then.is_none_or(|(_, then)| at.since(then) <= COMMIT_WITHIN * 2)
        {
            newcomer.then = Some((Then::Leaving, at));
        }
    }

    fn judge(&self, member: MemberId, newcomer: &Newcomer, alive: bool) -> Verdict {
        let Newcomer { view, at, told, gap, returns, is_continued, then, .. } = newcomer;
        let others = view.members.iter().map(|ViewMember { id, .. }| *id).filter(|id| *id != member);
        // Other newcomers to this view have no history to send.
        let new = |id: &MemberId| self.newcomers.get(id).is_some_and(|other| other.view.id == view.id);
        let sources: Vec<MemberId> = others.filter(|id| !new(id)).collect();
        let log = |id: &MemberId| self.before.get(&(view.id, *id)).map(|log| (*id, log));
        let logs: Option<Vec<_>> = sources.iter().map(log).collect();
        // One of the sources crashed before its events were read. It may have sent anything.
        let Some(logs) = logs else { return Ok(()) };
        let lacks = |log: &[MessageId]| -> Vec<MessageId> {
            let is_missing = |id: &MessageId| {
                !told.contains(id)
                    && !self.knew(member, *id)
                    && !self.is_from_before(newcomer.host, newcomer.group, view.id, *id)
            };
            log.iter().copied().filter(is_missing).collect()
        };
        let least = |source: &MemberId, log: &[MessageId]| {
            self.served_at_least.get(&(view.id, *source)).copied().unwrap_or(log.len())
        };
        let has_all = |(_, log): &(MemberId, &Vec<MessageId>)| lacks(log).is_empty();
        if *gap && *returns && self.calm.was_well_at(*at) && logs.iter().any(has_all) {
            return Err(format!("{member} reports a gap after {}, but lacks nothing", view.id));
        }
        if is_continued.is_none() {
            return Ok(());
        }
        if *is_continued == Some(true) {
            // Promised: "get what they missed, if the others still have it."
            let outgrows_stores = *gap && told.len() >= STORE_MESSAGES;
            // Then each source adds what only it still has, and without an agreed order no single log is like the result.
            let is_unordered = matches!(view.order, Order::Fifo | Order::Causal);
            if outgrows_stores && is_unordered {
                return Ok(());
            }
            // The stores may also have everything between them. Then nothing may be missing.
            let has_several_sources = is_unordered && told.len() > STORE_MESSAGES;
            let may_have_gap = outgrows_stores || !self.calm.was_well_at(*at);
            let may_lack = !alive || matches!(then, Some((Then::Leaving, _))) || *gap && may_have_gap;
            let fits = |(source, log): &(MemberId, &Vec<MessageId>)| {
                let is_whole = may_lack || lacks(&log[..least(source, log)]).is_empty();
                is_whole && (has_several_sources || is_in_order(told, log))
            };
            if logs.is_empty() || logs.iter().any(fits) {
                return Ok(());
            }
            let missed: Vec<_> = logs.iter().map(|(source, log)| (source, lacks(log))).collect();
            return Err(format!("{member} got {told:?} after {}, but others had more: {missed:?}", view.id));
        }
        // A mailbox may bring messages that no source has, after the history and before the first live message.
        let has_mail = self.mail.contains(newcomer.group, newcomer.host);
        let fits = |(teller, log): &(MemberId, &Vec<MessageId>)| {
            let mailed = told.iter().rev().take_while(|id| has_mail && !log.contains(id)).count();
            let told = &told[..told.len() - mailed];
            let ends = (least(teller, log)..=log.len()).rev();
            ends.flat_map(|end| [(end, HISTORY), (end, HISTORY_MAX)]).any(|(end, limit)| {
                let last = &log[end.saturating_sub(limit)..end];
                // A member that was in the group before knows more than its log shows. So only the end is certain.
                let rest = self.without_known(member, *teller, last, told);
                rest.is_some_and(|rest| rest == 0 || self.was_there_before(*teller))
            })
        };
        if told.is_empty() && (*gap || (then.is_none() && !alive) || matches!(then, Some((Then::Leaving, _))))
        {
            return Ok(());
        }
        if logs.iter().any(fits) || (logs.is_empty() && (told.is_empty() || has_mail)) {
            return Ok(());
        }
        Err(format!("{member} caught up on {told:?} after {}, but no member's log ends like that", view.id))
    }

    /// Compares the end of `told` with `last`. Returns the number of messages before that end, or `None` if
    /// they differ.
    ///
    /// Messages that the newcomer knew from an earlier stay may be missing. If its node has joined before, any part
    /// of `last` is enough, because the node may know messages from a stay that its user never saw. Messages that the
    /// source knew from its own earlier stay may stand in between. The source stored them with the rest, but no log
    /// of this stay has them.
    fn without_known(
        &self,
        member: MemberId,
        teller: MemberId,
        last: &[MessageId],
        told: &[MessageId],
    ) -> Option<usize> {
        let mut told = told.iter().rev().peekable();
        for id in last.iter().rev() {
            let is_older = |next: &MessageId| !last.contains(next) && self.knew(teller, *next);
            while told.next_if(|&next| next != id && is_older(next)).is_some() {}
            if told.next_if_eq(&id).is_none() && !self.knew(member, *id) && member.join == 0 {
                return None;
            }
        }
        Some(told.count())
    }

    /// Whether the message was there when this host came into an earlier view. It got the message then, or a gap, or
    /// the message was too old for a newcomer.
    ///
    /// After a gap, or as a new member, the host also goes without what another member of that view has given up.
    fn is_from_before(&self, host: HostId, group: GroupName, until: ViewId, id: MessageId) -> bool {
        let (mut open, mut visited) = (vec![(host, until)], BTreeSet::new());
        while let Some((host, until)) = open.pop() {
            let views = self.views.get(&(host, group)).into_iter().flatten();
            let earlier = views.take_while(|view| view.id != until);
            for view in earlier.filter(|view| visited.insert((host, view.id))) {
                let mut logs =
                    view.members.iter().filter_map(|member| self.before.get(&(view.id, member.id)));
                if logs.any(|log| log.contains(&id)) {
                    return true;
                }
                if self.may_lack_older(host, group, view.id) {
                    let hosts =
                        view.members.iter().filter_map(|member| Some(self.newcomers.get(&member.id)?.host));
                    let others = hosts.filter(|other| self.has_seen(*other, group, view.id));
                    open.extend(others.map(|other| (other, view.id)));
                }
            }
        }
        false
    }

    /// Whether a host has reported a gap in this view, or has come into it as a new member.
    fn may_lack_older(&self, host: HostId, group: GroupName, view: ViewId) -> bool {
        let mut new = self.newcomers.values().filter(|new| new.is_continued == Some(false));
        self.gaps.contains(&(host, group, view))
            || new.any(|new| (new.host, new.group, new.view.id) == (host, group, view))
    }

    fn has_seen(&self, host: HostId, group: GroupName, view: ViewId) -> bool {
        self.views.get(&(host, group)).is_some_and(|views| views.iter().any(|seen| seen.id == view))
    }

    fn was_there_before(&self, member: MemberId) -> bool {
        member.join > 0 || self.disks.of(member.incarnation).next().is_some()
    }

    fn knew(&self, member: MemberId, id: MessageId) -> bool {
        let Incarnation(node) = member.incarnation;
        let mut former = self.disks.of(member.incarnation);
        // A message that came behind a gap is on the disk, but does not count as known there.
        let has_it = |former: &Former| {
            former.known.get(&id.sender) >= Some(&id.count)
                || former.messages.iter().any(|stored| stored.id == id)
        };
        former.any(has_it)
            || (0..member.join).any(|join| {
                let former = MemberId { incarnation: Incarnation(node), join };
                let log = self.logs.get(&former).into_iter().flatten();
                log.into_iter().any(|known| known.sender == id.sender && known.count >= id.count)
            })
    }
}

/// Whether the messages in both lists have the same order in both.
///
/// A source that has read its mailbox may have got a message after later ones of the same sender. The newcomer must
/// get that one in its sender's order, so its place in the log does not count.
fn is_in_order(told: &[MessageId], log: &[MessageId]) -> bool {
    let mut highest: BTreeMap<MemberId, u64> = BTreeMap::new();
    let is_in_time = |id: &&MessageId| {
        let highest = highest.entry(id.sender).or_default();
        *highest = id.count.max(*highest);
        *highest == id.count
    };
    let log: Vec<MessageId> = log.iter().filter(is_in_time).copied().collect();
    let (of_told, of_log): (BTreeSet<_>, BTreeSet<_>) = (told.iter().collect(), log.iter().collect());
    told.iter().filter(|id| of_log.contains(id)).eq(log.iter().filter(|id| of_told.contains(id)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sim::scripted_history::{ScriptedHistory, delivered, member};

    const PROMISE: &str = "history for newcomers";

    /// Host 0 sends three messages in a view with host 1. Then host 2 joins.
    fn told() -> ScriptedHistory {
        let mut story = ScriptedHistory::with_view(1, &[0, 1]);
        for count in 1..=3 {
            story.send(0, count);
            story.deliver(0, 0, count);
            story.deliver(1, 0, count);
        }
        story.view(2, &[0, 1, 2]);
        story
    }

    fn tell(story: &mut ScriptedHistory, host: usize, count: u64) {
        tell_from(story, host, 0, count);
    }

    fn tell_from(story: &mut ScriptedHistory, host: usize, sender: usize, count: u64) {
        let HostEvent::Delivered { group, member, delivery } = delivered(2, sender, count).into_what(host)
        else {
            panic!()
        };
        story.tell(host, HostEvent::CaughtUp { group, member, delivery });
    }

    #[test]
    fn all_messages_in_order_are_fine() {
        let mut story = told();
        (1..=3).for_each(|count| tell(&mut story, 2, count));
        story.end();
        story.holds();
    }

    #[test]
    fn only_messages_that_the_source_got_late_may_change_their_place() {
        let [a1, a2, b1] =
            [(0, 1), (0, 2), (1, 1)].map(|(host, count)| MessageId { sender: member(host), count });
        assert!(is_in_order(&[a1, a2, b1], &[a2, b1, a1]));
        assert!(!is_in_order(&[b1, a1, a2], &[a2, b1, a1]));
        assert!(!is_in_order(&[a1, a2, b1], &[a1, b1, a2]));
    }

    #[test]
    fn missing_messages_are_detected() {
        for counts in [vec![], vec![1, 2], vec![2, 3], vec![1, 3]] {
            let mut story = told();
            counts.into_iter().for_each(|count| tell(&mut story, 2, count));
            story.end();
            story.breaks(PROMISE);
        }
    }

    #[test]
    fn a_gap_is_allowed_only_after_a_fault() {
        for wrong in [false, true] {
            let mut story = told();
            if wrong {
                story.kill(1);
            }
            story.tell(2, HostEvent::Gap { group: "g".parse().unwrap(), member: member(2) });
            story.end();
            if wrong { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_founder_catches_up_only_from_its_mailbox() {
        for has_mailbox in [false, true] {
            let mut story = told();
            (1..=3).for_each(|count| tell(&mut story, 2, count));
            if has_mailbox {
                story.tell(3, HostEvent::Keeps("g".parse().unwrap()));
            }
            story.view(3, &[3]);
            tell(&mut story, 3, 1);
            story.end();
            if has_mailbox { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn a_mailbox_adds_to_the_history_and_excuses_no_missing_message() {
        for (has_mailbox, last, holds) in [(true, 3, true), (false, 3, false), (true, 2, false)] {
            let mut story = told();
            if has_mailbox {
                story.tell(2, HostEvent::Keeps("g".parse().unwrap()));
            }
            story.view(3, &[3]);
            story.send(3, 1);
            story.deliver(3, 3, 1);
            (1..=last).for_each(|count| tell(&mut story, 2, count));
            tell_from(&mut story, 2, 3, 1);
            // Otherwise it would have to pass the message on.
            story.kill(2);
            story.end();
            if holds { story.holds() } else { story.breaks(PROMISE) }
        }
    }

    #[test]
    fn history_after_live_messages_is_detected() {
        let mut story = told();
        story.send(1, 1);
        story.deliver(2, 1, 1);
        tell(&mut story, 2, 1);
        story.breaks(PROMISE);
    }

    #[test]
    fn a_newcomer_that_crashes_or_leaves_need_not_catch_up() {
        let mut story = told();
        story.kill(2);
        story.end();
        story.holds();
    }
}
