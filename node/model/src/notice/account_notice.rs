//! Notices about the user's account at the tracker.

use decury::base::id::{GroupName, UserName};
use strum::IntoStaticStr;

use super::presentation::{Presentation, plain, quiet};
use crate::{Sentence, sentence};

/// A notice about the user's account.
#[derive(Clone, Copy, Debug, PartialEq, Eq, IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum AccountNotice {
    /// The tracker has not stored the account.
    #[strum(serialize = "no_account")]
    NotStored {
        /// This node's user.
        user: UserName,
    },
    /// The user must repeat the name to delete the account.
    #[strum(serialize = "confirm_deletion")]
    DeletionAsked {
        /// This node's user.
        user: UserName,
    },
    /// Letters have waited in the user's mailbox. Their messages follow.
    Mailbox {
        /// The number of letters. Each has one private message, or several of a group.
        count: u32,
    },
    /// A letter is damaged or missing in the mailbox. Its sender's later ones wait for it.
    LetterMissing {
        /// The sender.
        user: UserName,
    },
    /// The tracker cannot save a letter now. The node tries again.
    LetterDelayed {
        /// The receiver.
        user: UserName,
    },
    /// A private message waits on this computer, because neither its receiver nor a tracker can take it.
    MessageWaits {
        /// The receiver.
        user: UserName,
    },
    /// Letters with a group's messages stay in the mailbox until this computer joins the group.
    GroupLettersWait,
    /// The user gets a group's messages also while away, or no longer.
    Keep {
        group: GroupName,
        /// Whether that is so from now on.
        is_on: bool,
    },
    /// A group has too many subscriptions, so that of the member who has been away longest has ended here.
    KeepFull { group: GroupName, user: UserName },
    /// The account is deleted, and the program ends.
    #[strum(serialize = "account_deleted")]
    Deleted {
        /// This node's user.
        user: UserName,
    },
}

impl AccountNotice {
    /// Returns the notice's kind, as programs read it.
    pub fn kind(self) -> &'static str {
        match self {
            AccountNotice::Keep { is_on: true, .. } => "keep_on",
            AccountNotice::Keep { is_on: false, .. } => "keep_off",
            _ => self.into(),
        }
    }

    /// Returns the group and the user that the notice concerns.
    pub(super) fn about(self) -> (Option<GroupName>, Option<UserName>) {
        match self {
            AccountNotice::NotStored { user }
            | AccountNotice::DeletionAsked { user }
            | AccountNotice::LetterMissing { user }
            | AccountNotice::LetterDelayed { user }
            | AccountNotice::MessageWaits { user }
            | AccountNotice::Deleted { user } => (None, Some(user)),
            AccountNotice::Keep { group, .. } => (Some(group), None),
            AccountNotice::KeepFull { group, user } => (Some(group), Some(user)),
            AccountNotice::Mailbox { .. } | AccountNotice::GroupLettersWait => (None, None),
        }
    }

    pub(super) fn presentation(&self) -> Presentation {
        match self {
            AccountNotice::NotStored { user } => plain(sentence!(
                "the tracker cannot save your account now, so the name {user:#} is yours only while you are \
                 signed in"
            )),
            AccountNotice::DeletionAsked { user } => plain(sentence!(
                "this deletes your account at the tracker and ends the program; what is on this computer \
                 stays. To go ahead, type !delete {user:#} {user:#}"
            )),
            AccountNotice::Mailbox { .. } => plain(sentence!("messages came while you were away")),
            AccountNotice::LetterMissing { user } => plain(sentence!(
                "a message from {user} is missing or damaged in your mailbox; it comes with the later ones \
                 when {user} is back"
            )),
            AccountNotice::LetterDelayed { user } => plain(sentence!(
                "the tracker cannot save your message to {user} now; it waits on this computer and will be \
                 sent later"
            )),
            AccountNotice::MessageWaits { user } => quiet(sentence!(
                "{user} is out of reach; your message waits on this computer until {user} is back"
            )),
            AccountNotice::GroupLettersWait => plain(sentence!(
                "your mailbox has messages of a group that you joined on another computer; join it here to \
                 read them"
            )),
            AccountNotice::Keep { group, is_on: true } => plain(sentence!(
                "members who use your tracker store what is said in {group} for you while you are away; \
                 only you can read it"
            )),
            AccountNotice::Keep { group, is_on: false } => {
                plain(sentence!("what is said in {group} is no longer stored for you while you are away"))
            }
            AccountNotice::KeepFull { group, user } => plain(sentence!(
                "too many members of {group} use !keep; nothing more is stored for {user}, who has been \
                 away longest, until {user} is back"
            )),
            AccountNotice::Deleted { user } => plain(sentence!(
                "your account is deleted; the name {user:#} stays reserved for you for 30 days, and the \
                 next start creates the account again"
            )),
        }
    }
}

/// Explains that the tracker knows this user's name under another key, and the ways out.
pub fn name_taken(user: UserName) -> Sentence {
    sentence!(
        "the name {user:#} belongs to another user at the tracker, or to a key that you have lost; restore \
         your key with `identity import FILE`, ask the operator to run `tracker forget {user:#}`, or choose \
         another --name"
    )
}
