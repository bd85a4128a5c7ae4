//! Tests of several trackers on one etcd cluster: five machines with a member and a tracker each, all on loopback.

mod access;
mod machines;
mod manual;
mod one_member;
mod reading;
mod single_machine;
mod waiting_letters;

use std::collections::BTreeSet;
use std::thread;
use std::time::{Duration, Instant};

use libtest_mimic::Trial;
use machines::Machines;
use serde_json::Value;

use crate::harness::{RunningNode, TestWorld};
use crate::needs::{Need, Needs, Test};
use crate::process::{PATIENCE, Process};

/// Returns the tests of this module.
pub(crate) fn trials(needs: &mut Needs) -> Vec<Trial> {
    let [etcd, etcdctl, bash, openssl] = ["etcd", "etcdctl", "bash", "openssl"].map(Need::Program);
    let mut trials = Vec::new();
    let mut add = |all: &[Need], tests: &[Test]| trials.extend(needs.trials("cluster", all, tests));
    add(
        &[etcd],
        &[
            ("a_message_is_stored_although_the_nodes_machine_dies_silently", silent_death),
            ("users_stay_together_while_most_machines_run_and_talk_when_they_do_not", users_stay_together),
            ("new_users_find_the_group_after_each_loss_of_a_machine", new_users_find_the_group),
            ("messages_wait_for_an_absent_user_although_a_machine_is_lost", messages_wait),
            ("a_tracker_gets_news_although_its_member_of_etcd_hangs", hanging_member),
            ("a_tracker_logs_in_again_as_soon_as_etcd_asks_for_it", access::tokens),
            (
                "a_start_with_many_letters_makes_etcd_count_each_only_a_few_times",
                reading::start_with_many_letters,
            ),
            (
                "a_tracker_reads_nothing_again_after_compaction_of_a_quiet_cluster",
                reading::compaction_of_a_quiet_cluster,
            ),
            ("a_tracker_catches_up_with_changes_that_etcd_has_compacted", one_member::compaction),
            ("a_tracker_follows_a_cluster_that_is_restored_from_a_backup", one_member::restore),
            ("a_tracker_that_loses_its_lease_stores_each_letter_once", one_member::lost_lease),
            ("a_reserved_name_is_forgotten_although_the_lease_has_ended", one_member::forget_without_lease),
            ("a_ban_reaches_every_tracker_of_a_closed_cluster", one_member::ban),
            ("a_tracker_starts_while_etcd_is_at_its_quota", one_member::start_at_the_quota),
        ],
    );
    add(
        &[etcd, Need::Ipv6],
        &[("nodes_that_only_a_tracker_can_connect_meet_at_one", nodes_meet_at_one_tracker)],
    );
    add(
        &[etcd, openssl],
        &[
            ("trackers_use_certificates_and_a_password", access::certificates_and_a_password),
            ("a_tracker_trusts_the_authorities_of_the_system", access::system_authorities),
            ("unusable_certificates_and_keys_are_refused_with_the_cause", access::unusable_files),
            (
                "a_tracker_names_the_cause_if_the_gateway_lacks_client_auth",
                access::gateway_without_client_auth,
            ),
        ],
    );
    add(
        &[etcd, etcdctl],
        &[("keys_without_a_version_open_and_those_of_a_newer_format_are_left_alone", reading::format)],
    );
    add(
        &[],
        &[
            ("the_manual_has_no_untested_commands", manual::every_block_is_run),
            ("a_tracker_says_that_it_waits_for_etcd", one_member::start_without_etcd),
        ],
    );
    add(
        &[etcd, etcdctl, bash],
        &[("the_manual_starts_repairs_restores_and_changes_a_cluster", manual::operation)],
    );
    add(
        &[etcd, etcdctl, bash, openssl],
        &[("the_manual_protects_a_cluster_with_certificates_and_passwords", manual::protection)],
    );
    for measurement in needs.trials("cluster", &[etcd], &[("measure_fail_over", measure_fail_over)]) {
        trials.push(measurement.with_ignored_flag(true));
    }
    trials
}

fn logs(tracker: &Process, text: &str) {
    tracker.until(text, |said| said.errors.iter().any(|line| line.contains(text)).then_some(()));
}

/// Looks for something that etcd announces with no event, and fails after a while.
fn eventually<T>(what: &str, mut find: impl FnMut() -> Option<T>) -> T {
    let end = Instant::now() + PATIENCE;
    loop {
        if let Some(found) = find() {
            return found;
        }
        assert!(Instant::now() < end, "waited too long for {what}");
        thread::sleep(Duration::from_millis(100));
    }
}

