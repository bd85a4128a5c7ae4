//! The outputs of the latest commands with ids, so that a repeat can get the first result.

use bytes::Bytes;

use super::limits::OUTPUTS_BYTES;
use super::packed::{Caller, CommandId};
use crate::base::recent::Recent;

/// Each caller's last number, and its saved output.
#[derive(Clone, Debug)]
pub(super) struct Outputs {
    latest: Recent<Caller, (u64, Bytes)>,
    count: usize,
    count_max: usize,
    bytes: usize,
}

impl Outputs {
    pub(super) fn new(count_max: usize) -> Outputs {
        Outputs { latest: Recent::new(usize::MAX), count: 0, count_max, bytes: 0 }
    }

    pub(super) fn insert(&mut self, CommandId { caller, number }: CommandId, output: Bytes) {
        // It would push all others out, and then itself.
        if output.len() > OUTPUTS_BYTES {
            return;
        }
        self.remove(caller);
        self.count += 1;
        self.bytes += output.len();
        self.latest.insert(caller, (number, output));
        while self.count > self.count_max || self.bytes > OUTPUTS_BYTES {
            let Some((&oldest, _)) = self.latest.oldest_first().next() else { break };
            self.remove(oldest);
        }
    }

    fn remove(&mut self, caller: Caller) {
        if let Some((_, output)) = self.latest.remove(&caller) {
            self.count -= 1;
            self.bytes -= output.len();
        }
    }

    pub(super) fn get(&self, id: CommandId) -> Option<&[u8]> {
        let (number, output) = self.latest.get(&id.caller)?;
        (*number == id.number).then_some(output)
    }

    pub(super) fn oldest_first(&self) -> Vec<(CommandId, Bytes)> {
        let outputs = self.latest.oldest_first();
        outputs
            .map(|(&caller, (number, output))| (CommandId { caller, number: *number }, output.clone()))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_outputs_make_room() {
        let id = |caller: &str| CommandId::new(caller, 1);
        let mut outputs = Outputs::new(3);
        for (caller, size) in
            [("a", 1), ("b", 1), ("c", OUTPUTS_BYTES - 2), ("d", 2), ("e", OUTPUTS_BYTES + 1)]
        {
            outputs.insert(id(caller), vec![0; size].into());
        }
        let kept = ["a", "b", "c", "d", "e"].map(|caller| outputs.get(id(caller)).is_some());
        assert_eq!(kept, [false, false, true, true, false]);
        assert_eq!(outputs.get(CommandId::new("d", 0)), None);
    }
}
