//! A line in virtual time, over which downloads and a TCP upload run.

use std::collections::BTreeMap;
use std::time::Duration;

use decury::base::rng::Rng;
use decury::base::time::Instant;
use decury_test_support::Bottleneck;

use super::missing::{Missing, Pieces};
use super::requests::Requests;

/// Bytes of a piece on the line, with all headers.
const PIECE_BYTES: usize = 1_200;
/// Timers fire only at multiples of this.
const TICK: Duration = Duration::from_millis(1);

/// The way from a source to the downloads. Their requests have a way of their own, with the same delay and loss.
#[derive(Clone, Copy, Debug)]
pub(super) struct Line {
    pub(super) kbit_per_s: u64,
    pub(super) round_trip: Duration,
    /// The longest wait in the queue.
    pub(super) queue: Duration,
    /// The share of the packets that each direction loses.
    pub(super) loss_percent: u64,
    /// The largest further delay of a packet, by which others overtake it.
    pub(super) jitter: Duration,
    /// The interval at which an access point passes packets on.
    pub(super) release_every: Option<Duration>,
}

impl Line {
    /// Returns a line whose queue holds one round trip. Its only fault is the jitter that any computer adds.
    pub(super) fn new(kbit_per_s: u64, round_trip_ms: u64) -> Line {
        let round_trip = Duration::from_millis(round_trip_ms);
        Line {
            kbit_per_s,
            round_trip,
            queue: round_trip,
            loss_percent: 0,
            jitter: TICK / 3,
            release_every: None,
        }
    }
}

/// Returns the next pieces to request for a source's only download.
pub(super) fn poll(requests: &mut Requests, missing: &mut Missing, now: Instant) -> Option<Pieces> {
    while let Some((_, lost)) = requests.poll_lost(now) {
        missing.lose(lost);
    }
    requests.poll_request(now, 0, missing).or_else(|| Some(requests.poll_probe(now)?.1))
}

/// What a stretch of time has shown.
#[derive(Debug)]
pub(super) struct Outcome {
    /// The part that each download got of what the line can deliver.
    pub(super) shares: Vec<f64>,
    pub(super) tcp_share: f64,
    /// The median wait of a message in the queue.
    pub(super) wait: Duration,
    /// The part of the packets that the queue has dropped.
    pub(super) dropped: f64,
}

enum Event {
    Request(usize, Pieces),
    Piece(usize, u32),
    /// TCP hears what has become of a packet that it sent then.
    Ack {
        sent_at: Instant,
        is_lost: bool,
    },
}

/// An upload with Reno's rules: one more packet in each round trip, and half of them after a loss.
struct Tcp {
    window: f64,
    under_way: u32,
    halved_at: Option<Instant>,
}

/// A line and what runs over it.
pub(super) struct World {
    line: Line,
    bottleneck: Bottleneck,
    rng: Rng,
    now: Instant,
    /// By time, and then by number.
    events: BTreeMap<(Instant, u64), Event>,
    scheduled: u64,
    downloads: Vec<(Requests, Missing)>,
    tcp: Option<Tcp>,
    /// The pieces that each download has got in this stretch, and the packets of TCP.
    pieces: Vec<u32>,
    tcp_packets: u32,
}

impl World {
    pub(super) fn new(line: Line, seed: u64) -> World {
        World {
            line,
            bottleneck: Bottleneck::new(line.kbit_per_s * 1_000, line.queue, line.release_every),
            rng: Rng::from_seed(seed),
            now: Instant::ZERO,
            events: BTreeMap::new(),
            scheduled: 0,
            downloads: Vec::new(),
            tcp: None,
            pieces: Vec::new(),
            tcp_packets: 0,
        }
    }

    /// Changes the line. What is under way still arrives.
    pub(super) fn change(&mut self, line: Line) {
        self.line = line;
        self.bottleneck = Bottleneck::new(line.kbit_per_s * 1_000, line.queue, line.release_every);
    }

    /// Begins the download of an endless file.
    pub(super) fn download(&mut self) {
        let mut missing = Missing::new(0);
        missing.allow(u32::MAX);
        self.downloads.push((Requests::new(self.now, self.line.round_trip, false), missing));
    }

    /// Lets the downloads request everything again, and believe in this round trip.
    pub(super) fn change_source(&mut self, round_trip: Duration) {
        self.events.clear();
        for (requests, missing) in &mut self.downloads {
            requests.cancel(0).into_iter().for_each(|pieces| missing.lose(pieces));
            *requests = Requests::new(self.now, round_trip, true);
        }
    }

