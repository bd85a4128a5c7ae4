//! The few offers and hashes that the session has lately asked the store about.
//!
//! An answer may be older than a change that the session has made since its question. So changed offers stay here and count
//! before any answer, and a hash that has changed is asked for again.

use std::collections::BTreeMap;
use std::path::Path;

use decury::base::recent::Recent;
use decury_model::records::files::{Content, FileQuery, OfferChoice};
use decury_model::records::journal_record::StoreTrouble;
use decury_model::{FileHash, FileReport, StoreTask};

use crate::session::context::Core;

const OFFERS_MAX: usize = 256;
/// The number of hashes for which the store works at once. Other nodes can ask for any.
const ASKED_MAX: usize = 16;
const CONTENTS_MAX: usize = 4 * ASKED_MAX;

pub(super) type Offers = Result<Vec<FileReport>, StoreTrouble>;

#[derive(Clone, Debug)]
pub(super) struct Lookups {
    offers: Recent<u32, FileReport>,
    /// The questions about offers, each with its answer once that has come.
    choices: BTreeMap<OfferChoice, Option<Offers>>,
    contents: Recent<FileHash, Content>,
    /// The questions about hashes, each with whether its answer will still be true.
    asked: BTreeMap<FileHash, bool>,
}

impl Lookups {
    pub(super) fn new() -> Lookups {
        Lookups {
            offers: Recent::new(OFFERS_MAX),
            choices: BTreeMap::new(),
            contents: Recent::new(CONTENTS_MAX),
            asked: BTreeMap::new(),
        }
    }

    /// Returns the chosen offers, or else asks the store for them.
    pub(super) fn offers(&mut self, core: &mut Core, choice: OfferChoice) -> Option<Offers> {
        if let OfferChoice::Number(number) = choice
            && let Some(file) = self.offers.get(&number)
        {
            return Some(Ok(vec![file.clone()]));
        }
        match self.choices.get(&choice) {
            Some(Some(_)) => self.choices.remove(&choice).flatten(),
            Some(None) => None,
            None => {
                self.choices.insert(choice.clone(), None);
                core.journal.request(StoreTask::Files(FileQuery::Offers(choice)));
                None
            }
        }
    }

    pub(super) fn handle_offers(&mut self, choice: OfferChoice, mut offers: Offers, kept: &Path) {
        for file in offers.iter_mut().flatten() {
            if let Some(known) = self.offers.get(&file.number) {
                *file = FileReport { from: file.from, to: file.to, ..known.clone() };
            }
            file.locate(kept);
        }
        if let (OfferChoice::Number(number), Ok([file])) = (&choice, offers.as_deref()) {
            self.offers.insert(*number, file.clone());
            self.choices.remove(&choice);
        } else {
            self.choices.insert(choice, Some(offers));
        }
    }

    /// Notes an offer that has come with a message. Returns false if it is known already.
    pub(super) fn note_new(&mut self, file: &FileReport) -> bool {
        let is_new = !self.offers.contains(&file.number);
        if is_new {
            self.offers.insert(file.number, file.clone());
        }
        is_new
    }

    /// Notes the user's own offer, or a new state.
    pub(super) fn note(&mut self, file: &FileReport) {
        self.offers.insert(file.number, file.clone());
        self.note_change(file.offer.hash);
    }

    pub(super) fn forget(&mut self, file: &FileReport) {
        self.offers.remove(&file.number);
        self.note_change(file.offer.hash);
    }

    /// Notes that the kept copy of a hash is gone.
    pub(super) fn lose_copy(&mut self, hash: FileHash) {
        let numbers =
            self.offers.iter().filter(|(_, file)| file.offer.hash == hash).map(|(number, _)| *number);
        for number in Vec::from_iter(numbers) {
            self.offers.get_mut(&number).into_iter().for_each(FileReport::lose_copy);
        }
        self.note_change(hash);
    }

    /// Forgets all, because authors or conversations have other names.
    pub(super) fn forget_all(&mut self) {
        self.offers = Recent::new(OFFERS_MAX);
        self.forget_contents();
        self.choices.retain(|_, answer| answer.is_none());
        self.asked.values_mut().for_each(|is_true| *is_true = false);
    }

    /// Notes that the offers or the copies of a hash have changed.
    pub(super) fn note_change(&mut self, hash: FileHash) {
        self.contents.remove(&hash);
        self.choices.retain(|_, answer| answer.is_none());
        self.asked.entry(hash).and_modify(|is_true| *is_true = false);
    }

    /// Returns what is known about a hash. Otherwise it asks the store, if that has room for another question.
    pub(super) fn content(&mut self, core: &mut Core, hash: FileHash) -> Option<&mut Content> {
        if !self.contents.contains(&hash) && !self.asked.contains_key(&hash) && self.asked.len() < ASKED_MAX {
            self.asked.insert(hash, true);
            core.journal.request(StoreTask::Files(FileQuery::Content(hash)));
        }
        self.contents.get_mut(&hash)
    }

    pub(super) fn known_content(&self, hash: FileHash) -> Option<&Content> {
        self.contents.get(&hash)
    }

    pub(super) fn forget_contents(&mut self) {
        self.contents = Recent::new(CONTENTS_MAX);
    }

    pub(super) fn handle_content(&mut self, hash: FileHash, content: Content) {
        if self.asked.remove(&hash) == Some(true) {
            self.contents.insert(hash, content);
        }
    }
}
