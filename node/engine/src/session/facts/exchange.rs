//! Sends the facts of groups to the nodes and mailboxes that may have them, and merges those that arrive.

use std::collections::BTreeSet;

use decury::base::id::{GroupId, GroupName, Incarnation, UserName};
use decury::endpoint::ViewInfo;
use decury::identity::UserKey;
use decury_model::groups::charter::Charter;
use decury_model::groups::group_facts::{EARLIER_MAX, GroupFacts};
use decury_model::payload::note::Note;
use decury_tracker::client::QuestionFailure;

use super::key_holders::SECOND;
use super::{Facts, KnownGroup, reader};
use crate::session::context::{Access, Core, Effect};
use crate::session::mail::Outbox;

/// The number of notes that wait for a view.
const EARLY_MAX: usize = 32;

/// The facts that a user has sent about the group with this id.
#[derive(Clone, Debug)]
pub(crate) struct ReceivedFacts {
    pub(crate) from: UserKey,
    pub(crate) id: GroupId,
    pub(crate) facts: Box<GroupFacts>,
}

impl KnownGroup {
    /// Whether the facts are worth sending.
    pub(super) fn has_content(&self) -> bool {
        let GroupFacts { title, charter, names, .. } = &self.stored.facts;
        title.0 > 0 || charter.is_some() || !names.is_empty()
    }

    /// Returns the note that shows a node its own user's return (`history_gate.rs`).
    fn return_note(&self, core: &Core, node: Incarnation, id: GroupId) -> Option<Note> {
        let presence = self.stored.presences.get(&core.endpoint.certificate(node)?.user)?;
        presence.is_in.then(|| Note::Presence([id].into_iter().collect(), Box::new(presence.clone())))
    }

    pub(super) fn note(&self, core: &Core, group: GroupName, id: GroupId) -> Note {
        let mut facts = self.stored.facts.clone();
        let seen = |&key: &UserKey| {
            let is_here = key == core.me || core.member(group, key).is_here;
            let seen = if is_here { core.time_of_day() } else { core.rosters.get(group, key)?.seen };
            Some((key, seen / SECOND))
        };
        facts.details.seen = facts.key_holders.keys().filter_map(seen).collect();
        Note::Facts(id, Box::new(facts))
    }
}

fn present_id(core: &Core, group: GroupName) -> Option<GroupId> {
    core.groups.id(group).or(core.secrets.present_id(group))
}

impl Facts {
    /// Reports the titles and the visitors that have changed with blocks and cards.
    pub(crate) fn show_changes(&mut self, core: &mut Core) {
        for (&group, known) in &mut self.groups {
            if let Some(view) = core.view(group) {
                known.refresh_title(core, group);
                known.show_visitors(core, group, &view);
            }
        }
    }

    /// Sends the facts to the members of each view that lack them, and a new key to all who are entitled to it.
    pub(crate) fn share(&mut self, core: &mut Core) {
        for (&group, known) in &mut self.groups {
            let Some(id) = present_id(core, group) else { continue };
            if !known.has_content() {
                continue;
            }
            let has_new_key = known.stored.facts.charter.as_ref().and_then(Charter::key).is_some();
            let view = core.view(group);
            let is_member = |node: Incarnation| {
                view.iter().flat_map(|view| &view.members).any(|it| it.id.incarnation == node)
            };
            let mut users: BTreeSet<UserName> = view.iter().flat_map(ViewInfo::names).collect();
            if has_new_key {
                users.extend(core.users_in_reach());
            }
            known.read_cards(core, group, &users);
            known.told.retain(|node, _| core.endpoint.card(*node).is_some());
            known.told_removed.retain(|node, _| core.endpoint.card(*node).is_some());
            let mut readers = Vec::new();
            for user in users {
                let Some((node, key)) = reader(core, user) else { continue };
                let is_trusted = || known.present.contains(&node.incarnation) || !known.is_exposed(core, key);
                let needs_key = has_new_key && core.member(group, key).access == Access::Entitled;
                if is_member(node.incarnation) || (needs_key && is_trusted()) {
                    readers.push((user, node));
                } else {
                    known.repeat_removal(core, group, user, &node, key);
                }
            }
            readers.extend(core.devices.nodes.values().map(|own| (own.node.name, own.node.clone())));
            for (user, node) in readers {
                if known.told.contains_key(&node.incarnation) {
                    continue;
                }
                let notes =
                    [known.return_note(core, node.incarnation, id), Some(known.note(core, group, id))];
                if notes.iter().flatten().all(|note| core.send_private(&node, note.encode()).is_ok()) {
                    known.told.insert(node.incarnation, user);
                    // The node may not have known their users, or the ids in them.
                    known.told_presences.remove(&node.incarnation);
                }
            }
        }
    }

