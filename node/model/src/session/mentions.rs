//! Decides whether a message is for the user. The bell, the desktop, the mark on a message and the count of mentions follow that.

use decury::base::id::UserName;
use unicode_normalization::char::is_combining_mark;
use unicode_segmentation::UnicodeSegmentation as _;

use crate::base::fold::fold_case;
use crate::base::key_tags;
use crate::messages::markup::words::{is_latin, is_unspaced};
use crate::messages::markup::{self, Style};
use crate::records::journal_record::HistoryEntry;
use crate::{Chat, DisplayName, Names, Text};

/// The words that call everyone, in each language of the page. They count whatever the reader's language is.
const EVERYONE: [&str; 8] = ["@all", "@everyone", "@alle", "@todos", "@todas", "@всі", "@усі", "@所有人"];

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

    /// Whether another user's message is private, calls this user or everyone, answers this user, or is pinned.
    ///
    /// Only a message that has its quote counts as an answer.
    pub fn is_for_me(&self, chat: Chat, message: &HistoryEntry, is_pinned: bool) -> bool {
        if self.is(message.from) || message.text.is_withdrawn() {
            return false;
        }
        let quoted = message.text.quote.as_ref().and_then(|quote| quote.said.as_ref());
        let answers_me = quoted.is_some_and(|(author, _)| self.is(*author));
        chat.user().is_some() || answers_me || is_pinned || self.is_called(message.from, &message.text)
    }

    /// Whether the words of another user call this one or everyone.
    pub fn is_called(&self, from: UserName, text: &Text) -> bool {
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
            || (has_sign(&rest) && EVERYONE.iter().any(|word| mentions(&rest, word)))
    }

    /// Whether a text has `@` and the first word of the user's name, which no one else has.
    fn is_called_by_first_name(&self, words: &str) -> bool {
        let Some((first, _)) = self.display.as_ref().and_then(|name| name.as_str().split_once(' ')) else {
            return false;
        };
        if !has_sign(words) || !mentions(words, &format!("@{first}")) {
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
    let call = format!("@{shown}");
    let is_meant = |other: &UserName| *other != user && Me::new(Some(*other), names).is_named_in(&call);
    if !members.iter().any(is_meant) {
        return None;
    }
    let Me { display, mark, .. } = Me::new(Some(user), names);
    let by_display = display.and_then(|name| key_tags::tagged(name.as_str(), mark?));
    by_display.or_else(|| key_tags::tagged(user.unmarked().as_str(), mark?))
}

fn has_sign(text: &str) -> bool {
    text.contains(['@', '\u{ff20}'])
}

/// Whether a text has this name as a word of its own, outside of links, and in a way that may mean a person.
///
/// "Ask May" and "may can you come" do, and "it may rain" doesn't. A missed call is worse than a false one.
fn mentions(text: &str, name: &str) -> bool {
    let name: &str = &fold_case(name);
    if name.is_empty() || !fold_case(text).contains(name) {
        return false;
    }
    let (folded, capitals) = as_read(text);
    folded.match_indices(name).any(|(at, _)| {
        let end = at + name.len();
        let word = Word { before: &folded[..at], name, after: &folded[end..] };
        let has_capital = capitals.iter().any(|place| (at..end).contains(place));
        word.is_whole() && (has_capital || word.is_call_without_capital())
    })
}

/// Returns a text without its markup, its links and its case, and the places at which it had capitals.
fn as_read(text: &str) -> (String, Vec<usize>) {
    let mut folded = String::new();
    let mut capitals = Vec::new();
    for part in markup::parts(text) {
        if part.styles.contains(&Style::Link) {
            folded.push(char::REPLACEMENT_CHARACTER);
            continue;
        }
        // Folding changes lengths, so each character is folded alone.
        for character in text[part.range].graphemes(true) {
            if character.starts_with(char::is_uppercase) {
                capitals.push(folded.len());
            }
            folded += &fold_case(character);
        }
    }
    (folded, capitals)
}

/// A place at which a folded text has a name.
struct Word<'a> {
    before: &'a str,
    name: &'a str,
    after: &'a str,
}

