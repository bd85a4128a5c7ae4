//! The groups that this node is in, joining or leaving, and the current one, which typed text goes to.

mod aside;
mod commands;
pub(super) mod departures;
mod invitations;
mod join;
mod room;

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use decury::base::id::{GroupName, UserName};
use decury::base::member::NamedNode;
use decury::base::time::Instant;
use decury::endpoint::{Cause, ViewInfo};
use decury::machine::Wakeup;
use decury::order::Order;
use decury_model::timeline::Membership;
use decury_model::{Chat, ErrorCode, JournalRecord, Login, Names, Notice, Restored, SessionEvent, sentence};
use decury_tracker::protocol::messages::GroupReport;

use crate::session::context::{Core, Effect, GroupState, JoinIntent, Leave, Part, select};
pub(crate) use join::Objection;
pub(crate) use join::node_contact;

/// This node's groups.
#[derive(Clone, Debug, Default)]
pub(crate) struct Groups {
    /// Groups that admitted this node when it was already leaving them. Their events are not reported.
    unreported: BTreeSet<GroupName>,
    /// The group that typed text goes to. This node is in it or is joining it.
    current: Option<GroupName>,
    /// The user that typed text goes to, in the place of a group.
    current_user: Option<UserName>,
    /// The conversation that the user's last text went to, if that is another than the current one.
    pub(crate) written_to: Option<Chat>,
    /// The same for the screens beside the input.
    pub(crate) written_aside: Option<Chat>,
    /// What input lines can call people and groups.
    pub(crate) names: Names,
    /// The latest line that has asked for another current group. Earlier ones that still wait no longer decide that.
    chosen_by: Option<u64>,
    /// Whether that line has made a group current.
    is_chosen: bool,
    /// Whether the current group is lost because it could not be joined, although the user has asked for it rightly.
    pub(crate) has_failed_join: bool,
    /// Groups that this node is looking for among peers, and when it founds them.
    founded_at: BTreeMap<GroupName, Instant>,
    /// The lines that must only found their groups, or only join them.
    objections: BTreeMap<u64, Objection>,
    /// Groups in which this node has given its place to another computer of the user, and when it enters them again.
    aside_until: BTreeMap<GroupName, Instant>,
    /// Groups with a full view of which the user has not been told, and when to tell if this node is still outside.
    untold_full: BTreeMap<GroupName, Option<Instant>>,
    /// Groups whose name conflict the user knows of.
    conflicts: BTreeSet<GroupName>,
    /// Groups whose invitations no member has answered, each with the tracker that it names.
    pending: BTreeMap<GroupName, Option<SocketAddr>>,
    /// Groups whose history may have messages of other users.
    shared: BTreeSet<GroupName>,
    /// Groups that a former run has not left, or has lines for.
    stored: BTreeSet<GroupName>,
}

impl Groups {
    pub(crate) fn new(me: UserName, restored: &Restored) -> Groups {
        let mut groups = Groups {
            pending: restored
                .pending
                .keys()
                .map(|&group| (group, restored.pending_trackers.get(&group).copied()))
                .collect(),
            stored: restored.unsent.iter().filter_map(|line| line.chat.group()).collect(),
            ..Groups::default()
        };
        for (&group, former) in &restored.former {
            if former.is_complete {
                groups.stored.insert(group);
            }
            if !former.is_complete || former.messages.iter().any(|message| message.from != me) {
                groups.shared.insert(group);
            }
        }
        groups
    }

    /// Returns the groups that a screen lists.
    pub(crate) fn memberships(&self, core: &Core) -> impl Iterator<Item = (GroupName, Membership)> {
        core.groups.0.iter().filter(|(group, _)| !core.groups.is_leaving(**group)).map(|(&group, state)| {
            match state {
                _ if self.pending.contains_key(&group) => (group, Membership::Invited),
                GroupState::Member { .. } => (group, Membership::Member),
                _ => (group, Membership::Joining),
            }
        })
    }

