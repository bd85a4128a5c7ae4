//! Executes input lines, each when its command is possible.

use std::collections::VecDeque;

use bytes::Bytes;
use decury::base::id::{GroupName, UserName};
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::endpoint::SendError;
use decury::order::Order;

use super::group_state::{GroupState, JoinIntent};
use super::list_requests::{UserSearch, emit_own_members};
use super::private::WriteOutcome;
use super::secret_groups::SECRET_NAME_MAX;
use super::{
    Chat, Command, ErrorCode, HistoryPart, HostName, InputLine, Invitation, MessageRef, Notice, Session,
    SessionEvent, progress,
};
use super::{group_codec, groups};

/// The number of lines that can wait. Further lines fail with `busy`.
const WAITING_MAX: usize = 64;

/// A command for a known group. It may not be possible yet.
#[derive(Clone, Debug)]
pub(super) struct GroupCommand {
    re: Option<u64>,
    group: GroupName,
    action: GroupAction,
}

/// A line that waits until its command is possible.
#[derive(Clone, Debug)]
pub(super) enum WaitingLine {
    /// The line waits for its group.
    Task(GroupCommand),
    /// The line waits for room behind other private messages.
    Private { re: Option<u64>, to: UserName, text: Bytes },
    /// The request waits until the user's own earlier messages are in the history.
    History { re: Option<u64>, chats: Vec<Chat>, last: usize, part: HistoryPart },
    /// The search waits until other requests are answered.
    Search { re: Option<u64>, words: Vec<String> },
}

/// The operation on the group.
#[derive(Clone, Debug)]
enum GroupAction {
    Join(Option<Order>),
    Switch,
    Invite,
    Send(Bytes),
    Members,
    Why,
    Keep { is_on: bool },
    Leave,
}

impl WaitingLine {
    /// Returns the line's number.
    pub(super) fn re(&self) -> Option<u64> {
        match self {
            WaitingLine::Task(task) => task.re,
            WaitingLine::Private { re, .. }
            | WaitingLine::History { re, .. }
            | WaitingLine::Search { re, .. } => *re,
        }
    }

    /// Whether the line waits for this group.
    pub(super) fn is_for(&self, group: GroupName) -> bool {
        matches!(self, WaitingLine::Task(task) if task.group == group)
    }
}

impl Session {
    /// Executes a command. At least one event with the line's number answers it.
    ///
    /// Call this only while [`Session::wants_input`] returns true.
    pub fn submit(&mut self, now: Instant, request: InputLine) {
        let InputLine { re, command } = request;
        let core = &mut self.core;
        let waiting = self.waiting.len();
        match command {
            Command::Join { group, order } => {
                self.act(now, GroupCommand { re, group, action: GroupAction::Join(order) })
            }
            Command::Switch { group } => {
                self.act(now, GroupCommand { re, group, action: GroupAction::Switch })
            }
            Command::CreateSecret { group, order } => self.create_secret(now, re, group, order),
            Command::Invite { group } => self.act_on(now, re, group, GroupAction::Invite),
            Command::Accept { invitation } => self.accept(now, re, &invitation),
            Command::Send { group, text } => {
                self.act_on(now, re, group, GroupAction::Send(group_codec::encode(&text)))
            }
            Command::Private { to, text } => self.write(now, re, to, text),
            Command::Members { group } => self.act_on(now, re, group, GroupAction::Members),
            Command::Why { group } => self.act_on(now, re, group, GroupAction::Why),
            Command::Info { message } => match self.groups.resolve(None, message) {
                Some(id) => progress::emit_info(core, &self.keeper, re, id, self.groups.joined()),
                None => core.error(re, ErrorCode::BadCommand, groups::unknown(message)),
            },
            Command::Notify { of } => core.notice(re, Notice::Alerts { of }),
            Command::Progress { is_on } => self.progress.switch(core, re, is_on),
            Command::Reply { group, to, text } => self.reply(now, re, group, to, &text),
            Command::History { chats, last, part } => self.query_history(re, chats, last, part),
            Command::Export { path } => self.export(re, path),
            Command::SendFile { chats, path } => {
                self.files.prepare(re, &chats, path, |group| self.groups.get(group).is_some());
            }
            Command::Files => core.emit(SessionEvent::Files { re, files: self.files.list() }),
            Command::AcceptFile { number, path } => self.files.accept(core, re, number, path),
            Command::CancelFile { number } => self.files.cancel(core, re, number),
            Command::Find { words } => self.search(re, words),
            Command::Keep { group, is_on } => {
                self.act(now, GroupCommand { re, group, action: GroupAction::Keep { is_on } });
            }
            Command::Leave { group } => self.act_on(now, re, group, GroupAction::Leave),
            Command::Groups => self.lists.list_groups(core, now, re),
            Command::Users { pattern, after } => {
                self.lists.list_users(core, now, UserSearch { re, pattern, after });
            }
            Command::DeleteAccount { name, is_confirmed } => core.delete_account(now, re, name, is_confirmed),
            Command::Peer { host: HostName::Address(address) } => {
                self.peers.try_address(core, now, re, address);
            }
            Command::Peer { host: HostName::Name(name) } => self.lookups.try_name(core, now, re, name),
            Command::Verify { user, code } => self.verify(re, user, code.as_deref()),
            Command::Figures => {
                let figures = Box::new(core.figures.figures(now, &core.endpoint));
                core.emit(SessionEvent::Figures { re, figures });
            }
            Command::Fault { change } => self.faults.change(core, now, re, change),
            Command::Help { topic, text } => core.emit(SessionEvent::Help { re, topic, text }),
            Command::Refuse { code, text } => core.error(re, code, text),
            Command::Quit => self.finish(now),
        }
        if let Some(WaitingLine::Task(task)) = self.waiting.get(waiting) {
            self.explain_wait(task.group);
        }
        self.drain_tracker(now);
    }

