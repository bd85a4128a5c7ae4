//! The full screen of the real program, at a pseudo terminal.

use decury_terminal::tui::display::Display;
use portable_pty::CommandBuilder;

use crate::harness::{RunningNode, RunningTracker, TestWorld};
use crate::pseudo_terminal::{PseudoTerminal, is_usual};
use crate::web::SocketPage;

const CTRL_K: &str = "\x0b";
const CTRL_Q: &str = "\x11";
const F2: &str = "\x1bOQ";
const F4: &str = "\x1bOS";
const PAGE_UP: &str = "\x1b[5~";

fn screen_of(world: &TestWorld, tracker: &RunningTracker, variables: &[(&str, &str)]) -> PseudoTerminal {
    let arguments = ["--ui", "tui", "--tracker", &tracker.address, "--join", "lobby"];
    PseudoTerminal::start(world, "ann", &arguments, variables)
}

/// Returns ann's screen and bob's node, both in #lobby.
fn pair(
    world: &TestWorld,
    tracker: &RunningTracker,
    variables: &[(&str, &str)],
) -> (PseudoTerminal, RunningNode) {
    let [bob] = world.lobby(tracker, "causal", ["bob"]);
    let ann = screen_of(world, tracker, variables);
    ann.shows("#lobby · 2 here");
    (ann, bob)
}

#[test]
fn two_people_talk_react_and_exchange_a_file() {
    let world = TestWorld::new();
    let (tracker, downloads, file) = (world.tracker(), world.data("downloads"), world.data("_map_ 2.txt"));
    let home = world.data("home");
    std::fs::create_dir(&home).unwrap();
    let variables = [("HOME", home.to_str().unwrap()), ("XDG_DOWNLOAD_DIR", downloads.to_str().unwrap())];
    let (mut ann, mut bob) = pair(&world, &tracker, &variables);
    ann.press("grüß dich 日本\r");
    bob.hears("lobby", "ann", "grüß dich 日本");
    ann.shows("✓✓");
    bob.types("hello");
    ann.shows("bob  hello");
    ann.press("\t\rr\r\r");
    bob.event("her reaction", |event| event["event"] == "reaction" && event["emoji"] == "👍");
    ann.shows("hello  👍");

    std::fs::write(&file, "north").unwrap();
    bob.types(&format!("!send lobby {}", file.display()));
    ann.shows("Tab to it, Enter:");
    ann.press("\t\r\r");
    ann.shows("saved as");
    assert_eq!(std::fs::read_to_string(downloads.join("_map_ 2.txt")).unwrap(), "north");
    ann.press("\r\rthanks\r");
    ann.shows("╭ bob: _map_ 2.txt");
    ann.press(F2);
    ann.shows("bob-");

    bob.types("!p ann psst");
    ann.shows("@1");
    ann.press(&format!("{CTRL_K}\ronly for you\r"));
    bob.event("her answer", |event| event["event"] == "private" && event["text"] == "only for you");
    ann.shows("✓✓");
    ann.press(CTRL_Q);
    assert_eq!(ann.ended(), 0);
}

#[test]
fn a_paste_and_a_draft_survive_any_size() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = pair(&world, &tracker, &[]);
    ann.press("\x1b[200~one\rtwo\x1b[201~");
    ann.shows("#lobby> one");
    for (columns, words) in [(200, "│ Here"), (30, "Decury needs 40 columns"), (40, "#lobby> one")] {
        ann.resize(columns);
        ann.shows(words);
    }
    ann.press("\r");
    bob.hears("lobby", "ann", "one\ntwo");
}

