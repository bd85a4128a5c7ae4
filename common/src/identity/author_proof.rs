//! Signatures under the messages to groups. They prove who wrote a message that another member passes on.

use std::fmt;

use ring::digest;
use serde::{Deserialize, Serialize};

use super::{Signature, UserKey, UserSecret};
use crate::base::id::{GroupId, MemberId, UserName};
use crate::base::limits::BATCH_MESSAGES;

/// Purpose of the signatures under messages.
const PURPOSE: &str = "messages";

/// The author's signature under a message to a group, and maybe under others before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AuthorProof {
    /// The author's key.
    pub author: UserKey,
    /// Number of the author's messages that the signature covers. This one is the last of them.
    pub messages: u16,
    signature: Signature,
}

impl AuthorProof {
    /// Puts together what the wire has.
    pub(crate) fn from_parts(author: [u8; 32], messages: u16, [r, s]: [[u8; 32]; 2]) -> AuthorProof {
        AuthorProof { author: UserKey(author), messages, signature: Signature(r, s) }
    }

    pub(crate) fn signature_halves(&self) -> [[u8; 32]; 2] {
        [self.signature.0, self.signature.1]
    }
}

/// The author of messages, as the signature names it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Author {
    /// The group to which the messages went.
    pub group: GroupId,
    /// The author's membership there.
    pub member: MemberId,
    /// The author's name.
    pub name: UserName,
}

/// The hash of consecutive messages by one author, which the author signs.
#[derive(Clone)]
pub struct MessageHash {
    context: digest::Context,
    messages: u16,
}

impl MessageHash {
    /// Begins with the author's message that has this number.
    pub fn new(author: &Author, first: u64) -> MessageHash {
        let (Author { group, member, .. }, name) = (author, author.name.unmarked());
        let mut context = digest::Context::new(&digest::SHA256);
        context.update(&group.0.to_le_bytes());
        context.update(&member.incarnation.0.to_le_bytes());
        context.update(&member.join.to_le_bytes());
        context.update(&first.to_le_bytes());
        context.update(&[name.as_str().len() as u8]);
        context.update(name.as_str().as_bytes());
        MessageHash { context, messages: 0 }
    }

    /// Adds the author's next message.
    pub fn add(&mut self, payload: &[u8]) {
        self.context.update(&(payload.len() as u64).to_le_bytes());
        self.context.update(payload);
        self.messages = self.messages.saturating_add(1);
    }

    /// Whether another batch of messages can be added.
    pub fn has_room(&self) -> bool {
        usize::from(u16::MAX - self.messages) >= BATCH_MESSAGES
    }

    /// Signs the messages as their author.
    pub fn sign(self, author: &UserSecret) -> AuthorProof {
        let hash = self.context.finish();
        let signature = author.sign(PURPOSE, hash.as_ref());
        AuthorProof { author: author.key(), messages: self.messages, signature }
    }

    /// Whether the proof is for exactly these messages.
    pub fn is_signed(self, proof: &AuthorProof) -> bool {
        self.messages == proof.messages
            && proof.author.verifies(PURPOSE, self.context.finish().as_ref(), &proof.signature)
    }
}

impl fmt::Debug for MessageHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "hash of {} messages", self.messages)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::Incarnation;

    fn hash(author: &Author, first: u64, texts: &[&str]) -> MessageHash {
        let mut hash = MessageHash::new(author, first);
        texts.iter().for_each(|text| hash.add(text.as_bytes()));
        hash
    }

    #[test]
    fn a_proof_is_for_these_messages_of_this_author_in_this_group_only() {
        let secret = UserSecret::from_bytes(&[1; 32]);
        let member = MemberId { incarnation: Incarnation(7), join: 0 };
        let ann = Author { group: GroupId(1), member, name: "ann".parse().unwrap() };
        let proof = hash(&ann, 3, &["a", "bc"]).sign(&secret);
        assert_eq!((proof.author, proof.messages), (secret.key(), 2));
        assert!(hash(&ann, 3, &["a", "bc"]).is_signed(&proof));
        for texts in [&["a", "bd"][..], &["ab", "c"], &["a"], &["a", "bc", ""], &["abc"]] {
            assert!(!hash(&ann, 3, texts).is_signed(&proof), "{texts:?}");
        }
        assert!(!hash(&ann, 4, &["a", "bc"]).is_signed(&proof), "other numbers");
        for other in [
            Author { group: GroupId(2), ..ann },
            Author { name: "bob".parse().unwrap(), ..ann },
            Author { member: MemberId { join: 1, ..member }, ..ann },
            Author { member: MemberId { incarnation: Incarnation(8), ..member }, ..ann },
        ] {
            assert!(!hash(&other, 3, &["a", "bc"]).is_signed(&proof), "{other:?}");
        }
        let stolen = AuthorProof { author: UserSecret::from_bytes(&[2; 32]).key(), ..proof };
        assert!(!hash(&ann, 3, &["a", "bc"]).is_signed(&stolen));
    }
}
