//! The plain data that a session exchanges with front ends, the store and other nodes. It has no state and no I/O.

mod account_notice;
mod alerts;
mod answer;
mod api;
mod chat;
mod error_code;
mod fault_rule;
mod file_offer;
mod file_report;
mod fold;
mod host_name;
pub(crate) mod invitation;
pub mod journal_record;
mod name_pattern;
mod notice;
pub(crate) mod obstacle;
pub mod payload;
mod program;
#[cfg(test)]
pub(crate) mod sample;
mod sanitise;
mod subscription;
mod text;

pub use account_notice::AccountNotice;
pub use alerts::{Alerts, BadAlerts};
pub use api::{
    Command, FaultChange, GroupSummary, InputLine, MemberSummary, MessageRef, SessionEvent, UserSummary,
};
pub use chat::Chat;
pub use error_code::ErrorCode;
pub use fault_rule::{BadFaultRule, FaultRule, FaultSource};
pub use file_offer::{FileHash, FileOffer, file_name, size};
pub use file_report::{FileReport, FileState};
pub use fold::fold;
pub use host_name::{BadHost, HostName, TRACKER_PORT};
pub use invitation::{BadInvitation, INVITATION_MAX, Invitation, VERSION as INVITATION_VERSION};
pub use journal_record::{HistoryPart, JournalRecord, Restored, StoreReply, StoreTask};
pub use name_pattern::{BadPattern, Pattern};
pub use notice::Notice;
pub use obstacle::Obstacle;
pub use program::Program;
pub use sanitise::{is_invisible, sanitise};
pub use subscription::{Subscription, Ticket};
pub use text::Text;
