//! Tests of a user at a terminal: typed text stays intact when messages arrive, and the terminal's original state is
//! restored.

use std::os::unix::fs::PermissionsExt as _;

use crate::harness::{RunningNode, RunningTracker, TestWorld, messages};
use crate::pseudo_terminal::PseudoTerminal;

const CTRL_C: &str = "\x03";
const CTRL_D: &str = "\x04";
const CTRL_Z: &str = "\x1a";
const UP: &str = "\x1b[A";

/// Starts ann at a terminal and bob, who is a program, in the group `lobby`.
fn together(
    world: &TestWorld,
    tracker: &RunningTracker,
    variables: &[(&str, &str)],
) -> (PseudoTerminal, RunningNode) {
    let arguments = ["--tracker", &tracker.address, "--join", "lobby"];
    let bob = world.node("bob", &arguments);
    let ann = PseudoTerminal::start(world, "ann", &arguments, variables);
    bob.sees("lobby", &["ann", "bob"]);
    ann.until("her prompt", |above, line| {
        line.starts_with("lobby>") && above.iter().any(|row| row.contains("you are talking to #lobby"))
    });
    (ann, bob)
}

#[test]
fn the_log_has_nothing_that_is_typed_or_pasted() {
    let world = TestWorld::new();
    let log = world.data("log");
    let mut ann = PseudoTerminal::shell(&world, "ann", &[("RUST_LOG", "trace")]);
    ann.press(&format!("node --name ann --no-tracker --join lobby 2>{}\r", log.display()));
    ann.until_line("lobby>");
    ann.press("§ \x1b[200~okapi\x1b[201~\r");
    ann.until_row("lobby> § okapi");
    ann.press("!q\r");
    ann.until_line("$");
    let log = std::fs::read_to_string(log).unwrap();
    assert!(log.contains("DEBUG") && !log.contains('§') && !log.contains("okapi"), "{log}");
}

#[test]
fn a_half_typed_line_stays_whole_when_a_message_arrives() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    ann.press("half a li");
    ann.until_line("lobby> half a li");
    bob.types("hello ann");
    ann.until("his words above hers", |above, line| {
        above.last().is_some_and(|row| row == "#lobby bob: hello ann") && line == "lobby> half a li"
    });
    ann.press("ne\r");
    bob.hears("lobby", "ann", "half a line");
    ann.until("one line of hers", |above, line| {
        above.iter().filter(|row| row.contains("half a line")).count() == 1 && line == "lobby>"
    });
    ann.press(CTRL_D);
    assert_eq!(ann.ended(), 0);
}

#[test]
fn two_terminals_in_a_total_group_show_one_order() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut terminals = ["ann", "bob"].map(|name| {
        let mut terminal = PseudoTerminal::start(&world, name, &["--tracker", &tracker.address], &[]);
        terminal.until_line(">");
        terminal.press("!j vote total\r");
        terminal.shows("you are talking to #vote");
        terminal
    });
    for terminal in &mut terminals {
        terminal.shows("(2 here)");
        terminal.press("!fault delay=300ms\r");
        terminal.until("the fault", |above, _| above.iter().filter(|row| row.contains("300ms")).count() == 2);
    }
    // One line fills its last row exactly, and the other takes several.
    let columns = usize::from(terminals[0].screen(|screen| screen.size().1.get()));
    let texts = ["a".repeat(columns - "vote> ".len()), "b".repeat(2 * columns)];
    for (terminal, text) in terminals.iter_mut().zip(&texts) {
        terminal.press(&format!("{text}\r"));
    }
    let [at_ann, at_bob] = terminals.map(|terminal| {
        terminal.shows("ann: aaa");
        terminal.shows("bob: bbb");
        let screen = terminal.screen(|screen| screen.contents());
        assert!(!screen.contains("> aaa") && !screen.contains("> bbb"), "a typed line is left:\n{screen}");
        assert_eq!(screen.matches("300ms").count(), 2, "too much is erased:\n{screen}");
        screen.find("ann: aaa") < screen.find("bob: bbb")
    });
    assert_eq!(at_ann, at_bob);
}

