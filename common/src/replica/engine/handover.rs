//! Changes between the classic protocol and a leader, as members of release 0.2.0 come and go.
//!
//! A member changes only between two views, because the classic protocol counts on it for a whole view. Within an era, all
//! classic views precede all terms. So a member may leave the classic protocol whenever it likes: that is a promise, like
//! a vote. The way back is a committed entry, which ends the era.

use bytes::Bytes;

use super::{Engine, Role};
use crate::base::id::{UserName, ViewId};
use crate::base::time::Instant;
use crate::endpoint::Message;
use crate::replica::classic::{Classic, ClassicCopy};
use crate::replica::entry::{Content, Lineage};
use crate::replica::errors::NoQuorum;
use crate::replica::limits::LATE;
use crate::replica::log::Log;
use crate::replica::message::Stance;
use crate::replica::snapshot::Head;

/// This member's current view of the group.
#[derive(Clone, Debug)]
pub(super) struct View {
    members: Vec<UserName>,
    since: Instant,
    pub(super) classic: Classic,
    /// Whether this member leaves the classic protocol with the next view.
    is_last_classic: bool,
    /// Whether it needs a new view, and whether it has asked for one.
    is_outworn: bool,
    has_asked: bool,
}

impl View {
    pub(super) fn status(&self) -> Result<(), NoQuorum> {
        if self.is_outworn { Err(NoQuorum::Forming) } else { self.classic.status() }
    }
}

impl Engine {
    /// Whether this member has a log that the classic protocol continues.
    pub(super) fn is_classic(&self) -> bool {
        self.local.log.as_ref().is_some_and(|log| log.committed().is_classic && !log.is_handed_over())
    }

    /// Whether it has such a log, or waits for one.
    pub(super) fn runs_classic(&self) -> bool {
        let waits = |view: &View| view.classic.takes_part && view.classic.is_needed();
        self.is_classic() || (self.download.is_none() && self.view.as_ref().is_some_and(waits))
    }

    /// Whether the group's messages may be delivered. The classic protocol has no other way to slow its members.
    pub fn takes_deliveries(&self) -> bool {
        !self.is_classic() || !self.local.is_clogged()
    }

    /// Whether all members of the view have said what they hold, or have had the time.
    pub(super) fn has_heard_all(&self) -> bool {
        let Some(view) = &self.view else { return false };
        let is_heard = |&name: &UserName| {
            name == self.local.me || self.peers.status(name).is_some() || view.classic.is_old(name)
        };
        view.members.iter().all(is_heard) || self.now.since(view.since) > 3 * LATE
    }

    pub(in crate::replica) fn handle_view(&mut self, now: Instant, id: ViewId, members: Vec<UserName>) {
        let former = self.view.take();
        let mut copy = former.as_ref().and_then(|view| view.classic.copy);
        if self.is_classic() {
            // A note counts only in its own view.
            self.local.requests.take_back(|proposal| !proposal.is_logged);
        }
        if let Some(former) = former.filter(|view| view.is_last_classic) {
            self.leave_classic(&former.classic);
            copy = None;
        } else if copy.is_none() {
            copy = self.enter_classic();
        }
        let classic = Classic::new(&self.local, copy, self.voters().clone(), id, &members);
        self.view = Some(View {
            members,
            since: now,
            classic,
            is_last_classic: false,
            is_outworn: false,
            has_asked: false,
        });
        self.has_news = true;
    }

    fn leave_classic(&mut self, classic: &Classic) {
        self.local.requests.abandon();
        self.classic_view = classic.copy.map(|copy| copy.view);
        if let Some(log) = &mut self.local.log {
            log.leave_classic();
        }
        // Classic logs do not name their first start, and only voters take part in each.
        if !self.is_voter(self.local.me) && !classic.is_settled() {
            self.local.forget();
        }
    }

    /// Begins the classic protocol, if a leader has handed this member's log over to it.
    fn enter_classic(&mut self) -> Option<ClassicCopy> {
        let log = self.local.log.as_mut().filter(|log| log.committed().is_classic)?;
        let era = log.lineage.era.saturating_add(log.is_handed_over().into());
        *log =
            Log::after(&Head { lineage: Lineage { origin: 0, era, ..log.lineage }, term: 0, ..log.head(0) });
        let copy = ClassicCopy::of(log);
        self.role = Role::Seeker;
        if !self.local.is_holder {
            self.local.forget();
            return None;
        }
        Some(copy)
    }

