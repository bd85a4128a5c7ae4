use bytes::Bytes;
use decury::base::id::Incarnation;
use decury::base::limits::MESSAGE_MAX;
use decury::identity::GroupKey;
use decury::order::Order;
use decury_test_support::seeded;
use proptest::prelude::*;

use super::*;
use crate::{Alerts, FaultChange, HistoryPart};

fn parsed(line: &str) -> Command {
    parse(InputText::Whole(line.as_bytes())).unwrap()
}

#[test]
fn a_query_without_a_text_opens_the_conversation() {
    assert_eq!(parsed("/query bob"), parsed("!w @bob"));
    assert!(matches!(parsed("/query"), Command::RefuseJoin { .. }));
    assert!(matches!(parsed("/query bob psst"), Command::Private { .. }));
}

#[test]
fn utf16_that_was_appended_to_utf8_is_refused() {
    let saved: Vec<u8> = "你好\r\nhello\r\n!j ops\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let lines: Vec<&[u8]> = saved.split(|&b| b == b'\n').collect();
    let [chinese, latin, join, rest] = lines[..] else { panic!("{lines:?}") };
    assert_eq!([chinese, latin].map(|line| refused(line).0), [ErrorCode::BadText; 2]);
    assert!(matches!(parse(InputText::Whole(join)), Some(Command::RefuseJoin { .. })));
    assert_eq!(parse(InputText::Whole(rest)), None);
}

#[test]
fn a_zero_at_either_end_of_a_line_is_named() {
    for line in ["hello\0", "\0hello", "hello\0\0", "\0!p bob psst"] {
        let (_, text) = refused(line.as_bytes());
        assert!(text.contains("a zero byte"), "{line:?}: {text}");
    }
}

fn refused(line: &[u8]) -> (ErrorCode, String) {
    match parse(InputText::Whole(line)) {
        Some(Command::Refuse { code, text } | Command::RefuseJoin { code, text }) => (code, text.to_string()),
        other => panic!("not refused: {other:?}"),
    }
}

fn refuse((code, text): CommandError) -> Command {
    Command::Refuse { code, text }
}

fn send(text: &str) -> Command {
    Command::Send { group: None, text: Bytes::copy_from_slice(text.as_bytes()) }
}

#[test]
fn an_invitation_can_take_the_place_of_a_group() {
    let (group, order) = ("lobby".parse().unwrap(), Order::Total);
    let invitation = Invitation::new(Incarnation(1), (group, order, None), &[], None);
    let accepted = Command::Accept { invitation: Box::new(invitation.clone()) };
    assert_eq!(parsed(&format!("!j {invitation}")), accepted);
    assert_eq!(parsed(&format!("/join {invitation}").to_uppercase()), accepted);
    for line in [&format!("!j {invitation}x"), "!j lobby totl --secret"] {
        assert!(matches!(parsed(line), Command::RefuseJoin { .. }), "{line}");
    }
    let (code, text) = refused(&format!("!j {invitation}x").into_bytes());
    assert!(code == ErrorCode::BadCommand && text.contains("copy all of it"), "{text}");
    assert!(refused(format!("!j {invitation} total").as_bytes()).1.contains("unexpected argument: total"));
}

#[test]
fn an_invitation_can_name_its_receiver() {
    use crate::{Management, PeopleCommand};
    let manage = |group: Option<&str>, what| {
        Command::People(PeopleCommand::Manage(group.map(|name| name.parse().unwrap()), what))
    };
    let bob = || Management::Invite("bob".parse().unwrap());
    assert_eq!(parsed("!invite @bob"), manage(None, bob()));
    assert_eq!(parsed("!invite @bob #camp"), manage(Some("camp"), bob()));
    assert_eq!(parsed("!invite camp @bob"), manage(Some("camp"), bob()));
}

#[test]
fn a_name_that_is_no_handle_becomes_the_title() {
    for (line, title, order) in [
        ("!j Familie Müller", "Familie Müller", None),
        ("!j 家族 total", "家族", Some(Order::Total)),
        ("!j Mum & Dad", "Mum & Dad", None),
        ("!j \"keep safe\"", "keep safe", None),
    ] {
        let (group, title) = crate::Title::as_name(title).unwrap();
        assert_eq!(
            parsed(line),
            Command::Titled(title.clone(), Box::new(Command::Join { group, order })),
            "{line}"
        );
        assert_eq!(parsed(&format!("!lm \"{title}\"")), Command::Members { group: Some(group) });
    }
}

