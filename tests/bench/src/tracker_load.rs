//! Measures one tracker with many nodes: its cost at rest, its answers, and its durable changes.
//!
//! The nodes are connections of this process that follow the tracker's protocol. Each signs in under its own name and
//! key, has an account, is in a group, and sends its heartbeats.

use std::fmt;
use std::fs::File;
use std::io::{self, Write as _};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use decury::base::id::{GroupId, Incarnation, MemberId, MessageId};
use decury::base::list::List;
use decury::base::member::NamedNode;
use decury::identity::{NodeKeys, UserSecret};
use decury::order::Order;
use decury_tracker::limits::{CONNECTIONS, HEARTBEAT};
use decury_tracker::protocol::mail::LetterPart;
use decury_tracker::protocol::messages::{GroupReport, SignIn, TrackerAnswer, TrackerRequest};
use decury_tracker::tcp::allow_descriptors;
use hdrhistogram::Histogram;
use serde::Serialize;
use socket2::{Domain, Socket, Type};

use super::blocking_client::BlockingClient;
use super::figures::BenchLatency;
use super::options::TrackerBench;
use super::process::{BenchDir, BenchTracker, Programs, stolen};

/// Bytes in each letter, about as many as a typed message has when it is sealed.
const LETTER: usize = 150;
/// Longest wait for an answer.
const PATIENCE: Duration = Duration::from_secs(20);
/// Members of each group.
const MEMBERS: usize = 5;
/// Clients that change something at the same time.
const WRITERS: u64 = 64;
/// Users who get letters. Their mailboxes must not be full before the end.
const RECEIVERS: u64 = 4 * WRITERS;

/// The result, as one JSON object or as lines.
#[derive(Clone, Debug, Serialize)]
struct TrackerFigures {
    nodes: u64,
    sign_ins_per_s: f64,
    /// Share of one core that the tracker uses while the nodes only send heartbeats.
    idle_core_percent: f64,
    peak_mib: u64,
    /// Time from a request to join a group to its answer.
    join_us: Option<BenchLatency>,
    durable_changes_per_s: f64,
    /// Share of one core that the host of a virtual machine has withheld during these changes.
    stolen_core_percent: f64,
    /// Writes to the etcd cluster by as many clients without a tracker.
    bare_writes_per_s: Option<f64>,
    /// How often a program alone can write a block to this disk in sequence, with `fdatasync` after each.
    disk_syncs_per_s: f64,
}

/// Measures a tracker. The error says why there are no figures.
pub(crate) fn measure(programs: &Programs, options: &TrackerBench) -> Result<(), String> {
    let figures = load(programs, options).map_err(|error| error.to_string())?;
    println!("{figures}");
    let Some(path) = &options.json else { return Ok(()) };
    let line = serde_json::to_string(&figures).map_err(|error| error.to_string())?;
    std::fs::write(path, line + "\n")
        .map_err(|error| format!("{} cannot be written: {error}", path.display()))
}

fn load(programs: &Programs, options: &TrackerBench) -> io::Result<TrackerFigures> {
    let nodes = options.nodes;
    let clients = usize::try_from(nodes + WRITERS + RECEIVERS).map_err(io::Error::other)?;
    allow_descriptors(clients);
    let scratch = BenchDir::new().map_err(io::Error::other)?;
    let disk_syncs_per_s = disk_syncs(&scratch)?;
    let data = scratch.path().join("tracker").display().to_string();
    let connections = clients.max(CONNECTIONS).to_string();
    let mut arguments = vec!["--data", &data, "--connections", &connections];
    arguments.extend(options.etcd.iter().flat_map(|url| ["--etcd", url]));
    let tracker = BenchTracker::start_with(programs, &arguments).map_err(io::Error::other)?;

    let began = Instant::now();
    let mut idle = sign_in_all(&tracker, nodes)?;
    let sign_ins_per_s = nodes as f64 / began.elapsed().as_secs_f64();
    form_groups(&mut idle)?;
    let stop = AtomicBool::new(false);
    thread::scope(|threads| {
        let beating = threads.spawn(|| beat(idle, &stop));
        // The sign-ins and their heartbeats settle first.
        thread::sleep(HEARTBEAT);
        let (began, used) = (Instant::now(), tracker.process.cpu());
        thread::sleep(Duration::from_secs(options.seconds));
        let busy = (tracker.process.cpu() - used).as_secs_f64() / began.elapsed().as_secs_f64();
        let measured =
            joins(&tracker, nodes).and_then(|joins| Ok((joins, durable_changes(&tracker, options)?)));
        stop.store(true, Ordering::Relaxed);
        beating.join().map_err(|_| io::Error::other("the heartbeats have panicked"))??;
        let (joins, (durable_changes_per_s, stolen_core_percent)) = measured?;
        let bare_writes_per_s = options.etcd.as_ref().map(|url| bare_writes(url, options)).transpose()?;
        Ok(TrackerFigures {
            nodes,
            sign_ins_per_s,
            idle_core_percent: 100.0 * busy,
            peak_mib: tracker.process.peak_kib() / 1024,
            join_us: BenchLatency::of(&joins),
            durable_changes_per_s,
            stolen_core_percent,
            bare_writes_per_s,
            disk_syncs_per_s,
        })
    })
}

