//! Which node has which message, and what the authors' screens say about that.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use decury::base::id::{MessageId, UserName};
use decury_model::messages::erasure::Erasure;
use decury_model::messages::rows::{Key, Receipt};
use decury_model::payload;
use decury_model::payload::extra::Extra;
use decury_model::timeline::{Content, Delivery, Flag, Scene};
use decury_model::{Change, Chat, JournalRecord, Origin, StoreTask};

use super::Verdict;

/// A message at a user, and its conversation there.
type MessageCopy = (UserName, Chat, MessageId);

/// The records of all hosts in a run.
#[derive(Debug, Default)]
pub(crate) struct Ledger {
    /// The messages that sessions have given to their stores.
    received: BTreeSet<MessageCopy>,
    durable: BTreeSet<MessageCopy>,
    /// The content of each private message as it was written, and the texts that programs of the library have read.
    written: BTreeMap<MessageId, Bytes>,
    read_by_programs: BTreeSet<(UserName, Chat, Bytes)>,
    /// The edit that has given a message this text.
    edits: BTreeMap<(MessageId, Bytes), MessageId>,
    /// What each user has deleted. Her node confirms an edit of such a message, and drops it.
    erasures: Vec<(UserName, Chat, Erasure)>,
    /// The users who have ever blocked a correspondent. They confirm private messages that they drop, to hide that.
    blocks: BTreeSet<(UserName, Chat)>,
    /// The receipts that each author has seen last.
    marks: BTreeMap<MessageCopy, BTreeMap<UserName, Receipt>>,
    /// How often the checks have met each situation.
    pub(crate) reached: BTreeMap<&'static str, u64>,
}

fn copies_in(user: UserName, task: &StoreTask) -> Vec<MessageCopy> {
    let StoreTask::Append(JournalRecord::Accepted(accepted)) = task else { return Vec::new() };
    accepted.messages.iter().map(|(message, _)| (user, without_suffix(accepted.chat), message.id)).collect()
}

/// Returns the copy that a receiver would have of an author's.
fn copy_at(receiver: UserName, (author, chat, id): MessageCopy) -> MessageCopy {
    (
        receiver.unmarked(),
        if chat == Chat::User(receiver) { Chat::User(author) } else { without_suffix(chat) },
        id,
    )
}

/// Returns the name that all have for a conversation. One of them may call it `party-2`, or `bob~7f3a91c2`.
fn without_suffix(chat: Chat) -> Chat {
    match chat {
        Chat::User(user) => Chat::User(user.unmarked()),
        Chat::Group(group) => {
            group.as_str().strip_suffix("-2").and_then(|name| name.parse().ok()).map_or(chat, Chat::Group)
        }
    }
}

impl Ledger {
    pub(super) fn note_task(&mut self, user: UserName, task: &StoreTask) {
        if let StoreTask::Append(JournalRecord::Person(person)) = task
            && person.is_blocked
        {
            self.blocks.insert((user, Chat::User(person.name.first_handle())));
        }
        if let StoreTask::Append(JournalRecord::Accepted(accepted)) = task {
            for (message, _) in &accepted.messages {
                if accepted.origin == Origin::Written {
                    self.written.insert(message.id, message.payload.clone());
                }
                if let Some(Extra::Amendment(amendment)) = payload::hidden(accepted.chat, &message.payload)
                    && let Change::Edit(text) = amendment.change
                {
                    self.edits.insert((amendment.target, text), message.id);
                }
            }
        }
        if let StoreTask::Append(JournalRecord::Erased(chat, erasure, _)) = task {
            self.erasures.push((user, *chat, Erasure::clone(erasure)));
        }
        self.received.extend(copies_in(user, task));
    }

    pub(super) fn note_commit(&mut self, user: UserName, tasks: &[StoreTask]) {
        self.durable.extend(tasks.iter().flat_map(|task| copies_in(user, task)));
    }

    /// Notes a message that a program of the library has read.
    pub(crate) fn note_read_by_program(&mut self, user: UserName, chat: Chat, id: MessageId, payload: Bytes) {
        match chat {
            Chat::Group(_) => self.received.insert((user, chat, id)),
            Chat::User(_) => self.read_by_programs.insert((user, chat, payload)),
        };
    }

    /// Whether a program has read a private text. It travels without its id, but no two texts are equal.
    fn has_as_plain_text(&self, (receiver, chat, id): MessageCopy) -> bool {
        let is_read = |text: &Bytes| self.read_by_programs.contains(&(receiver, chat, text.clone()));
        self.written.get(&id).is_some_and(is_read)
    }

