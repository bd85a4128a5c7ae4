//! The threads of a front end: one reads lines, the other shows events.
//!
//! Neither can block the main loop, and the main loop can overload neither, because both queues are bounded. Input is
//! read well ahead, so that its end is found even while the output is not read and no line can be processed.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError, Select, Sender, TryRecvError, bounded, unbounded};
use decury::io::Waker;
use decury_model::base::wake::LoopWaker;
use decury_model::input::line_kind::may_send;
use decury_model::input::line_reader::{InputText, LineReader};
use decury_model::{Command, InputLine, Names, SessionEvent};
use decury_model::{FrontEnd, input};

/// The memory for lines that are read ahead, in bytes.
const READ_AHEAD: usize = 16 * 1024 * 1024;
/// The memory that they take when reading continues.
const READ_AGAIN: usize = READ_AHEAD - 256 * 1024;
/// The number of events that wait to be shown. At this limit, deliveries stop, and after a while so do their senders.
const EVENTS: usize = 512;
/// The memory for their texts, in bytes, with room for one more event.
const EVENTS_BYTES: usize = 16 * 1024 * 1024;
/// The largest number of events to write before the output is flushed.
const FLUSH_EVERY: usize = EVENTS / 2;

/// The main loop's end of the reading thread.
#[derive(Debug)]
pub struct InputThread {
    lines: Receiver<Queued>,
    ahead: Arc<ReadAhead>,
    loop_waker: Arc<LoopWaker>,
}

/// The state of the queue of lines.
#[derive(Debug, Default)]
struct ReadAhead {
    /// The memory that the queued lines take.
    bytes: Mutex<usize>,
    taken: Condvar,
    /// Whether the input has ended.
    has_ended: AtomicBool,
    /// Whether the user has asked to quit.
    quits: AtomicBool,
}

/// The result of reading from the input.
#[derive(Debug, PartialEq, Eq)]
pub enum Read {
    /// A line with a request.
    Request(InputLine),
    /// A line of a script that is meant to send a text or a file.
    Message(InputLine),
    /// No line is available at the moment.
    Nothing,
    /// The input has ended, with the reason if it has failed.
    End(Option<String>),
}

/// An entry of the queue of lines.
#[derive(Debug)]
struct Queued {
    read: Read,
    /// The text of a script's command. Whom it names is known only when its turn has come.
    source: Option<Vec<u8>>,
}

/// The reading thread's own end.
#[derive(Debug)]
pub struct Requests {
    sender: Sender<Queued>,
    ahead: Arc<ReadAhead>,
    /// The reason for a failure of the input.
    failure: Option<String>,
    loop_waker: Arc<LoopWaker>,
}

impl InputThread {
    /// Starts a thread that reads lines from the reader that `open` returns.
    ///
    /// The new thread calls `open`. Fails if the system cannot create a thread.
    pub fn spawn<R: io::Read + 'static>(
        waker: Waker,
        open: impl FnOnce() -> R + Send + 'static,
    ) -> io::Result<InputThread> {
        InputThread::spawn_with(waker, move |mut requests| {
            if let Err(error) = read(open(), &requests) {
                requests.fail(&error);
            }
        })
    }

    /// Starts a thread in which `read` reads lines by itself. The input ends when `read` returns.
    pub fn spawn_with(waker: Waker, read: impl FnOnce(Requests) + Send + 'static) -> io::Result<InputThread> {
        let loop_waker = LoopWaker::new(move || waker.wake());
        let (sender, lines) = unbounded();
        let ahead = Arc::new(ReadAhead::default());
        let own_end =
            Requests { sender, ahead: ahead.clone(), failure: None, loop_waker: loop_waker.clone() };
        thread::Builder::new().name("input".to_owned()).spawn(move || read(own_end))?;
        Ok(InputThread { lines, ahead, loop_waker })
    }

    /// Returns the next line, in which a script may use these names.
    pub fn take(&self, names: &Names) -> Read {
        match self.lines.try_recv() {
            Ok(mut queued) => {
                self.ahead.remove(&queued);
                if let (Read::Request(line) | Read::Message(line), Some(source)) =
                    (&mut queued.read, &queued.source)
                    && let Some(command) = input::parse_script(InputText::Whole(source), names)
                {
                    line.command = command;
                }
                queued.read
            }
            Err(TryRecvError::Empty) => Read::Nothing,
            Err(TryRecvError::Disconnected) => Read::End(None),
        }
    }

    /// Whether the program ends after the queued lines: with `!q`, or with the input unless the program `stays`.
    pub fn ends_program(&self, stays: bool) -> bool {
        self.ahead.quits.load(Ordering::Acquire) || (!stays && self.ahead.has_ended.load(Ordering::Acquire))
    }

    /// Whether the loop may sleep as far as the input is concerned. New lines then wake it.
    pub fn may_sleep(&self) -> bool {
        self.loop_waker.arm();
        self.lines.is_empty()
    }
}

