//! Input lines that wait until their commands are possible.
//!
//! A person expects a typed message to leave when the network is back. So until the node is in the group, it is stored
//! with the group's key, and the next run joins and sends it. A script gets an error instead, and may try again itself.

use std::collections::VecDeque;

use bytes::Bytes;
use decury::base::id::{GroupName, MessageId, UserName};
use decury::order::Order;
use decury_model::payload::group_codec;
use decury_model::records::journal_record::UnsentLine;
use decury_model::{Chat, Command, ErrorCode, InputLine, Management, SessionEvent, sentence};

use super::saved_lines::SavedLines;
use crate::session::context::busy;
use crate::session::context::{Core, Part};

/// The number of lines that can wait. Further lines fail with `busy`.
const WAITING_MAX: usize = 64;

/// The lines that cannot be executed yet, oldest first.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitingLines {
    lines: VecDeque<WaitingLine>,
    pub(super) saved: SavedLines,
}

impl WaitingLines {
    /// Restores the messages that a former run could not send.
    pub(crate) fn new(saved: Vec<UnsentLine>) -> WaitingLines {
        let waiting = |line: &UnsentLine| match line.chat {
            Chat::Group(group) => {
                let action = GroupAction::Send(line.payload.clone());
                WaitingLine::Task(GroupCommand { re: None, group, action })
            }
            Chat::User(to) => WaitingLine::Private { re: None, to, id: line.id, text: line.payload.clone() },
        };
        let lines = saved.iter().filter(|line| line.sent_at.is_none()).map(waiting).collect();
        WaitingLines { lines, saved: SavedLines::new(saved) }
    }

    /// Keeps a person's messages in the store for as long as they wait for their groups, and the `private` ones too.
    pub(super) fn save(&mut self, core: &mut Core, private: Vec<UnsentLine>) {
        if self.saved.is_empty() && !core.keeps_unsent() {
            return;
        }
        let mut unsent = private;
        // The lines have had their answers, and the next run sends them.
        if core.phase.is_over() {
            unsent.extend(self.saved.for_groups().cloned());
            return self.saved.set_waiting(core, unsent);
        }
        for (group, payload) in self.lines.iter().filter_map(WaitingLine::group_message) {
            // A line behind a departure or an invitation is meant for another group of the same name.
            let is_meant =
                !core.groups.is_leaving(group) && !self.lines.iter().any(|line| line.replaces(group));
            // The store learns the name behind a handle only with the join.
            let is_named = core.returns_to(group) || core.public_name(group) == group;
            let Some(state) = core.groups.get(group).filter(|_| is_meant && is_named) else { continue };
            // A pipe that waits for room in the window would write each of its lines twice.
            let awaits_window = state.is_member() && !core.turns.delays(group);
            if !awaits_window || !core.config.input_can_wait || self.saved.has(group, payload) {
                let key = core.secrets.key(group);
                unsent.push(UnsentLine {
                    chat: Chat::Group(group),
                    order: state.order(),
                    key,
                    payload: payload.clone(),
                    id: None,
                    sent_at: None,
                });
            }
        }
        self.saved.set_waiting(core, unsent);
    }

    pub(crate) fn len(&self) -> usize {
        self.lines.len()
    }

    /// Returns the group that the line at this position waits for.
    pub(super) fn group_at(&self, index: usize) -> Option<GroupName> {
        match self.lines.get(index)? {
            WaitingLine::Task(task) => Some(task.group),
            _ => None,
        }
    }

    /// Whether a line waits for room, rather than for a join, the user's place or the history.
    pub(super) fn awaits_room(&self, core: &Core) -> bool {
        let waits_for_room = |line: &WaitingLine| match line {
            WaitingLine::Task(task) => core.groups.is_member(task.group) && !line.awaits_place(core),
            WaitingLine::Private { .. } => true,
            WaitingLine::Again(_) => false,
        };
        self.lines.len() == WAITING_MAX && self.lines.iter().any(|line| line.awaits_place(core))
            || self.lines.iter().any(waits_for_room)
    }

    /// Whether piped input must wait. Lines that wait for the user's place let others pass, as long as there is room.
    pub(crate) fn holds_up_input(&self, core: &Core) -> bool {
        self.lines.len() == WAITING_MAX || self.lines.iter().any(|line| !line.awaits_place(core))
    }

    /// Whether a message for this conversation waits.
    pub(super) fn has_message(&self, chat: Chat) -> bool {
        self.saved.has_sent(chat) || self.messages().any(|(its, ..)| its == chat)
    }

    /// Returns the messages that wait, with the numbers of their lines.
    pub(super) fn messages(&self) -> impl Iterator<Item = (Chat, Option<u64>, &Bytes)> {
        self.lines.iter().filter_map(|line| match line {
            WaitingLine::Private { re, to, text, .. } => Some((Chat::User(*to), *re, text)),
            line => line.group_message().map(|(group, payload)| (Chat::Group(group), line.re(), payload)),
        })
    }

    /// Queues a line until its command is possible, if there is room.
    pub(super) fn defer(&mut self, core: &mut Core, line: WaitingLine) {
        match self.lines.len() {
            0..WAITING_MAX => self.lines.push_back(line),
            _ if line.is_message() => core.no_room(line.re()),
            _ => core.error(line.re(), ErrorCode::Busy, busy()),
        }
    }

