//! The program's engine: commands go in, events come out, and it needs no socket.
//!
//! A [`Session`] owns two state machines and connects them: the `Endpoint` (the protocol among members) and the
//! `TrackerClient` (which locates them). A request to join a group first goes to the tracker, and its answer goes
//! to the endpoint. Each view that the endpoint installs goes to the tracker as a report, and each hint from the
//! tracker makes the endpoint look for peers. The driver sees both as one machine. The front end sees one queue in
//! each direction.
//!
//! Each folder has the state machines of one feature. Such a part borrows the `context` for one call, and queues an
//! `Effect` there if it has news for another part. The `router` passes input to the parts, and then runs the effects
//! until none is left. `tests/tests/tidy/layers.rs` says which folder may import which.
//!
//! Every message enters through `Core::accept`. A part with deadlines or pending work implements `Part`, and stands in the one list below.
//!
//! Each group passes through several `GroupState`s, and the session through several `SessionPhase`s. A line that must
//! wait, because its group is being joined or the window is full, waits in a queue. [`Session::wants_input`] then
//! returns false, so that piped input stops at its source. A line that waits for the user's place in a view holds up no others.
//!
//! Deliveries stay in the endpoint until [`Session::poll_event`] asks for them, so a stalled reader slows its groups
//! down.
//!
//! | folder | owns |
//! |---|---|
//! | `context` | the time of the present call, endpoint, tracker client, this node's state in each group, journal, timeline, the entrance for messages, cards, groups' handles, secrets, the member table, sort times, the user's other nodes, their turns and their unconfirmed messages, the queues of events and effects |
//! | `people` | who is who: keys, handles, the question about a new key, display names and blocks. It does not see the context |
//! | `groups` | joining and leaving, and the current group |
//! | `network` | searches for peers and users, addresses, pauses, injected faults |
//! | `account` | sign-in, the choice of the tracker, deletion |
//! | `files` | offers, transfers and the cache |
//! | `keys` | `!newkey`, and the news of retired keys |
//! | `devices` | `!device`, the user's choices, and the exchange with the user's other computers |
//! | `mail` | the inbox and the outbox of stored messages, and their recall |
//! | `notifications` | the notifications for the desktop and for browsers |
//! | `carrier` | messages carried for others, and notes that wait |
//! | `private` | the queues of private messages |
//! | `facts` | titles, key holders, visitors' hosts, charters, new group keys and succession |
//! | `keeper` | the messages that mailboxes lack |
//! | `receipts` | who has the user's group messages |
//! | `sync` | the exchange with other stores |
//! | `queries` | open requests and deletions, and what the user has seen |
//! | `router` | lines that wait |

mod account;
mod carrier;
mod context;
mod devices;
mod facts;
mod files;
mod groups;
mod keeper;
mod keys;
mod mail;
mod network;
mod notifications;
mod people;
mod private;
mod queries;
mod receipts;
mod router;
mod sync;

use std::net::SocketAddr;

use decury::base::address::Addresses;
use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint;
use decury::group::HistoryBounds;
use decury_model::groups::conversation::Conversation;
use decury_model::groups::stay::Stays;
use decury_model::records::journal_record;
use decury_model::{Invitation, KeyNotice, Restored, SessionEvent};

