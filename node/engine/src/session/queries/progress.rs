//! Reports how far the latest messages have come, if a front end asks for it (`!progress on`).

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::Spread;
use decury::machine::Wakeup;
use decury_model::messages::rows::Receipt;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::{Arrival, Chat, Emoji, Notice, Origin, SessionEvent, StoreTask};

use crate::session::context::{Core, Effect, Part};
use crate::session::keeper::Keeper;

/// The number of messages to watch. A newer one takes the place of the oldest.
const WATCHED_MAX: usize = 16;
/// Time between two looks at the members. Most messages are everywhere before the first one.
const LOOK_EVERY: Duration = Duration::from_millis(100);
/// The same while an `!info` waits.
const ANSWERS_EVERY: Duration = Duration::from_millis(20);

/// The latest messages that some members do not have yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Progress {
    is_on: bool,
    watched: VecDeque<WatchedMessage>,
    look_at: Option<Instant>,
    asked: VecDeque<AskedInfo>,
    /// An `!info` that waits for the answers of resting members.
    awaited: Option<(Option<u64>, GroupName, MessageId)>,
}

/// An `!info` that waits for the store, with what is known without it.
#[derive(Clone, Debug)]
struct AskedInfo {
    re: Option<u64>,
    id: MessageId,
    group: Option<GroupName>,
    members: Vec<(UserName, Receipt)>,
    /// Whether those states lack nothing. The store then only adds the reactions, and when the message came.
    is_complete: bool,
}

#[derive(Clone, Debug)]
struct WatchedMessage {
    group: GroupName,
    id: MessageId,
    /// The states that have been reported.
    reported: Vec<(UserName, Spread)>,
}

impl Progress {
    /// Turns the reports on or off.
    pub(crate) fn switch(&mut self, core: &mut Core, re: Option<u64>, is_on: bool) {
        if is_on != self.is_on {
            self.is_on = is_on;
            self.watched.clear();
        }
        core.notice(re, Notice::Progress { is_on });
    }

    /// Notes that the front end gets this event. Messages are watched from then on.
    pub(crate) fn report(&mut self, now: Instant, event: &SessionEvent) {
        if self.is_on
            && let SessionEvent::Message(Arrival {
                chat: Chat::Group(group),
                message,
                origin: Origin::Live(_),
                ..
            }) = event
        {
            self.watched.truncate(WATCHED_MAX - 1);
            self.watched.push_front(WatchedMessage { group: *group, id: message.id, reported: Vec::new() });
            self.look_at.get_or_insert(now + LOOK_EVERY);
        }
    }

    /// Reports how far a message has come, in the first of these groups that knows it.
    pub(crate) fn emit_info(&mut self, core: &mut Core, keeper: &Keeper, re: Option<u64>, id: MessageId) {
        let Some(group) = core.groups.joined().find(|group| {
            core.endpoint.has_delivered(*group, id) || !spread(core, keeper, *group, id).is_empty()
        }) else {
            let info = AskedInfo { re, id, group: None, members: Vec::new(), is_complete: false };
            return self.ask_store(core, info);
        };
        if lacks_news(core, group, id) {
            core.endpoint.ask_for_spread(core.now, group);
            if core.endpoint.is_asking_for_spread(group) {
                self.awaited = Some((re, group, id));
                self.look_at = Some(core.now + ANSWERS_EVERY);
                return;
            }
        }
        self.answer_info(core, keeper, (re, group, id));
    }

    fn answer_info(
        &mut self,
        core: &mut Core,
        keeper: &Keeper,
        (re, group, id): (Option<u64>, GroupName, MessageId),
    ) {
        let mut members =
            Vec::from_iter(spread(core, keeper, group, id).into_iter().map(|(user, it)| (user, it.into())));
        // Members beside another computer of the user confirm through that, and so only to the store.
        if core.endpoint.is_past(group, id) || core.company_elsewhere(group).next().is_some() {
            return self
                .ask_store(core, AskedInfo { re, id, group: Some(group), members, is_complete: false });
        }
        for away in core.away(group) {
            if members.iter().all(|(user, _)| *user != away.name) {
                members.push((away.name, Receipt::Sent));
            }
        }
        self.ask_store(core, AskedInfo { re, id, group: Some(group), members, is_complete: true });
    }

    fn ask_store(&mut self, core: &mut Core, info: AskedInfo) {
        core.journal.request(StoreTask::Receipts(info.id));
        self.asked.push_back(info);
    }

