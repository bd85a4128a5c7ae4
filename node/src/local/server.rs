//! The main loop's end of the local socket. It never waits for a client: one that falls behind misses events, and is told.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};
use decury::io::Waker;
use decury_model::base::line_number::LineNumber;
use decury_model::timeline::{Request, ScreenId, Update};
use decury_model::{InputLine, SessionEvent};

use super::address::Socket;
use super::connection::{Ask, News, Node, Purpose};
use super::surroundings::Surroundings;
use super::tasks::Reception;

/// The number of events that wait for one client, without its answers.
const EVENTS_MAX: usize = 1_024;
/// The number of lines that wait for the session. Further ones wait in their threads.
const LINES_MAX: usize = 256;
/// Time for the clients to hear of the node's end.
const LAST_WORDS_WITHIN: Duration = Duration::from_millis(300);

/// What a client wants from the main loop, apart from commands.
#[derive(Debug)]
pub(crate) enum Wish {
    Timeline(ScreenId, Request),
    /// [`LocalServer::show_page`] answers this client.
    Page(u64),
    /// The node runs on without clients from now on. The user sits at this desktop session, if any.
    Stay(Option<String>),
    Stop,
}

#[derive(Debug)]
pub(crate) struct LocalServer {
    socket: Option<Socket>,
    reception: Arc<Reception>,
    asks: Receiver<Ask>,
    lines: Receiver<InputLine>,
    clients: BTreeMap<u64, Client>,
    pub(crate) surroundings: Surroundings,
    phase: Phase,
    /// Each task's thread holds a copy of the sender, so the receiver learns when all have ended.
    tasks: (Option<Sender<()>>, Receiver<()>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Starting,
    Running,
    Ending,
}

#[derive(Debug)]
struct Client {
    news: Sender<News>,
    purpose: Purpose,
    is_behind: bool,
}

impl LocalServer {
    /// Starts to accept clients, if there is a socket.
    pub(crate) fn start(
        socket: Option<Socket>,
        surroundings: Surroundings,
        waker: Waker,
    ) -> io::Result<LocalServer> {
        let (asked, asks) = unbounded();
        let (typed, lines) = bounded(LINES_MAX);
        let (running, ended) = bounded(0);
        let mut server = LocalServer {
            socket: None,
            reception: Reception::new(Node { asks: asked, lines: typed, waker }),
            asks,
            lines,
            clients: BTreeMap::new(),
            surroundings,
            phase: Phase::Starting,
            tasks: (Some(running), ended),
        };
        if let Some(socket) = socket {
            server.listen(socket)?;
        }
        Ok(server)
    }

    fn listen(&mut self, socket: Socket) -> io::Result<()> {
        let (reception, listener) = (self.reception.clone(), socket.listener.clone());
        std::thread::Builder::new().name("local".to_owned()).spawn(move || reception.accept(&listener))?;
        self.socket = Some(socket);
        Ok(())
    }

    /// Makes the socket in a data directory again if it is gone. The clients that are connected stay so.
    pub(crate) fn keep_socket(&mut self, directory: &Path) {
        if self.socket.as_ref().is_some_and(Socket::is_intact) {
            return;
        }
        // The old one removes its files, so it goes first.
        let had_one = self.socket.take().is_some();
        match Socket::open(directory).and_then(|socket| self.listen(socket)) {
            Ok(()) => log::info!("the socket for other commands was gone, and is there again"),
            Err(error) if had_one => {
                log::error!("the socket for other commands is gone: {error}; still trying")
            }
            Err(_) => {}
        }
    }

