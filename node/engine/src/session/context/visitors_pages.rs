//! Whether a visitor is there. Her node runs on her host's computer and confirms messages either way, so its card tells about
//! her page.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury_model::people::visit::Page;
use decury_model::timeline::PagesSeen;

use super::Core;

/// The time in which a page must confirm an update. A phone that loses its network closes no connection.
const CONFIRMED_WITHIN: Duration = Duration::from_secs(10);
/// The part of a time, in microseconds, for which a card has no room.
const ROUNDING: u64 = 1_000_000;

/// This node's page if it is a visitor's, and those of the other visitors.
#[derive(Clone, Debug, Default)]
pub(super) struct VisitorsPages {
    /// While a page answers, the number of arrivals of messages that it has confirmed.
    confirmed: Option<u64>,
    /// What the card of each known visitor has said last.
    others: BTreeMap<UserKey, Page>,
}

impl Core {
    fn page_seen_at(&self, key: UserKey) -> u64 {
        self.people.get(key).map_or(0, |person| person.page_seen_at)
    }

    fn set_page_seen_at(&mut self, name: UserName, key: UserKey, at: u64) {
        self.update_people(|people| people.edit(name, key, |person| person.page_seen_at = at));
    }

    /// Returns what this node's card says. A visitor that has never had a page is a program, which gets its messages as events.
    pub(super) fn own_page(&self) -> Option<Page> {
        let seen_at = self.page_seen_at(self.me);
        let confirmation = self.pages.confirmed.map(|arrivals| arrivals as u8);
        (seen_at > 0).then_some(Page { seen_at, confirmation })
    }

    /// Tells the members if a visitor has opened the first page, has got new messages there, or has lost the last page.
    pub(crate) fn note_visitors_page(&mut self) {
        if self.config.host.is_none() {
            return;
        }
        let is_lost = self.page_lost_at().is_some_and(|at| at <= self.now);
        let confirmed = if is_lost || !self.timeline.has_screens() {
            None
        } else {
            self.pages.confirmed.max(self.timeline.confirmed_arrivals())
        };
        if confirmed == self.pages.confirmed {
            return;
        }
        self.pages.confirmed = confirmed;
        if !is_lost {
            self.set_page_seen_at(self.config.name, self.me, self.time_of_day());
        }
        self.show_card();
    }

    /// Returns when a visitor's pages count as lost, unless one answers before.
    pub(crate) fn page_lost_at(&self) -> Option<Instant> {
        self.pages.confirmed?;
        Some(self.timeline.unconfirmed_since()? + CONFIRMED_WITHIN)
    }

    /// Takes in what the card of a known user says.
    pub(super) fn read_page(&mut self, name: UserName, key: UserKey, page: Option<Page>) {
        let Some(page) = page else { return };
        let now = self.time_of_day().saturating_add(1);
        let seen_at = match self.pages.others.insert(key, page) {
            Some(before) if before == page => return,
            // The page has only just answered, so it does not matter how the two clocks differ.
            Some(_) if page.is_open() => now,
            None if page.is_open() => now.min(page.seen_at + ROUNDING),
            Some(_) | None => now.min(page.seen_at),
        };
        self.set_page_seen_at(name, key, seen_at.max(self.page_seen_at(key)));
        self.timeline.note_change();
    }

    /// Returns when the other visitors' pages were last known to be there.
    pub(crate) fn pages_seen(&self) -> PagesSeen {
        let mut seen = BTreeMap::new();
        for (user, key) in self.people.iter() {
            let at = self.page_seen_at(key);
            if at == 0 || key == self.me {
                continue;
            }
            // While another computer of the user is in the group, this one gets no cards, and its note may be outdated.
            let is_with_other = |group| self.company_elsewhere(group).any(|member| member == key);
            if !self.groups_of(key).any(is_with_other) {
                seen.insert(user, at);
            }
        }
        PagesSeen(seen)
    }

    /// Returns those of them that are closed.
    pub(crate) fn closed_pages(&self) -> BTreeMap<UserName, u64> {
        let page_of = |user| self.pages.others.get(&self.people.key(user)?);
        let PagesSeen(mut closed) = self.pages_seen();
        closed.retain(|&user, _| page_of(user).is_some_and(|page| !page.is_open()));
        closed
    }
}
