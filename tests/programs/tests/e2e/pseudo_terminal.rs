//! A node at a pseudo terminal: tests press keys, and wait for the screen that a user would see.

use std::fmt::Write as _;
use std::io::{Read as _, Write};
use std::num::NonZeroU16;
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use portable_pty::{Child, CommandBuilder, MasterPty, PtySize, SlavePty, native_pty_system};
use vt100::{MouseProtocolMode, Parser, Screen};

use crate::harness::TestWorld;
use crate::process::{self, PATIENCE, program};

const ROWS: u16 = 24;
const COLUMNS: u16 = 80;

/// The terminal's screen, and every byte that the terminal has received.
struct Shown {
    parser: Parser,
    bytes: Vec<u8>,
}

/// A user's terminal with a node on it.
pub(crate) struct PseudoTerminal {
    child: Box<dyn Child + Send + Sync>,
    master: Box<dyn MasterPty + Send>,
    /// The terminal's other end, kept open so that its modes can be read after the node's end.
    _slave: Box<dyn SlavePty + Send>,
    keys: Box<dyn Write + Send>,
    shown: Arc<(Mutex<Shown>, Condvar)>,
    modes: String,
}

impl PseudoTerminal {
    /// Starts a user's node with these arguments and variables, on a terminal of 24 rows and 80 columns.
    pub(crate) fn start(
        world: &TestWorld,
        name: &str,
        arguments: &[&str],
        variables: &[(&str, &str)],
    ) -> PseudoTerminal {
        PseudoTerminal::spawn(world, name, &[&["--name", name], arguments].concat(), variables)
    }

    /// Starts a node without a name for its user.
    pub(crate) fn unnamed(world: &TestWorld, arguments: &[&str]) -> PseudoTerminal {
        PseudoTerminal::spawn(world, "somebody", arguments, &[])
    }

    /// Starts a shell that finds the programs, and keeps them on loopback.
    pub(crate) fn shell(world: &TestWorld, data: &str, further: &[(&str, &str)]) -> PseudoTerminal {
        let shell = CommandBuilder::from_argv(["bash", "--norc", "--noprofile", "-i"].map(Into::into).into());
        let node = program("node");
        let programs = Path::new(node.get_program()).parent().unwrap();
        let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
        let data = world.data(data);
        // Commands have only what users type. Everything else comes from the environment.
        let variables = [
            ("PS1", "$ "),
            ("HISTFILE", ""),
            ("PATH", &path),
            ("DECURY_NO_DISCOVER", "1"),
            ("DECURY_BIND", "127.0.0.1:0"),
            ("DECURY_SUSPECT_AFTER", "4s"),
            ("DECURY_DATA", data.to_str().unwrap()),
        ];
        let terminal = PseudoTerminal::spawn_as(shell, &[&variables, further].concat());
        terminal.until_line("$");
        terminal
    }

    fn spawn(
        world: &TestWorld,
        data: &str,
        arguments: &[&str],
        variables: &[(&str, &str)],
    ) -> PseudoTerminal {
        let mut command = CommandBuilder::new(program("node").get_program());
        command.args(["--bind", "127.0.0.1:0", "--suspect-after", "4s", "--data"]);
        command.arg(world.data(data));
        command.args(arguments);
        PseudoTerminal::spawn_as(command, variables)
    }

