//! Fetches what other nodes have stored and this one lacks, in any conversation (`docs/internals/sync.md`).
//!
//! Each node only asks. It has one [`pull`] under way, besides stalled ones, and [`source`] answers the others. Nothing about a
//! pull is stored: after an interruption, the next one finds what is still missing.

mod import;
mod peers;
mod pull;
mod source;
mod tally;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::messages::rows::Receipt;
use decury_model::payload::sync::{News, Query, Scope, SyncNote};
use decury_model::records::journal_record::KNOWN_USERS_MAX;
use decury_model::records::pin::{Pin, PinState};
use decury_model::records::sync::Difference;
use decury_model::{Accepted, Chat, JournalRecord, Origin};

use crate::session::context::{Core, Effect, Part, SessionPhase};
use peers::{Due, PAUSE, Peer, PeerId, chat_of, schedule, scope_of};
use pull::{Pull, PullError, Turn};
use source::Source;

/// The longest pause after which a pull still leaves unknown messages to catching up.
const DEFERRED_UP_TO: Duration = Duration::from_secs(4);
/// The time without a new message after which doubtful sort times are compared.
const QUIET_FOR: Duration = Duration::from_secs(3);
/// The time after which a pull gives way to others that are due.
const TURN: Duration = Duration::from_secs(30);

/// The number of pulls at one time. All but one of them were stalled when the last began.
const PULLS_MAX: usize = 3;
/// The number of conversations at computers out of reach that are remembered.
const PARTED_MAX: usize = 1_024;
/// The time in which the user's latest messages gather for another computer.
const GATHER_FOR: Duration = Duration::from_millis(20);

/// The exchange with other stores.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoreSync {
    peers: BTreeMap<PeerId, Peer>,
    /// The private conversations that only another computer of the user has so far.
    announced: BTreeSet<UserName>,
    /// The conversations at the user's other computers that were in reach, and are no longer.
    parted: VecDeque<PeerId>,
    /// A source answers one query at a time.
    pulls: BTreeMap<Incarnation, Pull>,
    /// The queries of nodes that cannot be answered yet, because another node of their user is still in reach.
    postponed: BTreeMap<Incarnation, (UserName, (u32, Scope, Query))>,
    /// The number of the last query.
    asked: u32,
    /// The conversations whose sort times are compared once they are quiet.
    unsure: BTreeMap<Chat, (Instant, u64)>,
    pub(crate) source: Source,
}

impl StoreSync {
    /// Notes which nodes have come into reach, or gone.
    pub(crate) fn look(&mut self, core: &mut Core) {
        let mut former = std::mem::take(&mut self.peers);
        for (id, mut peer) in peers::in_reach(core, &self.announced) {
            match former.remove(&id) {
                Some(known) if known.member == peer.member => peer = Peer { node: peer.node, ..known },
                known => peer.tally = known.map(|known| known.tally).unwrap_or_default(),
            }
            // That computer may not have noticed the parting, and then has no reason of its own to compare again.
            if let Some(place) = self.parted.iter().position(|parted| *parted == id) {
                self.parted.remove(place);
                schedule(&mut peer.news, core.now + PAUSE, News::since(0));
            }
            self.peers.insert(id, peer);
        }
        for (id, mut peer) in former {
            peer.tally.end(core, id.0, peer.node.name);
            self.pulls.retain(|_, pull| pull.peer() != id);
            if peer.key == core.me {
                self.parted.truncate(PARTED_MAX - 1);
                self.parted.push_front(id);
            }
        }
        self.source.forget_absent(core);
        for (node, (user, query)) in std::mem::take(&mut self.postponed) {
            self.handle_query(core, (user, node), query);
        }
    }

    /// Compares a conversation with all its peers again, from a sort time on.
    pub(crate) fn pull_again(&mut self, now: Instant, chat: Chat, from: u64) {
        for (_, peer) in self.peers.iter_mut().filter(|(id, _)| id.0 == chat) {
            schedule(&mut peer.pull, now + PAUSE, News::since(from));
        }
    }

