//! Folds text for searches, mentions and names, so that spellings which a reader takes for the same become equal.

use std::hint::select_unpredictable;

use caseless::Caseless as _;
use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::{canonical_combining_class, is_combining_mark};

use super::sanitise::{is_invisible, is_unsafe};

/// The number of characters that a sieve remembers. The common Chinese ones all get different slots.
const SIEVE_SLOTS: usize = 1 << 16;

/// Returns a text without differences of case, width, normal form and punctuation. Accents stay, since they tell names apart.
pub(crate) fn fold_case(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    decomposed(text).nfc().collect()
}

fn decomposed(text: &str) -> impl Iterator<Item = char> {
    let typed = |c| match c {
        '\u{2018}' | '\u{2019}' | '\u{2bb}' | '\u{2bc}' => '\'',
        '\u{201c}'..='\u{201e}' => '"',
        '\u{2010}' => '-',
        c => c,
    };
    text.nfkd().default_case_fold().nfkd().map(typed)
}

/// Does the same, and also removes accents, as a search wants it.
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut plain = String::with_capacity(text.len());
    // Composing again keeps a Korean syllable or a kana from matching the beginning of another one.
    for c in decomposed(text).filter(|c| !is_optional(*c)).nfc() {
        match base_letters(c) {
            Some(letters) => plain.push_str(letters),
            None => plain.push(c),
        }
    }
    plain
}

/// Splits what a user searches for into [folded](fold) words and phrases. A phrase has one space between its words.
///
/// Quotation marks enclose a phrase, and an unclosed one runs to the end. Apostrophes quote nothing.
pub fn search_terms(query: &str) -> Vec<String> {
    let mut terms = Vec::new();
    // Folding has made the curved marks straight.
    for (index, piece) in fold(query).split(['"', '«', '»', '「', '」']).enumerate() {
        let is_quoted = index % 2 == 1;
        if is_quoted {
            terms.push(single_spaced(piece));
        } else {
            terms.extend(piece.split_whitespace().map(str::to_owned));
        }
    }
    terms.retain(|term| !term.is_empty());
    terms
}

/// Whether a text has all these [`search_terms`].
pub fn has_terms(text: &str, terms: &[String]) -> bool {
    let mut folded = fold(text);
    if terms.iter().any(|term| term.contains(' ')) {
        folded = single_spaced(&folded);
    }
    terms.iter().all(|term| folded.contains(term.as_str()))
}

fn single_spaced(text: &str) -> String {
    Vec::from_iter(text.split_whitespace()).join(" ")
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
        _ => return None,
    })
}

/// Quickly rules out texts that lack one of some words.
///
/// [`fold`] is slow, because a character can combine or change places with its neighbours. Neither changes the letters that
/// remain when the result is decomposed and loses its marks. A sieve compares only those, so it can fold each character alone
/// and remember the result. It looks for all words in one pass, with the shift-and (bitap) algorithm.
#[derive(Debug)]
pub struct Sieve {
    /// The first 64 letters of the words. Each one has a bit in the masks.
    letters: Vec<char>,
    /// The mask of the letters that begin a word.
    starts: u64,
    slots: Vec<SieveSlot>,
}

/// A character that has occurred. Each letter that it folds to has a mask, which says where the words have that letter.
#[derive(Clone, Debug, Default)]
struct SieveSlot {
    /// The character in UTF-8. It has no letters if it is incomplete, invalid or unsafe.
    bytes: u32,
    has_letters: bool,
    first_mask: u64,
    other_masks: Box<[u64]>,
}

impl Sieve {
    /// Creates a sieve for [`search_terms`]. It looks for the words of a phrase one by one.
    pub fn new(terms: &[String]) -> Sieve {
        let mut sieve =
            Sieve { letters: Vec::new(), starts: 0, slots: vec![SieveSlot::default(); SIEVE_SLOTS] };
        let words = terms.iter().flat_map(|term| term.split(' '));
        let letters = words.flat_map(|word| bare_letters(word).enumerate());
        for (bit, (place, letter)) in (0..u64::BITS).zip(letters) {
            sieve.letters.push(letter);
            sieve.starts |= u64::from(place == 0) << bit;
        }
        sieve
    }

    /// Whether a text may contain all words once it is [safe](crate::Text::safe) and folded. Only a no is certain.
    pub fn passes(&mut self, text: &[u8]) -> bool {
        // A letter's bit is set in `matching` while the text so far ends with its word up to that letter.
        let mut matching = 0;
        let mut matched = 0;
        let starts = self.starts;
        let step = |matching: u64, mask: u64| ((matching << 1) | starts) & mask;
        let slots = &mut self.slots[..SIEVE_SLOTS];
        let mut bytes = 0;
        let mut index = 0;
        // All bytes take the same path. Decoding would branch on each character's length, which a processor predicts badly.
        for &byte in text {
            let continues_character = byte & 0xc0 == 0x80;
            bytes = select_unpredictable(continues_character, bytes << 8, 0) | u32::from(byte);
            index =
                (select_unpredictable(continues_character, index << 6, 0) + usize::from(byte)) % SIEVE_SLOTS;
            let slot = &mut slots[index];
            if slot.bytes != bytes {
                slot.fill(bytes, &self.letters);
            }
            matching = select_unpredictable(slot.has_letters, step(matching, slot.first_mask), matching);
            matched |= matching;
            for &mask in &slot.other_masks {
                matching = step(matching, mask);
                matched |= matching;
            }
        }
        u64::count_ones(matched) as usize == self.letters.len()
    }
}

