//! What a [`Meeting`](super::Meeting) and its thread tell each other.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};

use decury::GroupName;
use decury::base::logging::logger;

use super::{ListedGroup, MeetingError};

type Groups = Result<Vec<ListedGroup>, MeetingError>;

#[derive(Debug, Default)]
pub(super) struct Board(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// It is `None` during the first attempt, and [`MeetingError::Stopped`] once the thread must end.
    status: Option<Result<SocketAddr, MeetingError>>,
    refusal: Option<String>,
    /// The node's groups in which the tracker has no room for it.
    full: BTreeSet<GroupName>,
    /// The callers that wait for the list of groups.
    askers: Vec<Sender<Groups>>,
}

impl State {
    fn answer(&mut self, groups: &Groups) {
        self.askers.drain(..).for_each(|asker| _ = asker.send(groups.clone()));
    }
}

impl Board {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn status(&self) -> Result<SocketAddr, MeetingError> {
        self.lock().status.clone().unwrap_or(Err(MeetingError::Connecting))
    }

    pub(super) fn is_stopped(&self) -> bool {
        matches!(self.status(), Err(MeetingError::Stopped(_)))
    }

    pub(super) fn set(&self, new: Result<SocketAddr, MeetingError>) {
        let mut state = self.lock();
        if matches!(state.status, Some(Err(MeetingError::Stopped(_)))) {
            return;
        }
        let is_news = state.status.as_ref() != Some(&new) && state.refusal.is_none();
        match &new {
            Ok(_) => state.refusal = None,
            Err(error) => state.answer(&Err(error.clone())),
        }
        state.status = Some(new.clone());
        // The application's logger may ask the meeting.
        drop(state);
        if let (Err(trouble @ MeetingError::Trouble(_)), true) = (new, is_news) {
            log::warn!(logger: logger(), "{trouble}");
        }
    }

    pub(super) fn refusal(&self) -> Option<String> {
        self.lock().refusal.clone()
    }

    /// Notes a refusal that does not pass by itself.
    pub(super) fn refuse(&self, why: String) {
        log::error!(logger: logger(), "{why}; waiting will not change that");
        self.lock().refusal = Some(why.clone());
        self.set(Err(MeetingError::Trouble(why)));
    }

    pub(super) fn is_full(&self, group: GroupName) -> bool {
        self.lock().full.contains(&group)
    }

    pub(super) fn note_full(&self, group: GroupName) {
        let is_news = self.lock().full.insert(group);
        if is_news {
            log::warn!(logger: logger(), "#{group} is full; this node is alone there until one of its ten members goes");
        }
    }

    /// The node has got its place in a group, or has left it.
    pub(super) fn forget_full(&self, group: GroupName) {
        self.lock().full.remove(&group);
    }

    /// Returns where the list will arrive, unless it is known that no tracker would answer.
    pub(super) fn ask_for_groups(&self) -> Result<Receiver<Groups>, MeetingError> {
        let mut state = self.lock();
        state.status.clone().transpose()?;
        let (asker, answer) = channel();
        state.askers.push(asker);
        Ok(answer)
    }

    pub(super) fn wants_groups(&self) -> bool {
        !self.lock().askers.is_empty()
    }

    pub(super) fn answer(&self, groups: &Groups) {
        self.lock().answer(groups);
    }
}
