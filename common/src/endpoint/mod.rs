//! The library's main interface: one node with its mesh and its groups, as one [`Machine`].
//!
//! [`Endpoint`] routes. It passes a datagram's frames to the mesh and to the groups that they name, and the mesh's
//! events to every group. It packs all that is due for one peer into as few datagrams as possible.

mod api;
mod app_datagrams;
mod cards;
mod casts;
mod conversations;
mod counting;
mod direct;
mod discovery;
mod events;
mod flow;
mod former_groups;
mod group_history;
mod group_rules;
mod handles;
mod inspection;
mod links;
mod opening;
mod reachability;
mod receive;
mod refusals;
mod relay;
mod rest;
mod schedule;
mod secret;
mod sender_check;
mod texts;
mod transmit;
mod user_names;
mod versions;
mod watched;

use std::collections::BTreeMap;
use std::net::SocketAddr;

use bytes::Bytes;

pub use crate::channel::Protection;
pub use crate::group::{
    Batch, Cause, Delivery, Event, Former, HeldMessage, Known, MemberStatus, Message, MissingNumber,
    OrderState, Priority, QueuedMessage, Reached, SendError, Spread, StoredMessage, VectorClock, ViewInfo,
    ViewMember, WaitsFor,
};
pub use crate::mesh::Latency;
pub use api::{Config, Correspondent, FoundGroup, JoinError, JoinGroup, KnownGroup, Stats, Traffic};
pub use app_datagrams::ReceivedDatagram;
#[doc(hidden)]
pub use direct::{DirectKind, RequestNumber, Tag};
#[doc(hidden)]
pub use handles::Handles;
pub use inspection::LastAudit;
pub use links::{BadLink, PeerLink};
pub use opening::{Listing, Opening, founding_delay};
pub(crate) use texts::{TextArrival, TextId};
pub use versions::ForeignDatagram;

