//! The state that all parts of a session use: configuration, protocol, tracker, journal, and the queues of output.
//!
//! A part borrows the [`Core`] for one call. It queues events for the user there, and an [`Effect`] for other parts.

mod absences;
mod cards;
mod config;
mod conversations;
mod duplicates;
mod elsewhere;
mod fence;
mod figures;
mod former_floors;
mod group_states;
mod intake;
mod journal;
mod labels;
mod letter_keys;
mod listing;
mod member;
mod member_lines;
mod offer_numbers;
mod own_nodes;
mod part;
mod phase;
mod quotes;
mod roster;
mod seclusion;
mod secret_groups;
mod shared_errors;
mod sort_times;
mod stays;
mod strangers;
mod subscriptions;
mod turns;
mod visitors_pages;

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use bytes::Bytes;
use decury::base::address::Addresses;
use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::base::limits::{DELIVERIES_MAX, HISTORY_MAX, STORE_MESSAGES};
use decury::base::member::NodeContact;
use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury::endpoint::{self, Correspondent, Endpoint, FoundGroup, Protection, SendError, ViewInfo};
use decury::identity::{NodeKeys, UserKey};
use decury::order::Order;
use decury_model::base::line_number::LineNumber;
use decury_model::groups::group_facts::NAMES_MAX;
use decury_model::groups::invitation::most_useful;
use decury_model::messages::rows::{MessageRange, Receipt};
use decury_model::payload::group_codec;
use decury_model::payload::stamp::Stamp;
use decury_model::timeline::{ReadMark, Timeline, lines};
use decury_model::{
    Arrival, Chat, ErrorCode, Invitation, JournalRecord, Login, Notice, Restored, Sentence, SessionEvent,
    StoreTask, Title,
};
use decury_tracker::client::{KnownTrackers, TrackerClient, TrackerClientConfig, TrackerQuestion};
use decury_tracker::protocol::figures::Figures;
use decury_tracker::protocol::frame_stream::StreamProtection;

use crate::session::people::Output;
pub(crate) use crate::session::people::People;
pub(crate) use absences::LASTING;
pub(crate) use cards::DAY;
pub use config::{SessionConfig, TrackerChoice};
use figures::RunStatistics;
pub(crate) use group_states::{GroupState, JoinIntent, Leave, select};
use journal::Journal;
use letter_keys::LetterKeys;
pub(crate) use listing::Listing;
pub(crate) use member::{Access, Belonging, Member, Published};
pub(crate) use own_nodes::OwnNode;
pub(crate) use part::{Answer, Asker, Effect, Label, Part, Recall, Whereabouts};
pub use phase::Ending;
pub(crate) use phase::SessionPhase;
use secret_groups::SecretGroups;
pub(crate) use shared_errors::{Refusal, busy, wrong_size};

/// Time for the first sign-in, after which the session starts without a tracker.
const SIGN_IN_WITHIN: Duration = Duration::from_secs(2);
/// The number of users remembered as seen.
const SEEN_MAX: usize = 4_096;
/// Stands for the number of records that an event waits for, until its message has its record.
const UNRECORDED: u64 = u64::MAX;

