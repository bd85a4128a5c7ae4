//! The card from which peers learn this user's name and time of day, and what their cards say.

use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::{Incarnation, UserName};
use decury::identity::{Certificate, UserKey};
use decury_model::payload::stamp::Stamp;
use decury_model::people::visit::{HostTag, Page};
use decury_model::{DisplayName, ScreenNames};

use super::Core;

/// The change of the time of day, in microseconds, from which peers get a new card.
const STEP: u64 = 50_000;
/// The number of strangers nearby whose display names a screen gets.
const STRANGERS_MAX: usize = 16;
/// The microseconds in a day.
pub(crate) const DAY: u64 = 24 * 3_600 * 1_000_000;
/// How long a service counts as a person's computer after its user has typed a message on any computer.
const ATTENDED_FOR: u64 = 30 * DAY;

/// The cards of peers.
#[derive(Clone, Debug, Default)]
pub(super) struct Cards {
    /// The nodes that show one, unless their users have chosen another name since.
    nodes: BTreeSet<Incarnation>,
    /// The users for whom this node carries messages.
    receivers: BTreeSet<UserKey>,
    /// The users between whose computers it may have to relay.
    relayed: BTreeSet<UserKey>,
    /// Whether this node's own says that it is unattended.
    says_unattended: bool,
}

impl Core {
    /// Returns the time in microseconds since 1970.
    pub(crate) fn time_of_day(&self) -> u64 {
        self.config.epoch.saturating_add(self.now.as_micros())
    }

    /// Returns a time after all messages so far.
    pub(crate) fn latest_time(&self) -> u64 {
        self.time_of_day().max(self.sort_times.highest()).saturating_add(1)
    }

    pub(crate) fn set_epoch(&mut self, epoch: u64) {
        if self.config.epoch.abs_diff(epoch) >= STEP {
            self.config.epoch = epoch;
            self.show_card();
        }
    }

    /// Whether this node is a service at which no person answers questions.
    pub(crate) fn is_unattended(&self) -> bool {
        let typed_at = self.people.get(self.me).map_or(0, |me| me.typed_at);
        self.config.is_unattended
            && (typed_at == 0 || self.time_of_day().saturating_sub(typed_at) > ATTENDED_FOR)
    }

    /// Sends the card to the members of all groups, ahead of this node's next messages.
    pub(crate) fn show_card(&mut self) {
        self.cards.says_unattended = self.is_unattended();
        let stamp = Stamp { micros: self.config.epoch, name: self.people.own_name().cloned() }.encode();
        let mut card = match self.config.host {
            Some(host) => HostTag::of(host).add_to_card(&stamp),
            None if self.cards.says_unattended => Stamp::mark_unattended(&stamp),
            None => stamp,
        };
        if let Some(page) = self.own_page() {
            card = page.add_to_card(&card);
        }
        self.endpoint.set_card(self.now, card);
    }

    /// Returns the host that a node's card names.
    pub(crate) fn host_tag(&self, node: Incarnation) -> Option<HostTag> {
        HostTag::from_card(self.endpoint.card(node)?)
    }

    /// Whether a node is a visitor's whom this user has never met. She takes nothing from outside her groups.
    pub(crate) fn is_strange_visitor(&self, node: Incarnation) -> bool {
        let is_known = |its: &Certificate| self.people.is_known(its.name, its.user);
        self.host_tag(node).is_some() && !self.endpoint.certificate(node).is_some_and(is_known)
    }

    /// Returns the name of that host, if it is a known user or a peer.
    pub(crate) fn host_name(&self, node: Incarnation) -> Option<UserName> {
        let tag = self.host_tag(node)?;
        let peer = self.endpoint.certificates().find(|its| HostTag::of(its.user) == tag);
        peer.map(|its| self.people.name_of(its.name, its.user)).or_else(|| self.people.host(tag))
    }

    /// Asks for the cards of the users for whom this node carries messages.
    pub(crate) fn watch_receivers(&mut self, receivers: BTreeSet<UserKey>) {
        self.cards.receivers = receivers;
        self.watch_cards();
    }

    /// Stays in touch with all computers of these users.
    pub(crate) fn watch_relayed(&mut self, users: BTreeSet<UserKey>) {
        if !users.is_empty() || !self.cards.relayed.is_empty() {
            self.cards.relayed = users;
            self.watch_cards();
        }
    }

    /// Asks for the cards that no group brings. Those of strangers cost heartbeats, and only screens need them.
    pub(crate) fn watch_cards(&mut self) {
        let mut users = &self.cards.receivers | &self.cards.relayed;
        if self.config.lists_nearby && self.timeline.has_screens() {
            let strangers = self
                .endpoint
                .certificates()
                .filter(|its| its.user != self.me && !self.people.is_known(its.name, its.user));
            users.extend(strangers.map(|its| its.user).take(STRANGERS_MAX));
        }
        self.endpoint.watch_users(self.now, users);
    }

