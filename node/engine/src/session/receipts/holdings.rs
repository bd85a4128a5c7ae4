//! Tells the members of each new view which of their messages this node has stored, until they echo it.
//!
//! An author who has not echoed it, and is away, gets the report in a parcel and in the mailbox.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::{ReceivedDatagram, StoredMessage};
use decury::identity::UserKey;
use decury::machine::Wakeup;
use decury_model::messages::rows::{ByAuthor, MessageRange, Receipt};
use decury_model::payload::holding::{Holding, RANGES_MAX};
use decury_model::payload::note::Note;
use decury_model::payload::parcel::ParcelContent;
use decury_model::{Chat, StoreTask};

use crate::session::context::{Core, Effect, Part};

/// The time in which views and earlier messages gather for one report, and the first pause before a repetition.
const PAUSE: Duration = Duration::from_millis(300);
const PAUSE_MAX: Duration = Duration::from_secs(60);
/// The number of ranges that one member reports to another.
const REPORTED_MAX: usize = 10 * RANGES_MAX;
/// The number of records that may wait for the disk when a report is accepted.
const BACKLOG_MAX: u64 = 1_024;

#[derive(Clone, Debug, Default)]
pub(crate) struct Holdings {
    /// When to ask the store about each group.
    due: BTreeMap<GroupName, Instant>,
    authors: BTreeMap<(GroupName, Incarnation), Author>,
    /// The authors who do not know that their earlier messages have come.
    untold: BTreeSet<(GroupName, UserKey)>,
}

#[derive(Clone, Debug, Default)]
struct Author {
    /// The stored messages, the latest first, and whether the author knows of them.
    ranges: Vec<(MessageRange, bool)>,
    /// When to repeat the report, and the pause after that.
    again: Option<(Instant, Duration)>,
    /// The user's messages that this member has reported, the latest report last.
    reported: VecDeque<(UserName, MessageRange)>,
}

impl Holdings {
    /// Notes that a group has other members, or that earlier messages have come.
    pub(crate) fn note_change(&mut self, now: Instant, group: GroupName) {
        self.due.entry(group).or_insert(now + PAUSE);
    }

    /// Notes a message that has not come in its view.
    pub(crate) fn handle_earlier(&mut self, core: &mut Core, group: GroupName, message: &StoredMessage) {
        self.note_change(core.now, group);
        if message.from == core.config.name {
            return self.handle_recovered(core, group, message.id);
        }
        let author = core
            .rosters
            .entries(group)
            .find(|(key, entry)| core.people.name_of(entry.name, *key) == message.from);
        let key = author.map(|(key, _)| key).or(message.proof.as_ref().map(|proof| proof.author));
        // The computer that has the user's place in the view reports for this one.
        if core.leader(group).is_none() && self.untold.len() < REPORTED_MAX {
            self.untold.extend(key.map(|key| (group, key)));
        }
    }

    /// The message may be one that a crash has lost. The store has ignored earlier reports of it.
    fn handle_recovered(&self, core: &mut Core, group: GroupName, id: MessageId) {
        let members = self.authors.iter().filter(|((its, _), _)| *its == group);
        for &(user, range) in members.flat_map(|(_, member)| &member.reported) {
            if range.contains(id) {
                core.record_receipt(Chat::Group(group), user, MessageRange::of(id), Receipt::Delivered);
            }
        }
    }

    pub(crate) fn handle_stored(&mut self, core: &mut Core, group: GroupName, mut stored: ByAuthor) {
        let members = core.endpoint.members(group);
        self.authors
            .retain(|&(its, node), _| its != group || members.iter().any(|it| it.id.incarnation == node));
        for member in members.iter().filter(|member| member.id.incarnation != core.endpoint.incarnation()) {
            let author = self.authors.entry((group, member.id.incarnation)).or_default();
            let ranges = stored.remove(&member.name).into_iter().flatten().rev().take(REPORTED_MAX);
            author.ranges = ranges.map(|range| (range, author.ranges.contains(&(range, true)))).collect();
            author.again = Some((core.now, PAUSE));
        }
        for (its, key) in std::mem::take(&mut self.untold) {
            let member = core.member(its, key);
            // Another report is due if messages have come while the store was reading.
            if its != group || member.is_here || self.due.contains_key(&group) {
                self.untold.insert((its, key));
            } else if member.is_expected()
                && let Some(entry) = core.rosters.get(group, key)
                && let Some(ranges) = stored.remove(&core.people.name_of(entry.name, key))
            {
                let holding = Holding {
                    group: core.public_name(group),
                    is_echo: false,
                    ranges: ranges.into_iter().rev().take(RANGES_MAX).collect(),
                };
                core.push(Effect::Post(
                    core.people.name_of(entry.name, key),
                    key,
                    Box::new(Note::Holding(Box::new(holding.clone()))),
                ));
                core.push(Effect::Dispatch(entry.name, key, Box::new(ParcelContent::Holding(holding))));
            }
        }
        self.handle_timeout(core);
    }

