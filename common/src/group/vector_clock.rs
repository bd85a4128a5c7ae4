//! A message's vector clock as the application sees it: by name.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use thiserror::Error;

use crate::base::id::UserName;
use crate::order::RankClock;

/// How many messages of each member the sender had delivered when it sent a message, this one included.
///
/// It is empty in `fifo`. All messages of a view share the list of its members, so a clone allocates nothing.
#[derive(Clone, Default)]
pub struct VectorClock {
    members: Arc<[UserName]>,
    counts: RankClock,
}

impl VectorClock {
    pub(super) fn new(members: Arc<[UserName]>, counts: RankClock) -> VectorClock {
        VectorClock { members, counts }
    }

    /// Advances to the next message of the sender with this rank.
    #[inline]
    pub(super) fn tick(&mut self, rank: usize) {
        if let Some(count) = self.counts.get_mut(rank) {
            *count += 1;
        }
    }

    /// Whether the clock has no entries.
    pub fn is_empty(&self) -> bool {
        self.counts.is_empty()
    }

    /// Iterates over the view's members, by rank, with the number of messages of each.
    pub fn iter(&self) -> impl Iterator<Item = (UserName, u64)> + '_ {
        self.members.iter().copied().zip(self.counts.iter().copied())
    }
}

/// Takes the first [`MEMBERS_MAX`](crate::base::limits::MEMBERS_MAX) entries.
impl FromIterator<(UserName, u64)> for VectorClock {
    fn from_iter<I: IntoIterator<Item = (UserName, u64)>>(entries: I) -> VectorClock {
        let (members, counts): (Vec<UserName>, Vec<u64>) = entries.into_iter().unzip();
        let counts = counts.into_iter().take(RankClock::new().capacity()).collect();
        VectorClock { members: members.into(), counts }
    }
}

/// As in `ann:3 bob:0`.
impl fmt::Display for VectorClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (name, count)) in self.iter().enumerate() {
            write!(f, "{}{name}:{count}", if place == 0 { "" } else { " " })?;
        }
        Ok(())
    }
}

/// Why a text is no clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a clock looks like ann:3 bob:0")]
pub struct BadClock;

impl FromStr for VectorClock {
    type Err = BadClock;

    fn from_str(text: &str) -> Result<VectorClock, BadClock> {
        let entry = |word: &str| {
            let (name, count) = word.split_once(':').ok_or(BadClock)?;
            Ok((name.parse().map_err(|_| BadClock)?, count.parse().map_err(|_| BadClock)?))
        };
        text.split_whitespace().map(entry).collect()
    }
}

impl PartialEq for VectorClock {
    fn eq(&self, other: &VectorClock) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for VectorClock {}

impl fmt::Debug for VectorClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.iter()).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_survives_its_text() {
        for text in ["", "ann:3", "ann:3 bob:0"] {
            assert_eq!(text.parse::<VectorClock>().unwrap().to_string(), text);
        }
        for bad in ["ann", "ann:", "ann:x", "a b:1"] {
            assert_eq!(bad.parse::<VectorClock>(), Err(BadClock));
        }
    }
}