use account::deletion::AccountDeletion;
use account::sign_in::SignInStatus;
use account::tracker_adoption::TrackerAdoption;
use carrier::Carrier;
use context::{Core, JoinIntent, Part, SessionPhase};
pub use context::{Ending, SessionConfig, TrackerChoice};
use devices::{Devices, Introductions, Pairing};
pub use devices::{KeyRequest, KeyRequestFailure, KeyRequestStep};
use facts::Facts;
use files::Files;
pub use files::{Asker, FileFolders, FilePlace, FileReply, FileTask, FoundFile, Job, Margin, Target, Unread};
use groups::Groups;
use groups::departures::Departures;
use keeper::Keeper;
use keeper::group_mail::GroupMail;
use keeper::keep_check::KeepChecks;
use keys::{KeyNews, Renewal};
use mail::{Inbox, MailRecalls, Outbox};
use network::address_book::AddressBook;
use network::faults::FaultInjector;
use network::foreign_traffic::ForeignTraffic;
use network::host_lookup::Lookups;
use network::name_conflicts::NameConflicts;
use network::nearby::Nearby;
use network::own_addresses::OwnAddresses;
use network::peers::Peers;
use network::reachability::Reachability;
use network::sleep::SleepDetector;
use notifications::Notifications;
use private::PrivateMessages;
use queries::erasures::Erasures;
use queries::history_query::HistoryQueries;
use queries::list_requests::ListRequests;
use queries::progress::Progress;
use queries::responses::Responses;
use queries::shown_events::ShownEvents;
use receipts::Receipts;
use receipts::holdings::Holdings;
use router::WaitingLines;
use sync::StoreSync;

/// The number of queued events, without deliveries. At this limit, the session accepts no input.
const EVENTS_MAX: usize = 64;

/// A user's node.
#[derive(Clone, Debug)]
pub struct Session {
    core: Core,
    faults: FaultInjector,
    groups: Groups,
    facts: Facts,
    files: Files,
    keeper: Keeper,
    keep_checks: KeepChecks,
    group_mail: GroupMail,
    private: PrivateMessages,
    inbox: Inbox,
    outbox: Outbox,
    mail_recalls: MailRecalls,
    peers: Peers,
    nearby: Nearby,
    lookups: Lookups,
    adoption: TrackerAdoption,
    reachability: Reachability,
    lists: ListRequests,
    deletion: AccountDeletion,
    sign_in: SignInStatus,
    history: HistoryQueries,
    responses: Responses,
    erasures: Erasures,
    waiting: WaitingLines,
    addresses: OwnAddresses,
    address_book: AddressBook,
    name_conflicts: NameConflicts,
    foreign_traffic: ForeignTraffic,
    sleep: SleepDetector,
    shown: ShownEvents,
    progress: Progress,
    receipts: Receipts,
    holdings: Holdings,
    sync: StoreSync,
    carrier: Carrier,
    devices: Devices,
    introductions: Introductions,
    pairing: Pairing,
    notifications: Notifications,
    departures: Departures,
    key_news: KeyNews,
    renewal: Renewal,
    /// Whether the line that is being executed comes from a screen beside the input.
    is_aside: bool,
    /// The size of the socket's receive buffer.
    receive_buffer: Option<usize>,
}

/// Lists the fields that implement [`Part`], for shared and for exclusive access.
macro_rules! parts {
    [$($part:ident),*] => {
        fn parts(&self) -> impl Iterator<Item = &dyn Part> {
            [$(&self.$part as &dyn Part),*].into_iter()
        }

        fn for_each_part(&mut self, call: impl Fn(&mut dyn Part, &mut Core)) {
            $(call(&mut self.$part, &mut self.core);)*
        }
    };
}

impl Session {
    // This is also the order of their events at the start and at the end.
    parts![
        waiting,
        shown,
        faults,
        private,
        files,
        history,
        responses,
        erasures,
        facts,
        lists,
        deletion,
        groups,
        peers,
        nearby,
        reachability,
        address_book,
        name_conflicts,
        foreign_traffic,
        lookups,
        sleep,
        progress,
        receipts,
        holdings,
        sync,
        carrier,
        inbox,
        mail_recalls,
        keeper,
        notifications,
        departures,
        devices,
        introductions,
        renewal
    ];

    /// Creates a session that signs in at once and returns to the groups that a former session had not left.
    ///
    /// [`SessionEvent::Ready`] follows within two seconds, or at once if there is no tracker to ask. If a tracker
    /// refuses the sign-in, the session ends instead.
    pub fn new(config: SessionConfig, mut restored: Restored, now: Instant) -> Session {
        let mut core = Core::new(config, &mut restored, now);
        // The former run has ended between storing a new key and using it.
        if core.people.retirements().any(|it| it.new == core.me && it.statement.is_some() && !it.is_handled) {
            core.notice(None, KeyNotice::KeyReplaced(core.me));
        }
        let lost = std::mem::take(&mut restored.lost);
        let mut session = Session::with(core, restored);
        for group in lost {
            session.core.record_left(group);
        }
        session.resume_answers();
        session.resume_recalls();
        if session.core.config.trackers.is_empty() {
            session.start(None);
        }
        session.settle();
        session
    }

