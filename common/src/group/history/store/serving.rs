//! A source's answers to requests for history.

use super::{History, HistoryPosition, KEPT_FOR, StoredMessage};
use crate::base::id::{MemberId, MessageId};
use crate::base::limits::{HISTORY_MAX, PAST_BYTES, PAST_MESSAGES_MAX};
use crate::base::list::List;
use crate::base::time::Instant;
use crate::group::history::comparison::{listing, marked};
use crate::group::history::merge::merge_lists;
use crate::membership::{Known, latest};
use crate::wire::membership::{Comparison, HistoryChunk, HistoryRequest, HistoryScope, Page};

/// Longest run of messages under one signature that a newcomer gets whole in order to check its end.
const CHECKED_RUN_MAX: u16 = 2_048;

impl History {
    /// Returns the answer to a request.
    pub(in crate::group) fn answer(
        &mut self,
        now: Instant,
        request: &HistoryRequest,
        comparison: Option<&Comparison>,
    ) -> HistoryChunk {
        let &HistoryRequest { view, part, scope, known: ref digest } = request;
        let mut chunk = HistoryChunk { view, part, known: None, said: List::new(), more: false };
        let mark = self.marks.iter_mut().find(|mark| mark.view == view);
        let place = mark.and_then(|mark| {
            mark.until = now + KEPT_FOR;
            if scope == HistoryScope::Side { Some(mark.before.clone()) } else { mark.after.clone() }
        });
        let Some(place) = place else { return chunk };
        let digest: Known = digest.iter().copied().collect();
        let is_news = |sender: MemberId, count: u64| digest.get(&sender).unwrap_or(&0) < &count;
        let digest_max = self.settings.bounds.digest;
        let mut entries;
        match comparison {
            None => {
                let mut news = place.known.to_vec();
                news.retain(|&(sender, count)| is_news(sender, count));
                chunk.known = Some(latest(&news, digest_max).iter().copied().collect());
                entries = self.in_scope(&place, scope);
            }
            Some(comparison @ Comparison { page: Page::Senders { skip }, .. }) => {
                let mut rest = listing(&place.known, comparison).into_iter().skip(*skip as usize);
                chunk.known = Some(rest.by_ref().take(digest_max).collect());
                chunk.more = rest.next().is_some();
                return chunk;
            }
            Some(comparison @ Comparison { page: Page::Messages { lacking, after }, .. }) => {
                chunk.known = Some(List::new());
                entries = self.in_scope(&place, scope);
                // If the store has dropped that message since, all that are left follow it.
                if let Some(last) = entries.iter().position(|entry| Some(entry.id) == *after) {
                    entries.drain(..=last);
                }
                let senders = marked(&listing(&place.known, comparison), lacking);
                entries.retain(|entry| senders.contains(&entry.id.sender));
            }
        }
        self.fill(&mut chunk, entries.into_iter().filter(|entry| is_news(entry.id.sender, entry.id.count)));
        chunk
    }

    /// Returns those of the last messages that are not known with all before them. No digest names them.
    pub(in crate::group) fn latest_unknown(&self) -> Vec<MessageId> {
        let entries: Vec<StoredMessage> = self.entries.iter().cloned().flatten().collect();
        let payloads = entries.iter().map(|entry| &entry.payload);
        let start = self.settings.start_of_last(self.settings.latest, payloads);
        let ids = entries[start..].iter().map(|entry| entry.id);
        ids.filter(|id| !self.known().covers(id.sender, id.count)).collect()
    }

    /// Returns the stored messages before `place` that a request of this scope covers.
    fn in_scope(&self, place: &HistoryPosition, scope: HistoryScope) -> Vec<StoredMessage> {
        let end = usize::try_from(place.end.saturating_sub(self.gone)).unwrap_or(usize::MAX);
        let mut entries: Vec<StoredMessage> = self.entries.iter().cloned().flatten().take(end).collect();
        // A mailbox can fill a hole later. The asker would miss that, as each request names the highest numbers that it has.
        let mut last = Known::new();
        if entries.iter().any(|entry| last.insert(entry.id.sender, entry.id.count) > Some(entry.id.count)) {
            entries = merge_lists(vec![entries]);
        }
        if scope != HistoryScope::Latest {
            return entries;
        }
        let limit = self.settings.latest;
        let start = self.settings.start_of_last(limit, entries.iter().map(|entry| &entry.payload));
        let last = entries.split_off(start);
        if limit < HISTORY_MAX {
            return last;
        }
        // A signature may also cover earlier messages. The newcomer checks it, and then drops all beyond its hundred.
        let mut uncovered = Known::new();
        for entry in &last {
            if let Some(proof) = &entry.proof {
                let run = if proof.messages <= CHECKED_RUN_MAX { proof.messages } else { 0 };
                uncovered.entry(entry.id.sender).or_insert(entry.id.count.saturating_sub(run.into()));
            }
        }
        entries.retain(|entry| uncovered.get(&entry.id.sender).is_some_and(|&count| count < entry.id.count));
        entries.extend(last);
        entries
    }

    /// Adds the first of these messages to a chunk, as many as fit.
    fn fill(&self, chunk: &mut HistoryChunk, mut news: impl Iterator<Item = StoredMessage>) {
        let mut bytes = 0;
        // A message may have a label, and the group's earlier ids take one more place.
        while bytes < PAST_BYTES && chunk.said.len() + 3 <= PAST_MESSAGES_MAX {
            let Some(entry) = news.next() else { return };
            for entry in self.labels.attach(entry) {
                bytes += entry.weight();
                let _has_room = chunk.said.try_push(entry.to_wire());
            }
        }
        chunk.more = news.next().is_some();
    }
}
