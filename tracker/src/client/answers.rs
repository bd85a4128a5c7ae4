//! Draws the consequences of the tracker's answers for the node's groups and its account.

use crate::protocol::messages::{GroupReport, Joined, TrackerRequest};
use decury::base::id::GroupName;
use decury::base::list::List;
use decury::base::time::Instant;

use super::{Reply, TrackerClient, TrackerClientEvent, TrackerQuestion};

impl TrackerClient {
    /// Draws the consequences of an answer, and reports it.
    pub(super) fn handle_reply(&mut self, now: Instant, event: TrackerClientEvent) {
        match &event {
            // Another sign-in would create the account again.
            TrackerClientEvent::Answer {
                question: TrackerQuestion::DeleteAccount, result: Ok(_), ..
            } => {
                self.end(now);
            }
            TrackerClientEvent::Answer { result: Ok(Reply::Joined(joined)), .. } => {
                let Joined { group, id, order, .. } = *joined;
                let joining = GroupReport { group, id, order, members: List::new() };
                if self.reports.get(&group).is_none_or(|report| report.id != id) {
                    self.reports.insert(group, joining);
                }
            }
            TrackerClientEvent::Answer { question: TrackerQuestion::Leave { group }, .. } => {
                self.reports.remove(group);
            }
            _ => {}
        }
        self.events.push_back(event);
    }

    /// Withdraws a join that was answered too late, so that the tracker does not count this node as joining.
    pub(super) fn withdraw_join(&mut self, now: Instant, group: GroupName) {
        if !self.reports.contains_key(&group) {
            let number = self.number();
            self.send(now, number, TrackerRequest::Leave { group });
        }
    }
}
