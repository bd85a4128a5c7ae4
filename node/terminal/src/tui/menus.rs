//! What each menu offers. Most items stand for a command that the user could type.

use decury::base::id::{GroupName, MessageId, UserName};
use decury_model::messages::rows::Key;
use decury_model::records::journal_record::{FoundMessage, SEARCH_MAX};
use decury_model::timeline::{Delivery, Flag, Group, Membership, Message, Standing};
use decury_model::{Alerts, Chat, FileState, Notice, NoticeChoice, fold};

use super::details;
use super::log::summary;
use super::overlay::{Action, Kind, Menu};
use super::state::{State, away, counted};
use crate::lists::receipt_line;

const EMOJI: [&str; 6] = ["👍", "❤️", "😂", "😮", "😢", "👎"];

pub(super) const KEYS: &str = "\
Enter        send; Alt-Enter or Ctrl-J begins a new line
Ctrl-K       another conversation; Alt-↑ and Alt-↓ go through them
F5, Alt-A    the next unread messages
Tab          complete; in an empty line, choose a message with ↑ ↓,
             then Enter: reply, react, edit, copy, download
PgUp, PgDn   scroll; Esc goes back to the end
Ctrl-F       search all conversations
F2           how the messages found their order
F3, Ctrl-O   menu: invite, files, members, notifications, backups
F4           all notices; Esc hides those above the conversation
↑, ↓         lines that you typed; Ctrl-R finds one
Ctrl-Q       quit; the next start brings you back
Hold Shift to select text with the mouse.
";

type Items = Vec<(String, Action)>;

fn item(label: &str, action: Action) -> (String, Action) {
    (label.to_owned(), action)
}

fn run(label: &str, line: String) -> (String, Action) {
    item(label, Action::Run(line))
}

/// Returns the conversations, groups and people that fit a query. Those with unread messages come first.
pub(super) fn conversations(state: &State, mut listed: Vec<Chat>, query: &str) -> Items {
    let wanted = fold(query.trim().trim_start_matches('@'));
    let fits =
        |chat: Chat| fold(&state.label(chat)).contains(&wanted) || String::from(chat).contains(&wanted);
    let mut items = Items::new();
    listed.sort_by_key(|&chat| (state.open == Some(chat), state.unread(chat).count == 0));
    for &chat in listed.iter().filter(|chat| fits(**chat)) {
        let mut label = state.label(chat);
        if let unread @ 1.. = state.unread(chat).count {
            label += &format!(" · {} new", counted(unread));
        }
        items.push((label, Action::Open(chat)));
    }
    for group in state.scene.nearby.iter().filter(|group| fits(group.chat)) {
        let label = format!("{} · nearby, {} here", state.label(group.chat), group.members);
        items.push(run(&label, format!("!j {}", String::from(group.chat))));
    }
    for user in state.model.known_users() {
        let chat = Chat::User(user);
        // A key has a marked name until the user accepts it.
        let is_former = state.is_continued(chat) || (user.is_marked() && state.person(user).is_none());
        if fits(chat) && !listed.contains(&chat) && !is_former {
            items.push((state.name(user), Action::Open(chat)));
        }
    }
    let is_offered = |chat| listed.contains(&chat) || state.scene.nearby.iter().any(|it| it.chat == chat);
    match query.trim().trim_start_matches('#').parse::<GroupName>() {
        Ok(group) if !is_offered(Chat::Group(group)) => items.extend([
            run(&format!("Join or start #{group}"), format!("!j #{group}")),
            run(&format!("Start #{group}, by invitation only"), format!("!j #{group} --secret")),
        ]),
        _ => {}
    }
    items
}

