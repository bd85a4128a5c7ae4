//! Shows closed trackers their tokens.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use decury::base::time::Instant;

use super::TrackerClient;
use super::link::{TokenState, TrackerLink};
use crate::protocol::messages::TrackerRequest;
use crate::protocol::token::{StreamEnds, TrackerToken};

/// The tokens that this node holds.
#[derive(Clone, Debug, Default)]
pub(super) struct Tokens {
    /// The one for all trackers, if the user has given one.
    given: Option<TrackerToken>,
    /// Those that other users have passed on, each for the tracker at one address.
    introduced: BTreeMap<SocketAddr, TrackerToken>,
}

impl TrackerClient {
    /// Sets the tokens for later connections: the user's own for all trackers, or else those of single addresses.
    #[must_use]
    pub fn with_tokens(
        mut self,
        given: Option<TrackerToken>,
        introduced: BTreeMap<SocketAddr, TrackerToken>,
    ) -> TrackerClient {
        self.tokens = Tokens { given, introduced };
        self
    }

    /// Adds a token that another user has passed on, unless that tracker has just accepted another one.
    ///
    /// Returns whether it does.
    pub fn introduce_token(&mut self, tracker: SocketAddr, token: TrackerToken) -> bool {
        let is_wrong = self.tracker() == Some(tracker) && self.needed_token().is_some_and(|its| its != token);
        if !is_wrong {
            self.tokens.introduced.insert(tracker, token);
        }
        !is_wrong
    }

    /// Returns the token of the tracker that this node is connected to, if that one is closed.
    pub fn needed_token(&self) -> Option<TrackerToken> {
        let TrackerLink::Open(open) = &self.link else { return None };
        if let TokenState::Needed(token) = open.token { Some(token) } else { None }
    }

    /// Returns the token to pass on with the recommended tracker. One that is out of reach cannot say whether it is closed.
    pub fn recommended_token(&self) -> Option<TrackerToken> {
        if self.tracker().is_some() {
            self.needed_token()
        } else {
            self.token_for(self.recommended_tracker())
        }
    }

    fn token_for(&self, tracker: Option<SocketAddr>) -> Option<TrackerToken> {
        self.tokens.given.or_else(|| self.tokens.introduced.get(&tracker?).copied())
    }

    /// Begins a connection to a tracker whose key is accepted: proves the token, if there is one, and signs in.
    pub(super) fn greet(&mut self, now: Instant) {
        if let Some(token) = self.token_for(self.address()) {
            let number = self.number();
            if let TrackerLink::Open(open) = &mut self.link {
                open.token = TokenState::Shown(number, token);
                let ends =
                    StreamEnds { client: self.config.protection.key(), tracker: open.key.map(|key| key.0) };
                self.send(now, number, TrackerRequest::Token(token.prove(ends)));
            }
        }
        self.move_account(now);
        self.sign_in(now);
    }
}
