//! Tests of the connection between trackers and etcd, for which one member is enough.

use std::process::Command;

use serde_json::{Value, json};

use crate::harness::TestWorld;
use crate::machines::network;
use crate::process::{Process, program};
use crate::{lists, logs, receipts};

/// A machine for one member and its trackers. All programs run in one directory.
struct SingleMachine {
    world: TestWorld,
    ip: String,
}

impl SingleMachine {
    fn new() -> SingleMachine {
        let world = TestWorld::new();
        std::fs::create_dir_all(world.data("machine")).unwrap();
        SingleMachine { world, ip: format!("{}.1", network()) }
    }

    fn command(&self, mut command: Command, arguments: &str) -> Command {
        command.current_dir(self.world.data("machine")).args(arguments.split_whitespace());
        command
    }

    /// Starts the member, and waits until it serves clients at these URLs.
    fn member(&self, urls: &str, options: &str) -> Process {
        let peers = format!("http://{}:2380", self.ip);
        let arguments = format!(
            "--listen-client-urls {urls} --advertise-client-urls {urls} --listen-peer-urls {peers} \
             --initial-advertise-peer-urls {peers} --initial-cluster default={peers} {options}"
        );
        let member = self.world.spawn("etcd", &mut self.command(Command::new("etcd"), &arguments));
        let is_ready = |line: &String| line.contains("ready to serve client requests");
        member.until("that it is ready", |said| said.errors.iter().any(is_ready).then_some(()));
        member
    }

    fn tracker(&self, options: &str) -> Command {
        self.command(program("tracker"), &format!("--listen 127.0.0.1:0 {options}"))
    }

    /// Creates the files `NAME.pem` and `NAME.key`.
    fn certificate(&self, name: &str, options: &str) {
        let arguments = format!(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O={name} \
             -out {name}.pem -keyout {name}.key {options}"
        );
        let output =
            self.command(Command::new("openssl"), &arguments).output().expect("openssl is installed");
        assert!(output.status.success(), "{output:?}");
    }
}

fn ask_etcd(url: &str, path: &str, question: &Value) -> Value {
    let request = ureq::post(format!("{url}/v3/{path}")).config().proxy(None).build();
    let answer = request.send(question.to_string()).unwrap().into_body().read_to_vec().unwrap();
    serde_json::from_slice(&answer).unwrap()
}

pub(crate) fn certificates_and_a_password() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    machine.certificate("ca", "");
    let signed = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE";
    machine.certificate("member", &format!("{signed} -addext subjectAltName=IP:{ip}"));
    machine.certificate("tracker", signed);
    let (plain, sealed) = (format!("http://{ip}:2378"), format!("https://{ip}:2379"));
    let _member = machine.member(
        &format!("{plain},{sealed}"),
        "--cert-file member.pem --key-file member.key --trusted-ca-file ca.pem --client-cert-auth --bcrypt-cost 4",
    );
    ask_etcd(&plain, "auth/user/add", &json!({"name": "root", "password": "se:cret"}));
    ask_etcd(&plain, "auth/user/grant", &json!({"user": "root", "role": "root"}));
    ask_etcd(&plain, "auth/enable", &json!({}));

    let tracker = |authority: &str, password: &str| {
        machine.tracker(&format!(
            "--etcd {sealed} --etcd-ca {authority}.pem --etcd-cert tracker.pem --etcd-key tracker.key \
             --etcd-user root:{password}"
        ))
    };
    let trackers = [(); 2].map(|()| world.run_tracker(&mut tracker("ca", "se:cret")));
    let mut ann = world.node("ann", &["--tracker", &trackers[0].address]);
    let _bob = world.node("bob", &["--tracker", &trackers[1].address]);
    lists(&mut ann, &["ann", "bob"]);
    let verbose = world.run_tracker(tracker("ca", "se:cret").env("RUST_LOG", "trace"));
    let log = verbose.process.until("its log", |said| Some(said.errors.join("\n")));
    // That library prints requests in rows of a few bytes, which may split the password.
    assert!(!log.contains("se:cret") && !log.contains("ureq_proto"), "{log}");

    machine.certificate("other", "");
    for (authority, password, error) in
        [("ca", "wrong", "check --etcd-user"), ("other", "se:cret", "UnknownIssuer")]
    {
        let refused = world.spawn("refused", tracker(authority, password).env("RUST_LOG", "info"));
        logs(&refused, error);
    }
}

pub(crate) fn compaction() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let [usual, other] = [2379, 2378].map(|port| format!("http://{ip}:{port}"));
    let mut member = machine.member(&usual, "");
    let tracker = world.run_tracker(&mut machine.tracker(&format!("--etcd {usual}")));
    let [mut ann, mut bob] = ["ann", "bob"].map(|name| world.node(name, &["--tracker", &tracker.address]));
    bob.types("!q");
    bob.ended();
    lists(&mut ann, &["ann", "bob"]);

    // While the member listens elsewhere, the tracker misses that one account ends and another one begins.
    member.kill();
    member = machine.member(&other, "");
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {other} --data second")));
    let forget = format!("forget bob --data second --tracker {}", second.address);
    assert!(machine.command(program("tracker"), &forget).output().unwrap().status.success());
    let _cid = world.node("cid", &["--tracker", &second.address]);
    let latest = ask_etcd(&other, "kv/put", &json!({"key": "AA=="}));
    ask_etcd(&other, "kv/compaction", &json!({"revision": latest["header"]["revision"], "physical": true}));
    member.kill();

    let _member = machine.member(&usual, "");
    lists(&mut ann, &["ann", "cid"]);
}

