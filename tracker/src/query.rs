//! Sends a tracker one request, sans-IO and without signing in.
//!
//! It tries the given trackers one after the other until one answers. Each has its share of the time. If an answer
//! has several parts, the time starts again with each part.

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::limits::{ALL_GROUPS_MAX, NAMES_MAX, ROSTER_PAGE_MAX, RUNS_MAX, USERS_MAX};
use crate::protocol::frame_stream::{FrameStream, StreamItem, StreamProtection};
use crate::protocol::messages::{
    Closing, TrackerAnswer, TrackerFrame, TrackerRefusal, TrackerRequest, TrackerRequestFrame,
};
use crate::protocol::roster::RosterEntry;
use crate::protocol::stream;
use crate::protocol::token::{StreamEnds, TrackerToken};
use crate::stream_machine::{StreamAction, StreamId, StreamMachine};
use decury::base::time::Instant;
use decury::base::version::OtherVersion;
use decury::machine::Wakeup;
use thiserror::Error;

/// Time after which a tracker that has not answered counts as unavailable.
pub const ANSWERED_WITHIN: Duration = Duration::from_secs(5);

/// Time for a backup.
const BACKUP_WITHIN: Duration = Duration::from_secs(10 * 60);
/// Interval of the heartbeats during a backup.
const HEARTBEAT_EVERY: Duration = Duration::from_secs(1);
/// Parts of a list of users: enough for all accounts and guests, and as many bans.
const ROSTER_PAGES_MAX: usize = 2 * (NAMES_MAX + USERS_MAX) / ROSTER_PAGE_MAX;

/// Parts of a list of groups. Each has at least eight, so a tracker with the most groups that it can have needs no more.
const GROUP_PAGES_MAX: usize = ALL_GROUPS_MAX / 8;

