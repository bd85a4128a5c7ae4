//! The files on their way to this computer, one transfer for each hash.
//!
//! A transfer serves its wishes one after the other. The first brings the bytes, and the later ones then find them here.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::time::Duration;

use decury::base::time::Instant;
use decury_model::records::files::{FileCopy, FileRecord, Shelf};
use decury_model::{FileHash, FileReport, FileState, JournalRecord, SessionEvent, translatable};

use super::Files;
use super::incoming::{IncomingFile, candidates};
use super::sharing::Arriving;
use super::suspects::Suspects;
use super::task::{FilePlace, FileTask, Job, Margin, Target};
use super::wish::{Wish, Wisher};
use crate::session::context::Core;

/// The time for which a wish without a source goes on looking, before another one gets its turn.
const TURN: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub(super) struct Transfer {
    pub(super) hash: FileHash,
    /// The first one is being served. There is always one.
    wishes: VecDeque<Wish>,
    stage: Stage,
    attempts: Attempts,
    /// From when the first wish gives way if it has no source.
    turn_ends: Instant,
}

/// What has been tried for the first wish.
#[derive(Clone, Debug, Default)]
struct Attempts {
    /// The places on this computer.
    places: Vec<PathBuf>,
    suspects: Suspects,
    /// Whether other copies have gone for it. The disk is then not asked for its room again.
    has_made_room: bool,
}

#[derive(Clone, Debug)]
enum Stage {
    /// The store says where the file may be on this computer. `Checking` follows for each place, and else `Beginning`.
    Waiting,
    /// The disk hashes this place. If it is sound, `Beginning` follows.
    Checking(PathBuf),
    /// The disk opens the file, or moves a copy. `Arriving` follows, or the end, or `MakingRoom` if the disk is too full.
    Beginning(Job),
    /// Other copies are deleted. Then it waits again.
    MakingRoom,
    Arriving(Job, Box<IncomingFile>),
}

/// How a wish ends.
enum End {
    /// The file is at this path, and was last changed at this time.
    There(PathBuf, u64),
    Failed(String),
    /// The user has not asked for it, and it comes too slowly.
    Slow,
}

impl Transfer {
    fn job(&self) -> Option<Job> {
        match self.stage {
            Stage::Beginning(job) | Stage::Arriving(job, _) => Some(job),
            Stage::Waiting | Stage::Checking(_) | Stage::MakingRoom => None,
        }
    }

    pub(super) fn incoming(&self) -> Option<&IncomingFile> {
        if let Stage::Arriving(_, incoming) = &self.stage { Some(incoming) } else { None }
    }

    pub(super) fn wishes(&self) -> impl Iterator<Item = &Wish> {
        self.wishes.iter()
    }

    fn is_asked(&self) -> bool {
        self.wishes.iter().any(Wish::is_asked)
    }

    /// Forgets all that belongs to the first wish, because another one is first now.
    fn restart(&mut self) {
        self.stage = Stage::Waiting;
        self.attempts = Attempts::default();
    }
}

/// All transfers, in the order of their beginning.
#[derive(Clone, Debug, Default)]
pub(super) struct Transfers(Vec<Transfer>);

impl Transfers {
    pub(super) fn iter(&self) -> impl Iterator<Item = &Transfer> {
        self.0.iter()
    }

    pub(super) fn has(&self, hash: FileHash) -> bool {
        self.0.iter().any(|transfer| transfer.hash == hash)
    }

    fn get(&mut self, hash: FileHash) -> Option<&mut Transfer> {
        self.0.iter_mut().find(|transfer| transfer.hash == hash)
    }

    fn of_job(&mut self, job: Job) -> Option<&mut Transfer> {
        self.0.iter_mut().find(|transfer| transfer.job() == Some(job))
    }

    /// Adds a wish to the transfer of its hash, or begins one.
    pub(super) fn add(&mut self, wish: Wish) {
        let hash = wish.file.offer.hash;
        let Some(transfer) = self.get(hash) else {
            let (stage, attempts) = (Stage::Waiting, Attempts::default());
            return self.0.push(Transfer {
                hash,
                wishes: [wish].into(),
                stage,
                attempts,
                turn_ends: Instant::ZERO,
            });
        };
        if let (false, Stage::Arriving(_, incoming)) = (transfer.is_asked(), &mut transfer.stage) {
            incoming.hurry();
        }
        transfer.wishes.push_back(wish);
        transfer.turn_ends = Instant::ZERO;
    }

    /// Returns the offers that the user has asked for.
    pub(super) fn asked(&self) -> impl Iterator<Item = &FileReport> {
        self.0.iter().flat_map(Transfer::wishes).filter(|wish| wish.is_asked()).map(|wish| &wish.file)
    }

