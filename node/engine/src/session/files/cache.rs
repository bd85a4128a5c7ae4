//! Copies of small files, for the time when their author is gone. Those of groups are also served to other members.
//!
//! The cache has the latest offers that fit its limit, each under its hash. It fetches one at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use decury::base::id::Incarnation;
use decury::base::time::Instant;
use decury_model::{Chat, FileHash, FileOffer, FileReport, FileState};

use super::incoming::IncomingFile;
use super::known_files::KnownFiles;
use super::task::{FileReply, FileTask};
use crate::session::context::Core;

/// The size of the largest file that is fetched unasked.
const CACHED_MAX: u64 = 8_000_000;
/// Sets the numbers of the cache's tasks apart from those of the user's files.
const OF_CACHE: u32 = 1 << 31;

/// A cache's place and limit, and what an earlier run has left there.
#[derive(Clone, Debug, Default)]
pub struct CacheContents {
    /// The directory.
    pub directory: PathBuf,
    /// The limit in bytes.
    pub limit: u64,
    /// When each file was last changed, in microseconds since 1970.
    pub files: BTreeMap<FileHash, u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct FileCache {
    contents: CacheContents,
    fetch: Option<Fetch>,
    /// The number of fetches so far.
    fetches: u32,
    /// The files that none of these nodes has given.
    missed: BTreeSet<FileHash>,
    nodes: BTreeSet<Incarnation>,
}

#[derive(Clone, Debug)]
struct Fetch {
    /// The offer, under the number of the tasks.
    file: FileReport,
    /// `None` until the disk has begun.
    incoming: Option<IncomingFile>,
}

/// Whether a task with this number is the cache's.
pub(super) fn is_of_cache(number: u32) -> bool {
    number & OF_CACHE != 0
}

impl FileCache {
    pub(super) fn new(contents: CacheContents) -> FileCache {
        FileCache { contents, ..FileCache::default() }
    }

    fn path(&self, hash: FileHash) -> PathBuf {
        self.contents.directory.join(hash.to_string())
    }

    /// Returns the place of a copy, and when it was last changed.
    pub(super) fn get(&self, hash: FileHash) -> Option<(PathBuf, u64)> {
        Some((self.path(hash), *self.contents.files.get(&hash)?))
    }

    /// Deletes a copy.
    pub(super) fn evict(&mut self, hash: FileHash) -> Option<FileTask> {
        self.contents.files.remove(&hash)?;
        Some(FileTask::Delete { path: self.path(hash) })
    }

    /// Notes which nodes are in the user's groups. A new one may have what the others lack.
    pub(super) fn note_nodes(&mut self, nodes: BTreeSet<Incarnation>) -> bool {
        let has_new = !nodes.is_subset(&self.nodes);
        if has_new {
            self.missed.clear();
        }
        self.nodes = nodes;
        has_new
    }