    /// Executes a command that was typed elsewhere than the lines for the current group, which stays current.
    ///
    /// Call this only while [`Session::wants_aside`] returns true.
    pub fn submit_aside(&mut self, now: Instant, request: InputLine) {
        let current = self.groups.current();
        self.submit(now, request);
        if current.is_some() && self.groups.current().is_some() {
            self.groups.set_current(&mut self.core, current);
        }
    }

    /// Whether [`Session::submit_aside`] may be called now.
    ///
    /// Unlike piped input, such a line does not wait for lines about groups that this node is joining.
    pub fn wants_aside(&self) -> bool {
        let waits_for_room = |line: &WaitingLine| match line {
            WaitingLine::Task(task) => self.groups.is_member(task.group),
            WaitingLine::Private { .. } => true,
            WaitingLine::History { .. } | WaitingLine::Search { .. } => false,
        };
        self.has_room() && !self.waiting.iter().any(waits_for_room)
    }

    /// Explains why a line for this group waits, if the wait may be long.
    fn explain_wait(&mut self, group: GroupName) {
        if self.core.lacks_tracker()
            && matches!(self.groups.get(group), Some(GroupState::Asking(_) | GroupState::Waiting(_)))
        {
            self.core.notice(None, Notice::NotInYet { group });
        }
    }

    /// Executes the waiting lines whose commands are possible now.
    pub(super) fn retry_waiting(&mut self, now: Instant) {
        for line in std::mem::take(&mut self.waiting) {
            match line {
                WaitingLine::Task(task) => self.act(now, task),
                WaitingLine::Private { re, to, text } => self.write(now, re, to, text),
                WaitingLine::History { re, chats, last, part } => self.query_history(re, chats, last, part),
                WaitingLine::Search { re, words } => self.search(re, words),
            }
        }
    }

    /// Queues a line until its command is possible, if there is room.
    pub(super) fn defer(&mut self, line: WaitingLine) {
        match self.waiting.len() {
            0..WAITING_MAX => self.waiting.push_back(line),
            _ => self.core.error(line.re(), ErrorCode::Busy, SendError::Busy.to_string()),
        }
    }

    /// Answers the lines that wait for a group that this node could not join.
    pub(super) fn refuse_waiting(&mut self, group: GroupName) {
        let waiting = std::mem::take(&mut self.waiting).into_iter();
        let (lost, rest): (VecDeque<WaitingLine>, _) = waiting.partition(|line| line.is_for(group));
        self.waiting = rest;
        lost.into_iter().for_each(|line| self.core.not_a_member(line.re(), group));
    }

    /// Writes a private message. It is sent, queued or refused.
    pub(super) fn write(&mut self, now: Instant, re: Option<u64>, to: UserName, text: Bytes) {
        let to = self.core.known_users.called(to);
        match self.private.write(&mut self.core, re, to, text) {
            WriteOutcome::Done => {}
            WriteOutcome::LookForReceiver => self.look_for(now, to),
            WriteOutcome::NoRoom(text) => self.defer(WaitingLine::Private { re, to, text }),
        }
    }

    /// Sends a payload to a group, when that is possible.
    pub(super) fn send_to(&mut self, now: Instant, re: Option<u64>, group: GroupName, payload: Bytes) {
        self.act(now, GroupCommand { re, group, action: GroupAction::Send(payload) });
    }

