//! The messages that wait for the absent members of one group.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName, ViewId};
use decury::base::time::Instant;
use decury::endpoint::ViewInfo;
use decury_model::JournalRecord;
use decury_model::messages::rows::MessageRange;

use super::absent::{AbsentMember, KeeperStage, KeptMessage};
use super::latest::LatestMessages;
use super::report::KeeperReport;
use crate::session::context::Core;

/// Messages that a member who has crashed may lack, although they were sent before the others noticed it.
const RECENT_MAX: usize = 1_000;
/// Time in which a member who is back gets the history and saves it.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(30);

/// How long before a member was last here a message may be written that the member lacks, in microseconds: an hour.
const MISSED_WITHIN: u64 = 3_600 * 1_000_000;

/// This node's work for one group.
#[derive(Clone, Debug, Default)]
pub(super) struct KeptGroup {
    pub(super) latest: LatestMessages,
    /// This member's rank.
    pub(super) rank: u32,
    /// The last view that the session has handled, and its users.
    view: Option<ViewId>,
    here: BTreeSet<UserName>,
    /// The last messages, which a member who has crashed may lack.
    recent: VecDeque<KeptMessage>,
    pub(super) absent: BTreeMap<UserName, AbsentMember>,
    /// Members who came back while messages waited for them, and when. They may crash before they have those.
    returned: BTreeMap<UserName, (Instant, AbsentMember)>,
    /// The first waiting message of each absent member, as the journal has it.
    saved: BTreeMap<UserName, Option<MessageId>>,
    /// When to tell new members the subscriptions.
    pub(super) report_at: Option<Instant>,
    /// How often the report of this user's subscription has been repeated since.
    pub(super) repeats: u8,
}

/// Whether a user may read a message with this sort time, and may lack it. Sync also brings the messages of years ago.
fn may_lack(core: &Core, group: GroupName, user: UserName, sort_time: u64) -> bool {
    let entry =
        core.subscription(group, user).and_then(|subscription| core.rosters.get(group, subscription.key));
    let is_readable = entry.and_then(|entry| entry.floor).is_some_and(|floor| floor <= sort_time);
    is_readable && entry.is_some_and(|entry| entry.seen < sort_time.saturating_add(MISSED_WITHIN))
}

impl KeptGroup {
    /// Queues again what a former run had not stored for a user. The messages that sync has brought have their sort times.
    pub(super) fn restore_backlog(
        &mut self,
        core: &Core,
        (group, user): (GroupName, UserName),
        backlog: &[(MessageId, Option<u64>)],
    ) {
        self.saved.insert(user, backlog.first().map(|(id, _)| *id));
        let waiting =
            backlog.iter().filter(|(_, time)| time.is_none_or(|time| may_lack(core, group, user, time)));
        let waiting: Vec<_> = waiting.map(|&(id, _)| KeptMessage { id, at: core.now }).collect();
        if core.subscription(group, user).is_some() && !waiting.is_empty() {
            let mut absent = AbsentMember::new(core.now, self.latest.before(waiting.iter()), false);
            waiting.into_iter().for_each(|message| absent.push(message));
            self.absent.insert(user, absent);
        }
    }

    /// Saves where each queue begins, so that the next run continues there. Call this after a queue has changed.
    pub(super) fn save_backlogs(&mut self, core: &mut Core, group: GroupName) {
        self.saved.retain(|&user, _| {
            let is_waiting = self.absent.get(&user).and_then(AbsentMember::first).is_some();
            if !is_waiting {
                core.append(JournalRecord::Backlog { group, user, first: None });
            }
            is_waiting
        });
        for (&user, absent) in &self.absent {
            if let Some(first) = absent.first()
                && self.saved.insert(user, Some(first)) != Some(Some(first))
            {
                core.append(JournalRecord::Backlog { group, user, first: Some(first) });
            }
        }
    }

