//! Signs this member's messages, so that other members can pass them on.
//!
//! A signature takes longer than sending a message. So each message has its own one only as long as there are few. In a
//! burst, one signature covers many. The last message in the outbox is always signed, because no other may ever follow.

use std::time::Duration;

use crate::base::limits::SIGNATURES_AT_ONCE;
use crate::base::payloads::Payloads;
use crate::base::time::Instant;
use crate::identity::{Author, AuthorProof, MessageHash, UserSecret};

/// Interval between signatures in a longer burst.
const SIGN_EVERY: Duration = Duration::from_millis(10);

/// The messages to sign, and the signatures that may be made now.
#[derive(Clone, Debug)]
pub(super) struct Signer {
    secret: UserSecret,
    author: Author,
    /// The messages since the last signature.
    unsigned: Option<MessageHash>,
    budget: u32,
    /// When the budget last grew.
    grown_at: Instant,
}

impl Signer {
    pub(super) fn new(now: Instant, secret: UserSecret, author: Author) -> Signer {
        Signer { secret, author, unsigned: None, budget: SIGNATURES_AT_ONCE, grown_at: now }
    }

    /// Whether the next message gets a signature. It then travels alone.
    pub(super) fn is_due(&mut self, now: Instant) -> bool {
        self.grow(now);
        self.budget > 0
    }

    /// Adds this member's next messages, up to number `count`. Returns the signature if the last one shall carry one.
    pub(super) fn sign(
        &mut self,
        now: Instant,
        count: u64,
        payloads: &Payloads,
        is_last: bool,
    ) -> Option<Box<AuthorProof>> {
        let first = count + 1 - payloads.len() as u64;
        let hash = self.unsigned.get_or_insert_with(|| MessageHash::new(&self.author, first));
        payloads.iter().for_each(|payload| hash.add(payload));
        let is_full = !hash.has_room();
        self.grow(now);
        if self.budget == 0 && !is_full && !is_last {
            return None;
        }
        self.budget = self.budget.saturating_sub(1);
        self.unsigned.take().map(|hash| Box::new(hash.sign(&self.secret)))
    }

    fn grow(&mut self, now: Instant) {
        let passed = now.since(self.grown_at).as_micros() / SIGN_EVERY.as_micros();
        if passed > 0 {
            let grown = u32::try_from(passed).unwrap_or(SIGNATURES_AT_ONCE).min(SIGNATURES_AT_ONCE);
            (self.budget, self.grown_at) = ((self.budget + grown).min(SIGNATURES_AT_ONCE), now);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::{GroupId, Incarnation, MemberId};

    #[test]
    fn few_messages_have_their_own_signature_and_many_share_one() {
        let member = MemberId { incarnation: Incarnation(1), join: 0 };
        let author = Author { group: GroupId(1), member, name: "ann".parse().unwrap() };
        let mut signer = Signer::new(Instant::ZERO, UserSecret::from_bytes(&[1; 32]), author);
        let mut covered = |micros: u64, messages: std::ops::Range<u64>| -> Vec<u16> {
            let now = Instant::from_micros(micros);
            let text = Payloads::one("text".into());
            messages
                .filter_map(|count| Some(signer.sign(now, count, &text, count == 609)?.messages))
                .collect()
        };
        assert_eq!(covered(0, 1..257), vec![1; 256], "each of those typed or pasted");
        assert_eq!(covered(9_999, 257..500), [0; 0]);
        assert_eq!(covered(10_000, 500..600), [244], "all since the last signature");
        assert_eq!(covered(30_000, 600..603), [100, 1]);
        assert_eq!(covered(30_000, 603..610), [8], "the end of the burst");
    }
}
