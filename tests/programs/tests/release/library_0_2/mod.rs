//! A program written against the crate `decury` 0.2.0 and its `Meeting`. It must compile unchanged against every later version.
//!
//! It names all that 0.2.0 has added to the documented items, which `library` names for 0.1.0. If this does not compile,
//! change the library, never these files.
#![allow(dead_code, unused_imports, reason = "compiling is the test")]
#![allow(clippy::result_large_err, clippy::type_complexity, reason = "the signatures are the release's")]

use std::borrow::Cow;
use std::error::Error as StdError;
use std::fmt::{Debug, Display};
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::ops::DerefMut;
use std::str::FromStr;
use std::time::Duration;

use decury::details::{
    Addresses, AuthorProof, BadClock, BadMessageId, BadOrder, BadUserKey, Certificate, Correspondent,
    Counters, Former, FoundGroup, GroupId, HeldMessage, Incarnation, JoinGroup, KeyPair, KeyProof, Known,
    KnownGroup, Latency, List, MemberStatus, MissingNumber, NodeContact, NodeKeys, NodeProof, Placed,
    Protection, PublicNodeKey, Reached, ReceivedDatagram, SecretRng, Signature, Spread, StoredMessage,
    UnreadableDatagram, WaitsFor,
};
use decury::io::Driver;
use decury::{
    BadName, Batch, Bytes, Call, Cause, Direct, Endpoint, Error, GivenUp, Group, GroupError, GroupEvent,
    GroupKey, GroupName, GroupOptions, Instant, Message, MessageId, NoQuorum, Node, Order, Refusal, Replica,
    ReplicaError, ReplicaOptions, StateMachine, Stats, TimedOut, TrySendError, UserKey, UserName,
    VectorClock, ViewChange, ViewId, ViewInfo, ViewMember, chat,
};
use decury_tracker::meeting::{EmptyToken, Meeting, MeetingError, MeetingOptions, TrackerKey, TrackerToken};
use futures_core::Stream;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::harness::TestWorld;
use crate::process::PATIENCE;

/// Compiles only if the type has these traits, and can be shared between threads.
macro_rules! implements {
    ($name:ty: $($bounds:tt)+) => {
        const _: fn() = || {
            fn check<T: $($bounds)+ + Send + Sync + Unpin + 'static>() {}
            check::<$name>();
        };
    };
}

mod details;
mod group;
mod meeting;
mod replica;

/// Compiles only if the value has this type.
fn is<T>(_: T) {}

/// Compiles only if the call has this result.
fn gives<T, E>(_: Call<impl Future<Output = Result<T, E>> + Unpin>) {}

/// Compiles only if a runtime with several threads can await the call.
fn is_send(_: impl Future + Debug + Send + Unpin) {}
