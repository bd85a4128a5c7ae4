//! Answers to input lines that several parts of a session give.

use decury::base::id::GroupName;
use decury::order::Order;
use decury_model::input::suggest;
use decury_model::{ErrorCode, Notice, Sentence, sentence};

use super::Core;

/// The code and the text with which a line is refused.
pub(crate) type Refusal = (ErrorCode, Sentence);

/// The words of `SendError::Busy`.
pub(crate) fn busy() -> Sentence {
    sentence!("too many messages are waiting to be sent; try again in a moment")
}

/// Those of `SendError::Size`.
pub(crate) fn wrong_size() -> Sentence {
    sentence!("the message is empty or too long")
}

impl Core {
    /// Rejects a line for a group that only members can use.
    pub(crate) fn not_a_member(&mut self, re: Option<u64>, group: GroupName) {
        self.not_inside(re, group, true, false);
    }

    /// Rejects a line for a group that this node is not in.
    ///
    /// The error names the user's group that may be meant. Otherwise it explains how to join, unless the user wanted to leave.
    pub(crate) fn not_inside(&mut self, re: Option<u64>, group: GroupName, exists: bool, leaves: bool) {
        let code = if exists { ErrorCode::NotAMember } else { ErrorCode::NoSuchGroup };
        let fact = match exists || leaves {
            true => sentence!("you are not in {group}"),
            false => sentence!("unknown group {group}"),
        };
        let own = self.groups.0.keys().map(|own| (*own, self.titles.get(own)));
        let is_user = self.seen().keys().any(|user| user.as_str() == group.as_str());
        let text = match suggest::group(group, own) {
            Some(meant) if exists && !leaves => Sentence::advising(
                Sentence::list([fact, sentence!("did you mean {meant}?")], Sentence::SEMICOLON),
                sentence!("If not, join it with !j {group:#}"),
            ),
            Some(meant) if !is_user => {
                Sentence::list([fact, sentence!("did you mean {meant}?")], Sentence::SEMICOLON)
            }
            _ if leaves => fact,
            _ if exists => Sentence::advising(fact, sentence!("join it with !j {group:#}")),
            _ if is_user => Sentence::advising(
                fact,
                sentence!("create it with !j {group:#}, or talk to that user with !w @{group:#}"),
            ),
            _ => Sentence::advising(fact, sentence!("create it with !j {group:#}")),
        };
        self.error(re, code, text);
    }

    /// Rejects a line that names another possible peer.
    pub(crate) fn too_many_peers(&mut self, re: Option<u64>) {
        self.error(re, ErrorCode::TooManyPeers, sentence!("looking for too many peers; try again later"));
    }

    /// Informs the user if a group has another order than the `wanted` one.
    pub(crate) fn compare_orders(
        &mut self,
        re: Option<u64>,
        group: GroupName,
        order: Order,
        wanted: Option<Order>,
    ) {
        if let Some(wanted) = wanted.filter(|wanted| *wanted != order) {
            self.notice(re, Notice::OrderDiffers { group, order, wanted });
        }
    }

    /// Counts the message of a line as neither sent nor kept, although nothing was wrong with it.
    ///
    /// A message without a line is the session's own, or that of a former run, which the store still has.
    pub(crate) fn note_dropped(&mut self, re: Option<u64>) {
        self.figures.dropped += u64::from(re.is_some());
    }

    pub(crate) fn dropped_messages(&self) -> u64 {
        self.figures.dropped
    }

    /// Rejects a message that has no room, and cannot wait for it.
    pub(crate) fn no_room(&mut self, re: Option<u64>) {
        self.note_dropped(re);
        self.error(re, ErrorCode::Busy, busy());
    }

    /// Answers a line that the end of the session interrupts.
    pub(crate) fn abandoned(&mut self, re: Option<u64>) {
        self.error(re, ErrorCode::Abandoned, sentence!("cancelled, because you quit before it finished"));
    }

    /// Answers a line that waited for a tracker until the end of the session.
    pub(crate) fn unanswered(&mut self, re: Option<u64>) {
        let text = sentence!("cancelled, because you quit before a tracker answered");
        self.error(re, ErrorCode::TrackerUnavailable, text);
    }
}
