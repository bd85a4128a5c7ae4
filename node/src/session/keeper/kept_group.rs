//! The subscriptions in one group, and the messages that wait for its absent members.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use decury::base::address::Addresses;
use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::endpoint::{Former, StoredMessage, ViewInfo};

use super::absent::{AbsentMember, KeeperStage, KeptMessage};
use super::latest::LatestMessages;
use super::report::KeeperReport;
use crate::model::rows::MessageRange;
use crate::model::{JournalRecord, Subscription};
use crate::session::context::Core;

/// Messages that a member who has crashed may lack, although they were sent before the others noticed it.
const RECENT_MAX: usize = 1_000;
/// Time in which a member who is back gets the history and saves it.
const CAUGHT_UP_WITHIN: Duration = Duration::from_secs(30);

/// A group with subscriptions.
#[derive(Clone, Debug, Default)]
pub(super) struct KeptGroup {
    /// The subscriptions by user, this node's one included.
    pub(super) subscriptions: BTreeMap<UserName, Subscription>,
    /// The subscribers who have written or been in a view, the latest last.
    active: Vec<UserName>,
    /// This member's rank.
    pub(super) rank: u32,
    /// The users in the current view.
    here: BTreeSet<UserName>,
    /// The last messages, which a member who has crashed may lack.
    recent: VecDeque<KeptMessage>,
    pub(super) absent: BTreeMap<UserName, AbsentMember>,
    /// Members who came back while messages waited for them, and when. They may crash before they have those.
    returned: BTreeMap<UserName, (Instant, AbsentMember)>,
    /// The first waiting message of each absent member, as the journal has it.
    saved: BTreeMap<UserName, MessageId>,
    /// When to tell new members the subscriptions.
    pub(super) report_at: Option<Instant>,
}

impl KeptGroup {
    /// Notes a sign of life of a user.
    pub(super) fn note_active(&mut self, user: UserName) {
        if self.active.last() != Some(&user) && self.subscriptions.contains_key(&user) {
            self.active.retain(|other| *other != user && self.subscriptions.contains_key(other));
            self.active.push(user);
        }
    }

    /// Returns the absent subscriber whose last sign of life is the oldest.
    pub(super) fn longest_away(&self, me: UserName) -> Option<UserName> {
        let away = self.subscriptions.keys().filter(|user| **user != me && !self.here.contains(user));
        away.min_by_key(|user| self.active.iter().position(|other| other == *user)).copied()
    }

    /// Queues again what a former run had not stored for a user: the history from the message `first` on.
    pub(super) fn restore_backlog(
        &mut self,
        now: Instant,
        user: UserName,
        first: MessageId,
        former: Option<&Former>,
        latest: &LatestMessages,
    ) {
        self.saved.insert(user, first);
        let Some(Former { messages, known, .. }) = former else { return };
        let passed = match messages.iter().position(|message| message.id == first) {
            Some(position) => position,
            // The history has outgrown its limit since, so all that is left of it came later.
            None if known.get(&first.sender) >= Some(&first.count) => 0,
            // A crash came before the message was saved.
            None => return,
        };
        let labelled = messages[passed..].chunk_by(|_, next| next.is_label());
        let kept = |both: &[StoredMessage]| {
            Some(KeptMessage::of(both.first()?, both.get(1).map(|it| &it.payload), now))
        };
        let waiting: Vec<_> = labelled.filter_map(kept).collect();
        if self.subscriptions.contains_key(&user) && !waiting.is_empty() {
            let mut absent = AbsentMember::new(now, latest.before(waiting.iter()), false);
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
                && self.saved.insert(user, first) != Some(first)
            {
                core.append(JournalRecord::Backlog { group, user, first: Some(first) });
            }
        }
    }

