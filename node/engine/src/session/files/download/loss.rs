//! Tells the loss of a line from the overflow of its queue.
//!
//! A weak radio loses the same share at any rate. Unless further requests made up for that, each round would show a lower
//! rate than the one before. But more requests make an overflow worse. So only the loss during a rest is the line's own.

/// The number of pieces for which earlier rests count. A thin line carries only a few in one rest.
const OWN_PIECES: f64 = 32.0;
/// The number of pieces from which the recent loss is known to a few per cent.
const RECENT_PIECES: f64 = 128.0;
/// The share and the number of pieces by which the loss must exceed the line's own. Chance rarely adds that much.
const OVERFLOW_SHARE: f64 = 0.1;
const OVERFLOW_PIECES: f64 = 5.0;
/// The highest loss that further requests make up for. A rest may take another download's overflow for the line's loss.
const LOSS_MAX: f64 = 0.5;

/// What has become of some requested pieces.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Tally {
    all: f64,
    lost: f64,
}

impl Tally {
    pub(super) fn add(&mut self, arrived: u32, lost: u32) {
        self.all += f64::from(arrived + lost);
        self.lost += f64::from(lost);
    }

    /// Returns the share that was lost, as if one more piece had arrived. So it is never 1, and 0 at first.
    fn share(self) -> f64 {
        self.lost / (self.all + 1.0)
    }

    /// Lets the pieces so far count for at most so many.
    fn fade(&mut self, pieces: f64) {
        if self.all > pieces {
            *self = Tally { all: pieces, lost: self.lost * pieces / self.all };
        }
    }
}

/// The loss during the last rests, and during the cruise since.
#[derive(Clone, Debug, Default)]
pub(super) struct LineLoss {
    pub(super) own: Tally,
    pub(super) recent: Tally,
}

impl LineLoss {
    /// Returns how many pieces to request for each one that is to arrive. A line that has improved needs no rest to show it.
    pub(super) fn requests_per_piece(&self) -> f64 {
        let loss = self.own.share().min(self.recent.share());
        1.0 / (1.0 - loss.min(LOSS_MAX))
    }

    /// Whether much more is lost than during the rests.
    pub(super) fn shows_overflow(&self) -> bool {
        self.recent.lost > (self.own.share() + OVERFLOW_SHARE) * self.recent.all + OVERFLOW_PIECES
    }

    /// Whether as much is made up for as an overflow would lose.
    pub(super) fn is_high(&self) -> bool {
        self.requests_per_piece() > 1.0 + OVERFLOW_SHARE
    }

    pub(super) fn end_round(&mut self) {
        self.recent.fade(RECENT_PIECES);
    }

    pub(super) fn begin_rest(&mut self) {
        self.own.fade(OWN_PIECES);
    }

    pub(super) fn end_rest(&mut self) {
        self.recent = self.own;
    }
}