/// The things that all parts of a session use.
#[derive(Clone, Debug)]
pub(crate) struct Core {
    /// The time of the present call into the session.
    pub(crate) now: Instant,
    pub(crate) config: SessionConfig,
    pub(crate) endpoint: Endpoint,
    pub(crate) tracker: TrackerClient,
    pub(crate) phase: SessionPhase,
    pub(crate) groups: group_states::GroupStates,
    pub(crate) journal: Journal,
    pub(crate) timeline: Timeline,
    /// The key of this node's user.
    pub(crate) me: UserKey,
    pub(crate) letters: LetterKeys,
    pub(crate) secrets: SecretGroups,
    /// It changes only in [`Core::update_people`].
    pub(crate) people: People,
    /// Whether a fact about people is new since the cards were last read.
    has_people_changed: bool,
    /// Whether anything has happened that may end a standing question.
    pub(crate) may_have_answers: bool,
    cards: cards::Cards,
    pages: visitors_pages::VisitorsPages,
    pub(crate) rosters: roster::Rosters,
    pub(crate) published: member::PublishedFacts,
    conversations: conversations::Conversations,
    /// The titles that the user may see, also of the groups that the user has left or is joining.
    pub(crate) titles: BTreeMap<GroupName, Title>,
    pub(crate) sort_times: sort_times::SortTimes,
    pub(crate) intake: intake::Intake,
    absences: absences::Absences,
    former_floors: former_floors::FormerFloors,
    seclusion: seclusion::Seclusion,
    strangers: strangers::Strangers,
    pub(crate) stays: stays::OwnStays,
    pub(crate) devices: own_nodes::OwnNodes,
    pub(crate) turns: turns::Turns,
    pub(crate) elsewhere: elsewhere::UnconfirmedElsewhere,
    pub(crate) offer_numbers: offer_numbers::OfferNumbers,
    /// Whether a person types the lines. A script is told of a line that cannot be sent, and may try again itself.
    pub(crate) is_attended: bool,
    /// Whether the tracker comes from an earlier run, so that the user has not asked this one to depend on it.
    pub(crate) has_optional_tracker: bool,
    /// Until when the first sign-in is worth waiting for.
    pub(crate) sign_in_due: Instant,
    /// Whether the user has named peers and no tracker, and none runs on this computer.
    pub(crate) has_only_peers: bool,
    pub(crate) listing: Listing,
    pub(crate) fence: fence::Fence,
    sending_times: labels::SendingTimes,
    /// The last label with a name of each author whose key is unknown.
    waiting_labels: Recent<UserName, Stamp>,
    figures: RunStatistics,
    /// Queued events, each with the number of records that must be durable before it is reported.
    events: VecDeque<(u64, SessionEvent)>,
    /// Whether any of them waits for a message that is still in the endpoint.
    pub(crate) has_unrecorded: bool,
    effects: VecDeque<Effect>,
    /// The asker of each pending question to the tracker, by its number.
    askers: BTreeMap<u32, Asker>,
    /// The user's messages to each group, until they are delivered here.
    undelivered: BTreeMap<GroupName, VecDeque<(MessageId, Bytes)>>,
    /// Users that were online at some time in this run.
    seen: Recent<UserName, ()>,
    /// The keys whose last nodes in this run were programs of the library.
    programs: Recent<UserKey, ()>,
}

