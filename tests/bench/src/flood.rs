//! Measures a node under a flood of random, repeated, changed and cut datagrams, while another one talks to it.
//!
//! The attacker is a peer with an open session, so that its copies reach the replay window and the cipher. The tracker
//! gets the same bytes as streams.

use std::error::Error;
use std::io::Write as _;
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use decury::base::rng::Rng;
use decury::{Config, Endpoint, Machine as _};
use serde_json::Value;

use super::process::{BenchDir, BenchTracker, Programs};
use super::talk::{MessageLatencies, TalkingNode};

/// Number of bursts, each with one stream.
const BURSTS: u32 = 10_000;
/// Number of datagrams in a burst. The node's socket has room for all of them.
const BURST: u32 = 100;
/// Time between two bursts.
const PACE: Duration = Duration::from_millis(1);

/// Measures one flood. The error says why there are no figures.
pub(crate) fn measure(programs: &Programs) -> Result<(), String> {
    let (tracker, scratch) = (BenchTracker::start(programs)?, BenchDir::new()?);
    let start = |name| TalkingNode::start(programs, &tracker, name, &scratch);
    let (mut ann, bob) = (start("ann")?, start("bob")?);
    let ready = bob.wait(|event| event["event"] == "ready")?;
    let victim = ready["udp"].as_str().and_then(|udp| udp.parse().ok()).ok_or("the node has no address")?;
    let before = MessageLatencies::undisturbed(&mut ann, &bob)?;

    let (began, cpu, streams_to) = (Instant::now(), bob.process.cpu(), tracker.address.clone());
    let attacker = thread::spawn(move || flood(victim, &streams_to).map_err(|error| error.to_string()));
    let mut during = MessageLatencies::default();
    let is_harmless = |event: &Value| event["from"] == "ann" || event["kind"] == "stranger";
    let last = during.talk(&mut ann, &bob, |event| attacker.is_finished() || !is_harmless(event))?;
    attacker.join().map_err(|_| "the attacker has failed")??;
    if !is_harmless(&last) {
        return Err(format!("the flood has caused {last}"));
    }

    let seconds = began.elapsed().as_secs_f64();
    let load = 100.0 * (bob.process.cpu() - cpu).as_secs_f64() / seconds;
    println!("{} datagrams and {BURSTS} streams in {seconds:.1} s", BURSTS * BURST);
    println!("node: {load:.0} % of a core, {} MiB of memory at most", bob.process.peak_kib() / 1024);
    println!("tracker: {} MiB of memory at most", tracker.process.peak_kib() / 1024);
    during.compare(before);
    Ok(())
}

fn flood(victim: SocketAddr, tracker: &str) -> Result<(), Box<dyn Error>> {
    let socket = UdpSocket::bind("127.0.0.1:0")?;
    socket.connect(victim)?;
    socket.set_nonblocking(true)?;
    let (began, mut rng) = (Instant::now(), Rng::from_seed(1));
    let mut peer = Endpoint::new(Config::new("eve".parse()?, [1; 32]), decury::Instant::ZERO);
    peer.add_peer(decury::Instant::ZERO, victim);
    let (mut capture, mut buffer) = (Vec::new(), [0; 2_048]);
    for burst in 1..=BURSTS {
        let now = decury::Instant::ZERO + began.elapsed();
        while let Ok(length) = socket.recv(&mut buffer) {
            peer.handle_datagram(now, victim, &mut buffer[..length]);
        }
        peer.handle_timeout(now);
        while let Some(transmit) = peer.poll_transmit(now) {
            for datagram in transmit.datagrams().filter(|_| transmit.to == victim) {
                socket.send(datagram)?;
                capture.push(datagram.to_vec());
            }
        }
        for _ in 0..BURST {
            socket.send(&hostile(&mut rng, &capture))?;
        }
        // The tracker may close the connection first.
        _ = TcpStream::connect(tracker)?.write_all(&hostile(&mut rng, &capture));
        thread::sleep((PACE * burst).saturating_sub(began.elapsed()));
    }
    peer.find("bob".parse()?).map(drop).ok_or_else(|| "the attacker has had no session".into())
}

/// Returns a captured datagram as it is, changed or cut, or random bytes.
fn hostile(rng: &mut Rng, capture: &[Vec<u8>]) -> Vec<u8> {
    let mut bytes = capture.get(rng.below(capture.len() as u64) as usize).cloned().unwrap_or(vec![0]);
    let at = rng.below(bytes.len() as u64) as usize;
    match rng.below(4) {
        0 => {}
        1 => bytes[at] ^= 1 << rng.below(8),
        2 => bytes.truncate(at),
        _ => bytes = (0..rng.below(180)).flat_map(|_| rng.bits().to_le_bytes()).collect(),
    }
    bytes
}
