//! The client's side of `decury send --lines`: it reads the input, and keeps each line until a node says that it is safe.
//!
//! If the node ends, the client finds or starts the next one, and passes those lines on again.

use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use decury::base::id::MessageId;
use decury_desktop::local_socket::Stream;
use decury_model::input::line_reader::{InputText, LineReader};
use decury_model::{Command, input, without_styles};
use decury_platform::status::print_status;

use super::client::{self, Client, ClientError};
use super::frames::{self, Call, Exit, Input, LINES_AHEAD, REFUSED, Reply, Resumption, Task};
use super::launch::{Launch, call_or_start};

/// Time for whoever has ended the node to start the next one, before this client starts its own.
const RESTARTS_WITHIN: Duration = Duration::from_secs(3);
const LOOK_EVERY: Duration = Duration::from_millis(20);
/// The number of nodes in a row that may end without having taken a line.
const FRUITLESS_MAX: u32 = 20;

/// What the two threads share.
#[derive(Debug, Default)]
struct Pipe {
    state: Mutex<State>,
    has_changed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    /// The lines that are not safe yet, with their numbers.
    lines: VecDeque<(u64, String)>,
    /// How many of them a node has got.
    passed: usize,
    /// The node that takes lines.
    socket: Option<Arc<Stream>>,
    has_ended: bool,
    has_refused: bool,
}

/// The main thread's part.
#[derive(Debug, Default)]
struct Progress {
    pipe: Arc<Pipe>,
    is_reading: bool,
    /// The number of the last safe line, and its message.
    last: Option<u64>,
    id: Option<MessageId>,
    has_said: bool,
}

/// Posts the lines of the input. The task of `call` is [`Task::SendLines`].
pub(crate) fn send_lines(directory: &Path, call: Call, mut node: Launch) -> Exit {
    let mut progress = Progress::default();
    let outcome = progress.run(directory, call, &mut node);
    let mut exit = outcome.unwrap_or_else(|error| Exit::saying(REFUSED, error.to_string()));
    if exit.code == REFUSED && progress.is_reading {
        let place = match progress.last {
            Some(line) => format!("line {line} is the last one that is sure to be sent"),
            None => "no line is sure to be sent".to_owned(),
        };
        exit.words = exit.words.map(|words| format!("{words}; {place}"));
    }
    if progress.pipe.lock().has_refused {
        exit.code = REFUSED;
    }
    exit
}

impl Progress {
    fn run(&mut self, directory: &Path, mut call: Call, node: &mut Launch) -> Result<Exit, ClientError> {
        let since = SystemTime::UNIX_EPOCH.elapsed().map_or(0, |time| time.as_micros() as u64);
        let mut client = call_or_start(directory, &call, node)?;
        let mut fruitless = 0;
        loop {
            let last = self.last;
            if let Some(exit) = self.serve(client)? {
                return Ok(exit);
            }
            fruitless = if self.last == last { fruitless + 1 } else { 0 };
            if fruitless == FRUITLESS_MAX {
                return Err(ClientError::Lost(", again and again"));
            }
            let ended_at = Instant::now();
            let doubtful = self.pipe.detach();
            if let Task::SendLines { resumes, .. } = &mut call.task {
                *resumes = Some(Resumption { since, after: self.id, doubtful });
            }
            // A quiet pipe needs no node.
            if self.is_reading {
                drop(self.pipe.wait_while(|state| state.lines.is_empty() && !state.has_ended));
            }
            client = next_node(directory, &call, node, ended_at + RESTARTS_WITHIN)?;
        }
    }

