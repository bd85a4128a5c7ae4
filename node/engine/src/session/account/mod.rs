//! The user's account at the tracker, and the choice of that tracker.

pub(super) mod deletion;
pub(super) mod sign_in;
pub(super) mod tracker_adoption;
pub(super) mod tracker_token;
