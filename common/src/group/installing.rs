//! The step from one view to the next, as the application sees it.

use super::cast_keys::Casting;
use super::deliveries::Beginning;
use super::history::catch_up::Sources;
use super::{ActiveView, Cause, Delivery, Departure, Event, Group};
use crate::base::id::{MemberId, UserName, ViewId};
use crate::base::logging;
use crate::base::time::Instant;
use crate::membership::{self, Installed};
use crate::mesh::Mesh;

impl Group {
    /// Ends one view and begins the next. Messages that the cut still allows come before the new view.
    pub(super) fn install(&mut self, now: Instant, mesh: &Mesh, installed: Installed) {
        let view = &installed.view;
        logging::debug!(
            "#{}: installing view {} of {}",
            self.name,
            view.id,
            membership::listed(&view.members)
        );
        self.watchdog.begin_view();
        let (mut former, mut ended) = (None, Vec::new());
        if let Some(mut live) = self.live.take() {
            if let Some(cut) = &installed.cut {
                let transitional = transitional(&installed, live.view).filter(|_| self.shows_partitions);
                live.finish(now, self.name, cut, transitional, &mut self.deliveries);
            }
            ended.extend(live.known());
            former = Some(live.view);
            self.before.extend(ended.iter().map(|id| (id.sender, id.count)));
            self.former_counts = self.former_counts + live.counts();
        }
        self.note_together(&installed, former);
        if installed.out {
            self.stage = Departure::Out(now);
            self.deliveries.leave(ended);
            return;
        }
        let (order, me) = (self.membership.order(), self.membership.me().id);
        self.joined = true;
        self.live = ActiveView::new(now, mesh, self.id, &installed.view, me, order, installed.position);
        if let Some(live) = &mut self.live {
            live.order.set_proposal_rule(self.proposal_rule);
        }
        if let (Some(live), Some(rng), Some(rank)) =
            (&mut self.live, &mut self.cast_rng, installed.view.rank(me))
        {
            live.casting = Casting::new(now, rank, installed.view.members.len(), rng.fork()).map(Box::new);
        }
        if former.is_some() && !installed.merged {
            let fresh = installed.view.members.iter().filter(|m| installed.joined.contains(&m.name));
            for member in fresh {
                self.before.entry(member.id).or_default();
            }
        }
        self.before.retain(|&member, _| installed.view.contains(member));
        let Some(view) = self.view() else { return };
        let digest_max = self.deliveries.history.settings.bounds.digest;
        let sources = Sources::new(self.lineage(), &installed, mesh, former, me, digest_max);
        let cause = match () {
            () if installed.merged => Cause::Merge,
            () if !installed.lost.is_empty() => Cause::Suspected,
            () if !installed.left.is_empty() => Cause::Leave,
            () => Cause::Join,
        };
        let group = self.name;
        for event in self.notices.installed(group, &installed) {
            self.deliveries.push(now, event);
        }
        if self.shows_partitions {
            self.deliveries.push(now, sides(&installed));
        }
        let (joined, left) = (installed.joined, installed.left);
        let event = match former {
            None => Event::Joined { group, view },
            Some(_) => Event::View { group, view, joined, left, cause },
        };
        let view = installed.view;
        self.deliveries.begin(now, event, Beginning { view, ended, sources });
        if let Some(live) = &mut self.live {
            live.multicast.carry(installed.backlogs.into_iter());
            live.multicast.set_backlog(now, self.deliveries.backlog() as u64);
        }
        self.pump(now);
    }

    fn note_together(&mut self, installed: &Installed, former: Option<ViewId>) {
        let before = std::mem::take(&mut self.together_since);
        for (member, &origin) in installed.view.members.iter().zip(&installed.origins) {
            let since = match before.get(&member.id) {
                Some(&since) if origin == former => since,
                _ => installed.view.id,
            };
            self.together_since.insert(member.id, since);
        }
    }

    /// Whether a member has had the same views as this one, from the view `since` on.
    #[cfg_attr(not(feature = "io"), expect(dead_code, reason = "only a `Node` has requests"))]
    pub(crate) fn has_stayed(&self, member: MemberId, since: ViewId) -> bool {
        self.together_since.get(&member).is_some_and(|&first| first <= since)
    }
}

/// Returns the event that precedes the last messages of the view `former`, if members of it have missed its end.
fn transitional(installed: &Installed, former: ViewId) -> Option<Delivery> {
    let cut = installed.cut.as_ref()?;
    (cut.holders.len() < cut.upto.len()).then(|| Delivery::Transitional(coming_from(installed, former)))
}

fn sides(installed: &Installed) -> Delivery {
    let mut sides: Vec<Vec<UserName>> = Vec::new();
    for side in installed.origins.iter().flatten().map(|&origin| coming_from(installed, origin)) {
        if !sides.contains(&side) {
            sides.push(side);
        }
    }
    Delivery::Sides(sides)
}

fn coming_from(installed: &Installed, former: ViewId) -> Vec<UserName> {
    let members = installed.view.members.iter().zip(&installed.origins);
    members.filter(|(_, origin)| **origin == Some(former)).map(|(member, _)| member.name).collect()
}
