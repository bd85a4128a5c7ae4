//! A task's ends of its client's socket and of the queues to the main loop. Its thread may block on both.

use std::io;
use std::path::PathBuf;
use std::time::Instant;

use crossbeam_channel::{Receiver, Sender, at, never, select_biased};
use decury::io::Waker;
use decury_desktop::local_socket::Stream;
use decury_files::typed_path;
use decury_model::base::line_number::LineNumber;
use decury_model::input;
use decury_model::input::line_reader::InputText;
use decury_model::timeline::{Request, Scene, Update};
use decury_model::{Chat, Command, InputLine, Sentence, SessionEvent};

use super::frames::{self, Input, Reply};
use super::surroundings::Surroundings;

/// What a task asks of the main loop. The numbers are those of clients.
#[derive(Debug)]
pub(super) enum Ask {
    Arrive(u64, Purpose, Sender<News>),
    Timeline(u64, Request),
    /// The task has caught up, and wants events again.
    Resume(u64),
    /// The node must run on without clients. The user sits at this desktop session, if any.
    Stay(Option<String>),
    Page(u64),
    Stop,
    Leave(u64),
}

/// What a client needs of a node that runs only for its clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It would rather start its own, with its options.
    Lasting,
    /// It would go on with the next node.
    Pipe,
    Other,
}

/// What the main loop tells a task.
#[derive(Debug)]
pub(super) enum News {
    /// The node's end waits a moment for the sender to be dropped.
    Welcome(Box<Surroundings>, Sender<()>),
    Ending,
    Event(u64, Box<SessionEvent>),
    Update(Box<Update>),
    Page(Result<String, String>),
    /// Only answers follow until the task resumes.
    Behind,
    Resumed(Box<Surroundings>),
    Left {
        ends_node: bool,
    },
}

/// The way to the main loop.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) asks: Sender<Ask>,
    pub(super) lines: Sender<InputLine>,
    pub(super) waker: Waker,
}

impl Node {
    pub(super) fn ask(&self, ask: Ask) {
        _ = self.asks.send(ask);
        self.waker.wake();
    }
}

/// What a task waits for.
#[derive(Debug)]
pub(super) enum Arrival {
    Input(Input),
    Event(u64, Box<SessionEvent>),
    Update(Box<Update>),
    Page(Result<String, String>),
    /// Events are missing before this.
    Gap,
    Deadline,
}

/// Why a task cannot continue.
#[derive(Debug)]
pub(super) enum Stop {
    ClientGone,
    NodeEnded,
    /// The reason, for the user.
    Refused(String),
}

impl From<io::Error> for Stop {
    fn from(_: io::Error) -> Stop {
        Stop::ClientGone
    }
}

#[derive(Debug)]
pub(super) struct Connection<'a> {
    pub(super) number: u64,
    pub(super) socket: &'a Stream,
    pub(super) input: Receiver<Input>,
    pub(super) news: Receiver<News>,
    pub(super) node: &'a Node,
    /// Their state after the last arrival.
    pub(super) surroundings: Surroundings,
    /// The client's working directory.
    pub(super) directory: PathBuf,
    pub(super) last_line: u64,
}

impl Connection<'_> {
    /// Ends a task with an error of the session, which calls people what the screens do.
    pub(super) fn refusal(&self, text: &Sentence) -> Stop {
        Stop::Refused(text.worded(self.surroundings.model.names()))
    }

    pub(super) fn next(&mut self, deadline: Option<Instant>) -> Result<Arrival, Stop> {
        loop {
            let news = select_biased! {
                recv(self.input) -> input => return input.map(Arrival::Input).map_err(|_| Stop::ClientGone),
                recv(deadline.map_or_else(never, at)) -> _ => return Ok(Arrival::Deadline),
                recv(self.news) -> news => news.map_err(|_| Stop::NodeEnded)?,
            };
            match news {
                News::Event(at, event) => {
                    self.surroundings.apply(&event);
                    return Ok(Arrival::Event(at, event));
                }
                News::Update(update) => return Ok(Arrival::Update(update)),
                News::Page(url) => return Ok(Arrival::Page(url)),
                News::Behind => self.node.ask(Ask::Resume(self.number)),
                News::Resumed(surroundings) => {
                    self.surroundings = *surroundings;
                    return Ok(Arrival::Gap);
                }
                News::Welcome(..) | News::Ending | News::Left { .. } => {}
            }
        }
    }

    pub(super) fn reply(&self, reply: &Reply) -> Result<(), Stop> {
        Ok(frames::write(self.socket, reply)?)
    }

    pub(super) fn print(&self, bytes: &[u8]) -> Result<(), Stop> {
        match bytes {
            [] => Ok(()),
            _ => self.reply(&Reply::Output(String::from_utf8_lossy(bytes).into_owned())),
        }
    }

    /// Submits a command. Returns the number that its answers have.
    pub(super) fn run(&mut self, command: Command) -> u64 {
        let line = self.unused_line();
        self.submit(line, command);
        line
    }

    pub(super) fn unused_line(&mut self) -> u64 {
        self.last_line += 1;
        self.last_line
    }

    /// Submits a command under a number of the task's own. Its paths are those of the client.
    pub(super) fn submit(&self, line: u64, mut command: Command) {
        match &mut command {
            Command::SendFile { path, .. }
            | Command::Export { path, .. }
            | Command::AcceptFile { path: Some(path), .. } => {
                // The session explains a bad one.
                if let Ok(meant) = typed_path::read_in(&self.directory, &*path) {
                    *path = meant;
                }
            }
            Command::AcceptFile { path, .. } => *path = Some(self.directory.clone()),
            _ => {}
        }
        let re = Some(LineNumber { front_end: self.number, line }.join());
        _ = self.node.lines.send(InputLine { re, command });
        self.node.waker.wake();
    }

    pub(super) fn subscribe(&self, request: Request) {
        self.node.ask(Ask::Timeline(self.number, request));
    }

    /// Returns what a screen without an open conversation would show.
    pub(super) fn scene(&mut self) -> Result<Scene, Stop> {
        self.subscribe(Request::Next);
        loop {
            if let Arrival::Update(update) = self.next(None)? {
                self.subscribe(Request::Close);
                let mut scene = Scene::default();
                scene.apply(*update);
                return Ok(scene);
            }
        }
    }

    /// Parses a line as one of a script.
    pub(super) fn parse(&self, line: &str) -> Option<Command> {
        input::parse_script(InputText::Whole(line.as_bytes()), self.surroundings.model.names())
    }

    /// Returns the conversation that an argument names.
    pub(super) fn chat(&self, name: &str) -> Result<Chat, Stop> {
        let chat = self.parse(&format!("!w {name}")).and_then(|command| command.destination());
        chat.ok_or_else(|| Stop::Refused(format!("{name:?} is neither a GROUP nor a @USER")))
    }
}
