//! A member whose messages are the commands of a replica. It checks them as they are applied.

use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::sync::{Condvar, Mutex};

use decury::{Replica, ReplicaOptions, StateMachine};

use super::decury::{bye, start_node};
use super::{HEAD, Outcome, Sink, begin, end, wall_clock};
use crate::options::BenchRun;

/// The deliveries belong to the member, and not to the state that members pass to each other.
static SINK: Mutex<Option<Outcome<Sink>>> = Mutex::new(None);
static ENDED: Condvar = Condvar::new();

struct Checker(Vec<u8>);

impl StateMachine for Checker {
    /// The head of a message, and its padding.
    type Command = ([u8; HEAD], String);
    type Output = ();

    fn apply(&mut self, (head, padding): Self::Command) {
        self.0.clear();
        self.0.extend(head.iter().chain(padding.as_bytes()));
        let Ok(mut place) = SINK.lock() else { return };
        if let Some(Ok(sink)) = &mut *place {
            match sink.take(&self.0, None, None) {
                Ok(()) if sink.open > 0 => return,
                Ok(()) => {}
                Err(error) => *place = Some(Err(error)),
            }
            ENDED.notify_all();
        }
    }

    fn save(&self, _to: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn load(_from: &mut dyn Read) -> io::Result<Checker> {
        Ok(Checker(Vec::new()))
    }
}

pub(super) fn live(me: usize, run: &BenchRun) -> Outcome<()> {
    let lock = || SINK.lock().map_err(|error| error.to_string());
    *lock()? = Some(Ok(Sink::new(me, run, wall_clock())));
    let (node, voters) =
        (start_node(me, run.multicast)?, (0..run.members).map(|member| format!("m{member}")));
    let replica =
        Replica::start(&node, "bench", ReplicaOptions::new(voters).open_to_all(), Checker(Vec::new()))?;
    replica.read(|_| ()).wait()?;
    let ((mut source, sink), mut open) = (begin(me, run)?, VecDeque::new());
    let mut command = ([0; HEAD], String::from_utf8(sink.padding)?);
    while let Some(message) = source.next() {
        command.0.copy_from_slice(&message[..HEAD]);
        open.push_back(replica.submit(&command));
        if open.len() as u64 >= run.window.unwrap_or(256) {
            open.pop_front().map(|call| call.wait()).transpose()?;
        }
    }
    open.into_iter().try_for_each(|call| call.wait())?;
    let place = ENDED.wait_while(lock()?, |place| matches!(place, Some(Ok(sink)) if sink.open > 0));
    let sink = place.map_err(|error| error.to_string())?.take().ok_or("no deliveries")??;
    end(sink, bye(&node, source.sent))
}