#[test]
fn a_refused_name_of_a_group_gets_its_real_cause() {
    let (long_title, long_word) = (format!("!j {}", "ab ".repeat(40)), format!("!j {}", "a".repeat(120)));
    for (line, cause) in [
        ("!j - -", "cannot begin with '-'"),
        ("!w - -", "cannot begin with '-'"),
        ("!j @ann and bob", "cannot begin with '@'"),
        ("!j . .", "needs a letter or a digit"),
        ("!j ?? !!", "needs a letter or a digit"),
        ("!j a b\u{1}c", "control characters"),
        ("!j Müller\u{1}s", "control characters"),
        ("!j ???", "'?' is not allowed"),
        (&long_title, "at most 100 characters"),
        (&long_word, "120 characters are too many"),
    ] {
        let (code, text) = refused(line.as_bytes());
        assert!(code == ErrorCode::BadName && text.contains(cause), "{line:?}: {text}");
    }
}

#[test]
fn commands_are_understood_in_all_their_spellings() {
    let lobby = "lobby".parse().unwrap();
    let ann_is_cut = "from=ann,cut".parse().unwrap();
    let join = |order| Command::Join { group: lobby, order };
    let send_file = |name: &str, path: &str| {
        let (group, user) = (name.trim_start_matches('#').parse().unwrap(), name.parse().ok());
        let chats = [Chat::Group(group)].into_iter().chain(user.map(Chat::User)).collect();
        Command::SendFile { chats, path: path.into(), note: Default::default(), is_original: false }
    };
    for (line, command) in [
        ("!j lobby", join(None)),
        ("/j lobby", join(None)),
        ("!join lobby", join(None)),
        ("/join  lobby\tfifo ", join(Some(Order::Fifo))),
        ("!Join Lobby", join(None)),
        ("!j #lobby causal", join(Some(Order::Causal))),
        ("!j lobby safe", join(Some(Order::Safe))),
        ("!w lobby", Command::Switch { group: lobby }),
        ("!j lobby --secret", Command::CreateSecret { group: lobby, order: None }),
        ("!j lobby total --secret", Command::CreateSecret { group: lobby, order: Some(Order::Total) }),
        ("!j lobby --secret total", Command::CreateSecret { group: lobby, order: Some(Order::Total) }),
        ("!invite", Command::Invite { group: None }),
        ("!invite #lobby", Command::Invite { group: Some(lobby) }),
        ("!g", Command::Groups),
        ("/g ", Command::Groups),
        ("!lm", Command::Members { group: None }),
        ("!lm lobby", Command::Members { group: Some(lobby) }),
        ("!why", Command::Why { group: None }),
        ("/why #lobby", Command::Why { group: Some(lobby) }),
        ("!e", Command::Leave { group: None }),
        ("/leave lobby", Command::Leave { group: Some(lobby) }),
        ("!fault", Command::Fault { change: None }),
        ("/fault clear", Command::Fault { change: Some(FaultChange::Clear) }),
        ("!fault from=ann,cut", Command::Fault { change: Some(FaultChange::Add(ann_is_cut)) }),
        ("!peer 192.0.2.7:4000", Command::Peer { host: "192.0.2.7:4000".parse().unwrap() }),
        ("/peer [::1]:4000", Command::Peer { host: "[::1]:4000".parse().unwrap() }),
        ("!u", Command::Users { pattern: None, after: None }),
        ("/list a*", Command::Users { pattern: Some("a*".parse().unwrap()), after: None }),
        ("!u /a b/", Command::Users { pattern: Some("/a b/".parse().unwrap()), after: None }),
        (
            "!u a* after bob",
            Command::Users { pattern: Some("a*".parse().unwrap()), after: "bob".parse().ok() },
        ),
        ("!u after bob", Command::Users { pattern: None, after: "bob".parse().ok() }),
        ("!u after", Command::Users { pattern: Some("after".parse().unwrap()), after: None }),
        ("!delete ann", Command::DeleteAccount { name: "ann".parse().unwrap(), is_confirmed: false }),
        ("!delete ann ann", Command::DeleteAccount { name: "ann".parse().unwrap(), is_confirmed: true }),
        ("!logout", Command::Quit),
        ("!users", Command::Users { pattern: None, after: None }),
        ("/whois @ann", Command::Users { pattern: Some("ann".parse().unwrap()), after: None }),
        ("/names #lobby", Command::Members { group: Some(lobby) }),
        ("/part", Command::Leave { group: None }),
        ("!send bob ~/my notes.txt", send_file("bob", "~/my notes.txt")),
        ("/file #lobby a.zip", send_file("#lobby", "a.zip")),
        ("!accept", Command::AcceptFile { number: None, path: None }),
        ("!accept 3", Command::AcceptFile { number: Some(3), path: None }),
        ("/get 3 my files", Command::AcceptFile { number: Some(3), path: Some("my files".into()) }),
        ("!accept here", Command::AcceptFile { number: None, path: Some("here".into()) }),
        ("!cancel 3", Command::CancelFile { number: 3 }),
        ("!q", Command::Quit),
        ("/quit\r", Command::Quit),
    ] {
        assert_eq!(parsed(line), command, "{line}");
    }
}

