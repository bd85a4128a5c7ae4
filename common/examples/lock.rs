//! A lock with leases and fencing tokens: one member works at a time, and another takes over if it falls silent.
//!
//! `cargo run --example lock -- ann 127.0.0.1:7401`, then the same for `bob` and `cid` with the others' addresses.
//! On a network address, it needs a key, as in the example `replicated_map`.
//!
//! No lock can stop a holder that was paused from waking up and doing one more step. So each holder gets a larger token,
//! and passes it with every write. The resource refuses a token that is smaller than one it has seen. Tokens must never
//! go back, so each member keeps the lock in the directory `lock-NAME`.

use std::io::{self, Read, Write};
use std::thread;
use std::time::{Duration, SystemTime};

use decury::{CommandStamp, Node, Replica, ReplicaOptions, StateMachine};
use serde::{Deserialize, Serialize};

/// A holder that has not renewed the lock for this time loses it.
const LEASE: Duration = Duration::from_secs(3);
const STEP: Duration = Duration::from_millis(250);

#[derive(Default, Serialize, Deserialize)]
struct Lock {
    token: u64,
    expires_at: Duration,
    #[serde(skip)]
    now: CommandStamp,
}

#[derive(Serialize, Deserialize)]
enum Command {
    Take,
    Renew(u64),
}

impl StateMachine for Lock {
    type Command = Command;
    /// The token, if the command's sender holds the lock.
    type Output = Option<u64>;

    /// `apply` must not read a clock, but all members get the same stamp.
    fn before_apply(&mut self, stamp: CommandStamp) {
        self.now = stamp;
    }

    fn apply(&mut self, command: Command) -> Option<u64> {
        match command {
            Command::Take if self.expires_at <= self.now.time => self.token = self.now.index,
            Command::Renew(token) if token == self.token => {}
            _ => return None,
        }
        self.expires_at = self.now.time + LEASE;
        Some(self.token)
    }

    /// If the answer to `Take` is lost, its repeat still gets the token.
    fn save_output(&self, output: &Option<u64>) -> Option<Vec<u8>> {
        serde_json::to_vec(output).ok()
    }

    fn load_output(&self, saved: &[u8]) -> Option<Option<u64>> {
        serde_json::from_slice(saved).ok()
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, self)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Lock> {
        Ok(serde_json::from_reader(from)?)
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [name, bind, peers @ ..] = &words[..] else { Err("usage: lock NAME ADDRESS [PEER...]")? };
    let node = peers.iter().fold(Node::builder(name).bind(bind), |node, peer| node.peer(peer)).start()?;
    let options = ReplicaOptions::new(["ann", "bob", "cid"]).directory(format!("lock-{name}"));
    let lock = Replica::start(&node, "lock", options, Lock::default()).map_err(|error| error.to_string())?;
    // The numbers begin anew with each start, so each start is another caller.
    let caller = format!("{name} since {:?}", SystemTime::now());
    for attempt in 1.. {
        let taken = lock.submit_retrying(&caller, attempt, &Command::Take).wait();
        if let Some(token) = taken.map_err(|error| error.to_string())?.flatten() {
            // Without an answer, this member must assume that it has lost the lock.
            while let Ok(Some(_)) = lock.submit(&Command::Renew(token)).within(LEASE) {
                println!("{name} works with token {token}");
                thread::sleep(STEP);
            }
            println!("{name} has lost the lock");
        }
        thread::sleep(STEP);
    }
    Ok(())
}
