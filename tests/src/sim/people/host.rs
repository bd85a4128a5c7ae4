//! A host that runs a session with a slow disk, for a user who types lines and does not accept a removal.

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::base::version::Capabilities;
use decury::endpoint::Endpoint;
use decury::machine::{Machine, Wakeup};
use decury_engine::session::{Session, SessionConfig};
use decury_model::input::line_reader::InputText;
use decury_model::input::parse;
use decury_model::journal_record::LookedUp;
use decury_model::{
    Accepted, Arrival, Chat, HostName, InputLine, JournalRecord, Notice, Origin, PeopleNotice, SessionEvent,
    StoreReply, StoreTask,
};
use decury_tracker::stream_machine::StreamMachine;

use super::journal::{Journal, Removal, Revision, StoredCopy, serial};
use super::{FOUNDER, Setup, host_of, name, secret};
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::node_disk::NodeDisk;
use crate::sim::program::{Boot, Disk, HostContext, HostProgram, UserCommand};
use crate::sim::screens::Screens;

#[derive(Clone)]
pub(super) struct PersonHost {
    setup: Rc<Setup>,
    journal: Rc<RefCell<Journal>>,
    host: HostId,
    rng: Rng,
    session: Session,
    screens: Screens,
    disk: NodeDisk,
    /// The tasks that are not committed yet, and when they will be.
    writing: Vec<StoreTask>,
    commit_at: Option<Instant>,
    stalls_until: Instant,
    /// The tasks that the store has not looked at.
    tasks: VecDeque<StoreTask>,
    typed: VecDeque<Bytes>,
    lines: u64,
    reported: u64,
    /// The users whom this node has had in a view, unless a removal has left them behind.
    known: BTreeSet<HostId>,
    /// Whether the node wants to leave the group. Its user kills it before it can say or store that.
    is_stopped: bool,
    /// Whether the session was started without the group that is on its disk. A restart would then show more than it does.
    ignores_disk: bool,
}

fn config(boot: &Boot, setup: &Setup) -> SessionConfig {
    let peers = setup.users().filter(|peer| *peer != boot.host && setup.tracker.is_none());
    SessionConfig {
        addresses: std::iter::once(boot.host.address()).collect(),
        trackers: setup.tracker.map(HostId::address).map(HostName::from).into_iter().collect(),
        port: boot.host.address().port(),
        peers: peers.map(HostId::address).map(HostName::from).collect(),
        suspect_after: setup.suspect_after,
        rests: boot.rests,
        multicast: boot.multicast,
        seed: boot.seed,
        ..SessionConfig::new(boot.name, boot.protection.clone())
    }
}

impl PersonHost {
    pub(super) fn new(boot: Boot, setup: Rc<Setup>, shared: Rc<RefCell<Journal>>) -> PersonHost {
        let (host, mut rng) = (boot.host, Rng::from_seed(boot.seed));
        let mut disk = boot.node_disk();
        let (mut restored, mut journal) = (disk.restart(), shared.borrow_mut());
        if std::mem::take(&mut journal.user(host).has_resisted) {
            journal.user(host).has_dropped_charter = true;
            // Without a charter, the node does not believe the letter about its removal.
            restored.facts.values_mut().for_each(|stored| stored.facts.charter = None);
        }
        let ignores_disk = journal.users[&FOUNDER].removed.contains(&host) && rng.chance(1, 2);
        if ignores_disk {
            journal.count("old invitations tried");
            restored.groups.clear();
            // What the user writes from now on is meant for whoever has the first key.
            journal.user(host).removed.clear();
        }
        let user = journal.user(host);
        let invitation = user.invitation.as_ref().filter(|_| restored.groups.is_empty());
        let typed = invitation.map(|invitation| format!("!j {invitation}").into()).into_iter().collect();
        user.shown.clear();
        for chat in setup.users().map(|other| Chat::User(name(other))).chain([Chat::Group(setup.group)]) {
            let lines = disk.messages(chat).into_iter();
            user.shown.extend(lines.map(|line| ((chat, line.id), Revision::of(&line.text))));
        }
        (user.view, user.offers, user.title, user.disk) = (None, None, None, Some(disk.clone()));
        let visit = setup.visit.filter(|visit| visit.visitor == host).filter(|visit| {
            if visit.is_undeclared {
                !disk.restored().groups.is_empty()
            } else {
                !journal.users[&FOUNDER].removed.contains(&visit.host)
            }
        });
        let config = SessionConfig {
            host: visit.map(|visit| secret(visit.host).key()),
            epoch: Some(Setup::epoch(host)),
            ..config(&boot, &setup)
        };
        let screens = Screens::new(&config, journal.ledger.clone());
        drop(journal);
        let session = Session::new(config, restored, boot.now);
        PersonHost {
            setup,
            journal: shared,
            host,
            rng,
            session,
            screens,
            disk,
            writing: Vec::new(),
            commit_at: None,
            stalls_until: Instant::ZERO,
            tasks: VecDeque::new(),
            typed,
            lines: 0,
            reported: 0,
            known: BTreeSet::new(),
            is_stopped: false,
            ignores_disk,
        }
    }