impl ReadAhead {
    /// Makes room for a line. Blocks while others take all of it.
    fn add(&self, queued: &Queued) {
        let bytes = self.bytes.lock().unwrap_or_else(PoisonError::into_inner);
        let is_full = |bytes: &mut usize| *bytes >= READ_AHEAD;
        let mut bytes = self.taken.wait_while(bytes, is_full).unwrap_or_else(PoisonError::into_inner);
        *bytes += size(queued);
    }

    fn remove(&self, queued: &Queued) {
        let mut bytes = self.bytes.lock().unwrap_or_else(PoisonError::into_inner);
        let before = *bytes;
        *bytes -= size(queued);
        // The reader gets room for many lines at once, since waking it takes longer than a line does.
        if before > READ_AGAIN && *bytes <= READ_AGAIN {
            self.taken.notify_one();
        }
    }
}

/// Estimates the memory that a queued line takes.
fn size(queued: &Queued) -> usize {
    let (Read::Request(InputLine { command, .. }) | Read::Message(InputLine { command, .. })) = &queued.read
    else {
        return 0;
    };
    let text = match command {
        Command::Send { text, .. } | Command::Private { text, .. } => text.len(),
        Command::Help { text, .. } => text.len(),
        Command::Refuse { text, .. } | Command::RefuseJoin { text, .. } => text.to_string().len(),
        _ => 0,
    };
    size_of::<Queued>() + text + queued.source.as_ref().map_or(0, Vec::len)
}

impl Requests {
    /// Passes a request on, and blocks while too many are queued. Returns false if no more are wanted.
    pub fn send(&self, request: InputLine) -> bool {
        self.queue(Queued { read: Read::Request(request), source: None })
    }

    fn queue(&self, queued: Queued) -> bool {
        let quits = matches!(queued.read, Read::Request(InputLine { command: Command::Quit, .. }));
        self.ahead.add(&queued);
        let sent = self.sender.send(queued).is_ok();
        if quits {
            self.ahead.quits.store(true, Ordering::Release);
            self.loop_waker.wake_always();
        }
        self.loop_waker.wake();
        sent
    }

    /// Records why there will be no more requests, unless the input has simply ended.
    pub fn fail(&mut self, why: &dyn std::fmt::Display) {
        self.failure = Some(format!("cannot read the input: {why}"));
    }
}

impl Drop for Requests {
    /// Queues the end after the last line, so that the loop finds it in order.
    fn drop(&mut self) {
        if thread::panicking() {
            self.fail(&"internal error: the input thread panicked");
        }
        _ = self.sender.send(Queued { read: Read::End(self.failure.take()), source: None });
        self.ahead.has_ended.store(true, Ordering::Release);
        self.loop_waker.wake_always();
    }
}

