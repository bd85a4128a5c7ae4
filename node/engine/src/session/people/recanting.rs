//! Takes back a yes that has made one person of two.
//!
//! Only a yes without a statement can be wrong in this way. The facts still only grow: a recantation voids the yes up to its
//! own time, on whichever computer and in whichever order the two meet.
//!
//! Each of the two Bobs keeps the keys that he has announced, and the group messages that he has signed. While the yes stood, the
//! second one may have synced the first one's private messages as his own (`own_key` asks him if he has met the first). So nothing
//! older than the recantation is fetched from him. Both keys, the visitors and unattended nodes are told, and the user's own removals
//! of the first Bob are undone. He may then read as far back as the two could together.

use std::collections::BTreeSet;

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::people::person::PersonFact;
use decury_model::people::retirement::Recantation;
use decury_model::records::journal_record::Misplaced;
use decury_model::{JournalRecord, KeyNotice, Login};

use super::{Output, People, RETIREMENTS_MAX};

impl People {
    /// Whether only the user's word says that the person with this key has had another one, or has now.
    pub(crate) fn is_revocable(&self, key: UserKey) -> bool {
        self.latest_guess(key).is_some()
    }

    /// Returns the old and the new key of the latest such yes.
    pub(super) fn latest_guess(&self, key: UserKey) -> Option<(UserKey, UserKey)> {
        if self.is_own(key) || self.keys.of_person(key).len() == 1 {
            return None;
        }
        let own = self.keys.lineage(key);
        let guesses = self.keys.acceptances().filter(|it| own.contains(&it.old) != own.contains(&it.new));
        guesses.max_by_key(|it| (it.cutoff, it.new)).map(|it| (it.old, it.new))
    }

    /// Makes two persons of these keys again, each with the keys that statements link to it. Returns the one with a marked name.
    pub(super) fn part(&mut self, name: Login, old: UserKey, new: UserKey, latest: u64) -> Option<UserName> {
        let (one, other) = (self.keys.lineage(old), self.keys.lineage(new));
        if one == other {
            return None;
        }
        let joins = |from, to| one.contains(&from) && other.contains(&to);
        let mut answers = Vec::from_iter(self.keys.acceptances().copied());
        answers.retain(|it| joins(it.old, it.new) || joins(it.new, it.old));
        let first = *answers.iter().min_by_key(|it| it.cutoff)?;
        // Their later keys must stay claims, so that the user is asked whose each one is. They don't become namesakes: that says
        // what this node has seen, and would outlast the user's next answer.
        for key in [first.old, first.new] {
            self.set_flags(name, key, |known| known.is_distinct = true);
        }
        for answer in answers {
            let (since, at) = (answer.cutoff, latest.max(answer.cutoff));
            self.learn(PersonFact::Recanted(Recantation {
                name,
                old: answer.old,
                new: answer.new,
                since,
                at,
            }));
        }
        Some(self.second_of(name, first.old, first.new))
    }

    /// Takes a yes back if the user confirms a key that follows from the one which that yes has retired.
    ///
    /// Then the person has had the old key all along, and its successor in the user's eyes was someone else. Returns the person.
    pub(super) fn part_before(&mut self, person: UserName, key: UserKey, latest: u64) -> UserName {
        let name = Login::from(person);
        let Some(current) = self.key(person) else { return person };
        let Some((old, new)) = self.latest_guess(current) else { return person };
        let earlier = self.keys.lineage(old);
        if !earlier.contains(&key) || earlier.contains(&current) {
            return person;
        }
        self.recant_after(name, old, new, latest);
        self.person_of(name, old)
    }

    /// Returns who has written the private messages of a mistaken time, and in whose conversation they stand, unless both are one.
    ///
    /// That time lasts from one void yes to the next. It matters only for messages that are stored without a key.
    pub(crate) fn misplaced(&self, recantation: &Recantation) -> Option<Misplaced> {
        let Recantation { name, old, new, since, .. } = *recantation;
        let (keys, author) = (self.parted_keys(recantation), self.person_of(name, new));
        let related = self.recantations().filter(|it| keys.contains(&it.old) && keys.contains(&it.new));
        let until =
            related.map(|it| it.since).filter(|&later| later > since).min().unwrap_or(i64::MAX as u64);
        let holder = self.person_of(name, old);
        (author.is_marked() && author != holder).then_some(Misplaced { holder, author, during: since..until })
    }