#[test]
fn after_a_kill_the_next_start_has_the_history_and_knows_what_was_read() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = pair(&world, &tracker, &[]);
    for number in 1..=150 {
        bob.types(&format!("line {number}."));
        // Only what the screen shows counts as read.
        if number % 10 == 0 {
            ann.shows(&format!("line {number}."));
        }
    }
    // A private message is on the disk before it is confirmed, and with it all that came before.
    ann.press("/query bob\r");
    ann.shows("@bob>");
    ann.press("mark\r");
    ann.shows("✓✓");
    bob.types("unread");
    ann.shows("#lobby        1");
    bob.types("!p ann last");
    bob.event("her receipt", |event| event["event"] == "receipt");
    ann.signal("KILL");
    drop(ann);

    let mut ann = screen_of(&world, &tracker, &[]);
    ann.until_screen("the line above what is new", |screen| {
        let text = screen.contents();
        text.find("line 150.").zip(text.find("─ new ─")).is_some_and(|(read, line)| read < line)
            && text.contains("unread")
    });
    let top = |screen: &vt100::Screen| {
        let text = screen.contents();
        (1..150).find(|number| text.contains(&format!("line {number}."))).unwrap_or(150)
    };
    while let before @ 2.. = ann.screen(top) {
        ann.press(PAGE_UP);
        ann.shows(&format!("line {}.", before - 1));
    }
}

#[test]
fn the_shell_gets_its_terminal_back_at_a_stop_and_at_the_end() {
    let world = TestWorld::new();
    let mut ann = PseudoTerminal::shell(&world, "ann", &[]);
    ann.press("decury --name ann --join camp\r");
    ann.shows("#camp · 1 here");
    ann.press("half a\x1a");
    ann.until_screen("the shell", |screen| {
        !screen.alternate_screen() && screen.contents().contains("Stopped")
    });
    ann.until_line("$");
    ann.press("fg\r");
    ann.shows("#camp> half a");
    ann.press(" line\r");
    ann.shows("ann  half a line");
    ann.press("\x03");
    ann.until_row("bye");
    ann.until_line("$");
    ann.press("exit\r");
    assert_eq!(ann.ended(), 0);
}

#[test]
fn a_signal_restores_the_terminal_and_the_end_says_what_was_not_confirmed() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = pair(&world, &tracker, &[]);
    bob.signal("STOP");
    tracker.kill();
    ann.press("!w @bob\r");
    ann.shows("@bob>");
    ann.press("are you there?\r");
    ann.until_screen("the message with its time", |screen| {
        screen.contents().lines().any(|row| row.contains(':') && row.contains("ann  are you there?"))
    });
    ann.signal("TERM");
    assert_eq!(ann.ended(), 0);
    ann.shows("bob has not confirmed \"are you there?\"");
    ann.shows("ended by SIGTERM");
}

#[test]
fn a_panic_restores_the_terminal_before_it_is_reported() {
    const IS_CHILD: &str = "DECURY_TEST_PANICS";
    if std::env::var_os(IS_CHILD).is_some() {
        let _display = Display::take().unwrap();
        panic!("a defect");
    }
    let mut again = CommandBuilder::new(std::env::current_exe().unwrap());
    again.args(["full_screen::a_panic_restores", "--nocapture"]);
    let mut terminal = PseudoTerminal::spawn_as(again, &[(IS_CHILD, "1"), ("RUST_BACKTRACE", "0")]);
    assert_ne!(terminal.ended(), 0);
    terminal.shows("a defect");
    assert!(terminal.bytes().contains("\x1b[?1049h") && terminal.screen(is_usual));
}

#[test]
fn what_changes_nothing_on_the_screen_writes_nothing() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = pair(&world, &tracker, &[("NO_COLOR", "1")]);
    bob.types("hello");
    ann.shows("bob  hello");
    ann.press("x");
    ann.until_screen("the cursor", |screen| screen.contents().contains("#lobby> x") && !screen.hide_cursor());
    let before = ann.bytes();
    // These keys do nothing here. The last one shows that the screen has seen them.
    ann.press("\x1b[C\x05\x1b[6~y");
    ann.until_screen("the cursor", |screen| {
        screen.contents().contains("#lobby> xy") && !screen.hide_cursor()
    });
    assert_eq!(ann.bytes()[before.len()..].matches("\x1b[?25l").count(), 1, "pictures");
    assert!(!before.contains("38;5;"), "a colour");
}

