//! Fetches files unasked, one at a time, so that they are there when their authors are not.
//!
//! Other people's small files come first. Then come the user's own from her other computers, which are kept. Large ones come last,
//! and only where that is quick.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury_model::records::files::{Company, FileClass, FileQuery, Shelf, WantedFile, Wishes};
use decury_model::{FileHash, FileReport, StoreTask};

use super::incoming::{IncomingFile, sources};
use super::shelves::{SPARE, Shelves};
use super::task::FileTask;
use super::wanted::{Step, Walk};
use crate::session::context::Core;

/// Sets the numbers of these tasks apart from those of offers.
const UNASKED: u32 = 1 << 31;
/// The number of other people's files that may fail before the rest waits for another node. Each costs a round trip.
const MISSED_MAX: usize = 1_000;
/// A large file must come at the pace of a whole one in a minute, from its fifth second on.
const LARGE_WITHIN: Duration = Duration::from_secs(60);
const JUDGED_AFTER: Duration = Duration::from_secs(5);
/// The time in which no large file begins after a slow one.
const REST_FOR: Duration = Duration::from_secs(600);

#[derive(Clone, Debug)]
pub(super) struct Prefetch {
    walks: BTreeMap<FileClass, Walk>,
    fetch: Option<Fetch>,
    /// The number of fetches so far.
    fetches: u32,
    /// The offers whose files none of these nodes has given.
    missed: BTreeMap<FileClass, BTreeSet<u32>>,
    nodes: BTreeSet<Incarnation>,
    company: Company,
    /// When large files may begin again.
    rests_until: Option<Instant>,
}

#[derive(Clone, Debug)]
struct Fetch {
    /// The offer, under the number of the tasks.
    file: FileReport,
    /// The offer's own number.
    number: u32,
    class: FileClass,
    /// `None` until the disk has begun.
    incoming: Option<IncomingFile>,
    /// Since when the file has had the line for itself, and how much was there then.
    judged_from: Option<(Instant, u64)>,
}

/// Whether a task with this number belongs to a fetch.
pub(super) fn is_unasked(number: u32) -> bool {
    number & UNASKED != 0
}

