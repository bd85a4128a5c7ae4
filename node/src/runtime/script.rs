//! Follows the messages of a script, since its exit code must say whether any was refused.

use std::collections::BTreeSet;

use decury_model::base::line_number::LineNumber;
use decury_model::{ErrorCode, SessionEvent};

use super::error::RunError;

#[derive(Debug, Default)]
pub(super) struct ScriptMessages {
    /// The lines with a message or a file that have no answer yet.
    unanswered: BTreeSet<u64>,
    /// The first line that was refused, and the number of all.
    refused: Option<(u64, u64)>,
}

impl ScriptMessages {
    pub(super) fn expect(&mut self, line: Option<u64>) {
        self.unanswered.extend(line);
    }

    pub(super) fn handle_event(&mut self, event: &SessionEvent) {
        match *event {
            SessionEvent::Sent { re: Some(line), .. } | SessionEvent::PrivateSent { re: Some(line), .. } => {
                self.unanswered.remove(&line);
            }
            SessionEvent::Error { re: Some(line), code, id, .. } => {
                let was_unanswered = self.unanswered.remove(&line);
                let is_refused = match (code, id) {
                    // Only the session knows whether it has kept such a message, and counts those that it hasn't.
                    (ErrorCode::Abandoned, _) => false,
                    (_, None) => was_unanswered,
                    // A message with an id waits on this computer, unless its receiver turns out not to exist.
                    (code, Some(_)) => {
                        code == ErrorCode::NoSuchUser && LineNumber::split(line).front_end == 0
                    }
                };
                if is_refused {
                    let (first, count) = self.refused.unwrap_or((line, 0));
                    self.refused = Some((first.min(line), count + 1));
                }
            }
            _ => {}
        }
    }

    pub(super) fn failure(&self) -> Option<RunError> {
        self.refused.map(|(first, count)| RunError::NotSent { first, count })
    }
}
