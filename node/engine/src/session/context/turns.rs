//! Passes the user's place in a view to the computer on which she writes, so that her line is multicast like anyone's.
//!
//! Ann's desktop is in the view with Bob, and she writes on her laptop:
//!
//! 1. The laptop saves the line as waiting, and sends `PlaceWanted`.
//! 2. The desktop lets its own lines reach the members, and leaves the view. It stays out of the group until the laptop is in, but for a
//!    few seconds at most (`groups/aside.rs`).
//! 3. The laptop's view merges with Bob's, as it would after a partition.
//! 4. The laptop catches up, and sends the line. It keeps the place for a while, and the desktop's lines wait meanwhile.
//!
//! Only its writer ever sends a line, so no failure can double it, and nothing about a turn is stored. If the place does not come,
//! the laptop writes in its own view, and sync takes the line to the others.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupId, GroupName, Incarnation};
use decury::base::member::NodeContact;
use decury::base::time::Instant;
use decury::identity::UserKey;
use decury_model::payload::device::DeviceNote;

use super::{Core, Effect, GroupState, SessionPhase};

/// The time for which a line waits for the place.
const COMES_WITHIN: Duration = Duration::from_secs(10);
/// How often it waits that long again, because a third computer has got the place in between.
const OVERTAKEN_MAX: u8 = 4;
/// The time for which the holder waits for the receipts of its lines. They would not reach it afterwards.
const CONFIRMED_WITHIN: Duration = Duration::from_millis(500);
/// The time for which a computer keeps the place that it has asked for.
const KEPT_FOR: Duration = Duration::from_secs(5);
/// The time for which it does not ask again after the place has not come.
const PAUSE: Duration = Duration::from_secs(10 * 60);
/// The time in which a computer that has met another one also meets the members who are with that one, if it can.
const MEETS_WITHIN: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct Turns {
    /// Each turn with its end.
    of: BTreeMap<GroupName, (Turn, Instant)>,
    /// The groups in which another computer wants the place.
    wanted: BTreeMap<GroupName, Wish>,
    /// The groups in which something that the user has written waits for the place.
    claimed: BTreeSet<GroupName>,
    /// The other users in the view whose place is on its way.
    company: BTreeMap<GroupName, Vec<UserKey>>,
}

#[derive(Clone, Copy, Debug)]
struct Wish {
    by: Incarnation,
    at: Instant,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Turn {
    /// The place is on its way to another computer, or it is too early to ask for it. Lines wait until there is a holder to ask.
    Passing,
    /// The same, while this computer stands aside for that one.
    Given {
        to: Incarnation,
    },
    /// This computer has asked the holder. So many others have had the place since it first asked.
    Asking {
        holder: Incarnation,
        overtaken: u8,
    },
    Keeping,
    /// The place has not come.
    Paused,
}

impl Turns {
    fn get(&self, group: GroupName) -> Option<Turn> {
        self.of.get(&group).map(|(turn, _)| *turn)
    }

    /// Whether this computer has asked for the place, and has yet to get it or to use it.
    pub(crate) fn has_turn(&self, group: GroupName) -> bool {
        matches!(self.get(group), Some(Turn::Asking { .. } | Turn::Keeping))
    }

    /// Whether the lines for a group wait for the place.
    pub(crate) fn delays(&self, group: GroupName) -> bool {
        self.claimed.contains(&group) || self.is_moving(group)
    }

    pub(crate) fn is_moving(&self, group: GroupName) -> bool {
        matches!(self.get(group), Some(Turn::Passing | Turn::Given { .. } | Turn::Asking { .. }))
    }

