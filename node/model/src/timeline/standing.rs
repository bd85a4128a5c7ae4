//! Notices about a state that lasts. Screens show them until it is over, also those that open later.

use decury::base::id::GroupName;

use super::overview::Standing;
use super::present::Present;
use crate::{
    Chat, DeviceNotice, KeyNotice, Lifetime, MemberSummary, MembershipNotice, Naming, Notice, Obstacle,
    PeopleNotice, SessionEvent,
};

/// The number of notices that stand at once. The oldest one makes room.
const STANDING_MAX: usize = 100;

/// The notices that still hold, the oldest first.
#[derive(Clone, Debug, Default)]
pub struct StandingNotices {
    notices: Vec<StandingNotice>,
    /// The number of the last one.
    last: u64,
}

#[derive(Clone, Debug)]
struct StandingNotice {
    number: u64,
    at: u64,
    notice: Notice,
}

impl StandingNotices {
    /// Notes an event. Returns the numbers of the notices that it ends.
    pub fn apply(&mut self, at: u64, event: &SessionEvent, is_answer: bool) -> Vec<u64> {
        let over = self.notices.extract_if(.., |standing| standing.is_ended_by(event));
        let mut over: Vec<u64> = over.map(|standing| standing.number).collect();
        if let SessionEvent::Notice { notice, .. } = event
            && !is_answer
            && notice.lifetime() == Lifetime::Standing
            && self.number_of(notice).is_none()
        {
            if self.notices.len() == STANDING_MAX {
                over.push(self.notices.remove(0).number);
            }
            self.last += 1;
            self.notices.push(StandingNotice { number: self.last, at, notice: notice.clone() });
        }
        over
    }