    /// Lets this node and its peers compare a private conversation again, because its person has other keys now.
    pub(crate) fn handle_rekeyed(&mut self, core: &mut Core, user: UserName) {
        let chat = Chat::User(user);
        self.source.drop_answers(core, chat);
        for (_, peer) in self.peers.iter_mut().filter(|(id, _)| id.0 == chat) {
            schedule(&mut peer.pull, core.now + PAUSE, News::since(0));
            schedule(&mut peer.news, core.now + PAUSE, News::since(0));
        }
    }

    /// Lets the members compare a group again. Its letters may have messages that they lack, and they may have compared already.
    pub(crate) fn handle_group_letters(&mut self, core: &Core, group: GroupName) {
        for (_, peer) in self.peers.iter_mut().filter(|((chat, _), _)| *chat == Chat::Group(group)) {
            schedule(&mut peer.news, core.now + PAUSE, News::since(0));
        }
    }

    /// Starts the whole comparisons in which a changed pin passes the floors.
    pub(crate) fn handle_pin(&mut self, core: &Core, group: GroupName, pin: Pin) {
        if pin.state == PinState::Lacking {
            self.pull_again(core.now, Chat::Group(group), 0);
        }
        for (_, peer) in self.peers.iter_mut().filter(|((chat, _), _)| *chat == Chat::Group(group)) {
            let floor = core.rosters.get(group, peer.key).and_then(|entry| entry.floor);
            if floor > Some(pin.sort_time) {
                schedule(&mut peer.news, core.now + PAUSE, News::since(0));
            }
        }
    }

    /// Lets the user's other computers compare a whole group again, which includes its roster.
    pub(crate) fn share_floors(&mut self, core: &Core, group: GroupName) {
        let peers = self.peers.iter_mut().filter(|((chat, _), _)| *chat == Chat::Group(group));
        for (_, own) in peers.filter(|(_, peer)| peer.key == core.me) {
            schedule(&mut own.news, core.now + GATHER_FOR, News::since(0));
        }
    }

    /// Compares all conversations with their peers again.
    pub(crate) fn compare_anew(&mut self, now: Instant) {
        for peer in self.peers.values_mut().filter(|peer| peer.pulled_at.is_some()) {
            schedule(&mut peer.pull, now + PAUSE, News::since(0));
        }
    }

    /// Schedules the news that follows from messages, and from reading them. A pull passes on its own.
    pub(crate) fn handle_record(&mut self, core: &mut Core, record: &JournalRecord) {
        let (chat, news) = match *record {
            JournalRecord::Accepted(Accepted { chat, origin, ref messages, .. }) if !origin.is_synced() => {
                let time = messages.first().and_then(|(_, times)| times.sort_time.or(times.written));
                let news =
                    News { from: time.unwrap_or(0), is_live: time.is_some() && origin != Origin::CaughtUp };
                // The sender of a letter lacks it after restoring a backup, and may have compared already.
                if origin == Origin::Stored {
                    for (_, peer) in
                        self.peers.iter_mut().filter(|(id, peer)| id.0 == chat && peer.key != core.me)
                    {
                        schedule(&mut peer.news, core.now + PAUSE, News::since(news.from));
                    }
                }
                (chat, news)
            }
            JournalRecord::Read { chat, .. }
            | JournalRecord::Receipt { chat: chat @ Chat::User(_), receipt: Receipt::Delivered, .. } => {
                (chat, News::ABOUT_STATES)
            }
            _ => return,
        };
        if core.devices.is_empty() {
            return;
        }
        if chat.group().is_none() && !self.peers.iter().any(|(id, peer)| id.0 == chat && peer.key == core.me)
        {
            self.look(core);
        }
        for (_, peer) in self.peers.iter_mut().filter(|(id, peer)| id.0 == chat && peer.key == core.me) {
            let due = if news.is_live { &mut peer.live_news } else { &mut peer.news };
            schedule(due, core.now + GATHER_FOR, news);
        }
    }

    /// Whether more messages of a conversation may be on their way.
    pub(crate) fn is_pulling(&self, chat: Chat) -> bool {
        self.pulls.values().any(|pull| pull.peer().0 == chat && !pull.is_stalled())
    }

