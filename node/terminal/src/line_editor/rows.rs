//! Breaks the edited text into rows, as the line editor counts them.
//!
//! The editor erases its text by moving up as many rows as it has drawn. If the terminal wraps the text, it joins rows
//! when the window gets wider, and the editor would then erase received messages above. Rows that end with a line feed
//! stay apart.

use std::borrow::Cow;

use rustyline::GraphemeClusterMode;
use unicode_segmentation::UnicodeSegmentation as _;

/// The distance of tab stops, which the editor assumes too.
const TAB: u16 = 8;

/// The place where the next text begins.
#[derive(Clone, Copy, Debug)]
pub(super) struct RowEnd {
    row: u16,
    column: u16,
    /// The width of the terminal.
    columns: u16,
    widths: GraphemeClusterMode,
}

impl RowEnd {
    /// Begins the first row. `widths` tells how the editor measures characters.
    pub(super) fn new(columns: u16, widths: GraphemeClusterMode) -> RowEnd {
        RowEnd { row: 0, column: 0, columns, widths }
    }

    /// Returns the row in which the cursor stands here. After a full row, the editor moves it to the next one.
    pub(super) fn cursor_row(self) -> u16 {
        self.row.saturating_add(u16::from(self.column >= self.columns))
    }

    /// Appends text, and returns it with a line feed after each full row except the last.
    pub(super) fn append<'t>(&mut self, text: &'t str) -> Cow<'t, str> {
        let mut rows = String::new();
        let mut row_start = 0;
        for (at, character) in text.grapheme_indices(true) {
            if character == "\n" {
                (self.row, self.column) = (self.row.saturating_add(1), 0);
                continue;
            }
            let width = match character {
                "\t" => TAB - self.column % TAB,
                _ => self.widths.width(character),
            };
            self.column = self.column.saturating_add(width);
            if self.column > self.columns {
                (self.row, self.column) = (self.row.saturating_add(1), width);
                rows.push_str(&text[row_start..at]);
                rows.push('\n');
                row_start = at;
            }
        }
        if rows.is_empty() {
            return Cow::Borrowed(text);
        }
        rows.push_str(&text[row_start..]);
        Cow::Owned(rows)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rows(prompt: &str, text: &str) -> String {
        let mut end = RowEnd::new(10, GraphemeClusterMode::WcWidth);
        format!("{}{}", end.append(prompt), end.append(text))
    }

    #[test]
    fn a_row_ends_where_the_next_character_has_no_room() {
        for (prompt, text, expected) in [
            ("> ", "12345678", "> 12345678"),
            ("> ", "123456789", "> 12345678\n9"),
            ("> ", "1234567890123456789", "> 12345678\n9012345678\n9"),
            ("1234567890", "1", "1234567890\n1"),
            ("> ", "1234567\u{4e00}8", "> 1234567\n\u{4e00}8"),
            ("> ", "12345678\n9012345678", "> 12345678\n9012345678"),
            ("> ", "1234567e\u{301}8", "> 1234567e\u{301}\n8"),
            ("> ", "\t12\t3", "> \t12\n\t3"),
        ] {
            assert_eq!(rows(prompt, text), expected, "{text:?}");
        }
    }

    #[test]
    fn the_cursor_stands_after_the_text_and_never_beyond_a_row() {
        for (text, row) in [("", 0), ("123456789", 0), ("1234567890", 1), ("12345678901", 1), ("1\n2", 1)] {
            let mut end = RowEnd::new(10, GraphemeClusterMode::WcWidth);
            end.append(text);
            assert_eq!(end.cursor_row(), row, "{text:?}");
        }
    }
}
