//! The page: a front end in the browser, beside the one at the terminal (`--web`).
//!
//! A thread of its own serves it, so no browser can delay the protocol. The thread runs [`server`], a state machine
//! without I/O, on the TCP connections that the tracker uses too. `request` answers HTTP, `page_socket` speaks
//! WebSocket, `access` decides who may come in, and `routing` which front end gets an answer. `page_lines` turns a
//! page's messages into commands, `page_json` events into its lines, and `snapshot` has the state that a new page
//! begins with. The page itself is in the directory `page`.
//!
//! Events cross to the thread in a queue. If it is full, the node does not wait: all pages are disconnected, connect
//! again, and read the history.

mod access;
mod files;
mod page_files;
mod page_json;
mod page_lines;
mod page_socket;
mod public_url;
mod request;
mod routing;
mod server;
mod snapshot;
mod standing_notices;

use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};
use decury::io::{Driver, Waker, random_u64};
use decury::machine::Wakeup;
use decury_tracker::tcp::Streams;

use crate::model::{InputLine, Restored, SessionEvent};
use crate::user_files::download_dir;
use crate::wake::LoopWaker;
use access::Access;
pub(crate) use page_files::delete_unused_uploads;
pub(crate) use public_url::PublicUrl;
use routing::PageEvent;
use server::{PageDirectories, PageServer};
use snapshot::Snapshot;

/// The number of events that wait for the thread. Their texts may take 64 KiB each.
const EVENTS: usize = 2_048;
/// The same for events that change the state, which no page could read from the history.
const CHANGES: usize = 16 * EVENTS;
/// The number of typed lines that wait for the main loop. Further ones wait in the thread.
const LINES: usize = 256;
/// Unwritten bytes of one page, above which it is disconnected: more than the largest answer to `!h` takes.
const UNWRITTEN_MAX: usize = 20 * 1024 * 1024;
/// Time for the last events to leave when the node ends.
const FLUSH_WITHIN: Duration = Duration::from_millis(300);

/// The main loop's end of the thread that serves the page.
#[derive(Debug)]
pub(crate) struct Pages {
    /// The address with the secret.
    pub(crate) url: String,
    pub(crate) port: u16,
    greeting: Vec<String>,
    events: Sender<PageEvent>,
    lines: Receiver<InputLine>,
    shared: Arc<PageFlags>,
    /// Wakes the main loop when a line comes.
    loop_waker: Arc<LoopWaker>,
    /// Wakes the thread when an event comes.
    thread_waker: Arc<LoopWaker>,
    thread: Option<JoinHandle<()>>,
}

/// The parts of the page's address.
#[derive(Debug)]
pub(crate) struct PagePlace {
    pub(crate) addr: SocketAddr,
    /// The address at which browsers open the page, if that is another one.
    pub(crate) public: Option<PublicUrl>,
    /// The port to try first if `addr` has none. A browser keeps what it remembers about a page by address.
    pub(crate) port: u16,
    pub(crate) secret: [u8; 32],
}

/// The state that both ends share.
#[derive(Debug, Default)]
struct PageFlags {
    /// Whether events are missing in the queue, so that pages must start anew.
    has_lost: AtomicBool,
    has_ended: AtomicBool,
}

impl Pages {
    /// Starts to serve the page.
    ///
    /// Pages upload files into the directory `uploads`.
    pub(crate) fn serve(
        PagePlace { addr, public, port, secret }: PagePlace,
        uploads: &Path,
        restored: &Restored,
        waker: Waker,
    ) -> io::Result<Pages> {
        let driver = Driver::new()?;
        let mut streams = Streams::new(&driver)?;
        streams.set_unwritten_max(UNWRITTEN_MAX);
        let usual = SocketAddr::new(addr.ip(), if addr.port() == 0 { port } else { addr.port() });
        let bound = match streams.listen(usual) {
            Err(error) if usual != addr && error.kind() == io::ErrorKind::AddrInUse => {
                streams.listen(addr)?
            }
            bound => bound?,
        };
        let access = Access::new(bound, public.clone(), &secret);
        let url = access.url();
        let greeting = greeting(&url, bound, public.as_ref());
        let (events, arriving) = unbounded();
        let (typed, lines) = bounded(LINES);
        let (shared, loop_waker) = (Arc::new(PageFlags::default()), LoopWaker::new(waker));
        let thread_waker = LoopWaker::new(driver.waker());
        // Former sessions may have left files there, which this session still offers.
        let session = random_u64().map_err(io::Error::other)?;
        let directories =
            PageDirectories { uploads: uploads.join(format!("{session:x}-")), downloads: download_dir };
        let server = PageServer::new(access, directories, Snapshot::restore(restored));
        let thread = PageThread {
            driver,
            streams,
            server,
            events: arriving,
            lines: typed,
            shared: shared.clone(),
            loop_waker: loop_waker.clone(),
            thread_waker: thread_waker.clone(),
        };
        let thread = thread::Builder::new().name("web".to_owned()).spawn(move || thread.run())?;
        Ok(Pages {
            url,
            port: bound.port(),
            greeting,
            events,
            lines,
            shared,
            loop_waker,
            thread_waker,
            thread: Some(thread),
        })
    }

