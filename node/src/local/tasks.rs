//! Gives each client two threads: one reads its socket, and one runs its task.

use std::io::{self, BufReader, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender, bounded, unbounded};
use decury_desktop::local_socket::{Listener, Stream};
use decury_model::base::line_number::LOCAL_CLIENTS;
use decury_platform::allow_descriptors;

use super::connection::{Arrival, Ask, Connection, News, Node, Purpose, Stop};
use super::frames::{self, Call, Exit, Input, REFUSED, Reply, Task};
use super::{joining, pipe, screen, send, status, tail};

/// The number of screens and `tail` commands at a time, and that of `send` commands. Both can last for as long as they like.
const TASKS_MAX: usize = 200;
/// The number of clients at a time. It leaves room for `status` and `stop`. Further ones wait to be accepted.
const CLIENTS_MAX: usize = 3 * TASKS_MAX;
/// The descriptors that the rest of the node needs beside those of the clients.
const OTHER_DESCRIPTORS: u64 = 424;
/// Time for which a task waits for its turn. Its client must not give up before.
const TURN_WITHIN: Duration = Duration::from_secs(2);
/// The number of a client's lines that are read ahead.
const INPUT_MAX: usize = 64;
/// The pause after a failure to accept, as when the process has no descriptor left.
const ACCEPT_AFTER: Duration = Duration::from_millis(100);

/// Admits the clients of all sockets that the node has had.
#[derive(Debug)]
pub(super) struct Reception {
    node: Node,
    arrived: AtomicU64,
    clients: Slots,
    readers: Slots,
    senders: Slots,
}

#[derive(Debug)]
struct Slots(Sender<()>, Receiver<()>);

/// One of the [`Slots`], which is free again when this is dropped.
struct Slot(Receiver<()>);

impl Slots {
    fn new(count: usize) -> Slots {
        let (take, free) = bounded(count);
        Slots(take, free)
    }

    fn take(&self) -> Slot {
        _ = self.0.send(());
        Slot(self.1.clone())
    }

    fn take_within(&self, time: Duration) -> Option<Slot> {
        self.0.send_timeout((), time).ok().map(|()| Slot(self.1.clone()))
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        _ = self.0.try_recv();
    }
}

impl Reception {
    pub(super) fn new(node: Node) -> Arc<Reception> {
        allow_descriptors(CLIENTS_MAX as u64 + OTHER_DESCRIPTORS);
        Arc::new(Reception {
            node,
            arrived: AtomicU64::new(0),
            clients: Slots::new(CLIENTS_MAX),
            readers: Slots::new(TASKS_MAX),
            senders: Slots::new(TASKS_MAX),
        })
    }

    /// Accepts clients until the listener is closed.
    pub(super) fn accept(self: Arc<Self>, listener: &Listener) {
        loop {
            let slot = self.clients.take();
            let Some(accepted) = listener.accept() else { return };
            let reception = self.clone();
            let started = accepted.and_then(|socket| {
                thread::Builder::new().name("client".to_owned()).spawn(move || {
                    if let Err(error) = read(&reception, &Arc::new(socket)) {
                        log::debug!("a client ends: {error}");
                    }
                    drop(slot);
                })
            });
            if let Err(error) = started {
                log::warn!("cannot accept a client: {error}");
                thread::sleep(ACCEPT_AFTER);
            }
        }
    }

    fn next_number(&self) -> u64 {
        let count = LOCAL_CLIENTS.end() - LOCAL_CLIENTS.start() + 1;
        LOCAL_CLIENTS.start() + self.arrived.fetch_add(1, Ordering::Relaxed) % count
    }

    /// Returns the slot that a task needs, if any, or the words that refuse it.
    fn admit(&self, task: &Task) -> Result<Option<Slot>, String> {
        let (slots, what) = match task {
            Task::Screen { .. } | Task::Tail { .. } => (&self.readers, "screens and tail commands"),
            Task::Send { .. } | Task::SendLines { .. } => (&self.senders, "send commands"),
            Task::Start | Task::Stop | Task::Status { .. } | Task::Page => return Ok(None),
        };
        match slots.take_within(TURN_WITHIN) {
            Some(slot) => Ok(Some(slot)),
            None => {
                Err(format!("the node serves at most {TASKS_MAX} {what} at a time; end some, and try again"))
            }
        }
    }
}