#[test]
fn a_flood_of_messages_arrives_in_order_while_the_user_types() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[("NO_COLOR", "1")]);
    bob.counts(1..=3_000);
    for number in 1..=20 {
        ann.press("some");
        ann.press(&format!("thing {number}\r"));
        bob.hears("lobby", "ann", &format!("something {number}"));
    }
    ann.press("kept");
    ann.until("the last of his", |above, line| {
        above.iter().any(|row| row == "#lobby bob: bob 3000") && line == "lobby> kept"
    });
    let bytes = ann.bytes();
    let heard: Vec<&str> =
        bytes.split("#lobby bob: bob ").skip(1).map(|rest| rest.split('\r').next().unwrap()).collect();
    let expected: Vec<String> = (1..=3_000).map(|number| number.to_string()).collect();
    assert_eq!(heard, expected);
}

#[test]
fn up_recalls_no_deleted_line() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = together(&world, &tracker, &[]);
    ann.press("regret\r");
    bob.hears("lobby", "ann", "regret");
    ann.press("!erase lobby\r");
    ann.until("the answer", |above, _| above.iter().any(|row| row.contains("you have deleted")));
    ann.press("later\r");
    bob.hears("lobby", "ann", "later");
    ann.press(&format!("{UP}{UP}{UP} again\r"));
    bob.hears("lobby", "ann", "later again");
}

#[test]
fn tab_completes_names_and_up_recalls_earlier_lines() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    for (keys, line) in [
        ("!jo\t", "lobby> !join"),
        ("!w lo\t", "lobby> !w lobby"),
        ("!p b\t", "lobby> !p bob"),
        ("/mem\t#l\t", "lobby> /members #lobby"),
    ] {
        ann.press(keys);
        ann.until_line(line);
        ann.press(CTRL_C);
        ann.until_line("lobby>");
    }
    ann.press("!j lobby \t");
    ann.until("what there is to choose from", |above, line| {
        above.last().is_some_and(|row| row == "fifo  causal  total  safe") && line == "lobby> !j lobby"
    });
    ann.press(CTRL_C);
    ann.press("!p b\tpsst\r");
    assert_eq!(bob.event("her words", |event| event["event"] == "private")["text"], "psst");
    ann.press("said\r");
    bob.hears("lobby", "ann", "said");
    ann.press(&format!("{UP}{UP}"));
    ann.until_line("lobby> !p bob psst");
    ann.press(&format!("{CTRL_C}\r{UP} again\r"));
    bob.hears("lobby", "ann", "said again");
    bob.types("!e");
    ann.until("his end", |above, _| above.iter().any(|row| row.contains("bob has left #lobby")));
    ann.press("!q\r");
    assert_eq!(ann.ended(), 0);
    let kept = world.data("ann").join("input-history");
    assert_eq!(kept.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let mut ann =
        PseudoTerminal::start(&world, "ann", &["--tracker", &tracker.address, "--join", "lobby"], &[]);
    ann.until_line("lobby>");
    ann.press(&format!("{UP}{UP}"));
    ann.until_line("lobby> said again");
}

#[test]
fn the_prompt_names_the_group_that_the_next_line_goes_to() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = together(&world, &tracker, &[]);
    ann.press("!j a-group-with-a-long-name\r");
    ann.until_line("a-group-with-a-l..>");
    ann.press("!w lobby\r");
    // If the node answers late, the new prompt keeps the width of the old one.
    ann.until("the lobby's prompt", |_, line| line.trim_start() == "lobby>");
    ann.press("!e\r");
    ann.until("a prompt without a group", |_, line| line.trim_start() == ">");
    ann.press("nobody hears this\r");
    ann.until("that nobody does", |above, line| {
        above.iter().any(|row| row.contains("!j GROUP")) && line == ">"
    });
    assert_eq!(bob.sees("lobby", &["bob"])["cause"], "leave");
}

#[test]
fn ctrl_c_clears_a_line_and_quits_at_an_empty_one() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = together(&world, &tracker, &[]);
    ann.press("not this");
    ann.until_line("lobby> not this");
    ann.press(CTRL_C);
    ann.until_line("lobby>");
    ann.press(CTRL_C);
    assert_eq!(bob.sees("lobby", &["bob"])["cause"], "leave");
    ann.until_row("bye: 0 sent, 0 delivered");
    assert_eq!(ann.ended(), 0);
}

