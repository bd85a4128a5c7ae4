//! Scrolling, notices, and what counts as read.

use decury_model::messages::rows::Quote;
use decury_model::{PeopleCommand, Response};
use proptest::prelude::*;

use super::*;
use crate::tui::overlay::Overlay;

/// Returns the numbers of the old messages on the screen.
fn numbers(stage: &Stage) -> Vec<usize> {
    stage
        .screen()
        .lines()
        .filter_map(|row| row.split_once("old ")?.1.split(' ').next()?.parse().ok())
        .collect()
}

#[test]
#[ignore = "slow: .ci/run"]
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
            assert!(stage.app.state.viewport.items.len() <= 400);
        }
    }
}

#[test]
fn new_messages_do_not_move_a_reader() {
    let mut stage = Stage::after(100);
    let line = Item { key: Key::Line(1), at: Some(NOW), content: Content::System("dev left".to_owned()) };
    stage.items().insert(84, line);
    stage.settle();
    for number in 0..1_000 {
        stage.stores(group("camp"), "cleo", &format!("news {number}"));
    }
    stage.conversation(group("camp")).unread.count = 1_000;
    let on_its_way = stage.next_update();
    stage.key(KeyCode::PageUp);
    let before = numbers(&stage);
    stage.paint(on_its_way);
    assert_eq!(numbers(&stage), before);
    stage.settle();
    assert_eq!(numbers(&stage), before);
    stage.shows("F5 999+ unread");

    assert_eq!(stage.app.state.viewport.anchor.unwrap().key, stage.items().remove(84).key);
    stage.settle();
    assert_eq!(numbers(&stage).last(), before.last());
    stage.key(KeyCode::Escape);
    stage.shows("news 999");
}

#[test]
fn a_conversation_opens_at_its_first_unread_message() {
    let mut stage = Stage::after(0);
    stage.types("!w ops\r");
    for number in 1..=600 {
        stage.stores(group("camp"), "bob", &format!("old {number}"));
    }
    let first = stage.items()[100].key;
    stage.items().insert(100, Item { key: Key::Unread, at: None, content: Content::UnreadMarker });
    stage.conversation(group("camp")).unread =
        Unread { count: 500, mentions: 0, later: 0, first: Some(first) };
    stage.settle();
    stage.key(KeyCode::Function(5));
    let shown = numbers(&stage);
    assert_eq!(shown[0], 101, "{}", stage.screen());
    assert_eq!(stage.visible.as_ref().map(Vec::len), Some(shown.len()));
    stage.key(KeyCode::Escape);
    stage.shows("old 600");
    stage.key(KeyCode::Function(5));
    assert_eq!(numbers(&stage), shown);
}

#[test]
fn a_jump_to_the_end_and_writing_mark_all_as_read() {
    let mut stage = Stage::after(200);
    stage.key(KeyCode::PageUp);
    stage.types("!who\r");
    stage.key(KeyCode::PageUp);
    assert_eq!(stage.times_read_all, 0);
    stage.key(KeyCode::Escape);
    assert_eq!(stage.times_read_all, 1);
    stage.types("hello\r");
    assert_eq!(stage.times_read_all, 2);
}

#[test]
fn a_terminal_behind_a_browser_reads_nothing_until_a_key_is_pressed() {
    let mut stage = Stage::after(3);
    stage.app.start_behind_browser();
    stage.says("bob", "hello");
    assert_eq!(stage.visible, None);
    stage.types("h");
    assert_eq!(stage.visible.as_ref().map(Vec::len), Some(4));
}

#[test]
fn only_a_user_who_sees_the_messages_reads() {
    let mut stage = Stage::after(100);
    for away in [Event::FocusOut, Event::Key(KeyCode::Function(3).into())] {
        stage.input(away);
        assert!(stage.visible.is_none());
        stage.key(KeyCode::Escape);
        assert!(stage.visible.is_some());
    }
    stage.types("!w ops\r");
    assert!(stage.visible.is_some());
    stage.resize(30, 8);
    assert!(stage.visible.is_none());
}

#[test]
fn a_mention_rings_and_stands_out() {
    let mut stage = Stage::after(0);
    stage.conversation(group("ops")).unread = Unread { count: 3, mentions: 1, later: 0, first: None };
    stage.hears(SessionEvent::Bell);
    stage.shows("#ops         @3");
    assert_eq!(stage.outputs, [Output::Bell]);
}

#[test]
fn news_passes_a_state_stands_and_both_can_be_read_again() {
    let mut stage = Stage::after(0);
    stage.scene.notices = vec![standing(1, None, "no tracker"), standing(2, Some(group("ops")), "alone")];
    stage.is_told(Notice::AddressChanged { address: "192.0.2.9:7467".parse().unwrap() });
    stage.shows("your address has changed");
    stage.lacks("alone");
    stage.app.state.now += 60_000_000;
    stage.settle();
    stage.shows("· no tracker");
    stage.shows("F4 shows 1 more");
    stage.key(KeyCode::Escape);
    stage.types("!w ops\r");
    stage.shows("· alone");
    stage.lacks("no tracker");
    stage.key(KeyCode::Function(4));
    stage.shows("now   no tracker");
    stage.shows("10:54 your address has changed");
}

#[test]
fn a_search_leads_to_the_message_among_its_neighbours() {
    let mut stage = Stage::after(1_000);
    stage.ctrl('f');
    stage.types("42");
    for _ in ["4", "42"] {
        stage.hears(found(stage.asked(|it| matches!(it, Command::Find { .. })), group("camp"), 42));
    }
    assert_eq!(
        *stage.last_command(),
        Command::Find { chat: None, is_all: false, words: vec!["42".to_owned()] }
    );
    stage.types("\r");
    stage.shows("▸bob   old 42");
    stage.key(KeyCode::Down);
    assert!([41, 42, 43].iter().all(|number| numbers(&stage).contains(number)));
}