#[test]
fn a_terminal_that_cannot_show_the_screen_gets_line_mode() {
    let world = TestWorld::new();
    let mut ann = PseudoTerminal::start(&world, "ann", &["--ui", "tui", "--no-tracker"], &[("TERM", "dumb")]);
    ann.until_row("the full screen needs a terminal that can move its cursor, so this is line mode");
    ann.press("!q\r");
    assert_eq!(ann.ended(), 0);
    assert!(!ann.bytes().contains('\x1b'));

    let mut bob = PseudoTerminal::shell(&world, "bob", &[]);
    bob.press("stty rows 9; decury --name bob\r");
    bob.until_row("the full screen needs 40 columns and 10 rows, so this is line mode");
    bob.until_line(">");
    bob.press("!q\r");
    bob.until_row("bye");
}

#[test]
fn a_paste_without_marks_or_without_its_end_is_one_message() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = pair(&world, &tracker, &[]);
    for (mark, first) in [("", "bare"), ("\x1b[200~", "open")] {
        ann.press(&format!("{mark}{first}\r!q\rend\r"));
        ann.shows(&format!("#lobby> {first}"));
        ann.press("\r");
        bob.hears("lobby", "ann", &format!("{first}\n!q\nend"));
    }
}

#[test]
fn a_link_reaches_the_terminal_as_one() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (ann, mut bob) = pair(&world, &tracker, &[]);
    let path = "a".repeat(80);
    bob.types(&format!("https://example.org/ü{path} end"));
    ann.shows(" end");
    assert!(
        ann.bytes().matches(&format!("\x1b]8;id=decury;https://example.org/%C3%BC{path}\x1b\\")).count() > 1
    );
}

/// Waits until the row with a text ends in this mark.
fn has_mark(terminal: &PseudoTerminal, text: &str, mark: &str) {
    let is_it = |row: &str| row.split_once(text).is_some_and(|(_, rest)| rest.trim() == mark);
    terminal.until_screen(&format!("{text} {mark}"), |screen| screen.contents().lines().any(is_it));
}

#[test]
fn a_message_that_no_one_has_got_has_one_tick_and_is_quoted_from_far_above() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut alone] = world.lobby(&tracker, "causal", ["ann"]);
    alone.types("anyone there?");
    alone.counts(1..=450);
    alone.hears("lobby", "ann", "ann 450");
    alone.types("!q");
    alone.ended();

    let mut ann = screen_of(&world, &tracker, &[]);
    has_mark(&ann, "ann 450", "✓");
    ann.shows("#lobby · 1 here");
    let _bob = world.node("bob", &["--tracker", &tracker.address, "--join", "lobby"]);
    ann.shows("bob joined");
    ann.press("welcome\r");
    has_mark(&ann, "welcome", "✓✓");
    ann.press("!find anyone\r");
    ann.shows("ann: anyone there?");
    ann.press("\r");
    has_mark(&ann, "▸ann  anyone there?", "✓");
    ann.press("\rs\r");
    ann.shows("no one has confirmed it");
    ann.press("\r\r\ryes\r");
    has_mark(&ann, " yes", "✓✓");
    ann.shows("╭ ann: anyone there?");
}

#[test]
fn joins_removals_and_ticks_outlast_a_restart() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = screen_of(&world, &tracker, &[]);
    ann.shows("#lobby · 1 here");
    let mut bob = world.node("bob", &["--tracker", &tracker.address, "--join", "lobby"]);
    ann.shows("bob joined");
    bob.types("!nick Bobby");
    ann.shows("Bobby joined");
    ann.press("hello\r");
    has_mark(&ann, "hello", "✓✓");
    ann.press("!secret\r");
    let invitation = bob.event("her invitation", |event| event["event"] == "private");
    let leaving = bob.types("!e lobby");
    bob.answer(leaving);
    bob.types(&format!("!j {}", invitation["text"].as_str().unwrap()));
    ann.shows("2 here · by invitation");
    ann.press("!remove bob\r");
    ann.shows("Bobby has been removed");
    ann.press(CTRL_Q);
    assert_eq!(ann.ended(), 0);

    let ann = PseudoTerminal::start(&world, "ann", &["--ui", "tui", "--tracker", &tracker.address], &[]);
    ann.shows("Bobby joined");
    has_mark(&ann, "hello", "✓✓");
    ann.shows("Bobby has been removed");
}

