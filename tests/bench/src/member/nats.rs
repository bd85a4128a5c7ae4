//! A member that uses NATS core as its own clients do: it publishes without waiting, through a buffer, and reads in blocks.

use std::io::{BufRead as _, BufReader, BufWriter, Read, Write};
use std::net::TcpStream;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{env, thread};

use super::{CERTIFICATE_VARIABLE, Outcome, Source, begin, end, tls};
use crate::hosts::HUB;
use crate::options::{BenchRun, Mode, Via};
use crate::witness::Bye;

const BUFFER: usize = 64 * 1024;
/// Bytes of a member's messages that it has not got back. Without a limit, the server drops its slower readers.
const AHEAD: u64 = 2 * 1024 * 1024;

pub(super) fn live(me: usize, run: &BenchRun) -> Outcome<()> {
    let connect =
        |_| TcpStream::connect((HUB, 4222)).inspect_err(|_| thread::sleep(Duration::from_millis(50))).ok();
    let stream = (0..200).find_map(connect).ok_or("nats-server does not answer")?;
    stream.set_nodelay(true)?;
    // The server's greeting is never encrypted, and nothing follows it unasked.
    let mut line = Vec::new();
    BufReader::new(&stream).read_until(b'\n', &mut line)?;
    let (input, output): (Box<dyn Read>, Box<dyn Write + Send>) = match run.via {
        Via::NatsTls => {
            let (input, output) = tls::connect(stream, env::var(CERTIFICATE_VARIABLE)?.as_ref())?;
            (Box::new(input), Box::new(output))
        }
        _ => (Box::new(stream.try_clone()?), Box::new(stream)),
    };
    let (mut input, mut output) =
        (BufReader::with_capacity(2 * BUFFER, input), BufWriter::with_capacity(BUFFER, output));
    output.write_all(b"CONNECT {\"verbose\":false}\r\nSUB b 1\r\nPING\r\n")?;
    output.flush()?;
    while !line.ends_with(b"PONG\r\n") && input.read_until(b'\n', &mut line)? > 0 {}

    let ((source, mut sink), returned) = (begin(me, run)?, Arc::new(AtomicU64::new(0)));
    let (publish, is_paced) = (format!("PUB b {}\r\n", run.size), run.mode == Mode::Paced);
    let (seen, window) = (returned.clone(), run.window.unwrap_or(AHEAD / run.size as u64));
    let send = move |source: &mut Source| {
        while let Some(message) = source.next() {
            [publish.as_bytes(), message, b"\r\n"].iter().try_for_each(|part| output.write_all(part))?;
            if is_paced || source.is_over {
                output.flush()?;
            }
            while source.sent > seen.load(Ordering::Relaxed) + window {
                output.flush()?;
                thread::sleep(Duration::from_millis(1));
            }
        }
        Ok(())
    };
    let (head, mut message) = (format!("MSG b 1 {}\r\n", run.size), vec![0; run.size + 2]);
    let sent = source.beside(send, || {
        while sink.open > 0 {
            line.clear();
            input.read_until(b'\n', &mut line)?;
            if line == head.as_bytes() {
                input.read_exact(&mut message)?;
                sink.take(&message[..run.size], None, None)?;
                returned.store(sink.log.count_of(me), Ordering::Relaxed);
            } else if line != b"PING\r\n" {
                return Err(format!("the server says {:?}", String::from_utf8_lossy(&line)).into());
            }
        }
        Ok(())
    })?;
    end(sink, Bye { sent, ..Bye::default() })
}
