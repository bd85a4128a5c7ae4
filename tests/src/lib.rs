//! Tests in virtual time: the simulator, the explorer, and the targets of the fuzzers.

pub mod explore;
pub mod hostile_input;
pub mod linearizable;
pub mod sim;
