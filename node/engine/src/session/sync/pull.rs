//! One pull: narrows down where another store has more than this one, and fetches that, the latest messages first.
//!
//! A pull stalls if its source is silent for half the suspicion time. It has these steps:
//!
//! 1. `Roster` fetches the source's users and cutoffs. Between one user's computers, `Read` fetches the read position.
//! 2. `Withdrawals` finds out which messages are withdrawn where the next steps do not reach: below the user's floor, and
//!    below the store's horizon. A newcomer has few messages there, and names them. An older member has many, and asks for
//!    the source's list with `Withdrawn`. That is short if the source is the newcomer.
//! 3. `Parts` fetches hashes over ranges of 4,096 messages, the latest first. A range that differs is split into 16.
//! 4. `List` fetches the ids and times in a range that is small enough.
//! 5. `Messages` fetches the missing messages, along with the others under the same signature.
//! 6. `Pinned` lists the last pin and its message, which no floor and no horizon keeps back. Then step 5 follows again.
//!
//! The source still has the messages that the user has deleted, so their ranges differ for ever. Those times get a `Parts` of
//! their own, which keeps the ranges the same at each meeting. The store remembers the hash of one that has had nothing wanted.
//!
//! Queries are sized so that an answer takes under a second, because private messages wait behind it.

use std::collections::BTreeSet;
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::time::Instant;
use decury::endpoint::{Correspondent, SendError};
use decury::identity::UserKey;
use decury_model::payload::sync::{
    ANSWER_BYTES, ASKED_MAX, Answer, Exchange, News, PAGE_BYTES, PART_SIZE_MAX, PartDigest, Query, Run,
    Scope, Span, SyncNote, Wish,
};
use decury_model::records::sync::{Comparison, Difference, DifferingPart, NAMED_MAX, Theirs};
use decury_model::{Chat, JournalRecord, StoreTask};
use thiserror::Error;

use super::import::Page;
use super::peers::{PeerId, scope_of};
use crate::session::context::{Core, Effect};

/// The time in which the next piece of an answer must come.
const PIECE_WITHIN: Duration = Duration::from_secs(30);
/// The shortest time without a piece after which other pulls need not wait for this one.
const STALLED_AFTER: Duration = Duration::from_millis(500);
/// The bytes of the first answer, and the fewest.
const FIRST_BYTES: u32 = 8 << 10;
const FEWEST_BYTES: u32 = 2 << 10;
/// The time that an answer should take at most. Private messages wait behind it.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// The usual bytes of a listed message, and of a whole one.
const LISTED_BYTES: u32 = 33;
const MESSAGE_BYTES: u32 = 128;
/// The number of parts into which a differing one is cut, unless it has so few messages that they are listed.
const CUT_INTO: u32 = 16;
const LISTED_FROM: u32 = 64;
/// A pin, its message, and that one's edit.
const PINNED_MAX: u32 = 3;

/// What a pull has done in one turn.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Turn {
    Waited,
    Worked,
    /// This node has all that the source could give.
    Finished,
    /// It has stopped for a new view, or for other pulls.
    Interrupted,
    Failed(PullError),
}

/// The reason why a pull has failed. Another one follows after a pause.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum PullError {
    #[error("the query cannot be sent: {0}")]
    Unsent(SendError),
    #[error("the query is not confirmed")]
    Unconfirmed,
    #[error("no answer has come")]
    Unanswered,
    #[error("the other node cannot answer now")]
    Later,
    #[error("the answer is malformed or too long")]
    Malformed,
    #[error("the answer does not fit the query")]
    Misfit,
    #[error("this node's store cannot be read")]
    Unreadable,
    #[error("the next view may bring the same messages")]
    Deferred,
}

impl Turn {
    pub(super) fn is_last(self) -> bool {
        !matches!(self, Turn::Waited | Turn::Worked)
    }
}

/// Something that is still to find out.
#[derive(Clone, Copy, Debug)]
enum Step {
    Read,
    Roster,
    Parts(Span, u32),
    List(Span),
    /// All steps for the part with this hash are over.
    Pass(PartDigest),
    Pinned,
    Proofs,
    Withdrawals,
    Withdrawn(Span),
}

#[derive(Clone, Debug)]
enum Stage {
    Ready,
    Asked(Asked),
    /// The store compares the answer to this query. `rest` is the span's earlier end, which the answer has not covered.
    Comparing {
        number: u32,
        step: Step,
        rest: Option<Span>,
    },
    Failed(PullError),
}

