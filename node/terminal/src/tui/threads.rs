//! Runs the screen on threads. One applies the node's events, one reads the terminal, one decodes that, and one draws.
//!
//! A key is drawn at once. Events are drawn together, so that a flood of them costs no more than a trickle.

use std::io::{self, Write as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crossbeam_channel::{Receiver, RecvTimeoutError, Sender, bounded, never, select_biased, unbounded};
use decury::base::time;
use decury::io::{SystemClock, Waker};
use decury_model::FrontEnd;
use decury_model::timeline::{Request, Update};
use decury_model::{Sentence, SessionEvent};
use decury_platform::{signals, terminal};
use termina::Event;

use super::display::{self, Display};
use super::keyboard::Keyboard;
use super::{App, Output};
use crate::line_editor::line_history::LineHistory;
use crate::threads::{InputThread, OutputThread, Requests};

/// The least time between two pictures for events.
pub const FRAME: Duration = Duration::from_millis(33);
/// The longest time between two pictures.
pub const TICK: Duration = Duration::from_secs(1);
/// How long a signal to stop may take to arrive. Without a shell that could continue the process, it never does.
pub const STOPS_WITHIN: Duration = Duration::from_millis(500);
/// The number of keys that are read ahead.
const KEYS_MAX: usize = 4_096;
/// The bytes of one read from the terminal, and the number of reads that wait to be decoded.
pub const READ_BYTES: usize = 16 * 1024;
const READS_MAX: usize = 256;

/// The running screen.
#[derive(Clone, Debug)]
pub struct FullScreen {
    app: Arc<Mutex<App>>,
    display: Arc<Display>,
    changed: Sender<()>,
    /// The node's loop uses only these two, so it never waits for a picture.
    requests: Receiver<Request>,
    updates: Sender<Update>,
}

impl FullScreen {
    /// Takes the terminal over, and starts the threads.
    pub fn start(
        app: App,
        typed: LineHistory,
        waker: Waker,
    ) -> io::Result<(FullScreen, OutputThread, InputThread)> {
        let (changed, changes) = bounded(1);
        let (resumed, resumptions) = bounded(1);
        let (read, keys) = bounded(KEYS_MAX);
        let (timeline, requests) = unbounded();
        let (updated, updates) = unbounded();
        terminal::after_stops(move || _ = resumed.try_send(()))?;
        let app = Arc::new(Mutex::new(app));
        let screen = FullScreen { app, display: Display::take()?, changed, requests, updates: updated };
        let painter =
            Painter { screen: screen.clone(), typed, keys, changes, resumptions, timeline, updates };
        let output = Events(screen.clone());
        let resized = screen.clone();
        terminal::after_resizes(move || {
            resized.display.forget();
            _ = resized.changed.try_send(());
        })?;
        let clock = SystemClock::start();
        let (arrived, reads) = bounded(READS_MAX);
        thread::Builder::new().name("terminal".to_owned()).spawn(move || read_terminal(clock, &arrived))?;
        thread::Builder::new().name("keys".to_owned()).spawn(move || decode_keys(clock, &reads, &read))?;
        let output = OutputThread::spawn(waker.clone(), output)?;
        let input = InputThread::spawn_with(waker.clone(), move |mut requests| {
            if let Err(error) = painter.run(&requests, &waker) {
                requests.fail(&error);
            }
        })?;
        Ok((screen, output, input))
    }

    /// Shows a line of the program itself. Returns false if the screen has ended.
    pub fn note(&self, line: &str) -> bool {
        self.app().notices.add(unix_micros(), Sentence::words(line));
        _ = self.changed.try_send(());
        !self.display.has_ended()
    }

    /// Returns the screen's next request to the timeline.
    pub fn take_request(&self) -> Option<Request> {
        self.requests.try_recv().ok()
    }

    /// Hands the screen an update of the timeline.
    pub fn update(&self, update: Update) {
        _ = self.updates.send(update);
        _ = self.changed.try_send(());
    }

    /// Restores the terminal.
    pub fn end(&self) {
        self.display.end();
    }

    fn app(&self) -> MutexGuard<'_, App> {
        self.app.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Returns the time of day in microseconds since 1970.
pub fn unix_micros() -> u64 {
    jiff::Timestamp::now().as_microsecond().try_into().unwrap_or(0)
}

/// The bytes of one read, with the time of their arrival.
type Arrival = io::Result<(time::Instant, Vec<u8>)>;

fn read_terminal(clock: SystemClock, reads: &Sender<Arrival>) {
    let mut buffer = [0; READ_BYTES];
    loop {
        let read = match terminal::read_keys(&mut buffer) {
            Ok(0) => Err(io::Error::other("the terminal is closed")),
            read => read.map(|length| (clock.now(), buffer[..length].to_vec())),
        };
        let has_failed = read.is_err();
        if reads.send(read).is_err() || has_failed {
            return;
        }
    }
}

fn decode_keys(clock: SystemClock, reads: &Receiver<Arrival>, keys: &Sender<io::Result<Event>>) {
    let mut keyboard = Keyboard::default();
    loop {
        let read = match keyboard.poll_timeout() {
            Some(deadline) => reads.recv_timeout(deadline.since(clock.now())),
            None => reads.recv().map_err(RecvTimeoutError::from),
        };
        match read {
            Ok(Ok((at, bytes))) => keyboard.handle_bytes(at, &bytes),
            Ok(Err(error)) => _ = keys.send(Err(error)),
            Err(RecvTimeoutError::Timeout) => keyboard.handle_timeout(clock.now()),
            Err(RecvTimeoutError::Disconnected) => return,
        }
        while let Some(event) = keyboard.poll_event() {
            if keys.send(Ok(event)).is_err() {
                return;
            }
        }
    }
}

/// The part that applies events.
struct Events(FullScreen);

impl FrontEnd for Events {
    fn show(&mut self, at: u64, event: &SessionEvent) -> io::Result<()> {
        self.0.app().handle_event(at, event);
        Ok(())
    }

    fn flush(&mut self) -> io::Result<()> {
        _ = self.0.changed.try_send(());
        Ok(())
    }
}

impl Drop for Events {
    /// Prints what the user could not read on the screen any more.
    fn drop(&mut self) {
        self.0.end();
        let mut app = self.0.app();
        let lines = app
            .flash
            .take()
            .map(|flash| flash.text.worded(app.state.model.names()))
            .into_iter()
            .chain(app.last_words.drain(..));
        _ = io::stderr().write_all(lines.map(|line| line + "\n").collect::<String>().as_bytes());
    }
}

/// The part that handles keys and draws.
struct Painter {
    screen: FullScreen,
    typed: LineHistory,
    keys: Receiver<io::Result<Event>>,
    changes: Receiver<()>,
    resumptions: Receiver<()>,
    timeline: Sender<Request>,
    updates: Receiver<Update>,
}

impl Painter {
    fn run(mut self, requests: &Requests, waker: &Waker) -> io::Result<()> {
        while !self.screen.display.has_ended() {
            self.paint(requests, waker)?;
            if !self.wait(Instant::now() + FRAME, &never())? {
                self.wait(Instant::now() + TICK, &self.changes)?;
            }
        }
        Ok(())
    }

    /// Waits for keys and handles them, or for one of these changes. Returns whether anything has come in time.
    fn wait(&self, until: Instant, changes: &Receiver<()>) -> io::Result<bool> {
        select_biased! {
            recv(self.keys) -> first => {
                let first = first.map_err(io::Error::other)?;
                for event in [first].into_iter().chain(self.keys.try_iter().take(KEYS_MAX)) {
                    self.screen.app().handle_input(event?);
                }
            }
            recv(self.resumptions) -> _ => self.screen.display.enter()?,
            recv(changes) -> _ => {}
            default(until.saturating_duration_since(Instant::now())) => return Ok(false),
        }
        Ok(true)
    }

    fn paint(&mut self, requests: &Requests, waker: &Waker) -> io::Result<()> {
        let display = &self.screen.display;
        // The lock is not held while the terminal or the node make this thread wait.
        let (picture, outputs) = {
            let mut app = self.screen.app();
            app.state.now = unix_micros();
            let picture = app.paint(display::size(), self.updates.try_recv().ok());
            (picture, std::iter::from_fn(|| app.poll_output()).collect::<Vec<_>>())
        };
        for output in outputs {
            match output {
                Output::Line(line) => _ = requests.send(line),
                Output::Timeline(request) => {
                    _ = self.timeline.send(request);
                    waker.wake();
                }
                Output::Typed(line) => self.typed.add(&line),
                Output::Bell => display.write(display::BELL)?,
                Output::Copy(text) => display.write(display::copy_request(&text).as_bytes())?,
                Output::Redraw => display.forget(),
                Output::Interrupt => signals::interrupt(),
                Output::Suspend => {
                    display.leave();
                    terminal::stop();
                    _ = self.resumptions.recv_timeout(STOPS_WITHIN);
                    display.enter()?;
                }
            }
        }
        display.show(picture)
    }
}
