//! What people write and send, and what is known about each message.

pub(crate) mod alerts;
pub(crate) mod amendment;
pub mod erasure;
pub(crate) mod file_offer;
pub(crate) mod file_report;
pub mod markup;
pub(crate) mod message_ref;
pub(crate) mod notification;
pub(crate) mod origin;
pub mod preview;
pub mod rows;
pub(crate) mod text;
pub mod times;
