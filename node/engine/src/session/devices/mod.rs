//! Keeps the user's computers in step (`docs/guide/computers.md`).
//!
//! They tell each other the user's decisions, and which groups they are in. `sync` copies the messages. A view has one node
//! for each name, so one computer has the user's place, and each other one stays in a view alone. The place goes to the one on which
//! she writes (`context/turns.rs`).

mod choices;
mod erasures;
mod introductions;
mod pairing;
mod request;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury_model::groups::subscription::SUBSCRIPTIONS_MAX;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::payload::device::{CHOICES_MAX, DeviceNote, FACTS_MAX, GroupChoice, Status};
use decury_model::people::choice::{Choice, DatedChoice};
use decury_model::{Chat, DeviceNotice, JournalRecord, Login, Restored};

use crate::session::context::{Core, Effect, LASTING, OwnNode, Part};
use choices::Choices;
use erasures::erasure_notes;
pub(crate) use introductions::{INTRODUCTION, Introductions};
pub(crate) use pairing::Pairing;
pub use request::{KeyRequest, KeyRequestFailure, KeyRequestStep};

/// The number of other computers at one time.
const NODES_MAX: usize = 4;
/// The number of notes that wait for one of them. Beyond that, it is told everything again.
const UNSENT_MAX: usize = 1_024;
/// The first and the longest time for which this node keeps the user's place in one half of a split group.
const STAY_MIN: Duration = Duration::from_secs(20);
const STAY_MAX: Duration = Duration::from_secs(3_600);

/// The exchange with the user's other computers.
#[derive(Clone, Debug)]
pub(crate) struct Devices {
    pub(crate) choices: Choices,
    started: Instant,
    links: BTreeMap<Incarnation, Link>,
    given_up: BTreeMap<GroupName, GivenUp>,
    /// The users whom the last notice about each followed group has named.
    following: BTreeMap<GroupName, Vec<UserName>>,
}

/// The view that this node has last given up in a group.
#[derive(Clone, Debug)]
struct GivenUp {
    users: Vec<UserKey>,
    /// How long it stays if the same users come back, and until when, once they have.
    pause: Duration,
    stays_until: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Link {
    /// The status that the other node has been sent.
    told: Option<Status>,
    unsent: VecDeque<DeviceNote>,
}

impl Link {
    fn new(core: &Core, choices: &Choices) -> Link {
        let facts = core.people.facts();
        let people = facts.chunks(FACTS_MAX).map(|some| DeviceNote::People(some.iter().cloned().collect()));
        let erasures = core.intake.erasures.iter().flat_map(|(&chat, it)| erasure_notes(core, chat, it));
        let unsent = [DeviceNote::StatusWanted]
            .into_iter()
            .chain(people)
            .chain(notes(core, choices.all()))
            .chain(erasures);
        Link { told: None, unsent: unsent.collect() }
    }
}

/// Returns the note that tells the computer which has written messages that a member has them.
fn receipt_note(core: &Core, group: GroupName, user: UserName, range: MessageRange) -> Option<DeviceNote> {
    let (id, name) = (core.groups.id(group)?, Login::from(user));
    let mut members = core.rosters.entries(group);
    let listed = members.find(|(key, entry)| core.people.name_of(entry.name, *key) == user);
    let key = listed.map(|(key, _)| key).or(core.people.key(user))?;
    Some(DeviceNote::DeliveredTo(id, name, key, range))
}

/// Returns the notes that tell of decisions.
fn notes<'a>(core: &Core, choices: impl Iterator<Item = &'a DatedChoice>) -> Vec<DeviceNote> {
    let (mut groups, mut others) = (Vec::new(), Vec::new());
    for dated in choices {
        let Choice::Group(handle, place) = dated.choice else {
            others.push(dated);
            continue;
        };
        let Some(conversation) = core.conversation(handle) else { continue };
        let choice = GroupChoice { at: dated.at, handle, conversation, order: place.map(|(order, _)| order) };
        if place.is_none() && core.stays.removed.contains(&handle) {
            groups.push(DeviceNote::Removed(Box::new(choice.clone())));
        }
        if let Some(end) = core.absence_end(handle) {
            let end = if end == LASTING { dated.at } else { end };
            groups.push(DeviceNote::Returned(Box::new(choice.conversation.identity.clone()), end));
        }
        groups.push(DeviceNote::Group(Box::new(choice)));
    }
    let note = |some: &[&DatedChoice]| DeviceNote::Choices(some.iter().copied().cloned().collect());
    // A join asks for mail unless the user has decided against it, so that must be known before.
    others.chunks(CHOICES_MAX).map(note).chain(groups).collect()
}