impl SieveSlot {
    #[cold]
    fn fill(&mut self, bytes: u32, wanted: &[char]) {
        // The zeros before a short character are unsafe, and so drop out.
        let padded = bytes.to_be_bytes();
        let character =
            str::from_utf8(&padded).unwrap_or_default().replace(|c| is_unsafe(c) && c != '\n', "");
        let folded = fold(&character);
        let mask = |letter| (0..wanted.len()).map(|bit| u64::from(wanted[bit] == letter) << bit).sum::<u64>();
        let mut masks = bare_letters(&folded).map(mask);
        let first = masks.next();
        *self = SieveSlot {
            bytes,
            has_letters: first.is_some(),
            first_mask: first.unwrap_or(0),
            other_masks: masks.collect(),
        };
    }
}

/// Decomposes a folded text. Leaves out the marks that normalisation may reorder, and what stands for invalid bytes.
fn bare_letters(folded: &str) -> impl Iterator<Item = char> {
    folded.nfd().filter(|c| canonical_combining_class(*c) == 0 && *c != char::REPLACEMENT_CHARACTER)
}

#[cfg(test)]
mod tests {
    use decury::base::rng::Rng;

    use super::*;
    use crate::Text;

    #[test]
    fn quotation_marks_enclose_a_phrase() {
        for query in
            ["\"North  gate\" x", "“north gate” x", "„north gate“ x", "«north gate» x", "「north gate」x"]
        {
            assert_eq!(search_terms(query), ["north gate", "x"], "{query}");
        }
        assert_eq!(search_terms("x \"north gate"), ["x", "north gate"]);
        assert_eq!(search_terms("ann’s 'north gate'"), ["ann's", "'north", "gate'"]);
        assert_eq!(search_terms("\" \""), [""; 0]);
        let terms = search_terms("\"north gate\"");
        let texts = ["at the North\n\u{a0}gate", "the gate in the north"];
        assert_eq!(texts.map(|text| has_terms(text, &terms)), [true, false]);
        assert!(Sieve::new(&terms).passes(texts[0].as_bytes()));
    }

    #[test]
    fn a_sieve_passes_every_text_that_has_the_words() {
        let changing =
            ('\0'..='\u{1ffff}').filter(|&c| is_combining_mark(c) || c.is_uppercase() || c.nfkd().ne([c]));
        let pools = [
            Vec::from_iter(changing.filter(|c| !('가'..='힣').contains(c))),
            Vec::from_iter("aæøıßᾳ <\n\r\0\u{8061}\u{202e}\u{200d}\u{301}\u{304}\u{338}\u{345}👍".chars()),
            Vec::from_iter("하ㅎㅏ\u{11ab}かｶﾞ\u{3099}न\u{93c}\u{94d}\u{9c7}\u{9be}\u{f73}\u{34f}".chars()),
        ];
        for seed in 0..decury_test_support::rounds(1_000) {
            let mut rng = Rng::from_seed(seed);
            let mut below = |bound: usize| rng.below(bound as u64) as usize;
            let mut text = String::new();
            for _ in 0..below(90) {
                let pool = &pools[below(pools.len())];
                text.push(pool[below(pool.len())]);
            }
            let mut text = text.into_bytes();
            for _ in 0..below(4) {
                text.insert(below(text.len() + 1), below(256) as u8);
            }
            let folded = fold(&Text::plain(text.clone().into()).safe());
            let words = [9, 80].map(|most| folded.chars().skip(below(20)).take(below(most)).collect());
            assert!(Sieve::new(&words).passes(&text), "seed {seed}");
        }
    }

    #[test]
    fn a_sieve_stops_texts_that_lack_a_word() {
        for words in
            [["train", "nine"], ["火车", "九点"], ["רכבת", "תשע"], ["Поезд", "мой"], ["café", "👍🎉"]]
        {
            let mut sieve = Sieve::new(&words.map(fold));
            let [first, second] = words;
            let backwards: String = second.chars().rev().collect();
            assert!(sieve.passes(format!("{second}, {first}").as_bytes()));
            assert!(!sieve.passes(format!("{backwards}, {first}").as_bytes()));
            assert!(!sieve.passes(second.as_bytes()));
        }
    }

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
            ("Мар'яна", "Мар\u{2bc}яна"),
            ("zucker", "Zu\u{ad}cker"),
        ] {
            assert_eq!(fold(typed), fold(written), "{written}");
        }
        for (typed, written) in [("か", "が"), ("하", "한"), ("कल", "काल")] {
            assert!(!fold(written).contains(&fold(typed)), "{written}");
        }
    }
}
