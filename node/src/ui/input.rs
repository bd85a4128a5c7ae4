//! Parses input lines into commands, for every front end.
//!
//! A line that begins with `!` or `/` is a command. Any other line is text for the current group, as are a path such
//! as `/etc/hosts` and every pasted line. A line from a page may have line breaks, which remain. This module also
//! removes unsafe characters from the text. An invalid line becomes [`Command::Refuse`], so that its answer keeps its
//! place among the others.

use bytes::Bytes;
use decury::base::id::UserName;
use decury::base::limits::MESSAGE_MAX;

use super::arguments::{self, CommandError, sanitised_lines, too_long};
use super::command_table;
use super::line_reader::InputText;
use crate::session::{Command, ErrorCode, Invitation};

/// Parses a line of input. Returns `None` if the line is empty.
pub fn parse(line: InputText<'_>) -> Option<Command> {
    understand(line, |line| match line.as_bytes() {
        [b'!', b'!', ..] | [b'/', b'/', ..] => send(&line[1..]),
        [b'/', ..] if command_table::is_path(&line[1..]) => send(line),
        [sign @ (b'!' | b'/'), ..] => command_table::parse(char::from(*sign), &line[1..])
            .unwrap_or_else(|error| refuse_command(line, error)),
        [b'>', b'>', ..] => addressed(&line[2..]).unwrap_or_else(refuse),
        _ => send(line),
    })
}

/// Parses a pasted line. It is always text, for the current group or for `to`.
pub fn parse_pasted(line: InputText<'_>, to: Option<UserName>) -> Option<Command> {
    understand(line, |line| match to {
        Some(to) => arguments::private_to(to, line).unwrap_or_else(refuse),
        None => send(line),
    })
}

/// Removes unsafe characters from a line and parses it. Rejects a line that is too long or no text.
fn understand(line: InputText<'_>, meaning: impl FnOnce(&str) -> Command) -> Option<Command> {
    let line = match line {
        InputText::Whole(line) => line.strip_suffix(b"\r").unwrap_or(line),
        InputText::TooLong => return Some(refuse(too_long())),
    };
    let Ok(line) = std::str::from_utf8(line) else {
        return Some(refuse((
            ErrorCode::BadText,
            "the line is not valid UTF-8; message not sent".to_owned(),
        )));
    };
    if line.trim().is_empty() {
        return None;
    }
    Some(meaning(&sanitised_lines(line)))
}

fn send(text: &str) -> Command {
    if text.len() > MESSAGE_MAX {
        return refuse(too_long());
    }
    Command::Send { group: None, text: Bytes::copy_from_slice(text.as_bytes()) }
}

/// Parses the rest of a line that started with `>>`.
fn addressed(line: &str) -> Result<Command, CommandError> {
    let wrong = |reason: &str| (ErrorCode::BadCommand, format!("{reason}; usage: >> USER: text"));
    let (user, text) = line.split_once(':').ok_or_else(|| wrong("missing colon"))?;
    let text = text.strip_prefix(char::is_whitespace).unwrap_or(text);
    match (user.trim(), text.trim()) {
        ("", _) => Err(wrong("no user given")),
        (_, "") => Err(wrong("no text given")),
        (user, _) => arguments::private(user, text),
    }
}

/// Refuses a command. If it has an invitation or `--secret`, the next lines must not go to the current group.
fn refuse_command(line: &str, (code, text): CommandError) -> Command {
    let is_secret = |word: &str| word == "--secret" || Invitation::is_meant(word);
    match line.split_whitespace().any(is_secret) {
        true => Command::RefuseJoin { code, text },
        false => Command::Refuse { code, text },
    }
}

fn refuse((code, text): CommandError) -> Command {
    Command::Refuse { code, text }
}

#[cfg(test)]
mod tests {
    use decury::base::id::Incarnation;
    use decury::order::Order;

    use super::*;
    use crate::session::{Chat, FaultChange, HistoryPart, MessageRef};

