//! The terminal's modes: switches between them, and restores its original state at the end.

use std::io::{self, Write as _};
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};
use std::time::Duration;

use decury_platform::terminal::{self, Settings};

/// Makes the terminal mark pasted text.
const PASTE_MARKS_ON: &[u8] = b"\x1b[?2004h";
const PASTE_MARKS_OFF: &[u8] = b"\x1b[?2004l";

/// How long a signal to stop may take to arrive. Without a shell that could continue the process, it never does.
const STOPS_WITHIN: Duration = Duration::from_millis(500);

/// The terminal while the program uses it. Dropping this restores its original state.
#[derive(Debug)]
pub struct Terminal(Arc<Modes>);

/// The terminal's modes in different phases.
#[derive(Debug)]
pub struct Modes {
    /// The modes before the program started.
    found: Settings,
    /// The modes while no line is edited. They suppress the echo, since typed text is drawn when the next line is
    /// edited.
    quiet: Settings,
    /// The modes while a line is edited, as the editor has set them.
    editing: OnceLock<Settings>,
    /// How often the terminal was set up again after a stop.
    resumed: Mutex<u64>,
    resuming: Condvar,
}

impl Terminal {
    /// Prepares the terminal for editing.
    pub fn take() -> io::Result<Terminal> {
        let found = Settings::read()?;
        let quiet = found.without_echo();
        quiet.apply()?;
        Ok(Terminal(Arc::new(Modes {
            found,
            quiet,
            editing: OnceLock::new(),
            resumed: Mutex::default(),
            resuming: Condvar::new(),
        })))
    }

    /// Returns the modes for other threads.
    pub fn modes(&self) -> Arc<Modes> {
        self.0.clone()
    }
}

impl Drop for Terminal {
    /// Restores the terminal at every end, including errors and panics.
    fn drop(&mut self) {
        self.0.restore();
    }
}

impl Modes {
    /// Records the modes that the editor has set for editing a line.
    pub fn note_editing(&self) {
        if self.editing.get().is_none()
            && let Ok(modes) = Settings::read()
        {
            _ = self.editing.set(modes);
        }
    }

    /// Stops this process and its process group in the middle of a line, until the shell continues them.
    pub fn suspend(&self) {
        self.restore();
        let resumed = self.resumed.lock().unwrap_or_else(PoisonError::into_inner);
        let before = *resumed;
        terminal::stop();
        // Another thread may receive the signal, and stop this one a little later. A second signal from here could then
        // stop the process again right after the shell has continued it.
        let waited = self.resuming.wait_timeout_while(resumed, STOPS_WITHIN, |resumed| *resumed == before);
        drop(waited);
        self.resume(true);
    }

    /// Sets the terminal up again after a stop, because the shell has changed its modes.
    pub fn resume(&self, is_editing: bool) {
        match self.editing.get().filter(|_| is_editing) {
            Some(editing) => {
                _ = editing.apply();
                write(PASTE_MARKS_ON);
            }
            None => _ = self.quiet.apply(),
        }
        *self.resumed.lock().unwrap_or_else(PoisonError::into_inner) += 1;
        self.resuming.notify_all();
    }

    fn restore(&self) {
        write(PASTE_MARKS_OFF);
        _ = self.found.apply();
    }
}

/// Writes an escape sequence. Errors are ignored, since the user may have closed the terminal.
fn write(sequence: &[u8]) {
    _ = io::stdout().write_all(sequence);
    _ = io::stdout().flush();
}
