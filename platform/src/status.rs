//! Lines of the program itself for the user. They go to stderr, unless the full screen hides that.

use std::io::{self, Write as _};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// The number of lines from before the screen that it repeats.
const EARLY_MAX: usize = 32;

/// Shows a line on the screen. Returns false once that has ended.
type Screen = Box<dyn Fn(&str) -> bool + Send>;

static STATUS: Mutex<(Vec<String>, Option<Screen>)> = Mutex::new((Vec::new(), None));

static HIDES_SECRETS: AtomicBool = AtomicBool::new(false);

/// Whether the process that has started this one reads stdout.
static HAS_STARTER: AtomicBool = AtomicBool::new(false);

/// The line that tells that process that the node is ready.
pub const STARTED: &str = "%started";

/// Copies the lines until [`end_start`] to stdout.
pub fn copy_to_starter() {
    HAS_STARTER.store(true, Ordering::Relaxed);
}

/// Tells the process that has started this one, if any, that the node is ready.
pub fn end_start() {
    if HAS_STARTER.swap(false, Ordering::Relaxed) {
        _ = writeln!(io::stdout(), "{STARTED}");
    }
}

/// Keeps the page's secret out of all further lines on stderr.
pub fn hide_secrets() {
    HIDES_SECRETS.store(true, Ordering::Relaxed);
}

fn without_secret(line: &str) -> String {
    let is_secret = |word: &str| word.starts_with("http") && word.contains('#');
    let words = line.split(' ').map(|word| if is_secret(word) { "the page (decury --web)" } else { word });
    words.collect::<Vec<_>>().join(" ")
}

/// Writes a line to the user. Errors are ignored, since the terminal may be closed.
pub fn print_status(line: &str) {
    match &mut *STATUS.lock().unwrap_or_else(PoisonError::into_inner) {
        (_, Some(screen)) if screen(line) => return,
        (early, _) => early.extend((early.len() < EARLY_MAX).then(|| line.to_owned())),
    }
    let line = if HIDES_SECRETS.load(Ordering::Relaxed) { &without_secret(line) } else { line };
    _ = io::stderr().write_all(format!("{line}\n").as_bytes());
    if HAS_STARTER.load(Ordering::Relaxed) {
        _ = writeln!(io::stdout(), "{line}");
    }
}

/// The log's way to a terminal.
pub struct StatusLog;

impl io::Write for StatusLog {
    fn write(&mut self, record: &[u8]) -> io::Result<usize> {
        print_status(String::from_utf8_lossy(record).trim_end());
        Ok(record.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Passes the lines so far, and all further ones, to the screen.
pub fn divert(screen: impl Fn(&str) -> bool + Send + 'static) {
    let (early, current) = &mut *STATUS.lock().unwrap_or_else(PoisonError::into_inner);
    early.drain(..).for_each(|line| _ = screen(&line));
    *current = Some(Box::new(screen));
}