    /// Whether this node is leaving one of its groups in order to continue it under a new key, or alone.
    pub(crate) fn is_following(&self, core: &Core, group: GroupName) -> bool {
        matches!(core.groups.get(group), Some(GroupState::Leaving(Leave::Retry(_))))
            && (core.secrets.contains(group) || self.aside_until.contains_key(&group))
            && core.returns_to(group)
    }

    /// Whether the events of a group are not reported, since this node was leaving it when it was admitted.
    pub(crate) fn is_unreported(&self, group: GroupName) -> bool {
        self.unreported.contains(&group)
    }

    /// Returns whether this node still wants to be in a group that admits it. Otherwise the group is not reported.
    pub(crate) fn handle_admitted(&mut self, core: &Core, group: GroupName) -> bool {
        let is_wanted = matches!(core.groups.get(group), Some(GroupState::Joining { .. }));
        if !is_wanted {
            self.unreported.insert(group);
        }
        is_wanted
    }

    pub(crate) fn current(&self) -> Option<GroupName> {
        self.current
    }

    /// Returns the conversation that typed text goes to.
    pub(crate) fn current_chat(&self) -> Option<Chat> {
        self.current.map(Chat::Group).or(self.current_user.map(Chat::User))
    }

    /// Makes a private conversation current if this line decides that, and confirms it.
    pub(crate) fn talk_to(&mut self, core: &mut Core, re: Option<u64>, user: UserName) {
        if user == core.config.name {
            return core.error(re, ErrorCode::BadCommand, sentence!("you are {user}; name another user"));
        }
        if re == self.chosen_by {
            self.set_current(core, None);
            (self.is_chosen, self.current_user) = (true, Some(user));
        }
        core.emit(SessionEvent::Talking { re, user });
    }

    /// Sets the group that typed text goes to. While the session leaves its groups, the change is not recorded, since
    /// no user asked for it.
    fn set_current(&mut self, core: &mut Core, group: Option<GroupName>) {
        if self.current != group && !core.phase.is_over() {
            core.append(JournalRecord::Current { group });
        }
        self.current = group;
    }

    /// Notes that this line is about to ask for another current group.
    pub(crate) fn begin_choice(&mut self, re: Option<u64>) {
        (self.chosen_by, self.is_chosen) = (re, false);
        self.has_failed_join = false;
    }

    /// Makes no group current unless that line has chosen one: whatever has stopped it, the next lines are not meant
    /// for the former group.
    pub(crate) fn end_choice(&mut self, core: &mut Core) {
        if !self.is_chosen {
            self.clear_current(core);
        }
    }

    /// Makes a group current if this line decides that. Any line does while there has been no choice at all.
    pub(crate) fn choose(&mut self, core: &mut Core, re: Option<u64>, group: GroupName) {
        if re == self.chosen_by || (self.chosen_by.is_none() && self.current.is_none()) {
            (self.is_chosen, self.current_user) = (true, None);
            self.set_current(core, Some(group));
        }
    }

    /// Makes no group current, and reports that if one was.
    fn clear_current(&mut self, core: &mut Core) {
        if self.current_user.take().is_some() || self.current.is_some() {
            self.set_current(core, None);
            core.emit(SessionEvent::Current { re: None, group: None });
        }
    }

    /// Continues the private conversation that was current before the user's key has changed.
    pub(crate) fn succeed(&mut self, former: &Groups) {
        self.current_user = former.current_user;
    }

    /// Restores the current group of a former session, if this node returns to it.
    pub(crate) fn restore_current(&mut self, core: &Core, group: Option<GroupName>) {
        self.current = group.filter(|group| core.groups.0.contains_key(group));
    }

    /// Makes a group current, and confirms this to the user. A line that a later one has overruled gets that one's group.
    pub(crate) fn switch(&mut self, core: &mut Core, re: Option<u64>, group: GroupName) {
        self.choose(core, re, group);
        let group = if re < self.chosen_by { self.current } else { Some(group) };
        core.emit(SessionEvent::Current { re, group });
    }

