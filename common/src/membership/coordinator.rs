//! The coordinator of a view change.
//!
//! It detects the reason, composes the next view, collects the promises, computes the cut, and waits until
//! all are ready.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::time::Duration;

use super::attempt::{Attempt, participant};
use super::roster::{Applicant, RosterNode};
use super::{Context, Membership, MembershipOutcome, REQUEST_REPEAT, SETTLE, View, cut, listed, standoff};
use crate::base::address::Addresses;
use crate::base::id::{Incarnation, MemberId, ViewId};
use crate::base::limits::MEMBERS_MAX;
use crate::base::logging;
use crate::base::time::Instant;
use crate::identity::Member;
use crate::mesh::Health;
use crate::wire::Frame;
use crate::wire::membership::{
    BulkKind, BulkMessage, JoinRefused, JoinRequest, Nack, Prepare, Promise, Ready, Refusal,
};

/// Extra time after the suspicion time, before a joiner's name counts as taken.
///
/// If the other node of this name is not suspected by then, it is alive, and no former incarnation of the joiner.
const NAME_TAKEN_AFTER: Duration = Duration::from_secs(1);

/// Number of cuts that a coordinator fails to fetch before it continues without the others.
///
/// After a forged acknowledgement no member may store a message that this node lacks. Once the views have merged, it
/// arrives as history.
const FAILED_FETCHES_MAX: u32 = 3;

/// Number of refusals after which even a leader leaves time for a rival, who may take himself for the leader too.
const LEADER_RETRIES: u32 = 3;

/// The reason to change the view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    /// A reason within this view. Its leader acts.
    Internal,
    /// Nodes to take in. The leader of all views in reach acts.
    TakeIn,
}

/// The nodes that an attempt would include.
struct Composition<'a> {
    participants: Vec<&'a Member>,
    members: Vec<&'a Member>,
    foreign: BTreeSet<MemberId>,
    refused: Vec<(MemberId, Refusal)>,
    /// The nodes that can be in a view with two users of one name.
    admitting: BTreeSet<Incarnation>,
}

impl<'a> Composition<'a> {
    /// Whether the names of two nodes would collide if these members came.
    fn would_collide(&self, coming: &[&Member]) -> bool {
        let all = || self.participants.iter().chain(coming);
        let admits_namesakes = all().all(|member| self.admitting.contains(&member.id.incarnation));
        let collide = |one: &Member, other: &Member| {
            one.id.incarnation != other.id.incarnation && one.collides_with(other, admits_namesakes)
        };
        all().any(|one| all().any(|other| collide(one, other)))
    }

    /// Adds a member, unless the list is full, has its node already, or would have names that collide.
    fn take(&mut self, new: &'a Member) -> bool {
        let has_node = self.participants.iter().any(|m| m.id.incarnation == new.id.incarnation);
        let fits = self.members.len() < MEMBERS_MAX && !has_node && !self.would_collide(&[new]);
        if fits {
            self.participants.push(new);
            self.members.push(new);
        }
        fits
    }

    /// Leaves out the last members other than `me`, until so many more fit.
    fn make_room(&mut self, coming: usize, me: MemberId) {
        while self.members.len() + coming > MEMBERS_MAX
            && let Some(place) = self.members.iter().rposition(|member| member.id != me)
        {
            let left_out = self.members.remove(place);
            self.participants.retain(|member| member.id != left_out.id);
        }
    }
}