/// Types a question until everything that the node has said is as expected, and fails after a while.
fn ask_until(node: &mut RunningNode, question: &str, is_so: impl Fn(&[Value]) -> bool) {
    let end = Instant::now() + PATIENCE;
    loop {
        let line = node.types(question);
        let answer = node.answer(line);
        if node.until("its lines", |said| Some(is_so(&said.lines))) {
            return;
        }
        assert!(Instant::now() < end, "{} still sees {answer}", node.name);
        // A tracker closes the connection of a node that asks too often.
        thread::sleep(Duration::from_millis(20));
    }
}

/// Waits until a node's tracker lists exactly these users.
fn lists(node: &mut RunningNode, names: &[&str]) {
    ask_until(node, "!u", |said| {
        let last = said.iter().rfind(|event| event["event"] == "users");
        let users = last.and_then(|answer| answer["users"].as_array());
        users.is_some_and(|users| users.iter().map(|user| &user["name"]).eq(names))
    });
}

/// Checks look-ups, joins and messages between all nodes.
fn check_all(nodes: &mut [RunningNode], round: &str) {
    let names: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
    let are_online = |said: &[Value]| {
        let last = said.iter().rfind(|event| event["event"] == "users");
        let users = last.and_then(|answer| answer["users"].as_array()).cloned().unwrap_or_default();
        let online =
            |name: &String| users.iter().any(|user| user["name"] == **name && user["online"] == true);
        names.iter().all(online)
    };
    for node in &mut *nodes {
        ask_until(node, "!u", are_online);
        node.types(&format!("!j {round}"));
        node.event("the new group", |event| event["event"] == "joined" && event["group"] == round);
    }
    for node in &mut *nodes {
        node.sees(round, &names.iter().map(String::as_str).collect::<Vec<_>>());
        node.types(&format!("hello from {}", node.name));
        ask_until(node, "!g", |said| {
            let mut groups = said.iter().filter_map(|event| event["groups"].as_array()).flatten();
            groups.any(|group| group["name"] == round && group["members"] == names.len())
        });
    }
    for node in &*nodes {
        names.iter().for_each(|name| _ = node.hears(round, name, &format!("hello from {name}")));
    }
}

/// Gives a new user an account, and waits until the sender's tracker knows that the user is away.
fn add_absent_user(world: &TestWorld, machines: &Machines, sender: &mut RunningNode, name: &str) {
    // Changes are refused until etcd has a leader again, so the user may have to come back.
    let end = Instant::now() + PATIENCE;
    loop {
        let mut user = node(world, machines, name, 4);
        let line = user.types("!u");
        let is_signed_in = user.answer(line)["event"] == "users";
        let is_guest = user
            .until("its lines", |said| Some(said.lines.iter().any(|event| event["kind"] == "no_account")));
        user.kill();
        if is_signed_in && !is_guest {
            break;
        }
        assert!(Instant::now() < end, "{name} gets no account");
    }
    // Trackers get each other's news a little later, and seconds later after the loss of a machine.
    ask_until(sender, "!u", |said| {
        let users = said.iter().rev().find_map(|event| event["users"].as_array());
        users.into_iter().flatten().any(|user| user["name"] == name && user["online"] == false)
    });
}

/// Sends a private message, again while the node's tracker still takes the user for a guest. Returns its `sent`.
fn whisper(node: &mut RunningNode, to: &str, text: &str) -> Value {
    eventually("that the message is accepted", || {
        let line = node.types(&format!("!p {to} {text}"));
        let answer = node.event("the answer", |event| event["re"] == line && event["event"] != "notice");
        assert!(answer["event"] == "sent" || answer["code"] == "not_here", "{answer}");
        (answer["event"] == "sent").then_some(answer)
    })
}

