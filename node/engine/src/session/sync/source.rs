//! Answers the queries of other nodes. Each has one query open, and a new one replaces it.

use std::collections::BTreeMap;

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::endpoint::{Correspondent, SendError};
use decury::identity::UserKey;
use decury_model::payload::sync::{
    Answer, PAGE_BYTES, PART_SIZE_MAX, PIECE_BYTES, Query, Run, Scope, SyncNote,
};
use decury_model::records::sync::{KeyFilter, Serving};
use decury_model::{Chat, StoreTask};

use super::peers::{chat_of, correspondent_key, scope_of};
use crate::session::context::Core;

/// The open queries of other nodes.
#[derive(Clone, Debug, Default)]
pub(crate) struct Source {
    askers: BTreeMap<Incarnation, Asker>,
}

#[derive(Clone, Debug)]
struct Asker {
    node: Correspondent,
    number: u32,
    scope: Scope,
    query: Query,
    /// Whether the store works for this node, on this query or an earlier one.
    is_reading: bool,
    /// Whether the store works on something else than the asker must get.
    is_outdated: bool,
    /// The rest of the encoded answer.
    unsent: Bytes,
}

impl Asker {
    /// Returns the conversation and the node's user, or the answer for a node that gets nothing now.
    fn access(&self, core: &Core) -> Result<(Chat, UserKey), Answer> {
        let node = self.node.incarnation;
        let chat = chat_of(core, self.node.name, self.scope).ok_or(Answer::Later)?;
        let key = core.endpoint.certificate(node).ok_or(Answer::Later)?.user;
        // A text whose withdrawal is not saved would still be in the file.
        if scope_of(core, chat, key) != Some(self.scope) || core.journal.is_in_trouble() {
            return Err(Answer::Later);
        }
        let takes_part = match chat {
            _ if key == core.me => core.devices.contains(node),
            Chat::User(user) => correspondent_key(core, user, node).is_some(),
            Chat::Group(group) => {
                let mut members = core.view(group).into_iter().flat_map(|view| view.members);
                members.any(|member| member.id.incarnation == node)
                    && core.member(group, key).belonging.is_listed()
            }
        };
        if takes_part { Ok((chat, key)) } else { Err(Answer::Nothing) }
    }

    fn begin(&mut self, core: &mut Core) {
        let answer = match (self.access(core), &self.query) {
            (Err(answer), _) => answer,
            (Ok((Chat::Group(group), key)), Query::Roster) => Answer::Roster {
                entries: core.roster_for(group, key).collect(),
                is_guest: core.config.is_guest,
            },
            (Ok((chat, key)), _) => match floor(core, chat, key) {
                Some(floor) => return self.read(core, chat, floor),
                // This node's own pull brings the floor.
                None => Answer::Later,
            },
        };
        self.unsent = answer.encode();
    }

    /// Passes the query to the store.
    fn read(&mut self, core: &mut Core, chat: Chat, floor: u64) {
        self.is_reading = true;
        core.journal.request(StoreTask::Serve(Box::new(Serving {
            node: self.node.incarnation,
            number: self.number,
            chat,
            floor,
            keys: chat.user().map(|user| key_filter(core, user, self.scope)),
            is_own: self.scope.is_own(),
            is_keyed: matches!(self.scope, Scope::OwnPrivate(..)),
            query: bounded(self.query.clone()),
        })));
    }

    /// Returns whether anything is left to do.
    fn send(&mut self, core: &mut Core) -> bool {
        while !self.unsent.is_empty() {
            let piece = self.unsent.slice(..self.unsent.len().min(PIECE_BYTES));
            let rest = self.unsent.slice(piece.len()..);
            let note = SyncNote::Piece(self.number, piece, rest.is_empty());
            match core.send_private(&self.node, note.encode()) {
                Ok(_) => self.unsent = rest,
                // A conversation with one node of a user ends that with another, so retries would end each other for ever.
                Err(SendError::Busy) => {
                    let is_preferred = |node: Correspondent| node.incarnation == self.node.incarnation;
                    return self.scope.is_own()
                        || core.endpoint.find(self.node.name).is_none_or(is_preferred);
                }
                Err(SendError::Size | SendError::NotAMember) => return false,
            }
        }
        self.is_reading
    }
}

