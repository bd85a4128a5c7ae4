//! What each menu offers. Most items stand for a command that the user could type.

use decury::base::id::{GroupName, MessageId, UserName};

use super::log::{plain, summary};
use super::overlay::{Action, Kind, Menu};
use super::state::{Knock, State};
use crate::model::journal_record::{FoundMessage, HistoryEntry};
use crate::model::{Chat, FileState, fold};

const EMOJI: [&str; 6] = ["👍", "❤️", "😂", "😮", "😢", "👎"];

pub(super) const KEYS: &str = "\
Enter        send; Alt-Enter or Ctrl-J begins a new line
Ctrl-K       another conversation; Alt-↑ and Alt-↓ go through them
Tab          complete; in an empty line, choose a message with ↑ ↓,
             then Enter: reply, react, edit, copy, get its file
PgUp, PgDn   scroll; Esc goes back to the end
Ctrl-F       search all conversations
F2           how the messages found their order
F3, Ctrl-O   menu: invite, visitors, files, members, your name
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
pub(super) fn conversations(state: &State, query: &str) -> Items {
    let mut listed: Vec<_> = state.listed().collect();
    listed.sort_by_key(|(chat, talk)| (state.open == Some(*chat), talk.unread == 0));
    let own = listed.iter().map(|(chat, talk)| {
        let name = if let Chat::User(user) = chat { state.model.name(*user) } else { state.label(*chat) };
        let title = talk.title.as_ref().map_or(String::new(), |title| format!(" · {title}"));
        let unread = if talk.unread > 0 { format!(" · {} new", talk.unread_count()) } else { String::new() };
        (name + &title + &unread, Action::Open(*chat))
    });
    let groups = state
        .others_groups()
        .map(|it| run(&format!("#{} · nearby, {} here", it.name, it.members), format!("!j {}", it.name)));
    let users =
        state.model.known_users().filter(|user| listed.iter().all(|(chat, _)| *chat != Chat::User(*user)));
    let users = users.map(|user| (state.model.name(user), Action::Open(Chat::User(user))));
    let wanted = fold(query.trim().trim_start_matches('@'));
    let mut items: Items =
        own.chain(groups).chain(users).filter(|(label, _)| fold(label).contains(&wanted)).collect();
    let is_offered = |group| {
        listed.iter().any(|(chat, _)| *chat == Chat::Group(group))
            || state.nearby.iter().any(|it| it.name == group)
    };
    match query.trim().trim_start_matches('#').parse::<GroupName>() {
        Ok(group) if !is_offered(group) => items.extend([
            run(&format!("Join or start #{group}"), format!("!j {group}")),
            run(&format!("Start #{group}, by invitation only"), format!("!j {group} --secret")),
        ]),
        _ => {}
    }
    items
}

/// Returns the results of a search, the latest first.
pub(super) fn found(state: &State, messages: &[FoundMessage]) -> Items {
    let item = |FoundMessage { chat, message }: &FoundMessage| {
        let (time, name) =
            (state.written(message).strftime("%e %b %H:%M"), state.model.short_name(message.from));
        let place = if matches!(chat, Chat::User(_)) {
            format!("@{}", state.label(*chat))
        } else {
            state.label(*chat)
        };
        (
            format!("{time} {place} {name}: {}", plain(&message.text)),
            Action::Jump(*chat, Box::new(message.clone())),
        )
    };
    messages.iter().rev().map(item).collect()
}

pub(super) fn reactions(state: &State, id: MessageId, typed: &str) -> Items {
    if !typed.trim().is_empty() {
        return vec![run(typed, format!("!react {id} {typed}"))];
    }
    let reactions = state.current().find(id).map(|entry| entry.text.reactions()).unwrap_or_default();
    let has_own = reactions.iter().any(|(user, _)| Some(*user) == state.model.me());
    let usual = EMOJI.map(|emoji| run(emoji, format!("!react {id} {emoji}")));
    usual.into_iter().chain(has_own.then(|| run("Take mine back", format!("!react {id} -")))).collect()
}

