//! The JSON lines that a node prints, with the fields that a run uses.

use std::borrow::Cow;
use std::fmt;

use decury::base::limits::MEMBERS_MAX;
use serde::de::{Error, IgnoredAny, MapAccess, Visitor};
use serde::{Deserialize, Deserializer};

/// A line with any event; each event has some of these fields.
#[derive(Debug, Deserialize)]
pub(crate) struct EventLine<'a> {
    #[serde(borrow)]
    pub(crate) event: Cow<'a, str>,
    /// In `joined` and `view`.
    #[serde(default)]
    pub(crate) members: Vec<IgnoredAny>,
    /// In `message`.
    pub(crate) from: Option<MemberNumber>,
    #[serde(default)]
    pub(crate) seq: u64,
    #[serde(default)]
    pub(crate) clock: ParsedClock,
    pub(crate) position: Option<u64>,
    #[serde(default)]
    pub(crate) caught_up: bool,
    /// In `message`, `error` and `notice`.
    #[serde(borrow, default)]
    pub(crate) text: Cow<'a, str>,
    /// In `bye`.
    #[serde(default)]
    pub(crate) sent: u64,
    #[serde(default)]
    pub(crate) received: u64,
    #[serde(default)]
    pub(crate) datagrams: u64,
    #[serde(default)]
    pub(crate) retransmitted: u64,
}

/// A member, by its number in the run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MemberNumber(pub(crate) usize);

/// Number of messages of each member that a message's sender had delivered.
pub(crate) type Counts = [u64; MEMBERS_MAX];

/// The same counts, as a node prints them.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct ParsedClock(pub(crate) Counts);

impl MemberNumber {
    /// Returns the member with this name.
    pub(crate) fn named(name: &str) -> Option<MemberNumber> {
        let number = name.strip_prefix('m')?.parse().ok();
        number.filter(|&number| number < MEMBERS_MAX).map(MemberNumber)
    }
}

impl<'de> Deserialize<'de> for MemberNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<MemberNumber, D::Error> {
        struct ParsedName;
        impl Visitor<'_> for ParsedName {
            type Value = MemberNumber;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a name from m0 to m9")
            }

            fn visit_str<E: Error>(self, name: &str) -> Result<MemberNumber, E> {
                MemberNumber::named(name)
                    .ok_or_else(|| E::custom(format_args!("{name:?} is none of the members")))
            }
        }
        deserializer.deserialize_str(ParsedName)
    }
}

impl<'de> Deserialize<'de> for ParsedClock {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<ParsedClock, D::Error> {
        struct Entries;
        impl<'de> Visitor<'de> for Entries {
            type Value = ParsedClock;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("counts by member")
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<ParsedClock, A::Error> {
                let mut clock = ParsedClock::default();
                while let Some((MemberNumber(member), count)) = map.next_entry()? {
                    clock.0[member] = count;
                }
                Ok(clock)
            }
        }
        deserializer.deserialize_map(Entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_read() {
        let line = r#"{"event":"message","at":7,"group":"bench","from":"m2","id":"0a.0-5","text":"5 xx","#
            .to_owned()
            + r#""order":"total","seq":5,"clock":{"m0":1,"m2":5},"position":9,"caught_up":false}"#;
        let line: EventLine<'_> = serde_json::from_str(&line).unwrap();
        assert_eq!(
            (&*line.event, line.from, line.seq, &*line.text),
            ("message", Some(MemberNumber(2)), 5, "5 xx")
        );
        assert_eq!((&line.clock.0[..4], line.position, line.caught_up), (&[1, 0, 5, 0][..], Some(9), false));
        assert!(matches!(line.text, Cow::Borrowed(_)));
    }

    #[test]
    fn names_of_other_users_are_refused() {
        for line in
            [r#"{"event":"message","from":"ann"}"#, r#"{"event":"message","from":"m0","clock":{"m10":1}}"#]
        {
            assert!(serde_json::from_str::<EventLine<'_>>(line).is_err(), "{line}");
        }
    }
}
