//! Tests groups of endpoints in virtual time.

#![allow(clippy::unwrap_used, reason = "a test may")]

mod age;
mod authorship;
mod crowd;
mod flood;
mod flow;
mod forged;
mod founding;
mod held_messages;
mod history;
mod joining_and_leaving;
mod known_faults;
mod labels;
mod late_history;
mod net;
mod order_state;
mod private;
mod regressions;
mod sealed;
mod secret;
mod stale_peers;
mod stalled;
mod versions;
