//! Tests of certificates, passwords and tokens, and of what a tracker says when etcd refuses it.

use std::fs;
use std::process::Command;

use serde_json::json;

use super::single_machine::{SingleMachine, ask_etcd, ask_etcd_as};
use super::{lists, logs};

const SIGNED: &str = "-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE";
const WITH_TLS: &str = "--cert-file member.pem --key-file member.key";
const MUTUAL: &str = "--trusted-ca-file ca.pem --client-cert-auth";

/// Creates the certificates `ca`, `tracker` and `member`, the last one with further options.
fn with_certificates(of_member: &str) -> SingleMachine {
    let machine = SingleMachine::new();
    machine.certificate("ca", "");
    machine.certificate("tracker", SIGNED);
    machine.certificate("member", &format!("{SIGNED} -addext subjectAltName=IP:{} {of_member}", machine.ip));
    machine
}

fn add_root(url: &str) {
    ask_etcd(url, "auth/user/add", &json!({"name": "root", "password": "se:cret"}));
    ask_etcd(url, "auth/user/grant", &json!({"user": "root", "role": "root"}));
}

pub(crate) fn certificates_and_a_password() {
    let machine = with_certificates("");
    let SingleMachine { world, ip } = &machine;
    let (plain, sealed) = (format!("http://{ip}:2378"), format!("https://{ip}:2379"));
    let _member =
        machine.member(&format!("{plain},{sealed}"), &format!("{WITH_TLS} {MUTUAL} --bcrypt-cost 4"));
    add_root(&plain);
    ask_etcd(&plain, "auth/user/add", &json!({"name": "guest", "password": "guest"}));
    ask_etcd(&plain, "auth/enable", &json!({}));

    let tracker = |authority: &str, own: &str, user: &str| {
        machine.tracker(&format!(
            "--etcd {sealed} --etcd-ca {authority}.pem --etcd-cert {own}.pem --etcd-key {own}.key {user}"
        ))
    };
    let root = "--etcd-user root:se:cret";
    let trackers = [(); 2].map(|()| world.run_tracker(&mut tracker("ca", "tracker", root)));
    let mut ann = world.node("ann", &["--tracker", &trackers[0].address]);
    let _bob = world.node("bob", &["--tracker", &trackers[1].address]);
    lists(&mut ann, &["ann", "bob"]);
    let verbose = world.run_tracker(tracker("ca", "tracker", root).env("RUST_LOG", "trace"));
    let log = verbose.process.until("its log", |said| Some(said.errors.join("\n")));
    // That library prints requests in rows of a few bytes, which may split the password.
    assert!(!log.contains("se:cret") && !log.contains("ureq_proto"), "{log}");

    machine.certificate("other", "");
    for (authority, user, cause) in [
        ("ca", "--etcd-user root:wrong", "check --etcd-user"),
        ("ca", "", "give a name and a password with --etcd-user"),
        ("ca", "--etcd-user guest:guest", "needs readwrite on the prefix decury/"),
        ("other", root, "UnknownIssuer"),
    ] {
        machine.is_refused(&mut tracker(authority, "tracker", user), cause);
    }
    machine.certificate("named", &format!("{SIGNED} -subj /CN=root"));
    logs(&world.spawn("named", &mut tracker("ca", "named", root)), "CommonName of client");
}

pub(crate) fn system_authorities() {
    let machine = with_certificates("");
    let SingleMachine { world, ip } = &machine;
    let (plain, sealed) = (format!("http://{ip}:2378"), format!("https://{ip}:2379"));
    let _member = machine.member(&format!("{plain},{sealed}"), WITH_TLS);
    let tracker = |options: &str, of_system: &str| {
        let mut command = machine.tracker(options);
        command.env("SSL_CERT_FILE", of_system).env_remove("SSL_CERT_DIR");
        command
    };
    let options = format!("--etcd {sealed}");
    world.run_tracker(&mut tracker(&options, "ca.pem"));
    machine.is_refused(&mut tracker(&options, "tracker.pem"), "check --etcd-ca");
    machine.is_refused(&mut tracker(&options, "missing.pem"), "name a file with --etcd-ca");
    machine.is_refused(&mut tracker(&format!("--etcd {plain}/v3"), "ca.pem"), "is not etcd's JSON gateway");

    // As Windows saves it: UTF-16 with a byte order mark, and CRLF.
    let text =
        format!("\u{feff}{}", fs::read_to_string(machine.file("ca.pem")).unwrap().replace('\n', "\r\n"));
    fs::write(machine.file("windows.pem"), Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)))
        .unwrap();
    world.run_tracker(&mut tracker(&format!("{options} --etcd-ca windows.pem"), "missing.pem"));
    let in_clear = world.run_tracker(&mut tracker(&format!("--etcd {plain} --etcd-ca ca.pem"), "ca.pem"));
    logs(&in_clear.process, "is not encrypted");
}

