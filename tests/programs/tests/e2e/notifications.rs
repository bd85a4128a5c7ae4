//! Notifications on the desktop, and `!notify`.

use std::fs;
use std::process::{Command, Stdio};

use serde_json::Value;

use crate::background::Ann;
use crate::desktop::Desktop;
use crate::harness::{RunningNode, TestWorld};
use crate::people::ask;
use crate::process::wait_until;
use crate::web::SocketPage;

fn install(ann: &Ann<'_>, program: &str, script: &str) {
    ann.runs_script(&format!(
        "mkdir -p bin; cat >new <<'END'\n#!/bin/sh\n{script}\nEND\nchmod +x new; mv new bin/{program}"
    ));
}

/// Returns one of her commands with only the installed programs, in a desktop session.
fn on_desktop(world: &TestWorld, ann: &Ann<'_>, task: &str, bus: &str) -> Command {
    let mut command = ann.command(&[task]);
    command
        .env("PATH", world.data("bin"))
        .env("XDG_RUNTIME_DIR", world.data(""))
        .env("DBUS_SESSION_BUS_ADDRESS", bus);
    command
}

fn start(world: &TestWorld, ann: &Ann<'_>, bus: &str) {
    assert_eq!(world.run("start", &mut on_desktop(world, ann, "start", bus)).ended().code, Some(0));
}