    fn with(mut core: Core, mut restored: Restored) -> Session {
        let now = core.now;
        let faults =
            FaultInjector::new(std::mem::take(&mut core.config.faults), core.config.seed.wrapping_add(2));
        let devices = Devices::new(&core, &restored);
        core.show_card();
        core.restore_labels(&mut restored);
        let mut session = Session {
            nearby: Nearby::new(&core),
            facts: Facts::new(&mut core, &mut restored),
            responses: Responses::default(),
            erasures: Erasures::new(std::mem::take(&mut restored.unreported_erasures)),
            groups: Groups::new(core.config.name, &restored),
            keeper: Keeper::new(&core, &restored),
            notifications: Notifications::new(&core),
            core,
            devices,
            faults,
            files: Files::new(&mut restored),
            keep_checks: KeepChecks::default(),
            group_mail: GroupMail::new(&restored),
            private: PrivateMessages::new(std::mem::take(&mut restored.outbox)),
            inbox: Inbox::default(),
            outbox: Outbox::default(),
            mail_recalls: MailRecalls::new(std::mem::take(&mut restored.mail_recalls)),
            peers: Peers::default(),
            lookups: Lookups::default(),
            adoption: TrackerAdoption::default(),
            reachability: Reachability::default(),
            lists: ListRequests::default(),
            deletion: AccountDeletion::default(),
            sign_in: SignInStatus::default(),
            history: HistoryQueries::new(restored.excess),
            waiting: WaitingLines::new(restored.unsent.clone()),
            addresses: OwnAddresses::default(),
            address_book: AddressBook::default(),
            name_conflicts: NameConflicts::default(),
            foreign_traffic: ForeignTraffic::default(),
            sleep: SleepDetector::default(),
            shown: ShownEvents::new(std::mem::take(&mut restored.unshown)),
            progress: Progress::default(),
            receipts: Receipts::default(),
            holdings: Holdings::default(),
            sync: StoreSync::default(),
            carrier: Carrier::new(std::mem::take(&mut restored.parcels)),
            introductions: Introductions::default(),
            pairing: Pairing::default(),
            departures: Departures::default(),
            key_news: KeyNews::default(),
            renewal: Renewal::default(),
            is_aside: false,
            receive_buffer: None,
        };
        session.lookups.start(&session.core.config, now);
        session.set_trackers();
        session.peers.start(&mut session.core);
        for (&group, addresses) in &restored.pending {
            session.peers.look_for_inviter(&mut session.core, group, None, addresses);
        }
        AddressBook::look_for_known(&mut session.core, &restored);
        TrackerAdoption::expire(&mut session.core, &restored);
        session.restore(restored);
        session
    }

    /// Returns to the groups of a former session.
    fn restore(&mut self, mut restored: Restored) {
        // The endpoint remembers a limited number of groups, so those that this node returns to come first.
        let mut former = restored.former;
        let returning = restored.groups.iter().filter_map(|place| former.remove_entry(&place.group));
        for (group, former) in returning.collect::<Vec<_>>().into_iter().chain(former) {
            let senders = restored.senders.remove(&group).unwrap_or_default();
            self.core.endpoint.remember_in_order(group, former, senders);
        }
        for journal_record::StoredGroup { group, order, key } in restored.groups {
            self.core.secrets.set(group, key, order);
            self.core.push(context::Effect::Rekeyed(group));
            self.groups.join(&mut self.core, group, JoinIntent::new(None, Some(order)));
        }
        for journal_record::UnsentLine { chat, order, key, sent_at, .. } in restored.unsent {
            // A message that has left must not lead back into a group that the user has left since.
            if sent_at.is_some() {
                continue;
            }
            self.core.push(context::Effect::RetryLines);
            if let Some(group) = chat.group().filter(|group| self.core.groups.get(*group).is_none()) {
                self.core.secrets.set(group, key, order.unwrap_or_default());
                self.groups.join(&mut self.core, group, JoinIntent::new(None, order));
            }
        }
        self.groups.restore_current(&self.core, restored.current);
    }