    /// Notes who is away.
    pub(super) fn update(
        &mut self,
        core: &Core,
        now: Instant,
        view: &ViewInfo,
        left: &[UserName],
        latest: &LatestMessages,
    ) {
        for user in view.names() {
            self.note_active(user);
        }
        let is_here = |user: &UserName| view.names().any(|name| name == *user);
        let is_me = |rank: &usize| view.members[*rank].id.incarnation == core.endpoint.incarnation();
        let rank = (0..view.members.len()).find(is_me).unwrap_or_default();
        let former = std::mem::replace(&mut self.rank, u32::try_from(rank).unwrap_or_default());
        if self.rank < former {
            // The members that this one has waited for are gone.
            self.absent.values_mut().for_each(|absent| absent.wait_until(now));
        }
        for (user, absent) in std::mem::take(&mut self.absent) {
            if !is_here(&user) {
                self.absent.insert(user, absent);
            } else if absent.first().is_some() {
                self.returned.insert(user, (now, absent));
            }
        }
        self.absent.retain(|user, _| self.subscriptions.contains_key(user));
        self.returned.retain(|user, _| self.subscriptions.contains_key(user) && !left.contains(user));
        self.forget_caught_up(now);
        let away = self.subscriptions.keys().filter(|user| **user != core.config.name && !is_here(user));
        for &user in away {
            self.absent.entry(user).or_insert_with(|| {
                if let Some((_, mut absent)) = self.returned.remove(&user) {
                    absent.stage = KeeperStage::Waiting { until: now };
                    // The messages are old, so it would be every member's turn at once.
                    absent.yield_turn(now, self.rank);
                    return absent;
                }
                let missed = || self.recent.iter().filter(|_| !left.contains(&user));
                let before = latest.before(missed());
                let mut absent = AbsentMember::new(now, before, self.here.contains(&user));
                missed().for_each(|message| absent.push(message.clone()));
                absent
            });
        }
        self.here = view.names().collect();
    }

    fn forget_caught_up(&mut self, now: Instant) {
        self.returned.retain(|_, (at, _)| now.since(*at) < CAUGHT_UP_WITHIN);
    }

    /// Adds a message, which the first member stores at this time.
    pub(super) fn push(&mut self, core: &mut Core, group: GroupName, message: KeptMessage) {
        let at = message.at;
        self.forget_caught_up(at);
        // The newest messages are those that a crash most likely costs, and `recent` has them.
        self.returned.retain(|_, (_, absent)| absent.has_room(&message));
        let returned = self.returned.values_mut().map(|(_, absent)| absent);
        self.absent.values_mut().chain(returned).for_each(|absent| absent.push(message.clone()));
        self.save_backlogs(core, group);
        self.recent.push_back(message);
        let noticed_within = 3 * core.endpoint.suspect_after();
        while self.recent.len() > RECENT_MAX
            || self.recent.front().is_some_and(|first| at.since(first.at) > noticed_within)
        {
            self.recent.pop_front();
        }
    }

    /// Gives a waiting message another content.
    pub(super) fn replace(&mut self, id: MessageId, payload: &bytes::Bytes) {
        let returned = self.returned.values_mut().map(|(_, absent)| absent);
        self.absent.values_mut().chain(returned).for_each(|absent| absent.replace(id, payload));
        self.recent.iter_mut().for_each(|message| message.replace(id, payload));
    }

    /// Reports this user's subscription to the other members.
    ///
    /// The first member, and those who know what absent users have, also report the subscriptions of these users.
    pub(super) fn report_subscriptions(&self, core: &mut Core, now: Instant, group: GroupName) {
        self.report(core, now, group, core.config.name, &[]);
        for (&user, absent) in &self.absent {
            if self.rank == 0 || !absent.stored.is_empty() {
                self.report(core, now, group, user, &absent.stored);
            }
        }
    }

    /// Tells the other members a user's subscription, and which messages are in the user's mailbox.
    pub(super) fn report(
        &self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        user: UserName,
        stored: &[MessageRange],
    ) {
        let (Some(&subscription), Some(view)) = (self.subscriptions.get(&user), core.endpoint.view(group))
        else {
            return;
        };
        let report =
            KeeperReport { group, user, subscription, stored: stored.iter().copied().collect() }.encode();
        for member in &view.members {
            let to = NodeContact { incarnation: member.id.incarnation, addresses: Addresses::new() };
            core.endpoint.send_datagram(now, &to, report.clone());
        }
    }
}