pub(super) fn message(state: &State, entry: &HistoryEntry) -> Menu {
    let (id, is_mine, mut items) = (entry.id, state.model.me() == Some(entry.from), Vec::new());
    if let Some(file) = state.file(entry).and_then(|states| states.get(&None)) {
        items.extend(match file.state {
            FileState::Running => Some(run("Stop getting the file", format!("!cancel {}", file.number))),
            FileState::Offered if is_mine => {
                Some(run("Stop offering the file", format!("!cancel {}", file.number)))
            }
            FileState::Complete => None,
            _ => (!is_mine).then(|| item("Get the file", Action::Fetch(file.number))),
        });
    }
    if !entry.text.is_withdrawn() {
        items.extend([item("Reply", Action::Reply(id)), item("React", Action::React(id))]);
        items.extend((is_mine && entry.text.offer().is_none()).then(|| item("Edit", Action::Edit(id))));
        items.push(item("Copy", Action::Copy(entry.text.safe().into_owned())));
        let question = "Withdraw this message? Others may have read it.".to_owned();
        items.extend(is_mine.then(|| item("Withdraw", Action::Confirm(question, format!("!unsend {id}")))));
    }
    items.extend(state.joined_group().map(|_| run("See who has it", format!("!info {id}"))));
    let reactions = entry
        .text
        .reactions()
        .iter()
        .map(|(user, emoji)| format!("{emoji}\u{a0}{}", state.model.short_name(*user)));
    Menu::new(Kind::Plain, summary(state, id), reactions.collect::<Vec<_>>().join("  "), items)
}

pub(super) fn person(state: &State, user: UserName) -> Menu {
    let name = state.model.name(user);
    let mut items = vec![
        item("Write in private", Action::Open(Chat::User(user))),
        run("Compare codes", format!("!verify {user}")),
    ];
    items.push(match state.blocked.contains(&user) {
        true => run("Unblock", format!("!unblock {user}")),
        false => run("Block", format!("!block {user}")),
    });
    items.extend(state.joined_group().filter(|_| state.current().is_secret).map(|group| {
        let question = format!("Remove {name} from #{group} for good?");
        item("Remove from the group", Action::Confirm(question, format!("!remove {user}")))
    }));
    Menu::new(Kind::Plain, name, "", items)
}

/// The first item is the harmless one, because the user may be about to press Enter.
pub(super) fn knock(Knock { group, user, name, seat }: &Knock) -> Menu {
    let mut items =
        vec![item("Decide later", Action::Close), run("Admit", format!("!admit {}", seat.unwrap_or(*user)))];
    items.extend(seat.map(|_| run(&format!("Someone else: add as {user}"), format!("!admit {user}"))));
    items.push(run("Deny", format!("!deny {user}")));
    let intro = match seat {
        None => format!("{name} wants to join #{group} as {user}."),
        Some(seat) => format!(
            "{name} wants to join #{group}, and has the name of your visitor {seat}. Admit gives that seat back, \
             with its groups and private messages."
        ),
    };
    Menu::new(Kind::Knock(*user), "A visitor", intro, items)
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

/// Returns all that concerns the open conversation, and the program.
pub(super) fn main(state: &State) -> Menu {
    let begin = |label: &str, line: &str| item(label, Action::Begin(line.to_owned()));
    let mut items: Items =
        state.knocks.iter().map(|it| item(&format!("Answer {}", it.name), Action::Answer(it.user))).collect();
    match (state.open, state.joined_group()) {
        (_, Some(group)) => {
            items.extend([
                run("Invite someone who has Decury", "!invite".to_owned()),
                run("Let phones and browsers in", "!visitors on".to_owned()),
                begin("Send a file", &format!("!send #{group} ")),
                begin("Set the title", "!topic "),
            ]);
            items.extend(
                state
                    .current()
                    .has_visitors
                    .then(|| run("Let no more visitors in", "!visitors off".to_owned())),
            );
            let members = state.model.group(group).into_iter().flat_map(|group| &group.members);
            let others =
                members.chain(&state.current().absent).filter(|user| Some(**user) != state.model.me());
            items.extend(
                others.map(|user| (format!("Member: {}", state.model.name(*user)), Action::Person(*user))),
            );
            items.push(item(
                &format!("Leave #{group}"),
                Action::Confirm(format!("Leave #{group}?"), "!e".to_owned()),
            ));
        }
        (Some(Chat::User(user)), _) => {
            items.push(begin("Send a file", &format!("!send @{user} ")));
            items.extend(person(state, user).items.into_iter().skip(1));
        }
        _ => items.push(item("Join or start a group", Action::Switcher)),
    }
    items.extend(state.open.map(|_| begin("Export the conversation", "!export text ")));
    items.extend([
        item("Search", Action::Search),
        begin("Change your name", "!nick "),
        run("Use Decury on your own phone", "!link".to_owned()),
        item("Help", Action::Help),
        item("Quit", Action::Quit),
    ]);
    Menu::new(Kind::Plain, state.open.map_or("Decury".to_owned(), |chat| state.label(chat)), "", items)
}