/// Fills a menu with the results of a search, the latest first.
pub(super) fn show_found(state: &State, menu: &mut Menu, messages: &[FoundMessage], has_more: bool) {
    let is_all = messages.len() > SEARCH_MAX;
    menu.items.clear();
    menu.marks.clear();
    // A user who has asked for more reads on where the list had ended.
    menu.index = if is_all && menu.kind == Kind::Search { SEARCH_MAX } else { 0 };
    menu.intro = match (messages.len(), has_more) {
        (0, _) => "No messages found.".to_owned(),
        (_, false) => String::new(),
        (count, true) if is_all => format!("These are the latest {count}. Add a word to find earlier ones."),
        (count, true) => format!("These are the latest {count}."),
    };
    for FoundMessage { chat, message, excerpt } in messages.iter().rev() {
        let time = state.local(message.text.written_at.unwrap_or(message.at)).strftime("%e %b %H:%M");
        let sign = if matches!(chat, Chat::User(_)) { "@" } else { "" };
        let mut label = format!("{time} {sign}{} {}: ", state.label(*chat), state.name(message.from));
        let mut marks = Vec::new();
        for (piece, is_marked) in excerpt {
            marks.extend(is_marked.then_some(label.len()..label.len() + piece.len()));
            label += piece;
        }
        menu.items.push((label, Action::Jump(*chat, message.id)));
        menu.marks.push(marks);
    }
    if has_more && !is_all {
        menu.items.push(item("Show more", Action::FindAll));
    }
}

pub(super) fn reactions(state: &State, id: MessageId, typed: &str) -> Items {
    if !typed.trim().is_empty() {
        return vec![run(typed, format!("!react {id} {typed}"))];
    }
    let reactions = state.viewport.message(id).into_iter().flat_map(|message| &message.reactions);
    let has_own = reactions.flat_map(|(_, users)| users).any(|user| Some(*user) == state.model.me());
    let usual = EMOJI.map(|emoji| run(emoji, format!("!react {id} {emoji}")));
    usual.into_iter().chain(has_own.then(|| run("Remove my reaction", format!("!react {id} -")))).collect()
}

pub(super) fn message(state: &State, id: MessageId, message: &Message) -> Menu {
    let is_mine = message.delivery.is_some();
    let mut items = Vec::new();
    if let Some((number, here)) = message.file.as_ref().and_then(|it| it.number.zip(it.transfers.first())) {
        // The user's own file may be on another computer.
        let is_offered_here = is_mine && message.file.as_ref().is_some_and(|file| file.path.is_some());
        items.extend(match here.state {
            FileState::Running => Some(run("Cancel the download", format!("!cancel {number}"))),
            FileState::Offered if is_offered_here => {
                Some(run("Stop offering the file", format!("!cancel {number}")))
            }
            FileState::Complete => None,
            _ => Some(item("Download", Action::Fetch(number))),
        });
    }
    if let Some(invitation) = message.invitation.as_ref().filter(|it| !it.is_spent) {
        items.push(run(&format!("Join {}", invitation.name), format!("!j {}", invitation.code)));
    }
    if !message.flags.contains(&Flag::Withdrawn) {
        items.extend([item("Reply", Action::Reply(id)), item("React", Action::React(id))]);
        items.extend((is_mine && message.file.is_none()).then(|| item("Edit", Action::Edit(id))));
        items.push(item("Copy", Action::Copy(message.text.clone())));
        if state.pinned().is_some_and(|quote| quote.key == Key::Message(id)) {
            let question = "Unpin this message for everyone? Only its author can pin it again.".to_owned();
            items.push(item("Unpin", Action::Confirm(question, "!pin -".to_owned())));
        } else if is_mine && state.joined_group().is_some() {
            let question = "Pin this message? Everyone who joins later can read this message.".to_owned();
            items.push(item("Pin", Action::Confirm(question, format!("!pin {id}"))));
        }
        let question = "Delete this message for everyone? Others may have read it.".to_owned();
        items.extend(
            is_mine.then(|| item("Delete for everyone", Action::Confirm(question, format!("!unsend {id}")))),
        );
    }
    if message.delivery.is_some_and(|delivery| delivery != Delivery::Unknown) {
        let lines = message.receipts.iter().map(|(&user, &receipt)| {
            let why = state.person(user).and_then(|person| person.why_waiting.clone());
            match (why, message.delivery) {
                (Some(why), Some(Delivery::Pending)) => why,
                _ => receipt_line(&state.name(user), receipt),
            }
        });
        let text = lines.reduce(|text, line| text + "\n" + &line);
        items
            .push(item("See who has it", Action::Receipts(text.unwrap_or("no one has confirmed it".into()))));
    } else if state.joined_group().is_some() {
        items.push(run("See who has it", format!("!info {id}")));
    }
    Menu::new(Kind::Plain, summary(state, id), details::of_message(state, message), items)
}

