//! Types that every layer shares: time, seeded randomness, identities, bounded lists and limits.

pub mod address;
pub mod audit;
pub mod back_off;
pub mod duration;
pub mod id;
pub mod limits;
pub mod list;
pub mod logging;
pub mod member;
pub mod name;
pub mod order;
pub mod payloads;
pub mod protocol_counts;
pub(crate) mod rank_set;
pub mod recent;
pub mod rng;
#[doc(hidden)]
pub mod stamp;
pub mod time;
pub mod user_name;
pub mod version;