    /// Answers a message in a group.
    fn reply(
        &mut self,
        now: Instant,
        re: Option<u64>,
        group: Option<GroupName>,
        to: MessageRef,
        text: &[u8],
    ) {
        match self.groups.resolve_answered(&self.core, group, to) {
            Ok(id) => self.act_on(now, re, group, GroupAction::Send(group_codec::encode_reply(id, text))),
            Err(text) => self.core.error(re, ErrorCode::BadCommand, text),
        }
    }

    /// Executes an action on a group, by default the current one.
    fn act_on(&mut self, now: Instant, re: Option<u64>, group: Option<GroupName>, action: GroupAction) {
        match group.or(self.groups.current()) {
            Some(group) => self.act(now, GroupCommand { re, group, action }),
            None => {
                let text = "no current group; use !j GROUP to join one, or !w GROUP to switch";
                self.core.error(re, ErrorCode::NoCurrentGroup, text.to_owned());
            }
        }
    }

    fn act(&mut self, now: Instant, task: GroupCommand) {
        match self.groups.get(task.group) {
            None => self.act_outside(now, task),
            Some(&GroupState::Member { order, since, .. }) if self.core.journal.is_released(since) => {
                self.act_inside(now, task, order);
            }
            Some(GroupState::Member { .. }) => self.defer(WaitingLine::Task(task)),
            Some(_) => self.act_in_transition(now, task),
        }
    }

    /// Handles a command for a group that is being joined or left.
    ///
    /// A request to join replaces an automatic one. The group can become current, so that text is queued for it.
    /// While no tracker has answered the join, the group can be forgotten. Everything else waits.
    fn act_in_transition(&mut self, now: Instant, task: GroupCommand) {
        let GroupCommand { re, group, ref action } = task;
        if let GroupAction::Join(order) = *action
            && self.groups.adopt(re, group, order)
        {
            self.groups.set_current(&mut self.core, Some(group));
            return self.explain_wait(group);
        }
        match (action, self.groups.get(group)) {
            // The next lines must wait for this group and must not go to the former one.
            (GroupAction::Switch, Some(state)) if state.is_joining() => {
                self.groups.switch(&mut self.core, re, group);
            }
            (GroupAction::Leave, Some(GroupState::Waiting(_))) => self.forget(now, re, group),
            _ => self.defer(WaitingLine::Task(task)),
        }
    }

    fn forget(&mut self, now: Instant, re: Option<u64>, group: GroupName) {
        self.groups.forget(&mut self.core, re, group);
        self.retry_waiting(now);
    }

    fn act_outside(&mut self, now: Instant, task: GroupCommand) {
        let GroupCommand { re, group, action } = task;
        match action {
            GroupAction::Join(_) if group.is_alias() => {
                let text = format!("#{group} is a secret group; ask one of its members for an invitation");
                self.core.error(re, ErrorCode::NotInvited, text);
            }
            GroupAction::Join(order) => {
                self.groups.set_current(&mut self.core, Some(group));
                self.join(now, group, JoinIntent { re, order, is_misled: false });
                let is_asking = matches!(self.groups.get(group), Some(GroupState::Asking(_)));
                if re.is_some() && is_asking && self.core.lacks_tracker() {
                    self.core.notice(None, Notice::TrackerAwaited { group: Some(group) });
                }
            }
            GroupAction::Leave if self.core.journal.returns_to(group) => self.forget(now, re, group),
            GroupAction::Send(_) | GroupAction::Keep { .. } => self.core.not_a_member(re, group),
            GroupAction::Members => self.lists.list_members(&mut self.core, now, re, group),
            GroupAction::Switch | GroupAction::Why | GroupAction::Invite => {
                self.lists.reject(&mut self.core, now, re, group, false);
            }
            GroupAction::Leave => self.lists.reject(&mut self.core, now, re, group, true),
        }
    }

