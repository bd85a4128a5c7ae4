//! The process of one member: it sends its share of a run's messages, and checks all that it is delivered.

mod decury;
mod nats;
mod replica;
mod tls;

use std::error::Error;
use std::sync::mpsc;
use std::time::{Duration, SystemTime};
use std::{io, thread};

pub(crate) use self::tls::make_certificate;
use super::checks::{DeliveredMessage, DeliveryLog};
use super::event::Counts;
use super::options::{BenchRun, Mode, Via};
use super::witness::{Bye, MemberOutput};
use super::workload::due;

pub(crate) type Outcome<T> = Result<T, Box<dyn Error + Send + Sync>>;

/// The environment variable with the path of the NATS server's certificate.
pub(crate) const CERTIFICATE_VARIABLE: &str = "BENCH_CERTIFICATE";
/// A message has its sender, whether it is the last one, its number (6 bytes) and its time (8 bytes). The rest is padding.
const HEAD: usize = 16;
const PADDING: u8 = b'x';
/// Messages of a burst between two looks at the clock.
const STRIDE: u64 = 64;

/// One part in this many of a run warms it up. `scripts/peers/cpg-member.c` has the same number.
const WARM_UP_ONE_IN: u32 = 5;

/// Returns the time on the clock that all processes share.
pub(crate) fn wall_clock() -> Duration {
    SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// Runs a member until its input ends.
pub(crate) fn live(me: usize, run: &BenchRun) {
    let lived = match run.via {
        Via::Lib => decury::one_by_one(me, run),
        Via::Group => decury::in_a_group(me, run),
        Via::Batches => decury::in_batches(me, run),
        Via::Replica => replica::live(me, run),
        Via::Nats | Via::NatsTls => nats::live(me, run),
        Via::Json | Via::Decury | Via::Mosquitto | Via::Other => Err("that is another program".into()),
    };
    if let Err(error) = lived {
        println!("m{me}: {error}");
    }
}

/// Says that this member is ready, and waits for the start.
fn begin(me: usize, run: &BenchRun) -> Outcome<(Source, Sink)> {
    println!("ready");
    let start = Duration::from_micros(io::stdin().lines().next().ok_or("no start")??.parse()?);
    thread::sleep(start.saturating_sub(wall_clock()));
    let mut message = vec![PADDING; run.size];
    message[0] = me as u8;
    let source = Source { run: *run, me, start, sent: 0, is_over: me >= run.senders(), message };
    Ok((source, Sink::new(me, run, start)))
}

/// Reports, and keeps the member running for the others.
fn end(sink: Sink, bye: Bye) -> Outcome<()> {
    let bye = Bye { received: sink.log.count(), ..bye };
    println!("{}", serde_json::to_string(&MemberOutput { log: sink.log, bye })?);
    io::stdin().lines().next();
    Ok(())
}

/// A member's messages.
struct Source {
    run: BenchRun,
    me: usize,
    start: Duration,
    sent: u64,
    is_over: bool,
    message: Vec<u8>,
}

impl Source {
    /// Returns the next message, when it is due.
    #[inline]
    fn next(&mut self) -> Option<&[u8]> {
        if self.is_over {
            return None;
        }
        self.sent += 1;
        if self.run.mode == Mode::Paced {
            thread::sleep((self.start + due(&self.run, self.me, self.sent)).saturating_sub(wall_clock()));
            self.is_over = self.sent == self.run.pace * self.run.seconds;
            self.message[8..HEAD].copy_from_slice(&(wall_clock().as_nanos() as u64).to_le_bytes());
        } else if self.sent.is_multiple_of(STRIDE) {
            self.is_over = wall_clock() >= self.start + self.run.duration();
        }
        self.message[1] = self.is_over.into();
        self.message[2..8].copy_from_slice(&self.sent.to_le_bytes()[..6]);
        Some(&self.message)
    }

    /// Passes all messages to `send` on another thread, while `read` runs on this one. Returns their number.
    fn beside(
        mut self,
        send: impl FnOnce(&mut Source) -> Outcome<()> + Send + 'static,
        read: impl FnOnce() -> Outcome<()>,
    ) -> Outcome<u64> {
        let (report, sent) = mpsc::channel();
        thread::spawn(move || {
            if let Err(error) = send(&mut self) {
                println!("m{}: {error}", self.me);
            }
            _ = report.send(self.sent);
            // The system counts the context switches only of threads that still exist.
            loop {
                thread::park();
            }
        });
        read()?;
        Ok(sent.recv().map_err(|_| "the sender has panicked")?)
    }
}

/// A member's deliveries.
struct Sink {
    run: BenchRun,
    log: DeliveryLog,
    padding: Vec<u8>,
    /// The number of senders whose last message has not come.
    open: usize,
    /// The end of the warm-up, until that has come.
    warm_at: Option<Duration>,
}

impl Sink {
    fn new(me: usize, run: &BenchRun, start: Duration) -> Sink {
        Sink {
            run: *run,
            log: DeliveryLog::new(me, run),
            padding: vec![PADDING; run.size - HEAD],
            open: run.senders(),
            warm_at: Some(start + run.duration() / WARM_UP_ONE_IN),
        }
    }

    /// Checks a message, and its clock and position if it has them. Without a count, its own number stands in.
    #[inline]
    fn take(
        &mut self,
        message: &[u8],
        seq: Option<u64>,
        order: Option<(&Counts, Option<u64>)>,
    ) -> Outcome<()> {
        let (&[from, is_last, a, b, c, d, e, f], rest) =
            message.split_first_chunk().ok_or("a message is short")?;
        let (stamp, padding) = rest.split_first_chunk().ok_or("a message is short")?;
        let number = u64::from_le_bytes([a, b, c, d, e, f, 0, 0]);
        let (from, seq, number) =
            (from.into(), seq.unwrap_or(number), (padding == self.padding).then_some(number));
        self.log.add(&DeliveredMessage { from, seq, number, order })?;
        self.open -= usize::from(is_last);
        let is_time = self.run.mode == Mode::Paced || self.log.count().is_multiple_of(STRIDE);
        if is_time && self.open > 0 && self.warm_at.take_if(|at| wall_clock() >= *at).is_some() {
            self.log.end_warm_up();
            self.log.note_time(wall_clock());
        }
        if self.run.mode == Mode::Paced {
            self.log.add_latency(
                from,
                wall_clock().saturating_sub(Duration::from_nanos(u64::from_le_bytes(*stamp))),
            );
        }
        if self.open == 0 || self.log.count() == 1 {
            self.log.note_time(wall_clock());
        }
        Ok(())
    }
}
