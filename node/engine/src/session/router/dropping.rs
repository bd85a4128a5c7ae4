//! The one way to drop a text, for `!erase`, for `!unsend` and for an edit that replaces another one.
//!
//! These are all the places that can hold a text. A new one belongs into this list.
//!
//! | holder | how it follows |
//! |---|---|
//! | the store: messages, system lines, receipts, offers, the outbox, its log and its free space | by the record |
//! | offered files: the cache, a page's uploads, unfinished downloads | by the store's reply, in `files` |
//! | a group's recent messages, which members catch up on | here |
//! | unconfirmed private messages, and their copies with carriers and in the mailbox | in `recalling` |
//! | last words that wait for a member, and an answer to sync that has not left | here |
//! | the event of a withdrawn letter that waits for the disk | here |
//! | the title of a group that the user has left | here |
//! | lines that wait for their group | in `erasing`, since they have no ids |
//! | letters for a group's absent members, notifications and scenes | they read the store when they are due |
//! | screens: drafts, typed lines, search results, notices, a browser's files and notifications | by [`SessionEvent::dropped`](decury_model::SessionEvent::dropped), or else at the next start |
//!
//! Out of reach are other people's nodes and mailboxes, what is on the wire, downloads, exports, backups, a terminal's
//! scrollback and the desktop's notifications.

use bytes::Bytes;
use decury::base::id::MessageId;
use decury_model::Chat;
use decury_model::messages::erasure::Erasure;

use crate::session::Session;
use crate::session::context::Recall;

/// Texts of a conversation that must be gone.
#[derive(Clone, Copy, Debug)]
pub(super) enum Dropped<'a> {
    /// Its author has withdrawn or replaced this one. The given content takes its place for everyone.
    Replaced(MessageId, &'a Bytes),
    /// The user has deleted these. Others must still get them, though not from here.
    Erased(&'a Erasure),
}

impl Session {
    /// Removes texts from all holders in this session.
    pub(super) fn drop_texts(&mut self, chat: Chat, dropped: Dropped<'_>) {
        let core = &mut self.core;
        match (chat, dropped) {
            (Chat::Group(group), Dropped::Replaced(id, content)) => {
                core.endpoint.replace_stored(group, id, content)
            }
            (Chat::Group(group), Dropped::Erased(erasure)) => {
                core.endpoint
                    .remove_stored(group, &|message| erasure.takes(chat, message.id, &message.payload));
                self.carrier.drop_last_words(core, erasure);
                core.forget_title(group);
            }
            (Chat::User(user), Dropped::Replaced(id, content)) => {
                core.replace_unshown(chat, id, content);
                self.recall(user, self.core.people.key(user), &Recall::Replaced(id, content.clone()));
            }
            (Chat::User(user), Dropped::Erased(erasure)) => {
                self.recall(user, self.core.people.key(user), &Recall::Erased(Box::new(erasure.clone())));
            }
        }
        // A withdrawal follows its text by itself.
        if let Dropped::Erased(_) = dropped {
            self.sync.source.drop_answers(&self.core, chat);
        }
    }
}
