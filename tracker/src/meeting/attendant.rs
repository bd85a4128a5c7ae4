//! The thread of a [`Meeting`](super::Meeting): it lists a node's groups at the tracker, and passes contacts on.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use decury::Node;
use decury::base::id::{GroupId, GroupName};
use decury::base::logging::logger;
use decury::base::member::{NamedNode, NodeContact};
use decury::base::time::Instant;
use decury::endpoint::{Endpoint, Listing};
use decury::gossip::{HostLookups, HostName, LookupNews};
use decury::io::{Driver, Resolver};
use decury::machine::Wakeup;

use super::board::Board;
use super::{ListedGroup, MeetingError, TrackerKey, TrackerToken};
use crate::client::{
    KnownTrackers, QuestionFailure, Reply, TrackerClient, TrackerClientConfig, TrackerClientEvent,
    TrackerQuestion,
};
use crate::protocol::frame_stream::StreamProtection;
use crate::protocol::messages::{GroupEntry, GroupReport, TrackerContact, TrackerNotice, TrackerRefusal};
use crate::tcp::Streams;

/// The time between two looks at the node's groups. A node waits longer than this before it founds one.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// The time after which a request to join is repeated if it has failed.
const ASK_AGAIN: Duration = Duration::from_secs(5);
/// The time for which a node waits for the members that the tracker lists, before it founds the group.
const LISTED_WITHIN: Duration = Duration::from_secs(5);

/// A group's state at the tracker.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Entry {
    /// The node asks to join at this time, or has asked.
    Due(Instant),
    Asked,
    Listed,
}

pub(super) struct Attendant {
    node: Node,
    driver: Driver,
    streams: Streams,
    client: TrackerClient,
    hosts: Vec<HostName>,
    lookups: HostLookups,
    resolver: Resolver,
    addresses: Vec<std::net::SocketAddr>,
    /// The node's groups by their names at the tracker, each with its real name and its id.
    groups: BTreeMap<GroupName, (GroupName, GroupId, Entry)>,
    /// Whether the list of groups is on its way.
    awaits_list: bool,
    board: Arc<Board>,
}

impl Attendant {
    pub(super) fn new(
        node: Node,
        driver: Driver,
        hosts: Vec<HostName>,
        key: Option<TrackerKey>,
        token: Option<TrackerToken>,
        board: Arc<Board>,
    ) -> Result<Attendant, MeetingError> {
        let keys = node.with_endpoint(|endpoint, _| {
            endpoint.expect_peers();
            endpoint.keys().cloned()
        })?;
        let keys = keys.ok_or_else(|| MeetingError::Stopped("the node has no keys".to_owned()))?;
        let (random, addresses) = (decury::random_bytes().map_err(decury::Error::from)?, node.addresses());
        let config = TrackerClientConfig {
            trackers: Vec::new(),
            awaits_trackers: true,
            certificate: keys.certificate(),
            incarnation: keys.incarnation(),
            is_guest: true,
            protection: StreamProtection::sealed(keys.pair().clone(), random),
            known_trackers: KnownTrackers::new(key, []),
            addresses: addresses.iter().copied().collect(),
            seed: keys.incarnation().0,
        };
        let mut lookups = HostLookups::default();
        for host in &hosts {
            if let HostName::Name(name) = host {
                lookups.add(driver.now(), name);
            }
        }
        let client = TrackerClient::new(config, driver.now()).with_tokens(token, BTreeMap::new());
        let streams = Streams::new(&driver)?;
        let (resolver, groups) = (Resolver::new(driver.waker()), BTreeMap::new());
        Ok(Attendant {
            node,
            driver,
            streams,
            client,
            hosts,
            lookups,
            resolver,
            addresses,
            groups,
            awaits_list: false,
            board,
        })
    }

    pub(super) fn run(mut self) {
        while !self.board.is_stopped() {
            if let Err(error) = self.turn() {
                self.board.set(Err(error));
            }
        }
        self.client.sign_out(self.driver.now());
        self.streams.transmit(&mut self.driver, &mut self.client);
    }

