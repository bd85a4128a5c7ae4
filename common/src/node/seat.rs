//! Decides who runs a node's loop: its own thread, or a reader that would otherwise wait for that thread.
//!
//! A reader that waits in the poll itself gets its message without a second wake-up. While no one has the loop, the node's
//! thread stands by, and takes it at the first datagram or deadline. So a reader that stalls delays nothing.

use std::fmt;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::Thread;
use std::time::Duration;

use super::call::Caller;
use crate::base::time::Instant;
use crate::io::{Driver, Standby, StandbySwitch};

/// A node's loop.
pub(super) trait Turns<S>: Send {
    fn driver(&mut self) -> &mut Driver;

    /// Waits, and then does all that is due. A reader says until when it waits, and the node's thread does not.
    fn turn(&mut self, shared: &S, until: Option<Instant>);

    /// Returns when the next turn is due.
    fn due(&self) -> Instant;

    /// Whether only the node's thread can continue.
    fn needs_own_thread(&self) -> bool;

    /// Returns how the loop has ended, if it has.
    fn outcome(&mut self) -> &mut Option<Result<(), String>>;
}

/// The place of the loop while no one runs it.
pub(super) struct Seat<S>(Mutex<Vacancy<S>>);

struct Vacancy<S> {
    turns: Option<Box<dyn Turns<S>>>,
    /// There is none on systems where only the node's thread runs the loop.
    switch: Option<StandbySwitch>,
    /// A reader that has found the loop taken.
    candidate: Option<Thread>,
}

impl<S> Seat<S> {
    pub(super) fn new(switch: Option<StandbySwitch>) -> Seat<S> {
        Seat(Mutex::new(Vacancy { turns: None, switch, candidate: None }))
    }

    fn lock(&self) -> MutexGuard<'_, Vacancy<S>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The life of the node's thread. Returns how the loop has ended.
    pub(super) fn attend(
        &self,
        shared: &S,
        mut turns: Box<dyn Turns<S>>,
        mut standby: Option<Standby>,
    ) -> Result<(), String> {
        loop {
            if let Some(outcome) = turns.outcome().take() {
                return outcome;
            }
            let candidate = if turns.driver().has_work() { None } else { self.lock().candidate.take() };
            let (Some(candidate), Some(standby)) = (candidate, &mut standby) else {
                turns.turn(shared, None);
                continue;
            };
            self.put_back(turns).map_err(|error| error.to_string())?;
            candidate.unpark();
            turns = loop {
                standby.wait().map_err(|error| error.to_string())?;
                if let Some(turns) = self.lock().take() {
                    break turns;
                }
            };
            // The event that has ended the wait comes before the next candidate.
            turns.driver().stay_awake();
        }
    }

    /// Runs the loop until the caller is woken, or the time has passed. Returns false if it has not run.
    pub(super) fn lead(&self, shared: &S, caller: &Caller, time: Duration) -> bool {
        if caller.take_woken() {
            return true;
        }
        let mut vacancy = self.lock();
        let is_free = vacancy.turns.as_ref().is_some_and(|turns| !turns.needs_own_thread());
        let Some(mut turns) = is_free.then(|| vacancy.take()).flatten() else {
            vacancy.candidate = Some(caller.thread().clone());
            return false;
        };
        drop(vacancy);
        let until = turns.driver().renew_now() + time;
        caller.wait_in(Some(turns.driver().waker()));
        while !turns.needs_own_thread() && !caller.take_woken() && turns.driver().now() < until {
            turns.turn(shared, Some(until));
        }
        caller.wait_in(None);
        if let Err(error) = self.put_back(turns) {
            log::error!(
                "the node's thread cannot take over, so the node runs only while it is read: {error}"
            );
        }
        true
    }

    /// Leaves the loop to whoever comes first.
    fn put_back(&self, mut turns: Box<dyn Turns<S>>) -> io::Result<()> {
        let due = if turns.needs_own_thread() { Instant::ZERO } else { turns.due() };
        let rings = turns.driver().ring_by(due);
        let mut vacancy = self.lock();
        let is_watched = vacancy.switch(turns.driver(), true);
        vacancy.turns = Some(turns);
        rings.and(is_watched)
    }
}

impl<S> Vacancy<S> {
    fn switch(&self, driver: &Driver, is_on: bool) -> io::Result<()> {
        self.switch.as_ref().map_or(Ok(()), |switch| switch.set(driver, is_on))
    }

    fn take(&mut self) -> Option<Box<dyn Turns<S>>> {
        let mut turns = self.turns.take()?;
        if let Err(error) = self.switch(turns.driver(), false) {
            log::debug!("the node's thread will be woken in vain: {error}");
        }
        Some(turns)
    }
}

impl<S> fmt::Debug for Seat<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Seat").finish_non_exhaustive()
    }
}