    /// Returns the offers to keep, the latest first.
    fn wanted<'a>(&self, core: &Core, known: &'a KnownFiles) -> Vec<&'a FileReport> {
        let (mut wanted, mut room) = (Vec::new(), self.contents.limit);
        for file in known.iter().rev() {
            let is_from_company = match file.to {
                // A visitor's host has those.
                Chat::Group(group) => core.returns_to(group) && core.config.host.is_none(),
                // A stranger must not be able to fill the disk.
                Chat::User(_) => core.people.key(file.from).is_some_and(|key| core.rosters.lists(key)),
            };
            if is_from_company
                && file.from != core.config.name
                && file.state != FileState::Cancelled
                && (1..=CACHED_MAX.min(room)).contains(&file.offer.bytes)
                && !core.people.is_blocked(file.from, None)
            {
                room -= file.offer.bytes;
                wanted.push(file);
            }
        }
        wanted
    }

    /// Deletes what is no longer wanted, and begins to fetch the next file unless the user's own downloads come first.
    pub(super) fn plan(&mut self, core: &Core, known: &KnownFiles, may_fetch: bool) -> Vec<FileTask> {
        if self.contents.limit == 0 && self.contents.files.is_empty() {
            return Vec::new();
        }
        let (wanted, mut tasks) = (self.wanted(core, known), Vec::new());
        let hashes: BTreeSet<FileHash> = wanted.iter().map(|file| file.offer.hash).collect();
        let stale: Vec<FileHash> =
            self.contents.files.keys().copied().filter(|it| !hashes.contains(it)).collect();
        tasks.extend(stale.into_iter().filter_map(|hash| self.evict(hash)));
        self.missed.retain(|hash| hashes.contains(hash));
        let Some(fetch) = &self.fetch else {
            let is_lacking = |file: &&FileReport| {
                let hash = file.offer.hash;
                let is_coming = file.state == FileState::Running;
                !file.is_there() && !is_coming && self.get(hash).is_none() && !self.missed.contains(&hash)
            };
            if may_fetch && !self.nodes.is_empty() {
                let next = wanted.into_iter().find(is_lacking);
                tasks.extend(next.map(|file| self.begin(file)));
            }
            return tasks;
        };
        let is_needed =
            wanted.iter().any(|file| file.offer.hash == fetch.file.offer.hash && !file.is_there());
        if !is_needed && fetch.incoming.as_ref().is_some_and(|incoming| !incoming.is_finishing) {
            tasks.extend(self.give_up());
            tasks.extend(self.plan(core, known, may_fetch));
        }
        tasks
    }

    /// Returns an offer as the disk knows it.
    fn on_disk(&self, offer: &FileOffer) -> (Option<PathBuf>, FileOffer) {
        (Some(self.path(offer.hash)), FileOffer { name: offer.hash.to_string(), ..offer.clone() })
    }

    fn begin(&mut self, file: &FileReport) -> FileTask {
        self.fetches = self.fetches.wrapping_add(1);
        let (number, (path, offer)) = (OF_CACHE | self.fetches, self.on_disk(&file.offer));
        self.fetch = Some(Fetch { file: FileReport { number, ..file.clone() }, incoming: None });
        FileTask::Begin { number, path, former: None, offer }
    }

    fn give_up(&mut self) -> Option<FileTask> {
        let Fetch { file, .. } = self.fetch.take()?;
        self.missed.insert(file.offer.hash);
        let (path, offer) = self.on_disk(&file.offer);
        Some(FileTask::Discard { number: file.number, path, offer })
    }

    /// Returns the transfer, if there is one.
    pub(super) fn incoming(&mut self) -> Option<(&mut IncomingFile, &FileReport)> {
        let Fetch { file, incoming } = self.fetch.as_mut()?;
        Some((incoming.as_mut()?, file))
    }

    pub(super) fn transfer(&self) -> Option<&IncomingFile> {
        self.fetch.as_ref()?.incoming.as_ref()
    }

    /// Whether this content is on its way to the cache.
    pub(super) fn fetches(&self, hash: FileHash) -> bool {
        self.fetch.as_ref().is_some_and(|fetch| fetch.file.offer.hash == hash)
    }

    pub(super) fn is_fetching(&self) -> bool {
        self.fetch.is_some()
    }

    /// Handles an answer of the disk about the present fetch.
    pub(super) fn handle_reply(&mut self, core: &mut Core, reply: &FileReply) -> Option<FileTask> {
        let Fetch { file, incoming } =
            self.fetch.as_mut().filter(|fetch| fetch.file.number == reply.number())?;
        match *reply {
            FileReply::Begun { done, .. } => *incoming = Some(IncomingFile::new(core.now, file, done)),
            FileReply::Written { done, .. } => incoming.as_mut()?.download.handle_written(done),
            FileReply::Finished { modified_us, .. } => {
                if let Some(incoming) = incoming {
                    incoming.say_complete(core, file);
                }
                self.contents.files.insert(file.offer.hash, modified_us);
                self.fetch = None;
            }
            FileReply::Failed { .. } => return self.give_up(),
            FileReply::Described { .. } | FileReply::Read { .. } => {}
        }
        None
    }

    /// Continues the transfer. It ends once all nodes in reach lack the file, or have been silent for long.
    pub(super) fn pump(&mut self, core: &mut Core, is_its_turn: bool) -> Vec<FileTask> {
        let Some((incoming, file)) = self.incoming() else { return Vec::new() };
        let mut tasks = incoming.pump(core, file, is_its_turn);
        if incoming.lacks_source() && !incoming.may_be_busy(core.now) {
            tasks.extend(self.give_up());
        }
        tasks
    }

    pub(super) fn timeout(&self) -> Option<Instant> {
        self.transfer()?.timeout()
    }
}