/// Returns the sort time from which a user may read a conversation, once that is known.
fn floor(core: &Core, chat: Chat, user: UserKey) -> Option<u64> {
    match chat {
        Chat::Group(group) if user != core.me => core.rosters.get(group, user)?.floor,
        Chat::Group(_) | Chat::User(_) => Some(0),
    }
}

/// Returns the private messages that make up the conversation with a user.
fn key_filter(core: &Core, user: UserName, scope: Scope) -> KeyFilter {
    // After a wrong yes, nothing says to which of the two persons a message without a key belongs.
    let was_mistaken = core.people.key(user).is_some_and(|key| core.people.was_mistaken(key));
    KeyFilter { keys: core.people.keys_of(user), has_keyless: scope.is_own() || !was_mistaken }
}

fn bounded(mut query: Query) -> Query {
    match &mut query {
        Query::Parts { size, .. } => *size = PART_SIZE_MAX.min(*size),
        Query::Messages { bytes, .. } => *bytes = PAGE_BYTES.min(*bytes),
        Query::Roster | Query::Read | Query::List { .. } | Query::Withdrawn { .. } => {}
    }
    query
}

/// Adds an author's key, since a name loses its mark on the wire.
fn translate(core: &Core, run: &mut Run) {
    let key = if run.name == core.config.name { Some(core.me) } else { core.people.key(run.name) };
    run.key = key.filter(|_| run.proof.is_none());
}

impl Source {
    pub(super) fn handle_query(
        &mut self,
        core: &mut Core,
        node: Correspondent,
        (number, scope, query): (u32, Scope, Query),
    ) {
        let is_reading = self.askers.get(&node.incarnation).is_some_and(|asker| asker.is_reading);
        let mut asker =
            Asker { node, number, scope, query, is_reading, is_outdated: is_reading, unsent: Bytes::new() };
        if !is_reading {
            asker.begin(core);
        }
        self.askers.insert(asker.node.incarnation, asker);
        self.send(core);
    }

    pub(crate) fn handle_served(
        &mut self,
        core: &mut Core,
        (node, number): (Incarnation, u32),
        mut answer: Answer,
    ) {
        let Some(asker) = self.askers.get_mut(&node).filter(|asker| asker.is_reading) else { return };
        asker.is_reading = false;
        let is_outdated = std::mem::take(&mut asker.is_outdated) || asker.number != number;
        // The store may have read messages of a later view, in which the asker may be removed.
        match asker.access(core) {
            _ if is_outdated => asker.begin(core),
            Err(refusal) => asker.unsent = refusal.encode(),
            Ok((chat, _)) => {
                let shared = if asker.scope.is_own() { None } else { chat.group() };
                match &mut answer {
                    Answer::Messages { runs, .. } => {
                        *runs = std::mem::take(runs)
                            .into_iter()
                            .filter_map(|run| past_part(core, shared, run))
                            .collect();
                    }
                    Answer::KeyedMessages { runs, .. } => {
                        for (run, _) in runs.iter_mut() {
                            translate(core, run);
                        }
                    }
                    _ => {}
                }
                asker.unsent = answer.encode();
            }
        }
        self.send(core);
    }

    /// Sends as many pieces as the endpoint has room for.
    pub(crate) fn send(&mut self, core: &mut Core) {
        self.askers.retain(|_, asker| asker.send(core));
    }

    /// Gives up the messages of a conversation that are read for others, and have not left yet. Their askers try again.
    pub(crate) fn drop_answers(&mut self, core: &Core, chat: Chat) {
        for asker in self.askers.values_mut() {
            let has_texts = matches!(asker.query, Query::Messages { .. });
            if has_texts && chat_of(core, asker.node.name, asker.scope) == Some(chat) {
                asker.unsent.clear();
                asker.is_outdated = asker.is_reading;
            }
        }
    }

    pub(super) fn forget_absent(&mut self, core: &Core) {
        self.askers.retain(|node, asker| asker.is_reading || core.endpoint.certificate(*node).is_some());
    }
}

/// Returns a run as it travels, without the messages of a view that the asker shares. Multicast brings those.
fn past_part(core: &Core, shared: Option<GroupName>, mut run: Run) -> Option<Run> {
    let past =
        run.ids().take_while(|id| shared.is_none_or(|group| core.endpoint.is_past(group, *id))).count();
    if past < run.rows.len() {
        run.rows = run.rows.into_iter().take(past).collect();
        run.proof = None;
    }
    translate(core, &mut run);
    (past > 0).then_some(run)
}
