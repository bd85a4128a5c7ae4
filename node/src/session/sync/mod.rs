//! Fetches what other nodes have stored and this one lacks, in groups and private conversations (`docs/sync.md`).
//!
//! Each node only asks. It has one [`pull`] under way at a time, and [`source`] answers the others. Nothing about a pull is
//! stored: after an interruption, the next one finds what is still missing.

mod import;
mod pull;
mod source;
mod tally;

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, Incarnation, MemberId, UserName};
use decury::base::time::Instant;
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury::wire::SYNC;

use crate::model::journal_record::HistoryEntry;
use crate::model::payload::sync::{Answer, Scope, SyncNote};
use crate::model::sync::Difference;
use crate::model::{Chat, JournalRecord, Notice, SessionEvent};
use crate::session::context::{Core, Part, SessionPhase};
use crate::session::groups::{GroupState, Groups};
use pull::{Pull, Turn};
use source::Source;
use tally::Tally;

/// The time from meeting a node to the first query, in which views settle. Each failure doubles it, up to a limit.
const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The longest pause after which a pull still leaves unknown messages to catching up.
const DEFERRED_UP_TO: Duration = Duration::from_secs(4);
/// The time without a new message after which doubtful sort times are compared.
const QUIET_FOR: Duration = Duration::from_secs(3);
/// The time after which a pull gives way to others that are due.
const TURN: Duration = Duration::from_secs(30);

/// A conversation at another node.
type PeerId = (Chat, Incarnation);

/// The exchange with other stores.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreSync {
    peers: BTreeMap<PeerId, Peer>,
    pull: Option<Pull>,
    /// The number of the last query.
    asked: u32,
    /// The conversations whose sort times are compared once they are quiet.
    unsure: BTreeMap<Chat, Due>,
    source: Source,
}

#[derive(Clone, Debug)]
struct Peer {
    node: Correspondent,
    key: UserKey,
    /// Its stay, if the conversation is a group.
    member: Option<MemberId>,
    pull: Option<Due>,
    /// The news that this node has more to give.
    news: Option<Due>,
    pause: Duration,
    /// When its last pull began.
    pulled_at: Option<Instant>,
    tally: Tally,
}

/// Work that concerns the messages from a sort time on.
#[derive(Clone, Copy, Debug)]
struct Due {
    /// `None` once the time has come.
    at: Option<Instant>,
    from: u64,
}

/// Adds work to that which is due already.
fn schedule(due: &mut Option<Due>, at: Instant, from: u64) {
    let due = due.get_or_insert(Due { at: Some(at), from });
    due.from = due.from.min(from);
}

/// A node of the library has the capability too, but no card. Its program would get the notes as messages.
fn is_capable(core: &Core, node: Incarnation) -> bool {
    core.endpoint.card(node).is_some()
        && core.endpoint.shared_capabilities(node).is_some_and(|shared| shared.has(SYNC))
}

fn id_of(groups: &Groups, group: GroupName) -> Option<GroupId> {
    match groups.get(group) {
        Some(&GroupState::Member { id, .. }) => Some(id),
        _ => None,
    }
}

fn group_with(groups: &Groups, id: GroupId) -> Option<GroupName> {
    groups.joined().find(|group| id_of(groups, *group) == Some(id))
}

/// Returns how other nodes name a conversation, unless this node is between two views or two keys.
fn scope_of(core: &Core, groups: &Groups, chat: Chat) -> Option<Scope> {
    let Chat::Group(group) = chat else { return Some(Scope::Private) };
    let view = groups.view(core, group)?.id;
    (core.rosters.settled_view(group) == Some(view)).then_some(Scope::Group(id_of(groups, group)?, view))
}

/// Returns the conversation that a user means.
fn chat_of(groups: &Groups, user: UserName, scope: Scope) -> Option<Chat> {
    match scope {
        Scope::Group(id, _) => group_with(groups, id).map(Chat::Group),
        Scope::Private => Some(Chat::User(user)),
    }
}

