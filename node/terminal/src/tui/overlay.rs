//! What covers the conversation for a moment: a text, a menu, or a QR code.

use std::ops::Range;
use std::path::PathBuf;

use decury::base::id::{MessageId, UserName};
use decury_model::base::qr_code;
use decury_model::messages::rows::Key;
use decury_model::{Chat, PassPhrase};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Position, Rect};
use ratatui::style::{Color, Stylize as _};
use ratatui::text::{Line, Span, Text};
use ratatui::widgets::{Block, BorderType, Clear, Padding, Widget as _};
use unicode_segmentation::UnicodeSegmentation as _;

use super::picture::Link;
use super::wrap::{cut, draw_row, row_width, width, wrap};

/// The columns of the text beside a QR code.
const BESIDE_MIN: usize = 22;

/// What the user can choose, with a key or with the mouse.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Action {
    Close,
    Open(Chat),
    /// Runs a command in the open conversation.
    Run(String),
    /// The same after this question.
    Confirm(String, String),
    /// Puts the beginning of a command into the input.
    Begin(String),
    /// Sends the draft, whatever it looks like.
    SendAsText,
    /// Accepts the invitation in the draft.
    Accept,
    Choose(MessageId),
    Reply(MessageId),
    React(MessageId),
    Edit(MessageId),
    Copy(String),
    Fetch(u32),
    Jump(Chat, MessageId),
    Person(UserName),
    /// Offers the choices of the standing notice with this number.
    Answer(u64),
    /// Shows this list of those who have a message.
    Receipts(String),
    /// Asks this in a menu, in which the user types the answer.
    Ask(Question),
    /// Answers that with this text.
    Answered(String),
    /// Opens the choices about notifications, or about the user's computers and data.
    Alerts,
    Computers,
    Details,
    FirstUnread,
    Notices,
    Switcher,
    Search,
    /// Repeats the last search for all its messages.
    FindAll,
    Menu,
    Order,
    Help,
    Quit,
}

/// The places of the last picture.
#[derive(Debug, Default)]
pub(super) struct Areas {
    /// The conversation. It is empty if the window is too small.
    pub(super) log: Rect,
    /// What a click does. Later ones lie on top.
    pub(super) clicks: Vec<(Rect, Action)>,
    pub(super) links: Vec<Link>,
    /// The messages on the screen.
    pub(super) messages: Vec<Key>,
}

/// What the user is asked to type.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Question {
    /// The digits that a new computer shows.
    Digits,
    NewPassPhrase,
    SameAgain(PassPhrase),
    BackupFile,
    PassPhraseOf(PathBuf),
}

#[derive(Debug)]
pub(super) enum Overlay {
    /// A text to read, from the row `top` on.
    Sheet {
        title: String,
        text: String,
        top: usize,
    },
    Menu(Menu),
    /// An invitation or an address: as a QR code, or as text on rows of its own to select with the mouse.
    Code {
        words: String,
        text: String,
        shows_text: bool,
    },
}

/// What typing does in a menu.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Plain,
    /// It has come by itself, so typing closes it and goes on in the input.
    Standing(u64),
    /// The same for the answer to a typed command.
    Answer,
    Switcher,
    Search,
    Emoji(MessageId),
    /// The answer to a [`Question`].
    Question {
        is_secret: bool,
    },
}

#[derive(Debug)]
pub(super) struct Menu {
    pub(super) kind: Kind,
    pub(super) title: String,
    pub(super) intro: String,
    pub(super) query: String,
    /// The query that the node was last asked for.
    pub(super) searched: String,
    pub(super) items: Vec<(String, Action)>,
    /// The bytes of each item's label that a search has found.
    pub(super) marks: Vec<Vec<Range<usize>>>,
    pub(super) index: usize,
}

impl Menu {
    pub(super) fn new(
        kind: Kind,
        title: impl Into<String>,
        intro: impl Into<String>,
        items: Vec<(String, Action)>,
    ) -> Menu {
        let (query, searched, marks) = Default::default();
        Menu { kind, title: title.into(), intro: intro.into(), query, searched, items, marks, index: 0 }
    }

    pub(super) fn takes_text(&self) -> bool {
        !matches!(self.kind, Kind::Plain | Kind::Standing(_) | Kind::Answer)
    }

    fn draw(&self, buffer: &mut Buffer, areas: &mut Areas) -> Option<Position> {
        let screen = buffer.area;
        let columns = usize::from(screen.width.min(if self.kind == Kind::Search { 100 } else { 56 }) - 4);
        let mut rows =
            if self.intro.is_empty() { Vec::new() } else { wrap(&[self.intro.as_str().into()], columns, 0) };
        rows.truncate(usize::from(screen.height) - 3 - self.items.len().min(3));
        // The end of a long query is what the user is working on.
        let query = match self.kind {
            Kind::Question { is_secret: true } => "•".repeat(self.query.chars().count()),
            _ => self.query.clone(),
        };
        let fits = |(at, _): &(usize, char)| width(&query[*at..]) + 3 <= columns;
        let query = &query[query.char_indices().find(fits).map_or(0, |(at, _)| at)..];
        rows.splice(..0, self.takes_text().then(|| Line::from_iter(["> ".bold(), query.to_owned().into()])));
        // A menu whose items change keeps its size.
        let height = if matches!(self.kind, Kind::Search | Kind::Switcher) {
            20
        } else {
            rows.len() + self.items.len()
        };
        let inner = frame(buffer, &self.title, "↑↓ choose · Enter · Esc close", (columns, height), areas);
        let room = usize::from(inner.height).saturating_sub(rows.len()).max(1);
        let shown = self.items.iter().enumerate().skip((self.index + 1).saturating_sub(room)).take(room);
        for ((at, (label, action)), area) in shown.zip(inner.rows().skip(rows.len())) {
            let label = cut(label, columns - 2);
            let mut row = Line::raw(if at == self.index { "▸ " } else { "  " });
            row.extend(marked(&label, self.marks.get(at).map_or(&[], Vec::as_slice)));
            draw_row(&if at == self.index { row.reversed() } else { row }, area, buffer);
            areas.clicks.push((area, action.clone()));
        }
        Text::from(rows).render(inner, buffer);
        self.takes_text().then(|| Position::new(inner.x + 2 + width(query) as u16, inner.y))
    }
}