/// Connects from the loopback address with this number, since the tracker's limits are per address.
fn connect(tracker: &BenchTracker, number: u64) -> io::Result<TcpStream> {
    let [.., high, low] = number.to_be_bytes();
    let to: SocketAddr = tracker.address.parse().map_err(io::Error::other)?;
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
    socket.bind(&SocketAddr::from((Ipv4Addr::new(127, 1, high, low), 0)).into())?;
    socket.connect(&to.into())?;
    Ok(socket.into())
}

fn keys(number: u64) -> io::Result<NodeKeys> {
    let mut random = [0; 32];
    random[..8].copy_from_slice(&(number + 1).to_le_bytes());
    let name = format!("user{number}").parse().map_err(io::Error::other)?;
    Ok(NodeKeys::new(&UserSecret::from_bytes(&random), name, random))
}

/// Signs in this many nodes. The first ones send heartbeats meanwhile, so that the usual lease is enough.
fn sign_in_all(tracker: &BenchTracker, nodes: u64) -> io::Result<Vec<BlockingClient>> {
    let (mut clients, mut last_beat) = (Vec::new(), Instant::now());
    for number in 0..nodes {
        clients.push(sign_in(tracker, number)?);
        if last_beat.elapsed() >= HEARTBEAT || number + 1 == nodes {
            last_beat = Instant::now();
            clients.iter_mut().try_for_each(|client| expect(client, TrackerRequest::Heartbeat).map(drop))?;
        }
    }
    Ok(clients)
}

/// Lets each node report that it is in a group with its neighbours.
fn form_groups(nodes: &mut [BlockingClient]) -> io::Result<()> {
    let named = |number| {
        keys(number).map(|keys| NamedNode { name: keys.certificate().name, incarnation: keys.incarnation() })
    };
    for (n, clients) in (0..).zip(nodes.chunks_mut(MEMBERS)) {
        let (group, order) = (format!("group{n}").parse().map_err(io::Error::other)?, Order::Causal);
        let members = (n * MEMBERS as u64..).take(clients.len()).map(named).collect::<io::Result<_>>()?;
        let report = GroupReport { group, id: GroupId::of(group, order), order, members };
        for client in clients {
            expect(client, TrackerRequest::Report(report.clone()))?;
        }
    }
    Ok(())
}

/// Connects the node with this number, and signs it in.
fn sign_in(tracker: &BenchTracker, number: u64) -> io::Result<BlockingClient> {
    let keys = keys(number)?;
    let socket = connect(tracker, number)?;
    socket.set_nodelay(true)?;
    socket.set_read_timeout(Some(PATIENCE))?;
    let mut client = BlockingClient::open(socket, keys.pair().clone(), keys.rng("tracker").bytes())?;
    let addresses = [([127, 0, 0, 1], 9).into()].into_iter().collect();
    let (certificate, incarnation) = (keys.certificate(), keys.incarnation());
    let sign_in = SignIn { certificate, incarnation, is_guest: false, addresses, groups: List::new() };
    expect(&mut client, TrackerRequest::SignIn(Box::new(sign_in)))?;
    Ok(client)
}

fn expect(client: &mut BlockingClient, request: TrackerRequest) -> io::Result<TrackerAnswer> {
    client.ask(request)?.map_err(io::Error::other)
}

/// Sends the heartbeats of all nodes in turn, evenly spread, until it is stopped.
fn beat(mut idle: Vec<BlockingClient>, stop: &AtomicBool) -> io::Result<()> {
    let every = HEARTBEAT / u32::try_from(idle.len().max(1)).unwrap_or(u32::MAX);
    let mut next = Instant::now();
    loop {
        for client in &mut idle {
            if stop.load(Ordering::Relaxed) {
                return Ok(());
            }
            expect(client, TrackerRequest::Heartbeat)?;
            next += every;
            thread::sleep(next.saturating_duration_since(Instant::now()));
        }
    }
}

/// Lets one node join and leave these groups, a hundred a second.
fn joins(tracker: &BenchTracker, nodes: u64) -> io::Result<Histogram<u64>> {
    let mut client = sign_in(tracker, nodes)?;
    let mut times = Histogram::new(3).map_err(io::Error::other)?;
    for n in (0..nodes.div_ceil(MEMBERS as u64)).cycle().take(500) {
        let group = format!("group{n}").parse().map_err(io::Error::other)?;
        let began = Instant::now();
        expect(&mut client, TrackerRequest::Join { group, order: None })?;
        times.record(began.elapsed().as_nanos() as u64).map_err(io::Error::other)?;
        expect(&mut client, TrackerRequest::Leave { group })?;
        thread::sleep(Duration::from_millis(10));
    }
    Ok(times)
}