#[test]
fn a_withdrawn_message_is_not_unread_and_an_own_one_from_elsewhere_reads_nothing() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = pair(&world, &tracker, &[]);
    for line in ["!w @ann", "one", "regretted"] {
        bob.types(line);
    }
    ann.shows("@2");
    ann.press("!p bob later\r");
    bob.event("her message", |event| event["event"] == "private");
    bob.types("!unsend last");
    ann.shows("@1");
    ann.press(&format!("{CTRL_K}\r"));
    ann.shows("(deleted)");
    assert!(!ann.bytes().contains("regretted"));
}

#[test]
fn typed_text_cannot_pose_as_a_system_line() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (ann, mut bob) = pair(&world, &tracker, &[]);
    bob.types("(also gets these messages while away)");
    bob.types("!keep lobby on");
    ann.shows("· bob also gets these messages while away");
    ann.shows("bob  (also gets these messages while away)");
}

#[test]
fn neither_the_screen_nor_line_mode_quotes_a_blocked_user() {
    for (ui, quoted, hidden) in [
        ("tui", "╭ eve: boo", "╭ an earlier message"),
        ("line", "(to eve: \"boo\")", "(to an earlier message)"),
    ] {
        let world = TestWorld::new();
        let tracker = world.tracker();
        let [mut bob, mut eve] = world.lobby(&tracker, "causal", ["bob", "eve"]);
        let arguments = ["--ui", ui, "--tracker", &tracker.address, "--join", "lobby"];
        let mut ann = PseudoTerminal::start(&world, "ann", &arguments, &[]);
        ann.shows("3 here");
        eve.types("boo");
        bob.hears("lobby", "eve", "boo");
        bob.types("!re eve what?");
        ann.shows(quoted);
        ann.press("!block eve\r");
        ann.shows("eve is blocked");
        bob.types("!re eve stop it");
        ann.shows(hidden);
    }
}

#[test]
fn a_knock_is_answered_from_its_menu() {
    let world = TestWorld::new();
    let arguments = "--ui tui --no-tracker --join camp --web 127.0.0.1:0 --web-url http://camp.example/";
    let mut ann = PseudoTerminal::start(&world, "ann", &Vec::from_iter(arguments.split(' ')), &[]);
    ann.shows("#camp · 1 here");
    ann.press(F4);
    ann.shows("Esc close");
    let screen = ann.screen(|screen| screen.contents());
    let (_, advice) = screen.split_once("the proxy must").unwrap();
    let address = advice.split_whitespace().find(|word| word.starts_with("127.0.0.1:")).unwrap();
    ann.press("!visitors on\r");
    ann.shows("show as text");
    ann.press("\t");
    ann.shows("show the QR code");
    let screen = ann.screen(|screen| screen.contents());
    let (_, secret) = screen.lines().next().unwrap().split_once('#').unwrap();
    let mut pia = SocketPage::at(&format!("http://{address}"), secret.trim());
    pia.types(r#"{"knock":"Pia"}"#);
    ann.shows("Pia wants to join #camp.");
    ann.press("\t\r");
    ann.shows("· 1 visitor");
    ann.hides("wants to join");
}

#[test]
fn a_link_for_visitors_is_still_shown_after_a_restart() {
    let world = TestWorld::new();
    let arguments = "--ui tui --no-tracker --join camp --web 127.0.0.1:0 --web-url http://camp.example/";
    let start = || PseudoTerminal::start(&world, "ann", &Vec::from_iter(arguments.split(' ')), &[]);
    let mut ann = start();
    ann.shows("#camp · 1 here");
    ann.press("!visitors on\r");
    ann.shows("show as text");
    ann.signal("TERM");
    ann.ended();
    start().shows("visitor code on");
}
