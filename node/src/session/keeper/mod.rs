//! Stores a group's messages for members who are away and have subscribed.
//!
//! A subscription is a message in the group, and all members remember it. While the user is away, each member holds the
//! messages that the user's mailbox may lack. The member with the lowest rank seals them at once and reports that to the
//! others. If it does not, because it is gone or has no tracker, the next one does it a few seconds later. So some
//! messages may be stored twice. The receiver merges them by their ids (`group_mail.rs`).

mod absent;
pub(super) mod group_mail;
pub(super) mod keep_check;
mod kept_group;
mod latest;
pub(crate) mod report;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::{ReceivedDatagram, Spread, StoredMessage, ViewInfo};
use decury::machine::Wakeup;
use decury_tracker::protocol::messages::TrackerRefusal;

use crate::model::payload::{group_codec, private_codec};
use crate::model::rows::MessageRange;
use crate::model::subscription::SUBSCRIPTIONS_MAX;
use crate::model::{
    AccountNotice, ErrorCode, JournalRecord, Notice, Restored, SessionEvent, Subscription, Ticket,
};
use crate::session::context::{Answer, Asker, Core, Effect, Label, Part};
use crate::session::mail::Outbox;
use absent::{AGAIN_AFTER, AbsentMember, KeeperStage, KeptMessage, LetterContent};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};
use kept_group::KeptGroup;
use latest::LatestMessages;
use report::KeeperReport;

/// Time for all members to be in a new view.
const REPORT_AFTER: Duration = Duration::from_millis(500);
/// Time for others to report which messages the user has of those that this member gets as history.
const HISTORY_AFTER: Duration = Duration::from_secs(1);

/// This node's part in storing messages for absent members.
#[derive(Clone, Debug, Default)]
pub(crate) struct Keeper {
    /// The groups with subscriptions.
    groups: BTreeMap<GroupName, KeptGroup>,
    /// The last messages of each group.
    latest: BTreeMap<GroupName, LatestMessages>,
}

impl Keeper {
    /// Restores the subscriptions and the messages that a former session knew.
    pub(crate) fn new(restored: &Restored, now: Instant) -> Keeper {
        let mut keeper = Keeper::default();
        for (&group, former) in &restored.former {
            let latest = keeper.latest.entry(group).or_default();
            former.messages.iter().for_each(|message| latest.note(message.id));
        }
        for (&(group, user), &subscription) in &restored.subscriptions {
            keeper.groups.entry(group).or_default().subscriptions.insert(user, subscription);
        }
        for (group, kept) in &mut keeper.groups {
            for message in restored.former.get(group).into_iter().flat_map(|former| &former.messages) {
                kept.note_active(message.from);
            }
        }
        for (&(group, user), &first) in &restored.backlogs {
            let former = restored.former.get(&group);
            let latest = keeper.latest.entry(group).or_default();
            keeper.groups.entry(group).or_default().restore_backlog(now, user, first, former, latest);
        }
        keeper
    }

    /// Returns the group for which this node's user has given this ticket, under whichever key.
    pub(crate) fn group_of(&self, core: &Core, ticket: Ticket) -> Option<GroupName> {
        let is_mine = |kept: &KeptGroup| {
            kept.subscriptions.get(&core.config.name).is_some_and(|own| own.ticket.root() == ticket.root())
        };
        self.groups.iter().find(|(_, kept)| is_mine(kept)).map(|(group, _)| *group)
    }

    /// Whether this node's user wants a group's messages while away.
    pub(crate) fn is_subscribed(&self, core: &Core, group: GroupName) -> bool {
        self.groups.get(&group).is_some_and(|kept| kept.subscriptions.contains_key(&core.config.name))
    }

    /// Returns the groups whose messages this node's user wants while away.
    pub(crate) fn subscribed(&self, core: &Core) -> Vec<GroupName> {
        self.groups.keys().copied().filter(|group| self.is_subscribed(core, *group)).collect()
    }

    /// Returns the subscriptions of the other users in a group.
    pub(crate) fn subscribers(
        &self,
        core: &Core,
        group: GroupName,
    ) -> impl Iterator<Item = (UserName, Subscription)> {
        let all = self.groups.get(&group).into_iter().flat_map(|kept| &kept.subscriptions);
        all.map(|(user, subscription)| (*user, *subscription)).filter(|(user, _)| *user != core.config.name)
    }