impl Overlay {
    pub(super) fn sheet(title: &str, text: String) -> Overlay {
        Overlay::Sheet { title: title.to_owned(), text, top: 0 }
    }

    /// Draws over the screen, and returns the place of the cursor if it takes text.
    pub(super) fn draw(&mut self, buffer: &mut Buffer, areas: &mut Areas) -> Option<Position> {
        areas.clicks.clear();
        areas.links.clear();
        match self {
            Overlay::Menu(menu) => return menu.draw(buffer, areas),
            Overlay::Sheet { title, text, top } => {
                let columns = usize::from(buffer.area.width.min(100) - 4);
                let rows: Vec<_> = text.lines().flat_map(|line| wrap(&[line.into()], columns, 4)).collect();
                let more = rows.len().saturating_sub(usize::from(buffer.area.height) - 2);
                let size = (rows.iter().map(row_width).max().unwrap_or(0).max(30), rows.len());
                *top = more.min(*top);
                let inner = frame(
                    buffer,
                    title,
                    if more > 0 { "↑↓ scroll · Esc close" } else { "Esc close" },
                    size,
                    areas,
                );
                Text::from_iter(rows.into_iter().skip(*top)).render(inner, buffer);
            }
            Overlay::Code { words, text, shows_text } => code(buffer, words, text, *shows_text, areas),
        }
        None
    }
}

/// Draws a frame for content of this size in the middle of the screen, and returns the room in it.
fn frame(buffer: &mut Buffer, title: &str, keys: &str, size: (usize, usize), areas: &mut Areas) -> Rect {
    let length = |cells: usize| Constraint::Length(u16::try_from(cells).unwrap_or(u16::MAX));
    let screen = buffer.area;
    let area = screen.centered(length(size.0 + 4), length(size.1 + 2));
    // A wide character at the left edge would hide the frame.
    Clear.render(
        Rect { x: area.x.saturating_sub(1), width: area.width + 2, ..area }.intersection(screen),
        buffer,
    );
    let block = Block::bordered().border_type(BorderType::Rounded).padding(Padding::horizontal(1));
    let block =
        block.title(format!(" {} ", cut(title, size.0)).bold()).title_bottom(format!(" {keys} ").dim());
    let inner = block.inner(area);
    block.render(area, buffer);
    let beside = screen.rows().flat_map(|row| match (area.top()..area.bottom()).contains(&row.y) {
        true => [Rect { width: area.x, ..row }, Rect { x: area.right(), ..row }],
        false => [row, row],
    });
    areas.clicks.extend(beside.map(|area| (area, Action::Close)));
    inner
}

/// Fills the screen, because a code needs all of 24 rows.
fn code(buffer: &mut Buffer, words: &str, text: &str, shows_text: bool, areas: &mut Areas) {
    let (screen, squares) = (buffer.area, qr_code::draw(text, false).unwrap_or_default());
    Clear.render(screen, buffer);
    let (columns, height) = (squares.lines().next().map_or(0, width), squares.lines().count());
    let beside = usize::from(screen.width).saturating_sub(columns + 2);
    let fits = height > 0 && height <= usize::from(screen.height) && beside >= BESIDE_MIN;
    if shows_text || !fits {
        let columns = usize::from(screen.width);
        if text.starts_with("http") {
            let area = Rect { height: width(text).div_ceil(columns) as u16, ..screen };
            areas.links.push(Link { area, url: text.into() });
        }
        let other = if fits { "Tab  show the QR code" } else { "The QR code needs a larger window." };
        let rest = format!("\nCtrl-Y  copy   Esc  close\n{other}\n\n{words}");
        return Text::from([wrap(&[text.into()], columns, 0), wrap(&[rest.into()], columns, 0)].concat())
            .render(screen, buffer);
    }
    let area = Rect { width: columns as u16, height: height as u16, ..screen };
    Text::raw(squares.as_str()).fg(Color::White).bg(Color::Black).render(area, buffer);
    let rest = format!("\n{words}\n\nTab     show as text\nCtrl-Y  copy\nEsc     close");
    let area = Rect { x: area.width + 2, width: beside as u16, ..screen };
    Text::from(wrap(&[rest.into()], beside.min(60), 0)).render(area, buffer);
}

/// Returns the characters of a label, of which the marked ones stand out.
fn marked<'a>(label: &'a str, marks: &'a [Range<usize>]) -> impl Iterator<Item = Span<'a>> {
    label.grapheme_indices(true).map(|(at, character)| match marks.iter().any(|mark| mark.contains(&at)) {
        true => character.bold().underlined(),
        false => Span::raw(character),
    })
}
