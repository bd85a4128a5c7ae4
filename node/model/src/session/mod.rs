//! What a session exchanges with its front ends and its store.

pub(crate) mod answer;
pub(crate) mod api;
pub(crate) mod command;
pub mod dropped;
pub(crate) mod front_end;
pub mod mentions;
pub mod row_query;
#[doc(hidden)]
pub mod sample;
pub mod store_task;
