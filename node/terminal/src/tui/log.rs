//! The rows of a conversation, and the way through them.
//!
//! Only what is on the screen is laid out. Block 0 is what stands above all items, and block `n` is the `n`th item.

use std::collections::BTreeSet;
use std::sync::Arc;

use decury::base::id::MessageId;
use decury_model::messages::rows::{Key, Quote};
use decury_model::timeline::{Content, Delivery, File, Flag, GroupInvitation, Item, Message, Transfer};
use decury_model::{Chat, FileState, size};
use jiff::civil::Date;
use ratatui::layout::Rect;
use ratatui::style::{Modifier, Stylize as _};
use ratatui::text::{Line, Span};
use unicode_segmentation::UnicodeSegmentation as _;

use super::picture::Link;
use super::state::State;
use super::viewport::{Anchor, Viewport, id_of};
use super::wrap::{cell, colour_of, cut, row_width, rule, styled, width, wrap};
use crate::file_lines::{following, progress, waiting_for};

/// The columns of the time, and of the marks of delivery.
const TIME: usize = 6;
const MARK: usize = 3;
const BAR: usize = 10;

const UNKNOWN: &str = "an earlier message";
const WELCOME: &str = "Welcome to Decury.\n\nCtrl-K starts or joins a group, and lists who is there.\n\
                       If you have an invitation, paste it.";

/// The lowest row on the screen: a block, and the number of its rows up to that one.
type Place = (usize, usize);

/// The open conversation in a pane of some size.
pub(super) struct Log<'a> {
    state: &'a State,
    viewport: &'a Viewport,
    columns: usize,
    height: usize,
    /// The columns of a name. A longer one pushes its text on, and is never cut.
    names: usize,
}

impl<'a> Log<'a> {
    pub(super) fn new(state: &'a State, columns: u16, height: u16) -> Log<'a> {
        let viewport = &state.viewport;
        let columns = usize::from(columns);
        let mut users = BTreeSet::from_iter(state.model.me());
        users.extend(viewport.items.iter().filter_map(Item::message).map(|message| message.author));
        users.extend(state.group().into_iter().flat_map(|group| &group.members));
        users.extend(state.open.and_then(Chat::user));
        let longest = users.into_iter().map(|user| width(&state.name(user))).max().unwrap_or(0);
        Log { state, viewport, columns, height: height.into(), names: longest.min(columns / 6).min(16) }
    }

    /// Returns the rows on the screen from the lowest one up, each with its message.
    pub(super) fn rows(&self) -> Vec<(Option<MessageId>, Line<'static>)> {
        self.above(self.bottom()).map(|(block, row)| (self.item(block).and_then(id_of), row)).collect()
    }

    /// Returns the links on the screen, if the conversation is drawn in this area.
    pub(super) fn links(&self, area: Rect) -> Vec<Link> {
        let (last, shown) = self.bottom();
        let (mut links, mut places) = (Vec::new(), area.rows().rev());
        for block in (1..=last).rev() {
            let mut rows = links_in(&self.viewport.items[block - 1], &self.block(block));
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
        self.anchor(place).filter(|_| place != self.end() || !self.viewport.has_end())
    }

    /// Returns the nearest place at which the message with this index is on the screen.
    pub(super) fn revealing(&self, index: usize) -> Option<Anchor> {
        let (block, bottom) = (index + 1, self.bottom());
        let (rows, shown) =
            (self.block(block).len(), self.above(bottom).filter(|row| row.0 == block).count());
        self.anchor(match block >= bottom.0 {
            _ if shown == rows => bottom,
            true => (block, rows.min(self.height)),
            false => self.down((block, 0), self.height),
        })
    }

    /// Returns the place at which the item with this index is at the top, or `None` if that shows the end.
    pub(super) fn beginning_with(&self, index: usize) -> Option<Anchor> {
        let place = self.down((index + 1, 0), self.height);
        if place == self.end() && self.viewport.has_end() { None } else { self.anchor(place) }
    }

    fn item(&self, block: usize) -> Option<&Item> {
        self.viewport.items.get(block.checked_sub(1)?)
    }

    fn anchor(&self, (block, rows): Place) -> Option<Anchor> {
        match self.item(block)?.key {
            // The marker may move, and must not take the user along.
            Key::Unread => self.anchor((block + 1, 0)),
            key => Some(Anchor { key, rows }),
        }
    }

    fn end(&self) -> Place {
        let last = self.viewport.items.len();
        (last, self.block(last).len())
    }

    fn bottom(&self) -> Place {
        let Some(anchor) = self.viewport.anchor else { return self.end() };
        let block = self.viewport.place();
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
            by -= rows;
            block -= 1;
            rows = self.block(block).len();
        }
        (block, rows.saturating_sub(by))
    }

    fn down(&self, (mut block, rows): Place, by: usize) -> Place {
        let mut wanted = rows + by;
        loop {
            let rows = self.block(block).len();
            if wanted <= rows || block == self.viewport.items.len() {
                return (block, wanted.min(rows));
            }
            wanted -= rows;
            block += 1;
        }
    }

    fn block(&self, block: usize) -> Vec<Line<'static>> {
        let Log { state, viewport, columns, .. } = *self;
        let is_whole = viewport.window.is_some_and(|window| window.has_start && window.has_end);
        let mut rows = match block.checked_sub(1) {
            Some(index) => self.item_rows(index),
            None if state.open.is_none() => welcome(columns),
            None if is_whole && viewport.items.is_empty() => vec![rule("No messages yet", columns).dim()],
            None => Vec::new(),
        };
        if block == viewport.items.len() && viewport.has_end() {
            for (_, words) in state.group().into_iter().flat_map(|group| &group.held) {
                rows.extend(wrap(&[format!("┄ {words} ┄").dim()], columns, 2));
            }
        }
        rows
    }

