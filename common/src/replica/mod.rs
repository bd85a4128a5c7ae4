//! A linearizable replicated state machine over a group in safe order.
//!
//! In each view, the voters report on their copies, and the newest one is elected (`election`). Members with another
//! copy load it (`transfer`). Requests are appended to the `log` in the group's order. They are applied when a message
//! is *uniform* while a majority of the voters hold the log: these then have all that precedes it, whatever happens next.

mod election;
mod log;
mod note;
mod requests;
mod state_machine;
mod transfer;

use std::collections::VecDeque;
use std::time::Duration;

use thiserror::Error;

use crate::base::id::{MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::endpoint::Message;
use crate::machine::Wakeup;
pub use election::NoQuorum;
use election::{Elected, Election, Voters};
use log::{Entry, Log};
use note::{Body, Part, unpack};
pub use note::{COMMAND_MAX, Note};
pub use requests::Outcome;
use requests::Requests;
pub use state_machine::StateMachine;
use transfer::{Download, Needs, Upload};

/// The reason why a replica cannot continue.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum Broken {
    /// A command does not decode.
    #[error("a command does not decode ({0}); all members need the same type of commands")]
    Command(postcard::Error),
    /// [`StateMachine::save`] has failed at this member.
    #[error("{0} cannot save the state: {1}")]
    Save(UserName, String),
    /// [`StateMachine::load`] has failed.
    #[error("cannot load the state: {0}")]
    Load(String),
}

/// One member's replica. The events of its group and the time go in; messages and outcomes come out.
#[derive(Clone, Debug)]
pub struct Replication<S: StateMachine> {
    me: UserName,
    voters: Voters,
    hash: u64,
    patience: Duration,
    /// `None` only after a failure to load.
    state: Option<S>,
    /// `None` while the state is the initial one, and was not elected.
    log: Option<Log>,
    requests: Requests<S::Output>,
    /// The barrier of a forced recovery, and the era that it asks for.
    recovery: Option<(u64, u64)>,
    term: Option<Term>,
}

/// The state that lasts for one view.
#[derive(Clone, Debug)]
struct Term {
    view: ViewId,
    election: Election,
    elected: Result<Elected, NoQuorum>,
    notes: VecDeque<Body<'static>>,
    /// Whether this member's report was delivered, and so all its notes of former views.
    has_reported: bool,
    has_forced: bool,
    needs: Needs,
    upload: Option<Upload>,
    download: Option<Download>,
}

impl<S: StateMachine> Replication<S> {
    /// Creates the replica of a member. Each request ends after `patience` at the latest.
    pub fn new(me: UserName, voters: Vec<UserName>, patience: Duration, initial: S) -> Replication<S> {
        let (voters, requests) = (Voters::new(voters), Requests::new());
        let (hash, state) = (voters.hash(), Some(initial));
        Replication { me, voters, hash, patience, state, log: None, requests, recovery: None, term: None }
    }

    /// Returns the state, and the number of entries that it includes.
    pub fn state(&self) -> Option<(&S, u64)> {
        Some((self.state.as_ref()?, self.log.as_ref().map_or(0, Log::applied)))
    }

    /// Submits an encoded command of at most [`COMMAND_MAX`] bytes, or a barrier. Returns its ticket; these count from 0.
    pub fn submit(&mut self, now: Instant, command: Option<Vec<u8>>) -> u64 {
        self.requests.push(command, now + self.patience)
    }

    /// Submits a barrier. While it is open, a majority may elect a copy although commands may be lost.
    ///
    /// `era` should be larger than in all former recoveries, as the time of day is.
    pub fn recover(&mut self, now: Instant, era: u64) -> u64 {
        let ticket = self.submit(now, None);
        self.recovery = Some((ticket, era));
        self.term.iter_mut().for_each(|term| term.has_forced = false);
        ticket
    }

    /// Returns whether this member can send requests now.
    pub fn status(&self) -> Result<(), NoQuorum> {
        let term = self.term.as_ref().ok_or(NoQuorum::Forming)?;
        let elected = term.elected.as_ref().map_err(|&reason| reason)?;
        let is_held = term.download.is_none() && elected.holders.len() >= self.voters.majority();
        match () {
            () if !term.has_reported => Err(NoQuorum::Forming),
            () if !is_held || term.needs.is_behind() => Err(NoQuorum::CatchingUp),
            () => Ok(()),
        }
    }