use crate::base::address::Addresses;
use crate::base::id::{GroupId, GroupName, Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{GROUPS_MAX, HISTORY_MAX, RECEIVE_BUFFER};
use crate::base::member::NodeContact;
use crate::base::payloads::Payloads;
use crate::base::recent::Recent;
use crate::base::rng::Rng;
use crate::base::time::Instant;
use crate::channel::Channel;
use crate::gossip::Gossip;
use crate::group::{Group, GroupSettings, HistorySettings, Remembered};
use crate::identity::Member;
use crate::machine::{Machine, Transmit, Wakeup};
use crate::mesh::{ClockOffset, Mesh};
use crate::order::ProposalRule;
use app_datagrams::AppDatagrams;
use conversations::Conversations;
use former_groups::FormerGroups;
use refusals::RefusalQueue;
use relay::Relay;
use schedule::{EventCursor, OutsideDeadlines, Sweep, TransmitScheduler};
use user_names::UserNames;
use watched::Watched;

/// A node as a state machine: its groups, its peers and its private conversations.
///
/// A program passes it datagrams and the time, as the functions of [`Machine`] describe. Here a loop stands for the
/// network between two nodes:
///
/// ```
/// use std::time::Duration;
///
/// use decury::{Config, Endpoint, Event, Instant, Machine, Order};
///
/// let addresses = ["10.0.0.1:7401".parse()?, "10.0.0.2:7401".parse()?];
/// let lobby = "lobby".parse()?;
/// let mut now = Instant::ZERO;
///
/// let mut nodes = Vec::new();
/// for (n, name) in ["ann", "bob"].into_iter().enumerate() {
///     let mut config = Config::new(name.parse()?, [n as u8; 32]); // a program draws these bytes at random
///     config.addresses.push(addresses[n]);
///     let mut node = Endpoint::new(config, now);
///     node.add_peer(now, addresses[1 - n]);
///     node.join(now, lobby, Order::Causal)?;
///     nodes.push(node);
/// }
///
/// let mut received = Vec::new();
/// while received.len() < 2 {
///     now += Duration::from_millis(1);
///     for n in 0..2 {
///         nodes[n].handle_timeout(now);
///         while let Some(transmit) = nodes[n].poll_transmit(now) {
///             for datagram in transmit.datagrams() {
///                 nodes[1 - n].handle_datagram(now, addresses[n], &mut datagram.to_vec());
///             }
///         }
///         while let Some(event) = nodes[n].poll_event() {
///             match event {
///                 Event::Joined { view, .. } | Event::View { view, .. } if view.members.len() == 2 => {
///                     if n == 1 {
///                         nodes[n].send(now, lobby, "hello".into())?;
///                     }
///                 }
///                 Event::Message(message) => received.push((n, message.text().into_owned())),
///                 _ => {}
///             }
///         }
///     }
/// }
/// // The sender delivers its message too.
/// assert_eq!(received, [(1, "hello".to_owned()), (0, "hello".to_owned())]);
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
pub struct Endpoint {
    me: Incarnation,
    config: Config,
    channel: Channel,
    mesh: Watched<Mesh>,
    gossip: Watched<Gossip>,
    /// The views that the gossip knows of.
    announced_views: Vec<(GroupId, ViewId)>,
    groups: Watched<BTreeMap<GroupId, Group>>,
    conversations: Watched<Conversations>,
    datagrams: Watched<AppDatagrams>,
    cards: Watched<cards::Cards>,
    names: Watched<UserNames>,
    rules: Watched<group_rules::GroupRules>,
    former: FormerGroups,
    history: HistorySettings,
    /// Groups that the application has left before any member was found.
    cancelled: Vec<GroupName>,
    /// The size of the socket's receive buffer that the peers may use, in bytes.
    buffer: u32,
    /// Whether the peers may send this node batches.
    takes_batches: bool,
    /// Whether new groups use IP multicast.
    uses_casts: bool,
    /// How new groups propose priorities.
    proposal_rule: ProposalRule,
    rng: Rng,
    joins: u32,
    refusals: Watched<RefusalQueue>,
    /// Datagrams that other nodes send each other through this one.
    relay: Relay,
    schedule: TransmitScheduler,
    cursor: EventCursor,
    now: Instant,
    stats: Stats,
    traffic: Traffic,
    /// The newest datagram that is not Decury's or has another version.
    foreign: Option<ForeignDatagram>,
    /// The latest texts that people have written to this program.
    texts: Recent<TextId, ()>,
}

impl Endpoint {
    /// Creates a node that is in no group yet.
    pub fn new(mut config: Config, now: Instant) -> Endpoint {
        config.suspect_after = config.usable_suspect_after();
        let node = config.protection.incarnation();
        let id = MemberId { incarnation: node, join: 0 };
        let proof = config.protection.proof();
        let me = Member { id, name: config.name, addresses: config.addresses.clone(), proof };
        let mut rng = Rng::from_seed(config.seed);
        let gossip = Gossip::new(node, config.name, config.addresses.clone(), rng.fork().bits());
        Endpoint {
            me: node,
            gossip: Watched::new(gossip),
            announced_views: Vec::new(),
            conversations: Watched::new(Conversations::new(me)),
            datagrams: Watched::new(AppDatagrams::default()),
            cards: Watched::new(cards::Cards::default()),
            names: Watched::new(UserNames::default()),
            rules: Watched::new(group_rules::GroupRules::default()),
            channel: Channel::new(config.protection.clone(), config.limits),
            mesh: Watched::new(Mesh::new(node, config.suspect_after, rng.fork().bits())),
            groups: Watched::new(BTreeMap::new()),
            former: FormerGroups::default(),
            history: HistorySettings::new(config.history, config.store),
            cancelled: Vec::new(),
            buffer: RECEIVE_BUFFER as u32,
            takes_batches: true,
            uses_casts: false,
            proposal_rule: ProposalRule::default(),
            rng,
            joins: 0,
            refusals: Watched::new(RefusalQueue::default()),
            relay: Relay::default(),
            schedule: TransmitScheduler::default(),
            cursor: EventCursor::default(),
            now,
            stats: Stats::default(),
            traffic: Traffic::default(),
            foreign: None,
            texts: Recent::new(texts::TEXTS_MAX),
            config,
        }
    }

    /// Returns this node's incarnation.
    pub fn incarnation(&self) -> Incarnation {
        self.me
    }

    /// Joins a group through the given contacts, or founds it if there are none.
    ///
    /// For programs that learn the contacts elsewhere, such as from a tracker. [`Event::Joined`] or [`Event::Refused`]
    /// follows.
    pub fn join_through(&mut self, now: Instant, join: JoinGroup) -> Result<MemberId, JoinError> {
        self.start_group(now, join, None, |_| {})
    }

    /// Starts a stay in a group, which `prepare` changes before its first step.
    fn start_group(
        &mut self,
        now: Instant,
        join: JoinGroup,
        latest: Option<usize>,
        prepare: impl FnOnce(&mut Group),
    ) -> Result<MemberId, JoinError> {
        if self.groups.contains_key(&join.id) || self.group(join.name).is_some() {
            return Err(JoinError::Already);
        }
        if self.groups.len() >= GROUPS_MAX {
            return Err(JoinError::TooManyGroups);
        }
        let id = MemberId { incarnation: self.me, join: self.joins };
        self.joins += 1;
        let (addresses, proof) = (self.config.addresses.clone(), self.config.protection.proof());
        let me = Member { id, name: self.config.name, addresses, proof };
        let Config { suspect_after, deliveries, .. } = self.config;
        let mut history = self.history;
        history.latest = latest.unwrap_or(history.latest).min(HISTORY_MAX);
        if latest == Some(0) {
            history.bounds.store = 0;
        }
        let settings = GroupSettings { suspect_after, history, deliveries, seed: self.rng.bits() };
        let former = Remembered::of(self.former.take(join.name), join.id);
        let mut group = Group::new(now, join.name, join.id, me, join.order, former, settings);
        group.set_proposal_rule(self.proposal_rule);
        // Labels are made from cards, so only a node with a card writes them.
        if self.stamp(self.me).is_some() {
            group.expect_labels();
        }
        if let Protection::Sealed(keys) = &self.config.protection {
            group.sign(now, keys.user().clone());
        }
        if let Some(rng) = self.uses_casts.then(|| self.channel.fork_rng()).flatten() {
            group.use_casts(rng);
        }
        for contact in &join.contacts {
            group.add_contact(now, contact.incarnation, &contact.addresses);
        }
        prepare(&mut group);
        self.groups.insert(join.id, group);
        self.schedule.handle_command(now);
        self.advance(now, |group| group.id() == join.id);
        Ok(id)
    }

    /// Makes the current attempt to join a group fail with [`Event::Refused`] if no contact is in the group.
    ///
    /// Without this call, the node founds the group then.
    pub fn require_members(&mut self, group: GroupName) {
        if let Some(group) = self.group_mut(group) {
            group.require_members();
        }
    }

    /// Sets whether this node gives another view of a group time to admit a joiner first.
    #[doc(hidden)]
    pub fn set_hesitant(&mut self, group: GroupName, is_on: bool) {
        if let Some(group) = self.group_mut(group) {
            group.set_hesitant(is_on);
        }
    }

    /// Keeps this node from founding the group before these contacts have answered, or `until` has come.
    #[doc(hidden)]
    pub fn await_members(&mut self, group: GroupName, nodes: &[Incarnation], until: Instant) {
        if let Some(group) = self.group_mut(group) {
            group.await_members(nodes, until);
        }
    }

    /// Keeps this node from founding a group that it still seeks before this time.
    #[doc(hidden)]
    pub fn delay_founding(&mut self, group: GroupName, until: Instant) {
        if let Some(group) = self.group_mut(group).filter(|group| group.is_sought()) {
            group.found_after(until);
        }
    }

    /// Adds nodes that are said to be in the group. Nodes that are already known do no harm.
    pub fn add_contacts(&mut self, now: Instant, group: GroupName, contacts: &[NodeContact]) {
        if let Some(group) = self.group_mut(group) {
            for contact in contacts {
                group.add_contact(now, contact.incarnation, &contact.addresses);
            }
        }
        self.advance(now, |known| known.name() == group);
    }

    /// Whether a node of a group is in reach, in whichever view it is. Returns `None` once the group has forgotten it.
    pub(crate) fn reaches_in(&self, group: GroupName, node: Incarnation) -> Option<bool> {
        self.group(group)?.knows(node).then(|| self.mesh.knows(node) && !self.mesh.suspects(node))
    }

    /// Probes a node at once, because it is said to be gone.
    pub fn probe(&mut self, now: Instant, node: Incarnation) {
        self.mesh.probe(now, node);
    }

    /// Sets the addresses at which others may reach this node. They are sent with later joins.
    pub fn set_addresses(&mut self, addresses: Addresses) {
        if addresses == self.config.addresses {
            return;
        }
        self.conversations.set_addresses(addresses.clone());
        self.gossip.set_addresses(addresses.clone());
        self.config.addresses = addresses;
        self.mesh.wake_all(self.now);
    }

    /// Sends a message to a group. Unless it returns an error, the message is queued.
    pub fn send(&mut self, now: Instant, group: GroupName, payload: Bytes) -> Result<MessageId, SendError> {
        self.send_batch(now, group, Payloads::one(payload))
    }

    /// Restores a former run's state of a group. Call this before joining the group.
    ///
    /// The node then gets no message twice, and sends other members the messages they lack.
    pub fn remember(&mut self, group: GroupName, former: Former) {
        self.former.restore(group, former.into());
    }

    /// Like [`Endpoint::remember`], with the group's senders in the order in which events have last named them.
    ///
    /// A node forgets the oldest senders of a group first. Without this order it knows the age only of those with
    /// stored messages, and may report false gaps once the group has had 32,768 senders.
    pub fn remember_in_order(&mut self, group: GroupName, former: Former, senders: Vec<MemberId>) {
        self.former.restore(group, Remembered { former, senders });
    }

    /// Leaves a group after all messages sent there have left.
    ///
    /// [`Event::Left`] follows, within a few seconds in any case.
    pub fn leave(&mut self, now: Instant, group: GroupName) -> Result<(), SendError> {
        if let Some(id) = self.group(group).filter(|group| group.is_sought()).map(Group::id) {
            self.drop_group(id);
            self.cancelled.push(group);
            return Ok(());
        }
        self.group_mut(group).ok_or(SendError::NotAMember)?.leave(now)?;
        self.schedule.handle_command(now);
        self.advance(now, |known| known.name() == group);
        Ok(())
    }

    /// Whether this node is in a group, joining or leaving it.
    pub fn is_in(&self, group: GroupName) -> bool {
        self.group(group).is_some()
    }

    /// Returns the groups that this node is in, joining or leaving, sorted by name.
    pub fn groups(&self) -> Vec<GroupName> {
        let mut names: Vec<_> = self.groups.values().map(Group::name).collect();
        names.sort_unstable();
        names
    }

    /// Returns how long before `now` a message was sent. At its delivery, this is its latency.
    ///
    /// `sent_at` is by the sender's clock; [`Event::Message`] and [`Event::Private`] carry it. Returns `None` if that
    /// clock's offset is unknown or the time cannot be true. For this node's own messages the clock error is zero.
    pub fn latency(&self, now: Instant, sender: Incarnation, sent_at: Instant) -> Option<Latency> {
        let clock = match sender == self.me {
            true => ClockOffset::default(),
            false => self.mesh.clock(now, sender)?,
        };
        clock.latency(now, sent_at)
    }

    /// Returns the nodes known to send from this address.
    pub fn nodes_at(&self, address: SocketAddr) -> impl Iterator<Item = Incarnation> + '_ {
        self.mesh.nodes_at(address)
    }

    /// Returns the user behind a node that shares a group, a conversation or a session with this one.
    pub fn name_of(&self, node: Incarnation) -> Option<UserName> {
        let member = self.groups.values().find_map(|group| group.name_of(node));
        let certified = || self.channel.certificate(node).map(|certificate| certificate.name);
        let name = member.or_else(|| self.conversations.name_of(node)).or_else(certified)?;
        Some(self.translated(node, name))
    }

    /// Returns how far a message has come at each member except this one and the sender.
    ///
    /// Returns nothing for a message from before the current view. All who were members then have it.
    pub fn spread(&self, group: GroupName, id: MessageId) -> Vec<(UserName, Spread)> {
        let mut spread = self.group(group).map(|group| group.spread(id)).unwrap_or_default();
        spread.iter_mut().for_each(|(name, _)| self.names.translate(group, name));
        spread
    }

    /// Orders, delivers and sends what has arrived or been queued. Many messages at once cost much less than one at a time.
    fn pump_queued(&mut self, now: Instant) {
        if self.schedule.take_queued() {
            self.groups.quietly().values_mut().for_each(|group| group.pump(now));
        }
    }

    fn drop_group(&mut self, id: GroupId) {
        if let Some(group) = self.groups.remove(&id) {
            self.former.insert(group);
        }
    }

    fn group(&self, name: GroupName) -> Option<&Group> {
        self.groups.values().find(|group| group.name() == name)
    }

    fn group_mut(&mut self, name: GroupName) -> Option<&mut Group> {
        self.groups.values_mut().find(|group| group.name() == name)
    }

    /// Returns a group for a call that concerns only its messages.
    fn group_quietly(&mut self, name: GroupName) -> Option<&mut Group> {
        self.groups.quietly().values_mut().find(|group| group.name() == name)
    }

    fn outside_deadlines(&self) -> OutsideDeadlines {
        let others =
            Wakeup::earliest(self.conversations.poll_timeout(&self.mesh), self.gossip.poll_timeout());
        OutsideDeadlines { mesh: self.mesh.poll_timeout(), others }
    }

    /// Whether no deadline has passed, except for those of the frames about messages.
    fn waits_only_for_traffic(&self, now: Instant) -> bool {
        let Sweep::Done(outside) = self.schedule.sweep else { return false };
        let mut deadlines =
            self.groups.values().map(Group::upkeep_timeout).chain([outside.earliest()]).flatten();
        !self.has_changes() && deadlines.all(|wakeup| now < wakeup.at)
    }

    /// Passes the mesh's events to every group, then evaluates the groups that need it.
    fn advance(&mut self, now: Instant, membership_changed: impl Fn(&Group) -> bool) {
        self.now = now;
        let mut found = false;
        while let Some(event) = self.mesh.poll_event() {
            found = true;
            for group in self.groups.values_mut() {
                group.handle_mesh(now, event);
            }
            self.conversations.handle_mesh(now, event);
            self.update_gossip(now, event);
        }
        for group in self.groups.values_mut() {
            if found || membership_changed(group) {
                group.reevaluate(now, &self.mesh);
                for NodeContact { incarnation, addresses } in group.take_wanted() {
                    self.mesh.want(now, incarnation, &addresses);
                }
            }
        }
        self.found_early(now);
        self.announce_groups(now);
    }
}

