//! The state of this run that only events show.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::id::{GroupName, MessageId, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::base::time::Instant;
use decury::endpoint::{Cause, HeldMessage};

use super::overview::{Group, Membership};
use super::standing::StandingNotices;
use crate::{Chat, FileReport, GroupSummary, Notice, PeopleNotice, SessionEvent};

/// The time without news after which the speed of a transfer to another user is unknown.
const STALLED_AFTER: Duration = Duration::from_secs(5);

#[derive(Clone, Debug, Default)]
pub(super) struct Reported {
    pub(super) groups: BTreeMap<GroupName, Group>,
    /// Each file's state here (`None`), and at each user who gets it from here.
    pub(super) files: BTreeMap<u32, BTreeMap<Option<UserName>, FileReport>>,
    pub(super) nearby_users: Vec<UserName>,
    pub(super) nearby_groups: Vec<GroupSummary>,
    pub(super) notices: StandingNotices,
    pub(super) held_since: BTreeMap<MessageId, Instant>,
    /// When the latest state of each transfer to another user was first drawn.
    heard: BTreeMap<(u32, UserName), Option<Instant>>,
}

impl Reported {
    pub(super) fn new(files: &[FileReport]) -> Reported {
        let files = files.iter().map(|file| (file.number, [(None, file.clone())].into())).collect();
        Reported { files, ..Reported::default() }
    }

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
            SessionEvent::View { group, view, joined, left, cause } => {
                let group = self.group(*group);
                group.members = view.names().collect();
                group.absent.extend(left.iter().filter(|_| *cause <= Cause::Suspected));
                // A member whose new key is accepted gets the name back without joining.
                let is_back = |user: &UserName| *cause == Cause::Join && group.members.contains(user);
                group.absent.retain(|user| !joined.contains(user) && !is_back(user));
                group.absent.drain(..group.absent.len().saturating_sub(MEMBERS_MAX));
            }
            SessionEvent::Titled { group, title, .. } => self.group(*group).title.clone_from(title),
            SessionEvent::Left { group, .. } => {
                self.groups.retain(|name, it| name != group || it.membership == Membership::Removed);
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Expelled(group, _)), .. } => {
                self.group(*group).membership = Membership::Removed;
            }
            SessionEvent::Notice { notice: Notice::People(PeopleNotice::Removed(group, user)), .. } => {
                self.group(*group).absent.retain(|absent| absent != user);
            }
            SessionEvent::File { file, .. } if !file.is_forgotten => {
                self.files.entry(file.number).or_default().insert(file.by, FileReport::clone(file));
                self.heard.extend(file.by.map(|by| ((file.number, by), None)));
            }
            SessionEvent::Nearby { users, groups } => {
                self.nearby_users.clone_from(users);
                self.nearby_groups.clone_from(groups);
            }
            _ => {}
        }
        self.notices.apply(0, event, event.re().is_some());
    }

    pub(super) fn forget_file(&mut self, number: u32) {
        self.files.remove(&number);
        self.heard.retain(|(its, _), _| *its != number);
    }

    /// Takes a group off the list, if the user has been removed from it.
    pub(super) fn forget_removed(&mut self, chat: Chat) {
        self.groups.retain(|&name, it| Chat::Group(name) != chat || it.membership != Membership::Removed);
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
    }
}
