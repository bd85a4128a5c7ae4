//! The catalogues of the page's languages fit the code.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use decury_model::language::{Language, is_sound};
use decury_web::texts;

use crate::tree::{SourceFile, text_files};
use crate::verdict;

/// What marks a text in Rust, and the number of literals that may follow.
const MARKS: [(&str, usize); 3] = [("sentence!(", 1), ("translatable(", 1), ("plural!(", 2)];
const COMMENT: &str = "// Translators: ";
const HEADER: &str = r#"# The texts of Decury's page. CONTRIBUTING.md says how to update and translate them.
msgid ""
msgstr ""
"Project-Id-Version: Decury\n"
"MIME-Version: 1.0\n"
"Content-Type: text/plain; charset=UTF-8\n"
"Content-Transfer-Encoding: 8bit\n"
"#;

#[derive(Default)]
struct Entry {
    /// The singular, and perhaps the plural.
    english: Vec<String>,
    comments: BTreeSet<String>,
    /// They have no line numbers, so that the template changes only with the texts.
    paths: BTreeSet<String>,
}

/// Returns the texts of all files, in their order.
fn entries() -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for file in text_files() {
        for (at, english) in texts_of(&file) {
            let place = entries.iter().position(|it| it.english[0] == english[0]).unwrap_or_else(|| {
                entries.push(Entry { english: english.clone(), ..Entry::default() });
                entries.len() - 1
            });
            let entry = &mut entries[place];
            assert_eq!(entry.english, english, "{} has the same singular with another plural", file.path);
            entry.paths.insert(file.path.clone());
            entry.comments.extend(comment_before(&file.text[..at]));
        }
    }
    entries
}

fn texts_of(file: &SourceFile) -> Vec<(usize, Vec<String>)> {
    let owned =
        |text: texts::Text<'_>| (text.place.start, text.english.into_iter().map(String::from).collect());
    let is_shown = file.path.starts_with("node/") && !file.path.starts_with("node/terminal/");
    match file.path.rsplit_once('.').map(|it| it.1) {
        Some("rs") if is_shown && !file.path.contains("/tests") => of_rust(&file.text),
        _ if !file.path.starts_with("node/web/src/page/") => Vec::new(),
        Some("js") => texts::of_script(&file.text).into_iter().map(owned).collect(),
        Some("html") => texts::of_page(&file.text).into_iter().map(owned).collect(),
        _ => Vec::new(),
    }
}

fn of_rust(text: &str) -> Vec<(usize, Vec<String>)> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap();
    let mut found = Vec::new();
    for (mark, forms) in MARKS {
        for (at, _) in code.match_indices(mark) {
            let is_comment = code[..at].rsplit('\n').next().unwrap().trim_start().starts_with("//");
            let Some((one, rest)) = literal(&code[at + mark.len()..]).filter(|_| !is_comment) else {
                continue;
            };
            let other = rest.strip_prefix(',').and_then(literal).map_or_else(|| one.clone(), |it| it.0);
            found.push((at, [one, other].into_iter().take(forms).collect()));
        }
    }
    found.sort();
    found
}

/// Returns the value of the string at the start of some code, and the code after it.
fn literal(code: &str) -> Option<(String, &str)> {
    let (mut value, mut rest) = (String::new(), code.trim_start().strip_prefix('"')?);
    loop {
        let (plain, tail) = rest.split_at(rest.find(['"', '\\'])?);
        value.push_str(plain);
        rest = match tail.as_bytes() {
            [b'"', ..] => return Some((value, &tail[1..])),
            [_, b'\n', ..] => tail[1..].trim_start(),
            [_, sign @ (b'"' | b'\\'), ..] => {
                value.push(char::from(*sign));
                &tail[2..]
            }
            _ => panic!("a text has an escape that translators would not understand: {value}"),
        };
    }
}

