//! What the members of a group keep in step, besides its messages.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{GroupId, GroupName};
use decury::identity::{GroupKey, UserKey};
use serde::{Deserialize, Serialize};

use super::charter::{Charter, KEY_HOLDERS_MAX};
use super::conversation::{Continuation, Conversation, GroupIdentity};
use super::handover::{Founding, Terms};
use super::presence::Presence;
use crate::Login;
use crate::base::short_text::Title;
use crate::people::signed_name::SignedName;
use crate::people::visit::Visit;

/// The number of earlier ids that a group remembers.
pub const EARLIER_MAX: usize = 64;
/// The number of users whose names a group passes on.
pub const NAMES_MAX: usize = 64;

/// A group's title, what its members are called and, for a secret one, who belongs to it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupFacts {
    /// The title with the highest version.
    pub title: (u64, Option<Title>),
    /// The founder and the removals, if the founder is known.
    pub charter: Option<Charter>,
    /// The users who have been members under the present key, or were promised it.
    pub key_holders: BTreeMap<UserKey, Login>,
    /// The ids that the group had under earlier keys. Signatures name them.
    pub earlier: BTreeSet<GroupId>,
    /// These are encoded behind all else. Facts that release 0.2.0 has stored lack them.
    #[serde(skip)]
    pub details: Details,
    /// The members' display names. They follow the details, and facts that release 0.7.0 has stored lack them.
    #[serde(skip)]
    pub names: BTreeMap<UserKey, SignedName>,
}

/// The facts whose encoding follows that of the others.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Details {
    /// The user who has set the title.
    pub title_by: Option<UserKey>,
    /// When each key holder was last in a view, in seconds since 1970. A node has this only in the notes that it sends.
    pub seen: BTreeMap<UserKey, u64>,
    /// The visitors among the users who have the key, or were promised it.
    pub visits: BTreeMap<UserKey, Visit>,
}

/// The facts of a group as a node stores them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredFacts {
    pub facts: GroupFacts,
    /// The absent users whose mailboxes still lack a removal that this user has made.
    pub unposted: BTreeMap<UserKey, Login>,
    /// The title to show while the author of the present one is blocked, and its own author.
    #[serde(skip)]
    pub former_title: Option<(Title, Option<UserKey>)>,
    /// The group from which the user has moved to this one.
    #[serde(skip)]
    pub predecessor: Option<GroupIdentity>,
    /// The groups to which members have moved from this one.
    #[serde(skip)]
    pub continuations: BTreeMap<UserKey, Continuation>,
    /// The charter of an earlier membership, without entries. An invitation that no one answers brings no charter.
    #[serde(skip)]
    pub former_charter: Option<Charter>,
    /// The terms of the offers among the continuations.
    #[serde(skip)]
    pub terms: BTreeMap<UserKey, Terms>,
    /// Set if this group is a continuation that the user has founded.
    #[serde(skip)]
    pub founding: Option<Founding>,
    /// The earlier ids under which this node has been in the group. Any member can add to those in the facts.
    #[serde(skip)]
    pub own_ids: BTreeSet<GroupId>,
    /// The last word of each user who has left.
    #[serde(skip)]
    pub presences: BTreeMap<UserKey, Presence>,
}

impl StoredFacts {
    /// Returns the conversation of the group with this name and key, to which these facts belong.
    pub fn conversation(&self, name: GroupName, key: Option<GroupKey>) -> Conversation {
        let former = self.former_charter.as_ref().filter(|charter| key.is_some_and(|key| charter.fits(key)));
        let charter = self.facts.charter.as_ref().or(former).map(Charter::blank);
        Conversation { identity: GroupIdentity { name, key, charter }, predecessor: self.predecessor.clone() }
    }

    /// Encodes the facts for the store.
    pub fn encode(&self) -> Vec<u8> {
        // Encoding into memory cannot fail.
        let succession = (&self.predecessor, &self.continuations, &self.former_charter);
        let people = (&self.terms, &self.founding, &self.own_ids, &self.presences);
        postcard::to_stdvec(&(
            self,
            &self.facts.details,
            &self.former_title,
            succession,
            people,
            &self.facts.names,
        ))
        .unwrap_or_default()
    }

    /// Decodes stored facts. Those of earlier releases end sooner.
    pub fn decode(bytes: &[u8]) -> Result<StoredFacts, postcard::Error> {
        let (mut stored, mut rest) = postcard::take_from_bytes::<StoredFacts>(bytes)?;
        if !rest.is_empty() {
            ((stored.facts.details, stored.former_title), rest) = postcard::take_from_bytes(rest)?;
        }
        if !rest.is_empty() {
            ((stored.predecessor, stored.continuations), rest) = postcard::take_from_bytes(rest)?;
        }
        if !rest.is_empty() {
            (stored.former_charter, rest) = postcard::take_from_bytes(rest)?;
        }
        if !rest.is_empty() {
            ((stored.terms, stored.founding, stored.own_ids, stored.presences), rest) =
                postcard::take_from_bytes(rest)?;
        }
        if !rest.is_empty() {
            stored.facts.names = postcard::from_bytes(rest)?;
        }
        Ok(stored)
    }
}

impl GroupFacts {
    pub(crate) fn is_bounded(&self) -> bool {
        let is_small = self.key_holders.len() <= KEY_HOLDERS_MAX && self.earlier.len() <= EARLIER_MAX;
        is_small
            && self.details.seen.len() <= KEY_HOLDERS_MAX
            && self.names.len() <= NAMES_MAX
            && self.charter.as_ref().is_none_or(Charter::is_bounded)
    }
}
