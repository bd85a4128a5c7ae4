//! Decides who may use the tracker: its operator, the holders of its token, and no one who is banned.
//!
//! Names are free, so a ban names a key. It is an entry of its own in the store, which outlasts the account and covers
//! guests. Keeping a person out of a closed tracker takes a ban and a new token.

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::identity::PublicNodeKey;

use super::Server;
use crate::directory::DirectoryChange;
use crate::protocol::messages::{Closing, TrackerAnswer, TrackerRefusal, TrackerRequest};
use crate::protocol::token::{StreamEnds, TokenProof};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

/// The token that a client has shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ShownToken {
    None,
    Right,
    /// A connection has one attempt, so each guess costs a handshake.
    Wrong,
}

impl<S: DirectoryStore> Server<S> {
    /// Whether the client has proved the tracker's own key.
    pub(super) fn is_operator(&self, stream: StreamId) -> bool {
        let key = self.connections.get(&stream).and_then(|connection| connection.key);
        key.is_some_and(|PublicNodeKey(key)| self.protection.key() == Some(key))
    }

    /// Fails unless the client may send this request. Every request passes here before it has any effect.
    pub(super) fn check_access(
        &mut self,
        stream: StreamId,
        request: &TrackerRequest,
    ) -> Result<(), TrackerRefusal> {
        if let TrackerRequest::Token(proof) = request {
            self.note_token(stream, proof);
        }
        if self.config.token.is_none() || self.is_operator(stream) {
            return Ok(());
        }
        let connection = self.connections.get(&stream).ok_or(TrackerRefusal::NotSignedIn)?;
        let refusal = match (connection.token, request) {
            (ShownToken::Right, _) => return Ok(()),
            // A token would not help.
            (_, request) if request.needs_operator() => TrackerRefusal::NotOperator,
            (ShownToken::None, _) => TrackerRefusal::TokenNeeded,
            (ShownToken::Wrong, _) => TrackerRefusal::WrongToken,
        };
        if let TrackerRequest::SignIn(sign_in) = request {
            self.note_refusal(sign_in.certificate.name, connection.peer, refusal);
        }
        Err(refusal)
    }

    fn note_token(&mut self, stream: StreamId, proof: &TokenProof) {
        if let (Some(token), Some(connection)) = (self.config.token, self.connections.get_mut(&stream))
            && connection.token == ShownToken::None
        {
            let client = connection.key.map(|PublicNodeKey(key)| key);
            let is_right = token.accepts(StreamEnds { client, tracker: self.protection.key() }, proof);
            connection.token = if is_right { ShownToken::Right } else { ShownToken::Wrong };
        }
    }

    /// Answers a ban for which there is nothing to store.
    pub(super) fn confirm_ban(&self, now: Instant, user: UserName) -> Result<TrackerAnswer, TrackerRefusal> {
        match self.directory.is_banned(user, self.time_of_day(now)) {
            true => Ok(TrackerAnswer::Done),
            false => Err(self.refusal_of_unknown_account()),
        }
    }

    /// Answers the end of a ban that is unknown. A tracker that is cut off may only have missed it.
    pub(super) fn refusal_of_unknown_ban(&self) -> TrackerRefusal {
        match self.refusal_of_unknown_account() {
            TrackerRefusal::NoAccount => TrackerRefusal::NotBanned,
            cut_off => cut_off,
        }
    }

    /// Signs out a user who has just been banned. The node learns the reason when it signs in again.
    pub(super) fn expel(&mut self, now: Instant, stream: StreamId) {
        // There is no request to answer.
        _ = self.apply(now, stream, DirectoryChange::SignOut);
        self.close(now, stream, Closing::SignedOut);
    }
}
