//! Private messages between two nodes. They use the reliable multicast in FIFO order, as a group of two would.
//!
//! A conversation begins with its first message, and ends when it is no longer needed.

mod calls;
mod conversation;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use super::api::Correspondent;
use super::user_names::UserNames;
use crate::base::address::Addresses;
use crate::base::id::{Incarnation, MemberId, MessageId, UserName, ViewId};
use crate::base::limits::{CONVERSATIONS_MAX, FORMER_SPEAKERS_MAX};
use crate::base::time::Instant;
use crate::group::{Counts, Event, Received, SendError};
use crate::identity::Member;
use crate::machine::Wakeup;
use crate::mesh::{Mesh, MeshEvent, Rtt};
use crate::wire::membership::JoinRequest;
use crate::wire::{Frame, Packer, Section};
use conversation::Conversation;

/// Users to whom a message was refused for lack of room. The application learns when there is room again.
const REFUSED_MAX: usize = 16 * CONVERSATIONS_MAX;
/// How long a listener's conversation must be idle before it may make room for another.
///
/// By then its speaker has ended it, and its datagrams have arrived or are lost. So earlier conversations of the
/// speaker are no longer refused either: if they continue, the later one was forged.
const LISTENED_FOR: Duration = Duration::from_secs(60);

/// The result of handling a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum FrameFate {
    /// The frame belongs to a conversation.
    Taken,
    /// The frame belongs to a conversation that is over or not accepted. The sender must be informed.
    Refused,
    /// The frame belongs to no conversation.
    Unknown,
}

/// A speaker whose conversations are over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct FormerSpeaker {
    /// When its last conversation was used last.
    used_at: Instant,
    /// Its member id in that conversation.
    member: MemberId,
}

impl FormerSpeaker {
    fn of(conversation: &Conversation) -> FormerSpeaker {
        FormerSpeaker { used_at: conversation.used_at(), member: conversation.peer().id }
    }
}

/// All private conversations of one node.
#[derive(Clone, Debug)]
pub(super) struct Conversations {
    me: Member,
    /// The conversations by view id, which the speaker's member id makes unique.
    of: BTreeMap<ViewId, Conversation>,
    /// Speakers whose conversations are over. The one that ended first comes first.
    speakers: VecDeque<FormerSpeaker>,
    /// The conversation whose event was taken last.
    served: Option<ViewId>,
    /// Counters of conversations that are over.
    past: Counts,
    /// Users with whom a conversation could not be started.
    refused: BTreeSet<UserName>,
    /// Events that belong to no single conversation.
    events: VecDeque<Event>,
    /// Whether this node is shutting down. No new conversation begins then.
    closed: bool,
    /// Nodes that must learn of the shutdown, with their conversations.
    farewells: Vec<(Incarnation, Conversation)>,
}

impl Conversations {
    pub(super) fn new(me: Member) -> Conversations {
        Conversations {
            me,
            of: BTreeMap::new(),
            speakers: VecDeque::new(),
            served: None,
            past: Counts::default(),
            refused: BTreeSet::new(),
            events: VecDeque::new(),
            closed: false,
            farewells: Vec::new(),
        }
    }

    /// Sends a message to a node, and starts a conversation if there is none.
    ///
    /// `join` makes the new conversation's id unique.
    pub(super) fn send(
        &mut self,
        now: Instant,
        mesh: &mut Mesh,
        to: &Correspondent,
        join: &mut u32,
        payload: Bytes,
    ) -> Result<MessageId, SendError> {
        if self.closed || to.incarnation == self.me.id.incarnation {
            return Err(SendError::NotAMember);
        }
        let open = |c: &&mut Conversation| {
            c.is_speaker() && !c.is_over() && c.peer().id.incarnation == to.incarnation
        };
        if let Some(conversation) = self.of.values_mut().find(open) {
            return conversation.send(now, payload);
        }
        // A new conversation must not overtake unconfirmed messages of a former one with this user. The application
        // takes those back first. This user's own other nodes are no successors of each other.
        let is_own = to.name == self.me.name;
        let former = |c: &&mut Conversation| c.is_speaker() && c.peer().name == to.name && !is_own;
        self.of.values_mut().filter(former).for_each(Conversation::close);
        let is_free = !self.has_untaken(to.name) && self.make_room(now, true);
        if !is_free || !mesh.has_room_for(to.incarnation) {
            if self.refused.len() < REFUSED_MAX {
                self.refused.insert(to.name);
            }
            return Err(SendError::Busy);
        }
        mesh.want(now, to.incarnation, &to.addresses);
        let me = Member { id: MemberId { join: *join, ..self.me.id }, ..self.me.clone() };
        *join += 1;
        let peer = MemberId { incarnation: to.incarnation, join: 0 };
        let peer = Member { id: peer, name: to.name, addresses: to.addresses.clone(), proof: None };
        let mut conversation = Conversation::speak(now, mesh, me, peer).ok_or(SendError::NotAMember)?;
        let id = conversation.send(now, payload)?;
        self.insert(conversation);
        Ok(id)
    }

