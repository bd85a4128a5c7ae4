//! Gets a snapshot from any member that has one. It holds only committed entries, so it needs neither a leader nor a view.

use std::collections::BTreeMap;
use std::time::Duration;

use super::divergence::Continuity;
use super::{Engine, Role};
use crate::base::id::UserName;
use crate::base::logging;
use crate::base::time::Instant;
use crate::replica::entry::Lineage;
use crate::replica::errors::{Broken, NoQuorum};
use crate::replica::limits::LATE;
use crate::replica::message::{Fetch, Holding, Message, Part, Stance, Status};
use crate::replica::snapshot::{Appendix, Snapshot};

/// Time without a part after which another source gets its turn. It doubles for each source, since saving may take long.
const SOURCE_SILENCE: Duration = Duration::from_secs(15);

/// The snapshot that a member needs: one of this lineage that includes the entry `least`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Need {
    lineage: Lineage,
    least: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Download {
    need: Need,
    source: Option<UserName>,
    /// How often each source has fallen silent, or `None` if it cannot save the state.
    silences: BTreeMap<UserName, Option<u32>>,
    /// The snapshot's id at the source, and the number of its parts so far.
    id: Option<u64>,
    parts: u64,
    bytes: Vec<u8>,
    appendix: Vec<u8>,
    progress_at: Instant,
    /// When to ask, unless a part comes first.
    ask_at: Instant,
    /// Whether the only sources have a newer version.
    is_outdated: bool,
}

impl Download {
    pub(super) fn obstacle(&self) -> NoQuorum {
        if self.is_outdated { NoQuorum::OtherVersion } else { NoQuorum::CatchingUp }
    }

    fn silences_of(&self, source: UserName) -> Option<u32> {
        self.silences.get(&source).copied().unwrap_or(Some(0))
    }
}

impl Engine {
    fn need(&self) -> Option<Need> {
        let better = self.peers.present().filter(|(_, status)| self.is_superseded_by(status));
        let best = better.filter_map(|(_, it)| Some((it.stance == Stance::Leading, it.copy?.lineage)));
        if let Some((_, lineage)) = best.max_by_key(|&(leads, lineage)| (leads, lineage.era)) {
            return (self.download.is_some() || self.has_heard_all()).then_some(Need { lineage, least: 0 });
        }
        match &self.role {
            Role::Follower(follower) => {
                let least = self.peers.status(follower.leader)?.copy?.first.saturating_sub(1);
                let is_behind = follower.matched(&self.local).is_none_or(|matched| matched < least);
                let is_replaceable =
                    follower.continuity == Continuity::Contradicts && !self.has_committed_requests();
                (is_behind || is_replaceable).then_some(Need { lineage: follower.lineage, least })
            }
            Role::Leader(_) => None,
            // An election does not end a download.
            _ if self.now.since(self.ballot.led_at) < LATE => {
                self.download.as_ref().map(|download| download.need)
            }
            Role::Seeker | Role::Candidate(_) => self.newer_outside(),
        }
    }

    fn has_committed_requests(&self) -> bool {
        self.local.log.as_ref().is_some_and(|log| log.committed().is_used)
    }

    /// Whether a member's copy must replace this one's, whoever leads.
    fn is_superseded_by(&self, status: &Status) -> bool {
        let Some(Holding { lineage: theirs, is_used, .. }) = status.copy else { return false };
        match self.local.lineage() {
            None => is_used,
            Some(mine) if self.is_related(mine, theirs) => theirs.era > mine.era,
            Some(_) => is_used && !self.local.is_used(),
        }
    }

    /// Returns what a member that cannot lead has committed beyond this one.
    pub(super) fn newer_outside(&self) -> Option<Need> {
        let lineage = self.local.lineage()?;
        let copies =
            self.fellows().filter(|(_, status)| !status.is_voter).filter_map(|(_, status)| status.copy);
        let least = copies.filter(|copy| copy.lineage == lineage).map(|copy| copy.commit).max()?;
        (least > self.local.commit()).then_some(Need { lineage, least })
    }

    /// Returns the members that have what is needed.
    fn sources(&self, need: Need) -> impl Iterator<Item = (UserName, &Status)> {
        let has_it = move |copy: Holding| copy.lineage == need.lineage && copy.commit >= need.least;
        self.peers
            .present()
            .filter(move |&(name, status)| status.copy.is_some_and(has_it) && !self.differs_from(name))
    }