impl Core {
    pub(crate) fn new(config: SessionConfig, restored: &mut Restored, now: Instant) -> Core {
        let endpoint = endpoint::Config {
            protection: config.protection.clone(),
            name: config.name,
            addresses: config.addresses.clone(),
            suspect_after: config.suspect_after,
            history: HISTORY_MAX,
            store: STORE_MESSAGES,
            deliveries: DELIVERIES_MAX,
            limits: config.limits,
            seed: config.seed,
        };
        let mut endpoint = Endpoint::new(endpoint, now);
        if config.rests {
            endpoint.rest_when_idle();
        }
        if config.multicast {
            endpoint.use_multicast();
        }
        endpoint.count_history_by(group_codec::is_line);
        endpoint.admit_namesakes();
        if config.is_hidden {
            endpoint.hide();
        }
        for (&group, stored) in &restored.conversations {
            if restored.groups.iter().any(|place| place.group == group) {
                endpoint.set_public_name(group, stored.identity.name);
            }
        }
        let people = People::new(config.name, restored.user.key(), restored.person_facts())
            .with_replacements(restored.replacements.clone());
        for message in &mut restored.outbox {
            message.to = people.current_name(message.to);
        }
        let (certificate, protection) = match &config.protection {
            Protection::Sealed(keys) => {
                let random = keys.rng("tracker").bytes();
                (keys.certificate(), StreamProtection::sealed(keys.pair().clone(), random))
            }
            Protection::Plain(_) => {
                (NodeKeys::new(&restored.user, config.name, [0; 32]).certificate(), StreamProtection::Plain)
            }
        };
        let tracker = TrackerClientConfig {
            trackers: Vec::new(),
            awaits_trackers: !config.trackers.is_empty(),
            certificate,
            incarnation: config.protection.incarnation(),
            is_guest: config.is_guest,
            protection,
            known_trackers: KnownTrackers::new(config.tracker_key, std::mem::take(&mut restored.trackers)),
            addresses: config.addresses.clone(),
            seed: config.seed.wrapping_add(1),
        };
        let tokens = std::mem::take(&mut restored.tracker_tokens);
        let tracker = TrackerClient::new(tracker, now)
            .with_tokens(config.tracker_token, tokens)
            .with_key_changes(people.leading_to(restored.user.key()));
        let listing = Listing::new(&config, restored);
        let has_optional_tracker = match config.tracker_choice {
            _ if listing != Listing::All => true,
            TrackerChoice::Remembered => true,
            TrackerChoice::Open => restored.adopted.is_some_and(|at| config.trackers.contains(&at.into())),
            TrackerChoice::Fixed | TrackerChoice::Shared => false,
        };
        let mut core = Core {
            now,
            is_attended: !config.input_can_wait || config.lists_nearby || has_optional_tracker,
            has_optional_tracker,
            sign_in_due: now + SIGN_IN_WITHIN,
            has_only_peers: false,
            listing,
            fence: fence::Fence::default(),
            intake: intake::Intake::new(restored),
            strangers: strangers::Strangers::new(config.name, restored),
            absences: absences::Absences::new(restored),
            former_floors: former_floors::FormerFloors::new(restored),
            seclusion: seclusion::Seclusion::new(restored),
            stays: stays::OwnStays::new(restored),
            devices: own_nodes::OwnNodes { has_had_any: restored.has_other_computer, ..Default::default() },
            turns: turns::Turns::default(),
            offer_numbers: offer_numbers::OfferNumbers::new(config.name, restored),
            elsewhere: elsewhere::UnconfirmedElsewhere::new(restored),
            secrets: SecretGroups::new(&config),
            people,
            has_people_changed: false,
            may_have_answers: false,
            cards: cards::Cards::default(),
            pages: visitors_pages::VisitorsPages::default(),
            rosters: roster::Rosters::new(restored),
            published: member::PublishedFacts::default(),
            conversations: conversations::Conversations(std::mem::take(&mut restored.conversations)),
            titles: BTreeMap::new(),
            sort_times: sort_times::SortTimes::new(restored),
            groups: group_states::GroupStates::default(),
            sending_times: labels::SendingTimes::default(),
            waiting_labels: Recent::new(NAMES_MAX),
            config,
            endpoint,
            tracker,
            phase: SessionPhase::Starting { until: now + SIGN_IN_WITHIN },
            journal: Journal::default(),
            timeline: Timeline::default(),
            me: restored.user.key(),
            letters: LetterKeys(restored.user.clone()),
            figures: RunStatistics::new(now),
            events: VecDeque::new(),
            has_unrecorded: false,
            effects: VecDeque::new(),
            askers: BTreeMap::new(),
            undelivered: BTreeMap::new(),
            seen: Recent::new(SEEN_MAX),
            programs: Recent::new(SEEN_MAX),
        };
        core.update_people(|_| ());
        core
    }

    /// Changes what is known about people, and passes on what follows.
    pub(crate) fn update_people<T>(&mut self, change: impl FnOnce(&mut People) -> T) -> T {
        let result = change(&mut self.people);
        self.people.ask_about_strangers(|key| !own_nodes::is_in_reach(&self.endpoint, &self.devices, key));
        self.has_people_changed |= self.people.refresh();
        let mut effects = Vec::new();
        while let Some(output) = self.people.poll_output() {
            match output {
                Output::Record(record) => self.append(record),
                Output::Event(event) => self.emit(event),
                Output::Handle(name, key) => self.endpoint.give_name(name, key),
                Output::Retired(retirement) => effects.push(Effect::Retired(Box::new(retirement))),
                Output::Recanted(recantation) => effects.push(Effect::Recanted(Box::new(recantation))),
                Output::Renamed(from, to) => effects.push(Effect::Renamed(from, to)),
            }
        }
        // They precede all other effects, so that nothing more goes to a retired key.
        effects.into_iter().rev().for_each(|effect| self.effects.push_front(effect));
        result
    }

    /// Notes that the user behind a node has been in contact.
    pub(crate) fn meet_node(&mut self, node: Incarnation) {
        if let Some(&its) = self.endpoint.certificate(node) {
            self.meet(its.name, its.user);
        }
    }

