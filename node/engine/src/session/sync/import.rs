//! Checks the messages that another store has sent, and passes them to this one.
//!
//! A withdrawal counts if it comes from its author, or with a signature of its own. A script that sends more than 256 messages at
//! once signs several together, and such a withdrawal then comes only from its author.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::endpoint::StoredMessage;
use decury::identity::UserKey;
use decury_model::messages::rows::Receipt;
use decury_model::messages::times::{self, Times};
use decury_model::payload::sync::{Exchange, Listed, Run, RunRow, Scope, Wish};
use decury_model::payload::{self, group_codec, private_codec};
use decury_model::records::private::UnconfirmedMessage;
use decury_model::{Chat, JournalRecord, Login, Origin};

use crate::session::context::Core;

/// What one answer adds to a conversation.
#[derive(Clone, Debug)]
pub(super) struct Page {
    chat: Chat,
    messages: Vec<(StoredMessage, Times)>,
    /// What is known about the private ones among them.
    exchanges: BTreeMap<MessageId, Exchange>,
    moved: Vec<Listed>,
}

/// Returns who has written a run, and whether that is proven. The source's word counts for its own messages, and that of the
/// user's other computer for all.
fn author(
    core: &Core,
    chat: Chat,
    scope: Scope,
    (source, key): (UserName, UserKey),
    run: &Run,
) -> Option<(UserName, bool)> {
    if scope.is_own() {
        let name = run.name;
        let from = match (chat, run.author()) {
            (_, Some(key)) => core.people.name_of(name, key),
            (Chat::User(user), None) => user,
            (Chat::Group(_), None) => name,
        };
        return Some((from, run.is_proven));
    }
    let is_sources = run.author() == Some(key) && Login::from(source).is_of(run.name);
    let (Chat::Group(group), Scope::Group(id, _)) = (chat, scope) else {
        return Some(if is_sources { (source, true) } else { (core.config.name, false) });
    };
    let members = core.endpoint.view(group)?.members;
    if members.iter().any(|member| member.id == run.sender && member.key != run.author()) {
        return None;
    }
    let name = run.name;
    let lineage = [&[id], core.published.earlier_ids(group)].concat();
    Some((
        run.author().map_or(name, |key| core.people.name_of(name, key)),
        is_sources || run.is_signed(&lineage),
    ))
}

impl Page {
    pub(super) fn of_moved(chat: Chat, moved: Vec<Listed>) -> Page {
        Page { chat, messages: Vec::new(), exchanges: BTreeMap::new(), moved }
    }

    /// Takes the wanted messages out of these runs, and their ids out of `wanted`. The others only complete signatures.
    pub(super) fn of_runs(
        core: &Core,
        (chat, scope): (Chat, Scope),
        source: (UserName, UserKey),
        runs: impl Iterator<Item = (Run, Option<Exchange>)>,
        wanted: &mut BTreeSet<MessageId>,
        wish: Wish,
    ) -> Page {
        let mut page = Page::of_moved(chat, Vec::new());
        let withdrawn_by = |row: &RunRow| payload::withdrawn_by(chat, &row.payload);
        let answered =
            |id, row: &RunRow| if wish == Wish::Withdrawals { withdrawn_by(row) } else { Some(id) };
        for (run, exchange) in runs {
            // Whatever the other person's node gives, that key has.
            let exchange = match scope {
                Scope::Private => Some(Exchange { correspondent: Some(source.1), is_unconfirmed: false }),
                _ => exchange,
            };
            if !run
                .ids()
                .zip(&run.rows)
                .any(|(id, row)| answered(id, row).is_some_and(|id| wanted.contains(&id)))
            {
                continue;
            }
            let Some((from, is_proven)) = author(core, chat, scope, source, &run) else { continue };
            let last = run.ids().last();
            for (id, row) in run.ids().zip(&run.rows) {
                if !answered(id, row).is_some_and(|id| wanted.remove(&id))
                    || (wish == Wish::Proofs && !is_proven)
                {
                    continue;
                }
                let message = StoredMessage {
                    id,
                    from,
                    clock: row.clock.iter().copied().collect(),
                    payload: row.payload.clone(),
                    // Nothing proves the user's own private messages, but a withdrawn text must not return.
                    proven: is_proven || (chat.group().is_none() && withdrawn_by(row).is_some()),
                    proof: run.proof.filter(|_| Some(id) == last).map(Arc::new),
                };
                let written =
                    if let Chat::Group(_) = chat { row.written } else { private_codec::written_at(id) };
                let sort_time = Some(times::believed(row.sort_time, written));
                page.messages.push((message, Times { written, sort_time }));
                page.exchanges.extend(exchange.map(|exchange| (id, exchange)));
            }
        }
        page.messages.sort_by_key(|(message, times)| (times.sort_time, message.id));
        page
    }