fn failure(ann: &Ann<'_>) -> String {
    let notices = ann.runs(&["status", "--json"], 0)[0]["notices"].clone();
    let failure = notices.as_array().unwrap().iter().find(|notice| notice["kind"] == "notification_failed");
    failure.and_then(|notice| notice["text"].as_str()).unwrap_or_default().to_owned()
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn the_desktop_is_notified_as_the_user_has_chosen_before_a_restart() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let mut bob = ann.meets_bob(&tracker);
    let mut screen = ann.screen();
    screen.shows("#lobby · 2 here");
    screen.press("!notify off @bob\r");
    screen.shows("for @bob, the bell is off");
    screen.press("!notify all #lobby\r");
    screen.shows("for #lobby, the bell rings for all");
    ann.runs(&["stop"], 0);
    bob.sees("lobby", &["bob"]);

    let desktop = Desktop::new(&world);
    start(&world, &ann, &desktop.bus);
    bob.sees("lobby", &["ann", "bob"]);
    bob.types("!p ann psst");
    bob.event("the receipt", |event| event["event"] == "receipt" && event["state"] == "delivered");
    bob.types("1 < 2");
    assert_eq!(desktop.shows(), ["bob in #lobby: 1 &lt; 2"]);
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn a_failed_notification_is_reported_and_the_next_one_is_tried_anew() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let [mut bob] = world.lobby(&tracker, "causal", ["bob"]);
    start(&world, &ann, "unix:path=/ended");
    // Each conversation pauses after a notification, so each step has its own.
    let mention_in = |bob: &mut RunningNode, group: &str| {
        ann.runs(&["--join", group, "tail", group], 0);
        bob.types(&format!("!j {group}"));
        bob.sees(group, &["ann", "bob"]);
        bob.types("@ann Q&A");
    };
    mention_in(&mut bob, "one");
    wait_until("the session that has ended", || failure(&ann).contains("no desktop has taken it"));

    // A desktop without markup.
    let desktop = Desktop::bare(&world);
    desktop.serve(&["actions", "body"]);
    start(&world, &ann, &desktop.bus);
    mention_in(&mut bob, "two");
    wait_until("a notification", || failure(&ann).is_empty());
    assert_eq!(desktop.shows(), ["bob in #two: @ann Q&A"]);
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn a_question_that_waits_for_the_user_shows_on_the_desktop() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let desktop = Desktop::new(&world);
    let mut start = on_desktop(&world, &ann, "start", &desktop.bus);
    start.args(["--join", "camp", "--web=127.0.0.1:0", "--web-url", "http://camp.example/"]);
    let said = world.run("start", &mut start).ended().said.errors;
    let proxied = said.iter().find(|line| line.contains("the proxy must")).unwrap();
    let origin = format!("http://{}", proxied.rsplit(' ').next().unwrap());
    let own = world.run("open", &mut ann.command(&["open", "--stay"])).says(" in your browser");
    let mut page = SocketPage::at(&origin, own.split(['#', ' ']).nth(2).unwrap());
    page.event(|event| event["event"] == "joined");
    page.types("!visitors on #camp");
    let entrance = page.event(|event| event["re"] == 1);
    drop(page);

    let mut phone = SocketPage::at(&origin, entrance["url"].as_str().unwrap().split_once('#').unwrap().1);
    phone.types(r#"{"knock":"Pia"}"#);
    assert_eq!(desktop.shows(), ["Pia wants to join #camp: Open Decury to answer."]);
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn the_icon_says_why_no_browser_opens() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let desktop = Desktop::new(&world);
    let click = |browser: &str| {
        let mut open = on_desktop(&world, &ann, "open", &desktop.bus);
        let ended = world.run("open", open.env("DISPLAY", ":9").env("BROWSER", browser)).ended();
        assert_eq!(ended.code, Some(0), "Decury itself is running");
        (desktop.take().concat(), ended.said.errors.join("\n"))
    };
    let fails = |browser: &str, cause: &str| {
        let (shown, printed) = click(browser);
        assert!(shown.starts_with("Decury cannot open your browser") && shown.contains(cause), "{shown}");
        assert!(!shown.contains("http"), "other users could read the page's secret: {shown}");
        assert!(printed.contains(cause) && printed.contains("open http"), "{printed}");
    };
    fails("", "xdg-open is not installed");
    install(&ann, "xdg-open", "exit 3");
    fails("", "xdg-open has failed (exit status: 3)");
    fails("netscape", "netscape is not installed");

    install(&ann, "mosaic", r#"echo "$1" >"$0.log""#);
    assert_eq!(click("netscape:mosaic --url=%s").0, "");
    let opened = || fs::read_to_string(world.data("bin/mosaic.log")).unwrap_or_default();
    wait_until("the address", || opened().starts_with("--url=http://127.0.0.1:"));
}

#[test]
#[cfg_attr(not(has_dbus_daemon), ignore = "needs dbus-daemon")]
fn a_start_that_fails_at_login_says_why() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let ann = Ann::new(&world, &tracker);
    let desktop = Desktop::new(&world);
    fs::create_dir(&ann.data).unwrap();
    fs::write(ann.data.join("node.db"), "no store").unwrap();
    let mut start = on_desktop(&world, &ann, "start", &desktop.bus);
    assert_eq!(world.run("script", &mut start).ended().code, Some(1));
    assert!(desktop.take().is_empty(), "a script reads the error itself");
    assert_eq!(start.stderr(Stdio::null()).status().unwrap().code(), Some(1));
    let shown = desktop.take().concat();
    assert!(shown.starts_with("Decury cannot start: the data file"), "{shown}");
}

#[test]
fn notify_refuses_unknown_names_and_lists_the_choices() {
    let world = TestWorld::new();
    let tracker = world.tracker();
    let [mut ann, mut bob] = world.lobby(&tracker, "causal", ["ann", "bob"]);
    ask(&mut bob, "!nick Röbi");
    ann.event("the name", |event| event["display_name"] == "Röbi");
    for (line, code, advice) in
        [("!notify off #loby", "not_a_member", "#loby"), ("!notify off @bop", "no_such_user", "bop")]
    {
        let refusal = ask(&mut ann, line);
        assert!(refusal["code"] == code && text(&refusal).contains(advice), "{refusal}");
    }
    ask(&mut ann, "!notify all lobby");
    assert!(text(&ask(&mut ann, "!notify all bob")).starts_with("for @bob"));
    ask(&mut ann, "!notify off @Röbi");
    let listed = ask(&mut ann, "!notify");
    assert!(text(&listed).starts_with("notifications: mentions; #lobby: all; @bob: off."), "{listed}");
}

fn text(event: &Value) -> &str {
    event["text"].as_str().unwrap()
}
