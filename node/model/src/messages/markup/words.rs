//! Classes of characters, by which words end in all scripts.

use unicode_normalization::char::is_combining_mark;

/// Whether a character continues a word: a letter, a digit, an accent or a joiner.
pub(super) fn is_in_word(c: char) -> bool {
    c.is_alphanumeric() || is_combining_mark(c) || matches!(c, '\u{200c}' | '\u{200d}')
}

/// Whether a character is a Latin letter or a digit, and so would continue a user's name.
pub(crate) fn is_latin(c: char) -> bool {
    c.is_alphanumeric() && matches!(c, '0'..='\u{2af}' | '\u{1e00}'..='\u{1eff}')
}

/// Whether a character is a letter of a script that puts no space between a word and the next word or particle.
pub(crate) fn is_unspaced(c: char) -> bool {
    let is_han = matches!(c, '\u{3005}' | '\u{3400}'..='\u{9fff}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{323af}');
    let is_katakana =
        matches!(c, '\u{30a1}'..='\u{30fa}' | '\u{30fc}'..='\u{30ff}' | '\u{ff66}'..='\u{ff9f}');
    let is_hangul = matches!(c, '\u{ac00}'..='\u{d7a3}');
    is_han || is_katakana || is_hangul || is_running_text(c)
}

/// Whether an unspaced letter stands for running text: Hiragana, Thai, Lao, Tibetan, Burmese or Khmer.
///
/// The other unspaced scripts also name the factors of a product and the parts of a file's name.
pub(super) fn is_running_text(c: char) -> bool {
    matches!(c, '\u{3041}'..='\u{309f}' | '\u{e00}'..='\u{109f}' | '\u{1780}'..='\u{17ff}')
}

/// Whether a character is a space, or punctuation or a symbol outside of ASCII. These play no part in code and paths.
pub(super) fn is_gap(c: char) -> bool {
    c.is_whitespace() || !(c.is_ascii() || is_in_word(c))
}
