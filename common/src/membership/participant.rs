//! The participant's part in a view change: promise, fetch, become ready, install.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::attempt::{Readied, ViewChange, is_sane, is_whole, part, participant};
use super::{Context, Installed, Membership, MembershipOutcome, READY_REPEAT, View, listed};
use crate::base::id::{Incarnation, MemberId, UserName, ViewId};
use crate::base::limits::MEMBERS_MAX;
use crate::base::logging;
use crate::base::member::NamedNode;
use crate::base::time::Instant;
use crate::identity::Member;
use crate::wire::Frame;
use crate::wire::membership::{
    BulkAck, BulkFragment, BulkKind, BulkMessage, Cut, Digest, Install, Nack, Prepare, PriorState, Promise,
    Ready,
};

impl Membership {
    /// Handles a fragment of a membership message.
    pub fn handle_bulk(&mut self, cx: &mut Context<'_>, from: Incarnation, piece: &BulkFragment<'_>) {
        match self.bulk.handle_bulk(cx.now, from, piece) {
            Some(BulkMessage::Prepare(prepare)) => self.handle_prepare(cx, from, prepare),
            Some(BulkMessage::Promise(promise)) => self.handle_promise(cx, from, promise),
            Some(BulkMessage::Cut(cut)) => self.handle_cut(cx, from, cut),
            Some(BulkMessage::HistoryRequest(request)) => {
                self.outcomes.push(MembershipOutcome::HistoryRequest(from, request, None))
            }
            Some(BulkMessage::ComparingRequest(request, comparison)) => {
                self.outcomes.push(MembershipOutcome::HistoryRequest(from, request, Some(comparison)))
            }
            Some(BulkMessage::HistoryChunk(chunk)) => {
                self.outcomes.push(MembershipOutcome::HistoryChunk(from, chunk))
            }
            None => {}
        }
    }

    /// Handles the acknowledgement of a membership message's fragments.
    pub fn handle_bulk_ack(&mut self, from: Incarnation, ack: &BulkAck) {
        self.bulk.handle_ack(from, ack);
    }

    fn handle_prepare(&mut self, cx: &mut Context<'_>, from: Incarnation, prepare: Prepare) {
        let attempt = prepare.attempt;
        let mine = participant(&prepare, self.me.id.incarnation)
            .is_some_and(|m| (m.id, m.name) == (self.me.id, self.me.name));
        let admits_namesakes = from == self.me.id.incarnation || cx.mesh.admits_namesakes(from);
        if attempt.coordinator.incarnation != from
            || !mine
            || !is_sane(&prepare, admits_namesakes)
            || prepare.order != self.order
            || self.is_out()
        {
            return;
        }
        // A late duplicate of the `Prepare` that led to the current view needs no answer.
        if self.view.as_ref().is_some_and(|view| view.id == attempt) || self.is_beyond_all(attempt) {
            return;
        }
        if !self.are_genuine(&prepare) {
            logging::warn!("{}: {from} has named a member falsely in {attempt}", self.me.name);
            return;
        }
        self.learn(attempt);
        if self.gives_way(cx, &prepare) {
            return;
        }
        match self.bound(cx.now) {
            Some(promised) if attempt < promised => {
                self.post(from, Frame::Nack(Nack { attempt, promised }));
            }
            Some(promised) if attempt == promised && self.change.is_some() => {}
            promised
                if self.would_end_my_stay(&prepare)
                    || self.would_split(cx, &prepare)
                    || self.distrusts(cx, &prepare) =>
            {
                let promised = promised.unwrap_or(attempt);
                self.post(from, Frame::Nack(Nack { attempt, promised }));
                self.beacons.insert(from);
            }
            _ => self.promise(cx, prepare),
        }
    }

    /// Whether all participants are who the coordinator says they are. Those of the current view are known to be.
    fn are_genuine(&self, prepare: &Prepare) -> bool {
        let known = || self.view.iter().flat_map(|view| &view.members);
        let is_genuine = |member: &Member| known().any(|known| known.is_same(member)) || member.is_genuine();
        self.me.proof.is_none() || prepare.participants.iter().all(is_genuine)
    }

