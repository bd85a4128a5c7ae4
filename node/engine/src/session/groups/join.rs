//! Joins groups. The tracker or a peer names the members, and the endpoint joins through them.
//!
//! A request to join goes to the tracker if this node is signed in at one. Otherwise the node examines the
//! information that peers send anyway. If a peer is in a group of that name, this node joins through the group's
//! members. If none is, this node founds the group after a short wait, in which more peers may appear. While a
//! tracker may still answer, it does so only if a peer is in reach, if the group is a stored one, or if the tracker is
//! only a remembered one. Founding a group too early is harmless: if two sides create the same group, the two merge as
//! soon as they meet.
//!
//! Peers can be wrong, and without encryption their words can be forged. So a group that only they mention is never
//! founded: if none of them is in it, this node asks them again. Otherwise a wrong order would leave it alone in another
//! group of the same name.
//!
//! A newcomer's join can fail. That of a member who returns does not: whatever keeps the member out may pass, so the node
//! enters a view of its own, which merges with the others' when it can.

use std::time::Duration;

use decury::base::id::GroupName;
use decury::base::member::NodeContact;
use decury::endpoint::{FoundGroup, JoinError, JoinGroup, ViewInfo, founding_delay};
use decury::order::Order;
use decury::wire::membership;
use decury_model::messages::rows::{GroupChange, SystemLine};
use decury_model::{ErrorCode, JournalRecord, SessionEvent};
use decury_model::{MembershipNotice, Sentence, english, sentence};
use decury_tracker::client::QuestionFailure;
use decury_tracker::protocol::messages::{Joined, TrackerContact, TrackerRefusal};

use super::Groups;
use super::aside::{aside_for, is_elsewhere};
use crate::session::context::{Core, Effect, GroupState, JoinIntent, Leave, Refusal, select};

/// Time after which a join that has not succeeded asks the tracker for newer contacts.
const REFRESH_AFTER: Duration = Duration::from_secs(3);
/// Time after which a join has failed.
///
/// It exceeds the tracker's lease. So if all members crash together, their entries expire before the join fails, and
/// the group can be founded again.
const JOIN_WITHIN: Duration = Duration::from_secs(30);
/// Time between two attempts to found a group while no peer is in reach but a tracker may answer.
const FOUND_AGAIN: Duration = Duration::from_secs(1);

/// Time for the members that a tracker lists to answer, before this node founds the group. First contact takes about
/// four round trips.
const LISTED_WITHIN: Duration = Duration::from_secs(5);
/// The same for the writer of an invitation, who is often gone.
const INVITER_WITHIN: Duration = Duration::from_secs(3);

/// When a line must not lead into its group, and why.
#[derive(Clone, Debug)]
pub(crate) enum Objection {
    IfNew(Sentence),
    IfExisting(Sentence),
    /// Only a member may let this node in. It founds nothing, even if all contacts turn out to be wrong.
    NeedsMembers,
}

impl Groups {
    /// Starts to join a group.
    pub(crate) fn join(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent) {
        let intent = JoinIntent { order: core.secrets.order(group).or(intent.order), ..intent };
        let former = core.groups.0.insert(group, GroupState::Asking(intent));
        if let Some(until) = self.aside_until.get_mut(&group) {
            // The members can merge only from now on, however long it has taken to leave.
            if !matches!(former, Some(GroupState::Asking(_))) {
                *until = core.now + aside_for(core);
            }
            return;
        }
        if intent.is_alone || is_elsewhere(core, group, intent) {
            return self.enter_alone(core, group, intent);
        }
        if core.has_tracker_for(group) {
            core.ask_to_join(group, intent.order);
        }
        let wait = match core.endpoint.is_searching() {
            true => founding_delay(core.endpoint.incarnation()),
            false => Duration::ZERO,
        };
        self.founded_at.insert(group, core.now + wait);
        self.join_through_peers(core, group)
    }

    /// Joins a group through a node that is said to be in it. Other contacts may follow, from a tracker and from peers.
    ///
    /// The endpoint founds the group if that node does not answer within a few seconds.
    pub(super) fn join_through(
        &mut self,
        core: &mut Core,
        group: GroupName,
        intent: JoinIntent,
        contact: NodeContact,
    ) {
        if core.has_tracker_for(group) {
            core.ask_to_join(group, intent.order);
        }
        let order = intent.order.unwrap_or_default();
        let inviter = contact.incarnation;
        let join = JoinGroup { name: group, id: core.group_id(group, order), order, contacts: vec![contact] };
        self.enter(core, intent, join);
        core.endpoint.await_members(group, &[inviter], core.now + INVITER_WITHIN);
    }

