//! Who has met whom, and so from where on a member owes another one the group's messages.
//!
//! The diary works that out from what has happened, whatever the nodes believe.

use std::collections::BTreeMap;

use super::diary::Diary;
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

impl Diary {
    /// Notes that these computers are in step.
    pub(super) fn note_meeting(&mut self, setup: &Setup, hosts: &[HostId]) {
        for &host in hosts {
            for &other in hosts {
                let users = [host, other].map(|host| setup.owner(host));
                let computers = hosts.iter().filter(|host| users.contains(&setup.owner(**host)));
                let sort_time = computers.map(|host| self.users[host.0].highest).max().unwrap_or(0);
                let meeting = Meeting { sort_time, evening: self.evening };
                self.users[host.0].meetings.entry(setup.owner(other)).or_insert(meeting);
            }
        }
    }

    /// Returns what each of these computers knows about each other one's user, once they have told each other.
    pub(super) fn shared_meetings(&self, setup: &Setup, hosts: &[HostId]) -> BTreeMap<[HostId; 2], Meeting> {
        let pairs = || hosts.iter().flat_map(|&host| hosts.iter().map(move |&other| [host, other]));
        let mut known = BTreeMap::new();
        for [host, other] in pairs() {
            if setup.owner(host) == setup.owner(other) {
                known.insert([host, other], Meeting::default());
            } else if let Some(&meeting) = self.users[host.0].meetings.get(&setup.owner(other)) {
                known.insert([host, other], meeting);
            }
        }
        for &teller in hosts {
            for [host, other] in pairs() {
                if let Some((first, second)) = known.get(&[host, teller]).zip(known.get(&[teller, other])) {
                    let told = first.and(*second);
                    known.entry([host, other]).and_modify(|own| *own = told.min(*own)).or_insert(told);
                }
            }
        }
        known
    }
}
