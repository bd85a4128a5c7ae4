//! The classic protocol in one view.

use std::collections::{BTreeMap, VecDeque};

use bytes::Bytes;

use super::election::{Elected, Election};
use super::note::{Body, Note, Part};
use super::stamp::{NO_VIEW, Point, Report, Stamp};
use super::transfer::{Download, Needs, Received, Upload};
use crate::base::id::{MessageId, UserName, ViewId};
use crate::base::time::Instant;
use crate::endpoint::Message;
use crate::replica::entry::{Author, Batch, Content, Entry, Ledger, Lineage};
use crate::replica::errors::{Broken, NoQuorum};
use crate::replica::local::Local;
use crate::replica::log::Log;
use crate::replica::requests::{Allowed, Outcome, Proposed};
use crate::replica::snapshot::{Head, Saved, Snapshot};
use crate::replica::voters::Voters;

/// What the classic protocol knows of this member's log.
#[derive(Clone, Copy, Debug)]
pub(in crate::replica) struct ClassicCopy {
    /// The last view in which it was elected.
    pub(in crate::replica) view: ViewId,
    end: Point,
}

impl ClassicCopy {
    /// Describes a log that has come from outside of the protocol. Each elected one of its era is newer.
    pub(in crate::replica) fn of(log: &Log) -> ClassicCopy {
        ClassicCopy { view: NO_VIEW, end: Point::handed_over(log.lineage.era, log.last()) }
    }
}

/// What a member has reported in this view.
#[derive(Clone, Copy, Debug)]
struct Reported {
    is_old: bool,
    has_same_voters: bool,
    copy: Option<Report>,
}

#[derive(Clone, Debug)]
pub(in crate::replica) struct Classic {
    view: ViewId,
    voters: Voters,
    hash: u64,
    /// `None` if this member has no log, or one that a leader continues.
    pub(in crate::replica) copy: Option<ClassicCopy>,
    /// Whether this member takes part in this view. Otherwise it only notes the reports.
    pub(in crate::replica) takes_part: bool,
    /// Whether a member that takes no part has said so.
    has_declined: bool,
    reports: BTreeMap<UserName, Reported>,
    election: Election,
    elected: Result<Elected, NoQuorum>,
    notes: VecDeque<Body<'static>>,
    forced: Option<u64>,
    needs: Needs,
    upload: Option<Upload>,
    download: Option<Download>,
}

impl Classic {
    pub(in crate::replica) fn new(
        local: &Local,
        copy: Option<ClassicCopy>,
        voters: Voters,
        view: ViewId,
        members: &[UserName],
    ) -> Classic {
        let takes_part = copy.is_some() || (local.log.is_none() && !local.is_extended());
        let report = copy.zip(local.log.as_ref()).map(|(ClassicCopy { view, end }, log)| Report {
            stamp: Stamp { era: log.lineage.era, view },
            end,
            is_used: log.committed().is_used,
        });
        let election = Election::new(&voters, members.iter().copied());
        Classic {
            view,
            hash: voters.hash(),
            copy,
            takes_part,
            has_declined: takes_part,
            reports: BTreeMap::new(),
            elected: election.result(&voters, view),
            election,
            voters,
            notes: takes_part.then_some(Body::Report(report)).into_iter().collect(),
            forced: None,
            needs: Needs::default(),
            upload: None,
            download: None,
        }
    }

    /// Whether a member of release 0.2.0 has reported.
    pub(in crate::replica) fn has_old(&self) -> bool {
        self.reports.values().any(|report| report.is_old)
    }

    /// Whether this member is of that release, and could take part.
    pub(in crate::replica) fn is_old(&self, member: UserName) -> bool {
        self.reports.get(&member).is_some_and(|report| report.is_old && report.has_same_voters)
    }

    pub(in crate::replica) fn has_reported(&self, member: UserName) -> bool {
        self.reports.contains_key(&member)
    }

    pub(in crate::replica) fn knows_of_use(&self) -> bool {
        self.reports.values().any(|report| report.copy.is_some_and(|copy| copy.is_used))
    }

    /// Whether a voter depends on this protocol. Empty voters of today's release elect a leader instead.
    pub(in crate::replica) fn is_needed(&self) -> bool {
        self.reports.iter().any(|(&name, it)| self.voters.has(name) && (it.is_old || it.copy.is_some()))
    }