    /// Continues a group under its new key. Lines wait until this node is in it again.
    pub(crate) fn follow(&mut self, core: &mut Core, group: GroupName, order: Order) {
        match core.groups.get(group) {
            Some(GroupState::Member { .. }) => {
                self.leave(core, group, Leave::Retry(JoinIntent::new(None, Some(order))))
            }
            Some(&GroupState::Joining { intent, .. }) => self.leave(core, group, Leave::Retry(intent)),
            Some(&(GroupState::Asking(intent) | GroupState::Waiting(intent))) => {
                self.join(core, group, intent)
            }
            Some(GroupState::Leaving(_)) | None => {}
        }
    }

    /// Repeats the requests that no tracker has answered, now that this node is signed in.
    pub(crate) fn handle_signed_in(&mut self, core: &mut Core) {
        for group in select(&core.groups.0, |_| true) {
            if let Some(&GroupState::Waiting(intent)) = core.groups.get(group) {
                self.join(core, group, intent);
            }
        }
    }

    /// Joins the sought groups that peers know now.
    pub(crate) fn handle_peer_changes(&mut self, core: &mut Core) {
        select(&self.founded_at, |_| true).for_each(|group| self.join_through_peers(core, group));
    }

    /// Repeats a request that no tracker has answered, if there is one for this group.
    pub(super) fn ask_again(&mut self, core: &mut Core, group: GroupName) {
        if let Some(&GroupState::Waiting(intent)) = core.groups.get(group) {
            core.groups.0.insert(group, GroupState::Asking(intent));
            core.ask_to_join(group, intent.order);
        }
    }

    /// Whether this node enters a group even if neither a tracker nor a peer helps.
    pub(super) fn is_independent(&self, core: &Core, group: GroupName) -> bool {
        core.has_optional_tracker || self.stored.contains(&group) || core.returns_to(group)
    }

    /// Joins a group that peers know, or founds it if it is time.
    fn join_through_peers(&mut self, core: &mut Core, group: GroupName) {
        let Some(&(GroupState::Asking(intent) | GroupState::Waiting(intent))) = core.groups.get(group) else {
            self.founded_at.remove(&group);
            return;
        };
        // The tracker that this node is signed in at will answer.
        if core.is_signed_in_for(group) {
            return;
        }
        let due = self.founded_at.get(&group).is_none_or(|at| *at <= core.now);
        let is_independent = self.is_independent(core, group) && core.now >= core.sign_in_due;
        let has_only_peers = !core.has_tracker_for(group) || core.has_only_peers;
        let may_found = has_only_peers || core.endpoint.has_peers() || is_independent;
        // A node that was misled once trusts the user's choice more than its peers. One that returns gives the members time
        // to appear, before it takes another group of the same name for its own.
        let is_wanted = |order: Order| intent.order.is_none_or(|wanted| wanted == order);
        let takes_any = !intent.is_misled && (due || intent.former_order().is_none());
        // A tracker may know further members, and those of a stored group may still come.
        let is_fresh = has_only_peers && !self.is_independent(core, group);
        let is_early = !due && is_fresh && core.endpoint.founds_early(core.now);
        let found = core.find_group(group, intent.former_order());
        let found = found.filter(|found| takes_any || is_wanted(found.order));
        let must_exist = found.is_some() && !intent.is_misled;
        let FoundGroup { order, contacts } = match found {
            Some(found) => found,
            None if (due && may_found) || is_early => {
                if is_early {
                    core.endpoint.announce_founding(core.now);
                }
                FoundGroup { order: intent.order.unwrap_or_default(), contacts: Vec::new() }
            }
            None => return,
        };
        self.founded_at.remove(&group);
        let id = core.group_id(group, order);
        self.enter(core, intent, JoinGroup { name: group, id, order, contacts });
        if must_exist {
            core.endpoint.require_members(group);
        }
    }

    /// Founds a group if it is still sought, or tries again later.
    pub(crate) fn found(&mut self, core: &mut Core, group: GroupName) {
        // A question can fail after the sign-in, and no further sign-in will repeat it.
        if core.is_signed_in() {
            self.ask_again(core, group);
        }
        self.join_through_peers(core, group);
        if let Some(at) = self.founded_at.get_mut(&group) {
            *at = core.now + FOUND_AGAIN;
        }
    }

