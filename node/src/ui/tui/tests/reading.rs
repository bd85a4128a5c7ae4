//! History, scrolling, and what counts as read.

use proptest::prelude::*;

use super::*;
use crate::model::Change;
use crate::model::journal_record::FoundMessage;

/// Returns the numbers of the old messages on the screen.
fn numbers(stage: &Stage) -> Vec<usize> {
    stage
        .screen()
        .lines()
        .filter_map(|row| row.split_once("old ")?.1.split(' ').next()?.parse().ok())
        .collect()
}

#[test]
fn scrolling_passes_every_message_and_keeps_few() {
    let mut stage = Stage::after(1_500);
    for (key, last) in [(KeyCode::PageUp, 1), (KeyCode::PageDown, 1_500)] {
        while !numbers(&stage).contains(&last) {
            let before = numbers(&stage);
            stage.key(key);
            let now = numbers(&stage);
            assert!(now != before && now.windows(2).all(|pair| pair[1] == pair[0] + 1), "{now:?}");
            assert!(
                now[0] <= before[before.len() - 1] + 1 && before[0] <= now[now.len() - 1] + 1,
                "{before:?} {now:?}"
            );
            assert!(stage.app.state.current().messages.len() <= 601);
        }
    }
}

#[test]
fn new_messages_do_not_move_a_reader() {
    let mut stage = Stage::after(100);
    stage.key(KeyCode::PageUp);
    let before = numbers(&stage);
    (0..700).for_each(|number| _ = stage.says("cleo", &format!("news {number}")));
    assert_eq!(numbers(&stage), before);
    stage.shows("Esc 99+ new below");
    stage.key(KeyCode::Escape);
    stage.shows("news 699");
    stage.lacks("99+");
}

#[test]
fn what_is_read_is_shared_with_the_node() {
    let mut stage = Stage::after(0);
    let ids = ["one", "ann: two", "three"].map(|words| stage.says_in(group("ops"), "bob", text(words)));
    stage.shows("#ops         @3");
    assert_eq!(stage.outputs, [Output::Bell]);
    stage.hears(SessionEvent::Read { re: None, chat: group("ops"), id: ids[1] });
    stage.shows("#ops          1");

    stage.input(Event::FocusOut);
    let id = stage.says("bob", "in the background");
    stage.shows("#camp         1");
    assert!(!stage.lines.iter().any(|line| matches!(line.command, Command::Read { .. })));
    stage.input(Event::FocusIn);
    stage.asked(|command| *command == Command::Read { chat: group("camp"), id });
}

#[test]
fn a_start_shows_what_is_new_since_the_last_run() {
    let mut stage = Stage::new(None, |stage, restored| {
        let ids =
            ["read", "unread"].map(|words| stage.stores(Chat::User(user("bob")), "bob", text(words)).id);
        restored.read.insert(Chat::User(user("bob")), ids[0]);
    });
    stage.shows("bob          @1");
    stage.ctrl('k');
    stage.types("\r");
    let screen = stage.screen();
    let row = |words| screen.lines().position(|row| row.contains(words)).unwrap();
    assert_eq!([row("  read") + 1, row("─ new ─") + 1], [row("─ new ─"), row("unread")]);
}

#[test]
fn an_own_message_from_elsewhere_reads_nothing() {
    let stage = Stage::new(None, |stage, restored| {
        let id = stage.stores(Chat::User(user("bob")), "bob", text("unseen")).id;
        stage.stores(Chat::User(user("bob")), "ann", text("with !p"));
        restored.last_private.push((user("bob"), id));
    });
    stage.shows("bob          @1");
}

#[test]
fn a_search_leads_to_the_message_among_its_neighbours() {
    let mut stage = Stage::after(1_000);
    stage.ctrl('f');
    stage.types("42");
    for _ in ["4", "42"] {
        let messages =
            vec![FoundMessage { chat: group("camp"), message: stage.stored[&group("camp")][41].clone() }];
        stage.hears(SessionEvent::Found {
            re: stage.asked(|it| matches!(it, Command::Find { .. })),
            messages,
        });
    }
    assert_eq!(*stage.last_command(), Command::Find { words: vec!["42".to_owned()] });
    stage.types("\r");
    stage.shows("▸bob   old 42");
    stage.key(KeyCode::Down);
    assert!([41, 42, 43].iter().all(|number| numbers(&stage).contains(number)));
}

#[test]
fn a_withdrawal_that_overtakes_the_history_still_counts() {
    let mut stage = Stage::new(Some(group("camp")), |stage, _| {
        stage.stores(group("camp"), "bob", text("regretted"));
        stage.is_slow = true;
    });
    let (answer, id) = (stage.reads().unwrap(), stage.stored[&group("camp")][0].id);
    stage.hears(SessionEvent::Amended {
        quote: crate::model::rows::Quote { key: crate::model::rows::Key::Unread, said: None },
        chat: group("camp"),
        id,
        from: user("bob"),
        change: Change::Unsend,
    });
    stage.hears(answer);
    stage.shows("(withdrawn)");
    stage.lacks("regretted");
}