/// Checks that a new user gets an account, finds private and kept messages in its mailbox, and deletes the account.
fn check_changes(world: &TestWorld, machines: &Machines, sender: &mut RunningNode, name: &str) {
    add_absent_user(world, machines, sender, name);
    let sent = whisper(sender, name, "welcome");
    sender.event("the tracker's receipt", |event| event["state"] == "stored" && event["id"] == sent["id"]);
    let mut user = node(world, machines, name, 3);
    user.event("the message", |event| event["text"] == "welcome");

    let group = format!("with-{name}");
    sender.types(&format!("!j {group}"));
    user.types(&format!("!j {group}"));
    let mut names = [sender.name.as_str(), name];
    names.sort_unstable();
    user.sees(&group, &names);
    sender.sees(&group, &names);
    // It is refused until this user's tracker has heard of the sender's latest sign-in.
    eventually("the subscription", || {
        let line = user.types(&format!("!keep {group} on"));
        let is_on = |event: &Value| event["kind"] == "keep_on";
        let answer = user
            .event("the answer", |event| is_on(event) || (event["re"] == line && event["event"] == "error"));
        is_on(&answer).then_some(())
    });
    user.types("!q");
    user.ended();
    sender.event("the leave", |event| event["group"] == group && event["left"][0] == name);
    sender.types("while you were away");
    let id = &sender.hears(&group, &sender.name, "while you were away")["id"];
    ask_until(sender, &format!("!info {}", id.as_str().unwrap()), |said| {
        said.iter().any(|event| {
            event["event"] == "info" && event["id"] == *id && event["members"][0]["state"] == "stored"
        })
    });
    sender.types(&format!("!e {group}"));
    sender.event("its leave", |event| event["event"] == "left" && event["group"] == group);
    let mut user = node(world, machines, name, 4);
    user.types(&format!("!j {group}"));
    user.hears(&group, &sender.name, "while you were away");
    user.types(&format!("!delete {name} {name}"));
    user.notice("account_deleted");
}

/// Starts a node that accepts only one key for all trackers, and waits for its sign-in, which may follow `ready`.
fn node(world: &TestWorld, machines: &Machines, name: &str, nearest: usize) -> RunningNode {
    let node =
        world.node(name, &["--tracker", &machines.trackers(nearest), "--tracker-key", &machines.key()]);
    node.signs_in();
    node
}

fn users_stay_together() {
    let world = TestWorld::new();
    let mut machines = Machines::start(&world);
    let mut nodes = [("ann", 0), ("bob", 1), ("cid", 2)].map(|(name, at)| node(&world, &machines, name, at));
    check_all(&mut nodes, "whole");
    check_changes(&world, &machines, &mut nodes[0], "whole");
    machines.kill(0);
    check_all(&mut nodes, "four");
    check_changes(&world, &machines, &mut nodes[0], "four");
    machines.kill(1);
    check_all(&mut nodes, "three");
    check_changes(&world, &machines, &mut nodes[0], "three");
    add_absent_user(&world, &machines, &mut nodes[1], "eve");
    nodes[0].types("!w three");
    let views: Vec<usize> = nodes.iter().map(|node| node.views("three")).collect();
    // The rest is not the majority.
    machines.kill(2);
    nodes[0].types("can you hear me?");
    for node in &nodes {
        node.hears("three", "ann", "can you hear me?");
    }
    for node in &mut nodes {
        node.notice("tracker_back");
        ask_until(node, "!u", |said| said.iter().any(|event| event["kind"] == "tracker_outdated"));
    }
    // Changes are refused, and soon enough that clients do not give up on the tracker.
    world.node("dan", &["--tracker", &machines.at(3, 7400)]).notice("no_account");
    machines.logs(3, "Check that most of its members run");
    let delayed = whisper(&mut nodes[1], "eve", "are you there?");
    nodes[1].notice("letter_delayed");
    let refusal = machines.forget(3, "ann");
    assert!(refusal.contains("the tracker cannot save changes now"), "{refusal}");
    (0..3).for_each(|machine| machines.start_again(machine));
    check_all(&mut nodes, "again");
    check_changes(&world, &machines, &mut nodes[0], "dan");
    nodes[1].event("the receipt", |event| event["state"] == "stored" && event["id"] == delayed["id"]);
    node(&world, &machines, "eve", 0).event("the delayed message", |event| event["text"] == "are you there?");
    let views_now: Vec<usize> = nodes.iter().map(|node| node.views("three")).collect();
    assert_eq!(views_now, views, "the loss of machines changes no group");
}

fn new_users_find_the_group() {
    let world = TestWorld::new();
    let mut machines = Machines::start(&world);
    let mut ann = node(&world, &machines, "ann", 0);
    ann.types("!j lobby total");
    ann.sees("lobby", &["ann"]);
    // The group's order may be lost with the machine, so the others name it too.
    machines.kill(0);
    let mut bob = node(&world, &machines, "bob", 1);
    bob.types("!j lobby total");
    bob.sees("lobby", &["ann", "bob"]);
    machines.kill(1);
    let mut cid = node(&world, &machines, "cid", 2);
    cid.types("!j lobby total");
    for node in [&ann, &bob, &cid] {
        node.sees("lobby", &["ann", "bob", "cid"]);
    }
    cid.types("found you");
    ann.hears("lobby", "cid", "found you");
}

