//! The space-time diagram of a group's latest messages: each person has a line, and time runs down.

use std::collections::BTreeSet;

use decury::base::id::{MessageId, UserName};
use decury_model::messages::rows::{Key, Receipt};
use decury_model::timeline::{Delivery, Group, Message};
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};

use super::log::plain;
use super::state::State;
use super::viewport::id_of;
use super::wrap::{colour_of, cut, width, wrap};

const LEGEND: &str = "● wrote  ▶ got it  ○ holds it back  · on its way";
const FIFO: &str = "In this group, messages do not show what their author had read.";

struct Diagram<'a> {
    state: &'a State,
    group: &'a Group,
    people: Vec<UserName>,
    /// The columns from one person's line to the next.
    step: usize,
    columns: usize,
}

/// Returns the diagram up to the user's place, from the top down.
pub(super) fn rows(state: &State, group: &Group, columns: usize, height: usize) -> Vec<Line<'static>> {
    let above = state.viewport.items[..state.viewport.place()].iter();
    let above: Vec<_> = above.filter_map(|item| id_of(item).zip(item.message())).collect();
    let (ids, messages): (Vec<_>, Vec<_>) =
        above[above.len().saturating_sub(height)..].iter().copied().unzip();
    let people = group.members.iter().copied().chain(messages.iter().map(|message| message.author));
    let people: Vec<UserName> = people.collect::<BTreeSet<_>>().into_iter().collect();
    let step = (columns / 2 / people.len().max(1)).clamp(2, 9);
    let diagram = Diagram { state, group, step, people, columns };
    let is_fifo = messages.last().is_some_and(|last| last.clock.is_empty());
    let legend = wrap(&[if is_fifo { FIFO } else { LEGEND }.dim()], columns, 0);
    let mut rows = diagram.messages(&ids, &messages);
    for (author, words) in group.held.iter().take(height / 3) {
        let end = |user| (Some(user) == state.model.me()).then_some('○');
        let mut lines =
            wrap(&[words.into()], columns.saturating_sub(step * diagram.people.len()).max(2), 0).into_iter();
        rows.extend(lines.next().map(|first| diagram.row(*author, end, '╌', first.to_string().yellow())));
        rows.extend(lines.take(2).map(|line| diagram.empty() + line.to_string().yellow().not_dim()));
    }
    let room = height.saturating_sub(1 + legend.len());
    rows.drain(..rows.len().saturating_sub(room));
    rows.resize_with(room, || diagram.empty());
    [diagram.names()].into_iter().chain(rows).chain(legend).collect()
}

impl Diagram<'_> {
    fn names(&self) -> Line<'static> {
        Line::from_iter(self.people.iter().map(|user| {
            let name: String = self.state.name(*user);
            let name = if self.step > 2 { cut(&name, self.step - 1) } else { name.chars().take(1).collect() };
            let gap = " ".repeat(self.step.saturating_sub(width(&name)));
            Span::styled(name + &gap, colour_of(*user))
        }))
    }

    fn empty(&self) -> Line<'static> {
        Line::raw(format!("{:1$}", "│", self.step).repeat(self.people.len())).dim()
    }

    fn messages(&self, ids: &[MessageId], messages: &[&Message]) -> Vec<Line<'static>> {
        let (me, mut rows) = (self.state.model.me(), Vec::new());
        // A message reaches a person only after all that this person wrote without having read it.
        let mut late: Vec<(usize, usize, UserName)> = Vec::new();
        for (at, message) in messages.iter().enumerate() {
            let has_crossed = |later: &usize| messages[*later].crossed.contains(&Key::Message(ids[at]));
            for later in (at + 1..messages.len()).filter(has_crossed) {
                late.retain(|(_, its, user)| (*its, *user) != (at, messages[later].author));
                late.push((later, at, messages[later].author));
            }
            let end = |user| match message.receipts.get(&user) {
                _ if late.iter().any(|(_, its, reader)| (*its, *reader) == (at, user)) => None,
                _ if me == Some(user) => Some('▶'),
                _ if !message.clock.is_empty() && !message.clock.contains_key(&user) => None,
                Some(Receipt::Held) => Some('○'),
                Some(Receipt::Sent | Receipt::Stored) => Some('·'),
                Some(Receipt::Failed) => None,
                None if self.group.absent.contains(&user) => Some('·'),
                None if message.delivery.is_some_and(|it| it != Delivery::Unknown) => None,
                Some(Receipt::Delivered) | None => Some('▶'),
            };
            let words = Span::raw(format!(
                "{}-{} {}",
                self.state.name(message.author),
                ids[at].count,
                plain(message)
            ));
            let is_chosen = self.state.viewport.chosen == Some(ids[at]);
            rows.push(self.row(message.author, end, '─', if is_chosen { words.reversed() } else { words }));
            for (_, crossed, user) in late.extract_if(.., |(after, ..)| *after == at) {
                let from = messages[crossed].author;
                let [reader, author] = [user, from].map(|user| self.state.name(user));
                let words = format!("{reader} had not read {author}-{}", ids[crossed].count);
                rows.push(self.row(from, |other| (other == user).then_some('▶'), '╌', words.dim()));
            }
        }
        rows
    }

    /// Draws a message's way from its author to each person for whom `end` has a sign. A late way has a broken `stroke`.
    fn row(
        &self,
        from: UserName,
        end: impl Fn(UserName) -> Option<char>,
        stroke: char,
        words: Span<'_>,
    ) -> Line<'static> {
        let own = self.people.iter().position(|user| *user == from).unwrap_or(0);
        let ends: Vec<_> = self.people.iter().map(|user| end(*user).filter(|_| *user != from)).collect();
        let reached = || (0..ends.len()).filter(|at| ends[*at].is_some()).chain([own]);
        let (first, last) = (reached().min().unwrap_or(own), reached().max().unwrap_or(own));
        let mut spans = Vec::new();
        for (at, end) in ends.iter().enumerate() {
            let sign = match *end {
                _ if at == own && stroke == '─' => '●',
                _ if at == own => {
                    if first < own {
                        '┤'
                    } else {
                        '├'
                    }
                }
                Some('▶') if at < own => '◀',
                Some(sign) => sign,
                None if (first..last).contains(&at) => '┼',
                None => '│',
            };
            let gap =
                String::from(if (first..last).contains(&at) { stroke } else { ' ' }).repeat(self.step - 1);
            let span = Span::raw(format!("{sign}{gap}"));
            spans.push(if sign == '│' { span.dim() } else { span.style(colour_of(from)) });
        }
        let room = self.columns.saturating_sub(self.step * self.people.len());
        spans.push(Span::styled(cut(&words.content, room), words.style));
        spans.into()
    }
}
