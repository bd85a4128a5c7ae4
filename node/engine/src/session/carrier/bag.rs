//! The parcels that this node carries, within their quotas.
//!
//! A sender offers all that it still needs carried at each meeting. So a parcel that it has not offered again makes room.
//! The room comes from the receiver who has most, so that one who stays away does not keep out the parcels for all others.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use decury::base::id::Incarnation;
use decury::identity::UserKey;
use decury_model::JournalRecord;
use decury_model::payload::parcel::{Parcel, ParcelId};
use thiserror::Error;

use crate::session::context::Core;

/// The quota of one sender.
pub(super) const SENDER_PARCELS: usize = 256;
const SENDER_BYTES: usize = 1 << 20;
/// The quota of all senders.
const ALL_PARCELS: usize = 16 * SENDER_PARCELS;
const ALL_BYTES: usize = 8 * SENDER_BYTES;

/// The parcels in the order of arrival, each with the node that has last offered it in this run.
#[derive(Clone, Debug)]
pub(super) struct Bag(Vec<(Option<Incarnation>, Parcel)>);

/// The reason why a parcel is not carried.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum NotCarried {
    #[error("its sender is no member, or is blocked")]
    Unwelcome,
    #[error("its receiver's key is retired")]
    Retired,
    #[error("a visitor takes no parcels")]
    ForVisitor,
    #[error("this node cannot save it")]
    Unsaved,
    #[error("another sender's parcel has its id")]
    IdTaken,
    #[error("there is no room")]
    Full,
}

/// Whether one more parcel keeps these within a number and a size.
fn has_room<'a>(parcels: impl Iterator<Item = &'a Parcel>, new: &Parcel, count: usize, bytes: usize) -> bool {
    let sizes: Vec<usize> = parcels.map(|parcel| parcel.sealed.len()).collect();
    sizes.len() < count && sizes.iter().sum::<usize>() + new.sealed.len() <= bytes
}

/// Returns the part of a sender's quota that a parcel takes, in bytes. A short one counts as one of the number.
fn weight(parcel: &Parcel) -> usize {
    parcel.sealed.len().max(SENDER_BYTES / SENDER_PARCELS)
}

/// Chooses the parcel that makes room for a new one, among rivals in the order of their arrival.
fn least_needed<'a>(
    rivals: &[&'a (Option<Incarnation>, Parcel)],
    offerer: Option<Incarnation>,
    new: &Parcel,
) -> Option<&'a Parcel> {
    let mut shares = BTreeMap::from([(new.to, weight(new))]);
    for (_, parcel) in rivals {
        *shares.entry(parcel.to).or_default() += weight(parcel);
    }
    let stale = rivals.iter().filter(|(by, _)| by.is_none() || *by != offerer).map(|(_, parcel)| parcel);
    if let Some(oldest) = stale.min_by_key(|parcel| Reverse(shares[&parcel.to])) {
        return Some(oldest);
    }
    // The sender needs them all. A message opens only after the one before it, so the newest goes.
    let newest = rivals.iter().map(|(_, parcel)| parcel).max_by_key(|parcel| shares[&parcel.to])?;
    (shares[&newest.to] > shares[&new.to]).then_some(newest)
}

impl Bag {
    pub(super) fn new(parcels: Vec<Parcel>) -> Bag {
        Bag(parcels.into_iter().map(|parcel| (None, parcel)).collect())
    }

    fn all(&self) -> impl Iterator<Item = &Parcel> {
        self.0.iter().map(|(_, parcel)| parcel)
    }

    pub(super) fn from(&self, sender: UserKey) -> impl Iterator<Item = &Parcel> {
        self.all().filter(move |parcel| parcel.from == sender)
    }

    pub(super) fn to(&self, receiver: UserKey) -> impl Iterator<Item = &Parcel> {
        self.all().filter(move |parcel| parcel.to == receiver)
    }

    pub(super) fn receivers(&self) -> BTreeSet<UserKey> {
        self.all().map(|parcel| parcel.to).collect()
    }

    /// Adds a parcel that a node offers, or one of the user. One that comes again keeps its place, as later ones may need it.
    pub(super) fn take(
        &mut self,
        core: &mut Core,
        offerer: Option<Incarnation>,
        parcel: Parcel,
    ) -> Result<(), NotCarried> {
        let id = parcel.id();
        if self.all().any(|known| known.id() == id && known.from != parcel.from) {
            return Err(NotCarried::IdTaken);
        }
        loop {
            let is_other = |known: &&Parcel| known.id() != id;
            let is_within_quota =
                has_room(self.from(parcel.from).filter(is_other), &parcel, SENDER_PARCELS, SENDER_BYTES);
            if is_within_quota && has_room(self.all().filter(is_other), &parcel, ALL_PARCELS, ALL_BYTES) {
                break;
            }
            let is_rival =
                |known: &Parcel| known.id() != id && (is_within_quota || known.from == parcel.from);
            let rivals = Vec::from_iter(self.0.iter().filter(|(_, known)| is_rival(known)));
            let dropped = least_needed(&rivals, offerer, &parcel).ok_or(NotCarried::Full)?;
            log::info!("dropped a parcel from {} to make room", dropped.name);
            self.drop_parcel(core, dropped.id());
        }
        if !self.all().any(|known| *known == parcel) {
            core.append(JournalRecord::ParcelTaken(Box::new(parcel.clone())));
        }
        match self.0.iter_mut().find(|(_, known)| known.id() == id) {
            Some(known) => *known = (offerer, parcel),
            None => self.0.push((offerer, parcel)),
        }
        Ok(())
    }

    pub(super) fn drop_parcel(&mut self, core: &mut Core, id: ParcelId) {
        self.0.retain(|(_, parcel)| parcel.id() != id);
        core.append(JournalRecord::ParcelDropped(id));
    }
}
