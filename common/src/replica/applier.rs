//! Runs the application's code. It may take any time, because the engine does not wait for it.

use std::io::{self, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use bytes::Bytes;
use ring::digest::{Context, SHA256};
use serde::de::DeserializeOwned;

use super::entry::Author;
use super::errors::Broken;
use super::limits::PACKED_MAX;
use super::outputs::Outputs;
use super::packed::{Caller, CommandId, Packed, unpack};
use super::requests::Outcome;
use super::snapshot::{Appendix, Head, Saved, Snapshot};
use super::state_machine::{CommandStamp, StateMachine};
use crate::base::logging;
use crate::base::recent::Recent;

/// Characters of the reason why a state cannot be saved.
const REASON_MAX: usize = 200;
/// The bits of a command's index that tell it from the others in its entry.
const PLACE_BITS: u32 = 16;
const _: () = assert!(PACKED_MAX <= 1 << PLACE_BITS);

/// The SHA-256 of a saved state.
pub(super) type StateHash = [u8; 32];

/// Work on the state. Jobs run in their order, and each is answered with one [`Done`].
#[derive(Clone, Debug)]
pub enum Job {
    /// Apply a committed entry.
    Apply {
        /// Its index.
        index: u64,
        /// The agreed time, in microseconds since 1970.
        time: u64,
        /// Its requests.
        packed: Bytes,
        /// If they are this member's, the first of their tickets, and the requests before the leader replaced repeats.
        own: Option<(u64, Bytes)>,
    },
    /// Save the state.
    Save(Box<(Head, Appendix)>),
    /// Hash the state for the author of a comparison.
    Hash(Author),
    /// Replace the state.
    Load(Snapshot),
}

impl Job {
    /// Whether it applies an entry that has more than reads.
    pub fn has_commands(&self) -> bool {
        matches!(self, Job::Apply { packed, .. } if unpack(packed).any(|request| request.command().is_some()))
    }
}

/// The result of a [`Job`].
#[derive(Clone, Debug)]
pub enum Done {
    /// An entry is applied, or a snapshot is loaded.
    Applied {
        /// Whether that may have changed the state.
        has_changed: bool,
    },
    /// The state is saved, or cannot be.
    Saved(Box<Saved>),
    /// The state has this hash, unless it cannot be saved.
    Hashed(Author, Option<StateHash>),
}

/// A member's copy of the state.
#[derive(Clone, Debug)]
pub struct Applier<S> {
    /// `None` after a failure to load.
    state: Option<S>,
    index: u64,
    /// The last number of each caller that gives its commands ids.
    callers: Recent<Caller, u64>,
    callers_max: usize,
    outputs: Outputs,
}

struct Hasher(Context);

impl Write for Hasher {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.update(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Decodes a command. Bytes that are left over show that it has another type.
pub fn decode_command<C: DeserializeOwned>(bytes: &[u8]) -> Result<C, String> {
    match postcard::take_from_bytes(bytes) {
        Ok((command, [])) => Ok(command),
        Ok((_, rest)) => Err(format!("it ends after {} of {} bytes", bytes.len() - rest.len(), bytes.len())),
        Err(error) => Err(error.to_string()),
    }
}

impl<S: StateMachine> Applier<S> {
    /// Begins with the initial state. It remembers so many callers.
    pub fn new(initial: S, callers_max: usize) -> Applier<S> {
        let callers = Recent::new(callers_max);
        Applier { state: Some(initial), index: 0, callers, callers_max, outputs: Outputs::new(callers_max) }
    }

    /// Returns the state, and the index of the last entry that it includes.
    pub fn state(&self) -> Option<(&S, u64)> {
        Some((self.state.as_ref()?, self.index))
    }

    /// Drops a state that a panic has left half changed.
    pub fn discard(&mut self) {
        self.state = None;
    }

    /// Does a job. The outcomes of this member's requests are added with their tickets.
    pub fn run(&mut self, job: Job, outcomes: &mut Vec<(u64, Outcome<S::Output>)>) -> Result<Done, Broken> {
        match job {
            Job::Apply { index, time, packed, own } => {
                self.index = index;
                let mut has_changed = false;
                let mut own = own.iter().flat_map(|(ticket, packed)| (*ticket..).zip(unpack(packed)));
                for (place, request) in (0..).zip(unpack(&packed)) {
                    let stamp = CommandStamp {
                        index: index << PLACE_BITS | place,
                        time: Duration::from_micros(time),
                    };
                    let output = self.apply(request, stamp)?;
                    has_changed |= output.is_some();
                    if let Some((ticket, submitted)) = own.next() {
                        let output = match (output, &self.state) {
                            (Some(output), Some(state)) => Some(state.hand_over(output)),
                            _ => self.first_output(submitted),
                        };
                        outcomes.push((ticket, output.map_or(Outcome::Passed(index), Outcome::Applied)));
                    }
                }
                Ok(Done::Applied { has_changed })
            }
            Job::Save(place) => {
                let (head, appendix) = *place;
                let result = try_saving(|| self.save(&head, appendix));
                Ok(Done::Saved(Box::new(Saved { head, result })))
            }
            Job::Hash(author) => {
                let hash = try_saving(|| self.hash());
                let hash =
                    hash.inspect_err(|reason| logging::warn!("a replica cannot hash its state: {reason}"));
                Ok(Done::Hashed(author, hash.ok()))
            }
            Job::Load(snapshot) => self.load(&snapshot, &mut &snapshot.bytes[..]),
        }
    }

    /// Returns the output, unless the request is a barrier or a repeat.
    fn apply(&mut self, request: Packed<'_>, stamp: CommandStamp) -> Result<Option<S::Output>, Broken> {
        if let Some(CommandId { caller, number }) = request.id() {
            if self.callers.get(&caller).is_some_and(|&last| number <= last) {
                return Ok(None);
            }
            self.callers.insert(caller, number);
        }
        let (Some(command), Some(state)) = (request.command(), &mut self.state) else { return Ok(None) };
        let command = decode_command(command).map_err(Broken::Command)?;
        state.before_apply(stamp);
        let output = state.apply(command);
        if let Some(id) = request.id()
            && let Some(saved) = state.save_output(&output)
        {
            self.outputs.insert(id, saved.into());
        }
        Ok(Some(output))
    }

    fn first_output(&self, repeat: Packed<'_>) -> Option<S::Output> {
        self.state.as_ref()?.load_output(self.outputs.get(repeat.id()?)?)
    }

    fn save(&self, head: &Head, appendix: Appendix) -> io::Result<Snapshot> {
        let mut to = Vec::new();
        if head.ledger.is_extended {
            to.write_all(&(self.callers.keys().count() as u64).to_le_bytes())?;
            for (caller, number) in self.callers.oldest_first() {
                to.write_all(caller)?;
                to.write_all(&number.to_le_bytes())?;
            }
        }
        self.state.as_ref().ok_or(io::ErrorKind::NotFound)?.save(&mut to)?;
        Ok(Snapshot::new(
            head.clone(),
            to,
            Some(Appendix { outputs: self.outputs.oldest_first(), ..appendix }),
        ))
    }

    fn hash(&self) -> io::Result<StateHash> {
        let mut hasher = Hasher(Context::new(&SHA256));
        self.state.as_ref().ok_or(io::ErrorKind::NotFound)?.save(&mut hasher)?;
        Ok(hasher.0.finish().as_ref().first_chunk().copied().unwrap_or_default())
    }

    /// Does a [`Job::Load`], with the snapshot's bytes from a reader.
    pub fn load(&mut self, snapshot: &Snapshot, from: &mut dyn Read) -> Result<Done, Broken> {
        self.outputs = Outputs::new(self.callers_max);
        for (id, output) in &snapshot.appendix.outputs {
            self.outputs.insert(*id, output.clone());
        }
        self.read(&snapshot.head, from).map_err(|error| Broken::Load(error.to_string()))?;
        Ok(Done::Applied { has_changed: true })
    }

    fn read(&mut self, head: &Head, from: &mut dyn Read) -> io::Result<()> {
        self.callers = Recent::new(self.callers_max);
        if head.ledger.is_extended {
            for _ in 0..u64::from_le_bytes(read_array(from)?) {
                self.callers.insert(read_array(from)?, u64::from_le_bytes(read_array(from)?));
            }
        }
        self.index = head.index;
        self.state = self.state.take().map(|state| state.replace_with_saved(from)).transpose()?;
        Ok(())
    }
}

/// Runs the application's `save`. That changes nothing, so the state is still good after a panic.
fn try_saving<T>(save: impl FnOnce() -> io::Result<T>) -> Result<T, String> {
    match catch_unwind(AssertUnwindSafe(save)) {
        Ok(result) => result.map_err(|error| error.to_string().chars().take(REASON_MAX).collect()),
        Err(_) => Err("`save` has panicked".to_owned()),
    }
}

fn read_array<const N: usize>(from: &mut dyn Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::entry::{Ledger, Lineage};
    use crate::replica::voters::Voters;

    const CALLERS_MAX: usize = 100;

    struct Nothing;

    impl StateMachine for Nothing {
        type Command = ();
        type Output = ();

        fn apply(&mut self, (): ()) {}

        fn save(&self, _: &mut dyn Write) -> io::Result<()> {
            Ok(())
        }

        fn load(_: &mut dyn Read) -> io::Result<Nothing> {
            Ok(Nothing)
        }
    }

    fn takes(applier: &mut Applier<Nothing>, caller: usize, number: u64) -> bool {
        let id = CommandId::new(&caller.to_string(), number);
        applier.apply(Packed::Once(id, &[]), CommandStamp::default()) == Ok(Some(()))
    }

    #[test]
    fn a_full_table_forgets_the_longest_idle_caller_also_after_a_snapshot() {
        let mut applier = Applier::new(Nothing, CALLERS_MAX);
        assert!((0..CALLERS_MAX).all(|caller| takes(&mut applier, caller, 1)));
        assert!(takes(&mut applier, 0, 2));
        let ledger = Ledger::new(Voters::new(vec!["ann".parse().unwrap()]), 1);
        let head = Head {
            lineage: Lineage { founders: 1, origin: 1, era: 0 },
            index: 1,
            term: 1,
            ledger,
            version: 1,
        };
        let mut loaded = Applier::new(Nothing, CALLERS_MAX);
        let snapshot = applier.save(&head, Appendix::implied_by(&head)).unwrap();
        loaded.run(Job::Load(snapshot), &mut Vec::new()).unwrap();

        for applier in [&mut applier, &mut loaded] {
            assert!(takes(applier, CALLERS_MAX, 1));
            assert_eq!([0, 2, 1].map(|caller| takes(applier, caller, 1)), [false, false, true]);
        }
    }
}
