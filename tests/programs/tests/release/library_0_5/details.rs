//! The types that an endpoint's `order_state` returns, by their documented paths. `library_0_4` names their fields and traits.

use decury::details::{OrderState, Priority, QueuedMessage};
use decury::{Endpoint, GroupName};

const _: fn(&Endpoint, GroupName) -> Option<OrderState> = Endpoint::order_state;
const _: fn(OrderState) -> Vec<QueuedMessage> = |state| state.queue;
const _: fn(QueuedMessage) -> Option<Priority> = |message| message.agreed;