    /// Handles a new view of the group.
    pub fn handle_view(&mut self, view: ViewId, members: impl Iterator<Item = UserName>) {
        let election = Election::new(&self.voters, members);
        self.term = Some(Term {
            view,
            elected: election.result(&self.voters, view),
            election,
            notes: [Body::Report(self.log.as_ref().map(Log::report))].into(),
            has_reported: false,
            has_forced: false,
            needs: Needs::default(),
            upload: None,
            download: None,
        });
    }

    /// Handles a message of the group.
    pub fn handle_message(&mut self, now: Instant, message: &Message) -> Result<(), Broken> {
        let Some((note, term)) = Note::decode(&message.payload).zip(self.term.as_mut()) else {
            return Ok(());
        };
        let (from, is_uniform) = (message.from, message.uniform == Some(true));
        let is_current = note.view == term.view && note.voters == self.hash;
        let mut transfer = None;
        match (note.body, &mut term.elected) {
            (Body::Report(report), _) if note.view == term.view => {
                term.has_reported |= from == self.me;
                term.election.handle_report(from, report, is_current);
                self.elect();
            }
            (Body::Recover { era }, _) if is_current => {
                term.election.forced = Some(era);
                self.elect();
            }
            (Body::Commands { first, packed }, elected) => {
                let (own, counts) = (Some(first).filter(|_| from == self.me), is_current && elected.is_ok());
                if let Some(first) = own {
                    self.requests.handle_return(first, unpack(packed).count(), counts);
                }
                if counts {
                    self.append(message.id, Entry { packed: message.payload.slice_ref(packed), own });
                }
            }
            (Body::Need(need), Ok(_)) if is_current => transfer = term.needs.add(from, need),
            (Body::Loaded, Ok(elected)) if is_current => {
                elected.holders.extend(Some(from).filter(|&from| self.voters.has(from)));
                transfer = term.needs.remove(from);
            }
            _ => {}
        }
        // After a message that is not uniform, the view ends, and the members may differ in what they deliver.
        if is_uniform {
            self.commit()?;
            transfer.map_or(Ok(()), |transfer| self.begin_transfer(now, transfer))?;
        }
        Ok(())
    }

    /// Ends the election if it has a result. This member's copy then counts, or must be replaced.
    fn elect(&mut self) {
        let Some(term) = self.term.as_mut().filter(|term| term.elected.is_err()) else { return };
        term.elected = term.election.result(&self.voters, term.view);
        let Ok(Elected { stamp, end, holders }) = term.elected.clone() else { return };
        match &mut self.log {
            Some(log) if log.end == end => log.stamp = stamp,
            None if holders.contains(&self.me) => self.log = Some(Log { stamp, end, tail: VecDeque::new() }),
            _ => {
                self.requests.handle_lost_log();
                term.ask(0);
            }
        }
    }

    fn append(&mut self, id: MessageId, entry: Entry) {
        let Some(term) = &mut self.term else { return };
        term.needs.count(entry.packed.len() + size_of::<Entry>());
        match (&mut term.download, &mut self.log) {
            (Some(download), _) => download.keep(id, &entry.packed),
            (None, Some(log)) => log.append(id, entry),
            (None, None) => {}
        }
    }

    /// Applies the log's tail, if a majority holds the log.
    fn commit(&mut self) -> Result<(), Broken> {
        let (Some(term), Some(log), Some(state)) = (&self.term, &mut self.log, &mut self.state) else {
            return Ok(());
        };
        let is_held =
            term.elected.as_ref().is_ok_and(|elected| elected.holders.len() >= self.voters.majority());
        if !is_held || term.download.is_some() {
            return Ok(());
        }
        while let Some(Entry { packed, own }) = log.tail.pop_front() {
            for (after, request) in (0..).zip(unpack(&packed)) {
                let outcome = match request.map(postcard::from_bytes) {
                    Some(command) => Outcome::Applied(state.apply(command.map_err(Broken::Command)?)),
                    None => Outcome::Passed(log.end.count),
                };
                if let Some(first) = own {
                    self.requests.finish(first + after, outcome);
                }
            }
        }
        Ok(())
    }

