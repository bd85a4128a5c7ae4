//! Decides who gets a file from this node, and from which copy.
//!
//! Any copy of a hash serves all its genuine offers. A saved file is checked only when it is read, so a disk may come and go.

use std::time::Duration;

use bytes::Bytes;
use decury::base::id::Incarnation;
use decury::endpoint::ViewMember;
use decury_model::records::files::{Content, KnownOffer, Shelf};
use decury_model::{Chat, FileHash, FileReport, FileState, Login, SessionEvent};

use super::Files;
use super::packet::{FilePacket, OfferTag};
use super::task::{Asker, FilePlace, FileTask, Unread};
use crate::session::context::Core;

/// The number of requests that wait for the store. Further ones are dropped and come again.
const WAITING_MAX: usize = 256;
/// The time after which a path that could not be read is tried again.
const UNREAD_FOR: Duration = Duration::from_secs(5);

/// A question of another node that waits for the store.
#[derive(Clone, Copy, Debug)]
pub(super) enum Question {
    Pieces(Asker),
    /// It fetches this file. Does this node have it?
    Holding(Incarnation, FileHash, Option<OfferTag>),
    /// It has got this file with another content. Is this node's copy wrong?
    Spoiled(Incarnation, FileHash, Option<OfferTag>),
}

impl Files {
    fn defer(&mut self, question: Question) {
        if self.waiting.len() < WAITING_MAX {
            self.waiting.push_back(question);
        }
    }

    /// Tells a node that fetches a file that it could get it here, if that is so.
    pub(super) fn handle_fetching(
        &mut self,
        core: &mut Core,
        node: Incarnation,
        hash: FileHash,
        tag: Option<OfferTag>,
    ) {
        let Some(content) = self.lookups.content(core, hash) else {
            return self.defer(Question::Holding(node, hash, tag));
        };
        if self.shelves.served_place(content).is_some()
            && let Some((file, _)) = served(core, content, node, tag)
        {
            core.send_datagram(node, FilePacket::Complete { hash: hash.0 }.encode_for(file));
        }
    }

    /// Tells the node that has offered a file that this one has it already. Its user may be waiting for that.
    pub(crate) fn handle_held(&self, core: &mut Core, node: Incarnation, file: &FileReport) {
        if may_get(core, file, node) {
            core.send_datagram(node, FilePacket::Complete { hash: file.offer.hash.0 }.encode_for(file));
        }
    }

    /// Checks this node's copy of a file, about which a node complains.
    pub(super) fn handle_complaint(
        &mut self,
        core: &mut Core,
        node: Incarnation,
        hash: FileHash,
        tag: Option<OfferTag>,
    ) {
        let Some(content) = self.lookups.content(core, hash) else {
            return self.defer(Question::Spoiled(node, hash, tag));
        };
        if served(core, content, node, tag).is_some()
            && let Some(place) = self.shelves.served_place(content)
        {
            self.tasks.extend(self.checks.complain(core.now, hash, place));
        }
    }

    pub(super) fn handle_request(&mut self, core: &mut Core, asker: Asker) {
        let hash = asker.request.hash();
        if self.unread.take_if(|until| *until <= core.now).is_some() {
            self.lookups.forget_contents();
        }
        let Some(content) = self.lookups.content(core, hash) else {
            return self.defer(Question::Pieces(asker));
        };
        let place = self.shelves.served_place(content);
        let (Some(place), Some((file, is_meant))) =
            (place.clone(), served(core, content, asker.node, asker.tag))
        else {
            if place.is_none() && served(core, content, asker.node, asker.tag).is_some() {
                self.checks.report_lost(core, content);
            }
            // Without an answer, the node asks again.
            if is_lacking(core, content, asker, place.is_some()) {
                say_lacking(core, content, asker);
            }
            return;
        };
        if place.bytes != file.offer.bytes {
            self.tasks.extend(self.checks.complain(core.now, hash, place.clone()));
        }
        let (at, _) = asker.request.range(file.offer.bytes);
        if is_meant
            && file.is_there()
            && let Some(mut progress) =
                self.outgoing.note_progress(core, file, asker.node, at.min(file.offer.bytes))
        {
            progress.locate(&self.shelves.folder(Shelf::Kept));
            core.emit(SessionEvent::File { re: None, file: Box::new(progress) });
        }
        if self.outgoing.begin_read() {
            self.tasks.push_back(FileTask::Read { place, asker });
        }
    }

    /// Handles the requests that have waited for the store. Some may have to wait again.
    pub(super) fn retry_requests(&mut self, core: &mut Core) {
        for question in std::mem::take(&mut self.waiting) {
            match question {
                Question::Pieces(asker) => self.handle_request(core, asker),
                Question::Holding(node, hash, tag) => self.handle_fetching(core, node, hash, tag),
                Question::Spoiled(node, hash, tag) => self.handle_complaint(core, node, hash, tag),
            }
        }
    }

