//! Display names and blocks, and the card from which peers learn this user's name and time of day.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{Incarnation, UserName};
use decury::identity::UserKey;
use decury_model::journal_record::KNOWN_USERS_MAX;
use decury_model::payload::stamp::Stamp;
use decury_model::{
    Arrival, Chat, DisplayName, ErrorCode, JournalRecord, Names, PeopleNotice, Person, SessionEvent, looks,
};

use super::{Core, Effect, Recall};

/// The change of the time of day, in microseconds, from which peers get a new card.
const STEP: u64 = 50_000;
/// The number of strangers nearby whose display names a screen gets.
const STRANGERS_MAX: usize = 16;

/// What is known about people.
#[derive(Clone, Debug, Default)]
pub(crate) struct People {
    persons: BTreeMap<UserKey, Person>,
    names: Names,
    blocked: BTreeSet<UserName>,
    /// The nodes that show a card.
    nodes: BTreeSet<Incarnation>,
    /// Whether the last three may be out of date.
    pub(super) is_stale: bool,
    /// The users for whom this node carries messages.
    receivers: BTreeSet<UserKey>,
}

impl People {
    pub(super) fn new(persons: Vec<Person>) -> People {
        let persons = persons.into_iter().map(|person| (person.key, person)).collect();
        People { persons, is_stale: true, ..People::default() }
    }

    /// Returns the display names to show.
    pub(crate) fn names(&self) -> &BTreeMap<UserName, DisplayName> {
        self.names.shown()
    }

    /// Returns the blocked users.
    pub(crate) fn blocked(&self) -> Vec<UserName> {
        self.blocked.iter().copied().collect()
    }

    /// Returns what is known about the user with this key.
    pub(crate) fn get(&self, key: UserKey) -> Option<&Person> {
        self.persons.get(&key)
    }
}

impl Core {
    /// Returns what people are called.
    pub(crate) fn names(&self) -> &Names {
        &self.people.names
    }

    /// Asks for the cards of the users for whom this node carries messages.
    pub(crate) fn watch_receivers(&mut self, receivers: BTreeSet<UserKey>) {
        self.people.receivers = receivers;
        self.watch_users();
    }

    /// Asks for the cards that no group brings. Those of strangers cost heartbeats, and only screens need them.
    pub(crate) fn watch_users(&mut self) {
        let mut users = self.people.receivers.clone();
        if self.config.lists_nearby && self.timeline.has_screens() {
            let strangers = self.endpoint.certificates().filter(|its| self.key_of(its.name).is_none());
            users.extend(strangers.map(|its| its.user).take(STRANGERS_MAX));
        }
        self.endpoint.watch_users(self.now, users);
    }

    /// Adds the display names of strangers nearby, which are only for screens. One that looks like a known name is left out.
    pub(crate) fn names_with_strangers(&self) -> Names {
        let mut names = self.people.names.clone();
        for &node in &self.people.nodes {
            let card = self.endpoint.card(node).and_then(|card| Stamp::decode(card));
            let Some((name, its)) = card.and_then(|card| card.name).zip(self.endpoint.certificate(node))
            else {
                continue;
            };
            if self.key_of(its.name).is_some() {
                continue;
            }
            let shown =
                names.shown().iter().filter(|(user, _)| **user != its.name).map(|(_, it)| it.as_str());
            let logins = self.known_users.iter().map(|known| known.user.as_str());
            let forms = looks(name.as_str());
            let taken = shown.chain(logins).chain([self.config.name.as_str()]);
            if !taken.flat_map(looks).any(|form| forms.contains(&form)) {
                names.set(its.name, Some(name));
            }
        }
        names
    }

    /// Returns the time in microseconds since 1970, or 0 if it is unknown.
    pub(crate) fn time_of_day(&self) -> u64 {
        self.config.epoch.map_or(0, |epoch| epoch.saturating_add(self.now.as_micros()))
    }

    pub(crate) fn set_epoch(&mut self, epoch: u64) {
        if self.config.epoch.is_none_or(|known| known.abs_diff(epoch) >= STEP) {
            self.config.epoch = Some(epoch);
            self.show_card();
        }
    }

    /// Sends the card to the members of all groups, ahead of this node's next messages.
    pub(crate) fn show_card(&mut self) {
        if let Some(micros) = self.config.epoch {
            let card = self.own_card(&Stamp { micros, name: self.own_name().cloned() });
            self.endpoint.set_card(self.now, card);
        }
    }

