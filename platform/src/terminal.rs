//! The terminal's abilities and settings.
//!
//! In line mode, Windows' console edits lines by itself, so only the full screen changes its settings.

use std::io::{self, IsTerminal as _};

pub use system::*;

/// Whether stdin and stdout are terminals.
pub fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stdout().is_terminal()
}

/// Whether the program can edit lines itself.
pub fn can_edit() -> bool {
    cfg!(unix) && can_draw()
}

/// Whether the program can draw on the whole terminal.
pub fn can_draw() -> bool {
    is_interactive() && takes_escapes()
}

/// Whether the output may have colours.
pub fn has_colours() -> bool {
    let unwanted = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    io::stdout().is_terminal() && !unwanted && takes_escapes()
}

/// Returns the terminal's columns and rows, or the size that the line editor assumes if the terminal does not know.
pub fn size() -> (u16, u16) {
    let (columns, rows) = reported_size();
    (if columns == 0 { 80 } else { columns }, if rows == 0 { 24 } else { rows })
}

#[cfg(unix)]
mod system {
    use std::io::{self, IsTerminal as _};
    use std::os::unix::fs::FileTypeExt as _;
    use std::time::Duration;

    use rustix::event::{PollFd, PollFlags, poll};
    use rustix::process::{Signal, getpgrp, kill_current_process_group};
    use rustix::termios::{
        LocalModes, OptionalActions, Termios, tcgetattr, tcgetpgrp, tcgetwinsize, tcsetattr,
    };
    use signal_hook::consts::signal::{SIGCONT, SIGWINCH};

    /// How often a background job looks whether typed text is its own now.
    const FOREGROUND_EVERY: Duration = Duration::from_millis(200);

    /// Whether the process is a background job of the terminal at stdin, which stops it if it reads or changes settings.
    pub fn is_in_background() -> bool {
        tcgetpgrp(io::stdin()).is_ok_and(|foreground| foreground != getpgrp())
    }

    /// Whether the system has opened this terminal for a double click on the program. Only Windows does that.
    pub fn is_started_by_click() -> bool {
        false
    }

    /// Standard input without a buffer. In a background job, reading waits until the job is in the foreground.
    #[derive(Debug)]
    pub struct Stdin;

    impl io::Read for Stdin {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            let stdin = io::stdin();
            // A read that is under way at Ctrl-Z would go on after `bg`, so none begins before there is input.
            while stdin.is_terminal() {
                poll(&mut [PollFd::new(&stdin, PollFlags::IN)], None)?;
                if !is_in_background() {
                    break;
                }
                std::thread::sleep(FOREGROUND_EVERY);
            }
            match rustix::io::read(&stdin, buffer) {
                // `nohup` replaces a terminal with a file that cannot be read, which means that there is no input.
                Err(rustix::io::Errno::BADF) => Ok(0),
                result => Ok(result?),
            }
        }
    }

    /// Makes a terminal in raw mode report keys and the mouse as escape sequences, or no longer. On Unix it always does.
    pub fn set_escape_input(_is_on: bool) -> io::Result<()> {
        Ok(())
    }

    /// Waits for the next bytes from a terminal in raw mode. There are none once it is closed.
    pub fn read_keys(buffer: &mut [u8]) -> io::Result<usize> {
        Ok(rustix::io::retry_on_intr(|| rustix::io::read(io::stdin(), &mut *buffer))?)
    }

    /// Calls `resized` on a thread of its own whenever the window has changed its size.
    pub fn after_resizes(resized: impl FnMut() + Send + 'static) -> io::Result<()> {
        after_signal(SIGWINCH, "resize", resized)
    }

    /// Standard output. It has no buffer or lock, so a stalled reader blocks only the thread that writes.
    pub type Stdout = std::fs::File;

    /// Returns standard output.
    pub fn stdout() -> io::Result<Stdout> {
        decury_files::platform::standard_output()
    }

    /// Calls `closed` on a thread of its own once no one reads standard output any more. Otherwise only the next write
    /// would show that.
    pub fn after_reader_leaves(closed: impl FnOnce() + Send + 'static) -> io::Result<()> {
        let watch = move || {
            // The system reports a closed pipe although no event is asked for.
            let wait = || poll(&mut [PollFd::new(&io::stdout(), PollFlags::empty())], None);
            if rustix::io::retry_on_intr(wait).is_ok() {
                closed();
            }
        };
        let kind = stdout()?.metadata()?.file_type();
        if kind.is_fifo() || kind.is_socket() {
            std::thread::Builder::new().name("reader".to_owned()).spawn(watch)?;
        }
        Ok(())
    }

    /// The settings of the terminal at stdin.
    #[derive(Clone, Debug)]
    pub struct Settings(Termios);

    impl Settings {
        pub fn read() -> io::Result<Settings> {
            Ok(Settings(tcgetattr(io::stdin())?))
        }

        /// Returns the same settings, but typed text does not appear.
        pub fn without_echo(&self) -> Settings {
            let mut quiet = self.clone();
            quiet.0.local_modes.remove(LocalModes::ECHO);
            quiet
        }

        /// Makes these the terminal's settings.
        pub fn apply(&self) -> io::Result<()> {
            Ok(tcsetattr(io::stdin(), OptionalActions::Now, &self.0)?)
        }
    }

    /// Stops this process and its group, as Ctrl-Z does.
    pub fn stop() {
        _ = kill_current_process_group(Signal::TSTP);
    }

    /// Calls `resume` on a thread of its own whenever the process continues after a stop.
    pub fn after_stops(resume: impl FnMut() + Send + 'static) -> io::Result<()> {
        after_signal(SIGCONT, "resume", resume)
    }

    fn after_signal(signal: i32, thread: &str, mut call: impl FnMut() + Send + 'static) -> io::Result<()> {
        let mut signals = signal_hook::iterator::Signals::new([signal])?;
        let watch = move || {
            for _ in signals.forever() {
                call();
            }
        };
        std::thread::Builder::new().name(thread.to_owned()).spawn(watch).map(drop)
    }

    /// Makes the line editor read the terminal's size again.
    pub fn announce_size() {
        _ = signal_hook::low_level::raise(SIGWINCH);
    }

    pub(super) fn reported_size() -> (u16, u16) {
        tcgetwinsize(io::stdout()).map_or((0, 0), |size| (size.ws_col, size.ws_row))
    }

    /// The line editor itself recognises fewer of the terminals without escape sequences.
    pub(super) fn takes_escapes() -> bool {
        !["", "dumb", "cons25", "emacs"].contains(&std::env::var("TERM").unwrap_or_default().as_str())
    }
}

