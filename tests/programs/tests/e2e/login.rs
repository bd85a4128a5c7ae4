//! Everything that starts `decury` again: the background, the entry for the login, and the restart after a restore.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

use crate::harness::TestWorld;
use crate::people::ask;
use crate::process::{program, wait_until};
use crate::web::SocketPage;

/// Ann's computer, on which a link leads to the installed version. Dropping this stops her node.
struct Computer<'a> {
    world: &'a TestWorld,
    link: PathBuf,
}

impl<'a> Computer<'a> {
    fn new(world: &'a TestWorld, folder: &str) -> Computer<'a> {
        let computer = Computer { world, link: world.data(folder).join("decury") };
        fs::create_dir(world.data(folder)).unwrap();
        fs::create_dir(world.data("version-1")).unwrap();
        // Another process writes the copy. A child of this one could inherit the open file, and keep it from running.
        let mut copy = Command::new("cp");
        assert!(
            copy.arg(program("decury").get_program())
                .arg(world.data("version-1"))
                .status()
                .unwrap()
                .success()
        );
        symlink(world.data("version-1/decury"), &computer.link).unwrap();
        computer
    }

    fn upgrade(&self) {
        fs::remove_dir_all(self.world.data("version-1")).unwrap();
        fs::remove_file(&self.link).unwrap();
        symlink(program("decury").get_program(), &self.link).unwrap();
    }

    /// Returns a command with only the variables of a login.
    fn bare(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        command.env_clear().current_dir(self.world.data(""));
        command
            .env("XDG_CONFIG_HOME", self.world.data("config"))
            .env("XDG_STATE_HOME", self.world.data("state"));
        command.env("HOME", self.world.data(""));
        command
    }

    /// Returns `decury open`, whose variables keep the node on loopback.
    fn open(&self, arguments: &[&str]) -> Command {
        let mut open = self.bare(&self.link);
        open.args(["open", "--name", "ann"]).args(arguments);
        open.env("DECURY_NO_DISCOVER", "1").env("DECURY_BIND", &self.world.bind);
        // No other test takes the page's port at this address.
        open.env("DECURY_WEB", &self.world.bind);
        open
    }

    /// Runs `decury open`, and returns the page's address.
    fn address(&self, open: &mut Command) -> String {
        let ended = self.world.run("open", open).ended();
        assert_eq!(ended.code, Some(0), "{:?}", ended.said.errors);
        let mut words = ended.said.errors.iter().flat_map(|line| line.split(' '));
        words.find(|word| word.starts_with("http")).unwrap().to_owned()
    }

    fn own(&self, arguments: &[&str]) -> Command {
        let mut command = self.bare(program("decury").get_program());
        command.args(["--name", "ann"]).args(arguments);
        command
    }

    /// Returns a file that the system has about the running node.
    fn about_process(&self, file: &str) -> Option<String> {
        let status = self.own(&["status", "--json"]).output().unwrap();
        let pid = serde_json::from_slice::<Value>(&status.stdout).ok()?["pid"].as_u64()?;
        Some(fs::read_to_string(format!("/proc/{pid}/{file}")).ok()?.replace('\0', " "))
    }

    fn entry(&self) -> PathBuf {
        self.world.data("config/autostart/decury-ann.desktop")
    }
}

impl Drop for Computer<'_> {
    fn drop(&mut self) {
        _ = self.own(&["stop"]).output();
    }
}

fn page(address: &str) -> SocketPage {
    let (origin, secret) = address.split_once("/#").unwrap();
    SocketPage::at(origin, secret)
}

fn upkeep(page: &mut SocketPage, task: Value) -> Value {
    page.types(&json!({ "upkeep": task }).to_string());
    page.event(|event| event["re"] == 1)
}

fn switch(address: &str, choice: Option<bool>) -> Value {
    upkeep(&mut page(address), json!({ "start_at_login": choice }))
}