    /// Notes that a user has been in contact. A member of that name whom this node has never met keeps the plain handle.
    pub(crate) fn meet(&mut self, name: impl Into<Login> + Copy, key: UserKey) {
        self.meet_absent(self.people.name_of(name, key));
        self.update_people(|people| people.meet(name, key));
    }

    /// Takes the place of the context of the user's former key, for the driver, the store and the front ends.
    pub(crate) fn succeed(&mut self, former: &mut Core) {
        self.tracker.succeed(self.now, &mut former.tracker);
        self.journal = std::mem::take(&mut former.journal);
        // Those messages came over conversations that end here. Their senders repeat them.
        self.journal.forget_unaccepted();
        let own = std::mem::replace(&mut self.events, std::mem::take(&mut former.events));
        self.events.extend(own);
        self.has_unrecorded = former.has_unrecorded;
        std::mem::swap(&mut self.strangers, &mut former.strangers);
        std::mem::swap(&mut self.figures, &mut former.figures);
        std::mem::swap(&mut self.timeline, &mut former.timeline);
        std::mem::swap(&mut self.offer_numbers, &mut former.offer_numbers);
        std::mem::swap(&mut self.stays, &mut former.stays);
        self.phase = former.phase.clone();
        self.is_attended = former.is_attended;
        self.has_optional_tracker = former.has_optional_tracker;
        self.listing = former.listing.clone();
    }

    /// Queues news for other parts. They get it before the call into the session returns.
    pub(crate) fn push(&mut self, effect: Effect) {
        self.effects.push_back(effect);
    }

    pub(crate) fn poll_effect(&mut self) -> Option<Effect> {
        self.effects.pop_front()
    }

    pub(crate) fn has_unrouted_offer(&self) -> bool {
        self.effects.iter().any(|effect| matches!(effect, Effect::Offer { .. }))
    }

    /// Asks the tracker. An [`Answer`] with the returned number reaches the asker within a few seconds.
    pub(crate) fn ask(&mut self, asker: Asker, question: TrackerQuestion) -> u32 {
        let number = self.tracker.ask(self.now, question);
        self.askers.insert(number, asker);
        number
    }

    /// Sends a payload to a node, reliably and in order, unless that node's key is retired.
    pub(crate) fn send_private(
        &mut self,
        to: &Correspondent,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        if self.is_retired_node(to.incarnation) {
            return Err(SendError::NotAMember);
        }
        self.endpoint.send_private(self.now, to, payload)
    }

    /// Sends a datagram to a node whose address is known. It may be lost.
    pub(crate) fn send_datagram(&mut self, incarnation: Incarnation, payload: Bytes) {
        self.endpoint.send_datagram(
            self.now,
            &NodeContact { incarnation, addresses: Addresses::new() },
            payload,
        );
    }

    /// Returns the part that waits for the answer with this number, if one does.
    pub(crate) fn take_asker(&mut self, number: u32) -> Option<Asker> {
        self.askers.remove(&number)
    }

    /// Queues an event, unless the session has ended.
    pub(crate) fn emit(&mut self, event: SessionEvent) {
        self.queue(0, event);
    }

    /// Queues an event to report when all records so far are durable.
    pub(crate) fn emit_when_stored(&mut self, event: SessionEvent) {
        self.queue(self.journal.records(), event);
    }

    fn queue(&mut self, records: u64, event: SessionEvent) {
        if !self.phase.has_ended() {
            if let Some((group, line)) = lines::of(&event) {
                self.append(JournalRecord::Line { group, line });
            }
            self.may_have_answers |= matches!(event, SessionEvent::Notice { .. });
            self.timeline.handle_event(&event);
            self.ask_for_quote(&event);
            self.events.push_back((records, event));
        }
    }

    /// Queues an event that waits for no record. It overtakes the events that do.
    pub(crate) fn emit_at_once(&mut self, event: SessionEvent) {
        self.timeline.handle_event(&event);
        self.events.insert(self.first_held(), (0, event));
    }

    /// Returns the place of the first event that waits for the disk.
    fn first_held(&self) -> usize {
        let is_held = |(records, _): &(u64, SessionEvent)| !self.journal.is_released(*records);
        self.events.iter().position(is_held).unwrap_or(self.events.len())
    }

    pub(crate) fn error(&mut self, re: Option<u64>, code: ErrorCode, text: Sentence) {
        self.emit(SessionEvent::Error { re, code, id: None, text });
    }