fn nodes_meet_at_one_tracker() {
    let world = TestWorld::new();
    let machines = Machines::start(&world);
    let [mut ann, mut bob] = [("ann", "127.0.0.1:0", 0), ("bob", "[::1]:0", 2)].map(|(name, bind, at)| {
        world.node(name, &["--bind", bind, "--join", "lobby", "--tracker", &machines.trackers(at)])
    });
    ann.reaches("bob", "relay");
    bob.reaches("ann", "relay");
    ann.types("the long way round");
    bob.hears("lobby", "ann", "the long way round");
}

/// Returns the number of messages with a receipt of this kind.
fn receipts(said: &[Value], state: &str) -> usize {
    let is_one = |event: &&Value| event["event"] == "receipt" && event["state"] == state;
    said.iter().filter(is_one).map(|event| event["id"].to_string()).collect::<BTreeSet<_>>().len()
}

fn messages_wait() {
    let world = TestWorld::new();
    let mut machines = Machines::start(&world);
    let mut ann = node(&world, &machines, "ann", 0);
    let mut bob = node(&world, &machines, "bob", 1);
    let mut cid = node(&world, &machines, "cid", 2);
    for node in [&mut ann, &mut bob] {
        lists(node, &["ann", "bob", "cid"]);
    }
    let text = |from: &str, n: u32| format!("{n} from {from}");
    let mut write = |numbers: std::ops::RangeInclusive<u32>| {
        for n in numbers {
            ann.types(&format!("!p cid {}", text("ann", n)));
            bob.types(&format!("!p cid {}", text("bob", n)));
        }
    };
    write(1..=5);
    cid.event("the fifth message", |event| event["text"] == text("bob", 5));
    cid.event("the fifth message", |event| event["text"] == text("ann", 5));
    cid.kill();
    write(6..=10);
    for node in [&ann, &bob] {
        // The receipt for an earlier message may have been lost with the node, so that it waits there too.
        node.until("receipts from the tracker", |said| (receipts(&said.lines, "stored") >= 5).then_some(()));
    }
    machines.kill(2);
    let cid = node(&world, &machines, "cid", 2);
    for from in ["ann", "bob"] {
        let received = cid.until("all messages", |said| {
            // The killed node may not have recorded that it had shown its last messages.
            let is_new = |event: &&Value| {
                event["event"] == "private" && event["from"] == from && event["again"] != true
            };
            let texts: Vec<String> = said
                .lines
                .iter()
                .filter(is_new)
                .map(|event| event["text"].as_str().unwrap().to_owned())
                .collect();
            texts.contains(&text(from, 10)).then_some(texts)
        });
        assert_eq!(received, (6..=10).map(|n| text(from, n)).collect::<Vec<_>>(), "in order, and once");
    }
    for node in [&ann, &bob] {
        node.until("that all are delivered", |said| (receipts(&said.lines, "delivered") == 10).then_some(()));
    }
}

fn hanging_member() {
    let world = TestWorld::new();
    let mut machines = Machines::start(&world);
    let mut ann = world.node("ann", &["--tracker", &machines.at(0, 7400)]);
    lists(&mut ann, &["ann"]);
    machines.freeze_member(0);
    let _bob = node(&world, &machines, "bob", 1);
    lists(&mut ann, &["ann", "bob"]);
}

fn silent_death() {
    fail_over(0, |machines, at| machines.freeze(at));
}

/// Prints the times from the death of a node's machine until its message for an absent user is stored.
fn measure_fail_over() {
    let deaths: [(&str, Death); 2] =
        [("killed", |machines, at| machines.kill(at)), ("silent", |machines, at| machines.freeze(at))];
    for (how, die) in deaths {
        let mut times = [0, 1, 2, 3, 4, 0, 1, 2, 3].map(|at| fail_over(at, die));
        times.sort();
        println!("{how}: median {:.2?} of {times:.2?}", times[times.len() / 2]);
    }
}

/// A way for a machine to die.
type Death = fn(&mut Machines, usize);

/// Ends a node's machine, and returns the time until its next message for an absent user is stored.
fn fail_over(at: usize, die: Death) -> Duration {
    let world = TestWorld::new();
    let mut machines = Machines::start(&world);
    let mut ann = node(&world, &machines, "ann", at);
    add_absent_user(&world, &machines, &mut ann, "bob");
    let mut store = |count| {
        ann.types("!p bob hello");
        ann.until("a receipt", |said| (receipts(&said.lines, "stored") == count).then_some(()));
    };
    store(1);
    let began = Instant::now();
    die(&mut machines, at);
    store(2);
    began.elapsed()
}