#[test]
fn everything_else_is_text() {
    for (line, text) in [
        ("hello", "hello"),
        (" !nothing", " !nothing"),
        ("    // a comment", "    // a comment"),
        ("  /usr/bin", "  /usr/bin"),
        ("  >> std::cin", "  >> std::cin"),
        ("\"!help\" lists them", "\"!help\" lists them"),
        ("- !help lists them", "- !help lists them"),
        ("decury: a messenger", "decury: a messenger"),
        ("type !j decury:... there", "type !j decury:... there"),
        ("!!j lobby", "!j lobby"),
        ("//etc/passwd", "/etc/passwd"),
        ("/home/ann/notes.txt", "/home/ann/notes.txt"),
        ("/usr/bin is full", "/usr/bin is full"),
        ("!!", "!"),
        ("a|b;c\"d'e\\n {\"x\":1}", "a|b;c\"d'e\\n {\"x\":1}"),
        ("> quoted", "> quoted"),
        ("grüße 👋\r", "grüße 👋"),
        ("a\tb\u{1b}[1m\u{202e}", "a\tb\u{fffd}[1m\u{fffd}"),
    ] {
        assert_eq!(parsed(line), send(text), "{line}");
    }
}

#[test]
fn line_breaks_from_a_page_remain_in_the_text() {
    let text = Bytes::from_static(b"one\ntwo\xef\xbf\xbd");
    let to = "bob".parse().unwrap();
    assert_eq!(parsed("!p bob one\ntwo\u{1b}"), Command::Private { to, text: text.clone() });
    let reply = Command::Reply { group: "lobby".parse().ok(), to: MessageRef::LatestOf(to), text };
    assert_eq!(parsed("!re #lobby bob one\r\ntwo\u{1b}"), reply);
}

#[test]
fn a_private_message_is_a_name_and_whatever_follows() {
    for (line, text) in [
        ("!p bob hello", "hello"),
        ("!p @bob hello", "hello"),
        ("!p bob: hello", "hello"),
        ("/query bob hello", "hello"),
        (">> @bob: hello", "hello"),
        ("/p bob hello", "hello"),
        ("!msg  bob hello there ", "hello there "),
        ("/msg\tbob  two blanks", " two blanks"),
        ("!p bob !q", "!q"),
        ("!p bob //x >> cid: y", "//x >> cid: y"),
        (">> bob: hello", "hello"),
        (">>bob:hello", "hello"),
        (">>  bob :  a: b\r", " a: b"),
        (">> bob: !p cid \"{}\"", "!p cid \"{}\""),
        ("!p bob a\u{1b}[1m\u{202e}", "a\u{fffd}[1m\u{fffd}"),
    ] {
        let to = "bob".parse().unwrap();
        let text = Bytes::copy_from_slice(text.as_bytes());
        assert_eq!(parsed(line), Command::Private { to, text }, "{line}");
    }
}

#[test]
fn a_private_message_without_a_name_or_a_text_is_refused_with_its_usage() {
    for (line, code, hint) in [
        ("!p", ErrorCode::BadCommand, "no user given; usage: !p USER text"),
        ("!p bob", ErrorCode::BadCommand, "no text given; usage: !p USER text"),
        ("/msg bob  ", ErrorCode::BadCommand, "no text given"),
        (
            "!p b/b hello",
            ErrorCode::BadName,
            "invalid user name b/b: '/' is not allowed: a name has 1 to 50 letters",
        ),
        (">>", ErrorCode::BadCommand, "missing colon; usage: >> USER: text"),
        (">> bob", ErrorCode::BadCommand, "missing colon"),
        (">> : hello", ErrorCode::BadCommand, "no user given"),
        (">> bob: ", ErrorCode::BadCommand, "no text given; usage: >> USER: text"),
        (">> ann bob: hello", ErrorCode::BadName, "invalid user name ann bob"),
    ] {
        let (got, text) = refused(line.as_bytes());
        assert_eq!(got, code, "{line}");
        assert!(text.contains(hint), "{line}: {text}");
    }
}

#[test]
fn a_line_with_nothing_on_it_asks_for_nothing() {
    for line in ["", "\r", "  ", "\t"] {
        assert_eq!(parse(InputText::Whole(line.as_bytes())), None);
    }
}

