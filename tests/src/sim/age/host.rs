//! A person whose session has small tables, and who notes each text.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use decury::base::id::ViewId;
use decury::base::rng::Rng;
use decury_engine::rig::Rig;
use decury_engine::session::{Session, SessionConfig};
use decury_model::{Notice, SessionEvent};

use super::{PRIVATE_SENDERS, SUSPECT_AFTER, Setup};
use crate::sim::person_host::{Person, PersonHost};
use crate::sim::program::{Boot, HostContext, HostProgram};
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

pub(super) fn start(
    boot: &Boot,
    setup: Setup,
    reader: Rc<RefCell<Reader>>,
    ledger: Rc<RefCell<Ledger>>,
) -> Box<dyn HostProgram> {
    let peers: Vec<_> =
        (0..setup.users).map(HostId).filter(|&peer| peer != boot.host).map(HostId::address).collect();
    // Sync would hide a fault in catching up.
    let config = SessionConfig { syncs: false, ..session::config(boot, &[], &peers, SUSPECT_AFTER) };
    let screens = Screens::new(&config, ledger);
    let mut rig = Rig::start(config, boot.node_disk(), boot.now);
    rig.session.set_bounds(setup.bounds, PRIVATE_SENDERS);
    reader.borrow_mut().view = None;
    Box::new(PersonHost::new(reader, rig, screens, Rng::from_seed(boot.seed)))
}

impl Person for Rc<RefCell<Reader>> {
    const COMMIT_WITHIN: Duration = Duration::ZERO;

    fn on_event(&mut self, event: SessionEvent, _: &Session, _: &mut HostContext<'_>) {
        let reader = &mut *self.borrow_mut();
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

    fn status(&self) -> String {
        format!("{:?}", self.borrow().view)
    }
}