    fn turn(&mut self) -> Result<(), MeetingError> {
        let now = self.driver.now();
        self.find_trackers(now);
        while let Some(event) = self.client.poll_event() {
            self.handle(now, event)?;
        }
        let (listings, addresses) =
            self.node.with_endpoint(|it, _| (it.listings(), it.addresses().to_vec()))?;
        self.list_groups(now, &listings);
        if self.board.wants_groups() && !self.awaits_list {
            self.awaits_list = true;
            self.client.ask(now, TrackerQuestion::Groups);
        }
        for &(name, _, entry) in self.groups.values() {
            // The question ends within seconds, with or without an answer.
            if entry == Entry::Asked {
                self.node.with_endpoint(|it, now| it.delay_founding(name, now + 4 * LOOK_EVERY))?;
            }
        }
        if self.addresses != addresses {
            self.client.set_addresses(now, addresses.iter().copied().collect());
            self.addresses = addresses;
        }
        self.streams.transmit(&mut self.driver, &mut self.client);
        let look = Wakeup { at: now + LOOK_EVERY, reason: "meeting: look at the groups" };
        self.driver.wait(Wakeup::earliest(self.streams.poll_timeout(&self.client), Some(look)))?;
        self.streams.receive(&mut self.driver, &mut self.client);
        Ok(())
    }

    fn find_trackers(&mut self, now: Instant) {
        while let Some((name, found)) = self.resolver.poll() {
            let news = self.lookups.handle_result(now, &name, found.map_err(|error| error.to_string()));
            if let Some(LookupNews::NotFound(why)) = news.filter(|_| self.client.tracker().is_none()) {
                self.board.set(Err(MeetingError::Trouble(format!("cannot find the tracker {name}: {why}"))));
            }
        }
        self.lookups.handle_timeout(now, |_, _| self.client.tracker().is_none());
        while let Some(name) = self.lookups.poll() {
            self.resolver.look_up(name);
        }
        let addresses = |host: &HostName| match host {
            HostName::Address(address) => vec![(*address, host.clone())],
            HostName::Name(name) => {
                self.lookups.addresses(name).iter().map(|&at| (at, host.clone())).collect()
            }
        };
        self.client.set_trackers(now, self.hosts.iter().flat_map(addresses).collect());
    }

    fn list_groups(&mut self, now: Instant, listings: &[Listing]) {
        self.groups.retain(|&group, &mut (name, id, _)| {
            let stays = listings.iter().any(|listing| listing.id == id);
            if !stays {
                self.board.forget_full(name);
                self.client.ask(now, TrackerQuestion::Leave { group });
            }
            stays
        });
        for &Listing { name, public_name: group, id, order, ref view } in listings {
            let (.., entry) = self.groups.entry(group).or_insert((name, id, Entry::Due(now)));
            match (*entry, view) {
                (Entry::Due(at), _) if at <= now => {
                    self.client.ask(now, TrackerQuestion::Join { group, order: Some(order) });
                    *entry = Entry::Asked;
                }
                (Entry::Listed, Some(view)) => {
                    let named = view.members.iter();
                    let named = named.map(|it| NamedNode { incarnation: it.id.incarnation, name: it.name });
                    self.client.report(now, GroupReport { group, id, order, members: named.collect() });
                }
                _ => {}
            }
        }
    }