/// Returns the comment for translators in the line above a text.
fn comment_before(code: &str) -> Option<String> {
    let mut above = code.rsplit('\n').skip(1).map(str::trim).filter(|line| !line.starts_with("///"));
    above.next()?.strip_prefix(COMMENT).map(String::from)
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

#[test]
fn the_template_has_the_present_texts() {
    let mut template = String::from(HEADER);
    for Entry { english, comments, paths } in entries() {
        template.push('\n');
        comments.iter().for_each(|comment| writeln!(template, "#. {comment}").unwrap());
        paths.iter().for_each(|path| writeln!(template, "#: {path}").unwrap());
        writeln!(template, "msgid {}", quoted(&english[0])).unwrap();
        match english.get(1).map(|plural| quoted(plural)) {
            Some(plural) => {
                writeln!(template, "msgid_plural {plural}\nmsgstr[0] \"\"\nmsgstr[1] \"\"").unwrap()
            }
            None => template.push_str("msgstr \"\"\n"),
        }
    }
    expect_test::expect_file!["../../../node/model/po/decury.pot"].assert_eq(&template);
}

fn translated() -> impl Iterator<Item = Language> {
    Language::all().filter(|language| *language != Language::ENGLISH)
}

#[test]
fn each_translation_is_used_and_has_the_fields_of_its_english() {
    let (entries, mut complaints) = (entries(), Vec::new());
    for language in translated() {
        let plurals = (0..=200).map(|count| language.form(count)).max().unwrap() + 1;
        for message in polib::po_file::parse_from_reader(language.source().as_bytes()).unwrap().messages() {
            let single = || vec![message.msgstr().unwrap().to_owned()];
            let forms = message.msgstr_plural().cloned().unwrap_or_else(|_| single());
            let complaint = match entries.iter().find(|entry| entry.english[0] == message.msgid()) {
                None => "is not in the code",
                Some(_) if message.is_fuzzy() || forms.iter().all(String::is_empty) => continue,
                Some(entry) if forms.len() != [1, plurals][entry.english.len() - 1] => "has other forms",
                Some(entry) if !forms.iter().all(|form| is_sound(&entry.english, form)) => "has other fields",
                Some(_) => continue,
            };
            complaints.push(format!("{}.po: {:?} {complaint}", language.tag(), message.msgid()));
        }
    }
    verdict(complaints, "readers would get English instead. Update the catalogue from decury.pot.");
}

#[test]
#[ignore = "long: scripts/release-check"]
fn each_text_is_translated() {
    let mut complaints = Vec::new();
    for Entry { english, .. } in entries() {
        let lacking = translated().filter(|language| language.forms(&english[0]).is_none());
        complaints.extend(lacking.map(|language| format!("{}.po lacks {:?}", language.tag(), english[0])));
    }
    verdict(complaints, "a release speaks each of its languages throughout.");
}

#[test]
fn no_text_of_a_script_escapes_the_catalogues() {
    let mut complaints = Vec::new();
    for file in text_files().iter().filter(|it| it.path.starts_with("node/web/src/page/")) {
        let code = file.text.lines().filter(|line| !line.trim_start().starts_with(['/', '*']));
        for line in code.filter(|line| !line.contains("function tn(")) {
            let calls = ["t(", "tn("].iter().flat_map(|call| line.match_indices(call));
            let calls =
                calls.filter(|(at, _)| !line[..*at].ends_with(|it: char| it.is_alphanumeric() || it == '.'));
            let texts = texts::of_script(line);
            let is_plain = |text: &texts::Text<'_>| {
                !line[text.place.clone()].contains('\\')
                    && line[text.place.end..].starts_with([',', ')', ']'])
            };
            if calls.count() != texts.len() || !texts.iter().all(is_plain) {
                complaints.push(format!("{}: {}", file.path, line.trim()));
            }
        }
    }
    verdict(complaints, "the node translates only one whole literal in single quotes, without an escape.");
}