    /// Whether the change would remove this node although it does not leave. A forged beacon may have said that it
    /// does.
    fn would_end_my_stay(&self, prepare: &Prepare) -> bool {
        self.view.is_some() && !self.leaving && !prepare.members.contains(&self.me.id)
    }

    /// Whether a coordinator from another view would separate this node from present members of its view.
    ///
    /// The coordinator does not know yet that this node has moved on. When it takes in a whole view, it leaves out
    /// members only if the new view has ten.
    fn would_split(&self, cx: &Context<'_>, prepare: &Prepare) -> bool {
        let Some(view) = self.view.as_ref().filter(|view| !view.contains(prepare.attempt.coordinator)) else {
            return false;
        };
        let is_left = |member: &Member| prepare.participants.iter().all(|other| other.id != member.id);
        let mut present = view.members.iter().filter(|member| self.is_present(cx, view, member.id));
        prepare.members.len() < MEMBERS_MAX && present.any(is_left)
    }

    /// Freezes the view and sends the promise.
    pub(super) fn promise(&mut self, cx: &mut Context<'_>, prepare: Prepare) {
        let attempt = prepare.attempt;
        if self.attempt.as_ref().is_some_and(|mine| mine.prepare.attempt < attempt) {
            self.give_up();
        }
        logging::debug!(
            "promising attempt {attempt} of {}; the view is frozen",
            listed(&prepare.participants)
        );
        let (prior, known) = self.report(cx);
        self.promised = Some(attempt);
        self.refuse_coming_cut(attempt);
        self.is_urgent &= prepare.participants.iter().any(|member| self.silent.contains(&member.id));
        let ready = self.change.take().and_then(|change| change.ready);
        let deadline = self.next_deadline(cx.now);
        let readies = BTreeSet::new();
        self.change = Some(ViewChange { prepare, cut: None, readies, ready, deadline });
        self.beacon_all();
        let promise = Promise { attempt, prior, known };
        if attempt.coordinator == self.me.id {
            self.take_promise(cx, self.me.id, promise);
        } else {
            self.bulk.send(attempt.coordinator.incarnation, &BulkMessage::Promise(promise));
        }
    }

    /// Tells a coordinator who has this node's promise that another attempt has taken its place.
    ///
    /// He would otherwise learn it from the answer to his cut, up to a round trip later.
    fn refuse_coming_cut(&mut self, winner: ViewId) {
        let Some(change) = self.change.as_ref().filter(|change| change.cut.is_none()) else { return };
        let attempt = change.prepare.attempt;
        if attempt.coordinator != self.me.id && attempt.coordinator != winner.coordinator {
            let promised = attempt.max(winner);
            self.post(attempt.coordinator.incarnation, Frame::Nack(Nack { attempt, promised }));
        }
    }

    /// Freezes the view. Returns what is held in it (`None` for a joining node) and what is known of the history.
    pub(super) fn report(&self, cx: &mut Context<'_>) -> (Option<PriorState>, Digest) {
        let Some((view, prior)) = self.view.as_ref().zip(cx.prior.as_mut()) else {
            return (None, (cx.known)(Vec::new()));
        };
        let (holdings, order) = prior.freeze();
        let rank = view.rank(self.me.id).unwrap_or(0) as u8;
        let unread = cx.unread.saturating_add(prior.undelivered());
        let held = PriorState { view: view.id, rank, position: self.position, unread, holdings, order };
        (Some(held), (cx.known)(prior.delivered()))
    }

    fn handle_cut(&mut self, cx: &mut Context<'_>, from: Incarnation, cut: Cut) {
        if cut.attempt.coordinator.incarnation == from {
            self.take_cut(cx, cut);
        }
    }

