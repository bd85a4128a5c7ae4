//! Warns the operator before accounts or mailboxes run out. They only fill with time, since the tracker deletes neither.

use std::time::Duration;

use decury::base::time::Instant;

use crate::directory::Directory;
use crate::limits::{NAMES_MAX, nearly_full};

/// Time between two warnings.
const WARN_EVERY: Duration = Duration::from_secs(60 * 60);

/// Decides when to warn.
#[derive(Clone, Debug, Default)]
pub(super) struct CapacityWatch {
    quiet_until: Instant,
}

impl CapacityWatch {
    /// Returns the warnings that are due.
    pub(super) fn check(&mut self, now: Instant, directory: &Directory, mail_budget: usize) -> Vec<String> {
        const ADVICE: &str =
            "`tracker users` shows who has not returned, and `tracker forget NAME` makes room";
        let mut warnings = Vec::new();
        if now < self.quiet_until {
            return warnings;
        }
        let accounts = directory.stored_accounts();
        if accounts > nearly_full(NAMES_MAX) {
            warnings.push(format!("{accounts} of {NAMES_MAX} accounts are taken, and users beyond the limit are guests; {ADVICE}"));
        }
        if directory.mail_cost() > nearly_full(mail_budget) {
            warnings.push(format!(
                "mailboxes take over three quarters of --mail-budget, which you can raise; {ADVICE}"
            ));
        }
        if !warnings.is_empty() {
            self.quiet_until = now + WARN_EVERY;
        }
        warnings
    }
}