    /// Lets a request of the user replace an automatic one to join the same group. Returns whether there was one.
    pub(crate) fn adopt(&mut self, core: &mut Core, group: GroupName, request: JoinIntent) -> bool {
        let Some(
            GroupState::Asking(intent) | GroupState::Waiting(intent) | GroupState::Joining { intent, .. },
        ) = core.groups.0.get_mut(&group)
        else {
            return false;
        };
        let is_automatic = intent.re.is_none();
        if is_automatic {
            *intent = JoinIntent { re: request.re, order: request.order.or(intent.order), ..*intent };
            self.ask_again(core, group);
            self.choose(core, request.re, group);
            self.explain_wait(core, group);
        }
        is_automatic
    }

    /// Whether the next view of a group says who has joined or left.
    ///
    /// It does not while this node moves itself. And when an invitation is answered at last, the newcomer is this node's user.
    pub(crate) fn is_steady(&self, core: &Core, group: GroupName) -> bool {
        !self.is_following(core, group) && !core.groups.is_leaving(group) && !self.is_pending(group)
    }

    /// Reports a group's members to the tracker.
    pub(crate) fn report(&self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        let Some(&GroupState::Member { id, order, .. }) = core.groups.get(group) else { return };
        if !core.listing.has(group) {
            return;
        }
        let named = view.members.iter();
        let named = named.map(|member| NamedNode { incarnation: member.id.incarnation, name: member.name });
        let group = core.tracked(group);
        core.tracker.report(core.now, GroupReport { group, id, order, members: named.collect() });
    }

    /// Reports other groups with the names of this node's groups.
    pub(crate) fn find_conflicts(&mut self, core: &mut Core) {
        for group in core.groups.joined() {
            if let Some(&GroupState::Member { order, .. }) = core.groups.get(group)
                && !core.secrets.contains(group)
                && core.endpoint.conflicting_order(core.public_name(group)).is_some()
            {
                self.report_conflict(core, group, order);
            }
        }
    }

    /// Reports once that another group has the same name.
    fn report_conflict(&mut self, core: &mut Core, group: GroupName, order: Order) {
        if self.conflicts.insert(group) {
            core.notice(None, Notice::OrderConflict { group, order });
        }
    }

    /// Handles the news that the group's name now belongs to another group with another order, which new members will
    /// join.
    pub(crate) fn handle_replaced(&mut self, core: &mut Core, group: GroupName) {
        match core.groups.get(group) {
            Some(&GroupState::Member { order, .. }) => self.report_conflict(core, group, order),
            Some(&GroupState::Joining { intent, .. }) => self.leave(core, group, Leave::Retry(intent)),
            Some(GroupState::Asking(_) | GroupState::Waiting(_) | GroupState::Leaving(_)) | None => {}
        }
    }

    /// Makes the endpoint leave a group. `why` determines the next step.
    pub(crate) fn leave(&mut self, core: &mut Core, group: GroupName, why: Leave) {
        core.groups.0.insert(group, GroupState::Leaving(why));
        if core.endpoint.leave(core.now, group).is_err() {
            self.handle_left(core, group);
        }
    }

    /// Handles the end of this node's membership in a group.
    pub(crate) fn handle_end(&mut self, core: &mut Core, group: GroupName, clean: bool) {
        self.unreported.remove(&group);
        // A node that returns at once syncs what the others lack.
        let is_final =
            !matches!(core.groups.get(group), Some(GroupState::Leaving(Leave::GivenUp | Leave::Retry(_))));
        if !clean && is_final {
            core.notice(None, Notice::LeftUnheard { group });
        }
        self.handle_left(core, group)
    }

    /// Handles the end of a departure: the endpoint has left the group.
    fn handle_left(&mut self, core: &mut Core, group: GroupName) {
        let (re, again) = match core.groups.0.remove(&group) {
            None => return,
            Some(GroupState::Leaving(Leave::Requested { re })) => (Some(re), None),
            Some(GroupState::Leaving(Leave::Retry(intent))) => (None, Some(intent)),
            Some(GroupState::Leaving(Leave::GivenUp)) => (None, None),
            Some(_) => (Some(None), None),
        };
        self.conflicts.remove(&group);
        self.forget_full_view(group);
        if let Some(re) = re {
            core.emit_when_stored(SessionEvent::Left { re, group });
        }
        match again.filter(|_| !core.phase.is_over()) {
            Some(intent) => self.join(core, group, intent),
            None => {
                core.ask_to_leave(group);
                // After a failed join the key stays, so that the next attempt does not create an open group.
                if re.is_some() && !core.returns_to(group) {
                    core.release_handle(group);
                }
                self.set_current(core, self.current.filter(|current| *current != group));
            }
        }
        core.push(Effect::GroupOver(group));
        core.stop_awaiting(group);
    }