    /// Handles the tracker's answer to a join: the first one, or one with newer contacts.
    pub(crate) fn handle_join_answer(
        &mut self,
        core: &mut Core,
        group: GroupName,
        result: Result<Joined, QuestionFailure>,
    ) {
        // A node that stands aside has asked nothing, so this answers an earlier join.
        if self.aside_until.contains_key(&group) {
            return;
        }
        match (core.groups.get(group), result) {
            (Some(&GroupState::Asking(intent)), Ok(joined)) => {
                let Joined { mut id, mut order, .. } = joined;
                let mut contacts = contacts(&joined.contacts);
                // Another group may have taken the name. A former member stays with those that are still in its own.
                if let Some(former) = intent.former_order().filter(|former| *former != order)
                    && let Some(found) =
                        core.find_group(group, Some(former)).filter(|found| found.order == former)
                {
                    (id, order, contacts) = (core.group_id(group, former), former, found.contacts);
                }
                self.enter(core, intent, JoinGroup { name: group, id, order, contacts });
                await_listed(core, group, &joined.contacts);
            }
            (Some(&GroupState::Asking(intent)), Err(QuestionFailure::Unavailable))
                if intent.re.is_none() || !core.config.input_can_wait =>
            {
                core.groups.0.insert(group, GroupState::Waiting(intent));
                core.push(Effect::RetryLines);
            }
            // A tracker that cannot write, or has no room, must not keep the user out of a stored group.
            (Some(&GroupState::Asking(intent)), Err(_)) if core.returns_to(group) => {
                let alone = FoundGroup { order: intent.order.unwrap_or_default(), contacts: Vec::new() };
                let FoundGroup { order, contacts } = core.find_group(group, intent.order).unwrap_or(alone);
                let id = core.group_id(group, order);
                self.enter(core, intent, JoinGroup { name: group, id, order, contacts });
            }
            (Some(&GroupState::Asking(intent)), Err(failure)) => {
                self.fail(core, group, intent, refused(group, failure))
            }
            (Some(&GroupState::Joining { intent, id, until, .. }), Ok(joined)) => {
                if joined.id != id {
                    return self.leave(core, group, Leave::Retry(intent));
                }
                self.refresh(core, group, &contacts(&joined.contacts));
                // After an invitation this is the first answer. Those to repeated requests must not prolong the wait.
                if until.since(core.now) > JOIN_WITHIN - REFRESH_AFTER && !joined.contacts.is_empty() {
                    await_listed(core, group, &joined.contacts);
                }
            }
            (
                Some(&GroupState::Joining { intent, .. }),
                Err(QuestionFailure::Refused(TrackerRefusal::GroupFull)),
            ) if !core.returns_to(group) => self.abort(core, group, intent, full(group)),
            (Some(GroupState::Joining { .. }), Err(_)) => self.refresh(core, group, &[]),
            (Some(GroupState::Waiting(_) | GroupState::Member { .. } | GroupState::Leaving(_)) | None, _) => {
            }
        }
    }

    /// Lets the join of this line fail if a tracker or a peer knows a member, or if none does.
    pub(crate) fn object(&mut self, line: u64, objection: Objection) {
        self.objections.insert(line, objection);
    }

    /// Returns when a request must fail, and forgets that.
    pub(crate) fn take_objection(&mut self, intent: JoinIntent) -> Option<Objection> {
        self.objections.remove(&intent.re?)
    }

    /// Joins the group through its known members.
    pub(super) fn enter(&mut self, core: &mut Core, intent: JoinIntent, join: JoinGroup) {
        let JoinGroup { name: group, id, order, .. } = join;
        let is_new = join.contacts.is_empty();
        let objection = self.take_objection(intent);
        let needs_members = matches!(objection, Some(Objection::NeedsMembers));
        let failure = match (objection, is_new) {
            (Some(Objection::IfNew(hint)), true) | (Some(Objection::IfExisting(hint)), false) => {
                Some((ErrorCode::BadCommand, hint))
            }
            (Some(Objection::NeedsMembers), true) => {
                Some((ErrorCode::NoSuchGroup, english!("no member of {group} was found")))
            }
            _ => None,
        };
        if let Some(failure) = failure {
            core.ask_to_leave(group);
            return self.fail(core, group, intent, failure);
        }
        let earlier = core.published.earlier_ids(group).to_vec();
        core.forget_former_namesake(group, id);
        core.endpoint.shun(group, core.shunned(group));
        let joined = match core.secrets.key(group) {
            Some(key) if intent.is_alone => core.endpoint.found_successor(core.now, join, key, earlier),
            Some(key) => core.endpoint.join_successor(core.now, join, key, earlier),
            None => core.endpoint.join_through(core.now, join),
        };
        let Err(error) = joined else {
            if let (true, Some(line)) = (needs_members, intent.re) {
                // If the contacts turn out to be wrong, the join begins again.
                core.endpoint.require_members(group);
                self.object(line, Objection::NeedsMembers);
            }
            let refresh = Some(core.now + REFRESH_AFTER);
            let until = core.now + JOIN_WITHIN;
            core.groups.0.insert(group, GroupState::Joining { intent, id, order, refresh, until });
            return;
        };
        core.ask_to_leave(group);
        let code = match error {
            JoinError::Already => ErrorCode::AlreadyJoined,
            JoinError::TooManyGroups => ErrorCode::TooManyGroups,
        };
        self.fail(
            core,
            group,
            intent,
            (code, sentence!("cannot join {group}: {why}", why = Sentence::words(error))),
        )
    }