#[test]
fn a_second_ctrl_c_quits_at_once_and_restores_the_terminal() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = together(&world, &tracker, &[]);
    bob.signal("STOP");
    tracker.signal("STOP");
    ann.press("unheard\r");
    ann.until("the prompt", |above, line| {
        above.iter().any(|row| row == "lobby> unheard") && line == "lobby>"
    });
    ann.press(CTRL_C);
    // The prompt disappears when the editor has handled the key. The next key is then a signal.
    ann.until("no prompt", |_, line| line.is_empty());
    ann.press(CTRL_C);
    assert_eq!(ann.ended(), 0);
    bob.signal("CONT");
    tracker.signal("CONT");
}

#[test]
fn a_signal_while_the_user_types_ends_the_node_and_restores_the_terminal() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    // A user who pressed Ctrl-C knows why the node ends.
    for (signal, last) in
        [("TERM", "bye: 0 sent, 0 delivered; ended by SIGTERM"), ("INT", "bye: 0 sent, 0 delivered")]
    {
        let (mut ann, mut bob) = together(&world, &tracker, &[]);
        ann.press("half");
        ann.until_line("lobby> half");
        ann.signal(signal);
        assert_eq!(ann.ended(), 0);
        ann.until_row(last);
        ann.until_line("");
        bob.types("!q");
        bob.ended();
    }
}

#[test]
fn a_line_that_wraps_in_a_narrow_terminal_stays_whole() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    ann.resize(40);
    ann.press("\r");
    ann.until("a new prompt", |above, line| {
        above.last().is_some_and(|row| row.ends_with("lobby>")) && line == "lobby>"
    });
    let long = "a line that is a good deal longer than forty columns are wide, and then some";
    ann.press(long);
    ann.until("all of the line", |_, line| line == format!("lobby> {long}"));
    bob.types("hello from far away, in a message that wraps as well");
    ann.until("his words above hers", |above, line| {
        above
            .last()
            .is_some_and(|row| row == "#lobby bob: hello from far away, in a message that wraps as well")
            && line == format!("lobby> {long}")
    });
    ann.press("\r");
    bob.hears("lobby", "ann", long);
    ann.press("half in forty, ");
    ann.resize(60);
    ann.press("half in sixty\r");
    bob.hears("lobby", "ann", "half in forty, half in sixty");
}

#[test]
fn pasted_lines_are_sent_one_by_one_after_enter() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, bob) = together(&world, &tracker, &[]);
    ann.press("\x1b[200~one\ntwo\r\nthree\x1b[201~");
    ann.until_line("three");
    ann.press("\r");
    for text in ["one", "two", "three"] {
        bob.hears("lobby", "ann", text);
    }
    ann.press("typed\rahead\r");
    bob.hears("lobby", "ann", "typed");
    bob.hears("lobby", "ann", "ahead");
}

#[test]
fn a_paste_that_ends_with_a_line_break_is_shown_once_in_a_total_group() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = PseudoTerminal::start(&world, "ann", &["--tracker", &tracker.address], &[]);
    ann.until_line(">");
    ann.press("!j vote total\r");
    ann.shows("you are talking to #vote");
    ann.press("\x1b[200~pasted\n\x1b[201~\r");
    ann.shows("ann: pasted");
    let screen = ann.screen(|screen| screen.contents());
    assert_eq!(screen.matches("pasted").count(), 1, "{screen}");
    assert!(screen.contains("you are talking to #vote"), "too much is erased:\n{screen}");
}

