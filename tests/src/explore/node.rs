//! One node: its membership, and a model of the messages that it holds.

use std::collections::BTreeSet;
use std::fmt::Write;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use decury::base::address::Addresses;
use decury::base::id::{GroupId, Incarnation, MemberId, MessageId, ViewId};
use decury::base::limits::SUSPECT_AFTER;
use decury::base::time::Instant;
use decury::identity::Member;
use decury::membership::{Context, EndingView, Installed, Membership, MembershipOutcome};
use decury::mesh::{Arrival, Mesh};
use decury::order::{Order, OrderReport};
use decury::wire::membership::{Digest, Holding, Holdings, PriorCut};
use decury::wire::mesh::{Echo, Hello};
use decury::wire::{Frame, Header, Packer, Section, Unpacker};

use super::canonical::Canonical;

const GROUP: GroupId = GroupId(1);
/// Time after which a fragment counts as lost. Round trips are not measured here.
const TIMEOUT: Duration = Duration::from_millis(100);
/// How long a node stays after leaving, to inform members that do not know it yet.
const LINGER: Duration = Duration::from_millis(500);

/// A node's relation to the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExploredStage {
    /// The node is in the group, or on its way in.
    Here,
    /// The node has left, and stays reachable until this time.
    Out(Instant),
    /// The node crashed or left for good at this time.
    Gone(Instant),
}

/// A view that a node installed.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct InstalledStep {
    /// The node's previous view; `None` for its first.
    pub former: Option<ViewId>,
    /// The view.
    pub view: ViewId,
    /// Its members.
    pub members: Vec<MemberId>,
    /// The last message of each member that was delivered in the former view, by rank.
    pub delivered: Vec<u64>,
    /// Whether messages of that cut, or the node's own, were missing.
    ///
    /// A correct protocol never installs a view in this case.
    pub lacking: bool,
}

/// An input to a node.
#[derive(Clone, Debug, Hash)]
pub enum NodeInput {
    /// The datagram arrives.
    Datagram(Arc<Datagram>),
    /// The node suspects the node with this number from now on.
    Suspect(usize),
    /// The node takes what it asks for from another node's messages.
    Fetch(Holds),
    /// The node's heartbeats are due.
    Heartbeats,
    /// Time has passed.
    Time,
}

/// The number of messages of each member that a node holds in its view.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Holds {
    /// The view.
    pub view: ViewId,
    /// The node's own rank.
    pub me: usize,
    /// Messages held, by rank.
    pub of: Vec<u64>,
    /// Messages that the node asks for, by rank.
    pub wanted: Vec<u64>,
}

impl Holds {
    /// Takes what this node asks for and `other` holds; returns whether there was anything to take.
    pub fn fetch(&mut self, other: &Holds) -> bool {
        let mut moved = false;
        for ((mine, &theirs), &wanted) in self.of.iter_mut().zip(&other.of).zip(&self.wanted) {
            let got = theirs.min(wanted);
            moved |= got > *mine;
            *mine = got.max(*mine);
        }
        moved && other.view == self.view
    }

    /// Whether anything that the node asks for is missing.
    pub fn lacks_something(&self) -> bool {
        self.of.iter().zip(&self.wanted).any(|(mine, wanted)| mine < wanted)
    }
}

impl EndingView for Holds {
    fn freeze(&mut self) -> (Holdings, OrderReport) {
        let holding =
            |&count: &u64| Holding { contiguous: count, messages: count, count, ..Holding::default() };
        (self.of.iter().map(holding).collect(), OrderReport::None)
    }

    fn fetch(&mut self, _: Instant, cut: &PriorCut) {
        self.wanted = cut.upto.to_vec();
    }

    fn lacks(&self, cut: &PriorCut) -> u64 {
        self.of.iter().zip(cut.upto.iter()).map(|(mine, upto)| upto.saturating_sub(*mine)).sum()
    }

    fn undelivered(&self) -> u64 {
        0
    }

    fn delivered(&self) -> Vec<MessageId> {
        Vec::new()
    }

    fn adopt(&mut self, _: &PriorCut) {}
}

/// A node of an exploration.
#[derive(Clone, Debug)]
pub struct ExploredNode {
    /// The node's number, starting at 0.
    pub number: usize,
    /// The code under test.
    pub membership: Membership,
    /// The node's messages; `None` while it is in no view.
    pub holds: Option<Holds>,
    /// The nodes that it suspects, by number.
    pub suspects: BTreeSet<usize>,
    /// The node's relation to the group.
    pub stage: ExploredStage,
    /// Whether the node has asked to leave.
    pub leaving: bool,
    /// All views that the node has installed.
    pub steps: Vec<InstalledStep>,
    /// A digest of all fields above.
    pub digest: u64,
    /// The part of these fields that tells states apart.
    pub canonical: Canonical,
    /// The node's next deadline.
    pub due: Option<Instant>,
}

/// A datagram in flight.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Datagram {
    /// The sender's number.
    pub from: usize,
    /// The receiver's number.
    pub to: usize,
    /// The datagram's content, header included.
    pub bytes: Vec<u8>,
}

