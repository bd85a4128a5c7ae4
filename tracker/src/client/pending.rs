//! Pending questions to the tracker, kept until they are answered or expire. A new connection repeats them.

use std::collections::VecDeque;
use std::time::Duration;

use crate::limits::{ALL_GROUPS_MAX, LISTING_MAX};
use crate::protocol::mail::MailItem;
use crate::protocol::messages::{GroupEntry, TrackerAnswer, TrackerRefusal, TrackerRequest, UserEntry};
use decury::base::limits::GROUPS_MAX;
use decury::base::time::Instant;

use super::api::{QuestionFailure, Reply, TrackerClientEvent, TrackerQuestion};
use super::timeouts::OVERDUE_AFTER;

/// Time after which an unanswered question fails.
///
/// It exceeds the longest pause between two attempts to connect, so questions asked while the tracker restarts are
/// repeated, not lost.
pub(super) const ANSWERED_WITHIN: Duration = Duration::from_secs(6);
/// The number of pending questions. Further ones fail at once.
pub(super) const QUESTIONS_MAX: usize = 128;
/// The number of further questions that may be pending if they leave groups.
const LEAVES_MAX: usize = GROUPS_MAX;
/// The number of answers that make up one list, which bounds what a misbehaving tracker can make this node store.
///
/// It is enough for all groups. A list of users says if there are more.
const PAGES_MAX: usize = ALL_GROUPS_MAX.div_ceil(LISTING_MAX);
/// The number of answers with mail that are handled together. The next ones follow when their content is on the disk.
const MAIL_PAGES_MAX: usize = 16;

#[derive(Clone, Debug)]
struct PendingQuestion {
    number: u32,
    question: TrackerQuestion,
    deadline: Instant,
    /// The next request to send for it, or `None` while an answer is pending.
    unsent: Option<TrackerRequest>,
    pages: usize,
    groups: Vec<GroupEntry>,
    users: Vec<UserEntry>,
    mail: Vec<MailItem>,
}

/// All pending questions, in the order in which they were asked, and so in the order of their deadlines.
#[derive(Clone, Debug, Default)]
pub(super) struct PendingQuestions {
    queue: VecDeque<PendingQuestion>,
}

impl PendingQuestions {
    /// Adds a question, or returns it if there are too many.
    pub(super) fn add(
        &mut self,
        now: Instant,
        number: u32,
        question: TrackerQuestion,
    ) -> Result<(), TrackerQuestion> {
        // Nothing would repeat a `Leave`, and the place in the group would stay taken.
        let is_leave = matches!(question, TrackerQuestion::Leave { .. });
        if self.queue.len() >= QUESTIONS_MAX + if is_leave { LEAVES_MAX } else { 0 } {
            return Err(question);
        }
        let (deadline, unsent) = (now + ANSWERED_WITHIN, Some(question.request()));
        let (groups, users, mail) = (Vec::new(), Vec::new(), Vec::new());
        let pending = PendingQuestion { number, question, deadline, unsent, pages: 0, groups, users, mail };
        self.queue.push_back(pending);
        Ok(())
    }

    /// Whether the request for such a question waits to be sent.
    pub(super) fn has_unsent(&self, may_ask: impl Fn(&TrackerQuestion) -> bool) -> bool {
        self.queue.iter().any(|pending| pending.unsent.is_some() && may_ask(&pending.question))
    }

    /// Returns the next such request, with its number.
    pub(super) fn take_unsent(
        &mut self,
        may_ask: impl Fn(&TrackerQuestion) -> bool,
    ) -> Option<(u32, TrackerRequest)> {
        let mut allowed = self.queue.iter_mut().filter(|pending| may_ask(&pending.question));
        allowed.find_map(|pending| Some((pending.number, pending.unsent.take()?)))
    }

    /// Marks all unanswered questions to be asked again from the beginning, because the connection is lost.
    pub(super) fn unsend(&mut self) {
        for pending in &mut self.queue {
            pending.unsent = Some(pending.question.request());
            pending.pages = 0;
            pending.groups.clear();
            pending.users.clear();
            pending.mail.clear();
        }
    }

    /// Fails the questions that join or leave groups.
    pub(super) fn fail_about_groups(&mut self) -> Vec<TrackerClientEvent> {
        let is_about_group = |pending: &PendingQuestion| {
            matches!(pending.question, TrackerQuestion::Join { .. } | TrackerQuestion::Leave { .. })
        };
        let (failed, others): (VecDeque<_>, _) = self.queue.drain(..).partition(is_about_group);
        self.queue = others;
        let fail = |PendingQuestion { number, question, .. }| TrackerClientEvent::Answer {
            number,
            question,
            result: Err(QuestionFailure::Unavailable),
        };
        failed.into_iter().map(fail).collect()
    }

    /// Handles an answer. Returns `None` if it belongs to no question, or if more parts of a list follow.
    pub(super) fn handle_answer(
        &mut self,
        now: Instant,
        number: u32,
        result: Result<TrackerAnswer, TrackerRefusal>,
    ) -> Option<TrackerClientEvent> {
        let at =
            self.queue.iter().position(|pending| pending.number == number && pending.unsent.is_none())?;
        let result = match result {
            Ok(answer) => Ok(self.queue[at].add_page(now, answer)?),
            Err(refusal) => Err(QuestionFailure::Refused(refusal)),
        };
        let pending = self.queue.remove(at)?;
        Some(TrackerClientEvent::Answer { number: pending.number, question: pending.question, result })
    }

