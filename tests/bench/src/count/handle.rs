//! A real node that is alone in its group.
//!
//! It signs a message every 10 ms of real time, so a slower machine makes more signatures for the same messages. The load
//! therefore runs a second time, with pauses. The difference gives the cost of a signature, and so the counts for a fixed number.

use std::error::Error;
use std::hint::black_box;
use std::thread;
use std::time::Duration;

use decury::{Group, GroupEvent, Node, Order};

use super::{Work, counted};

/// Messages that fit the queues, so that neither call has to wait for the other.
const ROUND: u64 = 1_000;
/// The counts are given for one signature in so many messages.
const SIGNED_TOGETHER: u64 = 500;
/// Adds ten signatures to a round.
const PAUSE: Duration = Duration::from_millis(100);

/// Passes messages of 64 bytes through [`Group::send`] and [`Group::next`]. The unit is one message.
pub(super) fn one_by_one() -> Result<Work, Box<dyn Error>> {
    let node = Node::builder("ann").bind("127.0.0.1:0").start()?;
    let group = node.open("race", Order::Total)?;
    group.next().wait()?;
    pass(&group, 10, Duration::ZERO)?;
    let work = counted(&mut || pass(&group, 200, Duration::ZERO))?;
    counted(&mut || pass(&group, 200, PAUSE))?;
    Ok(Work { signatures: Some(work.units / SIGNED_TOGETHER), ..work })
}

fn pass(group: &Group, rounds: u64, pause: Duration) -> Result<Work, Box<dyn Error>> {
    for _ in 0..rounds {
        thread::sleep(pause);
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