    /// Begins or ends a download, and chooses its source.
    pub(super) fn consider_download(&mut self) {
        // Snapshots must not pile up before an application that hangs.
        let need = self.need().filter(|_| !self.local.is_loading() && !self.local.is_clogged());
        let former = self.download.take();
        let Some(need) = need else { return };
        let now = self.now;
        let mut download = former.filter(|it| it.need.lineage == need.lineage).unwrap_or(Download {
            need,
            source: None,
            silences: BTreeMap::new(),
            id: None,
            parts: 0,
            bytes: Vec::new(),
            appendix: Vec::new(),
            progress_at: now,
            ask_at: now,
            is_outdated: false,
        });
        let keeps_source = download.source.is_some_and(|source| {
            let Some(silences) = download.silences_of(source) else { return false };
            let is_silent = now.since(download.progress_at) > SOURCE_SILENCE * (1 << silences.min(10));
            if is_silent {
                download.silences.insert(source, Some(silences + 1));
            }
            !is_silent && self.sources(download.need).any(|(name, _)| name == source)
        });
        if !keeps_source {
            download.need = need;
            download.source = self.best_source(&download);
            if let Some(source) = download.source {
                logging::info!("the replica at {} fetches the state from {source}", self.local.me);
            }
            download.is_outdated = download.source.is_none() && self.sources(need).next().is_some();
            download.progress_at = now;
            download.ask_at = now;
        }
        self.download = Some(download);
    }

    /// Prefers a member that is well and has been in reach for long. The leader has enough to do.
    fn best_source(&self, download: &Download) -> Option<UserName> {
        let readable = self.sources(download.need).filter(|(_, status)| status.version <= self.local.version);
        let ranked = readable.filter_map(|(name, status)| {
            let is_unwell = self.peers.lags(name) || !status.is_fit || self.peers.delay(name) > LATE / 4;
            let seconds = self.now.since(self.peers.0.get(&name)?.since).as_secs().min(60);
            Some((
                download.silences_of(name)?,
                is_unwell,
                60 - seconds,
                status.stance == Stance::Leading,
                name,
            ))
        });
        ranked.min().map(|(.., name)| name)
    }

    pub(super) fn poll_fetch(&mut self, to: UserName) -> Option<Message> {
        let download = self.download.as_mut().filter(|it| it.source == Some(to) && it.ask_at <= self.now)?;
        download.ask_at = self.now + LATE + 4 * self.peers.delay(to);
        let Need { lineage, least } = download.need;
        let resume = download.id.map(|id| (id, download.parts));
        Some(Message::Fetch(Fetch { lineage, least, resume }))
    }

    pub(super) fn handle_part(&mut self, from: UserName, part: Part, is_appendix: bool) {
        let Some(download) = self.download.as_mut().filter(|it| it.source == Some(from)) else { return };
        if part.index == 0 && download.id != Some(part.id) {
            download.id = Some(part.id);
            download.parts = 0;
            download.bytes.clear();
            download.appendix.clear();
        }
        if download.id != Some(part.id) || part.index != download.parts {
            return;
        }
        download.parts += 1;
        let bytes = if is_appendix { &mut download.appendix } else { &mut download.bytes };
        bytes.extend_from_slice(&part.bytes);
        download.progress_at = self.now;
        download.ask_at = self.now + LATE + 4 * self.peers.delay(from);
        if let Some(head) = part.head
            && let Some(Download { need, bytes, appendix, .. }) = self.download.take()
            && head.lineage == need.lineage
        {
            logging::info!(
                "the replica at {} has fetched {} bytes of state from {from}",
                self.local.me,
                bytes.len()
            );
            self.install(Snapshot::new(head, bytes, Appendix::decode(&appendix)));
        }
    }

    fn install(&mut self, snapshot: Snapshot) {
        let head = &snapshot.head;
        let mine = self.local.lineage();
        let is_same = mine == Some(head.lineage);
        let is_contradicted = self.is_contradicted_by(&snapshot);
        if is_contradicted && self.has_committed_requests() {
            return logging::warn!(
                "the replica at {} keeps its state, since the fetched one has other commands",
                self.local.me
            );
        }
        let is_stale = is_same && head.index <= self.local.commit() && !is_contradicted;
        if is_stale || !self.accepts(head.lineage) {
            return;
        }
        if !is_same {
            // A holder has acknowledged nothing in a later era.
            self.local.is_holder &=
                mine.is_some_and(|it| it.era < head.lineage.era && self.is_related(it, head.lineage));
        }
        self.role = Role::Seeker;
        self.has_news = true;
        self.local.install(snapshot);
    }

    pub(super) fn handle_cannot_save(&mut self, from: UserName, reason: String) {
        let Some(mut download) = self.download.take_if(|it| it.source == Some(from)) else { return };
        logging::warn!("the replica at {from} cannot send its state: {reason}");
        download.silences.insert(from, None);
        if self.best_source(&download).is_none() {
            self.local.broken = Some(Broken::Save(from, reason));
        }
        self.download = Some(download);
        self.has_news = true;
    }
}