    /// Replaces them with those that another computer of the user knows.
    pub(crate) fn adopt_subscribers(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        theirs: &[(UserName, Subscription)],
    ) {
        let mut changes: BTreeMap<_, _> =
            self.subscribers(core, group).map(|(user, _)| (user, None)).collect();
        for &(name, subscription) in theirs.iter().filter(|(_, its)| its.key != core.me) {
            changes.insert(core.name_of(name.unmarked(), subscription.key), Some(subscription));
        }
        for (user, subscription) in changes {
            self.note_subscription(core, now, group, user, subscription);
        }
    }

    /// Notes that a user outside this node's view has got these messages.
    pub(crate) fn settle(&mut self, core: &mut Core, group: GroupName, user: UserName, range: MessageRange) {
        if let Some(kept) = self.groups.get_mut(&group)
            && let Some(absent) = kept.absent.get_mut(&user)
        {
            absent.settle(&[range]);
            kept.save_backlogs(core, group);
        }
    }

    /// Returns how far a message has come for each member who is away.
    pub(crate) fn spread(&self, group: GroupName, id: MessageId) -> impl Iterator<Item = (UserName, Spread)> {
        let absent = self.groups.get(&group).into_iter().flat_map(|kept| &kept.absent);
        absent.filter_map(move |(&user, absent)| Some((user, absent.spread(id)?)))
    }

    /// Forgets a group that the user has left.
    pub(crate) fn forget(&mut self, group: GroupName) {
        self.groups.remove(&group);
        self.latest.remove(&group);
    }

    /// Handles a new view. The users in `left` had all messages when they left.
    pub(crate) fn handle_view(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        view: &ViewInfo,
        left: &[UserName],
    ) {
        if let Some(kept) = self.groups.get_mut(&group) {
            kept.update(core, now, view, left, self.latest.entry(group).or_default());
            kept.report_at = (!kept.subscriptions.is_empty()).then_some(now + REPORT_AFTER);
            kept.save_backlogs(core, group);
        }
    }

    /// Handles a message that is delivered in a group.
    pub(crate) fn handle_message(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        (message, label): (&StoredMessage, Option<&Bytes>),
        caught_up: bool,
    ) {
        if let Some(subscription) = group_codec::subscription(&message.payload).filter(|_| message.proven) {
            if subscription.is_some() {
                self.make_room(core, now, group, message.from);
            }
            self.note_subscription(core, now, group, message.from, subscription);
        }
        if let Some(kept) = self.groups.get_mut(&group) {
            kept.note_active(message.from);
        }
        self.latest.entry(group).or_default().note(message.id);
        if caught_up {
            // A new member learns the subscriptions later.
            self.groups.entry(group).or_default().push(
                core,
                group,
                KeptMessage::of(message, label, now + HISTORY_AFTER),
            );
        } else if let Some(kept) = self.groups.get_mut(&group)
            && kept.subscriptions.keys().any(|user| *user != core.config.name)
        {
            kept.push(core, group, KeptMessage::of(message, label, now));
        }
    }

    /// Begins or ends this user's subscription without a message in the group. The members learn of a new one from a report.
    pub(crate) fn set_own(&mut self, core: &mut Core, now: Instant, group: GroupName, id: Option<GroupId>) {
        let subscription = id.map(|id| core.letters.subscription(id));
        self.note_subscription(core, now, group, core.config.name, subscription);
        let kept = self.groups.entry(group).or_default();
        kept.report(core, now, group, core.config.name, &[]);
        kept.report_at = Some(now + REPORT_AFTER);
    }

    /// Ends the subscription of the member who has been away longest, if a new one of this user would not fit.
    fn make_room(&mut self, core: &mut Core, now: Instant, group: GroupName, new: UserName) {
        if let Some(kept) = self.groups.get(&group)
            && kept.subscriptions.len() >= SUBSCRIPTIONS_MAX
            && !kept.subscriptions.contains_key(&new)
            && let Some(user) = kept.longest_away(core.config.name)
        {
            self.note_subscription(core, now, group, user, None);
            core.notice(None, Notice::Account(AccountNotice::KeepFull { group, user }));
        }
    }