    /// Handles the clients' requests until one needs the main loop.
    pub(crate) fn poll_wish(&mut self) -> Option<Wish> {
        loop {
            match self.asks.try_recv().ok()? {
                Ask::Arrive(number, purpose, news) => {
                    if purpose == Purpose::Lasting && self.serves_only_pipes() {
                        self.close();
                    }
                    self.clients.insert(number, Client { news, purpose, is_behind: false });
                    self.greet(number);
                }
                Ask::Timeline(number, request) => {
                    if let Request::Open(Some(position)) = request {
                        self.surroundings.opened = Some(position.chat);
                    }
                    return Some(Wish::Timeline(number, request));
                }
                Ask::Resume(number) => {
                    self.clients.entry(number).and_modify(|client| client.is_behind = false);
                    self.tell(number, News::Resumed(Box::new(self.surroundings.clone())));
                }
                Ask::Stay(desktop) => {
                    self.surroundings.is_transient = false;
                    return Some(Wish::Stay(desktop));
                }
                Ask::Page(number) => return Some(Wish::Page(number)),
                Ask::Stop => return Some(Wish::Stop),
                Ask::Leave(number) => {
                    let client = self.clients.remove(&number);
                    if self.is_unneeded() {
                        self.close();
                    }
                    let ends_node = self.phase == Phase::Ending;
                    client.inspect(|client| _ = client.news.send(News::Left { ends_node }));
                    return Some(Wish::Timeline(number, Request::Close));
                }
            }
        }
    }

    /// Returns the next command of a client.
    pub(crate) fn take_line(&self) -> Option<InputLine> {
        self.lines.try_recv().ok()
    }

    pub(crate) fn has_lines(&self) -> bool {
        !self.lines.is_empty()
    }

    pub(crate) fn has_clients(&self) -> bool {
        !self.clients.is_empty()
    }

    /// Whether the node was started for clients, and has none.
    pub(crate) fn is_unneeded(&self) -> bool {
        self.surroundings.is_transient && self.clients.is_empty() && self.lines.is_empty()
    }

    /// Whether the node was started for clients, and all of those would go on with another one.
    fn serves_only_pipes(&self) -> bool {
        let are_pipes = self.clients.values().all(|client| client.purpose == Purpose::Pipe);
        self.surroundings.is_transient && !self.clients.is_empty() && are_pipes
    }

    /// Turns further clients away, because the node ends.
    pub(crate) fn close(&mut self) {
        self.phase = Phase::Ending;
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.phase == Phase::Ending
    }

    pub(crate) fn update(&self, screen: ScreenId, update: Update) {
        self.tell(screen, News::Update(Box::new(update)));
    }

    pub(crate) fn show_page(&self, client: u64, url: Result<String, String>) {
        self.tell(client, News::Page(url));
    }

    /// Passes an event on to the clients. Returns what the other front ends get of it.
    pub(crate) fn show(&mut self, at: u64, mut event: SessionEvent) -> Option<SessionEvent> {
        self.surroundings.apply(&event);
        if self.phase == Phase::Starting {
            if matches!(event, SessionEvent::Ready { .. }) {
                self.phase = Phase::Running;
                for &number in self.clients.keys() {
                    self.greet(number);
                }
            }
            return Some(event);
        }
        let is_answer = event.is_answer();
        let line = event.re().map(LineNumber::split).filter(LineNumber::is_local);
        if line.is_some() {
            event.re_mut().and_then(Option::take);
        }
        for (&number, client) in &mut self.clients {
            match line.filter(|line| line.front_end == number) {
                Some(line) => client.show(at, &event, Some(line.line)),
                None if is_answer || client.is_behind => {}
                None if client.news.len() < EVENTS_MAX => client.show(at, &event, None),
                None => {
                    client.is_behind = true;
                    _ = client.news.send(News::Behind);
                }
            }
        }
        (line.is_none() || !is_answer).then_some(event)
    }

    fn greet(&self, number: u64) {
        match (self.phase, &self.tasks.0) {
            (Phase::Starting, _) => {}
            (Phase::Running, Some(running)) => {
                self.tell(number, News::Welcome(Box::new(self.surroundings.clone()), running.clone()));
            }
            _ => self.tell(number, News::Ending),
        }
    }

    fn tell(&self, number: u64, news: News) {
        if let Some(client) = self.clients.get(&number) {
            _ = client.news.send(news);
        }
    }
}

impl Client {
    fn show(&self, at: u64, event: &SessionEvent, line: Option<u64>) {
        let mut event = Box::new(event.clone());
        if let Some(re) = event.re_mut() {
            *re = line;
        }
        _ = self.news.send(News::Event(at, event));
    }
}

impl Drop for LocalServer {
    fn drop(&mut self) {
        self.clients.clear();
        self.tasks.0 = None;
        _ = self.tasks.1.recv_timeout(LAST_WORDS_WITHIN);
    }
}
