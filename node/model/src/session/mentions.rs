//! Finds the user's name in messages, for the terminal and the page.

use decury::base::id::UserName;
use unicode_normalization::char::is_combining_mark;

use crate::base::fold::fold_case;
use crate::base::key_tags;
use crate::messages::markup::words::{is_latin, is_unspaced};
use crate::messages::markup::{self, Style};
use crate::{AlertRules, Alerts, Arrival, DisplayName, Names, Origin, SessionEvent, Text};

/// This node's user, under the names by which others address them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Me {
    login: Option<UserName>,
    display: Option<DisplayName>,
    /// The mark of the user's key.
    mark: Option<u32>,
    /// These tell the mention of another key from a number.
    names: Names,
}

impl Me {
    /// Looks the user's display name up. There is no login name before the node is ready.
    pub fn new(login: Option<UserName>, names: &Names) -> Me {
        let display = login.and_then(|login| names.shown().get(&login)).map(DisplayName::chosen);
        Me { login, display, mark: login.and_then(|login| names.mark(login)), names: names.of_users() }
    }

    /// Whether this is that user.
    pub fn is(&self, user: UserName) -> bool {
        self.login == Some(user)
    }

    /// Whether another user's message names this one.
    pub fn is_mentioned(&self, from: UserName, text: &Text) -> bool {
        if self.is(from) {
            return false;
        }
        let words = if markup::applies_to(text) { text.safe() } else { text.caption().into() };
        self.is_named_in(&words)
    }

    fn is_named_in(&self, words: &str) -> bool {
        if key_tags::find(words).any(|(_, mark)| self.mark == Some(mark)) {
            return true;
        }
        let rest = key_tags::replaced(words, |_, mark| self.names.knows_mark(mark).then(String::new));
        let marked = self.login.zip(self.mark).map(|(login, mark)| login.marked(mark));
        let mut logins = self.login.map(UserName::unmarked).into_iter().chain(marked);
        logins.any(|login| mentions(&rest, login.as_str()))
            || self.display.as_ref().is_some_and(|name| mentions(&rest, name.as_str()))
            || self.is_called_by_first_name(&rest)
    }

    /// Whether a text has `@` and the first word of the user's name, which no one else has.
    fn is_called_by_first_name(&self, words: &str) -> bool {
        let Some((first, _)) = self.display.as_ref().and_then(|name| name.as_str().split_once(' ')) else {
            return false;
        };
        if !words.contains(['@', '\u{ff20}']) || !mentions(words, &format!("@{first}")) {
            return false;
        }
        let begins_so =
            |name: &DisplayName| name.as_str().split(' ').next().map(fold_case) == Some(fold_case(first));
        let bearers = self.names.shown().iter().filter(|(_, name)| begins_so(name)).map(|(user, _)| *user);
        bearers.chain(self.names.called(first)).all(|user| self.is(user))
    }
}

/// Returns what to write after an `@` for one of these members, if the name that is `shown` would also mention another one.
pub fn exact(user: UserName, shown: &str, members: &[UserName], names: &Names) -> Option<String> {
    let is_meant = |other: &UserName| *other != user && Me::new(Some(*other), names).is_named_in(shown);
    if !members.iter().any(is_meant) {
        return None;
    }
    let Me { display, mark, .. } = Me::new(Some(user), names);
    let by_display = display.and_then(|name| key_tags::tagged(name.as_str(), mark?));
    by_display.or_else(|| key_tags::tagged(user.unmarked().as_str(), mark?))
}

/// Whether the user wants to hear of a message.
pub fn is_wanted(rules: &AlertRules, me: &Me, Arrival { chat, message, .. }: &Arrival) -> bool {
    match rules.of(*chat) {
        Alerts::Off => false,
        Alerts::Mentions if chat.group().is_some() => me.is_mentioned(message.from, &message.text),
        Alerts::Mentions | Alerts::All => !me.is(message.from),
    }
}

/// Whether a terminal's bell rings for an event. History comes in batches, for which only the desktop has a summary.
pub fn rings(rules: &AlertRules, me: &Me, event: &SessionEvent) -> bool {
    let SessionEvent::Message(arrival) = event else { return false };
    !matches!(arrival.origin, Origin::CaughtUp | Origin::Synced { is_fresh: false })
        && is_wanted(rules, me, arrival)
}

/// Whether a text has this name as a word of its own, outside of links.
///
/// A letter of another script begins another word. Many languages put no space there.
fn mentions(text: &str, name: &str) -> bool {
    let name: &str = &fold_case(name);
    let Some((first, last)) = name.chars().next().zip(name.chars().next_back()) else { return false };
    // A single Chinese character is a part of many words.
    let is_short = name.len() == first.len_utf8() && is_unspaced(first);
    let has_name = |text: &str| {
        let text = fold_case(text);
        text.match_indices(name).any(|(at, _)| {
            let (before, after) = (&text[..at], &text[at + name.len()..]);
            // `ann~7f3a91c2` is another user.
            let is_marked = after.strip_prefix('~').is_some_and(|mark| mark.starts_with(is_latin));
            let continues =
                after.starts_with(is_combining_mark) || is_joined(last, after.chars()) || is_marked;
            let is_inside = is_short
                && !before.ends_with('@')
                && (before.ends_with(is_unspaced) || after.starts_with(is_unspaced));
            !continues && !is_inside && !is_joined(first, before.chars().rev())
        })
    };
    let is_meant =
        |part: markup::StyledPart| !part.styles.contains(&Style::Link) && has_name(&text[part.range]);
    fold_case(text).contains(name) && markup::parts(text).into_iter().any(is_meant)
}

