//! Answers to the user's questions, and the record of what the user has seen.

pub(super) mod erasures;
pub(super) mod history_query;
pub(super) mod list_requests;
pub(super) mod progress;
pub(super) mod responses;
pub(super) mod shown_events;