    /// Stops waiting for a classic log, because this member has got one in another way.
    pub(super) fn leave_round(&mut self) {
        if let Some(view) = &mut self.view {
            view.is_outworn |= view.classic.takes_part && view.classic.is_needed();
            view.classic.takes_part = false;
        }
    }

    pub(in crate::replica) fn handle_group_message(&mut self, now: Instant, message: &Message, is_old: bool) {
        let Some(view) = &mut self.view else { return };
        view.classic.handle_message(&mut self.local, now, message, is_old);
        self.knows_of_use |= view.classic.knows_of_use();
        self.has_news = true;
    }

    pub(in crate::replica) fn poll_group_message(&mut self, now: Instant) -> Option<Bytes> {
        self.view.as_mut()?.classic.poll_message(&mut self.local, now).map(Bytes::from)
    }

    /// Returns whether the view must be replaced, once for each.
    pub(in crate::replica) fn take_wish_for_view(&mut self) -> bool {
        self.view
            .as_mut()
            .is_some_and(|view| view.is_outworn && !std::mem::replace(&mut view.has_asked, true))
    }

    pub(super) fn consider_handover(&mut self) {
        self.make_way_for_old();
        let is_last_classic = self.has_outgrown_classic();
        let Some(view) = &mut self.view else { return };
        let should_take_part = match &self.local.log {
            Some(log) => log.committed().is_classic,
            None => !self.local.is_extended(),
        };
        view.is_last_classic |= is_last_classic;
        view.is_outworn |= is_last_classic || (should_take_part && !view.classic.takes_part);
    }

    /// Whether all voters can do without the classic protocol, as this member or another one has seen.
    fn has_outgrown_classic(&self) -> bool {
        let (Some(view), Some(mine)) = (&self.view, self.local.lineage()) else { return false };
        if !self.is_classic() {
            return false;
        }
        let is_ahead =
            |theirs: Lineage| theirs == mine || (theirs.era > mine.era && self.is_related(mine, theirs));
        let has_left = self.peers.present().any(|(_, status)| {
            status.stance != Stance::Classic && status.copy.is_some_and(|copy| is_ahead(copy.lineage))
        });
        // A new member with a directory or a version never holds a classic log.
        let is_waiting = |name| self.peers.status(name).is_some_and(|status| status.is_extended);
        let is_ready = |name| view.classic.holders().contains(&name) || is_waiting(name);
        let all_are_new =
            view.members.iter().all(|&name| view.classic.has_reported(name)) && !view.classic.has_old();
        has_left || (all_are_new && view.classic.is_settled() && self.voters().iter().all(is_ready))
    }

    /// Ends the era if a member of release 0.2.0 is in the view, and no one needs what that lacks.
    fn make_way_for_old(&mut self) {
        let (Some(view), Some(log)) = (&self.view, &self.local.log) else { return };
        let is_extended = log.latest().is_extended
            || self.local.is_extended()
            || self.fellows().any(|(_, status)| status.is_extended);
        if is_extended
            || log.committed().is_classic
            || !view.members.iter().any(|&name| view.classic.is_old(name))
        {
            return;
        }
        let voters = self.voters();
        let old_voters = voters.count(|name| view.classic.is_old(name));
        let is_unused = !self.knows_of_use && !self.local.is_used() && self.has_heard_all();
        if voters.len() == 2 && old_voters == 1 && voters.has(self.local.me) && self.local.is_holder {
            // One of two voters has all that was committed, and the other one will never acknowledge more.
            self.local.term += 1;
            self.role = Role::Seeker;
            let index = self.append(None, Content::HandOver);
            self.local.commit_to(index);
        } else if matches!(self.role, Role::Leader(_)) {
            if !log.latest().is_classic {
                self.append(None, Content::HandOver);
            }
        } else if is_unused
            && voters.iter().all(|name| view.members.contains(&name))
            && self.mandate(|_, _| true).is_err()
        {
            // A first start was cut short.
            self.role = Role::Seeker;
            self.local.forget();
        }
    }
}