    pub(crate) fn notice(&mut self, re: Option<u64>, notice: impl Into<Notice>) {
        self.emit(SessionEvent::Notice { re, notice: notice.into() });
    }

    /// Reports a decision about people once a restart would not undo it.
    pub(crate) fn report_change(&mut self, re: Option<u64>, notice: impl Into<Notice>) {
        self.emit_when_stored(SessionEvent::Notice { re, notice: notice.into() });
    }

    /// Returns the next event, if its records are durable.
    pub(crate) fn poll_event(&mut self) -> Option<SessionEvent> {
        let (records, event) = self.events.front()?;
        let is_ready = self.journal.is_released(*records) && self.lacking_quote(event).is_none();
        let next = if is_ready { self.events.pop_front() } else { None };
        next.map(|(_, event)| event)
    }

    /// Returns the number of queued events, including those that wait for durable records.
    pub(crate) fn queued(&self) -> usize {
        self.events.len()
    }

    /// Returns the notices that are not reported yet.
    pub(crate) fn queued_notices(&self) -> impl Iterator<Item = &Notice> {
        self.events.iter().filter_map(|(_, event)| match event {
            SessionEvent::Notice { notice, .. } => Some(notice),
            _ => None,
        })
    }

    /// Starts to accept input. [`SessionEvent::Ready`] comes first. Returns the earlier events, for [`Core::requeue`].
    pub(crate) fn start(&mut self, tracker: Option<SocketAddr>) -> VecDeque<(u64, SessionEvent)> {
        let (user, key) = (self.config.name, self.me);
        let udp = self.config.addresses.first().copied();
        let udp = udp.unwrap_or(SocketAddr::from(([127, 0, 0, 1], 0)));
        self.phase = SessionPhase::Running;
        std::mem::replace(&mut self.events, [(0, SessionEvent::Ready { user, udp, tracker, key })].into())
    }

    pub(crate) fn requeue(&mut self, events: VecDeque<(u64, SessionEvent)>) {
        self.events.extend(events);
    }

    /// Returns the statistics of this run.
    pub(crate) fn figures(&self) -> Box<Figures> {
        Box::new(self.figures.figures(self.now, &self.endpoint))
    }

    /// Signs out, and ends the session with its last event.
    pub(crate) fn end(&mut self, ending: Ending) {
        let figures = self.figures();
        let mut reported = (*figures).clone();
        reported.groups =
            figures.groups.iter().filter(|(group, _)| !self.secrets.had(*group)).copied().collect();
        self.tracker.report_run(self.now, reported);
        self.tracker.sign_out(self.now);
        self.emit(SessionEvent::Bye { figures, why: None });
        self.phase.end(self.now, ending);
    }

    /// Passes a record to the store.
    pub(crate) fn append(&mut self, record: JournalRecord) {
        self.timeline.handle_record(&record);
        self.rosters.handle_record(&record, &self.sort_times, &self.endpoint);
        self.conversations.handle_record(&record);
        self.stays.handle_record(&record);
        self.absences.handle_record(&record);
        self.seclusion.handle_record(&record);
        self.elsewhere.handle_record(&record);
        self.strangers.handle_record(&record);
        self.offer_numbers.handle_record(&record);
        self.journal.append(record);
    }

    /// Records how far messages of the user have come at a receiver.
    pub(crate) fn record_receipt(
        &mut self,
        chat: Chat,
        user: UserName,
        range: MessageRange,
        receipt: Receipt,
    ) {
        self.append(JournalRecord::Receipt { chat, user, range, receipt });
    }

    /// The same for a private message.
    pub(crate) fn record_fate(&mut self, to: UserName, id: MessageId, receipt: Receipt) {
        self.record_receipt(Chat::User(to), to, MessageRange::of(id), receipt);
    }

    /// Records that a private message is not sent again.
    pub(crate) fn give_up_private(&mut self, to: UserName, id: MessageId) {
        self.record_fate(to, id, Receipt::Failed);
        self.append(JournalRecord::Settled { id });
    }

    pub(crate) fn mark_read(&mut self, re: Option<u64>, ReadMark { chat, mark, message }: ReadMark) {
        self.append(JournalRecord::Read { chat, id: mark });
        if let Some(id) = message {
            self.emit(SessionEvent::Read { re, chat, id });
        }
    }

