//! Checks that someone can store a group's messages for this node's user, before `!keep` promises that.
//!
//! The other members put the messages into the user's mailbox. So the tracker must outlast this node, and one of them
//! must be signed in there. Only the tracker knows that. A user who is alone in the group may subscribe for later members.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use decury::base::id::GroupName;
use decury::base::time::Instant;
use decury_model::{ErrorCode, sentence};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};

use crate::session::context::{Answer, Asker, Core, Effect};

/// The reason why nothing would be stored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum NoStorage {
    Guest,
    NoAccount,
    NoTracker,
    OwnTracker,
    NotSignedIn,
    NoMember,
}

/// The checks that are under way.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeepChecks {
    /// The address of the tracker in this process.
    pub(crate) own_tracker: Option<SocketAddr>,
    /// The group of each question about a member.
    asked: BTreeMap<u32, GroupName>,
    /// The best answer for each group so far, and the time of the latest one.
    verdicts: BTreeMap<GroupName, (Result<(), NoStorage>, Instant)>,
}

impl KeepChecks {
    /// Returns why the user has no mailbox that outlasts this node, if so.
    pub(crate) fn obstacle(&self, core: &Core) -> Option<NoStorage> {
        match core.tracker.tracker() {
            _ if core.config.is_guest => Some(NoStorage::Guest),
            _ if core.tracker.lacks_account() => Some(NoStorage::NoAccount),
            _ if core.config.trackers.is_empty() => Some(NoStorage::NoTracker),
            None => Some(NoStorage::NotSignedIn),
            tracker => (tracker == self.own_tracker).then_some(NoStorage::OwnTracker),
        }
    }

    /// Returns whether messages can be stored, or `None` while the tracker is being asked.
    pub(crate) fn poll(&mut self, core: &mut Core, group: GroupName) -> Option<Result<(), NoStorage>> {
        if self.asked.values().any(|asked| *asked == group) {
            return None;
        }
        // The line that waits takes the verdict at once. An older one was for a line that is gone.
        if let Some((verdict, _)) = self.verdicts.remove(&group).filter(|(_, at)| *at == core.now) {
            return Some(verdict);
        }
        let obstacle = self.obstacle(core);
        let members = core.endpoint.members(group).into_iter().map(|member| member.name);
        let others: Vec<_> = members.filter(|user| *user != core.config.name).collect();
        if obstacle.is_some() || others.is_empty() {
            return Some(obstacle.map_or(Ok(()), Err));
        }
        for user in others {
            let question = TrackerQuestion::Find { user };
            self.asked.insert(core.ask(Asker::KeepChecks, question), group);
        }
        None
    }

    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        let Some(group) = self.asked.remove(&answer.number) else { return };
        let verdict = match answer.result {
            Ok(Reply::Found(_)) => Ok(()),
            Ok(_) | Err(QuestionFailure::Refused(_)) => Err(NoStorage::NoMember),
            Err(_) => Err(NoStorage::NotSignedIn),
        };
        let best = self.verdicts.get(&group).map_or(verdict, |(best, _)| verdict.min(*best));
        self.verdicts.insert(group, (best, core.now));
        core.push(Effect::RetryLines);
    }
}

impl NoStorage {
    /// Rejects the line.
    pub(crate) fn report(self, core: &mut Core, re: Option<u64>, group: GroupName) {
        let why = match self {
            NoStorage::Guest => sentence!("guests have no account at the tracker"),
            NoStorage::NoAccount => {
                sentence!("the tracker could not create your account; try again at your next start")
            }
            NoStorage::NoTracker => sentence!("messages wait at a tracker, and this node uses none"),
            NoStorage::OwnTracker => {
                sentence!(
                    "the tracker runs inside this program and ends with it; use one that keeps running, with --tracker"
                )
            }
            NoStorage::NotSignedIn => sentence!("no tracker answers; try again when one does"),
            NoStorage::NoMember => {
                sentence!(
                    "no other member is signed in at your tracker; start with a --tracker that all of you reach"
                )
            }
        };
        let code = if self == NoStorage::NotSignedIn {
            ErrorCode::TrackerUnavailable
        } else {
            ErrorCode::BadCommand
        };
        core.error(re, code, sentence!("nothing of {group} can be stored for you: {why}"));
    }
}