    /// Completes the oldest such report with the store's receipts.
    pub(crate) fn handle_receipts(
        &mut self,
        core: &mut Core,
        mut receipts: BTreeMap<UserName, Receipt>,
        message: Option<&HistoryEntry>,
    ) {
        let Some(AskedInfo { re, id, group, mut members, is_complete }) = self.asked.pop_front() else {
            return;
        };
        let (me, pages) = (core.config.name, core.pages_seen());
        if !is_complete {
            receipts.remove(&me);
            for (user, live) in members {
                let known = receipts.entry(user).or_insert(live);
                *known = live.max(*known);
            }
            members = receipts.into_iter().collect();
        }
        if let Some(group) = group {
            members.retain(|&(user, receipt)| receipt == Receipt::Delivered || !core.is_out(group, user));
        }
        let delivered =
            members.iter().filter(|(_, receipt)| *receipt == Receipt::Delivered).map(|(user, _)| *user);
        let at_host = delivered.filter(|user| message.is_some_and(|it| pages.lacks(*user, it, me))).collect();
        let reactions = message.map(|message| reactions_to(core, group, message)).unwrap_or_default();
        core.emit(SessionEvent::Info { re, id, members, at_host, reactions });
    }

    /// Whether another `!info` may wait for the store.
    pub(crate) fn has_room(&self) -> bool {
        self.asked.is_empty() && self.awaited.is_none()
    }

    /// Reports what has changed since the last look.
    pub(crate) fn look(&mut self, core: &mut Core, keeper: &Keeper) {
        self.watched.retain_mut(|message| message.look(core, keeper));
        for message in &self.watched {
            if lacks_news(core, message.group, message.id) {
                core.endpoint.ask_for_spread(core.now, message.group);
            }
        }
        if let Some(info) = self.awaited.take_if(|(_, group, _)| !core.endpoint.is_asking_for_spread(*group))
        {
            self.answer_info(core, keeper, info);
            core.push(Effect::RetryLines);
        }
        let watch_at = (!self.watched.is_empty()).then_some(core.now + LOOK_EVERY);
        self.look_at = self.awaited.map(|_| core.now + ANSWERS_EVERY).or(watch_at);
    }
}

impl Part for Progress {
    fn is_idle(&self, _: &Core) -> bool {
        self.has_room()
    }

    fn give_up(&mut self, core: &mut Core) {
        for AskedInfo { re, .. } in std::mem::take(&mut self.asked) {
            core.abandoned(re);
        }
        if let Some((re, ..)) = self.awaited.take() {
            core.abandoned(re);
        }
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.look_at.map(|at| Wakeup { at, reason: "session: see how far messages have come" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.look_at.is_some_and(|at| at <= core.now) {
            core.push(Effect::ProgressDue);
        }
    }
}

impl WatchedMessage {
    /// Reports what has changed. Returns whether more may follow.
    fn look(&mut self, core: &mut Core, keeper: &Keeper) -> bool {
        // A message from before the last change of members has no states any more, whoever still lacks it.
        let states = spread(core, keeper, self.group, self.id);
        for &(by, state) in states.iter().filter(|state| !self.reported.contains(state)) {
            core.emit(SessionEvent::Progress { group: self.group, id: self.id, by, state });
        }
        self.reported = states;
        self.reported.iter().any(|(_, state)| matches!(state, Spread::Sent | Spread::Held))
    }
}

/// Returns who has reacted to a message, and `None` for each other member who hasn't.
fn reactions_to(
    core: &Core,
    group: Option<GroupName>,
    message: &HistoryEntry,
) -> BTreeMap<UserName, Option<Emoji>> {
    let me = core.config.name;
    let mut reactions = BTreeMap::new();
    // A newcomer has the pinned message without its earlier reactions.
    let has_all = message.from == me || !message.caught_up;
    if has_all && let Some(group) = group {
        let members = core.company(group).map(|(key, entry)| core.people.name_of(entry.name, key));
        reactions.extend(members.filter(|user| ![me, message.from].contains(user)).map(|user| (user, None)));
    }
    reactions.extend(message.text.reactions().iter().map(|(user, emoji)| (*user, Some(emoji.clone()))));
    reactions.retain(|user, _| !core.people.is_blocked(*user, None));
    reactions
}

/// Returns how far a message has come at the other members, and then for those who are away.
fn spread(core: &Core, keeper: &Keeper, group: GroupName, id: MessageId) -> Vec<(UserName, Spread)> {
    core.endpoint.spread(group, id).into_iter().chain(keeper.spread(group, id)).collect()
}

/// Whether a member may have another user's message without having said so. Resting members tell only the sender.
fn lacks_news(core: &Core, group: GroupName, id: MessageId) -> bool {
    let is_open = |(_, state): &(UserName, Spread)| *state != Spread::Delivered;
    id.sender.incarnation != core.endpoint.incarnation()
        && core.endpoint.spread(group, id).iter().any(is_open)
}