    /// Returns what screens call people and groups, also strangers nearby and members whom this node has never met.
    pub(crate) fn screen_names(&self) -> ScreenNames {
        let members = self.rosters.groups().flat_map(|group| self.outside_view(group));
        let mut others: BTreeMap<_, _> =
            members.chain(self.users_in_reach()).map(|user| (user, None)).collect();
        for &node in &self.cards.nodes {
            if let Some(its) = self.endpoint.certificate(node)
                && let Some(stamp) = self.endpoint.card(node).and_then(|card| Stamp::decode(card))
            {
                let name = stamp.name.map_or(its.name.to_string(), |name| name.to_string());
                others.insert(self.people.name_of(its.name, its.user), Some(name));
            }
        }
        let mut names = self.people.screen_names(others);
        self.add_titles(&mut names);
        names
    }

    /// The same without strangers, whose names are not stored.
    pub(crate) fn lasting_names(&self) -> ScreenNames {
        let mut names = self.people.screen_names(BTreeMap::new());
        self.add_titles(&mut names);
        names
    }

    /// Notes the display name that a message's label has, unless a card or a later label has another.
    pub(crate) fn take_stamp(&mut self, user: UserName, key: UserKey, Stamp { micros, name }: Stamp) {
        // A stranger's card is not read. That includes a removed member's at a newcomer.
        let certificates = self.cards.nodes.iter().filter_map(|node| self.endpoint.certificate(*node));
        let mut readable = certificates.filter(|its| self.people.is_known(its.name, its.user));
        if key != self.me
            && self.people.get(key).is_none_or(|person| person.named_at <= micros)
            && readable.all(|its| its.user != key)
        {
            self.update_people(|people| {
                people.edit(user, key, |person| (person.display_name, person.named_at) = (name, micros));
            });
        }
    }

    /// Does the same for a stored statement, unless a card has come. That is dated by another clock, so only a new statement can replace it.
    pub(crate) fn take_stored_name(&mut self, user: UserName, key: UserKey, stamp: Stamp) {
        if self.people.get(key).is_none_or(|person| !person.has_card) {
            self.take_signed_name(user, key, stamp);
        }
    }

    /// Does the same for a name that the user has signed at this time.
    fn take_signed_name(&mut self, user: UserName, key: UserKey, stamp: Stamp) {
        let is_news = match self.people.get(key) {
            // At the same date, this could undo for ever what another computer of this node's user says.
            Some(person) => {
                person.display_name != stamp.name && (person.named_at < stamp.micros || person.named_at == 0)
            }
            None => stamp.name.is_some(),
        };
        if is_news {
            self.take_stamp(user, key, stamp);
        } else if self.people.get(key).is_some_and(|person| person.display_name != stamp.name) {
            // With an earlier date on the disk, the next run would take this name for the later one.
            self.update_people(|people| people.store_date(key));
        }
    }

    /// Handles that a user has given up a name for another one. If the former is still shown, the new one is later whatever the clocks say.
    pub(crate) fn take_renaming(
        &mut self,
        key: UserKey,
        former: Option<&DisplayName>,
        Stamp { micros, name }: Stamp,
    ) {
        if key == self.me {
            return;
        }
        let Some(person) = self.people.get(key) else { return };
        let login = person.name;
        if person.display_name.as_ref() != former || person.display_name == name {
            return self.take_signed_name(self.people.name_of(login, key), key, Stamp { micros, name });
        }
        // After a sleep, this node still has the last card of a node that has gone since.
        self.cards.nodes.retain(|node| self.endpoint.certificate(*node).is_none_or(|its| its.user != key));
        self.update_people(|people| {
            people.edit(login, key, |person| (person.display_name, person.named_at) = (name, micros));
        });
    }

    /// Takes in new cards, and those of users who have become known. Returns whether anything about people is new.
    pub(crate) fn read_cards(&mut self) -> bool {
        let mut has_news = std::mem::take(&mut self.has_people_changed);
        while let Some(node) = self.endpoint.poll_card() {
            // A user's former node stays a peer for a while, and its card must not count again.
            let user = |node| self.endpoint.certificate(node).map(|its| its.user);
            self.cards.nodes.retain(|other| user(*other) != user(node));
            self.cards.nodes.insert(node);
            has_news = true;
        }
        if self.cards.says_unattended != self.is_unattended() {
            self.show_card();
        }
        if has_news {
            self.cards.nodes.retain(|node| self.endpoint.card(*node).is_some());
            self.cards.nodes.clone().into_iter().for_each(|node| self.read_card(node));
        }
        has_news
    }

    fn read_card(&mut self, node: Incarnation) {
        let (Some(card), Some(&its)) = (self.endpoint.card(node), self.endpoint.certificate(node)) else {
            return;
        };
        let Some(Stamp { name, .. }) = Stamp::decode(card) else { return };
        let (host, is_unattended, now) =
            (HostTag::from_card(card), Stamp::is_unattended(card), self.time_of_day());
        let page = Page::from_card(card);
        // A stranger in reach must not fill the table.
        if !self.people.is_known(its.name, its.user) {
            return;
        }
        self.update_people(|people| {
            people.edit(its.name, its.user, |person| {
                (person.display_name, person.is_unattended, person.named_at) = (name, is_unattended, now);
                (person.has_card, person.host) = (true, person.host.or(host));
            });
        });
        self.read_page(its.name, its.user, page);
    }
}