    /// Begins an endless upload through the same queue.
    pub(super) fn upload(&mut self) {
        self.tcp = Some(Tcp { window: 10.0, under_way: 0, halved_at: None });
        self.send_tcp();
    }

    /// Lets time pass.
    pub(super) fn run(&mut self, time: Duration) -> Outcome {
        self.pieces = vec![0; self.downloads.len()];
        self.tcp_packets = 0;
        (self.bottleneck.offered, self.bottleneck.dropped) = (0, 0);
        let (end, mut waits) = (self.now + time, Vec::new());
        while self.now < end {
            let tick = self.now + TICK;
            while let Some(entry) = self.events.first_entry().filter(|entry| entry.key().0 <= tick) {
                self.now = entry.key().0;
                let event = entry.remove();
                self.handle(event);
            }
            self.now = tick;
            for download in 0..self.downloads.len() {
                if self.downloads[download].0.timeout(true).is_some_and(|at| at <= tick) {
                    self.send_requests(download);
                }
            }
            waits.push(self.bottleneck.wait(tick.since(Instant::ZERO)));
        }
        waits.sort();
        let bytes = self.line.kbit_per_s as f64
            * 125.0
            * time.as_secs_f64()
            * (1.0 - self.line.loss_percent as f64 / 100.0);
        let share = |packets: u32| f64::from(packets) * PIECE_BYTES as f64 / bytes;
        Outcome {
            shares: self.pieces.iter().copied().map(share).collect(),
            tcp_share: share(self.tcp_packets),
            wait: waits[waits.len() / 2],
            dropped: self.bottleneck.dropped as f64 / self.bottleneck.offered as f64,
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Request(download, pieces) => {
                for number in pieces.numbers() {
                    if let Some(left_at) = self.pass() {
                        self.travel(left_at, Event::Piece(download, number));
                    }
                }
            }
            Event::Piece(download, number) => {
                let (requests, missing) = &mut self.downloads[download];
                let is_new = requests.handle_piece(self.now, 0, number) || missing.find(number);
                self.pieces[download] += u32::from(is_new);
                self.send_requests(download);
            }
            Event::Ack { sent_at, is_lost } => {
                let tcp = self.tcp.as_mut().unwrap();
                tcp.under_way -= 1;
                if !is_lost {
                    self.tcp_packets += 1;
                    tcp.window += if tcp.halved_at.is_none() { 1.0 } else { 1.0 / tcp.window };
                } else if tcp.halved_at < Some(sent_at) {
                    (tcp.window, tcp.halved_at) = ((tcp.window / 2.0).max(2.0), Some(self.now));
                }
                self.send_tcp();
            }
        }
    }

    fn send_requests(&mut self, download: usize) {
        while let (requests, missing) = &mut self.downloads[download]
            && let Some(pieces) = poll(requests, missing, self.now)
        {
            self.travel(self.now, Event::Request(download, pieces));
        }
        assert!(
            self.downloads[download].0.timeout(true) > Some(self.now),
            "the timer would spin, or never fire"
        );
    }

    fn send_tcp(&mut self) {
        while let Some(tcp) = self.tcp.as_mut().filter(|tcp| f64::from(tcp.under_way) < tcp.window) {
            tcp.under_way += 1;
            let left_at = self.pass();
            let heard_at = left_at.unwrap_or(self.now + self.line.queue) + self.line.round_trip;
            self.schedule(heard_at, Event::Ack { sent_at: self.now, is_lost: left_at.is_none() });
        }
    }

    /// Sends a packet through the bottleneck. Returns when it has left.
    fn pass(&mut self) -> Option<Instant> {
        let left_at = self.bottleneck.pass(self.now.since(Instant::ZERO), PIECE_BYTES)?;
        Some(Instant::ZERO + left_at)
    }

    /// Lets a packet travel one way, unless it is lost.
    fn travel(&mut self, from: Instant, event: Event) {
        if !self.rng.chance(self.line.loss_percent, 100) {
            let jitter = self.rng.between(Duration::ZERO, self.line.jitter);
            self.schedule(from + self.line.round_trip / 2 + jitter, event);
        }
    }

    fn schedule(&mut self, at: Instant, event: Event) {
        self.scheduled += 1;
        self.events.insert((at, self.scheduled), event);
    }
}
