//! Decides whose datagram leaves next, and whose event the application gets next.

use std::collections::{BTreeMap, BTreeSet};

use crate::base::id::{GroupId, GroupName, Incarnation};
use crate::base::time::Instant;
use crate::group::Group;
use crate::machine::Wakeup;

/// The state of asking all layers, for each peer, what is due.
#[derive(Clone, Copy, Debug, Default)]
pub(super) enum Sweep {
    /// A layer has changed since the last sweep began.
    #[default]
    Due,
    Running,
    /// Only frames about messages can be due, until a layer changes or one of these deadlines passes.
    Done(OutsideDeadlines),
}

/// The next deadlines outside of the groups.
#[derive(Clone, Copy, Debug)]
pub(super) struct OutsideDeadlines {
    pub(super) mesh: Option<Wakeup>,
    pub(super) others: Option<Wakeup>,
}

impl OutsideDeadlines {
    #[inline]
    pub(super) fn earliest(self) -> Option<Wakeup> {
        Wakeup::earliest(self.mesh, self.others)
    }
}

/// The order of sending. Relayed and own datagrams leave alternately, and peers are served in turn.
#[derive(Clone, Debug, Default)]
pub(super) struct TransmitScheduler {
    is_relays_turn: bool,
    /// Whether all own datagrams since the last input have left, so that only relayed ones remain.
    is_own_sent: bool,
    /// When the application did something that may have to be sent, if nothing has been sent since.
    command_at: Option<Instant>,
    /// Whether a group has got frames, or messages from the application, since it was last pumped.
    has_queued: bool,
    /// The peer served last in this round.
    pub(super) served: Option<Incarnation>,
    pub(super) sweep: Sweep,
    /// The members that are still to be served in a round without a sweep, the next one last.
    pub(super) due: Vec<Incarnation>,
    /// Whether such a round has sent anything.
    pub(super) has_sent: bool,
    /// Whether there has been input since such a round has last told a resting mesh who is awaited.
    pub(super) has_input: bool,
}

impl TransmitScheduler {
    /// Handles input, after which own datagrams may be due.
    pub(super) fn handle_input(&mut self) {
        self.is_own_sent = false;
        self.has_input = true;
    }

    /// Handles a command of the application. Its datagrams leave at once, not with the next heartbeat.
    pub(super) fn handle_command(&mut self, now: Instant) {
        self.handle_input();
        self.command_at = Some(now);
    }

    /// Handles a change after which anything may be due.
    pub(super) fn handle_change(&mut self) {
        self.sweep = Sweep::Due;
    }

    /// Whether anything but frames about messages may be due.
    #[inline]
    pub(super) fn needs_sweep(&self, now: Instant) -> bool {
        match self.sweep {
            Sweep::Done(deadlines) => deadlines.earliest().is_some_and(|wakeup| wakeup.at <= now),
            Sweep::Due | Sweep::Running => true,
        }
    }

    /// Handles a message that the application has given to a group.
    pub(super) fn handle_message(&mut self, now: Instant) {
        self.handle_command(now);
        self.has_queued = true;
    }

    /// Handles a frame that a group has got. It orders and delivers once for all datagrams of a turn.
    #[inline]
    pub(super) fn handle_traffic(&mut self) {
        self.has_queued = true;
    }

    /// Returns whether groups have got messages since the last call.
    pub(super) fn take_queued(&mut self) -> bool {
        std::mem::take(&mut self.has_queued)
    }

    pub(super) fn poll_timeout(&self) -> Option<Wakeup> {
        self.command_at.map(|at| Wakeup { at, reason: "endpoint: a command" })
    }

    /// Whether a relayed datagram leaves next, if there is one.
    pub(super) fn prefers_relayed(&mut self) -> bool {
        self.is_relays_turn = !self.is_relays_turn;
        self.is_relays_turn || self.is_own_sent
    }

    /// Notes that no own datagram is due. `is_done` says whether no relayed one is either.
    pub(super) fn note_own_sent(&mut self, is_done: bool) {
        self.is_own_sent = !is_done;
        self.command_at = None;
    }
}

/// Number of events that one group may return in a row. Choosing the next one takes longer than taking an event.
const EVENTS_IN_A_ROW: u32 = 32;

/// The order of events. Groups and private conversations take turns.
#[derive(Clone, Debug, Default)]
pub(super) struct EventCursor {
    group: Option<GroupId>,
    /// Number of further events that this group may return.
    left: u32,
    was_private: bool,
}

impl EventCursor {
    /// Returns the group served last, if its turn is not over.
    pub(super) fn same_group(&mut self) -> Option<GroupId> {
        self.left = self.left.checked_sub(1)?;
        self.group
    }

    /// Whether the conversations come first this time.
    pub(super) fn prefers_private(&mut self) -> bool {
        self.was_private = !self.was_private;
        self.was_private
    }

    /// Returns the next group with an event, after the one served last. It skips those that are `held`.
    pub(super) fn next_group(
        &mut self,
        groups: &BTreeMap<GroupId, Group>,
        held: &BTreeSet<GroupName>,
    ) -> Option<GroupId> {
        let after = self.group.map_or(GroupId(0), |GroupId(id)| GroupId(id.wrapping_add(1)));
        let mut order = groups.range(after..).chain(groups.range(..after));
        let next =
            order.find(|(_, group)| group.has_event() && !held.contains(&group.name())).map(|(&id, _)| id);
        self.group = next.or(self.group);
        self.left = EVENTS_IN_A_ROW - 1;
        next
    }
}
