//! The client's side of `decury send --lines`: it reads the input, and passes each line on as the node takes the earlier ones.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use crossbeam_channel::{Receiver, Sender, bounded};
use decury_cli::platform::local_socket::Stream;
use decury_cli::status::print_status;
use decury_model::input::line_reader::{InputText, LineReader};
use decury_model::{Command, input, without_styles};

use super::frames::{self, Input, LINES_AHEAD};

/// The main thread's end of the thread that reads.
#[derive(Debug)]
pub(super) struct PipedLines {
    /// Has an entry for each line that the node has not sent yet.
    ahead: Receiver<()>,
    has_refused: Arc<AtomicBool>,
}

impl PipedLines {
    pub(super) fn start(socket: Arc<Stream>) -> io::Result<PipedLines> {
        let (room, ahead) = bounded(LINES_AHEAD);
        let has_refused = Arc::new(AtomicBool::new(false));
        let flag = has_refused.clone();
        thread::Builder::new().name("input".to_owned()).spawn(move || {
            let refuse = |why: String| {
                flag.store(true, Ordering::Release);
                print_status(&why);
            };
            if let Err(error) = pass_on(&socket, &room, refuse) {
                refuse(format!("cannot read the input: {error}"));
            }
            // The main thread reports it if the node is gone.
            _ = frames::write(&*socket, &Input::End);
        })?;
        Ok(PipedLines { ahead, has_refused })
    }

    /// Makes room for another line.
    pub(super) fn handle_sent(&self) {
        _ = self.ahead.try_recv();
    }

    pub(super) fn has_refused(&self) -> bool {
        self.has_refused.load(Ordering::Acquire)
    }
}

/// Passes the lines on until the input or the task ends. A line that cannot be a message does not end a log of days.
fn pass_on(socket: &Stream, room: &Sender<()>, refuse: impl Fn(String)) -> io::Result<()> {
    let mut lines = LineReader::new(io::stdin())?;
    while let Some((number, InputText::Whole(line) | InputText::TooLong(line))) = lines.next_line()? {
        // An alert with a wrong character is better than none.
        let line = String::from_utf8_lossy(line);
        let line = without_styles(line.trim_end_matches('\r'));
        if line.trim().is_empty() {
            continue;
        }
        if line.contains('\0') {
            refuse(format!("line {number}: it has a zero byte, so it was not sent"));
            continue;
        }
        if let Command::Refuse { text, .. } = input::as_text(&line, None) {
            refuse(format!("line {number}: {text}"));
            continue;
        }
        if room.send(()).is_err() || frames::write(socket, &Input::Line(number, line.into_owned())).is_err() {
            break;
        }
    }
    Ok(())
}
