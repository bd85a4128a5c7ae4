//! Checks what the members deliver: nothing may be missing, duplicated, changed or out of order.
//!
//! Each message is checked when it is delivered, and the members are compared with each other at the end.

use std::time::Duration;

use decury::base::limits::MEMBERS_MAX;
use hdrhistogram::Histogram;
use serde::{Deserialize, Serialize};

use super::event::Counts;
use super::options::{BenchOrder, BenchRun, Via};

/// Number of significant digits kept of latencies.
const DIGITS: u8 = 3;

/// A message, as a member delivers it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct DeliveredMessage<'a> {
    pub(crate) from: usize,
    /// The sender's sequence number.
    pub(crate) seq: u64,
    /// The number in the message's text, if the text is unchanged.
    pub(crate) number: Option<u64>,
    /// Its vector clock, and in total and safe order its position. Later messages of a batch have neither.
    pub(crate) order: Option<(&'a Counts, Option<u64>)>,
}

/// All messages that one member has delivered.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct DeliveryLog {
    pub(crate) me: usize,
    order: BenchOrder,
    counts: Counts,
    count: u64,
    /// A hash of the messages' senders, in the order of delivery. Each sender's messages come in sequence, so it
    /// identifies the whole sequence.
    sequence: u64,
    /// The times of the first and the last delivery, in nanoseconds from any origin.
    span: Option<(u64, u64)>,
    /// The number of deliveries before the first of these, which have warmed the members up.
    #[serde(default)]
    unmeasured: u64,
    /// Latencies of other members' messages, in nanoseconds.
    latencies: Vec<u64>,
}

impl DeliveryLog {
    pub(crate) fn new(me: usize, run: &BenchRun) -> DeliveryLog {
        let order = match run.via {
            Via::Nats | Via::NatsTls | Via::Mosquitto => BenchOrder::Fifo,
            Via::Replica => BenchOrder::Safe,
            Via::Json | Via::Decury | Via::Lib | Via::Group | Via::Batches | Via::Other => run.order,
        };
        DeliveryLog {
            me,
            order,
            counts: Counts::default(),
            count: 0,
            sequence: 0,
            span: None,
            unmeasured: 0,
            latencies: Vec::new(),
        }
    }

    /// Takes a message. The error says what is wrong with it.
    #[inline]
    pub(crate) fn add(&mut self, message: &DeliveredMessage<'_>) -> Result<(), String> {
        self.check(message)?;
        self.counts[message.from] = message.seq;
        self.count += 1;
        self.sequence =
            (self.sequence.rotate_left(5) ^ (message.from as u64 + 1)).wrapping_mul(0x517c_c1b7_2722_0a95);
        Ok(())
    }

    /// Notes the time of a delivery. The first and the last one count.
    pub(crate) fn note_time(&mut self, at: Duration) {
        let at = at.as_nanos() as u64;
        self.span.get_or_insert((at, at)).1 = at;
    }

    /// Forgets what has been measured before the last delivery.
    pub(crate) fn end_warm_up(&mut self) {
        self.unmeasured = self.count.saturating_sub(1);
        self.span = None;
        self.latencies.clear();
    }

    pub(crate) fn add_latency(&mut self, from: usize, latency: Duration) {
        self.latencies.extend((from != self.me).then_some(latency.as_nanos() as u64));
    }

    #[inline]
    fn check(
        &self,
        &DeliveredMessage { from, seq, number, order }: &DeliveredMessage<'_>,
    ) -> Result<(), String> {
        let before = *self.counts.get(from).ok_or("a message has no sender")?;
        if seq != before + 1 {
            return Err(format!("message {seq} of m{from} comes after {before}"));
        }
        if number != Some(seq) {
            return Err(format!("message {seq} of m{from} is not as it was sent"));
        }
        let Some((clock, position)) = order.filter(|_| self.order != BenchOrder::Fifo) else { return Ok(()) };
        if clock[from] != seq {
            return Err(format!(
                "message {seq} of m{from} has {} as its own entry in its clock",
                clock[from]
            ));
        }
        let early = (0..MEMBERS_MAX).find(|&other| other != from && clock[other] > self.counts[other]);
        if let Some(other) = early {
            let (needs, has) = (clock[other], self.counts[other]);
            return Err(format!("message {seq} of m{from} needs {needs} of m{other}, but comes after {has}"));
        }
        let expected = self.count + 1;
        if self.order.is_one_sequence() && position != Some(expected) {
            let position = position.map_or("none".to_owned(), |position| position.to_string());
            return Err(format!("message {seq} of m{from} has position {position} in place of {expected}"));
        }
        Ok(())
    }

    /// Number of messages delivered.
    pub(crate) fn count(&self) -> u64 {
        self.count
    }

    /// Number of one sender's messages delivered.
    pub(crate) fn count_of(&self, sender: usize) -> u64 {
        self.counts[sender]
    }

    /// Deliveries per second, from the first one to the last.
    pub(crate) fn per_second(&self) -> f64 {
        let nanos = self.span.map_or(0, |(first, last)| last - first);
        self.count.saturating_sub(self.unmeasured + 1) as f64 * 1e9 / nanos.max(1) as f64
    }
}