impl Peer {
    fn new(now: Instant, node: Correspondent, key: UserKey, member: Option<MemberId>) -> Peer {
        let pull = Some(Due { at: Some(now + PAUSE), from: 0 });
        Peer { node, key, member, pull, news: None, pause: PAUSE, pulled_at: None, tally: Tally::default() }
    }

    /// Returns when to try again after a failure.
    fn back_off(&mut self, now: Instant) -> Instant {
        let pause = self.pause;
        self.pause = PAUSE_MAX.min(2 * pause);
        now + pause
    }
}

/// Returns the nodes that share a conversation with this one, and can sync it.
fn peers_in_reach(core: &Core, groups: &Groups, now: Instant) -> BTreeMap<PeerId, Peer> {
    let mut peers = BTreeMap::new();
    for group in groups.joined() {
        for member in groups.view(core, group).into_iter().flat_map(|view| view.members) {
            if let Some(key) = member.key.filter(|key| *key != core.me)
                && let Some(node) = core.endpoint.correspondent(group, member.id)
                && is_capable(core, node.incarnation)
            {
                peers.insert(
                    (Chat::Group(group), node.incarnation),
                    Peer::new(now, node, key, Some(member.id)),
                );
            }
        }
    }
    for user in core.endpoint.users_in_reach() {
        if let Some(node) = core.endpoint.find(user)
            && let Some(key) = correspondent_key(core, user, node.incarnation)
            && is_capable(core, node.incarnation)
        {
            let id = (Chat::User(user), node.incarnation);
            let mut peer = Peer::new(now, node, key, None);
            // With a mere acquaintance, the side that has messages begins.
            let is_member = groups.joined().any(|group| core.rosters.get(group, key).is_some());
            peer.pull.take_if(|_| !is_member && !core.sort_times.has_messages(id.0));
            peers.insert(id, peer);
        }
    }
    peers
}

/// Returns the key of a known user with whom private messages are synced. A visitor's conversations are not.
fn correspondent_key(core: &Core, user: UserName, node: Incarnation) -> Option<UserKey> {
    let key = core.endpoint.certificate(node)?.user;
    let has_visitor = core.host.is_some() || core.host_tag(node).is_some();
    let is_known = core.known_users.key(user) == Some(key) && key != core.me;
    (is_known && !has_visitor && !core.is_blocked(user, Some(key))).then_some(key)
}

impl StoreSync {
    /// Notes which nodes have come into reach, or gone.
    pub(crate) fn look(&mut self, core: &mut Core, groups: &Groups, now: Instant) {
        let mut former = std::mem::take(&mut self.peers);
        for (id, mut peer) in peers_in_reach(core, groups, now) {
            match former.remove(&id) {
                Some(known) if known.member == peer.member => peer = Peer { node: peer.node, ..known },
                known => {
                    peer.tally = known.map(|known| known.tally).unwrap_or_default();
                    if let (Chat::Group(group), _) = id {
                        core.expect_back(group, peer.key, true);
                    }
                }
            }
            self.peers.insert(id, peer);
        }
        for (id, mut peer) in former {
            peer.tally.end(core, id.0, peer.node.name);
            self.pull.take_if(|pull| pull.peer() == id);
        }
        self.source.forget_absent(core);
    }

    /// Compares a conversation with all its peers again, from a sort time on.
    pub(crate) fn pull_again(&mut self, now: Instant, chat: Chat, from: u64) {
        for (_, peer) in self.peers.iter_mut().filter(|(id, _)| id.0 == chat) {
            schedule(&mut peer.pull, now + PAUSE, from);
        }
    }

    /// Tells the members of a group that the user leaves it for good.
    pub(crate) fn announce_leave(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        group: GroupName,
    ) {
        let Some(id) = id_of(groups, group) else { return };
        for (_, peer) in self.peers.iter().filter(|(its, _)| its.0 == Chat::Group(group)) {
            _ = core.endpoint.send_private(now, &peer.node, SyncNote::Leaving(id).encode());
        }
    }