/// The reason why there is no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum QueryError {
    /// The connection was refused, or it ended.
    #[error("no tracker answers; check the address, and whether the tracker runs")]
    NoConnection,
    /// There was no answer in time.
    #[error("no answer within {} s", ANSWERED_WITHIN.as_secs())]
    NoAnswer,
    /// The tracker has begun a backup, and not finished it in time.
    #[error("the backup has not finished within {} minutes; check the disk", BACKUP_WITHIN.as_secs() / 60)]
    Unfinished,
    /// The answer does not follow the tracker's protocol.
    #[error("this server is not a tracker")]
    NoTracker,
    /// The tracker speaks another version of the protocol.
    #[error("the tracker {0}")]
    Version(OtherVersion),
    /// The tracker closed the connection.
    #[error("{0}")]
    Closing(#[from] Closing),
    #[error("{0}")]
    Refused(#[from] TrackerRefusal),
}

/// One query to a list of trackers.
#[derive(Clone, Debug)]
pub struct Query {
    /// The tracker being asked, and those still to ask.
    trackers: VecDeque<SocketAddr>,
    stream: StreamId,
    protection: StreamProtection,
    frames: FrameStream,
    /// The first request. If the answer has several parts, further ones follow.
    question: TrackerRequest,
    token: Option<TrackerToken>,
    /// Deadline for the answer of the current tracker.
    until: Instant,
    /// Deadline for the answer of the last tracker.
    end: Instant,
    /// When to send the next heartbeat, so that the lease outlasts a backup.
    heartbeat_at: Option<Instant>,
    /// The parts of the answer.
    answers: Vec<TrackerAnswer>,
    ended: Option<Result<(), QueryError>>,
    actions: VecDeque<StreamAction>,
}

impl Query {
    /// Asks the first of the trackers.
    ///
    /// [`Query::outcome`] returns a result within [`ANSWERED_WITHIN`], unless answers come in several parts, or a
    /// tracker has begun a backup.
    pub fn new(
        now: Instant,
        trackers: impl IntoIterator<Item = SocketAddr>,
        mut protection: StreamProtection,
        question: TrackerRequest,
    ) -> Query {
        let mut query = Query {
            trackers: trackers.into_iter().collect(),
            stream: StreamId(0),
            frames: protection.call(),
            protection,
            question,
            token: None,
            until: now,
            end: now + ANSWERED_WITHIN,
            heartbeat_at: None,
            answers: Vec::new(),
            ended: None,
            actions: VecDeque::new(),
        };
        query.connect(now);
        query
    }

    /// Shows this token, if there is one, before the request.
    #[must_use]
    pub fn with_token(self, token: Option<TrackerToken>) -> Query {
        Query { token, ..self }
    }

    /// Returns all parts of the answer, or the reason why there is none; `None` until then.
    pub fn outcome(&self) -> Option<Result<&[TrackerAnswer], QueryError>> {
        self.ended.map(|ended| ended.map(|()| &self.answers[..]))
    }

    /// Connects to the first tracker in the list.
    fn connect(&mut self, now: Instant) {
        let Some(&to) = self.trackers.front() else {
            self.ended = Some(Err(QueryError::NoConnection));
            return;
        };
        let left = u32::try_from(self.trackers.len()).unwrap_or(u32::MAX);
        self.until = now + self.end.since(now) / left;
        self.actions.push_back(StreamAction::Open { stream: self.stream, to });
    }

    /// Sends the first request, once the stream to the tracker with this key is open.
    fn begin(&mut self, now: Instant, tracker: Option<[u8; 32]>) {
        if let Some(token) = self.token {
            self.ask(TrackerRequest::Token(
                token.prove(StreamEnds { client: self.protection.key(), tracker }),
            ));
        }
        if matches!(self.question, TrackerRequest::Backup { .. }) {
            (self.until, self.heartbeat_at) = (now + BACKUP_WITHIN, Some(now + HEARTBEAT_EVERY));
        }
        self.ask(self.question.clone());
    }

    fn ask(&mut self, body: TrackerRequest) {
        let bytes = self.frames.encode(&TrackerRequestFrame { request: 0, body });
        self.actions.push_back(StreamAction::Write { stream: self.stream, bytes });
    }

    /// Moves on to the next tracker. If there is none, the last error is the result.
    fn give_up(&mut self, now: Instant, trouble: QueryError) {
        self.actions.push_back(StreamAction::Close { stream: self.stream });
        self.trackers.pop_front();
        if self.trackers.is_empty() {
            self.ended = Some(Err(trouble));
            return;
        }
        (self.stream, self.frames) = (StreamId(self.stream.0 + 2), self.protection.call());
        self.answers.clear();
        self.heartbeat_at = None;
        self.connect(now);
    }

    fn handle_frame(&mut self, now: Instant, frame: TrackerFrame) {
        match frame {
            TrackerFrame::Answer { result: Ok(TrackerAnswer::Admitted { .. }), .. } => {}
            TrackerFrame::Answer { result: Ok(answer), .. } => {
                let answer = answer.unpacked();
                let Ok(next) = self.next_request(&answer) else {
                    return self.give_up(now, QueryError::NoTracker);
                };
                self.answers.push(answer);
                if let Some(next) = next {
                    self.until = now + ANSWERED_WITHIN;
                    return self.ask(next);
                }
                self.actions.push_back(StreamAction::Close { stream: self.stream });
                self.ended = Some(Ok(()));
            }
            TrackerFrame::Answer { result: Err(refusal), .. } => self.give_up(now, refusal.into()),
            TrackerFrame::Closing(why) => self.give_up(now, why.into()),
            TrackerFrame::Notice(_) => {}
        }
    }

    /// Returns the request for the next part of the answer, if there is more. An invalid part is an error.
    fn next_request(&self, answer: &TrackerAnswer) -> Result<Option<TrackerRequest>, QueryError> {
        if let TrackerAnswer::Roster { users, more: true } = answer {
            let last = users.last().filter(|_| self.answers.len() < ROSTER_PAGES_MAX);
            let after = last.map(RosterEntry::position).ok_or(QueryError::NoTracker)?;
            return Ok(Some(TrackerRequest::Roster { after: Some(after) }));
        }
        if let TrackerAnswer::OpenGroups { groups, more: true } = answer {
            if self.answers.len() >= GROUP_PAGES_MAX {
                return Err(QueryError::NoTracker);
            }
            let after = groups.last().ok_or(QueryError::NoTracker)?.name;
            return Ok(Some(TrackerRequest::OpenGroups { after: Some(after) }));
        }
        let TrackerAnswer::Runs { runs, more } = answer else { return Ok(None) };
        let numbers = self.answers.iter().chain([answer]).flat_map(run_numbers);
        if !numbers.clone().is_sorted_by(|a, b| a < b) || (*more && runs.is_empty()) {
            return Err(QueryError::NoTracker);
        }
        let is_long = numbers.clone().count() >= RUNS_MAX;
        Ok((*more && !is_long).then(|| TrackerRequest::Runs { after: numbers.last() }))
    }

    /// Sends what the handshake needs.
    fn answer(&mut self) {
        let bytes = self.frames.take_answer();
        if !bytes.is_empty() {
            self.actions.push_back(StreamAction::Write { stream: self.stream, bytes });
        }
    }

    fn is_asking(&self, stream: StreamId) -> bool {
        self.ended.is_none() && self.stream == stream
    }
}

fn run_numbers(answer: &TrackerAnswer) -> impl Iterator<Item = u64> + Clone {
    let runs = match answer {
        TrackerAnswer::Runs { runs, .. } => &runs[..],
        _ => &[],
    };
    runs.iter().map(|run| run.number)
}

impl StreamMachine for Query {
    fn handle_opened(&mut self, now: Instant, stream: StreamId, _peer: SocketAddr) {
        if self.is_asking(stream) {
            self.answer();
            if self.frames.is_open() {
                self.begin(now, None);
            }
        }
    }

    fn handle_bytes(&mut self, now: Instant, stream: StreamId, mut bytes: &[u8]) {
        while self.is_asking(stream) {
            let item = self.frames.next_item(&mut bytes);
            self.answer();
            let frame = match item {
                Ok(Some(StreamItem::Open(key))) => {
                    self.begin(now, Some(key));
                    continue;
                }
                Ok(Some(StreamItem::Frame(frame))) => stream::decode(&frame),
                Ok(Some(StreamItem::Unproven(frame))) => TrackerFrame::unproven(&frame),
                Ok(None) => return,
                Err(error) => Err(error),
            };
            match frame {
                Ok(frame) => self.handle_frame(now, frame),
                Err(error) => self
                    .give_up(now, error.other_version().map_or(QueryError::NoTracker, QueryError::Version)),
            }
        }
    }

    fn handle_closed(&mut self, now: Instant, stream: StreamId) {
        if self.is_asking(stream) {
            self.give_up(now, QueryError::NoConnection);
        }
    }

    fn handle_stream_timeout(&mut self, now: Instant) {
        if self.ended.is_none() && self.until <= now {
            self.give_up(now, self.heartbeat_at.map_or(QueryError::NoAnswer, |_| QueryError::Unfinished));
        } else if self.ended.is_none() && self.heartbeat_at.is_some_and(|at| at <= now) {
            self.heartbeat_at = Some(now + HEARTBEAT_EVERY);
            self.ask(TrackerRequest::Heartbeat);
        }
    }

    fn poll_stream(&mut self, _now: Instant) -> Option<StreamAction> {
        self.actions.pop_front()
    }

    fn poll_stream_timeout(&self) -> Option<Wakeup> {
        let answer = Wakeup { at: self.until, reason: "query: answer timeout" };
        let heartbeat = self.heartbeat_at.map(|at| Wakeup { at, reason: "query: heartbeat" });
        Wakeup::earliest(Some(answer), heartbeat).filter(|_| self.ended.is_none())
    }
}

#[cfg(test)]
mod tests {
    use crate::protocol::figures::{Figures, ReportedRun};
    use decury::base::id::Incarnation;

    use super::*;

    const HERE: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(std::net::Ipv4Addr::LOCALHOST), 7400);

    fn at(millis: u64) -> Instant {
        Instant::from_micros(millis * 1_000)
    }

    fn query_to(trackers: &[SocketAddr]) -> Query {
        Query::new(
            at(0),
            trackers.iter().copied(),
            StreamProtection::Plain,
            TrackerRequest::Runs { after: None },
        )
    }

    fn run(number: u64) -> ReportedRun {
        let (user, incarnation) = ("ann".parse().unwrap(), Incarnation(number));
        ReportedRun { number, at_us: 0, user, incarnation, figures: Figures::default() }
    }

    fn page(numbers: &[u64], more: bool) -> Vec<u8> {
        let answer = TrackerAnswer::Runs { runs: numbers.iter().map(|number| run(*number)).collect(), more };
        stream::encode(&TrackerFrame::Answer { request: 0, result: Ok(answer) })
    }

    fn numbers(query: &Query) -> Vec<u64> {
        query.outcome().unwrap().unwrap().iter().flat_map(run_numbers).collect()
    }

    /// Creates a query whose first tracker is connected and has sent its version.
    fn connected() -> Query {
        let mut query = query_to(&[HERE]);
        query.handle_opened(at(0), StreamId(0), HERE);
        query.handle_bytes(at(0), StreamId(0), &[stream::VERSION]);
        query
    }

    #[test]
    fn an_answer_in_parts_is_requested_part_by_part() {
        let mut query = connected();
        query.handle_bytes(at(10), StreamId(0), &page(&[3, 5], true));
        assert_eq!(query.outcome(), None);
        let asked = std::iter::from_fn(|| query.poll_stream(at(10))).last();
        let after = stream::encode(&TrackerRequestFrame {
            request: 0,
            body: TrackerRequest::Runs { after: Some(5) },
        });
        assert_eq!(asked, Some(StreamAction::Write { stream: StreamId(0), bytes: after }));
        query.handle_bytes(at(20), StreamId(0), &page(&[6], false));
        assert_eq!(numbers(&query), [3, 5, 6]);
        assert_eq!(query.poll_stream_timeout(), None);
    }

    #[test]
    fn each_tracker_is_asked_in_turn_and_the_last_error_is_returned() {
        let mut query = query_to(&[HERE, HERE]);
        query.handle_closed(at(1), StreamId(0));
        query.handle_closed(at(1), StreamId(0));
        assert_eq!(query.outcome(), None);
        let mut opened = Vec::new();
        while let Some(action) = query.poll_stream(at(1)) {
            if let StreamAction::Open { stream, .. } = action {
                opened.push(stream.0);
            }
        }
        assert_eq!(opened, [0, 2]);
        let end = query.poll_stream_timeout().unwrap().at;
        assert!(end <= at(0) + ANSWERED_WITHIN, "{end}");
        query.handle_stream_timeout(end);
        assert_eq!(query.outcome(), Some(Err(QueryError::NoAnswer)));
        assert_eq!(query_to(&[]).outcome(), Some(Err(QueryError::NoConnection)));
    }

    #[test]
    fn a_tracker_of_another_version_is_named_as_such() {
        for (theirs, version) in
            [(stream::VERSION - 1, OtherVersion::Older), (stream::VERSION + 1, OtherVersion::Newer)]
        {
            let mut query = query_to(&[HERE]);
            query.handle_opened(at(0), StreamId(0), HERE);
            query.handle_bytes(at(0), StreamId(0), &[theirs]);
            assert_eq!(query.outcome(), Some(Err(QueryError::Version(version))));
        }
    }

    #[test]
    fn an_invalid_answer_ends_the_query() {
        for nonsense in [page(&[2, 2], false), page(&[], true), b"\x05\x00HTTP/".to_vec(), vec![0, 0]] {
            let mut query = connected();
            query.handle_bytes(at(1), StreamId(0), &nonsense);
            assert_eq!(query.outcome(), Some(Err(QueryError::NoTracker)), "{nonsense:?}");
        }
        let mut query = query_to(&[HERE]);
        query.handle_opened(at(0), StreamId(0), HERE);
        query.handle_bytes(at(0), StreamId(0), b"HTTP/1.1 400 Bad Request");
        assert_eq!(query.outcome(), Some(Err(QueryError::NoTracker)));
    }

    #[test]
    fn a_backup_may_take_longer_than_the_lease() {
        let backup = TrackerRequest::Backup { path: "/copy".bytes().collect() };
        let mut query = Query::new(at(0), [HERE], StreamProtection::Plain, backup);
        query.handle_opened(at(0), StreamId(0), HERE);
        query.handle_bytes(at(0), StreamId(0), &[stream::VERSION]);
        for second in 1..=60 {
            let now = query.poll_stream_timeout().unwrap().at;
            query.handle_stream_timeout(now);
            let last = std::iter::from_fn(|| query.poll_stream(now)).last();
            assert!(now == at(second * 1_000) && matches!(last, Some(StreamAction::Write { .. })));
        }
        let done = TrackerFrame::Answer { request: 0, result: Ok(TrackerAnswer::Done) };
        query.handle_bytes(at(60_000), StreamId(0), &stream::encode(&done));
        assert_eq!(query.outcome(), Some(Ok(&[TrackerAnswer::Done][..])));
    }

    #[test]
    fn an_endless_answer_is_cut() {
        let mut query = connected();
        let mut next = 1;
        while query.outcome().is_none() {
            let numbers: Vec<u64> = (next..next + 100).collect();
            query.handle_bytes(at(1), StreamId(0), &page(&numbers, true));
            next += 100;
        }
        assert_eq!(numbers(&query).len(), RUNS_MAX);
    }
}
