//! The nodes with which this one syncs, and the names that both have for a conversation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{Incarnation, MemberId, UserName};
use decury::base::time::Instant;
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury_model::Chat;
use decury_model::payload::sync::{News, Scope};

use super::tally::Tally;
use crate::session::context::Core;

/// The time from meeting a node to the first query, in which views settle. Each failure doubles it, up to a limit.
pub(super) const PAUSE: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);

/// A conversation at another node.
pub(super) type PeerId = (Chat, Incarnation);

#[derive(Clone, Debug)]
pub(super) struct Peer {
    pub(super) node: Correspondent,
    pub(super) key: UserKey,
    /// Its stay, if it is in this node's view of a group.
    pub(super) member: Option<MemberId>,
    pub(super) pull: Option<Due>,
    /// What has just been written. It is fetched first, so that it does not come as a part of the past.
    pub(super) fresh: Option<News>,
    /// The news that this node has more to give.
    pub(super) news: Option<Due>,
    /// The news of what has just been written here. Joined with other news, it would make that a part of the past.
    pub(super) live_news: Option<Due>,
    pub(super) pause: Duration,
    /// When its last pull began.
    pub(super) pulled_at: Option<Instant>,
    pub(super) tally: Tally,
}

/// Work that concerns some messages.
#[derive(Clone, Copy, Debug)]
pub(super) struct Due {
    /// `None` once the time has come.
    pub(super) at: Option<Instant>,
    pub(super) news: News,
}

/// Adds work to that which is due already.
pub(super) fn schedule(due: &mut Option<Due>, at: Instant, news: News) {
    let due = due.get_or_insert(Due { at: Some(at), news });
    due.news = due.news.and(news);
}

impl Peer {
    fn new(now: Instant, node: Correspondent, key: UserKey, member: Option<MemberId>) -> Peer {
        let pull = Some(Due { at: Some(now + PAUSE), news: News::since(0) });
        Peer {
            node,
            key,
            member,
            pull,
            fresh: None,
            news: None,
            live_news: None,
            pause: PAUSE,
            pulled_at: None,
            tally: Tally::default(),
        }
    }

    pub(super) fn is_due(&self) -> bool {
        self.fresh.is_some() || self.pull.is_some_and(|due| due.at.is_none())
    }

    /// Returns when to try again after a failure.
    pub(super) fn back_off(&mut self, now: Instant) -> Instant {
        let pause = self.pause;
        self.pause = PAUSE_MAX.min(2 * pause);
        now + pause
    }
}

/// Returns how the user with this key names a conversation, unless this node is between two views or two keys.
pub(super) fn scope_of(core: &Core, chat: Chat, with: UserKey) -> Option<Scope> {
    match chat {
        Chat::User(user) if with == core.me => Some(Scope::OwnPrivate(user.into(), core.people.key(user)?)),
        Chat::User(user) => core.has_room_for(user).then_some(Scope::Private),
        Chat::Group(group) => {
            let (id, view) = (core.groups.id(group)?, core.view(group)?.id);
            let scope = if with == core.me { Scope::OwnGroup(id) } else { Scope::Group(id, view) };
            (core.rosters.settled_view(group) == Some(view)).then_some(scope)
        }
    }
}

/// Returns the conversation that a user means.
pub(super) fn chat_of(core: &Core, user: UserName, scope: Scope) -> Option<Chat> {
    match scope {
        Scope::Group(id, _) | Scope::OwnGroup(id) => core.groups.with_id(id).map(Chat::Group),
        Scope::Private => Some(Chat::User(user)),
        Scope::OwnPrivate(name, key) => Some(Chat::User(core.people.name_of(name, key))),
    }
}

/// Returns the key of a known user with whom private messages are synced. A visitor's conversations are not.
pub(super) fn correspondent_key(core: &Core, user: UserName, node: Incarnation) -> Option<UserKey> {
    let key = core.endpoint.certificate(node)?.user;
    let has_visitor = core.config.host.is_some() || core.host_tag(node).is_some();
    let is_known = core.people.key(user) == Some(key) && key != core.me;
    // One of the two may then have a copy of another person's conversation.
    let awaits_trust = core.people.is_unaccepted(user, key)
        || core.people.is_doubtful(user)
        || core.people.awaits_trust(user)
        || core.people.mistakes_me(key);
    (is_known && !has_visitor && !awaits_trust && !core.people.is_blocked(user, Some(key))).then_some(key)
}

/// Returns the nodes that share a conversation with this one, and can sync it.
pub(super) fn in_reach(core: &Core, announced: &BTreeSet<UserName>) -> BTreeMap<PeerId, Peer> {
    let mut peers = BTreeMap::new();
    for group in core.groups.joined() {
        for member in core.view(group).into_iter().flat_map(|view| view.members) {
            if let Some(key) = member.key.filter(|key| *key != core.me)
                && let Some(node) = core.endpoint.correspondent(group, member.id)
                && core.is_capable(node.incarnation)
            {
                peers.insert(
                    (Chat::Group(group), node.incarnation),
                    Peer::new(core.now, node, key, Some(member.id)),
                );
            }
        }
    }
    let members: BTreeSet<UserKey> = peers.values().map(|peer| peer.key).collect();
    for user in core.users_in_reach() {
        if let Some(node) = core.endpoint.find(user)
            && let Some(key) = correspondent_key(core, user, node.incarnation)
            && core.is_capable(node.incarnation)
            // The other user answers only one of this user's computers, and prefers a member of a view.
            && (core.devices.is_empty() || members.contains(&key))
        {
            let id = (Chat::User(user), node.incarnation);
            let mut peer = Peer::new(core.now, node, key, None);
            // With a mere acquaintance, the side that has messages begins.
            let is_member = core.groups.joined().any(|group| core.member(group, key).belonging.is_listed());
            peer.pull.take_if(|_| !is_member && !core.sort_times.has_messages(id.0));
            // The other user may have asked before, and was not told what has come from another computer since.
            // Or the user was refused, for a new key that was not trusted yet.
            if core.devices.has_met_any() || core.people.is_successor(key) {
                schedule(&mut peer.news, core.now + PAUSE, News::since(0));
            }
            peers.insert(id, peer);
        }
    }
    for own in core.devices.nodes.values().filter(|own| own.status.is_some()) {
        let shared = core
            .groups
            .joined()
            .filter(|group| core.groups.id(*group).is_some_and(|id| own.company(id).is_some()));
        let users = core.sort_times.correspondents().chain(announced.iter().copied());
        // The name that a key had before it was accepted would mean the person's conversation there.
        let users =
            users.filter(|user| core.people.key(*user).is_some() && core.people.current_name(*user) == *user);
        for chat in shared.map(Chat::Group).chain(users.map(Chat::User)) {
            let mut peer = Peer::new(core.now, own.node.clone(), core.me, None);
            // What was written while this node stood aside is new to the user, and no part of the past.
            if chat.group().is_some_and(|group| core.turns.is_moving(group)) {
                peer.fresh = Some(News { from: core.sort_times.highest_in(chat), is_live: true });
            }
            peers.insert((chat, own.node.incarnation), peer);
        }
    }
    peers
}
