//! The rows of a conversation, and the way through them.
//!
//! Only what is on the screen is laid out. Block 0 is what stands above all messages, and block `n` is the `n`th message
//! with its separators and the notes after it.

use std::sync::Arc;

use decury::base::id::MessageId;
use decury::endpoint::Spread;
use jiff::civil::Date;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Stylize as _};
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation as _;

use super::conversation::{Anchor, Conversation};
use super::picture::Link;
use super::state::{FileStates, State};
use super::wrap::{cell, colour_of, cut, rule, styled, width, wrap};
use crate::model::journal_record::HistoryEntry;
use crate::model::markup;
use crate::model::{Chat, FileReport, FileState, Text, size};
use crate::ui::file_lines::progress;
use crate::ui::lists::held_in_words;
use crate::ui::status_lines::marks;

/// The columns of the time, and of the marks of delivery.
const TIME: usize = 6;
const MARK: usize = 3;
const BAR: usize = 10;

const WELCOME: &str = "Welcome to Decury.\n\nTo start or join a group, type !j and a name, as in !j camp.\n\
                       If you have an invitation, paste it. Ctrl-K lists who is there.\n";

/// The lowest row on the screen: a block, and the number of its rows up to that one.
type Place = (usize, usize);

/// The open conversation in a pane of some size.
pub(super) struct Log<'a> {
    state: &'a State,
    talk: &'a Conversation,
    columns: usize,
    height: usize,
    /// The columns of a name. A longer one pushes its text on, and is never cut.
    names: usize,
}

impl<'a> Log<'a> {
    pub(super) fn new(state: &'a State, columns: u16, height: u16) -> Log<'a> {
        let (talk, columns) = (state.current(), usize::from(columns));
        let members = state.joined_group().and_then(|group| state.model.group(group));
        let other = state.open.and_then(|chat| if let Chat::User(user) = chat { Some(user) } else { None });
        let users = members.into_iter().flat_map(|group| group.members.iter().chain(&group.former).copied());
        let names =
            users.chain(other).chain(state.model.me()).map(|user| width(&state.model.short_name(user)));
        let names = names.max().unwrap_or(0).min(columns / 6).min(16);
        Log { state, talk, columns, height: height.into(), names }
    }

    /// Returns the rows on the screen from the lowest one up, each with its message.
    pub(super) fn rows(&self) -> Vec<(Option<MessageId>, Line<'static>)> {
        self.above(self.bottom()).map(|(block, row)| (self.id(block), row)).collect()
    }

    /// Returns the links on the screen, if the conversation is drawn in this area.
    pub(super) fn links(&self, area: Rect) -> Vec<Link> {
        let (last, shown) = self.bottom();
        let (mut links, mut places) = (Vec::new(), area.rows().rev());
        for block in (1..=last).rev() {
            let mut rows = links_in(&self.talk.messages[block - 1].text, &self.block(block));
            if block == last {
                rows.truncate(shown);
            }
            for row in rows.into_iter().rev() {
                let Some(place) = places.next() else { return links };
                for Link { area, url } in row {
                    links.push(Link { area: Rect { x: place.x + area.x, y: place.y, ..area }, url });
                }
            }
        }
        links
    }

    /// Returns the user's place after a move down by this many rows, or `None` at the end.
    pub(super) fn scrolled(&self, by: isize) -> Option<Anchor> {
        let rows = by.unsigned_abs();
        let place =
            if by < 0 { self.filled(self.up(self.bottom(), rows)) } else { self.down(self.bottom(), rows) };
        (place != self.end() || self.talk.lacks_end).then(|| self.anchor(place))
    }

    /// Returns the nearest place at which the message with this index is on the screen.
    pub(super) fn revealing(&self, index: usize) -> Anchor {
        let (block, bottom) = (index + 1, self.bottom());
        let (rows, shown) =
            (self.block(block).len(), self.above(bottom).filter(|row| row.0 == block).count());
        self.anchor(match block >= bottom.0 {
            _ if shown == rows => bottom,
            true => (block, rows.min(self.height)),
            false => self.down((block, 0), self.height),
        })
    }

    fn id(&self, block: usize) -> Option<MessageId> {
        Some(self.talk.messages.get(block.checked_sub(1)?)?.id)
    }

    fn anchor(&self, (block, rows): Place) -> Anchor {
        Anchor { message: self.id(block), rows }
    }

    fn end(&self) -> Place {
        let last = self.talk.messages.len();
        (last, self.block(last).len())
    }

    fn bottom(&self) -> Place {
        let (Some(anchor), block) = (self.talk.anchor, self.talk.place()) else { return self.end() };
        self.filled((block, anchor.rows.min(self.block(block).len())))
    }

    fn above(&self, (last, rows): Place) -> impl Iterator<Item = (usize, Line<'static>)> {
        let rows_of = move |block| {
            let shown = self.block(block).into_iter().take(if block == last { rows } else { usize::MAX });
            shown.rev().map(move |row| (block, row))
        };
        (0..=last).rev().flat_map(rows_of).take(self.height)
    }

    /// Moves down until no room is left above.
    fn filled(&self, place: Place) -> Place {
        self.down(place, self.height - self.above(place).count())
    }

    fn up(&self, (mut block, mut rows): Place, mut by: usize) -> Place {
        while by >= rows && block > 0 {
            (by, block) = (by - rows, block - 1);
            rows = self.block(block).len();
        }
        (block, rows.saturating_sub(by))
    }

    fn down(&self, (mut block, rows): Place, by: usize) -> Place {
        let mut wanted = rows + by;
        loop {
            let rows = self.block(block).len();
            if wanted <= rows || block == self.talk.messages.len() {
                return (block, wanted.min(rows));
            }
            (wanted, block) = (wanted - rows, block + 1);
        }
    }

    fn block(&self, block: usize) -> Vec<Line<'static>> {
        let Log { talk, columns, .. } = *self;
        let mut rows = match block.checked_sub(1) {
            Some(index) => self.message(index),
            None if self.state.open.is_none() => wrap(&[WELCOME.into()], columns, 0),
            None if !talk.has_start => return Vec::new(),
            None if talk.messages.is_empty() => vec![rule("No messages yet", columns).dim()],
            None => Vec::new(),
        };
        for note in talk.notes.iter().filter(|note| note.after == self.id(block)) {
            rows.extend(wrap(&[format!("{:TIME$}", "    ·").dim(), note.text.as_str().dim()], columns, TIME));
        }
        if block == talk.messages.len() && !talk.lacks_end {
            rows.extend(talk.pending.iter().flat_map(|pending| self.pending(&pending.text)));
            let held: Vec<_> =
                talk.held.iter().filter_map(|(held, is_late)| is_late.then_some(*held)).collect();
            for run in held.chunk_by(|a, b| (a.id.sender, a.waits_for) == (b.id.sender, b.waits_for)).take(3)
            {
                rows.extend(wrap(
                    &[format!("┄ {} ┄", held_in_words(run, &self.state.model)).yellow()],
                    columns,
                    2,
                ));
            }
        }
        rows
    }