    /// Returns the lines that tell the user how to open the page.
    pub(crate) fn greeting(&self) -> &[String] {
        &self.greeting
    }

    /// Returns the next line that was typed in a page.
    pub(crate) fn take(&self) -> Option<InputLine> {
        let line = self.lines.try_recv().ok()?;
        self.thread_waker.wake();
        Some(line)
    }

    /// Whether the loop may sleep as far as pages are concerned. New lines then wake it.
    pub(crate) fn may_sleep(&self) -> bool {
        self.loop_waker.arm();
        self.lines.is_empty()
    }

    /// Passes an event on to the pages. Returns what the node's own front end shows of it, if anything.
    pub(crate) fn show(&self, at: u64, event: SessionEvent) -> Option<SessionEvent> {
        let (own, for_pages) = routing::split(at, event);
        if let Some(event) = for_pages {
            let room = if Snapshot::depends_on(&event.event) { CHANGES } else { EVENTS };
            if self.events.len() >= room || self.events.send(event).is_err() {
                self.shared.has_lost.store(true, Ordering::Release);
            }
            self.thread_waker.wake();
        }
        own
    }
}

/// Says where the page is, and which part of the way to it others can read.
fn greeting(url: &str, bound: SocketAddr, public: Option<&PublicUrl>) -> Vec<String> {
    let mut lines = vec![format!("open {url} in your browser")];
    lines.extend(public.map(|_| format!("the proxy must pass requests and WebSockets on to {bound}")));
    let reader = match public {
        Some(public) if public.origin.is_secure => (!bound.ip().is_loopback()).then_some("the proxy"),
        Some(_) => Some("your browser"),
        None => (!bound.ip().is_loopback()).then_some("your browser"),
    };
    lines.extend(reader.map(|reader| {
        format!(
            "what the page and {reader} send each other is not encrypted; use this only in a trusted network"
        )
    }));
    lines
}

impl Drop for Pages {
    fn drop(&mut self) {
        self.shared.has_ended.store(true, Ordering::Release);
        self.thread_waker.wake_always();
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            log::error!("internal error: the thread that serves the page has panicked");
        }
    }
}

/// The thread that serves the page.
struct PageThread {
    driver: Driver,
    streams: Streams,
    server: PageServer,
    events: Receiver<PageEvent>,
    lines: Sender<InputLine>,
    shared: Arc<PageFlags>,
    loop_waker: Arc<LoopWaker>,
    thread_waker: Arc<LoopWaker>,
}

impl PageThread {
    fn run(mut self) {
        if let Err(error) = self.serve() {
            log::error!("the page has ended: {error}");
        }
    }

    fn serve(&mut self) -> io::Result<()> {
        while !self.shared.has_ended.load(Ordering::Acquire) {
            self.turn()?;
        }
        self.events.try_iter().for_each(|event| self.server.handle_event(event));
        self.server.end();
        self.streams.transmit(&mut self.driver, &mut self.server);
        let give_up =
            Wakeup { at: self.driver.now() + FLUSH_WITHIN, reason: "web: end without the last events" };
        while !self.streams.is_idle() && self.driver.now() < give_up.at {
            self.driver.wait(Some(give_up))?;
            self.streams.receive(&mut self.driver, &mut self.server);
            self.streams.transmit(&mut self.driver, &mut self.server);
        }
        Ok(())
    }

    fn turn(&mut self) -> io::Result<()> {
        self.thread_waker.arm();
        if !self.events.is_empty() {
            self.driver.stay_awake();
        }
        self.driver.wait(self.streams.poll_timeout(&self.server))?;
        self.server.set_time(self.driver.clock().unix_micros(self.driver.now()));
        if self.shared.has_lost.swap(false, Ordering::AcqRel) {
            log::debug!("pages start anew, because events came faster than they could be passed on");
            self.server.disconnect();
        }
        for event in self.events.try_iter().take(EVENTS) {
            self.server.handle_event(event);
        }
        self.streams.receive(&mut self.driver, &mut self.server);
        while !self.lines.is_full()
            && let Some(line) = self.server.poll_line()
        {
            _ = self.lines.try_send(line);
            self.loop_waker.wake();
        }
        while let Some((stream, task)) = self.server.poll_file_task() {
            self.server.handle_file_answer(stream, task.run());
        }
        self.server.flush();
        self.streams.transmit(&mut self.driver, &mut self.server);
        Ok(())
    }
}