fn read(input: impl io::Read + 'static, requests: &Requests) -> io::Result<()> {
    let mut lines = LineReader::new(input)?;
    while let Some((number, line)) = lines.next_line()? {
        let Some(command) = input::parse(line) else { continue };
        let (source, is_message) = match line {
            _ if matches!(command, Command::Send { .. }) => (None, true),
            InputText::Whole(source) => (Some(source.to_vec()), may_send(&String::from_utf8_lossy(source))),
            InputText::TooLong(_) => (None, true),
        };
        let request = InputLine { re: Some(number), command };
        let read = if is_message { Read::Message(request) } else { Read::Request(request) };
        if !requests.queue(Queued { read, source }) {
            break;
        }
    }
    Ok(())
}

/// The main loop's end of the thread that shows events.
#[derive(Debug)]
pub struct OutputThread {
    events: Sender<(u64, Option<SessionEvent>)>,
    /// The memory that the texts of waiting events take.
    bytes: Arc<AtomicUsize>,
    /// The number of events written and flushed so far.
    shown: Arc<AtomicU64>,
    /// The number of events before the session's first one.
    preceding: u64,
    loop_waker: Arc<LoopWaker>,
    /// Whether the reader was given up.
    is_given_up: bool,
    /// The error that ended the thread, if any. The channel is disconnected once the thread has ended.
    failure: Receiver<io::Error>,
}

/// How the output has ended.
#[derive(Debug)]
pub enum OutputEnd {
    /// All events are written.
    Complete,
    /// The reader was too slow, so the last events are not written.
    Incomplete,
    /// The output could not be written.
    Failed(io::Error),
}

impl OutputThread {
    /// Starts a thread that shows events. Fails if the system cannot create a thread.
    pub fn spawn(waker: Waker, front_end: impl FrontEnd + Send + 'static) -> io::Result<OutputThread> {
        let loop_waker = LoopWaker::new(move || waker.wake());
        let (events, receiver) = bounded(EVENTS);
        let (failed, failure) = bounded(1);
        let shown = Arc::new(AtomicU64::new(0));
        let bytes = Arc::new(AtomicUsize::new(0));
        let (count, waiting, own_waker) = (shown.clone(), bytes.clone(), loop_waker.clone());
        thread::Builder::new().name("output".to_owned()).spawn(move || {
            let show = || show(front_end, &receiver, &count, &waiting, &own_waker);
            let shown = catch_unwind(AssertUnwindSafe(show));
            if let Err(error) =
                shown.unwrap_or_else(|_| Err(io::Error::other("internal error: the output thread panicked")))
            {
                _ = failed.send(error);
                own_waker.wake_always();
            }
        })?;
        Ok(OutputThread { events, bytes, shown, preceding: 0, loop_waker, is_given_up: false, failure })
    }

    /// Whether the queue has room for an event. If not, the loop is woken once it has.
    pub fn has_room(&self) -> bool {
        let has_room = || !self.events.is_full() && self.bytes.load(Ordering::Acquire) < EVENTS_BYTES;
        if has_room() || self.is_given_up || self.has_failed() {
            return true;
        }
        self.loop_waker.arm();
        has_room()
    }

    /// Gives up a reader that has stalled. All further events are dropped.
    pub fn give_up(&mut self) {
        self.is_given_up = true;
    }

    /// Shows an event that happened at `at` (microseconds since 1970). If the output is closed, the event is dropped.
    ///
    /// `None` stands for an event that only another front end shows. It counts as shown when its turn comes.
    pub fn show(&self, at: u64, event: Option<SessionEvent>) {
        if self.is_given_up {
            return;
        }
        self.bytes.fetch_add(event.as_ref().map_or(0, text_size), Ordering::AcqRel);
        if self.events.send((at, event)).is_err() {
            log::debug!("dropping an event: the output is closed");
        }
    }

    /// Shows an event that is not the session's, and has no time. Call this before [`OutputThread::show`].
    pub fn begin_with(&mut self, event: SessionEvent) {
        self.preceding += 1;
        self.show(0, Some(event));
    }

    /// Returns how many events of the session, counted from the first, have been written and flushed.
    pub fn shown(&self) -> u64 {
        self.shown.load(Ordering::Acquire).saturating_sub(self.preceding)
    }

