//! How this node finds others and is found, and what to say if that fails.

pub(super) mod address_book;
pub(super) mod faults;
pub(super) mod foreign_traffic;
pub(super) mod host_lookup;
pub(super) mod name_conflicts;
pub(super) mod nearby;
pub(super) mod own_addresses;
pub(super) mod peers;
pub(super) mod reachability;
pub(super) mod sleep;