    fn refresh(&mut self, core: &mut Core, group: GroupName, contacts: &[NodeContact]) {
        if let Some(&mut GroupState::Joining { ref mut refresh, order, .. }) = core.groups.0.get_mut(&group) {
            *refresh = Some(core.now + REFRESH_AFTER);
            let peers = core.find_group(group, Some(order)).map(|found| found.contacts).unwrap_or_default();
            core.endpoint.add_contacts(core.now, group, &[contacts, &peers].concat());
        }
    }

    /// Handles this node's first view of a group.
    pub(crate) fn handle_joined(&mut self, core: &mut Core, group: GroupName, view: ViewInfo) {
        let Some(&GroupState::Joining { intent, id, .. }) = core.groups.get(group) else { return };
        self.take_objection(intent);
        let order = view.order;
        let is_first = !core.returns_to(group);
        if is_first {
            core.prepare_history(group);
        }
        core.append(JournalRecord::Joined { group, order, key: core.secrets.key(group) });
        let is_founder = view.members.len() == 1 && !core.devices.are_in(id);
        if is_first && !is_founder {
            core.rosters.await_first(group);
        }
        if is_first && core.conversation(group).is_some_and(|it| it.identity.name != core.public_name(group))
        {
            core.append(JournalRecord::Named { group, name: core.public_name(group) });
        }
        core.groups.0.insert(group, GroupState::Member { id, order, since: core.journal.records() });
        self.report(core, group, &view);
        let current = self.current() == Some(group);
        self.report_pending(core, group);
        let is_open = !core.secrets.contains(group);
        core.emit_when_stored(SessionEvent::Joined { re: intent.re, group, view, current, is_open });
        // On a further computer, the line would stand below the whole conversation.
        if is_first && !core.devices.are_in(id) {
            core.note_used(group);
            let has_returned = core.absence_end(group).is_some();
            let change = if has_returned { GroupChange::Returned } else { GroupChange::Entered { is_open } };
            core.append(JournalRecord::Line { group, line: SystemLine::Change(change) });
        }
        core.compare_orders(intent.re, group, order, intent.order);
    }

    /// Handles a member's refusal to admit this node.
    pub(crate) fn handle_refused(&mut self, core: &mut Core, group: GroupName, reason: membership::Refusal) {
        let Some(&GroupState::Joining { intent, id, order, .. }) = core.groups.get(group) else {
            return;
        };
        let failure = match reason {
            membership::Refusal::Full | membership::Refusal::NameTaken if core.devices.are_in(id) => {
                return self.join(core, group, JoinIntent { order: Some(order), ..intent });
            }
            // The user's other computer may be out of this one's reach. This one merges in once that is gone.
            membership::Refusal::NameTaken if intent.re.is_none() && core.returns_to(group) => {
                if !core.has_namesake_in_reach() {
                    core.notice(None, MembershipNotice::PlaceTaken(group));
                }
                return self.enter_alone(core, group, JoinIntent { order: Some(order), ..intent });
            }
            membership::Refusal::Full if core.returns_to(group) => {
                return self.enter_alone(core, group, JoinIntent { order: Some(order), ..intent });
            }
            membership::Refusal::Full => full_or_reserved(group),
            membership::Refusal::NameTaken => {
                let user = core.config.name;
                let mut text = sentence!("{group} already has a member called {user}; group not joined");
                if core.has_namesake_in_reach() {
                    text = sentence!(
                        "{group} already has a member called {user}; group not joined. Two of one name can share a group only if no member is a program that uses the library"
                    );
                    core.push(Effect::NameTaken(id));
                }
                (ErrorCode::NameTaken, text)
            }
            membership::Refusal::NotHere => {
                core.endpoint.doubt_groups(core.now, core.public_name(group));
                return self.join(core, group, JoinIntent { is_misled: true, ..intent });
            }
        };
        core.ask_to_leave(group);
        self.fail(core, group, intent, failure)
    }

