//! Observes one member of a run, and reports to the conductor.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::Sender;
use std::time::Instant;

use serde::{Deserialize, Serialize};

use super::checks::{DeliveredMessage, DeliveryLog};
use super::options::BenchRun;
use super::workload::Stamps;

/// A report from one of the run's threads to the conductor.
#[derive(Debug)]
pub(crate) enum WitnessNews {
    /// A member sees all members.
    Together,
    /// A sender has finished: the sender's number, and how many messages it sent.
    Sent(usize, u64),
    /// The run has failed.
    Wrong(String),
    /// A member has ended.
    Ended(Box<MemberOutput>),
}

/// A member's final report.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MemberOutput {
    pub(crate) log: DeliveryLog,
    pub(crate) bye: Bye,
}

/// A member's own figures.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Bye {
    pub(crate) sent: u64,
    pub(crate) received: u64,
    pub(crate) datagrams: u64,
    pub(crate) retransmitted: u64,
}

/// The state that all threads of a run share.
#[derive(Debug)]
pub(crate) struct Shared {
    pub(crate) stamps: Stamps,
    /// Number of deliveries, by member.
    pub(crate) delivered: Vec<AtomicU64>,
    /// Whether the members must leave now.
    pub(crate) over: AtomicBool,
}

/// The observer of one member.
#[derive(Debug)]
pub(crate) struct Witness<'a> {
    pub(crate) me: usize,
    pub(crate) run: &'a BenchRun,
    pub(crate) shared: &'a Shared,
    pub(crate) news: Sender<WitnessNews>,
    together: bool,
    log: DeliveryLog,
}

impl Shared {
    pub(crate) fn new(run: &BenchRun) -> Shared {
        let delivered = (0..run.members).map(|_| AtomicU64::new(0)).collect();
        Shared { stamps: Stamps::new(run), delivered, over: AtomicBool::new(false) }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.over.load(Ordering::Acquire)
    }
}

impl<'a> Witness<'a> {
    pub(crate) fn new(
        me: usize,
        run: &'a BenchRun,
        shared: &'a Shared,
        news: &Sender<WitnessNews>,
    ) -> Witness<'a> {
        let (log, news) = (DeliveryLog::new(me, run), news.clone());
        Witness { me, run, shared, news, together: false, log }
    }

    /// Takes a message that was read at this time. The error says what is wrong with the message.
    pub(crate) fn message(&mut self, at: Instant, message: &DeliveredMessage<'_>) -> Result<(), String> {
        self.log.add(message)?;
        self.log.note_time(at - self.shared.stamps.origin);
        if let Some(latency) = self.shared.stamps.latency(message.from, message.seq, at) {
            self.log.add_latency(message.from, latency);
        }
        self.shared.delivered[self.me].store(self.log.count(), Ordering::Release);
        Ok(())
    }

    /// Takes a view with this many members. The error says what is wrong with the view.
    pub(crate) fn view(&mut self, members: usize) -> Result<(), String> {
        if self.together && !self.shared.is_over() {
            return Err(format!("the group has changed while it was measured: {members} members"));
        }
        if members == self.run.members {
            self.together = true;
            self.report(WitnessNews::Together);
        }
        Ok(())
    }

    /// Reports that the member has ended, successfully or not.
    pub(crate) fn end(self, result: Result<Bye, String>) {
        let Witness { me, log, news, .. } = self;
        _ = news.send(match result {
            Ok(bye) => WitnessNews::Ended(Box::new(MemberOutput { log, bye })),
            Err(why) => WitnessNews::Wrong(format!("m{me}: {why}")),
        });
    }

    /// Sends a report. If the conductor no longer listens, the run has failed already.
    pub(crate) fn report(&self, news: WitnessNews) {
        _ = self.news.send(news);
    }
}
