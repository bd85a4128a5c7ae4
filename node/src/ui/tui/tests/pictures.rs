//! Whole screens.

use decury::endpoint::{Cause, HeldMessage, MissingNumber, Reached, Spread, WaitsFor};
use expect_test::expect_file;
use ratatui::style::Color;

use super::*;
use crate::model::{
    Change, FileHash, FileOffer, FileReport, FileState, GroupSummary, MemberSummary, Notice, PeopleNotice,
};

#[track_caller]
fn compare(stage: &Stage, name: &str) {
    expect_file![format!("screens/{name}.txt")].assert_eq(&stage.screen());
}

/// Returns a conversation with all that one can have, and the file in it.
fn camp() -> (Stage, FileReport) {
    let (mut stage, camp) = (Stage::after(0), "camp".parse().unwrap());
    stage.hears(SessionEvent::Named { user: user("cleo"), name: Some("Cléo".parse().unwrap()) });
    let first = stage.says_in(
        group("camp"),
        "bob",
        text("Here is where we were *last* year").written(Some(NOW - 86_400_000_000)),
    );
    let offer = FileOffer { name: "tide table.pdf".to_owned(), bytes: 240_000, hash: FileHash([7; 32]) };
    stage.says_in(group("camp"), "cleo", Text::new(offer.encode()));
    let file = FileReport::new(1, user("cleo"), group("camp"), offer);
    stage.hears(SessionEvent::File { re: None, file: Box::new(file.clone()) });
    let reply = stage.says_in(group("camp"), "dev", text("wow, 海がきれい").answering(first));
    for from in ["ann", "bob"].map(user) {
        stage.hears(SessionEvent::Amended {
            quote: crate::model::rows::Quote { key: crate::model::rows::Key::Unread, said: None },
            chat: group("camp"),
            id: reply,
            from,
            change: Change::React("👍".parse().ok()),
        });
    }
    let own = stage.says("ann", "dev, can you bring the stove?");
    stage.hears(SessionEvent::View {
        group: camp,
        view: view(&PEOPLE[..3]),
        joined: vec![],
        left: vec![user("dev")],
        cause: Cause::Suspected,
    });
    stage.input(Event::FocusOut);
    stage.says("bob", "I have one");
    (0..3).for_each(|_| _ = stage.says_in(group("ops"), "bob", text("disk full")));
    stage.says_in(Chat::User(user("bob")), "bob", text("psst"));
    stage.hears(SessionEvent::Nearby {
        users: vec![user("bob")],
        groups: vec![GroupSummary::open("bar".parse().unwrap(), Order::Causal, 4)],
    });
    let re = stage.asked(|command| matches!(command, Command::Info { .. }));
    stage.hears(SessionEvent::Info { re, id: own, members: vec![(user("bob"), Spread::Delivered)] });
    let members = vec![MemberSummary {
        name: user("cleo"),
        reached: Reached::Via(user("bob")),
        rtt: None,
        obstacle: None,
        is_verified: false,
        host: None,
    }];
    stage.hears(SessionEvent::Members {
        re: stage.asked(|it| matches!(it, Command::Members { .. })),
        group: camp,
        members,
    });
    for _ in 0..2 {
        let (id, waits_for) = (
            MessageId { sender: member("bob"), count: 9 },
            WaitsFor::Message(user("cleo"), MissingNumber::Count(7)),
        );
        let re = stage.asked(|command| matches!(command, Command::Why { .. }));
        stage.hears(SessionEvent::Held {
            re,
            group: camp,
            waiting: vec![HeldMessage { id, from: user("bob"), waits_for }],
        });
        stage.app.tick(NOW);
        stage.settle();
    }
    (stage, file)
}

#[test]
fn side_panes_fold_away_as_the_window_shrinks() {
    let (mut stage, _) = camp();
    stage.types("yes, at ei");
    for (columns, rows) in [(160, 16), (100, 20), (80, 24), (40, 10), (39, 10)] {
        stage.resize(columns, rows);
        compare(&stage, &format!("camp-{columns}x{rows}"));
    }
    stage.types("\r");
    assert!(!stage.lines.iter().any(|line| matches!(line.command, Command::Send { .. })), "sent unseen");
}