#[derive(Clone, Debug)]
struct Asked {
    number: u32,
    query: Query,
    at: Instant,
    /// The pieces so far, and when the last one has come.
    bytes: Vec<u8>,
    heard_at: Instant,
    is_stalled: bool,
}

/// The exchange with one node about one conversation.
#[derive(Clone, Debug)]
pub(super) struct Pull {
    chat: Chat,
    scope: Scope,
    source: Correspondent,
    key: UserKey,
    /// The floor that the user has at the source, once its roster has come.
    floor: u64,
    pub(super) news: News,
    /// The sort time above all messages that the user has deleted.
    erased_to: u64,
    /// Whether the steps since the last [`Step::Pass`] may have left a wanted message at the source.
    has_left_some: bool,
    stage: Stage,
    /// The next one last.
    steps: Vec<Step>,
    /// The messages to ask for, the latest first, and what is wanted of them.
    wanted: Vec<MessageId>,
    wish: Wish,
    /// What waits to be stored, and the number of records up to the page before.
    page: Option<Page>,
    pub(super) recorded: u64,
    /// The size that answers should have.
    bytes: u32,
    /// The number of messages that the source seems to have in addition.
    pub(super) expected: u32,
    /// The lowest sort time at which this store has changed.
    pub(super) changed_from: Option<u64>,
    /// The users whose floors the source has lowered.
    pub(super) lowered: Vec<(UserKey, u64)>,
    /// Whether it leaves messages that the group does not know to the next view change, and whether it has met any.
    ///
    /// Catching up brings them in their order, so that all front ends show them.
    defers_unknown: bool,
    has_deferred: bool,
}

impl Pull {
    pub(super) fn new(
        core: &Core,
        chat: Chat,
        scope: Scope,
        source: Correspondent,
        key: UserKey,
        news: News,
        defers_unknown: bool,
    ) -> Pull {
        let borrowed_until = if scope == Scope::Private { core.people.borrowed_until(key) } else { 0 };
        let span = Span { from: news.from.max(borrowed_until), to: u64::MAX };
        let is_whole_group = chat.group().is_some() && news.from == 0;
        let erased_to = core.intake.erasures.get(&chat).map_or(0, |it| it.dates.sort_time.saturating_add(1));
        let border = if news.is_live { span.from } else { span.from.max(erased_to) };
        let (erased, span) = (Span { to: border, ..span }, Span { from: border, ..span });
        let steps = [
            is_whole_group.then_some(Step::Proofs),
            is_whole_group.then_some(Step::Pinned),
            (!erased.is_empty()).then_some(Step::Parts(erased, PART_SIZE_MAX)),
            (!span.is_empty()).then_some(if news.is_live {
                Step::List(span)
            } else {
                Step::Parts(span, PART_SIZE_MAX)
            }),
            (news.from == 0).then_some(Step::Withdrawals),
            is_whole_group.then_some(Step::Roster),
            scope.is_own().then_some(Step::Read),
        ];
        // The answer says which of them are confirmed by now. The news of each new message is too frequent for that.
        let wanted = match (chat, scope) {
            (Chat::User(user), Scope::OwnPrivate(..)) if !news.is_live || news == News::ABOUT_STATES => {
                core.elsewhere.to(user).map(|message| message.id).collect()
            }
            _ => Vec::new(),
        };
        Pull {
            chat,
            scope,
            source,
            key,
            floor: 0,
            news,
            erased_to,
            has_left_some: false,
            stage: Stage::Ready,
            steps: steps.into_iter().flatten().collect(),
            wanted,
            wish: Wish::Copies,
            page: None,
            recorded: 0,
            bytes: FIRST_BYTES,
            expected: 0,
            changed_from: None,
            lowered: Vec::new(),
            defers_unknown,
            has_deferred: false,
        }
    }

    pub(super) fn peer(&self) -> PeerId {
        (self.chat, self.source.incarnation)
    }

    /// Whether the source has been silent for so long that it may be gone.
    pub(super) fn is_stalled(&self) -> bool {
        matches!(self.stage, Stage::Asked(Asked { is_stalled: true, .. }))
    }

    pub(super) fn deadline(&self, core: &Core) -> Option<Instant> {
        let Stage::Asked(asked) = &self.stage else { return None };
        let patience = STALLED_AFTER.max(core.config.suspect_after / 2).min(PIECE_WITHIN);
        Some(asked.heard_at + if asked.is_stalled { PIECE_WITHIN } else { patience })
    }

