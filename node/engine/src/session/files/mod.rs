//! Files that users offer each other.
//!
//! An offer is a message with the file's name, size and hash. A node that accepts it requests the file piece by piece
//! (`download.rs`) from the author's node, or from another member that has it. Pieces travel in datagrams of their own,
//! behind all messages, and no node has more than a few of them in memory.
//!
//! One file arrives at a time, the one with the least left to do. So several files neither slow each other down nor add up
//! their queues on the way, and a small one does not wait for a large one. A file that the cache is fetching is not
//! requested a second time: the user's copy waits for that one.

mod cache;
mod download;
mod incoming;
mod known_files;
mod outgoing;
mod packet;
mod speed;
mod task;
mod unoffered;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::path::PathBuf;

use decury::base::id::{GroupName, Incarnation, MessageId, UserName};
use decury::base::time::Instant;
use decury::endpoint::ReceivedDatagram;
use decury::machine::Wakeup;
use decury_model::Sentence;
use decury_model::records::private::Filed;
use decury_model::{
    Arrival, Chat, ErrorCode, FileHash, FileNote, FileOffer, FileReport, FileState, JournalRecord, Notice,
    Origin, Original, SessionEvent,
};

use crate::session::context::{Core, Effect, Part};
pub use cache::CacheContents;
use cache::FileCache;
use incoming::{IncomingFile, Route};
use known_files::KnownFiles;
use outgoing::OutgoingFiles;
use packet::{FilePacket, OfferTag, PieceRequest};
pub use task::{FileReply, FileTask, FoundFile};
use unoffered::{Description, UnofferedFile, UnofferedFiles};

/// Files that a session remembers, besides those on their way.
const FILES_MAX: usize = 1_000;

/// The files of a session.
#[derive(Clone, Debug, Default)]
pub(crate) struct Files {
    known: KnownFiles,
    unoffered: UnofferedFiles,
    /// The files whose offers may still be refused, by input line.
    unsent: BTreeMap<u64, u32>,
    /// The latest withdrawn offers. The store may report a withdrawal before the offer is shown.
    withdrawn: VecDeque<(Chat, MessageId)>,
    incoming: BTreeMap<u32, IncomingFile>,
    outgoing: OutgoingFiles,
    /// The user's offers of this run that no one has fetched.
    unfetched: BTreeSet<u32>,
    cache: FileCache,
    tasks: VecDeque<FileTask>,
}

impl Files {
    /// Restores the files of a former session, and continues those that were on their way.
    pub(crate) fn new(former: Vec<FileReport>) -> Files {
        let running = former.iter().filter(|file| file.state == FileState::Running);
        let tasks = running.map(|file| begin(file, None)).collect();
        Files { known: KnownFiles::new(former), tasks, ..Files::default() }
    }

    pub(crate) fn set_cache(&mut self, core: &mut Core, contents: CacheContents) {
        self.cache = FileCache::new(contents);
        self.handle_peers(core);
        self.plan_cache(core);
    }

    /// Lets the cache try again if a node has come into one of the user's groups.
    pub(crate) fn handle_peers(&mut self, core: &mut Core) {
        let views = core.endpoint.groups().into_iter().filter_map(|group| core.endpoint.view(group));
        let members = views.flat_map(|view| view.members).map(|member| member.id.incarnation);
        let nodes = members.chain(core.devices.nodes.keys().copied());
        if self.cache.note_nodes(nodes.filter(|node| *node != core.endpoint.incarnation()).collect()) {
            self.plan_cache(core);
        }
    }

    /// Brings the cache in line with the known files.
    pub(crate) fn plan_cache(&mut self, core: &Core) {
        let may_fetch = self.turn(core.now).is_none() && !core.phase.is_over();
        self.tasks.extend(self.cache.plan(core, &self.known, may_fetch));
    }

    /// Lists the known files, the oldest first.
    pub(crate) fn list(&self, core: &mut Core, re: Option<u64>) {
        let files =
            self.known.iter().filter(|file| !core.people.is_blocked(file.from, None)).cloned().collect();
        core.emit(SessionEvent::Files { re, files });
    }