impl Membership {
    /// Starts an attempt if there is a reason; otherwise schedules the next check.
    pub(super) fn consider(&mut self, cx: &mut Context<'_>) {
        let Some(view) = self.view.clone() else { return };
        let me = self.me.id.incarnation;
        let leads_view = self.view_leader(cx) == Some(me);
        let leaders = self.foreign_leaders(cx, &view);
        let over_all = leaders.first().copied();
        let is_leader_new = self.standoff.leader != over_all;
        if is_leader_new {
            self.standoff.leader = over_all;
            // The pause was for the former leader's answer. On slow links, the new one would merge without this view.
            self.request_at = cx.now;
            self.end_standoff(cx.now, cx.mesh);
        }
        self.ask_for_merge(cx, &leaders);
        self.refuse_some(cx, &view, leads_view);
        self.report_full_view(cx, &view);
        self.report_exclusions(cx, &view);
        if let Some(at) = self.roster.next_merge(cx.now, cx.mesh) {
            self.check_by(at, "membership: retry a merge");
        }
        let Some(reason) = self.reason(cx, &view) else {
            self.reason_since = None;
            return;
        };
        if self.is_urgent {
            return self.start(cx);
        }
        // A leader needs its full time to gather requests. A new one has got hardly any yet, and one that is in a view change
        // has not failed to merge. To step in would only make this node its rival.
        let is_leader_busy = over_all.and_then(|it| self.roster.node(it)).is_some_and(|it| it.beacon.frozen);
        if (is_leader_new || is_leader_busy) && reason == Reason::TakeIn {
            self.reason_since = None;
        }
        let since = *self.reason_since.get_or_insert(cx.now);
        let leads = leads_view && (reason == Reason::Internal || over_all.is_none());
        let start_at = match &self.change {
            Some(change) if leads && self.is_abandoned(cx, change.prepare.attempt) => since + SETTLE,
            Some(change) => change.deadline,
            None if leads && reason == Reason::TakeIn => since + SETTLE + self.gathering_time(cx, &view),
            None if leads => since + SETTLE,
            None => since + self.patience,
        };
        let start_at = start_at.max(self.expected_until(cx, &view.members).unwrap_or(start_at));
        if cx.now < start_at {
            self.check_by(start_at, "membership: start a view change");
        } else if !self.extend_deadline(cx) {
            self.start(cx);
        }
    }

    /// Whether the coordinator of an attempt is suspected, or has installed another view since.
    fn is_abandoned(&self, cx: &Context<'_>, attempt: ViewId) -> bool {
        let coordinator = attempt.coordinator.incarnation;
        let has_moved_on = |node: &RosterNode| {
            // An earlier attempt for which he was ready may have succeeded after all.
            let has_fallen_back =
                node.view < Some(attempt) && node.beacon.promised >= Some(attempt) && !node.beacon.frozen;
            node.view > Some(attempt) || has_fallen_back
        };
        cx.mesh.suspects(coordinator) || self.roster.node(coordinator).is_some_and(has_moved_on)
    }

    /// Returns how long to wait for the other nodes of the group that are on their way.
    ///
    /// A view change takes two round trips. On slow links, one change for all is over much sooner than one for each.
    fn gathering_time(&self, cx: &Context<'_>, view: &View) -> Duration {
        let coming = self.compose(cx, view).participants;
        let is_on_its_way = |&node: &Incarnation| {
            let is_alive = cx.mesh.heard_at(node).is_some_and(|at| cx.now.since(at) < self.suspect_after);
            is_alive && coming.iter().all(|member| member.id.incarnation != node)
        };
        if self.peers.iter().any(is_on_its_way) { cx.mesh.slowest_trip() * 2 } else { Duration::ZERO }
    }

    /// Returns until when to keep the suspected ones of these members.
    ///
    /// When a side comes back into reach, its members respond at slightly different times. An attempt in between would
    /// tear the side apart.
    fn expected_until(&self, cx: &Context<'_>, members: &[Member]) -> Option<Instant> {
        members.iter().filter_map(|member| cx.mesh.expected_until(member.id.incarnation)).max()
    }

    /// Extends the deadline while the promised coordinator is still active.
    ///
    /// The other participants may need time to fetch what they lack, which this member cannot see.
    fn extend_deadline(&mut self, cx: &Context<'_>) -> bool {
        let Some(change) = &mut self.change else { return false };
        let attempt = change.prepare.attempt;
        let coordinator = attempt.coordinator.incarnation;
        let at_it = cx.mesh.reaches(cx.now, coordinator)
            && !cx.mesh.suspects(coordinator)
            && self
                .roster
                .node(coordinator)
                .is_some_and(|node| node.beacon.frozen && node.beacon.promised == Some(attempt));
        if at_it {
            change.deadline = cx.now + self.suspect_after / 2;
            let deadline = change.deadline;
            self.check_by(deadline, "membership: the coordinator may have failed");
        }
        at_it
    }

