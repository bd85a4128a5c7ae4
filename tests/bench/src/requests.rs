//! Measures the round trip of a lone request on loopback: between two nodes, or between two clients of a NATS server.

use std::error::Error;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use decury::{Group, GroupEvent, Node, Order};

const CONTENT: [u8; 64] = [b'x'; 64];
/// The number of round trips, of which the first fifth warm up.
const ROUND_TRIPS: usize = 25_000;
const PATIENCE: Duration = Duration::from_secs(10);

type Outcome<T> = Result<T, Box<dyn Error>>;

/// Prints the median in microseconds. `nats` is the address of a server.
pub(crate) fn measure(nats: Option<&str>) -> Outcome<()> {
    let median = match nats {
        Some(server) => through_nats(server)?,
        None => between_nodes()?,
    };
    println!("{:.1}", median.as_secs_f64() * 1e6);
    Ok(())
}

fn median(mut round_trip: impl FnMut() -> Outcome<()>) -> Outcome<Duration> {
    let mut times = Vec::new();
    for _ in 0..ROUND_TRIPS {
        let began = Instant::now();
        round_trip()?;
        times.push(began.elapsed());
    }
    let times = &mut times[ROUND_TRIPS / 5..];
    times.sort_unstable();
    Ok(times[times.len() / 2])
}

fn between_nodes() -> Outcome<Duration> {
    let ann = Node::builder("ann").bind("127.0.0.1:0").start()?;
    let bob = Node::builder("bob").bind("127.0.0.1:0").peer(&ann.address().to_string()).start()?;
    let (asker, answerer) = (ann.open("bench", Order::Fifo)?, bob.open("bench", Order::Fifo)?);
    thread::spawn(move || echo(&answerer));
    while !matches!(asker.next().within(PATIENCE)?, GroupEvent::View(view) if view.members.len() == 2) {}
    median(|| check(&asker.ask(bob.name(), CONTENT).within(PATIENCE)?))
}

/// The asker notices it if this fails.
fn echo(group: &Group) {
    while let Ok(event) = group.next().wait() {
        if let GroupEvent::Request(request) = event {
            _ = group.answer(&request, &request.payload).wait();
        }
    }
}

fn check(answer: &[u8]) -> Outcome<()> {
    if answer == CONTENT { Ok(()) } else { Err("an answer is wrong".into()) }
}

fn through_nats(server: &str) -> Outcome<Duration> {
    let mut asker = NatsClient::subscribe(server, "answers")?;
    let mut answerer = NatsClient::subscribe(server, "requests")?;
    thread::spawn(move || -> io::Result<()> {
        loop {
            let request = answerer.next()?;
            answerer.publish("answers", &request)?;
        }
    });
    median(|| {
        asker.publish("requests answers", &CONTENT)?;
        check(&asker.next()?)
    })
}

/// The least that a client can do: it has no thread of its own, and no encryption.
struct NatsClient(BufReader<TcpStream>);

impl NatsClient {
    fn subscribe(server: &str, subject: &str) -> io::Result<NatsClient> {
        let mut stream = TcpStream::connect(server)?;
        stream.set_nodelay(true)?;
        write!(stream, "CONNECT {{\"verbose\":false}}\r\nSUB {subject} 1\r\nPING\r\n")?;
        let mut client = NatsClient(BufReader::new(stream));
        client.skip_to("PONG")?;
        Ok(client)
    }

    /// `subjects` are that of the message, and perhaps that of its answer.
    fn publish(&mut self, subjects: &str, content: &[u8]) -> io::Result<()> {
        let head = format!("PUB {subjects} {}\r\n", content.len());
        self.0.get_mut().write_all(&[head.as_bytes(), content, b"\r\n"].concat())
    }

    fn next(&mut self) -> io::Result<[u8; CONTENT.len()]> {
        self.skip_to("MSG")?;
        let mut content = [0; CONTENT.len()];
        self.0.read_exact(&mut content)?;
        Ok(content)
    }

    fn skip_to(&mut self, word: &str) -> io::Result<()> {
        let mut line = String::new();
        while !line.starts_with(word) {
            line.clear();
            if self.0.read_line(&mut line)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        Ok(())
    }
}
