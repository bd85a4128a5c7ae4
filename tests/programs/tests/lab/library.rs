//! Programs around the library on hosts of their own: replicas with their clients, and the example `bot`.

use std::collections::BTreeMap;
use std::process::Command;
use std::time::{Duration, SystemTime};
use std::{env, io, thread};

use decury::{Node, Replica, ReplicaError, ReplicaOptions};
use decury_tests::linearizable::{Called, Registers, Seen, Swap, judge};
use serde_json::{Value, from_value, json};

use crate::hosts::TestLab;
use crate::process::{Process, program, signal};

/// All tests in this file.
pub(crate) const ALL: &[(&str, fn())] = &[
    ("replicas_are_linearizable_through_partitions_pauses_and_crashes", replicas),
    ("the_bot_answers_decury_also_after_either_was_killed", bot),
    (
        "a_program_with_one_loop_reads_a_private_text_and_a_person_learns_that_it_gets_no_edit",
        private_message,
    ),
];

const ARGUMENT: &str = "--library-replica";
const NAMES: [&str; 3] = ["ann", "bob", "cid"];

fn bot() {
    let lab = TestLab::new(2);
    let start_ann = || lab.decury("ann", &["--name", "ann", "--join", "lobby"]);
    let start_bot = || {
        let mut command = program("examples/bot");
        command.arg(lab.path("bot.key"));
        lab.run("bob", command)
    };
    let (mut bot, mut ann) = (start_bot(), start_ann());
    for round in 0..3 {
        ann.sees("lobby", &["ann", "bot"]);
        let line = ann.types("ping");
        let ping = ann.answer(line)["id"].clone();
        let pong = ann.event("the answer", |event| event["reply_to"] == ping);
        assert_eq!((&pong["from"], &pong["text"]), (&"bot".into(), &"pong, ann".into()));
        if round == 0 {
            ann.types("!p bot ping");
            ann.event("the private answer", |event| event["event"] == "private" && event["text"] == "pong");
            ann.kill();
            ann = start_ann();
        } else {
            bot.kill();
            ann.sees("lobby", &["ann"]);
            bot = start_bot();
        }
    }
}

fn private_message() {
    let lab = TestLab::new(2);
    let mut ann = lab.decury("ann", &["--name", "ann", "--join", "lobby"]);
    let bob = lab.library_node("bob", "0.0.0.0:0", None);
    ann.sees("lobby", &["ann", "bob"]);
    let line = ann.types("!p bob hello");
    let id = ann.answer(line)["id"].clone();
    bob.until("the text", |said| said.lines.iter().any(|line| *line == "ann: hello").then_some(()));
    ann.types(&format!("!edit {} goodbye", id.as_str().unwrap()));
    assert_eq!(ann.notice("no_private_messages")["user"], "bob");
}

/// Waits until each of these clients has had further calls answered.
fn commit(clients: &[&Process]) {
    let answered = |lines: &[Value]| lines.iter().filter(|line| line["seen"].get("Value").is_some()).count();
    for client in clients {
        let before = client.until("its output", |said| Some(answered(&said.lines)));
        client.until("further answers", |said| (answered(&said.lines) > before + 20).then_some(()));
    }
}

fn replicas() {
    let mut lab = TestLab::new(3);
    let start = |lab: &TestLab, n: usize| {
        let mut command = Command::new(env::current_exe().unwrap());
        command.args([ARGUMENT, NAMES[n]]).args(NAMES.map(|name| lab.address(name, 7401)));
        lab.run(NAMES[n], command)
    };
    let (mut clients, mut lines) = ([0, 1, 2].map(|n| start(&lab, n)), Vec::new());
    for n in 0..3 {
        let [one, other] = [(n + 1) % 3, (n + 2) % 3];
        commit(&clients.each_ref());
        lab.says(&format!("cut {}", NAMES[n]));
        commit(&[&clients[one], &clients[other]]);
        lab.says("heal");
        commit(&clients.each_ref());
        signal(clients[one].id(), "STOP");
        commit(&[&clients[n], &clients[other]]);
        signal(clients[one].id(), "CONT");
        commit(&clients.each_ref());
        signal(clients[other].id(), "KILL");
        lines.extend(clients[other].ended().1.lines);
        clients[other] = start(&lab, other);
    }
    commit(&clients.each_ref());
    for client in &clients {
        client.types(b"stop\n".to_vec());
        lines.extend(
            client
                .until("its end", |said| said.lines.contains(&json!("stopped")).then(|| said.lines.clone())),
        );
    }
    clients[0].types(b"show\n".to_vec());
    let writes =
        clients[0].until("the state", |said| said.lines.iter().find(|line| line.is_array()).cloned());
    // Each call is printed before it begins, and again with its end.
    let calls = lines.into_iter().filter_map(|line| Some((line["id"].as_u64()?, from_value(line).ok()?)));
    let calls: Vec<Called> = calls.collect::<BTreeMap<u64, Called>>().into_values().collect();
    assert!(calls.iter().any(|call| !matches!(call.seen, Seen::Value(..))), "the faults had no effect");
    assert_eq!(judge(&calls, &from_value::<Vec<(u8, u64)>>(writes).unwrap()), Ok(()));
}

/// Runs a replica and its client, if this process was started for that.
pub(crate) fn run_if_asked() {
    let mut arguments = env::args().skip(1);
    if arguments.next().as_deref() != Some(ARGUMENT) {
        return;
    }
    let node =
        Node::builder(&arguments.next().unwrap()).bind("0.0.0.0:7401").suspect_after(Duration::from_secs(1));
    let node = arguments.fold(node, |node, peer| node.peer(&peer)).start().unwrap();
    let options = ReplicaOptions::new(NAMES).open_to_all().give_up_after(Duration::from_millis(500));
    let replica = Replica::start(&node, "registers", options, Registers::default()).unwrap();
    let next_line = || io::stdin().lines().next();
    let stop = thread::spawn(next_line);
    for id in (u64::from(std::process::id()) << 24..).take_while(|_| !stop.is_finished()) {
        call(&replica, id);
        thread::sleep(Duration::from_millis(5));
    }
    println!("stopped");
    next_line();
    let writes =
        std::iter::repeat_with(|| replica.read(|state| json!(state.writes)).wait()).find_map(Result::ok);
    println!("{}", writes.unwrap());
    next_line();
    std::process::exit(0);
}

fn call(replica: &Replica<Registers>, id: u64) {
    let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap().as_micros() as i64;
    let (register, written, at) = ((id % 4) as u8, (!id.is_multiple_of(3)).then_some(id), now());
    let print = |seen| {
        println!("{}", json!({ "id": id, "register": register, "written": written, "at": at, "seen": seen }))
    };
    print(Seen::Unknown);
    let result = match written {
        Some(value) => replica.submit(&Swap { register, value, padding: String::new() }).wait(),
        None => replica.read(|state| state.get(register)).wait(),
    };
    match result {
        Ok(value) => print(Seen::Value(now(), value)),
        Err(ReplicaError::NoQuorum(_)) => print(Seen::Refused),
        Err(ReplicaError::Unknown) => {}
        Err(error) => panic!("{error}"),
    }
}
