//! The four delivery orders and their names.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use thiserror::Error;

/// A group's delivery order, fixed when the group is created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Order {
    /// Each sender's messages are delivered in the order of sending.
    Fifo,
    /// A message is delivered after everything that its sender had delivered or sent before it.
    #[default]
    Causal,
    /// All members deliver one sequence, in agreement with causal order.
    Total,
    /// As `Total`, and uniform: a message is delivered only when every member is known to hold it and its final
    /// priority.
    Safe,
}

/// Error: the text names none of the four orders.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("an order is one of fifo, causal, total, safe")]
pub struct BadOrder;

impl Order {
    /// The order's name, as users type it.
    pub fn as_str(self) -> &'static str {
        match self {
            Order::Fifo => "fifo",
            Order::Causal => "causal",
            Order::Total => "total",
            Order::Safe => "safe",
        }
    }
}

impl fmt::Display for Order {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for Order {
    type Err = BadOrder;

    fn from_str(text: &str) -> Result<Order, BadOrder> {
        let all = [Order::Fifo, Order::Causal, Order::Total, Order::Safe];
        all.into_iter().find(|order| order.as_str().eq_ignore_ascii_case(text)).ok_or(BadOrder)
    }
}
