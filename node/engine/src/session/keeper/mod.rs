//! Stores a group's messages for members who are away and have subscribed.
//!
//! A subscription is a message in the group, and all members remember it. While the user is away, each member notes the
//! messages that the user's mailbox may lack. The member with the lowest rank seals them at once and reports that to the
//! others. If it does not, because it is gone or has no tracker, the next one does it a few seconds later. So some
//! messages may be stored twice. The receiver merges them by their ids (`group_mail.rs`).
//!
//! The turns are those of SRM (Floyd et al., 1995), so a crash needs no special handling. If authors stored their own
//! messages, those right before a crash would be lost. A shared mailbox could be read by all who ever had its key.

mod absent;
pub(super) mod group_mail;
pub(super) mod keep_check;
mod kept_group;
mod latest;
pub(crate) mod report;

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, MessageId, UserName};
use decury::endpoint::{ReceivedDatagram, Spread, StoredMessage, ViewInfo};
use decury::machine::Wakeup;
use decury_model::groups::subscription::SUBSCRIPTIONS_MAX;
use decury_model::messages::rows::MessageRange;
use decury_model::messages::times::Times;
use decury_model::payload::{group_codec, private_codec};
use decury_model::records::journal_record::StoreTrouble;
use decury_model::{
    Backlog, ErrorCode, Login, Origin, Restored, SessionEvent, StoreTask, Subscription, sentence,
};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};
use decury_tracker::protocol::messages::TrackerRefusal;

use crate::session::context::{Answer, Asker, Belonging, Core, Label, Part};
use crate::session::mail::Outbox;
use absent::{AGAIN_AFTER, AbsentMember, KeeperStage, KeptMessage, LetterContent};
use kept_group::{KeptGroup, report};
use report::KeeperReport;

/// Time for all members to be in a new view.
const REPORT_AFTER: Duration = Duration::from_millis(500);
/// A report is a single datagram, which may be lost. So this node repeats that of its own subscription a few times.
const REPEATS: u8 = 3;
/// Time for others to report which messages the user has of those that this member gets as history.
const HISTORY_AFTER: Duration = Duration::from_secs(1);

/// This node's part in storing messages for absent members.
#[derive(Clone, Debug, Default)]
pub(crate) struct Keeper {
    groups: BTreeMap<GroupName, KeptGroup>,
}

impl Keeper {
    /// Restores what a former session had not stored.
    pub(crate) fn new(core: &Core, restored: &Restored) -> Keeper {
        let mut keeper = Keeper::default();
        for (&group, former) in restored.former.iter().filter(|(_, former)| former.is_complete) {
            let kept = keeper.groups.entry(group).or_default();
            former.messages.iter().for_each(|message| kept.latest.note(message.id));
        }
        for (&(group, user), backlog) in &restored.backlogs {
            keeper.groups.entry(group).or_default().restore_backlog(core, (group, user), backlog);
        }
        keeper
    }

    /// Takes over the subscriptions that another computer of the user knows. A full list may lack some.
    ///
    /// That computer may be new, and never have heard of a user who is away. So only those in its view can have stopped.
    pub(crate) fn adopt_subscribers(
        &mut self,
        core: &mut Core,
        group: GroupName,
        theirs: &[(Login, Subscription)],
    ) {
        let mut changes = BTreeMap::new();
        if theirs.len() < SUBSCRIPTIONS_MAX {
            // A computer that has just woken still has members in its view of whom it has heard nothing for long.
            let (members, in_reach) = (core.names_elsewhere(group), core.users_in_reach());
            changes.extend(members.intersection(&in_reach).map(|&user| (user, None)));
        }
        for &(name, subscription) in theirs.iter().filter(|(_, its)| its.key != core.me) {
            changes.insert(core.people.name_of(name, subscription.key), Some(subscription));
        }
        for (user, subscription) in changes {
            self.subscribe(core, group, user, subscription);
        }
    }

