//! Finds out who has the user's messages in groups, and stores that as ranges.
//!
//! Within a view, the members' acknowledgements show it. For all other messages, the members report their [`holdings`].
//!
//! A row for each receipt would outgrow the messages, and one high-water mark would be wrong for a newcomer. A new view proves
//! nothing, because a member that is still catching up may end before it delivers the old view's messages.

pub(crate) mod holdings;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::{Spread, ViewInfo};
use decury::machine::Wakeup;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::{Chat, Notice};

use crate::session::context::{Core, Effect, Part};
use crate::session::keeper::Keeper;

/// The time from a message to the first look at its receivers. Each further pause is twice as long, up to a limit.
const PAUSE: Duration = Duration::from_millis(50);
const PAUSE_MAX: Duration = Duration::from_secs(4);
/// The number of latest messages to look at. A member that has one also has the earlier ones of the view.
const LOOKED_AT: usize = 64;

#[derive(Clone, Debug, Default)]
pub(crate) struct Receipts {
    views: BTreeMap<GroupName, CurrentView>,
    /// The groups in which the user has written since another member was last here.
    unshared: BTreeSet<GroupName>,
    /// The time of the next look, and the pause before it.
    next: Option<(Instant, Duration)>,
}

#[derive(Clone, Debug, Default)]
struct CurrentView {
    members: Vec<UserName>,
    /// The user's messages.
    written: Option<MessageRange>,
    /// The last one that is recorded as sent.
    recorded: u64,
    /// The last one that each other receiver or its mailbox has.
    confirmed: BTreeMap<UserName, u64>,
}

impl Receipts {
    /// Ends a group's view, and begins the next one if this node stays.
    pub(crate) fn handle_view(
        &mut self,
        core: &mut Core,
        keeper: &Keeper,
        group: GroupName,
        view: Option<&ViewInfo>,
    ) {
        if let Some(mut ended) = self.views.remove(&group) {
            ended.look(core, keeper, group);
        }
        if let Some(view) = view {
            if view.members.len() > 1 {
                self.unshared.remove(&group);
            }
            self.views
                .insert(group, CurrentView { members: view.names().collect(), ..CurrentView::default() });
        }
    }

    /// Notes a live message that was written on this node.
    pub(crate) fn handle_own(&mut self, core: &Core, keeper: &Keeper, group: GroupName, id: MessageId) {
        let Some(view) = self.views.get_mut(&group) else { return };
        if view.written.is_none() {
            let company = core.company(group).map(|(key, entry)| core.people.name_of(entry.name, key));
            let subscribers = keeper.spread(group, id).map(|(absent, _)| absent);
            let receivers = view.members.iter().copied().chain(company).chain(subscribers);
            view.confirmed =
                receivers.filter(|user| *user != core.config.name).map(|user| (user, 0)).collect();
        }
        if view.members.len() == 1 {
            self.unshared.insert(group);
        }
        view.written.get_or_insert(MessageRange::of(id)).last = id.count;
        self.next = Some((self.next.map_or(core.now + PAUSE, |(at, _)| at.min(core.now + PAUSE)), PAUSE));
    }

    /// Says in which groups the user's last message is on this computer alone, although other members are expected.
    pub(crate) fn warn_of_unshared(&mut self, core: &mut Core) {
        for group in std::mem::take(&mut self.unshared) {
            let is_stored = |view: &CurrentView| {
                view.written
                    .is_some_and(|written| view.confirmed.values().any(|&count| count >= written.last))
            };
            let is_shared = self.views.get(&group).is_some_and(is_stored)
                || core.company_elsewhere(group).next().is_some();
            if !is_shared && !core.away(group).is_empty() {
                core.notice(None, Notice::OnlyHere { group });
            }
        }
    }

    /// Whether all members of a group's view have what the user has written in it.
    pub(crate) fn is_confirmed(&self, core: &Core, group: GroupName) -> bool {
        let Some(written) = self.views.get(&group).and_then(|view| view.written) else { return true };
        let last = MessageId { sender: written.sender, count: written.last };
        core.endpoint.spread(group, last).into_iter().all(|(_, spread)| spread == Spread::Delivered)
    }

    /// Records what has changed.
    pub(crate) fn look(&mut self, core: &mut Core, keeper: &Keeper) {
        let mut is_open = false;
        for (&group, view) in &mut self.views {
            is_open |= view.look(core, keeper, group);
        }
        self.next.take_if(|_| !is_open);
    }
}

impl CurrentView {
    /// Returns whether a receiver still lacks a message.
    fn look(&mut self, core: &mut Core, keeper: &Keeper, group: GroupName) -> bool {
        let Some(written @ MessageRange { sender, first, last }) = self.written else { return false };
        let chat = Chat::Group(group);
        let recorded = std::mem::replace(&mut self.recorded, last);
        if recorded < last {
            // The user's own entry says that the list of receivers is complete, so it comes last.
            for user in self.confirmed.keys().copied().chain([core.config.name]) {
                core.record_receipt(chat, user, written, Receipt::Sent);
            }
            if core.people.is_retired(core.me) {
                let latest = MessageRange { first: first.max(recorded + 1), ..written };
                core.record_receipt(chat, core.config.name, latest, Receipt::Failed);
            }
        }
        for count in (first..=last).rev().take(LOOKED_AT) {
            if self.confirmed.values().all(|&confirmed| confirmed >= count) {
                break;
            }
            let id = MessageId { sender, count };
            // A mailbox may lack earlier messages.
            let has_first =
                |state: &_| keeper.spread(group, MessageId { sender, count: first }).any(|it| it == *state);
            for (user, spread) in
                keeper.spread(group, id).filter(has_first).chain(core.endpoint.spread(group, id))
            {
                if let receipt @ (Receipt::Stored | Receipt::Delivered) = spread.into()
                    && let Some(confirmed) = self.confirmed.get_mut(&user).filter(|it| **it < count)
                {
                    *confirmed = count;
                    core.record_receipt(chat, user, MessageRange { last: count, ..written }, receipt);
                }
            }
        }
        self.confirmed.values().any(|&confirmed| confirmed < last)
    }
}

impl Part for Receipts {
    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.next.map(|(at, _)| Wakeup { at, reason: "session: see who has the user's messages" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if let Some((_, pause)) = self.next.filter(|&(at, _)| at <= core.now) {
            let pause = PAUSE_MAX.min(2 * pause);
            self.next = Some((core.now + pause, pause));
            core.push(Effect::ReceiptsDue);
        }
    }
}
