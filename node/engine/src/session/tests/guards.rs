//! Tests that a line which is typed in an open conversation has the guards of line mode.

use decury_model::input::typed::Typed;

use super::people::{ANN, BOB, camp};
use super::stories::{stored, write};
use super::world::{SessionWorld, group};
use super::*;

/// Types a line in #camp, on the screen that owns the input or on one beside it. Returns the first answer.
fn type_in_camp(world: &mut SessionWorld, is_aside: bool, text: &str) -> SessionEvent {
    let chat = Some(decury_model::Chat::Group(group("camp")));
    let typed = Typed { text, chat, reply_to: None, is_pasted: false, is_text: false, is_on_page: false };
    let command = typed.command(world.nodes[ANN].session.names()).unwrap();
    let mut line = 1_000 + world.nodes[ANN].events.len() as u64;
    if is_aside {
        world.nodes[ANN].session.submit_aside(world.now, InputLine { re: Some(line), command });
    } else {
        line = world.submit(ANN, command);
    }
    world.pass(SECOND);
    world.wait(ANN, |event| answered(event) == Some(line))
}

#[test]
fn a_name_that_looks_like_a_mistake_gets_a_hint_only_if_its_group_would_be_new() {
    for has_tracker in [true, false] {
        let mut world = match has_tracker {
            true => SessionWorld::sealed_with(&["ann", "bob"]),
            false => camp(),
        };
        for line in ["!j school uniform", "!j top secret --secret"] {
            let answer = type_in_camp(&mut world, false, line);
            assert_eq!(code(&answer), Some(ErrorCode::BadCommand), "{line}: {answer:?}");
        }
        assert!(!has_tracker || !world.tracks(group("school-uniform")));

        world.join(BOB, "!j school uniform");
        world.join(ANN, "!j top secret --secret");
        world.pass(5 * SECOND);
        let answer = type_in_camp(&mut world, false, "!j school uniform");
        assert!(
            matches!(&answer, SessionEvent::Joined { view, .. } if view.members.len() == 2),
            "{answer:?}"
        );
        for line in ["!j top secret --secret", "!j school uniform"] {
            assert!(matches!(type_in_camp(&mut world, false, line), SessionEvent::Current { .. }), "{line}");
        }
    }
}

#[test]
fn the_answer_to_a_private_question_is_not_posted_in_the_open_group() {
    for is_aside in [false, true] {
        let mut world = camp();
        write(&mut world, BOB, ["hello"]);
        assert_eq!(code(&type_in_camp(&mut world, is_aside, "/r bob hi")), None);
        write(&mut world, BOB, ["!p ann what is the code?"]);
        for line in ["/r bob 4711", "!re last 4711"] {
            assert_eq!(code(&type_in_camp(&mut world, is_aside, line)), Some(ErrorCode::BadCommand));
        }
        assert_eq!(code(&type_in_camp(&mut world, is_aside, "/r #camp bob later")), None);
        assert_eq!(stored(&mut world, BOB, "#camp"), ["hello", "hi", "later"]);
    }
}

#[test]
fn the_answer_to_a_private_question_stays_private_while_a_group_is_being_joined() {
    let mut world = SessionWorld::sealed_with(&["ann", "bob"]);
    world.join(ANN, "!j attic");
    let SessionEvent::PrivateSent { id, .. } = world.answer(ANN, "!p bob what is the code?") else {
        panic!()
    };
    world.pass(5 * SECOND);
    world.type_line(BOB, "!j attic");
    let command = Command::Reply { group: None, to: decury_model::MessageRef::Id(id), text: "4711".into() };
    world.nodes[BOB].session.submit_aside(world.now, InputLine { re: Some(1_000), command });
    assert_eq!(world.nodes[BOB].session.waiting.len(), 1);
    world.pass(5 * SECOND);
    assert_eq!(stored(&mut world, ANN, "#attic"), [""; 0]);
    assert_eq!(stored(&mut world, ANN, "@bob"), ["what is the code?", "4711"]);
}

#[test]
fn a_quote_and_an_excerpt_leave_out_only_the_mark_of_a_known_key() {
    let mut world = camp();
    let [ann, bob] = [ANN, BOB].map(|node| world.nodes[node].session.core.me.mark());
    write(&mut world, ANN, [format!("@Ann#{ann:08x} @Bob#{bob:08x} @cid order#20260104")]);
    write(&mut world, BOB, ["!re ann yes"]);
    let expected = "@Ann @Bob @cid order#20260104";
    let SessionEvent::Found { messages, .. } = world.answer(BOB, "!find order") else { panic!() };
    assert_eq!(String::from_iter(messages[0].excerpt.iter().map(|(piece, _)| piece.as_str())), expected);
    let SessionEvent::History { messages, .. } = world.answer(BOB, "!h camp 1") else { panic!() };
    assert_eq!(messages[0].text.quote.as_ref().unwrap().said.as_ref().unwrap().1, expected);
}

#[test]
fn the_correction_of_a_private_line_changes_nothing_in_the_open_group() {
    for is_aside in [false, true] {
        let mut world = camp();
        for line in ["helo", "!edit last hello", "!p bob the code is 4711"] {
            assert_eq!(code(&type_in_camp(&mut world, is_aside, line)), None, "{line}");
        }
        for line in ["!edit last the code is 4712", "!unsend last"] {
            let SessionEvent::Error { code, text, .. } = type_in_camp(&mut world, is_aside, line) else {
                panic!()
            };
            assert!(
                code == ErrorCode::BadCommand && text.to_string().contains("open that conversation"),
                "{text}"
            );
        }
        assert_eq!(stored(&mut world, BOB, "#camp"), ["hello"]);
        assert_eq!(code(&type_in_camp(&mut world, is_aside, "!edit ann hello all")), None);
        assert_eq!(stored(&mut world, BOB, "#camp"), ["hello all"]);
    }
}

#[test]
fn a_title_leads_to_its_group_and_founds_no_other() {
    let mut world = camp();
    write(&mut world, BOB, ["!topic Miller family"]);
    let home = Some(group("camp"));
    for line in ["!w Miller family", "!j miller family"] {
        let answer = type_in_camp(&mut world, false, line);
        assert!(matches!(answer, SessionEvent::Current { group, .. } if group == home), "{line}: {answer:?}");
    }
    write(&mut world, ANN, ["!p #Miller family hello"]);
    assert_eq!(stored(&mut world, BOB, "#camp"), ["hello"]);
}

#[test]
fn a_mistyped_group_gets_the_users_own_in_the_place_of_advice_to_create_it() {
    let mut world = camp();
    write(&mut world, BOB, ["!topic Miller family"]);
    for line in [
        "!w cmap",
        "!w camp hello there",
        "!w Miler family",
        "!w Miller family hello",
        "!e cam",
        "!p #cam hi",
    ] {
        let SessionEvent::Error { text, .. } = world.answer(ANN, line) else { panic!("{line}") };
        let text = text.to_string();
        assert!(text.contains("did you mean #camp?") && !text.contains("create"), "{line}: {text}");
    }
}
