//! The program's log on stderr. At a terminal, it also shows what users do, unless `RUST_LOG` chooses the lines.

use std::io::{self, IsTerminal as _, Write};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Mutex, PoisonError};

use log::{LevelFilter, Log, Metadata, Record};

use crate::server::ACTIVITY;

/// Lines that wait for the terminal. Further ones are counted and left out.
const WAITING_MAX: usize = 1_024;

pub(crate) fn install() {
    let mut builder = env_logger::Builder::from_env(env_logger::Env::default().default_filter_or("warn"));
    // This library can log whole requests to etcd, and with them the password.
    builder.filter_module("ureq_proto", LevelFilter::Off);
    if io::stderr().is_terminal() && std::env::var_os("RUST_LOG").is_none() {
        let (lines, waiting) = sync_channel(WAITING_MAX);
        let thread = std::thread::Builder::new().name("activity".to_owned());
        if thread.spawn(move || print(waiting, io::stderr())).is_ok() {
            let activity = Mutex::new(ActivityLines { lines, left_out: 0 });
            _ = log::set_boxed_logger(Box::new(TerminalLog { activity, warnings: builder.build() }));
            log::set_max_level(LevelFilter::Info);
            return;
        }
    }
    builder.init();
}

fn print(lines: Receiver<String>, mut out: impl Write) {
    for line in lines {
        // The terminal may be closed.
        _ = out.write_all(line.as_bytes());
    }
}

struct TerminalLog {
    activity: Mutex<ActivityLines>,
    warnings: env_logger::Logger,
}

/// Passes lines to a thread, so that a paused terminal does not stop the tracker at the next sign-in.
struct ActivityLines {
    lines: SyncSender<String>,
    left_out: u64,
}

impl ActivityLines {
    fn add(&mut self, line: &str) {
        let text = match self.left_out {
            0 => format!("{line}\n"),
            count => format!("(lines left out, because the terminal was too slow: {count})\n{line}\n"),
        };
        self.left_out = if self.lines.try_send(text).is_ok() { 0 } else { self.left_out + 1 };
    }
}

impl Log for TerminalLog {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == ACTIVITY || self.warnings.enabled(metadata)
    }

    fn log(&self, record: &Record<'_>) {
        if record.target() != ACTIVITY {
            return self.warnings.log(record);
        }
        let line = format!("{} {}", jiff::Zoned::now().strftime("%H:%M:%S"), record.args());
        self.activity.lock().unwrap_or_else(PoisonError::into_inner).add(&line);
    }

    fn flush(&self) {}
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_paused_terminal_blocks_nothing_and_learns_what_it_has_missed() {
        let (lines, waiting) = sync_channel(1);
        let mut activity = ActivityLines { lines, left_out: 0 };
        for line in ["a", "b", "c"] {
            activity.add(line);
        }
        assert_eq!(waiting.try_recv().unwrap(), "a\n");
        activity.add("d");
        assert!(waiting.try_recv().unwrap().ends_with("too slow: 2)\nd\n"));
    }
}