    /// Handles that a node has the whole file.
    pub(super) fn handle_complete(
        &mut self,
        core: &mut Core,
        node: Incarnation,
        hash: FileHash,
        tag: Option<OfferTag>,
    ) {
        // A node that had the file before has requested no piece.
        let is_meant = |file: &&FileReport| {
            file.offer.hash == hash && tag == Some(OfferTag::of(file)) && may_get(core, file, node)
        };
        let mut files = Vec::from_iter(self.only_here.values().filter(is_meant).cloned());
        if let Some(fetched) = self.outgoing.finish(hash, tag, node)
            && files.iter().all(|file| file.number != fetched.number)
        {
            files.push(fetched);
        }
        let Some(by) = core.endpoint.name_of(node) else { return };
        for file in files {
            self.note_shared(core, file.number);
            let done = file.offer.bytes;
            let mut file = FileReport { state: FileState::Complete, by: Some(by), done, ..file };
            file.locate(&self.shelves.folder(Shelf::Kept));
            core.emit(SessionEvent::File { re: None, file: Box::new(file) });
        }
    }

    pub(super) fn handle_read(
        &mut self,
        core: &mut Core,
        place: FilePlace,
        asker: Asker,
        bytes: Result<Bytes, Unread>,
    ) {
        self.outgoing.end_read();
        match bytes {
            Ok(bytes) => self.outgoing.send(core, asker.node, &asker.request, &bytes),
            Err(why) => {
                self.handle_unread(core, asker.request.hash(), &place, why);
                // The same content may be at another place.
                self.handle_request(core, asker);
            }
        }
    }

    /// Notes that a lookup lacks a place, and must not last.
    pub(super) fn note_unread(&mut self, core: &Core) {
        self.unread.get_or_insert(core.now + UNREAD_FOR);
    }
}

/// Whether a copy may be given out for this offer.
fn is_standing(offer: &KnownOffer) -> bool {
    offer.is_genuine && offer.file.state != FileState::Cancelled
}

/// Whether a node names an offer whose bytes have not come from its conversation. It would then take them for that one's.
fn names_no_genuine_offer(content: &Content, tag: Option<OfferTag>) -> bool {
    let mut named = content.offers.iter().filter(|offer| tag == Some(OfferTag::of(&offer.file))).peekable();
    named.peek().is_some() && named.all(|offer| !offer.is_genuine)
}

/// Returns an offer for which a node may get the file, and whether it is the one that the node means.
fn served<'a>(
    core: &Core,
    content: &'a Content,
    node: Incarnation,
    tag: Option<OfferTag>,
) -> Option<(&'a FileReport, bool)> {
    if names_no_genuine_offer(content, tag) {
        return None;
    }
    let files = content.offers.iter().filter(|offer| is_standing(offer)).map(|offer| &offer.file);
    let files = files.filter(|file| may_get(core, file, node));
    let files = files.map(|file| (file, tag.is_none_or(|tag| tag == OfferTag::of(file))));
    files.max_by_key(|&(file, is_meant)| (is_meant, file.is_there(), file.number))
}

/// Whether a node that does not get a file should hear that this one lacks it.
///
/// A member may be outside of this node's view for a moment, a receiver's new key may not be accepted yet, and an unknown
/// file may be on another computer of the user.
fn is_lacking(core: &Core, content: &Content, asker: Asker, is_here: bool) -> bool {
    if content.offers.is_empty() {
        return core.devices.is_empty();
    }
    let user = core.endpoint.name_of(asker.node);
    let may_get_later = |offer: &KnownOffer| match offer.file.to {
        Chat::Group(_) => true,
        Chat::User(to) => user.is_some_and(|user| Login::from(to).is_of(user)),
    };
    let may_come = is_here && content.offers.iter().filter(|offer| is_standing(offer)).any(may_get_later);
    !may_come || names_no_genuine_offer(content, asker.tag)
}

/// The answer names an offer that the user has made on another computer, so that the node does not take it as withdrawn.
fn say_lacking(core: &mut Core, content: &Content, asker: Asker) {
    let (me, lacking) = (core.config.name, FilePacket::Lacking { file: asker.request.hash().short() });
    let mut files = content.offers.iter().map(|offer| &offer.file);
    let elsewhere = files.find(|file| file.from == me && !file.is_sent_by(me));
    core.send_datagram(
        asker.node,
        elsewhere.map_or_else(|| lacking.encode(), |file| lacking.encode_for(file)),
    );
}

/// Whether a node has got the offer of a file, and so may get the file.
pub(super) fn may_get(core: &Core, file: &FileReport, node: Incarnation) -> bool {
    // A member's other computer is in no view with this node.
    let key = core.endpoint.certificate(node).map(|its| its.user);
    match file.to {
        _ if core.is_retired_node(node) => false,
        _ if key == Some(core.me) => true,
        Chat::Group(group) => {
            let is_it =
                |member: &ViewMember| member.id.incarnation == node || (key.is_some() && member.key == key);
            core.endpoint.view(group).is_some_and(|view| view.members.iter().any(is_it))
                || core.company_elsewhere(group).any(|member| Some(member) == key)
        }
        Chat::User(to) => core.endpoint.name_of(node).is_some_and(|user| user == to || user == file.from),
    }
}
