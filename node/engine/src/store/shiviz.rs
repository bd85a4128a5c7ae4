//! Writes a group's messages as a log for ShiViz, which draws who knew what when.
//!
//! Each message is an event at its author: a line with the author and a vector clock, and a line with the text. ShiViz expects
//! that an author's events have the numbers 1, 2, 3 and so on. So messages get new numbers, because older ones may be gone.
//!
//! A message's clock starts at zero in each view. The history has no views, so they are inferred from the clocks.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io::{self, Write};

use decury::base::id::UserName;
use decury_model::records::journal_record::HistoryEntry;

/// The expression with which ShiViz reads the log, and an empty line for no delimiter between executions.
const HEADER: &str = "(?<host>\\S*) (?<clock>{.*})\\n(?<event>.*)\n\n";
/// The memory in bytes for the clocks of earlier messages. If an author had read only older ones, no arrow shows that.
const REMEMBERED_BYTES: usize = 4 * 1024 * 1024;

/// A log that is being written.
#[derive(Debug)]
pub(super) struct ShivizLog<W> {
    output: W,
    /// The number of messages so far.
    count: usize,
    /// The index of each author in `authors` and in clocks.
    indices: BTreeMap<UserName, usize>,
    authors: Vec<AuthorLog>,
    /// The position at which each set of members has begun its latest view.
    views: BTreeMap<BTreeSet<UserName>, usize>,
    /// The authors of the remembered messages that are not their latest, oldest first, and the memory of these.
    superseded: VecDeque<usize>,
    bytes: usize,
}

/// An author's latest messages.
#[derive(Debug, Default)]
struct AuthorLog {
    messages: VecDeque<LoggedMessage>,
    /// The number of messages at the end that share a view, including forgotten ones.
    in_view: usize,
}

/// A message in the log.
#[derive(Debug)]
struct LoggedMessage {
    /// The position of the first message of its view.
    view: usize,
    /// Sequence number among its author's messages in that view, starting at 1.
    count: u64,
    /// Its clock in the log.
    clock: Vec<usize>,
}

impl<W: Write> ShivizLog<W> {
    pub(super) fn new(mut output: W) -> io::Result<ShivizLog<W>> {
        output.write_all(HEADER.as_bytes())?;
        let (indices, authors, views, superseded) = Default::default();
        Ok(ShivizLog { output, count: 0, indices, authors, views, superseded, bytes: 0 })
    }

    /// Writes the next message of the conversation.
    pub(super) fn add(&mut self, message: &HistoryEntry) -> io::Result<()> {
        let author = *self.indices.entry(message.from).or_insert(self.authors.len());
        self.authors.resize_with(self.indices.len(), AuthorLog::default);
        let logged = self.place(author, message);
        let known = self.indices.iter().map(|(name, &index)| (name, logged.clock[index]));
        let clock: Vec<String> =
            known.filter(|known| known.1 > 0).map(|(name, n)| format!("\"{name}\":{n}")).collect();
        let text = message.text.safe().replace('\n', " ");
        writeln!(self.output, "{} {{{}}}\n{text}", message.from, clock.join(","))?;
        self.count += 1;
        self.remember(author, logged);
        Ok(())
    }

    /// Returns the output and the number of messages.
    pub(super) fn finish(self) -> (W, usize) {
        (self.output, self.count)
    }

    /// Finds a message's view, and its clock in the log.
    fn place(&mut self, author: usize, message: &HistoryEntry) -> LoggedMessage {
        let counts: BTreeMap<UserName, u64> = message.clock.iter().collect();
        let count = counts.get(&message.from).copied().unwrap_or_default();
        let view = self.views.entry(counts.keys().copied().collect()).or_insert(self.count);
        let previous = self.authors[author].messages.back();
        // If an author counts anew, the same members have a new view.
        if previous.is_some_and(|previous| previous.view == *view && previous.count >= count) {
            *view = self.count;
        }
        let read = counts
            .iter()
            .filter_map(|(name, &count)| self.authors[*self.indices.get(name)?].read(*view, count));
        let mut clock = vec![0; self.authors.len()];
        for other in read.chain(previous) {
            clock.iter_mut().zip(&other.clock).for_each(|(own, other)| *own = *other.max(own));
        }
        clock[author] += 1;
        LoggedMessage { view: *view, count, clock }
    }