    /// Answers the lines that wait for a group that this node could not join.
    pub(crate) fn refuse(&mut self, core: &mut Core, group: GroupName) {
        let waiting = std::mem::take(&mut self.lines).into_iter();
        let (lost, rest): (VecDeque<WaitingLine>, _) = waiting.partition(|line| line.is_for(group));
        self.lines = rest;
        for line in lost {
            if line.is_message() {
                core.note_dropped(line.re());
            }
            match line.group_message() {
                // The line is from a former run, so the user cannot tell which one is meant.
                Some((_, payload)) if line.re().is_none() => {
                    let text = sentence!(
                        "you are not in {group}, so this was not sent: {text}",
                        text = group_codec::decode(payload).safe().into_owned()
                    );
                    core.error(None, ErrorCode::NotAMember, text);
                }
                _ => core.not_a_member(line.re(), group),
            }
        }
    }

    /// Moves the last line, if it has this number, in front of the deletion of its conversation.
    ///
    /// A deletion waits for the disk to read the files before it. So their offers come later, and must still go with it.
    pub(super) fn put_before_deletion(&mut self, re: Option<u64>, chat: Chat) {
        let deletes = |line: &WaitingLine| matches!(line, WaitingLine::Again(InputLine { command: Command::Erase(its), .. }) if *its == chat);
        let is_waiting =
            self.lines.back().is_some_and(|line| line.re() == re && line.group_message().is_some());
        if is_waiting && let Some(place) = self.lines.iter().position(deletes) {
            self.lines.make_contiguous()[place..].rotate_right(1);
        }
    }

    /// Gives up the messages that wait for a conversation, because the user deletes it.
    pub(super) fn drop_messages(&mut self, core: &mut Core, chat: Chat) {
        self.saved.drop_sent(core, chat);
        for line in self.take() {
            match line.group_message() {
                Some((group, _)) if chat == Chat::Group(group) => {
                    // A line from a former run has had its answer.
                    if line.re().is_some() {
                        let text =
                            sentence!("a message to {group} was not sent, because you have deleted it");
                        core.error(line.re(), ErrorCode::Abandoned, text);
                    }
                }
                _ => self.lines.push_back(line),
            }
        }
    }

    /// Removes all lines, for another attempt.
    pub(crate) fn take(&mut self) -> VecDeque<WaitingLine> {
        std::mem::take(&mut self.lines)
    }
}

impl Part for WaitingLines {
    fn give_up(&mut self, core: &mut Core) {
        for line in self.take() {
            match line.group_message() {
                Some((group, payload)) if self.saved.has(group, payload) && !core.journal.is_in_trouble() => {
                    let text = group_codec::decode(payload).excerpt();
                    let text = sentence!("you are not in {group} yet; {text} will be sent at the next start");
                    core.emit_when_stored(SessionEvent::Error {
                        re: line.re(),
                        code: ErrorCode::Abandoned,
                        id: None,
                        text,
                    });
                }
                _ => {
                    if line.is_message() {
                        core.note_dropped(line.re());
                    }
                    core.abandoned(line.re());
                }
            }
        }
    }

    fn is_idle(&self, _: &Core) -> bool {
        self.lines.is_empty()
    }
}

/// A command for a known group. It may not be possible yet.
#[derive(Clone, Debug)]
pub(crate) struct GroupCommand {
    pub(crate) re: Option<u64>,
    pub(crate) group: GroupName,
    pub(crate) action: GroupAction,
}

/// The operation on the group.
#[derive(Clone, Debug)]
pub(crate) enum GroupAction {
    Join(Option<Order>),
    Switch,
    Invite,
    Send(Bytes),
    Members,
    Why,
    Keep { is_on: bool },
    Manage(Management),
    Leave,
}

/// A line that waits until its command is possible.
#[derive(Clone, Debug)]
pub(crate) enum WaitingLine {
    /// The line waits for its group.
    Task(GroupCommand),
    /// The line waits for room behind other private messages. One from a former run has its id already.
    Private { re: Option<u64>, to: UserName, id: Option<MessageId>, text: Bytes },
    /// The line waits for the end of another group of that name, for earlier lines to be in the history, for the
    /// store to answer other requests, or for a join that shows where a reply belongs.
    Again(InputLine),
}

impl WaitingLine {
    fn re(&self) -> Option<u64> {
        match self {
            WaitingLine::Task(task) => task.re,
            WaitingLine::Again(line) => line.re,
            WaitingLine::Private { re, .. } => *re,
        }
    }

    fn is_message(&self) -> bool {
        match self {
            WaitingLine::Task(task) => matches!(task.action, GroupAction::Send(_)),
            WaitingLine::Private { .. } => true,
            WaitingLine::Again(line) => matches!(line.command, Command::Reply { .. }),
        }
    }

    /// Returns the group and the payload, if the line is a message to a group.
    fn group_message(&self) -> Option<(GroupName, &Bytes)> {
        match self {
            WaitingLine::Task(GroupCommand { group, action: GroupAction::Send(payload), .. }) => {
                Some((*group, payload))
            }
            _ => None,
        }
    }

    fn awaits_place(&self, core: &Core) -> bool {
        self.group_message().is_some_and(|(group, _)| core.turns.delays(group))
    }

    /// Whether the line leaves this group, or gives its name another key.
    fn replaces(&self, group: GroupName) -> bool {
        match self {
            WaitingLine::Task(task) => task.group == group && matches!(task.action, GroupAction::Leave),
            WaitingLine::Again(line) => line.command.keyed_group() == Some(group),
            _ => false,
        }
    }

    /// Whether the line waits for this group.
    fn is_for(&self, group: GroupName) -> bool {
        match self {
            WaitingLine::Task(task) => task.group == group,
            WaitingLine::Again(InputLine { command: Command::Export { chat, .. }, .. }) => {
                *chat == Some(Chat::Group(group))
            }
            _ => false,
        }
    }
}