    fn note_subscription(
        &mut self,
        core: &mut Core,
        now: Instant,
        group: GroupName,
        user: UserName,
        subscription: Option<Subscription>,
    ) {
        let subscription = subscription.and_then(|subscription| core.secrets.renewed(group, subscription));
        let kept = self.groups.entry(group).or_default();
        let former = match subscription {
            Some(_)
                if kept.subscriptions.len() >= SUBSCRIPTIONS_MAX
                    && !kept.subscriptions.contains_key(&user) =>
            {
                return;
            }
            Some(subscription) => kept.subscriptions.insert(user, subscription),
            None => kept.subscriptions.remove(&user),
        };
        if former == subscription {
            return;
        }
        core.append(JournalRecord::Subscription { group, user, subscription });
        core.push(Effect::ShareSubscribers);
        if user == core.config.name
            && core.journal.returns_to(group)
            && former.is_some() != subscription.is_some()
        {
            core.notice(None, Notice::Account(AccountNotice::Keep { group, is_on: subscription.is_some() }));
        }
        if let Some(view) = core.endpoint.view(group) {
            kept.update(core, now, &view, &[], self.latest.entry(group).or_default());
            kept.save_backlogs(core, group);
        }
    }

    /// Ends the subscriptions of users who may not have a group's present key, and binds the others to that key.
    pub(crate) fn handle_rekeyed(&mut self, core: &mut Core, now: Instant, group: GroupName) {
        for (user, subscription) in
            self.groups.get(&group).map(|kept| kept.subscriptions.clone()).unwrap_or_default()
        {
            self.note_subscription(core, now, group, user, Some(subscription));
        }
        if let Some(kept) = self.groups.get_mut(&group) {
            kept.absent.retain(|user, _| kept.subscriptions.contains_key(user));
        }
    }

    /// Gives a message that waits for absent members another content.
    pub(crate) fn replace(&mut self, group: GroupName, id: MessageId, payload: &Bytes) {
        self.groups.get_mut(&group).into_iter().for_each(|kept| kept.replace(id, payload));
    }

    /// Handles a datagram if it is a report of another member. Returns whether it is one.
    pub(crate) fn handle_datagram(
        &mut self,
        core: &mut Core,
        now: Instant,
        datagram: &ReceivedDatagram,
    ) -> bool {
        let Some(report) = KeeperReport::decode(&datagram.payload) else { return false };
        let KeeperReport { group, user, subscription, stored } = report;
        let view = core.endpoint.view(group);
        let is_member =
            view.as_ref().is_some_and(|view| view.members.iter().any(|m| m.id.incarnation == datagram.from));
        if is_member && user != core.config.name {
            let is_known = self.groups.get(&group).is_some_and(|kept| kept.subscriptions.contains_key(&user));
            if !is_known {
                // Reports about absent users would displace each other for ever.
                if view.is_some_and(|view| view.names().any(|name| name == user)) {
                    self.make_room(core, now, group, user);
                }
                self.note_subscription(core, now, group, user, Some(subscription));
            }
            if let Some(kept) = self.groups.get_mut(&group)
                // The report may be about another user with the same name.
                && kept.subscriptions.get(&user).is_some_and(|known| known.key == subscription.key)
                && let Some(absent) = kept.absent.get_mut(&user)
            {
                absent.settle(&stored);
                absent.yield_turn(now, kept.rank);
                kept.save_backlogs(core, group);
            }
        }
        true
    }

    /// Handles the tracker's answer about a user.
    pub(crate) fn handle_answer(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        now: Instant,
        answer: Answer,
    ) {
        let TrackerQuestion::Find { user } = answer.question else { return };
        for (&group, kept) in &mut self.groups {
            let (Some(absent), Some(subscription)) =
                (kept.absent.get_mut(&user), kept.subscriptions.get(&user))
            else {
                continue;
            };
            if !matches!(absent.stage, KeeperStage::Asking) {
                continue;
            }
            match &answer.result {
                Ok(Reply::Away { key }) if *key == subscription.key => {
                    post(core, outbox, now, (group, user), subscription, absent)
                }
                Ok(Reply::Found(found)) if found.key == Some(subscription.key) => {
                    match absent.handle_signed_in(now, found) {
                        Some(until) => absent.stage = KeeperStage::Waiting { until },
                        None => post(core, outbox, now, (group, user), subscription, absent),
                    }
                }
                // The user has no mailbox, or another user has the name at this tracker.
                Ok(Reply::Away { .. }) | Err(QuestionFailure::Refused(_)) => {
                    absent.stage = KeeperStage::Refused
                }
                _ => absent.stage = KeeperStage::Waiting { until: now + AGAIN_AFTER },
            }
        }
    }