    fn second_of(&self, name: Login, old: UserKey, new: UserKey) -> UserName {
        let [old, new] = [old, new].map(|key| self.name_of(name, self.keys.current(key)));
        if new.is_marked() { new } else { old }
    }

    /// Parts two persons without the answer "someone else" on this screen, and so reports it.
    pub(crate) fn recant_after(&mut self, name: Login, old: UserKey, new: UserKey, latest: u64) {
        if !self.is_own(old)
            && !self.is_own(new)
            && let Some(second) = self.part(name, old, new, latest)
        {
            self.report(KeyNotice::OtherPerson(second));
        }
    }

    /// Takes a recantation from another computer of the user, which may be a thief's.
    pub(super) fn adopt_recantation(&mut self, recantation: Recantation) {
        let Recantation { name, old, new, .. } = recantation;
        let is_news = self.keys.of_person(old).contains(&new);
        let has_room = self.keys.recantations().count() < RETIREMENTS_MAX;
        if self.is_own(old) || self.is_own(new) || !(is_news || has_room) {
            return log::info!("ignored a recantation from another computer");
        }
        self.learn(PersonFact::Recanted(recantation));
        if is_news && !self.keys.of_person(old).contains(&new) {
            self.report(KeyNotice::OtherPerson(self.second_of(name, old, new)));
        }
    }

    /// Adds a recantation. Returns whether it has voided a yes.
    pub(super) fn learn_recantation(&mut self, recantation: Recantation) -> bool {
        let before = self.keys.acceptances().count();
        if !self.keys.recant(recantation) {
            return false;
        }
        self.outputs.push_back(Output::Record(JournalRecord::Recanted(Box::new(recantation))));
        if self.keys.acceptances().count() == before {
            return false;
        }
        // Each claim may be on another person now, and is asked about anew.
        self.questions.claims.retain(|person, _| !recantation.name.is_of(*person));
        self.outputs.push_back(Output::Recanted(recantation));
        true
    }

    /// Returns the recantations that no later yes has overruled.
    pub(crate) fn recantations(&self) -> impl Iterator<Item = &Recantation> {
        self.keys.recantations().filter(|it| !self.keys.of_person(it.old).contains(&it.new))
    }

    /// Whether any key is retired, or has been.
    pub(crate) fn has_key_news(&self) -> bool {
        !self.keys.retired().is_empty() || self.keys.recantations().next().is_some()
    }

    /// Returns the keys that statements link to the two in a recantation.
    pub(crate) fn parted_keys(&self, recantation: &Recantation) -> BTreeSet<UserKey> {
        &self.keys.lineage(recantation.old) | &self.keys.lineage(recantation.new)
    }

    /// Whether the user has taken the person with this key for another one, or another one for this person.
    pub(crate) fn was_mistaken(&self, key: UserKey) -> bool {
        let own = self.keys.of_person(key);
        self.recantations().any(|it| !self.parted_keys(it).is_disjoint(&own))
    }

    /// Returns the time up to which a key may have got another person's conversation by a wrong yes.
    ///
    /// Its node takes those messages for its own, and would give them back as such.
    pub(crate) fn borrowed_until(&self, key: UserKey) -> u64 {
        let wrong = self.recantations().filter(|it| self.keys.lineage(it.new).contains(&key));
        wrong.map(|it| it.at).max().unwrap_or(0)
    }

    /// Returns all keys of the person with this one, and the one that is in use, unless that awaits an answer.
    pub(crate) fn keys_in_use(&self, name: Login, key: UserKey) -> Option<(BTreeSet<UserKey>, UserKey)> {
        let current = self.keys.current(key);
        let is_in_use = !self.is_retired(current) && !self.is_unaccepted(name, current);
        is_in_use.then(|| (self.keys.of_person(key), current))
    }
}
