//! What a visitor may do and see. Both are lists of what is allowed, so whatever is added later stays closed.
//!
//! A visitor's session has a store of its own, and knows only the members of its groups. So history, search, files and
//! private messages need no rule here.

use std::path::Path;

use decury::base::id::GroupName;
use decury_model::{
    AccountNotice, Arrival, Chat, Command, ErrorCode, Management, Notice, Origin, PeopleCommand, Sentence,
    SessionEvent, sentence,
};

/// Returns the command if a visitor of these groups may give it, and otherwise its refusal.
pub(super) fn command(own: &[GroupName], command: Command) -> Command {
    let is_allowed = match &command {
        Command::Send { group, .. }
        | Command::Reply { group, .. }
        | Command::Members { group }
        | Command::Why { group }
        | Command::Leave { group }
        | Command::Unpin { group }
        | Command::People(PeopleCommand::Manage(group, Management::Title(_))) => {
            group.is_some_and(|group| own.contains(&group))
        }
        Command::Switch { group } => own.contains(group),
        // `page_lines` has replaced the paths in these.
        Command::SendFile { .. } | Command::OpenFile { .. } | Command::Export { .. } => true,
        Command::Private { .. }
        | Command::TalkTo { .. }
        | Command::Read { .. }
        | Command::Info { .. }
        | Command::Progress { .. }
        | Command::Notify { .. }
        | Command::NotifyChoices
        | Command::History { .. }
        | Command::Find { .. }
        | Command::Erase(_)
        | Command::Files
        | Command::CancelFile { .. }
        | Command::DeleteStrayFiles
        | Command::Help { .. }
        | Command::Refuse { .. }
        | Command::People(
            PeopleCommand::Nick(_) | PeopleCommand::Block(..) | PeopleCommand::Respond { .. },
        ) => true,
        _ => false,
    };
    if is_allowed {
        return command;
    }
    let groups = Sentence::list(own, Sentence::COMMA);
    let text = sentence!("a visitor cannot do this; you can talk in {groups} and with the members");
    Command::Refuse { code: ErrorCode::NotAllowed, text }
}

/// Returns an event as a visitor of these groups may see it, if at all. `home` is the visitor's directory at the host.
pub(super) fn event(own: &[GroupName], home: &Path, mut event: SessionEvent) -> Option<SessionEvent> {
    let hide = |text: &mut String| *text = text.replace(&*home.to_string_lossy(), "...");
    let hide_file = |file: &mut decury_model::FileReport| {
        file.path = None;
        file.why.iter_mut().for_each(hide);
    };
    match &mut event {
        SessionEvent::File { file, .. } => hide_file(file),
        SessionEvent::Files { files, .. } => files.iter_mut().for_each(hide_file),
        SessionEvent::Error { text, .. } => text.hide(&home.to_string_lossy()),
        SessionEvent::Members { members, .. } => members.iter_mut().for_each(|member| member.obstacle = None),
        // The session takes a moment to leave a group that the visitor has lost.
        SessionEvent::Message(Arrival { chat: Chat::Group(group), .. }) if !own.contains(group) => {
            return None;
        }
        SessionEvent::Notice { notice, .. } if is_for_visitors(own, notice) => {}
        SessionEvent::Ready { .. }
        | SessionEvent::Joined { .. }
        | SessionEvent::View { .. }
        | SessionEvent::Left { .. }
        | SessionEvent::Current { .. }
        | SessionEvent::Talking { .. }
        | SessionEvent::Read { .. }
        | SessionEvent::Sent { .. }
        | SessionEvent::PrivateSent { .. }
        | SessionEvent::Receipt { .. }
        | SessionEvent::Message(Arrival {
            origin: Origin::Live(_) | Origin::CaughtUp | Origin::Direct(_) | Origin::Stored,
            ..
        })
        | SessionEvent::Amended { .. }
        | SessionEvent::Named { .. }
        | SessionEvent::Titled { .. }
        | SessionEvent::Pinned { .. }
        | SessionEvent::Held { .. }
        | SessionEvent::Info { .. }
        | SessionEvent::Progress { .. }
        | SessionEvent::History { .. }
        | SessionEvent::Found { .. }
        | SessionEvent::Help { .. } => {}
        _ => return None,
    }
    Some(event)
}

fn is_for_visitors(own: &[GroupName], notice: &Notice) -> bool {
    match notice {
        Notice::PeerSuspected { group, .. }
        | Notice::PeerBack { group, .. }
        | Notice::MergeRefused { group }
        | Notice::HistoryGap { group } => own.contains(group),
        Notice::People(_)
        | Notice::Pinning { .. }
        | Notice::Progress { .. }
        | Notice::Alerts { .. }
        | Notice::AlertChoices(_)
        | Notice::NoPrivateMessages { .. }
        | Notice::Exported { .. }
        | Notice::StoreTrouble { .. }
        | Notice::StoreBack { .. }
        | Notice::FileDamaged { .. }
        | Notice::StrayFilesDeleted
        | Notice::Account(AccountNotice::MessageWaits { .. }) => true,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use decury_model::Names;
    use decury_model::input::{command_table, parse_in};

    use super::*;

    #[test]
    fn a_visitor_may_use_exactly_the_commands_whose_rows_say_so() {
        let own = ["lobby".parse().unwrap()];
        for row in command_table::listed() {
            let typed = parse_in(row.example, Chat::Group(own[0]), None, &Names::default()).unwrap();
            // `page_lines` does this for a page on another computer.
            let typed = match typed {
                Command::AcceptFile { number, .. } => Command::OpenFile { number },
                other => other,
            };
            assert_eq!(command(&own, typed).refusal().is_none(), row.visitors, "{}", row.example);
        }
    }
}