#[test]
fn an_unknown_command_is_answered_with_a_suggestion() {
    for (line, hint) in [
        ("!jion lobby", "did you mean !join?"),
        ("/hlep", "did you mean !help?"),
        ("!mem", "did you mean !members?"),
        ("!qiut", "did you mean !quit?"),
        ("!x", "!help lists all commands"),
        ("!", "!help lists all commands"),
        ("/", "!help lists all commands"),
        ("! j lobby", "!help lists all commands"),
        ("/tmp", "!help lists all commands (//tmp sends it as text)"),
        ("!who", "did you mean !lm (members of a group) or !u (all users)?"),
        ("/u/ann", "unknown command /u/ann;"),
    ] {
        let (code, text) = refused(line.as_bytes());
        assert_eq!(code, ErrorCode::BadCommand, "{line}");
        assert!(text.contains(hint), "{line}: {text}");
    }
}

#[test]
fn a_wrong_argument_is_answered_with_what_was_expected() {
    for (line, code, hint) in [
        ("!j", ErrorCode::BadCommand, "usage: !j GROUP [fifo|causal|total|safe]"),
        ("!j lobby casual", ErrorCode::BadCommand, "the order must be fifo, causal, total or safe"),
        ("!j lobby fifo now", ErrorCode::BadCommand, "unexpected argument: fifo"),
        (&format!("!j {}", "ü".repeat(101)), ErrorCode::BadName, "at most 100 characters"),
        ("!w", ErrorCode::BadCommand, "usage: !w GROUP"),
        ("!g all", ErrorCode::BadCommand, "usage: !g"),
        ("!peer 192.0.2.7", ErrorCode::BadCommand, "invalid address 192.0.2.7: expected HOST:PORT"),
        ("!fault delay=5", ErrorCode::BadCommand, "as in 500ms"),
        ("!fault loss=10%", ErrorCode::BadCommand, "a fraction from 0 to 1"),
        ("!fault off", ErrorCode::BadCommand, "usage: !fault [SPEC|clear]"),
        ("!fault cut now", ErrorCode::BadCommand, "unexpected argument: now"),
        ("!u ann bob", ErrorCode::BadCommand, "unexpected argument: bob; usage: !u [PATTERN]"),
        ("!delete", ErrorCode::BadCommand, "no user given; usage: !delete NAME [NAME]"),
        ("!delete ann bob", ErrorCode::BadCommand, "the two names differ"),
        ("!p 李 hi", ErrorCode::BadName, "no one here is called 李; !lm lists the members"),
        ("!p José hi", ErrorCode::BadName, "did you mean jose?"),
        ("!re José hi", ErrorCode::BadCommand, "did you mean jose?"),
        ("!send José a.txt", ErrorCode::BadName, "did you mean jose?"),
        ("!keep on", ErrorCode::BadCommand, "no group given"),
        ("!peer 0.0.0.0:7", ErrorCode::BadCommand, "no particular computer"),
        ("!export csv a.csv", ErrorCode::BadCommand, "unknown format csv"),
        ("!h lobby before 7", ErrorCode::BadCommand, "a message's ID"),
        ("!text \"C:\\Users\"", ErrorCode::BadCommand, "invalid escape"),
        ("!help nothing", ErrorCode::BadCommand, "unknown command !nothing"),
    ] {
        let (got, text) = refused(line.as_bytes());
        assert_eq!(got, code, "{line}");
        assert!(text.contains(hint), "{line}: {text}");
    }
    for long in ["!", "!fault "] {
        let (_, text) = refused(format!("{long}{}", "x".repeat(60_000)).as_bytes());
        assert!(text.len() < 250);
    }
}

#[test]
fn a_search_takes_words_in_any_case() {
    let words = vec!["train".to_owned(), "grun".to_owned()];
    assert_eq!(parsed("!find Train  GRÜN "), Command::Find { chat: None, is_all: false, words });
    assert_eq!(refused(b"!find ").0, ErrorCode::BadCommand);
}

#[test]
fn a_history_request_may_name_a_group_or_a_user_and_a_number() {
    let lobby = || Chat::Group("lobby".parse().unwrap());
    let user = |name: &str| Chat::User(name.parse().unwrap());
    for (line, chats, last) in [
        ("!h", vec![], 20),
        ("/history 5", vec![], 5),
        ("!h lobby", vec![lobby(), user("lobby")], 20),
        ("!h #lobby 1000", vec![lobby()], 1000),
        ("!h @bob 3", vec![user("bob")], 3),
        ("!h 20 7", vec![Chat::Group("20".parse().unwrap()), user("20")], 7),
    ] {
        let part = HistoryPart::Latest;
        assert_eq!(parsed(line), Command::History { chats, last, part }, "{line}");
    }
    let id = "000000000000000a.1-7";
    for (line, last, part) in [
        (format!("!h #lobby before {id}"), 20, HistoryPart::Before(id.parse().unwrap())),
        (format!("!h #lobby 5 after {id}"), 5, HistoryPart::After(id.parse().unwrap())),
    ] {
        assert_eq!(parsed(&line), Command::History { chats: vec![lobby()], last, part });
    }
    for line in ["!h lobby before 7", "!h lobby 5 6 before 000000000000000a.1-7"] {
        assert_eq!(refused(line.as_bytes()).0, ErrorCode::BadCommand, "{line}");
    }
    for line in ["!h 0", "!h lobby 1001", "!h lobby x", "!h lobby 5 6"] {
        assert_eq!(refused(line.as_bytes()).0, ErrorCode::BadCommand, "{line}");
    }
    assert_eq!(refused(b"!h a/b").0, ErrorCode::BadName);
}

