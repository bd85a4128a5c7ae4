//! Signs a node in: checks its keys, completes its addresses, and names the terms.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use decury::base::address::{Addresses, IpNetwork};
use decury::base::id::UserName;
use decury::base::time::Instant;

use super::{ACTIVITY, Server, ServerConfig, millis};
use crate::directory::DirectoryChange;
use crate::protocol::messages::{SignIn, TrackerAnswer, TrackerRefusal, Welcome};
use crate::store::DirectoryStore;
use crate::stream_machine::StreamId;

impl<S: DirectoryStore> Server<S> {
    /// Whether the client has proved the key that its sign-in names. Without encryption, in tests, clients are
    /// believed.
    pub(super) fn is_proven(&self, stream: StreamId, sign_in: &SignIn) -> bool {
        let key = self.connections.get(&stream).and_then(|connection| connection.key);
        key.is_none_or(|key| key.incarnation() == sign_in.incarnation && sign_in.certificate.is_for(key))
    }

    /// Logs and counts a refused sign-in. A user's further computer that stands by is no trouble.
    pub(super) fn note_refusal(&mut self, name: UserName, peer: SocketAddr, refusal: TrackerRefusal) {
        log::info!(target: ACTIVITY, "refused to sign in {name} from {peer}: {refusal}");
        if refusal != TrackerRefusal::SignedInElsewhere {
            self.refused_sign_ins += 1;
        }
    }

    pub(super) fn sign_in(
        &mut self,
        now: Instant,
        stream: StreamId,
        mut sign_in: SignIn,
    ) -> Result<TrackerAnswer, TrackerRefusal> {
        let Some(connection) = self.connections.get(&stream) else { return Err(TrackerRefusal::NotSignedIn) };
        let peer = connection.peer;
        let observed = peer.ip().to_canonical();
        let name = sign_in.certificate.name;
        if !self.is_proven(stream, &sign_in) {
            log::warn!("refused to sign in {name} from {peer}: the node's keys are invalid");
            self.refused_sign_ins += 1;
            return Err(TrackerRefusal::NotProven);
        }
        if !self.has_room_for_name(stream, &sign_in.certificate) {
            log::info!(target: ACTIVITY, "refused to sign in {name} from {peer}: the key has reached --user-names");
            self.refused_sign_ins += 1;
            return Err(TrackerRefusal::TrackerFull);
        }
        add_observed(&mut sign_in.addresses, observed);
        let result = if self.is_standing_by(stream, name) {
            Err(TrackerRefusal::SignedInElsewhere)
        } else {
            self.apply(now, stream, DirectoryChange::SignIn(Box::new(sign_in.clone())))
                .inspect_err(|&refusal| self.note_refusal(name, peer, refusal))
        };
        match result {
            Err(TrackerRefusal::SignedInElsewhere) => self.stand_by(stream, sign_in),
            _ => self.end_standby(stream),
        }
        result?;
        self.note_last_seen(now, name);
        self.admission.sign_in(stream, IpNetwork::of(observed));
        if let Some(connection) = self.connections.get_mut(&stream)
            && connection.name.replace(name).is_none()
        {
            log::info!(target: ACTIVITY, "{name} has signed in from {observed}");
            self.tidy(now, name);
        }
        let ServerConfig { heartbeat, lease, keeps_key, .. } = self.config;
        Ok(TrackerAnswer::Welcome(Welcome {
            observed,
            heartbeat_ms: millis(heartbeat),
            lease_ms: millis(lease),
            keeps_key,
            has_account: self.directory.has_account(name),
        }))
    }
}

/// Adds the address at which the tracker sees a node to those that the node has given.
///
/// It gets the port of the node's first address. Behind a NAT router it may be the only one that works. A node on the
/// tracker's machine gets 0.0.0.0 instead, which stands for the address at which others reach this tracker; only they
/// know it. If the list is full, the last address is replaced.
fn add_observed(addresses: &mut Addresses, mut observed: IpAddr) {
    let Some(port) = addresses.first().map(SocketAddr::port) else { return };
    if observed.is_loopback() && addresses.iter().any(|address| !address.ip().is_loopback()) {
        observed = Ipv4Addr::UNSPECIFIED.into();
    }
    if observed.is_loopback() || addresses.iter().any(|address| address.ip() == observed) {
        return;
    }
    if addresses.is_full() {
        addresses.pop();
    }
    addresses.push(SocketAddr::new(observed, port));
}
