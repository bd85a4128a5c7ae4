//! Answers requests for earlier messages from the store.

use std::collections::VecDeque;

use decury_model::Sentence;
use decury_model::records::journal_record::{
    Exported, HistoryExcess, HistoryPart, HistoryResult, Matches, StoreTrouble,
};
use decury_model::{Chat, ErrorCode, JournalRecord, Notice, SessionEvent, StoreTask, english, sentence};

use crate::session::context::{Core, Part};

/// The number of history requests under way. At this limit, the session accepts no input.
const QUERIES_MAX: usize = 2;
/// The same for searches. Each screen has one under way while its user types, and four of those must not stop other input.
const SEARCHES_MAX: usize = 5;

/// An unanswered history request or search.
#[derive(Clone, Debug)]
struct PendingQuery {
    /// The input line behind it.
    re: Option<u64>,
    /// The conversations that may have the history. A search is in all of them.
    chats: Vec<Chat>,
    part: HistoryPart,
    is_search: bool,
}

/// The unanswered requests, oldest first. The store answers them in this order.
#[derive(Clone, Debug)]
pub(crate) struct HistoryQueries {
    queries: VecDeque<PendingQuery>,
    /// Whether the last request is an export. No line follows it before it is done, so that `!q` cannot cut it short.
    is_exporting: bool,
    excess: Option<HistoryExcess>,
}

impl HistoryQueries {
    pub(crate) fn new(excess: Option<HistoryExcess>) -> HistoryQueries {
        HistoryQueries { queries: VecDeque::new(), is_exporting: false, excess }
    }

    /// Whether there is room for another history request.
    pub(crate) fn has_room(&self) -> bool {
        let searches = self.queries.iter().filter(|query| query.is_search).count();
        let others = self.queries.len() - searches;
        searches < SEARCHES_MAX && others < QUERIES_MAX && !self.is_exporting
    }

    /// Passes a query, a search or an export to the store. Call this only if there is room.
    pub(crate) fn ask(&mut self, core: &mut Core, re: Option<u64>, task: StoreTask) {
        self.is_exporting |= matches!(task, StoreTask::Export(_));
        let (chats, part) = match &task {
            StoreTask::Query(query) => (query.chats.clone(), query.part),
            _ => (Vec::new(), HistoryPart::Latest),
        };
        let is_search = matches!(task, StoreTask::Search(_));
        self.queries.push_back(PendingQuery { re, chats, part, is_search });
        core.journal.request(task);
    }

    /// Reports the result of an export.
    pub(crate) fn handle_exported(&mut self, core: &mut Core, exported: Result<Exported, String>) {
        self.is_exporting = false;
        let Some(PendingQuery { re, .. }) = self.queries.pop_front() else { return };
        match exported {
            Ok(Exported { count, missing }) => core.notice(re, Notice::Exported { count, missing }),
            Err(why) => core.error(
                re,
                ErrorCode::StoreUnavailable,
                sentence!("nothing was exported: {why}", why = Sentence::words(why)),
            ),
        }
    }

    pub(crate) fn handle_found(&mut self, core: &mut Core, found: Result<Matches, StoreTrouble>) {
        let Some(PendingQuery { re, .. }) = self.queries.pop_front() else { return };
        match found {
            Ok(Matches { messages, has_more }) => core.emit(SessionEvent::Found { re, messages, has_more }),
            Err(trouble) => unreadable(core, re, trouble),
        }
    }

    pub(crate) fn handle_history(&mut self, core: &mut Core, answer: HistoryResult) {
        let Some(PendingQuery { re, chats, part, .. }) = self.queries.pop_front() else { return };
        let is_mine = |chat: &Chat| chat.group().is_some_and(|group| core.groups.is_member(group));
        match answer {
            Ok(Some((chat, messages))) => core.emit(SessionEvent::History { re, chat, part, messages }),
            Ok(None) => match chats.iter().copied().find(is_mine) {
                Some(chat) => core.emit(SessionEvent::History { re, chat, part, messages: Vec::new() }),
                None => {
                    let text = Sentence::advising(
                        sentence!("no stored messages of that group or user"),
                        english!("usage: !h [GROUP|USER] [N]"),
                    );
                    core.error(re, ErrorCode::NoSuchGroup, text);
                }
            },
            Err(trouble) => unreadable(core, re, trouble),
        }
    }
}

impl Part for HistoryQueries {
    /// Warns if more is stored than the limit allows.
    fn announce(&mut self, core: &mut Core) {
        if let Some(excess) = self.excess {
            core.notice(None, Notice::HistoryExcess(excess));
            core.append(JournalRecord::LimitAnnounced { limit: excess.limit });
        }
    }

    /// Whether no request is unanswered.
    fn is_idle(&self, _: &Core) -> bool {
        self.queries.is_empty()
    }

    /// Answers all pending history requests with an error, because the session ends.
    fn give_up(&mut self, core: &mut Core) {
        while let Some(query) = self.queries.pop_front() {
            core.abandoned(query.re);
        }
    }
}

pub(super) fn unreadable(core: &mut Core, re: Option<u64>, trouble: StoreTrouble) {
    let text = sentence!("cannot read earlier messages: {trouble}");
    core.error(re, ErrorCode::StoreUnavailable, text);
}
