//! What the everyday screens leave out, and where the user finds it.

use decury::endpoint::Reached;
use decury_model::groups::roster::AwayMember;
use decury_model::timeline::{Flag, excerpt};
use decury_model::{MemberSummary, PeopleNotice};
use ratatui::style::{Color, Modifier};

use super::*;

fn has_warning(stage: &Stage) -> bool {
    stage.picture.cells.content.iter().any(|cell| matches!(cell.fg, Color::Yellow | Color::Red))
}

#[test]
fn a_group_that_has_gone_on_is_not_said_to_wait() {
    let mut stage = Stage::after(1);
    let group = "camp".parse().unwrap();
    stage.is_told(Notice::WaitingFor { group, user: user("cid") });
    stage.shows("is waiting for cid");
    let (view, cause) = (view(&["ann", "bob"]), decury::endpoint::Cause::Suspected);
    stage.hears(SessionEvent::View {
        group,
        view,
        joined: vec![],
        left: vec![user("cid")],
        away: vec![],
        cause,
    });
    stage.lacks("is waiting for cid");
}

#[test]
fn no_everyday_screen_has_a_derived_name() {
    let (family, wang) = (group("g3c659f"), user("u8ac954"));
    let mut stage = Stage::new(Some(family));
    stage.scene.people[3] = Person { user: wang, name: "王芳".to_owned(), ..stage.scene.people[3].clone() };
    stage.conversation(family).title = Some("家族".to_owned());
    stage.joins("g3c659f", &["ann", "u8ac954"]);
    stage.is_told(Notice::WaitingFor { group: family.group().unwrap(), user: wang });
    let check = |stage: &Stage, words: &str| {
        stage.shows(words);
        stage.lacks("g3c659f");
        stage.lacks("u8ac954");
    };
    check(&stage, "#家族 is waiting for 王芳");
    stage.key(KeyCode::Function(3));
    check(&stage, "Leave #家族");
    stage.ctrl('f');
    stage.types("f");
    stage.hears(found(stage.asked(|it| matches!(it, Command::Find { .. })), family, 1));
    check(&stage, "#家族 bob: found");
    stage.ctrl('k');
    stage.types("王");
    check(&stage, "▸ 王芳");
    stage.types("\r");
    check(&stage, "王芳 · private");
    let sentence = decury_model::sentence!("{group}; !invite #{group:#}", group = group("g3c659f"));
    assert_eq!(sentence.worded(&stage.app.state), "#家族; !invite #g3c659f");
}

#[test]
fn the_list_goes_by_time_and_has_each_person_once() {
    let mut stage = Stage::after(0);
    let [bob, earlier] = ["bob", "bob~7f3a91c2"].map(|name| Chat::User(user(name)));
    for (at, chat) in (1..).zip([group("camp"), bob, group("ops"), earlier]) {
        stage.conversation(chat).latest_at = Some(at);
    }
    stage.conversation(earlier).continues_in = Some(bob);
    stage.conversation(earlier).unread.count = 2;
    stage.settle();
    assert_eq!(stage.app.listed(), [bob, group("ops"), group("camp")]);
    stage.shows("2 unread");
    stage.key(KeyCode::Function(5));
    assert_eq!(stage.app.state.open, Some(earlier));
}

#[test]
fn absences_and_visitors_are_in_the_header_and_the_details() {
    let mut stage = Stage::after(0);
    stage.camp().members.pop();
    stage.camp().away.push((user("dev"), NOW));
    stage.scene.people[2].host = Some(user("bob"));
    stage.scene.notices.push(Standing { kind: "peer_suspected", ..standing(1, None, "not responding") });
    stage.is_told(
        PeopleNotice::Visitor { group: "ops".parse().unwrap(), user: user("cleo"), host: user("bob") }.into(),
    );
    stage.resize(80, 24);
    stage.shows("3 here · 1 away · by invitation · 1 visitor");
    stage.lacks("F4 shows");
    stage.key(KeyCode::Function(3));
    stage.types("\t\t\t\t\r");
    for words in ["dev: away since 10:54", "cleo is a visitor of bob", "can read all that its visitors"] {
        stage.shows(words);
    }
}

