//! The languages of the page. Everything else, from JSON to the terminal UI, is English.
//!
//! The code keeps its English, which is the key into a gettext catalogue. So a changed text loses its stale translation by itself.

mod catalogue;

use std::borrow::Cow;
use std::fmt;
use std::sync::OnceLock;

use catalogue::Catalogue;
pub use catalogue::{fields, is_sound};

/// Each language with its tag, its catalogue, and which of a text's forms belongs to a count.
static TRANSLATIONS: [Translation; 4] = [
    Translation::new("de", include_str!("../../po/de.po"), |count| usize::from(count != 1)),
    Translation::new("es", include_str!("../../po/es.po"), |count| usize::from(count != 1)),
    Translation::new("uk", include_str!("../../po/uk.po"), east_slavic_form),
    Translation::new("zh", include_str!("../../po/zh.po"), |_| 0),
];

/// Lets a test find text that no catalogue has: it is English in brackets, and 40 % longer. Only debug builds have it.
static PSEUDO: Translation =
    Translation::new(Language::PSEUDO, include_str!("../../po/decury.pot"), english_form);

fn english_form(count: u64) -> usize {
    usize::from(count != 1)
}

fn east_slavic_form(count: u64) -> usize {
    match (count % 100, count % 10) {
        (11..=14, _) => 2,
        (_, 1) => 0,
        (_, 2..=4) => 1,
        _ => 2,
    }
}

struct Translation {
    tag: &'static str,
    source: &'static str,
    form: fn(u64) -> usize,
    /// It is parsed when its first reader comes.
    catalogue: OnceLock<Catalogue>,
}

impl Translation {
    const fn new(tag: &'static str, source: &'static str, form: fn(u64) -> usize) -> Translation {
        Translation { tag, source, form, catalogue: OnceLock::new() }
    }

    fn catalogue(&self) -> &Catalogue {
        let parse = if self.tag == Language::PSEUDO { Catalogue::pseudo } else { Catalogue::parse };
        // The files are part of the program, and a test parses each of them.
        self.catalogue.get_or_init(|| parse(self.source).unwrap_or_default())
    }
}

/// The language of a reader.
#[derive(Clone, Copy, Default)]
pub struct Language(Option<&'static Translation>);

impl Language {
    /// That of the code, and of every client that names none.
    pub const ENGLISH: Language = Language(None);

    /// The tag of the made-up language for tests.
    pub const PSEUDO: &str = "en-xa";

    /// Returns the languages that a person can choose.
    pub fn all() -> impl Iterator<Item = Language> {
        [Language::ENGLISH].into_iter().chain(TRANSLATIONS.iter().map(|it| Language(Some(it))))
    }

    /// Returns the language of a tag such as `de-AT`, if Decury has it.
    pub fn of(tag: &str) -> Option<Language> {
        if cfg!(debug_assertions) && tag == Language::PSEUDO {
            return Some(Language(Some(&PSEUDO)));
        }
        let primary = tag.split(['-', '_']).next()?;
        Language::all().find(|language| language.tag().eq_ignore_ascii_case(primary))
    }

    /// Returns the best one for the elements of a header `Accept-Language`, such as `de-AT;q=0.8`.
    ///
    /// The crate `accept-language` would panic at some headers with `q=NaN`.
    pub fn preferred<'a>(elements: impl Iterator<Item = &'a str>) -> Language {
        let mut best = (0.0, Language::ENGLISH);
        let mut has_traditional = false;
        for element in elements {
            let (tag, weight) = element.split_once(';').unwrap_or((element, "q=1"));
            // Decury's Chinese is simplified. Browsers add a plain `zh` behind `zh-TW`.
            let tag = tag.trim().to_ascii_lowercase();
            let is_traditional = ["zh-hant", "zh-tw", "zh-hk", "zh-mo"].iter().any(|it| tag.starts_with(it));
            has_traditional |= is_traditional;
            if is_traditional || (has_traditional && tag == "zh") {
                continue;
            }
            let weight =
                weight.trim().strip_prefix(['q', 'Q']).and_then(|it| it.strip_prefix('=')?.parse().ok());
            if let (Some(language), Some(weight @ 0.0..=1.0_f32)) = (Language::of(&tag), weight)
                && weight > best.0
            {
                best = (weight, language);
            }
        }
        best.1
    }

    /// Returns its tag, as `<html lang>` has it.
    pub fn tag(self) -> &'static str {
        self.0.map_or("en", |translation| translation.tag)
    }

    /// Returns its gettext file.
    pub fn source(self) -> &'static str {
        self.0.map_or("", |translation| translation.source)
    }

    /// Returns all forms of a text's translation, unless there is no sound one.
    pub fn forms(self, english: &str) -> Option<&'static [String]> {
        self.0?.catalogue().get(english)
    }

    /// Returns the place among the forms that belongs to a count.
    pub fn form(self, count: u64) -> usize {
        self.0.map_or(english_form(count), |translation| (translation.form)(count))
    }

    /// Translates a text without a plural.
    pub fn text(self, english: &str) -> &str {
        self.forms(english).and_then(<[String]>::first).map_or(english, String::as_str)
    }

    /// Translates a text that English has in a singular and a plural.
    pub fn counted(self, english: [&str; 2], count: u64) -> &str {
        let translated = self.forms(english[0]).and_then(|forms| forms.get(self.form(count)));
        translated.map_or(english[english_form(count)], String::as_str)
    }
}

impl PartialEq for Language {
    fn eq(&self, other: &Language) -> bool {
        self.tag() == other.tag()
    }
}

impl Eq for Language {}

impl fmt::Debug for Language {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.tag())
    }
}

/// Keeps a text with right-to-left letters from reordering the sentence around it.
pub fn isolated(text: &str) -> Cow<'_, str> {
    let is_right_to_left = |c: char| {
        matches!(c, '\u{590}'..='\u{8ff}' | '\u{fb1d}'..='\u{fdff}' | '\u{fe70}'..='\u{fefc}')
            || matches!(c, '\u{10800}'..='\u{10fff}' | '\u{1e800}'..='\u{1efff}')
    };
    if text.contains(is_right_to_left) { format!("\u{2068}{text}\u{2069}").into() } else { text.into() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_browser_gets_its_best_language_or_english() {
        for (header, tag) in [
            ("de-AT", "de"),
            ("ZH-Hans-CN,en;q=0.5", "zh"),
            ("fr, es ; q=0.7, uk;q=0.8, en;q=0.1", "uk"),
            ("zh-TW,zh;q=0.9,en-US;q=0.8,en;q=0.7", "en"),
            ("zh-HK,zh-CN;q=0.9,zh;q=0.8,en;q=0.7", "zh"),
            ("zh-CN,zh;q=0.9,zh-TW;q=0.8", "zh"),
            ("en-GB,de", "en"),
            ("de;q=0,fr", "en"),
            ("de;q=NaN,es;q=7,uk;,;;,-,*", "en"),
            ("deutsch", "en"),
            ("", "en"),
        ] {
            assert_eq!(Language::preferred(header.split(',')).tag(), tag, "{header}");
        }
    }

    /// A test of the page compares this file with the browser's rules.
    #[test]
    fn the_forms_of_the_counts_up_to_200_are_on_record() {
        let forms = |it: Language| String::from_iter((0..=200).map(|count| it.form(count).to_string()));
        let lines = Language::all().map(|language| format!("{} {}\n", language.tag(), forms(language)));
        expect_test::expect_file!["../../../../tests/browser/plurals.txt"]
            .assert_eq(&String::from_iter(lines));
    }
}