    /// Returns `None` if the node ends before the task.
    fn serve(&mut self, mut client: Client) -> Result<Option<Exit>, ClientError> {
        let mut next_id = None;
        loop {
            match client.next_reply() {
                Ok(Reply::Reading) => self.attach(client.socket.clone())?,
                Ok(Reply::Id(id)) => next_id = Some(id),
                Ok(Reply::Sent) => {
                    self.last = self.pipe.take_first();
                    self.id = next_id.take();
                }
                Ok(Reply::Notice(words)) if !self.has_said => {
                    self.has_said = true;
                    print_status(&words);
                }
                Ok(Reply::Exit(exit)) => return Ok(Some(client.conclude(exit))),
                Err(error) if error.kind() == ErrorKind::InvalidData => return Err(ClientError::Newer),
                Ok(Reply::Ending) | Err(_) => return Ok(None),
                Ok(_) => {}
            }
        }
    }

    fn attach(&mut self, socket: Arc<Stream>) -> io::Result<()> {
        let mut state = self.pipe.lock();
        for (number, line) in &state.lines {
            pass_on(&socket, &Input::Line(*number, line.clone()));
        }
        if state.has_ended {
            pass_on(&socket, &Input::End);
        }
        state.passed = state.lines.len();
        state.socket = Some(socket);
        if !self.is_reading {
            let pipe = self.pipe.clone();
            thread::Builder::new().name("input".to_owned()).spawn(move || pipe.read_all())?;
            self.is_reading = true;
        }
        Ok(())
    }
}

/// Gives the task to the next node. It starts one only from `starts_at` on.
fn next_node(
    directory: &Path,
    call: &Call,
    node: &mut Launch,
    starts_at: Instant,
) -> Result<Client, ClientError> {
    while Instant::now() < starts_at {
        thread::sleep(LOOK_EVERY);
        if let Some(client) = client::call(directory, call)? {
            return Ok(client);
        }
    }
    call_or_start(directory, call, node)
}

/// The main thread notices it if the node is gone.
fn pass_on(socket: &Stream, input: &Input) {
    _ = frames::write(socket, input);
}

impl Pipe {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn wait_while(&self, must_wait: impl FnMut(&mut State) -> bool) -> MutexGuard<'_, State> {
        self.has_changed.wait_while(self.lock(), must_wait).unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets the oldest line, and returns its number.
    fn take_first(&self) -> Option<u64> {
        let mut state = self.lock();
        let (number, _) = state.lines.pop_front()?;
        state.passed -= 1;
        self.has_changed.notify_all();
        Some(number)
    }

    /// Notes the end of a node, and returns the number of lines that it may have kept.
    fn detach(&self) -> usize {
        let mut state = self.lock();
        state.socket = None;
        state.passed
    }

    fn read_all(&self) {
        if let Err(error) = self.read_lines() {
            self.refuse(&format!("cannot read the input: {error}"));
        }
        let mut state = self.lock();
        state.has_ended = true;
        if let Some(socket) = &state.socket {
            pass_on(socket, &Input::End);
        }
        self.has_changed.notify_all();
    }

    /// A line that cannot be a message does not end a log of days.
    fn read_lines(&self) -> io::Result<()> {
        let mut lines = LineReader::new(io::stdin())?;
        while let Some((number, InputText::Whole(line) | InputText::TooLong(line))) = lines.next_line()? {
            // An alert with a wrong character is better than none.
            let line = String::from_utf8_lossy(line);
            let line = without_styles(line.trim_end_matches('\r'));
            if line.trim().is_empty() {
                continue;
            }
            if line.contains('\0') {
                self.refuse(&format!("line {number}: it has a zero byte, so it was not sent"));
            } else if let Command::Refuse { text, .. } = input::as_text(&line, None) {
                self.refuse(&format!("line {number}: {text}"));
            } else {
                self.push(number, line.into_owned());
            }
        }
        Ok(())
    }

    fn push(&self, number: u64, line: String) {
        let mut state = self.wait_while(|state| state.lines.len() == LINES_AHEAD);
        if let Some(socket) = &state.socket {
            pass_on(socket, &Input::Line(number, line.clone()));
            state.passed += 1;
        }
        state.lines.push_back((number, line));
        self.has_changed.notify_all();
    }

    fn refuse(&self, why: &str) {
        self.lock().has_refused = true;
        print_status(why);
    }
}