    /// Returns the session, unless it has begun to obey a removal.
    fn running(&mut self) -> Option<&mut Session> {
        while let Some(task) = self.session.poll_task() {
            if matches!(task, StoreTask::Append(JournalRecord::Left { .. })) {
                let mut journal = self.journal.borrow_mut();
                (self.is_stopped, journal.user(self.host).has_resisted) = (true, true);
                journal.count("removals resisted");
            }
            if let StoreTask::Append(JournalRecord::Accepted(accepted)) = &task
                && let (Origin::Live(_), [(message, _)]) = (accepted.origin, &accepted.messages[..])
                && self.session.endpoint().card(message.id.sender.incarnation).is_none()
            {
                self.journal.borrow_mut().before_card.insert(message.id);
            }
            self.screens.note_task(&task);
            self.tasks.push_back(task);
        }
        (!self.is_stopped).then_some(&mut self.session)
    }

    /// Does the store's tasks. Returns whether it has answered.
    fn store(&mut self, context: &mut HostContext<'_>) -> bool {
        let mut has_answered = false;
        while self.running().is_some()
            && let Some(task) = self.tasks.pop_front()
        {
            let is_lookup = matches!(task, StoreTask::Lookup(_));
            self.writing.push(task);
            if is_lookup {
                has_answered |= self.commit(context);
            }
        }
        if self.writing.is_empty() || self.is_stopped {
            return has_answered;
        }
        let delay = || context.now + self.rng.between(Duration::ZERO, COMMIT_WITHIN);
        let at = self.stalls_until.max(*self.commit_at.get_or_insert_with(delay));
        (at <= context.now && self.commit(context)) || has_answered
    }

    fn commit(&mut self, context: &mut HostContext<'_>) -> bool {
        self.commit_at = None;
        if self.writing.is_empty() {
            return false;
        }
        let tasks = std::mem::take(&mut self.writing);
        self.screens.note_commit(&tasks);
        for task in &tasks {
            let StoreTask::Append(JournalRecord::Accepted(Accepted { chat, origin, messages, .. })) = task
            else {
                continue;
            };
            for (message, times) in messages {
                if !self.journal.borrow().users[&self.host].copies.contains_key(&(*chat, message.id)) {
                    let written_at = times.written.filter(|_| chat.group().is_some());
                    self.note_copy(
                        *chat,
                        StoredCopy {
                            message: message.clone(),
                            written_at,
                            is_caught_up: origin.is_caught_up(),
                        },
                        context,
                    );
                }
            }
        }
        // A disk that is shared would be copied.
        self.journal.borrow_mut().user(self.host).disk = None;
        for mut reply in self.disk.run(context.now, tasks) {
            if let StoreReply::LookedUp(Ok(LookedUp::Found(original, _))) = &mut reply
                && self.host == self.setup.forger
            {
                original.from = name(self.host);
            }
            self.session.handle_store_reply(context.now, reply);
        }
        self.journal.borrow_mut().user(self.host).disk = Some(self.disk.clone());
        true
    }

    fn note_copy(&mut self, chat: Chat, copy: StoredCopy, context: &mut HostContext<'_>) {
        let mut journal = self.journal.borrow_mut();
        if let Some(trace) = &mut context.history.trace {
            trace.line(context.world_now, format_args!("{} STORES {copy:?}", self.host));
        }
        if let Err((promise, what)) = journal.check_time(&self.setup, context.world_now, &copy) {
            let what = format!("at {}, {what}", self.host);
            context.history.violate(Violation { at: context.world_now, promise, what });
        }
        let user = journal.user(self.host);
        user.texts.extend(serial(&copy.message.payload));
        if copy.is_caught_up {
            let is_alone = user.view.as_ref().is_some_and(|(_, members)| members.len() == 1);
            journal.count(if is_alone {
                "messages caught up alone, from the mailbox"
            } else {
                "messages caught up"
            });
        }
        journal.note_stored(self.host, chat, copy);
    }