impl Datagram {
    /// The numbers of sender and receiver.
    pub fn link(&self) -> (usize, usize) {
        (self.from, self.to)
    }
}

/// The incarnation of the node with this number.
pub fn incarnation(number: usize) -> Incarnation {
    Incarnation(number as u64 + 1)
}

fn address(number: usize) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::new(10, 0, 0, number as u8), 1))
}

impl ExploredNode {
    /// Creates a node that joins through `others`, or founds the group if there are none.
    pub fn new(now: Instant, number: usize, others: &[usize]) -> ExploredNode {
        let id = MemberId { incarnation: incarnation(number), join: 0 };
        let name = format!("n{number}").parse().unwrap_or_else(|_| unreachable!("the name is valid"));
        let me = Member { id, name, addresses: Addresses::from_iter([address(number)]), proof: None };
        let mut membership = Membership::new(now, me, Order::Fifo, SUSPECT_AFTER, number as u64);
        for &other in others {
            membership.add_contact(now, incarnation(other), &Addresses::from_iter([address(other)]));
            membership.handle_met(incarnation(other));
        }
        let (holds, suspects) = (None, BTreeSet::new());
        let (stage, leaving, steps) = (ExploredStage::Here, false, Vec::new());
        let (digest, canonical, due) = (0, Canonical::default(), None);
        let mut node = ExploredNode {
            number,
            membership,
            holds,
            suspects,
            stage,
            leaving,
            steps,
            digest,
            canonical,
            due,
        };
        node.note_digest();
        node
    }

    /// The node's current view.
    pub fn view(&self) -> Option<ViewId> {
        self.membership.view().map(|view| view.id)
    }

    /// Handles an input, and returns the datagrams that the node sends. `nodes` is the number of nodes in all.
    pub fn take(&mut self, now: Instant, nodes: usize, input: &NodeInput) -> Vec<Datagram> {
        match input {
            NodeInput::Datagram(datagram) => return self.receive(now, nodes, datagram),
            NodeInput::Suspect(gone) => _ = self.suspects.insert(*gone),
            NodeInput::Fetch(theirs) => _ = self.holds.as_mut().map(|mine| mine.fetch(theirs)),
            NodeInput::Heartbeats => {
                for other in (0..nodes)
                    .map(incarnation)
                    .filter(|&other| self.membership.knows(other))
                    .collect::<Vec<_>>()
                {
                    self.membership.heartbeat(other);
                }
            }
            NodeInput::Time => {}
        }
        self.turn(now, nodes)
    }

    /// Runs the node's protocol, and returns the datagrams that the node sends.
    pub fn turn(&mut self, now: Instant, nodes: usize) -> Vec<Datagram> {
        let mesh = self.mesh(now, nodes);
        self.call(now, &mesh, |membership, cx| membership.advance(cx));
        let is_over = match self.stage {
            ExploredStage::Out(until) => until <= now || self.membership.is_installed_everywhere(),
            ExploredStage::Here | ExploredStage::Gone(_) => false,
        };
        let sent = self.write(now, nodes);
        if is_over {
            self.stage = ExploredStage::Gone(now);
        }
        self.note_digest();
        sent
    }