    /// Accepts a cut for the highest promised attempt.
    ///
    /// The cut must contain this node's view with this node as a holder, and must cover all members of the view.
    /// Otherwise the coordinator gets a `Nack`, so that it does not wait in vain.
    pub(super) fn take_cut(&mut self, cx: &mut Context<'_>, cut: Cut) {
        let attempt = cut.attempt;
        let mine = self.view.as_ref().map(|view| (view.id, view.rank(self.me.id).unwrap_or(0) as u8));
        let named = self.view.as_ref().zip(mine).is_none_or(|(view, (id, rank))| {
            part(&cut, id).is_some_and(|prior| {
                prior.holders.iter().any(|holder| holder.rank == rank)
                    && is_whole(prior, view.members.len(), self.order)
            })
        });
        let deadline = self.next_deadline(cx.now);
        match &mut self.change {
            Some(change) if change.prepare.attempt == attempt && change.cut.is_some() => return,
            Some(change) if change.prepare.attempt == attempt && named => {
                if let (Some(prior), Some((view, _))) = (cx.prior.as_mut(), mine)
                    && let Some(part) = part(&cut, view)
                {
                    prior.fetch(cx.now, part);
                    logging::debug!(
                        "cut of attempt {attempt}: view {view} ends at fragments {:?}; {} to fetch",
                        &part.upto[..],
                        prior.lacks(part)
                    );
                }
                change.cut = Some(cut);
                change.deadline = deadline;
            }
            _ => {
                let promised = self.promised.unwrap_or(attempt).max(attempt);
                self.post(attempt.coordinator.incarnation, Frame::Nack(Nack { attempt, promised }));
                return;
            }
        }
        self.ready_at = cx.now;
        self.advance_participant(cx);
    }

    /// Becomes ready once all messages of the cut are held, and repeats the `Ready`.
    pub(super) fn advance_participant(&mut self, cx: &mut Context<'_>) {
        let lacks = self.lacks(cx);
        if lacks == Some(0) {
            self.become_ready(cx);
        }
        let Some(change) = &self.change else { return };
        if change.ready.is_none() && lacks.is_none() {
            return;
        }
        if cx.now >= self.ready_at {
            self.ready_at = cx.now + cx.mesh.repeat_after(READY_REPEAT);
            self.send_ready(lacks);
        }
        self.check_by(self.ready_at, "membership: repeat ready");
        self.install_if_complete(cx);
    }

    /// Returns how many fragments are missing from the accepted cut.
    ///
    /// Returns `None` if there is no cut, or if this node is already ready for it.
    fn lacks(&self, cx: &Context<'_>) -> Option<u64> {
        let change = self.change.as_ref()?;
        let cut = change.cut.as_ref()?;
        if change.ready.as_ref().is_some_and(|ready| ready.prepare.attempt == cut.attempt) {
            return None;
        }
        let part = self.view.as_ref().and_then(|view| part(cut, view.id));
        Some(part.zip(cx.prior.as_ref()).map_or(0, |(part, prior)| prior.lacks(part)))
    }

    fn become_ready(&mut self, cx: &mut Context<'_>) {
        let Some(change) = &mut self.change else { return };
        let Some(cut) = change.cut.clone() else { return };
        if let (Some(view), Some(prior)) = (&self.view, cx.prior.as_mut())
            && let Some(part) = part(&cut, view.id)
        {
            prior.adopt(part);
        }
        let mut readies = std::mem::take(&mut change.readies);
        readies.insert(self.me.id);
        change.ready = Some(Readied { prepare: change.prepare.clone(), cut, readies });
        self.ready_at = cx.now;
        let attempt = change.prepare.attempt;
        if attempt.coordinator == self.me.id {
            self.note_lacks(cx.now, self.me.id, Ready { attempt, missing: 0 });
        }
    }

    /// Sends `Ready` to all participants once this node is ready.
    ///
    /// While fragments are missing, the coordinator gets their number instead, which shows it the progress.
    fn send_ready(&mut self, lacks: Option<u64>) {
        let Some(change) = &self.change else { return };
        let mut frames: Vec<(Incarnation, Ready)> = Vec::new();
        if let Some(ready) = &change.ready {
            let attempt = ready.prepare.attempt;
            let others = ready.prepare.participants.iter().filter(|member| member.id != self.me.id);
            frames.extend(others.map(|member| (member.id.incarnation, Ready { attempt, missing: 0 })));
        }
        if let Some(missing) = lacks.filter(|&missing| missing > 0) {
            let attempt = change.prepare.attempt;
            frames.push((attempt.coordinator.incarnation, Ready { attempt, missing }));
        }
        for (to, ready) in frames {
            self.post(to, Frame::Ready(ready));
        }
    }

