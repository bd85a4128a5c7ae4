//! A picture of the screen, and the bytes that take a terminal from one to the next.
//!
//! Terminals disagree about the width of emoji and of characters with marks. So the cursor is placed anew after each of them,
//! and a row that has one is written as a whole.
//!
//! The diff of `ratatui` cannot do that: it assumes that the cursor moves as it has calculated, and its cells have no links.

use std::io::{self, Write as _};
use std::sync::Arc;

use ratatui::backend::{Backend as _, CrosstermBackend};
use ratatui::buffer::{Buffer, Cell};
use ratatui::crossterm::cursor::{Hide, MoveTo, Show};
use ratatui::crossterm::queue;
use ratatui::crossterm::terminal::{Clear, ClearType};
use ratatui::layout::{Position, Rect};

use super::wrap::width;

/// The longest address that terminals take in a link, in bytes.
const URL_MAX: usize = 2_048;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Picture {
    pub(super) cells: Buffer,
    pub(super) cursor: Option<Position>,
    pub(super) links: Vec<Link>,
}

/// Cells that show an address, or a part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Link {
    pub(super) area: Rect,
    pub(super) url: Arc<str>,
}

/// A character in a row.
#[derive(PartialEq)]
struct Glyph<'a> {
    x: u16,
    cell: &'a Cell,
    url: Option<&'a str>,
}

impl Glyph<'_> {
    /// Whether every terminal gives it one column: alphabets, punctuation, and the lines of frames.
    fn has_sure_width(&self) -> bool {
        let is_sure = |c| matches!(c, ..'\u{590}' | '\u{2010}'..='\u{2026}' | '\u{2500}'..='\u{259f}');
        self.cell.symbol().parse().is_ok_and(is_sure)
    }
}

impl Picture {
    /// Returns the bytes for a terminal that shows `before`, or anything.
    pub(super) fn bytes_after(&self, before: Option<&Picture>) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        queue!(bytes, Hide)?;
        let empty;
        let before = match before {
            Some(before) if before.cells.area == self.cells.area => before,
            _ => {
                queue!(bytes, Clear(ClearType::All))?;
                empty = Picture { cells: Buffer::empty(self.cells.area), cursor: None, links: Vec::new() };
                &empty
            }
        };
        for y in 0..self.cells.area.height {
            let (old, mut new) = (before.row(y), self.row(y));
            if old == new {
                continue;
            }
            if old.iter().chain(&new).all(Glyph::has_sure_width) {
                new.retain(|glyph| old.get(usize::from(glyph.x)) != Some(glyph));
            } else {
                queue!(bytes, MoveTo(0, y), Clear(ClearType::UntilNewLine))?;
            }
            // The backend places the cursor at the start of a run, and wherever a column is skipped.
            for run in new.chunk_by(|a, b| a.url == b.url && (a.has_sure_width() || b.x > a.x + 1)) {
                write_run(&mut bytes, y, run)?;
            }
        }
        if let Some(cursor) = self.cursor {
            queue!(bytes, MoveTo(cursor.x, cursor.y), Show)?;
        }
        Ok(bytes)
    }

    fn row(&self, y: u16) -> Vec<Glyph<'_>> {
        let (mut row, mut x) = (Vec::new(), 0);
        while let Some(cell) = self.cells.cell((x, y)) {
            let link = self.links.iter().find(|link| link.area.contains(Position::new(x, y)));
            row.push(Glyph { x, cell, url: link.map(|link| &*link.url).filter(|url| url.len() <= URL_MAX) });
            x += width(cell.symbol()).max(1) as u16;
        }
        row
    }
}

/// Writes characters that have the same link, with OSC 8. Terminals join the parts that have the same id and address.
fn write_run(bytes: &mut Vec<u8>, y: u16, run: &[Glyph<'_>]) -> io::Result<()> {
    let url = run.first().and_then(|glyph| glyph.url);
    if let Some(url) = url {
        bytes.extend(b"\x1b]8;id=decury;");
        for byte in url.bytes() {
            match byte.is_ascii_graphic() {
                true => bytes.push(byte),
                false => write!(bytes, "%{byte:02X}")?,
            }
        }
        bytes.extend(b"\x1b\\");
    }
    CrosstermBackend::new(&mut *bytes).draw(run.iter().map(|glyph| (glyph.x, y, glyph.cell)))?;
    if url.is_some() {
        bytes.extend(b"\x1b]8;;\x1b\\");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use ratatui::style::Style;

    use super::*;

    fn picture(row: &str) -> Picture {
        let mut cells = Buffer::empty(Rect::new(0, 0, 30, 1));
        cells.set_string(0, 0, row, Style::new());
        Picture { cells, cursor: None, links: Vec::new() }
    }

    /// Plays a terminal of one row that gives this many columns to each character outside of ASCII.
    fn play(row: &mut [u8; 40], bytes: Vec<u8>, columns: usize) {
        let mut x = 0;
        for part in String::from_utf8(bytes).unwrap().split("\x1b[").skip(1) {
            let (sequence, text) = part.split_at(part.find(|c: char| c.is_ascii_alphabetic()).unwrap() + 1);
            if let Some(place) = sequence.strip_suffix('H') {
                x = place["1;".len()..].parse::<usize>().unwrap() - 1;
            } else if sequence == "K" {
                row[x..].fill(b' ');
            }
            for c in text.chars() {
                let (byte, count) = if c.is_ascii() { (c as u8, 1) } else { (b' ', columns) };
                row[x..x + count].fill(byte);
                x += count;
            }
        }
    }

    #[test]
    fn rows_stay_whole_whatever_width_a_terminal_gives_an_emoji() {
        for emoji in ["❤️", "❤", "👍🏽", "👨‍👩‍👧", "🇩🇪"] {
            for columns in 0..=2 {
                let (mut row, mut before) = ([b' '; 40], None);
                for text in
                    ["the one before it |", "% I paid 20", "%% I paid 20 %|", "a% I paid 21", "I paid 20"]
                {
                    let next = picture(&text.replace('%', emoji));
                    play(&mut row, next.bytes_after(before.as_ref()).unwrap(), columns);
                    let expected = text.replace('%', &" ".repeat(width(emoji)));
                    assert_eq!(String::from_utf8_lossy(&row).trim_end(), expected, "{emoji} in {columns}");
                    before = Some(next);
                }
            }
        }
    }
}
