//! Reports a failed sign-in at a tracker, and decides whether it ends the session.

use std::fmt::Display;
use std::net::SocketAddr;
use std::time::Duration;

use decury::base::time::Instant;
use decury_model::notice::account_notice::name_taken;
use decury_model::{
    DeviceNotice, ErrorCode, Notice, Sentence, SessionEvent, english, sentence, translatable,
};
use decury_tracker::protocol::messages::TrackerRefusal;

use super::tracker_token;
use crate::session::context::{Core, Ending, SessionPhase};

/// Time for a sign-in over a slow link, from the tracker's first bytes.
const ENDS_WITHIN: Duration = Duration::from_secs(3);

/// The result of the sign-ins in this run.
#[derive(Clone, Debug, Default)]
pub(crate) struct SignInStatus {
    pub(crate) signed_in_before: bool,
    has_heard_tracker: bool,
    answer: TrackersAnswer,
    /// The last notice about it.
    reported: Option<Notice>,
}

/// What the trackers have answered since the start, or since the last sign-in.
#[derive(Clone, Debug, Default)]
enum TrackersAnswer {
    #[default]
    Nothing,
    /// A refusal, a wrong key or another version. The words that explain it pass, and the state lasts.
    Unusable(String),
    /// A refusal that has a standing notice of its own.
    Explained,
}

impl SignInStatus {
    /// Gives a tracker that has begun to answer time to name the members, before groups are entered without it.
    pub(crate) fn handle_bytes(&mut self, core: &mut Core) {
        if !std::mem::replace(&mut self.has_heard_tracker, true) {
            core.sign_in_due = core.now + ENDS_WITHIN;
        }
    }

    pub(crate) fn handle_signed_in(&mut self) {
        self.signed_in_before = true;
        self.answer = TrackersAnswer::Nothing;
        self.reported = None;
    }

    /// Says that no tracker signs this node in, unless the user knows that or the start still waits for one.
    pub(crate) fn report_absence(&mut self, core: &mut Core) {
        if core.config.trackers.is_empty() || !matches!(core.phase, SessionPhase::Running) {
            return;
        }
        let why = match &self.answer {
            // The notice about the lost connection stands.
            TrackersAnswer::Nothing if self.signed_in_before => return,
            TrackersAnswer::Nothing => None,
            TrackersAnswer::Unusable(why) => Some(why.clone()),
            TrackersAnswer::Explained => return,
        };
        let notice =
            Notice::NoTracker { trackers: core.config.trackers.clone(), why, program: core.config.program };
        if self.reported.as_ref() != Some(&notice) {
            self.reported = Some(notice.clone());
            core.notice(None, notice);
        }
    }

    /// Reports that a tracker has too many connections.
    pub(crate) fn handle_full(&mut self, core: &mut Core, tracker: SocketAddr) {
        self.answer = TrackersAnswer::Explained;
        core.notice(None, Notice::TrackerFull { tracker });
    }

    /// Reports that a tracker has a different key from the known one.
    pub(crate) fn handle_wrong_key<K: Display>(
        &mut self,
        core: &mut Core,
        tracker: SocketAddr,
        expected: K,
        found: K,
    ) {
        let text = sentence!(
            "the tracker at {tracker} has the key {found} instead of {expected}, so you are not signed in there; \
             another program may pretend to be the tracker, or it was set up again: ask its owner for the key, and start \
             with --tracker-key KEY",
            found = found.to_string(),
            expected = expected.to_string()
        );
        core.error(None, ErrorCode::KeyMismatch, text);
        self.handle_unusable(core, translatable("it has another key than expected").to_owned());
    }

    /// Reports why a tracker that has answered is of no use.
    pub(crate) fn handle_unusable(&mut self, core: &mut Core, why: String) {
        self.answer = TrackersAnswer::Unusable(why);
        self.report_absence(core);
    }

    /// Reports a refusal. Returns the reason to end if it concerns the first sign-in.
    ///
    /// A tracker that is only remembered, or was just adopted from an invitation, cannot end the session. Nor can any
    /// while the user has a page.
    #[must_use]
    pub(crate) fn handle_refused(
        &mut self,
        core: &mut Core,
        refusal: TrackerRefusal,
        is_adopted: bool,
    ) -> Option<Ending> {
        let user = core.config.name;
        core.sign_in_due = Instant::ZERO;
        core.has_optional_tracker |= core.config.has_page;
        // The account may be with a thief's key, or the tracker may be too old to move it.
        let has_new_key = core.people.is_successor(core.me) || core.people.is_retired(core.me);
        if is_adopted || self.signed_in_before || core.has_optional_tracker || has_new_key {
            log::warn!("the tracker refused to sign {user} in: {refusal}");
            self.answer = TrackersAnswer::Explained;
            match refusal {
                TrackerRefusal::NameTaken => {
                    // Groups are entered now, and their messages must not wait for a sign-in that will not come.
                    if let SessionPhase::Starting { until } = &mut core.phase {
                        *until = core.now;
                    }
                    core.notice(None, Notice::NameTaken { user });
                }
                TrackerRefusal::SignedInElsewhere if !core.devices.is_empty() => {
                    core.notice(None, DeviceNotice::SignedIn);
                }
                TrackerRefusal::SignedInElsewhere => core.notice(None, Notice::SignedInElsewhere),
                refusal => {
                    if let Some((code, reason)) = tracker_token::explain(refusal) {
                        core.error(
                            None,
                            code,
                            sentence!("{reason}. Your groups continue without the tracker"),
                        );
                    }
                    self.handle_unusable(core, refusal.to_string());
                }
            }
            return None;
        }
        let (code, text) = match refusal {
            TrackerRefusal::NameTaken => (ErrorCode::NameTaken, name_taken(user)),
            refusal => tracker_token::explain(refusal).unwrap_or_else(|| {
                (
                    ErrorCode::TrackerUnavailable,
                    english!("the tracker refused the sign-in: {why}", why = Sentence::words(refusal)),
                )
            }),
        };
        core.emit(SessionEvent::Refused { code, text: text.to_string() });
        Some(Ending::Refused(text.to_string()))
    }
}