#[test]
fn only_a_doubtful_message_has_a_mark() {
    let mut stage = Stage::after(0);
    stage.stores(group("camp"), "bob", "one").flags = vec![Flag::CaughtUp];
    stage.stores(group("camp"), "bob", "cut").flags = vec![Flag::NotUniform];
    stage.stores(group("camp"), "bob", "two").flags = vec![Flag::CaughtUp, Flag::Unproven];
    stage.settle();
    stage.lacks("one (");
    stage.shows("cut (others may lack this)");
    stage.shows("two (unproven)");
    stage.types("\t\r");
    stage.shows("passed it on");
    stage.shows("Fetched afterwards");
}

#[test]
fn only_danger_looks_like_a_warning() {
    let mut stage = Stage::after(0);
    stage
        .scene
        .notices
        .push(Standing { kind: Notice::TrackerLost.kind(), ..standing(2, None, "no tracker") });
    stage.knocks("zoe", "Zoë");
    stage.key(KeyCode::Escape);
    assert!(!has_warning(&stage));
    for danger in [
        Notice::KeyChanged { user: user("bob"), candidates: Vec::new() },
        decury_model::DeviceNotice::Asking(None).into(),
    ] {
        stage.scene.notices = vec![Standing { severity: danger.severity(), ..standing(3, None, "careful") }];
        stage.settle();
        stage.shows("! careful");
        assert!(has_warning(&stage));
    }
}

#[test]
fn a_search_shows_and_marks_its_words_wherever_they_stand() {
    let mut stage = Stage::after(0);
    stage.ctrl('f');
    stage.types("cafe 火车");
    // The first answer is for the first letter, and the second one for all that was typed meanwhile.
    for _ in 0..2 {
        let mut answer = found(stage.asked(|it| matches!(it, Command::Find { .. })), group("camp"), 1);
        let SessionEvent::Found { messages, .. } = &mut answer else { unreachable!() };
        let text = Text::plain(format!("{}Café, 坐火车去", "and so on ".repeat(30)).into());
        messages[0].excerpt = excerpt(&text, &["cafe".to_owned(), "火车".to_owned()]);
        stage.hears(answer);
    }
    assert_eq!(stage.lines.iter().filter(|line| matches!(line.command, Command::Find { .. })).count(), 2);
    let cells = stage.picture.cells.content.iter();
    let marked = cells.filter(|cell| cell.modifier.contains(Modifier::UNDERLINED));
    assert_eq!(String::from_iter(marked.map(|cell| cell.symbol())), "Café火车");
}

#[test]
fn hebrew_and_arabic_keep_their_letters_and_lose_the_isolates() {
    let mut stage = Stage::after(0);
    stage.scene.people[1].name = "علاء".to_owned();
    let content = Content::System("\u{2068}דנה\u{2069} joined".to_owned());
    stage.items().push(Item { key: Key::Line(1), at: Some(NOW), content });
    stage.stores(group("camp"), "bob", "سلام").flags = vec![Flag::Edited];
    stage.settle();
    for words in ["· דנה joined", "● علاء", "علاء  سلام (edited)"] {
        stage.shows(words);
    }
}

#[test]
fn people_nearby_are_in_the_list_and_are_no_news() {
    let mut stage = Stage::new(None);
    stage.hears(SessionEvent::Nearby { users: Vec::new(), groups: Vec::new() });
    stage.shows("no one else is in sight");
    stage.scene.people[1].is_nearby = true;
    stage.hears(SessionEvent::Nearby { users: vec![user("bob")], groups: Vec::new() });
    stage.shows("\n bob ");
    stage.lacks("nearby");
}

#[test]
fn a_list_of_members_explains_the_limit_and_calls_no_one_away_who_may_be_connected() {
    let mut stage = Stage::after(0);
    let (camp, names) =
        ("camp".parse().unwrap(), Vec::from_iter((1..12).map(|number| user(&format!("n{number}")))));
    let list = |connected: usize| SessionEvent::Members {
        re: Some(99),
        group: camp,
        members: names[..connected].iter().map(|&name| MemberSummary::new(name, Reached::Direct)).collect(),
        away: names[connected..].iter().map(|&name| AwayMember { name, last_seen: 7 }).collect(),
    };
    stage.resize(100, 30);
    stage.hears(list(10));
    stage.shows("n11 (away since 7)");
    stage.shows("10 connected, 1 away; ten members can be connected at once");
    stage.is_told(Notice::MergeRefused { group: camp });
    stage.hears(list(1));
    stage.shows("n11 (not with you)");
    stage.key(KeyCode::Escape);
    stage.camp().waits_for_room = true;
    stage.camp().away.push((user("eve"), 7));
    stage.settle();
    stage.shows("#camp · waiting for room");
    stage.shows("Not with you");
}