    /// Returns the users who were with the holder when the place began to move.
    pub(super) fn company(&self, group: GroupName) -> &[UserKey] {
        self.company.get(&group).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn is_claimed(&self, group: GroupName) -> bool {
        self.claimed.contains(&group)
    }

    pub(crate) fn has_claims(&self) -> bool {
        !self.claimed.is_empty()
    }

    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        let next_step = |wish: &Wish| match wish.at + CONFIRMED_WITHIN {
            at if at > now => at,
            _ => wish.at + COMES_WITHIN,
        };
        self.of.values().map(|(_, until)| *until).chain(self.wanted.values().map(next_step)).min()
    }
}

impl Core {
    /// Asks for the user's place in a group, if another computer has it. Returns whether what she has written must wait.
    ///
    /// [`Effect::RetryLines`] follows when the wait is over.
    #[must_use]
    pub(crate) fn claim_place(&mut self, group: GroupName) -> bool {
        if self.turns.is_claimed(group) || self.pursue_place(group) {
            self.turns.claimed.insert(group);
            return true;
        }
        false
    }

    /// Takes the next step towards the place. Returns false if lines can go now, in whichever view this node is.
    fn pursue_place(&mut self, group: GroupName) -> bool {
        let turn = self.turns.get(group);
        let has_company = self.endpoint.has_company(group);
        match turn {
            Some(Turn::Keeping) => return false,
            // The holder writes nothing more, so that it can step aside.
            _ if self.turns.wanted.contains_key(&group) => return true,
            Some(Turn::Paused) => return false,
            Some(Turn::Asking { .. }) if has_company => return true,
            _ if has_company => return false,
            Some(Turn::Passing | Turn::Given { .. } | Turn::Asking { .. }) | None => {}
        }
        let Some(holder) = self.holder(group) else { return turn.is_some() };
        let (node, met_at) = (holder.node.incarnation, holder.met_at);
        if !self.would_yield(group, Some(holder)) {
            self.turns.of.remove(&group);
            return false;
        }
        let overtaken = match turn {
            Some(Turn::Asking { holder, overtaken }) if holder == node || overtaken == OVERTAKEN_MAX => {
                return true;
            }
            Some(Turn::Asking { overtaken, .. }) => overtaken + 1,
            _ => 0,
        };
        // The members would only lose the user for a while.
        if self.company_elsewhere(group).all(|key| self.endpoint.nodes_of(key).is_empty()) {
            let is_early = self.now < met_at + MEETS_WITHIN;
            if is_early {
                self.turns.of.insert(group, (Turn::Passing, met_at + MEETS_WITHIN));
            } else {
                self.turns.of.remove(&group);
            }
            return is_early;
        }
        self.ask_for_place(group, Turn::Asking { holder: node, overtaken });
        true
    }

    /// Tells all other computers, so that none takes the gap for a group without members.
    fn ask_for_place(&mut self, group: GroupName, turn: Turn) {
        let Some(id) = self.rosters.id(group) else { return };
        for own in Vec::from_iter(self.devices.nodes.values().map(|own| own.node.clone())) {
            // If the note is lost, the deadline ends the wait.
            _ = self.send_private(&own, DeviceNote::PlaceWanted(id).encode());
        }
        self.begin_move(group, turn);
    }

    fn begin_move(&mut self, group: GroupName, turn: Turn) {
        let here = self.members(group, |member| member.is_here).map(|(key, _)| key);
        let company = Vec::from_iter(here.chain(self.company_elsewhere(group)));
        self.turns.company.insert(group, company);
        self.turns.of.insert(group, (turn, self.now + COMES_WITHIN));
    }

    pub(crate) fn handle_place_wanted(&mut self, by: Incarnation, id: GroupId) {
        let Some(group) = self.rosters.with_id(id) else { return };
        if self.would_yield(group, None) {
            self.turns.wanted.insert(group, Wish { by, at: self.now });
        } else if !self.endpoint.has_company(group)
            && self.turns.get(group).is_none_or(|it| it == Turn::Passing)
        {
            self.begin_move(group, Turn::Passing);
        }
    }

    /// Tells the members of this node's view, if it waits for the place and no one has it. They have stopped looking for it.
    pub(super) fn approach_members(&mut self, group: GroupName) {
        if !matches!(self.turns.get(group), Some(Turn::Asking { .. })) || self.holder(group).is_some() {
            return;
        }
        let keys =
            self.company(group).filter(|&(key, _)| !self.member(group, key).is_here).map(|(key, _)| key);
        let nodes = keys.flat_map(|key| self.endpoint.nodes_of(key));
        let contacts = Vec::from_iter(
            nodes.map(|it| NodeContact { incarnation: it.incarnation, addresses: it.addresses }),
        );
        self.endpoint.add_contacts(self.now, group, &contacts);
    }

