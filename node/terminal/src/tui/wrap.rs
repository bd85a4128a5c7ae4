//! Fits styled text into rows of a terminal.

use decury::base::id::UserName;
use decury_model::messages::markup;
use decury_model::timeline::Message;
use ratatui::buffer::{Buffer, CellWidth as _};
use ratatui::layout::Rect;
use ratatui::style::{Color, Style, Stylize as _};
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation as _;

use crate::colour;

/// The longest character with its accents, in bytes. Terminals draw more of them over other rows.
const GRAPHEME_MAX: usize = 64;
/// The distance between two tab stops.
const TAB: &str = "        ";

/// Returns what a terminal gets for one character.
pub(super) fn cell(grapheme: &str) -> &str {
    match grapheme {
        "\t" => " ",
        // The timeline isolates right-to-left names. Some terminals would draw these marks.
        "\u{2068}" | "\u{2069}" => "",
        _ if grapheme.contains(char::is_control) => "",
        _ if grapheme.len() > GRAPHEME_MAX => "\u{fffd}",
        _ => grapheme,
    }
}

/// Returns the same for a character in this column. A tab reaches to the next tab stop.
pub(super) fn cell_at(grapheme: &str, column: usize) -> &str {
    if grapheme == "\t" { &TAB[column % TAB.len()..] } else { cell(grapheme) }
}

/// Returns the columns of a text without control characters.
///
/// `ratatui` counts a ligature such as the Arabic lam-alef as one column, but each of its letters takes a cell.
pub(super) fn width(text: &str) -> usize {
    text.graphemes(true).map(|grapheme| usize::from(grapheme.cell_width())).sum()
}

pub(super) fn row_width(row: &Line<'_>) -> usize {
    row.iter().map(|span| width(&span.content)).sum()
}

/// Draws a row cell by cell. As a widget, it would lose a letter for each ligature.
pub(super) fn draw_row(row: &Line<'_>, area: Rect, buffer: &mut Buffer) {
    buffer.set_style(area, row.style);
    buffer.set_line(area.x, area.y, row, area.width);
}

/// Breaks text into rows, at spaces where it can. All but the first are indented, so that none looks like a new message.
pub(super) fn wrap(spans: &[Span<'_>], columns: usize, indent: usize) -> Vec<Line<'static>> {
    let (mut rows, mut row, mut x) = (Vec::new(), Vec::<(&str, Style)>::new(), 0);
    let mut end_row = |cells: &[(&str, Style)]| {
        let runs = cells.chunk_by(|a, b| a.1 == b.1);
        let runs = runs.map(|run| Span::styled(run.iter().map(|cell| cell.0).collect::<String>(), run[0].1));
        let margin = Span::raw(" ".repeat(if rows.is_empty() { 0 } else { indent }));
        rows.push(Line::from_iter([margin].into_iter().chain(runs)));
    };
    // The number of cells before the last place for a break.
    let mut word = 0;
    for (grapheme, style) in
        spans.iter().flat_map(|span| span.content.graphemes(true).map(|it| (it, span.style)))
    {
        // The tab stops count from the indentation.
        let shown = cell_at(grapheme, x + TAB.len() - indent % TAB.len());
        let is_full = x + width(shown) > columns;
        if grapheme == "\n" || is_full {
            let is_whole = word == 0 || matches!(grapheme, "\n" | " " | "\t") || width(shown) > 1;
            let rest = row.split_off(if is_whole { row.len() } else { word });
            end_row(&row);
            (x, word) = (indent + rest.iter().map(|cell| width(cell.0)).sum::<usize>(), 0);
            row = rest;
        }
        if grapheme != "\n" && !(is_full && matches!(grapheme, " " | "\t")) {
            row.push((shown, style));
            x += width(shown);
            // Scripts with wide characters have no spaces.
            if (matches!(grapheme, " " | "\t") || width(shown) > 1) && x > indent {
                word = row.len();
            }
        }
    }
    end_row(&row);
    rows
}

/// Cuts a text to one row of this width.
pub(super) fn cut(text: &str, columns: usize) -> String {
    let mut cells = text.graphemes(true).map(|it| if it == "\n" { " " } else { cell(it) });
    let (mut row, mut x, mut fits) = (String::new(), 0, 0);
    let is_cut = cells.any(|cell| {
        row.push_str(cell);
        x += width(cell);
        fits = if x < columns { row.len() } else { fits };
        x > columns
    });
    if is_cut { format!("{}…", &row[..fits]) } else { row }
}

/// Returns a row with a text in the middle of a line.
pub(super) fn rule(text: &str, columns: usize) -> Line<'static> {
    let text = cut(text, columns.saturating_sub(4));
    let rest = columns.saturating_sub(width(&text) + 2);
    Line::raw(format!("{} {text} {}", "─".repeat(rest / 2), "─".repeat(rest - rest / 2)))
}

/// Returns a user's colour, which is one of the terminal's theme.
pub(super) fn colour_of(user: UserName) -> Style {
    Style::new().fg(Color::Indexed(match colour::code(user) {
        code @ ..90 => code - 30,
        code => code - 90 + 8,
    }))
}

/// Returns a message's text with the styles of its markup. The delimiters stay, as in [`markup::styled`].
pub(super) fn styled(message: &Message) -> Vec<Span<'_>> {
    if message.parts.is_empty() {
        return vec![Span::raw(&message.text)];
    }
    let mut spans = Vec::new();
    let mut shown = 0;
    // The message's own parts have names in the place of keys, but no positions.
    for (part, (text, styles)) in markup::parts(&message.text).into_iter().zip(&message.parts) {
        spans.push(Span::raw(&message.text[shown..part.range.start]));
        shown = part.range.end;
        spans.push(styles.iter().fold(Span::raw(text), |span, style| match *style {
            markup::Style::Bold => span.bold(),
            markup::Style::Italic => span.italic(),
            markup::Style::Code | markup::Style::Block => span.reversed(),
            markup::Style::Language => span.dim(),
            markup::Style::Link | markup::Style::Www | markup::Style::Email => span.underlined(),
            markup::Style::Colour([red, green, blue]) => span.fg(Color::Rgb(red, green, blue)),
            markup::Style::Size(_) => span,
        }));
    }
    spans.push(Span::raw(&message.text[shown..]));
    spans
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_tab_reaches_to_the_next_stop() {
        let rows = wrap(&["du:\n4.0K\t./a\n12M\t./b\n12345678\t./c".into()], 40, 2);
        let rows = Vec::from_iter(rows.iter().map(Line::to_string));
        assert_eq!(rows, ["du:", "  4.0K    ./a", "  12M     ./b", "  12345678        ./c"]);
    }
}
