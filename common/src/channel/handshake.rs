//! The two messages that agree on the keys of a session: Noise's pattern IK.
//!
//! The initiator knows the responder's key, and shows its own, encrypted. Both prove that they own their keys, and
//! both show their user's certificate and announce their capabilities.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::base::id::Incarnation;
use crate::base::version::Capabilities;
use crate::identity::{Certificate, KeyPair, NodeKeys, PublicNodeKey};
use crate::noise::{Handshake, HandshakePattern, HandshakeSetup, TrafficKey};

/// The content of the first message, from the initiator.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Offer {
    /// Number of the attempt. It rises with each one of the initiator, so an old message cannot be repeated.
    pub(super) number: u64,
    /// The number by which the responder names the session.
    pub(super) session: u32,
    pub(super) certificate: Certificate,
    /// These follow the other fields on the wire, if there are any.
    #[serde(skip)]
    pub(super) capabilities: Capabilities,
}

/// The content of the second message, from the responder.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(super) struct Answer {
    /// The number by which the initiator names the session.
    pub(super) session: u32,
    pub(super) certificate: Certificate,
    /// These follow the other fields on the wire, if there are any.
    #[serde(skip)]
    pub(super) capabilities: Capabilities,
}

/// The keys of a session, one for each direction.
pub(super) struct SessionKeys {
    pub(super) send: TrafficKey,
    pub(super) receive: TrafficKey,
}

/// An attempt of this node to open a session, between its first message and the answer.
pub(super) struct Initiation {
    peer: PublicNodeKey,
    /// All randomness of the attempt comes from here, so that a clone can begin it again.
    random: [u8; 32],
    offer: Offer,
    me: Incarnation,
    pair: KeyPair,
    state: Option<Handshake>,
}

impl Initiation {
    /// Begins a session with the node that has this key. Returns the first message too.
    pub(super) fn new(
        keys: &NodeKeys,
        peer: PublicNodeKey,
        random: [u8; 32],
        offer: Offer,
    ) -> Option<(Initiation, Vec<u8>)> {
        let (me, pair) = (keys.incarnation(), keys.pair().clone());
        let mut initiation = Initiation { peer, random, offer, me, pair, state: None };
        let message = initiation.begin()?;
        Some((initiation, message))
    }

    fn begin(&mut self) -> Option<Vec<u8>> {
        let prologue = prologue(self.me, self.peer.incarnation());
        let mut state = setup(&self.pair, self.random, &prologue).initiate(Some(&self.peer.0))?;
        let message = state.write_announcing(&self.offer, self.offer.capabilities)?;
        self.state = Some(state);
        Some(message)
    }

    /// The number by which the peer names this session.
    pub(super) fn session(&self) -> u32 {
        self.offer.session
    }

    /// Completes the session with the peer's answer. A wrong answer changes nothing.
    pub(super) fn finish(&mut self, message: &[u8]) -> Option<(Answer, SessionKeys)> {
        let state = self.state.as_mut()?;
        let (answer, capabilities) = state.read_announced(message)?;
        let answer = Answer { capabilities, ..answer };
        if !answer.certificate.is_for(self.peer) {
            return None;
        }
        let (send, receive) = state.finish()?;
        Some((answer, SessionKeys { send, receive }))
    }
}

/// Begins the attempt again with the same randomness, which gives the same state.
impl Clone for Initiation {
    fn clone(&self) -> Initiation {
        let mut copy = Initiation { pair: self.pair.clone(), state: None, ..*self };
        copy.begin();
        copy
    }
}

impl fmt::Debug for Initiation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "attempt {} to reach {}", self.offer.number, self.peer.incarnation())
    }
}

/// A first message that was understood, before anything is decided about it.
pub(super) struct Response {
    state: Handshake,
    pub(super) offer: Offer,
}

impl Response {
    /// Reads a first message that claims to come from the node `from`.
    ///
    /// Returns `None` unless that node has written it for this one, and its user vouches for it.
    pub(super) fn new(
        keys: &NodeKeys,
        from: Incarnation,
        random: [u8; 32],
        message: &[u8],
    ) -> Option<Response> {
        let prologue = prologue(from, keys.incarnation());
        let mut state = setup(keys.pair(), random, &prologue).respond()?;
        let (offer, capabilities) = state.read_announced(message)?;
        let offer = Offer { capabilities, ..offer };
        let key = PublicNodeKey(state.peer()?);
        (key.incarnation() == from && offer.certificate.is_for(key)).then_some(Response { state, offer })
    }

    /// Accepts the session. Returns the second message and the keys.
    pub(super) fn accept(mut self, answer: &Answer) -> Option<(Vec<u8>, SessionKeys)> {
        let message = self.state.write_announcing(answer, answer.capabilities)?;
        let (receive, send) = self.state.finish()?;
        Some((message, SessionKeys { send, receive }))
    }
}

/// The facts that both sides must agree on before they begin: the protocol's version, the sender and the receiver.
fn prologue(from: Incarnation, to: Incarnation) -> Vec<u8> {
    [&b"decury"[..], &[crate::wire::VERSION], &from.0.to_le_bytes(), &to.0.to_le_bytes()].concat()
}

fn setup<'a>(keys: &'a KeyPair, random: [u8; 32], prologue: &'a [u8]) -> HandshakeSetup<'a> {
    HandshakeSetup { pattern: HandshakePattern::KnownResponder, keys, random, prologue }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::UserSecret;

    fn keys(n: u8) -> NodeKeys {
        NodeKeys::new(&UserSecret::from_bytes(&[n; 32]), format!("user{n}").parse().unwrap(), [n; 32])
    }

    #[test]
    fn a_node_can_take_neither_the_number_nor_the_user_of_another() {
        let [ann, bob, eve] = [1, 2, 3].map(keys);
        let capabilities = Capabilities::NONE;
        let begin = |number, certificate| {
            let offer = Offer { number: 1, session: 1, certificate, capabilities };
            let (mut initiation, _) = Initiation::new(&eve, bob.public(), [5; 32], offer).unwrap();
            initiation.me = number;
            (initiation.begin().unwrap(), initiation)
        };
        let read = |number, certificate| {
            let (message, initiation) = begin(number, certificate);
            Response::new(&bob, number, [6; 32], &message).map(|response| (response, initiation))
        };
        assert!(read(ann.incarnation(), eve.certificate()).is_none(), "another number");
        assert!(read(eve.incarnation(), ann.certificate()).is_none(), "another user");
        for (certificate, is_true) in [(ann.certificate(), false), (bob.certificate(), true)] {
            let (response, mut initiation) = read(eve.incarnation(), eve.certificate()).unwrap();
            let (message, _) = response.accept(&Answer { session: 1, certificate, capabilities }).unwrap();
            assert_eq!(initiation.finish(&message).is_some(), is_true, "{certificate:?} answers");
        }
    }
}