    pub(super) fn handle_timeout(&mut self, core: &Core) {
        let is_due = self.deadline(core).is_some_and(|at| at <= core.now);
        match &mut self.stage {
            Stage::Asked(asked) if core.now.since(asked.heard_at) >= PIECE_WITHIN => {
                self.fail(PullError::Unanswered)
            }
            Stage::Asked(asked) if is_due => asked.is_stalled = true,
            _ => {}
        }
    }

    pub(super) fn fail(&mut self, why: PullError) {
        self.stage = Stage::Failed(why);
    }

    /// Stores a page or asks the next question, whose number follows `number`.
    ///
    /// The store writes one page while the source reads the next.
    pub(super) fn advance(&mut self, core: &mut Core, number: &mut u32, must_yield: bool) -> Turn {
        let is_stored = core.journal.is_stored(self.recorded);
        let is_current = scope_of(core, self.chat, self.key) == Some(self.scope);
        match self.stage {
            Stage::Failed(why) if is_stored => return Turn::Failed(why),
            _ if is_stored && !is_current => return Turn::Interrupted,
            Stage::Ready if is_current => {}
            _ => return Turn::Waited,
        }
        if self.page.is_some() {
            let is_quiet = self.chat.group().is_none_or(|group| core.endpoint.is_caught_up(group));
            let Some(mut page) = self.page.take_if(|_| is_stored && is_quiet) else { return Turn::Waited };
            self.has_deferred |= page.drop_early(core, self.source.name, self.scope, self.defers_unknown);
            let lowest = page.store(core, self.scope, self.news.is_live);
            self.changed_from = self.changed_from.into_iter().chain(lowest).min();
            self.recorded = core.journal.records();
            return Turn::Worked;
        }
        if self.has_deferred {
            return if is_stored { Turn::Failed(PullError::Deferred) } else { Turn::Waited };
        }
        if self.wanted.is_empty() && (self.steps.is_empty() || must_yield) {
            return match (is_stored, self.steps.is_empty()) {
                (false, _) => Turn::Waited,
                (true, true) => Turn::Finished,
                (true, false) => Turn::Interrupted,
            };
        }
        *number = number.wrapping_add(1);
        self.ask(core, *number);
        Turn::Worked
    }

    fn ask(&mut self, core: &mut Core, number: u32) {
        let query = match self.steps.pop_if(|_| self.wanted.is_empty()) {
            Some(Step::Read) => Query::Read,
            Some(Step::Roster) => Query::Roster,
            Some(Step::Parts(span, size)) => Query::Parts { span, size },
            Some(Step::List(span)) => Query::List { span, limit: self.bytes / LISTED_BYTES },
            Some(Step::Pinned) => Query::List { span: Span::PINNED, limit: PINNED_MAX },
            Some(Step::Withdrawn(span)) => Query::Withdrawn { span, limit: self.bytes / LISTED_BYTES },
            Some(step @ Step::Withdrawals) => {
                return self.compare(core, number, step, None, Theirs::Withdrawals { floor: self.floor });
            }
            Some(Step::Pass(hash)) => {
                if !std::mem::take(&mut self.has_left_some) {
                    core.append(JournalRecord::Passed(self.chat, hash));
                }
                return;
            }
            Some(Step::Proofs) => return self.compare(core, number, Step::Proofs, None, Theirs::Proofs),
            None => {
                let count = ASKED_MAX.min((self.bytes / MESSAGE_BYTES) as usize);
                let ids: BTreeSet<MessageId> = self.wanted.iter().take(count).copied().collect();
                Query::Messages { ids: ids.into_iter().collect(), bytes: self.bytes, wish: self.wish }
            }
        };
        let note = SyncNote::Ask(number, self.scope, query.clone());
        self.stage = match core.send_private(&self.source, note.encode()) {
            Ok(_) => Stage::Asked(Asked {
                number,
                query,
                at: core.now,
                bytes: Vec::new(),
                heard_at: core.now,
                is_stalled: false,
            }),
            Err(error) => Stage::Failed(PullError::Unsent(error)),
        };
    }

    fn compare(&mut self, core: &mut Core, number: u32, step: Step, rest: Option<Span>, theirs: Theirs) {
        let wanted_from = match self.chat {
            Chat::Group(group) if self.key != core.me => core.absence_end(group).unwrap_or(0),
            Chat::Group(_) | Chat::User(_) => 0,
        };
        let comparison = Comparison { number, chat: self.chat, source: self.key, wanted_from, theirs };
        core.journal.request(StoreTask::Compare(Box::new(comparison)));
        self.stage = Stage::Comparing { number, step, rest };
    }