    pub(super) fn asked_mut(&mut self) -> impl Iterator<Item = &mut FileReport> {
        let wishes = self.0.iter_mut().flat_map(|transfer| &mut transfer.wishes);
        wishes.filter(|wish| wish.is_asked()).map(|wish| &mut wish.file)
    }

    /// Returns an offer as it is now, if the user waits for its file.
    pub(super) fn report(&self, number: u32) -> Option<&FileReport> {
        self.asked().find(|file| file.number == number)
    }

    /// Whether all bytes of this offer's file have come, and the disk gives it its name.
    pub(super) fn is_finishing(&self, number: u32) -> bool {
        let mut its =
            self.0.iter().filter(|it| it.wishes[0].is_asked() && it.wishes[0].file.number == number);
        its.any(|transfer| transfer.incoming().is_some_and(|incoming| incoming.download.is_complete()))
    }

    /// Returns all files whose pieces are requested.
    pub(super) fn arriving(&mut self) -> impl Iterator<Item = Arriving<'_>> {
        self.0.iter_mut().filter_map(|transfer| {
            let is_asked = transfer.is_asked();
            let Stage::Arriving(_, incoming) = &mut transfer.stage else { return None };
            Some(Arriving { incoming, file: &transfer.wishes[0].file, is_asked })
        })
    }

    /// Drops the wishes that match. Returns the tasks that delete what has arrived for them.
    pub(super) fn drop_wishes(&mut self, is_it: impl Fn(&Wish) -> bool) -> Vec<FileTask> {
        let mut tasks = Vec::new();
        for transfer in &mut self.0 {
            if is_it(&transfer.wishes[0]) {
                tasks.extend(transfer.job().map(FileTask::Discard));
                transfer.restart();
            }
            transfer.wishes.retain(|wish| !is_it(wish));
        }
        self.0.retain(|transfer| !transfer.wishes.is_empty());
        tasks
    }

    fn check_invariants(&self) {
        for (place, transfer) in self.0.iter().enumerate() {
            debug_assert!(!transfer.wishes.is_empty(), "someone wants each file that is on its way");
            debug_assert!(
                self.0[..place].iter().all(|it| it.hash != transfer.hash),
                "a hash has one transfer"
            );
        }
    }
}

impl Files {
    /// Continues all transfers to this node.
    pub(super) fn pump(&mut self, core: &mut Core) {
        self.shelves.advance(core);
        if !self.shelves.is_listed() {
            return;
        }
        self.sources.pump(core, self.transfers.arriving().collect());
        for hash in Vec::from_iter(self.transfers.iter().map(|transfer| transfer.hash)) {
            self.pump_transfer(core, hash);
            self.begin_transfer(core, hash);
        }
        if !core.phase.is_over()
            && let Some(wish) = self.prefetch.advance(core, &self.shelves, &self.transfers)
        {
            let hash = wish.file.offer.hash;
            self.transfers.add(wish);
            self.begin_transfer(core, hash);
        }
        self.shelves.advance(core);
        self.transfers.check_invariants();
    }

    /// Checks the next place on this computer that may have the file. If there is none, the download begins.
    fn begin_transfer(&mut self, core: &mut Core, hash: FileHash) {
        let Some(transfer) = self.transfers.get(hash) else { return };
        match transfer.stage {
            Stage::Waiting => {}
            Stage::MakingRoom if self.shelves.is_idle() => transfer.stage = Stage::Waiting,
            _ => return,
        }
        if transfer.wishes[0].takes_local_bytes() {
            let Some(content) = self.lookups.content(core, hash) else { return };
            let mut places = self.shelves.copy_place(content).into_iter().chain(FilePlace::saved(content));
            if let Some(place) = places.find(|place| !transfer.attempts.places.contains(&place.path)) {
                transfer.attempts.places.push(place.path.clone());
                transfer.stage = Stage::Checking(place.path.clone());
                return self.tasks.push_back(self.checks.task(hash, place));
            }
        }
        self.begin_job(hash, None);
    }

    /// Handles that the disk has checked a place.
    pub(super) fn continue_after_check(&mut self, hash: FileHash, place: FilePlace, is_sound: bool) {
        let Some(transfer) = self.transfers.get(hash) else { return };
        if !matches!(&transfer.stage, Stage::Checking(path) if *path == place.path) {
            return;
        }
        match is_sound {
            true => self.begin_job(hash, Some(place)),
            false => transfer.stage = Stage::Waiting,
        }
    }

