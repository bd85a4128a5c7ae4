//! A host that runs a session with small tables, and notes what its user reads.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use bytes::Bytes;
use decury::base::id::{GroupName, ViewId};
use decury::endpoint::Endpoint;
use decury::machine::{Machine, Wakeup};
use decury_engine::session::Session;
use decury_model::input::line_reader::InputText;
use decury_model::input::parse;
use decury_model::{InputLine, Notice, SessionEvent};

use super::{PRIVATE_SENDERS, SUSPECT_AFTER, Setup};
use crate::sim::household::WITHOUT_SYNC;
use crate::sim::node_disk::NodeDisk;
use crate::sim::program::{Boot, Disk, HostContext, HostProgram, UserCommand};
use crate::sim::screens::{Ledger, Screens};
use crate::sim::{HostId, session};

/// What a user has read, over all runs of the program. Each text is its serial number.
#[derive(Clone, Debug, Default)]
pub(super) struct Reader {
    /// How often each text of the group was shown.
    pub(super) texts: BTreeMap<usize, u32>,
    /// How often each private text was shown.
    pub(super) private: BTreeMap<usize, u32>,
    pub(super) has_gap: bool,
    /// The current view, and its size.
    pub(super) view: Option<(ViewId, usize)>,
}

#[derive(Clone)]
pub(super) struct AgeingHost {
    session: Session,
    screens: Screens,
    disk: NodeDisk,
    reader: Rc<RefCell<Reader>>,
    typed: VecDeque<Bytes>,
    lines: u64,
    reported: u64,
    committed: u64,
}

impl AgeingHost {
    pub(super) fn new(
        boot: &Boot,
        setup: Setup,
        reader: Rc<RefCell<Reader>>,
        ledger: Rc<RefCell<Ledger>>,
    ) -> AgeingHost {
        let mut disk = boot.node_disk();
        let peers: Vec<_> =
            (0..setup.users).map(HostId).filter(|&peer| peer != boot.host).map(HostId::address).collect();
        let config = session::config(boot, &[], &peers, SUSPECT_AFTER);
        let screens = Screens::new(&config, ledger);
        let mut session = Session::new(config, disk.restart(), boot.now);
        // Sync would hide a fault in catching up.
        session.limit_capabilities(boot.capabilities.shared_with(WITHOUT_SYNC));
        // Without a time of day, a node has no card, and is not told who has its messages.
        session.set_epoch(boot.now, 1_800_000_000_000_000);
        session.set_bounds(setup.bounds, PRIVATE_SENDERS);
        reader.borrow_mut().view = None;
        AgeingHost {
            session,
            screens,
            disk,
            reader,
            typed: VecDeque::new(),
            lines: 0,
            reported: 0,
            committed: 0,
        }
    }

    fn read(&self, event: SessionEvent) {
        let reader = &mut *self.reader.borrow_mut();
        let (shown, text) = match event {
            SessionEvent::Message(arrival) if arrival.again || arrival.origin.is_synced() => return,
            SessionEvent::Message(arrival) if arrival.is_private() => {
                (&mut reader.private, arrival.message.text)
            }
            SessionEvent::Message(arrival) => (&mut reader.texts, arrival.message.text),
            SessionEvent::Joined { view, .. } | SessionEvent::View { view, .. } => {
                reader.view = Some((view.id, view.members.len()));
                return;
            }
            SessionEvent::Notice { notice: Notice::HistoryGap { .. }, .. } => {
                reader.has_gap = true;
                return;
            }
            _ => return,
        };
        if let Ok(serial) = text.safe().trim_end_matches('.').parse() {
            *shown.entry(serial).or_default() += 1;
        }
    }
}

impl HostProgram for AgeingHost {
    fn machine(&mut self) -> Option<&mut dyn Machine> {
        Some(&mut self.session)
    }

    fn endpoint(&self) -> Option<&Endpoint> {
        Some(self.session.endpoint())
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
        let before = (self.reported, self.lines, self.committed);
        while let Some(event) = self.session.poll_event(context.now) {
            if let Some(trace) = &mut context.history.trace {
                trace.line(context.world_now, format_args!("{} REPORTS {event:?}", context.host));
            }
            self.reported += 1;
            self.read(event);
        }
        self.session.handle_shown(self.reported);
        while self.session.wants_input()
            && let Some(line) = self.typed.pop_front()
            && let Some(command) = parse(InputText::Whole(&line))
        {
            self.lines += 1;
            self.session.submit(context.now, InputLine { re: Some(self.lines), command });
        }
        self.screens.attend(&mut self.session, &self.disk, [], context);
        let tasks: Vec<_> = std::iter::from_fn(|| self.session.poll_task())
            .inspect(|task| self.screens.note_task(task))
            .collect();
        if !tasks.is_empty() {
            self.committed += 1;
            self.screens.note_commit(&tasks);
            for reply in self.disk.run(context.now, tasks) {
                self.session.handle_store_reply(context.now, reply);
            }
        }
        before != (self.reported, self.lines, self.committed)
    }

    fn has_ended(&self) -> bool {
        self.session.ended().is_some() && !self.session.has_events()
    }

    fn disk(&self) -> Option<Disk> {
        Some(Disk::Node(self.disk.clone()))
    }

    fn wakeup(&self) -> Option<Wakeup> {
        None
    }

    fn wants(&self, _group: GroupName) -> bool {
        true
    }

    fn status(&self) -> String {
        format!("{:?}, typed {:?}", self.reader.borrow().view, self.typed)
    }

    fn boxed_clone(&self) -> Box<dyn HostProgram> {
        Box::new(self.clone())
    }
}