    fn remember(&mut self, author: usize, message: LoggedMessage) {
        let log = &mut self.authors[author];
        if let Some(previous) = log.messages.back() {
            log.in_view = if previous.view == message.view { log.in_view } else { 0 };
            self.superseded.push_back(author);
            self.bytes += previous.size();
        }
        log.in_view += 1;
        log.messages.push_back(message);
        while self.bytes > REMEMBERED_BYTES
            && let Some(author) = self.superseded.pop_front()
            && let Some(oldest) = self.authors[author].messages.pop_front()
        {
            self.bytes -= oldest.size();
            let messages = &mut self.authors[author].messages;
            messages.shrink_to(4 * messages.len());
        }
    }
}

impl AuthorLog {
    /// Returns the last message that someone has read who has `count` messages of this author in this view.
    fn read(&self, view: usize, count: u64) -> Option<&LoggedMessage> {
        let last = self.messages.back()?;
        if last.view != view {
            return Some(last);
        }
        let (mut read, mut unread) = (self.messages.len().saturating_sub(self.in_view), self.messages.len());
        while read < unread {
            let middle = read.midpoint(unread);
            if self.messages[middle].count <= count { read = middle + 1 } else { unread = middle }
        }
        self.messages.get(read.checked_sub(1)?)
    }
}

impl LoggedMessage {
    fn size(&self) -> usize {
        size_of::<LoggedMessage>() + size_of_val(&self.clock[..])
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use decury::base::id::{Incarnation, MemberId, MessageId};
    use decury_model::Text;

    use super::*;

    fn entry(node: u64, count: u64, from: &str, clock: &str) -> HistoryEntry {
        HistoryEntry {
            id: MessageId { sender: MemberId { incarnation: Incarnation(node), join: 0 }, count },
            from: from.parse().unwrap(),
            at: 0,
            caught_up: false,
            clock: clock.parse().unwrap(),
            proven: true,
            text: Text::new(Bytes::from(format!("{from} {count}"))),
        }
    }

    #[test]
    fn each_author_counts_from_one_and_knows_what_it_had_read() {
        let mut log = ShivizLog::new(Vec::new()).unwrap();
        for message in [
            entry(1, 7, "ann", "ann:7 bob:3"),
            entry(2, 4, "bob", "ann:7 bob:4"),
            entry(1, 8, "ann", "ann:8 bob:3"),
            entry(2, 5, "bob", "ann:7 bob:5"),
            entry(3, 1, "ann", "ann:1 bob:4"),
        ] {
            log.add(&message).unwrap();
        }
        let expected = r#"(?<host>\S*) (?<clock>{.*})\n(?<event>.*)

ann {"ann":1}
ann 7
bob {"ann":1,"bob":1}
bob 4
ann {"ann":2}
ann 8
bob {"ann":1,"bob":2}
bob 5
ann {"ann":3,"bob":2}
ann 1
"#;
        assert_eq!(String::from_utf8(log.finish().0).unwrap(), expected);
    }

    #[test]
    fn a_long_log_takes_bounded_memory() {
        let mut log = ShivizLog::new(io::sink()).unwrap();
        let mut message = entry(1, 1, "ann", "");
        let messages = 2 * REMEMBERED_BYTES / size_of::<LoggedMessage>();
        for author in ["ann", "bob"] {
            message.from = author.parse().unwrap();
            (0..messages / 2).for_each(|_| log.add(&message).unwrap());
        }
        let remembered: usize =
            log.authors.iter().flat_map(|author| &author.messages).map(LoggedMessage::size).sum();
        assert!(remembered < REMEMBERED_BYTES + 1_000, "{remembered} bytes");
        assert_eq!(log.authors[1].messages.back().unwrap().clock, [0, messages / 2]);
    }
}
