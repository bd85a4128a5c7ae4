//! The lines about titles, about the ways in for browsers, and about what has become of a message.

use decury::base::id::GroupName;

use super::model::Model;
use super::qr_code;
use crate::model::{SessionEvent, Text};

/// Returns the lines for an event about people. At a terminal they have a QR code, with or without colours.
pub(super) fn words(event: &SessionEvent, model: &Model, terminal: Option<bool>) -> Option<String> {
    Some(match event {
        SessionEvent::Talking { user, .. } => {
            format!("you are talking to {} in private - !help", model.name(*user))
        }
        SessionEvent::Titled { group, from: None, title: Some(title) } => {
            format!("the title of #{group} is: {title}")
        }
        SessionEvent::Titled { group, from: Some(from), title: Some(title) } => {
            format!("{} has set the title of #{group}: {title}", model.name(*from))
        }
        SessionEvent::Titled { group, title: None, .. } => format!("#{group} has no title"),
        SessionEvent::Entrance { group: Some(group), url: None, .. } => {
            format!("no one new can ask to join #{group} from a browser; !deny NAME sends a visitor away")
        }
        SessionEvent::Entrance { group: None, url: None, .. } => {
            "the link to your page no longer works".to_owned()
        }
        SessionEvent::Entrance { group, url: Some(url), .. } => {
            let code = terminal.and_then(|colours| qr_code::draw(url, colours));
            format!("{}{}", code.map_or(String::new(), |code| code + "\n"), entrance(*group, url))
        }
        _ => return None,
    })
}

pub(super) fn entrance(group: Option<GroupName>, url: &str) -> String {
    let (what, own) = match group {
        Some(group) => {
            (format!("to ask to join #{group}"), "this computer can read all that its visitors write")
        }
        None => ("to talk as you".to_owned(), "whoever has this address acts as you, until !link off"),
    };
    let network = if url.starts_with("https:") {
        ""
    } else {
        "\nthe connection is not encrypted, so the network can read all members' messages"
    };
    format!("scan the code or open this address {what}: {url}\n{own}{network}")
}

/// Returns what follows an earlier message's text: whether it is edited, and its reactions.
pub(super) fn revisions(text: &Text, model: &Model) -> String {
    let reactions = text.reactions().iter().map(|(user, emoji)| format!(" [{emoji} {}]", model.name(*user)));
    text.is_edited().then(|| " (edited)".to_owned()).into_iter().chain(reactions).collect()
}