/// Whether the neighbours of the character at a name's edge make the name a part of a longer word.
fn is_joined(edge: char, mut neighbours: impl Iterator<Item = char>) -> bool {
    let is_latin_name = edge.is_ascii() || is_latin(edge);
    let continues = |c: char| {
        c.is_alphanumeric() && !is_unspaced(c) && !is_unspaced(edge) && is_latin(c) == is_latin_name
    };
    match neighbours.next() {
        Some('-') => neighbours.next().is_some_and(continues),
        next => next.is_some_and(|c| c == '_' || continues(c)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_counts_only_as_a_whole_word() {
        for text in ["ann", "Ann, are you there?", "ask @ann!", "anna and ann", "_ann_", "ann- look", "Ann's"]
        {
            assert!(mentions(text, "ann"), "{text}");
        }
        for text in
            ["", "anna", "joann", "ann_2", "mary-ann", "\u{e4}ann", "ann~7f3a91c2", "http://a.org/ann"]
        {
            assert!(!mentions(text, "ann"), "{text}");
        }
    }

    #[test]
    fn a_chosen_member_is_the_only_one_who_is_mentioned() {
        let [first, second, ann, mary] =
            ["tom", "tom~02020202", "ann", "mary"].map(|name| name.parse().unwrap());
        let mut names = Names::default();
        for (user, byte) in [(first, 1), (second, 2), (ann, 3), (mary, 4)] {
            names.set_key(user, decury::identity::UserKey([byte; 32]));
        }
        names.set(mary, "Mary Ann".parse().ok());
        let members = [first, second, ann, mary];
        let meant = |text: &str| {
            Vec::from_iter(members.into_iter().filter(|&user| Me::new(Some(user), &names).is_named_in(text)))
        };
        for (user, shown) in [(first, "tom"), (second, "tom (2)"), (mary, "Mary Ann")] {
            assert_eq!(meant(&format!("ask @{}!", exact(user, shown, &members, &names).unwrap())), [user]);
        }
        assert_eq!(exact(ann, "ann", &members, &names), None);
        assert_eq!(meant("tom~02020202: hello"), [second]);
        assert_eq!(meant("tom, hello"), [first, second]);
        for text in ["@ann please check order #20260104", "@ann see order#20260104", "@ann#deadbeef"] {
            assert_eq!(meant(text), [ann], "{text}");
        }
    }

    #[test]
    fn a_first_name_with_a_sign_mentions_its_only_bearer() {
        let [stone, miller] = ["bob-stone", "bob-miller"].map(|name| name.parse().unwrap());
        let mut names = Names::default();
        names.set(stone, "Bob Stone".parse().ok());
        let texts = ["@Bob, look", "你好@bob", "Bob, look", "@Bobby", "mail@bob.org"];
        assert_eq!(
            texts.map(|text| Me::new(Some(stone), &names).is_named_in(text)),
            [true, true, false, false, false]
        );
        names.set(miller, "Bob Miller".parse().ok());
        assert!(!Me::new(Some(stone), &names).is_named_in("@Bob, look"));
    }

    #[test]
    fn a_name_is_found_in_all_scripts() {
        for text in ["annさん、元気?", "你好ann你在吗", "ann님", "สวัสดีannครับ", "תודה ל-ann", "وann", "ＡＮＮ"]
        {
            assert!(mentions(text, "ann"), "{text}");
        }
        for text in ["a\u{308}ann", "ann\u{303}", "ann\u{332}", "année", "ｊｏａｎｎ"] {
            assert!(!mentions(text, "ann"), "{text}");
        }
    }

    #[test]
    fn a_display_name_is_a_mention_in_any_script() {
        for (name, text, is_mention) in [
            ("José", "José, dinner", true),
            ("José", "JOSE\u{301}!", true),
            ("José", "u1, dinner", true),
            ("José", "Josée", false),
            ("李明", "@李明", true),
            ("李明", "请李明来", true),
            ("明", "明天见", false),
            ("明", "@明你好", true),
            ("Mary Ann", "ask mary ann", true),
            ("Mary Ann", "Mary Anne", false),
            ("Ян", "ян, привет", true),
            ("Ян", "январь", false),
            ("Мар'яна", "Мар\u{2019}яна, привіт", true),
            ("Мар\u{2019}яна", "Мар\u{2bc}яна, привіт", true),
            ("Νίκος", "ΝΊΚΟΣ", true),
        ] {
            let me = Me { login: "u1".parse().ok(), display: name.parse().ok(), ..Me::default() };
            assert_eq!(
                me.is_mentioned("bob".parse().unwrap(), &Text::plain(text.into())),
                is_mention,
                "{text}"
            );
        }
    }
}