#[test]
fn the_first_screen_says_how_to_begin() {
    let mut stage = Stage::new(None, |_, _| {});
    stage.resize(80, 24);
    compare(&stage, "first");
}

#[test]
fn overlays_fit_a_usual_terminal() {
    let (mut stage, _) = camp();
    stage.resize(80, 24);
    stage.key(KeyCode::Function(1));
    let Command::Help { topic, text } = stage.last_command().clone() else { panic!("no help") };
    stage.hears(SessionEvent::Help { re: stage.asked(|it| matches!(it, Command::Help { .. })), topic, text });
    compare(&stage, "help");
    stage.ctrl('k');
    compare(&stage, "switch");
    stage.key(KeyCode::Function(3));
    compare(&stage, "menu");
    stage.types("\r");
    let invitation = invitation();
    stage.hears(SessionEvent::Invite {
        re: stage.asked(|it| matches!(it, Command::Invite { .. })),
        group: "camp".parse().unwrap(),
        text: invitation.clone(),
    });
    compare(&stage, "invitation");
    stage.types("\t");
    assert!(stage.screen().replace('\n', "").starts_with(&invitation));
    let knock = PeopleNotice::Knock("camp".parse().unwrap(), user("zoe"), "Zoë".parse().unwrap());
    stage.hears(SessionEvent::Notice { re: None, notice: Notice::People(knock) });
    compare(&stage, "knock");
    let before = stage.lines.len();
    stage.types("\r");
    assert!(
        stage.lines[before..].iter().all(|line| matches!(line.command, Command::Read { .. })),
        "Enter admits no one"
    );
    stage.shows("F3: Zoë wants to join #camp");
}

#[test]
fn a_chosen_file_is_fetched_with_a_bar() {
    let (mut stage, file) = camp();
    stage.types("\t\t\t\t\r");
    compare(&stage, "message");
    stage.types("\r");
    assert_eq!(
        *stage.last_command(),
        Command::AcceptFile { number: Some(1), path: Some("Downloads".into()) }
    );
    let file = FileReport { state: FileState::Running, done: 100_000, bytes_per_s: Some(70_000), ..file };
    stage.hears(SessionEvent::File { re: None, file: Box::new(file) });
    stage.shows("████░░░░░░ 41 % (70.0 kB/s, 2 s left)");
}

#[test]
fn the_diagram_shows_what_has_crossed_and_what_waits() {
    let (mut stage, _) = camp();
    let question = stage.stores(group("camp"), "cleo", text("who cooks?"));
    stage.counts.entry(user("cleo")).and_modify(|count| *count -= 1);
    let crossing = stage.stores(group("camp"), "ann", text("I am hungry"));
    for entry in [question, crossing] {
        stage.delivers(group("camp"), entry);
    }
    stage.key(KeyCode::Function(2));
    compare(&stage, "order");
}

#[test]
fn without_colours_no_cell_has_one() {
    let (mut stage, _) = camp();
    stage.says("bob", "[color=ff0000]red[/color]");
    let has_colour = |stage: &Stage| {
        stage.picture.0.content.iter().any(|cell| (cell.fg, cell.bg) != (Color::Reset, Color::Reset))
    };
    assert!(has_colour(&stage));
    stage.app.has_colours = false;
    stage.settle();
    assert!(!has_colour(&stage));
}

#[test]
fn text_of_any_script_stays_text_and_in_its_pane() {
    let mut stage = Stage::after(0);
    stage.says("bob", "\x1b[2J\x07 tab\there\n10:54 ann   forged \u{202e}txt");
    stage.says("bob", &"日本語のテキスト".repeat(6));
    stage.says("bob", &format!("e\u{301} 👩‍👩‍👧 🇳🇴 ❤️ z{} {}", "\u{301}".repeat(500), "x".repeat(70)));
    stage.types("e\u{301}日👍");
    compare(&stage, "scripts");
    assert_eq!(stage.picture.1, Some(Position::new(" #camp> ".len() as u16 + 5, 19)));
}