    /// Notes that what was sent to this user may not have arrived.
    pub(crate) fn handle_unconfirmed(&mut self, core: &mut Core, user: UserName) {
        for known in self.groups.values_mut() {
            known.told.retain(|_, told| *told != user);
            known.told_presences.retain(|_, told| *told != user);
            known.told_removed.retain(|_, told| *told != user);
        }
        core.push(Effect::ShareFacts);
    }

    /// Gives the tracker the new keys for absent members.
    pub(crate) fn post(&mut self, core: &mut Core, outbox: &mut Outbox) {
        if !core.tracker.can_post() {
            return;
        }
        for (&group, known) in &self.groups {
            let Some(id) = core.secrets.present_id(group) else { continue };
            let gone = known.stored.facts.charter.iter().flat_map(|charter| charter.gone());
            let statements = Vec::from_iter(gone.filter_map(|key| core.people.statement_about(key)));
            for (&key, &name) in &known.stored.unposted {
                if core.member(group, key).access != Access::Entitled {
                    continue;
                }
                let name = core.people.name_of(name, key);
                // Whoever found the new key first would take a retirement for a removal.
                for &statement in &statements {
                    outbox.post_note(core, (name, key), None, &Note::KeyChange(Box::new(statement)));
                }
                self.posting.insert((group, key));
                let note = known.note(core, group, id);
                outbox.post_note(core, (name, key), Some(group), &note);
            }
        }
    }

    /// Handles the fate of such a letter. If no tracker has answered, it is posted again at the next sign-in.
    pub(crate) fn handle_posted(
        &mut self,
        core: &mut Core,
        group: GroupName,
        key: UserKey,
        result: Result<(), QuestionFailure>,
    ) {
        if self.posting.remove(&(group, key))
            && !matches!(result, Err(QuestionFailure::Unavailable))
            && let Some(known) = self.groups.get_mut(&group)
        {
            known.stored.unposted.remove(&key);
            known.save(core, group);
        }
    }

    /// A charter proves itself. All else counts only from a member of the view, and waits for that view.
    pub(crate) fn receive(&mut self, core: &mut Core, received: ReceivedFacts) {
        let ReceivedFacts { from, id, facts } = &received;
        let fits = |group: &GroupName| {
            core.secrets
                .key(*group)
                .zip(facts.charter.as_ref())
                .is_some_and(|(key, charter)| charter.fits(key))
        };
        let named = core.secrets.names().filter(|group| core.returns_to(*group)).find(fits);
        if let Some(known) = named.or(core.rosters.with_id(*id)).and_then(|it| self.groups.get_mut(&it)) {
            known.gate.note_heard(*from);
        }
        if let Some(group) = named {
            self.merge_charter(core, group, facts);
        }
        let has_sender = |view: ViewInfo| view.members.iter().any(|member| member.key == Some(*from));
        let is_meant = |group: &GroupName| {
            present_id(core, *group) == Some(*id) && core.view(*group).is_some_and(has_sender)
        };
        let Some((group, known)) =
            core.groups.joined().find(is_meant).and_then(|it| Some((it, self.groups.get_mut(&it)?)))
        else {
            self.early.retain(|early| (early.from, early.id) != (*from, *id));
            self.early.drain(..self.early.len().saturating_sub(EARLY_MAX - 1));
            return self.early.push_back(received);
        };
        let before = known.stored.clone();
        // A blocked sender could name anyone as the author.
        let is_believed = core.people.get(*from).is_none_or(|person| !person.is_blocked);
        let by = facts.details.title_by.filter(|_| is_believed);
        known.take_title(core, group, None, by, facts.title.clone());
        known.merge_names(core, group, facts);
        if core.secrets.contains(group) {
            known.enrol_theirs(core, group, facts, |_| true);
            known.merge_visits(core, group, facts, &BTreeSet::new());
            known.prune_details();
            known.succeed(facts.earlier.iter().copied().filter(|earlier| earlier != id));
        }
        if known.stored != before {
            // The members here have not heard what another computer of the user has done.
            if *from == core.me {
                known.told.clear();
            }
            known.report_returned(core, group, &before.facts);
            known.save(core, group);
            core.push(Effect::ShareFacts);
        }
    }
}

impl KnownGroup {
    /// Notes ids that the group has had.
    pub(super) fn succeed(&mut self, ids: impl IntoIterator<Item = GroupId>) {
        let earlier = &mut self.stored.facts.earlier;
        for id in ids {
            // Half of the room stays for the ids that this node leaves itself.
            earlier.extend((earlier.len() < EARLIER_MAX / 2).then_some(id));
        }
    }

    /// Notes an id that this node or the author of a removal has left.
    pub(super) fn leave_id(&mut self, id: GroupId) {
        let earlier = &mut self.stored.facts.earlier;
        if earlier.len() == EARLIER_MAX && !earlier.contains(&id) {
            earlier.pop_first();
        }
        earlier.insert(id);
    }
}
