//! The same map at every member, through crashes, restarts and partitions. Type `KEY=VALUE`, or `KEY` to read.
//!
//! `cargo run --example replicated_map -- ann 127.0.0.1:7401`, then the same for `bob` and `cid` with the others' addresses.
//! With `MAP_DIRECTORY=PATH`, a different one for each member, the map also outlasts a power cut of all.
//! On a network address, all need `MAP_KEY=FILE`, with a copy of one file of 32 random bytes.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read, Write};

use decury::{GroupKey, Node, Replica, ReplicaOptions, StateMachine};

#[derive(Default)]
struct Map(BTreeMap<String, String>);

impl StateMachine for Map {
    type Command = (String, String);
    type Output = Option<String>;

    fn apply(&mut self, (key, value): (String, String)) -> Option<String> {
        self.0.insert(key, value)
    }

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        Ok(serde_json::to_writer(to, &self.0)?)
    }

    fn load(from: &mut dyn Read) -> io::Result<Map> {
        Ok(Map(serde_json::from_reader(BufReader::new(from))?))
    }
}

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let [name, bind, peers @ ..] = &words[..] else { Err("usage: replicated_map NAME ADDRESS [PEER...]")? };
    let node = peers.iter().fold(Node::builder(name).bind(bind), |node, peer| node.peer(peer)).start()?;
    let mut options = ReplicaOptions::new(["ann", "bob", "cid"]);
    if let Some(file) = std::env::var_os("MAP_KEY") {
        options = options.key(GroupKey::from_bytes(std::fs::read(file)?[..].try_into()?));
    }
    let options = std::env::var_os("MAP_DIRECTORY").into_iter().fold(options, ReplicaOptions::directory);
    let map = Replica::start(&node, "map", options, Map::default()).map_err(|error| error.to_string())?;
    for line in io::stdin().lines().map_while(Result::ok) {
        let (verb, value) = match line.split_once('=') {
            Some((key, value)) => ("replaces", map.submit(&(key.into(), value.into())).wait()),
            None => ("is", map.read(|map| map.0.get(&line).cloned()).wait()),
        };
        match value {
            Ok(value) => println!("{line} {verb} {}", value.as_deref().unwrap_or("nothing")),
            Err(error) => println!("{line}: {error}"),
        }
    }
    Ok(map.shutdown().wait()?)
}