    /// Sends a message to a group that the user is leaving, if there is room.
    pub(crate) fn send_last_word(&mut self, group: GroupName, payload: Bytes) -> Option<MessageId> {
        let id = self.endpoint.send(self.now, group, payload).ok()?;
        self.figures.sent(Some(group));
        Some(id)
    }

    /// Whether a line comes from a command such as `decury send`, which no one watches.
    pub(crate) fn is_job(&self, re: Option<u64>) -> bool {
        re.map(LineNumber::split)
            .is_some_and(|line| line.is_local() && !self.timeline.has_screen(line.front_end))
    }

    /// Reports that a group has accepted a message of the user. If it is a job's or no one else gets it, that waits for the disk.
    pub(crate) fn note_sent(&mut self, re: Option<u64>, group: GroupName, id: MessageId, payload: Bytes) {
        self.figures.sent(Some(group));
        self.undelivered.entry(group).or_default().push_back((id, payload));
        let event = SessionEvent::Sent { re, group, id };
        if self.is_job(re) {
            self.emit_when_stored(event);
        } else if self.endpoint.has_company(group) {
            self.emit_at_once(event);
        } else {
            self.queue(UNRECORDED, event);
            self.has_unrecorded = true;
        }
    }

    /// Reports the messages that have waited for the disk, since another member now gets them too.
    fn release_sent(&mut self, group: GroupName) {
        let held = self.events.split_off(self.first_held());
        let (sent, others): (Vec<_>, Vec<_>) = held.into_iter().partition(|(_, event)| match *event {
            SessionEvent::Sent { re, group: its, .. } => its == group && !self.is_job(re),
            _ => false,
        });
        self.events.extend(sent.into_iter().map(|(_, event)| (0, event)));
        self.events.extend(others);
    }

    /// Lets the answers to lines that no one else gets wait for all records so far, which now include their messages.
    pub(crate) fn note_recorded(&mut self) {
        self.has_unrecorded = false;
        for (records, _) in self.events.iter_mut().filter(|(records, _)| *records == UNRECORDED) {
            *records = self.journal.records();
        }
        self.journal.request(StoreTask::Commit);
    }

    /// Lines may wait for the user's last message to be in the history.
    fn note_delivered(&mut self, group: GroupName, delivered: MessageId) {
        if delivered.sender.incarnation == self.endpoint.incarnation()
            && let Some(own) = self.undelivered.get_mut(&group)
            && let Some(index) = own.iter().position(|(id, _)| *id == delivered)
        {
            own.drain(..=index);
            if own.is_empty() {
                self.stop_awaiting(group);
            }
        }
    }

    /// Returns the user's messages that their groups have accepted and not delivered here yet.
    pub(crate) fn undelivered(&self) -> impl Iterator<Item = (Chat, MessageId, &Bytes)> {
        let groups = self.undelivered.iter();
        groups.flat_map(|(group, own)| own.iter().map(|(id, payload)| (Chat::Group(*group), *id, payload)))
    }

    pub(crate) fn undelivered_in(&self, group: GroupName) -> usize {
        self.undelivered.get(&group).map_or(0, VecDeque::len)
    }

    /// Whether a message of the user to this group has not been delivered here yet.
    pub(crate) fn awaits_delivery(&self, group: GroupName) -> bool {
        self.undelivered.contains_key(&group)
    }

    /// Notes that no message of the user is on its way in this group.
    pub(crate) fn stop_awaiting(&mut self, group: GroupName) {
        self.undelivered.remove(&group);
        self.push(Effect::RetryLines);
    }

    /// Records that a private message will arrive, now or later.
    pub(crate) fn record_sent(&mut self, re: Option<u64>, to: UserName, id: MessageId, text: Bytes) {
        self.figures.sent(None);
        self.accept_written(to, id, text);
        self.emit_when_stored(SessionEvent::PrivateSent { re, to, id });
    }

    /// Confirms the private payloads whose records are durable.
    pub(crate) fn confirm_stored(&mut self) {
        while let Some(id) = self.journal.poll_accepted() {
            self.endpoint.accept_private(self.now, id);
        }
    }

