//! Tells the user how many messages a sync has brought.

use std::time::Duration;

use decury::base::id::UserName;
use decury::base::time::Instant;
use decury_model::records::sync::SyncProgress;
use decury_model::{Chat, Notice};

use crate::session::context::Core;

/// The time before the first report of a sync that goes on, and between two.
const REPORT_EVERY: Duration = Duration::from_secs(2);

/// The messages from one peer, over all pulls until one is complete.
#[derive(Clone, Debug, Default)]
pub(super) struct Tally {
    count: u32,
    /// Those of the earlier pulls.
    before: u32,
    report_at: Option<Instant>,
}

fn other(core: &Core, user: UserName) -> Option<UserName> {
    (user != core.config.name).then_some(user)
}

impl Tally {
    pub(super) fn begin(&mut self, now: Instant) {
        self.before = self.count;
        if self.count == 0 {
            self.report_at = Some(now + REPORT_EVERY);
        }
    }

    /// Counts messages of a pull that expects so many in all.
    pub(super) fn add(
        &mut self,
        core: &mut Core,
        (chat, source): (Chat, UserName),
        count: usize,
        expected: u32,
    ) {
        self.count = self.count.saturating_add(count as u32);
        if self.report_at.is_some_and(|at| at <= core.now) {
            self.report_at = Some(core.now + REPORT_EVERY);
            let source = other(core, source);
            let expected = self.before.saturating_add(expected).max(self.count);
            core.notice(None, Notice::Syncing(SyncProgress { chat, source, count: self.count, expected }));
        }
    }

    pub(super) fn end(&mut self, core: &mut Core, chat: Chat, source: UserName) {
        let count = std::mem::take(self).count;
        if count > 0 {
            let source = other(core, source);
            core.notice(None, Notice::Synced(SyncProgress { chat, source, count, expected: count }));
        }
    }
}
