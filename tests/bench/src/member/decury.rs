//! A member that uses the library's public calls: one for each message, or those for batches.

use decury::base::id::MemberId;
use decury::{Event, GroupEvent, Message, Node, VectorClock};

use super::{Outcome, Source, begin, end};
use crate::event::Counts;
use crate::hosts::address;
use crate::options::{BenchRun, Mode};
use crate::witness::Bye;

/// Bytes of the messages in one call of `send_all`.
const CALL_BYTES: usize = 32 * 1024;

/// Starts a member's node, which finds the others through the first one.
pub(super) fn start_node(me: usize, multicast: bool) -> Result<Node, decury::Error> {
    let node = Node::builder(&format!("m{me}")).bind("0.0.0.0:7401");
    let node = if multicast { node.multicast() } else { node };
    if me == 0 { node } else { node.peer(&format!("{}:7401", address(0))) }.start()
}

pub(super) fn bye(node: &Node, sent: u64) -> Bye {
    let stats = node.stats();
    Bye { sent, received: 0, datagrams: stats.datagrams_sent, retransmitted: stats.data_repeated }
}

#[inline]
fn read_clock(clock: &VectorClock, counts: &mut Counts) {
    clock.iter().for_each(|(name, count)| counts[usize::from(name.as_str().as_bytes()[1] - b'0')] = count);
}

/// Checks a message. Its clock and position are checked as often as those of batches, so that all calls get the same work.
#[inline]
fn take(sink: &mut super::Sink, message: &Message, last: &mut Option<MemberId>) -> Outcome<()> {
    let (payload, seq) = (&message.payload, Some(message.id.count));
    if last.replace(message.id.sender) == Some(message.id.sender) && message.sent_at.is_none() {
        return sink.take(payload, seq, None);
    }
    let mut counts = Counts::default();
    read_clock(&message.clock, &mut counts);
    sink.take(payload, seq, Some((&counts, message.position)))
}

/// Uses [`Node::send`] and [`Node::next_event`].
pub(super) fn one_by_one(me: usize, run: &BenchRun) -> Outcome<()> {
    let node = start_node(me, run.multicast)?;
    let group = node.join("bench", run.order.kind())?;
    while !matches!(node.next_event()?, Event::Joined { view, .. } | Event::View { view, .. } if view.members.len() == run.members)
    {
    }
    let ((mut source, mut sink), mut last) = (begin(me, run)?, None);
    let mut read = |sink: &mut super::Sink| match node.next_event()? {
        Event::Message(message) => take(sink, &message, &mut last),
        event @ (Event::View { .. } | Event::Suspected { .. }) => Err(format!("{event:?}").into()),
        _ => Ok(()),
    };
    let sent = if let Some(window) = run.window {
        while sink.open > 0 {
            while source.sent - sink.log.count_of(me) < window
                && let Some(message) = source.next()
            {
                node.send(group, message.to_vec())?;
            }
            read(&mut sink)?;
        }
        source.sent
    } else {
        let sender = node.clone();
        let send = move |source: &mut Source| {
            while let Some(message) = source.next() {
                sender.send(group, message.to_vec())?;
            }
            Ok(())
        };
        source.beside(send, || {
            while sink.open > 0 {
                read(&mut sink)?;
            }
            Ok(())
        })?
    };
    end(sink, bye(&node, sent))
}

/// Uses `send` and `next` of a group.
pub(super) fn in_a_group(me: usize, run: &BenchRun) -> Outcome<()> {
    let node = start_node(me, run.multicast)?;
    let group = node.open("bench", run.order.kind())?;
    while !matches!(group.next().wait()?, GroupEvent::View(view) if view.members.len() == run.members) {}
    let ((source, mut sink), sender, mut last) = (begin(me, run)?, group.clone(), None);
    let send = move |source: &mut Source| {
        while let Some(message) = source.next() {
            sender.send(message).wait()?;
        }
        Ok(())
    };
    let sent = source.beside(send, || {
        while sink.open > 0 {
            match group.next().wait()? {
                GroupEvent::Message(message) => take(&mut sink, &message, &mut last)?,
                event @ (GroupEvent::View(_) | GroupEvent::Suspected(_)) => Err(format!("{event:?}"))?,
                _ => {}
            }
        }
        Ok(())
    })?;
    end(sink, bye(&node, sent))
}

/// Uses `send_all` and `next_batch` of a group.
pub(super) fn in_batches(me: usize, run: &BenchRun) -> Outcome<()> {
    let node = start_node(me, run.multicast)?;
    let group = node.open("bench", run.order.kind())?;
    while !matches!(group.next().wait()?, GroupEvent::View(view) if view.members.len() == run.members) {}
    let ((source, mut sink), sender, size) = (begin(me, run)?, group.clone(), run.size);
    let per_call = if run.mode == Mode::Paced { 1 } else { CALL_BYTES.div_ceil(size) };
    let send = move |source: &mut Source| {
        let mut bytes = Vec::new();
        while !source.is_over {
            bytes.clear();
            (0..per_call).for_each(|_| bytes.extend_from_slice(source.next().unwrap_or_default()));
            sender.send_all(&bytes.chunks(size).collect::<Vec<_>>()).wait()?;
        }
        Ok(())
    };
    let sent = source.beside(send, || {
        while sink.open > 0 {
            match group.next_batch().wait()? {
                GroupEvent::Batch(batch) => {
                    let (mut counts, first) = (Counts::default(), batch.id().count);
                    read_clock(batch.clock(), &mut counts);
                    for (seq, message) in (first..).zip(batch.payloads()) {
                        let order = (seq == first).then(|| (&counts, batch.first_position()));
                        sink.take(message, Some(seq), order)?;
                    }
                }
                event @ (GroupEvent::View(_) | GroupEvent::Suspected(_)) => Err(format!("{event:?}"))?,
                _ => {}
            }
        }
        Ok(())
    })?;
    end(sink, bye(&node, sent))
}
