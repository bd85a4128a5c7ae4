//! Folds text for a search, so that spellings which a reader takes for the same become equal.

use caseless::Caseless as _;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

use super::sanitise::is_invisible;

/// Returns a text without differences of case, accents, width and normal form.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut plain = String::with_capacity(text.len());
    // Composing again keeps a Korean syllable or a kana from matching the beginning of another one.
    for c in text.nfkd().default_case_fold().nfkd().filter(|c| !is_optional(*c)).nfc() {
        match base_letters(c) {
            Some(letters) => plain.push_str(letters),
            None => plain.push(c),
        }
    }
    plain
}

/// Whether writers may leave a character out: an accent, a Hebrew or Arabic vowel mark, or something invisible.
///
/// The marks of other scripts, such as the vowels of Devanagari and Thai, tell words apart.
fn is_optional(c: char) -> bool {
    let is_mark = matches!(c, '\u{300}'..='\u{36f}' | '\u{591}'..='\u{6ed}') && is_combining_mark(c);
    is_mark || c == '\u{640}' || is_invisible(c)
}

/// Returns what people type for a character that Unicode does not decompose.
fn base_letters(c: char) -> Option<&'static str> {
    Some(match c {
        'æ' => "ae",
        'œ' => "oe",
        'ø' => "o",
        'ł' => "l",
        'đ' => "d",
        'ħ' => "h",
        'ı' => "i",
        '\u{2018}' | '\u{2019}' => "'",
        '\u{201c}'..='\u{201e}' => "\"",
        '\u{2010}' => "-",
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_one_word_become_equal_and_other_words_do_not() {
        for (typed, written) in [
            ("cafe", "CAFÉ"),
            ("café", "cafe\u{301}"),
            ("strasse", "Straße"),
            ("ΟΔΟΣ", "οδός"),
            ("istanbul", "İstanbul"),
            ("ILIK", "ılık"),
            ("lodz", "Łódź"),
            ("file", "ﬁle"),
            ("abc1", "ＡＢＣ１"),
            ("ガス", "ｶﾞｽ"),
            ("שלום", "שָׁלוֹם"),
            ("محمد", "مُحَمَّد"),
            ("don't", "don\u{2019}t"),
            ("zucker", "Zu\u{ad}cker"),
        ] {
            assert_eq!(fold(typed), fold(written), "{written}");
        }
        for (typed, written) in [("か", "が"), ("하", "한"), ("कल", "काल")] {
            assert!(!fold(written).contains(&fold(typed)), "{written}");
        }
    }
}
