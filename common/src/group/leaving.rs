//! Leaving a group: the leaver takes part in the view change that removes it, so that its messages survive.

use std::time::Duration;

use super::active_view::ActiveView;
use super::{Event, Group, SendError};
use crate::base::id::MessageId;
use crate::base::time::Instant;
use crate::machine::Wakeup;
use crate::mesh::{Health, Mesh};
use crate::wire::membership::PriorCut;

/// How long a leaver waits for the history that holds back its own messages.
const CATCH_UP_LIMIT: Duration = Duration::from_secs(2);
/// Time after which a leaver goes even if the others have not answered.
const LEAVE_LIMIT: Duration = Duration::from_secs(3);
/// How long a node that has left still answers members that do not know the new view.
const LINGER_LIMIT: Duration = Duration::from_millis(500);

/// This node's stage of membership in the group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Departure {
    Member,
    /// About to leave since this time. Its own messages wait behind history, which only a member can fetch.
    CatchingUp(Instant),
    /// Leaving since this time. The flag says whether the other members know.
    Leaving(Instant, bool),
    /// Out of the view since this time, and still answering members that have not installed the next one.
    Out(Instant),
    Over,
}

impl Departure {
    /// Returns the time at which this stage ends by itself.
    pub(super) fn deadline(self) -> Option<Wakeup> {
        let at = match self {
            Departure::CatchingUp(since) => since + CATCH_UP_LIMIT,
            Departure::Leaving(since, _) => since + LEAVE_LIMIT,
            Departure::Out(since) => since + LINGER_LIMIT,
            Departure::Member | Departure::Over => return None,
        };
        Some(Wakeup { at, reason: "group: leave" })
    }
}

impl Group {
    /// Starts to leave. The messages queued are sent first, and the history before them is fetched.
    pub fn leave(&mut self, now: Instant) -> Result<(), SendError> {
        if self.stage != Departure::Member {
            return Err(SendError::NotAMember);
        }
        self.stage = Departure::CatchingUp(now);
        Ok(())
    }

    /// Whether this member's last message can be delivered only after history that has not come yet.
    fn is_own_behind_history(&self) -> bool {
        let last = MessageId { sender: self.membership.me().id, count: self.outbox.last_count() };
        if last.count == 0 || !self.deliveries.awaits_history() {
            return false;
        }
        !self.has_delivered(last) || self.deliveries.held().any(|held| held.id == last)
    }

    /// Whether the view has other members, and none of them answers in time.
    fn is_cut_off(&self, mesh: &Mesh) -> bool {
        let Some(view) = self.membership.view().filter(|view| view.members.len() > 1) else { return false };
        let mut others = view.members.iter().filter(|member| member.id != self.membership.me().id);
        others.all(|it| matches!(mesh.health(it.id.incarnation), Health::Doubted { .. } | Health::Suspected))
    }

    /// Takes the next step of leaving, if one is due.
    pub(super) fn advance_leave(&mut self, now: Instant, mesh: &Mesh) {
        match self.stage {
            Departure::CatchingUp(since) => {
                // One who is cut off would end in a view of its own, and take its messages for confirmed there.
                let may_wait = now.since(since) < CATCH_UP_LIMIT && !self.is_cut_off(mesh);
                if !may_wait || !self.is_own_behind_history() {
                    self.stage = Departure::Leaving(now, false);
                    self.advance_leave(now, mesh);
                }
            }
            Departure::Leaving(since, asked) => {
                let alone = self.membership.view().is_none_or(|view| view.members.len() == 1);
                if alone && self.outbox.is_empty() {
                    // A merge may have frozen the view, and only a cut releases its last messages then.
                    match self.live.as_ref().is_some_and(|live| live.multicast.is_frozen()) {
                        true => self.with_membership(now, mesh, |membership, cx| membership.leave_alone(cx)),
                        false => self.end(true),
                    }
                } else if now.since(since) >= LEAVE_LIMIT {
                    self.end(false);
                } else if !asked && self.outbox.is_empty() {
                    self.stage = Departure::Leaving(since, true);
                    self.membership.leave();
                    self.with_membership(now, mesh, |membership, cx| membership.advance(cx));
                }
            }
            Departure::Out(since) => {
                if self.membership.is_installed_everywhere() || now.since(since) >= LINGER_LIMIT {
                    self.end(true);
                }
            }
            Departure::Member | Departure::Over => {}
        }
    }

    /// Ends the membership of the last member.
    ///
    /// No other member has to install a view without it. So this applies the cut that such a view change
    /// would have had.
    pub(super) fn end_alone(&mut self, now: Instant, cut: &PriorCut) {
        let heard = self.live.as_ref().is_none_or(|live| live.multicast.is_all_stable());
        if let Some(live) = &mut self.live {
            live.finish(now, self.name, cut, None, &mut self.deliveries);
        }
        self.end(heard);
    }

    /// Ends the membership. Messages that only waited for room in the event queue are delivered first.
    pub(super) fn end(&mut self, clean: bool) {
        if let Some(live) = self.live.as_mut().filter(|live| !live.multicast.is_frozen()) {
            live.deliver(self.now, self.name, usize::MAX, &mut self.deliveries);
        }
        let ended: Vec<_> = self.live.take().iter().flat_map(ActiveView::known).collect();
        let clean = self.deliveries.end(self.now, self.membership.me().id, &ended) && clean;
        self.stage = Departure::Over;
        self.deliveries.push(self.now, Event::Left { group: self.name, clean });
    }
}
