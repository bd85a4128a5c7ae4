//! Growing waits between attempts to reach a node that does not answer.

use std::time::Duration;

/// The longest wait at a node that rests.
const RESTING_MAX: Duration = Duration::from_secs(30);

/// Returns the wait after `wait`. It doubles up to `usual_max`.
///
/// At a node that `rests`, it then goes on to grow, to an eighth of the time since the first attempt.
pub fn longer(wait: Duration, usual_max: Duration, rests: bool) -> Duration {
    match rests && wait >= usual_max {
        true => RESTING_MAX.min(wait + wait / 8),
        false => usual_max.min(wait * 2),
    }
}
