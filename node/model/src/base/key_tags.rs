//! A mention that names a key, as in `@Tom#7f3a91c2`, for a name that would also fit another member.
//!
//! Each computer has its own names for two Toms, so only the key means the same on all.
//!
//! Other texts have that form too, such as `@ann see order#20260104`. So it is a mention only if a known key has the mark.

use std::borrow::Cow;
use std::ops::Range;

/// The number of digits of a key's mark.
const DIGITS: usize = 8;
/// The longest name before a mark, in bytes.
const NAME_MAX: usize = 200;
/// These end the search for a mark, so that a link with a `#` is no mention.
const NO_NAME: [char; 5] = ['@', '#', '/', ':', '\n'];

/// Returns what follows the `@` for the key with this mark, unless the name would not be found again.
pub(crate) fn tagged(name: &str, mark: u32) -> Option<String> {
    (name.len() <= NAME_MAX && !name.contains(NO_NAME)).then(|| format!("{name}#{mark:08x}"))
}

/// Returns the place after the `@` of all that has the form of such a mention, and its mark.
pub(crate) fn find(text: &str) -> impl Iterator<Item = (Range<usize>, u32)> {
    text.match_indices('@').filter_map(|(at, _)| {
        let rest = &text[at + 1..];
        let name = rest.find(NO_NAME).filter(|length| (1..=NAME_MAX).contains(length))?;
        if rest[..name].ends_with(char::is_whitespace) {
            return None;
        }
        let digits = rest[name..].strip_prefix('#')?;
        if digits.bytes().take_while(u8::is_ascii_alphanumeric).count() != DIGITS {
            return None;
        }
        let mark = u32::from_str_radix(&digits[..DIGITS], 16).ok()?;
        Some((at + 1..at + 1 + name + 1 + DIGITS, mark))
    })
}

/// Replaces each such mention for which there is a text. `with` gets the name as it is written, and the mark.
pub(crate) fn replaced(text: &str, with: impl Fn(&str, u32) -> Option<String>) -> Cow<'_, str> {
    let (mut result, mut done) = (String::new(), 0);
    for (place, mark) in find(text) {
        if let Some(name) = with(&text[place.start..place.end - DIGITS - 1], mark) {
            result.extend([&text[done..place.start], &name]);
            done = place.end;
        }
    }
    if done == 0 { text.into() } else { (result + &text[done..]).into() }
}

/// Returns a text with the bare names in the mentions of known keys.
pub(crate) fn without_marks(text: &str, is_known: impl Fn(u32) -> bool) -> Cow<'_, str> {
    replaced(text, |name, mark| is_known(mark).then(|| name.to_owned()))
}

#[cfg(test)]
mod tests {
    use decury::base::rng::Rng;

    use super::*;

    #[test]
    fn only_a_name_with_a_whole_mark_counts() {
        let shown = |text| replaced(text, |_, mark| (mark == 0x7f3a_91c2).then(|| "Tom (2)".to_owned()));
        assert_eq!(shown("ask @Tom Miller#7f3a91c2, and @李明#7f3a91c2"), "ask @Tom (2), and @Tom (2)");
        let is_known = |mark| mark == 0x7f3a_91c2;
        assert_eq!(without_marks("@Tom#7f3a91c2! @Tom#20260104?", is_known), "@Tom! @Tom#20260104?");
        assert_eq!(shown("@Ann see key #7f3a91c2"), "@Ann see key #7f3a91c2");
        for text in ["@Tom#7f3a91c", "@Tom#7f3a91c22", "@#7f3a91c2", "a.org/@tom/x#7f3a91c2", "@Tom#00000001"]
        {
            assert_eq!(shown(text), text);
        }
    }

    #[test]
    fn any_text_keeps_all_but_its_mentions() {
        let (mut rng, pieces) = (Rng::from_seed(1), ["@", "#", "7f3a91c2", "é", "明", " ", "/", "+", "a"]);
        for _ in 0..5_000 {
            let text = String::from_iter((0..8).map(|_| pieces[rng.below(pieces.len() as u64) as usize]));
            let mentions: usize = find(&text).map(|(place, _)| place.len()).sum();
            assert_eq!(replaced(&text, |_, _| Some(String::new())).len(), text.len() - mentions, "{text}");
        }
    }
}
