//! A hostile network: sees every datagram of nodes with sessions, and repeats, changes, cuts and misdirects them.
//!
//! It has no keys of a user, so every promise of safety holds while it is active. It does not keep datagrams from
//! arriving: the rules of the network do that.

use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::wire::Header;

use super::host_id::HostId;

/// Number of datagrams that it remembers.
const REMEMBERED: usize = 4_096;

/// A datagram of the adversary's, which arrives as if `from` had sent it.
#[derive(Clone, Debug)]
pub(super) struct HostileDatagram {
    /// The host that sent the original.
    pub(super) origin: HostId,
    pub(super) from: HostId,
    pub(super) to: HostId,
    pub(super) bytes: Vec<u8>,
}

/// Adds a datagram of its own after one in `one_in`, until a set time.
#[derive(Clone, Debug)]
pub(super) struct Adversary {
    rng: Rng,
    until: Instant,
    one_in: u64,
    seen: Vec<HostileDatagram>,
}

impl Adversary {
    pub(super) fn new(rng: Rng, until: Instant, one_in: u64) -> Adversary {
        Adversary { rng, until, one_in, seen: Vec::new() }
    }

    /// Watches a datagram, and returns another one to deliver besides it.
    pub(super) fn watch(
        &mut self,
        now: Instant,
        from: HostId,
        to: HostId,
        bytes: &[u8],
    ) -> Option<HostileDatagram> {
        if now >= self.until {
            return None;
        }
        let datagram = HostileDatagram { origin: from, from, to, bytes: bytes.to_vec() };
        match self.seen.len() {
            REMEMBERED => {
                let place = self.below(REMEMBERED);
                self.seen[place] = datagram;
            }
            _ => self.seen.push(datagram),
        }
        if !self.rng.chance(1, self.one_in) {
            return None;
        }
        // Often the newest one, because an old one of a handshake is worth less.
        let place = if self.rng.chance(1, 2) { self.seen.len() - 1 } else { self.below(self.seen.len()) };
        let mut attack = self.seen.get(place)?.clone();
        self.tamper(&mut attack);
        Some(attack)
    }

    fn tamper(&mut self, attack: &mut HostileDatagram) {
        let other = self.below(self.seen.len());
        match self.rng.below(8) {
            // As it was: a repetition.
            0 | 1 => {}
            2 => attack.from = self.seen[other].from,
            3 => attack.to = self.seen[other].to,
            4 => {
                let cut = self.below(attack.bytes.len());
                attack.bytes.truncate(cut);
            }
            5 => {
                // The header of one datagram before the body of another.
                let header = self.seen[other].bytes.get(..Header::LEN).unwrap_or_default().to_vec();
                let body = attack.bytes.split_off(Header::LEN.min(attack.bytes.len()));
                attack.bytes = [header, body].concat();
            }
            6 => {
                let at = self.below(Header::LEN.min(attack.bytes.len()));
                self.change(&mut attack.bytes, at);
            }
            _ => {
                let at = self.below(attack.bytes.len());
                self.change(&mut attack.bytes, at);
            }
        }
    }

    fn change(&mut self, bytes: &mut [u8], at: usize) {
        let flip = self.rng.below(255) as u8 + 1;
        if let Some(byte) = bytes.get_mut(at) {
            *byte ^= flip;
        }
    }

    fn below(&mut self, bound: usize) -> usize {
        self.rng.below(bound as u64) as usize
    }
}
