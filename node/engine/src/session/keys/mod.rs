//! Spreads the news of retired keys (`docs/internals/keys.md`).

mod renewal;

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{Incarnation, UserName};
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury_model::payload::note::Note;
use decury_model::people::retirement::{Recantation, Retirement};
use decury_model::people::visit::HostTag;

use crate::session::context::{Core, Effect};
pub(crate) use renewal::Renewal;

/// The number of users beyond the members of groups to whom a new key is announced.
const CORRESPONDENTS_MAX: usize = 128;

/// What each node in reach has been told.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyNews(BTreeMap<Incarnation, Told>);

#[derive(Clone, Debug)]
struct Told {
    user: UserName,
    /// The number of recantations and retirements that this node has gone through for it.
    count: usize,
    /// Its fellow members, if it relies on this user for their keys. A new one may make an earlier answer matter.
    companions: BTreeSet<UserKey>,
}

/// Whether a user cannot compare codes: an unattended node, or a visitor of this user.
fn relies_on_others(core: &Core, user: UserKey) -> bool {
    let host = core.people.get(user).and_then(|person| person.host);
    core.people.is_unattended(user) || host == Some(HostTag::of(core.me))
}

/// Returns what a user may learn of a retirement. A retired key only learns of its own.
///
/// A user who cannot compare codes also learns which keys of fellow members this user has accepted. And
/// a user who has started afresh learns the own former key, while that key learns that it is shut out.
fn note_for(core: &Core, reader: UserKey, retirement: &Retirement) -> Option<Note> {
    let Retirement { name, old, new, statement, .. } = *retirement;
    if core.people.is_retired(reader) && old != reader {
        return None;
    }
    if let Some(statement) = statement {
        return Some(Note::KeyChange(Box::new(statement)));
    }
    let is_advice = relies_on_others(core, reader) && core.companions(reader).contains(&new);
    let is_shut_out = reader == old && new != core.me && !core.people.has_statement(old);
    (is_advice || is_shut_out || reader == new).then_some(Note::Accepted(name, old, new))
}

/// Returns what a user may learn of a recantation: all who may have heard of the yes hear of it.
fn recantation_for(core: &Core, reader: UserKey, recantation: &Recantation) -> Option<Note> {
    let Recantation { name, old, new, .. } = *recantation;
    let is_advice = relies_on_others(core, reader) && core.companions(reader).contains(&new);
    let is_told = (is_advice || [old, new].contains(&reader)) && !core.people.is_retired(reader);
    is_told.then_some(Note::Recanted(name, old, new))
}

impl KeyNews {
    /// Sends the news to the known users in reach.
    pub(crate) fn share(&mut self, core: &mut Core) {
        if !core.people.has_key_news() {
            return;
        }
        self.0.retain(|node, _| core.is_messenger(*node));
        let others = core.users_in_reach().into_iter().filter_map(|user| core.endpoint.find(user));
        let nodes: Vec<Correspondent> = others.chain(core.endpoint.nodes_of(core.me)).collect();
        for node in nodes {
            let Some(key) = core.endpoint.certificate(node.incarnation).map(|its| its.user) else { continue };
            let is_known = core.people.key(node.name) == Some(key)
                || core.shares_a_group(key)
                || core.people.is_retired(key);
            if !is_known || !core.is_messenger(node.incarnation) {
                continue;
            }
            let companions = if relies_on_others(core, key) { core.companions(key) } else { BTreeSet::new() };
            let new = Told { user: node.name, count: 0, companions };
            let told = self.0.entry(node.incarnation).or_insert(new.clone());
            if !told.companions.is_superset(&new.companions) {
                *told = new;
            }
            let known = core.people.recantations().count();
            let recanted =
                core.people.recantations().skip(told.count).map(|it| recantation_for(core, key, it));
            let retired = core.people.retirements().skip(told.count.saturating_sub(known));
            for note in Vec::from_iter(recanted.chain(retired.map(|it| note_for(core, key, it)))) {
                if let Some(note) = note
                    && core.endpoint.send_private(core.now, &node, note.encode()).is_err()
                {
                    break;
                }
                told.count += 1;
            }
        }
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, user: UserName) {
        self.0.retain(|_, told| told.user != user);
    }
}

/// Sends a new statement on its way to those who are away.
pub(crate) fn spread(core: &mut Core, &Retirement { old, new, statement, .. }: &Retirement) {
    let Some(statement) = statement else { return };
    let mut readers = BTreeMap::new();
    let members = if new == core.me { core.expected() } else { core.companions(old) };
    for key in members {
        readers.extend(core.rosters.name_of(key).map(|name| (key, name)));
    }
    if new == core.me {
        let correspondents = core.sort_times.correspondents().take(CORRESPONDENTS_MAX);
        readers.extend(correspondents.filter_map(|user| Some((core.people.key(user)?, user.into()))));
    }
    for (key, reader) in readers {
        if key != new && !core.people.is_retired(key) && core.capable_nodes(key).is_empty() {
            core.push(Effect::Announce(reader, key, Box::new(Note::KeyChange(Box::new(statement)))));
        }
    }
}