impl Machine for Endpoint {
    fn handle_datagram(&mut self, now: Instant, from: SocketAddr, bytes: &mut [u8]) {
        self.receive(now, from, bytes);
    }

    fn handle_timeout(&mut self, now: Instant) {
        self.schedule.handle_input();
        if self.waits_only_for_traffic(now) {
            self.now = now;
            return self.groups.quietly().values_mut().for_each(|group| group.handle_traffic_timeout(now));
        }
        self.mesh.handle_timeout(now);
        self.advance(now, |_| true);
        self.conversations.advance(now, &mut self.mesh);
        self.datagrams.handle_timeout(now);
        let (groups, conversations, datagrams) = (&self.groups, &self.conversations, &self.datagrams);
        let watched = self.cards.watched().flat_map(|user| self.channel.nodes_of(user));
        let relayed = Vec::from_iter(
            watched.map(|(node, _)| node).filter(|node| self.is_expected_behind_relay(now, *node)),
        );
        let is_watched = |node| {
            self.channel.certificate(node).is_some_and(|its| self.cards.watches(its.user))
                && (self.gossip.peers().any(|(peer, _)| peer == node) || relayed.contains(&node))
        };
        let is_needed = |node| conversations.knows(node) || datagrams.knows(node) || is_watched(node);
        self.mesh.retain(now, |node| is_needed(node) || groups.values().any(|group| group.knows(node)));
        self.discard_for_unknown(now);
        self.gossip.handle_timeout(now, |node| self.mesh.next_hop(node).is_some());
        self.channel.retain(now, |node| self.mesh.knows(node));
    }

    fn poll_transmit(&mut self, now: Instant) -> Option<Transmit> {
        self.pump_queued(now);
        let transmit = self.next_transmit(now)?;
        self.stats.datagrams_sent += transmit.datagrams().count() as u64;
        self.traffic.bytes_sent += transmit.bytes.len() as u64;
        Some(transmit)
    }

    fn poll_timeout(&self) -> Option<Wakeup> {
        let groups = self.groups.values().filter_map(Group::poll_timeout);
        let outside = match self.schedule.sweep {
            Sweep::Done(deadlines) if !self.has_changes() => deadlines,
            _ => self.outside_deadlines(),
        };
        let others = Wakeup::earliest(outside.earliest(), self.schedule.poll_timeout());
        groups.map(Some).fold(others, Wakeup::earliest)
    }
}