pub(crate) fn unusable_files() {
    let machine = with_certificates("");
    for arguments in [
        "pkey -in tracker.key -aes128 -passout pass:word -out locked.key",
        "x509 -in ca.pem -outform der -out ca.der",
    ] {
        assert!(machine.command(Command::new("openssl"), arguments).status().unwrap().success());
    }
    let pem = fs::read_to_string(machine.file("ca.pem")).unwrap();
    fs::write(machine.file("cut.pem"), &pem[..pem.len() / 2]).unwrap();
    fs::write(machine.file("junk.pem"), "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
        .unwrap();
    fs::File::create(machine.file("huge.pem")).unwrap().set_len(1 << 30).unwrap();
    for (options, cause) in [
        ("--etcd-ca missing.pem", "missing.pem: No such file"),
        ("--etcd-ca huge.pem", "huge.pem: it is too large"),
        ("--etcd-ca ca.der", "ca.der: it is not text in PEM form"),
        ("--etcd-ca ca.key", "ca.key: it has no certificate"),
        ("--etcd-ca cut.pem", "cut.pem: a certificate in it is cut off"),
        ("--etcd-ca junk.pem", "junk.pem: its certificates are damaged"),
        (
            "--etcd-ca ca.pem --etcd-cert junk.pem --etcd-key tracker.key",
            "junk.pem: it has no valid certificate",
        ),
        (
            "--etcd-ca ca.pem --etcd-cert tracker.pem --etcd-key member.key",
            "member.key: it is not the key of",
        ),
        (
            "--etcd-ca ca.pem --etcd-cert tracker.pem --etcd-key locked.key",
            "locked.key: the key has a pass phrase",
        ),
        (
            "--etcd-ca ca.pem --etcd-cert tracker.pem --etcd-key tracker.pem",
            "tracker.pem: it has no private key",
        ),
    ] {
        machine.is_refused(
            &mut machine.tracker(&format!("--etcd https://{}:2379 {options}", machine.ip)),
            cause,
        );
    }
}

pub(crate) fn gateway_without_client_auth() {
    let machine = with_certificates("-addext extendedKeyUsage=serverAuth");
    let url = format!("https://{}:2379", machine.ip);
    let _member = machine.member(&url, &format!("{WITH_TLS} {MUTUAL}"));
    let options = format!("--etcd {url} --etcd-ca ca.pem --etcd-cert tracker.pem --etcd-key tracker.key");
    logs(&machine.world.spawn("tracker", &mut machine.tracker(&options)), "must allow clientAuth");
}

pub(crate) fn tokens() {
    let machine = SingleMachine::new();
    let SingleMachine { world, ip } = &machine;
    let url = format!("http://{ip}:2379");
    fs::write(machine.file("jwt.key"), "a secret for this test").unwrap();
    let _member =
        machine.member(&url, "--bcrypt-cost 4 --auth-token jwt,priv-key=jwt.key,sign-method=HS256,ttl=3s");
    add_root(&url);
    let options = format!("--etcd {url} --etcd-user root:se:cret");
    let tracker = world.run_tracker(machine.tracker(&options).env("RUST_LOG", "decury_tracker::store=debug"));
    let mut ann = world.node("ann", &["--tracker", &tracker.address]);
    lists(&mut ann, &["ann"]);

    ask_etcd(&url, "auth/enable", &json!({}));
    logs(&tracker.process, "user name is empty");
    let token = ask_etcd(&url, "auth/authenticate", &json!({"name": "root", "password": "se:cret"}));
    ask_etcd_as(token["token"].as_str(), &url, "auth/role/add", &json!({"name": "outdates-tokens"}));
    logs(&tracker.process, "invalid auth token");

    let second = world.run_tracker(&mut machine.tracker(&options));
    let _bob = world.node("bob", &["--tracker", &second.address]);
    lists(&mut ann, &["ann", "bob"]);
    let log = tracker.process.until("its log", |said| Some(said.errors.clone()));
    let mut refusals = log.iter().filter(|line| line.contains("etcdserver: "));
    assert!(refusals.all(|line| line.contains("logging in again")), "{log:#?}");
    assert!(!log.iter().any(|line| line.contains("entries again")), "{log:#?}");
}
