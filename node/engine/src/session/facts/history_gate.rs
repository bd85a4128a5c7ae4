//! Lets a secret group's earlier messages wait for the members' facts.
//!
//! Eve's desktop may have slept through her departure and her return. When it wakes, it catches up at once, and would show what was
//! written about her. Only the members can tell it, and they send her signed return just before their facts. So the first message
//! that catching up brings waits for those, and the group's other events wait behind it. That usually takes a round trip.
//!
//! A program of the library knows nothing of her departure. If her desktop meets only programs, it therefore takes no one else's
//! earlier messages from them. Sync brings those once it meets a person, who can tell it first. A letter can bring them
//! too, but the endpoint then takes them for duplicates, so they are kept for that.

use std::collections::BTreeSet;

use decury::base::id::GroupName;
use decury::base::limits::STORE_MESSAGES;
use decury::base::time::Instant;
use decury::endpoint::Message;
use decury::identity::UserKey;
use decury_model::groups::roster::ROSTER_ENTRIES;
use decury_model::{Accepted, Chat, JournalRecord};

use super::{Facts, KnownGroup};
use crate::session::context::{Core, Member};

#[derive(Clone, Debug, Default)]
pub(super) struct HistoryGate {
    /// The users whose facts have come since they were last out of the view.
    heard: BTreeSet<UserKey>,
    /// The message that waits, and until when.
    held: Option<(Box<Message>, Instant)>,
    /// The messages for which no one has vouched, the oldest first.
    unvouched: Vec<Message>,
}

impl HistoryGate {
    pub(super) fn note_heard(&mut self, user: UserKey) {
        // Anyone can name a group's id.
        if self.heard.len() < ROSTER_ENTRIES {
            self.heard.insert(user);
        }
    }

    /// Forgets the users who are out of the view. The endpoint may be some views ahead of its events, and so may the facts.
    pub(super) fn handle_view(&mut self, core: &Core, group: GroupName) {
        let members = core.endpoint.view(group).map(|latest| latest.members).unwrap_or_default();
        self.heard.retain(|key| members.iter().any(|member| member.key == Some(*key)));
    }

    /// Forgets the messages that have come by another route.
    fn note_accepted(&mut self, accepted: &Accepted) {
        self.unvouched.retain(|it| accepted.messages.iter().all(|(message, _)| message.id != it.id));
    }

    pub(super) fn deadline(&self) -> Option<Instant> {
        self.held.as_ref().map(|(_, until)| *until)
    }

    /// Returns the members who have yet to send their facts. A program of the library sends none.
    fn unheard(&self, core: &Core, group: GroupName) -> Vec<UserKey> {
        let members = core.endpoint.view(group).into_iter().flat_map(|view| view.members);
        let messengers = members.filter(|member| !core.is_library_program(member.id.incarnation));
        let keys = messengers.filter_map(|member| member.key);
        keys.filter(|key| *key != core.me && !self.heard.contains(key)).collect()
    }
}

impl KnownGroup {
    fn must_hold_history(&self, core: &Core, group: GroupName) -> bool {
        let has_one_computer = core.config.is_guest || core.config.host.is_some();
        let expects_facts = self.has_content() || core.rosters.awaits_first(group);
        core.secrets.contains(group)
            && !has_one_computer
            && expects_facts
            && !self.gate.unheard(core, group).is_empty()
    }
}

/// Whether a message may stem from an absence of the user, and no one is here who would know.
fn lacks_witness(core: &Core, &Message { group, from, id, .. }: &Message) -> bool {
    let may_have_left =
        core.secrets.contains(group) && core.devices.has_had_any && !core.rosters.awaits_first(group);
    if !may_have_left || core.intake.is_in_letter(group, id) {
        return false;
    }
    let members = core.endpoint.view(group).map(|latest| latest.members).unwrap_or_default();
    let is_author_here = members.iter().any(|member| member.name == from);
    let mut others = members.iter().filter(|member| member.key != Some(core.me));
    let has_only_programs = others.all(|member| core.is_library_program(member.id.incarnation));
    let can_sync_later = core.members(group, Member::is_away).next().is_some();
    has_only_programs && !is_author_here && can_sync_later
}

impl Facts {
    /// Returns a message from the endpoint, unless it must wait, or is left to sync.
    #[must_use]
    pub(crate) fn pass_gate(&mut self, core: &mut Core, message: Message) -> Option<Message> {
        let group = message.group;
        if message.caught_up && lacks_witness(core, &message) {
            core.rosters.note_gap(group);
            let unvouched = &mut self.groups.entry(group).or_default().gate.unvouched;
            if unvouched.len() < STORE_MESSAGES {
                unvouched.push(message);
            }
            return None;
        }
        match self.groups.get_mut(&group) {
            Some(known) if message.caught_up && known.must_hold_history(core, group) => {
                debug_assert!(known.gate.held.is_none(), "the endpoint keeps the later events");
                known.gate.held = Some((Box::new(message), core.now + core.endpoint.suspect_after()));
                core.endpoint.hold_events(group, true);
                None
            }
            _ => Some(message),
        }
    }

    /// Returns a message that has waited long enough, and lets its group go on.
    pub(crate) fn poll_gate(&mut self, core: &mut Core) -> Option<Message> {
        for (&group, KnownGroup { gate, .. }) in &mut self.groups {
            let Some(until) = gate.deadline() else {
                match gate.unvouched.iter().position(|it| core.intake.is_in_letter(group, it.id)) {
                    Some(place) => return Some(gate.unvouched.remove(place)),
                    None => continue,
                }
            };
            let unheard = gate.unheard(core, group);
            if unheard.is_empty() || until <= core.now {
                gate.heard.extend(unheard);
                core.endpoint.hold_events(group, false);
                return gate.held.take().map(|(message, _)| *message);
            }
        }
        None
    }

    /// Follows the messages that are stored, and the end of a sync.
    pub(crate) fn follow_gate(&mut self, record: &JournalRecord) {
        match record {
            JournalRecord::Accepted(accepted @ Accepted { chat: Chat::Group(group), .. }) => {
                self.groups.entry(*group).and_modify(|known| known.gate.note_accepted(accepted));
            }
            JournalRecord::Synced { group } => {
                self.groups.entry(*group).and_modify(|known| known.gate.unvouched.clear());
            }
            _ => {}
        }
    }

    /// Notes that this computer has slept. Its views are stale, and their members may know more by now.
    pub(crate) fn handle_sleep(&mut self) {
        for known in self.groups.values_mut() {
            known.gate.heard.clear();
        }
    }
}
