//! A simulator that can refute the protocol.
//!
//! One [`World`] is one run: hosts, the network between them and the time, all in one thread and all determined by
//! the seed. Nothing waits, because the world jumps to the next arrival or deadline.
//!
//! - [`world`]: virtual time; a host's *turn* feeds input, fires what is due, sends, delivers.
//! - [`host`]: a host with its sockets, and [`program`]: what runs there: an [`endpoint`] alone, a whole [`session`], a
//!   [`tracker`].
//! - [`network`]: composable rules (loss, delay, cuts, frames held back) that decide a datagram's fate.
//! - [`forger`]: datagrams in the name of members that no member has sent; `adversary`: the same against sealed ones.
//! - [`directory`]: where joining nodes find each other, as a tracker would provide it.
//! - [`history`]: the events at all hosts ([`host_event`]), and the [`members`]' states that follow from them.
//! - [`checks`]: the promises of the protocol, one file each, checked against every record.
//! - `inspection`: the checks that look into the programs: invariants and bounded lengths.
//! - [`plan`], [`run`]: a seed's workload and faults. A safety phase runs under the faults; then they heal, and
//!   everything must converge.
//! - [`run::lasting`]: a last phase of a plan, in which a fault stays, and the healthy members must go on.
//! - [`replica`]: runs of their own for replicated state machines.
//! - [`requests`]: runs of their own for members who ask each other.
//! - [`people`], [`household`], [`age`]: runs in which people type lines, each at a `person_host`.
//! - [`pinned`]: a run of any kind in a file.
//! - [`report`], [`shrink`]: the report on a violation, and a smaller plan that shows it too.
//! - [`scripted_world`]: a world for scripted scenarios that read like prose.
//!
//! The design follows TigerBeetle's VOPR (safety, then liveness), swarm testing (each seed draws which kinds of
//! faults exist at all) and turmoil's rules.

mod adversary;
pub mod age;
mod cast_forger;
pub mod checks;
pub mod directory;
pub mod endpoint;
mod forged_numbers;
pub mod forger;
pub mod frames;
pub mod history;
pub mod host;
pub mod host_clock;
pub mod host_event;
pub mod host_id;
pub mod household;
mod inspection;
pub mod limits;
pub mod logs;
pub mod members;
pub mod network;
pub mod panics;
pub mod payload;
pub mod people;
mod person_host;
pub mod pinned;
pub mod plan;
pub mod program;
mod queue;
pub mod replica;
pub mod report;
pub mod requests;
pub mod run;
#[cfg(test)]
mod saboteur;
mod screens;
#[cfg(test)]
mod scripted_history;
pub mod scripted_world;
pub mod session;
pub mod shrink;
mod tcp;
pub mod trace;
pub mod tracker;
mod transport;
pub mod world;

pub use host_id::HostId;
pub use world::World;
