//! Finds out whether a file on this computer is still what was offered. Any copy can be wrong, the author's too.
//!
//! The disk hashes a file before the user gets it, and when another node complains. A damaged copy is no longer passed on, but
//! stays until a good one replaces it.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury_model::records::files::{Content, CopyNews, FileRecord, OfferChoice, Shelf};
use decury_model::{FileHash, FileReport, FileState, JournalRecord, Notice, SessionEvent};

use super::Files;
use super::task::{FilePlace, FileTask, Unread};
use crate::session::context::Core;

/// The number of hashes whose checks are remembered.
const REMEMBERED_MAX: usize = 1_024;
/// The time in which further complaints about one file cause no check.
const COMPLAINT_EVERY: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub(super) struct Checks {
    /// When each copy that has proved sound in this run was last changed. It need not be read again while that holds.
    sound: Recent<FileHash, u64>,
    complained_at: Recent<FileHash, Instant>,
    /// The user's files that are damaged or gone, each with the notice that says so.
    told: Recent<FileHash, Notice>,
    /// The numbers of the files that a page waits to read, until the store has answered.
    pub(super) unlocated: BTreeSet<u32>,
    /// The same for those whose copies the disk checks.
    locating: BTreeMap<FileHash, BTreeSet<u32>>,
}

impl Checks {
    pub(super) fn new() -> Checks {
        Checks {
            sound: Recent::new(REMEMBERED_MAX),
            complained_at: Recent::new(REMEMBERED_MAX),
            told: Recent::new(REMEMBERED_MAX),
            unlocated: BTreeSet::new(),
            locating: BTreeMap::new(),
        }
    }

    pub(super) fn task(&self, hash: FileHash, place: FilePlace) -> FileTask {
        let sound_at = self.sound.get(&hash).copied().filter(|_| place.is_in_store());
        FileTask::Check { hash, place, sound_at }
    }

    /// Notes that the copy of a hash is sound, as it was at this time.
    pub(super) fn note_sound(&mut self, hash: FileHash, modified_us: u64) {
        self.sound.insert(hash, modified_us);
    }

    /// Returns the task for a node's complaint, unless there has just been one.
    pub(super) fn complain(&mut self, now: Instant, hash: FileHash, place: FilePlace) -> Option<FileTask> {
        if self.complained_at.get(&hash).is_some_and(|at| now < *at + COMPLAINT_EVERY) {
            return None;
        }
        self.complained_at.insert(hash, now);
        self.sound.remove(&hash);
        Some(self.task(hash, place))
    }

    /// Tells the user once that a node wants a file of hers which has changed or moved before it could be copied in.
    pub(super) fn report_lost(&mut self, core: &mut Core, content: &Content) {
        let is_original = |file: &&FileReport| {
            file.from == core.config.name
                && file.state == FileState::Offered
                && !file.is_in_store
                && file.path.is_some()
        };
        if let Some(file) = content.offers.iter().map(|offer| &offer.file).find(is_original)
            && self.told.get(&file.offer.hash).is_none()
        {
            self.report_damaged(core, file.offer.hash, file.offer.name.clone());
        }
    }

    fn report_damaged(&mut self, core: &mut Core, hash: FileHash, name: String) {
        let notice = Notice::FileDamaged { name };
        self.told.insert(hash, notice.clone());
        core.notice(None, notice);
    }

    /// Ends that notice, since a good copy has come, or the file is no longer wanted.
    pub(super) fn end_damage(&mut self, core: &mut Core, hash: FileHash) {
        if let Some(notice) = self.told.get(&hash).cloned() {
            self.told.remove(&hash);
            core.emit(SessionEvent::Over(notice));
        }
    }
}