    /// Lets the disk begin the first wish, from a sound place on this computer if there is one.
    fn begin_job(&mut self, hash: FileHash, source: Option<FilePlace>) {
        let job = self.jobs.next();
        let Some(transfer) = self.transfers.get(hash) else { return };
        transfer.stage = Stage::Beginning(job);
        let wish = &mut transfer.wishes[0];
        let margin = match wish.by {
            _ if transfer.attempts.has_made_room => Margin::Unchecked,
            Wisher::User { .. } => Margin::Spare,
            Wisher::Prefetch(_) => Margin::Double,
        };
        let target = match (wish.shelf(), &source, &mut wish.by) {
            (Some(_), Some(copy), _) if copy.is_in_store() => {
                return self.tasks.push_back(self.shelves.keep(job, hash, copy.path.clone()));
            }
            (Some(shelf), ..) => self.shelves.target(hash, shelf, margin),
            (None, _, Wisher::User { former }) => {
                Target::User { path: wish.file.path.clone(), former: former.take() }
            }
            (None, _, Wisher::Prefetch(_)) => unreachable!("a file that comes unasked has a shelf"),
        };
        let (offer, source) = (wish.file.offer.clone(), source.map(|place| place.path));
        self.tasks.push_back(FileTask::Begin { job, target, offer, source });
    }

    fn pump_transfer(&mut self, core: &mut Core, hash: FileHash) {
        let Some(transfer) = self.transfers.get(hash) else { return };
        let is_asked = transfer.is_asked();
        let Stage::Arriving(job, incoming) = &mut transfer.stage else { return };
        let job = *job;
        self.tasks.extend(incoming.poll_tasks(core.now, job));
        if incoming.is_finishing {
            self.shelves.pin(job, hash);
        }
        let Wish { file, by } = &mut transfer.wishes[0];
        let end = match by {
            Wisher::User { .. } => {
                incoming.is_hopeless().then(|| End::Failed(file.not_offered().to_string()))
            }
            Wisher::Prefetch(_) if incoming.lacks_source() && !incoming.may_be_busy(core.now) => {
                Some(End::Failed("no node in reach has it".to_owned()))
            }
            Wisher::Prefetch(unasked) => {
                unasked.is_slow(core.now, file, incoming, is_asked).then_some(End::Slow)
            }
        };
        if let Some(end) = end {
            self.tasks.push_back(FileTask::Discard(job));
            return self.end_wish(core, hash, end);
        }
        if is_asked {
            report_progress(core, &mut transfer.wishes, incoming);
        }
        // Another offer of the same file may be in a conversation whose members are here.
        let is_stuck =
            transfer.wishes[0].is_asked() && incoming.lacks_source() && core.now >= transfer.turn_ends;
        if is_stuck && transfer.wishes.range(1..).any(|wish| !candidates(core, &wish.file).is_empty()) {
            self.tasks.push_back(FileTask::Close(job));
            transfer.wishes.rotate_left(1);
            transfer.restart();
            transfer.turn_ends = core.now + TURN;
        }
    }

    pub(super) fn handle_begun(&mut self, core: &mut Core, job: Job, path: PathBuf, done: u64) {
        let Some(transfer) = self.transfers.of_job(job) else {
            // No one wants it any more.
            return self.tasks.push_back(FileTask::Discard(job));
        };
        let wish = &mut transfer.wishes[0];
        if wish.is_asked() {
            wish.file.path = Some(path);
            core.append(JournalRecord::File(FileRecord::State(Box::new(wish.file.clone()))));
        }
        let incoming = IncomingFile::new(core.now, &wish.file, done, transfer.attempts.suspects.clone());
        transfer.stage = Stage::Arriving(job, Box::new(incoming));
    }

    pub(super) fn handle_written(&mut self, job: Job, done: u64) {
        if let Some(Transfer { stage: Stage::Arriving(_, incoming), .. }) = self.transfers.of_job(job) {
            incoming.download.handle_written(done);
        }
    }

    /// Handles that a file is at this place now, and was last changed at this time.
    pub(super) fn handle_finished(&mut self, core: &mut Core, job: Job, path: PathBuf, modified_us: u64) {
        let Some(transfer) = self.transfers.of_job(job) else { return };
        let (hash, file) = (transfer.hash, &transfer.wishes[0].file);
        if let Some(incoming) = transfer.incoming().filter(|incoming| incoming.has_fetched()) {
            incoming.say_complete(core, file);
            core.append(JournalRecord::File(FileRecord::Fetched(file.number)));
        }
        self.end_wish(core, hash, End::There(path, modified_us));
    }

    /// Handles that the disk has moved a copy to the kept ones, or has not found it.
    pub(super) fn handle_moved_copy(&mut self, core: &mut Core, job: Job, copy: Option<FileCopy>) {
        match (copy, self.transfers.of_job(job)) {
            (Some(copy), _) => self.handle_finished(core, job, self.shelves.path(copy.hash, Shelf::Kept), 0),
            (None, Some(transfer)) => transfer.stage = Stage::Waiting,
            (None, None) => {}
        }
    }