/// Returns the other users in this node's view of a group.
fn company(core: &Core, group: GroupName) -> Option<Vec<UserKey>> {
    let keys = core.view(group)?.members.into_iter().filter_map(|member| member.key);
    Some(BTreeSet::from_iter(keys.filter(|key| *key != core.me)).into_iter().collect())
}

fn status(core: &Core) -> Status {
    let place = |group| Some((core.groups.id(group)?, company(core, group)?.into_iter().collect()));
    Status { started: core.devices.started, groups: core.groups.joined().filter_map(place).collect() }
}

impl Devices {
    pub(crate) fn new(core: &Core, restored: &Restored) -> Devices {
        Devices {
            choices: Choices::new(core, restored),
            started: core.now,
            links: BTreeMap::new(),
            given_up: BTreeMap::new(),
            following: BTreeMap::new(),
        }
    }

    /// Notes which computers have come or gone, and tells them what has changed here.
    pub(crate) fn look(&mut self, core: &mut Core) {
        if core.config.host.is_some() || core.phase.is_over() {
            return;
        }
        core.endpoint.watch_own_nodes(core.now, core.me);
        let mut former = std::mem::take(&mut core.devices.nodes);
        let was_alone = former.is_empty();
        let own = core.capable_nodes(core.me).into_iter().filter(|node| node.name == core.config.name);
        for node in own.take(NODES_MAX).collect::<Vec<_>>() {
            let mut own =
                former.remove(&node.incarnation).unwrap_or_else(|| OwnNode::new(node.clone(), core.now));
            self.links.entry(node.incarnation).or_insert_with(|| Link::new(core, &self.choices));
            own.node = node;
            core.devices.nodes.insert(own.node.incarnation, own);
        }
        self.links.retain(|node, _| core.devices.contains(*node));
        if was_alone != core.devices.is_empty() {
            core.devices.started =
                core.time_of_day().saturating_sub(core.now.since(self.started).as_micros() as u64);
            core.notice(None, if was_alone { DeviceNotice::Met } else { DeviceNotice::Gone });
            self.given_up.clear();
        }
        if !core.devices.is_empty() && !core.devices.has_had_any {
            core.devices.has_had_any = true;
            core.append(JournalRecord::OwnComputerMet);
        }
        self.send(core);
        self.follow(core);
    }

    fn send(&mut self, core: &mut Core) {
        for (node, link) in &mut self.links {
            let Some(to) = core.devices.nodes.get(node).map(|own| own.node.clone()) else { continue };
            // With the status, the other node enters a group without asking for the user's place.
            let status = status(core);
            let yields = DeviceNote::Yields(core.config.yields());
            if link.told.as_ref() != Some(&status)
                && (link.told.is_some() || core.send_private(&to, yields.encode()).is_ok())
                && core.send_private(&to, DeviceNote::Status(status.clone()).encode()).is_ok()
            {
                link.told = Some(status);
            }
            while link.unsent.front().is_some_and(|note| core.send_private(&to, note.encode()).is_ok()) {
                link.unsent.pop_front();
            }
        }
    }

    /// Gives the user's place to the leading computer, and says with whom that one is.
    fn follow(&mut self, core: &mut Core) {
        let mut reported = std::mem::take(&mut self.following);
        for group in core.groups.joined() {
            let follows = core.leader(group).is_some();
            let company = company(core, group).filter(|_| follows);
            // A newcomer would get no earlier messages here.
            core.endpoint.set_hesitant(group, company.as_ref().is_some_and(Vec::is_empty));
            let Some(company) = company else { continue };
            if company.is_empty() {
                let users = Vec::from_iter(core.names_elsewhere(group));
                if reported.remove(&group).unwrap_or_default() != users {
                    core.notice(None, DeviceNotice::Following(group, users.clone()));
                }
                self.following.insert(group, users);
            } else if !core.turns.has_turn(group) {
                self.give_way(core, group, company);
            }
        }
    }

    /// Leaves a view that has other users.
    ///
    /// If the same users come back, they may not reach the other computer, so this one stays. But if that has company too, the
    /// user's two places keep the halves of the group from merging, so this one tries again later.
    fn give_way(&mut self, core: &mut Core, group: GroupName, users: Vec<UserKey>) {
        match self.given_up.get_mut(&group).filter(|former| former.users == users) {
            Some(former) => _ = former.stays_until.get_or_insert(core.now + former.pause),
            None => {
                self.given_up.insert(group, GivenUp { users, pause: STAY_MIN, stays_until: None });
                core.push(Effect::StepAside(group));
            }
        }
    }