    /// Adds the subscriptions that a following computer of the user has learnt while this one was off.
    ///
    /// It changes none, or two computers would swap theirs for ever. Members of the view report their own.
    pub(crate) fn add_subscribers(
        &mut self,
        core: &mut Core,
        group: GroupName,
        theirs: &[(Login, Subscription)],
    ) {
        for &(name, subscription) in theirs {
            let user = core.people.name_of(name, subscription.key);
            let member = core.member(group, subscription.key);
            let is_missing = match member.belonging {
                // The other computer has heard of the user.
                Belonging::Unheard => subscription.key != core.me,
                Belonging::Expected => {
                    core.rosters.get(group, subscription.key).is_some_and(|it| it.ticket.is_none())
                }
                Belonging::Retired | Belonging::Removed | Belonging::Left | Belonging::Known => false,
            };
            if is_missing && !member.is_here {
                self.subscribe(core, group, user, Some(subscription));
            }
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
    }

    /// Handles a new view. The users in `left` had all messages when they left.
    pub(crate) fn handle_view(
        &mut self,
        core: &mut Core,
        group: GroupName,
        view: &ViewInfo,
        left: &[UserName],
    ) {
        let kept = self.groups.entry(group).or_default();
        kept.update(core, group, view, left);
        let has_subscriptions = core.is_subscribed(group) || !core.subscribers(group).is_empty();
        kept.report_at = has_subscriptions.then_some(core.now + REPORT_AFTER);
        kept.repeats = 0;
    }

    /// Handles a message of a group, by whichever route it has come.
    pub(crate) fn handle_message(
        &mut self,
        core: &mut Core,
        (group, origin): (GroupName, Origin),
        message: &StoredMessage,
        times: Times,
    ) {
        // Sync brings the latest messages first, so an old wish would replace a later one.
        if message.proven
            && origin != (Origin::Synced { is_fresh: false })
            && let Some(wish) = group_codec::subscription(&message.payload)
            // A newcomer can get the history before the removals. The members report the wishes that still hold.
            && wish.is_none_or(|wish| core.vouches_for(group, wish))
        {
            self.subscribe(core, group, message.from, wish);
        }
        let (kept, id) = (self.groups.entry(group).or_default(), message.id);
        kept.latest.note(id);
        match origin {
            // Outside the view, this node would repeat the members' work. But it may have the user's only sign-in.
            Origin::Synced { .. } if core.leader(group).is_some() && message.from != core.config.name => {}
            Origin::Synced { is_fresh: true } => {
                kept.insert(core, group, KeptMessage { id, at: core.now }, None)
            }
            Origin::Synced { is_fresh: false } => {
                kept.insert(core, group, KeptMessage { id, at: core.now + HISTORY_AFTER }, times.sort_time);
            }
            // A new member learns the subscriptions later.
            Origin::CaughtUp => kept.push(core, group, KeptMessage { id, at: core.now + HISTORY_AFTER }),
            _ if core.rosters.entries(group).any(|(_, entry)| entry.ticket.is_some()) => {
                kept.push(core, group, KeptMessage { id, at: core.now });
            }
            _ => {}
        }
    }

    /// Begins or ends this user's subscription without a message in the group. The members learn of a new one from a report.
    pub(crate) fn set_own(&mut self, core: &mut Core, group: GroupName, id: Option<GroupId>) {
        core.subscribe(group, core.config.name, id.map(|id| core.letters.subscription(id)));
        report(core, group, core.config.name, &[]);
        let kept = self.groups.entry(group).or_default();
        kept.report_at = Some(core.now + REPORT_AFTER);
        kept.repeats = 0;
    }

    fn subscribe(&mut self, core: &mut Core, group: GroupName, user: UserName, wish: Option<Subscription>) {
        if core.subscribe(group, user, wish)
            && let Some(view) = core.endpoint.view(group)
        {
            self.groups.entry(group).or_default().update(core, group, &view, &[]);
        }
    }

    /// Ends the subscriptions of users who may not have a group's present key, and binds the others to that key.
    pub(crate) fn handle_rekeyed(&mut self, core: &mut Core, group: GroupName) {
        for user in core.subscribers(group).into_keys().chain([core.config.name]) {
            self.subscribe(core, group, user, core.subscription(group, user));
        }
        if let Some(kept) = self.groups.get_mut(&group) {
            kept.absent.retain(|user, _| core.subscription(group, *user).is_some());
        }
    }

    /// Handles a report of another member.
    pub(crate) fn handle_datagram(&mut self, core: &mut Core, datagram: &ReceivedDatagram) {
        let Some(KeeperReport { group: name, user, subscription, stored }) =
            KeeperReport::decode(&datagram.payload)
        else {
            return;
        };
        let mut groups = core.groups_called(name);
        groups.retain(|group| {
            core.endpoint.members(*group).iter().any(|it| it.id.incarnation == datagram.from)
        });
        // A subscription to the wrong one of two namesakes would send its messages to a stranger.
        if groups.len() > 1 {
            groups.retain(|group| core.groups.id(*group).is_some_and(|id| subscription.ticket.is_for(id)));
        }
        let Some(&group) = groups.first().filter(|_| user != core.config.name) else { return };
        if core.subscription(group, user).is_none() {
            self.subscribe(core, group, user, Some(subscription));
        }
        // The report may be about another user with the same name.
        if core.subscription(group, user).is_some_and(|known| known.key == subscription.key)
            && let Some(kept) = self.groups.get_mut(&group)
            && let Some(absent) = kept.absent.get_mut(&user)
        {
            absent.settle(&stored);
            absent.yield_turn(core.now, kept.rank);
            kept.save_backlogs(core, group);
        }
    }

    /// Handles the tracker's answer about a user.
    pub(crate) fn handle_answer(&mut self, core: &mut Core, answer: Answer) {
        let TrackerQuestion::Find { user } = answer.question else { return };
        for (&group, kept) in &mut self.groups {
            let Some(absent) =
                kept.absent.get_mut(&user).filter(|it| matches!(it.stage, KeeperStage::Asking))
            else {
                continue;
            };
            let own_key = core.subscription(group, user).map(|subscription| subscription.key);
            match &answer.result {
                Ok(Reply::Away { key }) if Some(*key) == own_key => read(core, group, user, absent),
                Ok(Reply::Found(found)) if found.key == own_key => {
                    match absent.handle_signed_in(core.now, found) {
                        Some(until) => absent.stage = KeeperStage::Waiting { until },
                        None => read(core, group, user, absent),
                    }
                }
                Ok(Reply::Away { .. }) | Err(QuestionFailure::Refused(_)) => {
                    log::info!(
                        "no letters of #{group} for {user}: the tracker has no mailbox with that user's key"
                    );
                    absent.stage = KeeperStage::Refused;
                }
                _ => absent.stage = KeeperStage::Waiting { until: core.now + AGAIN_AFTER },
            }
        }
    }

    /// Gives the tracker a letter with the messages that the store has read.
    pub(crate) fn handle_backlog(
        &mut self,
        core: &mut Core,
        outbox: &mut Outbox,
        (group, to): (GroupName, UserName),
        backlog: Result<Backlog, StoreTrouble>,
    ) {
        let Some(kept) = self.groups.get_mut(&group) else { return };
        let Some(absent) = kept.absent.get_mut(&to).filter(|it| matches!(it.stage, KeeperStage::Reading))
        else {
            return;
        };
        absent.stage = KeeperStage::Waiting { until: core.now + AGAIN_AFTER };
        let Some(Subscription { key, ticket }) = core.subscription(group, to) else { return };
        let Backlog { messages, gone } = match backlog {
            Ok(backlog) if !core.journal.is_in_trouble() => backlog,
            Ok(_) => return log::info!("a letter of #{group} for {to} waits until its messages are saved"),
            Err(trouble) => return log::warn!("cannot read a letter of #{group} for {to}: {trouble}"),
        };
        absent.skip(&gone);
        let encoded =
            messages.iter().map(|(message, times)| (message.id, core.encode_labelled(message, *times)));
        match absent.next_letter(encoded) {
            Some(LetterContent { bytes, content, id }) => {
                let payload = private_codec::encode_group_letter(ticket, &absent.before, &bytes);
                outbox.post(
                    core,
                    Label { to, key, group: Some(group), id, is_note: false, parcel: None },
                    &[],
                    &payload,
                );
                absent.stage = KeeperStage::Posting(content);
            }
            None => read(core, group, to, absent),
        }
        kept.save_backlogs(core, group);
    }

    /// Handles the fate of a letter, and begins the next one.
    pub(crate) fn handle_posted(
        &mut self,
        core: &mut Core,
        (group, to): (GroupName, UserName),
        result: Result<(), QuestionFailure>,
    ) {
        let Some(kept) = self.groups.get_mut(&group) else { return };
        let Some(absent) = kept.absent.get_mut(&to) else { return };
        let KeeperStage::Posting(content) = absent.stage.clone() else { return };
        match result {
            Ok(()) => {
                absent.settle(&content);
                read(core, group, to, absent);
                report(core, group, to, &content);
                kept.save_backlogs(core, group);
            }
            Err(QuestionFailure::Refused(TrackerRefusal::MailboxFull)) => {
                let text = sentence!(
                    "a storage limit at the tracker is reached; {to} gets the rest of {group} from members"
                );
                core.error(None, ErrorCode::MailboxFull, text);
                absent.stage = KeeperStage::Refused
            }
            Err(_) => absent.stage = KeeperStage::Waiting { until: core.now + AGAIN_AFTER },
        }
    }

    /// Withdraws the user's subscription before the user leaves a group.
    pub(crate) fn withdraw_subscription(&self, core: &mut Core, group: GroupName) {
        if core.is_subscribed(group) {
            // The others need not store anything for a user who has left for good.
            if let Some(id) = core.send_last_word(group, group_codec::encode_subscription(None)) {
                core.emit_at_once(SessionEvent::Sent { re: None, group, id });
            }
        }
    }
}

impl Part for Keeper {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let can_store = core.tracker.can_post();
        let due = |kept: &KeptGroup| {
            let letters = kept.absent.values().filter_map(|absent| absent.due(kept.rank));
            letters.filter(|_| can_store).chain(kept.report_at).min()
        };
        let at = self.groups.values().filter_map(due).min().filter(|_| core.phase.is_writing())?;
        Some(Wakeup { at, reason: "session: store messages for absent members" })
    }

