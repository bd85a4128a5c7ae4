//! Answers requests for earlier messages from the store.

use std::path::PathBuf;

use decury::base::time::Instant;

use super::journal::PendingQuery;
use super::journal_record::{
    Chat, ExportRequest, FoundMessage, HistoryPart, HistoryResult, StoreReply, StoreTask, StoreTrouble,
};
use super::waiting_lines::WaitingLine;
use super::{ErrorCode, Notice, Session, SessionEvent};

impl Session {
    /// Returns the next task for the store.
    pub fn poll_task(&mut self) -> Option<StoreTask> {
        self.core.journal.poll_task()
    }

    /// Handles an answer of the store.
    pub fn handle_store_reply(&mut self, now: Instant, reply: StoreReply) {
        match reply {
            StoreReply::Stored(records) => {
                self.core.journal.note_stored(records);
                self.core.accept_stored(now);
                self.mailbox.handle_stored(&mut self.core, now);
                self.retry_waiting(now);
            }
            StoreReply::Waiting(records) => {
                self.core.journal.release(records);
                self.retry_waiting(now);
            }
            StoreReply::History(answer) => {
                self.handle_history(answer);
                self.retry_waiting(now);
            }
            StoreReply::Found(found) => {
                self.handle_found(found);
                self.retry_waiting(now);
            }
            StoreReply::Exported(exported) => {
                self.handle_exported(exported);
                self.retry_waiting(now);
            }
            StoreReply::Trouble(trouble) => self.core.notice(None, Notice::StoreTrouble { trouble }),
            StoreReply::Working { lost } => self.core.notice(None, Notice::StoreBack { lost }),
        }
        self.phase_due(now);
        self.drain_tracker(now);
    }

    /// Requests earlier messages, by default those of the current group.
    ///
    /// The answer includes everything that the user typed there before, so the request may have to wait for it.
    pub(super) fn query_history(
        &mut self,
        re: Option<u64>,
        mut chats: Vec<Chat>,
        last: usize,
        part: HistoryPart,
    ) {
        match (chats.is_empty(), self.groups.current()) {
            (true, None) => {
                let text = "no current group; use !h GROUP or !h USER";
                return self.core.error(re, ErrorCode::NoCurrentGroup, text.to_owned());
            }
            (true, Some(group)) => chats.push(Chat::Group(group)),
            (false, _) => {}
        }
        if !self.core.journal.has_room() || chats.iter().any(|chat| self.is_history_behind(*chat)) {
            return self.waiting.defer(&mut self.core, WaitingLine::History { re, chats, last, part });
        }
        self.core.journal.query_history(re, chats, last, part);
    }

    /// Searches all conversations for messages with these words.
    ///
    /// Like a request for the history, this waits for what the user typed before.
    pub(super) fn search(&mut self, re: Option<u64>, words: Vec<String>) {
        let is_behind = self.groups.joined().any(|group| self.is_history_behind(Chat::Group(group)));
        if is_behind || !self.core.journal.has_room() {
            return self.waiting.defer(&mut self.core, WaitingLine::Search { re, words });
        }
        self.core.journal.search(re, words);
    }

    /// Writes the messages of the current group to a file.
    pub(super) fn export(&mut self, re: Option<u64>, path: PathBuf) {
        let Some(group) = self.groups.current() else {
            let text = "no current group; switch to the one to export with !w GROUP";
            return self.core.error(re, ErrorCode::NoCurrentGroup, text.to_owned());
        };
        match self.core.journal.has_room() {
            true => self.core.journal.export(re, ExportRequest { group, path }),
            false => self.core.error(re, ErrorCode::Busy, "too many requests at once; try again".to_owned()),
        }
    }

    fn handle_exported(&mut self, exported: Result<usize, String>) {
        let Some(PendingQuery { re, .. }) = self.core.journal.take_query() else { return };
        match exported {
            Ok(count) => self.core.notice(re, Notice::Exported { count }),
            Err(why) => {
                self.core.error(re, ErrorCode::StoreUnavailable, format!("cannot write the file: {why}"))
            }
        }
    }

    fn handle_found(&mut self, found: Result<Vec<FoundMessage>, StoreTrouble>) {
        let Some(PendingQuery { re, .. }) = self.core.journal.take_query() else { return };
        match found {
            Ok(messages) => self.core.emit(SessionEvent::Found { re, messages }),
            Err(trouble) => self.unreadable(re, trouble),
        }
    }

    fn unreadable(&mut self, re: Option<u64>, trouble: StoreTrouble) {
        let text = format!("cannot read earlier messages: {trouble}");
        self.core.error(re, ErrorCode::StoreUnavailable, text);
    }

    fn handle_history(&mut self, answer: HistoryResult) {
        let Some(PendingQuery { re, chats }) = self.core.journal.take_query() else { return };
        let is_mine = |chat: &Chat| match chat {
            Chat::Group(group) => self.groups.is_member(*group),
            Chat::User(_) => false,
        };
        match answer {
            Ok(Some((chat, messages))) => self.core.emit(SessionEvent::History { re, chat, messages }),
            Ok(None) => match chats.iter().copied().find(is_mine) {
                Some(chat) => self.core.emit(SessionEvent::History { re, chat, messages: Vec::new() }),
                None => {
                    let text =
                        "no stored messages of that group or user; usage: !h [GROUP|USER] [N]".to_owned();
                    self.core.error(re, ErrorCode::NoSuchGroup, text);
                }
            },
            Err(trouble) => self.unreadable(re, trouble),
        }
    }

    /// Answers all pending history requests with an error, because the session ends.
    pub(super) fn abandon_queries(&mut self) {
        while let Some(query) = self.core.journal.take_query() {
            self.core.abandoned(query.re);
        }
    }
}
