//! The facts of each group: its title, its members' names and, for a secret one, its charter and members.
//!
//! A member sends all it knows to each node that enters its view, and both keep the union. After a removal, it also sends
//! that to all users in reach who may have the new key. So an absent member gets the key from the first member it meets.

mod exchange;
mod following;
mod handover;
mod hearsay;
mod history_gate;
mod key_holders;
mod late_news;
mod left_out;
mod names;
mod presence;
mod removal;
mod retired_keys;
mod succession;
mod title;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use decury::base::id::{GroupName, Incarnation, UserName};
use decury::endpoint::{Correspondent, ViewInfo};
use decury::identity::{GroupKey, UserKey};
use decury::machine::Wakeup;
use decury_model::groups::charter::Charter;
use decury_model::groups::group_facts::StoredFacts;
use decury_model::{JournalRecord, KeyNotice, MembershipNotice, Notice, PeopleNotice, Restored, Title};

use crate::session::context::{Access, Belonging, Core, Effect, Part};
pub(crate) use exchange::ReceivedFacts;
pub(crate) use following::Move;
pub(crate) use hearsay::Acceptance;
pub(crate) use presence::{PRESENCE, send_presence};
pub(crate) use removal::Request;
use retired_keys::retired_inside;

/// The facts of all groups that this node is in, or returns to.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    groups: BTreeMap<GroupName, KnownGroup>,
    /// Facts that have come before the view in which their sender is a member.
    early: VecDeque<ReceivedFacts>,
    /// The letters with facts that the tracker has not answered.
    posting: BTreeSet<(GroupName, UserKey)>,
    /// What the user has called the groups that this node is joining, by the names that were derived from it.
    suggested: VecDeque<(GroupName, Title)>,
    /// The answers of others that may still have an effect here, the latest first.
    hearsay: VecDeque<Acceptance>,
    /// The time of day at which the offers were last looked at.
    looked_at: u64,
}

#[derive(Clone, Debug, Default)]
struct KnownGroup {
    stored: StoredFacts,
    /// The nodes that have been sent the facts, or get each change in the group itself.
    told: BTreeMap<Incarnation, UserName>,
    /// The nodes that have been sent the presences.
    told_presences: BTreeMap<Incarnation, UserName>,
    /// The nodes of removed users that have been told so.
    told_removed: BTreeMap<Incarnation, UserName>,
    /// The nodes in the last view.
    present: BTreeSet<Incarnation>,
    /// The title that the front ends have.
    shown_title: Option<Title>,
    /// The nodes of visitors that the user has been told of.
    shown_visitors: BTreeSet<Incarnation>,
    /// Whether the user knows that the charter lacks removals.
    has_overflowed: bool,
    /// Whether the user knows of being removed. Several members may bring that news.
    is_expelled: bool,
    /// Whether the user has been asked about being the founder.
    is_taken_for_founder: bool,
    /// The users without the key, and the retired ones with it, about whom the user has been told.
    asked_about: BTreeSet<UserKey>,
    /// The keys that an answer on this computer has retired or restored, until the group has followed it.
    answered_here: BTreeSet<UserKey>,
    /// The removed users whom this user has invited again in this run. Their return needs no warning.
    invited_back: BTreeSet<UserKey>,
    /// The sort times of the messages that may belong below the line about the last change of the key, and would stand above it.
    around_key_change: Range<u64>,
    gate: history_gate::HistoryGate,
}

/// Returns a user's node and key, if the node is in reach and reads notes.
fn reader(core: &Core, user: UserName) -> Option<(Correspondent, UserKey)> {
    let node = core.endpoint.find(user).filter(|node| core.endpoint.card(node.incarnation).is_some())?;
    let key = core.endpoint.certificate(node.incarnation)?.user;
    Some((node, key))
}

impl KnownGroup {
    fn publish(&self, core: &mut Core, group: GroupName) {
        self.publish_title(core, group);
        core.published.set(group, self.published());
        self.publish_replacements(core);
    }

    fn save(&mut self, core: &mut Core, group: GroupName) {
        self.prune_details();
        // A member who has come here from a continuation names it among the earlier ids.
        let StoredFacts { facts, continuations, terms, .. } = &mut self.stored;
        continuations.retain(|_, moved| !facts.earlier.contains(&moved.id));
        terms.retain(|by, _| continuations.contains_key(by));
        self.stored.former_charter = match self.stored.facts.charter {
            Some(_) => None,
            None => core.conversation(group).and_then(|it| it.identity.charter),
        };
        self.publish(core, group);
        core.append(JournalRecord::Facts { group, facts: Box::new(self.stored.clone()) });
        // Also a computer that sleeps now must get the change.
        self.told.retain(|_, user| *user != core.config.name);
        if !core.devices.is_empty() {
            core.push(Effect::ShareFacts);
        }
    }
}

impl Facts {
    /// Restores the facts, and completes a change of key that a crash has cut short.
    pub(crate) fn new(core: &mut Core, restored: &mut Restored) -> Facts {
        let mut groups = BTreeMap::new();
        for place in &mut restored.groups {
            let (group, Some(stored)) = (place.group, restored.facts.remove(&place.group)) else { continue };
            let charter = stored.facts.charter.as_ref();
            if let Some(key) = charter.and_then(Charter::key).filter(|key| place.key != Some(*key)) {
                place.key = Some(key);
                core.append(JournalRecord::Rekeyed { group, key });
            }
            let mut known = KnownGroup { stored, ..KnownGroup::default() };
            // Release 0.3.0 has stored these times here.
            for (key, seen) in std::mem::take(&mut known.stored.facts.details.seen) {
                if let Some(&name) = known.stored.facts.key_holders.get(&key) {
                    core.note_member(group, key, name, seen.saturating_mul(key_holders::SECOND));
                }
            }
            if let Some(former) = restored.former.get(&group) {
                known.find_title_author(core, group, &former.messages);
            }
            known.publish(core, group);
            groups.insert(group, known);
        }
        // The remaining facts are those of groups that the user has left.
        for (group, stored) in std::mem::take(&mut restored.facts) {
            core.titles.extend(stored.facts.title.1.map(|title| (group, title)));
        }
        let mut facts = Facts { groups, ..Facts::default() };
        facts.dismiss_discarded(core, restored);
        facts
    }

