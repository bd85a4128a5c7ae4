//! The state of a view change: what a participant has promised, and what a coordinator has collected.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::id::{Incarnation, MemberId, ViewId};
use crate::base::time::Instant;
use crate::identity::Member;
use crate::order::{Order, OrderTable};
use crate::wire::membership::{Cut, Prepare, PriorCut, Promise};

/// A participant between its Promise and the Install. It is frozen if it is in a view.
#[derive(Clone, Debug)]
pub(super) struct ViewChange {
    /// The highest attempt promised.
    pub(super) prepare: Prepare,
    /// The cut of that attempt, once it has arrived and names this member's view.
    pub(super) cut: Option<Cut>,
    /// Participants known to be ready for it.
    pub(super) readies: BTreeSet<MemberId>,
    /// The last attempt in the current view that this member was ready for. Only this one may be installed.
    pub(super) ready: Option<Readied>,
    /// When this member may start an attempt itself, if there is no progress until then.
    pub(super) deadline: Instant,
}

/// An attempt for which this member holds everything.
#[derive(Clone, Debug)]
pub(super) struct Readied {
    pub(super) prepare: Prepare,
    pub(super) cut: Cut,
    pub(super) readies: BTreeSet<MemberId>,
}

impl Readied {
    pub(super) fn is_complete(&self) -> bool {
        self.prepare.participants.iter().all(|member| self.readies.contains(&member.id))
    }
}

/// The attempt of a coordinator.
#[derive(Clone, Debug)]
pub(super) struct Attempt {
    pub(super) prepare: Prepare,
    /// Participants from other views.
    pub(super) foreign: BTreeSet<MemberId>,
    pub(super) promises: BTreeMap<MemberId, Promise>,
    pub(super) is_cut: bool,
    /// Number of fragments that each participant lacks of the cut, as it says; 0 if it is ready.
    pub(super) lacks: BTreeMap<MemberId, u64>,
    /// When there was progress last.
    pub(super) progress_at: Instant,
    /// Whether an awaited participant has said that it is no longer in the group.
    pub(super) gone: bool,
}

impl Attempt {
    pub(super) fn new(now: Instant, prepare: Prepare, foreign: BTreeSet<MemberId>) -> Attempt {
        Attempt {
            prepare,
            foreign,
            promises: BTreeMap::new(),
            is_cut: false,
            lacks: BTreeMap::new(),
            progress_at: now,
            gone: false,
        }
    }

    /// The participants whose answer is missing.
    pub(super) fn lacking(&self) -> impl Iterator<Item = &Member> {
        let done = |member: &&Member| match self.is_cut {
            false => self.promises.contains_key(&member.id),
            true => self.lacks.get(&member.id) == Some(&0),
        };
        self.prepare.participants.iter().filter(move |member| !done(member))
    }
}

/// Returns the participant that runs on this node.
pub(super) fn participant(prepare: &Prepare, node: Incarnation) -> Option<&Member> {
    prepare.participants.iter().find(|member| member.id.incarnation == node)
}

/// Returns the part of a cut that ends this view.
pub(super) fn part(cut: &Cut, view: ViewId) -> Option<&PriorCut> {
    cut.priors.iter().find(|prior| prior.view == view)
}

/// Whether a cut's part for a view covers all `members` of that view, and the order's decisions.
pub(super) fn is_whole(part: &PriorCut, members: usize, order: Order) -> bool {
    let is_decided = match &part.order {
        OrderTable::None => matches!(order, Order::Fifo | Order::Causal),
        OrderTable::Total(table) => table.of.len() >= members,
    };
    part.upto.len() >= members && is_decided
}

/// Whether a Prepare is valid.
///
/// The coordinator and all members must take part, each node only once, and the members' names must not collide.
pub(super) fn is_sane(prepare: &Prepare, admits_namesakes: bool) -> bool {
    let nodes: BTreeSet<_> = prepare.participants.iter().map(|m| m.id.incarnation).collect();
    let members: BTreeSet<_> = prepare.members.iter().collect();
    let of_members = || prepare.participants.iter().filter(|m| members.contains(&m.id));
    let collides =
        |one: &Member| of_members().any(|m| m.id != one.id && m.collides_with(one, admits_namesakes));
    nodes.contains(&prepare.attempt.coordinator.incarnation)
        && nodes.len() == prepare.participants.len()
        && members.len() == prepare.members.len()
        && of_members().count() == members.len()
        && !of_members().any(collides)
        && !members.is_empty()
}
