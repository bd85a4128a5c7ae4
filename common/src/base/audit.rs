//! Checks of each layer's invariants. The simulator runs them after each step; programs never do.

use thiserror::Error;

/// An invariant that does not hold, in the words of its page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("{0}")]
pub struct BrokenInvariant(pub &'static str);

/// The result of an audit.
pub type Audited = Result<(), BrokenInvariant>;

/// Checks an invariant of one state.
pub fn holds(is_true: bool, invariant: &'static str) -> Audited {
    if is_true { Ok(()) } else { Err(BrokenInvariant(invariant)) }
}

/// The values that the last audit of a state has seen, for invariants about its changes.
///
/// Values are told apart by the order of the calls, so every audit of the state must make the same calls.
#[derive(Clone, Debug, Default)]
pub struct Trend {
    seen: Vec<Option<(u64, u128)>>,
    next: usize,
}

impl Trend {
    /// Begins the next audit.
    pub fn rewind(&mut self) -> &mut Trend {
        self.next = 0;
        self
    }

    /// Checks that a value never falls. `None` skips this audit.
    pub fn rises(&mut self, value: Option<u128>, invariant: &'static str) -> Audited {
        let seen = self.slot();
        let Some(value) = value else { return Ok(()) };
        holds(seen.replace((0, value)).is_none_or(|(_, former)| former <= value), invariant)
    }

    /// Checks that a value stays the same as long as its key does. `None` forgets both.
    pub fn stays(&mut self, keyed: Option<(u64, u128)>, invariant: &'static str) -> Audited {
        let former = std::mem::replace(self.slot(), keyed);
        holds(former.zip(keyed).is_none_or(|(former, now)| former.0 != now.0 || former == now), invariant)
    }

    fn slot(&mut self) -> &mut Option<(u64, u128)> {
        if self.next == self.seen.len() {
            self.seen.push(None);
        }
        self.next += 1;
        &mut self.seen[self.next - 1]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_that_falls_is_found_across_a_gap() {
        let mut trend = Trend::default();
        let audits = [Some(2), Some(2), None, Some(1)].map(|value| trend.rewind().rises(value, "").is_ok());
        assert_eq!(audits, [true, true, true, false]);
    }

    #[test]
    fn a_value_may_change_only_with_its_key() {
        let mut trend = Trend::default();
        let values = [Some((1, 5)), Some((2, 6)), None, Some((2, 7)), Some((2, 8))];
        assert_eq!(
            values.map(|keyed| trend.rewind().stays(keyed, "").is_ok()),
            [true, true, true, true, false]
        );
    }
}