    /// Tells the other computers of decisions, and that a member has messages which one of them has written.
    pub(crate) fn handle_record(&mut self, core: &mut Core, record: &JournalRecord) {
        if let Some(fact) = record.person_fact() {
            self.share(core, &DeviceNote::People([fact].into_iter().collect()));
        }
        match *record {
            JournalRecord::Chosen(ref dated) => {
                self.share(core, &DeviceNote::Choices([(**dated).clone()].into_iter().collect()));
            }
            JournalRecord::Absence { group, until: Some(end) } if end != LASTING => {
                if let Some(conversation) = core.conversation(group) {
                    self.share(core, &DeviceNote::Returned(Box::new(conversation.identity), end));
                }
            }
            JournalRecord::Erased(chat, ref erasure, _) => {
                for link in self.links.values_mut() {
                    link.unsent.extend(erasure_notes(core, chat, erasure));
                }
                self.send(core);
            }
            JournalRecord::Receipt { chat: Chat::Group(group), user, range, receipt: Receipt::Delivered } => {
                let author = range.sender.incarnation;
                if let Some(link) = self.links.get_mut(&author)
                    && link.unsent.len() < UNSENT_MAX
                {
                    link.unsent.extend(receipt_note(core, group, user, range));
                    self.send(core);
                }
            }
            _ => self.choices.handle_record(core, record),
        }
    }

    /// Tells the other computers who wants messages in a mailbox. Only members of a view learn that otherwise.
    pub(crate) fn share_subscribers(&mut self, core: &mut Core) {
        for group in core.groups.joined() {
            if let Some(id) = core.groups.id(group).filter(|id| core.devices.are_in(*id)) {
                let subscribers = core
                    .subscribers(group)
                    .into_iter()
                    .take(SUBSCRIPTIONS_MAX)
                    .map(|(user, it)| (user.into(), it));
                self.share(core, &DeviceNote::Subscribers(id, subscribers.collect()));
            }
        }
    }

    /// Tells all other computers in reach.
    pub(crate) fn share(&mut self, core: &mut Core, note: &DeviceNote) {
        for link in self.links.values_mut() {
            match note {
                DeviceNote::Choices(choices) => link.unsent.extend(notes(core, choices.iter())),
                note => link.unsent.push_back(note.clone()),
            }
            if link.unsent.len() > UNSENT_MAX {
                *link = Link::new(core, &self.choices);
            }
        }
        self.send(core);
    }

    /// Handles the status of a node that has the user's key.
    pub(crate) fn handle_status(&mut self, core: &mut Core, node: Incarnation, status: Status) {
        self.repeat_erasures(core, node, &status);
        core.take_status(node, status);
        core.timeline.note_change();
        core.push(Effect::ShareFacts);
        core.push(Effect::ShareSubscribers);
    }

    /// Sends a node this one's status again.
    pub(crate) fn repeat_status(&mut self, core: &mut Core, node: Incarnation) {
        if let Some(link) = self.links.get_mut(&node) {
            link.told = None;
        }
        self.send(core);
    }

    /// Tells a node what is deleted in the groups that it has just entered. It has ignored that while it did not know them.
    fn repeat_erasures(&mut self, core: &Core, node: Incarnation, status: &Status) {
        let (Some(own), Some(link)) = (core.devices.nodes.get(&node), self.links.get_mut(&node)) else {
            return;
        };
        for &(id, _) in status.groups.iter() {
            if own.company(id).is_none()
                && let Some(chat) = core.groups.with_id(id).map(Chat::Group)
                && let Some(erasure) = core.intake.erasures.get(&chat)
            {
                link.unsent.extend(erasure_notes(core, chat, erasure));
            }
        }
    }

    /// Tells the other computers everything again, because they may lack some of it.
    pub(crate) fn tell_anew(&mut self, core: &mut Core) {
        self.links.clear();
        core.push(Effect::ShareFacts);
    }
}

impl Part for Devices {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let split = self.given_up.iter().filter(|(group, _)| is_split(core, **group));
        let merge = split.filter_map(|(_, former)| former.stays_until).min();
        let merge = merge.map(|at| Wakeup { at, reason: "session: let a split group merge" });
        let turn = core.turns.deadline(core.now).map(|at| Wakeup { at, reason: "session: end a turn" });
        Wakeup::earliest(merge, turn)
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        for (&group, former) in &mut self.given_up {
            if is_split(core, group) && former.stays_until.take_if(|until| *until <= core.now).is_some() {
                former.pause = STAY_MAX.min(2 * former.pause);
                core.push(Effect::StepAside(group));
            }
        }
    }
}

/// Whether this computer follows another one, and each of them is in a view with other users.
fn is_split(core: &Core, group: GroupName) -> bool {
    let has_company = || company(core, group).is_some_and(|users| !users.is_empty());
    core.leader(group).is_some() && core.company_elsewhere(group).next().is_some() && has_company()
}