    /// Gives each join the time back that this computer has slept.
    pub(crate) fn handle_sleep(core: &mut Core, slept: Duration) {
        for state in core.groups.0.values_mut() {
            if let GroupState::Joining { until, .. } = state {
                *until += slept;
            }
        }
    }

    /// Handles the deadline of a join: asks the tracker again, or gives up.
    pub(super) fn handle_join_timeout(&mut self, core: &mut Core, group: GroupName) {
        let Some(GroupState::Joining { intent, order, refresh, until, .. }) = core.groups.0.get_mut(&group)
        else {
            return;
        };
        if *until <= core.now {
            let intent = *intent;
            let alone = Leave::Retry(JoinIntent { order: Some(*order), is_alone: true, ..intent });
            // The computer that has the user's place would refuse this one, if it could reach it.
            if intent.re.is_none() && core.endpoint.reaches_group(core.now, group) {
                core.notice(None, MembershipNotice::PlaceTaken(group));
            }
            if core.returns_to(group) {
                return self.leave(core, group, alone);
            }
            let text = sentence!("no answer from the members of {group}; group not joined");
            return self.abort(core, group, intent, (ErrorCode::Unreachable, text));
        }
        *refresh = None;
        let order = *order;
        if core.has_tracker_for(group) {
            core.ask_to_join(group, Some(order));
        } else {
            self.refresh(core, group, &[]);
        }
    }

    /// Ends a failed join that the endpoint is still working on.
    fn abort(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent, failure: Refusal) {
        self.report_failure(core, group, intent, failure);
        self.leave(core, group, Leave::GivenUp);
    }

    /// Ends a failed join that the endpoint does not know of.
    pub(super) fn fail(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent, failure: Refusal) {
        core.groups.0.remove(&group);
        self.report_failure(core, group, intent, failure);
        core.push(Effect::GroupOver(group));
    }

    /// Reports a failed join. If the group was current, no group is: text meant for it must not go to another one.
    fn report_failure(&mut self, core: &mut Core, group: GroupName, intent: JoinIntent, failure: Refusal) {
        self.take_objection(intent);
        core.error(intent.re, failure.0, failure.1);
        core.push(Effect::JoinFailed(group));
        if !core.returns_to(group) {
            self.end_pending(core, group);
        }
        if self.current() == Some(group) {
            self.clear_current(core);
            self.has_failed_join = true;
        }
    }
}

fn await_listed(core: &mut Core, group: GroupName, listed: &[TrackerContact]) {
    let nodes: Vec<_> = listed.iter().map(|contact| contact.incarnation).collect();
    core.endpoint.await_members(group, &nodes, core.now + LISTED_WITHIN);
}

fn contacts(contacts: &[TrackerContact]) -> Vec<NodeContact> {
    contacts.iter().map(node_contact).collect()
}

/// Returns the part of the tracker's information that the endpoint needs.
pub(crate) fn node_contact(contact: &TrackerContact) -> NodeContact {
    NodeContact { incarnation: contact.incarnation, addresses: contact.addresses.clone() }
}

fn full(group: GroupName) -> Refusal {
    let text = sentence!("{group} is full (limit: ten members at once); try again when one has disconnected");
    (ErrorCode::GroupFull, text)
}

/// The members also refuse while they reserve a place, which lists don't count. Their refusal does not say which it is.
fn full_or_reserved(group: GroupName) -> Refusal {
    let seconds = decury::membership::PLACE_KEPT.as_secs();
    let text = sentence!(
        "{group} is full (limit: ten members at once). If one has just lost the connection, that place is reserved \
         for {seconds} seconds; try again then, or when one has disconnected"
    );
    (ErrorCode::GroupFull, text)
}

/// Translates the tracker's refusal of a join into an error.
fn refused(group: GroupName, failure: QuestionFailure) -> Refusal {
    let (code, why) = match failure {
        QuestionFailure::Refused(TrackerRefusal::GroupFull) => return full(group),
        QuestionFailure::Refused(refusal @ TrackerRefusal::TooManyGroups) => {
            (ErrorCode::TooManyGroups, Sentence::words(refusal))
        }
        failure => (ErrorCode::TrackerUnavailable, Sentence::words(failure)),
    };
    (code, sentence!("cannot join {group}: {why}"))
}