    fn act_inside(&mut self, now: Instant, task: GroupCommand, order: Order) {
        let GroupCommand { re, group, action } = task;
        match action {
            GroupAction::Join(wanted) => {
                self.groups.switch(&mut self.core, re, group);
                self.core.compare_orders(re, group, order, wanted);
            }
            GroupAction::Switch => self.groups.switch(&mut self.core, re, group),
            GroupAction::Invite => {
                let text = self.core.invitation(group, order).to_string();
                self.core.emit(SessionEvent::Invite { re, group, text });
            }
            GroupAction::Send(text) => {
                if let Some(text) = self.groups.send(&mut self.core, now, re, group, text) {
                    self.defer(WaitingLine::Task(GroupCommand {
                        re,
                        group,
                        action: GroupAction::Send(text),
                    }));
                }
            }
            GroupAction::Keep { .. } if self.core.config.is_guest => {
                let text = "guests have no account at the tracker, so it stores nothing for you";
                self.core.error(re, ErrorCode::BadCommand, text.to_owned());
            }
            GroupAction::Keep { is_on: true } if self.core.config.trackers.is_empty() => {
                let text = "the messages would be stored at a tracker, and this node uses none";
                self.core.error(re, ErrorCode::BadCommand, text.to_owned());
            }
            GroupAction::Keep { is_on } => {
                let wish = is_on.then(|| self.core.letters.wish(self.core.secrets.id(group, order)));
                self.send_to(now, re, group, group_codec::encode_wish(wish));
            }
            GroupAction::Members => self.list_members(re, group),
            GroupAction::Why => {
                let waiting = self.core.endpoint.held(group);
                self.core.emit(SessionEvent::Held { re, group, waiting });
            }
            GroupAction::Leave => {
                if self.keeper.is_wished(&self.core, group) {
                    // The others need not store anything for a user who has left for good.
                    if let Ok(id) = self.core.endpoint.send(now, group, group_codec::encode_wish(None)) {
                        self.core.emit_at_once(SessionEvent::Sent { re: None, group, id });
                    }
                }
                let outcome = self.groups.leave_on_request(&mut self.core, now, re, group);
                self.apply_outcome(now, group, outcome);
            }
        }
    }

    /// Creates a secret group, unless this node is in it already.
    fn create_secret(&mut self, now: Instant, re: Option<u64>, group: GroupName, order: Option<Order>) {
        if group.as_str().len() > SECRET_NAME_MAX {
            let text = format!("the name of a secret group has at most {SECRET_NAME_MAX} characters");
            return self.core.error(re, ErrorCode::BadName, text);
        }
        if self.groups.get(group).is_none() {
            self.core.secrets.create(group, order.unwrap_or_default());
        } else if !self.core.secrets.contains(group) {
            return self.in_another_group(re, group);
        }
        self.act(now, GroupCommand { re, group, action: GroupAction::Join(order) });
    }

    /// Rejects a line that means another group with the name of one that this node is in.
    fn in_another_group(&mut self, re: Option<u64>, group: GroupName) {
        let text = format!("you are in another group called #{group}; leave it first, with !e {group}");
        self.core.error(re, ErrorCode::AlreadyJoined, text);
    }

    /// Joins the group of an invitation through the node that wrote it.
    fn accept(&mut self, now: Instant, re: Option<u64>, invitation: &Invitation) {
        let &Invitation { inviter, group, order, key, ref addresses, .. } = invitation;
        let is_mine = inviter == self.core.endpoint.incarnation();
        if self.groups.get(group).is_none() {
            self.core.secrets.set(group, key, order);
        } else if self.core.secrets.key(group) != key {
            return self.in_another_group(re, group);
        }
        if !is_mine {
            self.peers.look_for_inviter(&mut self.core, now, addresses);
            if self.groups.is_empty() {
                self.adoption.begin(&mut self.core, now, invitation);
                self.drain_tracker(now);
            }
        }
        if is_mine || self.groups.get(group).is_some() {
            return self.act(now, GroupCommand { re, group, action: GroupAction::Join(Some(order)) });
        }
        self.groups.set_current(&mut self.core, Some(group));
        let intent = JoinIntent { re, order: Some(order), is_misled: false };
        let contact = NodeContact { incarnation: inviter, addresses: addresses.iter().copied().collect() };
        let outcome = self.groups.join_through(&mut self.core, now, group, intent, contact);
        self.apply_outcome(now, group, outcome);
    }

    /// Lists the members of a group that this node is in.
    pub(super) fn list_members(&mut self, re: Option<u64>, group: GroupName) {
        emit_own_members(&mut self.core, re, group, self.reachability.absent_from(group));
    }

    /// Whether a message that the user typed for this conversation is not in its history yet.
    pub(super) fn is_history_behind(&self, chat: Chat) -> bool {
        let waits = |line: &WaitingLine| match (line, chat) {
            (
                WaitingLine::Task(GroupCommand { group, action: GroupAction::Send(_), .. }),
                Chat::Group(its),
            ) => *group == its,
            (WaitingLine::Private { to, .. }, Chat::User(user)) => *to == user,
            _ => false,
        };
        let is_sending = match chat {
            Chat::Group(group) if !self.groups.is_member(group) => return false,
            Chat::Group(group) => self.groups.awaits_delivery(group),
            Chat::User(user) => self.private.has_unsent(user),
        };
        is_sending || self.waiting.iter().any(waits)
    }

    /// Verifies a user, and passes a new name on.
    fn verify(&mut self, re: Option<u64>, user: UserName, code: Option<&str>) {
        if let Some(renamed) = self.core.verify(re, user, code) {
            self.private.rename(renamed.from, renamed.to);
            self.groups.show_renamed(&mut self.core, renamed.to);
        }
    }
}