    /// Handles the fate of a letter, and writes the next one.
    pub(crate) fn handle_posted(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        now: Instant,
        (group, to): (GroupName, UserName),
        result: Result<(), QuestionFailure>,
    ) {
        let Some(kept) = self.groups.get_mut(&group) else { return };
        let (Some(absent), Some(subscription)) = (kept.absent.get_mut(&to), kept.subscriptions.get(&to))
        else {
            return;
        };
        let KeeperStage::Posting(content) = absent.stage.clone() else { return };
        match result {
            Ok(()) => {
                absent.settle(&content);
                post(core, outbox, now, (group, to), subscription, absent);
                kept.report(core, now, group, to, &content);
                kept.save_backlogs(core, group);
            }
            Err(QuestionFailure::Refused(TrackerRefusal::MailboxFull)) => {
                let text = format!(
                    "a storage limit at the tracker is reached; {to} gets the rest of #{group} from members"
                );
                core.error(None, ErrorCode::MailboxFull, text);
                absent.stage = KeeperStage::Refused
            }
            Err(_) => absent.stage = KeeperStage::Waiting { until: now + AGAIN_AFTER },
        }
    }

    /// Withdraws the user's subscription before the user leaves a group.
    pub(crate) fn withdraw_subscription(&self, core: &mut Core, now: Instant, group: GroupName) {
        if self.is_subscribed(core, group) {
            // The others need not store anything for a user who has left for good.
            if let Ok(id) = core.endpoint.send(now, group, group_codec::encode_subscription(None)) {
                core.emit_at_once(SessionEvent::Sent { re: None, group, id });
            }
        }
    }
}

impl Part for Keeper {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let can_store = core.is_signed_in();
        let due = |kept: &KeptGroup| {
            let letters = kept.absent.values().filter_map(|absent| absent.due(kept.rank));
            letters.filter(|_| can_store).chain(kept.report_at).min()
        };
        let at = self.groups.values().filter_map(due).min().filter(|_| core.phase.is_writing())?;
        Some(Wakeup { at, reason: "session: store messages for absent members" })
    }

    /// Reports subscriptions, and asks the tracker whether the users are away whose messages are due.
    fn handle_timeout(&mut self, core: &mut Core, now: Instant) {
        if self.timeout(core).is_none_or(|wakeup| wakeup.at > now) {
            return;
        }
        for (&group, kept) in &mut self.groups {
            if kept.report_at.take_if(|at| *at <= now).is_some() {
                kept.report_subscriptions(core, now, group);
            }
            for (&user, absent) in &mut kept.absent {
                if core.is_signed_in() && absent.due(kept.rank).is_some_and(|at| at <= now) {
                    absent.stage = KeeperStage::Asking;
                    core.ask(now, Asker::Keeper, TrackerQuestion::Find { user });
                }
            }
        }
    }

    /// Whether nothing waits to be stored, nor will once the user's own messages are delivered.
    fn is_idle(&self, core: &Core) -> bool {
        let is_idle = |(group, kept): (&GroupName, &KeptGroup)| {
            let mut open =
                kept.absent.values().filter(|absent| !matches!(absent.stage, KeeperStage::Refused));
            open.all(|absent| absent.is_idle(kept.rank) && !core.awaits_delivery(*group))
        };
        !core.is_signed_in() || self.groups.iter().all(is_idle)
    }
}

/// Gives the tracker the next letter for a user who is away.
fn post(
    core: &mut Core,
    outbox: &mut Outbox,
    now: Instant,
    (group, to): (GroupName, UserName),
    &Subscription { key, ticket }: &Subscription,
    absent: &mut AbsentMember,
) {
    absent.stage = KeeperStage::Waiting { until: now };
    let Some(LetterContent { bytes, content, id }) = absent.next_letter() else { return };
    let payload = private_codec::encode_group_letter(ticket, &absent.before, &bytes);
    outbox.post(core, now, Label { to, key, group: Some(group), id, is_note: false }, &[], &payload);
    absent.stage = KeeperStage::Posting(content);
}
