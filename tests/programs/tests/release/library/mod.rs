//! A program written against the crate `decury` 0.1.0. It must compile unchanged against every later version.
//!
//! It names every documented item, the module `io`, and every type that their signatures name: each variant, field,
//! function and trait. Matches and patterns have no wildcard, so an added variant or field fails too. If this does not
//! compile, change the library, never these files.
#![allow(dead_code, unused_imports, reason = "compiling is the test")]
#![allow(clippy::module_inception, reason = "each type has a module of its name")]
#![allow(clippy::too_many_arguments, clippy::type_complexity, reason = "the signatures are the release's")]

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{Debug, Display};
use std::hash::Hash;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::str::FromStr;
use std::sync::Arc;
use std::sync::mpsc::Receiver;
use std::time::Duration;

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{BadName, GroupId, Incarnation, ViewId};
use decury::base::member::NodeContact;
use decury::endpoint::{
    Correspondent, Former, FoundGroup, HeldMessage, JoinGroup, Known, KnownGroup, Latency, MemberStatus,
    MissingNumber, Protection, Reached, ReceivedDatagram, Spread, Stats, StoredMessage, UnreadableDatagram,
    WaitsFor,
};
use decury::identity::{
    AuthorProof, Certificate, GroupKey, KeyPair, KeyProof, NodeKeys, NodeProof, PublicNodeKey, SecretRng,
    Signature,
};
use decury::io::{
    Driver, LocalNetwork, NoEntropy, ResolvedName, Resolver, SystemClock, Udp, UdpStats, Waker,
};
use decury::multicast::Counters;
use decury::order::Placed;
use decury::wire::membership::Refusal;
use decury::{
    Cause, Config, Endpoint, Error, Event, GroupName, Instant, JoinError, Machine, MemberId, Message,
    MessageId, Node, NodeBuilder, Order, PeerLimits, SendError, Transmit, UserKey, UserName, UserSecret,
    VectorClock, ViewInfo, ViewMember, Wakeup,
};
use serde::Serialize;
use serde::de::DeserializeOwned;

/// Compiles only if the type has these traits.
macro_rules! implements {
    ($name:ty: $($bounds:tt)+) => {
        const _: fn() = || {
            fn check<T: $($bounds)+>() {}
            check::<$name>();
        };
    };
}

mod endpoint;
mod events;
mod identities;
mod input_output;
mod node;

/// The further paths of the same items.
mod other_paths {
    use decury::base::id::{GroupName as _, MemberId as _, MessageId as _, UserName as _};
    use decury::base::limits::PeerLimits as _;
    use decury::base::name::BadName as _;
    use decury::base::order::Order as _;
    use decury::base::time::Instant as _;
    use decury::base::user_name::UserName as _;
    use decury::channel::Protection as _;
    use decury::endpoint::{
        Cause as _, Config as _, Endpoint as _, Event as _, JoinError as _, Message as _, SendError as _,
        VectorClock as _, ViewInfo as _, ViewMember as _,
    };
    use decury::group::{
        Cause as _, Event as _, Former as _, HeldMessage as _, Known as _, MemberStatus as _, Message as _,
        MissingNumber as _, Reached as _, SendError as _, Spread as _, StoredMessage as _, VectorClock as _,
        ViewInfo as _, ViewMember as _, WaitsFor as _,
    };
    use decury::identity::{UserKey as _, UserSecret as _};
    use decury::io::random_bytes as _;
    use decury::machine::{Machine as _, Transmit as _, Wakeup as _};
    use decury::membership::Known as _;
    use decury::mesh::Latency as _;
    use decury::multicast::Spread as _;
    use decury::order::Order as _;
}

/// Compiles only if the value has this type.
fn is<T>(_: T) {}

/// A user's own state machine. A further required method would break it.
struct OwnMachine;

impl Machine for OwnMachine {
    fn handle_datagram(&mut self, _: Instant, _: SocketAddr, _: &mut [u8]) {}

    fn handle_timeout(&mut self, _: Instant) {}

    fn poll_transmit(&mut self, _: Instant) -> Option<Transmit> {
        None
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        None
    }
}

fn as_object(machine: &mut OwnMachine) -> &mut dyn Machine {
    machine
}

#[test]
fn the_example_of_the_release_holds_a_conversation() -> Result<(), Error> {
    let next = |node: &Node| node.next_event_within(crate::process::PATIENCE).unwrap().expect("an event");
    let ann = Node::builder("ann").bind("127.0.0.1:0").start()?;
    let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start()?;
    let lobby = ann.join("lobby", Order::Total)?;
    bob.join("lobby", Order::Total)?;
    while !matches!(next(&ann), Event::Joined { view, .. } | Event::View { view, .. } if view.members.len() == 2)
    {
    }
    ann.send(lobby, "hello")?;
    let message = loop {
        if let Event::Message(message) = next(&bob) {
            break message;
        }
    };
    assert_eq!((message.from.as_str(), &*message.text(), message.position), ("ann", "hello", Some(1)));
    bob.leave(lobby)?;
    while !matches!(next(&bob), Event::Left { .. }) {}
    ann.close();
    Ok(())
}
