//! Tests of how much a tracker reads from etcd, and of the version of the keys.

use std::io::{self, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use decury_tracker::ask::status;
use decury_tracker::store::etcd::ETCD_FORMAT;
use serde_json::{Value, json};

use super::single_machine::{SingleMachine, ask_etcd};
use super::{eventually, lists, logs, receipts, waiting_letters};

/// Passes connections on to a member, and records what clients send on each.
struct RecordingProxy {
    url: String,
    sent: Arc<Mutex<Vec<Vec<u8>>>>,
}

impl RecordingProxy {
    fn start(member: String) -> RecordingProxy {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = RecordingProxy {
            url: format!("http://{}", listener.local_addr().unwrap()),
            sent: Arc::default(),
        };
        let sent = proxy.sent.clone();
        thread::spawn(move || -> io::Result<()> {
            for (number, client) in listener.incoming().enumerate() {
                let (mut client, mut member, sent) = (client?, TcpStream::connect(&member)?, sent.clone());
                let (mut answers, mut back) = (member.try_clone()?, client.try_clone()?);
                sent.lock().unwrap().push(Vec::new());
                thread::spawn(move || io::copy(&mut answers, &mut back));
                thread::spawn(move || -> io::Result<()> {
                    let mut buffer = [0; 4096];
                    while let read @ 1.. = client.read(&mut buffer)? {
                        sent.lock().unwrap()[number].extend(&buffer[..read]);
                        member.write_all(&buffer[..read])?;
                    }
                    Ok(())
                });
            }
            Ok(())
        });
        proxy
    }

    /// Returns the requests for more than one key.
    fn ranges(&self) -> Vec<Value> {
        let sent = String::from_utf8(self.sent.lock().unwrap().concat()).unwrap();
        let requests = sent.split("POST ").filter(|request| request.starts_with("/v3/kv/range "));
        let bodies =
            requests.filter_map(|request| serde_json::from_str(request.split_once("\r\n\r\n")?.1).ok());
        bodies.filter(|range: &Value| range["range_end"].is_string()).collect()
    }
}

pub(crate) fn start_with_many_letters() {
    const LETTERS: u64 = 30_000;
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "--unsafe-no-fsync");
    waiting_letters::store(&url, LETTERS).unwrap();
    let proxy = RecordingProxy::start(format!("{ip}:2379"));
    let tracker = world.run_tracker(&mut machine.tracker(&format!("--etcd {}", proxy.url)));
    assert_eq!(status(&[tracker.address.parse().unwrap()], None).unwrap().waiting_messages, LETTERS);

    let count = |mut range: Value| {
        range["count_only"] = true.into();
        ask_etcd(&url, "kv/range", &range)["count"].as_str().map_or(0, |count| count.parse().unwrap())
    };
    let counts: Vec<u64> = proxy.ranges().into_iter().map(count).collect();
    assert!(counts.len() <= 20, "too many requests: {counts:?}");
    assert!((LETTERS..3 * LETTERS).contains(&counts.iter().sum()), "etcd has counted {counts:?}");
}

/// Returns the revision of the last change to any of Decury's keys.
fn last_change(url: &str) -> u64 {
    // In base64, these are `decury/` and `decury0`.
    let all = ask_etcd(url, "kv/range", &json!({"key": "ZGVjdXJ5Lw==", "range_end": "ZGVjdXJ5MA=="}));
    all["kvs"].as_array().unwrap().iter().map(|entry| number(&entry["mod_revision"])).max().unwrap()
}

fn number(text: &Value) -> u64 {
    text.as_str().unwrap().parse().unwrap()
}

pub(crate) fn compaction_of_a_quiet_cluster() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let mut member = machine.member(&url, "");
    let tracker = world.run_tracker(machine.tracker(&format!("--etcd {url}")).env("RUST_LOG", "info"));
    // No user is there, and only another program's keys change.
    let revisions =
        (0..5).map(|_| number(&ask_etcd(&url, "kv/put", &json!({"key": "AA=="}))["header"]["revision"]));
    let quiet_until = revisions.max().unwrap();
    // By the tracker's second renewal of its lease, its watch has long seen the first.
    let first = eventually("a renewal", || Some(last_change(&url)).filter(|at| *at > quiet_until));
    eventually("another renewal", || (last_change(&url) > first).then_some(()));
    ask_etcd(&url, "kv/compaction", &json!({"revision": quiet_until, "physical": true}));
    member.kill();

    let _member = machine.member(&url, "");
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    let _bob = world.node("bob", &["--tracker", &second.address]);
    lists(&mut world.node("ann", &["--tracker", &tracker.address]), &["ann", "bob"]);
    let log = tracker.process.until("its log", |said| Some(said.errors.join("\n")));
    assert!(!log.contains("entries again"), "{log}");
}

pub(crate) fn format() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let etcdctl = |arguments: &str| machine.etcdctl(&format!("--endpoints {url} {arguments}"));
    let command = || machine.tracker(&format!("--etcd {url}"));
    let tracker = world.run_tracker(&mut command());
    world.node("bob", &["--tracker", &tracker.address]).kill();
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.types("!p bob hello");
    ann.until("a receipt", |said| (receipts(&said.lines, "stored") == 1).then_some(()));
    drop((ann, tracker));
    // Without these two, the keys are those of release 0.1.0.
    assert_eq!([etcdctl("del decury/version"), etcdctl("del decury/sealed/")], ["1", "1"]);
    let tracker = world.run_tracker(&mut command());
    assert_eq!(etcdctl("get --print-value-only decury/version"), ETCD_FORMAT.to_string());
    let mut bob = world.node("bob", &["--tracker", &tracker.address]);
    bob.event("the letter", |event| event["text"] == "hello");
    lists(&mut bob, &["ann", "bob"]);

    etcdctl(&format!("put decury/version {}", ETCD_FORMAT + 1));
    let revision = last_change(&url);
    world.node("cid", &["--tracker", &tracker.address]).notice("no_account");
    logs(&tracker.process, "this tracker must be updated");
    machine.is_refused(&mut command(), "this tracker must be updated");
    // In base64, these are `decury/` and `decury/sealed/`.
    let written =
        json!({"key": "ZGVjdXJ5Lw==", "range_end": "ZGVjdXJ5L3NlYWxlZC8=", "min_mod_revision": revision});
    assert_eq!(
        ask_etcd(&url, "kv/range", &written)["kvs"],
        Value::Null,
        "nothing is written in the old format"
    );

    etcdctl("put decury/version one");
    machine.is_refused(&mut command(), "decury/version is damaged");
}
