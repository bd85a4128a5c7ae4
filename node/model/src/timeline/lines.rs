//! System lines: which events leave one in a conversation, and their words.

use decury::base::id::{GroupName, UserName};
use decury::base::limits::MEMBERS_MAX;
use decury::endpoint::{HeldMessage, MissingNumber, WaitsFor};

use super::item::Content;
use super::member_lines;
use crate::messages::rows::{GroupChange, SystemLine};
use crate::session::row_query::Row;
use crate::{
    Chat, KeyNotice, Language, Lifetime, MembershipNotice, Naming, Notice, PeopleNotice, Sentence,
    SessionEvent, plural, sentence,
};

/// Returns the line to store for an event.
pub fn of(event: &SessionEvent) -> Option<(GroupName, SystemLine)> {
    match event {
        SessionEvent::Titled { group, from: Some(from), title } => {
            Some((*group, SystemLine::Titled(*from, title.clone())))
        }
        SessionEvent::Notice { notice, .. } => {
            let line = of_notice(notice.clone());
            debug_assert_eq!(line.is_some(), notice.lifetime() == Lifetime::Kept);
            notice.group().zip(line)
        }
        _ => None,
    }
}

fn of_notice(notice: Notice) -> Option<SystemLine> {
    Some(SystemLine::Change(match notice {
        Notice::HistoryGap { .. } => return Some(SystemLine::Gap),
        Notice::MemberLeft { user, .. } => return Some(SystemLine::Left(user)),
        Notice::LeftUnheard { .. } => GroupChange::LeftUnheard,
        Notice::People(PeopleNotice::NotCarriedOver(_)) => GroupChange::NotCarriedOver,
        Notice::People(PeopleNotice::Admin(_, user)) => GroupChange::Admin(user),
        Notice::People(PeopleNotice::Expelled(_, user)) => GroupChange::Expelled(user),
        Notice::People(PeopleNotice::Removed(_, user)) => GroupChange::Removed(user),
        Notice::People(PeopleNotice::NewKey(_, users)) => GroupChange::NewKey(users),
        Notice::People(PeopleNotice::Secured(_, users)) => GroupChange::Secured(users),
        Notice::Key(KeyNotice::Rekeyed(_, user)) => GroupChange::Rekeyed(user),
        Notice::Membership(MembershipNotice::Followed(_, user)) => GroupChange::Followed(user),
        Notice::Membership(MembershipNotice::InvitedAgain(_, user)) => GroupChange::InvitedAgain(user),
        _ => return None,
    }))
}

/// Says what has changed in a group, in the words of its notice.
pub fn change(group: GroupName, change: GroupChange) -> Sentence {
    let notice: Notice = match change {
        GroupChange::Entered { is_open: true } => {
            return sentence!("{group} is open to all who can reach it; new members see recent messages");
        }
        GroupChange::Entered { is_open: false } => {
            return sentence!("{group} is by invitation only; new members see recent messages");
        }
        GroupChange::Returned => {
            return sentence!("you are back in {group}, without what was written while you were out");
        }
        GroupChange::LeftUnheard => Notice::LeftUnheard { group },
        GroupChange::NotCarriedOver => PeopleNotice::NotCarriedOver(group).into(),
        GroupChange::Admin(user) => PeopleNotice::Admin(group, user).into(),
        GroupChange::Expelled(user) => PeopleNotice::Expelled(group, user).into(),
        GroupChange::Removed(user) => PeopleNotice::Removed(group, user).into(),
        GroupChange::NewKey(users) => PeopleNotice::NewKey(group, users).into(),
        GroupChange::Secured(users) => PeopleNotice::Secured(group, users).into(),
        GroupChange::Rekeyed(user) => KeyNotice::Rekeyed(group, user).into(),
        GroupChange::Followed(user) => MembershipNotice::Followed(group, user).into(),
        GroupChange::InvitedAgain(user) => MembershipNotice::InvitedAgain(group, user).into(),
    };
    notice.sentence()
}

/// Words the item that begins with `line` and consists of `rows`.
pub(super) fn content(
    chat: Chat,
    line: &SystemLine,
    rows: &[Row],
    names: &dyn Naming,
    blocked: &[UserName],
) -> Content {
    let sentence = match line {
        SystemLine::Joined(_) | SystemLine::Left(_) | SystemLine::Away(_) | SystemLine::Lost(_) => {
            member_lines::worded(rows)
        }
        SystemLine::Titled(user, _) if blocked.contains(user) => sentence!("{user} changed the title"),
        SystemLine::Titled(user, Some(title)) => sentence!("{user} named the group “{title}”"),
        SystemLine::Titled(user, None) => sentence!("{user} removed the title"),
        SystemLine::Gap => {
            return Content::Gap(sentence!("some earlier messages may be missing").worded(names));
        }
        SystemLine::Notice(_) | SystemLine::Change(_) => {
            let sentences = rows.iter().filter_map(|row| match row {
                Row::Line { line: SystemLine::Notice(words), .. } => Some(Sentence::words(words)),
                Row::Line { line: SystemLine::Change(it), .. } => Some(change(chat.group()?, it.clone())),
                _ => None,
            });
            // A line begins in lower case in English, which other languages find careless after a full stop.
            let is_english = names.language() == Language::ENGLISH;
            Sentence::list(
                sentences.map(|it| if is_english { it } else { it.capitalised() }),
                Sentence::FULL_STOP,
            )
        }
    };
    Content::System(sentence.isolated(names))
}

/// Explains a list of members that has as many as can be connected, or more.
pub fn room(connected: usize, away: usize, waits_for_room: bool) -> Option<Sentence> {
    if waits_for_room {
        return Some(sentence!(
            "the group is full; you get in automatically when one of its ten connected members goes"
        ));
    }
    (connected + away >= MEMBERS_MAX).then(|| {
        sentence!("{connected} connected, {away} away; ten members can be connected at once, and any others wait for room")
    })
}

/// Says why messages of one author wait, all for the same.
pub fn held(run: &[HeldMessage]) -> Sentence {
    let Some(first) = run.first() else { return Sentence::default() };
    let (from, count) = (first.from, run.len());
    match first.waits_for {
        WaitsFor::Message(of, MissingNumber::Count(number)) => plural!(
            "{count} message from {from} is waiting for {of}'s message {number}",
            "{count} messages from {from} are waiting for {of}'s message {number}"
        ),
        WaitsFor::Message(of, MissingNumber::InView(number)) => plural!(
            "{count} message from {from} is waiting for {of}'s message {number} in this view",
            "{count} messages from {from} are waiting for {of}'s message {number} in this view"
        ),
        WaitsFor::Proposal(of) => plural!(
            "{count} message from {from} is waiting for {of}'s proposal",
            "{count} messages from {from} are waiting for {of}'s proposal"
        ),
        WaitsFor::Decision(of) => plural!(
            "{count} message from {from} is waiting for {of}'s decision",
            "{count} messages from {from} are waiting for {of}'s decision"
        ),
        WaitsFor::Acknowledgement(of) => plural!(
            "{count} message from {from} is waiting for {of}'s acknowledgement",
            "{count} messages from {from} are waiting for {of}'s acknowledgement"
        ),
        WaitsFor::View => plural!(
            "{count} message from {from} is waiting for the members to agree who is in the group",
            "{count} messages from {from} are waiting for the members to agree who is in the group"
        ),
        WaitsFor::Past => plural!(
            "{count} message from {from} is waiting for earlier messages",
            "{count} messages from {from} are waiting for earlier messages"
        ),
    }
}