#[test]
fn a_cut_search_ends_with_the_way_to_the_rest() {
    let mut stage = Stage::after(1);
    stage.types("!find \"north gate\"\r");
    let mut answer = found(stage.asked(|it| matches!(it, Command::Find { .. })), group("camp"), 1);
    let SessionEvent::Found { has_more, .. } = &mut answer else { unreachable!() };
    *has_more = true;
    stage.hears(answer);
    stage.shows("Show more");
    stage.key(KeyCode::Down);
    stage.types("\r");
    let words = vec!["north gate".to_owned()];
    assert_eq!(*stage.last_command(), Command::Find { chat: None, words, is_all: true });
}

#[test]
fn a_pin_asks_first_and_its_bar_stands_under_the_header() {
    let mut stage = Stage::after(1);
    let id = stage.says("ann", "the plan");
    let open_menu = |stage: &mut Stage| {
        stage.app.state.viewport.chosen = Some(id);
        stage.app.choose(id);
        stage.settle();
    };
    let press = |stage: &mut Stage, label: &str| {
        let Some(Overlay::Menu(menu)) = &stage.app.overlay else { panic!("no menu") };
        let action = menu.items.iter().find(|(its, _)| its == label).unwrap().1.clone();
        stage.app.act(action);
        stage.settle();
    };
    open_menu(&mut stage);
    stage.shows("No reaction from bob");
    press(&mut stage, "Pin");
    stage.shows("Everyone who joins later");
    press(&mut stage, "Yes");
    assert!(matches!(
        stage.last_command(),
        Command::People(PeopleCommand::Respond { response: Response::Pin, .. })
    ));

    let said = Some((user("ann"), "the plan".to_owned()));
    stage.conversation(group("camp")).pinned = Some(Quote { said, ..Quote::missing(id) });
    stage.settle();
    assert!(stage.screen().lines().nth(1).unwrap().contains("ann pinned: the plan"));
    open_menu(&mut stage);
    press(&mut stage, "Unpin");
    press(&mut stage, "Yes");
    assert_eq!(*stage.last_command(), Command::Unpin { group: "camp".parse().ok() });
}

#[derive(Clone, Debug)]
enum Step {
    Key(KeyCode, Modifiers),
    Paste(String),
    Resize(u16, u16),
    Say(String, usize),
    /// The update that is on its way arrives, and the next one sets out.
    Update,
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
        3 => Just(Step::Update),
    ];
    prop::collection::vec(step, 60)
}

proptest! {
    #![proptest_config(decury_test_support::seeded(64))]

    #[test]
    #[ignore = "long: scripts/release-check"]
    fn whatever_happens_the_screen_finds_back_to_the_end(steps in steps()) {
        let mut stage = Stage::after(400);
        stage.is_slow = true;
        let mut on_its_way = None;
        for step in steps {
            match step {
                Step::Key(code, modifiers) => stage.input(Event::Key(KeyEvent::new(code, modifiers))),
                Step::Paste(text) => stage.input(Event::Paste(text)),
                Step::Resize(columns, rows) => stage.resize(columns, rows),
                Step::Say(words, times) => {
                    for _ in 0..times {
                        stage.stores(group("camp"), "bob", &words);
                    }
                    stage.app.note(decury_model::Sentence::words(words));
                }
                Step::Update => {
                    stage.paint(on_its_way);
                    on_its_way = stage.next_update();
                }
            }
            prop_assert!(stage.picture.cursor.is_none_or(|cursor| stage.picture.cells.area.contains(cursor)));
        }
        stage.paint(on_its_way);
        stage.is_slow = false;
        stage.app.switch(group("camp"));
        stage.app.state.viewport.follow();
        let last = stage.says("bob", "the end");
        prop_assert!(stage.app.state.viewport.message(last).is_some());
    }
}

#[test]
fn the_header_counts_the_messages_below_a_long_list() {
    let mut stage = Stage::after(0);
    for number in 0..30 {
        stage.joins(&format!("team{number}"), &["ann"]);
    }
    stage.conversation(group("ops")).unread.count = 1;
    stage.settle();
    stage.lacks("unread");
    for count in 1..=2 {
        stage.conversation(Chat::User(user("bob"))).unread.count = count;
        stage.settle();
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
        assert_eq!(places.map(|at| stage.picture.cells[at].symbol()).collect::<String>(), url);
    }
    stage.ctrl('k');
    assert_eq!(stage.app.areas.links, []);
}

#[test]
fn a_visitor_is_shown_with_the_host() {
    let mut stage = Stage::after(0);
    let members = vec![decury_model::MemberSummary {
        has_multicast: false,
        has_copies: false,
        name: user("cleo"),
        reached: decury::endpoint::Reached::Direct,
        rtt: None,
        loss: None,
        obstacle: None,
        is_verified: false,
        host: Some(user("bob")),
        page_closed_at: None,
    }];
    stage.scene.people[2].host = Some(user("bob"));
    stage.settle();
    stage.shows("│   visitor of bob");
    stage.shows("· 1 visitor");
    stage.hears(SessionEvent::Members {
        re: Some(99),
        group: "camp".parse().unwrap(),
        members,
        away: vec![],
    });
    stage.shows("cleo, visitor of bob");
}
