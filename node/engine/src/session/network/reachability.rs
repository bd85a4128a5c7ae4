//! Detects users that are online but out of this node's reach, and finds the reason.
//!
//! The tracker names the nodes of a group. If one of them is still out of reach a moment later, this node asks the
//! tracker for its address, twice. The first request makes both nodes send to each other at the same time, which
//! opens most firewalls and routers. If they share a group, the tracker may relay their datagrams from then on. The
//! second request shows whether the other node has contacted the tracker since. If it is signed in at another tracker
//! of a cluster, neither can relay. So one of the two signs in at its next tracker, until they meet (`moves`).
//! Only then is the user informed, because a crashed node says nothing about the network. The receiver of a private
//! message is located in the same way.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::limits::PEERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Correspondent, Reached};
use decury::machine::Wakeup;
use decury_model::base::obstacle::AbsenceCause;
use decury_model::{MemberSummary, Notice, Obstacle};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion, has_answered};
use decury_tracker::protocol::messages::{FoundUser, TrackerContact};

use crate::session::context::{Answer, Asker, Core, Effect, Part, People, Whereabouts};

/// Additional time after the suspicion time until the user is informed.
const GRACE: Duration = Duration::from_millis(250);
/// Time until the next request about a node that has not contacted the tracker.
const ASK_AGAIN: Duration = Duration::from_secs(1);
/// Number of times that each of two nodes changes its tracker to meet the other. It is enough for a cluster of five.
const MOVES_MAX: u32 = 4;
/// Time between requests about a node that was reported as unreachable.
const CHECK_EVERY: Duration = Duration::from_secs(15);

/// The nodes that are out of reach.
#[derive(Clone, Debug, Default)]
pub(crate) struct Reachability {
    absent: BTreeMap<Incarnation, AbsentNode>,
    /// The users that are being located.
    sought: BTreeSet<UserName>,
}

/// A node that is out of reach.
#[derive(Clone, Debug)]
struct AbsentNode {
    name: UserName,
    /// The groups that both nodes are in, each with whether the user was informed there.
    groups: BTreeMap<GroupName, bool>,
    since: Instant,
    /// The time of the next request, or `None` while the tracker has not answered the last one.
    ask_at: Option<Instant>,
    asked_at: Instant,
    /// When the first answer arrived.
    answered_at: Option<Instant>,
    /// Number of attempts to meet the node at one tracker.
    meetings: u32,
    /// Whether it had completed no handshake when it was last judged.
    is_unknown: bool,
    /// The reason, once known.
    why: Option<AbsenceCause>,
}

impl AbsentNode {
    fn new(now: Instant, name: UserName, ask_at: Option<Instant>) -> AbsentNode {
        AbsentNode {
            name,
            groups: BTreeMap::new(),
            since: now,
            ask_at,
            asked_at: now,
            answered_at: None,
            meetings: 0,
            is_unknown: false,
            why: None,
        }
    }

    /// Reports, once in each group, that the node cannot be reached.
    fn report(&mut self, core: &mut Core, obstacle: Obstacle) {
        for (&group, is_reported) in &mut self.groups {
            if !std::mem::replace(is_reported, true) {
                core.notice(None, Notice::Unreachable { group, user: self.name, obstacle });
            }
        }
    }
}

impl Reachability {
    /// Removes a group that this node has left.
    pub(crate) fn leave(&mut self, group: GroupName) {
        self.absent.values_mut().for_each(|absent| _ = absent.groups.remove(&group));
    }

    /// Removes another node from a group that it has left.
    pub(crate) fn forget(&mut self, group: GroupName, node: Incarnation) {
        if let Some(absent) = self.absent.get_mut(&node) {
            absent.groups.remove(&group);
        }
    }

    /// Starts to locate a user. [`Effect::Located`] follows.
    pub(crate) fn locate(&mut self, core: &mut Core, user: UserName) {
        self.sought.insert(user);
        core.ask(Asker::Reachability, TrackerQuestion::Find { user });
    }