    /// Handles a datagram that has arrived.
    fn receive(&mut self, now: Instant, nodes: usize, datagram: &Datagram) -> Vec<Datagram> {
        let mut frames: Vec<(Section, Frame<'_>)> = Vec::new();
        if let Ok((_, mut unpacker)) = Unpacker::new(&datagram.bytes) {
            while let Ok(Some((Some(section), frame))) = unpacker.next_frame() {
                frames.push((section, frame));
            }
        }
        let mesh = self.mesh(now, nodes);
        for (section, frame) in frames {
            self.call(now, &mesh, |membership, cx| handle(membership, cx, datagram.from, section, frame));
        }
        self.turn(now, nodes)
    }

    fn deadline(&self) -> Option<Instant> {
        let due = self.membership.poll_timeout().map(|wakeup| wakeup.at);
        match self.stage {
            ExploredStage::Here => due,
            ExploredStage::Out(until) => Some(due.map_or(until, |due| due.min(until))),
            ExploredStage::Gone(_) => None,
        }
    }

    fn call(&mut self, now: Instant, mesh: &Mesh, what: impl FnOnce(&mut Membership, &mut Context<'_>)) {
        let prior = self.holds.as_mut().map(|holds| holds as &mut dyn EndingView);
        what(&mut self.membership, &mut Context { now, mesh, prior, known: &|_| Digest::new(), unread: 0 });
        while let Some(outcome) = self.membership.poll_outcome() {
            match outcome {
                MembershipOutcome::Installed(installed) => self.install(now, &installed),
                MembershipOutcome::Alone(_) | MembershipOutcome::Refused(_) => {
                    self.stage = ExploredStage::Gone(now)
                }
                MembershipOutcome::MergeRefused
                | MembershipOutcome::HistoryRequest(..)
                | MembershipOutcome::HistoryChunk(..) => {}
            }
        }
        self.membership.take_wanted();
    }

    fn install(&mut self, now: Instant, installed: &Installed) {
        let former = self.holds.take();
        let delivered = installed.cut.as_ref().map(|cut| cut.upto.to_vec()).unwrap_or_default();
        let lacking = former.as_ref().is_some_and(|holds| {
            holds.of.iter().zip(&delivered).any(|(has, upto)| has < upto)
                || delivered.get(holds.me) != holds.of.get(holds.me)
        });
        let view = &installed.view;
        let members: Vec<MemberId> = view.members.iter().map(|member| member.id).collect();
        let former = former.map(|holds| holds.view);
        self.steps.push(InstalledStep { former, view: view.id, members, delivered, lacking });
        match view.rank(self.membership.me().id) {
            Some(me) if !installed.out => {
                let of = (0..view.members.len()).map(|rank| u64::from(rank == me)).collect();
                let wanted = vec![0; view.members.len()];
                self.holds = Some(Holds { view: view.id, me, of, wanted });
            }
            _ => self.stage = ExploredStage::Out(now + LINGER),
        }
    }

    fn write(&mut self, now: Instant, nodes: usize) -> Vec<Datagram> {
        let mut sent = Vec::new();
        for to in (0..nodes).filter(|&to| to != self.number) {
            loop {
                let header = Header { from: incarnation(self.number), to: Some(incarnation(to)), hops: 0 };
                let mut packer = Packer::new(header);
                let more = self.membership.write(now, incarnation(to), TIMEOUT, GROUP, &mut packer);
                if packer.is_empty() {
                    break;
                }
                sent.push(Datagram { from: self.number, to, bytes: packer.finish() });
                if !more {
                    break;
                }
            }
        }
        sent
    }

    /// Creates a mesh with all nodes in reach, except those that this node suspects.
    fn mesh(&self, now: Instant, nodes: usize) -> Mesh {
        let before = Instant::from_micros(now.as_micros() - 2 * SUSPECT_AFTER.as_micros() as u64);
        let mut mesh = Mesh::new(incarnation(self.number), SUSPECT_AFTER, 0);
        // The nodes in reach come first, so that a probe that is due then is for them.
        let others = (0..nodes).filter(|&other| other != self.number);
        let (suspected, reached): (Vec<usize>, Vec<usize>) = others.partition(|o| self.suspects.contains(o));
        let at = reached.into_iter().map(|other| (other, now));
        for (other, heard) in at.chain(suspected.into_iter().map(|other| (other, before))) {
            let node = incarnation(other);
            mesh.want(heard, node, &[address(other)]);
            let arrival = Arrival::Direct(address(other));
            mesh.handle_heard(heard, node, arrival);
            let mut probes = std::iter::from_fn(|| mesh.poll_probe(heard)).flat_map(|probe| probe.frames);
            let number = probes.find_map(|frame| match frame {
                Frame::Hello(hello) => Some(hello.number),
                _ => None,
            });
            let echo = number.map(|number| Echo { number, held_us: 0 });
            mesh.handle_hello(
                heard,
                node,
                arrival,
                &Hello { number: 1, at: heard, echo, probe: false },
                None,
            );
        }
        mesh.handle_timeout(now);
        mesh
    }

    /// Updates the digests; must be called after every change.
    pub fn note_digest(&mut self) {
        let (digest, canonical, due) = (0, Canonical::default(), self.deadline());
        (self.digest, self.canonical, self.due) = (digest, canonical, due);
        let mut text = String::with_capacity(8_192);
        let mut written = write!(text, "{self:?}");
        let mut hasher = DefaultHasher::new();
        text.hash(&mut hasher);
        self.digest = hasher.finish();
        if let ExploredStage::Gone(_) = self.stage {
            // When a node is gone, only its views and the time of its end still matter.
            text.clear();
            written = written.and(write!(text, "{} {:?} {:?}", self.number, self.stage, self.steps));
        }
        debug_assert!(written.is_ok(), "writing to a string cannot fail");
        self.canonical = Canonical::new(&text, self.view().is_some());
    }
}

/// Handles a frame of the membership as [`decury::group`] does.
fn handle(
    membership: &mut Membership,
    cx: &mut Context<'_>,
    from: usize,
    section: Section,
    frame: Frame<'_>,
) {
    let node = incarnation(from);
    if let Some(view) = section.view {
        membership.handle_installed(cx, node, view);
    }
    match frame {
        Frame::Beacon(beacon) => _ = membership.handle_beacon(cx, node, section.view, beacon),
        Frame::Join(join) => membership.handle_join(cx, node, Some(address(from)), section.view, *join),
        Frame::Refuse(refuse) => membership.handle_refuse(node, refuse),
        Frame::Nack(nack) => membership.handle_nack(cx, node, nack),
        Frame::Ready(ready) => membership.handle_ready(cx, node, ready),
        Frame::Install(install) => membership.handle_installed(cx, node, install.attempt),
        Frame::BulkFragment(piece) => membership.handle_bulk(cx, node, &piece),
        Frame::BulkAck(ack) => membership.handle_bulk_ack(node, &ack),
        _ => {}
    }
}
