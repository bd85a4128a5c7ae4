//! Typing, and who gets what is typed.

use std::time::Duration;

use decury::base::time::Instant;
use decury::endpoint::Cause;
use decury_model::timeline::GroupInvitation;
use decury_model::{Change, ErrorCode, MessageRef, PeopleCommand, PeopleNotice, Response};
use termina::event::{MouseButton, MouseEvent, MouseEventKind};

use super::keyboard::Keyboard;
use super::*;

fn to_camp(text: &str) -> Command {
    Command::Send { group: "camp".parse().ok(), text: text.to_owned().into() }
}

fn has_sent(stage: &Stage) -> bool {
    stage.lines.iter().any(|line| matches!(line.command, Command::Send { .. }))
}

#[test]
fn the_keys_of_readline_edit_and_recall() {
    let mut stage = Stage::after(0);
    stage.types("one two e\u{301}");
    stage.key(KeyCode::Backspace);
    "way".chars().for_each(|key| stage.ctrl(key));
    stage.ctrl('k');
    stage.types("three\rfour\rfi");
    assert!(stage.lines.iter().any(|line| line.command == to_camp("two three")));
    stage.key(KeyCode::Up);
    stage.shows("#camp> four▏");
    stage.key(KeyCode::Down);
    stage.shows("#camp> fi▏");
    stage.ctrl('u');
    stage.types("thr");
    stage.ctrl('r');
    stage.shows("#camp> two three▏");
}

#[test]
fn tab_completes_commands_names_and_paths() {
    let mut stage = Stage::after(0);
    stage.types("!sen\tcl\t\t");
    stage.shows("#camp> !send cleo map.pdf▏");
}

#[test]
fn a_paste_is_one_message_and_waits_for_enter() {
    let mut stage = Stage::after(0);
    stage.input(Event::Paste("\u{feff}one\r\n\r\n!q\r\n".to_owned()));
    assert!(!has_sent(&stage));
    stage.ctrl('j');
    stage.types("end\r");
    assert_eq!(*stage.last_command(), to_camp("one\n\n!q\nend"));
    stage.input(Event::Paste("x".repeat(70_000)));
    stage.shows("nothing was pasted");
    stage.input(Event::Paste("x".repeat(65_537)));
    stage.types("\r");
    assert_eq!(stage.app.draft.text().len(), 65_537, "a refused text stays");
}

#[test]
fn what_may_not_be_meant_for_the_group_raises_a_question() {
    let mut stage = Stage::after(0);
    stage.input(Event::Paste("hello\n!p bob the code is 1234".to_owned()));
    stage.types("\r");
    stage.shows("This looks like a command.");
    stage.types("\r");
    stage.ctrl('c');
    stage.input(Event::Paste(invitation()));
    stage.types("\r\r");
    assert!(stage.lines.iter().any(|line| matches!(line.command, Command::Accept { .. })));
    assert!(!has_sent(&stage));
}

#[test]
fn text_after_a_change_never_reaches_the_former_conversation() {
    let mut stage = Stage::after(0);
    stage.types("!j attic\rsecret\r");
    assert_eq!(*stage.last_command(), Command::Send { group: "attic".parse().ok(), text: "secret".into() });
    let re = stage.asked(|command| matches!(command, Command::Join { .. }));
    stage.types("mo");
    stage.hears(SessionEvent::Error {
        re,
        code: ErrorCode::GroupFull,
        id: None,
        text: decury_model::Sentence::words("#attic is full"),
    });
    stage.shows("#attic is full\n > mo▏");

    let mut stage = Stage::after(0);
    stage.types("!j no:name\rsecret\r");
    stage.shows("no conversation is open");
    assert!(!has_sent(&stage));
}

#[test]
fn each_conversation_keeps_its_draft() {
    let mut stage = Stage::after(0);
    stage.types("for camp");
    stage.ctrl('k');
    stage.types("op\rfor ops");
    stage.shows("#ops> for ops▏");
    stage.input(Event::Key(KeyEvent::new(KeyCode::Up, Modifiers::ALT)));
    stage.shows("#camp> for camp▏");
    stage.ctrl('q');
    assert_eq!(*stage.last_command(), Command::Quit);
    assert_eq!(stage.outputs, ["for camp", "for ops"].map(|draft| Output::Typed(draft.to_owned())));
}

