//! A member who runs `decury` as it comes, and writes all that happens into the diary.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use clap::Parser as _;
use decury::base::rng::Rng;
use decury::endpoint::Protection;
use decury::group::HistoryBounds;
use decury::identity::NodeKeys;
use decury_engine::rig::{NodeDisk, Rig};
use decury_engine::session::{FileFolders, Session, SessionConfig, TrackerChoice};
use decury_model::messages::rows::SystemLine;
use decury_model::records::journal_record::SENDERS_MAX;
use decury_model::timeline::lines;
use decury_model::{Chat, JournalRecord, Notification, SessionEvent, StoreReply, StoreTask};
use decury_node::cli::DecuryArgs;
use decury_node::runtime::config_of_options;
use decury_web::rig::DoorRig;

use super::Verdict;
use super::diary::Diary;
use super::folders::{Folder, Folders};
use super::setup::Setup;
use crate::sim::HostId;
use crate::sim::checks::Violation;
use crate::sim::person_host::{Person, PersonHost};
use crate::sim::program::{Boot, HostContext, HostProgram};
use crate::sim::screens::Screens;

/// The time of day at which the year begins, in seconds since 1970.
const EPOCH: i64 = 1_800_000_000;
/// The sizes of a file cache. The first holds all files of a year, and the second two of the largest.
const CACHE_BYTES: u64 = 256 << 20;
const SMALL_CACHE_BYTES: u64 = 330_000;

#[derive(Clone)]
struct Member {
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    host: HostId,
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

pub(super) fn start(
    mut boot: Boot,
    setup: Rc<Setup>,
    diary: Rc<RefCell<Diary>>,
    folders: &Folders,
) -> Box<dyn HostProgram> {
    let host = boot.host;
    let epoch = Duration::from_secs((EPOCH + setup.clocks.get(host.0).unwrap_or(&0)).unsigned_abs());
    let epoch = epoch + diary.borrow().users[host.0].ahead;
    if setup.is_program(host) {
        return super::program::start(boot, setup, diary, epoch);
    }
    if setup.is_further_computer(host) || host == setup.stranger() || setup.toms().contains(&host) {
        boot = boot.for_user_of(setup.owner(host), setup.name(host));
    }
    let mut disk = diary.borrow_mut().users[host.0].restored.take().unwrap_or_else(|| boot.node_disk());
    let mut restored = disk.restart();
    // The user's key may have changed.
    let random = Rng::from_seed(boot.seed ^ boot.incarnation().0).bits().to_le_bytes().repeat(4);
    let random: [u8; 32] = random.try_into().unwrap_or_default();
    let keys = NodeKeys::new(&restored.user, boot.name, random);
    let is_first_key =
        matches!(&boot.protection, Protection::Sealed(it) if it.certificate().user == restored.user.key());
    if !restored.retirements.is_empty() || !is_first_key {
        boot.protection = Protection::Sealed(Box::new(keys));
    }
    let mut config = SessionConfig {
        epoch: epoch.as_micros() as u64,
        is_unattended: setup.always_on == Some(host) || host == setup.club_pi(),
        ..config(&boot, &setup)
    };
    let mut first = Vec::new();
    if let Some(visit) = diary.borrow().visit.as_ref().filter(|_| host == setup.visitor()) {
        config.host = Some(visit.host_key);
        config.peers = vec![visit.host.address().into()];
        config.trackers.clear();
        first = visit.guest.clone().map(|guest| guest.first_commands(&mut restored)).unwrap_or_default();
    }
    let former = diary.borrow_mut().users[host.0].doors.take();
    let doors = DoorRig::start(former.as_ref(), &restored, random, boot.now);
    let mut screens = Screens::new(&config, diary.borrow().ledger.clone());
    let is_new = setup.is_further_computer(host) && restored.highest.values().all(|highest| *highest == 0);
    let mut rig = Rig::start_from(config, disk, restored, boot.now);
    let limit = if setup.has_small_caches { SMALL_CACHE_BYTES } else { CACHE_BYTES };
    let cache_limit = setup.has_files.then_some(limit);
    let [uploads, cache] = [Folder::Uploads, Folder::Cache].map(|it| folders.get(host, it).to_path_buf());
    let folders = FileFolders { uploads, cache, cache_limit };
    rig.session.set_file_folders(boot.now, folders.clone());
    screens.folders = Some(folders);
    rig.session.set_bounds(HistoryBounds { store: setup.store, ..HistoryBounds::default() }, SENDERS_MAX);
    diary.borrow_mut().begin_run(&setup, host, rig.store.clone(), is_new);
    diary.borrow_mut().users[host.0].doors = Some(doors);
    diary.borrow_mut().users[host.0].groups.clear();
    for command in first {
        rig.submit(boot.now, command);
    }
    let mut program = PersonHost::new(Member { setup, diary, host }, rig, screens, Rng::from_seed(boot.seed));
    program.epoch = epoch;
    Box::new(program)
}

impl Member {
    fn judge(&self, context: &mut HostContext<'_>, verdict: Verdict) {
        if let Err((promise, what)) = verdict {
            let what = format!("{what}; {:?}", self.setup);
            context.history.violate(Violation { at: context.world_now, promise, what });
        }
    }
}

impl Person for Member {
    fn on_event(&mut self, event: SessionEvent, session: &Session, context: &mut HostContext<'_>) {
        let mut diary = self.diary.borrow_mut();
        self.judge(context, diary.note_event(&self.setup, self.host, &event));
        self.judge(context, diary.check_authors(&self.setup, self.host, &event, session));
        diary.users[self.host.0].invitation = session.invitation(self.setup.group);
        diary.users[self.host.0].show_at_doors(context.now, event, session);
    }

