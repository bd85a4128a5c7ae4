//! A member's side of a continuation: the offers, and when and how this node takes one.
//!
//! A follower keeps his history and his members' floors.
//! He tells the others, without revealing the key, so that uninvited members learn that they were left behind. He follows
//! the founder's own new key unasked once he has verified it. If a removed user is invited, he waits until the founder has begun
//! again without her (`handover`). An unattended node follows the majority, not counting an absent founder.

use std::time::Duration;

use decury::base::id::{GroupId, GroupName, UserName};
use decury::base::time::Instant;
use decury::identity::{GroupKey, UserKey};
use decury_model::groups::charter::Charter;
use decury_model::groups::conversation::Continuation;
use decury_model::groups::handover::{Handover, Invited, Terms};
use decury_model::payload::note::Note;
use decury_model::{ErrorCode, MembershipNotice, PeopleNotice, Sentence, english, sentence};

use super::{Facts, KnownGroup};
use crate::session::context::{Belonging, Core, DAY, Effect};

/// How long all admins must have been away before an unattended node follows one person alone.
const ORPHANED_AFTER: u64 = 7 * DAY;

/// The news that a member has moved on.
pub(crate) struct Move {
    pub(crate) by: UserKey,
    /// The ids of the group that the member knows.
    pub(crate) ids: Vec<GroupId>,
    pub(crate) to: Continuation,
    pub(crate) invited: Option<Invited>,
}

/// Whether an offer also goes to a user of whose removal its founder has not heard.
fn invites_removed(core: &Core, group: GroupName, terms: &Terms) -> bool {
    let is_removed = |key| core.belonging_unless_retired(group, key) == Belonging::Removed;
    core.rosters.id(group).is_some_and(|id| !terms.ids.contains(&id))
        && terms.invited.iter().any(|(key, _)| is_removed(*key))
}

impl KnownGroup {
    /// Returns the members who invite the user to continuations, each with that group's key.
    fn offers(&self) -> impl Iterator<Item = (UserKey, GroupKey)> {
        self.stored.continuations.iter().filter_map(|(by, continuation)| Some((*by, continuation.key?)))
    }

    /// Returns the time of day from which the group counts as having no admin.
    fn orphaned_at(&self, core: &Core, group: GroupName) -> u64 {
        let Some(charter) = &self.stored.facts.charter else { return 0 };
        // Any member could say that an admin has left, so only her own word counts.
        let members = core.members(group, |member| member.belonging != Belonging::Left);
        let admins = members.filter(|(key, _)| charter.may_remove(*key));
        let seen =
            admins.map(|(key, entry)| if core.member(group, key).is_here { u64::MAX } else { entry.seen });
        seen.max().map_or(0, |seen| seen.saturating_add(ORPHANED_AFTER))
    }

    /// Whether more than half of the people have moved to a member's continuation. One alone must not outvote a sleeping admin.
    fn has_majority(&self, core: &Core, group: GroupName, by: UserKey) -> bool {
        let moved = &self.stored.continuations;
        let founder = self.stored.facts.charter.as_ref().map(Charter::founder);
        // A founder who is gone cannot vote.
        let mut voters = self.people(core, group);
        voters.retain(|(key, _)| Some(*key) != founder || moved.contains_key(key));
        let followers =
            voters.iter().filter(|(key, _)| moved.get(key).is_some_and(|it| it.id == moved[&by].id)).count();
        2 * followers > voters.len() && (followers > 1 || core.time_of_day() >= self.orphaned_at(core, group))
    }