    /// Reads a file in order to offer it. [`Effect::Offer`] follows.
    ///
    /// `chats` are the meanings of a name. It stands for a group that this node is in, or else for a user.
    pub(crate) fn prepare(
        &mut self,
        core: &Core,
        re: Option<u64>,
        chats: &[Chat],
        path: PathBuf,
        note: FileNote,
    ) {
        let joined =
            chats.iter().find(|chat| chat.group().is_some_and(|group| core.groups.get(group).is_some()));
        let Some(&chat) = joined.or(chats.last()) else { return };
        let number = self.known.next_number();
        self.tasks.push_back(FileTask::Describe { number, path });
        self.unoffered.0.push((UnofferedFile { number, re, chat, note }, None));
    }

    /// Withdraws a file if an event refuses the message with its offer.
    fn note_answer(&mut self, core: &mut Core, event: &SessionEvent) {
        match event {
            SessionEvent::Sent { re: Some(line), .. } | SessionEvent::PrivateSent { re: Some(line), .. } => {
                self.unsent.remove(line);
            }
            SessionEvent::Error { re: Some(line), id: None, .. } => {
                if let Some(number) = self.unsent.remove(line) {
                    self.fail(core, number, "the offer was not sent".to_owned());
                }
            }
            _ => {}
        }
    }

    /// Makes the files known that an event offers, and withdraws those that it refuses.
    pub(crate) fn note_offer(&mut self, core: &mut Core, event: &SessionEvent) {
        let &SessionEvent::Message(Arrival { chat, to, ref message, origin, again, .. }) = event else {
            return self.note_answer(core, event);
        };
        // Old offers must not push out recent ones.
        let has_room = origin != Origin::Synced { is_fresh: false } || self.known.has_room();
        // This computer's offers are known before their messages. Those of the user's other computers are not.
        let is_own = message.from == core.config.name;
        if has_room
            && message.id.sender.incarnation != core.endpoint.incarnation()
            && let Some(offer) = message.text.offer()
            && !self.withdrawn.contains(&(chat, message.id))
            && !core.intake.erasures.get(&chat).is_some_and(|erasure| erasure.has(message.id))
        {
            self.handle_offer(
                core,
                message.from,
                to.map_or(chat, Chat::User),
                offer,
                origin.is_caught_up() || again || is_own,
            );
            self.plan_cache(core);
        }
    }

    /// Handles a message with an offer, which the user can accept from now on. `is_old` messages may come again.
    fn handle_offer(&mut self, core: &mut Core, from: UserName, to: Chat, offer: &FileOffer, is_old: bool) {
        if !self.known.has(from, to, offer, is_old) {
            let number = self.known.next_number();
            self.add(core, None, FileReport::new(number, from, to, offer.clone()));
        }
    }

    fn add(&mut self, core: &mut Core, re: Option<u64>, mut file: FileReport) {
        set_state(core, re, &mut file, FileState::Offered);
        if let Some(oldest) = self.known.add(file) {
            self.forget(core, &oldest);
            if oldest.state == FileState::Offered {
                report_forgotten(core, oldest);
            }
        }
    }

    /// Removes the traces of a file that is no longer among the known ones.
    fn forget(&mut self, core: &mut Core, file: &FileReport) {
        core.append(JournalRecord::FileForgotten { number: file.number });
        self.release(file.number, file.path.clone());
    }

    /// Lets the disk delete a page's copy of a file, unless another offer needs it.
    fn release(&mut self, number: u32, path: Option<PathBuf>) {
        if let Some(path) = path
            && !self.known.iter().any(|file| file.is_offered_at(&path))
        {
            self.tasks.push_back(FileTask::Release { number, path });
        }
    }

    /// Accepts a file, by default the last one that another user has offered, or else the user's last that is elsewhere.
    pub(crate) fn accept(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        number: Option<u32>,
        path: Option<PathBuf>,
    ) {
        let me = core.config.name;
        let last = self.known.iter().rfind(|file| file.from != me);
        let last =
            last.or_else(|| self.known.iter().rfind(|file| file.is_elsewhere())).map(|file| file.number);
        let Some(file) = number.or(last).and_then(|number| self.known.get_mut(number)) else {
            return no_such_file(core, re, number);
        };
        let why = match file.state {
            FileState::Offered if file.is_sent_by(me) => "this is your own file".into(),
            FileState::Running => "this file is on its way already".into(),
            FileState::Complete => {
                let advice = format!("to get it again, type !cancel {} first", file.number);
                Sentence::advising(format!("{} has arrived already", file.offer.name), advice)
            }
            FileState::Offered | FileState::Cancelled | FileState::Failed => {
                // The path of the user's own file is no part of a download.
                let is_resumed = file.state == FileState::Failed && file.from != me;
                let former = std::mem::replace(&mut file.path, path).filter(|_| is_resumed);
                file.modified_us = None;
                file.done = 0;
                self.tasks.push_back(begin(file, former));
                set_state(core, re, file, FileState::Running);
                return self.plan_cache(core);
            }
        };
        core.error(re, ErrorCode::BadCommand, why);
    }