#[test]
fn pasted_commands_are_sent_as_text() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    for text in ["/home/ann/notes.txt", "!q", ">> quoted in a mail"] {
        ann.press(&format!("\x1b[200~{text}\x1b[201~\r"));
        bob.hears("lobby", "ann", text);
    }
    // A recalled line is the same text again.
    ann.press(&format!("{UP}{UP} again\r"));
    bob.hears("lobby", "ann", "!q again");
    // A pasted private message reaches the group only after a question.
    ann.press("\x1b[200~>> bob: quoted\x1b[201~\r");
    ann.until_line("run or send?");
    ann.press("s\r");
    bob.hears("lobby", "ann", ">> bob: quoted");
    // Text typed before a paste can make the line a command. After `!p bob`, all pasted lines go only to bob.
    ann.press("!p bob \x1b[200~one\n!two\x1b[201~\r");
    for text in ["one", "!two"] {
        bob.event(text, |event| event["event"] == "private" && event["text"] == text);
    }
    ann.press("!p \x1b[200~bob\nfor him alone\x1b[201~\r");
    ann.until_row("the pasted lines after it were not sent either");
    ann.press("!g\x7fq\r");
    assert_eq!(ann.ended(), 0);
    bob.types("!q");
    let heard = messages(&bob.ended().said.lines, "lobby").count();
    assert_eq!(heard, 5);
}

#[test]
fn the_prompt_names_a_group_while_joining_and_drops_it_if_that_fails() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let address = tracker.address.clone();
    tracker.kill();
    let mut ann = PseudoTerminal::start(&world, "ann", &["--tracker", &address, "--join", "lobby"], &[]);
    ann.until_line("lobby>");
    ann.press("first\r");
    ann.until("why it waits", |above, line| {
        above.iter().any(|row| row.starts_with("not in #lobby yet: waiting for a tracker"))
            && line == "lobby>"
    });
    ann.press("second\r");
    let tracker = world.tracker_at(&address);
    ann.until("that she is in", |above, line| {
        above.iter().any(|row| row.starts_with("you are talking to #lobby")) && line == "lobby>"
    });
    let bob = world.node("bob", &["--tracker", &tracker.address, "--join", "lobby"]);
    for text in ["first", "second"] {
        assert_eq!(bob.hears("lobby", "ann", text)["caught_up"], true);
    }
    tracker.kill();
    ann.until("that it is lost", |above, _| {
        above.iter().any(|row| row.starts_with("lost the connection to the tracker"))
    });
}

#[test]
fn after_ctrl_z_and_fg_the_typed_line_is_back() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let bob = world.node("bob", &["--tracker", &tracker.address, "--join", "lobby"]);
    let mut ann = PseudoTerminal::shell(&world, "ann", &[("DECURY_TRACKER", &tracker.address)]);
    ann.press("node --name ann --join lobby\r");
    bob.sees("lobby", &["ann", "bob"]);
    for round in ["one", "two"] {
        ann.until_line("lobby>");
        ann.press("half a ");
        ann.until_line("lobby> half a");
        ann.press(CTRL_Z);
        ann.until_line("$");
        ann.press("echo the sh''ell echoes\r");
        ann.until("its terminal", |above, line| {
            let rows = ["$ echo the sh''ell echoes", "the shell echoes"];
            above.ends_with(&rows.map(str::to_owned)) && line == "$"
        });
        ann.press("fg\r");
        ann.until_line("lobby> half a");
        ann.press(&format!("line {round}\r"));
        bob.hears("lobby", "ann", &format!("half a line {round}"));
        ann.until("one line of hers", |above, line| {
            let line_of_hers = format!("lobby> half a line {round}");
            above.iter().filter(|row| row.contains(&format!("line {round}"))).eq([&line_of_hers])
                && line == "lobby>"
        });
    }
    ann.press("!q\r");
    ann.until_line("$");
    ann.press("exit\r");
    assert_eq!(ann.ended(), 0);
}

#[test]
fn a_pause_of_the_node_is_summarized_in_one_line() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (ann, bob) = together(&world, &tracker, &[]);
    ann.signal("STOP");
    bob.sees("lobby", &["bob"]);
    ann.signal("CONT");
    ann.until("who is back", |above, _| {
        above
            .iter()
            .any(|row| row.starts_with("you were away for ") && row.ends_with("; reconnected with bob"))
    });
    ann.until("nothing else", |above, line| {
        let told = above.iter().skip_while(|row| !row.starts_with("bob joined #lobby")).count();
        told <= 2 && line == "lobby>"
    });
}

