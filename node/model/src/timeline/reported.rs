//! The state of this run that only events show.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::recent::Recent;
use decury::base::time::Instant;
use decury::endpoint::{Cause, HeldMessage};

use super::overview::Group;
use super::standing::StandingNotices;
use crate::records::files::LISTED_MAX;
use crate::{FileReport, FileState, GroupSummary, Notice, PeopleNotice, SessionEvent};

/// The time without news after which the speed of a transfer to another user is unknown.
const STALLED_AFTER: Duration = Duration::from_secs(5);

#[derive(Clone, Debug)]
pub(super) struct Reported {
    pub(super) groups: BTreeMap<GroupName, Group>,
    /// What the store does not have of the latest transfers: their state here (`None`), and at each user who gets a file from here.
    pub(super) files: Recent<u32, BTreeMap<Option<UserName>, FileReport>>,
    pub(super) nearby_users: Vec<UserName>,
    pub(super) nearby_groups: Vec<GroupSummary>,
    pub(super) notices: StandingNotices,
    pub(super) held_since: BTreeMap<MessageId, Instant>,
    /// When the latest state of each transfer to another user was first drawn.
    heard: BTreeMap<(u32, UserName), Option<Instant>>,
}

impl Default for Reported {
    fn default() -> Reported {
        Reported {
            groups: BTreeMap::new(),
            files: Recent::new(LISTED_MAX),
            nearby_users: Vec::new(),
            nearby_groups: Vec::new(),
            notices: StandingNotices::default(),
            held_since: BTreeMap::new(),
            heard: BTreeMap::new(),
        }
    }
}

impl Reported {
    pub(super) fn apply(&mut self, event: &SessionEvent) {
        match event {
            SessionEvent::Message(_) | SessionEvent::Sent { .. } => return,
            SessionEvent::Joined { group, view, is_open, .. } => {
                let members = view.names().collect();
                self.groups.insert(
                    *group,
                    Group { order: view.order, is_secret: !is_open, members, ..Group::default() },
                );
            }
            SessionEvent::View { group, view, joined, left, cause, .. } => {
                let group = self.group(*group);
                group.members = view.names().collect();
                group.absent.extend(left.iter().filter(|_| *cause <= Cause::Suspected));
                // A member whose new key is accepted gets the name back without joining.
                let is_back = |user: &UserName| *cause == Cause::Join && group.members.contains(user);
                group.absent.retain(|user| !joined.contains(user) && !is_back(user));
                group.absent.drain(..group.absent.len().saturating_sub(MEMBERS_MAX));
            }
            SessionEvent::Titled { group, title, .. } => self.group(*group).title.clone_from(title),
            SessionEvent::Left { group, .. } => _ = self.groups.remove(group),
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Removed(group, user)), .. } => {
                self.group(*group).absent.retain(|absent| absent != user);
            }
            SessionEvent::File { file, .. } => self.note_file(file),
            SessionEvent::Nearby { users, groups } => {
                self.nearby_users.clone_from(users);
                self.nearby_groups.clone_from(groups);
            }
            _ => {}
        }
        self.notices.apply(0, event, event.re().is_some());
    }

    fn note_file(&mut self, file: &FileReport) {
        let mut states = self.files.remove(&file.number).unwrap_or_default();
        if file.by.is_some() || matches!(file.state, FileState::Running | FileState::Failed) {
            states.insert(file.by, file.clone());
        } else {
            states.remove(&None);
        }
        if !file.is_forgotten && !states.is_empty() {
            self.files.insert(file.number, states);
        }
        self.heard.extend(file.by.map(|by| ((file.number, by), None)));
        if self.heard.len() > LISTED_MAX {
            self.heard.pop_first();
        }
    }

    fn group(&mut self, group: GroupName) -> &mut Group {
        self.groups.entry(group).or_default()
    }

    pub(super) fn note_time(&mut self, now: Instant, held: &BTreeMap<GroupName, Vec<HeldMessage>>) {
        let since = |held: &HeldMessage| (held.id, self.held_since.get(&held.id).copied().unwrap_or(now));
        self.held_since = held.values().flatten().map(since).collect();
        for (&(number, by), heard) in &mut self.heard {
            if *heard.get_or_insert(now) + STALLED_AFTER <= now
                && let Some(file) = self.files.get_mut(&number).and_then(|states| states.get_mut(&Some(by)))
            {
                file.bytes_per_s = None;
            }
        }
        self.heard.retain(|_, heard| heard.is_none_or(|heard| now < heard + STALLED_AFTER));
    }
}