    /// Counts a delivery, and measures its latency if another member sent it and its send time is known.
    ///
    /// Own messages don't count, since most are delivered at once and would hide the latency of the others.
    pub(crate) fn note_received(
        &mut self,
        group: Option<GroupName>,
        id: MessageId,
        sent_at: Option<Instant>,
    ) {
        let sent_at = sent_at.filter(|_| id.sender.incarnation != self.endpoint.incarnation());
        let latency = sent_at.and_then(|at| self.endpoint.latency(self.now, id.sender.incarnation, at));
        self.figures.received(self.now, group, latency);
    }

    /// Remembers that a user was online.
    pub(crate) fn note_seen(&mut self, name: UserName) {
        self.seen.insert(name, ());
    }

    /// Begins a group's next view, and remembers that its members were online, and their keys.
    pub(crate) fn note_view(&mut self, group: GroupName, view: &ViewInfo) {
        self.sort_times.begin_view(group);
        self.intake.begin_view(group);
        if view.members.len() > 1 {
            self.release_sent(group);
        }
        for member in &view.members {
            self.note_seen(member.name);
            if let Some(key) = member.key {
                self.update_people(|people| people.meet(member.name, key));
            }
        }
    }

    /// Adds the display names to the messages in an event.
    pub(crate) fn add_names(&self, event: &mut SessionEvent) {
        let shown = self.people.names().shown();
        let name = |user: &UserName| shown.get(user).filter(|name| !name.is_look_alike()).cloned();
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

    /// Returns the users that were online at some time in this run.
    pub(crate) fn seen(&self) -> &Recent<UserName, ()> {
        &self.seen
    }

    /// Whether a message that cannot be sent yet stays on the disk for a later run.
    pub(crate) fn keeps_unsent(&self) -> bool {
        self.is_attended && !self.config.is_guest
    }

    /// Whether this node is signed in at a tracker.
    pub(crate) fn is_signed_in(&self) -> bool {
        self.tracker.tracker().is_some()
    }

    /// Returns an invitation to a group that this node is in. It leads to the computer that has the user's place there.
    pub(crate) fn invitation(&self, group: GroupName, order: Order) -> Invitation {
        let (inviter, addresses) = match self.leader(group) {
            Some(own) => (own.incarnation, &own.addresses),
            None => (self.endpoint.incarnation(), &self.config.addresses),
        };
        let place = (self.public_name(group), order, self.secrets.key(group));
        if !self.listing.has(group) {
            return Invitation::new(inviter, place, addresses, None);
        }
        let mut tracker = self.tracker.recommended_tracker();
        if let (TrackerChoice::Shared, Some(tracker)) = (self.config.tracker_choice, &mut tracker)
            && let Some(own) = most_useful(&self.config.addresses).iter().min_by_key(|own| own.is_ipv6())
        {
            tracker.set_ip(own.ip());
        }
        Invitation::new(inviter, place, addresses, tracker)
            .with_tracker_token(self.tracker.recommended_token())
            .with_tracker_key(self.tracker.pinned_key())
    }

    /// Returns what peers say about a group. They say nothing about a secret one.
    pub(crate) fn find_group(&self, group: GroupName, former: Option<Order>) -> Option<FoundGroup> {
        if self.secrets.contains(group) {
            return None;
        }
        let mut found = self.endpoint.find_group(self.public_name(group), former)?;
        found.contacts.retain(|contact| self.may_approach(group, contact.incarnation));
        Some(found).filter(|found| !found.contacts.is_empty())
    }

    /// Asks the tracker for the members of a group that this node joins.
    pub(crate) fn ask_to_join(&mut self, group: GroupName, order: Option<Order>) {
        let group = self.tracked(group);
        self.ask(Asker::Groups, TrackerQuestion::Join { group, order });
    }

    /// Informs the tracker that this node is not in a group.
    pub(crate) fn ask_to_leave(&mut self, group: GroupName) {
        if !self.listing.has(group) {
            return;
        }
        let group = self.tracked(group);
        self.tracker.ask(self.now, TrackerQuestion::Leave { group });
    }

    /// Whether the session is waiting for a tracker, and peers cannot answer in its place.
    pub(crate) fn lacks_tracker(&self) -> bool {
        !self.config.trackers.is_empty() && !self.is_signed_in() && !self.endpoint.has_peers()
    }
}
