//! Lays the screen out, and draws the panes around the conversation.

use decury::base::id::UserName;
use decury_model::Chat;
use decury_model::messages::rows::{Key, Quote};
use decury_model::timeline::{Membership, Route};
use ratatui::buffer::Buffer;
use ratatui::layout::{Constraint, Layout, Margin, Position, Rect};
use ratatui::style::{Color, Style, Stylize as _};
use ratatui::text::{Line, Span, Text};
use ratatui::widgets::Widget as _;

use super::log::{is_link, summary, welcome};
use super::overlay::{Action, Areas};
use super::state::{away, counted};
use super::wrap::{colour_of, cut, draw_row, width, wrap};
use super::{App, Purpose, SIZE_MIN, order};

/// The columns from which the list of conversations is shown, and that of the members.
const LIST_FROM: u16 = 70;
const MEMBERS_FROM: u16 = 88;

/// A row of a side pane, and what a click on it does.
type Row = (Line<'static>, Option<Action>);

impl App {
    /// Draws the screen into an empty buffer, and returns the place of the cursor.
    pub(super) fn draw(&mut self, buffer: &mut Buffer) -> Option<Position> {
        let (screen, (columns, rows)) = (buffer.area, SIZE_MIN);
        self.areas = Areas::default();
        if screen.width < columns || screen.height < rows {
            let words = format!("Decury needs {columns} columns and {rows} rows. Ctrl-Q quits.");
            Text::from(wrap(&[words.into()], screen.width.into(), 0)).render(screen, buffer);
            return None;
        }
        let prompt = self.prompt(screen.width);
        let (draft, cursor) = self.draft.rows(usize::from(screen.width) - width(&prompt));
        let status = self.status(screen);
        let input = draft.len().min(usize::from(screen.height / 4)) as u16;
        let heights = [
            Constraint::Fill(1),
            Constraint::Length(1),
            Constraint::Length(status.len() as u16),
            Constraint::Length(input),
        ];
        let [panes, rule, status_area, input] = screen.layout(&Layout::vertical(heights));
        Line::raw("─".repeat(screen.width.into())).dim().render(rule, buffer);
        self.draw_panes(panes, buffer);
        self.draw_keys(rule, buffer);
        Text::from(status).render(status_area, buffer);

        let top = (cursor.1 + 1).saturating_sub(input.height.into());
        let text = Rect { x: width(&prompt) as u16, ..input }.intersection(screen);
        prompt.bold().render(input, buffer);
        Text::from_iter(draft.into_iter().skip(top).take(input.height.into())).render(text, buffer);
        let cursor = match &mut self.overlay {
            Some(overlay) => overlay.draw(buffer, &mut self.areas),
            None => self
                .state
                .viewport
                .chosen
                .is_none()
                .then(|| Position::new(text.x + cursor.0 as u16, text.y + (cursor.1 - top) as u16)),
        };
        if !self.has_colours {
            buffer.set_style(screen, Style::new().fg(Color::Reset).bg(Color::Reset));
        }
        cursor
    }

    /// Says who gets the text.
    fn prompt(&self, columns: u16) -> String {
        let name = match self.state.open {
            None => String::new(),
            Some(chat @ Chat::Group(_)) => self.state.label(chat),
            Some(Chat::User(user)) => format!("@{}", self.state.name(user)),
        };
        format!(" {}> ", cut(&name, usize::from(columns / 3)))
    }

    /// Returns the rows above the input.
    fn status(&self, screen: Rect) -> Vec<Line<'static>> {
        let columns = usize::from(screen.width);
        let short = |words: String| Line::raw(cut(&words, columns));
        let mut rows = Vec::new();
        if let Some(flash) = &self.flash {
            let words = Span::raw(format!(" {}", flash.text.worded(&self.state)));
            rows = wrap(&[if flash.is_error { words.red().bold() } else { words }], columns, 1);
            rows.truncate(usize::from(screen.height / 3));
        }
        rows.extend(match (&self.purpose, self.state.knocks().next()) {
            _ if self.is_quitting => Some(short(" Leaving… Ctrl-C stops waiting.".to_owned())),
            (Some(Purpose::Reply(id)), _) => {
                Some(short(format!(" ╭ Reply to {}", summary(&self.state, *id))).cyan())
            }
            (Some(Purpose::Edit(..)), _) => Some(short(" ╭ Edit your message".to_owned()).cyan()),
            (None, knock) => knock.and_then(|(notice, name)| {
                let words = format!(" F3: {name} wants to join {}", self.state.label(notice.chat?));
                Some(short(words).cyan().bold())
            }),
        });
        rows
    }

    /// Names the keys that matter now, as many as fit.
    fn draw_keys(&mut self, rule: Rect, buffer: &mut Buffer) {
        let unread = self.state.open.map_or(0, |chat| self.state.unread(chat).count);
        let to_unread = (format!("F5 {} unread", counted(unread)), Some(Action::FirstUnread));
        let to_end = ("Esc back to the end".to_owned(), None);
        let mut keys = match (self.state.viewport.chosen, &self.purpose) {
            (Some(id), _) => vec![
                ("↑↓ choose".into(), None),
                ("Enter act".into(), Some(Action::Choose(id))),
                ("Esc back".into(), None),
            ],
            (None, Some(_)) => vec![("Enter send".into(), None), ("Esc cancel".into(), None)],
            _ if self.shows_order => vec![("F2 back to the messages".into(), Some(Action::Order))],
            _ if self.state.viewport.anchor.is_some() && unread > 0 => vec![to_unread, to_end],
            _ if self.state.viewport.anchor.is_some() => vec![to_end],
            _ if unread > 0 && self.has_focus && self.overlay.is_none() => vec![to_unread],
            _ => Vec::new(),
        };
        if keys.is_empty() {
            let usual = [
                ("F1 help", Some(Action::Help)),
                (
                    if rule.width > SIZE_MIN.0 { "Ctrl-K switch" } else { "Ctrl-K chats" },
                    Some(Action::Switcher),
                ),
                (if self.is_attached { "Ctrl-Q close" } else { "Ctrl-Q quit" }, Some(Action::Quit)),
                ("F3 menu", Some(Action::Menu)),
                ("F2 order", Some(Action::Order)),
                ("Ctrl-F search", Some(Action::Search)),
                ("Tab choose a message", None),
            ];
            keys = usual.map(|(words, action)| (words.to_owned(), action)).into();
        }
        let mut x = 1;
        for (at, (words, action)) in keys.into_iter().enumerate() {
            let words = format!("{}{words} ", if at == 0 { " " } else { "· " });
            let area = Rect { x, width: width(&words) as u16, ..rule };
            if area.right() >= rule.right() {
                break;
            }
            words.not_dim().render(area, buffer);
            self.areas.clicks.extend(action.map(|action| (area, action)));
            x = area.right();
        }
    }

    fn draw_panes(&mut self, area: Rect, buffer: &mut Buffer) {
        let side = (area.width / 6).clamp(17, 28);
        let has_members = area.width >= MEMBERS_FROM && self.state.joined_group().is_some();
        let (left, right) =
            (if area.width >= LIST_FROM { side } else { 0 }, if has_members { side } else { 0 });
        let line = |pane: u16| Constraint::Length(pane.min(1));
        let widths = [
            Constraint::Length(left),
            line(left),
            Constraint::Fill(1),
            line(right),
            Constraint::Length(right),
        ];
        let [list, left_line, middle, right_line, members] = area.layout(&Layout::horizontal(widths));
        for cell in left_line.rows().chain(right_line.rows()) {
            "│".dim().render(cell, buffer);
        }
        for (rows, area) in [(self.list(list), list), (self.members(members.width.into()), members)] {
            for ((row, action), area) in rows.into_iter().zip(area.rows()) {
                draw_row(&row, area, buffer);
                self.areas.clicks.extend(action.map(|action| (area, action)));
            }
        }
        let middle = middle.inner(Margin::new(u16::from(left > 0), 0));
        let room = match self.state.open {
            Some(_) => usize::from(middle.height) * 2 / 5,
            None => usize::from(middle.height).saturating_sub(welcome(middle.width.into()).len() + 2),
        };
        let notices = self.notices.banner(&self.state, middle.width.into(), room);
        let pinned = self.pinned(middle.width.into());
        let heights = [
            Constraint::Length(1),
            Constraint::Length(pinned.is_some().into()),
            Constraint::Length(notices.len() as u16),
            Constraint::Min(1),
        ];
        let [header, bar, banner, log] = middle.layout(&Layout::vertical(heights));
        if let Some((row, action)) = pinned {
            draw_row(&row, bar, buffer);
            self.areas.clicks.push((bar, action));
        }
        Text::from(notices).render(banner, buffer);
        self.areas.clicks.push((banner, Action::Notices));
        draw_row(&self.header(header.width.into(), has_members), header, buffer);
        self.areas.clicks.push((header, Action::Menu));
        self.areas.log = log;
        if let Some(group) = self.state.group().filter(|_| self.shows_order) {
            return Text::from(order::rows(&self.state, group, log.width.into(), log.height.into()))
                .render(log, buffer);
        }
        let rows = self.log().rows();
        if rows.iter().any(|(_, row)| row.iter().any(is_link)) {
            self.areas.links = self.log().links(log);
        }
        for ((id, row), area) in rows.into_iter().zip(log.rows().rev()) {
            draw_row(&row, area, buffer);
            self.areas.clicks.extend(id.map(|id| (area, Action::Choose(id))));
            self.areas.messages.extend(id.map(Key::Message));
        }
        self.areas.messages.dedup();
    }

    /// Returns the bar with the pinned message, which leads to that.
    fn pinned(&self, columns: usize) -> Option<(Line<'static>, Action)> {
        let Quote { key: Key::Message(id), said: Some((author, words)), .. } = self.state.pinned()? else {
            return None;
        };
        let row = cut(&format!("{} pinned: {words}", self.state.name(*author)), columns);
        Some((Line::raw(row).cyan(), Action::Jump(self.state.open?, *id)))
    }

    /// Names the open conversation and who reads along. It also stands in for the side panes that do not fit.
    fn header(&self, columns: usize, has_members: bool) -> Line<'static> {
        let state = &self.state;
        let mut facts: Vec<String> = Vec::new();
        let name = match state.open {
            None => {
                facts.extend(state.model.me().map(|me| format!("you are {}", state.name(me))));
                "Decury".to_owned()
            }
            Some(Chat::User(user)) => {
                facts.push("private".to_owned());
                facts.extend(state.is_blocked(user).then(|| "blocked".to_owned()));
                state.name(user)
            }
            Some(Chat::Group(name)) => {
                match state.group().map(|group| (group.membership, group)) {
                    None if !state.is_joining => facts.push("you are not in this group".to_owned()),
                    None | Some((Membership::Joining, _)) => facts.push("joining…".to_owned()),
                    Some((Membership::Removed, _)) => facts.push("you have been removed".to_owned()),
                    Some((Membership::Invited, _)) => facts.push("waiting for a member to answer".to_owned()),
                    Some((Membership::Member, group)) => {
                        facts.extend((!has_members).then(|| format!("{} here", group.members.len())));
                        let away = away(group);
                        if group.waits_for_room {
                            facts.push("waiting for room".to_owned());
                        } else if !has_members && !away.is_empty() {
                            facts.push(format!("{} away", away.len()));
                        }
                        facts.push(if group.is_secret { "by invitation" } else { "open to all" }.to_owned());
                        match group
                            .members
                            .iter()
                            .chain(&away)
                            .filter_map(|user| state.person(*user)?.host)
                            .count()
                        {
                            0 => {}
                            1 => facts.push("1 visitor".to_owned()),
                            visitors => facts.push(format!("{visitors} visitors")),
                        }
                        facts.extend(state.join_links.contains(&name).then(|| "visitor code on".to_owned()));
                        let is_worth_naming =
                            self.shows_order || group.order != decury::order::Order::default();
                        facts.extend(is_worth_naming.then(|| group.order.to_string()));
                    }
                }
                cut(&state.label(Chat::Group(name)), columns / 2)
            }
        };
        // The list is drawn by now. It may be folded away, or longer than the window.
        let is_listed = |chat| {
            self.areas.clicks.iter().any(|(area, action)| !area.is_empty() && *action == Action::Open(chat))
        };
        let chats = state.scene.conversations.iter().map(|it| it.chat);
        let hidden = chats.filter(|chat| Some(*chat) != state.open && !is_listed(*chat));
        let unread: usize = hidden.map(|chat| state.unread(chat).count).sum();
        let elsewhere = if unread > 0 { format!(" {} unread ", counted(unread)) } else { String::new() };
        let room = columns - elsewhere.len();
        let name = cut(&name, room);
        let facts =
            cut(&facts.iter().flat_map(|fact| [" · ", fact]).collect::<String>(), room - width(&name));
        let gap = " ".repeat(room.saturating_sub(width(&name) + width(&facts)));
        Line::from_iter([name.bold(), facts.dim(), gap.into(), elsewhere.reversed()])
    }

    fn list(&self, area: Rect) -> Vec<Row> {
        let (state, columns) = (&self.state, usize::from(area.width));
        let own = |chat| {
            let unread = state.unread(chat);
            let is_open = state.open == Some(chat);
            let name = Span::raw(format!("{}{}", if is_open { '▸' } else { ' ' }, state.label(chat)));
            let count = match unread.count {
                0 if !self.drafts.contains_key(&Some(chat)) => "".into(),
                0 => "✎".dim(),
                _ if unread.mentions > 0 => format!("@{}", counted(unread.count)).cyan().bold(),
                _ => counted(unread.count).bold(),
            };
            let row = sides(if unread.count > 0 { name.bold() } else { name }, count, columns);
            (if is_open { row.reversed() } else { row }, Some(Action::Open(chat)))
        };
        let heading = |words| (Line::raw(words).dim(), Some(Action::Switcher));
        let mut rows = vec![heading(" Chats")];
        let listed = self.listed();
        rows.extend(listed.iter().copied().map(own));
        let mut strangers = state.strangers_nearby();
        strangers.retain(|user| !listed.contains(&Chat::User(*user)));
        if !state.scene.nearby.is_empty() || !strangers.is_empty() {
            rows.push(heading(" Nearby"));
        }
        for group in &state.scene.nearby {
            let name = format!(" {}", state.label(group.chat));
            let row = sides(name.into(), format!("{} here", group.members).dim(), columns);
            rows.push((row, Some(Action::Run(format!("!j {}", String::from(group.chat))))));
        }
        for user in strangers {
            let row = sides(format!(" {}", state.name(user)).into(), "".into(), columns);
            rows.push((row, Some(Action::Open(Chat::User(user)))));
        }
        let open = rows.iter().position(|(_, action)| *action == state.open.map(Action::Open));
        rows.split_off(open.map_or(0, |at| (at + 2).saturating_sub(area.height.into())).min(rows.len()))
    }

    fn members(&self, columns: usize) -> Vec<Row> {
        let state = &self.state;
        let Some((_, group)) = state.joined_group() else {
            return Vec::new();
        };
        let row = |user: &UserName| {
            let since = group.away.iter().find(|(away, _)| away == user).map(|&(_, seen)| state.since(seen));
            let (sign, how) = match state.person(*user).and_then(|person| person.route.as_ref()) {
                _ if state.model.me() == Some(*user) => ('●', "you".to_owned()),
                _ if group.waits_for_room && !group.members.contains(user) => ('○', String::new()),
                _ if since.is_some() => ('○', since.unwrap_or_default()),
                _ if group.absent.contains(user) => ('○', "away".to_owned()),
                Some(Route::Lost(_)) => ('○', "silent".to_owned()),
                // The user's other computer passes the messages on, which is no detour to point out.
                Some(&Route::Via(relay)) if state.model.me() == Some(relay) => ('●', String::new()),
                Some(&Route::Via(relay)) => ('●', format!("via {}", state.name(relay))),
                Some(Route::Tracker) => ('●', "relayed".to_owned()),
                Some(Route::Direct) | None => ('●', String::new()),
            };
            let name = Span::styled(format!(" {sign} {}", state.name(*user)), colour_of(*user));
            let action = (state.model.me() != Some(*user)).then_some(Action::Person(*user));
            (sides(name, cut(&how, columns / 2).dim(), columns), action)
        };
        let mut here = group.members.clone();
        here.sort_unstable();
        let away = away(group);
        let mut rows = vec![(Line::raw(" Here").dim(), Some(Action::Details))];
        for user in here.iter().chain(&away) {
            if away.first() == Some(user) && !group.away.is_empty() {
                let heading = if group.waits_for_room { " Not with you" } else { " Away since" };
                rows.extend([(Line::default(), None), (Line::raw(heading).dim(), None)]);
            }
            rows.push(row(user));
            if let Some(host) = state.person(*user).and_then(|it| it.host) {
                let words = format!("   visitor of {}", state.name(host));
                rows.extend(
                    wrap(&[words.dim()], columns, 3).into_iter().map(|row| (row, Some(Action::Details))),
                );
            }
        }
        rows
    }
}

/// Returns a row with one text at each end. The left one gives way.
fn sides(left: Span<'static>, right: Span<'static>, columns: usize) -> Line<'static> {
    let room = columns.saturating_sub(width(&right.content) + 1);
    let name = cut(&left.content, room.saturating_sub(1));
    let gap = " ".repeat(room.saturating_sub(width(&name)));
    Line::from_iter([Span::styled(name, left.style), gap.into(), right])
}