    /// Returns the offer that this node takes without asking: its founder's, also under an accepted new key, or one that the
    /// user has chosen before. A node without a person also follows the majority.
    fn due_offer(&self, core: &Core, group: GroupName) -> Option<UserKey> {
        let (people, founder) = (&core.people, self.stored.facts.charter.as_ref().map(Charter::founder));
        let is_due = |by: &UserKey| {
            let terms = self.stored.terms.get(by);
            // Another group's admin must not choose this one's founder, so the user must have compared the code.
            let is_verified = core
                .rosters
                .name_of(*by)
                .is_some_and(|name| core.people.is_verified(core.people.name_of(name, *by)));
            let is_heir = founder.is_some_and(|founder| people.has_replaced(*by, founder)) && is_verified;
            let has_followed = founder == Some(*by) && self.stored.predecessor.is_some() && terms.is_some();
            match terms {
                Some(terms) if terms.is_wanted => !invites_removed(core, group, terms),
                _ => {
                    is_heir
                        || has_followed
                        || (founder.is_some() && core.is_unattended() && self.has_majority(core, group, *by))
                }
            }
        };
        self.offers().map(|(by, _)| by).find(is_due)
    }

    /// Tells the founder of a continuation all that it may not know.
    fn hand_facts_over(&self, core: &mut Core, group: GroupName, by: UserKey) {
        // An offer from release 0.4.0 has no terms.
        if !self.stored.terms.contains_key(&by) {
            return;
        }
        let (Some(offer), Some(id), Some(entry)) =
            (self.stored.continuations.get(&by), core.rosters.id(group), core.rosters.get(group, by))
        else {
            return;
        };
        let members = self.remaining(core, group).into_iter();
        let members = members.filter_map(|(key, _)| Some((key, core.rosters.get(group, key)?))).collect();
        let handover = Handover { offer: offer.id, id, charter: self.stored.facts.charter.clone(), members };
        core.push(Effect::Announce(entry.name, by, Box::new(Note::Handover(Box::new(handover)))));
    }

    /// Returns the question about a member's offer, or the news that the member has left the user behind.
    pub(super) fn move_notice(&self, core: &Core, group: GroupName, by: UserKey) -> Option<MembershipNotice> {
        let (entry, moved) = (core.rosters.get(group, by)?, self.stored.continuations.get(&by)?);
        let user = core.people.name_of(entry.name, by);
        let is_invited =
            self.stored.continuations.values().any(|other| other.id == moved.id && other.key.is_some());
        if !is_invited {
            return Some(MembershipNotice::LeftBehind(group, user));
        }
        let terms = self.stored.terms.get(&by);
        if terms.is_some_and(|terms| terms.is_wanted && invites_removed(core, group, terms)) {
            return Some(MembershipNotice::FollowWaits(group, user));
        }
        // The question about a new key comes first.
        let is_heard = !core.people.is_blocked(user, Some(by)) && !core.people.is_unaccepted(user, by);
        let is_open = moved.key.is_some() && is_heard && self.due_offer(core, group) != Some(by);
        is_open.then_some(MembershipNotice::Continued(group, user))
    }

    fn report_move(&self, core: &mut Core, group: GroupName, by: UserKey) {
        if let Some(notice) = self.move_notice(core, group, by) {
            core.notice(None, notice);
        }
    }

    /// Ends a member's offer if that member has removed the user from the continuation with this id.
    pub(super) fn end_offer(&mut self, core: &mut Core, group: GroupName, by: UserKey, id: GroupId) {
        let offer = self.stored.continuations.get_mut(&by).filter(|offer| offer.id == id);
        if offer.and_then(|offer| offer.key.take()).is_some() {
            self.stored.terms.remove(&by);
            self.save(core, group);
            self.report_move(core, group, by);
        }
    }

    /// Forgets a member's earlier move if the member has gone on from there. An invitation to it must not split the group again.
    fn abandon(&mut self, by: UserKey, ids: &[GroupId], to: GroupId) {
        let is_left = |moved: &&Continuation| moved.id != to && ids.contains(&moved.id);
        let Some(&earlier) = self.stored.continuations.get(&by).filter(is_left) else { return };
        self.stored.continuations.remove(&by);
        if earlier.key.is_some() {
            self.leave_id(earlier.id);
        }
    }
}

