//! Fetches files unasked, so that they are there when their authors are not.
//!
//! Other people's small files come first. Then come the user's own from her other computers, which are kept. Large ones come last,
//! and only where that is quick. The next file begins once the others have requested all their pieces, or wait for a member.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury_model::records::files::{Company, FileClass, FileQuery, Shelf, WantedFile, Wishes};
use decury_model::{FileReport, StoreTask};

use super::incoming::{IncomingFile, candidates};
use super::shelves::Shelves;
use super::transfers::{Transfer, Transfers};
use super::wanted::{Step, Walk};
use super::wish::{Unasked, Wish, Wisher};
use crate::session::context::Core;

/// The number of files on their way. So many photos fill the largest window.
const FETCHES_MAX: usize = 16;
/// The number of other people's files that may fail before the rest waits for another node. Each costs a round trip.
const MISSED_MAX: usize = 1_000;
/// The time in which no large file begins after a slow one.
const REST_FOR: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
pub(super) struct Prefetch {
    walks: BTreeMap<FileClass, Walk>,
    /// The offers whose files none of these nodes has given.
    missed: BTreeMap<FileClass, BTreeSet<u32>>,
    nodes: BTreeSet<Incarnation>,
    company: Company,
    /// When large files may begin again.
    rests_until: Option<Instant>,
}

/// Returns the class of a transfer that has begun unasked.
fn class_of(transfer: &Transfer) -> Option<FileClass> {
    transfer.wishes().find_map(|wish| match &wish.by {
        Wisher::Prefetch(unasked) => Some(unasked.class),
        Wisher::User { .. } => None,
    })
}

/// Whether the next file may begin.
fn has_room(transfers: &Transfers) -> bool {
    let unasked = || transfers.iter().filter(|transfer| class_of(transfer).is_some());
    let leaves_room = |it: &IncomingFile| it.download.has_requested_all() || it.rival().is_some();
    unasked().count() < FETCHES_MAX && unasked().all(|transfer| transfer.incoming().is_some_and(leaves_room))
}

impl Prefetch {
    pub(super) fn new() -> Prefetch {
        let classes = [FileClass::Small, FileClass::Own, FileClass::Large];
        Prefetch {
            walks: classes.map(|class| (class, Walk::default())).into(),
            missed: BTreeMap::new(),
            nodes: BTreeSet::new(),
            company: Company::default(),
            rests_until: None,
        }
    }

    /// Notes which nodes are in the user's groups, and whose files the cache takes. A new node may have what the others lack.
    pub(super) fn look(&mut self, core: &Core) {
        let views = core.endpoint.groups().into_iter().filter_map(|group| core.endpoint.view(group));
        let members = views.flat_map(|view| view.members).map(|member| member.id.incarnation);
        let mut nodes = BTreeSet::from_iter(members.chain(core.devices.nodes.keys().copied()));
        nodes.remove(&core.endpoint.incarnation());
        let listed = core.people.iter().filter(|(_, key)| core.shares_a_group(*key));
        let company = Company {
            // A visitor's host has the files of groups.
            groups: if core.config.host.is_none() {
                core.rosters.groups().collect()
            } else {
                BTreeSet::new()
            },
            users: listed.map(|(user, _)| user).collect(),
            blocked: core.people.blocked(),
        };
        if !nodes.is_subset(&self.nodes) || company != self.company {
            self.missed.clear();
            self.restart_all();
        }
        self.nodes = nodes;
        self.company = company;
    }

    /// Notes that there are new offers.
    pub(super) fn restart(&mut self) {
        self.walks.values_mut().for_each(Walk::restart);
    }

    /// Notes that older files may fit now.
    pub(super) fn restart_all(&mut self) {
        self.walks.values_mut().for_each(Walk::restart_all);
    }

    /// Leaves out the files that are no longer wanted.
    pub(super) fn skip(&mut self, is_it: impl Fn(&FileReport) -> bool) {
        for walk in self.walks.values_mut() {
            walk.skip(|wanted| is_it(&wanted.file));
        }
    }

    pub(super) fn handle_wanted(&mut self, class: FileClass, files: Vec<WantedFile>) {
        self.walks.entry(class).or_default().handle_answer(files);
    }

    /// Returns the next file to begin, or asks the store for it.
    pub(super) fn advance(
        &mut self,
        core: &mut Core,
        shelves: &Shelves,
        transfers: &Transfers,
    ) -> Option<Wish> {
        if self.rests_until.take_if(|until| *until <= core.now).is_some() {
            self.walks.entry(FileClass::Large).or_default().restart_all();
        }
        if !shelves.exist() || !has_room(transfers) {
            return None;
        }
        let takes_others = shelves.cache_limit() > 0 && !self.nodes.is_empty();
        for (&class, walk) in &mut self.walks {
            let missed = self.missed.entry(class).or_default();
            let may_begin = |missed: usize| match class {
                FileClass::Own => true,
                FileClass::Small => takes_others && missed < MISSED_MAX,
                FileClass::Large => takes_others && missed < MISSED_MAX && self.rests_until.is_none(),
            };
            while may_begin(missed.len()) {
                match walk.step(core.offer_numbers.last()) {
                    Step::File(wanted) => {
                        let WantedFile { file, copy, .. } = *wanted;
                        let hash = file.offer.hash;
                        if missed.contains(&file.number) || transfers.has(hash) || shelves.is_pinned(hash) {
                            continue;
                        }
                        let may_be_here = class == FileClass::Own && (copy.is_some() || file.is_there());
                        if !may_be_here && candidates(core, &file).is_empty() {
                            missed.insert(file.number);
                            continue;
                        }
                        let shelf = match class {
                            FileClass::Own => Shelf::Kept,
                            FileClass::Small | FileClass::Large => {
                                copy.map_or(Shelf::Cache, |copy| copy.shelf)
                            }
                        };
                        return Some(Wish { file, by: Wisher::Prefetch(Unasked::new(class, shelf)) });
                    }
                    Step::Ask(above, before) => {
                        let (limit, company) = (shelves.cache_limit(), self.company.clone());
                        let wishes = Wishes { class, above, before, limit, company };
                        core.journal.request(StoreTask::Files(FileQuery::Wanted(Box::new(wishes))));
                        return None;
                    }
                    Step::Wait => return None,
                    Step::Done => break,
                }
            }
        }
        None
    }

    /// Notes that no node in reach has given the file with this number.
    pub(super) fn note_missed(&mut self, class: FileClass, number: u32) {
        self.missed.entry(class).or_default().insert(number);
    }

    /// Notes that a large file has come too slowly.
    pub(super) fn rest(&mut self, now: Instant) {
        self.rests_until = Some(now + REST_FOR);
    }

    /// Returns how many of the user's own files no node has given, once all have had their turn.
    pub(super) fn lacking_own(&self, transfers: &Transfers) -> Option<usize> {
        let is_fetching = transfers.iter().any(|transfer| class_of(transfer) == Some(FileClass::Own));
        let is_done = self.walks.get(&FileClass::Own).is_some_and(Walk::is_done) && !is_fetching;
        is_done.then(|| self.missed.get(&FileClass::Own).map_or(0, BTreeSet::len))
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        self.rests_until
    }
}