    /// Returns the display name that this node's user has chosen.
    pub(crate) fn own_name(&self) -> Option<&DisplayName> {
        self.people.get(self.me)?.display_name.as_ref()
    }

    /// Returns what this node calls the user with this login name and this key.
    pub(crate) fn name_of(&self, name: UserName, key: UserKey) -> UserName {
        if self.key_of(name).is_none_or(|owner| owner == key) { name } else { name.marked(key.mark()) }
    }

    /// Whether a user is blocked, under this name or by this key.
    pub(crate) fn is_blocked(&self, user: UserName, key: Option<UserKey>) -> bool {
        let has_blocked_key =
            || key.or_else(|| self.known_users.key(user)).and_then(|key| self.people.get(key));
        !self.people.blocked.is_empty()
            && (self.people.blocked.contains(&user)
                || has_blocked_key().is_some_and(|person| person.is_blocked))
    }

    /// Changes what is known about a person, and stores that unless only the time has changed.
    fn update_person(&mut self, name: UserName, key: UserKey, change: impl FnOnce(&mut Person)) {
        let new = Person { key, name, display_name: None, named_at: 0, has_card: false, is_blocked: false };
        let before = self.people.get(key).cloned().unwrap_or(new);
        let mut person = Person { name: name.unmarked(), ..before.clone() };
        change(&mut person);
        let is_news = person != Person { named_at: person.named_at, ..before };
        let has_room = self.people.persons.len() < KNOWN_USERS_MAX || person.is_blocked || key == self.me;
        if self.people.persons.contains_key(&key) || (is_news && has_room) {
            self.people.persons.insert(key, person.clone());
            if is_news {
                self.people.is_stale = true;
                self.append(JournalRecord::Person(Box::new(person)));
            }
        }
    }

    /// Notes the display name that a user has had at this time, unless a later one is known.
    pub(crate) fn note_name(&mut self, user: UserName, key: UserKey, Stamp { micros, name }: Stamp) {
        let is_present =
            |node: &Incarnation| self.endpoint.certificate(*node).is_some_and(|its| its.user == key);
        if key != self.me
            && self.people.get(key).is_none_or(|person| person.named_at <= micros)
            && !self.people.nodes.iter().any(is_present)
        {
            self.update_person(user, key, |person| (person.display_name, person.named_at) = (name, micros));
            // The message that has brought the name is shown next.
            if self.people.is_stale {
                self.show_names();
            }
        }
    }

    /// Sets the display name of this node's user.
    pub(crate) fn set_nick(&mut self, re: Option<u64>, name: Option<DisplayName>) {
        self.update_person(self.config.name, self.me, |me| me.display_name.clone_from(&name));
        self.show_card();
        self.show_names();
        let is_ambiguous = self.people.names().get(&self.config.name) != name.as_ref();
        self.report_change(re, PeopleNotice::Nick(name, is_ambiguous));
    }

    /// Gives the user's next key the present display name.
    pub(crate) fn pass_name_on(&mut self, key: UserKey) {
        if let Some(me) = self.people.get(self.me) {
            self.append(JournalRecord::Person(Box::new(Person { key, ..me.clone() })));
        }
    }

    /// Blocks a user, or no longer.
    pub(crate) fn block(&mut self, re: Option<u64>, user: UserName, is_on: bool) {
        self.meet_absent(user);
        let user = self.known_users.current_name(user);
        let persons = self.people.persons.values().map(|person| (person.name, person.key));
        let mut others = persons.chain(self.endpoint.certificates().map(|its| (its.name, its.user)));
        let key = self
            .known_users
            .key(user)
            .or_else(|| Some(others.find(|&(name, key)| self.name_of(name, key) == user)?.1));
        drop(others);
        match key {
            _ if user == self.config.name => {
                self.error(re, ErrorCode::BadCommand, format!("you are {user}, and can only block others"))
            }
            None => self.error(re, ErrorCode::NoSuchUser, format!("{user} has not been here yet")),
            Some(key) => self.set_blocked(re, user, key, is_on),
        }
    }

    /// Does the same for the user with this key.
    pub(crate) fn set_blocked(&mut self, re: Option<u64>, user: UserName, key: UserKey, is_on: bool) {
        // What the user has written during the block must not come by sync.
        if !is_on && self.is_blocked(user, Some(key)) {
            self.append(JournalRecord::Horizon { chat: Chat::User(user), sort_time: self.time_of_day() });
        }
        self.update_person(user, key, |person| person.is_blocked = is_on);
        self.report_change(re, PeopleNotice::Blocked(user, is_on));
        if is_on {
            self.push(Effect::Recall(user, key, Recall::Blocked));
        }
    }

