//! Writes a group's messages as a log for ShiViz, which draws who knew what when.
//!
//! Each message is an event at its author: a line with the author and a vector clock, and a line with the text. ShiViz expects
//! that an author's events have the numbers 1, 2, 3 and so on. So messages get new numbers, because older ones may be gone.
//!
//! A message's clock starts at zero in each view. The history has no views, so they are inferred from the clocks.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::fs::File;
use std::io::{ErrorKind, Write as _};
use std::path::Path;

use decury::base::id::UserName;

use crate::session::journal_record::HistoryEntry;

/// A message in the log.
#[derive(Debug)]
struct LoggedMessage {
    /// The position of the first message of its view.
    view: usize,
    /// Sequence number among its author's messages in that view, starting at 1.
    count: u64,
    /// Its clock in the log.
    clock: BTreeMap<UserName, usize>,
}

/// Writes the log to a new file. Returns the number of messages.
pub(super) fn export(path: &Path, messages: &[HistoryEntry]) -> Result<usize, String> {
    let written = File::create_new(path).and_then(|mut file| file.write_all(log(messages).as_bytes()));
    written.map(|()| messages.len()).map_err(|error| match error.kind() {
        ErrorKind::AlreadyExists => "it exists already".to_owned(),
        _ => error.to_string(),
    })
}

fn log(messages: &[HistoryEntry]) -> String {
    let (mut authors, mut log) = (BTreeMap::<UserName, Vec<LoggedMessage>>::new(), String::new());
    let mut views = BTreeMap::<BTreeSet<UserName>, usize>::new();
    for (position, message) in messages.iter().enumerate() {
        let counts: BTreeMap<UserName, u64> = message.clock.iter().collect();
        let count = counts.get(&message.from).copied().unwrap_or_default();
        let view = views.entry(counts.keys().copied().collect()).or_insert(position);
        let previous = authors.get(&message.from).and_then(|own| own.last());
        // If an author counts anew, the same members have a new view.
        if previous.is_some_and(|previous| previous.view == *view && previous.count >= count) {
            *view = position;
        }
        let read = counts.iter().filter_map(|(name, &count)| {
            authors.get(name)?.iter().rfind(|other| other.view != *view || other.count <= count)
        });
        let mut known = BTreeMap::<UserName, usize>::new();
        for (&name, &number) in read.chain(previous).flat_map(|other| &other.clock) {
            let highest = known.entry(name).or_default();
            *highest = number.max(*highest);
        }
        *known.entry(message.from).or_default() += 1;
        let clock: Vec<String> = known.iter().map(|(name, number)| format!("\"{name}\":{number}")).collect();
        authors.entry(message.from).or_default().push(LoggedMessage { view: *view, count, clock: known });
        // Writing to a string cannot fail.
        _ = writeln!(
            log,
            "{} {{{}}}\n{}",
            message.from,
            clock.join(","),
            message.text.safe().replace('\n', " ")
        );
    }
    log
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use decury::base::id::{Incarnation, MemberId, MessageId};

    use super::*;
    use crate::session::Text;

    #[test]
    fn each_author_counts_from_one_and_knows_what_it_had_read() {
        let entry = |node: u64, count: u64, from: &str, clock: &str| HistoryEntry {
            id: MessageId { sender: MemberId { incarnation: Incarnation(node), join: 0 }, count },
            from: from.parse().unwrap(),
            at: 0,
            caught_up: false,
            clock: clock.parse().unwrap(),
            proven: true,
            text: Text::new(Bytes::from(format!("{from} {count}"))),
        };
        let messages = [
            entry(1, 7, "ann", "ann:7 bob:3"),
            entry(2, 4, "bob", "ann:7 bob:4"),
            entry(1, 8, "ann", "ann:8 bob:3"),
            entry(3, 1, "ann", "ann:1 bob:4"),
        ];
        let expected = "ann {\"ann\":1}\nann 7\nbob {\"ann\":1,\"bob\":1}\nbob 4\nann {\"ann\":2}\nann 8\n\
                        ann {\"ann\":3,\"bob\":1}\nann 1\n";
        assert_eq!(log(&messages), expected);
    }
}