    /// Stops a transfer and deletes what has arrived, or no longer lets others have a file.
    pub(crate) fn cancel(&mut self, core: &mut Core, re: Option<u64>, number: u32) {
        let Some(file) = self.known.get_mut(number) else { return no_such_file(core, re, Some(number)) };
        if self.incoming.get(&number).is_some_and(|incoming| incoming.download.is_complete()) {
            let text = "this file is arriving at this moment".to_owned();
            return core.error(re, ErrorCode::BadCommand, text);
        }
        self.incoming.remove(&number);
        if has_part(core, file) {
            self.tasks.push_back(discard(file));
        }
        file.modified_us = None;
        set_state(core, re, file, FileState::Cancelled);
        let path = file.path.clone();
        self.release(number, path);
        self.plan_cache(core);
    }

    /// Forgets a file whose offer is withdrawn. A copy that the user has saved stays on the disk.
    pub(crate) fn withdraw(&mut self, core: &mut Core, offer: &Original, hash: FileHash) {
        let to = if matches!(offer.chat, Chat::User(user) if user == offer.from) {
            Chat::User(core.config.name)
        } else {
            offer.chat
        };
        // A file keeps the handle that its sender had before the user accepted the key, and may be known under both.
        let author = core.people.current_name(offer.from);
        let is_it = |file: &&FileReport| {
            (file.to, file.offer.hash) == (to, hash) && core.people.current_name(file.from) == author
        };
        if self.withdrawn.len() == FILES_MAX {
            self.withdrawn.pop_front();
        }
        self.withdrawn.push_back((offer.chat, offer.id));
        let latest =
            BTreeMap::from_iter(self.known.iter().filter(is_it).map(|file| (file.from, file.number)));
        for number in latest.into_values() {
            self.erase(core, &[number]);
        }
    }

    /// Forgets files whose messages are gone, and deletes the node's own copies of them.
    pub(crate) fn erase(&mut self, core: &mut Core, numbers: &[u32]) {
        for number in numbers {
            let Some(file) = self.known.remove(*number) else { continue };
            self.incoming.remove(number);
            if has_part(core, &file) {
                self.tasks.push_back(discard(&file));
            }
            self.forget(core, &file);
            report_forgotten(core, file);
        }
        self.plan_cache(core);
    }

    /// Moves the files of a history that has another handle now.
    pub(crate) fn rename(&mut self, core: &mut Core, from: GroupName, to: GroupName) {
        for number in
            Vec::from_iter(self.known.iter().filter(|it| it.to == Chat::Group(from)).map(|it| it.number))
        {
            if let Some(file) = self.known.get_mut(number) {
                file.to = Chat::Group(to);
                core.append(JournalRecord::File(Box::new(file.clone())));
                core.emit(SessionEvent::File { re: None, file: Box::new(file.clone()) });
            }
        }
    }

    /// Moves the files of private messages that have gone to another conversation.
    pub(crate) fn refile(&mut self, core: &mut Core, Filed { from, to, files, .. }: &Filed) {
        let is_moved = |file: &&FileReport| {
            let is_of_conversation =
                file.to == Chat::User(*from) || (file.from == *from && file.to.user().is_some());
            is_of_conversation && files.contains(&file.offer.hash)
        };
        for number in Vec::from_iter(self.known.iter().filter(is_moved).map(|file| file.number)) {
            let Some(file) = self.known.get_mut(number) else { continue };
            if file.from == *from {
                file.from = *to;
            } else {
                file.to = Chat::User(*to);
            }
            core.append(JournalRecord::File(Box::new(file.clone())));
            core.emit(SessionEvent::File { re: None, file: Box::new(file.clone()) });
        }
    }

    /// Returns the next task for the disk.
    pub(crate) fn poll_task(&mut self) -> Option<FileTask> {
        self.tasks.pop_front()
    }

