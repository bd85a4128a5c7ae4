//! Lists the users and open groups in reach, and notices nodes that can be heard but not reached.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury::wire::gossip::LanAnnouncement;
use decury_model::{GroupSummary, Notice, SessionEvent};

use crate::session::context::{Core, Part};

/// Time in which changes are collected for one list.
const LIST_AFTER: Duration = Duration::from_millis(300);
/// Time after which the first list follows even if it is empty.
const EMPTY_AFTER: Duration = Duration::from_secs(3);
/// Time in which a node that keeps announcing itself should have answered.
const ANSWERS_WITHIN: Duration = Duration::from_millis(2_500);
/// The number of silent nodes to watch. Announcements prove nothing, so they cost little and cause few notices.
const SILENT_MAX: usize = 16;
/// The shortest time between two hints about firewalls.
const HINT_EVERY: Duration = Duration::from_secs(300);

/// The state of the neighbourhood, as far as the user knows it.
#[derive(Clone, Debug)]
pub(crate) struct Nearby {
    listed: Option<SessionEvent>,
    list_at: Option<Instant>,
    /// Nodes without contact, with the address and the time of their first announcement.
    silent: BTreeMap<Incarnation, (IpAddr, Instant)>,
    quiet_until: Instant,
}

impl Nearby {
    pub(crate) fn new(core: &Core) -> Nearby {
        let list_at = core.config.lists_nearby.then_some(core.now + EMPTY_AFTER);
        Nearby { listed: None, list_at, silent: BTreeMap::new(), quiet_until: core.now }
    }

    /// Notes that peers or groups may have changed.
    pub(crate) fn update(&mut self, core: &Core) {
        self.silent.retain(|&node, _| core.endpoint.name_of(node).is_none());
        if core.config.lists_nearby && (self.listed.is_some() || core.endpoint.has_peers()) {
            self.list_at = self.list_at.into_iter().chain([core.now + LIST_AFTER]).min();
        }
    }

    /// Reports a node that announces itself again, although this one has greeted it before without an answer.
    pub(crate) fn handle_announcement(&mut self, core: &mut Core, from: SocketAddr, bytes: &[u8]) {
        let Some(LanAnnouncement { incarnation: node, port }) = LanAnnouncement::decode(bytes) else {
            return;
        };
        if node == core.endpoint.incarnation() || core.endpoint.name_of(node).is_some() {
            return;
        }
        if self.silent.len() == SILENT_MAX && !self.silent.contains_key(&node) {
            self.silent.pop_first();
        }
        let (address, since) = self.silent.entry(node).or_insert((from.ip(), core.now));
        // People know their IPv4 addresses better.
        if from.is_ipv4() {
            *address = from.ip();
        }
        if core.now.since(*since) >= ANSWERS_WITHIN && self.quiet_until <= core.now {
            self.quiet_until = core.now + HINT_EVERY;
            core.notice(None, Notice::Firewall { address: *address, ports: [port, core.config.port] });
        }
    }
}

impl Part for Nearby {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.list_at.map(|at| Wakeup { at, reason: "session: list who is nearby" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.list_at.take_if(|at| *at <= core.now).is_none() || core.phase.is_over() {
            return;
        }
        let is_closed =
            |user| core.endpoint.find(user).is_some_and(|it| core.is_strange_visitor(it.incarnation));
        let mut users = Vec::from_iter(core.users_in_reach());
        users.retain(|&user| user != core.config.name && !is_closed(user));
        // Here the name of an own secret group means that one.
        let groups =
            core.endpoint.known_groups().into_iter().filter(|group| !core.secrets.contains(group.name));
        let groups =
            groups.map(|group| GroupSummary::open(group.name, group.order, group.members.len())).collect();
        let list = SessionEvent::Nearby { users, groups };
        if self.listed.as_ref() != Some(&list) {
            core.emit(list.clone());
            self.listed = Some(list);
        }
    }
}