#[test]
fn colours_depend_on_the_terminal_and_on_no_color() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    for (variables, coloured, edited) in [
        (&[][..], true, true),
        (&[("NO_COLOR", "1")], false, true),
        (&[("NO_COLOR", "")], true, true),
        (&[("TERM", "dumb")], false, false),
    ] {
        let arguments = ["--tracker", &tracker.address, "--join", "lobby"];
        let mut bob = world.node("bob", &arguments);
        let mut ann = PseudoTerminal::start(&world, "ann", &arguments, variables);
        bob.sees("lobby", &["ann", "bob"]);
        bob.types("is it \u{1b}[31mred?");
        // (This terminal does not draw the character that replaces the escape.)
        ann.until_row("#lobby bob: is it [31mred?");
        ann.press("yes\r");
        bob.hears("lobby", "ann", "yes");
        ann.until("her word", |above, _| above.iter().any(|row| row == "yes" || row == "lobby> yes"));
        let bytes = ann.bytes();
        assert_eq!(bytes.contains("mbob\x1b[0m: is"), coloured, "{variables:?}: {bytes:?}");
        assert!(bytes.contains("is it \u{fffd}[31mred?"), "{bytes:?}");
        assert_eq!(bytes.contains("\x1b[?2004h"), edited, "{variables:?}: {bytes:?}");
        assert!(edited || !bytes.contains('\x1b'), "{bytes:?}");
        ann.press("!q\r");
        assert_eq!(ann.ended(), 0);
        bob.types("!q");
        bob.ended();
    }
}

#[test]
fn after_a_restart_the_stored_lines_come_before_all_new_ones() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    for number in 1..=9 {
        bob.types(&format!("line {number}"));
    }
    ann.until_row("#lobby bob: line 9");
    ann.press("!q\r");
    assert_eq!(ann.ended(), 0);
    bob.sees("lobby", &["bob"]);
    bob.types("line 10");
    bob.types("!p ann psst");
    bob.event("its place in the mailbox", |event| event["state"] == "stored");

    // It accepts connections, and never answers.
    let down = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let trackers = format!("{},{}", down.local_addr().unwrap(), tracker.address);
    let ann = PseudoTerminal::start(&world, "ann", &["--tracker", &trackers], &[]);
    ann.shows("psst");
    ann.shows("line 10");
    let screen = ann.screen(|screen| screen.contents());
    let texts = Vec::from_iter(screen.lines().filter_map(|row| Some(row.split_once("bob: ")?.1.trim())));
    assert_eq!(texts[..9], Vec::from_iter((1..=9).map(|number| format!("line {number}"))), "{screen}");
    assert_eq!(texts.len(), 11, "{screen}");
}

#[test]
fn a_user_without_a_name_is_asked_for_one() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut ann = PseudoTerminal::unnamed(&world, &["--tracker", &tracker.address, "--join", "lobby"]);
    ann.until_line("your name:");
    ann.press("a:b\r");
    ann.until("the question again", |above, line| {
        above.iter().any(|row| row.contains("cannot have")) && line == "your name:"
    });
    ann.press("ann\r");
    ann.until_line("lobby>");
    ann.shows("you are talking to #lobby");
    ann.press("exit\r");
    ann.until_row("(that was sent as a message; to quit, type !q)");
    ann.press("!e\r");
    ann.until("no group", |_, line| line.ends_with('>') && line != "lobby>");
    ann.press("quit\r");
    ann.until_row("(to quit, type !q)");
    ann.press(CTRL_D);
    assert_eq!(ann.ended(), 0);
}

#[test]
fn with_stay_a_node_shows_messages_after_the_end_of_input() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let arguments = ["--tracker", &tracker.address, "--join", "lobby"];
    let mut bob = world.node("bob", &arguments);
    let mut ann = PseudoTerminal::start(&world, "ann", &[&arguments[..], &["--stay"]].concat(), &[]);
    ann.until_line("lobby>");
    ann.press(CTRL_D);
    ann.until("no prompt", |above, line| above.iter().any(|row| row == "lobby>") && line.is_empty());
    bob.types("still there?");
    ann.until_row("#lobby bob: still there?");
    ann.press(CTRL_C);
    assert_eq!(ann.ended(), 0);
}

