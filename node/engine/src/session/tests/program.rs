//! A program of the library in the test world: an endpoint without a session.

use bytes::Bytes;
use decury::base::time::Instant;
use decury::endpoint::{Config, Endpoint, Event, Message, Opening};
use decury::identity::UserSecret;
use decury::machine::{Machine as _, Transmit};

use super::SECOND;
use super::world::{EPOCH, SessionWorld, address, group};

/// The number of the first program. No test has so many nodes.
pub(super) const BOT: usize = 200;

pub(super) struct Program {
    pub(super) endpoint: Endpoint,
    /// Whether it takes its events. Otherwise the test does.
    pub(super) is_reading: bool,
    /// The messages that it has got in groups, and in private.
    pub(super) messages: Vec<Message>,
    pub(super) private: Vec<Bytes>,
}

impl Program {
    pub(super) fn read(&mut self, now: Instant) {
        while let Some(event) = self.endpoint.poll_event() {
            match event {
                Event::Message(message) => self.messages.push(message),
                Event::Private { id, payload, .. } => {
                    self.endpoint.accept_private(now, id);
                    self.private.push(payload);
                }
                _ => {}
            }
        }
    }

    /// Returns the next datagrams to send.
    pub(super) fn turn(&mut self, now: Instant) -> Option<Transmit> {
        if self.is_reading {
            self.read(now);
        }
        self.endpoint.poll_transmit(now)
    }

    /// Returns the texts that it has got in their views.
    pub(super) fn live_texts(&self) -> Vec<String> {
        let live = self.messages.iter().filter(|message| !message.caught_up);
        live.filter_map(|message| Some(decury::chat::read(&message.payload)?.text().into_owned())).collect()
    }
}

impl SessionWorld {
    /// Starts the program "bot" in #camp, with the key that a member has. Its user is the same at each start.
    pub(super) fn add_bot(&mut self, member: usize) {
        self.add_program("bot", &UserSecret::from_bytes(&[1; 32]), member);
    }

    /// Does the same for any user.
    pub(super) fn add_program(&mut self, name: &str, user: &UserSecret, member: usize) {
        let mut random = [0; 32];
        random[..8].copy_from_slice(&self.now.as_micros().to_le_bytes());
        let mut config = Config::for_user(user, name.parse().unwrap(), random);
        config.addresses.push(address(BOT));
        let mut endpoint = Endpoint::new(config, self.now);
        endpoint.show_clock(self.now, EPOCH);
        endpoint.add_peer(self.now, address(member));
        let invitation = self.nodes[member].session.invitation(group("camp")).unwrap();
        let opening = Opening { key: invitation.key, ..Opening::new(invitation.order) };
        endpoint.open(self.now, invitation.group, opening).unwrap();
        self.programs
            .insert(BOT, Program { endpoint, is_reading: true, messages: Vec::new(), private: Vec::new() });
        self.pass(10 * SECOND);
    }

    pub(super) fn bot(&mut self) -> &mut Program {
        self.programs.get_mut(&BOT).unwrap()
    }

    /// Lets the program leave #camp.
    pub(super) fn leave_as_bot(&mut self) {
        let now = self.now;
        self.bot().endpoint.leave(now, group("camp")).unwrap();
        self.pass(10 * SECOND);
    }

    pub(super) fn write_as_bot(&mut self, text: &'static str) {
        let now = self.now;
        self.bot().endpoint.send(now, group("camp"), text.into()).unwrap();
        self.pass(SECOND);
    }
}