impl Facts {
    /// Notes where a member has moved. If that member invites the user there, the user is asked once.
    pub(crate) fn handle_moved(
        &mut self,
        core: &mut Core,
        group: GroupName,
        Move { by, ids, to, invited }: Move,
    ) {
        let (Some(entry), Some(order)) = (core.rosters.get(group, by), core.rosters.order(group)) else {
            return;
        };
        let known = self.groups.entry(group).or_default();
        let is_genuine = |key: GroupKey| Charter::founded(by, key).is_some() && key.group(order) == to.id;
        // The founder's offers may overtake each other.
        let is_founder = known.stored.facts.charter.as_ref().is_some_and(|charter| charter.founder() == by);
        let is_outdated = is_founder
            && known.stored.predecessor.is_some()
            && core.rosters.id(group).is_some_and(|id| !ids.contains(&id));
        let before = known.stored.clone();
        known.abandon(by, &ids, to.id);
        if !to.key.is_none_or(is_genuine) || core.known_ids(group).contains(&to.id) || is_outdated {
            if known.stored != before {
                known.save(core, group);
                core.push(Effect::ShareFacts);
            }
            return log::info!("ignored the news that {} has moved on from #{group}", entry.name);
        }
        known.stored.continuations.retain(|member, _| core.rosters.get(group, *member).is_some());
        known.stored.continuations.insert(by, to);
        let is_wanted = known.stored.terms.remove(&by).is_some_and(|terms| terms.is_wanted);
        known.stored.terms.retain(|member, _| known.stored.continuations.contains_key(member));
        if to.key.is_some()
            && let Some(invited) = invited
        {
            known.stored.terms.insert(by, Terms { ids: ids.into_iter().collect(), invited, is_wanted });
        }
        if known.stored != before {
            known.save(core, group);
            known.report_move(core, group, by);
            if is_wanted && known.due_offer(core, group) != Some(by) {
                known.hand_facts_over(core, group, by);
            }
            core.push(Effect::ShareFacts);
        }
    }

    /// Reports the moves that a former run has not followed.
    pub(super) fn repeat_moves(&self, core: &mut Core) {
        for (&group, known) in &self.groups {
            known.stored.continuations.keys().for_each(|by| known.report_move(core, group, *by));
        }
    }

    /// Returns when an unattended node may follow one person alone.
    pub(super) fn next_orphaned(&self, core: &Core) -> Option<Instant> {
        let offered =
            self.groups.iter().filter(|(_, known)| known.offers().next().is_some() && core.is_unattended());
        let times =
            offered.map(|(&group, known)| known.orphaned_at(core, group)).filter(|at| *at > self.looked_at);
        let wait = times.min()?.saturating_sub(core.time_of_day());
        (wait <= ORPHANED_AFTER).then(|| core.now + Duration::from_micros(wait))
    }

    /// Returns the groups that a member continues elsewhere.
    pub(crate) fn offered(&self) -> impl Iterator<Item = GroupName> {
        self.groups.iter().filter(|(_, known)| known.offers().next().is_some()).map(|(group, _)| *group)
    }

    /// Returns the group and the member whose continuation has this key.
    pub(crate) fn find_offer(&self, key: GroupKey) -> Option<(GroupName, UserKey)> {
        self.groups.iter().find_map(|(&group, known)| Some((group, known.offers().find(|it| it.1 == key)?.0)))
    }