    /// Handles a `Ready`: the participant is ready, or reports how many fragments it lacks.
    pub fn handle_ready(&mut self, cx: &mut Context<'_>, from: Incarnation, ready: Ready) {
        let attempt = ready.attempt;
        if self.view.as_ref().is_some_and(|view| view.id == attempt) {
            self.post(from, Frame::Install(Install { attempt }));
            return;
        }
        let Some(change) = &mut self.change else { return };
        if let Some(member) = participant(&change.prepare, from).map(|member| member.id)
            && change.prepare.attempt == attempt
        {
            self.note_lacks(cx.now, member, ready);
        }
        let Some(change) = &mut self.change else { return };
        if ready.missing > 0 {
            return;
        }
        if let Some(readied) = change.ready.as_mut().filter(|r| r.prepare.attempt == attempt) {
            let member = participant(&readied.prepare, from).map(|member| member.id);
            readied.readies.extend(member);
        } else if change.prepare.attempt == attempt {
            let member = participant(&change.prepare, from).map(|member| member.id);
            change.readies.extend(member);
        }
        self.install_if_complete(cx);
    }

    fn install_if_complete(&mut self, cx: &mut Context<'_>) {
        let ready = self.change.as_ref().and_then(|change| change.ready.as_ref());
        if ready.is_some_and(Readied::is_complete) {
            self.install(cx);
        }
    }

    /// Handles that a participant has installed this attempt, which it says, or shows by sending in that view.
    ///
    /// Only the attempt for which this node was last ready counts.
    pub fn handle_installed(&mut self, cx: &mut Context<'_>, from: Incarnation, attempt: ViewId) {
        let ready = self.change.as_ref().and_then(|change| change.ready.as_ref());
        let fits =
            |ready: &Readied| ready.prepare.attempt == attempt && participant(&ready.prepare, from).is_some();
        if ready.is_some_and(fits) {
            self.install(cx);
        }
    }

    /// Installs the view for which this node was last ready, and ends the freeze.
    fn install(&mut self, cx: &mut Context<'_>) {
        if let Some(ready) = self.change.as_ref().and_then(|change| change.ready.as_ref()) {
            self.refuse_coming_cut(ready.prepare.attempt);
        }
        let Some(Readied { prepare, cut, .. }) = self.change.take().and_then(|change| change.ready) else {
            return;
        };
        let find = |id: &MemberId| prepare.participants.iter().find(|member| member.id == *id).cloned();
        let view = View::new(prepare.attempt, prepare.members.iter().filter_map(find), &self.me);
        let former = self.view.replace(Arc::new(view.clone()));
        self.position = cut.position;
        (self.seen, self.attempts) = (self.seen.max(view.id.number), 0);
        if self.attempt.as_ref().is_some_and(|mine| mine.prepare.attempt != view.id) {
            self.give_up();
        }
        (self.attempt, self.needs_renewal) = (None, false);
        (self.reason_since, self.refusals) = (None, 0);
        self.patience = self.rng.between(self.suspect_after / 2, self.suspect_after);
        self.silent.clear();
        self.holdups.clear();
        self.roster.restart_freezes(cx.now);
        self.is_urgent = false;
        self.failed_fetches = 0;
        self.overflow.begin(former.as_deref());
        self.end_standoff(cx.now, cx.mesh);
        for kind in [BulkKind::Prepare, BulkKind::Promise, BulkKind::Cut] {
            self.bulk.cancel(kind);
        }
        let me = self.me.id;
        for member in prepare.participants.iter().filter(|member| member.id != me) {
            self.post(member.id.incarnation, Frame::Install(Install { attempt: view.id }));
        }
        let lost = self.remove_former_members(cx, former.as_deref(), &view, &prepare);
        let installed = self.describe(former.as_deref(), view, &prepare, &cut, lost);
        if installed.merged {
            let new = |member: &&Member| former.as_ref().is_some_and(|former| !former.contains(member.id));
            for member in installed.view.members.iter().filter(new) {
                self.roster.merged(cx.now, member.id.incarnation);
            }
        }
        self.beacon_all();
        self.outcomes.push(MembershipOutcome::Installed(Box::new(installed)));
    }