/// Reads until the client closes the socket. So it stays open after the task, and at most until the process ends.
fn read(reception: &Reception, socket: &Arc<Stream>) -> io::Result<()> {
    let mut lines = BufReader::new(&**socket);
    let call: Call = match frames::read(&mut lines) {
        Err(error) if error.kind() == ErrorKind::InvalidData => {
            let version = env!("CARGO_PKG_VERSION");
            let words = format!(
                "the running node has version {version}, which cannot do this; use decury stop first"
            );
            return frames::write(&**socket, &Reply::Exit(Exit::saying(REFUSED, words)));
        }
        call => call?,
    };
    let _slot = match reception.admit(&call.task) {
        Ok(slot) => slot,
        Err(words) => return frames::write(&**socket, &Reply::Exit(Exit::saying(REFUSED, words))),
    };
    let (number, node) = (reception.next_number(), reception.node.clone());
    let (typed, input) = bounded::<Input>(INPUT_MAX);
    let socket = socket.clone();
    thread::Builder::new().name("task".to_owned()).spawn(move || {
        let (told, news) = unbounded();
        node.ask(Ask::Arrive(number, purpose(&call.task), told));
        let Ok(News::Welcome(surroundings, running)) = news.recv() else {
            node.ask(Ask::Leave(number));
            _ = frames::write(&*socket, &Reply::Ending);
            return;
        };
        let connection = Connection {
            number,
            socket: &socket,
            input,
            news,
            node: &node,
            surroundings: *surroundings,
            directory: call.directory.clone().into(),
            last_line: 0,
        };
        serve(connection, call, running);
    })?;
    loop {
        _ = typed.send(frames::read(&mut lines)?);
    }
}

fn purpose(task: &Task) -> Purpose {
    match task {
        Task::Start | Task::Page | Task::Screen { .. } => Purpose::Lasting,
        Task::SendLines { .. } => Purpose::Pipe,
        Task::Stop | Task::Status { .. } | Task::Send { .. } | Task::Tail { .. } => Purpose::Other,
    }
}

fn serve(mut connection: Connection<'_>, call: Call, _running: Sender<()>) {
    let is_pipe = purpose(&call.task) == Purpose::Pipe;
    let result = run(&mut connection, call);
    connection.node.ask(Ask::Leave(connection.number));
    let ends_node = !connection.news.iter().any(|news| matches!(news, News::Left { ends_node: false }));
    let exit = match result {
        Ok(exit) => exit,
        Err(Stop::Refused(why)) => Exit::saying(REFUSED, why),
        Err(Stop::NodeEnded) if is_pipe => {
            _ = connection.reply(&Reply::Ending);
            return;
        }
        Err(Stop::NodeEnded) => {
            Exit::saying(REFUSED, format!("{} has stopped", connection.surroundings.name()))
        }
        Err(Stop::ClientGone) => return,
    };
    let display_name = connection.surroundings.display_name();
    _ = connection.reply(&Reply::Exit(Exit { ends_node, display_name, ..exit }));
}

fn run(connection: &mut Connection<'_>, Call { task, joins, desktop, .. }: Call) -> Result<Exit, Stop> {
    connection.reply(&Reply::Accepted)?;
    let joins: Vec<_> = joins.iter().filter_map(|line| connection.parse(line)).collect();
    if purpose(&task) == Purpose::Lasting {
        connection.node.ask(Ask::Stay(desktop));
    }
    match task {
        Task::Screen { size, colours, note } => return screen::run(connection, size, colours, note, joins),
        Task::Send { to, text, file, wait, is_original } => {
            let chat = joining::join_for(connection, joins, &to, wait)?;
            return send::run(connection, chat, text, file, is_original, wait);
        }
        Task::SendLines { to, wait, resumes } => {
            let chat = joining::join_for(connection, joins, &to, wait)?;
            return pipe::run(connection, chat, wait, resumes);
        }
        _ => {}
    }
    for join in joins {
        connection.run(join);
    }
    match task {
        Task::Start if connection.surroundings.is_in_foreground => {
            Ok(Exit::saying(0, "it is not in the background, so it ends when you quit it".to_owned()))
        }
        Task::Start | Task::Screen { .. } | Task::Send { .. } | Task::SendLines { .. } => Ok(Exit::default()),
        Task::Stop => {
            connection.node.ask(Ask::Stop);
            if connection.surroundings.is_store_in_trouble {
                return Ok(Exit::saying(0, "its latest messages could not be saved".to_owned()));
            }
            Ok(Exit::default())
        }
        Task::Page => page(connection),
        Task::Status { json } => status::run(connection, json),
        Task::Tail { chat, last, follows, json, colours } => {
            tail::run(connection, chat.as_deref(), last, follows, tail::Format { json, colours })
        }
    }
}

fn page(connection: &mut Connection<'_>) -> Result<Exit, Stop> {
    connection.node.ask(Ask::Page(connection.number));
    loop {
        if let Arrival::Page(url) = connection.next(None)? {
            connection.reply(&Reply::Page(url.map_err(Stop::Refused)?))?;
            return Ok(Exit::default());
        }
    }
}
