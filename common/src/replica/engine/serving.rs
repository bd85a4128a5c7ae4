//! Sends snapshots to the members that ask for them. Those who ask at the same time share one.

use std::collections::BTreeMap;

use crate::base::id::UserName;
use crate::replica::local::Local;
use crate::replica::message::{Fetch, Message, Part};
use crate::replica::snapshot::{Head, Saved, Snapshot};

#[derive(Clone, Debug)]
enum Upload {
    Waiting(Fetch),
    Sending { id: u64, snapshot: Snapshot, next: u64 },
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
            Upload::Sending { id, snapshot, .. } if suits(&snapshot.head, &fetch) => {
                let next = fetch.resume.filter(|(begun, _)| begun == id).map_or(0, |(_, parts)| parts);
                Some(Upload::Sending { id: *id, snapshot: snapshot.clone(), next })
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
        for upload in self.0.values_mut() {
            if matches!(upload, Upload::Waiting(fetch) if suits(&saved.head, fetch)) {
                *upload = match saved.result.clone() {
                    Ok(snapshot) => Upload::Sending { id, snapshot, next: 0 },
                    Err(reason) => Upload::Failed(reason),
                };
            }
        }
    }

    pub(super) fn poll(&mut self, to: UserName) -> Option<Message> {
        match self.0.get_mut(&to)? {
            Upload::Waiting(_) => None,
            Upload::Sending { id, snapshot, next } => {
                let index = *next;
                let bytes = snapshot.part(index)?;
                *next += 1;
                let head = (*next == snapshot.part_count()).then(|| snapshot.head.clone());
                Some(Message::Part(Part { id: *id, index, bytes, head }))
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
