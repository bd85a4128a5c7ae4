//! Schedules the lookups of host names. A name is resolved again and again while nothing answers there.
//!
//! The driver asks the system, since that may block: it takes names from [`HostLookups::poll`] and returns the
//! addresses. A failure ends nothing, because the network may be down at the start. Known addresses stay in use while
//! the system finds no new ones.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::time::Duration;

use crate::base::address::canonical;
use crate::base::logging;
use crate::base::time::Instant;
use crate::machine::Wakeup;

/// The number of names that can be resolved.
const NAMES_MAX: usize = 64;
/// The pause between two lookups of a name.
const LOOK_UP_EVERY: Duration = Duration::from_secs(5);

/// Host names, each with a port, and the results of their lookups.
#[derive(Clone, Debug, Default)]
pub struct HostLookups {
    names: BTreeMap<String, Lookup>,
    /// Names for the driver to resolve.
    wanted: VecDeque<String>,
}

#[derive(Clone, Debug)]
struct Lookup {
    /// The system's last answer.
    found: Vec<SocketAddr>,
    /// The time of the next lookup, or `None` while one is under way.
    due: Option<Instant>,
    has_failed: bool,
}

/// The change that a lookup has brought.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LookupNews {
    /// The name cannot be resolved, for this reason. Further failures in a row are no news.
    NotFound(String),
    /// The name has other addresses than before.
    Moved {
        /// Its former addresses that no name has any more.
        gone: Vec<SocketAddr>,
    },
}

impl HostLookups {
    /// Starts to resolve a name, or resolves it again at once. Returns false if there are too many names.
    pub fn add(&mut self, now: Instant, name: &str) -> bool {
        if let Some(lookup) = self.names.get_mut(name) {
            lookup.due = lookup.due.and(Some(now));
        } else if self.names.len() < NAMES_MAX {
            self.names
                .insert(name.to_owned(), Lookup { found: Vec::new(), due: Some(now), has_failed: false });
        }
        self.names.contains_key(name)
    }

    /// Returns the last known addresses of a name.
    pub fn addresses(&self, name: &str) -> &[SocketAddr] {
        self.names.get(name).map_or(&[], |lookup| &lookup.found)
    }

    /// Returns the addresses of all names.
    #[cfg(feature = "io")]
    pub(crate) fn all_addresses(&self) -> impl Iterator<Item = SocketAddr> {
        self.names.values().flat_map(|lookup| lookup.found.iter().copied())
    }

    /// Returns a name for the driver to resolve.
    pub fn poll(&mut self) -> Option<String> {
        self.wanted.pop_front()
    }

    /// Handles the result of a lookup: addresses, or the reason for the failure.
    pub fn handle_result(
        &mut self,
        now: Instant,
        name: &str,
        found: Result<Vec<SocketAddr>, String>,
    ) -> Option<LookupNews> {
        let lookup = self.names.get_mut(name)?;
        lookup.due = Some(now + LOOK_UP_EVERY);
        let had_failed = std::mem::replace(&mut lookup.has_failed, found.is_err());
        let found: Vec<SocketAddr> = match found {
            Ok(found) => found.into_iter().map(canonical).collect(),
            Err(why) => {
                logging::info!("cannot find {name}: {why}");
                return (!had_failed).then_some(LookupNews::NotFound(why));
            }
        };
        if lookup.found == found {
            return None;
        }
        let mut gone = std::mem::replace(&mut lookup.found, found);
        gone.retain(|address| !self.names.values().any(|lookup| lookup.found.contains(address)));
        Some(LookupNews::Moved { gone })
    }

    /// Requests the lookups that are due. `is_unanswered` says whether a name with these addresses needs one.
    pub fn handle_timeout(&mut self, now: Instant, is_unanswered: impl Fn(&str, &[SocketAddr]) -> bool) {
        for (name, lookup) in &mut self.names {
            if lookup.due.is_none_or(|due| due > now) {
                continue;
            }
            if is_unanswered(name, &lookup.found) {
                lookup.due = None;
                self.wanted.push_back(name.clone());
            } else {
                lookup.due = Some(now + LOOK_UP_EVERY);
            }
        }
    }

    /// Returns the next deadline.
    pub fn poll_timeout(&self) -> Option<Wakeup> {
        let at = self.names.values().filter_map(|lookup| lookup.due).min()?;
        Some(Wakeup { at, reason: "gossip: look up a host name" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: &str = "ann.example:7401";

    fn address(n: u8) -> SocketAddr {
        SocketAddr::from(([192, 0, 2, n], 7401))
    }

    /// Lets the next lookup happen, with this result.
    fn look_up(lookups: &mut HostLookups, found: Result<Vec<SocketAddr>, String>) -> Option<LookupNews> {
        let now = lookups.poll_timeout().unwrap().at;
        lookups.handle_timeout(now, |_, _| true);
        assert_eq!((lookups.poll().as_deref(), lookups.poll()), (Some(NAME), None));
        assert!(lookups.add(now, NAME));
        assert_eq!(lookups.poll_timeout(), None, "one lookup at a time");
        lookups.handle_result(now, NAME, found)
    }

    #[test]
    fn a_name_is_followed_through_failures_and_moves() {
        let (mut lookups, failure) = (HostLookups::default(), || Err("unknown".to_owned()));
        let not_found = Some(LookupNews::NotFound("unknown".to_owned()));
        lookups.add(Instant::ZERO, NAME);
        assert_eq!(look_up(&mut lookups, failure()), not_found);
        assert_eq!(look_up(&mut lookups, failure()), None);
        let first = vec![address(1), address(2)];
        assert_eq!(look_up(&mut lookups, Ok(first.clone())), Some(LookupNews::Moved { gone: Vec::new() }));
        assert_eq!(look_up(&mut lookups, Ok(first.clone())), None);
        assert_eq!(look_up(&mut lookups, failure()), not_found);
        assert_eq!(lookups.addresses(NAME), first);
        let moved = Some(LookupNews::Moved { gone: vec![address(1)] });
        assert_eq!(look_up(&mut lookups, Ok(vec![address(2), address(3)])), moved);
    }

    #[test]
    fn a_name_that_answers_is_not_looked_up_but_watched() {
        let mut lookups = HostLookups::default();
        lookups.add(Instant::ZERO, NAME);
        lookups.handle_timeout(Instant::ZERO, |_, _| false);
        assert_eq!(lookups.poll(), None);
        assert_eq!(lookups.poll_timeout().unwrap().at, Instant::ZERO + LOOK_UP_EVERY);
    }
}