    /// Handles a note from a user's node.
    pub(crate) fn handle_note(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        (user, node): (UserName, Incarnation),
        note: SyncNote,
    ) {
        if core.phase.is_over() {
            return;
        }
        match note {
            SyncNote::Ask(number, scope, query) => {
                let Some(asker) = core.endpoint.find(user).filter(|found| found.incarnation == node) else {
                    return;
                };
                if scope == Scope::Private
                    && let Some(peer) = self.peers.get_mut(&(Chat::User(user), node))
                    && peer.pulled_at.is_none()
                {
                    schedule(&mut peer.pull, now + PAUSE, 0);
                }
                self.source.handle_query(core, groups, now, asker, (number, scope, query));
            }
            SyncNote::Piece(number, bytes, is_last) => {
                if let Some(pull) = self.pull.as_mut().filter(|pull| pull.peer().1 == node) {
                    pull.handle_piece(core, now, number, &bytes, is_last);
                }
            }
            SyncNote::Changed(scope, from) => {
                if let Some(peer) =
                    chat_of(groups, user, scope).and_then(|chat| self.peers.get_mut(&(chat, node)))
                {
                    schedule(&mut peer.pull, now + PAUSE, from);
                }
            }
            SyncNote::Leaving(id) => {
                if let Some(group) = group_with(groups, id)
                    && let Some(key) = core.endpoint.certificate(node).map(|its| its.user)
                    && core.is_expected(group, user)
                {
                    core.expect_back(group, key, false);
                    core.notice(None, Notice::MemberLeft { group, user });
                }
            }
        }
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, now: Instant, user: UserName) {
        for (&id, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.node.name == user) {
            let at = peer.back_off(now);
            schedule(&mut peer.news, at, 0);
            if let Some(pull) = self.pull.as_mut().filter(|pull| pull.peer() == id) {
                pull.fail();
            }
        }
    }

    pub(crate) fn handle_writable(&mut self, core: &mut Core, now: Instant) {
        self.source.send(core, now);
    }

    pub(crate) fn handle_served(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        query: (Incarnation, u32),
        answer: Answer,
    ) {
        self.source.handle_served(core, groups, now, query, answer);
    }

    pub(crate) fn handle_compared(&mut self, number: u32, difference: Option<Difference>) {
        if let Some(pull) = &mut self.pull {
            pull.handle_difference(number, difference);
        }
    }

    /// Reports the messages that the store has added.
    pub(crate) fn handle_backfilled(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        chat: Chat,
        messages: Vec<HistoryEntry>,
    ) {
        let (order, count) = (chat.group().map(|group| groups.order(core, group)), messages.len());
        for message in messages {
            let to = (chat == Chat::User(message.from)).then_some(core.config.name);
            core.emit(SessionEvent::Backfill { chat, to, order, message: Box::new(message), again: false });
        }
        if let Some(pull) = self.pull.as_ref().filter(|pull| pull.peer().0 == chat)
            && let Some(peer) = self.peers.get_mut(&pull.peer())
        {
            peer.tally.add(core, now, (chat, peer.node.name), count, pull.expected());
        }
    }

