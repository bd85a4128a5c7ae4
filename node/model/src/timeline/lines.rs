//! System lines: which events leave one in a conversation, and their words.

use decury::base::id::{GroupName, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::endpoint::{HeldMessage, MissingNumber, WaitsFor};

use super::item::Content;
use super::presence;
use crate::messages::rows::SystemLine;
use crate::people::screen_names::isolated;
use crate::session::row_query::Row;
use crate::{KeyNotice, MembershipNotice, Names, Notice, PeopleNotice, ScreenNames, SessionEvent};

/// Returns the line to store for an event.
pub fn of(event: &SessionEvent, names: &Names) -> Option<(GroupName, SystemLine)> {
    let (group, line) = match *event {
        SessionEvent::Titled { group, from: Some(from), ref title } => {
            (Some(group), SystemLine::Titled(from, title.clone()))
        }
        SessionEvent::Notice { notice: Notice::HistoryGap { group }, .. } => (Some(group), SystemLine::Gap),
        SessionEvent::Notice { notice: Notice::MemberLeft { group, user }, .. } => {
            (Some(group), SystemLine::Left(user))
        }
        SessionEvent::Notice { ref notice, .. } if is_kept(notice) => {
            (notice.group(), SystemLine::Notice(notice.worded(names)))
        }
        _ => return None,
    };
    Some((group?, line))
}

/// Whether a notice stays in its conversation, so that a screen need not show it in passing.
pub fn is_kept(notice: &Notice) -> bool {
    use PeopleNotice::{Admin, Expelled, NewKey, NotCarriedOver, Removed, Secured};
    match notice {
        Notice::People(notice) => {
            matches!(
                notice,
                Admin(..) | Expelled(..) | NewKey(..) | NotCarriedOver(_) | Removed(..) | Secured(..)
            )
        }
        Notice::Key(KeyNotice::Rekeyed(..))
        | Notice::Membership(MembershipNotice::Followed(..) | MembershipNotice::InvitedAgain(..)) => true,
        notice => matches!(
            notice,
            Notice::HistoryGap { .. } | Notice::LeftUnheard { .. } | Notice::MemberLeft { .. }
        ),
    }
}

/// Whether a notice only says what a group's details show, so that a screen shows it neither in passing nor as a line.
pub fn is_in_details(notice: &Notice) -> bool {
    matches!(notice, Notice::People(PeopleNotice::Visitor { .. }))
}

/// Words the item that begins with `line` and consists of `rows`.
pub(super) fn content(line: &SystemLine, rows: &[Row], names: &ScreenNames, blocked: &[UserName]) -> Content {
    let name_of = |user| isolated(&names.of(user)).into_owned();
    Content::System(match *line {
        SystemLine::Joined(_) | SystemLine::Left(_) | SystemLine::Away(_) | SystemLine::Lost(_) => {
            presence::worded(rows, name_of)
        }
        SystemLine::Titled(user, _) if blocked.contains(&user) => {
            format!("{} changed the title", name_of(user))
        }
        SystemLine::Titled(user, Some(ref title)) => {
            format!("{} named the group “{}”", name_of(user), isolated(title.as_str()))
        }
        SystemLine::Titled(user, None) => format!("{} removed the title", name_of(user)),
        SystemLine::Gap => return Content::Gap("some earlier messages are missing".to_owned()),
        SystemLine::Notice(_) => {
            let notices = rows.iter().filter_map(presence::notice_of);
            Vec::from_iter(notices.map(|(text, _)| names.reword_isolated(text))).join(". ")
        }
    })
}

/// Says who can read along in a group that the user enters.
pub fn access(group: GroupName, is_open: bool) -> String {
    let access = if is_open { "open to all who can reach it" } else { "by invitation only" };
    format!("#{group} is {access}; new members see recent messages")
}

/// Explains a list of members that has as many as can be connected, or more.
pub fn room(connected: usize, away: usize, waits_for_room: bool) -> Option<String> {
    if waits_for_room {
        return Some(
            "the group is full; you get in automatically when one of its ten connected members goes"
                .to_owned(),
        );
    }
    let limit = "ten members can be connected at once, and any others wait for room";
    (connected + away >= MEMBERS_MAX).then(|| format!("{connected} connected, {away} away; {limit}"))
}

/// Says why messages of one author wait, all for the same.
pub fn held(run: &[HeldMessage], names: &Names) -> String {
    let Some(first) = run.first() else { return String::new() };
    let cause = match first.waits_for {
        WaitsFor::Message(of, MissingNumber::Count(count)) => format!("{}'s message {count}", names.of(of)),
        WaitsFor::Message(of, MissingNumber::InView(index)) => {
            format!("{}'s message {index} in this view", names.of(of))
        }
        WaitsFor::Proposal(of) => format!("{}'s proposal", names.of(of)),
        WaitsFor::Decision(of) => format!("{}'s decision", names.of(of)),
        WaitsFor::Acknowledgement(of) => format!("{}'s acknowledgement", names.of(of)),
        WaitsFor::View => "the members to agree who is in the group".to_owned(),
        WaitsFor::Past => "earlier messages".to_owned(),
    };
    match run.len() {
        1 => format!("1 message from {} is waiting for {cause}", names.of(first.from)),
        count => format!("{count} messages from {} are waiting for {cause}", names.of(first.from)),
    }
}
