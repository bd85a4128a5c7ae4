//! A host that runs a session as `decury` does, with screens, notifications and a slow disk.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use clap::Parser as _;
use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::base::version::Capabilities;
use decury::endpoint::{Endpoint, Protection};
use decury::group::HistoryBounds;
use decury::identity::NodeKeys;
use decury::machine::{Machine, Wakeup};
use decury_engine::session::{Session, SessionConfig, TrackerChoice};
use decury_model::input::line_reader::InputText;
use decury_model::input::parse;
use decury_model::journal_record::SENDERS_MAX;
use decury_model::{InputLine, JournalRecord, StoreTask};
use decury_node::cli::DecuryArgs;
use decury_node::runtime::config_of_options;
use decury_tracker::stream_machine::StreamMachine;

use super::Verdict;
use super::WITHOUT_SYNC;
use super::diary::Diary;
use super::setup::Setup;
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::node_disk::NodeDisk;
use crate::sim::program::{Boot, Disk, HostContext, HostProgram, UserCommand};
use crate::sim::screens::Screens;

/// The time of day at which the year begins, in seconds since 1970.
const EPOCH: i64 = 1_800_000_000;

#[derive(Clone)]
pub(super) struct MemberHost {
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    host: HostId,
    rng: Rng,
    epoch: Duration,
    session: Session,
    screens: Screens,
    disk: NodeDisk,
    /// The tasks that are not committed yet, and when they will be.
    writing: Vec<StoreTask>,
    commit_at: Option<Instant>,
    typed: VecDeque<Bytes>,
    lines: u64,
    reported: u64,
}

/// Returns the configuration that `decury` has without options. A list of peers stands for the local network.
fn config(boot: &Boot, setup: &Setup) -> SessionConfig {
    let options = DecuryArgs::parse_from(["decury"]).into();
    let peers = setup.hosts().filter(|&peer| peer != boot.host);
    SessionConfig {
        addresses: [boot.host.address()].into_iter().collect(),
        port: boot.host.address().port(),
        trackers: setup.tracker.iter().map(|tracker| tracker.address().into()).collect(),
        tracker_choice: if setup.tracker.is_some() { TrackerChoice::Remembered } else { TrackerChoice::Open },
        peers: peers.map(|peer| peer.address().into()).collect(),
        seed: boot.seed,
        notifies: true,
        ..config_of_options(&options, boot.name, boot.protection.clone())
    }
}

impl MemberHost {
    pub(super) fn new(mut boot: Boot, setup: Rc<Setup>, diary: Rc<RefCell<Diary>>) -> MemberHost {
        let host = boot.host;
        if setup.twin() == Some(host) {
            boot = boot.for_user_of(setup.owner(host), setup.name(host));
        }
        let mut disk = diary.borrow_mut().users[host.0].restored.take().unwrap_or_else(|| boot.node_disk());
        let epoch = Duration::from_secs((EPOCH + setup.clocks[host.0]).unsigned_abs());
        let restored = disk.restart();
        // The user's key may have changed.
        let random = Rng::from_seed(boot.seed ^ boot.incarnation().0).bits().to_le_bytes().repeat(4);
        let keys = NodeKeys::new(&restored.user, boot.name, random.try_into().unwrap_or_default());
        if !restored.retirements.is_empty() {
            boot.protection = Protection::Sealed(Box::new(keys));
        }
        let config = SessionConfig {
            epoch: Some(epoch.as_micros() as u64),
            is_unattended: setup.always_on == Some(host),
            ..config(&boot, &setup)
        };
        let screens = Screens::new(&config, diary.borrow().ledger.clone());
        let is_new = setup.twin() == Some(host) && restored.highest.values().all(|highest| *highest == 0);
        let mut session = Session::new(config, restored, boot.now);
        if setup.outdated == Some(host) {
            session.limit_capabilities(WITHOUT_SYNC);
        }
        session.set_bounds(HistoryBounds { store: setup.store, ..HistoryBounds::default() }, SENDERS_MAX);
        diary.borrow_mut().begin_run(host, disk.clone(), is_new);
        MemberHost {
            setup,
            diary,
            host,
            rng: Rng::from_seed(boot.seed),
            epoch,
            session,
            screens,
            disk,
            writing: Vec::new(),
            commit_at: None,
            typed: VecDeque::new(),
            lines: 0,
            reported: 0,
        }
    }