#[test]
fn a_refused_start_restores_the_terminal() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let _ann = world.node("ann", &["--tracker", &tracker.address]);
    let mut second = PseudoTerminal::unnamed(&world, &["--name", "ann", "--tracker", &tracker.address]);
    assert_eq!(second.ended(), 1);
    second.until("why", |above, _| above.iter().any(|row| row.contains("belongs to another user")));
}

#[test]
fn a_pasted_invitation_or_private_message_is_not_sent_without_a_question() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    bob.types("!j ops --secret");
    let line = bob.types("!invite");
    let invitation = bob.answer(line)["text"].as_str().unwrap().to_owned();
    ann.press("\x1b[200~!p bob psst\x1b[201~\r");
    ann.until_line("run or send?");
    ann.press("r\r");
    bob.event("psst", |event| event["event"] == "private" && event["text"] == "psst");
    let pasted = format!("\x1b[200~!j {}\r{}\x1b[201~\r", &invitation[..69], &invitation[69..]);
    ann.press(&pasted);
    ann.until_line("join or send?");
    ann.press("\r");
    ann.until_row("nothing was sent");
    ann.press(&format!("{pasted}typed ahead\rj\r"));
    bob.sees("ops", &["ann", "bob"]);
    ann.press("!j my team\rfor my team only\r!w lobby\rlast\r");
    bob.hears("lobby", "ann", "last");
    bob.types("!q");
    let said = bob.ended().said.lines;
    assert_eq!((messages(&said, "lobby").count(), messages(&said, "ops").count()), (1, 0));
}

#[test]
fn messages_have_times_and_a_start_shows_the_last_ones() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut bob] = world.lobby(&tracker, "causal", ["bob"]);
    let start =
        || PseudoTerminal::start(&world, "ann", &["--tracker", &tracker.address, "--join", "lobby"], &[]);
    let mut ann = start();
    bob.sees("lobby", &["ann", "bob"]);
    ann.until_line("lobby>");
    (1..=12).for_each(|number| _ = bob.types(&format!("line {number}.")));
    ann.until_screen("a time", |screen| {
        screen
            .contents()
            .lines()
            .any(|row| row.get(2..3) == Some(":") && row.get(5..) == Some(" #lobby bob: line 12."))
    });
    ann.press("!q\r");
    assert_eq!(ann.ended(), 0);
    let ann = start();
    ann.shows("#lobby bob: line 3.");
    ann.shows("#lobby bob: line 12.");
    ann.hides("line 2.");
}

#[test]
fn tab_and_commands_know_display_names() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let (mut ann, mut bob) = together(&world, &tracker, &[]);
    bob.types("!nick Émile Zola");
    bob.types("hello");
    ann.shows("Émile Zola (bob): hello");
    ann.press("!w @em\t");
    ann.until_line("lobby> !w @\"Émile Zola\"");
    ann.press("\r");
    ann.shows("you are talking to Émile Zola");
    ann.press("psst\r");
    bob.event("her message", |event| event["event"] == "private" && event["text"] == "psst");
    ann.until_line("@Émile Zola>");
}

#[test]
fn a_background_job_runs_and_reads_the_terminal_once_it_is_in_front() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut bob] = world.lobby(&tracker, "causal", ["bob"]);
    for (name, output) in [("ann", ">/dev/null 2>&1"), ("cid", "")] {
        let mut shell = PseudoTerminal::shell(&world, name, &[]);
        shell.press(&format!(
            "node --name {name} --tracker {} --join lobby --stay {output} &\r",
            tracker.address
        ));
        bob.sees("lobby", &[name, "bob"]);
        shell.press("echo $((6 * 7)) times\r");
        shell.shows("42 times");
        bob.types(&format!("!p {name} awake?"));
        bob.event("the receipt", |event| event["state"] == "delivered" && event["by"] == name);
        shell.press("fg\nhello\n!q\n");
        bob.hears("lobby", name, "hello");
        bob.sees("lobby", &["bob"]);
    }
}
