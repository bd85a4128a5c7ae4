//! The real terminal while it shows the full screen. It is restored at every end, including a panic.

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, TryLockError};
use std::time::{Duration, Instant};

use decury_platform::signals;
use decury_platform::terminal::{self, Stdout};
use ratatui::crossterm::cursor::Show;
use ratatui::crossterm::event::{
    DisableBracketedPaste, DisableFocusChange, DisableMouseCapture, EnableBracketedPaste, EnableFocusChange,
    EnableMouseCapture,
};
use ratatui::crossterm::execute;
use ratatui::crossterm::terminal::{
    DisableLineWrap, EnableLineWrap, EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode,
    enable_raw_mode,
};

use super::picture::Picture;

/// How long the end waits for a terminal that takes no output.
const END_WITHIN: Duration = Duration::from_millis(500);

pub(super) const BELL: &[u8] = b"\x07";

/// Returns the sequence that asks a terminal to put a text on the clipboard. That also works over SSH.
pub(super) fn copy_request(text: &str) -> String {
    format!("\x1b]52;c;{}\x07", data_encoding::BASE64.encode(text.as_bytes()))
}

/// Returns the terminal's columns and rows, or the usual ones if it does not know them.
pub fn size() -> (u16, u16) {
    let size = ratatui::crossterm::terminal::size().ok();
    size.filter(|&(columns, rows)| columns > 0 && rows > 0).unwrap_or_else(terminal::size)
}

#[derive(Debug)]
pub struct Display {
    shown: Mutex<Shown>,
    has_ended: AtomicBool,
}

#[derive(Debug)]
struct Shown {
    stdout: Stdout,
    /// What the terminal shows, if that is known.
    picture: Option<Picture>,
}

impl Display {
    /// Takes the terminal over. From now on, a panic in any thread restores it and ends the program.
    pub fn take() -> io::Result<Arc<Display>> {
        let shown = Mutex::new(Shown { stdout: terminal::stdout()?, picture: None });
        let display = Arc::new(Display { shown, has_ended: AtomicBool::new(false) });
        let (own, report) = (display.clone(), std::panic::take_hook());
        std::panic::set_hook(Box::new(move |panic| {
            own.end();
            report(panic);
            signals::interrupt();
        }));
        display.enter().inspect_err(|_| display.end())?;
        Ok(display)
    }

    /// Sets the terminal up, also after a shell has changed it.
    pub fn enter(&self) -> io::Result<()> {
        let Some(mut shown) = self.lock() else { return Ok(()) };
        shown.picture = None;
        disable_raw_mode().and_then(|()| enable_raw_mode())?;
        execute!(shown.stdout, EnterAlternateScreen, DisableLineWrap, EnableFocusChange, EnableMouseCapture)?;
        terminal::set_escape_input(true)?;
        // An old console of Windows does not mark pasted text.
        _ = execute!(shown.stdout, EnableBracketedPaste);
        Ok(())
    }

    /// Restores the terminal until [`Display::enter`].
    pub fn leave(&self) {
        self.lock().iter_mut().for_each(|shown| shown.restore());
    }

    /// Restores the terminal for good.
    pub fn end(&self) {
        if self.has_ended.swap(true, Ordering::AcqRel) {
            return;
        }
        let until = Instant::now() + END_WITHIN;
        while Instant::now() < until {
            match self.shown.try_lock() {
                Ok(mut shown) => return shown.restore(),
                Err(TryLockError::Poisoned(shown)) => return shown.into_inner().restore(),
                Err(TryLockError::WouldBlock) => std::thread::sleep(Duration::from_millis(1)),
            }
        }
        _ = disable_raw_mode();
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    /// Writes what differs from the last picture, in one piece. If nothing does, the terminal gets nothing.
    pub(super) fn show(&self, picture: Picture) -> io::Result<()> {
        let Some(mut shown) = self.lock().filter(|shown| shown.picture.as_ref() != Some(&picture)) else {
            return Ok(());
        };
        let bytes = picture.bytes_after(shown.picture.as_ref())?;
        shown.picture = Some(picture);
        shown.write(&bytes)
    }

    /// Makes the next picture a whole one, because the terminal may have lost or reflowed the last one.
    pub(super) fn forget(&self) {
        self.lock().iter_mut().for_each(|shown| shown.picture = None);
    }

    /// Writes bytes to the terminal, unless the screen is closed.
    pub fn write(&self, bytes: &[u8]) -> io::Result<()> {
        self.lock().map_or(Ok(()), |mut shown| shown.write(bytes))
    }

    fn lock(&self) -> Option<MutexGuard<'_, Shown>> {
        Some(self.shown.lock().unwrap_or_else(PoisonError::into_inner)).filter(|_| !self.has_ended())
    }
}

impl Shown {
    fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stdout.write_all(bytes).and_then(|()| self.stdout.flush())
    }

    /// Errors are ignored, since the user may have closed the terminal.
    fn restore(&mut self) {
        _ = terminal::set_escape_input(false);
        _ = execute!(self.stdout, DisableBracketedPaste);
        _ = execute!(
            self.stdout,
            DisableMouseCapture,
            DisableFocusChange,
            EnableLineWrap,
            LeaveAlternateScreen,
            Show
        );
        _ = disable_raw_mode();
    }
}
