//! The translations of one language, from a gettext file.

use std::collections::{BTreeMap, BTreeSet};

use polib::catalog::Catalog;

/// The forms of each translated text, by its English singular.
#[derive(Debug, Default)]
pub(super) struct Catalogue(BTreeMap<String, Vec<String>>);

/// An entry of the file.
struct Entry {
    /// The singular, and perhaps the plural.
    english: Vec<String>,
    forms: Vec<String>,
}

impl Catalogue {
    /// Takes the entries that are sound. The others stay English.
    pub(super) fn parse(source: &str) -> Catalogue {
        let mut catalogue = Catalogue::default();
        for Entry { mut english, forms } in entries(source) {
            if forms.iter().all(|form| is_sound(&english, form)) {
                catalogue.0.insert(english.swap_remove(0), forms);
            }
        }
        catalogue
    }

    /// Makes up a translation for each entry of a template.
    pub(super) fn pseudo(template: &str) -> Catalogue {
        let longer = |text: &String| match text.contains(char::is_alphabetic) {
            true => format!("⟦{text}{}⟧", " ~~~".repeat(text.len().div_ceil(10))),
            false => text.clone(),
        };
        let made_up = |Entry { english, .. }| (english[0].clone(), english.iter().map(longer).collect());
        Catalogue(entries(template).into_iter().map(made_up).collect())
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

/// Reads each entry alone, since `polib` gives a whole file up for one error, and panics at a line without quotes.
fn entries(source: &str) -> Vec<Entry> {
    const HEADER: &str = "msgid \"\"\nmsgstr \"Language: en\"\n\n";
    let is_quoted = |line: &str| {
        let value = if line.starts_with('"') { line } else { line.split_once(' ').map_or("", |it| it.1) };
        value.len() >= 2 && value.starts_with('"') && value.ends_with('"')
    };
    let lines = Vec::from_iter(source.trim_start_matches('\u{feff}').lines().map(str::trim));
    let mut entries = Vec::new();
    for block in lines.split(|line| line.is_empty()) {
        let is_fuzzy = block.iter().any(|line| line.starts_with("#,") && line.contains("fuzzy"));
        let block = Vec::from_iter(block.iter().copied().filter(|line| !line.starts_with('#')));
        if !is_fuzzy && block.iter().all(|line| is_quoted(line)) {
            let parsed =
                polib::po_file::parse_from_reader(format!("{HEADER}{}", block.join("\n")).as_bytes());
            entries.extend(parsed.ok().as_ref().and_then(entry));
        }
    }
    entries
}

fn entry(parsed: &Catalog) -> Option<Entry> {
    let message = parsed.messages().find(|message| !message.msgid().is_empty())?;
    let english = [message.msgid()].into_iter().chain(message.msgid_plural().ok());
    let forms = message.msgstr_plural().cloned().or_else(|_| message.msgstr().map(|it| vec![it.to_owned()]));
    Some(Entry {
        english: english.map(str::to_owned).collect(),
        forms: forms.ok().filter(|it| !it.is_empty())?,
    })
}

#[cfg(test)]
mod tests {
    use decury::base::rng::Rng;

    use super::*;

    const SOUND: &str = "msgid \"one day\"\r\nmsgid_plural \"{count} days\"\r\nmsgstr[0] \"ein Tag\"\r\n\
                         msgstr[1] \"\"\r\n\"{count} Tage\"\r\n";

    #[test]
    fn a_broken_entry_stays_english_and_spares_the_others() {
        for broken in [
            "msgstr \"Hallo {nutzer}\"",
            "msgstr \"Hallo\"",
            "msgstr \"Hallo {user} {\"",
            "msgstr \"Hallo {user}}\"",
            "msgstr \"Hallo \\q {user}\"",
            "msgstr \"\"",
            "msgstr \"",
            "msgstr ü",
            "#, fuzzy\nmsgstr \"Hallo {user}\"",
            "",
        ] {
            let catalogue =
                Catalogue::parse(&format!("\u{feff}msgid \"hello {{user}}\"\n{broken}\n\n{SOUND}"));
            assert_eq!(catalogue.get("hello {user}"), None, "{broken}");
            assert_eq!(catalogue.get("one day").unwrap(), ["ein Tag", "{count} Tage"]);
        }
    }

    #[test]
    fn a_damaged_file_gives_only_sound_entries() {
        let mut rng = Rng::from_seed(1);
        for _ in 0..5_000 {
            let mut text = Vec::from_iter(SOUND.chars());
            for _ in 0..=rng.below(3) {
                let place = rng.below(text.len() as u64) as usize;
                text[place] = ['"', '\n', ' ', '\\', '{', 'ü', '#', '9'][rng.below(8) as usize];
            }
            let catalogue = Catalogue::parse(&String::from_iter(text));
            assert!(
                catalogue.0.values().flatten().all(|form| !form.is_empty() && !fields(form).contains(""))
            );
        }
    }
}