    /// Takes the next step of any turn. Returns false if there is none.
    ///
    /// `is_confirmed` says whether the members of a group's view have all that the user has written there.
    pub(crate) fn advance_turns(&mut self, is_confirmed: impl Fn(&Core, GroupName) -> bool) -> bool {
        let Turns { of, wanted, claimed, .. } = &self.turns;
        for group in BTreeSet::from_iter(of.keys().chain(wanted.keys()).chain(claimed).copied()) {
            if self.advance_turn(group) || self.give_place(group, &is_confirmed) || self.release_lines(group)
            {
                return true;
            }
        }
        false
    }

    fn advance_turn(&mut self, group: GroupName) -> bool {
        let Some(&(turn, until)) = self.turns.of.get(&group) else { return false };
        let is_over = until <= self.now;
        let has_place = self.groups.is_member(group) && self.endpoint.has_company(group);
        let next = match turn {
            _ if !self.returns_to(group) => None,
            Turn::Asking { .. } if has_place && (is_over || self.endpoint.is_caught_up(group)) => {
                Some((Turn::Keeping, self.now + KEPT_FOR))
            }
            Turn::Asking { .. } if is_over => Some((Turn::Paused, self.now + PAUSE)),
            Turn::Passing | Turn::Given { .. } if has_place => None,
            Turn::Given { to }
                if self.holder(group).is_some_and(|it| it.node.incarnation == to)
                    && self.stands_aside(group) =>
            {
                self.push(Effect::StepBack(group));
                Some((Turn::Passing, until))
            }
            _ if is_over => None,
            _ => return false,
        };
        self.turns.of.remove(&group);
        self.turns.of.extend(next.map(|next| (group, next)));
        if !self.turns.is_moving(group) {
            self.turns.company.remove(&group);
            self.timeline.note_change();
        }
        if is_over {
            // This node may have to give way now.
            self.push(Effect::ShareFacts);
        }
        true
    }

    fn stands_aside(&self, group: GroupName) -> bool {
        matches!(self.groups.get(group), Some(GroupState::Asking(_)))
    }

    /// Steps aside for a computer that wants the place, once nothing stands against that.
    fn give_place(&mut self, group: GroupName, is_confirmed: impl Fn(&Core, GroupName) -> bool) -> bool {
        let Some(&Wish { by, at }) = self.turns.wanted.get(&group) else { return false };
        let is_running = matches!(self.phase, SessionPhase::Running);
        if at + COMES_WITHIN <= self.now || !is_running || !self.would_yield(group, None) {
            self.turns.wanted.remove(&group);
            return true;
        }
        let awaits_receipts = self.now < at + CONFIRMED_WITHIN && !is_confirmed(self, group);
        if self.turns.has_turn(group) || self.awaits_delivery(group) || awaits_receipts {
            return false;
        }
        self.turns.wanted.remove(&group);
        self.begin_move(group, Turn::Given { to: by });
        self.push(Effect::StepAside(group));
        true
    }

    fn release_lines(&mut self, group: GroupName) -> bool {
        // A node that stands aside asks when it is back.
        let waits = |core: &mut Core| core.groups.is_member(group) && core.pursue_place(group);
        if !self.turns.is_claimed(group) || waits(self) {
            return false;
        }
        self.turns.claimed.remove(&group);
        self.push(Effect::RetryLines);
        true
    }

    /// Lets the lines go as they are, because the session ends. Returns whether any have waited.
    pub(crate) fn give_up_turns(&mut self) -> bool {
        let paused = self.turns.claimed.iter().map(|&group| (group, (Turn::Paused, self.now + PAUSE)));
        self.turns = Turns { of: paused.collect(), ..Turns::default() };
        !self.turns.of.is_empty()
    }
}
