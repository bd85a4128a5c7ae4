//! Opens what the releases have written. `tests/release/VERSION/README.md` describes the files.

mod camp;
mod camp_files;
mod v0_1;
mod v0_2;
mod v0_3;
mod v0_3_replicas;
mod v0_4;
mod v0_4_replicas;
mod v0_5;
mod v0_6;
mod v0_7;
mod v0_7_files;
mod v0_8;
mod v0_9;
mod whole;

use std::fs;
use std::path::{Path, PathBuf};

use flate2::read::GzDecoder;
use serde_json::Value;

use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;

/// The data of one release.
#[derive(Clone, Copy)]
struct Release(&'static str);

const V0_1: Release = Release("0.1.0");
const V0_2: Release = Release("0.2.0");
const V0_3: Release = Release("0.3.0");
const V0_4: Release = Release("0.4.0");
const V0_5: Release = Release("0.5.0");
const V0_6: Release = Release("0.6.0");
const V0_7: Release = Release("0.7.0");
const V0_8: Release = Release("0.8.0");
const V0_9: Release = Release("0.9.0");

/// The releases that have stored the same story.
const CAMPS: [Release; 2] = [V0_8, V0_9];

/// With these arguments, the server for a stored visitor stays on loopback.
const HOST: [&str; 5] = ["--no-tracker", "--web", "127.0.0.1:0", "--web-url", "http://camp.example/"];

/// The default of `node` is to have no cache, which would delete the stored one.
const WITH_CACHE: [&str; 3] = ["--no-tracker", "--file-cache", "256M"];

impl Release {
    fn path(self, name: &str) -> PathBuf {
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../release").join(self.0).join(name)
    }

    /// Returns what the release itself has said about its data.
    fn facts(self) -> Value {
        serde_json::from_slice(&fs::read(self.path("facts.json")).unwrap()).unwrap()
    }

    fn fact(self, name: &str) -> String {
        self.facts()[name].as_str().unwrap().to_owned()
    }

    /// Returns the name that the user of a directory has for those who know another key by this name.
    fn marked(self, directory: &str, user: &str) -> String {
        format!("{user}~{}", &self.facts()[directory]["fingerprint"].as_str().unwrap()[..8])
    }

    /// Copies a data directory into the test's world.
    fn restore(self, world: &TestWorld, name: &str) {
        fs::create_dir(world.data(name)).unwrap();
        for entry in fs::read_dir(self.path(name)).unwrap().map(Result::unwrap) {
            let name = format!("{name}/{}", entry.file_name().display());
            if entry.path().is_dir() {
                self.restore(world, &name);
            } else {
                fs::copy(entry.path(), world.data(&name)).unwrap();
            }
        }
        avoid_strangers(&world.data(name));
    }

    /// Unpacks an archive of data directories into the test's world.
    fn unpack(self, world: &TestWorld, name: &str) {
        let file = fs::File::open(self.path(name)).unwrap();
        tar::Archive::new(GzDecoder::new(file)).unpack(world.data("")).unwrap();
    }

    /// Starts a node without a tracker, on a copy of a directory. It looks for the given nodes.
    fn start(self, world: &TestWorld, directory: &str, user: &str, peers: &[&RunningNode]) -> RunningNode {
        self.restore(world, directory);
        let addresses: Vec<String> = peers.iter().map(|peer| address(peer)).collect();
        let mut arguments = vec!["--ui", "json", "--no-tracker"];
        for address in &addresses {
            arguments.extend(["--peer", address]);
        }
        world.start_in(directory, user, &arguments)
    }
}

/// Keeps a stored node from calling former peers at addresses where other tests listen, or the Decury of whoever runs them.
///
/// A node that answers there would introduce the stored nodes of different tests to each other.
fn avoid_strangers(directory: &Path) {
    // Opening would take in the log that a killed node has left. Those nodes have no such address.
    if !directory.join("node.db").exists() || directory.join("node.db-wal").exists() {
        return;
    }
    let store = rusqlite::Connection::open(directory.join("node.db")).unwrap();
    let update =
        "UPDATE met SET address = '127.0.0.1:9' WHERE address LIKE '127.0.0.1:%' OR address LIKE '%:7467'";
    store.execute(update, []).unwrap();
}

/// Whether `new` has all that `old` has. Later versions may add fields.
fn covers(new: &Value, old: &Value) -> bool {
    match (new, old) {
        (Value::Object(new), Value::Object(old)) => {
            old.iter().all(|(field, old)| new.get(field).is_some_and(|new| covers(new, old)))
        }
        (Value::Array(new), Value::Array(old)) => {
            new.len() == old.len() && new.iter().zip(old).all(|(new, old)| covers(new, old))
        }
        _ => new == old,
    }
}

fn fingerprint(node: &RunningNode) -> Value {
    node.event("ready", |event| event["event"] == "ready")["fingerprint"].clone()
}

fn texts(node: &mut RunningNode, chat: &str) -> Vec<Value> {
    let history = ask(node, &format!("!h {chat}"));
    history["messages"].as_array().unwrap().iter().map(|message| message["text"].clone()).collect()
}

fn address(node: &RunningNode) -> String {
    node.event("ready", |event| event["event"] == "ready")["udp"].as_str().unwrap().to_owned()
}
