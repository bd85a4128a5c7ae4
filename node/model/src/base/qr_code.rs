//! QR codes for terminals: each character shows two squares, one above the other.

use qrcode::{Color, EcLevel, QrCode};

/// The light border in squares. Readers need some, and the standard's four would not fit into 24 lines.
const BORDER: usize = 2;

/// Returns the rows of a text's QR code, in which `#` is a dark square, or `None` if the text is too long.
///
/// An invitation appears in capitals, because they need less room.
pub(crate) fn rows(text: &str) -> Option<Vec<String>> {
    let code = encode(text)?;
    let square = |place| if code[place] == Color::Dark { '#' } else { ' ' };
    let row = |y| (0..code.width()).map(|x| square((x, y))).collect();
    Some((0..code.width()).map(row).collect())
}

fn encode(text: &str) -> Option<QrCode> {
    let text = if text.starts_with("decury:") { text.to_ascii_uppercase() } else { text.to_owned() };
    QrCode::with_error_correction_level(text, EcLevel::L).ok()
}

/// Draws a text as a QR code, or returns `None` if it is too long.
///
/// With `colours` it is black on white; without them, the
/// squares are light, as on most terminals.
pub fn draw(text: &str, colours: bool) -> Option<String> {
    let code = encode(text)?;
    let width = code.width();
    let is_dark = |x: usize, y: usize| {
        let place = x.checked_sub(BORDER).zip(y.checked_sub(BORDER));
        place.is_some_and(|(x, y)| x < width && y < width && code[(x, y)] == Color::Dark)
    };
    let square = |x: usize, y: usize| match (is_dark(x, y), is_dark(x, y + 1)) {
        (true, true) => ' ',
        (true, false) => '▄',
        (false, true) => '▀',
        (false, false) => '█',
    };
    let full = width + 2 * BORDER;
    let row = |y: usize| {
        let row: String = (0..full).map(|x| square(x, y)).collect();
        if colours { format!("\x1b[97;40m{row}\x1b[0m") } else { row }
    };
    Some((0..full).step_by(2).map(row).collect::<Vec<_>>().join("\n"))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::INVITATION_MAX;

    #[test]
    fn the_longest_invitation_fits_a_terminal() {
        let code = draw(&format!("decury:{}", "x".repeat(INVITATION_MAX - 7)), false).unwrap();
        assert_eq!(code.lines().count(), 23);
        assert!(code.lines().all(|line| line.chars().count() == 45));
        assert!(draw(&"x".repeat(5_000), false).is_none());
    }

    #[test]
    fn programs_get_the_same_squares() {
        let rows = rows("decury:").unwrap();
        assert_eq!(rows.len(), 21);
        assert!(rows.iter().all(|row| row.len() == 21) && rows[0].starts_with("####### "));
    }

    #[test]
    fn the_corners_have_their_marks_inside_a_light_border() {
        let code = draw("decury:", false).unwrap();
        let lines: Vec<&str> = code.lines().collect();
        assert!(lines[0].chars().all(|c| c == '█'));
        assert!(lines[1].starts_with("██ ▄▄▄▄▄ █") && lines[1].ends_with("█ ▄▄▄▄▄ ██"), "{code}");
        assert_eq!(draw("decury:", true).unwrap().matches("\x1b[0m").count(), lines.len());
    }
}
