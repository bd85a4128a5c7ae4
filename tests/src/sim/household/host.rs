//! A host that runs a session with a slow disk and a short memory for catching up.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use decury::base::id::GroupName;
use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury::endpoint::Endpoint;
use decury::group::HistoryBounds;
use decury::machine::{Machine, Wakeup};
use decury_node::model::journal_record::SENDERS_MAX;
use decury_node::model::{InputLine, StoreTask};
use decury_node::session::Session;
use decury_node::ui::input::parse;
use decury_node::ui::line_reader::InputText;

use super::diary::Diary;
use super::{SUSPECT_AFTER, Setup, WITHOUT_SYNC};
use crate::sim::checks::Violation;
use crate::sim::limits::COMMIT_WITHIN;
use crate::sim::node_disk::NodeDisk;
use crate::sim::program::{Boot, Disk, HostContext, HostProgram, UserCommand};
use crate::sim::screens::Screens;
use crate::sim::{HostId, session};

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
    /// A restored backup takes back what marks of delivery have shown, so such runs have no screens. Nor have those with
    /// a second computer, because the ledger knows one disk for each user.
    screens: Option<Screens>,
    disk: NodeDisk,
    /// The tasks that are not committed yet, and when they will be.
    writing: Vec<StoreTask>,
    commit_at: Option<Instant>,
    typed: VecDeque<Bytes>,
    lines: u64,
    reported: u64,
}

impl MemberHost {
    pub(super) fn new(mut boot: Boot, setup: Rc<Setup>, diary: Rc<RefCell<Diary>>) -> MemberHost {
        let host = boot.host;
        if setup.twin() == Some(host) {
            boot = boot.for_user_of(setup.owner(host), setup.name(host));
        }
        let mut disk = diary.borrow_mut().users[host.0].restored.take().unwrap_or_else(|| boot.node_disk());
        let peers: Vec<_> = setup.hosts().filter(|&peer| peer != host).map(HostId::address).collect();
        let config = session::config(&boot, &[], &peers, SUSPECT_AFTER);
        let screens = (!setup.has_backups && setup.twin_of.is_none())
            .then(|| Screens::new(&config, diary.borrow().ledger.clone()));
        let mut session = Session::new(config, disk.restart(), boot.now);
        if setup.outdated == Some(host) {
            session.limit_capabilities(WITHOUT_SYNC);
        }
        let epoch = Duration::from_secs((EPOCH + setup.clocks[host.0]).unsigned_abs());
        session.set_epoch(boot.now, epoch.as_micros() as u64);
        session.set_bounds(HistoryBounds { store: setup.store, ..HistoryBounds::default() }, SENDERS_MAX);
        diary.borrow_mut().begin_run(host, disk.clone());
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
            let mut diary = self.diary.borrow_mut();
            if let Err((promise, what)) = diary.note_event(&self.setup, self.host, &event) {
                context.history.violate(Violation {
                    at: context.world_now,
                    promise,
                    what: format!("{what}; {:?}", self.setup),
                });
            }
            if let Some(invitation) = self.session.invitation(self.setup.group) {
                diary.users[self.host.0].invitation = invitation.to_string();
            }
        }
        self.session.handle_shown(self.reported);
    }

    /// Returns whether the disk has answered.
    fn store(&mut self, context: &mut HostContext<'_>) -> bool {
        while let Some(task) = self.session.poll_task() {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} STORES {task:?}", self.host));
            }
            if let Some(screens) = &self.screens {
                screens.note_task(&task);
            }
            self.writing.push(task);
            self.commit_at
                .get_or_insert_with(|| context.now + self.rng.between(Duration::ZERO, COMMIT_WITHIN));
        }
        if self.commit_at.take_if(|at| *at <= context.now).is_none() {
            return false;
        }
        if let Some(screens) = &self.screens {
            screens.note_commit(&self.writing);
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

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.session.endpoint())
    }

    fn command(&mut self, command: UserCommand, context: &mut HostContext<'_>) {
        match (command, &mut self.screens) {
            (UserCommand::Send { payloads, .. }, _) => self.typed.extend(payloads),
            (UserCommand::List, Some(screens)) => screens.compare_soon(),
            (UserCommand::Quit, _) => self.session.quit(context.now),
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
            self.lines += 1;
            self.session.submit(context.now, InputLine { re: Some(self.lines), command });
        }
        if let Some(screens) = &mut self.screens {
            screens.attend(&mut self.session, &self.disk, &self.writing, context);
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