    fn on_event(&mut self, event: SessionEvent) {
        let mut journal = self.journal.borrow_mut();
        // A newcomer whom no remover has known does not get the next key.
        let is_promised = journal.removals.iter().any(|it| it.known.contains(&self.setup.newcomer()));
        let user = journal.user(self.host);
        let is_new_key = matches!(event, SessionEvent::Joined { .. }) && user.view.is_some();
        match event {
            SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                if is_new_key && !is_promised {
                    self.known.remove(&self.setup.newcomer());
                }
                self.ignores_disk = false;
                self.known.extend(view.names().map(host_of));
                user.view = Some((view.id, view.names().map(host_of).collect()));
                user.offers = self.session.invitation(self.setup.group);
            }
            SessionEvent::Message(Arrival { chat, message, origin, .. })
                if chat.group().is_some() || origin.is_synced() =>
            {
                user.texts.extend(serial(message.text.safe().as_bytes()));
                user.shown.entry((chat, message.id)).or_insert(Revision::of(&message.text));
            }
            SessionEvent::Amended { chat, id, from, change, .. } => {
                user.shown.entry((chat, id)).or_default().apply(from, &change);
            }
            SessionEvent::Titled { title, .. } => {
                user.title = title.map(|title| title.as_str().to_owned());
                user.texts.extend(user.title.as_ref().and_then(|title| serial(title.as_bytes())));
            }
            SessionEvent::Notice { re, notice: Notice::People(PeopleNotice::Removed(_, removed)) } => {
                let removed = [Some(host_of(removed)), self.setup.visitor_of(host_of(removed))];
                user.removed.extend(removed.iter().flatten());
                if re.is_some() {
                    let is_away = user.view.as_ref().is_some_and(|(_, members)| *members != self.known);
                    journal.count(if is_away {
                        "removals while users are away"
                    } else {
                        "removals with all here"
                    });
                    for user in removed.into_iter().flatten() {
                        journal.note_removal(Removal { by: self.host, user, known: self.known.clone() });
                    }
                }
            }
            _ => {}
        }
    }
}

impl HostProgram for PersonHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        self.running().map(|session| session as _)
    }

    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        self.running().map(|session| session as _)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.session.endpoint())
    }

    fn tracker_capabilities(&self) -> Option<Capabilities> {
        self.session.tracker_capabilities()
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            UserCommand::Send { payloads, .. } => self.typed.extend(payloads),
            UserCommand::List => self.screens.compare_soon(),
            UserCommand::Quit => self.session.quit(context.now),
            _ => {}
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let before = (self.reported, self.lines);
        while let Some(event) = self.running().and_then(|session| session.poll_event(context.now)) {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} REPORTS {event:?}", self.host));
            }
            self.reported += 1;
            self.on_event(event);
        }
        self.session.handle_shown(self.reported);
        while self.running().is_some_and(|session| session.wants_input())
            && let Some(line) = self.typed.pop_front()
            && let Some(command) = parse(InputText::Whole(&line))
        {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} TYPES {line:?}", self.host));
            }
            self.lines += 1;
            self.journal.borrow_mut().note_typed(self.host, context.world_now, &line);
            self.session.submit(context.now, InputLine { re: Some(self.lines), command });
        }
        if self.running().is_some() && !self.ignores_disk {
            self.screens.attend(
                &mut self.session,
                &self.disk,
                self.writing.iter().chain(&self.tasks),
                context,
            );
        }
        self.store(context) || before != (self.reported, self.lines)
    }

    fn has_ended(&self) -> bool {
        let is_done = !self.session.has_events() && self.writing.is_empty();
        self.is_stopped || (self.session.ended().is_some() && is_done)
    }

    fn stall_disk(&mut self, until: Instant) {
        self.stalls_until = until;
    }

    /// The world asks for the disk when the program has ended.
    fn disk(&self) -> Option<Disk> {
        let mut journal = self.journal.borrow_mut();
        journal.crashed.extend(self.session.ended().is_none().then(|| self.session.endpoint().incarnation()));
        (journal.user(self.host).view, journal.user(self.host).offers) = (None, None);
        Some(Disk::Node(self.disk.clone()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        Some(Wakeup { at: self.commit_at?.max(self.stalls_until), reason: "the disk commits" })
    }

    fn wants(&self, group: GroupName) -> bool {
        group == self.setup.group
    }

    fn status(&self) -> String {
        let journal = self.journal.borrow();
        let user = &journal.users[&self.host];
        let id = user.offers.as_ref().and_then(|it| Some(it.key?.group(it.order)));
        format!("{id:?} {:?}, told of the removal of {:?}, typed {:?}", user.view, user.removed, self.typed)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
