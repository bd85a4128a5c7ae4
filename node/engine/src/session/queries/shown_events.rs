//! Follows events until the front end has written them, so that a killed node loses none.
//!
//! A message is on the disk before it is shown, and the program may be killed in between. So the store learns up to
//! which message each conversation is shown, and the next run shows the rest. That may include messages that were
//! written just before the end. They are marked with `again`.
//!
//! A confirmed private message stays in the outbox until its receipt is shown. After a crash the next run sends it
//! once more, the receiver recognises it, and the receipt comes again.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use decury::base::id::MessageId;
use decury::base::time::Instant;
use decury::machine::Wakeup;
use decury_model::records::journal_record::{UNSHOWN_MAX, UnshownMessages};
use decury_model::{Arrival, Chat, JournalRecord, Notice, SessionEvent};

use crate::session::context::{Core, Part};

/// Time after which the store learns what is shown: one record for each conversation, however many messages came.
const RECORD_AFTER: Duration = Duration::from_millis(100);

/// The reported events that the front end has not written yet, and what follows once it has.
#[derive(Clone, Debug, Default)]
pub(crate) struct ShownEvents {
    /// Messages that the former run may not have shown.
    former: Vec<UnshownMessages>,
    /// The number of events reported so far.
    reported: u64,
    /// The records that follow when these events are shown, by the event's number.
    pending: VecDeque<(u64, JournalRecord)>,
    /// The last shown message of each conversation, unless the store knows it.
    last: BTreeMap<Chat, MessageId>,
    /// The number of records up to the last one about shown messages.
    recorded: u64,
    record_at: Option<Instant>,
}

impl ShownEvents {
    pub(crate) fn new(former: Vec<UnshownMessages>) -> ShownEvents {
        ShownEvents { former, ..ShownEvents::default() }
    }

    /// Notes that the front end gets this event.
    pub(crate) fn report(&mut self, now: Instant, event: &SessionEvent) {
        self.reported += 1;
        let record = match *event {
            SessionEvent::Message(Arrival { chat, ref message, .. }) => {
                JournalRecord::Shown { chat, id: message.id }
            }
            SessionEvent::Receipt { id, .. } => JournalRecord::Settled { id },
            _ => return,
        };
        self.pending.push_back((self.reported, record));
        self.record_at.get_or_insert(now + RECORD_AFTER);
    }

    /// Handles that the front end has written this many events, counted from the first.
    pub(crate) fn handle_shown(&mut self, core: &mut Core, events: u64) {
        while self.pending.front().is_some_and(|next| next.0 <= events)
            && let Some((_, record)) = self.pending.pop_front()
        {
            match record {
                JournalRecord::Shown { chat, id } => _ = self.last.insert(chat, id),
                record => core.append(record),
            }
        }
        if core.phase.has_ended() {
            self.record(core);
        }
    }

    /// Tells the store up to which message each conversation is shown.
    fn record(&mut self, core: &mut Core) {
        for (chat, id) in std::mem::take(&mut self.last) {
            core.append(JournalRecord::Shown { chat, id });
            self.recorded = core.journal.records();
        }
    }
}

impl Part for ShownEvents {
    /// Shows the messages that the former run may not have shown.
    fn announce(&mut self, core: &mut Core) {
        for UnshownMessages { chat, mut messages } in std::mem::take(&mut self.former) {
            messages.retain(|(message, _)| !core.people.is_blocked(message.from, None));
            let surplus = messages.len().saturating_sub(UNSHOWN_MAX);
            messages.drain(..surplus);
            if let Chat::Group(group) = chat
                && surplus > 0
            {
                core.notice(None, Notice::HistoryGap { group });
            }
            for (message, origin) in messages {
                core.emit(SessionEvent::Message(Arrival {
                    again: true,
                    ..core.arrival(chat, origin, message)
                }));
            }
        }
    }

    fn timeout(&self, _: &Core) -> Option<Wakeup> {
        self.record_at.map(|at| Wakeup { at, reason: "session: record what was shown" })
    }

    fn handle_timeout(&mut self, core: &mut Core) {
        if self.record_at.is_some_and(|at| at <= core.now) {
            // A slow disk gets no further records about this before it has saved the last ones.
            if core.journal.is_stored(self.recorded) {
                self.record(core);
            }
            let is_done = self.pending.is_empty() && self.last.is_empty();
            self.record_at = (!is_done).then_some(core.now + RECORD_AFTER);
        }
    }
}