    /// Returns the voters that hold the elected log.
    pub(in crate::replica) fn holders(&self) -> &[UserName] {
        self.elected.as_ref().map_or(&[], |elected| &elected.holders)
    }

    /// Whether a majority holds the log, and no transfer is under way.
    pub(in crate::replica) fn is_settled(&self) -> bool {
        self.is_held() && self.needs.is_empty()
    }

    fn is_held(&self) -> bool {
        self.download.is_none() && self.holders().len() >= self.voters.majority()
    }

    pub(in crate::replica) fn status(&self) -> Result<(), NoQuorum> {
        self.elected.as_ref().map_err(|&reason| reason)?;
        let is_ready = self.takes_part && self.is_held() && !self.needs.is_behind();
        if is_ready { Ok(()) } else { Err(NoQuorum::CatchingUp) }
    }

    /// Returns the member that sends the state to others.
    fn source(&self) -> Option<UserName> {
        self.holders().first().copied()
    }

    /// Handles a message of the group. `is_old` says whether its sender runs release 0.2.0.
    pub(in crate::replica) fn handle_message(
        &mut self,
        local: &mut Local,
        now: Instant,
        message: &Message,
        is_old: bool,
    ) {
        let Some(note) = Note::decode(&message.payload).filter(|note| note.view == self.view) else { return };
        let from = message.from;
        let has_same_voters = note.voters == self.hash;
        if let Body::Report(copy) = note.body {
            self.reports.insert(from, Reported { is_old, has_same_voters, copy });
            self.election.handle_report(from, copy, has_same_voters);
        }
        if !self.takes_part {
            return;
        }
        let mut transfer = None;
        match (note.body, &mut self.elected) {
            (Body::Report(_), Err(_)) => self.elect(local),
            _ if !has_same_voters => {}
            (Body::Recover { era }, Err(_)) => {
                self.election.forced = Some(era);
                self.elect(local);
            }
            (Body::Commands { first, packed }, Ok(_)) => {
                let author = (from == local.me).then_some(Author { run: local.run, number: first });
                self.append(local, message.id, Entry { author, ..entry(Bytes::copy_from_slice(packed)) });
            }
            (Body::Need(need), Ok(_)) => transfer = self.needs.add(from, need),
            (Body::Loaded, Ok(elected)) => {
                elected.holders.extend(Some(from).filter(|&from| self.voters.has(from)));
                transfer = self.needs.remove(from);
            }
            _ => {}
        }
        // After a message that is not uniform, the view ends, and the members may differ in what they deliver.
        if message.uniform == Some(true) {
            if self.is_held() {
                local.commit_to(local.last());
            }
            if let Some(transfer) = transfer {
                self.begin_transfer(local, now, transfer);
            }
        }
    }

    fn head(&self, era: u64, index: u64) -> Head {
        let ledger = Ledger { is_used: index > 0, is_classic: true, ..Ledger::new(self.voters.clone(), 0) };
        Head { lineage: Lineage { founders: self.hash, origin: 0, era }, index, term: 0, ledger, version: 0 }
    }

    /// Ends the election if it has a result. This member's copy then counts, or must be replaced.
    fn elect(&mut self, local: &mut Local) {
        if !self.is_needed() {
            return;
        }
        self.elected = self.election.result(&self.voters, self.view);
        let Ok(Elected { stamp, end, holders }) = self.elected.clone() else { return };
        match (self.copy, &mut local.log) {
            (Some(copy), Some(log)) if copy.end == end => log.lineage.era = stamp.era,
            (None, _) if holders.contains(&local.me) => {
                local.log = Some(Log::after(&self.head(stamp.era, 0)))
            }
            _ => {
                local.requests.abandon();
                return self.ask(0);
            }
        }
        self.hold(local, end);
    }

    fn hold(&mut self, local: &mut Local, end: Point) {
        self.copy = Some(ClassicCopy { view: self.view, end });
        local.is_holder = true;
    }

    fn append(&mut self, local: &mut Local, id: MessageId, entry: Entry) {
        self.needs.count(entry.size() as usize);
        if let Some(download) = &mut self.download {
            download.keep(id, &entry.packed());
        } else if let Some(copy) = &mut self.copy {
            copy.end = copy.end.after(id);
            local.append(entry);
        }
    }

    fn ask(&mut self, need: u64) {
        self.download = Some(Download::new(need));
        self.notes.push_back(Body::Need(need));
    }

