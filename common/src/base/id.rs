//! Identifiers of users, running nodes, members, groups, views and messages.

use std::fmt;
use std::str::FromStr;

use arrayvec::ArrayString;
use serde::{Deserialize, Serialize};
use thiserror::Error;

pub use super::name::BadName;
use super::name::Name;
pub use super::user_name::UserName;
use crate::base::order::Order;
use crate::base::rng::mix;

/// A group's name, as users type it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct GroupName(Name);

/// The beginning of an alias. 32 hexadecimal digits follow.
const ALIAS: &str = "secret-";

impl GroupName {
    /// The name as text.
    pub fn as_str(&self) -> &str {
        self.0.as_str()
    }

    /// Returns the name that stands for a secret group where its own one must not appear.
    pub fn alias(number: u128) -> GroupName {
        GroupName(Name::formatted(format_args!("{ALIAS}{number:032x}")))
    }

    /// Whether the name stands for a secret group.
    pub fn is_alias(&self) -> bool {
        let number = self.as_str().strip_prefix(ALIAS);
        number
            .is_some_and(|digits| digits.len() == 32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit()))
    }
}

impl FromStr for GroupName {
    type Err = BadName;

    fn from_str(text: &str) -> Result<GroupName, BadName> {
        text.parse().map(GroupName)
    }
}

impl fmt::Display for GroupName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for GroupName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Identity of a running node. With encryption, it is a hash of the node's key.
///
/// A restarted node has a new incarnation, so it is never mistaken for its former self.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Incarnation(pub u64);

/// A node's membership in a group. Joining again creates another member, even without a restart.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MemberId {
    /// The running node.
    pub incarnation: Incarnation,
    /// Number of groups that the node had joined before, in this incarnation.
    pub join: u32,
}

/// Identity of a group, derived from its name and its order ([`GroupId::of`]).
///
/// Two nodes that create the same group without knowing of each other are therefore in one group as soon as they
/// meet.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct GroupId(pub u64);

impl GroupId {
    /// Returns the id of the group with this name and order.
    ///
    /// The hash is FNV-1a, followed by SplitMix's finalizer so that every input byte affects the whole result.
    pub fn of(name: GroupName, order: Order) -> GroupId {
        let bytes = name.as_str().bytes().chain([b' ']).chain(order.as_str().bytes());
        let hash = bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
            (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
        });
        GroupId(mix(hash))
    }
}

/// Identity of a view and of the attempt that installed it. The views of one member have rising ids.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct ViewId {
    /// Larger than every number that the coordinator had seen. The first view of a group has number 1.
    pub number: u64,
    /// The member that coordinated the attempt.
    pub coordinator: MemberId,
}

/// Identity of a message, unique forever and the same at every member.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MessageId {
    /// The member that sent the message.
    pub sender: MemberId,
    /// Sequence number among the sender's messages in the group, starting at 1.
    pub count: u64,
}

/// A member's index in its view's list, starting at 0.
pub type Rank = usize;

impl MessageId {
    /// The length of an id in the messages of the programs.
    #[doc(hidden)]
    pub const BYTES: usize = 8 + 4 + 8;

    /// Returns incarnation, join and count, each little endian.
    #[doc(hidden)]
    pub fn to_bytes(self) -> [u8; MessageId::BYTES] {
        let mut bytes = [0; MessageId::BYTES];
        bytes[..8].copy_from_slice(&self.sender.incarnation.0.to_le_bytes());
        bytes[8..12].copy_from_slice(&self.sender.join.to_le_bytes());
        bytes[12..].copy_from_slice(&self.count.to_le_bytes());
        bytes
    }

    /// Reads the id at the beginning of these bytes.
    #[doc(hidden)]
    pub fn from_bytes(bytes: &[u8]) -> Option<MessageId> {
        let (incarnation, rest) = bytes.split_first_chunk()?;
        let (join, rest) = rest.split_first_chunk()?;
        let (count, _) = rest.split_first_chunk()?;
        let incarnation = Incarnation(u64::from_le_bytes(*incarnation));
        let sender = MemberId { incarnation, join: u32::from_le_bytes(*join) };
        Some(MessageId { sender, count: u64::from_le_bytes(*count) })
    }
}

impl fmt::Display for Incarnation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for MemberId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.incarnation, self.join)
    }
}

impl fmt::Display for GroupId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", self.0)
    }
}