    fn item_rows(&self, index: usize) -> Vec<Line<'static>> {
        let Log { state, viewport, columns, .. } = *self;
        let item = &viewport.items[index];
        let date_of = |item: &Item| item.at.map(|at| state.local(at).date());
        let mut rows = Vec::new();
        if let Some(date) = date_of(item)
            && viewport.items[..index].iter().rev().find_map(date_of) != Some(date)
        {
            rows.push(rule(&self.day(date), columns).dim());
        }
        rows.extend(match &item.content {
            Content::Message(message) => self.message(item, message),
            Content::System(words) | Content::Gap(words) => {
                wrap(&[format!("    · {words}").dim()], columns, TIME)
            }
            Content::UnreadMarker => vec![rule("new", columns).cyan()],
        });
        rows
    }

    fn message(&self, item: &Item, message: &Message) -> Vec<Line<'static>> {
        let has = |flag| message.flags.contains(&flag);
        let is_chosen = self.viewport.chosen.map(Key::Message) == Some(item.key);
        let time =
            item.at.map_or(" ".repeat(TIME - 1), |at| self.state.local(at).strftime("%H:%M").to_string());
        let name = self.state.name(message.author);
        let gap = " ".repeat(self.names.saturating_sub(width(&name)) + 2);
        let mut spans = vec![
            if has(Flag::Mention) { time.cyan().reversed() } else { time.dim() },
            if is_chosen { "▸".bold() } else { " ".into() },
            Span::styled(name + &gap, colour_of(message.author)),
        ];
        spans.extend(message.quote.as_ref().map(|quote| self.quote(quote).dim()));
        match &message.file {
            _ if has(Flag::Withdrawn) => spans.push("(deleted)".dim().italic()),
            Some(file) => {
                spans.extend([file.name.as_str().underlined(), format!(", {}", size(file.bytes)).into()]);
                spans.push(self.file(file, message.delivery.is_some(), is_chosen).dim());
                if !file.caption.is_empty() {
                    spans.push(format!("\n{}", file.caption).into());
                }
            }
            None => match &message.invitation {
                Some(invitation) => {
                    spans.push(invitation_in_words(invitation).into());
                    if message.delivery.is_none() && !invitation.is_spent {
                        spans.push(hint("join", is_chosen).dim());
                    }
                }
                None => spans.extend(styled(message)),
            },
        }
        if has(Flag::Unproven) && !has(Flag::Withdrawn) {
            spans.push(" (unproven)".yellow());
        }
        if has(Flag::NotUniform) && !has(Flag::Withdrawn) {
            spans.push(" (others may lack this)".yellow());
        }
        spans.extend(has(Flag::Edited).then(|| " (edited)".dim()));
        for (emoji, users) in &message.reactions {
            spans.push(format!("  {emoji}\u{a0}{}", users.len()).cyan());
        }
        let mut rows = wrap(&spans, self.columns - MARK, self.indent());
        if let Some((last, delivery)) =
            rows.last_mut().zip(message.delivery).filter(|_| !has(Flag::Withdrawn))
        {
            let gap = " ".repeat((self.columns + 1 - MARK).saturating_sub(row_width(last)));
            last.extend([gap.into(), mark(delivery)]);
        }
        rows.into_iter().map(|row| if is_chosen { row.reversed() } else { row }).collect()
    }

    fn indent(&self) -> usize {
        TIME + self.names + 2
    }

    fn quote(&self, quote: &Quote) -> String {
        let words = match &quote.said {
            Some((author, text)) => &format!("{}: {text}", self.state.name(*author)),
            None => UNKNOWN,
        };
        format!("╭ {}\n", cut(words, self.columns.saturating_sub(self.indent() + MARK + 2)))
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
    fn file(&self, file: &File, is_mine: bool, is_chosen: bool) -> String {
        let describe = |transfer: &Transfer| match (transfer.state, transfer.by.map(|by| self.state.name(by)))
        {
            (FileState::Running, by) => {
                let done = (transfer.done as f64 / file.bytes.max(1) as f64 * BAR as f64) as usize;
                let bar = "█".repeat(done.min(BAR)) + &"░".repeat(BAR.saturating_sub(done));
                let words = match (&transfer.waits_for, &transfer.follows) {
                    (Some(author), _) => waiting_for(author).to_string(),
                    (None, Some(member)) => following(member).to_string(),
                    (None, None) => progress(transfer.done, file.bytes, transfer.bytes_per_s),
                };
                format!("\n{}{bar} {words}", by.map_or(String::new(), |by| by + " "))
            }
            (FileState::Complete, Some(by)) => format!("\n{by} has it"),
            (_, Some(_)) => String::new(),
            (FileState::Offered, None) if is_mine && file.path.is_some() => String::new(),
            (FileState::Offered, None) => hint("download", is_chosen),
            // Such a path takes several lines, so only the details have it.
            (FileState::Complete, None) if file.is_in_store => String::new(),
            (FileState::Complete, None) => {
                file.path.as_ref().map_or(String::new(), |path| format!("\nsaved as {path}"))
            }
            (FileState::Cancelled, None) => "  cancelled".to_owned(),
            (FileState::Failed, None) => {
                format!("\nfailed: {}", transfer.why.as_deref().unwrap_or("unknown reason"))
            }
        };
        file.transfers.iter().map(describe).collect()
    }
}

