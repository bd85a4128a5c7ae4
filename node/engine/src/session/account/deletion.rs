//! Deletes the user's account at the tracker.

use decury::base::id::UserName;
use decury_model::{AccountNotice, ErrorCode, Sentence, sentence};
use decury_tracker::client::{QuestionFailure, Reply, TrackerQuestion};
use decury_tracker::protocol::messages::TrackerRefusal;

use crate::session::context::{Asker, Core, Part};

/// The deletion of the user's account.
#[derive(Clone, Debug, Default)]
pub(crate) struct AccountDeletion {
    /// A request that the tracker has not answered.
    pending: Option<DeletionRequest>,
}

#[derive(Clone, Copy, Debug)]
struct DeletionRequest {
    /// The input line.
    re: Option<u64>,
    /// Whether it still waits for private messages.
    is_deferred: bool,
}

impl AccountDeletion {
    /// Queues the deletion for [`AccountDeletion::send`], or asks for a confirmation.
    pub(crate) fn request(&mut self, core: &mut Core, re: Option<u64>, name: UserName, is_confirmed: bool) {
        let user = core.config.name;
        if name != user {
            let text = Sentence::advising(
                sentence!("you are {user:#}, and can only delete your own account"),
                sentence!("to delete a conversation, type !erase and its name"),
            );
            core.error(re, ErrorCode::BadCommand, text);
        } else if !is_confirmed {
            core.notice(re, AccountNotice::DeletionAsked { user });
        } else if self.pending.is_some() {
            core.error(re, ErrorCode::Busy, sentence!("the deletion of your account is already under way"));
        } else {
            self.pending = Some(DeletionRequest { re, is_deferred: true });
        }
    }

    /// Whether a request waits to be sent.
    pub(crate) fn is_deferred(&self) -> bool {
        self.pending.is_some_and(|request| request.is_deferred)
    }

    /// Sends the request to the tracker.
    pub(crate) fn send(&mut self, core: &mut Core) {
        self.pending = self.pending.map(|request| DeletionRequest { is_deferred: false, ..request });
        core.ask(Asker::Deletion, TrackerQuestion::DeleteAccount);
    }

    /// Handles the tracker's answer. The session ends with the account.
    pub(crate) fn handle_answer(&mut self, core: &mut Core, result: Result<Reply, QuestionFailure>) {
        let Some(DeletionRequest { re, .. }) = self.pending.take() else { return };
        let user = core.config.name;
        match result {
            Ok(_) => {
                core.notice(re, AccountNotice::Deleted { user });
                core.phase.finish(core.now);
            }
            Err(QuestionFailure::Refused(TrackerRefusal::NoAccount)) => {
                let text = sentence!("{user:#} has no account at this tracker");
                core.error(re, ErrorCode::NoSuchUser, text);
            }
            Err(QuestionFailure::Unavailable) => {
                let text =
                    sentence!("no tracker has confirmed that your account is deleted; try again later");
                core.error(re, ErrorCode::TrackerUnavailable, text);
            }
            Err(failure) => {
                let text =
                    sentence!("your account is not deleted: {failure}", failure = Sentence::words(failure));
                core.error(re, ErrorCode::TrackerUnavailable, text);
            }
        }
    }
}

impl Part for AccountDeletion {
    /// Whether no request is pending.
    fn is_idle(&self, _: &Core) -> bool {
        self.pending.is_none()
    }

    /// Answers a pending request with an error, because the session ends.
    fn give_up(&mut self, core: &mut Core) {
        match self.pending.take() {
            Some(DeletionRequest { re, is_deferred: true }) if core.is_signed_in() => core.abandoned(re),
            Some(DeletionRequest { re, .. }) => core.unanswered(re),
            None => {}
        }
    }
}
