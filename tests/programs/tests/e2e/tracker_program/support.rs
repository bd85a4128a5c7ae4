//! A tracker process, and clients that use its protocol over plain sockets.

use std::io::{BufRead as _, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Output, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use decury::base::id::Incarnation;
use decury::base::list::List;
use decury::identity::{NodeKeys, UserSecret};
use decury_tracker::protocol::messages::{
    Joined, SignIn, TrackerAnswer, TrackerFrame, TrackerRefusal, TrackerRequest,
};

use super::blocking_client::BlockingClient;

/// Longest wait for an expected event.
pub(crate) const PATIENCE: Duration = Duration::from_secs(20);

/// A running tracker, which is killed when this value is dropped.
pub(crate) struct TrackerProgram {
    child: Child,
    pub(crate) address: SocketAddr,
    lines: Receiver<String>,
}

pub(crate) fn command(arguments: &[&str]) -> Command {
    let mut command = Command::new(crate::process::path_of("tracker"));
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    for (variable, _) in std::env::vars().filter(|(name, _)| name.starts_with("DECURY_")) {
        command.env_remove(variable);
    }
    // Ignore the configuration of the user who runs the tests.
    command.env("XDG_CONFIG_HOME", "/dev/null");
    // With the default, a tracker warns on a machine that allows only 1,024 descriptors.
    command.env("DECURY_TRACKER_CONNECTIONS", "700");
    command
}

/// Runs a tracker that must end by itself.
pub(crate) fn output(arguments: &[&str]) -> Output {
    command(arguments).output().unwrap()
}

/// Sends a signal, such as `-TERM`. Every shell has `kill` built in, but not every system has the program.
pub(crate) fn kill(signal: &str, id: u32) {
    assert!(Command::new("sh").args(["-c", &format!("kill {signal} {id}")]).status().unwrap().success());
}

impl TrackerProgram {
    /// Starts a tracker on a free port, with further arguments.
    pub(crate) fn start(arguments: &[&str]) -> TrackerProgram {
        TrackerProgram::spawn(command(&["--listen", "127.0.0.1:0"]).args(arguments))
    }

    /// Starts a tracker and waits until it listens.
    pub(crate) fn spawn(command: &mut Command) -> TrackerProgram {
        let mut child = command.stderr(Stdio::inherit()).spawn().unwrap();
        let stdout = child.stdout.take().unwrap();
        let (sender, lines) = channel();
        std::thread::spawn(move || {
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(|line| sender.send(line))
        });
        let mut tracker = TrackerProgram { child, address: SocketAddr::from(([0; 4], 0)), lines };
        let line = tracker.line();
        tracker.address = line.strip_prefix("listening on ").unwrap().parse().unwrap();
        tracker
    }

    /// Waits for the next line of its standard output.
    pub(crate) fn line(&self) -> String {
        self.lines.recv_timeout(PATIENCE).unwrap()
    }

    pub(crate) fn id(&self) -> u32 {
        self.child.id()
    }

    /// Sends a signal and waits for the end. Returns the exit code.
    pub(crate) fn end_by(mut self, signal: &str) -> Option<i32> {
        kill(signal, self.id());
        self.child.wait().unwrap().code()
    }
}

impl Drop for TrackerProgram {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A client that expects every answer.
pub(crate) struct Client(BlockingClient);

impl Client {
    /// Connects the node with this number, and waits for the end of the handshake.
    pub(crate) fn connect(to: SocketAddr, node: u64) -> Client {
        let socket = TcpStream::connect(to).unwrap();
        socket.set_read_timeout(Some(PATIENCE)).unwrap();
        socket.set_write_timeout(Some(PATIENCE)).unwrap();
        let keys = keys("any", node);
        Client(BlockingClient::open(socket, keys.pair().clone(), keys.rng("tracker").bytes()).unwrap())
    }

    pub(crate) fn signed_in(to: SocketAddr, name: &str, node: u64) -> Client {
        let mut client = Client::connect(to, node);
        let welcome = client.ask(sign_in(name, node));
        assert!(matches!(welcome, Ok(TrackerAnswer::Welcome(_))), "{welcome:?}");
        client
    }

    pub(crate) fn socket(&self) -> &TcpStream {
        &self.0.socket
    }

    /// Returns the bytes of the next request.
    pub(crate) fn sealed(&mut self, body: TrackerRequest) -> Vec<u8> {
        self.0.seal(body)
    }

    /// Sends a request without waiting for its answer.
    pub(crate) fn send(&mut self, body: TrackerRequest) {
        self.0.send(body).unwrap();
    }

    /// Waits for the next frame. Returns `None` once the connection has ended.
    pub(crate) fn told(&mut self) -> Option<TrackerFrame> {
        self.0.next_frame().unwrap()
    }

    /// Sends a request and returns the answer. Notices before it are skipped.
    pub(crate) fn ask(&mut self, body: TrackerRequest) -> Result<TrackerAnswer, TrackerRefusal> {
        self.0.ask(body).unwrap()
    }

    pub(crate) fn join(&mut self, group: &str) -> Joined {
        match self.ask(TrackerRequest::Join { group: group.parse().unwrap(), order: None }) {
            Ok(TrackerAnswer::Joined(joined)) => joined,
            other => panic!("{other:?}"),
        }
    }

    pub(crate) fn users(&mut self) -> Vec<String> {
        match self.ask(TrackerRequest::Users { after: None }) {
            Ok(TrackerAnswer::Users { users, .. }) => {
                users.iter().map(|user| user.name.to_string()).collect()
            }
            other => panic!("{other:?}"),
        }
    }
}

fn keys(name: &str, node: u64) -> NodeKeys {
    let seed = [u8::try_from(node).unwrap(); 32];
    NodeKeys::new(&UserSecret::from_bytes(&seed), name.parse().unwrap(), seed)
}

/// Returns the incarnation of the node with this number.
pub(crate) fn incarnation(node: u64) -> Incarnation {
    keys("any", node).incarnation()
}

/// Returns the sign-in of a guest.
pub(crate) fn sign_in(name: &str, node: u64) -> TrackerRequest {
    sign_in_as(name, node, true)
}

/// Returns the sign-in of a guest, or of a user with an account.
pub(crate) fn sign_in_as(name: &str, node: u64, is_guest: bool) -> TrackerRequest {
    let addresses = [SocketAddr::from(([127, 0, 0, 1], 9))].into_iter().collect();
    let keys = keys(name, node);
    let (certificate, incarnation) = (keys.certificate(), keys.incarnation());
    TrackerRequest::SignIn(Box::new(SignIn {
        certificate,
        incarnation,
        is_guest,
        addresses,
        groups: List::new(),
    }))
}
