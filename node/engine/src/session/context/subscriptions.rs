//! The members who want a group's messages in their mailboxes. Their entries in the roster have tickets.

use std::collections::BTreeMap;

use decury::base::id::{GroupName, UserName};
use decury_model::groups::roster::RosterEntry;
use decury_model::{AccountNotice, JournalRecord, Login, Subscription, Ticket};

use super::{Access, Core};

impl Core {
    /// Returns a user's subscription, which may be that of this node's user.
    pub(crate) fn subscription(&self, group: GroupName, user: UserName) -> Option<Subscription> {
        if user == self.config.name {
            return Some(Subscription { key: self.me, ticket: self.rosters.0.get(&group)?.ticket? });
        }
        self.subscribers(group).remove(&user)
    }

    /// Returns the subscriptions of the other users.
    pub(crate) fn subscribers(&self, group: GroupName) -> BTreeMap<UserName, Subscription> {
        let named = |(key, entry): (_, RosterEntry)| {
            let ticket = entry.ticket?;
            Some((self.people.name_of(entry.name, key), Subscription { key, ticket }))
        };
        self.rosters.entries(group).filter_map(named).collect()
    }

    /// Whether this node's user wants a group's messages while away.
    pub(crate) fn is_subscribed(&self, group: GroupName) -> bool {
        self.subscription(group, self.config.name).is_some()
    }

    /// Returns those groups, each with the user's ticket.
    pub(crate) fn own_tickets(&self) -> impl Iterator<Item = (GroupName, Ticket)> {
        self.rosters.0.iter().filter_map(|(group, known)| Some((*group, known.ticket?)))
    }

    /// Whether a subscription is known to be that of a user with the group's present key, if the group has one.
    pub(crate) fn vouches_for(&self, group: GroupName, subscription: Subscription) -> bool {
        let names_present_key =
            self.secrets.present_id(group).is_some_and(|id| subscription.ticket.is_for(id));
        match self.member(group, subscription.key).access {
            Access::Open | Access::Entitled => true,
            Access::Excluded | Access::Unknown => names_present_key,
        }
    }

    /// Returns a subscription as it holds under the group's present key, unless its user may not have that key.
    fn renewed(
        &self,
        group: GroupName,
        subscription @ Subscription { key, ticket }: Subscription,
    ) -> Option<Subscription> {
        let has_new_key = !self.published.earlier_ids(group).is_empty();
        match self.member(group, key).access {
            Access::Entitled if has_new_key => {
                Some(Subscription { key, ticket: ticket.under(self.secrets.present_id(group)?) })
            }
            Access::Open | Access::Entitled | Access::Unknown => Some(subscription),
            Access::Excluded => None,
        }
    }

    /// Begins, renews or ends a user's subscription. Returns whether that has changed anything.
    pub(crate) fn subscribe(&mut self, group: GroupName, user: UserName, wish: Option<Subscription>) -> bool {
        let (before, name) = (self.subscription(group, user), Login::from(user));
        let wish = wish.and_then(|wish| self.renewed(group, wish));
        if wish == before || wish.is_some_and(|wish| self.people.is_retired(wish.key)) {
            return false;
        }
        let Some(Subscription { key, .. }) = wish.or(before) else { return false };
        let entry = self.rosters.get(group, key).unwrap_or(RosterEntry::new(name, 0));
        if entry.name != name
            || self.people.name_of(name, key) != user
            || (key == self.me) != (user == self.config.name)
        {
            log::info!("ignored a subscription of {user} to #{group}: it has another user's key");
            return false;
        }
        let entry = RosterEntry { ticket: wish.map(|wish| wish.ticket), ..entry };
        if key != self.me {
            self.set_entry(group, key, Some(entry));
        } else if let Some(known) = self.rosters.0.get_mut(&group) {
            known.ticket = entry.ticket;
            self.append(JournalRecord::Roster { group, key, entry: wish.map(|_| entry) });
            if before.is_some() != wish.is_some() {
                self.notice(None, AccountNotice::Keep { group, is_on: wish.is_some() });
            }
        }
        true
    }
}
