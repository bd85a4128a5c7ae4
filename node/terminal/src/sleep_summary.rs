//! Summarizes the consequences of a pause of this node in one line, because the single events contradict each other.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury_model::{Notice, Sentence, SessionEvent, sentence};

use super::model::Model;

/// A pause of this node whose consequences are not complete yet.
#[derive(Debug)]
pub(super) struct AbsenceSummary {
    slept: Duration,
    /// The members of this node's groups before the pause.
    before: BTreeMap<GroupName, BTreeSet<UserName>>,
    /// Whether the pause has had any consequence.
    has_effect: bool,
    /// Whether the tracker is lost and has not been found again.
    lacks_tracker: bool,
}

impl AbsenceSummary {
    /// Starts a summary if `event` is the notice of a pause.
    pub(super) fn begin(event: &SessionEvent, model: &Model) -> Option<AbsenceSummary> {
        let &SessionEvent::Notice { notice: Notice::Away { slept }, .. } = event else { return None };
        Some(AbsenceSummary { slept, before: members(model), has_effect: false, lacks_tracker: false })
    }

    /// Whether an event is only a consequence of the pause, and so part of the summary.
    pub(super) fn covers(&mut self, event: &SessionEvent) -> bool {
        match event {
            SessionEvent::Notice { notice: Notice::Away { .. }, .. } => return true,
            SessionEvent::Notice { notice: Notice::TrackerLost, .. } => self.lacks_tracker = true,
            SessionEvent::Notice { notice: Notice::TrackerBack { .. }, .. } => self.lacks_tracker = false,
            SessionEvent::View { .. }
            | SessionEvent::Notice {
                notice:
                    Notice::PeerSuspected { .. }
                    | Notice::PeerBack { .. }
                    | Notice::Alone { .. }
                    | Notice::WaitingFor { .. },
                ..
            } => {}
            _ => return false,
        }
        self.has_effect = true;
        true
    }

    /// Returns the summary, based on the groups as they are now, or nothing if the pause had no consequence.
    pub(super) fn summary(&self, model: &Model) -> Option<Sentence> {
        if !self.has_effect {
            return None;
        }
        let mut clauses = vec![Notice::Away { slept: self.slept }.sentence()];
        let now = members(model);
        let mut together = BTreeSet::new();
        for (group, before) in &self.before {
            let Some(now) = now.get(group) else { continue };
            together.extend(before.intersection(now).copied());
            for (users, what) in [(before - now, "missing from"), (now - before, "joined")] {
                if !users.is_empty() {
                    let users = Sentence::list(users, ", ");
                    clauses.push(sentence!("{users} {what} {group}"));
                }
            }
        }
        if !together.is_empty() {
            clauses.insert(1, sentence!("reconnected with {users}", users = Sentence::list(together, ", ")));
        }
        if self.lacks_tracker {
            clauses.push(Sentence::words("the tracker does not answer"));
        }
        Some(Sentence::list(clauses, "; "))
    }
}

/// Returns the other members of each of this node's groups.
fn members(model: &Model) -> BTreeMap<GroupName, BTreeSet<UserName>> {
    let others =
        |members: &[UserName]| members.iter().copied().filter(|name| model.me() != Some(*name)).collect();
    model.groups().map(|(name, group)| (name, others(&group.members))).collect()
}