    /// Takes the next step. Call this only when the endpoint has no event. Returns false if there is none.
    pub(crate) fn advance(&mut self, core: &mut Core, groups: &Groups, now: Instant) -> bool {
        if !matches!(core.phase, SessionPhase::Running) {
            return false;
        }
        core.settle_rosters(now);
        while let Some((chat, from)) = core.sort_times.poll_unsure() {
            let from = self.unsure.get(&chat).map_or(from, |due| due.from.min(from));
            self.unsure.insert(chat, Due { at: Some(now + QUIET_FOR), from });
        }
        self.send_news(core, groups, now);
        let Some(pull) = &mut self.pull else { return self.begin_pull(core, groups, now) };
        let (id, from) = (pull.peer(), pull.from());
        let is_awaited = || self.peers.values().any(|peer| peer.pull.is_some_and(|due| due.at.is_none()));
        let must_yield =
            self.peers.get(&id).and_then(|peer| peer.pulled_at).is_some_and(|at| now.since(at) > TURN)
                && is_awaited();
        let turn = pull.advance(core, groups, now, &mut self.asked, must_yield);
        let lowered = pull.take_lowered();
        for (peer_id, peer) in self.peers.iter_mut().filter(|(its, _)| its.0 == id.0) {
            for &(_, floor) in lowered.iter().filter(|(key, _)| *key == peer.key) {
                schedule(&mut peer.news, now, floor);
            }
            if let Some(from) = pull.changed_from().filter(|_| turn.is_last() && *peer_id != id) {
                schedule(&mut peer.news, now, from);
            }
        }
        if !turn.is_last() {
            return turn == Turn::Worked;
        }
        self.pull = None;
        let Some(peer) = self.peers.get_mut(&id) else { return true };
        match turn {
            Turn::Finished => {
                peer.pause = PAUSE;
                peer.tally.end(core, id.0, peer.node.name);
                if let (Chat::Group(group), _) = id {
                    core.append(JournalRecord::Synced { group });
                }
            }
            Turn::Failed => {
                let at = peer.back_off(now);
                schedule(&mut peer.pull, at, from);
            }
            _ => schedule(&mut peer.pull, now + PAUSE, from),
        }
        true
    }

    /// Begins the pull that has waited longest.
    fn begin_pull(&mut self, core: &Core, groups: &Groups, now: Instant) -> bool {
        let due = self.peers.iter_mut().filter(|(_, peer)| peer.pull.is_some_and(|due| due.at.is_none()));
        let possible = due.filter_map(|(&(chat, _), peer)| Some((chat, scope_of(core, groups, chat)?, peer)));
        let Some((chat, scope, peer)) = possible.min_by_key(|(.., peer)| peer.pulled_at) else {
            return false;
        };
        let from = peer.pull.take().map_or(0, |due| due.from);
        peer.pulled_at = Some(now);
        peer.tally.begin(now);
        self.pull =
            Some(Pull::new(chat, scope, peer.node.clone(), peer.key, from, peer.pause <= DEFERRED_UP_TO));
        true
    }

    fn send_news(&mut self, core: &mut Core, groups: &Groups, now: Instant) {
        for (&(chat, _), peer) in &mut self.peers {
            if let Some(Due { at: None, from }) = peer.news
                && let Some(scope) = scope_of(core, groups, chat)
            {
                peer.news = None;
                if core
                    .endpoint
                    .send_private(now, &peer.node, SyncNote::Changed(scope, from).encode())
                    .is_err()
                {
                    let at = peer.back_off(now);
                    schedule(&mut peer.news, at, from);
                }
            }
        }
    }
}

impl Part for StoreSync {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let due = self
            .peers
            .values()
            .flat_map(|peer| [&peer.pull, &peer.news])
            .flatten()
            .chain(self.unsure.values());
        let at = due.filter_map(|due| due.at).chain(self.pull.as_ref().and_then(Pull::deadline)).min()?;
        Some(Wakeup { at, reason: "session: sync" })
    }

    fn handle_timeout(&mut self, _: &mut Core, now: Instant) {
        for (chat, due) in std::mem::take(&mut self.unsure) {
            if due.at.is_some_and(|at| now < at) {
                self.unsure.insert(chat, due);
            } else {
                self.pull_again(now, chat, due.from);
            }
        }
        for due in self.peers.values_mut().flat_map(|peer| [&mut peer.pull, &mut peer.news]).flatten() {
            due.at.take_if(|at| *at <= now);
        }
        if let Some(pull) = self.pull.as_mut().filter(|pull| pull.deadline().is_some_and(|at| at <= now)) {
            pull.fail();
        }
    }

    fn give_up(&mut self, _: &mut Core, _: Instant) {
        *self = StoreSync::default();
    }
}
