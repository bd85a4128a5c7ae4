//! The verdict of `porcupine-rs`, an independent checker of linearizability.

use porcupine_rs::{Model, Operation, check_operations};

#[derive(Clone, Debug)]
struct Register;

impl Model for Register {
    type State = u64;
    /// The value that the call saw, and the one that it wrote.
    type Op = (u64, Option<u64>);
    type Metadata = ();

    fn init() -> u64 {
        0
    }

    fn step(state: &u64, &(seen, written): &Self::Op) -> (bool, u64) {
        (seen == *state, written.unwrap_or(*state))
    }
}

pub(super) fn accepts(accesses: &[super::Access]) -> bool {
    let operation = |access: &super::Access| Operation::<Register> {
        client_id: None,
        call_time: access.called,
        return_time: access.returned,
        op: (access.seen, access.written),
        metadata: None,
    };
    check_operations(&accesses.iter().map(operation).collect::<Vec<_>>())
}