    /// Whether the output has failed, so that no more events can be shown.
    pub fn has_failed(&self) -> bool {
        !self.failure.is_empty()
    }

    /// Waits until all events are shown, but no longer than `within`, since the reader may have stalled.
    ///
    /// Also returns how many events are shown.
    pub fn close(self, within: Duration) -> (OutputEnd, u64) {
        drop(self.events);
        let within = if self.is_given_up { Duration::ZERO } else { within };
        let end = match self.failure.recv_timeout(within) {
            Ok(error) => OutputEnd::Failed(error),
            Err(_) if self.is_given_up => OutputEnd::Incomplete,
            Err(RecvTimeoutError::Timeout) => OutputEnd::Incomplete,
            Err(RecvTimeoutError::Disconnected) => OutputEnd::Complete,
        };
        (end, self.shown.load(Ordering::Acquire).saturating_sub(self.preceding))
    }
}

/// Returns the number of bytes in the texts of an event.
fn text_size(event: &SessionEvent) -> usize {
    match event {
        SessionEvent::Message(arrival) => arrival.message.text.size(),
        SessionEvent::History { messages, .. } => messages.iter().map(|message| message.text.size()).sum(),
        SessionEvent::Found { messages, .. } => messages.iter().map(|found| found.message.text.size()).sum(),
        _ => 0,
    }
}