#[test]
fn a_message_that_the_node_refuses_returns_to_the_input() {
    let mut stage = Stage::after(0);
    stage.types("hello\r");
    let re = stage.asked(|command| *command == to_camp("hello"));
    stage.hears(SessionEvent::Error {
        re,
        code: ErrorCode::Busy,
        id: None,
        text: decury_model::Sentence::words("too many lines wait"),
    });
    stage.shows("too many lines wait\n #camp> hello▏");
}

#[test]
fn a_refused_line_comes_back_whole_and_for_its_purpose() {
    let refuse = |stage: &mut Stage| {
        let re = stage.asked(|command| !matches!(command, Command::Switch { .. }));
        stage.hears(SessionEvent::Error {
            re,
            code: ErrorCode::BadCommand,
            id: None,
            text: decury_model::Sentence::words("no"),
        });
    };
    for line in ["!re bob hi", "!p bob psst", "!!q", "!edit last better"] {
        let mut stage = Stage::after(0);
        stage.types(&format!("{line}\r"));
        refuse(&mut stage);
        stage.shows(&format!("#camp> {line}▏"));
    }

    let mut stage = Stage::after(0);
    stage.says("bob", "when?");
    stage.types("\t\r\rat seven\r");
    stage.ctrl('k');
    stage.types("op\r");
    refuse(&mut stage);
    stage.shows("#ops> ▏");
    stage.input(Event::Key(KeyEvent::new(KeyCode::Up, Modifiers::ALT)));
    stage.shows("Reply to bob: when?");
    stage.shows("#camp> at seven▏");
}

#[test]
fn a_chosen_message_is_answered_edited_and_copied() {
    let mut stage = Stage::after(0);
    let (own, bobs) = (stage.says("ann", "at sevne"), stage.says("bob", "when?"));
    let respond = |id, change| {
        Command::People(PeopleCommand::Respond {
            chat: Some(group("camp")),
            message: Some(MessageRef::Id(id)),
            response: Response::Amend(change),
        })
    };
    stage.types("\t\rr\r\r");
    assert_eq!(*stage.last_command(), respond(bobs, Change::React("👍".parse().ok())));
    stage.types("\t\rc\r");
    assert_eq!(stage.outputs.last(), Some(&Output::Copy("when?".to_owned())));
    stage.types("draft");
    (0..2).for_each(|_| stage.key(KeyCode::BackTab));
    stage.types("\re\r");
    stage.ctrl('t');
    stage.types("\r");
    assert_eq!(*stage.last_command(), respond(own, Change::Edit("at seven".into())));
    stage.shows("#camp> draft▏");
    stage.key(KeyCode::BackTab);
    stage.types("\r\r");
    stage.shows("Reply to bob: when?");
    stage.types("\r");
    assert_eq!(
        *stage.last_command(),
        Command::Reply { group: "camp".parse().ok(), to: MessageRef::Id(bobs), text: "draft".into() }
    );
}

#[test]
fn the_mouse_opens_conversations_and_messages() {
    let mut stage = Stage::after(0);
    stage.stores(group("ops"), "bob", "disk full");
    for words in ["#ops", "disk full", "disk full"] {
        let screen = stage.screen();
        let (row, before) =
            (0..).zip(screen.lines()).find_map(|(y, row)| Some((y, row.split_once(words)?.0))).unwrap();
        let (kind, column) = (MouseEventKind::Down(MouseButton::Left), wrap::width(before) as u16);
        stage.input(Event::Mouse(MouseEvent { kind, column, row, modifiers: Modifiers::NONE }));
    }
    stage.shows("▸ Reply");
    stage.shows("#ops>");
}

#[test]
fn a_mistyped_switch_stays_in_the_input() {
    let mut stage = Stage::after(0);
    stage.types("!w bob\r");
    stage.shows("!w @bob goes to a person\n #camp> !w bob▏");
}

#[test]
fn a_draft_of_several_lines_outlasts_the_screen() {
    let mut stage = Stage::after(0);
    stage.input(Event::Paste("one\ntwo".to_owned()));
    stage.ctrl('q');
    assert_eq!(stage.app.last_words, ["not sent to #camp:\none\ntwo"]);
}

