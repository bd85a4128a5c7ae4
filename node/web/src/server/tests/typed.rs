//! Lines that a person types into a conversation.

use decury_model::{Change, ErrorCode, Management, PeopleCommand, Response};
use serde_json::json;

use super::*;

/// Returns the command of a message, and what the page learns of its meaning.
fn meaning(message: Value) -> (Command, String) {
    let mut test = TestServer::new();
    test.happens(ready());
    let mut page = test.page();
    test.types(&mut page, &message.to_string());
    let understood = test.events(&mut page).pop().unwrap_or_default();
    (
        test.server.poll_line(seat::HOST).unwrap().command,
        understood["as"].as_str().unwrap_or_default().to_owned(),
    )
}

fn to_lobby(text: &str) -> (Command, String) {
    (Command::Send { group: Some(name("lobby")), text: text.to_owned().into() }, "text".to_owned())
}

#[test]
fn a_private_message_in_a_later_line_is_sent_to_the_group_only_on_request() {
    let text = "Notes\n!p bob psst";
    let (command, _) = meaning(json!({ "typed": text, "in": "#lobby", "pasted": true }));
    assert!(matches!(command, Command::Refuse { code: ErrorCode::LooksLikeCommand, .. }), "{command:?}");
    assert_eq!(meaning(json!({ "typed": text, "in": "#lobby", "as_text": true })), to_lobby(text));
}

#[test]
fn a_paste_arrives_unchanged() {
    for text in [
        "    if a:\n\tb\n\n  c  \n",
        "\nfirst",
        "// a\nb",
        "/* a */",
        ">>> 1 + 1",
        "![a](b)",
        "!!",
        "{\"a\":1}",
        "a \n",
    ] {
        assert_eq!(meaning(json!({ "typed": text, "in": "#lobby", "pasted": true })), to_lobby(text));
        let private = Command::Private { to: name("bob"), text: text.into() };
        assert_eq!(meaning(json!({ "typed": text, "in": "@bob", "pasted": true })).0, private);
    }
    assert_eq!(meaning(json!({ "typed": "!!wow", "in": "#lobby" })), to_lobby("!wow"));
}

#[test]
fn a_command_is_text_only_if_the_user_says_so() {
    for typed in ["!p bob psst", " !p bob psst", "\u{feff}!p bob psst", "!pp bob psst"] {
        for pasted in [false, true] {
            let (command, meaning) = meaning(json!({ "typed": typed, "in": "#lobby", "pasted": pasted }));
            assert!(
                matches!(command, Command::Private { .. } | Command::Refuse { .. }),
                "{typed}: {command:?}"
            );
            assert_ne!(meaning, "text");
        }
        assert_eq!(meaning(json!({ "typed": typed, "in": "#lobby", "as_text": true })), to_lobby(typed));
    }
}

#[test]
fn a_quotation_or_a_path_is_text() {
    for typed in [">> Cleo: I bring the tent", " >> bob: psst", ">>", "a\n>> bob: psst", "//server/share"] {
        assert_eq!(meaning(json!({ "typed": typed, "in": "#lobby" })), to_lobby(typed));
    }
    assert_eq!(meaning(json!({ "typed": "//help", "in": "#lobby" })), to_lobby("/help"));
    let (command, _) = meaning(json!({ "typed": ">> bob: psst" }));
    assert_eq!(command.refusal(), Some(ErrorCode::NoCurrentGroup));
}

#[test]
fn a_guarded_text_arrives_as_it_is_or_is_held_back() {
    let guarded = |text: &str| meaning(json!({ "text": text, "in": "#lobby", "guarded": true }));
    for text in [
        "!?",
        "!!Achtung!!",
        "//help",
        "!important",
        "/usr/bin",
        ">> Cleo: the tent",
        ">>",
        "a \n",
        "/* a */",
    ] {
        assert_eq!(guarded(text), to_lobby(text));
    }
    let runnable = ["/e", "/q", "/j kidding", " !p ann psst", ">> ann: psst", ">>Ann psst"];
    for text in runnable.into_iter().chain(["Notes\n!p ann psst", "a\n>> ann: psst", "\u{200b}!q"]) {
        let (command, understood) = guarded(text);
        assert_eq!(command.refusal(), Some(ErrorCode::LooksLikeCommand), "{text}");
        assert_eq!(understood == "command", runnable.contains(&text), "{text}");
        assert_eq!(meaning(json!({ "text": text, "in": "#lobby" })).1, "text");

        let edit = json!({ "edit": "0123456789abcdef.0-1", "text": text, "in": "#lobby", "guarded": true });
        let offer = json!({ "offer": "up", "caption": text, "in": "#lobby", "guarded": true });
        for form in [edit, offer] {
            assert_eq!(meaning(form).0.refusal(), Some(ErrorCode::LooksLikeCommand), "{text}");
        }
    }
}

#[test]
fn a_private_line_runs_only_on_request() {
    let typed = ">> ann: psst";
    assert_eq!(
        meaning(json!({ "typed": typed, "in": "#lobby" })).0.refusal(),
        Some(ErrorCode::LooksLikeCommand)
    );
    assert_eq!(meaning(json!({ "typed": typed, "in": "#lobby", "as_text": true })), to_lobby(typed));
    let private = Command::Private { to: name("ann"), text: "psst".into() };
    assert_eq!(meaning(json!({ "run": typed, "in": "#lobby" })).0, private);
    assert_eq!(meaning(json!({ "run": "/j ops", "in": "#lobby" })).1, "change");
    assert!(meaning(json!({ "run": "hello", "in": "#lobby" })).0.refusal().is_some());
}

#[test]
fn a_form_takes_its_fields_as_they_are() {
    let title = Management::Title("-".parse().ok());
    let command = Command::People(PeopleCommand::Manage(Some(name("lobby")), title));
    assert_eq!(meaning(json!({ "title": "-", "in": "#lobby" })).0, command);
    assert_eq!(meaning(json!({ "name": " " })).0, Command::People(PeopleCommand::Nick(None)));
    let (command, _) =
        meaning(json!({ "edit": "0123456789abcdef.0-1", "text": "  !e \"a\"\n", "in": "@bob" }));
    let Command::People(PeopleCommand::Respond { response, .. }) = command else { panic!("{command:?}") };
    assert_eq!(response, Response::Amend(Change::Edit("  !e \"a\"\n".into())));
}

#[test]
fn a_page_learns_of_a_join_even_if_it_is_refused() {
    for typed in ["!j ops", "/switch ops", "!j no/name", "!w", "!j ops sorted"] {
        let (command, meaning) = meaning(json!({ "typed": typed, "in": "#lobby" }));
        assert_eq!(meaning, "change", "{typed}");
        assert!(!matches!(command, Command::RefuseJoin { .. }), "the terminal keeps its group");
    }
    let (command, _) = meaning(json!({ "typed": "hello" }));
    assert!(matches!(command, Command::Refuse { code: ErrorCode::NoCurrentGroup, .. }));
}

#[test]
fn a_wrong_object_is_refused() {
    for message in [
        json!({ "other": 1 }),
        json!({ "create": "a", "order": "sorted" }),
        json!({ "unsend": "last", "in": "#lobby" }),
        json!({ "typed": " ", "in": "#lobby" }),
        json!({ "typed": "a", "in": "lobby" }),
        json!({ "typed": "a", "in": "#lobby", "reply_to": "b" }),
        json!({ "offer": "/etc/hosts", "in": "#lobby" }),
        json!({ "typed": "!export shiviz a" }),
    ] {
        assert!(matches!(meaning(message.clone()).0, Command::Refuse { .. }), "{message}");
    }
}
