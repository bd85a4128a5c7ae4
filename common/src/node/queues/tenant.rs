//! A protocol that uses a group on the node's own thread, without the queues in between.

use std::fmt::Debug;
use std::task::Waker;

use crate::base::id::{Incarnation, UserName};
use crate::base::time::Instant;
use crate::endpoint::{Delivery, Endpoint};
use crate::machine::Wakeup;
use crate::node::GroupError;

/// None of these functions may wait. Wakers go to `woken`, because the node's lock is held.
pub(in crate::node) trait Tenant: Debug + Send + Sync {
    fn handle_delivery(&self, now: Instant, endpoint: &Endpoint, delivery: Delivery);

    fn handle_direct(&self, now: Instant, endpoint: &Endpoint, from: (UserName, Incarnation), message: &[u8]);

    /// Acts and sends. Its private messages begin with `tag`.
    fn turn(&self, now: Instant, endpoint: &mut Endpoint, tag: &[u8], woken: &mut Vec<Waker>);

    fn poll_timeout(&self) -> Wakeup;

    /// Whether the node should leave the group.
    fn has_ended(&self) -> bool;

    /// Handles that the node no longer serves the group.
    fn handle_end(&self, error: &GroupError, woken: &mut Vec<Waker>);
}
