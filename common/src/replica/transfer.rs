//! The transfer of the state to a member that lacks it, while the others go on.
//!
//! Members are served one at a time, in the order of their needs. A transfer begins at a place in the group's order. There
//! the source saves its copy, and the receiver begins to keep the requests that follow.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::time::Duration;

use bytes::Bytes;

use super::log::{Entry, Log, Point, Stamp};
use super::note::Part;
use super::state_machine::StateMachine;
use crate::base::id::{MessageId, UserName};
use crate::base::time::Instant;

/// Bytes of the state in one part.
const PART_BYTES: usize = 60_000;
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

    pub(super) fn count(&mut self, bytes: usize) {
        self.backlog += if self.waiting.is_empty() { 0 } else { bytes };
    }

    /// Whether requests must wait, so that the receiver can catch up with bounded memory.
    pub(super) fn is_behind(&self) -> bool {
        self.backlog >= BACKLOG_BYTES
    }
}

/// A saved state in parts. Each is freed when it has been sent or read.
#[derive(Clone, Debug, Default)]
struct Saved(VecDeque<VecDeque<u8>>);

impl Write for Saved {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.back().is_none_or(|last| last.len() == PART_BYTES) {
            self.0.push_back(VecDeque::with_capacity(PART_BYTES));
        }
        let write = |last: &mut VecDeque<u8>| last.write(&bytes[..bytes.len().min(PART_BYTES - last.len())]);
        self.0.back_mut().map_or(Ok(0), write)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Saved {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while self.0.front().is_some_and(VecDeque::is_empty) {
            self.0.pop_front();
        }
        self.0.front_mut().map_or(Ok(0), |first| first.read(buffer))
    }
}

/// The source's side of a transfer.
#[derive(Clone, Debug)]
pub(super) struct Upload {
    pub(super) to: UserName,
    pub(super) need: u64,
    index: u64,
    saved: Saved,
    tail: VecDeque<Entry>,
    /// The last part, until it is sent: where the log ends, or why the state cannot be saved.
    last: Option<Result<Point, String>>,
}

impl Upload {
    pub(super) fn new((to, need): (UserName, u64), state: &impl StateMachine, log: &Log) -> Upload {
        let mut saved = Saved::default();
        let last = state.save(&mut saved).map(|()| log.end).map_err(|error| {
            saved = Saved::default();
            error.to_string().chars().take(200).collect()
        });
        Upload { to, need, index: 0, saved, tail: log.tail.clone(), last: Some(last) }
    }

    /// Passes the next part and its index to `encode`.
    pub(super) fn poll<T>(&mut self, encode: impl FnOnce(u64, Part<'_>) -> T) -> Option<T> {
        let index = self.index;
        self.index += 1;
        Some(if let Some(mut bytes) = self.saved.0.pop_front() {
            encode(index, Part::State(bytes.make_contiguous()))
        } else if let Some(entry) = self.tail.pop_front() {
            encode(index, Part::Tail(&entry.packed))
        } else {
            match self.last.take()? {
                Ok(end) => encode(index, Part::End(end)),
                Err(reason) => encode(index, Part::Failed(&reason)),
            }
        })
    }
}

/// The receiver's side of one attempt. Parts have no place in the group's order, so they may precede the beginning.
#[derive(Clone, Debug)]
pub(super) struct Download {
    pub(super) need: u64,
    parts: u64,
    saved: Saved,
    tail: VecDeque<Entry>,
    end: Option<Point>,
    /// Once the transfer has begun: when to ask again, and the requests since.
    begun: Option<(Instant, Vec<(MessageId, Bytes)>)>,
}

impl Download {
    pub(super) fn new(need: u64) -> Download {
        Download { need, parts: 0, saved: Saved::default(), tail: VecDeque::new(), end: None, begun: None }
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
            Part::State(bytes) => self.saved.0.push_back(bytes.to_vec().into()),
            Part::Tail(packed) => {
                self.tail.push_back(Entry { packed: Bytes::copy_from_slice(packed), own: None })
            }
            Part::End(end) => self.end = Some(end),
            Part::Failed(_) => {}
        }
    }

    pub(super) fn is_complete(&self) -> bool {
        self.end.is_some() && self.begun.is_some()
    }

    /// Loads the state of a complete download, and returns it with its log.
    pub(super) fn load<S: StateMachine>(mut self, stamp: Stamp) -> io::Result<(S, Log)> {
        let (end, (_, later)) = self.end.zip(self.begun).ok_or(io::ErrorKind::UnexpectedEof)?;
        let mut log = Log { stamp, end, tail: self.tail };
        later.into_iter().for_each(|(id, packed)| log.append(id, Entry { packed, own: None }));
        Ok((S::load(&mut self.saved)?, log))
    }
}