    /// Ends the conversations with a node that belongs to another user than the one they are meant for.
    pub(super) fn check_user(&mut self, node: Incarnation, user: UserName) {
        let here = self.of.values_mut().filter(|c| c.is_speaker() && c.peer().id.incarnation == node);
        here.filter(|c| !c.is_over() && c.peer().name != user).for_each(Conversation::close);
    }

    /// Whether this node had a conversation as speaker with the user that is over, but still has events to take.
    fn has_untaken(&self, user: UserName) -> bool {
        self.of.values().any(|c| c.is_speaker() && c.is_over() && c.has_event() && c.peer().name == user)
    }

    /// Handles a frame from this node that belongs to no group.
    pub(super) fn handle_frame(
        &mut self,
        now: Instant,
        mesh: &mut Mesh,
        received: &Received<'_>,
    ) -> FrameFate {
        let Received { from, section, ref frame, .. } = *received;
        let Some(view) = section.view else { return FrameFate::Unknown };
        if let Some(conversation) = self.of.get_mut(&view).filter(|c| c.section() == section) {
            if conversation.peer().id.incarnation == from {
                conversation.handle_frame(now, received);
                self.report_room(now, mesh);
            }
            return FrameFate::Taken;
        }
        let speaker = view.coordinator;
        if speaker.incarnation != from || section.group != Conversation::id(from, self.me.id.incarnation) {
            return FrameFate::Unknown;
        }
        match frame {
            Frame::Refuse(_) => FrameFate::Taken,
            _ if self.is_past(now, speaker) => FrameFate::Refused,
            Frame::Join(join) if join.member.id == speaker => self.listen(now, mesh, section, join),
            _ => FrameFate::Taken,
        }
    }

    /// Whether this node has listened to this conversation, or to a later one of its speaker a short time ago.
    fn is_past(&self, now: Instant, speaker: MemberId) -> bool {
        let current = self.of.values().filter(|c| !c.is_speaker()).map(FormerSpeaker::of);
        let mut known = current.chain(self.speakers.iter().copied());
        known.any(|FormerSpeaker { used_at, member }| {
            let is_later = member.incarnation == speaker.incarnation && member.join > speaker.join;
            member == speaker || (is_later && now.since(used_at) < LISTENED_FOR)
        })
    }

    /// Starts a conversation in which this node is the listener. It replaces the speaker's former one.
    fn listen(&mut self, now: Instant, mesh: &mut Mesh, section: Section, join: &JoinRequest) -> FrameFate {
        let speaker = join.member.id;
        let listener = Member { id: MemberId { join: 0, ..self.me.id }, ..self.me.clone() };
        mesh.want(now, speaker.incarnation, &join.member.addresses);
        let room = !self.closed && mesh.knows(speaker.incarnation) && self.make_room(now, false);
        let conversation = Conversation::listen(now, mesh, join.member.clone(), listener);
        let Some(conversation) = conversation.filter(|c| room && c.section() == section) else {
            return FrameFate::Refused;
        };
        let is_former =
            |c: &&mut Conversation| !c.is_speaker() && c.peer().id.incarnation == speaker.incarnation;
        self.of.values_mut().filter(is_former).for_each(Conversation::close);
        self.insert(conversation);
        FrameFate::Taken
    }

    fn insert(&mut self, conversation: Conversation) {
        if let Some(view) = conversation.section().view {
            self.of.insert(view, conversation);
        }
    }

    /// Makes room for another conversation in which this node is the speaker, or the listener.
    ///
    /// Conversations whose last events are not taken yet count too. If necessary, the one that has been idle for
    /// longest ends.
    fn make_room(&mut self, now: Instant, speaks: bool) -> bool {
        let room = self.has_room(speaks);
        if !room && let Some(idle) = self.longest_idle(now, speaks) {
            if let Some(conversation) = self.of.get_mut(&idle) {
                conversation.close();
            }
            self.drop_over();
        }
        room || self.has_room(speaks)
    }

    fn has_room(&self, speaks: bool) -> bool {
        self.of.values().filter(|c| c.is_speaker() == speaks).count() < CONVERSATIONS_MAX
    }

