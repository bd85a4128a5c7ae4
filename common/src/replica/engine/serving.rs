//! Sends snapshots to the members that ask for them. Those who ask at the same time share one.

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;

use crate::base::id::UserName;
use crate::base::logging;
use crate::replica::local::Local;
use crate::replica::message::{Fetch, Message, Part};
use crate::replica::snapshot::{Head, Saved, Snapshot};

/// A snapshot in parts.
#[derive(Debug)]
struct Parts {
    id: u64,
    head: Head,
    appendix: Vec<Bytes>,
    state: Vec<Bytes>,
}

impl Parts {
    fn of(id: u64, snapshot: &Snapshot) -> Parts {
        let appendix = Snapshot::split(&snapshot.appendix.encode()).collect();
        Parts { id, head: snapshot.head.clone(), appendix, state: Snapshot::split(&snapshot.bytes).collect() }
    }

    fn message(&self, index: u64) -> Option<Message> {
        let part = |bytes: &Bytes, head| Part { id: self.id, index, bytes: bytes.clone(), head };
        let place = usize::try_from(index).ok()?;
        if let Some(bytes) = self.appendix.get(place) {
            return Some(Message::Appendix(part(bytes, None)));
        }
        let place = place - self.appendix.len();
        let bytes = self.state.get(place)?;
        Some(Message::Part(part(bytes, (place + 1 == self.state.len()).then(|| self.head.clone()))))
    }
}

#[derive(Clone, Debug)]
enum Upload {
    Waiting(Fetch),
    Sending { parts: Arc<Parts>, next: u64 },
    Failed(String),
}

#[derive(Clone, Debug, Default)]
pub(super) struct Uploads(BTreeMap<UserName, Upload>);

fn suits(head: &Head, fetch: &Fetch) -> bool {
    head.lineage == fetch.lineage && head.index >= fetch.least
}

impl Uploads {
    pub(super) fn handle_fetch(&mut self, from: UserName, fetch: Fetch) {
        let mut known = self.0.get(&from).into_iter().chain(self.0.values());
        let shared = known.find_map(|upload| match upload {
            Upload::Sending { parts, .. } if suits(&parts.head, &fetch) => {
                let next = fetch.resume.filter(|&(begun, _)| begun == parts.id).map_or(0, |(_, count)| count);
                Some(Upload::Sending { parts: parts.clone(), next })
            }
            _ => None,
        });
        self.0.insert(from, shared.unwrap_or(Upload::Waiting(fetch)));
    }

    /// Has the state saved if a member waits for it.
    pub(super) fn advance(&self, local: &mut Local) {
        let can_serve = |upload: &Upload| match upload {
            Upload::Waiting(fetch) => Some(fetch.lineage) == local.lineage() && fetch.least <= local.commit(),
            Upload::Sending { .. } | Upload::Failed(_) => false,
        };
        if !local.is_saving() && self.0.values().any(can_serve) {
            local.save();
        }
    }

    pub(super) fn handle_saved(&mut self, id: u64, saved: Saved) {
        let mut shared = None;
        for (name, upload) in &mut self.0 {
            if matches!(upload, Upload::Waiting(fetch) if suits(&saved.head, fetch)) {
                *upload = match &saved.result {
                    Ok(snapshot) => {
                        logging::info!("a replica sends {} bytes of state to {name}", snapshot.bytes.len());
                        let parts = shared.get_or_insert_with(|| Arc::new(Parts::of(id, snapshot)));
                        Upload::Sending { parts: parts.clone(), next: 0 }
                    }
                    Err(reason) => Upload::Failed(reason.clone()),
                };
            }
        }
    }

    /// Returns the next message for a member.
    pub(super) fn poll(&mut self, to: UserName) -> Option<Message> {
        match self.0.get_mut(&to)? {
            Upload::Waiting(_) => None,
            Upload::Sending { parts, next } => {
                let message = parts.message(*next)?;
                *next += 1;
                Some(message)
            }
            Upload::Failed(reason) => {
                let reason = std::mem::take(reason);
                self.remove(to);
                Some(Message::CannotSave(reason))
            }
        }
    }

    pub(super) fn remove(&mut self, name: UserName) {
        self.0.remove(&name);
    }

    pub(super) fn retain(&mut self, is_fetching: impl Fn(UserName) -> bool) {
        self.0.retain(|&name, _| is_fetching(name));
    }
}
