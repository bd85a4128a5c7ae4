//! `decury status`: the node, its conversations, and what is wrong.

use decury_model::Chat;
use decury_model::timeline::{Conversation, Membership, Scene};
use serde_json::{Value, json};

use super::connection::{Connection, Stop};
use super::frames::Exit;

const VERSION: &str = env!("CARGO_PKG_VERSION");

pub(super) fn run(connection: &mut Connection<'_>, is_json: bool) -> Result<Exit, Stop> {
    let scene = connection.scene()?;
    let user = connection.surroundings.user();
    let mut notices = Vec::from_iter(scene.notices.iter().map(|it| (it.kind, it.text.as_str())));
    if let Some(why) = &connection.surroundings.notify_failure {
        notices.push(("notification_failed", why));
    }
    let text =
        if is_json { as_json(&user, &scene, &notices).to_string() } else { as_text(&user, &scene, &notices) };
    connection.print(format!("{text}\n").as_bytes())?;
    Ok(Exit::default())
}

fn as_json(user: &str, scene: &Scene, notices: &[(&str, &str)]) -> Value {
    let conversation = |it: &Conversation| match (it.chat, &it.group) {
        (Chat::Group(name), Some(group)) => json!({
            "group": name,
            "unread": it.unread.count,
            "joined": group.membership == Membership::Member,
            "members": group.members,
            "away": Vec::from_iter(group.away.iter().map(|(name, seen)| json!({ "name": name, "last_seen": seen }))),
        }),
        (Chat::Group(name), None) => json!({ "group": name, "unread": it.unread.count, "joined": false }),
        (Chat::User(name), _) => json!({ "with": name, "unread": it.unread.count }),
    };
    json!({
        "running": true,
        "user": user,
        "pid": std::process::id(),
        "version": VERSION,
        "conversations": Vec::from_iter(scene.conversations.iter().map(conversation)),
        "notices": Vec::from_iter(notices.iter().map(|(kind, text)| json!({ "kind": kind, "text": text }))),
    })
}

fn as_text(user: &str, scene: &Scene, notices: &[(&str, &str)]) -> String {
    let name_of = |user: &str| {
        let person = scene.people.iter().find(|person| person.user.as_str() == user);
        person.map_or(user, |person| &person.name).to_owned()
    };
    let mut lines =
        vec![format!("{} is running (process {}, version {VERSION})", name_of(user), std::process::id())];
    for conversation in &scene.conversations {
        let mut facts = Vec::new();
        if conversation.unread.count > 0 {
            facts.push(format!("{} unread", conversation.unread.count));
        }
        if let Some(group) = &conversation.group {
            let here = group.members.iter().map(|name| name.as_str()).filter(|name| *name != user);
            let here = here.map(name_of).collect::<Vec<_>>().join(", ");
            facts.push(match group.membership {
                Membership::Joining => "joining".to_owned(),
                Membership::Invited => "waiting for a member to answer the invitation".to_owned(),
                Membership::Removed => "you were removed".to_owned(),
                Membership::Member if group.waits_for_room => "waiting for room".to_owned(),
                Membership::Member if here.is_empty() => "no one else is here".to_owned(),
                Membership::Member => format!("here: {here}"),
            });
            let away: Vec<_> = group.away.iter().map(|(name, _)| name_of(name.as_str())).collect();
            if !away.is_empty() && !group.waits_for_room {
                facts.push(format!("away: {}", away.join(", ")));
            }
        }
        let person = scene.people.iter().find(|person| Some(person.user) == conversation.chat.user());
        facts.extend(person.and_then(|person| person.why_waiting.clone()));
        let title = match conversation.chat {
            Chat::Group(group) => conversation.title.clone().unwrap_or_else(|| format!("#{group}")),
            Chat::User(other) => format!("@{}", name_of(other.as_str())),
        };
        lines.push(format!("  {title}  {}", facts.join("; ")).trim_end().to_owned());
    }
    if scene.conversations.is_empty() {
        lines.push("  in no group yet".to_owned());
    }
    lines.extend(notices.iter().map(|(_, text)| (*text).to_owned()));
    lines.join("\n")
}
