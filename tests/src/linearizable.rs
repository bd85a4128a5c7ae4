//! Registers as a replicated state machine, and the verdict on a history of their use.

#[cfg(feature = "porcupine")]
mod porcupine;

use std::collections::BTreeMap;
use std::io::{self, Read, Write};

use decury::{CommandStamp, StateMachine};
use serde::{Deserialize, Serialize};

/// Writes a value that no other command writes, and returns the register's former one. Registers begin with 0.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Swap {
    /// The register.
    pub register: u8,
    /// The value.
    pub value: u64,
    /// Text that only adds size.
    pub padding: String,
}

/// Registers that remember all their values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registers {
    /// Every write so far: the register and the value.
    pub writes: Vec<(u8, u64)>,
    /// The index and the time, in microseconds, of each command.
    pub stamps: Vec<(u64, u64)>,
    /// Text that only adds size.
    pub padding: String,
}

impl Registers {
    /// Returns a register's value.
    pub fn get(&self, register: u8) -> u64 {
        value_after(&self.writes, register)
    }
}

fn value_after(writes: &[(u8, u64)], register: u8) -> u64 {
    writes.iter().rfind(|write| write.0 == register).map_or(0, |write| write.1)
}

impl StateMachine for Registers {
    type Command = Swap;
    type Output = u64;

    fn apply(&mut self, Swap { register, value, .. }: Swap) -> u64 {
        let former = self.get(register);
        self.writes.push((register, value));
        former
    }

    fn before_apply(&mut self, stamp: CommandStamp) {
        self.stamps.push((stamp.index, stamp.time.as_micros() as u64));
    }

    fn save_output(&self, output: &u64) -> Option<Vec<u8>> {
        postcard::to_stdvec(output).ok()
    }

    fn load_output(&self, saved: &[u8]) -> Option<u64> {
        postcard::from_bytes(saved).ok()
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        postcard::to_io(self, to).map(drop).map_err(io::Error::other)
    }

    fn load(from: &mut dyn Read) -> io::Result<Registers> {
        let mut bytes = Vec::new();
        from.read_to_end(&mut bytes)?;
        postcard::from_bytes(&bytes).map_err(io::Error::other)
    }
}

/// The end of a call, as its caller saw it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Seen {
    /// At this time, it returned this value.
    Value(i64, u64),
    /// It said that it has no effect.
    Refused,
    /// It did not know, or its process died.
    Unknown,
}

/// A read or a swap. Times are in microseconds, on a clock that all callers share.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Called {
    /// The register.
    pub register: u8,
    /// The value of a swap.
    pub written: Option<u64>,
    /// The time of the call.
    pub at: i64,
    /// Its end.
    pub seen: Seen,
}

/// A call that has taken effect on a register.
#[derive(Clone, Copy, Debug)]
struct Access {
    called: i64,
    returned: i64,
    seen: u64,
    written: Option<u64>,
}

/// Whether the calls of one register are linearizable.
///
/// Values are unique and each swap returns the former one, so only one order can fit: for each value its reads, then
/// the swap that replaces it. In that order, no call may have returned before an earlier one began.
fn is_linearizable(accesses: &[Access]) -> bool {
    let mut by_value: BTreeMap<u64, Vec<Access>> = BTreeMap::new();
    for &access in accesses {
        by_value.entry(access.seen).or_default().push(access);
    }
    let mut value = 0;
    let mut now = i64::MIN;
    while let Some(mut seeing) = by_value.remove(&value) {
        seeing.sort_by_key(|access| (access.written.is_some(), access.called));
        for access in seeing {
            if access.seen != value || access.returned < now {
                return false;
            }
            now = now.max(access.called);
            value = access.written.unwrap_or(value);
        }
    }
    by_value.is_empty()
}

/// Checks that the calls are linearizable, and that `writes` has every acknowledged swap once and no refused one.
///
/// A swap with an unknown end may take effect at any later time, or never. `writes` says which, so that the checker need
/// not try all combinations. A wrong hint can only make it refuse a history.
pub fn judge(calls: &[Called], writes: &[(u8, u64)]) -> Result<(), String> {
    let places: BTreeMap<u64, usize> = writes.iter().enumerate().map(|(at, write)| (write.1, at)).collect();
    let mut registers: BTreeMap<u8, Vec<Access>> = BTreeMap::new();
    for &Called { register, written, at, seen } in calls {
        let (returned, seen) = match (seen, written.and_then(|value| places.get(&value))) {
            (Seen::Value(at, value), _) => (at, value),
            (Seen::Unknown, Some(&place)) => (i64::MAX, value_after(&writes[..place], register)),
            (Seen::Unknown | Seen::Refused, _) => continue,
        };
        registers.entry(register).or_default().push(Access { called: at, returned, seen, written });
    }
    for (register, accesses) in &registers {
        let verdict = is_linearizable(accesses);
        #[cfg(feature = "porcupine")]
        assert_eq!(verdict, porcupine::accepts(accesses), "the checkers disagree on {accesses:?}");
        if !verdict {
            return Err(format!("the {} calls of register {register} are not linearizable", accesses.len()));
        }
    }
    let is_wrong = |call: &&Called| match (call.seen, call.written.map(|value| places.contains_key(&value))) {
        (Seen::Value(..), Some(is_there)) => !is_there,
        (Seen::Refused, Some(is_there)) => is_there,
        _ => false,
    };
    match calls.iter().find(is_wrong) {
        Some(call) => Err(format!("the state contradicts {call:?}")),
        None if places.len() < writes.len() => Err("a command was applied twice".to_owned()),
        None => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn call(written: Option<u64>, at: i64, seen: Seen) -> Called {
        Called { register: 0, written, at, seen }
    }

    #[test]
    fn stale_reads_lost_writes_and_effects_of_refused_ones_are_found() {
        let (first, writes) = (call(Some(7), 0, Seen::Value(10, 0)), [(0, 7)]);
        assert_eq!(judge(&[first, call(None, 5, Seen::Value(15, 0))], &writes), Ok(()));
        assert!(judge(&[first, call(None, 11, Seen::Value(15, 0))], &writes).is_err());
        assert!(judge(&[first], &[]).is_err());
        assert!(judge(&[first], &[(0, 7), (0, 7)]).is_err());
        assert!(judge(&[call(Some(7), 0, Seen::Refused)], &writes).is_err());
        let (unknown, read) = (call(Some(7), 0, Seen::Unknown), call(None, 50, Seen::Value(60, 7)));
        assert_eq!((judge(&[unknown, read], &writes), judge(&[unknown], &[])), (Ok(()), Ok(())));
        assert!(judge(&[unknown, read], &[]).is_err());
    }
}
