//! End-to-end tests of the programs: real processes, real sockets on loopback, signals and crashes.
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "all of this is tests, the helpers too")]

mod harness;
mod process;
mod pseudo_terminal;
mod tmux;

mod accounts;
mod age;
mod background;
mod backup;
mod closed_tracker;
mod crash;
mod daemon;
mod demo;
mod devices;
mod ends;
mod erasing;
mod examples;
mod fault_option;
mod figures;
mod files;
mod full_screen;
mod groups;
mod hostile;
mod identities;
mod idle;
mod invitations;
mod keep;
mod keeping;
mod login;
mod mailboxes;
mod messages;
mod node_program;
mod notifications;
mod orders;
mod owners;
mod peers;
mod people;
mod picture;
mod pipes;
mod private;
mod relays;
#[path = "../release/mod.rs"]
mod release;
mod remembered;
mod resize;
mod slow_start;
mod store;
mod sync;
mod terminal;
mod text;
mod tracker;
mod tracker_program;
mod visitors;
mod web;
mod who_is_who;
