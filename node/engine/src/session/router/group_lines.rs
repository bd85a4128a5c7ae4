//! Executes a command for a group, as far as this node's state in that group allows.

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::endpoint::SendError;
use decury::order::Order;
use decury_model::payload::group_codec;
use decury_model::people::choice::Choice;
use decury_model::{ErrorCode, SessionEvent};

use super::waiting_lines::{GroupAction, GroupCommand, WaitingLine};
use crate::session::Session;
use crate::session::context::{GroupState, JoinIntent, wrong_size};
use crate::session::keeper::keep_check::NoStorage;
use crate::session::queries::list_requests::own_members;

/// The number of undelivered messages from which a job's next one waits. All of them are among the saved lines.
const JOB_LINES_MAX: usize = 64;

impl Session {
    /// Executes an action on a group, by default the current one, or lets the line wait.
    pub(super) fn act_on(&mut self, re: Option<u64>, group: Option<GroupName>, action: GroupAction) {
        let Some(group) = self.groups.target(&mut self.core, re, group) else { return };
        // A job that runs `decury send` does not know in which network the computer is.
        let is_typed = re.is_some() && !self.core.is_job(re) && matches!(action, GroupAction::Send(_));
        if is_typed || matches!(action, GroupAction::Join(_) | GroupAction::Invite) {
            self.core.note_used(group);
        }
        let line = GroupCommand { re, group, action };
        match self.core.groups.get(group) {
            None => self.act_outside(line),
            Some(&GroupState::Member { order, since, .. }) if self.core.journal.is_released(since) => {
                self.act_inside(line, order);
            }
            Some(_) => self.act_in_transition(line),
        }
    }

    fn act_outside(&mut self, GroupCommand { re, group, action }: GroupCommand) {
        let core = &mut self.core;
        match action {
            GroupAction::Join(order) => self.groups.join_on_request(core, group, JoinIntent::new(re, order)),
            GroupAction::Leave if core.returns_to(group) => self.groups.forget(core, re, group),
            GroupAction::Leave => self.lists.reject(core, re, group, true),
            GroupAction::Switch | GroupAction::Why | GroupAction::Invite => {
                self.lists.reject(core, re, group, false);
            }
            GroupAction::Send(_) | GroupAction::Keep { .. } | GroupAction::Manage(_) => {
                core.not_a_member(re, group)
            }
            GroupAction::Members => self.lists.list_members(core, re, group),
        }
    }

    /// Handles a command for a group that is being joined or left. Most commands wait.
    fn act_in_transition(&mut self, line: GroupCommand) {
        let (core, re, group) = (&mut self.core, line.re, line.group);
        if let GroupAction::Join(order) = line.action
            && self.groups.adopt(core, group, JoinIntent::new(re, order))
        {
            return;
        }
        match (&line.action, core.groups.get(group)) {
            // The next lines must wait for this group and must not go to the former one.
            (GroupAction::Switch, Some(state)) if state.is_joining() => self.groups.switch(core, re, group),
            (GroupAction::Leave, Some(GroupState::Waiting(_))) => self.groups.forget(core, re, group),
            _ => self.waiting.defer(core, WaitingLine::Task(line)),
        }
    }

    fn act_inside(&mut self, GroupCommand { re, group, action }: GroupCommand, order: Order) {
        let core = &mut self.core;
        let waiting = |action| WaitingLine::Task(GroupCommand { re, group, action });
        match action {
            GroupAction::Join(wanted) => {
                self.groups.take_objection(JoinIntent::new(re, wanted));
                self.groups.switch(core, re, group);
                core.compare_orders(re, group, order, wanted);
            }
            GroupAction::Switch => self.groups.switch(core, re, group),
            GroupAction::Invite => {
                core.emit(SessionEvent::Invite {
                    re,
                    group,
                    text: core.invitation(group, order).to_string(),
                });
            }
            GroupAction::Send(_) if core.has_shunned_member(group) => {
                self.waiting.defer(core, waiting(action))
            }
            GroupAction::Send(ref payload) if is_written(payload) && core.claim_place(group) => {
                self.waiting.defer(core, waiting(action))
            }
            GroupAction::Send(_) if core.is_job(re) && core.undelivered_in(group) >= JOB_LINES_MAX => {
                self.waiting.defer(core, waiting(action))
            }
            GroupAction::Send(payload) => match core.endpoint.send(core.now, group, payload.clone()) {
                Ok(id) => {
                    self.waiting.saved.note_sent(core, re, (group, order), id, &payload);
                    core.note_sent(re, group, id, payload);
                }
                Err(SendError::Busy) if core.config.input_can_wait || core.is_job(re) => {
                    self.waiting.defer(core, waiting(GroupAction::Send(payload)));
                }
                Err(SendError::Busy) => core.no_room(re),
                Err(SendError::Size) => core.error(re, ErrorCode::TooLong, wrong_size()),
                Err(SendError::NotAMember) => core.not_a_member(re, group),
            },
            GroupAction::Keep { is_on } => {
                let verdict = match is_on {
                    true => self.keep_checks.poll(core, group),
                    false => Some(if core.config.is_guest { Err(NoStorage::Guest) } else { Ok(()) }),
                };
                match verdict {
                    None => self.waiting.defer(core, waiting(action)),
                    Some(Err(obstacle)) => obstacle.report(core, re, group),
                    Some(Ok(())) => {
                        self.devices.choices.choose(core, Choice::Keep(group, is_on));
                        let wish = is_on.then(|| core.letters.subscription(core.group_id(group, order)));
                        self.act_on(
                            re,
                            Some(group),
                            GroupAction::Send(group_codec::encode_subscription(wish)),
                        );
                    }
                }
            }
            GroupAction::Manage(what) => self.manage(re, group, what),
            GroupAction::Members => {
                let members = own_members(core, group, self.reachability.absent_from(group));
                core.emit(SessionEvent::Members { re, group, members, away: core.away(group) });
            }
            GroupAction::Why => {
                let state = core.endpoint.order_state(group).unwrap_or_default();
                core.emit(SessionEvent::Held { re, group, waiting: core.endpoint.held(group), state });
            }
            GroupAction::Leave if core.turns.is_claimed(group) => self.waiting.defer(core, waiting(action)),
            GroupAction::Leave => self.depart(re, group),
        }
    }
}

/// Whether the user has written a message for the members. A subscription is only for their nodes, and sync serves it as well.
fn is_written(payload: &Bytes) -> bool {
    group_codec::subscription(payload).is_none()
}