    fn read(&mut self, context: &mut HostContext<'_>) {
        while let Some(event) = self.session.poll_event(context.now) {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} REPORTS {event:?}", self.host));
            }
            self.reported += 1;
            let verdict = self.diary.borrow_mut().note_event(&self.setup, self.host, &event);
            self.judge(context, verdict);
            let invitation = self.session.invitation(self.setup.group).map(|each| each.to_string());
            self.diary.borrow_mut().users[self.host.0].invitation = invitation.unwrap_or_default();
        }
        self.session.handle_shown(self.reported);
        while let Some(notification) = self.session.poll_notification() {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} NOTIFIES {notification:?}", self.host));
            }
            let verdict = self.diary.borrow_mut().users[self.host.0].desktop.note_notification(&notification);
            self.diary.borrow_mut().count(if notification.messages.len() > 1 {
                "summaries"
            } else {
                "notifications"
            });
            self.judge(context, verdict);
        }
    }

    fn judge(&self, context: &mut HostContext<'_>, verdict: Verdict) {
        if let Err((promise, what)) = verdict {
            let what = format!("{what}; {:?}", self.setup);
            context.history.violate(Violation { at: context.world_now, promise, what });
        }
    }

    /// Returns whether the disk has answered.
    fn store(&mut self, context: &mut HostContext<'_>) -> bool {
        while let Some(task) = self.session.poll_task() {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} STORES {task:?}", self.host));
            }
            self.screens.note_task(&task);
            self.writing.push(task);
            self.commit_at
                .get_or_insert_with(|| context.now + self.rng.between(Duration::ZERO, COMMIT_WITHIN));
        }
        if self.commit_at.take_if(|at| *at <= context.now).is_none() {
            return false;
        }
        self.screens.note_commit(&self.writing);
        // The program may be killed before it reports what the user has read.
        for task in &self.writing {
            if let StoreTask::Append(JournalRecord::Read { chat, id }) = *task {
                self.diary.borrow_mut().users[self.host.0].note_read(chat, id);
            }
        }
        // A disk that is shared would be copied.
        self.diary.borrow_mut().users[self.host.0].disk = None;
        for reply in self.disk.run(context.now + self.epoch, self.writing.drain(..)) {
            self.session.handle_store_reply(context.now, reply);
        }
        self.diary.borrow_mut().users[self.host.0].disk = Some(self.disk.clone());
        true
    }
}

impl HostProgram for MemberHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.session)
    }

    fn streams(&mut self) -> Option<&mut dyn StreamMachine> {
        Some(&mut self.session)
    }

    fn tracker_capabilities(&self) -> Option<Capabilities> {
        self.session.tracker_capabilities()
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.session.endpoint())
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match command {
            UserCommand::Send { payloads, .. } => self.typed.extend(payloads),
            UserCommand::List if self.setup.always_on != Some(self.host) => self.screens.compare_soon(),
            UserCommand::Quit => self.session.quit(context.now),
            _ => {}
        }
    }

    fn attend(&mut self, context: &mut HostContext<'_>) -> bool {
        let before = (self.reported, self.lines);
        self.read(context);
        while self.session.wants_input()
            && let Some(line) = self.typed.pop_front()
            && let Some(command) = parse(InputText::Whole(&line))
        {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} TYPES {line:?}", self.host));
            }
            self.lines += 1;
            self.diary.borrow_mut().note_typed(self.host, &line);
            self.session.submit(context.now, InputLine { re: Some(self.lines), command });
        }
        // No one looks at a computer that is always on.
        if self.setup.always_on != Some(self.host) {
            self.screens.attend(&mut self.session, &self.disk, &self.writing, context);
        }
        self.store(context) || before != (self.reported, self.lines)
    }

    fn has_ended(&self) -> bool {
        self.session.ended().is_some() && !self.session.has_events() && self.writing.is_empty()
    }

    /// The world asks for the disk when the program has ended.
    fn disk(&self) -> Option<Disk> {
        self.diary.borrow_mut().users[self.host.0].view = None;
        Some(Disk::Node(self.disk.clone()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        Some(Wakeup { at: self.commit_at?, reason: "the disk commits" })
    }

    fn wants(&self, _group: GroupName) -> bool {
        true
    }

    fn status(&self) -> String {
        let user = &self.diary.borrow().users[self.host.0];
        format!("{:?}, joined on evening {:?}, removed: {}", user.view, user.joined, user.is_removed)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