impl fmt::Display for ViewId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.number, self.coordinator)
    }
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // JSON mode prints this with each message, and `write!` would take four times as long.
        let (mut text, mut digits) = (ArrayString::<48>::new(), itoa::Buffer::new());
        for place in (0..16).rev() {
            text.push(char::from(
                b"0123456789abcdef"[(self.sender.incarnation.0 >> (4 * place)) as usize & 15],
            ));
        }
        text.push('.');
        text.push_str(digits.format(self.sender.join));
        text.push('-');
        text.push_str(digits.format(self.count));
        f.write_str(&text)
    }
}

macro_rules! debug_as_display {
    ($($name:ident),*) => {$(
        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(self, f)
            }
        }
    )*};
}
debug_as_display!(Incarnation, MemberId, GroupId, ViewId, MessageId);

/// The text is not a valid message id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("a message id looks like 0123456789abcdef.0-1")]
pub struct BadMessageId;

impl FromStr for MessageId {
    type Err = BadMessageId;

    fn from_str(text: &str) -> Result<MessageId, BadMessageId> {
        let parse = || {
            let (sender, count) = text.split_once('-')?;
            let (incarnation, join) = sender.split_once('.')?;
            let incarnation = Incarnation(u64::from_str_radix(incarnation, 16).ok()?);
            let sender = MemberId { incarnation, join: join.parse().ok()? };
            Some(MessageId { sender, count: count.parse().ok()? })
        };
        parse().ok_or(BadMessageId)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::limits::NAME_MAX;

    #[test]
    fn names_are_checked() {
        for good in ["a", "ann.b_c-9", &"x".repeat(NAME_MAX)] {
            assert_eq!(good.parse::<UserName>().unwrap().as_str(), good);
        }
        for bad in ["", "a b", "a/b", "é", &"x".repeat(NAME_MAX + 1)] {
            assert_eq!(bad.parse::<UserName>(), Err(BadName));
        }
    }

    #[test]
    fn the_refusal_of_a_name_says_its_cause() {
        for (text, cause) in [
            ("José", "'é' is not allowed"),
            ("Jose\u{301}", "U+0301 is not allowed"),
            ("ann\r", "U+000D is not allowed"),
            ("a b", "a space is not allowed"),
            ("", "is empty"),
            (&"x".repeat(NAME_MAX + 1), "51 characters are too many"),
        ] {
            let said = text.parse::<GroupName>().unwrap_err().explain(text);
            assert!(said.contains(cause) && said.contains("a to z"), "{said}");
        }
    }

    #[test]
    fn an_order_ignores_case() {
        assert_eq!(["Total", "FIFO"].map(str::parse), [Ok(Order::Total), Ok(Order::Fifo)]);
    }

    #[test]
    fn names_that_differ_only_in_case_are_the_same() {
        let names = ["lobby", "Lobby", "LOBBY"].map(|name| name.parse::<GroupName>().unwrap());
        assert_eq!(names.map(|name| GroupId::of(name, Order::Causal)), [GroupId(0xc775_5d86_2a92_c71e); 3]);
        assert_eq!(postcard::from_bytes::<GroupName>(b"\x05LoBBy"), Ok(names[0]));
        assert_eq!(names[2].as_str(), "lobby");
    }

    #[test]
    fn a_group_is_the_same_wherever_it_is_created_and_another_one_with_another_order() {
        let of = |name: &str, order| GroupId::of(name.parse().unwrap(), order);
        assert_eq!(of("lobby", Order::Causal), GroupId(0xc775_5d86_2a92_c71e));
        let all = ["lobby", "lobbz", "lobby.total"].map(|name| of(name, Order::Causal));
        let others = ["lobby", "lobbz", "lobby.total"].map(|name| of(name, Order::Total));
        let distinct: std::collections::BTreeSet<_> = all.into_iter().chain(others).collect();
        assert_eq!(distinct.len(), 6);
    }

    #[test]
    fn a_message_id_survives_its_text() {
        let sender = MemberId { incarnation: Incarnation(0xab), join: 3 };
        let id = MessageId { sender, count: 17 };
        assert_eq!(id.to_string(), "00000000000000ab.3-17");
        assert_eq!(id.to_string().parse(), Ok(id));
        assert_eq!("ab-1".parse::<MessageId>(), Err(BadMessageId));
    }
}