    fn reason(&mut self, cx: &Context<'_>, view: &View) -> Option<Reason> {
        if self.change.is_some() || self.leaving || self.needs_renewal {
            return Some(Reason::Internal);
        }
        let me = self.me.id;
        for member in view.members.iter().filter(|member| member.id != me) {
            if !self.is_present(cx, view, member.id) {
                return Some(Reason::Internal);
            }
            let Some(node) = self.roster.node(member.id.incarnation) else { continue };
            if node.beacon.leaving {
                return Some(Reason::Internal);
            }
            if let Some(at) = node.frozen_at.map(|at| at + self.patience) {
                if at <= cx.now {
                    return Some(Reason::Internal);
                }
                self.check_by(at, "membership: a member may be stuck");
            }
        }
        self.roster.applicants(cx.now, cx.mesh).next()?;
        let composition = self.compose(cx, view);
        let grows = composition.members.iter().any(|member| !view.contains(member.id));
        grows.then_some(Reason::TakeIn)
    }

    /// Repeatedly asks the leader of another view to merge, on behalf of all members of this view.
    ///
    /// The leader takes in only complete views, and may not know all members. It may not reach all either, while the leader
    /// of a later view does. So in a standoff, those are asked too.
    fn ask_for_merge(&mut self, cx: &Context<'_>, leaders: &[Incarnation]) {
        let Some(&first) = leaders.first() else { return };
        if cx.now >= self.request_at {
            let is_standoff = self.standoff.has_begun(cx.now, cx.mesh);
            let is_patient = is_standoff && cx.mesh.rests_with(first);
            let pause =
                if is_patient { standoff::REQUEST_REPEAT } else { cx.mesh.repeat_after(REQUEST_REPEAT) };
            self.request_at = cx.now + pause;
            for &leader in if is_standoff { leaders } else { &leaders[..1] } {
                self.request_merge(cx, leader);
            }
        }
        self.check_by(self.request_at, "membership: repeat a request to merge");
    }

    fn request_merge(&mut self, cx: &Context<'_>, leader: Incarnation) {
        let view = self.view.clone();
        for member in view.iter().flat_map(|view| &view.members) {
            self.post(leader, Frame::Join(Box::new(JoinRequest { member: member.clone() })));
        }
        // The leader must know this member's view, and may not have known this member until now.
        if !self.knows(leader) {
            self.add_contact(cx.now, leader, &Addresses::new());
        }
        self.beacons.insert(leader);
    }

    fn refuse_some(&mut self, cx: &Context<'_>, view: &View, leads: bool) {
        if !leads || self.change.is_some() {
            return;
        }
        let refused = self.compose(cx, view).refused;
        for (member, reason) in refused {
            logging::debug!("view {} refuses {}: {reason:?}", view.id, member.incarnation);
            self.roster.remove_applicant(member.incarnation);
            self.post(member.incarnation, Frame::Refuse(JoinRefused { member, reason }));
        }
    }

