//! Fetches what other nodes have stored and this one lacks, in any conversation (`docs/internals/sync.md`).
//!
//! Each node only asks. It has one [`pull`] under way at a time, and [`source`] answers the others. Nothing about a pull is
//! stored: after an interruption, the next one finds what is still missing.

mod import;
mod peers;
mod pull;
mod source;
mod tally;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::machine::Wakeup;

use crate::model::journal_record::{HistoryEntry, KNOWN_USERS_MAX};
use crate::model::payload::sync::{Answer, News, Scope, SyncNote};
use crate::model::sync::Difference;
use crate::model::{Chat, JournalRecord, Notice, SessionEvent};
use crate::session::context::{Core, Effect, Part, SessionPhase};
use crate::session::groups::Groups;
use peers::{Due, PAUSE, Peer, PeerId, chat_of, schedule, scope_of};
use pull::{Pull, Turn};
use source::Source;

/// The longest pause after which a pull still leaves unknown messages to catching up.
const DEFERRED_UP_TO: Duration = Duration::from_secs(4);
/// The time without a new message after which doubtful sort times are compared.
const QUIET_FOR: Duration = Duration::from_secs(3);
/// The time after which a pull gives way to others that are due.
const TURN: Duration = Duration::from_secs(30);

/// The time in which the user's latest messages gather for another computer.
const GATHER_FOR: Duration = Duration::from_millis(20);

/// The exchange with other stores.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreSync {
    peers: BTreeMap<PeerId, Peer>,
    /// The private conversations that only another computer of the user has so far.
    announced: BTreeSet<UserName>,
    pull: Option<Pull>,
    /// The number of the last query.
    asked: u32,
    /// The conversations whose sort times are compared once they are quiet.
    unsure: BTreeMap<Chat, (Instant, u64)>,
    source: Source,
}

impl StoreSync {
    /// Notes which nodes have come into reach, or gone.
    pub(crate) fn look(&mut self, core: &mut Core, groups: &Groups, now: Instant) {
        let mut former = std::mem::take(&mut self.peers);
        for (id, mut peer) in peers::in_reach(core, groups, now, &self.announced) {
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
            schedule(&mut peer.pull, now + PAUSE, News::since(from));
        }
    }

    /// Offers a letter's message to its sender, who lacks it after restoring a backup, and may have compared already.
    pub(crate) fn handle_letter(&mut self, now: Instant, from: UserName, time: u64) {
        for (_, peer) in self.peers.iter_mut().filter(|(id, _)| id.0 == Chat::User(from)) {
            schedule(&mut peer.news, now + PAUSE, News::since(time));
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
        let Some(id) = groups.id(group) else { return };
        for (_, peer) in
            self.peers.iter().filter(|(its, peer)| its.0 == Chat::Group(group) && peer.member.is_some())
        {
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
                let peer = self.peer_in(core, groups, now, (user, node), scope);
                let known = peer.map(|peer| {
                    if peer.pulled_at.is_none() {
                        schedule(&mut peer.pull, now + PAUSE, News::since(0));
                    }
                    peer.node.clone()
                });
                let own = || core.devices.nodes.get(&node).map(|own| own.node.clone());
                let found = || core.endpoint.find(user).filter(|found| found.incarnation == node);
                if let Some(asker) = known.or_else(own).or_else(found) {
                    self.source.handle_query(core, groups, now, asker, (number, scope, query));
                }
            }
            SyncNote::Piece(number, bytes, is_last) => {
                if let Some(pull) = self.pull.as_mut().filter(|pull| pull.peer().1 == node) {
                    pull.handle_piece(core, now, number, &bytes, is_last);
                }
            }
            SyncNote::Changed(scope, news) => {
                let is_first = matches!(scope, Scope::OwnPrivate(..))
                    && chat_of(core, groups, user, scope)
                        .is_some_and(|chat| !core.sort_times.has_messages(chat));
                if let Some(peer) = self.peer_in(core, groups, now, (user, node), scope) {
                    // The first message of a conversation is as live as the later ones.
                    if is_first && news.is_live {
                        peer.pull = Some(Due { at: Some(now), news: News { from: 0, ..news } });
                    }
                    schedule(&mut peer.pull, if news.is_live { now } else { now + PAUSE }, news);
                }
            }
            SyncNote::Leaving(id) => {
                if let Some(group) = groups.with_id(id)
                    && let Some(key) = core.endpoint.certificate(node).map(|its| its.user)
                    && core.is_expected(group, user)
                {
                    core.expect_back(group, key, false);
                    core.notice(None, Notice::MemberLeft { group, user });
                }
            }
        }
    }