    /// Updates the roster for members of the former view that are gone.
    ///
    /// Members that left are forgotten. Members that did not take part are looked for, and returned.
    fn remove_former_members(
        &mut self,
        cx: &Context<'_>,
        former: Option<&View>,
        view: &View,
        prepare: &Prepare,
    ) -> Vec<NamedNode> {
        let (now, mut lost) = (cx.now, Vec::new());
        let admits_namesakes = view.members.iter().all(|member| self.admits_namesakes(cx, member));
        let gone = |member: &&Member| !view.contains(member.id);
        for member in former.iter().flat_map(|former| &former.members).filter(gone) {
            let node = member.id.incarnation;
            let replaces = |m: &Member| m.collides_with(member, admits_namesakes) || m.id.incarnation == node;
            if view.members.iter().any(replaces) {
                self.roster.forget_replaced(node, view);
            } else if participant(prepare, node).is_some() {
                self.roster.forget(node);
            } else {
                lost.push(NamedNode { incarnation: node, name: member.name });
                self.roster.dropped_out(now, node);
                self.roster.add_contact(now, node, Some(member.name), &member.addresses);
                self.roster.keep_place(now, member.name);
            }
        }
        for member in prepare.participants.iter().filter(|m| !view.contains(m.id)) {
            self.roster.forget(member.id.incarnation);
        }
        self.roster.forget_same_names(view);
        for member in &view.members {
            self.roster.remove_applicant(member.id.incarnation);
        }
        lost
    }

    fn describe(
        &mut self,
        former: Option<&View>,
        view: View,
        prepare: &Prepare,
        cut: &Cut,
        lost: Vec<NamedNode>,
    ) -> Installed {
        let new = |member: &&Member| former.is_none_or(|former| !former.contains(member.id));
        let joined: Vec<UserName> = view.members.iter().filter(new).map(|member| member.name).collect();
        let gone = |member: &&Member| !view.contains(member.id);
        let left = former.iter().flat_map(|former| &former.members).filter(gone).map(|m| m.name);
        Installed {
            cut: former.and_then(|former| part(cut, former.id)).cloned(),
            left: left.collect(),
            lost,
            merged: former.is_some() && cut.priors.len() > 1 && !joined.is_empty(),
            out: !view.contains(self.me.id),
            position: cut.position,
            joined,
            origins: origins(prepare, cut, &view),
            backlogs: backlogs(prepare, cut, &view),
            known: cut.known.clone(),
            view,
        }
    }

    fn next_deadline(&mut self, now: Instant) -> Instant {
        now + self.rng.between(self.suspect_after / 2, self.suspect_after)
    }
}

/// Returns each new member's index among the participants, by rank.
fn places<'a>(prepare: &'a Prepare, view: &'a View) -> impl Iterator<Item = Option<usize>> + 'a {
    let place = |member: &Member| prepare.participants.iter().position(|other| other.id == member.id);
    view.members.iter().map(place)
}

/// Returns the view that each new member comes from, by rank.
fn origins(prepare: &Prepare, cut: &Cut, view: &View) -> Vec<Option<ViewId>> {
    let origin = |place: usize| {
        let prior = cut.origins.get(place).copied().flatten()?;
        cut.priors.get(usize::from(prior)).map(|prior| prior.view)
    };
    places(prepare, view).map(|place| place.and_then(origin)).collect()
}

/// Returns the number of fragments that wait for each new member's application, by rank.
fn backlogs(prepare: &Prepare, cut: &Cut, view: &View) -> Vec<u64> {
    let backlog = |place: Option<usize>| place.and_then(|place| cut.backlogs.get(place)).copied();
    places(prepare, view).map(|place| backlog(place).unwrap_or(0)).collect()
}
