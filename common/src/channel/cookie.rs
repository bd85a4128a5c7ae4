//! Stateless proofs that a node receives datagrams at an address.
//!
//! A cookie is a keyed hash of what it proves and of the time. Only the node that made it can check it, and only its
//! receiver can return it.

use ring::hmac;

use crate::base::time::Instant;
use crate::identity::SecretRng;

/// Bytes of a cookie.
pub(super) const COOKIE: usize = 16;
/// Microseconds after which new cookies replace the former ones, which stay valid for as long again.
const EPOCH: u64 = 60_000_000;

pub(super) type Cookie = [u8; COOKIE];

/// Makes and checks cookies.
#[derive(Clone, Debug)]
pub(super) struct CookieJar(hmac::Key);

impl CookieJar {
    pub(super) fn new(rng: &mut SecretRng) -> CookieJar {
        CookieJar(hmac::Key::new(hmac::HMAC_SHA256, &rng.bytes::<32>()))
    }

    /// Returns the cookie that proves `fact`.
    pub(super) fn issue(&self, now: Instant, fact: &[u8]) -> Cookie {
        self.of(now.as_micros() / EPOCH, fact)
    }

    /// Whether this is the cookie for `fact`, made within the last minute or two.
    pub(super) fn accepts(&self, now: Instant, fact: &[u8], cookie: &Cookie) -> bool {
        let epoch = now.as_micros() / EPOCH;
        [epoch, epoch.saturating_sub(1)].iter().any(|&epoch| self.of(epoch, fact) == *cookie)
    }

    fn of(&self, epoch: u64, fact: &[u8]) -> Cookie {
        let mut context = hmac::Context::with_key(&self.0);
        context.update(&epoch.to_le_bytes());
        context.update(fact);
        let mut cookie = [0; COOKIE];
        cookie.copy_from_slice(&context.sign().as_ref()[..COOKIE]);
        cookie
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cookie_proves_one_fact_for_a_minute_at_least() {
        let jar = CookieJar::new(&mut SecretRng::from_seed([1; 32]));
        let other = CookieJar::new(&mut SecretRng::from_seed([2; 32]));
        let at = |seconds: u64| Instant::from_micros(seconds * 1_000_000);
        let cookie = jar.issue(at(119), b"10.0.0.1");
        assert!(jar.accepts(at(119), b"10.0.0.1", &cookie) && jar.accepts(at(179), b"10.0.0.1", &cookie));
        assert!(!jar.accepts(at(180), b"10.0.0.1", &cookie));
        assert!(!jar.accepts(at(119), b"10.0.0.2", &cookie));
        assert!(!other.accepts(at(119), b"10.0.0.1", &cookie));
    }
}