    /// Handles an answer of the disk.
    pub(crate) fn handle_reply(&mut self, core: &mut Core, reply: FileReply) {
        match reply {
            reply if cache::is_of_cache(reply.number()) => {
                self.tasks.extend(self.cache.handle_reply(core, &reply));
                self.pump(core);
                self.plan_cache(core);
            }
            FileReply::Described { number, path, found } => {
                self.unoffered.handle_described(number, (path, found));
                while let Some((file, description)) = self.unoffered.pop() {
                    self.offer(core, file, description);
                }
                // An export waits for offers, also for those that fail.
                core.push(Effect::RetryLines);
            }
            FileReply::Read { number, to, request, bytes } => match bytes {
                Some(bytes) => self.outgoing.handle_read(core, to, &request, &bytes),
                None => self.handle_changed(core, number, to, request),
            },
            FileReply::Begun { number, path, done } => {
                let Some(file) = self.known.get_mut(number) else { return self.release(number, Some(path)) };
                if file.state == FileState::Running {
                    file.path = Some(path);
                    core.append(JournalRecord::File(Box::new(file.clone())));
                    let mut incoming = IncomingFile::new(core.now, file, done);
                    incoming.route = Route::Fetch;
                    self.incoming.insert(number, incoming);
                    self.pump(core);
                } else {
                    // The user has cancelled it meanwhile.
                    self.tasks.push_back(discard(file));
                }
            }
            FileReply::Written { number, done } => {
                if let Some(incoming) = self.incoming.get_mut(&number) {
                    match self.known.get(number) {
                        // A copy that is cut short continues from the network.
                        Some(file) if incoming.route == Route::Copy && done < file.offer.bytes => {
                            *incoming = IncomingFile::new(core.now, file, done)
                        }
                        _ => incoming.download.handle_written(done),
                    }
                    self.pump(core);
                }
            }
            FileReply::Finished { number, path, modified_us } => {
                let incoming = self.incoming.remove(&number);
                if let Some(file) = self.known.get_mut(number) {
                    incoming.iter().for_each(|incoming| incoming.say_complete(core, file));
                    (file.path, file.done, file.modified_us) =
                        (Some(path), file.offer.bytes, Some(modified_us));
                    set_state(core, None, file, FileState::Complete);
                } else {
                    self.release(number, Some(path));
                }
                self.pump(core);
                self.plan_cache(core);
            }
            FileReply::Failed { number, why } => {
                // The copy in the cache may be the cause.
                if let Some(file) = self.known.get(number) {
                    self.tasks.extend(self.cache.evict(file.offer.hash));
                }
                self.fail(core, number, why);
                self.pump(core);
            }
        }
    }

    fn fail(&mut self, core: &mut Core, number: u32, why: String) {
        if self.incoming.remove(&number).is_some() {
            self.tasks.extend(self.known.get(number).map(discard));
        }
        if let Some(file) = self.known.get_mut(number).filter(|file| file.state != FileState::Cancelled) {
            (file.why, file.done, file.modified_us) = (Some(why), 0, None);
            set_state(core, None, file, FileState::Failed);
            let path = file.path.clone();
            self.release(number, path);
        }
    }

    fn offer(&mut self, core: &mut Core, file: UnofferedFile, (path, found): Description) {
        let UnofferedFile { number, re, chat, note } = file;
        match found {
            Ok(FoundFile { offer, modified_us, shape }) => {
                let note = FileNote { shape: note.shape.or(shape), ..note };
                let file = FileReport::new(number, core.config.name, chat, offer.clone());
                self.add(core, re, FileReport { path: Some(path), modified_us: Some(modified_us), ..file });
                self.unfetched.retain(|number| self.known.get(*number).is_some());
                self.unfetched.insert(number);
                self.unsent.extend(re.map(|line| (line, number)));
                core.push(Effect::Offer { re, chat, offer, note });
            }
            Err(why) => {
                core.error(re, ErrorCode::NoSuchFile, format!("{}: {why}; file not sent", path.display()));
            }
        }
    }

    /// Handles that a file is gone or has changed since it was offered or has arrived. Others no longer get it, since that
    /// may be a private edit.
    fn handle_changed(&mut self, core: &mut Core, number: u32, to: Incarnation, request: PieceRequest) {
        self.outgoing.end_read();
        if let Some(file) = self.known.get_mut(number)
            && file.modified_us.is_some()
        {
            let is_own = file.is_sent_by(core.config.name);
            file.modified_us = None;
            if is_own {
                file.why = Some(
                    "it cannot be read as it was offered, so it has probably moved or changed; send it again"
                        .to_owned(),
                );
                set_state(core, None, file, FileState::Failed);
            } else {
                core.append(JournalRecord::File(Box::new(file.clone())));
            }
        } else {
            self.tasks.extend(self.cache.evict(request.hash()));
        }
        // The same content may be at another place.
        self.handle_request(core, to, request, None);
    }

