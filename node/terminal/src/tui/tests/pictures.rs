//! Whole screens.

use decury_model::FileState;
use decury_model::messages::rows::{Quote, Receipt};
use decury_model::timeline::{File, NearbyGroup, Route, Transfer};
use expect_test::expect_file;
use ratatui::style::Color;

use super::*;

#[track_caller]
fn compare(stage: &Stage, name: &str) {
    expect_file![format!("screens/{name}.txt")].assert_eq(&stage.screen());
}

fn file(state: FileState, done: u64) -> Option<File> {
    let transfers = vec![Transfer {
        by: None,
        state,
        done,
        bytes_per_s: Some(70_000),
        waits_for: None,
        follows: None,
        why: None,
    }];
    Some(File {
        preview: None,
        shape: None,
        is_in_store: false,
        is_only_here: false,
        modified_us: None,
        name: "tide table.pdf".to_owned(),
        bytes: 240_000,
        caption: String::new(),
        caption_parts: Vec::new(),
        number: Some(1),
        path: None,
        transfers,
    })
}

/// Returns a conversation with all that one can have.
fn camp() -> Stage {
    let (mut stage, camp) = (Stage::after(0), group("camp"));
    stage.scene.people[2].name = "Cléo".to_owned();
    stage.scene.people[2].route = Some(Route::Via(user("bob")));
    let key = Key::Message(stage.says("bob", "Here is where we were *last* year"));
    stage.items()[0].at = Some(NOW - 86_400_000_000);
    stage.stores(camp, "cleo", "file: tide table.pdf (240.0 kB)").file = file(FileState::Offered, 0);
    let reply = stage.stores(camp, "dev", "wow, 海がきれい");
    reply.quote = Some(Quote {
        stand_in: None,
        key,
        said: Some((user("bob"), "Here is where we were last year".to_owned())),
        preview: None,
    });
    reply.reactions.push(("👍".parse().unwrap(), vec![user("ann"), user("bob")]));
    let own = stage.stores(camp, "ann", "dev, can you bring the stove?");
    own.delivery = Some(Delivery::Delivered);
    own.receipts = ["bob", "cleo", "dev"].map(|name| (user(name), Receipt::Delivered)).into();
    stage.items().extend([
        Item { key: Key::Line(1), at: Some(NOW), content: Content::System("eve and fay left".into()) },
        Item { key: Key::Unread, at: None, content: Content::UnreadMarker },
    ]);
    stage.stores(camp, "bob", "I have one");
    stage.camp().absent = stage.camp().members.split_off(3);
    stage.camp().held.push((user("bob"), "1 message from bob is waiting for Cléo's message 7".to_owned()));
    stage.conversation(group("ops")).unread.count = 3;
    let private = &mut stage.conversation(Chat::User(user("bob"))).unread;
    private.count = 1;
    private.mentions = 1;
    stage.scene.nearby.push(NearbyGroup { chat: group("bar"), members: 4, title: None });
    stage.hears(SessionEvent::Named { user: user("cleo"), name: "Cléo".parse().ok() });
    stage
}

#[test]
fn side_panes_fold_away_as_the_window_shrinks() {
    let mut stage = camp();
    stage.types("yes, at ei");
    for (columns, rows) in [(160, 16), (100, 20), (80, 24), (40, 10), (39, 10)] {
        stage.resize(columns, rows);
        compare(&stage, &format!("camp-{columns}x{rows}"));
    }
    stage.types("\r");
    assert!(!stage.lines.iter().any(|line| matches!(line.command, Command::Send { .. })), "sent unseen");
}

#[test]
fn the_users_other_computer_is_no_detour() {
    let mut stage = camp();
    stage.scene.people[1].route = Some(Route::Via(user("ann")));
    stage.resize(100, 20);
    stage.settle();
    stage.shows("via bob");
    stage.lacks("via ann");
}

#[test]
fn the_first_screen_says_how_to_begin() {
    let mut stage = Stage::new(None);
    stage.resize(80, 24);
    compare(&stage, "first");
}

#[test]
fn overlays_fit_a_usual_terminal() {
    let mut stage = camp();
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
    stage.knocks("zoe", "Zoë");
    compare(&stage, "knock");
    let before = stage.lines.len();
    stage.types("\r");
    assert_eq!(stage.lines.len(), before, "Enter admits no one");
    stage.shows("F3: Zoë wants to join #camp");
}

#[test]
fn a_chosen_file_is_fetched_with_a_bar() {
    let mut stage = camp();
    stage.types("\t\t\t\t\r");
    compare(&stage, "message");
    stage.types("\r");
    assert_eq!(
        *stage.last_command(),
        Command::AcceptFile { number: Some(1), path: Some("Downloads".into()) }
    );
    stage.stores(group("camp"), "cleo", "").file = file(FileState::Running, 100_000);
    stage.key(KeyCode::Escape);
    stage.shows("████░░░░░░ 41 % (70.0 kB/s, 2 s left)");
}

#[test]
fn the_diagram_shows_what_has_crossed_and_what_waits() {
    let mut stage = camp();
    stage.says("cleo", "who cooks?");
    stage.stores(group("camp"), "ann", "I am hungry").clock.insert(user("cleo"), 1);
    stage.key(KeyCode::Function(2));
    compare(&stage, "order");
}

#[test]
fn without_colours_no_cell_has_one() {
    let mut stage = camp();
    stage.says("bob", "[color=ff0000]red[/color]");
    let has_colour = |stage: &Stage| {
        stage.picture.cells.content.iter().any(|cell| (cell.fg, cell.bg) != (Color::Reset, Color::Reset))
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
    assert_eq!(stage.picture.cursor, Some(Position::new(" #camp> ".len() as u16 + 5, 19)));
}
