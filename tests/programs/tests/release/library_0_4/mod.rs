//! A program written against the crate `decury` 0.4.0. It must compile unchanged against every later version.
//!
//! It names all that 0.4.0 has added to the documented items, and to the types in their signatures. `library` to
//! `library_0_3` do that for the earlier releases. `Meeting` and the module `io` have no additions. If this does not
//! compile, change the library, never these files.
#![allow(dead_code, reason = "compiling is the test")]
#![allow(clippy::result_large_err, reason = "the signatures are the release's")]

use std::error::Error as StdError;
use std::fmt::{Debug, Display};
use std::io::{self, Read, Write};
use std::time::Duration;

use decury::endpoint::{OrderState, Priority, QueuedMessage};
use decury::{
    Bytes, Call, CommandStamp, Config, DirectoryProblem, Endpoint, GroupName, Instant, Machine, MessageId,
    NoQuorum, Node, Order, Replica, ReplicaError, ReplicaInfo, ReplicaOptions, StateComparison, StateMachine,
    UserName, VectorClock,
};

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

mod order;
mod replica;

/// Compiles only if the value has this type.
fn is<T>(_: T) {}

/// Compiles only if the call has this result.
fn gives<T, E>(_: Call<impl Future<Output = Result<T, E>> + Unpin>) {}

/// Compiles only if a runtime with several threads can await the call.
fn is_send(_: impl Future + Debug + Send + Unpin) {}
