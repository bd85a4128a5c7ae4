//! Which heartbeats have carried some news, so that an echo of one shows that the news has arrived.

/// The recent heartbeats that have carried the present version of some news, by their numbers.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Carriers(u128);

impl Carriers {
    /// Number of heartbeats that it tells apart.
    pub(super) const REMEMBERED: u64 = u128::BITS as u64;

    pub(super) fn set(&mut self, number: u64, has_carried: bool) {
        let place = number % Carriers::REMEMBERED;
        self.0 = self.0 & !(1 << place) | u128::from(has_carried) << place;
    }

    pub(super) fn contains(self, number: u64) -> bool {
        self.0 >> (number % Carriers::REMEMBERED) & 1 == 1
    }
}