    /// Returns the conversation that has been idle for longest, among those that may end.
    fn longest_idle(&self, now: Instant, speaks: bool) -> Option<ViewId> {
        let least = if speaks { Duration::ZERO } else { LISTENED_FOR };
        let idle = self.of.iter().filter(|(_, c)| c.is_speaker() == speaks && !c.has_event());
        let idle = idle.filter_map(|(&view, c)| Some((c.idle_since()?, view)));
        idle.filter(|&(since, _)| now.since(since) >= least).min().map(|(_, view)| view)
    }

    /// Reports that refused users can be written to again, once there is room for one of them.
    fn report_room(&mut self, now: Instant, mesh: &Mesh) {
        if !self.refused.is_empty()
            && mesh.has_room()
            && (self.has_room(true) || self.longest_idle(now, true).is_some())
        {
            let (wait, free) =
                std::mem::take(&mut self.refused).into_iter().partition(|to| self.has_untaken(*to));
            self.refused = wait;
            let free: BTreeSet<UserName> = free;
            self.events.extend(free.into_iter().map(|to| Event::PrivateWritable { to }));
        }
    }

    /// Handles that the application has accepted this message for good.
    pub(super) fn accept(&mut self, now: Instant, id: MessageId, is_awaited: bool) {
        self.listening(id.sender).for_each(|conversation| conversation.accept(now, id.count, is_awaited));
    }

    fn listening(&mut self, speaker: MemberId) -> impl Iterator<Item = &mut Conversation> {
        self.of.values_mut().filter(move |c| {
            c.section().view.is_some_and(|view| view.coordinator == speaker) && !c.is_speaker()
        })
    }
    /// Handles an event of the mesh.
    pub(super) fn handle_mesh(&mut self, now: Instant, event: MeshEvent) {
        let (node, suspected) = match event {
            MeshEvent::Suspected(node) => (node, true),
            MeshEvent::Back(node) => (node, false),
            // The peer may already be suspected if it was met by an old echo. It then stays suspected until it is
            // back.
            MeshEvent::Met(_) => return,
        };
        for conversation in self.of.values_mut().filter(|c| c.peer().id.incarnation == node) {
            conversation.suspect(now, suspected);
        }
    }

    /// Handles the passing of time.
    pub(super) fn advance(&mut self, now: Instant, mesh: &mut Mesh) {
        for conversation in self.of.values_mut() {
            let peer = conversation.peer();
            if !mesh.knows(peer.id.incarnation) {
                mesh.want(now, peer.id.incarnation, &peer.addresses);
            }
            if !mesh.knows(peer.id.incarnation) {
                conversation.close();
            }
            conversation.advance(now, mesh);
        }
        self.drop_over();
        self.report_room(now, mesh);
    }

    fn drop_over(&mut self) {
        let Conversations { of, past, speakers, .. } = self;
        of.retain(|_, conversation| {
            let kept = !conversation.is_over() || conversation.has_event();
            if !kept {
                *past = *past + conversation.counts();
                if !conversation.is_speaker() {
                    remember(speakers, FormerSpeaker::of(conversation));
                }
            }
            kept
        });
    }

    /// Whether this node is in a conversation.
    pub(super) fn knows(&self, node: Incarnation) -> bool {
        self.of.values().any(|c| !c.is_over() && c.peer().id.incarnation == node)
    }

    /// Whether a message to this node is not confirmed.
    pub(super) fn await_node(&self, node: Incarnation) -> bool {
        self.of.values().any(|c| c.peer().id.incarnation == node && !c.is_over() && c.has_unconfirmed())
    }

    /// Returns the user behind a node in a conversation.
    pub(super) fn name_of(&self, node: Incarnation) -> Option<UserName> {
        let mut peers = self.of.values().map(Conversation::peer);
        peers.find(|peer| peer.id.incarnation == node).map(|peer| peer.name)
    }

    /// Returns a node of this user that is in a conversation and in reach.
    pub(super) fn find(&self, mesh: &Mesh, names: &UserNames, name: UserName) -> Option<Correspondent> {
        let mut peers = self.of.values().filter(|c| !c.is_over()).map(Conversation::peer);
        let is_there = |node| !mesh.suspects(node) && !mesh.has_ended(node);
        let peer = peers.find(|peer| names.of_member(peer) == name && is_there(peer.id.incarnation))?;
        let (incarnation, addresses) = (peer.id.incarnation, peer.addresses.clone());
        Some(Correspondent { name, incarnation, addresses })
    }

    /// Whether a message that this node sent is not confirmed.
    pub(super) fn has_unconfirmed(&self) -> bool {
        self.of.values().any(Conversation::has_unconfirmed)
    }

