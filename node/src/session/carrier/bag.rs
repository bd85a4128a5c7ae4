//! The parcels that this node carries, within their quotas.

use std::collections::BTreeSet;

use decury::base::time::Instant;
use decury::identity::UserKey;

use crate::model::JournalRecord;
use crate::model::payload::parcel::{Parcel, ParcelId};
use crate::session::context::Core;

/// The quota of one sender.
pub(super) const SENDER_PARCELS: usize = 256;
const SENDER_BYTES: usize = 1 << 20;
/// The quota of all senders.
const ALL_PARCELS: usize = 16 * SENDER_PARCELS;
const ALL_BYTES: usize = 8 * SENDER_BYTES;
/// The microseconds for which a parcel is kept: 90 days.
const KEPT_FOR: u64 = 90 * 24 * 3_600 * 1_000_000;
/// The least gain for which the store learns that a parcel is kept longer: an hour.
const RENEWED_AFTER: u64 = 3_600 * 1_000_000;

/// The parcels in the order of arrival, each with its time of day.
#[derive(Clone, Debug)]
pub(super) struct Bag(Vec<(u64, Parcel)>);

/// Whether one more parcel keeps these within a number and a size.
fn has_room<'a>(parcels: impl Iterator<Item = &'a Parcel>, new: &Parcel, count: usize, bytes: usize) -> bool {
    let sizes: Vec<usize> = parcels.map(|parcel| parcel.sealed.len()).collect();
    sizes.len() < count && sizes.iter().sum::<usize>() + new.sealed.len() <= bytes
}

impl Bag {
    pub(super) fn new(parcels: Vec<(u64, Parcel)>) -> Bag {
        Bag(parcels)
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

    /// Adds a parcel if there is room. Returns whether it is here now.
    ///
    /// One that comes again is kept anew and in its place, because later messages are useless without it.
    pub(super) fn take(&mut self, core: &mut Core, now: Instant, parcel: Parcel) -> bool {
        let at = core.time_of_day(now);
        let place = self.all().position(|known| known.id() == parcel.id());
        if let Some((since, known)) = place.map(|place| &self.0[place]) {
            if known.from != parcel.from {
                return false;
            }
            if *known == parcel && at <= since.saturating_add(RENEWED_AFTER) {
                return true;
            }
        }
        let is_other = |known: &&Parcel| known.id() != parcel.id();
        let fits = has_room(self.from(parcel.from).filter(is_other), &parcel, SENDER_PARCELS, SENDER_BYTES)
            && has_room(self.all().filter(is_other), &parcel, ALL_PARCELS, ALL_BYTES);
        if fits {
            core.append(JournalRecord::ParcelTaken(at, Box::new(parcel.clone())));
            match place {
                Some(place) => self.0[place] = (at, parcel),
                None => self.0.push((at, parcel)),
            }
        }
        fits
    }

    pub(super) fn drop_parcel(&mut self, core: &mut Core, id: ParcelId) {
        self.0.retain(|(_, parcel)| parcel.id() != id);
        core.append(JournalRecord::ParcelDropped(id));
    }

    pub(super) fn expire(&mut self, core: &mut Core, now: Instant) {
        let oldest = core.time_of_day(now).saturating_sub(KEPT_FOR);
        for (_, parcel) in self.0.extract_if(.., |(at, _)| *at < oldest) {
            core.append(JournalRecord::ParcelDropped(parcel.id()));
        }
    }
}
