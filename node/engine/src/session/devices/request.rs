//! The new computer's side of `!device`: a node with a throwaway key that asks for the user's.

use std::time::Duration;

use decury::base::address::Addresses;
use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::endpoint::{Config, Correspondent, Endpoint, Event};
use decury::identity::SecretRng;
use decury::machine::{Machine as _, Wakeup};
use decury_model::payload::device::{DeviceNote, REQUEST_PREFIX, Welcome};
use decury_model::{DeviceCode, translatable};
use thiserror::Error;

use super::pairing::VALID_FOR;

/// The time in which the other computer must answer.
const ANSWER_WITHIN: Duration = Duration::from_secs(15);

/// A request for the user's key.
#[derive(Debug)]
pub struct KeyRequest {
    endpoint: Endpoint,
    code: DeviceCode,
    number: u32,
    has_arrived: bool,
    until: Instant,
}

/// How far a request has come.
#[derive(Debug)]
pub enum KeyRequestStep {
    /// The user must type this number on the other computer.
    Confirm(u32),
    /// The other computer has sent the key.
    Granted(Box<Welcome>),
    /// The request is over.
    Failed(KeyRequestFailure),
}

/// The reason why there is no key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum KeyRequestFailure {
    /// The other computer does not answer.
    #[error(
        "{}",
        translatable(
            "the computer that has shown the code does not answer. Decury must still run there, and both must be in one \
         network; after a restart, get a new code there"
        )
    )]
    Silent,
    /// It has refused.
    #[error(
        "{}",
        translatable(
            "the code is used, withdrawn or over ten minutes old; get a new one on the other computer"
        )
    )]
    Refused,
    /// The user has not confirmed.
    #[error("{}", translatable("the digits were not confirmed on the other computer; get a new code there"))]
    Unconfirmed,
}

impl KeyRequest {
    /// Begins a request from a socket with these addresses. `random` must be new and secret.
    pub fn new(code: DeviceCode, addresses: Addresses, random: [u8; 32], now: Instant) -> KeyRequest {
        let mut rng = SecretRng::from_seed(random);
        // Under the user's own name, the other key would alarm the members. Two attempts must not pass for one user either.
        let name = format!("{REQUEST_PREFIX}{:08x}", u32::from_le_bytes(rng.bytes()));
        let name = UserName::unmarked_from(&name).unwrap_or(code.name);
        let mut endpoint = Endpoint::new(Config { addresses, ..Config::new(name, rng.bytes()) }, now);
        let number = u32::from_le_bytes(rng.bytes()) % 1_000_000;
        let addresses = code.addresses.iter().copied().collect();
        let to = Correspondent { name: code.name, incarnation: code.node, addresses };
        // A failure looks like silence.
        _ = endpoint.send_private(now, &to, DeviceNote::Pair(code.secret, number).encode());
        KeyRequest { endpoint, code, number, has_arrived: false, until: now + ANSWER_WITHIN }
    }

    /// Returns the machine to drive.
    pub fn endpoint(&mut self) -> &mut Endpoint {
        &mut self.endpoint
    }

    /// Returns when [`KeyRequest::poll`] or the machine has something to do.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        let own = Wakeup { at: self.until, reason: "session: give up asking for the key" };
        Wakeup::earliest(self.endpoint.poll_timeout(), Some(own))
    }

    pub fn poll(&mut self, now: Instant) -> Option<KeyRequestStep> {
        use KeyRequestFailure::{Refused, Silent, Unconfirmed};
        while let Some(event) = self.endpoint.poll_event() {
            let Event::Private { id, payload, .. } = event else { continue };
            self.endpoint.accept_private(now, id);
            match DeviceNote::decode(&payload).filter(|_| id.sender.incarnation == self.code.node) {
                Some(DeviceNote::Asked) => {
                    self.has_arrived = true;
                    self.until = now + VALID_FOR;
                    return Some(KeyRequestStep::Confirm(self.number));
                }
                Some(DeviceNote::Welcome(welcome)) => return Some(KeyRequestStep::Granted(welcome)),
                Some(DeviceNote::Refused) => return Some(KeyRequestStep::Failed(Refused)),
                _ => {}
            }
        }
        if self.has_arrived && !self.endpoint.reaches(now, self.code.node) {
            self.until = self.until.min(now + ANSWER_WITHIN);
        }
        (now >= self.until).then_some(KeyRequestStep::Failed(if self.has_arrived {
            Unconfirmed
        } else {
            Silent
        }))
    }
}
