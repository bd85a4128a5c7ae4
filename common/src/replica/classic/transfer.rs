//! The transfer of the state to a member that lacks it, while the others go on.
//!
//! Members are served one at a time, in the order of their needs. A transfer begins at a place in the group's order. There
//! the source saves its copy, and the receiver begins to keep the requests that follow.

use std::collections::VecDeque;
use std::time::Duration;

use bytes::Bytes;

use super::note::Part;
use super::stamp::Point;
use crate::base::id::{MessageId, UserName};
use crate::base::time::Instant;
use crate::replica::log::Log;
use crate::replica::snapshot::{Head, Saved, Snapshot};

/// Bytes of requests since the beginning of a transfer from which members send no more until it ends.
const BACKLOG_BYTES: usize = 16 * 1024 * 1024;
/// Time without a part after which a receiver asks again. It doubles with each attempt, because saving takes time too.
const SILENCE: Duration = Duration::from_secs(5);

/// The members that need the state, each with the number of its attempt. All members have the same list.
#[derive(Clone, Debug, Default)]
pub(super) struct Needs {
    waiting: VecDeque<(UserName, u64)>,
    /// Bytes of the requests since the current transfer began.
    backlog: usize,
}

impl Needs {
    /// Notes a need. Returns the transfer that begins with it, if any.
    pub(super) fn add(&mut self, member: UserName, need: u64) -> Option<(UserName, u64)> {
        match self.waiting.iter_mut().find(|(name, _)| *name == member) {
            Some(known) => known.1 = need,
            None => self.waiting.push_back((member, need)),
        }
        self.begin_if(self.is_served(member))
    }

    /// Notes that a member has the state. Returns the transfer that begins with that, if any.
    pub(super) fn remove(&mut self, member: UserName) -> Option<(UserName, u64)> {
        let was_served = self.is_served(member);
        self.waiting.retain(|(name, _)| *name != member);
        self.begin_if(was_served)
    }

    fn is_served(&self, member: UserName) -> bool {
        self.waiting.front().is_some_and(|(name, _)| *name == member)
    }

    fn begin_if(&mut self, begins: bool) -> Option<(UserName, u64)> {
        begins.then(|| self.backlog = 0).and(self.waiting.front().copied())
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    pub(super) fn count(&mut self, bytes: usize) {
        self.backlog += if self.waiting.is_empty() { 0 } else { bytes };
    }

    /// Whether requests must wait, so that the receiver can catch up with bounded memory.
    pub(super) fn is_behind(&self) -> bool {
        self.backlog >= BACKLOG_BYTES
    }
}

/// The source's side of a transfer.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub(super) to: UserName,
    pub(super) need: u64,
    index: u64,
    /// The snapshot that is being saved.
    awaited: Option<Head>,
    saved: VecDeque<Bytes>,
    tail: VecDeque<Bytes>,
    /// The last part, until it is sent: where the log ends, or why the state cannot be saved.
    last: Option<Result<Point, String>>,
}

impl Upload {
    pub(super) fn new((to, need): (UserName, u64), head: Head, log: &Log, end: Point) -> Upload {
        let tail = log.entries_from(log.commit() + 1).map(|entry| entry.packed()).collect();
        Upload { to, need, index: 0, awaited: Some(head), saved: VecDeque::new(), tail, last: Some(Ok(end)) }
    }

    pub(super) fn handle_saved(&mut self, saved: &Saved) {
        if self.awaited.take_if(|head| *head == saved.head).is_some() {
            match &saved.result {
                Ok(snapshot) => self.saved = Snapshot::split(&snapshot.bytes).collect(),
                Err(reason) => self.last = Some(Err(reason.clone())),
            }
        }
    }

    /// Passes the next part and its index to `encode`.
    pub(super) fn poll<T>(&mut self, encode: impl FnOnce(u64, Part<'_>) -> T) -> Option<T> {
        if self.awaited.is_some() {
            return None;
        }
        let index = self.index;
        self.index += 1;
        Some(if let Some(bytes) = self.saved.pop_front() {
            encode(index, Part::State(&bytes))
        } else if let Some(packed) = self.tail.pop_front() {
            encode(index, Part::Tail(&packed))
        } else {
            match self.last.take()? {
                Ok(end) => encode(index, Part::End(end)),
                Err(reason) => encode(index, Part::Failed(&reason)),
            }
        })
    }
}

/// A whole copy: the saved state, the requests after it, and their end.
pub(super) struct Received {
    pub(super) saved: Vec<u8>,
    pub(super) tail: Vec<Bytes>,
    pub(super) end: Point,
}

/// The receiver's side of one attempt. Parts have no place in the group's order, so they may precede the beginning.
#[derive(Clone, Debug)]
pub(super) struct Download {
    pub(super) need: u64,
    parts: u64,
    saved: Vec<u8>,
    tail: Vec<Bytes>,
    end: Option<Point>,
    /// Once the transfer has begun: when to ask again, and the requests since.
    begun: Option<(Instant, Vec<(MessageId, Bytes)>)>,
}

impl Download {
    pub(super) fn new(need: u64) -> Download {
        Download { need, parts: 0, saved: Vec::new(), tail: Vec::new(), end: None, begun: None }
    }

    fn silence(&self) -> Duration {
        SILENCE * (1 << self.need.min(8))
    }

    pub(super) fn begin(&mut self, now: Instant) {
        self.begun = Some((now + self.silence(), Vec::new()));
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.begun.as_ref().map(|(deadline, _)| *deadline)
    }

    pub(super) fn keep(&mut self, id: MessageId, packed: &[u8]) {
        if let Some((_, later)) = &mut self.begun {
            later.push((id, Bytes::copy_from_slice(packed)));
        }
    }

    /// Takes the next part. After a gap it takes no more, and the deadline passes.
    pub(super) fn handle_part(&mut self, now: Instant, index: u64, part: Part<'_>) {
        if index != self.parts {
            return;
        }
        self.parts += 1;
        let renewed = now + self.silence();
        self.begun.iter_mut().for_each(|(deadline, _)| *deadline = renewed);
        match part {
            Part::State(bytes) => self.saved.extend_from_slice(bytes),
            Part::Tail(packed) => self.tail.push(Bytes::copy_from_slice(packed)),
            Part::End(end) => self.end = Some(end),
            Part::Failed(_) => {}
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.end.is_some() && self.begun.is_some()
    }

    /// Returns the copy, if the download is complete.
    pub(super) fn finish(mut self) -> Option<Received> {
        let (mut end, (_, later)) = self.end.zip(self.begun)?;
        for (id, packed) in later {
            end = end.after(id);
            self.tail.push(packed);
        }
        Some(Received { saved: self.saved, tail: self.tail, end })
    }
}
