//! Takes the user's account along to a new key.

use decury::base::time::Instant;
use decury::identity::KeyChange;

use super::TrackerClient;
use crate::protocol::messages::TrackerRequest;

/// The statements that lead to the user's present key.
#[derive(Clone, Debug, Default)]
pub(super) struct KeyChanges {
    statements: Vec<KeyChange>,
    /// The numbers of the requests with them on this connection.
    pub(super) requests: Vec<u32>,
}

impl TrackerClient {
    /// Shows each tracker these statements, the oldest first, before it signs in.
    #[must_use]
    pub fn with_key_changes(mut self, statements: Vec<KeyChange>) -> TrackerClient {
        self.key_changes.statements = statements;
        self
    }

    /// Signs out the client of the user's former key, and takes its place with the driver. Call this first.
    pub fn succeed(&mut self, now: Instant, former: &mut TrackerClient) {
        former.sign_out(now);
        self.actions = std::mem::take(&mut former.actions);
        self.next_stream = former.next_stream;
        self.signed_in_before = former.signed_in_before;
    }

    pub(super) fn move_account(&mut self, now: Instant) {
        self.key_changes.requests.clear();
        for statement in self.key_changes.statements.clone() {
            let number = self.number();
            self.key_changes.requests.push(number);
            self.send(now, number, TrackerRequest::MoveAccount(Box::new(statement)));
        }
    }
}
