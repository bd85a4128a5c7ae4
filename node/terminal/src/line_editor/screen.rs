//! A terminal that one thread writes to while a user edits a line on it in another.
//!
//! While a line is edited, output waits here, and this module interrupts the editor. Each time the editor draws its
//! prompt, it takes the waiting output and draws it above. At other times, output is written at once. So all output
//! appears, in order, and none of it within the typed line. (The editor's own printer would write past output that is
//! still waiting in it when a line has just ended, and would lose that output after the last line.)

use std::io::{self, Write};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use decury_platform::terminal::{self, Stdout};
use rustyline::ExternalPrinter;

use super::terminal_modes::Modes;

/// The number of waiting bytes. While a user searches the history, the editor does not draw new output.
const WAITING_MAX: usize = 64 * 1024;
/// Time within which the editor draws again, unless it is busy with the user.
const STAND_STILL_WITHIN: Duration = Duration::from_millis(100);
/// The text that makes the editor draw its prompt again. The editor prints it first: one row up, and down again.
const CALL: &str = "\x1b[A\n";

#[derive(Debug)]
pub struct Screen {
    state: Mutex<ScreenState>,
    changed: Condvar,
}

#[derive(Debug)]
struct ScreenState {
    phase: ScreenPhase,
    out: Stdout,
    /// Complete lines that wait to be drawn.
    waiting: String,
    /// Whether the editor has been interrupted and has not drawn since.
    called: bool,
    /// The number of rows of the edited line below the cursor.
    below: u16,
}

/// The current writer to the terminal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ScreenPhase {
    /// Any thread with output may write.
    Free,
    /// The editor writes, but has not drawn its prompt yet.
    Starting,
    /// The editor writes.
    Editing,
    /// The editor writes until it draws its prompt once more, and then blocks.
    Ending,
    /// Any thread with output may write, until the end of the program.
    Ended,
}

/// Interrupts the editor. This may block until the editor is ready.
pub type Caller = Box<dyn ExternalPrinter + Send>;

/// A stream that writes lines to the screen.
pub struct ScreenWriter {
    screen: Arc<Screen>,
    caller: Caller,
    line: Vec<u8>,
}

impl Screen {
    /// Creates a screen on this terminal, without an editor.
    pub fn new(out: Stdout) -> Screen {
        let state =
            ScreenState { phase: ScreenPhase::Free, out, waiting: String::new(), called: false, below: 0 };
        Screen { state: Mutex::new(state), changed: Condvar::new() }
    }

    /// Starts to edit a line. Returns false if editing has ended; the caller must then not start.
    pub fn begin(&self) -> bool {
        let mut state = self.lock();
        let is_free = state.phase == ScreenPhase::Free;
        if is_free {
            state.phase = ScreenPhase::Starting;
        }
        is_free
    }

