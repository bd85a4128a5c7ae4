//! Notes that must reach a user by whichever route comes first: directly, with a carrier, or through the mailbox.
//!
//! Such a note waits in a parcel of this node's user. Only its id says that the mailbox may have it too.

use std::collections::BTreeSet;
use std::ops::Range;

use decury::base::id::MessageId;
use decury::identity::UserKey;
use decury_model::Login;
use decury_model::messages::erasure::Erasure;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::{Parcel, ParcelContent, ParcelId};
use decury_tracker::client::QuestionFailure;

use super::{Carrier, node_of, parcel_id};
use crate::session::context::{Core, Effect, People};
use crate::session::mail::Outbox;

/// Begins the id of each such parcel.
pub(super) const ANNOUNCEMENT: [u8; 4] = *b"note";

/// The part of its id that names the last message in a farewell. This node cannot open its own parcels.
const WORDS_TAG: Range<usize> = 4..12;

fn words_tag(core: &Core, last: MessageId) -> Vec<u8> {
    core.letters.user().derive("last words", &last.to_bytes())[WORDS_TAG].to_vec()
}

/// The state of posting since the last sign-in.
#[derive(Clone, Debug, Default)]
pub(super) struct Posting {
    tried: BTreeSet<ParcelId>,
    pub(super) is_under_way: bool,
}

impl Carrier {
    pub(crate) fn announce_to(&mut self, core: &mut Core, name: Login, key: UserKey, note: &Note) {
        // The mailbox is found by the name.
        core.update_people(|people| people.know(name, key));
        self.dispatch(core, core.people.name_of(name, key), key, &ParcelContent::Note(note.encode()));
    }

    /// Does the same for a farewell that ends with this message of the user.
    pub(crate) fn announce_last_words(
        &mut self,
        core: &mut Core,
        (name, key): (Login, UserKey),
        note: &Note,
        last: MessageId,
    ) {
        core.update_people(|people| people.know(name, key));
        let (user, content) = (core.people.name_of(name, key), ParcelContent::Note(note.encode()));
        let mut id = parcel_id(core, key, &content);
        id[WORDS_TAG].copy_from_slice(&words_tag(core, last));
        self.dispatch_as(core, (user, key), &content, id);
    }

    /// Drops the farewells whose words the user has deleted. A plain one follows each of them.
    pub(crate) fn drop_last_words(&mut self, core: &mut Core, erasure: &Erasure) {
        let own = Vec::from_iter(self.bag.from(core.me).map(Parcel::id));
        if !own.iter().any(|id| id.starts_with(&ANNOUNCEMENT)) {
            return;
        }
        let tags = BTreeSet::from_iter(erasure.runs().map(|run| words_tag(core, run.last)));
        for id in own.into_iter().filter(|id| tags.contains(&id[WORDS_TAG])) {
            self.bag.drop_parcel(core, id);
        }
    }

    pub(crate) fn handle_signed_in(&mut self, core: &mut Core) {
        self.posting.tried.clear();
        core.push(Effect::Carry);
    }

    /// Posts the oldest note whose receiver is out of reach. One at a time keeps their order.
    pub(crate) fn post(&mut self, core: &mut Core, outbox: &mut Outbox) {
        if self.posting.is_under_way || !core.tracker.can_post() || !core.phase.is_writing() {
            return;
        }
        for parcel in self.bag.from(core.me).filter(|parcel| parcel.id().starts_with(&ANNOUNCEMENT)) {
            let name = core
                .people
                .iter()
                .find(|(user, key)| *key == parcel.to && People::owns_name(*user))
                .map(|it| it.0);
            if let Some(name) = name
                && node_of(core, parcel.to).is_none()
                && self.posting.tried.insert(parcel.id())
            {
                self.posting.is_under_way = true;
                return outbox.post_parcel(core, name, parcel.clone());
            }
        }
    }

    pub(crate) fn handle_posted(
        &mut self,
        core: &mut Core,
        parcel: ParcelId,
        result: Result<(), QuestionFailure>,
    ) {
        self.posting.is_under_way = false;
        if result.is_ok() {
            self.bag.drop_parcel(core, parcel);
        }
        core.push(Effect::Carry);
    }
}
