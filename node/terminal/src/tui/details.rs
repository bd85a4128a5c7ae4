//! What a conversation leaves out: who can read a group, and how a message has come here.

use decury::base::id::UserName;
use decury_model::timeline::{File, Flag, Message};

use super::state::{State, away};

/// Describes the open group.
pub(super) fn of_group(state: &State) -> Option<String> {
    let (handle, group) = state.joined_group()?;
    let access = if group.is_secret {
        "Only people with an invitation can join."
    } else {
        "Anyone who can reach this group can join."
    };
    let mut lines = vec![format!("{access} New members see recent messages."), String::new()];
    let mut visitors = Vec::new();
    let away = away(group);
    for &user in group.members.iter().filter(|user| !away.contains(user)).chain(&away) {
        let name = state.name(user);
        let mut facts = of_person(state, user);
        facts.push(match group.away.iter().find(|(other, _)| *other == user) {
            _ if group.waits_for_room && away.contains(&user) => "not with you".to_owned(),
            Some(&(_, seen)) => format!("away since {}", state.since(seen)),
            None if away.contains(&user) => "away".to_owned(),
            None => "here".to_owned(),
        });
        lines.push(format!("{name}: {}", facts.join(", ")));
        if let Some(host) = state.person(user).and_then(|person| person.host) {
            visitors.push(format!("{name} is a visitor of {}, in a browser.", state.name(host)));
        }
    }
    lines.extend(group.room.as_ref().map(|room| format!("({room})")));
    if !visitors.is_empty() {
        lines.push(String::new());
        lines.append(&mut visitors);
        lines.push("A host's computer can read all that its visitors write.".to_owned());
    }
    lines.push(format!("\nIn commands, this group is #{handle}. Its order is {}.", group.order));
    Some(lines.join("\n"))
}

/// Returns what sets a person apart, in the open group or anywhere.
pub(super) fn of_person(state: &State, user: UserName) -> Vec<String> {
    let roles = state.group().and_then(|group| group.roles.as_ref());
    let facts = [
        (roles.is_some_and(|roles| roles.admins.contains(&user)), "admin"),
        (state.person(user).is_some_and(|person| person.is_verified), "verified"),
        (state.is_blocked(user), "blocked"),
    ];
    facts.into_iter().filter(|(is_so, _)| *is_so).map(|(_, word)| word.to_owned()).collect()
}

/// Says what is unusual about a message, and who has reacted to it.
pub(super) fn of_message(state: &State, message: &Message) -> String {
    let remarks = [
        (Flag::Unproven, "Unproven: another member passed it on, and could have changed it."),
        (Flag::CaughtUp, "Fetched afterwards, from another computer or a mailbox."),
        (Flag::NotUniform, "Members who lost the connection may lack it."),
    ];
    let remarks = remarks.into_iter().filter(|(flag, _)| message.flags.contains(flag));
    let mut lines = Vec::from_iter(remarks.map(|(_, words)| words.to_owned()));
    if let Some(File { path: Some(path), is_in_store: true, .. }) = &message.file {
        lines.push(format!("Kept as {path}"));
    }
    let mut reactions = Vec::new();
    for (emoji, users) in &message.reactions {
        reactions.extend(users.iter().map(|user| format!("{emoji}\u{a0}{}", state.name(*user))));
    }
    if !reactions.is_empty() {
        lines.push(reactions.join("  "));
    }
    let silent = without_reaction(state, message);
    if !silent.is_empty() {
        lines.push(format!("No reaction from {}", silent.join(", ")));
    }
    lines.join("\n")
}

/// Names the other members who have not reacted to a message, whose author may have asked them all to.
fn without_reaction(state: &State, message: &Message) -> Vec<String> {
    let Some((_, group)) = state.joined_group() else { return Vec::new() };
    let is_own = message.delivery.is_some();
    // A newcomer has the pinned message without its earlier reactions.
    let is_answered = !message.reactions.is_empty() && !message.flags.contains(&Flag::CaughtUp);
    if !(is_own || is_answered) || message.flags.contains(&Flag::Withdrawn) {
        return Vec::new();
    }
    let mut silent = Vec::from_iter(group.members.iter().copied().chain(away(group)));
    silent.retain(|user| *user != message.author && Some(*user) != state.model.me());
    silent.retain(|user| message.reactions.iter().all(|(_, users)| !users.contains(user)));
    silent.sort();
    silent.into_iter().map(|user| state.name(user)).collect()
}
