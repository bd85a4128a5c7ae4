//! Fetches files unasked, so that they are there when their authors are not.
//!
//! Other people's small files come first. Then come the user's own from her other computers, which are kept. Large ones come last,
//! and only where that is quick. The next file begins once the others have requested all their pieces, or wait for a member.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury_model::records::files::{Company, FileClass, FileQuery, Shelf, WantedFile, Wishes};
use decury_model::{FileHash, FileReport, StoreTask};

use super::incoming::{IncomingFile, candidates};
use super::sharing::Arriving;
use super::shelves::{SPARE, Shelves};
use super::suspects::Suspects;
use super::task::FileTask;
use super::wanted::{Step, Walk};
use crate::session::context::Core;

/// Sets the numbers of these tasks apart from those of offers.
const UNASKED: u32 = 1 << 31;
/// The number of files on their way. So many photos fill the largest window.
const FETCHES_MAX: usize = 16;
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
    /// The files on their way, in the order of their beginning.
    fetches: Vec<Fetch>,
    /// The number of fetches so far.
    count: u32,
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
    shelf: Shelf,
    /// Whether the user has asked for the same file since.
    is_awaited: bool,
    suspects: Suspects,
    /// `None` until the disk has begun.
    incoming: Option<IncomingFile>,
    /// Since when the file has had the line for itself, and how much was there then.
    judged_from: Option<(Instant, u64)>,
}

impl Fetch {
    fn begin(&self, shelves: &Shelves) -> FileTask {
        let (number, offer) = (self.file.number, self.file.offer.clone());
        FileTask::Begin {
            number,
            target: shelves.target(offer.hash, self.shelf, SPARE),
            offer,
            sources: Vec::new(),
        }
    }

    /// Whether the next file may begin.
    fn leaves_room(&self) -> bool {
        self.incoming.as_ref().is_some_and(|it| it.download.has_requested_all() || it.rival().is_some())
    }

    /// Whether it is a large file that lags behind its pace. The time in which it leaves the line to others does not count.
    fn judge(&mut self, now: Instant) -> bool {
        let is_judged = self.class == FileClass::Large && !self.is_awaited;
        let Some(incoming) =
            self.incoming.as_ref().filter(|it| is_judged && !it.is_held_back() && !it.is_finishing)
        else {
            self.judged_from = None;
            return false;
        };
        let done = incoming.download.done();
        let (since, before) = *self.judged_from.get_or_insert((now, done));
        let due = self.file.offer.bytes as f64 * now.since(since).div_duration_f64(LARGE_WITHIN);
        now.since(since) >= JUDGED_AFTER && (done.saturating_sub(before) as f64) < due
    }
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
            fetches: Vec::new(),
            count: 0,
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

