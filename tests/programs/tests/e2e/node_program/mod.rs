//! Tests of the program `node` as a user starts it: its output and its exit.

mod identity;
mod input;
mod run;
mod settings;
mod start;
mod stop;
