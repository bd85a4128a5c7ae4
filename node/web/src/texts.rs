//! Finds the texts in the page's files, and puts their translations in their places.
//!
//! A script marks a text as `t('…')` or `tn(['…', '…']`. In the HTML, all words between tags are texts, and so are the
//! attributes that a person reads. The same search fills the catalogues, so they have what is translated.

use std::ops::Range;

use decury_model::Language;

const READ_ATTRIBUTES: [&str; 3] = [" aria-label=\"", " placeholder=\"", " title=\""];

/// A text in a file.
#[derive(Debug, PartialEq, Eq)]
pub struct Text<'a> {
    /// The bytes that a translation replaces.
    pub place: Range<usize>,
    /// Its English, and its plural if it has one.
    pub english: Vec<&'a str>,
}

/// Returns the texts of a script.
pub fn of_script(script: &str) -> Vec<Text<'_>> {
    let mut texts = Vec::new();
    for (call, forms) in [("t('", 1), ("tn(['", 2)] {
        for (at, _) in script.match_indices(call) {
            let is_other_name = script[..at].ends_with(|it: char| it.is_alphanumeric() || "._$".contains(it));
            let start = at + call.len() - 1;
            // The pieces are what comes before, in, between and after the quotes.
            let pieces = Vec::from_iter(script[start..].splitn(2 * forms + 1, '\''));
            if !is_other_name && pieces.len() > 2 * forms {
                let english = Vec::from_iter(pieces.iter().copied().skip(1).step_by(2));
                texts.push(Text { place: start..script.len() - pieces[2 * forms].len(), english });
            }
        }
    }
    texts.sort_by_key(|text| text.place.start);
    texts
}

/// Returns the texts of an HTML file that has no script.
pub fn of_page(page: &str) -> Vec<Text<'_>> {
    let mut texts = Vec::new();
    let marks = READ_ATTRIBUTES.map(|attribute| (attribute, '"')).into_iter().chain([(">", '<')]);
    for (opening, closing) in marks {
        for (at, _) in page.match_indices(opening) {
            let start = at + opening.len();
            let content = page[start..].split(closing).next().unwrap_or_default();
            let start = start + content.len() - content.trim_start().len();
            let words = content.trim();
            if words.contains(char::is_alphabetic) && words != "Decury" {
                texts.push(Text { place: start..start + words.len(), english: vec![words] });
            }
        }
    }
    texts.sort_by_key(|text| text.place.start);
    texts
}

/// Translates a script.
pub(super) fn in_script(script: &str, language: Language) -> String {
    replaced(script, of_script(script), |english| {
        let forms = language.forms(english[0])?;
        let wanted = if english.len() > 1 { forms } else { &forms[..1] };
        Some(Vec::from_iter(wanted.iter().map(|form| as_literal(form))).join(", "))
    })
}

/// Translates an HTML file, and tells it the languages.
pub(super) fn in_page(page: &str, language: Language) -> String {
    let all = Vec::from_iter(Language::all().map(Language::tag)).join(" ");
    let root = format!("<html lang=\"{}\" data-languages=\"{all}\">", language.tag());
    let page = page.replacen("<html lang=\"en\" data-languages=\"\">", &root, 1);
    replaced(&page, of_page(&page), |english| language.forms(english[0]).map(|forms| as_html(&forms[0])))
}

fn replaced(source: &str, texts: Vec<Text<'_>>, translate: impl Fn(&[&str]) -> Option<String>) -> String {
    let mut result = source.to_owned();
    for Text { place, english } in texts.into_iter().rev() {
        if let Some(translation) = translate(&english) {
            result.replace_range(place, &translation);
        }
    }
    result
}

/// The loader stands in the HTML, where `</script>` would end it even within quotes.
fn as_literal(text: &str) -> String {
    serde_json::Value::from(text).to_string().replace('<', "\\u003c")
}

fn as_html(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn english(texts: Vec<Text<'_>>) -> Vec<String> {
        texts.iter().map(|text| text.english.join("|")).collect()
    }

    #[test]
    fn only_marked_literals_and_words_for_people_are_texts() {
        let script =
            "x.t('no'); split('no'); f(tn(['a day', '{count} days'], 2), `${t('Hi {name}', { name })}`); t('";
        assert_eq!(english(of_script(script)), ["a day|{count} days", "Hi {name}"]);
        let page = "<h1 id=\"no\">Decury</h1>\n<b title=\"Tip\" data-title=\"no\"> Go ↓ <i></i></b>";
        assert_eq!(english(of_page(page)), ["Tip", "Go ↓"]);
    }

    #[test]
    fn a_translation_stays_text() {
        let hostile = "'\"</script><b>\\\n&";
        let script = "f(tn(['a', 'b'], 2), t('c'))";
        let literal = r#""'\"\u003c/script>\u003cb>\\\n&""#;
        let translated = replaced(script, of_script(script), |_| Some(as_literal(hostile)));
        assert_eq!(translated, format!("f(tn([{literal}], 2), t({literal}))"));
        assert_eq!(as_html(hostile), "'&quot;&lt;/script&gt;&lt;b&gt;\\\n&amp;");
    }
}