    /// Drops the messages that a later pull must bring. Returns whether there were any.
    pub(super) fn drop_early(
        &mut self,
        core: &Core,
        source: UserName,
        scope: Scope,
        defers_unknown: bool,
    ) -> bool {
        let (Some(group), before) = (self.chat.group(), self.messages.len()) else { return false };
        if defers_unknown {
            // The source is in this view, so its user's unknown messages are from another computer. No view brings those.
            self.messages.retain(|(message, _)| {
                message.from == source || core.endpoint.has_delivered(group, message.id)
            });
        } else if scope.is_own() {
            // Another computer of the user is in another view, and cannot leave out the messages of this one.
            self.messages.retain(|(message, _)| core.endpoint.is_past(group, message.id));
        }
        self.messages.len() < before
    }

    /// Passes the page to the store, and returns the lowest sort time in it. A group must have no unread event.
    pub(super) fn store(mut self, core: &mut Core, scope: Scope, is_fresh: bool) -> Option<u64> {
        let chat = self.chat;
        let moved = self.moved.iter().map(|moved| moved.sort_time);
        if let Some((lowest, highest)) = moved.clone().min().zip(moved.max()) {
            core.sort_times.note_past(chat, highest);
            // The source may have taken the former times meanwhile, and then has lower ones.
            core.sort_times.note_unsure(chat, lowest);
            core.append(JournalRecord::Moved(chat, self.moved));
            return Some(lowest);
        }
        let origin = Origin::Synced { is_fresh };
        let group = match chat {
            Chat::Group(group) => group,
            Chat::User(user) => return self.store_private(core, user, scope, origin),
        };
        let last = self.claim(core, group);
        let lowest = self.messages.first()?.1.sort_time;
        core.accept(chat, None, origin, self.messages);
        if !last.is_empty() {
            core.endpoint.learn_history(group, &last);
            core.append(JournalRecord::Known { group, last });
        }
        lowest
    }

    fn store_private(mut self, core: &mut Core, user: UserName, scope: Scope, origin: Origin) -> Option<u64> {
        let exchange_of = |id| self.exchanges.get(&id).copied().unwrap_or_default();
        // These are stored already, and were only asked for again to learn whether they are confirmed.
        self.messages.retain(|(message, _)| !core.elsewhere.has(message.id));
        core.settle_elsewhere(user, |id| {
            self.exchanges.get(&id).is_some_and(|exchange| !exchange.is_unconfirmed)
        });
        // One of the two computers may not know the user's latest answer about keys yet. They compare again once it does.
        let keys = core.people.keys_of(user);
        self.messages.retain(|(message, _)| {
            exchange_of(message.id).correspondent.is_none_or(|key| keys.contains(&key))
        });

        let lowest = self.messages.first()?.1.sort_time;
        let key_of = |(message, _): &(StoredMessage, Times)| exchange_of(message.id).correspondent;
        for same_key in self.messages.chunk_by(|one, next| key_of(one) == key_of(next)) {
            core.accept(self.chat, key_of(&same_key[0]), origin, same_key.to_vec());
        }
        let me = core.config.name;
        for (StoredMessage { id, payload: text, .. }, _) in
            self.messages.into_iter().filter(|(it, _)| it.from == me)
        {
            let Exchange { correspondent: key, is_unconfirmed } = exchange_of(id);
            if scope == Scope::Private {
                core.record_fate(user, id, Receipt::Delivered);
            } else if is_unconfirmed && id.sender.incarnation != core.endpoint.incarnation() {
                core.note_unconfirmed_elsewhere(UnconfirmedMessage {
                    to: user,
                    key,
                    id,
                    text,
                    is_elsewhere: true,
                });
            }
        }
        lowest
    }

    /// Returns each sender's last message that the group does not know. It must not deliver these later.
    ///
    /// That also ends catching up on the sender's earlier ones. So amendments, of which a second copy is harmless, do not count.
    fn claim(&mut self, core: &Core, group: GroupName) -> Vec<MessageId> {
        let is_known = |id| core.endpoint.has_delivered(group, id);
        // Otherwise the source could take the place of a present member's next message.
        self.messages.retain(|(it, _)| it.proven || core.endpoint.is_past(group, it.id));
        let mut last = BTreeMap::new();
        let is_line = |message: &StoredMessage| group_codec::is_line(&message.payload);
        for (message, _) in self.messages.iter().filter(|(it, _)| is_line(it) && !is_known(it.id)) {
            let count = last.entry(message.id.sender).or_insert(0);
            *count = message.id.count.max(*count);
        }
        last.into_iter().map(|(sender, count)| MessageId { sender, count }).collect()
    }
}