    pub(super) fn handle_piece(&mut self, core: &mut Core, number: u32, piece: &[u8], is_last: bool) {
        let Stage::Asked(asked) = &mut self.stage else { return };
        if asked.number != number {
            return;
        }
        if piece.is_empty() || asked.bytes.len() + piece.len() > ANSWER_BYTES {
            return self.fail(PullError::Malformed);
        }
        asked.bytes.extend_from_slice(piece);
        asked.heard_at = core.now;
        asked.is_stalled = false;
        if !is_last {
            return;
        }
        let Stage::Asked(asked) = std::mem::replace(&mut self.stage, Stage::Ready) else { return };
        let taken = core.now.since(asked.at);
        if taken > ANSWER_WITHIN {
            self.bytes = FEWEST_BYTES.max(self.bytes / 2);
        } else if taken < ANSWER_WITHIN / 2 && asked.bytes.len() as u32 > self.bytes / 4 {
            self.bytes = PAGE_BYTES.min(2 * self.bytes);
        }
        let answer = Answer::decode(&asked.bytes).ok_or(PullError::Malformed);
        if let Err(why) = answer.and_then(|answer| self.handle_answer(core, number, asked.query, answer)) {
            self.fail(why);
        }
    }

    /// An answer must fit its query, and bring the pull nearer to its end.
    fn handle_answer(
        &mut self,
        core: &mut Core,
        number: u32,
        query: Query,
        answer: Answer,
    ) -> Result<(), PullError> {
        match (query, answer) {
            (_, Answer::Later) => return Err(PullError::Later),
            (_, Answer::Nothing) => {
                self.wanted.clear();
                self.has_left_some = true;
            }
            (Query::Read, Answer::Read(0, ranges)) if ranges.is_empty() => {}
            (Query::Read, Answer::Read(sort_time, ranges)) => {
                core.append(JournalRecord::ReadElsewhere {
                    chat: self.chat,
                    sort_time,
                    ranges: ranges.to_vec(),
                });
            }
            (Query::Roster, Answer::Roster { entries, is_guest }) => {
                let group = self.chat.group().ok_or(PullError::Misfit)?;
                core.expect_back(group, self.key, !is_guest);
                let own = entries.iter().find(|(key, _)| *key == core.me);
                if let Some(floor) = own.and_then(|(_, entry)| entry.floor) {
                    self.floor = floor;
                    core.agree_on_floor(group, self.key, floor);
                }
                let before = core.census(group);
                self.lowered = core.merge_roster(group, self.key, &entries);
                core.push(Effect::RosterMerged(group, before));
            }
            (Query::Parts { span, size }, Answer::Parts { parts, has_more }) => {
                let rest = rest(span, parts.iter().map(|part| part.from), has_more)?;
                let theirs = Theirs::Parts { to: span.to, parts: parts.to_vec() };
                if !parts.is_sorted_by(|later, earlier| later.from > earlier.from) {
                    return Err(PullError::Misfit);
                }
                self.compare(core, number, Step::Parts(span, size), rest, theirs);
            }
            (Query::List { span: Span::PINNED, .. }, Answer::List { listed, .. }) => {
                if listed.len() > PINNED_MAX as usize {
                    return Err(PullError::Misfit);
                }
                self.compare(core, number, Step::Pinned, None, Theirs::Pinned(listed.to_vec()));
            }
            (Query::List { span, .. }, Answer::List { listed, has_more }) => {
                let rest = rest(span, listed.iter().map(|listed| listed.sort_time), has_more)?;
                let entry = self.chat.group().and_then(|group| core.rosters.get(group, self.key));
                let floor = entry.and_then(|entry| entry.floor).unwrap_or(0);
                self.compare(
                    core,
                    number,
                    Step::List(span),
                    rest,
                    Theirs::List { listed: listed.to_vec(), floor, is_own: self.key == core.me },
                );
            }
            (Query::Withdrawn { span, .. }, Answer::List { listed, has_more }) => {
                let rest = rest(span, listed.iter().map(|listed| listed.sort_time), has_more)?;
                let theirs = Theirs::Withdrawn(listed.iter().map(|listed| listed.id).collect());
                self.compare(core, number, Step::Withdrawn(span), rest, theirs);
            }
            (Query::Messages { ids, .. }, Answer::Messages { done, runs }) => {
                self.handle_runs(core, &ids, done, runs.into_iter().map(|run| (run, None)))?;
            }
            (Query::Messages { ids, .. }, Answer::KeyedMessages { done, runs })
                if matches!(self.scope, Scope::OwnPrivate(..)) =>
            {
                self.handle_runs(
                    core,
                    &ids,
                    done,
                    runs.into_iter().map(|(run, exchange)| (run, Some(exchange))),
                )?;
            }
            _ => return Err(PullError::Misfit),
        }
        Ok(())
    }

