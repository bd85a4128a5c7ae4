//! Keeps out the computers of a user who has left, until that user says to be back.

use decury::base::id::{GroupId, GroupName, Incarnation};
use decury::endpoint::Correspondent;
use decury::identity::UserKey;
use decury_model::groups::group_facts::EARLIER_MAX;
use decury_model::groups::presence::Presence;
use decury_model::groups::roster::ROSTER_ENTRIES;
use decury_model::payload::note::Note;
use decury_model::{JournalRecord, Restored};

use super::{Facts, KnownGroup, reader};
use crate::session::context::{Belonging, Core, Effect};

/// The first byte of a datagram with a presence. A node has only one conversation with each user, who may have two computers.
pub(crate) const PRESENCE: u8 = 0xfc;

impl KnownGroup {
    pub(super) fn note_own_id(&mut self, id: GroupId) {
        if self.stored.own_ids.len() == EARLIER_MAX {
            self.stored.own_ids.pop_first();
        }
        self.stored.own_ids.insert(id);
    }

    /// Returns the nodes in reach whose users have left before the group got its present key, each with that departure.
    ///
    /// Such a computer may still be in the group under the former key. It never tries to enter, and so is never turned away.
    fn left_behind(&self, core: &Core, group: GroupName) -> Vec<(Correspondent, Vec<Note>)> {
        let mut nodes = Vec::new();
        for (&user, departure) in &self.stored.presences {
            // Under the present key, the computer meets the members, and hears of its departure from them.
            let is_under_former_key = core.rosters.id(group) != Some(departure.group);
            if departure.is_in || !is_under_former_key {
                continue;
            }
            let Some(entry) = core.rosters.get(group, user) else { continue };
            // A conversation with any other node of the user would end the usual one, and the two would retry for ever.
            let Some((node, _)) = reader(core, core.people.name_of(entry.name, user)) else { continue };
            let note = Note::Presence([departure.group].into_iter().collect(), Box::new(departure.clone()));
            nodes.push((node, vec![note]));
        }
        nodes
    }
}

impl Facts {
    /// Whether a group has had this id for certain. Otherwise a member could show a departure from another group.
    pub(crate) fn has_had_id(&self, core: &Core, group: GroupName, id: GroupId) -> bool {
        let is_earlier = |known: &KnownGroup| {
            let charter = known.stored.facts.charter.as_ref().zip(core.rosters.order(group));
            let was_in_it_then = known.stored.own_ids.contains(&id);
            let follows_from_charter =
                charter.is_some_and(|(charter, order)| charter.ids(order).contains(&id));
            was_in_it_then || follows_from_charter
        };
        core.rosters.id(group) == Some(id) || self.groups.get(&group).is_some_and(is_earlier)
    }

    /// Takes another user's word, from whomever it comes.
    pub(crate) fn take_presence(&mut self, core: &mut Core, group: GroupName, presence: Presence) {
        if !self.has_had_id(core, group, presence.group) {
            return;
        }
        let (known, user) = (self.groups.entry(group).or_default(), presence.user);
        let presences = &mut known.stored.presences;
        let is_news = match presences.get(&user) {
            // At the same time, a return wins over a departure.
            Some(before) => (before.at, before.is_in) < (presence.at, presence.is_in),
            // Strangers' words must not fill the table.
            None => core.member(group, user).belonging.is_listed(),
        };
        if !is_news || !presence.is_genuine() {
            return;
        }
        presences.insert(user, presence);
        // Those who are no longer in the roster make room.
        if presences.len() > ROSTER_ENTRIES {
            presences.retain(|key, _| core.rosters.get(group, *key).is_some());
        }
        known.told_presences.clear();
        known.save(core, group);
        // A user who is still in the view departs with the view that lacks her.
        if core.member(group, user).belonging == Belonging::Left {
            core.note_departure(group, user, None, 0);
        }
        core.push(Effect::ShareFacts);
    }