    fn handle(&mut self, now: Instant, event: TrackerClientEvent) -> Result<(), MeetingError> {
        let trouble = |text| self.board.set(Err(MeetingError::Trouble(text)));
        match event {
            TrackerClientEvent::SignedIn { tracker, .. } | TrackerClientEvent::Back { tracker, .. } => {
                // Members may have come meanwhile.
                self.groups.values_mut().for_each(|(.., entry)| *entry = Entry::Due(now));
                self.board.set(Ok(tracker));
            }
            TrackerClientEvent::Unreachable { tracker, why } | TrackerClientEvent::Lost { tracker, why } => {
                trouble(format!("cannot use the tracker at {tracker}: {why}"));
            }
            TrackerClientEvent::WrongKey { tracker, expected, found } => {
                trouble(format!("the tracker at {tracker} has the key {found}, not {expected}"));
            }
            TrackerClientEvent::Refused(why) => {
                let text = format!("the tracker refuses {}: {why}", self.node.name());
                // Others sign out, and a disk gets room again.
                match why {
                    TrackerRefusal::TrackerFull | TrackerRefusal::NotSaved => trouble(text),
                    _ => self.board.refuse(text),
                }
            }
            TrackerClientEvent::Answer { question: TrackerQuestion::Groups, result, .. } => {
                self.awaits_list = false;
                self.board.answer(&match result {
                    Ok(Reply::Groups(groups)) => Ok(groups.into_iter().map(listed).collect()),
                    _ => Err(MeetingError::Trouble("the tracker does not answer".to_owned())),
                });
            }
            TrackerClientEvent::Answer { question: TrackerQuestion::Join { group, .. }, result, .. } => {
                let Some((name, id, entry)) = self.groups.get_mut(&group) else { return Ok(()) };
                *entry = Entry::Due(now + ASK_AGAIN);
                if result.is_ok() {
                    self.board.forget_full(*name);
                }
                match result {
                    Ok(Reply::Joined(joined)) if joined.id == *id => {
                        *entry = Entry::Listed;
                        let listed: Vec<_> = joined.contacts.iter().map(|it| it.incarnation).collect();
                        self.node
                            .with_endpoint(|it, now| it.await_members(*name, &listed, now + LISTED_WITHIN))?;
                        self.introduce(group, &joined.contacts)?;
                    }
                    // The node meets these members as peers, and so reports the conflict.
                    Ok(Reply::Joined(joined)) => {
                        log::warn!(logger: logger(),
                            "at the tracker, #{name} has the order {}, so it is another group",
                            joined.order
                        );
                        self.client.ask(now, TrackerQuestion::Leave { group });
                        self.look_for(&joined.contacts)?;
                    }
                    Err(QuestionFailure::Refused(TrackerRefusal::GroupFull)) => self.board.note_full(*name),
                    _ => {}
                }
            }
            TrackerClientEvent::Notice(notice) => self.handle_notice(now, notice)?,
            _ => {}
        }
        Ok(())
    }

    fn handle_notice(&mut self, now: Instant, notice: TrackerNotice) -> Result<(), decury::Error> {
        match notice {
            TrackerNotice::Contact { group, contact } => self.introduce(group, &[contact]),
            TrackerNotice::Sought { contact } => self.look_for(&[contact]),
            TrackerNotice::MemberGone { incarnation, .. } => {
                self.node.with_endpoint(|endpoint, now| endpoint.probe(now, incarnation))
            }
            TrackerNotice::GroupReplaced { group, .. } => {
                self.groups.entry(group).and_modify(|(.., entry)| *entry = Entry::Due(now));
                Ok(())
            }
            TrackerNotice::MailWaiting { .. } | TrackerNotice::Outdated | TrackerNotice::Relayed { .. } => {
                Ok(())
            }
        }
    }

    fn introduce(&self, group: GroupName, contacts: &[TrackerContact]) -> Result<(), decury::Error> {
        let Some(&(name, ..)) = self.groups.get(&group) else { return Ok(()) };
        let contact = |it: &TrackerContact| NodeContact {
            incarnation: it.incarnation,
            addresses: it.addresses.clone(),
        };
        let contacts: Vec<NodeContact> = contacts.iter().map(contact).collect();
        self.node.with_endpoint(|endpoint, now| endpoint.add_contacts(now, name, &contacts))
    }

    fn look_for(&self, contacts: &[TrackerContact]) -> Result<(), decury::Error> {
        let look = |endpoint: &mut Endpoint, now| {
            contacts
                .iter()
                .for_each(|contact| endpoint.look_for(now, contact.incarnation, &contact.addresses));
        };
        self.node.with_endpoint(look)
    }
}

fn listed(GroupEntry { name, order, members, .. }: GroupEntry) -> ListedGroup {
    ListedGroup { name, order, members: members.into() }
}