    /// Handles the report of a member who is away.
    pub(crate) fn handle_note(core: &mut Core, from: UserName, key: UserKey, holding: &Holding) {
        // The store ignores the ranges in a namesake that lacks these messages.
        let groups = core.groups_of(key).filter(|group| core.public_name(*group) == holding.group);
        for group in Vec::from_iter(groups) {
            for &range in holding.ranges.iter() {
                core.record_receipt(Chat::Group(group), from, range, Receipt::Delivered);
            }
        }
    }

    pub(crate) fn handle_datagram(&mut self, core: &mut Core, datagram: &ReceivedDatagram) {
        let Some(holding) = Holding::decode(&datagram.payload) else { return };
        // The store ignores the ranges in a namesake that lacks these messages.
        for group in core.groups_called(holding.group) {
            self.handle_holding(core, datagram.from, group, holding.clone());
        }
    }

    fn handle_holding(&mut self, core: &mut Core, from: Incarnation, group: GroupName, holding: Holding) {
        if holding.is_echo {
            let Some(author) = self.authors.get_mut(&(group, from)) else { return };
            for (_, is_known) in author.ranges.iter_mut().filter(|it| !it.1 && holding.ranges.contains(&it.0))
            {
                *is_known = true;
                author.again = Some((core.now, PAUSE));
            }
            let is_told =
                author.ranges.iter().all(|(_, is_known)| *is_known) && !self.due.contains_key(&group);
            if is_told && let Some(certificate) = core.endpoint.certificate(from) {
                self.untold.remove(&(group, certificate.user));
            }
            self.handle_timeout(core);
        } else if let Some(member) = core.endpoint.members(group).iter().find(|it| it.id.incarnation == from)
            && core.journal.is_stored(core.journal.records().saturating_sub(BACKLOG_MAX))
            // The store would ignore a receipt for a message that is not delivered here yet.
            && !core.undelivered().any(|(_, id, _)| holding.ranges.iter().any(|range| range.contains(id)))
        {
            let reported = &mut self.authors.entry((group, from)).or_default().reported;
            for &range in holding.ranges.iter() {
                core.record_receipt(Chat::Group(group), member.name, range, Receipt::Delivered);
                reported.retain(|(_, known)| *known != range);
                reported.push_back((member.name, range));
            }
            reported.drain(..reported.len().saturating_sub(REPORTED_MAX));
            send(core, from, &Holding { is_echo: true, ..holding });
        }
    }
}

impl Part for Holdings {
    fn is_idle(&self, core: &Core) -> bool {
        self.untold.iter().all(|&(group, key)| core.member(group, key).is_here)
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        let repetitions = self.authors.values().filter_map(|author| author.again).map(|(at, _)| at);
        let at = self.due.values().copied().chain(repetitions).min()?;
        Some(Wakeup { at, reason: "session: tell authors what is stored" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        for (&group, _) in self.due.iter().filter(|(_, at)| **at <= core.now) {
            core.journal.request(StoreTask::Holdings(group));
        }
        self.due.retain(|_, at| *at > core.now);
        for (&(group, node), author) in &mut self.authors {
            let Some((_, pause)) = author.again.take_if(|(at, _)| *at <= core.now) else { continue };
            let unknown = author.ranges.iter().filter(|(_, is_known)| !is_known).map(|(range, _)| *range);
            let holding = Holding {
                group: core.public_name(group),
                is_echo: false,
                ranges: unknown.take(RANGES_MAX).collect(),
            };
            if !holding.ranges.is_empty() {
                send(core, node, &holding);
                author.again = Some((core.now + pause, PAUSE_MAX.min(2 * pause)));
            }
        }
    }
}

/// A node of the library has no card. Its program would get the datagram.
fn send(core: &mut Core, node: Incarnation, holding: &Holding) {
    if core.endpoint.card(node).is_some() {
        core.send_datagram(node, holding.encode());
    }
}