    fn parsed(line: &str) -> Command {
        parse(InputText::Whole(line.as_bytes())).unwrap()
    }

    fn refused(line: &[u8]) -> (ErrorCode, String) {
        match parse(InputText::Whole(line)) {
            Some(Command::Refuse { code, text } | Command::RefuseJoin { code, text }) => (code, text),
            other => panic!("not refused: {other:?}"),
        }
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
        for line in [&format!("!j {invitation}x"), "!j no/name --secret"] {
            assert!(matches!(parsed(line), Command::RefuseJoin { .. }), "{line}");
        }
        let (code, text) = refused(&format!("!j {invitation}x").into_bytes());
        assert!(code == ErrorCode::BadCommand && text.contains("copy all of it"), "{text}");
        assert!(
            refused(format!("!j {invitation} total").as_bytes()).1.contains("unexpected argument: total")
        );
    }

    #[test]
    fn commands_are_understood_in_all_their_spellings() {
        let lobby = "lobby".parse().unwrap();
        let ann_is_cut = "from=ann,cut".parse().unwrap();
        let join = |order| Command::Join { group: lobby, order };
        let send_file = |name: &str, path: &str| {
            let (group, user) = (name.trim_start_matches('#').parse().unwrap(), name.parse().ok());
            let chats = [Chat::Group(group)].into_iter().chain(user.map(Chat::User)).collect();
            Command::SendFile { chats, path: path.into() }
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
            (" !j lobby", " !j lobby"),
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
    fn a_pasted_line_is_text_whatever_it_begins_with() {
        for line in ["!q", "/home/ann/notes.txt", "/q", ">> bob: hello", "!!", "plain"] {
            let whole = InputText::Whole(line.as_bytes());
            assert_eq!(parse_pasted(whole, None), Some(send(line)));
            let (to, text) = ("bob".parse().unwrap(), Bytes::from(line));
            assert_eq!(parse_pasted(whole, Some(to)), Some(Command::Private { to, text }));
        }
        assert_eq!(parse_pasted(InputText::Whole(b"  "), None), None);
        assert!(matches!(parse_pasted(InputText::Whole(b"\xff"), None), Some(Command::Refuse { .. })));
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
            ("!p b/b hello", ErrorCode::BadName, "invalid user name b/b: a name has 1 to 50 letters"),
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
            ("!j lobby sorted", ErrorCode::BadCommand, "the order must be fifo, causal, total or safe"),
            ("!j lobby fifo now", ErrorCode::BadCommand, "unexpected argument: now"),
            ("!j a/b", ErrorCode::BadName, "1 to 50 letters"),
            ("!j grüße", ErrorCode::BadName, "1 to 50 letters"),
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
            ("!q now", ErrorCode::BadCommand, "usage: !q"),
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
        let words = vec!["train".to_owned(), "grün".to_owned()];
        assert_eq!(parsed("!find Train  GRÜN "), Command::Find { words });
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
        for line in ["!re", "!re bob", "!re b/b x", "!re #lobby bob", "!text a", "!text \"\\n\"", "!text \"a"]
        {
            assert_eq!(refused(line.as_bytes()).0, ErrorCode::BadCommand, "{line}");
        }
    }

    #[test]
    fn unknown_commands_are_refused_by_name() {
        for line in ["/lab x", "!lab"] {
            let (code, text) = refused(line.as_bytes());
            assert_eq!(code, ErrorCode::NotInThisVersion, "{line}");
            assert!(text.ends_with("is not available in this version"), "{line}: {text}");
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
        let Command::Help { topic: Some("lab"), text } = parsed("!help lab") else { panic!() };
        assert!(text.contains("not available in this version"));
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
        assert_eq!(parse(InputText::TooLong), Some(refuse(too_long())));
    }

    #[test]
    fn bytes_that_are_no_text_are_refused() {
        for line in [&b"\xff\xfe"[..], b"!j \xc3", b"ab\xed\xa0\x80"] {
            assert_eq!(refused(line).0, ErrorCode::BadText);
        }
    }
}