#[test]
fn replies_and_texts_with_line_breaks_name_their_receiver() {
    let parsed = |line: &str| parse(InputText::Whole(line.as_bytes())).unwrap();
    let bob = MessageRef::LatestOf("bob".parse().unwrap());
    let reply = |group, to| Command::Reply { group, to, text: "yes,  at eight".into() };
    assert_eq!(parsed("!re @bob yes,  at eight "), reply(None, bob));
    let id = MessageRef::Id("0123456789abcdef.0-1".parse().unwrap());
    let line = "!re #lobby 0123456789abcdef.0-1  yes,  at eight";
    assert_eq!(parsed(line), reply(Some("lobby".parse().unwrap()), id));
    let two = |group| Command::Send { group, text: "a\nb\u{fffd}".into() };
    assert_eq!(parsed(r#"!text "a\nb\u001b""#), two(None));
    assert_eq!(parsed(r#"!text #lobby "a\r\nb\u001b\n""#), two(Some("lobby".parse().unwrap())));
    let id = "00000000000000ab.0-1";
    assert_eq!(parsed(&format!(r#"!text {id} "a\nb""#)), parsed(&format!("!re {id} a\nb")));
    for line in ["!re", "!re bob", "!re b/b x", "!re #lobby bob", "!text a", "!text \"\\n\"", "!text \"a"] {
        assert_eq!(refused(line.as_bytes()).0, ErrorCode::BadCommand, "{line}");
    }
}

#[test]
fn help_lists_the_commands_or_shows_one_with_an_example() {
    let Command::Help { topic: None, text } = parsed("!help") else { panic!() };
    for usage in ["!j GROUP", "!w GROUP", "!p USER text", "!g ", "!lm ", "!e ", "!q ", "!!x"] {
        assert!(text.contains(usage), "{usage}");
    }
    for line in ["!help j", "!help !join", "/help /j"] {
        let Command::Help { topic: Some("j"), text } = parsed(line) else { panic!("{line}") };
        assert!(text.contains("example: !j lobby") && text.ends_with("also: !join, !create"), "{text}");
    }
    let Command::Help { text, .. } = parsed("!help why") else { panic!() };
    assert!(text.ends_with("example: !why"), "{text}");
}

#[test]
fn a_message_of_the_largest_size_is_taken_and_one_byte_more_is_not() {
    let largest = "x".repeat(MESSAGE_MAX);
    assert_eq!(parsed(&largest), send(&largest));
    assert_eq!(parsed(&format!("/{}", "/".repeat(MESSAGE_MAX))), send(&"/".repeat(MESSAGE_MAX)));
    assert_eq!(parsed(&format!("//{largest}")), refuse(too_long()));
    assert_eq!(refused(format!("{largest}x").as_bytes()).0, ErrorCode::TooLong);
    assert_eq!(refused("\u{1}".repeat(MESSAGE_MAX / 2).as_bytes()).0, ErrorCode::TooLong);
    let name = "b".repeat(50);
    for before in [format!("!msg {name} "), format!(">> {name}: ")] {
        let Command::Private { text, .. } = parsed(&(before.clone() + &largest)) else { panic!() };
        assert_eq!(text, largest);
        assert_eq!(parsed(&format!("{before}{largest}x")), refuse(too_long()));
    }
    assert_eq!(parse(InputText::TooLong(b"xx")), Some(refuse(too_long())));
}

#[test]
fn bytes_that_are_no_text_are_refused() {
    for line in [&b"\xff\xfe"[..], b"!j \xc3", b"ab\xed\xa0\x80"] {
        assert_eq!(refused(line).0, ErrorCode::BadText);
    }
}

#[test]
fn other_spellings_mean_the_same() {
    for (line, usual) in [
        ("!q lobby", "!q"),
        ("/quit see you", "!q"),
        ("!lg", "!g"),
        ("\u{feff}!p bob psst\r\r", "!p bob psst"),
        ("!j ops Total", "!j ops total"),
        ("!j ops:TOTAL", "!j ops total"),
        ("!j decury:total", "!j decury total"),
        ("!j \"ops\"\u{200e}", "!j ops"),
        ("!j --Secret ops", "!j ops --secret"),
        ("!j ops \u{2014}secret", "!j ops --secret"),
        ("!keep ON ops", "!keep ops on"),
        ("!progress Off", "!progress off"),
        ("!fault CLEAR", "!fault clear"),
        ("!fault From=Ann,Delay=5MS", "!fault from=ann,delay=5ms"),
        ("!export ShiViz a.log", "!export shiviz a.log"),
        ("!u a* After @bob", "!u a* after bob"),
        ("!h ops Before 000000000000000a.1-7", "!h ops before 000000000000000a.1-7"),
        (">> bob\u{ff1a}psst", "!p bob psst"),
    ] {
        assert!(!matches!(parsed(usual), Command::Refuse { .. } | Command::RefuseJoin { .. }), "{usual}");
        assert_eq!(parsed(line), parsed(usual), "{line}");
    }
    assert_eq!(parsed("!notify ALL"), Command::Notify { of: Alerts::All, chat: None });
    for (line, chat) in
        [("!notify off camp", "#camp"), ("!notify #camp off", "#camp"), ("!notify @bob off", "@bob")]
    {
        assert_eq!(parsed(line), Command::Notify { of: Alerts::Off, chat: chat.to_owned().try_into().ok() });
    }
}

#[test]
fn a_command_with_stray_characters_is_neither_run_nor_sent() {
    for (line, cause) in [
        (" !p bob psst", "white space"),
        ("\u{a0}/msg bob psst", "white space"),
        ("\t>> bob: psst", "white space"),
        ("\n!p bob psst", "white space"),
        ("\u{200b}!q", "invisible"),
        ("!p\u{200e} bob psst", "invisible"),
        ("\"!p bob it's me\" ", "quotation marks"),
        ("\\!p bob psst", "backslash"),
        ("\u{ff01}p bob psst", "unusual"),
        ("\u{ef}\u{bb}\u{bf}!p bob psst", "unusual"),
        ("\0!\0p\0 \0b\0", "a zero byte"),
        ("hello\r!p bob psst", "line break"),
    ] {
        let Command::Refuse { code, text } = parsed(line) else { panic!("{line:?}") };
        assert!(code == ErrorCode::LooksLikeCommand && text.to_string().contains(cause), "{line:?}: {text}");
    }
}

#[test]
fn a_refusal_says_whether_the_line_may_be_meant_to_change_the_group() {
    let changes =
        ["!j", "!w", "!w @b/b", " !j ops", "! j ops", "!jops", "!w#ops", "!k ops", "/jion ops", "!swich ops"];
    for line in changes.into_iter().chain([" !jion ops", "!oin ops", "'!w ops'", "hi\r!j ops"]) {
        assert!(matches!(parsed(line), Command::RefuseJoin { .. }), "{line}");
    }
    for line in
        [InputText::Whole(b"!j caf\xe9"), InputText::Whole(b"\xa0!w ops"), InputText::TooLong(b"!j xx")]
    {
        assert!(matches!(parse(line), Some(Command::RefuseJoin { .. })), "{line:?}");
    }
    for line in
        ["!hlep", "!who", "/me waves", "/* a comment */", "! watch out", "/tmp", "!x", "!p bob", "!lm a/b"]
    {
        assert!(matches!(parsed(line), Command::Refuse { .. }), "{line}");
    }
}

#[test]
fn an_invitation_is_sent_only_to_a_named_receiver() {
    let to_ops =
        |key| Invitation::new(Incarnation(1), ("ops".parse().unwrap(), Order::Total, key), &[], None);
    let (open, secret) = (to_ops(None).to_string(), to_ops(Some(GroupKey::from_bytes([7; 32]))).to_string());
    let closed = Invitation { tracker: "192.0.2.1:7400".parse().ok(), ..to_ops(None) }
        .with_tracker_token("sesame".parse().ok());
    for (line, ends_group) in [
        (format!("come to {closed}"), false),
        (open.clone(), true),
        (format!("node '{open}'"), true),
        (format!(" !j {secret}"), true),
        (format!("!!j {secret}"), true),
        (secret[7..].to_owned(), true),
        (format!("join us at {}", &secret[..60]), true),
        (format!("join us at {secret}!"), false),
    ] {
        let (code, text) = refused(line.as_bytes());
        assert!(code == ErrorCode::LooksLikeInvitation && !text.contains(&secret[7..30]), "{line}: {text}");
        assert_eq!(parsed(&line).changes_group(), ends_group, "{line}");
    }
    assert_eq!(parsed(&format!("come to {open}")), send(&format!("come to {open}")));
    assert!(matches!(parsed(&format!("!p bob {secret}")), Command::Private { .. }));
    assert!(matches!(parsed(&format!("!p #lobby {secret}")), Command::Send { .. }));
    assert_eq!(
        parsed(&format!("!j \"{} {}\".", &secret[..72], &secret[72..])),
        parsed(&format!("!j {secret}"))
    );
}

#[test]
fn a_path_stays_as_it_was_typed() {
    for path in ["'my  file.txt'", "my\\ file\\ ", "\u{202a}~/a\u{202c}", "\"$HOME/a\"", "file:///a%20b"] {
        let Command::SendFile { path: sent, .. } = parsed(&format!("!send bob  {path} \r")) else { panic!() };
        assert_eq!(sent.to_str(), Some(path));
        assert_eq!(
            parsed(&format!("!accept 2 {path}")),
            Command::AcceptFile { number: Some(2), path: Some(sent.clone()) }
        );
        assert_eq!(
            parsed(&format!("!export shiviz {path}")),
            Command::Export {
                chat: None,
                format: crate::records::journal_record::ExportFormat::Shiviz,
                path: sent
            }
        );
    }
}

#[test]
fn an_open_conversation_takes_the_place_of_the_current_group() {
    let (ops, bob) = (Chat::Group("ops".parse().unwrap()), Chat::User("bob".parse().unwrap()));
    let id = "000000000000000a.1-7";
    for (line, chat, reply_to, named) in [
        ("  one\n\n  two", ops, None, "!p #ops   one\n\n  two".to_owned()),
        ("!!q", bob, None, "!p bob !q".to_owned()),
        ("  one\ntwo", ops, id.parse().ok(), format!("!re #ops {id}   one\ntwo")),
        ("!text \"  one\"", ops, None, "!p #ops   one".to_owned()),
        ("/part", ops, None, "!e ops".to_owned()),
        ("!lm attic", ops, None, "!lm attic".to_owned()),
        ("!h", bob, None, "!h @bob".to_owned()),
        (" !p bob psst", ops, None, " !p bob psst".to_owned()),
    ] {
        assert_eq!(parse_in(line, chat, reply_to, &Names::default()), Some(parsed(&named)), "{line}");
    }
}

proptest! {
    #![proptest_config(seeded(512))]

    #[test]
    fn any_line_gets_a_message_that_is_safe_or_an_error_of_one_line(line in "(?s)([!/]|>>)?[a-z]{0,6} ?.{0,40}") {
        match parse(InputText::Whole(line.as_bytes())) {
            Some(Command::Refuse { text, .. } | Command::RefuseJoin { text, .. }) => prop_assert_eq!(crate::sanitise(&text.to_string()).into_owned(), text.to_string()),
            Some(Command::Send { text, .. } | Command::Private { text, .. }) => {
                prop_assert!(str::from_utf8(&text).unwrap().split('\n').all(|line| crate::sanitise(line) == line));
            }
            _ => {}
        }
    }

    #[test]
    fn plain_text_is_sent_unchanged(line in "[ \t]{0,4}[\\p{L}0-9][\\PC&&[^\u{2028}\u{2029}]]{0,60}") {
        prop_assert_eq!(parsed(&line), send(&line));
    }

    #[test]
    fn a_known_command_never_becomes_text_for_the_group(
        stray in "[ \t\r\u{a0}\u{3000}\u{feff}\u{200b}\u{202a}\u{1b}\0]{0,4}",
        sign in "[!/\u{ff01}]",
        name in prop::sample::select(command_table::names().filter(|name| *name != "text").collect::<Vec<_>>()),
        rest in "( \\PC{0,30})?",
    ) {
        let is_text = matches!(parsed(&format!("{stray}{sign}{name}{rest}")), Command::Send { group: None, .. });
        prop_assert!(!is_text);
    }
}

fn names(people: &[(&str, &str)]) -> Names {
    let mut names = Names::default();
    for (login, name) in people {
        names.set(login.parse().unwrap(), name.parse().ok());
    }
    names
}

#[test]
fn a_display_name_works_wherever_a_command_names_a_user() {
    for (shown, typed) in [
        ("李明", "李明"),
        ("José", "@JOSE\u{301}"),
        ("Mary Ann", "Mary Ann"),
        ("Mary Ann", "\"mary ann\""),
        ("Sara", "Sara (u1)"),
    ] {
        let names = names(&[("u1", shown)]);
        for line in [
            "!p %  two  spaces",
            ">> %: hi",
            "!text % \"hi\"",
            "!w %",
            "/query %",
            "!re % yes",
            "!re #ops % yes",
            "!react % +1",
            "!info %",
            "!send % my map.pdf",
            "!h % 5",
            "!verify % 12 34",
            "!block %",
            "!unblock %",
            "!remove % ops",
            "!admin %",
            "!secret eve % bob",
        ] {
            let expected = parsed(&line.replace('%', "@u1"));
            assert!(!matches!(expected, Command::Refuse { .. } | Command::RefuseJoin { .. }), "{line}");
            let line = line.replace('%', typed);
            assert_eq!(parse_typed(&line, &names).unwrap(), expected, "{line}");
            assert_eq!(parse_script(InputText::Whole(line.as_bytes()), &names).unwrap(), expected, "{line}");
        }
    }
}

#[test]
fn no_display_name_catches_what_is_meant_for_others() {
    let as_eve = |name: &str| names(&[("bob", ""), ("ann", "Zoë"), ("eve", name)]);
    for (name, line) in [
        ("Bob", "!p Bob psst"),
        ("bob the", "!p \"bob\" the code"),
        ("bob\" the", "!p \"bob\" the code"),
        ("ops", "!w ops"),
        ("last", "!react last +1"),
        ("20", "!h 20"),
        ("hi", "!text \"hi\""),
    ] {
        assert_eq!(parse_typed(line, &as_eve(name)).unwrap(), parsed(line), "{line}");
    }
    for (name, line) in [("bob the", "!p bob the code"), ("Zoë", "!p Zoë psst")] {
        assert!(
            matches!(
                parse_typed(line, &as_eve(name)),
                Some(Command::Refuse { code: ErrorCode::BadName, .. })
            ),
            "{line}"
        );
    }
    for (name, line) in [("bob the", "!p bob the code"), ("stranger", "!p stranger psst")] {
        assert_eq!(parse_script(InputText::Whole(line.as_bytes()), &as_eve(name)).unwrap(), parsed(line));
    }
    let Some(Command::SendFile { chats, .. }) = parse_typed("!send ops a.pdf", &as_eve("ops")) else {
        panic!()
    };
    assert_eq!(chats, [Chat::Group("ops".parse().unwrap()), Chat::User("eve".parse().unwrap())]);
}

#[test]
fn last_is_the_latest_message_unless_it_is_a_login_name() {
    assert_eq!(parsed("!info last"), Command::Info { message: MessageRef::Last });
    let message = MessageRef::LatestOf("last".parse().unwrap());
    assert_eq!(parse_typed("!info last", &names(&[("last", "")])), Some(Command::Info { message }));
}

#[test]
fn a_title_keeps_its_last_emoji_whole_and_names_the_same_group() {
    for name in ["Family", "家族"] {
        let Command::Titled(title, join) = parsed(&format!("!j \"{name} ❤\u{fe0f}\"\u{200b}")) else {
            panic!()
        };
        assert_eq!(title.as_str(), format!("{name} ❤\u{fe0f}"));
        assert_eq!(join.destination(), parsed(&format!("!j {name} ❤")).destination());
    }
}

#[test]
fn a_person_gets_a_hint_for_a_habit_from_elsewhere() {
    for (line, hint) in [
        ("!j vote isis", "called total"),
        ("!j vote:ISIS", "called total"),
        ("!j town vote abcast --secret", "called total"),
        ("!j #vote vector", "called causal"),
        ("!j #vote totl", "must be fifo, causal, total or safe"),
        ("!j camp secret", "takes --secret"),
        ("/join #foo,#bar", "one group at a time"),
        ("/join #foo #bar", "one group at a time"),
        ("/join #room hunter2", "no passwords"),
        ("/join #room hunter2 total", "no passwords"),
    ] {
        let text = match parse_typed(line, &Names::default()).unwrap() {
            Command::UnlessNew(text, _) | Command::RefuseJoin { text, .. } => text.to_string(),
            other => panic!("{line}: {other:?}"),
        };
        assert!(text.contains(hint) && !text.contains("hunter2"), "{line}: {text}");
    }
    for line in ["!j isis", "!j \"vote isis\"", "!j summer camp", "!j #vote total --secret"] {
        assert_eq!(parse_typed(line, &Names::default()), Some(parsed(line)), "{line}");
        assert_eq!(parsed(line).refusal(), None, "{line}");
    }
}

#[test]
fn a_script_gets_no_hint_in_the_place_of_its_group() {
    for name in ["school uniform", "top secret", "#room hunter2", "#foo,#bar"] {
        assert_eq!(parsed(&format!("!j {name}")), parsed(&format!("!j \"{name}\"")));
        assert_eq!(parsed(&format!("!j {name}")).refusal(), None);
    }
    assert_eq!(parsed("!j vote:isis").refusal(), Some(ErrorCode::BadName));
}

#[test]
fn the_original_of_a_file_is_asked_for_before_or_after_its_path() {
    let sent = |line: &str| match parsed(line) {
        Command::SendFile { path, is_original, .. } => (path.display().to_string(), is_original),
        other => panic!("{other:?}"),
    };
    for line in
        ["!send --original bob my a.jpg", "!send bob --original my a.jpg", "!send bob my a.jpg --original"]
    {
        assert_eq!(sent(line), ("my a.jpg".to_owned(), true));
    }
    assert_eq!(sent("!send bob a--original"), ("a--original".to_owned(), false));
}
