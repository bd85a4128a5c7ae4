//! Runs the application's code. It may take any time, because the engine does not wait for it.

use std::io::{self, Read, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};

use bytes::Bytes;
use serde::de::DeserializeOwned;

use super::errors::Broken;
use super::limits::CALLERS_MAX;
use super::packed::{Caller, CommandId, Packed, unpack};
use super::requests::Outcome;
use super::snapshot::{Head, Saved, Snapshot};
use super::state_machine::StateMachine;
use crate::base::recent::Recent;

/// Characters of the reason why a state cannot be saved.
const REASON_MAX: usize = 200;

/// Work on the state. Jobs run in their order, and each is answered with one [`Done`].
#[derive(Clone, Debug)]
pub enum Job {
    /// Apply a committed entry.
    Apply {
        /// Its index.
        index: u64,
        /// Its requests.
        packed: Bytes,
        /// The first of their tickets, if they are this member's.
        ticket: Option<u64>,
    },
    /// Save the state.
    Save(Head),
    /// Replace the state.
    Load(Snapshot),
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
}

/// A member's copy of the state.
#[derive(Clone, Debug)]
pub struct Applier<S> {
    /// `None` after a failure to load.
    state: Option<S>,
    index: u64,
    /// The last number of each caller that gives its commands ids.
    callers: Recent<Caller, u64>,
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
    /// Begins with the initial state.
    pub fn new(initial: S) -> Applier<S> {
        Applier { state: Some(initial), index: 0, callers: Recent::new(CALLERS_MAX) }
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
            Job::Apply { index, packed, ticket } => {
                self.index = index;
                let mut has_changed = false;
                for (after, request) in (0..).zip(unpack(&packed)) {
                    let outcome = self.apply(request)?;
                    has_changed |= matches!(outcome, Outcome::Applied(_));
                    outcomes.extend(ticket.map(|first| (first + after, outcome)));
                }
                Ok(Done::Applied { has_changed })
            }
            Job::Save(head) => {
                // Saving changes nothing, so the state is still good after a panic.
                let result = match catch_unwind(AssertUnwindSafe(|| self.save(&head))) {
                    Ok(result) => {
                        result.map_err(|error| error.to_string().chars().take(REASON_MAX).collect())
                    }
                    Err(_) => Err("`save` has panicked".to_owned()),
                };
                Ok(Done::Saved(Box::new(Saved { head, result })))
            }
            Job::Load(snapshot) => {
                self.load(snapshot).map_err(|error| Broken::Load(error.to_string()))?;
                Ok(Done::Applied { has_changed: true })
            }
        }
    }

    fn apply(&mut self, request: Packed<'_>) -> Result<Outcome<S::Output>, Broken> {
        if let Packed::Once(CommandId { caller, number }, _) = request {
            if self.callers.get(&caller).is_some_and(|&last| number <= last) {
                return Ok(Outcome::Passed(self.index));
            }
            self.callers.insert(caller, number);
        }
        match (request.command(), &mut self.state) {
            (Some(command), Some(state)) => {
                Ok(Outcome::Applied(state.apply(decode_command(command).map_err(Broken::Command)?)))
            }
            _ => Ok(Outcome::Passed(self.index)),
        }
    }

    fn save(&self, head: &Head) -> io::Result<Snapshot> {
        let mut to = Vec::new();
        if head.ledger.is_extended {
            to.write_all(&(self.callers.keys().count() as u64).to_le_bytes())?;
            for (caller, number) in self.callers.oldest_first() {
                to.write_all(caller)?;
                to.write_all(&number.to_le_bytes())?;
            }
        }
        self.state.as_ref().ok_or(io::ErrorKind::NotFound)?.save(&mut to)?;
        Ok(Snapshot::new(head.clone(), to))
    }

    fn load(&mut self, Snapshot { head, bytes }: Snapshot) -> io::Result<()> {
        let mut from = &bytes[..];
        self.callers = Recent::new(CALLERS_MAX);
        if head.ledger.is_extended {
            for _ in 0..u64::from_le_bytes(read_array(&mut from)?) {
                self.callers.insert(read_array(&mut from)?, u64::from_le_bytes(read_array(&mut from)?));
            }
        }
        self.index = head.index;
        self.state = self.state.take().map(|state| state.replace_with_saved(&mut from)).transpose()?;
        Ok(())
    }
}

fn read_array<const N: usize>(from: &mut impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::entry::{Ledger, Lineage};
    use crate::replica::voters::Voters;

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
        applier.apply(Packed::Once(id, &[])) == Ok(Outcome::Applied(()))
    }

    #[test]
    fn a_full_table_forgets_the_longest_idle_caller_also_after_a_snapshot() {
        let mut applier = Applier::new(Nothing);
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
        let mut loaded = Applier::new(Nothing);
        loaded.load(applier.save(&head).unwrap()).unwrap();

        for applier in [&mut applier, &mut loaded] {
            assert!(takes(applier, CALLERS_MAX, 1));
            assert_eq!([0, 2, 1].map(|caller| takes(applier, caller, 1)), [false, false, true]);
        }
    }
}