/// Lets many clients put letters into mailboxes, each after the answer to its last one.
///
/// One thread serves them in turn. With a thread for each, the clients would take half of this machine.
/// Returns the rate of all, and the percentage of a core that the machine's host has withheld meanwhile.
fn durable_changes(tracker: &BenchTracker, options: &TrackerBench) -> io::Result<(f64, f64)> {
    let first = options.nodes + 1;
    let writers = (first..first + WRITERS).map(|number| sign_in(tracker, number));
    let mut writers: Vec<_> = writers.collect::<io::Result<_>>()?;
    for number in first + WRITERS..first + WRITERS + RECEIVERS {
        expect(&mut sign_in(tracker, number)?, TrackerRequest::SignOut)?;
    }
    let (began, within) = (Instant::now(), Duration::from_secs(options.seconds.min(3)));
    let stolen_before = stolen();
    let mut rounds = 0;
    while began.elapsed() < within {
        for (number, client) in (first..).zip(&mut writers) {
            if rounds > 0 {
                client.answer()?.map_err(io::Error::other)?;
            }
            client.send(letter(number, rounds + 1, first + WRITERS + (number + rounds) % RECEIVERS)?)?;
        }
        rounds += 1;
    }
    for client in &mut writers {
        client.answer()?.map_err(io::Error::other)?;
    }
    let seconds = began.elapsed().as_secs_f64();
    let stolen = stolen().saturating_sub(stolen_before).as_secs_f64();
    Ok(((rounds * WRITERS) as f64 / seconds, 100.0 * stolen / seconds))
}

/// Returns the request that stores a node's letter with this count.
fn letter(from: u64, count: u64, to: u64) -> io::Result<TrackerRequest> {
    let id = MessageId { sender: MemberId { incarnation: Incarnation(from), join: 0 }, count };
    let part = LetterPart { id, part: 0, parts: 1, sealed: std::iter::repeat_n(7, LETTER).collect() };
    Ok(TrackerRequest::Post { to: format!("user{to}").parse().map_err(io::Error::other)?, part })
}

/// Lets as many clients write directly to the cluster, each after the answer to its last write. Returns the rate of all.
fn bare_writes(url: &str, options: &TrackerBench) -> io::Result<f64> {
    let (began, within) = (Instant::now(), Duration::from_secs(options.seconds.min(3)));
    let value = "BwcH".repeat(LETTER / 3);
    let write = |client: u64| {
        let agent = ureq::Agent::new_with_defaults();
        let mut count = 0_u64;
        while began.elapsed() < within {
            // The keys are `bench/` with a number, in base64.
            let put = format!(r#"{{"key":"YmVuY2gv{:04}","value":"{value}"}}"#, client * 100 + count % 100);
            let answer = agent.post(format!("{url}/v3/kv/put")).send(&put).map_err(io::Error::other)?;
            answer.into_body().read_to_vec().map_err(io::Error::other)?;
            count += 1;
        }
        Ok(count)
    };
    let written: io::Result<Vec<u64>> = thread::scope(|threads| {
        let threads: Vec<_> = (0..WRITERS).map(|client| threads.spawn(move || write(client))).collect();
        let panicked = |_| io::Error::other("a client has panicked");
        threads.into_iter().map(|thread| thread.join().map_err(panicked)?).collect()
    });
    Ok(written?.iter().sum::<u64>() as f64 / began.elapsed().as_secs_f64())
}

/// Measures how often one block can be written and synchronised in a second.
fn disk_syncs(scratch: &BenchDir) -> io::Result<f64> {
    let mut file = File::create(scratch.path().join("disk"))?;
    let began = Instant::now();
    let mut count = 0;
    while began.elapsed() < Duration::from_secs(1) {
        file.write_all(&[7; 4096])?;
        file.sync_data()?;
        count += 1;
    }
    Ok(f64::from(count) / began.elapsed().as_secs_f64())
}

impl fmt::Display for TrackerFigures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{:>10} nodes", self.nodes)?;
        writeln!(f, "{:>10.0} sign-ins/s, one after the other", self.sign_ins_per_s)?;
        writeln!(f, "{:>10.1} % of a core at rest", self.idle_core_percent)?;
        writeln!(f, "{:>10} MiB", self.peak_mib)?;
        if let Some(BenchLatency { p50, p99, max }) = self.join_us {
            writeln!(f, "{p50:>10.0} us from a join to its answer (p50), {p99:.0} (p99), {max:.0} (max)")?;
        }
        writeln!(f, "{:>10.0} durable changes/s by {WRITERS} clients", self.durable_changes_per_s)?;
        writeln!(
            f,
            "{:>10.0} % of a core withheld by this machine's host meanwhile",
            self.stolen_core_percent
        )?;
        if let Some(writes) = self.bare_writes_per_s {
            writeln!(f, "{writes:>10.0} writes/s to etcd by as many clients without a tracker")?;
        }
        write!(f, "{:>10.0} fdatasync/s of this disk, one after the other", self.disk_syncs_per_s)
    }
}