    /// Whether another computer of the user is in reach, and has nothing more to give.
    pub(crate) fn is_in_step_with_own(&self, core: &Core) -> bool {
        let own = Vec::from_iter(self.peers.iter().filter(|(_, peer)| peer.key == core.me));
        let is_pulled = |id: &PeerId| self.pulls.values().any(|pull| pull.peer() == *id);
        let has_met = core.devices.nodes.values().any(|own| own.status.is_some());
        has_met && own.iter().all(|(id, peer)| peer.pull.is_none() && !is_pulled(id))
    }

    /// Whether a conversation is synced with this node.
    pub(crate) fn shares(&self, chat: Chat, node: Incarnation) -> bool {
        self.peers.contains_key(&(chat, node))
    }

    /// Tells the members of a group that the user leaves it for good.
    pub(crate) fn announce_leave(&mut self, core: &mut Core, group: GroupName) {
        let Some(id) = core.groups.id(group) else { return };
        for (_, peer) in
            self.peers.iter().filter(|(its, peer)| its.0 == Chat::Group(group) && peer.member.is_some())
        {
            _ = core.send_private(&peer.node, SyncNote::Leaving(id).encode());
        }
    }

    /// Handles a note from a user's node.
    pub(crate) fn handle_note(
        &mut self,
        core: &mut Core,
        (user, node): (UserName, Incarnation),
        note: SyncNote,
    ) {
        if core.phase.is_over() {
            return;
        }
        match note {
            SyncNote::Ask(number, scope, query) => {
                self.handle_query(core, (user, node), (number, scope, query))
            }
            SyncNote::Piece(number, bytes, is_last) => {
                if let Some(pull) = self.pulls.get_mut(&node) {
                    pull.handle_piece(core, number, &bytes, is_last);
                }
            }
            SyncNote::Changed(scope, news) => match self.peer_in(core, (user, node), scope) {
                Some(peer) if news.is_live => {
                    peer.fresh = Some(peer.fresh.map_or(news, |known| known.and(news)))
                }
                Some(peer) => schedule(&mut peer.pull, core.now + PAUSE, news),
                None => {}
            },
            SyncNote::Leaving(id) => {
                if let Some(group) = core.groups.with_id(id)
                    && let Some(key) = core.endpoint.certificate(node).map(|its| its.user)
                {
                    let stay = core
                        .view(group)
                        .into_iter()
                        .flat_map(|view| view.members)
                        .find(|it| it.id.incarnation == node);
                    core.note_departure(group, key, stay.map(|member| member.id), core.time_of_day());
                }
            }
        }
    }

    fn handle_query(
        &mut self,
        core: &mut Core,
        (user, node): (UserName, Incarnation),
        query: (u32, Scope, Query),
    ) {
        let known = self.peer_in(core, (user, node), query.1).map(|peer| peer.node.clone());
        let own = || core.devices.nodes.get(&node).map(|own| own.node.clone());
        let found = || core.endpoint.find(user).filter(|found| found.incarnation == node);
        self.postponed.remove(&node);
        if let Some(asker) = known.or_else(own).or_else(found) {
            self.source.handle_query(core, asker, query);
        } else if core.endpoint.certificate(node).is_some() {
            self.postponed.insert(node, (user, query));
        }
    }

    /// Returns the peer that has sent a note. Another computer of the user may name a conversation that is new here.
    fn peer_in(
        &mut self,
        core: &mut Core,
        (user, node): (UserName, Incarnation),
        scope: Scope,
    ) -> Option<&mut Peer> {
        if scope.is_own() != core.devices.contains(node) {
            return None;
        }
        let id = (chat_of(core, user, scope)?, node);
        if let (Scope::OwnPrivate(name, key), Chat::User(user)) = (scope, id.0)
            && !self.peers.contains_key(&id)
            && self.announced.len() < KNOWN_USERS_MAX
        {
            core.update_people(|people| people.know(name, key));
            self.announced.insert(user);
            self.look(core);
        }
        let peer = self.peers.get_mut(&id)?;
        // This node may have left it to the peer to begin. The first comparison is a whole one, whatever the note is about.
        if peer.pulled_at.is_none() {
            schedule(&mut peer.pull, core.now + PAUSE, News::since(0));
        }
        Some(peer)
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, now: Instant, user: UserName) {
        for (&id, peer) in self.peers.iter_mut().filter(|(_, peer)| peer.node.name == user) {
            let at = peer.back_off(now);
            schedule(&mut peer.news, at, News::since(0));
            if let Some(pull) = self.pulls.get_mut(&id.1).filter(|pull| pull.peer() == id) {
                pull.fail(PullError::Unconfirmed);
            }
        }
    }