    /// Returns the peer that has sent a note. Another computer of the user may name a conversation that is new here.
    fn peer_in(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        (user, node): (UserName, Incarnation),
        scope: Scope,
    ) -> Option<&mut Peer> {
        if scope.is_own() != core.devices.contains(node) {
            return None;
        }
        let id = (chat_of(core, groups, user, scope)?, node);
        if let (Scope::OwnPrivate(name, key), Chat::User(user)) = (scope, id.0)
            && !self.peers.contains_key(&id)
            && self.announced.len() < KNOWN_USERS_MAX
        {
            core.note_key(name.unmarked(), key);
            self.announced.insert(user);
            self.look(core, groups, now);
        }
        self.peers.get_mut(&id)
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, now: Instant, user: UserName) {
        for (&id, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.node.name == user) {
            let at = peer.back_off(now);
            schedule(&mut peer.news, at, News::since(0));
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
        let pull = self.pull.as_ref().filter(|pull| pull.peer().0 == chat);
        let is_live = pull.is_some_and(|pull| pull.news().is_live);
        for message in messages {
            let to = (chat == Chat::User(message.from)).then_some(core.config.name);
            core.emit(SessionEvent::Backfill {
                chat,
                to,
                order,
                message: Box::new(message),
                is_live,
                again: false,
            });
        }
        if let Some(pull) = pull.filter(|_| !is_live)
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
            let from = self.unsure.get(&chat).map_or(from, |(_, known)| from.min(*known));
            self.unsure.insert(chat, (now + QUIET_FOR, from));
        }
        self.gather_for_devices(core, groups, now);
        self.send_news(core, groups, now);
        let Some(pull) = &mut self.pull else { return self.begin_pull(core, groups, now) };
        let (id, news) = (pull.peer(), pull.news());
        let is_awaited = || self.peers.values().any(|peer| peer.pull.is_some_and(|due| due.at.is_none()));
        let must_yield =
            self.peers.get(&id).and_then(|peer| peer.pulled_at).is_some_and(|at| now.since(at) > TURN)
                && is_awaited();
        let turn = pull.advance(core, groups, now, &mut self.asked, must_yield);
        let lowered = pull.take_lowered();
        if !lowered.is_empty() {
            core.push(Effect::ShareFacts);
        }
        for (peer_id, peer) in self.peers.iter_mut().filter(|(its, _)| its.0 == id.0) {
            for &(_, floor) in lowered.iter().filter(|(key, _)| *key == peer.key) {
                schedule(&mut peer.news, now, News::since(floor));
            }
            if let Some(from) = pull.changed_from().filter(|_| turn.is_last() && *peer_id != id) {
                // Below its floor, a member may ask for withdrawals. That is part of a whole comparison.
                let floor = id.0.group().and_then(|group| core.rosters.get(group, peer.key)?.floor);
                let is_below = floor.is_some_and(|floor| from < floor);
                schedule(&mut peer.news, now, if is_below { News::since(0) } else { News { from, ..news } });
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
                if let Some(group) = id.0.group().filter(|_| !news.is_live) {
                    core.append(JournalRecord::Synced { group });
                }
            }
            Turn::Failed => {
                let at = peer.back_off(now);
                schedule(&mut peer.pull, at, news);
            }
            _ => schedule(&mut peer.pull, now + PAUSE, news),
        }
        true
    }

    /// Begins the pull that has waited longest.
    fn begin_pull(&mut self, core: &Core, groups: &Groups, now: Instant) -> bool {
        let due = self.peers.iter_mut().filter(|(_, peer)| peer.pull.is_some_and(|due| due.at.is_none()));
        let possible =
            due.filter_map(|(&(chat, _), peer)| Some((chat, scope_of(core, groups, chat, peer.key)?, peer)));
        let Some((chat, scope, peer)) = possible.min_by_key(|(.., peer)| peer.pulled_at) else {
            return false;
        };
        let news = peer.pull.take().map_or(News::since(0), |due| due.news);
        peer.pulled_at = Some(now);
        peer.tally.begin(now);
        // Catching up brings nothing that comes through another computer.
        let defers_unknown = peer.pause <= DEFERRED_UP_TO && !scope.is_own() && !news.is_live;
        self.pull = Some(Pull::new(chat, scope, peer.node.clone(), peer.key, news, defers_unknown));
        true
    }

    /// Schedules the news for the user's other computers.
    fn gather_for_devices(&mut self, core: &mut Core, groups: &Groups, now: Instant) {
        while let Some((chat, news)) = core.devices.news.pop_first() {
            if chat.group().is_none()
                && !self.peers.iter().any(|(id, peer)| id.0 == chat && peer.key == core.me)
            {
                self.look(core, groups, now);
            }
            for (_, peer) in self.peers.iter_mut().filter(|(id, peer)| id.0 == chat && peer.key == core.me) {
                schedule(&mut peer.news, now + GATHER_FOR, news);
            }
        }
    }

    fn send_news(&mut self, core: &mut Core, groups: &Groups, now: Instant) {
        for (&(chat, _), peer) in &mut self.peers {
            if let Some(Due { at: None, news }) = peer.news
                && let Some(scope) = scope_of(core, groups, chat, peer.key)
            {
                peer.news = None;
                if core
                    .endpoint
                    .send_private(now, &peer.node, SyncNote::Changed(scope, news).encode())
                    .is_err()
                {
                    let at = peer.back_off(now);
                    schedule(&mut peer.news, at, news);
                }
            }
        }
    }
}

impl Part for StoreSync {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let due = self.peers.values().flat_map(|peer| [&peer.pull, &peer.news]).flatten();
        let quiet = self.unsure.values().map(|(at, _)| *at);
        let at = due
            .filter_map(|due| due.at)
            .chain(quiet)
            .chain(self.pull.as_ref().and_then(Pull::deadline))
            .min()?;
        Some(Wakeup { at, reason: "session: sync" })
    }

    fn handle_timeout(&mut self, _: &mut Core, now: Instant) {
        for (chat, (at, from)) in std::mem::take(&mut self.unsure) {
            if now < at {
                self.unsure.insert(chat, (at, from));
            } else {
                self.pull_again(now, chat, from);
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