    /// Handles that the disk cannot write a file. Other people's copies make room for one that the user opens, if they are enough.
    pub(super) fn handle_failed(&mut self, core: &mut Core, job: Job, why: String, lacking: u64) {
        let Some(transfer) = self.transfers.of_job(job) else { return };
        let (hash, wish) = (transfer.hash, &transfer.wishes[0]);
        if wish.is_asked() && wish.file.is_in_store && self.shelves.make_room(lacking) {
            transfer.stage = Stage::MakingRoom;
            transfer.attempts.has_made_room = true;
            transfer.attempts.places.clear();
        } else {
            self.end_wish(core, hash, End::Failed(why));
        }
    }

    /// Handles that a file has arrived with another content. It comes once more, unless that could only be from the same nodes.
    pub(super) fn handle_spoiled(&mut self, core: &mut Core, job: Job) {
        let Some(transfer) = self.transfers.of_job(job) else { return };
        let (hash, file) = (transfer.hash, &transfer.wishes[0].file);
        log::warn!("file {} has arrived with another content", file.number);
        let suspects = match transfer.incoming().filter(|incoming| incoming.has_fetched()) {
            Some(incoming) => incoming.blame(core, file),
            // A part from an earlier attempt was wrong, or a place on this computer has changed since its check.
            None => Some(transfer.attempts.suspects.clone()).filter(|_| file.offer.bytes > 0),
        };
        match suspects {
            Some(suspects) => {
                transfer.attempts.suspects = suspects;
                transfer.stage = Stage::Waiting;
            }
            None => {
                let why = translatable("its content is not what was offered");
                self.end_wish(core, hash, End::Failed(why.to_owned()));
            }
        }
    }

    /// Ends the first wish of a transfer, whose job is over.
    fn end_wish(&mut self, core: &mut Core, hash: FileHash, end: End) {
        let Some(transfer) = self.transfers.get(hash) else { return };
        let Some(Wish { mut file, by }) = transfer.wishes.pop_front() else { return };
        transfer.restart();
        self.transfers.0.retain(|transfer| !transfer.wishes.is_empty());
        match (by, end) {
            (Wisher::User { .. }, End::There(path, modified_us)) => {
                file.path = Some(path);
                file.done = file.offer.bytes;
                file.modified_us = Some(if file.is_in_store { 0 } else { modified_us });
                self.set_state(core, None, file, FileState::Complete);
            }
            (Wisher::User { .. }, End::Failed(why)) => self.fail(core, file, why),
            (Wisher::User { .. }, End::Slow) => {
                unreachable!("a file that the user has asked for has no pace")
            }
            // The store now has another place for an offer that was only a path.
            (Wisher::Prefetch(_), End::There(..)) if file.path.is_some() => self.lookups.forget_all(),
            (Wisher::Prefetch(_), End::There(..)) => {}
            (Wisher::Prefetch(unasked), End::Failed(why)) => {
                log::debug!("gave up file {}, which was fetched unasked: {why}", file.number);
                self.prefetch.note_missed(unasked.class, file.number);
            }
            (Wisher::Prefetch(_), End::Slow) => self.prefetch.rest(core.now),
        }
    }

    /// Stops an offer's download, and deletes what has arrived of it, also in an earlier attempt.
    pub(super) fn discard(&mut self, core: &Core, file: &FileReport) {
        self.tasks.extend(self.transfers.drop_wishes(|wish| wish.file.number == file.number));
        let has_part = match file.state {
            FileState::Running => true,
            FileState::Failed => file.from != core.config.name,
            FileState::Offered | FileState::Complete | FileState::Cancelled => false,
        };
        if has_part {
            let target = if file.is_in_store {
                self.shelves.target(file.offer.hash, Shelf::Kept, Margin::Unchecked)
            } else {
                Target::User { path: file.path.clone(), former: None }
            };
            self.tasks.push_back(FileTask::DiscardParts { target, offer: file.offer.clone() });
        }
    }
}

/// Tells the user how a download does, for each offer that waits for it.
fn report_progress(core: &mut Core, wishes: &mut VecDeque<Wish>, incoming: &mut IncomingFile) {
    let mut speed = incoming.poll_speed(core.now);
    if incoming.is_finishing || incoming.lacks_source() {
        speed = None;
    }
    let follows = incoming.rival().and_then(|rival| core.endpoint.name_of(rival));
    for Wish { file, .. } in wishes.iter_mut().filter(|wish| wish.is_asked()) {
        if speed.is_some() || file.lacks_source != incoming.lacks_source() || file.follows != follows {
            file.follows = follows;
            file.done = incoming.download.done();
            // The rest will come from whoever ends first, so this rate would promise far too long a wait.
            file.bytes_per_s = speed.filter(|_| !incoming.has_company(core.now));
            file.lacks_source = incoming.lacks_source();
            core.emit(SessionEvent::File { re: None, file: Box::new(file.clone()) });
        }
    }
}
