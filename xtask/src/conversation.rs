//! Uses an installed `decury` as people do. It needs nothing but loopback, so it runs on each system that has a package.

use std::ffi::OsString;
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use std::{fs, thread};

/// The longest wait for a line. An emulator is slow.
const PATIENCE: Duration = Duration::from_secs(90);
const GREETING: &str = "Grüße, 世界";

/// Lets `command` run a tracker and a node, which talks with a node of `other`, serves its page, and restarts.
pub(crate) fn hold(command: &[OsString], other: &[OsString]) -> io::Result<()> {
    let home = tempfile::TempDir::with_prefix("decury-conversation-")?;
    hold_in(home.path(), command, other)?;
    println!("tracker, conversation, file, page and history work");
    Ok(())
}

fn hold_in(home: &Path, command: &[OsString], other: &[OsString]) -> io::Result<()> {
    let mut tracker = Running::start(home, command, "tracker --listen 127.0.0.1:0 --data tracker")?;
    let address = tracker.word_after("listening on ")?;
    let node = |name: &str, further: &str| {
        format!("--data {name} --no-discover --suspect-after 10s --ui json {further}")
    };
    let first = |name: &str| node(name, &format!("--name {name} --tracker {address} --join camp"));
    let mut bob = Running::start(home, other, &first("bob"))?;
    bob.until(r#""event":"joined""#)?;
    let mut ann = Running::start(home, command, &(first("ann") + " --web --stay"))?;
    let page = ann.word_after("open http://")?;
    bob.until(r#"["ann"]"#)?;
    ann.types(GREETING)?;
    bob.until(GREETING)?;
    bob.types("!p ann psst")?;
    ann.until(r#""text":"psst""#)?;

    fs::write(home.join("map.txt"), GREETING)?;
    bob.types("!send ann map.txt")?;
    ann.until(r#""state":"offered""#)?;
    ann.types("!accept 1 copy.txt")?;
    ann.until(r#""state":"complete""#)?;
    expect(fs::read_to_string(home.join("copy.txt"))? == GREETING, "the received file differs")?;
    expect(fetch(&page)?.contains("<html"), "the page is not served")?;
    ann.quit()?;

    let mut ann = Running::start(home, command, &node("ann", ""))?;
    ann.until(r#""event":"joined""#)?;
    ann.types("!h")?;
    expect(ann.until(r#""event":"history""#)?.contains(GREETING), "the history is lost")?;
    ann.quit()
}

fn expect(is_so: bool, otherwise: &str) -> io::Result<()> {
    if is_so { Ok(()) } else { Err(io::Error::other(otherwise)) }
}

fn fetch(page: &str) -> io::Result<String> {
    let host = page.split('/').next().unwrap_or_default();
    let mut stream = TcpStream::connect(host)?;
    stream.set_read_timeout(Some(PATIENCE))?;
    stream.write_all(format!("GET / HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n").as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer).map(|_| answer)
}

/// A program, and the lines of both its outputs.
struct Running {
    child: Child,
    lines: Receiver<String>,
    seen: String,
}

impl Running {
    fn start(home: &Path, command: &[OsString], arguments: &str) -> io::Result<Running> {
        let (output, writer) = io::pipe()?;
        let child = Command::new(&command[0])
            .args(&command[1..])
            .args(arguments.split_whitespace())
            .current_dir(home)
            .env("XDG_CONFIG_HOME", home)
            .env("DECURY_BIND", std::env::var_os("DECURY_BIND").unwrap_or_else(|| "127.0.0.1".into()))
            .stdin(Stdio::piped())
            .stdout(writer.try_clone()?)
            .stderr(writer)
            .spawn()
            .map_err(|error| io::Error::other(format!("cannot start {}: {error}", command[0].display())))?;
        let (sender, lines) = channel();
        thread::spawn(move || {
            BufReader::new(output).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        Ok(Running { child, lines, seen: String::new() })
    }

    fn types(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.child.stdin.as_ref().ok_or(io::ErrorKind::BrokenPipe)?, "{line}")
    }

    /// Waits for the next line that contains a text.
    fn until(&mut self, text: &str) -> io::Result<String> {
        let deadline = Instant::now() + PATIENCE;
        while let Ok(line) = self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            self.seen.extend(["\n", &line]);
            if line.contains(text) {
                return Ok(line);
            }
        }
        Err(io::Error::other(format!("no line has {text}:{}", self.seen)))
    }

    fn word_after(&mut self, text: &str) -> io::Result<String> {
        let line = self.until(text)?;
        Ok(line
            .split(text)
            .nth(1)
            .and_then(|rest| rest.split_whitespace().next())
            .unwrap_or_default()
            .to_owned())
    }

    fn quit(&mut self) -> io::Result<()> {
        self.types("!q")?;
        self.until(r#""event":"bye""#)?;
        expect(self.child.wait()?.success(), "!q ends with an error")
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        _ = self.child.kill();
        _ = self.child.wait();
    }
}