    /// Notes who is away. The users in `left` had all messages when they left.
    pub(super) fn update(&mut self, core: &mut Core, group: GroupName, view: &ViewInfo, left: &[UserName]) {
        let subscribers = core.subscribers(group);
        let is_here = |user: &UserName| view.names().any(|name| name == *user);
        let is_me = |rank: &usize| view.members[*rank].id.incarnation == core.endpoint.incarnation();
        let rank = (0..view.members.len()).find(is_me).unwrap_or_default();
        let former = std::mem::replace(&mut self.rank, u32::try_from(rank).unwrap_or_default());
        if self.rank < former {
            // The members that this one has waited for are gone.
            self.absent.values_mut().for_each(|absent| absent.wait_until(core.now));
        }
        for (user, absent) in std::mem::take(&mut self.absent) {
            if !is_here(&user) {
                self.absent.insert(user, absent);
            } else if absent.first().is_some() {
                self.returned.insert(user, (core.now, absent));
            }
        }
        self.absent.retain(|user, _| subscribers.contains_key(user));
        self.returned.retain(|user, _| subscribers.contains_key(user) && !left.contains(user));
        self.forget_caught_up(core.now);
        for user in subscribers.into_keys().filter(|user| !is_here(user)) {
            self.absent.entry(user).or_insert_with(|| {
                if let Some((_, mut absent)) = self.returned.remove(&user) {
                    absent.stage = KeeperStage::Waiting { until: core.now };
                    // The messages are old, so it would be every member's turn at once.
                    absent.yield_turn(core.now, self.rank);
                    return absent;
                }
                let missed = || self.recent.iter().filter(|_| !left.contains(&user));
                let before = self.latest.before(missed());
                let mut absent = AbsentMember::new(core.now, before, self.here.contains(&user));
                missed().for_each(|message| absent.push(*message));
                absent
            });
        }
        self.view = Some(view.id);
        self.here = view.names().collect();
        self.save_backlogs(core, group);
    }

    /// Returns the subscribers in the view, unless all its members have confirmed the user's messages.
    ///
    /// Such a one may be gone unnoticed. In idle mode, only these messages bring that to light.
    pub(super) fn in_doubt(&self, core: &Core, group: GroupName) -> Vec<UserName> {
        if core
            .endpoint
            .outstanding(group)
            .is_none_or(|own| own.unconfirmed == 0 && Some(own.view) == self.view)
        {
            return Vec::new();
        }
        core.subscribers(group).into_keys().filter(|user| self.here.contains(user)).collect()
    }

    /// Leaves it to the next run to store the last messages for these users.
    pub(super) fn save_for_next_run(&self, core: &mut Core, group: GroupName, users: &[UserName]) {
        let Some(first) = self.recent.front() else { return };
        for &user in users {
            core.append(JournalRecord::Backlog { group, user, first: Some(first.id) });
        }
    }

    fn forget_caught_up(&mut self, now: Instant) {
        self.returned.retain(|_, (at, _)| now.since(*at) < CAUGHT_UP_WITHIN);
    }

    /// Adds a message, which the first member stores at this time.
    pub(super) fn push(&mut self, core: &mut Core, group: GroupName, message: KeptMessage) {
        let at = message.at;
        self.forget_caught_up(at);
        // The newest messages are those that a crash most likely costs, and `recent` has them.
        self.returned.retain(|_, (_, absent)| absent.has_room());
        let returned = self.returned.values_mut().map(|(_, absent)| absent);
        self.absent.values_mut().chain(returned).for_each(|absent| absent.push(message));
        self.save_backlogs(core, group);
        self.recent.push_back(message);
        let noticed_within = 3 * core.endpoint.suspect_after();
        while self.recent.len() > RECENT_MAX
            || self.recent.front().is_some_and(|first| at.since(first.at) > noticed_within)
        {
            self.recent.pop_front();
        }
    }

    /// Adds a message that sync has brought. Without a sort time, it has just been written.
    pub(super) fn insert(
        &mut self,
        core: &mut Core,
        group: GroupName,
        message: KeptMessage,
        sort_time: Option<u64>,
    ) {
        for (&user, absent) in &mut self.absent {
            if sort_time.is_none_or(|time| may_lack(core, group, user, time)) {
                absent.insert(message);
            }
        }
        self.save_backlogs(core, group);
    }

    /// Reports this user's subscription to the other members.
    ///
    /// The first member, and those who know what absent users have, also report the subscriptions of these users.
    pub(super) fn report_subscriptions(&self, core: &mut Core, group: GroupName) {
        report(core, group, core.config.name, &[]);
        for (&user, absent) in &self.absent {
            if self.rank == 0 || !absent.stored.is_empty() {
                report(core, group, user, &absent.stored);
            }
        }
    }
}

/// Tells the other members a user's subscription, and which messages are in the user's mailbox.
pub(super) fn report(core: &mut Core, group: GroupName, user: UserName, stored: &[MessageRange]) {
    let (Some(subscription), Some(view)) = (core.subscription(group, user), core.endpoint.view(group)) else {
        return;
    };
    let report = KeeperReport {
        group: core.public_name(group),
        user,
        subscription,
        stored: stored.iter().copied().collect(),
    }
    .encode();
    for member in &view.members {
        core.send_datagram(member.id.incarnation, report.clone());
    }
}