    /// Returns a name with a port for the driver to resolve. The result goes to [`Session::handle_lookup`].
    pub fn poll_lookup(&mut self) -> Option<String> {
        self.lookups.poll()
    }

    /// Handles the result of a lookup: addresses, or the reason for the failure.
    pub fn handle_lookup(&mut self, now: Instant, name: &str, found: Result<Vec<SocketAddr>, String>) {
        self.core.now = now;
        if let Some(peers) = self.lookups.handle_result(&mut self.core, name, found) {
            self.peers.look_for(&mut self.core, &peers);
            self.set_trackers();
        }
        self.settle();
    }

    /// Passes the known addresses of the trackers to the tracker client.
    fn set_trackers(&mut self) {
        self.core.tracker.set_trackers(self.core.now, self.lookups.trackers(&self.core.config));
    }

    /// Handles a change of this machine's addresses: informs peers and the tracker.
    ///
    /// `lost` is the address that the UDP socket was bound to, if that is gone and the socket is now bound to all
    /// addresses.
    pub fn handle_addresses(&mut self, now: Instant, addresses: Addresses, lost: Option<SocketAddr>) {
        self.core.now = now;
        self.addresses.handle_change(&mut self.core, addresses, lost);
        self.settle();
    }

    /// Corrects [`SessionConfig::epoch`], because the system may have set the time of day.
    pub fn set_epoch(&mut self, now: Instant, epoch: u64) {
        self.core.now = now;
        self.core.set_epoch(epoch);
    }

    /// Says where the copies of files lie. Call this first, and again if a limit changes.
    pub fn set_file_folders(&mut self, now: Instant, folders: FileFolders) {
        self.core.now = now;
        self.files.set_folders(&mut self.core, folders);
    }

    /// Returns what tells a group from another one with the same handle, such as its continuation.
    pub fn conversation(&self, group: GroupName) -> Option<Conversation> {
        self.core.conversation(group)
    }

    /// Returns the groups that the user belongs to, and those that she has left.
    pub fn stays(&self) -> &Stays {
        &self.core.stays.of
    }

    /// Returns the invitation for this node's visitors to a group that it is in. It names the group by its handle.
    pub fn invitation(&self, group: GroupName) -> Option<Invitation> {
        let invitation = self.core.invitation(group, self.core.view(group)?.order);
        // Only its own name leads to an open group.
        (invitation.key.is_some() || invitation.group == group).then_some(Invitation { group, ..invitation })
    }

    /// Returns the users whose messages are hidden.
    pub fn blocked(&self) -> Vec<UserName> {
        self.core.people.blocked()
    }

    /// Notes that no one types lines any more, although the session continues.
    pub fn set_unattended(&mut self) {
        self.core.config.is_unattended = true;
        self.core.push(context::Effect::ShareFacts);
    }

    /// Tells the peers how many bytes the socket's receive buffer holds.
    pub fn set_receive_buffer(&mut self, bytes: usize) {
        self.receive_buffer = Some(bytes);
        self.core.endpoint.set_receive_buffer(bytes);
    }

    /// Notes the address of the tracker in this process, if one runs. It stores nothing while this node is away.
    pub fn set_own_tracker(&mut self, address: Option<SocketAddr>) {
        self.keep_checks.own_tracker = address;
    }

    /// Returns the next announcement for the local network, if one is due.
    pub fn poll_announcement(&mut self, now: Instant) -> Option<Vec<u8>> {
        self.core.now = now;
        self.core.endpoint.poll_announcement(now)
    }

