//! Spreads the news of retired keys, and says what the user must decide about their successors (`docs/internals/keys.md`).

mod renewal;

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{Incarnation, UserName};
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury_model::payload::note::Note;
use decury_model::retirement::Retirement;
use decury_model::{ErrorCode, KeyNotice};

use crate::session::context::{Core, Effect, Part, Refusal};
pub(crate) use renewal::Renewal;

/// The number of users beyond the members of groups to whom a new key is announced.
const CORRESPONDENTS_MAX: usize = 128;

/// The user behind each node in reach, and the number of retirements that this node has gone through for it.
#[derive(Clone, Debug, Default)]
pub(crate) struct KeyNews(BTreeMap<Incarnation, (UserName, usize)>);

impl KeyNews {
    /// Sends the statements to the known users in reach. A retired key only learns of its own.
    pub(crate) fn share(&mut self, core: &mut Core) {
        if core.retirements.0.is_empty() {
            return;
        }
        self.0.retain(|node, _| core.knows_identities(*node));
        let others = core.users_in_reach().into_iter().filter_map(|user| core.endpoint.find(user));
        let nodes: Vec<Correspondent> = others.chain(core.endpoint.nodes_of(core.me)).collect();
        for node in nodes {
            let Some(key) = core.endpoint.certificate(node.incarnation).map(|its| its.user) else { continue };
            let is_retired = core.retirements.is_retired(key);
            let is_known = core.key_of(node.name) == Some(key) || core.rosters.lists(key) || is_retired;
            if !is_known || !core.knows_identities(node.incarnation) {
                continue;
            }
            let (_, told) = self.0.entry(node.incarnation).or_insert((node.name, 0));
            while let Some(retirement) = core.retirements.0.get(*told) {
                if let Some(statement) = retirement.statement.filter(|it| !is_retired || it.old == key)
                    && core
                        .endpoint
                        .send_private(core.now, &node, Note::KeyChange(Box::new(statement)).encode())
                        .is_err()
                {
                    break;
                }
                *told += 1;
            }
        }
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, user: UserName) {
        self.0.retain(|_, (told, _)| *told != user);
    }
}

impl Part for KeyNews {
    /// Asks again about the keys that the user has not decided on.
    fn announce(&mut self, core: &mut Core) {
        let handled = core.retirements.0.iter().filter(|retirement| retirement.is_handled);
        for name in handled.map(|retirement| retirement.name).collect::<BTreeSet<_>>() {
            report(core, name);
        }
    }
}

/// Sends a new statement on its way to those who are away, and tells the user.
pub(crate) fn spread(core: &mut Core, &Retirement { name, old, new, statement, .. }: &Retirement) {
    // The name must not fall to whoever shows a key first.
    if core.key_of(name).is_none() {
        core.note_key(name, old);
    }
    core.note_key(name, new);
    let Some(statement) = statement else { return };
    let mut readers = BTreeMap::new();
    let members = if new == core.me { core.rosters.expected() } else { core.rosters.companions(old) };
    for key in members {
        readers.extend(core.rosters.name_of(key).map(|name| (key, name)));
    }
    if new == core.me {
        let correspondents = core.sort_times.correspondents().take(CORRESPONDENTS_MAX);
        readers
            .extend(correspondents.filter_map(|user| Some((core.known_users.key(user)?, user.unmarked()))));
    }
    for (key, reader) in readers {
        if key != new && !core.retirements.is_retired(key) && core.capable_nodes(key).is_empty() {
            core.push(Effect::Announce(reader, key, Box::new(Note::KeyChange(Box::new(statement)))));
        }
    }
    report(core, name);
}

/// Tells the user if a name stands for a retired key.
fn report(core: &mut Core, name: UserName) {
    let Some(key) = core.key_of(name).filter(|key| core.retirements.is_retired(*key)) else { return };
    if key == core.me {
        return core.notice(None, KeyNotice::OwnKeyRetired);
    }
    let mut claims = Vec::new();
    for new in core.retirements.successors(key) {
        core.note_key(name, new);
        claims.push((core.name_of(name, new), core.me.safety_code(&new)));
    }
    match &claims[..] {
        [] => {}
        [(_, code)] => core.notice(None, KeyNotice::KeyRetired(name, code.clone())),
        _ => core.notice(None, KeyNotice::KeyConflict(name, claims)),
    }
}

/// Returns the new key that the user means with `!trust`, if there is one.
pub(crate) fn offered_key(core: &Core, user: UserName) -> Result<Option<UserKey>, Refusal> {
    let Some(key) = core.known_users.key(user).filter(|_| user.unmarked() != core.config.name) else {
        return Ok(None);
    };
    if user.is_marked() && core.retirements.is_retired(key) {
        return Err((
            ErrorCode::NotAllowed,
            format!("the key of {user} is retired, and cannot be trusted again").into(),
        ));
    }
    if user.is_marked() {
        return Ok(Some(key));
    }
    let claims = Vec::from_iter(core.retirements.successors(key));
    if claims.len() > 1 {
        let marked: Vec<String> =
            claims.iter().map(|key| format!("!trust {}", core.name_of(user, *key))).collect();
        let text =
            format!("several new keys claim to be {user}; compare codes, and type {}", marked.join(" or "));
        return Err((ErrorCode::KeyMismatch, text.into()));
    }
    Ok(claims.first().copied())
}