    /// Lets the key that this computer had before it was paired leave its groups, and makes the user's earlier lines her own.
    pub(super) fn dismiss_discarded(&mut self, core: &mut Core, restored: &Restored) {
        let Some(secret) = &restored.discarded else { return };
        let (key, me) = (secret.key(), core.config.name);
        if let Some(stranger) = restored.known_users.iter().find(|known| known.key == core.me) {
            for &group in restored.former.keys() {
                core.append(JournalRecord::Trusted(group, stranger.user, me));
            }
        }
        for group in restored.groups.iter().map(|place| place.group) {
            let charter = self.groups.get(&group).and_then(|known| known.stored.facts.charter.as_ref());
            // The place of a retired key goes to its successor, and a group still needs its admin's key.
            let is_needed = core.people.is_retired(key) || charter.is_some_and(|it| it.may_remove(key));
            // A backup may have brought the same key back.
            let is_in_use = key == core.me;
            if !is_in_use
                && !is_needed
                && let Some(id) = core.rosters.id(group)
            {
                core.note_member(group, key, me.into(), 0);
                self.take_presence(core, group, Presence::signed(secret, id, core.latest_time(), false));
            }
        }
        core.append(JournalRecord::DiscardedKeyGone);
    }

    /// Whether a user has come back to a group after the last departure that is known here.
    pub(crate) fn is_back(&self, group: GroupName, user: UserKey) -> bool {
        self.groups.get(&group).and_then(|known| known.stored.presences.get(&user)).is_some_and(|it| it.is_in)
    }

    /// Returns the group that has had one of these ids, and in which this user is a member or has been one.
    pub(crate) fn group_of(&self, core: &Core, ids: &[GroupId], user: UserKey) -> Option<GroupName> {
        let has_left = |group: &GroupName| {
            self.groups[group].stored.presences.contains_key(&user)
                && core.known_ids(*group).iter().any(|id| ids.contains(id))
        };
        core.group_with(ids, user).or_else(|| self.groups.keys().copied().find(has_left))
    }

    /// Sends the presences to the members in the view, to the user's other computers, and to those that are left behind.
    pub(crate) fn share_presences(&mut self, core: &mut Core) {
        for (&group, known) in self.groups.iter_mut().filter(|(_, known)| !known.stored.presences.is_empty())
        {
            let Some(view) = core.view(group) else { continue };
            // While a shunned user is in the view, the members need each other's frames in order to part cleanly.
            if !core.has_shunned_member(group) {
                core.endpoint.shun(group, core.shunned(group));
            }
            let ids = core.known_ids(group);
            let presences = known.stored.presences.values();
            let all = Vec::from_iter(presences.map(|it| Note::Presence(ids.clone(), Box::new(it.clone()))));
            let members = view.names().filter_map(|user| Some(reader(core, user)?.0));
            let own = core.devices.nodes.values().map(|own| own.node.clone());
            let mut readers = Vec::from_iter(members.chain(own).map(|node| (node, all.clone())));
            readers.extend(known.left_behind(core, group));
            known.told_presences.retain(|told, _| readers.iter().any(|(node, _)| node.incarnation == *told));
            for (node, notes) in readers {
                let is_told = known.told_presences.contains_key(&node.incarnation);
                if !core.is_messenger(node.incarnation) || is_told {
                    continue;
                }
                // If its queue is full, the node gets all of them again the next time.
                let sent =
                    notes.iter().try_for_each(|note| core.send_private(&node, note.encode()).map(drop));
                if sent.is_ok() {
                    known.told_presences.insert(node.incarnation, node.name);
                }
            }
        }
    }

    /// Shows a user's departure to a computer of that user that tries to enter. It tries again if the datagram is lost.
    pub(crate) fn handle_turned_away(&self, core: &mut Core, group: GroupName, node: Incarnation) {
        if !core.is_messenger(node) {
            return;
        }
        let user = core.endpoint.certificate(node).map(|its| its.user);
        let presence =
            user.and_then(|user| self.groups.get(&group)?.stored.presences.get(&user)).filter(|it| !it.is_in);
        if let Some((presence, id)) = presence.zip(core.rosters.id(group)) {
            send_presence(core, node, id, presence.clone());
        }
    }
}

/// Sends a presence about the group with this id.
pub(crate) fn send_presence(core: &mut Core, node: Incarnation, id: GroupId, presence: Presence) {
    let note = Note::Presence([id].into_iter().collect(), Box::new(presence));
    core.send_datagram(node, [&[PRESENCE][..], &note.encode()].concat().into());
}