    /// Forgets a group that the user has left.
    pub(crate) fn forget(&mut self, core: &mut Core, group: GroupName) {
        self.groups.remove(&group);
        core.endpoint.hold_events(group, false);
        core.published.forget(group);
    }

    /// Whether the other parts have what follows from the present facts.
    pub(crate) fn is_published(&self, core: &Core) -> bool {
        self.groups.iter().all(|(&group, known)| core.published.has(group, &known.published()))
    }

    /// Takes the users who may not have a secret group's present key off its roster.
    ///
    /// Those whom a removal has only overlooked stay, with their floors, until an admin decides.
    pub(crate) fn limit_roster(&self, core: &mut Core, group: GroupName) {
        let charter = self.groups.get(&group).and_then(|known| known.stored.facts.charter.as_ref());
        let has_removals = charter.is_some_and(|charter| !charter.gone().is_empty());
        // A successor waits for an admin's decision.
        let waiting: BTreeSet<UserKey> = core.people.retirements().map(|it| it.new).collect();
        core.strike_off(group, |key, member| match member.access {
            Access::Open | Access::Entitled | Access::Unknown => false,
            Access::Excluded => {
                let is_undecided = has_removals || waiting.contains(&key);
                member.belonging == Belonging::Removed || !is_undecided
            }
        });
    }

    /// Whether a notice is a question of this part that no longer applies.
    pub(crate) fn is_moot(&self, core: &Core, notice: &Notice) -> bool {
        let Some((group, known)) = notice.group().and_then(|group| Some((group, self.groups.get(&group)?)))
        else {
            return false;
        };
        let people = &core.people;
        let inside = || retired_inside(core, group).into_iter();
        let holds = match *notice {
            Notice::Membership(
                ref moved @ (MembershipNotice::Continued(..)
                | MembershipNotice::FollowWaits(..)
                | MembershipNotice::LeftBehind(..)),
            ) => {
                let mut members = known.stored.continuations.keys();
                members.any(|&by| known.move_notice(core, group, by).as_ref() == Some(moved))
            }
            Notice::People(PeopleNotice::LeftOut(_, user)) => {
                known.left_out(core, group).into_iter().any(|(key, name)| people.name_of(name, key) == user)
            }
            Notice::Key(KeyNotice::RekeyAwaited(_, user)) => {
                inside().any(|(key, name)| people.person_of(name, key) == user)
            }
            Notice::Key(KeyNotice::OldKeyStays { old, .. }) => {
                inside().any(|(key, name)| people.name_of(name, key) == old)
            }
            Notice::Key(KeyNotice::TakenForFounder { founder, .. }) => self.is_taken_for(core, founder),
            _ => true,
        };
        !holds
    }

    /// Whether a key is one that the group's charter has led to, or may lead to.
    pub(crate) fn is_of_charter(&self, group: GroupName, key: GroupKey) -> bool {
        self.groups
            .get(&group)
            .and_then(|known| known.stored.facts.charter.as_ref())
            .is_some_and(|it| it.fits(key))
    }

    /// Handles a view of a group that this node is in under its present key.
    pub(crate) fn handle_view(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo) {
        let known = self.groups.entry(group).or_default();
        let before = known.stored.clone();
        let present: BTreeSet<Incarnation> =
            view.members.iter().map(|member| member.id.incarnation).collect();
        known.told.retain(|node, _| known.present.contains(node) == present.contains(node));
        known.present = present;
        known.gate.handle_view(core, group);
        if let Some(key) = core.secrets.key(group) {
            let charter = &mut known.stored.facts.charter;
            *charter =
                charter.take().filter(|charter| charter.fits(key)).or_else(|| Charter::founded(core.me, key));
            known.enrol_view(core, group, view);
            if let Some(founding) = &mut known.stored.founding {
                founding.arrived.extend(view.members.iter().filter_map(|member| member.key));
                founding.arrived.retain(|key| known.stored.facts.key_holders.contains_key(key));
            }
        }
        if known.stored != before {
            known.report_returned(core, group, &before.facts);
            known.save(core, group);
        }
        for facts in std::mem::take(&mut self.early) {
            self.receive(core, facts);
        }
        core.push(Effect::ShareFacts);
    }
}

impl Part for Facts {
    fn announce(&mut self, core: &mut Core) {
        self.repeat_moves(core);
    }

    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let orphaned =
            self.next_orphaned(core).map(|at| Wakeup { at, reason: "session: follow the last person" });
        let gate = self.groups.values().filter_map(|known| known.gate.deadline()).min();
        Wakeup::earliest(
            orphaned,
            gate.map(|at| Wakeup { at, reason: "session: catch up without the facts" }),
        )
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.next_orphaned(core).is_some_and(|at| at <= core.now) {
            self.take_due_offers(core);
        }
    }

    fn is_idle(&self, _: &Core) -> bool {
        self.posting.is_empty()
    }
}