#[derive(Clone, Debug)]
enum Step {
    Key(KeyCode, Modifiers),
    Paste(String),
    Resize(u16, u16),
    Say(String, usize),
    /// The node reads a part of the history, and its answer arrives after this many new messages.
    Answer(usize),
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    use KeyCode::{BackTab, Backspace, Char, Down, Enter, Escape, Function, Left, PageDown, PageUp, Tab, Up};
    let keys = vec![
        BackTab,
        Backspace,
        Down,
        Enter,
        Enter,
        Escape,
        Function(2),
        Function(3),
        Left,
        PageDown,
        PageUp,
        PageUp,
        Tab,
        Up,
    ];
    let letters = prop::sample::select("abefjkrtuwy日\u{301}".chars().map(Char).collect::<Vec<_>>());
    let modifiers = prop::sample::select(vec![Modifiers::NONE, Modifiers::CONTROL, Modifiers::ALT]);
    let step = prop_oneof![
        8 => prop::sample::select(keys).prop_map(|key| Step::Key(key, Modifiers::NONE)),
        3 => (letters, modifiers).prop_map(|(key, modifiers)| Step::Key(key, modifiers)),
        1 => "(.|\n){0,200}".prop_map(Step::Paste),
        1 => (30..130_u16, 8..30_u16).prop_map(|(columns, rows)| Step::Resize(columns, rows)),
        2 => ("(.|\n){1,100}", prop_oneof![Just(1), Just(250)]).prop_map(|(words, times)| Step::Say(words, times)),
        3 => (0..3_usize).prop_map(Step::Answer),
    ];
    prop::collection::vec(step, 60)
}

proptest! {
    #![proptest_config(sample::seeded(64))]

    #[test]
    #[ignore = "long: scripts/release-check"]
    fn whatever_happens_the_screen_has_a_part_of_the_history_without_gaps(steps in steps()) {
        let mut stage = Stage::after(400);
        stage.is_slow = true;
        let say = |stage: &mut Stage, words: &str, times| {
            // Nothing is drawn in a window without room.
            let size = std::mem::take(&mut stage.size);
            (0..times).for_each(|_| _ = stage.says("bob", words));
            stage.resize(size.0, size.1);
        };
        for step in steps {
            match step {
                Step::Key(code, modifiers) => stage.input(Event::Key(KeyEvent::new(code, modifiers))),
                Step::Paste(text) => stage.input(Event::Paste(text)),
                Step::Resize(columns, rows) => stage.resize(columns, rows),
                Step::Say(words, times) => say(&mut stage, &words, times),
                Step::Answer(meanwhile) => {
                    let answer = stage.reads();
                    say(&mut stage, "meanwhile", meanwhile);
                    answer.into_iter().for_each(|answer| stage.hears(answer));
                }
            }
            let talk = &stage.app.state.chats[&group("camp")];
            let counts: Vec<u64> = talk.messages.iter().map(|entry| entry.id.count).collect();
            prop_assert!(counts.windows(2).all(|pair| pair[1] == pair[0] + 1), "{counts:?}");
            prop_assert!(talk.lacks_end || counts.last().is_none_or(|last| *last == stage.counts[&user("bob")]));
            prop_assert!(stage.picture.1.is_none_or(|cursor| stage.picture.0.area.contains(cursor)));
        }
    }
}

#[test]
fn the_header_counts_the_messages_below_a_long_list() {
    let mut stage = Stage::after(0);
    for number in 0..30 {
        stage.joins(&format!("team{number}"), &["ann"]);
    }
    stage.says_in(group("ops"), "bob", text("in sight"));
    stage.lacks("unread");
    for count in 1..=2 {
        stage.says_in(Chat::User(user("bob")), "bob", text("psst"));
        stage.shows(&format!(" {count} unread"));
    }
}

#[test]
fn every_row_of_a_wrapped_link_leads_to_its_whole_address() {
    let mut stage = Stage::after(30);
    let urls = [format!("https://example.org/{}", "grün/".repeat(30)), "http://example.com/b".to_owned()];
    stage.says("bob", &format!("日本 {} or *{}*", urls[0], urls[1]));
    stage.says("cleo", "thanks");
    let mut links = stage.app.areas.links.clone();
    links.sort_by_key(|link| link.area.y);
    for url in urls {
        let places = links.iter().filter(|link| *link.url == url).flat_map(|link| link.area.positions());
        assert_eq!(places.map(|at| stage.picture.0[at].symbol()).collect::<String>(), url);
    }
    stage.ctrl('k');
    assert_eq!(stage.app.areas.links, []);
}

#[test]
fn a_quoted_file_keeps_its_name() {
    let mut stage = Stage::after(0);
    let offer = crate::model::FileOffer {
        name: "_draft_ 2.txt".to_owned(),
        bytes: 1,
        hash: crate::model::FileHash([0; 32]),
    };
    let id = stage.says_in(group("camp"), "bob", Text::new(offer.encode()));
    stage.says_in(group("camp"), "cleo", text("thanks").answering(id));
    stage.shows("╭ bob: file: _draft_ 2.txt");
}

#[test]
fn a_visitor_is_shown_with_the_host() {
    let mut stage = Stage::after(0);
    let members = vec![crate::model::MemberSummary {
        name: user("cleo"),
        reached: decury::endpoint::Reached::Direct,
        rtt: None,
        obstacle: None,
        is_verified: false,
        host: Some(user("bob")),
    }];
    let re = stage.asked(|command| matches!(command, Command::Members { .. }));
    let answer = |re| SessionEvent::Members { re, group: "camp".parse().unwrap(), members: members.clone() };
    stage.hears(answer(re));
    stage.shows("│   visitor of bob");
    stage.shows("· 1 visitor");
    stage.hears(answer(Some(99)));
    stage.shows("cleo, visitor of bob");
}

#[test]
fn the_line_about_a_newcomer_gets_the_name_that_follows_it() {
    let mut stage = Stage::after(0);
    stage.hears(SessionEvent::View {
        group: "camp".parse().unwrap(),
        view: view(&["ann", "joe", "jo"]),
        joined: vec![user("joe"), user("jo")],
        left: Vec::new(),
        cause: decury::endpoint::Cause::Join,
    });
    stage.hears(SessionEvent::Named { user: user("jo"), name: "Jô".parse().ok() });
    stage.shows("joe, Jô joined #camp");
}
