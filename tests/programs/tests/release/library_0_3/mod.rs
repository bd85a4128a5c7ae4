//! A program written against the crate `decury` 0.3.0. It must compile unchanged against every later version.
//!
//! It names all that 0.3.0 has added to the documented items, which `library` and `library_0_2` name for the earlier
//! releases. `Meeting` has no additions. If this does not compile, change the library, never these files.
#![allow(dead_code, reason = "compiling is the test")]
#![allow(clippy::result_large_err, clippy::type_complexity, reason = "the signatures are the release's")]

use std::error::Error as StdError;
use std::fmt::Debug;
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use decury::details::Former;
use decury::io::Driver;
use decury::{
    BadChange, Call, DirectoryError, DirectoryProblem, Endpoint, GroupEvent, GroupName, GroupOptions,
    MemberId, NoQuorum, Node, NodeBuilder, Order, Replica, ReplicaError, ReplicaInfo, ReplicaOptions,
    StateMachine, Traffic, UserName,
};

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

mod replica;
mod traffic;

/// Compiles only if the value has this type.
fn is<T>(_: T) {}

/// Compiles only if the call has this result.
fn gives<T, E>(_: Call<impl Future<Output = Result<T, E>> + Unpin>) {}

/// Compiles only if a runtime with several threads can await the call.
fn is_send(_: impl Future + Debug + Send + Unpin) {}