    /// Handles a datagram about a file.
    pub(crate) fn handle_datagram(&mut self, core: &mut Core, datagram: &ReceivedDatagram) {
        let from = datagram.from;
        let Some((packet, tag)) = FilePacket::decode(&datagram.payload) else {
            return log::debug!("dropped a datagram about a file that does not decode");
        };
        match packet {
            FilePacket::Want(request) => self.handle_request(core, from, request, tag),
            FilePacket::Piece { file, number: piece, bytes } => {
                for (incoming, _) in self.incoming_of(file) {
                    incoming.handle_piece(core.now, piece, bytes);
                }
                self.pump(core);
            }
            FilePacket::Lacking { file } => {
                for (incoming, file) in self.incoming_of(file) {
                    incoming.handle_lacking(core, file, from, tag);
                }
                self.pump(core);
            }
            FilePacket::Complete { hash } => {
                if let Some((file, true)) = self.known.served(core, FileHash(hash), tag, from, false)
                    && let Some(by) = self.outgoing.finish(core, file.number, from)
                {
                    self.unfetched.remove(&file.number);
                    let done = file.offer.bytes;
                    let file = FileReport { state: FileState::Complete, by: Some(by), done, ..file.clone() };
                    core.emit(SessionEvent::File { re: None, file: Box::new(file) });
                }
            }
        }
    }

    /// Returns the transfers of the content that has this short hash.
    fn incoming_of(&mut self, hash: u64) -> impl Iterator<Item = (&mut IncomingFile, &FileReport)> {
        let known = &self.known;
        let all = self.incoming.iter_mut().filter_map(|(&number, it)| Some((it, known.get(number)?)));
        all.chain(self.cache.incoming()).filter(move |(_, file)| file.offer.hash.short() == hash)
    }

    fn handle_request(
        &mut self,
        core: &mut Core,
        from: Incarnation,
        request: PieceRequest,
        tag: Option<OfferTag>,
    ) {
        let cached = self.cache.get(request.hash());
        let Some((file, is_meant)) = self.known.served(core, request.hash(), tag, from, cached.is_some())
        else {
            // Without an answer, the node asks again.
            if self.known.is_lacking(core, request.hash(), from, cached.is_some()) {
                let lacking = FilePacket::Lacking { file: request.hash().short() };
                let elsewhere = self.known.offered_elsewhere(core.config.name, request.hash());
                core.send_datagram(
                    from,
                    elsewhere.map_or_else(|| lacking.encode(), |file| lacking.encode_for(file)),
                );
            }
            return;
        };
        let (at, _) = request.range(file.offer.bytes);
        let done = at.min(file.offer.bytes);
        if is_meant
            && file.is_there()
            && let Some(progress) = self.outgoing.note_progress(core, file, from, done)
        {
            core.emit(SessionEvent::File { re: None, file: Box::new(progress) });
        }
        if let Some((path, modified_us)) =
            file.path.clone().zip(file.modified_us).filter(|_| file.is_there()).or(cached)
            && self.outgoing.begin_read()
        {
            let (number, bytes) = (file.number, file.offer.bytes);
            self.tasks.push_back(FileTask::Read { number, path, bytes, modified_us, to: from, request });
        }
    }

    /// Returns the file whose turn it is: the one with the least left to do, among those whose pieces arrive.
    fn turn(&self, now: Instant) -> Option<u32> {
        let left = |(&number, incoming): (&u32, &IncomingFile)| {
            let transfer = match incoming.route {
                Route::Fetch => self.cache.transfer()?,
                Route::Network | Route::Copy => incoming,
            };
            let is_active = !transfer.is_stalled(now) && !transfer.download.is_complete();
            is_active.then(|| (transfer.download.left(), number))
        };
        self.incoming.iter().filter_map(left).min().map(|(_, number)| number)
    }

    /// Continues the transfers to this node.
    fn pump(&mut self, core: &mut Core) {
        let turn = self.turn(core.now);
        let is_caches_turn = turn.is_none_or(|number| self.incoming[&number].route == Route::Fetch);
        self.tasks.extend(self.cache.pump(core, is_caches_turn));
        for number in self.incoming.keys().copied().collect::<Vec<_>>() {
            self.pump_file(core, number, turn == Some(number));
        }
        // The cache's turn also comes when the user's downloads stall.
        if turn.is_none() && !self.cache.is_fetching() {
            self.plan_cache(core);
        }
    }

