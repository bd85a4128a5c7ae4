//! A member of a group, with the proof of who it is.

use serde::{Deserialize, Serialize};

use super::{NodeProof, UserKey};
use crate::base::address::Addresses;
use crate::base::id::{MemberId, UserName};

/// A member, with all that others need to know of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Member {
    /// The member's id.
    pub id: MemberId,
    /// The user's name.
    pub name: UserName,
    /// The node's addresses.
    pub addresses: Addresses,
    /// The proof of its id and its name. `None` if datagrams are not protected.
    pub proof: Option<Box<NodeProof>>,
}

impl Member {
    /// Whether the proof is valid for this id and this name. A node that passed the member on cannot have changed them.
    pub fn is_genuine(&self) -> bool {
        self.proof.as_ref().is_some_and(|proof| {
            proof.key.incarnation() == self.id.incarnation
                && proof.certificate.name == self.name.unmarked()
                && proof.certificate.is_for(proof.key)
        })
    }

    /// Returns the user's key, if datagrams are protected.
    pub fn user_key(&self) -> Option<UserKey> {
        self.proof.as_ref().map(|proof| proof.certificate.user)
    }

    /// Whether the other one is the same member with the same proof, so that it need not be checked again.
    pub fn is_same(&self, other: &Member) -> bool {
        (self.id, self.name.unmarked(), &self.proof) == (other.id, other.name.unmarked(), &other.proof)
    }

    /// Whether no view can have both. Users of one name must differ in their marks, and all members must know of marks.
    pub(crate) fn collides_with(&self, other: &Member, admits_namesakes: bool) -> bool {
        let marks = self.user_key().zip(other.user_key()).map(|(one, other)| (one.mark(), other.mark()));
        let is_told_apart = admits_namesakes && marks.is_some_and(|(one, other)| one != other);
        self.name.unmarked() == other.name.unmarked() && !is_told_apart
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::identity::{NodeKeys, UserSecret};

    #[test]
    fn a_member_with_a_changed_name_or_id_is_not_genuine() {
        let of = |n: u8, name: &str| {
            NodeKeys::new(&UserSecret::from_bytes(&[n; 32]), name.parse().unwrap(), [n; 32])
        };
        let (ann, bob) = (of(1, "ann"), of(2, "bob"));
        let id = MemberId { incarnation: ann.incarnation(), join: 3 };
        let proof = Some(Box::new(ann.proof()));
        let member = Member { id, name: "ann".parse().unwrap(), addresses: Addresses::new(), proof };
        assert!(member.is_genuine());
        let bobs = Some(Box::new(bob.proof()));
        let mixed = NodeProof { key: ann.public(), certificate: bob.certificate() };
        let other = MemberId { incarnation: bob.incarnation(), ..id };
        for forged in [
            Member { name: "bob".parse().unwrap(), ..member.clone() },
            Member { id: other, ..member.clone() },
            Member { proof: None, ..member.clone() },
            Member { proof: bobs, ..member.clone() },
            Member { name: "bob".parse().unwrap(), proof: Some(Box::new(mixed)), ..member.clone() },
        ] {
            assert!(!forged.is_genuine(), "{forged:?}");
        }
    }
}
