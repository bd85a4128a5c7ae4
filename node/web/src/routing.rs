//! Decides which front end gets an event.
//!
//! Each page numbers its own lines, as every front end does. Inside the node, such a number also names the page. An
//! answer goes only to the front end that asked. A change, such as a new group, goes to all of them, and only the one
//! that caused it sees the number of its line.

use decury_model::SessionEvent;
use decury_model::base::line_number::{LineNumber, PAGES};

/// The highest number of a page. Numbers then start again.
pub(super) const LAST_PAGE: u64 = *PAGES.end();
/// The number of a line that the server itself gives a session. No front end gets its errors.
pub(super) const OWN_LINE: u64 = u64::MAX;

/// An event on its way to the pages.
#[derive(Debug)]
pub(super) struct PageEvent {
    /// When it happened, in microseconds since 1970.
    pub(super) at: u64,
    /// The event, without the number of a line.
    pub(super) event: SessionEvent,
    /// The line that it answers, if a page has typed it.
    pub(super) answers: Option<LineNumber>,
    /// Whether only that page gets it.
    pub(super) is_answer: bool,
    /// Whether a line in any front end has caused it.
    pub(super) is_typed: bool,
}

/// Splits an event into what the node's own front end gets, and what pages get.
pub(super) fn split(at: u64, mut event: SessionEvent) -> (Option<SessionEvent>, Option<PageEvent>) {
    let is_answer = event.is_answer();
    let number = event.re_mut().and_then(Option::take);
    let answers = number.map(LineNumber::split).filter(|line| line.front_end > 0);
    let is_typed = number.is_some();
    if is_answer && answers.is_some() {
        return (None, Some(PageEvent { at, event, answers, is_answer, is_typed }));
    }
    // An answer at the terminal can end a warning on the pages.
    let is_needed = !is_answer || matches!(event, SessionEvent::Notice { .. });
    let for_pages = is_needed.then(|| PageEvent { at, event: event.clone(), answers, is_answer, is_typed });
    if let Some(re) = event.re_mut().filter(|_| answers.is_none()) {
        *re = number;
    }
    (Some(event), for_pages)
}