    pub(crate) fn spawn_as(mut command: CommandBuilder, variables: &[(&str, &str)]) -> PseudoTerminal {
        let pair = native_pty_system().openpty(size(COLUMNS)).unwrap();
        let template = program("node");
        for (variable, value) in template.get_envs() {
            match value {
                Some(value) => command.env(variable, value),
                None => command.env_remove(variable),
            }
        }
        command.env_remove("NO_COLOR");
        command.env("TERM", "xterm-256color");
        variables.iter().for_each(|(variable, value)| command.env(variable, value));
        let modes = modes(&*pair.master);
        let child = pair.slave.spawn_command(command).unwrap();
        let parser = Parser::new(nonzero(ROWS), nonzero(COLUMNS), 0);
        let shown = Arc::new((Mutex::new(Shown { parser, bytes: Vec::new() }), Condvar::new()));
        let mut reader = pair.master.try_clone_reader().unwrap();
        let record = shown.clone();
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = reader.read(&mut buffer) {
                let mut shown = record.0.lock().unwrap();
                shown.parser.process(&buffer[..length]);
                shown.bytes.extend_from_slice(&buffer[..length]);
                record.1.notify_all();
            }
        });
        let keys = pair.master.take_writer().unwrap();
        PseudoTerminal { child, master: pair.master, _slave: pair.slave, keys, shown, modes }
    }

    pub(crate) fn press(&mut self, keys: &str) {
        self.keys.write_all(keys.as_bytes()).unwrap();
        self.keys.flush().unwrap();
    }

    pub(crate) fn signal(&self, name: &str) {
        process::signal(self.child.process_id().unwrap(), name);
    }

    pub(crate) fn resize(&self, columns: u16) {
        self.lock().parser.screen_mut().set_size(nonzero(ROWS), nonzero(columns));
        self.master.resize(size(columns)).unwrap();
    }

    /// Waits until the cursor's line and the rows above it satisfy a condition.
    pub(crate) fn until(&self, what: &str, is_so: impl Fn(&[String], &str) -> bool) {
        self.wait_for(what, |parser| {
            let (above, line) = rows(parser);
            is_so(&above, &line)
        });
    }

    fn wait_for(&self, what: &str, is_so: impl Fn(&Parser) -> bool) {
        let deadline = Instant::now() + PATIENCE;
        let mut shown = self.lock();
        while !is_so(&shown.parser) {
            let left = deadline.saturating_duration_since(Instant::now());
            assert!(!left.is_zero(), "waited in vain for {what}; the screen:\n{}", picture(&shown.parser));
            shown = self.shown.1.wait_timeout(shown, left).unwrap().0;
        }
    }

    /// Waits until the whole screen satisfies a condition.
    pub(crate) fn until_screen(&self, what: &str, is_so: impl Fn(&Screen) -> bool) {
        self.wait_for(what, |parser| is_so(parser.screen()));
    }

    /// Waits until some row contains this text.
    pub(crate) fn shows(&self, text: &str) {
        self.wait_for(&format!("{text:?}"), |parser| picture(parser).contains(text));
    }

    /// Waits until no row contains this text.
    pub(crate) fn hides(&self, text: &str) {
        self.wait_for(&format!("the end of {text:?}"), |parser| !picture(parser).contains(text));
    }

    /// Waits until the cursor's line has this text.
    pub(crate) fn until_line(&self, expected: &str) {
        self.until(&format!("the line {expected:?}"), |_, line| line == expected);
    }

    /// Waits until a row above the cursor's line has this text.
    pub(crate) fn until_row(&self, expected: &str) {
        self.until(&format!("the row {expected:?}"), |above, _| above.iter().any(|row| row == expected));
    }

    /// Passes the screen to `read`, and returns the result.
    pub(crate) fn screen<T>(&self, read: impl FnOnce(&Screen) -> T) -> T {
        read(self.lock().parser.screen())
    }

    /// Returns every byte that the terminal has received.
    pub(crate) fn bytes(&self) -> String {
        String::from_utf8_lossy(&self.lock().bytes).into_owned()
    }

    /// Waits for the node's end, checks that the terminal is in its original state, and returns the exit code.
    pub(crate) fn ended(&mut self) -> u32 {
        let deadline = Instant::now() + PATIENCE;
        let status = loop {
            match self.child.try_wait().unwrap() {
                Some(status) => break status,
                None => assert!(
                    Instant::now() < deadline,
                    "no end; the screen:\n{}",
                    picture(&self.lock().parser)
                ),
            }
            let news = self.shown.1.wait_timeout(self.lock(), Duration::from_millis(10)).unwrap();
            drop(news);
        };
        assert_eq!(modes(&*self.master), self.modes, "the terminal's modes");
        self.until_screen("the usual screen", is_usual);
        status.exit_code()
    }

    fn lock(&self) -> MutexGuard<'_, Shown> {
        self.shown.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for PseudoTerminal {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}

/// Whether a screen is as programs must leave it.
pub(crate) fn is_usual(screen: &Screen) -> bool {
    let has_mouse = screen.mouse_protocol_mode() != MouseProtocolMode::None;
    !(screen.bracketed_paste() || screen.alternate_screen() || screen.hide_cursor() || has_mouse)
}

/// Removes the hour and the minute before a message.
pub(crate) fn without_time(row: &str) -> &str {
    match row.as_bytes() {
        [b'0'..=b'2', _, b':', _, _, b' ', ..] => &row[6..],
        _ => row,
    }
}

fn modes(terminal: &dyn MasterPty) -> String {
    format!("{:?}", terminal.get_termios().unwrap())
}

fn size(columns: u16) -> PtySize {
    PtySize { rows: ROWS, cols: columns, pixel_width: 0, pixel_height: 0 }
}

fn nonzero(number: u16) -> NonZeroU16 {
    NonZeroU16::new(number).unwrap()
}

/// Returns the rows above the cursor's line, and that line, without times and trailing blanks. Wrapped rows are joined.
fn rows(parser: &Parser) -> (Vec<String>, String) {
    let screen = parser.screen();
    let (cursor, _) = screen.cursor_position();
    let (_, columns) = screen.size();
    let mut lines: Vec<String> = Vec::new();
    let mut continues = false;
    let mut cursor_line = 0;
    for (number, row) in (0..).zip(screen.rows(0, columns.get())) {
        // The editor wraps its line itself, so the terminal does not mark the row as wrapped.
        let is_full = row.chars().count() == usize::from(columns.get());
        match lines.last_mut().filter(|_| continues) {
            Some(line) => line.push_str(&row),
            None => lines.push(row),
        }
        continues = is_full || screen.row_wrapped(number);
        if number == cursor {
            cursor_line = lines.len() - 1;
        }
    }
    let mut lines: Vec<String> =
        lines.into_iter().map(|line| without_time(line.trim_end()).to_owned()).collect();
    lines.truncate(cursor_line + 1);
    let line = lines.pop().unwrap_or_default();
    (lines, line)
}

fn picture(parser: &Parser) -> String {
    let mut text = String::new();
    let (_, columns) = parser.screen().size();
    for row in parser.screen().rows(0, columns.get()) {
        _ = writeln!(text, "|{row}");
    }
    text
}