    /// Ends all conversations because this node is shutting down.
    ///
    /// The others learn of it with the next datagrams. Unconfirmed messages stay unconfirmed.
    pub(super) fn close(&mut self) {
        self.closed = true;
        for conversation in self.of.values_mut().filter(|c| !c.is_over()) {
            self.farewells.push((conversation.peer().id.incarnation, conversation.clone()));
            conversation.close();
        }
    }

    /// Returns the next event, from each conversation in turn.
    ///
    /// If a node has several conversations, the earlier one comes first.
    pub(super) fn poll_event(&mut self, names: &UserNames) -> Option<Event> {
        if let Some(event) = self.events.pop_front() {
            return Some(event);
        }
        let after = |c: &(&ViewId, &Conversation)| self.served.is_none_or(|served| *c.0 > served);
        let is_first = |view: ViewId, c: &Conversation| {
            let mut earlier = self.of.range(..view).map(|(_, earlier)| earlier);
            !earlier.any(|earlier| earlier.section().group == c.section().group && earlier.has_event())
        };
        let ready = || self.of.iter().filter(|&(&view, c)| c.has_event() && is_first(view, c));
        let view = ready().find(after).or_else(|| ready().next()).map(|(&view, _)| view)?;
        self.served = Some(view);
        let conversation = self.of.get_mut(&view)?;
        let mut event = conversation.poll_event();
        if let Some(Event::Private { from, .. }) = &mut event {
            *from = names.of_member(conversation.peer());
        }
        self.drop_over();
        event
    }

    /// Prepares the acknowledgements that go out with a heartbeat to this node.
    pub(super) fn heartbeat(&mut self, node: Incarnation, rtt: Option<Rtt>) {
        self.with(node).for_each(|conversation| conversation.heartbeat(rtt));
    }

    /// Writes what is due for this node. Returns true if more is due than fitted.
    #[must_use]
    pub(super) fn write(
        &mut self,
        now: Instant,
        node: Incarnation,
        round_trip: Duration,
        packer: &mut Packer,
    ) -> bool {
        self.farewells.retain_mut(|(to, conversation)| *to != node || !conversation.write_end(now, packer));
        self.with(node).any(|conversation| conversation.write(now, round_trip, packer))
    }

    /// Discards what is due for a node that has no known path yet. It will be repeated.
    pub(super) fn discard(&mut self, now: Instant, node: Incarnation, packer: impl Fn() -> Packer) {
        self.with(node).for_each(|conversation| conversation.discard(now, &packer));
    }

    fn with(&mut self, node: Incarnation) -> impl Iterator<Item = &mut Conversation> {
        self.of.values_mut().filter(move |c| !c.is_over() && c.peer().id.incarnation == node)
    }

    /// Returns the next deadline.
    pub(super) fn poll_timeout(&self, mesh: &Mesh) -> Option<Wakeup> {
        let deadlines = self.of.values().map(|c| c.poll_timeout(mesh));
        deadlines.fold(None, Wakeup::earliest)
    }

    /// Returns the counters since the start.
    pub(super) fn counts(&self) -> Counts {
        self.of.values().fold(self.past, |sum, conversation| sum + conversation.counts())
    }

    /// Sets the addresses at which others may reach this node.
    pub(super) fn set_addresses(&mut self, addresses: Addresses) {
        self.me.addresses = addresses;
    }
}

/// Remembers a speaker whose conversation is over, with the one of its conversations that was used last.
fn remember(speakers: &mut VecDeque<FormerSpeaker>, ended: FormerSpeaker) {
    let former = speakers.iter().position(|known| known.member.incarnation == ended.member.incarnation);
    let former = former.and_then(|at| speakers.remove(at));
    speakers.push_back(former.map_or(ended, |former| former.max(ended)));
    if speakers.len() > FORMER_SPEAKERS_MAX {
        speakers.pop_front();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_speaker_that_ended_longest_ago_is_forgotten() {
        let ended = |node: usize, join| {
            let member = MemberId { incarnation: Incarnation(node as u64), join };
            FormerSpeaker { used_at: Instant::from_micros(u64::from(join)), member }
        };
        let mut speakers = VecDeque::new();
        (0..FORMER_SPEAKERS_MAX).for_each(|node| remember(&mut speakers, ended(node, 5)));
        remember(&mut speakers, ended(0, 6));
        remember(&mut speakers, ended(1, 4));
        remember(&mut speakers, ended(FORMER_SPEAKERS_MAX, 0));
        assert_eq!(speakers.len(), FORMER_SPEAKERS_MAX);
        assert_eq!(speakers.front(), Some(&ended(3, 5)));
        assert!(speakers.contains(&ended(0, 6)), "it has spoken again");
        assert!(speakers.contains(&ended(1, 5)), "its last conversation counts");
    }
}
