//! Leaves joiners to another view of the group, unless they keep asking because they cannot reach it.

use std::time::Duration;

use crate::base::time::Instant;

/// The time for which requests are ignored, and the pause after which that begins again.
const HESITATE_FOR: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(super) struct Hesitation {
    pub(super) is_on: bool,
    /// The first and the last of the latest requests.
    requests: Option<(Instant, Instant)>,
}

impl Hesitation {
    pub(super) fn ignores_request(&mut self, now: Instant) -> bool {
        if !self.is_on {
            return false;
        }
        let recent = self.requests.filter(|(_, last)| now.since(*last) < HESITATE_FOR);
        let first = recent.map_or(now, |(first, _)| first);
        self.requests = Some((first, now));
        now.since(first) < HESITATE_FOR
    }
}