    pub(crate) fn handle_compared(&mut self, number: u32, difference: Option<Difference>) {
        if let Some(pull) = self.pulls.values_mut().find(|pull| pull.compares(number)) {
            pull.handle_difference(difference);
        }
    }

    /// Counts the earlier messages that the store has added.
    pub(crate) fn handle_added(&mut self, core: &mut Core, chat: Chat, count: usize) {
        let pulls = self.pulls.values().filter(|pull| pull.peer().0 == chat);
        if let Some(pull) = pulls.max_by_key(|pull| pull.recorded)
            && let Some(peer) = self.peers.get_mut(&pull.peer())
        {
            peer.tally.add(core, (chat, peer.node.name), count, pull.expected);
        }
    }

    /// Takes the next step. Call this only when the endpoint has no event. Returns false if there is none.
    pub(crate) fn advance(&mut self, core: &mut Core) -> bool {
        if !matches!(core.phase, SessionPhase::Running) {
            return false;
        }
        core.settle_rosters();
        while let Some((chat, from)) = core.sort_times.poll_unsure() {
            let from = self.unsure.get(&chat).map_or(from, |(_, known)| from.min(*known));
            self.unsure.insert(chat, (core.now + QUIET_FOR, from));
        }
        while let Some((group, from)) = core.sort_times.poll_caught_up() {
            self.share_foreign_times(core, group, from);
        }
        self.send_news(core);
        for node in Vec::from_iter(self.pulls.keys().copied()) {
            if self.continue_pull(core, node) {
                return true;
            }
        }
        self.pulls.len() < PULLS_MAX && self.pulls.values().all(Pull::is_stalled) && self.begin_pull(core)
    }

    /// Asks the others to compare again if times may have come from a member who does not sync. They may be lower than theirs.
    fn share_foreign_times(&mut self, core: &Core, group: GroupName, from: u64) {
        let Some(view) = core.view(group) else { return };
        let mut others = view.members.iter().filter(|member| member.key != Some(core.me));
        if others.all(|member| core.is_capable(member.id.incarnation)) {
            return;
        }
        for (_, peer) in self.peers.iter_mut().filter(|((chat, _), _)| *chat == Chat::Group(group)) {
            schedule(&mut peer.news, core.now + QUIET_FOR, News::since(from));
        }
    }

    /// Returns whether the pull from this node has done anything.
    fn continue_pull(&mut self, core: &mut Core, node: Incarnation) -> bool {
        let Some(pull) = self.pulls.get_mut(&node) else { return false };
        let (id, news) = (pull.peer(), pull.news);
        let is_awaited = || self.peers.values().any(Peer::is_due);
        let must_yield =
            self.peers.get(&id).and_then(|peer| peer.pulled_at).is_some_and(|at| core.now.since(at) > TURN)
                && is_awaited();
        let turn = pull.advance(core, &mut self.asked, must_yield);
        let lowered = std::mem::take(&mut pull.lowered);
        if !lowered.is_empty() {
            core.push(Effect::ShareFacts);
        }
        for (peer_id, peer) in self.peers.iter_mut().filter(|(its, _)| its.0 == id.0) {
            for &(_, floor) in lowered.iter().filter(|(key, _)| *key == peer.key) {
                schedule(&mut peer.news, core.now, News::since(floor));
                // Its roster can now lower other floors further.
                schedule(&mut peer.pull, core.now + PAUSE, News::since(0));
            }
            if turn.is_last()
                && *peer_id != id
                && let Some(from) = pull.changed_from
            {
                // Below its floor, a member may ask for withdrawals. That is part of a whole comparison.
                let floor = id.0.group().and_then(|group| core.rosters.get(group, peer.key)?.floor);
                let is_below = floor.is_some_and(|floor| from < floor);
                schedule(
                    &mut peer.news,
                    core.now,
                    if is_below { News::since(0) } else { News { from, ..news } },
                );
            }
        }
        if !turn.is_last() {
            return turn == Turn::Worked;
        }
        let has_brought_messages = self.pulls.remove(&node).is_some_and(|pull| pull.changed_from.is_some());
        // The conversation may be new here, and then also for the user's other computers.
        if has_brought_messages && id.0.group().is_none() && !core.devices.is_empty() {
            self.look(core);
        }
        let Some(peer) = self.peers.get_mut(&id) else { return true };
        match turn {
            Turn::Finished => {
                peer.pause = PAUSE;
                peer.tally.end(core, id.0, peer.node.name);
                if let Some(group) = id.0.group().filter(|_| !news.is_live) {
                    core.append(JournalRecord::Synced { group });
                }
                // A person who syncs with this computer gets all that it has, so nothing is left to recall.
                if peer.key != core.me
                    && let Some(user) = id.0.user()
                {
                    core.settle_elsewhere(user, |_| true);
                }
            }
            Turn::Failed(why) => {
                log::info!("sync with {} has failed, and will be tried again: {why}", peer.node.name);
                let at = peer.back_off(core.now);
                schedule(&mut peer.pull, at, news);
            }
            _ => schedule(&mut peer.pull, core.now + PAUSE, news),
        }
        true
    }

