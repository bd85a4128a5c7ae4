//! A program written against the crate `decury` 0.5.0. It must compile unchanged against every later version.
//!
//! It names all that 0.5.0 has added to the documented items, and relies on what `Node` says about threads. `library` to
//! `library_0_4` do that for the earlier releases. `Meeting` and the module `io` have no additions. If this does not
//! compile or pass, change the library, never these files.
#![allow(dead_code, reason = "compiling is the test")]
#![allow(clippy::result_large_err, reason = "the signatures are the release's")]

mod details;
mod threads;
