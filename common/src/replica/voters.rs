//! The members whose majority decides.

use serde::{Deserialize, Serialize};

use super::errors::BadChange;
use crate::base::id::UserName;
use crate::base::limits::MEMBERS_MAX;
use crate::base::list::List;

/// A change of the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// This member votes from now on.
    Add(UserName),
    /// This member no longer votes.
    Remove(UserName),
}

/// One to ten names, sorted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "List<UserName, MEMBERS_MAX>")]
pub(super) struct Voters(Vec<UserName>);

impl TryFrom<List<UserName, MEMBERS_MAX>> for Voters {
    type Error = BadChange;

    fn try_from(names: List<UserName, MEMBERS_MAX>) -> Result<Voters, BadChange> {
        if names.is_empty() { Err(BadChange::LastVoter) } else { Ok(Voters::new(names.to_vec())) }
    }
}

impl Voters {
    pub(super) fn new(mut names: Vec<UserName>) -> Voters {
        names.sort_unstable();
        names.dedup();
        Voters(names)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = UserName> {
        self.0.iter().copied()
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn has(&self, name: UserName) -> bool {
        self.0.contains(&name)
    }

    pub(super) fn count(&self, counts: impl Fn(UserName) -> bool) -> usize {
        self.iter().filter(|&name| counts(name)).count()
    }

    pub(super) fn majority(&self) -> usize {
        self.len() / 2 + 1
    }

    /// Returns the least number of voters that have one in common with every majority.
    pub(super) fn witnesses(&self) -> usize {
        self.len() - self.majority() + 1
    }

    /// Returns the highest value that this many voters have reached.
    pub(super) fn reached_by(&self, count: usize, value: impl Fn(UserName) -> u64) -> u64 {
        let mut values: List<u64, MEMBERS_MAX> = self.iter().map(value).collect();
        values.sort_unstable();
        values[values.len() - count]
    }

    pub(super) fn changed(&self, change: Change) -> Result<Voters, BadChange> {
        let voters = match change {
            Change::Add(name) => Voters::new(self.iter().chain([name]).collect()),
            Change::Remove(name) => Voters::new(self.iter().filter(|&other| other != name).collect()),
        };
        match voters.len() {
            0 => Err(BadChange::LastVoter),
            1..=MEMBERS_MAX => Ok(voters),
            _ => Err(BadChange::Full),
        }
    }

    pub(super) fn hash(&self) -> u64 {
        self.0.iter().flat_map(|name| name.as_str().bytes().chain([0])).map(u64::from).fold(0, mix)
    }
}

/// Adds a word to a hash. Members trust each other, so it only has to tell accidents apart.
pub(super) fn mix(hash: u64, word: u64) -> u64 {
    let hash = (hash ^ word).wrapping_add(1).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let hash = (hash ^ (hash >> 31)).wrapping_mul(0x94d0_49bb_1331_11eb);
    hash ^ (hash >> 29)
}
