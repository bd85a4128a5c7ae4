//! Prints notices and errors in line mode. The wording of each notice is in `model/notice/wording.rs`.

use std::io::Write;

use super::model::Model;
use crate::model::{Notice, SessionEvent};

/// Prints a line that is not a message. Ignores errors, since a closed stderr is no reason to end.
pub(super) fn print_line(status: &mut impl Write, line: &str) {
    _ = status.write_all(format!("{line}\n").as_bytes());
}

/// Returns the line for a notice, unless other lines say the same.
pub(super) fn notice_line(notice: &Notice, model: &Model) -> Option<String> {
    let was_silent = |group, user| model.group(group).is_some_and(|group| group.silent.contains(user));
    match notice {
        // The summary of the pause has already covered this.
        Notice::Settled => None,
        // The next view, or the last one, shows that the member is back.
        Notice::PeerBack { group, user } if !was_silent(*group, user) => None,
        _ => Some(notice.worded(model.names())),
    }
}

/// Returns the line for an error. It names the input line, unless a user has just typed that.
pub(super) fn error_line(re: Option<u64>, text: &str, is_interactive: bool) -> String {
    match re {
        Some(re) if !is_interactive => format!("line {re}: {text}"),
        _ => text.to_owned(),
    }
}

/// Whether an event only reports that members come or go.
pub(super) fn is_about_presence(event: &SessionEvent) -> bool {
    use Notice::{PeerBack, PeerSuspected};
    matches!(
        event,
        SessionEvent::View { .. }
            | SessionEvent::Notice { notice: PeerSuspected { .. } | PeerBack { .. }, .. }
    )
}
