//! Requests from outside to end the program: Ctrl-C, `kill`, and a terminal window that is closed.

use std::io;
use std::sync::OnceLock;
use std::sync::mpsc::{Receiver, channel};

/// The name of the signal of Ctrl-C.
pub const INTERRUPT: &str = "SIGINT";

/// Passes the name of a signal on to the process's one [`Signals`].
static REPORT: OnceLock<Box<dyn Fn(&'static str) + Send + Sync>> = OnceLock::new();

/// The signals that have arrived. From its creation on, they no longer end the process by themselves.
#[derive(Debug)]
pub struct Signals(Receiver<&'static str>);

impl Signals {
    /// Starts to catch signals, once in a process. Another thread calls `wake` after each.
    pub fn catch(wake: impl Fn() + Send + Sync + 'static) -> io::Result<Signals> {
        let (sender, receiver) = channel();
        let report = move |name| {
            _ = sender.send(name);
            wake();
        };
        REPORT.set(Box::new(report)).map_err(|_| io::Error::other("signals are caught already"))?;
        listen()?;
        Ok(Signals(receiver))
    }

    /// Returns the name of the next signal, as in `SIGTERM`.
    pub fn poll(&self) -> Option<&'static str> {
        self.0.try_recv().ok()
    }
}

/// Reports a Ctrl-C that the program has read as a key.
pub fn interrupt() {
    report(INTERRUPT);
}

fn report(name: &'static str) {
    REPORT.get().inspect(|report| report(name));
}

#[cfg(unix)]
fn listen() -> io::Result<()> {
    use signal_hook::consts::signal::{SIGHUP, SIGINT, SIGTERM, SIGXFSZ};

    // A program under `nohup` outlives its terminal. Only unsafe code could ask whether SIGHUP is ignored, but a child
    // inherits that.
    let probe = std::process::Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).output();
    let hang_up = (!probe.is_ok_and(|probe| probe.status.success())).then_some(SIGHUP);
    // SIGXFSZ is caught so that a file-size limit becomes a disk error and does not kill the process.
    let mut signals =
        signal_hook::iterator::Signals::new([SIGINT, SIGTERM, SIGXFSZ].into_iter().chain(hang_up))?;
    let pass_on = move || {
        let ending = signals.forever().filter(|&signal| signal != SIGXFSZ);
        ending.filter_map(signal_hook::low_level::signal_name).for_each(report);
    };
    std::thread::Builder::new().name("signals".to_owned()).spawn(pass_on).map(drop)
}

#[cfg(windows)]
fn listen() -> io::Result<()> {
    ctrlc::set_handler(interrupt).map_err(io::Error::other)
}