    /// Removes the next expired question, or any question if the client has ended.
    pub(super) fn expire(&mut self, now: Instant, ended: bool) -> Option<TrackerClientEvent> {
        self.queue.front().filter(|pending| ended || pending.deadline <= now)?;
        let pending = self.queue.pop_front()?;
        Some(TrackerClientEvent::Answer {
            number: pending.number,
            question: pending.question,
            result: Err(QuestionFailure::Unavailable),
        })
    }

    /// Returns when the next question expires.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.queue.front().map(|pending| pending.deadline)
    }
}

impl PendingQuestion {
    /// Converts an answer into the reply. Returns `None` if a list has more parts, and prepares the request for the
    /// next one.
    fn add_page(&mut self, now: Instant, answer: TrackerAnswer) -> Option<Reply> {
        self.pages += 1;
        let last_page = self.pages >= PAGES_MAX;
        // On a slow line, a list that can be continued ends before its deadline would discard it.
        let has_time = now + OVERDUE_AFTER < self.deadline;
        match answer {
            // A node never asks for the status or the operator's lists.
            TrackerAnswer::Welcome(_)
            | TrackerAnswer::Done
            | TrackerAnswer::Admitted { .. }
            | TrackerAnswer::Roster { .. }
            | TrackerAnswer::Status(_)
            | TrackerAnswer::Metrics(_)
            | TrackerAnswer::OpenGroups { .. }
            | TrackerAnswer::Runs { .. }
            | TrackerAnswer::CountedRuns { .. } => Some(Reply::Done),
            TrackerAnswer::Joined(joined) => Some(Reply::Joined(joined)),
            TrackerAnswer::Found(found) => Some(Reply::Found(found)),
            TrackerAnswer::Away { key } => Some(Reply::Away { key }),
            TrackerAnswer::Mail { items, more } => {
                self.mail.extend(items);
                match self.mail.last() {
                    Some(last) if more && has_time && self.pages < MAIL_PAGES_MAX => {
                        self.unsent = Some(TrackerRequest::Mail { after: last.number });
                        None
                    }
                    _ => Some(Reply::Mail { items: std::mem::take(&mut self.mail), more }),
                }
            }
            TrackerAnswer::Members { group, members } => {
                Some(Reply::Members { group, members: members.into_iter().collect() })
            }
            TrackerAnswer::Groups { groups, more } => {
                self.groups.extend(groups);
                match self.groups.last() {
                    Some(last) if more && !last_page => {
                        self.unsent = Some(TrackerRequest::Groups { after: Some(last.name) });
                        None
                    }
                    _ => Some(Reply::Groups(std::mem::take(&mut self.groups))),
                }
            }
            TrackerAnswer::Users { users, more } => {
                self.users.extend(users);
                match self.users.last() {
                    Some(last) if more && has_time && !last_page => {
                        self.unsent = Some(TrackerRequest::Users { after: Some(last.name) });
                        None
                    }
                    _ => Some(Reply::Users { users: std::mem::take(&mut self.users), more }),
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::protocol::mail::MailContent;
    use decury::base::id::{GroupId, Incarnation, MemberId, MessageId};
    use decury::order::Order;

    use super::*;

    #[test]
    fn on_a_slow_line_the_first_pages_of_a_mailbox_are_an_answer() {
        let (mut pending, mut now) = (PendingQuestions::default(), Instant::ZERO);
        pending.add(now, 1, TrackerQuestion::Mail { after: 0 }).unwrap();
        let id = MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count: 1 };
        let item = MailItem { number: 1, from: "ann".parse().unwrap(), content: MailContent::Receipt { id } };
        while pending.take_unsent(|_| true).is_some() {
            now += Duration::from_secs(2);
            assert_eq!(pending.expire(now, false), None);
            let page = TrackerAnswer::Mail { items: [item.clone()].into_iter().collect(), more: true };
            if let Some(TrackerClientEvent::Answer { result, .. }) = pending.handle_answer(now, 1, Ok(page)) {
                return assert!(matches!(result, Ok(Reply::Mail { more: true, .. })));
            }
        }
        panic!("no answer");
    }

    #[test]
    fn the_groups_of_a_full_tracker_are_all_listed() {
        let entry = |number| {
            let name = format!("g{number:05}").parse().unwrap();
            GroupEntry { name, id: GroupId::of(name, Order::Causal), order: Order::Causal, members: 1 }
        };
        let mut all = (0..ALL_GROUPS_MAX).map(entry).peekable();
        let mut pending = PendingQuestions::default();
        pending.add(Instant::ZERO, 1, TrackerQuestion::Groups).unwrap();
        let mut answer = None;
        while pending.take_unsent(|_| true).is_some() {
            let groups = all.by_ref().take(LISTING_MAX).collect();
            let page = TrackerAnswer::Groups { groups, more: all.peek().is_some() };
            answer = pending.handle_answer(Instant::ZERO, 1, Ok(page));
        }
        let Some(TrackerClientEvent::Answer { result: Ok(Reply::Groups(groups)), .. }) = answer else {
            panic!()
        };
        assert_eq!(groups.len(), ALL_GROUPS_MAX);
    }
}