    fn begin_transfer(&mut self, now: Instant, (to, need): (UserName, u64)) -> Result<(), Broken> {
        let Some(term) = &mut self.term else { return Ok(()) };
        term.upload = None;
        if let Some((state, log)) = self.state.as_ref().zip(self.log.as_ref())
            && term.source() == Some(self.me)
        {
            term.upload = Some(Upload::new((to, need), state, log));
        }
        if let Some(download) = term.download.as_mut().filter(|it| to == self.me && it.need == need) {
            download.begin(now);
        }
        self.finish_download()
    }

    /// Handles a message to this member alone.
    pub fn handle_direct(&mut self, now: Instant, from: UserName, message: &[u8]) -> Result<(), Broken> {
        if let Some((note, term)) = Note::decode(message).zip(self.term.as_mut())
            && let Body::Part { need, index, part } = note.body
            && note.view == term.view
            && term.source() == Some(from)
            && let Some(download) = term.download.as_mut().filter(|download| download.need == need)
        {
            if let Part::Failed(reason) = part {
                return Err(Broken::Save(from, reason.to_owned()));
            }
            download.handle_part(now, index, part);
        }
        self.finish_download()
    }

    fn finish_download(&mut self) -> Result<(), Broken> {
        if let Some(Term { elected: Ok(elected), download, notes, .. }) = &mut self.term
            && let Some(download) = download.take_if(|download| download.is_complete())
        {
            // The former state goes first, so that there are never three.
            self.state = None;
            let (state, log) =
                download.load(elected.stamp).map_err(|error| Broken::Load(error.to_string()))?;
            (self.state, self.log) = (Some(state), Some(log));
            notes.push_back(Body::Loaded);
        }
        Ok(())
    }

    /// Ends the requests whose time is over, and asks again for a state that does not arrive.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.requests.expire(now, self.status().err().unwrap_or(NoQuorum::Slow));
        if let Some(term) = &mut self.term
            && let Some(download) = term.download.take_if(|it| it.deadline().is_some_and(|at| at <= now))
        {
            term.ask(download.need + 1);
        }
    }

    /// Returns when to call [`Replication::handle_timeout`].
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        let download = self.term.as_ref().and_then(|term| term.download.as_ref()?.deadline());
        Wakeup::earliest(
            self.requests.deadline().map(|at| Wakeup { at, reason: "replica: give up a request" }),
            download.map(|at| Wakeup { at, reason: "replica: ask for the state again" }),
        )
    }

    /// Returns the next message for the group. All must be sent, in this order.
    pub fn poll_message(&mut self) -> Option<Vec<u8>> {
        let (is_ready, term) = (self.status().is_ok(), self.term.as_mut()?);
        if let Some((ticket, era)) = self.recovery
            && matches!(term.elected, Err(NoQuorum::FirstStart | NoQuorum::Forgotten))
            && self.requests.is_open(ticket)
            && !std::mem::replace(&mut term.has_forced, true)
        {
            term.notes.push_back(Body::Recover { era });
        }
        let (view, voters) = (term.view, self.hash);
        if let Some(body) = term.notes.pop_front() {
            return Some(Note { view, voters, body }.encode());
        }
        let (first, packed) = is_ready.then(|| self.requests.send())??;
        Some(Note { view, voters, body: Body::Commands { first, packed: &packed } }.encode())
    }

    /// Returns the next message for a single member. Its loss only costs time.
    pub fn poll_direct(&mut self) -> Option<(UserName, Vec<u8>)> {
        let term = self.term.as_mut()?;
        let (view, voters, upload) = (term.view, self.hash, term.upload.as_mut()?);
        let (to, need) = (upload.to, upload.need);
        upload
            .poll(|index, part| (to, Note { view, voters, body: Body::Part { need, index, part } }.encode()))
    }

    /// Returns the next request that has ended, by its ticket.
    pub fn poll_outcome(&mut self) -> Option<(u64, Outcome<S::Output>)> {
        self.requests.outcomes.pop_front()
    }
}

impl Term {
    /// Returns the member that sends the state to others.
    fn source(&self) -> Option<UserName> {
        self.elected.as_ref().ok()?.holders.first().copied()
    }

    fn ask(&mut self, need: u64) {
        self.download = Some(Download::new(need));
        self.notes.push_back(Body::Need(need));
    }
}
