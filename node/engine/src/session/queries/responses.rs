//! Responses to stored messages: reactions, edits, withdrawals, replies, pins and `!info`.
//!
//! The store knows the message's conversation and author, so it is asked first. No line follows before it has answered.

use bytes::Bytes;
use decury_model::payload::extra::Extra;
use decury_model::records::journal_record::{LookedUp, Lookup, StoreTrouble};
use decury_model::{Amendment, Change, ErrorCode, MessageRef, Original, RESPONSE_MAX, Response, StoreTask};
use decury_model::{Chat, Notice, Sentence, sentence};

use super::history_query::unreadable;
use crate::session::context::{Core, Effect, Part, Refusal};

/// The response whose message the store is looking for.
#[derive(Clone, Debug, Default)]
pub(crate) struct Responses {
    pending: Option<Pending>,
    /// The version of the last amendment. The store may not have that one yet.
    version: u64,
}

#[derive(Clone, Debug)]
struct Pending {
    re: Option<u64>,
    message: MessageRef,
    /// The conversation in which the store looks for it.
    chat: Option<Chat>,
    response: Response,
    /// The code for a message that is not there.
    missing: ErrorCode,
}

impl Responses {
    /// Looks for the message. Call this only while this part is idle.
    pub(crate) fn begin(
        &mut self,
        core: &mut Core,
        re: Option<u64>,
        lookup: Lookup,
        response: Response,
        missing: ErrorCode,
    ) {
        debug_assert!(self.pending.is_none());
        self.pending = Some(Pending { re, message: lookup.message, chat: lookup.chat, response, missing });
        core.journal.request(StoreTask::Lookup(lookup));
    }

    /// Handles the store's answer. [`Effect::Respond`] follows, unless the line is refused.
    pub(crate) fn handle_found(&mut self, core: &mut Core, found: Result<LookedUp, StoreTrouble>) {
        let Some(Pending { re, message, chat, response, missing }) = self.pending.take() else { return };
        let is_private_reply = matches!(response, Response::Reply(_));
        let (original, version) = match found {
            // The user's other computer has deleted the conversation since the question.
            Ok(LookedUp::Found(original, _))
                if core.intake.names_as_erased(original.chat, original.id, &Bytes::new()) =>
            {
                return core.error(re, missing, not_found(message, chat));
            }
            // A reply must reach no others than its message did, and the line has named no other group.
            Ok(LookedUp::Found(original, version))
                if !is_private_reply || original.chat.group().is_none() =>
            {
                (original, version)
            }
            Ok(LookedUp::Found(..) | LookedUp::Missing) => {
                return core.error(re, missing, not_found(message, chat));
            }
            Ok(LookedUp::Private) => return core.error(re, ErrorCode::BadCommand, is_private(message)),
            Err(trouble) => return unreadable(core, re, trouble),
        };
        if let Some((code, text)) = refusal(core, &original, &response) {
            return core.error(re, code, text);
        }
        self.version = core.time_of_day().max(version.max(self.version).saturating_add(1));
        let extra = match response {
            Response::Info => return core.push(Effect::Info(re, original.id)),
            Response::Reply(text) | Response::GroupReply { text, .. } => Extra::Reply(original.id, text),
            Response::Pin => {
                if let Some(group) = original.chat.group().filter(|group| core.groups.get(*group).is_some()) {
                    core.notice(re, Notice::Pinning { group });
                }
                Extra::Pin(Some(original.id))
            }
            Response::Amend(change) => {
                let file = original.file.filter(|_| change == Change::Unsend);
                Extra::Amendment(Amendment { target: original.id, version: self.version, change, file })
            }
        };
        core.push(Effect::Respond { re, chat: original.chat, extra });
    }
}

fn not_found(message: MessageRef, chat: Option<Chat>) -> Sentence {
    match (message, chat) {
        (MessageRef::Id(id), _) => sentence!("there is no message {id} here"),
        (MessageRef::Last, _) => sentence!("there is no message here yet"),
        // The prompt may show a group, while the user's last line was a private one.
        (MessageRef::LatestOf(user), Some(Chat::User(other))) => {
            sentence!("there is no message of {user} in your conversation with {other}")
        }
        (MessageRef::LatestOf(user), _) => sentence!("there is no message of {user} here"),
    }
}

fn is_private(message: MessageRef) -> Sentence {
    let (fact, user, named) = match message {
        MessageRef::LatestOf(user) => {
            (sentence!("the latest message of {user} is private"), user.to_string(), user.to_string())
        }
        _ => (sentence!("the latest message is private"), "USER".to_owned(), "last".to_owned()),
    };
    Sentence::advising(fact, sentence!("answer with !p {user}, or name the group: !re #GROUP {named}"))
}

fn refusal(core: &Core, original: &Original, response: &Response) -> Option<Refusal> {
    let from = original.from;
    Some(match response {
        _ if original.is_withdrawn => (ErrorCode::NoSuchMessage, sentence!("this message has been deleted")),
        Response::Amend(Change::Edit(_) | Change::Unsend) if from != core.config.name => (
            ErrorCode::NotAllowed,
            sentence!("this message is from {from}; only its author can edit or delete it"),
        ),
        Response::Pin if original.chat.group().is_none() => {
            (ErrorCode::NotAllowed, sentence!("only a message in a group can be pinned"))
        }
        Response::Pin if from != core.config.name => {
            (ErrorCode::NotAllowed, sentence!("this message is from {from}; only its author can pin it"))
        }
        Response::Amend(Change::Edit(_)) if original.file.is_some() => (
            ErrorCode::NotAllowed,
            Sentence::advising(
                sentence!("the offer of a file cannot be edited"),
                sentence!("!unsend deletes it"),
            ),
        ),
        Response::Amend(Change::Edit(text)) | Response::Reply(text) if text.len() > RESPONSE_MAX => (
            ErrorCode::TooLong,
            sentence!("an edit or a private reply has at most {RESPONSE_MAX} bytes; not sent"),
        ),
        _ => return None,
    })
}

impl Part for Responses {
    fn is_idle(&self, _: &Core) -> bool {
        self.pending.is_none()
    }

    fn give_up(&mut self, core: &mut Core) {
        self.pending.take().into_iter().for_each(|pending| core.abandoned(pending.re));
    }
}