    /// Handles an announcement from the local network.
    pub fn handle_announcement(&mut self, now: Instant, from: SocketAddr, bytes: &[u8]) {
        self.core.now = now;
        if !self.core.phase.has_ended() {
            self.core.endpoint.handle_announcement(now, from, bytes);
            self.nearby.handle_announcement(&mut self.core, from, bytes);
            self.foreign_traffic.check(&mut self.core);
        }
        self.settle();
    }

    /// Whether [`Session::submit`] may be called now. Any other call may change this.
    pub fn wants_input(&self) -> bool {
        self.has_room() && (!self.waiting.holds_up_input(&self.core) || !self.core.config.input_can_wait)
    }

    fn has_room(&self) -> bool {
        let has_room = self.core.queued() < EVENTS_MAX
            && self.history.has_room()
            && self.progress.has_room()
            && self.responses.is_idle(&self.core)
            && !self.erasures.awaits_inventory()
            && !self.files.is_about_to_offer()
            && self.renewal.is_idle(&self.core);
        matches!(self.core.phase, SessionPhase::Running) && has_room
    }

    /// Whether lines wait for a tracker that does not answer.
    pub fn awaits_tracker(&self) -> bool {
        !self.waiting.is_idle(&self.core) && self.core.config.input_can_wait && self.core.lacks_tracker()
    }

    /// Accepts further lines although earlier ones wait. If a line cannot wait, it gets an error.
    pub fn stop_waiting(&mut self) {
        self.core.config.input_can_wait = false;
    }

    /// Returns the next event. The first one is [`SessionEvent::Ready`], if the session starts at all.
    ///
    /// Deliveries wait for this call. If it is not made, their senders have to wait as well. Once the event has reached
    /// the user, [`Session::handle_shown`] must be called.
    pub fn poll_event(&mut self, now: Instant) -> Option<SessionEvent> {
        self.core.now = now;
        let mut event = self.next_event()?;
        self.core.add_names(&mut event);
        self.files.note_event(&mut self.core, &event);
        self.shown.report(now, &event);
        self.progress.report(now, &event);
        self.notifications.report(&self.core, &event);
        self.refresh_screens();
        self.follow_records();
        Some(event)
    }

    /// Handles that the front end has written this many events, counted from the first.
    pub fn handle_shown(&mut self, events: u64) {
        self.shown.handle_shown(&mut self.core, events);
    }

    /// Whether events are queued, including those that wait for durable records.
    pub fn has_events(&self) -> bool {
        self.core.queued() > 0
    }

    /// Shrinks the tables of groups' histories and of private senders, so that a simulation overflows them.
    pub fn set_bounds(&mut self, history: HistoryBounds, private_senders: usize) {
        self.core.endpoint.set_history_bounds(history);
        self.core.sort_times.recent_max = self.core.sort_times.recent_max.min(history.store);
        self.core.intake.private.set_limit(private_senders);
    }

    /// Returns the protocol's state, for the simulator's checks.
    pub fn endpoint(&self) -> &endpoint::Endpoint {
        &self.core.endpoint
    }

    /// Ends the input: finishes the pending commands, leaves all groups, and ends within five seconds. Those begin once
    /// the files that a script has sent are copied in, and its lines no longer wait for the user's place in a view.
    pub fn finish(&mut self, now: Instant) {
        self.core.now = now;
        self.core.phase.finish(now);
        self.settle();
    }

    /// Leaves all groups at once, and ends within five seconds.
    pub fn quit(&mut self, now: Instant) {
        self.core.now = now;
        if let Some(end) = self.core.phase.leave_by(now) {
            self.end_questions();
            self.leave_all(end);
        }
        self.settle();
    }

    /// Whether the session is leaving its groups, or has ended.
    pub fn is_over(&self) -> bool {
        self.core.phase.is_over()
    }

    /// Returns why the session has ended, or `None` while it continues. The last events may still be queued.
    pub fn ended(&self) -> Option<&Ending> {
        self.core.phase.ending()
    }

    /// Returns until when the driver waits for a slow reader of the output, or `None` while the session continues.
    pub fn show_until(&self) -> Option<Instant> {
        self.core.phase.show_until()
    }
}

#[cfg(test)]
mod tests;