    /// Begins the pull that has waited longest.
    fn begin_pull(&mut self, core: &Core) -> bool {
        let due =
            self.peers.iter_mut().filter(|((_, node), peer)| peer.is_due() && !self.pulls.contains_key(node));
        let possible =
            due.filter_map(|(&(chat, _), peer)| Some((chat, scope_of(core, chat, peer.key)?, peer)));
        let Some((chat, scope, peer)) = possible.min_by_key(|(.., peer)| peer.pulled_at) else {
            return false;
        };
        let news = peer.fresh.take().or_else(|| Some(peer.pull.take()?.news)).unwrap_or(News::since(0));
        peer.pulled_at = Some(core.now);
        peer.tally.begin(core.now);
        // Catching up brings nothing that comes through another computer.
        let defers_unknown = peer.pause <= DEFERRED_UP_TO && !scope.is_own() && !news.is_live;
        let pull = Pull::new(core, chat, scope, peer.node.clone(), peer.key, news, defers_unknown);
        self.pulls.insert(peer.node.incarnation, pull);
        true
    }

    fn send_news(&mut self, core: &mut Core) {
        for (&(chat, _), peer) in &mut self.peers {
            let is_due = |due: &mut Due| due.at.is_none();
            if ![peer.live_news, peer.news].iter_mut().flatten().any(is_due) {
                continue;
            }
            let Some(scope) = scope_of(core, chat, peer.key) else { continue };
            let due = [peer.live_news.take_if(is_due), peer.news.take_if(is_due)];
            for Due { news, .. } in due.into_iter().flatten() {
                if core.send_private(&peer.node, SyncNote::Changed(scope, news).encode()).is_err() {
                    let at = peer.back_off(core.now);
                    schedule(&mut peer.news, at, news);
                }
            }
        }
    }
}

impl Part for StoreSync {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let due = self.peers.values().flat_map(|peer| [&peer.pull, &peer.news, &peer.live_news]).flatten();
        let quiet = self.unsure.values().map(|(at, _)| *at);
        let at = due
            .filter_map(|due| due.at)
            .chain(quiet)
            .chain(self.pulls.values().filter_map(|pull| pull.deadline(core)))
            .min()?;
        Some(Wakeup { at, reason: "session: sync" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        for (chat, (at, from)) in std::mem::take(&mut self.unsure) {
            if core.now < at {
                self.unsure.insert(chat, (at, from));
            } else {
                self.pull_again(core.now, chat, from);
            }
        }
        for due in self
            .peers
            .values_mut()
            .flat_map(|peer| [&mut peer.pull, &mut peer.news, &mut peer.live_news])
            .flatten()
        {
            due.at.take_if(|at| *at <= core.now);
        }
        for pull in self.pulls.values_mut() {
            pull.handle_timeout(core);
        }
    }

    fn give_up(&mut self, _: &mut Core) {
        *self = StoreSync::default();
    }
}
