//! Detects that this node did not run for a while, for example because its machine was asleep.
//!
//! If the pause was long, other members have continued without this node. All overdue deadlines then fire at once:
//! members seem silent and respond again, views shrink and merge, the tracker is lost and found. [`Notice::Away`]
//! announces this phase and [`Notice::Settled`] ends it, so a front end can summarize it in one line.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use decury::base::id::{GroupName, UserName};
use decury::base::time::Instant;
use decury::endpoint::Cause;
use decury::machine::Wakeup;
use decury_model::Notice;

use crate::session::context::{Core, Part};

/// The shortest pause that counts. A busy machine can cause shorter ones.
const SHORTEST: Duration = Duration::from_millis(500);
/// Time to wait for the other members to return, in multiples of the suspicion time.
const PATIENCE: u32 = 5;

/// The time of the session's last call, and the state of the recovery from a pause.
#[derive(Clone, Debug, Default)]
pub(crate) struct SleepDetector {
    /// The time before the first call is the program's start, however long that has taken.
    called_at: Option<Instant>,
    settling: Option<Settling>,
}

/// The recovery from a pause.
#[derive(Clone, Debug)]
struct Settling {
    /// The other members of each group before the pause, until a merge brings them back.
    missed: BTreeMap<GroupName, BTreeSet<UserName>>,
    /// Whether this node was signed in at a tracker.
    had_tracker: bool,
    /// When to conclude that the others did not continue without this node, unless a view changes before.
    quiet_at: Instant,
    /// When the recovery ends in any case.
    until: Instant,
}

impl SleepDetector {
    /// Notes a call of the session. Returns the shortest pause that counts, if the last call was at least that long
    /// ago.
    pub(crate) fn note_call(&mut self, core: &Core) -> Option<Duration> {
        let passed = core.now.since(self.called_at.replace(core.now)?);
        // Shorter than the suspicion time, because other members count from the last heartbeat.
        let shortest = (core.config.suspect_after * 3 / 4).max(SHORTEST);
        (passed >= shortest && !core.phase.has_ended()).then_some(shortest)
    }

    /// Begins the recovery from a pause. `groups` are those that this node is in.
    pub(crate) fn wake_up(&mut self, core: &mut Core, slept: Duration) {
        let missed = core.groups.joined().map(|group| (group, others(core, group)));
        let mut missed: BTreeMap<_, _> = missed.filter(|(_, others)| !others.is_empty()).collect();
        // Members that an earlier pause separated from this node are still missing.
        missed.extend(self.settling.take().into_iter().flat_map(|settling| settling.missed));
        let quiet_at = core.now + core.config.suspect_after;
        let until = core.now + core.config.suspect_after * PATIENCE;
        self.settling = Some(Settling { missed, had_tracker: core.is_signed_in(), quiet_at, until });
        core.notice(None, Notice::Away { slept });
    }

    /// Handles a new view, which may bring back members that had continued without this node.
    pub(crate) fn note_view(&mut self, core: &mut Core, group: GroupName, cause: Cause) {
        let Some(settling) = &mut self.settling else { return };
        settling.quiet_at = core.now + core.config.suspect_after;
        let is_back = |missed: &BTreeSet<UserName>| missed.is_subset(&others(core, group));
        if cause == Cause::Merge && settling.missed.get(&group).is_some_and(is_back) {
            settling.missed.remove(&group);
        }
        self.handle_timeout(core);
    }
}

impl Part for SleepDetector {
    fn timeout(&self, core: &Core) -> Option<Wakeup> {
        let settling = self.settling.as_ref()?;
        let together = settling.missed.iter().all(|(group, missed)| missed.is_subset(&others(core, *group)));
        let at = if together && settling.has_tracker_back(core) { settling.quiet_at } else { settling.until };
        Some(Wakeup { at: at.min(settling.until), reason: "session: end the summary of a pause" })
    }

    /// Ends the recovery when all members are back or its time is over.
    fn handle_timeout(&mut self, core: &mut Core) {
        let Some(settling) = &self.settling else { return };
        let is_whole = settling.missed.is_empty() && settling.has_tracker_back(core);
        if is_whole || self.timeout(core).is_some_and(|wakeup| wakeup.at <= core.now) {
            self.settling = None;
            core.notice(None, Notice::Settled);
        }
    }
}

impl Settling {
    fn has_tracker_back(&self, core: &Core) -> bool {
        !self.had_tracker || core.is_signed_in()
    }
}

/// Returns the other members of a group.
fn others(core: &Core, group: GroupName) -> BTreeSet<UserName> {
    let members = core.endpoint.members(group).into_iter().map(|member| member.name);
    members.filter(|name| *name != core.config.name).collect()
}