/// Shows events until the queue is closed. Flushes the output whenever the queue is empty, and often enough that
/// `shown` keeps up in a long burst.
fn show(
    mut front_end: impl FrontEnd,
    events: &Receiver<(u64, Option<SessionEvent>)>,
    shown: &AtomicU64,
    bytes: &AtomicUsize,
    loop_waker: &LoopWaker,
) -> io::Result<()> {
    // Unlike `recv`, this does not yield several times before it sleeps. Those turns would delay the main loop.
    let mut arrival = Select::new();
    arrival.recv(events);
    while let Ok(first) = arrival.select().recv(events) {
        let mut count = 0;
        for (at, event) in [first].into_iter().chain(events.try_iter()).take(FLUSH_EVERY) {
            if let Some(event) = event {
                bytes.fetch_sub(text_size(&event), Ordering::AcqRel);
                front_end.show(at, &event)?;
            }
            count += 1;
        }
        front_end.flush()?;
        shown.fetch_add(count, Ordering::Release);
        loop_waker.wake();
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use decury::base::id::{Incarnation, MemberId, MessageId};
    use decury::io::Driver;
    use decury_model::Text;

    use super::*;

    /// A front end that panics.
    struct Broken;

    impl FrontEnd for Broken {
        fn show(&mut self, _at: u64, _event: &SessionEvent) -> io::Result<()> {
            panic!("a defect");
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn until(what: &str, mut is_so: impl FnMut() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(120);
        while !is_so() {
            assert!(Instant::now() < deadline, "{what}");
            thread::sleep(Duration::from_millis(1));
        }
    }

    #[test]
    fn an_output_that_panics_has_failed() {
        let driver = Driver::new().unwrap();
        let output = OutputThread::spawn(driver.waker(), Broken).unwrap();
        output.show(0, Some(SessionEvent::Left { re: None, group: "lobby".parse().unwrap() }));
        until("the panic is noticed", || output.has_failed());
        let (end, shown) = output.close(Duration::ZERO);
        assert!(matches!(end, OutputEnd::Failed(error) if error.to_string().contains("panicked")));
        assert_eq!(shown, 0);
    }

    /// A front end whose reader takes nothing before the channel is closed.
    struct Stalled(Receiver<()>);

    impl FrontEnd for Stalled {
        fn show(&mut self, _at: u64, _event: &SessionEvent) -> io::Result<()> {
            _ = self.0.recv();
            Ok(())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_few_large_events_fill_the_queue_like_many_small_ones() {
        let driver = Driver::new().unwrap();
        let (resume, stalled) = bounded(0);
        let output = OutputThread::spawn(driver.waker(), Stalled(stalled)).unwrap();
        let user = "ann".parse().unwrap();
        let id = MessageId { sender: MemberId { incarnation: Incarnation(1), join: 0 }, count: 1 };
        let text = Text::new(vec![b'x'; EVENTS_BYTES / 4].into());
        let large = SessionEvent::Message(decury_model::session::sample::private(user, user, id, text));
        let mut shown = 0;
        while output.has_room() {
            output.show(0, Some(large.clone()));
            shown += 1;
        }
        assert!((4..=5).contains(&shown), "{shown}");
        drop(resume);
        until("all are shown", || output.shown() == shown);
        assert!(output.has_room());
    }

    #[test]
    fn an_event_before_the_session_does_not_count_as_shown() {
        let driver = Driver::new().unwrap();
        let mut output = OutputThread::spawn(driver.waker(), Stalled(bounded(0).1)).unwrap();
        output.begin_with(SessionEvent::Left { re: None, group: "lobby".parse().unwrap() });
        output.show(0, None);
        assert!(matches!(output.close(Duration::from_secs(120)), (OutputEnd::Complete, 1)));
    }

    #[test]
    fn an_input_that_panics_reports_why_it_has_ended() {
        let driver = Driver::new().unwrap();
        let input = InputThread::spawn_with(driver.waker(), |_requests| panic!("a defect")).unwrap();
        let mut end = Read::Nothing;
        until("the end", || {
            end = input.take(&Names::default());
            matches!(end, Read::End(_))
        });
        assert!(matches!(end, Read::End(Some(why)) if why.contains("panicked")));
    }

    #[test]
    fn the_end_is_found_before_the_lines_are_taken() {
        let driver = Driver::new().unwrap();
        let spawn = |text: String| InputThread::spawn(driver.waker(), || io::Cursor::new(text)).unwrap();
        let input = spawn("hello\n".repeat(1_000) + "!q\n");
        until("the request to quit", || input.ends_program(true));
        let input = spawn("hello\n".repeat(10_000));
        until("the end", || input.ends_program(false));
        assert!(!input.ends_program(true));
        for number in 1..=10_000 {
            assert!(matches!(input.take(&Names::default()), Read::Message(line) if line.re == Some(number)));
        }
        assert_eq!(input.take(&Names::default()), Read::End(None));
        assert_eq!(*input.ahead.bytes.lock().unwrap(), 0);
    }

    #[test]
    #[ignore = "slow: .ci/run"]
    fn a_flood_of_input_waits_until_lines_are_taken() {
        let driver = Driver::new().unwrap();
        let line = "x".repeat(60_000) + "\n";
        let count = 2 * READ_AHEAD / line.len();
        let input = InputThread::spawn(driver.waker(), move || io::Cursor::new(line.repeat(count))).unwrap();
        until("a full queue", || *input.ahead.bytes.lock().unwrap() >= READ_AHEAD);
        assert!(!input.ends_program(false));
        let mut taken = 0;
        until("all lines", || {
            assert!(*input.ahead.bytes.lock().unwrap() < READ_AHEAD + 70_000);
            match input.take(&Names::default()) {
                Read::Request(_) | Read::Message(_) => taken += 1,
                Read::Nothing => {}
                Read::End(why) => return why.is_none(),
            }
            false
        });
        assert_eq!(taken, count);
    }

    #[test]
    fn an_end_that_comes_while_the_loop_is_busy_is_found_later() {
        let driver = Driver::new().unwrap();
        let (ended, end) = bounded(1);
        let read = move |requests: Requests| {
            drop(requests);
            _ = ended.send(());
        };
        let input = InputThread::spawn_with(driver.waker(), read).unwrap();
        end.recv().unwrap();
        assert!(!input.may_sleep(), "nothing would wake the loop any more");
        assert_eq!(
            (input.take(&Names::default()), input.take(&Names::default())),
            (Read::End(None), Read::End(None))
        );
    }
}