    /// Returns the number of a notice, if it stands.
    pub fn number_of(&self, notice: &Notice) -> Option<u64> {
        self.notices.iter().find(|standing| standing.notice == *notice).map(|standing| standing.number)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Notice> {
        self.notices.iter().map(|standing| &standing.notice)
    }

    /// Whether a group is full without the user.
    pub fn waits_for_room(&self, group: GroupName) -> bool {
        self.number_of(&Notice::MergeRefused { group }).is_some()
    }

    /// Returns the notices for a screen. Most concern the network, which is not a visitor's business.
    pub(super) fn shown(&self, present: &Present, names: &dyn Naming) -> Vec<Standing> {
        let Present { screen_names, is_visitor, .. } = present;
        let is_for_all = |it: &Notice| {
            matches!(
                it,
                Notice::PeerSuspected { .. }
                    | Notice::MergeRefused { .. }
                    | Notice::StoreTrouble { .. }
                    | Notice::FileDamaged { .. }
                    | Notice::Syncing(_)
            )
        };
        let shown = |StandingNotice { number, notice, .. }: &StandingNotice| Standing {
            number: *number,
            kind: notice.kind(),
            text: notice.sentence().worded(screen_names),
            severity: notice.severity(),
            chat: notice.group().map(Chat::Group),
            user: notice.user(),
            knock: match notice {
                Notice::People(PeopleNotice::Knock(.., name)) => Some(name.to_string()),
                _ => None,
            },
            codes: match notice {
                Notice::Key(KeyNotice::KeyRetired(user, claim)) => vec![(*user, claim.code.clone())],
                Notice::Key(KeyNotice::KeyConflict(_, claims)) => {
                    claims.iter().map(|it| (it.user, it.code.clone())).collect()
                }
                _ => Vec::new(),
            },
            choices: notice.choices(names),
            page_text: notice.for_page(names),
        };
        let holding = self.notices.iter().filter(|it| holds(&it.notice, present));
        holding.filter(|it| !is_visitor || is_for_all(&it.notice)).map(shown).collect()
    }

    /// Returns the events that have reported the notices.
    pub fn events(&self) -> impl Iterator<Item = (u64, SessionEvent)> {
        self.notices.iter().map(|one| (one.at, SessionEvent::Notice { re: None, notice: one.notice.clone() }))
    }
}

/// Whether the present still has the state of a notice. No event says that a user out of reach has quit.
fn holds(notice: &Notice, present: &Present) -> bool {
    let members = |group| present.members.get(group).into_iter().flatten();
    let has_bad_link = |member: &MemberSummary| matches!(member.obstacle, Some(Obstacle::BadLink(_)));
    match notice {
        // Once the link is measured, the first guess is out of date.
        Notice::Unreachable { group, user, .. } => {
            members(group).any(|it| it.name == *user && it.obstacle.is_some() && !has_bad_link(it))
        }
        // One who is kept out gets one notice for all members.
        Notice::KeptOut { group, is_own: true, .. } => members(group).any(has_bad_link),
        Notice::KeptOut { group, user, .. } => members(group).any(|it| it.name == *user && has_bad_link(it)),
        _ => true,
    }
}

impl StandingNotice {
    fn is_ended_by(&self, event: &SessionEvent) -> bool {
        match event {
            SessionEvent::Notice { notice, .. } => is_ended_by_notice(&self.notice, notice),
            SessionEvent::Over(notice) => self.notice == *notice,
            SessionEvent::Left { group, .. } => self.notice.group() == Some(*group),
            SessionEvent::Joined { group, view, .. } | SessionEvent::View { group, view, .. } => {
                let (has, has_others) =
                    (|user| view.names().any(|name| name == user), view.members.len() > 1);
                let has_grown = !matches!(event, SessionEvent::View { joined, .. } if joined.is_empty());
                match self.notice {
                    Notice::PeerSilent { .. } | Notice::NoLocalPeers { .. } => has_others && has_grown,
                    Notice::Outdated { user, is_own: false } => has(user) && has_grown,
                    _ if self.notice.group() != Some(*group) => false,
                    Notice::PeerSuspected { user, .. } => !has(user),
                    Notice::Unreachable { user, .. } | Notice::KeptOut { user, .. } => has(user),
                    Notice::Alone { .. }
                    | Notice::InvitationPending { .. }
                    | Notice::Membership(MembershipNotice::PlaceTaken(_))
                    | Notice::Key(KeyNotice::AdminAwaited(..)) => has_others,
                    // The node reports them again in each view in which they hold.
                    Notice::MergeRefused { .. } | Notice::NameConflict { .. } => true,
                    _ => false,
                }
            }
            _ => false,
        }
    }
}

/// Whether one notice reports the end of another's state. For questions about keys and founders, the session says so itself.
fn is_ended_by_notice(standing: &Notice, news: &Notice) -> bool {
    match (standing, news) {
        (
            Notice::TrackerLost
            | Notice::TrackerFull { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere,
            Notice::TrackerBack { .. },
        )
        | (
            Notice::NoTracker { .. },
            Notice::NoTracker { .. }
            | Notice::TrackerBack { .. }
            | Notice::TrackerFull { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere
            | Notice::Device(DeviceNotice::SignedIn),
        )
        | (Notice::StoreTrouble { .. }, Notice::StoreBack { .. } | Notice::StoreTrouble { .. })
        | (
            Notice::TrackerLost,
            Notice::NoTracker { .. }
            | Notice::TrackerFull { .. }
            | Notice::NameTaken { .. }
            | Notice::SignedInElsewhere
            | Notice::Device(DeviceNotice::SignedIn),
        )
        | (Notice::SignedInElsewhere, Notice::Device(DeviceNotice::Met))
        | (Notice::NoLocalPeers { .. }, Notice::PeerMet { .. }) => true,
        (Notice::Device(DeviceNotice::Asking(_)), Notice::Device(news)) => {
            matches!(news, DeviceNotice::Code(_) | DeviceNotice::Paired | DeviceNotice::Withdrawn)
        }
        (
            Notice::Alone { .. } | Notice::Membership(MembershipNotice::PlaceTaken(_)),
            Notice::Device(DeviceNotice::Following(..)),
        )
        | (
            Notice::Key(KeyNotice::AdminAwaited(..)),
            Notice::Membership(MembershipNotice::Followed(..)) | Notice::People(PeopleNotice::Secured(..)),
        )
        | (Notice::KeptOut { is_own: true, .. }, Notice::KeptOut { is_own: true, .. }) => {
            standing.group() == news.group()
        }
        (Notice::MergeRefused { group }, Notice::Device(DeviceNotice::Following(followed, users))) => {
            group == followed && !users.is_empty()
        }
        (Notice::Syncing(before), Notice::Syncing(now) | Notice::Synced(now)) => {
            (before.chat, before.source) == (now.chat, now.source)
        }
        (Notice::PeerSilent { address, .. }, Notice::PeerMet { address: met, .. }) => address == met,
        (Notice::PeerSuspected { .. }, Notice::PeerBack { .. })
        | (
            Notice::People(PeopleNotice::Knock(..)),
            Notice::People(PeopleNotice::Admitted(..) | PeopleNotice::Denied(..)),
        )
        | (Notice::KeptOut { .. }, Notice::KeptOut { .. })
        | (Notice::Unreachable { .. }, Notice::Unreachable { .. }) => {
            (standing.group(), standing.user()) == (news.group(), news.user())
        }
        _ => false,
    }
}
