//! The server's part in letting the host's own browsers in: by the secret, a ticket, or a key that the server knows.
//!
//! A browser that Decury opens sends a ticket, gets the event `secret`, and registers a P-256 key with `remember`. In a later run it
//! sends that `key`, gets a `challenge`, and earns `secret` with its `signature`.

use decury::base::time::Instant;
use decury_tracker::stream_machine::StreamId;
use serde::Deserialize;
use serde_json::json;

use super::{Connection, HOST, PageServer, Service};

/// What a known browser sends in the place of the secret, one after the other.
#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum Proof {
    Key(String),
    Signature(String),
}

/// The text that the browser with this key must sign.
#[derive(Debug)]
pub(super) struct Challenge {
    key: String,
    text: String,
}

impl<S: Service> PageServer<S> {
    /// Handles a message from a socket that has not come in yet.
    pub(super) fn handle_stranger(&mut self, now: Instant, stream: StreamId, text: &str) {
        if !self.may_be_owner(stream) {
            return self.handle_secret(now, stream, text);
        }
        let Some(Connection::Stranger { challenge, .. }) = self.connections.get_mut(&stream) else { return };
        let browsers = &self.access.browsers;
        let has_earned_secret = match (serde_json::from_str(text), challenge.take()) {
            (Ok(Proof::Key(key)), None) if browsers.has(&key) => {
                let text = self.reception.secret();
                let event = json!({ "event": "challenge", "text": text });
                *challenge = Some(Challenge { key, text });
                return self.say(stream, &event);
            }
            (Ok(Proof::Signature(signature)), Some(it)) => browsers.has_signed(&it.key, &it.text, &signature),
            _ => self.access.redeem(text, self.unix_us),
        };
        if has_earned_secret {
            self.say(stream, &json!({ "event": "secret", "secret": self.access.secret() }));
        } else if !self.access.opens(text) {
            return self.handle_secret(now, stream, text);
        }
        match self.service {
            Some(_) => self.admit_client(stream),
            None => self.admit(now, stream, HOST, false),
        }
    }

    /// Whether a connection has come by a way that is meant for the host. Letting phones in opens no such way.
    pub(super) fn may_be_owner(&self, stream: StreamId) -> bool {
        self.local.contains(&stream) || self.access.is_for_remote_owner
    }
}
