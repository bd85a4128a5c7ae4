//! The one way to drop a text, for `!erase`, for `!unsend` and for an edit that replaces another one.
//!
//! These are all the places that can hold a text. A new one belongs into this list.
//!
//! | holder | how it follows |
//! |---|---|
//! | the store: messages, system lines, receipts, offers, the outbox, its log and its free space | by the record |
//! | offered files: the cache, a page's uploads, unfinished downloads | by the store's reply, in `files` |
//! | a group's recent messages, which members catch up on | here |
//! | the queue of private messages, and their copies with carriers and in the mailbox | here, as after a block or a removal |
//! | last words that wait for a member, and an answer to sync that has not left | here |
//! | events that wait for the disk | here |
//! | lines that wait for their group | in `erasing`, since they have no ids |
//! | letters for a group's absent members, notifications and scenes | they read the store when they are due |
//! | screens: drafts, typed lines, search results, notices, a browser's files and notifications | by [`SessionEvent::dropped`](decury_model::SessionEvent::dropped) |
//!
//! Out of reach are other people's nodes and mailboxes, what is on the wire, downloads, exports, backups, a terminal's
//! scrollback and the desktop's notifications.

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use decury::identity::UserKey;
use decury_model::messages::erasure::Erasure;
use decury_model::payload::extra::Extra;
use decury_model::payload::parcel::ParcelContent;
use decury_model::{Chat, KeyNotice};
use decury_tracker::client::TrackerQuestion;

use crate::session::Session;
use crate::session::context::{Asker, Core, People, Recall};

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
            }
            (Chat::User(user), Dropped::Replaced(id, content)) => {
                core.replace_unshown(chat, id, content);
                if self.private.replace(user, id, content) {
                    self.carrier.renew(core, user);
                }
            }
            (Chat::User(user), Dropped::Erased(erasure)) => self.recall_erased(user, erasure),
        }
        // A withdrawal follows its text by itself.
        if let Dropped::Erased(_) = dropped {
            self.sync.source.drop_answers(&self.core, chat);
        }
    }

    /// Takes back the deleted messages that a user has not confirmed.
    fn recall_erased(&mut self, user: UserName, erasure: &Erasure) {
        let core = &mut self.core;
        let senders = self.private.queues.senders(user);
        let were_waiting = !self.private.queues.is_in_flight(user);
        let erased = self.private.erase(core, user, erasure);
        if erased.is_empty() {
            return;
        }
        let Some(key) = core.people.key(user) else { return };
        // The receiver may never have heard of them, so nothing shows in their place.
        let ids = Vec::from_iter(erased.iter().map(|(id, _)| *id));
        self.replace_parcels((user, key), &ids, &Extra::Void);
        let lines = erased.iter().filter(|(_, is_line)| *is_line && were_waiting).count();
        // The mailbox also has what this node has stored for the receiver's groups, which must stay.
        let senders = if self.core.tracker.can_recall_by_sender() { senders } else { None };
        self.recall_from_mailbox(
            user,
            lines,
            senders.map(|senders| TrackerQuestion::RecallFrom { to: user, senders }),
        );
    }

    /// Takes back all that waits for a user who is blocked or removed.
    pub(super) fn recall(&mut self, user: UserName, key: UserKey, why: Recall) {
        let core = &mut self.core;
        // Another admin's decision ends neither this user's conversations nor other groups.
        if why == Recall::RemovedByOther && core.rosters.lists(key) {
            return;
        }
        self.carrier.recall(core, key);
        let deleted =
            if why == Recall::RemovedByOther { Vec::new() } else { self.private.recall(core, user) };
        self.replace_parcels((user, key), &deleted, &Extra::Withdrawn);
        if why != Recall::Blocked || !deleted.is_empty() {
            let question = self.core.tracker.can_recall().then_some(TrackerQuestion::Recall { to: user });
            self.recall_from_mailbox(user, deleted.len(), question);
        }
    }

    /// Puts another content in the place of these messages, at each carrier that this node meets.
    fn replace_parcels(&mut self, (user, key): (UserName, UserKey), ids: &[MessageId], content: &Extra) {
        for &id in ids {
            let content = ParcelContent::Message { after: None, id, text: content.encode() };
            self.carrier.dispatch(&mut self.core, user, key, &content);
        }
    }

    /// Asks the tracker to remove letters, if it knows such a question. Then tells the user about so many lines.
    fn recall_from_mailbox(&mut self, user: UserName, lines: usize, question: Option<TrackerQuestion>) {
        let core = &mut self.core;
        match question {
            Some(question) if People::owns_name(user) => {
                core.ask(Asker::Recall(user, lines), question);
                // The messages that still wait lose their letters too.
                self.private.queues.forget_copies(user);
            }
            _ => report_recall(core, user, lines, !core.config.trackers.is_empty()),
        }
    }
}

/// Tells the user what has become of the messages that waited, if there were any.
pub(super) fn report_recall(core: &mut Core, user: UserName, count: usize, in_mailbox: bool) {
    if count == 0 {
        return;
    }
    let mut carriers = Vec::new();
    for key in core.rosters.expected().into_iter().filter(|key| core.capable_nodes(*key).is_empty()) {
        carriers.extend(
            core.rosters.name_of(key).map(|name| core.people.name_of(name, key)).filter(|name| *name != user),
        );
    }
    core.notice(None, KeyNotice::Recalled { user, count, carriers, in_mailbox });
}
