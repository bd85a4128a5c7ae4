//! A message's vector clock as the application sees it: by name. `order::rank_clock` has the one that orders messages.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use arrayvec::ArrayString;
use thiserror::Error;

use crate::base::id::UserName;
use crate::base::limits::{MEMBERS_MAX, NAME_MAX};
use crate::order::RankClock;

/// Room for each member's name with a mark, its count, and the signs between them.
const TEXT_MAX: usize = MEMBERS_MAX * (NAME_MAX + 32);

/// How many messages of each member the sender had delivered when it sent a message, this one included.
///
/// It is empty in `fifo`. The messages of a batch share their counts, so a clone allocates nothing.
#[derive(Clone, Default)]
pub struct VectorClock {
    shared: Option<Arc<Entries>>,
    /// The sender's rank, and how many of its messages lie between the shared counts and this one.
    sender: u8,
    ticks: u32,
}

struct Entries {
    members: Arc<[UserName]>,
    counts: RankClock,
}

impl VectorClock {
    pub(super) fn new(members: &Arc<[UserName]>, counts: RankClock) -> VectorClock {
        let shared = (!counts.is_empty()).then(|| Arc::new(Entries { members: members.clone(), counts }));
        VectorClock { shared, sender: 0, ticks: 0 }
    }

    /// Advances to the next message of the sender with this rank.
    #[inline]
    pub(super) fn tick(&mut self, rank: u8) {
        debug_assert!(self.ticks == 0 || self.sender == rank, "a batch has one sender");
        self.sender = rank;
        self.ticks += 1;
    }

    /// Whether the clock has no entries.
    pub fn is_empty(&self) -> bool {
        self.shared.is_none()
    }

    /// Iterates over the view's members, by rank, with the number of messages of each.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = (UserName, u64)> + '_ {
        let (members, counts) = match self.shared.as_deref() {
            Some(Entries { members, counts }) => (&members[..], &counts[..]),
            None => (&[][..], &[][..]),
        };
        let (sender, ticks) = (usize::from(self.sender), u64::from(self.ticks));
        let entries = members.iter().zip(counts).enumerate();
        entries.map(move |(rank, (&name, &count))| (name, if rank == sender { count + ticks } else { count }))
    }
}

/// Takes the first [`MEMBERS_MAX`] entries.
impl FromIterator<(UserName, u64)> for VectorClock {
    fn from_iter<I: IntoIterator<Item = (UserName, u64)>>(entries: I) -> VectorClock {
        let (members, counts): (Vec<UserName>, Vec<u64>) = entries.into_iter().unzip();
        let counts = counts.into_iter().take(MEMBERS_MAX).collect();
        VectorClock::new(&members.into(), counts)
    }
}

/// As in `ann:3 bob:0`.
impl fmt::Display for VectorClock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The program stores this text with each message, and `write!` would take five times as long.
        let (mut text, mut digits) = (ArrayString::<TEXT_MAX>::new(), itoa::Buffer::new());
        for (name, count) in self.iter() {
            if !text.is_empty() {
                text.push(' ');
            }
            text.push_str(name.as_str());
            text.push(':');
            text.push_str(digits.format(count));
        }
        f.write_str(&text)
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
