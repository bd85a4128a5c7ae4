//! Notes that must reach a user by whichever route comes first: directly, with a carrier, or through the mailbox.
//!
//! Such a note waits in a parcel of this node's user. Only its id says that the mailbox may have it too.

use std::collections::BTreeSet;

use decury::identity::UserKey;
use decury_model::Login;
use decury_model::payload::note::Note;
use decury_model::payload::parcel::{ParcelContent, ParcelId};
use decury_tracker::client::QuestionFailure;

use super::{Carrier, node_of};
use crate::session::context::{Core, Effect, People};
use crate::session::mail::Outbox;

/// Begins the id of each such parcel.
pub(super) const ANNOUNCEMENT: [u8; 4] = *b"note";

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

    pub(crate) fn handle_signed_in(&mut self, core: &mut Core) {
        self.posting.tried.clear();
        core.push(Effect::Carry);
    }

    /// Posts the oldest note whose receiver is out of reach. One at a time keeps their order.
    pub(crate) fn post(&mut self, core: &mut Core, outbox: &mut Outbox) {
        if self.posting.is_under_way || !core.is_signed_in() || !core.phase.is_writing() {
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