    /// Watches a node. If there are too many, drops another one whose user is not sought.
    fn watch(&mut self, node: Incarnation, new: AbsentNode) -> &mut AbsentNode {
        if self.absent.len() >= PEERS_MAX && !self.absent.contains_key(&node) {
            let idle = self.absent.iter().find(|(_, absent)| !self.sought.contains(&absent.name));
            idle.map(|(&node, _)| node).map(|node| self.absent.remove(&node));
        }
        self.absent.entry(node).or_insert(new)
    }

    /// Watches a node that the tracker lists in one of this node's groups, since it should soon be in reach.
    pub(crate) fn expect_node(&mut self, core: &Core, group: GroupName, contact: &TrackerContact) {
        let node = contact.incarnation;
        if !core.endpoint.reaches(core.now, node) {
            let new = AbsentNode::new(core.now, contact.name, Some(core.now + core.config.suspect_after / 2));
            let soon = new.ask_at;
            let absent = self.watch(node, new);
            let is_known = absent.groups.contains_key(&group);
            absent.groups.entry(group).or_insert(false);
            if !is_known && absent.why.is_some() {
                absent.ask_at = absent.ask_at.min(soon);
            }
        }
    }

    /// Forgets nodes that have come into reach, and reports those whose users are sought.
    ///
    /// A node may be in reach before its name is known. The search for its user needs the entry until then.
    pub(crate) fn update(&mut self, core: &mut Core) {
        self.absent.retain(|&node, absent| {
            if self.sought.contains(&absent.name)
                && let Some(found) = core.endpoint.find(absent.name)
            {
                self.sought.remove(&absent.name);
                core.push(Effect::Located(absent.name, Whereabouts::InReach(Box::new(found))));
            }
            self.sought.contains(&absent.name) || !core.endpoint.reaches(core.now, node)
        });
    }

    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        let TrackerQuestion::Find { user } = answer.question else { return };
        self.update(core);
        match &answer.result {
            Ok(Reply::Found(found)) if found.contact.name == user => self.judge(core, found),
            Ok(Reply::Away { .. }) | Err(QuestionFailure::Refused(_)) => {
                self.absent.retain(|_, absent| absent.name != user)
            }
            _ => {
                let absent = self.absent.values_mut().filter(|absent| absent.name == user);
                absent.for_each(|absent| _ = absent.ask_at.get_or_insert(core.now + ASK_AGAIN));
            }
        }
        if self.sought.contains(&user)
            && let Some(whereabouts) = self.whereabouts(core, user, answer.result)
        {
            self.sought.remove(&user);
            core.push(Effect::Located(user, whereabouts));
        }
    }

    /// Decides where a user is. Returns `None` while the user's node may still come into reach.
    fn whereabouts(
        &self,
        core: &mut Core,
        name: UserName,
        result: Result<Reply, QuestionFailure>,
    ) -> Option<Whereabouts> {
        let (other, listed) = match &result {
            Ok(Reply::Found(found)) => {
                let its = core.endpoint.certificate(found.contact.incarnation);
                let user = its.map(|its| core.people.name_of(its.name, its.user));
                (user.filter(|user| !People::owns_name(*user)), Some(&found.contact))
            }
            _ => (core.namesake_in_reach(name), None),
        };
        // The tracker's answer may be older than what this node knows, or have the name of a node that is in reach.
        let listed = listed.filter(|it| {
            it.name == name && other.is_none() && core.endpoint.reaches(core.now, it.incarnation)
        });
        let listed = listed.map(|it| Correspondent {
            name,
            incarnation: it.incarnation,
            addresses: it.addresses.clone(),
        });
        Some(match (core.endpoint.find(name).or(listed), other, result) {
            (Some(node), ..) => {
                core.note_seen(name);
                Whereabouts::InReach(Box::new(node))
            }
            (_, Some(other), _) => Whereabouts::Namesake(other),
            (.., Ok(Reply::Away { key })) => Whereabouts::Away(key),
            (.., Ok(Reply::Found(found))) => Whereabouts::OutOfReach(
                found.key,
                self.absent.values().find(|absent| absent.name == name)?.why?,
            ),
            (.., result) => Whereabouts::Unknown(result.err().unwrap_or(QuestionFailure::Unavailable)),
        })
    }

    /// Determines why a node is out of reach although it is signed in at the tracker.
    fn judge(&mut self, core: &mut Core, found: &FoundUser) {
        let FoundUser { contact, is_elsewhere, .. } = found;
        let TrackerContact { incarnation: node, name, ref addresses } = *contact;
        let is_reached = core.endpoint.reaches(core.now, node);
        self.absent.retain(|&other, absent| absent.name != name || other == node && !is_reached);
        if is_reached {
            return;
        }
        if self.sought.contains(&name) && core.endpoint.find(name).is_none() {
            core.endpoint.look_for(core.now, node, addresses);
            self.watch(node, AbsentNode::new(core.now, name, None));
        }
        let Some(absent) = self.absent.get_mut(&node).filter(|absent| absent.ask_at.is_none()) else {
            return;
        };
        if !absent.groups.is_empty() {
            core.endpoint.allow_outside_relay(core.now, node);
        }
        let is_known = core.endpoint.certificate(node).is_some();
        let has_just_met = absent.is_unknown && is_known;
        absent.is_unknown = !is_known;
        let Some(answered_at) = absent.answered_at else {
            absent.answered_at = Some(core.now);
            absent.ask_at = Some(core.now.max(absent.since + core.endpoint.suspect_after() + GRACE));
            return;
        };
        let is_running = has_answered(found, absent.asked_at.since(answered_at));
        if is_running && *is_elsewhere && !absent.groups.is_empty() && absent.meetings < 2 * MOVES_MAX {
            let relayed = core.endpoint.reached_over_outside_relay(core.now);
            if moves(absent.meetings, core.endpoint.incarnation(), node, relayed) {
                core.tracker.change_tracker(core.now);
            }
            absent.meetings += 1;
            absent.ask_at = Some(core.now + ASK_AGAIN);
        } else if core.endpoint.answers(core.now, node) && !self.sought.contains(&name) {
            // Nothing blocks its datagrams. They are only slow, which the group reports with the round trip.
            absent.why = None;
            absent.ask_at = Some(core.now + CHECK_EVERY);
        } else if core.endpoint.is_outdated(core.now, node) {
            // The refusal has its own notice.
            absent.why = Some(AbsenceCause::Unreachable(Obstacle::Outdated));
            absent.ask_at = Some(core.now + CHECK_EVERY);
        } else if has_just_met {
            // On a slow link, the first proof of contact is still under way.
            absent.ask_at = Some(core.now + core.endpoint.suspect_after());
        } else if is_running {
            let obstacle = find_obstacle(&core.config.addresses, addresses);
            let cause =
                if absent.groups.is_empty() { AbsenceCause::Unreachable } else { AbsenceCause::CutOff };
            absent.why = Some(cause(obstacle));
            absent.ask_at = Some(core.now + CHECK_EVERY);
            absent.report(core, obstacle);
        } else {
            // Start again, because a machine that wakes up needs a moment.
            absent.why = Some(AbsenceCause::Silent);
            (absent.since, absent.answered_at, absent.ask_at) = (core.now, None, Some(core.now + ASK_AGAIN));
        }
    }

    /// Returns the members of a group that are known to be out of reach.
    pub(crate) fn absent_from(&self, group: GroupName) -> impl Iterator<Item = MemberSummary> + '_ {
        let absent = self.absent.values().filter(move |absent| absent.groups.contains_key(&group));
        absent.filter_map(|absent| match absent.why {
            Some(AbsenceCause::Unreachable(obstacle) | AbsenceCause::CutOff(obstacle)) => {
                Some(MemberSummary {
                    obstacle: Some(obstacle),
                    ..MemberSummary::new(absent.name, Reached::No)
                })
            }
            Some(AbsenceCause::Silent) | None => None,
        })
    }
}