    /// Reports subscriptions, and asks the tracker whether the users are away whose messages are due.
    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_none_or(|wakeup| wakeup.at > core.now) {
            return;
        }
        for (&group, kept) in &mut self.groups {
            if kept.report_at.take_if(|at| *at <= core.now).is_some() {
                match kept.repeats {
                    0 => kept.report_subscriptions(core, group),
                    _ => report(core, group, core.config.name, &[]),
                }
                let has_company = core.endpoint.members(group).len() > 1;
                if kept.repeats < REPEATS && has_company && core.is_subscribed(group) {
                    kept.repeats += 1;
                    kept.report_at = Some(core.now + REPORT_AFTER);
                }
            }
            for (&user, absent) in &mut kept.absent {
                if core.tracker.can_post() && absent.due(kept.rank).is_some_and(|at| at <= core.now) {
                    absent.stage = KeeperStage::Asking;
                    core.ask(Asker::Keeper, TrackerQuestion::Find { user });
                }
            }
        }
    }

    /// Whether nothing waits to be stored, nor will once the user's own messages are delivered, or a member is missed.
    fn is_idle(&self, core: &Core) -> bool {
        let is_idle = |(group, kept): (&GroupName, &KeptGroup)| {
            let mut open =
                kept.absent.values().filter(|absent| !matches!(absent.stage, KeeperStage::Refused));
            open.all(|absent| absent.is_idle(kept.rank) && !core.awaits_delivery(*group))
                && kept.in_doubt(core, *group).is_empty()
        };
        !core.tracker.can_post() || self.groups.iter().all(is_idle)
    }

    fn give_up(&mut self, core: &mut Core) {
        for (&group, kept) in &self.groups {
            kept.save_for_next_run(core, group, &kept.in_doubt(core, group));
        }
    }
}

/// Asks the store for the next messages to a user who is away, if any wait.
fn read(core: &mut Core, group: GroupName, to: UserName, absent: &mut AbsentMember) {
    let ids = absent.next_ids();
    if ids.is_empty() {
        absent.stage = KeeperStage::Waiting { until: core.now };
    } else {
        absent.stage = KeeperStage::Reading;
        core.journal.request(StoreTask::Backlog(group, to, ids));
    }
}