pub(super) fn person(state: &State, user: UserName) -> Menu {
    let name = state.name(user);
    let mut items = vec![
        item("Send a message", Action::Open(Chat::User(user))),
        run("Compare codes", format!("!verify {user}")),
    ];
    for NoticeChoice { label, command } in state.person(user).into_iter().flat_map(|it| &it.could_be) {
        items.push(run(&format!("{label}, with a new key"), command.clone()));
    }
    for conversation in &state.scene.conversations {
        let Some(group) = conversation.group.as_ref().filter(|it| it.membership == Membership::Member) else {
            continue;
        };
        if !group.members.contains(&user) && group.away.iter().all(|(away, _)| *away != user) {
            let name = state.label(conversation.chat);
            items.push(run(
                &format!("Invite to {name}"),
                format!("!invite {} @{user}", String::from(conversation.chat)),
            ));
        }
    }
    for earlier in state.all_conversations().filter(|it| it.continues_in == Some(Chat::User(user))) {
        items.push(item("Earlier messages", Action::Open(earlier.chat)));
    }
    items.push(match state.is_blocked(user) {
        true => run("Unblock", format!("!unblock {user}")),
        false => run("Block", format!("!block {user}")),
    });
    if let Some((group, Group { roles: Some(roles), .. })) = state.joined_group() {
        let group = state.label(Chat::Group(group));
        if roles.appointable.contains(&user) {
            let question = format!("Make {name} an admin of {group}? To undo it, you must remove them.");
            items.push(item("Make admin", Action::Confirm(question, format!("!admin {user}"))));
        }
        if roles.removable.contains(&user) {
            let question = format!("Remove {name} from {group}?");
            items.push(item("Remove from the group", Action::Confirm(question, format!("!remove {user}"))));
        }
    }
    Menu::new(Kind::Plain, name, details::of_person(state, user).join(", "), items)
}

/// Offers the choices of a notice. The first item is the harmless one, because the user may be about to press Enter.
pub(super) fn question(state: &State, notice: &Standing) -> Menu {
    let choices = notice.choices.iter().map(|NoticeChoice { label, command }| match command.ends_with(' ') {
        true => item(label, Action::Begin(command.clone())),
        false => run(label, command.clone()),
    });
    let items = [item("Decide later", Action::Close)].into_iter().chain(choices).collect();
    let kind = Kind::Standing(notice.number);
    match knock(state, notice) {
        Some(intro) => Menu::new(kind, "A visitor", intro, items),
        None => Menu::new(kind, "A question", notice.page_text.clone(), items),
    }
}

/// Shows the code to compare before a key takes a person's place, with the answers.
pub(super) fn comparison(state: &State, notice: &Notice, code: &str) -> Menu {
    let answers = notice.choices(state).into_iter().map(|choice| run(&choice.label, choice.command));
    let items = [item("Decide later", Action::Close)].into_iter().chain(answers).collect();
    let words = notice.sentence().fact().capitalised().worded(state);
    Menu::new(Kind::Answer, "Is it the same person?", format!("{words}. The code is {code}"), items)
}

/// Describes the person who asks to join, if the notice is about one.
fn knock(state: &State, notice: &Standing) -> Option<String> {
    Some(format!("{} wants to join {}.", notice.knock.as_ref()?, state.label(notice.chat?)))
}

/// Returns the item of the main menu that leads to a question.
fn answering(state: &State, notice: &Standing) -> (String, Action) {
    let label = match (&notice.knock, notice.user) {
        (Some(name), _) => format!("Answer {name}"),
        (None, Some(user)) => format!("Answer the question about {}", state.name(user)),
        (None, None) => "Answer the question".to_owned(),
    };
    item(&label, Action::Answer(notice.number))
}

pub(super) fn confirmation(question: String, line: String) -> Menu {
    Menu::new(Kind::Plain, "Are you sure?", question, vec![item("No", Action::Close), run("Yes", line)])
}

