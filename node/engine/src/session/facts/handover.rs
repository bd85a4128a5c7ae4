//! The founder of a continuation may know less than its members, as after restoring an old backup. Their word corrects that.

use std::collections::BTreeSet;

use decury::base::id::{GroupName, UserName};
use decury::identity::{GroupKey, UserKey};
use decury_model::Login;
use decury_model::groups::charter::{Charter, KEY_HOLDERS_MAX};
use decury_model::groups::handover::{Founding, Handover};
use decury_model::payload::note::Note;

use super::{Facts, KnownGroup, Request};
use crate::session::context::{Access, Core, Effect};

impl KnownGroup {
    /// Offers the continuation to a member. One who is new to this computer must first learn whose key this is.
    pub(super) fn send_offer(&self, core: &mut Core, group: GroupName, name: Login, key: UserKey) {
        // Release 0.4.0 has kept no founding.
        let first_key =
            self.stored.founding.as_ref().map(|founding| founding.key).or(core.secrets.key(group));
        let Some(offer) = first_key.and_then(|first_key| self.offer(core, group, first_key)) else { return };
        let statements = core.people.leading_to(core.me).into_iter().map(|it| Note::KeyChange(Box::new(it)));
        for note in statements.chain([offer]) {
            core.push(Effect::Announce(name, key, Box::new(note)));
        }
    }
}

impl Facts {
    /// Repeats the offer of the continuation with this key, since the first one may wait in a mailbox that the user cannot reach.
    pub(crate) fn repeat_offer(&self, core: &mut Core, user: UserName, group_key: GroupKey) {
        let (Some(key), Some(founded)) = (core.people.key(user), Charter::founded(core.me, group_key)) else {
            return;
        };
        for (&group, known) in &self.groups {
            let has_this_key = known.stored.facts.charter.as_ref().is_some_and(|it| it.blank() == founded);
            // The user may have been removed since the first offer.
            let is_still_invited = core.member(group, key).access == Access::Entitled;
            if has_this_key && is_still_invited {
                known.send_offer(core, group, user.into(), key);
            }
        }
    }

    /// Takes what a member knows about the group that this user has continued.
    ///
    /// Say Ann restores an old backup and continues her group. She invites Eve, whom an admin has removed since, and not Fay, who
    /// has joined since. Bob's answer tells her both.
    pub(crate) fn take_handover(&mut self, core: &mut Core, from: UserKey, handover: Handover) {
        let is_meant = |(group, known): &(&GroupName, &mut KnownGroup)| {
            let is_own_continuation = known.stored.founding.is_some();
            // A stranger must not say who belongs to the group.
            let is_from_member = core.member(**group, from).access == Access::Entitled;
            let answers_its_offer = core.known_ids(**group).contains(&handover.offer);
            is_own_continuation && is_from_member && answers_its_offer
        };
        let Some((&group, known)) = self.groups.iter_mut().find(is_meant) else {
            return log::info!("dropped a handover: it is for no continuation of this user");
        };
        let entitled = BTreeSet::from_iter(core.entitled(group));
        let Some(founding) = &mut known.stored.founding else { return };

        // 1. Learn of removals. Once a member has arrived, the charter of the continuation itself counts.
        if !founding.arrived.contains(&from) {
            note_removals(founding, from, &handover);
        }
        // 2. Learn of members who have no invitation yet.
        note_latecomers(founding, core, &entitled, &handover);
        // 3. Decide whether this member needs another offer, before the id that it has left becomes known here.
        let answer = Answer::to(core, group, founding, &entitled, &handover);
        known.leave_id(handover.id);
        known.save(core, group);
        if answer == Answer::OfferAgain
            && let Some(name) = core.rosters.name_of(from)
        {
            known.send_offer(core, group, name, from);
        }
        core.push(Effect::ShareFacts);
    }

    /// Makes each continuation again to which a removed user has been invited, since that user has its key.
    pub(crate) fn apply_handovers(&mut self, core: &mut Core) {
        for group in core.groups.joined() {
            let Some(known) = self.groups.get(&group) else { continue };
            let Some(founding) = &known.stored.founding else { continue };
            let key_holders = known.stored.facts.key_holders.iter().map(|(key, name)| (*key, *name));
            let intruders = Vec::from_iter(key_holders.filter(|(key, _)| founding.removed.contains(key)));
            if intruders.is_empty() {
                continue;
            }
            // Only a member that is in the group can continue it.
            let (Some(view), Some(left)) = (core.view(group), core.rosters.id(group)) else { continue };
            let founding = Founding { removed: BTreeSet::new(), ..founding.clone() };
            let without = Vec::from_iter(intruders.iter().map(|&(key, name)| core.people.name_of(name, key)));
            self.found(core, &Request { re: None, group, view }, &without, Some(founding));
            for (key, name) in intruders {
                core.push(Effect::TellRemoved(group, name, key, left));
            }
        }
    }
}

/// What follows from a handover for the member who has sent it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Answer {
    /// A removed user is among the invited. [`Facts::apply_handovers`] makes the continuation again, which brings all a new offer.
    ContinueAgain,
    /// The member cannot follow the offer that it has.
    OfferAgain,
    /// The member can follow.
    Nothing,
}

impl Answer {
    fn to(
        core: &Core,
        group: GroupName,
        founding: &Founding,
        entitled: &BTreeSet<UserKey>,
        handover: &Handover,
    ) -> Answer {
        let has_invited_removed_user = !founding.removed.is_disjoint(entitled);
        // An offer names the ids that it continues. The group may have got another one since the backup.
        let offer_names_members_id = core.known_ids(group).contains(&handover.id);
        // The continuation may have been made again since the member got its offer.
        let present_id = core.rosters.order(group).map(|order| founding.key.group(order));
        let has_present_offer = present_id == Some(handover.offer);
        if has_invited_removed_user {
            Answer::ContinueAgain
        } else if offer_names_members_id && has_present_offer {
            Answer::Nothing
        } else {
            Answer::OfferAgain
        }
    }
}

/// Adds the genuine entries of a member's charter, and notes the users whose removals are new.
fn note_removals(founding: &mut Founding, from: UserKey, handover: &Handover) {
    let (Some(origin), Some(theirs)) = (&mut founding.origin, &handover.charter) else { return };
    let before = origin.clone();
    origin.merge(theirs);
    for (_, removal) in origin.removals() {
        let is_news = before.removals().all(|(_, known)| known != removal);
        // Someone may have invited a removed user again.
        let is_back =
            removal.key == from || handover.members.iter().any(|(member, _)| *member == removal.key);
        if is_news && !is_back {
            founding.removed.insert(removal.key);
        }
    }
}

/// Notes the members of whom the founder knew nothing.
fn note_latecomers(founding: &mut Founding, core: &Core, entitled: &BTreeSet<UserKey>, handover: &Handover) {
    for &(key, entry) in handover.members.iter() {
        // The founder has invited these, or has left them out on purpose.
        let is_decided = key == core.me || entitled.contains(&key) || founding.passed_over.contains(&key);
        // A thief may have a key that its user has replaced.
        let is_retired = core.people.is_retired(key);
        let has_room = founding.latecomers.len() < KEY_HOLDERS_MAX;
        if !is_decided && !is_retired && has_room {
            founding.latecomers.entry(key).or_insert(entry);
        }
    }
}
