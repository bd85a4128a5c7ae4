//! What a node knows about people and their keys, and what it calls them.

pub mod choice;
pub(crate) mod login;
pub(crate) mod name_pattern;
pub mod person;
pub mod retirement;
pub mod screen_names;
pub mod signed_name;
pub mod visit;
