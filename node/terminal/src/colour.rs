//! A colour for each user, the same on every node.

use decury::base::id::UserName;

/// The digits in the escape sequences of those colours, out of sixteen, that are readable on black and on white. Red
/// is reserved for errors.
const COLOURS: [u8; 8] = [32, 33, 34, 35, 36, 92, 94, 95];

/// Formats a user's shown name in the user's colour, and resets the colour after it.
pub(super) fn of(name: UserName, shown: &str) -> String {
    format!("\x1b[{}m{shown}\x1b[0m", code(name))
}

/// Returns the digits in the escape sequence of a user's colour.
pub(super) fn code(name: UserName) -> u8 {
    COLOURS[usize::from(hash(name.as_str())) % COLOURS.len()]
}

/// Formats a line in a weaker shade of the text's colour.
pub(super) fn dimmed(line: &str) -> String {
    format!("\x1b[2m{line}\x1b[0m")
}

/// Exchanges the colours of a text and its background.
pub(super) fn inverted(text: &str) -> String {
    format!("\x1b[7m{text}\x1b[0m")
}

/// Computes the FNV-1a hash of a text, folded to one byte.
fn hash(text: &str) -> u8 {
    let hash =
        text.bytes().fold(0x811c_9dc5_u32, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193));
    (hash >> 16) as u8 ^ hash as u8
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_user_keeps_one_colour_and_users_differ() {
        let colour = |name: &str| of(name.parse().unwrap(), "");
        assert_eq!(colour("ann"), colour("ann"));
        let names = ["ann", "bob", "cid", "dan", "eva", "fay", "gus", "hal"];
        assert!(names.map(colour).into_iter().collect::<BTreeSet<_>>().len() >= 4);
        assert!(of("ann".parse().unwrap(), "ann").ends_with("mann\x1b[0m"));
    }
}
