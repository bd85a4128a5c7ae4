//! What a session and its front ends have in common. None of it does I/O.
//!
//! Most of this crate is the plain data that a session exchanges with front ends, the store and other nodes. [`input`] parses
//! lines into commands, [`json_mode`] writes events for programs, and [`timeline`] works out what people see.

pub mod base;
#[cfg(test)]
mod fixed_tests;
pub mod groups;
pub mod input;
pub mod json_mode;
pub mod language;
pub mod messages;
pub mod notice;
pub mod payload;
pub mod people;
pub mod records;
mod sentence;
pub mod session;
pub mod timeline;

#[doc(hidden)]
pub use decury_macros::captures;

pub use base::chat::Chat;
pub use base::error_code::ErrorCode;
pub use base::fault_rule::{BadFaultRule, FaultRule, FaultSource};
pub use base::fold::{Sieve, fold, has_terms, search_terms};
pub use base::group_names::{GroupNames, NamedGroup};
pub use base::host_name::{BadHost, HostName, TRACKER_PORT};
pub use base::obstacle::Obstacle;
pub use base::program::Program;
pub use base::sanitise::{is_invisible, sanitise, without_styles};
pub use base::short_text::{BadGroupTitle, BadShortText, DisplayName, Emoji, Title};
pub use base::short_text::{is_alike, looks};
pub use groups::invitation::{
    BadInvitation, DeviceCode, INVITATION_MAX, Invitation, PairingSecret, VERSION as INVITATION_VERSION,
};
pub use groups::invitation_line::InvitationLine;
pub use groups::invitation_line::check_invitation_line;
pub use groups::subscription::{Subscription, Ticket};
pub use language::Language;
pub use messages::alerts::{AlertRules, Alerts, BadAlerts};
pub use messages::amendment::{Amending, Amendment, Change, FileTag, Original, RESPONSE_MAX};
pub use messages::file_offer::{
    CAPTION_MAX, FileHash, FileNote, FileOffer, INCOMING, KEPT, Shape, UPLOADS, file_name, size,
};
pub use messages::file_report::{FileReport, FileState};
pub use messages::message_ref::MessageRef;
pub use messages::notification::Notification;
pub use messages::origin::{Accepted, LiveDelivery, Origin};
pub use messages::text::Text;
pub use notice::account_notice::AccountNotice;
pub use notice::device_notice::{Copied, DeviceNotice};
pub use notice::key_notice::{Claim, Doubt, KeyNotice, Replaced};
pub use notice::membership_notice::MembershipNotice;
pub use notice::people_notice::PeopleNotice;
pub use notice::upkeep::{
    BACKUP_MAX, PassPhrase, RESTORE_BY_COMMAND, Upkeep, UpkeepNotice, left_out_of_backup,
};
pub use notice::{Lifetime, Notice, NoticeChoice, Severity};
pub use people::login::Login;
pub use people::name_pattern::{BadPattern, Pattern};
pub use people::person::{Names, Person};
pub use people::screen_names::{ReadersNames, ScreenNames};
pub use records::arrival::Arrival;
pub use records::journal_record::{HistoryPart, JournalRecord, Restored};
pub use records::review::Review;
pub use sentence::{Argument, Naming, Sentence, translatable};
pub use session::api::{DoorRequest, GroupSummary, MemberSummary, SessionEvent, UserSummary};
pub use session::command::{
    Command, DeviceCommand, FaultChange, InputLine, Management, PeopleCommand, Response,
};
pub use session::front_end::FrontEnd;
pub use session::store_task::{Backlog, StoreReply, StoreTask};