#[test]
fn both_sides_of_a_removal_are_told_the_truth() {
    let (mut stage, camp) = (Stage::after(0), "camp".parse().unwrap());
    stage.joins("camp", &["ann"]);
    let (view, joined) = (view(&["ann", "bob"]), vec![user("bob")]);
    stage.hears(SessionEvent::View {
        group: camp,
        view,
        joined,
        left: vec![],
        away: vec![],
        cause: Cause::Join,
    });
    stage.shows("bob met you again in #camp");

    stage.camp().membership = Membership::Removed;
    stage.hears(SessionEvent::Left { re: None, group: camp });
    stage.types("hello?\r");
    stage.shows("not sent, because you have been removed from this group\n #camp> hello?");

    stage.is_told(Notice::People(PeopleNotice::Expelled("ops".parse().unwrap(), user("ann"))));
    stage.shows("you have been removed from #ops");
}

#[test]
fn no_note_quotes_a_private_message_that_waits() {
    let (mut stage, bob) = (Stage::after(0), user("bob"));
    stage.types("!w @bob\roops\r");
    let (re, id) = (
        stage.asked(|it| matches!(it, Command::Private { .. })),
        MessageId { sender: member("ann"), count: 1 },
    );
    stage.hears(SessionEvent::PrivateSent { re, to: bob, id });
    stage.hears(SessionEvent::Error {
        re,
        code: ErrorCode::NotHere,
        id: Some(id),
        text: decury_model::Sentence::words("\"oops\" waits"),
    });
    stage.shows("bob is away");
    stage.lacks("oops");
    stage.hears(SessionEvent::Receipt { id, by: bob, late: Some(Text::plain("oops".into())) });
    stage.lacks("bob is away");
    stage.lacks("oops");
}

/// Returns the screen after these reads from a terminal, each so many milliseconds after the one before.
fn after_reads<'a>(reads: impl IntoIterator<Item = (u64, &'a [u8])>) -> Stage {
    let (mut stage, mut keyboard, mut now) = (Stage::after(0), Keyboard::default(), Instant::ZERO);
    for (pause, bytes) in reads {
        now += Duration::from_millis(pause);
        keyboard.handle_bytes(now, bytes);
    }
    keyboard.handle_timeout(now + Duration::from_secs(2));
    while let Some(event) = keyboard.poll_event() {
        stage.app.handle_input(event);
    }
    stage.settle();
    stage
}

#[test]
fn a_burst_of_several_lines_is_a_paste_however_it_is_cut() {
    for end in ["\r", "\n", "\r\n"] {
        for size in [1, 2, 5, 100] {
            let text = "!q 👍🏽\n\tTwo\x11\n!e\n".replace('\n', end);
            let stage = after_reads(text.as_bytes().chunks(size).map(|piece| (1, piece)));
            assert_eq!(stage.app.draft.text(), "!q 👍🏽\n\tTwo\n!e", "{end:?} {size}");
            assert!(stage.app.draft.is_pasted && !has_sent(&stage) && !stage.app.is_quitting);
        }
    }
}

#[test]
fn one_entry_and_enter_in_a_burst_sends() {
    for (burst, text) in [
        ("hi 😀\r", "hi 😀"),
        ("hi\r\n", "hi"),
        ("a\nb\r", "a\nb"),
        ("a\x1b\rb\r", "a\nb"),
        ("\x1b[200~a\rb\x1b[201~\r", "a\nb"),
    ] {
        let stage = after_reads([(0, &b"first\r"[..]), (50, burst.as_bytes())]);
        assert_eq!((stage.last_command(), stage.app.draft.text()), (&to_camp(text), ""), "{burst:?}");
    }
}

#[test]
fn a_typed_key_does_not_wait() {
    for (byte, code) in [(b'a', KeyCode::Char('a')), (b'\r', KeyCode::Enter), (0x1b, KeyCode::Escape)] {
        let mut keyboard = Keyboard::default();
        keyboard.handle_bytes(Instant::ZERO, &[byte]);
        assert_eq!(keyboard.poll_event(), Some(Event::Key(code.into())));
    }
}

