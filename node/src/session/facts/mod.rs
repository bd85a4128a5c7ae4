//! The facts of each group: its title and, for a secret one, its charter and members.
//!
//! A member sends all it knows to each node that enters its view, and both keep the union. After a removal, it also sends
//! that to all users in reach who may have the new key. So an absent member gets the key from the first member it meets.

mod exchange;
mod removal;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use decury::base::id::{GroupName, Incarnation, UserName};
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;
use decury::identity::UserKey;

use crate::model::charter::{Charter, ROSTER_MAX};
use crate::model::group_facts::{GroupFacts, StoredFacts};
use crate::model::payload::extra::Extra;
use crate::model::payload::group_codec;
use crate::model::{JournalRecord, Restored, SessionEvent, Title};
use crate::session::context::{Core, Effect, Part};
use crate::session::groups::Groups;
use exchange::ReceivedFacts;
pub(crate) use removal::Request;

/// How far a title's version may be ahead of this node's clock: a century. No member can then keep others from setting one.
const AHEAD_MAX: u64 = 100 * 365 * 24 * 3_600 * 1_000_000;

/// The facts of all groups that this node is in, or returns to.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    groups: BTreeMap<GroupName, KnownGroup>,
    /// Facts that have come before the view in which their sender is a member.
    early: VecDeque<ReceivedFacts>,
    /// The letters with facts that the tracker has not answered.
    posting: BTreeSet<(GroupName, UserKey)>,
}

#[derive(Clone, Debug, Default)]
struct KnownGroup {
    stored: StoredFacts,
    /// The nodes that have been sent the facts, or get each change in the group itself.
    told: BTreeMap<Incarnation, UserName>,
    /// The nodes in the last view.
    present: BTreeSet<Incarnation>,
}

impl KnownGroup {
    /// Returns the users who may have the group's key.
    fn entitled(&self) -> BTreeSet<UserKey> {
        let GroupFacts { charter, roster, .. } = &self.stored.facts;
        let Some(charter) = charter else { return roster.keys().copied().collect() };
        &(&charter.staying() | &roster.keys().copied().collect()) - &charter.gone()
    }

    fn enrol(&mut self, users: impl IntoIterator<Item = (UserKey, UserName)>) {
        let roster = &mut self.stored.facts.roster;
        for (key, name) in users {
            if roster.len() < ROSTER_MAX {
                roster.entry(key).or_insert(name.unmarked());
            }
        }
    }

    fn publish(&self, core: &mut Core, group: GroupName) {
        core.secrets.set_lineage(group, self.stored.facts.earlier.iter().copied().collect(), self.entitled());
    }

    fn save(&self, core: &mut Core, group: GroupName) {
        self.publish(core, group);
        core.append(JournalRecord::Facts { group, facts: Box::new(self.stored.clone()) });
    }

    /// Takes a title if it is the latest one.
    fn entitle(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        from: Option<UserName>,
        new: (u64, Option<Title>),
    ) {
        if new > self.stored.facts.title && new.0 < core.time_of_day(now).saturating_add(AHEAD_MAX) {
            core.emit(SessionEvent::Titled { group, from, title: new.1.clone() });
            self.stored.facts.title = new;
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
            let known = KnownGroup { stored, ..KnownGroup::default() };
            known.publish(core, group);
            groups.insert(group, known);
        }
        Facts { groups, ..Facts::default() }
    }

    /// Forgets a group that the user has left.
    pub(crate) fn forget(&mut self, group: GroupName) {
        self.groups.remove(&group);
    }

    /// Reports the title of a group that this node has just joined.
    pub(crate) fn show_title(&self, core: &mut Core, group: GroupName) {
        if let Some(title) = self.groups.get(&group).and_then(|known| known.stored.facts.title.1.clone()) {
            core.emit(SessionEvent::Titled { group, from: None, title: Some(title) });
        }
    }

    /// Handles a view of a group that this node is in under its present key.
    pub(crate) fn handle_view(
        &mut self,
        core: &mut Core,
        groups: &Groups,
        now: Instant,
        group: GroupName,
        view: &ViewInfo,
    ) {
        let known = self.groups.entry(group).or_default();
        let before = known.stored.clone();
        let present: BTreeSet<Incarnation> =
            view.members.iter().map(|member| member.id.incarnation).collect();
        known.told.retain(|node, _| known.present.contains(node) == present.contains(node));
        known.present = present;
        if let Some(key) = core.secrets.key(group) {
            let charter = &mut known.stored.facts.charter;
            *charter =
                charter.take().filter(|charter| charter.fits(key)).or_else(|| Charter::founded(core.me, key));
            known.enrol(view.members.iter().filter_map(|member| Some((member.key?, member.name))));
        }
        if known.stored != before {
            known.save(core, group);
        }
        for facts in std::mem::take(&mut self.early) {
            self.receive(core, groups, now, facts);
        }
        core.push(Effect::ShareFacts);
    }

    /// Returns the message that gives a group this title.
    pub(crate) fn retitle(&self, core: &Core, now: Instant, group: GroupName, title: Option<Title>) -> Bytes {
        let next = self.groups.get(&group).map_or(0, |known| known.stored.facts.title.0) + 1;
        group_codec::encode_extra(&Extra::Title(next.max(core.time_of_day(now)), title))
    }

    /// Handles such a message.
    pub(crate) fn handle_title(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        from: UserName,
        new: (u64, Option<Title>),
    ) {
        if let Some(known) = self.groups.get_mut(&group) {
            known.entitle(core, now, group, Some(from), new);
            known.save(core, group);
        }
    }
}

impl Part for Facts {
    fn is_idle(&self, _: &Core) -> bool {
        self.posting.is_empty()
    }
}
