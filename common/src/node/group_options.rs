//! The settings of a [`Group`](super::Group).

use std::time::Duration;

use crate::base::id::UserName;
use crate::endpoint::Opening;
use crate::identity::GroupKey;
use crate::node::Error;
use crate::node::queues::Audience;
use crate::order::Order;

/// The settings of a group, for [`Node::open`](crate::Node::open). All members need the same order and key.
///
/// ```
/// use decury::{GroupKey, GroupOptions, Order};
///
/// let key = GroupKey::from_bytes(decury::random_bytes()?);
/// let options = GroupOptions::new(Order::Total).key(key).history(0);
/// # Ok::<(), decury::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct GroupOptions {
    pub(super) opening: Opening,
    voters: Vec<String>,
    leave_if_stuck: Option<Duration>,
}

impl GroupOptions {
    /// Returns the settings of an open group with this order. Any node that reaches a member can join it.
    pub fn new(order: Order) -> GroupOptions {
        let opening = Opening { shows_partitions: true, ..Opening::new(order) };
        GroupOptions { opening, voters: Vec::new(), leave_if_stuck: None }
    }

    /// Closes the group: only nodes with this key can join it, and others do not learn its name.
    ///
    /// Key and order alone identify the group, so each group needs its own. A node with another key is in another group.
    #[must_use]
    pub fn key(mut self, key: GroupKey) -> GroupOptions {
        self.opening.key = Some(key);
        self
    }

    /// Gives new members this many of the last messages, as [`GroupEvent::History`](crate::GroupEvent::History). The
    /// default is also the limit: 100.
    ///
    /// Sides that merge get what they have missed, up to 8,192 messages or 8 MiB. With 0, no message is kept for either.
    #[must_use]
    pub fn history(mut self, messages: usize) -> GroupOptions {
        self.opening.history = Some(messages);
        self
    }

    /// Waits for members for ever. By default, a node that finds none founds the group after about a second.
    #[must_use]
    pub fn never_found(mut self) -> GroupOptions {
        self.opening.may_found = false;
        self
    }

    /// Leaves the group if 512 events are unread here, and none has been read for this time.
    ///
    /// Its calls then fail with [`GroupError::Removed`](crate::GroupError). While a person's messenger is in the view, the
    /// default is ten seconds. Among programs there is none: a member whose application is stuck stops all senders until it
    /// continues.
    #[must_use]
    pub fn leave_if_stuck(mut self, time: Duration) -> GroupOptions {
        self.leave_if_stuck = Some(time);
        self
    }

    /// Names the members of which a [primary](crate::ViewChange::is_primary) view has more than half.
    #[must_use]
    pub fn voters(mut self, names: impl IntoIterator<Item: AsRef<str>>) -> GroupOptions {
        self.voters = names.into_iter().map(|name| name.as_ref().to_owned()).collect();
        self
    }

    /// Returns the voters, sorted and each once.
    pub(super) fn parsed_voters(&self) -> Result<Vec<UserName>, Error> {
        let mut voters = self.voters.iter().map(|name| parse_member(name)).collect::<Result<Vec<_>, _>>()?;
        voters.sort_unstable();
        voters.dedup();
        Ok(voters)
    }

    pub(super) fn audience(&self) -> Result<Audience, Error> {
        Ok(Audience::new(self.parsed_voters()?, self.leave_if_stuck))
    }
}

pub(super) fn parse_member(name: &str) -> Result<UserName, Error> {
    UserName::unmarked_from(name).map_err(|reason| Error::Name { name: name.to_owned(), reason })
}

impl From<Order> for GroupOptions {
    fn from(order: Order) -> GroupOptions {
        GroupOptions::new(order)
    }
}
