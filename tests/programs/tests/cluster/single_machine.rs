//! One member of etcd with its trackers, on a loopback address.

use std::path::PathBuf;
use std::process::Command;

use serde_json::Value;

use super::machines::network;
use crate::harness::TestWorld;
use crate::process::{Process, program};

/// A machine for one member and its trackers. All programs run in one directory.
pub(crate) struct SingleMachine {
    pub(crate) world: TestWorld,
    pub(crate) ip: String,
}

impl SingleMachine {
    pub(crate) fn new() -> SingleMachine {
        let world = TestWorld::new();
        std::fs::create_dir_all(world.data("machine")).unwrap();
        SingleMachine { world, ip: format!("{}.1", network()) }
    }

    pub(crate) fn command(&self, mut command: Command, arguments: &str) -> Command {
        command.current_dir(self.world.data("machine")).args(arguments.split_whitespace());
        command
    }

    /// Starts the member, and waits until it serves clients at these URLs.
    pub(crate) fn member(&self, urls: &str, options: &str) -> Process {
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

    pub(crate) fn tracker(&self, options: &str) -> Command {
        self.command(program("tracker"), &format!("--listen 127.0.0.1:0 {options}"))
    }

    /// Creates the files `NAME.pem` and `NAME.key`.
    pub(crate) fn certificate(&self, name: &str, options: &str) {
        let arguments = format!(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /O={name} \
             -out {name}.pem -keyout {name}.key {options}"
        );
        let output =
            self.command(Command::new("openssl"), &arguments).output().expect("openssl is installed");
        assert!(output.status.success(), "{output:?}");
    }

    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.world.data("machine").join(name)
    }

    /// Runs `etcdctl`, and returns its output.
    pub(crate) fn etcdctl(&self, arguments: &str) -> String {
        let output = self.command(Command::new("etcdctl"), arguments).output().expect("etcdctl is installed");
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    /// Checks that a tracker fails to start, with one line that has this text.
    pub(crate) fn is_refused(&self, tracker: &mut Command, cause: &str) {
        let (code, said) = self.world.spawn("refused", tracker).ended();
        // On a busy machine, the member's first answer may be late.
        let lines: Vec<&String> = said.errors.iter().filter(|line| !line.contains("timeout")).collect();
        assert!(code == Some(1) && matches!(lines[..], [line] if line.contains(cause)), "{code:?} {lines:?}");
    }
}

pub(crate) fn ask_etcd(url: &str, path: &str, question: &Value) -> Value {
    ask_etcd_as(None, url, path, question)
}

pub(crate) fn ask_etcd_as(token: Option<&str>, url: &str, path: &str, question: &Value) -> Value {
    let mut request = ureq::post(format!("{url}/v3/{path}")).config().proxy(None).build();
    if let Some(token) = token {
        request = request.header("authorization", token);
    }
    let answer = request.send(question.to_string()).unwrap().into_body().read_to_vec().unwrap();
    serde_json::from_slice(&answer).unwrap()
}
