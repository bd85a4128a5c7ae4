//! Gives each client two threads: one reads its socket, and one runs its task.

use std::io::{self, BufReader, ErrorKind};
use std::sync::Arc;
use std::thread;
use std::time::Duration;

use crossbeam_channel::{Sender, bounded, unbounded};
use decury_cli::platform::local_socket::{Listener, Stream};

use super::connection::{Arrival, Ask, Connection, News, Node, Stop};
use super::frames::{self, Call, Exit, Input, REFUSED, Reply, Task};
use super::{screen, send, status, tail};
use crate::model::line_number::LOCAL_CLIENTS;

/// The number of clients at a time. Further ones wait to be accepted.
const CLIENTS_MAX: usize = 200;
/// The number of a client's lines that are read ahead.
const INPUT_MAX: usize = 64;
/// The pause after a failure to accept, as when the process has no descriptor left.
const ACCEPT_AFTER: Duration = Duration::from_millis(100);

pub(super) fn accept(listener: &Listener, node: &Node) {
    let (enter, leave) = bounded(CLIENTS_MAX);
    for number in LOCAL_CLIENTS.cycle() {
        _ = enter.send(());
        let (node, left) = (node.clone(), leave.clone());
        let started = listener.accept().and_then(|socket| {
            thread::Builder::new().name("client".to_owned()).spawn(move || {
                _ = read(number, &Arc::new(socket), node)
                    .inspect_err(|error| log::debug!("a client ends: {error}"));
                _ = left.try_recv();
            })
        });
        if let Err(error) = started {
            log::warn!("cannot accept a client: {error}");
            _ = leave.try_recv();
            thread::sleep(ACCEPT_AFTER);
        }
    }
}

/// Reads until the client closes the socket. So it stays open after the task, and at most until the process ends.
fn read(number: u64, socket: &Arc<Stream>, node: Node) -> io::Result<()> {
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
    let (typed, input) = bounded::<Input>(INPUT_MAX);
    let socket = socket.clone();
    thread::Builder::new().name("task".to_owned()).spawn(move || {
        let (told, news) = unbounded();
        node.ask(Ask::Arrive(number, told));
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

fn serve(mut connection: Connection<'_>, call: Call, _running: Sender<()>) {
    let result = run(&mut connection, call);
    connection.node.ask(Ask::Leave(connection.number));
    let ends_node = !connection.news.iter().any(|news| matches!(news, News::Left { ends_node: false }));
    let exit = match result {
        Ok(exit) => exit,
        Err(Stop::Refused(why)) => Exit::saying(REFUSED, why),
        Err(Stop::NodeEnded) => {
            Exit::saying(REFUSED, format!("{} has stopped", connection.surroundings.user()))
        }
        Err(Stop::ClientGone) => return,
    };
    _ = connection.reply(&Reply::Exit(Exit { ends_node, ..exit }));
}

fn run(connection: &mut Connection<'_>, Call { task, joins, .. }: Call) -> Result<Exit, Stop> {
    connection.reply(&Reply::Accepted)?;
    let joins: Vec<_> = joins.iter().filter_map(|line| connection.parse(line)).collect();
    if matches!(task, Task::Start | Task::Page | Task::Screen { .. }) {
        connection.node.ask(Ask::Stay);
    }
    if let Task::Screen { size, colours, note } = task {
        return screen::run(connection, size, colours, note, joins);
    }
    for join in joins {
        connection.run(join);
    }
    match task {
        Task::Start | Task::Screen { .. } => Ok(Exit::default()),
        Task::Stop => {
            connection.node.ask(Ask::Stop);
            Ok(Exit::default())
        }
        Task::Page => page(connection),
        Task::Status { json } => status::run(connection, json),
        Task::Send { to, text, file, wait } => send::run(connection, &to, text, file, wait),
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
