//! The banner above the conversation. It has the states that last, and for a while the news that no conversation keeps.

use std::collections::{BTreeSet, VecDeque};

use decury::base::id::GroupName;
use decury_model::timeline::Standing;
use decury_model::{Sentence, Severity};
use ratatui::style::Stylize as _;
use ratatui::text::{Line, Span};

use super::state::State;
use super::wrap::{rule, wrap};

const NEWS_MAX: usize = 200;
/// The microseconds after which news leaves the banner, and after which a user who types has seen it.
const SHOWN_FOR: u64 = 20_000_000;
const SEEN_AFTER: u64 = 2_000_000;
/// The kinds of notices that only say who is not here. The header shows that.
const ABSENCES: [&str; 2] = ["peer_suspected", "alone"];

#[derive(Debug, Default)]
pub(super) struct Notices {
    /// The news with its time, the latest first.
    news: VecDeque<(u64, Sentence)>,
    /// How much of it the user may not have seen.
    unseen: usize,
    /// The news that a group waits for a member, until the group goes on.
    waits: Vec<(GroupName, Sentence)>,
    /// The latest words that quote a message of the user. They may be among the news.
    quotes: Vec<Sentence>,
    /// The numbers of the standing notices that the user has hidden.
    hidden: BTreeSet<u64>,
}

impl Notices {
    pub(super) fn add(&mut self, now: u64, text: Sentence) {
        self.remove(&text);
        self.news.push_front((now, text));
        self.news.truncate(NEWS_MAX);
        self.unseen = self.news.len().min(self.unseen + 1);
    }

    pub(super) fn remove(&mut self, text: &Sentence) {
        if let Some(index) = self.news.iter().position(|(_, news)| news == text) {
            self.news.remove(index);
            self.unseen -= usize::from(index < self.unseen);
        }
    }

    pub(super) fn note_quote(&mut self, text: Sentence) {
        self.quotes.retain(|quote| self.news.iter().any(|(_, news)| news == quote));
        self.quotes.push(text);
    }

    /// Removes the news that may quote a deleted text.
    pub(super) fn drop_quotes(&mut self) {
        for text in std::mem::take(&mut self.quotes) {
            self.remove(&text);
        }
    }

    pub(super) fn add_wait(&mut self, now: u64, group: GroupName, text: Sentence) {
        self.waits.push((group, text.clone()));
        self.add(now, text);
    }

    pub(super) fn end_waits(&mut self, group: GroupName) {
        let over = Vec::from_iter(self.waits.extract_if(.., |(waiting, _)| *waiting == group));
        for (_, text) in over {
            self.remove(&text);
        }
    }

    /// Notes that the user has entered a line.
    pub(super) fn pass(&mut self, now: u64) {
        self.unseen = self.news.range(..self.unseen).take_while(|(at, _)| now < at + SEEN_AFTER).count();
    }

    pub(super) fn hide(&mut self, state: &State) {
        self.unseen = 0;
        self.hidden.retain(|number| state.scene.notices.iter().any(|notice| notice.number == *number));
        self.hidden.extend(standing(state).map(|notice| notice.number));
    }

    /// Returns at most `room` rows of notices, and a line that counts the others.
    pub(super) fn banner(&self, state: &State, columns: usize, room: usize) -> Vec<Line<'static>> {
        let lasting = standing(state).filter(|it| !self.hidden.contains(&it.number));
        let lasting = lasting.map(in_banner);
        let is_fresh = |at| state.open.is_none() || state.now < at + SHOWN_FOR;
        let fresh = self.news.range(..self.unseen).filter(|(at, _)| is_fresh(at));
        let mut others = standing(state).count() + self.unseen;
        let mut rows = Vec::new();
        for words in lasting.chain(fresh.map(|(_, text)| format!("· {}", text.worded(state)).into())) {
            let its = wrap(&[words], columns, 2);
            if room == 0 || (rows.len() + its.len() > room && !rows.is_empty()) {
                break;
            }
            rows.splice(..0, its.into_iter().take(room));
            others -= 1;
        }
        let keys = match (rows.is_empty(), others) {
            (true, 0) => return rows,
            (true, 1) => "F4 shows 1 notice".to_owned(),
            (true, _) => format!("F4 shows {others} notices"),
            (false, 0) => "Esc hides · F4 shows all".to_owned(),
            (false, _) => format!("Esc hides · F4 shows {others} more"),
        };
        rows.push(rule(&keys, columns).dim());
        rows
    }

    /// Returns all notices as one text, the latest first.
    pub(super) fn listed(&self, state: &State) -> String {
        let mut text = String::new();
        for notice in state.scene.notices.iter().rev() {
            text += &format!("now   {}\n", worded(notice));
        }
        for (at, news) in &self.news {
            let news = news.worded(state);
            text += &format!("{} {}\n", state.local(*at).strftime("%H:%M"), news.replace('\n', "\n      "));
        }
        if text.is_empty() { "There are no notices.".to_owned() } else { text }
    }
}

/// Words a notice. A question needs no commands, because the menu has its answers.
fn worded(notice: &Standing) -> String {
    if notice.choices.is_empty() {
        notice.text.clone()
    } else {
        format!("{} Press F3 to answer.", notice.page_text)
    }
}

fn in_banner(notice: &Standing) -> Span<'static> {
    let words = worded(notice);
    if notice.severity == Severity::Warning {
        format!("! {words}").yellow()
    } else {
        format!("· {words}").into()
    }
}

/// Returns the standing notices, the latest first, except knocks, absences and those of another conversation.
fn standing(state: &State) -> impl Iterator<Item = &Standing> {
    let is_here = |chat| state.open == Some(chat) || state.conversation(chat).is_none();
    let notices = state.scene.notices.iter().rev().filter(move |it| it.chat.is_none_or(is_here));
    // Above a private conversation, a question about someone else would seem to mean the person there.
    let partner = state.open.and_then(|chat| chat.user());
    let is_misplaced =
        move |it: &Standing| it.kind == "key_changed" && partner.is_some() && partner != it.user;
    notices.filter(move |it| it.knock.is_none() && !is_misplaced(it) && !ABSENCES.contains(&it.kind))
}
