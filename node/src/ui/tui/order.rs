//! The space-time diagram of a group's latest messages: each person has a line, and time runs down.

use std::collections::BTreeSet;

use decury::base::id::UserName;
use decury::endpoint::Spread;
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};

use super::log::plain;
use super::state::State;
use super::wrap::{colour_of, cut, width, wrap};
use crate::model::journal_record::HistoryEntry;

const LEGEND: &str = "● wrote  ▶ got it  ○ holds it back  · on its way";
const FIFO: &str = "In this group, messages do not show what their author had read.";

/// Whether the author of the last message had not read the first one, although both are in one view.
fn is_crossed(state: &State, between: &[&HistoryEntry]) -> bool {
    let [first, .., last] = between else { return false };
    let count = |entry: &HistoryEntry, of| entry.clock.iter().find(|(user, _)| *user == of).map(|it| it.1);
    let members = |entry: &HistoryEntry| entry.clock.iter().map(|(user, _)| user).collect::<Vec<_>>();
    // Clocks begin at zero in each view, and in a new one all have read what came before.
    let restarts = |(at, entry): (usize, &&HistoryEntry)| {
        let former = between[..at].iter().rfind(|other| other.from == entry.from);
        (at > 0 && state.current().view_starts.contains(&entry.id))
            || former.is_some_and(|former| count(former, entry.from) >= count(entry, entry.from))
    };
    count(last, first.from) < count(first, first.from)
        && between.iter().all(|entry| !entry.caught_up && members(entry) == members(first))
        && !between.iter().enumerate().any(restarts)
}

struct Diagram<'a> {
    state: &'a State,
    people: Vec<UserName>,
    /// The columns from one person's line to the next.
    step: usize,
    columns: usize,
}

/// Returns the diagram up to the user's place, from the top down.
pub(super) fn rows(state: &State, columns: usize, height: usize) -> Vec<Line<'static>> {
    let talk = state.current();
    let shown = talk.messages.range(talk.place().saturating_sub(height)..talk.place());
    let messages: Vec<&HistoryEntry> = shown.collect();
    let members = state.joined_group().and_then(|group| state.model.group(group)).map(|group| &group.members);
    let people = members.into_iter().flatten().copied().chain(messages.iter().map(|entry| entry.from));
    let people: Vec<UserName> = people.collect::<BTreeSet<_>>().into_iter().collect();
    let diagram = Diagram { state, step: (columns / 2 / people.len().max(1)).clamp(2, 9), people, columns };
    let is_fifo = messages.last().is_some_and(|last| last.clock.is_empty());
    let legend = wrap(&[if is_fifo { FIFO } else { LEGEND }.dim()], columns, 0);
    let mut rows = diagram.messages(&messages);
    rows.extend(talk.held.iter().take(height / 3).map(|(held, _)| {
        let words = format!("{}-{} waits for {}", held.from, held.id.count, held.waits_for);
        diagram.row(held.from, |user| (Some(user) == state.model.me()).then_some('○'), '╌', words.yellow())
    }));
    let room = height.saturating_sub(1 + legend.len());
    rows.drain(..rows.len().saturating_sub(room));
    rows.resize_with(room, || diagram.empty());
    [diagram.names()].into_iter().chain(rows).chain(legend).collect()
}

impl Diagram<'_> {
    fn names(&self) -> Line<'static> {
        Line::from_iter(self.people.iter().map(|user| {
            let name: String = self.state.model.short_name(*user);
            let name = if self.step > 2 { cut(&name, self.step - 1) } else { name.chars().take(1).collect() };
            let gap = " ".repeat(self.step.saturating_sub(width(&name)));
            Span::styled(name + &gap, colour_of(*user))
        }))
    }

    fn empty(&self) -> Line<'static> {
        Line::raw(format!("{:1$}", "│", self.step).repeat(self.people.len())).dim()
    }

    fn messages(&self, messages: &[&HistoryEntry]) -> Vec<Line<'static>> {
        let (me, mut rows) = (self.state.model.me(), Vec::new());
        // A message reaches a person only after all that this person wrote without having read it.
        let mut late: Vec<(usize, &HistoryEntry, UserName)> = Vec::new();
        for (at, entry) in messages.iter().enumerate() {
            for later in
                (at + 1..messages.len()).filter(|later| is_crossed(self.state, &messages[at..=*later]))
            {
                late.retain(|(_, its, user)| (its.id, *user) != (entry.id, messages[later].from));
                late.push((later, entry, messages[later].from));
            }
            let end = |user| match self.state.spread(entry.id, user) {
                _ if late.iter().any(|(_, its, at)| (its.id, *at) == (entry.id, user)) => None,
                _ if me == Some(user) => Some('▶'),
                _ if !entry.clock.is_empty() && entry.clock.iter().all(|(member, _)| member != user) => None,
                Some(Spread::Held) => Some('○'),
                Some(Spread::Sent | Spread::Stored) => Some('·'),
                None if self.state.current().absent.contains(&user) => Some('·'),
                Some(Spread::Delivered) | None => Some('▶'),
            };
            let words = Span::raw(format!(
                "{}-{} {}",
                self.state.model.short_name(entry.from),
                entry.id.count,
                plain(&entry.text)
            ));
            let is_chosen = self.state.current().chosen == Some(entry.id);
            rows.push(self.row(entry.from, end, '─', if is_chosen { words.reversed() } else { words }));
            for (_, crossed, user) in late.extract_if(.., |(after, ..)| *after == at) {
                let [reader, author] = [user, crossed.from].map(|user| self.state.model.short_name(user));
                let words = format!("{reader} had not read {author}-{}", crossed.id.count);
                rows.push(self.row(crossed.from, |other| (other == user).then_some('▶'), '╌', words.dim()));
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
