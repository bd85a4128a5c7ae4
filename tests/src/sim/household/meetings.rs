//! Who has met whom, and so from where on a member owes another one the group's messages.
//!
//! The diary works that out from what has happened, whatever the nodes believe.

use std::collections::BTreeMap;

use super::setup::Setup;
use crate::sim::HostId;

/// The time by which a computer knows that a user has joined.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Meeting {
    /// The highest sort time that either of the two had then.
    pub(super) sort_time: u64,
    pub(super) evening: u32,
}

/// A computer's first meeting with each other user.
pub(super) type Meetings = BTreeMap<HostId, Meeting>;

impl Meeting {
    /// Returns what a computer learns if it has had this meeting with a member, and the member that one with the user.
    fn and(self, that: Meeting) -> Meeting {
        Meeting { sort_time: self.sort_time.max(that.sort_time), evening: self.evening.max(that.evening) }
    }
}

/// Returns what each of these computers knows about each other one's user, once they have told each other.
pub(super) fn shared(setup: &Setup, own: &BTreeMap<HostId, &Meetings>) -> BTreeMap<[HostId; 2], Meeting> {
    let pairs = || own.keys().flat_map(|&host| own.keys().map(move |&other| [host, other]));
    let mut known = BTreeMap::new();
    for [host, other] in pairs() {
        if setup.owner(host) == setup.owner(other) {
            known.insert([host, other], Meeting::default());
        } else if let Some(&meeting) = own[&host].get(&setup.owner(other)) {
            known.insert([host, other], meeting);
        }
    }
    for &teller in own.keys() {
        for [host, other] in pairs() {
            if let Some((first, second)) = known.get(&[host, teller]).zip(known.get(&[teller, other])) {
                let told = first.and(*second);
                known.entry([host, other]).and_modify(|own| *own = told.min(*own)).or_insert(told);
            }
        }
    }
    known
}