#[cfg(windows)]
mod system {
    use std::io::{self, Read, Write as _};
    use std::time::Duration;

    use crossterm_winapi::{ConsoleMode, Handle, ScreenBuffer};

    const ENABLE_VIRTUAL_TERMINAL_INPUT: u32 = 0x200;
    /// How often the window is measured. Its changes are no part of the text that a console sends.
    const MEASURE_EVERY: Duration = Duration::from_millis(200);

    pub fn is_in_background() -> bool {
        false
    }

    /// A shell has printed its prompt, so only a new console has its cursor in the first cell.
    pub fn is_started_by_click() -> bool {
        let cursor = || Some(ScreenBuffer::current().ok()?.info().ok()?.cursor_pos());
        super::is_interactive() && cursor().is_some_and(|cursor| (cursor.x, cursor.y) == (0, 0))
    }

    #[derive(Debug)]
    pub struct Stdin;

    impl Read for Stdin {
        fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
            io::stdin().read(buffer)
        }
    }

    pub fn set_escape_input(is_on: bool) -> io::Result<()> {
        let console = ConsoleMode::from(Handle::current_in_handle()?);
        let (mode, mouse) = match is_on {
            true => (console.mode()? | ENABLE_VIRTUAL_TERMINAL_INPUT, b"\x1b[?1000;1006h"),
            false => (console.mode()? & !ENABLE_VIRTUAL_TERMINAL_INPUT, b"\x1b[?1000;1006l"),
        };
        console.set_mode(mode)?;
        io::stdout().write_all(mouse)?;
        io::stdout().flush()
    }

    /// Reads text and not key events, so that the system puts emoji and Alt codes together.
    pub fn read_keys(buffer: &mut [u8]) -> io::Result<usize> {
        loop {
            // The standard library takes Ctrl-Z for the end. A closed console gives an error.
            if let length @ 1.. = io::stdin().read(buffer)? {
                return Ok(length);
            }
        }
    }

    pub fn after_resizes(mut resized: impl FnMut() + Send + 'static) -> io::Result<()> {
        let measure = || Some(ScreenBuffer::current().ok()?.info().ok()?.terminal_size());
        let watch = move || {
            let mut before = measure();
            loop {
                std::thread::sleep(MEASURE_EVERY);
                let size = measure();
                if size != before {
                    before = size;
                    resized();
                }
            }
        };
        std::thread::Builder::new().name("resize".to_owned()).spawn(watch).map(drop)
    }

    /// Only this converts UTF-8 for a console.
    pub type Stdout = io::Stdout;

    pub fn stdout() -> io::Result<Stdout> {
        Ok(io::stdout())
    }

    /// Only a write shows that a pipe is closed.
    pub fn after_reader_leaves(_: impl FnOnce() + Send + 'static) -> io::Result<()> {
        Ok(())
    }

    #[derive(Clone, Debug)]
    pub struct Settings;

    impl Settings {
        pub fn read() -> io::Result<Settings> {
            Ok(Settings)
        }

        pub fn without_echo(&self) -> Settings {
            Settings
        }

        pub fn apply(&self) -> io::Result<()> {
            Ok(())
        }
    }

    pub fn stop() {}

    pub fn after_stops(resume: impl FnMut() + Send + 'static) -> io::Result<()> {
        // As on Unix, it lives as long as the process.
        std::mem::forget(resume);
        Ok(())
    }

    pub fn announce_size() {}

    pub(super) fn reported_size() -> (u16, u16) {
        (0, 0)
    }

    pub(super) fn takes_escapes() -> bool {
        anstyle_query::windows::enable_ansi_colors() == Some(true)
    }
}