pub(crate) fn restore() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let mut member = machine.member(&url, "");
    let tracker = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    member.kill();
    assert!(machine.command(Command::new("cp"), "-r default.etcd backup").status().unwrap().success());
    member = machine.member(&url, "");
    // The cluster's revision gets far ahead of the backup's.
    (0..100).for_each(|_| _ = ask_etcd(&url, "kv/put", &json!({"key": "AA=="})));
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    world.node("bob", &["--tracker", &second.address]).kill();
    lists(&mut ann, &["ann", "bob"]);
    second.kill();
    member.kill();

    let _member = machine.member(&url, "--data-dir backup");
    lists(&mut ann, &["ann"]);
}

pub(crate) fn start_without_etcd() {
    let machine = SingleMachine::new();
    let mut command = machine.tracker(&format!("--etcd http://{}:2379", machine.ip));
    logs(&machine.world.spawn("tracker", command.env_remove("RUST_LOG")), "Check --etcd");
}

pub(crate) fn start_at_the_quota() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let first = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    lists(&mut world.node("ann", &["--tracker", &first.address]), &["ann"]);
    // So many letters don't fit into one transaction.
    let mut cid = world.node("cid", &["--tracker", &first.address]);
    (0..100).for_each(|_| _ = cid.types("!p ann hello"));
    cid.until("all receipts", |said| (receipts(&said.lines, "stored") == 100).then_some(()));
    drop((cid, first));

    let alarm = |action: &str| {
        ask_etcd(&url, "maintenance/alarm", &json!({"action": action, "memberID": "1", "alarm": "NOSPACE"}))
    };
    alarm("ACTIVATE");
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    logs(&second.process, "has reached its quota");
    lists(&mut world.node("bob", &["--tracker", &second.address]), &["ann", "bob", "cid"]);
    let forget = format!("forget ann --data second --tracker {}", second.address);
    let forget = || machine.command(program("tracker"), &forget).output().unwrap();
    assert!(String::from_utf8_lossy(&forget().stderr).contains("cannot save changes"));
    assert_eq!(letters(&url), 100, "a refused deletion deletes nothing");

    alarm("DEACTIVATE");
    logs(&second.process, "etcd accepts changes again");
    assert!(forget().status.success());
    assert_eq!(letters(&url), 0);
}

/// Returns the number of letters in all mailboxes.
fn letters(url: &str) -> usize {
    // In base64, these are `decury/mail/` and `decury/mail0`.
    let range = json!({"key": "ZGVjdXJ5L21haWwv", "range_end": "ZGVjdXJ5L21haWww"});
    ask_etcd(url, "kv/range", &range)["kvs"].as_array().map_or(0, Vec::len)
}

fn end_leases(url: &str) {
    for lease in ask_etcd(url, "lease/leases", &json!({}))["leases"].as_array().unwrap() {
        ask_etcd(url, "lease/revoke", lease);
    }
}

pub(crate) fn forget_without_lease() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let start = || world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data tracker")));
    let tracker = start();
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    ann.types("!delete ann ann");
    ann.notice("account_deleted");
    // A tracker without users notices the end of its lease only with its next change.
    tracker.kill();
    let tracker = start();
    // In base64, this is `decury/account/ann`.
    let is_reserved =
        || ask_etcd(&url, "kv/range", &json!({"key": "ZGVjdXJ5L2FjY291bnQvYW5u"}))["kvs"].is_array();
    assert!(is_reserved());
    end_leases(&url);
    let forget = format!("forget ann --data tracker --tracker {}", tracker.address);
    assert!(machine.command(program("tracker"), &forget).output().unwrap().status.success());
    assert!(!is_reserved());
}

pub(crate) fn lost_lease() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    let _member = machine.member(&url, "");
    let first = world.run_tracker(&mut machine.tracker(&format!("--etcd {url}")));
    world.node("bob", &["--tracker", &first.address]).kill();
    let mut ann = world.node("ann", &["--tracker", &first.address, "--join", "lobby"]);
    ann.sees("lobby", &["ann"]);
    for count in 1..=3 {
        end_leases(&url);
        ann.types("!p bob hello");
        ann.until("a receipt", |said| (receipts(&said.lines, "stored") == count).then_some(()));
        assert_eq!(letters(&url), count);
    }
    // The entries that ended with the leases are back.
    let second = world.run_tracker(&mut machine.tracker(&format!("--etcd {url} --data second")));
    world.node("cid", &["--tracker", &second.address, "--join", "lobby"]).sees("lobby", &["ann", "cid"]);
}