    /// Returns the output to draw above the prompt. The editor calls this when it draws the prompt.
    ///
    /// After the end of editing, this never returns, because the terminal then belongs to other threads.
    pub fn draw(&self) -> String {
        let mut state = self.lock();
        match state.phase {
            ScreenPhase::Starting => state.phase = ScreenPhase::Editing,
            ScreenPhase::Ending => state.phase = ScreenPhase::Ended,
            _ => {}
        }
        self.changed.notify_all();
        while state.phase == ScreenPhase::Ended {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        state.called = false;
        std::mem::take(&mut state.waiting)
    }

    /// Notes that the editor moves the cursor, with this number of rows of its line below it.
    pub fn move_cursor(&self, below: u16) {
        self.lock().below = below;
    }

    /// Makes sure that the editor can move down to the end of its line, from which it erases upward.
    ///
    /// When a window shrinks, the terminal may remove the rows below the cursor. The editor would then begin too far
    /// up, and erase received messages.
    pub fn make_room(&self) {
        self.lock().make_room();
    }

    /// Adds text to draw above the prompt the next time, without interrupting the editor.
    pub fn add(&self, text: &str) {
        self.lock().waiting.push_str(text);
    }

    /// Erases a line that has just been entered, which takes so many rows above the cursor.
    pub fn erase_rows(&self, rows: u16) {
        let mut state = self.lock();
        if state.is_edited() {
            state.waiting.insert_str(0, &format!("\x1b[{rows}A\r\x1b[J"));
        }
    }

    /// Ends the editing of a line. The cursor is at the beginning of a row.
    pub fn finish(&self) -> io::Result<()> {
        let mut state = self.lock();
        match state.phase {
            ScreenPhase::Starting | ScreenPhase::Editing => state.phase = ScreenPhase::Free,
            ScreenPhase::Ending => state.phase = ScreenPhase::Ended,
            ScreenPhase::Free | ScreenPhase::Ended => {}
        }
        (state.called, state.below) = (false, 0);
        self.changed.notify_all();
        state.write_waiting()
    }

    /// Ends all editing: the prompt disappears, and output is written at once from now on.
    ///
    /// `caller` interrupts the editor a last time.
    pub fn end(&self, mut caller: Caller) {
        let mut state = self.lock();
        if matches!(state.phase, ScreenPhase::Starting | ScreenPhase::Editing) {
            state.phase = ScreenPhase::Ending;
            // The interruption may have to wait for an editor that is busy with the user, but this method must not
            // block.
            _ = thread::Builder::new().name("caller".to_owned()).spawn(move || caller.print(CALL.to_owned()));
            let drawing = |state: &mut ScreenState| state.phase == ScreenPhase::Ending;
            let waited = self.changed.wait_timeout_while(state, STAND_STILL_WITHIN, drawing);
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
            _ = state.out.write_all(b"\r\x1b[J");
        }
        state.phase = ScreenPhase::Ended;
        self.changed.notify_all();
        _ = state.write_waiting();
    }

    /// Sets the terminal up again after the process was stopped, and makes the editor redraw its line.
    pub fn resume(&self, modes: &Modes, caller: &mut Caller) {
        let mut state = self.lock();
        match state.phase {
            ScreenPhase::Free => return modes.resume(false),
            ScreenPhase::Editing => modes.resume(true),
            ScreenPhase::Starting | ScreenPhase::Ending | ScreenPhase::Ended => return,
        }
        state.called = true;
        drop(state);
        // A stopped process gets no signal when the window changes its size.
        terminal::announce_size();
        _ = caller.print(CALL.to_owned());
    }

    /// Shows complete lines.
    fn show(&self, caller: &mut Caller, text: &str) -> io::Result<()> {
        let mut state = self.lock();
        while state.is_edited() && state.waiting.len() > WAITING_MAX {
            state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
        }
        state.waiting.push_str(text);
        if !state.is_edited() {
            return state.write_waiting();
        }
        let must_call = !std::mem::replace(&mut state.called, true);
        state.make_room();
        drop(state);
        if must_call {
            // If the editor has ended, its output stays here, and the thread that ended it writes it.
            _ = caller.print(CALL.to_owned());
        }
        Ok(())
    }

    /// Locks the state. If a thread panicked while it held the lock, the others still need the screen.
    fn lock(&self) -> MutexGuard<'_, ScreenState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ScreenState {
    fn is_edited(&self) -> bool {
        matches!(self.phase, ScreenPhase::Starting | ScreenPhase::Editing | ScreenPhase::Ending)
    }

    /// Scrolls if there are too few rows below the cursor, which stays at its place in the text.
    fn make_room(&mut self) {
        let rows = self.below.min(terminal::size().1.saturating_sub(1));
        if rows > 0 {
            let down = "\x1bD".repeat(rows.into());
            _ = self.out.write_all(format!("{down}\x1b[{rows}A").as_bytes());
        }
    }

    fn write_waiting(&mut self) -> io::Result<()> {
        let waiting = std::mem::take(&mut self.waiting);
        self.out.write_all(waiting.as_bytes())
    }
}

impl ScreenWriter {
    /// Creates a stream that writes to this screen.
    pub fn new(screen: Arc<Screen>, caller: Caller) -> ScreenWriter {
        ScreenWriter { screen, caller, line: Vec::new() }
    }
}

impl Write for ScreenWriter {
    /// Buffers a line until it is complete. The bell takes no room, and need not wait for one.
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.line.extend_from_slice(bytes);
        if let Some(end) = self.line.iter().rposition(|&byte| matches!(byte, b'\n' | b'\x07')) {
            let rest = self.line.split_off(end + 1);
            let lines = std::mem::replace(&mut self.line, rest);
            self.screen.show(&mut self.caller, &String::from_utf8_lossy(&lines))?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs::File;
    use std::io::Read as _;
    use std::os::fd::OwnedFd;
    use std::sync::mpsc::{Sender, channel};

    use super::*;

    /// A caller that reports each call.
    struct Called(Sender<()>);

    impl ExternalPrinter for Called {
        fn print(&mut self, _: String) -> rustyline::Result<()> {
            _ = self.0.send(());
            Ok(())
        }
    }

    /// Creates a screen, the reader of its output, a writer, and the receiver that counts the interruptions.
    fn setup() -> (Arc<Screen>, File, ScreenWriter, std::sync::mpsc::Receiver<()>) {
        let (read, write) = io::pipe().unwrap();
        let screen = Arc::new(Screen::new(File::from(OwnedFd::from(write))));
        let (sender, calls) = channel();
        let writer = ScreenWriter::new(screen.clone(), Box::new(Called(sender)));
        (screen, File::from(OwnedFd::from(read)), writer, calls)
    }

    fn written(mut screen: File) -> String {
        let mut text = String::new();
        screen.read_to_string(&mut text).unwrap();
        text
    }

    #[test]
    fn output_before_during_and_after_a_line_appears_in_order() {
        let (screen, out, mut writer, calls) = setup();
        writer.write_all(b"one\ntw").unwrap();
        assert!(screen.begin());
        writer.write_all(b"o\n").unwrap();
        assert_eq!(screen.draw(), "two\n");
        writer.write_all(b"three\nfour\n").unwrap();
        writer.write_all(b"five\n").unwrap();
        assert_eq!(calls.iter().take(2).count(), 2);
        assert!(calls.try_recv().is_err(), "it was called once for each time that it drew");
        screen.finish().unwrap();
        writer.write_all(b"six\n").unwrap();
        drop((screen, writer));
        assert_eq!(written(out), "one\nthree\nfour\nfive\nsix\n");
    }

    #[test]
    fn at_the_end_the_editor_stands_still_and_the_rest_is_written() {
        let (screen, out, mut writer, _calls) = setup();
        assert!(screen.begin());
        assert_eq!(screen.draw(), "");
        writer.write_all(b"last\n").unwrap();
        let editor = screen.clone();
        thread::spawn(move || editor.draw());
        // The drawing above may happen before the end and remove the line, or after the end and leave it.
        screen.end(Box::new(Called(channel().0)));
        assert!(!screen.begin());
        writer.write_all(b"bye\n").unwrap();
        let mut text = String::new();
        let mut bytes = [0; 64];
        while !text.ends_with("bye\n") {
            let length = (&out).read(&mut bytes).unwrap();
            text.push_str(std::str::from_utf8(&bytes[..length]).unwrap());
        }
        assert!(["\r\x1b[Jbye\n", "\r\x1b[Jlast\nbye\n"].contains(&text.as_str()), "{text:?}");
    }
}