#[test]
fn keys_come_back_after_a_sequence_without_an_end_while_the_user_keeps_trying() {
    for start in [&b"\x1b[200~half"[..], b"\x1b[200~half\x1b[20", b"half\x1b]", b"half\x1bP"] {
        let stage = after_reads([(0, start)].into_iter().chain([(100, &b"\r"[..]); 20]));
        assert_eq!(*stage.last_command(), to_camp("half"));
    }
}

#[test]
fn a_slow_paste_stays_one_and_an_endless_one_is_refused() {
    let slow = [(1_000, &b"a line from far away\r"[..]); 9];
    let stage = after_reads(
        [(0, &b"\x1b[200~"[..])].into_iter().chain(slow).chain([(0, &b"\x1b"[..]), (50, b"[201~")]),
    );
    assert_eq!(stage.app.draft.text(), ["a line from far away"; 9].join("\n"));
    after_reads([(0, "line\r".repeat(50_000).as_bytes())]).shows("nothing was pasted");
}

#[test]
fn typing_on_after_any_answer_keeps_the_whole_sentence() {
    for sentence in ["quick question", "come in", "take this"] {
        let mut stage = Stage::after(0);
        for answer in [
            SessionEvent::Help { re: Some(99), topic: Some("lm"), text: "two\nlines".to_owned() },
            SessionEvent::Invite { re: Some(99), group: "camp".parse().unwrap(), text: invitation() },
            found(Some(99), group("ops"), 1),
        ] {
            stage.hears(answer);
            assert!(stage.app.overlay.is_some());
            stage.types(sentence);
            assert_eq!(stage.app.draft.replace(""), sentence);
        }
    }
}

#[test]
fn the_menu_offers_the_choices_of_a_standing_question() {
    let mut stage = Stage::after(0);
    let claim =
        decury_model::Claim { user: user("bob~7f3a91c2"), code: "123".to_owned(), is_revocable: false };
    let notice = Notice::from(decury_model::KeyNotice::KeyRetired(user("bob"), claim));
    let choices = notice.choices(&decury_model::Names::default());
    stage.scene.notices.push(Standing { user: Some(user("bob")), choices, ..standing(1, None, "a new key") });
    stage.settle();
    stage.key(KeyCode::Function(3));
    stage.types("\r");
    stage.shows("It is bob");
    stage.shows("Someone else");
    stage.types("\t\r");
    assert_eq!(
        *stage.last_command(),
        Command::Verify { user: user("bob~7f3a91c2"), code: None, person: None }
    );
}

#[test]
fn a_knock_rings_and_its_question_stays_until_it_is_answered() {
    let mut stage = Stage::after(0);
    stage.knocks("pia", "Pia");
    assert_eq!(stage.outputs, [Output::Bell]);
    stage.shows("Pia wants to join");
    stage.types("\t\r");
    let admit = decury_model::DoorRequest::Admit("pia".to_owned());
    assert_eq!(*stage.last_command(), Command::People(PeopleCommand::Door(admit)));
    stage.key(KeyCode::Function(3));
    stage.types("\r");
    stage.shows("A visitor");
    stage.scene.notices.clear();
    stage.settle();
    stage.lacks("Pia");
}

#[test]
fn the_code_of_a_new_key_is_confirmed_in_a_menu() {
    let mut stage = Stage::after(0);
    let replaces = Some(decury_model::Replaced { person: user("bob"), is_implied: false, is_online: false });
    let notice = decury_model::Notice::VerifyCode {
        user: user("bob~7f3a91c2"),
        code: "12345".to_owned(),
        replaces,
        is_revocable: false,
    };
    stage.app.handle_event(0, &SessionEvent::Notice { re: Some(999), notice });
    stage.settle();
    stage.shows("12345");
    stage.key(KeyCode::Down);
    stage.key(KeyCode::Enter);
    assert!(matches!(stage.last_command(), Command::Verify { code: Some(_), person: Some(_), .. }));
}

#[test]
fn a_reply_to_an_invitation_does_not_show_its_code() {
    let mut stage = Stage::after(0);
    let code = invitation();
    stage.stores(group("camp"), "bob", &code).invitation = Some(GroupInvitation {
        chat: group("plot"),
        name: "Plot".to_owned(),
        code: code.clone(),
        is_spent: true,
    });
    stage.settle();
    stage.types("\t\r\r");
    stage.shows("Reply to bob: Invitation to Plot");
}