impl Part for Reachability {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let at = self.absent.values().filter_map(|absent| absent.ask_at).min()?;
        Some(Wakeup { at, reason: "session: check an unreachable node" })
    }

    /// Asks the tracker for the nodes that are due.
    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_none_or(|wakeup| wakeup.at > core.now) {
            return;
        }
        self.update(core);
        self.absent.retain(|_, absent| {
            let is_due = absent.ask_at.is_some_and(|at| at <= core.now);
            !is_due || !absent.groups.is_empty() || self.sought.contains(&absent.name)
        });
        for absent in self.absent.values_mut() {
            if absent.ask_at.take_if(|at| *at <= core.now).is_some() {
                absent.asked_at = core.now;
                core.ask(Asker::Reachability, TrackerQuestion::Find { user: absent.name });
            }
        }
    }
}

/// Whether this node changes its tracker to meet `other`, after so many attempts.
///
/// The node with the larger number tries first. A node never leaves one of its `relayed` peers for a node with a
/// larger number. Otherwise it could move back and forth between the two without end.
fn moves(
    attempts: u32,
    me: Incarnation,
    other: Incarnation,
    mut relayed: impl Iterator<Item = Incarnation>,
) -> bool {
    let is_my_turn = (me > other) == (attempts < MOVES_MAX);
    is_my_turn && relayed.all(|peer| peer > other)
}

