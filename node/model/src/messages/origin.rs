//! The routes by which messages come in.

use decury::base::id::{MemberId, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury::order::Placed;

use super::times::Times;
use crate::base::chat::Chat;

/// The route by which a message has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The group has delivered it in the view in which it was sent.
    Live(LiveDelivery),
    /// It was sent earlier, and comes from a member or the mailbox, or from the store after a crash.
    CaughtUp,
    /// The user has written this private message here.
    Written,
    /// Its author has sent this private message, in the conversation with this id.
    Direct(MemberId),
    /// This private message has waited in the mailbox, or with a carrier.
    Stored,
    /// Sync has brought it. Such messages come in no particular order.
    Synced {
        /// Whether it has just been written, and has come through another computer of its author or of the user.
        is_fresh: bool,
    },
}

/// What only the delivery of a message in its view shows. The first four fields are those of [`decury::Message`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LiveDelivery {
    pub position: Option<u64>,
    pub uniform: Option<bool>,
    pub placed: Option<Placed>,
    pub sent_at: Option<Instant>,
    /// Whether it is the first message that a screen shows of its view.
    pub opens_view: bool,
}

impl Origin {
    /// Whether the message has waited somewhere, so that others may come with it.
    pub fn is_late(self) -> bool {
        matches!(self, Origin::CaughtUp | Origin::Stored | Origin::Synced { is_fresh: false })
    }

    /// Whether sync has brought the message.
    pub fn is_synced(self) -> bool {
        matches!(self, Origin::Synced { .. })
    }

    /// Whether the message is marked as caught up.
    pub fn is_caught_up(self) -> bool {
        matches!(self, Origin::CaughtUp | Origin::Synced { .. })
    }

    /// Returns the details of a live delivery. Other routes have none of them.
    pub fn delivery(self) -> LiveDelivery {
        if let Origin::Live(delivery) = self { delivery } else { LiveDelivery::default() }
    }
}

/// Messages on their way into the store. Only sync brings several at once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Accepted {
    pub chat: Chat,
    /// The other person's key, if the messages are private and it is known.
    pub correspondent: Option<UserKey>,
    /// Their route.
    pub origin: Origin,
    /// The messages. Sync also brings proven copies of stored ones.
    pub messages: Vec<(StoredMessage, Times)>,
    /// The users whose messages and reactions the store must not report.
    pub hidden: Vec<UserName>,
    /// The number of each offer among the messages.
    pub offers: Vec<(MessageId, u32)>,
}