/// Compares what the members have delivered at the end of a run.
///
/// `sent` has the number of messages that each member sent. The error says what is wrong.
pub(crate) fn compare(logs: &[DeliveryLog], sent: &[u64]) -> Result<(), String> {
    for member in logs {
        for (from, (&delivered, &sent)) in member.counts.iter().zip(sent).enumerate() {
            if delivered != sent {
                return Err(format!("m{} has {delivered} of {sent} messages of m{from}", member.me));
            }
        }
    }
    let Some((first, others)) = logs.split_first().filter(|(first, _)| first.order.is_one_sequence()) else {
        return Ok(());
    };
    match others.iter().find(|other| other.sequence != first.sequence) {
        Some(other) => Err(format!("m{} and m{} have different sequences", first.me, other.me)),
        None => Ok(()),
    }
}

/// The latencies of all members together.
pub(crate) fn latencies(logs: &[DeliveryLog]) -> Result<Histogram<u64>, String> {
    let mut all = Histogram::new(DIGITS).map_err(|error| error.to_string())?;
    for &latency in logs.iter().flat_map(|member| &member.latencies) {
        all.record(latency).map_err(|error| error.to_string())?;
    }
    Ok(all)
}

#[cfg(test)]
mod tests {
    use super::super::options::{Mode, Senders};
    use super::*;

    fn run(order: BenchOrder) -> BenchRun {
        let (members, size, seconds, pace) = (3, 64, 1, 100);
        let (via, senders, mode) = (Via::Json, Senders::All, Mode::Burst);
        BenchRun {
            via,
            window: None,
            loss: None,
            rate: None,
            multicast: false,
            members,
            order,
            size,
            senders,
            mode,
            seconds,
            pace,
        }
    }

    /// A message's sender, its sequence number, and its clock's entries for other members.
    type ShortMessage<'a> = (usize, u64, &'a [(usize, u64)]);

    fn add(order: BenchOrder, me: usize, messages: &[ShortMessage<'_>]) -> Result<DeliveryLog, String> {
        let mut log = DeliveryLog::new(me, &run(order));
        for (index, &(from, seq, deps)) in messages.iter().enumerate() {
            let mut clock = Counts::default();
            clock[from] = seq;
            deps.iter().for_each(|&(member, count)| clock[member] = count);
            let position = Some(index as u64 + 1);
            log.add(&DeliveredMessage { from, seq, number: Some(seq), order: Some((&clock, position)) })?;
        }
        Ok(log)
    }

    #[test]
    fn gaps_repetitions_and_swaps_are_found_at_once() {
        for wrong in [&[1, 3][..], &[1, 1], &[2, 1]] {
            let messages: Vec<_> = wrong.iter().map(|&seq| (0, seq, &[][..])).collect();
            assert!(add(BenchOrder::Fifo, 1, &messages).is_err(), "{wrong:?}");
        }
        assert!(add(BenchOrder::Fifo, 1, &[(0, 1, &[]), (2, 1, &[]), (0, 2, &[])]).is_ok());
    }

    #[test]
    fn an_answer_before_its_question_is_found() {
        let (question, answer) = ((0, 1, &[][..]), (2, 1, &[(0, 1)][..]));
        assert!(add(BenchOrder::Causal, 1, &[question, answer]).is_ok());
        assert!(add(BenchOrder::Causal, 1, &[answer, question]).unwrap_err().contains("needs 1 of m0"));
        assert!(add(BenchOrder::Fifo, 1, &[answer, question]).is_ok());
    }

    #[test]
    fn a_changed_text_a_wrong_clock_and_a_wrong_position_are_found() {
        let mut clock = Counts::default();
        clock[0] = 1;
        let good = DeliveredMessage { from: 0, seq: 1, number: Some(1), order: Some((&clock, Some(1))) };
        let add = |message| DeliveryLog::new(1, &run(BenchOrder::Total)).add(&message);
        assert!(add(good).is_ok());
        assert!(add(DeliveredMessage { number: None, ..good }).is_err());
        assert!(add(DeliveredMessage { order: Some((&[0; MEMBERS_MAX], Some(1))), ..good }).is_err());
        assert!(add(DeliveredMessage { order: Some((&clock, Some(2))), ..good }).is_err());
        assert!(add(DeliveredMessage { order: Some((&clock, None)), ..good }).is_err());
    }

    #[test]
    fn messages_missing_at_the_end_are_found() {
        let log = [add(BenchOrder::Fifo, 0, &[(0, 1, &[])]).unwrap()];
        assert!(compare(&log, &[1, 0, 0]).is_ok());
        assert_eq!(compare(&log, &[1, 2, 0]).unwrap_err(), "m0 has 0 of 2 messages of m1");
    }

    #[test]
    fn different_sequences_are_found() {
        let both = |order| {
            let one = add(order, 0, &[(0, 1, &[]), (1, 1, &[])]).unwrap();
            let other = add(order, 1, &[(1, 1, &[]), (0, 1, &[])]).unwrap();
            compare(&[one, other], &[1, 1])
        };
        assert!(both(BenchOrder::Causal).is_ok());
        assert_eq!(both(BenchOrder::Total).unwrap_err(), "m0 and m1 have different sequences");
    }
}