impl Prefetch {
    pub(super) fn new() -> Prefetch {
        let classes = [FileClass::Small, FileClass::Own, FileClass::Large];
        Prefetch {
            walks: classes.map(|class| (class, Walk::default())).into(),
            fetch: None,
            fetches: 0,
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
        let listed = core.people.iter().filter(|(_, key)| core.rosters.lists(*key));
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

    /// Leaves out the files that are no longer wanted. Returns the task that ends the present one, if it is among them.
    pub(super) fn skip(&mut self, is_it: impl Fn(u32, FileHash) -> bool) -> Option<FileTask> {
        for walk in self.walks.values_mut() {
            walk.skip(|wanted| is_it(wanted.file.number, wanted.file.offer.hash));
        }
        let is_finishing =
            |fetch: &Fetch| fetch.incoming.as_ref().is_some_and(|incoming| incoming.is_finishing);
        let fetch =
            self.fetch.take_if(|fetch| is_it(fetch.number, fetch.file.offer.hash) && !is_finishing(fetch))?;
        Some(FileTask::Discard { number: fetch.file.number, part: None })
    }

    pub(super) fn handle_wanted(&mut self, class: FileClass, files: Vec<WantedFile>) {
        self.walks.entry(class).or_default().handle_answer(files);
    }

    /// Begins the next file, or asks the store for it. `is_coming` says whether the user downloads a hash.
    pub(super) fn advance(
        &mut self,
        core: &mut Core,
        shelves: &mut Shelves,
        is_coming: impl Fn(FileHash) -> bool,
    ) -> Option<FileTask> {
        if self.fetch.is_some() || self.nodes.is_empty() || shelves.cache_limit() == 0 {
            return None;
        }
        for (&class, walk) in &mut self.walks {
            let missed = self.missed.entry(class).or_default();
            let is_resting = class == FileClass::Large && self.rests_until.is_some();
            while !is_resting && (class == FileClass::Own || missed.len() < MISSED_MAX) {
                match walk.step(core.offer_numbers.last()) {
                    Step::File(wanted) => {
                        let (number, hash) = (wanted.file.number, wanted.file.offer.hash);
                        if missed.contains(&number) || is_coming(hash) || shelves.is_pinned(hash) {
                            continue;
                        }
                        if sources(core, &wanted.file).is_empty() {
                            missed.insert(number);
                            continue;
                        }
                        return Some(self.begin(shelves, class, *wanted));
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

    fn begin(&mut self, shelves: &mut Shelves, class: FileClass, wanted: WantedFile) -> FileTask {
        let WantedFile { file, copy, .. } = wanted;
        self.fetches = self.fetches.wrapping_add(1);
        let (number, offer) = (UNASKED | self.fetches, file.offer.clone());
        let (hash, shelf) = (offer.hash, copy.map(|copy| copy.shelf));
        let file_number = file.number;
        self.fetch = Some(Fetch {
            file: FileReport { number, ..file },
            number: file_number,
            class,
            incoming: None,
            judged_from: None,
        });
        let shelf = match (class, shelf) {
            (FileClass::Own, Some(Shelf::Cache)) => {
                return shelves.keep(number, hash, shelves.path(hash, Shelf::Cache));
            }
            (FileClass::Own, _) | (_, Some(Shelf::Kept)) => Shelf::Kept,
            _ => Shelf::Cache,
        };
        FileTask::Begin { number, target: shelves.target(hash, shelf, SPARE), offer, sources: Vec::new() }
    }

    /// Returns the transfer that the tasks with this number belong to.
    pub(super) fn with_number(&mut self, number: u32) -> Option<(&mut Option<IncomingFile>, &FileReport)> {
        let Fetch { file, incoming, .. } = self.fetch.as_mut().filter(|fetch| fetch.file.number == number)?;
        Some((incoming, file))
    }

    /// Returns the transfer, if there is one.
    pub(super) fn incoming(&mut self) -> Option<(&mut IncomingFile, &FileReport)> {
        let Fetch { file, incoming, .. } = self.fetch.as_mut()?;
        Some((incoming.as_mut()?, file))
    }

    pub(super) fn transfer(&self) -> Option<&IncomingFile> {
        self.fetch.as_ref()?.incoming.as_ref()
    }

    /// Returns the hash of the file that is on its way.
    pub(super) fn hash(&self) -> Option<FileHash> {
        self.fetch.as_ref().map(|fetch| fetch.file.offer.hash)
    }

    /// Ends the fetch with this number, whose file is there. Returns the number of its offer, if the file has come from a node.
    pub(super) fn finish(&mut self, core: &mut Core, number: u32) -> Option<u32> {
        let fetch = self.fetch.take_if(|fetch| fetch.file.number == number)?;
        fetch.incoming?.say_complete(core, &fetch.file);
        Some(fetch.number)
    }

    /// Ends the fetch with this number, which has failed. Returns the task that deletes what has arrived.
    pub(super) fn give_up(&mut self, number: u32) -> FileTask {
        if let Some(fetch) = self.fetch.take_if(|fetch| fetch.file.number == number) {
            self.missed.entry(fetch.class).or_default().insert(fetch.number);
        }
        FileTask::Discard { number, part: None }
    }

    /// Continues the transfer. It ends once all nodes in reach lack the file, or have been silent for long.
    ///
    /// A large one also ends if it is slow, unless the user `waits` for it.
    pub(super) fn pump(&mut self, core: &mut Core, is_its_turn: bool, waits: bool) -> Vec<FileTask> {
        if self.rests_until.take_if(|until| *until <= core.now).is_some() {
            self.walks.entry(FileClass::Large).or_default().restart_all();
        }
        let Some(Fetch { file, class, incoming: Some(incoming), judged_from, .. }) = &mut self.fetch else {
            return Vec::new();
        };
        let (number, mut tasks) = (file.number, incoming.pump(core, file, is_its_turn));
        if incoming.lacks_source() && !incoming.may_be_busy(core.now) {
            tasks.push(self.give_up(number));
            return tasks;
        }
        let is_judged = *class == FileClass::Large && is_its_turn && !waits && !incoming.is_finishing;
        if !is_judged {
            *judged_from = None;
            return tasks;
        }
        let done = incoming.download.done();
        let (since, before) = *judged_from.get_or_insert((core.now, done));
        let spent = core.now.since(since);
        let due = file.offer.bytes as f64 * spent.div_duration_f64(LARGE_WITHIN);
        if spent >= JUDGED_AFTER && (done.saturating_sub(before) as f64) < due {
            self.fetch = None;
            self.rests_until = Some(core.now + REST_FOR);
            tasks.push(FileTask::Discard { number, part: None });
        }
        tasks
    }

    /// Returns how many of the user's own files no node has given, once all have had their turn.
    pub(super) fn lacking_own(&self) -> Option<usize> {
        let is_fetching = self.fetch.as_ref().is_some_and(|fetch| fetch.class == FileClass::Own);
        let is_done = self.walks.get(&FileClass::Own).is_some_and(Walk::is_done) && !is_fetching;
        is_done.then(|| self.missed.get(&FileClass::Own).map_or(0, BTreeSet::len))
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        self.transfer().and_then(IncomingFile::timeout).into_iter().chain(self.rests_until).min()
    }
}
