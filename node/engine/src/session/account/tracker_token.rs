//! Keeps the tokens of the closed trackers that invitations name, and explains why such a tracker refuses the user.

use decury_model::{ErrorCode, Invitation, JournalRecord, Sentence, sentence};
use decury_tracker::protocol::messages::TrackerRefusal;

use crate::session::context::{Core, TrackerChoice};

/// Keeps the token of an invitation, for this run and later ones. It is shown only at the invitation's address.
pub(crate) fn accept(core: &mut Core, invitation: &Invitation) {
    if let Some((tracker, token)) = invitation.closed_tracker()
        && core.tracker.introduce_token(tracker, token)
    {
        core.append(JournalRecord::TokenKnown(tracker, token));
    }
}

/// Keeps the token of the options once an invitation's tracker has accepted it, so that a new one is typed only once.
pub(super) fn handle_signed_in(core: &mut Core) {
    // Without a choice, a tracker on this computer is the default one.
    let adopted = core.tracker.tracker().filter(|tracker| !tracker.ip().is_loopback());
    if let (TrackerChoice::Open, Some(tracker)) = (core.config.tracker_choice, adopted)
        && let Some(token) = core.config.tracker_token.and(core.tracker.needed_token())
    {
        core.append(JournalRecord::TokenKnown(tracker, token));
    }
}

/// Returns the error for a refusal that concerns the token or a ban.
pub(super) fn explain(refusal: TrackerRefusal) -> Option<(ErrorCode, Sentence)> {
    Some(match refusal {
        TrackerRefusal::TokenNeeded => (
            ErrorCode::TokenNeeded,
            sentence!(
                "the tracker is closed; ask its operator for the token and start with --tracker-token TOKEN, or ask one of \
             its users for an invitation"
            ),
        ),
        TrackerRefusal::WrongToken => (
            ErrorCode::WrongToken,
            sentence!(
                "the tracker does not accept your token; ask its operator for the current one, and start with \
             --tracker-token TOKEN"
            ),
        ),
        TrackerRefusal::Banned => (
            ErrorCode::Banned,
            sentence!(
                "the tracker's operator has banned you, so you cannot sign in there; --no-tracker starts without it"
            ),
        ),
        _ => return None,
    })
}