    fn message(&self, index: usize) -> Vec<Line<'static>> {
        let Log { state, talk, columns, .. } = *self;
        let (entry, before) = (&talk.messages[index], index.checked_sub(1).map(|it| &talk.messages[it]));
        let (written, mut rows) = (state.written(entry), Vec::new());
        if before.is_none_or(|before| state.written(before).date() != written.date()) {
            rows.push(rule(&self.day(written.date()), columns).dim());
        }
        if talk.new_after == Some(before.map(|it| it.id)) && (before.is_some() || talk.has_start) {
            rows.push(rule("new", columns).red());
        }
        let (time, is_chosen) =
            (Span::raw(written.strftime("%H:%M").to_string()), talk.chosen == Some(entry.id));
        let time = if state.model.reader().is_mentioned(entry.from, &entry.text) {
            time.yellow().reversed()
        } else {
            time.dim()
        };
        let name = Span::styled(self.padded(&state.model.short_name(entry.from)), colour_of(entry.from));
        let (safe, quote) = (entry.text.safe(), entry.text.reply_to().map(|id| self.quote(id).dim()));
        let mut spans: Vec<Span<'_>> = vec![time, if is_chosen { "▸".bold() } else { " ".into() }, name];
        spans.extend(quote);
        match entry.text.offer() {
            _ if entry.text.is_withdrawn() => spans.push(Span::raw(&*safe).dim().italic()),
            Some(offer) => {
                spans.extend([offer.name.as_str().underlined(), format!(", {}", size(offer.bytes)).into()]);
                spans.extend(state.file(entry).map(|file| self.file(file, is_chosen).dim()));
            }
            None => spans.extend(styled(&safe)),
        }
        spans.push(marks(false, talk.doubtful.contains(&entry.id), entry.proven).yellow());
        spans.extend(revisions(&entry.text));
        let own = self.with_mark(&spans, self.mark(entry));
        rows.extend(own.into_iter().map(|row| if is_chosen { row.reversed() } else { row }));
        rows
    }

    fn pending(&self, text: &Text) -> Vec<Line<'static>> {
        let me = self.state.model.me().map(|me| self.state.model.short_name(me)).unwrap_or_default();
        self.with_mark(&[format!("{:TIME$}{}{}", "", self.padded(&me), text.safe()).dim()], "…")
    }

    fn padded(&self, name: &str) -> String {
        format!("{name}{}  ", " ".repeat(self.names.saturating_sub(width(name))))
    }

    fn indent(&self) -> usize {
        TIME + self.names + 2
    }

    fn with_mark(&self, spans: &[Span<'_>], mark: &'static str) -> Vec<Line<'static>> {
        let mut rows = wrap(spans, self.columns - MARK, self.indent());
        if let Some(last) = rows.last_mut().filter(|_| !mark.is_empty()) {
            let gap = " ".repeat((self.columns + 1 - MARK).saturating_sub(last.width()));
            last.extend([gap.into(), mark.dim()]);
        }
        rows
    }

    /// Returns how far a message of the user has come.
    fn mark(&self, entry: &HistoryEntry) -> &'static str {
        match self.state.open {
            _ if self.state.model.me() != Some(entry.from) => "",
            Some(Chat::User(user)) => match self.state.spread(entry.id, user) {
                Some(Spread::Sent) => "…",
                Some(Spread::Delivered) => "✓✓",
                Some(Spread::Stored | Spread::Held) | None => "✓",
            },
            Some(Chat::Group(group)) if self.state.model.is_pending(group) => "…",
            _ if self.talk.is_everywhere(entry.id) => "✓✓",
            _ => "✓",
        }
    }

    fn quote(&self, id: MessageId) -> String {
        let quote = summary(self.state, id);
        format!("╭ {}\n", cut(&quote, self.columns.saturating_sub(self.indent() + MARK + 2)))
    }

    fn day(&self, date: Date) -> String {
        let today = self.state.local(self.state.now).date();
        match date {
            _ if date == today => "Today".to_owned(),
            _ if today.yesterday().is_ok_and(|it| it == date) => "Yesterday".to_owned(),
            _ => date.strftime("%A, %-d %B %Y").to_string(),
        }
    }

    /// Describes a file here, and at those who get it from here.
    fn file(&self, states: &FileStates, is_chosen: bool) -> String {
        let describe = |file: &FileReport| {
            let (by, is_mine) =
                (file.by.map(|by| self.state.model.short_name(by)), self.state.model.me() == Some(file.from));
            match (file.state, by) {
                (FileState::Running, by) => {
                    let done = (file.done as f64 / file.offer.bytes.max(1) as f64 * BAR as f64) as usize;
                    let bar = "█".repeat(done.min(BAR)) + &"░".repeat(BAR.saturating_sub(done));
                    format!("\n{}{bar} {}", by.map_or(String::new(), |by| by + " "), progress(file))
                }
                (FileState::Complete, Some(by)) => format!("\n{by} has it"),
                (_, Some(_)) => String::new(),
                (FileState::Offered, None) if is_mine => String::new(),
                (FileState::Offered, None) => format!("  {}Enter: get", if is_chosen { "" } else { "Tab, " }),
                (FileState::Complete, None) => {
                    file.path.as_ref().map_or(String::new(), |path| format!("\nsaved as {}", path.display()))
                }
                (FileState::Cancelled, None) => "  cancelled".to_owned(),
                (FileState::Failed, None) => {
                    format!("\nfailed: {}", file.why.as_deref().unwrap_or("unknown reason"))
                }
            }
        };
        states.values().map(describe).collect()
    }
}