    /// Takes the messages with which the source has answered so many of these ids.
    fn handle_runs(
        &mut self,
        core: &Core,
        ids: &[MessageId],
        done: u32,
        runs: impl Iterator<Item = (Run, Option<Exchange>)>,
    ) -> Result<(), PullError> {
        let done = ids.get(..done as usize).filter(|done| !done.is_empty()).ok_or(PullError::Misfit)?;
        let mut wanted: BTreeSet<MessageId> = self.wanted.iter().copied().collect();
        let source = (self.source.name, self.key);
        self.page = Some(Page::of_runs(core, (self.chat, self.scope), source, runs, &mut wanted, self.wish));
        self.wanted.retain(|id| wanted.contains(id) && done.binary_search(id).is_err());
        Ok(())
    }

    /// Whether the pull waits for the comparison with this number.
    pub(super) fn compares(&self, number: u32) -> bool {
        matches!(self.stage, Stage::Comparing { number: awaited, .. } if awaited == number)
    }

    pub(super) fn handle_difference(&mut self, difference: Option<Difference>) {
        let Stage::Comparing { step, rest, .. } = self.stage else { return };
        let Some(Difference { horizon, parts, wanted, moved }) = difference else {
            return self.fail(PullError::Unreadable);
        };
        self.stage = Stage::Ready;
        self.has_left_some |= !wanted.is_empty();
        self.wanted = wanted;
        self.wish = match step {
            Step::Proofs => Wish::Proofs,
            Step::Withdrawals | Step::Withdrawn(_) => Wish::Withdrawals,
            _ => Wish::Copies,
        };
        self.page = (!moved.is_empty()).then(|| Page::of_moved(self.chat, moved));
        let wanted_rest =
            rest.map(|rest| Span { from: rest.from.max(horizon), ..rest }).filter(|rest| !rest.is_empty());
        match step {
            Step::Withdrawals if self.wanted.len() > NAMED_MAX => {
                self.wanted.clear();
                self.steps.push(Step::Withdrawn(Span { from: 0, to: self.floor.max(horizon) }));
            }
            Step::Withdrawn(_) => self.steps.extend(rest.map(Step::Withdrawn)),
            Step::List(_) => self.steps.extend(wanted_rest.map(Step::List)),
            Step::Parts(_, size) => {
                self.steps.extend(wanted_rest.map(|rest| Step::Parts(rest, size)));
                self.narrow_down(parts, size);
            }
            Step::Read | Step::Roster | Step::Pass(_) | Step::Pinned | Step::Proofs | Step::Withdrawals => {}
        }
    }

    /// Adds a step for each differing part, which had this size at most.
    fn narrow_down(&mut self, parts: Vec<DifferingPart>, size: u32) {
        for DifferingPart { span, hash, theirs, own } in parts.into_iter().rev() {
            match (size == PART_SIZE_MAX, span.to <= self.erased_to) {
                (true, false) => self.expected = self.expected.saturating_add(theirs.saturating_sub(own)),
                // A small part is cheap to list again.
                (true, true) if theirs > LISTED_FROM => {
                    self.has_left_some = false;
                    self.steps.push(Step::Pass(hash));
                }
                _ => {}
            }
            let count = theirs.min(size);
            let is_cut = count > LISTED_FROM && own > theirs / 2;
            self.steps.push(if is_cut {
                Step::Parts(span, count.div_ceil(CUT_INTO))
            } else {
                Step::List(span)
            });
        }
    }
}

/// Returns what an answer with these sort times leaves of a span.
fn rest(
    span: Span,
    times: impl Iterator<Item = u64> + Clone,
    has_more: bool,
) -> Result<Option<Span>, PullError> {
    if !times.clone().all(|time| span.contains(time)) {
        return Err(PullError::Misfit);
    }
    if !has_more {
        return Ok(None);
    }
    Ok(Some(Span { to: times.min().ok_or(PullError::Misfit)?, ..span }))
}