#[test]
fn the_entry_has_the_options_of_all_sources_and_no_secret() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let mut bob = world.node("bob", &["--no-tracker"]);
    ask(&mut bob, "!j camp --secret");
    let invitation = ask(&mut bob, "!invite")["text"].as_str().unwrap().to_uppercase();
    let computer = Computer::new(&world, "bin");
    fs::write(world.data("own.toml"), "multicast = true\nnotify = 'all'").unwrap();
    let typed = [
        &invitation,
        "--tracker",
        &tracker.address,
        "--tracker-token",
        "sesame",
        "--join=attic",
        "--web-renew",
    ];
    let mut open = computer.open(&typed);
    let address = computer.address(open.env("DECURY_CONFIG", "own.toml").env("DECURY_MULTICAST", "no"));
    bob.sees("camp", &["ann", "bob"]);
    assert_eq!(switch(&address, Some(true))["kind"], "starts_at_login");

    let entry = fs::read_to_string(computer.entry()).unwrap();
    let config = format!("--config={}", world.data("own.toml").canonicalize().unwrap().display());
    for option in ["--no-discover", "--multicast=off", "--bind=", "--tracker=", &config] {
        assert!(entry.contains(option), "{option}: {entry}");
    }
    assert!(!entry.to_uppercase().contains(&invitation) && !entry.contains("sesame"), "{entry}");
    let arguments = computer.about_process("cmdline").unwrap();
    assert!(arguments.ends_with("decury --background page --private "), "{arguments}");
    assert!(["--join", "--web-renew", "--notify"].iter().all(|option| !entry.contains(option)), "{entry}");
}

#[test]
fn the_entry_and_a_restore_survive_an_upgrade() {
    let world = TestWorld::new();
    let computer = Computer::new(&world, "bin");
    let address = computer.address(computer.open(&[]).env("DECURY_WEB_RENEW", "1"));
    assert!(computer.own(&["backup", "saved"]).output().unwrap().status.success());
    computer.upgrade();

    assert_eq!(switch(&address, Some(true))["kind"], "starts_at_login");
    let entry = fs::read_to_string(computer.entry()).unwrap();
    assert!(entry.contains(&format!("Exec=\"{}\" \"start\"", computer.link.display())), "{entry}");

    let mut page = page(&address);
    page.uploads("saved", &fs::read(world.data("saved")).unwrap());
    let answer = upkeep(&mut page, json!({ "restore": { "upload": "saved", "pass_phrase": "" } }));
    assert_eq!(answer["kind"], "restoring", "{answer}");
    wait_until("the restart", || {
        computer
            .about_process("environ")
            .is_some_and(|words| !words.is_empty() && !words.contains("DECURY_WEB_RENEW"))
    });
    // The open page still has the right secret.
    assert_eq!(switch(&address, None)["kind"], "starts_at_login");
}

#[test]
fn a_start_that_cannot_be_repeated_is_refused_with_its_cause() {
    let world = TestWorld::new();
    let computer = Computer::new(&world, "bin");
    let refusal = |address: &str| switch(address, Some(true))["text"].as_str().unwrap().to_owned();
    assert!(computer.open(&["--config", "-"]).output().unwrap().status.success());
    let address = computer.address(&mut computer.open(&[]));
    assert!(refusal(&address).contains("--config names a pipe"));
    assert!(computer.own(&["stop"]).output().unwrap().status.success());

    let address = computer.address(&mut computer.open(&[]));
    fs::remove_file(&computer.link).unwrap();
    assert!(refusal(&address).contains("the program is no longer at"));
    assert!(!computer.entry().exists());
}

#[test]
fn the_switch_is_on_only_if_the_login_would_start_this_node() {
    let world = TestWorld::new();
    let computer = Computer::new(&world, "100% mine");
    let address = computer.address(&mut computer.open(&[]));
    assert_eq!(switch(&address, None)["kind"], "starts_by_hand");
    assert_eq!(switch(&address, Some(true))["kind"], "starts_at_login");
    let entry = fs::read_to_string(computer.entry()).unwrap();
    assert!(entry.contains("Exec=\"nice\""), "{entry}");
    for changed in [
        format!("{entry}Hidden=true\n"),
        format!("{entry}X-GNOME-Autostart-enabled = false\n"),
        format!("{entry}X-MATE-Autostart-enabled=false\n"),
        entry.replace("/decury\"", "/decury (deleted)\""),
        entry.replace("decury/ann", "decury/other"),
        String::new(),
    ] {
        fs::write(computer.entry(), &changed).unwrap();
        assert_eq!(switch(&address, None)["kind"], "starts_by_hand", "{changed}");
        assert_eq!(switch(&address, Some(true))["kind"], "starts_at_login");
    }
}