    /// Moves to the continuation of a group. `user` names its founder, if there are several.
    pub(crate) fn follow(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        group: GroupName,
        user: Option<UserName>,
    ) {
        let known = self.groups.entry(group).or_default();
        let named = |(by, _)| Some((by, core.people.name_of(core.rosters.get(group, by)?.name, by)));
        let offers: Vec<_> =
            known.offers().filter_map(named).filter(|(_, name)| user.is_none_or(|it| it == *name)).collect();
        let founder = known.stored.facts.charter.as_ref().map(Charter::founder);
        match (
            &offers[..],
            founder.and_then(|key| Some(core.people.name_of(core.rosters.get(group, key)?.name, key))),
        ) {
            (&[(by, name)], _) if core.people.is_unaccepted(name, by) => {
                let text = Sentence::advising(
                    sentence!("{name} continues {group} with a new key"),
                    sentence!("compare codes, and accept it with !trust {name:#}"),
                );
                core.error(re, ErrorCode::KeyMismatch, text);
            }
            (&[(by, _)], _) => self.take_offer(core, re, group, by),
            // This node may have been quicker than its user.
            ([], Some(founder)) if known.stored.predecessor.is_some() && user.is_none() => {
                core.notice(re, MembershipNotice::Followed(group, founder));
            }
            ([], _) => {
                let text = match user {
                    Some(user) => {
                        sentence!("no one called {user} has invited you to continue {group} elsewhere")
                    }
                    None => sentence!("no one has invited you to continue {group} elsewhere"),
                };
                core.error(re, ErrorCode::BadCommand, text);
            }
            _ => {
                let choices: Vec<String> =
                    offers.iter().map(|(_, name)| format!("!follow {group} {name}")).collect();
                core.error(
                    re,
                    ErrorCode::BadCommand,
                    Sentence::advising(
                        sentence!("several members continue {group}"),
                        english!("type {choices}", choices = choices.join(" or ")),
                    ),
                );
            }
        }
    }

    /// Moves to a member's continuation, and tells the other members, whose unattended nodes count the followers.
    ///
    /// If a removed user would be there, this only tells the founder, and waits for the next offer.
    pub(crate) fn take_offer(&mut self, core: &mut Core, re: Option<u64>, group: GroupName, by: UserKey) {
        let known = self.groups.entry(group).or_default();
        let key = known.offers().find(|offer| offer.0 == by).map(|(_, key)| key);
        let (Some(key), Some(entry), Some(order)) =
            (key, core.rosters.get(group, by), core.rosters.order(group))
        else {
            return core.not_a_member(re, group);
        };
        known.hand_facts_over(core, group, by);
        let (terms, founder) = (known.stored.terms.get(&by).cloned(), core.people.name_of(entry.name, by));
        if let Some(terms) = terms.clone().filter(|terms| invites_removed(core, group, terms)) {
            known.stored.terms.insert(by, Terms { is_wanted: true, ..terms });
            known.save(core, group);
            return core.report_change(re, MembershipNotice::FollowWaits(group, founder));
        }
        let note = Note::Moved(core.known_ids(group), Continuation { id: key.group(order), key: None }, None);
        for (member, name) in known.remaining(core, group).into_iter().filter(|(member, _)| *member != by) {
            core.push(Effect::Announce(name, member, Box::new(note.clone())));
        }
        // Those who are invited stay members, also before they have followed.
        let invited = terms.iter().flat_map(|terms| terms.invited.iter().copied());
        let staying = invited.chain([(by, entry.name)]).collect();
        self.replace_key(core, group, (key, order), by, staying);
        core.expect_back(group, by, true);
        core.report_change(re, MembershipNotice::Followed(group, founder));
        if let Some(Terms { invited, .. }) = terms {
            let others = invited
                .iter()
                .filter(|(key, _)| *key != core.me)
                .map(|&(key, name)| core.people.name_of(name, key));
            core.report_change(
                None,
                PeopleNotice::NewKey(group, [founder].into_iter().chain(others).collect()),
            );
        }
    }

    /// Takes the offers that need no decision of the user.
    pub(crate) fn take_due_offers(&mut self, core: &mut Core) {
        self.looked_at = core.time_of_day();
        for group in core.groups.joined() {
            let known = self.groups.get(&group).filter(|known| !known.stored.continuations.is_empty());
            let Some(by) = known.and_then(|known| known.due_offer(core, group)) else { continue };
            // An unattended node has the word of the people who have followed.
            if core.is_unattended()
                && let Some(name) = core.rosters.name_of(by)
            {
                let latest = core.latest_time();
                core.update_people(|people| people.accept_claim(name, by, latest));
            }
            self.take_offer(core, None, group, by);
        }
    }
}