pub(super) fn welcome(columns: usize) -> Vec<Line<'static>> {
    wrap(&[WELCOME.into()], columns, 0)
}

/// Names the keys that act on a message. Each Tab goes up by one, so one may not be enough.
fn hint(action: &str, is_chosen: bool) -> String {
    let way = if is_chosen { "" } else { "Tab to it, " };
    format!("  {way}Enter: {action}")
}

fn mark(delivery: Delivery) -> Span<'static> {
    match delivery {
        Delivery::Pending => "…".dim(),
        Delivery::Sent | Delivery::Stored => "✓".dim(),
        Delivery::Delivered => "✓✓".dim(),
        Delivery::Failed => "✗".red().bold(),
        Delivery::Unknown => "".into(),
    }
}

/// Whether a span may be a link. In a text with markup, nothing else is underlined.
pub(super) fn is_link(span: &Span<'_>) -> bool {
    span.style.add_modifier.contains(Modifier::UNDERLINED)
}

/// Returns the links in each row of an item.
fn links_in(item: &Item, rows: &[Line<'_>]) -> Vec<Vec<Link>> {
    // The address for each byte that is shown of the links.
    let parts = item.message().into_iter().flat_map(|message| &message.parts);
    let mut urls = parts.flat_map(|(text, styles)| {
        let prefix = styles.iter().find_map(|style| style.url_prefix());
        let url = prefix.map(|prefix| Arc::<str>::from(format!("{prefix}{text}")));
        url.into_iter()
            .flat_map(|url| std::iter::repeat_n(url, text.graphemes(true).map(|it| cell(it).len()).sum()))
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
    let summary = |message: &Message| {
        let words = message.invitation.as_ref().map_or_else(|| plain(message), invitation_in_words);
        format!("{}: {words}", state.name(message.author))
    };
    state.viewport.message(id).map_or(UNKNOWN.to_owned(), summary)
}

fn invitation_in_words(invitation: &GroupInvitation) -> String {
    format!("Invitation to {}", invitation.name)
}

/// Returns a message's text as the log shows it, without styles.
pub(super) fn plain(message: &Message) -> String {
    styled(message).into_iter().map(|span| span.content).collect()
}
