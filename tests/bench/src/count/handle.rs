//! A real node that is alone in its group. Only the turns of its thread differ between runs, and these are few.

use std::error::Error;
use std::hint::black_box;

use decury::{Group, GroupEvent, Node, Order};

use super::{Work, counted};

/// Messages that fit the queues, so that neither call has to wait for the other.
const ROUND: u64 = 1_000;

/// Passes messages of 64 bytes through [`Group::send`] and [`Group::next`]. The unit is one message.
pub(super) fn one_by_one() -> Result<Work, Box<dyn Error>> {
    let node = Node::builder("ann").bind("127.0.0.1:0").start()?;
    let group = node.open("race", Order::Total)?;
    group.next().wait()?;
    pass(&group, 10)?;
    counted(&mut || pass(&group, 200))
}

fn pass(group: &Group, rounds: u64) -> Result<Work, Box<dyn Error>> {
    for _ in 0..rounds {
        for _ in 0..ROUND {
            group.send(&[7; 64]).wait()?;
        }
        for _ in 0..ROUND {
            match group.next().wait()? {
                GroupEvent::Message(message) => _ = black_box(&message),
                event => return Err(format!("{event:?}").into()),
            }
        }
    }
    Ok(Work { units: rounds * ROUND, ..Work::default() })
}