    pub(super) fn note_compared(&mut self, scene: &Scene) {
        let has_mail = |content: &Content| matches!(content, Content::Message(message) if message.receipts.values().any(|it| *it == Receipt::Stored));
        for (situation, is_so) in [
            ("screens compared", true),
            ("screens compared while scrolled back", scene.window.is_some_and(|window| !window.has_end)),
            (
                "screens compared in private",
                scene.window.is_some_and(|it| matches!(it.position.chat, Chat::User(_))),
            ),
            (
                "screens compared with unread messages",
                scene.conversations.iter().any(|it| it.unread.count > 0),
            ),
            ("screens compared with a block", scene.people.iter().any(|person| person.is_blocked)),
            (
                "screens compared with messages in mailboxes",
                scene.items.iter().any(|item| has_mail(&item.content)),
            ),
        ] {
            if is_so {
                *self.reached.entry(situation).or_default() += 1;
            }
        }
    }

    /// Checks that each receiver has what a scene shows as delivered.
    ///
    /// A private message must be on the disk. In a group, a node acknowledges before that, and catches up after a crash.
    pub(super) fn check(&mut self, user: UserName, scene: &Scene) -> Verdict {
        let Some(chat) = scene.window.map(|window| window.position.chat) else { return Ok(()) };
        let copies = if matches!(chat, Chat::User(_)) { &self.durable } else { &self.received };
        for item in &scene.items {
            let (Key::Message(id), Content::Message(message)) = (item.key, &item.content) else { continue };
            // The ticks are about the text that stands beside them.
            let is_edit = message.author == user && message.flags.contains(&Flag::Edited);
            let edit =
                if is_edit { self.edits.get(&(id, message.text.clone().into())).copied() } else { None };
            if edit.is_some() {
                *self.reached.entry("ticks of edits").or_default() += 1;
            }
            let (target, id) = (id, edit.unwrap_or(id));
            let is_for_all = message.delivery == Some(Delivery::Delivered);
            if is_for_all && message.receipts.is_empty() {
                return Err(("marks are true", format!("{id} is delivered, but to no one")));
            }
            for (&receiver, &receipt) in &message.receipts {
                let copy @ (_, there, _) = copy_at(receiver, (user, chat, id));
                let is_claimed = is_for_all || receipt == Receipt::Delivered;
                if !is_claimed || copies.contains(&copy) || self.has_as_plain_text(copy) {
                    continue;
                }
                let has_deleted = |(user, chat, erasure): &(UserName, Chat, Erasure)| {
                    *user == receiver.unmarked() && erasure.takes(*chat, target, &Bytes::new())
                };
                if edit.is_some() && self.erasures.iter().any(has_deleted) {
                    continue;
                }
                // Promised: "his node has confirmed the message, even if he has blocked you"
                if !self.blocks.contains(&(receiver, there)) {
                    return Err((
                        "marks are true",
                        format!("{receiver} lacks {id} of {chat:?}: {message:?}"),
                    ));
                }
                *self.reached.entry("excused: a blocked author gets receipts").or_default() += 1;
            }
            if message.author == user {
                self.marks.insert((user, chat, id), message.receipts.clone());
            }
        }
        Ok(())
    }

    /// Forgets the marks, so that only those count which screens show from now on.
    pub(crate) fn forget_marks(&mut self) {
        self.marks.clear();
    }

    /// Checks that these users show each of their messages as delivered to all among them who have it.
    pub(crate) fn all_marked(&mut self, users: &[UserName]) -> Verdict {
        let mut count = 0;
        for (&own @ (author, chat, id), receipts) in
            self.marks.iter().filter(|(own, _)| users.contains(&own.0))
        {
            for &receiver in
                users.iter().filter(|&&it| it != author && self.durable.contains(&copy_at(it, own)))
            {
                if receipts.get(&receiver) != Some(&Receipt::Delivered) {
                    return Err((
                        "marks arrive",
                        format!("{receiver} has {id} of {chat:?}, but {author} shows {receipts:?}"),
                    ));
                }
                count += 1;
            }
        }
        if count == 0 && users.len() > 1 {
            return Err(("marks arrive", "no screen shows a delivered message".to_owned()));
        }
        *self.reached.entry("marks that have arrived").or_default() += count;
        Ok(())
    }
}