    fn on_notification(&mut self, notification: &Notification, context: &mut HostContext<'_>) {
        let mut diary = self.diary.borrow_mut();
        self.judge(context, diary.users[self.host.0].desktop.note_notification(notification));
        diary.count(if notification.messages.len() > 1 { "summaries" } else { "notifications" });
    }

    fn on_typed(&mut self, line: &[u8], _: &HostContext<'_>) {
        self.diary.borrow_mut().note_typed(self.host, line);
    }

    fn before_commit(&mut self, tasks: &[StoreTask], _: &mut HostContext<'_>) {
        let Diary { users, deletions, pins, all_had, .. } = &mut *self.diary.borrow_mut();
        let user = &mut users[self.host.0];
        // The program may be killed before it reports what the user has read.
        for task in tasks {
            match task {
                &StoreTask::Append(JournalRecord::Read { chat, id }) => user.note_read(chat, id),
                StoreTask::Append(JournalRecord::Line { group, line: SystemLine::Change(change) }) => {
                    user.lines.push(lines::change(*group, change.clone()).to_string());
                }
                StoreTask::Append(JournalRecord::Accepted(accepted)) => {
                    user.note_accepted(accepted);
                    deletions.note_accepted(accepted);
                    pins.note_accepted(accepted);
                }
                StoreTask::Append(JournalRecord::Erased(_, erasure, _)) => user.note_erased(erasure, all_had),
                StoreTask::Append(JournalRecord::Moved(Chat::Group(_), moved)) => {
                    moved.iter().for_each(|moved| user.highest = user.highest.max(moved.sort_time));
                }
                _ => {}
            }
        }
        user.disk = None;
    }

    fn after_commit(&mut self, disk: &NodeDisk, _: &mut [StoreReply]) {
        self.diary.borrow_mut().users[self.host.0].disk = Some(disk.clone());
    }

    fn on_step(&mut self) {
        if let Some(steps) = &mut self.diary.borrow_mut().users[self.host.0].steps_left {
            *steps = steps.saturating_sub(1);
        }
    }

    fn has_killed(&self) -> bool {
        self.diary.borrow().users[self.host.0].steps_left == Some(0)
    }

    fn on_end(&self, _: &Session) {
        self.diary.borrow_mut().users[self.host.0].view = None;
    }

    /// No one looks at a computer that is always on.
    fn is_looking(&self) -> bool {
        self.setup.always_on != Some(self.host)
    }

    fn status(&self) -> String {
        let user = &self.diary.borrow().users[self.host.0];
        format!("{:?}, joined on evening {:?}, removed: {}", user.view, user.joined, user.is_removed)
    }
}