/// Whether a span may be a link. In a text with markup, nothing else is underlined.
pub(super) fn is_link(span: &Span<'_>) -> bool {
    span.style.add_modifier.contains(Modifier::UNDERLINED)
}

/// Returns the links in each row of a message.
fn links_in(text: &Text, rows: &[Line<'_>]) -> Vec<Vec<Link>> {
    let safe = if markup::applies_to(text) { text.safe() } else { "".into() };
    // The address for each byte that is shown of the links.
    let mut urls = styled(&safe).filter(is_link).flat_map(|link| {
        let bytes = link.content.graphemes(true).map(|it| cell(it).len()).sum();
        std::iter::repeat_n(Arc::<str>::from(link.content), bytes)
    });
    let mut links = vec![Vec::new(); rows.len()];
    for (row, links) in rows.iter().zip(&mut links) {
        let mut x = 0;
        for span in row.iter().filter(|span| !span.content.is_empty()) {
            let area = Rect::new(x, 0, width(&span.content) as u16, 1);
            if is_link(span)
                && let Some(url) = urls.nth(span.content.len() - 1)
            {
                links.push(Link { area, url });
            }
            x = area.right();
        }
    }
    links
}

/// Names a message of the open conversation by its author and its beginning.
pub(super) fn summary(state: &State, id: MessageId) -> String {
    let summary =
        |entry: &HistoryEntry| format!("{}: {}", state.model.short_name(entry.from), plain(&entry.text));
    state.current().find(id).map_or("an earlier message".to_owned(), summary)
}

/// Returns the beginning of a text without its markup, on one line.
pub(super) fn plain(text: &Text) -> String {
    let start = cut(&text.safe(), 300);
    if markup::applies_to(text) { styled(&start).map(|span| span.content).collect() } else { start }
}

/// Returns what follows a text: whether it is edited, and how many have each reaction.
fn revisions(text: &Text) -> impl Iterator<Item = Span<'_>> {
    let all = text.reactions();
    let firsts = all.iter().enumerate().filter(|(at, one)| all[..*at].iter().all(|other| other.1 != one.1));
    let counts = firsts.map(|(_, (_, emoji))| {
        format!("  {emoji}\u{a0}{}", all.iter().filter(|other| other.1 == *emoji).count()).cyan()
    });
    text.is_edited().then(|| " (edited)".dim()).into_iter().chain(counts)
}
