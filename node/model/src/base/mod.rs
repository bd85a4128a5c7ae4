//! Small types and text functions that all other modules use.

pub(crate) mod as_text;
pub(crate) mod chat;
pub(crate) mod error_code;
pub(crate) mod fault_rule;
pub(crate) mod fold;
pub(crate) mod group_names;
pub(crate) mod host_name;
pub(crate) mod key_tags;
pub mod line_number;
pub mod obstacle;
pub(crate) mod program;
pub mod qr_code;
pub(crate) mod sanitise;
pub(crate) mod short_text;
pub mod wake;