/// Determines the obstacle between nodes with these addresses.
fn find_obstacle(mine: &Addresses, theirs: &Addresses) -> Obstacle {
    let is_ipv4 = |address: &SocketAddr| address.is_ipv4();
    let (all_mine, all_theirs) = (mine.iter().all(is_ipv4), theirs.iter().all(is_ipv4));
    let is_loopback = |addresses: &Addresses| addresses.iter().all(|address| address.ip().is_loopback());
    if is_loopback(theirs) && !is_loopback(mine) {
        Obstacle::Loopback
    } else if all_mine && !theirs.iter().any(is_ipv4) || all_theirs && !mine.iter().any(is_ipv4) {
        Obstacle::Family { is_mine_ipv4: all_mine }
    } else if is_loopback(theirs) {
        Obstacle::BothLoopback
    } else {
        Obstacle::Blocked { port: mine.first().map_or(0, SocketAddr::port) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_take_turns_to_move_and_stay_with_their_smallest_relayed_peer() {
        let turns = |me, other, relayed: &[u64]| -> Vec<u32> {
            let relayed = relayed.iter().copied().map(Incarnation);
            (0..2 * MOVES_MAX)
                .filter(|&n| moves(n, Incarnation(me), Incarnation(other), relayed.clone()))
                .collect()
        };
        assert_eq!(turns(9, 5, &[]), [0, 1, 2, 3]);
        assert_eq!(turns(5, 9, &[]), [4, 5, 6, 7]);
        assert_eq!(turns(9, 5, &[6]), [0, 1, 2, 3]);
        assert_eq!(turns(9, 6, &[5]), [0; 0]);
    }

    #[test]
    fn the_obstacle_follows_from_the_addresses() {
        let addresses =
            |all: &[&str]| -> Addresses { all.iter().map(|address| address.parse().unwrap()).collect() };
        let (ipv4, ipv6) = (addresses(&["192.0.2.1:7"]), addresses(&["[2001:db8::1]:8"]));
        let both = addresses(&["192.0.2.2:9", "[2001:db8::2]:9"]);
        for (mine, theirs, expected) in [
            (&ipv4, &ipv6, Obstacle::Family { is_mine_ipv4: true }),
            (&ipv6, &ipv4, Obstacle::Family { is_mine_ipv4: false }),
            (&ipv4, &both, Obstacle::Blocked { port: 7 }),
            (&both, &ipv6, Obstacle::Blocked { port: 9 }),
            (&both, &addresses(&["127.0.0.1:1", "[::1]:1"]), Obstacle::Loopback),
            (&addresses(&["127.0.0.1:2"]), &addresses(&["127.0.0.1:1"]), Obstacle::BothLoopback),
        ] {
            assert_eq!(find_obstacle(mine, theirs), expected, "{mine:?} and {theirs:?}");
        }
    }
}