    /// Takes in new cards and new users. Returns whether there were any.
    pub(crate) fn refresh_people(&mut self) -> bool {
        while let Some(node) = self.endpoint.poll_card() {
            // A user's former node stays a peer for a while, and its card must not count again.
            let user = |node| self.endpoint.certificate(node).map(|its| its.user);
            self.people.nodes.retain(|other| user(*other) != user(node));
            self.people.nodes.insert(node);
            self.people.is_stale = true;
        }
        if !self.people.is_stale {
            return false;
        }
        self.people.nodes.retain(|node| self.endpoint.card(*node).is_some());
        for node in self.people.nodes.clone() {
            let card = self.endpoint.card(node).and_then(|card| Stamp::decode(card));
            // A stranger in reach must not fill the table.
            if let Some((card, its)) = card.zip(self.endpoint.certificate(node).copied())
                && self.known_users.key(self.name_of(its.name, its.user)) == Some(its.user)
                && its.user != self.me
            {
                let named_at = self.time_of_day();
                self.update_person(its.name, its.user, |person| {
                    (person.display_name, person.named_at, person.has_card) = (card.name, named_at, true);
                });
            }
        }
        self.show_names();
        self.people.is_stale = false;
        true
    }

    /// Works out which names to show and who is blocked, and reports the changes.
    fn show_names(&mut self) {
        let persons = || {
            let all =
                self.people.persons.values().map(|person| (self.name_of(person.name, person.key), person));
            // A key that has given its name to a successor is no look-alike of that one.
            all.filter(|(user, it)| {
                !user.is_marked() || it.is_blocked || !self.retirements.is_retired(it.key)
            })
        };
        let logins = || {
            let known = self.known_users.iter().map(|known| (known.user, known.key));
            known
                .chain(persons().map(|(user, person)| (user, person.key)))
                .chain([(self.config.name, self.me)])
        };
        let is_blocked = |key| self.people.get(key).is_some_and(|person| person.is_blocked);
        let blocked = logins().filter(|(_, key)| is_blocked(*key)).map(|(user, _)| user).collect();
        // A display name is its owner's words too.
        let named: Vec<_> = persons()
            .filter(|(_, it)| !it.is_blocked)
            .filter_map(|(user, it)| Some((user, it.key, it.display_name.as_ref()?)))
            .collect();
        let mut names = Names::default();
        names.meet(logins().map(|(user, _)| user));
        let mut owners = BTreeMap::<String, BTreeSet<UserKey>>::new();
        let logins =
            logins().filter(|_| !named.is_empty()).map(|(user, key)| (looks(user.unmarked().as_str()), key));
        for (forms, key) in logins.chain(named.iter().map(|(_, key, name)| (looks(name.as_str()), *key))) {
            for form in forms {
                owners.entry(form).or_default().insert(key);
            }
        }
        for (user, _, name) in named {
            let is_unique = looks(name.as_str()).iter().all(|form| owners[form].len() == 1);
            names.set(user, Some(if is_unique { name.clone() } else { name.set_apart(user) }));
        }
        let shown = names.shown().clone();
        let before = std::mem::replace(&mut self.people.names, names);
        let before = before.shown();
        self.people.blocked = blocked;
        for &user in before.keys().chain(shown.keys()).collect::<BTreeSet<_>>() {
            if before.get(&user) != shown.get(&user) {
                self.emit(SessionEvent::Named { user, name: shown.get(&user).cloned() });
            }
        }
    }

    /// Adds the display names to the messages in an event.
    pub(crate) fn add_names(&self, event: &mut SessionEvent) {
        let name =
            |user: &UserName| self.people.names().get(user).filter(|name| !name.is_look_alike()).cloned();
        match event {
            SessionEvent::Message(Arrival { message, .. }) => message.text.display_name = name(&message.from),
            SessionEvent::History { messages, .. } => {
                messages.iter_mut().for_each(|past| past.text.display_name = name(&past.from));
            }
            SessionEvent::Found { messages, .. } => {
                messages
                    .iter_mut()
                    .for_each(|found| found.message.text.display_name = name(&found.message.from));
            }
            _ => {}
        }
    }
}
