//! A switch in user space, for `scripts/lab`.
//!
//! The switch creates one tap device per host, and the script moves each device into the host's network namespace.
//! Lines on stdin control how frames pass between any two hosts. The switch answers each line with `ok`, or with
//! `error: ` and a sentence. When stdin ends, the switch ends, and its devices disappear with it.

mod fabric;
mod lines;

use std::io::{self, ErrorKind, Write as _};
use std::os::fd::AsRawFd as _;
use std::process::ExitCode;

use clap::Parser;
use decury::base::time::Instant;
use decury::io::SystemClock;
use fabric::Fabric;
use lines::PendingLines;
use mio::unix::SourceFd;
use mio::{Events, Interest, Poll, Token};
use tappers::{Interface, Tap};

/// Largest number of events handled in one turn.
const EVENTS: usize = 64;
/// Length of the longest frame. A tap's MTU is 1500 unless it is changed.
const FRAME_MAX: usize = 1 << 16;
/// The token of stdin. The ports have the tokens from 0 on.
const STDIN: Token = Token(usize::MAX);

/// Connects hosts through one tap device each, and lets frames pass as the lines on stdin say.
#[derive(Debug, Parser)]
#[command(name = "switch", after_help = fabric::HELP)]
struct SwitchArgs {
    /// The hosts' names; a host's device is called tap-NAME
    #[arg(required = true, value_parser = host)]
    hosts: Vec<String>,
    /// Seed of the random losses and delays
    #[arg(long, default_value_t = 1)]
    seed: u64,
}

/// Parses a host's name. With its prefix, a device's name has at most 15 characters.
fn host(text: &str) -> Result<String, String> {
    let fits = (1..=11).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    fits.then(|| text.to_owned()).ok_or_else(|| "a host's name is 1 to 11 letters and digits".to_owned())
}

fn main() -> ExitCode {
    match run(&SwitchArgs::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(why) => {
            eprintln!("switch: {why}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &SwitchArgs) -> Result<(), String> {
    let taps = args.hosts.iter().map(|host| open(host)).collect::<Result<Vec<Tap>, String>>()?;
    let mut poll = Poll::new().map_err(|error| error.to_string())?;
    let watched = taps.iter().enumerate().map(|(port, tap)| (tap.as_raw_fd(), Token(port)));
    for (descriptor, token) in watched.chain([(io::stdin().as_raw_fd(), STDIN)]) {
        let watching = poll.registry().register(&mut SourceFd(&descriptor), token, Interest::READABLE);
        watching.map_err(|error| {
            format!("a device or stdin (a pipe or a terminal) cannot be watched: {error}")
        })?;
    }
    let (clock, mut fabric, mut lines) =
        (SystemClock::start(), Fabric::new(args.hosts.clone(), args.seed), PendingLines::default());
    let (mut events, mut buffer) = (Events::with_capacity(EVENTS), vec![0; FRAME_MAX]);
    loop {
        let timeout = fabric.poll_timeout().map(|at| at.since(clock.now()));
        match poll.poll(&mut events, timeout) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error.to_string()),
            _ => {}
        }
        for event in &events {
            match taps.get(event.token().0) {
                Some(tap) => receive(&clock, &mut fabric, event.token().0, tap, &mut buffer),
                None => {
                    let is_open = lines.read().map_err(|error| format!("stdin: {error}"))?;
                    lines.take().try_for_each(|line| answer(&mut fabric, clock.now(), &line))?;
                    // An end that comes with the last lines has no event of its own.
                    if !is_open || event.is_read_closed() {
                        return Ok(());
                    }
                }
            }
        }
        while let Some((port, frame)) = fabric.poll_frame(clock.now()) {
            // A host gets nothing while its device is down or its queue is full.
            _ = taps[port].send(&frame);
        }
    }
}

fn open(host: &str) -> Result<Tap, String> {
    let name = format!("tap-{host}");
    let opened = Interface::new(&name).and_then(Tap::new_named).and_then(|mut tap| {
        tap.set_nonblocking(true)?;
        Ok(tap)
    });
    opened.map_err(|error| format!("the device {name} cannot be made: {error}"))
}

/// Handles every frame that a host has sent.
fn receive(clock: &SystemClock, fabric: &mut Fabric, port: usize, tap: &Tap, buffer: &mut [u8]) {
    while let Ok(length) = tap.recv(buffer) {
        fabric.handle_frame(clock.now(), port, &buffer[..length]);
    }
}

fn answer(fabric: &mut Fabric, now: Instant, line: &str) -> Result<(), String> {
    let answer = fabric.obey(now, line).unwrap_or_else(|why| format!("error: {why}"));
    writeln!(io::stdout(), "{answer}").map_err(|error| format!("stdout: {error}"))
}
