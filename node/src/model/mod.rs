//! The plain data that a session exchanges with front ends, the store and other nodes. It has no state and no I/O.

pub(crate) mod account_notice;
mod alerts;
mod amendment;
mod answer;
mod api;
mod arrival;
pub(crate) mod as_text;
pub mod charter;
mod chat;
pub mod choice;
mod command;
mod device_notice;
mod error_code;
mod fault_rule;
mod file_offer;
mod file_report;
mod fold;
pub mod group_facts;
mod host_name;
pub(crate) mod invitation;
pub mod journal_record;
#[cfg(feature = "io")]
pub(crate) mod line_number;
pub mod markup;
pub mod mentions;
mod name_pattern;
mod notice;
pub(crate) mod obstacle;
pub mod payload;
mod people_notice;
mod person;
mod program;
mod review;
pub mod roster;
pub mod row_query;
pub mod rows;
#[cfg(test)]
pub(crate) mod sample;
mod sanitise;
mod short_text;
mod store_task;
pub(crate) mod subscription;
pub mod sync;
mod text;
pub mod times;
pub mod visit;

pub use account_notice::AccountNotice;
pub use alerts::{AlertRules, Alerts, BadAlerts};
pub use amendment::{Amending, Amendment, Change, Original, RESPONSE_MAX};
pub use api::{DoorRequest, GroupSummary, MemberSummary, SessionEvent, UserSummary};
pub use arrival::{Accepted, Arrival, LiveDelivery, Origin};
pub use chat::Chat;
pub use command::{
    Command, DeviceCommand, FaultChange, InputLine, Management, MessageRef, PeopleCommand, Response,
};
pub use device_notice::DeviceNotice;
pub use error_code::ErrorCode;
pub use fault_rule::{BadFaultRule, FaultRule, FaultSource};
pub use file_offer::{FileHash, FileOffer, file_name, size};
pub use file_report::{FileReport, FileState};
pub use fold::fold;
pub use host_name::{BadHost, HostName, TRACKER_PORT};
pub use invitation::{
    BadInvitation, DeviceCode, INVITATION_MAX, Invitation, PairingSecret, VERSION as INVITATION_VERSION,
};
pub use journal_record::{HistoryPart, JournalRecord, Restored};
pub use name_pattern::{BadPattern, Pattern};
pub use notice::Notice;
pub use obstacle::Obstacle;
pub use people_notice::PeopleNotice;
pub use person::{Names, Person};
pub use program::Program;
pub use review::Review;
pub use sanitise::{is_invisible, sanitise, without_styles};
pub(crate) use short_text::looks;
pub use short_text::{BadShortText, DisplayName, Emoji, Title};
pub use store_task::{Backlog, StoreReply, StoreTask};
pub use subscription::{Subscription, Ticket};
pub use text::Text;