/// Asks about a draft that may not be meant as a message.
pub(super) fn doubt(state: &State, is_invitation: bool) -> Menu {
    let first = is_invitation.then(|| item("Join its group", Action::Accept));
    let send =
        state.open.map(|chat| item(&format!("Send it to {} as text", state.label(chat)), Action::SendAsText));
    let intro = if is_invitation { "This looks like an invitation." } else { "This looks like a command." };
    let items = first.into_iter().chain([item("Go back", Action::Close)]).chain(send).collect();
    Menu::new(Kind::Plain, "Not sent yet", intro, items)
}

/// Offers the choices of `!notify` for the open conversation, or else for all.
pub(super) fn alerts(state: &State) -> Menu {
    let conversation = state.open.and_then(|chat| state.conversation(chat));
    let (present, target) = match conversation {
        Some(conversation) => (conversation.alerts, String::from(conversation.chat)),
        None => (state.scene.alerts, String::new()),
    };
    let choices = [
        (Alerts::All, "All messages"),
        (Alerts::Mentions, "Mentions and private messages"),
        (Alerts::Off, "Off"),
    ];
    let items = choices.map(|(choice, label)| {
        let mark = if choice == present { " ✓" } else { "" };
        run(&format!("{label}{mark}"), format!("!notify {} {target}", choice.as_ref()))
    });
    let name = conversation.map(|it| state.label(it.chat)).unwrap_or_default();
    Menu::new(Kind::Plain, format!("Notifications {name}"), "", items.into())
}

/// Returns all that concerns the open conversation, and the program.
pub(super) fn main(state: &State, is_attached: bool) -> Menu {
    let begin = |label: &str, line: &str| item(label, Action::Begin(line.to_owned()));
    let questions = state.scene.notices.iter().filter(|notice| !notice.choices.is_empty());
    let mut items: Items = questions.map(|notice| answering(state, notice)).collect();
    match (state.open, state.joined_group()) {
        (_, Some((group, its))) => {
            let name = state.label(Chat::Group(group));
            items.extend([
                run("Invite someone who has Decury", "!invite".to_owned()),
                run("Let phones and browsers in", "!visitors on".to_owned()),
                begin("Send a file", &format!("!send #{group} ")),
                begin("Rename the group", "!topic "),
                item("Group info", Action::Details),
            ]);
            items.extend(state.pinned().map(|_| run("Show the pinned message", "!pin".to_owned())));
            if state.join_links.contains(&group) {
                items.push(run("Turn off the code for visitors", "!visitors off".to_owned()));
            }
            let away = away(its);
            let others = its.members.iter().chain(&away).filter(|user| Some(**user) != state.model.me());
            items
                .extend(others.map(|user| (format!("Member: {}", state.name(*user)), Action::Person(*user))));
            items.push(item(
                &format!("Leave {name}"),
                Action::Confirm(format!("Leave {name}?"), "!e".to_owned()),
            ));
        }
        (Some(Chat::User(user)), _) => {
            items.push(begin("Send a file", &format!("!send @{user} ")));
            items.extend(person(state, user).items.into_iter().skip(1));
        }
        _ => items.push(item("Join or start a group", Action::Switcher)),
    }
    items.extend(state.open.map(|_| begin("Export the conversation", "!export text ")));
    if let Some(chat) = state.open
        && !state.viewport.items.is_empty()
    {
        let question = format!(
            "Delete all messages of {} on all your computers, even unsent ones? The others keep what they have.",
            state.label(chat)
        );
        let line = format!("!erase {}", String::from(chat));
        items.push(item("Delete the conversation", Action::Confirm(question, line)));
    }
    items.extend([
        item("Search", Action::Search),
        item("Notices", Action::Notices),
        item("Notifications", Action::Alerts),
        begin("Change your name", "!nick "),
        run("Use Decury on your own phone", "!link".to_owned()),
        item("Computers and backups", Action::Computers),
        item("Help", Action::Help),
        item(if is_attached { "Close this screen" } else { "Quit" }, Action::Quit),
    ]);
    Menu::new(Kind::Plain, state.open.map_or("Decury".to_owned(), |chat| state.label(chat)), "", items)
}