    fn pump_file(&mut self, core: &mut Core, number: u32, is_its_turn: bool) {
        let (Some(incoming), Some(file)) = (self.incoming.get_mut(&number), self.known.get_mut(number))
        else {
            return;
        };
        if incoming.route == Route::Fetch && !self.cache.fetches(file.offer.hash) {
            incoming.route = Route::Network;
            if let Some((from, _)) = self.cache.get(file.offer.hash) {
                incoming.route = Route::Copy;
                self.tasks.push_back(FileTask::Copy { number, from });
            }
        }
        self.tasks.extend(incoming.pump(core, file, is_its_turn));
        if incoming.is_hopeless() {
            let why = format!("{} does not offer it any more", file.from);
            return self.fail(core, number, why);
        }
        let transfer = match self.cache.incoming() {
            Some((fetch, _)) if incoming.route == Route::Fetch => fetch,
            _ => incoming,
        };
        let mut speed = transfer.poll_speed(core.now);
        if transfer.is_finishing || transfer.lacks_source() {
            speed = None;
        }
        if speed.is_some() || file.lacks_source != transfer.lacks_source() {
            (file.done, file.bytes_per_s) = (transfer.download.done(), speed);
            file.lacks_source = transfer.lacks_source();
            core.emit(SessionEvent::File { re: None, file: Box::new(file.clone()) });
        }
    }
}

impl Part for Files {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let timeout = |(&number, incoming): (&u32, &IncomingFile)| match self.known.get(number) {
            // The cache has given up, so this file must come by itself.
            Some(file) if incoming.route == Route::Fetch && !self.cache.fetches(file.offer.hash) => {
                Some(core.now)
            }
            _ => incoming.timeout(),
        };
        let at = self.incoming.iter().filter_map(timeout).chain(self.cache.timeout()).min()?;
        Some(Wakeup { at, reason: "session: request a file again" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.timeout(core).is_some_and(|wakeup| wakeup.at <= core.now) {
            self.pump(core);
        }
    }

    /// Whether no file waits to be offered.
    fn is_idle(&self, _: &Core) -> bool {
        self.unoffered.0.is_empty()
    }

    /// Abandons the files that are not offered yet, and names those that no one has fetched.
    fn give_up(&mut self, core: &mut Core) {
        for (file, _) in self.unoffered.0.drain(..) {
            core.note_dropped(file.re);
            core.abandoned(file.re);
        }
        for number in std::mem::take(&mut self.unfetched) {
            if let Some(file) = self.known.get(number).filter(|file| file.is_there()) {
                core.notice(None, Notice::FileOnlyHere { name: file.offer.name.clone() });
            }
        }
    }
}

/// Returns the task that begins or continues to write a file.
fn begin(file: &FileReport, former: Option<PathBuf>) -> FileTask {
    FileTask::Begin { number: file.number, path: file.path.clone(), former, offer: file.offer.clone() }
}

/// Whether a download may have left a part of a file on the disk.
fn has_part(core: &Core, file: &FileReport) -> bool {
    file.state == FileState::Running || (file.state == FileState::Failed && file.from != core.config.name)
}

/// Returns the task that deletes what has arrived of a file.
fn discard(file: &FileReport) -> FileTask {
    FileTask::Discard { number: file.number, path: file.path.clone(), offer: file.offer.clone() }
}

fn set_state(core: &mut Core, re: Option<u64>, file: &mut FileReport, state: FileState) {
    (file.state, file.bytes_per_s) = (state, None);
    file.lacks_source = false;
    if state != FileState::Failed {
        file.why = None;
    }
    core.append(JournalRecord::File(Box::new(file.clone())));
    core.emit(SessionEvent::File { re, file: Box::new(file.clone()) });
}

fn report_forgotten(core: &mut Core, file: FileReport) {
    let file = FileReport {
        state: FileState::Cancelled,
        bytes_per_s: None,
        modified_us: None,
        why: None,
        lacks_source: false,
        is_forgotten: true,
        ..file
    };
    core.emit(SessionEvent::File { re: None, file: Box::new(file) });
}

fn no_such_file(core: &mut Core, re: Option<u64>, number: Option<u32>) {
    let text = match number {
        Some(number) => Sentence::advising(format!("there is no file {number}"), "!files lists them"),
        None => "no one has offered you a file".into(),
    };
    core.error(re, ErrorCode::NoSuchFile, text);
}
