//! Finds the messages that the user has yet to read, and those of which she wants to hear.
//!
//! A message is unread while it lies behind the read marks. One that is for the user is also unread while its edit does.

use std::cmp::Reverse;
use std::ops::Range;

use decury::base::id::{MessageId, UserName};
use decury_model::groups::invitation_line::is_follow_text;
use decury_model::messages::rows::UNREAD_MAX;
use decury_model::payload::extra::Extra;
use decury_model::records::journal_record::HistoryEntry;
use decury_model::session::mentions::Me;
use decury_model::session::row_query::{AlertAnswer, AlertQuery, Occasion, UnreadMessage};
use decury_model::{Amendment, Change, payload};
use rusqlite::Error;

use super::place::{PLACE, Place, Stretch};
use super::read_marks::ReadMarks;
use super::reading::Talk;
use super::row::bytes;

/// The number of latest rows among which unread messages count.
const COUNTED_MAX: i64 = 10_000;

/// A conversation as its user reads it.
pub(super) struct Reader<'a> {
    talk: Talk<'a>,
    me: &'a Me,
    hidden: &'a [UserName],
    /// The pinned message, and the place of its pin.
    pinned: Option<(MessageId, Place)>,
    marks: ReadMarks,
    /// The rows that are not read on this computer.
    unread_rows: Range<i64>,
}

/// A message as it is shown, and the row that makes it news: its own, or that of its edit.
struct News {
    line: HistoryEntry,
    /// The message's own place.
    place: Place,
    is_for_me: bool,
    mark: MessageId,
}