impl Files {
    /// Tells the server of a page where a file is. A copy is checked first, and then counts as used.
    pub(crate) fn locate(&mut self, core: &mut Core, number: u32) {
        let Some(offers) = self.lookups.offers(core, OfferChoice::Number(number)) else {
            self.checks.unlocated.insert(number);
            return;
        };
        match offers.unwrap_or_default().pop().filter(FileReport::is_there) {
            Some(FileReport { is_in_store: true, path: Some(path), offer, .. }) => {
                let waiting = self.checks.locating.entry(offer.hash).or_default();
                let is_first = waiting.is_empty();
                waiting.insert(number);
                if is_first {
                    let place = FilePlace { path, bytes: offer.bytes, modified_us: None };
                    self.tasks.push_back(self.checks.task(offer.hash, place));
                }
            }
            file => core.emit(SessionEvent::Copies(CopyNews::Place(number, file.and_then(|file| file.path)))),
        }
    }

    /// Handles the result of a check. That of a sound file has the time of its last change.
    pub(super) fn handle_checked(
        &mut self,
        core: &mut Core,
        hash: FileHash,
        place: FilePlace,
        result: Result<u64, Unread>,
    ) {
        match result {
            Ok(modified_us) if place.is_in_store() => self.checks.note_sound(hash, modified_us),
            Ok(_) => {}
            Err(why) => self.handle_unread(core, hash, &place, why),
        }
        if place.path == self.shelves.path(hash, Shelf::Kept)
            && let Some(numbers) = self.checks.locating.remove(&hash)
        {
            core.append(JournalRecord::File(FileRecord::Read(hash)));
            for number in numbers {
                let path = result.is_ok().then(|| place.path.clone());
                core.emit(SessionEvent::Copies(CopyNews::Place(number, path)));
            }
        }
        self.continue_after_check(hash, place, result.is_ok());
    }

    /// Handles that a place does not have a file.
    pub(super) fn handle_unread(&mut self, core: &mut Core, hash: FileHash, place: &FilePlace, why: Unread) {
        let is_kept = place.path == self.shelves.path(hash, Shelf::Kept);
        let shelf = if is_kept { Shelf::Kept } else { Shelf::Cache };
        match (place.is_in_store(), why) {
            (true, Unread::Missing) => self.lose_copy(core, FileRecord::CopyGone(hash, shelf), hash, shelf),
            (true, Unread::Changed) => self.handle_damaged(core, hash, shelf),
            (false, Unread::Changed) => self.forget_saved(core, hash, place),
            // A disk that is unplugged may come back.
            (false, Unread::Missing) | (_, Unread::Refused) => {
                if let Some(content) = self.lookups.content(core, hash) {
                    content.copy.take_if(|_| place.is_in_store());
                    let at_place =
                        content.offers.iter_mut().filter(|it| it.file.path.as_ref() == Some(&place.path));
                    at_place.for_each(|offer| offer.file.modified_us = None);
                    self.note_unread(core);
                }
            }
        }
    }

    fn handle_damaged(&mut self, core: &mut Core, hash: FileHash, shelf: Shelf) {
        let content = self.lookups.known_content(hash);
        if content.is_some_and(|content| content.is_damaged) {
            return;
        }
        log::warn!("the copy of a file is damaged");
        let mut offers = content.into_iter().flat_map(|content| &content.offers);
        if let Some(own) = offers.find(|offer| offer.file.from == core.config.name) {
            self.checks.report_damaged(core, hash, own.file.offer.name.clone());
            // Another person's file can wait until the user opens it, and leaves the line to the member who has complained.
            self.prefetch.restart_all();
        }
        self.lose_copy(core, FileRecord::Damaged(hash), hash, shelf);
    }

    /// Handles that a file has changed since the user has saved it. That may be a private edit.
    fn forget_saved(&mut self, core: &mut Core, hash: FileHash, place: &FilePlace) {
        let offers = self.lookups.content(core, hash).into_iter().flat_map(|content| &content.offers);
        let at_place = offers.filter(|it| it.file.is_there() && it.file.path.as_ref() == Some(&place.path));
        for file in Vec::from_iter(at_place.map(|offer| offer.file.clone())) {
            self.record_state(core, &FileReport { modified_us: None, ..file });
        }
    }
}
