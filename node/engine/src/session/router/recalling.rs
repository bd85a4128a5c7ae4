//! The one way to take back private messages that their receiver has not confirmed, for any [reason](Recall).
//!
//! For example, Ann deletes a message for Bob on her laptop, which her desktop has written and posted:
//!
//! 1. The laptop copies the desktop's waiting messages into its queue, and replaces the text (`private/recalling.rs`).
//! 2. Each carrier that it meets gets the replacement, until Bob has it (`carrier`).
//! 3. The tracker removes the letters, as soon as the laptop is signed in. Those that still count are posted again (`mail/recalls.rs`).
//! 4. Ann reads which members and which mailbox are out of reach so far.
//!
//! Each step is stored, and so goes on after a restart.

use decury::base::id::{MessageId, UserName};
use decury::identity::UserKey;
use decury_model::Chat;
use decury_model::payload::{self, extra::Extra};
use decury_model::records::private::MailRecall;

use crate::session::Session;
use crate::session::context::{Core, People, Recall};
use crate::session::private::{Fate, Recalled};

impl Session {
    /// Takes back what waits for a user. Its copies are sealed for this key, if one is known.
    pub(super) fn recall(&mut self, user: UserName, key: Option<UserKey>, why: &Recall) {
        let core = &mut self.core;
        // The tracker can't tell the letters of one group from those of the user's other groups.
        if *why == Recall::Removed && key.is_some_and(|key| core.shares_a_group(key)) {
            return;
        }
        let recalled = self.private.recall(core, user, why);
        if let Some(key) = key {
            if matches!(why, Recall::Blocked | Recall::Retired) {
                self.carrier.drop_parcels_to(core, key);
            }
            // Carriers refuse parcels for a key that a statement has retired.
            if !core.people.has_statement(key) {
                self.carrier.replace(core, (user, key), recalled.iter().filter_map(replacement));
            }
        }
        let lines = recalled.iter().filter(|message| message.is_lost_line).count();
        let letters = letters(core, (user, key), why, &recalled);
        self.mail_recalls.add(core, user, letters, lines);
        if !recalled.is_empty() {
            self.carrier.renew(core, user);
            self.private.resume(core, &mut self.outbox, user);
        }
    }

    /// Begins the recalls again that a crash may have cut short. The store has replaced those texts before this node heard of it.
    pub(crate) fn resume_recalls(&mut self) {
        for (user, _) in self.private.queues.waiting() {
            let replaced =
                self.private.queues.to(user).filter(|it| payload::is_erased(Chat::User(user), &it.text));
            for why in Vec::from_iter(replaced.map(|it| Recall::Replaced(it.id, it.text.clone()))) {
                self.recall(user, self.core.people.key(user), &why);
            }
        }
        self.private.adopt_replaced(&self.core);
    }
}

/// Returns what takes the place of a message at the carriers, unless the queue gives it to them again.
fn replacement(message: &Recalled<'_>) -> Option<(MessageId, Option<Extra>)> {
    match message.fate {
        Fate::Replaced(_) => None,
        Fate::Erased | Fate::Cancelled => Some((message.id, Some(Extra::Void))),
        Fate::Withdrawn => Some((message.id, Some(Extra::Withdrawn))),
        Fate::Failed | Fate::Redirected => Some((message.id, None)),
    }
}

/// Returns the letters that must leave the user's mailbox.
fn letters(
    core: &Core,
    (user, key): (UserName, Option<UserKey>),
    why: &Recall,
    recalled: &[Recalled<'_>],
) -> Option<MailRecall> {
    if !People::owns_name(user) || user == core.config.name {
        return None;
    }
    // The mailbox also has what this node has stored for the receiver's groups.
    let ends_groups = match why {
        Recall::Removed => true,
        // Once the user has accepted a key that a statement names, the mailbox is that key's.
        Recall::Retired => {
            key.is_some_and(|old| !core.people.has_statement(old) || core.people.key(user) == Some(old))
        }
        Recall::Blocked | Recall::Replaced(..) | Recall::Erased(_) | Recall::Corrected => false,
    };
    // Otherwise another computer of the user is the one to do it, and this one could much later remove letters that are wanted.
    let has_the_mailbox =
        core.is_signed_in() || (core.devices.is_empty() && !core.config.trackers.is_empty());
    if ends_groups && has_the_mailbox {
        Some(MailRecall::All)
    } else if recalled.is_empty() {
        None
    } else {
        Some(MailRecall::From(recalled.iter().map(|message| message.id.sender).collect()))
    }
}
