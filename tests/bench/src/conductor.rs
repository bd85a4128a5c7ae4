//! Conducts a run from start to end, and adds up the members' reports.

use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::{Duration, Instant};

use super::checks::{self, DeliveryLog};
use super::figures::{BenchFigures, BenchLatency};
use super::options::BenchRun;
use super::witness::{MemberOutput, Shared, WitnessNews};

/// Longest time for the members to find each other, and for them to end.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);
/// A run fails if nothing is delivered for this long while deliveries are missing.
const STALLED: Duration = Duration::from_secs(15);
/// Interval between checks of the progress.
const LOOK: Duration = Duration::from_millis(10);

pub(crate) struct Conductor<'a> {
    pub(crate) run: &'a BenchRun,
    pub(crate) shared: &'a Shared,
    pub(crate) reports: Receiver<WitnessNews>,
}

impl Conductor<'_> {
    /// Waits until each member sees all members.
    pub(crate) fn assemble(&self) -> Result<(), String> {
        let deadline = Instant::now() + PATIENCE;
        for _ in 0..self.run.members {
            match self.report(deadline)? {
                Some(WitnessNews::Together) => {}
                Some(_) => return Err("a member has ended before it began".to_owned()),
                None => return Err(format!("the members have not found each other in {PATIENCE:?}")),
            }
        }
        Ok(())
    }

    /// Waits until every member has delivered everything; returns each member's number of sent messages.
    pub(crate) fn await_deliveries(&self) -> Result<Vec<u64>, String> {
        let mut sent = vec![0; self.run.members];
        let mut sending = self.run.senders();
        let (mut progress, mut since) = (0, Instant::now());
        loop {
            match self.report(Instant::now() + LOOK)? {
                Some(WitnessNews::Sent(sender, count)) => {
                    sent[sender] = count;
                    sending -= 1;
                }
                Some(_) => return Err("a member has ended while it was measured".to_owned()),
                None => {}
            }
            let delivered = self.shared.delivered.iter().map(|count| count.load(Ordering::Acquire));
            let delivered: Vec<u64> = delivered.collect();
            let total: u64 = sent.iter().sum();
            if sending == 0 && delivered.iter().all(|&count| count >= total) {
                return Ok(sent);
            }
            let sum = delivered.iter().sum();
            if sum != progress {
                (progress, since) = (sum, Instant::now());
            }
            if since.elapsed() > STALLED {
                return Err(format!("nothing is delivered any more: {delivered:?} of {total} messages"));
            }
        }
    }

    /// Waits until all members have ended properly, and returns their reports. They must have been told to end.
    pub(crate) fn await_ends(&self) -> Result<Vec<MemberOutput>, String> {
        let deadline = Instant::now() + PATIENCE;
        let mut outputs = Vec::new();
        while outputs.len() < self.run.members {
            match self.report(deadline)? {
                Some(WitnessNews::Ended(one)) => outputs.push(*one),
                Some(_) => {}
                None => return Err(format!("{} members do not end", self.run.members - outputs.len())),
            }
        }
        outputs.sort_by_key(|one| one.log.me);
        Ok(outputs)
    }

    /// Returns the next report, if there is one before the deadline. The error says what has gone wrong.
    fn report(&self, deadline: Instant) -> Result<Option<WitnessNews>, String> {
        match self.reports.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            Ok(WitnessNews::Wrong(why)) => Err(why),
            Ok(news) => Ok(Some(news)),
            Err(RecvTimeoutError::Timeout) => Ok(None),
            Err(RecvTimeoutError::Disconnected) => Err("no member is left".to_owned()),
        }
    }
}

/// Computes the figures, after checking that the reports are consistent.
pub(crate) fn figures(
    run: &BenchRun,
    sent: &[u64],
    outputs: Vec<MemberOutput>,
    cpu: Duration,
    peak_kib: u64,
) -> Result<BenchFigures, String> {
    let (mut logs, mut datagrams, mut retransmitted) = (Vec::new(), 0, 0);
    for MemberOutput { log: one, bye } in outputs {
        let me = one.me;
        if (bye.sent, bye.received) != (sent[me], one.count()) {
            let (sent, count) = (sent[me], one.count());
            return Err(format!("m{me} says {bye:?}, but has sent {sent} and delivered {count}"));
        }
        datagrams += bye.datagrams;
        retransmitted += bye.retransmitted;
        logs.push(one);
    }
    checks::compare(&logs, sent)?;
    let deliveries: u64 = logs.iter().map(DeliveryLog::count).sum();
    let slowest = logs.iter().map(DeliveryLog::per_second).fold(f64::INFINITY, f64::min);
    Ok(BenchFigures {
        run: *run,
        sent: sent.iter().sum(),
        deliveries,
        deliveries_per_s: slowest,
        latency_us: BenchLatency::of(&checks::latencies(&logs)?),
        cpu_us_per_delivery: cpu.as_secs_f64() * 1e6 / deliveries.max(1) as f64,
        datagrams,
        retransmitted,
        peak_kib,
        wire: None,
    })
}
