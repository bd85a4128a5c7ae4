//! A lock with a fencing token: one member works at a time, and another takes over if it falls silent.
//!
//! `cargo run --example lock -- ann 0.0.0.0:7401`, then the same for `bob` and `cid` with the others' addresses.
//!
//! No lock can stop a holder that was paused from waking up and doing one more step. So each holder gets a larger token,
//! and passes it with every write. The resource refuses a token that is smaller than one it has seen. Tokens must never
//! go back, so each member keeps the lock in the directory `lock-NAME`.

use std::io::{self, Read, Write};
use std::thread;
use std::time::{Duration, Instant};

use decury::{Node, Replica, ReplicaError, ReplicaOptions, StateMachine};
use serde::{Deserialize, Serialize};

/// A holder that has not renewed the lock for this time loses it.
const LEASE: Duration = Duration::from_secs(3);
const STEP: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
struct Lock {
    token: u64,
    renewals: u64,
}

/// Commands must not read a clock. So a member says which state it has watched for a whole lease.
#[derive(Serialize, Deserialize)]
enum Command {
    TakeIf(Lock),
    Renew(u64),
}

impl StateMachine for Lock {
    type Command = Command;
    /// The token, if the command's sender holds the lock.
    type Output = Option<u64>;

    fn apply(&mut self, command: Command) -> Option<u64> {
        match command {
            Command::TakeIf(watched) if watched == *self => self.token += 1,
            Command::Renew(token) if token == self.token => self.renewals += 1,
            _ => return None,
        }
        Some(self.token)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, self)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Lock> {
        Ok(serde_json::from_reader(from)?)
    }
}

/// Waits until the lock has never been held or has expired, and takes it. Returns the token.
fn acquire(lock: &Replica<Lock>) -> Result<u64, ReplicaError> {
    let (mut watched, mut since) = (Lock::default(), Instant::now());
    loop {
        let current = lock.read(|lock| *lock).wait()?;
        if current != watched {
            (watched, since) = (current, Instant::now());
        } else if (watched.token == 0 || since.elapsed() >= LEASE)
            && let Some(token) = lock.submit(&Command::TakeIf(watched)).wait()?
        {
            return Ok(token);
        }
        thread::sleep(STEP);
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [name, bind, peers @ ..] = &words[..] else { Err("usage: lock NAME ADDRESS [PEER...]")? };
    let node = peers.iter().fold(Node::builder(name).bind(bind), |node, peer| node.peer(peer)).start()?;
    let options = ReplicaOptions::new(["ann", "bob", "cid"]).directory(format!("lock-{name}"));
    let lock = Replica::start(&node, "lock", options, Lock::default()).map_err(|error| error.to_string())?;
    loop {
        match acquire(&lock) {
            Ok(token) => {
                // Without an answer, this member must assume that it has lost the lock.
                while let Ok(Some(_)) = lock.submit(&Command::Renew(token)).within(LEASE) {
                    println!("{name} works with token {token}");
                    thread::sleep(STEP);
                }
                println!("{name} has lost the lock");
            }
            Err(error @ (ReplicaError::Stopped(_) | ReplicaError::Directory(_))) => Err(error.to_string())?,
            Err(error) => println!("{error}"),
        }
    }
}
