//! What each record makes out of date on the screens.

use crate::records::files::{FileCopy, FileRecord, Shelf};
use crate::{Accepted, Chat, JournalRecord};

/// The part of a scene that must be worked out again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Outdated {
    Nothing,
    /// What the session knows without the store, such as names and members.
    Present,
    /// The rows of one conversation.
    Chat(Chat),
    /// The rows of any conversation.
    AnyChat,
    /// The list of conversations too.
    Everything,
}

impl Outdated {
    /// The match has no `_`, so that a new kind of record cannot leave a stale screen unnoticed.
    pub(super) fn by(record: &JournalRecord) -> Outdated {
        use JournalRecord as Record;
        match *record {
            Record::Erased(..) => Outdated::Everything,

            // These can change the state or the path of an offer.
            Record::File(
                FileRecord::State(_)
                | FileRecord::Damaged(_)
                | FileRecord::Removed(_)
                | FileRecord::Found(_)
                | FileRecord::Copy(FileCopy { shelf: Shelf::Kept, .. })
                | FileRecord::CopyGone(_, Shelf::Kept),
            ) => Outdated::AnyChat,
            // A private message shows as waiting for as long as it is in the outbox.
            Record::Settled { .. } => Outdated::AnyChat,

            Record::Line { group, .. }
            | Record::KeyInUse { group, .. }
            | Record::Synced { group }
            | Record::Renamed { from: group, .. }
            | Record::Attributed(group, ..)
            | Record::Voided(group, ..)
            | Record::Trusted(group, ..) => Outdated::Chat(Chat::Group(group)),
            Record::Filed(_, user) => Outdated::Chat(Chat::User(user)),
            Record::Misplaced(ref misplaced) => Outdated::Chat(Chat::User(misplaced.holder)),
            Record::Accepted(Accepted { chat, .. })
            | Record::Moved(chat, _)
            | Record::Receipt { chat, .. }
            | Record::Read { chat, .. }
            | Record::ReadElsewhere { chat, .. } => Outdated::Chat(chat),

            Record::Joined { .. }
            | Record::Named { .. }
            | Record::Rekeyed { .. }
            | Record::Facts { .. }
            | Record::Invited { .. }
            | Record::Left { .. }
            | Record::Roster { .. }
            | Record::FormerFloors { .. }
            | Record::Person(_)
            | Record::UserKeyKnown(_)
            | Record::Namesake(_)
            | Record::Replaced(..)
            | Record::Retired(_)
            | Record::Recanted(_)
            | Record::NewKey(_)
            | Record::Unsent { .. } => Outdated::Present,

            Record::File(
                FileRecord::Copy(_)
                | FileRecord::CopyGone(..)
                | FileRecord::Offered(_)
                | FileRecord::Fetched(_)
                | FileRecord::Shared(_)
                | FileRecord::Read(_)
                | FileRecord::Refused(_)
                | FileRecord::StraysDeleted
                | FileRecord::OwnFilesCopied,
            )
            | Record::UsedAt { .. }
            | Record::Absence { .. }
            | Record::Current { .. }
            | Record::PeerSeen(_)
            | Record::TrackerMet { .. }
            | Record::DiscardedKeyGone
            | Record::OwnComputerMet
            | Record::Bound { .. }
            | Record::TrackerAdopted { .. }
            | Record::TokenKnown(..)
            | Record::ErasuresReported
            | Record::Heard(..)
            | Record::Passed(..)
            | Record::Horizon { .. }
            | Record::Chosen(_)
            | Record::ParcelTaken(_)
            | Record::ParcelDropped(_)
            | Record::Known { .. }
            | Record::Unconfirmed(_)
            | Record::MailRecall(..)
            | Record::Backlog { .. }
            | Record::LimitAnnounced { .. }
            | Record::Shown { .. } => Outdated::Nothing,
        }
    }
}
