//! Numbers the lines for the node, and remembers what each answer is for.

use std::collections::{BTreeMap, VecDeque};

use decury_model::{Chat, Command, InputLine};

use super::Purpose;

/// The purpose of a line. One that has none here is a command of the user, whose answers are shown.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Asked {
    /// The answer does not matter.
    Quiet,
    Search,
    /// A line with a text of the user, which returns to the input if it is refused.
    Text(Entered),
    /// A join or a switch that has opened this conversation.
    Change(Chat),
}

/// A line as it was typed, and where.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Entered {
    pub(super) chat: Option<Chat>,
    pub(super) line: String,
    pub(super) purpose: Option<Purpose>,
    pub(super) is_pasted: bool,
}

#[derive(Debug, Default)]
pub(super) struct Requests {
    last: u64,
    open: BTreeMap<u64, Asked>,
    unsent: VecDeque<InputLine>,
}

impl Requests {
    /// Queues a command of the user.
    pub(super) fn run(&mut self, command: Command) {
        self.last += 1;
        self.unsent.push_back(InputLine { re: Some(self.last), command });
    }

    pub(super) fn ask(&mut self, asked: Asked, command: Command) {
        self.run(command);
        self.open.insert(self.last, asked);
    }

    /// Asks, unless the same question has no answer yet. Returns whether it has asked.
    pub(super) fn ask_once(&mut self, asked: Asked, command: Command) -> bool {
        let is_new = !self.open.values().any(|open| *open == asked);
        if is_new {
            self.ask(asked, command);
        }
        is_new
    }

    /// Returns the purpose of a line that has its answer. A notice may only explain why the answer takes long.
    pub(super) fn answer(&mut self, re: u64, is_notice: bool) -> Option<Asked> {
        let is_last = !is_notice || self.open.get(&re) == Some(&Asked::Quiet);
        is_last.then(|| self.open.remove(&re))?
    }

    pub(super) fn poll(&mut self) -> Option<InputLine> {
        self.unsent.pop_front()
    }
}