    fn begin_transfer(&mut self, local: &mut Local, now: Instant, (to, need): (UserName, u64)) {
        self.upload = None;
        if self.source() == Some(local.me)
            && let Some(head) = local.save()
            && let Some((log, copy)) = local.log.as_ref().zip(self.copy)
        {
            self.upload = Some(Upload::new((to, need), head, log, copy.end));
        }
        if let Some(download) = self.download.as_mut().filter(|it| to == local.me && it.need == need) {
            download.begin(now);
        }
        self.finish_download(local);
    }

    pub(in crate::replica) fn handle_saved(&mut self, saved: &Saved) {
        if let Some(upload) = &mut self.upload {
            upload.handle_saved(saved);
        }
    }

    /// Handles a note to this member alone.
    pub(in crate::replica) fn handle_direct(
        &mut self,
        local: &mut Local,
        now: Instant,
        from: UserName,
        note: Note<'_>,
    ) {
        if let Body::Part { need, index, part } = note.body
            && self.takes_part
            && note.view == self.view
            && self.source() == Some(from)
            && let Some(download) = self.download.as_mut().filter(|download| download.need == need)
        {
            if let Part::Failed(reason) = part {
                local.broken = Some(Broken::Save(from, reason.to_owned()));
            }
            download.handle_part(now, index, part);
            self.finish_download(local);
        }
    }

    fn finish_download(&mut self, local: &mut Local) {
        let Ok(elected) = &self.elected else { return };
        let complete = self.download.take_if(|download| download.is_complete());
        let Some(Received { saved, tail, end }) = complete.and_then(Download::finish) else { return };
        let head = self.head(elected.stamp.era, end.count.saturating_sub(tail.len() as u64));
        local.forget();
        local.install(Snapshot::new(head, saved, None));
        for packed in tail {
            local.append(entry(packed));
        }
        self.hold(local, end);
        self.notes.push_back(Body::Loaded);
    }

    /// Asks again for a state that does not arrive, and passes on the wish for a recovery in this era.
    pub(in crate::replica) fn tick(&mut self, now: Instant, forced: Option<u64>) {
        if let Some(download) = self.download.take_if(|it| it.deadline().is_some_and(|at| at <= now)) {
            self.ask(download.need + 1);
        }
        if let Some(era) = forced.filter(|_| forced != self.forced)
            && matches!(self.elected, Err(NoQuorum::FirstStart | NoQuorum::Forgotten))
        {
            self.forced = forced;
            self.notes.push_back(Body::Recover { era });
        }
    }

    /// Turns waiting requests into proposals, and refuses those that this protocol lacks.
    pub(in crate::replica) fn propose(local: &mut Local) {
        local.requests.propose(0, Allowed { version: Some(0), ids: Err(NoQuorum::OtherVersion) });
        while let Some((ticket, _)) = local.requests.waiting_change() {
            local.requests.finish(ticket, Outcome::Refused(NoQuorum::OtherVersion));
        }
    }

    /// Returns the next message for the group. All must be sent, in this order.
    pub(in crate::replica) fn poll_message(&mut self, local: &mut Local, now: Instant) -> Option<Vec<u8>> {
        let note = |voters, body| Some(Note { view: self.view, voters, body }.encode());
        if !self.has_declined && (self.has_old() || self.is_needed()) {
            // Release 0.2.0 waits for each voter's report, and gives one with other voters no vote.
            self.has_declined = true;
            return note(!self.hash, Body::Report(None));
        }
        if !self.takes_part {
            return None;
        }
        if let Some(body) = self.notes.pop_front() {
            return note(self.hash, body);
        }
        let proposal = local.requests.proposals.iter_mut().find(|it| it.sent_at.is_none())?;
        proposal.sent_at = Some(now);
        let Proposed::Requests(batch) = &proposal.content else { return None };
        note(self.hash, Body::Commands { first: proposal.number, packed: &batch.packed })
    }

    /// Returns the next message for a single member. Its loss only costs time.
    pub(in crate::replica) fn poll_direct(&mut self, to: UserName) -> Option<Vec<u8>> {
        let upload = self.upload.as_mut().filter(|upload| upload.to == to)?;
        let need = upload.need;
        upload.poll(|index, part| {
            Note { view: self.view, voters: self.hash, body: Body::Part { need, index, part } }.encode()
        })
    }
}

fn entry(packed: Bytes) -> Entry {
    Entry { term: 0, author: None, content: Content::Requests(Batch { packed, ..Batch::default() }) }
}
