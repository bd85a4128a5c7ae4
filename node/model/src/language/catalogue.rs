//! The translations of one language, from a gettext file.

use std::collections::{BTreeMap, BTreeSet};

use polib::message::MessageView;
use polib::po_file::{POParseError, parse_from_reader};

/// The forms of each translated text, by its English singular.
#[derive(Debug, Default)]
pub(super) struct Catalogue(BTreeMap<String, Vec<String>>);

impl Catalogue {
    /// Takes the entries that are finished and sound. The others stay English.
    pub(super) fn parse(source: &str) -> Result<Catalogue, POParseError> {
        let mut catalogue = Catalogue::default();
        for message in parse_from_reader(source.as_bytes())?.messages() {
            let forms = match message.msgstr() {
                Ok(only) => vec![only.to_owned()],
                Err(_) => message.msgstr_plural().cloned().unwrap_or_default(),
            };
            let is_finished = !message.is_fuzzy() && !forms.is_empty();
            if is_finished && forms.iter().all(|form| is_sound(&english(message), form)) {
                catalogue.0.insert(message.msgid().to_owned(), forms);
            }
        }
        Ok(catalogue)
    }

    /// Makes up a translation for each entry of a template.
    pub(super) fn pseudo(template: &str) -> Result<Catalogue, POParseError> {
        let longer = |text: &str| match text.contains(char::is_alphabetic) {
            true => format!("⟦{text}{}⟧", " ~~~".repeat(text.len().div_ceil(10))),
            false => text.to_owned(),
        };
        let mut catalogue = Catalogue::default();
        for message in parse_from_reader(template.as_bytes())?.messages() {
            catalogue
                .0
                .insert(message.msgid().to_owned(), english(message).into_iter().map(longer).collect());
        }
        Ok(catalogue)
    }

    pub(super) fn get(&self, english: &str) -> Option<&[String]> {
        self.0.get(english).map(Vec::as_slice)
    }
}

/// Returns the names in a text's braces. `{user:#}` is another field than `{user}`.
pub fn fields(text: &str) -> BTreeSet<&str> {
    text.split('{').skip(1).map(|rest| rest.split_once('}').map_or("", |(field, _)| field)).collect()
}

/// Whether a translation has words, and the fields of its English. A form that has one count alone need not show it.
pub fn is_sound(english: &[impl AsRef<str>], form: &str) -> bool {
    let (wanted, mut found) =
        (english.last().map(|it| fields(it.as_ref())).unwrap_or_default(), fields(form));
    if english.len() > 1 {
        found.insert("count");
    }
    !form.is_empty() && found == wanted && form.matches('{').count() == form.matches('}').count()
}

/// Returns the singular of an entry, and perhaps the plural.
fn english(message: &dyn MessageView) -> Vec<&str> {
    [message.msgid()].into_iter().chain(message.msgid_plural().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::language::{PSEUDO, TRANSLATIONS};

    /// Returns a file with a sound entry, and with one that ends in these lines.
    fn file(translation: &str) -> String {
        format!(
            "msgid \"\"\nmsgstr \"Language: de\"\n\nmsgid \"hello {{user}}\"\n{translation}\n\n\
             msgid \"one day\"\r\nmsgid_plural \"{{count}} days\"\r\nmsgstr[0] \"ein Tag\"\r\n\
             msgstr[1] \"\"\r\n\"{{count}} Tage\"\r\n"
        )
    }

    /// Returns what is wrong with the syntax of a file.
    fn fault(source: &str) -> Option<String> {
        // `polib` takes the first and the last character of a value for quotes, whatever they are.
        for line in source.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let value =
                if line.starts_with("msg") { line.split_once(' ').unwrap_or_default().1 } else { line };
            if value.len() < 2 || !value.starts_with('"') || !value.ends_with('"') {
                return Some(format!("a quote is missing: {line}"));
            }
        }
        Catalogue::parse(source).err().map(|error| error.to_string())
    }

    #[test]
    fn no_catalogue_has_a_broken_entry() {
        for translation in TRANSLATIONS.iter().chain([&PSEUDO]) {
            assert_eq!(fault(translation.source), None, "{}", translation.tag);
            assert!(!translation.catalogue().0.is_empty(), "{}", translation.tag);
        }
    }

    #[test]
    fn a_broken_entry_is_found() {
        assert_eq!(fault(&file("msgstr \"Hallo {user}\"")), None);
        for broken in
            ["msgstr \"Hallo \\q {user}\"", "msgstr \"{user}, hallo", "msgstr \"", "msgstr ü", "Hallo"]
        {
            assert!(fault(&file(broken)).is_some(), "{broken}");
        }
    }

    #[test]
    fn an_unfinished_or_unsound_entry_stays_english_and_spares_the_others() {
        for translation in [
            "msgstr \"Hallo {nutzer}\"",
            "msgstr \"Hallo\"",
            "msgstr \"Hallo {user} {\"",
            "msgstr \"Hallo {user}}\"",
            "msgstr \"\"",
            "#, fuzzy\nmsgstr \"Hallo {user}\"",
            "msgid_plural \"hello {user} and {count} others\"",
            "",
        ] {
            let catalogue = Catalogue::parse(&file(translation)).unwrap();
            assert_eq!(catalogue.get("hello {user}"), None, "{translation}");
            assert_eq!(catalogue.get("one day").unwrap(), ["ein Tag", "{count} Tage"]);
        }
    }
}
