//! The terminal's abilities and settings.
//!
//! In line mode, Windows' console edits lines by itself, so nothing here changes its settings.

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
    use std::io;
    use std::os::fd::AsFd as _;

    use rustix::process::{Signal, kill_current_process_group};
    use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcgetwinsize, tcsetattr};
    use signal_hook::consts::signal::{SIGCONT, SIGWINCH};

    /// Standard output. It has no buffer or lock, so a stalled reader blocks only the thread that writes.
    pub type Stdout = std::fs::File;

    /// Returns standard output.
    pub fn stdout() -> io::Result<Stdout> {
        Ok(io::stdout().as_fd().try_clone_to_owned()?.into())
    }

    /// The settings of the terminal at stdin.
    #[derive(Clone, Debug)]
    pub struct Settings(Termios);

    impl Settings {
        /// Returns the present settings.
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
    pub fn after_stops(mut resume: impl FnMut() + Send + 'static) -> io::Result<()> {
        let mut signals = signal_hook::iterator::Signals::new([SIGCONT])?;
        let watch = move || signals.forever().for_each(|_| resume());
        std::thread::Builder::new().name("resume".to_owned()).spawn(watch).map(drop)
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
#[expect(missing_docs, reason = "the items for Unix have them")]
mod system {
    use std::io;

    /// Only this converts UTF-8 for a console.
    pub type Stdout = io::Stdout;

    pub fn stdout() -> io::Result<Stdout> {
        Ok(io::stdout())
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