    /// Composes the next view, up to ten members.
    ///
    /// First come the members of this view that can be counted on, then complete other views, then joiners. If not all fit, the
    /// largest view stays whole. So those who wait beside a full view get only the places that become free in it.
    fn compose<'a>(&'a self, cx: &Context<'_>, view: &'a View) -> Composition<'a> {
        let applicants: Vec<&Applicant> = self.roster.applicants(cx.now, cx.mesh).collect();
        let replaced = |member: &Member| {
            let same = |a: &&Applicant| a.member.id.incarnation == member.id.incarnation;
            applicants.iter().any(|a| a.view.is_none() && same(a))
        };
        let stays = |member: &&Member| {
            let is_going = replaced(member) || self.roster.is_about_to_move(view, member.id);
            member.id == self.me.id || (self.is_present(cx, view, member.id) && !is_going)
        };
        let participants: Vec<&Member> = view.members.iter().filter(stays).collect();
        let members = participants.iter().copied().filter(|member| !self.is_leaving(member.id)).collect();
        let all = view.members.iter().chain(applicants.iter().map(|applicant| &applicant.member));
        let admitting = all.filter(|m| self.admits_namesakes(cx, m)).map(|m| m.id.incarnation).collect();
        let mut composition =
            Composition { participants, members, foreign: BTreeSet::new(), refused: Vec::new(), admitting };
        // All who have promised a failed attempt end it at the same moment. If each took in the views that it happens to
        // know, they would be rivals, and on slow links merge in several long steps. So merging is left to the next change.
        let is_taking_over =
            self.change.as_ref().is_some_and(|it| it.prepare.attempt.coordinator != self.me.id);
        if !is_taking_over {
            self.compose_views(cx, view, &applicants, &mut composition);
        }
        self.compose_joiners(cx, &applicants, &mut composition);
        composition
    }

    fn compose_views<'a>(
        &self,
        cx: &Context<'_>,
        view: &View,
        applicants: &[&'a Applicant],
        composition: &mut Composition<'a>,
    ) {
        let views = self.roster.foreign(cx.now, cx.mesh, view);
        let mut merging = self.roster.merging(view.id, composition.members.len(), &views);
        merging.sort_by_key(|other| Reverse(views.get(other).map(|seen| seen.members)));
        for other in merging {
            let Some(seen) = views.get(&other) else { continue };
            let coming = seen.nodes.values().filter_map(|node| {
                applicants.iter().find(|a| a.view == Some(other) && a.member.id.incarnation == *node)
            });
            let coming: Vec<&Member> = coming.map(|applicant| &applicant.member).collect();
            // An existing member is never removed for a new one with its name.
            if coming.len() < seen.members || composition.would_collide(&coming) {
                continue;
            }
            if composition.foreign.is_empty() && coming.len() > composition.members.len() {
                composition.make_room(coming.len(), self.me.id);
            }
            for member in coming {
                if composition.take(member) {
                    composition.foreign.insert(member.id);
                }
            }
        }
    }

    fn compose_joiners<'a>(
        &self,
        cx: &Context<'_>,
        applicants: &[&'a Applicant],
        composition: &mut Composition<'a>,
    ) {
        for applicant in applicants.iter().filter(|a| a.view.is_none()) {
            let joiner = &applicant.member;
            let kept = self.roster.places_kept(cx.now, joiner.name, &composition.members);
            if self.roster.waits(cx.now, cx.mesh, joiner.id.incarnation) {
                continue;
            }
            if composition.would_collide(&[joiner]) {
                // A restarted node gets in once its former incarnation is suspected. If that has not happened by now,
                // the other node is alive.
                if cx.now.since(applicant.since) >= self.suspect_after + NAME_TAKEN_AFTER {
                    composition.refused.push((joiner.id, Refusal::NameTaken));
                }
            } else if composition.members.len() + kept >= MEMBERS_MAX
                || (self.is_beside_full(cx.now) && !self.roster.keeps_place(cx.now, joiner.name))
            {
                composition.refused.push((joiner.id, Refusal::Full));
            } else {
                composition.take(joiner);
            }
        }
    }

    /// Whether a member can be in a view with two users of one name. No other one can unless this node can.
    pub(super) fn admits_namesakes(&self, cx: &Context<'_>, member: &Member) -> bool {
        let node = member.id.incarnation;
        node == self.me.id.incarnation || cx.mesh.admits_namesakes(node)
    }

    fn is_leaving(&self, member: MemberId) -> bool {
        if member == self.me.id {
            return self.leaving;
        }
        let node = self.roster.node(member.incarnation);
        node.is_some_and(|node| node.beacon.member == member && node.beacon.leaving)
    }

    /// Starts an attempt.
    pub(super) fn start(&mut self, cx: &mut Context<'_>) {
        let Some(view) = self.view.clone() else { return };
        let composition = self.compose(cx, &view);
        let number = self.number_above(&composition.participants);
        let attempt = ViewId { number, coordinator: self.me.id };
        let foreign = composition.foreign;
        let prepare = Prepare {
            attempt,
            order: self.order,
            participants: composition.participants.into_iter().cloned().collect(),
            members: composition.members.into_iter().map(|member| member.id).collect(),
        };
        self.reason_since = None;
        self.is_urgent = false;
        self.patience = self.rng.between(self.suspect_after / 2, self.suspect_after);
        if prepare.members.is_empty() {
            self.end_alone(cx, attempt);
            return;
        }
        self.learn(attempt);
        self.attempts += 1;
        self.bulk.cancel(BulkKind::Cut);
        self.bulk.cancel(BulkKind::Prepare);
        for member in prepare.participants.iter().filter(|member| member.id != self.me.id) {
            self.bulk.send(member.id.incarnation, &BulkMessage::Prepare(prepare.clone()));
        }
        logging::debug!(
            "attempt {attempt} to replace view {}: {}",
            view.id,
            self.explain(cx, &view, &prepare)
        );
        self.attempt = Some(Attempt::new(cx.now, prepare.clone(), foreign));
        self.promise(cx, prepare);
        self.check_by(cx.now + self.suspect_after * 3 / 4, "membership: an attempt without progress");
    }

    /// Says what an attempt changes, and why.
    fn explain(&self, cx: &Context<'_>, view: &View, prepare: &Prepare) -> String {
        let why = |member: &Member| match member.id {
            id if prepare.participants.iter().any(|other| other.id == id) => "leaves",
            id if cx.mesh.suspects(id.incarnation) => "is suspected",
            id if self.silent.contains(&id) => "has not answered",
            _ => "has moved on",
        };
        let gone = view.members.iter().filter(|member| !prepare.members.contains(&member.id));
        let new = prepare.participants.iter().filter(|member| !view.contains(member.id));
        let changes = gone.map(|member| (member, why(member))).chain(new.map(|member| (member, "joins")));
        let changes: Vec<String> =
            changes.map(|(member, why)| format!("{} {why}", listed([member]))).collect();
        if changes.is_empty() { "the members stay the same".to_owned() } else { changes.join(", ") }
    }

    /// Leaves a view that has no other member, without waiting for the change that this node has promised.
    pub fn leave_alone(&mut self, cx: &mut Context<'_>) {
        self.end_alone(cx, ViewId { number: self.number_above(&[]), coordinator: self.me.id });
    }

    /// Ends the group for a leaver that no member stays behind. It alone promises and is ready.
    fn end_alone(&mut self, cx: &mut Context<'_>, attempt: ViewId) {
        let (prior, known) = self.report(cx);
        let promise = Promise { attempt, prior, known };
        let cut = cut::compute(attempt, self.order, &[&promise]);
        let Some((cut, prior)) = cut.priors.first().zip(cx.prior.as_mut()) else { return };
        prior.adopt(cut);
        self.outcomes.push(MembershipOutcome::Alone(cut.clone()));
    }

    pub(super) fn handle_promise(&mut self, cx: &mut Context<'_>, from: Incarnation, promise: Promise) {
        let Some(attempt) = &self.attempt else { return };
        if let Some(member) = participant(&attempt.prepare, from).map(|member| member.id) {
            self.take_promise(cx, member, promise);
        }
    }

    /// Collects a promise. The last one leads to the cut.
    pub(super) fn take_promise(&mut self, cx: &mut Context<'_>, member: MemberId, promise: Promise) {
        let Some(attempt) = &mut self.attempt else { return };
        if attempt.prepare.attempt != promise.attempt || attempt.is_cut {
            return;
        }
        let number = promise.attempt;
        if attempt.promises.insert(member, promise).is_none() {
            attempt.progress_at = cx.now;
        }
        if attempt.promises.len() < attempt.prepare.participants.len() {
            return;
        }
        attempt.is_cut = true;
        let participants = attempt.prepare.participants.iter();
        let promises: Vec<&Promise> =
            participants.filter_map(|member| attempt.promises.get(&member.id)).collect();
        let cut = cut::compute(number, self.order, &promises);
        let others: Vec<Incarnation> =
            attempt.prepare.participants.iter().map(|member| member.id.incarnation).collect();
        for node in others.into_iter().filter(|&node| node != self.me.id.incarnation) {
            self.bulk.send(node, &BulkMessage::Cut(cut.clone()));
        }
        self.take_cut(cx, cut);
    }

    /// Notes how much a participant still lacks, which may be progress.
    pub(super) fn note_lacks(&mut self, now: Instant, member: MemberId, ready: Ready) {
        let Some(attempt) = self.attempt.as_mut().filter(|a| a.prepare.attempt == ready.attempt) else {
            return;
        };
        let before = attempt.lacks.insert(member, ready.missing);
        if before.is_none_or(|before| ready.missing < before) {
            attempt.progress_at = now;
        }
    }

    /// Gives up an attempt that a participant has refused.
    ///
    /// If this node still leads, it tries again soon, with a higher number than the one promised.
    pub fn handle_nack(&mut self, cx: &mut Context<'_>, from: Incarnation, nack: Nack) {
        let asked = |attempt: &Attempt| {
            attempt.prepare.attempt == nack.attempt && participant(&attempt.prepare, from).is_some()
        };
        if !self.attempt.as_ref().is_some_and(asked) {
            return;
        }
        logging::debug!(
            "attempt {} is refused by {from}, which has promised {}",
            nack.attempt,
            nack.promised
        );
        self.learn(nack.promised);
        self.give_up();
        self.refusals = (self.refusals + 1).min(6);
        let mut wait = Duration::from_millis(10) * 2u32.pow(self.refusals);
        let prompt_retries = if self.leads_all(cx) { LEADER_RETRIES } else { 1 };
        // A participant also refuses if it has moved on to another view. No rival is at work then.
        let has_rival = nack.promised > nack.attempt;
        if has_rival && self.refusals > prompt_retries {
            // The rival needs round trips. On slow links, the two would otherwise overtake each other for ever.
            wait += cx.mesh.slowest_trip() * 2;
        }
        if let Some(change) = &mut self.change {
            change.deadline = cx.now + self.rng.between(wait / 2, wait);
        }
    }

    /// Gives up this node's attempt, if there is one.
    pub(super) fn give_up(&mut self) {
        self.attempt = None;
        self.bulk.cancel(BulkKind::Prepare);
        self.bulk.cancel(BulkKind::Cut);
    }

    /// Restarts the attempt without participants that have become suspected, have left, or have made no progress.
    pub(super) fn advance_attempt(&mut self, cx: &mut Context<'_>) {
        let Some(attempt) = &self.attempt else { return };
        let others = attempt.prepare.participants.iter().filter(|member| member.id != self.me.id);
        let expected_until = self.expected_until(cx, &attempt.prepare.participants);
        let is_gone = attempt.gone
            || (others.clone().any(|member| cx.mesh.suspects(member.id.incarnation))
                && expected_until.is_none_or(|until| until <= cx.now));
        let slowest = others.filter_map(|member| cx.mesh.rtt(member.id.incarnation)).map(|rtt| rtt.timeout());
        let limit = (slowest.max().unwrap_or_default() * 4).min(self.suspect_after * 2);
        // A link may have died just now. Routing around it and repeating what was lost takes more than half
        // of that time.
        let limit = limit.max(self.suspect_after * 3 / 4);
        // A participant cannot fetch from a holder that has just failed. The suspicion of the holder must come first.
        let is_fetching = attempt.lacks.values().any(|&missing| missing > 0);
        let is_in_doubt = |member: &Member| {
            matches!(cx.mesh.health(member.id.incarnation), Health::Doubted { .. } | Health::Suspected)
        };
        let is_excused = is_fetching && attempt.prepare.participants.iter().any(is_in_doubt);
        let until = attempt.progress_at + if is_excused { limit * 2 } else { limit };
        if !is_gone && cx.now < until {
            let until = expected_until.map_or(until, |at| at.min(until));
            self.check_by(until, "membership: an attempt without progress");
            return;
        }
        let why = if is_gone { "a participant is gone" } else { "there is no progress" };
        logging::debug!(
            "attempt {} ends, as {why}; it waited for {}",
            attempt.prepare.attempt,
            listed(attempt.lacking())
        );
        let foreign = attempt.foreign.clone();
        let mut lacking: Vec<MemberId> = attempt.lacking().map(|m| m.id).collect();
        let has_failed_fetch = !is_gone && lacking.contains(&self.me.id);
        self.failed_fetches += u32::from(has_failed_fetch);
        if has_failed_fetch && self.failed_fetches >= FAILED_FETCHES_MAX {
            lacking = attempt.prepare.participants.iter().map(|member| member.id).collect();
        }
        lacking.retain(|&id| id != self.me.id);
        for member in lacking.into_iter().filter(|_| !is_gone) {
            self.silent.insert(member);
            self.roster.remove_applicant(member.incarnation);
            self.roster.unmerged(cx.now, member.incarnation);
        }
        for member in foreign {
            self.roster.unmerged(cx.now, member.incarnation);
        }
        self.give_up();
        self.start(cx);
    }
}