impl<'a> Reader<'a> {
    pub(super) fn new(talk: Talk<'a>, me: &'a Me, hidden: &'a [UserName]) -> Result<Reader<'a>, Error> {
        let marks = talk.read_marks()?;
        let mut unread_rows = talk.whole();
        unread_rows.start += (talk.column::<i64>("last")? - COUNTED_MAX).max(0);
        if let Some(read) = marks.row {
            unread_rows.start = unread_rows.start.max(read + 1);
        }
        let pinned = talk.last_pin()?.and_then(|stored| Some((stored.pin.message()?, stored.place)));
        Ok(Reader { talk, me, hidden, pinned, marks, unread_rows })
    }

    /// Gives a message its quote, and returns whether it is for the user.
    pub(super) fn is_for_me(&self, line: &mut HistoryEntry) -> Result<bool, Error> {
        self.was_for_me(line, Place::END)
    }

    /// Does the same as of a place. A pin makes no news of an earlier edit.
    fn was_for_me(&self, line: &mut HistoryEntry, at: Place) -> Result<bool, Error> {
        self.talk.add_quote(line, self.hidden)?;
        let is_pinned = self.pinned.is_some_and(|(id, since)| id == line.id && since < at);
        Ok(self.me.is_for_me(self.talk.chat, line, is_pinned))
    }

    fn can_be_unread(&self, line: &HistoryEntry) -> bool {
        !self.me.is(line.from) && !line.text.is_withdrawn() && line.text.announcement.is_none()
    }

    /// Returns the number and the place of a row.
    fn locate(&self, id: MessageId) -> Result<Option<(i64, Place)>, Error> {
        self.talk
            .message(id, &format!("number, {PLACE}"), |row| Ok((row.get(0)?, Place::of_message(row, 1)?)))
    }

    /// Returns what is new about a message with the number of that row, unless the user has read it on another computer.
    fn news(&self, occasion: Occasion) -> Result<Option<(i64, News)>, Error> {
        let id = occasion.message();
        let Some(((_, mut line), place)) = self.talk.shown(id, self.hidden)?.zip(self.talk.place(id)?) else {
            return Ok(None);
        };
        let mark = match occasion {
            Occasion::Arrived(_) => Some(id),
            Occasion::Edited(_) => {
                line.original(self.talk.chat).latest_edit(self.talk.amendments(id)?).map(|(edit, _)| edit)
            }
        };
        let Some(mark) = mark else { return Ok(None) };
        let Some((row, marks_place)) = self.locate(mark)? else { return Ok(None) };
        let is_edit = mark != id;
        let is_for_me = self.was_for_me(&mut line, if is_edit { marks_place } else { Place::END })?;
        let is_news = self.can_be_unread(&line)
            && (is_for_me || !is_edit)
            && !self.marks.has_elsewhere(marks_place.sort_time(), mark);
        Ok(is_news.then_some((row, News { line, place, is_for_me, mark })))
    }

    /// Returns the latest unread messages, in the order in which the read mark passes them.
    pub(super) fn unread(&self) -> Result<Vec<UnreadMessage>, Error> {
        let mut found = self.new_messages()?;
        let edited = self.edited_messages()?;
        if !edited.is_empty() {
            found = self.merged(found, edited)?;
        }
        let mut places = Vec::from_iter(found.iter().map(|news| news.place));
        places.sort_unstable();
        let mut unread = Vec::new();
        for News { line, place, is_for_me, mark } in found.into_iter().rev() {
            let invitation = match line.text.invitation() {
                // A continuation has a question of its own.
                Some(invitation) if !is_follow_text(line.text.safe().as_bytes()) => {
                    Some(Box::new(invitation))
                }
                _ => None,
            };
            let rank = places.partition_point(|other| *other < place);
            unread.push(UnreadMessage { id: line.id, mark, rank, is_for_me, invitation });
        }
        Ok(unread)
    }

    /// Returns the messages behind the read marks, the latest first.
    fn new_messages(&self) -> Result<Vec<News>, Error> {
        let mut found = Vec::new();
        self.talk.scan(&Stretch::ArrivedLast(self.unread_rows.clone()), self.hidden, |place, _, line| {
            if self.can_be_unread(&line) && !self.marks.has_elsewhere(place.sort_time(), line.id) {
                found.push(News { mark: line.id, line, place, is_for_me: false });
            }
            found.len() < UNREAD_MAX
        })?;
        for news in &mut found {
            news.is_for_me = self.is_for_me(&mut news.line)?;
        }
        Ok(found)
    }

    /// Returns the messages for the user whose edits are behind the read marks, each with the row of its edit.
    fn edited_messages(&self) -> Result<Vec<(i64, News)>, Error> {
        let mut select = self.talk.db.prepare_cached(
            "SELECT number, text FROM messages WHERE number >= ? AND number < ? AND amends > '' ORDER BY number DESC",
        )?;
        let mut rows = select.query([self.unread_rows.start, self.unread_rows.end])?;
        let mut found = Vec::new();
        while found.len() < UNREAD_MAX
            && let Some(row) = rows.next()?
        {
            if let Some(Extra::Amendment(Amendment { target, change: Change::Edit(_), .. })) =
                payload::hidden(self.talk.chat, &bytes(row, 1)?)
            {
                // Another edit may be the one that stands.
                let number: i64 = row.get(0)?;
                found.extend(self.news(Occasion::Edited(target))?.filter(|(its, _)| *its == number));
            }
        }
        Ok(found)
    }

    /// Joins those two lists. A message that is in both counts at the later of its rows.
    fn merged(&self, new: Vec<News>, mut all: Vec<(i64, News)>) -> Result<Vec<News>, Error> {
        for news in new {
            all.extend(self.locate(news.mark)?.map(|(row, _)| (row, news)));
        }
        all.sort_by_key(|(row, news)| (news.line.id, Reverse(*row)));
        all.dedup_by_key(|(_, news)| news.line.id);
        all.sort_by_key(|(row, _)| Reverse(*row));
        Ok(all.into_iter().take(UNREAD_MAX).map(|(_, news)| news).collect())
    }
}

pub(super) fn alerts(talk: Talk<'_>, query: &AlertQuery) -> Result<AlertAnswer, Error> {
    let reader = Reader::new(talk, &query.me, &query.hidden)?;
    let mut answer = AlertAnswer::default();
    let mut latest_place = Place::START;
    for &occasion in &query.occasions {
        let Some((row, news)) = reader.news(occasion)? else { continue };
        if !news.is_for_me && !query.wants_all {
            continue;
        }
        answer.wanted.push(occasion);
        if reader.unread_rows.contains(&row) {
            answer.unread.push((occasion, news.mark));
            if news.place >= latest_place {
                latest_place = news.place;
                answer.latest = Some(news.line);
            }
        }
    }
    Ok(answer)
}