    /// Leaves out the files that are no longer wanted. Returns the tasks that end those on their way.
    pub(super) fn skip(&mut self, is_it: impl Fn(u32, FileHash) -> bool) -> Vec<FileTask> {
        for walk in self.walks.values_mut() {
            walk.skip(|wanted| is_it(wanted.file.number, wanted.file.offer.hash));
        }
        let is_finishing =
            |fetch: &Fetch| fetch.incoming.as_ref().is_some_and(|incoming| incoming.is_finishing);
        let ended = self
            .fetches
            .extract_if(.., |fetch| is_it(fetch.number, fetch.file.offer.hash) && !is_finishing(fetch));
        ended.map(|fetch| FileTask::Discard { number: fetch.file.number, part: None }).collect()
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
        let has_room = self.fetches.len() < FETCHES_MAX && self.fetches.iter().all(Fetch::leaves_room);
        if !has_room || self.nodes.is_empty() || shelves.cache_limit() == 0 {
            return None;
        }
        for (&class, walk) in &mut self.walks {
            let missed = self.missed.entry(class).or_default();
            let is_resting = class == FileClass::Large && self.rests_until.is_some();
            while !is_resting && (class == FileClass::Own || missed.len() < MISSED_MAX) {
                match walk.step(core.offer_numbers.last()) {
                    Step::File(wanted) => {
                        let (number, hash) = (wanted.file.number, wanted.file.offer.hash);
                        let is_fetched = self.fetches.iter().any(|fetch| fetch.file.offer.hash == hash);
                        if missed.contains(&number)
                            || is_fetched
                            || is_coming(hash)
                            || shelves.is_pinned(hash)
                        {
                            continue;
                        }
                        if candidates(core, &wanted.file).is_empty() {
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
        self.count = self.count.wrapping_add(1);
        let (number, hash, present) = (UNASKED | self.count, file.offer.hash, copy.map(|copy| copy.shelf));
        let is_kept = class == FileClass::Own || present == Some(Shelf::Kept);
        let fetch = Fetch {
            number: file.number,
            file: FileReport { number, ..file },
            class,
            shelf: if is_kept { Shelf::Kept } else { Shelf::Cache },
            is_awaited: false,
            suspects: Suspects::default(),
            incoming: None,
            judged_from: None,
        };
        let task = match (class, present) {
            (FileClass::Own, Some(Shelf::Cache)) => {
                shelves.keep(number, hash, shelves.path(hash, Shelf::Cache))
            }
            _ => fetch.begin(shelves),
        };
        self.fetches.push(fetch);
        task
    }

    /// Returns the fetch that the tasks with this number belong to.
    fn with_number(&mut self, number: u32) -> Option<&mut Fetch> {
        self.fetches.iter_mut().find(|fetch| fetch.file.number == number)
    }

    fn take(&mut self, number: u32) -> Option<Fetch> {
        self.fetches.extract_if(.., |fetch| fetch.file.number == number).next()
    }

    /// Handles that the disk has begun a file. Returns the task that deletes it, if it is no longer wanted.
    pub(super) fn handle_begun(&mut self, now: Instant, number: u32, done: u64) -> Option<FileTask> {
        let Some(fetch) = self.with_number(number) else {
            return Some(FileTask::Discard { number, part: None });
        };
        fetch.incoming = Some(IncomingFile::new(now, &fetch.file, done, fetch.suspects.clone()));
        None
    }

    /// Handles that a file has arrived with another content. Returns the task that begins it anew, or that ends it.
    pub(super) fn handle_spoiled(&mut self, core: &Core, shelves: &Shelves, number: u32) -> FileTask {
        log::warn!("a file that was fetched unasked has arrived with another content");
        if let Some(fetch) = self.with_number(number)
            && let Some(suspects) =
                fetch.incoming.take().and_then(|incoming| incoming.blame(core, &fetch.file))
        {
            fetch.suspects = suspects;
            return fetch.begin(shelves);
        }
        self.give_up(number)
    }

    pub(super) fn arriving(&mut self) -> impl Iterator<Item = Arriving<'_>> {
        self.fetches.iter_mut().filter_map(|Fetch { file, incoming, is_awaited, .. }| {
            Some(Arriving { incoming: incoming.as_mut()?, file, is_asked: *is_awaited })
        })
    }

    /// Whether the file with this hash is on its way.
    pub(super) fn has(&self, hash: FileHash) -> bool {
        self.fetches.iter().any(|fetch| fetch.file.offer.hash == hash)
    }

    pub(super) fn incoming_of(&mut self, hash: FileHash) -> Option<&mut IncomingFile> {
        self.fetches.iter_mut().find(|fetch| fetch.file.offer.hash == hash)?.incoming.as_mut()
    }

    /// Notes for which files the user waits.
    pub(super) fn note_awaited(&mut self, is_awaited: impl Fn(FileHash) -> bool) {
        for fetch in &mut self.fetches {
            let was_awaited = std::mem::replace(&mut fetch.is_awaited, is_awaited(fetch.file.offer.hash));
            if fetch.is_awaited && !was_awaited {
                fetch.incoming.iter_mut().for_each(IncomingFile::hurry);
            }
        }
    }

    /// Ends the fetch with this number, whose file is there. Returns the number of its offer, if the file has come from a node.
    pub(super) fn finish(&mut self, core: &mut Core, number: u32) -> Option<u32> {
        let fetch = self.take(number)?;
        fetch.incoming?.say_complete(core, &fetch.file);
        Some(fetch.number)
    }

    /// Ends the fetch with this number, which has failed. Returns the task that deletes what has arrived.
    pub(super) fn give_up(&mut self, number: u32) -> FileTask {
        if let Some(fetch) = self.take(number) {
            self.missed.entry(fetch.class).or_default().insert(fetch.number);
        }
        FileTask::Discard { number, part: None }
    }

    /// Returns what the disk has to do. A fetch ends once all nodes in reach lack its file, or have been silent for long.
    ///
    /// A large one also ends if it is slow.
    pub(super) fn pump(&mut self, core: &Core) -> Vec<FileTask> {
        if self.rests_until.take_if(|until| *until <= core.now).is_some() {
            self.walks.entry(FileClass::Large).or_default().restart_all();
        }
        let (mut tasks, mut lacking, mut slow) = (Vec::new(), Vec::new(), Vec::new());
        for fetch in &mut self.fetches {
            let (number, Some(incoming)) = (fetch.file.number, &mut fetch.incoming) else { continue };
            tasks.extend(incoming.poll_tasks(core.now, number));
            if incoming.lacks_source() && !incoming.may_be_busy(core.now) {
                lacking.push(number);
            } else if fetch.judge(core.now) {
                slow.push(number);
            }
        }
        tasks.extend(lacking.into_iter().map(|number| self.give_up(number)));
        for number in slow {
            self.take(number);
            self.rests_until = Some(core.now + REST_FOR);
            tasks.push(FileTask::Discard { number, part: None });
        }
        tasks
    }

    /// Returns how many of the user's own files no node has given, once all have had their turn.
    pub(super) fn lacking_own(&self) -> Option<usize> {
        let is_fetching = self.fetches.iter().any(|fetch| fetch.class == FileClass::Own);
        let is_done = self.walks.get(&FileClass::Own).is_some_and(Walk::is_done) && !is_fetching;
        is_done.then(|| self.missed.get(&FileClass::Own).map_or(0, BTreeSet::len))
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        let fetches = self.fetches.iter().filter_map(|fetch| fetch.incoming.as_ref()?.timeout());
        fetches.chain(self.rests_until).min()
    }
}
