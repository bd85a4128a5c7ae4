//! Gives each person a name for screens, which has no derived handle and is no other person's.
//!
//! Names that look alike get an addition in brackets, which no one can choose. A newcomer under a known name gets a number,
//! and the known person keeps the plain name. If known people look alike, either may be the impostor, so both get an addition.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::UserName;
use decury::identity::UserKey;
use decury_model::people::person::Replacement;
use decury_model::people::screen_names::{is_hashed_login, is_word};
use decury_model::{Argument, DisplayName, ScreenNames, Sentence, english, looks, sentence};

use super::People;

/// Of two people with one login name who look alike, the senior one keeps the plain name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Seniority {
    Known,
    /// The user has answered "someone else", which must not move the number to the known person.
    ToldApart,
    Newcomer,
}

/// A person who needs a name.
struct Bearer {
    user: UserName,
    /// The name without an addition.
    name: Sentence,
    seniority: Seniority,
    /// Whether the login name tells more than the name does.
    has_own_login: bool,
}

impl People {
    /// Returns the marked handles of keys that belong to a person with another handle, each with that one.
    pub(crate) fn former_names(&self) -> BTreeMap<UserName, UserName> {
        let mut former = BTreeMap::new();
        for (&(name, key), known) in &self.known {
            let person = self.name_of(name, self.keys.current(key));
            // Earlier releases have stored no marked names.
            let handle =
                if known.user.is_marked() { known.user } else { name.first_handle().marked(key.mark()) };
            let was_used = known.user.is_marked() || known.is_verified || self.keys.is_retired(key);
            if was_used && handle != person && self.key(handle).is_none_or(|owner| owner == key) {
                former.insert(handle, person);
            }
        }
        former
    }

    /// Returns the handles of the retired keys, except for the one that this node uses.
    pub(crate) fn retired_names(&self) -> BTreeSet<UserName> {
        self.keys.iter().filter(|it| it.old != self.me).map(|it| self.name_of(it.name, it.old)).collect()
    }

    /// Returns the names of all known people, and of `others`, each with what its card says, if that is at hand.
    pub(crate) fn screen_names(&self, mut others: BTreeMap<UserName, Option<String>>) -> ScreenNames {
        let (mut owners, mut retired) = (self.former_names(), self.retired_names());
        // Whoever has started afresh has retired no key himself. An admin's word is enough for a name.
        let is_mine = |key: &UserKey| self.replaced.get(key) == Some(&Replacement::By(self.me));
        for key in self.replaced_keys().filter(is_mine) {
            let user = self.name_of(self.name, key);
            owners.entry(user).or_insert(self.name);
            retired.insert(user);
        }
        // A retired key stands under the person who has had it, or whose place it has claimed.
        for it in self.keys.iter().filter(|it| it.old != self.me) {
            let user = self.name_of(it.name, it.old);
            if user.is_marked()
                && let Some(owner) = self.owner_of_retired(user, it.old)
            {
                owners.entry(user).or_insert(owner);
            }
        }
        let mut known: BTreeMap<_, _> =
            self.profiles().map(|it| (self.name_of(it.name, it.key), it.key)).collect();
        known.extend(self.iter().chain([(self.name, self.me)]));
        others.retain(|user, _| !known.contains_key(user));

        // A key that the user has decided about gets its number first, so that no stranger can take it.
        let mut known = Vec::from_iter(known);
        known.sort_by_cached_key(|&(user, key)| {
            (
                user.is_marked(),
                !self.is_established(key),
                !self.is_verified(user),
                !self.is_distinct(user, key),
            )
        });
        let mut bearers = Vec::new();
        for (user, key) in known {
            let profile = self.get(key);
            let is_blocked = profile.is_some_and(|it| it.is_blocked);
            let is_origin = |name: &DisplayName| name.login() == Some(user.unmarked());
            // Of a blocked user's words, only the name behind the login name is shown.
            let chosen =
                profile.and_then(|it| it.display_name.as_ref()).filter(|it| !is_blocked || is_origin(it));
            let is_renamed = chosen.is_some_and(|name| !is_origin(name));
            let goes_by_login =
                key == self.me || profile.is_some_and(|it| it.has_card && it.display_name.is_none());
            let name = match chosen {
                Some(name) => name.to_sentence(),
                None if goes_by_login => user.unmarked().as_str().to_sentence(),
                None => self.guessed_name(user),
            };
            let is_in_question =
                || !self.is_known(user, key) || self.is_doubtful(user) || self.is_unaccepted(user, key);
            let seniority = match user.is_marked() {
                true if !is_renamed || is_in_question() => Seniority::Newcomer,
                true if self.is_distinct(user, key) && !self.is_established(key) => Seniority::ToldApart,
                _ => Seniority::Known,
            };
            bearers.push(Bearer { user, name, seniority, has_own_login: is_renamed && is_word(user) });
        }
        for (user, name) in others {
            let name = name.map_or_else(|| self.guessed_name(user), |name| name.to_sentence());
            bearers.push(Bearer { user, name, seniority: Seniority::Newcomer, has_own_login: false });
        }
        bearers.retain(|bearer| !owners.contains_key(&bearer.user));

        let mut names = ScreenNames::default();
        for (user, name) in told_apart(&bearers) {
            names.set_name(user, name);
        }
        for (user, person) in owners {
            let name = names.name(person);
            match retired.contains(&user) {
                true => names.set_name(user, sentence!("{name} (old key)")),
                false => names.set_name(user, sentence!("{name} (new key)")),
            }
        }
        names
    }