impl Word<'_> {
    fn edges(&self) -> (char, char) {
        let mut characters = self.name.chars();
        let first = characters.next().unwrap_or_default();
        (first, characters.next_back().unwrap_or(first))
    }

    /// Whether it is no part of a longer word. A letter of another script begins another word, with or without a space.
    fn is_whole(&self) -> bool {
        let Word { before, name, after } = *self;
        let (first, last) = self.edges();
        // A single Chinese character is a part of many words.
        let is_short = name.len() == first.len_utf8() && is_unspaced(first);
        let is_inside = is_short
            && !before.ends_with('@')
            && (before.ends_with(is_unspaced) || after.starts_with(is_unspaced));
        // `ann~7f3a91c2` is another user.
        let is_marked = after.strip_prefix('~').is_some_and(|mark| mark.starts_with(is_latin));
        let continues = after.starts_with(is_combining_mark) || is_joined(last, after.chars()) || is_marked;
        !continues && !is_inside && !is_joined(first, before.chars().rev())
    }

    fn is_call_without_capital(&self) -> bool {
        let Word { before, name, after } = *self;
        let (first, last) = self.edges();
        // Unicode has capitals for Georgian, but names are written without them.
        let has_case = |c: char| c.is_lowercase() && !matches!(c, '\u{10d0}'..='\u{10ff}');
        // Neither `mary-ann` nor `李明` is mistaken for an ordinary word.
        let could_be_word = name.chars().all(has_case);
        let is_first = !before.contains(char::is_alphanumeric);
        let is_alone = !before.trim_end_matches(' ').ends_with(|c| is_same_script(first, c))
            && !after.trim_start_matches(' ').starts_with(|c| is_same_script(last, c));
        before.ends_with('@') || !could_be_word || is_first || is_alone
    }
}

/// Whether a character could continue a word that has this one at its edge.
fn is_same_script(edge: char, c: char) -> bool {
    let is_latin_name = edge.is_ascii() || is_latin(edge);
    c.is_alphanumeric() && !is_unspaced(c) && !is_unspaced(edge) && is_latin(c) == is_latin_name
}

/// Whether the neighbours of the character at a name's edge make the name a part of a longer word.
fn is_joined(edge: char, mut neighbours: impl Iterator<Item = char>) -> bool {
    match neighbours.next() {
        Some('-') => neighbours.next().is_some_and(|c| is_same_script(edge, c)),
        next => next.is_some_and(|c| c == '_' || is_same_script(edge, c)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_counts_only_as_a_whole_word() {
        for text in ["ann", "Ann, are you there?", "ask @ann!", "Anna and Ann", "_ann_", "ann- look", "Ann's"]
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
    fn a_name_without_a_sign_needs_a_capital_the_beginning_or_punctuation() {
        for text in
            ["ask May", "may can you come", "👋 may look", "thanks, may!", "hello\nmay\nlook", "ask @may now"]
        {
            assert!(mentions(text, "May"), "{text}");
        }
        for text in ["It may rain", "it *may* rain", "come what may", "well, may it rain", "Maybe it may"] {
            assert!(!mentions(text, "May"), "{text}");
        }
        assert!(mentions("спитай Надію або Надія знає", "Надія") && !mentions("є надія на сонце", "Надія"));
        assert!(mentions("שאל את דנה עכשיו", "דנה") && mentions("ჰკითხე ნინო ახლა", "ნინო"));
    }

    #[test]
    fn the_words_for_everyone_call_each_reader() {
        let me = Me::new("ann".parse().ok(), &Names::default());
        for word in EVERYONE {
            assert!(me.is_named_in(&format!("listen {word}, now")), "{word}");
        }
        for text in ["@ALL", "请＠所有人注意", "@Всі"] {
            assert!(me.is_named_in(text), "{text}");
        }
        for text in ["all of you", "@allan", "mail@all.org", "https://a.org/@all"] {
            assert!(!me.is_named_in(text), "{text}");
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
            assert_eq!(me.is_called("bob".parse().unwrap(), &Text::plain(text.into())), is_mention, "{text}");
        }
    }
}
