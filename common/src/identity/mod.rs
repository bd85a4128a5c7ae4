//! Keys: who a user is, and which user a running node belongs to.
//!
//! A user is an Ed25519 key and a name. Each run of a node has a fresh X25519 key, which the user's key certifies. The
//! node's [`Incarnation`] is a hash of that key. A node that knows the number of another one can therefore check the
//! key that the other one shows, and lists of members, introductions and answers of a tracker do not carry keys.
//!
//! [`Incarnation`]: crate::base::id::Incarnation

mod author_proof;
mod group_key;
mod key_change;
mod key_pair;
mod member;
mod node_keys;
mod secret_rng;
mod user_key;

pub use author_proof::{Author, AuthorProof, MessageHash};
pub use group_key::{GroupKey, KeyProof};
#[doc(hidden)]
pub use key_change::KeyChange;
pub use key_pair::KeyPair;
pub use member::Member;
pub use node_keys::{Certificate, NodeKeys, NodeProof, PublicNodeKey};
pub use secret_rng::SecretRng;
pub use user_key::{BadUserKey, Signature, UserKey, UserSecret};