    fn is_established(&self, key: UserKey) -> bool {
        self.namesakes.contains(&key) || self.keys.of_person(key).len() > 1
    }

    /// Returns the person to whom a retired key belongs, unless it is still that person's latest.
    pub(super) fn owner_of_retired(&self, user: UserName, key: UserKey) -> Option<UserName> {
        if self.is_own(key) {
            return Some(self.name);
        }
        let current = self.keys.current(key);
        if current != key {
            return Some(self.name_of(user, current));
        }
        if self.is_known(user, key) && !self.is_unaccepted(user, key) {
            return None;
        }
        let linked = &self.keys.ancestors(key) | &self.keys.descendants(key);
        let mut persons = self.persons(user.into());
        persons.retain(|&(person, its)| {
            !self.is_unaccepted(person, its) && !self.keys.of_person(its).is_disjoint(&linked)
        });
        persons.first().map(|(person, _)| *person)
    }

    /// Returns a name for a user whose own is unknown: that of an earlier key, or the one behind the login name.
    fn guessed_name(&self, user: UserName) -> Sentence {
        let chosen = |key| self.get(key).filter(|it| !it.is_blocked)?.display_name.clone();
        let earlier = self.key(user).into_iter().flat_map(|key| self.keys.ancestors(key)).filter_map(chosen);
        // The rest of a namesake's name is not this user's.
        let origin =
            self.key(user.unmarked()).and_then(chosen).filter(|name| name.login() == Some(user.unmarked()));
        match earlier.chain(origin).next() {
            Some(name) => name.to_sentence(),
            None if is_hashed_login(user) => ScreenNames::unnamed(),
            None => user.unmarked().as_str().to_sentence(),
        }
    }
}

/// Returns each name with the addition that it needs. Numbers go out in the order of the list.
fn told_apart(bearers: &[Bearer]) -> Vec<(UserName, Sentence)> {
    let mut by_form = BTreeMap::<String, Vec<&Bearer>>::new();
    for bearer in bearers {
        // A handle is a name too. One with a mark looks like no display name.
        for form in looks(&bearer.name.to_string()).into_iter().chain(looks(bearer.user.as_str())) {
            by_form.entry(form).or_default().push(bearer);
        }
    }
    let mut last_numbers = BTreeMap::<String, usize>::new();
    let mut names = Vec::new();
    for &Bearer { user, ref name, seniority, has_own_login } in bearers {
        let in_english = name.to_string();
        let forms = looks(&in_english);
        let mut alike = forms.iter().flat_map(|form| &by_form[form]).filter(|other| other.user != user);
        let is_newcomer = seniority == Seniority::Newcomer;
        let has_rival = alike.any(|other| match other.seniority {
            Seniority::ToldApart if other.user.unmarked() != user.unmarked() => true,
            its => its <= seniority,
        });
        let is_handle = !is_newcomer && in_english == user.as_str();
        let is_second_key = is_newcomer && user.is_marked();
        let name = if is_handle || !(has_rival || is_second_key) {
            name.clone()
        } else if has_own_login {
            english!("{name} ({user:#})")
        } else {
            // A newcomer is never the first of a name.
            let last = forms.iter().filter_map(|form| last_numbers.get(form).copied()).max();
            let number = last.unwrap_or(usize::from(seniority != Seniority::Known)) + 1;
            last_numbers.extend(forms.map(|form| (form, number)));
            english!("{name} ({number})")
        };
        names.push((user, name));
    }
    names
}
