//! `!newkey`: stores a new key for the user, and reads the state with which the session then starts afresh.

use decury::identity::{KeyChange, UserSecret};
use decury_model::people::retirement::{Retirement, UNDATED};
use decury_model::{ErrorCode, JournalRecord, Person, StoreTask, sentence};

use crate::session::context::{Core, Part};

/// How far the clocks of one user's computers may differ, in microseconds: an hour.
const SKEW_MAX: u64 = 3_600 * 1_000_000;

/// Returns a time after all that the user has written, on any computer.
///
/// A clock that is behind the user's own writing knows none. A restored backup lacks the last messages, and they would
/// pass for a thief's.
fn date(core: &Core) -> u64 {
    let typed_at = core.people.get(core.me).map_or(0, |me| me.typed_at);
    if typed_at.saturating_sub(core.time_of_day()) > SKEW_MAX { UNDATED } else { core.latest_time() }
}

/// The replacement of the user's key.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) enum Renewal {
    #[default]
    Idle,
    /// The key is not used before this many records are durable. Otherwise a crash would lose it after others have heard of it.
    Saving { re: Option<u64>, records: u64 },
    /// The store reads the state.
    Reading { re: Option<u64> },
}

impl Renewal {
    pub(crate) fn begin(&mut self, core: &mut Core, re: Option<u64>) {
        if core.config.is_guest || core.config.host.is_some() {
            return core.error(
                re,
                ErrorCode::NotAllowed,
                sentence!("this node stores nothing, so its key ends with it anyway"),
            );
        }
        if core.journal.is_in_trouble() {
            return core.error(
                re,
                ErrorCode::StoreUnavailable,
                sentence!("nothing can be saved now, so your key stays as it is"),
            );
        }
        let secret = UserSecret::from_bytes(&core.secrets.random());
        let statement = KeyChange::signed(core.config.name, core.letters.user(), &secret, date(core));
        if let Some(profile) = core.people.get(core.me) {
            core.append(JournalRecord::Person(Box::new(Person { key: statement.new, ..profile.clone() })));
        }
        core.append(JournalRecord::NewKey(Box::new((secret, Retirement::of(statement)))));
        *self = Renewal::Saving { re, records: core.journal.records() };
    }

    /// Asks for the state once the key is durable.
    pub(crate) fn handle_stored(&mut self, core: &mut Core) {
        if let Renewal::Saving { re, records } = *self
            && core.journal.is_stored(records)
        {
            core.journal.request(StoreTask::Restore);
            *self = Renewal::Reading { re };
        }
    }

    /// Ends the renewal. Returns its input line, if there was one under way.
    pub(crate) fn take(&mut self) -> Option<Option<u64>> {
        match std::mem::take(self) {
            Renewal::Idle => None,
            Renewal::Saving { re, .. } | Renewal::Reading { re } => Some(re),
        }
    }
}

impl Part for Renewal {
    fn is_idle(&self, _: &Core) -> bool {
        matches!(self, Renewal::Idle)
    }

    fn give_up(&mut self, core: &mut Core) {
        if let Some(re) = self.take() {
            core.error(
                re,
                ErrorCode::Abandoned,
                sentence!("you have quit, so the next start announces your new key"),
            );
        }
    }
}