    /// Forgets a group that this node is not in, so that it does not return there.
    pub(crate) fn forget(&mut self, core: &mut Core, re: Option<u64>, group: GroupName) {
        if let Some(GroupState::Waiting(intent)) = core.groups.0.remove(&group) {
            self.take_objection(intent);
        }
        core.release_handle(group);
        core.record_left(group);
        self.end_pending(core, group);
        if self.current == Some(group) {
            self.set_current(core, None);
        }
        core.emit_when_stored(SessionEvent::Left { re, group });
        core.push(Effect::GroupOver(group));
        core.push(Effect::RetryLines);
    }

    /// Leaves a group at the user's request.
    pub(crate) fn leave_on_request(&mut self, core: &mut Core, re: Option<u64>, group: GroupName) {
        core.record_left(group);
        self.end_pending(core, group);
        self.set_current(core, self.current.filter(|current| *current != group));
        self.leave(core, group, Leave::Requested { re })
    }

    /// Leaves a group because the session ends. This node returns to it with the next session.
    fn leave_at_end(&mut self, core: &mut Core, group: GroupName) {
        match core.groups.get(group) {
            Some(&(GroupState::Asking(intent) | GroupState::Waiting(intent))) => {
                core.groups.0.remove(&group);
                if intent.re.is_some() || !core.returns_to(group) {
                    core.unanswered(intent.re);
                }
            }
            Some(&GroupState::Joining { intent, .. }) => {
                core.abandoned(intent.re);
                self.leave(core, group, Leave::GivenUp);
            }
            Some(GroupState::Member { .. }) => {
                self.leave(core, group, Leave::Requested { re: None });
            }
            Some(&GroupState::Leaving(Leave::Retry(intent))) => {
                core.abandoned(intent.re);
                core.groups.0.insert(group, GroupState::Leaving(Leave::GivenUp));
            }
            Some(GroupState::Leaving(_)) | None => {}
        }
    }

    /// Shows the views whose members have other names from now on.
    pub(crate) fn show_renamed(&self, core: &mut Core, name: Login) {
        for group in core.groups.joined() {
            let view = core.endpoint.view(group);
            if let Some(view) = view.filter(|view| view.names().any(|member| name.is_of(member))) {
                let [joined, left, away] = Default::default();
                core.emit(SessionEvent::View { group, view, joined, left, away, cause: Cause::Join });
            }
        }
    }
}

impl Part for Groups {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let joins = core.groups.0.values().filter_map(GroupState::timeout).min_by_key(|wakeup| wakeup.at);
        let found = self.founded_at.values().chain(self.aside_until.values()).min().copied();
        let found = found.map(|at| Wakeup { at, reason: "session: create a group" });
        let full = self.untold_full.values().flatten().min();
        let full = full.map(|&at| Wakeup { at, reason: "session: report a full group" });
        Wakeup::earliest(Wakeup::earliest(joins, found), full)
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        let is_due = |state: &GroupState| state.timeout().is_some_and(|wakeup| wakeup.at <= core.now);
        select(&core.groups.0, is_due).for_each(|group| self.handle_join_timeout(core, group));
        select(&self.founded_at, |at| *at <= core.now).for_each(|group| self.found(core, group));
        select(&self.aside_until, |at| *at <= core.now).for_each(|group| self.end_aside(core, group));
        self.tell_of_full_views(core);
    }

    fn is_idle(&self, core: &Core) -> bool {
        !core.groups.is_joining()
    }

    fn give_up(&mut self, core: &mut Core) {
        select(&core.groups.0, |_| true).for_each(|group| self.leave_at_end(core, group));
    }
}
